//! The driver of a gateway that runs without a node. It has no disk, and learns from the answers to its heartbeats what a node learns from
//! its replicas. It runs on the main thread with a client of its own, so an overload of the gateway does not delay the heartbeats.
//!
//! | module | what it holds |
//! |---|---|
//! | `heartbeats` | the requests in flight |
//! | `node_links` | which nodes answer, and whether commands succeed through any |
//! | `access_lease` | whether tokens may be served |

mod access_lease;
mod heartbeats;
mod node_links;

use crate::error::NodeError;
use crate::gateway_setup::{self, Configured, GATEWAY_GRACE};
use crate::keys::{KeyKeeper, KeySource, KeyUsers};
use crate::open_file_limit;
use crate::telemetry::GatewayTelemetry;
use crate::watchdog::Watchdog;
use access_lease::AccessLease;
use auth::Gate;
use client::NodeEntry;
use gateway::server::in_memory::InMemoryListener;
use gateway::{Link, LinkConfig, Listeners, LocalNode, Missing, NodeTap, Readiness, Running};
use heartbeats::{Answer, Heartbeats};
use memory_guard::MemoryGuard;
use node_links::NodeLinks;
use paxos::NodeId;
use placement::Keyring;
use settings::{GatewayConfig, LiveSettings, SharedSettings};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use transport::WanSite;
use wire::gateways::{GatewayHeartbeat, GatewayReport, GatewayState, HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT};
use wire::processes::{ProcessFault, ProcessGroup, ProcessKind, ProcessReport, ProcessState};
use world::FeatureLevel;

/// With the drain, a gateway stops within the ten seconds that container engines wait.
const DEFAULT_HANDOVER: Duration = Duration::from_secs(7);
/// How long the last heartbeat may take.
const FAREWELL_TIMEOUT: Duration = Duration::from_millis(500);
/// How often a gateway without a node says so in its log.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);

/// A gateway without a node.
pub struct StandaloneGateway {
    config: GatewayConfig,
    gateway: Running,
    tap: NodeTap,
    telemetry: Arc<GatewayTelemetry>,
    status: watch::Sender<Status>,
    watchdog: Watchdog,
    link: Link,
    heartbeats: Heartbeats,
    /// How many nodes got the last heartbeat.
    nodes: usize,
    /// The parts of the report that never change.
    about: GatewayReport,
    /// The random number in its name.
    id: u32,
    started: Instant,
    shared_settings: SharedSettings,
    live: LiveSettings,
    memory: MemoryGuard,
    /// The nodes whose last answer has said so.
    saturated: BTreeSet<NodeId>,
    links: NodeLinks,
    lease: AccessLease,
    level: FeatureLevel,
    key_source: KeySource,
    key_users: KeyUsers,
    keys: KeyKeeper,
    warning_due: Instant,
}

#[derive(Default)]
struct Status {
    has_lease: bool,
    can_serve: bool,
    stops: bool,
    /// Why a node did not answer.
    failure: Option<String>,
}

struct GatewayReadiness {
    status: watch::Receiver<Status>,
    watchdog: Watchdog,
}

/// An overload does not count: a load balancer would cut off those who play.
impl Readiness for GatewayReadiness {
    fn missing(&self) -> Vec<Missing> {
        let Status { has_lease, can_serve, stops, failure } = &*self.status.borrow();
        let why = failure.as_deref().unwrap_or("it is starting");
        let cluster = (!has_lease).then(|| Missing {
            what: "cluster",
            detail: format!("the gateway lacks a node's current access list: {why}"),
        });
        let leader = || Missing {
            what: "leader",
            detail: "no node that this gateway hears reaches a leader that serves its shard".to_owned(),
        };
        cluster
            .or_else(|| (!can_serve).then(leader))
            .into_iter()
            .chain(stops.then(|| Missing { what: "stopping", detail: "the gateway is stopping".to_owned() }))
            .collect()
    }

    fn stalled(&self) -> Option<Missing> {
        self.watchdog.expired()
    }

    fn stops(&self) -> bool {
        self.status.borrow().stops
    }
}

