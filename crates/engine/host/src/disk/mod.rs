//! The node's use of its disk. The driver does the I/O; this part decides what is written and read, and when.
//!
//! | module | content |
//! |---|---|
//! | `writes` | one log write per turn, and the messages that wait for it |
//! | `checkpoints` | when shards are checkpointed, and how far the log may be truncated |
//! | `retention` | the log that archivers still need |
//! | `memory` | the budget for lazy pages and for the log that no checkpoint has |
//! | `page_loads` | the queue of pages to read |

pub(crate) mod checkpoints;
pub(crate) mod memory;
mod page_loads;
mod retention;
mod writes;

pub use retention::RecoveredRetention;

use crate::clock::{Micros, Mono};
use crate::config::HostConfig;
use crate::effect::Effect;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use checkpoints::Checkpoints;
use memory::Memory;
use page_loads::PageLoads;
use paxos::{NodeId, Record, Slot, Token};
use placement::ShardId;
use retention::Retention;
use shard::Replica;
use shard::game::LazyPage;
use wire::DiskState;
use wire::memory::MemoryPressure;
use wire::peer::PeerMessage;
use writes::Writes;

#[derive(Debug)]
pub(crate) struct Disk {
    writes: Writes,
    checkpoints: Checkpoints,
    retention: Retention,
    memory: Memory,
    loads: PageLoads,
}

impl Disk {
    pub fn new(config: &HostConfig) -> Self {
        Self {
            writes: Writes::new(config.election_timeout),
            checkpoints: Checkpoints::new(config.me, config.checkpoint_bytes),
            retention: Retention::default(),
            memory: Memory::new(config.memory_bytes),
            loads: PageLoads::default(),
        }
    }

    pub fn writes(&self) -> &Writes {
        &self.writes
    }

    pub fn checkpoints(&self) -> &Checkpoints {
        &self.checkpoints
    }

    pub fn retention(&self) -> &Retention {
        &self.retention
    }

    pub fn memory(&self) -> &Memory {
        &self.memory
    }

    /// Whether the disk is neither full nor stuck. Such a node may campaign even if its disk is slow, since all others may be slow too.
    pub fn is_writable(&self, now: Mono) -> bool {
        !self.writes.is_full() && !self.writes.is_stuck(now)
    }

    /// Whether the node's votes can be relied on. Peers, the controller and operators all get this judgement.
    pub fn state(&self, now: Mono) -> DiskState {
        if self.writes.is_full() {
            DiskState::Full
        } else if self.writes.is_stalled(now) {
            DiskState::Stalled
        } else {
            DiskState::Sound
        }
    }

    /// Whether the disk is both behind and stuck, so that waiting for it would silence the node for an unknown time.
    pub fn is_hung(&self, now: Mono) -> bool {
        self.writes.is_behind() && self.writes.is_stuck(now)
    }

    /// A write that takes longer marks the disk as stuck.
    pub fn set_timeout(&mut self, timeout: Micros) {
        self.writes.set_timeout(timeout);
    }

    pub fn set_memory_pressure(&mut self, pressure: MemoryPressure) {
        self.memory.set_pressure(pressure);
    }

    pub fn set_full(&mut self, full: bool) {
        self.writes.set_full(full);
    }

    /// Adds a record to the next write, which begins in this turn if the record `is_urgent`. The replica of `shard` gets `token` when it
    /// is durable.
    pub fn persist(&mut self, shard: ShardId, record: Record, token: Token, is_urgent: bool) {
        self.writes.persist(shard, record, token);
        if is_urgent {
            self.writes.expedite();
        }
    }

    /// Voids the earlier records of `shard`. Returns the id of the write that makes this durable.
    pub fn retire(&mut self, shard: ShardId) -> u64 {
        self.writes.append(shard, Record::Retire)
    }

    /// Sends a message once all records so far are durable.
    pub fn send_when_durable(&mut self, to: NodeId, message: PeerMessage) {
        self.writes.hold(to, message);
    }

    /// Write `id` and all earlier writes are durable.
    pub fn handle_written(&mut self, id: u64, replicas: &mut Replicas, outbox: &mut Outbox) {
        while let Some((tokens, messages)) = self.writes.finish(id) {
            for (shard, token) in tokens {
                if replicas.get_mut(shard).is_some_and(|replica| replica.handle_persisted(token)) {
                    replicas.wake([shard]);
                }
            }
            for (to, message) in messages {
                outbox.send(to, message);
            }
        }
        self.checkpoints.note_written(id);
    }

