//! Splits and merges, as the controller plans them.

use super::*;

impl World {
    fn at(&self, shard: ShardId) -> usize {
        self.shards.iter().position(|view| view.shard == shard).unwrap()
    }

    /// Splits a shard as its leader would.
    pub(super) fn split(&mut self, shard: ShardId, at: Bucket) {
        let whole = self.at(shard);
        let mut half = self.shards[whole].clone();
        half.shard = ShardId::split_off(at, 0);
        half.buckets.0 = at;
        self.shards[whole].buckets.1 = Bucket(at.0 - 1);
        self.shards.push(half);
    }

    /// Makes a frozen shard a part of the one before it, as their voters would.
    pub(super) fn merge(&mut self, shard: ShardId) {
        let half = self.at(shard);
        let half = self.shards.remove(half);
        let whole = self.shards.iter_mut().find(|view| view.buckets.1.0 + 1 == half.buckets.0.0).unwrap();
        let sorted = |view: &ShardView| view.voters.iter().copied().collect::<BTreeSet<NodeId>>();
        assert_eq!(sorted(whole), sorted(&half), "only shards with the same voters can merge");
        whole.buckets.1 = half.buckets.1;
        whole.ended.push(shard);
    }
}

#[test]
fn a_shard_is_split_once_and_merged_after_it_has_the_voters_of_the_one_before_it() {
    let mut world = World::new(5, 4);
    let at = Bucket(0x6000);
    let job = world.begin(Task::Split { shard: ShardId(2), at });
    world.pass(3);
    assert_eq!(world.job(job).state, JobState::Done);
    assert_eq!(world.changes, [(ShardId(2), ShardChange::Split(at))]);
    let half = ShardId::split_off(at, 0);
    let there = world.at(half);
    world.shards[there].voters = [3, 4, 5].map(NodeId).to_vec();
    world.shards[there].leader = NodeId(4);
    let job = world.begin(Task::Merge(half));
    world.pass(5);
    assert_eq!((world.job(job).state, world.shards.len()), (JobState::Done, 4));
    assert_eq!(world.changes.iter().filter(|(_, change)| *change == ShardChange::Freeze).count(), 1);
}

#[test]
fn a_shard_freezes_only_after_a_replica_that_is_on_its_way_has_arrived() {
    let mut world = World::new(5, 4);
    let at = Bucket(0x6000);
    world.begin(Task::Split { shard: ShardId(2), at });
    world.pass(3);
    let half = ShardId::split_off(at, 0);
    world.order(Order::Moves(vec![Move { shard: ShardId(2), from: NodeId(1), to: NodeId(5), reason: Reason::Asked }]));
    let job = world.begin(Task::Merge(half));
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done);
    let whole = &world.shards[world.at(ShardId(2))];
    assert!(whole.voters.contains(&NodeId(5)) && whole.buckets.1 == Bucket(0x7fff));
}

/// A shard without a leader may have replicas there, and a split makes up for it in the number of shards.
#[test]
fn a_node_is_not_let_go_while_a_shard_is_missing() {
    let mut world = World::new(4, 4);
    let missing = world.shards.pop().unwrap();
    world.split(ShardId(2), Bucket(0x6000));
    world.pass(3);
    world.up.pop();
    let job = world.order(Order::Begin { task: Task::Remove(NodeId(4)), of: 1 }).unwrap();
    world.pass(5);
    assert_ne!(world.job(job).state, JobState::Done);
    world.shards.push(missing);
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done);
}

#[test]
fn a_merge_waits_until_a_lost_voter_is_replaced() {
    let mut world = World::new(5, 4);
    let at = Bucket(0x6000);
    world.begin(Task::Split { shard: ShardId(2), at });
    world.pass(3);
    let (whole, half) = (world.at(ShardId(2)), world.at(ShardId::split_off(at, 0)));
    (world.shards[whole].voters, world.shards[whole].leader) = ([1, 2, 3].map(NodeId).to_vec(), NodeId(1));
    (world.shards[half].voters, world.shards[half].leader) = ([1, 2, 4].map(NodeId).to_vec(), NodeId(1));
    for view in &mut world.shards {
        view.leader = if view.leader == NodeId(3) { view.voters[0] } else { view.leader };
    }
    world.up.retain(|node| *node != 3);
    world.pass(4);
    world.changes.clear();
    let job = world.begin(Task::Merge(ShardId::split_off(at, 0)));
    world.pass(3);
    assert!(!world.changes.iter().any(|(_, change)| *change == ShardChange::Members(Change::Add(NodeId(3)))));
    world.pass(60);
    assert_eq!(world.job(job).state, JobState::Done);
}
