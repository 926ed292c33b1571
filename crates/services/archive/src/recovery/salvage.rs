//! Loads the world from the survivors and the archive: a consistent cut of the healthy shards, and all that is left of the others.

use super::assessment::Assessment;
use super::{Archived, ancestry};
use crate::checkpoints::{CheckpointReader, FIRST_SHARD, right_neighbour};
use crate::cut;
use crate::error::Error;
use crate::lineage::Lineage;
use crate::nodes::{self, Nodes, SLOW, retry};
use crate::replay::{Replay, inconsistent};
use crate::survey::tell_all;
use paxos::{Accepted, Configuration, QuorumSystem, Slot, Value};
use placement::ShardId;
use shard::Batch;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;
use wire::{BackupAnswer, BackupAsk};
use world::{Bucket, Millis, PlayerName};

/// How long the healthy shards may take to elect their leaders.
const PATIENCE: Duration = Duration::from_secs(30);

/// What is left of a shard without a quorum.
#[derive(Clone, Debug, Default)]
pub(super) struct Salvaged {
    /// Whether the archive had more than any survivor.
    pub is_from_archive: bool,
    /// The last slot that is known to be chosen, and the log's time there.
    pub chosen: Slot,
    pub chosen_at: Millis,
    /// How many later slots were adopted, and the players with commands in them.
    pub adopted: u64,
    pub players: BTreeSet<PlayerName>,
}

/// Fills the empty `world`. Returns the shards without a quorum.
pub(super) async fn load(
    nodes: &dyn Nodes,
    assessment: &Assessment,
    archived: Option<&mut Archived>,
    world: &mut Replay,
) -> Result<BTreeMap<ShardId, Salvaged>, Error> {
    ancestry::check_survivors(assessment)?;
    Loader { nodes, assessment, world, running: Vec::new() }.load(archived).await
}

struct Loader<'a> {
    nodes: &'a dyn Nodes,
    assessment: &'a Assessment,
    world: &'a mut Replay,
    /// The buckets in the checkpoints of the healthy shards.
    running: Vec<RangeInclusive<Bucket>>,
}

