//! The planner's passes for zones. Every shard's voters are spread over them, and `survive = "zone"` also gathers the voters at home.
//!
//! Survival comes before latency. If the home has too few zones, a voter stays in the nearest other region.

use super::{Balancing, Limits, Planner, ShardState};
use crate::directory::Reason;
use crate::homes::is_much_nearer;

/// How badly a node suits a voter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Misfit {
    /// The other voters in its zone, if losing that zone would cost the majority.
    crowding: usize,
    is_abroad: bool,
}

impl Planner<'_> {
    /// How many voters of `row` other than `except` are in the zone of `at`.
    pub(super) fn voters_in_zone(&self, row: &ShardState<'_>, at: usize, except: usize) -> usize {
        row.voters.iter().filter(|&&voter| voter != except && self.states[voter].zone == self.states[at].zone).count()
    }

    /// Rates `at` as the place of the voter that is on `from` now.
    pub(super) fn misfit(&self, row: &ShardState<'_>, at: usize, from: usize) -> Misfit {
        let others = self.voters_in_zone(row, at, from);
        Misfit {
            crowding: if 2 * (others + 1) >= row.voters.len() { others } else { 0 },
            is_abroad: row.gathers_in != Some(self.states[at].region),
        }
    }

    /// Moves replicas out of zones whose loss would cost a shard its quorum, without crowding a region.
    pub(super) fn spread_over_zones(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= limits.moves || limits.evens == Balancing::Nothing {
                return;
            }
            if self.rows[row].may_spread()
                && let Some((from, to)) = self.next_spreading_move(&self.rows[row])
            {
                self.relocate(row, from, to, Reason::Zones);
            }
        }
    }

    fn next_spreading_move(&self, row: &ShardState<'_>) -> Option<(usize, usize)> {
        let crowding = |at: usize| self.misfit(row, at, at).crowding;
        let crowded = row.voters.iter().copied().filter(|at| crowding(*at) > 0);
        let from = crowded.max_by_key(|&at| (crowding(at), at != row.leader, self.states[at].replica_load, at))?;

        let in_region = |region: usize| self.voters_in(row, region, from);
        let to = self.target_in(row, from, |region| in_region(region) <= in_region(self.states[from].region))?;
        (self.voters_in_zone(row, to, from) < crowding(from)).then_some((from, to))
    }

    pub(super) fn gather(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            let shard = &self.rows[row];
            if shard.gathers_in.is_none() || shard.busy || shard.moves {
                continue;
            }
            while self.moves.len() < most
                && let Some((from, to)) = self.next_gathering_move(&self.rows[row])
            {
                self.relocate(row, from, to, Reason::Zones);
            }
        }
    }

    /// Moves the worst placed voter that has a better place. Among equals, one that is down goes first, and then the most distant.
    fn next_gathering_move(&self, row: &ShardState<'_>) -> Option<(usize, usize)> {
        let home = row.gathers_in?;
        let improve = |&from: &usize| {
            let now = Some(self.misfit(row, from, from)).filter(|now| *now > Misfit::default())?;
            let distance = |at: usize| self.rtt[home][self.states[at].region];
            let is_nearer = |to: usize| is_much_nearer(distance(to), distance(from));
            let to =
                self.target(row, from).filter(|to| (self.misfit(row, *to, from), !is_nearer(*to)) < (now, true))?;
            Some((now, !self.nodes[from].up, self.distance_from_home(row, from), from != row.leader, from, to))
        };
        row.voters.iter().filter_map(improve).max().map(|(.., from, to)| (from, to))
    }
}
