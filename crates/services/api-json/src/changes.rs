//! Changes as services and game servers write them, and their answers.

use crate::documents::JsonValue;
use crate::{Receipt, schemas};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use world::{Acorns, Edit, FieldPart, Json};

/// The edits of one holder's documents, by collection.
pub type Edits = BTreeMap<String, DocumentEdit>;

/// Conditions and effects on one player and at most one field. They take effect together, or not at all.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Change {
    /// The acorns to remove from the wallet.
    pub charge: u64,
    /// The acorns to add.
    pub grant: u64,
    /// The player's documents.
    pub documents: Edits,
    /// The part about a field.
    pub field: Option<FieldEdit>,
}

/// A condition on a document, a write of it, or both.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DocumentEdit {
    /// The version that the document must have; 0 if it must not exist.
    pub version: Option<u64>,
    /// The new value; `null` removes the document. In a change, leave it out to state only the condition.
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Value, required = false)]
    pub value: Option<JsonValue>,
}

/// The part of a change that concerns a field.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FieldEdit {
    #[schema(maximum = 999_999)]
    x: u32,
    #[schema(maximum = 999_999)]
    y: u32,
    /// The player who must own the field.
    owner: Option<String>,
    /// The version that the field itself must have.
    #[schema(maximum = 4_294_967_295_u32)]
    version: Option<u32>,
    /// The field's documents, by collection.
    #[serde(default)]
    documents: BTreeMap<String, DocumentEdit>,
}

/// Tells `null` from a member that is left out.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<JsonValue>, D::Error> {
    JsonValue::deserialize(deserializer).map(Some)
}

impl TryFrom<Change> for world::Change {
    type Error = Box<dyn std::error::Error + Send + Sync>;

    fn try_from(Change { charge, grant, documents, field }: Change) -> Result<Self, Self::Error> {
        let mut change = Self::default();
        (change.charge, change.grant, change.documents) = (Acorns(charge), Acorns(grant), edits(documents)?);

        if let Some(FieldEdit { x, y, owner, version, documents }) = field {
            let mut part = FieldPart::new(world::FieldId::new(x, y)?, edits(documents)?);
            (part.owner, part.version) = (owner.map(|name| name.parse()).transpose()?, version);
            change.field = Some(part);
        }
        Ok(change)
    }
}

fn edits(by_collection: Edits) -> Result<Vec<Edit>, world::document::NotACollectionName> {
    let edit = |(name, DocumentEdit { version, value }): (String, DocumentEdit)| {
        let collection = name.parse()?;
        Ok(value.map_or(Edit::keep(collection), |JsonValue(value)| Edit::write(collection, value)).expecting(version))
    };
    by_collection.into_iter().map(edit).collect()
}

/// A change or a call that has taken effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct ChangeAnswer {
    #[ts(type = "\"changed\" | \"called\"")]
    #[schema(schema_with = schemas::change_outcome)]
    outcome: &'static str,
    /// Only after a service's change: whether an earlier request with this key had done it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    repeated: Option<bool>,
    /// Only after a call: what the game server has answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "unknown")]
    #[schema(value_type = Value, required = false)]
    result: Option<JsonValue>,
    /// The wallet right afterwards; `null` if the account was deleted meanwhile.
    player: Option<ChangedWallet>,
    /// The new version of each document that was written or removed, by collection.
    #[ts(type = "Record<string, number>")]
    versions: BTreeMap<String, u64>,
    receipt: Receipt,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct ChangedWallet {
    name: String,
    #[ts(type = "number")]
    acorns: u64,
}

impl ChangeAnswer {
    /// The answer to a service's change.
    pub fn changed(reply: &client::ChangeReply) -> Option<Self> {
        let world::Changed { wallet, versions, .. } = &reply.changed;
        Some(Self {
            outcome: "changed",
            repeated: Some(reply.repeated),
            result: None,
            player: wallet.map(|wallet| ChangedWallet { name: wallet.name.to_string(), acorns: wallet.acorns.0 }),
            versions: versions.iter().map(|(collection, version)| (collection.to_string(), *version)).collect(),
            receipt: reply.receipts.first()?.into(),
        })
    }

    /// The answer to a call.
    pub fn called(reply: &client::ChangeReply) -> Option<Self> {
        let result = Some(JsonValue(reply.changed.result.clone().unwrap_or_else(Json::null)));
        Some(Self { outcome: "called", repeated: None, result, ..Self::changed(reply)? })
    }
}
