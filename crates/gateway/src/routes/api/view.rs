//! `GET /v1/view`: reads a rectangle of fields.

use super::extract::{QueryParams, field, level};
use super::responses::{CommonErrors, no_store};
use super::session::ClientSession;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::server::http::ClientAddr;
use crate::state::AppState;
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;
use world::Rect;
use world::grid::GridError;

/// This many fields count as one more request in the rate limit.
const FIELDS_PER_REQUEST: u32 = 1_024;

/// The rectangle. Its numbers are parsed by hand, for better error messages.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct View {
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
    /// `strong`, `bounded:MS`, `session` or `eventual`.
    #[param(pattern = "^(strong|session|eventual|bounded:[0-9]{1,9})$")]
    read: Option<String>,
}

/// The owned fields of a rectangle. All others are nobody's.
#[utoipa::path(
    get, path = "/v1/view", tag = "fields",
    params(View),
    responses(
        (status = 200, description = "The owned fields, and a receipt of each shard. There is no snapshot across shards.", body = json::ViewAnswer),
        (status = 400, description = "Off the grid, or there is no such level.", body = Details, content_type = "application/problem+json"),
        (status = 413, description = "More than 65,536 fields.", body = Details, content_type = "application/problem+json"),
        CommonErrors,
    )
)]
pub async fn view(
    State(app): State<Arc<AppState>>,
    Extension(peer): Extension<ClientAddr>,
    session: ClientSession,
    QueryParams(params): QueryParams<View>,
) -> Result<Response, Problem> {
    let client = app.client()?;
    let View { x, y, w, h, read } = params;
    let (w, h) = (side("w", w.as_deref(), 64)?, side("h", h.as_deref(), 32)?);
    let rect = Rect::new(field(&x, &y)?, w, h).map_err(|error| match error {
        GridError::Size { w: 1.., h: 1.., .. } => Problem::new(Kind::TooLarge, error),
        _ => Problem::bad_request(error),
    })?;
    let options = level(read.as_deref())?;
    app.charge(peer, rect.w() * rect.h() / FIELDS_PER_REQUEST)?;
    let read = session.read(&client, client::Read::View(rect), options, |options| client.view(rect, options)).await?;
    let answer = no_store(StatusCode::OK, &json::ViewAnswer::new(rect, &read, &client.rules()));
    Ok(session.attach(answer, &read.receipts))
}

/// Parses a width or height.
fn side(name: &str, text: Option<&str>, default: u32) -> Result<u32, Problem> {
    let Some(text) = text else { return Ok(default) };
    let wrong = |_| Problem::bad_request(format!("{name}={text}: a side has a whole number of fields, 1 to 65536"));
    text.parse().map_err(wrong)
}
