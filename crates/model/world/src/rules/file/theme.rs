//! The table `[theme]` of a world file.

use super::{Fault, MAX_ABOUT, fault, line};
use crate::Terrain;
use crate::rules::mechanics::{TerrainLook, Theme};
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

/// The longest title, name of a terrain or name of the currency, in bytes.
const MAX_LABEL: usize = 60;
const MAX_HINTS: usize = 16;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ThemeTable {
    title: Option<Spanned<String>>,
    currency: Option<Currency>,
    #[serde(default)]
    hints: Vec<Spanned<String>>,
    #[serde(default)]
    terrains: BTreeMap<Terrain, Look>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Currency {
    one: Spanned<String>,
    many: Spanned<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Look {
    name: Option<Spanned<String>>,
    #[serde(alias = "color")]
    colour: Option<Spanned<String>>,
}

impl ThemeTable {
    pub(super) fn check(&self) -> Result<Theme, Fault> {
        if let Some(surplus) = self.hints.get(MAX_HINTS) {
            return Err(fault(
                surplus,
                format!("there are {} hints: at most {MAX_HINTS} are allowed", self.hints.len()),
            ));
        }
        let currency = |it: &Currency| Ok((label("currency.one", &it.one)?, label("currency.many", &it.many)?));
        let look = |(terrain, look): (&Terrain, &Look)| {
            let name = look.name.as_ref().map(|name| label("name", name)).transpose()?;
            Ok((*terrain, TerrainLook { name, colour: look.colour.as_ref().map(colour).transpose()? }))
        };
        Ok(Theme {
            title: self.title.as_ref().map(|title| label("title", title)).transpose()?,
            currency: self.currency.as_ref().map(currency).transpose()?,
            hints: self.hints.iter().map(|hint| line("a hint", hint, MAX_ABOUT)).collect::<Result<_, _>>()?,
            terrains: self.terrains.iter().map(look).collect::<Result<_, _>>()?,
        })
    }
}

pub(super) fn label(what: &str, spanned: &Spanned<String>) -> Result<String, Fault> {
    if spanned.get_ref().trim().is_empty() {
        return Err(fault(spanned, format!("{what} is empty: write a name, or leave the key out")));
    }
    line(what, spanned, MAX_LABEL)
}

/// A colour as `#rrggbb`. The short form of CSS is expanded.
fn colour(spanned: &Spanned<String>) -> Result<String, Fault> {
    let text = spanned.get_ref().trim().to_ascii_lowercase();
    match text.strip_prefix('#').filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit())) {
        Some(digits) if digits.len() == 6 => Ok(text),
        Some(digits) if digits.len() == 3 => {
            Ok(std::iter::once('#').chain(digits.chars().flat_map(|it| [it, it])).collect())
        }
        _ => Err(fault(spanned, format!("colour = {:?} is refused: write it like \"#c1440e\"", spanned.get_ref()))),
    }
}
