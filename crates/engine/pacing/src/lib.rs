//! Every delay by which messages share a packet, a sync or a wake-up. `docs/internals/pacing.md` explains how they fit together.
//!
//! These values only delay messages, so no guarantee depends on them.
//!
//! | module | content |
//! |---|---|
//! | `grid` | moments of the wall clock at which all processes send |
//! | `delays` | the constants |
//! | `batcher` | how long a gateway's requests wait |

mod batcher;
mod delays;
mod grid;

pub use batcher::{Batcher, grid_for};
pub use delays::*;
pub use grid::Grid;
