//! The thread that owns the write-ahead log. It appends in the order of the writes' ids with one sync for all queued writes (group commit),
//! serves catch-up reads, and compacts.

use host::{LogRead, Write};
use paxos::{Slot, Value};
use placement::ShardId;
use std::collections::VecDeque;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use storage::{Log, LogError, LogRecord, LogStats, Reserve};
use tokio::sync::mpsc;

/// The driver stops taking events from the network long before the queue is this long.
const MAX_JOBS: usize = 4_096;
/// The size of one catch-up message.
const MAX_READ_BYTES: usize = 256 << 10;
/// Each slot is a system call, and counts as at least this many bytes.
const MIN_READ_COST: usize = 1 << 10;
/// The maximum number of queued catch-up reads.
const MAX_READS: usize = 1_024;
/// A due compaction runs once the thread has been idle for this long.
const IDLE_COMPACTION_DELAY: Duration = Duration::from_millis(200);
/// Laggards, the shards that pin the oldest segment, are reported at this interval: checkpointing many shards is slow, and so is scanning a
/// segment.
const LAGGARD_REPORT_INTERVAL: Duration = Duration::from_millis(250);
/// The log may keep this many segments whatever its budget, which saves rewriting records.
const MIN_SEGMENTS: u64 = 4;

/// A job for the log.
#[derive(Debug)]
pub enum LogJob {
    /// Append the records, sync, and report.
    Write(Write),
    /// Read log entries for a peer that is catching up.
    Read(LogRead),
    /// Slots up to here may be dropped.
    Release(ShardId, Slot),
    /// The disk is full: drop what can be dropped, report the shards that pin segments, and try again.
    Reclaim,
    /// Finish the queued jobs and exit.
    Stop,
}

/// A result from the log.
#[derive(Debug)]
pub enum LogDone {
    /// This write and all before it are durable; with the log's statistics, and how long the sync took.
    Written(u64, LogStats, Duration),
    /// The entries for a peer that is catching up.
    Read(LogRead, Vec<Value>),
    /// These shards pin old segments, up to these slots. The flag says whether space is needed: the log is over its budget, or the disk is
    /// full.
    Laggards(Vec<(ShardId, Slot)>, bool),
    /// The log can no longer be used, and the node must stop.
    Failed(LogError),
}

/// The driver's handle to the thread.
#[derive(Debug)]
pub struct LogThread {
    jobs: SyncSender<LogJob>,
    thread: Option<JoinHandle<()>>,
}

/// The configuration of the log thread.
#[derive(Clone, Debug, Default)]
pub struct LogConfig {
    /// When the log is shortened.
    pub limits: LogLimits,
    /// The disk reserve: it is released when the disk is full, and must be restored before the node goes on.
    pub reserve: Reserve,
    /// For tests: how much longer each sync takes.
    pub sync_delay: Duration,
}

/// Thresholds for the log's size, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogLimits {
    /// Above this, released segments are dropped.
    pub compact_above: u64,
    /// Above this, the shards that pin the oldest segment are asked for a checkpoint. With many shards that each change little, this causes
    /// most checkpoints. A higher threshold means fewer of them (with thousands of shards, a tenth less CPU than none), but more log to
    /// replay at the next boot.
    pub checkpoint_above: u64,
    /// Above this, the log is no longer retained for lagging peers.
    pub budget: u64,
}

impl LogLimits {
    /// The limits for a log with this budget and segment size, in bytes.
    pub fn new(budget: u64, segment: u64) -> Self {
        let floor = MIN_SEGMENTS * segment;
        Self { compact_above: floor, checkpoint_above: floor.max(budget / 8 * 3), budget: floor.max(budget) }
    }
}

impl LogThread {
    /// Starts the thread. The result channel is larger than the job queue, so the thread never blocks on the driver, and the driver can
    /// block on the thread without deadlock.
    pub fn start(
        log: impl Log + Send + 'static,
        config: LogConfig,
    ) -> std::io::Result<(Self, mpsc::Receiver<LogDone>)> {
        let (jobs, queue) = sync_channel(MAX_JOBS);
        let (done, results) = mpsc::channel(MAX_JOBS * 2);
        let thread = std::thread::Builder::new().name("log".into()).spawn(move || {
            let mut worker = Worker::new(log, config, done);
            if let Err(error) = worker.run(&queue) {
                worker.report(LogDone::Failed(error));
            }
        })?;
        Ok((Self { jobs, thread: Some(thread) }, results))
    }

