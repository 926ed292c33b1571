//! Problem details (RFC 9457): how the gateway reports that something went wrong.
//!
//! `{"type": "urn:icefarm:problem:KIND", "title": ..., "status": ..., "detail": ...}`, and members that only some kinds have. The `type`
//! is stable: programs may compare it. Over the WebSocket the same objects travel as MessagePack.
//!
//! | kind | status | when |
//! |---|---|---|
//! | `no-such-path` | 404 | there is nothing at this path |
//! | `no-such-player` | 404 | no player of that name has entered the world |
//! | `method-not-allowed` | 405 | the path exists, but not for this method (`Allow` lists those that it takes) |
//! | `bad-request` | 400 | a path, query, header, body or message is malformed |
//! | `unknown-entry` | 400 | the rule book does not have this character, crop or building; `known` lists those it has |
//! | `other-protocol` | 400 | a WebSocket client speaks another version of the protocol |
//! | `late` | 408 | a WebSocket client did not say hello in time, or was silent for too long |
//! | `no-token`, `bad-token` | 401 | a command needs a valid token of the player |
//! | `not-allowed` | 403 | this token does not allow the request |
//! | `operators-only` | 401 | only operators may see this; `detail` says how they sign in |
//! | `wrong-recovery-code` | 403 | the recovery code is not that player's |
//! | `too-large` | 413 | a body is above [`MAX_BODY_BYTES`](crate::server::http::MAX_BODY_BYTES), or a view has too many cells |
//! | `key-reused` | 422 | the `Idempotency-Key`, or a WebSocket client's `number`, was used with another command before |
//! | `too-many-requests` | 429 | the caller asks too often; `retry_after_ms` says when to come back |
//! | `unavailable` | 503 | the cluster could not answer; `applied` says whether a command may have taken effect |
//! | `starting` | 503 | this node has not found its cluster yet |
//! | `stopping` | 503 | this node is about to end: continue with another |
//! | `unknown-query` | 400 | `/metrics` was asked with a query other than `?per=shard` |
//! | `no-figures` | 503 | the node is stopping, or too many callers ask for its metrics at a time |
//! | `not-ready` | 503 | `/readyz` while something is missing; `missing` lists it |
//! | `timed-out` | 503 | there was no answer within [`Timeouts::answer`](crate::Times) |

