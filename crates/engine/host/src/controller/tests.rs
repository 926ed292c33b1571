//! The controller alone, with synthetic status reports.

mod auto_split;
mod controls;
mod rehearsals;
mod remote_copies;
mod residency;
mod split_merge;
mod zones;

use super::*;
use crate::tests::{N1, N2, N3, SECOND};
use placement::directory::{Job, Move, Reason, Task};
use placement::policy::PolicyEntry;
use placement::{JobId, Location, PolicyBook, QuorumPolicy, Survive};
use primitives::Bucket;
use wire::peer::{BalancingReport, ShardLoad, StandbyReport};
use wire::{Change, DirectoryAnswer, DirectoryAsk, JobReport, JobState, PlacementReport};

/// A directory, its controller, and the shards as their leaders would report them.
struct World {
    directory: Directory,
    controller: Controller,
    now: Mono,
    shards: Vec<ShardView>,
    up: Vec<u32>,
    /// When an operator last placed something by hand.
    by_hand: Millis,
    /// What every node reports of pins and journals.
    balancing: BalancingReport,
    /// The changes that were ordered last.
    changes: Vec<(ShardId, ShardChange)>,
    /// The regions, assigned to the nodes in turn, and the round trips between them in milliseconds.
    regions: Vec<&'static str>,
    rtt: BTreeMap<(&'static str, &'static str), u64>,
    /// How often a second each region writes to every shard.
    writes: Vec<(u32, u32)>,
    /// The weak reads in each poll.
    reads: Vec<ShardLoad>,
    /// The zones of the nodes that name one.
    zones: BTreeMap<u32, String>,
    /// The one bucket that has all load of its shard.
    hot: Option<Bucket>,
    /// The nodes whose standbys do not catch up.
    lagging: Vec<NodeId>,
}

/// A new controller that replaces nodes after a minute, with this policy for shard 1.
fn controller(policy: Option<PolicyEntry>) -> Controller {
    let policies = policy.into_iter().map(|policy| PolicyEntry { shards: Some((1, 1)), ..policy }).collect();
    let mut controller = Controller::new(N1, (1, 3));
    controller.set_policy(ClusterPolicy {
        book: Some(PolicyBook { policies, ..PolicyBook::default() }),
        replace_after_s: Some(60),
        ..ClusterPolicy::default()
    });
    controller
}

/// Where the `nth` of so many shards ends, and the next one begins.
fn bucket(nth: u32, shards: u32) -> Bucket {
    Bucket(u16::try_from(Bucket::COUNT * nth / shards % Bucket::COUNT).unwrap())
}

impl World {
    fn new(nodes: u32, shards: u32) -> Self {
        let shard = |nth: u32| ShardView {
            shard: ShardId(nth),
            configuration: 0,
            leader: NodeId(nth % 3 + 1),
            voters: vec![N1, N2, N3],
            quorum: None,
            standbys: Vec::new(),
            fields: 10,
            commands: 0,
            rules: 1,
            buckets: (bucket(nth - 1, shards), Bucket(bucket(nth, shards).0.wrapping_sub(1))),
            frozen: false,
            ended: Vec::new(),
        };
        let mut world = Self {
            directory: Directory::default(),
            controller: controller(None),
            now: Mono(0),
            shards: (1..=shards).map(shard).collect(),
            up: (1..=nodes).collect(),
            by_hand: Millis(0),
            balancing: BalancingReport::default(),
            changes: Vec::new(),
            regions: vec![""],
            rtt: BTreeMap::new(),
            writes: Vec::new(),
            reads: Vec::new(),
            zones: BTreeMap::new(),
            hot: None,
            lagging: Vec::new(),
        };
        world.pass(2);
        world
    }

    fn order(&mut self, order: Order) -> Option<JobId> {
        self.directory.apply(Millis(self.now.0 / 1_000), order).unwrap()
    }

    fn begin(&mut self, task: Task) -> JobId {
        let Ok(Reply::Propose(order)) = self.ask(DirectoryAsk::Begin(task)) else { panic!("{task:?} is refused") };
        self.order(order).unwrap()
    }

    fn ask(&self, ask: DirectoryAsk) -> Result<Reply, String> {
        self.controller
            .ask(self.now, &self.directory, self.shards.len(), ask, |_| unreachable!("no test asks for the policy"))
    }

