//! The formats that only the gateway speaks. Those shared with the command line are in the `json` crate.
//!
//! | module | contents |
//! |---|---|
//! | `messages` | WebSocket messages |
//! | `problem` | error responses (RFC 9457) |

pub mod messages;
pub mod problem;
#[cfg(test)]
mod vectors;
