//! The keys and tables of a world file that turn [mechanics](crate::rules::mechanics) on.

use super::theme::ThemeTable;
use super::{BuildingRow, Fault, MAX_ACORNS, Percentages, WorldFile, claimable, effects, fault, number};
use crate::Acorns;
use crate::EntryKind;
use crate::first_orders::MAX_FIRST_ORDERS;
use crate::progress::draw_orders;
use crate::rules::mechanics::{Affinity, Aura, Camps, FirstOrderTemplate, Helping, Levels, OrderTemplate};
use crate::rules::{BuildingId, CharacterId, CropId, MAX_CUT, MAX_ENTRIES, Mechanics, RuleBook, duration};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

/// Every command on a crop scans this many rows of its chunk in each direction.
const MAX_RADIUS: u8 = 8;
/// The most points for a level: below 2^53, for JSON.
const MAX_POINTS: u64 = 1_000_000_000_000_000;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AffinityTable {
    #[serde(default)]
    on: Vec<Spanned<String>>,
    #[serde(default)]
    with: Vec<Spanned<String>>,
    effects: Spanned<Percentages>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AuraTable {
    radius: Spanned<u64>,
    effects: Spanned<Percentages>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct HelpingTable {
    tending: Spanned<u64>,
    pays: Spanned<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LevelsTable {
    points: Spanned<Vec<Spanned<u64>>>,
    order_bonus: Option<Spanned<u64>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct OrderRow {
    crop: Spanned<String>,
    terrain: Spanned<String>,
    count: Spanned<u64>,
    pays: Spanned<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FirstOrderRow {
    crop: Spanned<String>,
    count: Spanned<u64>,
    pays: Spanned<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CampsTable {
    building: Spanned<String>,
    costs: Spanned<Vec<Spanned<u64>>>,
    reserves: Spanned<u64>,
    per_chunk: Spanned<u64>,
}

impl WorldFile {
    /// Adds the file's mechanics to its rule book.
    pub(super) fn with_mechanics(&self, mut book: RuleBook) -> Result<RuleBook, Fault> {
        let lapse = |text: &Spanned<String>| {
            duration::parse_hours(text.get_ref()).map_err(|problem| fault(text, format!("lapses_after: {problem}")))
        };
        let mut mechanics = Mechanics {
            theme: self.theme.as_ref().map(ThemeTable::check).transpose()?,
            retired: self.retired()?,
            helping: self.helping.as_ref().map(HelpingTable::check).transpose()?,
            levels: self.levels.as_ref().map(LevelsTable::check).transpose()?,
            lapses_after_h: self.rules.lapses_after.as_ref().map(lapse).transpose()?,
            binds_starting_acorns: self.rules.binds_starting_acorns,
            logic: self.logic()?,
            ..Mechanics::default()
        };
        for (id, row) in (0..).map(CharacterId).zip(self.characters.get_ref()) {
            if let Some(thrives) = &row.thrives {
                mechanics.affinities.insert(id, affinity(row.name.get_ref(), thrives, &book)?);
            }
        }
        for (id, row) in (0..).map(BuildingId).zip(self.buildings.get_ref()) {
            if let Some(AuraTable { radius, effects: percentages }) = &row.around {
                let radius = number("radius", radius, 1, MAX_RADIUS)?;
                mechanics.auras.insert(id, Aura { radius, effects: effects(row.name.get_ref(), Some(percentages))? });
            }
            if let Some(level) = &row.level {
                mechanics.required_levels.insert(id, required_level(row, level, mechanics.levels.as_ref())?);
            }
        }
        mechanics.required_buildings = self.required_buildings(&book, &mechanics)?;
        mechanics.first_orders = first_orders(&self.first_orders, &book, &mechanics)?;
        if let Some(rows) = self.orders.as_ref().filter(|rows| !rows.get_ref().is_empty()) {
            mechanics.orders = orders(rows, &book, &mechanics)?;
        }
        if let Some(table) = &self.camps {
            let camps = table.check(&book, &mechanics)?;
            // Clients agree to pay the rule book's price, and send a building without one past the wallet.
            let highest = camps.costs.iter().copied().fold(Acorns(1), Acorns::max);
            book.buildings[usize::from(camps.building.0)].costs = highest;
            mechanics.camps = Some(camps);
        }
        Ok(RuleBook { mechanics, ..book })
    }

    fn required_buildings(
        &self,
        book: &RuleBook,
        mechanics: &Mechanics,
    ) -> Result<BTreeMap<CropId, BuildingId>, Fault> {
        let (mut required, mut has_first_crop, mut first_locked) = (BTreeMap::new(), false, None);
        for (id, row) in (0..).map(CropId).zip(self.crops.get_ref()) {
            let Some(needs) = &row.needs else {
                has_first_crop |= !row.retired;
                continue;
            };
            let building = book.building_named(needs.get_ref()).map_err(|error| fault(needs, error.to_string()))?;
            required.insert(id, building);
            if row.retired {
                continue;
            }

            if mechanics.is_retired(EntryKind::Building, building.0) {
                let (building, crop) = (needs.get_ref(), row.name.get_ref());
                return Err(fault(needs, format!("'{building}' is retired, so newcomers could never plant '{crop}'")));
            }
            let is_affordable = book.building(building).is_some_and(|entry| entry.costs <= book.starting_acorns);
            has_first_crop |= is_affordable && mechanics.level_to_build(building) == 1;
            first_locked.get_or_insert(needs);
        }

        match first_locked {
            Some(needs) if !has_first_crop => {
                Err(fault(needs, "every crop needs a building that newcomers cannot build: leave one free".to_owned()))
            }
            _ => Ok(required),
        }
    }

    fn retired(&self) -> Result<Vec<(EntryKind, u8)>, Fault> {
        let tables: [(_, _, Vec<bool>); 3] = [
            (
                EntryKind::Character,
                self.characters.span(),
                self.characters.get_ref().iter().map(|it| it.retired).collect(),
            ),
            (EntryKind::Crop, self.crops.span(), self.crops.get_ref().iter().map(|it| it.retired).collect()),
            (
                EntryKind::Building,
                self.buildings.span(),
                self.buildings.get_ref().iter().map(|it| it.retired).collect(),
            ),
        ];
        let mut retired = Vec::new();
        for (kind, span, flags) in tables {
            if kind != EntryKind::Building && !flags.is_empty() && !flags.contains(&false) {
                return Err(Fault { at: span.start, problem: format!("every {kind} is retired: keep at least one") });
            }
            retired.extend((0..).zip(flags).filter(|(_, is_retired)| *is_retired).map(|(id, _)| (kind, id)));
        }
        Ok(retired)
    }
}

fn crop(book: &RuleBook, name: &Spanned<String>) -> Result<CropId, Fault> {
    book.crop_named(name.get_ref()).map_err(|error| fault(name, error.to_string()))
}

fn affinity(character: &str, spanned: &Spanned<AffinityTable>, book: &RuleBook) -> Result<Affinity, Fault> {
    let table = spanned.get_ref();
    if table.on.is_empty() && table.with.is_empty() {
        return Err(fault(
            spanned,
            format!("'{character}' thrives nowhere: name terrains in `on`, or crops in `with`"),
        ));
    }
    let mut with = table.with.iter().map(|name| crop(book, name)).collect::<Result<Vec<_>, _>>()?;
    with.sort_unstable();
    with.dedup();
    let on = table.on.iter().map(claimable).collect::<Result<_, _>>()?;
    Ok(Affinity { on, with, effects: effects(character, Some(&table.effects))? })
}

fn required_level(row: &BuildingRow, level: &Spanned<u64>, levels: Option<&Levels>) -> Result<u8, Fault> {
    let name = row.name.get_ref();
    let Some(levels) = levels else {
        return Err(fault(level, format!("'{name}' needs a level, but the file has no [levels]")));
    };
    // The level is checked at the wallet, which sees only the commands that cost acorns.
    if row.costs.as_ref().is_none_or(|costs| *costs.get_ref() == 0) {
        return Err(fault(level, format!("'{name}' needs a level, so it must cost at least 1")));
    }
    number("level", level, 1, u8::try_from(levels.points.len() + 1).unwrap_or(u8::MAX))
}

fn ordered_crop(name: &Spanned<String>, book: &RuleBook, mechanics: &Mechanics) -> Result<CropId, Fault> {
    let crop = crop(book, name)?;
    if mechanics.is_retired(EntryKind::Crop, crop.0) {
        let problem = format!("'{}' is retired, so nobody can fill this order: remove the order", name.get_ref());
        return Err(fault(name, problem));
    }
    Ok(crop)
}

fn first_orders(
    rows: &[FirstOrderRow],
    book: &RuleBook,
    mechanics: &Mechanics,
) -> Result<Vec<FirstOrderTemplate>, Fault> {
    if let Some(surplus) = rows.get(MAX_FIRST_ORDERS) {
        return Err(fault(&surplus.crop, format!("there are more than {MAX_FIRST_ORDERS} first orders")));
    }

    let template = |row: &FirstOrderRow| {
        Ok(FirstOrderTemplate {
            crop: ordered_crop(&row.crop, book, mechanics)?,
            count: number("count", &row.count, 1, u8::MAX)?,
            pays: Acorns(number("pays", &row.pays, 1, MAX_ACORNS)?),
        })
    };
    rows.iter().map(template).collect()
}

fn orders(rows: &Spanned<Vec<OrderRow>>, book: &RuleBook, mechanics: &Mechanics) -> Result<Vec<OrderTemplate>, Fault> {
    if let Some(surplus) = rows.get_ref().get(MAX_ENTRIES) {
        return Err(fault(&surplus.crop, format!("there are more than {MAX_ENTRIES} orders")));
    }
    let template = |row: &OrderRow| {
        let crop = ordered_crop(&row.crop, book, mechanics)?;
        let (terrain, name) = (claimable(&row.terrain)?, row.crop.get_ref());
        if book.crop(crop).is_some_and(|crop| !crop.grows_on.contains(terrain)) {
            return Err(fault(
                &row.terrain,
                format!("'{name}' does not grow on {terrain}, so nobody can fill this order"),
            ));
        }
        let (count, pays) = (number("count", &row.count, 1, 10_000)?, number("pays", &row.pays, 1, MAX_ACORNS)?);
        Ok(OrderTemplate { crop, terrain, count, pays: Acorns(pays) })
    };
    let pool = rows.get_ref().iter().map(template).collect::<Result<Vec<_>, _>>()?;
    let problem = "no three orders differ in both crop and terrain, with one on the first order's terrain: add some";
    draw_orders(&pool, 0).map(|_| pool.clone()).ok_or_else(|| fault(rows, problem.to_owned()))
}

/// 1 to 64 numbers, none of which is below the one before.
fn ascending(what: &str, list: &Spanned<Vec<Spanned<u64>>>, least: u64, most: u64) -> Result<Vec<u64>, Fault> {
    let numbers = list.get_ref();
    if !(1..=MAX_ENTRIES).contains(&numbers.len()) {
        return Err(fault(list, format!("{what} has {} numbers: 1 to {MAX_ENTRIES} are allowed", numbers.len())));
    }
    if let Some(pair) = numbers.windows(2).find(|pair| pair[1].get_ref() < pair[0].get_ref()) {
        return Err(fault(
            &pair[1],
            format!("{what} must rise, but {} follows {}", pair[1].get_ref(), pair[0].get_ref()),
        ));
    }
    numbers.iter().map(|spanned| number(what, spanned, least, most)).collect()
}

impl HelpingTable {
    fn check(&self) -> Result<Helping, Fault> {
        let tending = u8::try_from(number("tending", &self.tending, 1, MAX_CUT)?).expect("at most 90");
        Ok(Helping { tending, pays: number("pays", &self.pays, 0, 100)? })
    }
}

impl LevelsTable {
    fn check(&self) -> Result<Levels, Fault> {
        let order_bonus = self.order_bonus.as_ref().map_or(Ok(0), |bonus| number("order_bonus", bonus, 0, 100))?;
        Ok(Levels { points: ascending("points", &self.points, 1, MAX_POINTS)?, order_bonus })
    }
}

impl CampsTable {
    fn check(&self, book: &RuleBook, mechanics: &Mechanics) -> Result<Camps, Fault> {
        let name = self.building.get_ref();
        let building = book.building_named(name).map_err(|error| fault(&self.building, error.to_string()))?;
        if mechanics.is_retired(EntryKind::Building, building.0) || mechanics.required_levels.contains_key(&building) {
            return Err(fault(
                &self.building,
                format!("'{name}' is retired or needs a level, so newcomers could get no land"),
            ));
        }
        let costs: Vec<Acorns> = ascending("costs", &self.costs, 0, MAX_ACORNS)?.into_iter().map(Acorns).collect();
        if costs[0] > book.starting_acorns {
            let problem = format!("the first camp costs {}, but newcomers have {}", costs[0], book.starting_acorns);
            return Err(fault(&self.costs, problem));
        }
        let reserves = number("reserves", &self.reserves, 0, MAX_RADIUS)?;
        Ok(Camps { building, costs, reserves, per_chunk: number("per_chunk", &self.per_chunk, 1, 4_096)? })
    }
}
