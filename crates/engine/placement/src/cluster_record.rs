//! The cluster record: the world's id, each node's key and the policy in force.
//!
//! The directory owns the record from feature level 3 on, and every node keeps a copy in its roster.

use crate::home_map::HomeMap;
use crate::keyring::Keyring;
use crate::map::ShardId;
use crate::policy::PolicyBook;
use crate::residency::{Allowed, Residency};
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

    /// The feature level from which the policy and the homes can be sent and stored.
    pub(crate) fn placement_since(&self) -> FeatureLevel {
        if self.homes.is_empty() { self.policy.since() } else { self.policy.since().max(self.homes.since()) }
    }

    /// This record after a `change` of its policy.
    pub(crate) fn with_policy(self, change: impl FnOnce(ClusterPolicy) -> ClusterPolicy) -> Self {
        let before = self.policy.only_in().cloned().unwrap_or_default();
        let policy = change(self.policy);
        let shards = u32::try_from(self.homes.assigned.len()).unwrap_or(0);
        let homes = match &policy.book {
            Some(book) if book.only_in.is_some() && shards > 0 => self.homes.entering(&before, &book.policies(shards)),
            Some(_) | None => self.homes,
        };
        Self { policy, homes, ..self }
    }

    /// Whether `homes` would allow some shard a region that is excluded now.
    pub(crate) fn is_widened_by(&self, homes: &HomeMap) -> bool {
        let mut founders = (1..).map(ShardId).take(self.homes.assigned.len());
        self.policy.only_in().is_some_and(|only_in| {
            founders.any(|shard| !homes.allowed(shard, only_in).is_within(self.homes.allowed(shard, only_in)))
        })
    }

    /// Where the replicas of `shard` may be.
    pub fn allowed(&self, shard: ShardId) -> Allowed<'_> {
        self.policy.only_in().map(|only_in| self.homes.allowed(shard, only_in)).unwrap_or_default()
    }
}

/// The settings that apply to the whole cluster. The parts change independently.
/// `None` means "not set" in a record, and "unchanged" in an order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
pub struct ClusterPolicy {
    /// Default read levels and placement, as in `world.toml`.
    pub book: Option<PolicyBook>,
    /// The replicas of a node that is silent for this many seconds are replaced; 0 means never. As in `live.toml`.
    pub replace_after_s: Option<u64>,
    /// The most standbys for readers in each region. Only `admin policy apply` sets it.
    #[serde(default)]
    pub read_standbys: Option<u32>,
    /// Only in an order: `read_standbys` returns to its default, unless the order sets it.
    #[serde(default)]
    pub resets_read_standbys: bool,
}

primitives::serialize_trailing!(ClusterPolicy as "ClusterPolicy" {
    book, replace_after_s; read_standbys, resets_read_standbys
});

impl ClusterPolicy {
    /// The default of `replace_after_s`: longer than a machine takes to restart.
    pub const REPLACE_AFTER_S: u64 = 600;

    /// The most standbys for readers in each region of a world with this many `shards`: by default an eighth, and at least 16.
    pub fn read_standby_budget(&self, shards: usize) -> usize {
        self.read_standbys.map_or((shards / 8).max(16), |budget| budget as usize)
    }

    /// The feature level from which a directory can record this policy.
    pub fn since(&self) -> FeatureLevel {
        let of_book = self.book.as_ref().map_or(FeatureLevel::THIRD, PolicyBook::since);
        match self.read_standbys {
            _ if self.resets_read_standbys => FeatureLevel::SEVENTH,
            Some(_) => of_book.max(FeatureLevel::FOURTH),
            None => of_book,
        }
    }

    /// The restricted homes.
    pub fn only_in(&self) -> Option<&Residency> {
        self.book.as_ref()?.only_in.as_ref()
    }

