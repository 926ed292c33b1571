//! Applies [actions]: deduplicates the audited ones, and holds the rules of keyed commands.

use super::Land;
use crate::page::LazyPage;
use crate::parts::expiry::Sweep;
use actions::journal::{JournalEntry, JournalFilter};
use actions::{
    AccessChange, Acted, Action, ActionOutcome, ActionRejection, ActionRequest, Binding, BindingId, KeyedCommand,
};
use world::{Acorns, ErrandId, EventKind, FeatureLevel, FieldId, Millis, PlayerName, PlayerView, Shift, WorldEvent};

/// A registration follows the reservation of its name within seconds, or not at all.
const RESERVATION_MS: u64 = 600_000;

pub(super) type ActionResult = Result<ActionOutcome, ActionRejection>;

/// What an action has changed that others follow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActionEffects {
    /// The fields that have changed, each with its change of owner.
    pub fields: Vec<(FieldId, Option<Shift>)>,
    /// The first of the errands that have begun.
    pub begun: Option<ErrandId>,
}

impl Land {
    /// Applies an action at log time `now`. Its [pages](Land::pages_for) and its [segments](Land::segments_for) must be in memory.
    pub fn act(&mut self, now: Millis, request: &ActionRequest) -> (Acted, ActionEffects) {
        match request.action {
            // An event with an origin was caused by a service or an operator.
            Action::Own(..) | Action::Lapse(..) | Action::Access(AccessChange::Expire(_)) => {
                self.apply_action(now, request)
            }
            _ => self.with_origin(request, |land| land.apply_action(now, request)),
        }
    }

    /// The segments of the journal that may hold an earlier request with this key. A new key almost never has any.
    pub fn segments_for(&self, request: &ActionRequest) -> impl Iterator<Item = LazyPage> {
        let segments = || self.parts.journal.segments_of(request.action.bucket(self.seed), request);
        request.action.is_audited().then(segments).into_iter().flatten().map(LazyPage::Journal)
    }

    fn apply_action(&mut self, now: Millis, request: &ActionRequest) -> (Acted, ActionEffects) {
        let mut effects = ActionEffects::default();
        let is_audited = request.action.is_audited();
        let bucket = request.action.bucket(self.seed);
        if is_audited && let Some(earlier) = self.parts.journal.earlier(bucket, request) {
            if earlier.request.action == request.action.journalled() {
                return (Acted::new(earlier.outcome, true), effects);
            }
            let first = Some(Box::new(earlier.outcome));
            return (Acted { outcome: Err(ActionRejection::KeyReused), repeated: false, first }, effects);
        }

        if let Action::Change(Some(player), _) = request.action
            && let Some(acted) = self.repeat_pending_change(player, request)
        {
            return (acted, effects);
        }

        let repeated = matches!(&request.action, Action::Enrol(player, _) if self.account(player).is_some());
        let outcome = match &request.action {
            Action::Keyed(_) if self.parts.journal.is_full(self.level) => Err(ActionRejection::JournalFull),
            Action::Change(..) | Action::Post(_) if self.parts.journal.is_full_for_changes() => {
                Err(ActionRejection::JournalFull)
            }
            Action::Keyed(command) => self.apply_keyed(*command, &mut effects),
            Action::Change(player, change) => self.keyed_change(now, request, *player, change),
            Action::Access(change) => self.change_access(now, *change),
            Action::Note(_) => Ok(ActionOutcome::Done),
            Action::Enrol(player, link) => self.enrol(now, *player, link, &request.key),
            Action::Link(player, link) => self.link(*player, link),
            Action::LinkAt(player, link, generation) => self.link_at(*player, link, *generation),
            Action::RemoveLogins(player, removal) => Ok(self.remove_logins(now, *player, removal, &mut effects)),
            Action::Unlink(player, id) => Ok(self.unlink(*player, *id)),
            Action::Bind(id, binding) => Ok(ActionOutcome::Bound(self.bind(now, *id, *binding))),
            Action::Rebind(id, binding, other) => Ok(ActionOutcome::Bound(self.rebind(now, *id, *binding, *other))),
            Action::Unbind(id, binding) => Ok(self.unbind(*id, *binding)),
            Action::Close(player) => Ok(self.close_account(now, *player, &mut effects)),
            Action::Release(player, chunk) => Ok(self.release_land(EventKind::Released, *player, *chunk, &mut effects)),
            Action::Lapse(player, chunk) => Ok(self.lapse(*player, *chunk, &mut effects)),
            Action::WithdrawPrices(player, chunk) => Ok(self.withdraw_prices(now, *player, *chunk, &mut effects)),
            Action::ForgetErrands(player, first) => Ok(self.forget_errands(*player, *first)),
            Action::Own(player, action) => self.apply_own(now, *player, *action, &mut effects),
            Action::Post(post) => {
                self.post(now, None, post).map(ActionOutcome::Posted).map_err(ActionRejection::Change)
            }
            Action::RemoveLine(line) => {
                self.remove_line(now, line).map(ActionOutcome::LineRemoved).map_err(ActionRejection::Change)
            }
            Action::Purge(purge) => {
                self.purge(purge);
                Ok(ActionOutcome::Done)
            }
            Action::SkipNumbers(_) => {
                self.skip_lost_numbers(now, 0);
                Ok(ActionOutcome::Done)
            }
        };

        if let Ok(ActionOutcome::UnderWay(errand)) = outcome {
            effects.begun = Some(errand);
        } else if is_audited {
            self.record_action(now, request.journalled(), &outcome);
        }
        (Acted::new(outcome, repeated), effects)
    }

