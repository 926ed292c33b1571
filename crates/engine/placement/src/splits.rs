//! Automatic splits: the policy's limits, how a shard's load is spread over its buckets, and where a split divides that load best.
//!
//! A bucket is never divided. So a shard whose load is nearly all in one bucket stays as it is, however far it is above its limit.

use crate::map::ShardId;
use primitives::{Bucket, ChunkId, FeatureLevel, Millis};
use serde::{Deserialize, Serialize};

/// A split helps if it takes at least one part in this many off the shard, or half of the limit.
const MIN_SHARE_DIVISOR: u64 = 5;

/// Half of the entries at which a journal begins to refuse changes.
pub const JOURNAL_LIMIT: u64 = 6 << 20;

/// What a limit measures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Load {
    /// Owned fields.
    Fields,
    /// Log items a second: commands, and the payments and reports that they cause.
    Commands,
    /// Entries of the journal. Its limit is fixed, and holds wherever another limit does.
    Journal,
}

impl Load {
    /// All kinds, in the order in which they are checked.
    pub const ALL: [Self; 3] = [Self::Fields, Self::Commands, Self::Journal];

    /// The feature level with which this was introduced.
    pub fn since(self) -> FeatureLevel {
        match self {
            Self::Fields | Self::Commands => FeatureLevel::FOURTH,
            Self::Journal => FeatureLevel::SIXTH,
        }
    }

    /// The name of its limit, which is a key of `[[policies]]` unless the limit is fixed.
    pub fn key(self) -> &'static str {
        match self {
            Self::Fields => "split_above_fields",
            Self::Commands => "split_above_per_s",
            Self::Journal => "journal_limit",
        }
    }

    /// Its unit, for messages.
    pub fn unit(self) -> &'static str {
        match self {
            Self::Fields => "fields",
            Self::Commands => "commands a second",
            Self::Journal => "journal entries",
        }
    }
}

/// The loads above which a shard is split. 0 means never, so that an entry of the policy can lift an earlier entry's limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SplitLimits {
    /// `split_above_fields`
    pub fields: Option<u64>,
    /// `split_above_per_s`
    pub per_s: Option<u64>,
}

impl SplitLimits {
    /// Neither key is set.
    pub const NONE: Self = Self { fields: None, per_s: None };

    /// Whether neither key is set.
    pub fn is_empty(&self) -> bool {
        *self == Self::NONE
    }

    /// Whether shards are split at all.
    pub fn has_any(self) -> bool {
        self.fields.max(self.per_s) > Some(0)
    }

    /// The limit of `load`, if there is one.
    pub fn of(self, load: Load) -> Option<u64> {
        let limit = match load {
            Load::Fields => self.fields,
            Load::Commands => self.per_s,
            Load::Journal => self.has_any().then_some(JOURNAL_LIMIT),
        };
        limit.filter(|limit| *limit > 0)
    }

    /// These limits, with the `earlier` ones for the keys that are not set.
    pub(crate) fn or(self, earlier: Self) -> Self {
        Self { fields: self.fields.or(earlier.fields), per_s: self.per_s.or(earlier.per_s) }
    }
}

/// How a shard's load is spread over its buckets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadProfile {
    /// The shard's first and last bucket at the time.
    pub buckets: (Bucket, Bucket),
    /// The whole load.
    pub total: u64,
    /// The most even split; `None` if all load is in one bucket.
    pub cut: Option<Cut>,
    /// The bucket with the most load.
    pub peak: Peak,
}

/// A possible split.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// The child's first bucket.
    pub at: Bucket,
    /// The load of the lighter side.
    pub lighter: u64,
}

/// The bucket with the most load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peak {
    /// The bucket.
    pub bucket: Bucket,
    /// Its load.
    pub load: u64,
    /// The chunk that causes most of it. `None` if there is no such chunk, as with a busy wallet.
    pub chunk: Option<ChunkId>,
}

