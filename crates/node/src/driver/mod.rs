//! The turn: hand the host what has arrived, and carry out what it asks for, in the order it asks for.

use crate::clients::{Clients, Received, greet};
use crate::clock;
use crate::error::NodeError;
use crate::log_thread::{LogDone, LogJob, LogThread};
use crate::old_clients::OldClients;
use crate::own_gateway;
use crate::page_thread::{PageDone, PageJob, PageThread};
use crate::ready::{Data, Ready};
use crate::telemetry::{Ask, Disk, Telemetry};
use gateway::NodeTap;
use host::{Doubt, Host, Mono, Turn};
use paxos::NodeId;
use placement::Membership;
use shard::ConnId;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::Reserve;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};
use transport::{Event, EventReceiver, Transport};
use wire::codec;
use wire::peer::Frame;
use wire::{Answer, AnswerBody, Refusal, RequestBody};
use world::FeatureLevel;

mod notes;
mod open;
mod order_log;
mod refusals;
mod roster;
#[cfg(test)]
mod tests;
pub use open::LET_GO;

/// The most events taken in one turn.
const EVENTS: usize = 1_024;
/// The most answers, and fields in them, that share a frame.
const FRAME_FIELDS: usize = 4_096;
/// The interval between two upkeeps of the metrics, in microseconds.
const UPKEEP_EVERY: u64 = 5_000_000;
/// The interval between two readiness checks, in microseconds; each looks at all shards.
const READY_EVERY: u64 = 200_000;
/// The interval between two attempts to free space on a full disk, in microseconds.
const RECLAIM_EVERY: u64 = 200_000;
/// How long a clean stop may write checkpoints.
const CHECKPOINT_GRACE: Duration = Duration::from_secs(4);
/// How long the gateway may take to end.
const GATEWAY_GRACE: Duration = Duration::from_secs(3);
/// How long a clean stop then lets queued frames reach the network.
const NETWORK_GRACE: Duration = Duration::from_millis(500);

/// One node, ready to run.
pub struct Node {
    host: Host,
    transport: Transport,
    events: EventReceiver,
    log: LogThread,
    log_done: mpsc::Receiver<LogDone>,
    pages: PageThread,
    page_done: mpsc::Receiver<PageDone>,
    clients: Clients,
    old_clients: OldClients,
    /// Clients that will be welcomed as soon as the node may do so.
    waiting: Vec<ConnId>,
    /// The gateway, until it is started.
    gateway: Option<own_gateway::Waiting>,
    /// The gateway's subscriptions, and the way to report changes to it.
    tap: NodeTap,
    ready: Arc<Ready>,
    /// How long the node announces that it will stop before it does.
    drain: Duration,
    /// The data directory's small files. It is held until the node has ended, so that no other process uses it.
    notes: notes::Notebook,
    data: Data,
    reserve: Reserve,
    /// The length of this node's promises of support. Recorded, and then cleared, once no earlier promise can still stand.
    support: Option<Duration>,
    buffer: Vec<u8>,
    telemetry: Telemetry,
    /// Frames from peers that could not be decoded.
    garbled: u64,
    upkeep_at: Mono,
    ready_at: Mono,
    reclaim_at: Mono,
    /// Requests for the metrics.
    asked: mpsc::Receiver<Ask>,
}

impl Node {
    /// The address at which the node listens for QUIC.
    pub fn quic_addr(&self) -> std::io::Result<SocketAddr> {
        self.transport.local_addr()
    }

