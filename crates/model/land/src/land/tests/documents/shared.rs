//! What feature level 5 adds to changes: keys, other players, boosts, and documents as goods.

use super::*;
use crate::parts::paged_table::Paged;
use intershard::Transfer;
use world::{Boost, DocumentKey, KeyHash, SharedId};

fn logic() -> String {
    let shared = "collections = [
        { name = 'chest', on = 'key', read = 'readers', write = 'service', max_bytes = 20 },
        { name = 'board', on = 'key', read = 'public', write = 'service', max_bytes = 20 },";
    LOGIC
        .replace("collections = [", shared)
        .replace(
            "max_grant = 10 }",
            "max_grant = 10, retry_conflicts = true }\nboosts = { max_ripening = 50, max_harvest = 100 }",
        )
        .replace("'pass' }", "'pass', batch = true }")
}

fn town() -> (Land, PlayerName, FieldId) {
    let (mut land, sid, field) = farm();
    land.raise(FeatureLevel::FIFTH);
    land.adopt(parse(&logic()).unwrap());
    land.apply(Millis(0), &name("scrat"), &Command::Register);
    (land, sid, field)
}

fn reopened(land: &mut Land, store: &mut Pages) -> Land {
    checkpoint(land, store);
    let needed = |(key, page): (&PageKey, &Vec<u8>)| {
        let length = LazyPage::needed(&key.to_bytes(), page).filter(|_| matches!(key, PageKey::Shared(_)));
        (*key, page[..length.unwrap_or(page.len())].to_vec())
    };
    let prefixes: Pages = store.iter().map(needed).collect();
    modified(reopen_with(&prefixes, parse(&logic()).unwrap()).unwrap(), |land| land.raise(FeatureLevel::FIFTH))
}

fn key(text: &str) -> DocumentKey {
    text.parse().unwrap()
}

fn gift(from: PlayerName, to: &str) -> Action {
    Action::Change(
        Some(from),
        Box::new(Change::on(from, write("pack", "0")).with_player(name(to), vec![write("pack", "1")])),
    )
}

fn boost(land: &mut Land, field: FieldId, boost: Boost) -> Result<(), &'static str> {
    let part = modified(FieldPart::new(field, vec![write("soil", "1")]), |part| part.boost = boost);
    land.change_only_field(Millis(0), &part).map(drop).map_err(|rejection| rejection.reason())
}

#[test]
fn readers_last_until_a_write_replaces_them_or_the_document_is_removed() {
    let (mut land, sid, _) = town();
    let chest = collection("chest");
    for (edit, may_read) in [
        (write("chest", "1").readable_by([sid]), [false, true, false]),
        (write("chest", "2"), [false, true, false]),
        (Edit::keep(chest).readable_by([name("scrat")]), [false, false, true]),
        (Edit::remove(chest), [false; 3]),
        (write("chest", "3"), [false; 3]),
    ] {
        service_write(&mut land, key("elks"), edit);
        let readers = [Reader::Public, Reader::Player(sid), Reader::Player(name("scrat"))];
        let found =
            readers.map(|reader| land.documents().read_documents(Selection::One(key("elks").into(), chest), reader));
        assert_eq!(found.each_ref().map(Result::is_ok), may_read);
        assert!(found.iter().flatten().all(|documents| documents[0].readers().is_empty()));
    }
    assert_eq!(read(&land, key("elks"), "board", Reader::Public), Ok(None));
    assert!(
        !format!("{:?}", land.journal().latest(JournalFilter { limit: 9, ..JournalFilter::default() }))
            .contains("scrat")
    );
}

#[test]
fn after_a_restart_a_list_loads_only_the_documents_that_exist() {
    let (mut land, ..) = town();
    for nth in 0..100 {
        service_write(&mut land, key(&nth.to_string()), write(if nth < 90 { "chest" } else { "board" }, "1"));
    }
    for nth in 70..90 {
        service_write(&mut land, key(&nth.to_string()), Edit::remove(collection("chest")));
    }
    let mut store = Pages::default();
    let mut land = reopened(&mut land, &mut store);

    let mut listed: Vec<u32> = Vec::new();
    let mut next = Some(KeyHash::default());
    while let Some(hash) = next {
        match land.documents().list_documents(SharedId { collection: collection("chest"), hash }, 200, Bucket(u16::MAX))
        {
            Ok(page) => {
                listed.extend(page.documents.iter().map(|it| it.key().unwrap().as_str().parse::<u32>().unwrap()));
                next = page.next;
            }
            Err(missing) => missing.into_iter().for_each(|it| land.load_page(it, Some(&store[&it.key()])).unwrap()),
        }
    }
    listed.sort_unstable();
    assert_eq!(listed, (0..70).collect::<Vec<_>>());
    assert_eq!(land.parts.shared_documents.rows().loaded(), 70);
}

#[test]
fn a_gift_needs_another_player_who_exists() {
    let (mut land, sid, _) = town();
    land.apply(Millis(0), &name("gone"), &Command::Register);
    act(&mut land, "", Action::Close(name("gone"))).outcome.unwrap();

    assert_eq!(act(&mut land, "sid", gift(sid, "sid")).outcome.unwrap_err().reason(), "same_player");
    for to in ["nobody", "gone"] {
        let errand = begin(&mut land, to, gift(sid, to));
        assert_eq!(finish(&mut land, &errand), Outcome::Rejected(Rejection::NoSuchPlayer { player: name(to) }));
    }
    let late = begin(&mut land, "k", gift(sid, "scrat")).leaving(Millis(3_600_000));
    assert_eq!(finish(&mut land, &late), Outcome::Rejected(Rejection::Unreached));
    assert!(!has(&land, sid, "pack"));

    let errand = begin(&mut land, "k", gift(sid, "scrat"));
    finish(&mut land, &errand);
    assert!(has(&land, sid, "pack") && has(&land, name("scrat"), "pack"));
}

