//! The consistency audit: how often reads are stale, how long replicas take to converge, and whether receipts are true.
//!
//! A node samples its live requests ([`wire::audit::Sample`]), and its [`Auditor`] measures each sample with reads of its own, so no
//! player waits for the audit. All times are on the auditor's one monotonic clock. The crate has no clock and no network: the gateway and
//! the simulator supply them as an [`Environment`].
//!
//! | module | content |
//! |---|---|
//! | `timeline` | which slots are known to have been acknowledged when, and what follows for an answer |
//! | `records` | the recent findings, for reports |
//! | `auditor` | the measurements |

mod auditor;
mod records;
mod timeline;

pub use auditor::{Auditor, Environment};
pub use records::{Finding, ReadFinding};
