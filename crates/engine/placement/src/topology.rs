//! The regions, zones and machines of a set of nodes, and how well voters can be spread over them.

use crate::residency::Allowed;
use std::collections::BTreeMap;

/// A node's failure domains. A node without a machine is one of its own, and a machine without a zone is a zone of its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place<'a> {
    /// The region. The other names count only within it.
    pub region: &'a str,
    /// The zone, or `""`.
    pub zone: &'a str,
    /// The machine, or `""`.
    pub machine: &'a str,
}

/// What counts as a zone within a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Zone<'a> {
    Named(&'a str),
    Machine(&'a str),
    EachNode,
}

impl<'a> Place<'a> {
    /// Whether the loss of one zone takes both nodes.
    pub fn shares_zone(self, other: Self) -> bool {
        self.effective_zone() != Zone::EachNode
            && (self.region, self.effective_zone()) == (other.region, other.effective_zone())
    }

    /// Whether the loss of one machine takes both nodes.
    pub fn shares_machine(self, other: Self) -> bool {
        !self.machine.is_empty() && (self.region, self.machine) == (other.region, other.machine)
    }

    fn effective_zone(self) -> Zone<'a> {
        match (self.zone, self.machine) {
            ("", "") => Zone::EachNode,
            ("", machine) => Zone::Machine(machine),
            (zone, _) => Zone::Named(zone),
        }
    }
}

/// The number of nodes in each zone of each region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topology<'a>(BTreeMap<&'a str, BTreeMap<Zone<'a>, usize>>);

impl<'a> FromIterator<Place<'a>> for Topology<'a> {
    fn from_iter<I: IntoIterator<Item = Place<'a>>>(nodes: I) -> Self {
        let mut topology = Self::default();
        for place in nodes {
            *topology.0.entry(place.region).or_default().entry(place.effective_zone()).or_default() += 1;
        }
        topology
    }
}

impl<'a> Topology<'a> {
    /// The nodes in the `allowed` regions.
    #[must_use]
    pub fn within(&self, allowed: Allowed<'_>) -> Self {
        let regions = self.0.iter().filter(|(region, _)| allowed.contains(region));
        Self(regions.map(|(region, zones)| (*region, zones.clone())).collect())
    }

    /// The regions, by name.
    pub fn regions(&self) -> impl ExactSizeIterator<Item = &'a str> {
        self.0.keys().copied()
    }

    /// The number of nodes.
    pub fn nodes(&self) -> usize {
        self.regions().map(|region| self.nodes_in(region)).sum()
    }

    /// The number of nodes in `region`.
    pub fn nodes_in(&self, region: &str) -> usize {
        self.0.get(region).map_or(0, |zones| zones.values().sum())
    }

    /// The number of nodes that name no zone.
    pub fn nodes_without_zone(&self) -> usize {
        self.0.values().flatten().filter(|(zone, _)| !matches!(zone, Zone::Named(_))).map(|(_, nodes)| nodes).sum()
    }

    /// The fewest of `voters` that the most crowded region can be left with; `None` if there are fewer nodes than voters.
    pub fn least_crowding(&self, voters: usize) -> Option<usize> {
        (1..=voters).find(|most| self.regions().map(|region| self.nodes_in(region).min(*most)).sum::<usize>() >= voters)
    }

    /// Whether this many voters can be placed so that a majority survives the loss of any region.
    pub fn survives_region(&self, voters: usize) -> bool {
        self.least_crowding(voters).is_some_and(|most| 2 * most < voters)
    }

    /// Whether this many voters can be placed so that a majority survives the loss of any zone.
    pub fn survives_zone(&self, voters: usize) -> bool {
        self.regions().map(|region| self.room_in(region, voters)).sum::<usize>() >= voters
    }

    /// How many of a shard's `voters` fit into `region` if no zone may have half of them.
    pub fn room_in(&self, region: &str, voters: usize) -> usize {
        let minority = voters.saturating_sub(1) / 2;
        let room = |(zone, nodes): (&Zone<'_>, &usize)| {
            if *zone == Zone::EachNode { nodes * minority.min(1) } else { minority.min(*nodes) }
        };
        self.0.get(region).into_iter().flatten().map(room).sum::<usize>().min(voters)
    }
}
