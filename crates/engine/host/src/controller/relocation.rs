//! Moves the controller away from a cut link.
//!
//! The controller polls and instructs the nodes directly, so it cannot manage one that it does not reach. If another voter of the directory's
//! shard reaches that node, and all others too, it takes the shard over. Balancing then leaves the shard alone while a link is cut.

use super::Action;
use super::cluster_view::change;
use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use paxos::NodeId;
use placement::directory::Duty;
use placement::planner::ShardView;
use wire::{Change, Directory};

/// How long another voter must have reached more nodes. Nodes notice a death or a start at slightly different times.
const PATIENCE: Micros = Micros::from_secs(4);
/// Balancing may move the directory's shard again once no link has been cut for this long.
const HOLD: Micros = Micros::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct Relocation {
    /// Since when another voter has reached more nodes.
    outreached_since: Option<Mono>,
    held_until: Mono,
}

impl Relocation {
    /// Whether balancing must leave the directory's shard where it is.
    pub fn holds_shard(&self, now: Mono) -> bool {
        now < self.held_until
    }

    /// The handover of the directory's shard `own`, if it is due. An operator's pin or pause prevents it.
    pub fn plan(&mut self, now: Mono, cluster: &Cluster, directory: &Directory, own: &ShardView) -> Option<Action> {
        let detector = cluster.detector();
        let others =
            || own.voters.iter().copied().filter(|voter| *voter != cluster.me() && detector.is_steady(now, *voter));
        if others().any(|voter| detector.unreached_by(voter).next().is_some()) {
            self.held_until = now.plus(HOLD);
        }

        let reaches_more = |voter: NodeId| {
            let is_gained = |node: &NodeId| !detector.is_reachable(now, *node) && detector.peer_reaches(voter, *node);
            detector.unreached_by(voter).next().is_none() && cluster.peers().iter().any(is_gained)
        };
        let may_lead = |voter| cluster.has_sound_disk(voter) && directory.effective_duty(voter) == Duty::Full;
        let successor = others().find(|voter| may_lead(*voter) && reaches_more(*voter));
        self.outreached_since = successor.and(self.outreached_since.or(Some(now)));

        let is_placed = directory.is_balancing_suspended() || directory.pinned().contains(&own.shard);
        let is_due = self.outreached_since.is_some_and(|since| now.since(since) >= PATIENCE);
        successor.filter(|_| is_due && !is_placed).map(|successor| change(own, Change::Lead(successor)))
    }
}
