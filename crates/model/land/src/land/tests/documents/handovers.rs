//! A change gives a field to a player, or frees it, in one step and within the limits on land.

use super::*;
use intershard::Chore;
use world::{AccountStatus, EventKind, Handover, Standing};

/// A land in which sid owns a field, and scrat has registered.
fn border(calls: &str) -> (Land, FieldId) {
    let (mut land, _, field) = farm();
    land.raise(FeatureLevel::SEVENTH);
    land.adopt(parse(&LOGIC.replace("max_grant = 10", calls)).unwrap());
    land.apply(Millis(0), &name("scrat"), &Command::Register);
    (land, field)
}

fn to(player: &str) -> Handover {
    Handover::GiveTo(name(player))
}

/// Begins scrat's call.
#[expect(clippy::result_large_err, reason = "the test compares the outcome")]
fn begin_call(land: &mut Land, part: FieldPart) -> Result<Errand, Outcome> {
    let change = modified(Change::default(), |it| (it.field, it.call) = (Some(part), Some("conquer".into())));
    match land.apply(Millis(20), &name("scrat"), &Command::Call(Box::new(CallAnswer::Done(None, change)))) {
        Outcome::UnderWay(id) => Ok(land.activities().errand(id).unwrap()),
        other => Err(other),
    }
}

fn part(field: FieldId, handover: Handover) -> FieldPart {
    modified(FieldPart::new(field, Vec::new()), |it| it.handover = Some(handover))
}

/// The reason of the rejection, if there is one.
fn hand_over(land: &mut Land, field: FieldId, handover: Handover) -> Option<&'static str> {
    let outcome = begin_call(land, part(field, handover)).map_or_else(|it| it, |errand| finish(land, &errand));
    if let Outcome::Rejected(why) = outcome { Some(why.reason()) } else { None }
}

#[test]
fn a_given_field_keeps_its_crop_and_lasting_documents_and_loses_its_price() {
    let (mut land, field) = border("may_give_land = true");
    let sid = name("sid");
    for command in [Command::Plant { field, crop: MOSS }, Command::Offer { field, price: Some(Acorns(5)) }] {
        done(land.apply(Millis(0), &sid, &command));
    }
    for collection in ["sign", "carving"] {
        service_write(&mut land, field, write(collection, "1"));
    }

    land.notices().record_events();
    assert_eq!(hand_over(&mut land, field, to("scrat")), None);
    let view = land.field(field);
    assert_eq!((view.owner, view.price, view.crop.is_some()), (Some(name("scrat")), None, true));
    assert_eq!(["sign", "carving"].map(|it| has(&land, field, it)), [false, true]);

    let event = land.notices().take_events().pop().unwrap();
    assert_eq!((event.kind, event.player, event.recipient()), (EventKind::Transferred, view.owner, Some(sid)));
    assert_eq!((hand_over(&mut land, field, to("scrat")), land.field(field)), (None, view), "a repeat changes nothing");
}

#[test]
fn the_documents_of_a_handover_belong_to_the_new_owner() {
    let (mut land, field) = border("may_give_land = true");
    let errand =
        begin_call(&mut land, modified(part(field, to("scrat")), |it| it.documents = vec![write("sign", "2")]));
    finish(&mut land, &errand.unwrap());
    assert!(has(&land, field, "sign"));
}

#[test]
fn an_addition_in_a_handover_does_not_bring_back_the_last_owners_document() {
    let (mut land, field) = border("may_give_land = true");
    let names = ["sign", "carving"];
    for name in names {
        service_write(&mut land, field, write(name, r#"{"n":5}"#));
    }

    let additions = names.map(|name| Edit::add(collection(name), [("n", 1)]));
    let errand = begin_call(&mut land, modified(part(field, to("scrat")), |it| it.documents = additions.into()));
    finish(&mut land, &errand.unwrap());
    let value = |name| read(&land, field, name, Reader::Service).unwrap();
    assert_eq!(names.map(value), [r#"{"n":1}"#, r#"{"n":6}"#].map(|json| Some(json.to_owned())));
}

#[test]
fn a_released_field_is_free_and_a_free_one_can_be_given() {
    let (mut land, field) = border("may_give_land = true");
    assert_eq!((hand_over(&mut land, field, Handover::Release), land.field(field).owner), (None, None));
    assert_eq!((hand_over(&mut land, field, to("sid")), land.field(field).owner), (None, Some(name("sid"))));

    let lake = fields_of(|terrain| !terrain.claimable(), 1)[0];
    assert_eq!(hand_over(&mut land, lake, to("sid")), Some("not_claimable"));
}

#[test]
fn a_call_needs_the_worlds_permission_and_the_recipient_needs_room() {
    let (mut land, field) = border("");
    assert_eq!(hand_over(&mut land, field, to("scrat")), Some("handover_forbidden"));

    let (mut land, field) = border("may_give_land = true");
    let limit = land.rules().fields_per_chunk as usize;
    claimable(limit + 1).into_iter().filter(|it| *it != field).for_each(|it| claim(&mut land, "scrat", it));
    assert_eq!(hand_over(&mut land, field, to("scrat")), Some("too_many_in_chunk"));
    assert_eq!(land.field(field).owner, Some(name("sid")));
}

#[test]
fn a_camp_cannot_be_given() {
    let (mut land, field) = border("may_give_land = true");
    done(land.apply(Millis(0), &name("sid"), &Command::build(field, world::BuildingId(0), Acorns::ZERO)));
    let building = land.rules().buildings[0].name.clone();
    let camps = format!("camps = {{ building = '{building}', costs = [0], reserves = 0, per_chunk = 9 }}");
    land.adopt(parse(&format!("{camps}\n{}", LOGIC.replace("max_grant = 10", "may_give_land = true"))).unwrap());
    assert_eq!(hand_over(&mut land, field, to("scrat")), Some("camp_stays"));
}

#[test]
fn the_leader_refuses_a_gift_to_a_deleted_player_but_not_to_a_banned_one() {
    let (mut land, field) = border("may_give_land = true");
    let errand = begin_call(&mut land, part(field, to("manny"))).unwrap();

    for (status, is_refused) in [(AccountStatus::Banned, false), (AccountStatus::Deleting, true)] {
        let standing = |player| {
            modified(Standing::default(), |it| it.status = if player == name("manny") { status } else { it.status })
        };
        let screened = modified(errand.clone(), |errand| land.screen(errand, standing));
        assert_eq!(matches!(screened.chore, Chore::Refuse(..)), is_refused);
    }
}

#[test]
fn a_disabled_verb_is_rejected_without_a_guard() {
    let world = World::parse("w", &SMALL.replace("[rules]", "[rules]\ndisabled_verbs = ['abandon']")).unwrap();
    let (mut land, field) = (Land::new(world.seed, world.rules), claimable(1)[0]);
    claim(&mut land, "sid", field);
    assert_eq!(refused(&mut land, 0, "sid", &Command::Abandon { field }), Rejection::VerbDisabled);
}
