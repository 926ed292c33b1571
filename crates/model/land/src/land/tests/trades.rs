//! Trades are atomic: all goods change hands, or none.

mod actions;
mod appraisals;

use super::*;
use intershard::{Concluded, Errand, Mark, Report};
use world::trade::Odd;
use world::{Bargain, ErrandId, Goods, TradeId, TradeState};

/// Land with fields, and land with the wallets of scrat and sid, who have 100 acorns each. Scrat owns the first two
/// fields, and sid the next two.
struct Fair {
    land: Land,
    home: Land,
    fields: Vec<FieldId>,
    stores: [pages::Pages; 2],
}

impl Fair {
    fn new() -> Self {
        let mut fair = Self { land: land(), home: land(), fields: claimable(4), stores: Default::default() };
        let owners = ["scrat", "sid"];
        for (nth, field) in fair.fields.iter().enumerate() {
            claim(&mut fair.land, owners[nth / 2], *field);
        }
        for player in owners {
            fair.home.apply(Millis(0), &name(player), &Command::Register);
        }
        fair
    }

    fn goods(&self, fields: &[usize], acorns: u64) -> Goods {
        Goods { fields: fields.iter().map(|nth| self.fields[*nth]).collect(), acorns: Acorns(acorns) }
    }

    /// Begins a player's request.
    fn begin(&mut self, player: &str, bargain: &Bargain) -> Outcome {
        let outcome = self.home.apply_for(ASKER, Millis(10), &name(player), &bargain.clone().into());
        self.audit();
        outcome
    }

    /// Runs an errand at its receiver.
    fn run(&mut self, errand: &Errand) -> Report {
        let receiver = if errand.chore.chunk().is_some() { &mut self.land } else { &mut self.home };
        receiver.begin(11);
        let report = receiver.run(Millis(11), errand).expect("it has not ended").report;
        self.audit();
        report
    }

    /// Runs an errand, and applies its report at the sender.
    fn complete(&mut self, errand: &Errand) -> Concluded {
        let report = self.run(errand);
        let concluded = self.home.conclude(&report, Mark::default()).expect("it was not known");
        self.audit();
        concluded
    }

    /// Completes errands until none is left; returns the outcome for the player.
    fn complete_all(&mut self) -> Option<Outcome> {
        let mut answer = None;
        while let Some(errand) = { self.home.parts().activities.errands_after(None).next() } {
            // (Nobody waits for the errand that ends a lapsed offer.)
            let ended = self.complete(&errand).ended.filter(|(asker, ..)| *asker == ASKER);
            answer = answer.or(ended.map(|(_, _, outcome, _)| outcome));
        }
        for payment in self.home.accounts().payments().collect::<Vec<_>>() {
            self.home.accounts_mut().receive_at(Millis(0), &payment);
            self.home.accounts_mut().settle(payment.from, &payment.player, payment.seq);
        }
        assert!(self.land.is_settled() && self.home.is_settled());
        self.audit();
        answer
    }

    /// Completes a player's request, and returns the trade.
    fn request(&mut self, player: &str, bargain: &Bargain) -> (TradeId, TradeState) {
        assert!(matches!(self.begin(player, bargain), Outcome::UnderWay(_)), "{bargain:?}");
        match self.complete_all() {
            Some(Outcome::Trade(trade)) => (trade.offer.id, trade.state),
            other => panic!("{player} wants {bargain:?} and hears {other:?}"),
        }
    }

    /// Scrat offers sid this trade.
    fn offer(&mut self, gives: Goods, wants: Goods) -> TradeId {
        let (id, state) = self.request("scrat", &Bargain::Offer { with: name("sid"), gives, wants, for_ms: 60_000 });
        assert_eq!(state, TradeState::Open);
        id
    }

    fn audit(&self) {
        audit(&[&self.land, &self.home]).unwrap();
    }

    /// What there is now: the owner of each field, and the acorns of scrat and sid.
    fn now(&self) -> (String, [u64; 2]) {
        let initial = |field: &FieldId| {
            self.land.field(*field).owner.map_or("-", |owner| if owner == name("sid") { "s" } else { "S" })
        };
        let wallet = |player| self.home.player(&name(player)).expect("a player").acorns.0;
        (self.fields.iter().map(initial).collect(), [wallet("scrat"), wallet("sid")])
    }

    fn states(&self, player: &str, now: u64) -> Vec<TradeState> {
        self.home.activities().trades(&name(player), Millis(now)).iter().map(|trade| trade.state).collect()
    }
}

