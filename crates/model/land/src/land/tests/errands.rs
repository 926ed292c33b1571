//! Paid commands spend at most the agreed amount, exactly once, although errands are lost, duplicated and delayed.

use super::pages::{Pages, checkpoint};
use super::*;
use intershard::{Errand, Mark, Report};
use world::{BuildingId, ErrandId};

/// Land with a field of sid's, and land with the wallets of sid and scrat, who have 100 acorns each.
fn market(price: Option<u64>) -> (Land, Land, FieldId) {
    let ([mut land, mut home], field) = ([land(), land()], claimable(1)[0]);
    claim(&mut land, "sid", field);
    done(land.apply(Millis(0), &name("sid"), &Command::Offer { field, price: price.map(Acorns) }));
    for player in ["sid", "scrat"] {
        home.apply(Millis(0), &name(player), &Command::Register);
    }
    (land, home, field)
}

/// Has scrat pay for something, and returns the errand.
fn pay(home: &mut Land, command: &Command) -> Errand {
    match home.apply_for(ASKER, Millis(1), &name("scrat"), command) {
        Outcome::UnderWay(id) => home.activities().errand(id).expect("it has just begun"),
        other => panic!("it should be under way: {other:?}"),
    }
}

fn run(land: &mut Land, errand: &Errand) -> Report {
    land.run(Millis(2), errand).expect("it has not ended").report
}

fn wallet(land: &Land, player: &str) -> u64 {
    land.player(&name(player)).expect("a player").acorns.0
}

#[test]
fn a_field_changes_hands_with_all_that_is_on_it_and_its_owner_gets_the_price() {
    let (mut land, mut home, field) = market(Some(30));
    done(land.apply(Millis(0), &name("sid"), &Command::Plant { field, crop: MOSS }));
    let errand = pay(&mut home, &Command::Buy { field, at_most: Acorns(40), version: None });
    assert_eq!(wallet(&home, "scrat"), 60, "the agreed price is in escrow");
    audit(&[&land, &home]).unwrap();
    let report = run(&mut land, &errand);
    audit(&[&land, &home]).unwrap();
    let (deed, view) = done(report.outcome.clone());
    assert_eq!((deed, view.owner, view.price), (Deed::Bought(Acorns(30)), Some(name("scrat")), None));
    assert!(view.crop.is_some());
    let concluded = home.conclude(&report, Mark(1, 2)).expect("it was under way");
    assert_eq!(concluded.ended, Some((ASKER, errand.id, report.outcome, vec![Mark(1, 2)])));
    assert_eq!(wallet(&home, "scrat"), 70, "what was not spent is back");
    for payment in land.accounts().payments().collect::<Vec<_>>() {
        home.accounts_mut().receive_at(Millis(0), &payment);
    }
    assert_eq!(wallet(&home, "sid"), 130);
    audit(&[&land, &home]).unwrap();
    assert_eq!((land.fields().holdings(&name("sid")).0, land.fields().holdings(&name("scrat")).0), (0, 1));
}

#[test]
fn a_purchase_that_is_sent_after_its_deadline_is_refused() {
    // The receiver's time does not matter.
    for (later, there, bought) in [(600_001, 0, true), (600_001, u64::MAX / 2, true), (600_002, 1, false)] {
        let (mut land, mut home, field) = market(Some(30));
        let errand = pay(&mut home, &Command::Buy { field, at_most: Acorns(40), version: None }).leaving(Millis(later));
        let report = land.run(Millis(there), &errand).expect("it has not ended").report;
        assert_eq!(report.outcome == Outcome::Rejected(Rejection::TooLate { field }), !bought, "{report:?}");
        home.conclude(&report, Mark::default());
        assert_eq!(wallet(&home, "scrat"), if bought { 70 } else { 100 });
        audit(&[&land, &home]).unwrap();
    }
}

