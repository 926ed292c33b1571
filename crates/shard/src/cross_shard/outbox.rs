//! Messages between shards. A request is addressed to a bucket, whichever shard holds it; a reply to the replica that asked.

use crate::effect::ReplicaAddress;
use crate::game::{Errand, Input, Payment, Report};
use placement::ShardId;
use primitives::{Bucket, PlayerName, WorldSeed};
use std::collections::VecDeque;
use wire::Receipt;
use wire::peer::PeerMessage;

/// A message from one shard to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShardMessage {
    /// Credit this payment.
    Payment {
        /// The replica that waits for the acknowledgement.
        sender: ReplicaAddress,
        /// The payment.
        payment: Payment,
    },
    /// The payment is in the wallet.
    PaymentAck {
        /// The bucket that paid.
        bucket: Bucket,
        /// The player who was paid.
        player: PlayerName,
        /// The payment's number.
        seq: u64,
    },
    /// Run this errand.
    Errand {
        /// The replica that waits for the report.
        sender: ReplicaAddress,
        /// The errand.
        errand: Box<Errand>,
    },
    /// The errand has run.
    Report {
        /// Its result.
        report: Box<Report>,
        /// The slot that decided the result.
        receipt: Receipt,
    },
}

impl ShardMessage {
    /// The message as it travels to shard `to` on another node.
    pub fn into_peer_message(self, to: ShardId) -> PeerMessage {
        match self {
            Self::Payment { sender: (_, from), payment } => PeerMessage::Pay { from, to, payment },
            Self::PaymentAck { bucket, player, seq } => PeerMessage::Paid { to, bucket, player, seq },
            Self::Errand { sender, errand } => PeerMessage::Errand { home: sender, to, errand },
            Self::Report { report, receipt } => PeerMessage::Report { to, report, receipt },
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
        self.messages.push_back((to, ShardMessage::Payment { sender: self.sender, payment }));
    }

    pub fn acknowledge(&mut self, to: ReplicaAddress, Payment { from: bucket, player, seq, .. }: Payment) {
        self.messages.push_back((Destination::Replica(to), ShardMessage::PaymentAck { bucket, player, seq }));
    }

    pub fn send_errand(&mut self, errand: Errand) {
        let to = Destination::Bucket(Input::Errand(&errand).bucket(self.seed));
        self.messages.push_back((to, ShardMessage::Errand { sender: self.sender, errand: Box::new(errand) }));
    }

    pub fn report(&mut self, to: ReplicaAddress, report: Report, receipt: Receipt) {
        self.messages.push_back((Destination::Replica(to), ShardMessage::Report { report: Box::new(report), receipt }));
    }

    pub fn pop(&mut self) -> Option<Outgoing> {
        self.messages.pop_front()
    }
}
