//! `/v1/players`: registration, token recovery, wallets and land holdings.

use super::extract::{Body, IdempotencyKey, PathParam, QueryParams, ReadParams, level};
use super::responses::{CommonErrors, no_store, refused};
use super::session::ClientSession;
use crate::access::limits::Limits;
use crate::access::tokens;
use crate::access::tokens::Authenticator;
use crate::accounts::registration::{NameTaken, Registration};
use crate::accounts::{Accounts, credentials, notes, registration};
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::server::http::ClientAddr;
use auth::{Subject, Verified};
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::{Consistency, Error};
use serde::Deserialize;
use shares::CallerId;
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};
use wire::accounts::Issued;
use world::PlayerName;

/// What a query to all shards adds to a request's cost in the rate limit.
const FAN_OUT_COST: u32 = 4;
/// A node sums up this many of its shards for the cost of one query.
const SHARDS_PER_SUM: usize = 64;

const CHUNKS_PER_PAGE: usize = 1_000;

/// Who wants to enter the world.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewPlayer {
    /// 1 to 32 bytes of UTF-8: letters, digits, the symbols of an English keyboard, and single spaces between words. Wide letters, curly
    /// quotes and other spaces are normalized first. It never changes, and must not look like another player's name.
    #[schema(min_length = 1, max_length = 32, example = "scrat")]
    name: String,
    /// The region for a new player's wallet. The name then gets a tag, as in `Anna.4821`, and may have at most 27 bytes. With
    /// `local_wallets`, the default is the gateway's region, except for an operator.
    #[serde(default)]
    #[schema(min_length = 1, max_length = 24)]
    wallet_region: Option<String>,
    /// To play as an existing player on another device: the `recovery_code` that the first device received.
    #[serde(default)]
    #[schema(max_length = 64, example = "3F7K-0QXN-VJ2M-9T4C")]
    recovery_code: Option<String>,
}

/// Pagination.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct PageParams {
    /// `next` from the previous answer.
    #[param(pattern = "^[0-9]{1,9}$")]
    after: Option<String>,
    /// `strong`, `bounded:MS`, `session` or `eventual`.
    #[param(pattern = "^(strong|session|eventual|bounded:[0-9]{1,9})$")]
    read: Option<String>,
}

