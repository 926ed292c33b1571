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
use wire::vitals::{Service, ServiceReport};

const MARKER_INTERVAL: Duration = Duration::from_mins(10);
/// A service is down after this long without a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(6);

#[derive(Debug)]
pub struct Services {
    data: PathBuf,
    expected: BTreeMap<Service, Expected>,
}

#[derive(Debug, Default)]
struct Expected {
    heartbeat: Option<Heartbeat>,
    marker_due: Mono,
}

#[derive(Debug)]
struct Heartbeat {
    at: Mono,
    conn: ConnId,
    report: ServiceReport,
}

impl Expected {
    fn alive(&self, now: Mono) -> Option<&Heartbeat> {
        self.heartbeat.as_ref().filter(|last| now.since(last.at) < micros(HEARTBEAT_TIMEOUT))
    }
}

fn marker(data: &Path, service: Service) -> PathBuf {
    data.join(service.word().to_uppercase())
}

impl Services {
    pub fn open(data: &Path) -> Self {
        let marked = Service::ALL.into_iter().filter(|service| marker(data, *service).exists());
        Self { data: data.to_owned(), expected: marked.map(|service| (service, Expected::default())).collect() }
    }

    /// Whether the history service's hold on the log would still be in force.
    pub fn has_recent_history(&self) -> bool {
        let modified = marker(&self.data, Service::History).metadata().and_then(|file| file.modified());
        modified.is_ok_and(|time| time.elapsed().unwrap_or_default() < Duration::from_millis(HOLD_MS))
    }

    pub fn heartbeat(&mut self, now: Mono, conn: ConnId, service: Service, report: ServiceReport) {
        // Of two archivers with different targets, the healthy one must not hide the other.
        let expected = self.expected.entry(service).or_default();
        if expected.alive(now).is_none_or(|last| last.conn == conn || last.report == ServiceReport::default()) {
            expected.heartbeat = Some(Heartbeat { at: now, conn, report });
        }

        if now >= expected.marker_due {
            expected.marker_due = now.plus(micros(MARKER_INTERVAL));
            self.update_marker(service, |path| storage::replace_durably(path, b"This service follows the node.\n"));
        }
    }

    pub fn retire(&mut self, service: Service) {
        if self.expected.remove(&service).is_some() {
            self.update_marker(service, |path| std::fs::remove_file(path));
        }
    }

    /// The expected services, each with its report unless it is down.
    pub fn reports(&self, now: Mono) -> BTreeMap<Service, Option<ServiceReport>> {
        self.expected.iter().map(|(service, it)| (*service, it.alive(now).map(|last| last.report.clone()))).collect()
    }

    /// A failure costs at most a warning or a gap in the feed, so it does not stop the node.
    fn update_marker(&self, service: Service, update: fn(&Path) -> std::io::Result<()>) {
        let path = marker(&self.data, service);
        tokio::task::spawn_blocking(move || {
            if let Err(error) = update(&path) {
                tracing::warn!(%error, file = %path.display(), "cannot update a service's marker");
            }
        });
    }
}
