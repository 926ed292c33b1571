//! Bans, revoked tokens and sign-outs, on open connections and across restarts.

use super::*;
use client::{Client, Error, Options};
use cluster_tests::raw_client::RawClient;
use cluster_tests::viewer::Viewer;
use cluster_tests::{Operator, Size};
use paxos::NodeId;
use std::fs;
use std::time::Instant;
use world::{CharacterId, FieldId};

#[test]
#[ignore = "needs the machine for itself"]
fn a_ban_closes_open_connections_reaches_a_node_that_was_down_and_survives_restarts() {
    let mut cluster = Cluster::prepare_exclusive("ban", SMALL).started();
    let (cli, scrat, sid) = (cluster.cli(), register(&cluster, "scrat"), register(&cluster, "sid"));
    let (mut socket, _) = Viewer::welcomed(&cluster.http(N2), "the-page-of-a-cheater", scrat["token"].as_str());
    let (mut bystander, _) = Viewer::welcomed(&cluster.http(N2), "the-page-of-another-player", sid["token"].as_str());
    let (sdk, profile) = (Operator::connect(profile_of(&cluster, &scrat)), profile_of(&cluster, &scrat));
    let quic = sdk.run(RawClient::welcomed(&profile, &profile.nodes[1]));
    let claim = |x| {
        sdk.run(
            must(sdk.client().player("scrat"))
                .submit(world::Command::Claim { field: must(FieldId::new(x, 8_190)), character: CharacterId(0) }),
        )
    };
    must(claim(30_930));
    cluster.kill(N3);

    cli.retry("admin player ban Scrat --reason script");
    let banned = Instant::now();
    let (code, _, problem) = socket.closed();
    assert_eq!((code, &problem["type"]), (1008, &json!("urn:icefarm:problem:banned")));
    assert!(sdk.run(quic.until_closed()).contains("banned"));
    assert!(banned.elapsed() < ENFORCED, "{:?}", banned.elapsed());
    assert!(matches!(claim(30_931), Err(Error::NotAllowed { .. } | Error::Unavailable { .. })));
    cli.json("claim 30931,8190 --as scrat", 5);
    bystander.send(&json!({"type": "ping", "id": 7}));
    assert_eq!(bystander.control("pong")["id"], 7);
    cluster.run_nodes(&[N3]);
    await_status(&cluster, &scrat, 403);
    assert_eq!(recover(&cluster, &scrat), 403);

    // Alone, a node has no quorum and nobody to ask.
    cluster.down();
    cluster.restart(N3);
    let refused = until("n3 serves HTTP", LONG, || {
        let bearer = format!("Bearer {}", scrat["token"].as_str().unwrap());
        let request = "GET /v1/players/scrat/account";
        let reply = cluster_tests::http::ask(&cluster.http(N3), request, &[("Authorization", &bearer)], None)?;
        // It admits nobody while it asks for the stored settings.
        if reply.body.contains("problem:starting") { Err(reply.body) } else { Ok(reply) }
    });
    assert_eq!(refused.problem(403), "banned");
    cluster.run_nodes(&[N1, N2]);
    cli.retry("admin player unban scrat");
    await_status(&cluster, &scrat, 200);
    assert_eq!(cli.json("field 30930,8190", 0)["field"]["owner"], "scrat", "a ban takes nothing");
}

#[test]
fn any_token_can_be_revoked_and_a_player_can_sign_out_everywhere() {
    let cluster = Cluster::start("revoke", SMALL);
    let (cli, first) = (cluster.cli(), register(&cluster, "scrat"));
    let second = cli.json("cluster token scrat", 0);
    cli.json(&format!("admin token revoke {}", second["token"].as_str().unwrap()), 0);
    await_status(&cluster, &second, 401);
    await_status(&cluster, &first, 200);

    let (mut socket, _) = Viewer::welcomed(&cluster.http(N3), "the-page-of-a-thief", first["token"].as_str());
    let sign_out = |node, key| {
        Api::holding(&cluster, node, &first).ask(
            "POST /v1/players/scrat/sign-out",
            &[("Idempotency-Key", key)],
            Some("{}"),
        )
    };
    let fresh = sign_out(N1, "mine").expect(200);
    assert_eq!(socket.closed().2["status"], 401);
    await_status(&cluster, &first, 401);
    assert_eq!(
        sign_out(N2, "mine").expect(200)["recovery_code"],
        fresh["recovery_code"],
        "the answer may have been lost"
    );
    assert_eq!(sign_out(N2, "a thief's").status, 401);
    assert_eq!((recover(&cluster, &first), recover(&cluster, &fresh)), (403, 201));

    let sdk = Operator::connect(profile_of(&cluster, &fresh));
    let issued = must(sdk.run(sdk.client().sign_out_everywhere("another", None)));
    await_status(&cluster, &fresh, 401);
    must(
        sdk.run(
            must(sdk.client().player("scrat"))
                .submit(world::Command::Claim { field: must(FieldId::new(30_930, 8_190)), character: CharacterId(0) }),
        ),
    );
    cli.json("admin player revoke scrat", 0);
    await_status(&cluster, &json!({ "token": issued.token }), 401);
    await_status(&cluster, &cli.json("cluster token scrat", 0), 200);

    let operator = cli.json("cluster token --operator --name Ellie", 0);
    let profile = profile_of(&cluster, &operator);
    let quic = sdk.run(RawClient::welcomed(&profile, &profile.nodes[0]));
    cli.json(&format!("admin token revoke {}", operator["token_id"].as_str().unwrap()), 0);
    assert!(sdk.run(quic.until_closed()).contains("revoked"));
    assert_eq!(Api::holding(&cluster, N1, &operator).get("/v1/audit").problem(401), "bad-token");
    cluster.end();
}

#[test]
fn the_gateway_token_of_a_removed_node_is_revoked() {
    let cluster = Cluster::start("removed-gateway", Size { nodes: 4, shards: 2 });
    let token = must(fs::read_to_string(cluster.home(NodeId(4)).join("keys/gateway.token")));
    let (operator, stolen) = (cluster.operator(), json!({ "token": token.trim() }));
    let connect = || operator.run(Client::connect(profile_of(&cluster, &stolen), Options::default()));
    must(connect());
    cluster.cli().retry("admin remove-node n4");
    until("no node accepts the token", LONG, || match connect() {
        Err(error) if error.refusal().is_some_and(|why| why.contains("n4 was removed")) => Ok(()),
        other => Err(format!("{:?}", other.err())),
    });
}
