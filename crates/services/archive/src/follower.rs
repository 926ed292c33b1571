//! Follows a running cluster with a whole world, and reports the events of each slot, causes first.
//!
//! A round fetches the same slots as an archiver's. Among the batches whose causes are applied, the one with the lowest log time goes
//! first, and then the lowest shard.

use crate::checkpoints::{CheckpointReader, FIRST_SHARD, head_state, right_neighbour};
use crate::cut::{CONCURRENT_FETCHES, Round, unfrozen};
use crate::error::Error;
use crate::layout::Source;
use crate::lineage::Lineage;
use crate::nodes::Nodes;
use crate::replay::Replay;
use crate::survey::{self, ClusterSurvey, tell_all};
use futures_util::stream::{self, StreamExt};
use paxos::{Slot, Value};
use placement::{ClusterId, ShardId};
use shard::game::Game;
use shard::{Batch, Item};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::BackupAsk;
use wire::backup::Retention;
use wire::history::{HOLD_ID, HOLD_MS};
use world::{EventKind, FeatureLevel, Millis, WorldEvent};

/// A slot that a [`Follower`] has applied.
#[derive(Clone, Copy, Debug)]
pub struct AppliedSlot {
    /// The shard.
    pub shard: ShardId,
    /// The slot.
    pub slot: Slot,
    /// The shard's log time.
    pub time: Millis,
    /// The feature level of the shard's log.
    pub level: FeatureLevel,
}

/// Receives the events of a [`Follower`].
pub trait EventSink {
    /// The sink's own failure.
    type Error: From<Error>;

    /// Takes the lineage of the slots that follow. It must be durable with their events.
    fn set_lineage(&mut self, lineage: &Lineage);

    /// Takes the events of one slot. After a restart, slots come again from the last checkpoint on.
    fn push(&mut self, slot: AppliedSlot, events: Vec<WorldEvent>) -> Result<(), Self::Error>;

    /// Makes the events durable. It is called before each checkpoint, from which they could not be derived again.
    fn flush(&mut self) -> Result<(), Self::Error>;
}

/// How far a round goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Horizon {
    /// To everything that was acknowledged before the round began. This costs a strong read in each shard.
    Acknowledged,
    /// To the slots that the nodes report as chosen. This costs no request for a quiet shard, and may miss the latest slots.
    Reported,
}

/// How far a round has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Followed {
    /// The world has reached the round's [`Horizon`].
    Complete,
    /// This shard, and perhaps others, could not be brought up to date.
    Partial(ShardId),
    /// No node that has answered has the next slot of this shard any more. `is_certain` if all have answered.
    Gap {
        /// The shard.
        shard: ShardId,
        /// Whether every node has answered.
        is_certain: bool,
    },
}

/// A world that follows a cluster.
#[derive(Debug)]
pub struct Follower {
    source: Source,
    world: Replay,
    lineage: Lineage,
    /// Each shard's slot in the last checkpoint. The nodes must retain what follows.
    checkpointed: Vec<(ShardId, Slot)>,
}

/// The fetched values of each shard that wait for their turn.
type Queues = BTreeMap<ShardId, VecDeque<(Value, Option<Batch>)>>;

impl Follower {
    /// The world that `cluster` serves.
    pub async fn source(nodes: &dyn Nodes, cluster: ClusterId) -> Result<Source, Error> {
        ClusterSurvey::take(nodes, None).await?.source(cluster)
    }

    /// Goes on from the checkpoints in the store of `world`.
    pub fn open(source: Source, mut world: Replay, lineage: Lineage) -> Result<Self, Error> {
        world.open_all()?;
        Ok(Self { source, checkpointed: positions(&world), world, lineage })
    }

    /// Fills the empty `world` with a current checkpoint of each shard.
    pub async fn fetch_base(nodes: &dyn Nodes, source: Source, mut world: Replay) -> Result<Self, Error> {
        hold(nodes, Vec::new()).await;
        let mut lineage = Lineage::default();
        let survey = ClusterSurvey::continuing(nodes, source.world, &mut lineage).await?;
        tell_all(nodes, BackupAsk::Checkpoint).await;
        let mut next = Some(FIRST_SHARD);
        while let Some(shard) = next {
            let no_replica = || Error::Unavailable(format!("no replica of shard {shard} answers{}", survey.reasons()));
            let mut reader = CheckpointReader::new(survey.replicas(shard).first().ok_or_else(no_replica)?);
            while let Some(part) = reader.next(nodes).await? {
                next = right_neighbour(&head_state(&part)?, source.founding_shards);
                world.write(part)?;
            }
        }
        world.checkpoint()?;
        Self::open(source, world, lineage)
    }

