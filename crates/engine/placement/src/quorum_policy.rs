//! Quorum policies: smaller write quorums near a shard's home region, and the failures that a quorum system tolerates.
//!
//! A write waits until a quorum has it on disk. With replicas on five continents that is the third nearest. Write quorums may be smaller if
//! election quorums are larger, which trades fault tolerance for write latency.

use crate::policy::{MAX_REPLICAS, Survive};
use paxos::{NodeId, QuorumSystem};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The quorum system that a policy asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[serde(rename = "Deciding")]
pub enum QuorumPolicy {
    /// More than half of the voters.
    #[default]
    Majority,
    /// Flexible Paxos: any group of this many voters is a write quorum. An election needs all the others and one more.
    Any(usize),
    /// Weighted voting: a voter in the home region has this weight, every other has weight 1. A quorum is more than half of the total.
    Home(u32),
}

/// The failures that a shard's quorum system tolerates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Survival")]
pub struct FaultTolerance {
    /// How many arbitrary voters the shard can lose and stay available.
    pub nodes: u32,
    /// The regions whose loss makes the shard unavailable, if it spans several.
    pub needs: Vec<String>,
}

impl QuorumPolicy {
    /// Whether the parameter is between 2 and the largest number of replicas.
    pub(crate) fn is_valid(self) -> bool {
        let asked = match self {
            Self::Majority => return true,
            Self::Any(voters) => voters,
            Self::Home(weight) => weight as usize,
        };
        (2..=MAX_REPLICAS).contains(&asked)
    }

    /// The quorum system for `voters`, each given with its region, of a shard whose home region is `home`. Falls back to majorities if the
    /// requested system would not be faster, or would tolerate less than `survive`.
    pub fn among(self, voters: &[(NodeId, &str)], home: &str, survive: Survive) -> Option<QuorumSystem> {
        let nodes = || voters.iter().map(|(node, _)| *node);
        let asked = match self {
            Self::Majority => None,
            Self::Any(accept) => {
                QuorumSystem::flexible(nodes(), (voters.len() + 1).saturating_sub(accept), accept).ok()
            }
            Self::Home(weight) => {
                let weights = voters.iter().map(|(node, region)| (*node, if *region == home { weight } else { 1 }));
                let sum: u64 = weights.clone().map(|(_, weight)| u64::from(weight)).sum();
                QuorumSystem::weighted(weights, sum / 2 + 1).ok()
            }
        };
        let suffices = |quorum: &QuorumSystem| {
            let survives = FaultTolerance::of(quorum, voters);
            // The write quorum must be smaller than a majority to save time, and larger than one disk to be durable.
            (2..=voters.len() / 2).contains(&quorum.fewest_to_accept())
                && survives.nodes > 0
                && (survive == Survive::Node || survive == Survive::Region && survives.needs.is_empty())
        };
        asked.filter(suffices).or_else(|| QuorumSystem::majority(nodes()).ok())
    }
}

impl FaultTolerance {
    /// The failures that `quorum` tolerates if its voters are in these regions.
    pub fn of(quorum: &QuorumSystem, voters: &[(NodeId, &str)]) -> Self {
        let is_available = |lost: &dyn Fn(NodeId) -> bool| {
            quorum.prepare_quorum_where(|node| !lost(node)) && quorum.accept_quorum_where(|node| !lost(node))
        };
        let all = quorum.voters();
        // At most 16 vote, so there are few enough sets of them to try.
        let survives = |set: u32| {
            is_available(&|node| all.iter().position(|voter| *voter == node).is_some_and(|nth| set >> nth & 1 == 1))
        };
        let fatal = (1..1_u32 << all.len()).filter(|set| !survives(*set)).map(u32::count_ones).min();
        // (The directory of a new cluster does not know yet where every node is.)
        let regions: BTreeSet<&str> =
            voters.iter().map(|(_, region)| *region).filter(|region| !region.is_empty()).collect();
        let several = regions.len() > 1;
        let needed = regions
            .into_iter()
            .filter(|_| several)
            .filter(|region| !is_available(&|node| voters.contains(&(node, region))));
        let needs: Vec<String> = needed.map(str::to_owned).collect();
        Self { nodes: fatal.unwrap_or(0).saturating_sub(1), needs }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const VOTERS: [(NodeId, &str); 5] =
        [(NodeId(1), "VA"), (NodeId(2), "VA"), (NodeId(3), "OR"), (NodeId(4), "IR"), (NodeId(5), "TO")];

    fn shown(deciding: QuorumPolicy, survive: Survive) -> (String, FaultTolerance) {
        let quorum = deciding.among(&VOTERS, "VA", survive).unwrap();
        (quorum.to_string(), FaultTolerance::of(&quorum, &VOTERS))
    }

    #[test]
    fn any_two_decide_and_four_elect_so_one_may_be_lost_but_not_the_region_of_two() {
        let (quorum, survival) = shown(QuorumPolicy::Any(2), Survive::Node);
        assert_eq!(quorum, "4 to prepare, 2 to accept of n1 n2 n3 n4 n5");
        assert_eq!(survival, FaultTolerance { nodes: 1, needs: vec!["VA".to_owned()] });
    }

    #[test]
    fn home_decides_alone_if_its_voters_weigh_enough() {
        let (quorum, survival) = shown(QuorumPolicy::Home(2), Survive::Node);
        assert_eq!(quorum, "weight 4 of n1=2 n2=2 n3=1 n4=1 n5=1");
        assert_eq!(survival, FaultTolerance { nodes: 1, needs: vec!["VA".to_owned()] });
    }

    #[test]
    fn nothing_is_said_of_regions_that_are_not_known_yet() {
        let voters = [(NodeId(1), "local"), (NodeId(2), ""), (NodeId(3), "")];
        let quorum = QuorumPolicy::Majority.among(&voters, "local", Survive::Node).unwrap();
        assert_eq!(FaultTolerance::of(&quorum, &voters), FaultTolerance { nodes: 1, needs: Vec::new() });
    }

    #[test]
    fn majorities_decide_where_the_shard_would_survive_too_little() {
        let majority = ("majority of n1 n2 n3 n4 n5".to_owned(), FaultTolerance { nodes: 2, needs: Vec::new() });
        for (deciding, survive) in [
            (QuorumPolicy::Majority, Survive::Node),
            (QuorumPolicy::Any(2), Survive::Region),
            (QuorumPolicy::Home(2), Survive::Region),
            // A write would be on one disk only.
            (QuorumPolicy::Any(1), Survive::Node),
            // The write quorum would be no smaller than a majority.
            (QuorumPolicy::Any(3), Survive::Node),
            // There are too few voters.
            (QuorumPolicy::Any(6), Survive::Node),
        ] {
            assert_eq!(shown(deciding, survive), majority, "{deciding:?}");
        }
        let alone = QuorumPolicy::Home(9).among(&VOTERS, "OR", Survive::Node).unwrap();
        assert!(alone.is_majority(), "n3 would decide alone: {alone}");
        assert_eq!(QuorumPolicy::Majority.among(&[], "VA", Survive::Node), None);
    }
}
