//! Lists the generations of an archive, and finds its restore points.

use crate::chain::{self, last_intact};
use crate::error::{Error, LockedFile};
use crate::inventory;
use crate::layout::{Point, Source, Summary, record_path};
use crate::store::Store;
use std::ops::RangeInclusive;
use world::Millis;

/// What an archive holds.
#[derive(Clone, Debug)]
pub struct Catalog {
    /// The world.
    pub source: Source,
    /// The generations, oldest first.
    pub generations: Vec<Generation>,
    /// The record before those generations, if its key is missing. Nothing is known of the points up to it.
    pub locked: Option<LockedFile>,
    /// The numbers of all records, including any that are damaged.
    pub(crate) records: RangeInclusive<u64>,
}

/// A base and the log after it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Generation {
    /// The numbers of its records. The first is the base.
    pub records: RangeInclusive<u64>,
    /// The compressed size of the base.
    pub base_bytes: u64,
    /// The part of that size that no earlier base had.
    pub uploaded_bytes: u64,
    /// The size of the records.
    pub log_bytes: u64,
    /// The first complete point.
    pub first: Option<Point>,
    /// The last complete point.
    pub last: Option<Point>,
    /// The last point, if it is partial.
    pub partial: Option<Point>,
}

impl Catalog {
    /// While an archiver follows at its default interval, every time is at most this long after a point.
    pub const USUAL_DISTANCE_MS: u64 = 120_000;

    /// Reads the last record of each generation. Damaged records are skipped, so that earlier points stay within reach.
    pub async fn read(store: &dyn Store) -> Result<Self, Error> {
        let (first, last) = (chain::first(store).await?, chain::last(store).await?.ok_or(Error::Empty)?);
        let (mut generations, mut source, mut end) = (Vec::new(), None, last);
        let mut locked = None;
        loop {
            let (number, record, _) = match last_intact(store, first..=end).await {
                // The loss of an old key must not put the later points out of reach.
                Err(Error::Locked(file)) if source.is_some() => {
                    locked = Some(file);
                    break;
                }
                Ok(Some(found)) => found,
                Ok(None) => break,
                Err(error) => return Err(error),
            };
            let Summary { base, base_bytes, uploaded_bytes, log_bytes, first, last, partial } = record.summary;
            generations.push(Generation {
                records: base..=number,
                base_bytes,
                uploaded_bytes,
                log_bytes,
                first,
                last,
                partial,
            });
            source.get_or_insert(record.source);
            end = base.clamp(1, number) - 1;
        }
        generations.reverse();
        let source =
            source.ok_or_else(|| Error::damaged(&record_path(last), "and the records before it are unreadable"))?;
        Ok(Self { source, generations, locked, records: first..=last })
    }

    /// The last complete point.
    pub fn last_point(&self) -> Option<&Point> {
        self.generations.iter().rev().find_map(|generation| generation.last.as_ref())
    }

    /// The last point, complete or partial.
    pub fn last_round(&self) -> Option<&Point> {
        self.generations.iter().rev().find_map(|generation| generation.partial.as_ref().or(generation.last.as_ref()))
    }

    /// A point that was stored after `point` and has an earlier time. One of the two was dated by a wrong clock.
    pub fn contradiction(&self, point: &Point) -> Option<&Point> {
        let mut firsts = self.generations.iter().filter_map(|generation| generation.first.as_ref());
        firsts.find(|later| later.record > point.record && later.ended < point.ended)
    }

    /// Fails if the last record is damaged, since that record may hold a later point than the catalog shows.
    pub async fn check_end(&self, store: &dyn Store) -> Result<(), Error> {
        let intact_until = self.last_point().map(|point| point.ended);
        match chain::read(store, *self.records.end()).await {
            Err(Error::Damaged { path, what, .. }) => Err(Error::Damaged { path, what, intact_until }),
            read => read.map(drop),
        }
    }

