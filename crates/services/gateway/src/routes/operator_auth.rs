//! Authorizes operators. Changes always need an operator's token. With `operators_only`, so do reads that reveal addresses, paths or
//! processes.

use crate::access::tokens::Authenticator;
use crate::cluster::link::Link;
use crate::protocol::problem::{Kind, Problem};
use actions::MAX_REASON;
use auth::Subject;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use client::Client;
use percent_encoding::percent_decode;
use settings::ReloadableSettings;
use std::sync::Arc;
use tokio::sync::watch;

/// For the audit log: why an operator changes the cluster. It is percent-encoded UTF-8.
pub static REASON: HeaderName = HeaderName::from_static("icefarm-reason");

/// Marks requests on the admin listener, which need no token.
#[derive(Clone, Copy, Debug)]
pub struct AdminListener;

/// Marks requests whose response must not reveal addresses or paths.
#[derive(Clone, Copy, Debug)]
pub struct Untrusted;

/// Marks the requests that are admitted only because `operators_only` is off. It has the refusal that they would get otherwise.
#[derive(Clone, Debug)]
pub struct Anonymous(pub Problem);

pub struct Operators {
    auth: Arc<Authenticator>,
    link: Link,
    settings: watch::Receiver<ReloadableSettings>,
}

impl Operators {
    pub fn new(auth: Arc<Authenticator>, link: Link, settings: watch::Receiver<ReloadableSettings>) -> Self {
        Self { auth, link, settings }
    }

    fn admit(&self, request: &Request) -> Result<(), Problem> {
        if self.settings.borrow().operators_only { self.identify(request) } else { Ok(()) }
    }

    fn identify(&self, request: &Request) -> Result<(), Problem> {
        if request.extensions().get::<AdminListener>().is_some() {
            return Ok(());
        }
        match self.auth.signed_token(request.headers())?.map(|(token, _)| token.subject) {
            Some(Subject::LocalOperator | Subject::Observer | Subject::Archiver) => Ok(()),
            Some(Subject::Player(_) | Subject::Gateway(_) | Subject::Service(_)) => {
                Err(Problem::new(Kind::NotAllowed, format!("this is for the cluster's operators: {READ_HINT}")))
            }
            None => Err(Problem::new(Kind::OperatorsOnly, READ_HINT)),
        }
    }

    /// Connects a client with the request's operator token, so that the cluster itself authorizes the change.
    pub async fn client(&self, headers: &HeaderMap) -> Result<Client, Problem> {
        match self.auth.signed_token(headers)? {
            Some((verified, token)) if verified.subject == Subject::LocalOperator => {
                self.link.client_with(token, reason(headers)?).await
            }
            Some(_) => Err(Problem::new(Kind::NotAllowed, format!("only an operator may change this: {WRITE_HINT}"))),
            None => Err(Problem::new(Kind::OperatorsOnly, WRITE_HINT)),
        }
    }
}

/// Middleware that refuses everybody but operators if `operators_only` is set.
pub async fn require(State(operators): State<Arc<Operators>>, mut request: Request, next: Next) -> Response {
    if let Err(problem) = operators.identify(&request) {
        if operators.settings.borrow().operators_only {
            return problem.into_response();
        }
        request.extensions_mut().insert(Anonymous(problem));
    }
    next.run(request).await
}

/// Middleware that marks the requests that [`require`] would refuse as [`Untrusted`].
pub async fn mark_untrusted(State(operators): State<Arc<Operators>>, mut request: Request, next: Next) -> Response {
    if operators.admit(&request).is_err() {
        request.extensions_mut().insert(Untrusted);
    }
    next.run(request).await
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
