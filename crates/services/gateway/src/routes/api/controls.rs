//! The operators' routes for heat, stored settings, pins, balancing and rolling restarts.

use super::admin::{Acknowledged, execute, number, parse};
use super::extract::{Body, PathParam, QueryParams};
use super::responses::{AdminReadErrors, AdminWriteErrors, CommonErrors, no_store};
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use crate::routes::operator_auth::{Anonymous, Operators};
use axum::Extension;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use placement::directory::RestartStep;
use placement::{SettingChanges, ShardId, StoredSettings};
use serde::Deserialize;
use settings::stored;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};
use wire::DirectoryAsk;
use wire::controls::ControlAsk;
use wire::heat::MAX_MINUTES;

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct HeatParams {
    /// How many of the last minutes to include, the current one too.
    #[param(maximum = 60)]
    minutes: Option<u8>,
}

#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct StopParams {
    /// The nodes, separated by commas.
    #[param(pattern = "^n[1-9][0-9]{0,8}(,n[1-9][0-9]{0,8})*$", example = "n1")]
    nodes: String,
}

/// Changes of the stored settings. All of them are made, or none.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
#[schema(example = json!({"set": {"http.slow_request_ms": "1000"}}))]
pub struct SettingsEdit {
    /// The new values, each as in `live.toml`. Text needs no quotes.
    set: BTreeMap<String, String>,
    /// The keys to remove.
    unset: Vec<String>,
}

impl SettingsEdit {
    fn changes(self) -> Result<SettingChanges, String> {
        let mut changes: SettingChanges = self.unset.into_iter().map(|key| (key, None)).collect();
        for (key, value) in self.set {
            changes.insert(key, Some(stored::typed_value(&value)?));
        }
        changes.keys().try_for_each(|key| stored::check_key(key))?;
        Ok(changes)
    }
}