    /// Fails if a file that the last complete point needs is missing.
    pub async fn check_last_point(&self, store: &dyn Store) -> Result<(), Error> {
        let Some(point) = self.last_point() else { return Ok(()) };
        let packs = inventory::packs_of(&chain::read_base(store, point.base).await?);
        inventory::check(store, point.base..=point.record, &packs).await
    }

    /// The complete point that ended closest to `at` and no later, or else the last of all.
    pub async fn find(&self, store: &dyn Store, at: Option<Millis>) -> Result<Point, Error> {
        let Some(at) = at else {
            self.check_end(store).await?;
            return self.last_point().cloned().ok_or(Error::NoPoint { earliest: None });
        };

        // After a wrong clock, the generations are not in the order of their times. Of several near points, the newest is meant.
        let mut candidates = Vec::new();
        for generation in &self.generations {
            candidates.extend(generation.find(store, at).await?);
        }
        let earliest = self.generations.iter().filter_map(|it| Some(it.first.as_ref()?.ended)).min();
        let near = Millis(at.0.saturating_sub(Self::USUAL_DISTANCE_MS));
        candidates
            .into_iter()
            .max_by_key(|point| (point.ended.min(near), point.record))
            .ok_or_else(|| self.locked.clone().map_or(Error::NoPoint { earliest }, Error::Locked))
    }
}

