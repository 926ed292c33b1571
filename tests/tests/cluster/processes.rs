//! `icefarm up` and its nodes as processes: which process stops which, what each reports, and what is still there afterwards.

use client::Submission;
use cluster_tests::{Cli, Cluster, N1, N2, Program, SMALL, Signal, Size, http, must, until, until_contains};
use paxos::NodeId;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};
use world::{CharacterId, Command, FieldId};

/// The time limit for everything that takes a second or two.
const LONG: Duration = Duration::from_secs(30);
const WAITS_FOR_LOCK: &str = "waiting up to 5 s for it to finish";
const ALL_ENDED: &str = "all nodes have ended";

#[test]
fn sigterm_stops_everything_and_up_again_goes_on_with_everything() {
    let mut cluster = Cluster::prepare("again", Size::default());
    cluster.up();
    let cli = cluster.cli();
    let quic = |cluster: &Cluster| cluster.profile().nodes.iter().map(|node| node.quic.clone()).collect::<Vec<_>>();
    let before = quic(&cluster);
    for x in 30_980..30_985 {
        cli.json(&format!("claim {x},8190 --as scrat"), 0);
    }
    let planted = cli.json("plant 30980,8190 lichen --as scrat", 0);
    let pids: Vec<u32> = cluster.nodes().map(|node| cluster.pid(node)).collect();
    println!("stopped in {:?}", cluster.down());
    assert!(pids.iter().all(|pid| !harness::procfs::is_running(*pid)));
    assert!(cluster.nodes().all(|node| !cluster.home(node).join("pid").exists()), "pid files go with their processes");
    println!("up again in {:?}", cluster.up());
    assert_eq!(quic(&cluster), before, "QUIC ports are chosen once");
    assert!(cluster.nodes().all(|node| !pids.contains(&cluster.pid(node))));
    let kept = cli.json("field 30980,8190", 0);
    assert_eq!(kept["field"], planted["field"]);
    assert_eq!(cli.json("view 30980,8190 --size 5x1", 0)["fields"].as_array().map(Vec::len), Some(5));
    assert_eq!(cli.json("player scrat", 0)["player"]["fields"], 5);
    cluster.end();
}

#[test]
fn up_again_serves_where_it_did_before_unless_it_is_told_otherwise() {
    let mut cluster = Cluster::start("same-address", SMALL);
    let file = cluster.home(N1).join("node.toml");
    let read = || fs::read_to_string(&file).expect("it was written");
    cluster.down();
    let edited = format!("# Ours since the spring.\n{}", read());
    fs::write(&file, &edited).expect("ours");
    let http = cluster.http(N1);
    let mut up = Program::start("icefarm up", cluster.cli().command().args(["up", "--data"]).arg(cluster.data()));
    must(up.wait_line("ready", LONG));
    assert_eq!(http::get(&http, "/readyz").expect("an answer").0, 200);
    assert_eq!(read(), edited);
    up.signal(Signal::TERM);
    assert!(up.wait_ended(LONG).success(), "{}", up.stderr());
}

#[test]
fn a_restarted_node_waits_out_the_lease_grants_that_it_has_forgotten() {
    let mut cluster = Cluster::prepare("forgotten", SMALL);
    cluster.found();
    // The lease grants of n2 last this long, those of n3 one second.
    cluster.configure(N2, &["election_timeout_ms = 6000"]);
    cluster.up();
    let operator = cluster.operator();
    operator.wait_leads(N1);
    cluster.kill_together(&[N1, N2]);
    let begin = Instant::now();
    cluster.run_nodes(&[N2]);
    let took = begin.elapsed();
    assert!(took >= Duration::from_secs(6), "n1's shards have another leader after {took:?}");
    cluster.end();
}

