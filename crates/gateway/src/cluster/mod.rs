//! The gateway as a client of its cluster.
//!
//! | module | contents |
//! |---|---|
//! | `link` | the SDK client, which connects in the background |
//! | `commands` | parses and submits commands |
//! | `idempotency` | maps idempotency keys to request numbers, and detects their reuse |
//! | `peer_gateways` | the addresses of the other gateways |

pub mod commands;
pub mod idempotency;
pub mod link;
pub mod peer_gateways;
