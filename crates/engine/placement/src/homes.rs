//! Leader placement by latency. A shard's *home* is the region where its leader should be.
//!
//! A write travels from the player to the leader, and from there to the nearest quorum. [`better_home`] finds the region that minimizes
//! the mean latency. It suggests a move only for a significant gain, so a shard whose players are everywhere stays where it is.

use crate::map::ShardId;
use crate::region::RegionName;
use paxos::NodeId;
use primitives::Millis;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A move must reduce write latency by at least this many microseconds, and by a fifth.
const MIN_GAIN_US: u64 = 10_000;

/// Whether a round trip of `then` microseconds instead of `now` is worth a move.
pub fn is_much_nearer(then: u64, now: u64) -> bool {
    now.saturating_sub(then) >= MIN_GAIN_US.max(now / 5)
}
/// The squared gain must be this many times its variance, so that a small skewed sample moves nothing.
const SIGNIFICANCE: u128 = 10;
/// The round-trip time assumed between regions without a measurement, in microseconds.
const UNKNOWN_RTT_US: u64 = 1_000_000;

/// What determined a shard's home.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "Chosen")]
pub enum HomeSource {
    /// The policy names the region.
    Policy,
    /// An operator chose the region.
    Operator,
    /// Most of the shard's players are near.
    Players,
}

/// Where a shard's leader should be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Home {
    /// The region.
    pub region: String,
    /// When the home was chosen.
    pub since: Millis,
    /// What determined it.
    pub chosen: HomeSource,
}

/// The round-trip times between regions, in microseconds, as their nodes have measured them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Distances(BTreeMap<String, BTreeMap<String, u64>>);

impl Distances {
    /// Adds a round-trip sample from `from` to `to` to the moving average.
    pub fn measured(&mut self, from: &str, to: &str, micros: u64) {
        let known = self.0.entry(from.to_owned()).or_default().entry(to.to_owned()).or_insert(micros);
        *known = (*known * 3 + micros) / 4;
    }

    /// The round-trip time between two regions.
    pub fn between(&self, a: &str, b: &str) -> u64 {
        let known = |a: &str, b: &str| self.0.get(a)?.get(b).copied();
        if a == b { 0 } else { known(a, b).or_else(|| known(b, a)).unwrap_or(UNKNOWN_RTT_US) }
    }

    /// The round-trip times measured from `region`.
    pub fn from<'a>(&'a self, region: &'a str) -> impl Iterator<Item = (&'a str, u64)> {
        self.0.get(region).into_iter().flatten().map(|(to, micros)| (to.as_str(), *micros))
    }
}

/// The planner's input about regions and load.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Homes {
    /// Each shard's preferred leader regions, the best first: its home, then its failover regions.
    pub of: BTreeMap<ShardId, Vec<String>>,
    /// The shards that should survive the loss of a region.
    pub spread: BTreeSet<ShardId>,
    /// The shards whose voters should be in different zones of one region.
    pub zoned: BTreeSet<ShardId>,
    /// The only regions that may hold each restricted shard.
    pub only_in: BTreeMap<ShardId, BTreeSet<RegionName>>,
    /// How far the regions are apart.
    pub distances: Distances,
    /// How many commands a second each shard takes.
    pub busy: BTreeMap<ShardId, u64>,
    /// Whether all those rates have been measured for long enough to move leaders by them.
    pub are_rates_settled: bool,
    /// The shards that only necessary changes move.
    pub pinned: BTreeSet<ShardId>,
    /// The nodes that have lately handed over each busy shard. Balancing does not give it back to them.
    pub former_leaders: BTreeSet<(ShardId, NodeId)>,
}

