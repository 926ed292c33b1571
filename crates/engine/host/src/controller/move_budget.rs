//! Limits the replica moves in which each machine takes part, so that a large cluster repairs itself on all its machines at once.

use paxos::NodeId;
use std::collections::BTreeMap;

/// The most moves in a small cluster, and for each node of a large one. The directory lists them all.
const MIN_CLUSTER_MOVES: usize = 256;
const CLUSTER_MOVES_PER_NODE: usize = 16;
/// The most fields that a machine sends, and the most that it receives. Until a move ends, one more node does all the work of its shard.
const MAX_FIELDS: u64 = 200_000;
/// A machine may send this many replicas whatever their size, and receive as many. Each move stalls its shard briefly two or three times.
const MIN_MOVES: usize = 4;

/// The most moves at a time in a cluster of this many nodes.
pub(super) fn max_moves(nodes: usize) -> usize {
    MIN_CLUSTER_MOVES.max(CLUSTER_MOVES_PER_NODE * nodes)
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Machine {
    pub first: NodeId,
    pub nodes: usize,
}

/// The copy of one replica. The shard's leader sends it.
#[derive(Clone, Copy)]
pub(super) struct Transfer {
    pub sender: Option<Machine>,
    pub receiver: Machine,
    pub fields: u64,
}

#[derive(Clone, Copy, Default)]
struct Usage {
    moves: usize,
    fields: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Sending(Machine),
    Receiving(Machine),
}

impl Transfer {
    fn sides(self) -> impl Iterator<Item = Side> {
        self.sender.map(Side::Sending).into_iter().chain([Side::Receiving(self.receiver)])
    }
}

/// What each machine sends and receives.
#[derive(Default)]
pub(super) struct MoveBudget(BTreeMap<Side, Usage>);

impl MoveBudget {
    /// Counts a transfer that is under way.
    pub fn charge(&mut self, transfer: Transfer) {
        for side in transfer.sides() {
            let usage = self.0.entry(side).or_default();
            *usage = Usage { moves: usage.moves + 1, fields: usage.fields + transfer.fields };
        }
    }

    /// Counts a transfer if both its machines have room for it. Returns whether they have.
    pub fn try_charge(&mut self, transfer: Transfer) -> bool {
        let has_room = transfer.sides().all(|side| {
            // Each node has only its share of the rate of snapshots, so fewer moves would leave some of the rate unused.
            let (Side::Sending(machine) | Side::Receiving(machine)) = side;
            self.0.get(&side).is_none_or(|usage| {
                usage.moves < MIN_MOVES.max(machine.nodes) || usage.fields + transfer.fields <= MAX_FIELDS
            })
        });
        if has_room {
            self.charge(transfer);
        }
        has_room
    }
}
