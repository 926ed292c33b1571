//! `GET /v1/rules` and `GET /v1/cluster`: the rule book, and the status of nodes and shards.

use super::responses::{AdminReadErrors, CommonErrors, no_store};
use crate::cluster::Cluster;
use crate::protocol::problem::Problem;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;

/// The rule book: characters, crops, buildings.
#[utoipa::path(
    get, path = "/v1/rules", tag = "world",
    responses(
        (status = 200, description = "The rule book in force.", body = api_json::RulesAnswer),
        CommonErrors,
    )
)]
pub async fn rules(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let client = cluster.client()?;
    Ok(no_store(StatusCode::OK, &api_json::RulesAnswer::new(&client.rules())))
}

/// Nodes and shards, as of half a second ago.
#[utoipa::path(
    get, path = "/v1/cluster", tag = "world",
    responses(
        (status = 200, description = "Nodes and shards.", body = api_json::Cluster),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn cluster(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let status = cluster.status().await?;
    Ok(no_store(StatusCode::OK, status.as_ref()))
}
