//! The gateway's error type, and its rendering as problem details (RFC 9457): JSON over HTTP, MessagePack over the WebSocket.

use crate::player_meters::RequestOutcome;
use actions::ActionRejection;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use client::{Error, Reason, Unmet};
use oidc::LoginError;
use serde::Serialize;
use serde_json::{Value, json};
use std::fmt::Display;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::history::HistoryFailure;

/// The media type of [`Details`].
pub const MEDIA_TYPE: &str = "application/problem+json";

/// The `type` of a problem.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    NoSuchPath,
    NoSuchPlayer,
    NoSuchDocument,
    NoSuchCall,
    MethodNotAllowed,
    /// A path, query, header, body or message is malformed.
    BadRequest,
    /// The member `known` lists the characters, crops, buildings, collections or channels that exist.
    UnknownEntry,
    UnknownQuery,
    OtherProtocol,
    /// A WebSocket client sent no `hello` in time, or was idle for too long.
    Late,
    NoToken,
    BadToken,
    OperatorsOnly,
    NotAllowed,
    WrongRecoveryCode,
    /// The member `until_ms` is the end of a ban that has one.
    Banned,
    /// The member `deletion_due_ms` is when the deletion begins.
    DeletionScheduled,
    RegistrationClosed,
    /// An ID token or an authorization code is not valid.
    BadLogin,
    /// An external identity has no player. After a code was exchanged, the member `id_token` serves the next attempt.
    NotLinked,
    /// The member `version` is the document's.
    PreconditionFailed,
    TooLarge,
    KeyReused,
    TooManyRequests,
    Unavailable,
    /// No answer met any rank of the read's SLA.
    SlaUnmet,
    Starting,
    Stopping,
    NoMetrics,
    /// The member `missing` lists what `/readyz` waits for.
    NotReady,
    TimedOut,
    NoHistory,
    NoGameServer,
    /// The game server is slow or down.
    ServerSilent,
    /// The game server has answered with an error, or with nonsense.
    BadAnswer,
    /// The member `oldest` is the earliest cursor that works.
    CursorGone,
}

impl Kind {
    /// The HTTP status, the name in `urn:icefarm:problem:NAME`, and the title. Clients compare the name, so it never changes.
    fn describe(self) -> (u16, &'static str, &'static str) {
        match self {
            Self::NoSuchPath => (404, "no-such-path", "There is nothing at this path"),
            Self::NoSuchPlayer => (404, "no-such-player", "No player of that name has entered the world"),
            Self::NoSuchDocument => (404, "no-such-document", "There is no such document"),
            Self::NoSuchCall => (404, "no-such-call", "The game has no such call"),
            Self::MethodNotAllowed => (405, "method-not-allowed", "This path does not support this method"),
            Self::BadRequest => (400, "bad-request", "This request cannot be understood"),
            Self::UnknownEntry => (400, "unknown-entry", "The rule book has no such entry"),
            Self::UnknownQuery => (400, "unknown-query", "This path does not take this query"),
            Self::OtherProtocol => (400, "other-protocol", "This client speaks another protocol"),
            Self::Late => (408, "late", "Nothing was received in time"),
            Self::NoToken => (401, "no-token", "This request needs a player's token"),
            Self::BadToken => (401, "bad-token", "This token is not valid here"),
            Self::OperatorsOnly => (401, "operators-only", "This is for the cluster's operators"),
            Self::NotAllowed => (403, "not-allowed", "This token does not allow that"),
            Self::WrongRecoveryCode => (403, "wrong-recovery-code", "This is not the player's recovery code"),
            Self::Banned => (403, "banned", "This player is banned"),
            Self::DeletionScheduled => (403, "deletion-scheduled", "This account is about to be deleted"),
            Self::RegistrationClosed => (403, "registration-closed", "New players need a login here"),
            Self::BadLogin => (401, "bad-login", "This login is not valid"),
            Self::NotLinked => (404, "not-linked", "This identity has no player yet"),
            Self::PreconditionFailed => (412, "precondition-failed", "`If-Match` or `If-None-Match` does not hold"),
            Self::TooLarge => (413, "too-large", "This request asks for too much at once"),
            Self::KeyReused => (422, "key-reused", "This key or number was used with another command"),
            Self::TooManyRequests => (429, "too-many-requests", "Too many requests"),
            Self::Unavailable => (503, "unavailable", "The cluster could not answer"),
            Self::SlaUnmet => (503, "sla-unmet", "No rank of the SLA was met"),
            Self::Starting => (503, "starting", "This node is starting"),
            Self::Stopping => (503, "stopping", "This node is stopping"),
            Self::NoMetrics => (503, "no-figures", "The node does not tell its figures now"),
            Self::NotReady => (503, "not-ready", "This node does not serve claims yet"),
            Self::TimedOut => (503, "timed-out", "No answer in time"),
            Self::NoHistory => (503, "no-history", "This cluster has no history service"),
            Self::NoGameServer => (503, "no-game-server", "This cluster has no game server"),
            Self::ServerSilent => (504, "server-silent", "The game's server has not answered"),
            Self::BadAnswer => (502, "bad-answer", "The game's server has given no valid answer"),
            Self::CursorGone => (410, "cursor-gone", "The feed cannot continue from this cursor"),
        }
    }
}