    fn why(&self, shard: u32) -> PlacementReport {
        let reply = self.ask(DirectoryAsk::Why(ShardId(shard)));
        let Ok(Reply::Answer(DirectoryAnswer::Why(why))) = reply else { panic!("{reply:?}") };
        why
    }

    fn job(&self, id: JobId) -> JobReport {
        let Ok(Reply::Answer(DirectoryAnswer::Jobs(jobs))) = self.ask(DirectoryAsk::Jobs) else { panic!("no jobs") };
        jobs.into_iter().find(|job| job.id == id).unwrap()
    }

    /// Runs four polls per second; every change takes effect at once.
    fn pass(&mut self, seconds: u64) {
        for _ in 0..4 * seconds {
            self.now = self.now.plus(SECOND / 4);
            self.controller.begin_poll(self.now, self.up.iter().copied().map(NodeId));
            for &node in &self.up {
                let node = NodeId(node);
                let holds = |view: &&ShardView| view.voters.contains(&node) || view.standbys.contains(&node);
                let region = self.region(node).to_owned();
                let zone = self.zones.get(&node.0).cloned().unwrap_or_default();
                let location = Location { quic: format!("{node}:1"), region, zone, ..Location::default() };
                let report = StatusReport {
                    location,
                    roster: u64::MAX,
                    in_doubt: false,
                    cheers: None,
                    balancing: Some(self.balancing.clone()),
                    standbys: Some(StandbyReport {
                        lagging: self.shards.iter().map(|view| (view.shard, self.lagging.clone())).collect(),
                        leaderless: Vec::new(),
                    }),
                    by_hand: self.by_hand,
                    replicas: u32::try_from(self.shards.iter().filter(holds).count()).unwrap(),
                    leads: self.shards.iter().filter(|view| view.leader == node).cloned().collect(),
                    round_trips: self.round_trips(node),
                    demand: self.demand(node),
                    ages: Vec::new(),
                    wallets: BTreeMap::new(),
                };
                self.controller.handle_report(self.now, node, report);
            }
            let moving: Vec<ShardId> = self.directory.moves().keys().copied().collect();
            for action in self.controller.step(self.now, &self.directory) {
                match action {
                    Action::Order(order) => {
                        let begins = |shard| matches!(&order, Order::Moves(begun) if begun.iter().any(|begun| begun.shard == shard));
                        assert!(!moving.iter().any(|shard| begins(*shard)), "{order:?} while {moving:?} are listed");
                        self.order(order);
                        self.controller.note_ordered();
                    }
                    Action::Change { leader, shard, configuration, change } => {
                        let view = self.shards.iter_mut().find(|view| view.shard == shard).unwrap();
                        assert_eq!((leader, configuration), (view.leader, view.configuration));
                        self.changes.push((shard, change.clone()));
                        match change {
                            ShardChange::Split(at) => self.split(shard, at),
                            ShardChange::Freeze => self.merge(shard),
                            change => apply(view, change),
                        }
                    }
                    Action::SendRoster(..) => {}
                    Action::AskProfile { shard, load, .. } => self.answer_profile(shard, load),
                }
            }
        }
    }

    fn region(&self, node: NodeId) -> &'static str {
        self.regions[(node.0 as usize - 1) % self.regions.len()]
    }

    fn round_trips(&self, node: NodeId) -> Vec<(String, u64)> {
        let here = self.region(node);
        let far = |(&(a, b), ms): (&(&'static str, &'static str), &u64)| {
            let other = if a == here { b } else { a };
            (a == here || b == here).then(|| (other.to_owned(), ms * 1_000))
        };
        self.rtt.iter().filter_map(far).collect()
    }

    /// The requests that a leader gets in a quarter of a second.
    fn demand(&self, node: NodeId) -> Vec<ShardLoad> {
        let led = self.shards.iter().filter(|view| view.leader == node);
        let load = |shard, &(near, writes): &(u32, u32)| ShardLoad {
            shard,
            near: NodeId(near),
            decisions: writes / 4,
            looks: 0,
        };
        let reads = self.reads.iter().copied().filter(|load| load.near == node);
        led.flat_map(|view| self.writes.iter().map(move |writes| load(view.shard, writes))).chain(reads).collect()
    }

    fn held(&self, node: u32) -> usize {
        self.shards.iter().filter(|view| view.voters.contains(&NodeId(node))).count()
    }

    fn led(&self, node: u32) -> usize {
        self.shards.iter().filter(|view| view.leader == NodeId(node)).count()
    }
}

