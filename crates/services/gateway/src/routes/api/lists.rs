//! The lists that a service pages through: all players, and the documents of a collection on players or keys.

use super::documents::CollectionPath;
use super::extract::{PathParam, QueryParams};
use super::responses::{CommonErrors, DocumentErrors, ServiceErrors, no_store};
use super::service_auth::Caller;
use crate::access::limits::Limits;
use crate::cluster::Cluster;
use crate::declarations::known_collection;
use crate::protocol::problem::Problem;
use crate::server::http::ClientAddr;
use api_json::{DocumentList, PlayerDocumentList, PlayerList};
use auth::Permission;
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use shares::CallerId;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;
use world::rules::logic::HolderKind;

const DEFAULT_LISTED: u32 = 100;

/// A page of a list.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListParams {
    after: Option<String>,
    limit: Option<u32>,
}

impl ListParams {
    fn parse<T: FromStr<Err: Display>>(self) -> Result<(Option<T>, u32), Problem> {
        let after = self.after.filter(|text| !text.is_empty()).map(|text| text.parse()).transpose();
        Ok((after.map_err(Problem::bad_request)?, self.limit.unwrap_or(DEFAULT_LISTED)))
    }
}

/// A page of all players, for a service that may `read`.
#[utoipa::path(
    get, path = "/v1/players", operation_id = "listPlayers", tag = "services", security(("token" = [])), params(
        ("after" = Option<String>, Query, description = "The `next` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 1000, description = "The most players; 100 by default"),
    ),
    responses((status = 200, description = "The page.", body = PlayerList), ServiceErrors, CommonErrors)
)]
pub async fn players(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    caller: Caller,
    QueryParams(params): QueryParams<ListParams>,
) -> Result<Response, Problem> {
    caller.require(Permission::Read)?;
    let (client, (after, limit)) = (cluster.fan_out_client(None)?, params.parse()?);

    limits.land_scans.admit(CallerId::at(peer.0), client.founding_shards()).await?;
    Ok(no_store(StatusCode::OK, &PlayerList::from(&client.list_players(after, limit).await?)))
}

/// A page of a collection on keys or on players, for a service that may `read`. On players, each `key` is a player's name.
#[utoipa::path(
    get, path = "/v1/data/{collection}", operation_id = "listDocuments", tag = "documents", security(("token" = [])),
    params(
        CollectionPath,
        ("after" = Option<String>, Query, description = "The `next` of the previous page"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "The most documents; 100 by default"),
    ),
    responses((status = 200, description = "The page.", body = DocumentList), DocumentErrors, CommonErrors)
)]
pub async fn documents(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    caller: Caller,
    PathParam(name): PathParam,
    QueryParams(params): QueryParams<ListParams>,
) -> Result<Response, Problem> {
    caller.require(Permission::Read)?;
    let client = cluster.fan_out_client(None)?;
    let admit = || limits.land_scans.admit(CallerId::at(peer.0), client.founding_shards());

    if let Ok(collection) = known_collection(&client.rules(), HolderKind::Player, &name) {
        let (after, limit) = params.parse()?;
        admit().await?;
        let page = client.list_player_documents(collection, after, limit).await?;
        Ok(no_store(StatusCode::OK, &PlayerDocumentList::from(&page)))
    } else {
        let collection = known_collection(&client.rules(), HolderKind::Key, &name)?;
        let (after, limit) = params.parse()?;
        admit().await?;
        let page = client.list_documents(collection, after, limit).await?;
        Ok(no_store(StatusCode::OK, &DocumentList::from(&page)))
    }
}