    /// Appends an action to the journal, unless a retry may have another outcome.
    pub(super) fn record_action(&mut self, now: Millis, request: ActionRequest, outcome: &ActionResult) {
        if !outcome.as_ref().is_err_and(|rejection| rejection.is_transient()) {
            self.parts.journal.record(self.level, now, request.action.bucket(self.seed), request, outcome.clone());
        }
    }

    /// Counts `ticks` more hours, and forgets what has expired.
    pub fn tick(&mut self, ticks: u64) {
        self.parts.journal.advance(self.level, ticks);
        if self.level >= FeatureLevel::FIFTH {
            let sweep = Sweep { hours: ticks, ticks: self.parts.journal.ticks() };
            self.parts.ledger.expire_channels(sweep);
            self.parts.estate_index.expire(sweep);
        }
    }

    /// Whether anything ages by ticks.
    pub fn needs_ticks(&self) -> bool {
        let may_expire = !self.parts.ledger.outbox().is_empty() || self.parts.estate_index.may_have_tombstones();
        may_expire && self.level >= FeatureLevel::FIFTH
            || self.parts.journal.len() > 0
            || !self.parts.tenures.is_empty()
            || !self.parts.channels.is_unused()
            || self.access().is_ageing()
    }

    /// The number of entries in the journal.
    pub fn journal_len(&self) -> usize {
        self.parts.journal.len()
    }

    /// The journal's entries that `filter` selects, the latest first; or the pages to load before it is asked again.
    pub fn journal(&self, filter: JournalFilter) -> Result<Vec<JournalEntry>, Vec<LazyPage>> {
        self.parts.journal.latest(filter).map_err(|missing| missing.into_iter().map(LazyPage::Journal).collect())
    }

    /// Forgets the idempotency keys that have expired at log time `now`.
    pub fn expire_request_keys(&mut self, now: Millis) {
        self.parts.request_keys.expire(now);
    }

    /// The binding of `id`.
    pub fn binding(&self, id: BindingId) -> Option<Binding> {
        let recent = || if let BindingId::Request(key) = id { self.parts.request_keys.get(key) } else { None };
        self.parts.bindings.get(&id).map(|(binding, _)| *binding).or_else(recent)
    }

