//! Zones, lasting homes and standbys.

use super::*;

pub(super) const ZONED: &str = "[[policies]]\nhomes = { VA = 1, IR = 1 }\nsurvive = 'zone'";

impl World {
    /// Eight shards on `nodes` nodes, which take turns in VA, IR and TO, and there in this many `zones`.
    pub(super) fn zoned(nodes: u32, zones: u32, policy: &str) -> Self {
        let mut world = Self::new(nodes, 8);
        world.regions = vec!["VA", "IR", "TO"];
        world.rtt = [(("VA", "IR"), 100), (("VA", "TO"), 200), (("IR", "TO"), 280)].into();
        world.zones = (1..=nodes).map(|node| (node, ((node - 1) / 3 % zones).to_string())).collect();
        world.pass(1);
        world.apply_policy(policy);
        world
    }

    /// Lets a new controller follow the policy, and checks that everything comes to rest.
    pub(super) fn apply_policy(&mut self, text: &str) {
        self.controller = Controller::new(N1, (8, 3));
        self.controller
            .set_policy(ClusterPolicy::parse("policy", &format!("replace_after_s = 60\n{text}"), 8).unwrap());
        self.pass(80);
        self.changes.clear();
        self.pass(80);
        assert_eq!((&self.changes, self.controller.unmet()), (&Vec::new(), &Unmet::default()));
    }

    /// The regions of a shard's voters, and those of its standbys.
    pub(super) fn places(&self, view: &ShardView) -> String {
        let regions = |nodes: &Vec<NodeId>| {
            let mut regions: Vec<_> = nodes.iter().map(|node| self.region(*node)).collect();
            regions.sort_unstable();
            regions.join(" ")
        };
        format!("{} + {}", regions(&view.voters), regions(&view.standbys))
    }

    /// The different placements of all shards but the directory's.
    pub(super) fn placements(&self) -> Vec<String> {
        Vec::from_iter(self.shards[1..].iter().map(|view| self.places(view)).collect::<BTreeSet<_>>())
    }

    pub(super) fn read_from_tokyo(&mut self, rates: &[(u32, u32)]) {
        self.reads = rates
            .iter()
            .map(|&(shard, looks)| ShardLoad { shard: ShardId(shard), near: N3, decisions: 0, looks })
            .collect();
    }

    fn standbys_in_tokyo(&self) -> Vec<u32> {
        let has_one = |view: &&ShardView| view.standbys.iter().any(|node| self.region(*node) == "TO");
        self.shards.iter().filter(has_one).map(|view| view.shard.0).collect()
    }
}

#[test]
fn voters_gather_in_three_zones_at_home_and_spread_again() {
    let mut world = World::zoned(15, 3, ZONED);
    assert_eq!(world.placements(), ["IR IR IR + VA", "VA VA VA + IR"]);
    assert_eq!(world.places(&world.shards[0]), "IR TO VA + ", "the directory survives a region");
    for view in &world.shards[1..] {
        assert_eq!(view.voters.iter().map(|node| &world.zones[&node.0]).collect::<BTreeSet<_>>().len(), 3);
    }
    assert_eq!(world.why(2).survives.unwrap().needs, [world.why(2).home.unwrap().region]);

    world.apply_policy(&ZONED.replace("zone", "region"));
    assert_eq!(world.placements(), ["IR TO VA + "]);
    assert!(world.directory.standby_marks().is_empty());
}

#[test]
fn a_home_with_two_zones_has_its_third_voter_in_another_region() {
    assert_eq!(World::zoned(9, 2, ZONED).placements(), ["IR IR VA + ", "IR VA VA + "]);
}

#[test]
fn a_lost_zone_is_replaced_abroad_until_it_returns() {
    let mut world = World::zoned(9, 3, ZONED);
    world.begin(Task::DrainLeaders(NodeId(7)));
    world.pass(5);
    world.up.retain(|node| *node != 7);
    world.pass(120);
    assert_eq!(world.placements(), ["IR IR IR + VA", "IR VA VA + "]);

    world.up.push(7);
    world.pass(60);
    assert_eq!(world.placements(), ["IR IR IR + VA", "VA VA VA + IR"]);
}