#[test]
fn fields_and_acorns_change_hands_on_both_sides() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[3], 5));
    assert_eq!(fair.now(), ("SSss".to_owned(), [100, 100]), "an offer takes nothing");
    assert_eq!(fair.request("sid", &Bargain::Accept(id)), (id, TradeState::Done));
    assert_eq!(fair.now(), ("sssS".to_owned(), [75, 125]));
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Done], [TradeState::Done]]);
}

#[test]
fn one_no_vote_aborts_the_trade_and_reopens_the_offer() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[2], 5));
    done(fair.land.apply(Millis(10), &name("scrat"), &Command::Abandon { field: fair.fields[1] }));
    let before = fair.now();
    assert!(matches!(fair.begin("sid", &Bargain::Accept(id)), Outcome::UnderWay(_)));
    assert!(matches!(fair.complete_all(), Some(Outcome::Rejected(Rejection::NotOwner { owner: None, .. }))));
    assert_eq!(fair.now(), before);
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Open], [TradeState::Open]]);
    claim(&mut fair.land, "scrat", fair.fields[1]);
    assert_eq!(fair.request("sid", &Bargain::Accept(id)), (id, TradeState::Done));
}

#[test]
fn prepared_goods_are_locked() {
    let mut fair = Fair::new();
    let [id, other] = [(); 2].map(|()| fair.offer(fair.goods(&[0], 60), fair.goods(&[], 0)));
    fair.begin("sid", &Bargain::Accept(id));
    for errand in fair.home.parts().activities.errands_after(None).collect::<Vec<_>>() {
        let receiver = if errand.chore.chunk().is_some() { &mut fair.land } else { &mut fair.home };
        receiver.run(Millis(11), &errand);
    }
    let field = fair.fields[0];
    assert_eq!(refused(&mut fair.land, 11, "scrat", &Command::Abandon { field }), Rejection::BeingTraded { field });
    // The same goods are part of another offer, which the same player tries to accept as well.
    fair.begin("sid", &Bargain::Accept(other));
    assert!(matches!(fair.complete_all(), Some(Outcome::Trade(_) | Outcome::Rejected(_))));
    assert_eq!(fair.now(), ("sSss".to_owned(), [40, 160]), "one of them took place");
    let again = fair.begin("sid", &Bargain::Accept(id));
    assert_eq!(again, Outcome::Rejected(Rejection::TradeEnded { trade: id, state: TradeState::Done }));
}

#[test]
fn what_a_player_is_about_to_get_counts_among_the_fields_of_a_chunk() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 0), fair.goods(&[], 5));
    fair.begin("sid", &Bargain::Accept(id));
    for prepare in fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .filter(|errand| errand.chore.chunk().is_some())
        .collect::<Vec<_>>()
    {
        fair.land.run(Millis(11), &prepare);
    }
    let field = claimable(5)[4];
    let claim = Command::Claim { field, character: VOLE };
    let full = Rejection::TooManyInChunk { field, player: name("sid"), limit: 4 };
    assert_eq!(refused(&mut fair.land, 12, "sid", &claim), full);
    assert!(matches!(fair.complete_all(), Some(Outcome::Trade(_))));
}

#[test]
fn an_offer_can_be_declined_withdrawn_or_left_to_expire() {
    let mut fair = Fair::new();
    let ids = [(); 3].map(|()| fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5)));
    assert_eq!(fair.request("sid", &Bargain::Decline(ids[0])), (ids[0], TradeState::Declined));
    assert_eq!(fair.request("scrat", &Bargain::Decline(ids[1])), (ids[1], TradeState::Withdrawn));
    let ended = [TradeState::Declined, TradeState::Withdrawn, TradeState::Expired];
    assert_eq!([fair.states("scrat", 60_010), fair.states("sid", 60_010)], [ended, ended]);
    let late = fair.home.apply_for(ASKER, Millis(60_010), &name("sid"), &Bargain::Accept(ids[2]).into());
    assert_eq!(late, Outcome::Rejected(Rejection::TradeEnded { trade: ids[2], state: TradeState::Expired }));
}