#[test]
fn sigterm_also_stops_a_node_restarted_by_hand_and_a_paused_one() {
    let mut cluster = Cluster::start("stubborn", SMALL);
    cluster.kill(N1);
    cluster.run_nodes(&[N1]);
    cluster.signal(N2, Signal::STOP);
    // `down` itself checks the ten seconds of the contract, and that no process is left.
    println!("stopped in {:?} with a node that hears no signal but SIGKILL", cluster.down());
}

#[test]
fn a_node_that_is_stopped_hands_its_shards_to_the_next_voters_at_once() {
    let mut cluster = Cluster::prepare("leaving", SMALL);
    cluster.found();
    for node in cluster.nodes() {
        cluster.configure(node, &["election_timeout_ms = 20000"]);
    }
    cluster.up();
    let operator = cluster.operator();
    let (leaver, led) = operator.busiest();
    cluster.signal(leaver, Signal::TERM);
    // If the others waited until the node missed its heartbeats, or might stand again, this would take ten seconds from the node's end.
    until("others lead its shards", Duration::from_secs(10), || {
        let shards = operator.shards().shards;
        let left = |shard: &&client::ShardStatus| led.contains(&shard.shard);
        let lead = shards.iter().filter(left).map(|shard| shard.leader).collect::<Vec<_>>();
        let led = lead.iter().all(|leader| leader.is_some_and(|leader| leader != leaver));
        if led { Ok(()) } else { Err(format!("led by {lead:?}")) }
    });
    cluster.end();
}

#[test]
fn a_killed_node_is_reported_with_how_to_restart_it_and_stays_down_until_somebody_does() {
    let mut cluster = Cluster::start("reported", SMALL);
    let cli = cluster.cli();
    cli.json("claim 30980,8190 --as scrat", 0);
    cluster.kill(N2);
    let config = cluster.home(N2).join("node.toml").display().to_string();
    let printed = until_contains("n2", || cluster.up_process().stderr());
    assert!(printed.contains("SIGKILL") && printed.contains(&format!("icefarm node --config {config}")), "{printed}");
    let nodes = cli.json("admin nodes", 0);
    assert_eq!((&nodes["nodes"][1]["node"], &nodes["nodes"][1]["state"]), (&"n2".into(), &"down".into()));
    // (Another node may have to take over first.)
    cli.json("claim 30981,8190 --as scrat --timeout 30s", 0);
    assert_eq!(cluster.running(N2), None, "nobody restarted it");
    cluster.run_nodes(&[N2]);
    cluster.operator().wait_caught_up(LONG);
    let own = cli.json("field 30981,8190 --read eventual --from n2", 0);
    assert_eq!((&own["field"]["owner"], &own["receipt"]["node"]), (&"scrat".into(), &"n2".into()));
    assert_eq!(cluster.up_process().stderr().matches("has ended").count(), 1, "told once");
    cluster.end();
}

#[test]
fn a_node_and_admin_verify_wait_for_a_killed_node_to_release_its_lock() {
    let mut cluster = Cluster::start("let-go", SMALL);
    cluster.kill(N2);
    let held = hold_lock(&cluster, N2);
    let home = cluster.home(N2).display().to_string();
    let mut verify = Program::start("icefarm admin verify", cluster.cli().command().args(["admin", "verify", &home]));
    verify.wait_stderr(WAITS_FOR_LOCK);
    drop(held);
    assert_eq!(verify.wait_ended(LONG).code(), Some(0), "{}", verify.stderr());

    let held = hold_lock(&cluster, N2);
    cluster.restart(N2);
    until_contains(WAITS_FOR_LOCK, || cluster.log(N2));
    drop(held);
    cluster.wait_ready(&[N2], LONG);
    cluster.end();
}

