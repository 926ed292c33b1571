//! Decides whether every shard would keep its quorum without some nodes. Whatever is unknown counts against that.

use crate::shard_status::{ShardStatus, Shards};
use paxos::{NodeId, QuorumSystem, Slot};
use placement::{Impairments, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use wire::{ClusterSnapshot, DiskState, NodeReport};

/// The cut links and the void votes that these reports show. Nodes without a report are down, which the caller knows.
pub fn impairments(reports: &BTreeMap<NodeId, NodeReport>, shards: &Shards) -> Impairments {
    let mut impairments = Impairments::default();
    for (&node, report) in reports {
        let unheard = reports.keys().filter(|peer| **peer != node && report.hears.binary_search(peer).is_err());
        impairments.unheard.extend(unheard.map(|peer| (node, *peer)));
    }
    for status in &shards.shards {
        let void = status.voters.iter().filter(|voter| disk_fault(status, **voter, reports).is_some());
        impairments.void_votes.extend(void.map(|voter| (status.shard, *voter)));
    }
    impairments
}

/// The answer to `admin ok-to-stop`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StopCheck {
    /// The nodes that would stop, including those that a rolling restart has reserved.
    pub nodes: BTreeSet<NodeId>,
    /// The shards that would lack a quorum.
    pub shards: Vec<ShardId>,
    /// Why the nodes must not stop; `None` if they may.
    pub obstacle: Option<String>,
    /// The voters that do not count in some shard, each with one reason.
    pub unfit: BTreeMap<NodeId, &'static str>,
}

impl StopCheck {
    /// A replica has caught up if it has applied `now` what was chosen `earlier`. Under load, it never has all that is chosen now.
    pub fn new(
        mut nodes: BTreeSet<NodeId>,
        cluster: &ClusterSnapshot,
        reports: &BTreeMap<NodeId, NodeReport>,
        earlier: &Shards,
        now: &Shards,
    ) -> Self {
        let impairments = impairments(reports, now);
        nodes.extend(cluster.directory.restart().iter().flat_map(|restart| restart.nodes.keys()));
        let chosen: BTreeMap<ShardId, Slot> =
            earlier.shards.iter().map(|status| (status.shard, status.chosen)).collect();
        let quorums: BTreeMap<ShardId, Option<QuorumSystem>> =
            cluster.shards.iter().map(|view| (view.shard, view.quorum())).collect();
        let mut check = Self { nodes, ..Self::default() };

        for status in &now.shards {
            let target = chosen.get(&status.shard).copied().unwrap_or(status.chosen);
            let mut left = BTreeSet::new();
            for &voter in &status.voters {
                match disk_fault(status, voter, reports).or_else(|| unfitness(status, voter, target, cluster, reports))
                {
                    Some(why) => _ = check.unfit.entry(voter).or_insert(why),
                    None if check.nodes.contains(&voter) => {}
                    None => _ = left.insert(voter),
                }
            }
            // Before the nodes have stopped, a move may give one of them the vote of another node.
            if let Some(moving) = cluster.directory.moves().get(&status.shard)
                && check.nodes.contains(&moving.to)
            {
                left.remove(&moving.from);
            }

            let quorum = quorums.get(&status.shard).and_then(Option::as_ref);
            if let Some(why) = check.lack(status, quorum, &left, &impairments) {
                check.shards.push(status.shard);
                check.obstacle.get_or_insert_with(|| format!("shard {} {why}", status.shard));
            }
        }

        if now.unseen() > 0 {
            check.obstacle.get_or_insert_with(|| "no node that answers has some of the shards".to_owned());
        }
        check
    }

