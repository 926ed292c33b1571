//! The SDK against nodes that the test simulates, over real QUIC.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod bulk;
mod calls;
mod connections;
mod large_clusters;
mod nodes;
mod profiles;