#[test]
fn up_waits_for_a_node_that_takes_long_to_open_its_data() {
    let mut cluster = Cluster::start("slow-start", SMALL);
    cluster.kill(N2);
    let _lock = hold_lock(&cluster, N2);

    // The other nodes die only when this start is under way, however slowly the machine starts a process.
    let mut starting = Program::start("icefarm node", &mut cluster.node_command(N2));
    until_contains(WAITS_FOR_LOCK, || cluster.log(N2));
    starting.signal(Signal::STOP);
    cluster.kill_together(&[N1, NodeId(3)]);

    // Each start waits for the lock as long as `up` waits for a running node.
    for _ in 0..2 {
        cluster.refused_start(N2);
    }
    assert!(!cluster.up_process().stderr().contains(ALL_ENDED));

    starting.kill();
    assert_eq!(must(cluster.up_process().wait(LONG)).code(), Some(6));
    assert!(cluster.up_process().stderr().contains(ALL_ENDED));
}

#[test]
fn up_does_not_count_its_own_stall_as_time_without_nodes() {
    let mut cluster = Cluster::start("stalled-up", SMALL);
    cluster.kill_together(&[N2, NodeId(3)]);
    let _lock = hold_lock(&cluster, N2);
    cluster.kill(N1);
    until_contains("node n1 has ended", || cluster.up_process().stderr());

    cluster.up_process().signal(Signal::STOP);
    cluster.refused_start(N2);
    let resumed = Instant::now();
    cluster.up_process().signal(Signal::CONT);

    assert_eq!(must(cluster.up_process().wait(LONG)).code(), Some(6));
    assert!(resumed.elapsed() > Duration::from_secs(1), "most of its five seconds were left");
}

/// Locks a dead node's data, as the node does for as long as the disk is busy with its requests.
fn hold_lock(cluster: &Cluster, node: NodeId) -> fs::File {
    let lock = must(fs::File::open(cluster.home(node).join("data/LOCK")));
    until("the dead node lets go", LONG, || lock.try_lock().map_err(|error| error.to_string()));
    lock
}

#[test]
fn nodes_do_not_outlive_an_up_that_was_killed() {
    let mut cluster = Cluster::start("orphans", SMALL);
    cluster.cli().json("claim 30980,8190 --as scrat", 0);
    cluster.up_process().kill();
    let begin = Instant::now();
    until("no node is left", LONG, || {
        let left: Vec<NodeId> = cluster.nodes().filter(|node| cluster.running(*node).is_some()).collect();
        if left.is_empty() { Ok(()) } else { Err(format!("{left:?} run")) }
    });
    println!("the last node ended {:?} after up was killed", begin.elapsed());
    cluster.up();
    assert_eq!(cluster.cli().json("field 30980,8190", 0)["field"]["owner"], "scrat");
    cluster.end();
}

#[test]
fn healthz_says_alive_and_readyz_says_whether_claims_are_served() {
    let mut cluster = Cluster::start("health", SMALL);
    for node in cluster.nodes() {
        let addr = cluster.http(node);
        assert_eq!(http::get(&addr, "/healthz"), Ok((200, "ok\n".to_owned())));
        assert_eq!(http::get(&addr, "/readyz").map(|(status, _)| status), Ok(200));
        assert_eq!(http::get(&addr, "/nowhere").map(|(status, _)| status), Ok(404));
    }
    cluster.kill_together(&[NodeId(2), NodeId(3)]);
    let addr = cluster.http(N1);
    let body = until("the survivor says that it does not serve", LONG, || match http::get(&addr, "/readyz")? {
        (503, body) => Ok(body),
        (status, body) => Err(format!("{status} {body}")),
    });
    assert!(body.contains("urn:icefarm:problem:not-ready") && body.contains("leader"), "{body}");
    assert_eq!(http::get(&addr, "/healthz").map(|(status, _)| status), Ok(200), "alive all the same");
    cluster.restart(N2);
    cluster.wait_ready(&[N1, N2], LONG);
    cluster.end();
}

