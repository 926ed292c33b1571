use super::*;
use crate::map::ShardMap;

fn nodes(count: u32, regions: &[&str]) -> Vec<NodeView> {
    let node = |id: u32| NodeView {
        node: NodeId(id),
        region: regions[(id as usize - 1) % regions.len()].to_owned(),
        zone: String::new(),
        machine: String::new(),
        duty: Duty::Full,
        up: true,
        back: false,
        lost: false,
        paused: false,
    };
    (1..=count).map(node).collect()
}

/// The shards of a cluster that was founded by the first `founders` nodes.
fn shards(count: u32, founders: u32) -> Vec<ShardView> {
    let founders: Vec<NodeId> = (1..=founders).map(NodeId).collect();
    let map = ShardMap::initial(count.next_power_of_two(), &founders, 3).unwrap();
    let view = |info: &crate::map::ShardInfo| ShardView {
        shard: info.shard,
        configuration: 0,
        leader: info.voters[0],
        voters: info.voters.clone(),
        quorum: None,
        standbys: Vec::new(),
        fields: 100,
        commands: 0,
        rules: 1,
        buckets: (info.first, info.last),
        frozen: false,
        ended: Vec::new(),
    };
    map.shards().iter().take(count as usize).map(view).collect()
}

/// The shards after everything in `plan` has happened.
fn carried_out(plan: &Plan, shards: &[ShardView]) -> Vec<ShardView> {
    let mut after = shards.to_vec();
    for Move { shard, from, to, .. } in &plan.moves {
        let row = after.iter_mut().find(|row| row.shard == *shard).unwrap();
        assert!(row.voters.contains(from) && !row.voters.contains(to), "{shard}: {from} to {to}");
        row.voters.retain(|node| node != from);
        row.voters.push(*to);
    }
    for Handover { shard, from, to } in &plan.handovers {
        let row = after.iter_mut().find(|row| row.shard == *shard).unwrap();
        assert_eq!(row.leader, *from);
        row.leader = *to;
    }
    after
}

fn counts(shards: &[ShardView], node: NodeId) -> (u32, u32) {
    let held = shards.iter().filter(|row| row.voters.contains(&node)).count();
    let led = shards.iter().filter(|row| row.leader == node).count();
    (held.try_into().unwrap(), led.try_into().unwrap())
}

fn all(nodes: &[NodeView], shards: &[ShardView]) -> Plan {
    plan(nodes, shards, &BTreeMap::new(), &Homes::default(), Limits::NONE)
}

#[test]
fn who_leads_a_busy_shard_leads_fewer_others_and_holds_as_many() {
    let (nodes, shards) = (nodes(3, &["a"]), shards(32, 3));
    let busy = shards[0].shard;
    let homes = Homes { busy: [(busy, 1_100)].into(), are_rates_settled: true, ..Homes::default() };
    let plan = plan(&nodes, &shards, &BTreeMap::new(), &homes, Limits::NONE);
    assert_eq!(plan.moves, []);
    let after = carried_out(&plan, &shards);
    let leader = after.iter().find(|row| row.shard == busy).unwrap().leader;
    for node in nodes.iter().map(|node| node.node) {
        let (held, led) = counts(&after, node);
        let expected = if node == leader { 2..=4 } else { 13..=15 };
        assert!(held == 32 && expected.contains(&led), "{node} leads {led}, and {leader} the busy one");
    }
}

#[test]
fn shards_that_are_about_equally_busy_weigh_about_the_same() {
    let (nodes, shards) = (nodes(3, &["a"]), shards(64, 3));
    for pace in [0, 100, 1_000] {
        let pace = |row: &ShardView| (row.shard, pace + u64::from(row.leader == NodeId(1)));
        let homes = Homes { busy: shards.iter().map(pace).collect(), ..Homes::default() };
        let plan = plan(&nodes, &shards, &BTreeMap::new(), &homes, Limits { evens: Balancing::Large, ..Limits::NONE });
        assert_eq!(plan.handovers, []);
    }
}

