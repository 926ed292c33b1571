//! The zoomed-out map, in a form that HTTP caches can share.

use super::responses::CommonErrors;
use super::state::ApiState;
use crate::access::limits::Limits;
use crate::protocol::problem::{Details, Problem};
use crate::routes::compression_cache::{self, CompressionCache};
use crate::routes::middleware::FAST_COMPRESSION;
use crate::server::http::ClientAddr;
use axum::Extension;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get};
use live_views::Hub;
use std::sync::Arc;
use world::{Block, Zoom};

/// A block has up to 4,096 cells, and costs as much as a view of that many fields.
const COST: u32 = 4;
/// Every page that zooms out reads its district, and a world has few that are large.
const MAX_COMPRESSED: usize = 32;

pub(super) fn route() -> MethodRouter<ApiState> {
    let cache = CompressionCache::new(FAST_COMPRESSION, MAX_COMPRESSED);
    get(tiles).layer(from_fn_with_state(cache, compression_cache::serve))
}

/// How many fields belong to each banner, in the 64 × 64 cells of a block.
#[utoipa::path(
    get, path = "/v1/tiles/{level}/{bx}/{by}", tag = "fields",
    params(
        ("level" = u8, Path, description = "A cell has 4^level fields a side", minimum = 1, maximum = 7, example = 7),
        ("bx" = u32, Path, description = "The block's column", maximum = 3_906, example = 0),
        ("by" = u32, Path, description = "The block's row", maximum = 3_906, example = 0),
    ),
    responses(
        (status = 200, description = "The counts. Any cache may keep them for five seconds.", body = api_json::TilesAnswer),
        (status = 400, description = "There is no such block.", body = Details),
        CommonErrors,
    )
)]
pub async fn tiles(
    State(limits): State<Arc<Limits>>,
    State(hub): State<Hub>,
    Extension(peer): Extension<ClientAddr>,
    path: Result<Path<(u8, u32, u32)>, PathRejection>,
) -> Result<Response, Problem> {
    let Path((level, bx, by)) = path.map_err(Problem::bad_request)?;
    let block =
        Block::new(Zoom::try_from(level).map_err(Problem::bad_request)?, bx, by).map_err(Problem::bad_request)?;
    if block.zoom() == Zoom::FIELDS {
        return Err(Problem::bad_request("level 0 has fields, not tiles: see `GET /v1/view`"));
    }
    limits.charge(peer, COST)?;

    let tiles = hub.tiles(block).await.map_err(Problem::at_capacity)?;
    let tiles = tiles.ok_or_else(|| Problem::at_capacity("a shard has not counted this block in time"))?;
    Ok(([(CACHE_CONTROL, "public, max-age=5"), (CONTENT_TYPE, "application/json")], tiles).into_response())
}
