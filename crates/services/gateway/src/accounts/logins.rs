//! Enters a player by an external identity: a subject at an `OpenID` Connect provider, or an id at the studio.
//!
//! The account lists the identity first, and a first-wins binding then names the account and its birth number. So a login that is
//! interrupted or races with another never leads to a stranger's farm.

use super::{credentials, notes, registration};
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use crate::state::AppState;
use auth::{Permission, Verified};
use client::{Error, Service};
use ring::digest::{SHA256, digest};
use wire::accounts::{FirstLogin, TokenAnswer};
use world::action::{Action, ActionOutcome, ActionRejection, Binding, BindingId, Link};
use world::{Millis, PlayerName};

/// The provider of external ids. No issuer is called so, since an issuer is a URL.
const STUDIO: &str = "studio";
/// The longest external id, in bytes; the same as the longest subject in `OpenID` Connect.
const MAX_EXTERNAL_ID: usize = 255;

/// The identity of `subject` at `issuer`, which players know as `provider`.
pub fn identity(provider: &str, issuer: &str, subject: &str) -> Link {
    let digest = digest(&SHA256, format!("{} {issuer} {subject}", issuer.len()).as_bytes());
    let hash = u128::from_be_bytes(*digest.as_ref().first_chunk().expect("SHA-256 has 32 bytes"));
    Link { id: BindingId::Identity(hash), provider: provider.to_owned() }
}

/// Enters a player for a studio's server.
pub async fn for_service(
    app: &AppState,
    caller: &Verified,
    external_id: &str,
    first: Option<FirstLogin>,
) -> Result<TokenAnswer, Problem> {
    caller.require(Permission::Login).map_err(|why| Problem::new(Kind::NotAllowed, why))?;
    if !(1..=MAX_EXTERNAL_ID).contains(&external_id.len()) {
        return Err(Problem::bad_request(format!(
            "`external_id` has {} bytes: 1 to {MAX_EXTERNAL_ID} are allowed",
            external_id.len()
        )));
    }
    let (answer, is_first) = enter(app, &identity(STUDIO, STUDIO, external_id), first, (None, caller.expires)).await?;
    if let (TokenAnswer::Issued(issued), true) = (&answer, is_first) {
        notes::record(app, caller, ("link", issued.player.name), "").await?;
    }
    Ok(answer)
}

/// Enters the player of an identity that has been verified. Also returns whether this request has linked the identity.
///
/// A registration is charged to the address `from`, and the token expires at `limit` or earlier.
pub async fn enter(
    app: &AppState,
    identity: &Link,
    first: Option<FirstLogin>,
    (from, limit): (Option<ClientAddr>, Option<Millis>),
) -> Result<(TokenAnswer, bool), Problem> {
    let service = app.client()?.service();
    let to_link = match &first {
        Some(FirstLogin::Link { token, recovery_code }) => Some(owner(app, token, recovery_code.as_deref()).await?),
        Some(FirstLogin::Register(_)) | None => None,
    };
    let (player, is_first) = match (bound_player(app, &service, identity.id).await?, to_link, &first) {
        (Some(player), ..) => (Ok(player), false),
        (None, Some(player), _) => {
            (bind(&service, player, identity, Action::Link(player, identity.clone())).await, true)
        }
        (None, None, Some(FirstLogin::Register(name))) => {
            let name = names::validate(name).map_err(Problem::bad_request)?;
            if !registration::reserve(app, name, from).await? {
                return Ok((TokenAnswer::Rejected(ActionRejection::NameTaken(name)), false));
            }
            (bind(&service, name, identity, Action::Enrol(name, identity.clone())).await, true)
        }
        (None, None, Some(FirstLogin::Link { .. }) | None) => return Ok((TokenAnswer::NotLinked, false)),
    };
    let player = match player {
        Ok(player) if to_link.is_some_and(|to_link| to_link != player) => {
            return Ok((TokenAnswer::LinkedElsewhere, false));
        }
        Err(Error::ActionRejected(rejection, _)) => return Ok((TokenAnswer::Rejected(rejection), false)),
        player => player?,
    };
    let holder = credentials::holder(app, player).await?.ok_or_else(Problem::unexpected_answer)?;
    let issued = credentials::issue(app, holder, is_first && to_link.is_none(), limit).await?;
    Ok((TokenAnswer::Issued(issued), is_first))
}

/// The player whose farm the holder of `token` may link. A link outlives any token, so it takes the owner.
async fn owner(app: &AppState, token: &str, recovery_code: Option<&str>) -> Result<PlayerName, Problem> {
    let (player, verified) = app.player(token).await?;
    auth::TokenError::check_standing(player, verified.generation, credentials::standing(app, player).await?)?;
    credentials::require_owner(app, player, &verified, recovery_code).await.map(|()| player)
}

/// The player that an identity is bound to. A binding whose account a restore has lost, or that was deleted, is removed.
async fn bound_player(app: &AppState, service: &Service, id: BindingId) -> Result<Option<PlayerName>, Problem> {
    let Some(binding) = service.binding(id).await? else { return Ok(None) };
    let (account, _) = service.profile(binding.player).await?;
    let is_current = account.is_some_and(|account| Binding::to_account(binding.player, account) == binding);
    if is_current && app.auth.gate.standing(binding.player).status != world::AccountStatus::Deleted {
        return Ok(Some(binding.player));
    }
    service.act(Action::Unbind(id, binding)).await?;
    Ok(None)
}

/// Lists the identity with the account of `player` by the action `list`, and binds it. Returns the player who has won the binding.
async fn bind(service: &Service, player: PlayerName, identity: &Link, list: Action) -> Result<PlayerName, Error> {
    let ActionOutcome::Enrolled(account) = service.act(list).await? else {
        return Err(client::Error::Invalid { reason: "the shard answered something else".to_owned() });
    };
    let winner = service.bind(identity.id, Binding::to_account(player, account)).await?.player;
    if winner != player {
        service.act(Action::Unlink(player, identity.id)).await?;
    }
    Ok(winner)
}
