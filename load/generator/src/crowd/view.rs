//! Views: what a screen of 1,280 by 720 pixels shows, and single blocks.

use world::FieldId;
use world::grid::{CHUNK, CHUNKS};

/// The level at which the world is one block.
pub const WORLD_LEVEL: u8 = 7;
/// The level at which the page looks for settlements.
pub const DISTRICT_LEVEL: u8 = 4;
/// The fields around a screen of this size whose changes the page wants at once.
const MARGIN: u32 = 4;

/// A rectangle of cells of one level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    pub level: u8,
    pub x: u32,
    pub y: u32,
    pub w: u32,
    pub h: u32,
}

impl View {
    /// The screen around a field, at 28 pixels for a field. A Full HD screen shows about as much when the page opens.
    pub fn near(field: (u32, u32)) -> Self {
        Self::around(field, 0, 47, 25)
    }

    /// The same at one pixel for a field.
    pub fn afar(field: (u32, u32)) -> Self {
        Self::around(field, 1, 321, 168)
    }

    /// The screen when it is zoomed out as far as it goes.
    pub fn world() -> Self {
        let cells = (CHUNKS * CHUNK).div_ceil(cell_side(6));
        Self { level: 6, x: 0, y: 0, w: cells, h: cells }
    }

    /// The block of this level that has a field.
    pub fn block(level: u8, (x, y): (u32, u32)) -> Self {
        let corner = |field| field / cell_side(level) / CHUNK * CHUNK;
        Self { level, x: corner(x), y: corner(y), w: CHUNK, h: CHUNK }
    }

    /// The columns and rows of the blocks that it touches.
    pub fn blocks(self) -> impl Iterator<Item = (u32, u32)> {
        let span = |from, cells| from / CHUNK..=(from + cells - 1) / CHUNK;
        span(self.y, self.h).flat_map(move |by| span(self.x, self.w).map(move |bx| (bx, by)))
    }

    /// Whether it touches this block.
    pub fn shows(self, level: u8, block: (u32, u32)) -> bool {
        self.level == level && self.blocks().any(|shown| shown == block)
    }

    pub fn contains(self, field: FieldId) -> bool {
        let Self { level, x, y, w, h } = self;
        level == 0 && (x..x + w).contains(&field.x()) && (y..y + h).contains(&field.y())
    }

    /// Adds the margin to a view of fields, as far as that adds no block.
    pub fn with_margin(self) -> Self {
        if self.level > 0 {
            return self;
        }

        let start = |at: u32| at - MARGIN.min(at % CHUNK);
        let end = |at: u32| (at + MARGIN).min(at.next_multiple_of(CHUNK));
        let x = start(self.x);
        let y = start(self.y);
        Self { level: 0, x, y, w: end(self.x + self.w) - x, h: end(self.y + self.h) - y }
    }

    fn around((x, y): (u32, u32), level: u8, w: u32, h: u32) -> Self {
        let side = cell_side(level);
        Self { level, x: (x / side).saturating_sub(w / 2), y: (y / side).saturating_sub(h / 2), w, h }
    }
}

/// The fields along each side of a cell.
fn cell_side(level: u8) -> u32 {
    1 << (2 * level)
}
