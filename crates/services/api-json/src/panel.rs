//! The buttons and facts that a world adds to a field's panel on the web page.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use world::rules::page;

/// A button that makes a call. Its arguments are the selected field, as `{x, y}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct PanelButton {
    label: String,
    call: String,
    /// The fields that have it: `own`, `other` or `free`.
    on: Vec<&'static str>,
    /// The collection in which the field must have a document.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    needs: Option<String>,
}

/// A member of a document on the selected field, or on the player.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct PanelFact {
    label: String,
    collection: String,
    member: String,
    /// Whether the value is a time in milliseconds, which the page counts down to.
    deadline: bool,
}

impl From<&page::Button> for PanelButton {
    fn from(button: &page::Button) -> Self {
        Self {
            label: button.label.clone(),
            call: button.call.clone(),
            on: button.on.iter().map(|on| on.word()).collect(),
            needs: button.needs.map(String::from),
        }
    }
}

impl From<&page::Fact> for PanelFact {
    fn from(fact: &page::Fact) -> Self {
        Self {
            label: fact.label.clone(),
            collection: fact.collection.into(),
            member: fact.member.clone(),
            deadline: fact.is_deadline,
        }
    }
}
