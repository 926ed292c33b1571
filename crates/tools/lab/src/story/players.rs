//! The players of a story file: checks their names, and gives each a rank and a field.

use super::file::{Problem, Text, prose, refuse};
use crate::model::{Field, NodeId, Player, list};

/// Diagrams and reports use these words where a player's name could stand.
const RESERVED: [&str; 3] = ["nobody", "none", "no-op"];

/// The players who make a request, and the standard ones, whom a liar may name without a request.
pub struct Players(Vec<Player>);

impl Players {
    /// Takes the player and the field of each request.
    pub fn new(requests: &[(&Text, Field)]) -> Result<Self, Problem> {
        let mut known: Vec<(String, Field)> = Vec::new();
        for &(text, field) in requests {
            let name = name(text)?;
            if known.iter().any(|(other, _)| is_same(other, &name)) {
                return refuse(text, format!("{name} already has a request"));
            }
            known.push((name, field));
        }

        let first_field = requests.first().and_then(|&(_, field)| field);
        for standard in Player::STANDARD {
            if !known.iter().any(|(name, _)| name == standard.name()) {
                known.push((standard.name().to_owned(), first_field));
            }
        }

        let ranked = known.iter().map(|(name, field)| {
            let earlier = known.iter().filter(|(other, _)| other.to_lowercase() < name.to_lowercase());
            Player::new(earlier.fold(0, |rank, _| rank + 1), *field, name)
        });
        Ok(Self(ranked.collect()))
    }

    /// The player of this name, in any case.
    pub fn find(&self, text: &Text) -> Result<Player, Problem> {
        let name = name(text)?;
        match self.0.iter().find(|player| is_same(player.name(), &name)) {
            Some(&player) => Ok(player),
            None => refuse(text, format!("'{name}' is not a player: the players are {}", list(&self.0))),
        }
    }
}

fn is_same(a: &str, b: &str) -> bool {
    a.to_lowercase() == b.to_lowercase()
}

/// A name as the lab prints it.
fn name(text: &Text) -> Result<String, Problem> {
    let name = prose(text)?;
    let lower = name.to_lowercase();
    let problem = if name.is_empty() {
        "a player needs a name".to_owned()
    } else if name.contains(is_invisible) || name.trim_matches(JOINERS) != name {
        format!("the name '{}' has an invisible character", name.escape_debug())
    } else if name.len() > Player::MAX_NAME_BYTES {
        format!("a player's name has at most {} bytes, and this one has {}", Player::MAX_NAME_BYTES, name.len())
    } else if RESERVED.contains(&&*lower) {
        format!("a player cannot be called '{name}': diagrams use that word for the absence of a player")
    } else if lower.starts_with('n') && lower.parse::<NodeId>().is_ok() {
        format!("a player cannot be called '{name}': that is the name of a node")
    } else {
        // Scripts rely on the standard players being reported in lower case, however a file spells them.
        return Ok(if Player::STANDARD.iter().any(|player| player.name() == lower) { lower } else { name });
    };
    refuse(text, problem)
}

/// Some scripts and emoji need these between two characters.
const JOINERS: [char; 2] = ['\u{200c}', '\u{200d}'];

/// Characters that make two names look alike, or reorder the rest of a diagram's row.
fn is_invisible(character: char) -> bool {
    matches!(character, '\u{ad}' | '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}
