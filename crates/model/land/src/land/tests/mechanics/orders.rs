//! Harvests fill orders and earn points exactly once, although each payment arrives twice.

use super::*;
use world::DailyOrder;

const FERN: CropId = CropId(2);
const SHRINE: BuildingId = BuildingId(2);
const DAY_MS: u64 = 86_400_000;

fn valley() -> (Valley, FieldId) {
    let tables = r#"
        [[crops]]
        name = "fern"
        glyph = "f"
        about = "Green."
        ripens_after = "1s"
        yields = 1
        tending = 0
        grows_on = ["snow", "pine"]

        [[buildings]]
        name = "shrine"
        glyph = "s"
        about = "Rare."
        costs = 5
        level = 2

        [levels]
        points = [30, 1000]
        order_bonus = 50
    "#;
    let order = |(crop, terrain)| format!("[[orders]]\ncrop = '{crop}'\nterrain = '{terrain}'\ncount = 2\npays = 40\n");
    let orders = [("moss", "snow"), ("lily", "ice"), ("fern", "pine")].map(order).concat();
    let (mut valley, snow) =
        (Valley::new(&ruleset(&[], &(tables.to_owned() + &orders))), fields_of(|it| it == Terrain::Snow, 1)[0]);
    valley.claim("sid", snow).unwrap();
    (valley, snow)
}

/// Sid's order for moss on snow.
fn order(valley: &Valley) -> DailyOrder {
    valley.progress("sid").orders(&valley.home.rules().mechanics, &name("sid"), valley.now)[0]
}

#[test]
fn a_finished_order_pays_once() {
    let (mut valley, snow) = valley();
    let deliver = OwnAction::Deliver(order(&valley).id);
    valley.grow("sid", snow, MOSS);
    valley.grow("sid", snow, FERN);
    assert_eq!(valley.act("sid", deliver), Err(ActionRejection::OrderUnfinished(1)));
    valley.grow("sid", snow, MOSS);
    for _ in 0..2 {
        assert_eq!(valley.act("sid", deliver), Ok(()));
    }
    restart(&mut valley.home);
    assert_eq!(valley.act("sid", deliver), Ok(()));
    assert_eq!((valley.acorns("sid"), valley.progress("sid").points()), (100 + 23 + 40, 23 + 40));
    assert!(order(&valley).is_delivered);
}

#[test]
fn orders_end_with_their_day_and_pay_more_at_a_higher_level() {
    let (mut valley, snow) = valley();
    for _ in 0..3 {
        valley.grow("sid", snow, MOSS);
    }
    let finished = order(&valley);
    assert_eq!((finished.done, finished.pays, finished.until), (2, Acorns(60), Millis(DAY_MS)));
    valley.now = Millis(DAY_MS);
    assert_eq!(valley.act("sid", OwnAction::Deliver(finished.id)), Err(ActionRejection::NoSuchOrder));
    assert_eq!(order(&valley).done, 0);
    valley.grow("sid", snow, MOSS);
    assert_eq!(order(&valley).done, 1);
}

#[test]
fn harvests_that_wait_behind_a_payment_survive_a_restart() {
    let (mut valley, field) = valley();
    for now in [0, 10_000, 20_000] {
        done(valley.land.apply(Millis(now), &name("sid"), &Command::Plant { field, crop: MOSS }));
        done(valley.land.apply(Millis(now + 10_000), &name("sid"), &Command::Harvest { field }));
    }
    restart(&mut valley.land);
    valley.pay();
    assert_eq!((valley.progress("sid").points(), order(&valley).done), (33, 2));
}

#[test]
fn a_building_waits_for_its_level() {
    let (mut valley, snow) = valley();
    assert_eq!(denial(valley.build("sid", snow, SHRINE)), Rejection::Locked { player: name("sid"), level: 2 });
    let unpaid = valley.play("sid", &Command::Build { field: snow, building: SHRINE, at_most: None });
    assert_eq!(unpaid.unwrap_err().upgraded(None).reason(), "costs_more");
    for _ in 0..3 {
        valley.grow("sid", snow, MOSS);
    }
    assert_eq!(valley.build("sid", snow, SHRINE), Ok(Deed::Built));
}

#[test]
fn the_orders_of_the_default_world_differ_in_crop_and_terrain_and_vary_by_day() {
    let (mechanics, mut seen) = (World::ice_age().rules.mechanics, BTreeSet::new());
    for day in 0..100 {
        let orders = Progress::default().orders(&mechanics, &name("sid"), Millis(day * DAY_MS));
        let (crops, terrains): (BTreeSet<_>, BTreeSet<_>) = orders.iter().map(|it| (it.crop, it.terrain)).unzip();
        assert_eq!((crops.len(), terrains.len(), orders[0].terrain), (3, 3, Terrain::Snow));
        seen.extend(orders.iter().map(|it| (it.crop, it.terrain)));
    }
    assert_eq!(seen.len(), mechanics.orders.len());
}
