//! The operators' routes under `/v1/cluster`: jobs, plans, regions, and moving leaders and replicas.
//!
//! Reads use the gateway's token. Changes use the caller's token, because a gateway has no right to make them.

use super::extract::{Body, PathParam};
use super::responses::{AdminReadErrors, AdminWriteErrors, CommonErrors, no_store};
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Problem};
use crate::routes::operator_auth::Operators;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::Client;
use paxos::NodeId;
use placement::directory::Task;
use placement::{JobId, ShardId};
use serde::{Deserialize, Serialize};
use std::str::FromStr;
use std::sync::Arc;
use utoipa::ToSchema;
use wire::vitals::VitalsAsk;
use wire::{Change, DirectoryAnswer, DirectoryAsk};

/// The kind of job.
#[derive(Clone, Copy, Debug, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Transfer the node's leaderships; its replicas stay.
    DrainLeaders,
    /// Move all replicas off the node.
    Drain,
    /// Move all replicas off the node, and remove it from the cluster.
    RemoveNode,
    /// Balance replicas and leaders across the nodes.
    Rebalance,
    /// Split the shard in two.
    Split,
    /// Merge the shard with its neighbour. The second of the two must have been split off.
    Merge,
}

/// A job to begin.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(example = json!({"kind": "rebalance"}))]
pub struct NewJob {
    kind: Kind,
    /// The node that it is about; `rebalance` is about all.
    #[serde(default)]
    #[schema(pattern = "^n[1-9][0-9]{0,8}$", example = "n2")]
    node: Option<String>,
    /// The shard that `split` or `merge` is about.
    #[serde(default)]
    shard: Option<u32>,
    /// The shard to `merge` it with.
    #[serde(default)]
    with: Option<u32>,
}

impl NewJob {
    fn to_request(&self) -> Result<DirectoryAsk, Problem> {
        let about = |task: fn(NodeId) -> Task| match (&self.node, self.shard.or(self.with)) {
            (Some(node), None) => Ok(DirectoryAsk::Begin(task(parse("node", node)?))),
            (Some(_), Some(_)) => Err(Problem::bad_request("this is about a node: leave `shard` and `with` out")),
            (None, _) => Err(Problem::bad_request("the body needs a `node`, like \"n2\"")),
        };
        match (self.kind, &self.node, self.shard, self.with) {
            (Kind::DrainLeaders, ..) => about(Task::DrainLeaders),
            (Kind::Drain, ..) => about(Task::Drain),
            (Kind::RemoveNode, ..) => about(Task::Remove),
            (Kind::Rebalance, None, None, None) => Ok(DirectoryAsk::Begin(Task::Rebalance)),
            (Kind::Rebalance, ..) => {
                Err(Problem::bad_request("`rebalance` is about all nodes: name none, and no shard"))
            }
            (Kind::Split, None, Some(shard), None) => Ok(DirectoryAsk::Split(ShardId(shard))),
            (Kind::Split, ..) => Err(Problem::bad_request("`split` needs a `shard`, like 7, and nothing else")),
            (Kind::Merge, None, Some(one), Some(other)) => Ok(DirectoryAsk::Merge(ShardId(one), ShardId(other))),
            (Kind::Merge, ..) => {
                Err(Problem::bad_request("`merge` needs a `shard` and its neighbour `with`, and nothing else"))
            }
        }
    }
}

/// The new leader.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewLeader {
    /// One of the shard's voters.
    #[schema(pattern = "^n[1-9][0-9]{0,8}$", example = "n2")]
    node: String,
}

/// The source and the target of a replica's move.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewPlace)]
pub struct MoveRequest {
    /// The voter that gives its replica up.
    #[schema(pattern = "^n[1-9][0-9]{0,8}$", example = "n1")]
    from: String,
    /// The node that gets one.
    #[schema(pattern = "^n[1-9][0-9]{0,8}$", example = "n4")]
    to: String,
}

/// The change was accepted.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = Ordered)]
pub struct Acknowledged {
    /// `changed`
    outcome: &'static str,
}

const CHANGED: Acknowledged = Acknowledged { outcome: "changed" };

/// The jobs under way, and the last ones.
#[utoipa::path(
    get, path = "/v1/cluster/jobs", operation_id = "jobs", tag = "operators",
    responses(
        (status = 200, description = "The jobs, by number.", body = api_json::Jobs),
        (status = 400, description = "This cluster has no directory yet.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn list(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let DirectoryAnswer::Jobs(jobs) = cluster.client()?.directory(DirectoryAsk::Jobs).await? else {
        return Err(Problem::unexpected_answer());
    };
    Ok(no_store(StatusCode::OK, &api_json::Jobs::from(&jobs[..])))
}

