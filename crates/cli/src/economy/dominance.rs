//! Finds the characters, crops and buildings that no player has a reason to choose.

use super::income::{Cycle, Style, offered, sowings};
use api_json::{character_name, crop_name};
use world::EntryKind;
use world::rules::{Effects, TotalEffects};
use world::{BuildingId, CharacterId, CropId, RuleBook, Terrain};

/// A building must earn its price within this time, on the fields where it earns most.
const PAYBACK_DAYS: u128 = 30;

/// A choice that is never the best.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub kind: EntryKind,
    pub name: String,
    pub why: String,
}

/// What is sown where, and the interval at which the player comes.
type Situation = ((CropId, Terrain), u64);

pub fn findings(rules: &RuleBook) -> Vec<Finding> {
    let of = |kind, check: fn(&RuleBook, u8) -> Option<String>| {
        // A choice that has been found is no rival of later ones, so the advice never retires both sides of a tie.
        let mut left = rules.clone();
        offered(rules, kind).filter_map(move |id| {
            let why = check(&left, id)?;
            left.mechanics.retired.push((kind, id));
            Some(Finding { kind, name: rules.entry_name(kind, id).to_owned(), why })
        })
    };
    of(EntryKind::Character, character)
        .chain(of(EntryKind::Crop, crop))
        .chain(of(EntryKind::Building, building))
        .collect()
}

fn situations(rules: &RuleBook) -> impl Iterator<Item = Situation> {
    sowings(rules).flat_map(|sowing| Style::ALL.map(|style| (sowing, style.interval_ms())))
}

fn rate(
    rules: &RuleBook,
    (sowing, interval): Situation,
    (character, own): (CharacterId, &[BuildingId]),
    in_reach: &[BuildingId],
) -> u128 {
    Cycle::new(rules, sowing.0, rules.effects_on(sowing, (character, own), in_reach), interval).rate()
}

/// A character must earn more than every other in some situation. Characters that always earn the same are skins, and no rivals.
fn character(rules: &RuleBook, id: u8) -> Option<String> {
    let earnings = |id| situations(rules).map(move |situation| rate(rules, situation, (CharacterId(id), &[]), &[]));
    let others: Vec<u8> =
        offered(rules, EntryKind::Character).filter(|other| earnings(*other).ne(earnings(id))).collect();

    let mut rivals = Vec::new();
    for situation in situations(rules) {
        let earns = |id: &u8| rate(rules, situation, (CharacterId(*id), &[]), &[]);
        let best = others.iter().copied().max_by_key(earns);
        rivals.push(character_name(rules, CharacterId(best.filter(|best| earns(best) >= earns(&id))?)));
    }
    Some(format!("with every crop and terrain, {} earns as much or more", either(rivals)))
}

/// A crop must earn more than every other on some terrain, for a player who comes just when it is ripe, or in some other style.
/// A crop that needs a higher level is no rival, and neither is a skin with the same figures.
fn crop(rules: &RuleBook, id: u8) -> Option<String> {
    let (entry, none) = (&rules.crops[usize::from(id)], TotalEffects::default());
    let own_pace = [entry.ripens_after_ms, none.left_when_tended(entry, entry.ripens_after_ms)].map(u64::from);
    let level = |crop| rules.mechanics.level_to_plant(crop);
    let figures = |crop: CropId| rules.crop(crop).map(|it| (it.ripens_after_ms, it.yields, it.tending, it.grows_on));
    let is_rival = |crop| figures(crop) != figures(CropId(id)) && level(crop) <= level(CropId(id));

    let mut rivals = Vec::new();
    for terrain in entry.grows_on.iter() {
        for interval in own_pace.into_iter().chain(Style::ALL.map(Style::interval_ms)) {
            let earns = |crop: &CropId| Cycle::new(rules, *crop, none, interval).rate();
            let others = sowings(rules).filter(|(crop, on)| *on == terrain && is_rival(*crop));
            let best = others.map(|(crop, _)| crop).max_by_key(earns);
            rivals.push(crop_name(rules, best.filter(|best| earns(best) >= earns(&CropId(id)))?));
        }
    }
    Some(format!("wherever it grows and however often a player comes, {} earns as much or more", either(rivals)))
}

/// Buildings add up, so a building competes only with keeping its price. The camp, and a building that a crop needs, have their use.
/// So has an ornament, which claims no effect.
fn building(rules: &RuleBook, id: u8) -> Option<String> {
    let (id, mechanics) = (BuildingId(id), &rules.mechanics);
    let is_needed = |crop: u8| mechanics.required_buildings.get(&CropId(crop)) == Some(&id);
    let is_ornament = rules.building(id)?.effects == Effects::default() && !mechanics.auras.contains_key(&id);
    if is_ornament || mechanics.camp(id).is_some() || offered(rules, EntryKind::Crop).any(is_needed) {
        return None;
    }
    let side = mechanics.auras.get(&id).map_or(1, |aura| 2 * u32::from(aura.radius) + 1);
    let around = u128::from((side * side).min(rules.fields_per_chunk) - 1);
    let gain = |situation| {
        let earns =
            |own: &[BuildingId], near: &[BuildingId]| rate(rules, situation, (rules.first_character(), own), near);
        let bare = earns(&[], &[]);
        earns(&[id], &[]) - bare + around * (earns(&[], &[id]) - bare)
    };
    let earned = situations(rules).map(gain).max().unwrap_or(0) * 24 * PAYBACK_DAYS / 1_000_000;
    let costs = rules.building(id)?.costs;
    match earned {
        0 => Some("it raises no income".to_owned()),
        _ if earned < costs.0.into() => {
            Some(format!("it costs {costs}, and earns at most {earned} in {PAYBACK_DAYS} days"))
        }
        _ => None,
    }
}

fn either(mut names: Vec<String>) -> String {
    names.sort_unstable();
    names.dedup();
    names.join(" or ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use world::{Acorns, World};

    fn named(rules: &RuleBook) -> Vec<String> {
        findings(rules).into_iter().map(|finding| finding.name).collect()
    }

    #[test]
    fn no_shipped_world_has_a_choice_that_is_never_the_best() {
        let commons = World::parse("commons", include_str!("../../../../maps/worlds/commons.toml")).unwrap();
        assert_eq!(findings(&commons.rules), []);
        assert_eq!(findings(&crate::economy::thaw()), []);
        assert_eq!(findings(&World::ice_age().rules), []);
    }

    #[test]
    fn without_its_mechanics_the_default_world_has_useless_characters_but_its_totem_is_an_ornament() {
        let found = named(&World::ice_age().without_mechanics().rules);
        for name in ["dire-wolf", "snow-owl"] {
            assert!(found.contains(&name.to_owned()), "{found:?}");
        }
        assert!(!found.iter().any(|name| name == "mammoth" || name == "totem"), "{found:?}");
    }

    #[test]
    fn skins_of_a_character_and_of_a_crop_pass() {
        let mut rules = World::ice_age().rules;
        rules.characters.push(rules.characters[0].clone());
        rules.crops.push(rules.crops[1].clone());
        assert_eq!(findings(&rules), []);
    }

    #[test]
    fn a_slower_crop_with_no_higher_yield_and_an_overpriced_building_are_found_unless_retired() {
        let mut rules = World::ice_age().rules;
        rules.crops[1].yields = Acorns(2);
        rules.buildings[2].costs = Acorns(1_000_000);
        assert_eq!(named(&rules), ["snow-moss", "fence"]);
        rules.mechanics.retired.push((EntryKind::Crop, 1));
        assert_eq!(named(&rules), ["fence"]);
    }
}
