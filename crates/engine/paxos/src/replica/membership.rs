//! Reconfiguration: the transition from one configuration to the next.
//!
//! * Nothing is proposed after a configuration change, nor proposed again: a value that phase 1 reports there was never chosen. Its
//!   proposer had another value in the change's slot, and a quorum that had accepted the later value would have reported that one too.
//! * Proposing a change ends the leader's lease. So once the change is chosen, no replica answers alone in the old configuration.
//! * A replica switches when it knows that the change is chosen. A leader stands again in the next configuration, whose ballots are all
//!   above those of the one before. So no ballot leads in two configurations, and a value accepted after a change that was not yet known is
//!   recognized by its ballot, and is not reported.
//! * A voter of the next configuration holds everything through the change, since only then does it know that it is a voter. Its log
//!   records the change as chosen before any promise in that configuration.

use super::{Replica, Role};
use crate::{Ballot, Configuration, Message, NodeId, Run, Slot, Value};

/// Why a configuration change was not proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReconfigureError {
    /// This replica cannot propose anything.
    #[error("this replica does not lead")]
    NotLeader,
    /// Another change has already been proposed.
    #[error("another change of this shard is under way")]
    InProgress,
}

impl Replica {
    /// Proposes the end of this configuration; `next` gets the following number. Nothing else is proposed until the
    /// next configuration has a leader.
    pub fn propose_reconfiguration(&mut self, next: Configuration) -> Result<Slot, ReconfigureError> {
        match &self.role {
            Role::Leader(leadership) if leadership.reconfiguring => return Err(ReconfigureError::InProgress),
            Role::Leader(_) => {}
            _ => return Err(ReconfigureError::NotLeader),
        }
        let next = Configuration { number: self.configuration.number + 1, ..next };
        let slot = self.propose_all(Run::One([Value::Reconfigure(Box::new(next))]));
        self.mark_reconfiguring();
        self.check_invariants();
        Ok(slot)
    }

    /// Whether [`Replica::propose`] would accept a value: this replica leads, and has not proposed the end of its
    /// configuration.
    pub fn accepts_proposals(&self) -> bool {
        matches!(&self.role, Role::Leader(leadership) if !leadership.reconfiguring)
    }

    /// Whether this replica is a voter or a standby.
    pub fn is_member(&self) -> bool {
        self.has_joined() && self.configuration.contains(self.me)
    }

    /// Whether this replica knows the configuration that it joined with. Until then it only learns, and holds nothing
    /// that a peer needs.
    pub fn has_joined(&self) -> bool {
        self.configuration.number >= self.floor
    }

    /// The number of the configuration that it joined with.
    pub fn floor(&self) -> u64 {
        self.floor
    }

    /// Whether this replica votes.
    pub(super) fn votes(&self) -> bool {
        self.has_joined() && self.quorum().contains(self.me)
    }

    /// Whether the configuration without this replica has chosen something. Then an accept quorum of it holds
    /// everything that this replica does, and no member needs this replica any more.
    pub fn is_dispensable(&self) -> bool {
        self.has_joined() && !self.is_member() && self.chosen_past_change
    }

    /// Notes that a snapshot of everything up to `slot`, from the node `from`, is in place and durable. `configuration`
    /// governs the slots behind it, and was made by the change at `since`. What this log holds up to `slot` no longer
    /// counts. A leader that was elected while the snapshot was on its way stops leading: other voters have chosen what
    /// it counts as open, perhaps under a later ballot, and its own proposals up to `slot` will never be delivered.
    pub fn install(&mut self, from: NodeId, slot: Slot, configuration: Configuration, since: Slot) {
        if slot <= self.delivered {
            return;
        }
        self.delivered = slot;
        if self.is_leader() {
            self.step_down();
        }
        if slot <= self.chosen {
            return self.check_invariants();
        }
        self.tail.truncate_through(slot);
        self.chosen = slot;
        self.safe = self.safe.max(slot);
        self.first = self.first.max(slot.next());
        if let Some(following) = &mut self.following {
            following.through = following.through.max(slot);
        }
        if configuration.number > self.configuration.number {
            self.enter(configuration);
        }
        self.chosen_past_change |= slot > since;
        self.source = (from != self.me).then_some(from);
        if let Some(catchup) = self.catchup.take() {
            // A snapshot from before the change that this replica has heard of does not say what comes after it, as a log would.
            self.fetch(from, if self.lacks_configuration() { catchup.target.max(slot.next()) } else { catchup.target });
        }
        self.count_promises();
        self.check_invariants();
    }

    /// Whether this replica has heard of a later configuration than its own.
    pub fn lacks_configuration(&self) -> bool {
        self.highest_configuration > self.configuration.number
    }

    /// Notes that the log through this slot is gone.
    pub fn trim(&mut self, through: Slot) {
        self.first = self.first.max(through.next());
    }

    /// Whether `message` should be handled. Ballots and votes belong to one configuration: a peer in an earlier one is told to catch up,
    /// and a peer in a later one is asked for the missing slots.
    pub(super) fn admits(&mut self, from: NodeId, configuration: u64, message: &Message) -> bool {
        match message {
            // Messages about chosen values, which are the same in every configuration.
            Message::Fetch { .. } | Message::Learn { .. } | Message::Ahead { .. } | Message::Trimmed { .. } => true,
            _ if configuration < self.configuration.number => {
                self.send(from, Message::Ahead { chosen: self.chosen });
                false
            }
            _ if configuration > self.configuration.number => {
                self.hear_of(from, configuration);
                false
            }
            Message::PreVote { .. } => self.configuration.contains(from) && self.votes(),
            // Messages that only voters send to voters.
            Message::PreVoted { .. }
            | Message::Prepare { .. }
            | Message::Promise { .. }
            | Message::TakeOver { .. }
            | Message::Confirm { .. }
            | Message::Confirmed { .. } => self.quorum().contains(from) && self.votes(),
            // Messages between members. (A standby that once voted may have promised more than its leader knows.)
            Message::Refuse { .. } | Message::Accept { .. } | Message::Ack { .. } | Message::Watermark { .. } => {
                self.configuration.contains(from) && self.is_member()
            }
        }
    }

    /// Enters the next configuration, now that the change that ends this one is chosen here.
    pub(super) fn enter(&mut self, next: Configuration) {
        assert!(next.number > self.configuration.number, "configurations count up");
        let led = self.is_leader();
        if led {
            // So that the others enter the next configuration before they are asked to promise in it.
            self.broadcast_watermark(|_, _| true, &|_| true);
        }
        self.configuration = next;
        self.tail.forget_earlier(self.configuration.number, self.chosen);
        self.chosen_past_change = false;
        self.step_down();
        if led && self.votes() {
            self.stand_again();
        }
    }

    /// Notes that the last value proposed is a configuration change.
    pub(super) fn mark_reconfiguring(&mut self) {
        if let Role::Leader(leadership) = &mut self.role {
            leadership.reconfiguring = true;
            leadership.change_at = leadership.next.prev();
        }
    }

    /// The ballot under which this leader may hold a lease; `None` once it no longer leads, or has proposed the end of its
    /// configuration.
    pub fn may_lease(&self) -> Option<Ballot> {
        self.leadership().filter(|leadership| !leadership.reconfiguring).map(|leadership| leadership.ballot)
    }
}
