//! `GET`, `PUT` and `DELETE` of a document on a player, a field or a key. One handler serves all kinds of holder.

use super::changes::{check, rejected_change};
use super::extract::{self, Body, IdempotencyKey, PathParam, QueryParams, ReadParams};
use super::players::parse_name;
use super::preconditions::{self, Preconditions, tagged};
use super::responses::{CommonErrors, DocumentErrors, no_store};
use super::service_auth::Caller;
use super::session::ClientSession;
use super::state::ApiState;
use crate::access::tokens::Authenticator;
use crate::cluster::Cluster;
use crate::cluster::commands::submission;
use crate::declarations::known_collection;
use crate::protocol::problem::{Details, Kind, Problem};
use crate::submission::http_commands::HttpCommands;
use api_json::{DocumentAnswer, DocumentEdit, escapes};
use auth::{Permission, Subject};
use axum::extract::FromRef;
use axum::extract::{FromRequestParts, Path, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use client::{ChangeReply, Error, ReadOptions};
use serde::Deserialize;
use std::collections::HashMap;
use std::sync::Arc;
use utoipa::openapi::OpenApi;
use utoipa::{IntoParams, Modify};
use wire::records::RecordQuery;
use world::document::{Reader, Selection};
use world::{Change, CollectionName, Command, Edit, Holder, Rejection};

pub const OF_PLAYER: &str = "/v1/players/{name}/data/{collection}";
pub const OF_FIELD: &str = "/v1/fields/{x}/{y}/data/{collection}";

pub const OF_KEY: &str = "/v1/data/{collection}/{key}";

/// The document in a path.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    holder: Holder,
    collection: CollectionName,
}

impl FromRequestParts<ApiState> for Target {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<Self, Problem> {
        let path = Path::<HashMap<String, String>>::from_request_parts(parts, state).await;
        let Path(path) = path.map_err(Problem::bad_request)?;
        let client = Arc::<Cluster>::from_ref(state).client()?;

        let part = |name| path.get(name).map_or("", String::as_str);
        let holder: Holder = match path.get("name").cloned().map(PathParam::decode) {
            Some(PathParam(name)) => names::resolve(&client, parse_name(&name)?).await?.into(),
            None if path.contains_key("key") => {
                Holder::Key(PathParam::decode(part("key").to_owned()).0.parse().map_err(Problem::bad_request)?)
            }
            None => extract::field(part("x"), part("y"))?.into(),
        };

        let collection = known_collection(&client.rules(), holder.into(), part("collection"))?;
        Ok(Self { holder, collection })
    }
}

/// The collection in a path.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "only describes a parameter for OpenAPI")]
pub(super) struct CollectionPath {
    /// A collection of the rule book
    #[param(pattern = "^[a-z0-9-]{1,24}$", example = "inventory")]
    collection: String,
}

/// The key in a path.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
#[expect(dead_code, reason = "only describes a parameter for OpenAPI")]
pub(super) struct KeyPath {
    /// 1 to 64 bytes, or their hex form, as for a player's name
    #[param(min_length = 1, max_length = 129, example = "elks")]
    key: String,
}

/// The condition of a removal.
#[derive(Clone, Copy, Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Expected {
    /// Only at this version. A JSON body with `version` does the same.
    version: Option<u64>,
}