/// Applies a change that the shard's leader would accept.
fn apply(view: &mut ShardView, change: ShardChange) {
    let is_valid = match &change {
        ShardChange::Quorum(quorum) => quorum.voters() == view.voters,
        ShardChange::Members(Change::Lead(to)) => view.voters.contains(to),
        ShardChange::Members(Change::Replace { old, new }) => view.standbys.contains(new) && view.leader != *old,
        ShardChange::Demote { old, new } => new.is_none_or(|new| view.standbys.contains(&new)) && view.leader != *old,
        ShardChange::Members(_) => true,
        ShardChange::Split(_) | ShardChange::Freeze => false,
    };
    assert!(is_valid, "{view:?}: {change:?}");
    rehearsal::model::reconfigure(view, change);
}

#[test]
fn a_drained_node_is_emptied_and_its_job_ends() {
    let mut world = World::new(4, 32);
    let job = world.begin(Task::Drain(N1));
    assert_eq!((world.job(job).done, world.job(job).of), (0, 32));
    world.pass(8);
    assert_eq!((world.held(1), world.led(1), world.held(4)), (0, 0, 32));
    assert!(world.shards.iter().all(|view| view.voters.len() == 3 && view.standbys.is_empty()));
    assert_eq!((world.job(job).state, world.job(job).done), (JobState::Done, 32));
    assert_eq!(world.why(7).past[0].what.reason, Reason::Drained);
}

#[test]
fn a_removed_node_loses_its_standbys_and_replicas_added_during_the_removal() {
    let mut world = World::new(5, 8);
    world.shards[2].standbys.push(NodeId(5));
    let job = world.begin(Task::Remove(NodeId(5)));
    world.pass(5);
    assert_eq!(world.job(job).state, JobState::Done, "{}", world.job(job).reason);
    assert!(world.shards[2].standbys.is_empty());
    world.shards[3].standbys.push(NodeId(5));
    world.shards[4].voters[0] = NodeId(5);
    world.up.retain(|node| *node != 5);
    world.pass(15);
    assert!(world.shards[3].standbys.is_empty());
    assert_eq!((world.held(5), world.shards[4].voters.len()), (0, 3));
}

#[test]
fn a_manual_move_is_validated_made_once_and_kept() {
    let mut world = World::new(5, 10);
    world.pass(1);
    let moves = |from, to| DirectoryAsk::Move(ShardId(3), NodeId(from), NodeId(to));
    let votes = |world: &World, node| world.shards[2].voters.contains(&NodeId(node));
    let from = (1..=5).find(|node| votes(&world, *node)).unwrap();
    let to = (1..=5).find(|node| !votes(&world, *node)).unwrap();
    for (wrong, says) in [
        (moves(to, 5), "does not vote"),
        (moves(from, from), "votes in shard 3 already"),
        (moves(from, 9), "no node n9"),
        (DirectoryAsk::Move(ShardId(99), NodeId(from), NodeId(to)), "no shard 99"),
    ] {
        let refused = world.ask(wrong).unwrap_err();
        assert!(refused.contains(says), "{refused}");
    }
    let Ok(Reply::Propose(order)) = world.ask(moves(from, to)) else { panic!("it is possible") };
    world.order(order);
    let refused = world.ask(moves(from, 5)).unwrap_err();
    assert!(refused.contains("on its way"), "{refused}");
    let nothing = Ok(Reply::Propose(Order::Moves(Vec::new())));
    assert_eq!(world.ask(moves(from, to)), nothing, "the order arrives twice");
    world.pass(30);
    assert_eq!(world.ask(moves(from, to)), nothing, "or late");
    assert!(votes(&world, to) && !votes(&world, from), "{:?}", world.shards[2]);
    assert_eq!(world.why(3).past.last().unwrap().what.reason, Reason::Asked);
}

