//! Camps bound what many names can take, and starting acorns stay with their player.

use super::*;
use ::actions::KeyedCommand;
use intershard::Site;

pub(super) const CAMP: BuildingId = TOTEM;
pub(super) const CAMPS: &str = "[camps]\nbuilding = 'totem'\ncosts = [0, 30, 60]\nreserves = 2\nper_chunk = 3";

fn valley() -> Valley {
    Valley::new(&ruleset(&[], CAMPS))
}

#[test]
fn land_needs_a_camp_and_nobody_can_take_the_room_around_it() {
    let mut valley = valley();
    let [camp, kept, open] = [10, 12, 13].map(|x| valley.at(x, 0));
    assert_eq!(denial(valley.claim("sid", camp)), Rejection::NoCamp { field: camp, player: name("sid") });
    assert_eq!(valley.build("sid", camp, CAMP), Ok(Deed::Built));
    assert_eq!(valley.land.field(camp).owner, Some(name("sid")));
    assert_eq!(
        denial(valley.build("scrat", valley.at(14, 0), CAMP)).reason(),
        "reserved",
        "the reserves would overlap"
    );
    valley.build("scrat", valley.at(15, 0), CAMP).unwrap();
    restart(&mut valley.land);
    assert_eq!(
        [denial(valley.claim("scrat", kept)).reason(), denial(valley.claim("sid", open)).reason()],
        ["reserved"; 2]
    );
    assert_eq!([valley.claim("sid", kept), valley.claim("scrat", open)], [Ok(Deed::Claimed); 2]);
    assert_eq!(valley.claim("sid", valley.at(40, 0)), Ok(Deed::Claimed), "the rest of the chunk is open");
}

#[test]
fn many_names_cannot_take_a_whole_chunk() {
    let mut valley = valley();
    for number in 0..12 {
        let player = format!("script-{number}");
        valley.register(&player);
        let founded = valley.build(&player, valley.at(5 * number, 0), CAMP);
        assert_eq!((founded.is_ok(), valley.progress(&player).camps()), (number < 3, (number < 3).into()));
        for x in 0..64 {
            _ = valley.claim(&player, valley.at(x, 1));
        }
    }
    assert_eq!(valley.land.parts().ownership.owned(), 3 * 4, "camps in a chunk, times fields of a player");
}

#[test]
fn further_camps_cost_more_also_when_they_are_founded_at_once() {
    let (mut valley, sites): (_, Vec<_>) = (valley(), good_corners().take(4).collect());
    let found = |field| Command::Build { field, building: CAMP, at_most: Some(Acorns(60)) };
    for site in &sites[..3] {
        assert!(matches!(valley.home.apply(valley.now, &name("sid"), &found(*site)), Outcome::UnderWay(_)));
    }
    restart(&mut valley.home);
    valley.complete(Outcome::Agreed);
    assert_eq!((valley.acorns("sid"), valley.progress("sid").camps()), (10, 3));
    assert_eq!(denial(valley.play("sid", &found(sites[3]))), Rejection::TooManyCamps { field: sites[3] });
    valley.play("sid", &Command::Abandon { field: sites[0] }).unwrap();
    assert_eq!(valley.progress("sid").camps(), 2);
    assert_eq!(valley.play("sid", &found(sites[3])).unwrap_err().upgraded(None).reason(), "too_few_acorns");
}

#[test]
fn a_camp_cannot_be_built_without_the_wallets_shard() {
    let mut valley = valley();
    let (camp, field) = (valley.at(0, 0), valley.at(9, 0));
    valley.build("sid", camp, CAMP).unwrap();
    valley.claim("sid", field).unwrap();
    assert_eq!(
        valley
            .play("sid", &Command::Build { field, building: CAMP, at_most: None })
            .unwrap_err()
            .upgraded(None)
            .reason(),
        "costs_more"
    );
    assert_eq!(valley.build("sid", field, CAMP).unwrap_err().upgraded(None).reason(), "already_built");
    assert_eq!((valley.acorns("sid"), valley.progress("sid").camps()), (100, 1));
}

#[test]
fn a_camp_stays_with_its_owner_and_land_goes_only_to_players_with_a_camp() {
    let mut valley = valley();
    let (camp, field) = (valley.at(0, 0), valley.at(1, 0));
    valley.build("sid", camp, CAMP).unwrap();
    valley.claim("sid", field).unwrap();
    for command in [Command::Offer { field: camp, price: Some(Acorns(1)) }, Command::Abandon { field: camp }] {
        assert_eq!(denial(valley.play("sid", &command)), Rejection::CampStays { field: camp });
    }
    let taken = act(&mut valley.land, "ticket", Action::Keyed(KeyedCommand::Take(camp, None)));
    assert_eq!(taken.outcome, Err(ActionRejection::CampStays(camp)));
    let give = |valley: &mut Valley, field| {
        let gives = Goods { fields: vec![field], acorns: Acorns::ZERO };
        let offer = valley
            .bargain("sid", &Bargain::Offer { with: name("scrat"), gives, wants: Goods::default(), for_ms: 9_000 })?;
        valley.bargain("scrat", &Bargain::Accept(offer.offer.id)).map(|trade| trade.state)
    };
    assert_eq!(denial(give(&mut valley, field)), Rejection::NoCamp { field, player: name("scrat") });
    valley.play("sid", &Command::Offer { field, price: Some(Acorns::ZERO) }).unwrap();
    assert_eq!(
        denial(valley.play("scrat", &Command::Buy { field, at_most: Acorns::ZERO, version: None })).reason(),
        "no_camp"
    );
    valley.build("scrat", valley.at(20, 0), CAMP).unwrap();
    assert_eq!(denial(give(&mut valley, camp)), Rejection::CampStays { field: camp });
    assert_eq!(give(&mut valley, field), Ok(TradeState::Done));
}

