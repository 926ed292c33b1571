//! Compares the memory of the process with its limit. It goes by what the kernel charges, because that is what gets a process killed.

use crate::telemetry::process;
use auth::Gate;
use gateway::shares::Scarcity;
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
    limit: u64,
    pressure: MemoryPressure,
}

impl MemoryGuard {
    /// Measures the process, and tells its gateway.
    pub(crate) fn check(&mut self, limit: usize, gate: &Gate, scarcity: &Scarcity) -> MemoryPressure {
        self.observe(process::anonymous_bytes(), limit as u64);
        scarcity.set_memory_short(
            self.pressure >= MemoryPressure::High || gate.access_bytes() > limit / ACCESS_LIST_DIVISOR,
        );
        self.pressure
    }

    /// Measures a process that has nothing to refuse. Returns the cause of its [`ProcessFault::MemoryHigh`], if memory is short.
    pub fn warning(&mut self, limit: usize) -> Option<String> {
        self.observe(process::anonymous_bytes(), limit as u64);
        (self.pressure >= MemoryPressure::High).then(|| self.cause(HIGH_PERCENT))
    }

    fn cause(&self, percent: u64) -> String {
        format!("it has reached {percent} % of {} MiB", self.limit >> 20)
    }

    fn observe(&mut self, used: u64, limit: u64) {
        let percent = used.saturating_mul(100) / limit.max(1);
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
        *self = Self { limit, pressure };
    }

    /// What the process should report about shortages.
    pub(crate) fn faults(&self, scarcity: &Scarcity) -> impl Iterator<Item = (ProcessFault, String)> + use<> {
        let memory = match self.pressure {
            MemoryPressure::Normal => None,
            MemoryPressure::High => Some((ProcessFault::MemoryHigh, HIGH_PERCENT)),
            MemoryPressure::Full => Some((ProcessFault::MemoryFull, FULL_PERCENT)),
        };
        let memory = memory.map(|(fault, percent)| (fault, self.cause(percent)));
        memory.into_iter().chain(scarcity.heavy_callers.summary().map(|callers| (ProcessFault::HeavyCallers, callers)))
    }

    /// The account of a process that has a gateway, and these further `kinds`.
    pub(crate) fn report(
        &self,
        gate: &Gate,
        scarcity: &Scarcity,
        kinds: impl IntoIterator<Item = (&'static str, usize)>,
    ) -> MemoryReport {
        let mut report =
            MemoryReport { limit: self.limit, used: process::anonymous_bytes(), ..MemoryReport::default() };
        for (kind, bytes) in kinds.into_iter().chain(scarcity.memory()).chain([("access", gate.access_bytes())]) {
            *report.kinds.entry(kind.to_owned()).or_default() += bytes as u64;
        }
        report
    }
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
        guard.observe(used, 100);
        guard.pressure
    });
    assert_eq!(pressures, [Normal, High, High, Full, Full, High, High, Normal]);
}
