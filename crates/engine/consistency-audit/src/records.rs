//! The auditor's findings, and a bounded window of the recent ones.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;
use wire::Receipt;
use wire::audit::{Alarm, AuditReport, AuditedAnswer, AuditedLevel, RegionPair};

/// The most findings per row of a report.
const MAX_PER_ROW: usize = 512;
/// Older findings are not reported, except for alarms.
const MAX_AGE: Duration = Duration::from_mins(10);
const MAX_ALARMS: usize = 16;

/// One result of the audit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// A read was answered, or was not.
    Read(ReadFinding),
    /// A replica showed a write after this long, or not in time.
    Convergence(RegionPair, Option<Duration>),
    /// An answer was older than its receipt allows.
    FalseReceipt(Alarm),
}

/// See [`Finding::Read`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadFinding {
    /// The read's level.
    pub level: AuditedLevel,
    /// The regions of the reader and of the leader.
    pub regions: RegionPair,
    /// When the read was sent, on the auditor's clock.
    pub sent: Duration,
    /// The audit of its answer, and the receipt.
    pub answer: Option<(AuditedAnswer, Receipt)>,
}

type Window<T> = VecDeque<(Duration, T)>;

#[derive(Debug, Default)]
pub(crate) struct Records {
    reads: BTreeMap<(AuditedLevel, RegionPair), Window<Option<AuditedAnswer>>>,
    convergence: BTreeMap<RegionPair, Window<Option<u32>>>,
    false_receipts: u64,
    alarms: VecDeque<Alarm>,
}

impl Records {
    pub fn add(&mut self, now: Duration, finding: Finding) {
        match finding {
            Finding::Read(ReadFinding { level, regions, answer, .. }) => {
                push(
                    self.reads.entry((level, regions)).or_default(),
                    MAX_PER_ROW,
                    (now, answer.map(|(answer, _)| answer)),
                );
            }
            Finding::Convergence(regions, time) => {
                push(self.convergence.entry(regions).or_default(), MAX_PER_ROW, (now, time.map(micros)));
            }
            Finding::FalseReceipt(alarm) => {
                self.false_receipts += 1;
                push(&mut self.alarms, MAX_ALARMS, alarm);
            }
        }
    }

    pub fn report(&self, now: Duration) -> AuditReport {
        AuditReport {
            reads: recent(&self.reads, now),
            convergence: recent(&self.convergence, now),
            false_receipts: self.false_receipts,
            alarms: self.alarms.iter().copied().collect(),
        }
    }
}

fn push<T>(window: &mut VecDeque<T>, limit: usize, value: T) {
    if window.len() == limit {
        window.pop_front();
    }
    window.push_back(value);
}

fn recent<K: Clone + Ord, T: Copy>(rows: &BTreeMap<K, Window<T>>, now: Duration) -> BTreeMap<K, Vec<T>> {
    let of_row = |window: &Window<T>| {
        window.iter().filter(|(at, _)| now.saturating_sub(*at) <= MAX_AGE).map(|(_, value)| *value).collect()
    };
    rows.iter()
        .map(|(key, window)| (key.clone(), of_row(window)))
        .filter(|(_, values): &(K, Vec<T>)| !values.is_empty())
        .collect()
}

pub(crate) fn micros(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_has_a_bounded_number_of_recent_findings_including_time_outs() {
        let (mut records, regions) = (Records::default(), RegionPair { region: "a".into(), leader: "b".into() });
        for _ in 0..2 * MAX_PER_ROW {
            records.add(Duration::ZERO, Finding::Convergence(regions.clone(), None));
        }
        assert_eq!(records.report(MAX_AGE).convergence[&regions], [None; MAX_PER_ROW]);
        assert_eq!(records.report(2 * MAX_AGE), AuditReport::default());
    }
}
