//! Sends newcomers to the next home while the shards of their own take no commands.

use super::frontier::Choice;
use super::search::LandReader;
use super::towns::HomeFilter;
use crate::{Error, Reason};
use quick_cache::sync::Cache;
use std::time::Duration;
use tokio::time::Instant;

/// How long a home may fail before the next is tried. A player stays for good, so this outlasts an election and one read's time-out.
const HOME_TIMEOUT: Duration = Duration::from_secs(3);
/// No further home is tried after this long.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(8);
/// A home that has failed is tried last for this long.
const PENALTY: Duration = Duration::from_secs(10);
const MAX_HOMES: usize = 256;

#[derive(Debug)]
pub(super) struct HomeFailover {
    failed_at: Cache<HomeFilter, Instant>,
}

impl Default for HomeFailover {
    fn default() -> Self {
        Self { failed_at: Cache::new(MAX_HOMES) }
    }
}

impl HomeFailover {
    /// The sites in the first of `homes` that is served. `search` gets the time at which to give up, unless its home is the last.
    pub async fn run<F: Future<Output = Result<Vec<Choice>, Error>>>(
        &self,
        land: &dyn LandReader,
        mut homes: Vec<HomeFilter>,
        search: impl Fn(HomeFilter, Option<Instant>) -> F,
    ) -> Result<Vec<Choice>, Error> {
        let began = land.now();
        homes.sort_by_cached_key(|home| self.failed_at.get(home).filter(|at| began < *at + PENALTY));

        let mut homes = homes.into_iter().peekable();
        let mut first_failure = None;
        while let Some(home) = homes.next().filter(|_| land.now() < began + TOTAL_TIMEOUT) {
            let give_up_at = homes.peek().map(|_| land.now() + HOME_TIMEOUT);
            match search(home.clone(), give_up_at).await {
                Err(error) if is_outage(&error) => {
                    self.failed_at.insert(home, land.now());
                    first_failure.get_or_insert(error);
                }
                result => return result,
            }
        }
        first_failure.map_or(Ok(Vec::new()), Err)
    }
}

/// A home that asks for patience is worth waiting for.
fn is_outage(error: &Error) -> bool {
    matches!(error, Error::Unavailable { reason, .. } if *reason != Reason::Overloaded)
}
