//! Tests that run the `icefarm` program of an earlier release, which `cargo xtask test --all` builds from the repository's history.

use super::{RELEASES, assert_includes, kept};
use crate::operating::rolling::RollingRestart;
use cluster_tests::feed::{events, types};
use cluster_tests::program::{icefarm, released};
use cluster_tests::workload::{Plan, Workload};
use cluster_tests::{Cluster, LONG, N1, N2, N3, SMALL, Size, THREE, http, must, program, until, until_contains};
use paxos::NodeId;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use world::FeatureLevel;

/// More claims than can be made before all nodes have changed version.
const PLAN: Plan = Plan { clients: 8, distinct: 400_000, contested: 0, timeout: Duration::from_secs(30) };
const NEWEST: u32 = FeatureLevel::NEWEST.0;

#[test]
#[ignore = "needs the programs of earlier releases"]
fn each_release_s_command_line_plays_on_a_cluster_of_today_and_today_s_on_a_cluster_of_the_release() {
    for level in RELEASES {
        let (old, new) = (released(level, "icefarm"), icefarm());
        let world = kept(level, "world.toml").display().to_string();
        for (client, server) in [(&old, &new), (&new, &old)] {
            let who = client.display().to_string();
            let mut cluster = Cluster::prepare("release-clients", SMALL);
            cluster.set_program(server);
            // Releases before level 3 have no `--quic-port`.
            must(harness::Cluster::up(&mut cluster, &["--world", &world]));
            let cli = cluster.cli().with(client);
            let claimed = cli.json("claim 30980,8190 --as scrat --character mammoth", 0);
            assert_eq!(claimed["outcome"], "claimed", "{who}");
            let rejected = cli.json("claim 30980,8190 --as sid", 3);
            assert_includes(&who, &rejected, &serde_json::json!({ "reason": "already_owned", "owner": "scrat" }));
            assert_eq!(cli.json("plant 30980,8190 lichen --as scrat", 0)["outcome"], "planted", "{who}");
            for words in ["view 30960,8180", "player scrat", "rules", "admin nodes", "admin shards", "admin status"] {
                cli.json(words, 0);
            }
            if level == 1 && server == &old {
                let refused = cli.words("admin upgrade status").expect(2);
                let _ = refused.mentions(&["runs a version that does not know this", "0.2.0 or later"]);
            }
            cluster.end();
        }
    }
}

#[test]
#[ignore = "needs the programs of earlier releases"]
fn release_3_skips_later_events_and_understands_later_rejections() {
    let mut cluster = Cluster::prepare("release-events", SMALL);
    cluster.found();
    cluster.up_with(&["--history"]);
    let (new, old) = (cluster.cli(), cluster.cli().with(&released(3, "icefarm")));
    for words in ["claim 30980,8190", "plant 30980,8190 lichen", "uproot 30980,8190", "offer 30980,8190 5"] {
        new.json(&format!("{words} --as sid"), 0);
    }

    assert_eq!(types(&events(&old, "--area 30980,8190 --size 1x1")), ["claimed", "planted", "offered"]);
    assert_eq!(old.json("buy 30980,8190 --if-version 1 --as manny", 3)["reason"], "field_changed");

    for words in ["player ban sid --for 2d", "player unlink sid", "charge sid 500 --key refund --up-to"] {
        new.json(&format!("admin {words}"), 0);
    }
    assert_eq!(old.json("buy 30980,8190 --as manny", 3)["reason"], "not_for_sale");
    assert_eq!(old.json("admin player show sid", 0)["player"]["status"], "banned");
    assert_eq!(old.json("admin player unban sid", 0)["player"]["status"], "active");
    let audit = old.json("admin audit --player sid", 0).to_string();
    assert!(["for 2d", "all logins", "100 of up to 500 acorns"].iter().all(|it| audit.contains(it)), "{audit}");
}

