//! The keys that a restored cluster takes over, so that players keep their tokens and recovery codes. An archive never holds them.

use super::files::newest_node_keys;
use crate::output::Failure;
use auth::secrets::{PLAYERS_KEY, PlayerKeys};
use node::NodeFile;
use node::config::{FormerRow, read_text};
use placement::ClusterId;
use std::path::{Path, PathBuf};

/// The players' key of an earlier cluster, and the clusters whose credentials it verifies.
#[derive(Debug)]
pub struct Inheritance {
    pub players: PlayerKeys,
    pub former: Vec<FormerRow>,
}

impl Inheritance {
    /// Reads the keys of `cluster` from its folder, its `ca`, a node's folder or a node's `keys`.
    pub fn read(dir: &Path, cluster: ClusterId) -> Result<Self, Failure> {
        let of_nodes = |dir: PathBuf| newest_node_keys(&dir).ok();
        let above = dir.join("ca.key").exists().then(|| dir.join(".."));
        let mut candidates = [dir.to_owned(), dir.join("keys")]
            .into_iter()
            .chain(of_nodes(dir.to_owned()))
            .chain(above.and_then(of_nodes));
        let keys = candidates.find(|keys| keys.join(PLAYERS_KEY).exists()).ok_or_else(|| {
            Failure::usage(format!("--keys {}: there is no {PLAYERS_KEY} in it", dir.display()))
                .hint("name the old cluster's folder, or the folder of one of its nodes")
        })?;
        let (mut players, _) = PlayerKeys::load_latest(&keys).map_err(Failure::usage)?;
        let (cluster, config) = (cluster.to_string(), keys.join("../node.toml"));
        if !config.exists() {
            let unchecked = "there is no node.toml beside these keys, so they cannot be checked against the archive";
            return Err(
                Failure::usage(format!("--keys {}: {unchecked}", dir.display())).hint("name a node's whole folder")
            );
        }
        let NodeFile { cluster: of_keys, token_key, mut former, .. } =
            toml::from_str(&read_text(&config).map_err(Failure::usage)?)
                .map_err(|error| Failure::usage(format!("{}: {error}", config.display())))?;
        // A rotation has replaced the key in the file, and has dropped those of earlier clusters.
        let rotated = players.operator.take();
        for row in former.iter_mut().filter(|_| rotated.is_some()) {
            row.token_key = None;
        }
        former.push(FormerRow { cluster: of_keys.clone(), token_key: rotated.or(Some(token_key)) });
        if former.iter().all(|row| row.cluster != cluster) {
            let other = format!(
                "--keys {}: these are the keys of cluster {of_keys}, but the archive is of {cluster}",
                dir.display()
            );
            return Err(Failure::usage(other).hint("name the folder of the cluster that was backed up"));
        }
        Ok(Self { players, former })
    }
}
