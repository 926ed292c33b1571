//! Planned stops: `admin ok-to-stop`, and rolling restarts.

use crate::arrangements::REPLICAS;
use crate::run::{Drill, SETTLING};
use cluster_tests::{LONG, Program, Signal, must, until};
use paxos::NodeId;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

/// The exit status of a refusal.
const REJECTED: i32 = 3;
/// The operator's command. The nodes are the drill's children, so it leaves a file, which the drill removes once it has restarted the node.
const ASK_THE_DRILL: &str =
    r#"touch "turn-$ICEFARM_NODE"; while [ -e "turn-$ICEFARM_NODE" ] && kill -0 $PPID; do sleep 0.1; done"#;

#[derive(Clone, Copy, Debug)]
struct Interruption {
    after: Duration,
    with: Signal,
}

/// How one run of `admin rolling-restart` has ended.
#[derive(Debug)]
struct Attempt {
    status: ExitStatus,
    stderr: String,
    /// The nodes for which it has run the command, in order.
    restarted: Vec<NodeId>,
}

impl Drill {
    /// While one voter of a shard is down, no second one may stop.
    pub(super) fn stop_voter(&mut self) {
        let shard = self.dice.pick(self.await_copies().into_values());
        let first = *self.dice.pick(shard.voters());
        self.check_ok_to_stop(first);

        self.log(&format!("    {first} is down"));
        self.site.kill(&[first]);
        for node in self.site.running() {
            self.check_ok_to_stop(*node);
        }
        self.power_up(&[first]);
    }

    /// `admin ok-to-stop` never agrees to a stop that would take a quorum, and soon names exactly the shards that would lose theirs.
    fn check_ok_to_stop(&self, node: NodeId) {
        let left = self.site.running() - &BTreeSet::from([node]);
        let endangered = || -> BTreeSet<u64> {
            let shards = self.shards().into_iter();
            shards.filter(|(_, copies)| !copies.has_quorum_among(&left)).map(|(shard, _)| shard).collect()
        };

        let words = format!("admin ok-to-stop {node} --json");
        let shards = until(&format!("`{words}` agrees with the copies"), LONG, || {
            // Voters may move meanwhile.
            let before = endangered();
            let answer = self.site.cli().words(&words);
            let shards = &before & &endangered();
            if !shards.is_empty() {
                assert_eq!(answer.status, Some(REJECTED), "shards {shards:?} need {node}: {answer:?}");
            }

            let named: Option<BTreeSet<u64>> = serde_json::from_value(answer.json()["shards"].take()).ok();
            let is_agreed = answer.status == Some(0);
            if is_agreed == shards.is_empty() && named.as_ref() == Some(&shards) {
                Ok(shards)
            } else {
                Err(format!("shards {shards:?} need {node}: {answer:?}"))
            }
        });
        self.log(&format!("    icefarm {words}: needed by shards {shards:?}"));
    }

    pub(super) fn restart_all_nodes(&mut self) {
        self.roll(&[Signal::TERM, Signal::KILL]);
    }

    /// Restarts every node under play, perhaps after an attempt that one of the `signals` has interrupted.
    pub(super) fn roll(&mut self, signals: &[Signal]) {
        if self.dice.one_in(2) {
            let scale = self.dice.pick([1_000, 4_000, 16_000]);
            let after = Duration::from_millis(self.dice.below(scale).into());
            let with = *self.dice.pick(signals);
            self.interrupt_restart(Interruption { after, with });
        }

        let before = self.pids();
        // The command refuses to begin until the controller has heard from a node that has just started.
        let attempt = until("a rolling restart begins", LONG, || match self.attempt_restart(None) {
            attempt if attempt.restarted.is_empty() => Err(format!("{attempt:?}")),
            attempt => Ok(attempt),
        });
        let Attempt { status, stderr, mut restarted } = attempt;
        assert!(status.success(), "the rolling restart has failed ({status}): {stderr}");

        restarted.sort_unstable();
        assert!(restarted.iter().eq(self.site.running()), "not every node had one turn: {restarted:?}");
        let after = self.pids();
        assert!(before.iter().all(|(node, pid)| after[node] != *pid), "a process is left: {before:?}, {after:?}");
        self.check_restart_has_ended();
        // The other procedures count on every running node to hold replicas.
        self.undrain_all(REPLICAS);
    }

    fn interrupt_restart(&mut self, interruption: Interruption) {
        let attempt = self.attempt_restart(Some(interruption));
        self.log(&format!("    {interruption:?}: {}", attempt.status));
        self.site.await_ready();

        if interruption.with == Signal::KILL {
            // The next run may as well wait until the reservation has expired.
            if self.dice.one_in(3) {
                return;
            }
            self.run("admin rolling-restart --cancel");
        }
        self.check_restart_has_ended();
    }

    /// Runs `admin rolling-restart` to its end, and restarts the nodes that it asks for.
    fn attempt_restart(&mut self, mut interruption: Option<Interruption>) -> Attempt {
        self.log("    icefarm admin rolling-restart --run ...");
        let mut command = self.site.cli().command();
        command.args(["admin", "rolling-restart", "--run", ASK_THE_DRILL]);
        let mut program = Program::start("icefarm admin rolling-restart", &mut command);
        let began = Instant::now();

        let mut restarted = Vec::new();
        while let Some(node) = until("a node's turn comes, or the rolling restart ends", SETTLING, || {
            if let Some(Interruption { with, .. }) = interruption.take_if(|it| began.elapsed() >= it.after) {
                program.signal(with);
            }
            if program.check_running().is_err() {
                return Ok(None);
            }
            let asked = self.site.running().iter().find(|node| self.turn_file(**node).exists());
            asked.map(|node| Some(*node)).ok_or_else(|| program.stderr())
        }) {
            self.take_turn(node);
            restarted.push(node);
        }

        // The command of a killed program may have left its file.
        let status = program.wait_ended(LONG);
        for node in self.site.running() {
            let _ = fs::remove_file(self.turn_file(*node));
        }
        Attempt { status, stderr: program.stderr(), restarted }
    }

    fn take_turn(&mut self, node: NodeId) {
        self.play();
        self.check_ok_to_stop(node);
        self.maybe_drain_during_turn(node);

        // Waiting for the node is left to the rolling restart.
        self.log(&format!("    {node} is restarted"));
        must(self.site.cluster().stop_nodes(&[node], Signal::TERM));
        self.site.start_node(node, None);
        must(fs::remove_file(self.turn_file(node)));
    }

    /// Neither a reservation nor a drain of the restart is left.
    fn check_restart_has_ended(&mut self) {
        // The reservation would end by itself, so it must be gone at once.
        let controls = until("the directory answers", LONG, || match self.status() {
            status if status["controls"].is_null() => Err(status.to_string()),
            mut status => Ok(status["controls"].take()),
        });
        assert_eq!(controls["restart"], json!(null), "a rolling restart is still under way");
        self.check_arrangements();
    }

    fn turn_file(&self, node: NodeId) -> PathBuf {
        self.site.folder().join(format!("turn-{node}"))
    }

    fn pids(&self) -> BTreeMap<NodeId, u32> {
        self.site.running().iter().map(|&node| (node, must(self.site.cluster().pid(node)))).collect()
    }
}
