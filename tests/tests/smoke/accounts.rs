//! Authentication at a gateway: recovery codes, and the tokens of players, observers and operators.

use crate::field;
use cluster_tests::{Api, Cluster, LONG, N1, N2, N3, SMALL, Signal, until};
use serde_json::{Value, json};
use std::fs;

fn bearer(token: &str) -> String {
    format!("Bearer {}", token.trim())
}

#[test]
fn a_player_returns_with_a_recovery_code_or_an_operators_help_and_nobody_else_does() {
    let cluster = Cluster::start("gateway-return", SMALL);
    let (n1, n2) = (Api::of(&cluster, N1), Api::of(&cluster, N2));
    let entered = n1.post("/v1/players", &json!({"name": "Scrat"})).expect(201);
    let (token, code) =
        (entered["token"].as_str().expect("a token"), entered["recovery_code"].as_str().expect("a code"));
    let sid = n1.post("/v1/players", &json!({"name": "sid"})).expect(201);

    // The player types the code by hand, on another device and through another node.
    let typed = code.to_lowercase().replace('-', " ");
    let back = n2.post("/v1/players", &json!({"name": "Scrat", "recovery_code": typed})).expect(201);
    assert_eq!((&back["new"], &back["player"]["name"]), (&json!(false), &json!("Scrat")));
    let scrat = Api { token: back["token"].as_str().map(str::to_owned), ..Api::of(&cluster, N2) };
    assert_eq!(
        scrat.command(field(0), "claim", &json!({"character": "mammoth"})).expect(200)["field"]["owner"],
        "Scrat"
    );
    for wrong in ["0000-0000-0000-0000", "", sid["recovery_code"].as_str().expect("a code")] {
        let refused = n2.post("/v1/players", &json!({"name": "Scrat", "recovery_code": wrong}));
        assert_eq!(refused.problem(403), "wrong-recovery-code", "{wrong}");
    }

    // Only the player can see the code again.
    let ask = |token: &str, name: &str| {
        n2.ask("POST /v1/players", &[("Authorization", &bearer(token))], Some(&json!({"name": name}).to_string()))
    };
    assert_eq!(ask(token, "Scrat").expect(201)["recovery_code"], code);
    assert_eq!(ask(token, "sid").expect(409)["reason"], "name_taken");

    // Some keyboards write wide letters, which names do not keep.
    let hunter = n1.post("/v1/players", &json!({"name": "hunter１"})).expect(201);
    assert_eq!(hunter["player"]["name"], "hunter1");
    let back = json!({"name": "hunter１", "recovery_code": hunter["recovery_code"]});
    assert_eq!(n2.post("/v1/players", &back).expect(201)["player"]["name"], "hunter1");
    assert_eq!(ask(hunter["token"].as_str().expect("a token"), "hunter１").expect(201)["player"]["name"], "hunter1");

    // An operator helps a player who has lost both the token and the code.
    let operator = cluster.profile().token.to_hex();
    assert_eq!(ask(&operator, "Scrat").expect(201)["recovery_code"], code);
    assert_eq!(ask(&operator, "SCRAT").expect(201)["player"]["name"], "Scrat");
    assert_eq!(ask(&operator, "Scr\u{430}t").expect(409)["reason"], "name_taken", "it looks like somebody's");
    let issued = cluster.cli().json("cluster token Scrat", 0);
    let helped = Api { token: issued["token"].as_str().map(str::to_owned), ..Api::of(&cluster, N3) };
    assert_eq!(helped.command(field(0), "plant", &json!({"crop": "lichen"})).expect(200)["outcome"], "planted");
    cluster.end();
}

