//! The cluster record: the world's id, each node's key and the policy in force.
//!
//! The directory owns the record from feature level 3 on, and every node keeps a copy in its roster.

use crate::home_map::HomeMap;
use crate::keyring::Keyring;
use crate::policy::PolicyBook;
use crate::stored_settings::StoredSettings;
use paxos::NodeId;
use primitives::FeatureLevel;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::num::ParseIntError;
use std::str::FromStr;

macro_rules! hex_id {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "{:016x}", self.0)
            }
        }

        impl FromStr for $name {
            type Err = ParseIntError;

            fn from_str(text: &str) -> Result<Self, ParseIntError> {
                u64::from_str_radix(text, 16).map(Self)
            }
        }
    };
}

hex_id! {
    /// The random id of a world. The cluster id cannot serve: it is in the configuration files, and the same files can
    /// be used to found two worlds.
    WorldId
}

hex_id! {
    /// The fingerprint of a node's public key. It tells apart two nodes that were given the same number.
    KeyId
}

/// Cluster-wide facts that the directory records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct ClusterRecord {
    /// The world's id. It never changes.
    pub world: Option<WorldId>,
    /// The key with which each node first joined, or that a rotation has given it.
    pub keys: BTreeMap<NodeId, KeyId>,
    /// The policy in force.
    pub policy: ClusterPolicy,
    /// Counts the beginnings and the ends of recoveries without a majority, each of which may have lost acknowledged changes. It is odd on
    /// a node that has been fenced for a recovery which has not ended.
    pub recoveries: u32,
    /// The public keys that rotations have introduced.
    #[serde(default)]
    pub keyring: Keyring,
    /// The lasting homes; empty below feature level 4.
    #[serde(default)]
    pub homes: HomeMap,
    /// The stored settings; empty below feature level 6.
    #[serde(default)]
    pub settings: StoredSettings,
}

primitives::serialize_trailing!(ClusterRecord as "ClusterRecord" {
    world, keys, policy, recoveries, keyring; homes, settings
});

impl ClusterRecord {
    /// Whether nothing is recorded, as below feature level 3.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The settings that apply to the whole cluster. The parts change independently.
/// `None` means "not set" in a record, and "unchanged" in an order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterPolicy {
    /// Default read levels and placement, as in `world.toml`.
    pub book: Option<PolicyBook>,
    /// The replicas of a node that is silent for this many seconds are replaced; 0 means never. As in `live.toml`.
    pub replace_after_s: Option<u64>,
    /// The most standbys for readers in each region. Only `admin policy apply` sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_standbys: Option<u32>,
}

impl ClusterPolicy {
    /// The default of `replace_after_s`: longer than a machine takes to restart.
    pub const REPLACE_AFTER_S: u64 = 600;

    /// The most standbys for readers in each region of a world with this many `shards`: by default an eighth, and at least 16.
    pub fn read_standby_budget(&self, shards: usize) -> usize {
        self.read_standbys.map_or((shards / 8).max(16), |budget| budget as usize)
    }

    /// The feature level from which a directory can record this policy.
    pub fn since(&self) -> FeatureLevel {
        match self.read_standbys {
            Some(_) => FeatureLevel::FOURTH,
            None => self.book.as_ref().map_or(FeatureLevel::THIRD, PolicyBook::since),
        }
    }

    /// This policy with the parts that `change` sets.
    #[must_use]
    pub fn updated(self, change: Self) -> Self {
        Self {
            book: change.book.or(self.book),
            replace_after_s: change.replace_after_s.or(self.replace_after_s),
            read_standbys: change.read_standbys.or(self.read_standbys),
        }
    }

    /// This policy with the parts of `files` that differ from those `adopted` last.
    pub(crate) fn edited(self, adopted: &Self, files: &Self) -> Self {
        fn part<T: Clone + PartialEq>(in_force: Option<T>, adopted: Option<&T>, files: Option<&T>) -> Option<T> {
            // The first agreement of the files is no edit, so it does not override what an operator has applied.
            let counts = files.is_some() && files != adopted && (adopted.is_some() || in_force.is_none());
            if counts { files.cloned() } else { in_force }
        }
        Self {
            book: part(self.book, adopted.book.as_ref(), files.book.as_ref()),
            replace_after_s: part(
                self.replace_after_s,
                adopted.replace_after_s.as_ref(),
                files.replace_after_s.as_ref(),
            ),
            read_standbys: self.read_standbys,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(seconds: u64) -> ClusterPolicy {
        ClusterPolicy { replace_after_s: Some(seconds), ..ClusterPolicy::default() }
    }

    #[test]
    fn files_override_an_operator_only_when_they_are_edited() {
        let none = ClusterPolicy::default();
        assert_eq!(none.clone().edited(&none, &after(600)), after(600));
        let applied = after(600).updated(after(60));
        assert_eq!(applied.clone().edited(&after(600), &after(600)), after(60));
        assert_eq!(applied.edited(&after(600), &after(30)), after(30));
    }

    #[test]
    fn files_that_agree_for_the_first_time_do_not_override_an_operator() {
        assert_eq!(after(60).edited(&ClusterPolicy::default(), &after(600)), after(60));
    }
}
