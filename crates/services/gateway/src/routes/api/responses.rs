//! Response helpers, and the OpenAPI descriptions of error responses that several routes share.

use crate::protocol::problem::{Details, Problem};
use actions::ActionRejection;
use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use client::Error;
use serde::Serialize;
use utoipa::IntoResponses;

/// Errors of every route.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum CommonErrors {
    #[response(status = 429, description = "Too many requests; `retry_after_ms` says when to come back.")]
    TooMany(Details),
    #[response(
        status = 503,
        description = "The cluster could not answer, or this node has not found it yet; `applied` says whether a command may have taken effect."
    )]
    Unavailable(Details),
}

/// Errors of players' commands.
#[derive(IntoResponses)]
#[expect(dead_code, clippy::large_enum_variant, reason = "only describes responses for OpenAPI")]
pub enum PlayerErrors {
    #[response(status = 401, description = "The request has no valid token.")]
    Unknown(Details),
    #[response(status = 403, description = "The token is not a player's, or the player is banned.")]
    Other(Details),
    #[response(status = 409, description = "Rejected by the rules; nothing has changed.")]
    Rejected(api_json::Rejected),
    #[response(status = 422, description = "The same key came with another command.")]
    KeyReused(Details),
}

/// Errors of the routes about the caller's own progress.
#[derive(IntoResponses)]
#[expect(dead_code, clippy::large_enum_variant, reason = "only describes responses for OpenAPI")]
pub enum OwnErrors {
    #[response(status = 400, description = "The path is malformed, or the cluster is below feature level 3.")]
    Invalid(Details),
    #[response(status = 401, description = "The request has no valid token.")]
    Unknown(Details),
    #[response(status = 403, description = "The token is not a player's, or the player is banned.")]
    Other(Details),
    #[response(
        status = 409,
        description = "`no_such_order`, `order_unfinished` or `too_many_blocked`; nothing has changed."
    )]
    Rejected(api_json::Rejected),
}

/// Errors of reads that may be restricted to operators.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum AdminReadErrors {
    #[response(status = 401, description = "This cluster shows it only to operators.")]
    Unknown(Details),
    #[response(status = 403, description = "The token is not an operator's.")]
    Other(Details),
}

/// Errors of operators' changes.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum AdminWriteErrors {
    #[response(status = 401, description = "This needs an operator's token.")]
    Unknown(Details),
    #[response(status = 403, description = "The token may not change this.")]
    Other(Details),
}

/// Errors of the routes for operators and services.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum ServiceErrors {
    #[response(
        status = 400,
        description = "A value is missing or out of range, or the cluster is below feature level 3."
    )]
    Invalid(Details),
    #[response(status = 401, description = "The request has no valid token.")]
    Unknown(Details),
    #[response(status = 403, description = "The token does not allow this, or its player is banned.")]
    Other(Details),
}

/// Errors of every route of a document.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum DocumentErrors {
    #[response(status = 400, description = "The world has no such collection, or the request is malformed.")]
    Invalid(Details),
    #[response(status = 401, description = "The request has no valid token.")]
    Unknown(Details),
    #[response(status = 403, description = "The collection does not allow this caller to do that.")]
    Other(Details),
}

/// Errors of every route of a channel.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum ChannelErrors {
    #[response(status = 400, description = "The world has no such channel, or the request is malformed.")]
    Invalid(Details),
    #[response(status = 401, description = "The request has no valid token.")]
    Unknown(Details),
    #[response(status = 403, description = "The channel or the token does not allow this caller to do that.")]
    Other(Details),
}

/// Errors of keyed commands.
#[derive(IntoResponses)]
#[expect(dead_code, clippy::large_enum_variant, reason = "only describes responses for OpenAPI")]
pub enum KeyedErrors {
    #[response(
        status = 409,
        description = "Rejected; nothing has changed. A repeat gets the same answer, except after `being_traded`, `busy`, `too_late`, `too_many_errands` and `journal_full`."
    )]
    Rejected(api_json::Rejected),
    #[response(status = 413, description = "The body is too large.")]
    TooLarge(Details),
    #[response(status = 422, description = "The same key came with other arguments.")]
    KeyReused(Details),
}

/// Errors of changes to an account.
#[derive(IntoResponses)]
#[expect(dead_code, clippy::large_enum_variant, reason = "only describes responses for OpenAPI")]
pub enum ModerationErrors {
    #[response(status = 404, description = "Nobody ever had this name.")]
    Unknown(Details),
    #[response(status = 409, description = "The account was deleted, or no deletion of it is waiting.")]
    Rejected(api_json::Rejected),
    #[response(status = 413, description = "The body is too large.")]
    TooLarge(Details),
}

/// Errors of the routes that return events.
#[derive(IntoResponses)]
#[expect(dead_code, reason = "only describes responses for OpenAPI")]
pub enum HistoryErrors {
    #[response(status = 400, description = "A value is out of range.")]
    Invalid(Details),
    #[response(status = 401, description = "The token is not valid.")]
    Unknown(Details),
    #[response(status = 403, description = "The token does not allow this.")]
    Other(Details),
    #[response(
        status = 410,
        description = "The cursor has expired, or belongs to another feed. The member `oldest` is the earliest cursor that works."
    )]
    Gone(Details),
    #[response(status = 413, description = "More than 65,536 fields.")]
    TooLarge(Details),
}

/// A JSON response that must not be cached.
pub fn no_store(status: StatusCode, object: &impl Serialize) -> Response {
    // Axum's `Json` writes through a `BytesMut`, which is several times slower than a vector.
    let mut json = Vec::with_capacity(512);
    match serde_json::to_writer(&mut json, object) {
        Ok(()) => json_response(status, json),
        Err(_) => Problem::unexpected_answer().into_response(),
    }
}

fn json_response(status: StatusCode, json: Vec<u8>) -> Response {
    /// With those of the session, CORS and tracing.
    const HEADERS: usize = 12;

    let mut response = Response::new(Body::from(json));
    *response.status_mut() = status;

    let headers = response.headers_mut();
    headers.reserve(HEADERS);
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// The response to a failed command: 409 with the `refusal` if the game's rules rejected it, and otherwise problem details.
pub fn refused(error: Error, refusal: impl FnOnce(&Error) -> api_json::Refusal) -> Response {
    if let Error::Rejected(..) = error {
        no_store(StatusCode::CONFLICT, &refusal(&error))
    } else {
        Problem::from(error).into_response()
    }
}

/// The response to a failed action: 409 if the world rejected it, and otherwise a problem.
pub fn rejected(error: Error) -> Result<Response, Problem> {
    match error {
        Error::ActionRejected(rejection, receipt) if rejection != ActionRejection::KeyReused => {
            Ok(no_store(StatusCode::CONFLICT, &api_json::Refusal::of_action(rejection, receipt.as_ref())))
        }
        other => Err(other.into()),
    }
}
