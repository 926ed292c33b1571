//! Keyed commands, service tokens and the audit log.

use super::*;
use client::Error;
use cluster_tests::Operator;
use world::Acorns;

#[test]
fn a_key_takes_effect_once_through_every_interface_and_the_audit_log_says_who_and_why() {
    let mut cluster = Cluster::start("keyed", SMALL);
    let (cli, scrat) = (cluster.cli(), Api::enter(&cluster, N1, "Scrat"));
    let acorns = || cli.json("player Scrat", 0)["player"]["acorns"].as_u64().unwrap();
    let (before, token) = (acorns(), cli.json("cluster token --service shop --may grant,spoil --max-acorns 500", 0));
    let shop = Api::holding(&cluster, N2, &token);
    let reason = "<b>=1+1</b>\u{1b}[2J\n";
    let grant = |acorns: u64| {
        shop.post("/v1/players/scrat/grant", &json!({"acorns": acorns, "key": "order/1", "reason": reason}))
    };
    assert_eq!(grant(500).expect(200)["repeated"], false);
    cluster.down();
    cluster.up();
    assert_eq!(grant(500).expect(200)["repeated"], true);
    assert_eq!(cli.json("admin grant scrat 500 --key order/1", 0)["repeated"], true);
    let sdk = Operator::connect(profile_of(&cluster, &token));
    let (service, player) = (sdk.client().service(), must("Scrat".parse()));
    assert!(must(sdk.run(service.grant(player, Acorns(500), "order/1"))).repeated);
    assert_eq!(grant(499).problem(422), "key-reused");
    assert_eq!(cli.json("admin charge scrat 500 --key order/1", 3)["reason"], "key_reused");
    assert_eq!(cli.json("admin charge scrat 100000 --key rent/1", 3)["reason"], "too_few_acorns");
    cli.json("admin charge scrat 20 --key rent/2", 0);
    assert_eq!(acorns(), before + 480);

    // A service has only its verbs and amounts, and a player has none.
    assert_eq!(grant(501).problem(403), "not-allowed");
    let refused = [sdk.run(service.grant(player, Acorns(501), "k")), sdk.run(service.charge(player, Acorns(1), "k"))];
    assert!(refused.iter().all(|it| matches!(it, Err(Error::NotAllowed { .. }))), "{refused:?}");
    assert_eq!(scrat.post("/v1/players/Scrat/grant", &json!({"acorns": 1, "key": "k"})).problem(403), "not-allowed");
    let others = [
        shop.post("/v1/players/Scrat/ban", &json!({})),
        shop.get("/v1/audit"),
        shop.command(field(0), "claim", &json!({})),
    ];
    assert_eq!(others.map(|reply| reply.status), [403; 3]);

    scrat.command(field(0), "claim", &json!({})).expect(200);
    scrat.command(field(0), "plant", &json!({"crop": "lichen"})).expect(200);
    assert_eq!(shop.command(field(0), "spoil", &json!({"key": "storm"})).expect(200)["field"]["crop"], Value::Null);
    assert_eq!(cli.json("admin take 30930,8190 --key ticket/1 --reason squatting", 0)["field"]["owner"], Value::Null);
    cli.retry("admin split 1 --reason growth");

    let entries = until("the split is noted", LONG, || match cli.json("admin audit", 0)["entries"].take() {
        entries if entries[0]["action"] == "split" => Ok(entries),
        entries => Err(entries.to_string()),
    });
    let actions: Vec<&Value> = entries.as_array().unwrap().iter().map(|entry| &entry["action"]).collect();
    assert_eq!(actions, ["split", "take", "spoil", "charge", "charge", "grant", "token"]);
    let granted = ["role", "actor", "token_id", "player", "key", "reason"].map(|key| &entries[5][key]);
    assert_eq!(json!(granted), json!(["service", "shop", token["token_id"], "Scrat", "order/1", reason]));
    assert_eq!((&entries[0]["reason"], &entries[4]["rejected"]), (&json!("growth"), &json!("too_few_acorns")));
    let page = cli.json("admin audit --player scrat --limit 3", 0);
    let rest = cli.json(&format!("admin audit --player scrat --before {}", page["next"].as_str().unwrap()), 0);
    assert_eq!(rest["entries"], json!([entries[4], entries[5]]));
    let table = cli.words("admin audit").expect(0).stdout;
    assert!(table.lines().count() == 8 && !table.contains('\u{1b}'), "{table:?}");
    cli.retry("admin verify --cluster");
    cluster.end();
}

#[test]
fn an_idempotency_key_means_the_same_at_every_node_with_or_without_quotes() {
    let cluster = Cluster::start("idempotency-key", SMALL);
    let scrat = Api::enter(&cluster, N1, "scrat");
    let claim = |node, key, x: u32| {
        scrat.at(&cluster, node).ask(
            &format!("POST /v1/fields/{x}/8190/claim"),
            &[("Idempotency-Key", key)],
            Some("{}"),
        )
    };
    assert_eq!(claim(N1, "one", 30_930).expect(200)["outcome"], "claimed");
    assert_eq!(claim(N2, "one", 30_931).problem(422), "key-reused");
    assert_eq!(claim(N2, "one", 30_930).expect(200)["outcome"], "claimed");
    assert_eq!(claim(N3, "\"one\"", 30_930).expect(200)["outcome"], "claimed");
    cluster.end();
}
