//! `icefarm cluster add-node`: creates the folder of a new node, or those of a new machine. A node joins when it starts,
//! authenticated by its certificate.

use super::files::{NodeAddress, newest_node_keys, node_dirs, read_cluster_file, was_removed, write};
use super::init::{Keys, create_node_dir, parse_node_address, profile_nodes};
use super::key_files::KeyFiles;
use super::machines::{self, Siblings};
use super::template::Template;
use super::{labels, wan};
use crate::output::{Failure, stdout, text};
use auth::TokenKey;
use auth::secrets::PlayerKeys;
use client::{NodeEntry, Profile};
use paxos::NodeId;
use placement::KeyKind;
use serde_json::json;
use settings::{NodeFile, NodeRow, read_text};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use transport::ClusterCa;

/// `icefarm cluster add-node`.
#[derive(Clone, Debug, clap::Args)]
pub struct AddNodeArgs {
    /// The cluster's files, as `icefarm cluster init` or `icefarm up` made them
    pub dir: PathBuf,
    /// The new node's address: its IP address or host name and its QUIC port, and its HTTP port; then perhaps its region and zone
    #[arg(long, value_name = "HOST:PORT,HTTP-PORT[,REGION[,ZONE]]")]
    pub node: String,
    /// The region in which it stands, if `--node` does not say so [default: local]
    #[arg(long, value_name = "NAME")]
    pub region: Option<String>,
    /// Its zone within the region, if `--node` does not say so
    #[arg(long, value_name = "NAME")]
    pub zone: Option<String>,
    /// Its machine, if several nodes share one [default: that of the nodes with the same host; for a new machine, the next of m1, m2, ...]
    #[arg(long, value_name = "NAME", value_parser = placement::labels::machine_name)]
    pub machine: Option<String>,
    /// Take --node for a new machine with N nodes on consecutive ports
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub nodes_per_machine: Option<u16>,
    /// A node that is lost for good, whose address a new one may take; once for each. Remove it once the new one runs
    #[arg(long, value_name = "NODE")]
    pub replaces: Vec<NodeId>,
}