    fn bind(&mut self, now: Millis, id: BindingId, binding: Binding) -> Binding {
        self.parts.bindings.expire(now);

        // A registration that is tried again renews its reservation.
        if matches!(id, BindingId::Name(_)) && self.level >= FeatureLevel::FOURTH {
            self.unbind(id, binding);
        }
        self.binding(id).unwrap_or_else(|| {
            if let BindingId::Request(key) = id
                && self.level >= FeatureLevel::FOURTH
            {
                self.parts.request_keys.insert(now, key, binding);
            } else {
                self.parts.bindings.insert(id, (binding, now));
            }
            binding
        })
    }

    fn rebind(&mut self, now: Millis, id: BindingId, binding: Binding, other: PlayerName) -> Binding {
        if let Some(&(reservation, since)) = self.parts.bindings.get(&id)
            && (matches!(id, BindingId::Name(_)) || self.level >= FeatureLevel::SIXTH)
            && reservation.player == other
            && since.plus(RESERVATION_MS) <= now
        {
            self.unbind(id, reservation);
        }
        self.bind(now, id, binding)
    }

    fn unbind(&mut self, id: BindingId, binding: Binding) -> ActionOutcome {
        if self.binding(id) == Some(binding) {
            self.parts.bindings.remove(id);
        }
        ActionOutcome::Done
    }

    fn apply_keyed(&mut self, command: KeyedCommand, effects: &mut ActionEffects) -> ActionResult {
        match command {
            KeyedCommand::Grant(name, amount) => {
                let wallet = self.open_wallet(name)?;
                let acorns = wallet.acorns.plus(amount);
                if acorns > Acorns::MAX_TRADED {
                    return Err(ActionRejection::WalletFull(wallet));
                }
                self.grant(name, amount);
                self.emit_wallet(EventKind::Granted, name, amount);
                Ok(ActionOutcome::Wallet(PlayerView { name, acorns }))
            }
            KeyedCommand::Charge(name, amount) => {
                let wallet = self.open_wallet(name)?;
                if wallet.acorns < amount {
                    return Err(ActionRejection::TooFewAcorns(wallet));
                }
                self.burn(EventKind::Charged, name, amount);
                Ok(ActionOutcome::Wallet(PlayerView { name, acorns: wallet.acorns.minus(amount) }))
            }
            KeyedCommand::ChargeUpTo(name, limit) => {
                let wallet = self.open_wallet(name)?;
                let amount = limit.min(wallet.acorns);
                self.burn(EventKind::Charged, name, amount);
                Ok(ActionOutcome::Charged(PlayerView { name, acorns: wallet.acorns.minus(amount) }, amount))
            }
            KeyedCommand::Take(field, version) => {
                let owner = self.unlocked_owner(field, version)?;
                self.try_play(field.chunk(), |play| {
                    if play.is_needed_camp(field, &owner) {
                        return Err(ActionRejection::CampStays(field));
                    }
                    play.vacate(field, &owner);
                    Ok(())
                })?;
                self.emit(|land| WorldEvent::of_field(EventKind::Taken, owner, land.field(field)));
                effects.fields.push((field, Shift::between(Some(&owner), None)));
                Ok(ActionOutcome::Field(Box::new(self.field(field)), owner))
            }
            KeyedCommand::Spoil(field, version) => {
                let owner = self.unlocked_owner(field, version)?;
                self.field(field).crop.ok_or(ActionRejection::NothingPlanted(field))?;
                self.play(field.chunk(), |play| play.clear_crop(field));
                self.emit(|land| WorldEvent::of_field(EventKind::Spoiled, owner, land.field(field)));
                effects.fields.push((field, None));
                Ok(ActionOutcome::Field(Box::new(self.field(field)), owner))
            }
        }
    }

    /// The owner of a field that no trade has locked, and that is at the `expected` version.
    fn unlocked_owner(&self, field: FieldId, expected: Option<u32>) -> Result<PlayerName, ActionRejection> {
        if self.is_being_traded(field) {
            return Err(ActionRejection::BeingTraded(field));
        }
        let view = self.field(field);
        if expected.is_some_and(|expected| expected != view.version) {
            return Err(ActionRejection::FieldChanged(field, view.version));
        }
        view.owner.ok_or(ActionRejection::NotOwned(field))
    }
}
