//! The client's copy of the lasting homes. It is fetched from a node nearby when it is needed.

use super::towns::HomeFilter;
use super::{READ_TIMEOUT, unavailable};
use crate::{Client, Error, Reason, Unanswered};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::Instant;
use wire::{AnswerBody, HomesReport, RequestBody};
use world::{Bucket, ChunkId};

/// How long a copy is used.
const TIME_TO_LIVE: Duration = Duration::from_secs(2);
/// The most nodes that are asked for one.
const MAX_ATTEMPTS: usize = 3;

/// The region from which a chunk is led, as long as that region is up.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChunkHome {
    /// The region.
    pub region: String,
    /// The round-trip time from the client's nearest node; `None` while that node does not reach the region.
    pub round_trip: Option<Duration>,
}

/// The buckets in which the newcomers of one region get their sites.
#[derive(Clone, Debug)]
pub struct LocalBuckets {
    homes: Arc<HomesReport>,
    filter: HomeFilter,
}

impl LocalBuckets {
    /// Whether `bucket` is one of them. In a world without lasting homes, every bucket is.
    pub fn contains(&self, bucket: Bucket) -> bool {
        self.filter.admits(&self.homes.map, bucket)
    }
}

/// The last copy, and when it expires.
#[derive(Debug, Default)]
pub(super) struct HomesCache(Mutex<Option<(Arc<HomesReport>, Instant)>>);

impl Client {
    /// The lasting home of a chunk; `None` if the policy gives it none.
    pub async fn home(&self, chunk: ChunkId) -> Result<Option<ChunkHome>, Error> {
        let homes = self.homes().await?;
        Ok(homes.map.of(Bucket::of_chunk(self.seed(), chunk)).map(|region| ChunkHome {
            region: region.to_owned(),
            round_trip: homes.round_trips.get(region).copied().map(Duration::from_micros),
        }))
    }

    /// The buckets that are at home in `region`, or else in the home that is nearest to this client.
    #[doc(hidden)]
    pub async fn local_buckets(&self, region: &str) -> Result<LocalBuckets, Error> {
        let homes = self.homes().await?;
        let mut ranked = HomeFilter::ranked(&homes, Some(region));

        // A wallet never moves, so a home that is unreachable at this moment still counts.
        let own = ranked.iter().position(|home| matches!(home, HomeFilter::Home(Some(home)) if home == region));
        Ok(LocalBuckets { filter: ranked.swap_remove(own.unwrap_or(0)), homes })
    }

    /// The lasting homes, as a node nearby has them.
    #[doc(hidden)]
    pub async fn homes(&self) -> Result<Arc<HomesReport>, Error> {
        let finder = self.site_finder();
        let mut cached = finder.homes.0.lock().await;
        if let Some((homes, _)) = cached.as_ref().filter(|(_, expires)| Instant::now() < *expires) {
            return Ok(homes.clone());
        }

        // Homes rarely change, so an old copy is better than none.
        let old = cached.as_ref().map(|(homes, _)| homes.clone());
        let homes = self.fetch_homes().await.or(old.clone()).ok_or_else(|| unavailable(Reason::NotConnected))?;
        if old.is_some_and(|old| old.map != homes.map) {
            finder.frontiers.clear();
        }
        *cached = Some((homes.clone(), Instant::now() + TIME_TO_LIVE));
        Ok(homes)
    }

    async fn fetch_homes(&self) -> Option<Arc<HomesReport>> {
        for node in self.nearest_nodes().into_iter().take(MAX_ATTEMPTS) {
            match self.ask_node(node.id, RequestBody::Homes, READ_TIMEOUT).await {
                Ok(AnswerBody::Homes(homes)) => return Some(homes.into()),
                // A cluster with such a node is below the feature level of lasting homes.
                Err(Unanswered::TooOld) => {
                    return Some(Arc::new(HomesReport { region: node.region, ..HomesReport::default() }));
                }
                Ok(_) | Err(Unanswered::Unreachable(_)) => {}
            }
        }
        None
    }
}
