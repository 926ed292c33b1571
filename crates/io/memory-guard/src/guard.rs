//! Compares the memory of the process, and of its control group, with their limits. It goes by what the kernel charges and cannot reclaim,
//! because that is what gets a process killed.

use crate::usage::{Usage, anonymous_bytes};
use auth::Gate;
use shares::Scarcity;
use wire::memory::{MemoryPressure, MemoryReport};
use wire::processes::ProcessFault;

/// The rest is for the file cache, for checkpoints and snapshots, and for those who play on.
const HIGH_PERCENT: u64 = 70;
const FULL_PERCENT: u64 = 80;
/// A pressure ends this far below the mark at which it has begun.
const HYSTERESIS_PERCENT: u64 = 5;
/// Every process has the access list, so further machines do not help. It counts as short once it takes this part of the limit.
const ACCESS_LIST_DIVISOR: usize = 32;

/// The memory pressure of this process.
#[derive(Debug, Default)]
pub struct MemoryGuard {
    usage: Usage,
    pressure: MemoryPressure,
}

impl MemoryGuard {
    /// Measures the process, and tells its gateway.
    pub fn check(&mut self, limit: usize, gate: &Gate, scarcity: &Scarcity) -> MemoryPressure {
        self.measure(scarcity.socket_buffer_bytes(), limit);
        scarcity.set_memory_short(
            self.pressure >= MemoryPressure::High || gate.access_bytes() > limit / ACCESS_LIST_DIVISOR,
        );
        self.pressure
    }

    /// Measures a process that has nothing to refuse. Returns the cause of its [`ProcessFault::MemoryHigh`], if memory is short.
    pub fn warning(&mut self, limit: usize) -> Option<String> {
        self.measure(0, limit);
        (self.pressure >= MemoryPressure::High).then(|| self.cause(HIGH_PERCENT))
    }

    fn cause(&self, percent: u64) -> String {
        format!("it has reached {percent} % of {} MiB", self.usage.limit >> 20)
    }

    fn measure(&mut self, socket_buffers: usize, limit: usize) {
        let own = Usage { used: anonymous_bytes() + socket_buffers as u64, limit: limit as u64 };
        self.observe(decisive(own, Usage::of_fullest_group()));
    }

    fn observe(&mut self, usage: Usage) {
        let Usage { used, limit } = usage;
        let percent = usage.percent();
        let is_reached = |&(pressure, mark): &(MemoryPressure, u64)| {
            percent >= if self.pressure >= pressure { mark - HYSTERESIS_PERCENT } else { mark }
        };
        let marks = [(MemoryPressure::Full, FULL_PERCENT), (MemoryPressure::High, HIGH_PERCENT)];
        let pressure = marks.into_iter().find(is_reached).map_or(MemoryPressure::Normal, |(pressure, _)| pressure);

        if pressure > self.pressure {
            tracing::warn!(?pressure, used_mib = used >> 20, limit_mib = limit >> 20, "memory is short");
        } else if pressure < self.pressure {
            tracing::info!(?pressure, used_mib = used >> 20, limit_mib = limit >> 20, "memory has been freed");
        }
        *self = Self { usage, pressure };
    }

    /// What the process should report about shortages.
    pub fn faults(&self, scarcity: &Scarcity) -> impl Iterator<Item = (ProcessFault, String)> + use<> {
        let memory = match self.pressure {
            MemoryPressure::Normal => None,
            MemoryPressure::High => Some((ProcessFault::MemoryHigh, HIGH_PERCENT)),
            MemoryPressure::Full => Some((ProcessFault::MemoryFull, FULL_PERCENT)),
        };
        let memory = memory.map(|(fault, percent)| (fault, self.cause(percent)));
        memory.into_iter().chain(scarcity.heavy_callers.summary().map(|callers| (ProcessFault::HeavyCallers, callers)))
    }

    /// The account of a process that has a gateway, and these further `kinds`.
    pub fn report(
        &self,
        gate: &Gate,
        scarcity: &Scarcity,
        kinds: impl IntoIterator<Item = (&'static str, usize)>,
    ) -> MemoryReport {
        let mut report = MemoryReport { limit: self.usage.limit, used: self.usage.used, ..MemoryReport::default() };
        for (kind, bytes) in kinds.into_iter().chain(scarcity.memory()).chain([("access", gate.access_bytes())]) {
            *report.kinds.entry(kind.to_owned()).or_default() += bytes as u64;
        }
        report
    }
}

/// The fuller of the two. A group with another limit is shared, and says nothing about this process until it nears the marks.
fn decisive(own: Usage, group: Option<Usage>) -> Usage {
    let Some(group) = group else { return own };
    let is_relevant = group.limit == own.limit || group.percent() >= HIGH_PERCENT - HYSTERESIS_PERCENT;
    if is_relevant && group.percent() > own.percent() { group } else { own }
}

#[test]
fn a_fuller_group_counts_if_it_has_the_same_limit_or_nears_the_marks() {
    let own = Usage { used: 32, limit: 100 };
    let counts = |used, limit| decisive(own, Some(Usage { used, limit })) != own;
    assert!(counts(40, 100) && counts(910, 1_000));
    assert!(!counts(20, 100) && !counts(500, 1_000));
}

#[test]
fn a_process_without_refusals_warns_until_it_has_room() {
    let mut guard = MemoryGuard::default();
    assert!(guard.warning(1).is_some_and(|cause| cause.contains("70 %")));
    assert_eq!(guard.warning(usize::MAX), None);
}

#[test]
fn the_warning_precedes_the_refusal_and_neither_flaps() {
    use MemoryPressure::{Full, High, Normal};

    let mut guard = MemoryGuard::default();
    let pressures = [69, 70, 79, 80, 75, 74, 65, 64].map(|used| {
        guard.observe(Usage { used, limit: 100 });
        guard.pressure
    });
    assert_eq!(pressures, [Normal, High, High, Full, Full, High, High, Normal]);
}
