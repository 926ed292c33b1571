//! Gateways that run without a node.

use super::*;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Signal, Size, StandaloneGateway, THREE, must, until};
use std::collections::BTreeSet;
use std::time::Instant;

const PAGE: &str = "an-instance-of-the-page";

/// Waits until `admin gateways` lists exactly these, each with its number of sockets.
#[track_caller]
fn await_listed(cluster: &Cluster, wanted: &[(&StandaloneGateway, usize)]) {
    let wanted: BTreeSet<_> =
        wanted.iter().map(|(it, sockets)| json!([it.http, "local", it.process.pid(), sockets]).to_string()).collect();
    until("the gateways are listed", LONG, || {
        let list = cluster.cli().json("admin gateways", 0);
        let row = |it: &Value| json!([it["http"], it["region"], it["pid"], it["sockets"]]).to_string();
        let listed: BTreeSet<_> = list["gateways"].as_array().into_iter().flatten().map(row).collect();
        if listed == wanted { Ok(()) } else { Err(list.to_string()) }
    });
}

/// The first answer to a `hello`.
fn greet(gateway: &StandaloneGateway) -> Value {
    greet_with_query(gateway, "")
}

fn greet_with_query(gateway: &StandaloneGateway, query: &str) -> Value {
    let mut viewer = Viewer::connect_with_query(&gateway.http, query);
    viewer.send(&json!({"type": "hello", "protocol": 1, "client": PAGE}));
    viewer.receive().expect("a control message")
}

#[track_caller]
fn await_greeting(gateway: &StandaloneGateway, is_wanted: impl Fn(&Value) -> bool) -> Value {
    until("the gateway greets as it should", LONG, || {
        let greeting = greet(gateway);
        if is_wanted(&greeting) { Ok(greeting) } else { Err(greeting.to_string()) }
    })
}

#[test]
fn gateways_from_one_folder_come_and_go_and_hand_their_players_over_gradually() {
    let cluster = Cluster::start("standalone", SMALL);
    let [mut first, mut second] = [(); 2].map(|()| StandaloneGateway::start(&cluster));
    let (mut viewer, _) = Viewer::welcomed(&second.http, PAGE, None);
    viewer.look(VIEW, &json!([]));

    let anonymous = first.serving(&Api::of(&cluster, N1));
    assert!(anonymous.get("/").body.contains("<html"));
    let issued = anonymous.post("/v1/players", &json!({"name": "scrat"})).expect(201);
    first.serving(&Api::holding(&cluster, N1, &issued)).command(field(0), "claim", &json!({})).expect(200);
    viewer.until("the claim is shown", |viewer| viewer.owner(30_930, 8_190).is_some());

    let welcome = await_greeting(&first, |welcome| welcome["nodes"][0]["http"] == format!("http://{}", second.http));
    assert_eq!(welcome["nodes"][1]["backup"], true, "the nodes come after it");
    let players: Vec<Viewer> = (0..120).map(|_| Viewer::welcomed(&first.http, PAGE, None).0).collect();
    await_listed(&cluster, &[(&first, 120), (&second, 1)]);

    // After a second of notice, 120 sockets take three seconds. A busy machine only makes them later.
    let signalled = Instant::now();
    first.process.signal(Signal::TERM);
    let await_bye = |mut player: Viewer| {
        assert_eq!(player.control("bye")["nodes"][0], welcome["nodes"][0]);
        signalled.elapsed()
    };
    let closed: Vec<Duration> = std::thread::scope(|scope| {
        let waiting: Vec<_> = players.into_iter().map(|player| scope.spawn(|| await_bye(player))).collect();
        waiting.into_iter().map(|thread| thread.join().expect("a goodbye")).collect()
    });
    assert!(closed.iter().filter(|after| after.as_secs() < 2).count() <= 45, "{closed:?}");
    assert!(must(first.process.wait(LONG)).success());
    await_listed(&cluster, &[(&second, 1)]);

    second.process.kill();
    await_listed(&cluster, &[]);
    cluster.end();
}