/// Why a request failed. See [`Details`] for the fields.
#[derive(Clone, Debug, PartialEq)]
pub struct Problem {
    kind: Kind,
    detail: Option<String>,
    applied: Option<&'static str>,
    reason: Option<&'static str>,
    retry_after_ms: Option<u64>,
    /// An extension member, which only HTTP responses carry.
    extension: Option<Box<(&'static str, Value)>>,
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
    /// With `cursor-gone`: the earliest cursor that works.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    oldest: Option<String>,
    /// With `key-reused`, for a service: `done` if the first request with the key took effect, or else the `reason` of its rejection.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    first_outcome: Option<String>,
    #[serde(skip)]
    outcome: RequestOutcome,
}

impl Details {
    pub(crate) fn outcome(&self) -> RequestOutcome {
        self.outcome
    }

    /// The problem in one sentence.
    pub fn sentence(&self) -> String {
        self.detail.as_ref().map_or_else(|| self.title.clone(), |detail| format!("{}: {detail}", self.title))
    }
}

impl Problem {
    /// Whether the request has certainly had no effect.
    pub fn is_refusal(&self) -> bool {
        self.applied != Some("unknown")
    }

    /// `detail` says what went wrong this time, and what to do.
    pub fn new(kind: Kind, detail: impl Display) -> Self {
        Self { detail: Some(detail.to_string()), ..kind.into() }
    }

    pub fn bad_request(detail: impl Display) -> Self {
        Self::new(Kind::BadRequest, detail)
    }

    pub fn timed_out() -> Self {
        Self { applied: Some("unknown"), ..Self::new(Kind::TimedOut, "the request may still take effect") }
    }

    pub fn too_many(who: &str, retry_after_ms: u64) -> Self {
        let detail = format!("{who} sends more requests than this node allows: try again in {retry_after_ms} ms");
        Self { retry_after_ms: Some(retry_after_ms), ..Self::new(Kind::TooManyRequests, detail) }
    }

    pub fn too_many_bytes(who: impl Display, retry_after_ms: u64) -> Self {
        let detail = format!("{who} reads more bytes than this node allows: try again in {retry_after_ms} ms");
        Self { retry_after_ms: Some(retry_after_ms), ..Self::new(Kind::TooManyRequests, detail) }
    }

    pub fn too_many_registrations(retry_after_ms: u64) -> Self {
        let minutes = retry_after_ms.div_ceil(60_000);
        let detail = format!("this address has registered as many players as it may: try again in {minutes} min");
        Self { retry_after_ms: Some(retry_after_ms), ..Self::new(Kind::TooManyRequests, detail) }
    }

