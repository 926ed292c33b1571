//! The rules of the commands about a field: what each checks, in which order, and what it changes.
//!
//! A command first checks everything and then changes everything, so a rejection has changed nothing.

use super::{Land, Readiness, chunk::Chunk, ledger::plus, page::Sown, plot::Plot};
use crate::{
    Acorns, Bucket, BuildingId, CharacterId, ChunkId, Command, CropId, Deed, EntryKind, EventKind, FieldId, Millis,
    PlayerName, Rejection, RuleBook, Terrain, TerrainMap, WorldEvent,
    progress::Tally,
    rules::{Mechanics, TotalEffects, shorten},
};
use std::collections::btree_map::Entry;

/// The field that a command is for, the player that gives it, and the log time.
#[derive(Clone, Copy)]
pub(super) struct Context {
    pub(super) field: FieldId,
    pub(super) player: PlayerName,
    pub(super) now: Millis,
}

impl Land {
    /// Applies a command about a field, and returns its cost, which is at most `funds`.
    pub(super) fn farm(
        &mut self,
        context: Context,
        command: &Command,
        funds: Acorns,
    ) -> Result<(Deed, Acorns), Rejection> {
        let free = |deed| (deed, Acorns::ZERO);
        self.change_field(context, |land| match *command {
            Command::Register | Command::Trade(_) | Command::Edit(_) | Command::Call(_) => {
                unreachable!("the command has no field")
            }
            Command::Claim { character, .. } => land.claim(context, character).map(free),
            Command::Plant { crop, .. } => land.plant(context, crop).map(free),
            Command::Tend { .. } => land.tend(context).or_else(|refusal| land.help(context, refusal)).map(free),
            Command::Harvest { .. } => land.harvest(context).map(free),
            Command::Build { building, .. } => land.build(context, building, funds),
            Command::Offer { price, .. } => land.offer(context, price).map(free),
            Command::Abandon { .. } => land.abandon(context).map(free),
            Command::Buy { version, .. } => land.buy(context, funds, version),
            Command::Uproot { .. } => land.uproot(context).map(free),
        })
    }

    /// Runs a player's `change` of a field that no trade has locked, and records it.
    #[inline]
    pub(super) fn change_field(
        &mut self,
        context: Context,
        change: impl FnOnce(&mut Self) -> Result<(Deed, Acorns), Rejection>,
    ) -> Result<(Deed, Acorns), Rejection> {
        let chunk = context.field.chunk();
        assert!(self.readiness(chunk) == Readiness::Ready, "{chunk:?} must be loaded before a command is applied");
        if self.is_being_traded(context.field) {
            return Err(Rejection::BeingTraded { field: context.field });
        }
        let before = self.recorded.is_some().then(|| Box::new(self.field(context.field)));
        let done = change(self)?;
        self.changes.chunks.insert(chunk);
        self.renew_tenure(chunk, context.player);
        if let Some(before) = before {
            self.emit_deed(context, done, &before);
        }
        Ok(done)
    }

