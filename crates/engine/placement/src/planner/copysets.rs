//! Among moves that balance about equally well, chooses the one that makes the fewest new [partners](crate::Partners).

use super::{NodeView, Planner, ShardState, TOLERATED_SHARDS};
use paxos::NodeId;

impl ShardState<'_> {
    /// The members other than the voter `except`.
    pub(super) fn members_but(&self, nodes: &[NodeView], except: usize) -> impl Iterator<Item = NodeId> {
        let voters = self.voters.iter().filter(move |at| **at != except);
        voters.map(|at| nodes[*at].node).chain(self.view.standbys.iter().copied())
    }
}

impl Planner<'_> {
    fn new_partners(&self, row: &ShardState<'_>, from: usize, to: usize) -> usize {
        self.partners.strangers(self.nodes[to].node, row.members_but(self.nodes, from))
    }

    /// `to`, or a node of its region that is as safe and needs fewer new partners. The load of that node must pass `fits`.
    pub(super) fn prefer_partner(
        &self,
        row: &ShardState<'_>,
        (from, to): (usize, usize),
        fits: impl Fn(u64) -> bool,
    ) -> usize {
        let state = &self.states[to];
        self.prefer_partner_among(row, from, (state.replica_load, to), self.eligible[state.region].iter(), fits)
    }

    /// The same among `nodes`, which are ordered by their loads.
    pub(super) fn prefer_partner_among<'n>(
        &self,
        row: &ShardState<'_>,
        from: usize,
        (load, to): (u64, usize),
        nodes: impl Iterator<Item = &'n (u64, usize)>,
        fits: impl Fn(u64) -> bool,
    ) -> usize {
        if self.new_partners(row, from, to) == 0 {
            return to;
        }

        let (limit, crowding) = (load + self.slack.max(TOLERATED_SHARDS * row.weight), self.crowding(row, to, from));
        let light = nodes.take_while(|(load, _)| *load < limit && fits(*load)).map(|(_, at)| *at);
        let safe = light.filter(|at| !row.voters.contains(at) && self.crowding(row, *at, from) <= crowding);
        std::iter::once(to).chain(safe).min_by_key(|at| self.new_partners(row, from, *at)).unwrap_or(to)
    }

    /// Takes the last of the `rows` whose move off `from` makes the fewest new partners, and returns it with its `target`. Rows without a
    /// target are dropped on the way.
    pub(super) fn take_best_move(
        &self,
        from: usize,
        rows: &mut Vec<usize>,
        target: impl Fn(&ShardState<'_>) -> Option<usize>,
    ) -> Option<(usize, usize)> {
        let mut options: Vec<(usize, usize, usize)> = Vec::new();
        for position in (0..rows.len()).rev() {
            let shard = &self.rows[rows[position]];
            if options.iter().any(|(_, row, _)| self.rows[*row].voters == shard.voters) {
                continue;
            }
            let Some(to) = target(shard) else {
                rows.remove(position);
                continue;
            };

            let cost = self.new_partners(shard, from, to);
            options.push((cost, rows[position], to));
            if cost == 0 {
                break;
            }
        }

        let (_, row, to) = options.into_iter().min_by_key(|(cost, ..)| *cost)?;
        Some((rows.remove(rows.iter().rposition(|it| *it == row)?), to))
    }
}
