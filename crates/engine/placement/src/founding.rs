//! A cluster's bootstrap parameters. They permanently determine each shard's initial voters.

use crate::map::{LayoutError, ShardMap};
use crate::topology::Place;
use paxos::NodeId;
use primitives::WorldSeed;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// What a cluster was founded with. Later changes of members are in the shards' own logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Founding {
    /// The world's seed, which determines where everything is hashed to.
    pub seed: WorldSeed,
    /// The number of shards, a power of two.
    pub shards: u32,
    /// The number of voters in each shard, odd.
    pub voters: usize,
    /// The nodes, in the order in which they were given their shards.
    pub nodes: Vec<NodeId>,
}

/// Orders the founders so that each region's nodes are as far apart as possible. A shard's first voters are consecutive in
/// this order, so they are spread over the regions. With one region, or one node in each, the order stays as it is.
pub fn interleave(nodes: &[(NodeId, &str)]) -> Vec<NodeId> {
    let mut regions: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
    for (node, region) in nodes {
        regions.entry(region).or_default().push(*node);
    }
    let mut regions: Vec<Vec<NodeId>> = regions.into_values().collect();
    regions.sort_by_key(|nodes| nodes[0]);
    take_turns(regions)
}

/// Each round begins with a node of the largest group, and the other nodes are distributed over the rounds.
fn take_turns(mut groups: Vec<Vec<NodeId>>) -> Vec<NodeId> {
    groups.sort_by_key(|nodes| Reverse(nodes.len()));
    let mut rounds = vec![Vec::new(); groups.first().map_or(1, Vec::len)];
    let count = rounds.len();
    for (nth, node) in groups.into_iter().flatten().enumerate() {
        rounds[nth % count].push(node);
    }
    rounds.concat()
}

/// Like [`interleave`], for nodes with a region and a zone: the zones of each region take turns too.
fn interleave_zones(nodes: &[(NodeId, &str, &str)]) -> Vec<NodeId> {
    let mut regions: BTreeMap<&str, Vec<(NodeId, &str)>> = BTreeMap::new();
    for &(node, region, zone) in nodes {
        regions.entry(region).or_default().push((node, zone));
    }
    let ordered = regions.iter().flat_map(|(region, zones)| interleave(zones).into_iter().map(|node| (node, *region)));
    interleave(&ordered.collect::<Vec<_>>())
}

/// Orders the machines by their regions and zones, and lets them take turns with their nodes.
pub fn interleave_places(nodes: &[(NodeId, Place<'_>)]) -> Vec<NodeId> {
    // A machine goes by its first node.
    let mut machines: BTreeMap<NodeId, Vec<NodeId>> = BTreeMap::new();
    for &(node, place) in nodes {
        let first = nodes.iter().find(|(_, other)| place.shares_machine(*other)).map_or(node, |(first, _)| *first);
        machines.entry(first).or_default().push(node);
    }

    let firsts = nodes.iter().filter(|(node, _)| machines.contains_key(node));
    let order = interleave_zones(&firsts.map(|(node, place)| (*node, place.region, place.zone)).collect::<Vec<_>>());
    take_turns(order.iter().filter_map(|first| machines.remove(first)).collect())
}

impl Founding {
    /// The shard map that the world started with.
    pub fn map(&self) -> Result<ShardMap, LayoutError> {
        ShardMap::initial(self.shards, &self.nodes, self.voters)
    }

    /// The setting in which a configuration file contradicts these parameters, if any. The node list may differ, and the world file is not
    /// compared.
    pub fn contradicts(&self, shards: u32, voters: usize) -> Option<FoundingMismatch> {
        if shards != self.shards {
            return Some(FoundingMismatch::Shards { says: shards, founded: self.shards });
        }
        (voters != self.voters).then_some(FoundingMismatch::Voters { says: voters, founded: self.voters })
    }

    /// All nodes of the cluster: those it began with, and those that a file adds.
    pub fn members(&self, listed: impl IntoIterator<Item = NodeId>) -> Vec<NodeId> {
        listed.into_iter().chain(self.nodes.iter().copied()).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// A file describes another cluster than the one that was founded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FoundingMismatch {
    /// The number of shards differs.
    Shards {
        /// The number in the file.
        says: u32,
        /// The number that the cluster was founded with.
        founded: u32,
    },
    /// The number of voters differs.
    Voters {
        /// The number in the file.
        says: usize,
        /// The number that the cluster was founded with.
        founded: usize,
    },
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_may_add_nodes_but_not_remove_any_or_change_the_shard_count() {
        let founding = Founding { seed: WorldSeed(7), shards: 8, voters: 3, nodes: (1..=3).map(NodeId).collect() };
        assert_eq!(founding.members([NodeId(4), NodeId(2)]), [1, 2, 3, 4].map(NodeId));
        assert_eq!(founding.contradicts(8, 3), None);
        assert_eq!(founding.contradicts(16, 3), Some(FoundingMismatch::Shards { says: 16, founded: 8 }));
        assert_eq!(founding.contradicts(8, 1), Some(FoundingMismatch::Voters { says: 1, founded: 3 }));
    }

    #[test]
    fn no_two_first_voters_share_a_machine_even_if_the_zones_are_unequal() {
        for zones in ["aaa", "aab", "abc", "aaab", "aabbc"] {
            let machine = |node: NodeId| node.0 as usize / 4..=node.0 as usize / 4;
            let place = |node| Place { region: "VA", zone: &zones[machine(node)], machine: &"12345"[machine(node)] };
            let nodes: Vec<_> = (0..).map(NodeId).take(4 * zones.len()).map(|node| (node, place(node))).collect();
            for row in ShardMap::initial(32, &interleave_places(&nodes), 3).unwrap().shards() {
                let machines: BTreeSet<&str> = row.voters.iter().map(|voter| place(*voter).machine).collect();
                assert_eq!(machines.len(), 3, "{zones}: {row:?}");
            }
        }
    }

    #[test]
    fn founders_of_equal_regions_give_every_shard_a_voter_in_each_whatever_their_order() {
        for regions in ["AABBCC", "ABCABC", "ABBCAC", "AAABBBCCC", "AABBCCDD", "AABBCD"] {
            let region = |node: NodeId| &regions[node.0 as usize - 1..node.0 as usize];
            let nodes: Vec<_> = (1..).map(NodeId).take(regions.len()).map(|node| (node, region(node))).collect();
            for row in ShardMap::initial(16, &interleave(&nodes), 3).unwrap().shards() {
                let spread: BTreeSet<&str> = row.voters.iter().map(|voter| region(*voter)).collect();
                assert_eq!(spread.len(), 3, "{regions}: {row:?}");
            }
        }
    }
}