#[test]
fn an_errand_is_run_once_and_ended_once_however_often_it_comes() {
    let (mut land, mut home, field) = market(Some(30));
    let first = pay(&mut home, &Command::Buy { field, at_most: Acorns(30), version: None });
    let report = run(&mut land, &first);
    // The next owner sells it again, and the first errand comes late.
    done(land.apply(Millis(3), &name("scrat"), &Command::Offer { field, price: Some(Acorns(1)) }));
    for _ in 0..2 {
        assert_eq!(run(&mut land, &first), report);
        home.conclude(&report, Mark::default());
        audit(&[&land, &home]).unwrap();
    }
    assert_eq!(home.conclude(&report, Mark::default()), None);
    // A later errand says that the first has ended: now even its report is forgotten, and it is still not run again.
    let second = pay(&mut home, &Command::Buy { field, at_most: Acorns(5), version: None });
    assert_eq!(second.floor, second.id.number);
    assert!(matches!(run(&mut land, &second).outcome, Outcome::Rejected(Rejection::AlreadyOwned { .. })));
    assert_eq!(land.run(Millis(4), &first), None);
}

#[test]
fn nothing_is_bought_that_costs_more_than_was_agreed_or_is_not_for_sale() {
    for (price, at_most, reason) in [(Some(31), 30, "costs_more"), (None, 30, "not_for_sale")] {
        let (mut land, mut home, field) = market(price);
        let command = Command::Buy { field, at_most: Acorns(at_most), version: None };
        let report = run(&mut land, &pay(&mut home, &command));
        home.conclude(&report, Mark::default());
        let Outcome::Rejected(why) = report.outcome else { panic!("{report:?}") };
        assert_eq!((why.reason(), wallet(&home, "scrat")), (reason, 100));
        assert_eq!(land.field(field).owner, Some(name("sid")));
        audit(&[&land, &home]).unwrap();
    }
}

#[test]
fn a_limit_above_the_balance_still_buys_what_the_balance_covers() {
    let scrat = name("scrat");
    for (price, left) in [(30, 70), (130, 100)] {
        let (mut land, mut home, field) = market(Some(price));
        let errand = pay(&mut home, &Command::Buy { field, at_most: Acorns(200), version: None });
        let report = run(&mut land, &errand);
        let heard = home.activities().heard(&report).expect("it is decided");
        let ended =
            home.conclude(&report, Mark::default()).and_then(|concluded| concluded.ended).expect("it has ended");
        assert_eq!((&heard, wallet(&home, "scrat")), (&ended.2, left));
        match heard {
            Outcome::Done { deed, .. } => assert_eq!(deed, Deed::Bought(Acorns(price))),
            Outcome::Rejected(why) => {
                let too_few = Rejection::TooFewAcorns { player: scrat, has: Acorns(100), needs: Acorns(price) };
                assert_eq!(why, too_few);
            }
            other => panic!("{other:?}"),
        }
        audit(&[&land, &home]).unwrap();
    }
}

#[test]
fn a_building_takes_its_price_out_of_the_world() {
    let (mut land, mut home, field) = market(None);
    let mut rules = land.rules().clone();
    rules.buildings[0].costs = Acorns(25);
    land.adopt(rules);
    let building = BuildingId(0);
    let free = refused(&mut land, 1, "sid", &Command::Build { field, building, at_most: None });
    assert_eq!(free, Rejection::CostsMore { field, price: Acorns(25) });
    let command = Command::build(field, building, Acorns(25));
    let Outcome::UnderWay(id) = home.apply(Millis(1), &name("sid"), &command) else { panic!() };
    let report = run(&mut land, &home.activities().errand(id).unwrap());
    assert_eq!(done(report.outcome.clone()).1.structures, [building]);
    home.conclude(&report, Mark::default());
    assert_eq!((wallet(&home, "sid"), land.parts().ledger.totals().gone), (75, Acorns(25)));
    audit(&[&land, &home]).unwrap();
}

