//! Ends a turn: steps every replica that has new input, and collects the effects.
//!
//! The phases of [`Host::finish_turn`] are ordered by what each needs from those before it. The driver carries out the effects in another
//! order, which [`Phase`](crate::effect::Phase) gives.

use super::Host;
use crate::cheers;
use crate::clients::streams::Sources;
use crate::clock::{Mono, Now};
use crate::effect::{Effect, LogRead, Reader};
use crate::error::HostError;
use crate::outbox::{Class, frames};
use paxos::{Message, NodeId, Record};
use placement::ShardId;
use primitives::{FeatureLevel, Millis};
use shard::game::Outcome;
use shard::{EstateRounds, Origin, Replica, StepContext};
use wire::audit::Sampled;
use wire::cheers::CheerMessage;
use wire::peer::{Frame, PeerMessage};
use wire::{AnswerBody, Receipt};

/// The replicas of one prefetch. Thousands of them do not fit into the CPU's cache.
const PREFETCH_GROUP: usize = 8;

/// What a stepped replica has asked for that must wait until the other parts have seen the step.
#[derive(Debug, Default)]
struct FollowUps {
    snapshot_from: Option<NodeId>,
    wants_proof: bool,
}

impl Host {
    /// Steps every replica that has new input. Returns what the driver must do, in order.
    pub fn finish_turn(&mut self, now: Now) -> Vec<Effect> {
        self.prepare_steps(now);
        self.step_replicas(now);
        self.publish_state(now);
        self.emit_disk_effects(now.mono);
        self.emit_network_effects(now.mono);

        let effects = self.outbox.take_effects();
        if cfg!(debug_assertions) {
            self.check_turn_invariants(now.mono, &effects);
        }
        effects
    }

    /// Settles what the steps depend on: the time, the leases, and which replicas take one.
    fn prepare_steps(&mut self, now: Now) {
        self.clients.begin_turn();
        self.period.begin_turn(now);

        // A machine that was suspended may have outlived its leases, so no step may answer a read under them.
        if self.clock.has_diverged(now) {
            self.leadership.distrust_clock(now.mono);
            self.cluster.compare_clocks();
        }
        let detector = self.cluster.detector();
        let is_majority = 2 * detector.reachable().len() >= self.cluster.peers().len();
        self.clock.follow(now, detector.median_wall(now), detector.reachable_runs(), is_majority);

        // Replicas also need a step for a pre-vote that has waited for their split, and to evict pages.
        for (shard, (sender, number, pre_vote)) in self.membership.take_pre_votes(&self.replicas) {
            self.elector(now.mono).deliver(sender, shard, number, pre_vote);
        }
        self.disk.begin_turn(&mut self.replicas);
    }

    /// Steps replicas until none has input left. This is the only phase that proposes or applies slots.
    fn step_replicas(&mut self, now: Now) {
        // Steps run one at a time, because they share the host's parts. Most applying needs none of those, and can use the workers.
        self.replicas.apply_ahead();

        // Reads that the last turn's budget did not cover go first, or the shards with low ids would starve the others.
        let time = self.log_time(now);
        let mut budget = self.schedule.read_budget();
        for shard in self.schedule.take_over_budget() {
            self.replicas.untouch(shard);
            self.step(now, time, shard, &mut budget);
        }
        self.step_touched(now, time, &mut budget);

        // Only now is it known whether this turn proposes, and so has frames and a sync that the deferred items can share.
        if self.period.try_early_round(now.mono) {
            self.begin_background_round();
            self.step_touched(now, time, &mut budget);
        }
        self.alarms.finish_turn(now.mono, time, &self.replicas, &mut self.outbox);
    }

    /// Shows the state that the steps have left to clients, to the node's copy of the access list, and to probing peers.
    fn publish_state(&mut self, now: Now) {
        // Pushes follow cheers, because they show the cheers, and share the frames of the connections that get an answer.
        self.finish_cheers(now.mono);
        self.push_updates(now);

        let directory = self.replicas.get(self.routing.directory_shard()).and_then(|replica| replica.state().game());
        self.access.finish_turn(directory.map(shard::game::Game::access), &mut self.outbox);
        if self.access.poll_deletion() {
            let swept = self.replicas.among(self.leadership.leads()).filter(|(_, replica)| replica.sweeps());
            self.sweeper.request(swept.map(|(shard, _)| shard));
        }

        // Followers bound their staleness by a reply's watermarks, so those must cover every write that the steps have answered.
        self.leadership.answer_probes(now, &mut self.cluster, &self.replicas, &mut self.outbox);
    }

