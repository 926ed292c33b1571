//! What a leader writes to a shard's log.
//!
//! | module | content |
//! |---|---|
//! | `batch` | the format of a slot |
//! | `proposals` | the leader's queue, its batches in flight, and who waits for each item |
//! | `released` | the encoding of writes |
//! | `log_clock` | the timestamps of batches |

mod batch;
pub(crate) mod log_clock;
pub(crate) mod proposals;
mod released;

pub use batch::{Batch, Genesis, Item};
