//! The caller of a route for operators and services.

use super::state::ApiState;
use crate::access::tokens::Authenticator;
use crate::protocol::problem::{Kind, Problem};
use actions::AccessChange;
use auth::{Permission, SignedToken, Subject, Verified};
use axum::extract::FromRef;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use client::{Client, Error, Service};
use ring::digest::{SHA256, digest};
use std::sync::Arc;
use world::{PlayerName, Standing};

/// The valid token of a request.
#[derive(Debug)]
pub struct Caller {
    pub verified: Verified,
    token: SignedToken,
}

impl FromRequestParts<ApiState> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<Self, Problem> {
        let auth = Arc::<Authenticator>::from_ref(state);
        let hint = "send `Authorization: Bearer TOKEN`; `icefarm cluster token --service NAME --may VERB` makes a service's token";
        let (verified, token) =
            auth.signed_token(&parts.headers)?.ok_or_else(|| Problem::new(Kind::OperatorsOnly, hint))?;
        auth.check_birth(&verified).await?;
        Ok(Self { verified, token })
    }
}

impl Caller {
    /// Fails unless the token allows this verb for all players.
    pub fn require(&self, permission: Permission) -> Result<(), Problem> {
        self.verified.require(permission).map_err(|why| Problem::new(Kind::NotAllowed, why))
    }

    /// Whether the token is that of `player`.
    pub fn is(&self, player: PlayerName) -> bool {
        self.verified.subject == Subject::Player(player)
    }

    /// Changes the access list. With an `Idempotency-Key`, a late retry of a ban cannot undo the unban that has followed it.
    pub async fn change_access(
        &self,
        client: &Client,
        change: AccessChange,
        reason: &str,
        key: Option<&str>,
    ) -> Result<Standing, Error> {
        let service = self.service(client, reason);
        let Some(key) = key else { return service.change_access(change).await };

        // A retry may resolve a provider's name to another login, and must not remove that one too.
        let request =
            if let AccessChange::Unlink(player, _) = change { AccessChange::Unlink(player, None) } else { change };

        // In the journal, all changes of the access list share one scope of keys.
        let scoped = digest(&SHA256, &wire::codec::encode(&(self.verified.id, request, key)));
        service.change_access_once(change, &BASE64_URL_SAFE_NO_PAD.encode(scoped)).await
    }

    /// Forwards actions with the caller's token, which the shard's leader checks again.
    pub fn service(&self, client: &Client, reason: &str) -> Service {
        client.service().on_behalf_of(self.token.clone()).because(reason).reporting_first_outcomes()
    }
}
