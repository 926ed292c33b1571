//! The thread that owns the checkpoint store: it commits checkpoint deltas, loads pages, and transfers snapshots. It never delays
//! consensus, because the log has its own thread.

use bytes::Bytes;
use host::PartRead;
use land::{LazyPage, PageKey};
use paxos::Slot;
use placement::Membership;
use placement::ShardId;
use shard::checkpoint::Division;
use shard::{CheckpointDelta, ChildCheckpoint, RangeChange, Replica, RestoreError, Restored, StoredCheckpoint};
use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use storage::{CheckpointPart, Pages, PagesError};
use tokio::sync::mpsc;
use wire::codec;
use wire::peer::SnapshotPart;

const _: () =
    assert!(storage::MAX_PINNED >= host::MAX_SERVED, "the store must pin every snapshot that the host serves");

/// The queue holds a few deltas at most, and the page loads that commands and reads wait for.
const MAX_JOBS: usize = 65_536;
/// Consensus has priority when cores are scarce; checkpoints still get about a quarter of the rest.
const NICE: i32 = 5;
const DISK_FULL_RETRY_DELAY: Duration = Duration::from_secs(1);

/// After a split, the child's election and the commands that have waited go first.
const SPLIT_STEPS_DELAY: Duration = Duration::from_secs(1);
const MAX_PARKED: usize = 256;
/// About how many bytes of a checkpoint are sent to another node at a time.
const PART_BYTES: usize = 4 << 20;
const _: () = assert!(2 * PART_BYTES <= codec::MAX_PEER_FRAME, "a part fits its frame, whatever page is its last");
/// About how many bytes a scan reads at a time. Page loads wait meanwhile.
const SCAN_BYTES: usize = 128 << 10;

/// How the store goes on with a split after its commit.
pub(crate) const SPLIT_RULES: storage::SplitRules = storage::SplitRules {
    divide: |rule, key, page| {
        // The store reports a panic in a transaction as damage.
        let division = Division::decode(rule).expect("the rule of a split is as it was written");
        let share = storage::PageSplit {
            homes: &|key| division.page_homes(key),
            cut: &|key, page| division.cut(key, page),
            rule: None,
        };
        share.divide(key, page)
    },
    stem: PageKey::stem,
};

/// A job for the store.
#[derive(Debug)]
pub enum PageJob {
    /// Commit a checkpoint delta.
    Commit(ShardId, CheckpointDelta),
    /// Read a lazy page.
    Load(ShardId, LazyPage),
    /// Read some of the pages that follow this key.
    Scan(ShardId, Bytes),
    /// Read the next part of a checkpoint for another node.
    ReadPart(PartRead),
    /// No peer is fetching this shard's checkpoints any more.
    Unpin(ShardId),
    /// Stage a part of another node's checkpoint; after the last part, install the checkpoint.
    Stage(SnapshotPart),
    /// Store that this node has joined or left these shards, and in which configurations.
    Memberships(Vec<(ShardId, Membership)>),
    /// Deallocate these replicas off the driver's thread.
    Drop(Vec<Replica>),
    /// Finish the queued jobs and exit.
    Stop,
}

/// A result from the store.
#[derive(Debug)]
pub enum PageDone {
    /// The checkpoint up to this slot is durable.
    Committed(ShardId, Slot),
    /// This child shard's first checkpoint is durable (`true`), or the store kept what it already had for the shard (`false`).
    Split(ShardId, bool),
    /// This shard's state is durably merged into its neighbour.
    Merged(ShardId),
    /// A lazy page, if there is one.
    Loaded(ShardId, LazyPage, Option<Bytes>),
    /// The pages of a scan, if the store can list them.
    Scanned(Option<Vec<(Bytes, Bytes)>>),
    /// A part of a checkpoint, if that checkpoint is still pinned.
    PartRead(PartRead, Option<SnapshotPart>),
    /// Whether a part continued the staged ones, and was staged.
    Staged(ShardId, bool),
    /// The state in a peer's checkpoint, now installed; `None` if the checkpoint was too old.
    Installed(ShardId, Result<Option<Box<Restored>>, RestoreError>),
    /// These memberships are durable, and the data of the shards that were left is deleted.
    Moved(Vec<(ShardId, Membership)>),
    /// The store can no longer be used, and the node must stop.
    Failed(PagesError),
}

