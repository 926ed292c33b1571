//! `live.toml`, beside `node.toml` or `gateway.toml`: the settings that are reloaded on SIGHUP. Its keys override the other file's.

use super::accounts_table::AccountsTable;
use super::bounds;
use super::error::ConfigError;
use super::file_keys::FileKeys;
use super::game_server_table::GameServerTable;
use super::node_toml::{Http, read_text};
use super::origins;
use super::secret_files::SecretFiles;
use super::share::Share;
use crate::CertificateFiles;
use ipnet::IpNet;
use memory_guard::MemoryLimit;
use placement::ClusterPolicy;
use serde::Deserialize;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Longer than the minute for which load balancers keep idle connections, so that they never reuse one that the node has just closed.
const DEFAULT_IDLE_TIMEOUT: Duration = Duration::from_secs(75);
/// Long enough for a load balancer that polls `/readyz` every second.
const DEFAULT_DRAIN: Duration = Duration::from_secs(1);
/// Unless the process has a memory limit, from which the number then follows.
const DEFAULT_SOCKETS: usize = 16_384;
/// An idle connection takes about 20 kB, so these take at most 160 MB until they are used.
const DEFAULT_CONNECTIONS: usize = 8_192;
/// A sample takes seven unbatched reads. Two a second still fill the rows of a ten-minute report.
const DEFAULT_AUDITS_PER_S: u32 = 2;
const MAX_AUDITS_PER_S: u32 = 1_000;
/// A command waits in the gateway's queues several times, so players begin to feel this lag.
const DEFAULT_OVERLOAD_LAG_MS: u32 = 20;
/// Longer than a paid command takes between continents.
const DEFAULT_SLOW_REQUEST_MS: u32 = 1_000;
const LOG_LEVELS: [&str; 6] = ["off", "error", "warn", "info", "debug", "trace"];

/// The contents of `live.toml`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct LiveFile {
    log: Option<String>,
    http_admin: Option<SocketAddr>,
    replace_after_s: Option<u64>,
    audit_per_s: Option<u32>,
    memory_limit_mib: Option<NonZeroU32>,
    http: LiveHttp,
    accounts: AccountsTable,
    game_server: Option<GameServerTable>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct LiveHttp {
    tls_certificate: Option<PathBuf>,
    tls_key: Option<PathBuf>,
    allow_origins: Option<Vec<String>>,
    tell_nodes: Option<bool>,
    commands_per_s: Option<u32>,
    requests_per_s: Option<u32>,
    sockets: Option<usize>,
    connections: Option<usize>,
    behind_https: bool,
    trusted_proxies: Vec<Network>,
    idle_s: Option<u64>,
    drain_s: Option<u64>,
    handover_s: Option<u32>,
    overload_lag_ms: Option<u32>,
    slow_request_ms: Option<u32>,
    operators_only: Option<bool>,
    pictures: Option<PathBuf>,
}

/// A network such as `10.0.0.0/8`, or a single address.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
struct Network(IpNet);

impl TryFrom<String> for Network {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let network = text.parse().or_else(|_| text.parse::<IpAddr>().map(IpNet::from));
        network.map(Self).map_err(|_| format!("{text:?} is not a network: write 10.0.0.0/8, or an address"))
    }
}

/// The gateway's settings, merged from both files. Paths are relative to the working directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServingConfig {
    /// The settings that may change while the node runs.
    pub live: crate::ReloadableSettings,
    /// The limit from which the default sizes follow.
    pub memory: MemoryLimit,
    /// What lowers the limit of the container: the process's share, and `memory_limit_mib`.
    share: Share,
    memory_limit_mib: Option<u64>,
    /// The keys that the files set.
    pub(crate) keys: FileKeys,
    /// The folder of the secrets that stored settings name.
    pub(crate) secrets: PathBuf,
    /// The address that serves the console and the operators' routes without a token.
    pub http_admin: Option<SocketAddr>,
    /// See [`ClusterPolicy::replace_after_s`].
    pub replace_after_s: u64,
    /// At most one read per interval is sampled for the consistency audit; `None` turns the audit off.
    pub audit_interval: Option<Duration>,
    /// See [`Http`].
    pub tell_nodes: bool,
    /// See [`Http`].
    pub sockets: usize,
    /// See [`Http`].
    pub connections: usize,
    /// Whether a proxy terminates TLS in front of the node.
    pub behind_https: bool,
    /// A connection without a request for this long is closed.
    pub idle: Duration,
    /// How long `/readyz` announces that the node will stop before it does.
    pub drain: Duration,
    /// The longest time over which WebSockets are then closed, if the file sets one.
    pub handover: Option<Duration>,
}

