//! Feeds chosen slots to the state in order, each as soon as the pages and the frozen shard that it needs are here.

use super::checksum::ChecksumHistory;
use super::{Applied, ChildShard, FrozenShard, RangeOperation, Restored, State};
use crate::checkpoint::CheckpointDelta;
use crate::effect::{Effect, Effects};
use crate::game::{Game, Input, LazyPage, Outcome, PageError, ShardSlot};
use crate::log::proposals::Proposals;
use crate::log::{Batch, Genesis};
use bytes::Bytes;
use paxos::{NodeId, Slot, Value};
use placement::ShardId;
use primitives::part::Part;
use primitives::{Bucket, WorldSeed};
use std::collections::{BTreeSet, VecDeque};
use wire::codec::CodecError;
use wire::{AnswerBody, Checksum, Level, Receipt};

/// The most page loads in flight per replica.
pub(crate) const MAX_LOADS: usize = 256;

#[derive(Debug)]
pub(crate) struct StateMachine {
    shard: ShardId,
    node: NodeId,
    /// The genesis to propose while the log is empty.
    genesis: Genesis,
    state: State,
    applied: Slot,
    checksums: ChecksumHistory,
    /// The seed of the state's hash tables.
    hash_seed: u64,
    /// A chosen batch that waits for pages or for a frozen shard.
    held: Option<Chosen>,
    /// Set when a chosen batch cannot be decoded. Nothing is applied after that.
    unreadable: bool,
    loading: BTreeSet<LazyPage>,
    bytes_since_delta: usize,
    /// Child shards that the host has yet to take.
    children: Vec<ChildShard>,
    /// The deltas of splits and merges, which must be stored before any later delta.
    range_changes: VecDeque<CheckpointDelta>,
    /// The frozen shard that the held batch merges in, and its state once the host has supplied it.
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
    /// A configuration change, which is already applied.
    Reconfigured(Slot),
    /// A batch whose pages are in memory, for [`StateMachine::apply`].
    Batch(Chosen),
}

