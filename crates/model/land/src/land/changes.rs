//! Applies [changes](world::change).
//!
//! A change of a single holder is one step of one shard. A change of a player and a second holder begins at the player's shard, which
//! checks its part, escrows the charge and the payment, and locks the documents. One errand lets the second shard decide, and the report commits or releases
//! the player's part. The second shard locks nothing, and waits for no lock of a change, so there are no deadlocks.
//!
//! The journal records a service's change when the errand's report arrives. Until then the pending errand deduplicates the key, and a repeat
//! is told to retry.

use super::Land;
use super::borrows::ActivitiesRef;
use super::errand_sender::TIME_TO_LIVE;
use crate::page::LazyPage;
use crate::parts::activities::{PendingErrand, PlayerActivity, PreparedChange};
use actions::{Acted, ActionOutcome, ActionRejection, ActionRequest};
use intershard::{Asker, Chore};
use world::play::spending;
use world::rules::logic::Access;
use world::{
    Acorns, CallAnswer, Cause, Change, Changed, CollectionName, Edit, ErrandId, EventKind, FeatureLevel, FieldPart,
    Holder, Json, Millis, OtherPart, Outcome, PlayerName, Rejection, Shift, TimerName, WorldEvent,
};

type Versions = Vec<(CollectionName, u64)>;

/// Who waits for a change's outcome.
#[derive(Default)]
struct Waiter {
    asker: Asker,
    result: Option<Json>,
    request: Option<ActionRequest>,
    may_retry: bool,
    is_repeat: bool,
    cause: Option<Box<Cause>>,
    fired: Option<TimerName>,
}

impl Land {
    /// Applies a player's change of the player's own documents.
    pub(super) fn edit(
        &mut self,
        asker: Asker,
        now: Millis,
        player: PlayerName,
        change: &Change,
    ) -> Result<Outcome, Rejection> {
        let logic = &self.env.rules.mechanics.logic;
        let is_forbidden = |edit: &&Edit| logic.collection(edit.collection).is_some_and(|it| it.write != Access::Owner);
        if let Some(edit) = change.edits().find(is_forbidden) {
            return Err(Rejection::Forbidden { collection: edit.collection });
        }

        let mut change = change.clone();
        change.field.iter_mut().for_each(|part| part.owner = Some(player));
        match change.only_field() {
            Some(part) => self.change_only_field(now, part).map(Outcome::Changed),
            None => self.begin_change(now, player, &change, Waiter { asker, ..Waiter::default() }),
        }
    }

    /// Applies what the game server has answered to a player's call.
    pub(super) fn call(
        &mut self,
        asker: Asker,
        now: Millis,
        player: PlayerName,
        answer: &CallAnswer,
    ) -> Result<Outcome, Rejection> {
        let (result, change) = answer.content().ok_or(Rejection::Refused)?;
        self.check_server_rights(change)?;

        let is_repeat = matches!(answer, CallAnswer::Repeat(..));
        let may_retry = is_repeat || matches!(answer, CallAnswer::Attempt(..));
        let cause = change.call.clone().map(|name| Box::new(Cause::Call(name)));
        let waiter = Waiter { asker, result: result.cloned(), may_retry, is_repeat, cause, ..Waiter::default() };
        self.begin_change(now, player, change, waiter)
            .map_err(|rejection| retry_or(rejection, may_retry, is_repeat, self.env.level))
    }

    /// Applies what the game server has answered for the timer `name`. Its events name the timer like a call.
    pub(super) fn timer_change(
        &mut self,
        now: Millis,
        player: PlayerName,
        name: &TimerName,
        change: &Change,
    ) -> Result<Outcome, Rejection> {
        self.check_server_rights(change)?;
        let cause = Some(Box::new(Cause::Call(name.as_str().into())));
        self.begin_change(now, player, change, Waiter { cause, fired: Some(name.clone()), ..Waiter::default() })
    }

    /// Gateways speak for the game server, so the world file bounds what they can do in its name.
    fn check_server_rights(&self, change: &Change) -> Result<(), Rejection> {
        let logic = &self.env.rules.mechanics.logic;
        if change.grant > logic.max_call_grant {
            return Err(Rejection::GrantTooHigh { max: logic.max_call_grant });
        }
        if change.has_handover() && !logic.may_give_land { Err(Rejection::HandoverForbidden) } else { Ok(()) }
    }

