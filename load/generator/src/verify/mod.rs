//! Verifies the cluster's answers: receipts, the linearizability of contested fields, and the conservation of acorns.

mod histories;
mod receipts;
mod wallets;

pub use histories::{Histories, Invocation};
pub use receipts::{Age, Receipts};
pub use wallets::check_wallets;

/// A time of the run, as the checker counts it.
fn at(time: std::time::Duration) -> checker::At {
    checker::At(u64::try_from(time.as_micros()).unwrap_or(u64::MAX))
}
