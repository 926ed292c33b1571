//! What `node.toml` and `gateway.toml` read alike.

use crate::bounds;
use crate::error::ConfigError;
use crate::node_toml::{FormerRow, NodeRow, read_text};
use auth::FormerCluster;
use paxos::NodeId;
use serde::de::DeserializeOwned;
use std::path::{Path, PathBuf};

/// Resolves a path from the file: relative to the file's directory, absolute, or from home (`~`).
pub fn resolve(directory: &Path, path: &Path) -> PathBuf {
    // Version 0.1.0 created a directory that is literally named `~`.
    let literal = directory.join(path);
    if literal.exists() {
        return literal;
    }
    let at_home = path.strip_prefix("~").ok().and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    at_home.unwrap_or(literal)
}

pub fn read_toml<T: DeserializeOwned>(path: &Path) -> Result<T, ConfigError> {
    let text = read_text(path).map_err(|source| ConfigError::Read { path: path.to_owned(), source })?;
    toml::from_str(&text)
        .map_err(|error| ConfigError::Malformed { path: path.to_owned(), detail: bounds::explain(&error) })
}

pub fn parse_former(rows: &[FormerRow]) -> Result<Vec<FormerCluster>, String> {
    let parse = |row: &FormerRow| row.cluster.parse().map(|cluster| FormerCluster { cluster, operator: row.token_key });
    rows.iter().map(parse).collect::<Result<_, _>>().map_err(|error| format!("former: {error}"))
}

/// The rows with their ids, in order.
pub fn parse_nodes(rows: Vec<NodeRow>) -> Result<Vec<(NodeId, NodeRow)>, String> {
    let mut nodes = Vec::new();
    for row in rows {
        let id: NodeId = row.node.parse().map_err(|error| format!("nodes: {error}"))?;
        if nodes.iter().any(|(known, _)| *known == id) {
            return Err(format!("nodes: {id} is listed twice"));
        }
        nodes.push((id, row));
    }
    nodes.sort_by_key(|(id, _)| *id);
    Ok(nodes)
}