#[test]
fn a_home_stays_when_only_foreigners_write() {
    let mut world = World::zoned(9, 3, "[[policies]]\nhomes = { VA = 1, IR = 1 }");
    world.writes = vec![(3, 100)];
    world.pass(120);
    assert_eq!(world.changes, []);
}

#[test]
fn the_review_of_a_new_region_names_the_land_that_then_moves() {
    let (mut world, wider) = (World::zoned(9, 3, ZONED), ZONED.replace("VA = 1, IR = 1", "VA = 2, IR = 1, TO = 1"));
    let ask = DirectoryAsk::ReviewPolicy(Box::new(ClusterPolicy::parse("policy", &wider, 8).unwrap()));
    let Ok(Reply::Answer(DirectoryAnswer::Review(review))) = world.ask(ask) else { panic!("it is refused") };
    assert_eq!(
        review.homes,
        [wire::HomeChange { from: Some("IR".into()), to: Some("TO".into()), shards: 2, fields: 20, wallets: Some(0) }]
    );

    world.apply_policy(&wider);
    assert_eq!(world.shards.iter().filter(|view| world.places(view).starts_with("TO TO TO")).count(), 2);
}

#[test]
fn clients_learn_the_home_that_an_operator_has_chosen() {
    let mut world = World::zoned(9, 3, ZONED);
    let Ok(Reply::Propose(order)) = world.ask(DirectoryAsk::Home(ShardId(2), N3)) else { panic!("it is refused") };
    world.order(order);
    world.pass(10);
    assert!(world.places(&world.shards[1]).starts_with("TO TO TO"));
    assert_eq!(world.directory.record().homes.of(world.shards[1].buckets.1), Some("TO"));
}

#[test]
fn standbys_for_readers_keep_to_the_budget_and_leave_while_those_of_operators_stay() {
    let mut world = World::zoned(9, 3, &format!("read_standbys = 2\n{ZONED}"));
    world.shards[7].standbys.push(N3);
    world.read_from_tokyo(&[(2, 10), (3, 30), (4, 20)]);
    world.pass(60);
    assert_eq!(world.standbys_in_tokyo(), [3, 4, 8]);

    world.read_from_tokyo(&[(2, 40), (3, 30), (4, 20), (5, 500)]);
    for _ in 0..120 {
        world.pass(1);
        assert!(world.standbys_in_tokyo().len() <= 3);
    }
    assert_eq!(world.standbys_in_tokyo(), [3, 5, 8], "only a much hotter shard displaces another");

    world.read_from_tokyo(&[]);
    world.pass(65);
    assert_eq!(world.standbys_in_tokyo(), [8]);
    assert_eq!(world.controller.unmet(), &Unmet::default(), "the remote copies stay");
}

#[test]
fn a_drain_never_leaves_a_shard_without_its_remote_copy() {
    let mut world = World::zoned(12, 4, ZONED);
    let job = world.begin(Task::Drain(world.shards[1].standbys[0]));
    for _ in 0..45 {
        world.pass(1);
        assert!(world.shards[1..].iter().all(|view| !view.standbys.is_empty()));
    }
    assert_eq!(world.job(job).state, JobState::Done);
}

#[test]
fn voters_spread_over_known_zones_without_a_policy() {
    let mut world = World::new(6, 8);
    for (view, first) in world.shards.iter_mut().zip(0..) {
        view.voters = (first..first + 3).map(|nth| NodeId(nth % 6 + 1)).collect();
        view.leader = view.voters[0];
    }
    world.zones = (1..=6_u32).map(|node| (node, node.div_ceil(2).to_string())).collect();
    world.pass(3);
    assert_eq!(world.controller.risks().stopped_by.values().sum::<u32>(), 8);

    world.pass(60);
    assert_eq!(world.controller.risks(), &PlacementRisks::default());
}