/// The driver's handle to the thread.
#[derive(Debug)]
pub struct PageThread {
    jobs: SyncSender<PageJob>,
    thread: Option<JoinHandle<()>>,
}

impl PageThread {
    /// Starts the thread, in the same way as [`crate::log_thread::LogThread::start`].
    pub fn start(pages: impl Pages + Send + 'static) -> std::io::Result<(Self, mpsc::Receiver<PageDone>)> {
        let (jobs, queue) = sync_channel(MAX_JOBS);
        let (done, results) = mpsc::channel(MAX_JOBS * 2);
        let thread = std::thread::Builder::new().name("pages".into()).spawn(move || {
            // On Linux this sets the priority of the calling thread only. If it is not allowed, checkpoints compete a little more with
            // consensus.
            if let Err(error) = rustix::process::setpriority_process(None, NICE) {
                tracing::debug!(%error, "cannot lower the checkpoint thread's priority");
            }
            let mut worker = Worker {
                pages,
                done,
                waiting: VecDeque::new(),
                retry_at: Instant::now(),
                next_split_step: Some(Instant::now()),
                parked: Vec::new(),
            };
            if let Err(error) = worker.run(&queue) {
                worker.report(PageDone::Failed(error));
            }
        })?;
        Ok((Self { jobs, thread: Some(thread) }, results))
    }

    /// Queues a job. Returns `false` if the thread has ended, which has then reported why.
    pub fn submit(&self, job: PageJob) -> bool {
        self.jobs.send(job).is_ok()
    }

    /// Lets the thread finish the queued jobs.
    pub fn stop(mut self) {
        self.submit(PageJob::Stop);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the checkpoint thread panicked");
        }
    }
}

/// Loads a shard's checkpoint.
pub(crate) fn load(pages: &impl Pages, shard: ShardId) -> Result<Option<StoredCheckpoint>, PagesError> {
    Ok(pages.load(shard, LazyPage::needed)?.map(|found| StoredCheckpoint {
        slot: found.slot,
        head: found.head,
        pages: found.pages,
        chunks: found.prefixes,
    }))
}

/// A store operation that may have to wait for disk space.
enum Task {
    /// Deltas that share one commit, which writes their common pages once and syncs once.
    Deltas(Vec<storage::CheckpointDelta>),
    /// The deltas of a shard that was split and of its child.
    Split(Box<(storage::CheckpointDelta, storage::CheckpointDelta, ChildCheckpoint)>),
    /// The deltas of a shard and of the child that merges into it.
    Merge(Box<(storage::CheckpointDelta, storage::CheckpointDelta)>),
    Stage(SnapshotPart),
    Memberships(Vec<(ShardId, Membership)>),
    /// Reads wait only if the store could not be reopened after a failed write, for which some file systems need space. A chunk load also
    /// waits for a failed install of its shard.
    Load(ShardId, LazyPage),
    Scan(ShardId, Bytes),
    ReadPart(PartRead),
}

fn to_storage(shard: ShardId, CheckpointDelta { slot, head, pages, .. }: CheckpointDelta) -> storage::CheckpointDelta {
    storage::CheckpointDelta { shard, slot, head, pages }
}

impl Task {
    /// The task for a delta that is committed on its own.
    fn from_delta(shard: ShardId, mut delta: CheckpointDelta) -> Self {
        match delta.range_change.take() {
            None => Self::Deltas(vec![to_storage(shard, delta)]),
            Some(RangeChange::Merged(child, last)) => {
                Self::Merge(Box::new((to_storage(shard, delta), to_storage(child, *last))))
            }
            Some(RangeChange::Split(mut child)) => {
                let (head, pages) = (std::mem::take(&mut child.head), std::mem::take(&mut child.pages));
                let child_delta = storage::CheckpointDelta { shard: child.shard, slot: delta.slot, head, pages };
                Self::Split(Box::new((to_storage(shard, delta), child_delta, *child)))
            }
        }
    }
}

struct Worker<P> {
    pages: P,
    done: mpsc::Sender<PageDone>,
    /// The tasks that wait for disk space, in order. The host bounds the writes and reads in flight.
    waiting: VecDeque<Task>,
    /// When the waiting tasks are retried.
    retry_at: Instant,
    /// When to divide further pages, while a split may have some left.
    next_split_step: Option<Instant>,
    /// The first reads of snapshots of such a split's shards. Each would finish the split, and keep all other jobs waiting.
    parked: Vec<PartRead>,
}

