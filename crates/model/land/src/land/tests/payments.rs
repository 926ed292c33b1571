//! Payments reach wallets exactly once, although messages are lost, duplicated and delayed.

use super::{random::xorshift, *};

/// Sows and harvests moss on `field`, worth 11 acorns.
fn harvest(land: &mut Land, player: &str, field: FieldId) {
    for (now, command) in [(0, Command::Plant { field, crop: MOSS }), (10_000, Command::Harvest { field })] {
        done(land.apply(Millis(now), &name(player), &command));
    }
}

fn farm() -> (Land, FieldId, Bucket) {
    let (mut land, field) = (land(), claimable(1)[0]);
    claim(&mut land, "sid", field);
    let bucket = Bucket::of_chunk(land.seed(), field.chunk());
    (land, field, bucket)
}

fn wallet(land: &Land, player: &str) -> Option<Acorns> {
    land.player(&name(player)).map(|player| player.acorns)
}

#[test]
fn a_payment_is_taken_once_however_often_it_comes() {
    let ((mut source, field, from), mut home) = (farm(), land());
    home.apply(Millis(0), &name("sid"), &Command::Register);
    harvest(&mut source, "sid", field);
    let payments: Vec<Payment> = source.accounts().payments().collect();
    assert_eq!(payments, [Payment::new(from, name("sid"), 1, Acorns(11))]);
    for _ in 0..3 {
        home.accounts_mut().receive_at(Millis(0), &payments[0]);
        assert_eq!(wallet(&home, "sid"), Some(Acorns(111)));
        audit(&[&source, &home]).unwrap();
    }
    for _ in 0..3 {
        source.accounts_mut().settle(from, &name("sid"), 1);
        assert_eq!(source.accounts().payments().count(), 0);
        assert_eq!(source.fields().holdings(&name("sid")), (1, Acorns(0)));
        audit(&[&source, &home]).unwrap();
    }
    home.accounts_mut().receive_at(Millis(0), &payments[0]);
    assert_eq!(wallet(&home, "sid"), Some(Acorns(111)), "a late duplicate, after all was settled");
}

#[test]
fn acorns_harvested_while_a_payment_is_under_way_go_with_the_next() {
    let ((mut source, field, from), sid) = (farm(), name("sid"));
    for _ in 0..3 {
        harvest(&mut source, "sid", field);
    }
    assert_eq!(
        source.accounts().payments().map(|payment| (payment.seq, payment.amount)).collect::<Vec<_>>(),
        [(1, Acorns(11))]
    );
    assert_eq!(source.fields().holdings(&sid), (1, Acorns(33)));
    source.accounts_mut().settle(from, &sid, 2);
    source.accounts_mut().settle(from, &sid, 0);
    source.accounts_mut().settle(from, &name("scrat"), 1);
    assert_eq!(
        source.fields().holdings(&sid),
        (1, Acorns(33)),
        "an acknowledgement of another payment changes nothing"
    );
    source.accounts_mut().settle(from, &sid, 1);
    assert_eq!(
        source.accounts().payments().map(|payment| (payment.seq, payment.amount)).collect::<Vec<_>>(),
        [(2, Acorns(22))]
    );
    source.accounts_mut().settle(from, &sid, 1);
    assert_eq!(source.fields().holdings(&sid), (1, Acorns(22)), "an old answer does not settle the next payment");
    source.accounts_mut().settle(from, &sid, 2);
    harvest(&mut source, "sid", field);
    assert_eq!(source.accounts().payments().map(|payment| payment.seq).collect::<Vec<_>>(), [3], "numbers go on");
}

#[test]
fn acorns_may_arrive_before_their_player_registers() {
    let ((mut source, field, _), mut home) = (farm(), land());
    harvest(&mut source, "sid", field);
    for payment in source.accounts().payments() {
        home.accounts_mut().receive_at(Millis(0), &payment);
    }
    assert_eq!(wallet(&home, "sid"), None, "not in the world yet");
    audit(&[&source, &home]).unwrap();
    let register = |home: &mut Land| home.apply(Millis(0), &name("sid"), &Command::Register);
    let player = PlayerView { name: name("sid"), acorns: Acorns(111) };
    assert_eq!(register(&mut home), Outcome::Registered { player, new: true });
    assert_eq!(register(&mut home), Outcome::Registered { player, new: false });
    audit(&[&source, &home]).unwrap();
}

#[test]
fn payments_from_two_buckets_do_not_shadow_each_other() {
    let mut home = land();
    home.apply(Millis(0), &name("sid"), &Command::Register);
    for (from, seq) in [(9, 1), (3, 1), (9, 2), (3, 1), (9, 1)] {
        home.accounts_mut().receive_at(Millis(0), &Payment::new(Bucket(from), name("sid"), seq, Acorns(10)));
    }
    assert_eq!(wallet(&home, "sid"), Some(Acorns(130)));
}

