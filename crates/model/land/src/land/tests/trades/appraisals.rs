//! Nobody pays for goods that are no longer what was offered.

use super::*;
use world::BuildingId;

const BARN: BuildingId = BuildingId(0);
/// By then the moss that was sown at time 0 is ripe.
const RIPE: u64 = 10_000;

impl Fair {
    /// At this level, with moss and a barn on the first field of each player.
    fn at(level: FeatureLevel) -> Self {
        let mut fair = Self::new();
        fair.land.raise(level);
        fair.home.raise(level);
        for (player, field) in [("scrat", fair.fields[0]), ("sid", fair.fields[2])] {
            fair.farm(0, player, &Command::Plant { field, crop: MOSS });
            fair.farm(0, player, &Command::Build { field, building: BARN, at_most: None });
        }
        fair
    }

    fn farm(&mut self, now: u64, player: &str, command: &Command) {
        done(self.land.apply(Millis(now), &name(player), command));
    }

    fn sell(&mut self, field: FieldId, seller: &str, buyer: &str) {
        self.farm(0, seller, &Command::Offer { field, price: Some(Acorns::ZERO) });
        self.home.apply_for(
            ASKER,
            Millis(10),
            &name(buyer),
            &Command::Buy { field, at_most: Acorns::ZERO, version: None },
        );
        done(self.complete_all().expect("an outcome"));
    }

    fn accept(&mut self, id: TradeId) -> Outcome {
        self.begin("sid", &Bargain::Accept(id));
        self.complete_all().expect("an outcome")
    }

    /// Replaces both lands with what their checkpoints restore.
    fn restart(&mut self) {
        for (land, store) in [&mut self.land, &mut self.home].into_iter().zip(&mut self.stores) {
            pages::checkpoint(land, store);
            *land = pages::reopen(store).expect("its own pages");
            pages::load_all(land, store);
            land.raise(FeatureLevel::THIRD);
        }
    }
}

/// What the owner of a field can do to make it worth less, or to pass it through other hands.
const LOSSES: [fn(&mut Fair, &str, FieldId); 4] = [
    |fair, owner, field| {
        fair.farm(0, owner, &Command::Abandon { field });
        claim(&mut fair.land, owner, field);
    },
    |fair, owner, field| fair.farm(RIPE, owner, &Command::Harvest { field }),
    |fair, owner, field| {
        fair.farm(RIPE, owner, &Command::Harvest { field });
        fair.farm(RIPE, owner, &Command::Plant { field, crop: MOSS });
    },
    |fair, owner, field| {
        let other = if owner == "sid" { "scrat" } else { "sid" };
        fair.sell(field, owner, other);
        fair.sell(field, other, owner);
    },
];

fn is_done(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Trade(trade) if trade.state == TradeState::Done)
}

fn lapsed(trade: TradeId) -> Outcome {
    Outcome::Rejected(Rejection::TradeEnded { trade, state: TradeState::Expired })
}

#[test]
fn an_offer_lapses_once_a_field_on_either_side_has_lost_something_or_changed_hands() {
    for (nth, lose) in LOSSES.into_iter().enumerate() {
        for (owner, at) in [("scrat", 0), ("sid", 2)] {
            let mut fair = Fair::at(FeatureLevel::THIRD);
            let id = fair.offer(fair.goods(&[0, 1], 30), fair.goods(&[2], 5));
            let field = fair.fields[at];
            lose(&mut fair, owner, field);
            // A later offer of the field must not revive this one.
            let later = fair.offer(fair.goods(&[0], 0), fair.goods(&[2], 0));
            assert_eq!(fair.accept(id), lapsed(id), "loss {nth} by {owner}");
            assert_eq!(fair.now(), ("SSss".to_owned(), [100, 100]));
            let states = [TradeState::Expired, TradeState::Open];
            assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [states; 2]);
            assert!(is_done(&fair.accept(later)));
        }
    }
}

#[test]
fn an_offer_that_was_made_at_level_2_keeps_its_released_effect() {
    for lose in LOSSES {
        let mut fair = Fair::at(FeatureLevel::SECOND);
        let (id, field) = (fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5)), fair.fields[0]);
        fair.land.raise(FeatureLevel::THIRD);
        fair.home.raise(FeatureLevel::THIRD);
        lose(&mut fair, "scrat", field);
        assert!(is_done(&fair.accept(id)));
    }
}

#[test]
fn an_offer_survives_whatever_only_adds_to_its_fields() {
    let mut fair = Fair::at(FeatureLevel::THIRD);
    let id = fair.offer(fair.goods(&[0, 1], 0), fair.goods(&[2], 5));
    let [grown, bare, wanted] = [0, 1, 2].map(|nth| fair.fields[nth]);
    fair.farm(1, "scrat", &Command::Tend { field: grown });
    fair.farm(1, "scrat", &Command::Offer { field: bare, price: Some(Acorns(9)) });
    fair.farm(1, "scrat", &Command::Offer { field: bare, price: None });
    fair.farm(1, "scrat", &Command::Plant { field: bare, crop: MOSS });
    fair.farm(1, "sid", &Command::Build { field: wanted, building: BuildingId(1), at_most: None });
    fair.offer(fair.goods(&[0, 1], 0), fair.goods(&[], 9));
    fair.restart();
    assert!(is_done(&fair.accept(id)));
}

