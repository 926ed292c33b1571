//! Checks that the rank which a read under an SLA reports is the best that its receipts and its true duration meet.

use super::{Invocation, Oracle};
use crate::clock::Time;
use client_proto::SlaResult;
use std::time::Duration;
use wire::{Level, Rank, Receipt};

impl Oracle {
    /// Checks a read under an SLA that was answered with `receipts`.
    pub fn on_sla_read(
        &mut self,
        time: Time,
        invocation: &Invocation,
        result: Option<&SlaResult>,
        receipts: &[Receipt],
    ) {
        let elapsed = Duration::from_micros(time.since(invocation.at).0);
        let is_met = |rank: &Rank| elapsed <= rank.latency() && receipts.iter().all(|it| provides(it, rank.level()));
        let is_true = |result: &SlaResult| {
            result.sla.ranks().iter().position(is_met).is_some_and(|best| result.rank == Some(best + 1))
        };
        if !result.is_some_and(is_true) {
            self.report(time, "SLAs", format!("a read that took {elapsed:?} reports {result:?} for {receipts:?}"));
        }
    }
}

/// Whether a receipt gives the guarantee of `level`. It does not use `Rank::accepts`, which is under test.
fn provides(receipt: &Receipt, level: Level) -> bool {
    receipt.level == Level::Strong
        || match level {
            Level::Strong => false,
            Level::Bounded(most) => {
                matches!(receipt.level, Level::Bounded(_)) && receipt.bound_ms.is_some_and(|bound| bound <= most)
            }
            Level::Session => receipt.level == Level::Session,
            Level::Eventual => true,
        }
}
