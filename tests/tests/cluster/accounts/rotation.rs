//! The authority and the token keys are replaced while players play.

use super::*;
use client::{Client, Options};
use cluster_tests::raw_client::RawClient;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Operator, Signal};
use std::fs;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::{Duration, Instant};
use world::{CharacterId, FieldId};

/// Stops the background requests when the test ends, even by a panic.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs `steps` while `request` is repeated, which must never fail. `steps` gets a function that waits for some more requests.
fn while_playing(request: impl Fn(bool) -> Result<(), String> + Sync, steps: impl FnOnce(&dyn Fn())) {
    let (is_over, done) = (AtomicBool::new(false), AtomicU32::new(0));
    std::thread::scope(|scope| {
        let player = scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                must(request(done.load(Ordering::Relaxed).is_multiple_of(2)));
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
        let _stop = StopOnDrop(&is_over);
        steps(&|| {
            let wanted = done.load(Ordering::Relaxed) + 20;
            until("more requests have succeeded", LONG, || {
                assert!(!player.is_finished(), "a request has failed");
                if done.load(Ordering::Relaxed) >= wanted { Ok(()) } else { Err(String::new()) }
            });
        });
    });
}

/// Claims a field or abandons it, over QUIC and over HTTP.
fn play(sdk: &Operator, http: &Api, claims: bool) -> Result<(), String> {
    let (player, own) = (must(sdk.client().player("scrat")), must(FieldId::new(30_930, 8_190)));
    let done = if claims {
        sdk.run(player.submit(world::Command::Claim { field: own, character: CharacterId(0) }))
    } else {
        sdk.run(player.submit(world::Command::Abandon { field: own }))
    };
    done.map_err(|error| format!("QUIC: {error}"))?;
    let reply = http.command(field(50), if claims { "claim" } else { "abandon" }, &json!({}));
    if reply.status == 200 { Ok(()) } else { Err(format!("HTTP: {reply:?}")) }
}

fn start(name: &str) -> Cluster {
    let cluster = Cluster::prepare(name, SMALL);
    cluster.found();
    for node in THREE {
        // The test plays faster than people do.
        must(fs::write(
            cluster.home(node).join("live.toml"),
            "[http]\ncommands_per_s = 100000\nrequests_per_s = 100000\n",
        ));
    }
    let mut cluster = cluster;
    cluster.up();
    cluster
}

#[test]
fn clients_that_renew_their_tokens_see_no_failure_and_recovery_codes_last_unless_the_key_has_leaked() {
    let mut cluster = start("rotate-tokens");
    let (cli, scrat, away) = (cluster.cli(), register(&cluster, "scrat"), register(&cluster, "away"));
    let (sdk, http) = (Operator::connect(profile_of(&cluster, &scrat)), Mutex::new(Api::holding(&cluster, N2, &scrat)));
    let (old_operator, mut page) =
        (json!({ "token": cluster.profile().token.to_hex() }), Viewer::connect(&cluster.http(N1)));
    page.send(&json!({"type": "hello", "protocol": 1, "client": "a-page-that-renews", "token": scrat["token"], "renews": true}));
    page.control("welcome");
    let (mut old_page, _) = Viewer::welcomed(&cluster.http(N1), "a-page-that-does-not-renew", away["token"].as_str());

    while_playing(
        |claims| play(&sdk, &http.lock().unwrap().clone(), claims),
        |await_more| {
            await_more();
            assert_eq!(cli.words("admin rotate token-key --json").expect(0).last_json()["outcome"], "overlapping");
            await_more();
            must(sdk.run(sdk.client().renew_token()));
            let renewed = Api::holding(&cluster, N2, &scrat).post("/v1/players", &json!({"name": "scrat"})).expect(201);
            *http.lock().unwrap() = Api::holding(&cluster, N2, &renewed);
            let pushed = page.control("renewed");
            await_more();
            assert_eq!(cli.words("admin rotate token-key --finish --json").expect(0).last_json()["outcome"], "rotated");
            await_status(&cluster, &away, 401);
            await_status(&cluster, &pushed, 200);
            assert_eq!(old_page.closed().2["status"], 401);
            await_more();
        },
    );
    page.send(&json!({"type": "ping", "id": 7}));
    assert_eq!(page.control("pong")["id"], 7);
    assert_eq!(Api::holding(&cluster, N1, &old_operator).get("/v1/audit").status, 401);

    cluster.down();
    cluster.up();
    await_status(&cluster, &away, 401);
    assert_eq!(recover(&cluster, &away), 201);
    let _ = cli.words("admin rotate token-key --leaked").expect(0);
    let renewed = http.lock().unwrap().post("/v1/players", &json!({"name": "scrat"})).expect(201);
    let _ = cli.words("admin rotate token-key --finish").expect(0);
    assert_eq!((recover(&cluster, &away), recover(&cluster, &renewed)), (403, 201));
    cluster.end();
}

#[test]
#[ignore = "takes a long time"]
fn the_authority_is_replaced_while_a_node_sleeps_and_restarts_and_old_connections_end() {
    let mut cluster = start("rotate-authority");
    let (cli, scrat) = (cluster.cli(), register(&cluster, "scrat"));
    let old = Profile { ca: cluster.folder().join("old-ca.crt"), ..cluster.profile() };
    must(fs::copy(cluster.profile().ca, &old.ca));
    let (sdk, http) = (Operator::connect(profile_of(&cluster, &scrat)), Api::holding(&cluster, N2, &scrat));
    let connect_with_old = || sdk.run(Client::connect(old.clone(), Options::default()));

    while_playing(
        |claims| play(&sdk, &http, claims),
        |await_more| {
            cluster.signal(N3, Signal::STOP);
            let _ = cli.words("admin rotate authority --timeout 2s").expect(4).mentions(&["n3"]);
            cluster.signal(N3, Signal::CONT);
            let _ = cli.words("admin rotate authority --timeout 20s").expect(0);
            await_more();
            cluster.stop(N3);
            cluster.run_nodes(&[N3]);
            must(connect_with_old());
            must(sdk.client().renew(&profile_of(&cluster, &scrat)));
            await_more();
            // It sends no keep-alives, so it must not be opened earlier.
            let old_connection = sdk.run(RawClient::welcomed(&old, &old.nodes[0]));
            let _ = cli.words("admin rotate authority --finish --timeout 20s").expect(0);
            sdk.run(old_connection.until_closed());
            await_more();
        },
    );
    assert!(connect_with_old().is_err(), "the old authority is no longer trusted");
    let added = cluster.add_node();
    cluster.wait_ready(&[added], LONG);
    cluster.stop(added);
    cluster.down();
    cluster.run_nodes(&[N1, N2, N3, added]);
    cli.retry("admin verify --cluster");
}

#[test]
fn a_rotation_waits_for_a_quorum_until_its_timeout() {
    let cluster = start("rotate-no-quorum");
    let cli = cluster.cli();
    cluster.kill_together(&[N2, N3]);
    // From here on, n1 refuses at once.
    let _ = cli.words("claim 30930,8190 --as scrat").expect(4);

    let begun = Instant::now();
    let _ = cli.words("admin rotate authority --timeout 5s").expect(4).mentions(&["n2", "n3"]);
    assert!(begun.elapsed() >= Duration::from_secs(5));
}
