//! Camps: a player gets land only in a chunk where the player has one.
//!
//! The player's progress counts the camps, and so [prices](super::spending::price_of_camp) the next. Everything else follows from the
//! chunk alone. A lost camp is reported in a [`Tally`](crate::progress::Tally).

use super::{Context, Play, Played, Surroundings};
use crate::plots::{Plots, distance};
use crate::rules::mechanics::Camps;
use crate::{
    Acorns, BuildingId, Deed, EntryKind, EventKind, FieldId, FieldView, PlayerName, Rejection, RuleBook, WorldEvent,
};

impl<S: Surroundings> Play<'_, S> {
    /// Builds a camp for `price`, on a free field or one of the player's own.
    pub fn found_camp(
        &mut self,
        context: Context<'_>,
        building: BuildingId,
        price: Acorns,
    ) -> Result<Played, Rejection> {
        let Context { field, player, .. } = context;
        self.check_site(context, building)?;

        self.recorded(context, |play| {
            if play.plots.owner(field.offset()).is_none() {
                play.occupy(context, play.rules.first_character())?;
                play.emit(|play| WorldEvent::of_field(EventKind::Claimed, *player, play.view(field)));
            }
            play.change_plot(field, |plot| {
                plot.set_price(None);
                plot.build(building);
            });
            play.surroundings.consume(price);
            Ok(Played { deed: Deed::Built, cost: price })
        })
    }

    fn check_site(&self, Context { field, player, .. }: Context<'_>, building: BuildingId) -> Result<(), Rejection> {
        let camps = self.rules.building(building).and(self.rules.mechanics.camp(building));
        let camps = camps.ok_or_else(|| self.unknown(EntryKind::Building, building.0))?;

        let FieldView { owner, terrain, .. } = self.view(field);
        if let Some(owner) = owner.filter(|owner| owner != player) {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        if !terrain.claimable() {
            return Err(Rejection::NotClaimable { field, terrain });
        }
        if has_camp(camps, self.plots, player) {
            return Err(Rejection::AlreadyBuilt { field, building });
        }

        let sites = || self.plots.sites_of(building).map(|(site, _)| site);
        let overlaps = |site| distance(site, field.offset()) <= 2 * u32::from(camps.reserves);
        if sites().count() >= camps.per_chunk.into() || sites().any(overlaps) {
            return Err(Rejection::Reserved { field, terrain });
        }
        Ok(())
    }

    /// Refuses a claim of a free field without a camp in its chunk, or within the reserve of another player's camp.
    pub(super) fn check_camps_for_claim(&self, Context { field, player, .. }: Context<'_>) -> Result<(), Rejection> {
        let Some(camps) = &self.rules.mechanics.camps else { return Ok(()) };
        let FieldView { owner, terrain, .. } = self.view(field);
        if owner.is_some() || !terrain.claimable() {
            // The ordinary rules give the better reason.
            return Ok(());
        }

        let mut has_own = false;
        for (site, owner) in self.plots.sites_of(camps.building) {
            if owner == *player {
                has_own = true;
            } else if distance(site, field.offset()) <= camps.reserves.into() {
                return Err(Rejection::Reserved { field, terrain });
            }
        }
        if has_own { Ok(()) } else { Err(Rejection::NoCamp { field, player: *player }) }
    }

    /// Whether the field is a camp that its owner's other fields in the chunk depend on.
    pub fn is_needed_camp(&self, field: FieldId, owner: &PlayerName) -> bool {
        is_camp(self.rules, self.plots, field) && self.fields_with_incoming(owner) > 1
    }
}

/// Checks a purchase or a trade of `field`, after which `player` would have `would_have` fields in its chunk.
pub fn check_transfer(
    rules: &RuleBook,
    plots: &Plots,
    field: FieldId,
    player: PlayerName,
    would_have: usize,
) -> Result<(), Rejection> {
    check_not_camp(rules, plots, field)?;
    if would_have > 0 && rules.mechanics.camps.as_ref().is_some_and(|camps| !has_camp(camps, plots, &player)) {
        return Err(Rejection::NoCamp { field, player });
    }

    let limit = rules.fields_per_chunk;
    if would_have > limit as usize { Err(Rejection::TooManyInChunk { field, player, limit }) } else { Ok(()) }
}

/// Refuses to let a camp change hands. Otherwise many names could each found a free camp, and give it to one player.
pub(super) fn check_not_camp(rules: &RuleBook, plots: &Plots, field: FieldId) -> Result<(), Rejection> {
    if is_camp(rules, plots, field) { Err(Rejection::CampStays { field }) } else { Ok(()) }
}

pub(super) fn is_camp(rules: &RuleBook, plots: &Plots, field: FieldId) -> bool {
    let Some(camps) = &rules.mechanics.camps else { return false };
    plots.plot(field.offset()).is_some_and(|plot| plot.structures().contains(&camps.building))
}

fn has_camp(camps: &Camps, plots: &Plots, player: &PlayerName) -> bool {
    plots.sites_of(camps.building).any(|(_, owner)| owner == *player)
}
