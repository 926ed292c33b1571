//! Follows a running cluster with a whole world, and reports the events of each slot, causes first.
//!
//! A round fetches the same slots as an archiver's. The workers decode and apply them shard by shard, and the events are reported in the
//! sequencer's order.

use crate::checkpoints::{CheckpointReader, FIRST_SHARD, head_state, right_neighbour};
use crate::cut::Round;
use crate::error::Error;
use crate::layout::Source;
use crate::lineage::Lineage;
use crate::logs::LogFetcher;
use crate::nodes::Nodes;
use crate::parallel::parallel_map;
use crate::prefetch::Prefetcher;
use crate::replay::{Replay, apply_in_memory};
use crate::sequencer::{Entry, Sequencer};
use crate::survey::{self, ClusterSurvey, tell_all};
use futures_util::future::join;
use host::{Job, Workers};
use paxos::Slot;
use placement::{ClusterId, ShardId};
use shard::Restored;
use std::collections::BTreeMap;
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

/// See [`EventSink::due_flush`].
pub type Flush<'a, E> = Box<dyn FnOnce() -> Result<(), E> + Send + 'a>;

/// Receives the events of a [`Follower`].
pub trait EventSink {
    /// The sink's own failure.
    type Error: From<Error> + Send;

    /// Takes the lineage of the slots that follow. It must be durable with their events.
    fn set_lineage(&mut self, lineage: &Lineage);

    /// Takes the events of one slot. After a restart, slots come again from the last checkpoint on.
    fn push(&mut self, slot: AppliedSlot, events: Vec<WorldEvent>);

    /// A flush that is due, as a job that runs while the next slots are applied.
    fn due_flush(&mut self) -> Option<Flush<'_, Self::Error>>;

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
    /// Each shard's slot in its last checkpoint.
    checkpointed: BTreeMap<ShardId, Slot>,
    /// The same when the previous pass over the shards began, and when this one did. The nodes retain what follows the first, because a
    /// database may lose its latest commits in a failover.
    earlier: [BTreeMap<ShardId, Slot>; 2],
    /// Checkpoints go round the shards, and continue after this one.
    last_checkpointed: ShardId,
}

impl Follower {
    /// The world that `cluster` serves.
    pub async fn source(nodes: &dyn Nodes, cluster: ClusterId) -> Result<Source, Error> {
        ClusterSurvey::take(nodes, None).await?.source(cluster)
    }

    /// Goes on from the checkpoints in the store of `world`.
    pub fn open(source: Source, mut world: Replay, lineage: Lineage) -> Result<Self, Error> {
        world.open_all()?;
        let checkpointed: BTreeMap<_, _> = world.shards().filter_map(|(shard, ..)| position(&world, shard)).collect();
        let earlier = [checkpointed.clone(), checkpointed.clone()];
        Ok(Self { source, world, lineage, checkpointed, earlier, last_checkpointed: ShardId(0) })
    }

