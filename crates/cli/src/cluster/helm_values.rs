//! `icefarm cluster helm-values`: the files of a cluster's folder that the Helm chart mounts. `ca.key` and `token.key` are not among them.

use super::add_gateway::{self, AddGatewayArgs};
use super::add_node::own_rows;
use super::files::{ClusterFile, gateway_dirs, read_cluster_file, visible_entries, was_removed};
use super::init::now;
use super::token::save_profile;
use crate::output::{Failure, stdout};
use auth::{Subject, Token, TokenKey};
use base64::prelude::{BASE64_STANDARD, Engine};
use client::Profile;
use paxos::NodeId;
use serde_json::{Map, Value, json};
use settings::{NodeFile, NodeList, read_text};
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// Above this number, the nodes share one list of addresses. Otherwise the values would grow with its square.
const MAX_SEPARATE_LISTS: usize = 64;

/// The contents of files in Base64, by their paths.
type Files = Map<String, Value>;

/// `icefarm cluster helm-values`.
#[derive(Clone, Debug, clap::Args)]
pub struct HelmValuesArgs {
    /// The cluster's files, as `icefarm cluster init` made them
    dir: PathBuf,
}

pub fn run(HelmValuesArgs { dir }: &HelmValuesArgs) -> Result<(), Failure> {
    let Some(founded) = read_cluster_file(dir)? else {
        return Err(Failure::usage(format!("{} holds no cluster", dir.display()))
            .hint("name the folder that `icefarm cluster init` made"));
    };

    // Of two nodes with one address, the later has replaced the other.
    let mut rows = own_rows(dir)?;
    rows.retain(|node, _| !was_removed(dir, *node));
    let shares_list = rows.len() > MAX_SEPARATE_LISTS;
    let mut nodes = Map::new();
    for (node, row) in &rows {
        nodes.insert(row.quic.to_string(), node_files(&dir.join(node.to_string()), &founded, shares_list)?.into());
    }
    let list = shares_list.then(|| toml::to_string(&NodeList { nodes: rows.into_values().collect() }));

    let world = dir.join("world.toml");
    let operator = Profile::load(&dir.join("client.toml")).map_err(Failure::usage)?;
    stdout::json(&json!({ "cluster": {
        "world": read_text(&world).map_err(|error| Failure::io("read", &world, &error))?,
        "nodes": nodes,
        "nodeList": list.transpose().map_err(|error| Failure::cannot("list the nodes", error))?,
        "gateway": gateway_files(dir)?,
        "services": profile_files(&service_profile(dir, &operator)?)?,
        "operator": profile_files(&operator)?,
    }}))
}

fn node_files(home: &Path, founded: &ClusterFile, shares_list: bool) -> Result<Files, Failure> {
    let path = home.join("node.toml");
    let text = read_text(&path).map_err(|error| Failure::io("read", &path, &error))?;
    let mut file: NodeFile =
        toml::from_str(&text).map_err(|error| Failure::machine(format!("{}: {error}", path.display())))?;
    if home.join("live.toml").exists() {
        stdout::note(format_args!("{}/live.toml is not used: set the chart's value `live`", home.display()));
    }

    // Otherwise a node that was added later would take itself for a founder.
    if file.layout.founders.is_empty() {
        file.layout.founders = (1..=founded.nodes).map(|number| NodeId(number).to_string()).collect();
    }

    if shares_list {
        file.nodes.retain(|row| row.node == file.node);
        file.more_nodes = Some("../nodes.toml".into());
    }

    let mut files = Files::new();
    add_folder(&mut files, &home.join(&file.keys), "keys")?;
    (file.data, file.keys, file.world) = ("/data".into(), "keys".into(), "../world.toml".into());
    files.insert("node.toml".to_owned(), encode(file.render().as_bytes()));
    Ok(files)
}

/// The files of the first gateway, which is created if there is none.
fn gateway_files(dir: &Path) -> Result<Files, Failure> {
    let name = if let Some(first) = gateway_dirs(dir)?.into_iter().next() {
        first.name
    } else {
        // The chart gives each pod an address of its own.
        let http = SocketAddr::from((Ipv4Addr::UNSPECIFIED, 8_080)).into();
        add_gateway::create(&AddGatewayArgs { dir: dir.to_owned(), http, region: None })?
    };

    let (mut files, home) = (Files::new(), dir.join(name));
    add_folder(&mut files, &home.join("keys"), "keys")?;
    files.insert("gateway.toml".to_owned(), read(&home.join("gateway.toml"))?);
    Ok(files)
}

/// The profile of the history service and the archiver. Its token is kept until its key is rotated, so that the values do not change.
fn service_profile(dir: &Path, operator: &Profile) -> Result<Profile, Failure> {
    let (folder, cluster) = (dir.join("services"), operator.cluster);
    let key =
        TokenKey::load(&dir.join("ca/token.key")).map_err(|error| Failure::cannot("read the tokens' key", error))?;
    let kept = Profile::load(&folder.join("client.toml")).ok().map(|profile| profile.token);
    let token = kept
        .filter(|token| key.public().verify(token.as_bytes(), now(), cluster).is_ok())
        .unwrap_or_else(|| key.issue(&Token::new(cluster, Subject::Archiver, now())));

    let profile = Profile { token, player: None, ..operator.clone() };
    save_profile(&profile, &folder)?;
    Ok(profile)
}

fn profile_files(profile: &Profile) -> Result<Files, Failure> {
    let folder = tempfile::tempdir().map_err(|error| Failure::cannot("create a temporary folder", error))?;
    save_profile(profile, folder.path())?;
    let mut files = Files::new();
    for name in ["client.toml", "ca.crt"] {
        files.insert(name.to_owned(), read(&folder.path().join(name))?);
    }
    Ok(files)
}

/// Adds the files in and below `folder`, with `prefix` in place of its path.
fn add_folder(files: &mut Files, folder: &Path, prefix: &str) -> Result<(), Failure> {
    for entry in visible_entries(folder).map_err(|error| Failure::io("read", folder, &error))? {
        let (path, name) = (entry.path(), format!("{prefix}/{}", entry.file_name().display()));
        if path.is_dir() {
            add_folder(files, &path, &name)?;
        } else {
            files.insert(name, read(&path)?);
        }
    }
    Ok(())
}

fn read(path: &Path) -> Result<Value, Failure> {
    fs::read(path).map(|bytes| encode(&bytes)).map_err(|error| Failure::io("read", path, &error))
}

fn encode(bytes: &[u8]) -> Value {
    BASE64_STANDARD.encode(bytes).into()
}