#[test]
fn new_nodes_get_their_share_and_the_effects_are_what_comes_of_the_plan() {
    let (nodes, shards) = (nodes(6, &["a"]), shards(64, 3));
    let plan = all(&nodes, &shards);
    let after = carried_out(&plan, &shards);
    for node in &nodes {
        let (held, led) = counts(&after, node.node);
        assert!((31..=33).contains(&held), "{} holds {held} of 192 replicas", node.node);
        let effect = plan.effects[&node.node];
        assert_eq!((effect.replicas.1, effect.leads.1), (held, led));
        assert_eq!((effect.replicas.0, effect.leads.0), counts(&shards, node.node));
    }
    assert_eq!(all(&nodes, &after).moves, [], "then there is nothing left to do");
    let led = |begun: &&Move| shards.iter().any(|row| row.shard == begun.shard && row.leader == begun.from);
    assert_eq!(plan.moves.iter().find(led), None, "nobody has to hand a shard over first");
}

#[test]
fn a_drained_node_holds_nothing_and_a_lost_one_neither() {
    let (mut nodes, shards) = (nodes(5, &["a"]), shards(32, 5));
    nodes[1].duty = Duty::Nothing;
    (nodes[2].up, nodes[2].lost) = (false, true);
    let mut rows = shards;
    for _ in 0..2 {
        // A shard that was on both nodes moves twice.
        rows = carried_out(&all(&nodes, &rows), &rows);
    }
    assert_eq!((counts(&rows, NodeId(2)), counts(&rows, NodeId(3))), ((0, 0), (0, 0)));
    assert!(rows.iter().all(|row| row.voters.len() == 3));
}

#[test]
fn what_a_lost_node_had_goes_before_what_a_drained_one_has() {
    let mut nodes = nodes(6, &[""]);
    let shards = shards(60, 4);
    (nodes[0].duty, nodes[1].up, nodes[1].lost) = (Duty::Nothing, false, true);
    let limits = Limits { moves: 10, ..Limits::NONE };
    let plan = plan(&nodes, &shards, &BTreeMap::new(), &Homes::default(), limits);
    assert!(plan.moves.len() == 10 && plan.moves.iter().all(|moved| moved.reason == Reason::Lost), "{:?}", plan.moves);
}

#[test]
fn a_node_that_only_follows_keeps_its_replicas() {
    let (mut nodes, shards) = (nodes(3, &["a"]), shards(30, 3));
    nodes[0].duty = Duty::Follow;
    let plan = all(&nodes, &shards);
    assert_eq!(plan.moves, []);
    let after = carried_out(&plan, &shards);
    assert_eq!([1, 2, 3].map(|node| counts(&after, NodeId(node)).1), [0, 15, 15]);
}

#[test]
fn replicas_stay_in_as_many_regions_as_before() {
    let (mut nodes, shards) = (nodes(9, &["a", "b", "c"]), shards(60, 3));
    nodes[0].duty = Duty::Nothing;
    let after = carried_out(&all(&nodes, &shards), &shards);
    let region = |node: &NodeId| nodes.iter().find(|view| view.node == *node).unwrap().region.clone();
    for row in &after {
        let regions: BTreeSet<String> = row.voters.iter().map(region).collect();
        assert_eq!(regions.len(), 3, "{row:?}");
    }
    assert_eq!(counts(&after, NodeId(1)), (0, 0));
}

#[test]
fn small_differences_are_left_alone_unless_an_operator_asks() {
    let (nodes, mut shards) = (nodes(3, &["a"]), shards(30, 3));
    shards[0].leader = NodeId(2);
    let calm = Limits { evens: Balancing::Large, ..Limits::NONE };
    assert_eq!(plan(&nodes, &shards, &BTreeMap::new(), &Homes::default(), calm).handovers, []);
    assert_eq!(all(&nodes, &shards).handovers.len(), 1);
    for row in &mut shards {
        row.leader = NodeId(2);
    }
    let plan = plan(&nodes, &shards, &BTreeMap::new(), &Homes::default(), calm);
    let after = carried_out(&plan, &shards);
    assert_eq!([1, 2, 3].map(|node| counts(&after, NodeId(node)).1), [10, 10, 10]);
}

#[test]
fn large_shards_count_for_more() {
    let (nodes, mut shards) = (nodes(4, &["a"]), shards(32, 4));
    for row in shards.iter_mut().take(8) {
        row.fields = 1_000_000;
    }
    let after = carried_out(&all(&nodes, &shards), &shards);
    let fields = |node: &NodeView| -> u64 {
        after.iter().filter(|row| row.voters.contains(&node.node)).map(|row| row.fields).sum()
    };
    let held: Vec<u64> = nodes.iter().map(fields).collect();
    assert!(held.iter().max().unwrap() - held.iter().min().unwrap() <= 1_000_000, "{held:?}");
}

