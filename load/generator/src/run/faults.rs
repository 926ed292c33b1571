//! Injects faults: nodes on this machine are killed, paused and brought back.

use crate::profile::{Fault, FaultKind};
use crate::run::servers::Server;
use crate::{Failure, Usage, cluster};
use harness::Signal;
use paxos::NodeId;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::Duration;

/// The faults that are still to come, and the state of the nodes they affect.
#[derive(Debug)]
pub struct Faults {
    /// Sorted by time, with the next fault at the end.
    scheduled: Vec<Fault>,
    victims: BTreeMap<NodeId, Victim>,
}

/// A node that faults are injected into.
#[derive(Debug)]
struct Victim {
    pid: u32,
    /// The configuration that the node is started with.
    config: PathBuf,
    /// The node's process, if it was started here.
    child: Option<Child>,
    paused: bool,
    down: bool,
}

impl Faults {
    /// Refuses faults that cannot be injected here, because the node does not exist or runs on another machine.
    pub fn new(faults: &[Fault], servers: &[Server]) -> Result<Self, Failure> {
        let mut scheduled = faults.to_vec();
        scheduled.sort_by_key(|fault| std::cmp::Reverse(fault.at));
        let mut victims = BTreeMap::new();
        for fault in &scheduled {
            let node = fault.node;
            let Some(server) = servers.iter().find(|server| server.node == node) else {
                return Err(Usage(format!("[[faults]]: the cluster has no {node}")).into());
            };
            // The configuration is next to the data directory.
            let config = Path::new(&server.data).with_file_name("node.toml");
            if !server.is_local || !config.exists() {
                let (pid, config) = (server.pid, config.display());
                return Err(Usage(format!(
                    "[[faults]]: {node} does not run on this machine: there is no process {pid} of ours, or no {config}"
                ))
                .into());
            }
            victims.insert(node, Victim { pid: server.pid, config, child: None, paused: false, down: false });
        }
        Ok(Self { scheduled, victims })
    }

    /// When the next fault is due, from the end of the warm-up.
    pub fn next(&self) -> Option<Duration> {
        self.scheduled.last().map(|fault| fault.at.0)
    }

    /// Injects the faults that are due, and returns them.
    pub fn due(&mut self, now: Duration) -> Result<Vec<(FaultKind, NodeId)>, Failure> {
        let mut done = Vec::new();
        while let Some(fault) = self.scheduled.pop_if(|fault| fault.at.0 <= now) {
            self.inject(fault.kind, fault.node)?;
            done.push((fault.kind, fault.node));
        }
        Ok(done)
    }

    /// Resumes the paused nodes; returns the nodes that are still down.
    pub fn undo(&mut self) -> Result<Vec<NodeId>, Failure> {
        let paused: Vec<NodeId> = self.victims.iter().filter(|(_, node)| node.paused).map(|(node, _)| *node).collect();
        // A node that has ended meanwhile must not keep the others paused.
        let resumed: Vec<_> = paused.into_iter().map(|node| self.inject(FaultKind::Resume, node)).collect();
        resumed.into_iter().collect::<Result<(), Failure>>()?;
        Ok(self.victims.iter().filter(|(_, node)| node.down).map(|(node, _)| *node).collect())
    }

    fn inject(&mut self, kind: FaultKind, node: NodeId) -> Result<(), Failure> {
        let Some(victim) = self.victims.get_mut(&node) else { return Ok(()) };
        let signal =
            |signal| harness::signal(victim.pid, signal).map_err(|error| format!("cannot {kind} {node}: {error}"));
        match kind {
            FaultKind::Kill => {
                signal(Signal::KILL)?;
                if let Some(mut child) = victim.child.take() {
                    child.wait()?;
                }
                (victim.paused, victim.down) = (false, true);
            }
            FaultKind::Pause => {
                signal(Signal::STOP)?;
                victim.paused = true;
            }
            FaultKind::Resume => {
                signal(Signal::CONT)?;
                victim.paused = false;
            }
            FaultKind::Restart => {
                // The node is detached, because it must outlive a run on a cluster that is not the generator's own.
                let mut command = harness::node_command(&cluster::icefarm()?, &victim.config.with_file_name(""));
                let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
                victim.pid = child.id();
                victim.child = Some(child);
                victim.down = false;
            }
        }
        Ok(())
    }
}

impl Drop for Faults {
    /// However the run ended, no node stays paused.
    fn drop(&mut self) {
        let _ = self.undo();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rustix::process::{Pid, WaitOptions, waitpid};
    use std::process::Command;

    #[test]
    fn a_run_that_fails_leaves_no_node_paused() {
        let mut child = Command::new("sleep").arg("600").spawn().expect("every machine has it");
        let node = NodeId(1);
        let victim = Victim { pid: child.id(), config: PathBuf::new(), child: None, paused: false, down: false };
        let mut faults = Faults { scheduled: Vec::new(), victims: [(node, victim)].into() };
        faults.inject(FaultKind::Pause, node).expect("it is ours");
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let (_, paused) = waitpid(pid, WaitOptions::UNTRACED).expect("a child").expect("it waits");
        drop(faults);
        let resumed = waitpid(pid, WaitOptions::CONTINUED | WaitOptions::NOHANG).expect("a child");
        child.kill().and_then(|()| child.wait()).expect("it is ours");
        assert!(paused.stopped() && resumed.is_some_and(|(_, status)| status.continued()), "{resumed:?}");
    }
}
