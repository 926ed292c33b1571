//! `GET /v1/view`: reads a rectangle of fields.

use super::extract::{QueryParams, field, level};
use super::responses::{CommonErrors, no_store};
use super::session::ClientSession;
use crate::access::limits::Limits;
use crate::cluster::{Cluster, reads};
use crate::protocol::problem::{Details, Problem};
use crate::server::http::ClientAddr;
use axum::Extension;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::IntoParams;
use world::Rect;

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
    /// An SLA in place of `read`: ranks of `LEVEL@LATENCY=UTILITY`, best first. The receipt's `sla_rank` says which was met.
    #[param(example = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2")]
    sla: Option<String>,
}

/// The owned fields of a rectangle. All others are nobody's.
#[utoipa::path(
    get, path = "/v1/view", tag = "fields",
    params(View),
    responses(
        (status = 200, description = "The owned fields, and a receipt of each shard. There is no snapshot across shards.", body = api_json::ViewAnswer),
        (status = 400, description = "Off the grid, or there is no such level.", body = Details),
        (status = 413, description = "More than 65,536 fields.", body = Details),
        CommonErrors,
    )
)]
pub async fn view(
    State(cluster): State<Arc<Cluster>>,
    State(limits): State<Arc<Limits>>,
    Extension(peer): Extension<ClientAddr>,
    session: ClientSession,
    QueryParams(params): QueryParams<View>,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    let View { x, y, w, h, read, sla } = params;
    let rect = rect(&x, &y, w.as_deref(), h.as_deref())?;
    let consistency = reads::consistency(level(read.as_deref())?, sla.as_deref())?;
    limits.charge_area(peer, rect)?;
    let read = session
        .read_with(&cluster.slas, &client, client::Read::View(rect), consistency, |asked| client.view(rect, asked))
        .await?;
    let answer = no_store(StatusCode::OK, &api_json::ViewAnswer::new(rect, &read, &client.rules()));
    Ok(session.attach(answer, &read.receipts))
}

/// Parses a rectangle as it stands in a query.
pub fn rect(x: &str, y: &str, w: Option<&str>, h: Option<&str>) -> Result<Rect, Problem> {
    let (w, h) = (side("w", w, 64)?, side("h", h, 32)?);
    reads::rect(field(x, y)?, w, h)
}

/// Parses a width or height.
fn side(name: &str, text: Option<&str>, default: u32) -> Result<u32, Problem> {
    let Some(text) = text else { return Ok(default) };
    let wrong = |_| Problem::bad_request(format!("{name}={text}: a side has a whole number of fields, 1 to 65536"));
    text.parse().map_err(wrong)
}
