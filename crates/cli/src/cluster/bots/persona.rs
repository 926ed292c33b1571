//! A bot's name, its sign, and the layout and growth of its farm. They follow from its number, so a bot keeps them across restarts.

use std::collections::BTreeSet;
use std::time::Duration;
use world::FieldId;

/// The fields on each side of a farm's middle that its layout covers.
pub const FARM_RADIUS: u32 = 2;
/// The same for the fields into which it may grow.
const GROWTH_RADIUS: u32 = 7;
const GROWTH_TIME: Duration = Duration::from_mins(70);
/// The fields of a farm at first, and when it has grown. The shipped worlds allow a player at most 64 in a chunk.
const SIZES: [(usize, usize); 8] = [(22, 58), (16, 34), (34, 62), (20, 44), (12, 28), (28, 52), (18, 60), (9, 24)];
/// How much a farm avoids growing along each axis: it becomes wide, round or tall.
const SHAPES: [[u32; 2]; 3] = [[1, 4], [2, 2], [3, 1]];

// The lengths are coprime, so every pair occurs before a name needs a number. Visitors rarely type a surname, so their names stay free.
const FIRST_NAMES: [&str; 23] = [
    "Hazel", "Bruno", "Ylva", "Otis", "Nuka", "Fern", "Mika", "Juna", "Tove", "Rufus", "Suki", "Anouk", "Ivo", "Wren",
    "Pavel", "Kaya", "Lasse", "Opal", "Tariq", "Edda", "Milo", "Runa", "Basil",
];
const SURNAMES: [&str; 11] =
    ["Frost", "Tusk", "Moss", "Flint", "Reed", "Drift", "Birch", "Floe", "Antler", "Ember", "Sleet"];

const SIGNS: [Option<&str>; 7] = [
    Some("Helpers welcome!"),
    None,
    Some("Paws off my acorns"),
    Some("Mind the herd"),
    None,
    Some("Good soil next door"),
    None,
];

/// A digit is a bed (see [`Patch::Bed`]), `B` a building, `S` the sign, and `.` pasture.
#[rustfmt::skip]
const LAYOUTS: [[&str; 5]; 5] = [
    [" B.B ", "000..", "000.1", "22.11", " .S11"],
    ["11.B.", "11...", "00000", "B.S22", "   22"],
    [".B 00", "...00", "11.00", "11B33", ".S.  "],
    ["  111", "B.111", "...B.", "000S.", "0002 "],
    ["000.B", "000..", "B..22", "1111.", " .S. "],
];

/// What a field of a farm is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patch {
    /// The crop of this rank among those that grow there, the fastest first.
    Bed(u8),
    Building,
    Sign,
    Pasture,
}

#[derive(Debug)]
pub struct Persona {
    pub name: String,
    pub sign: Option<&'static str>,
    number: usize,
}

impl Persona {
    pub fn numbered(number: usize) -> Self {
        let name = format!("{} {}", FIRST_NAMES[number % FIRST_NAMES.len()], SURNAMES[number % SURNAMES.len()]);
        let name = match number / (FIRST_NAMES.len() * SURNAMES.len()) {
            0 => name,
            round => format!("{name} {}", round + 1),
        };
        Self { name, sign: SIGNS[number % SIGNS.len()], number }
    }

    /// How many fields the farm should have after this time.
    pub fn size_after(&self, age: Duration) -> usize {
        let (first, last) = SIZES[self.number % SIZES.len()];
        let seconds = |time: Duration| usize::try_from(time.as_secs()).unwrap_or(usize::MAX);
        first + (last - first) * seconds(age.min(GROWTH_TIME)) / seconds(GROWTH_TIME)
    }

    /// The fields of the farm around `home`, in the order in which they are claimed: the layout, and then more than it will ever need.
    pub fn farm(&self, home: FieldId) -> Vec<(FieldId, Patch)> {
        let around = |middle: u32| middle.saturating_sub(GROWTH_RADIUS)..=middle + GROWTH_RADIUS;
        let mut fields: Vec<FieldId> =
            around(home.y()).flat_map(|y| around(home.x()).flat_map(move |x| FieldId::new(x, y))).collect();

        let [across, down] = SHAPES[self.number % SHAPES.len()];
        fields.sort_by_cached_key(|field| {
            let distance = across * field.x().abs_diff(home.x()).pow(2) + down * field.y().abs_diff(home.y()).pow(2);
            (self.laid_out(home, *field).is_none(), distance)
        });

        // Further fields are strips of the slower crops, which need few commands.
        let strip = |field: FieldId| if across < down { field.y() } else { field.x() };
        let further = |field| [Patch::Bed(2), Patch::Bed(1), Patch::Bed(3), Patch::Pasture][strip(field) as usize % 4];
        fields.into_iter().map(|field| (field, self.laid_out(home, field).unwrap_or_else(|| further(field)))).collect()
    }

    /// What the layout around `home` says of `field`.
    fn laid_out(&self, home: FieldId, field: FieldId) -> Option<Patch> {
        let row = (field.y() + FARM_RADIUS).checked_sub(home.y())?;
        let column = (field.x() + FARM_RADIUS).checked_sub(home.x())?;
        match *LAYOUTS[self.number % LAYOUTS.len()].get(row as usize)?.as_bytes().get(column as usize)? {
            rank @ b'0'..=b'9' => Some(Patch::Bed(rank - b'0')),
            b'B' => Some(Patch::Building),
            b'S' => Some(Patch::Sign),
            b'.' => Some(Patch::Pasture),
            _ => None,
        }
    }

    /// The home whose farm agrees best with the `owned` fields. Some may be missing, and others bought from neighbours.
    pub fn home_of(&self, owned: &BTreeSet<FieldId>) -> Option<FieldId> {
        owned.iter().copied().max_by_key(|home| {
            let farm = self.farm(*home);
            let is_owned: Vec<bool> = farm.iter().take(owned.len()).map(|(field, _)| owned.contains(field)).collect();
            // A farm that lacks some fields fits in several places, but its nearest fields were claimed first.
            (is_owned.iter().filter(|is_owned| **is_owned).count(), is_owned)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::PlayerName;

    #[test]
    fn names_are_valid_and_distinct_up_to_the_last_bot() {
        let numbers = (0..1_000).chain(999_000..1_000_000);
        let names: BTreeSet<PlayerName> =
            numbers.map(|number| Persona::numbered(number).name.parse().unwrap()).collect();
        assert_eq!(names.len(), 2_000);
    }

    #[test]
    fn farms_differ_in_size_and_grow_in_each_quarter_of_the_first_hour() {
        let sizes = |number| {
            [0, 15, 30, 45, 60].map(|minutes| Persona::numbered(number).size_after(Duration::from_mins(minutes)))
        };
        let farms: BTreeSet<_> = (0..20).map(sizes).collect();
        assert!(farms.len() >= 8 && farms.iter().all(|sizes| sizes.is_sorted_by(|a, b| a < b)), "{farms:?}");
    }

    #[test]
    fn the_home_of_each_layout_is_found_again_however_few_fields_were_claimed() {
        let home = FieldId::new(100, 200).unwrap();
        for persona in (0..LAYOUTS.len()).map(Persona::numbered) {
            let fields: Vec<_> = persona.farm(home).into_iter().map(|(field, _)| field).collect();
            for claimed in (1..25).chain([40, 62]) {
                let owned = fields[..claimed].iter().copied().collect();
                assert_eq!(persona.home_of(&owned), Some(home), "{persona:?} with {claimed} fields");
            }
        }
    }
}