/// Creates the folders, after all checks. Node ids are never reused, even if a node's folder is gone.
pub fn run(args: &AddNodeArgs, as_json: bool) -> Result<(), Failure> {
    let dir = &args.dir;
    if read_cluster_file(dir)?.is_none() {
        return Err(Failure::usage(format!("{} holds no cluster", dir.display()))
            .hint("name the folder that `icefarm cluster init` or `icefarm up` made"));
    }
    let address = parse_node_address(&args.node)?;
    let counter = dir.join("ca/last-node");
    let template = Template::of_cluster(dir)?;
    let last = node_dirs(dir)?.last().map(|node| node.0);
    let counted = fs::read_to_string(&counter).ok().and_then(|text| text.trim().parse::<u32>().ok());
    let first = NodeId(counted.max(last).unwrap_or(0) + 1);
    let mut file = template.file.clone();
    let mut address = NodeAddress {
        region: args.region.as_deref().unwrap_or(&address.region).trim().to_owned(),
        zone: args.zone.as_deref().unwrap_or(&address.zone).trim().to_owned(),
        machine: args.machine.clone().unwrap_or_default(),
        ..address
    };
    let homes = own_rows(dir)?;
    let is_gone = |node: NodeId| args.replaces.contains(&node) || was_removed(dir, node);
    let present: BTreeMap<NodeId, NodeRow> = homes.clone().into_iter().filter(|(node, _)| !is_gone(*node)).collect();
    let names_region = args.region.is_some() || args.node.matches(',').count() > 1;

    let mut siblings = Siblings::default();
    let addresses = if let Some(count) = args.nodes_per_machine {
        if address.machine.is_empty() {
            address.machine = machines::next_name(file.nodes.iter().chain(homes.values()));
        }
        file.nodes_per_machine = machines::share(count.into());
        machines::new_machine(&address, count, &present)?
    } else {
        siblings = Siblings::find(dir, present.clone(), &address, names_region)?;
        address = siblings.place(address)?;
        file.nodes_per_machine = siblings.share();
        vec![address.clone()]
    };
    for address in &addresses {
        check_free(present.iter(), address)?;
    }

    let profile = Profile::load(&dir.join("client.toml")).ok();
    let learned = profile.as_ref().map_or(&[][..], |profile| &profile.nodes);
    let others = known_nodes(&file.nodes, homes, learned);
    if let Some(lost) = args.replaces.iter().find(|lost| !others.contains_key(*lost)) {
        return Err(Failure::usage(format!("--replaces {lost}: {} knows no such node", dir.display())));
    }
    // The address of a node whose folder was deleted may be taken without the flag.
    let is_taken = |row: &NodeRow| addresses.iter().any(|address| address.quic == row.quic);
    let displaced: Vec<NodeId> = others.iter().filter(|(_, row)| is_taken(row)).map(|(node, _)| *node).collect();
    file.nodes = without_departed(others, file.layout.voters, |node| is_gone(node) || displaced.contains(&node));
    check_region(&file.nodes, &address, names_region)?;
    check_labels(&file.nodes, first, &address)?;

    let cluster = file.cluster.parse().map_err(|error| Failure::cannot("read the cluster's id", error))?;
    let [authority, tokens] = [KeyKind::Authority, KeyKind::Tokens].map(|kind| KeyFiles::at(dir, cluster, kind));
    authority.check_switched()?;
    tokens.check_switched()?;

    let ca = dir.join("ca");
    let rotation = tokens.current_number()?;
    let keys = Keys {
        ca: ClusterCa::load(&ca, cluster).map_err(|error| Failure::cannot("read the cluster's authority", error))?,
        cross_signed: authority.cross_signed()?,
        tokens: TokenKey::load(&ca.join("token.key"))
            .map_err(|error| Failure::cannot("read the tokens' key", error))?,
        players: PlayerKeys::load_latest(&newest_node_keys(dir)?)
            .map_err(|error| Failure::cannot("read the players' key", error))?
            .0,
    };
    // A rotation does not rewrite the template.
    (file.token_key, file.player_key) = (keys.tokens.public(), keys.players.signing.public());
    file.more_nodes = None;

    // The network comes first, because it may still refuse the region.
    for address in &addresses {
        wan::add(dir, address)?;
    }
    let ids: Vec<NodeId> = (first.0..).map(NodeId).take(addresses.len()).collect();
    let rows: Vec<NodeRow> = addresses.into_iter().zip(&ids).map(|(address, id)| address.row(*id)).collect();
    for (&id, row) in ids.iter().zip(&rows) {
        write(&counter, &format!("{}\n", id.0))?;
        file.node = id.to_string();
        file.nodes.retain(|known| known.node != row.node);
        file.nodes.push(row.clone());
        file.http = template.copy_to(&dir.join(id.to_string()), &[])?;
        create_node_dir(dir, id, cluster, &keys, &file)?;
        // The number tells a restore how recent these keys are.
        if let Some(number) = rotation {
            tokens.reissue_tokens(id, number)?;
        }
    }
    template.announce();
    siblings.make_room()?;

    if let Some(mut profile) = profile {
        profile.nodes.retain(|known| !ids.contains(&known.id) && !displaced.contains(&known.id));
        profile.nodes.extend(profile_nodes(&rows)?);
        profile.save(&dir.join("client.toml")).map_err(|error| Failure::cannot("save the client's profile", error))?;
    }
    if as_json {
        let home = dir.join(first.to_string()).display().to_string();
        let nodes: Vec<String> = ids.iter().map(ToString::to_string).collect();
        return stdout::json(&json!({ "outcome": "added", "node": first.to_string(), "dir": home, "nodes": nodes }));
    }
    stdout::text(&next_steps(args, &ids, &address.machine))
}

/// What the operator does with the folders of the new nodes, which are on this `machine`.
fn next_steps(args: &AddNodeArgs, ids: &[NodeId], machine: &str) -> String {
    let dir = args.dir.display();
    let is_one = ids.len() == 1;
    let mut lines = vec![match ids {
        [id] => format!(
            "{dir}/{id} is ready: copy it and {dir}/world.toml to its machine if that is another one, and start it there:"
        ),
        _ => format!(
            "{} are ready in {dir}: copy them and {dir}/world.toml to the machine {machine}, and start them there:",
            text::list(ids)
        ),
    }];
    lines.extend(ids.iter().map(|id| format!("  icefarm node --config {dir}/{id}/node.toml")));

    if args.replaces.is_empty() {
        let who = if is_one { "It" } else { "Each" };
        lines.push(format!("{who} then gets its share of the shards; `icefarm admin jobs` shows how far that is."));
    } else {
        let whom = if is_one { "it" } else { "them" };
        lines.push(format!("Then move the replicas of {} to {whom}:", text::list(&args.replaces)));
        lines.extend(args.replaces.iter().map(|lost| format!("  icefarm admin remove-node {lost}")));
    }
    lines.join("\n") + "\n"
}

/// Each local node's entry in its own `node.toml`.
pub(super) fn own_rows(dir: &Path) -> Result<BTreeMap<NodeId, NodeRow>, Failure> {
    let row = |node: NodeId| {
        // A folder without such a file was never finished.
        let text = read_text(&dir.join(node.to_string()).join("node.toml")).ok()?;
        let rows = toml::from_str::<NodeFile>(&text).ok()?.nodes;
        Some((node, rows.into_iter().find(|row| row.node == node.to_string())?))
    };
    Ok(latest_at_each_address(node_dirs(dir)?.into_iter().filter_map(row).collect()))
}