/// Enter the world, and get a wallet and the token that is needed to play.
///
/// A name that is taken is refused, unless the caller can prove to be that player: with the same `Idempotency-Key` as the first time, for
/// ten minutes, with the player's token, sent as for commands, or with the recovery code. The caller then gets a token again. So does an
/// operator, for a player who has lost everything.
///
/// If the caller's proof is a token with an expiry, the answer has no recovery code, and the new token expires no later than that one.
///
/// Keep the name in the answer, which may have a tag. Such a registration is safe to repeat only with its `Idempotency-Key`.
#[utoipa::path(
    post, path = "/v1/players", tag = "players", request_body = NewPlayer,
    params(("Idempotency-Key" = Option<String>, Header, pattern = "^[!-~]([ -~]{0,62}[!-~])?$", description = "1 to 64 printable ASCII characters, drawn at random: anyone who knows it gets the token")),
    responses(
        (status = 201, description = "The player is in the world.", body = api_json::Registered),
        (status = 400, description = "This cannot be a player's name.", body = Details),
        (status = 401, description = "The token is not valid.", body = Details),
        (status = 403, description = "This is not the player's recovery code, the token is neither a player's nor an operator's, the player is banned, or registration is closed.", body = Details),
        (status = 409, description = "`name_taken`: somebody else has this name, or one that looks the same.", body = api_json::Rejected),
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn enter(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    State(accounts): State<Arc<Accounts>>,
    Extension(from): Extension<ClientAddr>,
    headers: HeaderMap,
    IdempotencyKey(key): IdempotencyKey,
    Body(body): Body<NewPlayer>,
) -> Result<Response, Problem> {
    let caller = match tokens::bearer(&headers)? {
        Some(token) => Some(auth.verify(token).await?),
        None => None,
    };
    let issued = if let Some(issued) = existing_player(&cluster, &auth, &accounts, caller.as_ref(), &body).await? {
        Ok(issued)
    } else {
        let name = match names::validate(&body.name) {
            // This answer makes the page ask a returning player for the recovery code.
            Err(names::InvalidName::Slash(name)) if names::find(&cluster.client()?, name.as_str()).await?.is_some() => {
                return Ok(no_store(StatusCode::CONFLICT, &api_json::Refusal::name_taken(name.as_str(), None)));
            }
            validated => validated.map_err(Problem::bad_request)?,
        };
        let operator = caller.filter(|caller| caller.subject == Subject::LocalOperator);
        let registration = Registration {
            name,
            wallet_region: body
                .wallet_region
                .or_else(|| registration::default_region(&accounts).filter(|_| operator.is_none())),
            key: key.as_deref(),
        };
        let (from, limit) = (operator.is_none().then_some(from), operator.and_then(|operator| operator.expires));

        // Reservations tell the digits of two scripts apart, but to a player they spell one name. A tag makes any name a new one.
        let has_other_digits = names::ascii_digits(&body.name) != body.name && registration.wallet_region.is_none();
        let namesake = if has_other_digits { names::find(&cluster.client()?, &body.name).await? } else { None };
        match namesake.filter(|namesake| *namesake != name) {
            Some(namesake) => Err((namesake, NameTaken(None))),
            None => registration::register(&accounts, &registration, from, limit).await?.map_err(|taken| (name, taken)),
        }
    };
    Ok(match issued {
        Ok(issued) => no_store(StatusCode::CREATED, &api_json::Registered::from(issued)),
        Err((name, NameTaken(receipt))) => {
            no_store(StatusCode::CONFLICT, &api_json::Refusal::name_taken(name.as_str(), receipt.as_ref()))
        }
    })
}

/// Credentials for the existing player named in `body`, if the request proves the right to act as that player.
async fn existing_player(
    cluster: &Cluster,
    auth: &Authenticator,
    accounts: &Accounts,
    caller: Option<&Verified>,
    body: &NewPlayer,
) -> Result<Option<Issued>, Problem> {
    let client = cluster.client()?;
    let find = async || names::find(&client, &body.name).await;
    if let Some(code) = &body.recovery_code {
        let Some(player) = find().await? else {
            names::validate(&body.name).map_err(Problem::bad_request)?;
            return Err(Problem::new(
                Kind::WrongRecoveryCode,
                if registration::default_region(accounts).is_some() {
                    "nobody has this name here: give the whole name, with its digits"
                } else {
                    "nobody has this name here: enter without a recovery code"
                },
            ));
        };
        let Some(holder) = credentials::holder(accounts, player).await?.filter(|holder| auth.recovers(*holder, code))
        else {
            let hint = "find it under \"Play on another device\" where this player usually plays, or ask an operator";
            return Err(Problem::new(Kind::WrongRecoveryCode, hint));
        };
        return credentials::issue(accounts, holder, false, None).await.map(Some);
    }
    let Some(caller) = caller else { return Ok(None) };

    // A program may have kept the name that it asked for. With the token, that name must not lead to a second account.
    let would_tag = body.wallet_region.is_some() || registration::default_region(accounts).is_some();
    let is_called = |player: PlayerName| {
        body.name.trim() == player.as_str() || would_tag && names::lacks_only_tag(&body.name, player)
    };
    match caller.subject {
        Subject::Player(player) if is_called(player) || find().await? == Some(player) => {
            credentials::renew(accounts, player, caller).await.map(Some)
        }
        Subject::Player(_) => Ok(None),
        Subject::LocalOperator if body.wallet_region.is_some() => Ok(None),
        Subject::LocalOperator => {
            let Some(player) = find().await? else { return Ok(None) };
            let Some(holder) = credentials::holder(accounts, player).await? else { return Ok(None) };
            notes::record(cluster, caller, ("token", player), "").await?;
            credentials::issue(accounts, holder, false, caller.expires).await.map(Some)
        }
        Subject::Observer | Subject::Archiver | Subject::Gateway(_) | Subject::Service(_) => {
            Err(Problem::new(Kind::NotAllowed, "this is neither a player's token nor an operator's"))
        }
    }
}

/// A player: its wallet, what is on its way there, and how many fields it has.
#[utoipa::path(
    get, path = "/v1/players/{name}", tag = "players",
    params(super::keyed::PlayerPath, ReadParams),
    responses(
        (status = 200, description = "The player.", body = api_json::PlayerAnswer),
        (status = 400, description = "This cannot be a player's name, or there is no such level.", body = Details),
        (status = 404, description = "No player of that name has entered the world.", body = Details),
        CommonErrors,
    )
)]
pub async fn player(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    PathParam(name): PathParam,
    session: ClientSession,
    QueryParams(read): QueryParams<ReadParams>,
) -> Result<Response, Problem> {
    let consistency = read.consistency()?;
    let level = if let Consistency::Options(options) = consistency { options.level } else { None };
    let client = cluster.fan_out_client(level)?;
    limits.charge(peer, FAN_OUT_COST)?;
    let read_as = async |player: PlayerName| {
        let summary = |asked| client.player_summary(player.as_str(), asked);
        // It usually asks each node once, and each shard only if that fails.
        limits.summary_scans.admit(CallerId::at(peer.0), 1).await?;
        let read =
            session.read_with(&cluster.slas, &client, client::Read::Player(player), consistency.clone(), summary).await;
        limits
            .summary_scans
            .charge(read.as_ref().map_or(0, |read| read.receipts.len()) + client.founding_shards() / SHARDS_PER_SUM);
        read.map_err(Problem::from)
    };
    let typed = parse_name(&name)?;
    let mut read = read_as(typed).await?;
    if read.player.is_none()
        && let Ok(Some(player)) = names::find(&client, &name).await
        && player != typed
    {
        read = read_as(player).await?;
    }
    match api_json::PlayerAnswer::new(&read) {
        Some(answer) => Ok(session.attach(no_store(StatusCode::OK, &answer), &read.receipts)),
        None => Err(no_such_player(&name)),
    }
}

