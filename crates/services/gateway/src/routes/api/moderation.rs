//! Accounts as operators and services see and change them, and the audit log. Players may see and delete their own.

use super::extract::{Body, IdempotencyKey, PathParam, QueryParams};
use super::keyed::PlayerPath;
use super::players::{no_such_player, parse_name};
use super::responses::{CommonErrors, ModerationErrors, ServiceErrors, no_store, rejected};
use super::service_auth::Caller;
use crate::accounts::{Accounts, credentials};
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use actions::{AccessChange, MAX_TERM_DAYS};
use auth::{Permission, SignedToken};
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use client::AuditQuery;
use serde::Deserialize;
use std::sync::Arc;
use std::time::Duration;
use utoipa::{IntoParams, ToSchema};
use world::PlayerName;

const DEFAULT_ENTRIES: u32 = 50;

/// Why an account is changed, or a line is removed.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    pub(super) reason: String,
}

/// Why a player is banned, and for how long.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Ban {
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
    /// The ban ends by itself after this many seconds.
    #[serde(default)]
    #[schema(minimum = 1, maximum = 8_640_000_000_u64, example = 86_400)]
    for_s: Option<u64>,
}

/// Why an account is deleted.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Deletion {
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
    /// A player whose own token expires needs the recovery code too.
    #[serde(default)]
    #[schema(max_length = 64)]
    recovery_code: Option<String>,
}

/// The token to revoke.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Revocation {
    /// The token, or its id.
    #[schema(example = "5d41402abc4b2a76")]
    token: String,
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
}

/// A page of the audit log.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct AuditParams {
    /// Only entries about this player.
    #[param(min_length = 1, max_length = 32)]
    player: Option<String>,
    /// `next` from the previous answer.
    #[param(pattern = "^[0-9]{1,15}-[0-9]{1,4}-[0-9]{1,9}$")]
    before: Option<String>,
    /// The most entries; 50 by default.
    #[param(minimum = 1, maximum = 200)]
    limit: Option<u32>,
}

/// A player's account: its status, its wallet and its logins.
#[utoipa::path(
    get, path = "/v1/players/{name}/account", tag = "services", security(("token" = [])), params(PlayerPath),
    responses(
        (status = 200, description = "The account.", body = api_json::AccountAnswer),
        (status = 404, description = "Nobody ever had this name.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn account(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
) -> Result<Response, Problem> {
    let player = own_or_permitted(&cluster, &caller, Permission::Show, &name).await?;
    let account =
        cluster.fan_out_client(None)?.service().account(player).await?.ok_or_else(|| no_such_player(&name))?;
    Ok(no_store(StatusCode::OK, &api_json::AccountAnswer::from(&account)))
}

/// Ban a player. Within five seconds every reachable node refuses the player, on open connections too.
///
/// The player's offers and sales are suspended. A ban replaces the one before it.
#[utoipa::path(
    post, path = "/v1/players/{name}/ban", tag = "services", request_body = Ban, security(("token" = [])),
    params(PlayerPath, IdempotencyKey),
    responses((status = 200, description = "Done.", body = api_json::Moderated), ModerationErrors, ServiceErrors, CommonErrors)
)]
pub async fn ban(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<Ban>,
) -> Result<Response, Problem> {
    caller.require(Permission::Ban)?;
    if body.for_s.is_some_and(|seconds| !(1..=MAX_TERM_DAYS * 86_400).contains(&seconds)) {
        return Err(Problem::bad_request(format!("`for_s` must be at least 1, and at most {MAX_TERM_DAYS} days")));
    }

    let ban = |player| AccessChange::ban(player, body.for_s.map(Duration::from_secs));
    moderate(&cluster, &caller, (&ban, "banned"), &name, &body.reason, key.as_deref()).await
}

/// Lift a ban.
#[utoipa::path(
    post, path = "/v1/players/{name}/unban", tag = "services", request_body = Reason, security(("token" = [])),
    params(PlayerPath, IdempotencyKey),
    responses((status = 200, description = "Done.", body = api_json::Moderated), ModerationErrors, ServiceErrors, CommonErrors)
)]
pub async fn unban(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<Reason>,
) -> Result<Response, Problem> {
    caller.require(Permission::Unban)?;
    moderate(&cluster, &caller, (&AccessChange::Unban, "unbanned"), &name, &body.reason, key.as_deref()).await
}

/// Revoke all of a player's tokens, and the recovery code.
#[utoipa::path(
    post, path = "/v1/players/{name}/revoke", tag = "services", request_body = Reason, security(("token" = [])),
    params(PlayerPath, IdempotencyKey),
    responses((status = 200, description = "Done.", body = api_json::Moderated), ModerationErrors, ServiceErrors, CommonErrors)
)]
pub async fn revoke(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<Reason>,
) -> Result<Response, Problem> {
    caller.require(Permission::Revoke)?;
    moderate(&cluster, &caller, (&AccessChange::Revoke, "revoked"), &name, &body.reason, key.as_deref()).await
}

