//! The planner's passes for zones and machines. Every shard's voters are spread over them, and `survive = "zone"` also gathers the voters
//! at home.
//!
//! Survival comes before latency. If the home has too few zones, a voter stays in the nearest other region.

use super::{Balancing, Limits, Planner, ShardState};
use crate::directory::Reason;
use crate::homes::is_much_nearer;

/// How many other voters of a shard would fail together with one. The larger domain weighs more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Crowding {
    zone: usize,
    machine: usize,
}

/// How badly a node suits a voter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Misfit {
    /// It counts only the domains whose loss would cost the majority.
    crowding: Crowding,
    is_abroad: bool,
}

impl Planner<'_> {
    /// The voters of `row` other than `except` that share a domain with `at`.
    pub(super) fn crowding(&self, row: &ShardState<'_>, at: usize, except: usize) -> Crowding {
        let others = || row.voters.iter().filter(|voter| **voter != except).map(|voter| &self.states[*voter]);
        Crowding {
            zone: others().filter(|other| other.zone == self.states[at].zone).count(),
            machine: others().filter(|other| other.machine == self.states[at].machine).count(),
        }
    }

    /// Rates `at` as the place of the voter that is on `from` now.
    pub(super) fn misfit(&self, row: &ShardState<'_>, at: usize, from: usize) -> Misfit {
        let Crowding { zone, machine } = self.crowding(row, at, from);
        let critical = |others: usize| if 2 * (others + 1) >= row.voters.len() { others } else { 0 };
        Misfit {
            crowding: Crowding { zone: critical(zone), machine: critical(machine) },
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
                && !self.rows[row].is_pinned
                && let Some((from, to)) = self.next_spreading_move(&self.rows[row])
            {
                self.relocate(row, from, to, Reason::Zones);
            }
        }
    }

    fn next_spreading_move(&self, row: &ShardState<'_>) -> Option<(usize, usize)> {
        let crowding = |at: usize| self.misfit(row, at, at).crowding.zone;
        let crowded = row.voters.iter().copied().filter(|at| crowding(*at) > 0);
        let from = crowded.max_by_key(|&at| (crowding(at), at != row.leader, self.states[at].replica_load, at))?;

        let in_region = |region: usize| self.voters_in(row, region, from);
        let to = self.target_in(row, from, |region| in_region(region) <= in_region(self.states[from].region))?;
        (self.crowding(row, to, from).zone < crowding(from)).then_some((from, to))
    }

    /// Separates voters that share a machine, without crowding a zone or a region. Not even a pin or a pause suspends this.
    pub(super) fn spread_over_machines(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            // An even number of voters is a replacement that an operator has yet to finish.
            if shard.voters.len() % 2 == 1
                && !shard.busy
                && !shard.moves
                && let Some((from, to)) = self.next_separating_move(shard)
            {
                self.relocate(row, from, to, Reason::Zones);
            }
        }
    }

    fn next_separating_move(&self, row: &ShardState<'_>) -> Option<(usize, usize)> {
        let separate = |&from: &usize| {
            let now = Some(self.crowding(row, from, from)).filter(|now| now.machine > 0)?;
            let here = self.states[from].region;
            let is_allowed = |region: usize| {
                region == here
                    || row.gathers_in.is_none() && self.voters_in(row, region, from) <= self.voters_in(row, here, from)
            };
            let to = self.target_in(row, from, is_allowed).filter(|to| self.crowding(row, *to, from) < now)?;
            Some((now, from != row.leader, self.states[from].replica_load, from, to))
        };
        row.voters.iter().filter_map(separate).max().map(|(.., from, to)| (from, to))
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
