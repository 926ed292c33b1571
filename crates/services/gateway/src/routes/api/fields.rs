//! `GET /v1/fields/{x}/{y}`: reads one field.

use super::extract::{Field, QueryParams, ReadParams};
use super::responses::{CommonErrors, no_store};
use super::session::ClientSession;
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;

/// A field.
#[utoipa::path(
    get, path = "/v1/fields/{x}/{y}", tag = "fields",
    params(
        ("x" = u32, Path, description = "Column, from the west", maximum = 999_999, example = 30_960),
        ("y" = u32, Path, description = "Row, from the north", maximum = 999_999, example = 8_190),
        ReadParams
    ),
    responses(
        (status = 200, description = "The field.", body = api_json::FieldAnswer),
        (status = 400, description = "Off the grid, or there is no such level.", body = Details),
        CommonErrors,
    )
)]
pub async fn field(
    State(cluster): State<Arc<Cluster>>,
    Field(field): Field,
    session: ClientSession,
    QueryParams(read): QueryParams<ReadParams>,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let query = client::Read::Field(field);
    let read = session
        .read_with(&cluster.slas, &client, query, read.consistency()?, |asked| client.field(field, asked))
        .await?;
    let answer = no_store(StatusCode::OK, &api_json::FieldAnswer::new(&read, &client.rules()));
    Ok(session.attach(answer, &[read.receipt]))
}
