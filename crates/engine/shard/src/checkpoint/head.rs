//! The head of a checkpoint: the engine's own state, which every checkpoint rewrites.

use super::{RestoreError, StoredCheckpoint};
use crate::log::{Batch, Genesis, Item};
use paxos::{Configuration, Recovered, Slot, Value};
use placement::MergedShards;
use primitives::{FeatureLevel, Millis};
use serde::{Deserialize, Serialize};
use wire::codec::{self, CodecError};

/// The format while the log is at the first feature level.
pub(super) const FIRST_FORMAT: u32 = 3;
/// The same format, followed by the log's level.
pub(super) const SECOND_FORMAT: u32 = 4;

/// The fields after `since` are omitted while they have their defaults, so that the first release can read the head.
#[derive(Serialize, Deserialize)]
pub struct Head {
    pub(crate) version: u32,
    pub(crate) log_time: Millis,
    pub(crate) genesis: Option<Box<Genesis>>,
    pub(crate) configuration: Option<Box<Configuration>>,
    pub(crate) since: Slot,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) level: FeatureLevel,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) checksum: Option<u64>,
    #[serde(rename = "past", default, skip_serializing_if = "is_default")]
    pub(crate) history: RangeHistory,
}

/// The splits and merges of a shard's range.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Past")]
pub(crate) struct RangeHistory {
    /// Whether the shard was ever split. Its log may then hold items for buckets that it has lost.
    pub split: bool,
    /// The shards that were merged into this one.
    pub ended: MergedShards,
    /// The slot at which the shard froze, to be merged into its left neighbour.
    pub frozen: Option<Slot>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Head {
    /// The format of a head whose log is at `level`.
    pub(crate) fn format(level: FeatureLevel) -> u32 {
        if level == FeatureLevel::FIRST { FIRST_FORMAT } else { SECOND_FORMAT }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, RestoreError> {
        let head: Self = codec::decode("checkpoint's head", bytes)?;
        if ![FIRST_FORMAT, SECOND_FORMAT].contains(&head.version) {
            return Err(RestoreError::Version { found: head.version });
        }
        // Fields are encoded by position. If one is omitted and a later one is not, the next checkpoint is unreadable.
        let is_omitted = [is_default(&head.level), head.checksum.is_none(), is_default(&head.history)];
        if is_omitted.is_sorted() { Ok(head) } else { Err(RestoreError::InconsistentHead) }
    }
}

/// The feature level of the checkpoint with this head.
pub fn stored_level(head: &[u8]) -> Result<FeatureLevel, RestoreError> {
    Head::decode(head).map(|head| head.level)
}

/// A shard's genesis according to its checkpoint or else its log, and whether the shard was split since; `None` if neither has it yet.
pub fn stored_genesis(
    stored: Option<&StoredCheckpoint>,
    recovered: &Recovered,
) -> Result<Option<(Genesis, bool)>, CodecError> {
    if let Some(stored) = stored {
        let head: Head = codec::decode("checkpoint's head", &stored.head)?;
        return Ok(head.genesis.map(|genesis| (*genesis, head.history.split)));
    }
    // The genesis is in the very first batch.
    let mut values = recovered.entries.values();
    let first = values.find_map(|(_, value)| if let Value::Command(bytes) = value { Some(bytes) } else { None });
    let Some(first) = first else { return Ok(None) };
    let genesis = |item| if let Item::Genesis(genesis) = item { Some((*genesis, false)) } else { None };
    Ok(Batch::decode(first)?.items.into_iter().find_map(genesis))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_head_that_could_not_be_written_back_is_refused() {
        let decode = |level: u32, checksum: Option<u64>, split| {
            let history = RangeHistory { split, ..RangeHistory::default() };
            Head::decode(&codec::encode(&(SECOND_FORMAT, 0, (), (), 0, level, checksum, history)))
        };
        assert!(decode(1, None, false).is_ok() && decode(2, Some(7), true).is_ok());
        assert!(matches!(decode(1, Some(7), false), Err(RestoreError::InconsistentHead)));
        assert!(matches!(decode(2, None, true), Err(RestoreError::InconsistentHead)));
    }
}