#[test]
fn pending_errands_are_limited_and_listed_in_order() {
    let (_, mut home, field) = market(None);
    let errands: Vec<ErrandId> =
        (0..256).map(|_| pay(&mut home, &Command::Buy { field, at_most: Acorns(0), version: None }).id).collect();
    let listed =
        |home: &Land, after| home.parts().activities.errands_after(after).map(|errand| errand.id).collect::<Vec<_>>();
    assert_eq!(listed(&home, None), errands);
    assert_eq!(listed(&home, Some(errands[100])), errands[101..]);
    let outcome = home.apply(Millis(1), &name("scrat"), &Command::Buy { field, at_most: Acorns(0), version: None });
    assert!(matches!(outcome, Outcome::Rejected(Rejection::TooManyErrands { limit: 256, .. })));
}

#[test]
fn an_unreported_errand_blocks_its_player_only_after_many_later_ones() {
    let (mut land, mut home, field) = market(None);
    let first = pay(&mut home, &Command::Buy { field, at_most: Acorns(0), version: None });
    for _ in 1..4_096 {
        let report = run(&mut land, &pay(&mut home, &Command::Buy { field, at_most: Acorns(0), version: None }));
        home.conclude(&report, Mark::default()).expect("it was under way");
    }
    let late = Command::Buy { field, at_most: Acorns(0), version: None };
    let outcome = home.apply(Millis(1), &name("scrat"), &late);
    assert!(matches!(outcome, Outcome::Rejected(Rejection::TooManyErrands { .. })));
    home.conclude(&run(&mut land, &first), Mark::default()).expect("it was under way");
    pay(&mut home, &late);
}

/// Checkpoints `land`, and evicts all that it can.
fn evict_all(land: &mut Land, store: &mut Pages) {
    land.raise(FeatureLevel::FIFTH);
    checkpoint(land, store);
    // The first pass clears the reference bits.
    for _ in 0..2 {
        land.evict_cold(usize::MAX);
    }
}

#[test]
fn a_settled_errand_leaves_memory_and_its_duplicate_still_does_not_run() {
    let (mut land, mut home, field) = market(None);
    let (mut store, mut home_store) = (Pages::new(), Pages::new());
    let errand = pay(&mut home, &Command::Buy { field, at_most: Acorns(30), version: None });
    let rejection = run(&mut land, &errand);
    done(land.apply(Millis(3), &name("sid"), &Command::Offer { field, price: Some(Acorns(30)) }));

    evict_all(&mut home, &mut home_store);
    home.conclude(&rejection, Mark::default()).expect("a pending errand is not evicted");
    evict_all(&mut home, &mut home_store);
    evict_all(&mut land, &mut store);
    assert_eq!((land.loaded_pages(), home.loaded_pages()), (0, 0));

    for page in land.rows_for_errand(&errand).chain([LazyPage::Chunk(field.chunk())]) {
        assert!(land.lacks_page(page));
        land.load_page(page, Some(&store[&page.key()])).unwrap();
    }
    assert_eq!(run(&mut land, &errand), rejection);
    assert_eq!(land.field(field).owner, Some(name("sid")));
}

#[test]
fn a_deleted_players_rejected_purchase_is_forgotten_and_its_late_duplicate_is_refused() {
    use super::actions::act;
    use ::actions::{Action, ActionOutcome};
    use world::{AccountStatus, Bucket, FeatureLevel, Standing};

    for (price, is_kept) in [(None, false), (Some(10), true)] {
        let (mut land, mut home, field) = market(price);
        land.raise(FeatureLevel::SIXTH);
        home.raise(FeatureLevel::SIXTH);
        let mut errand = pay(&mut home, &Command::Buy { field, at_most: Acorns(10), version: None });
        home.conclude(&run(&mut land, &errand), Mark::default());

        assert_eq!(act(&mut home, "", Action::Close(name("scrat"))).outcome, Ok(ActionOutcome::ClosedWithErrands));
        let bucket = Bucket::of_chunk(land.seed(), field.chunk());
        act(&mut land, "", Action::ForgetErrands(name("scrat"), bucket));
        assert_eq!(land.report(&errand).is_some(), is_kept, "a recovery needs the record of a purchase");

        land.screen(&mut errand, |_| Standing { status: AccountStatus::Deleted, ..Standing::default() });
        assert!(matches!(errand.chore, intershard::Chore::Refuse(..)));
    }
}