    /// Runs until `stop` completes, or until an error that the node must not survive.
    pub async fn run(mut self, stop: impl Future<Output = ()>) -> Result<(), NodeError> {
        let gateway = self.gateway.take().map(own_gateway::Waiting::start).transpose()?;
        let (ready, drain) = (self.ready.clone(), self.drain);
        let stop = async move {
            stop.await;
            ready.note_stop();
            sleep(drain).await;
        };
        let mut stop = std::pin::pin!(stop);
        let mut events = Vec::with_capacity(EVENTS);
        let mut result = loop {
            match self.turn(&mut events, stop.as_mut()).await {
                Ok(true) => {}
                Ok(false) => {
                    // Players can switch to another node while this one finishes.
                    if let Some(gateway) = &gateway {
                        gateway.stop();
                    }
                    break self.checkpoint().await;
                }
                Err(error) => break Err(error),
            }
        };
        let Self { transport, log, pages, notes, .. } = self;
        transport.shutdown("the node is stopping", NETWORK_GRACE).await;
        if matches!(
            result,
            Ok(()) | Err(NodeError::SetBack { .. } | NodeError::BeganOtherwise { .. } | NodeError::Removed { .. })
        ) {
            // Queued writes become durable; after a failure nothing more is written.
            log.stop();
            pages.stop();
            if let Err(error) = notes.stop() {
                result = Err(error.into());
            }
        }
        if let Some(gateway) = gateway {
            gateway.ended(GATEWAY_GRACE).await;
        }
        tracing::info!("stopped");
        result
    }

    /// Waits for something to do, and does it. Returns `false` if the node was told to stop.
    async fn turn(
        &mut self,
        events: &mut Vec<Event>,
        stop: std::pin::Pin<&mut impl Future<Output = ()>>,
    ) -> Result<bool, NodeError> {
        let tick = self.until_tick();
        // While the disk is behind, no new events are taken: the network's flow control holds the senders back.
        let behind = self.host.is_stalled() && !self.host.is_disk_full();
        let open = !behind && !self.notes.is_below(self.host.cluster_level());
        tokio::select! {
            done = self.log_done.recv() => self.log_done(done.ok_or(NodeError::Thread("log"))?)?,
            done = self.page_done.recv() => self.page_done(done.ok_or(NodeError::Thread("checkpoint"))?)?,
            done = self.notes.done() => self.notes_done(clock::now(), done?),
            _ = self.events.recv_many(events, EVENTS), if open => {}
            Some(ask) = self.asked.recv() => {
                let disk = Disk { reserve: self.reserve.bytes(), free: storage::free_bytes(&self.data.path) };
                let (survey, mut network) = (self.host.survey(clock::now()), self.transport.stats());
                network.bad_frames += self.garbled + self.clients.garbled();
                self.telemetry.answer(ask, &survey, network, self.clients.len(), disk);
            }
            Some(wish) = self.tap.next_request() => own_gateway::grant(&mut self.host, clock::now(), wish),
            () = sleep_until(tick) => {}
            () = stop => return Ok(false),
        }
        while let Ok(done) = self.log_done.try_recv() {
            self.log_done(done)?;
        }
        while let Ok(done) = self.page_done.try_recv() {
            self.page_done(done)?;
        }
        let now = clock::now();
        while let Some(wish) = self.tap.try_next_request() {
            own_gateway::grant(&mut self.host, now, wish);
        }
        self.look_at_disk(now)?;
        for event in events.drain(..) {
            self.event(now, event);
        }
        while let Some((conn, request)) = self.old_clients.take_due(now.mono) {
            self.host.handle_request(now, conn, request);
        }
        if now.mono >= self.host.next_tick() {
            self.host.handle_tick(now);
        }
        let turn = self.host.finish_turn(now);
        let waited = clock::now().mono.since(now.mono);
        self.telemetry.turn(&turn, Duration::from_micros(waited));
        self.carry_out(turn)?;
        if !self.waiting.is_empty() && self.host.may_welcome(now.mono) {
            for conn in std::mem::take(&mut self.waiting) {
                self.received(now, conn, Received::Greet);
            }
        }
        if now.mono >= self.ready_at {
            self.ready_at = now.mono.plus(READY_EVERY);
            self.ready.note(now.mono, &self.host, &self.data);
            self.transport.note_cluster_level(self.host.cluster_level());
            self.check_refusals()?;
        }
        if now.mono >= self.upkeep_at {
            self.upkeep_at = now.mono.plus(UPKEEP_EVERY);
            self.telemetry.upkeep();
            for (conn, late) in self.clients.overdue(now.mono) {
                self.received(now, conn, late);
            }
            // (This only spares the next start a wait, so it can be written once there is space.)
            if !self.host.in_quarantine(now.mono)
                && !self.host.is_disk_full()
                && let Some(support) = self.support.take()
            {
                self.notes.next().support = Some(support);
            }
        }
        // The network's tasks share this thread: let them deliver what has arrived in the meantime.
        tokio::task::yield_now().await;
        Ok(true)
    }