/// A document. Only a public one is read without a token.
#[utoipa::path(
    get, path = OF_PLAYER, operation_id = "read", tag = "documents", security((), ("token" = [])),
    params(super::keyed::PlayerPath, CollectionPath, ReadParams, Preconditions),
    responses(
        (status = 200, description = "The document.", body = DocumentAnswer),
        (status = 304, description = "The document is at the version in `If-None-Match`."),
        (status = 404, description = "There is no such document.", body = Details),
        (status = 412, description = "A condition in the headers does not hold.", body = Details),
        DocumentErrors, CommonErrors,
    )
)]
pub async fn read(
    State(cluster): State<Arc<Cluster>>,
    State(auth): State<Arc<Authenticator>>,
    Target { holder, collection }: Target,
    (headers, session): (HeaderMap, ClientSession),
    conditions: Preconditions,
    QueryParams(read): QueryParams<ReadParams>,
) -> Result<Response, Problem> {
    let (client, reader) = (cluster.client()?, reader(&auth, &headers).await?);
    let query = client::Read::Record(RecordQuery::Documents(Selection::One(holder, collection), reader));
    let ask = |asked| client.document(holder, collection, reader, asked);
    let read = match session.read_with(&cluster.slas, &client, query, read.consistency()?, ask).await {
        Ok(read) => read,
        Err(error) => return rejected_change(error, &client.rules()),
    };

    let version = read.document.as_ref().map_or(0, |document| document.version);
    let response = match DocumentAnswer::read(&read) {
        None => Problem::new(Kind::NoSuchDocument, format!("'{collection}' has no document here")).into_response(),
        Some(answer) if conditions.hold(version) => tagged(version, no_store(StatusCode::OK, &answer)),
        Some(_) if conditions.matches(version) => tagged(version, StatusCode::NOT_MODIFIED),
        Some(_) => preconditions::failed(version).into_response(),
    };
    Ok(session.attach(response, &[read.receipt]))
}

/// Write a document, as its owner or as a service.
#[utoipa::path(
    put, path = OF_PLAYER, operation_id = "write", tag = "documents", security(("token" = [])), request_body = DocumentEdit,
    params(super::keyed::PlayerPath, CollectionPath, IdempotencyKey, Preconditions),
    responses(
        (status = 200, description = "The document, and its new version.", body = DocumentAnswer),
        (status = 409, description = "`stale_version`, `not_owner`, `busy` and others; nothing has changed.", body = api_json::Rejected),
        (status = 413, description = "The value is too large.", body = Details),
        (status = 422, description = "The same key came with another request.", body = Details),
        (status = 412, description = "A condition in the headers does not hold.", body = Details),
        DocumentErrors, CommonErrors,
    )
)]
pub async fn write(
    State(state): State<Arc<HttpCommands>>,
    (target, caller): (Target, Caller),
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    conditions: Preconditions,
    Body(body): Body<DocumentEdit>,
) -> Result<Response, Problem> {
    if body.add.is_some() {
        return Err(Problem::bad_request("the body: only a change or a call has `add`"));
    }
    if body.value.is_none() {
        return Err(Problem::bad_request("the body: `value` is missing"));
    }
    let edit = body.into_edit(target.collection).map_err(Problem::bad_request)?;
    submit(&state, &caller, target.holder, edit, &conditions, key, session).await
}

/// Remove a document, as its owner or as a service.
#[utoipa::path(
    delete, path = OF_PLAYER, operation_id = "remove", tag = "documents", security(("token" = [])),
    params(super::keyed::PlayerPath, CollectionPath, Expected, IdempotencyKey, Preconditions),
    responses(
        (status = 200, description = "There is no document any more.", body = DocumentAnswer),
        (status = 409, description = "`stale_version`, `not_owner`, `busy` and others; nothing has changed.", body = api_json::Rejected),
        (status = 422, description = "The same key came with another request.", body = Details),
        (status = 412, description = "A condition in the headers does not hold.", body = Details),
        DocumentErrors, CommonErrors,
    )
)]
pub async fn remove(
    State(state): State<Arc<HttpCommands>>,
    (target, caller): (Target, Caller),
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    conditions: Preconditions,
    QueryParams(in_query): QueryParams<Expected>,
    Body(in_body): Body<DocumentEdit>,
) -> Result<Response, Problem> {
    let edit = Edit::remove(target.collection).expecting(in_query.version.or(in_body.version));
    submit(&state, &caller, target.holder, edit, &conditions, key, session).await
}

/// The rights of the request's token.
pub(super) async fn reader(auth: &Authenticator, headers: &HeaderMap) -> Result<Reader, Problem> {
    let Some((token, _)) = auth.signed_token(headers)? else { return Ok(Reader::Public) };
    auth.check_birth(&token).await?;
    Ok(match token.subject {
        Subject::Player(player) => Reader::Player(player),
        _ if token.require(Permission::Read).is_ok() => Reader::Service,
        _ => Reader::Public,
    })
}

