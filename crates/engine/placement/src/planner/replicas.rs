//! The planner's passes that move replicas.

use super::zones::Crowding;
use super::{Balancing, Limits, Planner, ShardState, narrows_gap};
use crate::directory::{Move, Reason};
use crate::homes::is_much_nearer;
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    /// How many voters of `row` other than `except` are in `region`.
    pub(super) fn voters_in(&self, row: &ShardState<'_>, region: usize, except: usize) -> usize {
        row.voters.iter().filter(|&&at| at != except && self.states[at].region == region).count()
    }

    /// The node of the shard's only voter at home. The leader stays with that voter, so no handover can relieve the node.
    fn sole_home_voter(&self, row: &ShardState<'_>) -> Option<usize> {
        let home = *row.homes.first()?;
        let is_at_home = |at: &usize| self.states[*at].region == home && self.may_reside(row, *at);
        let mut at_home = row.voters.iter().copied().filter(is_at_home);
        at_home.next().filter(|_| at_home.next().is_none())
    }

    /// The best node for the replica of `row` that leaves `from`: in the region, zone and machine with the fewest of the shard's other
    /// voters, and with the least load. A shard that gathers prefers its home, and then the nearest region.
    pub(super) fn target(&self, row: &ShardState<'_>, from: usize) -> Option<usize> {
        self.target_in(row, from, |_| true)
    }

    /// The same, in the regions for which `is_wanted` holds.
    pub(super) fn target_in(
        &self,
        row: &ShardState<'_>,
        from: usize,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Option<usize> {
        let crowding = |at: &usize| self.crowding(row, *at, from);
        let best_of = |region: usize| {
            let free = || self.receivers(row, region).filter(|at| !row.voters.contains(at));
            free().find(|at| crowding(at) == Crowding::default()).or_else(|| free().min_by_key(crowding))
        };

        let candidates = (0..self.eligible.len()).filter(|region| is_wanted(*region)).filter_map(best_of);
        match row.gathers_in {
            Some(home) => {
                candidates.min_by_key(|&at| (self.misfit(row, at, from), self.rtt[home][self.states[at].region]))
            }
            None => candidates.min_by_key(|&at| {
                (self.voters_in(row, self.states[at].region, from), crowding(&at), self.states[at].replica_load, at)
            }),
        }
    }

    /// Plans a move to `to`, or to a partner that does as well.
    pub(super) fn relocate(&mut self, row: usize, from: usize, to: usize, reason: Reason) {
        self.plan_move(row, from, self.prefer_partner(&self.rows[row], (from, to), |_| true), reason);
    }

    pub(super) fn plan_move(&mut self, row: usize, from: usize, to: usize, reason: Reason) {
        debug_assert!(self.may_reside(&self.rows[row], to), "a replica moves only to an allowed region");
        let (weight, shard) = (self.rows[row].weight, self.rows[row].view.shard);
        for (at, arrives) in [(from, false), (to, true)] {
            let state = &mut self.states[at];
            let listed = self.eligible[state.region].remove(&(state.replica_load, at));
            state.replica_load = if arrives { state.replica_load + weight } else { state.replica_load - weight };
            let replicas = &mut state.effect.replicas.1;
            *replicas = if arrives { *replicas + 1 } else { *replicas - 1 };
            if listed {
                self.eligible[state.region].insert((state.replica_load, at));
            }
        }
        let row = &mut self.rows[row];
        self.partners.leave(self.nodes[from].node, row.members_but(self.nodes, from));
        self.partners.join(self.nodes[to].node, row.members_but(self.nodes, from));
        row.voters.retain(|&at| at != from);
        row.voters.push(to);
        let next = Move { shard, from: self.nodes[from].node, to: self.nodes[to].node, reason };

        // A replica goes to its last node directly, and no node gives up a shard only to get it back.
        let is_chained = |earlier: &Move| {
            [earlier.reason, reason] == [Reason::Uneven; 2] && (earlier.to == next.from) != (earlier.from == next.to)
        };
        row.moves = true;
        match row.planned.iter().copied().find(|nth| is_chained(&self.moves[*nth])) {
            Some(nth) if self.moves[nth].to == next.from => self.moves[nth].to = next.to,
            Some(nth) => self.moves[nth].from = next.from,
            None => {
                row.planned.push(self.moves.len());
                self.moves.push(next);
            }
        }
    }

    /// Moves replicas off lost nodes, then off drained ones.
    pub(super) fn evacuate(&mut self, most: usize) {
        for reason in [Reason::Lost, Reason::Drained] {
            if !self.states.iter().any(|state| state.evacuation == Some(reason)) {
                continue;
            }
            for row in 0..self.rows.len() {
                if self.moves.len() >= most {
                    return;
                }
                if self.rows[row].busy || self.rows[row].moves {
                    continue;
                }
                let from =
                    self.rows[row].voters.iter().copied().filter(|&at| self.states[at].evacuation == Some(reason));
                if let Some(from) = from.min()
                    && let Some(to) = self.target(&self.rows[row], from)
                {
                    self.relocate(row, from, to, reason);
                }
            }
        }
    }

    /// Moves voters out of the regions that residency excludes. Not even a pin or a pause suspends this.
    pub(super) fn enforce_residency(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            // A voter that is down goes first, and the leader last.
            let outside = shard.voters.iter().copied().filter(|at| !self.may_reside(shard, *at));
            if !shard.busy
                && !shard.moves
                && let Some(from) = outside.min_by_key(|at| (self.nodes[*at].up, *at == shard.leader))
                && let Some(to) = self.target(shard, from)
            {
                self.relocate(row, from, to, Reason::Residency);
            }
        }
    }

    /// Replaces each shard's furthest replica by one nearer to its home, if that makes writes much faster.
    pub(super) fn cluster_near_home(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard.homes.first().copied().filter(|_| shard.may_spread()) else { continue };
            let distance = |at: usize| self.rtt[home][self.states[at].region];
            let decides = |mut ways: Vec<u64>| {
                ways.sort_unstable();
                ways.get(shard.view.waits_for() - 1).copied().unwrap_or(0)
            };
            let is_new = |region: &usize| self.voters_in(shard, *region, usize::MAX) == 0;
            let near = (0..self.eligible.len())
                .filter(is_new)
                .filter_map(|region| Some((self.rtt[home][region], self.receivers(shard, region).next()?)));
            let from = shard.voters.iter().copied().max_by_key(|at| (distance(*at), *at));
            let (Some((_, to)), Some(from)) = (near.min(), from) else { continue };
            let now = decides(shard.voters.iter().map(|at| distance(*at)).collect());
            let then = decides(shard.voters.iter().map(|at| distance(if *at == from { to } else { *at })).collect());
            if is_much_nearer(then, now) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Moves replicas out of regions whose loss would cost a shard its quorum.
    pub(super) fn spread(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= limits.moves {
                return;
            }
            let shard = &self.rows[row];
            let is_due = shard.must_spread || limits.evens != Balancing::Nothing && !shard.is_pinned;
            if !is_due || !shard.may_spread() {
                continue;
            }
            let voters_in = |at: &usize| self.voters_in(shard, self.states[*at].region, usize::MAX);
            let from = shard.voters.iter().copied().filter(|at| 2 * voters_in(at) >= shard.voters.len());
            let from = from.max_by_key(|at| (voters_in(at), *at != shard.leader, self.states[*at].replica_load, *at));
            if let Some((from, to)) = from.and_then(|from| Some((from, self.target(shard, from)?)))
                && self.voters_in(shard, self.states[to].region, from) + 1 < voters_in(&from)
            {
                self.relocate(row, from, to, Reason::Crowded);
            }
        }
    }

    /// Moves a shard's furthest replica to its home region, if none is there.
    pub(super) fn place_at_home(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard
                .homes
                .first()
                .copied()
                .filter(|home| shard.may_spread() && self.voters_in(shard, *home, usize::MAX) == 0)
            else {
                continue;
            };
            // Prefer a standby, which already has the data.
            let is_standby = |at: &usize| shard.view.standbys.contains(&self.nodes[*at].node);
            let eligible = || self.receivers(shard, home);
            let to = eligible().find(is_standby).or_else(|| eligible().next());
            let from = shard.voters.iter().copied().max_by_key(|at| (self.distance_from_home(shard, *at), *at));
            if let (Some(from), Some(to)) = (from, to) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Evens out the [sole voters at home](Self::sole_home_voter) among the nodes of each region, and with them the leaders.
    pub(super) fn balance_home_voters(&mut self, limits: Limits) {
        let (mut loads, mut rows_of) = (vec![0; self.states.len()], vec![Vec::new(); self.states.len()]);
        for (nth, row) in self.rows.iter().enumerate() {
            if let Some(at) = self.sole_home_voter(row) {
                loads[at] += row.weight;
                rows_of[at].extend((!row.busy && !row.moves && !row.is_pinned).then_some(nth));
            }
        }

        let shard_weight = self.average(|row| row.weight);
        for region in 0..self.eligible.len() {
            let leaders = self.eligible[region].iter().filter(|(_, at)| self.states[*at].may_lead);
            let mut nodes: BTreeSet<(u64, usize)> = leaders.map(|(_, at)| (loads[*at], *at)).collect();
            let average = nodes.iter().map(|(load, _)| load).sum::<u64>() / (nodes.len() as u64).max(1);

            while self.moves.len() < limits.moves
                && let Some((most, from)) = nodes.pop_last()
                && let Some(&(least, lightest)) = nodes.first()
                && let is_worthwhile = (|load| limits.evens.should_balance(most - load, average, shard_weight))
                && is_worthwhile(least)
            {
                let target = |shard: &ShardState<'_>| {
                    let fits = |load: u64| narrows_gap(most, load, shard.weight) && is_worthwhile(load);
                    fits(least).then(|| self.prefer_partner_among(shard, from, (least, lightest), nodes.iter(), fits))
                };
                let Some((row, to)) = self.take_best_move(from, &mut rows_of[from], target) else { continue };

                self.plan_move(row, from, to, Reason::Uneven);
                nodes.remove(&(loads[to], to));
                loads[from] -= self.rows[row].weight;
                loads[to] += self.rows[row].weight;
                nodes.extend([(loads[from], from), (loads[to], to)]);
            }
        }
    }

    /// Moves the other replicas from the nodes that have the most to those that have the least.
    pub(super) fn balance_replicas(&mut self, limits: Limits) {
        let eligible: Vec<usize> = self.eligible.iter().flatten().map(|(_, at)| *at).collect();
        let replica_load = |planner: &Self, at: &usize| planner.states[*at].replica_load;
        let (Some(most), Some(least)) = (
            eligible.iter().map(|at| replica_load(self, at)).max(),
            eligible.iter().map(|at| replica_load(self, at)).min(),
        ) else {
            return;
        };
        let average = eligible.iter().map(|at| replica_load(self, at)).sum::<u64>() / eligible.len() as u64;
        let shard_weight = self.average(|row| row.weight);
        // Homes keep some regions busier than others for good, so the gap must also be large between the two nodes of a move.
        let is_worthwhile = |gap: u64| limits.evens.should_balance(gap, average, shard_weight);
        if !is_worthwhile(most - least) {
            return;
        }

        // A shard's second replica moves only where that is needed: it has to wait for the first.
        for again in [false, true] {
            let mut rows_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            let is_free =
                |row: &ShardState<'_>| !row.busy && !row.is_pinned && (again || !row.moves) && !self.awaits_relief(row);
            for (nth, row) in self.rows.iter().enumerate().filter(|(_, row)| is_free(row)) {
                let at_home = self.sole_home_voter(row);
                let busy_leader = self.is_led_by_rate(row).then_some(row.leader);
                for &at in row.voters.iter().filter(|at| ![at_home, busy_leader].contains(&Some(**at))) {
                    rows_of.entry(at).or_default().push(nth);
                }
            }
            // Replicas that lead move last, because they need a handover first.
            for (at, rows) in &mut rows_of {
                rows.sort_by_key(|&nth| self.rows[nth].leader != *at);
            }
            // The nodes that may still give up a replica, by load.
            let mut donors: BTreeSet<(u64, usize)> = eligible.iter().map(|at| (replica_load(self, at), *at)).collect();
            while self.moves.len() < limits.moves
                && let Some((_, from)) = donors.pop_last()
            {
                let target = |shard: &ShardState<'_>| {
                    // The shard may have moved since the list was made.
                    let may_move = shard.voters.contains(&from) && (again || !shard.moves);
                    may_move.then(|| self.balancing_target(shard, from, is_worthwhile))?
                };
                if let Some((row, to)) = self.take_best_move(from, rows_of.entry(from).or_default(), target) {
                    let before = self.states[to].replica_load;
                    self.plan_move(row, from, to, Reason::Uneven);
                    donors.insert((self.states[from].replica_load, from));
                    if donors.remove(&(before, to)) {
                        donors.insert((self.states[to].replica_load, to));
                    }
                }
            }
        }
    }

    /// The node that should get the replica on `from`: a lightly loaded one, provided the move narrows a gap that `is_worthwhile`.
    fn balancing_target(
        &self,
        shard: &ShardState<'_>,
        from: usize,
        is_worthwhile: impl Fn(u64) -> bool,
    ) -> Option<usize> {
        let here = &self.states[from];
        let fits =
            |load: u64| narrows_gap(here.replica_load, load, shard.weight) && is_worthwhile(here.replica_load - load);
        let is_allowed = |region: usize| {
            // Use round-trip times, as `cluster_near_home` does, or each pass would undo the other.
            shard.homes.first().is_none_or(|home| self.rtt[*home][region] <= self.rtt[*home][here.region])
                && self.eligible[region].first().is_some_and(|(load, _)| fits(*load))
                && self.voters_in(shard, region, from) <= self.voters_in(shard, here.region, from)
        };

        let to = self.target_in(shard, from, is_allowed).filter(|to| fits(self.states[*to].replica_load))?;
        let is_as_safe = self.crowding(shard, to, from) <= self.crowding(shard, from, from);
        is_as_safe.then(|| self.prefer_partner(shard, (from, to), fits))
    }
}
