//! Residency: the only regions that may hold the replicas of a home's shards.
//!
//! A shard's restriction is that of the home which the [`HomeMap`](crate::HomeMap) has assigned to its founding shard. So the parts of
//! a split inherit it, and two shards that can merge never differ in it.
//!
//! Invariant: only an operator's explicit `only_in` widens a shard's restriction. A policy that omits the key keeps it, and the shard
//! gets no other home whose restriction is wider.

use crate::region::RegionName;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The `only_in` of a policy: the allowed regions, by home. In a change, an empty set lifts the restriction of its home, and an empty
/// table lifts all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Residency(pub BTreeMap<RegionName, BTreeSet<RegionName>>);

impl Residency {
    /// Where the shards of `home` may be.
    pub fn of(&self, home: &str) -> Allowed<'_> {
        Allowed(self.0.get(home).filter(|regions| !regions.is_empty()))
    }

    /// The restrictions after an operator's `change`; `None` if there are none.
    pub(crate) fn updated(in_force: Option<Self>, change: Option<Self>) -> Option<Self> {
        let Some(Self(change)) = change else { return in_force };
        let Self(mut homes) = in_force.filter(|_| !change.is_empty()).unwrap_or_default();
        homes.extend(change);
        homes.retain(|_, regions| !regions.is_empty());
        (!homes.is_empty()).then_some(Self(homes))
    }

    /// The restrictions `in_force`, and those of `other` for further homes. That is all that an edit of the nodes' files may do.
    pub fn extended(in_force: Option<Self>, other: Option<Self>) -> Option<Self> {
        Self::updated(Self::updated(None, other), in_force)
    }
}

/// The regions that may hold a shard's replicas. By default, all may.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Allowed<'a>(pub Option<&'a BTreeSet<RegionName>>);

impl Allowed<'_> {
    /// Whether any region is excluded.
    pub fn is_restricted(self) -> bool {
        self.0.is_some()
    }

    /// Whether `region` may hold a replica.
    pub fn contains(self, region: &str) -> bool {
        self.0.is_none_or(|regions| regions.contains(region))
    }

    /// Whether `other` allows every region that this does.
    pub fn is_within(self, other: Allowed<'_>) -> bool {
        other.0.is_none_or(|wider| self.0.is_some_and(|regions| regions.is_subset(wider)))
    }
}

impl fmt::Display for Allowed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(regions) = self.0 else { return f.write_str("any region") };
        f.write_str(&regions.iter().map(RegionName::as_str).collect::<Vec<_>>().join(" or "))
    }
}
