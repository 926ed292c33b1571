//! The keys that a restored cluster takes over, so that players keep their tokens and recovery codes.
//!
//! An archive holds only the public keys of rotations, and a folder may be an old copy. Whichever of the two is further along decides.

use super::files::{newest_node_keys, node_dirs};
use super::init::{TokenSecrets, read_world};
use super::key_files::KeyFiles;
use super::template::Template;
use crate::output::Failure;
use auth::PublicKeys;
use auth::secrets::{PLAYERS_KEY, PlayerKeys, latest_number};
use placement::{ClusterId, KeyKind, Rotation};
use settings::{FormerRow, NodeFile, read_text};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use storage::AccessFile;
use world::access::AccessList;

/// What the folder of `--keys` holds.
#[derive(Debug)]
pub struct OldKeys {
    dir: PathBuf,
    config: NodeFile,
    /// The folder of the node whose keys these are.
    home: PathBuf,
    /// The folder may also be that of a cluster which was restored from the archived one.
    is_of_archive: bool,
    players: PlayerKeys,
    /// The number of the rotation that has introduced `players`; 0 for the first keys.
    number: u32,
    stage: Stage,
}

/// What the folder says about a rotation of the token keys.
#[derive(Debug)]
enum Stage {
    /// A node's folder says nothing.
    Unknown,
    Idle,
    /// No node has the new keys yet.
    Prepared(Rotation),
    Overlapping(Rotation),
}

/// The keys of a restored cluster.
#[derive(Debug)]
pub struct Inheritance {
    pub secrets: TokenSecrets,
    /// The rotation that continues the old cluster's overlap.
    pub rotation: Option<Rotation>,
}

impl OldKeys {
    /// Reads the keys of `cluster` from its folder, its `ca`, a node's folder or a node's `keys`.
    pub fn read(dir: &Path, cluster: ClusterId) -> Result<Self, Failure> {
        let of_nodes = |dir: PathBuf| newest_node_keys(&dir).ok();
        let above = dir.join("ca.key").exists().then(|| dir.join(".."));
        let mut candidates = [dir.to_owned(), dir.join("keys")]
            .into_iter()
            .chain(of_nodes(dir.to_owned()))
            .chain(above.and_then(of_nodes));
        let keys = candidates.find(|keys| keys.join(PLAYERS_KEY).exists()).ok_or_else(|| {
            unusable(dir, &format!("there is no {PLAYERS_KEY} in it"))
                .hint("name the old cluster's folder, or the folder of one of its nodes")
        })?;
        let (mut players, _) = PlayerKeys::load_latest(&keys).map_err(Failure::usage)?;
        let mut number = latest_number(&keys, KeyKind::Tokens).unwrap_or(0);
        let config = read_config(dir, &keys.join("../node.toml"), &cluster.to_string())?;

        let files = KeyFiles::at(&keys.join("../.."), cluster, KeyKind::Tokens);
        let stage = if files.is_installed() && files.rotation()?.number >= number {
            (players, number) = (files.next_player_keys()?, files.rotation()?.number);
            Stage::Overlapping(files.rotation()?)
        } else if files.current_public().ok() != Some(public(&players, &config).to_string()) {
            Stage::Unknown
        } else if files.is_prepared() {
            Stage::Prepared(files.rotation()?)
        } else {
            Stage::Idle
        };
        Ok(Self {
            dir: dir.to_owned(),
            home: keys.parent().filter(|_| keys.ends_with("keys")).map_or_else(|| keys.join(".."), Path::to_owned),
            is_of_archive: config.cluster == cluster.to_string(),
            config,
            players,
            number,
            stage,
        })
    }

    /// The settings of the old nodes.
    pub fn template(&self) -> Result<Template, Failure> {
        if self.dir.join("cluster.toml").exists() {
            Template::of_cluster(&self.dir)
        } else {
            Template::of_node(&self.home)
        }
    }

    /// The name in the old nodes' world file, if the folder has that file.
    pub fn world_name(&self) -> Option<String> {
        read_world(Some(&self.home.join(&self.config.world))).ok().map(|file| file.world.name)
    }

