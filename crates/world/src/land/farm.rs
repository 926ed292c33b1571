//! The rules of the commands about a field: what each checks, in which order, and what it changes.
//!
//! A command first checks everything and then changes everything, so a rejection has changed nothing.

use super::{Land, Readiness, chunk::Chunk, ledger::plus, page::Sown, plot::Plot};
use crate::{
    Acorns, Bucket, BuildingId, CharacterId, Command, CropId, Deed, FieldId, Millis, PlayerName, Rejection,
    command::EntryKind,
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
    /// Applies a command about a field that costs nothing.
    pub(super) fn farm(&mut self, context: Context, command: &Command) -> Result<Deed, Rejection> {
        self.apply_paid(context, command, Acorns::ZERO, None).map(|(deed, _)| deed)
    }

    /// Applies any command except `Register`, and returns its cost, at most `funds`. `seen` is the version that a buyer has named.
    pub(super) fn apply_paid(
        &mut self,
        context: Context,
        command: &Command,
        funds: Acorns,
        seen: Option<u32>,
    ) -> Result<(Deed, Acorns), Rejection> {
        let chunk = context.field.chunk();
        assert!(self.readiness(chunk) == Readiness::Ready, "{chunk:?} must be loaded before {command:?} is applied");
        if self.is_being_traded(context.field) {
            return Err(Rejection::BeingTraded { field: context.field });
        }
        let before = self.recorded.is_some().then(|| Box::new(self.field(context.field)));
        let free = |deed| (deed, Acorns::ZERO);
        let done = match *command {
            Command::Register => unreachable!("`Register` has no field"),
            Command::Claim { character, .. } => self.claim(context, character).map(free),
            Command::Plant { crop, .. } => self.plant(context, crop).map(free),
            Command::Tend { .. } => self.tend(context).map(free),
            Command::Harvest { .. } => self.harvest(context).map(free),
            Command::Build { building, .. } | Command::BuildFor { building, .. } => {
                self.build(context, building, funds)
            }
            Command::Offer { price, .. } => self.offer(context, price).map(free),
            Command::Abandon { .. } => self.abandon(context).map(free),
            Command::Buy { .. } => self.buy(context, funds, seen),
        }?;
        self.changes.chunks.insert(chunk);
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
        // `Purchase::is_outdated` tells the two causes apart by the price.
        if price > funds || seen.is_some_and(|seen| plot.map(Plot::version) != Some(seen)) {
            return Err(Rejection::CostsMore { field, price });
        }
        check_room(context, self.fields_with_incoming(field.chunk(), &player), self.rules.fields_per_chunk)?;
        self.give(field, owner, player);
        self.earn(Bucket::of_chunk(self.seed, field.chunk()), owner, price);
        Ok((Deed::Bought(price), price))
    }

    fn claim(&mut self, context: Context, character: CharacterId) -> Result<Deed, Rejection> {
        let Context { field, player, .. } = context;
        self.rules.character(character).ok_or_else(|| self.unknown(EntryKind::Character, character.0))?;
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
        let has = known.map_or(0, |chunk| chunk.fields_of(&player)) as usize;
        check_room(context, has + incoming, self.rules.fields_per_chunk)?;
        chunk.or_default().occupy(field.offset(), terrain, &player, character).touch(self.version_floor);
        self.estates.enter(&player, field.chunk());
        self.estate_changed(player);
        Ok(Deed::Claimed)
    }

    /// Gives a field that belongs to `from` to another player.
    pub(super) fn give(&mut self, field: FieldId, from: PlayerName, to: PlayerName) {
        let chunk = self.chunks.get_mut(&field.chunk()).expect("its owner was seen there");
        let plot = chunk.hand_over(field.offset(), &to);
        plot.set_price(None);
        plot.touch(self.version_floor);
        self.estates.leave(&from, field.chunk());
        self.estates.enter(&to, field.chunk());
        self.estate_changed(from);
        self.estate_changed(to);
        self.changes.chunks.insert(field.chunk());
    }

    fn plant(&mut self, context: Context, crop: CropId) -> Result<Deed, Rejection> {
        let field = context.field;
        let entry = self.rules.crop(crop).ok_or_else(|| self.unknown(EntryKind::Crop, crop.0))?;
        let plot = owned_plot(self.chunks.get_mut(&field.chunk()), context)?;
        if let Some(sown) = plot.sown() {
            return Err(Rejection::AlreadyPlanted { field, crop: sown.crop });
        }
        let terrain = plot.terrain(|| self.terrain.at(field));
        if !entry.grows_on.contains(terrain) {
            return Err(Rejection::WrongTerrain { field, terrain });
        }
        let effects = self.rules.effects(plot.character(), plot.structures().iter().copied());
        plot.sow(Sown { crop, planted: context.now, ripens_after_ms: effects.ripens_after(entry), tended: false });
        plot.touch(self.version_floor);
        Ok(Deed::Planted)
    }

    fn tend(&mut self, context: Context) -> Result<Deed, Rejection> {
        let Context { field, now, .. } = context;
        let plot = owned_plot(self.chunks.get_mut(&field.chunk()), context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now >= sown.ripe() {
            return Err(Rejection::Ripe { field });
        }
        if sown.tended {
            return Err(Rejection::AlreadyTended { field });
        }
        // Log time never runs backwards, but nothing here would break if it did.
        let passed = u32::try_from(now.0.saturating_sub(sown.planted.0)).unwrap_or(u32::MAX).min(sown.ripens_after_ms);
        let left = sown.ripens_after_ms - passed;
        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let effects = self.rules.effects(plot.character(), plot.structures().iter().copied());
        let ripens_after_ms = passed + effects.left_when_tended(entry, left);
        plot.sow(Sown { ripens_after_ms, tended: true, ..sown });
        plot.touch(self.version_floor);
        Ok(Deed::Tended)
    }

    fn harvest(&mut self, context: Context) -> Result<Deed, Rejection> {
        let Context { field, player, now } = context;
        let plot = owned_plot(self.chunks.get_mut(&field.chunk()), context)?;
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now < sown.ripe() {
            return Err(Rejection::NotRipe { field, at: sown.ripe() });
        }
        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        let amount = self.rules.effects(plot.character(), plot.structures().iter().copied()).harvest(entry);
        plot.clear_crop();
        plot.touch(self.version_floor);
        self.totals.harvested = plus(self.totals.harvested, amount);
        self.earn(Bucket::of_chunk(self.seed, field.chunk()), player, amount);
        Ok(Deed::Harvested(amount))
    }

    fn build(&mut self, context: Context, building: BuildingId, funds: Acorns) -> Result<(Deed, Acorns), Rejection> {
        let field = context.field;
        let entry = self.rules.building(building).ok_or_else(|| self.unknown(EntryKind::Building, building.0))?;
        let price = entry.costs;
        let plot = owned_plot(self.chunks.get_mut(&field.chunk()), context)?;
        if plot.structures().contains(&building) {
            return Err(Rejection::AlreadyBuilt { field, building });
        }
        if price > funds {
            return Err(Rejection::CostsMore { field, price });
        }
        plot.build(building);
        plot.touch(self.version_floor);
        self.totals.gone = plus(self.totals.gone, price);
        Ok((Deed::Built, price))
    }

    fn offer(&mut self, context: Context, price: Option<Acorns>) -> Result<Deed, Rejection> {
        let plot = owned_plot(self.chunks.get_mut(&context.field.chunk()), context)?;
        let max = self.rules.max_price;
        if let Some(price) = price.filter(|price| *price > max) {
            return Err(Rejection::PriceTooHigh { price, max });
        }
        plot.set_price(price);
        plot.touch(self.version_floor);
        Ok(Deed::Offered)
    }

    fn abandon(&mut self, context: Context) -> Result<Deed, Rejection> {
        owned_plot(self.chunks.get_mut(&context.field.chunk()), context)?;
        self.vacate(context.field, context.player);
        Ok(Deed::Abandoned)
    }

    /// Frees a field that belongs to `owner`.
    pub(super) fn vacate(&mut self, field: FieldId, owner: PlayerName) {
        let chunk = self.chunks.get_mut(&field.chunk()).expect("its owner was seen there");
        chunk.vacate(field.offset()).touch(self.version_floor);
        self.estates.leave(&owner, field.chunk());
        self.estate_changed(owner);
        self.changes.chunks.insert(field.chunk());
    }

    fn estate_changed(&mut self, player: PlayerName) {
        if !self.lists_owners {
            self.changes.estates.insert(player);
        }
    }

    fn unknown(&self, kind: EntryKind, id: u8) -> Rejection {
        Rejection::Unknown { kind, id, rules: self.rules.version }
    }
}

/// Refuses one more field if the player `has`, or is about to get, as many in its chunk as the rules allow.
fn check_room(Context { field, player, .. }: Context, has: usize, limit: u32) -> Result<(), Rejection> {
    if has >= limit as usize { Err(Rejection::TooManyInChunk { field, player, limit }) } else { Ok(()) }
}

/// The plot, if it belongs to the player that gives the command.
fn owned_plot(chunk: Option<&mut Chunk>, context: Context) -> Result<&mut Plot, Rejection> {
    let Context { field, player, .. } = context;
    let not_owner = |owner| Rejection::NotOwner { field, owner };
    chunk.ok_or(not_owner(None))?.owned_plot(field.offset(), &player).map_err(not_owner)
}