impl StandaloneGateway {
    /// Binds the ports and begins to serve. It must be called inside a tokio runtime.
    pub fn start(config: GatewayConfig, live: LiveSettings) -> Result<Self, NodeError> {
        Self::start_with(config, live, None)
    }

    /// Like [`Self::start`]. With connections `in_memory`, the limit on open files does not bound the sockets.
    pub fn start_with(
        config: GatewayConfig,
        live: LiveSettings,
        in_memory: Option<InMemoryListener>,
    ) -> Result<Self, NodeError> {
        let key_source = KeySource { node: None, directory: config.keys.clone(), configured: config.tokens.clone() };
        let (files, keyring) = (key_source.load()?, Keyring::default());
        let gate = Arc::new(Gate::new(files.token_keys(&keyring)));
        let (secrets_sender, secrets) = watch::channel(files.secrets(&keyring));
        let key_users = KeyUsers { transport: None, gate: gate.clone(), gateway: secrets_sender };
        let keys = KeyKeeper::start(key_source.clone(), files, keyring, key_users.clone());

        let listeners = Listeners {
            public: gateway::bind(config.listen_http)?,
            admin: config.public.http_admin.map(gateway::bind).transpose()?,
            in_memory,
        };
        let id =
            getrandom::u32().map_err(|error| NodeError::System { doing: "get random bits", source: error.into() })?;
        let about = describe(id, &config, &listeners)?;
        gateway::server::log_context::name_process(&about.name);
        let shared_settings = SharedSettings::of_gateway(&config.public, live.current().clone());

        let GatewayConfig { region, nodes, public, threads, .. } = &config;
        let configured = Configured { node: None, name: about.name.clone(), region, nodes, public, threads: *threads };
        let far = config.wan.as_ref().map(|wan| WanSite::new(wan, region)).transpose()?;
        let descriptors = if listeners.in_memory.is_some() {
            usize::MAX
        } else {
            open_file_limit::for_connections(open_file_limit::raise())
        };
        let settings = gateway_setup::settings(
            configured,
            far.clone(),
            live.current().clone(),
            (gate, secrets.clone()),
            descriptors,
        );
        let link = Link::connect(LinkConfig {
            cluster: config.tokens.cluster,
            node: None,
            nodes: settings.nodes.clone(),
            secrets,
            far,
            local_port: None,
        });

        let (gateways_tap, tap) = gateway::tap(0);
        tap.set_gate_lease(None);
        let (status, telemetry) =
            (watch::Sender::default(), Arc::new(GatewayTelemetry::new(public.live.certificate.is_some())));
        let watchdog = Watchdog::start();
        let local = LocalNode {
            readiness: Arc::new(GatewayReadiness { status: status.subscribe(), watchdog: watchdog.clone() }),
            metrics: telemetry.clone(),
            tap: gateways_tap,
            meters: telemetry.meters.clone(),
        };
        let gateway = gateway::start(listeners, settings, local)?;

        let memory_limit_mib = public.memory.mib();
        tracing::info!(memory_limit_mib, sockets = public.sockets, gateway_threads = *threads, "sized");
        tracing::info!(name = %about.name, http = %about.http, "started");
        Ok(Self {
            config,
            gateway,
            tap,
            telemetry,
            status,
            watchdog,
            link,
            heartbeats: Heartbeats::default(),
            nodes: 0,
            about,
            id,
            started: Instant::now(),
            shared_settings,
            live,
            memory: MemoryGuard::default(),
            saturated: BTreeSet::new(),
            links: NodeLinks::default(),
            lease: AccessLease::default(),
            level: FeatureLevel::FIRST,
            key_source,
            key_users,
            keys,
            warning_due: Instant::now() + 2 * HEARTBEAT_INTERVAL,
        })
    }

    /// The address at which clients find it.
    pub fn http(&self) -> &str {
        &self.about.http
    }

