//! Authentication: verifies bearer tokens, and signs tokens and recovery codes for players.

use crate::cluster::birth_checks::BirthChecks;
use crate::config::Secrets;
use crate::protocol::problem::{Kind, Problem};
use auth::{Gate, SignedToken, Subject, Token, TokenDetails, TokenError, Verified};
use axum::http::{HeaderMap, header};
use boot_time::Instant;
use client::Redaction;
use gateway_proto::Holder;
use placement::ClusterId;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::sync::watch;
use world::{Account, Millis, PlayerName};

/// Verifies tokens, and issues those of players.
#[derive(Debug)]
pub struct Authenticator {
    pub gate: Arc<Gate>,
    pub births: BirthChecks,
    /// In a standalone gateway, when the gate stops counting as current.
    gate_expiry: watch::Receiver<Option<Instant>>,
    cluster: ClusterId,
    secrets: watch::Receiver<Secrets>,
}

impl Authenticator {
    pub fn new(
        gate: Arc<Gate>,
        gate_expiry: watch::Receiver<Option<Instant>>,
        secrets: watch::Receiver<Secrets>,
        births: BirthChecks,
    ) -> Self {
        Self { cluster: gate.keys().cluster, gate, births, gate_expiry, secrets }
    }

    /// Checks a token, given as text, completely.
    pub async fn verify(&self, token: &str) -> Result<Verified, Problem> {
        let verified = self.verify_locally(token)?;
        self.check_birth(&verified).await.map(|()| verified)
    }

    /// Checks that a player's token is for the account that has the name now.
    pub async fn check_birth(&self, token: &Verified) -> Result<(), Problem> {
        let recoveries = *self.births.recoveries().borrow();
        let Some(account) = token.required_account(recoveries) else { return Ok(()) };
        // Boxed, because few tokens need it.
        Box::pin(self.births.check(account)).await
    }

    /// Like [`Self::verify`], for a token that must be a player's.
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
        Redaction(&*self.gate)
    }

    /// Checks a token, given as text. A player's token may also need a check of the account's birth number.
    pub fn verify_locally(&self, token: &str) -> Result<Verified, Problem> {
        let verified = self.authenticate(token)?;
        self.gate.check(&verified, now())?;
        Ok(verified)
    }

    /// Checks only the signature of a token.
    pub fn authenticate(&self, token: &str) -> Result<Verified, Problem> {
        self.require_current_gate()?;
        Ok(self.gate.authenticate(token, now())?)
    }

    /// Checks that the token of an open connection is still valid.
    pub fn recheck(&self, token: &Verified) -> Result<(), Problem> {
        self.require_current_gate()?;
        Ok(self.gate.check(token, now())?)
    }

    /// A stale gate would accept a banned player, and refuse a token from a new key.
    pub fn require_current_gate(&self) -> Result<(), Problem> {
        if self.gate_expiry.borrow().is_none_or(|end| Instant::now() < end) {
            return Ok(());
        }
        Err(Problem::at_capacity("this gateway reaches no node, and so cannot check tokens: use another gateway")
            .with_reason(Some("not_connected")))
    }

    /// The token of a request, if it has one, and what it says. It serves to recognize operators and services.
    pub fn signed_token(&self, headers: &HeaderMap) -> Result<Option<(Verified, SignedToken)>, Problem> {
        let Some(text) = bearer(headers)? else { return Ok(None) };
        let signed = text.parse().map_err(TokenError::Text)?;
        Ok(Some((self.verify_locally(text)?, signed)))
    }

    /// Whether this gateway signs with the current key.
    pub fn can_renew(&self) -> bool {
        self.gate.keys().current.players == self.secrets.borrow().players.signing.public()
    }

    /// The code that a player writes down in order to play on another device.
    pub fn recovery_code(&self, holder: Holder) -> String {
        self.secrets.borrow().players.recovery.recovery_code(self.cluster, holder)
    }

    /// Whether `code` is this player's recovery code, here or in a cluster that this one was restored from.
    pub fn recovers(&self, holder: Holder, code: &str) -> bool {
        let key = self.secrets.borrow().players.recovery.clone();
        // A Japanese keyboard types a long vowel mark for the hyphen.
        let code = names::ascii_digits(&names::normalize(code)).replace('ー', "-");
        self.gate.keys().clusters().any(|cluster| key.recovers(cluster, holder, &code))
    }

    pub fn issue(
        &self,
        (player, Account { birth }, generation): Holder,
        expires: Option<Millis>,
        confirmed: Option<u32>,
    ) -> SignedToken {
        let details = TokenDetails { birth, generation, holder: None, confirmed };
        let token = Token { expires, details, ..Token::new(self.cluster, Subject::Player(player), now()) };
        self.secrets.borrow().players.signing.issue(&token)
    }
}

impl From<TokenError> for Problem {
    fn from(error: TokenError) -> Self {
        let reason = match error {
            TokenError::Revoked | TokenError::NodeRemoved(_) => Some("revoked"),
            TokenError::Deleted(_) => Some("deleted"),
            TokenError::Expired { .. } => Some("expired"),
            _ => None,
        };
        let problem = match error {
            TokenError::Banned(_) => Self::new(Kind::Banned, error),
            TokenError::BannedUntil(_, end) => Self::new(Kind::Banned, error).with("until_ms", end.0.into()),
            TokenError::DeletionScheduled(_, due) => {
                Self::new(Kind::DeletionScheduled, error).with("deletion_due_ms", due.0.into())
            }
            TokenError::Deleted(_) | TokenError::NodeRemoved(_) => Self::new(Kind::BadToken, error),
            _ => Self::new(
                Kind::BadToken,
                format!("{error}. `POST /v1/players` gives a player another token for `name` and `recovery_code`"),
            ),
        };
        problem.with_reason(reason)
    }
}

/// A browser adds these by itself, for the password prompt of a proxy.
const BROWSER_SCHEMES: [&str; 4] = ["basic", "digest", "negotiate", "ntlm"];

/// The bearer token of a request, if there is one.
pub fn bearer(headers: &HeaderMap) -> Result<Option<&str>, Problem> {
    let Some(value) = headers.get(header::AUTHORIZATION) else { return Ok(None) };
    let token = value.to_str().ok().and_then(|value| value.split_once(' '));
    if token.is_some_and(|(scheme, _)| BROWSER_SCHEMES.iter().any(|known| scheme.eq_ignore_ascii_case(known))) {
        return Ok(None);
    }

    let token = token.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
    let (_, token) = token.ok_or_else(|| Problem::new(Kind::BadToken, "`Authorization` must be `Bearer TOKEN`"))?;
    Ok(Some(token.trim()))
}

pub fn now() -> Millis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}
