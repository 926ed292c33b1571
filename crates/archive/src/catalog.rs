//! Lists the generations of an archive, and finds its restore points.

use crate::chain::{self, last_intact};
use crate::error::Error;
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
    /// Reads the last record of each generation. Damaged records are skipped, so that earlier points stay within reach.
    pub async fn read(store: &dyn Store) -> Result<Self, Error> {
        let (first, last) = (chain::first(store).await?, chain::last(store).await?.ok_or(Error::Empty)?);
        let (mut generations, mut source, mut end) = (Vec::new(), None, last);
        while let Some((number, record, _)) = last_intact(store, first..=end).await? {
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
        Ok(Self { source, generations, records: first..=last })
    }

    /// The last complete point.
    pub fn last_point(&self) -> Option<&Point> {
        self.generations.iter().rev().find_map(|generation| generation.last.as_ref())
    }

    /// The last point, complete or partial.
    pub fn last_round(&self) -> Option<&Point> {
        self.generations.iter().rev().find_map(|generation| generation.partial.as_ref().or(generation.last.as_ref()))
    }

    /// Fails if the last record is damaged, since that record may hold a later point than the catalog shows.
    pub async fn check_end(&self, store: &dyn Store) -> Result<(), Error> {
        let intact_until = self.last_point().map(|point| point.ended);
        match chain::read(store, *self.records.end()).await {
            Err(Error::Damaged { path, what, .. }) => Err(Error::Damaged { path, what, intact_until }),
            read => read.map(drop),
        }
    }

    /// The last complete point that ended no later than `at`, or else the last of all.
    pub async fn find(&self, store: &dyn Store, at: Option<Millis>) -> Result<Point, Error> {
        let Some(at) = at else {
            self.check_end(store).await?;
            return self.last_point().cloned().ok_or(Error::NoPoint { earliest: None });
        };
        let starts = || self.generations.iter().filter_map(|generation| Some((generation, generation.first.as_ref()?)));
        let earliest = starts().next().map(|(_, first)| first.ended);
        let (generation, first) = starts().rfind(|(_, first)| first.ended <= at).ok_or(Error::NoPoint { earliest })?;
        let (mut found, mut low, mut high) = (first.clone(), first.record.saturating_add(1), *generation.records.end());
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
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::envelope::{Sealed, compress};
    use crate::layout::{Body, Record};
    use crate::{MemoryStore, check_files};
    use futures_util::FutureExt;
    use placement::{ClusterId, WorldId};
    use world::WorldSeed;

    /// An archive of one record with this summary.
    fn archive(summary: Summary) -> MemoryStore {
        let source = Source { cluster: ClusterId(1), world: WorldId(1), seed: WorldSeed(1), founding_shards: 1 };
        let record =
            Record { previous: 0, writer: 1, is_following: false, source, summary, body: Body::Base(Vec::new()) };
        let (store, file) = (MemoryStore::default(), Sealed::new(record_path(1), &compress(&record)));
        store.files.borrow_mut().insert(file.path, file.bytes);
        store
    }

    fn ready<T>(future: impl Future<Output = Result<T, Error>>) -> T {
        future.now_or_never().expect("ready").expect("readable")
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
