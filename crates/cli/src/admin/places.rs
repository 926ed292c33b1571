//! Finds the nodes that a typed node, machine, zone or region stands for.

use crate::output::{Failure, text};
use paxos::NodeId;
use placement::Location;
use std::collections::{BTreeMap, BTreeSet};
use wire::ClusterSnapshot;

/// The nodes of the directory that any of `names` covers.
pub fn nodes_named(action: &str, names: &[String], cluster: &ClusterSnapshot) -> Result<BTreeSet<NodeId>, Failure> {
    let listed = cluster.directory.nodes().iter().map(|(node, listed)| (*node, listed.location.clone())).collect();
    let mut nodes = BTreeSet::new();
    for name in names {
        nodes.extend(nodes_in(action, name, &listed)?);
    }
    Ok(nodes)
}

/// Those of `nodes` that `name` covers. Errors name the `flag`.
pub fn nodes_in(flag: &str, name: &str, nodes: &BTreeMap<NodeId, Location>) -> Result<Vec<NodeId>, Failure> {
    let is = |other: &str| !other.is_empty() && other.eq_ignore_ascii_case(name.trim());

    // A zone or a machine may be named without its region, if nothing else has that name.
    let mut meanings: BTreeMap<String, BTreeSet<NodeId>> = BTreeMap::new();
    for (&node, Location { region, zone, machine, .. }) in nodes {
        let place = text::place(region, zone);
        let on_machine = format!("{region}/{machine}");
        let is_machine = !machine.is_empty() && (is(machine) || is(&on_machine));
        let meant = [
            (is(&node.to_string()), node.to_string()),
            (is(region), region.clone()),
            (is(zone) || is(&place), place),
            (is_machine, on_machine),
        ];
        for (_, meaning) in meant.into_iter().filter(|(matches, _)| *matches) {
            meanings.entry(meaning).or_default().insert(node);
        }
    }

    let name = text::printable(name);
    if meanings.is_empty() {
        let message = format!("{flag} {name}: there is no such node, zone or region, and no such machine");
        return Err(Failure::usage(message).hint("`icefarm admin nodes` lists them"));
    }
    match meanings.get(name.trim()).or_else(|| meanings.values().next().filter(|_| meanings.len() == 1)) {
        Some(nodes) => Ok(nodes.iter().copied().collect()),
        None => Err(Failure::usage(format!("{flag} {name}: name one of {}", text::list(meanings.keys())))),
    }
}
