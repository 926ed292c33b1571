//! `icefarm admin rolling-restart`: runs an operator's command for each node, one failure domain at a time.
//!
//! Each turn reserves its nodes, drains their leaders, checks that they may stop, runs the command, and waits until they have started again
//! and caught up. The loop and the command run here: no server ever runs a command.
//!
//! | module | contents |
//! |---|---|
//! | `domains` | which nodes stop together |
//! | `reservation` | the lease in the directory |
//! | `leaders` | moves a turn's leaders away, and back |
//! | `interrupt`, `command` | the signals that end the restart; the operator's command |

mod command;
mod domains;
mod interrupt;
mod leaders;
mod reservation;

use super::query::{POLL_INTERVAL, explain_refusal, query_nodes, query_snapshot};
use super::{balancing, ok_to_stop, places};
use crate::args::parse_time;
use crate::cluster::public_address;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use client::{NodeState, StopCheck};
use interrupt::Interrupt;
use leaders::LeaderDrain;
use paxos::NodeId;
use placement::Location;
use placement::directory::RestartStep;
use reservation::Reservation;
use serde_json::json;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use wire::controls::ControlAsk;
use wire::{ClusterSnapshot, NodeReport};

const ACTION: &str = "admin rolling-restart";
/// A wait is explained once it has lasted this long.
const QUIET_WAIT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "\
The command gets ICEFARM_NODE, ICEFARM_MACHINE and ICEFARM_HOST, and has no terminal to prompt at. The nodes of a machine take their turn together.

Example:
  icefarm admin rolling-restart --run 'ssh \"$ICEFARM_HOST\" sudo systemctl restart \"icefarm@$ICEFARM_NODE\"'")]
pub struct RestartArgs {
    /// Only these nodes, machines, zones or regions [default: all nodes]
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// The shell command that restarts one node
    #[arg(long, value_name = "COMMAND", required_unless_present = "cancel")]
    run: Option<String>,
    /// Give up if nodes may not stop, or are not back, after this long
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_time)]
    wait: Duration,
    /// End the rolling restart that is under way, before its next command
    #[arg(long, conflicts_with_all = ["run", "names"])]
    cancel: bool,
}

pub async fn run(session: &Session<'_>, args: RestartArgs) -> Result<(), Failure> {
    let Some(command) = &args.run else {
        balancing::control(session, ACTION, ControlAsk::Restart(RestartStep::End(None))).await?;
        return report(session, &json!({ "outcome": "cancelled" }), "no rolling restart is under way any more");
    };

    let cluster = query_snapshot(session, ACTION).await?;
    let turns = plan(&cluster, &args.names)?;
    let of = u32::try_from(turns.iter().map(BTreeSet::len).sum::<usize>()).unwrap_or(u32::MAX);

    let interrupt = Interrupt::install()?;
    let reservation = Reservation::begin(session, cluster.level, of).await?;
    let restart = Restart { session, command, wait: args.wait, of, reservation, interrupt };
    let result = tokio::select! {
        result = restart.take_turns(&turns) => result,
        never = restart.reservation.keep() => match never {},
    };

    // After a failure, that is the error to report. The lease ends by itself.
    let ended = restart.reservation.end().await;
    result.and(ended)?;
    report(
        session,
        &json!({ "outcome": "done", "done": of, "of": of }),
        &format!("restarted {}", text::count(of.into(), "node")),
    )
}

fn plan(cluster: &ClusterSnapshot, names: &[String]) -> Result<Vec<BTreeSet<NodeId>>, Failure> {
    let named = places::nodes_named(ACTION, names, cluster)?;
    let listed = cluster.directory.nodes().iter().filter(|(node, _)| names.is_empty() || named.contains(node));
    let nodes: BTreeMap<NodeId, &Location> = listed.map(|(node, listed)| (*node, &listed.location)).collect();

    if let Some(node) = nodes.keys().find(|node| !cluster.up.contains(node)) {
        return Err(Failure::new(Exit::Rejected, format!("{ACTION}: {node} is down, cut off, or has a faulty disk"))
            .hint("`icefarm admin status` says which; repair that first, or name only other nodes"));
    }
    let turns = domains::turns(&nodes, &cluster.shards);
    for turn in &turns {
        if let Some(view) = cluster.shards.iter().find(|view| !domains::survives(view, turn)) {
            let message = format!("{ACTION}: shard {} has no quorum without {}", view.shard, text::list(turn));
            return Err(Failure::new(Exit::Rejected, message).hint("give it more voters, or restart the nodes by hand"));
        }
    }
    Ok(turns)
}

fn report(session: &Session<'_>, as_json: &serde_json::Value, sentence: &str) -> Result<(), Failure> {
    if session.globals.json { stdout::json(as_json) } else { stdout::text(&format!("{sentence}\n")) }
}

struct Restart<'a> {
    session: &'a Session<'a>,
    command: &'a str,
    wait: Duration,
    of: u32,
    reservation: Reservation<'a>,
    interrupt: Interrupt,
}

/// Why a step has to wait; `None` when it is complete.
type Obstacle = Result<Option<String>, Failure>;
type Reports = BTreeMap<NodeId, NodeReport>;

