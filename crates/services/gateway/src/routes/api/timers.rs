//! A player's timers, for services. A [change](super::changes) sets and cancels them.

use super::changes::rejected_change;
use super::extract::PathParam;
use super::keyed::PlayerPath;
use super::players::parse_name;
use super::responses::{CommonErrors, ServiceErrors, no_store};
use super::service_auth::Caller;
use crate::cluster::Cluster;
use crate::protocol::problem::Problem;
use api_json::{TimerDue, TimerList};
use auth::Permission;
use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use std::sync::Arc;
use world::TimerName;

/// A player's timers, for a service that may `read`.
#[utoipa::path(
    get, path = "/v1/players/{name}/timers", operation_id = "listTimers", tag = "services", security(("token" = [])), params(PlayerPath),
    responses((status = 200, description = "The timers that have yet to take effect.", body = TimerList), ServiceErrors, CommonErrors)
)]
pub async fn list(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
) -> Result<Response, Problem> {
    caller.require(Permission::Read)?;
    let client = cluster.client()?;
    let timers = client.service().timers(names::resolve(&client, parse_name(&name)?).await?).await?;
    Ok(no_store(StatusCode::OK, &TimerList::from(&timers[..])))
}

/// Make a timer due now, as a service that may `write`. The answer does not wait for its effect.
#[utoipa::path(
    post, path = "/v1/players/{name}/timers/{timer}/fire", operation_id = "fireTimer", tag = "services", security(("token" = [])),
    params(PlayerPath, ("timer" = String, Path, description = "The name of the timer", pattern = "^[A-Za-z0-9_.-]{1,64}$", example = "build")),
    responses(
        (status = 200, description = "The timer is due.", body = TimerDue),
        (status = 409, description = "`no_such_timer`", body = api_json::Rejected),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn fire(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    path: Result<Path<(String, String)>, PathRejection>,
) -> Result<Response, Problem> {
    caller.require(Permission::Write)?;
    let Path((name, timer)) = path.map_err(Problem::bad_request)?;
    let PathParam(name) = PathParam::decode(name);
    let client = cluster.client()?;
    let timer = timer.parse::<TimerName>().map_err(Problem::bad_request)?;
    let player = names::resolve(&client, parse_name(&name)?).await?;
    match caller.service(&client, "").fire_timer(player, timer.clone()).await {
        Ok(()) => Ok(no_store(StatusCode::OK, &TimerDue::from(&timer))),
        Err(error) => rejected_change(error, &client.rules()),
    }
}
