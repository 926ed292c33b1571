//! The simulator's driver for `host`: delivers frames, requests and disk completions to a node, and carries out its turns.

use super::{Cluster, Event, Packet};
use crate::clock::{Micros, SECOND};
use crate::coverage::{self, Role};
use crate::disk::{Completion, DiskError};
use crate::machine::{Machine, ReplicaChanges};
use crate::network::index;
use crate::releases;
use crate::stopwatch::Work;
use crate::trace;
use host::Host;
use paxos::{Message, NodeId};
use placement::Membership;
use wire::peer::{Frame, PeerMessage};

/// How long a log job waits before it retries a full disk.
const LOG_RETRY_INTERVAL: Micros = Micros::from_ms(200);
/// How long a page job waits before it retries a full disk.
const PAGES_RETRY_INTERVAL: Micros = SECOND;

impl Cluster {
    pub(super) fn handle_machine_event(&mut self, node: NodeId, event: Event) {
        let machine = &mut self.machines[index(node)];
        let Some(event) = machine.hold_if_paused(event) else { return };
        let (generation, now) = (machine.generation(), machine.now(self.now));
        let Some(host) = machine.host_mut() else {
            if matches!(event, Event::Frame(..)) {
                self.stats.lost_frames += 1;
            }
            return;
        };
        match event {
            Event::Frame(from, _, sent_over, packet) => {
                if !self.deliver(from, node, sent_over, packet) {
                    return;
                }
            }
            // The connection belonged to an earlier process.
            Event::Requests(_, _, conn, _) if !self.connections.is_served(conn) => return,
            Event::Requests(player, _, conn, requests) => {
                host.count_demand(conn, self.players[player].home(), &requests);
                for request in requests {
                    self.trace.note(self.now, || format!("p{player} -> {node}   {}", trace::request(&request)));
                    host.handle_request(now, conn, request);
                }
            }
            Event::Call(_, of, ..) | Event::OutboxDone(_, of, _) | Event::AuditCallEnded(_, of, ..)
                if of != generation =>
            {
                return;
            }
            Event::Call(_, _, conn, request) => {
                self.trace.note(self.now, || format!("op -> {node}   {}", trace::request(&request)));
                host.handle_request(now, conn, *request);
            }
            Event::OutboxDone(_, _, cheers) => self.store_cheers(node, cheers),
            Event::AuditCallEnded(_, _, call, result) => return self.complete_audit_call(node, call, *result),
            Event::Tick(_, of) => {
                if of != generation || !self.stopwatch.time(Work::Node, || machine.tick(self.now)) {
                    return;
                }
            }
            Event::Turn(_, of) => {
                if of == generation {
                    self.turn(node);
                }
                return;
            }
            Event::LogDone(_, of) | Event::PageDone(_, of) => {
                if of != generation {
                    return;
                }
                let (done, retry_after) = if matches!(event, Event::LogDone(..)) {
                    (machine.disk_mut().finish_log(), LOG_RETRY_INTERVAL)
                } else {
                    (machine.disk_mut().finish_page(), PAGES_RETRY_INTERVAL)
                };
                self.notice_full_disk(node);
                if matches!(done, Ok(Completion::Full)) {
                    self.stats.full_waits += 1;
                    return self.queue.schedule(self.now.plus(retry_after), event);
                }
                self.disk_done(node, done);
            }
            Event::Connect(..)
            | Event::Welcome(..)
            | Event::Disconnect(..)
            | Event::Answers(..)
            | Event::Act(_)
            | Event::Wake(_)
            | Event::CallEnded(..)
            | Event::Fault(_)
            | Event::Operate
            | Event::CheckRecovery
            | Event::CheckAdvice
            | Event::SampleHealth => unreachable!("{event:?} is not addressed to a machine"),
        }
        self.wake_machine(node);
    }

    /// Delivers a frame to a running node. Returns whether the node accepted it.
    fn deliver(&mut self, from: NodeId, to: NodeId, sent_over: u64, packet: Packet) -> bool {
        let mut frame = match packet {
            Packet::Values(frame) => frame,
            Packet::Bytes(bytes) => match Frame::decode(&bytes) {
                Ok(frame) => frame,
                Err(error) => {
                    self.oracle.report(self.now, "codec", error);
                    return false;
                }
            },
        };
        let connection = self.connection(from, to);
        let machine = &mut self.machines[index(to)];
        let reads = machine.levels().reads();
        if sent_over != connection {
            releases::drop_connection_state(&mut frame, reads);
        }
        if !machine.knows(from) {
            return false;
        }
        if let Some(message) = releases::unreadable_message(reads, &frame) {
            let what = format!("{from} sent {to} a message that its release cannot read: {message:?}");
            self.oracle.report(self.now, "feature levels", what);
            return false;
        }
        let now = machine.now(self.now);
        let Some(host) = machine.host_mut() else { return false };
        self.stats.frames += 1;
        self.digest.mix(u64::from(from.0) << 32 | u64::from(to.0) << 8 | frame.messages.len() as u64);
        for message in &frame.messages {
            let (kind, shard) = (coverage::kind(message), coverage::shard(message));
            let replica = shard.and_then(|shard| host.replica(shard)).map(shard::Replica::paxos);
            self.stats.received.0[kind][Role::of(replica) as usize] += 1;
            self.digest.mix(u64::from(shard.map_or(0, |shard| shard.0)) << 8 | kind as u64);
            match message {
                PeerMessage::Paxos { message, .. } => {
                    self.stats.messages += 1;
                    self.stats.gaps += u64::from(matches!(message, Message::Ack { gap: true, .. }));
                }
                PeerMessage::Pay { .. } => self.stats.payments += 1,
                _ => {}
            }
        }
        self.trace.note(self.now, || trace::frame(from, to, &frame));
        let is_report = frame.messages.iter().any(|message| matches!(message, PeerMessage::StatusReport(_)));
        let work = if is_report { Work::Controller } else { Work::Node };
        self.stopwatch.time(work, || host.handle_frame(now, from, frame));
        true
    }