#[test]
fn what_is_under_way_is_counted_and_left_alone() {
    let (nodes, shards) = (nodes(6, &["a"]), shards(64, 3));
    let first = plan(&nodes, &shards, &BTreeMap::new(), &Homes::default(), Limits { moves: 10, ..Limits::NONE });
    assert_eq!(first.moves.len(), 10);
    let under_way: BTreeMap<ShardId, Move> = first.moves.iter().map(|begun| (begun.shard, *begun)).collect();
    let rest = plan(&nodes, &shards, &under_way, &Homes::default(), Limits::NONE);
    assert!(rest.moves.iter().all(|next| !under_way.contains_key(&next.shard)));
    let after = carried_out(&rest, &carried_out(&Plan { moves: first.moves, ..Plan::default() }, &shards));
    for node in &nodes {
        let held = counts(&after, node.node).0;
        assert!((31..=33).contains(&held), "{} holds {held} of 192 replicas", node.node);
    }
}

#[test]
fn a_shard_gets_a_replica_and_its_leader_at_home_and_keeps_them_there() {
    let (nodes, shards) = (nodes(8, &["a", "b", "c", "d"]), shards(16, 8));
    let mut homes = Homes::default();
    for (from, to, micros) in
        [("a", "b", 10), ("a", "c", 20), ("a", "d", 30), ("b", "c", 10), ("b", "d", 20), ("c", "d", 10)]
    {
        homes.distances.measured(from, to, micros);
    }
    homes.of = (1..=6).map(|shard| (ShardId(shard), vec!["d".to_owned()])).collect();
    let region = |node: NodeId| nodes[node.0 as usize - 1].region.as_str();
    let mut rows = shards;
    for _ in 0..3 {
        rows = carried_out(&plan(&nodes, &rows, &BTreeMap::new(), &homes, Limits::NONE), &rows);
    }
    for row in &rows[..6] {
        assert_eq!(region(row.leader), "d", "{row:?}");
    }
    assert_eq!(plan(&nodes, &rows, &BTreeMap::new(), &homes, Limits::NONE).moves, [], "it all stays");
    // Without the nodes there, the next nearest lead.
    let mut lost = nodes.clone();
    for node in lost.iter_mut().filter(|node| node.region == "d") {
        node.up = false;
    }
    let after = carried_out(&plan(&lost, &rows, &BTreeMap::new(), &homes, Limits { moves: 0, ..Limits::NONE }), &rows);
    for row in &after[..6] {
        let nearest = row.voters.iter().map(|node| region(*node)).filter(|region| *region != "d").max();
        assert_eq!(Some(region(row.leader)), nearest, "{row:?}");
    }
}

#[test]
fn a_shard_that_should_survive_a_region_leaves_none_with_half_of_its_voters() {
    let (nodes, mut shards) = (nodes(9, &["a", "b", "c"]), shards(4, 9));
    for row in &mut shards {
        // All in region a.
        (row.voters, row.leader) = ([1, 4, 7].map(NodeId).to_vec(), NodeId(1));
    }
    let homes = Homes { spread: (1..=3).map(ShardId).collect(), ..Homes::default() };
    let calm = Limits { evens: Balancing::Nothing, ..Limits::NONE };
    let mut rows = shards;
    for _ in 0..3 {
        rows = carried_out(&plan(&nodes, &rows, &BTreeMap::new(), &homes, calm), &rows);
    }
    let regions = |row: &ShardView| row.voters.iter().map(|node| node.0 % 3).collect::<BTreeSet<_>>().len();
    assert_eq!(rows.iter().map(regions).collect::<Vec<_>>(), [3, 3, 3, 1]);
}