    /// Serves until `stop` completes, and then hands the players over.
    pub async fn run(mut self, stop: impl Future<Output = ()>) -> Result<(), NodeError> {
        self.serve_until(pin!(stop)).await?;

        // Load balancers and the other gateways must stop sending players here first.
        self.status.send_modify(|status| status.stops = true);
        self.serve_until(pin!(sleep(self.config.public.drain))).await?;
        tracing::info!(sockets = self.gateway.sockets(), "handing the players over");
        self.serve_until(pin!(self.gateway.hand_over(self.config.public.handover.unwrap_or(DEFAULT_HANDOVER)))).await?;

        self.gateway.stop();
        self.broadcast(GatewayState::Stopped);
        let _ = timeout(FAREWELL_TIMEOUT, async { while self.heartbeats.next().await.is_some() {} }).await;
        self.gateway.ended(GATEWAY_GRACE).await;
        tracing::info!("stopped");
        Ok(())
    }

    async fn serve_until(&mut self, mut end: Pin<&mut dyn Future<Output = ()>>) -> Result<(), NodeError> {
        let (link, mut ticks) = (self.link.clone(), interval(HEARTBEAT_INTERVAL));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // A heartbeat to a node that is still being dialled would fail at once, and that node may have the latest list.
        let mut is_dialled = self.status.borrow().has_lease;
        let connected = self.gateway.connected();
        let mut dialled = pin!(async {
            connected.await;
            link.client().await?.try_all_nodes().await;
            Some(())
        });

        while !self.gateway.has_ended() {
            tokio::select! {
                () = &mut end => return Ok(()),
                _ = &mut dialled, if !is_dialled => {
                    is_dialled = true;
                    ticks.reset_immediately();
                }
                _ = ticks.tick() => {
                    self.watchdog.reset();
                    self.upkeep();
                    if is_dialled {
                        let nodes = self.link.try_client().map(|client| client.known_nodes()).unwrap_or_default();
                        self.links.begin_round(nodes.iter().map(|node| node.id));
                        self.broadcast(self.state());
                    }
                }
                Some(answer) = self.heartbeats.next() => self.handle_answer(answer).await,
            }
        }
        Err(NodeError::Thread("gateway"))
    }

    fn state(&self) -> GatewayState {
        match *self.status.borrow() {
            Status { stops: true, .. } => GatewayState::Draining,
            Status { has_lease: false, .. } => GatewayState::Starting,
            _ if self.gateway.is_overloaded() => GatewayState::Overloaded,
            _ => GatewayState::Serving,
        }
    }

    fn heartbeat(&self, state: GatewayState) -> GatewayHeartbeat {
        let report = GatewayReport {
            state,
            sockets: self.gateway.sockets() as u64,
            keys: self.keys.progress(),
            ..self.about.clone()
        };
        self.lease.heartbeat(report)
    }

    fn process_report(&self, state: GatewayState, nodes: &[NodeEntry]) -> ProcessReport {
        let mut faults: BTreeMap<_, _> = self.memory.faults(self.tap.scarcity()).collect();
        // A node of an earlier release could not decode these.
        faults.extend(self.live.faults().into_iter().filter(|(fault, _)| fault.since() <= self.level));
        faults.extend(self.tap.game_server_failure().map(|why| (ProcessFault::GameServer, why.to_owned())));
        if state == GatewayState::Starting && self.started.elapsed() > HEARTBEAT_TIMEOUT {
            faults.insert(ProcessFault::NotServing, "it lacks a current access list".to_owned());
        }

        let is_seed = |node: &NodeEntry| self.config.nodes.iter().any(|(_, seed)| seed.quic.to_string() == node.quic);
        if !nodes.iter().any(is_seed) {
            faults.insert(ProcessFault::StaleSeeds, "every node in its gateway.toml has left".to_owned());
        }

        ProcessReport {
            group: ProcessGroup { kind: ProcessKind::Gateway, name: self.config.region.clone() },
            id: self.id.into(),
            is_leaving: matches!(state, GatewayState::Draining | GatewayState::Stopped),
            state: ProcessState {
                label: format!("the gateway at {}", self.about.http),
                settings: self.shared_settings.current(),
                faults,
                players: self.tap.players_online(),
            },
            unreached: if self.level >= FeatureLevel::SEVENTH { self.links.unreached() } else { Vec::new() },
        }
    }

    fn broadcast(&mut self, state: GatewayState) {
        let Some(client) = self.link.try_client() else { return };
        let (heartbeat, nodes) = (self.heartbeat(state), client.known_nodes());
        self.nodes = nodes.len();
        self.saturated.retain(|saturated| nodes.iter().any(|node| node.id == *saturated));
        client.report_process(&self.process_report(state, &nodes));
        for node in nodes {
            self.heartbeats.send(client.clone(), node.id, heartbeat.clone());
        }
    }

