//! Changes: conditions and effects on one player and at most one field, which take effect together or not at all.
//!
//! | who sends it | as | why a retry takes effect once |
//! |---|---|---|
//! | the documents' owner | [`Command::Edit`](crate::Command::Edit) | the request table |
//! | a gateway, for the game server that has answered a call | [`Command::Call`](crate::Command::Call) | the request table |
//! | a service | `actions::Action::Change` | the journal |

use crate::json::InvalidJson;
use crate::rules::logic::{MAX_COLLECTIONS, MAX_FIELD_BYTES, MAX_PLAYER_BYTES};
use crate::{Acorns, CollectionName, FieldId, Holder, Json, PlayerName, PlayerView};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The most acorns in one grant or charge. It keeps the world's totals from overflowing for millennia.
pub const MAX_AMOUNT: Acorns = Acorns(1_000_000_000);
/// The largest result of a call. The request table keeps it for ten minutes.
pub const MAX_RESULT_BYTES: usize = 4_096;

/// Conditions and effects on one player and at most one field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
#[serde(rename = "DocumentChange")] // The list of formats has a `Change` already.
pub struct Change {
    /// The acorns to remove from the player's wallet, which must have them.
    pub charge: Acorns,
    /// The acorns to add.
    pub grant: Acorns,
    /// The player's documents.
    pub documents: Vec<Edit>,
    /// The part about a field.
    pub field: Option<FieldPart>,
}

/// The part of a [`Change`] that concerns a field.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FieldPart {
    /// Which field.
    pub field: FieldId,
    /// The player who must own the field.
    pub owner: Option<PlayerName>,
    /// The [version](crate::FieldView::version) that the field must have.
    pub version: Option<u32>,
    /// The field's documents.
    pub documents: Vec<Edit>,
}

/// A condition on one document, a write of it, or both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Edit {
    /// The document's collection.
    pub collection: CollectionName,
    /// The version that the document must have; 0 if it must not exist.
    pub expects: Option<u64>,
    /// The new value, where `null` removes the document; `None` leaves the document as it is.
    pub value: Option<Json>,
}

/// What the game server has answered to a call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallAnswer {
    /// The result for the caller, which holds only if the change takes effect.
    Done(Option<Json>, Change),
    /// The server has refused the call.
    Refused,
    /// No valid answer came. This never enters a log: it only fetches the outcome of an earlier attempt.
    Missing,
}

/// What a change has done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Changed {
    /// The result of a call.
    pub result: Option<Json>,
    /// The wallet afterwards, unless the change concerned only a field.
    pub wallet: Option<PlayerView>,
    /// The new version of each document that was written or removed.
    pub versions: Vec<(CollectionName, u64)>,
}

/// Why a change is invalid in any world.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum InvalidChange {
    /// The charge or the grant is out of range.
    #[error("{0} acorns: a change charges or grants at most {MAX_AMOUNT}")]
    Amount(Acorns),
    /// It names a collection twice, or more than a world can have.
    #[error("a change names at most {MAX_COLLECTIONS} collections, each once")]
    Collections,
    /// Values are larger than any world allows.
    #[error("{what} may have at most {max} bytes, not {bytes}")]
    TooLarge {
        /// Which values.
        what: &'static str,
        /// Their size.
        bytes: usize,
        /// The limit.
        max: usize,
    },
    /// A value is malformed.
    #[error(transparent)]
    Json(#[from] InvalidJson),
    /// A player's own change has acorns.
    #[error("a player's own change cannot charge or grant acorns")]
    OwnAcorns,
    /// A change without a player has more than a field.
    #[error("a change without a player concerns one field, and nothing else")]
    NoPlayer,
}

impl Edit {
    /// Writes `value`, or removes the document if it is `null`.
    pub fn write(collection: CollectionName, value: Json) -> Self {
        Self { value: Some(value), ..Self::keep(collection) }
    }

    /// Removes the document.
    pub fn remove(collection: CollectionName) -> Self {
        Self::write(collection, Json::null())
    }

    /// Leaves the document as it is. With [`Edit::expecting`], this is a condition.
    pub fn keep(collection: CollectionName) -> Self {
        Self { collection, expects: None, value: None }
    }

    /// Only if the document has this version; 0 if it must not exist.
    #[must_use]
    pub fn expecting(self, version: impl Into<Option<u64>>) -> Self {
        Self { expects: version.into(), ..self }
    }

    /// The value that the edit stores, if any.
    #[doc(hidden)]
    pub fn stored(&self) -> Option<&Json> {
        self.value.as_ref().filter(|value| !value.is_null())
    }
}

impl FieldPart {
    /// Edits the documents of `field`, whoever owns it.
    pub fn new(field: FieldId, documents: Vec<Edit>) -> Self {
        Self { field, owner: None, version: None, documents }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents)
    }
}

