//! The standalone gateways whose heartbeats this node hears. Nothing is stored: after a restart, the list is whole again in a second.

use crate::clock::micros;
use host::Mono;
use std::collections::BTreeMap;
use wire::gateways::{GatewayReport, GatewayState, HEARTBEAT_TIMEOUT};

/// Further gateways serve, but are not listed. These bounds keep the list within a frame.
const MAX_GATEWAYS: usize = 2_048;
const MAX_TEXT_BYTES: usize = 400;

#[derive(Debug, Default)]
pub struct GatewayRegistry(BTreeMap<String, (Mono, GatewayReport)>);

impl GatewayRegistry {
    pub fn record(&mut self, now: Mono, report: GatewayReport) {
        let text_bytes = report.name.len() + report.http.len() + report.region.len() + report.version.len();
        if report.state == GatewayState::Stopped {
            self.0.remove(&report.name);
        } else if text_bytes <= MAX_TEXT_BYTES && (self.0.len() < MAX_GATEWAYS || self.0.contains_key(&report.name)) {
            self.0.insert(report.name.clone(), (now, report));
        }
    }

    /// Forgets the gateways that have fallen silent.
    pub fn sweep(&mut self, now: Mono) {
        self.0.retain(|_, (heard, _)| now.since(*heard) < micros(HEARTBEAT_TIMEOUT));
    }

    pub fn list(&self) -> Vec<GatewayReport> {
        self.0.values().map(|(_, report)| report.clone()).collect()
    }
}
