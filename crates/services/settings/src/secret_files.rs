//! Reads the secrets that settings name by their files.

use super::node_toml::read_text;
use std::path::{Path, PathBuf};

/// Replaces the default folder of the secrets that stored settings name.
const FOLDER_VARIABLE: &str = "ICEFARM_SECRETS";
/// Every folder of a cluster's keys has one of these.
const CLUSTER_KEYS: [&str; 3] = ["players.key", "token.key", "gateway.token"];

/// Which files settings may name.
#[derive(Clone, Copy, Debug)]
pub enum SecretFiles<'a> {
    /// Any, relative to this directory of `live.toml`.
    Any(&'a Path),
    /// Only those in this folder. Otherwise an operator's token could have any file sent to a login provider.
    Within(&'a Path),
    /// The same names are valid, but nothing is read: only the processes that use a secret need it.
    Unread,
}

impl SecretFiles<'_> {
    /// The folder of secrets of the process whose `live.toml` is in `directory`.
    pub fn folder(directory: &Path) -> PathBuf {
        let named = std::env::var_os(FOLDER_VARIABLE).filter(|folder| !folder.is_empty());
        named.map_or_else(|| directory.join("secrets"), PathBuf::from)
    }

    /// The text of `file`; `None` if nothing is read.
    pub fn read(self, file: &Path) -> Result<Option<String>, String> {
        let directory = match self {
            Self::Any(directory) => directory,
            Self::Within(_) | Self::Unread if !is_bare_name(file) => {
                return Err(format!(
                    "{:?} is not a bare name: a stored setting can only name a file in the folder `secrets`",
                    file.display().to_string()
                ));
            }
            Self::Within(folder) if CLUSTER_KEYS.iter().any(|key| folder.join(key).exists()) => {
                return Err(format!("{} has keys of the cluster, so no secret is read from it", folder.display()));
            }
            Self::Within(folder) => folder,
            Self::Unread => return Ok(None),
        };

        let path = directory.join(file);
        read_text(&path).map(Some).map_err(|error| format!("cannot read {}: {error}", path.display()))
    }
}

fn is_bare_name(file: &Path) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    file.to_str().is_some_and(|name| !name.is_empty() && !name.starts_with('.') && name.chars().all(is_allowed))
}