/// A lost node never learns of its removal, but a later node at its address shows it.
fn latest_at_each_address(nodes: BTreeMap<NodeId, NodeRow>) -> BTreeMap<NodeId, NodeRow> {
    let mut taken = BTreeSet::new();
    nodes.into_iter().rev().filter(|(_, row)| taken.insert(row.quic.to_string())).collect()
}

/// The seed nodes for a new node. All nodes in the template may have left, so this adds those with a folder and those in the client
/// profile.
pub(super) fn known_nodes(
    named: &[NodeRow],
    homes: BTreeMap<NodeId, NodeRow>,
    learned: &[NodeEntry],
) -> BTreeMap<NodeId, NodeRow> {
    let zone_of = |id: NodeId| Some(named.iter().find(|row| row.node == id.to_string())?.zone.clone());
    let learned = learned.iter().filter_map(|NodeEntry { id, quic, http, region }| {
        let (quic, http) = (quic.parse().ok()?, http.parse().ok()?);
        Some((
            *id,
            NodeRow {
                node: id.to_string(),
                region: region.clone(),
                zone: zone_of(*id).unwrap_or_default(),
                machine: String::new(),
                quic,
                http,
            },
        ))
    });
    let named = named.iter().filter_map(|row| Some((row.node.parse().ok()?, row.clone())));
    latest_at_each_address(named.chain(learned).chain(homes).collect())
}

/// Omits departed nodes where possible: a node starts only if its file lists at least `voters` nodes, including itself.
fn without_departed(
    nodes: BTreeMap<NodeId, NodeRow>,
    voters: usize,
    has_left: impl Fn(NodeId) -> bool,
) -> Vec<NodeRow> {
    let (left, mut present): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|(node, _)| has_left(*node));
    let missing = voters.saturating_sub(present.len() + 1);
    present.extend(left.into_iter().take(missing));
    present.into_iter().map(|(_, row)| row).collect()
}

/// Refuses a node without a region where all others have one: it would count as a region of its own.
fn check_region(others: &[NodeRow], address: &NodeAddress, is_named: bool) -> Result<(), Failure> {
    let regions: BTreeSet<&str> = others.iter().map(|row| row.region.as_str()).collect();
    if is_named || regions.is_empty() || regions.contains(address.region.as_str()) {
        return Ok(());
    }
    let regions: Vec<&str> = regions.into_iter().collect();
    Err(Failure::usage(format!(
        "say in which region {} is: the other nodes are in {}",
        address.quic,
        text::list(&regions)
    ))
    .hint("add `--region NAME`"))
}

/// Refuses a second spelling of a known place, and points out a new place, which may be another typing error.
fn check_labels(others: &[NodeRow], id: NodeId, address: &NodeAddress) -> Result<(), Failure> {
    let known: Vec<_> = others.iter().map(|row| (row.region.as_str(), row.zone.as_str())).collect();
    labels::check(&known, [address.labels()])?;

    let (region, zone) = address.labels();
    if zone.is_empty() && others.iter().any(|row| row.region == region && !row.zone.is_empty()) {
        stdout::note(format_args!("{id} names no zone, unlike others in {region}: it counts as a zone of its own"));
    } else if !known.is_empty() && !known.contains(&address.labels()) {
        let places: BTreeSet<String> = known.iter().map(|(region, zone)| text::place(region, zone)).collect();
        stdout::note(format_args!(
            "{id} is the first node in {}; the others are in {}",
            text::place(region, zone),
            text::list(places)
        ));
    }
    Ok(())
}

/// Refuses the address of a node that has a folder.
fn check_free<'a>(
    homes: impl Iterator<Item = (&'a NodeId, &'a NodeRow)>,
    address: &NodeAddress,
) -> Result<(), Failure> {
    for (node, own) in homes {
        let taken = [(&own.quic, &address.quic), (&own.http, &address.http)].into_iter().find(|(own, new)| own == new);
        if let Some((taken, _)) = taken {
            return Err(Failure::usage(format!("{taken} is the address of {node}")).hint(format!(
                "name another port; if {node} is lost for good, or was removed from the cluster, add `--replaces {node}`"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_has_left_is_named_only_if_the_new_one_could_not_start_without_it() {
        let row = |node: u32| NodeRow {
            node: format!("n{node}"),
            region: "local".to_owned(),
            zone: String::new(),
            machine: String::new(),
            quic: format!("127.0.0.1:{node}").parse().expect("an address"),
            http: format!("127.0.0.1:{node}").parse().expect("an address"),
        };
        let named = |voters| {
            let nodes = (1..=5).map(|node| (NodeId(node), row(node))).collect();
            let rows = without_departed(nodes, voters, |node| node.0 <= 2);
            rows.into_iter().map(|row| row.node).collect::<Vec<_>>()
        };
        assert_eq!(named(3), ["n3", "n4", "n5"]);
        assert_eq!(named(5), ["n3", "n4", "n5", "n1"]);
    }
}