    fn event(&mut self, now: host::Now, event: Event) {
        match event {
            Event::PeerUp(node, key, reads) => {
                tracing::info!(peer = %node, level = reads.0, "connected");
                self.telemetry.add_peer(node);
                self.peer_up(now, node, key, reads);
            }
            Event::PeerDown(node) => tracing::info!(peer = %node, "disconnected"),
            Event::PeerFrame { from, frame } => {
                self.telemetry.frame_received(from, frame.len());
                match Frame::decode(&frame) {
                    Ok(frame) => self.peer_frame(now, from, frame),
                    Err(error) => {
                        self.garbled += 1;
                        tracing::warn!(peer = %from, %error, "frame dropped");
                    }
                }
            }
            Event::ClientUp { conn, remote } => {
                tracing::debug!(conn = conn.0, %remote, "client connected");
                self.clients.up(ConnId(conn.0), now.mono);
            }
            Event::ClientDown { conn } => {
                self.clients.down(ConnId(conn.0));
                self.old_clients.down(ConnId(conn.0));
            }
            Event::ClientFrame { conn, frame } => {
                let conn = ConnId(conn.0);
                let received = self.clients.receive(conn, &frame, now.wall);
                self.received(now, conn, received);
            }
        }
    }

    fn received(&mut self, now: host::Now, conn: ConnId, received: Received) {
        match received {
            Received::Greet if self.host.shut_out().is_some() => self.turn_away(conn),
            Received::Greet if !self.host.may_welcome(now.mono) => self.waiting.push(conn),
            Received::Greet => {
                let (nodes, reads) = (self.some_peers(conn), self.clients.reads(conn));
                let greeting = greet(wire::Welcome { nodes, ..self.host.welcome(now, reads) });
                self.send_to_client(conn, greeting);
                self.tell_read_levels(&[conn]);
            }
            Received::Requests(requests, _) if self.old_clients.must_reconnect(conn, &requests) => {
                self.transport
                    .close_client(transport::ConnId(conn.0), "the shards have changed: connect again to learn of them");
            }
            Received::Requests(mut requests, refused) => {
                self.telemetry.requested(now.mono, conn, &requests, refused.len());
                for answer in &refused {
                    self.telemetry.answered(now.mono, conn, answer);
                }
                if requests.iter().any(|request| matches!(request.body, RequestBody::Node)) {
                    let survey = self.host.survey(now);
                    self.host.note_figures(self.telemetry.figures(&survey, self.clients.len()));
                }
                let near = self.clients.near(conn).unwrap_or(self.data.node);
                self.host.count_demand(near, &requests);
                if self.clients.reads(conn) < FeatureLevel::LEVELLED {
                    let (map, seed) = (self.host.map(), self.host.founding().seed);
                    let intercept = |request| self.old_clients.intercept(now.mono, map, seed, conn, request);
                    requests = requests.into_iter().filter_map(intercept).collect();
                }
                for request in requests {
                    order_log::requested(&request.body);
                    self.host.handle_request(now, conn, request);
                }
                if !refused.is_empty() {
                    self.answer_all(conn, &refused);
                }
            }
            Received::Goodbye(greeting, reason) => {
                tracing::info!(conn = conn.0, reason, "client refused");
                self.send_to_client(conn, greeting);
                self.transport.close_client(transport::ConnId(conn.0), &reason);
            }
            Received::Close(reason) => {
                tracing::info!(conn = conn.0, reason, "client closed");
                self.transport.close_client(transport::ConnId(conn.0), &reason);
            }
        }
    }

