//! A segment of the journal: consecutive entries of one tick, from any of the shard's buckets, and its page.
//!
//! The page has a format byte, the length of the [`Summary`] (4 bytes, big-endian), the summary, and the entries one after the other. A
//! restore reads only the summary, unless the segment is still open.

use super::key_index::Fingerprint;
use super::scoped_key;
use crate::page::{self, PageFault, SegmentId, decode_exact};
use actions::journal::{EntryId, JournalEntry};
use primitives::compact;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use world::{Bucket, FeatureLevel, PlayerName};
use xxhash_rust::xxh3::xxh3_64;

const FORMAT_CLOSED: u8 = 1;
/// The format byte of the segment that takes the next entry.
const FORMAT_OPEN: u8 = 2;
const SUMMARY_OFFSET: usize = 5;
/// The store allocates powers of two, so a page stays a little below 16 KiB.
const MAX_PAGE_BYTES: usize = 16_000;
/// The most that an entry adds to the summary.
const SUMMARY_BYTES_PER_ENTRY: usize = 12;

/// The pages into which a split cuts a segment, with their keys: the parent's and the child's.
pub type SegmentHalves = [Option<(SegmentId, Vec<u8>)>; 2];

impl SegmentId {
    /// Divides the segment's `page` for a split at `first`, as [`Land::split_off`](crate::Land::split_off) does in memory. That closes it.
    pub fn cut(self, page: &[u8], first: Bucket) -> Result<SegmentHalves, PageFault> {
        let (summary, body) = Body::decode(page)?;
        let halves = body.cut(first);
        let is_cut = halves.iter().all(|half| !half.rows.is_empty());

        Ok(halves.map(|half| {
            let buckets = || half.rows.iter().map(|row| row.key.bucket);
            let buckets = buckets().min().zip(buckets().max())?;
            Some((if is_cut { self.narrowed(buckets) } else { self }, half.encode(&summary.outline, false)))
        }))
    }
}

/// What stays in memory of a segment, besides its part of the key index. After a split, it may cover entries that the segment has lost.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename = "SegmentOutline")]
pub(super) struct Outline {
    /// The tick at which the entries were made.
    tick: u64,
    /// The lowest id.
    first: EntryId,
    /// The highest id.
    last: EntryId,
    /// The short hashes of the players concerned, ascending.
    players: Vec<u16>,
}

impl Outline {
    pub fn new(id: EntryId, tick: u64) -> Self {
        Self { tick, first: id, last: id, players: Vec::new() }
    }

    pub fn tick(&self) -> u64 {
        self.tick
    }

    pub fn first(&self) -> EntryId {
        self.first
    }

    pub fn last(&self) -> EntryId {
        self.last
    }

    pub fn add(&mut self, entry: &JournalEntry, level: FeatureLevel) {
        (self.first, self.last) = (self.first.min(entry.id), self.last.max(entry.id));

        let second = entry.second_player().filter(|_| level >= FeatureLevel::SIXTH);
        for hash in entry.player().into_iter().chain(second).map(short_hash) {
            if let Err(at) = self.players.binary_search(&hash) {
                self.players.insert(at, hash);
            }
        }
    }

    /// Whether an entry may concern the player with this [`short_hash`].
    pub fn may_concern(&self, player: u16) -> bool {
        self.players.binary_search(&player).is_ok()
    }

    pub fn heap_bytes(&self) -> usize {
        self.players.capacity() * size_of::<u16>()
    }
}

pub(super) fn short_hash(player: PlayerName) -> u16 {
    u16::try_from(xxh3_64(player.as_bytes()) >> 48).expect("16 bits remain")
}

/// The first part of a segment's page.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename = "SegmentSummary")]
pub struct Summary {
    outline: Outline,
    /// The [`Fingerprint`] of each entry.
    keys: Vec<(Bucket, u32)>,
}

pub(super) fn is_open(page: &[u8]) -> bool {
    page.first() == Some(&FORMAT_OPEN)
}

/// The length of the part of `page` that a restore needs.
pub fn needed_len(page: &[u8]) -> usize {
    if is_open(page) { page.len() } else { summary_len(page) }
}

fn summary_len(page: &[u8]) -> usize {
    let length = if let [_, a, b, c, d, ..] = *page { u32::from_be_bytes([a, b, c, d]) as usize } else { 0 };
    length.saturating_add(SUMMARY_OFFSET).min(page.len())
}

impl Summary {
    /// Decodes the summary of a page, of which the entries may be missing.
    pub(super) fn decode(page: &[u8]) -> Result<Self, PageFault> {
        let [FORMAT_CLOSED | FORMAT_OPEN, _, _, _, _, summary @ ..] = &page[..summary_len(page)] else {
            return Err(PageFault::Form(page.first().copied()));
        };
        let summary: Self = decode_exact(summary)?;
        if summary.keys.is_empty() || !summary.outline.players.is_sorted() {
            return Err(PageFault::Invalid("an impossible summary"));
        }
        Ok(summary)
    }

