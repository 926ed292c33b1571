//! Turns `--add` and `--lose` into nodes.

use crate::admin::places;
use crate::output::{Failure, text};
use paxos::NodeId;
use placement::Location;
use std::collections::{BTreeMap, BTreeSet};
use wire::Directory;

/// `count` new nodes, each in the region and the zone with the fewest nodes so far.
pub fn added(directory: &Directory, count: u32, region: Option<&str>) -> Result<BTreeMap<NodeId, Location>, Failure> {
    let mut regions: BTreeMap<&str, BTreeMap<&str, u32>> = BTreeMap::new();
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

    let mut place = |node| {
        let (region, zones) = regions.iter_mut().min_by_key(|(_, zones)| zones.values().sum::<u32>())?;
        let (zone, nodes) = zones.iter_mut().min_by_key(|(_, nodes)| **nodes)?;
        *nodes += 1;
        Some((node, Location { region: (*region).to_owned(), zone: (*zone).to_owned(), ..Location::default() }))
    };
    let unused =
        (1..).map(NodeId).filter(|node| !directory.nodes().contains_key(node) && !directory.was_removed(*node));
    Ok(unused.take(count as usize).filter_map(&mut place).collect())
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