/// Gives six commands, each after a registration. The last is rejected.
async fn play(profile: client::Profile) {
    let mut options = client::Options::default();
    // A command that is not answered in time is sent again, and its answers are counted twice.
    (options.requests.attempt_timeout, options.requests.request_timeout) = (LONG, LONG);
    let client = client::Client::connect(profile, options).await.expect("the cluster is up");
    for (x, name) in (30_980..30_985).map(|x| (x, "scrat")).chain([(30_980, "sid")]) {
        let (player, field) = (client.player(name).expect("a name"), FieldId::new(x, 8_190).expect("on the grid"));
        player.submit(Command::Register).await.expect("all nodes are up");
        let claimed = player
            .submit(Submission::from(Command::Claim { field, character: CharacterId(0) }).without_registration())
            .await;
        assert_eq!(claimed.is_ok(), name == "scrat", "{claimed:?}");
    }
}

#[test]
fn metrics_count_what_was_done_and_name_each_shard_only_when_asked() {
    let cluster = Cluster::start("metrics", SMALL);
    cluster.operator().run(play(cluster.profile()));
    let figures = |cluster: &Cluster, path: &str| -> Vec<String> {
        let texts = cluster.nodes().map(|node| http::get(&cluster.http(node), path).expect("it answers"));
        texts.map(|(status, text)| if status == 200 { text } else { panic!("{status} {text}") }).collect()
    };
    let sum_of = |texts: &[String], name: &str| -> u64 {
        let lines = texts.iter().flat_map(|text| text.lines()).filter_map(|line| line.strip_prefix(name));
        lines.map(|rest| rest.trim().parse::<u64>().unwrap_or_else(|_| panic!("{name}{rest}"))).sum()
    };
    // (The nodes are asked one after the other, and a shard may change its leader meanwhile.)
    let texts = until("everything is led and heard", LONG, || {
        let texts = figures(&cluster, "/metrics");
        let now = ["icefarm_shards_led ", "icefarm_replicas ", "icefarm_peer_heard{peer=\"n1\"}"];
        let now = now.map(|name| sum_of(&texts, name));
        if now == [8, 24, 2] { Ok(texts) } else { Err(format!("{now:?}")) }
    });
    let sum = |name: &str| sum_of(&texts, name);
    // Five claims, and a registration before each of the six commands (most of these only repeat one).
    assert_eq!(sum("icefarm_commands_total{outcome=\"done\"}"), 11);
    assert_eq!(sum("icefarm_commands_total{outcome=\"rejected\"}"), 1);
    assert!(sum("icefarm_log_syncs_total ") >= 16, "each command was synced on two nodes");
    assert!(sum("icefarm_log_sync_seconds_count ") > 0);
    assert!(texts.iter().all(|text| !text.contains("shard=")));
    let turns = ["icefarm_turn_seconds_count", "icefarm_batch_items_count", "icefarm_clock_lead_seconds"];
    assert!(turns.iter().all(|name| texts.iter().all(|text| text.contains(name))), "{}", texts[0]);
    let each = "leader_node lease_seconds chosen_slot applied_slot checkpointed_slot voter_lag_slots queued_commands \
        waiting_reads watchers in_flight_slots batches batched_commands";
    for text in figures(&cluster, "/metrics?per=shard") {
        for name in each.split_whitespace() {
            let of = format!("icefarm_shard_{name}{{shard=");
            assert_eq!(text.lines().filter(|line| line.starts_with(&of)).count(), 8, "{name}");
        }
    }
    assert_eq!(http::get(&cluster.http(N1), "/metrics?per=field").map(|(status, _)| status), Ok(400));
    cluster.end();
}

