//! Documents keep their permissions, versions and limits, and changes take effect whole and once.

use super::actions::{act, request};
use super::pages::{Pages, checkpoint, load_all, reopen_with};
use super::*;
use ::actions::journal::JournalFilter;
use ::actions::{Action, ActionOutcome, ActionRejection, KeyedCommand};
use intershard::{Errand, Mark};
use world::document::{Reader, Selection};
use world::rules::logic::Verdict;
use world::{CallAnswer, Change, CollectionName, Edit, FieldPart, Holder, Json, World};

mod economy;
mod handovers;
mod shared;
mod timers;

const LOGIC: &str = "
    collections = [
        { name = 'pack', on = 'player', read = 'owner', write = 'service', max_bytes = 20 },
        { name = 'notes', on = 'player', read = 'public', write = 'owner', max_bytes = 20 },
        { name = 'flags', on = 'player', read = 'service', write = 'service', max_bytes = 20 },
        { name = 'sign', on = 'field', read = 'public', write = 'owner', max_bytes = 20 },
        { name = 'carving', on = 'field', read = 'owner', write = 'owner', max_bytes = 20, ends_with_ownership = false },
        { name = 'soil', on = 'field', read = 'public', write = 'service', max_bytes = 20, ends_with_ownership = false },
    ]
    guards = [{ verbs = ['tend'], when_silent = 'pass' }, { verbs = ['uproot', 'accept_trade'], when_silent = 'refuse' }]
    calls = { max_grant = 10 }
";

fn parse(logic: &str) -> Result<RuleBook, String> {
    World::parse("w", &format!("{logic}\n{SMALL}")).map(|world| world.rules).map_err(|error| error.to_string())
}

/// A land in which sid has registered, and owns a field.
fn farm() -> (Land, PlayerName, FieldId) {
    let (mut land, sid, field) = (Land::new(small().seed, parse(LOGIC).unwrap()), name("sid"), claimable(1)[0]);
    land.raise(FeatureLevel::FOURTH);
    land.apply(Millis(0), &sid, &Command::Register);
    claim(&mut land, "sid", field);
    (land, sid, field)
}

fn modified<T>(mut value: T, change: impl FnOnce(&mut T)) -> T {
    change(&mut value);
    value
}

fn collection(name: &str) -> CollectionName {
    name.parse().unwrap()
}

fn write(name: &str, value: &str) -> Edit {
    Edit::write(collection(name), Json::parse(value).unwrap())
}

/// The new version after an owner's edit.
fn edit(land: &mut Land, player: &str, holder: impl Into<Holder>, edit: Edit) -> Result<u64, Rejection> {
    match land.apply(Millis(20), &name(player), &Command::Edit(Box::new(Change::on(holder, edit)))) {
        Outcome::Changed(changed) => Ok(changed.versions[0].1),
        Outcome::Rejected(why) => Err(why),
        other => panic!("{other:?}"),
    }
}

fn service_write(land: &mut Land, holder: impl Into<Holder>, edit: Edit) {
    let (holder, key) = (holder.into(), land.parts().journal.len().to_string());
    act(land, &key, Action::Change(holder.player(), Box::new(Change::on(holder, edit)))).outcome.unwrap();
}

fn read(land: &Land, holder: impl Into<Holder>, name: &str, reader: Reader) -> Result<Option<String>, Rejection> {
    let found = land.documents().read_documents(Selection::One(holder.into(), collection(name)), reader)?;
    Ok(found.first().map(|document| document.value.as_ref().unwrap().as_str().to_owned()))
}

fn has(land: &Land, holder: impl Into<Holder>, name: &str) -> bool {
    read(land, holder, name, Reader::Service).unwrap().is_some()
}

/// Charges 30 acorns, and writes the pack and the soil.
fn spend(player: PlayerName, field: FieldId) -> Action {
    let part = modified(FieldPart::new(field, vec![write("soil", "2")]), |it| it.owner = Some(player));
    let change = modified(Change::default(), |it| {
        it.charge = Acorns(30);
        it.documents = vec![write("pack", "1")];
        it.field = Some(part);
    });
    Action::Change(Some(player), Box::new(change))
}

fn begin(land: &mut Land, key: &str, action: Action) -> Errand {
    let Ok(ActionOutcome::UnderWay(id)) = act(land, key, action).outcome else { panic!("it has not begun") };
    land.activities().errand(id).unwrap()
}

fn finish(land: &mut Land, errand: &Errand) -> Outcome {
    let report = land.run(Millis(30), errand).unwrap().report;
    let (.., outcome, _) = land.conclude(&report, Mark::default()).unwrap().ended.unwrap();
    audit(&[land]).unwrap();
    outcome
}

