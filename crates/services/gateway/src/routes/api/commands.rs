//! `POST /v1/fields/...`: two routes for each verb, for one field and for many, and their OpenAPI descriptions.

use super::extract::{Body, Field, IdempotencyKey, RawBody, invalid_body};
use super::responses::{CommonErrors, PlayerErrors, no_store, refused};
use super::session::ClientSession;
use super::state::ApiState;
use crate::cluster::commands;
use crate::player_meters::RequestOutcome;
use crate::protocol::problem::{Details, Problem};
use crate::submission::guards::Decided;
use crate::submission::http_commands::HttpCommands;
use api_json::{Argument, Arguments};
use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use futures_util::FutureExt;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use utoipa::Modify;
use utoipa::openapi::request_body::{RequestBody, RequestBodyBuilder};
use utoipa::openapi::schema::{ArrayBuilder, Object, ObjectBuilder, SchemaType, Type};
use utoipa::openapi::{Content, OpenApi, Ref, RefOr, Required};
use world::json::Tree;
use world::{FieldId, Verb};

/// Stands for the verb in the OpenAPI document until [`Verbs`] expands it.
const VERB_PLACEHOLDER: &str = "{verb}";

/// A route for each verb.
pub fn routes(router: Router<ApiState>) -> Router<ApiState> {
    Verb::ALL.iter().fold(router, |router, &verb| {
        let one = move |State(state): State<Arc<HttpCommands>>, Field(field), request| async move {
            FieldCommand { verb, field }.respond(&state, request).await
        };
        let many = move |state, headers, key, body| submit_each(verb, state, headers, key, body);
        router.route(&path(verb.word()), post(one)).route(&path_of_many(verb.word()), post(many))
    })
}

/// The path of a command on one field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FieldCommand {
    verb: Verb,
    field: FieldId,
}

impl FieldCommand {
    /// Recognizes the plain form of such a request. The router takes the other forms, and explains what is wrong with them.
    pub fn of(request: &Request) -> Option<Self> {
        let path = request.uri().path().strip_prefix("/v1/fields/").filter(|_| request.method() == Method::POST)?;
        let (x, rest) = path.split_once('/')?;
        let (y, verb) = rest.split_once('/')?;

        let number = |text: &str| text.parse().ok().filter(|_| !text.starts_with('+'));
        Some(Self { verb: verb.parse().ok()?, field: FieldId::new(number(x)?, number(y)?).ok()? })
    }

    pub fn respond(self, state: &HttpCommands, request: Request) -> impl Future<Output = Response> {
        let (head, body) = request.into_parts();
        submit(state, self, head.headers, body).map(IntoResponse::into_response)
    }
}

fn path(verb: &str) -> String {
    format!("/v1/fields/{{x}}/{{y}}/{verb}")
}

fn path_of_many(verb: &str) -> String {
    format!("/v1/fields/{verb}")
}

#[utoipa::path(
    post, path = "/v1/fields/{x}/{y}/{verb}", tag = "commands",
    params(
        ("x" = u32, Path, description = "Column, from the west", maximum = 999_999, example = 30_960),
        ("y" = u32, Path, description = "Row, from the north", maximum = 999_999, example = 8_190),
        IdempotencyKey
    ),
    responses(
        (status = 200, description = "Done: the field as it is now.", body = api_json::Done),
        (status = 400, description = "Off the grid, or the rule book has no such entry.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        PlayerErrors,
        CommonErrors,
    ),
    security(("token" = []))
)]
async fn submit(
    state: &HttpCommands,
    target: FieldCommand,
    headers: HeaderMap,
    body: axum::body::Body,
) -> Result<Response, Problem> {
    let FieldCommand { verb, field } = target;
    let IdempotencyKey(key) = IdempotencyKey::of(&headers)?;
    let session = ClientSession::of(&headers)?;
    let Body(body) = RawBody::read(body).await?.parse()?;
    let rules = state.cluster.client()?.rules();
    let player = state.auth.require_player(&headers).await?;
    // They are cheaper to free while they are in the CPU's cache.
    drop(headers);

    let takes_version = verb.arguments().contains(&Arguments::VERSION);
    let command = commands::parse(verb, field, &arguments(verb, body, takes_version)?, &rules)?;
    state.limits.charge_commands(player, 1)?;

    let Decided { result, message } = state.submit_once(player, key.as_deref(), command).await?;
    let response = match &result {
        Ok(reply) => no_store(StatusCode::OK, &api_json::Done::new(reply, &rules)?),
        Err(error) => {
            refused(error.clone(), |error| api_json::Refusal::of(error, &rules).explained(message.as_deref()))
        }
    };
    Ok(session.attach(response, commands::receipts(&result)))
}

