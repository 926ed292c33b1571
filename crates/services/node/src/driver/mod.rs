//! The node's event loop. Each turn delivers all pending inputs to the host, and then performs the host's effects in order.
//!
//! | module | what it holds |
//! |---|---|
//! | `open` | start-up and recovery |
//! | `client_io` | requests from clients, and their answers |
//! | `vitals` | the report on clocks, keys and services; the time that clients are told |
//! | `gateways` | the heartbeats of standalone gateways |
//! | `stored_settings` | the validation of stored settings, and their way from the roster to this process |
//! | `shortages` | the load and the memory |
//! | `disk_io` | jobs and results of the log and checkpoint threads |
//! | `effects` | carrying out a turn's effects |
//! | `metadata` | metadata updates, and the work that waits for them |
//! | `roster`, `peer_admission` | which nodes are peers, and which are refused |
//! | `audit_log`, `operator_changes` | operators' changes: lines in the node's log, and entries in the cluster's audit log |

use crate::client_sessions::{ClientSessions, Received, Session};
use crate::clock::{self, micros};
use crate::error::NodeError;
use crate::gateway_registry::GatewayRegistry;
use crate::gateway_setup::{GATEWAY_GRACE, PendingGateway};
use crate::hint_file::HintFile;
use crate::history_relay::HistoryRelay;
use crate::keys::KeyKeeper;
use crate::legacy_clients::LegacyClients;
use crate::load_monitor::LoadMonitor;
use crate::log_thread::{LogDone, LogThread};
use crate::page_thread::{PageDone, PageThread};
use crate::peer_addresses::PeerAddresses;
use crate::process_registry::ProcessRegistry;
use crate::readiness::{DataInfo, NodeReadiness};
use crate::services::Services;
use crate::telemetry::{Disk, Scrape, Telemetry};
use auth::Gate;
use futures_util::future::LocalBoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt};
use gateway::NodeTap;
use host::{Host, Mono};
use memory_guard::MemoryGuard;
use settings::{LiveSettings, SharedSettings};
use shard::ConnId;
use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use storage::Reserve;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use transport::{Event, EventReceiver, Transport};
use wire::peer::Frame;

mod audit_log;
mod client_io;
mod disk_io;
mod effects;
mod gateways;
mod metadata;
mod open;
mod operator_changes;
mod peer_admission;
mod roster;
mod shortages;
mod stored_settings;
#[cfg(test)]
mod tests;
mod vitals;

const MAX_EVENTS_PER_TURN: usize = 1_024;
/// After a turn of this length, more input has probably arrived.
const LONG_TURN: Duration = Duration::from_micros(250);
/// The interval of housekeeping: histograms, handshake time-outs and expired lease grants.
const UPKEEP_INTERVAL: Duration = Duration::from_secs(5);
/// The interval between readiness checks; each visits all shards.
const READINESS_INTERVAL: Duration = Duration::from_millis(200);
/// The interval between two checks of the tokens of all open connections.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);
/// How long a clean stop may write checkpoints.
const CHECKPOINT_GRACE: Duration = Duration::from_secs(4);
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
    clients: ClientSessions,
    load: LoadMonitor,
    memory: MemoryGuard,
    gate: Arc<Gate>,
    live: LiveSettings,
    /// Whether `live` has yet to get the stored settings.
    awaits_settings: bool,
    keys: KeyKeeper,
    operator_changes: operator_changes::OperatorChanges,
    legacy_clients: LegacyClients,
    history: HistoryRelay,
    services: Services,
    processes: ProcessRegistry,
    /// With it, a node that restarts still misses a process that is down.
    expectations_file: HintFile<wire::processes::Expectations>,
    peer_addresses: PeerAddresses,
    shared_settings: SharedSettings,
    gateways: GatewayRegistry,
    /// The log time that the clients were last told.
    announced_time: host::Now,
    /// Whether the founding marker contradicts the seed of the world file, and no peer has settled the founding yet.
    has_wrong_seed: bool,
    /// Authenticated clients that wait until the node may welcome them.
    pending_welcomes: Vec<ConnId>,
    /// For each gateway nearby, the last change of members that it was sent.
    pushed_locations: BTreeMap<ConnId, u64>,
    /// The players whose accounts the gateway is checking. Its queue bounds their number.
    account_checks: JoinSet<(ConnId, Result<Session, gateway::Unconfirmed>)>,
    /// The requests for tokens that the gateway is answering.
    token_requests: JoinSet<(ConnId, wire::Answer)>,
    /// The gateway, until it is started.
    gateway: Option<PendingGateway>,
    /// The channel to the gateway.
    tap: NodeTap,
    ready: Arc<NodeReadiness>,
    /// How long a stop may wait until every shard would keep its quorum.
    stop_wait: Duration,
    /// How long `/readyz` announces a shutdown before it begins.
    drain: Duration,
    /// How long the gateway may then take to hand its players over.
    handover: Duration,
    /// Holds the data directory's lock until the node has stopped.
    metadata: metadata::MetadataWriter,
    data: DataInfo,
    reserve: Reserve,
    /// The duration of this node's lease grants. It is stored, and then cleared, once all grants of earlier boots have expired.
    lease_grant: Option<Duration>,
    buffer: Vec<u8>,
    telemetry: Telemetry,
    /// Frames from peers that could not be decoded.
    bad_frames: u64,
    timer: clock::Timer,
    upkeep_at: Mono,
    readiness_at: Mono,
    sweep_at: Mono,
    reclaim_at: Mono,
    /// The state of the disk in the last turn.
    disk_state: wire::DiskState,
    /// Whether the last turn has asked for backpressure.
    is_disk_behind: bool,
    /// Requests for the metrics.
    scrapes: mpsc::Receiver<Scrape>,
}

