//! The rule book: who lives in the world, what grows there, what can be built, and the limits.
//!
//! Operators write it as a [`file`](mod@file). It travels as a value in the log and to clients; a replica never reads it from a file. Ids
//! are positions in its tables, and fields store ids: a newer version may append entries and change numbers, but never reorder or remove
//! entries. All arithmetic is on integer percentages, so every replica agrees.

pub mod channels;
pub mod duration;
pub mod file;
pub mod logic;
pub mod mechanics;
mod mechanics_text;
pub mod page;
pub mod rankings;
mod render;
pub mod succession;
mod terrains;
pub mod version;

use crate::{Acorns, EntryKind, FeatureLevel, Terrain};
pub use file::{World, WorldFileError};
pub use mechanics::Mechanics;
use serde::{Deserialize, Serialize};
pub use succession::{Difference, NotASuccessor};
pub use terrains::TerrainSet;

/// The most entries a table may have.
pub const MAX_ENTRIES: usize = 64;
/// The most fields that any rule book may let one player hold in one chunk.
pub const MAX_FIELDS_PER_CHUNK: u32 = 64;
/// Time is never cut by more than this, in percent, whatever effects add up on a field.
pub const MAX_CUT: u32 = 90;

/// A row of [`RuleBook::characters`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CharacterId(pub u8);

/// A row of [`RuleBook::crops`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CropId(pub u8);

/// A row of [`RuleBook::buildings`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BuildingId(pub u8);

/// What a character or a building does for its field, in percent. The effects of all that is on a field add up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Effects {
    /// How much more a harvest brings.
    #[serde(default)]
    pub harvest: u8,
    /// How much less time a crop takes from sowing.
    #[serde(default)]
    pub ripening: u8,
    /// How much more tending takes off the time that is left.
    #[serde(default)]
    pub tending: u8,
}

/// A character that can live on a field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Character {
    /// What commands call it: 1 to 24 of `a-z`, `0-9` and `-`.
    pub name: String,
    /// One letter or sign, for maps drawn in a terminal.
    pub glyph: char,
    /// A line of description for players.
    pub about: String,
    /// What it is good at.
    pub effects: Effects,
}

/// A crop that can be sown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crop {
    /// What commands call it.
    pub name: String,
    /// One letter or sign, for maps drawn in a terminal.
    pub glyph: char,
    /// A line of description for players.
    pub about: String,
    /// From sowing to harvest, in milliseconds, before anything speeds it up.
    pub ripens_after_ms: u32,
    /// What a harvest brings, before anything adds to it.
    pub yields: Acorns,
    /// How much of the time that is left tending takes off, in percent.
    pub tending: u8,
    /// The terrains that it grows on.
    pub grows_on: TerrainSet,
}

/// A building that can be built, once per field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Building {
    /// What commands call it.
    pub name: String,
    /// One letter or sign, for maps drawn in a terminal.
    pub glyph: char,
    /// A line of description for players.
    pub about: String,
    /// What it does for its field.
    pub effects: Effects,
    /// What it costs to put up. (Left out where it costs nothing, as everywhere in the first release.)
    #[serde(default, skip_serializing_if = "is_free")]
    pub costs: Acorns,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_free(costs: &Acorns) -> bool {
    *costs == Acorns::ZERO
}

/// The rules of a world.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RuleBook {
    /// Which edition of the rules this is; grows with every change.
    pub version: u32,
    /// The name of the rules.
    pub name: String,
    /// What a player's wallet holds on entering the world.
    pub starting_acorns: Acorns,
    /// The most fields that one player may hold in one chunk.
    pub fields_per_chunk: u32,
    /// The highest price that may be asked for a field.
    pub max_price: Acorns,
    /// By [`CharacterId`].
    pub characters: Vec<Character>,
    /// By [`CropId`].
    pub crops: Vec<Crop>,
    /// By [`BuildingId`].
    pub buildings: Vec<Building>,
    /// Orders, levels, camps and the like. Omitted when all are off, so that every feature level reads such a book.
    #[serde(default, skip_serializing_if = "Mechanics::is_empty")]
    pub mechanics: Mechanics,
}

/// A name that is not in its table.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no {kind} called '{name}': {}", if .known.is_empty() { "this world has none".to_owned() } else { format!("choose one of {}", .known.join(", ")) })]
pub struct NoSuchEntry {
    /// Which table was searched.
    pub kind: EntryKind,
    /// The name that was asked for.
    pub name: String,
    /// The names in the table.
    pub known: Vec<String>,
}

impl RuleBook {
    /// The feature level that a program must read to decode these rules.
    pub fn since(&self) -> FeatureLevel {
        if self.mechanics.logic.needs_level_7() {
            FeatureLevel::SEVENTH
        } else if self.mechanics.logic.needs_level_6() {
            FeatureLevel::SIXTH
        } else if self.mechanics.logic != self.mechanics.logic.without_level_5() {
            FeatureLevel::FIFTH
        } else if self.mechanics.needs_level_4() {
            FeatureLevel::FOURTH
        } else if !self.mechanics.is_empty() {
            FeatureLevel::THIRD
        } else {
            FeatureLevel::FIRST
        }
    }

