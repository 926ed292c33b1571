//! Dispatches connections and frames from other nodes.

use super::Host;
use crate::clock::{Mono, Now};
use crate::effect::{PartRead, Reader};
use crate::leadership::Sender;
use crate::outbox::Class;
use crate::snapshots::PartReply;
use paxos::{NodeId, Slot};
use placement::{Founding, KeyId};
use primitives::FeatureLevel;
use shard::{Replica, ShardMessage};
use wire::peer::{Frame, PeerMessage};
use wire::processes::Expectations;
use wire::vitals::ServiceCounts;

impl Host {
    /// There is a new connection to `node`, which has proven to hold `key` and speaks at least the protocol of level `speaks`.
    pub fn handle_connected(&mut self, now: Now, node: NodeId, key: KeyId, speaks: FeatureLevel) {
        self.cluster.handle_connected(now.mono, node, key, speaks, &mut self.outbox);
    }

    /// A frame from a peer.
    pub fn handle_frame(&mut self, now: Now, from: NodeId, Frame { epoch, incarnation, mut messages }: Frame) {
        let sender = Sender { node: from, incarnation, epoch };
        for message in messages.extract_if(.., |message| Class::of(message) == Class::Handshake) {
            let is_refusal = matches!(message, PeerMessage::Refused(_));
            self.handle_message(now, sender, message);
            if is_refusal {
                return;
            }
        }
        if !self.cluster.admit_frame(from, !messages.is_empty()) {
            return;
        }
        let changes = self.cluster.meet(from, incarnation);
        if !changes.restarted.is_empty() {
            self.leadership.forget_grants_of(from);
        }
        self.handle_liveness(now.mono, &changes);
        let drops_writes = self.drops_writes(now.mono);
        for message in messages {
            if !drops_writes || Class::of(&message) != Class::Writing {
                self.handle_message(now, sender, message);
            }
        }
    }

    /// Tells the close peers which services the driver expects. Returns that, merged with what the peers have told.
    pub fn gossip_services(&mut self, own: ServiceCounts) -> &ServiceCounts {
        self.merge_services(own);
        for peer in self.cluster.close_peers().filter(|_| !self.services.is_empty()) {
            self.outbox.send(peer, PeerMessage::Services(self.services.clone()));
        }
        &self.services
    }

    /// Like [`Host::gossip_services`], for the numbers of processes.
    pub fn gossip_expectations(&mut self, own: &Expectations) -> &Expectations {
        self.expectations.merge(own);
        for peer in self.cluster.close_peers().filter(|_| !self.expectations.is_empty()) {
            self.outbox.send(peer, PeerMessage::Expectations(self.expectations.clone()));
        }
        &self.expectations
    }

    fn merge_services(&mut self, counts: ServiceCounts) {
        for (service, count) in counts {
            self.services.entry(service).and_modify(|known| *known = count.max(*known)).or_insert(count);
        }
    }

