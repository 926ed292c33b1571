//! The rules of a service's [keyed commands](actions::KeyedCommand). The journal has checked that the key is new.

use super::actions::{ActionEffects, ActionResult};
use super::borrows::{AccountsMut, FieldsMut, FieldsRef};
use actions::{ActionOutcome, ActionRejection};
use world::{Acorns, EventKind, FieldId, PlayerName, PlayerView, Shift};

impl AccountsMut<'_> {
    pub(super) fn grant_keyed(&mut self, name: PlayerName, amount: Acorns) -> ActionResult {
        let wallet = self.view().open_wallet(name)?;
        let acorns = wallet.acorns.plus(amount);
        if acorns > Acorns::MAX_TRADED {
            return Err(ActionRejection::WalletFull(wallet));
        }
        self.grant(name, amount);
        self.notices.emit_wallet(EventKind::Granted, name, amount);
        Ok(ActionOutcome::Wallet(PlayerView { name, acorns }))
    }

    pub(super) fn charge(&mut self, name: PlayerName, amount: Acorns) -> ActionResult {
        let wallet = self.view().open_wallet(name)?;
        if wallet.acorns < amount {
            return Err(ActionRejection::TooFewAcorns(wallet));
        }
        self.burn(EventKind::Charged, name, amount);
        Ok(ActionOutcome::Wallet(PlayerView { name, acorns: wallet.acorns.minus(amount) }))
    }

    pub(super) fn charge_up_to(&mut self, name: PlayerName, limit: Acorns) -> ActionResult {
        let wallet = self.view().open_wallet(name)?;
        let amount = limit.min(wallet.acorns);
        self.burn(EventKind::Charged, name, amount);
        Ok(ActionOutcome::Charged(PlayerView { name, acorns: wallet.acorns.minus(amount) }, amount))
    }
}

impl FieldsRef<'_> {
    /// The owner of a field that no trade has locked, and that is at the `expected` version.
    fn unlocked_owner(self, field: FieldId, expected: Option<u32>) -> Result<PlayerName, ActionRejection> {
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

impl FieldsMut<'_> {
    pub(super) fn take(&mut self, field: FieldId, version: Option<u32>, effects: &mut ActionEffects) -> ActionResult {
        let owner = self.view().unlocked_owner(field, version)?;
        self.try_play(field.chunk(), |play| {
            if play.is_needed_camp(field, &owner) {
                return Err(ActionRejection::CampStays(field));
            }
            play.vacate(field, &owner);
            Ok(())
        })?;
        self.emit_field(EventKind::Taken, owner, field);
        effects.fields.push((field, Shift::between(Some(&owner), None)));
        Ok(ActionOutcome::Field(Box::new(self.view().field(field)), owner))
    }

    pub(super) fn spoil(&mut self, field: FieldId, version: Option<u32>, effects: &mut ActionEffects) -> ActionResult {
        let owner = self.view().unlocked_owner(field, version)?;
        self.view().field(field).crop.ok_or(ActionRejection::NothingPlanted(field))?;
        self.play(field.chunk(), |play| play.clear_crop(field));
        self.emit_field(EventKind::Spoiled, owner, field);
        effects.fields.push((field, None));
        Ok(ActionOutcome::Field(Box::new(self.view().field(field)), owner))
    }
}
