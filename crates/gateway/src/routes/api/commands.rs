//! The commands about fields: two routes for each verb of the world, for one field and for many, and their description.

use super::extract::{Body, Field, Key, misread};
use super::responses::{ForPlayers, Usual, fresh, refused};
use super::session::Seen;
use crate::cluster::{commands, idempotency};
use crate::protocol::problem::{Details, Problem};
use crate::state::App;
use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use axum::routing::post;
use client::{Answered, Given};
use json::{Argument, Words};
use serde::Serialize;
use serde_json::{Map, Value};
use std::sync::Arc;
use utoipa::Modify;
use utoipa::openapi::request_body::{RequestBody, RequestBodyBuilder};
use utoipa::openapi::schema::{ArrayBuilder, Object, ObjectBuilder, SchemaType, Type};
use utoipa::openapi::{Content, OpenApi, Ref, RefOr, Required};
use wire::RequestNo;
use world::{FieldId, PlayerName, Verb};

/// What stands in the description for all verbs, until [`Verbs`] puts each in its place.
const ANY: &str = "{verb}";

/// A route for each verb.
pub fn routes(router: Router<Arc<App>>) -> Router<Arc<App>> {
    Verb::ALL.iter().fold(router, |router, &verb| {
        let one = move |state, field, headers, asked, body| give(verb, state, field, headers, asked, body);
        let many = move |state, headers, key, body| give_each(verb, state, headers, key, body);
        router.route(&path(verb.word()), post(one)).route(&path_of_many(verb.word()), post(many))
    })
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
        ("Idempotency-Key" = Option<String>, Header, pattern = "^[!-~]([ -~]{0,62}[!-~])?$", description = "1 to 64 printable ASCII characters: the same command with the same key takes effect once, and is answered the same for ten minutes")
    ),
    responses(
        (status = 200, description = "Done: the field as it is now.", body = json::Done),
        (status = 400, description = "Off the grid, or the rule book has no such entry.", body = Details, content_type = "application/problem+json"),
        (status = 413, description = "The body is too large.", body = Details, content_type = "application/problem+json"),
        ForPlayers,
        Usual,
    ),
    security(("token" = []))
)]
async fn give(
    verb: Verb,
    State(app): State<Arc<App>>,
    Field(field): Field,
    headers: HeaderMap,
    (Key(key), seen): (Key, Seen),
    Body(body): Body<Map<String, Value>>,
) -> Result<Response, Problem> {
    let client = app.client()?;
    let player = app.access.commander(&headers)?;
    let rules = client.rules();
    let words = words(verb, body, verb == Verb::Buy)?;
    let command = commands::command(verb, field, &words, &rules)?;
    let purchase = words.purchase(command);
    app.charge_commands(player, 1)?;
    let Answered { result, receipts } = if let Some(purchase) = purchase {
        commands::buy(&client, player, purchase, numbered(&app, player, key, &purchase)?).await
    } else {
        commands::give(&client, player, command, numbered(&app, player, key, &json::as_said(command))?).await
    };
    let response = match result {
        Ok(done) => fresh(StatusCode::OK, &json::Done::new(&done, &rules)),
        Err(error) => refused(error, |error| json::Problem::of_command(error, purchase, &rules)),
    };
    Ok(seen.tell(response, &receipts))
}

/// The number under which a request with an `Idempotency-Key` is sent. Fails if the key came with another request before.
fn numbered(
    app: &App,
    player: PlayerName,
    key: Option<String>,
    request: &impl Serialize,
) -> Result<Option<(RequestNo, Given)>, Problem> {
    key.map(|key| app.keys.note(player, &key, request).map(|()| idempotency::keyed(player, &key, request))).transpose()
}

#[utoipa::path(
    post, path = "/v1/fields/{verb}", tag = "commands",
    params(
        ("Idempotency-Key" = Option<String>, Header, pattern = "^[!-~]([ -~]{0,62}[!-~])?$", description = "1 to 64 printable ASCII characters: the same command with the same key takes effect once, and is answered the same for ten minutes")
    ),
    responses(
        (status = 200, description = "What came of it on each field, in the order of the request: what the answer for a single field would hold, or `unavailable` with a `reason` where the cluster could not answer.", body = json::Each),
        (status = 400, description = "A field off the grid, too many fields, or the rule book has no such entry.", body = Details, content_type = "application/problem+json"),
        (status = 401, description = "The request has no valid token.", body = Details, content_type = "application/problem+json"),
        (status = 403, description = "The token is not a player's.", body = Details, content_type = "application/problem+json"),
        (status = 413, description = "The body is too large.", body = Details, content_type = "application/problem+json"),
        (status = 422, description = "The same key came to this node with another command.", body = Details, content_type = "application/problem+json"),
        Usual,
    ),
    security(("token" = []))
)]
async fn give_each(
    verb: Verb,
    State(app): State<Arc<App>>,
    headers: HeaderMap,
    (Key(key), seen): (Key, Seen),
    Body(mut body): Body<Map<String, Value>>,
) -> Result<Response, Problem> {
    let client = app.client()?;
    let player = app.access.commander(&headers)?;
    let rules = client.rules();
    let fields = fields(body.remove(FIELDS))?;
    let words = words(verb, body, false)?;
    let commands = fields.into_iter().map(|field| commands::command(verb, field, &words, &rules));
    let commands = commands.collect::<Result<Vec<_>, _>>()?;
    app.charge_commands(player, commands.len())?;
    if let Some(key) = &key {
        app.keys.note(player, key, &idempotency::all_as_said(&commands))?;
    }
    let answers = commands::give_each(&client, player, commands, key.as_deref()).await?.into_iter();
    let (outcomes, receipts): (Vec<_>, Vec<_>) = answers.map(|answer| (answer.result, answer.receipts)).unzip();
    Ok(seen.tell(fresh(StatusCode::OK, &json::Each::new(&outcomes, &rules)), &receipts.concat()))
}

