//! Suggested sites, and the home of a chunk.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::Terrain;

/// Where a player could settle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct SitesAnswer {
    /// Up to three sites, the best first. None is reserved.
    sites: Vec<Site>,
}

/// The middle of a free plot, for a camp or a first field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Site {
    x: u32,
    y: u32,
    /// The home of its chunk; without one, the region of the shard's leader.
    region: String,
    terrain: &'static str,
    /// How many players have land in its chunk.
    neighbours: u32,
}

impl From<Vec<client::Site>> for SitesAnswer {
    fn from(sites: Vec<client::Site>) -> Self {
        let site = |client::Site { field, terrain, region, neighbours, .. }| Site {
            x: field.x(),
            y: field.y(),
            region,
            terrain: terrain.word(),
            neighbours,
        };
        Self { sites: sites.into_iter().map(site).collect() }
    }
}

/// Where a chunk is at home.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct HomeAnswer {
    /// The region; `null` if the policy gives the chunk no lasting home.
    region: Option<String>,
    /// The round trip from the gateway's region to there; `null` without a home, and while the home is unreachable.
    rtt_ms: Option<u32>,
}

impl From<Option<client::ChunkHome>> for HomeAnswer {
    fn from(home: Option<client::ChunkHome>) -> Self {
        let rtt_ms = home.as_ref().and_then(|home| u32::try_from(home.round_trip?.as_millis()).ok());
        Self { region: home.map(|home| home.region), rtt_ms }
    }
}

/// Parses the terrain of a site, as people type it.
pub fn site_terrain(text: &str) -> Result<Terrain, String> {
    let named = Terrain::ALL
        .into_iter()
        .find(|terrain| terrain.claimable() && terrain.word().eq_ignore_ascii_case(text.trim()));
    named.ok_or_else(|| format!("{text:?} is not a terrain that can be claimed: choose ice, snow, tundra or pine"))
}