    fn disk_done(&mut self, node: NodeId, done: Result<Completion, DiskError>) {
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let Some(host) = machine.host_mut() else { return };
        match done {
            Err(error) => self.store_failed(node, &error),
            Ok(Completion::Nothing | Completion::Full) => {}
            Ok(Completion::Written(id, reached)) => {
                host.handle_log_reached(reached);
                host.handle_written(id);
            }
            Ok(Completion::Read(read, values)) => {
                self.stats.log_reads += 1;
                host.handle_log_read(now, read, values);
            }
            Ok(Completion::Checkpointed(shard, slot)) => {
                self.stats.checkpoints += 1;
                self.trace.note(self.now, || format!("{node}         s{shard} checkpointed at {slot}"));
                host.handle_checkpointed(shard, slot);
                if self.plan.settings.trim_eagerly {
                    host.handle_laggard(shard, slot, true);
                }
            }
            Ok(Completion::Split(shard, slot, child, begins)) => {
                self.stats.checkpoints += 1;
                self.stats.splits += u64::from(begins);
                self.trace.note(self.now, || {
                    format!("{node}         s{shard} is split at {slot}, s{child} is new: {begins}")
                });
                host.handle_checkpointed(shard, slot);
                machine.split(child, slot, begins);
            }
            Ok(Completion::Merged(shard, slot, child)) => {
                self.stats.checkpoints += 1;
                self.stats.merged += 1;
                self.trace.note(self.now, || format!("{node}         s{child} is merged into s{shard} at {slot}"));
                host.handle_checkpointed(shard, slot);
                host.handle_merged(child);
            }
            Ok(Completion::Page(shard, wanted, page)) => {
                match wanted {
                    land::LazyPage::Chunk(_) => self.stats.chunk_loads += 1,
                    land::LazyPage::Journal(_) => self.stats.segment_loads += 1,
                    land::LazyPage::Activity(_)
                    | land::LazyPage::Inbox(..)
                    | land::LazyPage::Documents(_)
                    | land::LazyPage::Shared(_)
                    | land::LazyPage::Lines(_)
                    | land::LazyPage::Timers(_) => {
                        self.stats.row_loads += 1;
                    }
                }
                if let Err(error) = host.handle_page(shard, wanted, page.as_deref()) {
                    self.oracle.report(self.now, "storage", format!("{node}: {error}"));
                }
            }
            Ok(Completion::Scanned(pages)) => host.handle_scanned(now, pages.as_deref()),
            Ok(Completion::PartRead(read, found)) => {
                self.stats.parts += u64::from(found.is_some());
                host.handle_part_read(now, &read, found);
            }
            Ok(Completion::Staged(shard, fits)) => host.handle_staged(shard, fits),
            Ok(Completion::Installed(shard, stored)) => {
                if let Some(stored) = &stored {
                    self.stats.installed += 1;
                    self.trace.note(self.now, || {
                        format!("{node}         s{shard} installed a checkpoint at {}", stored.slot)
                    });
                }
                if let Err(error) = machine.installed(shard, stored.as_ref()) {
                    self.oracle.report(self.now, "storage", format!("{node}: {error}"));
                }
            }
            Ok(Completion::Moved(moves)) => {
                machine.moved(&moves);
                for (shard, membership) in moves {
                    match membership {
                        Membership::Joined(_) => self.stats.joins += 1,
                        Membership::Left(_) => self.stats.leaves += 1,
                    }
                    self.trace.note(self.now, || format!("{node}         s{shard} {membership:?}"));
                }
            }
        }
    }

    /// Has every running node checkpoint the shards that have changed.
    pub fn checkpoint_all(&mut self) {
        for node in self.plan.node_ids() {
            if let Some(host) = self.machines[index(node)].host_mut() {
                host.checkpoint_all();
                self.wake_machine(node);
            }
        }
    }

