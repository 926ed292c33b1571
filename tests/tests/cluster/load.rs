//! The load generator against real clusters: what it reports, what it detects, and what it refuses.

use cluster_tests::cli::{self, Answer};
use cluster_tests::{Cluster, LONG, Program, SMALL, Signal, Size, program, until};
use paxos::NodeId;
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tokio::task::JoinSet;
use world::{CharacterId, FieldId};

/// A village that is small and busy.
const VILLAGE: &str = r#"
about = "A test."
[players]
count = 300
homes = "cities"
cities = 3
connections = 2
[arrival]
rate = 1_000
[mix]
claim = 3
farm = 5
look = 3
visit = 6
watch = 0.2
abandon = 0.3
contest = 1
[contest]
fields = 16
[reads]
visit = "bounded:500"
[run]
warm_up = "1s"
duration = "4s"
"#;

/// `icefarm-load run` on `cluster`, with this profile.
fn run(cluster: &Cluster, profile: &str, more: &[&str]) -> Command {
    let file = cluster.folder().join("profile.toml");
    fs::write(&file, profile).expect("ours");
    let mut command = Command::new(program::built("icefarm-load"));
    command.arg("run").arg(&file).arg("--cluster").arg(cluster.profile_file());
    if !more.contains(&"--out") {
        command.arg("--out").arg(cluster.folder().join("report"));
    }
    command.args(more);
    command
}

/// How a report says that the cluster was slow.
const WAITED: &str = "the cluster kept players waiting";

/// Expects a run to succeed, or to fail only because this machine was too slow to generate or serve the load.
fn completed(answer: Answer) -> Answer {
    let is_slow = |word| answer.stderr.contains(word);
    let starved = answer.status == Some(3) && (is_slow("the generator could not keep up") || is_slow(WAITED));
    if starved { answer } else { answer.expect(0) }
}

fn report(cluster: &Cluster) -> Value {
    let text = fs::read_to_string(cluster.folder().join("report/report.json")).expect("it was written");
    serde_json::from_str(&text).expect("it is JSON")
}

fn has(folder: &Path, name: &str, words: &[&str]) {
    let text = fs::read_to_string(folder.join(name)).expect("it was written");
    for word in words {
        assert!(text.contains(word), "{name} has no '{word}'");
    }
}

#[test]
fn a_run_survives_a_killed_node_without_wrong_answers() {
    let mut cluster = Cluster::start("load-village", SMALL);
    let faults = "[[faults]]\nat = \"1s\"\ndo = \"kill\"\nnode = \"n2\"\n[[faults]]\nat = \"2500ms\"\ndo = \"restart\"\nnode = \"n2\"\n";
    let answer = completed(cli::run(&mut run(&cluster, &format!("{VILLAGE}{faults}"), &["--seed", "7"])));
    let answer = answer.mentions(&["kill n2", "restart n2"]);
    assert!(answer.stdout.contains("wrong answers: 0") && answer.stdout.contains("report.html"), "{answer:#?}");
    let report = report(&cluster);
    assert_eq!((&report["seed"], &report["players"], &report["wrong_answers"]), (&7.into(), &300.into(), &0.into()));
    // 4,000 actions were due. However late they are answered, they are in here.
    assert!(report["latency_ms"]["all"]["count"].as_u64() > Some(2_000), "{}", report["latency_ms"]["all"]);
    assert!(report["throughput_per_s"].as_f64() > Some(0.0), "{}", report["throughput_per_s"]);
    for kind in ["all", "claim", "plant", "look", "visit", "watch"] {
        let latency = &report["latency_ms"][kind];
        assert!(latency["p50"].as_f64() <= latency["p99"].as_f64() && latency["p99"].is_f64(), "{kind}: {latency}");
    }
    assert!(
        report["staleness_ms"]["p99"].is_f64()
            && report["syncs_per_claim"].is_f64() == report["cpu_s_per_1000"]["servers"].is_f64()
    );
    assert!(report["checked"]["fields"].as_u64() > Some(50), "{}", report["checked"]);
    assert!(report["checked"]["contested_operations"].as_u64() > Some(50), "{}", report["checked"]);
    assert_eq!(report["faults"].as_array().map(Vec::len), Some(2));
    assert!(report["hardware"]["cores"].is_u64() && report["versions"]["n1"].is_string());
    has(&cluster.folder().join("report"), "report.html", &["<svg", "kill n2", "No wrong answer", "--seed 7"]);
    // The same players would already own land. (All nodes have to be up for that answer.)
    cluster.wait_ready(&[NodeId(2)], LONG);
    let _ = cli::run(&mut run(&cluster, VILLAGE, &["--seed", "7"])).expect(2).mentions(&["--seed 7", "choose another"]);
    cluster.end();
}

