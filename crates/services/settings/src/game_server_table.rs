//! The table `[game_server]` of `live.toml`: where calls and guards go.

use super::secret_files::SecretFiles;
use crate::GameServerSettings;
use outbound::WebhookSecret;
use serde::Deserialize;
use std::path::{Path, PathBuf};
use std::time::Duration;
use url::Url;

const DEFAULT_TIMEOUT_MS: u64 = 2_000;
/// A player's HTTP request is answered within 15 s, and its change needs time too.
const MAX_TIMEOUT_MS: u64 = 10_000;

/// The table, as the file has it.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GameServerTable {
    /// Where requests are posted.
    pub url: String,
    /// Signs them.
    pub secret: Option<String>,
    /// Signs them too, while the server changes over.
    pub old_secret: Option<String>,
    /// A file with such secrets, one on each line, for a `live.toml` that others may read.
    pub secret_file: Option<PathBuf>,
    /// After this time, the server counts as silent.
    pub timeout_ms: Option<u64>,
}

impl std::fmt::Debug for GameServerTable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the table of a game server")
    }
}

impl GameServerTable {
    /// The settings, or what is wrong with them. `directory` is that of `live.toml`.
    pub fn check(&self, directory: &Path) -> Result<GameServerSettings, String> {
        self.resolve(SecretFiles::Any(directory))
    }

    pub(crate) fn resolve(&self, files: SecretFiles<'_>) -> Result<GameServerSettings, String> {
        let url = Url::parse(self.url.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let timeout_ms = self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
        if !(1..=MAX_TIMEOUT_MS).contains(&timeout_ms) {
            return Err(format!("timeout_ms is {timeout_ms}: write 1 to {MAX_TIMEOUT_MS}"));
        }

        Ok(GameServerSettings {
            url: url.ok_or("`url` must begin with https:// or http://, and escape / ? # in a password")?,
            secrets: self.secrets(files)?,
            timeout: Duration::from_millis(timeout_ms),
        })
    }

    fn secrets(&self, files: SecretFiles<'_>) -> Result<Vec<WebhookSecret>, String> {
        let file = match self.secret_file.as_ref().map(|file| files.read(file)).transpose()? {
            Some(None) => return Ok(Vec::new()),
            text => text.flatten().unwrap_or_default(),
        };

        let inline = self.secret.iter().chain(&self.old_secret).map(String::as_str);
        let secrets: Vec<_> = inline.chain(file.split_whitespace()).map(str::parse).collect::<Result<_, _>>()?;
        if secrets.is_empty() {
            return Err("give `secret`, or a `secret_file` that has one".to_owned());
        }
        Ok(secrets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_without_a_usable_secret_names_the_cause() {
        for (keys, cause) in [
            ("", "give `secret`"),
            ("secret_file = 'missing'", "cannot read"),
            ("secret_file = 'Cargo.toml'", "whsec_"),
        ] {
            let table: GameServerTable = toml::from_str(&format!("url = 'http://127.0.0.1'\n{keys}")).unwrap();
            assert!(table.check(Path::new(".")).is_err_and(|error| error.contains(cause)), "{keys}");
        }
    }
}
