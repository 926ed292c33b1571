//! A newcomer's first hour, minute by minute: when something new happens, and the longest wait for it.
//!
//! The newcomer has one terrain, and looks at the farm every minute. At each look, the newcomer harvests, delivers first orders, builds what
//! a crop needs, and sows and tends: the first order's crop as far as needed, and otherwise the crop that earns most and ripens in time.

use super::income::{Choice, Cycle, offered, sowings};
use std::collections::BTreeSet;
use world::{BuildingId, CropId, EntryKind, RuleBook, Terrain};

/// The length of the model.
const MINUTES: u64 = 60;
const MINUTE_MS: u64 = 60_000;
/// The fields of a player who claims a few by hand.
const SMALL_FARM: u32 = 16;
/// A player who is watching does not sow what takes longer, if anything is faster.
const PATIENCE_MINUTES: u64 = 10;

/// Something that a player has not seen before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum News {
    /// The first order with this number is delivered.
    FirstOrder(usize),
    /// A level that unlocks something.
    Level(u32),
    /// The player has built what this crop needs.
    Crop(CropId),
}

/// The first hour of one newcomer.
#[derive(Clone, Debug)]
pub struct FirstHour {
    pub fields: u32,
    pub terrain: Terrain,
    /// What is new, and in which minute.
    pub news: Vec<(u64, News)>,
}

impl FirstHour {
    /// The first hour on a small farm and on a full one, each on the terrain with the longest wait.
    pub fn of_both_farms(rules: &RuleBook) -> Vec<Self> {
        let sizes = BTreeSet::from([SMALL_FARM.min(rules.fields_per_chunk), rules.fields_per_chunk]);
        let terrains: BTreeSet<Terrain> = sowings(rules).map(|(_, terrain)| terrain).collect();
        let worst =
            |fields| terrains.iter().map(|terrain| Self::play(rules, fields, *terrain)).max_by_key(Self::longest_wait);
        sizes.into_iter().filter_map(worst).collect()
    }

    fn play(rules: &RuleBook, fields: u32, terrain: Terrain) -> Self {
        let camp = rules.mechanics.camps.as_ref().and_then(|camps| camps.costs.first()).map_or(0, |costs| costs.0);
        let mut newcomer = Newcomer {
            rules,
            terrain,
            acorns: rules.starting_acorns.0.saturating_sub(camp),
            points: 0,
            buildings: rules.mechanics.camps.iter().map(|camps| camps.building).collect(),
            growing: Vec::new(),
            harvested: Vec::new(),
            delivered: 0,
            news: Vec::new(),
        };

        for minute in 0..=MINUTES {
            newcomer.harvest(minute);
            newcomer.deliver(minute);
            newcomer.build(minute);
            newcomer.sow(minute, fields);
        }
        Self { fields, terrain, news: newcomer.news }
    }

    pub fn minute_of(&self, news: News) -> Option<u64> {
        self.news.iter().find(|(_, other)| *other == news).map(|(minute, _)| *minute)
    }

    /// The most minutes without news, up to the end of the hour.
    pub fn longest_wait(&self) -> u64 {
        let minutes = || self.news.iter().map(|(minute, _)| *minute);
        let waits = [0].into_iter().chain(minutes()).zip(minutes().chain([MINUTES]));
        waits.map(|(from, until)| until - from).max().unwrap_or(MINUTES)
    }
}

/// The buildings that a player may build from this level on, and not before.
pub fn unlocked_at(rules: &RuleBook, level: u32) -> impl Iterator<Item = BuildingId> {
    let buildings = offered(rules, EntryKind::Building).map(BuildingId);
    buildings.filter(move |building| rules.mechanics.level_to_build(*building) == level)
}

struct Newcomer<'a> {
    rules: &'a RuleBook,
    terrain: Terrain,
    acorns: u64,
    points: u64,
    buildings: Vec<BuildingId>,
    /// For each field with a crop, the minute of its harvest.
    growing: Vec<(u64, Choice)>,
    /// The crop of every harvest so far.
    harvested: Vec<CropId>,
    /// The number of first orders that are delivered.
    delivered: usize,
    news: Vec<(u64, News)>,
}

