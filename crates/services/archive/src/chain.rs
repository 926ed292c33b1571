//! Reads the chain of records, and appends to it. Create-if-absent lets only one archiver write each number.

use crate::envelope::{self, Sealed, compress, decompress};
use crate::error::Error;
use crate::layout::{
    Body, FOLDER_SIZE, MARKER, PRUNED, Point, RECORDS, Record, ShardBase, Source, Summary, record_path,
};
use crate::lineage::ClusterBoots;
use crate::store::Store;
use futures_util::stream::{self, Stream, StreamExt};
use placement::ShardId;
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use world::Millis;

/// How many records a sequential reader requests ahead.
const READ_AHEAD: usize = 8;
/// After this many records, a writer checks that its numbers were not pruned while it was suspended.
const PRUNE_CHECK_INTERVAL: u64 = 64;

/// Reads a record. Also returns the checksum of its file.
pub(crate) async fn read(store: &dyn Store, number: u64) -> Result<(Record, u64), Error> {
    let path = record_path(number);
    let (payload, checksum) = envelope::read(store, &path).await?;
    let record: Record = decompress(&path, &payload)?;
    Ok((Record { summary: record.summary.with_correct_times(), ..record }, checksum))
}

pub(crate) async fn read_base(store: &dyn Store, number: u64) -> Result<Vec<ShardBase>, Error> {
    match read(store, number).await?.0.body {
        Body::Base(shards) => Ok(shards),
        Body::Log(_) => Err(Error::damaged(&record_path(number), "is not a base")),
    }
}

/// Reads consecutive records of one generation, and checks that each continues the one before.
pub(crate) fn read_all(store: &dyn Store, numbers: RangeInclusive<u64>) -> impl Stream<Item = Result<Record, Error>> {
    let mut previous = None;
    let records = stream::iter(numbers).map(move |number| async move { (number, read(store, number).await) });
    records.buffered(READ_AHEAD).map(move |(number, read)| {
        let (record, checksum) = read?;
        if previous.replace(checksum).is_some_and(|previous| previous != record.previous) {
            return Err(Error::damaged(&record_path(number), "does not continue the record before it"));
        }
        Ok(record)
    })
}

/// The entries of `folder` whose names are numbers, ascending.
pub(crate) async fn numbered(store: &dyn Store, folder: &str) -> Result<Vec<(u64, String)>, Error> {
    let entry = |name: String| Some((name.parse().ok()?, format!("{folder}/{name}")));
    let mut entries: Vec<(u64, String)> = store.list(folder).await?.into_iter().filter_map(entry).collect();
    entries.sort();
    Ok(entries)
}

/// The number of the first record that was not pruned.
pub(crate) async fn first(store: &dyn Store) -> Result<u64, Error> {
    Ok(numbered(store, PRUNED).await?.last().map_or(1, |(number, _)| *number))
}

/// The number of the last record. A killed writer may have left an empty folder.
pub(crate) async fn last(store: &dyn Store) -> Result<Option<u64>, Error> {
    for (high, folder) in numbered(store, RECORDS).await?.iter().rev() {
        for (middle, folder) in numbered(store, folder).await?.iter().rev() {
            // A stray file may have any name.
            let number =
                |low| high.checked_mul(FOLDER_SIZE)?.checked_add(*middle)?.checked_mul(FOLDER_SIZE)?.checked_add(low);
            if let Some(last) = numbered(store, folder).await?.iter().rev().find_map(|(low, _)| number(*low)) {
                return Ok(Some(last));
            }
        }
    }
    Ok(None)
}

/// Appends records. A record is queued first, so that a failed write can be retried with the same bytes.
#[derive(Debug)]
pub(crate) struct ChainWriter {
    writer: u64,
    is_following: bool,
    source: Source,
    next: u64,
    previous: u64,
    summary: Summary,
    /// The end of the latest point. Times never decrease within a generation, so that it can be searched.
    time: Millis,
    /// The caller flushes after each record and stops at an error, so at most two wait here.
    queued: VecDeque<(u64, Sealed)>,
}