#[test]
#[ignore = "needs the programs of earlier releases"]
fn release_3_plays_in_a_world_with_first_orders_and_crops_that_need_buildings() {
    let mut cluster = Cluster::prepare("release-thaw", SMALL);
    let world = cluster.folder().join("thaw.toml");
    must(std::fs::write(&world, include_str!("../../../../maps/worlds/thaw.toml").replace("\"40s\"", "\"1s\"")));
    cluster.up_with(&["--world", &world.display().to_string()]);
    let old = cluster.cli().with(&released(3, "icefarm"));

    old.json("build 30980,8190 camp --as sid", 0);
    let _ = old.words("plant 30980,8190 snow-moss --as sid").expect(5).mentions(&["that crop needs a building"]);
    old.json("plant 30980,8190 lichen --as sid", 0);
    cluster_tests::until("the harvest has counted", cluster_tests::LONG, || {
        let _ = old.words("harvest 30980,8190 --as sid");
        let progress = old.json("orders --as sid", 0);
        if progress["progress"]["points"] == 2 { Ok(()) } else { Err(progress.to_string()) }
    });
    assert_eq!(old.json("trade block manny --as sid", 0)["progress"]["points"], 2);
}

#[test]
#[ignore = "needs the programs of earlier releases"]
fn a_cluster_of_each_release_is_upgraded_node_by_node_under_claims_with_one_rollback() {
    for level in RELEASES {
        upgrade_node_by_node(level);
    }
}

fn upgrade_node_by_node(level: u32) {
    let (old, new) = (released(level, "icefarm"), icefarm());
    let mut cluster = Cluster::prepare("release-rolling", SMALL);
    cluster.set_program(&old);
    cluster.found();
    cluster.up();
    cluster.down();
    let nodes: Vec<NodeId> = cluster.nodes().collect();
    cluster.run_nodes(&nodes);
    let workload = Workload::start(cluster.profile(), PLAN);
    for (node, program) in [(1, &new), (2, &new), (2, &old), (2, &new), (3, &new)] {
        workload.wait_more(500, LONG);
        cluster.stop(NodeId(node));
        cluster.set_program(program);
        cluster.restart(NodeId(node));
        cluster.wait_ready(&nodes, LONG);
    }
    workload.wait_more(500, LONG);
    let status = cluster.cli().json("admin upgrade status", 0);
    assert_eq!((&status["level"], &status["target"]), (&level.into(), &NEWEST.into()), "{status}");
    if level < NEWEST {
        assert!(status["due_ms"].as_u64().is_some_and(|due| due > 86_000_000), "a day to roll back: {status}");
        let finalized = cluster.cli().run(&["admin", "upgrade", "finalize", "--json"]).expect(0).stdout;
        let finalized: Value = serde_json::from_str(finalized.lines().last().expect("the result")).expect("JSON");
        assert_eq!((&finalized["level"], &finalized["behind"]), (&NEWEST.into(), &0.into()), "{finalized}");
        workload.wait_more(500, LONG);
    }
    workload.stop_claiming();
    let history = workload.finish();
    println!("{} claims; the slowest took {:?}", history.claims.len(), history.slowest());
    let operator = cluster.operator();
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, nodes.iter().copied());
    if level < NEWEST {
        rollback_is_refused(&mut cluster, level, &old);
    }
}

#[test]
#[ignore = "needs the programs of earlier releases"]
fn a_rolling_restart_that_upgrades_release_6_undoes_only_its_own_drains() {
    let mut cluster = Cluster::prepare("release-drains", Size { nodes: 4, shards: 4 });
    cluster.set_program(&released(6, "icefarm"));
    cluster.found();
    crate::operating::restarts::run_all(&mut cluster);
    cluster.set_program(&icefarm());
    crate::operating::drains::drain_during_turns(&mut cluster);
}