#[test]
fn each_collection_admits_its_readers_and_writers() {
    let (mut land, sid, field) = farm();
    let readers = [Reader::Public, Reader::Player(name("scrat")), Reader::Player(sid), Reader::Service];
    for (holder, name, may_read, may_write) in [
        (Holder::Player(sid), "notes", [true; 4], true),
        (Holder::Player(sid), "pack", [false, false, true, true], false),
        (Holder::Player(sid), "flags", [false, false, false, true], false),
        (Holder::Field(field), "carving", [false, false, true, true], true),
        (Holder::Field(field), "soil", [true; 4], false),
    ] {
        let forbidden = Rejection::Forbidden { collection: collection(name) };
        assert_eq!(edit(&mut land, "sid", holder, write(name, "0")).err(), (!may_write).then_some(forbidden));
        service_write(&mut land, holder, write(name, "1"));
        let expected = may_read.map(|may| if may { Ok(Some("1".to_owned())) } else { Err(forbidden) });
        assert_eq!(readers.map(|reader| read(&land, holder, name, reader)), expected, "{name}");
    }

    let names =
        |documents: &[world::Document]| documents.iter().map(|it| it.collection.to_string()).collect::<Vec<_>>();
    assert_eq!(names(&land.player_state(&sid, Millis(0)).documents), ["notes", "pack"]);
    assert_eq!(names(&land.documents().public_documents(field.chunk(), None)), ["soil"]);
    assert_eq!(
        edit(&mut land, "scrat", field, write("sign", "1")),
        Err(Rejection::NotOwner { field, owner: Some(sid) })
    );
    assert!(matches!(edit(&mut land, "sid", field, write("notes", "1")), Err(Rejection::NoSuchCollection { .. })));
}

#[test]
fn no_version_is_used_again_after_a_removal_or_in_a_restored_world() {
    let (mut land, sid, _) = farm();
    let mut restored = land.clone();
    let notes = collection("notes");
    let first = edit(&mut land, "sid", sid, write("notes", "1").expecting(0)).unwrap();
    assert_eq!(
        edit(&mut land, "sid", sid, write("notes", "2").expecting(0)),
        Err(Rejection::StaleVersion { collection: notes, version: first })
    );

    let removed = edit(&mut land, "sid", sid, Edit::remove(notes).expecting(first)).unwrap();
    assert_eq!(
        edit(&mut land, "sid", sid, write("notes", "3").expecting(first)),
        Err(Rejection::StaleVersion { collection: notes, version: 0 })
    );
    let again = edit(&mut land, "sid", sid, write("notes", "4").expecting(removed)).unwrap();
    assert!(first < removed && removed < again);

    restored.apply(Millis(5_000), &sid, &Command::Edit(Box::new(Change::on(sid, write("notes", "5")))));
    assert!(restored.documents().document(sid.into(), notes).unwrap().version > again);
}

#[test]
fn a_rejected_change_has_no_effect() {
    let (mut land, sid, field) = farm();
    let call = |change| Command::Call(Box::new(CallAnswer::Done(None, change)));
    let with = |second| {
        modified(Change::default(), |it| {
            it.charge = Acorns(1);
            it.documents = vec![write("pack", "1"), second];
        })
    };
    let stale_field = modified(FieldPart::new(field, vec![write("sign", "1")]), |it| it.version = Some(9));

    for (command, reason) in [
        (call(with(write("notes", &"9".repeat(21)))), "document_too_large"),
        (call(with(Edit::keep(collection("notes")).expecting(7))), "stale_version"),
        (call(modified(with(write("notes", "1")), |it| it.charge = Acorns(101))), "too_few_acorns"),
        (call(modified(with(write("notes", "1")), |it| it.grant = Acorns(11))), "grant_too_high"),
        (Command::Edit(Box::new(modified(Change::default(), |it| it.field = Some(stale_field)))), "field_changed"),
    ] {
        assert_eq!(refused(&mut land, 20, "sid", &command).reason(), reason);
    }
    assert!(!has(&land, sid, "pack"));
}