    /// Without its reserve of disk space this node only finishes what it has begun, and cleans up, until there is space again.
    fn look_at_disk(&mut self, now: host::Now) -> Result<(), NodeError> {
        let full = !self.reserve.is_held();
        if full != self.host.is_disk_full() {
            let data = self.data.path.display();
            if full {
                tracing::error!(%data, "the disk is full: this node decides nothing until there is space");
            } else {
                tracing::info!(%data, "there is space on the disk again");
            }
            self.host.handle_disk_full(now, full);
        }
        if full && now.mono >= self.reclaim_at {
            self.reclaim_at = now.mono.plus(RECLAIM_EVERY);
            self.submit_log(LogJob::Reclaim)?;
        }
        Ok(())
    }

    fn log_done(&mut self, done: LogDone) -> Result<(), NodeError> {
        match done {
            LogDone::Written(id, stats, took) => {
                self.telemetry.synced(took, stats);
                self.host.handle_reached(stats.reached);
                self.host.handle_written(id);
            }
            LogDone::Read(read, values) => self.host.handle_log_read(read, values),
            LogDone::Laggards(shards, pressed) => {
                for (shard, through) in shards {
                    self.host.handle_laggard(shard, through, pressed);
                }
            }
            LogDone::Failed(error) => return Err(error.into()),
        }
        Ok(())
    }

    fn page_done(&mut self, done: PageDone) -> Result<(), NodeError> {
        match done {
            PageDone::Committed(shard, slot) => {
                self.telemetry.checkpointed();
                self.host.handle_checkpointed(shard, slot);
            }
            PageDone::Split(shard, begins) => {
                tracing::info!(%shard, begins, "a shard was split: this one is new");
                self.host.handle_split(shard, begins);
            }
            PageDone::Merged(shard) => {
                tracing::info!(%shard, "a shard has ended: the one before it has what it had");
                self.host.handle_merged(shard);
            }
            PageDone::Loaded(shard, chunk, page) => {
                self.telemetry.chunk_loaded();
                self.host.handle_chunk(shard, chunk, page.as_deref())?;
            }
            PageDone::PartRead(read, found) => self.host.handle_part_read(&read, found),
            PageDone::Staged(shard, fits) => self.host.handle_staged(shard, fits),
            PageDone::Installed(shard, restored) => {
                let restored = restored.map_err(|source| host::HostError::Restore { shard, source })?;
                tracing::info!(%shard, installed = restored.is_some(), "a checkpoint has come from another node");
                self.host.handle_installed(shard, restored.map(|restored| *restored));
            }
            PageDone::Moved(moves) => {
                for (shard, membership) in &moves {
                    match membership {
                        Membership::Joined(configuration) => tracing::info!(%shard, configuration, "joined"),
                        Membership::Left(configuration) => tracing::info!(%shard, configuration, "left"),
                    }
                }
                self.host.handle_moved(&moves);
            }
            PageDone::Failed(error) => return Err(error.into()),
        }
        Ok(())
    }

