//! Deliberate bugs that test the oracle: each breaks an assumption of the protocol, and some check must catch it. They are injected on the
//! simulated disk or wire, so the production code needs no switches for them.

use crate::plan::RESTRICTED_HOME;
use bytes::Bytes;
use intershard::Chore;
use paxos::{Message, Slot};
use placement::PeerBoots;
use wire::history::{EventId, FeedEvent};
use wire::peer::{Frame, PeerMessage};
use wire::records::RecordReply;
use wire::stream::{Push, Update};
use wire::{Answer, AnswerBody, CheerCounts, Envelope, Reply, Request, RequestBody};
use world::{Acorns, EventKind, FieldView, Outcome, PlayerName, Rejection};

/// A deliberate bug.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Sabotage {
    /// No bug.
    #[default]
    None,
    /// A crash wipes the disk, and the node keeps its incarnation.
    Amnesia,
    /// Writes are reported durable as soon as they are submitted.
    EarlyDurability,
    /// The network acknowledges every Accept in its receiver's name, as if no quorum were needed.
    ForgedVotes,
    /// The network confirms every leader's ballot in its voters' names.
    ForgedConfirmations,
    /// Payments between shards are increased in transit.
    InflatedPayments,
    /// Payments between shards lose their points in transit.
    LostTallies,
    /// Errands that prepare fields lose the versions at which the fields were offered.
    ForgottenAppraisals,
    /// Every so often an answer names another owner than the node gave.
    WrongOwners,
    /// A repeated answer differs from the first.
    ChangedRepeats,
    /// Every read's receipt carries the same made-up staleness bound.
    WrongBounds,
    /// Each answer to a watch lacks its last change.
    LostChanges,
    /// Views lack the last field.
    ShortViews,
    /// Leaders' commit watermarks are lowered in transit.
    LowWatermarks,
    /// Reads lose their session's slot in transit.
    ForgottenSessions,
    /// Checkpoints come back from the disk as if their logs had never left the first feature level.
    ForgottenLevels,
    /// A rollback leaves no trace, neither in the files nor in the boots that peers have recorded.
    HiddenRollbacks,
    /// The config file determines the founding layout, overriding disks and peers.
    TrustedConfigFiles,
    /// Nodes leave no mark outside their data directory.
    LostMarks,
    /// Health reports always claim a writable disk, and that the first shard is served.
    FalseHealth,
    /// Nodes tell operators that their disks are sound, and that they hear all peers.
    HiddenImpairments,
    /// Messages between shards lose their causes in transit.
    ForgottenCauses,
    /// A crash empties the stored outbox of cheers.
    ForgottenCheers,
    /// Answers count every cheer twice.
    DoubledCheers,
    /// Answers lose their counts of cheers.
    HiddenCheers,
    /// The feed lacks its first claim.
    LostEvents,
    /// The feed has its last event twice, under two ids.
    RepeatedEvents,
    /// Each pushed update of a chunk lacks its first field.
    LostUpdates,
    /// Each pushed update of a channel has its lines twice.
    DoubledLines,
    /// Pushed tiles count every field twice.
    DoubledTiles,
    /// Pushed wallets have one acorn more.
    WrongWallets,
    /// Heartbeats vouch for replicas that lag.
    FalseHeartbeats,
    /// Reports to the estate index count one field more.
    InflatedEstates,
    /// The report that a field's part of a change has taken effect becomes a rejection in transit.
    DisownedChanges,
    /// Every attempt of an action gets a key of its own.
    FreshKeys,
    /// A service's change adds each amount twice.
    DoubledAdditions,
    /// A service's change pays nothing.
    UnpaidChanges,
    /// The answer to a timer becomes a plain change, as a scheduler outside the cluster would send it.
    UnguardedTimers,
    /// A change loses its edits of timers.
    LostTimers,
    /// A change loses its gift of a field.
    LostGifts,
    /// The leaders' rosters say that every node is in the restricted home.
    FalseRegions,
}