#[test]
fn a_run_that_sees_a_wrong_answer_fails_whatever_its_speed() {
    let cluster = Cluster::start("load-wrong", SMALL);
    let rush = VILLAGE.replace("fields = 16", "fields = 16\nat = \"30976,8192\"");
    let rush = rush.replace("contest = 1", "contest = 20").replace("\"4s\"", "\"8s\"");
    let mut running = Program::start("icefarm-load", &mut run(&cluster, &rush, &["--seed", "8"]));
    // Abandon a player's field in that player's name. To the generator this looks as if the cluster had lost it.
    let cli = cluster.cli();
    until("a player's land is given up behind its back", LONG, || {
        let view = cli.json("view 30976,8192 --size 64x2 --read strong", 0);
        let fields = view["fields"].as_array().cloned().unwrap_or_default();
        let field = fields.first().ok_or("nobody has any yet")?;
        let (x, y, owner) = (&field["x"], &field["y"], field["owner"].as_str().unwrap_or_default());
        let answer = cli.words(&format!("abandon {x},{y} --as {owner}"));
        if answer.status == Some(0) { Ok(()) } else { Err(answer.stderr) }
    });
    assert_eq!(running.wait_ended(LONG).code(), Some(1), "{}", running.stderr());
    let report = report(&cluster);
    assert!(report["wrong_answers"].as_u64() > Some(0), "{report}");
    has(&cluster.folder().join("report"), "report.html", &["WRONG ANSWERS"]);
    assert!(running.stderr().contains("WRONG ANSWER"), "{}", running.stderr());
    cluster.end();
}

#[test]
fn a_run_that_is_interrupted_reports_what_it_has_measured() {
    let cluster = Cluster::start("load-interrupted", SMALL);
    let long = VILLAGE.replace("\"4s\"", "\"1h\"");
    let mut running = Program::start("icefarm-load", &mut run(&cluster, &long, &[]));
    until("it measures", LONG, || {
        let printed = running.stderr();
        let measured = printed.lines().filter(|line| line.contains("/s") && !line.contains("warm-up")).count();
        if measured > 0 { Ok(()) } else { Err(printed) }
    });
    running.signal(Signal::INT);
    assert_eq!(running.wait_ended(LONG).code(), Some(130), "{}", running.stderr());
    let report = report(&cluster);
    assert_eq!((&report["interrupted"], &report["wrong_answers"]), (&true.into(), &0.into()));
    assert!(report["duration_s"].as_f64() < Some(60.0) && report["latency_ms"]["all"]["count"].as_u64() > Some(100));
    cluster.end();
}

#[test]
#[ignore = "needs the machine for itself"]
fn a_stall_is_attributed_to_the_cluster_and_not_to_the_generator() {
    let cluster = Cluster::prepare_exclusive("load-stalled", SMALL).started();
    let nodes = ["n1", "n2", "n3"];
    let faults = |at: &str, deed: &str| -> String {
        nodes.map(|node| format!("[[faults]]\nat = \"{at}\"\ndo = \"{deed}\"\nnode = \"{node}\"\n")).concat()
    };
    let profile =
        format!("{VILLAGE}{}{}", faults("1s", "pause"), faults("4s", "resume")).replace("\"4s\"\n[[", "\"8s\"\n[[");
    let _ = cli::run(&mut run(&cluster, &profile, &[])).expect(3).mentions(&[WAITED]);
    // (On a busy machine the generator may be late as well, but not by seconds.)
    let report = report(&cluster);
    let [cluster_s, generator_s] =
        ["held_up_p99_ms", "generator_late_p99_ms"].map(|part| report[part].as_f64().expect("a figure") / 1e3);
    assert!(
        generator_s < cluster_s / 4.0,
        "the generator is blamed for {generator_s} s, the cluster for {cluster_s} s"
    );
    cluster.end();
}

/// Claims at a fixed rate, with nothing of the generator's code. Returns how long each answer took in milliseconds, sorted, and counted from
/// when its claim was due.
#[tokio::main(flavor = "current_thread")]
async fn claim_steadily(profile: client::Profile, every: Duration, count: u32) -> Vec<f64> {
    let client = client::Client::connect(profile, client::Options::default()).await.expect("the cluster is up");
    let field = FieldId::new(30_930, 8_190).expect("in the world");
    let mut claims = JoinSet::new();
    let mut ticks = tokio::time::interval(every);
    for nth in 0..count {
        let player = client.player(&format!("steady-{}", nth % 64)).expect("a name");
        let due = ticks.tick().await;
        claims.spawn(async move {
            // Only the first can have the field. The others' refusals are decided in the same way.
            let answer = player.submit(world::Command::Claim { field, character: CharacterId(0) }).await;
            assert!(matches!(answer, Ok(_) | Err(client::Error::Rejected(..))), "{answer:?}");
            due.elapsed().as_secs_f64() * 1e3
        });
    }
    let mut took = claims.join_all().await;
    took.sort_by(f64::total_cmp);
    took
}