impl LoadProfile {
    /// The profile of a shard with these `buckets`, given the load of each in order. It names no chunk.
    pub fn new(buckets: (Bucket, Bucket), loads: &[u64]) -> Self {
        let total: u64 = loads.iter().sum();
        let mut profile = Self { buckets, total, cut: None, peak: Peak { bucket: buckets.0, load: 0, chunk: None } };
        let (mut previous, mut below) = (None, 0);

        for (bucket, &load) in (buckets.0.0..=buckets.1.0).zip(loads).filter(|(_, load)| **load > 0) {
            let lighter = u64::min(below, total - below);
            if let Some(previous) = previous.filter(|_| profile.cut.is_none_or(|cut| lighter > cut.lighter)) {
                // The idle buckets in between are shared, since their land will be settled too.
                profile.cut = Some(Cut { at: Bucket(u16::midpoint(previous, bucket - 1) + 1), lighter });
            }
            if load > profile.peak.load {
                profile.peak = Peak { bucket: Bucket(bucket), load, chunk: None };
            }
            (previous, below) = (Some(bucket), below + load);
        }
        profile
    }

    /// This profile with `convert` applied to every load.
    #[must_use]
    pub fn scaled(self, convert: impl Fn(u64) -> u64) -> Self {
        Self {
            total: convert(self.total),
            cut: self.cut.map(|cut| Cut { lighter: convert(cut.lighter), ..cut }),
            peak: Peak { load: convert(self.peak.load), ..self.peak },
            ..self
        }
    }

    /// Where to split a shard that is above `limit`. `None` if no split helps: the peak then has more than three fifths of the load.
    pub fn split_point(&self, limit: u64) -> Option<Bucket> {
        let enough = self.total.div_ceil(MIN_SHARE_DIVISOR).min(limit.div_ceil(2));
        self.cut.filter(|cut| cut.lighter >= enough).map(|cut| cut.at)
    }
}

/// The controller's decision to split a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SplitDecision {
    /// The shard.
    pub shard: ShardId,
    /// The child's first bucket.
    pub at: Bucket,
    /// What was above its limit.
    pub load: Load,
    /// The shard's load.
    pub measured: u64,
    /// The limit.
    pub limit: u64,
}

/// A decision that the directory remembers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastSplit {
    /// The decision.
    pub decision: SplitDecision,
    /// When it was recorded.
    pub time: Millis,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn profile(loads: &[u64]) -> LoadProfile {
        LoadProfile::new((Bucket(100), Bucket(99 + u16::try_from(loads.len()).unwrap())), loads)
    }

    #[test]
    fn the_cut_divides_the_load_and_not_the_range() {
        assert_eq!(profile(&[5, 5, 5, 5]).cut, Some(Cut { at: Bucket(102), lighter: 10 }));
        assert_eq!(profile(&[9, 1, 2, 3, 1, 1]).cut, Some(Cut { at: Bucket(101), lighter: 8 }));
        assert_eq!(profile(&[0, 4, 0, 0, 0, 0, 4]).cut, Some(Cut { at: Bucket(104), lighter: 4 }));
    }

    #[test]
    fn the_last_bucket_of_the_world_can_be_split_off() {
        let profile = LoadProfile::new((Bucket(u16::MAX - 1), Bucket(u16::MAX)), &[3, 3]);
        assert_eq!(profile.split_point(5), Some(Bucket(u16::MAX)));
    }

    #[test]
    fn no_split_helps_a_shard_whose_load_is_in_one_bucket() {
        assert_eq!(profile(&[0, 900, 0]).split_point(100), None);
        assert_eq!(profile(&[0, 0]).split_point(0), None);

        let hot = profile(&[20, 900, 30]);
        assert_eq!((hot.split_point(100), hot.peak.bucket, hot.peak.load), (None, Bucket(101), 900));
        assert_eq!(hot.split_point(60), Some(Bucket(102)), "the neighbours are worth moving away");
    }
}
