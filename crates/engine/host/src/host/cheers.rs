//! Connects the outbox of cheers to clients, peers and replicas.

use super::Host;
use crate::cheers::{self, Resolution, Resolved, Stores};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::ShardInfo;
use primitives::{Bucket, Cheer, FeatureLevel, Rect};
use shard::{Origin, Replica};
use wire::cheers::{CheerDecision, CheerMessage};
use wire::{AnswerBody, Cheered, Durability, Refusal};

impl Host {
    /// The write of [`Effect::StoreCheers`](crate::Effect::StoreCheers) has ended. It is `durable` unless the disk was full.
    pub fn handle_cheers_stored(&mut self, durable: bool) {
        self.cheers.handle_stored(durable, &mut self.outbox);
    }

    /// How many undecided cheers depend on this node's disk.
    pub fn held_cheers(&self) -> usize {
        self.cheers.held()
    }

    /// Takes a client's cheer.
    pub(super) fn handle_cheer(&mut self, now: Mono, origin: Origin, cheer: Cheer) -> Result<(), Refusal> {
        let (level, needs) = (self.cluster.upgrade().cluster(), FeatureLevel::THIRD);
        if level < needs {
            let reason =
                format!("cheers take feature level {needs}, the cluster is at {level}: finish the upgrade first");
            let is_near = self.cluster.upgrade().is_near(needs);
            return Err(if is_near {
                Refusal::Overloaded { retry_after_ms: 100 }
            } else {
                Refusal::Invalid { reason }
            });
        }
        self.cheers.accept(now, origin, cheer, self.next_hop(now, cheer).is_some())?;
        self.forward_cheer(now, cheer, self.cluster.me(), true);
        Ok(())
    }

    pub(super) fn handle_cheer_message(&mut self, now: Mono, from: NodeId, message: CheerMessage) {
        match message {
            // A sender without a replica has to guess the leader, so the first receiver passes the cheer on.
            CheerMessage::Forward(cheer, origin) => self.forward_cheer(now, cheer, origin, from == origin),
            CheerMessage::Decided(cheer, decision) => self.cheers.handle_decided(now, cheer, decision),
            CheerMessage::Copy(cheer) if self.may_store_cheers(now) => {
                self.cheers.accept_copy(from, cheer, &mut self.outbox);
            }
            CheerMessage::Copy(_) => {}
            CheerMessage::Copied(cheer) => self.cheers.handle_copied(from, cheer),
        }
    }

    /// Forwards a window of the outbox again.
    pub(super) fn retry_cheers(&mut self, now: Mono) {
        for cheer in self.cheers.retry(self.disk.is_writable(now)) {
            self.forward_cheer(now, cheer, self.cluster.me(), true);
        }
    }

    /// Runs the outbox's timers, and answers its clients.
    pub(super) fn finish_cheers(&mut self, now: Mono) {
        if self.cheers.next_tick().is_some_and(|at| at <= now) {
            let stores = self.cheer_stores(now);
            self.cheers.expire(now, stores, &mut self.outbox);
        }
        for Resolved { cheer, clients, resolution } in self.cheers.finish_turn(&mut self.outbox) {
            // Like readers, subscribers see the cheers in the outbox.
            let shard = self.shard_of(cheer).shard;
            self.clients.streams_mut().note_annotation(shard, cheer.field);

            let answer = self.cheer_answer(cheer, resolution);
            for client in clients {
                self.clients.answer(client, answer.clone());
            }
        }
    }

    /// Offers a cheer from the outbox of `origin` to the local replica and, if it `may_hop`, sends it towards the leader.
    fn forward_cheer(&mut self, now: Mono, cheer: Cheer, origin: NodeId, may_hop: bool) {
        if let Some(next) = self.next_hop(now, cheer).filter(|next| may_hop && *next != self.cluster.me()) {
            cheers::send(&mut self.outbox, next, CheerMessage::Forward(cheer, origin));
        }
        if let Some(replica) = self.replicas.touch(self.shard_of(cheer).shard) {
            replica.handle_cheer(origin, cheer);
        }
    }

    /// The leader of the cheer's shard if it can be reached, or else another voter that can.
    fn next_hop(&self, now: Mono, cheer: Cheer) -> Option<NodeId> {
        let (info, me) = (self.shard_of(cheer), self.cluster.me());
        let is_reachable = |node: &NodeId| *node != me && self.cluster.is_reachable(now, *node);
        let leader = self.replicas.get(info.shard).and_then(Replica::leader);
        leader.filter(|leader| *leader == me || is_reachable(leader)).or_else(|| {
            let voters: Vec<NodeId> = info.voters.iter().copied().filter(is_reachable).collect();
            voters.get(self.guess() % voters.len().max(1)).copied()
        })
    }

    fn shard_of(&self, cheer: Cheer) -> &ShardInfo {
        self.routing.map().shard_of(Bucket::of_chunk(self.cluster.founding().seed, cheer.field.chunk()))
    }

    /// A node without replicas stores no cheers. So once the controller has seen it without both, it can be removed.
    fn may_store_cheers(&self, now: Mono) -> bool {
        self.replicas.len() > 0 && self.disk.is_writable(now) && self.cluster.upgrade().data() >= FeatureLevel::THIRD
    }

    /// The copy goes to the nearest peer. If it is the only one, it goes to a voter, which is sure to have a replica.
    fn cheer_stores(&self, now: Mono) -> Stores {
        let here = self.may_store_cheers(now);
        let votes = |peer: &NodeId| self.routing.map().shards().iter().any(|info| info.voters.contains(peer));
        let distance =
            |peer: &NodeId| (!here && !votes(peer), self.cluster.detector().round_trip(*peer).unwrap_or(Micros::MAX));
        let reachable = self.cluster.peers().iter().copied().filter(|peer| self.cluster.is_reachable(now, *peer));
        Stores { here, peer: reachable.min_by_key(distance) }
    }

    fn cheer_answer(&self, cheer: Cheer, resolution: Resolution) -> AnswerBody {
        let cheered = |durability, count| AnswerBody::Cheered(Cheered::new(self.cluster.me(), durability, count));
        match resolution {
            Resolution::Decided(CheerDecision { count: Some(count), receipt }) => {
                cheered(Durability::Decided(receipt.shard, receipt.slot), count)
            }
            Resolution::Decided(CheerDecision { count: None, .. }) => {
                let reason = format!("the land around {} has as many cheers as it can hold", cheer.field);
                AnswerBody::Refused(Refusal::Invalid { reason })
            }
            Resolution::Stored(durability) => {
                let undecided = Rect::new(cheer.field, 1, 1).map(|rect| self.cheers.within(rect)).unwrap_or_default();
                let game = self.replicas.get(self.shard_of(cheer).shard).and_then(|replica| replica.state().game());
                cheered(durability, game.and_then(|game| game.cheers_of(cheer.field, &undecided)).unwrap_or(0).max(1))
            }
            Resolution::NotStored if self.is_disk_full() => AnswerBody::Refused(Refusal::DiskFull),
            Resolution::NotStored => AnswerBody::Refused(Refusal::Overloaded { retry_after_ms: 100 }),
        }
    }
}
