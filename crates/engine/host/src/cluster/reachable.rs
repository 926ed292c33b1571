//! The reachable peers, indexed for what every turn asks: which is the next to time out, and what the median of their clocks is. A turn
//! follows nearly every frame, so a pass over the peers there would cost each node the square of the cluster's size.

use crate::clock::{MS, Mono, Now};
use paxos::NodeId;
use primitives::Millis;
use std::collections::{BTreeMap, BTreeSet};
use wire::NodeRuns;

/// A peer's wall clock minus this node's monotonic clock, in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClockOffset(i128);

impl ClockOffset {
    /// The peer's clock showed `wall` in a header that arrived `now`.
    pub fn new(wall: Millis, now: Mono) -> Self {
        Self(i128::from(wall.0) * i128::from(MS.0) - i128::from(now.0))
    }

    fn wall_at(self, now: Mono) -> Millis {
        let micros = (self.0 + i128::from(now.0)).max(0);
        Millis(u64::try_from(micros / i128::from(MS.0)).unwrap_or(u64::MAX))
    }
}

/// What is indexed of a reachable peer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Contact {
    /// When its time-out began; `None` for a far peer that owes no answer.
    pub silent_since: Option<Mono>,
    pub offset: ClockOffset,
}

#[derive(Debug, Default)]
pub(super) struct Reachable {
    contacts: BTreeMap<NodeId, Contact>,
    nodes: BTreeSet<NodeId>,
    runs: NodeRuns,
    by_silence: BTreeSet<(Mono, NodeId)>,
    /// Ascending.
    offsets: Vec<ClockOffset>,
}

impl Reachable {
    pub fn nodes(&self) -> &BTreeSet<NodeId> {
        &self.nodes
    }

    pub fn runs(&self) -> &NodeRuns {
        &self.runs
    }

    /// The peer that has been silent for longest, and since when.
    pub fn stalest(&self) -> Option<(Mono, NodeId)> {
        self.by_silence.first().copied()
    }

    pub fn get(&self, node: NodeId) -> Option<Contact> {
        self.contacts.get(&node).copied()
    }

    /// Adds or updates `node`. Returns whether it is new.
    pub fn insert(&mut self, node: NodeId, contact: Contact) -> bool {
        self.unindex(node);
        self.contacts.insert(node, contact);
        self.by_silence.extend(contact.silent_since.map(|since| (since, node)));
        self.offsets.insert(self.offsets.partition_point(|offset| *offset < contact.offset), contact.offset);

        let is_new = self.nodes.insert(node);
        if is_new {
            self.runs = self.nodes.iter().copied().collect();
        }
        is_new
    }

    /// Takes a new reading of the clock of `node`, if that node is reachable.
    pub fn set_offset(&mut self, node: NodeId, offset: ClockOffset) {
        if let Some(&contact) = self.contacts.get(&node) {
            self.insert(node, Contact { offset, ..contact });
        }
    }

    pub fn remove(&mut self, node: NodeId) {
        self.unindex(node);
        if self.nodes.remove(&node) {
            self.runs = self.nodes.iter().copied().collect();
        }
    }

    /// The median of their clocks and this node's; the lower of the middle two if their number is even.
    pub fn median_wall(&self, now: Now) -> Millis {
        let middle = self.offsets.len() / 2;
        let wall = |nth: usize| self.offsets.get(nth).map(|offset| offset.wall_at(now.mono));

        // The own clock is the median if it falls between the two readings around the middle.
        let not_above = wall(middle).map_or(now.wall, |upper| upper.min(now.wall));
        middle.checked_sub(1).and_then(wall).map_or(not_above, |lower| lower.max(not_above))
    }

    fn unindex(&mut self, node: NodeId) {
        let Some(Contact { silent_since, offset }) = self.contacts.remove(&node) else { return };
        if let Some(since) = silent_since {
            self.by_silence.remove(&(since, node));
        }
        self.offsets.remove(self.offsets.partition_point(|other| *other < offset));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_is_that_of_all_clocks_sorted() {
        let (mut reachable, mut walls) = (Reachable::default(), BTreeMap::new());
        for step in 0..200_u32 {
            let (node, wall) = (NodeId(step * 7 % 9), u64::from(step * 13 % 10));
            if step % 4 == 3 {
                reachable.remove(node);
                walls.remove(&node);
            } else {
                reachable
                    .insert(node, Contact { silent_since: None, offset: ClockOffset::new(Millis(wall), Mono(500)) });
                walls.insert(node, wall + 2);
            }

            for own in 0..14 {
                let mut all: Vec<u64> = walls.values().copied().chain([own]).collect();
                all.sort_unstable();
                let median = reachable.median_wall(Now { mono: Mono(3_499), wall: Millis(own) });
                assert_eq!(median, Millis(all[(all.len() - 1) / 2]), "{all:?}");
            }
        }
    }
}
