//! What a client needs to find land that is led nearby.

use placement::HomeMap;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A node's copy of the lasting homes, and its distance from them. It needs no other node, so a region that is cut off has it too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HomesReport {
    /// The home of every bucket.
    pub map: HomeMap,
    /// The node's region.
    pub region: String,
    /// The round-trip time in microseconds to each region that the node reaches; 0 to its own.
    pub round_trips: BTreeMap<String, u64>,
}
