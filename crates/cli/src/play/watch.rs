//! `icefarm watch`: shows the land, and then a line for each change until it is interrupted.

use super::show;
use crate::output::{Failure, stdout, text};
use crate::runtime::StopSignals;
use crate::session::Session;
use api_json::{building_name, character_name, crop_name};
use client::{Error, Event};
use std::collections::{BTreeMap, BTreeSet};
use world::{FieldId, FieldView, Millis, Rect, RuleBook};

/// Runs until SIGINT, SIGTERM, or stdout is closed.
pub async fn run(session: &Session<'_>, corner: FieldId, (w, h): (u32, u32)) -> Result<(), Failure> {
    let rect = Rect::new(corner, w, h).map_err(Failure::usage)?;
    let mut stop = StopSignals::install()?;
    let options = session.read_options();
    let explain = |error: &Error| session.explain_read(&format!("watch {corner}"), error);
    let (view, mut watch) = session.client.watch(rect, options).await.map_err(|error| explain(&error))?;
    let json = session.globals.json;
    let is_open = if json {
        stdout::try_json(&api_json::ViewAnswer::watched(rect, &view, &session.rules()))?
    } else {
        stdout::try_text(&show::draw_map(session, rect, &view.fields))?
    };
    if !is_open {
        return Ok(());
    }
    let mut shown: BTreeMap<FieldId, FieldView> = view.fields.into_iter().map(|view| (view.field, view)).collect();
    let mut silent = BTreeSet::new();
    loop {
        let event = tokio::select! {
            event = watch.next() => event.map_err(|error| explain(&error))?,
            () = stop.recv() => return Ok(()),
        };
        let heard_from = match &event {
            Event::Changed { receipt, .. } | Event::Still { receipt } => Some(receipt.shard),
            _ => None,
        };
        if let Some(shard) = heard_from.filter(|shard| silent.remove(shard)) {
            stdout::note(format!("shard {shard} answers again; nothing was missed"));
        }
        let is_open = match event {
            Event::Changed { field, receipt } if json => {
                stdout::try_json(&api_json::Changed::new(&field, &receipt, &session.rules()))?
            }
            Event::Changed { field, .. } => {
                let line = describe_change(shown.get(&field.field), &field, &session.rules(), session.client.time());
                shown.insert(field.field, field);
                stdout::try_text(&format!("{line}\n"))?
            }

            Event::Silent { shard, error } => {
                if silent.insert(shard) {
                    stdout::note(format!("shard {shard} does not answer; asking again: {error}"));
                }
                true
            }
            _ => true,
        };
        if !is_open {
            return Ok(());
        }
    }
}

/// How far this client's estimate of the world's time may lag.
const CLOCK_MARGIN_MS: u64 = 1_000;

