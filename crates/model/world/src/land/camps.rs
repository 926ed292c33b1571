//! Camps: a player gets land only in a chunk where the player has one.
//!
//! The player's shard counts the player's camps and prices the next. The chunk's shard decides everything else from the chunk alone, so a
//! claim stays the decision of one shard. A lost camp is reported in a [`Tally`](crate::progress::Tally).

use super::chunk::distance;
use super::errand_sender::TIME_TO_LIVE;
use super::farm::Context;
use super::{Land, ledger::plus};
use crate::EntryKind;
use crate::errand::Chore;
use crate::rules::Mechanics;
use crate::rules::mechanics::Camps;
use crate::{
    Acorns, Asker, BuildingId, ChunkId, Command, Deed, EventKind, FieldId, Outcome, PlayerName, Rejection, WorldEvent,
};

/// On the player's shard.
impl Land {
    /// Escrows the price of the player's next camp, and begins the errand that founds it. The camp counts from now on, so that concurrent
    /// commands pay rising prices.
    pub(super) fn send_camp(
        &mut self,
        asker: Asker,
        Context { field, player, now }: Context,
        command: &Command,
    ) -> Outcome {
        if self.player(&player).is_none() {
            return Outcome::Rejected(Rejection::NoSuchPlayer { player });
        }
        let Some(price) = self.progress(&player).next_camp_costs(&self.rules.mechanics) else {
            return Outcome::Rejected(Rejection::TooManyCamps { field });
        };
        if command.funds() < Some(price) {
            return Outcome::Rejected(Rejection::CostsMore { field, price });
        }
        let outcome = self.send_funded(player, Chore::Camp(command.clone(), now.plus(TIME_TO_LIVE.0)), price, asker);
        if let Outcome::UnderWay(_) = outcome {
            self.progress_mut(player).count_camp();
        }
        outcome
    }

    /// Resets every count if the rules have ended the `former` camps, whose loss no shard would report.
    pub(super) fn uncount_former_camps(&mut self, former: &Mechanics) {
        if former.camps.as_ref().is_some_and(|camps| self.rules.mechanics.camp(camps.building).is_none()) {
            for (player, profile) in self.profiles.iter_mut().filter(|(_, profile)| profile.progress.camps() > 0) {
                profile.progress.uncount_camps(u16::MAX);
                self.changes.profiles.insert(*player);
                self.changed_players.insert(*player);
            }
        }
    }

    /// Stops counting a camp whose errand was refused.
    pub(super) fn conclude_camp(&mut self, player: PlayerName, outcome: &Outcome) {
        if let Outcome::Rejected(_) = outcome {
            self.progress_mut(player).uncount_camps(1);
        }
    }
}

/// On the chunk's shard.
impl Land {
    /// Builds a camp for `price`, on a free field or one of the player's own.
    pub(super) fn found_camp(
        &mut self,
        context: Context,
        building: BuildingId,
        price: Acorns,
    ) -> Result<(Deed, Acorns), Rejection> {
        let Context { field, player, .. } = context;
        let unknown = Rejection::Unknown { kind: EntryKind::Building, id: building.0, rules: self.rules.version };
        let camps =
            self.rules.mechanics.camp(building).filter(|_| self.rules.building(building).is_some()).ok_or(unknown)?;
        let view = self.field(field);
        if let Some(owner) = view.owner.filter(|owner| *owner != player) {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        if !view.terrain.claimable() {
            return Err(Rejection::NotClaimable { field, terrain: view.terrain });
        }
        let sites = self.camps_in(field.chunk(), camps);
        if sites.iter().any(|(_, owner)| *owner == player) {
            return Err(Rejection::AlreadyBuilt { field, building });
        }
        let overlaps = |(site, _): &(u16, PlayerName)| distance(*site, field.offset()) <= 2 * u32::from(camps.reserves);
        if sites.len() >= camps.per_chunk.into() || sites.iter().any(overlaps) {
            return Err(Rejection::Reserved { field, terrain: view.terrain });
        }
        if view.owner.is_none() {
            self.occupy(context, self.rules.first_character())?;
            self.emit(|land| WorldEvent::of_field(EventKind::Claimed, player, land.field(field)));
        }
        self.change_plot(field, |plot| {
            plot.set_price(None);
            plot.build(building);
        });
        self.totals.gone = plus(self.totals.gone, price);
        Ok((Deed::Built, price))
    }

    /// Refuses a claim of a free field without a camp in its chunk, or within the reserve of another player's camp.
    pub(super) fn check_camps_for_claim(&self, Context { field, player, .. }: Context) -> Result<(), Rejection> {
        let Some(camps) = &self.rules.mechanics.camps else { return Ok(()) };
        let (view, sites) = (self.field(field), self.camps_in(field.chunk(), camps));
        let reserves = |(site, owner): &(u16, PlayerName)| {
            *owner != player && distance(*site, field.offset()) <= camps.reserves.into()
        };
        if view.owner.is_some() || !view.terrain.claimable() {
            // The ordinary rules give the better reason.
            Ok(())
        } else if sites.iter().any(reserves) {
            Err(Rejection::Reserved { field, terrain: view.terrain })
        } else if sites.iter().all(|(_, owner)| *owner != player) {
            Err(Rejection::NoCamp { field, player })
        } else {
            Ok(())
        }
    }

    /// Refuses a purchase or a trade of `field` after which the player would have more fields in its chunk than the rules allow.
    pub(super) fn check_room_for_transfer(
        &self,
        field: FieldId,
        player: PlayerName,
        would_have: usize,
    ) -> Result<(), Rejection> {
        let lacks_camp = |camps| self.camps_in(field.chunk(), camps).iter().all(|(_, owner)| *owner != player);
        if would_have > 0 && self.rules.mechanics.camps.as_ref().is_some_and(lacks_camp) {
            return Err(Rejection::NoCamp { field, player });
        }

        let limit = self.rules.fields_per_chunk;
        if would_have > limit as usize { Err(Rejection::TooManyInChunk { field, player, limit }) } else { Ok(()) }
    }

    pub(super) fn is_camp(&self, field: FieldId) -> bool {
        self.rules.mechanics.camps.as_ref().is_some_and(|camps| {
            let plot = self.chunks.get(&field.chunk()).and_then(|chunk| chunk.plot(field.offset()));
            plot.is_some_and(|plot| plot.structures().contains(&camps.building))
        })
    }

    /// Whether the field is a camp that its owner's other fields in the chunk depend on.
    pub(super) fn is_needed_camp(&self, field: FieldId, owner: &PlayerName) -> bool {
        self.is_camp(field) && self.fields_with_incoming(field.chunk(), owner) > 1
    }

    /// Refuses to let a camp change hands. Otherwise many names could each found a free camp, and give it to one player.
    pub(super) fn check_not_camp(&self, field: FieldId) -> Result<(), Rejection> {
        if self.is_camp(field) { Err(Rejection::CampStays { field }) } else { Ok(()) }
    }

    fn camps_in(&self, chunk: ChunkId, camps: &Camps) -> Vec<(u16, PlayerName)> {
        self.chunks.get(&chunk).into_iter().flat_map(|chunk| chunk.sites_of(camps.building)).collect()
    }
}