    pub fn starting() -> Self {
        let detail = "it has not found its cluster yet: try again in a moment, or use another node";
        Self { applied: Some("no"), retry_after_ms: Some(500), ..Self::new(Kind::Starting, detail) }
    }

    pub fn stopping() -> Self {
        Self::new(Kind::Stopping, "continue with another node")
    }

    /// The node has reached its limit of connections or watched blocks.
    pub fn at_capacity(detail: impl Display) -> Self {
        Self { applied: Some("no"), retry_after_ms: Some(1_000), ..Self::new(Kind::Unavailable, detail) }
    }

    /// Something has run short, and the caller holds more of it than others.
    pub fn displaced(what: &str) -> Self {
        let problem =
            Self::at_capacity(format!("this gateway is short of {what}, and others hold fewer than this caller"));
        Self { reason: Some("over_share"), ..problem }
    }

    /// The gateway's threads or the nodes are saturated. The pause is random, so that those who are turned away do not return together.
    pub fn overloaded() -> Self {
        let problem = Self::at_capacity("this gateway is overloaded: try again in a moment, or use another gateway");
        Self { reason: Some("overloaded"), retry_after_ms: Some(fastrand::u64(2_000..6_000)), ..problem }
    }

    /// Many players return at once. The pause spreads those who are turned away over the time that the `backlog` takes.
    pub fn overloaded_for(backlog: std::time::Duration) -> Self {
        let backlog_ms = u64::try_from(backlog.as_millis()).unwrap_or(u64::MAX).min(30_000);
        Self { retry_after_ms: Some(fastrand::u64(2_000..6_000 + backlog_ms)), ..Self::overloaded() }
    }

    /// The cluster's answer does not match the request.
    pub fn unexpected_answer() -> Self {
        Self { applied: Some("unknown"), ..Self::new(Kind::Unavailable, "it answered something else: this is a bug") }
    }

    /// Sets the extension member.
    #[must_use]
    pub fn with(self, member: &'static str, value: Value) -> Self {
        Self { extension: Some(Box::new((member, value))), ..self }
    }

    /// Sets the word by which programs tell the causes of one kind apart.
    #[must_use]
    pub fn with_reason(self, reason: Option<&'static str>) -> Self {
        Self { reason, ..self }
    }

    pub fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.kind.describe().0).expect("every kind has a valid status")
    }

    /// How the metrics count a request that ends with this problem.
    pub fn outcome(&self) -> RequestOutcome {
        match (self.kind, self.reason) {
            // Any caller can ask for a call that the world lacks, or for an SLA that no network could meet.
            (Kind::NoGameServer | Kind::SlaUnmet, _) => RequestOutcome::Rejected,
            (Kind::TimedOut, _) => RequestOutcome::TimedOut,
            (Kind::Unavailable, Some(reason)) => RequestOutcome::of_reason(reason),
            // Only an unexpected answer has neither a reason nor a known effect.
            (Kind::Unavailable, None) if !self.is_refusal() => RequestOutcome::Internal,
            (kind, _) => RequestOutcome::of_status(kind.describe().0),
        }
    }

    pub fn details(&self) -> Details {
        let (status, name, title) = self.kind.describe();
        let text_of = |wanted| match self.extension.as_deref() {
            Some((member, Value::String(text))) if *member == wanted => Some(text.clone()),
            _ => None,
        };
        Details {
            kind: format!("urn:icefarm:problem:{name}"),
            title: title.to_owned(),
            status,
            detail: self.detail.clone(),
            applied: self.applied.map(str::to_owned),
            reason: self.reason.map(str::to_owned),
            retry_after_ms: self.retry_after_ms,
            oldest: text_of("oldest"),
            first_outcome: text_of("first_outcome"),
            outcome: self.outcome(),
        }
    }
}