fn unless_zero(ms: u32) -> Option<Duration> {
    (ms > 0).then(|| Duration::from_millis(ms.into()))
}

/// The parser's message if `live.toml` has no such dotted key.
pub(crate) fn unknown_key(key: &str) -> Option<String> {
    let path: Vec<String> = key.split('.').map(|part| format!("{part:?}")).collect();
    let error = toml::from_str::<LiveFile>(&format!("{} = 0", path.join("."))).err()?;
    Some(error.message().to_owned()).filter(|message| message.starts_with("unknown field"))
}

impl ServingConfig {
    /// Reads the settings from the table `http` of `file`, and from `live.toml` beside it.
    pub(crate) fn load(http: Http, file: &Path, share: Share) -> Result<Self, ConfigError> {
        let directory = file.parent().unwrap_or(Path::new("."));
        let path = directory.join("live.toml");
        let text = match read_text(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            read => read.map_err(|source| ConfigError::Read { path: path.clone(), source })?,
        };
        let config = Self::parse(&text, path, http, file, share, SecretFiles::Any(directory))?;

        let main = read_text(file).map_err(|source| ConfigError::Read { path: file.to_owned(), source })?;
        Ok(Self { keys: FileKeys::new(&main, &text), secrets: SecretFiles::folder(directory), ..config })
    }

    /// The memory that the process may use now, in bytes. Its container may have been resized since the files were read.
    pub(crate) fn current_memory_limit(&self) -> usize {
        self.share.memory().at_most(self.memory_limit_mib).effective_bytes()
    }

    /// The settings of a `live.toml` with this `text` alone. Errors name its `origin`.
    pub(crate) fn of_text(text: &str, origin: &Path, secrets: SecretFiles<'_>) -> Result<Self, ConfigError> {
        Self::parse(text, origin.to_owned(), Http::default(), origin, Share::WHOLE, secrets)
    }