#[test]
#[ignore = "needs the programs of earlier releases"]
fn a_rolling_restart_upgrades_release_5_under_claims_and_settings_wait_for_the_new_level() {
    const CLOSE: &str = "admin settings set accounts.registration=closed";
    let mut cluster = Cluster::prepare("release-restart", SMALL);
    let cli = cluster.cli();
    cluster.set_program(&released(5, "icefarm"));
    cluster.found();
    cluster.run_nodes(&THREE);
    for node in THREE {
        cli.retry(&format!("admin ok-to-stop {node}"));
    }

    let workload = Workload::start(cluster.profile(), PLAN).throttled();
    cluster.set_program(&icefarm());
    let mut rolling = RollingRestart::begin(&cluster, &[]);
    rolling.restart(&mut cluster, N1);
    rolling.await_command(N2);
    until_contains("upgrade the versions differ", || cli.words("admin status").stdout);
    for node in [N2, N3] {
        workload.wait_more(100, LONG);
        rolling.restart(&mut cluster, node);
    }
    rolling.await_end(&cluster, 0);

    until_contains("upgrade the cluster is at level 5", || cli.words("admin status").stdout);
    let _ = cli.words(CLOSE).expect(3).mentions(&["admin upgrade finalize"]);
    let _ = cli.words("admin upgrade finalize").expect(0);
    cli.retry(CLOSE);
    assert_eq!(cli.json("admin status", 0)["upgrade"], Value::Null);

    workload.wait_more(100, LONG);
    workload.stop_claiming();
    let history = workload.finish();
    let operator = cluster.operator();
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, cluster.nodes());
}

/// After the feature level has risen, the old program refuses the data and leaves it intact.
fn rollback_is_refused(cluster: &mut Cluster, level: u32, old: &Path) {
    cluster.stop(NodeId(3));
    cluster.set_program(old);
    let refusal = cluster.refused_start(N3);
    // Release 1 does not read the line that names the version.
    let advice = match level {
        1 => "run the version that wrote it".to_owned(),
        _ => format!("run icefarm {} or later", FeatureLevel::NEWEST.first_version()),
    };
    assert!(refusal.contains(&advice), "{refusal}");
    cluster.set_program(&icefarm());
    cluster.restart(NodeId(3));
    cluster.wait_ready(&cluster.nodes().collect::<Vec<_>>(), LONG);
    until("the level is remembered", LONG, || {
        let status = cluster.cli().json("admin upgrade status", 0);
        if status["level"] == NEWEST { Ok(()) } else { Err(status.to_string()) }
    });
}

/// What can be typed, without its descriptions: the options and subcommands of each command.
fn typed(program: &Path) -> BTreeSet<String> {
    let lines = program::run_to_end("icefarm completions", Command::new(program).args(["completions", "fish"]));
    let lines = lines.lines().filter_map(|line| line.strip_prefix("complete -c icefarm -n "));
    // `"VERB; and not WHAT MAY FOLLOW" -l option -d 'about it' -r`
    let bare = |line: &str| {
        let (verb, rest) = line.strip_prefix('"')?.split_once('"')?;
        let verb = verb.split("; and not ").next()?;
        Some(format!("{verb}:{}", rest.split(" -d '").next()?))
    };
    lines.filter_map(bare).collect()
}

/// Finds what a program that reads `old` would miss in `new`, place by place. Texts for people may change.
fn missing(place: &str, old: &Value, new: &Value, found: &mut Vec<String>) {
    const WORDS: [&str; 5] = ["description", "summary", "title", "example", "version"];
    // The releases declare an unbounded `u32` as `int32`, which cannot hold it.
    let is_corrected =
        old["format"] == "int32" && old["minimum"] == 0 && old["maximum"].is_null() && new["format"] == "int64";
    // A request that was valid stays valid. An answer, though, must not grow.
    let limits = old["maxLength"].as_u64().zip(new["maxLength"].as_u64());
    let accepts_more = place.contains("/parameters/") && limits.is_some_and(|(old, new)| new > old);
    let is_compared =
        |key: &str| !(WORDS.contains(&key) || key == "format" && is_corrected || key == "maxLength" && accepts_more);

    match (old, new) {
        (Value::Object(old), Value::Object(new)) => {
            for (key, value) in old.iter().filter(|(key, _)| is_compared(key)) {
                let place = format!("{place}/{key}");
                match new.get(key) {
                    Some(new) => missing(&place, value, new, found),
                    None => found.push(place),
                }
            }
        }
        (Value::Array(old), Value::Array(new)) => {
            let covered = |value: &Value| {
                new.iter().any(|new| {
                    let mut gone = Vec::new();
                    missing("", value, new, &mut gone);
                    gone.is_empty()
                })
            };
            found.extend(old.iter().filter(|value| !covered(value)).map(|value| format!("{place}: {value}")));
        }
        _ if old == new => {}
        _ => found.push(format!("{place}: {old} is {new}")),
    }
}

