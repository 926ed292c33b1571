//! Messages between shards. A request is addressed to a bucket, whichever shard holds it; a reply to the replica that asked.

use crate::effect::ReplicaAddress;
use crate::game::{Errand, EstateReport, Input, Payment, Report, ShardSlot};
use paxos::{NodeId, Slot};
use placement::ShardId;
use primitives::{Bucket, PlayerName, WorldSeed};
use std::collections::VecDeque;
use wire::peer::PeerMessage;
use wire::{Causes, Receipt};

/// A message from one shard to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShardMessage {
    /// Credit this payment.
    Payment {
        /// The replica that waits for the acknowledgement.
        sender: ReplicaAddress,
        /// The payment.
        payment: Payment,
        /// The slots that the message depends on.
        causes: Causes,
    },
    /// The payment is in the wallet.
    PaymentAck {
        /// The bucket that paid.
        bucket: Bucket,
        /// The player who was paid.
        player: PlayerName,
        /// The payment's number.
        seq: u64,
        /// The slots that the message depends on.
        causes: Causes,
    },
    /// Run this errand.
    Errand {
        /// The replica that waits for the report.
        sender: ReplicaAddress,
        /// The errand.
        errand: Box<Errand>,
        /// The slots that the message depends on.
        causes: Causes,
    },
    /// The errand has run.
    Report {
        /// Its result.
        report: Box<Report>,
        /// The slot that decided the result.
        receipt: Receipt,
    },
    /// Add these reports to the estate index. They have no causes, because a restore rebuilds the index.
    Estates {
        /// The replica that waits for the acknowledgement.
        sender: ReplicaAddress,
        /// The reports.
        reports: Vec<EstateReport>,
    },
    /// The estate index has these reports.
    EstateAcks(Vec<EstateReport>),
}

impl ShardMessage {
    /// The slots that the message depends on.
    pub(super) fn causes(&self) -> impl Iterator<Item = ShardSlot> {
        let (listed, reported) = match self {
            Self::Payment { causes, .. } | Self::PaymentAck { causes, .. } | Self::Errand { causes, .. } => {
                (&causes[..], None)
            }
            Self::Report { receipt, .. } => (&[][..], Some((receipt.shard, receipt.slot))),
            Self::Estates { .. } | Self::EstateAcks(_) => (&[][..], None),
        };
        listed.iter().copied().chain(reported)
    }

    /// The node that waits for the reply, if the message is a request.
    pub fn origin(&self) -> Option<NodeId> {
        match self {
            Self::Payment { sender, .. } | Self::Errand { sender, .. } | Self::Estates { sender, .. } => Some(sender.0),
            Self::PaymentAck { .. } | Self::Report { .. } | Self::EstateAcks(_) => None,
        }
    }

    /// Whether a player may be waiting for the message. If it left with a flush, it would just miss its receiver's background round.
    pub fn is_urgent(&self) -> bool {
        matches!(self, Self::Errand { .. } | Self::Report { .. } | Self::Payment { .. })
    }

    /// The message as it travels from node `me` to shard `to` on another node.
    pub fn into_peer_message(self, me: NodeId, to: ShardId) -> PeerMessage {
        match self {
            Self::Payment { sender, payment, causes } if sender.0 != me => {
                PeerMessage::ForwardedPay { sender, to, payment, causes }
            }
            Self::Payment { sender: (_, from), payment, causes } => PeerMessage::Pay { from, to, payment, causes },
            Self::PaymentAck { bucket, player, seq, causes } => PeerMessage::Paid { to, bucket, player, seq, causes },
            Self::Errand { sender, errand, causes } => PeerMessage::Errand { home: sender, to, errand, causes },
            Self::Report { report, receipt } => PeerMessage::Report { to, report, receipt },
            Self::Estates { sender, reports } => PeerMessage::Estates { sender, to, reports },
            Self::EstateAcks(reports) => PeerMessage::EstateAcks { to, reports },
        }
    }
}

/// The receiver of a [`ShardMessage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// The leader of the shard that holds this bucket.
    Bucket(Bucket),
    /// This replica.
    Replica(ReplicaAddress),
}

/// A message for the host to route.
pub type Outgoing = (Destination, ShardMessage);

/// The messages of one replica that the host has yet to take. The host empties it in every turn.
#[derive(Debug)]
pub(super) struct Outbox {
    sender: ReplicaAddress,
    seed: WorldSeed,
    messages: VecDeque<Outgoing>,
}

impl Outbox {
    pub fn new(sender: ReplicaAddress, seed: WorldSeed) -> Self {
        Self { sender, seed, messages: VecDeque::new() }
    }

    pub fn pay(&mut self, payment: Payment) {
        let to = Destination::Bucket(Input::Payment(&payment).bucket(self.seed));
        self.messages.push_back((to, ShardMessage::Payment { sender: self.sender, payment, causes: Causes::new() }));
    }

    pub fn acknowledge(&mut self, to: ReplicaAddress, Payment { from: bucket, player, seq, .. }: Payment) {
        let ack = ShardMessage::PaymentAck { bucket, player, seq, causes: Causes::new() };
        self.messages.push_back((Destination::Replica(to), ack));
    }

    /// `causes` are those that the sender's own log does not imply yet.
    pub fn send_errand(&mut self, errand: Errand, causes: Causes) {
        let to = Destination::Bucket(Input::Errand(&errand).bucket(self.seed));
        self.messages.push_back((to, ShardMessage::Errand { sender: self.sender, errand: Box::new(errand), causes }));
    }

    pub fn report(&mut self, to: ReplicaAddress, report: Report, receipt: Receipt) {
        self.messages.push_back((Destination::Replica(to), ShardMessage::Report { report: Box::new(report), receipt }));
    }

    pub fn report_estates(&mut self, to: Bucket, reports: Vec<EstateReport>) {
        self.messages.push_back((Destination::Bucket(to), ShardMessage::Estates { sender: self.sender, reports }));
    }

    pub fn acknowledge_estates(&mut self, to: ReplicaAddress, reports: Vec<EstateReport>) {
        if !reports.is_empty() {
            self.messages.push_back((Destination::Replica(to), ShardMessage::EstateAcks(reports)));
        }
    }

    /// Takes the next message, and adds the sender's `applied` slot to its causes. `None` is for a log below feature level 3, whose
    /// messages name no causes.
    pub fn pop(&mut self, applied: Option<Slot>) -> Option<Outgoing> {
        let (to, mut message) = self.messages.pop_front()?;
        match &mut message {
            ShardMessage::Payment { causes, .. }
            | ShardMessage::PaymentAck { causes, .. }
            | ShardMessage::Errand { causes, .. } => match applied {
                Some(slot) => causes.push((self.sender.1, slot)),
                None => causes.clear(),
            },
            // The cause of an errand's report is its receipt.
            ShardMessage::Report { .. } | ShardMessage::Estates { .. } | ShardMessage::EstateAcks(_) => {}
        }
        Some((to, message))
    }
}
