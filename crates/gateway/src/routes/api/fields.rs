//! The route that shows a field.

use super::extract::Read;
use super::extract::{Asked, Field};
use super::responses::{Usual, fresh};
use super::session::Seen;
use crate::protocol::problem::{Details, Problem};
use crate::state::App;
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
        Read
    ),
    responses(
        (status = 200, description = "The field.", body = json::FieldAnswer),
        (status = 400, description = "Off the grid, or there is no such level.", body = Details, content_type = "application/problem+json"),
        Usual,
    )
)]
pub async fn field(
    State(app): State<Arc<App>>,
    Field(field): Field,
    seen: Seen,
    Asked(read): Asked<Read>,
) -> Result<Response, Problem> {
    let client = app.client()?;
    let asked = client::Read::Field(field);
    let read = seen.read(&client, asked, read.level()?, |options| client.field(field, options)).await?;
    let answer = fresh(StatusCode::OK, &json::FieldAnswer::new(&read, &client.rules()));
    Ok(seen.tell(answer, &[read.receipt]))
}