#[test]
fn up_prints_a_table_the_next_steps_and_ready_on_a_line_of_its_own() {
    let mut cluster = Cluster::prepare("table", SMALL);
    cluster.up();
    let printed = cluster.up_process().stdout();
    for node in cluster.nodes() {
        let row =
            printed.lines().find(|line| line.starts_with(&node.to_string())).unwrap_or_else(|| panic!("{printed}"));
        let entry = cluster.profile().node(node).cloned().expect("the profile has every node");
        for value in [cluster.pid(node).to_string(), entry.quic, entry.http] {
            assert!(row.contains(&value), "no {value} in {row:?}");
        }
        let logs = fs::read_dir(cluster.home(node).join("logs")).expect("the node has a folder for its logs");
        assert!(logs.count() > 0);
    }
    assert_eq!(printed.lines().filter(|line| *line == "ready").count(), 1, "{printed}");
    assert!(printed.contains("claim ") && printed.contains("ICEFARM_CLUSTER"), "{printed}");
    for secret in ["client.toml", "ca/token.key", "n1/keys/node.key"] {
        let mode = fs::metadata(cluster.data().join(secret)).expect(secret).permissions().mode();
        assert_eq!(mode & 0o077, 0, "{secret} is readable by others");
    }
    cluster.end();
}

#[test]
fn one_node_alone_and_five_with_three_voters_each_serve_claims() {
    for options in [Size { nodes: 1, shards: 4 }, Size { nodes: 5, shards: 16 }] {
        let mut cluster = Cluster::prepare("sizes", options);
        cluster.up();
        let cli: Cli = cluster.cli();
        for x in (30_000..31_000).step_by(100) {
            let answer = cli.words(&format!("claim {x},8190 --as scrat --json"));
            assert!(matches!(answer.status, Some(0 | 3)), "{answer:#?}");
        }
        let shards = cli.json("admin shards", 0);
        let voters = |shard: &serde_json::Value| shard["voters"].as_array().map(Vec::len);
        let shards = shards["shards"].as_array().expect("a list");
        assert_eq!(shards.len(), options.shards as usize);
        assert!(shards.iter().all(|shard| voters(shard) == Some(if options.nodes == 1 { 1 } else { 3 })));
        cluster.operator().wait_caught_up(LONG);
        cluster.down();
    }
}

#[test]
fn a_watch_tells_every_change_once_although_the_node_it_asks_is_killed() {
    let mut cluster = Cluster::prepare("watch", Size { nodes: 3, shards: 8 });
    cluster.up();
    let cli = cluster.cli();
    cli.json("claim 30980,8190 --as scrat", 0);
    let mut watch = Program::start("watch", cli.command().args(["watch", "30960,8180", "--json"]));
    let lines = |watch: &Program| -> Vec<Value> {
        let printed = watch.stdout();
        // A line without a newline at its end is still incomplete.
        let whole = printed.rfind('\n').map_or("", |end| &printed[..end]);
        whole.lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect()
    };
    let wait_for = |watch: &Program, count: usize| {
        until(&format!("{count} lines"), LONG, || {
            let lines = lines(watch);
            if lines.len() >= count { Ok(lines) } else { Err(format!("{lines:?} {}", watch.stderr())) }
        })
    };
    let view = &wait_for(&watch, 1)[0];
    assert_eq!((&view["outcome"], &view["fields"][0]["owner"]), (&json!("ok"), &json!("scrat")));

    cli.json("claim 30981,8190 --as sid", 0);
    let lines_now = wait_for(&watch, 2);
    assert_eq!(lines_now[1]["event"], "changed");
    assert_eq!((&lines_now[1]["field"]["x"], &lines_now[1]["field"]["owner"]), (&json!(30981), &json!("sid")));
    assert_eq!(lines_now[1]["receipt"]["level"], "eventual");

    // Whichever node the watch is connected to: each node is killed and comes back while the land goes on changing.
    let mut expected = 2;
    for node in cluster.nodes() {
        cluster.kill(node);
        for word in ["abandon", "claim"] {
            cli.json(&format!("{word} 30981,8190 --as sid --timeout 30s"), 0);
            expected += 1;
            wait_for(&watch, expected);
        }
        cluster.restart(node);
        cluster.wait_ready(&cluster.nodes().collect::<Vec<_>>(), LONG);
    }
    let versions = |lines: &[Value]| -> Vec<u64> {
        lines[1..].iter().map(|line| line["field"]["version"].as_u64().expect("a number")).collect()
    };
    assert_eq!(versions(&lines(&watch)), [1, 2, 3, 4, 5, 6, 7], "each once, in order");

    watch.signal(Signal::INT);
    assert_eq!(watch.wait_ended(LONG).code(), Some(0), "{}", watch.stderr());
}

