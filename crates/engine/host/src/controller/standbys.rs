//! The standbys that the controller adds and removes: the remote copy of a shard whose voters are all at home, and those for readers.
//!
//! The directory marks a standby before it is added. An unmarked one is an operator's, and stays.

use super::{Action, ClusterView, change};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::directory::{Duty, StandbyMark};
use placement::planner::ShardView;
use placement::{Partners, ShardId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Change, Order};

/// The most standbys that one plan adds, and the most that it removes.
const MAX_CHANGES_PER_PLAN: usize = 256;
/// Each partner that a standby would add counts like this fraction of the node's replicas (one in N), and one more.
const NEW_PARTNER_DIVISOR: usize = 20;
/// The initial weight of a read. Weights decay by one part in `DECAY_DIVISOR` per plan.
const READ_WEIGHT: u64 = 64;
const DECAY_DIVISOR: u64 = 32;
/// Fewer recent reads than this are not worth a new standby.
const MIN_READS: u64 = 10;
/// A shard displaces another from a region's budget only if it is read this many times as much, so that standbys do not flap.
const DISPLACEMENT_FACTOR: u64 = 4;
/// A region stops counting as a reader after this long without a read.
const READER_TIMEOUT: Micros = Micros::from_secs(30);
/// A standby or a mark goes once it has been needless for this long. A new controller has learned who reads by then.
const GRACE_PERIOD: Micros = Micros::from_secs(30);

/// The weak reads of each shard, by the readers' region.
#[derive(Debug, Default)]
pub(super) struct Readers(BTreeMap<ShardId, BTreeMap<String, Reads>>);

#[derive(Clone, Copy, Debug)]
struct Reads {
    weight: u64,
    last: Mono,
}

impl Readers {
    pub fn count(&mut self, now: Mono, shard: ShardId, region: &str, count: u32) {
        let reads = self.0.entry(shard).or_default().entry(region.to_owned()).or_insert(Reads { weight: 0, last: now });
        *reads = Reads { weight: reads.weight + u64::from(count) * READ_WEIGHT, last: now };
    }

    pub fn decay(&mut self, now: Mono) {
        self.0.retain(|_, regions| {
            regions.retain(|_, reads| {
                reads.weight -= reads.weight.div_ceil(DECAY_DIVISOR);
                now.since(reads.last) < READER_TIMEOUT
            });
            !regions.is_empty()
        });
    }

    fn of(&self, shard: ShardId) -> impl Iterator<Item = (&str, u64)> {
        self.0.get(&shard).into_iter().flatten().map(|(region, reads)| (region.as_str(), reads.weight))
    }
}

/// Since when standbys and marks have been needless.
#[derive(Debug, Default)]
pub(super) struct Needless {
    standbys: BTreeMap<(ShardId, NodeId), Mono>,
    marks: BTreeMap<StandbyMark, Mono>,
}

/// How the standbys differ from those that there should be.
#[derive(Default)]
struct Gaps<'a> {
    /// The shards that lack a standby, each with the region for it.
    missing: Vec<(&'a ShardView, &'a str)>,
    surplus: BTreeSet<(ShardId, NodeId)>,
}

/// A shard that competes for a region's budget.
struct Contender<'a> {
    view: &'a ShardView,
    weight: u64,
    standby: Option<NodeId>,
}

