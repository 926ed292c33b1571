//! Reads and edits a cluster's directory, as `cluster init` and `up` create it.
//!
//! | file | purpose |
//! |---|---|
//! | `cluster.toml` | the settings that the cluster was founded with; its presence marks the directory as ours |
//! | `world.toml` | the world, copied when the cluster was founded |
//! | `ca/` | the keys of the authority and of the tokens: needed to add nodes and tokens, but not to run |
//! | `client.toml` | a profile for the command line and the SDK; holds a token, so only its owner may read it |
//! | `wan.toml`, `regions.toml` | an emulated network between regions, if the cluster has one |
//! | `LOCK` | held by the `icefarm up` that runs the cluster |
//! | `nI/` | node I: `node.toml`, `keys/`, `data/`, `logs/`, `pid` |
//! | `gI/` | standalone gateways: `gateway.toml`, `keys/` |

use crate::output::Failure;
use auth::TokenKey;
use auth::secrets::PlayerKeys;
use client::{NodeEntry, Profile};
use paxos::NodeId;
use placement::Place;
use serde::{Deserialize, Serialize};
use settings::{NodeFile, NodeRow, read_text};
use std::collections::BTreeSet;
use std::fs;
use std::net::{SocketAddr, ToSocketAddrs, UdpSocket};
use std::path::{Path, PathBuf};
use storage::replace_durably;
use transport::Address;

/// This file beside `node.toml` marks a node that was removed from its cluster.
pub const REMOVED: &str = "removed";

/// The contents of `cluster.toml`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ClusterFile {
    pub cluster: String,
    /// The number of nodes at creation.
    pub nodes: u32,
    pub voters: usize,
    /// The number of shards at creation.
    pub shards: u32,
    pub world: String,
}

/// The addresses and region of a new node.
#[derive(Clone, Debug)]
pub struct NodeAddress {
    pub quic: Address,
    pub http: Address,
    pub region: String,
    /// Empty if it names none.
    pub zone: String,
    /// The same.
    pub machine: String,
}

impl NodeAddress {
    pub fn row(self, node: NodeId) -> NodeRow {
        let Self { quic, http, region, zone, machine } = self;
        NodeRow { node: node.to_string(), region, zone, machine, quic, http }
    }

    pub fn place(&self) -> Place<'_> {
        Place { region: &self.region, zone: &self.zone, machine: &self.machine }
    }

    /// Its region and its zone.
    pub fn labels(&self) -> (&str, &str) {
        (&self.region, &self.zone)
    }

    /// Its zone, or else its host.
    pub fn failure_domain(&self) -> String {
        if self.zone.is_empty() { self.quic.with_port(0).to_string() } else { self.zone.clone() }
    }
}

/// Reads `cluster.toml`; `None` if `dir` holds no cluster.
pub fn read_cluster_file(dir: &Path) -> Result<Option<ClusterFile>, Failure> {
    let path = dir.join("cluster.toml");
    match fs::read_to_string(&path) {
        Ok(text) => toml::from_str(&text)
            .map(Some)
            .map_err(|error| Failure::machine(format!("{} is damaged: {error}", path.display()))),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Failure::io("read", &path, &error)),
    }
}

/// The entries of `dir`, without those that file systems, desktops and other programs put into any folder.
pub fn visible_entries(dir: &Path) -> std::io::Result<Vec<fs::DirEntry>> {
    const FOREIGN: [&str; 8] = [
        "lost+found",
        "Thumbs.db",
        "desktop.ini",
        "System Volume Information",
        "$RECYCLE.BIN",
        "@eaDir",
        "#recycle",
        "__MACOSX",
    ];
    let is_foreign = |name: &str| name.starts_with('.') || FOREIGN.contains(&name);

    let mut entries = fs::read_dir(dir)?.collect::<Result<Vec<_>, _>>()?;
    entries.retain(|entry| !is_foreign(&entry.file_name().to_string_lossy()));
    Ok(entries)
}

/// The nodes that have a folder in `dir`, the lowest first.
pub fn node_dirs(dir: &Path) -> Result<Vec<NodeId>, Failure> {
    let entries = fs::read_dir(dir).map_err(|error| Failure::io("read", dir, &error))?;
    let mut nodes: Vec<NodeId> = entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
    nodes.sort_unstable();
    Ok(nodes)
}

