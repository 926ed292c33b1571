//! Holds back the changes outside a viewer's screen.
//!
//! Such a frame enters the viewer's mailbox like any other, but does not wake the session. It leaves with the next message. The frames'
//! order stays, and with it the meaning of every cursor and every staleness bound.

use super::{HubState, TICK, Viewer, ViewerId};
use shares::CallerId;
use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::time::Duration;
use world::grid::CHUNK;
use world::{Block, FieldId, PlayerName};

/// How many ticks a frame is held. One is spared, because ticks may be late.
#[expect(clippy::cast_possible_truncation, reason = "a few dozen")]
pub(super) const HOLD_TICKS: u64 =
    (Duration::from_millis(pacing::OFF_SCREEN_MS).as_millis() / TICK.as_millis()) as u64 - 1;

/// The fields whose changes a viewer needs at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Screen {
    /// Their x coordinates.
    pub columns: Range<u32>,
    /// Their y coordinates.
    pub rows: Range<u32>,
}

/// Where a scene has changed since the last flush.
#[derive(Debug)]
pub(super) struct Changes {
    /// A bit for each field of the chunk.
    rows: Box<[u64; CHUNK as usize]>,
    owners: BTreeSet<PlayerName>,
}

impl Default for Changes {
    fn default() -> Self {
        Self { rows: Box::new([0; _]), owners: BTreeSet::new() }
    }
}

impl Changes {
    pub fn everywhere() -> Self {
        Self { rows: Box::new([u64::MAX; _]), owners: BTreeSet::new() }
    }

    pub fn add(&mut self, field: FieldId, owner: Option<PlayerName>) {
        self.rows[(field.y() % CHUNK) as usize] |= 1 << (field.x() % CHUNK);
        self.owners.extend(owner);
    }

    /// Whether these changes of `block` concern neither the viewer's screen nor the land of its player.
    pub fn can_wait(&self, block: Block, viewer: &Viewer) -> bool {
        let Some(screen) = &viewer.screen else { return false };
        if matches!(&viewer.caller, CallerId::Player(player) if self.owners.contains(player)) {
            return false;
        }

        let columns = within_block(&screen.columns, block.bx());
        let mask = u64::MAX.unbounded_shl(columns.start) & !u64::MAX.unbounded_shl(columns.end);
        within_block(&screen.rows, block.by()).all(|row| self.rows[row as usize] & mask == 0)
    }
}

/// The part of `range` in the block with this column or row, relative to that block.
fn within_block(range: &Range<u32>, block: u32) -> Range<u32> {
    let relative = |at: u32| at.saturating_sub(block * CHUNK).min(CHUNK);
    relative(range.start)..relative(range.end)
}

/// The ticks at which mailboxes began to hold frames, in order. A viewer has at most one entry for each of the last [`HOLD_TICKS`].
pub(super) type Holds = VecDeque<(u64, ViewerId)>;

impl HubState {
    /// Sends the frames that no message has taken along in time.
    pub(super) fn end_overdue_holds(&mut self) {
        while let Some((since, id)) = self.holds.pop_front_if(|(since, _)| self.ticks - *since >= HOLD_TICKS) {
            // A later hold means that the mailbox was emptied in between.
            let Some(viewer) = self.viewers.get(&id).filter(|viewer| viewer.held_since == Some(since)) else {
                continue;
            };
            if viewer.mailbox.release(&mut self.wakers) {
                self.reports.expedite(id, &viewer.reporting);
            }
        }
    }
}
