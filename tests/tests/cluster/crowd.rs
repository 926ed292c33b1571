//! What a player of the web page costs the shards, and the benchmark that measures a crowd of such players.

use cluster_tests::viewer::Viewer;
use cluster_tests::{Api, Cluster, LONG, N1, SMALL, Size, cli, must, program, until};
use paxos::NodeId;
use serde_json::{Value, json};
use std::fs;
use std::process::Command;

/// The work that nodes do for single players, and the work that all viewers of a block share.
const REQUESTS: &[&str] = &["icefarm_requests_total", "icefarm_subscriptions_total"];
const OVERVIEW: &[&str] = &["icefarm_overview_counts_total"];

/// Runs the load generator, which must succeed.
fn load(words: &str) -> Value {
    cli::run(Command::new(program::built("icefarm-load")).args(words.split_whitespace())).expect(0).json()
}

/// The sum of these counters over all nodes.
fn total(cluster: &Cluster, counters: &[&str]) -> u64 {
    cluster.nodes().flat_map(|node| counters.iter().map(move |counter| cluster.metric(node, counter))).sum()
}

/// The requests and subscriptions that the nodes serve for one visit.
#[derive(Debug)]
struct Cost {
    push: u64,
    poll: u64,
}

fn cost_of_a_visit(size: Size) -> Cost {
    // A busy machine would add hedged requests and retries.
    let mut cluster = Cluster::prepare_exclusive("crowd-visit", size);
    let (world, text) = (cluster.folder().join("world.toml"), include_str!("../../../maps/worlds/ice-age.toml"));
    must(fs::write(&world, text.replace(r#"ripens_after = "20s""#, r#"ripens_after = "1s""#)));
    cluster.up_with(&["--history", "--world", &world.to_string_lossy()]);
    cluster.cli().retry("ranking land");

    let visit = |player: u32, flags: &str| {
        let before = total(&cluster, REQUESTS);
        let record = load(&format!("visit {} --player {player} {flags}", cluster.http(N1)));
        assert!(player == 0 || record["outcomes"]["bought"] == 1, "{record}");
        total(&cluster, REQUESTS) - before
    };
    // The first visitor finds nothing to buy. The gateways' own rare requests can only add to a count, so the lower of two is taken.
    visit(0, "");
    Cost { push: visit(1, "").min(visit(2, "")), poll: visit(3, "--poll --idle 0") }
}

#[test]
#[ignore = "needs the machine for itself"]
fn a_visit_costs_at_most_half_more_on_a_large_cluster_unless_it_polls() {
    let small = cost_of_a_visit(Size { nodes: 3, shards: 64 });
    let large = cost_of_a_visit(Size { nodes: 6, shards: 1_024 });
    println!("3 nodes, 64 shards: {small:?}; 6 nodes, 1,024 shards: {large:?}");

    assert!(small.push >= 7, "the registration and the six commands must be counted");
    assert!(2 * large.push <= 3 * small.push, "something asks every shard or every node");
    assert!(2 * large.poll > 3 * small.poll, "the counters miss the reads that ask everybody");
}

/// A viewer of the block of `level` at the world's corner, once it has arrived.
fn overview(cluster: &Cluster, node: NodeId, level: u64) -> Viewer {
    let (mut viewer, _) = Viewer::welcomed(&cluster.http(node), "a-viewer-of-the-overview", None);
    viewer.send(&json!({ "type": "look", "id": 1, "level": level, "x": 0, "y": 0, "w": 60, "h": 60 }));
    viewer.until("the block has arrived", |viewer| viewer.seen().tiles.contains_key(&(level, 0, 0)));
    viewer
}

#[test]
fn the_overview_is_counted_for_each_block_and_not_for_each_viewer() {
    let cluster = Cluster::start("crowd-overview", SMALL);
    let at_each_node = |level| cluster.nodes().map(|node| overview(&cluster, node, level)).collect::<Vec<_>>();
    let replicas = u64::from(SMALL.nodes * SMALL.shards);
    let counts_reach = |least| {
        until("every replica has counted", LONG, || match total(&cluster, OVERVIEW) {
            counts if counts >= least => Ok(counts),
            counts => Err(format!("{counts} counts")),
        })
    };
    let _first = at_each_node(7);
    assert_eq!(counts_reach(replicas), replicas);

    // Neither more viewers nor a change has the block counted again.
    let mut more: Vec<_> = (0..4).flat_map(|_| at_each_node(7)).collect();
    Api::enter(&cluster, N1, "scrat").command((30_930, 8_190), "claim", &json!({})).expect(200);
    for viewer in &mut more {
        viewer.until("the claim is seen", |viewer| viewer.seen().tiles[&(7, 0, 0)].values().sum::<u64>() == 1);
    }
    assert_eq!(total(&cluster, OVERVIEW), replicas);

    let _of_another_block = at_each_node(6);
    assert_eq!(counts_reach(2 * replicas), 2 * replicas);
}

fn plays_without_errors(flags: &str) -> Value {
    // The benchmark starts its own nodes. This gives it a turn on the machine, and a directory that is kept if the test fails.
    let place = Cluster::prepare("crowd-bench", SMALL);
    let data = place.data().display();
    let report = load(&format!("bench-crowd --json {flags} --players 55 --shards 8 --seconds 3 --data {data}"));

    let run = &report["tested"];
    assert_eq!(
        (&run["mode"], &run["errors"], &run["errors_before"]),
        (&json!("push"), &json!({}), &json!({})),
        "{run}"
    );
    assert!(run["answer"]["per_s"].as_f64() > Some(0.0), "{run}");
    let figure = |key: &str| run[key].as_f64().unwrap_or_default();
    assert!((0.8..=1.0).contains(&(figure("viewers_per_change") / figure("neighbours_per_change"))), "{run}");
    run.clone()
}

#[test]
fn a_small_crowd_plays_in_the_ice_age() {
    let run = plays_without_errors("--world ice-age --layout fixed");
    assert_eq!(run["neighbours_per_change"], 10.0, "{run}");
}

#[test]
#[ignore = "needs the machine for itself"]
fn no_count_for_a_command_of_a_small_crowd_rises_by_a_fifth() {
    const BUDGETS: [(&str, f64); 6] = [
        ("/messages_per_command", 11.8),
        ("/per_command/socket_messages", 15.1),
        ("/per_command/http_requests", 0.0),
        // The pings every 100 s fall into the measured time only on a slow machine. Without them, it is 0.03.
        ("/per_command/pings", 0.25),
        ("/per_command/packets", 17.7),
        ("/per_command/syncs", 4.0),
    ];
    let place = Cluster::prepare_exclusive("crowd-budgets", SMALL);
    // Suggested sites are random, and would make the counts vary.
    let size = "--players 550 --layout fixed --nodes 3 --shards 16 --gateways 1 --seconds 20";
    let report = load(&format!("bench-crowd --json {size} --data {}", place.data().display()));

    let run = &report["tested"];
    println!("{} {}", run["messages_per_command"], run["per_command"]);
    for (key, budget) in BUDGETS {
        let count = run.pointer(key).and_then(Value::as_f64).expect("a count; that of packets needs CAP_NET_RAW");
        assert!(count <= 1.2 * budget, "{key} is {count:.2}, with a budget of {budget}: {run}");
    }
}

#[test]
#[ignore = "takes a long time"]
fn a_killed_gateways_players_move_and_their_commands_take_effect_once() {
    players_outlive("kill-gateway");
}

#[test]
#[ignore = "takes a long time"]
fn players_return_to_restarted_gateways_and_their_commands_take_effect_once() {
    players_outlive("restart-gateways");
}

fn players_outlive(disturbance: &str) {
    let place = Cluster::prepare(&format!("crowd-{disturbance}"), SMALL);
    let size = "--players 33 --nodes 3 --shards 8 --gateways 2 --seconds 1";
    let report = load(&format!("bench-crowd --json --{disturbance} {size} --data {}", place.data().display()));

    let outage = &report["tested"]["outage"];
    let audit = &outage["audit"];
    for count in [&outage["moved"], &outage["resent_commands"], &audit["acknowledged"]] {
        assert!(count.as_u64() > Some(0), "{outage}");
    }
    for count in [&outage["stranded"], &audit["lost"], &audit["doubled"], &audit["unanswered"]] {
        assert_eq!(count, 0, "{outage}");
    }
}

#[test]
#[ignore = "takes a long time"]
fn players_farm_through_a_cut_and_get_their_acorns_after_it() {
    let place = Cluster::prepare_exclusive("crowd-cut", SMALL);
    let size = "--players 4 --shards 8 --seconds 1";
    let report = load(&format!("bench-regions --json --cut TO --far-wallets {size} --data {}", place.data().display()));

    for count in [&report["wallets_abroad"], &report["reconnected"]["commands"], &report["outstanding"]] {
        assert!(count.as_u64() > Some(0), "{report}");
    }
}

#[test]
#[ignore = "takes a long time"]
fn players_with_local_wallets_build_deliver_and_trade_in_a_region_that_is_cut_off() {
    let place = Cluster::prepare_exclusive("crowd-local", SMALL);
    let size = "--players 6 --shards 8 --seconds 1";
    let report = load(&format!("bench-regions --json --cut TO {size} --data {}", place.data().display()));

    assert_eq!(report["wallets_abroad"], 0, "{report}");
    assert_eq!(report["spent"]["delivery"]["commands"], 6, "{report}");
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn a_small_crowd_plays_in_the_commons() {
        assert_eq!(plays_without_errors("--world commons")["layout"], "sites");
    }

    #[test]
    #[ignore = "needs nginx, and takes a long time"]
    fn a_change_goes_to_far_fewer_gateways_if_pages_name_their_area() {
        let gateways_per_change = |routing: &str| {
            let place = Cluster::prepare_exclusive(&format!("crowd-{routing}"), SMALL);
            // The gateways that newcomers have left stay subscribed for ten seconds, which must be a small part of the run.
            let size = "--players 400 --nodes 3 --shards 8 --gateways 8 --seconds 80";
            let report =
                load(&format!("bench crowd --json --routing {routing} {size} --data {}", place.data().display()));
            report["tested"]["gateways_per_change"].as_f64().expect("a count")
        };

        let scattered = gateways_per_change("scattered");
        for routing in ["areas", "nginx"] {
            let together = gateways_per_change(routing);
            assert!(together <= 0.4 * scattered, "{routing}: {together} against {scattered}");
        }
    }
}

#[test]
#[ignore = "takes a long time"]
fn small_slices_of_a_node_and_of_a_gateway_are_measured() {
    let _turn = Cluster::prepare("crowd-slice", SMALL);
    for (server, players) in [("node", 100), ("gateway", 50)] {
        let size = if server == "node" { "--nodes 10 --gateways 4" } else { "--nodes 4 --gateways 20" };
        let sample = load(&format!("bench slice --only {server} --players 1000 {size} --seconds 2"));
        assert!(sample["players"] == players && sample["cores"]["all"].as_f64() > Some(0.0), "{sample}");
    }
}

#[test]
fn a_gateway_serves_players_who_connect_in_memory() {
    let _turn = Cluster::prepare("crowd-in-memory", SMALL);
    let mut bench = Command::new(program::built("examples/large_gateway"));
    let report = cli::run(bench.args(["--json", "--players", "300", "--seconds", "2"])).expect(0).json();
    assert!(report["players"] == 300 && report["us_per_player_second"].as_f64() > Some(0.0), "{report}");
}

#[test]
#[ignore = "takes a long time"]
fn a_festival_on_one_chunk_makes_one_node_the_busiest() {
    let place = Cluster::prepare("crowd-festival", SMALL);
    let size = "--nodes 3 --shards 8 --rate 80 --chunks 1 --minutes-before 0 --minutes 0 --skip-merges";
    let report = load(&format!("bench festival --json {size} --data {}", place.data().display()));
    assert!(report["busiest_over_mean"]["onset"].as_f64() > Some(1.3) && report["failed_commands"] == 0, "{report}");
}

#[test]
#[ignore = "takes a long time"]
fn claims_go_on_while_the_store_divides_a_shard_with_a_journal() {
    let place = Cluster::prepare("crowd-split", SMALL);
    let size = "--fields 5000 --farm 1 --journal 3000 --nodes 1 --seconds 2";
    let report = load(&format!("bench split --json {size} --data {}", place.data().display()));
    assert!(report["longest_ms"]["tested"]["child"].as_f64() > Some(0.0), "{report}");
}

#[test]
#[ignore = "takes a long time"]
fn a_backlog_of_timers_drains_beside_a_crowd() {
    let place = Cluster::prepare("crowd-timers", SMALL);
    let size = "--owners 500 --players 50 --shards 8 --seconds 3";
    let report = load(&format!("bench timers --json {size} --data {}", place.data().display()));
    assert!(
        report["backlog"]["asked"].as_u64() >= Some(500) && report["delay"]["timers"].as_u64() >= Some(50),
        "{report}"
    );
}
