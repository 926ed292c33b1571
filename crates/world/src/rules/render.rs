//! Writes a world as a world file. A restored cluster needs one, and an archive holds only the seed and the rule book.

use super::{Effects, World};
use crate::Landscape;
use std::fmt::{self, Display};
use toml::Value;

/// The world as a file that [`World::parse`] reads.
impl Display for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (rules, seed) = (&self.rules, self.seed.0);
        writeln!(f, "name = {}", quoted(&self.name))?;
        match self.seed.landscape() {
            Landscape::Hills => writeln!(f, "seed = {seed}\nlandscape = \"hills\"")?,
            Landscape::Continents => writeln!(f, "seed = {}\nlandscape = \"continents\"", seed & u64::from(u32::MAX))?,
        }
        writeln!(f, "\n[rules]\nname = {}\nversion = {}", quoted(&rules.name), rules.version)?;
        writeln!(f, "starting_acorns = {}\nmax_price = {}", rules.starting_acorns.0, rules.max_price.0)?;
        writeln!(f, "fields_per_chunk = {}", rules.fields_per_chunk)?;
        for character in &rules.characters {
            entry(f, "characters", (&character.name, character.glyph, &character.about))?;
            effects(f, character.effects)?;
        }
        for crop in &rules.crops {
            entry(f, "crops", (&crop.name, crop.glyph, &crop.about))?;
            writeln!(f, "ripens_after = \"{}s\"", crop.ripens_after_ms.div_ceil(1_000))?;
            writeln!(f, "yields = {}\ntending = {}", crop.yields.0, crop.tending)?;
            let terrains: Vec<String> = crop.grows_on.iter().map(|terrain| quoted(terrain.word())).collect();
            writeln!(f, "grows_on = [{}]", terrains.join(", "))?;
        }
        for building in &rules.buildings {
            entry(f, "buildings", (&building.name, building.glyph, &building.about))?;
            effects(f, building.effects)?;
            writeln!(f, "costs = {}", building.costs.0)?;
        }
        Ok(())
    }
}

fn entry(f: &mut fmt::Formatter<'_>, table: &str, (name, glyph, about): (&str, char, &str)) -> fmt::Result {
    let [name, glyph, about] = [name, &glyph.to_string(), about].map(quoted);
    writeln!(f, "\n[[{table}]]\nname = {name}\nglyph = {glyph}\nabout = {about}")
}

fn effects(f: &mut fmt::Formatter<'_>, Effects { harvest, ripening, tending }: Effects) -> fmt::Result {
    writeln!(f, "effects = {{ harvest = {harvest}, ripening = {ripening}, tending = {tending} }}")
}

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

#[cfg(test)]
mod tests {
    use crate::{World, WorldSeed};

    #[test]
    fn a_rendered_world_parses_to_the_same_world() {
        let mut world = World::ice_age();
        world.rules.crops[0].about = r#"A "hardy" crop, isn't it? \ [[crops]]"#.to_owned();
        for seed in [world.seed, WorldSeed(7)] {
            world.seed = seed;
            assert_eq!(World::parse("rendered", &world.to_string()).as_ref(), Ok(&world));
        }
    }
}