    /// Applies a service's change, whose key is new.
    pub(super) fn keyed_change(
        &mut self,
        now: Millis,
        request: &ActionRequest,
        player: Option<PlayerName>,
        change: &Change,
    ) -> Result<ActionOutcome, ActionRejection> {
        let outcome = match (player, &change.field, &change.other) {
            (Some(player), ..) => {
                self.accounts().open_wallet(player)?;
                let request = change.second_holder().map(|_| request.journalled());
                let origin = request.as_ref().filter(|_| self.env.level >= FeatureLevel::SIXTH);
                let cause = origin.map(|request| Box::new(Cause::Action(request.into())));
                self.begin_change(now, player, change, Waiter { request, cause, ..Waiter::default() })
            }
            (None, Some(part), _) => self.change_only_field(now, part).map(Outcome::Changed),
            (None, None, Some(part)) => self.change_other(now, None, part).map(Outcome::Changed),
            (None, None, None) => Ok(Outcome::Changed(Box::default())),
        };
        action_outcome(outcome.unwrap_or_else(Outcome::Rejected))
    }

    /// Whether a change would be rejected now only because of a lock here, which usually ends within milliseconds.
    pub fn must_wait(&self, player: Option<PlayerName>, change: &Change) -> bool {
        let is_locked =
            |edit: &Edit| player.is_some_and(|player| self.activities().is_locked(&player, edit.collection));
        change.documents.iter().any(is_locked)
            || player.is_some_and(|player| self.timers().is_any_locked(&player, &change.timers))
            || change.only_field().is_some_and(|it| self.fields().is_being_traded(it.field))
    }

    fn begin_change(
        &mut self,
        now: Millis,
        player: PlayerName,
        change: &Change,
        waiter: Waiter,
    ) -> Result<Outcome, Rejection> {
        let &Change { charge, grant, ref documents, ref field, ref other, ref timers, .. } = change;
        if change.second_holder() == Some(player.into()) {
            return Err(Rejection::SamePlayer { player });
        }
        let has = self.player(&player).ok_or(Rejection::NoSuchPlayer { player })?.acorns;
        self.activities().check_unlocked(&player, documents)?;
        let edits = self.documents().resolve_edits(player.into(), documents)?;
        self.timers().check_edits(&player, timers)?;

        let (payment, funds) = (change.payment(), charge.plus(change.payment()));
        if has < funds {
            return Err(Rejection::TooFewAcorns { player, has, needs: funds });
        }
        spending::check_gift(&self.env.rules, player, has, payment)?;
        if grant > charge && has.minus(charge).plus(grant) > Acorns::MAX_TRADED {
            return Err(Rejection::GrantTooHigh { max: Acorns(Acorns::MAX_TRADED.0.saturating_sub(has.0)) });
        }

        let Waiter { asker, result, request, may_retry, is_repeat, cause, fired } = waiter;
        let timers = timers.clone();
        let prepared =
            PreparedChange { time: now, grant, edits, result, request, may_retry, cause, is_repeat, timers, fired };
        let until = now.plus(TIME_TO_LIVE.0);
        let chore = match (field, other) {
            (Some(part), _) => Chore::Change(Box::new(part.clone()), until),
            (None, Some(part)) => Chore::ChangeOther(part.clone(), until),
            (None, None) => return Ok(self.commit_change(player, charge, &prepared, Vec::new())),
        };

        self.activities_mut().admit_errand(player, funds)?;
        let pending = PendingErrand { chore, funds, asker, transaction: None, change: Some(Box::new(prepared)) };
        Ok(Outcome::UnderWay(self.activities_mut().send(player, pending)))
    }

    /// Commits or drops the player's part, as the second shard has `reported`. The charge has just returned from escrow.
    pub(super) fn conclude_change(
        &mut self,
        player: PlayerName,
        charge: Acorns,
        prepared: &PreparedChange,
        reported: &Outcome,
    ) -> Outcome {
        let conclude = |land: &mut Self| match reported {
            Outcome::Changed(second) => land.commit_change(player, charge, prepared, second.versions.clone()),
            Outcome::Rejected(rejection) => {
                Outcome::Rejected(retry_or(*rejection, prepared.may_retry, prepared.is_repeat, land.env.level))
            }
            other => other.clone(),
        };
        if let Some(name) = &prepared.fired {
            self.timers_mut().note_outcome(prepared.time, &player, name, reported);
        }
        let Some(request) = &prepared.request else { return conclude(self) };

        let outcome = self.with_origin(request, conclude);
        let time = self.parts.journal.not_before(prepared.time);
        self.journal_mut().record_action(time, request.clone(), &action_outcome(outcome.clone()));
        outcome
    }

