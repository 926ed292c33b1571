//! Decides which shards to split, because they are above a limit of the policy.
//!
//! The leader of such a shard is asked for a profile of its load, which says where to split, or that no split helps. A journal needs no
//! profile, because hashes spread its entries evenly.
//!
//! A profile names the most even cut, and the bucket with the most load. The shard is split if the lighter side would
//! get a fifth of the load, or half of the limit. Otherwise that bucket is reported as a hot spot. A rate must be above
//! the limit both in its average over a minute and in the profile's window of 30 s. From feature level 6, a journal is
//! cut in the middle of the shard's buckets.
//!
//! The directory records the latest decisions with their jobs. A restore keeps the limits, and drops that record.

use super::{Action, ClusterView, controls};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::ShardId;
use placement::directory::{Control, Duty, Task};
use placement::planner::ShardView;
use placement::splits::{Load, LoadProfile, SplitDecision};
use primitives::{Bucket, FeatureLevel};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::Order;
use wire::splits::{HotSpot, SplitReport, SplitState};

/// A profile of fields is renewed at this age. One of commands is renewed by each window, which is as long.
const PROFILE_RENEWAL: Micros = Micros::from_secs(30);
/// A profile outlasts a change of leader, which restarts the window.
const PROFILE_TTL: Micros = Micros::from_secs(75);
/// The most profiles of fields that one plan asks for. Each costs a leader a pass over the shard's chunks.
const MAX_FIELD_PROFILES: usize = 16;

/// The profiles of the shards that are above a limit, and when each arrived.
#[derive(Debug, Default)]
pub(super) struct Profiles(BTreeMap<(ShardId, Load), (Mono, LoadProfile)>);

impl Profiles {
    pub fn insert(&mut self, now: Mono, shard: ShardId, load: Load, profile: LoadProfile) {
        self.0.insert((shard, load), (now, profile));
    }

    pub fn expire(&mut self, now: Mono) {
        self.0.retain(|_, (at, _)| now.since(*at) <= PROFILE_TTL);
    }

    /// The profile of a shard, unless the shard's range has changed since.
    fn of(&self, view: &ShardView, load: Load) -> Option<&(Mono, LoadProfile)> {
        self.0.get(&(view.shard, load)).filter(|(_, profile)| profile.buckets == view.buckets)
    }
}

/// A load that is above its limit.
#[derive(Clone, Copy)]
struct Excess {
    load: Load,
    measured: u64,
    limit: u64,
}

/// What the profile says about an [`Excess`].
enum Finding {
    /// There is no profile, or the load was within the limit when it was taken.
    Unconfirmed,
    Split(SplitDecision),
    Indivisible(HotSpot),
}

/// The shards and nodes whose splits must wait for other work.
pub(super) struct Occupied {
    merging: BTreeSet<ShardId>,
    /// The nodes that are splitting or merging a shard. Both copy pages, so a node does one at a time.
    nodes: BTreeSet<NodeId>,
}

impl Occupied {
    pub(super) fn reserve(&mut self, view: &ShardView) {
        self.nodes.extend(view.members());
    }
}