    /// Carries out a turn. Frames go first, since Accepts go out before the leader's own write. Releases go before the write, since the
    /// write may be for a shard that was left and is now joined again. The rest comes last.
    fn carry_out(&mut self, turn: Turn) -> Result<(), NodeError> {
        if let Some(error) = turn.unreadable {
            return Err(error.into());
        }
        for (node, frame) in &turn.frames {
            frame.encode_into(&mut self.buffer);
            self.send_to_peer(*node);
        }
        for (node, why) in turn.refused {
            self.refuse_peer(node, why);
        }
        for (shard, slot) in turn.releases {
            self.submit_log(LogJob::Release(shard, slot))?;
        }
        if let Some(write) = turn.write {
            self.submit_log(LogJob::Write(write))?;
        }
        // Answers that rest on a lease are checked as late as possible.
        let leaving = clock::now().mono;
        for (conn, mut answers) in self.host.take_answers(leaving) {
            self.old_clients.note_turns(conn, &mut answers);
            for answer in &answers {
                self.telemetry.answered(leaving, conn, answer);
            }
            self.answer_all(conn, &answers);
            self.host.reuse_answers(answers);
        }
        if turn.map_changed {
            self.old_clients.outdate(self.clients.behind(FeatureLevel::LEVELLED));
        }
        self.tap.publish(turn.news);
        for read in turn.log_reads {
            self.submit_log(LogJob::Read(read))?;
        }
        for (shard, chunk) in turn.chunk_loads {
            self.submit_page(PageJob::Load(shard, chunk))?;
        }
        for (node, frame) in &turn.bulk {
            let frame = frame.encode();
            self.telemetry.frame_sent(*node, frame.len());
            if let Err(error) = self.transport.send_bulk(*node, frame) {
                // The node that needs the part asks again.
                tracing::debug!(peer = %node, %error, "part of a checkpoint dropped");
            }
        }
        if let Some(founding) = turn.founding {
            let otherwise = founding != *self.host.founding();
            self.notes.next().founding = Some(founding);
            if otherwise {
                return Err(NodeError::BeganOtherwise { data: self.data.path.clone() });
            }
        }
        self.notes.next().meetings.extend(turn.meetings);
        if let Some(levels) = turn.keep {
            self.notes.keep_levels(levels);
        }
        for (shard, slot, node) in turn.differing {
            tracing::error!(%shard, %slot, %node, "this replica's data differs from that node's: `icefarm admin verify --cluster` shows where");
        }
        for (order, job) in &turn.orders {
            order_log::applied(order, *job);
        }
        if let Some(roster) = turn.roster {
            self.follow_roster(roster)?;
        }
        if let Some(lives) = turn.lives {
            self.notes.keep_lives(lives);
        }
        if turn.trusted {
            tracing::info!(data = %self.data.path.display(), "this data was copied, and is the newest: no other node knows of more");
            self.data.copied = false;
            self.notes.next().trusted = true;
        }
        if let Some(Doubt::SetBack { by, .. }) = turn.set_back {
            self.notes.next().forget = Some(open::random_incarnation()?);
            return Err(NodeError::SetBack { data: self.data.path.clone(), node: self.data.node, by });
        }
        self.notes.write();
        for read in turn.part_reads {
            self.submit_page(PageJob::ReadPart(read))?;
        }
        for shard in turn.let_go {
            self.submit_page(PageJob::LetGo(shard))?;
        }
        for staging in turn.stagings {
            self.submit_page(PageJob::Stage(staging))?;
        }
        if !turn.memberships.is_empty() {
            self.submit_page(PageJob::Memberships(turn.memberships))?;
        }
        if !turn.gone.is_empty() {
            self.submit_page(PageJob::Drop(turn.gone))?;
        }
        for (shard, cut) in turn.cuts {
            self.submit_page(PageJob::Cut(shard, cut))?;
        }
        Ok(())
    }

    fn send_to_peer(&mut self, node: NodeId) {
        let frame = bytes::Bytes::copy_from_slice(&self.buffer);
        self.telemetry.frame_sent(node, frame.len());
        match self.transport.send(node, frame) {
            Err(error @ transport::SendError::TooLarge { .. }) => {
                tracing::error!(peer = %node, %error, "frame dropped: this is a bug");
            }
            // A peer that is gone, or does not keep up, asks again when it is back.
            Err(error) => tracing::trace!(peer = %node, %error, "frame dropped"),
            Ok(()) => {}
        }
    }

    /// Sends answers; they share a frame as long as they fit, and a large view has one of its own. An answer that the client's program
    /// cannot read is replaced by a refusal that it can.
    fn answer_all(&mut self, conn: ConnId, answers: &[Answer]) {
        let reads = self.clients.reads(conn);
        if reads < FeatureLevel::NEWEST && answers.iter().any(|answer| answer.body.since() > reads) {
            let answers: Vec<Answer> = answers.iter().map(|answer| readable(answer, reads)).collect();
            return self.answer_in_frames(conn, &answers);
        }
        self.answer_in_frames(conn, answers);
    }