impl Loader<'_> {
    async fn load(&mut self, archived: Option<&mut Archived>) -> Result<BTreeMap<ShardId, Salvaged>, Error> {
        let from_archive = self.load_checkpoints(archived).await?;
        let healthy = self.world.ranges().into_iter().filter(|(shard, _)| self.is_healthy(*shard));
        self.running = healthy.map(|(_, (first, last))| first..=last).collect();
        retry(self.nodes, PATIENCE, async || self.catch_up().await).await?;

        // From right to left, so that a shard is complete before its left neighbour merges it in.
        let mut salvaged = BTreeMap::new();
        while let Some(shard) = self.last_without_quorum(|shard| !salvaged.contains_key(&shard)) {
            let is_from_archive = from_archive.contains(&shard);
            salvaged.insert(shard, Salvaged { is_from_archive, ..self.adopt_tail(shard).await? });
        }
        salvaged.retain(|shard, _| self.world.get(*shard).is_some());
        Ok(salvaged)
    }

    /// Whether `shard` has a quorum. A child that a healthy shard has split off since the assessment has its parent's.
    fn is_healthy(&self, shard: ShardId) -> bool {
        if self.assessment.configurations.contains_key(&shard) {
            return self.assessment.is_healthy(shard);
        }
        shard.begins().is_some_and(|first| self.running.iter().any(|range| range.contains(&first)))
    }

    fn last_without_quorum(&self, is_open: impl Fn(ShardId) -> bool) -> Option<ShardId> {
        let mut shards = self.world.ranges().into_iter().map(|(shard, _)| shard);
        shards.rfind(|shard| is_open(*shard) && !self.is_healthy(*shard))
    }

    /// Returns the shards that were taken from the archive.
    async fn load_checkpoints(&mut self, mut archived: Option<&mut Archived>) -> Result<BTreeSet<ShardId>, Error> {
        let Assessment { source, survey, .. } = self.assessment;
        tell_all(self.nodes, BackupAsk::Checkpoint).await;
        archived.as_deref_mut().map(|archived| archived.world.checkpoint()).transpose()?;
        let (mut from_archive, mut next) = (BTreeSet::new(), Some(FIRST_SHARD));
        while let Some(shard) = next {
            let is_healthy = self.is_healthy(shard);
            let is_ahead = |archived: &&mut Archived| {
                !is_healthy && archived.world.get(shard).is_some_and(|it| it.slot > survey.chosen(shard))
            };
            if let Some(archived) = archived.as_deref_mut().filter(is_ahead) {
                if from_archive.is_empty() {
                    ancestry::check_archive(self.assessment, archived)?;
                }
                from_archive.insert(shard);
                let mut before = None;
                while let Some(part) = archived.world.part(shard, before.as_ref())? {
                    self.world.write(part.clone())?;
                    before = Some(part);
                }
            } else {
                let lost = || {
                    Error::Refused(format!(
                        "neither a survivor nor the archive has shard {shard}: restore the last backup instead"
                    ))
                };
                let mut reader = CheckpointReader::new(survey.replicas(shard).first().ok_or_else(lost)?);
                while let Some(part) = reader.next(self.nodes).await? {
                    self.world.write(part)?;
                }
            }
            self.world.open(shard)?;
            if !is_healthy {
                self.drop_split_off(shard)?;
            }
            next = self.world.get(shard).and_then(|it| right_neighbour(&it.state, source.founding_shards));
            if !is_healthy {
                next = next.map(|named| self.latest_generation(shard, named)).transpose()?;
            }
        }
        Ok(from_archive)
    }

    /// The right neighbour of `shard`. This copy of `shard` has `named` one, which may since have been merged and split off again.
    fn latest_generation(&mut self, shard: ShardId, named: ShardId) -> Result<ShardId, Error> {
        let Some(first) = named.begins() else { return Ok(named) };
        let surviving = self.assessment.survey.shards().filter(|other| other.begins() == Some(first));
        let Some(latest) = surviving.max().filter(|latest| *latest > named) else { return Ok(named) };
        self.world.end(shard, ShardId::split_off(first, latest.generation() - 1))?;
        Ok(latest)
    }

    /// Drops the buckets of a child that survives, if this copy of `shard` is older than the split.
    fn drop_split_off(&mut self, shard: ShardId) -> Result<(), Error> {
        let (survey, state) = (&self.assessment.survey, &self.world.get_mut(shard)?.state);
        let is_inside = |child: &ShardId| {
            child
                .begins()
                .is_some_and(|first| state.holds(first) && shard.begins() != Some(first) && !state.ended().has(*child))
        };
        let Some(first) = survey.shards().filter(is_inside).filter_map(ShardId::begins).min() else { return Ok(()) };
        let members = QuorumSystem::majority(survey.nodes().keys().copied().take(1))
            .map_err(|error| inconsistent(shard, error))?;
        self.world.truncate(shard, first, Configuration::first(members))
    }

    async fn catch_up(&mut self) -> Result<(), Error> {
        let cut =
            cut::advance(self.nodes, self.assessment.source.world, self.world, &mut Lineage::default(), async |_| {
                Ok(())
            })
            .await?;
        if let Some(shard) = cut.gap.filter(|shard| self.is_healthy(*shard)) {
            return Err(Error::Unavailable(format!(
                "the survivors truncated the log of shard {shard} while its checkpoint was copied: repeat the recovery"
            )));
        }

        match cut.silent.into_iter().find(|shard| self.is_healthy(*shard)) {
            Some(shard) => Err(Error::Unavailable(format!(
                "shard {shard} has a quorum, but does not answer; a survivor whose data is an older copy needs `icefarm admin adopt` first"
            ))),
            None => Ok(()),
        }
    }

    /// Applies the rest of the shard's log: what is known to be chosen, and then for each slot the value of the highest ballot.
    async fn adopt_tail(&mut self, shard: ShardId) -> Result<Salvaged, Error> {
        let survey = &self.assessment.survey;
        let mut is_open = true;
        while is_open && self.world.get_mut(shard)?.slot < survey.chosen(shard) {
            let values = survey.fetch(self.nodes, shard, self.world.get_mut(shard)?.slot, survey.chosen(shard)).await;
            if values.is_empty() {
                return Err(Error::Unavailable(format!("the survivors cannot send the log of shard {shard}")));
            }
            for value in &values {
                is_open = is_open && self.apply(shard, value)?;
            }
        }
        let last = self.world.get_mut(shard)?;
        let mut salvaged = Salvaged { chosen: last.slot, chosen_at: last.state.log_time(), ..Salvaged::default() };
        for (slot, Accepted { ballot, value, .. }) in self.accepted(shard, salvaged.chosen).await? {
            let last = self.world.get_mut(shard)?;
            // Nothing that was accepted after a change of configuration, in the old one, can have been chosen.
            if !is_open || last.state.configuration().is_some_and(|now| ballot.configuration() < now.number) {
                continue;
            }
            last.slot = slot.prev();
            is_open = self.apply(shard, &value)?;
            salvaged.adopted += u64::from(is_open);
            salvaged.players.extend(players_in(&value));
        }
        Ok(salvaged)
    }

    /// Returns `false` if the value merges in a shard that keeps running, and so cannot be applied.
    fn apply(&mut self, shard: ShardId, value: &Value) -> Result<bool, Error> {
        let is_unchangeable = |source| self.is_healthy(source);
        let merged = decode(value).and_then(|batch| self.world.get(shard)?.state.merge_source(&batch));
        if merged.is_some_and(is_unchangeable) {
            return Ok(false);
        }
        if let Some((source, at)) = self.world.apply(shard, value)? {
            // The freeze is lost, but the merge shows that it was chosen.
            self.world.get_mut(source)?.state.freeze(at);
            self.world.apply(shard, value)?;
        }
        Ok(true)
    }

    /// For each slot after `chosen`, the value of the highest ballot that a survivor has accepted.
    async fn accepted(&self, shard: ShardId, chosen: Slot) -> Result<BTreeMap<Slot, Accepted>, Error> {
        let mut highest = BTreeMap::<Slot, Accepted>::new();
        for &node in self.assessment.survey.nodes().keys() {
            let mut after = chosen;
            while let BackupAnswer::Accepted(values) =
                nodes::read(self.nodes, node, BackupAsk::Accepted { shard, after }, SLOW).await?
                && let Some(last) = values.last()
            {
                after = last.slot;
                for accepted in values {
                    if highest.get(&accepted.slot).is_none_or(|known| known.ballot < accepted.ballot) {
                        highest.insert(accepted.slot, accepted);
                    }
                }
            }
        }
        Ok(highest)
    }
}

fn decode(value: &Value) -> Option<Batch> {
    let Value::Command(bytes) = value else { return None };
    Batch::decode(bytes).ok()
}

fn players_in(value: &Value) -> Vec<PlayerName> {
    let items = decode(value).map(|batch| batch.items).unwrap_or_default();
    items.iter().filter_map(|item| Some(item.input()?.ticket()?.player)).collect()
}