#[test]
fn an_offer_that_nobody_could_accept_is_refused() {
    let mut fair = Fair::new();
    let offer = |with, acorns| Bargain::Offer {
        with: name(with),
        gives: Goods { fields: Vec::new(), acorns: Acorns(acorns) },
        wants: Goods::default(),
        for_ms: 60_000,
    };
    assert_eq!(fair.begin("scrat", &offer("sid", 0)), Outcome::Rejected(Rejection::OddTrade(Odd::Nothing)));
    fair.begin("scrat", &offer("nobody", 1));
    assert_eq!(fair.complete_all(), Some(Outcome::Rejected(Rejection::NoSuchPlayer { player: name("nobody") })));
    assert_eq!(fair.states("scrat", 12), []);
    let refused = |limit| Outcome::Rejected(Rejection::TooManyTrades { player: name("scrat"), limit });
    for other in ["sid", "ellie", "crash", "eddie"] {
        fair.home.apply(Millis(0), &name(other), &Command::Register);
        for _ in 0..8 {
            fair.request("scrat", &offer(other, 1));
        }
        assert_eq!(fair.begin("scrat", &offer(other, 1)), refused(8), "{other} has to hear others too");
    }
    assert_eq!(fair.begin("scrat", &offer("buck", 1)), refused(32));
    // Somebody else's offers are no business of a third player.
    let id = TradeId { by: name("scrat"), number: 1 };
    assert_eq!(fair.begin("manny", &Bargain::Accept(id)), Outcome::Rejected(Rejection::NoSuchTrade { trade: id }));
}

#[test]
fn the_early_decision_equals_the_one_from_the_log() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[3], 5));
    let Outcome::UnderWay(waited) = fair.begin("sid", &Bargain::Accept(id)) else { panic!("it was not accepted") };
    let prepares: Vec<Errand> = fair.home.parts().activities.errands_after(None).collect();
    let mark = |errand: ErrandId| Mark(1, errand.number);
    let mut known = BTreeMap::new();
    let decided = |fair: &Fair, known: &BTreeMap<ErrandId, Report>| {
        fair.home.activities().decided(prepares[0].id, |vote| known.contains_key(&vote).then(|| mark(vote)))
    };
    for prepare in &prepares {
        assert_eq!(decided(&fair, &known), None, "a report is missing");
        known.insert(prepare.id, fair.run(prepare));
    }
    let ahead = decided(&fair, &known).expect("all have agreed");
    assert!(matches!(&ahead.outcome, Outcome::Trade(trade) if trade.state == TradeState::Done), "{ahead:?}");
    let reports: Vec<Report> = ahead.hand_overs.iter().map(|errand| fair.run(errand)).collect();
    let mut ended = None;
    for (vote, report) in &known {
        assert_eq!(ended, None, "not all votes are in the log");
        ended = fair.home.conclude(report, mark(*vote)).expect("it was not known").ended;
    }
    assert_eq!(fair.home.parts().activities.errands_after(None).collect::<Vec<_>>(), ahead.hand_overs);
    assert_eq!(ended, Some((ASKER, waited, ahead.outcome, ahead.marks)));
    for report in &reports {
        assert_eq!(fair.home.conclude(report, Mark(1, 2)).expect("it was not known"), Concluded::default());
    }
    fair.complete_all();
    assert_eq!(fair.now(), ("sssS".to_owned(), [75, 125]));
}

#[test]
fn an_offer_stays_open_if_it_is_accepted_again_while_the_first_attempt_aborts() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[2], 5));
    done(fair.land.apply(Millis(10), &name("scrat"), &Command::Abandon { field: fair.fields[1] }));
    assert!(matches!(fair.begin("sid", &Bargain::Accept(id)), Outcome::UnderWay(_)));
    let prepares: Vec<Errand> = fair.home.parts().activities.errands_after(None).collect();
    for prepare in prepares {
        fair.complete(&prepare);
    }
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::UnderWay], [TradeState::Open]]);
    assert!(matches!(fair.begin("sid", &Bargain::Accept(id)), Outcome::UnderWay(_)));
    // The second attempt's prepares overtake the first attempt's aborts.
    while let Some(errand) = { fair.home.parts().activities.errands_after(None).last() } {
        fair.complete(&errand);
    }
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Open], [TradeState::Open]]);
    claim(&mut fair.land, "scrat", fair.fields[1]);
    assert_eq!(fair.request("sid", &Bargain::Accept(id)), (id, TradeState::Done));
}