    /// Queues a job; blocks while the queue is full. Returns `false` if the thread has ended, which has then reported why.
    pub fn submit(&self, job: LogJob) -> bool {
        match job {
            // These jobs are retried by their senders, and must not pile up behind a stalled disk.
            LogJob::Read(_) | LogJob::Reclaim => !matches!(self.jobs.try_send(job), Err(TrySendError::Disconnected(_))),
            job => self.jobs.send(job).is_ok(),
        }
    }

    /// Lets the thread finish the queued jobs, unless the disk is full: writes that wait for space were never acknowledged.
    pub fn stop(mut self) {
        self.submit(LogJob::Stop);
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the log thread panicked");
        }
    }
}

struct Worker<L> {
    log: L,
    config: LogConfig,
    done: mpsc::Sender<LogDone>,
    /// Writes that are not appended yet, in order. They outlast one pass only on a full disk. The host keeps few writes in flight.
    waiting: VecDeque<(u64, Vec<LogRecord>)>,
    /// The last write that was appended but could not be synced for lack of space.
    unsynced: Option<u64>,
    /// Queued catch-up reads.
    reads: VecDeque<LogRead>,
    /// Whether old segments may have become droppable, or may need to be reported.
    compaction_due: bool,
    /// The number of segments at the last check.
    segments: u64,
    throttle: ReportThrottle,
}

impl<L: Log> Worker<L> {
    fn new(log: L, config: LogConfig, done: mpsc::Sender<LogDone>) -> Self {
        let (waiting, reads, throttle) = (VecDeque::new(), VecDeque::new(), ReportThrottle::default());
        Self { log, config, done, waiting, unsynced: None, reads, compaction_due: false, segments: 0, throttle }
    }

    fn run(&mut self, queue: &Receiver<LogJob>) -> Result<(), LogError> {
        loop {
            let first = match () {
                () if !self.reads.is_empty() => Ok(queue.try_recv().ok()),
                () if self.compaction_due => queue.recv_timeout(IDLE_COMPACTION_DELAY).map(Some),
                () => queue.recv().map(Some).map_err(Into::into),
            };
            let mut next = match first {
                Ok(job) => job,
                Err(RecvTimeoutError::Timeout) => {
                    self.compact_and_report()?;
                    continue;
                }
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            };
            let (mut reclaim, mut stop) = (false, false);
            while let Some(job) = next {
                match job {
                    LogJob::Write(Write { id, records }) => {
                        let records = records.into_iter().map(|(shard, record)| LogRecord { shard, record });
                        self.waiting.push_back((id, records.collect()));
                    }
                    // The peer retries a dropped read.
                    LogJob::Read(read) if self.reads.len() < MAX_READS => self.reads.push_back(read),
                    LogJob::Read(_) => {}
                    LogJob::Release(shard, slot) => {
                        self.log.release(shard, slot);
                        self.compaction_due = true;
                    }
                    LogJob::Reclaim => reclaim = true,
                    LogJob::Stop => {
                        stop = true;
                        break;
                    }
                }
                next = queue.try_recv().ok();
            }
            self.write()?;
            if !self.waiting.is_empty() {
                // In a slot that a waiting write will overwrite, the log may still hold a value that was not chosen.
                self.reads.clear();
            }
            self.serve_reads()?;
            if reclaim {
                self.reclaim()?;
            } else if self.compaction_due && self.log.stats().bytes > self.slack() {
                self.compact_and_report()?;
            }
            if stop {
                return Ok(());
            }
        }
    }

    /// Writes the waiting records, as far as there is space, with one sync.
    fn write(&mut self) -> Result<(), LogError> {
        let mut last = self.unsynced.take();
        while let Some((id, records)) = self.waiting.front() {
            match self.log.append(records) {
                Ok(()) => last = Some(*id),
                Err(error) if error.is_full() => {
                    tracing::error!(%error, writes = self.waiting.len(), "writes wait for space on the disk");
                    break;
                }
                Err(error) => return Err(error),
            }
            self.waiting.pop_front();
        }
        if let Some(id) = last {
            let begin = Instant::now();
            match self.log.sync() {
                Err(error) if error.is_full() => {
                    tracing::error!(%error, "writes wait for space on the disk");
                    self.unsynced = Some(id);
                    return Ok(());
                }
                done => done?,
            }
            // While a member is down, nothing is released. Check at each new segment, or the log would grow unnoticed.
            let segments = self.log.stats().segments;
            self.compaction_due |= segments > self.segments;
            self.segments = segments;
            if !self.config.sync_delay.is_zero() {
                std::thread::sleep(self.config.sync_delay);
            }
            self.report(LogDone::Written(id, self.log.stats(), begin.elapsed()));
        }
        Ok(())
    }

