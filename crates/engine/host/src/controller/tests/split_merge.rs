//! Splits and merges, as the controller plans them.

use super::*;

impl World {
    pub(super) fn at(&self, shard: ShardId) -> usize {
        self.shards.iter().position(|view| view.shard == shard).unwrap()
    }

    /// Splits a shard as its leader would.
    pub(super) fn split(&mut self, shard: ShardId, at: Bucket) {
        let parent = self.at(shard);
        let mut child = self.shards[parent].clone();
        child.shard = ShardId::split_off(at, 0);
        child.buckets.0 = at;
        child.fields /= 2;
        self.shards[parent].fields -= child.fields;
        self.shards[parent].buckets.1 = Bucket(at.0 - 1);
        self.shards.push(child);
    }

    /// Merges a frozen shard into its left neighbour, as their voters would.
    pub(super) fn merge(&mut self, shard: ShardId) {
        let child = self.at(shard);
        let child = self.shards.remove(child);
        let parent = self.shards.iter_mut().find(|view| view.buckets.1.0 + 1 == child.buckets.0.0).unwrap();
        let sorted = |view: &ShardView| view.voters.iter().copied().collect::<BTreeSet<NodeId>>();
        assert_eq!(sorted(parent), sorted(&child), "only shards with the same voters can merge");
        parent.buckets.1 = child.buckets.1;
        parent.ended.push(shard);
    }
}

/// Five nodes and four shards, of which shard 2 is then split. Returns the child shard too.
fn after_a_split() -> (World, ShardId) {
    let (mut world, at) = (World::new(5, 4), Bucket(0x6000));
    let job = world.begin(Task::Split { shard: ShardId(2), at });
    world.pass(3);
    assert_eq!(world.job(job).state, JobState::Done);
    assert_eq!(world.changes, [(ShardId(2), ShardChange::Split(at))]);
    (world, ShardId::split_off(at, 0))
}

#[test]
fn a_child_shard_merges_once_it_has_its_left_neighbours_voters() {
    let (mut world, child) = after_a_split();
    let there = world.at(child);
    world.shards[there].voters = [3, 4, 5].map(NodeId).to_vec();
    world.shards[there].leader = NodeId(4);
    let job = world.begin(Task::Merge(child));
    world.pass(5);
    assert_eq!((world.job(job).state, world.shards.len()), (JobState::Done, 4));
    assert_eq!(world.changes.iter().filter(|(_, change)| *change == ShardChange::Freeze).count(), 1);
}

#[test]
fn a_shard_freezes_only_after_moves_have_finished() {
    let (mut world, child) = after_a_split();
    world.order(Order::Moves(vec![Move { shard: ShardId(2), from: N1, to: NodeId(5), reason: Reason::Asked }]));
    let job = world.begin(Task::Merge(child));
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done);
    let parent = &world.shards[world.at(ShardId(2))];
    assert!(parent.voters.contains(&NodeId(5)) && parent.buckets.1 == Bucket(0x7fff));
}

/// A shard without a leader may have replicas there, and a split makes up for it in the number of shards.
#[test]
fn a_removal_does_not_end_while_a_shard_is_missing() {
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
    let (mut world, child) = after_a_split();
    let (parent, at) = (world.at(ShardId(2)), world.at(child));
    (world.shards[parent].voters, world.shards[parent].leader) = ([1, 2, 3].map(NodeId).to_vec(), N1);
    (world.shards[at].voters, world.shards[at].leader) = ([1, 2, 4].map(NodeId).to_vec(), N1);
    for view in &mut world.shards {
        view.leader = if view.leader == N3 { view.voters[0] } else { view.leader };
    }
    world.up.retain(|node| *node != 3);
    world.pass(4);
    world.changes.clear();
    let job = world.begin(Task::Merge(child));
    world.pass(3);
    assert!(!world.changes.iter().any(|(_, change)| *change == ShardChange::Members(Change::Add(N3))));
    world.pass(60);
    assert_eq!(world.job(job).state, JobState::Done);
}

#[test]
fn a_drain_waits_for_the_first_report_of_a_child_shard_for_five_seconds() {
    let drain = DirectoryAsk::Begin(Task::Drain(N1));
    let waits = |world: &World| world.controller.awaits_new_shard(world.now, &drain);

    for elects_a_leader in [true, false] {
        let mut world = World::new(5, 4);
        world.split(ShardId(2), Bucket(0x6000));
        let child = world.shards.pop().unwrap();
        world.pass(1);
        assert!(waits(&world));
        assert!(!world.controller.awaits_new_shard(world.now, &DirectoryAsk::Jobs));

        world.shards.extend(elects_a_leader.then_some(child));
        world.pass(if elects_a_leader { 1 } else { 5 });
        assert!(!waits(&world));
        assert_eq!(world.ask(drain.clone()).is_ok(), elects_a_leader);
    }
}
