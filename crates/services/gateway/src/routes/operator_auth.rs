//! Authorizes operators. Changes always need an operator's token. With `operators_only`, so do reads that reveal addresses, paths or
//! processes.

use crate::protocol::problem::{Kind, Problem};
use crate::state::AppState;
use actions::MAX_REASON;
use auth::Subject;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use client::Client;
use percent_encoding::percent_decode;
use std::sync::Arc;

/// For the audit log: why an operator changes the cluster. It is percent-encoded UTF-8.
pub static REASON: HeaderName = HeaderName::from_static("icefarm-reason");

/// Marks requests on the admin listener, which need no token.
#[derive(Clone, Copy, Debug)]
pub struct AdminListener;

/// Marks requests whose response must not reveal addresses or paths.
#[derive(Clone, Copy, Debug)]
pub struct Untrusted;

/// Middleware that refuses everybody but operators if `operators_only` is set.
pub async fn require(State(app): State<Arc<AppState>>, request: Request, next: Next) -> Response {
    match admit(&app, &request) {
        Ok(()) => next.run(request).await,
        Err(problem) => problem.into_response(),
    }
}

/// Middleware that marks the requests that [`require`] would refuse as [`Untrusted`].
pub async fn mark_untrusted(State(app): State<Arc<AppState>>, mut request: Request, next: Next) -> Response {
    if admit(&app, &request).is_err() {
        request.extensions_mut().insert(Untrusted);
    }
    next.run(request).await
}

fn admit(app: &AppState, request: &Request) -> Result<(), Problem> {
    if !app.settings.borrow().operators_only || request.extensions().get::<AdminListener>().is_some() {
        return Ok(());
    }
    match app.auth.signed_token(request.headers())?.map(|(token, _)| token.subject) {
        Some(Subject::LocalOperator | Subject::Observer | Subject::Archiver) => Ok(()),
        Some(Subject::Player(_) | Subject::Gateway(_) | Subject::Service(_)) => {
            Err(Problem::new(Kind::NotAllowed, format!("this is for the cluster's operators: {READ_HINT}")))
        }
        None => Err(Problem::new(Kind::OperatorsOnly, READ_HINT)),
    }
}

/// Connects a client with the request's operator token, so that the cluster itself authorizes the change.
pub async fn client(app: &AppState, headers: &HeaderMap) -> Result<Client, Problem> {
    match app.auth.signed_token(headers)? {
        Some((verified, token)) if verified.subject == Subject::LocalOperator => {
            app.link.client_with(token, reason(headers)?).await
        }
        Some(_) => Err(Problem::new(Kind::NotAllowed, format!("only an operator may change this: {WRITE_HINT}"))),
        None => Err(Problem::new(Kind::OperatorsOnly, WRITE_HINT)),
    }
}

/// The text of the header [`REASON`].
pub fn reason(headers: &HeaderMap) -> Result<Option<String>, Problem> {
    let Some(value) = headers.get(&REASON) else { return Ok(None) };
    let text = percent_decode(value.as_bytes()).decode_utf8_lossy().into_owned();
    if text.len() > MAX_REASON {
        return Err(Problem::bad_request(format!(
            "`Icefarm-Reason` has {} bytes: at most {MAX_REASON} are allowed",
            text.len()
        )));
    }
    Ok(Some(text))
}

const WRITE_HINT: &str =
    "send `Authorization: Bearer TOKEN`; `icefarm cluster token --operator` makes a token that may change the cluster";
const READ_HINT: &str = "send `Authorization: Bearer TOKEN`; `icefarm cluster token` makes a token that can read everything and change nothing";