/// Where a player has land: chunks, and how many fields in each.
#[utoipa::path(
    get, path = "/v1/players/{name}/land", tag = "players",
    params(super::keyed::PlayerPath, PageParams),
    responses(
        (status = 200, description = "Chunks, row by row; none if no player of that name has land.", body = api_json::EstateAnswer),
        (status = 400, description = "This cannot be a player's name, or there is no such level or page.", body = Details),
        CommonErrors,
    )
)]
pub async fn land(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    PathParam(name): PathParam,
    session: ClientSession,
    QueryParams(page): QueryParams<PageParams>,
) -> Result<Response, Problem> {
    let after = page.after.as_deref().map(str::parse::<u32>).transpose();
    let after = after.map_err(|_| Problem::bad_request("`after` must be the `next` from an earlier answer"))?;
    let options = level(page.read.as_deref())?;
    let client = cluster.fan_out_client(options.level)?;
    limits.charge(peer, FAN_OUT_COST)?;
    let read_as = async |player: PlayerName| {
        session
            .read(&client, client::Read::Estate(player), options, |options| client.estate(player.as_str(), options))
            .await
    };
    let typed = parse_name(&name)?;
    limits.land_scans.admit(CallerId::at(peer.0), client.founding_shards()).await?;
    let mut read = read_as(typed).await;
    if read.as_ref().is_ok_and(|read| read.chunks.is_empty())
        && let Ok(Some(player)) = names::find(&client, &name).await
        && player != typed
    {
        limits.land_scans.admit(CallerId::at(peer.0), client.founding_shards()).await?;
        read = read_as(player).await;
    }
    match read {
        Ok(read) => {
            let answer = no_store(StatusCode::OK, &api_json::EstateAnswer::new(&read, after, CHUNKS_PER_PAGE));
            Ok(session.attach(answer, &read.receipts))
        }
        Err(error) => Ok(refused(error, |error| api_json::Refusal::of(error, &client.rules()))),
    }
}

pub fn parse_name(name: &str) -> Result<PlayerName, Problem> {
    names::parse(name).map_err(|error| Error::from(error).into())
}

pub fn no_such_player(name: &str) -> Problem {
    Problem::new(Kind::NoSuchPlayer, format!("there is no player called '{name}': `POST /v1/players` creates one"))
}