#[test]
fn the_view_bridges_a_handover_but_drops_leaderless_shards() {
    let mut world = World::new(4, 12);
    let drain = DirectoryAsk::Begin(Task::Drain(N1));
    world.controller.handle_report(world.now, N2, StatusReport::default());
    assert!(world.ask(drain.clone()).is_ok(), "the next leaders have yet to report");
    for _ in 0..12 {
        world.now = world.now.plus(SECOND / 4);
        for node in [1, 2, 3, 4].map(NodeId) {
            let view = |view: &&ShardView| view.leader == node && node != N2;
            let leads = world.shards.iter().filter(view).cloned().collect();
            world.controller.handle_report(world.now, node, StatusReport { leads, ..StatusReport::default() });
        }
        world.controller.step(world.now, &world.directory);
    }
    assert!(world.ask(drain).unwrap_err().contains("no leader"));
}

#[test]
fn a_node_that_may_not_lead_keeps_its_replicas() {
    let mut world = World::new(3, 30);
    let job = world.begin(Task::DrainLeaders(N2));
    world.pass(2);
    assert_eq!((world.held(2), world.led(2)), (30, 0));
    assert_eq!(world.job(job).state, JobState::Done);
    world.order(Order::Undrain(N2));
    world.pass(15);
    assert!((8..=12).contains(&world.led(2)), "{} of 30 after it may lead again", world.led(2));
}

#[test]
fn all_voters_of_a_shard_can_be_drained_at_once() {
    let mut world = World::new(6, 12);
    let jobs = [1, 2, 3].map(|node| world.begin(Task::Drain(NodeId(node))));
    world.pass(30);
    assert_eq!([1, 2, 3, 4, 5, 6].map(|node| world.held(node)), [0, 0, 0, 12, 12, 12]);
    assert!(jobs.into_iter().all(|job| world.job(job).state == JobState::Done));
}

#[test]
fn an_undrained_node_keeps_the_replicas_that_were_about_to_move() {
    let mut world = World::new(4, 32);
    let job = world.begin(Task::Drain(N1));
    while world.directory.moves().is_empty() {
        world.pass(1);
    }
    world.order(Order::Pause(job, true));
    let held = world.held(1);
    world.order(Order::Undrain(N1));
    world.changes.clear();
    world.pass(5);
    assert!(world.held(1) >= held && world.directory.moves().is_empty(), "{} of {held}", world.held(1));
    assert!(world.shards.iter().all(|view| view.standbys.is_empty()), "{:?}", world.changes);
}

#[test]
fn a_lost_node_is_replaced_although_a_drain_is_paused_and_its_standbys_go_too() {
    let mut world = World::new(6, 8);
    world.shards.iter_mut().for_each(|view| view.fields = 1_000_000);
    world.shards[0].standbys.push(N3);
    world.shards[0].voters[2] = NodeId(6);
    let job = world.begin(Task::Drain(N1));
    while world.directory.moves().is_empty() {
        world.pass(1);
    }
    world.order(Order::Pause(job, true));
    world.up.retain(|node| *node != 3);
    for view in &mut world.shards {
        view.leader = if view.leader == N3 { N2 } else { view.leader };
    }
    world.pass(100);
    assert_eq!((world.held(3), &world.shards[0].standbys[..]), (0, &[][..]));
    assert!(world.held(1) > 0, "that waits for the operator");
    let replaced = |(id, job): (&JobId, &Job)| (job.task == Task::Replace(N3)).then_some(*id);
    let replaced = world.directory.jobs().iter().find_map(replaced).expect("it began by itself");
    assert_eq!(world.job(replaced).state, JobState::Done);
}

#[test]
fn a_removal_is_retried_until_the_directory_lists_the_successor() {
    let mut world = World::new(3, 4);
    let remove = DirectoryAsk::Begin(Task::Remove(N3));
    let reachable = [N2, N3, NodeId(4)].into();
    assert!(world.ask(remove.clone()).is_err());
    assert!(requests::awaits_listing(&world.directory, &reachable, &remove));
    assert!(!requests::awaits_listing(&world.directory, &[N2, N3].into(), &remove), "there is no successor");

    world.up.push(4);
    world.pass(1);
    assert!(!requests::awaits_listing(&world.directory, &reachable, &remove));
    assert!(world.ask(remove).is_ok());
}