    /// Why the voters that are `left` could not both elect a leader and choose slots.
    fn lack(
        &self,
        status: &ShardStatus,
        quorum: Option<&QuorumSystem>,
        left: &BTreeSet<NodeId>,
        impairments: &Impairments,
    ) -> Option<String> {
        let Some(quorum) = quorum.filter(|_| status.leader.is_some()) else {
            return Some("has no leader just now".to_owned());
        };
        if quorum.voters() != status.voters {
            return Some("is changing its voters just now".to_owned());
        }
        if impairments.leaves_quorum(status.shard, quorum, |voter| left.contains(&voter)) {
            return None;
        }
        if quorum.is_prepare_quorum(left)
            && quorum.is_accept_quorum(left)
            && let Some((one, other)) =
                impairments.unheard.iter().find(|(one, other)| left.contains(one) && left.contains(other))
        {
            return Some(format!("would have no quorum, because {one} does not hear {other}"));
        }

        let describe = |voter: &NodeId| match self.unfit.get(voter) {
            _ if self.nodes.contains(voter) => format!("{voter} would stop"),
            Some(why) => format!("{voter} {why}"),
            None => format!("{voter} is being replaced"),
        };
        let lost: Vec<String> = status.voters.iter().filter(|voter| !left.contains(voter)).map(describe).collect();
        Some(format!(
            "would have no quorum with {} of {} voters ({})",
            left.len(),
            status.voters.len(),
            lost.join(", ")
        ))
    }
}

/// Why the disk of `voter` keeps it from voting, if it does.
fn disk_fault(status: &ShardStatus, voter: NodeId, reports: &BTreeMap<NodeId, NodeReport>) -> Option<&'static str> {
    match reports.get(&voter)?.disk {
        DiskState::Stalled => Some("has a stalled disk"),
        DiskState::Full => Some("has a full disk"),
        DiskState::Sound => {
            status.replicas.values().any(|other| other.unheeded.contains(&voter)).then_some("needs a repair")
        }
    }
}

