//! Tags: the digits in `Anna.4821`. A wallet is in the bucket of its name's hash, so choosing the digits chooses the wallet's region.

use crate::lookalikes::equal_ignoring_case;
use crate::{InvalidName, parse};
use world::PlayerName;
use world::name::MAX_NAME;

const SEPARATOR: char = '.';
/// The page has the same numbers, in `name-tag.ts`.
const MIN_DIGITS: usize = 4;
const MAX_DIGITS: usize = 9;
/// The longest name that leaves room for a tag, in bytes.
pub(crate) const MAX_BASE: usize = MAX_NAME - 1 - MIN_DIGITS;
/// After this many candidates were taken, the tags of that length count as scarce.
const CANDIDATES_PER_LENGTH: usize = 4;
/// If no tag among this many is wanted, any will do.
const MAX_DRAWS: usize = 10_000;

/// The name without its tag; `None` if it has none.
pub fn untagged(name: &str) -> Option<&str> {
    let (base, digits) = name.rsplit_once(SEPARATOR)?;
    let is_tag = (MIN_DIGITS..=MAX_DIGITS).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
    (is_tag && !base.is_empty()).then_some(base)
}

/// Whether `text` is the player's name without its tag, apart from letter case and what keyboards change.
pub fn lacks_only_tag(text: &str, player: PlayerName) -> bool {
    let base = untagged(player.as_str()).and_then(|base| PlayerName::new(base).ok());
    base.zip(parse(text).ok()).is_some_and(|(base, typed)| equal_ignoring_case(base, typed))
}

/// Draws tagged names for one new player. A region has only its share of the short tags, so later candidates get longer ones.
#[derive(Debug)]
pub struct Tagger {
    base: PlayerName,
    drawn: usize,
    rng: fastrand::Rng,
}

impl Tagger {
    /// Fails if `base` leaves no room for a tag.
    pub fn new(base: PlayerName, rng: fastrand::Rng) -> Result<Self, InvalidName> {
        if base.as_bytes().len() > MAX_BASE {
            return Err(InvalidName::NoRoomForTag(base));
        }
        Ok(Self { base, drawn: 0, rng })
    }

    /// The next name that `is_wanted`; `None` after a few of the longest length.
    pub fn draw(&mut self, is_wanted: impl Fn(&PlayerName) -> bool) -> Option<PlayerName> {
        let digits = Some(MIN_DIGITS + self.drawn / CANDIDATES_PER_LENGTH).filter(|digits| *digits <= MAX_DIGITS)?;
        let digits = digits.min(MAX_NAME - 1 - self.base.as_bytes().len());
        self.drawn += 1;

        let mut names = std::iter::repeat_with(|| self.random_name(digits));
        names.by_ref().take(MAX_DRAWS).find(is_wanted).or_else(|| names.next())
    }

    fn random_name(&mut self, digits: usize) -> PlayerName {
        // People would leave out a leading zero.
        let mut name = format!("{}{SEPARATOR}{}", self.base, self.rng.u8(1..=9));
        name.extend((1..digits).map(|_| self.rng.digit(10)));
        PlayerName::new(&name).expect("the digits fit, and change no normal form")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use world::{Bucket, WorldSeed};

    fn candidates(base: &str, seed: u64, is_wanted: fn(&PlayerName) -> bool) -> impl Iterator<Item = PlayerName> {
        let mut tagger = Tagger::new(base.parse().unwrap(), fastrand::Rng::with_seed(seed)).unwrap();
        std::iter::from_fn(move || tagger.draw(is_wanted))
    }

    #[test]
    fn five_thousand_annas_get_names_in_a_region_with_an_eighth_of_the_buckets() {
        let is_local = |name: &PlayerName| Bucket::of_player(WorldSeed(7), name).0 < 8_192;
        let mut taken = BTreeSet::new();
        for seed in 0..5_000 {
            let name = candidates("Anna", seed, is_local).find(|name| taken.insert(*name)).unwrap();
            assert!(is_local(&name) && untagged(name.as_str()) == Some("Anna"), "{name}");
            assert!(seed > 100 || name.as_str().len() == 9, "{name} is longer than necessary");
        }
    }

    #[test]
    fn a_name_of_27_bytes_gets_four_digits_and_a_longer_one_is_refused() {
        let lengths: Vec<usize> = candidates(&"雪".repeat(9), 0, |_| true).map(|name| name.as_bytes().len()).collect();
        assert_eq!(lengths, [MAX_NAME; 24]);

        let refusal = Tagger::new("a".repeat(28).parse().unwrap(), fastrand::Rng::new()).unwrap_err();
        assert!(refusal.to_string().contains("27 bytes"), "{refusal}");
    }

    #[test]
    fn a_region_without_buckets_gets_any_tag() {
        assert!(candidates("Anna", 0, |_| false).next().is_some());
    }

    #[test]
    fn only_four_to_nine_digits_after_the_last_dot_are_a_tag() {
        assert_eq!(untagged("Dr. No.2000.4821"), Some("Dr. No.2000"));
        assert_eq!(["Anna", "web2.0", ".4821", "Anna.48x1", "Anna.1234567890"].map(untagged), [None; 5]);
    }
}