/// The folder of standalone gateways.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GatewayDir {
    pub number: u32,
    pub name: String,
}

/// The gateways' finished folders in `dir`, the lowest first.
pub fn gateway_dirs(dir: &Path) -> Result<Vec<GatewayDir>, Failure> {
    let folder = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let number = name.strip_prefix('g')?.parse().ok()?;
        entry.path().join("gateway.toml").is_file().then_some(GatewayDir { number, name })
    };
    let entries = fs::read_dir(dir).map_err(|error| Failure::io("read", dir, &error))?;
    Ok(entries.flatten().filter_map(folder).collect::<BTreeSet<_>>().into_iter().collect())
}

/// The key directory of a node in `dir` that has the current token keys. The folder of a removed node misses later rotations.
pub fn newest_node_keys(dir: &Path) -> Result<PathBuf, Failure> {
    let folders = node_dirs(dir)?.into_iter().map(|node| dir.join(node.to_string()).join("keys"));
    let operator = TokenKey::load(&dir.join("ca/token.key")).ok().map(|key| key.public());
    let rank = |keys: &PathBuf| match PlayerKeys::load_latest(keys) {
        Ok((keys, _)) if keys.operator.is_some() && keys.operator == operator => 0,
        Ok((keys, _)) => 1 + u8::from(keys.operator.is_none()),
        Err(_) => 3,
    };
    folders.min_by_key(rank).ok_or_else(|| Failure::machine(format!("{} has no node's folder left", dir.display())))
}

/// Whether a node knows that it was removed from the cluster.
pub fn was_removed(dir: &Path, node: NodeId) -> bool {
    dir.join(node.to_string()).join(REMOVED).exists()
}

/// The first node whose address is on another machine. Its local folder is only a template: started here, it would impersonate the real
/// node with an empty disk.
pub fn first_remote_node(dir: &Path) -> Option<NodeEntry> {
    let is_here = |quic: &str| match quic.to_socket_addrs() {
        Ok(mut addrs) => addrs.any(|addr| UdpSocket::bind((addr.ip(), 0)).is_ok()),
        // A name that does not resolve proves nothing.
        Err(_) => true,
    };
    let nodes = Profile::load(&dir.join("client.toml")).ok()?.nodes;
    nodes.into_iter().find(|node| !is_here(&node.quic))
}

/// Gives the nodes of a founded cluster other HTTP addresses.
pub fn set_http(dir: &Path, http: &[SocketAddr]) -> Result<(), Failure> {
    let addr_of = |node: NodeId| http.get(node.0.checked_sub(1)? as usize).copied();
    for index in 0..http.len() {
        let path = dir.join(format!("n{}", index + 1)).join("node.toml");
        if !path.exists() {
            // It was removed from the cluster since, and its folder deleted.
            continue;
        }
        let text = read_text(&path).map_err(|error| Failure::io("read", &path, &error))?;
        let mut file: NodeFile =
            toml::from_str(&text).map_err(|error| Failure::machine(format!("{}: {error}", path.display())))?;
        // Rewriting would lose the user's comments, so an unchanged file is left alone.
        let mut changed = false;
        for row in &mut file.nodes {
            if let Some(addr) = row.node.parse().ok().and_then(addr_of).map(Address::Number)
                && row.http != addr
            {
                (row.http, changed) = (addr, true);
            }
        }
        if changed {
            write(&path, &file.render())?;
        }
    }
    let path = dir.join("client.toml");
    let mut profile = Profile::load(&path).map_err(Failure::machine)?;
    let mut changed = false;
    for node in &mut profile.nodes {
        if let Some(addr) = addr_of(node.id).map(|addr| addr.to_string()).filter(|addr| *addr != node.http) {
            (node.http, changed) = (addr, true);
        }
    }
    if changed {
        profile.save(&path).map_err(|error| Failure::cannot("save the client's profile", error))?;
    }
    Ok(())
}

pub fn write(path: &Path, text: &str) -> Result<(), Failure> {
    replace_durably(path, text.as_bytes()).map_err(|error| Failure::io("write", path, &error))
}