#[utoipa::path(
    post, path = "/v1/fields/{verb}", tag = "commands",
    params(
        IdempotencyKey
    ),
    responses(
        (status = 200, description = "What came of it on each field, in the order of the request: what the answer for a single field would hold, or `unavailable` with a `reason` where the cluster could not answer.", body = api_json::Each),
        (status = 400, description = "A field off the grid, too many fields, or the rule book has no such entry.", body = Details),
        (status = 401, description = "The request has no valid token.", body = Details),
        (status = 403, description = "The token is not a player's, or the player is banned.", body = Details),
        (status = 413, description = "The body is too large.", body = Details),
        (status = 422, description = "The same key came with another command.", body = Details),
        CommonErrors,
    ),
    security(("token" = []))
)]
async fn submit_each(
    verb: Verb,
    State(state): State<Arc<HttpCommands>>,
    headers: HeaderMap,
    (IdempotencyKey(key), session): (IdempotencyKey, ClientSession),
    Body(mut body): Body<BTreeMap<String, Tree>>,
) -> Result<Response, Problem> {
    let client = state.cluster.client()?;
    let player = state.auth.require_player(&headers).await?;
    let rules = client.rules();
    let fields = fields(body.remove(FIELDS))?;
    let arguments = arguments(verb, body, false)?;
    let commands = fields.into_iter().map(|field| commands::parse(verb, field, &arguments, &rules));
    let commands = commands.collect::<Result<Vec<_>, _>>()?;
    state.limits.charge_commands(player, commands.len())?;
    let decided = state.submit_each(player, commands, key.as_deref()).await?;

    let receipts: Vec<_> = decided.iter().flat_map(|it| commands::receipts(&it.result)).copied().collect();
    let answer = api_json::Each::new(decided.iter().map(|it| (&it.result, it.message.as_deref())), &rules);
    let mut response = no_store(StatusCode::OK, &answer);

    // The status is 200 whatever became of the fields, so the metrics need to be told of a failure.
    if let Some(error) = decided.into_iter().find_map(|it| it.result.err().filter(client::Error::is_transient)) {
        response.extensions_mut().insert::<RequestOutcome>(Problem::from(error).outcome());
    }
    Ok(session.attach(response, &receipts))
}

/// The key of the fields in a body that names many.
const FIELDS: &str = "fields";

fn fields(named: Option<Tree>) -> Result<Vec<FieldId>, Problem> {
    let missing = || Problem::bad_request("the body: `fields` lists the fields, like [[30980, 8190], [30981, 8190]]");
    let named = named.map(|Tree(named)| named).filter(Value::is_array).ok_or_else(missing)?;
    let pairs: Vec<api_json::Coordinates> = serde_json::from_value(named).map_err(invalid_body)?;
    commands::check_field_count(pairs.len())?;
    Ok(pairs.into_iter().map(|pair| pair.0).collect())
}

/// Parses the verb's argument. A misspelt key is refused, so that it does not pass for an omitted one.
fn arguments(verb: Verb, body: BTreeMap<String, Tree>, takes_version: bool) -> Result<Arguments, Problem> {
    let takes = Argument::of(verb).map(Argument::name);
    let is_taken = |name: &str| Some(name) == takes || takes_version && name == Arguments::VERSION;
    if let Some(other) = body.keys().find(|name| !is_taken(name)) {
        let takes = takes.map_or_else(|| "nothing".to_owned(), |takes| format!("`{takes}`"));
        return Err(Problem::bad_request(format!("the body: {verb} takes {takes}, not `{other}`")));
    }
    serde_json::from_value(body.into_iter().map(|(name, Tree(value))| (name, value)).collect()).map_err(invalid_body)
}