#[test]
fn addresses_and_paths_are_for_everybody_until_the_operator_says_otherwise() {
    let mut cluster = Cluster::prepare("gateway-operators", SMALL);
    cluster.found();
    let live = cluster.home(N1).join("live.toml");
    let admin = cluster.spare_address().to_string();
    fs::write(&live, format!("http_admin = \"{admin}\"\n[http]\noperators_only = false\n")).expect("room");
    cluster.up();
    let n1 = Api::of(&cluster, N1);
    let player = Api::enter(&cluster, N1, "scrat").token.expect("a token");
    assert_eq!((n1.get("/v1/cluster").status, n1.get("/metrics").status), (200, 200));

    fs::write(&live, format!("http_admin = \"{admin}\"\n")).expect("room");
    cluster.signal(N1, Signal::HUP);
    until("strangers are refused", LONG, || match n1.get("/v1/cluster").status {
        401 => Ok(()),
        other => Err(other.to_string()),
    });
    let observer = cluster.cli().words("cluster token --days 1").expect(0).stdout;
    let operator = cluster.profile().token.to_hex();
    for path in ["/v1/cluster", "/metrics"] {
        let ask = |token: &str| n1.ask(&format!("GET {path}"), &[("Authorization", &bearer(token))], None);
        assert_eq!(n1.get(path).problem(401), "operators-only");
        assert_eq!(ask(&player).problem(403), "not-allowed");
        assert_eq!((ask(&observer).status, ask(&operator).status), (200, 200), "{path}");
        let origin = [("Origin", "https://elsewhere.example")];
        let own = cluster_tests::http::ask(&admin, &format!("GET {path}"), &origin, None).expect("it answers");
        assert_eq!(own.header("access-control-allow-origin"), None, "any page could read {path}");
        assert_eq!(own.status, 200, "{path} at the operators' own address");
    }
    assert_eq!((n1.get("/v1/rules").status, n1.get("/console").status, n1.get("/readyz").status), (200, 200, 200));

    // An observer cannot change anything, at any address.
    let refused = n1.ask("POST /v1/fields/30930/8190/claim", &[("Authorization", &bearer(&observer))], Some("{}"));
    assert_eq!(refused.problem(403), "not-allowed");
    let (profile, looking) = (cluster.profile_file(), cluster.data().join("looking.toml"));
    let text = fs::read_to_string(&profile).expect("it was founded").replace(&operator, observer.trim());
    fs::copy(&profile, &looking).and_then(|_| fs::write(&looking, text)).expect("room");
    let cli = cluster.cli();
    let with = format!("--cluster {}", looking.display());
    assert_eq!(cli.json(&format!("{with} admin nodes"), 0)["nodes"].as_array().map(Vec::len), Some(3));
    cli.json(&format!("{with} claim 30930,8190 --as scrat"), 5);
    cli.json(&format!("{with} admin transfer-leader 1 n2"), 5);
    cluster.end();
}