#[test]
fn the_first_no_vote_answers_the_player() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[2], 5));
    let buy = Command::Buy { field: fair.fields[3], at_most: Acorns(80), version: None };
    fair.home.apply_for(ASKER, Millis(10), &name("scrat"), &buy);
    let spends = fair.home.parts().activities.errands_after(None).next().expect("it has begun");
    fair.begin("sid", &Bargain::Accept(id));
    let prepare =
        fair.home.parts().activities.errands_after(Some(spends.id)).find(|errand| errand.chore.chunk().is_none());
    // The land does not answer, but scrat has too few acorns.
    let refused = fair.complete(&prepare.expect("scrat's acorns are asked for")).ended.expect("it is over");
    assert!(matches!(refused.2, Outcome::Rejected(Rejection::TooFewAcorns { .. })), "{refused:?}");
    assert_eq!(fair.now().1, [20, 100]);
    assert_eq!(fair.states("sid", 12), [TradeState::Open]);
    // Scrat takes it back. By the time that the land answers, nothing of it is left.
    assert!(matches!(fair.begin("scrat", &Bargain::Decline(id)), Outcome::UnderWay(_)));
    fair.complete_all();
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Withdrawn], [TradeState::Withdrawn]]);
}

#[test]
fn an_offer_withdrawn_before_its_prepare_does_not_reopen() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
    fair.begin("sid", &Bargain::Accept(id));
    let accepted: Vec<Errand> = fair.home.parts().activities.errands_after(None).collect();
    fair.begin("scrat", &Bargain::Decline(id));
    let end = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| !accepted.contains(errand))
        .expect("sid is told");
    fair.complete(&end);
    fair.complete_all();
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Withdrawn], [TradeState::Withdrawn]]);
}

#[test]
fn a_withdrawal_that_overtakes_its_offer_is_repeated() {
    let mut fair = Fair::new();
    let offer =
        Bargain::Offer { with: name("sid"), gives: fair.goods(&[0], 0), wants: fair.goods(&[], 5), for_ms: 60_000 };
    fair.begin("scrat", &offer);
    let delivery = fair.home.parts().activities.errands_after(None).next().expect("sid is to be told");
    fair.begin("scrat", &Bargain::Decline(TradeId { by: name("scrat"), number: 1 }));
    let end = fair.home.parts().activities.errands_after(Some(delivery.id)).next().expect("and told that it has ended");
    fair.complete(&end);
    fair.complete(&delivery);
    let again = fair.home.parts().activities.errands_after(None).next().expect("sid is told once more");
    fair.complete(&again);
    assert_eq!(fair.states("sid", 12), [TradeState::Withdrawn]);
}

#[test]
fn withdrawing_an_undeliverable_offer_has_the_same_early_and_logged_outcome() {
    let mut fair = Fair::new();
    let with = name("nobody");
    let offer = Bargain::Offer { with, gives: fair.goods(&[0], 0), wants: fair.goods(&[], 5), for_ms: 60_000 };
    fair.begin("scrat", &offer);
    let delivery = fair.home.parts().activities.errands_after(None).next().expect("the other player is to be told");
    fair.begin("scrat", &Bargain::Decline(TradeId { by: name("scrat"), number: 1 }));
    let end = fair.home.parts().activities.errands_after(Some(delivery.id)).next().expect("and told that it has ended");
    let report = fair.run(&end);
    let early = fair.home.activities().heard(&report);
    assert!(matches!(&early, Some(Outcome::Trade(trade)) if trade.state == TradeState::Withdrawn), "{early:?}");
    fair.complete(&delivery);
    let concluded = fair.home.conclude(&report, Mark::default()).expect("it was not known");
    assert_eq!(concluded.ended.map(|(_, _, outcome, _)| outcome), early);
}

#[test]
fn an_offer_withdrawn_after_its_prepare_expires_on_abort() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0], 5), fair.goods(&[2], 0));
    fair.land.apply(Millis(11), &name("sid"), &Command::Abandon { field: fair.fields[2] });
    fair.begin("sid", &Bargain::Accept(id));
    let prepare = fair.home.parts().activities.errands_after(None).next().expect("the acorns are prepared first");
    fair.complete(&prepare);
    let accepted: Vec<Errand> = fair.home.parts().activities.errands_after(None).collect();
    let late = fair.begin("scrat", &Bargain::Decline(id));
    assert!(matches!(late, Outcome::Rejected(Rejection::TradeEnded { state: TradeState::UnderWay, .. })), "{late:?}");
    let end = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| !accepted.contains(errand))
        .expect("sid is told");
    fair.complete(&end);
    fair.complete_all();
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Expired], [TradeState::Expired]]);
}