    /// The boots of the nodes that the world was read from.
    pub fn lineage(&self) -> &Lineage {
        &self.lineage
    }

    /// The world.
    pub fn world(&self) -> &Replay {
        &self.world
    }

    /// The world, for reads that load chunks.
    pub fn world_mut(&mut self) -> &mut Replay {
        &mut self.world
    }

    /// Stops following.
    pub fn into_world(self) -> Replay {
        self.world
    }

    /// Stores the world, so that the nodes can drop their logs up to here. The events so far must be durable.
    pub fn checkpoint(&mut self) -> Result<(), Error> {
        self.world.checkpoint()?;
        self.checkpointed = positions(&self.world);
        Ok(())
    }

    /// Applies what the cluster has chosen. A round to [`Horizon::Acknowledged`] also renews the hold on the nodes' logs.
    pub async fn round<S: EventSink>(
        &mut self,
        nodes: &dyn Nodes,
        horizon: Horizon,
        sink: &mut S,
    ) -> Result<Followed, S::Error> {
        let survey = ClusterSurvey::continuing(nodes, self.source.world, &mut self.lineage).await?;
        survey.check_any()?;
        sink.set_lineage(&self.lineage);

        let (mut round, mut queues, mut stuck) = (Round::default(), Queues::new(), BTreeSet::new());
        match horizon {
            Horizon::Acknowledged => _ = round.confirm(nodes, &survey, &self.world).await,
            Horizon::Reported => round.trust(&survey, &self.world),
        }

        loop {
            let has_applied = self.drain((&mut round, &mut queues, &stuck), sink)?;
            let is_empty = |shard: &ShardId| !stuck.contains(shard) && queues.get(shard).is_none_or(VecDeque::is_empty);
            let empty = unfrozen(&self.world).filter(|(shard, _)| is_empty(shard));
            let wanted: Vec<_> =
                empty.filter_map(|(shard, slot)| Some((shard, slot, round.lacks(shard, slot)?))).collect();
            if wanted.is_empty() && !has_applied {
                break;
            }
            let survey = &survey;
            let fetch = async |(shard, after, through)| (shard, survey.fetch(nodes, shard, after, through).await);
            let mut fetched = stream::iter(wanted).map(fetch).buffer_unordered(CONCURRENT_FETCHES);
            while let Some((shard, values)) = fetched.next().await {
                stuck.extend(values.is_empty().then_some(shard));
                let decode = |value| self.world.decode(shard, &value).map(|batch| (value, batch));
                queues.insert(shard, values.into_iter().map(decode).collect::<Result<_, _>>()?);
            }
        }
        sink.flush()?;

        if horizon == Horizon::Acknowledged {
            let retained = survey.nodes().values().flat_map(|survey| &survey.merged).map(|(shard, ..)| *shard);
            // A merge is stored at once, so the log of a merged shard is never needed again.
            let merged = retained.filter(|shard| self.world.ended().has(*shard)).map(|shard| (shard, Slot(u64::MAX)));
            hold(nodes, self.checkpointed.iter().copied().chain(merged).collect()).await;
        }

        let incomplete = round.incomplete(&self.world);
        let gap = incomplete.iter().find(|shard| round.has_gap(**shard, &survey, &self.world));
        Ok(match (gap, incomplete.first()) {
            (Some(&shard), _) => Followed::Gap { shard, is_certain: survey.is_complete() },
            (None, Some(&shard)) => Followed::Partial(shard),
            (None, None) => Followed::Complete,
        })
    }

