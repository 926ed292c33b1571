//! Releases divided the rule book in two, and had a world with each. These are views of [`world::RuleBook`] and [`world::World`].

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::ops::Deref;
use world::rules::{Building, Character, Crop, Difference, Mechanics, NoSuchEntry, TotalEffects, WorldFileError};
use world::{Acorns, BuildingId, CharacterId, CropId, EntryKind, FeatureLevel, Terrain, WorldSeed};

/// Why a rule book cannot replace the one in force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NotASuccessor {
    Version { now: u32, next: u32 },
    Moved { kind: EntryKind, at: usize, now: String, next: Option<String> },
}

impl fmt::Display for NotASuccessor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.clone() {
            Self::Version { now, next } => world::rules::NotASuccessor::Version { now, next }.fmt(f),
            Self::Moved { kind, at, now, next } => world::rules::NotASuccessor::Moved { kind, at, now, next }.fmt(f),
        }
    }
}

impl std::error::Error for NotASuccessor {}

/// The rules of a world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleBook {
    pub version: u32,
    pub name: String,
    pub starting_acorns: Acorns,
    pub fields_per_chunk: u32,
    pub max_price: Acorns,
    pub characters: Vec<Character>,
    pub crops: Vec<Crop>,
    pub buildings: Vec<Building>,
}

/// A rule book, and the optional mechanics that go with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "world::RuleBook", into = "world::RuleBook")]
#[non_exhaustive]
pub struct Ruleset {
    pub book: RuleBook,
    pub mechanics: Mechanics,
}

impl From<Ruleset> for world::RuleBook {
    fn from(Ruleset { book, mechanics }: Ruleset) -> Self {
        let mut rules = Self::default();
        rules.version = book.version;
        rules.name = book.name;
        rules.starting_acorns = book.starting_acorns;
        rules.fields_per_chunk = book.fields_per_chunk;
        rules.max_price = book.max_price;
        rules.characters = book.characters;
        rules.crops = book.crops;
        rules.buildings = book.buildings;
        rules.mechanics = mechanics;
        rules
    }
}

impl From<world::RuleBook> for Ruleset {
    fn from(rules: world::RuleBook) -> Self {
        let book = RuleBook {
            version: rules.version,
            name: rules.name,
            starting_acorns: rules.starting_acorns,
            fields_per_chunk: rules.fields_per_chunk,
            max_price: rules.max_price,
            characters: rules.characters,
            crops: rules.crops,
            buildings: rules.buildings,
        };
        Self { book, mechanics: rules.mechanics }
    }
}

impl From<RuleBook> for world::RuleBook {
    fn from(book: RuleBook) -> Self {
        Ruleset::from(book).into()
    }
}

impl From<RuleBook> for Ruleset {
    fn from(book: RuleBook) -> Self {
        Self::new(book, Mechanics::default())
    }
}

impl Deref for Ruleset {
    type Target = RuleBook;

    fn deref(&self) -> &RuleBook {
        &self.book
    }
}

impl RuleBook {
    pub fn check_successor(&self, next: &Self) -> Result<(), NotASuccessor> {
        match self.current().check_successor(&next.current()) {
            Err(world::rules::NotASuccessor::Version { now, next }) => Err(NotASuccessor::Version { now, next }),
            Err(world::rules::NotASuccessor::Moved { kind, at, now, next }) => {
                Err(NotASuccessor::Moved { kind, at, now, next })
            }
            // The other causes concern collections, which this rule book lacks.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    pub fn differences(&self, next: &Self) -> Vec<Difference> {
        self.current().differences(&next.current())
    }

    pub fn character(&self, id: CharacterId) -> Option<&Character> {
        self.characters.get(usize::from(id.0))
    }

    pub fn crop(&self, id: CropId) -> Option<&Crop> {
        self.crops.get(usize::from(id.0))
    }

    pub fn building(&self, id: BuildingId) -> Option<&Building> {
        self.buildings.get(usize::from(id.0))
    }

    pub fn entry_name(&self, kind: EntryKind, id: u8) -> &str {
        match kind {
            EntryKind::Character => self.character(CharacterId(id)).map_or("", |entry| &entry.name),
            EntryKind::Crop => self.crop(CropId(id)).map_or("", |entry| &entry.name),
            EntryKind::Building => self.building(BuildingId(id)).map_or("", |entry| &entry.name),
        }
    }

    pub fn character_named(&self, name: &str) -> Result<CharacterId, NoSuchEntry> {
        self.current().character_named(name)
    }

    pub fn crop_named(&self, name: &str) -> Result<CropId, NoSuchEntry> {
        self.current().crop_named(name)
    }

    pub fn building_named(&self, name: &str) -> Result<BuildingId, NoSuchEntry> {
        self.current().building_named(name)
    }

    pub fn effects(&self, character: CharacterId, buildings: impl IntoIterator<Item = BuildingId>) -> TotalEffects {
        self.current().effects(character, buildings)
    }

    fn current(&self) -> world::RuleBook {
        self.clone().into()
    }
}

impl Ruleset {
    pub fn new(book: RuleBook, mechanics: Mechanics) -> Self {
        Self { book, mechanics }
    }

    pub fn since(&self) -> FeatureLevel {
        self.current().since()
    }

    pub fn first_character(&self) -> CharacterId {
        self.current().first_character()
    }

    pub fn effects_on(
        &self,
        (crop, terrain): (CropId, Terrain),
        (character, buildings): (CharacterId, &[BuildingId]),
        in_reach: &[BuildingId],
    ) -> TotalEffects {
        self.current().effects_on((crop, terrain), (character, buildings), in_reach)
    }

    pub fn differences(&self, next: &Self) -> Vec<Difference> {
        self.current().differences(&next.current())
    }

    fn current(&self) -> world::RuleBook {
        self.clone().into()
    }
}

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

/// A world to start: its name, its seed and its rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct World {
    pub name: String,
    pub seed: WorldSeed,
    pub rules: RuleBook,
}

impl World {
    pub fn ice_age() -> Self {
        WorldSpec::ice_age().into()
    }

    pub fn parse(file_name: &str, text: &str) -> Result<Self, WorldFileError> {
        WorldSpec::parse(file_name, text).map(Self::from)
    }
}

impl From<WorldSpec> for World {
    fn from(WorldSpec { name, seed, rules }: WorldSpec) -> Self {
        Self { name, seed, rules: rules.book }
    }
}

impl fmt::Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        world::World::new(self.name.clone(), self.seed, self.rules.current()).fmt(f)
    }
}

/// All that a world file says about the game: a [`World`], with its mechanics.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WorldSpec {
    pub name: String,
    pub seed: WorldSeed,
    pub rules: Ruleset,
}

impl WorldSpec {
    pub fn new(name: String, seed: WorldSeed, rules: Ruleset) -> Self {
        Self { name, seed, rules }
    }

    pub fn ice_age() -> Self {
        Self::of(world::World::ice_age())
    }

    pub fn parse(file_name: &str, text: &str) -> Result<Self, WorldFileError> {
        world::World::parse(file_name, text).map(Self::of)
    }

    fn of(current: world::World) -> Self {
        Self::new(current.name, current.seed, current.rules.into())
    }
}

impl fmt::Display for WorldSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        world::World::new(self.name.clone(), self.seed, self.rules.current()).fmt(f)
    }
}
