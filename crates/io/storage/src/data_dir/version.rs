//! The file `VERSION`: the directory's format, feature level and owner. It is text, so that operators can read it.
//!
//! ```text
//! icefarm data 3
//! needs icefarm 0.2.0
//! level 2
//! cluster 00c0ffee00c0ffee00c0ffee00c0ffee
//! node n1
//! incarnation 0123456789abcdef
//! boots 3
//! stores yes
//! support_ms 1000
//! checksum 89abcdef01234567
//! ```
//!
//! At the first feature level the file has format 2 and lacks the second and third lines. So the first release can read
//! it, and refuses a directory that has gone on to a higher level.

use super::DataError;
use crate::{Identity, fsops};
use primitives::FeatureLevel;
use std::path::Path;
use xxhash_rust::xxh3::xxh3_64;

/// The format of the file at the first feature level.
const FIRST_FORMAT: u32 = 2;
/// The format since the file names its feature level. Every later format must keep the second line, so that any program
/// can say which version is needed.
const FORMAT: u32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Meta {
    pub identity: Identity,
    pub boots: u64,
    /// Whether both stores have been created; once they have, a missing store is lost data.
    pub stores: bool,
    /// The longest lease grant of an earlier boot that may still be in force, in milliseconds.
    pub lease_grant_ms: u64,
    /// The feature level of everything in the directory.
    pub level: FeatureLevel,
}

impl Meta {
    pub fn write(&self, path: &Path) -> Result<(), DataError> {
        let written = fsops::replace_durably(path, self.text().as_bytes());
        written.map_err(|source| DataError::Io { doing: "write", path: path.to_owned(), source })
    }

    fn text(&self) -> String {
        let Identity { cluster, node, incarnation } = self.identity;
        let stores = if self.stores { "yes" } else { "no" };
        let level = match self.level {
            FeatureLevel::FIRST => format!("{FIRST_FORMAT}\n"),
            level => format!("{FORMAT}\nneeds icefarm {}\nlevel {level}\n", level.first_version()),
        };
        let text = format!(
            "icefarm data {level}cluster {cluster}\nnode {node}\nincarnation {incarnation}\nboots {}\nstores {stores}\nsupport_ms {}\n",
            self.boots, self.lease_grant_ms
        );
        let checksum = xxh3_64(text.as_bytes());
        format!("{text}checksum {checksum:016x}\n")
    }

    /// Reads the file's content. The format is checked before the checksum, because another version may compute the
    /// checksum differently.
    pub fn parse(file: &Path, bytes: &[u8]) -> Result<Self, DataError> {
        let damaged = |offset: usize, what| DataError::Damaged { file: file.to_owned(), offset: offset as u64, what };
        let text = std::str::from_utf8(bytes).map_err(|error| damaged(error.valid_up_to(), "not text"))?;
        let mut lines = Lines { text, at: 0 };
        let found = lines.value("icefarm data ").and_then(|format| format.parse().ok());
        let found: u32 = found.ok_or_else(|| damaged(0, "it does not say its format"))?;
        let other = |needs: Option<&str>| {
            let needs = needs.map(str::to_owned);
            Err(DataError::OtherVersion { file: file.to_owned(), found, expected: FORMAT, needs })
        };
        let level = match found {
            FIRST_FORMAT => FeatureLevel::FIRST,
            FORMAT.. => {
                let needs = lines.value("needs ");
                let level = lines.value("level ").and_then(|level| level.parse().ok()).map(FeatureLevel);
                match level {
                    _ if found > FORMAT => return other(needs),
                    Some(found) if found > FeatureLevel::NEWEST => {
                        let needs = needs.unwrap_or("the version that wrote it").to_owned();
                        return Err(DataError::LaterLevel { file: file.to_owned(), found, needs });
                    }
                    Some(level) => level,
                    None => return Err(damaged(lines.at, "it does not say its feature level")),
                }
            }
            _ => return other(None),
        };
        let meta = lines.meta(level).ok_or_else(|| damaged(lines.at, "not what is written here"))?;
        if meta.text() != text {
            return Err(damaged(lines.at, "the checksum is wrong"));
        }
        Ok(meta)
    }
}

struct Lines<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Lines<'a> {
    /// The rest of the next line, which must begin with `label`.
    fn value(&mut self, label: &str) -> Option<&'a str> {
        let line = self.text[self.at..].split_inclusive('\n').next()?;
        let value = line.strip_suffix('\n')?.strip_prefix(label)?;
        self.at += line.len();
        Some(value)
    }

    fn meta(&mut self, level: FeatureLevel) -> Option<Meta> {
        let cluster = self.value("cluster ")?.parse().ok()?;
        let node = self.value("node ")?.parse().ok()?;
        let incarnation = self.value("incarnation ")?.parse().ok()?;
        let boots = self.value("boots ")?.parse().ok()?;
        let stores = match self.value("stores ")? {
            "yes" => true,
            "no" => false,
            _ => return None,
        };
        let lease_grant_ms = self.value("support_ms ")?.parse().ok()?;
        Some(Meta { identity: Identity { cluster, node, incarnation }, boots, stores, lease_grant_ms, level })
    }
}