    fn commit_change(
        &mut self,
        player: PlayerName,
        charge: Acorns,
        prepared: &PreparedChange,
        mut versions: Versions,
    ) -> Outcome {
        versions.extend(
            self.with_cause(player, prepared.cause.as_deref(), |land| land.apply_own_part(player, charge, prepared)),
        );

        let mut changed = Box::<Changed>::default();
        changed.result.clone_from(&prepared.result);
        changed.wallet = self.player(&player);
        changed.versions = versions;
        Outcome::Changed(changed)
    }

    fn apply_own_part(&mut self, player: PlayerName, charge: Acorns, prepared: &PreparedChange) -> Versions {
        if charge > Acorns::ZERO {
            self.accounts_mut().burn(EventKind::Charged, player, charge);
        }
        if prepared.grant > Acorns::ZERO {
            self.accounts_mut().grant(player, prepared.grant);
            self.notices.emit_wallet(EventKind::Granted, player, prepared.grant);
        }

        // A deletion waits for the player's errands, and then burns the wallet.
        if self.parts.profiles.is_deleted(&player) {
            return Versions::new();
        }
        self.timers_mut().write_edits(prepared.time, player, &prepared.timers);
        self.write_edits(prepared.time, player.into(), &prepared.edits)
    }

    /// Decides a change that has [only a field's part](Change::only_field), and so leaves the field to its owner.
    pub(super) fn change_only_field(&mut self, now: Millis, part: &FieldPart) -> Result<Box<Changed>, Rejection> {
        self.change_field(now, part).map(|(changed, _)| changed)
    }

    /// Decides the field's part of a change. Returns the change of owner too, if there is one.
    pub(super) fn change_field(
        &mut self,
        now: Millis,
        part: &FieldPart,
    ) -> Result<(Box<Changed>, Option<Shift>), Rejection> {
        let field = part.field;
        if self.fields().is_being_traded(field) {
            return Err(Rejection::BeingTraded { field });
        }

        let view = self.field(field);
        if part.owner.is_some() && part.owner != view.owner {
            return Err(Rejection::NotOwner { field, owner: view.owner });
        }
        if let Some(owner) = view.owner.filter(|_| part.free) {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        if part.version.is_some_and(|expected| expected != view.version) {
            return Err(Rejection::StaleField { field, version: view.version });
        }
        let loses_owner = part.handover.is_some() && view.owner.is_some() && view.owner != part.recipient();
        let edits = self.documents().resolve_field_edits(field, &part.documents, loses_owner)?;
        if !part.boost.is_empty() {
            self.fields_mut().try_play(field.chunk(), |play| play.boost(now, field, part.boost))?;
            self.notices.touched().fields.insert(field);
        }
        let shift = match part.handover {
            Some(handover) => self.fields_mut().try_play(field.chunk(), |play| play.hand_over(now, field, handover))?,
            None => None,
        };

        let mut changed = Box::<Changed>::default();
        changed.versions = self.write_edits(now, field.into(), &edits);
        Ok((changed, shift))
    }

    /// Decides the part of a key, or of another player. The shard of the `payer` has the payment in escrow.
    pub(super) fn change_other(
        &mut self,
        now: Millis,
        payer: Option<PlayerName>,
        part: &OtherPart,
    ) -> Result<Box<Changed>, Rejection> {
        let payee = part.holder.player().filter(|_| part.pay > Acorns::ZERO);
        if let Some(player) = part.holder.player() {
            let has = self.player(&player).ok_or(Rejection::NoSuchPlayer { player })?.acorns;
            self.activities().check_unlocked(&player, &part.documents)?;
            if payee.is_some() && has.plus(part.pay) > Acorns::MAX_TRADED {
                return Err(Rejection::WalletFull { player });
            }
        }
        let edits = self.documents().resolve_edits(part.holder, &part.documents)?;

        if let Some((payer, payee)) = payer.zip(payee) {
            self.parts.ledger.pay_here(payee, part.pay);
            self.notices.touched().players.insert(payee);
            self.notices.emit(|| WorldEvent::of_payment(payer, payee, part.pay));
        }
        let versions = self.write_edits(now, part.holder, &edits);
        let mut changed = Box::<Changed>::default();
        // Versions are listed by collection, so another player's would be taken for the first player's.
        if part.holder.key().is_some() {
            changed.versions = versions;
        }
        Ok(changed)
    }

    fn write_edits(&mut self, now: Millis, holder: Holder, edits: &[Edit]) -> Versions {
        let write = |edit: &Edit| {
            let (version, changes_goods) = self.documents_mut().store(now, holder, edit);
            if let Some(field) = holder.field().filter(|_| changes_goods)
                && self.fields_mut().play(field.chunk(), |play| play.void_offers(field))
            {
                self.notices.touched().fields.insert(field);
            }
            (edit.collection, version)
        };
        edits.iter().filter(|edit| edit.is_write()).map(write).collect()
    }

    /// Whether a change would create a document, as far as the pages in memory tell. Only the part that begins here counts.
    pub fn adds_document(&self, player: Option<PlayerName>, change: &Change) -> bool {
        let (holder, edits) = match (change.only_field(), player, change.only_key()) {
            (Some(part), ..) => (Holder::Field(part.field), &part.documents),
            (None, Some(player), _) => (player.into(), &change.documents),
            (None, None, Some(part)) => (part.holder, &part.documents),
            (None, None, None) => return false,
        };
        // The change that has locked a document may be an earlier attempt of this one.
        let is_locked =
            |edit: &Edit| player.is_some_and(|player| self.activities().is_locked(&player, edit.collection));
        let is_absent = |name| {
            !self.lacks_page(LazyPage::of_document(holder, name)) && self.documents().document(holder, name).is_none()
        };
        let is_new = |edit: &Edit| edit.may_create() && !is_locked(edit) && is_absent(edit.collection);

        // A call begins at its player even if it changes only a field, whose chunk is then in another shard.
        let is_here = holder.field().is_none_or(|field| self.parts.chunks.peek(field.chunk()).is_some());
        is_here && edits.iter().any(is_new)
    }
}

impl<'a> ActivitiesRef<'a> {
    /// The answer to a service's request whose key belongs to a change that is still under way.
    pub(super) fn repeat_pending_change(self, player: PlayerName, request: &ActionRequest) -> Option<Acted> {
        let (number, earlier) = self.prepared_changes(&player).find_map(|(number, prepared)| {
            Some((number, prepared.request.as_ref().filter(|earlier| earlier.key == request.key)?))
        })?;

        // Whatever its arguments, the request waits for the first outcome. Replicas of level 4 compare checksums of the rejection.
        let repeated = self.env.level >= FeatureLevel::FIFTH || earlier.action == request.action.journalled();
        let outcome = repeated.then_some(ActionOutcome::UnderWay(ErrandId { player, number }));
        Some(Acted::new(outcome.ok_or(ActionRejection::KeyReused), repeated))
    }

