//! Checks the auditors' findings against the true times at which slots were acknowledged.

use super::{Oracle, at};
use crate::clock::{Micros, Time};
use crate::machine::Machine;
use checker::At;
use consistency_audit::{Finding, ReadFinding};
use host::Mono;
use wire::Receipt;
use wire::audit::Freshness;

impl Oracle {
    /// Checks a finding of the auditor on `machine`. An alarm is a violation too, because the receipts of a healthy run are true.
    pub fn on_finding(&mut self, time: Time, machine: &Machine, finding: &Finding) {
        let node = machine.id();
        match finding {
            Finding::Read(ReadFinding { sent, answer: Some((audited, receipt)), .. }) => {
                let sent = Mono(u64::try_from(sent.as_micros()).unwrap_or(u64::MAX));
                let is_true = match audited.freshness {
                    Freshness::Fresh => {
                        self.acknowledged.check(receipt.shard, receipt.slot, at(machine.when(sent))).is_ok()
                    }
                    Freshness::Stale(staleness_us) => self.was_stale(machine, receipt, sent, staleness_us),
                    Freshness::Undetermined => true,
                };
                if !is_true {
                    self.report(time, "audit", format!("the auditor of {node} is wrong about {finding:?}"));
                }
            }
            Finding::FalseReceipt(alarm) => {
                let is_true = self.was_stale(machine, &alarm.receipt, machine.now(time).mono, alarm.staleness_us);
                let property = if is_true { "alarm" } else { "audit" };
                self.report(time, property, format!("the auditor of {node} raises {alarm:?}"));
            }
            Finding::Read(_) | Finding::Convergence(..) => {}
        }
    }

    /// Whether the answer with `receipt` lacks a slot that was acknowledged at least this long before `moment`, by the machine's clock.
    fn was_stale(&self, machine: &Machine, receipt: &Receipt, moment: Mono, staleness_us: u32) -> bool {
        let since = self.acknowledged.missed(receipt.shard, receipt.slot, At(u64::MAX));
        since.is_some_and(|At(since)| machine.now(Time(Micros(since))).mono.plus(Micros(staleness_us.into())) <= moment)
    }
}
