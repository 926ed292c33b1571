//! The WebSocket route: checks and upgrades a connection. `docs/protocol.md` describes the messages.

mod command_batch;
mod credential;
mod events;
mod follows;
mod requests;
mod seen_slots;
mod session;
mod viewport;

pub use crate::cluster::commands::MAX_FIELDS as MAX_EACH;
use crate::protocol::messages::MAX_MESSAGE;
use crate::protocol::problem::{Kind, Problem};
use crate::state::AppState;
use axum::Router;
use axum::extract::State;
use axum::extract::ws::WebSocketUpgrade;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use std::sync::Arc;
pub use viewport::{MAX_BLOCKS, MAX_SIDE};

/// The read buffer of each client: a command fits. The library zeroes this many bytes before every attempt to read.
const READ_BUFFER: usize = 512;
/// Unsent data is buffered up to this size; a single message may be larger.
const WRITE_BUFFER: usize = 64 << 10;
/// The largest message to a client: the contents of a full mailbox, and one large frame.
const MAX_WRITE: usize = 8 << 20;

pub(crate) fn routes(app: Arc<AppState>) -> Router {
    Router::new().route("/v1/ws", get(open)).with_state(app)
}

async fn open(
    State(app): State<Arc<AppState>>,
    headers: HeaderMap,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response, Problem> {
    let upgrade =
        upgrade.map_err(|error| Problem::bad_request(format!("this is a WebSocket: {}", error.body_text())))?;
    if !is_origin_allowed(&app, &headers) {
        return Err(Problem::new(
            Kind::NotAllowed,
            "pages of this origin may not connect: see `allow_origins` in node.toml",
        ));
    }
    if *app.stopping.borrow() {
        return Err(Problem::stopping());
    }
    let Ok(permit) = app.sockets.clone().try_acquire_owned() else {
        return Err(Problem::at_capacity("this node has as many WebSockets as it may: use another node"));
    };
    let upgrade = upgrade
        .max_message_size(MAX_MESSAGE)
        .max_frame_size(MAX_MESSAGE)
        .read_buffer_size(READ_BUFFER)
        .write_buffer_size(WRITE_BUFFER)
        .max_write_buffer_size(MAX_WRITE);
    Ok(upgrade.on_upgrade(move |socket| session::run(socket, app, permit)).into_response())
}

/// Whether the request's origin may connect. This binds only browsers: other programs can claim any origin.
fn is_origin_allowed(app: &AppState, headers: &HeaderMap) -> bool {
    let (Some(allowed), Some(origin)) = (&app.origins, headers.get(header::ORIGIN)) else { return true };
    let own = headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let origin = origin.to_str().unwrap_or_default();
    let is_own = own.is_some_and(|host| origin.split_once("://").is_some_and(|(_, of)| of == host));
    is_own || allowed.iter().any(|allowed| allowed == origin)
}
