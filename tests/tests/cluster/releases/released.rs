//! The wrappers of the released Rust interface give the results and errors that release 3 gave.

use cluster_tests::{Cluster, SMALL};
use icefarm_client::{
    Acorns, ActionError, ActionRejection, CharacterId, Client, Command, Deed, Denial, Error, Goods, PurchaseError,
    Rejection, Success, TradeState,
};
use std::time::Duration;

#[test]
fn released_methods_keep_their_results_and_errors() {
    let cluster = Cluster::start("released-wrappers", SMALL);
    let operator = cluster.operator();
    let client = Client::from(operator.client().clone());
    let [sid, manny] = ["sid", "manny"].map(|name| client.player(name).unwrap());
    let field = "30980,8190".parse().unwrap();
    operator.run(sid.claim(field, CharacterId(0))).unwrap();

    let (building, level) = client.ruleset().mechanics.required_levels.clone().pop_first().unwrap();
    let Err(Error::Rejected(locked, _)) = operator.run(sid.build(field, building)) else { panic!("sid is at level 1") };
    assert!(matches!(locked, Rejection::TooFewAcorns { .. }), "{locked:?}");
    assert_eq!((locked.denial(), locked.reason()), (Some(Denial::Locked(sid.name(), level)), "locked"));

    operator.run(sid.offer(field, Some(Acorns(5)))).unwrap();
    assert!(matches!(operator.run(manny.buy_seen(field, Acorns(5), 1)), Err(PurchaseError::FieldChanged(..))));
    let bought = operator.run(manny.answer(Command::Buy { field, at_most: Acorns(9) }, None));
    assert_eq!((bought.result.unwrap().deed, bought.receipts.len()), (Deed::Bought(Acorns(5)), 2));

    let gift = Goods { fields: vec![field], acorns: Acorns::ZERO };
    let offered = operator.run(manny.offer_trade(sid.name(), gift, Goods::default(), Duration::from_secs(99))).unwrap();
    assert_eq!(operator.run(sid.accept_trade(offered.trade.offer.id)).unwrap().trade.state, TradeState::Done);

    let charged = operator.run(client.service().charge(sid.name(), Acorns(999), "key"));
    assert!(matches!(charged, Err(ActionError::Rejected(ActionRejection::TooFewAcorns(_), Some(_)))), "{charged:?}");

    let (submitter, mut completions) = client.pipeline(1);
    operator.run(submitter.submit(sid.name(), Command::Abandon { field }, 7)).unwrap();
    assert!(matches!(operator.run(completions.recv()).result, Ok(Success::Command { .. })));
}

#[test]
fn a_crop_whose_building_is_missing_is_not_allowed() {
    let mut cluster = Cluster::prepare("released-needs", SMALL);
    cluster.up_with(&["--world", concat!(env!("CARGO_MANIFEST_DIR"), "/../maps/worlds/thaw.toml")]);
    cluster.cli().json("build 30980,8190 camp --as sid", 0);

    let operator = cluster.operator();
    let client = Client::from(operator.client().clone());
    let (sid, moss) = (client.player("sid").unwrap(), client.ruleset().crop_named("snow-moss").unwrap());
    let planted = operator.run(sid.plant("30980,8190".parse().unwrap(), moss));
    assert!(
        matches!(&planted, Err(Error::NotAllowed { reason }) if reason.contains("needs a building")),
        "{planted:?}"
    );
}

/// Released programs spawn these futures.
const _: fn(icefarm_client::Player, Client, &'static [Command]) = |player, client, commands| {
    icefarm_client::tokio::spawn(async move {
        player.each(commands.iter().copied()).await;
        player.each_given(Vec::new()).await;
        player.answer_each_detailed(Vec::new()).await;
        let _ = client.pipeline(1).0.submit_all(Vec::new()).await;
        let _ = (player.register().await, client.nodes().await, client.service().export(player.name()).await);
    });
};
