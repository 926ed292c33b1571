//! Where a node is.

use primitives::FeatureLevel;
use serde::Deserialize;

/// A node's addresses and failure domains.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub struct Location {
    /// `host:port` for nodes and clients.
    pub quic: String,
    /// `host:port` for HTTP.
    pub http: String,
    /// The region in which the node stands.
    pub region: String,
    /// Its zone within the region; empty if it names none, and below feature level 4.
    #[serde(default)]
    pub zone: String,
    /// Its machine; empty if it names none, and below feature level 5.
    #[serde(default)]
    pub machine: String,
}

primitives::serialize_trailing!(Location as "Location" { quic, http, region; zone, machine });

impl Location {
    /// The feature level from which this location can be sent and stored.
    pub fn since(&self) -> FeatureLevel {
        match (self.zone.is_empty(), self.machine.is_empty()) {
            (_, false) => FeatureLevel::FIFTH,
            (false, true) => FeatureLevel::FOURTH,
            (true, true) => FeatureLevel::SECOND,
        }
    }

    /// The location without what `level` does not have.
    #[must_use]
    pub fn for_level(mut self, level: FeatureLevel) -> Self {
        if self.since() > level {
            self.machine.clear();
        }
        if self.since() > level {
            self.zone.clear();
        }
        self
    }
}