#[test]
fn gateways_agree_on_the_better_one_for_an_area_and_stop_naming_a_dead_one() {
    let cluster = Cluster::start("standalone-areas", SMALL);
    let [first, mut second] = [(); 2].map(|()| StandaloneGateway::start(&cluster));
    let better = |at: &StandaloneGateway, area: &str| {
        let welcome = greet_with_query(at, &format!("?area={area}"));
        assert_eq!(welcome["type"], "welcome", "any gateway serves any area");
        welcome["better"]["http"].as_str().map(|url| url.trim_start_matches("http://").to_owned())
    };
    let areas: Vec<String> = (0..32).map(|bx| format!("{bx}.7")).collect();
    for gateway in [&first, &second] {
        await_greeting(gateway, |welcome| {
            welcome["features"].as_array().is_some_and(|features| features.contains(&json!("areas")))
        });
    }

    // A gateway is not a candidate until the nodes list it as serving, in its own list too.
    until("each area has one gateway, and each gateway has areas", LONG, || {
        let named: BTreeSet<_> = areas.iter().map(|area| [better(&first, area), better(&second, area)]).collect();
        let wanted = [[Some(second.http.clone()), None], [None, Some(first.http.clone())]];
        if named == wanted.into() { Ok(()) } else { Err(format!("{named:?}")) }
    });
    for invalid in ["", "7", "9999.0", "%00"] {
        assert_eq!([better(&first, invalid), better(&second, invalid)], [None, None]);
    }

    second.process.kill();
    until("the survivor keeps all areas", LONG, || match areas.iter().find_map(|area| better(&first, area)) {
        Some(dead) => Err(dead),
        None => Ok(()),
    });
    cluster.end();
}

#[test]
fn a_ban_holds_at_a_gateway_that_was_down_or_cut_off() {
    let cluster = Cluster::start("standalone-bans", SMALL);
    let mut frozen = StandaloneGateway::start(&cluster);
    let [scrat, sid] = ["scrat", "sid"].map(|name| Api::enter(&cluster, N1, name));
    frozen.serving(&scrat).get("/v1/me").expect(200);

    frozen.process.signal(Signal::STOP);
    cluster.cli().retry("admin player ban scrat");
    await_listed(&cluster, &[]);
    frozen.process.signal(Signal::CONT);
    let (late, bearer) = (StandaloneGateway::spawn(&cluster), format!("Bearer {}", scrat.token.expect("a token")));
    for gateway in [&frozen, &late] {
        let first_verdict = until("the gateway checks tokens", LONG, || {
            let reply = ask(&gateway.http, "GET /v1/me", &[("Authorization", &bearer)], None)?;
            if reply.status == 503 { Err(reply.body) } else { Ok(reply) }
        });
        assert_eq!(first_verdict.problem(403), "banned");
    }

    let (mut page, _) = Viewer::welcomed(&frozen.http, PAGE, sid.token.as_deref());
    for node in THREE {
        cluster.signal(node, Signal::STOP);
    }
    frozen.await_readiness(503);
    assert_eq!(page.closed().0, 1_013, "the page keeps its token, and tries another gateway");
    assert_eq!(frozen.serving(&sid).get("/v1/me").expect(503)["reason"], "not_connected");

    for node in THREE {
        cluster.signal(node, Signal::CONT);
    }
    frozen.await_readiness(200);
    let (mut page, _) = Viewer::welcomed(&frozen.http, PAGE, sid.token.as_deref());
    cluster.cli().retry("admin player ban sid");
    assert_eq!(page.closed().2["status"], 403);
    cluster.end();
}

#[test]
#[ignore = "takes a long time"]
fn gateways_follow_rotations_whether_they_run_are_frozen_or_start_later() {
    let cluster = Cluster::start("standalone-keys", SMALL);
    let [running, mut frozen] = [(); 2].map(|()| StandaloneGateway::start(&cluster));
    let before = Api::enter(&cluster, N1, "before");
    frozen.process.signal(Signal::STOP);
    await_listed(&cluster, &[(&running, 0)]);

    let rotate = |words| drop(cluster.cli().words(&format!("admin rotate {words} --timeout 30s")).expect(0));
    rotate("token-key");
    let issued = running.serving(&Api::of(&cluster, N1)).post("/v1/players", &json!({"name": "during"})).expect(201);
    running.serving(&before).get("/v1/me").expect(200);
    ["token-key --finish", "authority", "authority --finish"].into_iter().for_each(rotate);

    frozen.process.signal(Signal::CONT);
    for gateway in [running, frozen, StandaloneGateway::start(&cluster)] {
        until("the gateway accepts only the new token", LONG, || {
            let statuses = [&before, &Api::holding(&cluster, N1, &issued)]
                .map(|caller| gateway.serving(caller).get("/v1/me").status);
            if statuses == [401, 200] { Ok(()) } else { Err(format!("{statuses:?}\n{}", gateway.process.stderr())) }
        });
    }
    cluster.end();
}