    /// Runs or schedules a turn for a node that has received input.
    pub(super) fn wake_machine(&mut self, node: NodeId) {
        if self.plan.settings.turn_delay == Micros(0) {
            return self.turn(node);
        }
        let machine = &mut self.machines[index(node)];
        if machine.schedule_turn() {
            let at = self.now.plus(Micros(self.random.between(1, self.plan.settings.turn_delay.0)));
            self.queue.schedule(at, Event::Turn(node, machine.generation()));
        }
    }

    fn turn(&mut self, node: NodeId) {
        let machine = &mut self.machines[index(node)];
        let Some(turn) = self.stopwatch.time(Work::Node, || machine.finish_turn(self.now)) else { return };
        self.stats.turns += 1;
        self.carry_out(node, turn);
        self.note_roster(node);
        let machine = &mut self.machines[index(node)];
        self.stats.truncated_turns += u64::from(machine.host().is_some_and(Host::is_over_read_budget));
        if let Some(at) = self.stopwatch.time(Work::Node, || machine.schedule_tick(self.now)) {
            self.queue.schedule(at, Event::Tick(node, machine.generation()));
        }
    }

    /// Retires the machines that the directory on `node` lists as removed.
    fn notice_removals(&mut self, node: NodeId) {
        let home = self.directory_shard();
        let Some(replica) = self.machines[index(node)].replica(home) else { return };
        let directory = replica.state().directory();
        let removed = self.member_machines().map(Machine::id).filter(|node| directory.was_removed(*node));
        for node in removed.collect::<Vec<_>>() {
            self.stats.removed += 1;
            self.trace.note(self.now, || format!("{node}         was removed from the directory"));
            self.machines[index(node)].retire();
            self.operator.forget(node);
            self.wake_operator();
        }
    }

    /// Reports a node's leases, applied slots and elections to the oracle and the counters.
    pub(super) fn observe(&mut self, node: NodeId) {
        let at = index(node);
        if self.plan.skips_idle_turns && !self.machines[at].has_stepped() {
            return;
        }

        self.oracle.check_leases(self.now, &self.machines, at);
        let ReplicaChanges { applied, elected } = self.machines[at].take_changes();
        if applied.iter().any(|(shard, ..)| *shard == self.directory_shard()) {
            self.notice_removals(node);
            self.check_directory(node);
        }
        for (shard, before, applied) in applied {
            self.trace.note(self.now, || format!("{node}         s{shard} applied {applied}"));
            self.digest.mix(applied.0 << 16 | u64::from(shard.0));
            self.stats.slots += self.oracle.on_applied(self.now, &self.machines, at, shard, before, applied);
        }
        if self.oracle.is_history_lost() {
            self.adopt_controllers_map();
        } else if self.oracle.map().version() != self.map.version() {
            self.map = self.oracle.map().clone();
        }
        for (shard, ballot) in elected {
            self.trace.note(self.now, || format!("{node}         s{shard} LEADS under {ballot}"));
            self.stats.elections += 1;
            self.oracle.on_elected(node, shard);
            *self.elections.entry(shard).or_default() += 1;
        }
    }

    /// The number of the current connection between two nodes. It changes whenever either node restarts.
    fn connection(&self, one: NodeId, other: NodeId) -> u64 {
        self.machines[index(one)].generation() + self.machines[index(other)].generation()
    }

    pub(super) fn send(&mut self, from: NodeId, to: NodeId, mut frame: Frame) {
        // The receiver is an intruder, which has no machine.
        if index(to) >= self.machines.len() {
            return;
        }
        let sabotage = self.plan.sabotage;
        sabotage.alter_frame(&mut frame);
        let mut forged = sabotage.forge(&frame);
        forged.incarnation = self.machines[index(to)].incarnation();
        if !forged.messages.is_empty() {
            let at = self.now.plus(2 * self.network.delay(&mut self.random, from, to));
            self.queue.schedule(at, Event::Frame(to, from, self.connection(from, to), Packet::Values(forged)));
        }
        let delivery = self.interceptor.on_frame(from, to, &frame);
        let pack = |frame: Frame| if self.plan.encode { Packet::Bytes(frame.encode()) } else { Packet::Values(frame) };
        let connection = self.connection(from, to);
        match self.network.delays(&mut self.random, delivery, from, to) {
            [None, _] => self.stats.lost_frames += 1,
            [Some(delay), None] => {
                self.queue.schedule(self.now.plus(delay), Event::Frame(from, to, connection, pack(frame)));
            }
            [Some(delay), Some(again)] => {
                self.stats.duplicated += 1;
                self.queue.schedule(self.now.plus(delay), Event::Frame(from, to, connection, pack(frame.clone())));
                // Like a client's own request, a forwarded one arrives at most once.
                frame.messages.retain(|message| !matches!(message, PeerMessage::Forward(_)));
                self.queue.schedule(self.now.plus(again), Event::Frame(from, to, connection, pack(frame)));
            }
        }
    }
}
