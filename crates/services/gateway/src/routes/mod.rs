//! All HTTP routes. They depend on the shared [`AppState`]; nothing but `startup` depends on them.
//!
//! | module | contents |
//! |---|---|
//! | `api` | the JSON API under `/v1`, and its OpenAPI document |
//! | `socket` | the WebSocket at `/v1/ws` |
//! | `pages`, `page_cache` | the embedded web pages, compressed once |
//! | `health`, `metrics` | `/healthz`, `/readyz` and `/metrics` |
//! | `operator_auth` | restricts routes to operators |
//! | `middleware` | rate limit, CORS, compression, closing connections before shutdown |

pub mod api;
pub mod health;
pub mod metrics;
pub mod middleware;
pub mod operator_auth;
mod page_cache;
mod pages;
pub mod socket;

use crate::server::http::{Service, at_capacity_routes, timed_out_routes, with_fallbacks};
use crate::state::AppState;
use axum::Router;
use axum::middleware::from_fn_with_state;
use health::Readiness;
use metrics::MetricsSource;
use std::sync::Arc;
use tower::util::option_layer;
use tower_http::cors::CorsLayer;

/// All routes, with their middleware. Without `cors`, only pages of the same origin can read the answers.
pub fn service(
    app: &Arc<AppState>,
    readiness: Arc<dyn Readiness>,
    source: Arc<dyn MetricsSource>,
    cors: Option<CorsLayer>,
    has_peers: bool,
) -> Service {
    let limited = api::routes(app.clone())
        .merge(socket::routes(app.clone()))
        .layer(from_fn_with_state(app.clone(), middleware::rate_limit));
    let monitoring = metrics::routes(source)
        .layer(from_fn_with_state(app.clone(), operator_auth::require))
        .merge(health::routes(readiness.clone()).layer(from_fn_with_state(app.clone(), operator_auth::mark_untrusted)));
    let pages = pages::routes(has_peers)
        .layer(middleware::compression(middleware::DENSE_COMPRESSION))
        .layer(from_fn_with_state(page_cache::new(), page_cache::serve));

    // No route accepts the method of a CORS preflight request, so the CORS layer must wrap the fallbacks.
    let routes = with_fallbacks(monitoring.merge(pages).merge(limited)).layer((
        middleware::compression(middleware::FAST_COMPRESSION),
        option_layer(cors.clone()),
        middleware::close_when_stopping(readiness),
    ));
    Service {
        routes,
        at_capacity: at_capacity_routes().layer(option_layer(cors.clone())),
        timed_out: timed_out_routes().layer(option_layer(cors)),
        slow_log: app.slow_log.clone(),
    }
}

/// `/healthz`, `/readyz` and `/metrics`, without access control.
pub fn monitoring_routes(readiness: Arc<dyn Readiness>, source: Arc<dyn MetricsSource>) -> Router {
    health::routes(readiness).merge(metrics::routes(source))
}
