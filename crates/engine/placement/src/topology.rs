//! The regions and zones of a set of nodes, and how well voters can be spread over them.

use std::collections::BTreeMap;

/// The number of nodes in each zone of each region. A node whose zone is `""` counts as a zone of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topology<'a>(BTreeMap<&'a str, BTreeMap<&'a str, usize>>);

/// Collects each node's region and zone.
impl<'a> FromIterator<(&'a str, &'a str)> for Topology<'a> {
    fn from_iter<I: IntoIterator<Item = (&'a str, &'a str)>>(nodes: I) -> Self {
        let mut topology = Self::default();
        for (region, zone) in nodes {
            *topology.0.entry(region).or_default().entry(zone).or_default() += 1;
        }
        topology
    }
}

impl<'a> Topology<'a> {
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
        self.0.values().filter_map(|zones| zones.get("")).sum()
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
        let room = |(zone, nodes): (&&str, &usize)| {
            if zone.is_empty() { nodes * minority.min(1) } else { minority.min(*nodes) }
        };
        self.0.get(region).into_iter().flatten().map(room).sum::<usize>().min(voters)
    }
}