#[test]
fn an_owner_cannot_change_a_key_another_player_or_a_crop() {
    let part = modified(FieldPart::new(claimable(1)[0], Vec::new()), |part| part.boost.ripening = 1);
    for change in [
        Change::on(key("elks"), write("chest", "1")),
        Change::default().with_player(name("scrat"), vec![write("notes", "1")]),
        modified(Change::default(), |change| change.field = Some(part)),
    ] {
        assert!(Command::Edit(Box::new(change)).defect().unwrap().contains("only services and calls"));
    }
}

#[test]
fn a_key_with_other_arguments_waits_for_the_first_outcome_and_reports_it() {
    let (mut land, sid, field) = town();
    let errand = begin(&mut land, "k", spend(sid, field));
    assert!(act(&mut land, "k", gift(sid, "scrat")).is_under_way());

    finish(&mut land, &errand);
    let retry = act(&mut land, "k", gift(sid, "scrat"));
    assert_eq!(retry.outcome, Err(ActionRejection::KeyReused));
    assert!(matches!(retry.first.as_deref(), Some(Ok(ActionOutcome::Changed(_)))));
}

#[test]
fn boosts_add_up_to_the_maximum_survive_a_restart_and_end_with_the_crop() {
    let (mut land, sid, field) = town();
    let dose = Boost { ripening: 25, harvest: 50 };
    assert_eq!(boost(&mut land, field, dose), Err("nothing_planted"));
    assert!(!has(&land, field, "soil"));

    let plant = |land: &mut Land| land.apply(Millis(0), &sid, &Command::Plant { field, crop: CropId(0) });
    let ripe = |land: &Land| land.field(field).crop.unwrap().ripe;
    let harvest = |land: &mut Land| match land.apply(ripe(land), &sid, &Command::Harvest { field }) {
        Outcome::Done { deed: Deed::Harvested(acorns), .. } => acorns.0,
        other => panic!("{other:?}"),
    };
    plant(&mut land);
    let plain = ripe(&land);
    assert_eq!([(); 2].map(|()| boost(&mut land, field, dose)), [Ok(()); 2]);
    assert_eq!(plain.0 - ripe(&land).0, u64::from(land.rules().crops[0].ripens_after_ms) / 2);
    assert_eq!(land.notices().take_touched().fields, [field].into());

    let mut store = Pages::default();
    let mut land = reopened(&mut land, &mut store);
    load_all(&mut land, &store);
    assert_eq!(boost(&mut land, field, dose), Err("boost_too_high"));
    let boosted = harvest(&mut land);
    plant(&mut land);
    assert_eq!(boosted, 2 * harvest(&mut land));
}

#[test]
fn an_offer_lapses_only_if_a_document_that_goes_with_the_field_changes() {
    for (edit, lapses) in [(write("sign", "2"), false), (write("soil", "1"), false), (write("soil", "0"), true)] {
        let (mut land, sid, field) = town();
        service_write(&mut land, field, write("soil", "1"));
        let mut for_sale = land.clone();

        let offered = land.fields_mut().appraise(&Transfer { field, from: sid, to: name("scrat") });
        assert_eq!(offered, 1, "a field that is not on offer keeps its version");
        service_write(&mut land, field, edit.clone());
        assert_eq!(land.fields().check_intact("sid-1".parse().unwrap(), &vec![(field, offered)]).is_err(), lapses);

        for_sale.apply(Millis(0), &sid, &Command::Offer { field, price: Some(Acorns(1)) });
        let seen = for_sale.field(field).version;
        service_write(&mut for_sale, field, edit);
        assert_eq!(for_sale.field(field).version > seen, lapses);
    }
}

#[test]
fn a_field_that_is_offered_before_it_is_owned_cannot_be_emptied_and_then_traded() {
    let (mut land, sid, field) = town();
    service_write(&mut land, field, write("soil", "1"));
    let offered = land.fields_mut().appraise(&Transfer { field, from: name("scrat"), to: name("manny") });
    land.fields_mut().play(field.chunk(), |play| play.give(field, &sid, &name("scrat")));
    service_write(&mut land, field, write("soil", "0"));
    assert!(land.fields().check_intact("scrat-1".parse().unwrap(), &vec![(field, offered)]).is_err());
}

#[test]
fn the_new_keys_of_a_world_file_are_checked_rendered_and_hidden_from_level_4() {
    for (old, new, cause) in [
        ("read = 'readers'", "read = 'owner'", "'public' or 'readers' or 'service'"),
        ("'readers', write = 'service'", "'readers', write = 'owner'", "refused on keys: write 'service'"),
        ("read = 'owner'", "read = 'readers'", "refused on players"),
        ("max_ripening = 50", "max_ripening = 101", "max_ripening"),
    ] {
        let error = parse(&logic().replace(old, new)).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }

    let world = modified(small(), |it| it.rules = parse(&logic()).unwrap());
    assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));
    assert_eq!(world.rules.since(), FeatureLevel::FIFTH);
    assert_eq!(Ok(world.rules.for_level(FeatureLevel::FOURTH)), parse(LOGIC));
}
