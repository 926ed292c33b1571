//! What the handshake has established about a WebSocket's client. The parts of its session, and the tasks of its requests, share it.

use super::allowance::Allowance;
use super::state::SocketState;
use crate::player_meters::{Measurement, RequestKind};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use client::{Client, Player};
use shares::CallerId;
use std::sync::Arc;
use tokio::sync::Notify;
use wire::ClientId;

pub struct Connection {
    pub shared: Arc<SocketState>,
    pub client: Client,
    /// The player, and the client id under which its commands are numbered. `None` without a token.
    pub player: Option<(Player, ClientId)>,
    pub caller: CallerId,
    pub from: ClientAddr,
    pub allowance: Allowance,
    /// What the client had seen at other gateways.
    pub seen_at_hello: wire::Session,
    /// Tells the follower of the player's own state that the client has been sent new rules.
    pub new_rules: Notify,
}

impl Connection {
    pub fn measure(&self, kind: RequestKind) -> Measurement {
        self.shared.meters.socket.begin(kind)
    }

    pub fn require_player(&self) -> Result<&(Player, ClientId), Problem> {
        let hint = "send a token with `hello`: `POST /v1/players` gives a new player one";
        self.player.as_ref().ok_or_else(|| Problem::new(Kind::NoToken, hint))
    }

    /// The gateway's client for subscriptions.
    pub fn watch_client(&self) -> Result<Client, Problem> {
        self.shared.cluster.watch_link.try_client().ok_or_else(Problem::starting)
    }
}