impl Restart<'_> {
    async fn take_turns(&self, turns: &[BTreeSet<NodeId>]) -> Result<(), Failure> {
        let mut done = 0;
        for (nth, nodes) in turns.iter().enumerate() {
            if let Err(failure) = self.take_turn(nodes, done).await {
                let left: Vec<String> = turns[nth..].iter().flatten().map(ToString::to_string).collect();
                return Err(
                    failure.hint(format!("to go on: icefarm admin rolling-restart {} --run COMMAND", left.join(" ")))
                );
            }
            done += u32::try_from(nodes.len()).unwrap_or(u32::MAX);

            let names: Vec<String> = nodes.iter().map(ToString::to_string).collect();
            let sentence = format!("{} back and caught up ({done} of {})", text::list(nodes), self.of);
            report(
                self.session,
                &json!({ "outcome": "restarted", "nodes": names, "done": done, "of": self.of }),
                &sentence,
            )?;
        }
        Ok(())
    }

    async fn take_turn(&self, nodes: &BTreeSet<NodeId>, done: u32) -> Result<(), Failure> {
        // Leaders do not move for nodes that could not stop anyway.
        self.wait_for(async || self.stop_obstacle(nodes).await).await?;
        let cluster = query_snapshot(self.session, ACTION).await?;
        self.reservation.reserve(nodes, done).await?;

        let drain = LeaderDrain::new(self.session, &self.reservation, nodes, &cluster);
        if let Err(failure) = self.restart_nodes(nodes, &cluster, &drain).await {
            if let Err(left) = drain.undo().await {
                stdout::note(format_args!("warning: {} may still be drained: {}", text::list(nodes), left.message));
            }
            return Err(failure);
        }
        self.wait_for(async || drain.undo().await.map(|()| None)).await
    }

    async fn restart_nodes(
        &self,
        nodes: &BTreeSet<NodeId>,
        cluster: &ClusterSnapshot,
        drain: &LeaderDrain<'_>,
    ) -> Result<(), Failure> {
        self.wait_for(async || drain.advance().await).await?;
        let before = RefCell::default();
        self.wait_for(async || self.read_reports(nodes, &before).await).await?;
        let before = before.into_inner();

        for (node, listed) in cluster.directory.nodes().iter().filter(|(node, _)| nodes.contains(node)) {
            // Another node may have died meanwhile. Those of this turn count as stopped anyway.
            self.wait_for(async || self.stop_obstacle(nodes).await).await?;
            self.reservation.renew().await?;
            self.check_called_off()?;
            if !self.session.globals.json {
                stdout::note(format_args!("restarting {node}"));
            }
            command::run(self.command, *node, &listed.location, &self.interrupt).await?;
        }

        self.wait_for(async || self.return_obstacle(&before).await).await
    }

    /// Repeats `step` until it is complete. An unavailable cluster is one more reason to wait.
    async fn wait_for(&self, step: impl AsyncFn() -> Obstacle) -> Result<(), Failure> {
        let begun = Instant::now();
        let mut printed = String::new();
        loop {
            let obstacle = match step().await {
                Err(failure) if matches!(failure.status, Exit::Unavailable | Exit::Rejected) => Some(failure.message),
                other => other?,
            };
            self.check_called_off()?;

            let Some(why) = obstacle else { return Ok(()) };
            if begun.elapsed() >= self.wait {
                return Err(Failure::new(Exit::Rejected, format!("{ACTION}: gave up after {:?}: {why}", self.wait)));
            }
            if begun.elapsed() >= QUIET_WAIT && why != printed {
                stdout::note(format_args!("waiting: {why}"));
                printed = why;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    fn check_called_off(&self) -> Result<(), Failure> {
        self.reservation.check()?;
        if self.interrupt.has_occurred() {
            return Err(Failure::new(Exit::Rejected, format!("{ACTION}: interrupted")));
        }
        Ok(())
    }

    async fn check_stop(&self, nodes: &BTreeSet<NodeId>) -> Result<StopCheck, Failure> {
        self.session.client.check_stop(nodes).await.map_err(|error| explain_refusal(self.session, ACTION, &error))
    }

    async fn stop_obstacle(&self, nodes: &BTreeSet<NodeId>) -> Obstacle {
        Ok(ok_to_stop::describe(&self.check_stop(nodes).await?))
    }

    /// Adds what each of the `nodes` says about itself to `reports`. A node that does not answer is an obstacle.
    async fn read_reports(&self, nodes: &BTreeSet<NodeId>, reports: &RefCell<Reports>) -> Obstacle {
        for status in query_nodes(self.session, ACTION).await? {
            if let NodeState::Up(report) = status.state
                && nodes.contains(&report.node)
            {
                reports.borrow_mut().insert(report.node, *report);
            }
        }
        Ok(nodes.iter().find(|node| !reports.borrow().contains_key(node)).map(|node| format!("{node} does not answer")))
    }

    async fn return_obstacle(&self, before: &Reports) -> Obstacle {
        let nodes: BTreeSet<NodeId> = before.keys().copied().collect();
        let now = RefCell::default();
        if let Some(obstacle) = self.read_reports(&nodes, &now).await? {
            return Ok(Some(obstacle));
        }

        for (node, report) in now.into_inner() {
            if !has_restarted(&before[&node], &report) {
                return Ok(Some(format!("{node} has not started again")));
            }
            if let Some(missing) = public_address::missing(&report.http).await.first() {
                return Ok(Some(format!("{node} is not ready ({})", missing.what)));
            }
        }

        let check = self.check_stop(&nodes).await?;
        Ok(check.unfit.iter().find(|(node, _)| nodes.contains(node)).map(|(node, why)| format!("{node} {why}")))
    }
}

/// A node before version 0.6.0 reports no boot, and in a container its process id stays. But its counters begin again.
fn has_restarted(before: &NodeReport, now: &NodeReport) -> bool {
    now.boot != before.boot || now.pid != before.pid || now.figures.peer_frames < before.figures.peer_frames
}
