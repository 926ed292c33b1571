//! The complete rules of a world: its rule book and its mechanics.
//!
//! [`RuleBook`] is released and cannot gain a field, so the mechanics are beside it. A ruleset is stored and sent in the rule book's format,
//! with the mechanics as a trailing field that is omitted when they are all off.

use super::{Building, BuildingId, Character, CharacterId, Crop, CropId, Mechanics, RuleBook, TotalEffects};
use crate::command::EntryKind;
use crate::{Acorns, FeatureLevel, Terrain};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::ops::Deref;

/// A rule book, and the optional mechanics that go with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Encoded", into = "Encoded")]
#[non_exhaustive]
pub struct Ruleset {
    /// Characters, crops, buildings and limits.
    pub book: RuleBook,
    /// Orders, levels, camps and the like.
    pub mechanics: Mechanics,
}

impl Ruleset {
    /// Joins the two parts.
    pub fn new(book: RuleBook, mechanics: Mechanics) -> Self {
        Self { book, mechanics }
    }

    /// The feature level that a program must read to decode these rules.
    pub fn since(&self) -> FeatureLevel {
        if self.mechanics.is_empty() { FeatureLevel::FIRST } else { FeatureLevel::THIRD }
    }

    /// The character that lives on a field unless the player names one: the first that is not retired.
    pub fn first_character(&self) -> CharacterId {
        let mut ids = (0..=u8::MAX).take(self.characters.len());
        CharacterId(ids.find(|id| !self.mechanics.is_retired(EntryKind::Character, *id)).unwrap_or(0))
    }

    /// All effects on `crop` on a field with this terrain, character and buildings. `in_reach` are the buildings on other fields whose
    /// auras cover the field, each kind once.
    pub fn effects_on(
        &self,
        (crop, terrain): (CropId, Terrain),
        (character, buildings): (CharacterId, &[BuildingId]),
        in_reach: &[BuildingId],
    ) -> TotalEffects {
        let mut total = self.book.effects(character, buildings.iter().copied());
        let affinity = self.mechanics.affinities.get(&character);
        total.add(affinity.filter(|it| it.on.contains(terrain) || it.with.contains(&crop)).map(|it| it.effects));
        for building in in_reach {
            total.add(self.mechanics.auras.get(building).map(|aura| aura.effects));
        }
        total
    }
}

impl Deref for Ruleset {
    type Target = RuleBook;

    fn deref(&self) -> &RuleBook {
        &self.book
    }
}

impl From<RuleBook> for Ruleset {
    fn from(book: RuleBook) -> Self {
        Self::new(book, Mechanics::default())
    }
}

#[derive(Serialize, Deserialize)]
#[serde(rename = "RuleBook")]
struct Encoded {
    version: u32,
    name: String,
    starting_acorns: Acorns,
    fields_per_chunk: u32,
    max_price: Acorns,
    characters: Vec<Character>,
    crops: Vec<Crop>,
    buildings: Vec<Building>,
    #[serde(default, skip_serializing_if = "Mechanics::is_empty")]
    mechanics: Mechanics,
}

impl From<Ruleset> for Encoded {
    fn from(Ruleset { book, mechanics }: Ruleset) -> Self {
        let RuleBook { version, name, starting_acorns, fields_per_chunk, max_price, characters, crops, buildings } =
            book;
        Self { version, name, starting_acorns, fields_per_chunk, max_price, characters, crops, buildings, mechanics }
    }
}

impl From<Encoded> for Ruleset {
    fn from(encoded: Encoded) -> Self {
        let Encoded {
            version,
            name,
            starting_acorns,
            fields_per_chunk,
            max_price,
            characters,
            crops,
            buildings,
            mechanics,
        } = encoded;
        let book =
            RuleBook { version, name, starting_acorns, fields_per_chunk, max_price, characters, crops, buildings };
        Self { book, mechanics }
    }
}

/// For `#[serde(with)]`: encodes a rule book as a ruleset, so that all messages share one definition of the format.
#[doc(hidden)]
pub mod as_ruleset {
    use super::{Deserialize, Deserializer, RuleBook, Ruleset, Serialize, Serializer};

    pub fn serialize<S: Serializer>(book: &RuleBook, serializer: S) -> Result<S::Ok, S::Error> {
        Ruleset::from(book.clone()).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Box<RuleBook>, D::Error> {
        Ruleset::deserialize(deserializer).map(|rules| Box::new(rules.book))
    }
}
