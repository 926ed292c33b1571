//! The keyed commands of operators and services: `grant`, `charge`, `take` and `spoil`.

use super::extract::{Body, Field, PathParam};
use super::players::parse_name;
use super::responses::{CommonErrors, KeyedErrors, ServiceErrors, no_store, rejected};
use super::service_auth::Caller;
use crate::cluster::Cluster;
use crate::protocol::problem::Problem;
use actions::KeyedCommand;
use auth::Permission;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use serde::Deserialize;
use std::sync::Arc;
use utoipa::{IntoParams, ToSchema};
use world::{Acorns, PlayerName};

/// A change of a wallet.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct WalletChange {
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 500)]
    acorns: u64,
    /// The command takes effect once for this key and this player, for at least 90 days. At most 128 bytes.
    #[schema(min_length = 1, max_length = 128, example = "order/1017")]
    key: String,
    /// Only for `charge`: if the wallet has fewer acorns, take those, as after a refund. The answer's `charged` says how many.
    #[serde(default)]
    up_to: bool,
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
}

/// A change of a field.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FieldChange {
    /// The command takes effect once for this key and this field, for at least 90 days. At most 128 bytes.
    #[schema(min_length = 1, max_length = 128, example = "storm/7")]
    key: String,
    /// Only at this version of the field; at any other, the command is rejected as `field_changed`.
    #[serde(default)]
    #[schema(maximum = 4_294_967_295_u32)]
    version: Option<u32>,
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
}

/// The player in a path.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "only describes a parameter for OpenAPI")]
pub struct PlayerPath {
    /// The player's name, or its hex form: `~` and its UTF-8 in hexadecimal, padded with zeros on the right to at least 32 digits
    #[param(min_length = 1, max_length = 65, example = "scrat")]
    name: String,
}

/// The field in a path.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "only describes parameters for OpenAPI")]
pub struct FieldPath {
    /// Column, from the west
    #[param(maximum = 999_999, example = 30_960)]
    x: u32,
    /// Row, from the north
    #[param(maximum = 999_999, example = 8_190)]
    y: u32,
}

/// Add acorns to a wallet.
#[utoipa::path(
    post, path = "/v1/players/{name}/grant", tag = "services", request_body = WalletChange, security(("token" = [])), params(PlayerPath),
    responses((status = 200, description = "Done, now or earlier.", body = api_json::Keyed), KeyedErrors, ServiceErrors, CommonErrors)
)]
pub async fn grant(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    Body(body): Body<WalletChange>,
) -> Result<Response, Problem> {
    caller.require(Permission::Grant)?;
    if body.up_to {
        return Err(Problem::bad_request("only `charge` takes `up_to`"));
    }
    let command = KeyedCommand::Grant(player(&cluster, &name).await?, Acorns(body.acorns));
    submit(&cluster, &caller, command, &body.key, &body.reason).await
}

/// Remove acorns from a wallet that has them, or with `up_to` as many as it has.
#[utoipa::path(
    post, path = "/v1/players/{name}/charge", tag = "services",
    request_body(content = WalletChange, example = json!({"acorns": 500, "key": "refund/1017"})),
    security(("token" = [])), params(PlayerPath),
    responses((status = 200, description = "Done, now or earlier.", body = api_json::Keyed), KeyedErrors, ServiceErrors, CommonErrors)
)]
pub async fn charge(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    PathParam(name): PathParam,
    Body(body): Body<WalletChange>,
) -> Result<Response, Problem> {
    caller.require(Permission::Charge)?;
    let charge = if body.up_to { KeyedCommand::ChargeUpTo } else { KeyedCommand::Charge };
    let command = charge(player(&cluster, &name).await?, Acorns(body.acorns));
    submit(&cluster, &caller, command, &body.key, &body.reason).await
}

/// Free a field, with all that is on it.
#[utoipa::path(
    post, path = "/v1/fields/{x}/{y}/take", tag = "services",
    request_body(content = FieldChange, example = json!({"key": "ticket/52"})),
    security(("token" = [])), params(FieldPath),
    responses((status = 200, description = "Done, now or earlier.", body = api_json::Keyed), KeyedErrors, ServiceErrors, CommonErrors)
)]
pub async fn take(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    Field(field): Field,
    Body(body): Body<FieldChange>,
) -> Result<Response, Problem> {
    caller.require(Permission::Take)?;
    submit(&cluster, &caller, KeyedCommand::Take(field, body.version), &body.key, &body.reason).await
}

/// Destroy the crop on a field.
#[utoipa::path(
    post, path = "/v1/fields/{x}/{y}/spoil", tag = "services", request_body = FieldChange, security(("token" = [])), params(FieldPath),
    responses((status = 200, description = "Done, now or earlier.", body = api_json::Keyed), KeyedErrors, ServiceErrors, CommonErrors)
)]
pub async fn spoil(
    State(cluster): State<Arc<Cluster>>,
    caller: Caller,
    Field(field): Field,
    Body(body): Body<FieldChange>,
) -> Result<Response, Problem> {
    caller.require(Permission::Spoil)?;
    submit(&cluster, &caller, KeyedCommand::Spoil(field, body.version), &body.key, &body.reason).await
}

async fn player(cluster: &Cluster, name: &str) -> Result<PlayerName, Problem> {
    Ok(names::resolve(&cluster.client()?, parse_name(name)?).await?)
}

async fn submit(
    cluster: &Cluster,
    caller: &Caller,
    command: KeyedCommand,
    key: &str,
    reason: &str,
) -> Result<Response, Problem> {
    let client = cluster.client()?;
    match caller.service(&client, reason).keyed(command, key).await {
        Ok(keyed) => Ok(no_store(StatusCode::OK, &api_json::Keyed::new(command, &keyed, &client.rules()))),
        Err(error) => rejected(error),
    }
}

#[test]
fn the_examples_of_commands_on_one_target_have_different_keys() {
    let document: serde_json::Value = serde_json::from_str(super::document()).unwrap();
    for (path, schema) in [("/v1/players/{name}/charge", "WalletChange"), ("/v1/fields/{x}/{y}/take", "FieldChange")] {
        let own = &document["paths"][path]["post"]["requestBody"]["content"]["application/json"]["example"]["key"];
        let common = &document["components"]["schemas"][schema]["properties"]["key"]["example"];
        assert_ne!(own.as_str().unwrap(), common.as_str().unwrap());
    }
}
