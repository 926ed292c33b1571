//! Simulates releases of different feature levels side by side.
//!
//! An old release is the current code, configured to read only an earlier level. It sends no later messages and must receive none, because
//! the real first release drops a whole frame that contains an unknown message.

use crate::clock::{Micros, SECOND};
use crate::random::Random;
use host::{StoredLevels, UpgradeConfig};
use wire::Hold;
use wire::peer::{Frame, PeerMessage};
use world::FeatureLevel;

/// Which releases the machines of a run boot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Releases {
    /// The first release.
    First,
    /// The newest, while the cluster is held at the first level.
    OnHold,
    /// The newest release from the founding on, so the cluster goes to the newest level without delay.
    Newest,
    /// The cluster was founded with the first release, and each boot draws a release that may run there. The level is raised once every
    /// machine has run the newest release for this long.
    Mixed(Micros),
}

impl Releases {
    /// Draws the releases of a run.
    pub fn draw(random: &mut Random) -> Self {
        match random.below(5) {
            0 | 1 => Self::Newest,
            _ => Self::Mixed(random.between(1, 20) * SECOND),
        }
    }
}

/// A disk's feature-level state, and the release that runs on it.
#[derive(Clone, Copy, Debug)]
pub struct LevelState {
    reads: FeatureLevel,
    data: FeatureLevel,
    founded_at: Option<FeatureLevel>,
    hold: Hold,
}

impl Default for LevelState {
    fn default() -> Self {
        let first = FeatureLevel::FIRST;
        Self { reads: first, data: first, founded_at: None, hold: Hold::default() }
    }
}

impl LevelState {
    /// The highest level that the release reads.
    pub fn reads(&self) -> FeatureLevel {
        self.reads
    }

    /// The level of the disk's data.
    pub fn data(&self) -> FeatureLevel {
        self.data
    }

    /// Whether a release that reads up to `reads` is newer than the last one that ran here.
    pub fn is_upgrade(&self, reads: FeatureLevel) -> bool {
        self.founded_at.is_some() && reads > self.reads
    }

    /// Boots a release that reads up to `reads`, and returns the node's upgrade configuration.
    pub fn start(&mut self, releases: Releases, reads: FeatureLevel) -> UpgradeConfig {
        self.reads = reads;
        let founded_by = if releases == Releases::Newest { FeatureLevel::NEWEST } else { FeatureLevel::FIRST };
        let oldest = *self.founded_at.get_or_insert(founded_by);
        let hold = if releases == Releases::OnHold { Hold { number: 1, on: true } } else { self.hold };
        let finalize_after = if let Releases::Mixed(after) = releases { after } else { Micros::MAX };
        UpgradeConfig {
            program: reads.first_version().to_owned(),
            reads,
            data: self.data,
            oldest,
            hold,
            finalize_after,
        }
    }

    /// Stores the node's feature-level state. Returns whether the data's level was raised.
    pub fn keep(&mut self, kept: StoredLevels) -> bool {
        let raised = kept.data > self.data;
        (self.data, self.founded_at, self.hold) = (kept.data, Some(kept.oldest), kept.hold);
        raised
    }
}

/// Filters a frame that arrives after either node has restarted. Paxos must tolerate such late messages, but connection-scoped ones, and
/// those that the receiver's new release cannot read, would never cross into a new connection.
pub(crate) fn drop_connection_state(frame: &mut Frame, reads: FeatureLevel) {
    let is_connection_scoped = |message: &PeerMessage| match message {
        PeerMessage::Probe(_)
        | PeerMessage::ProbeReply(_)
        | PeerMessage::Version(_)
        | PeerMessage::Booted(_)
        | PeerMessage::KnownBoots { .. }
        | PeerMessage::Origin { .. }
        | PeerMessage::Introduction(_)
        | PeerMessage::Refused(_)
        | PeerMessage::RosterCheck(_)
        | PeerMessage::Forward(_)
        | PeerMessage::Health(_) => true,
        PeerMessage::Paxos { .. }
        | PeerMessage::Members { .. }
        | PeerMessage::MembersHeard { .. }
        | PeerMessage::Pull { .. }
        | PeerMessage::Part(_)
        | PeerMessage::Fragment(_)
        | PeerMessage::NoPart { .. }
        | PeerMessage::Pay { .. }
        | PeerMessage::Paid { .. }
        | PeerMessage::Estate { .. }
        | PeerMessage::EstateAck { .. }
        | PeerMessage::Estates { .. }
        | PeerMessage::EstateAcks { .. }
        | PeerMessage::ForwardedPay { .. }
        | PeerMessage::Errand { .. }
        | PeerMessage::Report { .. }
        | PeerMessage::Checksums(_)
        | PeerMessage::StatusPoll
        | PeerMessage::StatusReport(_)
        | PeerMessage::Profile(_)
        | PeerMessage::Roster(_)
        | PeerMessage::Cheer(_)
        | PeerMessage::LogTime(_)
        | PeerMessage::Services(_)
        | PeerMessage::Expectations(_)
        | PeerMessage::Access(_)
        | PeerMessage::Change { .. } => false,
    };
    frame.messages.retain(|message| !is_connection_scoped(message) && message.since() <= reads);
}

/// A message in `frame` that is newer than level `reads`, if any.
pub(crate) fn unreadable_message(reads: FeatureLevel, frame: &Frame) -> Option<&PeerMessage> {
    frame.messages.iter().find(|message| message.since() > reads)
}
