//! What a player earns, by the game's own arithmetic.

use world::EntryKind;
use world::rules::TotalEffects;
use world::{BuildingId, CharacterId, CropId, RuleBook, Terrain};

pub const HOUR_MS: u64 = 3_600_000;

/// How often a player comes. At each visit the player harvests what is ripe, sows again, and tends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    Attentive,
    Daily,
    Script,
}

impl Style {
    pub const ALL: [Self; 3] = [Self::Attentive, Self::Daily, Self::Script];

    pub fn word(self) -> &'static str {
        match self {
            Self::Attentive => "attentive",
            Self::Daily => "daily",
            Self::Script => "script",
        }
    }

    pub fn about(self) -> &'static str {
        match self {
            Self::Attentive => "every 5 min",
            Self::Daily => "once a day",
            Self::Script => "when it is ripe",
        }
    }

    pub fn interval_ms(self) -> u64 {
        match self {
            Self::Attentive => 300_000,
            Self::Daily => 24 * HOUR_MS,
            Self::Script => 1,
        }
    }
}

/// The harvest of one field, and the time from one harvest to the next.
#[derive(Clone, Copy, Debug)]
pub struct Cycle {
    pub acorns: u64,
    pub ms: u64,
}

impl Cycle {
    /// The cycle of `crop` for a player who comes at this interval.
    pub fn new(rules: &RuleBook, crop: CropId, effects: TotalEffects, interval_ms: u64) -> Self {
        let entry = &rules.crops[usize::from(crop.0)];
        let ripe = effects.left_when_tended(entry, effects.ripens_after(entry));
        Self { acorns: effects.harvest(entry).0, ms: u64::from(ripe).next_multiple_of(interval_ms) }
    }

    /// The acorns per hour, in millionths, which keeps slow crops comparable.
    pub fn rate(self) -> u128 {
        u128::from(self.acorns) * u128::from(HOUR_MS) * 1_000_000 / u128::from(self.ms)
    }

    fn per_hour(self, fields: u32) -> u64 {
        u64::try_from((self.rate() * u128::from(fields) + 500_000) / 1_000_000).unwrap_or(u64::MAX)
    }
}

/// The ids of a table's entries that are not retired.
pub fn offered(rules: &RuleBook, kind: EntryKind) -> impl Iterator<Item = u8> + Clone {
    let count = match kind {
        EntryKind::Character => rules.characters.len(),
        EntryKind::Crop => rules.crops.len(),
        EntryKind::Building => rules.buildings.len(),
    };
    (0..=u8::MAX).take(count).filter(move |id| !rules.mechanics.is_retired(kind, *id))
}

/// Each crop that can be sown, with each terrain that it grows on.
pub fn sowings(rules: &RuleBook) -> impl Iterator<Item = (CropId, Terrain)> + Clone {
    let on =
        |id: u8| rules.crops[usize::from(id)].grows_on.iter().map(|terrain| (CropId(id), terrain)).collect::<Vec<_>>();
    offered(rules, EntryKind::Crop).flat_map(on)
}

/// The best that a player of one style can do with the fields of one chunk.
#[derive(Clone, Copy, Debug)]
pub struct Income {
    pub style: Style,
    /// The best choice without buildings.
    pub terrain: Terrain,
    pub crop: CropId,
    pub character: CharacterId,
    /// The acorns per hour without buildings.
    pub bare: u64,
    /// The same with every building on every field, and the best choice for that.
    pub built: u64,
}

/// A crop, where it is sown, and with whom.
#[derive(Clone, Copy, Debug)]
pub struct Choice {
    pub crop: CropId,
    pub terrain: Terrain,
    pub character: CharacterId,
    pub cycle: Cycle,
}

/// The one of `sowings` that earns most, with these buildings on every field.
fn best_choice(
    rules: &RuleBook,
    sowings: impl Iterator<Item = (CropId, Terrain)>,
    buildings: &[BuildingId],
    interval_ms: u64,
) -> Option<Choice> {
    let choices = sowings.flat_map(|(crop, terrain)| {
        offered(rules, EntryKind::Character).map(CharacterId).map(move |character| {
            let effects = rules.effects_on((crop, terrain), (character, buildings), buildings);
            Choice { crop, terrain, character, cycle: Cycle::new(rules, crop, effects, interval_ms) }
        })
    });
    choices.max_by_key(|choice| choice.cycle.rate())
}

impl Income {
    /// `None` if nothing can be sown.
    pub fn of(rules: &RuleBook, style: Style) -> Option<Self> {
        let best = |buildings: &[BuildingId]| best_choice(rules, sowings(rules), buildings, style.interval_ms());
        let all = offered(rules, EntryKind::Building).map(BuildingId).filter(|id| rules.mechanics.camp(*id).is_none());
        let built = best(&all.collect::<Vec<_>>())?.cycle.per_hour(rules.fields_per_chunk);

        let Choice { crop, terrain, character, cycle } = best(&[])?;
        Some(Self { style, terrain, crop, character, bare: cycle.per_hour(rules.fields_per_chunk), built })
    }
}

/// When a player reaches level 2 and each level above, in milliseconds, with the best crop that the level before allows.
pub fn times_to_levels(rules: &RuleBook, style: Style) -> Vec<u64> {
    let (mut earned, mut time) = (0_u64, 0_u64);
    let needed = rules.mechanics.levels.iter().flat_map(|levels| &levels.points);
    let reach = |(level, points): (u32, &u64)| {
        let allowed = sowings(rules).filter(|(crop, _)| rules.mechanics.level_to_plant(*crop) <= level);
        let cycle = best_choice(rules, allowed, &[], style.interval_ms())?.cycle;
        let harvest = cycle.acorns * u64::from(rules.fields_per_chunk);
        let cycles = points.saturating_sub(earned).div_ceil(harvest);

        earned += cycles * harvest;
        time = time.saturating_add(cycles.saturating_mul(cycle.ms));
        Some(time)
    };
    (1..).zip(needed).map_while(reach).collect()
}
