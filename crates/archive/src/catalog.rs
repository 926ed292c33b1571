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
        let (mut found, mut low, mut high) = (first.clone(), first.record + 1, *generation.records.end());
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