/// Keys each operation's parameters by name, so that a difference names its place. A parameter is text or absent, and never `null`.
fn index_parameters(document: &mut Value) {
    let paths = document["paths"].as_object_mut().expect("the document has paths").values_mut();
    let operations = paths.filter_map(Value::as_object_mut).flat_map(|path| path.values_mut());
    for parameters in operations.filter_map(|operation| operation.get_mut("parameters")) {
        let list = parameters.as_array().cloned().expect("a list of parameters");
        let entry = |mut parameter: Value| {
            if let Some(kind) = parameter.pointer_mut("/schema/type").filter(|kind| kind[1] == "null") {
                *kind = kind[0].take();
            }
            (parameter["name"].as_str().expect("a parameter has a name").to_owned(), parameter)
        };
        *parameters = list.into_iter().map(entry).collect();
    }
}

/// The properties that a request's body must have now and did not need before.
fn demanded(old: &Value, new: &Value) -> Vec<String> {
    let entries = |value: &Value| value.as_object().cloned().unwrap_or_default().into_iter().map(|(_, value)| value);
    let requests = entries(&old["paths"]).flat_map(|path| entries(&path).collect::<Vec<_>>());
    let bodies =
        requests.map(|request| request["requestBody"]["content"]["application/json"]["schema"]["$ref"].clone());
    let bodies: BTreeSet<String> = bodies.filter_map(|body| Some(body.as_str()?.to_owned())).collect();
    assert!(!bodies.is_empty(), "some requests have a body");
    let required = |document: &Value, body: &str| {
        let schema = document.pointer(body.trim_start_matches('#')).cloned().unwrap_or_default();
        schema["required"].as_array().cloned().unwrap_or_default()
    };
    let more = |body: &String| {
        let before = required(old, body);
        let now = required(new, body).into_iter().filter(move |field| !before.contains(field));
        now.map(|field| format!("{body}: {field}")).collect::<Vec<_>>()
    };
    bodies.iter().flat_map(more).collect()
}

/// The places where the API's description differs from a release's by a correction or an addition. The lists are exact, so that no other
/// difference goes unnoticed.
fn described_anew(level: u32) -> Vec<&'static str> {
    let mut places = match level {
        1 => ANEW_SINCE_1.to_vec(),
        2 => [&ANEW_SINCE_2[..], &DUPLICATE_IDS].concat(),
        3 => [&ANEW_SINCE_3[..], &DUPLICATE_IDS, &[ANY_RANKING]].concat(),
        4 | 5 => vec![ANY_RANKING, DAILY_PERIODS],
        _ => Vec::new(),
    };
    places.sort_unstable();
    places
}

/// Operations that shared an id, which OpenAPI forbids.
const DUPLICATE_IDS: [&str; 3] = [
    r#"/paths//v1/cluster/jobs/get/operationId: "list" is "jobs""#,
    r#"/paths//v1/cluster/regions/get/operationId: "list" is "regions""#,
    r#"/paths//v1/trades/post/operationId: "offer" is "offerTrade""#,
];

/// A world may declare rankings, and these may be daily. Both patterns still accept every former value.
const ANY_RANKING: &str = r#"/paths//v1/rankings/{board}/get/parameters/board/schema/pattern: "^(land|harvest|cheers)$" is "^[a-z0-9-]{1,24}$""#;
const DAILY_PERIODS: &str = r#"/paths//v1/rankings/{board}/get/parameters/period/schema/pattern: "^(all|week|last_week)$" is "^(all|week|last_week|day|last_day)$""#;

/// A ban's body has one more optional member, and a ranking more periods.
const ANEW_SINCE_3: [&str; 2] = [
    r##"/paths//v1/players/{name}/ban/post/requestBody/content/application/json/schema/$ref: "#/components/schemas/Reason" is "#/components/schemas/Ban""##,
    r#"/paths//v1/rankings/{board}/get/parameters/period/schema/pattern: "^(all|week)$" is "^(all|week|last_week|day|last_day)$""#,
];

/// Since release 3, a token that expires cannot obtain a recovery code, which would outlive it.
const ANEW_SINCE_2: [&str; 2] = [
    r#"/components/schemas/Registered/properties/recovery_code/type: "string" is ["string","null"]"#,
    r#"/components/schemas/Registered/required: "recovery_code""#,
];

