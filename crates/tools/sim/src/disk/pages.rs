//! The simulated disk's page store: checkpoints, chunk loads, snapshot transfers and memberships.

use super::{Completion, Disk, DiskError};
use bytes::Bytes;
use host::PartRead;
use paxos::Slot;
use placement::{Membership, ShardId};
use shard::{CheckpointDelta, RangeChange, StoredCheckpoint};
use storage::{Pages, PagesError};
use wire::peer::SnapshotPart;

/// The size of a snapshot part: small, so that even the test world's snapshots have several parts.
const PART_BYTES: usize = 700;

#[derive(Clone, Debug)]
pub(super) enum PageJob {
    Checkpoint(ShardId, CheckpointDelta),
    Load(ShardId, land::LazyPage),
    Scan(ShardId, Bytes),
    ReadPart(PartRead),
    Unpin(ShardId),
    Stage(SnapshotPart),
    Memberships(Vec<(ShardId, Membership)>),
}

impl PageJob {
    pub(super) fn is_write(&self) -> bool {
        !matches!(self, Self::Load(..) | Self::Scan(..) | Self::ReadPart(_) | Self::Unpin(_))
    }
}

impl Disk {
    /// Whether a split or merge waits to be written.
    pub fn has_queued_range_change(&self) -> bool {
        self.page_jobs.iter().any(|job| matches!(job, PageJob::Checkpoint(_, delta) if delta.range_change.is_some()))
    }

    /// Completes the next page job.
    pub fn finish_page(&mut self) -> Result<Completion, DiskError> {
        if self.full && !self.failing && !self.refused && self.page_jobs.front().is_some_and(PageJob::is_write) {
            self.refuse_page()?;
        }
        let next = self.page_jobs.iter().position(|job| self.has_room() || self.may_pass(job));
        let Some(job) = next.and_then(|next| self.page_jobs.remove(next)) else {
            return Ok(if self.page_jobs.is_empty() { Completion::Nothing } else { Completion::Full });
        };
        if self.failing && job.is_write() {
            return Err(DiskError::Sync);
        }
        if job.is_write() {
            self.take_room();
            self.refused = false;
        }
        self.perform(job)
    }

    /// Whether `job` may overtake writes that wait for space. As in the node, chunk loads wait for a failed install of their shard.
    fn may_pass(&self, job: &PageJob) -> bool {
        match (job, self.page_jobs.front()) {
            (PageJob::Load(shard, _), Some(PageJob::Stage(part))) => !part.last || part.shard != *shard,
            _ => !job.is_write(),
        }
    }

    /// Fails the first page job for lack of space; it stays queued for a retry. Every second such write becomes durable nevertheless.
    fn refuse_page(&mut self) -> Result<(), DiskError> {
        (self.refused, self.refusals) = (true, self.refusals + 1);
        let Some(job) = self.page_jobs.front().filter(|_| self.refusals % 2 == 1).cloned() else { return Ok(()) };
        if let PageJob::Stage(part @ SnapshotPart { last: true, .. }) = &job {
            // The last part takes two commits; the one that fails is the install.
            if !self.pages.stage(part.shard, part.slot, part.after.as_deref(), &part.pages)? {
                return Ok(());
            }
        }
        let bases = self.pages.bases()?;
        self.pages.set_failing_durably(true);
        let result = match job {
            PageJob::Stage(SnapshotPart { shard, slot, head, last: true, .. }) => {
                self.install(shard, slot, &head).map(drop)
            }
            job => self.perform(job).map(drop),
        };
        self.pages.set_failing_durably(false);
        // The power may fail before the retry, so the model must already include a checkpoint that was installed or split off.
        for (shard, base) in self.pages.bases()? {
            if base > Slot::ZERO && !bases.contains(&(shard, base)) {
                self.model.install(shard, base);
            }
        }
        match result {
            Err(DiskError::Pages(error)) if error.is_full() => Ok(()),
            other => other,
        }
    }

