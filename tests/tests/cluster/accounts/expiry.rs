//! What is valid for ten minutes, in shards that were idle since, and after a restore.

use super::*;
use actions::{Binding, BindingId};
use cluster_tests::backup::restore;
use cluster_tests::http::Reply;
use cluster_tests::{Size, clock};

const SINGLE: Size = Size { nodes: 1, shards: 4 };

/// Restarts the only node as if this much time had passed without any traffic.
fn skip(cluster: &mut Cluster, offset: &str) {
    cluster.down();
    let mut later = cluster.node_command(N1);
    later.envs(clock::shifted(offset));
    must(cluster.start_node(N1, later));
    cluster.wait_ready(&[N1], LONG);
}

fn register_with_key(cluster: &Cluster, name: &str) -> Reply {
    Api::of(cluster, N1).ask(
        "POST /v1/players",
        &[("Idempotency-Key", "key")],
        Some(&json!({ "name": name }).to_string()),
    )
}

#[test]
#[ignore = "needs faketime"]
fn the_key_of_a_registration_yields_no_token_after_a_revocation_or_after_ten_minutes() {
    for is_restored in [false, true] {
        let mut cluster = Cluster::start("registration-key", SINGLE);
        let cli = cluster.cli();
        let statuses = |cluster: &Cluster| ["vera", "sid"].map(|name| register_with_key(cluster, name).status);
        assert_eq!([statuses(&cluster), statuses(&cluster)], [[201; 2]; 2]);
        cli.retry("admin player revoke vera");
        until(
            "the key is void",
            ENFORCED,
            || if statuses(&cluster) == [409, 201] { Ok(()) } else { Err(String::new()) },
        );

        if is_restored {
            cli.retry("admin backup create archive");
            restore(&mut cluster, &cli, "archive --keys old", 1);
        }
        skip(&mut cluster, "+30m");
        assert_eq!(statuses(&cluster), [409; 2]);
    }
}

#[test]
#[ignore = "needs faketime"]
fn a_sign_out_can_be_repeated_for_ten_minutes() {
    let mut cluster = Cluster::start("sign-out-key", SINGLE);
    let sid = Api::enter(&cluster, N1, "sid");
    let sign_out = || sid.ask("POST /v1/players/sid/sign-out", &[("Idempotency-Key", "key")], Some("{}")).status;
    assert_eq!([sign_out(), sign_out()], [200; 2]);

    skip(&mut cluster, "+11m");
    assert_eq!(sign_out(), 401);
}

#[test]
#[ignore = "needs faketime"]
fn an_offer_expires_in_an_idle_shard() {
    let mut cluster = Cluster::start("idle-offer", SINGLE);
    let sid = Api::enter(&cluster, N1, "sid");
    register(&cluster, "manny");
    sid.post("/v1/trades", &json!({"with": "manny", "give": {"acorns": 1}, "for_ms": 60_000})).expect(201);

    skip(&mut cluster, "+5m");
    assert_eq!(sid.get("/v1/trades").expect(200)["trades"][0]["state"], "expired");
}

#[test]
#[ignore = "needs faketime"]
fn an_abandoned_first_login_neither_registers_nor_links_later() {
    let mut cluster = Cluster::start("abandoned-logins", SINGLE);
    let studio = Api::holding(&cluster, N1, &cluster.cli().json("cluster token --service accounts --may login", 0));
    let farm = register(&cluster, "vera");
    let sdk = cluster.operator();
    // What a gateway leaves that has died after the first step: an intent to register, and one to link.
    for (external_id, player, tag) in [("registers", "anna", u64::MAX), ("links", "vera", 0)] {
        let id = BindingId::Identity(auth::identity::hash(auth::identity::STUDIO, external_id) ^ 1);
        must(sdk.run(sdk.client().service().bind(id, Binding { player: must(player.parse()), tag })));
    }

    skip(&mut cluster, "+11m");
    assert_eq!(studio.post("/v1/logins", &json!({"external_id": "links"})).problem(404), "not-linked");
    let linked = studio.post("/v1/logins", &json!({"external_id": "registers", "link": farm["token"]})).expect(200);
    assert_eq!(linked["player"]["name"], "vera");
    assert_eq!(studio.get("/v1/players/anna").status, 404);
}
