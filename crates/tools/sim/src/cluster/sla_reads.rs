//! Players who read under SLAs.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::{Operation, Pending};
use client_proto::{Details, Read, Success};
use world::Rect;

/// The probability that a player also reads under an SLA when it acts.
const READ_PPM: u32 = 400_000;
/// The latencies range from those of a local network to those between regions, so that every rank is met in some runs.
const SLAS: [&str; 3] = [
    "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2",
    "strong@1ms=1,session@100ms=0.6,eventual@300ms=0.1",
    "bounded:100@5ms=1,strong@400ms=0.5",
];

impl Cluster {
    /// Now and then enqueues a read under an SLA.
    pub(super) fn play_sla_read(&mut self, number: PlayerNo) {
        if self.random.chance(READ_PPM) {
            let (field, sla) = (*self.random.pick(&self.hot), *self.random.pick(&SLAS));
            let area = Rect::new(field, 80, 8).ok().filter(|_| self.random.chance(250_000));
            self.enqueue_op(number, Operation::SlaRead(area.map_or(Read::Field(field), Read::View), sla), None);
        }
    }

    /// Checks the rank of a read under an SLA, and turns it into a read at its receipts' level, so that the checks of that level follow.
    pub(super) fn check_sla_read(&mut self, pending: &mut Pending, success: &Success, details: &Details) {
        let Operation::SlaRead(read, _) = pending.operation else { return };
        let (result, receipts) = (details.sla.as_deref(), success.receipts());
        self.oracle.on_sla_read(self.now, &pending.invocation, result, receipts);
        match result.and_then(|result| result.rank) {
            Some(1) => self.stats.first_ranks += 1,
            _ => self.stats.lower_ranks += 1,
        }
        if let Some(receipt) = receipts.first() {
            pending.operation = Operation::Read(read, receipt.level, None);
        }
    }
}