impl ClusterView<'_> {
    /// The next steps towards the standbys that there should be, and the input of the next call. Shards that are `busy` are left alone.
    pub(super) fn fit_standbys(
        &self,
        now: Mono,
        before: &Needless,
        busy: &BTreeSet<ShardId>,
    ) -> (Vec<Action>, Needless) {
        let Gaps { mut missing, surplus } = self.gaps();
        let merging = self.merging();
        let is_moving =
            |shard| self.moves.get(&shard).is_some_and(|moving| !self.is_paused(moving.from, moving.reason));
        let is_free = |shard: ShardId| !busy.contains(&shard) && !is_moving(shard) && !merging.contains(&shard);
        missing.retain(|(view, _)| is_free(view.shard));

        let (mut actions, mut marks) = (Vec::new(), Vec::new());
        let mut unused = self.directory.standby_marks().clone();
        for (view, node) in self.choose_nodes(&missing) {
            unused.remove(&self.mark(view, node));
            if self.is_marked(view, node) {
                actions.push(change(view, Change::Add(node)));
            } else {
                marks.push((self.mark(view, node), true));
            }
        }

        // The standbys of a leaderless shard are unknown.
        unused.retain(|_| self.is_complete);
        for view in self.shards.values() {
            // A voter of a shard that is changing may be about to be demoted.
            let voters = view.voters.iter().filter(|_| !is_free(view.shard));
            view.standbys.iter().chain(voters).for_each(|node| _ = unused.remove(&self.mark(view, *node)));
        }

        // With an even number of voters, a standby may be under repair.
        let is_whole = |shard| {
            !self.moves.contains_key(&shard) && self.shards.get(&shard).is_some_and(|view| view.voters.len() % 2 == 1)
        };
        let surplus = surplus.into_iter().filter(|(shard, _)| is_free(*shard) && is_whole(*shard));
        let needless =
            Needless { standbys: dated(surplus, &before.standbys, now), marks: dated(unused, &before.marks, now) };
        let remove = |(shard, node)| {
            let view = self.shards.get(&shard).filter(|view| !self.awaits_successor(view, node))?;
            Some(change(view, Change::Remove(node)))
        };
        actions.extend(overdue(&needless.standbys, now).filter_map(remove));
        marks.extend(overdue(&needless.marks, now).map(|mark| (mark, false)));

        actions.extend((!marks.is_empty()).then_some(Action::Order(Order::MarkStandbys(marks))));
        (actions, needless)
    }

    fn gaps(&self) -> Gaps<'_> {
        let open: BTreeSet<&str> = self.open_nodes().map(|(_, region)| region).collect();
        let mut gaps = Gaps::default();
        let mut contenders: BTreeMap<&str, Vec<Contender<'_>>> = BTreeMap::new();
        for view in self.shards.values() {
            if let Some(region) = self.region_for_copy(view, &open) {
                gaps.missing.push((view, region));
                continue;
            }

            let for_readers: Vec<NodeId> = self.read_standbys(view).collect();
            gaps.surplus.extend(for_readers.iter().map(|node| (view.shard, *node)));
            let allowed = self.allowed(view.shard);
            for (region, weight) in self.readers.of(view.shard).filter(|(region, _)| allowed.contains(region)) {
                let there =
                    || view.voters.iter().chain(&view.standbys).filter(|node| self.region(**node) == Some(region));
                let standby = there().copied().find(|node| !self.must_be_empty(*node));
                if there().all(|node| for_readers.contains(node))
                    && (standby.is_some() || weight >= MIN_READS * READ_WEIGHT)
                {
                    let weight = if standby.is_some() { weight * DISPLACEMENT_FACTOR } else { weight };
                    contenders.entry(region).or_default().push(Contender { view, weight, standby });
                }
            }
        }

        for (region, mut contenders) in contenders {
            contenders.sort_by_key(|contender| Reverse(contender.weight));
            contenders.truncate(self.read_standby_budget);

            // A new standby waits until the one that it displaces has gone.
            let present = gaps.surplus.iter().filter(|(_, node)| self.region(*node) == Some(region)).count();
            let room = if self.is_complete { self.read_standby_budget.saturating_sub(present) } else { 0 };
            let new = contenders.iter().filter(|contender| contender.standby.is_none()).take(room);
            gaps.missing.extend(new.map(|contender| (contender.view, region)));
            for kept in contenders.iter().filter_map(|contender| Some((contender.view.shard, contender.standby?))) {
                gaps.surplus.remove(&kept);
            }
        }
        gaps
    }

    /// One node for each shard: the one that the last plan has marked, or else a lightly loaded one of its region, at best a partner.
    fn choose_nodes<'v>(&self, missing: &[(&'v ShardView, &str)]) -> Vec<(&'v ShardView, NodeId)> {
        if missing.is_empty() {
            return Vec::new();
        }

        let mut partners = Partners::new(self.nodes.len(), self.shards.values().map(|view| view.members()));
        let (mut seen, mut added) = (BTreeSet::new(), BTreeMap::<NodeId, usize>::new());
        let choose = |&(view, region): &(&'v ShardView, &str)| {
            let there = self.open_nodes().filter(|(_, of)| *of == region).map(|(node, _)| node);
            let cost = |node: NodeId| {
                let load = self.held(node) as usize + added.get(&node).unwrap_or(&0);
                load + partners.strangers(node, view.members()) * (1 + load / NEW_PARTNER_DIVISOR)
            };
            let node = there.min_by_key(|node| (!self.is_marked(view, *node), cost(*node)))?;
            partners.join(node, view.members());
            *added.entry(node).or_default() += 1;
            Some((view, node))
        };
        missing
            .iter()
            .filter(|(view, _)| seen.insert(view.shard))
            .filter_map(choose)
            .take(MAX_CHANGES_PER_PLAN)
            .collect()
    }

    pub(super) fn open_nodes(&self) -> impl Iterator<Item = (NodeId, &str)> {
        self.nodes
            .iter()
            .filter(|node| node.up && node.duty != Duty::Nothing)
            .map(|node| (node.node, node.region.as_str()))
    }

    /// Whether the standby on a drained `node` stays for the grace period. A leader before version 0.5.0 does not report whether a
    /// successor has caught up.
    pub(super) fn outlasts_drain(&self, view: &ShardView, node: NodeId) -> bool {
        self.is_up(node)
            && self.is_marked(view, node)
            && self.gathered_in(view).is_some()
            && view.voters.len() % 2 == 1
            && !self.moves.contains_key(&view.shard)
    }

    /// The standbys of a shard that count towards their regions' budgets.
    pub(super) fn read_standbys(&self, view: &ShardView) -> impl Iterator<Item = NodeId> {
        let remote_copy = self.remote_copy(view);
        view.standbys.iter().copied().filter(move |node| Some(*node) != remote_copy && self.is_marked(view, *node))
    }

    pub(super) fn mark(&self, view: &ShardView, node: NodeId) -> StandbyMark {
        StandbyMark { founder: self.policies.founder(view.shard), node }
    }

    pub(super) fn is_marked(&self, view: &ShardView, node: NodeId) -> bool {
        self.directory.standby_marks().contains(&self.mark(view, node))
    }
}

/// Each key with the time at which it was first listed.
fn dated<K: Ord + Copy>(keys: impl IntoIterator<Item = K>, before: &BTreeMap<K, Mono>, now: Mono) -> BTreeMap<K, Mono> {
    keys.into_iter().map(|key| (key, before.get(&key).copied().unwrap_or(now))).collect()
}

fn overdue<K: Copy>(dated: &BTreeMap<K, Mono>, now: Mono) -> impl Iterator<Item = K> {
    dated
        .iter()
        .filter(move |(_, since)| now.since(**since) >= GRACE_PERIOD)
        .map(|(key, _)| *key)
        .take(MAX_CHANGES_PER_PLAN)
}