#[test]
fn a_withdrawal_after_all_votes_does_not_change_the_outcome() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0], 5), fair.goods(&[2], 0));
    fair.begin("sid", &Bargain::Accept(id));
    let prepares: Vec<Errand> = fair.home.parts().activities.errands_after(None).collect();
    let reports: Vec<Report> = prepares.iter().map(|prepare| fair.run(prepare)).collect();
    let early =
        fair.home.activities().decided(prepares[0].id, |_| Some(Mark::default())).expect("all have agreed").outcome;
    fair.begin("scrat", &Bargain::Decline(id));
    let end = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| !prepares.contains(errand))
        .expect("sid is told");
    fair.complete(&end);
    let ended = reports.iter().filter_map(|report| fair.home.conclude(report, Mark::default())?.ended);
    assert_eq!(ended.map(|(_, _, outcome, _)| outcome).collect::<Vec<_>>(), [early]);
    fair.complete_all();
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Done], [TradeState::Done]]);
}

#[test]
fn each_of_many_concurrent_declines_is_answered() {
    let mut fair = Fair::new();
    let mut offers = Vec::new();
    let others = ["scrat", "ellie", "crash", "eddie"];
    for (by, with) in others.into_iter().flat_map(|other| [(other, "sid"), ("sid", other)]) {
        fair.home.apply(Millis(0), &name(by), &Command::Register);
        fair.home.apply(Millis(0), &name(with), &Command::Register);
        for _ in 0..8 {
            let (gives, wants) = (fair.goods(&[], 1), fair.goods(&[], 2));
            offers.push(fair.request(by, &Bargain::Offer { with: name(with), gives, wants, for_ms: 60_000 }).0);
        }
    }
    for id in &offers {
        fair.begin("sid", &Bargain::Decline(*id));
    }
    let mut answer = 0;
    while let Some(errand) = { fair.home.parts().activities.errands_after(None).next() } {
        let concluded = fair.complete(&errand);
        assert!(matches!(concluded.ended, Some((_, _, Outcome::Trade(_), _))), "{concluded:?}");
        answer += 1;
    }
    assert_eq!(answer, offers.len());
    assert_eq!(fair.states("sid", 12).len(), 32);
}

#[test]
fn of_the_trades_that_have_ended_the_last_ones_are_remembered() {
    let mut fair = Fair::new();
    let first = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
    for _ in 0..40 {
        let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
        fair.request("sid", &Bargain::Decline(id));
    }
    assert_eq!(fair.request("scrat", &Bargain::Decline(first)), (first, TradeState::Withdrawn));
    let known = fair.home.activities().trades(&name("scrat"), Millis(12));
    assert_eq!((known.len(), known[0].offer.id), (32, first));
}

#[test]
fn offers_that_come_to_nothing_push_out_no_trade_that_took_place() {
    let mut fair = Fair::new();
    let done = fair.offer(fair.goods(&[], 1), fair.goods(&[], 0));
    assert_eq!(fair.request("sid", &Bargain::Accept(done)), (done, TradeState::Done));
    for _ in 0..40 {
        let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
        fair.request("scrat", &Bargain::Decline(id));
    }
    for player in ["scrat", "sid"] {
        let states = fair.states(player, 12);
        assert_eq!((states.len(), states[0]), (33, TradeState::Done), "{player}");
    }
    for _ in 0..40 {
        let id = fair.offer(fair.goods(&[], 1), fair.goods(&[], 0));
        fair.request("sid", &Bargain::Accept(id));
    }
    assert_eq!(fair.states("sid", 12).len(), 64);
}

#[test]
fn a_committed_trade_is_remembered_while_many_others_are_aborting() {
    let mut fair = Fair::new();
    // The land answers nothing.
    let at_home = |fair: &mut Fair| {
        let mut answer = None;
        while let Some(errand) =
            { fair.home.parts().activities.errands_after(None).find(|errand| errand.chore.chunk().is_none()) }
        {
            answer = fair.complete(&errand).ended.map(|(.., outcome, _)| outcome).or(answer);
        }
        answer
    };
    for number in 1..=33 {
        let gives = if number < 33 { fair.goods(&[0], 150) } else { fair.goods(&[], 5) };
        let offer = Bargain::Offer { with: name("sid"), gives, wants: fair.goods(&[], 0), for_ms: 60_000 };
        let id = TradeId { by: name("scrat"), number };
        fair.begin("scrat", &offer);
        at_home(&mut fair);
        fair.begin("sid", &Bargain::Accept(id));
        match at_home(&mut fair) {
            Some(Outcome::Rejected(Rejection::TooFewAcorns { .. })) if number < 33 => {}
            Some(Outcome::Trade(trade)) if number == 33 => assert_eq!(trade.state, TradeState::Done),
            other => panic!("{number}: {other:?}"),
        }
        fair.begin("sid", &Bargain::Decline(id));
        at_home(&mut fair);
    }
}