    /// Applies queued values until none can go next, or until a shard needs another fetch. Returns whether it has applied any.
    fn drain<S: EventSink>(
        &mut self,
        (round, queues, stuck): (&mut Round, &mut Queues, &BTreeSet<ShardId>),
        sink: &mut S,
    ) -> Result<bool, S::Error> {
        let head = |queues: &Queues, shard: ShardId| {
            let (_, batch) = queues.get(&shard)?.front()?;
            Some((batch.as_ref().map_or(Millis(0), |batch| batch.time), shard))
        };
        let mut ready: BTreeSet<(Millis, ShardId)> = queues.keys().filter_map(|shard| head(queues, *shard)).collect();
        let (mut blocked_by, mut has_applied) = (BTreeMap::<ShardId, Vec<(Millis, ShardId)>>::new(), false);
        while let Some((time, shard)) = ready.pop_first() {
            let Some(queue) = queues.get_mut(&shard) else { continue };
            let batch = queue.front().and_then(|(_, batch)| batch.as_ref());
            if let Some(blocker) = batch.and_then(|batch| self.blocker(round, shard, batch)) {
                blocked_by.entry(blocker).or_default().push((time, shard));
                continue;
            }
            let Some((value, batch)) = queue.pop_front() else { continue };
            self.apply((shard, &value, batch.as_ref()), sink)?;
            has_applied = true;
            ready.extend(blocked_by.remove(&shard).into_iter().flatten());
            // Nothing changes in a frozen shard.
            let Some(slot) = self.world.get(shard).filter(|it| it.state.frozen().is_none()).map(|it| it.slot) else {
                queues.remove(&shard);
                continue;
            };
            match head(queues, shard) {
                Some(next) => _ = ready.insert(next),
                None if round.lacks(shard, slot).is_some() && !stuck.contains(&shard) => break,
                None => {}
            }
        }
        Ok(has_applied)
    }

    /// A shard that must go on before `batch` can be applied in `shard`. The round will fetch what is missing.
    fn blocker(&self, round: &mut Round, shard: ShardId, batch: &Batch) -> Option<ShardId> {
        let is_applied = |(of, slot): &(ShardId, Slot)| {
            self.world.ended().has(*of)
                || self.world.get(*of).is_some_and(|it| it.slot >= *slot || it.state.frozen().is_some())
        };
        let causes =
            batch.items.iter().filter_map(|item| if let Item::Causes(causes) = item { Some(causes) } else { None });
        let mut blocker = None;
        for (of, slot) in causes.flat_map(|causes| causes.iter().copied()).filter(|cause| !is_applied(cause)) {
            round.raise(of, slot);
            blocker = Some(of);
        }
        if let Some(awaited) = self.world.awaited_merge(shard, batch) {
            round.await_merge(shard, awaited);
            blocker = Some(awaited.0);
        }
        blocker
    }

    fn apply<S: EventSink>(
        &mut self,
        (shard, value, batch): (ShardId, &Value, Option<&Batch>),
        sink: &mut S,
    ) -> Result<(), S::Error> {
        if let Some(game) = self.world.get_mut(shard)?.state.game_mut() {
            game.land_mut().record_events();
        }
        let due = self.world.apply_in_memory(shard, value, batch)?;
        let applied = self.world.get_mut(shard)?;
        let mut events = applied.state.game_mut().map(Game::land_mut).map(world::Land::take_events).unwrap_or_default();
        // Every shard adopts new rules.
        events.retain(|event| event.kind != EventKind::RulesChanged || shard == FIRST_SHARD);
        let (time, level) = (applied.state.log_time(), applied.state.level());
        sink.push(AppliedSlot { shard, slot: applied.slot, time, level }, events)?;
        if due.is_some() || self.world.is_checkpoint_due() {
            sink.flush()?;
        }
        Ok(self.world.finish_slot(shard, due)?)
    }
}

fn positions(world: &Replay) -> Vec<(ShardId, Slot)> {
    world
        .shards()
        .map(|(shard, slot, state)| (shard, if state.frozen().is_some() { Slot(u64::MAX) } else { slot }))
        .collect()
}

async fn hold(nodes: &dyn Nodes, archived: Vec<(ShardId, Slot)>) {
    survey::retain(
        nodes,
        Retention { archiver: HOLD_ID, archived, replaces: true, keep_ms: HOLD_MS, point_age_ms: None },
    )
    .await;
}