use axum::{
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use client::Error;
use serde::Serialize;
use serde_json::{Map, Value, json};
use ts_rs::TS;
use utoipa::ToSchema;
use wire::RequestNo;

/// A problem to be reported.
#[derive(Clone, Debug, PartialEq)]
pub struct Problem {
    status: StatusCode,
    members: Map<String, Value>,
}

/// The members that every problem has; some kinds have more.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
#[ts(rename = "ProblemDetails")]
#[schema(as = ProblemDetails)]
pub struct Details {
    /// `urn:icefarm:problem:KIND`: programs may compare it.
    #[serde(rename = "type")]
    kind: String,
    /// The same for all problems of this type.
    title: String,
    /// The HTTP status.
    status: u16,
    /// What went wrong this time, and what to do.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    detail: Option<String>,
    /// With status 503: whether a command may have taken effect, `no` or `unknown`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    applied: Option<String>,
    /// With `unavailable`: the reason, as a stable word.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    reason: Option<String>,
    /// How long to wait before trying again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "number")]
    retry_after_ms: Option<u64>,
}

impl Details {
    /// The problem in one sentence.
    pub fn sentence(&self) -> String {
        self.detail.as_ref().map_or_else(|| self.title.clone(), |detail| format!("{}: {detail}", self.title))
    }
}

impl Problem {
    /// A problem of `kind`, which is part of the `type` (lower case and hyphens). The `title` is the same for all problems of a kind.
    pub fn new(status: StatusCode, kind: &'static str, title: &'static str) -> Self {
        let members = Map::from_iter([
            ("type".to_owned(), json!(format!("urn:icefarm:problem:{kind}"))),
            ("title".to_owned(), json!(title)),
            ("status".to_owned(), json!(status.as_u16())),
        ]);
        Self { status, members }
    }

    /// The request is malformed.
    pub fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad-request", "This request cannot be understood").detail(detail)
    }

    /// The client speaks another version of the protocol.
    pub fn other_protocol(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "other-protocol", "This client speaks another protocol").detail(detail)
    }

    /// The client was silent for too long.
    pub fn late(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::REQUEST_TIMEOUT, "late", "Nothing was received in time").detail(detail)
    }

    /// There was no answer in time.
    pub fn timed_out() -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "timed-out", "No answer in time")
            .detail("the request may still take effect")
            .with("applied", "unknown".into())
    }

    /// The request has no token, but needs one.
    pub fn no_token() -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "no-token", "This request needs a player's token")
            .detail("send `Authorization: Bearer TOKEN`; `POST /v1/players` gives a new player a token")
    }

    /// The request's token is not valid.
    pub fn bad_token(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::UNAUTHORIZED, "bad-token", "This token is not valid here").detail(detail)
    }

    /// The request's token does not allow it.
    pub fn not_allowed(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "not-allowed", "This token does not allow that").detail(detail)
    }

    /// The same key was used for two different commands.
    pub fn key_reused() -> Self {
        Self::reused().detail("use a new key for each command, and the same key only to repeat that command")
    }

    /// A WebSocket's client has used the same number for two different commands.
    pub fn number_reused(RequestNo(number): RequestNo) -> Self {
        Self::reused().detail(format!(
            "number {number} of this `client` is another command's: draw a `client` at random for each program, and count on with each command"
        ))
    }

    fn reused() -> Self {
        let title = "This key or number was used with another command";
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "key-reused", title)
    }

    /// The request asks for too much at once.
    pub fn too_large(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", "This request asks for too much at once").detail(detail)
    }

    /// The caller asks too often.
    pub fn too_many(who: &str, retry_after_ms: u64) -> Self {
        Self::new(StatusCode::TOO_MANY_REQUESTS, "too-many-requests", "Too many requests")
            .detail(format!("{who} sends more requests than this node allows: try again in {retry_after_ms} ms"))
            .with("retry_after_ms", retry_after_ms.into())
    }

    /// The node has not found its cluster yet.
    pub fn starting() -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "starting", "This node is starting")
            .detail("it has not found its cluster yet: try again in a moment, or use another node")
            .with("applied", "no".into())
            .with("retry_after_ms", 500.into())
    }

    /// The node is about to end.
    pub fn stopping() -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "stopping", "This node is stopping")
            .detail("continue with another node")
    }

    /// The node has as many open at a time as it may.
    pub fn full(detail: impl Into<String>) -> Self {
        Self::unavailable().detail(detail).with("applied", "no".into()).with("retry_after_ms", 1_000.into())
    }

    /// The problem for an SDK error. A rejection by the rules is not a problem, and is handled before.
    pub fn of(error: &Error) -> Self {
        match error {
            Error::Unavailable { applied, reason, missing, retry_after_ms } => Self::unavailable()
                .detail(error.to_string())
                .with("applied", applied.word().into())
                .with("reason", reason.word().into())
                .with("missing", missing.iter().map(ToString::to_string).collect::<Vec<_>>().into())
                .with("retry_after_ms", (*retry_after_ms).into()),
            Error::NotAllowed { reason } => Self::not_allowed(reason),
            Error::Invalid { reason } => Self::bad_request(reason),
            Error::Rejected(rejection, _) => Self::bad_request(rejection.to_string()),
            Error::Closed => Self::stopping().with("applied", "unknown".into()),
        }
    }

    /// The cluster answered another question than was asked.
    pub fn nonsense() -> Self {
        Self::unavailable().detail("it answered something else: this is a bug").with("applied", "unknown".into())
    }

    fn unavailable() -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", "The cluster could not answer")
    }

    /// Adds what is special about this problem, and what to do.
    #[must_use]
    pub fn detail(self, detail: impl Into<String>) -> Self {
        self.with("detail", Value::String(detail.into()))
    }

    /// Adds a member that only this kind has.
    #[must_use]
    pub fn with(mut self, member: &'static str, value: Value) -> Self {
        self.members.insert(member.to_owned(), value);
        self
    }

    /// The HTTP status.
    #[cfg(test)]
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// The details, for the WebSocket.
    pub fn details(&self) -> Details {
        let text = |member: &str| self.members.get(member).and_then(Value::as_str).map(str::to_owned);
        Details {
            kind: text("type").unwrap_or_default(),
            title: text("title").unwrap_or_default(),
            status: self.status.as_u16(),
            detail: text("detail"),
            applied: text("applied"),
            reason: text("reason"),
            retry_after_ms: self.members.get("retry_after_ms").and_then(Value::as_u64),
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let retry = self.members.get("retry_after_ms").and_then(Value::as_u64);
        let body = Value::Object(self.members).to_string();
        let kind = [(header::CONTENT_TYPE, "application/problem+json"), (header::CACHE_CONTROL, "no-store")];
        let mut response = (self.status, kind, body).into_response();
        let headers = response.headers_mut();
        if let Some(retry) = retry {
            // (The header takes whole seconds; rounding up makes sure that the client does not come back too early.)
            headers.insert(header::RETRY_AFTER, HeaderValue::from(retry.div_ceil(1_000).max(1)));
        }
        if self.status == StatusCode::UNAUTHORIZED {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}