    pub fn load(&mut self, shard: ShardId, page: LazyPage) {
        self.loads.request(shard, page);
    }

    pub fn handle_loaded(&mut self) {
        self.loads.done();
    }

    pub fn request_checkpoints(&mut self, shards: impl IntoIterator<Item = ShardId>) {
        self.checkpoints.request(shards);
    }

    pub fn handle_checkpointed(&mut self, shard: ShardId) {
        self.checkpoints.done(shard);
    }

    /// The checkpoint of `shard` has been durably deleted, so its whole log may go.
    pub fn handle_deleted(&mut self, shard: ShardId) {
        self.checkpoints.truncate_all(shard);
    }

    /// The frozen `replica` of `shard` is handed to its left neighbour.
    pub fn note_merging(&mut self, shard: ShardId, replica: &Replica) {
        self.retention.note_merging(shard, replica.paxos().first(), replica.applied());
    }

    /// The merge of `shard` is durable, so its log may go once it is archived.
    pub fn handle_merged(&mut self, shard: ShardId) {
        self.retention.note_merged(shard);
        self.truncate_merged(None);
    }

    /// Gives up the log of the merged `shard`, even if an archiver needs it.
    pub fn drop_merged_log(&mut self, shard: ShardId) {
        self.truncate_merged(Some(shard));
    }

    fn truncate_merged(&mut self, forced: Option<ShardId>) {
        for shard in self.retention.take_droppable(forced) {
            self.checkpoints.truncate_all(shard);
        }
    }

    pub fn resume_retention(&mut self, now: Mono, recovered: RecoveredRetention) {
        self.retention.resume(now, recovered);
        self.truncate_merged(None);
    }

    pub fn update_retention(&mut self, now: Mono, request: wire::backup::Retention, replicas: &mut Replicas) {
        self.retention.update(now, request);
        self.retention.expire(now);
        self.release_archived(replicas);
    }

    pub fn expire_retention(&mut self, now: Mono, replicas: &mut Replicas) {
        if self.retention.expire(now) {
            self.release_archived(replicas);
        }
    }

    /// Wakes the replicas that may truncate more of their logs, which they do when they are stepped.
    fn release_archived(&mut self, replicas: &mut Replicas) {
        self.truncate_merged(None);
        let retains = |(_, replica): &(ShardId, &Replica)| replica.released() < replica.checkpointed();
        let retaining: Vec<ShardId> = replicas.iter().filter(retains).map(|(shard, _)| shard).collect();
        replicas.wake(retaining);
    }

    /// The replica of `shard` is gone.
    pub fn forget(&mut self, shard: ShardId) {
        self.checkpoints.forget(shard);
        self.memory.forget(shard);
    }

    pub fn begin_turn(&mut self, replicas: &mut Replicas) {
        self.memory.select_evictors(replicas);
    }

    /// `replica` has been stepped. A peer that fetches a snapshot needs the log after slot `needed`.
    pub fn note_step(&mut self, now: Mono, shard: ShardId, replica: &mut Replica, needed: Option<Slot>) {
        let needed = needed.into_iter().chain(self.retention.needed(shard)).min();
        self.checkpoints.note_step(now, shard, replica, needed);
        if self.memory.note_step(shard, replica) {
            self.checkpoints.request([shard]);
        }
    }

    /// Emits this turn's write, truncations, page loads and checkpoints.
    pub fn finish_turn(&mut self, now: Mono, replicas: &mut Replicas, outbox: &mut Outbox) {
        if !self.checkpoints.has_due() {
            self.checkpoints.request(self.memory.backlogged_shards());
        }

        // Checkpoints, reads of the log and changes of membership must not overtake a record.
        if self.checkpoints.is_busy() || outbox.has_effects() {
            self.writes.expedite();
        }

        let write = self.writes.close(now, outbox);
        outbox.emit_all(write.map(Effect::Write));
        self.checkpoints.start(now, replicas, self.writes.last());
        let (truncations, deltas) = (self.checkpoints.take_truncations(), self.checkpoints.take_ready());
        outbox.emit_all(truncations.into_iter().map(|(shard, slot)| Effect::Truncate(shard, slot)));
        outbox.emit_all(self.loads.begin().into_iter().map(|(shard, page)| Effect::LoadPage(shard, page)));
        outbox.emit_all(deltas.into_iter().map(|(shard, delta)| Effect::Checkpoint(shard, delta)));
    }
}