#[test]
fn a_new_controller_defers_requests_until_every_shard_has_reported() {
    let mut world = World::new(4, 8);
    let (drain, jobs) = (DirectoryAsk::Begin(Task::Drain(N1)), DirectoryAsk::Jobs);
    let early = |world: &World, ask| world.controller.is_early(world.now, &world.directory, ask);
    assert!(!early(&world, &drain));
    world.controller = controller(None);
    assert!(early(&world, &drain) && !early(&world, &jobs));
    assert!(early(&world, &DirectoryAsk::Policy), "without reports, every policy would seem to be met");
    world.controller.begin_poll(world.now, [].into_iter());
    world.now = world.now.plus(4 * SECOND);
    assert!(early(&world, &drain));
    world.now = world.now.plus(SECOND);
    assert!(!early(&world, &drain), "some shard has no leader, and the operator has to know");
}

#[test]
fn a_drain_without_a_spare_node_is_refused_with_the_reason() {
    let mut world = World::new(3, 4);
    let refused = world.ask(DirectoryAsk::Begin(Task::Drain(N1))).unwrap_err();
    assert!(refused.contains("2 other nodes") && refused.contains("3 voters"), "{refused}");
    world.up = vec![1, 2, 3, 4];
    world.pass(1);
    assert!(world.ask(DirectoryAsk::Begin(Task::Drain(N1))).is_ok());
}

#[test]
fn a_paused_job_makes_no_progress_and_the_next_controller_resumes_it() {
    let mut world = World::new(4, 4_000);
    let job = world.begin(Task::Drain(N1));
    while world.held(1) == 4_000 {
        world.pass(1);
    }
    world.order(Order::Pause(job, true));
    let held = world.held(1);
    assert!(held > 0, "more than the budget has moved");
    world.changes.clear();
    world.pass(5);
    assert_eq!((world.held(1), &world.changes[..]), (held, &[][..]));
    assert_eq!(world.job(job).state, JobState::Waiting);
    world.order(Order::Pause(job, false));
    world.controller = controller(None);
    world.pass(20);
    assert_eq!(world.held(1), 0);
}

#[test]
fn new_nodes_get_their_share_only_once_the_cluster_is_stable() {
    let mut world = World::new(3, 64);
    world.up = (1..=6).collect();
    world.pass(5);
    assert_eq!(world.held(4), 0, "it has only just come");
    world.pass(30);
    let held: Vec<usize> = (1..=6).map(|node| world.held(node)).collect();
    assert!(held.iter().all(|held| (30..=34).contains(held)), "{held:?}");
    world.changes.clear();
    world.pass(30);
    assert_eq!(world.changes, [], "then nothing moves any more");
}

#[test]
fn manual_placements_stay_until_a_rebalance_is_requested() {
    let mut world = World::new(4, 32);
    world.pass(30);
    assert_eq!(world.held(4), 24);
    for view in world.shards.iter_mut().filter(|view| view.voters.contains(&NodeId(4))) {
        let from = view.voters.iter().position(|node| *node == NodeId(4)).unwrap();
        view.voters[from] = [1, 2, 3].map(NodeId).into_iter().find(|node| !view.voters.contains(node)).unwrap();
        view.leader = view.voters[0];
        view.configuration += 1;
    }
    world.by_hand = Millis(9);
    world.pass(60);
    assert_eq!(world.held(4), 0);
    world.begin(Task::Rebalance);
    world.pass(10);
    assert_eq!(world.held(4), 24);
}

#[test]
fn only_a_later_manual_placement_ends_a_rebalance() {
    for (later, state) in [(0, JobState::Running), (6, JobState::Failed)] {
        let mut world = World::new(6, 4_000);
        let job = world.begin(Task::Rebalance);
        world.by_hand = Millis(world.now.0 / 1_000 + later * 1_000);
        world.pass(2);
        assert_eq!(world.job(job).state, state, "{}", world.job(job).reason);
    }
}

#[test]
fn a_repeated_removal_returns_the_finished_job() {
    let mut world = World::new(4, 8);
    world.pass(30);
    let removal = DirectoryAsk::Begin(Task::Remove(NodeId(4)));
    let job = world.begin(Task::Remove(NodeId(4)));
    world.pass(20);
    assert_eq!(world.job(job).state, JobState::Done);
    let reply = world.ask(removal);
    assert_eq!(reply, Ok(Reply::Answer(DirectoryAnswer::Done(Some(job)))));
}

