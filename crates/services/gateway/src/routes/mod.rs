//! All HTTP routes. They depend on the shared [`AppState`]; nothing but `startup` depends on them.
//!
//! | module | contents |
//! |---|---|
//! | `api` | the JSON API under `/v1`, and its OpenAPI document |
//! | `socket` | the WebSocket at `/v1/ws` |
//! | `pages`, `page_cache` | the embedded web pages, compressed once |
//! | `health`, `metrics` | `/healthz`, `/readyz` and `/metrics` |
//! | `operator_auth` | restricts routes to operators |
//! | `dispatch` | what precedes every route: CORS, the rate limit, load shedding |
//! | `middleware` | the settings of CORS and compression |

pub mod api;
mod dispatch;
pub mod health;
pub mod metrics;
pub mod middleware;
pub mod operator_auth;
mod page_cache;
mod pages;
pub mod socket;

use crate::server::http::{Service, at_capacity_routes, timed_out_routes, with_fallbacks};
use crate::state::AppState;
use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
use dispatch::Dispatcher;
use health::Readiness;
use metrics::MetricsSource;
use std::sync::Arc;
use tower::util::option_layer;
use tower_http::cors::CorsLayer;

/// The address on which routes are served.
pub enum Listener {
    /// For everybody, and for the pages of these origins.
    Public(Box<CorsLayer>),
    /// It needs no token, so no page of another origin may read its answers.
    Admin,
}

/// All routes, with their middleware.
pub fn service(
    app: &Arc<AppState>,
    readiness: Arc<dyn Readiness>,
    source: Arc<dyn MetricsSource>,
    listener: Listener,
    has_peers: bool,
) -> Service {
    let api = api::routes(app.clone()).merge(socket::routes(app.clone()));
    let monitoring = metrics::routes(source)
        .layer(from_fn_with_state(app.clone(), operator_auth::require))
        .merge(health::routes(readiness.clone()).layer(from_fn_with_state(app.clone(), operator_auth::mark_untrusted)));
    let pages = pages::routes(has_peers)
        .layer(middleware::compression(middleware::DENSE_COMPRESSION))
        .layer(from_fn_with_state(page_cache::new(), page_cache::serve));

    let router =
        with_fallbacks(monitoring.merge(pages).merge(api)).layer(middleware::compression(middleware::FAST_COMPRESSION));

    let (router, cors) = match listener {
        Listener::Public(cors) => (router, Some(*cors)),
        Listener::Admin => (router.layer(Extension(operator_auth::AdminListener)), None),
    };
    Service {
        routes: Arc::new(Dispatcher { app: app.clone(), router, readiness, cors: cors.clone() }),
        at_capacity: at_capacity_routes().layer(option_layer(cors.clone())),
        timed_out: timed_out_routes().layer(option_layer(cors)),
        slow_log: app.slow_log.clone(),
    }
}

/// `/healthz`, `/readyz` and `/metrics`, without access control.
pub fn monitoring_routes(readiness: Arc<dyn Readiness>, source: Arc<dyn MetricsSource>) -> Router {
    health::routes(readiness).merge(metrics::routes(source))
}