    /// The latest copy of the access list in the old nodes' data, if the folder has any.
    pub fn access(&self) -> Option<AccessList> {
        let others = node_dirs(&self.dir).unwrap_or_default().into_iter().map(|node| self.dir.join(node.to_string()));
        let homes = others.chain([self.home.clone()]);
        homes.filter_map(|home| AccessFile::read(&home.join(&self.config.data)).ok()).max_by_key(AccessList::version)
    }

    /// The keys that the old cluster trusted last. `archived` is the archive's last rotation of the token keys.
    pub fn inherit(self, archived: Option<&Rotation>) -> Result<Inheritance, Failure> {
        let archived = archived.filter(|last| self.is_of_archive && last.number >= self.number);
        let overlap = self.overlap(archived)?.cloned();
        let retiring = overlap.as_ref().and_then(|rotation| rotation.old.as_ref()?.parse::<PublicKeys>().ok());
        let current = public(&self.players, &self.config);

        // The end of the first rotation has dropped the operators' keys of earlier clusters.
        let NodeFile { cluster, mut former, .. } = self.config;
        let has_rotated = self.players.operator.is_some() || archived.is_some();
        if has_rotated && overlap.is_none_or(|rotation| rotation.number > 1) {
            for row in &mut former {
                row.token_key = None;
            }
        }
        let row = |keys: PublicKeys| FormerRow { cluster: cluster.clone(), token_key: Some(keys.operator) };
        former.extend(std::iter::once(current).chain(retiring).map(row));

        let secrets =
            TokenSecrets { players: PlayerKeys { operator: None, ..self.players }, former, ..TokenSecrets::create()? };
        let renewed = |keys| PublicKeys { operator: secrets.operator.public(), ..keys }.to_string();
        let rotation = retiring.map(|old| Rotation {
            number: 1,
            new: renewed(current),
            old: Some(renewed(old)),
            nodes: BTreeMap::new(),
        });
        Ok(Inheritance { secrets, rotation })
    }

    /// The rotation whose old keys were still trusted. Fails if the archive knows of later keys than the folder has.
    fn overlap<'a>(&'a self, archived: Option<&'a Rotation>) -> Result<Option<&'a Rotation>, Failure> {
        match (&self.stage, archived) {
            (Stage::Prepared(prepared), Some(last)) if prepared == last => Ok(None),
            (_, Some(last)) if last.new != public(&self.players, &self.config).to_string() => {
                let why = format!(
                    "these keys are from before rotation {} of the token key, and may have leaked",
                    last.number
                );
                Err(unusable(&self.dir, &why).hint(format!(
                    "name a folder that has keys/token-key-{}, such as that of any node; without --keys, players need new tokens",
                    last.number
                )))
            }
            (Stage::Unknown | Stage::Overlapping(_), Some(last)) => Ok(last.old.is_some().then_some(last)),
            (Stage::Overlapping(rotation), None) => Ok(Some(rotation)),
            (Stage::Unknown | Stage::Idle | Stage::Prepared(_), _) => Ok(None),
        }
    }
}

/// A rotation replaces the operator's key without rewriting `node.toml`.
fn public(players: &PlayerKeys, config: &NodeFile) -> PublicKeys {
    PublicKeys { operator: players.operator.unwrap_or(config.token_key), players: players.signing.public() }
}

fn read_config(dir: &Path, path: &Path, cluster: &str) -> Result<NodeFile, Failure> {
    if !path.exists() {
        let why = "there is no node.toml beside these keys, so they cannot be checked against the archive";
        return Err(unusable(dir, why).hint("name a node's whole folder"));
    }
    let config: NodeFile = toml::from_str(&read_text(path).map_err(Failure::usage)?)
        .map_err(|error| Failure::usage(format!("{}: {error}", path.display())))?;

    if config.cluster != cluster && config.former.iter().all(|row| row.cluster != cluster) {
        let why = format!("these are the keys of cluster {}, but the archive is of {cluster}", config.cluster);
        return Err(unusable(dir, &why).hint("name the folder of the cluster that was backed up"));
    }
    Ok(config)
}

fn unusable(dir: &Path, why: &str) -> Failure {
    Failure::usage(format!("--keys {}: {why}", dir.display()))
}
