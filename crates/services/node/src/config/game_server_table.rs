//! The table `[game_server]` of `live.toml`: where calls and guards go.

use gateway::GameServerSettings;
use gateway::outbound::WebhookSecret;
use serde::Deserialize;
use std::time::Duration;
use url::Url;

const DEFAULT_TIMEOUT_MS: u64 = 2_000;
/// A player's HTTP request is answered within 15 s, and its change needs time too.
const MAX_TIMEOUT_MS: u64 = 10_000;

/// The table, as the file has it.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GameServerTable {
    /// Where requests are posted.
    pub url: String,
    /// Signs them.
    pub secret: String,
    /// Signs them too, while the server changes over.
    pub old_secret: Option<String>,
    /// After this time, the server counts as silent.
    pub timeout_ms: Option<u64>,
}

impl std::fmt::Debug for GameServerTable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the table of a game server")
    }
}

impl GameServerTable {
    /// The settings, or what is wrong with them.
    pub fn check(&self) -> Result<GameServerSettings, String> {
        let url = Url::parse(self.url.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let secrets = std::iter::once(&self.secret).chain(&self.old_secret).map(|text| text.parse::<WebhookSecret>());
        let timeout_ms = self.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
        if !(1..=MAX_TIMEOUT_MS).contains(&timeout_ms) {
            return Err(format!("timeout_ms is {timeout_ms}: write 1 to {MAX_TIMEOUT_MS}"));
        }

        Ok(GameServerSettings {
            url: url.ok_or("`url` must begin with https:// or http://")?,
            secrets: secrets.collect::<Result<_, _>>()?,
            timeout: Duration::from_millis(timeout_ms),
        })
    }
}
