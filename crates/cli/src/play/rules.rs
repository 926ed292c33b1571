//! `icefarm rules`: the rules in force, as tables.

use crate::output::{Failure, stdout, text};
use crate::session::Session;
use api_json::{building_name, crop_name};
use world::EntryKind;
use world::rules::Effects;
use world::{BuildingId, CharacterId, CropId, RuleBook};

pub async fn show(session: &Session<'_>) -> Result<(), Failure> {
    let rules = &session.latest_rules().await;
    if session.globals.json {
        return stdout::json(&api_json::RulesAnswer::new(rules));
    }
    stdout::text(&format!(
        "rule book '{}', version {}\n\
         a new player has {} acorns; at most {} fields of one player in a chunk of 64 x 64; prices up to {}\n\
         {}\n{}\n{}\n{}",
        rules.name,
        rules.version,
        rules.starting_acorns,
        rules.fields_per_chunk,
        rules.max_price,
        mechanics(rules),
        table(rules, EntryKind::Character, &["character", "sign", "brings", "about"], characters(rules)),
        table(rules, EntryKind::Crop, &["crop", "sign", "ripens in", "acorns", "grows on", "about"], crops(rules)),
        table(rules, EntryKind::Building, &["building", "sign", "costs", "brings", "about"], buildings(rules)),
    ))
}

/// The entries that are not retired.
fn table(rules: &RuleBook, kind: EntryKind, head: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let rows = (0..=u8::MAX).zip(rows).filter(|(id, _)| !rules.mechanics.is_retired(kind, *id)).map(|(_, row)| row);
    let head = head.iter().map(|title| (*title).to_owned()).collect();
    text::table(&std::iter::once(head).chain(rows).collect::<Vec<_>>())
}

/// An entry's own effects, followed by those that have a condition.
fn brings(own: Effects, conditional: Option<String>) -> String {
    match conditional {
        Some(conditional) if own == Effects::default() => conditional,
        Some(conditional) => format!("{}; {conditional}", text::effects(own)),
        None => text::effects(own),
    }
}

fn characters(rules: &RuleBook) -> impl Iterator<Item = Vec<String>> {
    (0..=u8::MAX).zip(&rules.characters).map(|(id, character)| {
        let thrives = rules.mechanics.affinities.get(&CharacterId(id)).map(|it| {
            let on = it.on.iter().map(|terrain| format!("on {terrain}"));
            let places: Vec<_> =
                on.chain(it.with.iter().map(|crop| format!("with {}", crop_name(rules, *crop)))).collect();
            format!("{}: {}", places.join(" or "), text::effects(it.effects))
        });
        vec![
            character.name.clone(),
            character.glyph.to_string(),
            brings(character.effects, thrives),
            character.about.clone(),
        ]
    })
}

fn crops(rules: &RuleBook) -> impl Iterator<Item = Vec<String>> {
    (0..=u8::MAX).map(CropId).zip(&rules.crops).map(|(id, crop)| {
        let (time, terrains) = (text::duration(crop.ripens_after_ms.into()), text::list(crop.grows_on.iter()));
        let terrains = match rules.mechanics.required_buildings.get(&id) {
            Some(building) => format!("{terrains}; needs your {} in the chunk", building_name(rules, *building)),
            None => terrains,
        };
        vec![crop.name.clone(), crop.glyph.to_string(), time, crop.yields.to_string(), terrains, crop.about.clone()]
    })
}

fn buildings(rules: &RuleBook) -> impl Iterator<Item = Vec<String>> {
    (0..=u8::MAX).map(BuildingId).zip(&rules.buildings).map(|(id, building)| {
        let mechanics = &rules.mechanics;
        let costs = match mechanics.required_levels.get(&id) {
            _ if mechanics.camp(id).is_some() => "see above".to_owned(),
            Some(level) => format!("{}, at level {level}", building.costs),
            None => building.costs.to_string(),
        };
        let around = mechanics.auras.get(&id).map(|it| format!("within {}: {}", it.radius, text::effects(it.effects)));
        vec![
            building.name.clone(),
            building.glyph.to_string(),
            costs,
            brings(building.effects, around),
            building.about.clone(),
        ]
    })
}

/// A line for each mechanic that is on, and that the tables do not show.
fn mechanics(rules: &RuleBook) -> String {
    let all = &rules.mechanics;
    let camps = all.camps.as_ref().map(|it| {
        let (name, costs) = (building_name(rules, it.building), text::list(it.costs.iter()));
        format!(
            "land needs your {name} in its chunk, which reserves the fields within {}; they cost {costs}",
            it.reserves
        )
    });
    let lapse = all.lapses_after_h.map(|hours| {
        format!(
            "your land in a chunk becomes free if you leave it alone for {}",
            text::duration(u64::from(hours) * 3_600_000)
        )
    });
    let bound = all
        .binds_starting_acorns
        .then(|| "purchases and trades must leave the starting acorns in the wallet".to_owned());
    let helping = all.helping.map(|it| {
        format!(
            "tending a neighbour's crop takes {} % off its time, and pays you {} % of its yield",
            it.tending, it.pays
        )
    });
    let levels =
        all.levels.as_ref().map(|it| format!("levels begin at {} acorns earned", text::list(it.points.iter())));
    [camps, lapse, bound, helping, levels].into_iter().flatten().map(|line| line + "\n").collect()
}
