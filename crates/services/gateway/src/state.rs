//! The state that all requests share.

use crate::access::admission::Admission;
use crate::access::known_services::KnownServices;
use crate::access::rate_limits::RateLimits;
use crate::access::tokens::{Authenticator, bearer};
use crate::cluster::access_watch::AccessWatchers;
use crate::cluster::birth_checks::BirthChecks;
use crate::cluster::idempotency::{IdempotencyKeys, ReuseDetector};
use crate::cluster::link::Link;
use crate::cluster::online_players::OnlinePlayers;
use crate::cluster::peer_gateways::PeerGateways;
use crate::cluster::reservations::Reservations;
use crate::cluster::scans::ScanQueue;
use crate::game_server::GameServer;
use crate::handover::Handover;
use crate::meters::Meters;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use crate::server::timing::SlowLog;
use auth::{Subject, Verified};
use axum::http::HeaderMap;
use client::{Client, NodeEntry, Redaction};
use live_views::{Hub, Inboxes};
use oidc::RelyingParty;
use paxos::NodeId;
use settings::ReloadableSettings;
use shares::{CallerId, Pool, Quota, QuotaPermit, Resource, Scarcity, payload_cost};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::{Mutex, watch};
use wire::Level;
use world::{FeatureLevel, PlayerName, Rect};

/// This many fields count as one more request in the rate limit.
const FIELDS_PER_REQUEST: u32 = 1_024;
const READ_RETRY_MS: u64 = 1_000;
const STATUS_CACHE_TTL: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub struct AppState {
    pub cluster: String,
    pub name: String,
    /// `None` in a standalone gateway.
    pub node: Option<NodeId>,
    pub region: String,
    pub peers: PeerGateways,
    /// Origins whose pages may open WebSockets; `None` allows all.
    pub origins: Option<Vec<String>>,
    pub auth: Authenticator,
    pub births: BirthChecks,
    pub reservations: Arc<Reservations>,
    pub oidc: RelyingParty,
    pub game_server: GameServer,
    pub settings: watch::Receiver<ReloadableSettings>,
    /// Changes when all open connections must check their tokens again.
    pub gate_version: watch::Receiver<u64>,
    pub access_watchers: Arc<AccessWatchers>,
    pub socket_idle: Duration,
    pub limits: RateLimits,
    pub scarcity: Arc<Scarcity>,
    pub long_polls: Arc<Pool>,
    pub followed_documents: Arc<Pool>,
    /// The callers' shares of a client's operations in flight. Commands need none, because each player's have a rate limit.
    pub reads: Arc<Quota>,
    pub known_services: KnownServices,
    pub idempotency_keys: IdempotencyKeys,
    /// Request numbers of WebSocket commands. They are so many that they would evict the idempotency keys from a shared table.
    pub request_numbers: ReuseDetector,
    pub link: Link,
    /// A second client, for long polls and for queries to all shards.
    pub slow_link: Link,
    /// Pages of earlier releases poll summaries, which must not wait behind lists of land.
    pub summary_scans: ScanQueue,
    pub land_scans: ScanQueue,
    /// A third client, for subscriptions and the reads that begin them.
    pub watch_link: Link,
    pub hub: Hub,
    pub online: Arc<OnlinePlayers>,
    pub inboxes: Inboxes,
    /// The cluster's feature level.
    pub level: watch::Receiver<FeatureLevel>,
    pub meters: Meters,
    pub admission: Arc<Admission>,
    pub slow_log: Arc<SlowLog>,
    /// Set once the gateway is about to stop.
    pub handover: watch::Receiver<Option<Handover>>,
    /// Whether the handover has ended, and the server is shutting down.
    pub stopping: watch::Receiver<bool>,
    pub next_viewer_id: AtomicU64,
    pub status_cache: Mutex<Option<(Instant, Arc<api_json::Cluster>)>>,
}

impl AppState {
    /// Checks a token, given as text, completely.
    pub async fn verify(&self, token: &str) -> Result<Verified, Problem> {
        let verified = self.auth.verify(token)?;
        self.check_birth(&verified).await.map(|()| verified)
    }

    /// Checks that a player's token is for the account that has the name now.
    pub async fn check_birth(&self, token: &Verified) -> Result<(), Problem> {
        let recoveries = *self.births.recoveries().borrow();
        let Some(account) = token.required_account(recoveries) else { return Ok(()) };
        // Boxed, because few tokens need it.
        Box::pin(self.births.check(account)).await
    }

