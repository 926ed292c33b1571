//! `POST /v1/fields/{x}/{y}/cheer` and `GET /v1/cheers`.

use super::extract::{Field, QueryParams};
use super::responses::{CommonErrors, no_store};
use super::view::rect;
use crate::access::limits::Limits;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use crate::server::http::ClientAddr;
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::ReadOptions;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;

/// Cheer a field.
///
/// Any node accepts a cheer, also in a region that is cut off. A player's cheer for a field counts once, so it is safe to repeat.
#[utoipa::path(
    post, path = "/v1/fields/{x}/{y}/cheer", tag = "commands",
    params(
        ("x" = u32, Path, description = "Column, from the west", maximum = 999_999, example = 30_960),
        ("y" = u32, Path, description = "Row, from the north", maximum = 999_999, example = 8_190),
    ),
    responses(
        (status = 200, description = "Accepted: the receipt says where the cheer is stored.", body = api_json::Cheered),
        (status = 400, description = "Off the grid, the field has no room for more cheers, or the cluster is below feature level 3.", body = Details),
        (status = 401, description = "The request has no valid token.", body = Details),
        (status = 403, description = "The token is not a player's.", body = Details),
        CommonErrors,
    ),
    security(("token" = []))
)]
pub async fn cheer(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    Field(field): Field,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let player = auth.require_player(&headers).await?;
    limits.charge_commands(player, 1)?;
    let cheered = client.player(player.as_str())?.cheer(field).await?;
    Ok(no_store(StatusCode::OK, &api_json::Cheered::new(field, &cheered)))
}

/// The rectangle.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Rectangle {
    /// Its north-west corner.
    #[param(value_type = u32, maximum = 999_999)]
    x: String,
    /// Its north-west corner.
    #[param(value_type = u32, maximum = 999_999)]
    y: String,
    /// How many fields from there to the east; 64 by default.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    w: Option<String>,
    /// How many fields from there to the south; 32 by default. At most 65,536 fields in all.
    #[param(value_type = Option<u32>, minimum = 1, maximum = 65_536)]
    h: Option<String>,
}

/// The cheers in a rectangle, from the nearest replicas.
#[utoipa::path(
    get, path = "/v1/cheers", tag = "fields",
    params(Rectangle),
    responses(
        (status = 200, description = "The fields that have cheers.", body = api_json::CheersAnswer),
        (status = 400, description = "Off the grid.", body = Details),
        (status = 413, description = "More than 65,536 fields.", body = Details),
        CommonErrors,
    )
)]
pub async fn cheers(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    QueryParams(Rectangle { x, y, w, h }): QueryParams<Rectangle>,
) -> Result<Response, Problem> {
    let rect = rect(&x, &y, w.as_deref(), h.as_deref())?;
    limits.charge_area(peer, rect)?;
    let (counts, receipts) = cluster.client()?.cheers(rect, ReadOptions::eventual()).await?;
    Ok(no_store(StatusCode::OK, &api_json::CheersAnswer::new(&counts, &receipts)))
}
