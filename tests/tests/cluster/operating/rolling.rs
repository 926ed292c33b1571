//! `admin rolling-restart` with a command that names its node, and then waits for the test to say how it ends.

use cluster_tests::{Cluster, LONG, Program, must, until};
use paxos::NodeId;
use placement::directory::Duty;
use std::fs;
use std::path::PathBuf;
use wire::{DirectoryAnswer, DirectoryAsk};

/// It also ends with its parent, so that a failed test leaves no process behind.
const COMMAND: &str = r#"
echo "command for $ICEFARM_NODE on '$ICEFARM_MACHINE' at $ICEFARM_HOST."
until [ -s exit-status ]; do kill -0 $PPID || exit; sleep 0.05; done
read status < exit-status; rm exit-status; exit $status"#;

pub struct RollingRestart {
    process: Program,
    status_file: PathBuf,
    answered: usize,
}

impl RollingRestart {
    /// Begins with these `names`, or with all nodes; returns at once.
    pub fn begin(cluster: &Cluster, names: &[&str]) -> Self {
        let mut command = cluster.cli().command();
        command.args(["admin", "rolling-restart", "--run", COMMAND]).args(names);
        let process = Program::start("icefarm admin rolling-restart", &mut command);
        Self { process, status_file: cluster.folder().join("exit-status"), answered: 0 }
    }

    pub fn process(&mut self) -> &mut Program {
        &mut self.process
    }

    /// The variables of each command that has begun.
    pub fn commands(&self) -> Vec<String> {
        let stderr = self.process.stderr();
        stderr
            .lines()
            .filter_map(|line| Some(line.strip_prefix("command for ")?.strip_suffix('.')?.to_owned()))
            .collect()
    }

    /// Waits until the command for `node` runs.
    #[track_caller]
    pub fn await_command(&self, node: NodeId) {
        let command = until(&format!("the command for {node} runs"), LONG, || {
            self.commands().get(self.answered).cloned().ok_or_else(|| self.process.stderr())
        });
        assert!(command.starts_with(&format!("{node} ")), "{command}, and not {node}");
    }

    /// Lets the running command end.
    pub fn end_command(&mut self, status: i32) {
        must(fs::write(&self.status_file, format!("{status}\n")));
        self.answered += 1;
    }

    /// Does what an operator's command for `node` does. Like `systemctl restart`, it does not wait until the node is ready.
    #[track_caller]
    pub fn restart(&mut self, cluster: &mut Cluster, node: NodeId) {
        self.await_command(node);
        cluster.stop(node);
        cluster.restart(node);
        self.end_command(0);
    }

    /// Waits for this exit status, after which nothing may be drained or reserved. Returns stderr.
    #[track_caller]
    pub fn await_end(&mut self, cluster: &Cluster, status: i32) -> String {
        self.await_end_with_drains(cluster, status, &[])
    }

    /// Like [`RollingRestart::await_end`], but exactly these `drains` must be left.
    #[track_caller]
    pub fn await_end_with_drains(&mut self, cluster: &Cluster, status: i32, drains: &[(NodeId, Duty)]) -> String {
        let ended = self.process.wait_ended(LONG);
        let stderr = self.process.stderr();
        assert_eq!(ended.code(), Some(status), "{stderr}");
        assert_eq!(self.commands().len(), self.answered, "{stderr}");
        assert_left(cluster, drains);
        stderr
    }
}

/// No rolling restart is under way, and exactly these nodes are drained.
#[track_caller]
pub fn assert_left(cluster: &Cluster, drains: &[(NodeId, Duty)]) {
    let operator = cluster.operator();
    let answer = must(operator.run(operator.client().directory(DirectoryAsk::Snapshot)));
    let DirectoryAnswer::Snapshot(snapshot) = answer else { panic!("{answer:?}") };
    let duties = snapshot.directory.nodes().iter().map(|(node, listed)| (*node, listed.duty));
    assert_eq!(duties.filter(|(_, duty)| *duty != Duty::Full).collect::<Vec<_>>(), drains);
    assert_eq!(snapshot.directory.restart(), None);
}
