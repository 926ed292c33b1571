//! `/v1/trades`: offers, accepts, declines and lists trades between players.

use super::extract::{Body, IdempotencyKey, PathParam};
use super::responses::{CommonErrors, PlayerErrors, no_store, refused};
use super::session::ClientSession;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::cluster::commands::receipts;
use crate::protocol::problem::{Details, Problem};
use crate::submission::guards::Decided;
use crate::submission::http_commands::HttpCommands;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::ToSchema;
use world::trade::{LONGEST_MS, Odd};
use world::{Bargain, PlayerName, Rejection};

/// A trade involves several shards, so it counts as this many commands in the rate limit.
const TRADE_COST: usize = 4;
/// One day.
const DEFAULT_LIFETIME_MS: u64 = 24 * 3_600_000;

/// An offer to another player.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewTrade {
    /// The other player.
    #[schema(min_length = 1, max_length = 32, example = "sid")]
    with: String,
    /// What the caller gives.
    #[serde(default)]
    give: api_json::Goods,
    /// What the caller wants for it.
    #[serde(default)]
    want: api_json::Goods,
    /// How long the offer stands, in milliseconds: at most 7 days, and a day if it is left out.
    #[serde(default)]
    #[schema(maximum = 604_800_000)]
    for_ms: Option<u64>,
}

/// Offer another player a trade.
#[utoipa::path(
    post, path = "/v1/trades", operation_id = "offerTrade", tag = "trades", request_body = NewTrade,
    params(IdempotencyKey),
    responses(
        (status = 201, description = "The other player can accept it now.", body = api_json::TradeAnswer),
        (status = 400, description = "A field off the grid, or a name that no player can have.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        PlayerErrors,
        CommonErrors,
    ),
    security(("token" = []))
)]
pub async fn offer(
    State(state): State<Arc<HttpCommands>>,
    headers: HeaderMap,
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    Body(body): Body<NewTrade>,
) -> Result<Response, Problem> {
    let player = state.auth.require_player(&headers).await?;
    let with = names::parse(body.with.trim()).map_err(|error| Problem::bad_request(format!("`with`: {error}")))?;
    let for_ms = body.for_ms.unwrap_or(DEFAULT_LIFETIME_MS);
    if for_ms > LONGEST_MS {
        return Err(Problem::bad_request("`for_ms`: an offer stands for at most 7 days"));
    }
    let with = names::resolve(&state.cluster.client()?, with).await?;
    let offer = Bargain::Offer { with, gives: body.give.to_world(), wants: body.want.to_world(), for_ms };
    bargain(&state, player, key.as_deref(), session, offer).await
}

/// Accept an offer: everything in it changes hands, or nothing.
#[utoipa::path(
    post, path = "/v1/trades/{trade}/accept", tag = "trades",
    params(
        ("trade" = String, Path, description = "The trade's name", example = "scrat-7"),
        IdempotencyKey
    ),
    responses(
        (status = 200, description = "Everything has changed hands.", body = api_json::TradeAnswer),
        (status = 400, description = "This names no trade.", body = Details),
        PlayerErrors,
        CommonErrors,
    ),
    security(("token" = []))
)]
pub async fn accept(
    State(state): State<Arc<HttpCommands>>,
    headers: HeaderMap,
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    PathParam(trade): PathParam,
) -> Result<Response, Problem> {
    let player = state.auth.require_player(&headers).await?;
    bargain(&state, player, key.as_deref(), session, Bargain::Accept(trade.parse().map_err(Problem::bad_request)?))
        .await
}

/// Decline an offer, or take one's own back.
#[utoipa::path(
    post, path = "/v1/trades/{trade}/decline", tag = "trades",
    params(
        ("trade" = String, Path, description = "The trade's name", example = "scrat-7"),
        IdempotencyKey
    ),
    responses(
        (status = 200, description = "Nobody can accept it any more.", body = api_json::TradeAnswer),
        (status = 400, description = "This names no trade.", body = Details),
        PlayerErrors,
        CommonErrors,
    ),
    security(("token" = []))
)]
pub async fn decline(
    State(state): State<Arc<HttpCommands>>,
    headers: HeaderMap,
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    PathParam(trade): PathParam,
) -> Result<Response, Problem> {
    let player = state.auth.require_player(&headers).await?;
    bargain(&state, player, key.as_deref(), session, Bargain::Decline(trade.parse().map_err(Problem::bad_request)?))
        .await
}

/// The caller's trades: offers by and to the player, and the last ones that have ended.
#[utoipa::path(
    get, path = "/v1/trades", tag = "trades",
    responses(
        (status = 200, description = "The trades, by their names.", body = api_json::TradesAnswer),
        (status = 400, description = "`Icefarm-Session` comes from no answer.", body = Details),
        (status = 401, description = "The request has no valid token.", body = Details),
        (status = 403, description = "The token is not a player's.", body = Details),
        CommonErrors,
    ),
    security(("token" = []))
)]
pub async fn list(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    headers: HeaderMap,
    session: ClientSession,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let player = auth.require_player(&headers).await?;
    let (mut trades, receipt) = client.player(player.as_str())?.trades().await?;

    auth.redaction().trades(&mut trades);
    Ok(session.attach(no_store(StatusCode::OK, &api_json::TradesAnswer::new(&trades, &receipt)), &[receipt]))
}

async fn bargain(
    state: &HttpCommands,
    player: PlayerName,
    key: Option<&str>,
    session: ClientSession,
    wanted: Bargain,
) -> Result<Response, Problem> {
    let client = state.cluster.client()?;
    if wanted.is_too_much() {
        // A node would refuse to decode a request of this size.
        let refusal = api_json::Refusal::rejected(&Rejection::OddTrade(Odd::TooMuch), None, &client.rules());
        return Ok(no_store(StatusCode::CONFLICT, &refusal));
    }
    state.limits.charge_commands(player, TRADE_COST)?;

    let Decided { mut result, message } = state.submit_once(player, key, wanted.clone().into()).await?;
    if let Ok(reply) = &mut result {
        state.auth.redaction().outcome(&mut reply.outcome);
    }

    let status = if matches!(wanted, Bargain::Offer { .. }) { StatusCode::CREATED } else { StatusCode::OK };
    let response = match &result {
        Ok(reply) => no_store(status, &api_json::TradeAnswer::new(&wanted, reply)?),
        Err(error) => refused(error.clone(), |error| {
            api_json::Refusal::of_trade(error, &client.rules()).explained(message.as_deref())
        }),
    };
    Ok(session.attach(response, receipts(&result)))
}