#[test]
fn a_pending_change_keeps_its_lock_its_escrow_and_its_key_through_a_checkpoint() {
    let ((mut land, sid, field), mut store) = (farm(), Pages::default());
    service_write(&mut land, field, write("sign", "0"));
    service_write(&mut land, sid, write("notes", "0"));
    let errand = begin(&mut land, "k", spend(sid, field));
    checkpoint(&mut land, &mut store);
    let mut land = reopen_with(&store, parse(LOGIC).unwrap()).unwrap();
    land.raise(FeatureLevel::FOURTH);
    load_all(&mut land, &store);

    assert!(has(&land, field, "sign") && has(&land, sid, "notes") && !has(&land, sid, "pack"));
    assert_eq!(begin(&mut land, "k", spend(sid, field)), errand);
    assert_eq!(act(&mut land, "k", spend(sid, claimable(2)[1])).outcome, Err(ActionRejection::KeyReused));
    let busy = ActionRejection::Change(Rejection::Busy { collection: collection("pack") });
    assert_eq!(act(&mut land, "other", spend(sid, field)).outcome, Err(busy));

    let Outcome::Changed(changed) = finish(&mut land, &errand) else { panic!("it was rejected") };
    assert_eq!((changed.wallet.unwrap().acorns, changed.versions.len()), (Acorns(70), 2));
    let repeat = act(&mut land, "k", spend(sid, field));
    assert_eq!((repeat.outcome, repeat.repeated), (Ok(ActionOutcome::Changed(changed)), true));
    begin(&mut land, "other", spend(sid, field));
}

#[test]
fn a_change_that_reaches_its_field_too_late_is_released_and_keeps_its_key_unused() {
    let (mut land, sid, field) = farm();
    let errand = begin(&mut land, "k", spend(sid, field)).leaving(Millis(3_600_000));
    assert_eq!(finish(&mut land, &errand), Outcome::Rejected(Rejection::TooLate { field }));
    assert_eq!(
        (land.player(&sid).unwrap().acorns, has(&land, sid, "pack"), land.parts().journal.len()),
        (Acorns(100), false, 0)
    );
}

#[test]
fn the_journal_names_a_change_without_its_text() {
    let (mut land, sid, _) = farm();
    service_write(&mut land, sid, write("notes", "\"my address\""));
    let entries =
        land.journal().latest(JournalFilter { limit: 9, player: Some(sid), ..JournalFilter::default() }).unwrap();
    assert_eq!(entries[0].note().detail, "writes notes");
    assert!(!format!("{entries:?}").contains("address"));
}

#[test]
fn an_auditor_cannot_try_values_against_the_journal() {
    let [yes, no] = ["true", "false"].map(|value| {
        let (mut land, sid, _) = farm();
        act(&mut land, "key", Action::Change(Some(sid), Box::new(Change::on(sid, write("flags", value)))));
        land.journal().latest(JournalFilter { limit: 9, ..JournalFilter::default() }).unwrap().remove(0)
    });
    assert_eq!(yes, no);
}

#[test]
fn a_player_learns_of_no_document_from_the_journal() {
    let (mut land, sid, _) = farm();
    for key in ["done", "stale"] {
        let change = modified(Change::on(sid, write("flags", "true").expecting(0)), |it| it.grant = Acorns(5));
        act(&mut land, key, Action::Change(Some(sid), Box::new(change)));
    }

    let filter = JournalFilter { limit: 9, player: Some(sid), redacted: true, ..JournalFilter::default() };
    let entries = land.journal().latest(filter).unwrap();
    assert_eq!(entries.iter().map(|entry| entry.note().detail).collect::<Vec<_>>(), ["grants 5 acorns"; 2]);
    assert!(!format!("{entries:?}").contains("flags"), "{entries:?}");
}

#[test]
fn a_change_that_only_newer_rules_allow_keeps_its_key_unused() {
    let (mut land, sid, _) = farm();
    for edit in [write("diary", "1"), write("notes", "123456789012345678901")] {
        let rejected = act(&mut land, "k", Action::Change(Some(sid), Box::new(Change::on(sid, edit))));
        assert_eq!((rejected.outcome.is_err(), land.parts().journal.len()), (true, 0));
    }
}

#[test]
fn a_sign_ends_with_every_loss_of_the_field_and_the_soil_stays() {
    let losses: [fn(&mut Land, FieldId); 3] = [
        |land, field| _ = land.apply(Millis(20), &name("sid"), &Command::Abandon { field }),
        |land, field| _ = act(land, "take", Action::Keyed(KeyedCommand::Take(field, None))),
        |land, field| land.fields_mut().play(field.chunk(), |play| play.give(field, &name("sid"), &name("scrat"))),
    ];
    for lose in losses {
        let (mut land, _, field) = farm();
        for name in ["sign", "carving", "soil"] {
            service_write(&mut land, field, write(name, "1"));
        }
        assert_eq!((land.notices().take_touched().documents.len(), land.field(field).version), (1, 1));

        land.notices().record_events();
        lose(&mut land, field);
        assert_eq!(["sign", "carving", "soil"].map(|name| has(&land, field, name)), [false, true, true]);
        assert_eq!(
            (land.notices().take_events()[0].kind, land.notices().take_touched().documents.len()),
            (EventKind::DocumentRemoved, 1)
        );
    }
}

