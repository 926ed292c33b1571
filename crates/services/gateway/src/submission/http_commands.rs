//! Submits the commands of HTTP requests: once for each idempotency key, and past the game server's guards.

use super::guards::{self, Decided};
use crate::access::limits::Limits;
use crate::access::tokens::Authenticator;
use crate::cluster::idempotency::{self, IdempotencyKeys};
use crate::cluster::{Cluster, commands};
use crate::game_server::GameServer;
use crate::protocol::problem::Problem;
use gateway_proto::keys::for_key;
use std::sync::Arc;
use world::{Command, PlayerName};

/// The parts that a command passes between an HTTP route and the cluster.
pub struct HttpCommands {
    pub cluster: Arc<Cluster>,
    pub auth: Arc<Authenticator>,
    pub limits: Arc<Limits>,
    pub game_server: Arc<GameServer>,
    pub idempotency_keys: IdempotencyKeys,
}

impl HttpCommands {
    /// Binds an `Idempotency-Key` to the command as it was `requested`, and returns the key's request number.
    pub async fn claim_key(
        &self,
        client: &client::Client,
        player: PlayerName,
        key: Option<&str>,
        requested: &Command,
    ) -> Result<Option<(wire::RequestNo, client::Given)>, Problem> {
        let Some(key) = key else { return Ok(None) };
        let fingerprint = idempotency::fingerprint(requested);
        self.idempotency_keys.claim(client, player, key, &fingerprint).await?;
        Ok(Some(for_key(player, key, &fingerprint)))
    }

    /// Submits a command, which takes effect once for its `Idempotency-Key`. Fails if the key came with another command before.
    pub async fn submit_once(
        &self,
        player: PlayerName,
        key: Option<&str>,
        command: Command,
    ) -> Result<Decided, Problem> {
        let client = self.cluster.client()?;
        let numbered = self.claim_key(&client, player, key, &command).await?;

        // An operator can issue a token for a name that is not registered, and a trade needs a wallet.
        let submission = match command {
            Command::Trade(_) if numbered.is_none() => command.into(),
            _ => commands::submission(command, numbered),
        };
        Ok(guards::submit(&self.game_server, &client.rules(), &client.player(player.as_str())?, submission).await)
    }

    /// Submits commands of one verb under one key.
    pub async fn submit_each(
        &self,
        player: PlayerName,
        all: Vec<Command>,
        key: Option<&str>,
    ) -> Result<Vec<Decided>, Problem> {
        let client = self.cluster.client()?;
        if let Some(key) = key {
            self.idempotency_keys.claim(&client, player, key, &idempotency::fingerprint_all(&all)).await?;
        }

        let submissions = commands::submissions(player, all, key);
        Ok(guards::submit_all(&self.game_server, &client.rules(), &client.player(player.as_str())?, submissions).await)
    }
}
