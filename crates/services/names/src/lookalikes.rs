//! Detects names that look alike in some letter case, by their skeletons (UTS 39).

use crate::typing::normalize;
use actions::BindingId;
use unicode_security::confusable_detection::skeleton;
use world::PlayerName;
use xxhash_rust::xxh3::xxh3_128;

/// Marks placeholders, so no player may use it.
pub(crate) const PLACEHOLDER_PREFIX: char = '~';

fn skeleton_of(text: &str) -> String {
    skeleton(text).collect()
}

/// Lower-cases a skeleton. `I` looks like `l`, so `i` must count as `l` too.
fn fold(text: &str) -> String {
    skeleton_of(&skeleton_of(text).to_lowercase()).to_lowercase().replace('i', "l")
}

/// The ids that `name` reserves. Two names look alike if they share one.
///
/// One skeleton cannot serve all cases: the Greek `ν` looks like `v`, and its capital like `N`. Most names have a single id.
pub(crate) fn binding_ids(name: PlayerName) -> Vec<BindingId> {
    let forms = [name.as_str().to_lowercase(), name.to_string(), name.as_str().to_uppercase()];
    let mut ids = forms.map(|form| BindingId::Name(xxh3_128(fold(&form).as_bytes()))).to_vec();
    // Everyone binds in the same order, so one of two racing lookalikes wins.
    ids.sort_unstable();
    ids.dedup();
    ids
}

/// Whether two names differ only in letter case, and in what keyboards change.
pub(crate) fn equal_ignoring_case(one: PlayerName, other: PlayerName) -> bool {
    let folded = |name: PlayerName| normalize(name.as_str()).to_uppercase().to_lowercase();
    folded(one) == folded(other)
}

/// The usual capitalizations of `name`. A player who registered below feature level 3 can be found only by trying them.
pub(crate) fn capitalizations(name: PlayerName) -> Vec<PlayerName> {
    let lower = name.as_str().to_lowercase();
    let capitalized =
        |word: &str| word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1)).collect::<String>();
    let words: Vec<String> = lower.split(' ').map(capitalized).collect();
    others(name, [capitalized(&lower), words.join(" "), lower.to_uppercase(), lower])
}

/// Below feature level 3, a name is reserved by registering its *placeholder*, a player that nobody plays.
pub(crate) fn placeholder(name: PlayerName) -> PlayerName {
    let name = format!("{PLACEHOLDER_PREFIX}{:032x}", xxh3_128(legacy_skeleton(name.as_str()).as_bytes()));
    PlayerName::new(&name[..32]).expect("32 ASCII characters are a valid name")
}

/// The players and placeholders that would show that a lookalike of `name` was registered without a binding.
pub(crate) fn unbound_lookalikes(name: PlayerName) -> Vec<PlayerName> {
    let as_it_looks = PlayerName::new(&skeleton_of(name.as_str())).unwrap_or(name);
    let spellings = [as_it_looks.to_string(), legacy_skeleton(name.as_str()), legacy_skeleton(as_it_looks.as_str())];
    let placeholders = [placeholder(name), placeholder(as_it_looks)];
    let all = capitalizations(name).into_iter().chain(placeholders).map(|name| name.to_string());
    others(name, all.chain(spellings))
}

fn legacy_skeleton(text: &str) -> String {
    skeleton_of(&text.to_lowercase()).to_lowercase()
}

fn others(name: PlayerName, texts: impl IntoIterator<Item = String>) -> Vec<PlayerName> {
    let mut names: Vec<PlayerName> =
        texts.into_iter().filter_map(|text| text.parse().ok()).filter(|other| *other != name).collect();
    names.sort_unstable();
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(text: &str) -> PlayerName {
        text.parse().expect("a name")
    }

    fn look_alike(one: &str, other: &str) -> bool {
        binding_ids(named(one)).iter().any(|id| binding_ids(named(other)).contains(id))
    }

    #[test]
    fn names_look_alike_in_every_letter_case() {
        for alike in ["BiII", "BILL", "bill", "BIII", "Bi11", "\u{412}ill"] {
            assert!(look_alike("Bill", alike) && look_alike("bILL", alike), "{alike}");
        }
        for (one, other) in
            [("scrat", "Scr\u{430}t"), ("Jörg", "jÖrg"), ("modern", "MODEM"), ("\u{3bd}a", "va"), ("\u{39d}a", "na")]
        {
            assert!(look_alike(one, other), "{one} and {other}");
        }
        for (one, other) in [("scrat", "scrats"), ("Jörg", "Jorg"), ("va", "na"), ("Anna", "Anne")] {
            assert!(!look_alike(one, other), "{one} and {other}");
        }
    }

    #[test]
    fn a_lookalike_of_a_player_of_an_earlier_release_is_noticed() {
        assert!(unbound_lookalikes(named("BiII")).contains(&placeholder(named("Bill"))));
        for alike in ["SCRAT", "Scrat", "Scr\u{430}t"] {
            assert_eq!(placeholder(named(alike)), placeholder(named("scrat")), "{alike}");
            assert!(unbound_lookalikes(named(alike)).contains(&named("scrat")), "{alike}");
        }
        assert!(capitalizations(named("jörg")).contains(&named("Jörg")));
    }
}
