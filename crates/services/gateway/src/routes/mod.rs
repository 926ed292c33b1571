//! All HTTP routes. Only `wiring` and `startup` depend on them.
//!
//! | module | contents |
//! |---|---|
//! | `api` | the JSON API under `/v1`, and its OpenAPI document |
//! | `socket` | the WebSocket at `/v1/ws` |
//! | `pages` | the embedded web pages |
//! | `health`, `metrics` | `/healthz`, `/readyz` and `/metrics` |
//! | `operator_auth` | restricts routes to operators |
//! | `pictures` | the pictures that the world file names |
//! | `dispatch` | what precedes every route: CORS, the rate limit, load shedding |
//! | `metering` | charges reads by the size of their answers |
//! | `middleware`, `compression_cache` | the settings of CORS and compression; bodies that are compressed once |

pub mod api;
mod compression_cache;
mod dispatch;
pub mod health;
mod metering;
pub mod metrics;
pub mod middleware;
pub mod operator_auth;
mod pages;
mod pictures;
pub mod socket;

use crate::player_meters::{PlayerMeters, RequestOutcome};
use crate::server::http::{Service, at_capacity_routes, timed_out_routes, with_fallbacks};
use axum::extract::Request;
use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
pub use dispatch::Dispatcher;
use health::Readiness;
use metrics::MetricsSource;
use middleware::Cors;
use std::sync::Arc;
use tower::util::{MapRequestLayer, option_layer};

/// The address on which routes are served.
#[derive(Clone, Copy)]
pub enum Listener {
    /// For everybody, and for the pages of the allowed origins.
    Public,
    /// It needs no token, so no page of another origin may read its answers.
    Admin,
}

/// What the routes of both listeners are made of.
pub struct Routes {
    pub api: api::ApiParts,
    pub sockets: Arc<socket::SocketState>,
    /// That of the sockets' requests. A listener's differs in its routes, its meters and CORS.
    pub dispatcher: Dispatcher,
    pub metrics: Arc<dyn MetricsSource>,
    /// Whether pages may connect to other gateways.
    pub has_peers: bool,
}

impl Routes {
    /// All routes, with their middleware.
    pub fn service(&self, listener: Listener) -> Service {
        let operators = &self.api.operators;
        let api = api::routes(self.api.clone())
            .merge(pictures::routes(self.sockets.settings.clone()))
            .layer(from_fn_with_state(self.api.limits.clone(), metering::charge))
            .merge(socket::routes(self.sockets.clone()));
        let health = health::routes(self.dispatcher.readiness.clone())
            .layer(from_fn_with_state(operators.clone(), operator_auth::mark_untrusted));
        let monitoring = metrics::routes(self.metrics.clone())
            .layer(from_fn_with_state(operators.clone(), operator_auth::require))
            .merge(health);
        let pages = pages::routes(self.has_peers);

        let router = with_fallbacks(monitoring.merge(pages).merge(api))
            .layer(middleware::compression(middleware::FAST_COMPRESSION));

        let (router, players, cors) = match listener {
            Listener::Public => {
                (router, self.sockets.meters.http.clone(), Some(Cors::new(self.dispatcher.settings.clone())))
            }
            Listener::Admin => (router.layer(Extension(operator_auth::AdminListener)), PlayerMeters::noop(), None),
        };
        let cors_layer = option_layer(cors.as_ref().map(Cors::layer));
        let meters = players.clone();
        let count_refusal = MapRequestLayer::new(move |request: Request| {
            if let Some(measurement) = dispatch::measure(&meters, &request) {
                measurement.end(RequestOutcome::Overloaded);
            }
            request
        });
        Service {
            routes: Arc::new(Dispatcher { players, router, cors, ..self.dispatcher.clone() }),
            at_capacity: at_capacity_routes().layer(count_refusal).layer(cors_layer.clone()),
            timed_out: timed_out_routes().layer(cors_layer),
            slow_log: self.sockets.slow_log.clone(),
        }
    }
}

/// `/healthz`, `/readyz` and `/metrics`, without access control.
pub fn monitoring_routes(readiness: Arc<dyn Readiness>, source: Arc<dyn MetricsSource>) -> Router {
    health::routes(readiness).merge(metrics::routes(source))
}
