//! Read-only views of a replica, for the host's scheduling, its reports and its metrics.

use super::Replica;
use crate::clock::{Micros, Mono};
use crate::context::StepContext;
use crate::game::Game;
use crate::reads::proven_age;
use crate::state::State;
use paxos::{NodeId, Slot};
use primitives::Bucket;
use std::hint::black_box;
use wire::{Checksum, Level, Receipt, ReplicaReport};

impl Replica {
    /// The node that this replica is on.
    pub fn me(&self) -> NodeId {
        self.paxos.me()
    }

    /// Its Paxos replica.
    pub fn paxos(&self) -> &paxos::Replica {
        &self.paxos
    }

    /// The node that it takes for the leader.
    pub fn leader(&self) -> Option<NodeId> {
        self.paxos.leader().map(|ballot| ballot.node)
    }

    /// The last applied slot.
    pub fn applied(&self) -> Slot {
        self.machine.applied()
    }

    /// The replicated state.
    pub fn state(&self) -> &State {
        self.machine.state()
    }

    /// The shard's first and last bucket.
    pub fn buckets(&self) -> (Bucket, Bucket) {
        self.machine.buckets()
    }

    /// Whether this replica leads and has applied the genesis.
    pub fn is_serving(&self) -> bool {
        self.leadership.leads() && self.machine.game().is_some()
    }

    /// Checksums of recent slots, ascending. The last is that of the applied slot.
    pub fn checksums(&self) -> Vec<Checksum> {
        self.machine.checksums()
    }

    /// An estimate of the replica's memory, by kind.
    pub fn memory(&self) -> impl Iterator<Item = (&'static str, usize)> {
        let own = [
            ("replicas", size_of::<Self>()),
            ("log", self.paxos.tail_bytes()),
            ("queues", self.proposals.heap_bytes() + self.effects.heap_bytes() + self.reads.queue_bytes()),
            ("views", self.reads.view_bytes() + self.reads.change_bytes()),
        ];
        self.state().sizes().into_iter().map(|(kind, size)| (kind, size.bytes)).chain(own)
    }

    /// Reads a word of each part that every step reads, to bring it into the CPU's cache.
    #[inline]
    pub fn prefetch(&self) {
        let Self { paxos, machine, reads, .. } = self;
        black_box((paxos.is_leader(), paxos.chosen(), paxos.tail_bytes(), paxos.quorum().voters().first().copied()));
        black_box((machine.bytes_since_delta(), self.state().log_time(), self.chunk_bytes(), self.released()));
        black_box((self.is_handing_over(), self.waiting(), reads.watchers()));
    }

    /// Whether items wait for a batch.
    pub fn has_queued(&self) -> bool {
        self.queued() > 0
    }

    /// The time until which all of those items are deferred, if they are.
    pub fn deferred_until(&self, now: Mono) -> Option<Mono> {
        self.proposals.next_due(now).filter(|_| !self.proposals.has_undeferred())
    }

    /// How many items wait for a batch.
    pub fn queued(&self) -> usize {
        self.proposals.queued()
    }

    /// How many reads wait for a confirmation, for `apply` or for a chunk.
    pub fn waiting_reads(&self) -> usize {
        self.reads.waiting()
    }

    /// How many requests wait to be proposed or read. Watchers do not count.
    pub fn waiting(&self) -> usize {
        self.queued() + self.cross_shard.blocked() + self.waiting_reads()
    }

    /// How many watchers wait for a change.
    pub fn watchers(&self) -> usize {
        self.reads.watchers()
    }

    /// How many batches this replica has proposed, and how many items they had.
    pub fn batches(&self) -> (u64, u64) {
        self.proposals.totals()
    }

    /// When [`Replica::step`] is due even if nothing arrives: for a watcher, a deferred or blocked item, or a tick.
    pub fn next_step(&self, now: Mono) -> Option<Mono> {
        let deadlines = [
            self.reads.next_watch(),
            self.proposals.next_due(now),
            self.cross_shard.next_deadline(),
            self.next_tick(now),
        ];
        deadlines.into_iter().flatten().min()
    }

    /// Whether a read waits for a time-out or for a message from another node.
    pub fn awaits_proof(&self) -> bool {
        self.reads.awaits_proof()
    }

    /// Whether the last step left reads unanswered because the turn's budget of fields ran out.
    pub fn is_over_read_budget(&self) -> bool {
        self.reads.is_over_read_budget()
    }

    /// The receipt that an eventual read would get now.
    pub fn freshness(&self, context: &StepContext<'_>) -> Receipt {
        let (age, _) = proven_age(&self.paxos, self.applied(), context);
        self.machine.receipt(Level::Eventual, age.map(Micros::ceil_ms))
    }

    /// This replica's report about itself.
    pub fn report(&self) -> ReplicaReport {
        let (first, last) = self.machine.buckets();
        ReplicaReport {
            shard: self.machine.shard(),
            buckets: (first.0, last.0),
            leader: self.leader(),
            ballot: self.paxos.promised(),
            voters: self.paxos.quorum().voters().to_vec(),
            standbys: self.paxos.configuration().standbys.iter().copied().collect(),
            unheeded: Vec::new(),
            configuration: self.paxos.configuration().number,
            chosen: self.paxos.chosen(),
            applied: self.applied(),
            checkpointed: self.checkpointed(),
            fields: self.machine.game().map_or(0, Game::owned_fields),
        }
    }
}
