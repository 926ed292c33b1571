//! Regions: their nodes, their leaders, and the round-trip times between them.

use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::{RegionReport, StandbyUsage};

/// The regions of a cluster.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Regions {
    regions: Vec<Region>,
}

/// A region.
#[expect(clippy::struct_field_names, reason = "scripts rely on the key")]
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Region {
    /// Its name.
    region: String,
    /// The nodes in the region.
    nodes: Vec<String>,
    /// How many shards they lead.
    leads: u32,
    /// How many shards have their home there: their leader should be in this region.
    homes: u32,
    /// The measured round-trip time to each other region, in milliseconds.
    rtt_ms: BTreeMap<String, f64>,
    /// The staleness bound of its replicas, in milliseconds, by the region of the shard's leader. An unknown bound is left out.
    age_ms: BTreeMap<String, u32>,
    /// The standbys that the cluster keeps there by itself.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    standbys: Option<RegionStandbys>,
}

/// The standbys in a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct RegionStandbys {
    /// The copies of shards whose voters are all in another region.
    remote_copies: u32,
    /// Those that only readers need.
    for_readers: u32,
    /// The most that readers may get.
    budget: u32,
}

impl From<&[RegionReport]> for Regions {
    fn from(reports: &[RegionReport]) -> Self {
        let region = |report: &RegionReport| Region {
            region: report.region.clone(),
            nodes: report.nodes.iter().map(ToString::to_string).collect(),
            leads: report.leads,
            homes: report.homes,
            standbys: report.standbys.map(|StandbyUsage { remote_copies, for_readers, budget }| RegionStandbys {
                remote_copies,
                for_readers,
                budget,
            }),
            age_ms: report
                .ages
                .iter()
                .filter(|(_, ms)| *ms != RegionReport::UNKNOWN_AGE)
                .map(|(led, ms)| (led.clone(), u32::try_from(*ms).unwrap_or(u32::MAX)))
                .collect(),
            rtt_ms: report.round_trips.iter().map(|(to, micros)| (to.clone(), to_millis(*micros))).collect(),
        };
        Self { regions: reports.iter().map(region).collect() }
    }
}

/// In milliseconds, with one digit after the point.
fn to_millis(micros: u64) -> f64 {
    f64::from(u32::try_from(micros / 100).unwrap_or(u32::MAX)) / 10.0
}