#[test]
fn a_deletion_waits_for_a_change_and_leaves_nothing_that_the_player_wrote() {
    let ((mut land, sid, field), mut store) = (farm(), Pages::default());
    edit(&mut land, "sid", sid, write("notes", "1")).unwrap();
    edit(&mut land, "sid", field, write("carving", "1")).unwrap();
    checkpoint(&mut land, &mut store);
    let errand = begin(&mut land, "k", spend(sid, field));

    assert_eq!(act(&mut land, "", Action::Close(sid)).outcome, Ok(ActionOutcome::Pending));
    finish(&mut land, &errand);
    assert_eq!(act(&mut land, "", Action::Close(sid)).outcome, Ok(ActionOutcome::Done));
    act(&mut land, "", Action::Release(sid, field.chunk())).outcome.unwrap();

    checkpoint(&mut land, &mut store);
    assert!(!store.contains_key(&PageKey::Documents(sid)));
    assert_eq!(["carving", "soil"].map(|name| has(&land, field, name)), [false, true]);
    assert_eq!(act(&mut land, "late", spend(sid, field)).outcome, Err(ActionRejection::Deleted(sid)));
}

#[test]
fn only_services_read_the_events_of_documents() {
    let (mut land, sid, _) = farm();
    land.notices().record_events();
    land.act(Millis(1), &request("k", Action::Change(Some(sid), Box::new(Change::on(sid, write("flags", "1"))))));
    let [event] = &land.notices().take_events()[..] else { panic!("one event") };
    assert!(event.names(sid) && !event.is_shown_to(sid) && event.origin.as_ref().unwrap().key == "k");
}

#[test]
fn a_guard_decides_by_the_verdict_and_other_verbs_need_none() {
    let (mut land, sid, field) = farm();
    let mut reasons = |command: Command| {
        [Some(Verdict::Allowed), Some(Verdict::Refused), Some(Verdict::Silent), None].map(|verdict| {
            let Outcome::Rejected(why) = land.apply_with_verdict(ASKER, Millis(1), &sid, &command, verdict) else {
                panic!()
            };
            why.reason()
        })
    };
    let passed = "nothing_planted";
    assert_eq!(reasons(Command::Tend { field }), [passed, "refused", passed, "no_verdict"]);
    assert_eq!(reasons(Command::Uproot { field }), [passed, "refused", "guard_silent", "no_verdict"]);
    assert_eq!(reasons(Command::Harvest { field }), [passed; 4]);
    assert_eq!(reasons(world::Bargain::Accept("scrat-1".parse().unwrap()).into())[3], "no_verdict");
}

#[test]
fn a_world_file_names_its_mistakes_and_renders_its_logic() {
    for (old, new, cause) in [
        ("'notes'", "'pack'", "w:4: two collections"),
        ("'notes'", "'My Notes'", "cannot name a collection"),
        ("write = 'owner', max_bytes = 20 }", "write = 'public', max_bytes = 20 }", "'owner' or 'service'"),
        ("max_bytes = 20", "max_bytes = 16384", "add up to 49152 bytes: at most 32768"),
        ("max_bytes = 20, ends", "max_bytes = 1024, ends", "add up to 1044 bytes: at most 1024"),
        ("on = 'field'", "on = 'player'", "for collections on fields"),
        ("'tend'", "'accept'", "choose from claim"),
        ("'tend'", "'uproot'", "two guards"),
    ] {
        let error = parse(&LOGIC.replace(old, new)).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }

    let world = modified(small(), |it| it.rules = parse(LOGIC).unwrap());
    assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));
    assert_eq!(world.rules.clone().for_level(FeatureLevel::THIRD), small().rules);
}

#[test]
fn later_rules_keep_every_document_valid() {
    let check = |old, new| {
        let next = modified(parse(&LOGIC.replace(old, new)).unwrap(), |it| it.version = 99);
        parse(LOGIC).unwrap().check_successor(&next).is_ok()
    };
    assert!(check("= 20", "= 21") && check("read = 'service'", "read = 'public'") && check("'tend'", "'claim'"));
    assert!(
        !check("= 20", "= 19") && !check("'pack'", "'bag'") && !check("'sign', on = 'field'", "'sign', on = 'player'")
    );
    assert!(!check("'field', read = 'public'", "'field', read = 'owner'"));
}