/// The key of the fields in a body that names many.
const FIELDS: &str = "fields";

fn fields(named: Option<Value>) -> Result<Vec<FieldId>, Problem> {
    let missing = || Problem::bad_request("the body: `fields` lists the fields, like [[30980, 8190], [30981, 8190]]");
    let named = named.filter(Value::is_array).ok_or_else(missing)?;
    let places: Vec<json::Place> = serde_json::from_value(named).map_err(|error| misread(&error))?;
    commands::check_field_count(places.len())?;
    Ok(places.into_iter().map(|place| place.0).collect())
}

/// What the body says. A misspelt name must not count as one that was left out.
fn words(verb: Verb, body: Map<String, Value>, takes_version: bool) -> Result<Words, Problem> {
    let takes = Argument::of(verb).map(Argument::name);
    let is_taken = |name: &str| Some(name) == takes || takes_version && name == Words::VERSION;
    if let Some(other) = body.keys().find(|name| !is_taken(name)) {
        let takes = takes.map_or_else(|| "nothing".to_owned(), |takes| format!("`{takes}`"));
        return Err(Problem::bad_request(format!("the body: {verb} takes {takes}, not `{other}`")));
    }
    serde_json::from_value(Value::Object(body)).map_err(|error| misread(&error))
}

/// Describes each verb as [`give`] is described, with a name and a body of its own.
pub struct Verbs;

impl Modify for Verbs {
    fn modify(&self, document: &mut OpenApi) {
        let Some(any) = document.paths.paths.remove(&path(ANY)) else { return };
        let Some(many) = document.paths.paths.remove(&path_of_many(ANY)) else { return };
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
                post.summary = Some(format!("{}, on up to {} fields at once.", verb.about(), commands::MANY));
                post.request_body = Some(RefOr::T(describe_many(verb, document)));
            }
            document.paths.paths.insert(path_of_many(verb.word()), item);
        }
    }
}

/// The body of one command; its schema is called as the verb is, with a capital.
fn describe_body(verb: Verb, argument: Argument, document: &mut OpenApi) -> RequestBody {
    let required = if argument.is_required() { Required::True } else { Required::False };
    let mut body = argument.schema();
    if verb == Verb::Buy {
        let about = "The version of the field that the buyer saw. At any other, nothing is bought: `field_changed`.";
        let version = ObjectBuilder::new().schema_type(SchemaType::Array(vec![Type::Integer, Type::Null]));
        let version = version.minimum(Some(0)).maximum(Some(u32::MAX)).description(Some(about));
        body.properties.insert(Words::VERSION.to_owned(), version.build().into());
    }
    body_called(capital(verb), body, required, document)
}

/// The same for many fields.
fn describe_many(verb: Verb, document: &mut OpenApi) -> RequestBody {
    let place = ArrayBuilder::new().items(ObjectBuilder::new().schema_type(Type::Integer)).min_items(Some(2));
    let fields = ArrayBuilder::new()
        .items(place.max_items(Some(2)))
        .min_items(Some(1))
        .max_items(Some(commands::MANY))
        .description(Some("The fields, as `[x, y]` each."))
        .examples([serde_json::json!([[30_960, 8_190], [30_961, 8_190]])]);
    let mut body = Argument::of(verb).map_or_else(Object::new, Argument::schema);
    body.properties.insert(FIELDS.to_owned(), fields.build().into());
    body.required.push(FIELDS.to_owned());
    body_called(format!("{}Each", capital(verb)), body, Required::True, document)
}

fn capital(verb: Verb) -> String {
    let (first, rest) = verb.word().split_at(1);
    first.to_uppercase() + rest
}

fn body_called(name: String, schema: Object, required: Required, document: &mut OpenApi) -> RequestBody {
    let schemas = &mut document.components.get_or_insert_default().schemas;
    schemas.insert(name.clone(), schema.into());
    let content = Content::new(Some(Ref::from_schema_name(name)));
    RequestBodyBuilder::new().content("application/json", content).required(Some(required)).build()
}
