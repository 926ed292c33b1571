//! Sites: free land beside other players, in a chunk that is led nearby.
//!
//! Hashing gives neighbouring chunks different homes, so a newcomer is sent to the right chunk. All clients walk the same sequence of
//! chunks, and need no shared state for it: the land itself says how far the others have come.
//!
//! | module | content |
//! |---|---|
//! | `homes` | the client's copy of the lasting homes |
//! | `origin` | where the sequence begins |
//! | `towns` | the sequence of chunks |
//! | `plots` | where a farm fits within one |
//! | `frontier` | the towns that take newcomers now, and the choice among them |
//! | `search` | which towns to read for one request |
//! | `failover` | the next home, while the nearest is down |

mod failover;
mod frontier;
mod homes;
mod origin;
mod plots;
mod search;
#[cfg(test)]
mod tests;
mod towns;

pub use homes::{ChunkHome, LocalBuckets};

use crate::{Applied, Client, Error, ReadOptions, Reason, ViewRead};
use failover::HomeFailover;
use frontier::Frontier;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, join_all};
use homes::HomesCache;
use plots::PlotRules;
use quick_cache::sync::Cache;
use search::{LandReader, Search};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::Instant;
use towns::{HomeFilter, Towns};
use wire::HomesReport;
use world::{Bucket, ChunkId, FieldId, Rect, Terrain};

/// The most different queries whose progress a client remembers.
const MAX_FRONTIERS: usize = 256;
/// A town whose shard takes longer is passed over.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the choice of an origin holds. Clients that have chosen differently agree after this time.
const ORIGIN_TIME_TO_LIVE: Duration = Duration::from_mins(1);

/// Which sites are wanted. By default: those where the newcomers of the client's region settle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SiteQuery {
    /// The terrain of the site; by default any on which a crop grows.
    pub terrain: Option<Terrain>,
    /// Where the search begins. Beside a field that has an owner, it includes the plots that are kept for friends.
    pub near: Option<FieldId>,
    /// The player's region; by default that of the nearest node. If no shard is at home there, the nearest home counts.
    pub region: Option<String>,
}

/// The middle of a free plot, where a player can found a camp or claim a first field. It is not reserved.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Site {
    /// The field.
    pub field: FieldId,
    /// Its terrain.
    pub terrain: Terrain,
    /// The home of its chunk; without one, the region of the shard's leader.
    pub region: String,
    /// How many players have land in its chunk.
    pub neighbours: u32,
}

/// What determines a sequence of towns, apart from the map of homes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct FrontierKey {
    anchor: ChunkId,
    terrain: Option<Terrain>,
    home: HomeFilter,
    rules: u32,
}

/// A client's memory of homes and towns.
#[derive(Debug)]
pub(crate) struct SiteFinder {
    homes: HomesCache,
    failover: HomeFailover,
    /// Each with the time at which it expires.
    origins: Cache<HomeFilter, (FieldId, Instant)>,
    frontiers: Cache<FrontierKey, Arc<Mutex<Frontier>>>,
}

impl Default for SiteFinder {
    fn default() -> Self {
        Self {
            homes: HomesCache::default(),
            failover: HomeFailover::default(),
            origins: Cache::new(MAX_FRONTIERS),
            frontiers: Cache::new(MAX_FRONTIERS),
        }
    }
}

impl Client {
    /// Suggests up to three sites, the best first; none if no such land was found. If another player is first, try the next, or ask again.
    pub async fn sites(&self, query: &SiteQuery) -> Result<Vec<Site>, Error> {
        if let Some(terrain) = query.terrain.filter(|terrain| !terrain.claimable()) {
            return Err(Error::Invalid {
                reason: format!("nobody can claim {terrain}: choose ice, snow, tundra or pine"),
            });
        }

        let homes = self.homes().await?;
        let ranked = HomeFilter::ranked(&homes, query.region.as_deref());
        let search = |home, give_up_at| self.search_home(query, &homes, home, give_up_at);
        let found = self.site_finder().failover.run(self, ranked, search).await?;

        let nodes = self.known_nodes();
        let site = |choice: frontier::Choice| {
            let leader = || nodes.iter().find(|node| Some(node.id) == choice.leader).map(|node| node.region.as_str());
            let home = homes.map.of(Bucket::of_chunk(self.seed(), choice.field.chunk()));
            Site {
                field: choice.field,
                terrain: self.terrain().at(choice.field),
                region: home.or_else(leader).filter(|region| !region.is_empty()).unwrap_or(&homes.region).to_owned(),
                neighbours: u32::try_from(choice.neighbours).unwrap_or(u32::MAX),
            }
        };
        Ok(found.into_iter().map(site).collect())
    }

    async fn search_home(
        &self,
        query: &SiteQuery,
        homes: &Arc<HomesReport>,
        home: HomeFilter,
        give_up_at: Option<Instant>,
    ) -> Result<Vec<frontier::Choice>, Error> {
        let anchor = match query.near {
            Some(near) => near,
            None => self.origin(homes, &home).await,
        };
        let frontier = self.frontier(homes, &home, anchor, query.terrain);
        let search = Search { frontier: &frontier, land: self, anchor };
        if query.near.is_some()
            && let Some(sites) = search.next_door().await
        {
            return Ok(sites);
        }
        search.run(give_up_at).await
    }

    /// The field around which the players of `home` settle.
    async fn origin(&self, homes: &Arc<HomesReport>, home: &HomeFilter) -> FieldId {
        let origins = &self.site_finder().origins;
        let previous = origins.get(home);
        if let Some((origin, _)) = previous.filter(|(_, expires)| Instant::now() < *expires) {
            return origin;
        }

        let census = |anchor| async move {
            Search { frontier: &self.frontier(homes, home, anchor, None), land: self, anchor }.census().await
        };
        let censuses = join_all(origin::candidates(self.seed()).into_iter().map(census)).await;
        let origin = origin::choose(&censuses, previous.map(|(origin, _)| origin));
        // In an empty world, the first settler decides.
        if censuses.iter().any(|census| census.settlers > 0) {
            origins.insert(home.clone(), (origin, Instant::now() + ORIGIN_TIME_TO_LIVE));
        }
        origin
    }

    fn frontier(
        &self,
        homes: &Arc<HomesReport>,
        home: &HomeFilter,
        anchor: FieldId,
        terrain: Option<Terrain>,
    ) -> Arc<Mutex<Frontier>> {
        let rules = self.rules();
        let key = FrontierKey { anchor: anchor.chunk(), terrain, home: home.clone(), rules: rules.version };
        let Ok(frontier) = self.site_finder().frontiers.get_or_insert_with(&key, || {
            let towns =
                Towns::new(self.seed(), PlotRules::new(&rules, terrain), homes.clone(), home.clone(), key.anchor);
            Ok::<_, Infallible>(Arc::new(Mutex::new(Frontier::new(towns, fastrand::Rng::new()))))
        });
        frontier
    }
}

impl LandReader for Client {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn read(&self, chunk: ChunkId, options: ReadOptions) -> BoxFuture<'_, Result<ViewRead, Error>> {
        let read = tokio::time::timeout(READ_TIMEOUT, self.view(Rect::of_chunk(chunk), options));
        read.map(|read| read.unwrap_or_else(|_| Err(unavailable(Reason::Timeout)))).boxed()
    }
}

fn unavailable(reason: Reason) -> Error {
    Error::Unavailable { applied: Applied::No, reason, missing: Vec::new(), retry_after_ms: 1_000, unmet: None }
}