    fn answer_in_frames(&mut self, conn: ConnId, answers: &[Answer]) {
        let weight = |answer: &Answer| match &answer.body {
            AnswerBody::Read { reply, .. } => reply.fields().max(1),
            _ => 1,
        };
        let (mut from, mut sum) = (0, 0);
        for (at, answer) in answers.iter().enumerate() {
            let next = weight(answer);
            if at > from && sum + next > FRAME_FIELDS {
                self.answer(conn, &answers[from..at]);
                (from, sum) = (at, 0);
            }
            sum += next;
        }
        if from < answers.len() {
            self.answer(conn, &answers[from..]);
        }
    }

    fn answer(&mut self, conn: ConnId, answers: &[Answer]) {
        codec::encode_into(answers, &mut self.buffer);
        let frame = bytes::Bytes::copy_from_slice(&self.buffer);
        self.send_to_client(conn, frame);
    }

    fn send_to_client(&self, conn: ConnId, frame: bytes::Bytes) {
        // A client that has gone needs no answer; one that does not read has been disconnected.
        if let Err(error) = self.transport.send_client(transport::ConnId(conn.0), frame) {
            tracing::debug!(conn = conn.0, %error, "answer dropped");
        }
    }

    fn submit_log(&self, job: LogJob) -> Result<(), NodeError> {
        if self.log.submit(job) { Ok(()) } else { self.thread_ended("log") }
    }

    fn submit_page(&self, job: PageJob) -> Result<(), NodeError> {
        if self.pages.submit(job) { Ok(()) } else { self.thread_ended("checkpoint") }
    }

    /// A thread that has ended has usually reported why: then the next look at its results returns the error.
    fn thread_ended(&self, which: &'static str) -> Result<(), NodeError> {
        if self.log_done.is_empty() && self.page_done.is_empty() { Err(NodeError::Thread(which)) } else { Ok(()) }
    }

    fn until_tick(&self) -> Instant {
        let tick = self.host.next_tick();
        let wait = self.old_clients.next_due().map_or(tick, |due| due.min(tick)).since(clock::now().mono);
        Instant::now() + Duration::from_micros(wait)
    }

    /// Writes checkpoints, which makes the next start short.
    async fn checkpoint(&mut self) -> Result<(), NodeError> {
        // This way another node leads at once, instead of missing this one first.
        self.host.step_down(clock::now());
        self.host.checkpoint_all();
        self.notes.next().last_lives = Some(self.host.lives().clone());
        let turn = self.host.finish_turn(clock::now());
        self.carry_out(turn)?;
        // Nobody is heard any more. Who knows that asks another node at once.
        for conn in self.clients.all() {
            self.transport.close_client(transport::ConnId(conn.0), "the node is stopping");
        }
        self.tap.close();
        let deadline = Instant::now() + CHECKPOINT_GRACE;
        loop {
            let turn = self.host.finish_turn(clock::now());
            self.carry_out(turn)?;
            if !self.host.is_checkpointing() {
                return Ok(());
            }
            tokio::select! {
                done = self.page_done.recv() => self.page_done(done.ok_or(NodeError::Thread("checkpoint"))?)?,
                done = self.log_done.recv() => self.log_done(done.ok_or(NodeError::Thread("log"))?)?,
                done = self.notes.done() => self.notes_done(clock::now(), done?),
                () = sleep_until(deadline) => {
                    tracing::warn!("stopping before all checkpoints are written: the next start replays more of the log");
                    return Ok(());
                }
            }
        }
    }
}

/// The answer, or a refusal in its place if a client that reads only up to `reads` cannot read it.
fn readable(answer: &Answer, reads: FeatureLevel) -> Answer {
    let since = answer.body.since();
    if since <= reads {
        return answer.clone();
    }
    if let AnswerBody::Refused(refusal) = &answer.body {
        let body = AnswerBody::Refused(refusal.plain());
        if body.since() <= reads {
            return Answer { id: answer.id, body };
        }
    }
    let reason = format!("your program does not read the answer: use version {} or later", since.first_version());
    Answer { id: answer.id, body: AnswerBody::Refused(Refusal::Invalid { reason }) }
}
