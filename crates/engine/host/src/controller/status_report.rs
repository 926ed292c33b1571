//! Builds a node's answer to the controller's status poll. Every node does this, whether or not it runs the controller.

use crate::clock::{MS, Mono};
use crate::cluster::Cluster;
use crate::leadership::Leadership;
use crate::replicas::Replicas;
use paxos::NodeId;
use placement::ShardId;
use placement::planner::ShardView;
use placement::splits::JOURNAL_LIMIT;
use shard::Replica;
use shard::game::Game;
use std::collections::BTreeMap;
use wire::RegionReport;
use wire::peer::{StandbyReport, StatusReport};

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
        let age = leadership.freshness().proven(shard, replica.applied()).map(|proven| now.since(proven) / MS);
        match heard_leader(now, cluster, replica) {
            Some(leader) => Some((cluster.other_region(leader)?, age?)),
            None => Some((region_of_voters(cluster, replica)?, age.unwrap_or(RegionReport::UNKNOWN_AGE))),
        }
    });

    let location = cluster.location().clone().for_level(cluster.upgrade().cluster());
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

/// The entries in the journals of the shards that this node leads. A journal far below its limit is left out.
pub(crate) fn large_journals(replicas: &Replicas, leadership: &Leadership) -> BTreeMap<ShardId, u64> {
    let entries = |(shard, replica): (ShardId, &Replica)| Some((shard, replica.state().game()?.journal_len() as u64));
    let journals = replicas.among(leadership.leads()).filter_map(entries);
    journals.filter(|(_, entries)| *entries > JOURNAL_LIMIT / 16).collect()
}

/// The number of wallets in each shard that this node leads and that has any.
pub(crate) fn wallet_counts(replicas: &Replicas, leadership: &Leadership) -> BTreeMap<ShardId, u64> {
    let count = |(shard, replica): (ShardId, &Replica)| Some((shard, replica.state().game()?.wallets()));
    replicas.among(leadership.leads()).filter_map(count).filter(|(_, wallets)| *wallets > 0).collect()
}

/// `None` if there is nothing to report.
pub(crate) fn standby_report(now: Mono, cluster: &Cluster, replicas: &Replicas) -> Option<StandbyReport> {
    let mut report = StandbyReport::default();
    for (shard, replica) in replicas.iter() {
        let configuration = replica.paxos().configuration();
        if replica.paxos().is_leader() {
            let is_current = |node: NodeId| {
                replica.has_caught_up(node)
                    && cluster.is_reachable(now, node)
                    && !cluster.has_stale_incarnation(configuration, node)
            };
            for &node in configuration.standbys.iter().filter(|node| !is_current(**node)) {
                report.lagging.entry(shard).or_default().push(node);
            }
        } else if configuration.standbys.contains(&cluster.me())
            && heard_leader(now, cluster, replica).is_none()
            && region_of_voters(cluster, replica).is_some()
        {
            report.leaderless.push(shard);
        }
    }
    (report != StandbyReport::default()).then_some(report)
}

fn heard_leader(now: Mono, cluster: &Cluster, replica: &Replica) -> Option<NodeId> {
    replica.leader().filter(|leader| cluster.is_reachable(now, *leader))
}

/// The region that has all voters of the shard, unless it is this node's.
fn region_of_voters<'a>(cluster: &'a Cluster, replica: &Replica) -> Option<&'a String> {
    let mut regions = replica.paxos().quorum().voters().iter().map(|voter| cluster.other_region(*voter));
    regions.next()?.filter(|first| regions.all(|region| region == Some(first)))
}

/// Reduces the figures of each region to one.
fn per_region<'a>(figures: impl Iterator<Item = (&'a String, u64)>, pick: fn(u64, u64) -> u64) -> Vec<(String, u64)> {
    let mut regions = BTreeMap::new();
    for (region, figure) in figures {
        regions.entry(region).and_modify(|known| *known = pick(*known, figure)).or_insert(figure);
    }
    regions.into_iter().map(|(region, figure)| (region.clone(), figure)).collect()
}
