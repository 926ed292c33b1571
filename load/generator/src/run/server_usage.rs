//! Computes the CPU time and log syncs of the servers during a run, across restarts.

use super::servers::Metrics;

/// What all servers together used in a period.
#[derive(Clone, Copy, Debug, Default)]
pub struct ServerUsage {
    /// CPU seconds.
    pub cpu_s: f64,
    /// Log syncs.
    pub syncs: f64,
}

impl ServerUsage {
    /// The share of one of several generators that share a run; all of them play the same number of players.
    #[must_use]
    pub fn shared_by(self, generators: u32) -> Self {
        let share = |all: f64| all / f64::from(generators);
        Self { cpu_s: share(self.cpu_s), syncs: share(self.syncs) }
    }
}

/// The last metrics of every process that was scraped, by server. A restarted node counts from zero, so only this remembers the usage
/// of its former process, up to the last scrape.
#[derive(Debug)]
pub struct ProcessHistory(Vec<Vec<Metrics>>);

impl ProcessHistory {
    /// An empty history of this many servers.
    pub fn new(servers: usize) -> Self {
        Self(vec![Vec::new(); servers])
    }

    /// Records a scrape. Scrapes may be recorded out of order.
    pub fn note(&mut self, all: &[Option<Metrics>]) {
        for (processes, metrics) in self.0.iter_mut().zip(all) {
            let Some(metrics) = metrics else { continue };
            match processes.iter_mut().rfind(|known| known.began.total_cmp(&metrics.began).is_eq()) {
                Some(known) if known.at > metrics.at => {}
                // A restarted container has the same process id, and only its counters show the restart.
                Some(known) if metrics.cpu_s >= known.cpu_s / 2.0 => *known = *metrics,
                _ => processes.push(*metrics),
            }
        }
    }

    /// The usage between two scrapes; `None` if a node was silent at either.
    pub fn between(mut self, first: &[Option<Metrics>], last: &[Option<Metrics>]) -> Option<ServerUsage> {
        self.note(first);
        self.note(last);
        let mut usage = ServerUsage::default();
        for (processes, (first, last)) in self.0.iter().zip(first.iter().zip(last)) {
            let (first, _) = (first.as_ref()?, last.as_ref()?);
            // Leave out processes that ended before the first scrape.
            for process in processes.iter().filter(|process| process.at >= first.at) {
                usage.cpu_s += process.cpu_s;
                usage.syncs += process.syncs;
            }
            usage.cpu_s -= first.cpu_s;
            usage.syncs -= first.syncs;
        }
        Some(usage)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::{Duration, Instant};

    #[test]
    fn generators_that_share_a_run_share_what_the_servers_used() {
        let now = Instant::now();
        let at = |cpu_s, syncs| vec![Some(Metrics { cpu_s, syncs, ..Metrics::nothing(now) }); 3];
        let usage =
            ProcessHistory::new(3).between(&at(1.0, 10.0), &at(3.0, 50.0)).expect("all were scraped").shared_by(2);
        assert_eq!((usage.cpu_s, usage.syncs), (3.0, 60.0));
    }

    #[test]
    fn a_restart_under_the_same_process_id_is_recognized_by_the_cpu_time() {
        let begin = Instant::now();
        let look = |second, cpu_s| [Some(Metrics { cpu_s, ..Metrics::nothing(begin + Duration::from_secs(second)) })];
        let mut processes_seen = ProcessHistory::new(1);
        processes_seen.note(&look(2, 52.0));
        processes_seen.note(&look(4, 1.0));
        assert_eq!(processes_seen.between(&look(0, 50.0), &look(6, 3.0)).map(|usage| usage.cpu_s), Some(5.0));
    }

    #[test]
    fn what_a_node_used_before_it_was_started_again_counts() {
        let begin = Instant::now();
        let look = |second: u64, began: f64, cpu_s: f64| {
            let at = begin + Duration::from_secs(second);
            [Some(Metrics { began, cpu_s, syncs: cpu_s * 10.0, ..Metrics::nothing(at) })]
        };
        let mut processes_seen = ProcessHistory::new(1);
        // A process that ended in the warm-up, one that was killed in the fourth second, and one that has used more than that since.
        for look in [look(0, 100.0, 50.0), look(1, 101.0, 1.0), look(4, 101.0, 4.0), [None], look(6, 106.0, 2.0)] {
            processes_seen.note(&look);
        }
        let usage = processes_seen.between(&look(2, 101.0, 2.0), &look(9, 106.0, 5.0)).expect("it was scraped");
        assert_eq!((usage.cpu_s, usage.syncs), (7.0, 70.0));
        assert!(
            ProcessHistory::new(1).between(&look(2, 101.0, 2.0), &[None]).is_none(),
            "its usage is unknown without a final scrape"
        );
    }
}