    /// Merges the `text` of the `live.toml` at `path` with the table `http` of `file`.
    fn parse(
        text: &str,
        path: PathBuf,
        http: Http,
        file: &Path,
        share: Share,
        secrets: SecretFiles<'_>,
    ) -> Result<Self, ConfigError> {
        let directory = file.parent().unwrap_or(Path::new("."));
        let LiveFile {
            log,
            http_admin,
            replace_after_s,
            audit_per_s,
            memory_limit_mib,
            http: live,
            accounts,
            game_server,
        } = toml::from_str(text)
            .map_err(|error| ConfigError::Malformed { path: path.clone(), detail: bounds::explain(&error) })?;
        let times =
            [("replace_after_s", replace_after_s), ("http: idle_s", live.idle_s), ("http: drain_s", live.drain_s)];
        bounds::check(&times.map(|(key, seconds)| (key, seconds.unwrap_or(0))))
            .map_err(|what| ConfigError::Invalid { path: path.clone(), what })?;
        let accounts = accounts
            .check(secrets)
            .map_err(|what| ConfigError::Invalid { path: path.clone(), what: format!("accounts: {what}") })?;
        let game_server = game_server.as_ref().map(|table| table.resolve(secrets)).transpose();
        let game_server = game_server
            .map_err(|what| ConfigError::Invalid { path: path.clone(), what: format!("game_server: {what}") })?;
        let audit_per_s = audit_per_s.unwrap_or(DEFAULT_AUDITS_PER_S);
        if audit_per_s > MAX_AUDITS_PER_S {
            let what = format!(
                "audit_per_s is {audit_per_s}: at most {MAX_AUDITS_PER_S} are allowed, and 0 turns the audit off"
            );
            return Err(ConfigError::Invalid { path, what });
        }
        let allow_origins = http.allow_origins.iter().map(|origin| origins::normalize(origin)).collect();
        let http = Http { allow_origins, ..http };
        let node_toml_problem = http.problem();
        let http = Http {
            tls_certificate: live.tls_certificate.or(http.tls_certificate),
            tls_key: live.tls_key.or(http.tls_key),
            allow_origins: live
                .allow_origins
                .unwrap_or(http.allow_origins)
                .iter()
                .map(|origin| origins::normalize(origin))
                .collect(),
            tell_nodes: live.tell_nodes.unwrap_or(http.tell_nodes),
            commands_per_s: live.commands_per_s.unwrap_or(http.commands_per_s),
            requests_per_s: live.requests_per_s.unwrap_or(http.requests_per_s),
            sockets: live.sockets.or(http.sockets),
            connections: live.connections.or(http.connections),
        };
        let (idle, drain) = (
            live.idle_s.map_or(DEFAULT_IDLE_TIMEOUT, Duration::from_secs),
            live.drain_s.map_or(DEFAULT_DRAIN, Duration::from_secs),
        );
        let unknown_level = log.as_ref().filter(|level| !LOG_LEVELS.contains(&level.as_str()));
        let problem = http.problem();
        // Validate after merging, since one file may complete the other, and blame the file that introduced the problem.
        let in_node_toml = text.is_empty() || problem.is_some() && problem == node_toml_problem;
        let problem = problem.map(|what| format!("http: {what}"));
        let problem =
            problem.or_else(|| idle.is_zero().then(|| "http: idle_s is 0: no request could arrive in time".to_owned()));
        let problem = problem.or_else(|| {
            unknown_level.map(|level| format!("log: there is no level '{level}', only {}", LOG_LEVELS.join(", ")))
        });
        if let Some(what) = problem {
            return Err(ConfigError::Invalid { path: if in_node_toml { file.to_owned() } else { path }, what });
        }
        let certificate = http.tls_certificate.zip(http.tls_key);
        let certificate =
            certificate.map(|(chain, key)| CertificateFiles { chain: directory.join(chain), key: directory.join(key) });
        let memory_limit_mib = memory_limit_mib.map(|mib| mib.get().into());
        let memory = share.memory().at_most(memory_limit_mib);
        Ok(Self {
            memory,
            share,
            memory_limit_mib,
            live: crate::ReloadableSettings {
                awaits_stored: true,
                log,
                allow_origins: http.allow_origins,
                certificate,
                commands_per_s: http.commands_per_s,
                // `cluster init` writes the default into node.toml.
                is_command_rate_set: live.commands_per_s.is_some()
                    || http.commands_per_s != Http::default().commands_per_s,
                memory_limit: memory.effective_bytes(),
                requests_per_s: http.requests_per_s,
                trusted_proxies: live.trusted_proxies.into_iter().map(|Network(network)| network).collect(),
                // A separate address for operators would be pointless if the public one showed the same.
                operators_only: live.operators_only.unwrap_or(http_admin.is_some()),
                overload_lag: unless_zero(live.overload_lag_ms.unwrap_or(DEFAULT_OVERLOAD_LAG_MS)),
                slow_request: unless_zero(live.slow_request_ms.unwrap_or(DEFAULT_SLOW_REQUEST_MS)),
                pictures: live.pictures.map(|pictures| directory.join(pictures)),
                accounts,
                game_server,
            },
            keys: FileKeys::default(),
            secrets: PathBuf::new(),
            http_admin,
            replace_after_s: replace_after_s.unwrap_or(ClusterPolicy::REPLACE_AFTER_S),
            audit_interval: Duration::from_secs(1).checked_div(audit_per_s),
            tell_nodes: http.tell_nodes,
            sockets: http.sockets.unwrap_or_else(|| memory.sockets(DEFAULT_SOCKETS)),
            connections: http.connections.unwrap_or_else(|| memory.connections(DEFAULT_CONNECTIONS)),
            behind_https: live.behind_https,
            idle,
            drain,
            handover: live.handover_s.map(|seconds| Duration::from_secs(seconds.into())),
        })
    }
}