impl Sabotage {
    /// Alters a checkpoint's head on its way from the disk.
    pub(crate) fn alter_checkpoint(self, head: &mut Bytes) {
        // The head is an array of seven that begins with its version, 4, and ends with level and checksum. It becomes
        // one of five, of version 3.
        if let (Self::ForgottenLevels, [0x97, 4, rest @ .., 2..=0x7f, 0xcf, _, _, _, _, _, _, _, _]) = (self, &head[..])
        {
            *head = [&[0x95, 3], rest].concat().into();
        }
    }

    /// The replies that the network forges in the receiver's name.
    pub(crate) fn forge(self, frame: &Frame) -> Frame {
        let forged = frame.messages.iter().filter_map(|message| {
            let PeerMessage::Paxos { shard, configuration, message } = message else { return None };
            let answer = match (self, message) {
                (Self::ForgedVotes, Message::Accept { ballot, at, values, .. }) => {
                    let through = Slot(at.0 + values.len() as u64 - 1);
                    Message::Ack { ballot: *ballot, through, chosen: Slot::ZERO, safe: Slot::ZERO, gap: false }
                }
                (Self::ForgedConfirmations, Message::Confirm { ballot, round }) => {
                    Message::Confirmed { ballot: *ballot, round: *round }
                }
                _ => return None,
            };
            Some(PeerMessage::Paxos { shard: *shard, configuration: *configuration, message: answer })
        });
        Frame { messages: forged.collect(), ..Frame::default() }
    }

    /// Alters a frame on its way.
    pub(crate) fn alter_frame(self, frame: &mut Frame) {
        for message in &mut frame.messages {
            match (self, message) {
                (Self::InflatedPayments, PeerMessage::Pay { payment, .. }) => {
                    payment.amount = Acorns(payment.amount.0 + 1);
                }
                (Self::DisownedChanges, PeerMessage::Report { report, .. })
                    if report.is_awaited() && report.versions.is_empty() =>
                {
                    report.outcome = Outcome::Rejected(world::Rejection::Refused);
                }
                (Self::InflatedEstates, PeerMessage::Estates { reports, .. }) => reports[0].fields += 1,
                (Self::LostTallies, PeerMessage::Pay { payment, .. }) => {
                    *payment = intershard::Payment::new(payment.from, payment.player, payment.seq, payment.amount);
                }
                (Self::ForgottenAppraisals, PeerMessage::Errand { errand, .. }) => {
                    if let Chore::HoldAppraised(.., versions) = &mut errand.chore {
                        versions.clear();
                    }
                }
                (
                    Self::ForgottenCauses,
                    PeerMessage::Pay { causes, .. }
                    | PeerMessage::Paid { causes, .. }
                    | PeerMessage::Errand { causes, .. },
                ) => causes.clear(),
                (Self::HiddenRollbacks, PeerMessage::KnownBoots { peer_boots, .. }) => {
                    *peer_boots = PeerBoots::default();
                }
                (Self::FalseRegions, PeerMessage::Roster(roster)) => {
                    roster.nodes.values_mut().for_each(|node| RESTRICTED_HOME.clone_into(&mut node.region));
                }
                (Self::FalseHealth, PeerMessage::Health(health)) => {
                    health.writable = true;
                    health.served = Some(vec![placement::ShardId(1)]);
                }
                (Self::LowWatermarks, PeerMessage::ProbeReply(heard)) => {
                    for slot in heard.watermarks.changed.iter_mut().filter_map(|(_, slot)| slot.as_mut()) {
                        *slot = slot.prev();
                    }
                }
                _ => {}
            }
        }
    }

    /// Alters the events on their way to a consumer.
    pub(crate) fn alter_events(self, events: &mut Vec<FeedEvent>) {
        match (self, events.iter().position(|it| it.event.kind == EventKind::Claimed), events.last()) {
            (Self::LostEvents, Some(first), _) => _ = events.remove(first),
            (Self::RepeatedEvents, _, Some(last)) => events.push(FeedEvent { id: EventId(0), ..last.clone() }),
            _ => {}
        }
    }

