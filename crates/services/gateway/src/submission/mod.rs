//! Submits players' commands. A studio's [own server](crate::game_server) may have to decide first; `docs/game-logic.md` has its messages.
//!
//! | module | content |
//! |---|---|
//! | `calls` | asks the server, and logs its answer in the caller's shard |
//! | `timers` | asks the server about due timers, and logs its answers |
//! | `guards` | asks the server, and sends its verdict with the command |
//! | `http_commands` | binds an HTTP request's idempotency key, and submits its commands |

pub mod calls;
pub mod guards;
pub mod http_commands;
pub mod timers;
