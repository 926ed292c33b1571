//! Restricted homes, and the reserve. Nodes take turns in VA, IR and TO, and VA is nearest to IR.

use super::zones::ZONED;
use super::*;

impl World {
    /// The different placements of the shards that are at home in IR.
    fn irish_placements(&self) -> Vec<String> {
        let is_irish = |view: &&ShardView| self.directory.record().homes.of(view.buckets.0) == Some("IR");
        Vec::from_iter(self.shards.iter().filter(is_irish).map(|view| self.places(view)).collect::<BTreeSet<_>>())
    }

    fn irish_shard(&self) -> ShardId {
        (2..=8).map(ShardId).find(|shard| self.directory.record().homes.assigned_to(*shard) == Some("IR")).unwrap()
    }

    /// The caveats of a policy, or why it is refused.
    fn review(&mut self, text: &str) -> Result<String, String> {
        match self.ask(DirectoryAsk::ReviewPolicy(Box::new(ClusterPolicy::parse("policy", text, 8).unwrap())))? {
            Reply::Answer(DirectoryAnswer::Review(review)) => Ok(review.caveats.join("\n")),
            other => panic!("{other:?}"),
        }
    }
}

fn restricted(regions: &str) -> String {
    format!("{ZONED}\nonly_in.IR = [{regions}]")
}

#[test]
fn a_remote_copy_moves_to_an_allowed_region_without_a_gap_and_goes_if_there_is_none() {
    let mut world = World::zoned(9, 3, ZONED);
    assert_eq!(world.irish_placements(), ["IR IR IR + VA"]);

    world.controller.set_policy(ClusterPolicy::parse("policy", &restricted("'IR', 'TO'"), 8).unwrap());
    for _ in 0..60 {
        world.pass(1);
        assert!(
            world.shards[1..]
                .iter()
                .all(|view| !world.places(view).starts_with("IR IR IR") || !view.standbys.is_empty())
        );
    }
    assert_eq!(world.irish_placements(), ["IR IR IR + TO"]);

    world.apply_policy(&restricted("'IR'"));
    assert_eq!(world.irish_placements(), ["IR IR IR + "]);
    assert_eq!(world.controller.risks(), &PlacementRisks::default(), "no alert asks for a copy that may not exist");
}

#[test]
fn readers_abroad_get_standbys_only_of_unrestricted_shards() {
    let mut world = World::zoned(9, 3, &restricted("'IR', 'VA'"));
    world.read_from_tokyo(&(2..=8).map(|shard| (shard, 100)).collect::<Vec<_>>());
    world.pass(60);
    assert_eq!(world.placements(), ["IR IR IR + VA", "VA VA VA + IR TO"]);
}

#[test]
fn pins_and_a_pause_of_balancing_keep_no_voter_in_an_excluded_region() {
    let homes = "[[policies]]\nhomes = { VA = 1, IR = 1 }";
    let mut world = World::zoned(9, 3, homes);
    assert_eq!(world.irish_placements(), ["IR TO VA + "]);
    for control in [Control::Pin((1..=8).map(ShardId).collect(), true), Control::PauseBalancing(true)] {
        world.order(Order::Control(Box::new(control)));
    }

    world.apply_policy(&format!("{homes}\nonly_in.IR = ['IR']"));
    assert_eq!(world.irish_placements(), ["IR IR IR + "]);
}

#[test]
fn a_lost_zone_of_a_restricted_home_is_not_replaced_abroad() {
    let mut world = World::zoned(9, 3, &restricted("'IR'"));
    world.begin(Task::DrainLeaders(NodeId(8)));
    world.pass(5);
    world.up.retain(|node| *node != 8);
    world.pass(120);
    assert_eq!(world.irish_placements(), ["IR IR IR + "]);
}

#[test]
fn a_policy_that_cannot_obey_the_restriction_is_refused_with_the_cause() {
    let mut world = World::zoned(9, 3, &restricted("'IR', 'TO'"));
    for (text, cause) in [
        (
            ZONED.replace("zone", "region"),
            "keep the shards of IR in IR or TO, where they ask to survive the loss of a region",
        ),
        (format!("{ZONED}\nreplicas = 7"), "where they ask for 7 replicas of a shard, and there are 6 nodes"),
        (restricted("'IR', 'to'"), "name to, and no node is in that region (the nodes write TO)"),
        (format!("{ZONED}\nonly_in.IE = ['IE']"), "only_in restricts IE, which the policy gives no shard"),
        (String::new(), "the policy omits that home"),
        ("[[policies]]\nhome = 'VA'".to_owned(), "the policy omits that home"),
    ] {
        let refusal = world.review(&text).unwrap_err();
        assert!(refusal.contains(cause), "{text}: {refusal}");
    }

    assert_eq!(world.review("only_in = {}\n[[policies]]\nreplicas = 3"), Ok(String::new()));
    assert!(world.review(&restricted("'IR'")).unwrap().contains("no remote copy of the shards of IR"));
    assert!(world.review(&ZONED.replace("VA = 1", "VA = 7")).unwrap().contains("IR keeps its 4 shards"));
}

#[test]
fn a_restriction_is_refused_if_the_shards_have_gained_more_voters_than_its_regions_have_nodes() {
    let homes = "[[policies]]\nhomes = { VA = 1, IR = 1 }";
    let mut world = World::zoned(9, 3, homes);
    world.apply_policy(&format!("{homes}\nreplicas = 5"));
    assert!(world.review(&format!("{homes}\nonly_in.IR = ['IR']")).unwrap_err().contains("has 5 voters"));
    assert!(world.review(&format!("{homes}\nonly_in.IR = ['IR']\nreplicas = 3")).is_ok());
}

#[test]
fn a_map_that_was_computed_before_the_homes_were_assigned_lifts_no_restriction() {
    let mut world = World::zoned(9, 3, &restricted("'IR'"));
    world.order(Order::Policy(Box::new(ClusterPolicy::parse("policy", &restricted("'IR'"), 8).unwrap())));
    let assigned = world.directory.record().homes.clone();
    let mut stale = assigned.clone();
    stale.assigned.swap(0, world.irish_shard().0 as usize - 1);

    assert!(world.directory.apply(Millis(0), Order::HomeMap(Box::new(stale))).is_err());
    assert_eq!(world.directory.record().homes, assigned);
}

#[test]
fn no_operators_home_crosses_a_restriction_so_two_shards_that_merge_never_differ_in_it() {
    let mut world = World::zoned(9, 3, &restricted("'IR', 'TO'"));
    let irish = world.irish_shard();
    assert!(world.ask(DirectoryAsk::Home(irish, N1)).unwrap_err().contains("in IR or TO"));
    assert!(world.ask(DirectoryAsk::Home(ShardId(1), N2)).unwrap_err().contains("restricts the home IR"));

    let Ok(Reply::Propose(order)) = world.ask(DirectoryAsk::Home(irish, N3)) else { panic!("TO is allowed") };
    world.order(order);
    assert!(world.review(&restricted("'IR'")).unwrap_err().contains(&format!("unpin {irish}")));
}

#[test]
fn shards_in_reserve_meet_the_policy_without_a_home() {
    let world = World::zoned(9, 3, &format!("{ZONED}\nreserve = 2"));
    let homes = &world.directory.record().homes;
    assert_eq!(homes.reserved.iter().filter(|shard| homes.assigned_to(**shard).is_none()).count(), 4);
}
