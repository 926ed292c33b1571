//! The WebSocket route: checks and upgrades a connection. `docs/protocol.md` describes the messages.
//!
//! | module | contents |
//! |---|---|
//! | `session` | the task of one connection: the handshake, and the loop that drives the parts below |
//! | `state`, `connection` | what all sessions share; what the parts of one session share |
//! | `framing`, `hello`, `close` | reading and writing messages; the first message; the reasons to end |
//! | `allowance` | the connection's rate limits |
//! | `credential` | checks and renews the token |
//! | `command_batch`, `requests`, `tunnel` | commands; reads and cheers; requests of the HTTP API |
//! | `follows` | the topics that are pushed to the client |
//! | `viewport` | the land that is pushed to the client |
//! | `events`, `wake_flag` | the answers and timers that a session waits for; polling only what was woken |

mod allowance;
mod close;
mod command_batch;
mod connection;
mod credential;
mod events;
mod follows;
mod framing;
mod hello;
mod requests;
mod session;
mod state;
mod tunnel;
mod viewport;
mod wake_flag;

use crate::cluster::areas::Area;
pub use crate::cluster::commands::MAX_FIELDS as MAX_EACH;
use crate::protocol::problem::{Kind, Problem};
use crate::server::http::ClientAddr;
use crate::server::log_context::LogContext;
use axum::Extension;
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, header};
use axum::response::Response;
use axum::routing::get;
pub use credential::TokenChecks;
pub use state::SocketState;
use std::sync::Arc;
use tungstenite::handshake::server::create_response_with_body;
pub use tunnel::Tunnel;
pub use viewport::{MAX_BLOCKS, MAX_SIDE};

pub(crate) fn routes(shared: Arc<SocketState>) -> Router {
    Router::new().route("/v1/ws", get(open)).with_state(shared)
}

async fn open(
    State(shared): State<Arc<SocketState>>,
    Extension(from): Extension<ClientAddr>,
    mut request: Request,
) -> Result<Response, Problem> {
    let response = create_response_with_body(&request, Body::empty)
        .map_err(|error| Problem::bad_request(format!("this is a WebSocket: {error}")))?;
    if !is_origin_allowed(&shared.settings.borrow(), request.headers()) {
        return Err(Problem::new(
            Kind::NotAllowed,
            "pages of this origin may not connect: see the setting `http.allow_origins`",
        ));
    }
    if shared.handover.borrow().is_some() {
        return Err(Problem::stopping());
    }

    let (counted, greeting) = shared.admission.open_socket(from.0)?;
    let area = request.uri().query().and_then(Area::in_query);
    let upgrade = hyper::upgrade::on(&mut request);
    tokio::spawn(LogContext::inherit(session::run(upgrade, shared, from, area, counted, greeting)));
    Ok(response)
}

/// Whether the request's origin may connect. This binds only browsers: other programs can claim any origin.
fn is_origin_allowed(settings: &settings::ReloadableSettings, headers: &HeaderMap) -> bool {
    let Some(origin) = headers.get(header::ORIGIN) else { return true };
    let own = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let origin = origin.to_str().unwrap_or_default();
    let is_own = own.is_some_and(|host| origin.split_once("://").is_some_and(|(_, of)| of == host));
    is_own || settings.allows_origin(origin.as_bytes())
}