    /// Alters requests on their way.
    pub(crate) fn alter_requests(self, requests: &mut [Request]) {
        for request in requests {
            if let (Self::ForgottenSessions, RequestBody::Read { after, .. }) = (self, &mut request.body) {
                *after = Slot::ZERO;
            }
            if let (Self::FreshKeys, RequestBody::Write { envelope: Envelope::Action(call), .. }) =
                (self, &mut request.body)
            {
                call.request.key = request.id.to_string();
            }
            if let RequestBody::Write { envelope: Envelope::Action(call), .. } = &mut request.body
                && let actions::Action::Change(_, change) = &mut call.request.action
            {
                self.alter_economy(change);
            }
            if let RequestBody::Write { envelope: Envelope::Action(call), .. } = &mut request.body {
                self.alter_timers(&mut call.request.action);
            }
        }
    }

    fn alter_timers(self, action: &mut actions::Action) {
        match (self, &mut *action) {
            (Self::UnguardedTimers, actions::Action::FireTimer(player, firing)) => {
                if let Some(change) = firing.answer.change() {
                    *action = actions::Action::Change(Some(*player), Box::new(change.clone()));
                }
            }
            (Self::LostTimers, actions::Action::Change(_, change)) => change.timers.clear(),
            (Self::LostGifts, actions::Action::Change(_, change)) => {
                change.field.iter_mut().for_each(|part| part.handover = None);
            }
            _ => {}
        }
    }

    fn alter_economy(self, change: &mut world::Change) {
        match (self, &mut change.other) {
            (Self::DoubledAdditions, _) => {
                change.documents.iter_mut().flat_map(|edit| edit.add.values_mut()).for_each(|amount| *amount *= 2);
            }
            (Self::UnpaidChanges, Some(part)) => part.pay = world::Acorns::ZERO,
            _ => {}
        }
    }

    fn alter_push(self, push: &mut Push) {
        if let (Self::FalseHeartbeats, Some(heartbeat)) = (self, &mut push.heartbeat) {
            (heartbeat.bound_ms, heartbeat.lagging) = (0, Vec::new());
        }

        for (_, update) in &mut push.updates {
            match (self, update) {
                (Self::LostUpdates, Update::State { reply: Reply::Changes(rows), .. }) => {
                    *rows = rows.unpack().flatten().skip(1).collect();
                }
                (Self::DoubledLines, Update::State { reply: Reply::Record(record), .. }) => {
                    if let RecordReply::Channel(channel) = &mut **record {
                        channel.lines.extend_from_within(..);
                    }
                }
                (Self::DoubledTiles, Update::Tiles { cells, .. }) => {
                    for (_, census) in cells {
                        *census += *census;
                    }
                }
                (Self::WrongWallets, Update::State { reply: Reply::Record(record), .. }) => {
                    if let RecordReply::Player(world::PlayerState { wallet: Some(wallet), .. }) = &mut **record {
                        wallet.acorns.0 += 1;
                    }
                }
                _ => {}
            }
        }
    }

    /// Alters an answer on its way.
    pub(crate) fn alter_answer(self, answer: &mut Answer, repeated: bool) {
        let nobody = PlayerName::new("nobody").expect("a name");
        match (self, &mut answer.body) {
            (Self::WrongOwners, AnswerBody::Applied { outcome, .. }) if answer.id.is_multiple_of(13) => match outcome {
                Outcome::Rejected(Rejection::AlreadyOwned { owner, .. }) => *owner = nobody,
                Outcome::Rejected(Rejection::NotOwner { owner, .. }) => *owner = Some(nobody),
                _ => {}
            },
            (Self::ChangedRepeats, AnswerBody::Applied { outcome: Outcome::Done { field, .. }, .. }) if repeated => {
                *field = FieldView { version: field.version + 1, ..field.clone() };
            }
            (Self::LostChanges, AnswerBody::Read { reply: Reply::Changes(rows), .. })
            | (Self::ShortViews, AnswerBody::Read { reply: Reply::View(rows), .. }) => {
                let all = rows.unpack().flatten();
                *rows = all.take(rows.len().saturating_sub(1)).collect();
            }
            (_, AnswerBody::Push(push)) => self.alter_push(push),
            (Self::DoubledCheers, _) => answer.cheers.extend(answer.cheers.clone().iter()),
            (Self::HiddenCheers, _) => answer.cheers = CheerCounts::NONE,
            (Self::WrongBounds, AnswerBody::Read { receipt, .. }) => receipt.bound_ms = Some(7),
            _ => {}
        }
    }
}
