//! A leader's search for the lines that it must [purge](world::channel::Purge): expired ones, and those of deleted authors.
//!
//! A sweep visits the resident rows, and then the store's pages, which it does not cache. In that order it misses no row, because only
//! a stored row is evicted.

use super::borrows::ChannelsRef;
use super::channels::IsDeleted;
use crate::page::PageKey;
use crate::parts::channels::ChannelRow;
use crate::parts::table::Row;
use world::channel::{ChannelId, Purge};
use world::{FeatureLevel, Millis};

/// A step ends at this [cost](SweepStep::cost).
const STEP_COST: usize = 128 << 10;
/// The cost of a row besides its lines.
const ROW_COST: usize = 64;
/// Every replica loads and rewrites the page of a purge, and the shard's commands wait for that.
const PURGE_COST: usize = 4 << 10;

/// The progress of a sweep through one land.
#[derive(Debug, Default)]
pub struct Sweep {
    cursor: Cursor,
    next_expiry: Option<Millis>,
}

/// The last row that a sweep has visited.
#[derive(Debug)]
enum Cursor {
    Resident(Option<ChannelId>),
    Stored(Vec<u8>),
    Done,
}

impl Default for Cursor {
    fn default() -> Self {
        Self::Resident(None)
    }
}

/// What a step of a sweep has found.
#[derive(Debug, Default)]
pub struct SweepStep {
    /// What to propose.
    pub purges: Vec<Purge>,
    /// The work of the step, in bytes of lines.
    pub cost: usize,
}

impl Sweep {
    /// The key after which the next step needs the store's pages, if it needs any.
    pub fn stored_after(&self) -> Option<&[u8]> {
        if let Cursor::Stored(key) = &self.cursor { Some(key) } else { None }
    }

    /// Whether every row has been visited.
    pub fn is_done(&self) -> bool {
        matches!(self.cursor, Cursor::Done)
    }

    /// When the next of the visited lines expires, unless all of them wait for a tick.
    pub fn next_expiry(&self) -> Option<Millis> {
        self.next_expiry
    }
}

impl ChannelsRef<'_> {
    /// Whether a leader must sweep this land.
    pub fn needs_sweeps(self) -> bool {
        self.env.level >= FeatureLevel::SEVENTH && !self.channels.is_unused()
    }

    /// Takes the next step of `sweep` at the world's time `now`. `stored` has the keys and pages that follow [`Sweep::stored_after`].
    pub fn sweep<B: AsRef<[u8]>>(
        self,
        sweep: &mut Sweep,
        stored: &[(B, B)],
        now: Millis,
        is_deleted: IsDeleted<'_>,
    ) -> SweepStep {
        let Sweep { cursor, next_expiry } = sweep;
        let mut step = SweepStep::default();
        let mut has_room_after = |row: &ChannelRow| {
            let (purge, expiry) = self.examine(row, now, is_deleted).unwrap_or_default();
            *next_expiry = next_expiry.iter().copied().chain(expiry).min();
            step.cost += ROW_COST + row.extra_bytes() + purge.as_ref().map_or(0, |_| PURGE_COST);
            step.purges.extend(purge);
            step.cost < STEP_COST
        };

        let rows = self.channels;
        *cursor = match *cursor {
            Cursor::Resident(after) => match rows.resident_after(after).find(|(_, row)| !has_room_after(row)) {
                Some((id, _)) => Cursor::Resident(Some(*id)),
                None if rows.has_evicted() => Cursor::Stored(vec![PageKey::LINES_TAG]),
                None => Cursor::Done,
            },
            Cursor::Stored(_) | Cursor::Done => {
                let mut next = Cursor::Done;
                for (key, page) in stored {
                    let Ok(PageKey::Lines(id)) = PageKey::from_bytes(key.as_ref()) else { break };
                    next = Cursor::Stored(key.as_ref().to_vec());

                    // A resident row may be newer than its page. A malformed page is reported when it is loaded.
                    let decoded = || ChannelRow::from_page(id, page.as_ref()).unwrap_or_default();
                    let has_room = match rows.peek(&id) {
                        Some(row) => has_room_after(row),
                        None => has_room_after(&decoded()),
                    };
                    if !has_room {
                        break;
                    }
                }
                next
            }
        };
        step
    }

    /// The purge that `row` needs, and the expiry of its oldest line after that.
    fn examine(
        self,
        row: &ChannelRow,
        now: Millis,
        is_deleted: IsDeleted<'_>,
    ) -> Option<(Option<Purge>, Option<Millis>)> {
        let (&channel, rules) = self.declaration(row)?;
        let (through, kept) = row.kept(rules, self.moment(now));
        let mut kept = kept.peekable();
        let expiry = kept.peek().and_then(|oldest| oldest.expiry(rules, self.journal.ticks()));

        let hidden = kept.filter(|entry| entry.value.is_some() && entry.player.is_some_and(is_deleted));
        let hidden: Vec<u64> = hidden.map(|entry| entry.stamp.number).collect();
        let is_needed = through > row.dropped() || !hidden.is_empty();
        Some((is_needed.then_some(Purge { channel, through, hidden }), expiry))
    }
}
