//! Homes: the region in which a shard's leader should be, because those who write there are near.
//!
//! A claim travels from the player to the leader, and from there to the nearest majority of the voters. [`better`] finds the region for which
//! that is shortest on average. It suggests a move only if the move pays for itself, so a shard whose players are everywhere stays where it is.

use crate::map::ShardId;
use primitives::Millis;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A move must save at least this much of a claim's time, in microseconds, and a fifth of it.
pub(crate) const WORTH: u64 = 10_000;
/// What is saved must be this many times its own variance, so that a few requests which happen to come from one side move nothing.
const CHANCE: u128 = 10;
/// Regions whose distance nobody has measured count as so far apart, in microseconds.
const UNKNOWN: u64 = 1_000_000;

/// Who has chosen a shard's home.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Chosen {
    /// The map file names it.
    Policy,
    /// An operator has.
    Operator,
    /// Most of the shard's players are near.
    Players,
}

/// Where a shard's leader should be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Home {
    /// The region.
    pub region: String,
    /// Since when.
    pub since: Millis,
    /// Who has chosen it.
    pub chosen: Chosen,
}

/// The round-trip times between regions, in microseconds, as their nodes have measured them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Distances(BTreeMap<(String, String), u64>);

impl Distances {
    /// A node in `from` has measured the way to `to` and back.
    pub fn measured(&mut self, from: &str, to: &str, micros: u64) {
        let known = self.0.entry((from.to_owned(), to.to_owned())).or_insert(micros);
        *known = (*known * 3 + micros) / 4;
    }

    /// The time from one region to the other and back.
    pub fn between(&self, a: &str, b: &str) -> u64 {
        let known = |a: &str, b: &str| self.0.get(&(a.to_owned(), b.to_owned())).copied();
        if a == b { 0 } else { known(a, b).or_else(|| known(b, a)).unwrap_or(UNKNOWN) }
    }

    /// What was measured from `region`.
    pub fn from<'a>(&'a self, region: &'a str) -> impl Iterator<Item = (&'a str, u64)> {
        let there = self.0.iter().filter(move |((from, _), _)| from == region);
        there.map(|((_, to), micros)| (to.as_str(), *micros))
    }
}

/// What the planner has to know of the players: where they are, and how much they do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Homes {
    /// The regions from which each shard should be led, the best first: its home, and those that take its place.
    pub of: BTreeMap<ShardId, Vec<String>>,
    /// The shards that should survive the loss of a region.
    pub spread: BTreeSet<ShardId>,
    /// How far the regions are apart.
    pub distances: Distances,
    /// How many commands a second each shard takes.
    pub busy: BTreeMap<ShardId, u64>,
}

/// How long a claim takes on average, in microseconds, if the leader is in `home`. `players` has the number of requests from each region, and
/// `voters` the region of each voter, of which a claim waits for `waits_for`. A voter at home takes the place of the furthest if there is none
/// yet.
fn cost(
    players: &BTreeMap<&str, u64>,
    (voters, waits_for): (&[&str], usize),
    home: &str,
    distances: &Distances,
) -> u64 {
    let all: u64 = players.values().sum();
    let way: u64 = players.iter().map(|(region, weight)| distances.between(region, home) * weight).sum();
    let mut votes: Vec<u64> = voters.iter().map(|voter| distances.between(voter, home)).collect();
    votes.sort_unstable();
    if votes.first() != Some(&0) {
        votes.pop();
        votes.insert(0, 0);
    }
    way / all.max(1) + votes.get(waits_for - 1).copied().unwrap_or(0)
}

/// The region to which the leader of a shard should move from `now`, if that is worth it. `open` are the regions that can take it.
pub fn better(
    players: &BTreeMap<&str, u64>,
    voters: (&[&str], usize),
    now: &str,
    open: &BTreeSet<&str>,
    distances: &Distances,
) -> Option<String> {
    let (best, region) = open.iter().map(|region| (cost(players, voters, region, distances), *region)).min()?;
    let present = cost(players, voters, now, distances);
    // With the `n` requests of a sample, the variance of a mean is that of a single value divided by `n`.
    let differs = |from: &str| u128::from(distances.between(from, now).abs_diff(distances.between(from, region)));
    let squares: u128 = players.iter().map(|(from, requests)| differs(from).pow(2) * u128::from(*requests)).sum();
    let saved = u128::from(players.values().sum::<u64>()) * u128::from(present.saturating_sub(best));
    let is_sure = saved.pow(2) >= CHANCE * squares;
    (is_sure && present >= best + WORTH.max(present / 5)).then(|| region.to_owned())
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
        better(&players, (voters, voters.len() / 2 + 1), now, &["A", "B", "C", "D"].into(), &line())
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
    fn a_few_requests_that_happen_to_come_from_one_side_move_nothing() {
        let moves = |b, c| home(&[("B", b), ("C", c)], &["B", "C", "D"], "B").is_some();
        assert!(!moves(4, 8) && moves(40, 80));
        assert!(moves(0, 12), "all of them come from there");
    }

    #[test]
    fn the_way_to_the_other_voters_counts_too() {
        // From A to its nearest majority takes as long as from the players to B.
        assert_eq!(home(&[("A", 1)], &["B", "B", "C"], "B"), None);
    }

    #[test]
    fn what_is_measured_later_counts_more_and_more() {
        let mut distances = Distances::default();
        assert_eq!((distances.between("A", "B"), distances.between("A", "A")), (UNKNOWN, 0));
        distances.measured("A", "B", 100);
        distances.measured("A", "B", 200);
        assert_eq!((distances.between("A", "B"), distances.between("B", "A")), (125, 125));
        assert_eq!(distances.from("A").collect::<Vec<_>>(), [("B", 125)]);
    }
}