    /// This policy after an operator's `change`. A book that has nothing but `only_in` leaves the entries as they are.
    #[must_use]
    pub fn updated(self, mut change: Self) -> Self {
        let only_in = Residency::updated(self.only_in().cloned(), change.only_in().cloned());
        let is_bare =
            |book: &mut PolicyBook| book.only_in.is_some() && book.reads.is_empty() && book.policies.is_empty();
        change.book.take_if(|book| self.book.is_some() && is_bare(book));
        self.overlaid(change).restricted_to(only_in)
    }

    /// This policy with the parts that `other` sets.
    pub(crate) fn overlaid(self, other: Self) -> Self {
        Self {
            book: other.book.or(self.book),
            replace_after_s: other.replace_after_s.or(self.replace_after_s),
            read_standbys: other.read_standbys.or(self.read_standbys.filter(|_| !other.resets_read_standbys)),
            resets_read_standbys: false,
        }
    }

    fn restricted_to(self, only_in: Option<Residency>) -> Self {
        Self { book: self.book.map(|book| PolicyBook { only_in, ..book }), ..self }
    }

    /// This policy with the parts of `files` that differ from those `adopted` last.
    pub(crate) fn edited(self, adopted: &Self, files: &Self) -> Self {
        fn part<T: Clone + PartialEq>(in_force: Option<T>, adopted: Option<&T>, files: Option<&T>) -> Option<T> {
            // The first agreement of the files is no edit, so it does not override what an operator has applied.
            let counts = files.is_some() && files != adopted && (adopted.is_some() || in_force.is_none());
            if counts { files.cloned() } else { in_force }
        }

        let in_force = self.only_in().cloned();
        let edited = Self {
            book: part(self.book, adopted.book.as_ref(), files.book.as_ref()),
            replace_after_s: part(
                self.replace_after_s,
                adopted.replace_after_s.as_ref(),
                files.replace_after_s.as_ref(),
            ),
            ..self
        };
        let only_in = Residency::extended(in_force, edited.only_in().cloned());
        edited.restricted_to(only_in)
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

    fn policy(text: &str) -> ClusterPolicy {
        ClusterPolicy::parse("policy", text, 8).unwrap()
    }

    #[test]
    fn only_an_operators_explicit_only_in_lifts_a_restriction() {
        let both = policy("only_in = { IR = ['IR'], TO = ['TO'] }");
        for text in ["", "[[policies]]\nreplicas = 5", "only_in = { TO = ['TO'] }"] {
            assert_eq!(both.clone().updated(policy(text)).only_in(), both.only_in(), "{text}");
        }
        for text in ["[[policies]]\nreplicas = 5", "only_in = {}", "only_in = { IR = ['IR', 'VA'], TO = 'anywhere' }"] {
            assert_eq!(both.clone().edited(&policy(""), &policy(text)).only_in(), both.only_in(), "{text}");
        }

        assert_eq!(both.clone().updated(policy("only_in = {}")), policy(""));
        assert_eq!(both.clone().updated(policy("only_in.TO = 'anywhere'")), policy("only_in.IR = ['IR']"));
        assert_eq!(policy("only_in.IR = ['IR']").edited(&policy(""), &policy("only_in.TO = ['TO']")), both);
    }

    #[test]
    fn a_file_with_nothing_but_only_in_keeps_the_entries() {
        let in_force = policy("only_in.IR = ['IR']\n[[policies]]\nhome = 'IR'");
        assert_eq!(in_force.updated(policy("only_in = {}")), policy("[[policies]]\nhome = 'IR'"));
    }

    #[test]
    fn an_omitted_budget_stays_unless_the_order_resets_it() {
        let in_force = policy("read_standbys = 0");
        assert_eq!(in_force.clone().updated(policy("")), in_force);
        assert_eq!(in_force.updated(ClusterPolicy { resets_read_standbys: true, ..policy("") }), policy(""));
    }

    #[test]
    fn files_that_agree_for_the_first_time_do_not_override_an_operator() {
        assert_eq!(after(60).edited(&ClusterPolicy::default(), &after(600)), after(60));
    }
}
