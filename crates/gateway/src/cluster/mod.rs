//! The gateway as a client of its cluster.

pub mod accounts;
pub mod auditor;
pub mod commands;
pub mod idempotency;
pub mod link;
pub mod peer_gateways;
pub mod reads;