    fn perform(&mut self, job: PageJob) -> Result<Completion, DiskError> {
        Ok(match job {
            PageJob::Checkpoint(
                shard,
                CheckpointDelta { slot, head, pages, range_change: Some(RangeChange::Merged(child, last)) },
            ) => {
                self.model.checkpoint(shard, slot);
                self.model.forget(child);
                let cut = storage::CheckpointDelta { shard, slot, head, pages };
                let last =
                    storage::CheckpointDelta { shard: child, slot: last.slot, head: last.head, pages: last.pages };
                self.pages.merge(&cut, &last, &shard::checkpoint::moves_in_merge)?;
                Completion::Merged(shard, slot, child)
            }
            PageJob::Checkpoint(
                shard,
                CheckpointDelta { slot, head, pages, range_change: Some(RangeChange::Split(child)) },
            ) => {
                self.model.checkpoint(shard, slot);
                let cut = storage::CheckpointDelta { shard, slot, head, pages };
                let other = storage::CheckpointDelta {
                    shard: child.shard,
                    slot,
                    head: child.head.clone(),
                    pages: child.pages.clone(),
                };
                let share = storage::PageSplit {
                    rule: None,
                    homes: &|key| child.division.page_homes(key),
                    cut: &|key, page| child.division.cut(key, page),
                };
                let begins = self.pages.split(&cut, &other, child.number, share)?;
                if begins {
                    self.model.install(child.shard, slot);
                }
                Completion::Split(shard, slot, child.shard, begins)
            }
            PageJob::Checkpoint(shard, CheckpointDelta { slot, head, pages, range_change: None }) => {
                self.model.checkpoint(shard, slot);
                self.pages.commit(&[storage::CheckpointDelta { shard, slot, head, pages }])?;
                Completion::Checkpointed(shard, slot)
            }
            PageJob::Load(shard, wanted) => {
                let page = self.pages.page(shard, &wanted.key().to_bytes())?;
                Completion::Page(shard, wanted, page)
            }
            PageJob::Scan(shard, after) => Completion::Scanned(self.pages.scan(shard, &after, PART_BYTES)?),
            PageJob::ReadPart(read) => {
                let PartRead { shard, slot, after, .. } = &read;
                let found = storage::next_part(&mut self.pages, *shard, *slot, after.as_deref(), PART_BYTES)?;
                let found = found.map(|(slot, storage::CheckpointPart { head, pages, last })| {
                    let after = after.clone();
                    SnapshotPart { shard: *shard, slot, after, head, pages, last }
                });
                Completion::PartRead(read, found)
            }
            PageJob::Unpin(shard) => {
                self.pages.unpin(shard);
                Completion::Nothing
            }
            PageJob::Stage(SnapshotPart { shard, slot, after, head, pages, last }) => {
                let fits = self.pages.stage(shard, slot, after.as_deref(), &pages)?;
                if fits && last {
                    Completion::Installed(shard, self.install(shard, slot, &head)?)
                } else {
                    Completion::Staged(shard, fits)
                }
            }
            PageJob::Memberships(moves) => {
                for (shard, _) in moves.iter().filter(|(_, membership)| matches!(membership, Membership::Left(_))) {
                    self.model.forget(*shard);
                }
                self.pages.set_memberships(&moves)?;
                Completion::Moved(moves)
            }
        })
    }

    fn install(&mut self, shard: ShardId, slot: Slot, head: &Bytes) -> Result<Option<StoredCheckpoint>, DiskError> {
        match self.pages.install(shard, slot, head) {
            Err(PagesError::Backwards { .. }) => return Ok(None),
            other => other?,
        }
        self.model.install(shard, slot);
        Ok(self.stored(shard)?)
    }

    pub(super) fn stored(&self, shard: ShardId) -> Result<Option<StoredCheckpoint>, PagesError> {
        Ok(self.pages.load(shard, land::LazyPage::needed)?.map(|pages| StoredCheckpoint {
            slot: pages.slot,
            head: pages.head,
            pages: pages.pages,
            chunks: pages.prefixes,
        }))
    }

    /// Reads a chunk's page immediately, for the oracle.
    pub fn page(&self, shard: ShardId, page: land::LazyPage) -> Result<Option<Bytes>, DiskError> {
        Ok(self.pages.page(shard, &page.key().to_bytes())?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::Micros;
    use crate::disk::DiskSpeed;

    #[test]
    fn a_write_that_finds_the_disk_full_may_be_durable_and_is_reported_once_after_its_retry() {
        let mut disk = Disk::new(DiskSpeed { sync: Micros(1), jitter: Micros(1), pages: 1 });
        let (shard, slot) = (ShardId(1), Slot(7));
        let cut = CheckpointDelta { slot, head: Bytes::new(), pages: Vec::new(), range_change: None };
        disk.page_jobs.push_back(PageJob::Checkpoint(shard, cut));
        (disk.full, disk.reserve) = (true, 0);
        assert!(matches!(disk.finish_page(), Ok(Completion::Full)));
        assert_eq!(disk.pages.shards().expect("no error"), [(shard, slot)]);
        disk.clear_space();
        assert!(matches!(disk.finish_page(), Ok(Completion::Checkpointed(ShardId(1), Slot(7)))));
        assert!(matches!(disk.finish_page(), Ok(Completion::Nothing)));
    }
}
