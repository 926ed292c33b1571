//! Feeds chosen slots to the state in order, each as soon as the chunks and the frozen shard that it needs are here.

use super::checksum::ChecksumHistory;
use super::{Applied, ChildShard, FrozenShard, RangeOperation, Restored, State};
use crate::checkpoint::CheckpointDelta;
use crate::effect::{Effect, Effects};
use crate::game::{Game, Input, Outcome, PageError, ShardSlot};
use crate::log::{Batch, Genesis};
use bytes::Bytes;
use paxos::{NodeId, Slot, Value};
use placement::ShardId;
use primitives::{Bucket, ChunkId, WorldSeed};
use std::collections::{BTreeSet, VecDeque};
use wire::{AnswerBody, Checksum, Level, Receipt};

/// The most chunks that a replica asks for at a time.
pub(crate) const LOADS: usize = 256;

/// See the module's description.
#[derive(Debug)]
pub(crate) struct StateMachine {
    shard: ShardId,
    node: NodeId,
    /// What the shard is born with, unless its log or its checkpoint says otherwise.
    genesis: Genesis,
    state: State,
    applied: Slot,
    checksums: ChecksumHistory,
    /// A chosen batch that waits for chunks.
    held: Option<Chosen>,
    /// Whether a batch was chosen that this version cannot read. If so, nothing more is applied.
    unreadable: bool,
    loading: BTreeSet<ChunkId>,
    /// Bytes of log taken since the last cut.
    bytes_since_delta: usize,
    /// Shards that were split off, and what both halves must store before anything else of this one.
    children: Vec<ChildShard>,
    range_changes: VecDeque<CheckpointDelta>,
    /// The frozen shard that the held batch makes a part of this one, and that shard itself once it is here.
    awaited_merge: Option<ShardId>,
    frozen: Option<FrozenShard>,
}

/// A chosen batch, and its bytes.
#[derive(Debug)]
pub(crate) struct Chosen {
    pub slot: Slot,
    pub batch: Batch,
    pub bytes: Bytes,
}

/// What comes next in the log.
pub(crate) enum Next {
    /// A stop, which is applied.
    Reconfigured(Slot),
    /// A batch whose chunks are all here, for [`StateMachine::apply`].
    Batch(Chosen),
}

impl StateMachine {
    /// The state machine of `shard` on `node`, with everything up to `applied` in its state.
    pub fn new((shard, node): (ShardId, NodeId), genesis: Genesis, state: State, applied: Slot) -> Self {
        Self {
            shard,
            node,
            genesis,
            state,
            applied,
            checksums: ChecksumHistory::default(),
            held: None,
            unreadable: false,
            loading: BTreeSet::new(),
            bytes_since_delta: 0,
            children: Vec::new(),
            range_changes: VecDeque::new(),
            awaited_merge: None,
            frozen: None,
        }
    }

    pub fn shard(&self) -> ShardId {
        self.shard
    }

    /// The replicated state.
    pub fn state(&self) -> &State {
        &self.state
    }

    pub fn game(&self) -> Option<&Game> {
        self.state.game()
    }

    /// All slots up to here are applied.
    pub fn applied(&self) -> Slot {
        self.applied
    }

