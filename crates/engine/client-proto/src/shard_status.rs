//! The status of shards, assembled from their replicas' reports.

use paxos::{Ballot, NodeId, Slot};
use placement::ShardId;
use std::collections::BTreeMap;
use wire::ReplicaReport;
use world::Bucket;

/// The status of one shard, as put together from its replicas' reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardStatus {
    /// The shard.
    pub shard: ShardId,
    /// The shard's first and last bucket.
    pub buckets: (u16, u16),
    /// The leader, according to the replica with the highest ballot among those that know one.
    pub leader: Option<NodeId>,
    /// The highest ballot that any replica has promised.
    pub ballot: Ballot,
    /// Its voters.
    pub voters: Vec<NodeId>,
    /// Its standbys, which receive everything but do not vote.
    pub standbys: Vec<NodeId>,
    /// The highest slot up to which any replica knows the log to be chosen.
    pub chosen: Slot,
    /// The number of fields on its land that have an owner, according to the replica that has applied most.
    pub fields: u64,
    /// The replicas' reports, by node.
    pub replicas: BTreeMap<NodeId, ReplicaReport>,
}

/// All shards that any node has reported.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shards {
    /// The shards, ordered by id.
    pub shards: Vec<ShardStatus>,
    /// The nodes that did not answer, and why.
    pub missing: BTreeMap<NodeId, String>,
}

impl Shards {
    /// Combines the replicas' reports.
    pub fn merge(reports: Vec<(NodeId, Result<Vec<ReplicaReport>, String>)>) -> Self {
        let mut shards: BTreeMap<ShardId, BTreeMap<NodeId, ReplicaReport>> = BTreeMap::new();
        let mut missing = BTreeMap::new();
        for (node, answer) in reports {
            match answer {
                Ok(replicas) => {
                    for replica in replicas {
                        shards.entry(replica.shard).or_default().insert(node, replica);
                    }
                }
                Err(why) => _ = missing.insert(node, why),
            }
        }
        let shards = shards.into_iter().filter_map(|(shard, replicas)| {
            let newest = replicas.values().max_by_key(|replica| replica.applied)?;
            let members = replicas.values().max_by_key(|replica| replica.configuration)?;
            let knows = replicas.values().filter(|replica| replica.leader.is_some());
            Some(ShardStatus {
                shard,
                buckets: newest.buckets,
                leader: knows.max_by_key(|replica| replica.ballot).and_then(|replica| replica.leader),
                ballot: replicas.values().map(|replica| replica.ballot).max()?,
                voters: members.voters.clone(),
                standbys: members.standbys.clone(),
                chosen: replicas.values().map(|replica| replica.chosen).max()?,
                fields: newest.fields,
                replicas: replicas.clone(),
            })
        });
        Self { shards: shards.collect(), missing }
    }

    /// How many of the world's buckets are in none of the shards, because no node that has them answers.
    pub fn unseen(&self) -> u32 {
        // While a shard splits, some replicas already report parent and child.
        Bucket::outside(self.shards.iter().map(|shard| shard.buckets))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn land_that_no_node_has_reported_is_counted_once() {
        let shard = |buckets| ShardStatus {
            shard: ShardId(1),
            buckets,
            leader: None,
            ballot: Ballot { round: 1, node: NodeId(1) },
            voters: vec![],
            standbys: vec![],
            chosen: Slot(0),
            fields: 0,
            replicas: BTreeMap::new(),
        };
        let unseen = |buckets: &[(u16, u16)]| {
            Shards { shards: buckets.iter().copied().map(shard).collect(), missing: BTreeMap::new() }.unseen()
        };
        let last = u16::try_from(Bucket::COUNT - 1).unwrap();
        assert_eq!(unseen(&[(0, last)]), 0);
        assert_eq!(unseen(&[(10, last), (0, 4)]), 5);
        assert_eq!(unseen(&[(0, 99), (0, 49), (50, 99), (100, last - 1)]), 1, "a shard and its halves");
        assert_eq!(unseen(&[]), Bucket::COUNT);
    }

    #[test]
    fn a_shard_is_led_by_whom_the_highest_ballot_says_and_holds_what_the_most_advanced_replica_says() {
        let replica = |leader: Option<u32>, round, applied, fields| ReplicaReport {
            shard: ShardId(3),
            buckets: (0, 9),
            leader: leader.map(NodeId),
            ballot: Ballot { round, node: NodeId(1) },
            voters: vec![NodeId(1), NodeId(2)],
            standbys: vec![NodeId(4)],
            unheeded: vec![],
            configuration: 1,
            chosen: Slot(applied + 1),
            applied: Slot(applied),
            checkpointed: Slot(0),
            fields,
        };
        let merged = Shards::merge(vec![
            (NodeId(1), Ok(vec![replica(Some(1), 4, 9, 90)])),
            (NodeId(2), Ok(vec![replica(Some(2), 5, 8, 80)])),
            (NodeId(3), Ok(vec![replica(None, 6, 7, 70)])),
            (NodeId(4), Err("down".into())),
        ]);
        assert_eq!(merged.missing, BTreeMap::from([(NodeId(4), "down".to_owned())]));
        let [shard] = &merged.shards[..] else { panic!("{merged:?}") };
        assert_eq!((shard.leader, shard.ballot.round), (Some(NodeId(2)), 6));
        assert_eq!((shard.chosen, shard.fields, shard.replicas.len()), (Slot(10), 90, 3));
    }
}
