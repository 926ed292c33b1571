//! Players' names: the run's tag and the player's number, so that an owner's name identifies the player.

use std::fmt::Write;
use world::PlayerName;
use world::name::MAX_NAME;

/// Separates the run's tag from the player's number.
const DASH: char = '-';
/// Pads names that are too short.
const PAD: char = '~';

/// The names of one run.
#[derive(Clone, Debug)]
pub struct Names {
    tag: String,
    bytes: usize,
}

impl Names {
    /// The names of the run with this seed, padded to `bytes`.
    pub fn new(seed: u64, bytes: usize) -> Self {
        Self { tag: format!("p{seed:x}"), bytes }
    }

    /// The name that marks this generator's part of the run: if it is already registered, the seed has been played before.
    pub fn marker(&self, part: u32) -> PlayerName {
        let part = if part == 0 { String::new() } else { format!("{DASH}{part}") };
        self.finish(format!("{}{DASH}{part}", self.tag))
    }

    /// The name of a player.
    pub fn of(&self, player: u32) -> PlayerName {
        let mut name = String::with_capacity(MAX_NAME);
        // Writing to a string does not fail.
        let _ = write!(name, "{}{DASH}{player}", self.tag);
        self.finish(name)
    }

    fn finish(&self, mut name: String) -> PlayerName {
        name.extend(std::iter::repeat_n(PAD, self.bytes.saturating_sub(name.len())));
        PlayerName::new(&name).expect("a tag of 17 letters, a dash and ten digits at most")
    }

    /// The number of the player with this name; `None` if it is not a player of this run.
    pub fn player(&self, name: &PlayerName) -> Option<u32> {
        let (tag, number) = name.as_str().split_once(DASH)?;
        // A world with `local_wallets` appends digits of its own.
        let number = number.split_once('.').map_or(number, |(number, _)| number);
        (tag == self.tag).then(|| number.trim_end_matches(PAD).parse().ok())?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_identifies_its_player() {
        for (seed, bytes) in [(0, 0), (u64::MAX, 0), (u64::MAX, 32), (7, 32)] {
            let names = Names::new(seed, bytes);
            for player in [0, 7, u32::MAX] {
                let name = names.of(player);
                assert_eq!(names.player(&name), Some(player), "{name}");
                assert!(name.as_str().len() >= bytes);
            }
            assert_eq!([0, 7].map(|part| names.player(&names.marker(part))), [None; 2]);
        }
        assert_eq!(Names::new(7, 0).player(&"p7-12.4821".parse().unwrap()), Some(12));
        let others = Names::new(8, 0);
        assert_eq!(others.player(&Names::new(7, 0).of(1)), None);
        assert_eq!(others.player(&PlayerName::new("scrat").unwrap()), None);
    }
}