    /// Whether a change that waits for its second shard has locked this document.
    pub fn is_locked(self, player: &PlayerName, collection: CollectionName) -> bool {
        self.prepared_changes(player).any(|(_, prepared)| prepared.edits.iter().any(|it| it.collection == collection))
    }

    /// Whether any document of the player is locked.
    pub fn has_locks(self, player: &PlayerName) -> bool {
        self.prepared_changes(player).any(|(_, prepared)| !prepared.edits.is_empty())
    }

    fn prepared_changes(self, player: &PlayerName) -> impl Iterator<Item = (u64, &'a PreparedChange)> {
        self.activities.peek(player).into_iter().flat_map(PlayerActivity::prepared_changes)
    }

    pub(super) fn check_unlocked(self, player: &PlayerName, edits: &[Edit]) -> Result<(), Rejection> {
        let locked = edits.iter().find(|edit| self.is_locked(player, edit.collection));
        locked.map_or(Ok(()), |edit| Err(Rejection::Busy { collection: edit.collection }))
    }
}

fn retry_or(rejection: Rejection, may_retry: bool, is_repeat: bool, level: FeatureLevel) -> Rejection {
    match (may_retry, rejection.is_lock()) {
        (true, true) => Rejection::RetryAfterLock.for_level(level),
        (true, false) if rejection.is_conflict() && !is_repeat => Rejection::Retry,
        _ => rejection,
    }
}

pub(super) fn action_outcome(outcome: Outcome) -> Result<ActionOutcome, ActionRejection> {
    match outcome {
        Outcome::Changed(changed) => Ok(ActionOutcome::Changed(changed)),
        Outcome::UnderWay(errand) => Ok(ActionOutcome::UnderWay(errand)),
        Outcome::Rejected(rejection) => Err(ActionRejection::Change(rejection)),
        _ => Ok(ActionOutcome::Done),
    }
}
