//! `/v1/logins`: entering by an external identity; and signing out everywhere.

use super::extract::{Body, IdempotencyKey, PathParam};
use super::keyed::PlayerPath;
use super::players::parse_name;
use super::responses::{CommonErrors, ServiceErrors, no_store};
use crate::access::limits::Limits;
use crate::access::tokens::{Authenticator, bearer, now};
use crate::accounts::credentials::{self, Unlink};
use crate::accounts::logins::Proof;
use crate::accounts::{Accounts, logins, registration};
use crate::protocol::problem::{Details, Kind, Problem};
use crate::server::http::ClientAddr;
use auth::{Subject, Verified};
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use oidc::{CodeGrant, RelyingParty};
use serde::Deserialize;
use settings::Provider;
use std::sync::Arc;
use utoipa::ToSchema;
use wire::accounts::{FirstLogin, TokenAnswer};
use world::PlayerName;

/// What a call to a provider adds to a request's cost in the rate limit.
const PROVIDER_COST: u32 = 50;

/// A login to begin.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLogin {
    /// One of the names that `GET /v1/logins` lists.
    provider: String,
    /// Where the provider sends the player back to. The provider must have it on its list.
    redirect_uri: String,
}

/// An external identity, in one of three forms: `external_id`; `provider` and `id_token`; or `provider`, `code`, `verifier` and
/// `redirect_uri`.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Login {
    /// The player's id at the studio. It needs the token of a service that may `login`.
    #[schema(min_length = 1, max_length = 255, example = "acct-2")]
    external_id: Option<String>,
    /// One of the names that `GET /v1/logins` lists, or that of a provider which takes only ID tokens.
    provider: Option<String>,
    /// An ID token of that provider.
    id_token: Option<String>,
    /// The authorization code with which the player has returned.
    code: Option<String>,
    /// As the start of the login has returned it.
    verifier: Option<String>,
    /// As the start of the login has returned it. If it is given, the ID token must have it, or its SHA-256 in hexadecimal.
    nonce: Option<String>,
    /// As in the start of the login.
    redirect_uri: Option<String>,
    /// If the identity has no player yet: the name of a new one.
    #[schema(min_length = 1, max_length = 32, example = "scrat")]
    name: Option<String>,
    /// The region for a new player's wallet. The name then gets a tag, as in `Anna.4821`, and may have at most 27 bytes. With
    /// `local_wallets`, the default is the gateway's region, except for `external_id`.
    #[schema(min_length = 1, max_length = 24)]
    wallet_region: Option<String>,
    /// In place of `name`: the token of an existing player, whose farm gets this login.
    link: Option<String>,
    /// If the token in `link` expires: that player's recovery code.
    #[schema(max_length = 64)]
    recovery_code: Option<String>,
}

/// The proof that a token which expires needs.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignOut {
    /// The current recovery code; needed if the token expires.
    #[serde(default)]
    #[schema(max_length = 64)]
    recovery_code: Option<String>,
}

/// How players can enter.
#[utoipa::path(
    get, path = "/v1/logins", operation_id = "loginOptions", tag = "players",
    responses((status = 200, description = "The settings of this node.", body = api_json::LoginOptions), CommonErrors)
)]
pub async fn options(State(accounts): State<Arc<Accounts>>) -> Response {
    let accounts = &accounts.settings().accounts;
    // Pages show a button for each.
    let startable = accounts.providers.iter().filter(|provider| !provider.is_id_token_only);
    let providers = startable.map(|provider| provider.name.clone()).collect();
    no_store(
        StatusCode::OK,
        &api_json::LoginOptions::new(
            !accounts.is_registration_closed,
            providers,
            accounts.deletion_wait,
            accounts.has_local_wallets,
        ),
    )
}