#[test]
fn leaders_cannot_leave_a_node_whose_shards_have_no_other_voter() {
    let mut world = World::new(3, 2);
    world.shards[0].voters = vec![world.shards[0].leader];
    world.pass(1);
    let leader = world.shards[0].leader;
    let ask = DirectoryAsk::Begin(Task::DrainLeaders(leader));
    let refused = world.ask(ask).unwrap_err();
    assert!(refused.contains(&format!("in shard {}", world.shards[0].shard)), "{refused}");
}

#[test]
fn busy_shards_are_led_by_nodes_that_lead_fewer_others() {
    let mut world = World::new(3, 30);
    for _ in 0..200 {
        world.shards[0].commands += 2_000;
        world.pass(1);
    }
    let leader = world.shards[0].leader.0;
    let others: Vec<usize> = (1..=3).filter(|node| *node != leader).map(|node| world.led(node)).collect();
    assert!(world.led(leader) <= 3 && others.iter().all(|led| *led >= 12), "{} and {others:?}", world.led(leader));
    let stays = |world: &mut World| {
        world.changes.clear();
        for _ in 0..60 {
            world.shards[0].commands += 2_000;
            world.pass(1);
        }
        assert_eq!(world.changes, [], "then it stays like that");
    };
    stays(&mut world);
    world.controller = controller(None);
    stays(&mut world);
}

#[test]
fn a_manual_promotion_during_a_move_removes_no_voter() {
    let mut world = World::new(4, 12);
    world.pass(30);
    let view = world.shards[0].clone();
    let to = (1..=4).map(NodeId).find(|node| !view.voters.contains(node)).unwrap();
    let from = view.voters.iter().copied().find(|node| *node != view.leader).unwrap();
    world.order(Order::Moves(vec![Move { shard: view.shard, from, to, reason: Reason::Uneven }]));
    apply(&mut world.shards[0], ShardChange::Members(Change::Add(to)));
    apply(&mut world.shards[0], ShardChange::Members(Change::Promote(to)));
    world.by_hand = Millis(9);
    world.pass(5);
    assert_eq!((world.shards[0].voters.len(), world.directory.moves().len()), (4, 0));
}

#[test]
fn a_rebalance_does_not_replace_a_voter_by_one_that_is_being_repaired() {
    let mut world = World::new(3, 4);
    for view in &mut world.shards {
        (view.leader, view.voters, view.standbys) = (N1, vec![N1, N2], vec![N3]);
    }
    world.pass(1);
    world.begin(Task::Rebalance);
    world.pass(5);
    assert_eq!((world.held(1), world.held(2)), (4, 4), "{:?}", world.changes);
}

#[test]
fn a_drain_does_not_shrink_three_voters_to_two() {
    let mut world = World::new(3, 1);
    let view = &mut world.shards[0];
    (view.leader, view.voters, view.standbys) = (N1, [1, 3].map(NodeId).to_vec(), vec![N2]);
    world.pass(1);
    let drain = world.begin(Task::Drain(N3));
    world.order(Order::Moves(vec![Move { shard: ShardId(1), from: N3, to: N2, reason: Reason::Drained }]));
    apply(&mut world.shards[0], ShardChange::Members(Change::Promote(N2)));
    world.pass(10);
    assert_eq!((world.shards[0].voters.len(), world.job(drain).state), (3, JobState::Waiting));
    // Another node takes what the drained one has.
    world.up.push(4);
    world.pass(20);
    assert_eq!((world.shards[0].voters.len(), world.held(3), world.job(drain).state), (3, 0, JobState::Done));
}

#[test]
fn a_node_that_flaps_moves_nothing_and_a_lost_one_is_replaced() {
    let mut world = World::new(4, 12);
    world.changes.clear();
    for _ in 0..10 {
        world.up = vec![1, 2, 3];
        world.pass(3);
        world.up = vec![1, 2, 3, 4];
        world.pass(3);
    }
    assert_eq!(world.changes, []);
    // The others lead what the lost node led.
    for view in &mut world.shards {
        view.leader = N1;
    }
    world.up = vec![1, 2, 4];
    world.pass(50);
    assert_eq!(world.held(3), 12);
    world.pass(20);
    assert_eq!((world.held(3), world.held(4)), (0, 12));
}

