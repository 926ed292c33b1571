//! The studio's own server, which answers calls and guards. `docs/game-logic.md` has the messages.
//!
//! | module | content |
//! |---|---|
//! | `transport` | signed requests, bounded in time, size and number |
//! | `calls` | asks the server, and logs its answer in the caller's shard |
//! | `guards` | asks the server, and sends its verdict with the command |

pub mod calls;
pub mod guards;
mod transport;

pub use transport::GameServer;
