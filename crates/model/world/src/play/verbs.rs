//! The rule of each command about a field.

use super::{Context, Income, Play, Played, Surroundings, camps};
use crate::command::other_commands;
use crate::plots::{Plot, Sown};
use crate::progress::Tally;
use crate::rules::{Mechanics, TotalEffects, shorten};
use crate::{
    Acorns, BuildingId, CharacterId, Command, CropId, Deed, EntryKind, EventKind, FieldId, Rejection, Terrain,
    WorldEvent,
};

impl<S: Surroundings> Play<'_, S> {
    /// Applies a command about a field. It costs at most `funds`.
    pub fn apply(&mut self, context: Context<'_>, command: &Command, funds: Acorns) -> Result<Played, Rejection> {
        let free = |deed| Played { deed, cost: Acorns::ZERO };
        self.recorded(context, |play| match *command {
            Command::Claim { character, .. } => play.claim(context, character).map(free),
            Command::Plant { crop, .. } => play.plant(context, crop).map(free),
            Command::Tend { .. } => play.tend(context).or_else(|refusal| play.help(context, refusal)).map(free),
            Command::Harvest { .. } => play.harvest(context).map(free),
            Command::Build { building, .. } => play.build(context, building, funds),
            Command::Offer { price, .. } => play.offer(context, price).map(free),
            Command::Abandon { .. } => play.abandon(context).map(free),
            Command::Buy { version, .. } => play.buy(context, funds, version),
            Command::Uproot { .. } => play.uproot(context).map(free),
            other_commands!() => unreachable!("the command has no field"),
        })
    }

    fn claim(&mut self, context: Context<'_>, character: CharacterId) -> Result<Deed, Rejection> {
        self.rules.character(character).ok_or_else(|| self.unknown(EntryKind::Character, character.0))?;
        self.check_not_retired(EntryKind::Character, character.0)?;
        self.check_camps_for_claim(context)?;

        self.occupy(context, character)?;
        Ok(Deed::Claimed)
    }

    fn plant(&mut self, Context { field, player, now }: Context<'_>, crop: CropId) -> Result<Deed, Rejection> {
        let entry = self.rules.crop(crop).ok_or_else(|| self.unknown(EntryKind::Crop, crop.0))?;
        self.check_not_retired(EntryKind::Crop, crop.0)?;

        // This is a hot path, so it looks the plot up only once.
        let index =
            self.plots.index_of(field.offset(), player).map_err(|owner| Rejection::NotOwner { field, owner })?;
        let plot = self.plots.at(index);
        if let Some(sown) = plot.sown() {
            return Err(Rejection::AlreadyPlanted { field, crop: sown.crop });
        }
        let (terrain, effects) = self.conditions(field, plot, crop);
        if !entry.grows_on.contains(terrain) {
            return Err(Rejection::WrongTerrain { field, terrain });
        }
        if let Some(&building) = self.rules.mechanics.required_buildings.get(&crop)
            && !self.plots.sites_of(building).any(|(_, owner)| owner == *player)
        {
            return Err(Rejection::NeedsBuilding { field, building });
        }

        let plot = self.plots.at_mut(index);
        plot.sow(Sown { crop, planted: now, ripens_after_ms: effects.ripens_after(entry), tended: false });
        plot.touch(self.version_floor);
        Ok(Deed::Planted)
    }

    fn tend(&mut self, context: Context<'_>) -> Result<Deed, Rejection> {
        let Context { field, now, .. } = context;
        let plot = self.own_plot(context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now >= sown.ripe() {
            return Err(Rejection::Ripe { field });
        }
        if sown.tended {
            return Err(Rejection::AlreadyTended { field });
        }

        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let (_, effects) = self.conditions(field, plot, sown.crop);
        let sown = Sown { tended: true, ..sown.hastened(now, |left| effects.left_when_tended(entry, left)) };
        self.change_plot(field, |plot| plot.sow(sown));
        Ok(Deed::Tended)
    }

    /// Tends a neighbour's crop, if that is what the `refusal` of an owner's tending means. The reward waits for the harvest: otherwise
    /// two names could earn it again and again by sowing and abandoning.
    fn help(&mut self, Context { field, player, now }: Context<'_>, refusal: Rejection) -> Result<Deed, Rejection> {
        let (Rejection::NotOwner { .. }, Some(helping)) = (refusal, self.rules.mechanics.helping) else {
            return Err(refusal);
        };
        let is_neighbour = self.plots.fields_of(player) > 0;
        let plot = self.plots.plot(field.offset()).filter(|_| is_neighbour).ok_or(refusal)?;
        let sown = plot.sown().filter(|sown| now < sown.ripe()).ok_or(refusal)?;
        if plot.helper().is_some() {
            return Err(Rejection::AlreadyTended { field });
        }

        self.change_plot(field, |plot| {
            plot.sow(sown.hastened(now, |left| shorten(left, helping.tending.into())));
            plot.set_helper(*player);
        });
        Ok(Deed::Tended)
    }

    fn harvest(&mut self, context: Context<'_>) -> Result<Deed, Rejection> {
        let Context { field, player, now } = context;
        let plot = self.own_plot(context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now < sown.ripe() {
            return Err(Rejection::NotRipe { field, at: sown.ripe() });
        }

        let mechanics = &self.rules.mechanics;
        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let (terrain, effects) = self.conditions(field, plot, sown.crop);
        let amount = plot.boost().raise(effects.harvest(entry));
        let tally = Tally::of_earnings(mechanics, amount).with_harvest(mechanics, (player, now), (sown.crop, terrain));
        let helper = plot.helper();
        self.clear_crop(field);
        self.surroundings.pay(player, Income::Harvest, amount, tally);

        let reward = mechanics.helping.map_or(Acorns::ZERO, |helping| helping.reward(entry.yields));
        if let Some(helper) = helper.filter(|_| reward > Acorns::ZERO) {
            self.surroundings.pay(&helper, Income::Incidental, reward, Tally::of_earnings(mechanics, reward));
            self.emit(|_| WorldEvent {
                other: Some(*player),
                field: Some(field),
                crop: Some(sown.crop),
                ..WorldEvent::of_wallet(EventKind::Rewarded, helper, reward)
            });
        }
        Ok(Deed::Harvested(amount))
    }

    fn uproot(&mut self, context: Context<'_>) -> Result<Deed, Rejection> {
        let field = context.field;
        self.own_plot(context)?.sown().ok_or(Rejection::NothingPlanted { field })?;

        self.clear_crop(field);
        Ok(Deed::Uprooted)
    }

    fn build(&mut self, context: Context<'_>, building: BuildingId, funds: Acorns) -> Result<Played, Rejection> {
        let field = context.field;
        let price = self.rules.building(building).ok_or_else(|| self.unknown(EntryKind::Building, building.0))?.costs;
        self.check_not_retired(EntryKind::Building, building.0)?;
        if self.own_plot(context)?.structures().contains(&building) {
            return Err(Rejection::AlreadyBuilt { field, building });
        }
        // A camp is priced at the wallet. That has not happened if the rules have changed meanwhile.
        if price > funds || self.rules.mechanics.camp(building).is_some() {
            return Err(Rejection::CostsMore { field, price });
        }

        self.change_plot(field, |plot| plot.build(building));
        self.surroundings.consume(price);
        Ok(Played { deed: Deed::Built, cost: price })
    }

    fn offer(&mut self, context: Context<'_>, price: Option<Acorns>) -> Result<Deed, Rejection> {
        self.own_plot(context)?;
        let max = self.rules.max_price;
        match price {
            Some(price) if price > max => return Err(Rejection::PriceTooHigh { price, max }),
            Some(_) => camps::check_not_camp(self.rules, self.plots, context.field)?,
            None => {}
        }

        self.change_plot(context.field, |plot| plot.set_price(price));
        Ok(Deed::Offered)
    }

    /// The field changes hands with all that is on it, and its owner gets the price.
    fn buy(&mut self, context: Context<'_>, funds: Acorns, seen: Option<u32>) -> Result<Played, Rejection> {
        let Context { field, player, .. } = context;
        let owner = self.plots.owner(field.offset()).ok_or(Rejection::NotForSale { field, owner: None })?;
        if owner == *player {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        let plot = self.plots.plot(field.offset());
        let price = plot.and_then(Plot::price).ok_or(Rejection::NotForSale { field, owner: Some(owner) })?;
        if price > funds {
            return Err(Rejection::CostsMore { field, price });
        }
        if seen.is_some_and(|seen| plot.map(Plot::version) != Some(seen)) {
            return Err(Rejection::FieldChanged { field, price });
        }
        camps::check_transfer(self.rules, self.plots, field, *player, self.fields_with_incoming(player) + 1)?;

        self.give(field, &owner, player);
        self.surroundings.pay(&owner, Income::Sale, price, Tally::NONE);
        Ok(Played { deed: Deed::Bought(price), cost: price })
    }

    fn abandon(&mut self, context: Context<'_>) -> Result<Deed, Rejection> {
        let Context { field, player, .. } = context;
        self.own_plot(context)?;
        if self.is_needed_camp(field, player) {
            return Err(Rejection::CampStays { field });
        }

        self.vacate(field, player);
        Ok(Deed::Abandoned)
    }

    fn check_not_retired(&self, kind: EntryKind, id: u8) -> Result<(), Rejection> {
        if self.rules.mechanics.is_retired(kind, id) { Err(Rejection::Retired { kind, id }) } else { Ok(()) }
    }

    /// The terrain of a plot, and all effects on `crop` there.
    #[inline]
    fn conditions(&self, field: FieldId, plot: &Plot, crop: CropId) -> (Terrain, TotalEffects) {
        let terrain = plot.terrain(|| self.terrain.at(field));
        let Mechanics { affinities, auras, .. } = &self.rules.mechanics;
        if affinities.is_empty() && auras.is_empty() {
            return (terrain, self.rules.effects(plot.character(), plot.structures().iter().copied()));
        }

        let in_reach = self.plots.in_reach(field.offset(), auras);
        (terrain, self.rules.effects_on((crop, terrain), (plot.character(), plot.structures()), &in_reach))
    }
}