#[test]
fn an_offer_of_a_field_that_is_gone_ends_for_both_players() {
    let mut fair = Fair::at(FeatureLevel::THIRD);
    let (id, field) = (fair.offer(fair.goods(&[0], 0), fair.goods(&[], 5)), fair.fields[0]);
    fair.farm(0, "scrat", &Command::Abandon { field });
    assert_eq!(fair.accept(id), Outcome::Rejected(Rejection::NotOwner { field, owner: None }));
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Expired]; 2]);
}

#[test]
fn a_field_that_is_offered_before_it_is_owned_must_arrive_as_it_was() {
    for is_stripped in [false, true] {
        let mut fair = Fair::at(FeatureLevel::THIRD);
        let field = fair.fields[2];
        fair.farm(0, "sid", &Command::Offer { field, price: Some(Acorns::ZERO) });
        let id = fair.offer(fair.goods(&[2], 0), fair.goods(&[], 5));
        if is_stripped {
            fair.farm(RIPE, "sid", &Command::Harvest { field });
        }
        fair.home.apply_for(
            ASKER,
            Millis(10),
            &name("scrat"),
            &Command::Buy { field, at_most: Acorns::ZERO, version: None },
        );
        fair.complete_all();
        assert_eq!(is_done(&fair.accept(id)), !is_stripped);
    }
}

#[test]
fn an_appraisal_of_several_chunks_survives_restarts_and_repeated_errands() {
    let mut fair = Fair::at(FeatureLevel::THIRD);
    let near = fair.fields[0];
    let far = claimable(4_000).into_iter().find(|field| field.chunk() != near.chunk()).unwrap();
    claim(&mut fair.land, "sid", far);
    fair.fields.push(far);
    let (gives, wants) = (fair.goods(&[0], 0), fair.goods(&[4], 0));
    fair.begin("scrat", &Bargain::Offer { with: name("sid"), gives, wants, for_ms: 60_000 });
    let first = fair
        .home
        .parts()
        .activities
        .errands_after(None)
        .find(|errand| errand.chore.chunk() == Some(near.chunk()))
        .unwrap();
    let report = fair.run(&first);
    fair.farm(RIPE, "scrat", &Command::Harvest { field: near });
    fair.restart();
    assert_eq!(fair.run(&first), report, "the version is the one that was found first");
    fair.complete(&first);
    assert_eq!(fair.states("sid", 12), [], "one version is missing");
    fair.restart();
    let Some(Outcome::Trade(trade)) = fair.complete_all() else { panic!("no offer") };
    fair.restart();
    assert_eq!(fair.accept(trade.offer.id), lapsed(trade.offer.id));
}

#[test]
fn an_offer_withdrawn_during_its_appraisal_stays_withdrawn() {
    let mut fair = Fair::at(FeatureLevel::THIRD);
    let (gives, wants) = (fair.goods(&[0], 0), fair.goods(&[], 5));
    fair.begin("scrat", &Bargain::Offer { with: name("sid"), gives, wants, for_ms: 60_000 });
    fair.begin("scrat", &Bargain::Decline(TradeId { by: name("scrat"), number: 1 }));
    while let Some(errand) = { fair.home.parts().activities.errands_after(None).last() } {
        fair.complete(&errand);
    }
    assert_eq!([fair.states("scrat", 12), fair.states("sid", 12)], [[TradeState::Withdrawn]; 2]);
}

#[test]
fn a_purchase_takes_place_only_at_the_version_that_it_names() {
    let mut fair = Fair::at(FeatureLevel::THIRD);
    let field = fair.fields[0];
    let buy = |fair: &mut Fair, at_most, version| {
        let purchase = Command::Buy { field, at_most: Acorns(at_most), version: Some(version) };
        fair.home.apply_for(ASKER, Millis(10), &name("sid"), &purchase);
        match fair.complete_all().expect("an outcome") {
            Outcome::Rejected(why) => why.upgraded(Some(&purchase)).reason(),
            outcome => done(outcome).0.word(),
        }
    };
    fair.farm(0, "scrat", &Command::Offer { field, price: Some(Acorns(130)) });
    let dear = fair.land.field(field).version;
    assert_eq!([buy(&mut fair, 129, dear), buy(&mut fair, 130, dear)], ["costs_more", "too_few_acorns"]);
    fair.farm(0, "scrat", &Command::Offer { field, price: Some(Acorns(30)) });
    let seen = fair.land.field(field).version;
    fair.farm(RIPE, "scrat", &Command::Harvest { field });
    assert_eq!([buy(&mut fair, 30, seen), buy(&mut fair, 500, seen)], ["field_changed"; 2]);
    assert_eq!(fair.now(), ("SSss".to_owned(), [100, 100]));
    assert_eq!(buy(&mut fair, 30, seen + 1), "bought");
}
