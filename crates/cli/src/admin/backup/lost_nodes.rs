//! Turns the values of `recover --lost` into nodes.

use super::present::cluster_failure;
use crate::admin::places;
use crate::output::Failure;
use crate::session::Session;
use archive_io::ClusterNodes;
use client::Profile;
use paxos::NodeId;
use placement::Location;
use std::collections::{BTreeMap, BTreeSet};

/// The nodes that `names` cover. Each is a node, a zone or a region.
pub async fn resolve(
    session: &Session<'_>,
    nodes: &ClusterNodes<'_>,
    names: &[String],
) -> Result<BTreeSet<NodeId>, Failure> {
    let mut lost: BTreeSet<NodeId> = names.iter().filter_map(|name| name.parse().ok()).collect();
    let places: Vec<&String> = names.iter().filter(|name| name.parse::<NodeId>().is_err()).collect();
    if places.is_empty() {
        return Ok(lost);
    }

    let mut rosters = archive::recovery::rosters(nodes).await.map_err(|error| cluster_failure(&error))?;
    rosters.sort_by_key(|roster| roster.version);

    // The profile knows the regions of nodes that a roster has dropped, and serves if the survivors are too old to send one.
    let is_member = |node| rosters.last().is_none_or(|roster| roster.removed.contains(&node));
    let profile = Profile::load(&session.globals.cluster).map_err(Failure::usage)?;
    let listed = profile.nodes.into_iter().filter(|node| is_member(node.id));
    let mut locations: BTreeMap<NodeId, Location> =
        listed.map(|node| (node.id, Location { region: node.region, ..Location::default() })).collect();
    locations.extend(rosters.iter().flat_map(|roster| roster.nodes.clone()));

    // An interrupted recovery has fenced the nodes, and their places may be forgotten.
    let unfinished = rosters.iter().filter(|roster| roster.record.recoveries % 2 == 1);
    let fenced: Vec<NodeId> = unfinished.flat_map(|roster| roster.removed.iter().copied()).collect();
    for place in places {
        match places::nodes_in("--lost", place, &locations) {
            Err(_) if !fenced.is_empty() => {}
            found => lost.extend(found?),
        }
    }
    lost.extend(fenced);
    Ok(lost)
}
