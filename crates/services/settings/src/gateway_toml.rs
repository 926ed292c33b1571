//! `gateway.toml`, which `icefarm cluster add-gateway` writes. The keys that `node.toml` has too mean the same.

use super::share::Share;
use super::{ConfigError, FormerRow, Http, NodeRow, ServingConfig, Threads};
use crate::parsing::{parse_former, parse_nodes, read_toml, resolve};
use auth::{PublicKeys, TokenKeys, TokenPublic};
use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::net::SocketAddr;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use transport::Address;

/// The contents of `gateway.toml`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GatewayFile {
    /// The cluster's id.
    pub cluster: String,
    /// The HTTP address. Port 0 takes a free one.
    pub address: Address,
    /// The gateway's region.
    pub region: String,
    /// The directory with `ca.crt`, `players.key` and `gateway.token`.
    pub keys: PathBuf,
    /// The public key that verifies clients' tokens.
    pub token_key: TokenPublic,
    /// The public key that verifies the tokens that gateways give to players.
    pub player_key: TokenPublic,
    /// The file of an emulated network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wan: Option<PathBuf>,
    /// Limits and TLS.
    #[serde(default)]
    pub http: Http,
    /// How many cores the gateway uses.
    #[serde(default, skip_serializing_if = "Threads::is_default")]
    pub threads: Threads,
    /// The nodes to dial first. One that answers names the others.
    pub nodes: Vec<NodeRow>,
    /// The clusters that this one was restored from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former: Vec<FormerRow>,
}

impl GatewayFile {
    /// Renders the file as TOML.
    pub fn render(&self) -> String {
        toml::to_string(self).expect("every configuration has a TOML form")
    }
}

/// The validated configuration of a standalone gateway. Paths are relative to the working directory.
#[derive(Clone, Debug)]
pub struct GatewayConfig {
    /// The advertised address.
    pub http: Address,
    /// The bind address.
    pub listen_http: SocketAddr,
    /// The gateway's region.
    pub region: String,
    /// The settings that it has in common with a node's gateway.
    pub public: ServingConfig,
    /// The threads that serve HTTP and WebSockets.
    pub threads: NonZeroUsize,
    /// The folder of keys.
    pub keys: PathBuf,
    /// The keys that verify tokens.
    pub tokens: TokenKeys,
    /// The file of an emulated network.
    pub wan: Option<PathBuf>,
    /// The nodes to dial first.
    pub nodes: Vec<(NodeId, NodeRow)>,
}

impl GatewayConfig {
    /// Reads and checks `gateway.toml`, and `live.toml` beside it.
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let invalid = |what: String| ConfigError::Invalid { path: path.to_owned(), what };
        let (file, directory) = (read_toml::<GatewayFile>(path)?, path.parent().unwrap_or(Path::new(".")));
        if file.nodes.is_empty() {
            return Err(invalid("nodes: name at least one node".to_owned()));
        }

        let tokens = TokenKeys {
            cluster: file.cluster.parse().map_err(|error| invalid(format!("cluster: {error}")))?,
            current: PublicKeys { operator: file.token_key, players: file.player_key },
            retiring: None,
            former: parse_former(&file.former).map_err(invalid)?,
        };
        Ok(Self {
            listen_http: file.address.listen(),
            http: file.address,
            region: file.region,
            public: ServingConfig::load(file.http, path, Share::WHOLE)?,
            threads: Share::WHOLE.threads("gateway", file.threads.gateway, 0).map_err(invalid)?,
            keys: resolve(directory, &file.keys),
            tokens,
            wan: file.wan.map(|wan| resolve(directory, &wan)),
            nodes: parse_nodes(file.nodes).map_err(invalid)?,
        })
    }
}