#[test]
fn a_starved_gateway_turns_newcomers_away_serves_its_players_and_recovers() {
    let cluster = Cluster::start("standalone-overload", Size { nodes: 1, shards: 1 });
    let (mut gateway, scrat) = (StandaloneGateway::start(&cluster), Api::enter(&cluster, N1, "scrat"));
    let (mut player, _) = Viewer::welcomed(&gateway.http, PAGE, scrat.token.as_deref());
    let crowd: Vec<Viewer> = (0..499).map(|_| Viewer::welcomed(&gateway.http, PAGE, None).0).collect();

    // The gateway runs only for a moment between two polls.
    let bye = until("newcomers are turned away", LONG, || {
        gateway.process.signal(Signal::CONT);
        let greeting = greet(&gateway);
        gateway.process.signal(Signal::STOP);
        cluster.cli().json("admin nodes", 0);
        if greeting["type"] == "bye" { Ok(greeting) } else { Err("welcome".to_owned()) }
    });
    assert_eq!((&bye["problem"]["reason"], &bye["nodes"][0]["node"]), (&json!("overloaded"), &json!("n1")));

    player.send(&json!({"type": "command", "id": 1, "number": 1, "floor": 1, "do": "claim", "x": 30_930, "y": 8_190}));
    gateway.process.signal(Signal::CONT);
    assert_eq!(player.control("answer")["result"]["outcome"], "claimed");

    drop(crowd);
    await_greeting(&gateway, |greeting| greeting["type"] == "welcome");
    cluster.end();
}

#[test]
fn returning_clients_wait_in_a_queue_and_only_those_that_know_it_hear_of_it() {
    let cluster = Cluster::start("standalone-returns", Size { nodes: 1, shards: 1 });
    let mut gateway = StandaloneGateway::start(&cluster);
    await_greeting(&gateway, |greeting| greeting["type"] == "welcome");
    let mut crowd: Vec<Viewer> = (0..450).map(|_| Viewer::connect(&gateway.http)).collect();
    let hello = |waits| json!({"type": "hello", "protocol": 1, "client": PAGE, "resumes": true, "waits": waits});

    // The gateway gets all hellos at once, however slowly they are sent.
    gateway.process.signal(Signal::STOP);
    crowd.iter_mut().enumerate().for_each(|(nth, viewer)| viewer.send(&hello(nth % 2 == 0)));
    gateway.process.signal(Signal::CONT);

    let mut queued = 0;
    for (nth, viewer) in crowd.iter_mut().enumerate() {
        let mut reply = viewer.receive().expect("a control message");
        while nth % 2 == 0 && reply["type"] == "queued" {
            queued += 1;
            reply = viewer.receive().expect("a control message");
        }
        let is_told_to_return = nth % 2 == 1 && reply["problem"]["retry_after_ms"].is_u64();
        assert!(reply["type"] == "welcome" || is_told_to_return, "{reply}");
    }
    assert!(queued > 0);
    cluster.end();
}

#[test]
fn the_gateways_of_up_keep_the_nodes_restrictions() {
    let mut cluster = Cluster::prepare("standalone-up", Size { nodes: 1, shards: 1 });
    cluster.found();
    let live = format!("http_admin = '{}'\n[accounts]\nregistration = 'closed'\n", cluster.spare_address());
    must(std::fs::write(cluster.home(N1).join("live.toml"), live));
    cluster.up_with(&["--gateways", "2"]);

    let list = cluster.cli().json("admin gateways", 0);
    let visitor = Api { addr: list["gateways"][1]["http"].as_str().expect("two gateways").to_owned(), token: None };
    assert_eq!(visitor.post("/v1/players", &json!({"name": "scrat"})).status, 403);
    assert_eq!(visitor.get("/v1/cluster/gateways").status, 401);

    cluster.down();
    assert!(ask(&visitor.addr, "GET /healthz", &[], None).is_err(), "it has stopped with the cluster");
}
