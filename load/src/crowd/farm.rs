//! The fields of a player's village as the page has been sent them, and the commands that they allow.

use super::control::Rules;
use crate::protocol::frames::Row;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};
use world::{FieldId, PlayerName, Verb};

/// The character and the crop, which both shipped worlds have. Lichen grows on all land.
const CHARACTER: &str = "mammoth";
const CROP: &str = "lichen";
/// The price of a field. One harvest pays for it.
const PRICE: u64 = 1;
/// What a fence costs in both shipped worlds.
pub const FENCE_COST: u64 = 10;
/// A farm stops growing at this size.
const MOST_FIELDS: usize = 32;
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
    /// How much it raises the field's version. A camp also claims its field.
    pub fn changes(&self) -> u32 {
        if self.verb == Verb::Build && self.version == 0 { 2 } else { 1 }
    }
}

#[derive(Debug)]
struct Known {
    version: u32,
    is_own: bool,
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
    pub fn learn(&mut self, row: &Row, player: PlayerName) {
        if row.version > self.version(row.field) {
            let (is_own, ripe_ms) = (row.owner == Some(player), row.crop.map(|(_, _, ripe)| ripe));
            let (is_offered, is_built_on) = (row.price.is_some(), !row.structures.is_empty());
            self.fields.insert(row.field, Known { version: row.version, is_own, is_offered, is_built_on, ripe_ms });
        }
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
    pub fn expand(&self, mut plot: impl Iterator<Item = FieldId>, rules: &Rules) -> Option<Order> {
        let field = plot.find(|field| !self.fields.contains_key(field))?;
        match (&rules.camps, self.size()) {
            (_, MOST_FIELDS..) => None,
            (Some(camps), 0) => Some(self.order(Verb::Build, field, json!({ "building": camps.building }))),
            _ => Some(self.order(Verb::Claim, field, json!({ "character": CHARACTER }))),
        }
    }

    pub fn plant(&self) -> Option<Order> {
        let (field, _) = self.kept().find(|(_, known)| known.ripe_ms.is_none())?;
        Some(self.order(Verb::Plant, field, json!({ "crop": CROP })))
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
        Some(self.order(Verb::Offer, field, json!({ "price": PRICE })))
    }

    /// Buys what a neighbour offers.
    pub fn buy(&self) -> Option<Order> {
        let (field, known) = self.fields.iter().find(|(_, known)| known.is_offered && !known.is_own)?;
        (self.size() < MOST_FIELDS)
            .then(|| self.order(Verb::Buy, *field, json!({ "at_most": PRICE, "version": known.version })))
    }

    /// The player's fields that no neighbour can take away.
    fn kept(&self) -> impl Iterator<Item = (FieldId, &Known)> {
        self.fields.iter().filter(|(_, known)| known.is_own && !known.is_offered).map(|(field, known)| (*field, known))
    }

    fn order(&self, verb: Verb, field: FieldId, arguments: Value) -> Order {
        Order { verb, field, version: self.version(field), arguments }
    }
}
