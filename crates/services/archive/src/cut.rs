//! Advances a world to a consistent cut of a running cluster.
//!
//! A strong read gives each shard's *confirmed* slot, which includes everything that was acknowledged before. The logs are fetched up to
//! there, and then up to every cause that they name. A cause precedes its effect, so this ends although the cluster goes on.

use crate::error::Error;
use crate::layout::Run;
use crate::lineage::Lineage;
use crate::logs::{Lack, LogFetcher};
use crate::nodes::{Nodes, QUICK};
use crate::replay::Replay;
use crate::survey::ClusterSurvey;
use futures_util::stream::{self, StreamExt};
use paxos::{Slot, Value};
use placement::{ShardId, WorldId};
use std::collections::{BTreeMap, BTreeSet};
use wire::backup::ReplicaSurvey;
use wire::{AnswerBody, Level, Query, RequestBody};

/// Half of the requests that a client may have in flight.
const CONCURRENT_CONFIRMATIONS: usize = 8_192;
/// A split or a merge during a round costs another pass.
const MAX_PASSES: usize = 4;

/// How far the world has got.
#[derive(Debug)]
pub(crate) struct Cut {
    /// The shards that were not confirmed, or lack a slot that is needed. Without any, the cut is a restore point.
    pub silent: Vec<ShardId>,
    /// A shard whose next slot no node has any more.
    pub gap: Option<ShardId>,
    pub survey: ClusterSurvey,
}

/// Advances `world`, and passes each run of values to `sink` once it is applied.
pub(crate) async fn advance(
    nodes: &dyn Nodes,
    id: WorldId,
    world: &mut Replay,
    lineage: &mut Lineage,
    mut sink: impl AsyncFnMut(Run) -> Result<(), Error>,
) -> Result<Cut, Error> {
    let (mut round, mut passes) = (Round::default(), 0);
    loop {
        let survey = ClusterSurvey::continuing(nodes, id, lineage).await?;
        let asked = round.confirm(nodes, &survey, world).await;
        round.fetch(nodes, &survey, world, &mut sink).await?;
        let unborn = round.holders_of_unborn(world);
        let mut silent = round.incomplete(world);
        passes += 1;
        if passes == MAX_PASSES || unborn.is_empty() && silent.iter().all(|shard| asked.contains(shard)) {
            let gap = silent.iter().copied().find(|shard| round.has_gap(*shard, &survey, world));
            silent.extend(unborn);
            return Ok(Cut { silent: silent.into_iter().collect(), gap, survey });
        }
        if !unborn.is_empty() {
            // The splits and merges that lead to the missing shard were chosen before now.
            round.confirmed.clear();
        }
    }
}

/// What a round must fetch.
#[derive(Default)]
pub(crate) struct Round {
    confirmed: BTreeSet<ShardId>,
    /// The slot that each shard must reach.
    targets: BTreeMap<ShardId, Slot>,
    /// The shards whose next batch merges in another one, which must reach its freeze first.
    merging: BTreeMap<ShardId, ShardId>,
}

/// The shards whose logs go on, each with its last slot. Nothing changes in a frozen shard.
pub(crate) fn unfrozen(world: &Replay) -> impl Iterator<Item = (ShardId, Slot)> {
    world.shards().filter(|(.., state)| state.frozen().is_none()).map(|(shard, slot, _)| (shard, slot))
}

impl Round {
    pub fn raise(&mut self, shard: ShardId, slot: Slot) {
        let target = self.targets.entry(shard).or_default();
        *target = slot.max(*target);
    }

    /// The next batch of `shard` merges in `source`, which must reach its freeze first.
    pub fn await_merge(&mut self, shard: ShardId, (source, freeze): (ShardId, Slot)) {
        self.merging.insert(shard, source);
        self.raise(source, freeze);
    }

    pub fn lacks(&self, shard: ShardId, after: Slot) -> Option<Lack> {
        self.targets.get(&shard).filter(|target| **target > after).map(|&through| Lack { shard, after, through })
    }

    /// Confirms the shards that are not confirmed yet. Returns all shards that it has tried.
    pub async fn confirm(&mut self, nodes: &dyn Nodes, survey: &ClusterSurvey, world: &Replay) -> BTreeSet<ShardId> {
        let open: BTreeSet<ShardId> =
            unfrozen(world).map(|(shard, _)| shard).filter(|shard| !self.confirmed.contains(shard)).collect();
        let confirm = async |&shard| (shard, confirmed_slot(nodes, survey, shard).await);
        let mut answers = stream::iter(&open).map(confirm).buffer_unordered(CONCURRENT_CONFIRMATIONS);
        while let Some((shard, slot)) = answers.next().await {
            self.confirmed.extend(slot.map(|_| shard));
            // Without a leader, whatever a replica knows to be chosen is still worth having.
            self.raise(shard, slot.unwrap_or_else(|| survey.chosen(shard)));
        }
        drop(answers);
        open
    }