#[test]
fn without_its_home_a_shard_is_led_from_the_next_region_in_its_list() {
    let (mut nodes, shards) = (nodes(4, &["a", "b", "c", "d"]), shards(1, 4));
    let mut homes = Homes::default();
    homes.distances.measured("a", "b", 10);
    homes.distances.measured("a", "c", 20);
    homes.of = [(ShardId(1), ["a", "c"].map(str::to_owned).to_vec())].into();
    nodes[0].duty = Duty::Follow;
    let only_leaders = Limits { moves: 0, ..Limits::NONE };
    let led = plan(&nodes, &shards, &BTreeMap::new(), &homes, only_leaders).handovers[0].to;
    assert_eq!((shards[0].leader, led), (NodeId(1), NodeId(3)), "though b is nearer");
}

#[test]
fn a_leader_far_from_home_moves_only_for_a_much_shorter_way() {
    let nodes = nodes(3, &["a", "b", "c"]);
    for (from_b, moves) in [(85_000, false), (70_000, true)] {
        let mut homes = Homes { of: [(ShardId(1), vec!["gone".to_owned()])].into(), ..Homes::default() };
        for (region, micros) in [("a", 90_000), ("b", from_b), ("c", 200_000)] {
            homes.distances.measured("gone", region, micros);
        }
        let mut nodes = nodes.clone();
        nodes.push(NodeView { node: NodeId(4), region: "gone".to_owned(), up: false, ..nodes[0].clone() });
        let plan = plan(&nodes, &shards(1, 3), &BTreeMap::new(), &homes, Limits { moves: 0, ..Limits::NONE });
        assert_eq!(!plan.handovers.is_empty(), moves, "{from_b}");
    }
}

#[test]
fn replicas_gather_around_a_home_if_that_is_worth_it() {
    let names = ["a", "b", "c", "d", "e"];
    let (nodes, mut shards) = (nodes(5, &names), shards(1, 5));
    let mut homes = Homes::default();
    for (a, from) in names.iter().enumerate() {
        for (b, to) in names.iter().enumerate().filter(|(b, _)| a != *b) {
            homes.distances.measured(from, to, 50_000 * a.abs_diff(b) as u64);
        }
    }
    homes.of = [(ShardId(1), vec!["a".to_owned()])].into();
    (shards[0].voters, shards[0].leader) = ([1, 4, 5].map(NodeId).to_vec(), NodeId(1));
    let calm = Limits { evens: Balancing::Nothing, ..Limits::NONE };
    let after = carried_out(&plan(&nodes, &shards, &BTreeMap::new(), &homes, calm), &shards);
    assert_eq!(after[0].voters, [1, 4, 2].map(NodeId), "two of three are near now");
    assert_eq!(plan(&nodes, &after, &BTreeMap::new(), &homes, calm).moves, [], "the third makes nothing faster");
}

/// How many replicas each node has once nothing moves any more; `None` if that never ends.
fn settled(nodes: &[NodeView], mut shards: Vec<ShardView>, homes: &Homes) -> Option<Vec<u32>> {
    for _ in 0..20 {
        let next = plan(nodes, &shards, &BTreeMap::new(), homes, Limits::NONE);
        if next.moves.is_empty() {
            return Some(nodes.iter().map(|node| counts(&shards, node.node).0).collect());
        }
        shards = carried_out(&next, &shards);
    }
    None
}

#[test]
fn replicas_near_home_and_even_shares_do_not_undo_each_other() {
    let (nodes, shards) = (nodes(8, &["IR", "VA", "OR", "CA"]), shards(64, 8));
    let mut homes = Homes::default();
    let ms =
        [("IR", "VA", 101), ("IR", "OR", 170), ("IR", "CA", 169), ("VA", "OR", 81), ("VA", "CA", 83), ("OR", "CA", 20)];
    for (from, to, ms) in ms {
        homes.distances.measured(from, to, ms * 1_000);
    }
    homes.of = shards.iter().map(|view| (view.shard, vec!["IR".to_owned(), "OR".to_owned()])).collect();
    assert!(settled(&nodes, shards, &homes).is_some());
}

#[test]
fn a_shard_that_is_everywhere_keeps_no_other_from_moving() {
    let (nodes, mut shards) = (nodes(5, &["north"]), shards(64, 3));
    shards[63].voters = (1..=5).map(NodeId).collect();
    let held = settled(&nodes, shards, &Homes::default()).expect("it ends");
    assert!(held.iter().all(|held| (38..=40).contains(held)), "{held:?}");
}

