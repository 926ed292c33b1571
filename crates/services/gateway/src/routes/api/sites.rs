//! Where to settle: suggested sites, and the home of a field's chunk.

use super::extract::{Field, QueryParams};
use super::responses::{CommonErrors, no_store};
use crate::access::limits::Limits;
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use crate::server::http::ClientAddr;
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use client::SiteQuery;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;

/// A search near a field computes terrain that no other request shares, and counts as this many more requests.
const NEAR_COST: u32 = 16;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SitesParams {
    /// `ice`, `snow`, `tundra` or `pine`; by default any on which a crop grows.
    #[param(example = "snow")]
    terrain: Option<String>,
    /// The field `X,Y` around which to search; by default where other newcomers settle.
    #[param(example = "30980,8190")]
    near: Option<String>,
}

/// Free land beside other players, in a chunk that is at home in this gateway's region.
#[utoipa::path(
    get, path = "/v1/sites", tag = "fields", params(SitesParams),
    responses(
        (status = 200, description = "The sites. If another player is first, try the next, or ask again.", body = api_json::SitesAnswer),
        (status = 400, description = "There is no such terrain or field.", body = Details),
        CommonErrors,
    )
)]
pub async fn sites(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    QueryParams(params): QueryParams<SitesParams>,
) -> Result<Response, Problem> {
    let [terrain, near] = [&params.terrain, &params.near].map(|text| text.as_deref().filter(|text| !text.is_empty()));
    let mut query = SiteQuery::default();
    query.terrain = terrain.map(api_json::site_terrain).transpose().map_err(Problem::bad_request)?;
    query.near = near.map(str::parse).transpose().map_err(|error| Problem::bad_request(format!("`near`: {error}")))?;
    query.region = Some(cluster.region.clone());

    if query.near.is_some() {
        limits.charge(peer, NEAR_COST)?;
    }
    let sites = cluster.client()?.sites(&query).await?;
    Ok(no_store(StatusCode::OK, &api_json::SitesAnswer::from(sites)))
}

/// The region from which a field's chunk is led, and its distance.
#[utoipa::path(
    get, path = "/v1/fields/{x}/{y}/home", tag = "fields",
    params(("x" = u32, Path, maximum = 999_999, example = 30_980), ("y" = u32, Path, maximum = 999_999, example = 8_190)),
    responses(
        (status = 200, description = "The home. It is the same for the whole chunk.", body = api_json::HomeAnswer),
        (status = 400, description = "There is no such field.", body = Details),
        CommonErrors,
    )
)]
pub async fn home(State(cluster): State<Arc<Cluster>>, Field(field): Field) -> Result<Response, Problem> {
    let home = cluster.client()?.home(field.chunk()).await?;
    Ok(no_store(StatusCode::OK, &api_json::HomeAnswer::from(home)))
}
