//! Moves the leaders off the nodes of one turn, and undoes that afterwards.
//!
//! From feature level 7, the reservation alone moves them. No node's duty changes, so no drain of an operator can be mistaken for the
//! restart's. Earlier controllers need a drain of the leaders.

use super::reservation::Reservation;
use super::{ACTION, Obstacle};
use crate::admin::query::{POLL_INTERVAL, query_directory, query_snapshot};
use crate::admin::{jobs, replica};
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use paxos::NodeId;
use placement::directory::{Duty, Task};
use placement::{JobId, ShardId};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use tokio::time::Instant;
use wire::{Change, ClusterSnapshot, Directory, DirectoryAsk};
use world::FeatureLevel;

pub struct LeaderDrain<'a> {
    session: &'a Session<'a>,
    reservation: &'a Reservation<'a>,
    nodes: &'a BTreeSet<NodeId>,
    /// The cluster before the turn.
    before: &'a ClusterSnapshot,
    /// The drains that this program has ordered, each with its job unless the answer was lost.
    ordered: RefCell<BTreeMap<NodeId, Option<JobId>>>,
}

impl<'a> LeaderDrain<'a> {
    pub fn new(
        session: &'a Session<'a>,
        reservation: &'a Reservation<'a>,
        nodes: &'a BTreeSet<NodeId>,
        before: &'a ClusterSnapshot,
    ) -> Self {
        Self { session, reservation, nodes, before, ordered: RefCell::default() }
    }

    /// Takes the next step. The shards that the nodes still lead are an obstacle.
    pub async fn advance(&self) -> Obstacle {
        let cluster = query_snapshot(self.session, ACTION).await?;
        let needs_order = |node: &&NodeId| {
            cluster.level < FeatureLevel::SEVENTH && duty(&cluster.directory, **node) == Some(Duty::Full)
        };
        for &node in self.nodes.iter().filter(needs_order) {
            self.reservation.undrain_at_end(node).await?;
            // The order may take effect although its answer is lost.
            self.ordered.borrow_mut().insert(node, None);
            let job = jobs::start(self.session, ACTION, DirectoryAsk::Begin(Task::DrainLeaders(node))).await?;
            self.ordered.borrow_mut().insert(node, Some(job));
        }

        let led = cluster.shards.iter().filter(|view| self.nodes.contains(&view.leader)).count() as u64;
        Ok((led > 0).then(|| format!("{} still led by {}", text::count(led, "shard"), text::list(self.nodes))))
    }

    /// Lets the nodes lead again, unless an operator has drained them. It can be repeated.
    pub async fn undo(&self) -> Result<(), Failure> {
        let now = query_snapshot(self.session, ACTION).await?;
        let ordered = self.ordered.borrow().clone();
        for (node, job) in ordered {
            if is_own_drain(&now.directory, node, job) {
                query_directory(self.session, &format!("undraining {node}"), DirectoryAsk::Undrain(node)).await?;
            }
            self.ordered.borrow_mut().remove(&node);
        }
        self.reservation.release().await?;

        // Balancing returns leaders to the nodes, but not those of pinned shards.
        for view in self.before.shards.iter().filter(|view| self.nodes.contains(&view.leader)) {
            let pinned_at = self.before.directory.pinned_at(view.shard);
            if pinned_at.is_some()
                && pinned_at == now.directory.pinned_at(view.shard)
                && let Err(failure) = self.hand_back(view.shard, view.leader).await
            {
                stdout::note(format_args!("warning: {}", failure.message));
            }
        }
        Ok(())
    }

    /// Waits until the controller reports the new leader, because the next turn goes by that report.
    async fn hand_back(&self, shard: ShardId, node: NodeId) -> Result<(), Failure> {
        let action = format!("returning the pinned shard {shard} to {node}");
        let begun = Instant::now();
        loop {
            let cluster = query_snapshot(self.session, &action).await?;
            let is_back = cluster.shards.iter().any(|view| view.shard == shard && view.leader == node);
            if is_back || duty(&cluster.directory, node) != Some(Duty::Full) {
                return Ok(());
            }
            if !cluster.up.contains(&node) || begun.elapsed() >= self.session.globals.timeout {
                return Err(Failure::machine(format!(
                    "{node} does not lead the pinned shard {shard} again: run `icefarm admin transfer-leader {shard} {node}`"
                )));
            }
            replica::change(self.session, &action, shard, Change::Lead(node)).await?;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

fn duty(directory: &Directory, node: NodeId) -> Option<Duty> {
    directory.nodes().get(&node).map(|listed| listed.duty)
}

/// Whether `node` is drained only by the job `own`, and not also by a later order of an operator.
fn is_own_drain(directory: &Directory, node: NodeId, own: Option<JobId>) -> bool {
    let mut drains = directory.jobs().iter().filter(|(_, job)| job.task == Task::DrainLeaders(node));
    duty(directory, node) == Some(Duty::Follow) && own.is_none_or(|own| drains.all(|(id, _)| *id <= own))
}
