//! The tables of the file.
//! Version 0.3.0 ignores [`LINEAGE_KEY`], [`EPOCHS`], [`AGES`], [`OTHER_WEEKS`], [`DECLARED`] and [`CONSUMER_TAGS`], and can still open the file.
//!
//! The index is partitioned by *segment*, a run of consecutive events. So a commit rewrites few pages however many players there are, and
//! expired entries are one range of keys.

use crate::terms::Term;
use redb::TableDefinition;

pub(crate) const FORMAT: u32 = 1;

/// The values of [`FORMAT_KEY`], [`HEAD_KEY`], [`LINEAGE_KEY`] and [`RETENTION_KEY`].
pub(crate) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
pub(crate) const FORMAT_KEY: &str = "format";
pub(crate) const HEAD_KEY: &str = "head";
pub(crate) const LINEAGE_KEY: &str = "lineage";
/// Versions before 0.5.0 ignore it.
pub(crate) const RETENTION_KEY: &str = "retention";
/// The rankings as of `Head::ranked`. It is large, so it has a table of its own.
pub(crate) const RANKINGS: TableDefinition<'_, (), &[u8]> = TableDefinition::new("rankings");
/// The boards of all weeks but the current one, as of the same position.
pub(crate) const OTHER_WEEKS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("other_weeks");
/// The declared rankings, as of the same position.
pub(crate) const DECLARED: TableDefinition<'_, (), &[u8]> = TableDefinition::new("declared_rankings");
/// Each event by its position.
pub(crate) const EVENTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("events");
/// See [`key`].
pub(crate) const INDEX: TableDefinition<'_, u128, ()> = TableDefinition::new("index");
/// The position of each consumer that the service runs itself.
pub(crate) const CONSUMERS: TableDefinition<'_, &str, u64> = TableDefinition::new("consumers");
/// What each consumer has noted about itself.
pub(crate) const CONSUMER_TAGS: TableDefinition<'_, &str, &str> = TableDefinition::new("consumer_tags");
/// The id of each epoch, by the position of its first event.
pub(crate) const EPOCHS: TableDefinition<'_, u64, u64> = TableDefinition::new("epochs");
/// The end of the feed, by the service's total running time in milliseconds.
pub(crate) const AGES: TableDefinition<'_, u64, u64> = TableDefinition::new("ages");

const OFFSET_BITS: u32 = 16;
/// The number of events in a segment.
pub(crate) const SEGMENT: u64 = 1 << OFFSET_BITS;

/// The key of the event at `position`: its segment, the term, and its offset.
pub(crate) fn key(term: Term, position: u64) -> u128 {
    let (kind, value) = term.parts();
    u128::from(position / SEGMENT) << 88
        | u128::from(kind) << 80
        | u128::from(value) << OFFSET_BITS
        | u128::from(position % SEGMENT)
}

/// The position in a key.
pub(crate) fn position(key: u128) -> u64 {
    u64::try_from((key >> 88 << OFFSET_BITS) | (key % u128::from(SEGMENT))).expect("56 bits remain")
}
