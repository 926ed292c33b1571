//! A bot's name, sign and farm layout. They follow from its number, so a bot keeps them across restarts.

use std::collections::BTreeSet;
use world::FieldId;

/// The fields on each side of a farm's middle.
pub const FARM_RADIUS: u32 = 2;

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
    Bed(usize),
    Building,
    Sign,
    Pasture,
}

#[derive(Debug)]
pub struct Persona {
    pub name: String,
    pub sign: Option<&'static str>,
    layout: [&'static str; 5],
}

impl Persona {
    pub fn numbered(number: usize) -> Self {
        let name = format!("{} {}", FIRST_NAMES[number % FIRST_NAMES.len()], SURNAMES[number % SURNAMES.len()]);
        let name = match number / (FIRST_NAMES.len() * SURNAMES.len()) {
            0 => name,
            round => format!("{name} {}", round + 1),
        };
        Self { name, sign: SIGNS[number % SIGNS.len()], layout: LAYOUTS[number % LAYOUTS.len()] }
    }

    /// The fields of the farm around `home`, the nearest first.
    pub fn farm(&self, home: FieldId) -> Vec<(FieldId, Patch)> {
        let cells = (0..)
            .zip(self.layout)
            .flat_map(|(row, marks)| (0..).zip(marks.bytes()).map(move |(column, mark)| (column, row, mark)));
        let place = |(column, row, mark): (u32, u32, u8)| {
            let patch = match mark {
                b'0'..=b'9' => Patch::Bed(usize::from(mark - b'0')),
                b'B' => Patch::Building,
                b'S' => Patch::Sign,
                b'.' => Patch::Pasture,
                _ => return None,
            };
            let x = (home.x() + column).checked_sub(FARM_RADIUS)?;
            let y = (home.y() + row).checked_sub(FARM_RADIUS)?;
            Some((FieldId::new(x, y).ok()?, patch))
        };

        let mut farm: Vec<_> = cells.filter_map(place).collect();
        farm.sort_by_key(|(field, _)| field.x().abs_diff(home.x()) + field.y().abs_diff(home.y()));
        farm
    }

    /// The home whose farm has most of the `owned` fields. Some may be missing, and others bought from neighbours.
    pub fn home_of(&self, owned: &BTreeSet<FieldId>) -> Option<FieldId> {
        owned.iter().copied().max_by_key(|home| {
            let is_owned: Vec<bool> = self.farm(*home).iter().map(|(field, _)| owned.contains(field)).collect();
            // An unfinished farm fits in several places, but its nearest fields were claimed first.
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
    fn the_home_of_each_layout_is_found_again_however_few_fields_were_claimed() {
        let home = FieldId::new(100, 200).unwrap();
        for persona in (0..LAYOUTS.len()).map(Persona::numbered) {
            let fields: Vec<_> = persona.farm(home).into_iter().map(|(field, _)| field).collect();
            for claimed in 1..=fields.len() {
                let owned = fields[..claimed].iter().copied().collect();
                assert_eq!(persona.home_of(&owned), Some(home), "{persona:?} with {claimed} fields");
            }
        }
    }
}
