//! The planner's pass that hands over leaderships.

use super::{Handover, Limits, Planner, ShardState, narrows_gap};
use crate::homes::is_much_nearer;
use std::collections::{BTreeMap, BTreeSet};

impl Planner<'_> {
    /// Whether `row` should be led from `to` rather than `from`. Unless the policy names the region, the gain must be large, because
    /// measurements fluctuate.
    fn is_nearer(&self, row: &ShardState<'_>, to: usize, from: usize) -> bool {
        let (then, now) = (self.distance_from_home(row, to), self.distance_from_home(row, from));
        let is_named = then < row.homes.len() as u64;
        then < now && (is_named || is_much_nearer(then, now))
    }

    /// Hands leaderships over, away from the nodes that may not lead, and nearer to their homes.
    pub(super) fn hand_over(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.handovers.len() >= limits.handovers {
                return;
            }
            let shard = &self.rows[row];
            let leader = shard.leader;
            let Some(to) = self.successor(row, true).or_else(|| self.successor(row, false)) else { continue };
            let stays = (self.states[leader].may_lead || self.nodes[leader].paused) && shard.voters.contains(&leader);
            if !stays || !self.nodes[to].back && self.is_nearer(shard, to, leader) {
                self.transfer(row, to);
            }
        }
    }

    /// Whether balancing may let `to` lead `row`: it is no further from home, and has not just handed the shard over.
    pub(super) fn may_balance_onto(&self, row: &ShardState<'_>, to: usize) -> bool {
        !self.keeps_controller(row)
            && self.distance_from_home(row, to) <= self.distance_from_home(row, row.leader)
            && !self.homes.former_leaders.contains(&(row.view.shard, self.nodes[to].node))
    }

    /// Hands leaderships over from the nodes that lead the most.
    pub(super) fn balance_leaders(&mut self, limits: Limits) {
        let leaders: Vec<usize> = (0..self.states.len()).filter(|&at| self.states[at].may_lead).collect();
        let leader_load = |planner: &Self, at: &usize| planner.states[*at].leader_load;
        let (Some(most), Some(least)) = (
            leaders.iter().map(|at| leader_load(self, at)).max(),
            leaders.iter().map(|at| leader_load(self, at)).min(),
        ) else {
            return;
        };
        let average = leaders.iter().map(|at| leader_load(self, at)).sum::<u64>() / leaders.len() as u64;
        if !limits.evens.should_balance(most - least, average, self.average(|row| row.leader_weight)) {
            return;
        }
        let mut rows_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (nth, row) in self.rows.iter().enumerate().filter(|(_, row)| row.may_change_leader()) {
            rows_of.entry(row.leader).or_default().push(nth);
        }
        let mut donors: BTreeSet<(u64, usize)> = leaders.iter().map(|at| (leader_load(self, at), *at)).collect();
        while self.handovers.len() < limits.handovers
            && let Some((_, from)) = donors.pop_last()
        {
            let rows = rows_of.entry(from).or_default();
            let least = donors.first().map_or(0, |(leader_load, _)| *leader_load);
            let Some((nth, to)) = self.next_handover(from, rows, least) else { continue };
            let before = self.states[to].leader_load;
            self.transfer(rows.swap_remove(nth), to);
            donors.insert((self.states[from].leader_load, from));
            if donors.remove(&(before, to)) {
                donors.insert((self.states[to].leader_load, to));
            }
        }
    }

    /// The shard among `rows` that `from` should hand over, and the least loaded node that can take it. No node has less load than `least`,
    /// so the search stops there: a node may lead tens of thousands of shards.
    fn next_handover(&self, from: usize, rows: &[usize], least: u64) -> Option<(usize, usize)> {
        let mut best: Option<(u64, usize, usize)> = None;
        for (nth, &row) in rows.iter().enumerate() {
            let shard = &self.rows[row];
            let is_allowed = |to: &usize| self.may_balance_onto(shard, *to) && self.may_even_out_onto(shard, *to);
            let Some(to) = self.successor(row, false).filter(is_allowed) else { continue };
            let leader_load = self.states[to].leader_load;
            if narrows_gap(self.states[from].leader_load, leader_load, shard.leader_weight)
                && best.is_none_or(|(lightest, ..)| leader_load < lightest)
            {
                best = Some((leader_load, nth, to));
                if leader_load <= least {
                    break;
                }
            }
        }
        best.map(|(_, nth, to)| (nth, to))
    }

    /// The best successor of `row`'s leader: nearest to home, then least loaded. If the leader must go `now`, a replica that is still
    /// moving does not count.
    fn successor(&self, row: usize, now: bool) -> Option<usize> {
        let row = &self.rows[row];
        let votes = |at: &&usize| !now || row.view.voters.contains(&self.nodes[**at].node);
        let others = row.voters.iter().filter(|&&at| at != row.leader && self.states[at].may_lead).filter(votes);
        others.copied().min_by_key(|&at| (self.distance_from_home(row, at), self.states[at].leader_load, at))
    }

    pub(super) fn transfer(&mut self, row: usize, to: usize) {
        let (weight, shard, from) = (self.rows[row].leader_weight, self.rows[row].view.shard, self.rows[row].leader);
        self.states[from].leader_load -= weight;
        self.states[from].effect.leads.1 -= 1;
        self.states[to].leader_load += weight;
        self.states[to].effect.leads.1 += 1;
        self.states[from].rate -= self.rows[row].rate;
        self.states[to].rate += self.rows[row].rate;
        self.rows[row].leader = to;
        self.handovers.push(Handover { shard, from: self.nodes[from].node, to: self.nodes[to].node });
    }
}