#[test]
fn a_lost_voter_is_replaced_by_a_standby_if_no_other_node_is_free() {
    let (mut nodes, mut shards) = (nodes(4, &["north"]), shards(1, 3));
    (nodes[2].up, nodes[2].lost) = (false, true);
    shards[0].standbys = vec![NodeId(4)];
    let moves = all(&nodes, &shards).moves;
    assert_eq!(moves, [Move { shard: ShardId(1), from: NodeId(3), to: NodeId(4), reason: Reason::Lost }]);
}

#[test]
fn what_an_operator_has_paused_keeps_no_lost_voter_in_its_place() {
    let (mut nodes, shards) = (nodes(6, &["north"]), shards(1, 3));
    (nodes[0].duty, nodes[0].paused) = (Duty::Nothing, true);
    (nodes[1].up, nodes[1].lost) = (false, true);
    let moves = all(&nodes, &shards).moves;
    assert_eq!(moves.iter().map(|moved| (moved.from, moved.reason)).collect::<Vec<_>>(), [(NodeId(2), Reason::Lost)]);
}

#[test]
fn a_new_node_relieves_its_region_although_a_distant_node_has_less() {
    // n1 is at home, n2 and n3 are near, n4 is far, and n5 and n6 are new beside n1 and n2.
    let (nodes, mut shards) = (nodes(6, &["A", "B", "C", "D"]), shards(64, 3));
    for view in &mut shards {
        view.leader = NodeId(1);
    }
    let mut homes =
        Homes { of: shards.iter().map(|view| (view.shard, vec!["A".to_owned()])).collect(), ..Homes::default() };
    for (region, ms) in [("B", 20), ("C", 20), ("D", 300)] {
        homes.distances.measured("A", region, ms * 1_000);
    }

    let after = carried_out(&plan(&nodes, &shards, &BTreeMap::new(), &homes, Limits::NONE), &shards);
    assert_eq!([1, 2, 4, 5, 6].map(|node| counts(&after, NodeId(node)).0), [32, 32, 0, 32, 32]);

    // The far node stays idle for good, which must not make every small difference worth a move.
    let mut uneven = after.clone();
    uneven.iter_mut().filter(|view| view.voters.contains(&NodeId(1))).for_each(|view| view.fields += 400);
    let large = Limits { evens: Balancing::Large, ..Limits::NONE };
    assert_eq!(plan(&nodes, &uneven, &BTreeMap::new(), &homes, large).moves, []);
}

#[test]
fn voters_end_on_different_machines_whatever_the_zones_and_the_policy() {
    let layouts = [
        ["A", "A", "A", "A"],
        ["Aa", "Aa", "Aa", "Aa"],
        ["Aa", "Aa", "Aa", "Ab"],
        ["Aa", "Ba", "Ba", "Ba"],
        ["Aa", "Ab", "Ba", "Ca"],
    ];
    for (places, is_zoned) in layouts.into_iter().flat_map(|places| [(places, false), (places, true)]) {
        let machine = |node: NodeId| (node.0 as usize - 1) / 3;
        let (mut nodes, mut shards) = (nodes(12, &[""]), shards(64, 12));
        for node in &mut nodes {
            let (region, zone) = places[machine(node.node)].split_at(1);
            (node.region, node.zone, node.machine) = (region.into(), zone.into(), machine(node.node).to_string());
        }
        let homes =
            Homes { zoned: shards.iter().map(|row| row.shard).filter(|_| is_zoned).collect(), ..Homes::default() };

        for duty in [Duty::Full, Duty::Nothing] {
            nodes[3..6].iter_mut().for_each(|node| node.duty = duty);
            let settles = (0..20).any(|_| {
                let plan = plan(&nodes, &shards, &BTreeMap::new(), &homes, Limits::NONE);
                shards = carried_out(&plan, &shards);
                plan.moves.is_empty()
            });
            assert!(settles, "{places:?}, {is_zoned}");
            for row in &shards {
                let machines: BTreeSet<usize> = row.voters.iter().map(|voter| machine(*voter)).collect();
                assert!(
                    machines.len() == 3 && (duty == Duty::Full || !machines.contains(&1)),
                    "{places:?}, {is_zoned}: {row:?}"
                );
            }
        }
    }
}

