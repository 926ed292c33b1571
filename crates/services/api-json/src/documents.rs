//! Documents and their collections.

use crate::{Receipt, schemas};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use world::rules::logic;
use world::shared::DocumentPage;
use world::{CollectionName, DocumentKey, Json};

/// A studio's value. In JSON it appears as it was written. In MessagePack it is its JSON text, so that no number changes its type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JsonValue(pub Json);

impl Serialize for JsonValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return serializer.serialize_str(self.0.as_str());
        }
        serde_json::from_str::<&RawValue>(self.0.as_str()).map_err(ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Json::parse(Box::<RawValue>::deserialize(deserializer)?.get()).map(Self).map_err(de::Error::custom)
    }
}

/// A document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
#[ts(rename = "DocumentState")]
#[schema(as = DocumentState)]
pub struct Document {
    /// Any JSON; `null` after a removal. Over the WebSocket it is the JSON's text.
    #[ts(type = "unknown")]
    #[schema(value_type = Value)]
    value: Option<JsonValue>,
    /// It grows with every write and removal, and is never used again.
    #[ts(type = "number")]
    version: u64,
    /// The players who may read a document under a key, if there are any. Only services see them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[ts(optional, as = "Option<Vec<String>>")]
    #[schema(required = false)]
    readers: Vec<String>,
}

impl From<&world::Document> for Document {
    fn from(document: &world::Document) -> Self {
        let readers = document.readers().iter().map(ToString::to_string).collect();
        Self { value: document.value.clone().map(JsonValue), version: document.version, readers }
    }
}

/// A player's documents by collection; `None` if there are none.
pub fn by_collection(documents: &[world::Document]) -> Option<BTreeMap<String, Document>> {
    let entry = |document: &world::Document| (document.collection.to_string(), document.into());
    (!documents.is_empty()).then(|| documents.iter().map(entry).collect())
}

/// The answer to a read, a write or a removal of a document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct DocumentAnswer {
    #[ts(type = "\"ok\" | \"written\" | \"removed\"")]
    #[schema(schema_with = schemas::document_outcome)]
    outcome: &'static str,
    #[serde(flatten)]
    document: Document,
    receipt: Receipt,
}

impl DocumentAnswer {
    /// The answer to a read; `None` if there is no document.
    pub fn read(read: &client::DocumentRead) -> Option<Self> {
        let receipt = Receipt::ranked(&read.receipt, read.sla.as_ref().and_then(|sla| sla.rank));
        Some(Self { outcome: "ok", document: read.document.as_ref()?.into(), receipt })
    }

    /// The answer to the write of `value`, or to a removal if it is `null`.
    pub fn written(value: Json, reply: &client::ChangeReply) -> Option<Self> {
        let ((_, version), receipt) = (*reply.changed.versions.first()?, reply.receipts.last()?.into());
        let outcome = if value.is_null() { "removed" } else { "written" };
        Some(Self {
            outcome,
            document: Document { value: Some(JsonValue(value)), version, readers: Vec::new() },
            receipt,
        })
    }
}

/// A document under a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct SharedDocument {
    collection: String,
    key: String,
    #[serde(flatten)]
    document: Document,
}

impl SharedDocument {
    /// Without a document, its value is `null` and its version 0.
    pub fn new(collection: CollectionName, key: DocumentKey, document: Option<&world::Document>) -> Self {
        let document = document.map_or(Document { value: None, version: 0, readers: Vec::new() }, Document::from);
        Self { collection: collection.into(), key: key.into(), document }
    }
}

/// A page of a collection on keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct DocumentList {
    /// In no meaningful order. Any page may be short, or empty.
    documents: Vec<SharedDocument>,
    /// The `after` of the next page; `null` on the last one.
    next: Option<String>,
}

impl From<&DocumentPage> for DocumentList {
    fn from(page: &DocumentPage) -> Self {
        let entry = |document: &world::Document| {
            Some(SharedDocument::new(document.collection, document.key()?, Some(document)))
        };
        Self {
            documents: page.documents.iter().filter_map(entry).collect(),
            next: page.next.map(|next| next.to_string()),
        }
    }
}

/// A player's document in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct PlayerDocument {
    collection: String,
    player: String,
    /// The player's name again, so that a program can read both kinds of collections alike.
    key: String,
    #[serde(flatten)]
    document: Document,
}

impl PlayerDocument {
    /// The document of `player`.
    pub fn new(player: world::PlayerName, document: &world::Document) -> Self {
        let player = player.to_string();
        Self { collection: document.collection.into(), key: player.clone(), player, document: document.into() }
    }
}

/// A page of a collection on players.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, TS)]
pub struct PlayerDocumentList {
    /// In no meaningful order. Any page may be short, or empty.
    documents: Vec<PlayerDocument>,
    /// The `after` of the next page; `null` on the last one.
    next: Option<String>,
}

impl From<&client::PlayerList> for PlayerDocumentList {
    fn from(page: &client::PlayerList) -> Self {
        let documents = page.players.iter().filter_map(|(player, it)| Some(PlayerDocument::new(*player, it.as_ref()?)));
        Self { documents: documents.collect(), next: page.next.as_ref().map(ToString::to_string) }
    }
}

/// A document in an export.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct ExportedDocument {
    collection: String,
    /// The field that it is on, as `[x, y]`; `null` if it is on the player.
    #[ts(as = "Option<(u32, u32)>")]
    #[schema(value_type = Option<Vec<u32>>, min_items = 2, max_items = 2)]
    field: Option<[u32; 2]>,
    #[serde(flatten)]
    document: Document,
}

impl From<&world::Document> for ExportedDocument {
    fn from(document: &world::Document) -> Self {
        let field = document.field.map(|field| [field.x(), field.y()]);
        Self { collection: document.collection.to_string(), field, document: document.into() }
    }
}

/// The document that an event is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct EventDocument {
    collection: String,
    /// Only for a document under a key.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    key: Option<String>,
    #[ts(type = "number")]
    version: u64,
    /// Left out after a removal, and above 1,024 bytes. Over the WebSocket it is the JSON's text.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "unknown")]
    #[schema(value_type = Value, required = false)]
    value: Option<JsonValue>,
}

impl From<&world::Document> for EventDocument {
    fn from(document: &world::Document) -> Self {
        let value = document.value.clone().map(JsonValue);
        Self {
            collection: document.collection.to_string(),
            key: document.key().map(String::from),
            version: document.version,
            value,
        }
    }
}

/// One kind of document.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct Collection {
    name: String,
    /// `player`, `field` or `key`.
    on: &'static str,
    /// `public`, `owner`, `readers` or `service`.
    read: &'static str,
    /// `owner` or `service`.
    write: &'static str,
    max_bytes: u32,
    /// Whether a field's document is removed when the field's owner loses the field.
    ends_with_ownership: bool,
}

impl From<&logic::Collection> for Collection {
    fn from(collection: &logic::Collection) -> Self {
        Self {
            name: collection.name.to_string(),
            on: collection.on.word(),
            read: collection.read.word(),
            write: collection.write.word(),
            max_bytes: collection.max_bytes,
            ends_with_ownership: collection.ends_with_ownership,
        }
    }
}