#[test]
fn an_operator_drains_a_node_over_http_and_nobody_else_does() {
    let cluster = Cluster::start("gateway-jobs", SMALL);
    let n1 = Api::of(&cluster, N1);
    until("the directory lists all nodes", LONG, || {
        let plan = n1.get("/v1/cluster/plan");
        let nodes = if plan.status == 200 { plan.expect(200)["nodes"].as_array().map_or(0, Vec::len) } else { 0 };
        if nodes == 3 { Ok(()) } else { Err(format!("{nodes} nodes")) }
    });
    let order = |token: &str, path: &str, body: &Value| {
        n1.ask(&format!("POST {path}"), &[("Authorization", &bearer(token))], Some(&body.to_string()))
    };
    let drain = json!({"kind": "drain-leaders", "node": "n2"});
    assert_eq!(n1.post("/v1/cluster/jobs", &drain).problem(401), "operators-only");
    let player = Api::enter(&cluster, N1, "scrat").token.expect("a token");
    let observer = cluster.cli().words("cluster token").expect(0).stdout;
    for token in [&player, &observer] {
        assert_eq!(order(token, "/v1/cluster/jobs", &drain).problem(403), "not-allowed");
    }

    let operator = cluster.cli().words("cluster token --operator --days 1").expect(0).stdout;
    let order = |path: &str, body: Value| order(&operator, path, &body);
    for (wrong, mentions) in [
        (json!({"kind": "drain"}), "needs a `node`"),
        (json!({"kind": "drain", "node": "two"}), "two"),
        (json!({"kind": "drain", "node": "n9"}), "no node n9"),
        (json!({"kind": "rebalance", "node": "n2"}), "all nodes"),
        (json!({"kind": "drain", "node": "n2", "shard": 1}), "leave `shard`"),
        (json!({"kind": "split"}), "needs a `shard`"),
        (json!({"kind": "split", "shard": 99}), "no shard 99"),
        (json!({"kind": "merge", "shard": 1}), "neighbour"),
        (json!({"kind": "merge", "shard": 1, "with": 2}), "only a split-off shard"),
    ] {
        let refused = order("/v1/cluster/jobs", wrong);
        assert!(refused.status == 400 && refused.body.contains(mentions), "{refused:?}");
    }
    let begun = order("/v1/cluster/jobs", drain.clone()).expect(202);
    assert_eq!((&begun["kind"], &begun["what"]), (&json!("drain-leaders"), &json!("n2")));
    let led = |by: &str| {
        let cluster = n1.get("/v1/cluster").expect(200);
        let shards = cluster["shards"].as_array().cloned().unwrap_or_default();
        shards
            .iter()
            .filter(|shard| shard["leader"] == by)
            .filter_map(|shard| shard["shard"].as_u64())
            .collect::<Vec<_>>()
    };
    until("others lead", LONG, || if led("n2").is_empty() { Ok(()) } else { Err(format!("{:?}", led("n2"))) });
    assert_eq!(order("/v1/cluster/nodes/n2/undrain", json!({})).expect(200)["outcome"], "changed");
    let shard = until("n1 leads a shard", LONG, || led("n1").first().copied().ok_or_else(|| "none".to_owned()));
    order(&format!("/v1/cluster/shards/{shard}/lead"), json!({"node": "n2"})).expect(200);
    until("n2 leads", LONG, || if led("n2").contains(&shard) { Ok(()) } else { Err(format!("{:?}", led("n2"))) });
    let stays = order(&format!("/v1/cluster/shards/{shard}/move"), json!({"from": "n1", "to": "n3"}));
    assert!(stays.status == 400 && stays.body.contains("already"), "three nodes vote in every shard: {stays:?}");
    assert_eq!(n1.get(&format!("/v1/cluster/shards/{shard}/why")).expect(200)["shard"], shard);
    let shards = || n1.get("/v1/cluster").expect(200)["shards"].as_array().cloned().unwrap_or_default();
    let before = shards();
    let begun = order("/v1/cluster/jobs", json!({"kind": "split", "shard": 1})).expect(202);
    assert_eq!((&begun["kind"], &begun["what"]), (&json!("split"), &json!("shard 1")));
    let is_there = |count: usize| match shards().len() {
        now if now == count => Ok(()),
        now => Err(format!("{now} shards")),
    };
    until("there is one shard more", LONG, || is_there(before.len() + 1));
    // (Until the new one has a leader, no other order is taken.)
    let have_ended = || {
        let jobs = n1.get("/v1/cluster/jobs").expect(200)["jobs"].clone();
        let running =
            jobs.as_array().into_iter().flatten().find(|job| job["state"] == "running" || job["state"] == "waiting");
        running.map_or(Ok(()), |job| Err(job.to_string()))
    };
    until("the split has ended", LONG, have_ended);
    let child = shards()[before.len()]["shard"].clone();
    order("/v1/cluster/jobs", json!({"kind": "merge", "shard": 1, "with": child})).expect(202);
    until("the two are one again", LONG, || is_there(before.len()));
    until("every job has ended", LONG, have_ended);
    assert_eq!(n1.get("/v1/cluster/jobs").expect(200)["jobs"], cluster.cli().json("admin jobs", 0)["jobs"]);
    cluster.end();
}
