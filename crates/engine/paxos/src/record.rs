//! What a replica writes to its log, and what it gets back after a restart.

use crate::{Ballot, Slot, Value};
use std::collections::BTreeMap;

/// One durable fact about one replica. Later records override earlier ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// This acceptor joins no ballot below `ballot`, and this node never again proposes under an earlier one.
    Promise {
        /// The ballot promised.
        ballot: Ballot,
    },
    /// This acceptor accepted `value` at `slot` under `ballot` (which implies the promise).
    Accept {
        /// The slot.
        slot: Slot,
        /// The ballot that the value was accepted under.
        ballot: Ballot,
        /// The value.
        value: Value,
        /// All slots up to here were known chosen when this was written, with the values this log holds for them.
        chosen: Slot,
    },
    /// This replica has left the shard: nothing before this counts any more.
    Retire,
    /// `value` is chosen at `slot`, and so is everything before: learned from a peer, not accepted here.
    Learn {
        /// The slot.
        slot: Slot,
        /// The value.
        value: Value,
    },
}

impl Record {
    /// Folds the record into what the records before it have come to.
    pub fn fold_into(self, recovered: &mut Recovered) {
        match self {
            Self::Promise { ballot } => recovered.promised = recovered.promised.max(ballot),
            Self::Accept { slot, ballot, value, chosen } => {
                recovered.promised = recovered.promised.max(ballot);
                recovered.chosen = recovered.chosen.max(chosen);
                if slot > recovered.applied {
                    recovered.entries.insert(slot, (ballot, value));
                }
            }
            Self::Retire => {
                let Recovered { applied, floor, .. } = *recovered;
                *recovered = Recovered { applied, chosen: applied, floor, ..Recovered::fresh() };
            }
            Self::Learn { slot, value } => {
                recovered.chosen = recovered.chosen.max(slot);
                if slot > recovered.applied {
                    recovered.entries.insert(slot, (Ballot::ZERO, value));
                }
            }
        }
    }
}

/// What was durable, folded into one state: the input of [`crate::Replica::new`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// The highest ballot of any promise or accept.
    pub promised: Ballot,
    /// Slots up to here are in the checkpoint; the log before may be gone.
    pub applied: Slot,
    /// The slot of the last configuration change in the checkpoint, or 0.
    pub since: Slot,
    /// Slots up to here are chosen (at least `applied`), with the values below or in the checkpoint.
    pub chosen: Slot,
    /// What the log holds for each slot above `applied`: the last record of each wins. A learned value has
    /// [`Ballot::ZERO`].
    pub entries: BTreeMap<Slot, (Ballot, Value)>,
    /// The lowest slot that the log can still serve.
    pub first: Slot,
    /// The number of the configuration that this replica joined with. In earlier ones it takes no part and only learns,
    /// since it remembers nothing of what it may have promised in an earlier incarnation.
    pub floor: u64,
}

impl Recovered {
    /// The state of a replica that has never run. `first` is slot 1.
    pub fn fresh() -> Self {
        Self { first: Slot(1), ..Self::default() }
    }
}