/// Why else the vote of `voter` cannot be relied on, if it cannot.
fn unfitness(
    status: &ShardStatus,
    voter: NodeId,
    target: Slot,
    cluster: &ClusterSnapshot,
    reports: &BTreeMap<NodeId, NodeReport>,
) -> Option<&'static str> {
    let Some(report) = status.replicas.get(&voter).filter(|_| reports.contains_key(&voter)) else {
        return Some("does not answer");
    };
    if !cluster.up.contains(&voter) {
        Some("does not answer the controller")
    } else if report.leader.is_none() {
        Some("does not follow the leader")
    } else if report.applied < target {
        Some("has not caught up")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use paxos::Ballot;
    use placement::directory::{Control, Duty, Move, Reason, RestartStep};
    use placement::planner::ShardView;
    use wire::{Order, ReplicaReport};
    use world::{Bucket, FeatureLevel, Millis};

    const VOTERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

    fn shards(applied: [Option<u64>; 3]) -> Shards {
        let report = |(node, applied): (NodeId, Option<u64>)| {
            let replica = |applied| ReplicaReport {
                shard: ShardId(1),
                buckets: (0, u16::MAX),
                leader: Some(NodeId(1)),
                ballot: Ballot { round: 1, node: NodeId(1) },
                voters: VOTERS.to_vec(),
                standbys: Vec::new(),
                unheeded: Vec::new(),
                configuration: 0,
                chosen: Slot(applied),
                applied: Slot(applied),
                checkpointed: Slot(0),
                fields: 0,
            };
            (node, applied.map(|applied| vec![replica(applied)]).ok_or_else(String::new))
        };
        Shards::merge(VOTERS.into_iter().zip(applied).map(report).collect())
    }

    fn cluster(orders: Vec<Order>) -> ClusterSnapshot {
        let view = ShardView {
            shard: ShardId(1),
            configuration: 0,
            leader: NodeId(1),
            voters: VOTERS.to_vec(),
            quorum: None,
            standbys: Vec::new(),
            fields: 0,
            commands: 0,
            rules: 1,
            buckets: (Bucket(0), Bucket(u16::MAX)),
            frozen: false,
            ended: Vec::new(),
        };
        let mut directory = wire::Directory::default();
        for order in orders {
            directory.apply(Millis(1), order).unwrap();
        }
        ClusterSnapshot {
            directory,
            level: FeatureLevel::NEWEST,
            founded: (1, 3),
            policy: placement::ClusterPolicy::default(),
            up: VOTERS.into(),
            shards: vec![view],
            rates: BTreeMap::new(),
            hot_spots: Vec::new(),
            distances: placement::homes::Distances::default(),
        }
    }

    fn reports() -> BTreeMap<NodeId, NodeReport> {
        VOTERS.map(|node| (node, NodeReport { hears: VOTERS.to_vec(), ..NodeReport::blank(node) })).into()
    }

    fn obstacle(nodes: &[u32], cluster: &ClusterSnapshot, applied: [Option<u64>; 3]) -> String {
        let nodes = nodes.iter().copied().map(NodeId).collect();
        StopCheck::new(nodes, cluster, &reports(), &shards([Some(10); 3]), &shards(applied))
            .obstacle
            .unwrap_or_default()
    }

    #[test]
    fn cut_link_or_bad_disk_among_the_remaining_voters_is_named() {
        let obstacle = |stop, impair: fn(&mut NodeReport)| {
            let (mut reports, shards) = (reports(), shards([Some(10); 3]));
            reports.entry(NodeId(3)).and_modify(impair);
            StopCheck::new([NodeId(stop)].into(), &cluster(Vec::new()), &reports, &shards, &shards).obstacle
        };
        let cut: fn(&mut NodeReport) = |n3| n3.hears = vec![NodeId(1)];
        assert!(obstacle(1, cut).unwrap().ends_with("because n3 does not hear n2"));
        assert_eq!([obstacle(2, cut), obstacle(3, cut)], [None, None]);
        assert!(obstacle(1, |n3| n3.disk = DiskState::Stalled).unwrap().contains("n3 has a stalled disk"));
        assert!(obstacle(1, |n3| n3.disk = DiskState::Full).unwrap().contains("n3 has a full disk"));
        assert_eq!(obstacle(3, |n3| n3.disk = DiskState::Stalled), None);
    }

    #[test]
    fn a_voter_that_is_down_or_behind_does_not_count() {
        let cluster = cluster(Vec::new());
        assert_eq!(obstacle(&[1], &cluster, [Some(12), Some(11), Some(10)]), "");
        assert!(obstacle(&[1], &cluster, [Some(12), Some(11), Some(9)]).contains("n3 has not caught up"));
        assert!(obstacle(&[1], &cluster, [Some(12), Some(11), None]).contains("n3 does not answer"));
        assert_eq!(obstacle(&[3], &cluster, [Some(12), Some(11), None]), "");
        assert!(obstacle(&[4], &cluster, [None; 3]).contains("no node that answers"));
    }

    #[test]
    fn a_reserved_node_and_a_vote_that_moves_onto_a_stopping_node_do_not_count() {
        let restart = |step| Order::Control(Box::new(Control::Restart(step)));
        let reserve = RestartStep::Reserve { id: 7, nodes: [(NodeId(2), Duty::Full)].into(), done: 0 };
        let reserved = cluster(vec![restart(RestartStep::Begin { id: 7, of: 3 }), restart(reserve)]);
        assert!(obstacle(&[1], &reserved, [Some(10); 3]).contains("n2 would stop"));

        let next = Move { shard: ShardId(1), from: NodeId(2), to: NodeId(4), reason: Reason::Uneven };
        let moving = cluster(vec![Order::Moves(vec![next])]);
        assert!(obstacle(&[1, 4], &moving, [Some(10); 3]).contains("n2 is being replaced"));
    }

    #[test]
    fn a_small_write_quorum_needs_more_voters_for_an_election() {
        let mut cluster = cluster(Vec::new());
        cluster.shards[0].quorum = Some(Box::new(QuorumSystem::flexible(VOTERS, 3, 1).unwrap()));
        assert!(obstacle(&[3], &cluster, [Some(10); 3]).contains("no quorum with 2 of 3"));
    }
}
