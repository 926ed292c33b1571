//! The gateway as a client of its cluster.

pub mod accounts;
pub mod commands;
pub mod idempotency;
pub mod link;
pub mod peer_gateways;
