//! The tests with real clusters that a plain `cargo test` runs. They play each main feature, and are quick even on unoptimized nodes. All
//! others belong in `cluster`.
//!
//! | module | what it tests |
//! |---|---|
//! | `uproot` | claims and farming: one verb through every interface |
//! | `trades` | offers and purchases between players |
//! | `accounts` | players who return, and operators who sign in, drain a node, split and merge |
//! | `views` | viewers see changes over a WebSocket, also after their node is killed |
//! | `documents` | permissions, versions and limits; push, events and exports; a backup and its restore |
//! | `calls` | changes, calls and guards, and what a token may not do over QUIC |
//! | `channels` | posts, followers, reports and removals |
//! | `history` | events, rankings and inboxes; who may read them; the service and all nodes are killed |

mod accounts;
mod calls;
mod channels;
mod documents;
mod history;
mod trades;
mod uproot;
mod views;

/// The `nth` field of a row of claimable land.
fn field(nth: u32) -> (u32, u32) {
    (30_930 + nth, 8_190)
}
