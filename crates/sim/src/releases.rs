//! Machines with programs of different feature levels, upgraded and downgraded while everything else goes on.
//!
//! The older program is the product's own code, told that it reads only an earlier level: it sends nothing that came
//! later, and no node may send it anything that did. (The first release drops a whole frame if it does not know one of
//! its messages.)

use crate::clock::SECOND;
use crate::random::Random;
use host::{Kept, UpgradeConfig};
use wire::Hold;
use wire::peer::{Frame, PeerMessage};
use world::FeatureLevel;

/// Which programs the machines of a run have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Releases {
    /// The first release.
    First,
    /// The newest, while the cluster is held at the first level.
    Held,
    /// The newest from the beginning: no node waits before it goes to the next level.
    Newest,
    /// The cluster began with the first release; each start draws a program that may run there. Once every machine has
    /// had the newest for this many microseconds, the cluster goes to the next level.
    Mixed(u64),
}

impl Releases {
    /// Draws a run's programs.
    pub fn draw(random: &mut Random) -> Self {
        match random.below(5) {
            0 | 1 => Self::Newest,
            _ => Self::Mixed(random.between(1, 20) * SECOND),
        }
    }
}

/// What a disk remembers of levels, and which program runs on it.
#[derive(Clone, Copy, Debug)]
pub struct LevelState {
    reads: FeatureLevel,
    data: FeatureLevel,
    born: Option<FeatureLevel>,
    hold: Hold,
}

impl Default for LevelState {
    fn default() -> Self {
        let first = FeatureLevel::FIRST;
        Self { reads: first, data: first, born: None, hold: Hold::default() }
    }
}

impl LevelState {
    /// The highest level that the program reads.
    pub fn reads(&self) -> FeatureLevel {
        self.reads
    }

    /// The level of the disk's data.
    pub fn data(&self) -> FeatureLevel {
        self.data
    }

    /// Whether a program that reads up to `reads` would be a newer one than ran here before.
    pub fn is_upgrade(&self, reads: FeatureLevel) -> bool {
        self.born.is_some() && reads > self.reads
    }

    /// Starts a program that reads up to `reads`; returns what its node is told.
    pub fn start(&mut self, releases: Releases, reads: FeatureLevel) -> UpgradeConfig {
        self.reads = reads;
        let founded_by = if releases == Releases::Newest { FeatureLevel::NEWEST } else { FeatureLevel::FIRST };
        let born = *self.born.get_or_insert(founded_by);
        let hold = if releases == Releases::Held { Hold { number: 1, on: true } } else { self.hold };
        let finalize_after = if let Releases::Mixed(after) = releases { after } else { u64::MAX };
        UpgradeConfig { program: reads.first_version().to_owned(), reads, data: self.data, born, hold, finalize_after }
    }

    /// Notes what the disk remembers from now on. Returns whether its data was raised to another level.
    pub fn keep(&mut self, kept: Kept) -> bool {
        let raised = kept.data > self.data;
        (self.data, self.born, self.hold) = (kept.data, Some(kept.born), kept.hold);
        raised
    }
}

/// Removes from a late frame what was true only of its connection: one of the two nodes has restarted since, which
/// began a new one. (Paxos has to bear late messages all the same. What a program says of itself is true of its
/// connection, and so is what the other one reads.)
pub(crate) fn drop_connection_state(frame: &mut Frame, reads: FeatureLevel) {
    let is_connection_scoped = |message: &PeerMessage| match message {
        PeerMessage::Probe(_)
        | PeerMessage::Heard(_)
        | PeerMessage::Standing(_)
        | PeerMessage::Started(_)
        | PeerMessage::Remembered { .. }
        | PeerMessage::Origin { .. }
        | PeerMessage::Introduction(_)
        | PeerMessage::Refused(_)
        | PeerMessage::Health(_) => true,
        PeerMessage::Paxos { .. }
        | PeerMessage::Members { .. }
        | PeerMessage::MembersHeard { .. }
        | PeerMessage::Pull { .. }
        | PeerMessage::Part(_)
        | PeerMessage::NoPart { .. }
        | PeerMessage::Pay { .. }
        | PeerMessage::Paid { .. }
        | PeerMessage::Errand { .. }
        | PeerMessage::Report { .. }
        | PeerMessage::Checksums(_)
        | PeerMessage::Survey
        | PeerMessage::Surveyed(_)
        | PeerMessage::Roster(_)
        | PeerMessage::Change { .. } => false,
    };
    frame.messages.retain(|message| !is_connection_scoped(message) && message.since() <= reads);
}

/// A message in `frame` that a program does not know if it reads only up to level `reads`.
pub(crate) fn unreadable_message(reads: FeatureLevel, frame: &Frame) -> Option<&PeerMessage> {
    frame.messages.iter().find(|message| message.since() > reads)
}