    /// What this replica proposes if it comes to lead the shard while its log is empty.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    pub fn seed(&self) -> WorldSeed {
        self.genesis.seed
    }

    /// The shard's first and last bucket.
    pub fn buckets(&self) -> (Bucket, Bucket) {
        self.state.genesis().unwrap_or(&self.genesis).buckets
    }

    /// Whether this shard holds `bucket`, or will once it is born. (One that has frozen changes nothing there any more.)
    pub fn holds(&self, bucket: Bucket) -> bool {
        let (first, last) = self.buckets();
        (first..=last).contains(&bucket) && self.state.frozen().is_none()
    }

    /// Whether this shard is the one to apply `input`. A sender may not have learned of a split yet.
    pub fn owns(&self, input: Input<'_>) -> bool {
        self.holds(input.bucket(self.seed()))
    }

    /// The answer to a command whose outcome was decided here and in the slots `decided_at` of other shards.
    pub fn answer(&self, outcome: Outcome, decided_at: &[ShardSlot]) -> AnswerBody {
        let here = self.strong_receipt();
        if decided_at.is_empty() && !matches!(outcome, Outcome::Trade(_)) {
            return AnswerBody::Applied { outcome, receipt: here };
        }
        let there = decided_at.iter().map(|&(shard, slot)| Receipt { shard, slot, ..here });
        AnswerBody::Settled { outcome, receipts: std::iter::once(here).chain(there).collect() }
    }

    /// The receipt of an answer that shows this state.
    pub fn receipt(&self, level: Level, bound_ms: Option<u64>) -> Receipt {
        Receipt { shard: self.shard, node: self.node, slot: self.applied, level, bound_ms }
    }

    /// The receipt of an answer that shows everything acknowledged before its question.
    pub fn strong_receipt(&self) -> Receipt {
        self.receipt(Level::Strong, Some(0))
    }

    /// Checksums of the state after some of the last slots, ascending: the same slots at every replica, and the last
    /// one applied.
    pub fn checksums(&self) -> Vec<Checksum> {
        let last = self.state.checksum().map(|sum| Checksum { slot: self.applied, sum });
        self.checksums.before(self.applied).chain(last).collect()
    }

    /// Goes on to the next batch or stop in the log; `None` if nothing more is chosen, chunks are missing, or this
    /// version cannot read the batch.
    pub fn next(&mut self, paxos: &mut paxos::Replica, effects: &mut Effects) -> Option<Next> {
        while !self.unreadable {
            let chosen = match self.held.take() {
                Some(held) => held,
                None => match paxos.poll_chosen()? {
                    (slot, Value::Noop) => {
                        self.applied = slot;
                        continue;
                    }
                    (slot, Value::Stop(next)) => {
                        self.state.configure(slot, next);
                        self.applied = slot;
                        return Some(Next::Reconfigured(slot));
                    }
                    (slot, Value::Command(bytes)) => {
                        self.bytes_since_delta += bytes.len();
                        match Batch::decode(&bytes) {
                            Ok(batch) => Chosen { slot, batch, bytes },
                            Err(error) => {
                                // If this replica skipped the batch, its state would differ from that of the others.
                                self.unreadable = true;
                                effects.push(Effect::Unreadable { slot, why: error.to_string() });
                                return None;
                            }
                        }
                    }
                },
            };
            self.awaited_merge = self.state.merge_source(&chosen.batch).filter(|_| self.frozen.is_none());
            if self.awaited_merge.is_some() {
                self.held = Some(chosen);
                return None;
            }
            let missing = self.state.missing(&chosen.batch);
            if missing.is_empty() {
                return Some(Next::Batch(chosen));
            }
            self.held = Some(chosen);
            self.load(missing, effects);
            return None;
        }
        None
    }

    /// Applies a batch that [`StateMachine::next`] has returned.
    pub fn apply(&mut self, &Chosen { slot, ref batch, ref bytes }: &Chosen) -> Applied {
        let applied = self.state.apply(slot, batch);
        self.state.roll_checksum(slot, bytes, &applied.results);
        assert!(slot == self.applied.next(), "slot {slot} applied after {}", self.applied);
        self.applied = slot;
        self.checksums.record(slot, self.state.checksum());
        match self.state.take_due() {
            None => return applied,
            Some(RangeOperation::Freeze) => self.state.freeze(slot),
            Some(RangeOperation::Split(first, configuration)) => {
                if let Some((child, delta)) = self.state.split(slot, first, *configuration) {
                    self.children.push(child);
                    self.range_changes.push_back(delta);
                }
            }
            Some(RangeOperation::Absorb(_)) => {
                let frozen = self.frozen.take();
                self.range_changes.extend(frozen.map(|frozen| self.state.absorb(slot, frozen)));
            }
        }
        self.bytes_since_delta = 0;
        applied
    }

    /// The frozen shard without which the next batch cannot be applied.
    pub fn awaited_merge(&self) -> Option<ShardId> {
        self.awaited_merge
    }

    /// Takes the shard that is wanted.
    pub fn supply_frozen(&mut self, frozen: FrozenShard) {
        self.frozen = Some(frozen);
    }

    /// Ends this shard, which has frozen.
    pub fn into_frozen(mut self) -> FrozenShard {
        let delta = self.take_delta();
        FrozenShard { shard: self.shard, state: self.state, delta }
    }

    /// Takes the shards that were split off since the last call.
    pub fn take_children(&mut self) -> Vec<ChildShard> {
        std::mem::take(&mut self.children)
    }

    /// Whether a split has yet to be stored.
    pub fn has_range_changes(&self) -> bool {
        !self.range_changes.is_empty()
    }

    /// Takes the next split to store.
    pub fn take_range_change(&mut self) -> Option<CheckpointDelta> {
        self.range_changes.pop_front()
    }

    /// Asks for chunks' pages. Reads and batches check again when a page has come, and then ask for what they still lack.
    pub fn load(&mut self, chunks: BTreeSet<ChunkId>, effects: &mut Effects) {
        for chunk in chunks {
            if self.loading.len() < LOADS && self.loading.insert(chunk) {
                effects.push(Effect::LoadChunk { chunk });
            }
        }
    }

    /// A chunk's page did not come.
    pub fn forget_load(&mut self, chunk: ChunkId) {
        self.loading.remove(&chunk);
    }

    /// Takes a chunk's page from the disk; `None` if there is none.
    pub fn load_chunk(&mut self, chunk: ChunkId, page: Option<&[u8]>) -> Result<(), PageError> {
        self.loading.remove(&chunk);
        self.state.load_chunk(chunk, page)
    }

    /// The size of the chunks in memory, in bytes.
    pub fn chunk_bytes(&self) -> usize {
        self.game().map_or(0, Game::chunk_bytes)
    }

    /// Evicts chunks that were not used lately until about `bytes` bytes are free; returns how many it has evicted.
    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        self.state.game.as_mut().map_or(0, |game| game.evict_cold(bytes))
    }

    /// Bytes of log taken since the last cut.
    pub fn bytes_since_delta(&self) -> usize {
        self.bytes_since_delta
    }

    /// What has changed since the last cut.
    pub fn take_delta(&mut self) -> CheckpointDelta {
        self.bytes_since_delta = 0;
        self.state.take_delta(self.applied)
    }

    /// Goes on from another node's checkpoint.
    pub fn replace(&mut self, restored: Restored) {
        self.state = restored.state;
        self.applied = restored.slot;
        self.bytes_since_delta = 0;
        (self.held, self.awaited_merge, self.frozen) = (None, None, None);
        self.loading.clear();
    }
}