/// An owner's edit is a command, and anybody else's is a keyed change.
async fn submit(
    state: &HttpCommands,
    caller: &Caller,
    holder: Holder,
    edit: Edit,
    conditions: &Preconditions,
    key: Option<String>,
    session: ClientSession,
) -> Result<Response, Problem> {
    let client = state.cluster.client()?;
    let collection = edit.collection;
    let current = async {
        let read = client.document(holder, collection, Reader::Service, ReadOptions::strong()).await;
        read.map(|read| read.document.map_or(0, |document| document.version))
    };
    let value = edit.value.clone().ok_or_else(Problem::unexpected_answer)?;
    let expecting = |version: Option<u64>| {
        let mut change = Change::on(holder, edit.clone().expecting(version));
        escapes::fit_documents(&mut change, &client.rules());
        change
    };
    let requested = expecting(edit.expects);
    check(&requested)?;
    // This may read the document, so it is awaited only once the caller is admitted.
    let conditional = async { conditions.expected(edit.expects, Box::pin(current)).await.map(expecting) };

    let player = holder.player();
    let result = match caller.verified.subject {
        Subject::Player(own) if holder.key().is_none() && player.is_none_or(|player| player == own) => {
            state.limits.charge_payload(own, requested.bytes())?;
            // The key must not depend on a version that was read here: a retry reads another, and the caller may not know it.
            let numbered = state.claim_key(&client, own, key.as_deref(), &Command::Edit(Box::new(requested))).await?;
            let command = Command::Edit(Box::new(conditional.await?));
            client.player(own.as_str())?.submit(submission(command, numbered)).await.and_then(ChangeReply::try_from)
        }
        _ => {
            caller.require(Permission::Write)?;
            caller.service(&client, "").change(player, conditional.await?, key.as_deref()).await
        }
    };

    match result {
        Ok(reply) => {
            let version = reply.changed.version(collection).filter(|_| !value.is_null());
            let answer = DocumentAnswer::written(value, &reply).ok_or_else(Problem::unexpected_answer)?;
            let response = session.attach(no_store(StatusCode::OK, &answer), &reply.receipts);
            Ok(match version {
                Some(version) => tagged(version, response),
                None => response,
            })
        }
        Err(Error::Rejected(Rejection::StaleVersion { version, .. }, _)) if !conditions.hold(version) => {
            Err(preconditions::failed(version))
        }
        Err(error) => rejected_change(error, &client.rules()),
    }
}

/// Copies the description of the players' route for fields and keys, and names the operations of all.
pub struct Holders;

impl Modify for Holders {
    fn modify(&self, document: &mut OpenApi) {
        let Some(of_player) = document.paths.paths.get(OF_PLAYER).cloned() else { return };
        let mut of_field = of_player.clone();
        for operation in [&mut of_field.get, &mut of_field.put, &mut of_field.delete].into_iter().flatten() {
            let coordinates = super::keyed::FieldPath::into_params(|| None).into_iter().map(Into::into);
            operation.parameters.get_or_insert_default().splice(..1, coordinates);
        }

        let mut of_key = of_player.clone();
        for operation in [&mut of_key.get, &mut of_key.put, &mut of_key.delete].into_iter().flatten() {
            let key = KeyPath::into_params(|| None).into_iter().map(Into::into);
            operation.parameters.get_or_insert_default().splice(..1, key);
        }

        for (path, mut item, holder) in
            [(OF_PLAYER, of_player, "Player"), (OF_FIELD, of_field, "Field"), (OF_KEY, of_key, "Shared")]
        {
            for operation in [&mut item.get, &mut item.put, &mut item.delete].into_iter().flatten() {
                operation.operation_id = operation.operation_id.take().map(|verb| format!("{verb}{holder}Document"));
            }
            document.paths.paths.insert(path.to_owned(), item);
        }
    }
}