impl Change {
    /// The change of a single document.
    pub fn of(holder: Holder, edit: Edit) -> Self {
        match holder {
            Holder::Player(_) => Self { documents: vec![edit], ..Self::default() },
            Holder::Field(field) => Self { field: Some(FieldPart::new(field, vec![edit])), ..Self::default() },
        }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents) + self.field.as_ref().map_or(0, FieldPart::bytes)
    }

    /// Checks the limits that hold in any world.
    pub fn check(&self) -> Result<(), InvalidChange> {
        if let Some(amount) = [self.charge, self.grant].into_iter().find(|amount| *amount > MAX_AMOUNT) {
            return Err(InvalidChange::Amount(amount));
        }

        let names: BTreeSet<CollectionName> = self.edits().map(|edit| edit.collection).collect();
        if names.len() != self.edits().count() || names.len() > MAX_COLLECTIONS {
            return Err(InvalidChange::Collections);
        }

        fits("a player's documents", bytes(&self.documents), MAX_PLAYER_BYTES)?;
        fits("a field's documents", self.field.as_ref().map_or(0, FieldPart::bytes), MAX_FIELD_BYTES)?;
        Ok(self.edits().filter_map(Edit::stored).try_for_each(Json::check)?)
    }

    /// Like [`Change::check`], for the change of an owner.
    pub(crate) fn check_own(&self) -> Result<(), InvalidChange> {
        if self.has_acorns() { Err(InvalidChange::OwnAcorns) } else { self.check() }
    }

    /// The field's part, if the change has no other.
    #[doc(hidden)]
    pub fn only_field(&self) -> Option<&FieldPart> {
        self.field.as_ref().filter(|_| self.documents.is_empty() && !self.has_acorns())
    }

    /// The edits of both parts.
    #[doc(hidden)]
    pub fn edits(&self) -> impl Iterator<Item = &Edit> {
        self.documents.iter().chain(self.field.iter().flat_map(|part| &part.documents))
    }

    /// The change with a digest in place of each value. The journal outlives the documents, and must not keep their text.
    #[doc(hidden)]
    #[must_use]
    pub fn digested(&self) -> Self {
        self.with_values(Json::digest)
    }

    /// The change with the same placeholder for each value. A reader could guess a short value from its digest.
    #[doc(hidden)]
    #[must_use]
    pub fn masked(&self) -> Self {
        self.with_values(|_| Json::placeholder())
    }

    fn with_values(&self, replacement: impl Fn(&Json) -> Json) -> Self {
        let mut change = self.clone();
        let of_field = change.field.iter_mut().flat_map(|part| &mut part.documents);
        for value in change.documents.iter_mut().chain(of_field).filter_map(|edit| edit.value.as_mut()) {
            if !value.is_null() {
                *value = replacement(value);
            }
        }
        change
    }

    /// The effects, for the audit log.
    #[doc(hidden)]
    pub fn describe(&self) -> String {
        let acorns = [("charges", self.charge), ("grants", self.grant)].into_iter();
        let acorns = acorns.filter(|(_, amount)| *amount > Acorns::ZERO);
        let edits = self.edits().filter_map(|edit| {
            let verb = if edit.value.as_ref()?.is_null() { "removes" } else { "writes" };
            Some(format!("{verb} {}", edit.collection))
        });

        let field = self.field.as_ref().map(|part| format!("at {}", part.field));
        let effects = acorns.map(|(verb, amount)| format!("{verb} {amount} acorns")).chain(edits).chain(field);
        effects.collect::<Vec<_>>().join(", ")
    }

    fn has_acorns(&self) -> bool {
        self.charge > Acorns::ZERO || self.grant > Acorns::ZERO
    }
}

impl CallAnswer {
    /// The size of its values.
    pub fn bytes(&self) -> usize {
        let Self::Done(result, change) = self else { return 0 };
        result.as_ref().map_or(0, Json::bytes) + change.bytes()
    }

    /// Checks the limits that hold in any world.
    pub fn check(&self) -> Result<(), InvalidChange> {
        let Self::Done(result, change) = self else { return Ok(()) };
        if let Some(result) = result {
            fits("a call's result", result.bytes(), MAX_RESULT_BYTES)?;
            result.check()?;
        }
        change.check()
    }
}

impl Changed {
    /// The new version of the document in this collection, if the change has written or removed it.
    pub fn version(&self, collection: CollectionName) -> Option<u64> {
        self.versions.iter().find(|(name, _)| *name == collection).map(|(_, version)| *version)
    }
}

fn bytes(edits: &[Edit]) -> usize {
    edits.iter().filter_map(Edit::stored).map(Json::bytes).sum()
}

fn fits(what: &'static str, bytes: usize, max: usize) -> Result<(), InvalidChange> {
    if bytes <= max { Ok(()) } else { Err(InvalidChange::TooLarge { what, bytes, max }) }
}
