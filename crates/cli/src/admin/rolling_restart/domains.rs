//! The order of a rolling restart: which nodes stop together.

use paxos::NodeId;
use placement::Location;
use placement::planner::ShardView;
use std::collections::{BTreeMap, BTreeSet};

/// The nodes of a machine take their turn together, unless a shard cannot do without that machine.
pub fn turns(nodes: &BTreeMap<NodeId, &Location>, shards: &[ShardView]) -> Vec<BTreeSet<NodeId>> {
    let mut machines = BTreeMap::<_, BTreeSet<NodeId>>::new();
    for (&node, Location { region, machine, .. }) in nodes {
        machines.entry((region, machine, machine.is_empty().then_some(node))).or_default().insert(node);
    }

    let mut turns = Vec::new();
    for machine in machines.into_values() {
        if shards.iter().all(|view| survives(view, &machine)) {
            turns.push(machine);
        } else {
            turns.extend(machine.into_iter().map(|node| BTreeSet::from([node])));
        }
    }
    turns.sort();
    turns
}

/// Whether the other voters of the shard could elect a leader and choose slots.
pub fn survives(view: &ShardView, stopped: &BTreeSet<NodeId>) -> bool {
    let runs = |voter| !stopped.contains(&voter);
    view.quorum().is_some_and(|quorum| quorum.prepare_quorum_where(runs) && quorum.accept_quorum_where(runs))
}

/// The host of a `HOST:PORT`, without the brackets of IPv6.
pub fn host(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}