#[test]
fn a_node_has_few_partners_after_growth_and_a_repair() {
    let mut nodes = nodes(100, &["a"]);
    let settle = |nodes: &[NodeView], shards: &[ShardView]| {
        let mut after = carried_out(&all(nodes, shards), shards);
        for row in &mut after {
            row.leader = row.voters[0];
        }
        after
    };
    let grown = settle(&nodes, &shards(4_096, 80));
    nodes.iter_mut().step_by(10).for_each(|node| (node.up, node.lost) = (false, true));
    let repaired = settle(&nodes, &grown);

    let mut partners = 0;
    for NodeView { node, .. } in nodes.iter().filter(|node| node.up) {
        let shared = repaired.iter().filter(|row| row.voters.contains(node));
        partners += shared.flat_map(ShardView::members).collect::<BTreeSet<_>>().len() - 1;
        assert!((134..=139).contains(&counts(&repaired, *node).0));
    }
    assert!(partners <= 90 * 14, "{partners}");
}

#[test]
fn a_fifth_node_takes_no_more_moves_than_it_needs_whatever_small_differences_the_shards_have() {
    for seed in 0..200 {
        let mut shards = shards(8, 4);
        for (nth, view) in (1..).zip(&mut shards) {
            view.fields = (seed * nth * 7 + nth * nth) % 23;
        }
        let moves = all(&nodes(5, &["a"]), &shards).moves;
        assert!(moves.len() == 4 && moves.iter().all(|next| next.to == NodeId(5)), "{seed}: {moves:?}");
    }
}

/// Carries out plans until one is empty. Returns the rate of each leader, and the number of changes.
fn settle(nodes: &[NodeView], shards: &mut Vec<ShardView>, homes: &Homes) -> (BTreeMap<NodeId, u64>, usize) {
    let mut changes = 0;
    for _ in 0..20 {
        let plan = plan(nodes, shards, &BTreeMap::new(), homes, Limits::NONE);
        if plan.moves.is_empty() && plan.handovers.is_empty() {
            let mut rates = BTreeMap::new();
            for view in &*shards {
                *rates.entry(view.leader).or_default() += homes.busy[&view.shard];
            }
            return (rates, changes);
        }
        changes += plan.moves.len() + plan.handovers.len();
        *shards = carried_out(&plan, shards);
    }
    panic!("the plans do not end");
}

#[test]
fn busy_shards_leave_a_group_of_nodes_that_shares_them_all() {
    let nodes = nodes(12, &["a"]);
    let mut shards = shards(48, 12);
    for (nth, view) in (0..).zip(&mut shards) {
        view.voters = (1..=3).map(|voter| NodeId(nth % 12 / 3 * 3 + voter)).collect();
        view.leader = NodeId(nth % 12 + 1);
    }
    let busy = shards.iter().map(|view| (view.shard, if view.leader <= NodeId(3) { 80 } else { 20 })).collect();
    let homes = Homes { busy, are_rates_settled: true, ..Homes::default() };

    let (rates, changes) = settle(&nodes, &mut shards, &homes);
    assert!(rates.values().all(|rate| *rate <= 140 * 13 / 10) && changes < 40, "{rates:?} after {changes}");
}

#[test]
fn a_single_hot_shard_gets_a_node_to_itself_and_stays_there() {
    let nodes = nodes(3, &["a"]);
    let mut shards = shards(12, 3);
    let ShardView { shard: hot, leader, .. } = shards[1];
    let busy = shards.iter().map(|view| (view.shard, if view.shard == hot { 900 } else { 30 })).collect();

    let (rates, changes) = settle(&nodes, &mut shards, &Homes { busy, are_rates_settled: true, ..Homes::default() });
    assert_eq!((rates[&leader], shards[1].leader, changes), (900, leader, 3));
}

#[test]
fn the_small_shards_that_a_hot_one_has_displaced_do_not_come_back() {
    let mut shards = shards(4_096, 12);
    let busy = shards.iter().map(|view| (view.shard, if view.shard == ShardId(2) { 700 } else { 2 })).collect();
    let homes = Homes { busy, are_rates_settled: true, ..Homes::default() };
    let (rates, _) = settle(&nodes(12, &["a"]), &mut shards, &homes);
    assert!(rates.values().all(|rate| *rate <= 741 * 13 / 10), "{rates:?}");
}
