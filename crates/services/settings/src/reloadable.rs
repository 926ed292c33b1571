//! The settings that a running process reloads, after validation.

use crate::provider::Provider;
use ipnet::IpNet;
use outbound::WebhookSecret;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::Duration;
use url::Url;

/// The settings that may change while a gateway runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReloadableSettings {
    /// Whether the process has yet to learn the stored settings. It must admit nobody meanwhile.
    pub awaits_stored: bool,
    /// The log level, unless the command line's holds.
    pub log: Option<String>,
    /// The origins whose pages may use the API; `*` for all.
    pub allow_origins: Vec<String>,
    /// With a certificate the gateway serves HTTPS. Switching between HTTP and HTTPS needs a restart.
    pub certificate: Option<CertificateFiles>,
    /// The most commands that a player may give in a second.
    pub commands_per_s: u32,
    /// Whether the operator has chosen that rate, which then holds over QUIC too.
    pub is_command_rate_set: bool,
    /// The memory that the process may use, in bytes.
    pub memory_limit: usize,
    /// The most requests that one address may make in a second.
    pub requests_per_s: u32,
    /// Proxies that are trusted to name the caller's address.
    pub trusted_proxies: Vec<IpNet>,
    /// Whether addresses, paths and processes are shown to operators alone.
    pub operators_only: bool,
    /// Newcomers are turned away while tasks wait this long for a thread; `None` admits all.
    pub overload_lag: Option<Duration>,
    /// A request that takes this long is logged; `None` logs none.
    pub slow_request: Option<Duration>,
    /// The directory of the world's pictures.
    pub pictures: Option<PathBuf>,
    /// How players enter.
    pub accounts: AccountSettings,
    /// Where calls, timers and guards go.
    pub game_server: Option<GameServerSettings>,
}

impl ReloadableSettings {
    /// Whether the pages of `origin` may use the API. With `*`, that asks whether all may.
    pub fn allows_origin(&self, origin: &[u8]) -> bool {
        self.allow_origins.iter().any(|allowed| crate::origins::admits(allowed, origin))
    }
}

/// A studio's own server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GameServerSettings {
    /// Where requests are posted.
    pub url: Url,
    /// Each signs every request.
    pub secrets: Vec<WebhookSecret>,
    /// After this time, the server counts as silent.
    pub timeout: Duration,
}

/// How players enter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccountSettings {
    /// Whether a new player needs a login, or a studio's server.
    pub is_registration_closed: bool,
    /// The most players that one address may register in an hour.
    pub registrations_per_hour: Option<NonZeroU32>,
    /// Whether a new player's name gets a tag that puts the wallet into the gateway's region.
    pub has_local_wallets: bool,
    /// The lifetime of the tokens that the gateway issues.
    pub token_lifetime: Option<Duration>,
    /// For this long, support can cancel a deletion that a player has asked for.
    pub deletion_wait: Option<Duration>,
    /// The `OpenID` Connect providers.
    pub providers: Vec<Provider>,
}

/// The PEM files with the whole chain and its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The chain, the node's own certificate first.
    pub chain: PathBuf,
    /// The key of the node's own certificate.
    pub key: PathBuf,
}