    /// The field changes hands with all that is on it, and its owner gets the price.
    fn buy(&mut self, context: Context, funds: Acorns, seen: Option<u32>) -> Result<(Deed, Acorns), Rejection> {
        let Context { field, player, .. } = context;
        let not_for_sale = |owner| Rejection::NotForSale { field, owner };
        let chunk = self.chunks.get(&field.chunk()).ok_or(not_for_sale(None))?;
        let owner = chunk.owner(field.offset()).ok_or(not_for_sale(None))?;
        if owner == player {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        let plot = chunk.plot(field.offset());
        let price = plot.and_then(Plot::price).ok_or(not_for_sale(Some(owner)))?;
        if price > funds {
            return Err(Rejection::CostsMore { field, price });
        }
        if seen.is_some_and(|seen| plot.map(Plot::version) != Some(seen)) {
            return Err(Rejection::FieldChanged { field, price });
        }
        self.check_not_camp(field)?;
        self.check_room_for_transfer(field, player, self.fields_with_incoming(field.chunk(), &player) + 1)?;

        self.give(field, owner, player);
        self.earn(Bucket::of_chunk(self.seed, field.chunk()), owner, price, Tally::NONE);
        Ok((Deed::Bought(price), price))
    }

    fn claim(&mut self, context: Context, character: CharacterId) -> Result<Deed, Rejection> {
        self.rules.character(character).ok_or_else(|| self.unknown(EntryKind::Character, character.0))?;
        self.check_not_retired(EntryKind::Character, character.0)?;
        self.check_camps_for_claim(context)?;
        self.occupy(context, character)
    }

    /// Gives a free field to the player, within the limit for its chunk.
    #[inline]
    pub(super) fn occupy(&mut self, context: Context, character: CharacterId) -> Result<Deed, Rejection> {
        let Context { field, player, .. } = context;
        let incoming = self.intents.incoming(&player, field.chunk());
        let chunk = self.chunks.entry(field.chunk());
        let known = if let Entry::Occupied(known) = &chunk { Some(known.get()) } else { None };
        if let Some(owner) = known.and_then(|chunk| chunk.owner(field.offset())) {
            return Err(Rejection::AlreadyOwned { field, owner });
        }
        let terrain = self.terrain.at(field);
        if !terrain.claimable() {
            return Err(Rejection::NotClaimable { field, terrain });
        }
        let limit = self.rules.fields_per_chunk;
        let allowed = (limit as usize).saturating_sub(incoming);
        if known.map_or(allowed == 0, |chunk| chunk.has_at_least(&player, allowed)) {
            return Err(Rejection::TooManyInChunk { field, player, limit });
        }

        chunk.or_default().occupy(field.offset(), terrain, &player, character).touch(self.version_floor);
        self.estates.enter(&player, field.chunk());
        self.estate_changed(field.chunk(), player);
        Ok(Deed::Claimed)
    }

    /// Gives a field that belongs to `from` to another player.
    pub(super) fn give(&mut self, field: FieldId, from: PlayerName, to: PlayerName) {
        self.end_ownership(field);
        let chunk = self.chunks.get_mut(&field.chunk()).expect("its owner was seen there");
        let plot = chunk.hand_over(field.offset(), &to);
        plot.set_price(None);
        plot.touch(self.version_floor);
        self.estates.leave(&from, field.chunk());
        self.estates.enter(&to, field.chunk());
        self.estate_changed(field.chunk(), from);
        self.estate_changed(field.chunk(), to);
        self.end_empty_tenure(field.chunk(), from);
        self.renew_tenure(field.chunk(), to);
        self.changes.chunks.insert(field.chunk());
    }

    fn plant(&mut self, context: Context, crop: CropId) -> Result<Deed, Rejection> {
        let field = context.field;
        let entry = self.rules.crop(crop).ok_or_else(|| self.unknown(EntryKind::Crop, crop.0))?;
        self.check_not_retired(EntryKind::Crop, crop.0)?;

        // This is a hot path, so it looks the plot up only once.
        let not_owner = |owner| Rejection::NotOwner { field, owner };
        let chunk = self.chunks.get_mut(&field.chunk()).ok_or(not_owner(None))?;
        let index = chunk.index_of(field.offset(), &context.player).map_err(not_owner)?;
        let plot = chunk.at(index);
        if let Some(sown) = plot.sown() {
            return Err(Rejection::AlreadyPlanted { field, crop: sown.crop });
        }
        let (terrain, effects) = conditions(&self.rules, &self.terrain, (chunk, plot), field, crop);
        if !entry.grows_on.contains(terrain) {
            return Err(Rejection::WrongTerrain { field, terrain });
        }
        if let Some(&building) = self.rules.mechanics.required_buildings.get(&crop)
            && !chunk.sites_of(building).any(|(_, owner)| owner == context.player)
        {
            return Err(Rejection::NeedsBuilding { field, building });
        }

        let sown = Sown { crop, planted: context.now, ripens_after_ms: effects.ripens_after(entry), tended: false };
        let plot = chunk.at_mut(index);
        plot.sow(sown);
        plot.touch(self.version_floor);
        Ok(Deed::Planted)
    }

    fn tend(&mut self, context: Context) -> Result<Deed, Rejection> {
        let Context { field, now, .. } = context;
        let (chunk, plot) = self.own_plot(context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now >= sown.ripe() {
            return Err(Rejection::Ripe { field });
        }
        if sown.tended {
            return Err(Rejection::AlreadyTended { field });
        }
        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let (_, effects) = conditions(&self.rules, &self.terrain, (chunk, plot), field, sown.crop);
        let sown = Sown { tended: true, ..sown.hastened(now, |left| effects.left_when_tended(entry, left)) };
        self.change_plot(field, |plot| plot.sow(sown));
        Ok(Deed::Tended)
    }

    /// Tends a neighbour's crop, if that is what the `refusal` of an owner's tending means. The reward waits for the harvest: otherwise
    /// two names could earn it again and again by sowing and abandoning.
    fn help(&mut self, Context { field, player, now }: Context, refusal: Rejection) -> Result<Deed, Rejection> {
        let (Rejection::NotOwner { .. }, Some(helping)) = (refusal, self.rules.mechanics.helping) else {
            return Err(refusal);
        };
        let chunk = self.chunks.get(&field.chunk()).filter(|chunk| chunk.fields_of(&player) > 0);
        let plot = chunk.and_then(|chunk| chunk.plot(field.offset())).ok_or(refusal)?;
        let sown = plot.sown().filter(|sown| now < sown.ripe()).ok_or(refusal)?;
        if plot.helper().is_some() {
            return Err(Rejection::AlreadyTended { field });
        }
        self.change_plot(field, |plot| {
            plot.sow(sown.hastened(now, |left| shorten(left, helping.tending.into())));
            plot.set_helper(player);
        });
        Ok(Deed::Tended)
    }

    fn harvest(&mut self, context: Context) -> Result<Deed, Rejection> {
        let Context { field, player, now } = context;
        let (chunk, plot) = self.own_plot(context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now < sown.ripe() {
            return Err(Rejection::NotRipe { field, at: sown.ripe() });
        }
        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let (mechanics, (terrain, effects)) =
            (&self.rules.mechanics, conditions(&self.rules, &self.terrain, (chunk, plot), field, sown.crop));
        let amount = effects.harvest(entry);
        let tally = Tally::of_earnings(mechanics, amount).with_harvest(mechanics, (&player, now), (sown.crop, terrain));
        let reward =
            plot.helper().zip(mechanics.helping).map(|(helper, helping)| (helper, helping.reward(entry.yields)));
        self.change_plot(field, Plot::clear_crop);
        self.totals.harvested = plus(self.totals.harvested, amount);
        self.earn(Bucket::of_chunk(self.seed, field.chunk()), player, amount, tally);
        if let Some((helper, reward)) = reward.filter(|(_, reward)| *reward > Acorns::ZERO) {
            self.totals.harvested = plus(self.totals.harvested, reward);
            self.earn_aside(field.chunk(), helper, reward, Tally::of_earnings(&self.rules.mechanics, reward));
            self.emit(|_| WorldEvent {
                other: Some(player),
                field: Some(field),
                crop: Some(sown.crop),
                ..WorldEvent::of_wallet(EventKind::Rewarded, helper, reward)
            });
        }
        Ok(Deed::Harvested(amount))
    }

    fn uproot(&mut self, context: Context) -> Result<Deed, Rejection> {
        let field = context.field;
        self.own_plot(context)?.1.sown().ok_or(Rejection::NothingPlanted { field })?;

        self.change_plot(field, Plot::clear_crop);
        Ok(Deed::Uprooted)
    }

    fn build(&mut self, context: Context, building: BuildingId, funds: Acorns) -> Result<(Deed, Acorns), Rejection> {
        let field = context.field;
        let entry = self.rules.building(building).ok_or_else(|| self.unknown(EntryKind::Building, building.0))?;
        let price = entry.costs;
        self.check_not_retired(EntryKind::Building, building.0)?;
        if self.own_plot(context)?.1.structures().contains(&building) {
            return Err(Rejection::AlreadyBuilt { field, building });
        }
        // Only the player's shard can price a camp. It has not done so if the rules have changed meanwhile.
        if price > funds || self.rules.mechanics.camp(building).is_some() {
            return Err(Rejection::CostsMore { field, price });
        }
        self.change_plot(field, |plot| plot.build(building));
        self.totals.gone = plus(self.totals.gone, price);
        Ok((Deed::Built, price))
    }

    fn offer(&mut self, context: Context, price: Option<Acorns>) -> Result<Deed, Rejection> {
        self.own_plot(context)?;
        let max = self.rules.max_price;
        match price {
            Some(price) if price > max => return Err(Rejection::PriceTooHigh { price, max }),
            Some(_) => self.check_not_camp(context.field)?,
            None => {}
        }
        self.change_plot(context.field, |plot| plot.set_price(price));
        Ok(Deed::Offered)
    }

    fn abandon(&mut self, context: Context) -> Result<Deed, Rejection> {
        let Context { field, player, .. } = context;
        self.own_plot(context)?;
        if self.is_needed_camp(field, &player) {
            return Err(Rejection::CampStays { field });
        }
        self.vacate(field, player);
        Ok(Deed::Abandoned)
    }

    /// Frees a field that belongs to `owner`.
    pub(super) fn vacate(&mut self, field: FieldId, owner: PlayerName) {
        self.end_ownership(field);
        if self.is_camp(field) {
            self.earn_aside(field.chunk(), owner, Acorns::ZERO, Tally::CAMP_LOST);
        }
        let chunk = self.chunks.get_mut(&field.chunk()).expect("its owner was seen there");
        chunk.vacate(field.offset()).touch(self.version_floor);
        self.estates.leave(&owner, field.chunk());
        self.estate_changed(field.chunk(), owner);
        self.end_empty_tenure(field.chunk(), owner);
        self.changes.chunks.insert(field.chunk());
    }

    /// The plot and its chunk, if the plot belongs to the player that gives the command.
    fn own_plot(&self, Context { field, player, .. }: Context) -> Result<(&Chunk, &Plot), Rejection> {
        let not_owner = |owner| Rejection::NotOwner { field, owner };
        let chunk = self.chunks.get(&field.chunk()).ok_or(not_owner(None))?;
        chunk.plot_of(field.offset(), &player).map(|plot| (chunk, plot)).map_err(not_owner)
    }

    /// Changes an owned plot, and raises its version.
    pub(super) fn change_plot(&mut self, field: FieldId, change: impl FnOnce(&mut Plot)) {
        let plot = self.chunks.get_mut(&field.chunk()).and_then(|chunk| chunk.plot_mut(field.offset()));
        let plot = plot.expect("its owner was seen there");
        change(plot);
        plot.touch(self.version_floor);
    }

    fn check_not_retired(&self, kind: EntryKind, id: u8) -> Result<(), Rejection> {
        if self.rules.mechanics.is_retired(kind, id) { Err(Rejection::Retired { kind, id }) } else { Ok(()) }
    }

    fn estate_changed(&mut self, chunk: ChunkId, player: PlayerName) {
        self.report_estate(chunk, player);
        if !self.lists_owners {
            self.changes.estates.insert(player);
        }
    }

    fn unknown(&self, kind: EntryKind, id: u8) -> Rejection {
        Rejection::Unknown { kind, id, rules: self.rules.version }
    }
}

/// The terrain of a plot, and all effects on `crop` there.
#[inline]
fn conditions(
    rules: &RuleBook,
    map: &TerrainMap,
    (chunk, plot): (&Chunk, &Plot),
    field: FieldId,
    crop: CropId,
) -> (Terrain, TotalEffects) {
    let terrain = plot.terrain(|| map.at(field));
    let Mechanics { affinities, auras, .. } = &rules.mechanics;
    if affinities.is_empty() && auras.is_empty() {
        return (terrain, rules.effects(plot.character(), plot.structures().iter().copied()));
    }

    let in_reach = chunk.in_reach(field.offset(), auras);
    (terrain, rules.effects_on((crop, terrain), (plot.character(), plot.structures()), &in_reach))
}