#[test]
fn a_payment_without_a_number_was_never_sent() {
    let mut home = land();
    home.accounts_mut().receive_at(Millis(0), &Payment::new(Bucket(1), name("sid"), 0, Acorns(10)));
    assert_eq!((home.parts().ledger.totals(), home.take_changes()), (Totals::default(), vec![]));
}

#[test]
fn acorns_in_transit_count_once_although_outbox_and_wallet_are_read_at_different_times() {
    let sid = name("sid");
    let (mut seed, mut on_their_way) = (7, 0);
    for _ in 0..500 {
        let ((mut source, field, from), mut home) = (farm(), land());
        home.apply(Millis(0), &sid, &Command::Register);
        let mut play = |source: &mut Land, home: &mut Land, harvests: bool| {
            let mut harvested = 0;
            for _ in 0..xorshift(&mut seed) % 6 {
                let payment = source.accounts().payments().next();
                match (xorshift(&mut seed) % 3, payment) {
                    (0, _) if harvests => {
                        harvest(source, "sid", field);
                        harvested += 11;
                    }
                    (1, Some(payment)) => home.accounts_mut().receive_at(Millis(0), &payment),
                    (2, Some(payment)) if home.parts().ledger.wallets().has_received(&payment) => {
                        source.accounts_mut().settle(from, &sid, payment.seq);
                    }
                    _ => {}
                }
            }
            harvested
        };
        let all = 100 + play(&mut source, &mut home, true);
        let dues = source.accounts().dues(&sid);
        play(&mut source, &mut home, false);
        let (wallet, pending) = (wallet(&home, "sid").unwrap().0, home.accounts().lacks(&sid, &dues).0);
        assert_eq!(wallet + pending, all, "{dues:?}");
        on_their_way += usize::from(pending > 0);
        // What is harvested in the meantime may count or not, but nothing else changes.
        let dues = source.accounts().dues(&sid);
        let more = play(&mut source, &mut home, true);
        let seen = self::wallet(&home, "sid").unwrap().0 + home.accounts().lacks(&sid, &dues).0;
        assert!((all..=all + more).contains(&seen), "{seen} of {all} to {}", all + more);
    }
    assert!(on_their_way > 50, "{on_their_way}");
}

#[test]
fn the_audit_notices_acorns_from_nowhere_and_acorns_gone() {
    let ((mut source, field, from), mut home) = (farm(), land());
    home.apply(Millis(0), &name("sid"), &Command::Register);
    harvest(&mut source, "sid", field);
    audit(&[&source, &home]).unwrap();

    let mut forged = home.clone();
    forged.accounts_mut().receive_at(Millis(0), &Payment::new(Bucket(from.0 ^ 1), name("sid"), 1, Acorns(5)));
    let law = "wallets + outboxes + set aside + gone = granted + harvested";
    assert_eq!(audit(&[&source, &forged]), Err(Imbalance { law, left: 116, right: 111 }));

    source.accounts_mut().settle(from, &name("sid"), 1);
    assert_eq!(audit(&[&source, &home]), Err(Imbalance { law, left: 100, right: 111 }), "settled, yet never received");
}

#[test]
fn a_harvest_worth_nothing_owes_nothing() {
    let mut world = small();
    world.rules.crops[0].yields = Acorns(0);
    let (mut land, field) = (Land::new(world.seed, world.rules), claimable(1)[0]);
    claim(&mut land, "sid", field);
    harvest(&mut land, "sid", field);
    assert_eq!((land.accounts().payments().count(), land.fields().holdings(&name("sid"))), (0, (1, Acorns(0))));
}

#[test]
fn an_idle_payable_expires_and_its_successor_pays_exactly_once() {
    let ((mut source, field, from), mut home) = (farm(), land());
    let mut store = pages::Pages::new();
    home.apply(Millis(0), &name("sid"), &Command::Register);
    let mut sent = Vec::new();

    for expected in [111, 122, 133] {
        source.raise(FeatureLevel::FIFTH);
        harvest(&mut source, "sid", field);
        (0..30 * 24).for_each(|_| source.tick(1));
        let payment = source.accounts().payments().next().expect("a payment in flight does not expire");
        let seq = payment.seq;
        sent.push(payment);
        audit(&[&source, &home]).unwrap();

        for payment in sent.iter().chain(&sent) {
            home.accounts_mut().receive_at(Millis(0), payment);
        }
        source.accounts_mut().settle(from, &name("sid"), seq);
        assert_eq!(wallet(&home, "sid"), Some(Acorns(expected)));

        (0..8 * 24).for_each(|_| source.tick(1));
        audit(&[&source, &home]).unwrap();
        pages::checkpoint(&mut source, &mut store);
        assert!(!store.contains_key(&PageKey::Channel(from, name("sid"))));
        source = pages::reopen(&store).unwrap();
        pages::load_all(&mut source, &store);
    }
}
