//! The file `UPGRADE`: the node's upgrade state besides the directory's feature level. The first release does not know this file, so it can
//! start on the directory and leaves the file alone.
//!
//! ```text
//! icefarm upgrade 1
//! born 2
//! hold 7 yes
//! checksum 89abcdef01234567
//! ```

use super::text_file::TextFile;
use primitives::FeatureLevel;

/// A node's upgrade state. The default describes directories made by the first release.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Upgrade {
    /// The lowest feature level of any program known to have run in the cluster. Initially, that of the program that made the directory.
    pub oldest: FeatureLevel,
    /// The version of the hold setting, and whether the cluster stays at its feature level until an operator raises it.
    pub hold: (u64, bool),
}

impl TextFile for Upgrade {
    fn render(&self) -> String {
        let (number, on) = self.hold;
        let on = if on { "yes" } else { "no" };
        format!("icefarm upgrade 1\nborn {}\nhold {number} {on}\n", self.oldest)
    }

    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.strip_prefix("icefarm upgrade 1\n")?.lines();
        let oldest = lines.next()?.strip_prefix("born ")?.parse().ok()?;
        let (number, on) = lines.next()?.strip_prefix("hold ")?.split_once(' ')?;
        Some(Self { oldest: FeatureLevel(oldest), hold: (number.parse().ok()?, on == "yes") })
    }
}
