//! A purchase or trade fails if its field has changed since it was offered, in the command line and in the SDK.

use client::Error;
use cluster_tests::{Cluster, SMALL};
use serde_json::json;
use world::{Acorns, FieldId, Rejection};

#[test]
fn an_offer_lapses_when_its_field_is_abandoned_and_claimed_again_but_not_when_it_is_planted() {
    let cluster = Cluster::start("goods-trade", SMALL);
    let cli = cluster.cli();
    let offer = "trade offer --give 30980,8190 --want 50 --with sid --as scrat";
    for line in ["claim 30981,8190 --as sid", "claim 30980,8190 --as scrat", "build 30980,8190 fence --as scrat", offer]
    {
        cli.json(line, 0);
    }
    cli.json("abandon 30980,8190 --as scrat", 0);
    cli.json("claim 30980,8190 --as scrat", 0);
    let refused = cli.json("trade accept scrat-1 --as sid", 3);
    assert_eq!((&refused["reason"], &refused["state"]), (&json!("trade_ended"), &json!("expired")));
    assert_eq!(cli.json("player sid", 0)["player"]["acorns"], 100);
    cli.json(offer, 0);
    cli.json("plant 30980,8190 lichen --as scrat", 0);
    assert_eq!(cli.json("trade accept scrat-2 --as sid", 0)["outcome"], "traded");
    cluster.end();
}

#[test]
fn the_command_line_and_the_sdk_buy_only_the_version_that_they_name() {
    let cluster = Cluster::start("goods-buy", SMALL);
    let (cli, operator) = (cluster.cli(), cluster.operator());
    let field: FieldId = "30980,8190".parse().expect("on the grid");
    for line in
        ["claim 30980,8190", "offer 30980,8190 30", "abandon 30980,8190", "claim 30980,8190", "offer 30980,8190 30"]
    {
        cli.json(&format!("{line} --as scrat"), 0);
    }
    assert_eq!(cli.json("buy 30980,8190 --if-version 2 --as sid", 3)["reason"], "field_changed");
    assert!(cli.words("field 30980,8190").expect(0).stdout.contains("version:      5"));
    assert_eq!(cli.json("buy 30980,8190 --if-version 5 --as sid", 0)["outcome"], "bought");

    cli.json("offer 30980,8190 30 --as sid", 0);
    let ellie = operator.client().player("ellie").expect("a name");
    let refused = operator.run(ellie.submit(world::Command::Buy { field, at_most: Acorns(30), version: Some(5) }));
    assert!(matches!(refused, Err(Error::Rejected(Rejection::FieldChanged { .. }, _))), "{refused:?}");
    operator
        .run(ellie.submit(world::Command::Buy { field, at_most: Acorns(30), version: Some(7) }))
        .expect("it is as she saw it");
    cluster.end();
}
