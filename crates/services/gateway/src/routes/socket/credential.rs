//! The token of a WebSocket session: it is checked again when the keys change, a record of the access list concerns it or it expires, and
//! renewed when that is due.

use super::events::{Event, Events};
use crate::access::tokens::now;
use crate::accounts::credentials;
use crate::cluster::access_watch::AccessWatch;
use crate::protocol::messages::FromGateway;
use crate::protocol::problem::Problem;
use crate::state::AppState;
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

pub struct Credential {
    app: Arc<AppState>,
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
    pub async fn verify(app: &Arc<AppState>, token: &str, renews: bool, events: &mut Events) -> Result<Self, Problem> {
        // A change during the verification must cause another check.
        let mut gate_version = app.gate_version.clone();
        gate_version.mark_unchanged();
        let (player, token) = app.player(token).await?;
        let concerned = Arc::default();
        let watch = app.access_watchers.watch(player, token.id, &concerned);

        let mut credential = Self { app: app.clone(), player, token, concerned, watch, may_renew: renews };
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
        self.app.meters.token_checks.increment(1);
        self.app.auth.recheck(&self.token)?;
        if self.may_renew && credentials::is_renewal_due(&self.app, &self.token) {
            self.may_renew = false;
            let (app, player, token) = (self.app.clone(), self.player, self.token.clone());
            events.add(renew(app, player, token).map(|issued| Event::Renewed(Box::new(issued))));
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
            self.app.auth.recheck(&self.token)
        } else {
            Ok(())
        }
    }

    /// Goes on under the new token, and returns the message for the client.
    pub fn adopt(&mut self, Issued { token, recovery_code, .. }: Issued) -> Result<FromGateway, Problem> {
        (self.token, self.may_renew) = (self.app.auth.verify(&token)?, true);
        self.watch = self.app.access_watchers.watch(self.player, self.token.id, &self.concerned);
        // The token may have been revoked before it was watched.
        self.concerned.notify_one();
        Ok(FromGateway::Renewed { token, recovery_code })
    }
}

/// Retries until the session ends, which it does if the token is no longer valid.
async fn renew(app: Arc<AppState>, player: PlayerName, token: Verified) -> Issued {
    loop {
        if let Ok(issued) = credentials::renew(&app, player, &token).await {
            return issued;
        }
        sleep(RETRY_PAUSE).await;
    }
}
