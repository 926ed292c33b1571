//! Land lapses after so many ticks without its owner, and never earlier.

use super::camps::{CAMP, CAMPS};
use super::*;

fn lapsing(tables: &str) -> RuleBook {
    ruleset(&[("max_price = 5000", "max_price = 5000\nlapses_after = '2d'")], tables)
}

/// Applies what a leader would propose, and returns the number of fields that still have an owner.
fn lapse(land: &mut Land) -> u64 {
    for (player, chunk) in land.fields().lapsed().collect::<Vec<_>>() {
        assert!(act(land, "lapse", Action::Lapse(player, chunk)).outcome.is_ok());
    }
    assert_eq!(land.fields().lapsed().count(), 0);
    land.parts().ownership.owned()
}

#[test]
fn land_that_is_left_alone_becomes_free_with_its_camp() {
    let mut valley = Valley::new(&lapsing(CAMPS));
    let field = valley.at(1, 0);
    valley.build("sid", valley.at(0, 0), CAMP).unwrap();
    valley.claim("sid", field).unwrap();
    valley.build("scrat", valley.at(20, 0), CAMP).unwrap();
    valley.land.tick(48);
    assert_eq!(lapse(&mut valley.land), 3);
    valley.grow("scrat", valley.at(20, 0), MOSS);
    restart(&mut valley.land);
    valley.land.tick(1);
    assert_eq!(lapse(&mut valley.land), 1);
    valley.pay();
    assert_eq!([valley.progress("sid").camps(), valley.progress("scrat").camps()], [0, 1]);
    assert_eq!(valley.claim("scrat", field), Ok(Deed::Claimed));
}

#[test]
fn neither_the_wall_clock_nor_a_late_proposal_takes_land() {
    let mut valley = Valley::new(&lapsing(""));
    let field = valley.at(0, 0);
    valley.claim("sid", field).unwrap();
    valley.now = Millis(u64::MAX / 2);
    valley.claim("scrat", valley.at(1, 0)).unwrap();
    assert_eq!(lapse(&mut valley.land), 2);
    valley.land.tick(49);
    valley.grow("sid", field, MOSS);
    assert!(act(&mut valley.land, "lapse", Action::Lapse(name("sid"), field.chunk())).outcome.is_ok());
    assert_eq!(valley.land.field(field).owner, Some(name("sid")));
}

#[test]
fn a_split_and_a_merge_keep_the_age_of_land() {
    let mut valley = Valley::new(&lapsing(""));
    let field = valley.at(0, 0);
    valley.claim("sid", field).unwrap();
    let mut parent = valley.land;
    parent.tick(40);
    parent.take_changes();
    let mut child = parent.split_off(Bucket::of_chunk(parent.seed(), field.chunk()));
    parent.tick(1_000);
    child.tick(4);
    parent.take_changes();
    child.take_changes();
    parent.absorb(child);
    parent.tick(4);
    assert_eq!(lapse(&mut parent), 1);
    parent.tick(1);
    assert_eq!(lapse(&mut parent), 0);
}

#[test]
fn existing_land_gets_the_full_time_when_the_rule_is_turned_on() {
    let mut valley = Valley::new(&ruleset(&[], ""));
    valley.claim("sid", valley.at(0, 0)).unwrap();
    valley.land.tick(1_000);
    valley.land.adopt(lapsing(""));
    restart(&mut valley.land);
    valley.land.tick(48);
    assert_eq!(lapse(&mut valley.land), 1);
    valley.land.tick(1);
    assert_eq!(valley.land.fields().lapsed().count(), 1);
    valley.land.adopt(ruleset(&[], ""));
    assert_eq!(lapse(&mut valley.land), 1);
}
