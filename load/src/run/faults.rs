//! Injects faults: nodes on this machine are killed, paused and brought back.

use crate::profile::{Fault, FaultDeed};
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
    coming: Vec<Fault>,
    subjects: BTreeMap<NodeId, Subject>,
}

/// A node that faults are injected into.
#[derive(Debug)]
struct Subject {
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
        let mut coming = faults.to_vec();
        coming.sort_by_key(|fault| std::cmp::Reverse(fault.at));
        let mut subjects = BTreeMap::new();
        for fault in &coming {
            let node = fault.node;
            let Some(server) = servers.iter().find(|server| server.node == node) else {
                return Err(Usage(format!("[[faults]]: the cluster has no {node}")).into());
            };
            // The configuration is next to the data directory.
            let config = Path::new(&server.data).with_file_name("node.toml");
            if !server.beside || !config.exists() {
                let (pid, config) = (server.pid, config.display());
                return Err(Usage(format!(
                    "[[faults]]: {node} does not run on this machine: there is no process {pid} of ours, or no {config}"
                ))
                .into());
            }
            subjects.insert(node, Subject { pid: server.pid, config, child: None, paused: false, down: false });
        }
        Ok(Self { coming, subjects })
    }

    /// When the next fault is due, from the end of the warm-up.
    pub fn next(&self) -> Option<Duration> {
        self.coming.last().map(|fault| fault.at.0)
    }

    /// Injects the faults that are due, and returns them.
    pub fn due(&mut self, now: Duration) -> Result<Vec<(FaultDeed, NodeId)>, Failure> {
        let mut done = Vec::new();
        while let Some(fault) = self.coming.pop_if(|fault| fault.at.0 <= now) {
            self.deed(fault.deed, fault.node)?;
            done.push((fault.deed, fault.node));
        }
        Ok(done)
    }

    /// Resumes the paused nodes; returns the nodes that are still down.
    pub fn undo(&mut self) -> Result<Vec<NodeId>, Failure> {
        let paused: Vec<NodeId> = self.subjects.iter().filter(|(_, node)| node.paused).map(|(node, _)| *node).collect();
        // One that has ended meanwhile must not keep the others from going on.
        let resumed: Vec<_> = paused.into_iter().map(|node| self.deed(FaultDeed::Resume, node)).collect();
        resumed.into_iter().collect::<Result<(), Failure>>()?;
        Ok(self.subjects.iter().filter(|(_, node)| node.down).map(|(node, _)| *node).collect())
    }

    fn deed(&mut self, deed: FaultDeed, node: NodeId) -> Result<(), Failure> {
        let Some(subject) = self.subjects.get_mut(&node) else { return Ok(()) };
        let signal = |signal| {
            harness::signal(subject.pid, signal).map_err(|error| format!("cannot {} {node}: {error}", deed.word()))
        };
        match deed {
            FaultDeed::Kill => {
                signal(Signal::KILL)?;
                if let Some(mut child) = subject.child.take() {
                    child.wait()?;
                }
                (subject.paused, subject.down) = (false, true);
            }
            FaultDeed::Pause => {
                signal(Signal::STOP)?;
                subject.paused = true;
            }
            FaultDeed::Resume => {
                signal(Signal::CONT)?;
                subject.paused = false;
            }
            FaultDeed::Restart => {
                // The node is detached, because it must outlive a run on a cluster that is not the generator's own.
                let mut command = harness::node_command(&cluster::icefarm()?, &subject.config.with_file_name(""));
                let child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
                subject.pid = child.id();
                subject.child = Some(child);
                subject.down = false;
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
        let subject = Subject { pid: child.id(), config: PathBuf::new(), child: None, paused: false, down: false };
        let mut faults = Faults { coming: Vec::new(), subjects: [(node, subject)].into() };
        faults.deed(FaultDeed::Pause, node).expect("it is ours");
        let pid = i32::try_from(child.id()).ok().and_then(Pid::from_raw);
        let (_, paused) = waitpid(pid, WaitOptions::UNTRACED).expect("a child").expect("it waits");
        drop(faults);
        let resumed = waitpid(pid, WaitOptions::CONTINUED | WaitOptions::NOHANG).expect("a child");
        child.kill().and_then(|()| child.wait()).expect("it is ours");
        assert!(paused.stopped() && resumed.is_some_and(|(_, status)| status.continued()), "{resumed:?}");
    }
}