#[test]
fn a_shard_with_one_voter_moves_too() {
    let mut world = World::new(2, 2);
    for view in &mut world.shards {
        (view.leader, view.voters) = (N1, vec![N1]);
    }
    world.pass(1);
    world.begin(Task::Drain(N1));
    world.pass(5);
    assert_eq!((world.held(1), world.held(2), world.led(2)), (0, 2, 2));
}

/// Three regions with two nodes each, and one shard.
fn three_regions() -> World {
    let mut world = World::new(6, 1);
    world.regions = vec!["east", "mid", "west"];
    world.rtt = [(("east", "mid"), 40), (("east", "west"), 80), (("mid", "west"), 40)].into();
    world.pass(12);
    world
}

fn leads_from(world: &World) -> &'static str {
    world.region(world.shards[0].leader)
}

#[test]
fn a_leader_follows_its_players_without_oscillating() {
    let mut world = three_regions();
    for (players, region) in [(1, "east"), (3, "west"), (1, "east")] {
        world.writes = vec![(players, 40)];
        world.pass(40);
        assert_eq!(leads_from(&world), region);
    }
    // The same from both ends: wherever it is now, no other place is much better.
    world.writes = vec![(1, 40), (3, 44)];
    world.pass(40);
    let (at, changes) = (leads_from(&world), world.changes.len());
    for nth in 0..6 {
        world.writes = vec![(1, 40 + 4 * (nth % 2)), (3, 44 - 4 * (nth % 2))];
        world.pass(20);
    }
    assert_eq!((leads_from(&world), world.changes.len()), (at, changes), "it moves to and fro");
}

#[test]
fn players_whose_node_is_gone_still_count_where_they_are() {
    let mut world = three_regions();
    world.up = vec![1, 2, 3, 4, 5];
    for view in &mut world.shards {
        (view.leader, view.voters) = (N1, vec![N1, N2, N3]);
    }
    world.pass(10);
    world.writes = vec![(6, 40)];
    world.pass(40);
    assert_eq!(leads_from(&world), "west");
}

#[test]
fn a_flapping_home_leads_nothing_until_it_is_stable() {
    let mut world = three_regions();
    world.up = vec![1, 2, 3];
    world.shards[0].voters = vec![N1, N2, N3];
    world.shards[0].leader = N2;
    world.writes = vec![(1, 40)];
    world.pass(40);
    assert_eq!(leads_from(&world), "east");
    for _ in 0..5 {
        world.up = vec![2, 3];
        world.shards[0].leader = N2;
        world.pass(4);
        world.up = vec![1, 2, 3];
        world.pass(8);
        assert_eq!(leads_from(&world), "mid");
    }
    world.pass(20);
    assert_eq!(leads_from(&world), "east");
}

#[test]
fn a_leader_leaves_a_region_that_becomes_slow() {
    let mut world = three_regions();
    world.writes = vec![(1, 40), (2, 40)];
    world.pass(40);
    let first = leads_from(&world);
    assert!(first != "west");
    // Every round trip to that region takes half a second longer.
    for ((a, b), ms) in &mut world.rtt {
        if *a == first || *b == first {
            *ms += 500;
        }
    }
    world.writes = vec![(1, 8), (2, 8), (3, 40)];
    world.pass(60);
    assert_ne!(leads_from(&world), first, "the others write more, and wait for it");
}

#[test]
fn a_shard_gets_the_policys_voters_and_keeps_its_fault_tolerance() {
    let mut world = three_regions();
    let policy =
        |replicas| PolicyEntry { replicas: Some(replicas), survive: Some(Survive::Region), ..PolicyEntry::default() };
    for replicas in [5, 3] {
        world.controller = controller(Some(policy(replicas)));
        world.pass(12);
        let view = &world.shards[0];
        assert_eq!((view.voters.len(), view.standbys.len()), (replicas, 0));
        let most = ["east", "mid", "west"]
            .map(|region| view.voters.iter().filter(|node| world.region(**node) == region).count());
        assert!(most.iter().all(|voters| 2 * voters < replicas), "{most:?}");
    }
    let voter = world.shards[0].voters[0];
    assert!(world.ask(DirectoryAsk::Begin(Task::Drain(voter))).is_ok(), "another node is in its region");
    world.begin(Task::Drain(voter));
    world.pass(12);
    let other = world.shards[0].voters.iter().copied().find(|node| world.region(*node) == world.region(voter)).unwrap();
    let refused = world.ask(DirectoryAsk::Begin(Task::Drain(other))).unwrap_err();
    assert!(refused.contains("survive the loss of a region"), "{refused}");
}