    async fn handle_answer(&mut self, Answer { node, sent, update }: Answer) {
        if update.as_ref().is_ok_and(|update| update.is_saturated) {
            self.saturated.insert(node);
        } else {
            self.saturated.remove(&node);
        }

        match update {
            Err(why) => self.status.send_modify(|status| status.failure = Some(format!("{node}: {why}"))),
            Ok(update) => {
                self.level = self.level.max(update.level);
                self.links.note_answer(node, sent, update.is_outage);
                let changes = self.lease.renew((node, self.nodes), sent, update);
                if !changes.records.is_empty() {
                    self.key_users.gate.enforce(changes.records.iter().copied());
                    self.tap.note_access(&changes.records);
                }
                if let Some(roster) = changes.roster {
                    self.live.set_stored(&roster.settings);
                    self.key_users.gate.set_removed(roster.removed);
                    self.keys.apply_keyring(&roster.keyring).await;
                    self.tap.set_recoveries(roster.version.recoveries);
                }
                if let Some(client) = self.link.try_client().filter(|_| changes.has_more) {
                    self.heartbeats.send(client, node, self.heartbeat(self.state()));
                }
            }
        }

        // The first node to answer may lag, so the result counts when all have answered, or at the next tick.
        if self.heartbeats.is_empty() {
            self.publish();
        }
    }

    fn publish(&mut self) {
        let now = boot_time::Instant::now();
        let end = self.lease.end(now);
        self.status.send_modify(|status| status.can_serve = self.links.can_serve(now));
        let has_lease = end.is_some();
        self.tap.set_level(self.level);
        self.tap.set_access(self.key_users.gate.version(), false);
        self.tap.set_gate_lease(end);

        let has_changed =
            self.status.send_if_modified(|status| std::mem::replace(&mut status.has_lease, has_lease) != has_lease);
        if has_changed && has_lease {
            tracing::info!("the access list is current: serving players");
            self.broadcast(self.state());
        }
    }

    fn upkeep(&mut self) {
        let scarcity = self.tap.scarcity();
        // One hot node among many is the controller's business.
        scarcity.set_nodes_saturated(4 * self.saturated.len() > self.nodes);
        self.memory.check(self.live.current().borrow().memory_limit, &self.key_users.gate, scarcity);
        self.telemetry.upkeep(&self.memory.report(&self.key_users.gate, scarcity, []));

        self.publish();
        if self.status.borrow().has_lease {
            return;
        }

        if self.link.try_client().is_none() {
            self.status.send_modify(|status| status.failure = self.link.failure());
        }
        if Instant::now() >= self.warning_due {
            self.warning_due = Instant::now() + WARNING_INTERVAL;
            tracing::warn!(why = self.status.borrow().failure, "no current access list: refusing players");
        }
        self.reload_keys();
    }

    /// A gateway that was cut off during a whole rotation is refused by the nodes, and so never sees the keyring.
    fn reload_keys(&mut self) {
        let Some(files) = self.key_source.load().ok().filter(|files| files.in_use() != self.keys.report().in_use)
        else {
            return;
        };
        tracing::info!("the key directory has other keys: connecting with those");

        self.key_users.apply(&files, &Keyring::default());
        self.keys = KeyKeeper::start(self.key_source.clone(), files, Keyring::default(), self.key_users.clone());
        self.lease.forget_roster();
    }
}

fn describe(id: u32, config: &GatewayConfig, listeners: &Listeners) -> Result<GatewayReport, NodeError> {
    let bound =
        listeners.public.local_addr().map_err(|source| NodeError::System { doing: "ask for the HTTP port", source })?;
    let http = if config.http.port() == 0 { config.http.with_port(bound.port()) } else { config.http.clone() };

    Ok(GatewayReport {
        name: format!("g-{id:08x}"),
        http: http.to_string(),
        is_https: config.public.behind_https || config.public.live.certificate.is_some(),
        region: config.region.clone(),
        pid: std::process::id(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..GatewayReport::default()
    })
}