#[test]
fn a_time_out_aborts_the_trade_and_late_prepares_too() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[2], 5));
    let Outcome::UnderWay(transaction) = fair.begin("sid", &Bargain::Accept(id)) else { panic!("it was not accepted") };
    let acorns = fair.home.parts().activities.errands_after(None).find(|errand| errand.chore.chunk().is_none());
    fair.complete(&acorns.expect("scrat's acorns are asked for"));
    let late = fair.home.parts().activities.errands_after(None).next().expect("the land does not answer");
    assert_eq!(fair.home.activities().transaction_of(late.id), Some(transaction));
    assert!(
        fair.home.activities().lacks_votes(transaction, |_| false)
            && !fair.home.activities().lacks_votes(transaction, |prepare| prepare == late.id)
    );
    let ended = fair.home.activities_mut().give_up(transaction).expect("it was under way").ended.expect("sid hears so");
    assert_eq!((ended.1, ended.2), (transaction, Outcome::Rejected(Rejection::Unanswered { trade: id })));
    assert!(
        fair.home.activities_mut().give_up(transaction).is_none()
            && !fair.home.activities().lacks_votes(transaction, |_| false)
    );
    fair.audit();
    assert_eq!(fair.now().1, [70, 100], "scrat's acorns are still in escrow");
    fair.complete_all();
    assert_eq!(fair.now(), ("SSss".to_owned(), [100, 100]));
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Open], [TradeState::Open]]);
    assert_eq!(fair.request("sid", &Bargain::Accept(id)), (id, TradeState::Done));
}

#[test]
fn a_field_is_undecided_from_its_prepare_until_its_commit() {
    let mut fair = Fair::new();
    let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5));
    let (field, other) = (fair.fields[0], fair.fields[1]);
    let rect = |corner| Rect::new(corner, 1, 1).unwrap();
    let undecided = |fair: &Fair, by| {
        assert!(
            !fair.land.parts().inbox.intents().contains_as_of(other, by)
                && !fair.land.parts().inbox.intents().any_in_rect(rect(other), by)
        );
        assert!(!fair.land.parts().inbox.intents().any_of_player(&name("manny"), by));
        let players = ["scrat", "sid"].map(|player| fair.land.parts().inbox.intents().any_of_player(&name(player), by));
        assert_eq!(players, [fair.land.parts().inbox.intents().contains_as_of(field, by); 2]);
        [
            fair.land.parts().inbox.intents().contains_as_of(field, by),
            fair.land.parts().inbox.intents().any_in_rect(rect(field), by),
        ]
    };
    fair.begin("sid", &Bargain::Accept(id));
    assert_eq!(undecided(&fair, 99), [false; 2]);
    let prepare = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| errand.chore.chunk().is_some())
        .expect("it is asked for");
    fair.run(&prepare);
    assert_eq!([undecided(&fair, 10), undecided(&fair, 11)], [[false; 2], [true; 2]]);
    fair.complete_all();
    assert_eq!(undecided(&fair, 99), [false; 2]);
}

#[test]
fn after_a_partial_commit_the_rest_is_undecided_for_every_read() {
    let mut fair = Fair::new();
    let near = fair.fields[0];
    let far = claimable(4_000).into_iter().find(|field| field.chunk() != near.chunk()).unwrap();
    claim(&mut fair.land, "sid", far);
    fair.fields.push(far);
    let id = fair.offer(fair.goods(&[0], 0), fair.goods(&[4], 0));
    fair.begin("sid", &Bargain::Accept(id));
    for prepare in fair.home.parts().activities.errands_after(None).collect::<Vec<_>>() {
        fair.complete(&prepare);
    }
    // A read from before both prepares may see the old state.
    assert_eq!([near, far].map(|field| fair.land.parts().inbox.intents().contains_as_of(field, 10)), [false; 2]);
    let commit = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| errand.chore.chunk() == Some(near.chunk()))
        .unwrap();
    fair.run(&commit);
    assert_eq!([near, far].map(|field| fair.land.parts().inbox.intents().contains_as_of(field, 10)), [false, true]);
}
