//! Writes a world as a world file. A restored cluster needs one, and an archive holds only the seed and the rule book.

use super::mechanics_text::Setting;
use super::{Effects, World};
use crate::Landscape;
use std::fmt::{self, Display};
use toml::Value;

/// The world as a file that [`World::parse`] reads.
impl Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rules, seed, mut settings) = (&self.rules, self.seed.0, self.rules.settings());
        writeln!(f, "name = {}", quoted(&self.name))?;
        match self.seed.landscape() {
            _ if self.seed.is_flat() => writeln!(f, "seed = {}\nlandscape = \"flat\"", seed & u64::from(u32::MAX))?,
            Landscape::Hills => writeln!(f, "seed = {seed}\nlandscape = \"hills\"")?,
            Landscape::Continents => writeln!(f, "seed = {}\nlandscape = \"continents\"", seed & u64::from(u32::MAX))?,
        }
        writeln!(f, "\n[rules]\nname = {}\nversion = {}", quoted(&rules.name), rules.version)?;
        writeln!(f, "starting_acorns = {}\nmax_price = {}", rules.starting_acorns.0, rules.max_price.0)?;
        writeln!(f, "fields_per_chunk = {}", rules.fields_per_chunk)?;
        take_settings(f, &mut settings, "rules")?;
        for character in &rules.characters {
            entry(f, &mut settings, "characters", (&character.name, character.glyph, &character.about))?;
            writeln!(f, "effects = {}", effects(character.effects))?;
        }
        for crop in &rules.crops {
            entry(f, &mut settings, "crops", (&crop.name, crop.glyph, &crop.about))?;
            writeln!(f, "ripens_after = \"{}s\"", crop.ripens_after_ms.div_ceil(1_000))?;
            writeln!(f, "yields = {}\ntending = {}", crop.yields.0, crop.tending)?;
            let terrains: Vec<String> = crop.grows_on.iter().map(|terrain| quoted(terrain.word())).collect();
            writeln!(f, "grows_on = [{}]", terrains.join(", "))?;
        }
        for building in &rules.buildings {
            entry(f, &mut settings, "buildings", (&building.name, building.glyph, &building.about))?;
            writeln!(f, "effects = {}\ncosts = {}", effects(building.effects), building.costs.0)?;
        }
        while let Some(owner) = settings.first().map(|setting| setting.owner.clone()) {
            match owner.split_once('.') {
                Some((table, _)) => writeln!(f, "\n[[{table}]]")?,
                None => writeln!(f, "\n[{owner}]")?,
            }
            take_settings(f, &mut settings, &owner)?;
        }
        Ok(())
    }
}

fn entry(
    f: &mut fmt::Formatter<'_>,
    settings: &mut Vec<Setting>,
    table: &str,
    (name, glyph, about): (&str, char, &str),
) -> fmt::Result {
    let owner = format!("{table}.{name}");
    let [name, glyph, about] = [name, &glyph.to_string(), about].map(quoted);
    writeln!(f, "\n[[{table}]]\nname = {name}\nglyph = {glyph}\nabout = {about}")?;
    take_settings(f, settings, &owner)
}

/// Writes the settings of `owner`, and removes them from the list.
fn take_settings(f: &mut fmt::Formatter<'_>, settings: &mut Vec<Setting>, owner: &str) -> fmt::Result {
    let mut own = settings.extract_if(.., |setting| setting.owner == owner);
    own.try_for_each(|Setting { key, value, .. }| writeln!(f, "{key} = {value}"))
}

pub(super) fn effects(Effects { harvest, ripening, tending }: Effects) -> String {
    format!("{{ harvest = {harvest}, ripening = {ripening}, tending = {tending} }}")
}

pub(super) fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use crate::{World, WorldSeed};

    #[test]
    fn a_rendered_world_parses_to_the_same_world() {
        let mut world = World::ice_age().without_mechanics();
        world.rules.crops[0].about = r#"A "hardy" crop, isn't it? \ [[crops]]"#.to_owned();
        for seed in [world.seed, WorldSeed(7), WorldSeed::flat(7)] {
            world.seed = seed;
            assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));
        }
    }
}
