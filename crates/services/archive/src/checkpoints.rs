//! Fetches the checkpoints of a world, shard by shard in the order of their buckets.
//!
//! The checkpoints are of different times, and shards may split and merge in between. Each checkpoint names its right neighbour as of its
//! own slot, so the fetched ones cover every bucket once, and their logs lead to every later shard.

use crate::error::Error;
use crate::nodes::{self, Nodes, SLOW, retry, unexpected};
use crate::replay::inconsistent;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::StoredCheckpoint;
use shard::state::State;
use std::fmt::Display;
use std::time::Duration;
use wire::backup::ReplicaSurvey;
use wire::fragments::Assembly;
use wire::peer::SnapshotPart;
use wire::{AnswerBody, BackupAnswer, BackupAsk, Refusal, RequestBody};
use world::{Bucket, FeatureLevel};

/// The shard with the first bucket.
pub(crate) const FIRST_SHARD: ShardId = ShardId(1);
/// How long a node may take to write a checkpoint, or to finish its other transfers.
const PART_PATIENCE: Duration = Duration::from_secs(5);

/// Reads one replica's checkpoint in parts.
pub(crate) struct CheckpointReader {
    node: NodeId,
    shard: ShardId,
    at_least: Slot,
    resume: Option<(Slot, bytes::Bytes)>,
    prefetched: Option<SnapshotPart>,
    is_done: bool,
}

impl CheckpointReader {
    /// Reads a checkpoint with everything that the replica had applied when it was surveyed.
    pub fn new(&(node, replica): &(NodeId, ReplicaSurvey)) -> Self {
        Self { node, shard: replica.shard, at_least: replica.applied, resume: None, prefetched: None, is_done: false }
    }

    /// Returns this checkpoint instead, if there is one.
    pub fn or_prefetched(self, prefetched: Option<SnapshotPart>) -> Self {
        Self { is_done: prefetched.is_some(), prefetched, ..self }
    }

    pub async fn next(&mut self, nodes: &dyn Nodes) -> Result<Option<SnapshotPart>, Error> {
        if self.is_done {
            return Ok(self.prefetched.take());
        }

        let mut assembly = Assembly::default();
        let part = loop {
            let fragment = match self.ask(nodes, assembly.received()).await? {
                BackupAnswer::Part(Some(part)) => break part,
                BackupAnswer::Fragment(fragment) => fragment,
                _ => return Err(self.unavailable("it no longer has it")),
            };
            self.resume = Some((fragment.slot, fragment.after.unwrap_or_default()));
            assembly.push(fragment.offset, &fragment.bytes).map_err(|error| self.unavailable(error))?;
            if fragment.ends_part {
                break assembly.decode().map_err(|error| self.unavailable(error))?;
            }
        };

        self.resume = part.pages.last().map(|(key, _)| (part.slot, key.clone()));
        self.is_done = part.last;
        Ok(Some(part))
    }

    /// Asks for the next part, of which `received` bytes have arrived in fragments.
    async fn ask(&self, nodes: &dyn Nodes, received: u64) -> Result<BackupAnswer, Error> {
        let Self { node, shard, at_least, .. } = *self;
        let offset = (received > 0).then_some(received);
        let ask = BackupAsk::Part { shard, resume: self.resume.clone(), at_least, offset };
        let request = RequestBody::Backup(Box::new(ask));

        // Only a node that asks for it is waited for. After any other failure, another replica is the better choice.
        let attempt = async || match nodes::ask(nodes, node, request.clone(), SLOW).await {
            Ok(answer @ AnswerBody::Refused(Refusal::Behind { .. } | Refusal::Overloaded { .. })) => {
                Err(unexpected(node, &answer))
            }
            answer => Ok(answer),
        };
        match retry(nodes, PART_PATIENCE, attempt).await?? {
            AnswerBody::Backup(answer) => Ok(*answer),
            other => Err(unexpected(node, &other)),
        }
    }

    fn unavailable(&self, why: impl Display) -> Error {
        Error::Unavailable(format!("{}: its checkpoint of shard {}: {why}", self.node, self.shard))
    }
}

/// The state in a checkpoint's head, without any page. It fails below feature level 3, where logs record no causes.
pub(crate) fn head_state(part: &SnapshotPart) -> Result<State, Error> {
    let stored = StoredCheckpoint { slot: part.slot, head: part.head.clone(), ..StoredCheckpoint::default() };
    let state = State::restore(&stored).map_err(|error| inconsistent(part.shard, error))?;
    if state.level() < FeatureLevel::THIRD || state.genesis().is_none() {
        return Err(Error::Unavailable(format!("shard {} has not reached feature level 3 yet", part.shard)));
    }
    Ok(state)
}

/// The shard whose range follows that of `state`, in a world that was founded with this many shards.
pub(crate) fn right_neighbour(state: &State, founding_shards: u32) -> Option<ShardId> {
    let next = state.genesis()?.buckets.1.0.checked_add(1)?;
    let width = Bucket::COUNT / founding_shards;
    let is_founding = u32::from(next).is_multiple_of(width);
    Some(if is_founding { ShardId(u32::from(next) / width + 1) } else { state.ended().next_at(Bucket(next)) })
}