#[test]
fn a_session_file_remembers_what_was_seen_and_says_what_is_wrong_with_it() {
    let cluster = Cluster::start("sessions", SMALL);
    let cli = cluster.cli();
    let file = cluster.folder().join("seen.session");
    let session = format!("--session {}", file.display());
    for x in 30_980..30_985 {
        cli.json(&format!("claim {x},8190 --as scrat {session}"), 0);
        for node in cluster.nodes() {
            // Whichever node is asked has to wait until it has caught up with the session.
            let read = cli.json(&format!("field {x},8190 --read session --from {node} {session}"), 0);
            assert_eq!(
                (&read["field"]["owner"], &read["receipt"]["node"]),
                (&json!("scrat"), &json!(node.to_string())),
                "{read}"
            );
        }
    }
    let kept = fs::read_to_string(&file).expect("it was written");
    let [token, own] = kept.lines().collect::<Vec<_>>()[..] else { panic!("a token and the cluster: {kept}") };
    fs::write(&file, format!("{token}\n{}\n", own.replace(|digit| digit != '0', "1"))).expect("ours");
    let _ = cli.words(&format!("field 30980,8190 {session}")).expect(2).mentions(&[
        "belongs to another cluster",
        own,
        "remove the file",
    ]);
    fs::write(&file, format!("{token}\n")).expect("ours");
    cli.json(&format!("field 30980,8190 {session}"), 0);
    fs::write(&file, "").expect("ours");
    cli.json(&format!("field 30980,8190 {session}"), 0);
    assert!(fs::read_to_string(&file).expect("it was written").contains(own), "an empty file begins a new session");
    fs::write(&file, "no session").expect("ours");
    let _ = cli.words(&format!("field 30980,8190 {session}")).expect(2).mentions(&["seen.session", "remove the file"]);
    assert_eq!(fs::read_to_string(&file).expect("still there"), "no session", "whose file it is, we do not know");
    let nowhere = format!("--session {}", cluster.folder().join("no/such/folder").display());
    let _ = cli.words(&format!("field 30980,8190 {nowhere}")).expect(6).mentions(&["no/such/folder", "--session"]);
    cluster.end();
}

#[test]
fn the_systemd_unit_restarts_a_node_whose_port_is_taken_but_not_one_whose_data_is_damaged() {
    let unit = include_str!("../../../crates/icefarm/package/icefarm@.service");
    let setting = |key: &str| unit.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    let prevents = |status: i32| {
        setting("RestartPreventExitStatus").is_some_and(|list| list.split(' ').any(|each| each == status.to_string()))
    };
    assert_eq!(setting("StartLimitIntervalSec"), Some("0"), "a port may be taken for more than five starts");
    let cluster = Cluster::prepare("unit", SMALL);
    cluster.found();
    let status = |variable: Option<&str>| {
        let mut command = cluster.cli().command();
        command.arg("node").arg("--config").arg(cluster.home(N1).join("node.toml"));
        command.envs(variable.and_then(|variable| variable.split_once('=')));
        Program::start("icefarm node", &mut command).wait_ended(LONG).code().expect("no signal")
    };
    let _taken = std::net::TcpListener::bind(cluster.http(N1)).expect("the port is this test's");
    assert_eq!(status(None), 6, "as in every release");
    assert!(!prevents(status(setting("Environment"))));
    fs::write(cluster.home(N1).join("data/VERSION"), "damaged").expect("room");
    assert!(prevents(status(setting("Environment"))));
}
