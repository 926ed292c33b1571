//! `GET /v1/players/{name}/export`, for the player, operators and services.

use super::extract::PathParam;
use super::keyed::PlayerPath;
use super::moderation::own_or_permitted;
use super::players::no_such_player;
use super::responses::{CommonErrors, ServiceErrors, no_store};
use super::service_auth::Caller;
use crate::access::limits::Limits;
use crate::access::tokens::Authenticator;
use crate::accounts::notes;
use crate::cluster::Cluster;
use crate::history_queries::HistoryQueries;
use crate::protocol::problem::{Details, Problem};
use crate::routes::operator_auth;
use crate::server::http::ClientAddr;
use auth::Permission;
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use std::sync::Arc;
use wire::history::Audience;
use world::document::Reader;

/// What an export adds to a request's cost in the rate limit. It asks every shard several times.
const EXPORT_COST: u32 = 100;

/// Everything that the world holds about a player. `missing` says what the history service could not supply.
///
/// The header `Icefarm-Reason` gives a reason for the audit log, percent-encoded.
#[utoipa::path(
    get, path = "/v1/players/{name}/export", tag = "services", security(("token" = [])), params(PlayerPath),
    responses(
        (status = 200, description = "The player's data.", body = api_json::PlayerExport),
        (status = 404, description = "Nobody ever had this name.", body = Details),
        ServiceErrors, CommonErrors,
    )
)]
pub async fn export(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(queries): State<Arc<HistoryQueries>>,
    (Extension(from), headers): (Extension<ClientAddr>, HeaderMap),
    caller: Caller,
    PathParam(name): PathParam,
) -> Result<Response, Problem> {
    let player = own_or_permitted(&cluster, &caller, Permission::Export, &name).await?;
    let reason = operator_auth::reason(&headers)?.unwrap_or_default();
    limits.charge(from, EXPORT_COST)?;

    // Only a trusted caller finds the events of a player who is deleted.
    let (audience, reader) = if caller.is(player) {
        (Audience::Player(player), Reader::Player(player))
    } else {
        (Audience::Trusted, Reader::Service)
    };
    let (client, history) = (cluster.fan_out_client(None)?, queries.history(audience, false)?);
    let mut export =
        client.service().export_unaudited(player, reader, &history).await?.ok_or_else(|| no_such_player(&name))?;

    auth.redaction().export(&mut export);

    if !caller.is(player) {
        notes::record(&cluster, &caller.verified, ("export", player), &reason).await?;
    }
    Ok(no_store(StatusCode::OK, &api_json::PlayerExport::new(&export, &client.rules())))
}
