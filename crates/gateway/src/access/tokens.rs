//! Authentication: verifies bearer tokens, and issues tokens and recovery codes to players.

use super::token_cache::TokenCache;
use crate::protocol::problem::{Kind, Problem};
use auth::{SignedToken, Subject, Token, TokenKey, TokenKeyError, TokenKeys, Verified};
use axum::http::{HeaderMap, header};
use std::fmt::Display;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};
use world::{Account, Millis, PlayerName};

/// The private key that signs players' tokens, in the node's key directory.
pub const PLAYERS_KEY: &str = "players.key";
/// The token with which the gateway authenticates to the cluster, in the node's key directory.
pub const GATEWAY_TOKEN: &str = "gateway.token";

/// Verifies tokens, and issues those of players.
#[derive(Debug)]
pub struct Authenticator {
    tokens: TokenCache,
    players: TokenKey,
    operators_only: AtomicBool,
}

impl Authenticator {
    pub fn load(keys: TokenKeys, directory: &Path) -> Result<Self, TokenKeyError> {
        let players = TokenKey::load(&directory.join(PLAYERS_KEY))?;
        Ok(Self { tokens: TokenCache::new(keys), players, operators_only: AtomicBool::new(false) })
    }

    /// Whether addresses, paths and processes are shown to operators alone.
    pub fn operators_only(&self) -> bool {
        self.operators_only.load(Ordering::Relaxed)
    }

    /// Sets whether addresses, paths and processes are shown to operators alone.
    pub fn set_operators_only(&self, only: bool) {
        self.operators_only.store(only, Ordering::Relaxed);
    }

    /// Checks the signature of a token, given as text. A player's token may also need a check of the account.
    pub fn verify(&self, token: &str) -> Result<Verified, Problem> {
        self.tokens.verify(token, now()).map_err(invalid_token)
    }

    /// The token of a request, with its subject, if the request has one. It serves to recognize operators.
    pub fn signed_token(&self, headers: &HeaderMap) -> Result<Option<(Subject, SignedToken)>, Problem> {
        let Some(text) = bearer(headers)? else { return Ok(None) };
        let signed = text.parse().map_err(invalid_token)?;
        Ok(Some((self.verify(text)?.subject, signed)))
    }

    /// The code that a player writes down in order to play on another device.
    pub fn recovery_code(&self, player: (PlayerName, Account)) -> String {
        self.players.recovery_code(self.tokens.keys().cluster, player)
    }

    /// Whether `code` is this player's recovery code, here or in a cluster that this one was restored from.
    pub fn recovers(&self, player: (PlayerName, Account), code: &str) -> bool {
        self.tokens.keys().clusters().any(|cluster| self.players.recovers(cluster, player, code))
    }

    pub fn issue(&self, (player, Account { birth }): (PlayerName, Account)) -> SignedToken {
        let (cluster, subject) = (self.tokens.keys().cluster, Subject::Player(player));
        self.players.issue(&Token { cluster, subject, issued: now(), expires: None, birth })
    }
}

/// Adds the hint that players can recover a token themselves.
fn invalid_token(error: impl Display) -> Problem {
    Problem::new(
        Kind::BadToken,
        format!("{error}. `POST /v1/players` gives a player another token for `name` and `recovery_code`"),
    )
}

/// The bearer token of a request, if there is one.
pub fn bearer(headers: &HeaderMap) -> Result<Option<&str>, Problem> {
    let Some(value) = headers.get(header::AUTHORIZATION) else { return Ok(None) };
    let token = value.to_str().ok().and_then(|value| value.split_once(' '));
    let token = token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
    let (_, token) = token.ok_or_else(|| Problem::new(Kind::BadToken, "`Authorization` must be `Bearer TOKEN`"))?;
    Ok(Some(token.trim()))
}

pub(crate) fn load_gateway_token(directory: &Path) -> Result<SignedToken, TokenKeyError> {
    SignedToken::load(&directory.join(GATEWAY_TOKEN))
}

fn now() -> Millis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
