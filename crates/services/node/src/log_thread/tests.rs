//! The log thread's worker, on a log in memory that can run out of space.

use super::*;
use paxos::{Ballot, NodeId, Record};
use storage::{Compaction, Laggard, MemoryLog};

/// A log that begins a segment with every append, records the argument of each compaction, and can fail for lack of space.
#[derive(Default)]
struct TestLog {
    log: MemoryLog,
    segments: u64,
    kept: Vec<u64>,
    failing_appends: u32,
    failing_syncs: u32,
    compaction_steps: usize,
}

impl Log for TestLog {
    fn append(&mut self, records: &[LogRecord]) -> Result<(), LogError> {
        fails(&mut self.failing_appends)?;
        self.segments += 1;
        self.log.append(records)
    }

    fn sync(&mut self) -> Result<(), LogError> {
        fails(&mut self.failing_syncs).and_then(|()| self.log.sync())
    }

    fn read(&mut self, shard: ShardId, from: Slot, max_bytes: usize) -> Result<Vec<Value>, LogError> {
        self.log.read(shard, from, max_bytes)
    }

    fn release(&mut self, shard: ShardId, through: Slot) {
        self.log.release(shard, through);
    }

    fn compact(&mut self, keep: u64) -> Result<Compaction, LogError> {
        self.kept.push(keep);
        Ok(Compaction { has_more: self.kept.len() < self.compaction_steps, ..self.log.compact(keep)? })
    }

    fn laggards(&self) -> Vec<Laggard> {
        self.log.laggards()
    }

    fn stats(&self) -> LogStats {
        LogStats { segments: self.segments, bytes: self.segments << 20, ..self.log.stats() }
    }
}

#[test]
fn shards_that_pin_a_segment_are_reported_at_intervals_and_at_once_when_the_log_exceeds_its_budget() {
    let mut throttle = ReportThrottle::default();
    let begin = Instant::now();
    let mut due = |ms, over_budget| throttle.is_due(begin + Duration::from_millis(ms), over_budget);
    let reports = [(0, false), (249, false), (250, false), (300, true), (499, true), (550, true), (551, false)];
    assert_eq!(reports.map(|(ms, over_budget)| due(ms, over_budget)), [true, false, true, true, false, true, true]);
}

/// The laggard reports and the compactions' arguments after this many writes, none of which is released.
fn reports_after(writes: u64, limits: LogLimits) -> (Vec<bool>, Vec<u64>) {
    let (jobs, queue) = sync_channel(100);
    let (done, mut results) = mpsc::channel(100);
    let ballot = Ballot::ZERO.next_for(NodeId(1));
    for id in 1..=writes {
        let record = Record::Accept { ballot, slot: Slot(id), value: Value::Noop, chosen: Slot(id - 1) };
        jobs.send(LogJob::Write(Write { id, records: vec![(ShardId(1), record)] })).expect("room");
    }
    jobs.send(LogJob::Stop).expect("room");
    let config = LogConfig { limits, ..LogConfig::default() };
    let mut worker = Worker::new(TestLog::default(), config, done);
    worker.run(&queue).expect("sound");
    let reports = std::iter::from_fn(|| results.try_recv().ok());
    let reports = reports.filter_map(|reports| match reports {
        LogDone::Laggards(laggards, over_budget) if laggards[0].0 == ShardId(1) => Some(over_budget),
        _ => None,
    });
    (reports.collect(), worker.log.kept)
}

#[test]
fn a_compaction_stays_due_until_its_last_step() {
    let log = TestLog { compaction_steps: 2, ..TestLog::default() };
    let mut worker = Worker::new(log, LogConfig::default(), mpsc::channel(1).0);
    for is_due in [true, false] {
        worker.compact_and_report().expect("sound");
        assert_eq!(worker.compaction_due, is_due);
    }
}

#[test]
fn a_growing_log_reports_laggards_although_nothing_is_released() {
    let limits = LogLimits::new(16 << 20, 1 << 20);
    let floor = 4 << 20;
    assert_eq!(limits, LogLimits { compact_above: floor, checkpoint_above: 6 << 20, budget: 16 << 20 });
    assert_eq!(reports_after(4, limits), (vec![], vec![]));
    assert_eq!(reports_after(6, limits), (vec![], vec![floor]), "released segments would be dropped");
    assert_eq!(reports_after(7, limits), (vec![false], vec![floor]));
    assert_eq!(reports_after(16, limits), (vec![false], vec![floor]));
    assert_eq!(reports_after(17, limits), (vec![true], vec![floor]));
}

fn fails(times: &mut u32) -> Result<(), LogError> {
    let fails = *times > 0;
    *times = times.saturating_sub(1);
    if fails { Err(LogError::Full { path: "log".into(), bytes: 1 }) } else { Ok(()) }
}

#[test]
fn catch_up_reads_are_dropped_while_writes_wait_for_space() {
    let read = || {
        LogJob::Read(LogRead { shard: ShardId(1), to: host::Reader::Peer(NodeId(2)), after: Slot(0), through: Slot(1) })
    };
    for (failing_appends, answers) in [(0, 1), (1, 0)] {
        let (jobs, queue) = sync_channel(100);
        let (done, mut results) = mpsc::channel(100);
        let ballot = Ballot::ZERO.next_for(NodeId(1));
        let record = Record::Accept { ballot, slot: Slot(1), value: Value::Noop, chosen: Slot(0) };
        let write = Write { id: 1, records: vec![(ShardId(1), record)] };
        for job in [LogJob::Write(write), read(), LogJob::Stop] {
            jobs.send(job).expect("room");
        }
        let log = TestLog { failing_appends, ..TestLog::default() };
        Worker::new(log, LogConfig::default(), done).run(&queue).expect("merely full");
        let reports = std::iter::from_fn(|| results.try_recv().ok());
        assert_eq!(reports.filter(|reports| matches!(reports, LogDone::Read(..))).count(), answers);
    }
}

#[test]
fn a_write_whose_sync_hit_a_full_disk_is_reported_once_it_is_durable() {
    let (done, mut results) = mpsc::channel(100);
    let mut worker = Worker::new(TestLog { failing_syncs: 2, ..TestLog::default() }, LogConfig::default(), done);
    let record = Record::Promise { ballot: Ballot::ZERO.next_for(NodeId(1)) };
    worker.waiting.push_back((7, vec![LogRecord { shard: ShardId(1), record }]));
    worker.write().expect("merely full");
    assert!(worker.waiting.is_empty() && results.try_recv().is_err());
    worker.reclaim().expect("still full");
    assert!(results.try_recv().is_err());
    worker.reclaim().expect("space again");
    assert!(matches!(results.try_recv(), Ok(LogDone::Written(7, ..))));
}

#[test]
fn no_limit_is_below_the_minimum_number_of_segments() {
    let limits = LogLimits::new(0, 32 << 20);
    let floor = 128 << 20;
    assert_eq!(limits, LogLimits { compact_above: floor, checkpoint_above: floor, budget: floor });
}
