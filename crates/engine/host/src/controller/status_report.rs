//! Builds a node's answer to the controller's status poll. Every node does this, whether or not it runs the controller.

use crate::clock::{MS, Mono};
use crate::cluster::Cluster;
use crate::leadership::Leadership;
use crate::replicas::Replicas;
use placement::ShardId;
use placement::planner::ShardView;
use shard::Replica;
use shard::game::Game;
use std::collections::BTreeMap;
use wire::peer::StatusReport;

/// How many replicas are sampled for their staleness.
const STALENESS_SAMPLE: usize = 256;

/// The report of this node, without its demand and its manual placements.
pub(crate) fn status_report(
    now: Mono,
    cluster: &Cluster,
    replicas: &Replicas,
    leadership: &Leadership,
) -> StatusReport {
    let view = |(shard, replica): (ShardId, &Replica)| {
        let (configuration, state) = (replica.paxos().configuration(), replica.state());
        ShardView {
            shard,
            configuration: configuration.number,
            leader: cluster.me(),
            voters: configuration.quorum.voters().to_vec(),
            quorum: (!configuration.quorum.is_majority()).then(|| Box::new(configuration.quorum.clone())),
            standbys: configuration.standbys.iter().copied().collect(),
            fields: state.game().map_or(0, Game::owned_fields),
            commands: replica.batches().1,
            rules: state.game().map_or(0, |game| game.rules().version),
            buckets: replica.buckets(),
            frozen: state.frozen().is_some(),
            ended: state.ended().shards().filter(|ended| !cluster.roster().ended.has(*ended)).collect(),
        }
    };
    let round_trips = cluster
        .roster()
        .nodes
        .keys()
        .filter_map(|&node| Some((cluster.other_region(node)?, cluster.detector().round_trip(node)?.0)));
    let ages = replicas.iter().take(STALENESS_SAMPLE).filter_map(|(shard, replica)| {
        let region = cluster.other_region(replica.leader()?)?;
        Some((region, now.since(leadership.freshness().proven(shard, replica.applied())?) / MS))
    });

    let mut location = cluster.location().clone();
    if location.since() > cluster.upgrade().cluster() {
        location.zone.clear();
    }
    StatusReport {
        location,
        roster: cluster.roster().version,
        replicas: u32::try_from(replicas.len()).unwrap_or(u32::MAX),
        leads: replicas.among(leadership.leads()).map(view).collect(),
        round_trips: per_region(round_trips, u64::min),
        ages: per_region(ages, u64::max),
        ..StatusReport::default()
    }
}

/// Reduces the figures of each region to one.
fn per_region<'a>(figures: impl Iterator<Item = (&'a String, u64)>, pick: fn(u64, u64) -> u64) -> Vec<(String, u64)> {
    let mut regions = BTreeMap::new();
    for (region, figure) in figures {
        regions.entry(region).and_modify(|known| *known = pick(*known, figure)).or_insert(figure);
    }
    regions.into_iter().map(|(region, figure)| (region.clone(), figure)).collect()
}
