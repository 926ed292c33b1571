//! The fields of a player's village as the page has been sent them, and the commands that they allow.

use super::Crowd;
use crate::protocol::frames::Row;
use crate::protocol::player::FieldCommand;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};
use world::{FieldId, Verb};

/// The price of a field. One harvest pays for it.
pub const PRICE: u64 = 1;
/// What a fence costs in both shipped worlds.
pub const FENCE_COST: u64 = 10;
/// A farm stops growing at this size.
const MOST_FIELDS: usize = 32;
/// Nobody farms a field that is for sale, so a player without buyers stops offering.
const MOST_OFFERS: usize = 4;
/// A shard's clock may be a little behind this one.
const RIPENING_MARGIN: Duration = Duration::from_millis(100);

/// A command for a field that the player has seen at `version`.
#[derive(Debug)]
pub struct Order {
    pub verb: Verb,
    pub field: FieldId,
    pub version: u32,
    pub arguments: Value,
}

impl Order {
    pub fn command(&self) -> FieldCommand<'_> {
        FieldCommand { verb: self.verb, field: self.field, arguments: &self.arguments }
    }

    /// How much it raises the field's version. A camp also claims its field.
    pub fn changes(&self) -> u32 {
        if self.verb == Verb::Build && self.version == 0 { 2 } else { 1 }
    }
}

/// A trade of two fields that are for sale. Nobody farms those, so the offer stays valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Swap {
    pub with: u32,
    pub give: FieldId,
    pub want: FieldId,
}

#[derive(Debug, Default)]
struct Known {
    version: u32,
    is_own: bool,
    /// The owner, if that is another player of the crowd. Nobody else is bought from, cheered or sent offers.
    neighbour: Option<u32>,
    is_offered: bool,
    is_built_on: bool,
    /// When its crop is ripe, in Unix milliseconds.
    ripe_ms: Option<u64>,
}

#[derive(Debug, Default)]
pub struct Farm {
    fields: BTreeMap<FieldId, Known>,
}

impl Farm {
    pub fn learn(&mut self, row: &Row, crowd: &Crowd, player: u32) {
        if row.version <= self.version(row.field) {
            return;
        }

        let owner = row.owner.and_then(|owner| crowd.names.player(&owner));
        let known = Known {
            version: row.version,
            is_own: owner == Some(player),
            neighbour: owner.filter(|owner| *owner != player),
            is_offered: row.price.is_some(),
            is_built_on: !row.structures.is_empty(),
            ripe_ms: row.crop.map(|(_, _, ripe)| ripe),
        };
        self.fields.insert(row.field, known);
    }

    /// Leaves a field alone that could not be claimed.
    pub fn avoid(&mut self, field: FieldId) {
        self.fields.entry(field).or_default();
    }

    /// Forgets the fields of all other chunks.
    pub fn keep(&mut self, chunk: (u32, u32)) {
        self.fields.retain(|field, _| (field.chunk().cx(), field.chunk().cy()) == chunk);
    }

    /// A field's version; 0 if it never had an owner.
    pub fn version(&self, field: FieldId) -> u32 {
        self.fields.get(&field).map_or(0, |known| known.version)
    }

    /// The number of the player's fields.
    pub fn size(&self) -> usize {
        self.fields.values().filter(|known| known.is_own).count()
    }

    /// Takes the next free field of the plot. Where land needs a camp, the first field gets one.
    pub fn expand(&self, mut plot: impl Iterator<Item = FieldId>, crowd: &Crowd) -> Option<Order> {
        let field = plot.find(|field| !self.fields.contains_key(field))?;
        match (&crowd.rules.camps, self.size()) {
            (_, MOST_FIELDS..) => None,
            (Some(camps), 0) => Some(self.order(Verb::Build, field, json!({ "building": camps.building }))),
            _ => Some(self.order(Verb::Claim, field, json!({ "character": crowd.options.habits.character }))),
        }
    }

    pub fn plant(&self, crowd: &Crowd) -> Option<Order> {
        let (field, _) = self.kept().find(|(_, known)| known.ripe_ms.is_none())?;
        Some(self.order(Verb::Plant, field, json!({ "crop": crowd.options.habits.crop })))
    }

    pub fn fence(&self) -> Option<Order> {
        let (field, _) = self.kept().find(|(_, known)| !known.is_built_on)?;
        Some(self.order(Verb::Build, field, json!({ "building": "fence" })))
    }

    /// The harvest of the crop that ripens first, and how long it must wait.
    pub fn harvest(&self) -> Option<(Order, Duration)> {
        let (ripe_ms, field) = self.kept().filter_map(|(field, known)| Some((known.ripe_ms?, field))).min()?;
        let ripe = SystemTime::UNIX_EPOCH + Duration::from_millis(ripe_ms) + RIPENING_MARGIN;
        Some((self.order(Verb::Harvest, field, json!({})), ripe.duration_since(SystemTime::now()).unwrap_or_default()))
    }

    /// Offers a field, but never the first one, at `home`: it may be a camp.
    pub fn offer(&self, home: (u32, u32)) -> Option<Order> {
        let (field, _) = self.kept().find(|(field, _)| (field.x(), field.y()) != home)?;
        (self.size() - self.kept().count() < MOST_OFFERS)
            .then(|| self.order(Verb::Offer, field, json!({ "price": PRICE })))
    }

    /// Buys what a neighbour offers.
    pub fn buy(&self) -> Option<Order> {
        let (field, _) = self.fields.iter().find(|(_, known)| known.is_offered && known.neighbour.is_some())?;
        (self.size() < MOST_FIELDS).then(|| self.purchase_of(*field))
    }

    pub fn purchase_of(&self, field: FieldId) -> Order {
        self.order(Verb::Buy, field, json!({ "at_most": PRICE, "version": self.version(field) }))
    }

    /// One of the player's fields that has no crop, and is not for sale.
    pub fn fallow(&self) -> Option<FieldId> {
        self.kept().find(|(_, known)| known.ripe_ms.is_none()).map(|(field, _)| field)
    }

    pub fn owns(&self, field: FieldId) -> bool {
        self.fields.get(&field).is_some_and(|known| known.is_own)
    }

    /// A trade with a neighbour, if both have a field for sale.
    pub fn swap(&self) -> Option<Swap> {
        let for_sale = || self.fields.iter().filter(|(_, known)| known.is_offered);
        let (give, _) = for_sale().find(|(_, known)| known.is_own)?;
        for_sale().rev().find_map(|(want, known)| Some(Swap { with: known.neighbour?, give: *give, want: *want }))
    }

    pub fn neighbours_fields(&self) -> impl Iterator<Item = FieldId> {
        self.fields.iter().filter(|(_, known)| known.neighbour.is_some()).map(|(field, _)| *field)
    }

    /// The player's fields that no neighbour can take away.
    fn kept(&self) -> impl Iterator<Item = (FieldId, &Known)> {
        self.fields.iter().filter(|(_, known)| known.is_own && !known.is_offered).map(|(field, known)| (*field, known))
    }

    fn order(&self, verb: Verb, field: FieldId, arguments: Value) -> Order {
        Order { verb, field, version: self.version(field), arguments }
    }
}
