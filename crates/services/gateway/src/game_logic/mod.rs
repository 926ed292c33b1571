//! Calls and guards, which a studio's [own server](crate::game_server) answers. `docs/game-logic.md` has the messages.
//!
//! | module | content |
//! |---|---|
//! | `calls` | asks the server, and logs its answer in the caller's shard |
//! | `guards` | asks the server, and sends its verdict with the command |
//! | `submitter` | binds an HTTP request's idempotency key, and submits its commands |
//! | `declarations` | finds the collection or the channel that a client names |

pub mod calls;
pub mod declarations;
pub mod guards;
pub mod submitter;
