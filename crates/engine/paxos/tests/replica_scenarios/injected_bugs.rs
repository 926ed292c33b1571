//! Embedders that each break one rule, to show that the fuzzer's checks can fail.

use paxos::{Ballot, Message, NodeId, QuorumSystem, Replica, Slot};

/// The rule that is broken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum InjectedBug {
    #[default]
    Nothing,
    /// The disk says "durable" when it is not.
    PretendsDurable,
    /// Messages do not wait until what they report is durable.
    AnswersBeforeDurable,
    /// A restarted node has an empty disk.
    Amnesia,
    /// A restarted node remembers what it accepted, but not what else it promised.
    ForgottenPromises,
    /// A crash can lose a record and keep a later one.
    HolesOnDisk,
    /// Acknowledgements speak for one slot more than they should.
    ForgedAck,
    /// The leader counts an acknowledgement under whatever ballot it has now.
    AckWithoutBallot,
    /// The follower counts a watermark for whatever ballot it accepted under.
    WatermarkWithoutBallot,
    /// Each accept claims to be its ballot's first.
    AcceptWithoutStart,
    /// Promises do not report what was accepted.
    HiddenVotes,
    /// Promises do not say under which ballot a value was accepted.
    VotesWithoutBallot,
    /// Promises do not say how far the log is chosen.
    HiddenWatermark,
    /// The candidate counts a promise for whatever ballot it has now.
    PromiseWithoutBallot,
    /// The log is served to peers as far as it goes, chosen or not.
    LogReadBeyondChosen,
    /// One node believes that it is a prepare quorum by itself; the others do not.
    DisjointQuorums,
    /// Receivers take every message for one of their own configuration.
    AnyConfiguration,
    /// Voters confirm every ballot, whatever they have promised.
    ConfirmsAnything,
}

impl InjectedBug {
    /// The quorum system that `node` believes in.
    pub fn quorum_at(self, node: NodeId, quorum: &QuorumSystem) -> QuorumSystem {
        let voters = quorum.voters();
        if self == Self::DisjointQuorums && node == NodeId(1) {
            let all = voters.len();
            return QuorumSystem::flexible(voters.iter().copied(), 1, all).expect("1 + n > n");
        }
        quorum.clone()
    }

    /// What arrives at `receiver` when `from` has sent `message`.
    pub fn forge(self, from: NodeId, mut message: Message, receiver: &Replica) -> (NodeId, Message) {
        let own = receiver.promised();
        match (self, &mut message) {
            (Self::ForgedAck, Message::Ack { through, .. }) => *through = through.next(),
            (Self::AckWithoutBallot, Message::Ack { ballot, .. })
            | (Self::PromiseWithoutBallot, Message::Promise { ballot, .. }) => *ballot = own,
            (Self::WatermarkWithoutBallot, Message::Watermark { ballot, start, .. }) => {
                if let Some(followed) = receiver.leader().filter(|leader| leader.node != receiver.me()) {
                    *ballot = followed;
                    *start = Slot(1);
                    return (followed.node, message);
                }
            }
            (Self::AcceptWithoutStart, Message::Accept { start, at, .. }) => *start = *at,
            (Self::HiddenVotes, Message::Promise { accepted, .. }) => accepted.clear(),
            (Self::VotesWithoutBallot, Message::Promise { accepted, .. }) => {
                // Each vote claims its own ballot, so that none of them contradicts another.
                for vote in accepted {
                    vote.ballot = Ballot { round: 1_000 - vote.ballot.round.min(999), node: vote.ballot.node };
                }
            }
            (Self::HiddenWatermark, Message::Promise { chosen, .. }) => *chosen = Slot::ZERO,
            (Self::ConfirmsAnything, Message::Refuse { ballot, .. }) => {
                let ballot = *ballot;
                return (from, Message::Confirmed { ballot, round: u64::MAX });
            }
            _ => {}
        }
        (from, message)
    }
}
