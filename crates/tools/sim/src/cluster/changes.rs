//! The workload of a studio's own game: calls and keyed changes that write a player's pack, and often also a contended field's
//! soil and crop, a guild's chest or another player's pack. In a world with an economy, they also add to counters, and pay.
//!
//! A client names the versions that the oracle's copy of the land has, as a game server would after a read.

use super::Cluster;
use crate::oracle::PlayerNo;
use crate::player::{Operation, Pending, StudioChange};
use crate::test_world::{self, COUNTER, SEED};
use actions::{ActionOutcome, ActionRejection};
use client_proto::{Read, Success};
use wire::Level;
use wire::records::{RecordQuery, RecordReply};
use world::document::{Reader, Selection};
use world::{Acorns, Boost, Change, Changed, Edit, FieldPart, Holder, Json, Outcome, PlayerName, Rejection};

/// The probability that a client also sends a change when it acts.
const CHANGE_PPM: u32 = 500_000;
/// The probability that it names versions, and that it names the field's owner.
const CONDITION_PPM: u32 = 700_000;
const OWNER_PPM: u32 = 300_000;
/// The probability that it boosts the crop.
const BOOST_PPM: u32 = 300_000;
/// The probability that it adds to the counter of a part, that it pays the other player, and that it needs a free field.
const ECONOMY_PPM: u32 = 500_000;
/// A service's change is repeated while it is among this many latest ones.
const REPEATED: usize = 6;

impl Cluster {
    /// Now and then enqueues a change, the repeat of a service's change, or a strong read of a pack.
    pub(super) fn play_changes(&mut self, number: PlayerNo) {
        if !self.random.chance(CHANGE_PPM) {
            return;
        }

        let operation = match self.random.below(8) {
            0 => {
                let recent: Vec<&StudioChange> = self.oracle.keyed_changes().take(REPEATED).collect();
                if recent.is_empty() {
                    return;
                }
                Operation::Change(Box::new((*self.random.pick(&recent)).clone()))
            }
            1 | 2 => {
                let pack = Selection::One(self.random.pick(&self.players).name().into(), test_world::pack());
                Operation::Read(Read::Record(RecordQuery::Documents(pack, Reader::Service)), Level::Strong, None)
            }
            roll => Operation::Change(Box::new(self.draw_change(number, roll < 6))),
        };
        self.enqueue_op(number, operation, None);
    }

    /// Passes the result of a change, or of a strong read of a pack, to the oracle.
    pub(super) fn check_change(&mut self, pending: &Pending, success: &Success) {
        match (&pending.operation, success) {
            (Operation::Change(sent), _) => {
                let Some(answer) = answer_of(success) else { return };
                let has_lost = matches!(
                    answer,
                    Err(Rejection::Busy { .. }
                        | Rejection::Retry
                        | Rejection::RetryAfterLock
                        | Rejection::StaleVersion { .. })
                );
                self.stats.contended_changes += u64::from(has_lost);
                self.oracle.on_changed(sent.id, answer);
            }
            (Operation::Read(Read::Record(query), Level::Strong, _), Success::Record(reply, _)) => {
                if let (
                    RecordQuery::Documents(Selection::One(Holder::Player(player), _), _),
                    RecordReply::Documents(found),
                ) = (query, &**reply)
                {
                    self.oracle.on_document_read(self.now, &pending.invocation, *player, found.first());
                }
            }
            _ => {}
        }
    }

    fn draw_change(&mut self, number: PlayerNo, is_keyed: bool) -> StudioChange {
        let player = if is_keyed { self.random.pick(&self.players).name() } else { self.players[number].name() };
        let (id, field) = (self.oracle.next_change(), *self.random.pick(&self.hot));

        let mut change = Change::default();
        (change.charge, change.grant) = (Acorns(self.random.below(9)), Acorns(self.random.below(9)));
        change.documents.push(self.draw_edit(id, player.into()));
        match self.random.below(8) {
            0 => {}
            1 | 2 => {
                let guild = *self.random.pick(&test_world::guilds());
                change = change.with_key(guild, vec![self.draw_edit(id, guild.into()).readable_by([player])]);
            }
            3 | 4 => {
                let other = self.random.pick(&self.players).name();
                change = change.with_player(other, vec![self.draw_edit(id, other.into())]);
            }
            _ => {
                let mut part = FieldPart::new(field, vec![self.draw_edit(id, field.into())]);
                part.owner = self.random.chance(OWNER_PPM).then_some(player);
                if self.random.chance(BOOST_PPM) {
                    part.boost = Boost { ripening: 20, harvest: 50 };
                }
                change.field = Some(part);
            }
        }

        if self.plan.features.economy {
            self.draw_economy(player, &mut change);
        }
        StudioChange { id, player, is_keyed, may_retry: !is_keyed && id.is_multiple_of(2), change }
    }

    fn draw_economy(&mut self, player: PlayerName, change: &mut Change) {
        change.documents.extend(self.draw_addition(player.into()));
        if let Some(part) = &mut change.other {
            part.documents.extend(self.draw_addition(part.holder));
            if part.holder.player().is_some() && self.random.chance(ECONOMY_PPM) {
                part.pay = Acorns(self.random.below(40));
            }
        }
        if let Some(part) = change.field.as_mut().filter(|part| part.owner.is_none()) {
            part.free = self.random.chance(ECONOMY_PPM);
        }
    }

    /// Some amounts are negative, so that a counter now and then rejects its change.
    fn draw_addition(&mut self, holder: Holder) -> Option<Edit> {
        let amount = self.random.below(12).cast_signed() - 3;
        self.random.chance(ECONOMY_PPM).then(|| Edit::add(test_world::counters_on(holder), [(COUNTER, amount)]))
    }

    /// Writes the change's id, so that every write names the change that has made it.
    fn draw_edit(&mut self, id: u64, holder: Holder) -> Edit {
        let collection = test_world::collection_on(holder);
        let selection = Selection::One(holder, collection);
        let land = self.oracle.land_at(selection.bucket(SEED));
        let seen = land.and_then(|(land, _)| land.documents().read_documents(selection, Reader::Service).ok()?.pop());

        let version = self.random.chance(CONDITION_PPM).then_some(seen.map_or(0, |document| document.version));
        Edit::write(collection, Json::parse(&id.to_string()).expect("a number")).expecting(version)
    }
}

/// What a change has done, or why the rules have rejected it; `None` if its player had not registered.
pub fn answer_of(success: &Success) -> Option<Result<Changed, Rejection>> {
    match success {
        Success::Command { outcome, .. } | Success::Settled { outcome, .. } => match outcome {
            Outcome::Changed(changed) => Some(Ok((**changed).clone())),
            Outcome::Rejected(why) => Some(Err(*why)),
            _ => None,
        },
        Success::Acted(acted, _) => match &acted.outcome {
            Ok(ActionOutcome::Changed(changed)) => Some(Ok((**changed).clone())),
            Err(ActionRejection::Change(why)) => Some(Err(*why)),
            _ => None,
        },
        _ => None,
    }
}
