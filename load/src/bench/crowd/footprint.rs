//! What each kind of server uses, without and with players. It is the input of `sizing`.

use generator::common::grouped;
use generator::common::hardware::Hardware;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// A sum over all servers of a kind. Cores, memory and files are levels, arrivals are totals, and the rest are rates for a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Measure {
    GatewayCores,
    NodeCores,
    ConsensusCores,
    HistoryCores,
    GatewayArrivalSeconds,
    ConsensusArrivalSeconds,
    GatewayMemory,
    NodeMemory,
    HistoryMemory,
    Events,
    LogBytes,
    Syncs,
    NodeWrites,
    HistoryWrites,
    NodeFiles,
    HistoryFiles,
    ToBrowsers,
    FromBrowsers,
    GatewayBytes,
    GatewayPackets,
    PeerBytes,
    PeerPackets,
    HistoryBytes,
    RegionBytes,
}

impl Measure {
    /// Its name in tables, and its unit.
    fn label(self) -> (&'static str, &'static str) {
        match self {
            Self::GatewayCores => ("CPU of gateways", "s/s"),
            Self::NodeCores => ("CPU of nodes", "s/s"),
            Self::ConsensusCores => ("of that, in consensus threads", "s/s"),
            Self::HistoryCores => ("CPU of the history service", "s/s"),
            Self::GatewayArrivalSeconds => ("CPU to register and settle, in gateways", "s"),
            Self::ConsensusArrivalSeconds => ("the same in consensus threads", "s"),
            Self::GatewayMemory => ("memory of gateways", "B"),
            Self::NodeMemory => ("memory of nodes", "B"),
            Self::HistoryMemory => ("memory of the history service", "B"),
            Self::Events => ("events", ""),
            Self::LogBytes => ("appended to logs", "B/s"),
            Self::Syncs => ("syncs of logs", ""),
            Self::NodeWrites => ("written to disk by nodes", "B/s"),
            Self::HistoryWrites => ("written to disk by the history service", "B/s"),
            Self::NodeFiles => ("stored in the nodes' checkpoints", "B"),
            Self::HistoryFiles => ("stored in the history service's copy of the world", "B"),
            Self::ToBrowsers => ("to browsers", "B/s"),
            Self::FromBrowsers => ("from browsers", "B/s"),
            Self::GatewayBytes => ("between gateways and nodes", "B/s"),
            Self::GatewayPackets => ("packets between gateways and nodes", ""),
            Self::PeerBytes => ("between nodes", "B/s"),
            Self::PeerPackets => ("packets between nodes", ""),
            Self::HistoryBytes => ("between nodes and the history service", "B/s"),
            Self::RegionBytes => ("between regions", "B/s"),
        }
    }
}

/// A measure that is missing is zero.
pub type Measures = BTreeMap<Measure, f64>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Footprint {
    pub hardware: Hardware,
    pub players: u32,
    pub nodes: u32,
    /// The standalone ones.
    pub gateways: u32,
    pub regions: u32,
    /// What the shards survive, if the regions share the homes.
    pub survive: Option<String>,
    pub viewers_per_change: f64,
    pub empty: Measures,
    pub loaded: Measures,
}

impl Footprint {
    /// What the empty cluster uses.
    pub fn idle(&self, measure: Measure) -> f64 {
        self.empty.get(&measure).copied().unwrap_or_default()
    }

    /// What one player adds to it.
    pub fn each(&self, measure: Measure) -> f64 {
        let loaded = self.loaded.get(&measure).copied().unwrap_or_default();
        (loaded - self.idle(measure)).max(0.0) / f64::from(self.players)
    }
}

impl fmt::Display for Footprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { players, nodes, gateways, .. } = self;
        writeln!(
            f,
            "| measured with {} players, {nodes} nodes and {gateways} gateways | for each player | empty cluster |",
            grouped((*players).into())
        )?;
        writeln!(f, "|---|---|---|")?;

        for measure in self.loaded.keys() {
            let (name, unit) = measure.label();
            let show = |value| if unit.is_empty() { format!("{}/s", rough(value)) } else { quantity(value, unit) };
            let idle = self.empty.get(measure).map_or_else(|| "-".to_owned(), |idle| show(*idle));
            writeln!(f, "| {name} | {} | {idle} |", show(self.each(*measure)))?;
        }
        Ok(())
    }
}

/// A number with two significant digits.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the casts saturate")]
pub fn rough(value: f64) -> String {
    if value <= 0.0 {
        return "0".to_owned();
    }

    let value = round(value);
    let decimals = 1.0 - value.log10().floor();
    if decimals > 0.0 { format!("{value:.*}", decimals as usize) } else { grouped(value.round() as u64) }
}

/// A number with two significant digits, and its unit with a metric prefix.
pub fn quantity(value: f64, unit: &str) -> String {
    let prefixes = [("T", 1e12), ("G", 1e9), ("M", 1e6), ("k", 1e3), ("", 1.0), ("m", 1e-3), ("µ", 1e-6)];
    let is_bytes = unit.starts_with('B');
    let fits =
        |(_, factor): &(_, f64)| round(value) >= *factor && if is_bytes { *factor >= 1.0 } else { *factor <= 1.0 };
    let (prefix, factor) = prefixes.into_iter().find(fits).unwrap_or(("", 1.0));
    format!("{} {prefix}{unit}", rough(value / factor))
}

fn round(value: f64) -> f64 {
    format!("{value:.1e}").parse().unwrap_or(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_have_two_digits() {
        assert_eq!([0.0, 0.0456, 2.0, 9.96, 1_234_567.0].map(rough), ["0", "0.046", "2.0", "10", "1,200,000"]);
        assert_eq!([0.0, 0.5, 999.0, 2.34e7].map(|bytes| quantity(bytes, "B")), ["0 B", "0.50 B", "1.0 kB", "23 MB"]);
        assert_eq!([4.56e-5, 1_234.0].map(|seconds| quantity(seconds, "s")), ["46 µs", "1,200 s"]);
    }
}