/// Bodies that were always empty are no longer listed, and rejections by the rules have a schema of their own.
const ANEW_SINCE_1: [&str; 19] = [
    "/components/schemas/Details",
    "/components/schemas/Nothing",
    "/components/schemas/Problem",
    "/paths//v1/fields/{x}/{y}/abandon/post/requestBody",
    r##"/paths//v1/fields/{x}/{y}/abandon/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/build/post/requestBody/content/application/json/schema/oneOf",
    r##"/paths//v1/fields/{x}/{y}/build/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/claim/post/requestBody/content/application/json/schema/oneOf",
    r##"/paths//v1/fields/{x}/{y}/claim/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/harvest/post/requestBody",
    r##"/paths//v1/fields/{x}/{y}/harvest/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/offer/post/requestBody/content/application/json/schema/oneOf",
    r##"/paths//v1/fields/{x}/{y}/offer/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/plant/post/requestBody/content/application/json/schema/oneOf",
    r##"/paths//v1/fields/{x}/{y}/plant/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/fields/{x}/{y}/tend/post/requestBody",
    r##"/paths//v1/fields/{x}/{y}/tend/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    r##"/paths//v1/players/post/responses/409/content/application/json/schema/$ref: "#/components/schemas/Problem" is "#/components/schemas/Rejected""##,
    "/paths//v1/players/post/security",
];

#[test]
#[ignore = "needs the programs of earlier releases"]
fn every_verb_option_route_and_key_of_each_release_is_still_there() {
    let new = icefarm();
    let (now, document) = (typed(&new), api_document(&new));
    for level in RELEASES {
        let old = released(level, "icefarm");
        let before = typed(&old);
        assert!(before.len() > 100, "{before:?}");
        let gone: Vec<&String> = before.difference(&now).collect();
        assert!(gone.is_empty(), "scripts for release {level} may say {gone:#?}");
        let (old_document, mut gone) = (api_document(&old), Vec::new());
        missing("", &old_document, &document, &mut gone);
        gone.sort();
        assert_eq!(gone, described_anew(level), "programs for release {level} rely on what is gone");
        assert_eq!(demanded(&old_document, &document), Vec::<String>::new(), "release {level} does without them");
    }
}

/// The OpenAPI document that a cluster of this program serves.
fn api_document(program: &Path) -> Value {
    let mut cluster = Cluster::prepare("release-routes", SMALL);
    cluster.set_program(program);
    cluster.found();
    cluster.up();
    let mut document =
        http::ask(&cluster.http(NodeId(1)), "GET /openapi.json", &[], None).expect("an answer").expect(200);
    cluster.end();
    index_parameters(&mut document);
    document
}

#[test]
fn parts_that_a_newer_document_lacks_are_found() {
    let old = serde_json::json!({ "a": { "type": "string", "description": "x" }, "b": ["one", { "c": 1 }] });
    let mut found = Vec::new();
    missing(
        "",
        &old,
        &serde_json::json!({ "a": { "type": "string" }, "b": [{ "c": 1, "d": 2 }, "one", 3] }),
        &mut found,
    );
    assert_eq!(found, Vec::<String>::new());
    missing("", &old, &serde_json::json!({ "a": { "type": "integer" }, "b": ["one"] }), &mut found);
    assert_eq!(found, [r#"/a/type: "string" is "integer""#, r#"/b: {"c":1}"#]);

    for (place, limit, differences) in [("/parameters/a", 65, 0), ("/parameters/a", 16, 1), ("/schemas/A", 65, 1)] {
        let [old, new] = [32, limit].map(|limit| serde_json::json!({ "maxLength": limit }));
        found.clear();
        missing(place, &old, &new, &mut found);
        assert_eq!(found.len(), differences, "{place}: {limit}");
    }

    for (minimum, old, new, differences) in
        [(0, "int32", "int64", 0), (-1, "int32", "int64", 1), (0, "int64", "int32", 1)]
    {
        let [old, new] = [old, new].map(|format| serde_json::json!({ "format": format, "minimum": minimum }));
        found.clear();
        missing("", &old, &new, &mut found);
        assert_eq!(found.len(), differences, "{old} to {new}");
    }
}
