//! `icefarm cluster add-gateway`: creates the folder from which any number of standalone gateways start.

use super::add_node::{known_nodes, own_rows};
use super::files::{gateway_dirs, read_cluster_file, was_removed, write};
use super::key_files::KeyFiles;
use super::labels;
use super::template::{NODE_KEYS, Template};
use crate::args::parse_http;
use crate::output::{Failure, stdout, text};
use client::Profile;
use placement::KeyKind;
use serde_json::json;
use settings::{GatewayFile, NodeRow, Threads};
use std::collections::BTreeSet;
use std::path::PathBuf;
use transport::Address;

/// `icefarm cluster add-gateway`.
#[derive(Clone, Debug, clap::Args)]
pub struct AddGatewayArgs {
    /// The cluster's files, as `icefarm cluster init` or `icefarm up` made them
    pub dir: PathBuf,
    /// The address at which players find it; port 0 picks a free one at each start
    #[arg(long, value_name = "HOST:PORT", value_parser = parse_http)]
    pub http: Address,
    /// The region in which it stands [default: that of the nodes, if they have only one]
    #[arg(long, value_name = "NAME")]
    pub region: Option<String>,
}

pub fn run(args: &AddGatewayArgs, as_json: bool) -> Result<(), Failure> {
    let name = create(args)?;
    Template::of_cluster(&args.dir)?.announce();
    let home = args.dir.join(&name).display().to_string();
    if as_json {
        return stdout::json(
            &json!({ "outcome": "added", "gateway": name, "dir": home, "config": format!("{home}/gateway.toml") }),
        );
    }

    stdout::text(&format!(
        "{home} is ready. Copy it to any number of machines, and start it there:\n\
        \x20 icefarm gateway --config {home}/gateway.toml [--http HOST:PORT]\n"
    ))
}

/// Creates the next folder, and returns its name.
pub fn create(AddGatewayArgs { dir, http, region }: &AddGatewayArgs) -> Result<String, Failure> {
    if read_cluster_file(dir)?.is_none() {
        return Err(Failure::usage(format!("{} holds no cluster", dir.display()))
            .hint("name the folder that `icefarm cluster init` or `icefarm up` made"));
    }
    let template = Template::of_cluster(dir)?;
    let cluster = template.file.cluster.parse().map_err(|error| Failure::cannot("read the cluster's id", error))?;

    let learned = Profile::load(&dir.join("client.toml")).map(|profile| profile.nodes).unwrap_or_default();
    let mut nodes = known_nodes(&template.file.nodes, own_rows(dir)?, &learned);
    nodes.retain(|node, _| !was_removed(dir, *node));
    // A gateway needs no machines, and one of 0.4 would refuse the key.
    let nodes: Vec<NodeRow> = nodes.into_values().map(|row| NodeRow { machine: String::new(), ..row }).collect();
    let region = choose_region(region.as_deref(), &nodes)?;
    labels::check(&nodes.iter().map(|row| (row.region.as_str(), "")).collect::<Vec<_>>(), [(region.as_str(), "")])?;

    // A folder without `gateway.toml` was interrupted, and is filled again.
    let name = format!("g{}", gateway_dirs(dir)?.last().map_or(1, |last| last.number.saturating_add(1)));
    KeyFiles::at(dir, cluster, KeyKind::Authority).check_switched()?;
    let keys = KeyFiles::at(dir, cluster, KeyKind::Tokens).create_gateway_keys(&name)?;

    let home = dir.join(&name);
    let http_table = template.copy_to(&home, NODE_KEYS)?;

    let file = GatewayFile {
        cluster: template.file.cluster,
        address: http.clone(),
        region,
        keys: "keys".into(),
        token_key: keys.operator,
        player_key: keys.players,
        wan: template.file.wan,
        http: http_table,
        threads: Threads::default(),
        nodes,
        former: template.file.former,
    };
    write(&home.join("gateway.toml"), &file.render())?;
    Ok(name)
}

/// A region without nodes is allowed: a gateway near its players still caches the land that they watch.
fn choose_region(named: Option<&str>, nodes: &[NodeRow]) -> Result<String, Failure> {
    let regions: BTreeSet<&str> = nodes.iter().map(|row| row.region.as_str()).collect();
    match (named.map(str::trim).filter(|named| !named.is_empty()), regions.first()) {
        (Some(named), _) => {
            Ok(regions.iter().copied().find(|region| region.eq_ignore_ascii_case(named)).unwrap_or(named).to_owned())
        }
        (None, Some(&only)) if regions.len() == 1 => Ok(only.to_owned()),
        (None, _) => Err(Failure::usage(format!(
            "say in which region the gateway is: the nodes are in {}",
            text::list(&regions)
        ))
        .hint("add `--region NAME`")),
    }
}
