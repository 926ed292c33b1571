//! `POST /v1/players/{name}/change`, for services, and `POST /v1/calls/{call}`, for players.

use super::extract::{Body, IdempotencyKey, PathParam, RawBody};
use super::keyed::PlayerPath;
use super::players::parse_name;
use super::responses::{CommonErrors, KeyedErrors, PlayerErrors, ServiceErrors, no_store, refused, rejected};
use super::service_auth::Caller;
use super::session::ClientSession;
use crate::access::limits::Limits;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::submission::calls::{self, Call, Called};
use crate::submission::http_commands::HttpCommands;
use api_json::{ChangeAnswer, DocumentEdit, FieldEdit, JsonValue, OtherEdit, Refusal, SharedEdit, TimerEdit, escapes};
use auth::Permission;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use client::{ChangeReply, Error};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use utoipa::ToSchema;
use world::change::{InvalidChange, MAX_CALL_NAME, is_call_name};
use world::{Change, Json, Rejection, RuleBook};

const MAX_ARGUMENT_BYTES: usize = 16 << 10;

/// Conditions and effects on one player and at most one other holder. They take effect together, or not at all.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyedChange {
    /// The change takes effect once for this key and this player, for at least 90 days. At most 128 bytes.
    #[schema(min_length = 1, max_length = 128, example = "quest/7")]
    key: String,
    /// For the audit log. At most 512 bytes.
    #[serde(default)]
    #[schema(max_length = 512)]
    reason: String,
    /// The acorns to remove from the wallet, which must have them.
    #[serde(default)]
    #[schema(maximum = 1_000_000_000)]
    charge: u64,
    /// The acorns to add.
    #[serde(default)]
    #[schema(maximum = 1_000_000_000)]
    grant: u64,
    /// The player's documents, by collection.
    #[serde(default)]
    documents: BTreeMap<String, DocumentEdit>,
    field: Option<FieldEdit>,
    shared: Option<SharedEdit>,
    other: Option<OtherEdit>,
    /// The player's timers, by name.
    #[serde(default)]
    timers: BTreeMap<String, TimerEdit>,
}

/// Change a player's wallet and documents, and those of a field, a key or another player, atomically.
#[utoipa::path(
    post, path = "/v1/players/{name}/change", tag = "services", request_body = KeyedChange, security(("token" = [])), params(PlayerPath),
    responses((status = 200, description = "Done, now or earlier.", body = ChangeAnswer), KeyedErrors, ServiceErrors, CommonErrors)
)]
pub async fn change(
    State(cluster): State<Arc<Cluster>>,
    (caller, session): (Caller, ClientSession),
    PathParam(name): PathParam,
    Body(KeyedChange { key, reason, charge, grant, documents, field, shared, other, timers }): Body<KeyedChange>,
) -> Result<Response, Problem> {
    caller.require(Permission::Write)?;
    let client = cluster.client()?;
    let mut change = Change::try_from(api_json::Change { charge, grant, documents, field, shared, other, timers })
        .map_err(Problem::bad_request)?;
    escapes::fit_documents(&mut change, &client.rules());
    check(&change)?;

    let player = names::resolve(&client, parse_name(&name)?).await?;
    match caller.service(&client, &reason).change(player, change.clone(), key.as_str()).await {
        Ok(reply) => {
            let answer = ChangeAnswer::changed(&reply).ok_or_else(Problem::unexpected_answer)?;
            Ok(session.attach(no_store(StatusCode::OK, &answer), &reply.receipts))
        }
        Err(error) => match client.rejected_counter(player, &change, &error).await {
            Some(counter) => {
                Ok(refused(error, |error| Refusal::of(error, &client.rules()).with_counter(Some(&counter))))
            }
            None => rejected_change(error, &client.rules()),
        },
    }
}