/// Begin a login at an `OpenID` Connect provider, by the authorization code flow with PKCE.
#[utoipa::path(
    post, path = "/v1/logins/start", operation_id = "startLogin", tag = "players", request_body = NewLogin,
    responses(
        (status = 200, description = "Where to send the player.", body = api_json::LoginStart),
        (status = 400, description = "There is no such provider.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn start(
    State(accounts): State<Arc<Accounts>>,
    State(oidc): State<Arc<RelyingParty>>,
    Body(body): Body<NewLogin>,
) -> Result<Response, Problem> {
    Ok(no_store(StatusCode::OK, &oidc.start(&provider(&accounts, &body.provider)?, &body.redirect_uri).await?))
}

/// Enter by an external identity, and get the player's token.
///
/// The first login registers a player called `name`, even where registration is closed, or links the farm of `link`. Later ones ignore
/// `name`. It is safe to repeat.
#[utoipa::path(
    post, path = "/v1/logins", operation_id = "login", tag = "players", request_body = Login,
    responses(
        (status = 200, description = "The player's credentials.", body = api_json::Registered),
        (status = 404, description = "`not-linked`: repeat it with `name` or `link`, and with this answer's `id_token` in place of a code.", body = Details),
        (status = 409, description = "`name_taken`, `linked_elsewhere` or `too_many_links`.", body = api_json::Rejected),
        (status = 413, description = "The body is too large.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn enter(
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(accounts): State<Arc<Accounts>>,
    State(oidc): State<Arc<RelyingParty>>,
    Extension(from): Extension<ClientAddr>,
    headers: HeaderMap,
    Body(body): Body<Login>,
) -> Result<Response, Problem> {
    let Login {
        external_id,
        provider: provider_name,
        id_token,
        code,
        verifier,
        nonce,
        redirect_uri,
        name,
        wallet_region,
        link,
        recovery_code,
    } = body;
    let wallet_region =
        wallet_region.or_else(|| registration::default_region(&accounts).filter(|_| external_id.is_none()));
    let register = |name| match wallet_region {
        Some(region) => FirstLogin::RegisterIn { name, region },
        None => FirstLogin::Register(name),
    };
    let first = match (name, link) {
        (Some(_), Some(_)) => {
            return Err(Problem::bad_request("give `name` for a new player or `link` for an existing one, not both"));
        }
        (name, link) => name.map(register).or(link.map(|token| FirstLogin::Link { token, recovery_code })),
    };
    let has_token = id_token.is_some();
    let (provider, (verified, id_token)) = match (external_id, provider_name, id_token, (code, verifier, redirect_uri))
    {
        (Some(external_id), None, None, (None, None, None)) => {
            let hint = "send the token of a service: `icefarm cluster token --service NAME --may login` makes one";
            let caller = auth.verify(bearer(&headers)?.ok_or_else(|| Problem::new(Kind::OperatorsOnly, hint))?).await?;
            return respond(logins::for_service(&accounts, &caller, &external_id, first).await?);
        }
        (None, Some(name), Some(id_token), (None, None, None)) => {
            let provider = provider(&accounts, &name)?;
            let verified = oidc.verify(&provider, &id_token, nonce.as_deref()).await?;
            (provider, (verified, id_token))
        }
        (None, Some(name), None, (Some(code), Some(verifier), Some(redirect_uri))) => {
            limits.charge(from, PROVIDER_COST)?;
            let provider = provider(&accounts, &name)?;
            let grant = CodeGrant { code, verifier, redirect_uri };
            let redeemed = oidc.redeem(&provider, &grant, nonce.as_deref()).await?;
            (provider, redeemed)
        }
        _ => {
            let forms = "give `external_id`; or `provider` and `id_token`; or `provider`, `code`, `verifier` and `redirect_uri`";
            return Err(Problem::bad_request(forms));
        }
    };
    let identity = logins::identity(&provider.name, &verified.issuer, &verified.subject);
    // A code works only once, so the next attempt needs the ID token.
    let proof = Proof::IdToken { issued_s: has_token.then_some(verified.issued_s), from };
    let entered = logins::enter(&accounts, &identity, first, proof).await;
    entered.and_then(|(answer, _)| respond(answer)).map_err(|problem| problem.with("id_token", id_token.into()))
}

/// Sign out everywhere: revoke all of the player's tokens and the recovery code, and get new ones.
///
/// If the answer is lost, repeat the request within ten minutes, with the same token and the same `Idempotency-Key`.
#[utoipa::path(
    post, path = "/v1/players/{name}/sign-out", operation_id = "signOut", tag = "players", request_body = SignOut,
    security(("token" = [])), params(PlayerPath, IdempotencyKey),
    responses(
        (status = 200, description = "The new credentials.", body = api_json::Registered),
        (status = 404, description = "The player has not entered the world.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn sign_out(
    State(auth): State<Arc<Authenticator>>,
    State(accounts): State<Arc<Accounts>>,
    headers: HeaderMap,
    (PathParam(name), IdempotencyKey(key)): (PathParam, IdempotencyKey),
    Body(body): Body<SignOut>,
) -> Result<Response, Problem> {
    let token = bearer(&headers)?.ok_or_else(|| Problem::new(Kind::NoToken, "send `Authorization: Bearer TOKEN`"))?;
    let (player, caller) = (parse_name(&name)?, auth.authenticate(token)?);
    sign_out_as(&auth, &accounts, (player, &caller), key, body.recovery_code.as_deref(), Unlink::Nothing).await
}

/// Signs `player` out for the holder of a token of which only the signature is checked so far.
pub(super) async fn sign_out_as(
    auth: &Authenticator,
    accounts: &Accounts,
    (player, token): (PlayerName, &Verified),
    key: Option<String>,
    recovery_code: Option<&str>,
    unlink: Unlink<'_>,
) -> Result<Response, Problem> {
    // A retry comes with a token that its first attempt has revoked. The access list's shard tells it from any other use of that token.
    auth.gate.check_any_generation(token, now())?;
    auth.check_birth(token).await?;
    if token.subject != Subject::Player(player) {
        return Err(Problem::new(Kind::NotAllowed, format!("this is not the token of {player}")));
    }

    // Without a key, nobody can repeat the request, not even a thief of the old token.
    let key =
        key.map_or_else(|| getrandom::u64().map(|random| random.to_string()), Ok).map_err(Problem::at_capacity)?;
    let issued =
        credentials::sign_out(accounts, player, credentials::SignOut { token, key: &key, recovery_code, unlink })
            .await?;
    Ok(no_store(StatusCode::OK, &api_json::Registered::from(issued)))
}

fn provider(accounts: &Accounts, name: &str) -> Result<Provider, Problem> {
    let found = accounts.settings().accounts.providers.iter().find(|provider| provider.name == name).cloned();
    found.ok_or_else(|| Problem::bad_request(format!("there is no provider {name:?}: `GET /v1/logins` lists them")))
}

fn respond(answer: TokenAnswer) -> Result<Response, Problem> {
    match answer {
        TokenAnswer::Issued(issued) => Ok(no_store(StatusCode::OK, &api_json::Registered::from(issued))),
        TokenAnswer::NotLinked => {
            Err(Problem::new(Kind::NotLinked, "give `name` for a new player, or `link` for an existing one"))
        }
        TokenAnswer::LinkedElsewhere => Ok(no_store(StatusCode::CONFLICT, &api_json::Refusal::linked_elsewhere())),
        TokenAnswer::Rejected(rejection) => {
            Ok(no_store(StatusCode::CONFLICT, &api_json::Refusal::of_action(rejection, None)))
        }
    }
}