/// Begin a job. The cluster carries it out by itself.
#[utoipa::path(
    post, path = "/v1/cluster/jobs", tag = "operators", request_body = NewJob, security(("token" = [])),
    responses(
        (status = 202, description = "The job has begun.", body = api_json::Job),
        (status = 400, description = "There is no such node or shard, or it cannot be done; `detail` says why.", body = Details),
        AdminWriteErrors,
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn begin(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    Body(job): Body<NewJob>,
) -> Result<Response, Problem> {
    let request = job.to_request()?;
    let operator = operators.client(&headers).await?;
    let begun = start_job(&operator, request).await;
    operator.close().await;
    Ok(no_store(StatusCode::ACCEPTED, &begun?))
}

/// Pause a job.
#[utoipa::path(
    post, path = "/v1/cluster/jobs/{job}/pause", tag = "operators", security(("token" = [])),
    params(("job" = String, Path, pattern = "^[0-9]{1,15}$", description = "Its `id`.")),
    responses(
        (status = 200, description = "It is paused.", body = Acknowledged),
        (status = 400, description = "There is no such job.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn pause(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(job): PathParam,
) -> Result<Response, Problem> {
    execute(&operators, &headers, DirectoryAsk::Pause(number("job", &job).map(JobId)?, true)).await
}

/// Let a paused job go on.
#[utoipa::path(
    post, path = "/v1/cluster/jobs/{job}/resume", tag = "operators", security(("token" = [])),
    params(("job" = String, Path, pattern = "^[0-9]{1,15}$", description = "Its `id`.")),
    responses(
        (status = 200, description = "It goes on.", body = Acknowledged),
        (status = 400, description = "There is no such job.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn resume(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(job): PathParam,
) -> Result<Response, Problem> {
    execute(&operators, &headers, DirectoryAsk::Pause(number("job", &job).map(JobId)?, false)).await
}

/// Let a drained node hold and lead shards again.
#[utoipa::path(
    post, path = "/v1/cluster/nodes/{node}/undrain", tag = "operators", security(("token" = [])),
    params(("node" = String, Path, pattern = "^n[1-9][0-9]{0,8}$", description = "The node.")),
    responses(
        (status = 200, description = "It is back in service.", body = Acknowledged),
        (status = 400, description = "There is no such node.", body = Details),
        AdminWriteErrors,
        CommonErrors,
    )
)]
pub async fn undrain(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(node): PathParam,
) -> Result<Response, Problem> {
    execute(&operators, &headers, DirectoryAsk::Undrain(parse("node", &node)?)).await
}

/// What the job `rebalance` would move, and what that leads to.
#[utoipa::path(
    get, path = "/v1/cluster/plan", tag = "operators",
    responses(
        (status = 200, description = "The plan; nothing of it is done.", body = api_json::PlanAnswer),
        (status = 400, description = "This cluster has no directory yet.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn plan(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let DirectoryAnswer::Plan(plan) = cluster.client()?.directory(DirectoryAsk::Plan).await? else {
        return Err(Problem::unexpected_answer());
    };
    Ok(no_store(StatusCode::OK, &api_json::PlanAnswer::from(&plan)))
}

/// Why a shard is where it is.
#[utoipa::path(
    get, path = "/v1/cluster/shards/{shard}/why", tag = "operators",
    params(("shard" = String, Path, pattern = "^[0-9]{1,9}$", description = "Its number.")),
    responses(
        (status = 200, description = "Who holds it, and its last moves with their reasons.", body = api_json::WhyAnswer),
        (status = 400, description = "There is no such shard.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn why(State(cluster): State<Arc<Cluster>>, PathParam(shard): PathParam) -> Result<Response, Problem> {
    let shard = ShardId(number("shard", &shard)?);
    let DirectoryAnswer::Why(why) = cluster.client()?.directory(DirectoryAsk::Why(shard)).await? else {
        return Err(Problem::unexpected_answer());
    };
    Ok(no_store(StatusCode::OK, &api_json::WhyAnswer::new(shard, &why)))
}

/// Let another voter lead a shard. That pins the shard.
#[utoipa::path(
    post, path = "/v1/cluster/shards/{shard}/lead", tag = "operators", request_body = NewLeader, security(("token" = [])),
    params(("shard" = String, Path, pattern = "^[0-9]{1,9}$", description = "Its number.")),
    responses(
        (status = 200, description = "The leader hands over as soon as the other has caught up.", body = Acknowledged),
        (status = 400, description = "There is no such shard, or the node is none of its voters.", body = Details),
        AdminWriteErrors,
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn lead(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(shard): PathParam,
    Body(leader): Body<NewLeader>,
) -> Result<Response, Problem> {
    let (shard, node) = (ShardId(number("shard", &shard)?), parse("node", &leader.node)?);
    let operator = operators.client(&headers).await?;
    let changed = operator.change(shard, Change::Lead(node)).await;
    operator.close().await;
    changed?;
    Ok(no_store(StatusCode::OK, &CHANGED))
}

/// Move a replica of a shard to another node. That pins the shard.
#[utoipa::path(
    post, path = "/v1/cluster/shards/{shard}/move", tag = "operators", request_body = MoveRequest, security(("token" = [])),
    params(("shard" = String, Path, pattern = "^[0-9]{1,9}$", description = "Its number.")),
    responses(
        (status = 200, description = "The move has begun; the route `why` reports when it has ended.", body = Acknowledged),
        (status = 400, description = "It cannot be done; `detail` says why.", body = Details),
        AdminWriteErrors,
        (status = 413, description = "The body is too large.", body = Details),
        CommonErrors,
    )
)]
pub async fn place(
    State(operators): State<Arc<Operators>>,
    headers: HeaderMap,
    PathParam(shard): PathParam,
    Body(body): Body<MoveRequest>,
) -> Result<Response, Problem> {
    let (from, to) = (parse("from", &body.from)?, parse("to", &body.to)?);
    execute(&operators, &headers, DirectoryAsk::Move(ShardId(number("shard", &shard)?), from, to)).await
}

/// Starts a job, and returns its first report.
async fn start_job(operator: &Client, request: DirectoryAsk) -> Result<api_json::Job, Problem> {
    let DirectoryAnswer::Done(Some(job)) = operator.directory(request).await? else {
        return Err(Problem::unexpected_answer());
    };
    let DirectoryAnswer::Jobs(jobs) = operator.directory(DirectoryAsk::Jobs).await? else {
        return Err(Problem::unexpected_answer());
    };
    jobs.iter().find(|report| report.id == job).map(api_json::Job::from).ok_or_else(Problem::unexpected_answer)
}

/// Makes a change that needs no job.
pub(super) async fn execute(
    operators: &Operators,
    headers: &HeaderMap,
    request: DirectoryAsk,
) -> Result<Response, Problem> {
    let operator = operators.client(headers).await?;
    let done = operator.directory(request).await;
    operator.close().await;
    done?;
    Ok(no_store(StatusCode::OK, &CHANGED))
}

pub(super) fn number<T: FromStr>(what: &str, text: &str) -> Result<T, Problem> {
    text.parse().map_err(|_| Problem::bad_request(format!("{what} {text:?} is not a number")))
}

pub(super) fn parse<T: FromStr<Err: std::fmt::Display>>(what: &str, text: &str) -> Result<T, Problem> {
    text.parse().map_err(|error| Problem::bad_request(format!("{what} {text:?}: {error}")))
}

/// The regions, what is led from there, and how far they are apart.
#[utoipa::path(
    get, path = "/v1/cluster/regions", tag = "operators",
    responses(
        (status = 200, description = "The regions, by name.", body = api_json::Regions),
        (status = 400, description = "This cluster has no directory yet.", body = Details),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn regions(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let DirectoryAnswer::Regions(regions) = cluster.client()?.directory(DirectoryAsk::Regions).await? else {
        return Err(Problem::unexpected_answer());
    };
    Ok(no_store(StatusCode::OK, &api_json::Regions::from(&regions[..])))
}

/// What the audit of live traffic has found: how stale and how available each level is, and how fast replicas converge.
#[utoipa::path(
    get, path = "/v1/cluster/consistency", tag = "operators",
    responses(
        (status = 200, description = "The findings of the last ten minutes.", body = api_json::Consistency),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn consistency(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let reports = cluster.fan_out_client(None)?.audit_reports().await?;
    Ok(no_store(StatusCode::OK, &api_json::Consistency::new(&reports)))
}

/// Warnings about clocks, keys, the archiver, the history service and its webhooks.
#[utoipa::path(
    get, path = "/v1/cluster/vitals", tag = "operators",
    responses(
        (status = 200, description = "What the nodes that answer know.", body = api_json::Vitals),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn vitals(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let nodes = cluster.fan_out_client(None)?.vitals(VitalsAsk::Read).await?;
    Ok(no_store(StatusCode::OK, &api_json::Vitals::new(&nodes)))
}

/// The gateways that run without a node.
#[utoipa::path(
    get, path = "/v1/cluster/gateways", tag = "operators",
    responses(
        (status = 200, description = "Those that any node has heard in the last five seconds.", body = api_json::Gateways),
        AdminReadErrors,
        CommonErrors,
    )
)]
pub async fn gateways(State(cluster): State<Arc<Cluster>>) -> Result<Response, Problem> {
    let reports = cluster.fan_out_client(None)?.gateways().await?;
    Ok(no_store(StatusCode::OK, &api_json::Gateways::from(reports)))
}