impl Newcomer<'_> {
    fn harvest(&mut self, minute: u64) {
        let ripe: Vec<_> = self.growing.extract_if(.., |(ripe, _)| *ripe <= minute).collect();
        for (_, choice) in ripe {
            self.harvested.push(choice.crop);
            self.earn(minute, choice.cycle.acorns);
        }
    }

    fn deliver(&mut self, minute: u64) {
        let mechanics = &self.rules.mechanics;
        for order in mechanics.first_orders.iter().skip(self.delivered) {
            if self.harvests_of(order.crop) < order.count.into() {
                break;
            }
            self.delivered += 1;
            self.news.push((minute, News::FirstOrder(self.delivered)));
            self.earn(minute, mechanics.order_pay(order.pays, self.points).0);
        }
    }

    fn earn(&mut self, minute: u64, acorns: u64) {
        let before = self.rules.mechanics.level(self.points);
        self.acorns += acorns;
        self.points += acorns;

        let reached = before + 1..=self.rules.mechanics.level(self.points);
        let unlocking = reached.filter(|level| unlocked_at(self.rules, *level).next().is_some());
        self.news.extend(unlocking.map(|level| (minute, News::Level(level))));
    }

    fn build(&mut self, minute: u64) {
        let (rules, terrain) = (self.rules, self.terrain);
        let crops = || sowings(rules).filter(|(_, on)| *on == terrain).map(|(crop, _)| crop);
        let needs = |crop: &CropId| rules.mechanics.required_buildings.get(crop).copied();
        for building in crops().filter_map(|crop| needs(&crop)) {
            let costs = rules.building(building).map_or(0, |entry| entry.costs.0);
            let is_allowed = rules.mechanics.level_to_build(building) <= rules.mechanics.level(self.points);
            if self.buildings.contains(&building) || !is_allowed || costs > self.acorns {
                continue;
            }

            self.acorns -= costs;
            self.buildings.push(building);
            self.news
                .extend(crops().filter(|crop| needs(crop) == Some(building)).map(|crop| (minute, News::Crop(crop))));
        }
    }

    fn sow(&mut self, minute: u64, fields: u32) {
        let minutes = |choice: &Choice| choice.cycle.ms / MINUTE_MS;
        let choices: Vec<Choice> =
            offered(self.rules, EntryKind::Crop).filter_map(|id| self.choice(CropId(id))).collect();
        let usual = choices.iter().max_by_key(|it| (minutes(it) <= PATIENCE_MINUTES, it.cycle.rate()));
        let order = self.rules.mechanics.first_orders.get(self.delivered);

        while self.growing.len() < fields as usize {
            let sown = |crop| self.harvests_of(crop) + self.growing.iter().filter(|(_, it)| it.crop == crop).count();
            let unfilled = order.filter(|order| sown(order.crop) < order.count.into());
            let ordered = unfilled.and_then(|order| choices.iter().find(|it| it.crop == order.crop));
            let Some(choice) = ordered.or(usual) else { return };
            self.growing.push((minute + minutes(choice), *choice));
        }
    }

    /// How the newcomer would grow `crop`; `None` if that is not possible yet, or not on this terrain.
    fn choice(&self, crop: CropId) -> Option<Choice> {
        let needs = self.rules.mechanics.required_buildings.get(&crop);
        let grows = self.rules.crop(crop)?.grows_on.contains(self.terrain);
        if !grows || needs.is_some_and(|building| !self.buildings.contains(building)) {
            return None;
        }

        let character = self.rules.first_character();
        let effects = self.rules.effects_on((crop, self.terrain), (character, &[]), &[]);
        Some(Choice { crop, terrain: self.terrain, character, cycle: Cycle::new(self.rules, crop, effects, MINUTE_MS) })
    }

    fn harvests_of(&self, crop: CropId) -> usize {
        self.harvested.iter().filter(|harvested| **harvested == crop).count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::economy::thaw;
    use world::World;

    #[test]
    fn the_thaw_has_news_every_ten_minutes_on_any_terrain_and_farm() {
        let rules = thaw();
        for terrain in Terrain::ALL.into_iter().filter(|terrain| terrain.claimable()) {
            for fields in SMALL_FARM..=rules.fields_per_chunk {
                let hour = FirstHour::play(&rules, fields, terrain);
                assert!(hour.longest_wait() <= 10, "{hour:?}");
            }
        }
    }

    #[test]
    fn every_level_of_the_thaw_unlocks_something() {
        let rules = thaw();
        for level in 2..=rules.mechanics.level(u64::MAX) {
            assert!(unlocked_at(&rules, level).next().is_some(), "level {level}");
        }
    }

    #[test]
    fn every_shipped_world_has_a_first_order_that_one_field_fills_in_five_minutes() {
        let commons = World::parse("commons", include_str!("../../../../maps/worlds/commons.toml")).unwrap();
        for rules in [World::ice_age().rules, commons.rules, thaw()] {
            for terrain in Terrain::ALL.into_iter().filter(|terrain| terrain.claimable()) {
                let first = FirstHour::play(&rules, 1, terrain).minute_of(News::FirstOrder(1));
                assert!(matches!(first, Some(..=5)), "{first:?} in {} on {terrain}", rules.name);
            }
        }
    }

    #[test]
    fn a_crop_is_news_only_when_its_building_can_be_paid() {
        let is_unlocked = |rules: &RuleBook| {
            let moss = News::Crop(rules.crop_named("snow-moss").unwrap());
            FirstHour::play(rules, SMALL_FARM, Terrain::Snow).minute_of(moss).is_some()
        };
        let mut rules = thaw();
        assert!(is_unlocked(&rules));

        let hut = rules.building_named("hut").unwrap();
        rules.buildings[usize::from(hut.0)].costs.0 = 1_000_000;
        assert!(!is_unlocked(&rules));
    }

    #[test]
    fn a_world_without_mechanics_has_no_news() {
        let hours = FirstHour::of_both_farms(&World::ice_age().without_mechanics().rules);
        assert_eq!(hours.iter().map(|it| (it.fields, it.longest_wait())).collect::<Vec<_>>(), [(16, 60), (64, 60)]);
    }
}
