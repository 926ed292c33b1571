//! Every delay by which messages share a packet, a sync or a wake-up. `docs/internals/pacing.md` explains how they fit together.
//!
//! These values only delay messages, so no guarantee depends on them.
//!
//! | module | content |
//! |---|---|
//! | `grid` | moments of the wall clock at which all processes send |
//! | `delays` | the constants |
//! | `batcher` | how long a gateway's requests wait |
//! | `budget` | whether a node is busy enough to wait at all |

mod batcher;
mod budget;
mod delays;
mod grid;

pub use batcher::{Batcher, grid_for};
pub use budget::Budget;
pub use delays::*;
pub use grid::Grid;
