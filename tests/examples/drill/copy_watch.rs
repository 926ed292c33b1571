//! A thread that lists the shards while replicas move. A copy may be missing for less time than one command of the operator takes.

use crate::copies::{self, Shards};
use crate::site::Site;
use std::collections::BTreeSet;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

const REPORT_INTERVAL: Duration = Duration::from_millis(100);

/// The thread ends when this is dropped.
pub struct CopyWatch {
    before: Shards,
    reports: mpsc::Receiver<Shards>,
    /// The shards that lacked a copy in the last report.
    suspects: BTreeSet<u64>,
    _stop: mpsc::Sender<()>,
}

impl CopyWatch {
    pub fn start(site: &Site, before: Shards) -> Self {
        let (stop, stopped) = mpsc::channel();
        let (report, reports) = mpsc::channel();
        let cli = site.cli().clone();
        let earlier = before.clone();

        std::thread::spawn(move || {
            while stopped.recv_timeout(REPORT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Ok(shards) = copies::read_since(&cli, &earlier) {
                    let _ = report.send(shards);
                }
            }
        });
        Self { before, reports, suspects: BTreeSet::new(), _stop: stop }
    }

    pub fn before(&self) -> &Shards {
        &self.before
    }

    /// Panics if a shard has had fewer copies than before.
    pub fn check(&mut self, site: &Site) {
        for (shard, copies) in self.reports.try_iter().flatten() {
            let Some(earlier) = self.before.get(&shard) else { continue };
            let Err(problem) = copies.check_kept(earlier, site) else {
                self.suspects.remove(&shard);
                continue;
            };

            // The nodes of one report answer at different times, so a successor's lag counts only if the next report confirms it.
            let lacks_successor =
                copies.members().count() < earlier.members().count() && copies.check_caught_up(earlier).is_ok();
            let is_confirmed = !self.suspects.insert(shard);
            assert!(
                !lacks_successor && !is_confirmed,
                "shard {shard}: {problem}: it had {earlier:?}, and has {copies:?}"
            );
        }
    }
}