    /// The rules without the parts that a client of this feature level cannot decode.
    #[doc(hidden)]
    #[must_use]
    pub fn for_level(mut self, level: FeatureLevel) -> Self {
        if level < FeatureLevel::THIRD {
            self.mechanics = Mechanics::default();
        } else if level < FeatureLevel::FOURTH {
            self.mechanics = self.mechanics.without_level_4();
        } else if level < FeatureLevel::FIFTH {
            self.mechanics.logic = self.mechanics.logic.without_level_5();
        } else if level < FeatureLevel::SIXTH {
            self.mechanics.logic = self.mechanics.logic.without_level_6();
        } else if level < FeatureLevel::SEVENTH {
            self.mechanics.logic = self.mechanics.logic.without_level_7();
        }
        self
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
        let mut total = self.effects(character, buildings.iter().copied());
        let affinity = self.mechanics.affinities.get(&character);
        total.add(affinity.filter(|it| it.on.contains(terrain) || it.with.contains(&crop)).map(|it| it.effects));
        for building in in_reach {
            total.add(self.mechanics.auras.get(building).map(|aura| aura.effects));
        }
        total
    }

    /// The character with that number, if there is one.
    pub fn character(&self, id: CharacterId) -> Option<&Character> {
        self.characters.get(usize::from(id.0))
    }

    /// The crop with that number, if there is one.
    pub fn crop(&self, id: CropId) -> Option<&Crop> {
        self.crops.get(usize::from(id.0))
    }

    /// The building with that number, if there is one.
    pub fn building(&self, id: BuildingId) -> Option<&Building> {
        self.buildings.get(usize::from(id.0))
    }

    /// The name of an entry; empty if there is no such entry.
    pub fn entry_name(&self, kind: EntryKind, id: u8) -> &str {
        let name = match kind {
            EntryKind::Character => self.character(CharacterId(id)).map(|entry| &entry.name),
            EntryKind::Crop => self.crop(CropId(id)).map(|entry| &entry.name),
            EntryKind::Building => self.building(BuildingId(id)).map(|entry| &entry.name),
        };
        name.map_or("", String::as_str)
    }

    /// The character with that name.
    pub fn character_named(&self, name: &str) -> Result<CharacterId, NoSuchEntry> {
        find(EntryKind::Character, self.characters.iter().map(|entry| &entry.name), name).map(CharacterId)
    }

    /// The crop with that name.
    pub fn crop_named(&self, name: &str) -> Result<CropId, NoSuchEntry> {
        find(EntryKind::Crop, self.crops.iter().map(|entry| &entry.name), name).map(CropId)
    }

    /// The building with that name.
    pub fn building_named(&self, name: &str) -> Result<BuildingId, NoSuchEntry> {
        find(EntryKind::Building, self.buildings.iter().map(|entry| &entry.name), name).map(BuildingId)
    }

    /// What a field's inhabitant and its buildings do together. Unknown ids do nothing.
    pub fn effects(&self, character: CharacterId, buildings: impl IntoIterator<Item = BuildingId>) -> TotalEffects {
        let mut total = TotalEffects::default();
        total.add(self.character(character).map(|entry| entry.effects));
        for id in buildings {
            total.add(self.building(id).map(|entry| entry.effects));
        }
        total
    }
}

/// The sum of the [`Effects`] on a field, in percent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TotalEffects {
    harvest: u32,
    ripening: u32,
    tending: u32,
}

impl TotalEffects {
    fn add(&mut self, effects: Option<Effects>) {
        let Effects { harvest, ripening, tending } = effects.unwrap_or_default();
        self.harvest += u32::from(harvest);
        self.ripening += u32::from(ripening);
        self.tending += u32::from(tending);
    }

    /// How long `crop` takes here from sowing, in milliseconds.
    pub fn ripens_after(self, crop: &Crop) -> u32 {
        shorten(crop.ripens_after_ms, self.ripening)
    }

    /// How long the crop still takes when it is tended with `left` milliseconds to go.
    pub fn left_when_tended(self, crop: &Crop, left: u32) -> u32 {
        shorten(left, self.tending + u32::from(crop.tending))
    }

    /// What a harvest of `crop` brings here.
    pub fn harvest(self, crop: &Crop) -> Acorns {
        let percent = 100 + u128::from(self.harvest);
        Acorns(u64::try_from(u128::from(crop.yields.0) * percent / 100).unwrap_or(u64::MAX))
    }
}

/// `time` less `percent` of it, at most [`MAX_CUT`], rounded up.
pub(crate) fn shorten(time: u32, percent: u32) -> u32 {
    let left = (u64::from(time) * u64::from(100 - percent.min(MAX_CUT))).div_ceil(100);
    u32::try_from(left).expect("at most as much as before")
}

fn find<'a>(kind: EntryKind, names: impl Iterator<Item = &'a String> + Clone, name: &str) -> Result<u8, NoSuchEntry> {
    names.clone().position(|known| known == name).and_then(|at| u8::try_from(at).ok()).ok_or_else(|| NoSuchEntry {
        kind,
        name: name.to_owned(),
        known: names.cloned().collect(),
    })
}

#[cfg(test)]
pub(crate) mod tests;