/// Call the game's own server. The body is the arguments.
#[utoipa::path(
    post, path = "/v1/calls/{call}", tag = "documents", security(("token" = [])), request_body = Option<Value>,
    params(
        ("call" = String, Path, description = "The name of the call", pattern = "^[A-Za-z0-9_.-]{1,64}$", example = "buy"),
        IdempotencyKey,
    ),
    responses(
        (status = 200, description = "The server's result. Its change has taken effect.", body = ChangeAnswer),
        (status = 400, description = "The name or the arguments are malformed.", body = Details),
        (status = 404, description = "The game has no such call.", body = Details),
        (status = 413, description = "The arguments are too large.", body = Details),
        (status = 502, description = "The game's server has given no valid answer. The key may be used again.", body = Details),
        (status = 504, description = "The game's server has not answered in time. The key may be used again.", body = Details),
        PlayerErrors, CommonErrors,
    )
)]
pub async fn call(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    State(limits): State<Arc<Limits>>,
    State(http_commands): State<Arc<HttpCommands>>,
    (PathParam(name), headers): (PathParam, HeaderMap),
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    RawBody(body): RawBody,
) -> Result<Response, Problem> {
    let player = auth.require_player(&headers).await?;
    if !is_call_name(&name) {
        return Err(Problem::bad_request(format!("a call's name has 1 to {MAX_CALL_NAME} letters, digits and -_.")));
    }
    limits.charge_payload(player, body.len())?;

    let call = Call { name: &name, player, arguments: JsonValue(arguments(&body)?) };
    let Called { result, message, counter } = calls::make(&http_commands, &call, key.as_deref()).await?;
    match result.and_then(ChangeReply::try_from) {
        Ok(reply) => {
            let answer = ChangeAnswer::called(&reply).ok_or_else(Problem::unexpected_answer)?;
            Ok(session.attach(no_store(StatusCode::OK, &answer), &reply.receipts))
        }
        Err(error) => {
            let rules = cluster.client()?.rules();
            Ok(refused(error, |error| {
                Refusal::of(error, &rules).explained(message.as_deref()).with_counter(counter.as_deref())
            }))
        }
    }
}

fn arguments(body: &[u8]) -> Result<Json, Problem> {
    let text = std::str::from_utf8(body).map_err(|_| Problem::bad_request("the body must be JSON in UTF-8"))?;
    let mut arguments = Json::parse(if text.is_empty() { "null" } else { text }).map_err(Problem::bad_request)?;
    escapes::fit(&mut arguments, MAX_ARGUMENT_BYTES);
    if arguments.bytes() > MAX_ARGUMENT_BYTES {
        return Err(Problem::new(
            Kind::TooLarge,
            format!("a call's arguments have at most {MAX_ARGUMENT_BYTES} bytes"),
        ));
    }
    Ok(arguments)
}

/// Checks the limits that hold in any world.
pub(super) fn check(change: &Change) -> Result<(), Problem> {
    change.check().map_err(|invalid| match invalid {
        InvalidChange::TooLarge { .. } => Problem::new(Kind::TooLarge, invalid),
        _ => Problem::bad_request(invalid),
    })
}

/// The response to a failed read, change or post. A request that the rule book never allows is a problem, and not a conflict.
pub(super) fn rejected_change(error: Error, rules: &RuleBook) -> Result<Response, Problem> {
    let kind = match error {
        Error::Rejected(Rejection::NoSuchCollection { .. } | Rejection::NoSuchChannel { .. }, _) => Kind::UnknownEntry,
        Error::Rejected(Rejection::Forbidden { .. } | Rejection::ChannelForbidden { .. }, _) => Kind::NotAllowed,
        Error::Rejected(Rejection::DocumentTooLarge { .. } | Rejection::LineTooLarge { .. }, _) => Kind::TooLarge,
        Error::Rejected(..) => return Ok(refused(error, |error| Refusal::of(error, rules))),
        _ => return rejected(error),
    };
    Err(Problem::new(kind, error))
}
