//! Middleware in front of the routes: the per-address rate limit, load shedding, CORS, compression, and closing connections before shutdown.

use super::api::SESSION;
use super::health::Readiness;
use super::operator_auth::REASON;
use crate::access::admission::Arrival;
use crate::error::StartError;
use crate::server::http::{ClientAddr, close_after, is_long_poll};
use crate::server::request_id::{REQUEST_ID, TRACEPARENT};
use crate::server::timing::SERVER_TIMING;
use crate::state::AppState;
use axum::Extension;
use axum::extract::{Request, State};
use axum::http::{HeaderName, HeaderValue, Method, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;
use std::time::Duration;
use tower::util::MapResponseLayer;
use tower_http::compression::predicate::SizeAbove;
use tower_http::compression::{CompressionLayer, CompressionLevel, DefaultPredicate, Predicate};
use tower_http::cors::{AllowOrigin, CorsLayer};

/// A smaller body fits into one packet anyway, and setting up an encoder for it costs more than the rest of the request.
const MIN_COMPRESSED_BYTES: u16 = 1_024;

/// Closes connections once the node is about to stop: a proxy must not reuse one that is being closed.
pub fn close_when_stopping(readiness: Arc<dyn Readiness>) -> MapResponseLayer<impl Fn(Response) -> Response + Clone> {
    MapResponseLayer::new(move |response| if readiness.stops() { close_after(response) } else { response })
}

/// The level for the API's answers. Above it, Brotli sets up megabytes of tables for every response.
pub const FAST_COMPRESSION: CompressionLevel = CompressionLevel::Precise(1);
/// The level for the page's files, whose size decides how soon the page shows.
pub const DENSE_COMPRESSION: CompressionLevel = CompressionLevel::Default;

/// Leaves a response alone that an inner layer has compressed.
pub fn compression(level: CompressionLevel) -> CompressionLayer<impl Predicate> {
    CompressionLayer::new()
        .quality(level)
        .compress_when(DefaultPredicate::new().and(SizeAbove::new(MIN_COMPRESSED_BYTES)))
}

/// Applies the rate limit per client address, and sheds load. Monitoring routes are exempt, because they must answer when the node is busy.
pub async fn rate_limit(
    State(app): State<Arc<AppState>>,
    Extension(ClientAddr(peer)): Extension<ClientAddr>,
    mut request: Request,
    next: Next,
) -> Response {
    app.meters.requests.increment(1);
    let caller = app.limits.caller(peer, request.headers());
    request.extensions_mut().insert(ClientAddr(caller));

    let admit = |()| arrival(&request).map_or(Ok(()), |arrival| app.admission.admit(arrival));
    if let Err(problem) = app.charge(ClientAddr(caller), 1).and_then(admit) {
        return problem.into_response();
    }

    let _permit = (!is_long_poll(request.uri())).then(|| app.admission.begin_request());
    next.run(request).await
}

/// `None` for a WebSocket, which is judged by its `hello`, and for the routes that operators need during an overload.
fn arrival(request: &Request) -> Option<Arrival> {
    match request.uri().path() {
        "/v1/players" | "/v1/logins" if request.method() == Method::POST => Some(Arrival::Newcomer),
        path if path == "/v1/ws" || path.starts_with("/v1/cluster") => None,
        _ => Some(Arrival::Request),
    }
}

pub fn cors(origins: &[String]) -> Result<CorsLayer, StartError> {
    let allowed = if origins.iter().any(|origin| origin == "*") {
        AllowOrigin::any()
    } else {
        let known = origins.iter().map(|origin| {
            let value = HeaderValue::from_str(origin).ok().filter(|_| origin.contains("://"));
            value.ok_or_else(|| StartError::Origin(origin.clone()))
        });
        AllowOrigin::list(known.collect::<Result<Vec<_>, _>>()?)
    };
    let key = HeaderName::from_static("idempotency-key");
    Ok(CorsLayer::new()
        .allow_origin(allowed)
        .allow_methods([Method::GET, Method::POST, Method::PUT, Method::DELETE])
        .allow_headers([
            header::AUTHORIZATION,
            header::CONTENT_TYPE,
            key,
            SESSION.clone(),
            REASON.clone(),
            REQUEST_ID.clone(),
            TRACEPARENT.clone(),
            HeaderName::from_static("tracestate"),
        ])
        .expose_headers([header::RETRY_AFTER, SESSION.clone(), REQUEST_ID.clone(), SERVER_TIMING.clone()])
        .max_age(Duration::from_hours(1)))
}
