//! Finding an account by its name or by an external identity, and listing and removing its logins.

use super::extract::{Body, IdempotencyKey, PathParam};
use super::keyed::PlayerPath;
use super::logins::sign_out_as;
use super::moderation::own_or_permitted;
use super::players::{no_such_player, parse_name};
use super::responses::{CommonErrors, ModerationErrors, ServiceErrors, no_store, rejected};
use super::service_auth::Caller;
use crate::access::tokens::{Authenticator, bearer};
use crate::accounts::credentials::Unlink;
use crate::accounts::{Accounts, notes};
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Kind, Problem};
use actions::AccessChange;
use auth::identity::STUDIO;
use auth::{Permission, Subject};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::ToSchema;

/// An account to find: by `name`, by `external_id`, or by `provider` and `subject`.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Search {
    /// The player's name, in any letter case.
    #[schema(min_length = 1, max_length = 32, example = "scrat")]
    name: Option<String>,
    /// The player's id at the studio.
    external_id: Option<String>,
    /// One of the names that `GET /v1/logins` lists, or an issuer's URL. A provider with many tenants needs the tenant's own issuer.
    provider: Option<String>,
    /// The `sub` of the player's ID tokens.
    subject: Option<String>,
    /// For the audit log. At most 512 bytes.
    #[schema(max_length = 512)]
    reason: String,
}

/// The logins to remove.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Unlinking {
    /// A login's id, its provider's name, or the external id. Without it, all logins go.
    login: Option<String>,
    /// For the audit log. At most 512 bytes.
    #[schema(max_length = 512)]
    reason: String,
    /// A player whose own token expires needs the recovery code too.
    #[schema(max_length = 64)]
    recovery_code: Option<String>,
}

/// The player's new credentials, or the answer for support.
#[derive(ToSchema)]
#[serde(untagged)]
#[expect(dead_code, reason = "only describes a response for OpenAPI")]
enum Unlinked {
    Own(Box<api_json::Registered>),
    Support(api_json::Moderated),
}

/// Find an account. The audit log records it.
///
/// It is a `POST`, so that no proxy logs an identity.
#[utoipa::path(
    post, path = "/v1/accounts/find", operation_id = "findAccount", tag = "services", request_body = Search, security(("token" = [])),
    responses(
        (status = 200, description = "The account.", body = api_json::AccountAnswer),
        (status = 404, description = "No account has this name or this identity.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn find(
    State(cluster): State<Arc<Cluster>>,
    State(accounts): State<Arc<Accounts>>,
    caller: Caller,
    Body(Search { name, external_id, provider, subject, reason }): Body<Search>,
) -> Result<Response, Problem> {
    caller.require(Permission::Show)?;
    let client = cluster.fan_out_client(None)?;
    let service = client.service();
    let unknown = || Problem::new(Kind::NotLinked, "no account has this identity");

    let player = match (name, external_id, provider, subject) {
        (Some(name), None, None, None) => names::resolve(&client, parse_name(&name)?).await?,
        (None, Some(id), None, None) => service.holder_of(STUDIO, &id).await?.ok_or_else(unknown)?,
        (None, None, Some(provider), Some(subject)) => {
            service.holder_of(&issuer(&accounts, provider), &subject).await?.ok_or_else(unknown)?
        }
        _ => return Err(Problem::bad_request("give `name`; or `external_id`; or `provider` and `subject`")),
    };

    let account = service.account(player).await?.ok_or_else(|| no_such_player(player.as_str()))?;
    notes::record(&cluster, &caller.verified, ("find", player), &reason).await?;
    Ok(no_store(StatusCode::OK, &api_json::AccountAnswer::from(&account)))
}

fn issuer(accounts: &Accounts, provider: String) -> String {
    let providers = &accounts.settings().accounts.providers;
    providers.iter().find(|known| known.name == provider).map_or(provider, |known| known.issuer.clone())
}

/// A player's logins. The player's own token may read them too.
#[utoipa::path(
    get, path = "/v1/players/{name}/logins", operation_id = "listLogins", tag = "services", security(("token" = [])), params(PlayerPath),
    responses((status = 200, description = "The logins; none if nobody has this name.", body = api_json::LoginList), ServiceErrors, CommonErrors)
)]
pub async fn logins(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
) -> Result<Response, Problem> {
    let player = own_or_permitted(&cluster, &caller, Permission::Show, &name).await?;
    let logins = cluster.client()?.service().logins(player).await?;
    Ok(no_store(StatusCode::OK, &api_json::LoginList::from(&logins[..])))
}

/// Remove one login or all, and revoke all of the player's tokens and the recovery code.
///
/// With the player's own token, it answers like signing out everywhere, and is repeated with the same `Idempotency-Key`.
#[utoipa::path(
    post, path = "/v1/players/{name}/unlink", operation_id = "unlink", tag = "services", request_body = Unlinking,
    security(("token" = [])), params(PlayerPath, IdempotencyKey),
    responses(
        (status = 200, description = "Done. The player gets new credentials.", body = Unlinked),
        ModerationErrors, ServiceErrors, CommonErrors,
    )
)]
pub async fn unlink(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    State(accounts): State<Arc<Accounts>>,
    (headers, caller): (HeaderMap, Result<Caller, Problem>),
    (PathParam(name), IdempotencyKey(key)): (PathParam, IdempotencyKey),
    Body(body): Body<Unlinking>,
) -> Result<Response, Problem> {
    let typed = parse_name(&name)?;
    if let Some(token) = bearer(&headers)?.map(|token| auth.authenticate(token)).transpose()?
        && token.subject == Subject::Player(typed)
    {
        let unlink = body.login.as_deref().map_or(Unlink::All, Unlink::One);
        return sign_out_as(&auth, &accounts, (typed, &token), key, body.recovery_code.as_deref(), unlink).await;
    }

    let (caller, client) = (caller?, cluster.client()?);
    caller.require(Permission::Unlink)?;
    let reader = client.service();
    let found = names::find_account(&client, typed, |name| reader.account(name)).await?;
    let player = found.ok_or_else(|| no_such_player(&name))?;
    let login = match &body.login {
        Some(typed) => Some(client.service().choose_login(player, typed).await?),
        None => None,
    };

    match caller.change_access(&client, AccessChange::Unlink(player, login), &body.reason, key.as_deref()).await {
        Ok(standing) => Ok(no_store(StatusCode::OK, &api_json::Moderated::new("unlinked", player, &standing))),
        Err(error) => rejected(error),
    }
}
