//! `/metrics`: the node's metrics in Prometheus' text format.

use crate::protocol::problem::{Kind, Problem};
use axum::{
    Router,
    extract::{RawQuery, State},
    http::header,
    response::{IntoResponse, Response},
    routing::get,
};
use std::{future::Future, pin::Pin, sync::Arc};

/// The text being rendered; `None` if the node is stopping or too busy to answer.
pub type Rendering = Pin<Box<dyn Future<Output = Option<String>> + Send>>;

/// The node's metrics; the gateway asks its node through this trait.
pub trait MetricsSource: Send + Sync + 'static {
    /// Renders all metrics of the node in Prometheus' text format; if `per_shard` is set, with a line for each shard.
    fn render(&self, per_shard: bool) -> Rendering;
}

pub(crate) fn routes(source: Arc<dyn MetricsSource>) -> Router {
    Router::new().route("/metrics", get(metrics)).with_state(source)
}

/// The media type of Prometheus' text format.
const FORMAT: (header::HeaderName, &str) = (header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8");

async fn metrics(State(source): State<Arc<dyn MetricsSource>>, RawQuery(query): RawQuery) -> Response {
    let per_shard = match query.as_deref().unwrap_or_default() {
        "" => false,
        "per=shard" => true,
        other => {
            return Problem::new(Kind::UnknownQuery, format!("`?{other}`: only `?per=shard` means something here"))
                .into_response();
        }
    };
    match source.render(per_shard).await {
        Some(text) => ([FORMAT, (header::CACHE_CONTROL, "no-store")], text).into_response(),
        None => Problem::new(Kind::NoMetrics, "it is stopping, or too many ask at a time").into_response(),
    }
}