    /// Closes the turn's one write to the log, and emits all else that must be stored or loaded.
    fn emit_disk_effects(&mut self, now: Mono) {
        // A part of a snapshot is staged before its shard is left, so that leaving deletes it.
        self.emit_snapshot_effects();
        self.membership.finish_turn(&mut self.disk, &mut self.outbox);

        // The write is closed after the joins have added their records. It begins in this turn if any effect precedes it, since that effect
        // might overtake a record. The cluster's effects and the answers follow it, so that they do not cost a sync.
        self.disk.finish_turn(now, &mut self.replicas, &mut self.outbox);
        self.cluster.set_memory(self.disk.memory().state(self.is_disk_full()));
        self.cluster.finish_turn(&mut self.outbox);
    }

    /// Sends the answers, and packs the frames. It comes last, because every other phase may queue a message for a peer.
    fn emit_network_effects(&mut self, now: Mono) {
        // A hedge that is due releases a deferred Accept into this turn's frames.
        self.replication.finish_turn(now, &self.period, &self.replicas, &mut self.outbox);
        self.answer_relays(now);
        self.outbox.emit(Effect::SendAnswers);
        self.emit_frames();
    }

    fn begin_background_round(&mut self) {
        self.replication.flush_early(&mut self.replicas, &self.outbox);

        while let Some(shard) = self.schedule.poll_deferred(self.period.flush()) {
            if let Some(replica) = self.replicas.touch(shard) {
                replica.end_deferral();
            }
        }
    }

    /// A message to another shard on this node touches that shard, so this repeats until none is left.
    fn step_touched(&mut self, now: Now, time: Millis, budget: &mut usize) {
        while let touched = self.replicas.take_touched()
            && !touched.is_empty()
        {
            for group in touched.chunks(PREFETCH_GROUP) {
                self.replicas.prefetch(group);
                for &shard in group {
                    self.step(now, time, shard, budget);
                }
            }
        }
    }

    /// Steps one replica, takes its output, and shows it to the other parts.
    fn step(&mut self, now: Now, time: Millis, shard: ShardId, budget: &mut usize) {
        self.steps += 1;
        let Self { cluster, leadership, replicas, schedule, disk, cheers, .. } = self;
        leadership.note_step(shard);
        let Some(replica) = replicas.get_mut(shard) else { return };
        // Only reads need the lease, and most steps have none.
        let has_reads = replica.waiting_reads() + replica.watchers() > 0;
        let context = StepContext {
            now: now.mono,
            background_round: self.period.background_round(),
            lease: has_reads.then(|| leadership.lease_until(shard, replica)).flatten(),
            proven: &|applied| leadership.freshness().proven(shard, applied),
            cluster: cluster.upgrade().cluster(),
            rules: cluster.roster().rules.as_deref(),
            cheers: if cheers.is_empty() { None } else { Some(&|rect| cheers.within(rect)) },
            access: Some(self.access.list()),
            estate_rounds: self.estate_interval.map(|interval| EstateRounds { interval, map: self.routing.map() }),
        };
        let may_propose = !disk.writes().is_behind();
        let had_budget = *budget > 0;

        if replica.is_handing_over() {
            // The successor may be a spare voter.
            self.outbox.release_deferred(|_| true);
        }
        // A deferred Accept carries the watermark for free.
        replica.flush_watermark(&|node| self.outbox.defers(node, shard));
        replica.step(time, may_propose, &context, budget);
        self.clock.observe(now.mono, replica.state().log_time());

        // No message will wake a replica whose work waits for the next turn's budget or for the disk, so the schedule must.
        if replica.is_over_read_budget() {
            schedule.note_over_budget(shard, had_budget);
        }
        if !may_propose && replica.has_queued() {
            schedule.stall(shard);
        }

        // All output is taken before `note_step`, which removes a replica that has left its shard.
        let leader = replica.leader();
        let messages: Vec<_> = std::iter::from_fn(|| replica.poll_shard_message()).collect();
        let follow_ups = self.take_replica_effects(now.mono, shard);
        self.note_step(now, shard);

        if let Some(from) = follow_ups.snapshot_from.filter(|_| !self.installer.is_installing(now.mono, shard)) {
            self.snapshots.fetch(shard, from);
        }
        if let Some(leader) = leader.filter(|_| follow_ups.wants_proof) {
            self.leadership.probe_now(now, leader, false, &mut self.cluster, &mut self.outbox);
        }
        for message in messages {
            self.route(now.mono, message);
        }

        if cfg!(debug_assertions) {
            self.check_step_invariants(shard);
        }
    }