/// The mean write latency in microseconds with the leader in `home`. `players` has the number of requests from each region, `voters` the
/// region of each voter, and `waits_for` the size of a write quorum. If no voter is in `home`, the furthest is assumed to move there.
fn mean_latency(
    players: &BTreeMap<&str, u64>,
    (voters, waits_for): (&[&str], usize),
    home: &str,
    distances: &Distances,
) -> u64 {
    let all: u64 = players.values().sum();
    let to_leader: u64 = players.iter().map(|(region, weight)| distances.between(region, home) * weight).sum();
    let mut votes: Vec<u64> = voters.iter().map(|voter| distances.between(voter, home)).collect();
    votes.sort_unstable();
    if votes.first() != Some(&0) {
        votes.pop();
        votes.insert(0, 0);
    }
    to_leader / all.max(1) + votes.get(waits_for - 1).copied().unwrap_or(0)
}

/// The region among `candidates` to which a shard's leader should move from `now`, if the gain is significant.
pub fn better_home(
    players: &BTreeMap<&str, u64>,
    voters: (&[&str], usize),
    now: &str,
    candidates: &BTreeSet<&str>,
    distances: &Distances,
) -> Option<String> {
    let (best, region) =
        candidates.iter().map(|region| (mean_latency(players, voters, region, distances), *region)).min()?;
    let present = mean_latency(players, voters, now, distances);
    // With the `n` requests of a sample, the variance of a mean is that of a single value divided by `n`.
    let differs = |from: &str| u128::from(distances.between(from, now).abs_diff(distances.between(from, region)));
    let squares: u128 = players.iter().map(|(from, requests)| differs(from).pow(2) * u128::from(*requests)).sum();
    let saved = u128::from(players.values().sum::<u64>()) * u128::from(present.saturating_sub(best));
    let is_significant = saved.pow(2) >= SIGNIFICANCE * squares;
    (is_significant && present >= best + MIN_GAIN_US.max(present / 5)).then(|| region.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Four regions in a line, 50 ms from one to the next.
    fn line() -> Distances {
        let (mut distances, regions) = (Distances::default(), ["A", "B", "C", "D"]);
        for (a, from) in regions.iter().enumerate() {
            for (b, to) in regions.iter().enumerate().filter(|(b, _)| a != *b) {
                distances.measured(from, to, 50_000 * a.abs_diff(b) as u64);
            }
        }
        distances
    }

    fn home(players: &[(&str, u64)], voters: &[&str], now: &str) -> Option<String> {
        let players = players.iter().copied().collect();
        better_home(&players, (voters, voters.len() / 2 + 1), now, &["A", "B", "C", "D"].into(), &line())
    }

    #[test]
    fn a_leader_moves_to_its_players() {
        assert_eq!(home(&[("D", 10), ("C", 1)], &["A", "B", "C"], "A").as_deref(), Some("D"));
        assert_eq!(home(&[("D", 10), ("C", 1)], &["B", "C", "D"], "D"), None);
    }

    #[test]
    fn a_leader_whose_players_are_on_both_sides_stays() {
        for now in ["B", "C"] {
            assert_eq!(home(&[("A", 11), ("D", 10)], &["A", "B", "C"], now), None);
            assert_eq!(home(&[("B", 10), ("C", 12)], &["B", "C", "D"], now), None);
        }
    }

    #[test]
    fn a_small_skewed_sample_moves_nothing() {
        let moves = |b, c| home(&[("B", b), ("C", c)], &["B", "C", "D"], "B").is_some();
        assert!(!moves(4, 8) && moves(40, 80));
        assert!(moves(0, 12), "all of them come from there");
    }

    #[test]
    fn the_distance_to_the_other_voters_counts_too() {
        // From A to its nearest majority takes as long as from the players to B.
        assert_eq!(home(&[("A", 1)], &["B", "B", "C"], "B"), None);
    }

    #[test]
    fn round_trips_are_a_moving_average() {
        let mut distances = Distances::default();
        assert_eq!((distances.between("A", "B"), distances.between("A", "A")), (UNKNOWN_RTT_US, 0));
        distances.measured("A", "B", 100);
        distances.measured("A", "B", 200);
        assert_eq!((distances.between("A", "B"), distances.between("B", "A")), (125, 125));
        assert_eq!(distances.from("A").collect::<Vec<_>>(), [("B", 125)]);
    }
}