#[test]
#[ignore = "takes a long time"]
fn players_may_have_land_before_and_a_worse_report_fails_a_comparison() {
    let cluster = Cluster::start("load-settled", SMALL);
    let profile =
        VILLAGE.replace("count = 300", "count = 300\nsettled = 2").replace("rate = 1_000", "every = \"500ms\"");
    let answer = completed(cli::run(&mut run(&cluster, &profile, &[])));
    assert!(answer.stdout.contains("of the players did something"), "{answer:#?}");
    let report = report(&cluster);
    assert!(report["latency_ms"]["enter"].is_null(), "everybody has entered already: {}", report["latency_ms"]);
    assert!(report["per_player"]["mean"].as_f64() > Some(4.0), "{}", report["per_player"]);
    let folder = cluster.folder().join("report");
    // (On a busy machine the generator may fall behind, and such a report guards nothing.)
    let mut sound = report.clone();
    sound["saturated"] = Value::Bool(false);
    fs::write(folder.join("report.json"), sound.to_string()).expect("it can be written");
    let compare = |more: &[&str]| {
        cli::run(Command::new(program::built("icefarm-load")).arg("compare").args([&folder, &folder]).args(more))
    };
    let _ = compare(&["--max-p99", "1.2", "--min-throughput", "0.9"]).expect(0);
    // A node that is too busy to tell its figures leaves a report without them, and then nothing is known to be good.
    if report["cpu_s_per_1000"]["servers"].is_f64() {
        let _ = compare(&["--max-cpu", "1.1"]).expect(0);
    } else {
        let _ = compare(&["--max-cpu", "1.1"]).expect(3).mentions(&["a report has no such figure"]);
    }
    let _ = compare(&["--max-p99", "0.9"]).expect(3).mentions(&["p99 ms: 1.00 times, and the limit is 0.9"]);
    cluster.end();
}

#[test]
fn a_run_that_misses_its_profile_s_thresholds_fails() {
    let cluster = Cluster::start("load-missed", SMALL);
    let pass = "[pass]\nthroughput_per_s = 1_000_000\np99_ms = { claim = 0.001 }\nerrors = 0\n";
    let profile = format!("{VILLAGE}{pass}").replace("\"4s\"", "\"1s\"");
    let words = ["profile asks for", "1000000 were asked for", "p99 of claim", "0.001 were asked for"];
    let _ = cli::run(&mut run(&cluster, &profile, &[])).expect(3).mentions(&words);
    let report = report(&cluster);
    let missed = report["missed"].as_array().expect("a list").iter().filter_map(Value::as_str);
    assert_eq!(missed.filter(|missed| !missed.contains(WAITED)).count(), 2, "{}", report["missed"]);
    cluster.end();
}

#[test]
fn a_profile_that_cannot_be_run_is_refused_before_anything_is_started() {
    let cluster = Cluster::prepare("load-refused", SMALL);
    let refused = |profile: &str, more: &[&str], words: &[&str]| {
        let _ = cli::run(&mut run(&cluster, profile, more)).expect(2).mentions(words);
    };
    refused(
        &VILLAGE.replace("visit = 6", "dance = 6"),
        &[],
        &["profile.toml", "line", "unknown field `dance`", "visit"],
    );
    refused(&VILLAGE.replace("count = 300", "count = 0"), &[], &["players.count = 0", "1 to"]);
    refused(VILLAGE, &["--in-flight", "5"], &["--in-flight", "closed"]);
    refused(VILLAGE, &["--out", "/dev/null/here"], &["/dev/null/here", "no report can be written"]);
    refused(VILLAGE, &[], &["client.toml"]);
}

mod extended {
    use super::*;

    /// A node that stands still for two seconds delays every claim that was due then, also those that a client would have made only after an
    /// answer. Both must count them. (After a longer pause clients connect anew, each at a moment of its own.)
    #[test]
    #[ignore = "takes a long time"]
    fn the_generator_and_a_client_of_its_own_see_the_same_pause() {
        const PAUSE: &str = r#"
about = "A pause."
[players]
count = 64
homes = "fresh"
enter = false
[arrival]
rate = 200
[mix]
claim = 1
[run]
warm_up = "1s"
duration = "10s"
[[faults]]
at = "3s"
do = "pause"
node = "n1"
[[faults]]
at = "5s"
do = "resume"
node = "n1"
"#;
        let cluster = Cluster::prepare_exclusive("load-pause", Size { nodes: 1, shards: 8 }).started();
        let mut running = Program::start("icefarm-load", &mut run(&cluster, PAUSE, &[]));
        running.wait_stderr("/s");
        let took = claim_steadily(cluster.profile(), Duration::from_millis(5), 2_000);
        let status = running.wait_ended(LONG).code();
        assert!(matches!(status, Some(0 | 3)), "{status:?}: {}", running.stderr());
        let report = report(&cluster);
        for (what, theirs) in [("p99", took[took.len() * 99 / 100]), ("max", took[took.len() - 1])] {
            let ours = report["latency_ms"]["all"][what].as_f64().expect("a figure");
            println!("{what}: the generator {ours:.0} ms, the other client {theirs:.0} ms");
            // (Other tests keep this machine busy, and either process may wait for its turn.)
            assert!((ours - theirs).abs() < 0.1 * theirs + 250.0, "{what}: {ours:.0} ms and {theirs:.0} ms");
            assert!(ours > 1_700.0, "{what}: {ours:.0} ms, and the node was paused for 2 s");
        }
        cluster.end();
    }
}