impl ClusterView<'_> {
    /// The splits to begin and the profiles to ask for, and the hot spots. Shards that are `busy` are not split.
    pub(super) fn plan_splits(&self, now: Mono, busy: &BTreeSet<ShardId>) -> (Vec<Action>, Vec<HotSpot>) {
        let mut excesses: Vec<(&ShardView, Excess)> =
            self.shards.values().flat_map(|view| self.excesses(view).map(move |excess| (*view, excess))).collect();
        excesses.sort_by_key(|(_, excess)| Reverse(excess.measured.saturating_mul(100) / excess.limit));

        let (mut actions, mut hot_spots) = (Vec::new(), Vec::new());
        let (mut occupied, mut field_profiles) = (self.occupied(), 0);
        for (view, excess) in excesses {
            let is_free = !busy.contains(&view.shard) && self.split_obstacle(view, &occupied).is_none();
            let age = self.profiles.of(view, excess.load).map(|(at, _)| now.since(*at));
            let is_stale = match self.finding(view, excess) {
                Finding::Split(decision) if is_free => {
                    occupied.reserve(view);
                    actions.push(Action::Order(if self.level >= FeatureLevel::SIXTH {
                        controls::order(Control::Split(decision))
                    } else {
                        Order::Split(decision)
                    }));
                    continue;
                }
                Finding::Split(_) => false,
                Finding::Indivisible(hot_spot) => {
                    hot_spots.push(hot_spot);
                    age >= Some(PROFILE_RENEWAL)
                }
                Finding::Unconfirmed => is_free,
            };

            // A leader counts commands only while it is asked.
            if excess.load == Load::Commands || is_stale && field_profiles < MAX_FIELD_PROFILES {
                field_profiles += usize::from(excess.load == Load::Fields);
                actions.push(Action::AskProfile { leader: view.leader, shard: view.shard, load: excess.load });
            }
        }
        (actions, hot_spots)
    }

    /// Why a shard is split, or is not.
    pub(super) fn split_report(&self, view: &ShardView) -> SplitReport {
        let (limits, occupied) = (self.policies.of(view.shard).split, self.occupied());
        let state_of = |excess: Excess| match (self.finding(view, excess), self.split_obstacle(view, &occupied)) {
            (Finding::Indivisible(hot_spot), _) => SplitState::Indivisible(hot_spot),
            (_, Some(obstacle)) => SplitState::Waiting(excess.load, obstacle),
            (Finding::Split(_), None) => SplitState::Splitting,
            (Finding::Unconfirmed, None) => SplitState::Measuring(excess.load),
        };

        let state = if self.directory.is_splitting(view.shard) {
            SplitState::Splitting
        } else if !limits.has_any() {
            SplitState::Off
        } else {
            // One load may still get the shard split if the other cannot.
            let states = self.excesses(view).map(state_of);
            states.min_by_key(|state| matches!(state, SplitState::Indivisible(_))).unwrap_or(SplitState::WithinLimits)
        };
        let past = self.directory.splits_of(view.shard).copied().collect();
        SplitReport { limits, per_s: self.load_of(view, Load::Commands), state, past }
    }

    /// Refuses a merge that the policy would undo.
    pub(super) fn allow_merge(&self, child: ShardId) -> Result<(), String> {
        let both = self.shards.get(&child).and_then(|child| Some([self.left_neighbour(child)?, child]));
        let Some([parent, child]) = both else { return Ok(()) };
        for load in Load::ALL {
            let sum = self.load_of(parent, load) + self.load_of(child, load);
            if let Some(limit) = self.policies.of(parent.shard).split.of(load).filter(|limit| sum > *limit) {
                return Err(format!(
                    "together they have {sum} {}, and {} = {limit} would split them again: change the policy first",
                    load.unit(),
                    load.key()
                ));
            }
        }
        Ok(())
    }

    pub(super) fn load_of(&self, view: &ShardView, load: Load) -> u64 {
        match load {
            Load::Fields => view.fields,
            Load::Commands => self.homes.busy.get(&view.shard).copied().unwrap_or(0),
            Load::Journal => self.journals.get(&view.shard).copied().unwrap_or(0),
        }
    }

    fn excesses(&self, view: &ShardView) -> impl Iterator<Item = Excess> {
        let limits = self.policies.of(view.shard).split;
        Load::ALL.into_iter().filter_map(move |load| {
            let (limit, measured) = (limits.of(load)?, self.load_of(view, load));
            let is_divisible = load != Load::Journal || view.buckets.0 < view.buckets.1;
            (measured > limit && is_divisible && load.since() <= self.level.max(FeatureLevel::FOURTH))
                .then_some(Excess { load, measured, limit })
        })
    }

    fn finding(&self, view: &ShardView, Excess { load, measured, limit }: Excess) -> Finding {
        if load == Load::Journal {
            let at = Bucket(u16::midpoint(view.buckets.0.0, view.buckets.1.0) + 1);
            return Finding::Split(SplitDecision { shard: view.shard, at, load, measured, limit });
        }
        let Some((_, profile)) = self.profiles.of(view, load).filter(|(_, profile)| profile.total > limit) else {
            return Finding::Unconfirmed;
        };
        let (shard, total) = (view.shard, profile.total);
        match profile.split_point(limit) {
            Some(at) => Finding::Split(SplitDecision { shard, at, load, measured: total, limit }),
            None => Finding::Indivisible(HotSpot { shard, load, total, peak: profile.peak }),
        }
    }

    pub(super) fn occupied(&self) -> Occupied {
        let mut nodes = BTreeSet::new();
        for (_, job) in self.directory.jobs_under_way().filter(|(_, job)| !job.paused) {
            if let Task::Split { shard, .. } = job.task {
                nodes.extend(self.shards.get(&shard).into_iter().flat_map(|view| view.members()));
            }
        }

        let merging = self.merging();
        nodes.extend(merging.iter().filter_map(|shard| self.shards.get(shard)).flat_map(|view| view.members()));
        Occupied { merging, nodes }
    }

    /// Why a shard cannot be split now. A child inherits the members, so every voter that is about to change would then move twice.
    pub(super) fn split_obstacle(&self, view: &ShardView, occupied: &Occupied) -> Option<String> {
        if self.directory.is_splitting(view.shard) {
            return Some("it is being split".to_owned());
        }
        if view.frozen || occupied.merging.contains(&view.shard) {
            return Some("it is being merged".to_owned());
        }
        if self.moves.contains_key(&view.shard) || self.excluded_member(view).is_some() {
            return Some("one of its replicas is moving".to_owned());
        }

        let of_voter = |&voter: &NodeId| match self.node(voter) {
            Some(node) if node.duty != Duty::Full => Some(format!("its voter {voter} is drained")),
            Some(node) if node.back => Some(format!("its voter {voter} has just come back")),
            Some(node) if node.up => None,
            _ => Some(format!("its voter {voter} is silent")),
        };
        let splitting = || view.members().find(|node| occupied.nodes.contains(node));
        view.voters
            .iter()
            .find_map(of_voter)
            .or_else(|| Some(format!("{} is splitting or merging another shard", splitting()?)))
    }
}