impl From<Kind> for Problem {
    fn from(kind: Kind) -> Self {
        Self { kind, detail: None, applied: None, reason: None, retry_after_ms: None, extension: None }
    }
}

/// Routes that expect a rejection by the game's rules answer it with 409 before it gets here.
impl From<Error> for Problem {
    fn from(error: Error) -> Self {
        let gone = |reason, oldest: String| {
            Self::new(Kind::CursorGone, &error).with_reason(Some(reason)).with("oldest", oldest.into())
        };
        match &error {
            Error::Unavailable { applied, reason, missing, retry_after_ms, .. } => {
                let is_memory_full = *reason == Reason::Overloaded && !missing.is_empty();
                let missing = missing.iter().map(ToString::to_string).collect();
                let problem = match error.unmet() {
                    Some(Unmet::Sla { .. }) => Self::new(Kind::SlaUnmet, &error).with("missing", missing),
                    Some(&Unmet::Bound(bound_ms)) => {
                        Self::new(Kind::Unavailable, error.without_unmet()).with("bound_ms", bound_ms.into())
                    }
                    _ => Self::new(Kind::Unavailable, &error).with("missing", missing),
                };
                Self {
                    applied: Some(applied.word()),
                    reason: Some(if is_memory_full { "memory_full" } else { reason.word() }),
                    retry_after_ms: Some(*retry_after_ms),
                    ..problem
                }
            }
            Error::NotAllowed { reason } => Self::new(Kind::NotAllowed, reason),
            Error::Invalid { reason } => Self::bad_request(reason),
            Error::Closed => Self { applied: Some("unknown"), ..Self::stopping() },
            Error::ActionRejected(ActionRejection::KeyReused, _) => Self::new(Kind::KeyReused, &error),
            Error::KeyUsed { rejection } => Self::new(Kind::KeyReused, &error)
                .with("first_outcome", rejection.map_or("done", ActionRejection::reason).into()),
            Error::ActionRejected(ActionRejection::Revoked, _) => Self::new(Kind::BadToken, &error),
            Error::History(HistoryFailure::NoService) => {
                let detail = "events and rankings need it: start `icefarm history`, or `icefarm up --history`";
                Self { applied: Some("no"), retry_after_ms: Some(1_000), ..Self::new(Kind::NoHistory, detail) }
            }
            Error::History(HistoryFailure::Expired(oldest)) => gone("expired", oldest.to_string()),
            Error::History(HistoryFailure::OtherFeed(oldest)) => gone("other_feed", oldest.to_string()),
            Error::History(_) | Error::Unreachable { .. } => Self::at_capacity(&error),
            _ => Self::bad_request(&error),
        }
    }
}

impl From<client::Failure> for Problem {
    fn from(failure: client::Failure) -> Self {
        Error::from(failure).into()
    }
}

impl From<LoginError> for Problem {
    fn from(error: LoginError) -> Self {
        match error {
            LoginError::IdTokenOnly(_) | LoginError::RedirectUri(_) => Self::bad_request(error),
            LoginError::CodeRefused(_) | LoginError::TokenRefused(_) => Self::new(Kind::BadLogin, error),
            LoginError::Unavailable(_) | LoginError::Random(_) => Self::at_capacity(error),
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (status, outcome, mut body) = (self.status(), self.outcome(), json!(self.details()));
        if let Some((member, value)) = self.extension.map(|extension| *extension) {
            body[member] = value;
        }
        let headers = [(header::CONTENT_TYPE, MEDIA_TYPE), (header::CACHE_CONTROL, "no-store")];
        let mut response = (status, headers, body.to_string()).into_response();
        response.extensions_mut().insert(outcome);
        if let Some(ms) = self.retry_after_ms {
            // The header takes whole seconds. Round up, so that the client does not retry too early.
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(ms.div_ceil(1_000).max(1)));
        }
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    }
}