/// Copies the descriptions of [`submit`] and [`submit_each`] for each verb, with its own operation id and body.
pub struct Verbs;

impl Modify for Verbs {
    fn modify(&self, document: &mut OpenApi) {
        let Some(any) = document.paths.paths.remove(&path(VERB_PLACEHOLDER)) else { return };
        let Some(many) = document.paths.paths.remove(&path_of_many(VERB_PLACEHOLDER)) else { return };
        for &verb in Verb::ALL {
            let mut item = any.clone();
            let body = Argument::of(verb).map(|argument| describe_body(verb, argument, document));
            if let Some(post) = &mut item.post {
                post.operation_id = Some(verb.to_string());
                post.summary = Some(format!("{}.", verb.about()));
                post.request_body = body.map(RefOr::T);
            }
            document.paths.paths.insert(path(verb.word()), item);
            let mut item = many.clone();
            if let Some(post) = &mut item.post {
                post.operation_id = Some(format!("{verb}Each"));
                post.summary = Some(format!("{}, on up to {} fields at once.", verb.about(), commands::MAX_FIELDS));
                post.request_body = Some(RefOr::T(describe_many(verb, document)));
            }
            document.paths.paths.insert(path_of_many(verb.word()), item);
        }
    }
}

/// The request body for one field. Its schema has the verb's name, capitalized.
fn describe_body(verb: Verb, argument: Argument, document: &mut OpenApi) -> RequestBody {
    let required = if argument.is_required() { Required::True } else { Required::False };
    let mut body = argument.schema();
    if verb.arguments().contains(&Arguments::VERSION) {
        let about = "The version of the field that the buyer saw. At any other, nothing is bought: `field_changed`.";
        let version = ObjectBuilder::new().schema_type(SchemaType::Array(vec![Type::Integer, Type::Null]));
        let version = version.minimum(Some(0)).maximum(Some(u32::MAX)).description(Some(about));
        body.properties.insert(Arguments::VERSION.to_owned(), version.build().into());
    }
    register_body(capitalized(verb), body, required, document)
}

/// The request body for many fields.
fn describe_many(verb: Verb, document: &mut OpenApi) -> RequestBody {
    let pair = ArrayBuilder::new().items(ObjectBuilder::new().schema_type(Type::Integer)).min_items(Some(2));
    let fields = ArrayBuilder::new()
        .items(pair.max_items(Some(2)))
        .min_items(Some(1))
        .max_items(Some(commands::MAX_FIELDS))
        .description(Some("The fields, as `[x, y]` each."))
        .examples([serde_json::json!([[30_960, 8_190], [30_961, 8_190]])]);
    let mut body = Argument::of(verb).map_or_else(Object::new, Argument::schema);
    body.properties.insert(FIELDS.to_owned(), fields.build().into());
    body.required.push(FIELDS.to_owned());
    register_body(format!("{}Each", capitalized(verb)), body, Required::True, document)
}

fn capitalized(verb: Verb) -> String {
    let (first, rest) = verb.word().split_at(1);
    first.to_uppercase() + rest
}

fn register_body(name: String, schema: Object, required: Required, document: &mut OpenApi) -> RequestBody {
    let schemas = &mut document.components.get_or_insert_default().schemas;
    schemas.insert(name.clone(), schema.into());
    let content = Content::new(Some(Ref::from_schema_name(name)));
    RequestBodyBuilder::new().content("application/json", content).required(Some(required)).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_post_with_a_field_and_a_verb_skips_the_router() {
        let of = |method, rest| {
            let request = Request::builder().method(method).uri(format!("/v1/fields/{rest}"));
            FieldCommand::of(&request.body(axum::body::Body::empty()).unwrap())
        };
        assert_eq!(of("POST", "5/6/tend"), Some(FieldCommand { verb: Verb::Tend, field: "5,6".parse().unwrap() }));
        assert_eq!(of("GET", "5/6/tend"), None);
        for other in ["5/6/take", "5/6/cheer", "5/6/tend/", "tend", "+5/6/tend", "%35/6/tend", "1000000/6/tend"] {
            assert_eq!(of("POST", other), None, "{other}");
        }
    }
}
