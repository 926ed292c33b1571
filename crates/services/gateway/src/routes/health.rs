//! `/healthz` and `/readyz`: whether the process is alive, and whether the node can serve.

use crate::protocol::problem::{Kind, Problem};
use crate::routes::operator_auth::Untrusted;
use axum::{
    Extension, Router,
    extract::State,
    http::header,
    response::{IntoResponse, Response},
    routing::get,
};
use serde_json::json;
use std::sync::Arc;
use tokio::sync::watch;

/// Whether the node is ready; the gateway asks its node through this trait.
pub trait Readiness: Send + Sync + 'static {
    /// What keeps this node from serving claims; empty when it is ready. Called on every `/readyz`, on the runtime's own threads: it must
    /// not block.
    fn missing(&self) -> Vec<Missing>;

    /// Says so if the node's turns have stopped. Then [`Self::missing`] is out of date, and both probes fail.
    fn stalled(&self) -> Option<Missing> {
        None
    }

    /// Whether the node will stop in a moment, so that connections should not be kept for another request.
    fn stops(&self) -> bool {
        false
    }
}

/// A condition that keeps a node from being ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// A stable name for scripts: `leader`, `disk`, `recovery`, `founding`, `incarnation`, `copy`, `removed`, `settings`, `stopping`,
    /// `stalled` or, for a standalone gateway, `cluster`.
    pub what: &'static str,
    /// An explanation for people.
    pub detail: String,
}

/// The readiness of a node whose gateway may not have connected to it yet, and would answer every player with 503.
pub(crate) struct OnceConnected {
    pub node: Arc<dyn Readiness>,
    pub is_connected: watch::Receiver<bool>,
    pub awaits_settings: Box<dyn Fn() -> bool + Send + Sync>,
}

impl Readiness for OnceConnected {
    fn missing(&self) -> Vec<Missing> {
        let mut missing = self.node.missing();
        if missing.is_empty() && !*self.is_connected.borrow() {
            missing.push(Missing { what: "recovery", detail: "the gateway is connecting to the cluster".to_owned() });
        }
        if missing.is_empty() && (self.awaits_settings)() {
            let detail = "the stored settings are unknown until the directory's shard has a leader".to_owned();
            missing.push(Missing { what: "settings", detail });
        }
        missing
    }

    fn stalled(&self) -> Option<Missing> {
        self.node.stalled()
    }

    fn stops(&self) -> bool {
        self.node.stops()
    }
}

pub(crate) fn routes(readiness: Arc<dyn Readiness>) -> Router {
    Router::new().route("/healthz", get(healthz)).route("/readyz", get(readyz)).with_state(readiness)
}

/// Both answers can change every second.
const NO_STORE: (header::HeaderName, &str) = (header::CACHE_CONTROL, "no-store");

async fn healthz(State(readiness): State<Arc<dyn Readiness>>, untrusted: Option<Extension<Untrusted>>) -> Response {
    verdict("ok\n", readiness.stalled().as_slice(), untrusted.is_some())
}

async fn readyz(State(readiness): State<Arc<dyn Readiness>>, untrusted: Option<Extension<Untrusted>>) -> Response {
    let missing = readiness.stalled().map_or_else(|| readiness.missing(), |stalled| vec![stalled]);
    verdict("ready\n", &missing, untrusted.is_some())
}

fn verdict(success: &'static str, missing: &[Missing], is_untrusted: bool) -> Response {
    if missing.is_empty() {
        return ([NO_STORE], success).into_response();
    }

    let describe = |m: &Missing| {
        if is_untrusted { json!({ "what": m.what }) } else { json!({ "what": m.what, "detail": m.detail }) }
    };
    let list: Vec<_> = missing.iter().map(describe).collect();
    let problem = Problem::from(Kind::NotReady).with("missing", list.into());
    ([NO_STORE], problem).into_response()
}

#[test]
fn a_node_is_not_ready_before_its_gateway_has_connected() {
    struct Ready;
    impl Readiness for Ready {
        fn missing(&self) -> Vec<Missing> {
            Vec::new()
        }
    }

    let (connect, is_connected) = watch::channel(false);
    let readiness = OnceConnected { node: Arc::new(Ready), is_connected, awaits_settings: Box::new(|| false) };
    assert_eq!(readiness.missing()[0].what, "recovery");
    connect.send_replace(true);
    assert_eq!(readiness.missing(), []);
}