/// The busiest shards, chunks, players and keys, now and in each of the last minutes.
#[utoipa::path(
    get, path = "/v1/cluster/heat", tag = "operators", params(HeatParams),
    responses(
        (status = 200, description = "What the nodes that answer have measured.", body = api_json::Heat),
        (status = 400, description = "`minutes` is not 0 to 60.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn heat(
    State(cluster): State<Arc<Cluster>>,
    anonymous: Option<Extension<Anonymous>>,
    QueryParams(params): QueryParams<HeatParams>,
) -> Result<Response, Problem> {
    let minutes = params.minutes.unwrap_or(0);
    if minutes > MAX_MINUTES {
        return Err(Problem::bad_request(format!("`minutes` is {minutes}: the nodes keep {MAX_MINUTES}")));
    }
    let reports = cluster.fan_out_client(None)?.heat(minutes).await?;
    Ok(no_store(StatusCode::OK, &api_json::Heat::new(&reports, anonymous.is_none())))
}

/// The pinned shards, whether balancing is paused, and the rolling restart that is under way.
#[utoipa::path(
    get, path = "/v1/cluster/controls", tag = "operators",
    responses(
        (status = 200, description = "What the directory has.", body = api_json::Controls),
        (status = 400, description = "The controller's node is older than version 0.6.0.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn controls(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    Ok(no_store(StatusCode::OK, &api_json::Controls::from(&cluster.client()?.controls().await?)))
}

/// Whether every shard would keep its quorum without these nodes.
#[utoipa::path(
    get, path = "/v1/cluster/ok-to-stop", tag = "operators", params(StopParams),
    responses(
        (status = 200, description = "The answer, with its reason.", body = api_json::StopCheck),
        (status = 400, description = "There is no such node.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn ok_to_stop(
    State(cluster): State<Arc<Cluster>>,
    QueryParams(params): QueryParams<StopParams>,
) -> Result<Response, Problem> {
    let nodes: BTreeSet<_> =
        params.nodes.split(',').map(|node| parse("node", node.trim())).collect::<Result<_, _>>()?;
    let check = cluster.fan_out_client(None)?.check_stop(&nodes).await?;
    Ok(no_store(StatusCode::OK, &api_json::StopCheck::from(&check)))
}

/// The settings that the cluster stores for all nodes and gateways. They always need an operator's or an observer's token.
#[utoipa::path(
    get, path = "/v1/cluster/settings", tag = "operators", security(("token" = [])),
    responses(
        (status = 200, description = "The stored keys, and those that can be stored.", body = api_json::StoredSettings),
        (status = 400, description = "The controller's node is older than version 0.6.0.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn show_settings(
    State(cluster): State<Arc<Cluster>>,
    anonymous: Option<Extension<Anonymous>>,
) -> Result<Response, Problem> {
    if let Some(Extension(Anonymous(problem))) = anonymous {
        return Err(problem);
    }
    Ok(settings_response(&cluster.client()?.controls().await?.settings))
}

/// Change the stored settings. They are in force everywhere within five seconds.
#[utoipa::path(
    post, path = "/v1/cluster/settings", tag = "operators", request_body = SettingsEdit, security(("token" = [])),
    responses(
        (status = 200, description = "The settings after the change.", body = api_json::StoredSettings),
        (status = 400, description = "A key or a value is invalid, or the feature level is below 6.", body = Details),
        AdminWriteErrors,
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn edit_settings(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    Body(edit): Body<SettingsEdit>,
) -> Result<Response, Problem> {
    let changes = edit.changes().map_err(Problem::bad_request)?;
    let operator = operators.client(&headers).await?;
    let edited = operator.edit_settings(|settings| stored::unmasked(settings.with(&changes), settings)).await;
    operator.close().await;
    Ok(settings_response(&edited?.0))
}

fn settings_response(settings: &StoredSettings) -> Response {
    let StoredSettings(settings) = stored::masked(settings);
    no_store(StatusCode::OK, &api_json::StoredSettings { settings, keys: stored::keys().collect() })
}

/// Keep automatic balancing from moving a shard.
#[utoipa::path(
    post, path = "/v1/cluster/shards/{shard}/pin", tag = "operators", security(("token" = [])),
    params(("shard" = String, Path, pattern = "^[0-9]{1,9}$", description = "Its number.")),
    responses(
        (status = 200, description = "It is pinned.", body = Acknowledged),
        (status = 400, description = "There is no such shard, or the feature level is below 6.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn pin(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(shard): PathParam,
) -> Result<Response, Problem> {
    control(&operators, &headers, ControlAsk::Pin(vec![ShardId(number("shard", &shard)?)], true)).await
}

/// Let automatic balancing move a shard again.
#[utoipa::path(
    post, path = "/v1/cluster/shards/{shard}/unpin", tag = "operators", security(("token" = [])),
    params(("shard" = String, Path, pattern = "^[0-9]{1,9}$", description = "Its number.")),
    responses(
        (status = 200, description = "It is not pinned.", body = Acknowledged),
        (status = 400, description = "There is no such shard, or the feature level is below 6.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn unpin(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(shard): PathParam,
) -> Result<Response, Problem> {
    control(&operators, &headers, ControlAsk::Pin(vec![ShardId(number("shard", &shard)?)], false)).await
}

/// Pause automatic balancing.
#[utoipa::path(
    post, path = "/v1/cluster/balancing/pause", tag = "operators", security(("token" = [])),
    responses(
        (status = 200, description = "It is paused.", body = Acknowledged),
        (status = 400, description = "The feature level is below 6.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn pause_balancing(State(operators): State<Arc<Operators>>, headers: HeaderMap) -> Result<Response, Problem> {
    control(&operators, &headers, ControlAsk::PauseBalancing(true)).await
}

/// Resume automatic balancing.
#[utoipa::path(
    post, path = "/v1/cluster/balancing/resume", tag = "operators", security(("token" = [])),
    responses(
        (status = 200, description = "It goes on.", body = Acknowledged),
        (status = 400, description = "The feature level is below 6.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn resume_balancing(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    control(&operators, &headers, ControlAsk::PauseBalancing(false)).await
}

/// Cancel the rolling restart. Only the command line can begin one.
#[utoipa::path(
    delete, path = "/v1/cluster/restart", tag = "operators", security(("token" = [])),
    responses(
        (status = 200, description = "No rolling restart is under way any more.", body = Acknowledged),
        (status = 400, description = "The feature level is below 6.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn cancel_restart(State(operators): State<Arc<Operators>>, headers: HeaderMap) -> Result<Response, Problem> {
    control(&operators, &headers, ControlAsk::Restart(RestartStep::End(None))).await
}

async fn control(operators: &Operators, headers: &HeaderMap, ask: ControlAsk) -> Result<Response, Problem> {
    execute(operators, headers, DirectoryAsk::Control(Box::new(ask))).await
}
