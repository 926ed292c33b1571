//! The [progress](crate::progress) of this land's players: delivering orders, blocking names, and what a player may spend.

use super::Land;
use super::actions::{ActionEffects, Outcome};
use super::ledger::{minus, plus};
use crate::action::{ActionOutcome, ActionRejection, OwnAction};
use crate::progress::Tally;
use crate::{Acorns, BuildingId, EventKind, Millis, PlayerName, Progress, Rejection, WorldEvent};

impl Land {
    /// The progress of a player whose bucket belongs to this land.
    pub fn progress(&self, player: &PlayerName) -> Progress {
        self.profiles.get(player).map(|profile| profile.progress.clone()).unwrap_or_default()
    }

    pub(super) fn progress_mut(&mut self, player: PlayerName) -> &mut Progress {
        &mut self.profile_mut(player).progress
    }

    pub(super) fn apply_own(
        &mut self,
        now: Millis,
        player: PlayerName,
        action: OwnAction,
        effects: &mut ActionEffects,
    ) -> Outcome {
        self.open_wallet(player)?;
        match action {
            OwnAction::Deliver(id) => self.deliver(now, player, id)?,
            OwnAction::Block(other) => {
                self.progress_mut(player).block(other)?;
                effects.begun = self.decline_all(now, player, |offer| offer.with == player && offer.id.by == other);
            }
            OwnAction::Unblock(other) => self.progress_mut(player).unblock(other),
        }
        Ok(ActionOutcome::Progress(Box::new(self.progress(&player))))
    }

    /// Pays for a finished order, once. The totals book the pay like a grant.
    fn deliver(&mut self, now: Millis, player: PlayerName, id: u64) -> Result<(), ActionRejection> {
        // A copy, because a refusal must not create a profile.
        let mut progress = self.progress(&player);
        let Some((crop, pays)) = progress.deliver(&self.rules.mechanics, (&player, now), id)? else { return Ok(()) };
        progress.add(now, Tally::of_earnings(&self.rules.mechanics, pays));
        *self.progress_mut(player) = progress;

        self.grant(player, pays);
        self.emit(|_| WorldEvent {
            crop: Some(crop),
            ..WorldEvent::of_wallet(EventKind::OrderDelivered, player, pays)
        });
        Ok(())
    }

    /// Refuses a building that needs a higher level than the player has.
    pub(super) fn check_level(&self, player: &PlayerName, building: BuildingId) -> Result<(), Rejection> {
        let mechanics = &self.rules.mechanics;
        match mechanics.required_levels.get(&building) {
            Some(&level) if mechanics.level(self.progress(player).points()) < level.into() => {
                Err(Rejection::Locked { player: *player, level })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// The acorns that purchases and trades must leave in a wallet.
    pub(super) fn bound_acorns(&self) -> Acorns {
        if self.rules.mechanics.binds_starting_acorns { self.rules.starting_acorns } else { Acorns::ZERO }
    }

    /// Refuses to give another player an amount that the wallet holds only with the starting acorns.
    pub(super) fn check_gift(&self, player: PlayerName, amount: Acorns) -> Result<(), Rejection> {
        let has = self.player(&player).map_or(Acorns::ZERO, |player| player.acorns);
        if minus(has, self.bound_acorns()) < amount && amount <= has {
            return Err(Rejection::StartingAcorns { player, needs: amount });
        }
        Ok(())
    }

    /// Why a player whose purchase has escrowed `funds` could not pay `price`.
    pub(super) fn purchase_shortfall(&self, player: PlayerName, funds: Acorns, price: Acorns) -> Rejection {
        let has = plus(funds, self.bound_acorns());
        // Without funds, the wallet held the bound acorns or fewer.
        if price <= has || (funds == Acorns::ZERO && has != funds) {
            return Rejection::StartingAcorns { player, needs: price };
        }
        Rejection::TooFewAcorns { player, has, needs: price }
    }
}
