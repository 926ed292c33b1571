//! The standalone gateways, as `admin gateways` and the console list them.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::gateways::GatewayReport;

/// The gateways that run without a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Gateways {
    /// By region and address.
    pub gateways: Vec<Gateway>,
}

/// A standalone gateway, as of its last heartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Gateway {
    /// Drawn at each start.
    pub name: String,
    /// Its `host:port`.
    pub http: String,
    /// Its region.
    pub region: String,
    /// Its process id.
    pub pid: u32,
    /// Its open WebSockets.
    #[ts(type = "number")]
    pub sockets: u64,
    /// `starting`, `serving`, `overloaded` or `draining`.
    pub state: String,
    /// The version of its program.
    pub version: String,
}

impl From<Vec<GatewayReport>> for Gateways {
    fn from(mut reports: Vec<GatewayReport>) -> Self {
        reports.sort_by(|a, b| (&a.region, &a.http).cmp(&(&b.region, &b.http)));
        let gateway = |GatewayReport { name, http, region, pid, sockets, state, version, .. }| Gateway {
            name,
            http,
            region,
            pid,
            sockets,
            state: state.word().to_owned(),
            version,
        };
        Self { gateways: reports.into_iter().map(gateway).collect() }
    }
}
