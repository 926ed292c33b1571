//! Reads of a player that ask only the player's own shard.

use super::extract::PathParam;
use super::keyed::PlayerPath;
use super::players::{no_such_player, parse_name};
use super::responses::{CommonErrors, OwnErrors, no_store};
use super::session::ClientSession;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::ReadOptions;
use std::sync::Arc;

/// The caller's wallet, land, progress and trades. Over the WebSocket, `follows` pushes the same.
#[utoipa::path(
    get, path = "/v1/me", tag = "players", security(("token" = [])),
    responses((status = 200, description = "The caller's state.", body = api_json::Me), OwnErrors, CommonErrors)
)]
pub async fn me(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let (name, client) = (auth.require_player(&headers).await?, cluster.client()?);
    let mut report = client.player(name.as_str())?.state(ReadOptions::strong()).await?;

    auth.redaction().player(&mut report);
    Ok(no_store(StatusCode::OK, &api_json::Me::new(name, &report, &client.rules()).ok_or_else(no_index)?))
}

/// Where a player has land. Unlike `/land`, it asks one shard, and lags a moment behind a claim.
#[utoipa::path(
    get, path = "/v1/players/{name}/chunks", tag = "players", params(PlayerPath),
    responses(
        (status = 200, description = "The player's chunks.", body = api_json::ChunksAnswer),
        (status = 400, description = "This cannot be a player's name, or the cluster is below feature level 4.", body = Details),
        (status = 404, description = "Nobody of that name has entered the world or owns land.", body = Details),
        CommonErrors,
    )
)]
pub async fn chunks(
    State(cluster): State<Arc<Cluster>>,
    PathParam(typed): PathParam,
    session: ClientSession,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let name = names::resolve(&client, parse_name(&typed)?).await?;
    let report = client.player(name.as_str())?.state(ReadOptions::strong()).await?;

    let answer = api_json::ChunksAnswer::new(name, &report).ok_or_else(no_index)?;
    if report.wallet.is_none() && report.estate.is_none_or(|estate| estate.fields == 0) {
        return Err(no_such_player(&typed));
    }
    Ok(session.attach(no_store(StatusCode::OK, &answer), &[report.receipt]))
}

fn no_index() -> Problem {
    Problem::bad_request("this takes feature level 4: finish the upgrade first")
}
