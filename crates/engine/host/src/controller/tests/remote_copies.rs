//! No remote copy goes before its successor has caught up.

use super::zones::ZONED;
use super::*;

const N4: NodeId = NodeId(4);
const N5: NodeId = NodeId(5);

/// A world whose voters are n1 to n3 in VA, and whose remote copies are on n4 and n5 in IR. The second shard has its copy on n4.
fn two_regions() -> World {
    let mut world = World::new(5, 8);
    world.regions = vec!["VA", "VA", "VA", "IR", "IR"];
    world.rtt = [(("VA", "IR"), 100)].into();
    world.pass(1);
    world.apply_policy("[[policies]]\nhomes = { VA = 1 }\nsurvive = 'zone'");
    world.shards[1].standbys = vec![N4];
    world.order(Order::MarkStandbys(vec![(placement::directory::StandbyMark { founder: ShardId(2), node: N4 }, true)]));
    world
}

#[test]
fn a_drain_waits_for_a_node_to_take_the_copy_and_then_for_that_copy_to_catch_up() {
    let mut world = two_regions();
    world.up.retain(|node| *node != 5);
    world.pass(4);
    assert!(world.ask(DirectoryAsk::Begin(Task::Remove(N4))).is_err_and(|why| why.contains("last copy")));
    let job = world.begin(Task::Drain(N4));
    world.pass(100);
    assert_eq!(world.shards[1].standbys, [N4]);
    assert!(world.job(job).reason.contains("last copy"), "{:?}", world.job(job));

    world.up.push(5);
    world.lagging = vec![N5];
    world.pass(100);
    assert_eq!(world.shards[1].standbys, [N4, N5]);

    world.lagging.clear();
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done);
}

#[test]
fn a_copy_whose_node_dies_gets_a_successor_long_before_a_voter_would() {
    let mut world = two_regions();
    world.up.retain(|node| *node != 4);
    world.pass(5);
    assert!(world.controller.risks().without_remote_copy > 0);

    world.pass(20);
    assert!(world.shards.iter().all(|view| view.standbys.contains(&N5)));
    assert_eq!(world.controller.risks().without_remote_copy, 0);
}

#[test]
fn the_last_copy_on_a_lost_node_stays_until_an_operator_removes_the_node() {
    let mut world = two_regions();
    world.up.truncate(3);
    world.pass(100);
    assert_eq!(world.shards[1].standbys, [N4]);

    let job = world.begin(Task::Remove(N4));
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done);
}

#[test]
fn the_last_voter_abroad_keeps_its_replica_when_the_voters_gather() {
    let mut world = World::zoned(9, 3, &ZONED.replace("zone", "region"));
    let before = world.shards.clone();
    world.lagging = (1..=9).map(NodeId).collect();
    world.controller.set_policy(ClusterPolicy::parse("policy", ZONED, 8).unwrap());
    world.changes.clear();
    world.pass(120);

    for (view, before) in world.shards.iter().zip(before).skip(1) {
        let was_added = |node| world.changes.contains(&(view.shard, Change::Add(node).into()));
        assert!(view.standbys.iter().any(|node| before.voters.contains(node) && !was_added(*node)), "{view:?}");
    }
}

#[test]
fn a_cancelled_move_to_the_remote_copy_leaves_it_in_place() {
    let mut world = two_regions();
    world.changes.clear();
    world.order(Order::Moves(vec![Move { shard: ShardId(2), from: N1, to: N4, reason: Reason::Drained }]));
    world.pass(5);
    assert_eq!(world.changes, []);
    assert!(world.directory.moves().is_empty());
}

#[test]
fn a_merge_waits_until_the_remote_copy_of_the_parent_has_the_child() {
    let mut world = two_regions();
    let at = Bucket(world.shards[1].buckets.0.0 + 100);
    world.split(ShardId(2), at);
    let child = world.shards.iter_mut().find(|view| view.buckets.0 == at).unwrap();
    child.standbys = vec![N5];
    let task = Task::Merge(child.shard);
    world.lagging = vec![N4];
    world.pass(1);

    let job = world.begin(task);
    world.pass(10);
    assert_eq!(world.job(job).state, JobState::Running);
    world.lagging.clear();
    world.pass(10);
    assert_eq!(world.job(job).state, JobState::Done);
}
