//! Takes and deletions that meet a trade.

use super::*;
use crate::land::tests::actions::act;
use ::actions::{Action, ActionOutcome, ActionRejection, KeyedCommand};

/// Scrat's first field and 60 of his acorns are prepared for sid.
fn prepared() -> Fair {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0], 60), fair.goods(&[], 0));
    fair.begin("sid", &Bargain::Accept(id));
    for errand in fair.home.parts().activities.errands_after(None).collect::<Vec<_>>() {
        fair.run(&errand);
    }
    fair
}

#[test]
fn a_take_of_a_prepared_field_is_rejected_and_keeps_its_key() {
    let mut fair = prepared();
    let (field, take) = (fair.fields[0], Action::Keyed(KeyedCommand::Take(fair.fields[0], None)));
    assert_eq!(act(&mut fair.land, "ticket", take.clone()).outcome, Err(ActionRejection::BeingTraded(field)));
    assert!(matches!(fair.complete_all(), Some(Outcome::Trade(_))));
    let retried = act(&mut fair.land, "ticket", take).outcome;
    assert!(matches!(retried, Ok(ActionOutcome::Field(_, owner)) if owner == name("sid")), "{retried:?}");
    assert_eq!(fair.now(), ("-Sss".to_owned(), [40, 160]));
}

#[test]
fn a_deletion_of_either_side_waits_for_a_prepared_trade() {
    for (deleted, other, owners) in [("scrat", "sid", [1, 0, 1, 1]), ("sid", "scrat", [0, 1, 0, 0])] {
        let mut fair = prepared();
        let step = |fair: &mut Fair| {
            let closed = act(&mut fair.home, "k", Action::Close(name(deleted))).outcome;
            let released = act(&mut fair.land, "k", Action::Release(name(deleted), fair.fields[0].chunk())).outcome;
            [closed, released].map(Result::unwrap)
        };
        assert_eq!(step(&mut fair), [ActionOutcome::Pending, ActionOutcome::Pending], "{deleted}");
        fair.complete_all();
        assert_eq!(step(&mut fair), [ActionOutcome::Done, ActionOutcome::Done], "{deleted}");
        let found: Vec<_> = fair.fields.iter().map(|field| fair.land.field(*field).owner).collect();
        assert_eq!(found, owners.map(|owns| (owns == 1).then(|| name(other))), "{deleted}");
        let left = fair.home.player(&name(other)).expect("the other player stays").acorns;
        assert_eq!(audit(&[&fair.land, &fair.home]).unwrap().wallets, left, "{deleted}");
    }
}

#[test]
fn a_deletion_ends_the_players_open_offers() {
    let mut fair = Fair::new();
    fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
    act(&mut fair.home, "k", Action::Close(name("scrat")));
    fair.complete_all();
    assert_eq!(act(&mut fair.home, "k", Action::Close(name("scrat"))).outcome, Ok(ActionOutcome::Done));
    assert_eq!([fair.states("scrat", 30), fair.states("sid", 30)], [vec![], vec![TradeState::Withdrawn]]);
}

#[test]
fn a_withdrawal_of_prices_waits_for_a_prepared_trade_and_spares_other_owners() {
    let mut fair = Fair::new();
    for field in [0, 1, 2].map(|nth| fair.fields[nth]) {
        let owner = fair.land.field(field).owner.unwrap();
        fair.land.apply(Millis(0), &owner, &Command::Offer { field, price: Some(Acorns(1)) });
    }
    let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 0));
    fair.begin("sid", &Bargain::Accept(id));
    for errand in fair.home.parts().activities.errands_after(None).collect::<Vec<_>>() {
        fair.run(&errand);
    }

    let withdrawal = Action::WithdrawPrices(name("scrat"), fair.fields[0].chunk());
    assert_eq!(act(&mut fair.land, "k", withdrawal.clone()).outcome, Ok(ActionOutcome::Pending));
    assert_eq!([0, 1, 2].map(|nth| fair.land.field(fair.fields[nth]).price.is_some()), [true, false, true]);

    fair.complete_all();
    assert_eq!(act(&mut fair.land, "k", withdrawal).outcome, Ok(ActionOutcome::Done));
}