    /// Serves about as much as one full read, so that no write waits behind many.
    fn serve_reads(&mut self) -> Result<(), LogError> {
        let mut bytes = 0;
        while bytes < MAX_READ_BYTES / 2
            && let Some(read) = self.reads.pop_front()
        {
            let values = self.log.read(read.shard, read.after.next(), MAX_READ_BYTES)?;
            bytes += values.iter().map(|value| value.len().max(MIN_READ_COST)).sum::<usize>();
            self.report(LogDone::Read(read, values));
        }
        Ok(())
    }

    /// How many bytes of released log may stay; none on a full disk.
    fn slack(&self) -> u64 {
        if self.config.reserve.is_held() { self.config.limits.compact_above } else { 0 }
    }

    fn compact_and_report(&mut self) -> Result<(), LogError> {
        self.compaction_due = false;
        self.compact(self.slack())?;
        let (bytes, limits) = (self.log.stats().bytes, self.config.limits);
        if bytes <= limits.checkpoint_above {
            return Ok(());
        }
        let over_budget = bytes > limits.budget;
        let first = !self.throttle.was_over_budget();
        if !self.throttle.is_due(Instant::now(), over_budget) {
            self.compaction_due = true;
        } else if self.report_laggards(over_budget) && over_budget {
            // If a member is down, nothing is released until the laggards are reported again.
            self.compaction_due = true;
            if first {
                let mib = limits.budget >> 20;
                tracing::warn!(
                    "the log takes more than {mib} MiB: nodes that lag far behind will get checkpoints instead"
                );
            }
        }
        Ok(())
    }

    /// Frees space: first for the waiting writes, then for the reserve.
    fn reclaim(&mut self) -> Result<(), LogError> {
        self.compact(0)?;
        self.write()?;
        if self.waiting.is_empty() && self.unsynced.is_none() && self.config.reserve.restore() {
            return Ok(());
        }
        self.report_laggards(true);
        Ok(())
    }

    fn compact(&mut self, keep: u64) -> Result<(), LogError> {
        match self.log.compact(keep) {
            Ok(done) => {
                self.compaction_due |= done.has_more;
                if done.dropped_segments > 0 {
                    self.throttle = ReportThrottle::default();
                    tracing::debug!(segments = done.dropped_segments, freed_bytes = done.freed_bytes, "log compacted");
                }
            }
            Err(error) if error.is_full() => tracing::warn!(%error, "cannot compact the log"),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reports the shards that pin the oldest segment; returns whether there are any.
    fn report_laggards(&self, over_budget: bool) -> bool {
        let laggards = self.log.laggards().into_iter().map(|laggard| (laggard.shard, laggard.through));
        let laggards: Vec<(ShardId, Slot)> = laggards.collect();
        let any = !laggards.is_empty();
        if any {
            self.report(LogDone::Laggards(laggards, over_budget));
        }
        any
    }

    fn report(&self, done: LogDone) {
        // The receiver is dropped only at shutdown.
        let _ = self.done.blocking_send(done);
    }
}

/// Limits the rate of laggard reports: the time of the last one, and whether the log was over its budget then.
#[derive(Clone, Copy, Debug, Default)]
struct ReportThrottle(Option<(Instant, bool)>);

impl ReportThrottle {
    fn was_over_budget(self) -> bool {
        self.0.is_some_and(|(_, over_budget)| over_budget)
    }

    /// Whether a report is due `now`; if so, it counts as made.
    fn is_due(&mut self, now: Instant, over_budget: bool) -> bool {
        let due = self
            .0
            .is_none_or(|(at, before)| before != over_budget || now.duration_since(at) >= LAGGARD_REPORT_INTERVAL);
        if due {
            self.0 = Some((now, over_budget));
        }
        due
    }
}

#[cfg(test)]
mod tests;
