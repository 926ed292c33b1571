//! Submits jobs to the log and checkpoint threads, passes their results to the host, and watches for a full disk.

use super::Node;
use crate::clock::{self, micros};
use crate::error::NodeError;
use crate::log_thread::{LogDone, LogJob};
use crate::page_thread::{PageDone, PageJob};
use placement::Membership;
use std::time::Duration;
use wire::DiskState;

/// The interval between attempts to free space on a full disk.
const RECLAIM_INTERVAL: Duration = Duration::from_millis(200);

impl Node {
    /// Tells the host when the disk reserve is lost or restored. Without the reserve, the node only finishes its writes and compacts.
    pub(super) fn check_disk_space(&mut self, now: host::Now) -> Result<(), NodeError> {
        let full = !self.reserve.is_held();
        if full != self.host.is_disk_full() {
            self.host.handle_disk_full(now, full);
        }
        if full && now.mono >= self.reclaim_at {
            self.reclaim_at = now.mono.plus(micros(RECLAIM_INTERVAL));
            self.submit_log(LogJob::Reclaim)?;
        }
        Ok(())
    }

    /// Tells the operator why the node resigns, and when the cause is gone.
    pub(super) fn log_disk_state(&mut self, now: host::Now) {
        let state = self.host.disk_state(now.mono);
        let before = std::mem::replace(&mut self.disk_state, state);
        let data = self.data.path.display();
        match state {
            _ if state == before => {}
            DiskState::Full => {
                tracing::error!(%data, "the disk is full: this node decides nothing until there is space");
            }
            DiskState::Stalled => {
                tracing::warn!(%data, "a write to the log has timed out: this node leads no shard until the disk catches up");
            }
            DiskState::Sound if before == DiskState::Full => tracing::info!(%data, "there is space on the disk again"),
            DiskState::Sound => tracing::info!(%data, "the disk has caught up"),
        }
    }

    pub(super) fn log_done(&mut self, done: LogDone) -> Result<(), NodeError> {
        match done {
            LogDone::Written(id, stats, took) => {
                self.telemetry.synced(took, stats);
                self.host.handle_log_reached(stats.reached);
                self.host.handle_written(id);
            }
            LogDone::Read(read, values) => self.host.handle_log_read(clock::now(), read, values),
            LogDone::Laggards(shards, pressed) => {
                for (shard, through) in shards {
                    self.host.handle_laggard(shard, through, pressed);
                }
            }
            LogDone::Failed(error) => return Err(error.into()),
        }
        Ok(())
    }

    pub(super) fn page_done(&mut self, done: PageDone) -> Result<(), NodeError> {
        match done {
            PageDone::Committed(shard, slot) => {
                self.telemetry.checkpointed();
                self.host.handle_checkpointed(shard, slot);
            }
            PageDone::Split(shard, begins) => {
                tracing::info!(%shard, begins, "child shard split off");
                self.host.handle_split(shard, begins);
            }
            PageDone::Merged(shard) => {
                tracing::info!(%shard, "shard merged into its left neighbour");
                self.host.handle_merged(shard);
            }
            PageDone::Scanned(pages) => self.host.handle_scanned(clock::now(), pages.as_deref()),
            PageDone::Loaded(shard, wanted, page) => {
                self.telemetry.chunk_loaded();
                self.host.handle_page(shard, wanted, page.as_deref())?;
            }
            PageDone::PartRead(read, found) => self.host.handle_part_read(clock::now(), &read, found),
            PageDone::Staged(shard, fits) => self.host.handle_staged(shard, fits),
            PageDone::Installed(shard, restored) => {
                let restored = restored.map_err(|source| host::HostError::Restore { shard, source })?;
                tracing::info!(%shard, installed = restored.is_some(), "received a checkpoint from a peer");
                self.host.handle_installed(shard, restored.map(|restored| *restored));
            }
            PageDone::Moved(moves) => {
                for (shard, membership) in &moves {
                    match membership {
                        Membership::Joined(configuration) => tracing::info!(%shard, configuration, "joined"),
                        Membership::Left(configuration) => tracing::info!(%shard, configuration, "left"),
                    }
                }
                self.host.handle_memberships_stored(&moves);
            }
            PageDone::Failed(error) => return Err(error.into()),
        }
        Ok(())
    }

    pub(super) fn submit_log(&self, job: LogJob) -> Result<(), NodeError> {
        if self.log.submit(job) { Ok(()) } else { self.thread_ended("log") }
    }

    pub(super) fn submit_page(&self, job: PageJob) -> Result<(), NodeError> {
        if self.pages.submit(job) { Ok(()) } else { self.thread_ended("checkpoint") }
    }

    /// A thread that has exited has usually queued its error, which the next turn returns.
    fn thread_ended(&self, which: &'static str) -> Result<(), NodeError> {
        if self.log_done.is_empty() && self.page_done.is_empty() { Err(NodeError::Thread(which)) } else { Ok(()) }
    }
}