    fn handle_message(&mut self, now: Now, sender: Sender, message: PeerMessage) {
        let from = sender.node;
        let Self { cluster, leadership, replicas, snapshots, outbox, .. } = self;
        match message {
            PeerMessage::Paxos { shard, configuration, message } if replicas.get(shard).is_some() => {
                self.elector(now.mono).deliver(sender, shard, configuration, message);
            }
            PeerMessage::Paxos { shard, configuration, message } => {
                let (membership, mut cx) = self.membership();
                membership.consider_joining(sender, shard, (configuration, message), &mut cx);
            }

            PeerMessage::Pay { from: payer, to, payment, causes } => {
                self.deliver_from(now.mono, from, to, ShardMessage::Payment { sender: (from, payer), payment, causes });
            }
            PeerMessage::ForwardedPay { sender, to, payment, causes } => {
                self.deliver(to, ShardMessage::Payment { sender, payment, causes });
            }
            PeerMessage::Paid { to, bucket, player, seq, causes } => {
                self.deliver(to, ShardMessage::PaymentAck { bucket, player, seq, causes });
            }
            PeerMessage::Errand { home, to, errand, causes } => {
                self.deliver_from(now.mono, from, to, ShardMessage::Errand { sender: home, errand, causes });
            }
            PeerMessage::Estate { sender, to, report } => {
                self.deliver_from(now.mono, from, to, ShardMessage::Estates { sender, reports: vec![report] });
            }
            PeerMessage::Estates { sender, to, reports } => {
                self.deliver_from(now.mono, from, to, ShardMessage::Estates { sender, reports });
            }
            PeerMessage::EstateAck { to, report } => self.deliver(to, ShardMessage::EstateAcks(vec![report])),
            PeerMessage::EstateAcks { to, reports } => self.deliver(to, ShardMessage::EstateAcks(reports)),
            PeerMessage::Report { to, report, receipt } => self.deliver(to, ShardMessage::Report { report, receipt }),

            PeerMessage::Probe(probe) => {
                let changes = cluster.handle_probe(now.mono, from, &probe);
                leadership.handle_probe(from, &probe, replicas);
                // A read may wait at the peer.
                self.replication.send_watermarks(&|node| node == from, replicas);
                self.handle_liveness(now.mono, &changes);
            }
            PeerMessage::ProbeReply(answer) => {
                let (sent, changes) = cluster.handle_probe_answer(now.mono, from, &answer);
                if let Some(sent) = sent {
                    leadership.handle_probe_answer(from, sent, &answer, replicas);
                    replicas.wake(self.schedule.awaiting_proof());
                }
                self.handle_liveness(now.mono, &changes);
            }

            PeerMessage::Members { shard, configuration } => {
                let (membership, mut cx) = self.membership();
                membership.handle_members(from, shard, &configuration, &mut cx);
            }
            PeerMessage::MembersHeard { shard, number, boot } => {
                // A node forgets the members when it restarts.
                if cluster.detector().boot(from) == Some(boot) {
                    self.routing.handle_announcement_ack(from, shard, number);
                }
            }

            PeerMessage::Pull { shard, slot, after, offset } => {
                let offset = offset.unwrap_or(0);
                self.handle_pull(now.mono, &PartRead { shard, to: Reader::Peer(from), slot, after, offset });
            }
            PeerMessage::Fragment(fragment) => snapshots.handle_fragment(now.mono, from, &fragment, replicas),
            PeerMessage::Part(part) => snapshots.handle_part(now.mono, from, *part, replicas),
            PeerMessage::NoPart { shard, slot } => snapshots.handle_no_part(now.mono, from, (shard, slot), replicas),

            PeerMessage::Introduction(introduction) => {
                if cluster.handle_introduction(now.mono, (from, sender.incarnation), *introduction, outbox) {
                    self.follow_read_levels();
                }
            }
            PeerMessage::Refused(why) => cluster.handle_refusal(from, why),
            PeerMessage::Origin { founding, certain, asks } => {
                if certain {
                    self.join_founded(&founding);
                }
                self.cluster.handle_founding(from, founding, (certain, asks), &mut self.outbox);
            }
            PeerMessage::Version(standing) => {
                cluster.handle_version(from, *standing, outbox);
                self.wake_outdated_leaders();
            }
            PeerMessage::Booted(boot) => {
                if cluster.handle_boot(from, sender.incarnation, boot) {
                    leadership.forget_grants_of(from);
                }
            }
            PeerMessage::KnownBoots { peer_boots, sure } => {
                cluster.handle_known_boots(from, &peer_boots, sure);
                self.check_rollback(now);
                self.cluster.rollback().announce_boot(from, &mut self.outbox);
            }
            PeerMessage::Forward(message) => self.handle_forward_message(now, from, *message),
            PeerMessage::Cheer(message) => self.handle_cheer_message(now.mono, from, *message),
            PeerMessage::Access(message) => self.access.handle(from, message, outbox),
            PeerMessage::Services(counts) => self.merge_services(counts),
            PeerMessage::Expectations(theirs) => self.expectations.merge(&theirs),
            PeerMessage::LogTime(time) => self.clock.observe(now.mono, time),
            PeerMessage::Health(report) => cluster.handle_health(now.mono, from, *report),
            PeerMessage::Checksums(checksums) => cluster.handle_checksums(from, &checksums, replicas),

            PeerMessage::StatusPoll => self.answer_status_poll(now.mono, from),
            PeerMessage::StatusReport(report) => self.handle_status_report(now, from, *report),
            PeerMessage::Profile(message) => self.handle_profile_message(now.mono, from, *message),
            PeerMessage::Roster(roster) => self.handle_roster(now.mono, *roster),
            PeerMessage::RosterCheck(message) => self.handle_roster_check(from, *message),
            PeerMessage::Change { shard, configuration, change } => {
                let (membership, mut cx) = self.membership();
                membership.follow_plan(now, shard, configuration, change, &mut cx);
            }
        }
    }

    /// `from` requests the part of the snapshot at `slot` that follows the key `after`.
    pub(super) fn handle_pull(&mut self, now: Mono, read: &PartRead) {
        if let Some(fragment) = self.snapshots.next_fragment(now, read) {
            self.reply_with_part(now, read, PartReply::Fragment(fragment));
        } else if self.replicas.get(read.shard).is_none() || !self.snapshots.serve(now, read.clone()) {
            // An explicit refusal saves the peer a time-out, for instance if this node has left the shard during the transfer.
            self.reply_with_part(now, read, PartReply::Missing);
        }
    }

    /// Adopts a peer's certain founding, if this node turns out to be no founder and its replicas are still empty.
    fn join_founded(&mut self, theirs: &Founding) {
        let is_empty = |replica: &Replica| replica.paxos().floor() == 0 && replica.paxos().chosen() == Slot::ZERO;
        if self.replicas.iter().all(|(_, replica)| is_empty(replica))
            && let Some(first_map) = self.cluster.join_founded(theirs)
        {
            let (membership, mut cx) = self.membership();
            membership.adopt_first_map(first_map, &mut cx);
        }
    }
}
