//! Cheers on the wire: their receipts, their counts in answers, and the messages that carry them from a node's outbox to their shard.

use crate::Receipt;
use paxos::{NodeId, Slot};
use placement::ShardId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::{Cheer, FieldId};

/// Where a cheer is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Durability {
    /// In the outbox on this node's disk, until the field's shard can be reached.
    OneDisk(NodeId),
    /// In the outboxes of these two nodes.
    TwoDisks(NodeId, NodeId),
    /// In this shard's log, at or before this slot: durable on a majority.
    Decided(ShardId, Slot),
}

impl Durability {
    /// The stable label for scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::OneDisk(_) => "one disk",
            Self::TwoDisks(..) => "two disks",
            Self::Decided(..) => "decided",
        }
    }

    /// The nodes whose outboxes hold the cheer; none once it is decided.
    pub fn disks(self) -> Vec<NodeId> {
        match self {
            Self::OneDisk(node) => vec![node],
            Self::TwoDisks(first, second) => vec![first, second],
            Self::Decided(..) => Vec::new(),
        }
    }

    /// The shard and the slot, once the cheer is decided.
    pub fn decided_at(self) -> Option<(ShardId, Slot)> {
        if let Self::Decided(shard, slot) = self { Some((shard, slot)) } else { None }
    }
}

/// The answer to a cheer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Cheered {
    /// The node that accepted the cheer.
    pub node: NodeId,
    /// Where the cheer is stored.
    pub durability: Durability,
    /// The field has at least this many cheers, including this one.
    pub cheers: u32,
}

impl Cheered {
    /// The answer of `node`.
    pub fn new(node: NodeId, durability: Durability, cheers: u32) -> Self {
        Self { node, durability, cheers }
    }
}

/// The number of cheers of each field that an answer covers. Most answers have none, and then cost one word.
#[derive(Clone, Debug, Default, Eq, Serialize, Deserialize)]
#[serde(transparent)]
#[expect(clippy::box_collection, reason = "keeps every answer small")]
pub struct CheerCounts(Option<Box<BTreeMap<FieldId, u32>>>);

impl CheerCounts {
    /// No field has a cheer.
    pub const NONE: Self = Self(None);

    /// The count of `field`.
    pub fn of(&self, field: FieldId) -> u32 {
        self.0.as_ref().and_then(|counts| counts.get(&field)).copied().unwrap_or(0)
    }

    /// The fields that have cheers, by packed id, with their counts.
    pub fn iter(&self) -> impl Iterator<Item = (FieldId, u32)> {
        self.0.iter().flat_map(|counts| counts.iter()).map(|(field, count)| (*field, *count))
    }

    /// How many fields have cheers.
    pub fn len(&self) -> usize {
        self.0.as_ref().map_or(0, |counts| counts.len())
    }

    /// Whether no field has a cheer.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// An empty map equals no map: the encoding of an answer omits both.
impl PartialEq for CheerCounts {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

/// Adds to the counts.
impl Extend<(FieldId, u32)> for CheerCounts {
    fn extend<I: IntoIterator<Item = (FieldId, u32)>>(&mut self, counts: I) {
        for (field, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
            let total = self.0.get_or_insert_default().entry(field).or_default();
            *total = total.saturating_add(count);
        }
    }
}

impl FromIterator<(FieldId, u32)> for CheerCounts {
    fn from_iter<I: IntoIterator<Item = (FieldId, u32)>>(counts: I) -> Self {
        let mut all = Self::NONE;
        all.extend(counts);
        all
    }
}

/// A shard's decision on a cheer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheerDecision {
    /// The field's count; `None` if its chunk has no room for the cheer.
    pub count: Option<u32>,
    /// An applied slot that includes the decision.
    pub receipt: Receipt,
}

/// What one node tells another about a cheer. Every message is idempotent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CheerMessage {
    /// Asks the field's shard to apply the cheer, and to tell this node, whose outbox has it.
    Forward(Cheer, NodeId),
    /// The shard has applied the cheer.
    Decided(Cheer, CheerDecision),
    /// Asks the receiver to store the cheer in its own outbox.
    Copy(Cheer),
    /// The cheer is durable in the sender's outbox.
    Copied(Cheer),
}
