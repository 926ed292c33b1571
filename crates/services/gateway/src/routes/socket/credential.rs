//! The token of a WebSocket session: it is checked again when the keys change, a record of the access list concerns it or it expires, and
//! renewed when that is due.

use super::events::{Event, Events};
use crate::access::tokens::{Authenticator, now};
use crate::accounts::{Accounts, credentials};
use crate::cluster::access_watch::{AccessWatch, AccessWatchers};
use crate::protocol::messages::FromGateway;
use crate::protocol::problem::Problem;
use auth::Verified;
use futures_util::FutureExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;
use wire::accounts::Issued;
use world::PlayerName;

/// The pause before a failed renewal is tried again.
const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// A timer runs on the monotonic clock, and a token expires by the wall clock. So a long wait is cut into parts.
const MAX_EXPIRY_WAIT: Duration = Duration::from_hours(1);

/// What checks and renews the tokens of all sessions.
pub struct TokenChecks {
    pub auth: Arc<Authenticator>,
    pub accounts: Arc<Accounts>,
    /// Changes when all open connections must check their tokens again.
    pub gate_version: watch::Receiver<u64>,
    pub access_watchers: Arc<AccessWatchers>,
    pub count: metrics::Counter,
}

pub struct Credential {
    checks: Arc<TokenChecks>,
    player: PlayerName,
    token: Verified,
    /// Notified by `watch`, which follows the current token.
    concerned: Arc<Notify>,
    watch: AccessWatch,
    /// Whether the client takes a new token, and none is being issued.
    may_renew: bool,
}

impl Credential {
    /// Verifies the token of a `hello`, and adds the events that concern it.
    pub async fn verify(
        checks: &Arc<TokenChecks>,
        token: &str,
        renews: bool,
        events: &mut Events,
    ) -> Result<Self, Problem> {
        // A change during the verification must cause another check.
        let mut gate_version = checks.gate_version.clone();
        gate_version.mark_unchanged();
        let (player, token) = checks.auth.player(token).await?;
        let concerned = Arc::default();
        let watch = checks.access_watchers.watch(player, token.id, &concerned);

        let mut credential = Self { checks: checks.clone(), player, token, concerned, watch, may_renew: renews };
        credential.check(gate_version, events)?;
        Ok(credential)
    }

    pub fn player(&self) -> PlayerName {
        self.player
    }

    pub fn token(&self) -> &Verified {
        &self.token
    }

    /// Checks the token, begins its renewal if that is due, and waits for the next reason to check it.
    pub fn check(&mut self, mut gate_version: watch::Receiver<u64>, events: &Events) -> Result<(), Problem> {
        self.checks.count.increment(1);
        self.checks.auth.recheck(&self.token)?;
        if self.may_renew && credentials::is_renewal_due(&self.checks.accounts, &self.token) {
            self.may_renew = false;
            let renewal = renew(self.checks.accounts.clone(), self.player, self.token.clone());
            events.add(renewal.map(|issued| Event::Renewed(Box::new(issued))));
        }
        let left = self.token.expires.map(|expires| Duration::from_millis(expires.0.saturating_sub(now().0)));
        let wait = left.map_or(MAX_EXPIRY_WAIT, |left| left.min(MAX_EXPIRY_WAIT));
        let concerned = self.concerned.clone();
        events.add(async move {
            tokio::select! {
                () = concerned.notified() => {}
                Ok(()) = gate_version.changed() => {}
                () = sleep(wait) => {}
            }
            Event::TokenCheck(gate_version)
        });
        Ok(())
    }

    /// Fails once the token has expired. The timer for that stands still while the machine sleeps, so each message asks.
    pub fn check_expiry(&self) -> Result<(), Problem> {
        if self.token.expires.is_some_and(|expires| expires <= now()) {
            self.checks.auth.recheck(&self.token)
        } else {
            Ok(())
        }
    }

    /// Goes on under the new token, and returns the message for the client.
    pub fn adopt(&mut self, Issued { token, recovery_code, .. }: Issued) -> Result<FromGateway, Problem> {
        (self.token, self.may_renew) = (self.checks.auth.verify_locally(&token)?, true);
        self.watch = self.checks.access_watchers.watch(self.player, self.token.id, &self.concerned);
        // The token may have been revoked before it was watched.
        self.concerned.notify_one();
        Ok(FromGateway::Renewed { token, recovery_code })
    }
}

/// Retries until the session ends, which it does if the token is no longer valid.
async fn renew(accounts: Arc<Accounts>, player: PlayerName, token: Verified) -> Issued {
    loop {
        if let Ok(issued) = credentials::renew(&accounts, player, &token).await {
            return issued;
        }
        sleep(RETRY_PAUSE).await;
    }
}
