//! Changes as services and game servers write them, and their answers.

use crate::documents::JsonValue;
use crate::{Receipt, TimerEdit, schemas};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use world::{Acorns, Boost, CollectionName, Edit, FieldPart, Handover, Json};

/// The edits of one holder's documents, by collection.
pub type Edits = BTreeMap<String, DocumentEdit>;

/// Conditions and effects on one player and at most one other holder. They take effect together, or not at all.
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
    /// The part about a key.
    pub shared: Option<SharedEdit>,
    /// The part about another player.
    pub other: Option<OtherEdit>,
    /// The player's timers, by name.
    pub timers: BTreeMap<String, TimerEdit>,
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
    /// Only under a key: the exact names of the players who may read the document. Leave it out to keep them.
    #[schema(max_items = 256)]
    pub readers: Option<Vec<String>>,
    /// Only in a change, in place of `value`: what to add to integer members. A missing member or document counts as 0.
    pub add: Option<BTreeMap<String, i64>>,
}

/// The part of a change that concerns a key, in place of a field.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SharedEdit {
    #[schema(min_length = 1, max_length = 64, example = "elks")]
    key: String,
    /// The key's documents, by collection.
    #[serde(default)]
    documents: BTreeMap<String, DocumentEdit>,
}

/// The part of a change that concerns another player, in place of a field.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OtherEdit {
    /// The exact name.
    #[schema(min_length = 1, max_length = 32, example = "sid")]
    player: String,
    /// The acorns that this player gets from the wallet of the change's player.
    #[schema(maximum = 1_000_000_000)]
    pay: Option<u64>,
    /// That player's documents, by collection.
    #[serde(default)]
    documents: BTreeMap<String, DocumentEdit>,
}

/// What a growing crop gains, within the world's `[boosts]`.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
struct CropBoost {
    /// It ripens sooner by this percentage of its `ripens_after`.
    #[schema(maximum = 100)]
    ripening: u16,
    /// Its harvest brings this many percent more.
    #[schema(maximum = 1_000)]
    harvest: u16,
}

/// Why JSON is no change.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the causes describe themselves")]
pub enum MalformedChange {
    #[error(transparent)]
    Collection(#[from] world::document::NotACollectionName),
    #[error(transparent)]
    Field(#[from] world::grid::GridError),
    #[error(transparent)]
    Key(#[from] world::shared::NotADocumentKey),
    #[error(transparent)]
    Name(#[from] world::name::NameError),
    #[error("a change has at most one of `field`, `shared` and `other`")]
    Parts,
    #[error(transparent)]
    Timer(#[from] world::timer::NotATimerName),
    #[error("the timer '{0}' needs exactly one of `in_ms`, `at_ms` and `cancel`")]
    Schedule(world::TimerName),
    #[error("a field gets at most one of `give_to` and `release`")]
    Handover,
}

/// The part of a change that concerns a field.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct FieldEdit {
    #[schema(maximum = 999_999)]
    x: u32,
    #[schema(maximum = 999_999)]
    y: u32,
    /// The player who must own the field. `null` states no condition.
    owner: Option<String>,
    /// Whether nobody may own the field.
    free: Option<bool>,
    /// The version that the field itself must have.
    #[schema(maximum = 4_294_967_295_u32)]
    version: Option<u32>,
    #[serde(default)]
    boost: CropBoost,
    /// The exact name of the player who gets the field, with its crop and its buildings.
    give_to: Option<String>,
    /// Frees the field, with all that is on it.
    release: Option<bool>,
    /// The field's documents, by collection.
    #[serde(default)]
    documents: BTreeMap<String, DocumentEdit>,
}

/// Tells `null` from a member that is left out.
fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<JsonValue>, D::Error> {
    JsonValue::deserialize(deserializer).map(Some)
}

impl TryFrom<Change> for world::Change {
    type Error = MalformedChange;

    fn try_from(
        Change { charge, grant, documents, field, shared, other, timers }: Change,
    ) -> Result<Self, MalformedChange> {
        let mut change = Self::default();
        change.charge = Acorns(charge);
        change.grant = Acorns(grant);
        change.documents = edits(documents)?;
        change.field = field.map(FieldEdit::into_part).transpose()?;
        change.timers = timers.into_iter().map(|(name, edit)| edit.into_edit(&name)).collect::<Result<_, _>>()?;

        match (&change.field, shared, other) {
            (_, None, None) => Ok(change),
            (None, Some(SharedEdit { key, documents }), None) => Ok(change.with_key(key.parse()?, edits(documents)?)),
            (None, None, Some(OtherEdit { player, pay, documents })) => {
                Ok(change.paying(player.parse()?, Acorns(pay.unwrap_or(0)), edits(documents)?))
            }
            _ => Err(MalformedChange::Parts),
        }
    }
}

impl FieldEdit {
    fn into_part(self) -> Result<FieldPart, MalformedChange> {
        let mut part = FieldPart::new(world::FieldId::new(self.x, self.y)?, edits(self.documents)?);
        part.owner = self.owner.map(|name| name.parse()).transpose()?;
        part.free = self.free.unwrap_or(false);
        part.version = self.version;
        part.boost = Boost { ripening: self.boost.ripening, harvest: self.boost.harvest };
        part.handover = match (self.give_to, self.release.unwrap_or(false)) {
            (None, false) => None,
            (None, true) => Some(Handover::Release),
            (Some(name), false) => Some(Handover::GiveTo(name.parse()?)),
            (Some(_), true) => return Err(MalformedChange::Handover),
        };
        Ok(part)
    }
}

impl DocumentEdit {
    /// The edit of the document in `collection`.
    pub fn into_edit(self, collection: CollectionName) -> Result<Edit, MalformedChange> {
        let mut edit = Edit::keep(collection).expecting(self.version);
        edit.value = self.value.map(|JsonValue(value)| value);
        edit.readers = self.readers.map(|names| names.iter().map(|name| name.parse()).collect()).transpose()?;
        edit.add = self.add.unwrap_or_default();
        Ok(edit)
    }
}

fn edits(by_collection: Edits) -> Result<Vec<Edit>, MalformedChange> {
    by_collection.into_iter().map(|(name, edit)| edit.into_edit(name.parse()?)).collect()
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
    /// The new version of each document that was written or removed, by collection; not those of another player.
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
