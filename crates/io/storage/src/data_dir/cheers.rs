//! The file `CHEERS`: the node's outbox of cheers, from feature level 3 on. It is replaced whole, since it is bounded and usually empty.
//!
//! ```text
//! icefarm cheers 1
//! 30980,8190 sid
//! checksum 89abcdef01234567
//! ```

use super::text_file::TextFile;
use primitives::{Cheer, PlayerName};
use std::fmt::Write as _;

impl TextFile for Vec<Cheer> {
    fn render(&self) -> String {
        let mut text = "icefarm cheers 1\n".to_owned();
        for Cheer { field, player } in self {
            // A name may have spaces, but no line break.
            let _ = writeln!(text, "{field} {player}");
        }
        text
    }

    fn parse(text: &str) -> Option<Self> {
        let cheer = |line: &str| {
            let (field, player) = line.split_once(' ')?;
            Some(Cheer { field: field.parse().ok()?, player: PlayerName::new(player).ok()? })
        };
        text.strip_prefix("icefarm cheers 1\n")?.lines().map(cheer).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_dir::text_file;
    use crate::scratch::Scratch;

    #[test]
    fn any_name_survives_the_file() {
        let names = ["sid", " two words ", "checksum 0", "Mäh\u{2028}羊"];
        let cheers =
            names.map(|name| Cheer { field: "1,2".parse().unwrap(), player: PlayerName::new(name).unwrap() }).to_vec();
        let scratch = Scratch::new();
        let path = scratch.path().join("CHEERS");
        text_file::write(&path, &cheers).unwrap();
        assert_eq!(text_file::read(&path).unwrap(), Some(cheers));
    }
}