    pub(super) fn into_parts(self) -> (Outline, impl ExactSizeIterator<Item = Fingerprint>) {
        (self.outline, self.keys.into_iter().map(|(bucket, hash)| Fingerprint { bucket, hash }))
    }
}

/// What a search needs to know of an entry without decoding it.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub id: EntryId,
    pub key: Fingerprint,
    /// The [`short_hash`] of the player concerned.
    pub player: Option<u16>,
    /// The same for the second player of a change.
    pub second_player: Option<u16>,
    bytes: Range<usize>,
}

impl Row {
    fn of(entry: &JournalEntry, bytes: Range<usize>) -> Self {
        let key = Fingerprint::of(entry.id.bucket, scoped_key(&entry.request));
        Self {
            id: entry.id,
            key,
            player: entry.player().map(short_hash),
            second_player: entry.second_player().map(short_hash),
            bytes,
        }
    }
}

/// The entries of a segment. They stay encoded, which takes a fifth of the memory.
#[derive(Clone, Debug, Default)]
pub(super) struct Body {
    rows: Vec<Row>,
    encoded: Vec<u8>,
}

impl Body {
    pub fn rows(&self) -> &[Row] {
        &self.rows
    }

    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.rows.len() * size_of::<Row>() + self.encoded.len()
    }

    /// Appends an entry, and returns its fingerprint; `None` if the page would become too large.
    pub fn push(&mut self, entry: &JournalEntry) -> Option<Fingerprint> {
        let begin = self.encoded.len();
        page::append(&mut self.encoded, entry);
        if begin > 0 && self.encoded.len() + self.rows.len() * SUMMARY_BYTES_PER_ENTRY > MAX_PAGE_BYTES {
            self.encoded.truncate(begin);
            return None;
        }

        self.rows.push(Row::of(entry, begin..self.encoded.len()));
        self.rows.last().map(|row| row.key)
    }

    pub fn entry(&self, row: &Row) -> JournalEntry {
        decode_exact(&self.encoded[row.bytes.clone()]).expect("it was decoded or encoded when it was added")
    }

    /// Releases the room for further entries, here and in the segment's `outline`.
    pub fn seal(&mut self, outline: &mut Outline) {
        self.rows.shrink_to_fit();
        self.encoded.shrink_to_fit();
        outline.players.shrink_to_fit();
    }

    /// The entries of the buckets before `first`, and the others.
    pub fn cut(&self, first: Bucket) -> [Self; 2] {
        let mut halves = [Self::default(), Self::default()];
        for row in &self.rows {
            let Self { rows, encoded } = &mut halves[usize::from(row.key.bucket >= first)];
            rows.push(Row { bytes: encoded.len()..encoded.len() + row.bytes.len(), ..*row });
            encoded.extend_from_slice(&self.encoded[row.bytes.clone()]);
        }
        halves
    }

    pub fn encode(&self, outline: &Outline, is_open: bool) -> Vec<u8> {
        let keys = self.rows.iter().map(|row| (row.key.bucket, row.key.hash)).collect();
        let summary = page::to_vec(&Summary { outline: outline.clone(), keys });
        let length = u32::try_from(summary.len()).expect("a segment has a few hundred entries");
        let format = if is_open { FORMAT_OPEN } else { FORMAT_CLOSED };
        [&[format][..], &length.to_be_bytes(), &summary, &self.encoded].concat()
    }

    /// Decodes a whole page, and checks that its summary finds each entry.
    pub fn decode(page: &[u8]) -> Result<(Summary, Self), PageFault> {
        let (summary, encoded) = (Summary::decode(page)?, &page[summary_len(page)..]);
        let (outline, mut rest) = (&summary.outline, encoded);

        let mut rows = Vec::with_capacity(summary.keys.len());
        for &(bucket, hash) in &summary.keys {
            let begin = encoded.len() - rest.len();
            let entry = compact::decode(&mut rest).map_err(|refused| PageFault::Decode(refused.to_string()))?;
            let row = Row::of(&entry, begin..encoded.len() - rest.len());
            let is_outlined = (outline.first..=outline.last).contains(&row.id)
                && row.player.is_none_or(|player| outline.may_concern(player));
            if row.key != (Fingerprint { bucket, hash }) || !is_outlined {
                return Err(PageFault::Invalid("an entry that its summary lacks"));
            }
            rows.push(row);
        }
        if !rest.is_empty() {
            return Err(PageFault::Trailing(rest.len()));
        }
        Ok((summary, Self { rows, encoded: encoded.to_vec() }))
    }
}