    /// Like [`AppState::verify`], for a token that must be a player's.
    pub async fn player(&self, token: &str) -> Result<(PlayerName, Verified), Problem> {
        let verified = self.verify(token).await?;
        let Subject::Player(name) = verified.subject else {
            return Err(Problem::new(
                Kind::NotAllowed,
                "this is not a player's token: `POST /v1/players` gives a new player one",
            ));
        };
        Ok((name, verified))
    }

    /// The player whose token the request carries. Fails without one.
    pub async fn require_player(&self, headers: &HeaderMap) -> Result<PlayerName, Problem> {
        let hint = "send `Authorization: Bearer TOKEN`; `POST /v1/players` gives a new player a token";
        Ok(self.player(bearer(headers)?.ok_or_else(|| Problem::new(Kind::NoToken, hint))?).await?.0)
    }

    /// What hides deleted players in an answer to a player or the public.
    pub fn redaction(&self) -> Redaction<'_> {
        Redaction(&*self.auth.gate)
    }

    /// The SDK client. It uses all nodes, so a request that arrives just before this node stops is still served.
    pub fn client(&self) -> Result<Client, Problem> {
        self.link.try_client().ok_or_else(Problem::starting)
    }

    /// The client for queries to all shards. Session reads use the main client, whose session includes the commands.
    pub fn fan_out_client(&self, level: Option<Level>) -> Result<Client, Problem> {
        if level == Some(Level::Session) {
            return self.client();
        }
        self.slow_link.try_client().ok_or_else(Problem::starting)
    }

    /// The node for a request that any node can answer: the gateway's own, or else a random one, of its region if there is any.
    pub fn nearby_node(&self, client: &Client) -> Option<NodeId> {
        let rank = |node: &NodeEntry| (node.region == self.region, fastrand::u32(..));
        self.node.or_else(|| client.known_nodes().into_iter().max_by_key(rank).map(|node| node.id))
    }

    /// Charges `from` for a request that costs as much as `cost` ordinary ones.
    pub fn charge(&self, from: ClientAddr, cost: u32) -> Result<(), Problem> {
        self.limits.request(from.0, cost).inspect_err(|_| self.note_limited(CallerId::at(from.0), Resource::REQUESTS))
    }

    /// Charges `from` for the size of a rectangle that it reads.
    pub fn charge_area(&self, from: ClientAddr, rect: Rect) -> Result<(), Problem> {
        self.charge(from, rect.w() * rect.h() / FIELDS_PER_REQUEST)
    }

    pub fn charge_commands(&self, player: PlayerName, count: usize) -> Result<(), Problem> {
        self.limits
            .commands(player, count)
            .inspect_err(|_| self.note_limited(CallerId::Player(player), Resource::COMMANDS))
    }

    /// Charges a player for a write or a call that carries this many bytes.
    pub fn charge_payload(&self, player: PlayerName, bytes: usize) -> Result<(), Problem> {
        self.charge_commands(player, payload_cost(bytes))
    }

    /// Counts a read against its caller's share. Reads of a shard that is down stay under way until their time-out.
    pub fn begin_read(&self, caller: CallerId) -> Result<QuotaPermit, Problem> {
        self.reads.take(caller).ok_or_else(|| Problem::too_many(&caller.to_string(), READ_RETRY_MS))
    }

    /// A rate limit has refused `caller`.
    pub fn note_limited(&self, caller: CallerId, resource: Resource) {
        self.meters.limited.increment(1);
        self.scarcity.heavy_callers.note(caller, resource);
    }

    pub fn next_viewer(&self) -> u64 {
        self.next_viewer_id.fetch_add(1, Ordering::Relaxed)
    }

    /// The status of nodes and shards, at most [`STATUS_CACHE_TTL`] old.
    pub async fn cluster(&self) -> Result<Arc<api_json::Cluster>, Problem> {
        let client = self.client()?;
        let mut status_cache = self.status_cache.lock().await;
        if let Some((at, known)) = status_cache.as_ref()
            && at.elapsed() < STATUS_CACHE_TTL
        {
            return Ok(known.clone());
        }
        let (nodes, shards) = tokio::join!(client.nodes(), client.shards());
        let cluster = Arc::new(api_json::Cluster::new(&nodes?, &shards?));
        *status_cache = Some((Instant::now(), cluster.clone()));
        Ok(cluster)
    }
}
