//! Checks the exact JSON text of answers and refusals.

use crate::{Done, Field, Goods, PlayerAnswer, Receipt, Refusal, ViewAnswer};
use client::{PlayerRead, Reply, ViewRead};
use paxos::{NodeId, Slot};
use placement::ShardId;
use serde::Serialize;
use wire::{CheerCounts, Level};
use world::trade::Odd;
use world::{
    Acorns, BuildingId, CharacterId, CropId, CropView, Deed, FieldView, Millis, Outcome, PlayerView, Rect, Rejection,
    Terrain, World,
};

fn field() -> FieldView {
    FieldView {
        field: "5,6".parse().unwrap(),
        terrain: Terrain::Snow,
        owner: Some("scrat".parse().unwrap()),
        character: Some(CharacterId(0)),
        crop: Some(CropView { crop: CropId(0), planted: Millis(1_000), ripe: Millis(21_000) }),
        structures: vec![BuildingId(0)],
        price: Some(Acorns(250)),
        version: 4,
    }
}

fn text(object: &impl Serialize) -> String {
    serde_json::to_string(object).unwrap()
}

const STRONG: wire::Receipt =
    wire::Receipt { shard: ShardId(12), node: NodeId(2), slot: Slot(811), level: Level::Strong, bound_ms: Some(0) };
const RECEIPT: &str = r#"{"shard":12,"node":"n2","slot":811,"level":"strong","bound_ms":0}"#;

#[test]
fn a_field_has_every_key_whether_or_not_there_is_anything_on_it() {
    let rules = World::ice_age().without_mechanics().rules;
    let crop = &rules.crops[0].name;
    let building = &rules.buildings[0].name;
    assert_eq!(
        text(&Field::new(&field(), &rules)),
        format!(
            r#"{{"x":5,"y":6,"terrain":"snow","claimable":true,"owner":"scrat","character":"mammoth","crop":{{"name":"{crop}","planted_ms":1000,"ripe_ms":21000}},"structures":["{building}"],"price":250,"version":4}}"#
        )
    );
    let free = FieldView {
        owner: None,
        character: None,
        crop: None,
        structures: vec![],
        price: None,
        terrain: Terrain::Lake,
        version: 0,
        ..field()
    };
    assert_eq!(
        text(&Field::new(&free, &rules)),
        r#"{"x":5,"y":6,"terrain":"lake","claimable":false,"owner":null,"character":null,"crop":null,"structures":[],"price":null,"version":0}"#
    );
}

#[test]
fn a_deed_is_its_past_tense_with_field_and_receipt() {
    let rules = World::ice_age().without_mechanics().rules;
    let done = |deed| {
        let cheers = CheerCounts::from_iter([(field().field, 3)]);
        let reply = Reply::new(Outcome::Done { deed, field: field() }, vec![STRONG], cheers).unwrap();
        text(&Done::new(&reply, &rules).unwrap())
    };
    let object = done(Deed::Claimed);
    assert!(object.contains(r#""version":4,"cheers":3}"#), "{object}");
    assert!(object.starts_with(r#"{"outcome":"claimed","field":{"x":5,"#), "{object}");
    assert!(object.ends_with(&format!(r#""receipt":{RECEIPT}}}"#)), "{object}");
    assert!(done(Deed::Harvested(Acorns(7))).contains(r#""acorns":7,"#));
}

#[test]
fn a_rejection_carries_what_it_is_about_and_nothing_else() {
    let owned = world::Rejection::AlreadyOwned { field: "5,6".parse().unwrap(), owner: "sid".parse().unwrap() };
    let rejected = Refusal::rejected(&owned, Some(&STRONG), &World::ice_age().without_mechanics().rules);
    let expected = format!(r#"{{"outcome":"rejected","reason":"already_owned","owner":"sid","receipt":{RECEIPT}}}"#);
    assert_eq!(text(&rejected), expected);
    assert_eq!(text(&Refusal::not_applied("timeout")).find("unavailable"), Some(r#"{"outcome":""#.len()));
}

#[test]
fn a_refused_trade_says_whose_wallet_which_field_and_what_is_odd() {
    let of = |rejection| {
        let refused = Refusal::of_trade(
            &client::Error::Rejected(rejection, vec![STRONG]),
            &World::ice_age().without_mechanics().rules,
        );
        text(&refused).replace(&format!(r#","receipt":{RECEIPT}"#), "")
    };
    let poor = Rejection::TooFewAcorns { player: "sid".parse().unwrap(), has: Acorns(3), needs: Acorns(5) };
    let expected = r#"{"outcome":"rejected","reason":"too_few_acorns","acorns":3,"player":"sid","price":5}"#;
    assert_eq!(of(poor), expected);
    let lost = Rejection::NotOwner { field: "5,6".parse().unwrap(), owner: None };
    assert_eq!(of(lost), r#"{"outcome":"rejected","reason":"not_owner","owner":null,"x":5,"y":6}"#);
    let words = [
        (Odd::Alone, "with_oneself"),
        (Odd::Nothing, "nothing"),
        (Odd::TooMuch, "too_much"),
        (Odd::Twice, "field_twice"),
    ];
    for (odd, why) in words {
        let expected = format!(r#"{{"outcome":"rejected","reason":"odd_trade","why":"{why}"}}"#);
        assert_eq!(of(Rejection::OddTrade(odd)), expected);
    }
}

#[test]
fn invalid_coordinates_are_reported_with_the_valid_range() {
    let read = |text: &str| serde_json::from_str::<Goods>(&format!(r#"{{"fields":[[5,6],{text}]}}"#));
    assert_eq!(read("[7,8]").unwrap().to_world().fields.len(), 2);
    for wrong in ["[-1,5]", "[1.5,5]", "[1000000,5]", "[1]", r#""1,5""#] {
        let error = read(wrong).unwrap_err().to_string();
        assert!(error.contains(wrong.trim_matches(['[', ']'])) && error.contains("0 to 999999"), "{error}");
    }
}

#[test]
fn a_bound_that_is_not_known_is_left_out() {
    let receipt = wire::Receipt { level: Level::Eventual, bound_ms: None, ..STRONG };
    assert_eq!(text(&Receipt::from(&receipt)), r#"{"shard":12,"node":"n2","slot":811,"level":"eventual"}"#);
}

#[test]
fn a_player_has_wallet_and_what_is_on_its_way_and_an_unknown_one_is_none() {
    let player = Some(PlayerView { name: "scrat".parse().unwrap(), acorns: Acorns(120) });
    let holdings = wire::Holdings { fields: 3, pending: Acorns(5) };
    let mut read = PlayerRead::default();
    (read.player, read.holdings) = (player, holdings);
    assert_eq!(
        text(&PlayerAnswer::new(&read).unwrap()),
        r#"{"outcome":"ok","player":{"name":"scrat","acorns":120,"pending":5,"fields":3},"receipts":[]}"#
    );
    assert_eq!(PlayerAnswer::new(&PlayerRead::default()), None);
}

#[test]
fn a_view_repeats_its_rectangle() {
    let rect = Rect::new("1,2".parse().unwrap(), 4, 3).unwrap();
    let mut read = ViewRead::default();
    read.receipts = vec![STRONG];
    assert_eq!(
        text(&ViewAnswer::new(rect, &read, &World::ice_age().without_mechanics().rules)),
        format!(r#"{{"outcome":"ok","view":{{"x":1,"y":2,"w":4,"h":3}},"fields":[],"receipts":[{RECEIPT}]}}"#)
    );
}
