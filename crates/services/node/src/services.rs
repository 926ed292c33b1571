//! Tracks the heartbeats of the archiver and of the history service.
//!
//! Each service that has run has a marker in the data directory, `ARCHIVER` or `HISTORY`. So a node that restarts still misses a service
//! that is down. Holds on the log are not durable, and the marker's modification time says whether the history service's would be in force.

use crate::clock::micros;
use host::Mono;
use shard::ConnId;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use wire::history::HOLD_MS;
use wire::vitals::{Service, ServiceCounts, ServiceReport};

const MARKER_INTERVAL: Duration = Duration::from_mins(10);
/// A service is down after this long without a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(6);

#[derive(Debug)]
pub struct Services {
    data: PathBuf,
    tracked: BTreeMap<Service, Tracked>,
}

#[derive(Debug, Default)]
struct Tracked {
    /// See [`ServiceCounts`]. The marker holds it.
    count: u64,
    heartbeat: Option<Heartbeat>,
    marker_due: Mono,
}

#[derive(Debug)]
struct Heartbeat {
    at: Mono,
    conn: ConnId,
    report: ServiceReport,
}

impl Tracked {
    fn is_expected(&self) -> bool {
        self.count % 2 == 1
    }

    fn alive(&self, now: Mono) -> Option<&Heartbeat> {
        self.heartbeat.as_ref().filter(|last| now.since(last.at) < micros(HEARTBEAT_TIMEOUT))
    }
}

fn marker(data: &Path, service: Service) -> PathBuf {
    data.join(service.word().to_uppercase())
}

impl Services {
    pub fn open(data: &Path) -> Self {
        let read = |service| {
            // The marker of version 0.3.0 holds a sentence.
            let count = std::fs::read_to_string(marker(data, service)).ok()?.trim().parse().unwrap_or(1);
            Some((service, Tracked { count, ..Tracked::default() }))
        };
        Self { data: data.to_owned(), tracked: Service::ALL.into_iter().filter_map(read).collect() }
    }

    /// Whether the history service's hold on the log would still be in force.
    pub fn has_recent_history(&self) -> bool {
        let modified = marker(&self.data, Service::History).metadata().and_then(|file| file.modified());
        self.tracked.get(&Service::History).is_some_and(Tracked::is_expected)
            && modified.is_ok_and(|time| time.elapsed().unwrap_or_default() < Duration::from_millis(HOLD_MS))
    }

    pub fn heartbeat(&mut self, now: Mono, conn: ConnId, service: Service, report: ServiceReport) {
        // Of two archivers with different targets, the healthy one must not hide the other.
        let tracked = self.tracked.entry(service).or_default();
        if tracked.alive(now).is_none_or(|last| last.conn == conn || last.report == ServiceReport::default()) {
            tracked.heartbeat = Some(Heartbeat { at: now, conn, report });
        }

        if now >= tracked.marker_due || !tracked.is_expected() {
            tracked.marker_due = now.plus(micros(MARKER_INTERVAL));
            let count = tracked.count | 1;
            self.store(service, count);
        }
    }

    pub fn retire(&mut self, service: Service) {
        if let Some(tracked) = self.tracked.get(&service).filter(|tracked| tracked.is_expected()) {
            self.store(service, tracked.count.saturating_add(1));
        }
    }

    pub fn counts(&self) -> ServiceCounts {
        self.tracked.iter().map(|(service, tracked)| (*service, tracked.count)).collect()
    }

    /// Adopts what other nodes know.
    pub fn merge(&mut self, counts: &ServiceCounts) {
        for (service, count) in counts {
            if self.tracked.get(service).is_none_or(|tracked| tracked.count < *count) {
                self.store(*service, *count);
            }
        }
    }

    /// The expected services, each with its report unless it is down.
    pub fn reports(&self, now: Mono) -> BTreeMap<Service, Option<ServiceReport>> {
        let expected = self.tracked.iter().filter(|(_, tracked)| tracked.is_expected());
        expected.map(|(service, it)| (*service, it.alive(now).map(|last| last.report.clone()))).collect()
    }

    /// A failed write costs at most a warning or a gap in the feed, so it does not stop the node.
    fn store(&mut self, service: Service, count: u64) {
        self.tracked.entry(service).or_default().count = count;
        let path = marker(&self.data, service);
        tokio::task::spawn_blocking(move || {
            if let Err(error) = storage::replace_durably(&path, format!("{count}\n").as_bytes()) {
                tracing::warn!(%error, file = %path.display(), "cannot write a service's marker");
            }
        });
    }
}