    /// Takes the surveyed slots as targets. A shard counts as confirmed if a replica claims to lead it.
    pub fn trust(&mut self, survey: &ClusterSurvey, world: &Replay) {
        for (shard, _) in unfrozen(world) {
            self.confirmed.extend(survey.replicas(shard).iter().any(|(_, replica)| replica.leads).then_some(shard));
            self.raise(shard, survey.chosen(shard));
        }
    }

    /// Fetches until every shard has reached its target and every cause, or cannot.
    async fn fetch(
        &mut self,
        nodes: &dyn Nodes,
        survey: &ClusterSurvey,
        world: &mut Replay,
        sink: &mut impl AsyncFnMut(Run) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut logs = LogFetcher::new(nodes, survey);
        loop {
            for (shard, slot) in world.shards().flat_map(|(.., state)| state.causes().iter()) {
                self.raise(shard, slot);
            }
            self.merging.retain(|_, source| world.get(*source).is_some_and(|source| source.state.frozen().is_none()));
            let can_go_on = |(shard, _): &(ShardId, Slot)| !logs.is_stuck(*shard) && !self.merging.contains_key(shard);
            let wanted: Vec<Lack> =
                unfrozen(world).filter(can_go_on).filter_map(|(shard, slot)| self.lacks(shard, slot)).collect();
            if wanted.is_empty() {
                return Ok(());
            }

            for Run { shard, after, mut values } in logs.fetch(wanted).await {
                values.truncate(self.apply(world, shard, &values)?);
                if !values.is_empty() {
                    sink(Run { shard, after, values }).await?;
                }
            }
        }
    }

    /// Applies values up to a freeze, or up to a merge that must wait. Returns how many.
    fn apply(&mut self, world: &mut Replay, shard: ShardId, values: &[Value]) -> Result<usize, Error> {
        for (applied, value) in values.iter().enumerate() {
            if world.get(shard).is_none_or(|it| it.state.frozen().is_some()) {
                return Ok(applied);
            }
            if let Some((source, at)) = world.apply(shard, value)? {
                self.await_merge(shard, (source, at));
                return Ok(applied);
            }
        }
        Ok(values.len())
    }

    pub fn incomplete(&self, world: &Replay) -> BTreeSet<ShardId> {
        let is_incomplete =
            |&(shard, slot): &(ShardId, Slot)| !self.confirmed.contains(&shard) || self.lacks(shard, slot).is_some();
        unfrozen(world).filter(is_incomplete).map(|(shard, _)| shard).collect()
    }

    /// For each cause in a shard that is not split off here yet, the shard that holds its buckets.
    fn holders_of_unborn(&self, world: &Replay) -> Vec<ShardId> {
        let unborn = self.targets.keys().filter(|shard| world.get(**shard).is_none() && !world.ended().has(**shard));
        let holder = |first| world.shards().find(|(.., state)| state.holds(first)).map(|(shard, ..)| shard);
        unborn.filter_map(|shard| holder(shard.begins()?)).collect()
    }

    /// Whether no surveyed node has the next slot of `shard` any more.
    pub fn has_gap(&self, shard: ShardId, survey: &ClusterSurvey, world: &Replay) -> bool {
        let slot = world.get(shard).map_or(Slot::ZERO, |it| it.slot);
        // The world may never reach the merge itself: an earlier batch can wait for a cause in the merged shard.
        let is_merged = || self.merging.values().any(|source| *source == shard) || has_successor(shard, survey, world);
        let has_no_log = self.lacks(shard, slot).is_some() && survey.chosen(shard) <= slot;
        has_no_log && is_merged() || survey.is_truncated(shard, slot)
    }
}

/// Whether another shard has taken over the first bucket of `shard` since the state in `world`, which only a merge allows.
fn has_successor(shard: ShardId, survey: &ClusterSurvey, world: &Replay) -> bool {
    // A replica that is behind the world may hold the bucket because it has yet to apply the split.
    let is_ahead = |replica: &ReplicaSurvey| match world.get(replica.shard) {
        Some(known) => replica.applied > known.slot,
        None => !world.ended().has(replica.shard),
    };
    shard.begins().is_some_and(|first| survey.holders(first).any(|replica| replica.shard != shard && is_ahead(replica)))
}

/// The slot of a strong read at the shard's leader.
async fn confirmed_slot(nodes: &dyn Nodes, survey: &ClusterSurvey, shard: ShardId) -> Option<Slot> {
    let (leader, _) = survey.replicas(shard).iter().find(|(_, replica)| replica.leads)?;
    let read = RequestBody::Read {
        shard,
        query: Query::Fields(Vec::new()),
        level: Level::Strong,
        after: Slot::ZERO,
        past: Vec::new(),
    };
    match nodes.ask(*leader, read, QUICK).await {
        Ok(AnswerBody::Read { receipt, .. }) => Some(receipt.slot),
        _ => None,
    }
}