impl Node {
    /// The address at which the node listens for QUIC.
    pub fn quic_addr(&self) -> std::io::Result<SocketAddr> {
        self.transport.local_addr()
    }

    /// Runs until `stop` completes, or until an error that the node must not survive.
    ///
    /// The future is boxed so that it is compiled in this crate. Its caller is optimized for size.
    pub fn run(self, stop: LocalBoxFuture<'_, ()>) -> LocalBoxFuture<'_, Result<(), NodeError>> {
        Box::pin(self.run_until(stop))
    }

    async fn run_until(mut self, stop: impl Future<Output = ()>) -> Result<(), NodeError> {
        self.follow_recoveries();
        // The recovery may have taken long. Only now does the gateway begin to answer probes.
        self.ready.watchdog.reset();
        let gateway = self.gateway.take().map(|it| it.start(self.transport.local_port())).transpose()?;
        let (ready, drain) = (self.ready.clone(), self.drain);
        let handover = gateway.as_ref().map(|gateway| gateway.hand_over(self.handover));
        // A node without a world is in no quorum, and its founding begins with a stop.
        let stop_wait = if self.data.awaited_permit.is_some() { Duration::ZERO } else { self.stop_wait };
        let ok_to_stop = gateway.as_ref().map(|gateway| gateway.await_ok_to_stop(stop_wait));
        let stop = async move {
            stop.await;
            if let Some(ok_to_stop) = ok_to_stop {
                ok_to_stop.await;
            }
            ready.announce_stop();
            sleep(drain).await;
            if let Some(handover) = handover {
                handover.await;
            }
        };
        // The set polls its future only after a wake-up, which spares each turn a poll of all signal handlers.
        let mut stop = std::pin::pin!(FuturesUnordered::from_iter([stop]).collect::<()>());
        let mut events = Vec::with_capacity(MAX_EVENTS_PER_TURN);
        let mut result = loop {
            match self.turn(&mut events, stop.as_mut()).await {
                Ok(true) => {}
                Ok(false) => {
                    // Players can fail over while this node finishes.
                    if let Some(gateway) = &gateway {
                        gateway.stop();
                    }
                    break self.step_down_and_checkpoint().await;
                }
                Err(error) => break Err(error),
            }
        };
        let Self { transport, log, pages, metadata, keys, .. } = self;
        // A rotation must not make the endpoint accept connections again.
        drop(keys);
        transport.shutdown("the node is stopping", NETWORK_GRACE).await;
        if matches!(
            result,
            Ok(()) | Err(NodeError::RolledBack { .. } | NodeError::FoundingMismatch { .. } | NodeError::Removed { .. })
        ) {
            // Queued writes become durable; after a failure nothing more is written.
            log.stop();
            pages.stop();
            if let Err(error) = metadata.stop() {
                result = Err(error.into());
            }
        }
        if let Some(gateway) = gateway {
            gateway.ended(GATEWAY_GRACE).await;
        }
        tracing::info!("stopped");
        result
    }

    /// Waits for an input and runs one turn. Returns `false` if `stop` has completed.
    async fn turn(
        &mut self,
        events: &mut Vec<Event>,
        stop: std::pin::Pin<&mut impl Future<Output = ()>>,
    ) -> Result<bool, NodeError> {
        let tick = self.next_tick();
        // While the disk is behind, take no events: QUIC's flow control then applies backpressure to the senders.
        let accepts_events = !self.is_disk_behind && !self.metadata.is_level_raise_pending(self.host.cluster_level());
        tokio::select! {
            done = self.log_done.recv() => self.log_done(done.ok_or(NodeError::Thread("log"))?)?,
            done = self.page_done.recv() => self.page_done(done.ok_or(NodeError::Thread("checkpoint"))?)?,
            done = self.metadata.done() => self.metadata_done(done?),
            _ = self.events.recv_many(events, MAX_EVENTS_PER_TURN), if accepts_events => {}
            Some(scrape) = self.scrapes.recv() => {
                let disk = Disk { reserve: self.reserve.bytes(), free: storage::free_bytes(&self.data.path) };
                let (status, mut network) = (self.host.status(clock::now()), self.transport.stats());
                network.bad_frames += self.bad_frames + self.clients.bad_frames();
                self.telemetry.set_vitals(&self.vitals_with_deployment(clock::now()));
                self.telemetry.scrape(scrape, &status, network, self.clients.len(), disk);
            }
            Some(Ok((conn, checked))) = self.account_checks.join_next() => {
                let received = self.clients.admit(conn, checked);
                self.received(clock::now(), conn, received);
            }
            Some(Ok((conn, answer))) = self.token_requests.join_next() => {
                self.answer_all(conn, &[answer]);
                self.clients.end_token_request(conn);
            }
            () = self.timer.until(tick) => {}
            () = stop => return Ok(false),
        }
        while let Ok(done) = self.log_done.try_recv() {
            self.log_done(done)?;
        }
        while let Ok(done) = self.page_done.try_recv() {
            self.page_done(done)?;
        }
        let now = clock::now();
        self.check_disk_space(now)?;
        self.log_disk_state(now);
        for event in events.drain(..) {
            self.event(now, event);
        }
        self.close_displaced();
        while let Some((conn, request)) = self.legacy_clients.take_due(now.mono) {
            self.submit(now, conn, self.clients.id_source(conn), request);
        }
        if now.mono >= self.host.next_tick() {
            self.host.handle_tick(now);
        }
        let effects = self.host.finish_turn(now);
        let took = clock::now().mono.since(now.mono);
        self.telemetry.turn(Duration::from_micros(took.0));
        self.is_disk_behind = self.host.needs_backpressure(now.mono);
        self.load.note_turn(took, self.is_disk_behind, self.host.pending_requests());
        self.tap.set_level(self.host.cluster_level());
        self.carry_out(effects)?;
        if self.awaits_settings {
            self.follow_stored_settings();
        }
        if !self.pending_welcomes.is_empty() && self.may_welcome(now.mono) {
            for conn in std::mem::take(&mut self.pending_welcomes) {
                self.received(now, conn, Received::Greet);
            }
        }
        if now.mono >= self.readiness_at {
            self.readiness_at = now.mono.plus(micros(READINESS_INTERVAL));
            self.ready.watchdog.reset();
            self.ready.update(now.mono, &self.host, &self.data, self.key_problem());
            self.check_shortages(now.mono);
            self.announce_time(now);
            self.push_locations();
            self.push_new_addresses(now.wall);
            self.transport.note_cluster_level(self.host.cluster_level());
            self.check_refusals()?;
        }
        if now.mono >= self.sweep_at {
            self.sweep_at = now.mono.plus(micros(SWEEP_INTERVAL));
            self.sweep_connections(now);
            self.history.sweep(now.mono);
            self.gateways.sweep(now.mono);
            self.sweep_processes(now.mono);
            // Without a controller, a peer may have told of newer settings.
            self.follow_stored_settings();
        }
        self.send_history_answers(now.mono);
        if now.mono >= self.upkeep_at {
            self.upkeep_at = now.mono.plus(micros(UPKEEP_INTERVAL));
            self.telemetry.upkeep();
            for (conn, goodbye) in self.clients.overdue(now.mono) {
                self.received(now, conn, goodbye);
            }
            // This only shortens the next boot's quarantine, so it can wait for disk space.
            if !self.host.in_quarantine(now.mono)
                && !self.host.is_disk_full()
                && let Some(grant) = self.lease_grant.take()
            {
                self.metadata.pending().lease_grant = Some(grant);
            }
        }

        // The network's tasks share this thread. Unless the next turn will wait anyway, yield to them, which costs a system call.
        let has_input = !self.log_done.is_empty() || !self.page_done.is_empty() || self.next_tick() <= now.mono;
        if has_input || took >= micros(LONG_TURN) {
            tokio::task::yield_now().await;
        }
        Ok(true)
    }

    fn event(&mut self, now: host::Now, event: Event) {
        match event {
            Event::PeerUp(node, key, reads) => {
                tracing::info!(peer = %node, "connected");
                self.telemetry.add_peer(node);
                self.host.handle_connected(now, node, key, reads);
            }
            Event::PeerDown(node) => tracing::info!(peer = %node, "disconnected"),
            Event::PeerFrame { from, frame } => {
                self.telemetry.frame_received(from, frame.len());
                match Frame::decode(&frame) {
                    Ok(frame) => self.host.handle_frame(now, from, frame),
                    Err(error) => {
                        self.bad_frames += 1;
                        tracing::warn!(peer = %from, %error, "frame dropped");
                    }
                }
            }
            Event::ClientUp { conn, remote } => {
                tracing::debug!(conn = conn.0, %remote, "client connected");
                self.clients.up(ConnId(conn.0), remote.ip(), now.mono);
            }
            Event::ClientDown { conn } => {
                self.clients.down(ConnId(conn.0));
                self.pending_welcomes.retain(|pending| pending.0 != conn.0);
                self.host.handle_disconnected(ConnId(conn.0));
                self.legacy_clients.down(ConnId(conn.0));
                self.history.disconnected(ConnId(conn.0));
                self.processes.disconnected(ConnId(conn.0));
            }
            Event::ClientFrame { conn, frame } => {
                let conn = ConnId(conn.0);
                let received = self.clients.receive(conn, &frame, now);
                self.received(now, conn, received);
            }
        }
    }

    fn next_tick(&self) -> Mono {
        // Without the sweep, an idle node with a long `probe_ms` would look stalled.
        self.legacy_clients.next_due().into_iter().fold(self.host.next_tick().min(self.sweep_at), Mono::min)
    }

    /// Gives up leadership, disconnects the clients, and writes checkpoints to shorten the next boot.
    async fn step_down_and_checkpoint(&mut self) -> Result<(), NodeError> {
        // Step down, so that a successor is elected without waiting for the failure detector.
        self.host.step_down(clock::now());
        self.host.checkpoint_all();
        self.metadata.pending().final_boots = Some(self.host.peer_boots().clone());
        let effects = self.host.finish_turn(clock::now());
        self.carry_out(effects)?;
        // Close client connections, so that clients fail over immediately.
        for conn in self.clients.all() {
            self.close_client(conn, "the node is stopping");
        }
        let deadline = Instant::now() + CHECKPOINT_GRACE;
        loop {
            let effects = self.host.finish_turn(clock::now());
            self.carry_out(effects)?;
            if !self.host.is_checkpointing() {
                return Ok(());
            }
            tokio::select! {
                done = self.page_done.recv() => self.page_done(done.ok_or(NodeError::Thread("checkpoint"))?)?,
                done = self.log_done.recv() => self.log_done(done.ok_or(NodeError::Thread("log"))?)?,
                done = self.metadata.done() => self.metadata_done(done?),
                () = sleep_until(deadline) => {
                    tracing::warn!("stopping before all checkpoints are written: the next start replays more of the log");
                    return Ok(());
                }
            }
        }
    }
}
