//! Which shards are split by the policy's limits for fields, and when. The simulator's scenarios cover the limit for commands.

use super::*;
use wire::splits::SplitState;

impl World {
    pub(super) fn answer_profile(&mut self, shard: ShardId, load: Load) {
        let ShardView { buckets: buckets @ (first, last), fields, .. } = self.shards[self.at(shard)];
        let mut loads = vec![0; usize::from(last.0 - first.0) + 1];
        let hot = self.hot.filter(|hot| (first..=last).contains(hot));
        loads[usize::from(hot.unwrap_or(first).0 - first.0)] += fields / 2;
        loads[usize::from(hot.unwrap_or(last).0 - first.0)] += fields - fields / 2;
        self.controller.handle_profile(self.now, shard, load, LoadProfile::new(buckets, &loads));
    }

    /// Four shards of ten fields, with a limit of 100.
    fn limited(nodes: u32) -> Self {
        let mut world = Self::new(nodes, 4);
        world.controller = Controller::new(N1, (4, 3));
        world
            .controller
            .set_policy(ClusterPolicy::parse("policy", "[[policies]]\nsplit_above_fields = 100", 4).unwrap());
        world.pass(20);
        world
    }

    fn split_state(&self, shard: u32) -> SplitState {
        self.why(shard).layout.unwrap().splits.state
    }
}

#[test]
fn nothing_is_split_unless_the_policy_names_a_limit() {
    let mut world = World::new(3, 4);
    world.shards[1].fields = 100_000_000;
    world.pass(60);
    assert_eq!((world.shards.len(), world.split_state(2)), (4, SplitState::Off));
}

#[test]
fn a_large_shard_is_split_until_its_parts_are_within_the_limit_and_each_part_says_why() {
    let mut world = World::limited(3);
    world.shards[1].fields = 400;
    world.pass(30);
    assert_eq!(world.shards.iter().map(|view| view.fields).collect::<Vec<_>>(), [10, 100, 10, 10, 100, 100, 100]);
    assert_eq!(world.split_state(2), SplitState::WithinLimits);

    let measured =
        |shard| world.why(shard).layout.unwrap().splits.past.iter().map(|it| it.decision.measured).collect::<Vec<_>>();
    assert_eq!([2, world.shards[4].shard.0, 3].map(measured), [vec![200, 400], vec![200, 400], vec![]]);

    let refused = world.ask(DirectoryAsk::Begin(Task::Merge(world.shards[4].shard))).unwrap_err();
    assert!(refused.contains("200 fields, and split_above_fields = 100"), "{refused}");
}

#[test]
fn a_node_splits_one_shard_at_a_time_and_the_largest_first() {
    let mut world = World::limited(3);
    (world.shards[1].fields, world.shards[2].fields) = (150, 190);
    world.changes.clear();
    world.pass(2);
    assert!(matches!(world.changes[..], [(ShardId(3), ShardChange::Split(_))]), "{:?}", world.changes);

    world.pass(3);
    assert_eq!(world.shards.len(), 6);
}

#[test]
fn a_hot_bucket_is_named_and_its_shard_stays_whole() {
    let mut world = World::limited(3);
    (world.shards[1].fields, world.hot) = (400, Some(Bucket(0x5000)));
    world.pass(200);

    let [spot] = *world.controller.hot_spots() else { panic!("{:?}", world.controller.hot_spots()) };
    assert_eq!((world.shards.len(), world.split_state(2)), (4, SplitState::Indivisible(spot)));
    assert_eq!(spot.to_string(), "bucket 20480 has 400 of the 400 fields of shard 2, so no split can help");

    world.hot = None;
    world.pass(40);
    assert_eq!((world.shards.len(), world.controller.hot_spots()), (7, &[][..]));
}

#[test]
fn a_split_waits_while_a_voter_is_drained_restarted_and_undrained_for_an_upgrade() {
    let mut world = World::limited(3);
    let waits = |world: &mut World, why: &str| {
        world.pass(5);
        assert_eq!(world.split_state(2), SplitState::Waiting(Load::Fields, format!("its voter n3 {why}")));
    };
    world.begin(Task::DrainLeaders(N3));
    world.shards[1].fields = 200;
    waits(&mut world, "is drained");

    world.up.pop();
    world.pass(5);
    world.order(Order::Undrain(N3));
    waits(&mut world, "is silent");

    world.up.push(3);
    waits(&mut world, "has just come back");
    world.pass(10);
    assert_eq!(world.shards.len(), 5);
}

#[test]
fn a_split_that_comes_due_during_a_drain_follows_the_move() {
    let mut world = World::limited(4);
    let voter = world.shards[1].voters[0];
    let job = world.begin(Task::Drain(voter));
    world.shards[1].fields = 200;
    world.changes.clear();
    world.pass(20);

    assert_eq!((world.job(job).state, world.shards.len(), world.held(voter.0)), (JobState::Done, 5, 0));
    let moved = |(shard, change): &(ShardId, ShardChange)| {
        shard.begins().is_some() && matches!(change, ShardChange::Members(Change::Replace { old, .. }) if *old == voter)
    };
    assert!(!world.changes.iter().any(moved), "the child never had that voter");
}

#[test]
fn only_the_shards_that_the_policy_has_split_off_merge_again_and_only_well_below_the_limit() {
    let mut world = World::limited(3);
    world.shards[1].fields = 150;
    world.begin(Task::Split { shard: ShardId(4), at: Bucket(60_000) });
    world.pass(30);
    assert_eq!(world.shards.len(), 6);

    (world.shards[1].fields, world.shards[5].fields) = (30, 21);
    world.pass(700);
    assert_eq!(world.shards.len(), 6, "together they have more than half of the limit");

    world.shards[1].fields = 29;
    world.pass(590);
    assert_eq!(world.shards.len(), 6);
    world.pass(30);
    assert_eq!(
        world.shards.iter().map(|view| view.buckets.0.0).collect::<Vec<_>>(),
        [0, 16_384, 32_768, 49_152, 60_000]
    );
}

#[test]
fn a_filling_journal_splits_its_shard_only_where_the_policy_has_limits() {
    for (mut world, shards) in [(World::limited(3), 5), (World::new(3, 4), 4)] {
        world.balancing.journals = [(ShardId(2), placement::splits::JOURNAL_LIMIT + 1)].into();
        world.pass(2);
        world.balancing.journals.clear();
        world.pass(10);
        assert_eq!(world.shards.len(), shards);
    }
}
