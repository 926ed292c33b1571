//! A cache of the nodes that a client has discovered since its profile was written, in a file beside the profile.
//!
//! ```text
//! icefarm nodes 0f1e2d3c4b5a69788796a5b4c3d2e1f0
//! n4 10.0.0.4:4400
//! ```
//!
//! The cache is optional: a missing or damaged file is ignored.

use crate::profile::NodeEntry;
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};
use transport::ClusterId;

/// `client.toml` has its nodes in `client.toml.nodes`.
fn cache_path(profile: &Path) -> PathBuf {
    let mut name = profile.as_os_str().to_owned();
    name.push(".nodes");
    name.into()
}

/// Reads the cached nodes of this cluster.
pub(crate) fn read(profile: &Path, cluster: ClusterId) -> Vec<NodeEntry> {
    let text = std::fs::read_to_string(cache_path(profile)).unwrap_or_default();
    let Some(lines) = text.strip_prefix(&format!("icefarm nodes {cluster}\n")) else { return Vec::new() };
    let node = |line: &str| {
        let (id, quic) = line.split_once(' ')?;
        Some(NodeEntry { id: id.parse().ok()?, quic: quic.to_owned(), http: String::new(), region: String::new() })
    };
    lines.lines().filter_map(node).collect()
}

/// Replaces the cache.
pub(crate) fn write(profile: &Path, cluster: ClusterId, nodes: &[NodeEntry]) -> io::Result<()> {
    let mut text = format!("icefarm nodes {cluster}\n");
    for NodeEntry { id, quic, .. } in nodes {
        let _ = writeln!(text, "{id} {quic}");
    }
    let path = cache_path(profile);
    let temporary = path.with_extension(format!("nodes.{}", std::process::id()));
    std::fs::write(&temporary, text).and_then(|()| std::fs::rename(&temporary, path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn learned_nodes_are_read_again_for_the_same_cluster_only() {
        let folder = std::env::temp_dir().join(format!("icefarm-learned-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let profile = folder.join("client.toml");
        let node = NodeEntry { id: paxos::NodeId(4), quic: "n4:1".into(), http: String::new(), region: String::new() };
        assert_eq!(read(&profile, ClusterId(7)), []);
        write(&profile, ClusterId(7), std::slice::from_ref(&node)).unwrap();
        assert_eq!(read(&profile, ClusterId(7)), [node]);
        assert_eq!(read(&profile, ClusterId(8)), []);
        std::fs::remove_dir_all(folder).unwrap();
    }
}
