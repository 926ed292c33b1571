//! The keys of a world file that [add to the web page](crate::rules::page).

use super::theme::label;
use super::{Fault, WorldFile, fault, line};
use crate::change::{MAX_CALL_NAME, is_call_name};
use crate::counters::MAX_MEMBER_BYTES;
use crate::rules::logic::{Access, GameLogic, HolderKind};
use crate::rules::page::{Button, Fact, FieldOwner, MAX_PANEL_ROWS, MAX_PICTURE_NAME, PageRules, picture_type};
use crate::{CollectionName, EntryKind};
use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ButtonRow {
    label: Spanned<String>,
    call: Spanned<String>,
    on: Spanned<Vec<FieldOwner>>,
    needs: Option<Spanned<CollectionName>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct FactRow {
    label: Spanned<String>,
    collection: Spanned<CollectionName>,
    member: Spanned<String>,
    #[serde(default)]
    deadline: bool,
}

impl WorldFile {
    pub(super) fn page(&self, logic: &GameLogic) -> Result<PageRules, Fault> {
        let surplus_button = self.buttons.get(MAX_PANEL_ROWS).map(|row| &row.label);
        if let Some(surplus) = surplus_button.or(self.facts.get(MAX_PANEL_ROWS).map(|row| &row.label)) {
            return Err(fault(surplus, format!("a world has at most {MAX_PANEL_ROWS} buttons, and as many facts")));
        }

        let characters = self.characters.get_ref().iter().map(|row| (EntryKind::Character, &row.picture));
        let crops = self.crops.get_ref().iter().map(|row| (EntryKind::Crop, &row.picture));
        let buildings = self.buildings.get_ref().iter().map(|row| (EntryKind::Building, &row.picture));
        let entries = characters.zip(0..).chain(crops.zip(0..)).chain(buildings.zip(0..));
        let pictures = entries.filter_map(|((kind, file), id)| Some(picture(file.as_ref()?).map(|it| (kind, id, it))));
        Ok(PageRules {
            pictures: pictures.collect::<Result<_, _>>()?,
            buttons: self.buttons.iter().map(|row| row.check(logic)).collect::<Result<_, _>>()?,
            facts: self.facts.iter().map(|row| row.check(logic)).collect::<Result<_, _>>()?,
        })
    }
}

impl ButtonRow {
    fn check(&self, logic: &GameLogic) -> Result<Button, Fault> {
        let call = self.call.get_ref().clone();
        if !is_call_name(&call) {
            let allowed = format!("write 1 to {MAX_CALL_NAME} letters, digits and -_.");
            return Err(fault(&self.call, format!("call = {call:?} is refused: {allowed}")));
        }
        if self.on.get_ref().is_empty() {
            return Err(fault(&self.on, "no field has this button: write 'own', 'other' or 'free' in `on`".to_owned()));
        }

        let needs = self.needs.as_ref().map(|name| readable(name, logic, false)).transpose()?;
        Ok(Button { label: label("label", &self.label)?, call, on: self.on.get_ref().clone(), needs })
    }
}

impl FactRow {
    fn check(&self, logic: &GameLogic) -> Result<Fact, Fault> {
        Ok(Fact {
            label: label("label", &self.label)?,
            collection: readable(&self.collection, logic, true)?,
            member: line("member", &self.member, MAX_MEMBER_BYTES)?,
            is_deadline: self.deadline,
        })
    }
}

/// A collection whose documents the page has: a public one on fields, or one on players that its owner may read.
fn readable(
    name: &Spanned<CollectionName>,
    logic: &GameLogic,
    may_be_on_players: bool,
) -> Result<CollectionName, Fault> {
    let collection = *name.get_ref();
    let problem = match logic.collection(collection).map(|it| (it.on, it.read)) {
        Some((HolderKind::Field, Access::Public)) => return Ok(collection),
        Some((HolderKind::Player, Access::Public | Access::Owner)) if may_be_on_players => return Ok(collection),
        Some(_) if may_be_on_players => "must be public and on fields, or on players who may read it",
        Some(_) => "must be public and on fields",
        None => "is not among the [[collections]]",
    };
    Err(fault(name, format!("the collection '{collection}' {problem}")))
}

fn picture(file: &Spanned<String>) -> Result<String, Fault> {
    let name = file.get_ref();
    picture_type(name).map(|_| name.clone()).ok_or_else(|| {
        let allowed = format!("at most {MAX_PICTURE_NAME} letters, digits, - and _, ending in .svg, .png or .webp");
        fault(file, format!("picture = {name:?} is refused: write a file's name without its folder, in {allowed}"))
    })
}
