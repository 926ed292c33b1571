//! Validates the names of new players, and detects names that look alike. Existing players keep their names.
//!
//! A new name follows RFC 8265 (PRECIS, usernames with their case preserved). Names that differ only in case or in confusable letters (UTS
//! 39) map to one *placeholder*, a player that nobody plays. The first player with such a name also registers the placeholder. Its shard
//! thereby enforces uniqueness, whichever shards hold the players themselves.

use crate::protocol::problem::Problem;
use precis_profiles::UsernameCasePreserved;
use precis_profiles::precis_core::profile::PrecisFastInvocation;
use unicode_security::confusable_detection::skeleton;
use world::PlayerName;
use xxhash_rust::xxh3::xxh3_128;

/// Marks placeholders, so no player may use it.
const PLACEHOLDER_PREFIX: char = '~';
/// Words that pages show in place of a name.
const RESERVED: [&str; 3] = ["you", "nobody", "somebody"];

/// Checks the name that a new player asks for.
pub fn validate(text: &str) -> Result<PlayerName, Problem> {
    let refused = |why: &str| Problem::bad_request(format!("no new player can be called {text:?}: {why}"));
    let trimmed = text.trim();
    let words: Result<Vec<_>, _> = trimmed.split(' ').map(UsernameCasePreserved::enforce).collect();
    let allowed =
        "names are made of letters, digits and the signs of an English keyboard, with single spaces between words";
    let name = words.map_err(|_| refused(allowed))?.join(" ");
    if name.trim_matches('.').is_empty() {
        return Err(refused("it would be lost from addresses"));
    }
    if name.starts_with(PLACEHOLDER_PREFIX) || RESERVED.contains(&name.to_lowercase().as_str()) {
        return Err(refused("it means something else"));
    }
    PlayerName::new(&name).map_err(Problem::bad_request)
}

/// The placeholder of all names that look like `name`.
pub fn placeholder(name: PlayerName) -> PlayerName {
    let name = format!("{PLACEHOLDER_PREFIX}{:032x}", xxh3_128(normalized(name).as_bytes()));
    PlayerName::new(&name[..32]).expect("32 ASCII characters are a valid name")
}

/// Lookalikes of `name` that may have been registered before placeholders existed.
pub fn lookalikes(name: PlayerName) -> impl Iterator<Item = PlayerName> {
    let alike = [name.as_str().to_lowercase(), normalized(name)];
    let alike = alike.into_iter().filter_map(|text| PlayerName::new(&text).ok());
    alike.filter(move |other| *other != name)
}

fn normalized(name: PlayerName) -> String {
    skeleton(&name.as_str().to_lowercase()).collect::<String>().to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(text: &str) -> PlayerName {
        validate(text).unwrap_or_else(|problem| panic!("{text:?}: {problem:?}"))
    }

    #[test]
    fn names_are_normalized_or_refused() {
        for text in ["scrat", "Sid the Sloth", "mammut-7", "Сид", "雪豹", "wwwwwwwwmmmmmmmmwwwwwwwwmmmmmmmm"] {
            assert_eq!(named(text).as_str(), text);
        }
        assert_eq!(named("sid ").as_str(), "sid");
        for text in
            ["", " ", "a  b", "\u{200b}", "\u{202e}tarcs", "si\u{ad}d", "you", "You", "~x", "a\tb", "☃", ".", ".."]
        {
            assert!(validate(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn names_that_look_alike_share_a_placeholder() {
        let placeholder_of = |text: &str| placeholder(named(text));
        for alike in ["SCRAT", "Scrat", "Scr\u{430}t"] {
            assert_eq!(placeholder_of(alike), placeholder_of("scrat"), "{alike}");
            assert!(lookalikes(named(alike)).any(|other| other.as_str() == "scrat"), "{alike}");
        }
        assert_ne!(placeholder_of("scrat"), placeholder_of("scrats"));
        assert!(lookalikes(named("sid")).next().is_none());
    }
}