impl StateMachine {
    pub fn new((shard, node): (ShardId, NodeId), genesis: Genesis, state: State, applied: Slot) -> Self {
        Self {
            shard,
            node,
            genesis,
            state,
            applied,
            checksums: ChecksumHistory::default(),
            hash_seed: 0,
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

    pub fn set_hash_seed(&mut self, seed: u64) {
        self.hash_seed = seed;
        self.state.parts.reseed(seed);
        if let Some(game) = &mut self.state.game {
            game.reseed(seed);
        }
    }

    pub fn shard(&self) -> ShardId {
        self.shard
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    pub fn game(&self) -> Option<&Game> {
        self.state.game()
    }

    pub fn applied(&self) -> Slot {
        self.applied
    }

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

    /// Whether `bucket` is in this shard's range, even before the genesis is applied. A frozen shard holds nothing.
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

    /// The receipt of a linearizable answer.
    pub fn strong_receipt(&self) -> Receipt {
        self.receipt(Level::Strong, Some(0))
    }

    /// The checksums of recent slots, ascending. The last is that of the applied slot.
    pub fn checksums(&self) -> Vec<Checksum> {
        let last = self.state.checksum().map(|sum| Checksum { slot: self.applied, sum });
        self.checksums.before(self.applied).chain(last).collect()
    }

    /// The next batch or configuration change; `None` if nothing more is chosen, or the next batch is held or unreadable.
    pub fn next(
        &mut self,
        paxos: &mut paxos::Replica,
        proposals: &mut Proposals,
        effects: &mut Effects,
    ) -> Option<Next> {
        while !self.unreadable {
            let chosen = match self.held.take() {
                Some(held) => held,
                None => match paxos.poll_chosen()? {
                    (slot, Value::Noop) => {
                        self.applied = slot;
                        continue;
                    }
                    (slot, Value::Reconfigure(next)) => {
                        self.state.configure(slot, next);
                        self.applied = slot;
                        return Some(Next::Reconfigured(slot));
                    }
                    (slot, Value::Command(bytes)) => {
                        self.bytes_since_delta += bytes.len();
                        match decoded(proposals.take_decoded(slot, &bytes), &bytes) {
                            Ok(batch) => Chosen { slot, batch, bytes },
                            Err(error) => {
                                // Skipping the batch would make this replica diverge.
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

    /// Whether a chosen batch is waiting.
    pub fn is_holding(&self) -> bool {
        self.held.is_some()
    }

    /// Whether the next slot cannot be applied even if it is chosen.
    pub fn is_halted(&self) -> bool {
        self.is_holding() || self.unreadable
    }

    pub fn check_invariants(&self) {
        match &self.held {
            Some(held) => assert_eq!(held.slot, self.applied.next(), "only the next batch is held"),
            None => assert_eq!(self.awaited_merge, None, "only a held batch waits for a merge"),
        }
        assert!(self.loading.len() <= MAX_LOADS, "{} pages are being loaded", self.loading.len());
    }

    /// Puts back a batch that [`StateMachine::next`] has returned.
    pub fn hold(&mut self, chosen: Chosen) {
        debug_assert!(self.held.is_none(), "slot {} would displace a held batch", chosen.slot);
        self.held = Some(chosen);
    }

    /// Applies a batch that [`StateMachine::next`] has returned.
    pub fn apply(&mut self, &Chosen { slot, ref batch, ref bytes }: &Chosen) -> Applied {
        let had_game = self.game().is_some();
        let applied = self.state.apply_as(self.shard, slot, batch);
        if let Some(game) = self.state.game.as_mut().filter(|_| !had_game) {
            game.reseed(self.hash_seed);
        }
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

    pub fn awaited_merge(&self) -> Option<ShardId> {
        self.awaited_merge
    }

    pub fn supply_frozen(&mut self, frozen: FrozenShard) {
        self.frozen = Some(frozen);
    }

    pub fn into_frozen(mut self) -> FrozenShard {
        let delta = self.take_delta();
        FrozenShard { shard: self.shard, state: self.state, delta }
    }

    pub fn take_children(&mut self) -> Vec<ChildShard> {
        std::mem::take(&mut self.children)
    }

    pub fn has_range_changes(&self) -> bool {
        !self.range_changes.is_empty()
    }

    pub fn take_range_change(&mut self) -> Option<CheckpointDelta> {
        self.range_changes.pop_front()
    }

    /// Requests `pages`. Those beyond the limit are requested when the read or batch is retried.
    pub fn load(&mut self, pages: BTreeSet<LazyPage>, effects: &mut Effects) {
        for page in pages {
            if self.loading.len() < MAX_LOADS && self.loading.insert(page) {
                effects.push(Effect::LoadPage(page));
            }
        }
    }

    pub fn forget_load(&mut self, wanted: LazyPage) {
        self.loading.remove(&wanted);
    }

    /// Takes a requested page; `None` if the store has none.
    pub fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        self.loading.remove(&wanted);
        self.state.load_page(wanted, page)
    }

    pub fn evict_cold(&mut self, bytes: usize) -> usize {
        self.state.game.as_mut().map_or(0, |game| game.evict_cold(bytes))
    }

    pub fn bytes_since_delta(&self) -> usize {
        self.bytes_since_delta
    }

    pub fn take_delta(&mut self) -> CheckpointDelta {
        self.bytes_since_delta = 0;
        self.state.take_delta(self.applied)
    }

    /// Replaces the state with a snapshot.
    pub fn replace(&mut self, restored: Restored) {
        self.state = restored.state;
        self.set_hash_seed(self.hash_seed);
        self.applied = restored.slot;
        self.bytes_since_delta = 0;
        (self.held, self.awaited_merge, self.frozen) = (None, None, None);
        self.loading.clear();
    }
}

/// The batch in `bytes`. A leader that has `kept` it must apply exactly what its followers decode.
fn decoded(kept: Option<Batch>, bytes: &[u8]) -> Result<Batch, CodecError> {
    let Some(batch) = kept else { return Batch::decode(bytes) };
    debug_assert_eq!(Batch::decode(bytes).ok().as_ref(), Some(&batch), "the encoding loses something");
    Ok(batch)
}
