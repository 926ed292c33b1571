//! Turns `--add` and `--lose` into nodes.

use crate::admin::places;
use crate::output::{Failure, text};
use paxos::NodeId;
use placement::{Location, Place};
use std::collections::{BTreeMap, BTreeSet};
use wire::Directory;

/// `count` new nodes. They fill machines like the cluster's largest, each in the region and the zone with the fewest nodes so far.
pub fn added(directory: &Directory, count: u32, region: Option<&str>) -> Result<BTreeMap<NodeId, Location>, Failure> {
    let mut regions: BTreeMap<&str, BTreeMap<&str, usize>> = BTreeMap::new();
    for Location { region, zone, .. } in directory.nodes().values().map(|listed| &listed.location) {
        *regions.entry(region).or_default().entry(zone).or_default() += 1;
    }
    if let Some(region) = region {
        let known = text::list(regions.keys());
        regions.retain(|name, _| name.eq_ignore_ascii_case(region.trim()));
        if regions.is_empty() {
            let message = format!("no node is in region {}, so its distances are unknown", text::printable(region));
            return Err(Failure::usage(message).hint(format!("name one of {known}")));
        }
    }

    let locations = || directory.nodes().values().map(|listed| &listed.location);
    let places = || locations().map(|Location { region, zone, machine, .. }| Place { region, zone, machine });
    let sizes = places().map(|place| places().filter(|other| place.shares_machine(*other)).count());
    let per_machine = sizes.fold(1, usize::max);

    let place = |new: &[NodeId]| {
        let (region, zones) = regions.iter_mut().min_by_key(|(_, zones)| zones.values().sum::<usize>())?;
        let (zone, nodes) = zones.iter_mut().min_by_key(|(_, nodes)| **nodes)?;
        *nodes += new.len();
        let machine = if per_machine > 1 { format!("new-{}", new[0]) } else { String::new() };
        let location =
            Location { region: (*region).to_owned(), zone: (*zone).to_owned(), machine, ..Location::default() };
        Some(new.iter().map(|node| (*node, location.clone())).collect::<Vec<_>>())
    };
    let unused =
        (1..).map(NodeId).filter(|node| !directory.nodes().contains_key(node) && !directory.was_removed(*node));
    let new: Vec<NodeId> = unused.take(count as usize).collect();
    Ok(new.chunks(per_machine).filter_map(place).flatten().collect())
}

/// The nodes that `names` cover, the `added` ones included.
pub fn lost(
    directory: &Directory,
    added: &BTreeMap<NodeId, Location>,
    names: &[String],
) -> Result<BTreeSet<NodeId>, Failure> {
    let listed = directory.nodes().iter().map(|(node, listed)| (*node, listed.location.clone()));
    let nodes = listed.chain(added.clone()).collect();

    let mut lost = BTreeSet::new();
    for name in names {
        lost.extend(places::nodes_in("--lose", name, &nodes)?);
    }
    Ok(lost)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn directory() -> Directory {
        let mut directory = Directory::default();
        for (node, (region, zone)) in (1..).zip([("VA", "a"), ("VA", "b"), ("VA", "b"), ("IR", "a")]) {
            let location = Location { region: region.into(), zone: zone.into(), ..Location::default() };
            directory.apply(world::Millis(0), wire::Order::List(NodeId(node), location)).unwrap();
        }
        directory
    }

    #[test]
    fn new_nodes_fill_machines_of_the_usual_size() {
        let mut directory = directory();
        for node in [2, 3].map(NodeId) {
            let location = Location { machine: "m".into(), ..directory.nodes()[&node].location.clone() };
            directory.apply(world::Millis(0), wire::Order::List(node, location)).unwrap();
        }
        let new = added(&directory, 3, None).unwrap();
        assert!(new.values().map(|it| &it.machine).eq(["new-n5", "new-n5", "new-n7"]));
    }

    #[test]
    fn a_loss_names_a_node_a_zone_or_a_region() {
        let lose = |name: &str| {
            let lost = lost(&directory(), &BTreeMap::new(), &[name.to_owned()]);
            lost.map_or_else(|failure| failure.render(), text::list)
        };
        assert_eq!(["n2", "va", "VA/a", " b"].map(lose), ["n2", "n1, n2 and n3", "n1", "n2 and n3"]);
        assert!(lose("a").contains("name one of IR/a and VA/a"));
        assert!(lose("n9").contains("no such node, zone or region") && lose("").contains("no such"));
    }

    #[test]
    fn new_nodes_go_where_the_fewest_are() {
        let places = |region| {
            let added = added(&directory(), 3, region).unwrap();
            text::list(added.iter().map(|(node, at)| format!("{node} {}", text::place(&at.region, &at.zone))))
        };
        assert_eq!(places(None), "n5 IR/a, n6 IR/a and n7 IR/a");
        assert_eq!(places(Some("VA")), "n5 VA/a, n6 VA/a and n7 VA/b");
        assert!(added(&directory(), 1, Some("TO")).is_err());
    }
}
