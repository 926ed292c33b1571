//! The reads of one request for sites. It reads a few open towns; if all are full, it first finds the end of the settled land.

use super::frontier::{Choice, Frontier, SAMPLE, Survey};
use super::origin::Census;
use super::plots::distance;
use super::towns::{Town, Towns};
use crate::{Error, ReadOptions, ViewRead};
use futures_util::future::{BoxFuture, join_all};
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::time::Instant;
use world::{ChunkId, FieldId};

/// The most samples of towns for one request.
const MAX_ROUNDS: usize = 5;
/// The towns that a census reads.
const CENSUS_TOWNS: usize = 8;

/// The land and the clock, which tests replace.
pub(super) trait LandReader: Sync {
    fn now(&self) -> Instant;

    /// The owned fields of a chunk.
    fn read(&self, chunk: ChunkId, options: ReadOptions) -> BoxFuture<'_, Result<ViewRead, Error>>;
}

pub(super) struct Search<'a> {
    pub frontier: &'a Mutex<Frontier>,
    pub land: &'a dyn LandReader,
    /// Plots near this field are preferred.
    pub anchor: FieldId,
}

impl Search<'_> {
    /// From `give_up_at` on, a round in which no town could be read is the last.
    pub async fn run(&self, give_up_at: Option<Instant>) -> Result<Vec<Choice>, Error> {
        self.lock().note_request(self.land.now());
        let (towns, mut failure) = (self.lock().towns(), None);

        for _ in 0..MAX_ROUNDS {
            // A strong read also shows that the town's shard takes commands.
            let sample = self.lock().sample(self.land.now());
            let reads = join_all(sample.iter().map(|town| self.survey(&towns, town, ReadOptions::strong()))).await;

            let is_any_read = reads.iter().any(Result::is_ok);
            let mut surveys = Vec::new();
            for (town, read) in sample.iter().zip(reads) {
                match read {
                    Ok(survey) => {
                        self.lock().observe(self.land.now(), &survey);
                        surveys.extend((survey.occupancy.room > 0).then_some(survey));
                    }
                    Err(error) => {
                        self.lock().suspend(self.land.now(), town);
                        failure = Some(error);
                    }
                }
            }
            if !surveys.is_empty() {
                return Ok(self.lock().choose(self.land.now(), surveys, self.anchor));
            }

            if is_any_read {
                let start = self.lock().start();
                let end = self.end_of_full(&towns, start).await;
                self.lock().skip_to(end);
            } else if give_up_at.is_some_and(|at| self.land.now() >= at) {
                break;
            }
        }
        failure.map_or(Ok(Vec::new()), Err)
    }

    /// The free plots nearest to the anchor in its own town, including those kept for friends. `None` unless the anchor has an owner, and
    /// the town answers and has such a plot.
    pub async fn next_door(&self) -> Option<Vec<Choice>> {
        let towns = self.lock().towns();
        let town = towns.first_from(0).filter(|town| town.chunk == self.anchor.chunk())?;
        let view = self.land.read(town.chunk, ReadOptions::strong()).await.ok()?;

        let is_owned = view.fields.iter().any(|view| view.field == self.anchor && view.owner.is_some());
        let mut occupancy = towns.plots.occupancy(&town.plots, &view.fields);
        if !is_owned || !occupancy.admits_friends || occupancy.free.is_empty() {
            return None;
        }

        occupancy.free.sort_by_key(|plot| distance(*plot, self.anchor));
        let neighbours = occupancy.settlers.len();
        let leader = view.receipts.first().map(|receipt| receipt.node);
        Some(occupancy.free.into_iter().take(SAMPLE).map(|field| Choice { field, neighbours, leader }).collect())
    }

    /// Counts the players in towns at doubling positions, because the land of the first towns may have lapsed.
    pub async fn census(&self) -> Census {
        let towns = self.lock().towns();
        let next = |town: &Town| towns.first_from(2 * town.index + 1);
        let sample: Vec<Town> = std::iter::successors(towns.first_from(0), next).take(CENSUS_TOWNS).collect();

        let surveys = join_all(sample.iter().map(|town| self.survey(&towns, town, ReadOptions::eventual()))).await;
        Census {
            origin: self.anchor,
            settlers: surveys.iter().flatten().map(|survey| survey.occupancy.settlers.len()).sum(),
            is_complete: surveys.iter().all(Result::is_ok),
        }
    }

    /// The position after the full towns from `start` on. Towns fill roughly in order, so an exponential search finds it.
    async fn end_of_full(&self, towns: &Towns, start: u64) -> u64 {
        let (mut low, mut high) = (start, start);
        while let Some(full) = self.full_town_from(towns, high).await {
            (low, high) = (full + 1, full + 1 + (full - start));
        }

        while low < high {
            let middle = low.midpoint(high);
            match self.full_town_from(towns, middle).await {
                Some(full) => low = full + 1,
                None => high = middle,
            }
        }
        low
    }

    /// The position of the first town from `index` on, if that town is known to be full.
    async fn full_town_from(&self, towns: &Towns, index: u64) -> Option<u64> {
        let town = towns.first_from(index)?;
        let survey = self.survey(towns, &town, ReadOptions::eventual()).await.ok()?;
        (survey.occupancy.room == 0).then_some(town.index)
    }

    async fn survey(&self, towns: &Towns, town: &Town, options: ReadOptions) -> Result<Survey, Error> {
        let view = self.land.read(town.chunk, options).await?;
        let occupancy = towns.plots.occupancy(&town.plots, &view.fields);
        Ok(Survey { town: town.clone(), occupancy, node: view.receipts.first().map(|receipt| receipt.node) })
    }

    fn lock(&self) -> MutexGuard<'_, Frontier> {
        self.frontier.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