/// Describes the difference between two states of a field.
fn describe_change(before: Option<&FieldView>, now: &FieldView, rules: &RuleBook, time: Millis) -> String {
    let mut changes = Vec::new();
    let owner_before = before.and_then(|before| before.owner);
    // A sold or traded field keeps its crop and buildings, but a new owner may also have claimed it after it was abandoned.
    let (last, before) = (before, before.filter(|_| owner_before == now.owner));
    match (owner_before, now.owner) {
        (None, Some(owner)) => {
            let character = now.character.map(|id| character_name(rules, id)).unwrap_or_default();
            changes.push(format!("claimed by {owner}, a {character} lives there"));
        }
        (Some(owner), None) => changes.push(format!("given up by {owner}")),
        (Some(old), Some(owner)) if old != owner => changes.push(format!("now owned by {owner}, before that by {old}")),
        (None, None) => changes.push("claimed and given up again".to_owned()),
        _ => {}
    }
    let crop_before = last.and_then(|last| last.crop).filter(|crop| before.is_some() || now.crop == Some(*crop));
    match (crop_before, now.crop) {
        (Some(old), Some(crop)) if old == crop => {}
        (Some(old), Some(crop)) if old.planted == crop.planted => {
            let ripe = text::until(crop.ripe, time);
            changes.push(format!("the {} was tended, ripe {ripe}", crop_name(rules, crop.crop)));
        }
        (_, Some(crop)) => {
            let ripe = text::until(crop.ripe, time);
            changes.push(format!("{} grows there, ripe {ripe}", crop_name(rules, crop.crop)));
        }
        (Some(old), None) if old.ripe > time.plus(CLOCK_MARGIN_MS) => {
            changes.push(format!("the {} was removed", crop_name(rules, old.crop)));
        }
        // A field does not record whether its ripe crop was harvested, uprooted or spoilt.
        (Some(old), None) => changes.push(format!("the {} was harvested or removed", crop_name(rules, old.crop))),
        (None, None) => {}
    }
    let known_buildings = last.filter(|last| before.is_some() || now.structures.starts_with(&last.structures));
    let known_buildings = known_buildings.map_or(0, |last| last.structures.len());
    let built: Vec<String> = now.structures.iter().skip(known_buildings).map(|id| building_name(rules, *id)).collect();
    if !built.is_empty() {
        changes.push(format!("{} built", text::list(built)));
    }
    match (before.and_then(|before| before.price), now.price) {
        (old, Some(price)) if old != Some(price) => {
            changes.push(format!("for sale at {}", text::count(price.0, "acorn")));
        }
        (Some(_), None) => changes.push("no longer for sale".to_owned()),
        _ => {}
    }
    if changes.is_empty() {
        // Several changes that cancel each other out were seen at once.
        changes.push("unchanged".to_owned());
    }
    format!("{}: {}", now.field, changes.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_data;
    use world::{Acorns, CharacterId, CropView, Terrain};

    fn field(owner: Option<&str>, version: u32) -> FieldView {
        FieldView {
            field: "5,6".parse().unwrap(),
            terrain: Terrain::Snow,
            owner: owner.map(test_data::name),
            character: owner.map(|_| CharacterId(0)),
            crop: None,
            structures: Vec::new(),
            price: None,
            version,
        }
    }

    fn crop(planted: u64, ripe: u64) -> CropView {
        CropView { crop: world::CropId(0), planted: Millis(planted), ripe: Millis(ripe) }
    }

    #[test]
    fn a_change_is_described_by_its_differences() {
        let rules = test_data::rules();
        let describe_change =
            |before: Option<&FieldView>, now: &FieldView| describe_change(before, now, &rules, Millis(1_000));
        let (free, scrats, mannys) = (field(None, 2), field(Some("scrat"), 1), field(Some("manny"), 3));
        let character = character_name(&rules, CharacterId(0));
        assert_eq!(describe_change(None, &scrats), format!("5,6: claimed by scrat, a {character} lives there"));
        assert_eq!(describe_change(Some(&scrats), &free), "5,6: given up by scrat");
        assert_eq!(describe_change(Some(&scrats), &mannys), "5,6: now owned by manny, before that by scrat");
        assert_eq!(describe_change(None, &free), "5,6: claimed and given up again");
        let lichen = crop_name(&rules, world::CropId(0));
        let sown = FieldView { crop: Some(crop(1_000, 21_000)), version: 2, ..scrats.clone() };
        assert_eq!(describe_change(Some(&scrats), &sown), format!("5,6: {lichen} grows there, ripe in 20 s"));
        let tended = FieldView { crop: Some(crop(1_000, 11_000)), version: 3, ..sown.clone() };
        assert_eq!(describe_change(Some(&sown), &tended), format!("5,6: the {lichen} was tended, ripe in 10 s"));
        let harvested = FieldView { crop: None, version: 4, ..tended.clone() };
        assert_eq!(describe_change(Some(&tended), &harvested), format!("5,6: the {lichen} was removed"));
        let ripe = FieldView { crop: Some(crop(0, 1_000)), ..tended.clone() };
        assert_eq!(describe_change(Some(&ripe), &harvested), format!("5,6: the {lichen} was harvested or removed"));
        let offered = FieldView { price: Some(Acorns(5)), version: 5, ..harvested.clone() };
        assert_eq!(describe_change(Some(&harvested), &offered), "5,6: for sale at 5 acorns");
        assert_eq!(describe_change(Some(&offered), &harvested), "5,6: no longer for sale");
        let hut = building_name(&rules, world::BuildingId(0));
        let built = FieldView { structures: vec![world::BuildingId(0)], version: 6, ..offered.clone() };
        assert_eq!(describe_change(Some(&offered), &built), format!("5,6: {hut} built"));
        assert_eq!(describe_change(Some(&offered), &offered), "5,6: unchanged");
    }

    #[test]
    fn a_sale_does_not_report_what_was_already_on_the_field() {
        let rules = test_data::rules();
        let huts = |count| vec![world::BuildingId(0); count];
        let before = FieldView { crop: Some(crop(0, 500)), structures: huts(1), ..field(Some("scrat"), 1) };
        let sold = FieldView { owner: Some(test_data::name("manny")), version: 2, ..before.clone() };
        let sale = "5,6: now owned by manny, before that by scrat";
        assert_eq!(describe_change(Some(&before), &sold, &rules, Millis(1_000)), sale);
        let hut = building_name(&rules, world::BuildingId(0));
        let extended = FieldView { structures: huts(2), ..sold };
        assert_eq!(describe_change(Some(&before), &extended, &rules, Millis(1_000)), format!("{sale}; {hut} built"));
    }

    #[test]
    fn a_new_owners_changes_are_reported() {
        let rules = test_data::rules();
        let before = FieldView { price: Some(Acorns(5)), ..field(Some("scrat"), 1) };
        let now = FieldView { crop: Some(crop(0, 500)), ..field(Some("manny"), 4) };
        let lichen = crop_name(&rules, world::CropId(0));
        let line = describe_change(Some(&before), &now, &rules, Millis(1_000));
        assert_eq!(line, format!("5,6: now owned by manny, before that by scrat; {lichen} grows there, ripe now"));
    }
}