impl Generation {
    /// The last complete point that ended no later than `at`.
    async fn find(&self, store: &dyn Store, at: Millis) -> Result<Option<Point>, Error> {
        let is_early_enough = |point: &&Point| point.ended <= at;
        if let Some(last) = self.last.as_ref().filter(is_early_enough) {
            return Ok(Some(last.clone()));
        }
        let Some(first) = self.first.as_ref().filter(is_early_enough) else { return Ok(None) };

        let (mut found, mut low, mut high) = (first.clone(), first.record.saturating_add(1), *self.records.end());
        while low <= high {
            let middle = low.midpoint(high);
            match last_intact(store, low..=middle)
                .await?
                .and_then(|(number, record, _)| Some((number, record.summary.last?)))
            {
                Some((number, point)) if point.ended > at => high = number - 1,
                Some((_, point)) => (found, low) = (point, middle + 1),
                None => low = middle + 1,
            }
        }
        Ok(Some(found))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::ChainWriter;
    use crate::envelope::{Sealed, compress};
    use crate::layout::{Body, Record};
    use crate::{MemoryStore, check_files};
    use futures_util::FutureExt;
    use placement::{ClusterId, WorldId};
    use world::WorldSeed;

    const SOURCE: Source = Source { cluster: ClusterId(1), world: WorldId(1), seed: WorldSeed(1), founding_shards: 1 };

    /// An archive of one record with this summary.
    fn archive(summary: Summary) -> MemoryStore {
        let record = Record {
            previous: 0,
            writer: 1,
            is_following: false,
            source: SOURCE,
            summary,
            body: Body::Base(Vec::new()),
            boots: crate::lineage::ClusterBoots::default(),
        };
        let (store, file) = (MemoryStore::default(), Sealed::new(record_path(1), &compress(&record)));
        store.files.borrow_mut().insert(file.path, file.bytes);
        store
    }

    fn ready<T>(future: impl Future<Output = Result<T, Error>>) -> T {
        future.now_or_never().expect("ready").expect("readable")
    }

    /// An archive with one generation for each list of points. A point is the hours at which it began and ended.
    fn archive_of(generations: &[&[(u64, u64)]]) -> MemoryStore {
        let store = MemoryStore::default();
        let (mut chain, _) = ready(ChainWriter::open(&store, SOURCE, 1, false));
        for points in generations {
            chain.push_base(Vec::new(), 0);
            for &(began, ended) in *points {
                chain.mark_point(hour(began), hour(ended), Vec::new());
                chain.push(Body::Log(Vec::new()));
            }
        }
        ready(chain.flush(&store));
        store
    }

    fn hour(count: u64) -> Millis {
        Millis(count * 3_600_000)
    }

    fn found(store: &MemoryStore, at: u64) -> Millis {
        ready(ready(Catalog::read(store)).find(store, Some(hour(at)))).began
    }

    #[test]
    fn generations_under_a_wrong_clock_hide_no_point_and_cause_no_pruning() {
        let store = archive_of(&[&[(100, 100), (102, 102), (900, 900)], &[(104, 104)], &[(5, 5)], &[(106, 106)]]);
        assert_eq!([103, 105, 107].map(|at| found(&store, at)), [102, 104, 106].map(hour));
        assert_eq!(ready(crate::prune(&store, hour(107), std::time::Duration::from_hours(24))).generations, 0);
    }

    #[test]
    fn points_that_inherited_a_future_time_are_found_by_their_own() {
        let store = archive_of(&[&[(100, 100)], &[(124, 124)], &[(102, 124), (104, 124)]]);
        assert_eq!(found(&store, 103), hour(102));

        let catalog = ready(Catalog::read(&store));
        let misdated = ready(catalog.find(&store, Some(hour(125))));
        assert_eq!(catalog.contradiction(&misdated).map(|later| later.began), Some(hour(102)));
    }

    #[test]
    fn a_jump_of_the_clock_ages_the_archive_by_a_day() {
        let store = archive_of(&[&[(10, 10)], &[(70, 70)], &[(90, 90)], &[(100, 100)], &[(900, 900)]]);
        let pruned = ready(crate::prune(&store, hour(901), std::time::Duration::from_hours(48)));
        assert_eq!(pruned.earliest, Some(hour(70)));
    }

    #[test]
    fn a_pruned_archive_that_has_lost_its_records_continues_where_readers_look() {
        let store = archive_of(&[&[(1, 1)], &[(2, 2)]]);
        ready(crate::prune(&store, hour(3), std::time::Duration::ZERO));
        store.files.borrow_mut().retain(|path, _| !path.starts_with("records/"));
        assert_eq!(ready(ChainWriter::open(&store, SOURCE, 2, false)).0.next(), 3);
    }

    #[test]
    fn no_generation_is_pruned_while_the_last_point_is_damaged() {
        let store = archive_of(&[&[(1, 1)], &[(2, 2), (3, 3)]]);
        store.files.borrow_mut().insert(record_path(4), bytes::Bytes::new());
        let pruned = crate::prune(&store, hour(4), std::time::Duration::ZERO).now_or_never();
        assert!(matches!(pruned, Some(Err(Error::Damaged { .. }))), "{pruned:?}");
        assert_eq!(found(&store, 1), hour(1));
    }

    #[test]
    fn pruning_drops_what_an_expiry_rule_has_left_however_recent() {
        for expired in 1..=2 {
            let store = archive_of(&[&[(1, 1)], &[(2, 2)], &[(3, 3)]]);
            (1..=expired).for_each(|record| _ = store.files.borrow_mut().remove(&record_path(record)));

            let pruned = ready(crate::prune(&store, hour(4), std::time::Duration::from_hours(24)));
            assert_eq!(pruned.earliest, Some(hour(2)));
            assert_eq!(ready(check_files(&store, &ready(Catalog::read(&store)))), 4);
        }
    }

    #[test]
    fn a_stray_file_whose_number_overflows_is_ignored() {
        let store = archive(Summary { base: 1, ..Summary::default() });
        store.files.borrow_mut().insert(format!("records/{}/0/0", u64::MAX), bytes::Bytes::new());
        assert_eq!(ready(Catalog::read(&store)).records, 1..=1);
    }

    #[test]
    fn extreme_record_numbers_in_a_summary_do_not_overflow() {
        let point = Point { base: 0, record: u64::MAX, began: Millis(0), ended: Millis(0), silent: Vec::new() };
        let store = archive(Summary { base: 0, first: Some(point.clone()), ..Summary::default() });
        let mut catalog = ready(Catalog::read(&store));
        assert_eq!(ready(catalog.find(&store, Some(Millis(1)))), point);
        catalog.generations.push(catalog.generations[0].clone());
        assert_eq!(ready(check_files(&store, &catalog)), 1);
    }
}
