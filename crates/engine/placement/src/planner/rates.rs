//! The planner's pass that relieves the nodes whose shards take the most commands.
//!
//! A node is relieved once its rate is a fifth above the mean, until it is at most a tenth above. No other pass takes a node beyond that
//! tenth. The gap between the two marks exceeds the noise of the rates, so a steady load moves nothing twice. For the same reason, only a
//! node that is a fifth below the mean gets a busy shard for leading few shards.
//!
//! To keep shards from moving back and forth, every shard's rate must have been measured for 15 s, and a busy shard does not return to its
//! former leader for ten minutes.

use super::{Balancing, Limits, Planner, ShardState};
use crate::directory::{HOME, Reason};
use std::cmp::Reverse;

const TRIGGER_PERCENT: u64 = 120;
const TARGET_PERCENT: u64 = 110;
const UNDERUSED_PERCENT: u64 = 80;
/// A change must leave the receiver this far below the donor's former rate.
const MIN_GAP_PERCENT: u64 = 5;
/// A node with fewer commands a second is never too busy.
const MIN_RATE: u64 = 50;

/// One way to take a shard's commands off its leader. The best one compares as the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Relief {
    /// The higher rate of the two nodes afterwards.
    peak: u64,
    receiver_rate: u64,
    row: usize,
    to: usize,
}

impl Planner<'_> {
    fn part_of_mean(&self, percent: u64) -> u64 {
        self.mean_rate * percent / 100
    }

    /// Whether `to` stays within `percent` of the mean rate if it also leads `row`.
    fn has_room_for_rate(&self, row: &ShardState<'_>, to: usize, percent: u64) -> bool {
        row.rate == 0 || self.states[to].rate + row.rate <= self.part_of_mean(percent).max(MIN_RATE)
    }

    fn is_under_load(&self) -> bool {
        2 * self.mean_rate >= MIN_RATE
    }

    /// Whether rates, and not sizes, decide who leads `row`. A shard that has just been split off may be busy, and have no rate yet.
    pub(super) fn is_led_by_rate(&self, row: &ShardState<'_>) -> bool {
        self.is_under_load() && (row.rate > 0 || !self.homes.are_rates_settled)
    }

    /// Whether `to` may lead `row` in order to even out the number of shards that the nodes lead.
    pub(super) fn may_even_out_onto(&self, row: &ShardState<'_>, to: usize) -> bool {
        let is_underused = self.homes.are_rates_settled && self.states[to].rate < self.part_of_mean(UNDERUSED_PERCENT);
        self.has_room_for_rate(row, to, TARGET_PERCENT) && (is_underused || !self.is_led_by_rate(row))
    }

    /// Whether `row` must stay because its leader runs the controller. A new controller would have to measure all rates again.
    pub(super) fn keeps_controller(&self, row: &ShardState<'_>) -> bool {
        row.view.buckets.0 == HOME && self.is_under_load()
    }

    fn is_too_busy(&self, at: usize) -> bool {
        let trigger = self.part_of_mean(TRIGGER_PERCENT).max(MIN_RATE);
        self.homes.are_rates_settled && self.states[at].may_lead && self.states[at].rate > trigger
    }

    /// Whether a replica of `row` may have been moved to prepare a handover. Evening out must not take it away again.
    pub(super) fn awaits_relief(&self, row: &ShardState<'_>) -> bool {
        row.rate > 0 && self.is_too_busy(row.leader) && row.voters.iter().any(|at| self.would_relieve(row, *at))
    }

    pub(super) fn balance_rates(&mut self, limits: Limits) {
        if limits.evens == Balancing::Nothing {
            return;
        }
        let mut donors: Vec<usize> = (0..self.states.len()).filter(|at| self.is_too_busy(*at)).collect();
        donors.sort_by_key(|at| Reverse(self.states[*at].rate));

        for from in donors {
            self.relieve(from, limits);
        }
    }

    fn relieve(&mut self, from: usize, limits: Limits) {
        let mut rows: Vec<usize> = (0..self.rows.len()).filter(|row| self.rows[*row].leader == from).collect();
        // A move may be preparing a handover already.
        let is_moving = rows.iter().any(|row| self.rows[*row].busy || self.rows[*row].moves);
        rows.retain(|row| self.rows[*row].rate > 0 && self.rows[*row].may_change_leader());

        while self.states[from].rate > self.part_of_mean(TARGET_PERCENT) && self.handovers.len() < limits.handovers {
            let to_voters = rows.iter().flat_map(|&row| self.rows[row].voters.iter().map(move |&to| (row, to)));
            let Some(relief) = to_voters.filter_map(|(row, to)| self.relief(row, to)).min() else { break };
            rows.retain(|row| *row != relief.row);
            self.transfer(relief.row, relief.to);
        }

        // A move copies data, so it is the last resort. A later plan hands the shard over to its new voter.
        if self.states[from].rate > self.part_of_mean(TRIGGER_PERCENT) && !is_moving && self.moves.len() < limits.moves
        {
            self.move_to_idle_node(&rows);
        }
    }

    fn move_to_idle_node(&mut self, rows: &[usize]) {
        let mut best: Option<(Relief, usize)> = None;
        for to in self.eligible.iter().flatten().map(|(_, at)| *at) {
            let may_move = |row: &ShardState<'_>| !row.voters.contains(&to) && self.may_reside(row, to);
            for &row in rows.iter().filter(|row| may_move(&self.rows[**row])) {
                if let Some(relief) = self.relief(row, to).filter(|it| best.is_none_or(|(best, _)| *it < best))
                    && self.has_room_for_rate(&self.rows[row], to, TRIGGER_PERCENT)
                    && let Some(leaving) = self.voter_to_replace(&self.rows[row], to)
                {
                    best = Some((relief, leaving));
                }
            }
        }

        if let Some((Relief { row, to, .. }, leaving)) = best {
            self.plan_move(row, leaving, to, Reason::Uneven);
            // The other donors must not count on the same node.
            self.states[to].rate += self.rows[row].rate;
        }
    }

    /// The voter whose replica can go to `to` without changing what the shard survives; preferably a follower on a full node.
    fn voter_to_replace(&self, row: &ShardState<'_>, to: usize) -> Option<usize> {
        let is_as_safe = |&at: &usize| {
            self.states[at].region == self.states[to].region && self.crowding(row, to, at) <= self.crowding(row, at, at)
        };
        row.voters.iter().copied().filter(is_as_safe).max_by_key(|&at| (at != row.leader, self.states[at].replica_load))
    }

    /// Whether `to` may lead `row`, and that helps.
    fn would_relieve(&self, row: &ShardState<'_>, to: usize) -> bool {
        let helps = self.states[to].rate + row.rate + self.part_of_mean(MIN_GAP_PERCENT) < self.states[row.leader].rate;
        helps && self.states[to].may_lead && !self.nodes[to].back && self.may_balance_onto(row, to)
    }

    fn relief(&self, row: usize, to: usize) -> Option<Relief> {
        let shard = &self.rows[row];
        let donor_rate = self.states[shard.leader].rate - shard.rate;
        let receiver_rate = self.states[to].rate + shard.rate;
        self.would_relieve(shard, to).then_some(Relief { peak: receiver_rate.max(donor_rate), receiver_rate, row, to })
    }
}