#[test]
fn with_too_few_nodes_a_shard_has_an_odd_number_of_voters() {
    let mut world = World::new(4, 8);
    let policy = PolicyEntry { replicas: Some(5), ..PolicyEntry::default() };
    world.controller = controller(Some(policy));
    let voters = |world: &mut World| {
        world.pass(12);
        world.shards[0].voters.len()
    };
    assert_eq!(voters(&mut world), 3, "a fourth could only delay the others");
    world.up.push(5);
    assert_eq!(voters(&mut world), 5);
}

#[test]
fn quorums_follow_the_policy_across_moves_and_failures() {
    let mut world = three_regions();
    let policy = PolicyEntry { replicas: Some(5), quorum: Some(QuorumPolicy::Any(2)), ..PolicyEntry::default() };
    world.controller = controller(Some(policy));
    world.pass(15);
    let decides = |world: &World| world.shards[0].quorum().unwrap().to_string();
    assert!(decides(&world).starts_with("4 to prepare, 2 to accept of "), "{}", decides(&world));
    let voter = world.shards[0].voters[0];
    world.begin(Task::Drain(voter));
    world.pass(15);
    assert!(!world.shards[0].voters.contains(&voter));
    assert!(decides(&world).starts_with("4 to prepare, 2 to accept of "), "{}", decides(&world));
    assert_eq!(world.why(1).survives.map(|survives| survives.nodes), Some(1));
    // While a voter is down, majorities decide, to tolerate another failure.
    let lost = world.shards[0].voters.iter().copied().find(|node| *node != world.shards[0].leader).unwrap();
    world.up.retain(|node| NodeId(*node) != lost);
    world.pass(8);
    assert!(decides(&world).starts_with("majority of "), "{}", decides(&world));
    world.up.push(lost.0);
    world.pass(15);
    assert!(decides(&world).starts_with("4 to prepare, 2 to accept of "), "{}", decides(&world));
    world.controller = controller(None);
    world.pass(5);
    assert!(decides(&world).starts_with("majority of "), "{}", decides(&world));
}

#[test]
fn a_step_is_due_once_all_have_answered_or_at_the_next_poll() {
    let mut world = World::new(4, 8);
    let mut poll = |answering: &[u32]| {
        let overdue = world.controller.begin_poll(world.now, [2, 3, 4].map(NodeId).into_iter());
        let report = |&node: &u32| world.controller.handle_report(world.now, NodeId(node), StatusReport::default());
        (overdue, answering.iter().map(report).collect::<Vec<_>>())
    };
    assert_eq!(poll(&[1, 2, 3, 4]), (false, vec![false, false, false, true]));
    assert_eq!(poll(&[4, 2, 1]), (false, vec![false; 3]));
    assert!(poll(&[]).0, "the third has not answered");
}

#[test]
fn large_replicas_follow_each_other_without_a_pause() {
    let mut world = World::new(4, 32);
    world.shards.iter_mut().for_each(|view| view.fields = 100_000);
    world.pass(1);
    world.begin(Task::Drain(N1));
    world.pass(8);
    assert_eq!(world.held(1), 0, "four at a time, and three steps of a quarter of a second for each");
}

#[test]
fn polls_do_not_wait_for_a_probe_round_while_steps_make_progress() {
    let mut world = World::new(4, 8);
    assert_eq!(world.controller.next_poll(), None, "nothing is under way");
    world.begin(Task::Drain(N1));
    world.pass(1);
    let soon = Some(world.now.plus(MIN_POLL_GAP));
    assert_eq!(world.controller.next_poll(), soon);
    world.controller.orders = 1;
    assert_eq!(world.controller.next_poll(), None, "the next step would not know of that order");
    world.controller.note_ordered();
    assert_eq!(world.controller.next_poll(), soon);
    world.controller.begin_poll(world.now, [N2].into_iter());
    assert_eq!(world.controller.next_poll(), None);
    assert!(!world.controller.is_poll_due(world.now, true), "n2 is about to answer");
    assert!(world.controller.is_poll_due(world.now.plus(MIN_POLL_GAP), true));
}
