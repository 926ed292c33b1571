//! What feature level 6 adds to changes: payments, additions, free fields, and events that name their cause.

use super::*;
use world::{EventKind, WorldEvent};

fn market() -> (Land, PlayerName, PlayerName) {
    let (mut land, sid, _) = farm();
    land.raise(FeatureLevel::SIXTH);
    let logic = format!("rankings = [{{ name = 'gems', collection = 'pack', member = 'n' }}]\n{LOGIC}");
    land.adopt(modified(parse(&logic).unwrap(), |rules| rules.version += 1));

    let scrat = name("scrat");
    land.apply(Millis(0), &scrat, &Command::Register);
    service_write(&mut land, scrat, write("pack", r#"{"n":1}"#));
    (land, sid, scrat)
}

fn add(collection_name: &str, amount: i64) -> Edit {
    Edit::add(collection(collection_name), [("n", amount)])
}

fn purchase(buyer: PlayerName, seller: PlayerName, price: u64) -> Change {
    Change::on(buyer, add("pack", 1)).paying(seller, Acorns(price), vec![add("pack", -1)])
}

fn begin_call(land: &mut Land, player: PlayerName, mut change: Change) -> Result<Errand, &'static str> {
    change.call = Some("buy".into());
    match land.apply(Millis(20), &player, &Command::Call(Box::new(CallAnswer::Done(None, change)))) {
        Outcome::UnderWay(id) => Ok(land.activities().errand(id).unwrap()),
        Outcome::Rejected(why) => Err(why.reason()),
        other => panic!("{other:?}"),
    }
}

fn call(land: &mut Land, player: PlayerName, change: Change) -> Result<(), &'static str> {
    let errand = begin_call(land, player, change)?;
    if let Outcome::Rejected(why) = finish(land, &errand) { Err(why.reason()) } else { Ok(()) }
}

fn pack(land: &Land, player: PlayerName) -> Option<String> {
    read(land, player, "pack", Reader::Service).unwrap()
}

#[test]
fn a_payment_moves_with_the_item_once_or_not_at_all() {
    let (mut land, sid, scrat) = market();
    let start = land.accounts().balance(&sid).0;
    let wallets = |land: &Land| [sid, scrat].map(|player| land.accounts().balance(&player).0);

    let errand = begin_call(&mut land, sid, modified(purchase(sid, scrat, 5), |it| it.charge = Acorns(2))).unwrap();
    assert_eq!(wallets(&land), [start - 7, start]);
    land.run(Millis(30), &errand).unwrap();
    assert!(matches!(finish(&mut land, &errand), Outcome::Changed(_)));
    assert_eq!(call(&mut land, sid, purchase(sid, scrat, 5)), Err("out_of_range"));
    assert_eq!(call(&mut land, sid, purchase(sid, scrat, start - 6)), Err("too_few_acorns"));

    assert_eq!(wallets(&land), [start - 7, start + 5]);
    assert_eq!([sid, scrat].map(|player| pack(&land, player).unwrap()), [r#"{"n":1}"#, r#"{"n":0}"#]);
}

#[test]
fn a_payment_respects_starting_acorns_and_the_limit_of_the_payees_wallet() {
    let (mut land, sid, scrat) = market();
    land.adopt(modified(RuleBook::clone(land.rules()), |rules| {
        rules.version += 1;
        rules.mechanics.binds_starting_acorns = true;
    }));
    land.accounts_mut().grant(sid, Acorns(5));
    assert_eq!(call(&mut land, sid, purchase(sid, scrat, 6)), Err("starting_acorns"));

    let room = Acorns::MAX_TRADED.minus(land.accounts().balance(&scrat));
    land.accounts_mut().grant(scrat, room.minus(Acorns(4)));
    assert_eq!(call(&mut land, sid, purchase(sid, scrat, 5)), Err("wallet_full"));
    assert_eq!(call(&mut land, sid, purchase(sid, scrat, 4)), Ok(()));
}

#[test]
fn the_buyer_is_refunded_if_the_seller_is_deleted_between_the_parts() {
    let (mut land, sid, scrat) = market();
    let start = land.accounts().balance(&sid);
    let errand = begin_call(&mut land, sid, purchase(sid, scrat, 5)).unwrap();
    act(&mut land, "close", Action::Close(scrat)).outcome.unwrap();

    assert_eq!(finish(&mut land, &errand), Outcome::Rejected(Rejection::NoSuchPlayer { player: scrat }));
    assert_eq!((land.accounts().balance(&sid), pack(&land, sid)), (start, None));
}

#[test]
fn an_addition_needs_an_integer_and_room_and_a_free_field_has_no_owner() {
    let (mut land, sid, _) = market();
    let [owned, free] = claimable(2)[..] else { panic!("two fields") };
    let on = |field, edit| {
        modified(Change::on(field, edit), |change| change.field.iter_mut().for_each(|part| part.free = true))
    };

    assert_eq!(call(&mut land, sid, on(owned, add("soil", 1))), Err("already_owned"));
    assert_eq!(call(&mut land, sid, on(free, add("soil", 1))), Ok(()));
    assert_eq!(call(&mut land, sid, on(free, add("soil", 10_i64.pow(14)))), Err("document_too_large"));
    service_write(&mut land, free, write("soil", "[]"));
    assert_eq!(call(&mut land, sid, on(free, add("soil", 1))), Err("not_an_integer"));
}

#[test]
fn the_events_of_both_parts_name_the_call_and_its_player_and_carry_the_gains() {
    let (mut land, sid, scrat) = market();
    land.notices().record_events();
    call(&mut land, sid, purchase(sid, scrat, 5)).unwrap();
    let events = land.notices().take_events();

    let gain = |event: &WorldEvent| event.gains.iter().map(|(_, gain)| gain).sum::<i64>();
    let seen: Vec<_> = events.iter().map(|it| (it.kind, it.player, it.other, gain(it))).collect();
    assert_eq!(
        seen,
        [
            (EventKind::Paid, Some(sid), Some(scrat), 0),
            (EventKind::DocumentWritten, Some(scrat), Some(sid), -1),
            (EventKind::DocumentWritten, Some(sid), None, 1),
        ]
    );
    assert!(events.iter().all(|event| event.call.as_deref() == Some(&(sid, "buy".into()))));
}

#[test]
fn the_audit_log_has_a_services_payment_under_both_players_and_no_names_of_members() {
    let (mut land, sid, scrat) = market();
    let action = |member| {
        let edits = vec![Edit::add(collection("pack"), [(member, 1)])];
        Action::Change(Some(sid), Box::new(Change::default().paying(scrat, Acorns(5), edits)))
    };
    let errand = begin(&mut land, "tip", action("secret"));
    finish(&mut land, &errand);
    assert_eq!(act(&mut land, "tip", action("other")).outcome, Err(ActionRejection::KeyReused));

    let latest = |player, redacted| {
        let filter = JournalFilter { before: None, player: Some(player), limit: 1, redacted };
        land.parts.journal.latest(filter).unwrap().remove(0)
    };
    assert_eq!(latest(sid, false), latest(scrat, false));
    assert_eq!(latest(scrat, false).note().detail, "pays 5 acorns, adds to pack, with scrat");
    assert!(!format!("{:?}", latest(sid, false)).contains("secret"));
    assert_eq!(latest(scrat, true).player(), Some(scrat));
}