#[test]
fn starting_acorns_pay_for_buildings_but_cannot_be_given_away() {
    let changes =
        [("max_price = 5000", "max_price = 5000\nbinds_starting_acorns = true"), ("Roomy.\"", "Roomy.\"\ncosts = 70")];
    let mut valley = Valley::new(&ruleset(&changes, ""));
    let (own, field) = (valley.at(0, 0), valley.at(1, 0));
    valley.claim("sid", own).unwrap();
    valley.claim("scrat", field).unwrap();
    valley.play("scrat", &Command::Offer { field, price: Some(Acorns(12)) }).unwrap();
    let give = |valley: &mut Valley, acorns| {
        let gives = Goods { fields: Vec::new(), acorns: Acorns(acorns) };
        let offer = valley
            .bargain("sid", &Bargain::Offer { with: name("scrat"), gives, wants: Goods::default(), for_ms: 9_000 })?;
        valley.bargain("scrat", &Bargain::Accept(offer.offer.id)).map(|trade| trade.state)
    };
    valley.play("sid", &Command::Offer { field: own, price: Some(Acorns(200)) }).unwrap();
    let dear = valley.play("manny", &Command::Buy { field: own, at_most: Acorns(200), version: None });
    assert_eq!(denial(dear), Rejection::StartingAcorns { player: name("manny"), needs: Acorns(200) });
    valley.grow("sid", own, MOSS);
    assert_eq!(denial(give(&mut valley, 12)), Rejection::StartingAcorns { player: name("sid"), needs: Acorns(12) });
    assert_eq!(
        denial(valley.play("sid", &Command::Buy { field, at_most: Acorns(100), version: None })).reason(),
        "starting_acorns"
    );
    assert_eq!(give(&mut valley, 11), Ok(TradeState::Done));
    assert_eq!(
        (valley.build("sid", own, BARN), valley.acorns("sid"), valley.acorns("scrat")),
        (Ok(Deed::Built), 30, 111)
    );
}

#[test]
fn a_camp_that_a_recovery_has_lost_is_no_longer_counted() {
    let mut valley = valley();
    valley.build("scrat", valley.at(20, 0), CAMP).unwrap();
    let earlier = valley.land.clone();
    valley.build("sid", valley.at(0, 0), CAMP).unwrap();
    valley.land = earlier;
    for expected in [1, 0] {
        let mut parts = [
            WorldPart { land: &mut valley.land, first: Bucket(0), is_recovered: true },
            WorldPart { land: &mut valley.home, first: Bucket(u16::MAX), is_recovered: false },
        ];
        let found = reconcile(&mut parts).discrepancies;
        assert_eq!(found.values().filter(|it| it.contains(&Discrepancy::LostCamp)).count(), expected);
    }
    valley.pay();
    assert_eq!([valley.progress("sid").camps(), valley.progress("scrat").camps()], [0, 1]);
}

#[test]
fn a_loss_that_was_reported_but_not_acknowledged_does_not_hide_a_lost_camp() {
    let mut valley = valley();
    let field = valley.at(0, 0);
    valley.build("sid", field, CAMP).unwrap();
    valley.land.apply(valley.now, &name("sid"), &Command::Abandon { field });
    let unacknowledged = valley.land.clone();
    valley.pay();
    valley.build("sid", field, CAMP).unwrap();

    valley.land = unacknowledged;
    let [chunk, home] = [Site::Chunk(field.chunk()), Site::Home(name("sid"))].map(|site| site.bucket(small().seed));
    let mut parts = [
        WorldPart { land: &mut valley.land, first: chunk, is_recovered: true },
        WorldPart { land: &mut valley.home, first: home, is_recovered: false },
    ];
    parts.sort_by_key(|part| part.first);
    reconcile(&mut parts);
    valley.pay();
    assert_eq!(valley.progress("sid").camps(), 0);
}

#[test]
fn the_audit_of_a_page_names_the_owners_without_a_camp() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    let field = valley.at(0, 0);
    valley.claim("sid", field).unwrap();
    valley.land.adopt(ruleset(&[], CAMPS));
    valley.home.adopt(ruleset(&[], CAMPS));
    valley.build("scrat", valley.at(20, 0), CAMP).unwrap();

    let key = crate::PageKey::Chunk(field.chunk());
    let page = valley.land.take_changes().into_iter().find(|page| page.0 == key).unwrap().1.unwrap();
    assert_eq!(valley.land.owners_without_camp(field.chunk(), &page).unwrap(), [name("sid")]);
}

#[test]
fn rules_without_the_camp_reset_the_counts() {
    let mut valley = valley();
    valley.build("sid", valley.at(0, 0), CAMP).unwrap();
    for (tables, camps) in [(CAMPS, 1), ("", 0)] {
        valley.home.adopt(ruleset(&[], tables));
        assert_eq!(valley.progress("sid").camps(), camps);
    }
}

#[test]
fn a_rejection_has_its_own_variant_from_level_4() {
    let mut valley = valley();
    let (field, player) = (valley.at(10, 0), name("manny"));
    assert_eq!(valley.claim("manny", field), Err(Rejection::TooManyInChunk { field, player, limit: 0 }));

    valley.land.raise(FeatureLevel::FOURTH);
    assert_eq!(valley.claim("manny", field), Err(Rejection::NoCamp { field, player }));
}
