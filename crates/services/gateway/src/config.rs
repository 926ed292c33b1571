//! The gateway's configuration, as its process passes it in.

use crate::outbound::WebhookSecret;
use auth::secrets::PlayerKeys;
use auth::{Gate, SignedToken};
use client::NodeEntry;
use ipnet::IpNet;
use paxos::NodeId;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::pki_types::pem::PemObject;
use std::fmt;
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use transport::{ClusterCert, WanSite};
use url::Url;

/// The settings that are fixed when the gateway starts.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The node that the gateway belongs to, unless it is standalone.
    pub node: Option<NodeId>,
    /// The name that clients see: the node's, or a random one.
    pub name: String,
    /// The gateway's region.
    pub region: String,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeEntry>,
    /// Verifies tokens. The node keeps it current.
    pub gate: Arc<Gate>,
    /// The gateway's secrets, which a rotation replaces.
    pub secrets: watch::Receiver<Secrets>,
    /// The node's position in an emulated network.
    pub far: Option<WanSite>,
    /// The way to the gateway's own node that skips the network.
    pub local_port: Option<transport::LocalPort>,
    /// The settings that may change while it runs.
    pub live: watch::Receiver<ReloadableSettings>,
    /// Whether a proxy in front of the gateway terminates TLS.
    pub behind_https: bool,
    /// The origins whose pages may use the API; `*` for all.
    pub allow_origins: Vec<String>,
    /// Whether clients receive the addresses of the other gateways.
    pub tell_nodes: bool,
    /// The most WebSockets at a time.
    pub sockets: usize,
    /// The most HTTP connections at a time, not counting WebSockets.
    pub connections: usize,
    /// The file descriptors available for connections. If they are too few, `sockets` and `connections` are lowered.
    pub files: usize,
    /// The threads that serve connections.
    pub threads: NonZeroUsize,
    /// Time-outs of HTTP connections.
    pub timeouts: Timeouts,
}

/// The settings that may change while a gateway runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReloadableSettings {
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
    /// How players enter.
    pub accounts: AccountSettings,
    /// Where calls and guards go.
    pub game_server: Option<GameServerSettings>,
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

/// An `OpenID` Connect provider.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Provider {
    /// The name that players see.
    pub name: String,
    /// The issuer's URL.
    pub issuer: String,
    /// The game's id at the provider, which is the audience of ID tokens.
    pub client_id: String,
    /// The ids of the game's other apps there, whose ID tokens count too.
    pub other_client_ids: Vec<String>,
    /// Audiences that an ID token may have beside the game.
    pub trusted_audiences: Vec<String>,
    /// The values of `tid` that are admitted; all if it is empty.
    pub tenants: Vec<String>,
    /// The game's secret at the provider, if it is a confidential client.
    pub client_secret: Option<ClientSecret>,
    /// How the secret is sent, if not as the provider's metadata says.
    pub client_auth: Option<ClientAuth>,
    /// What a login asks for beside `openid`.
    pub scopes: Vec<String>,
    /// Whether the game gets its ID tokens by itself, so that no login begins at the gateway.
    pub is_id_token_only: bool,
    /// The address of the keys of a provider that publishes no metadata.
    pub jwks_uri: Option<String>,
}

/// How the client secret travels to the token endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ClientAuth {
    /// In the header `Authorization`.
    Basic,
    /// In the form.
    Post,
}

/// A secret that debug output does not show.
#[derive(Clone, PartialEq, Eq)]
pub enum ClientSecret {
    /// Issued by the provider.
    Fixed(String),
    /// Signed for each request, as Apple demands.
    Signed(ClientKey),
}

impl fmt::Debug for ClientSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a client secret")
    }
}

/// The private key that signs client secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientKey {
    pub(crate) id: String,
    pub(crate) team: String,
    pkcs8: Vec<u8>,
}

impl ClientKey {
    /// The key `id` of the developer `team`. `pem` is the text of its `.p8` file.
    pub fn new(id: String, team: String, pem: &str) -> Result<Self, String> {
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| "it has no `PRIVATE KEY` in PEM")?;
        let key = Self { id, team, pkcs8: der.secret_pkcs8_der().to_vec() };
        key.pair().map(|_| key)
    }

    pub(crate) fn pair(&self) -> Result<EcdsaKeyPair, String> {
        EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &self.pkcs8, &SystemRandom::new())
            .map_err(|error| format!("it is not a P-256 key: {error}"))
    }
}

/// What the gateway needs to sign tokens and to reach the cluster.
#[derive(Clone, Debug)]
pub struct Secrets {
    /// The keys of players' tokens and recovery codes.
    pub players: PlayerKeys,
    /// The gateway's own token.
    pub token: SignedToken,
    /// The trusted authorities.
    pub authority: ClusterCert,
    /// The file with this node's own authority.
    pub authority_file: PathBuf,
}

/// The PEM files with the whole chain and its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The chain, the node's own certificate first.
    pub chain: PathBuf,
    /// The key of the node's own certificate.
    pub key: PathBuf,
}

/// Time-outs of an HTTP server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    /// A header must be complete this long after its connection fell idle, or the connection is closed. Load balancers keep idle
    /// connections for a minute.
    pub header: Duration,
    /// A response must begin this long after its request, or the request fails with `timed-out`.
    pub response: Duration,
    /// A connection is closed when a write blocks for this long.
    pub write: Duration,
    /// How long requests in flight may take after shutdown has begun.
    pub grace: Duration,
    /// A WebSocket client that is silent for this long is disconnected. Browsers let a background tab ping only once a minute.
    pub socket_idle: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            header: Duration::from_secs(75),
            response: Duration::from_secs(15),
            write: Duration::from_secs(30),
            grace: Duration::from_secs(2),
            socket_idle: Duration::from_mins(3),
        }
    }
}