impl ChainWriter {
    /// Opens the chain after its last record. Also returns the writer of that record, if it is another one and was following.
    pub async fn open(
        store: &dyn Store,
        source: Source,
        writer: u64,
        is_following: bool,
    ) -> Result<(Self, Option<u64>), Error> {
        let marker = Sealed::new(MARKER.to_owned(), &[]);
        marker.create(store).await?;
        if marker.create(store).await? {
            return Err(Error::Overwrites);
        }

        // Readers ignore the numbers that were pruned, even if all later records are lost.
        let next = first(store).await?;
        let (summary, queued) = Default::default();
        let mut chain = Self { writer, is_following, source, next, previous: 0, summary, time: Millis(0), queued };
        let Some(last) = last(store).await? else { return Ok((chain, None)) };
        chain.next = next.max(last + 1);
        // A new generation needs nothing of a damaged one, and backups must go on.
        let Some((_, record, checksum)) = last_intact(store, 1..=last).await? else { return Ok((chain, None)) };
        if record.source != source {
            return Err(Error::OtherWorld);
        }
        (chain.previous, chain.summary) = (checksum, record.summary);
        Ok((chain, Some(record.writer).filter(|last| record.is_following && *last != writer)))
    }

    pub fn next(&self) -> u64 {
        self.next
    }

    pub fn time(&self) -> Millis {
        self.time
    }

    pub fn summary(&self) -> &Summary {
        &self.summary
    }

    pub fn push_base(&mut self, shards: Vec<ShardBase>, uploaded_bytes: u64) {
        let base_bytes = shards.iter().flat_map(ShardBase::blocks).map(|block| block.length).sum();
        self.summary = Summary { base: self.next, base_bytes, uploaded_bytes, ..Summary::default() };
        self.time = Millis(0);
        self.push(Body::Base(shards));
    }

    /// Makes the next record a restore point.
    pub fn mark_point(&mut self, began: Millis, ended: Millis, silent: Vec<ShardId>) -> Point {
        self.time = self.time.max(ended);
        let point = Point { base: self.summary.base, record: self.next, began, ended: self.time, silent };
        if point.silent.is_empty() {
            self.summary.first.get_or_insert_with(|| point.clone());
            (self.summary.last, self.summary.partial) = (Some(point.clone()), None);
        } else {
            self.summary.partial = Some(point.clone());
        }
        point
    }

    pub fn push(&mut self, body: Body) {
        self.push_with_boots(body, ClusterBoots::default());
    }

    pub fn push_with_boots(&mut self, body: Body, boots: ClusterBoots) {
        let Self { previous, writer, is_following, source, .. } = *self;
        let record = Record { previous, writer, is_following, source, summary: self.summary.clone(), body, boots };
        let file = Sealed::new(record_path(self.next), &compress(&record));
        self.summary.log_bytes += file.bytes.len() as u64;
        self.previous = file.checksum;
        self.queued.push_back((self.next, file));
        self.next += 1;
    }

    pub async fn flush(&mut self, store: &dyn Store) -> Result<(), Error> {
        while let Some((number, file)) = self.queued.front() {
            if number.is_multiple_of(PRUNE_CHECK_INTERVAL) && first(store).await? > *number {
                return Err(Error::Fenced);
            }
            // In a target that was emptied, the record would make a chain without a beginning.
            store.get(MARKER).await?.ok_or_else(|| Error::damaged(MARKER, "is missing"))?;
            file.write(store).await?;
            self.queued.pop_front();
        }
        Ok(())
    }
}

/// The last record among `numbers` that is not damaged, with its number and its checksum. It gives up after a folder's worth of them.
pub(crate) async fn last_intact(
    store: &dyn Store,
    numbers: RangeInclusive<u64>,
) -> Result<Option<(u64, Record, u64)>, Error> {
    let (first, last) = numbers.into_inner();
    for number in (first.max(last.saturating_sub(FOLDER_SIZE))..=last).rev() {
        match read(store, number).await {
            Ok((record, checksum)) => return Ok(Some((number, record, checksum))),
            Err(error) if error.is_damage() => {}
            Err(error) => return Err(error),
        }
    }
    Ok(None)
}