    fn push_updates(&mut self, clocks @ Now { mono: now, .. }: Now) {
        if self.clients.streams().is_idle() {
            return;
        }

        let is_following = !self.drops_writes(now);
        let Self { clients, cluster, leadership, replicas, schedule, cheers, .. } = self;
        let context = StepContext {
            cheers: if cheers.is_empty() { None } else { Some(&|rect| cheers.within(rect)) },
            access: Some(self.access.list()),
            ..StepContext::at(now)
        };
        // Without a bound, subscribers move at their next heartbeat, and do not wait until the replica lags by seconds.
        let freshness = |shard, replica: &Replica| {
            let receipt = leadership.pushed_receipt(now, shard, replica);
            Receipt { bound_ms: receipt.bound_ms.filter(|_| is_following), ..receipt }
        };
        let mut sources = Sources::new(cluster.founding().seed, replicas, &context, &freshness);
        clients.push_with_answers(now);
        for (conn, push) in clients.streams_mut().take_pushes(clocks, &mut sources, schedule.read_budget()) {
            clients.answer(Origin { conn, id: 0 }, AnswerBody::Push(Box::new(push)));
        }

        for shard in sources.into_loading() {
            self.take_replica_effects(now, shard);
        }
    }

    fn take_replica_effects(&mut self, now: Mono, shard: ShardId) -> FollowUps {
        let mut follow_ups = FollowUps::default();
        let Self { replicas, disk, clients, outbox, controller, cluster, sampler, cheers, .. } = self;
        let Some(replica) = replicas.get_mut(shard) else { return follow_ups };
        while let Some(effect) = replica.poll_effect() {
            match effect {
                shard::Effect::Persist { record, token } => {
                    // No client waits for a vote on a slot that is chosen already, so that vote needs no sync of its own.
                    let is_chosen = matches!(record, Record::Accept { slot, .. } if slot <= replica.paxos().chosen());
                    disk.persist(shard, record, token, !is_chosen);
                }
                shard::Effect::Send { to, configuration, message, after } => {
                    // What another region lacks would be lost with this one.
                    let is_deferred = cluster.other_region(to).is_none()
                        && self.replication.try_defer(now, (shard, replica), to, &message);
                    let message = PeerMessage::Paxos { shard, configuration, message };
                    match after {
                        // The record that the message waits for came earlier in this queue, so the disk has been given it.
                        Some(_) => disk.send_when_durable(to, message),
                        None if is_deferred => outbox.defer(to, message),
                        None => outbox.send(to, message),
                    }
                }
                shard::Effect::Answer { conn, answer, until } => {
                    if let AnswerBody::Applied { outcome: Outcome::Done { field, .. }, receipt } = &answer.body
                        && sampler.wants_write(now)
                    {
                        let write = Sampled::Write(receipt.slot);
                        outbox.emit(sampler.sample(now, cluster, (shard, replica), write, field.field));
                    }
                    clients.push_answer(conn, answer, until);
                }
                shard::Effect::CheerDecided(to, cheer, decision) if to == cluster.me() => {
                    cheers.handle_decided(now, cheer, decision);
                }
                shard::Effect::CheerDecided(to, cheer, decision) => {
                    cheers::send(outbox, to, CheerMessage::Decided(cheer, decision));
                }
                shard::Effect::Annotated(field) => clients.streams_mut().note_annotation(shard, field),
                shard::Effect::RecordsChanged(records) => clients.streams_mut().note_records(shard, &records),
                shard::Effect::LoadPage(page) => disk.load(shard, page),
                shard::Effect::ReadLog { to, after, through } => {
                    outbox.emit(Effect::ReadLog(LogRead { shard, to: Reader::Peer(to), after, through }));
                }
                shard::Effect::Proposed { items } => {
                    self.period.note_proposal();
                    outbox.emit(Effect::Proposed(items));
                }
                shard::Effect::Unreadable { slot, why } => {
                    outbox.emit(Effect::Fail(HostError::Unreadable { shard, slot, why }));
                }
                shard::Effect::WantSnapshot { from } => follow_ups.snapshot_from = Some(from),
                shard::Effect::WantFresh => follow_ups.wants_proof = true,
                shard::Effect::OrderFinished => controller.note_ordered(),
                shard::Effect::OrderApplied { order, job } => outbox.emit(Effect::OrderApplied(order, job)),
            }
        }
        follow_ups
    }

