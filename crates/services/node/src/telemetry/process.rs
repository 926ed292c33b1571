//! The process's CPU time and resident memory, read from `/proc`, and the lines that its log has dropped.

use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};

/// It is global, like the log, which is older than any node of the process.
static DROPPED_LOG_LINES: AtomicU64 = AtomicU64::new(0);

/// Counts a line that the process could not log.
pub fn count_dropped_log_line() {
    DROPPED_LOG_LINES.fetch_add(1, Ordering::Relaxed);
}

/// Writes their number to the current recorder.
pub(super) fn set_dropped_log_lines() {
    metrics::counter!("icefarm_log_lines_dropped_total").absolute(DROPPED_LOG_LINES.load(Ordering::Relaxed));
}

/// The resources that the process has used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// CPU time, user and system, in milliseconds.
    pub cpu_ms: u64,
    /// Resident memory.
    pub resident_bytes: u64,
}

/// The present usage; zeros if there is no `/proc`.
pub fn usage() -> Usage {
    let cpu_ms = fs::read_to_string("/proc/self/stat").ok().and_then(|text| cpu_ms(&text)).unwrap_or(0);
    Usage { cpu_ms, resident_bytes: memory_guard::resident_bytes() }
}

/// The CPU time in Prometheus' text format. It is rendered here because the recorder's counters hold only whole numbers.
pub fn render_cpu(usage: Usage) -> String {
    const NAME: &str = "process_cpu_seconds_total";
    let seconds = super::float(usage.cpu_ms) / 1e3;
    format!("# HELP {NAME} CPU time used, user and system\n# TYPE {NAME} counter\n{NAME} {seconds}\n\n")
}

fn cpu_ms(stat: &str) -> Option<u64> {
    // The program's name is in parentheses and may contain anything; the numbers follow the last closing one.
    let (_, numbers) = stat.rsplit_once(") ")?;
    let ticks = |index| numbers.split(' ').nth(index)?.parse::<u64>().ok();
    Some((ticks(11)? + ticks(12)?) * 1_000 / rustix::param::clock_ticks_per_second())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_used_something() {
        let usage = usage();
        assert!(usage.resident_bytes > 1 << 20, "{usage:?}");
    }

    #[test]
    fn the_programs_name_may_hold_anything() {
        let ticks = rustix::param::clock_ticks_per_second();
        let stat = "7 (a) b (c) S 1 7 7 0 -1 4194560 100 0 0 0 30 20 0 0 20 0 1 0 5 6 7";
        assert_eq!(cpu_ms(stat), Some(50_000 / ticks));
        assert_eq!(cpu_ms("7 (a"), None);
    }
}