    /// Fills the empty `world` with a current checkpoint of each shard.
    pub async fn fetch_base(nodes: &dyn Nodes, source: Source, mut world: Replay) -> Result<Self, Error> {
        hold(nodes, Vec::new()).await;
        let mut lineage = Lineage::default();
        let survey = ClusterSurvey::continuing(nodes, source.world, &mut lineage).await?;
        tell_all(nodes, BackupAsk::Checkpoint).await;

        let (mut prefetcher, mut next) = (Prefetcher::new(&survey), Some(FIRST_SHARD));
        while let Some(shard) = next {
            let no_replica = || Error::Unavailable(format!("no replica of shard {shard} answers{}", survey.reasons()));
            let reader = CheckpointReader::new(survey.replicas(shard).first().ok_or_else(no_replica)?);
            let mut reader = reader.or_prefetched(prefetcher.take(nodes, shard).await);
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

    /// Stores the next `count` shards, so that the nodes can drop their logs up to here. The events so far must be durable.
    pub fn checkpoint(&mut self, count: usize, workers: Option<&dyn Workers>) -> Result<(), Error> {
        let mut shards: Vec<ShardId> = self.world.shards().map(|(shard, ..)| shard).collect();
        let done = shards.partition_point(|shard| *shard <= self.last_checkpointed);
        shards.rotate_left(done);
        shards.truncate(count);
        self.world.checkpoint_shards(&shards, workers)?;

        if shards.contains(&FIRST_SHARD) {
            self.earlier = [std::mem::take(&mut self.earlier[1]), self.checkpointed.clone()];
        }
        self.checkpointed.retain(|shard, _| self.world.get(*shard).is_some());
        self.checkpointed.extend(shards.iter().filter_map(|shard| position(&self.world, *shard)));
        self.last_checkpointed = shards.pop().unwrap_or(self.last_checkpointed);
        Ok(())
    }

    /// Applies what the cluster has chosen. A round to [`Horizon::Acknowledged`] also renews the hold on the nodes' logs.
    pub async fn round<S: EventSink>(
        &mut self,
        nodes: &dyn Nodes,
        horizon: Horizon,
        workers: Option<&dyn Workers>,
        sink: &mut S,
    ) -> Result<Followed, S::Error> {
        let survey = ClusterSurvey::continuing(nodes, self.source.world, &mut self.lineage).await?;
        survey.check_any()?;
        sink.set_lineage(&self.lineage);

        let mut round = Round::default();
        match horizon {
            Horizon::Acknowledged => {
                join(round.confirm(nodes, &survey, &self.world), self.renew_hold(nodes, &survey)).await;
            }
            Horizon::Reported => round.trust(&survey, &self.world),
        }

        let (mut logs, mut sequencer, mut is_blocked) = (LogFetcher::new(nodes, &survey), Sequencer::default(), false);
        loop {
            let wanted = sequencer.wanted(&self.world, &round, &logs);
            if !wanted.is_empty() {
                let runs = logs.fetch(wanted).await;
                let bytes = runs.iter().flat_map(|run| &run.values).map(paxos::Value::len).sum();
                for entries in parallel_map(workers, bytes, None, runs, Entry::decode_all) {
                    entries?.into_iter().for_each(|entry| sequencer.push(entry));
                }
                is_blocked = false;
            } else if is_blocked {
                break;
            } else {
                let sequence = sequencer.next_sequence(&self.world, &mut round, &logs);
                is_blocked = sequence.is_empty();
                self.apply(sequence, workers, sink)?;
            }
        }
        sink.flush()?;

        let incomplete = round.incomplete(&self.world);
        let gap = incomplete.iter().find(|shard| round.has_gap(**shard, &survey, &self.world));
        Ok(match (gap, incomplete.first()) {
            (Some(&shard), _) => Followed::Gap { shard, is_certain: survey.is_complete() },
            (None, Some(&shard)) => Followed::Partial(shard),
            (None, None) => Followed::Complete,
        })
    }

    async fn renew_hold(&self, nodes: &dyn Nodes, survey: &ClusterSurvey) {
        let retained = survey.nodes().values().flat_map(|survey| &survey.merged).map(|(shard, ..)| *shard);
        let [held, _] = &self.earlier;
        let merged = retained.filter(|shard| self.world.ended().has(*shard) && !held.contains_key(shard));
        hold(nodes, held.clone().into_iter().chain(merged.map(|shard| (shard, Slot(u64::MAX)))).collect()).await;
    }

    fn apply<S: EventSink>(
        &mut self,
        sequence: Vec<Entry>,
        workers: Option<&dyn Workers>,
        sink: &mut S,
    ) -> Result<(), S::Error> {
        let Some(&Entry { shard: last, changes_range, .. }) = sequence.last() else { return Ok(()) };

        let (mut by_shard, mut bytes) = (BTreeMap::<ShardId, Vec<(usize, Entry)>>::new(), 0);
        for (place, entry) in sequence.into_iter().enumerate() {
            bytes += entry.value.len();
            by_shard.entry(entry.shard).or_default().push((place, entry));
        }
        for (shard, entries) in &by_shard {
            self.world.count_log(*shard, entries.iter().map(|(_, entry)| entry.value.len()).sum());
        }

        let jobs =
            self.world.lend().filter_map(|(shard, restored)| Some((*shard, restored, by_shard.get(shard)?))).collect();
        let missing = parallel_map(
            workers,
            bytes,
            None,
            jobs,
            |(shard, restored, entries): (_, &mut Restored, &Vec<(_, Entry)>)| {
                let batches = entries.iter().filter_map(|(_, entry)| entry.batch.as_ref());
                batches.flat_map(|batch| restored.state.missing(batch)).map(|page| (shard, page)).collect::<Vec<_>>()
            },
        );
        self.world.load_missing(missing.concat())?;

        let jobs =
            self.world.lend().filter_map(|(shard, restored)| Some((restored, by_shard.remove(shard)?))).collect();
        let mut flushed = Ok(());
        let flush = sink.due_flush().map(|flush| Box::new(|| flushed = flush()) as Job<'_>);
        let applied = parallel_map(workers, bytes, flush, jobs, |(restored, entries): (&mut Restored, Vec<_>)| {
            entries.into_iter().map(|(place, entry)| (place, record(restored, &entry))).collect::<Vec<_>>()
        });
        flushed?;

        let mut applied: Vec<_> = applied.into_iter().flatten().collect();
        applied.sort_unstable_by_key(|(place, _)| *place);
        for (_, (slot, events)) in applied {
            sink.push(slot, events);
        }

        if changes_range || self.world.is_checkpoint_due() {
            sink.flush()?;
        }
        Ok(self.world.finish_slot(last)?)
    }
}

/// Applies the shard's next slot, and returns its events.
fn record(restored: &mut Restored, Entry { shard, value, batch, .. }: &Entry) -> (AppliedSlot, Vec<WorldEvent>) {
    if let Some(game) = restored.state.game_mut() {
        game.land_mut().notices().record_events();
    }
    apply_in_memory(*shard, restored, value, batch.as_ref());

    let Restored { slot, state } = restored;
    let mut events = state.game_mut().map(|game| game.land_mut().notices().take_events()).unwrap_or_default();
    // Every shard adopts new rules.
    events.retain(|event| event.kind != EventKind::RulesChanged || *shard == FIRST_SHARD);
    (AppliedSlot { shard: *shard, slot: *slot, time: state.log_time(), level: state.level() }, events)
}

/// The last slot of the shard's log that the world does not need.
fn position(world: &Replay, shard: ShardId) -> Option<(ShardId, Slot)> {
    world.get(shard).map(|it| (shard, if it.state.frozen().is_some() { Slot(u64::MAX) } else { it.slot }))
}

async fn hold(nodes: &dyn Nodes, archived: Vec<(ShardId, Slot)>) {
    survey::retain(
        nodes,
        Retention { archiver: HOLD_ID, archived, replaces: true, keep_ms: HOLD_MS, point_age_ms: None },
    )
    .await;
}