    /// Shows a stepped replica to every part that keeps state per replica.
    fn note_step(&mut self, now: Now, shard: ShardId) {
        let Some(replica) = self.replicas.get_mut(shard) else { return };
        self.cluster.note_log_level(replica.state().level());
        self.clients.note_step(shard, replica);
        self.alarms.note_step(shard, replica);
        if replica.poll_sweep() {
            self.sweeper.request([shard]);
        }
        let needs_retry = replica.is_handing_over()
            || !self.leadership.missing_acks(now.mono, shard, replica, &self.cluster).is_empty();
        let is_reachable = |node| self.cluster.is_reachable(now.mono, node);
        self.schedule.note_step(now.mono, (shard, replica), needs_retry, &is_reachable);
        self.replication.note_step(shard, replica.wants_flush(&is_reachable));
        self.disk.note_step(now.mono, shard, replica, self.snapshots.needed(shard));

        // Checking the members and the merges may remove the replica, so both follow every part that would keep state for it. The children
        // of a split are collected first, because their parent must not leave before they are stored.
        let (membership, mut cx) = self.membership();
        membership.collect_children(shard, &mut cx);
        self.elector(now.mono).check_leader(shard);
        let (membership, mut cx) = self.membership();
        membership.check_members(now.mono, shard, &mut cx);
        membership.advance_merges(now.mono, shard, &mut cx);
    }

    fn emit_snapshot_effects(&mut self) {
        let (parts, effects) = self.snapshots.take_output();
        self.outbox.emit_all(effects);
        for (to, message) in parts.into_iter().filter(|(to, _)| self.cluster.vetting().accepts(*to)) {
            let (epoch, incarnation) = (self.leadership.grants().epoch(to), self.cluster.incarnations().own());
            self.outbox.emit(Effect::SendPart(to, Frame { epoch, incarnation, messages: vec![message] }));
        }
    }

    /// Packs each peer's messages into frames, without those that the peer may not get or cannot read.
    fn emit_frames(&mut self) {
        let is_handshake = |message: &PeerMessage| Class::of(message) == Class::Handshake;
        for (node, mut messages) in self.outbox.take_messages() {
            if !self.cluster.vetting().accepts(node) {
                messages.retain(is_handshake);
                if messages.is_empty() {
                    continue;
                }
            }
            messages.retain(|message| !self.is_void_ack(message));
            let reads = self.cluster.upgrade().reads(node);
            if reads < FeatureLevel::NEWEST {
                let speaks = self.cluster.vetting().speaks(node).max(reads);
                messages.retain(|message| message.since() <= if is_handshake(message) { speaks } else { reads });
            }
            let frames = frames(self.leadership.grants().epoch(node), self.cluster.incarnations().own(), messages);
            self.outbox.emit_all(frames.into_iter().map(|frame| Effect::Send(node, frame)));
        }
    }

    /// Whether `message` is an acknowledgement that must not leave. A frame names the current epoch, so it must not acknowledge a ballot
    /// that this node no longer follows. Acknowledgements are also withheld until a merged shard's state is installed, since other
    /// members could otherwise leave in the belief that this node has it.
    fn is_void_ack(&self, message: &PeerMessage) -> bool {
        let PeerMessage::Paxos { shard, message: Message::Ack { ballot, .. }, .. } = message else { return false };
        let Some(replica) = self.replicas.get(*shard) else { return true };
        replica.awaited_merge().is_some() || !replica.paxos().follows(*ballot)
    }
}
