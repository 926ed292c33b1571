//! What the sessions of all WebSockets share.

use super::credential::TokenChecks;
use super::tunnel::Tunnel;
use crate::access::admission::Admission;
use crate::access::limits::Limits;
use crate::access::return_queue::ReturnQueue;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::cluster::idempotency::ReuseDetector;
use crate::cluster::online_players::OnlinePlayers;
use crate::cluster::peer_gateways::PeerGateways;
use crate::game_server::GameServer;
use crate::handover::Handover;
use crate::history_queries::HistoryQueries;
use crate::meters::Meters;
use crate::server::timing::SlowLog;
use live_views::{Hub, Inboxes, ViewerId};
use shares::Pool;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;

pub struct SocketState {
    // Opening and closing.
    pub settings: watch::Receiver<settings::ReloadableSettings>,
    pub admission: Arc<Admission>,
    pub returns: ReturnQueue,
    pub idle_timeout: Duration,
    /// Set once the gateway is about to stop.
    pub handover: watch::Receiver<Option<Handover>>,
    pub peers: PeerGateways,
    pub token_checks: Arc<TokenChecks>,

    // Requests.
    pub cluster: Arc<Cluster>,
    pub auth: Arc<Authenticator>,
    pub limits: Arc<Limits>,
    pub game_server: Arc<GameServer>,
    /// The numbers of commands are so many that they would evict the idempotency keys from a shared table.
    pub request_numbers: ReuseDetector,
    pub queries: Arc<HistoryQueries>,
    pub tunnel: Arc<Tunnel>,

    // Pushes.
    pub hub: Hub,
    pub next_viewer_id: AtomicU64,
    pub inboxes: Inboxes,
    pub followed_documents: Arc<Pool>,

    // Monitoring.
    pub online: Arc<OnlinePlayers>,
    pub meters: Meters,
    pub slow_log: Arc<SlowLog>,
}

impl SocketState {
    pub fn next_viewer(&self) -> ViewerId {
        ViewerId(self.next_viewer_id.fetch_add(1, Ordering::Relaxed))
    }
}