/// Delete an account, which cannot be undone. The cluster frees the land and burns the wallet by itself.
///
/// A player's own request first waits for the period that the operator has set. Its `outcome` is then `scheduled`.
#[utoipa::path(
    post, path = "/v1/players/{name}/delete", tag = "services", request_body = Deletion, security(("token" = [])),
    params(PlayerPath, IdempotencyKey),
    responses(
        (status = 200, description = "The deletion has begun; the account's `status` shows when it has ended.", body = api_json::Moderated),
        ModerationErrors, ServiceErrors, CommonErrors,
    )
)]
pub async fn delete(
    State(cluster): State<Arc<Cluster>>,
    State(accounts): State<Arc<Accounts>>,
    caller: Caller,
    PathParam(name): PathParam,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<Deletion>,
) -> Result<Response, Problem> {
    let player = parse_name(&name)?;
    if !caller.is(player) {
        caller.require(Permission::Delete)?;
        return moderate(&cluster, &caller, (&AccessChange::Delete, "deleting"), &name, &body.reason, key.as_deref())
            .await;
    }
    credentials::require_owner(&accounts, player, &caller.verified, body.recovery_code.as_deref()).await?;

    let change = AccessChange::delete(player, accounts.settings().accounts.deletion_wait);
    let service = cluster.client()?.service().naming(caller.verified.actor()).because(&body.reason);
    match service.change_access(change).await {
        Ok(standing) => {
            let outcome = if standing.status.is_deleted() { "deleting" } else { "scheduled" };
            Ok(no_store(StatusCode::OK, &api_json::Moderated::new(outcome, player, &standing)))
        }
        Err(error) => rejected(error),
    }
}

/// Cancel a deletion that a player has asked for, within its waiting period.
#[utoipa::path(
    post, path = "/v1/players/{name}/cancel-deletion", operation_id = "cancelDeletion", tag = "services", request_body = Reason,
    security(("token" = [])), params(PlayerPath, IdempotencyKey),
    responses((status = 200, description = "Done.", body = api_json::Moderated), ModerationErrors, ServiceErrors, CommonErrors)
)]
pub async fn cancel_deletion(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<Reason>,
) -> Result<Response, Problem> {
    caller.require(Permission::Delete)?;
    moderate(&cluster, &caller, (&AccessChange::CancelDeletion, "cancelled"), &name, &body.reason, key.as_deref()).await
}

/// Revoke one token of any kind. Only an operator may.
#[utoipa::path(
    post, path = "/v1/tokens/revoke", tag = "services", request_body = Revocation, security(("token" = [])),
    responses(
        (status = 200, description = "Within five seconds every reachable node refuses the token.", body = api_json::TokenRevoked),
        (status = 413, description = "The body is too large.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn revoke_token(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    Body(body): Body<Revocation>,
) -> Result<Response, Problem> {
    let token =
        SignedToken::parse_id(&body.token).map_err(|error| Problem::bad_request(format!("`token`: {error}")))?;
    let service = caller.service(&cluster.client()?, &body.reason);
    match SignedToken::parse_text(&body.token) {
        Some(signed) => service.revoke_signed_token(&signed).await?,
        None => service.revoke_token(token).await?,
    }
    Ok(no_store(StatusCode::OK, &api_json::TokenRevoked::from(token)))
}

/// What operators and services have done, the latest first.
#[utoipa::path(
    get, path = "/v1/audit", tag = "services", security(("token" = [])), params(AuditParams),
    responses((status = 200, description = "A page of the audit log.", body = api_json::AuditLog), ServiceErrors, CommonErrors)
)]
pub async fn audit(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    QueryParams(page): QueryParams<AuditParams>,
) -> Result<Response, Problem> {
    caller.require(Permission::Audit)?;
    let client = cluster.fan_out_client(None)?;
    let before = page
        .before
        .map(|before| before.parse())
        .transpose()
        .map_err(|error| Problem::bad_request(format!("`before`: {error}")))?;
    let player = match &page.player {
        Some(name) => Some(names::resolve(&client, parse_name(name)?).await?),
        None => None,
    };
    let limit = page.limit.unwrap_or(DEFAULT_ENTRIES);
    let entries = client.service().audit(AuditQuery::new(player, before, limit)).await?;
    Ok(no_store(StatusCode::OK, &api_json::AuditLog::new(&entries, limit)))
}

/// The player called `name`, if that is the caller or the caller has the permission.
pub async fn own_or_permitted(
    cluster: &Cluster,
    caller: &Caller,
    permission: Permission,
    name: &str,
) -> Result<PlayerName, Problem> {
    let player = parse_name(name)?;
    if caller.is(player) {
        return Ok(player);
    }
    caller.require(permission)?;
    Ok(names::resolve(&cluster.client()?, player).await?)
}

async fn moderate(
    cluster: &Cluster,
    caller: &Caller,
    (change, outcome): (&(dyn Fn(PlayerName) -> AccessChange + Sync), &'static str),
    name: &str,
    reason: &str,
    key: Option<&str>,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let reader = client.service();
    let found = names::find_account(&client, parse_name(name)?, |name| reader.account(name)).await?;
    let player = found.ok_or_else(|| no_such_player(name))?;
    match caller.change_access(&client, change(player), reason, key).await {
        Ok(standing) => Ok(no_store(StatusCode::OK, &api_json::Moderated::new(outcome, player, &standing))),
        Err(error) => rejected(error),
    }
}
