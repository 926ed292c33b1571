//! The file `HISTORY` in the data directory. Its modification time says when a history service last polled this node.
//!
//! Holds on the log are not durable. Without the marker, a node that restarts before the service would drop slots that the service lacks.

use crate::clock::micros;
use host::Mono;
use std::path::{Path, PathBuf};
use std::time::Duration;
use wire::history::HOLD_MS;

const RENEWAL_INTERVAL: Duration = Duration::from_mins(10);

#[derive(Debug)]
pub struct HistoryMarker {
    path: PathBuf,
    renew_at: Mono,
}

impl HistoryMarker {
    pub fn new(data: &Path) -> Self {
        Self { path: data.join("HISTORY"), renew_at: Mono(0) }
    }

    /// Whether the service's hold on the log would still be in force.
    pub fn is_recent(&self) -> bool {
        let modified = self.path.metadata().and_then(|file| file.modified());
        modified.is_ok_and(|time| time.elapsed().unwrap_or_default() < Duration::from_millis(HOLD_MS))
    }

    /// Notes that a service is polling. A failure costs at most a gap in the feed, so it does not stop the node.
    pub fn renew(&mut self, now: Mono) {
        if now >= self.renew_at {
            self.renew_at = now.plus(micros(RENEWAL_INTERVAL));
            let path = self.path.clone();
            tokio::task::spawn_blocking(move || {
                if let Err(error) = storage::replace_durably(&path, b"A history service follows this node.\n") {
                    tracing::warn!(%error, file = %path.display(), "cannot write the history marker");
                }
            });
        }
    }
}
