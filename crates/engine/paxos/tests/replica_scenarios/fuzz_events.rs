//! The fuzzer's events: their kinds, weights and coverage.

/// An event that can happen next, each with its weight in a run.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum FuzzEvent {
    Deliver,
    Lose,
    Repeat,
    Sync,
    Campaign,
    Propose,
    Retry,
    Flush,
    Crash,
    Restart,
    Checkpoint,
    Read,
    Resign,
    Forget,
    ReadLog,
    Isolate,
    Mend,
    Stop,
    Transfer,
    Trim,
    Install,
}

/// How likely each event is to be drawn. Each run picks one of the four weights.
pub const WEIGHTS: &[(FuzzEvent, [u32; 4])] = &[
    (FuzzEvent::Deliver, [60, 60, 60, 120]),
    (FuzzEvent::Lose, [0, 2, 6, 20]),
    (FuzzEvent::Repeat, [0, 2, 6, 20]),
    (FuzzEvent::Sync, [4, 16, 32, 64]),
    (FuzzEvent::Campaign, [1, 1, 2, 6]),
    (FuzzEvent::Propose, [1, 4, 8, 16]),
    (FuzzEvent::Retry, [1, 2, 4, 8]),
    (FuzzEvent::Flush, [0, 1, 4, 8]),
    (FuzzEvent::Crash, [0, 1, 2, 6]),
    (FuzzEvent::Restart, [2, 4, 8, 16]),
    (FuzzEvent::Checkpoint, [0, 2, 6, 20]),
    (FuzzEvent::Read, [0, 1, 2, 4]),
    (FuzzEvent::Resign, [0, 0, 0, 1]),
    (FuzzEvent::Forget, [0, 0, 1, 2]),
    (FuzzEvent::ReadLog, [2, 4, 8, 8]),
    (FuzzEvent::Isolate, [0, 1, 2, 2]),
    (FuzzEvent::Mend, [1, 1, 2, 4]),
    (FuzzEvent::Stop, [0, 0, 1, 3]),
    (FuzzEvent::Transfer, [0, 0, 1, 2]),
    (FuzzEvent::Trim, [0, 1, 2, 6]),
    (FuzzEvent::Install, [2, 4, 8, 16]),
];

/// What happened in a run, to check that runs cover anything.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    pub steps: u64,
    pub chosen: u64,
    pub elections: u64,
    pub crashes: u64,
    pub learns: u64,
    pub log_reads: u64,
    pub reads: u64,
    pub gaps: u64,
    pub stops: u64,
    pub transfers: u64,
    pub snapshots: u64,
}

impl std::ops::Add for Seen {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            steps: self.steps + other.steps,
            chosen: self.chosen + other.chosen,
            elections: self.elections + other.elections,
            crashes: self.crashes + other.crashes,
            learns: self.learns + other.learns,
            log_reads: self.log_reads + other.log_reads,
            reads: self.reads + other.reads,
            gaps: self.gaps + other.gaps,
            stops: self.stops + other.stops,
            transfers: self.transfers + other.transfers,
            snapshots: self.snapshots + other.snapshots,
        }
    }
}