impl<P: Pages> Worker<P> {
    fn run(&mut self, queue: &Receiver<PageJob>) -> Result<(), PagesError> {
        let mut next = None;
        loop {
            // Chunks are still served while writes wait: a full disk can be read.
            let wake_at = if self.waiting.is_empty() { self.next_split_step } else { Some(self.retry_at) };
            let job = match (next.take(), wake_at) {
                (Some(job), _) => Ok(job),
                (None, None) => queue.recv().map_err(Into::into),
                (None, Some(at)) => queue.recv_timeout(at.saturating_duration_since(Instant::now())),
            };
            if !self.waiting.is_empty() && Instant::now() >= self.retry_at {
                self.run_waiting()?;
            }
            match job {
                Ok(PageJob::Commit(shard, delta)) if delta.range_change.is_some() => {
                    self.write(Task::from_delta(shard, delta))?;
                }
                Ok(PageJob::Commit(shard, delta)) => {
                    let mut deltas = vec![to_storage(shard, delta)];
                    // The loop ends because the host bounds the deltas in flight.
                    next = loop {
                        match queue.try_recv() {
                            Ok(PageJob::Commit(shard, delta)) if delta.range_change.is_none() => {
                                deltas.push(to_storage(shard, delta));
                            }
                            other => break other.ok(),
                        }
                    };
                    self.write(Task::Deltas(deltas))?;
                }
                Ok(PageJob::Stage(staging)) => self.write(Task::Stage(staging))?,
                Ok(PageJob::Memberships(moves)) => self.write(Task::Memberships(moves))?,
                Ok(PageJob::Load(shard, wanted)) => self.read(Task::Load(shard, wanted))?,
                Ok(PageJob::Scan(shard, after)) => self.read(Task::Scan(shard, after))?,
                Ok(PageJob::ReadPart(read)) => self.read_part(read)?,
                Ok(PageJob::Drop(replicas)) => drop(replicas),
                Ok(PageJob::Unpin(shard)) => self.unpin(shard),
                Err(RecvTimeoutError::Timeout) => {}
                Ok(PageJob::Stop) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
            self.advance_splits()?;
        }
    }

    /// Takes a step if one is due. A pause as long as the step leaves the thread and the disk to other work; it is shorter while a snapshot
    /// waits.
    fn advance_splits(&mut self) -> Result<(), PagesError> {
        let begun = Instant::now();
        // A read that waits needs the step, which opens the store again.
        let has_failed_write =
            !matches!(self.waiting.front(), None | Some(Task::Load(..) | Task::Scan(..) | Task::ReadPart(_)));
        if has_failed_write || self.next_split_step.is_none_or(|at| begun < at) {
            return Ok(());
        }

        let pause = match self.pages.advance_splits() {
            Ok(has_more) => has_more.then(|| begun.elapsed() / if self.parked.is_empty() { 1 } else { 8 }),
            Err(error) if error.is_full() => Some(DISK_FULL_RETRY_DELAY),
            Err(error) => return Err(error),
        };
        self.next_split_step = pause.map(|pause| Instant::now() + pause);
        std::mem::take(&mut self.parked).into_iter().try_for_each(|read| self.read_part(read))
    }

    fn read_part(&mut self, read: PartRead) -> Result<(), PagesError> {
        if read.slot.is_none() && self.parked.len() < MAX_PARKED && self.pages.is_splitting(read.shard) {
            self.parked.push(read);
            return Ok(());
        }
        self.read(Task::ReadPart(read))
    }

    fn unpin(&mut self, shard: ShardId) {
        self.pages.unpin(shard);
        // Nothing would release the pins of these reads.
        for read in self.parked.extract_if(.., |read| read.shard == shard).collect::<Vec<_>>() {
            self.report(PageDone::PartRead(read, None));
        }
    }

    fn write(&mut self, write: Task) -> Result<(), PagesError> {
        self.waiting.push_back(write);
        if self.waiting.len() == 1 { self.run_waiting() } else { Ok(()) }
    }

    /// Performs a read ahead of the waiting writes, if possible.
    fn read(&mut self, read: Task) -> Result<(), PagesError> {
        // A failed install may still be durable, and the replica must not get chunks of a checkpoint that it does not know about.
        if let (Task::Load(shard, _), Some(Task::Stage(part))) = (&read, self.waiting.front())
            && part.last
            && part.shard == *shard
        {
            self.waiting.push_back(read);
            return Ok(());
        }
        match self.perform(&read) {
            Ok(done) => done.into_iter().for_each(|done| self.report(done)),
            Err(error) if error.is_full() => self.waiting.push_back(read),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Performs the waiting tasks until the disk is full.
    fn run_waiting(&mut self) -> Result<(), PagesError> {
        while let Some(task) = self.waiting.pop_front() {
            match self.perform(&task) {
                Ok(done) => done.into_iter().for_each(|done| self.report(done)),
                Err(error) if error.is_full() => {
                    tracing::error!(%error, "checkpoints wait for space on the disk");
                    self.waiting.push_front(task);
                    self.retry_at = Instant::now() + DISK_FULL_RETRY_DELAY;
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn perform(&mut self, task: &Task) -> Result<Vec<PageDone>, PagesError> {
        let done = match task {
            Task::Deltas(deltas) => {
                self.pages.commit(deltas)?;
                return Ok(deltas.iter().map(|delta| PageDone::Committed(delta.shard, delta.slot)).collect());
            }
            Task::Split(split) => {
                let (delta, child_delta, child) = &**split;
                let rule = child.may_defer.then(|| child.division.encode());
                self.next_split_step.get_or_insert(Instant::now() + SPLIT_STEPS_DELAY);
                let share = storage::PageSplit {
                    rule: rule.as_deref(),
                    homes: &|key| child.division.page_homes(key),
                    cut: &|key, page| child.division.cut(key, page),
                };
                let begins = self.pages.split(delta, child_delta, child.number, share)?;
                return Ok(vec![PageDone::Committed(delta.shard, delta.slot), PageDone::Split(child.shard, begins)]);
            }
            Task::Merge(merge) => {
                let (delta, child) = &**merge;
                self.pages.merge(delta, child, &shard::checkpoint::moves_in_merge)?;
                return Ok(vec![PageDone::Committed(delta.shard, delta.slot), PageDone::Merged(child.shard)]);
            }
            Task::Stage(SnapshotPart { shard, slot, after, head, pages, last }) => {
                let fits = self.pages.stage(*shard, *slot, after.as_deref(), pages)?;
                if fits && *last {
                    match self.pages.install(*shard, *slot, head) {
                        Err(PagesError::Backwards { .. }) => PageDone::Installed(*shard, Ok(None)),
                        Err(error) => return Err(error),
                        Ok(()) => {
                            let stored = load(&self.pages, *shard)?;
                            let restored = stored.map(|stored| Restored::new(&stored).map(Box::new)).transpose();
                            PageDone::Installed(*shard, restored)
                        }
                    }
                } else {
                    PageDone::Staged(*shard, fits)
                }
            }
            Task::Memberships(moves) => {
                self.pages.set_memberships(moves)?;
                PageDone::Moved(moves.clone())
            }
            Task::Load(shard, wanted) => {
                let page = self.pages.page(*shard, &wanted.key().to_bytes())?;
                PageDone::Loaded(*shard, *wanted, page)
            }
            Task::Scan(shard, after) => PageDone::Scanned(self.pages.scan(*shard, after, SCAN_BYTES)?),
            Task::ReadPart(read) => {
                let (shard, after) = (read.shard, read.after.clone());
                let found = storage::next_part(&mut self.pages, shard, read.slot, after.as_deref(), PART_BYTES)?;
                let to_part = |(slot, CheckpointPart { head, pages, last })| SnapshotPart {
                    shard,
                    slot,
                    after,
                    head,
                    pages,
                    last,
                };
                PageDone::PartRead(read.clone(), found.map(to_part))
            }
        };
        Ok(vec![done])
    }

    fn report(&self, done: PageDone) {
        // The receiver is dropped only at shutdown.
        let _ = self.done.blocking_send(done);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use storage::MemoryPages;

    /// An idle worker and its result channel.
    fn idle() -> (Worker<MemoryPages>, mpsc::Receiver<PageDone>) {
        let (done, results) = mpsc::channel(10);
        (
            Worker {
                pages: MemoryPages::new(),
                done,
                waiting: VecDeque::new(),
                retry_at: Instant::now(),
                next_split_step: None,
                parked: Vec::new(),
            },
            results,
        )
    }

    #[test]
    fn a_delta_that_waits_for_space_is_retried_although_the_queue_is_never_empty() {
        let (jobs, queue) = sync_channel(10);
        let (mut worker, mut results) = idle();
        worker.pages.set_full(true);
        let delta =
            storage::CheckpointDelta { shard: ShardId(1), slot: Slot(7), head: Bytes::new(), pages: Vec::new() };
        worker.write(Task::Deltas(vec![delta])).expect("it waits");
        assert!(results.try_recv().is_err(), "there is no space");
        worker.pages.set_full(false);
        // The retry is due, but the queue is never empty.
        worker.retry_at = Instant::now();
        jobs.send(PageJob::Load(ShardId(1), LazyPage::Chunk(world::ChunkId::new(0, 0).expect("in the world"))))
            .expect("room");
        jobs.send(PageJob::Stop).expect("room");
        worker.run(&queue).expect("sound");
        assert!(matches!(results.try_recv(), Ok(PageDone::Committed(ShardId(1), Slot(7)))));
        assert!(matches!(results.try_recv(), Ok(PageDone::Loaded(..))));
    }

    #[test]
    fn a_chunk_that_cannot_be_read_while_the_disk_is_full_is_read_once_there_is_space() {
        let (_, queue) = sync_channel(10);
        let (mut worker, mut results) = idle();
        worker.pages.shut();
        let delta =
            storage::CheckpointDelta { shard: ShardId(1), slot: Slot(7), head: Bytes::new(), pages: Vec::new() };
        worker.write(Task::Deltas(vec![delta])).expect("it waits");
        worker
            .read(Task::Load(ShardId(1), LazyPage::Chunk(world::ChunkId::new(0, 0).expect("in the world"))))
            .expect("it waits too");
        assert!(results.try_recv().is_err(), "there is no space");
        worker.pages.set_full(false);
        worker.retry_at = Instant::now();
        worker.run(&queue).expect("sound");
        assert!(matches!(results.try_recv(), Ok(PageDone::Committed(ShardId(1), Slot(7)))));
        assert!(matches!(results.try_recv(), Ok(PageDone::Loaded(..))));
    }

    #[test]
    fn no_chunk_is_loaded_between_a_failed_install_and_its_retry() {
        let (mut worker, mut results) = idle();
        let (shard, slot, chunk) =
            (ShardId(1), Slot(7), LazyPage::Chunk(world::ChunkId::new(0, 0).expect("in the world")));
        let last = SnapshotPart { shard, slot, after: None, head: Bytes::new(), pages: Vec::new(), last: true };
        worker.pages.set_failing_durably(true);
        worker.write(Task::Stage(last)).expect("it waits");
        worker.read(Task::Load(shard, chunk)).expect("it waits too");
        worker.read(Task::Load(ShardId(2), chunk)).expect("sound");
        assert!(matches!(results.try_recv(), Ok(PageDone::Loaded(ShardId(2), ..))));
        worker.pages.set_failing_durably(false);
        worker.run_waiting().expect("sound");
        assert!(matches!(results.try_recv(), Ok(PageDone::Installed(..))));
        assert!(matches!(results.try_recv(), Ok(PageDone::Loaded(ShardId(1), ..))));
    }

    #[test]
    fn consecutive_deltas_share_a_commit_and_keep_their_order_among_the_jobs() {
        let (jobs, queue) = sync_channel(10);
        let (mut worker, mut results) = idle();
        let delta =
            |slot| CheckpointDelta { slot: Slot(slot), head: Bytes::new(), pages: Vec::new(), range_change: None };
        let chunk = LazyPage::Chunk(world::ChunkId::new(0, 0).expect("in the world"));
        for job in [
            PageJob::Commit(ShardId(1), delta(7)),
            PageJob::Commit(ShardId(2), delta(8)),
            PageJob::Load(ShardId(1), chunk),
            PageJob::Commit(ShardId(1), delta(9)),
            PageJob::Stop,
        ] {
            jobs.send(job).expect("room");
        }
        worker.run(&queue).expect("sound");
        let slots: Vec<_> = std::iter::from_fn(|| results.try_recv().ok())
            .map(|done| match done {
                PageDone::Committed(shard, slot) => (shard.0, slot.0),
                PageDone::Loaded(..) => (0, 0),
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(slots, [(1, 7), (2, 8), (0, 0), (1, 9)]);
        assert_eq!(worker.pages.commits(), 2);
    }
}
