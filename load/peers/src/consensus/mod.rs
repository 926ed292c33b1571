//! Consensus alone: three nodes in one thread, nothing but memory, commands of 16 bytes.
//!
//! Without a disk, a network or an encoding, what remains is the time the library itself takes to get a command decided on all three nodes.
//! Each library is driven as its own documentation says, with its own memory store, and each passes messages by value.

mod omnipaxos;
mod openraft;
mod ours;
mod raft;

use crate::Failure;
use crate::cli::CoreTask;
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};

/// The command that gets decided; its bytes do not matter.
pub type Command = [u8; 16];

/// The share of the time that is left out as warm-up.
const WARM_UP: f64 = 0.2;
/// Reading the clock costs as much as a command, so it is read once per this many turns.
const TURNS: u32 = 16;

/// A library under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Library {
    /// Ours as the nodes drive it: what has arrived in a turn becomes one slot
    Ours,
    /// Ours with one slot for each command
    OursSlotEach,
    /// `omnipaxos`
    Omnipaxos,
    /// `raft`, of TiKV
    Raft,
    /// `openraft`
    Openraft,
}

impl Library {
    /// All libraries, ours first.
    pub const ALL: [Self; 5] = [Self::Ours, Self::OursSlotEach, Self::Omnipaxos, Self::Raft, Self::Openraft];

    /// The numbers of commands in flight at which each library is measured.
    pub const DEPTHS: [usize; 3] = [1, 64, 1_024];

    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::Ours => "ours",
            Self::OursSlotEach => "ours, a slot each",
            Self::Omnipaxos => "omnipaxos",
            Self::Raft => "raft",
            Self::Openraft => "openraft",
        }
    }
}

/// Measures one library and prints the result.
pub fn run(task: &CoreTask) -> Result<(), Failure> {
    let per_s = measure(task.library, task.in_flight, Duration::from_secs(task.seconds))?;
    say!("{}", serde_json::to_string(&crate::meter::Measured::rate(per_s))?);
    Ok(())
}

/// A cluster of three nodes that are connected only to each other.
trait Core {
    /// Proposes this many commands at the leader.
    fn propose(&mut self, commands: usize);
    /// Delivers the messages that are under way; returns how many more commands the leader has decided.
    fn turn(&mut self) -> usize;
}

/// Measures the commands decided per second with `in_flight` of them under way.
fn measure(library: Library, in_flight: usize, time: Duration) -> Result<f64, Failure> {
    match library {
        Library::Ours => Ok(rate(&mut ours::Ours::new(ours::Slots::OneATurn), in_flight, time)),
        Library::OursSlotEach => Ok(rate(&mut ours::Ours::new(ours::Slots::OneEach), in_flight, time)),
        Library::Omnipaxos => Ok(rate(&mut omnipaxos::Omni::new(), in_flight, time)),
        Library::Raft => Ok(rate(&mut raft::Raft::new()?, in_flight, time)),
        Library::Openraft => openraft::rate(in_flight, time),
    }
}

fn rate(core: &mut impl Core, in_flight: usize, time: Duration) -> f64 {
    let mut meter = Meter::new(time);
    let mut free = in_flight;
    while meter.is_open() {
        for _ in 0..TURNS {
            if free > 0 {
                core.propose(free);
            }
            free = core.turn();
            meter.add(free);
        }
    }
    meter.rate()
}

/// Counts the commands decided after the warm-up.
#[derive(Debug)]
struct Meter {
    warm: Instant,
    end: Instant,
    /// When counting began, and how many commands had been decided by then.
    from: Option<(Instant, u64)>,
    decided: u64,
}

impl Meter {
    fn new(time: Duration) -> Self {
        let begin = Instant::now();
        Self { warm: begin + time.mul_f64(WARM_UP), end: begin + time, from: None, decided: 0 }
    }

    fn add(&mut self, decided: usize) {
        self.decided += decided as u64;
    }

    fn is_open(&mut self) -> bool {
        let now = Instant::now();
        if self.from.is_none() && now >= self.warm {
            self.from = Some((now, self.decided));
        }
        now < self.end
    }

    fn rate(&self) -> f64 {
        let (from, before) = self.from.unwrap_or((self.warm, 0));
        (self.decided - before) as f64 / from.elapsed().as_secs_f64()
    }
}
