//! Changes: conditions and effects on one player and at most one other holder, which take effect together or not at all.
//!
//! | who sends it | as | why a retry takes effect once |
//! |---|---|---|
//! | the documents' owner | [`Command::Edit`](crate::Command::Edit) | the request table |
//! | a gateway, for the game server that has answered a call | [`Command::Call`](crate::Command::Call) | the request table |
//! | a service | `actions::Action::Change` | the journal |

use crate::json::InvalidJson;
use crate::rules::logic::{MAX_COLLECTIONS, MAX_FIELD_BYTES, MAX_PLAYER_BYTES};
use crate::shared::MAX_READERS;
use crate::{Acorns, CollectionName, FieldId, Holder, Json, PlayerName, PlayerView};
use crate::{Boost, DocumentKey, FeatureLevel};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The most acorns in one grant or charge. It keeps the world's totals from overflowing for millennia.
pub const MAX_AMOUNT: Acorns = Acorns(1_000_000_000);
/// The largest result of a call. The request table keeps it for ten minutes.
pub const MAX_RESULT_BYTES: usize = 4_096;

/// Conditions and effects on one player and at most one other holder.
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
    /// The part about a key or another player, in place of a field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<Box<OtherPart>>,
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
    /// What the field's crop gains.
    #[serde(default, skip_serializing_if = "Boost::is_empty")]
    pub boost: Boost,
}

/// The part of a [`Change`] that concerns a key, or another player.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OtherPart {
    /// The key or the player.
    pub holder: Holder,
    /// Its documents.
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
    /// Replaces the readers of a shared document; `None` keeps them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub readers: Option<Vec<PlayerName>>,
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
    /// Like [`CallAnswer::Done`], but a conflict is logged as [`Retry`](crate::Rejection::Retry), and a gateway then asks the server again.
    Attempt(Option<Json>, Change),
}

/// What a change has done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Changed {
    /// The result of a call.
    pub result: Option<Json>,
    /// The wallet afterwards, unless the change concerned only a field.
    pub wallet: Option<PlayerView>,
    /// The new version of each document that was written or removed, except those of another player.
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
    /// A change without a player has more than a field or a key.
    #[error("a change without a player concerns one field or one key, and nothing else")]
    NoPlayer,
    /// It has two parts beside its player's.
    #[error("beside its player, a change concerns at most one field, one key or one other player")]
    Parts,
    /// It names too many readers, or readers for a document that is not shared.
    #[error("only a document under a key has readers, and at most {MAX_READERS}")]
    Readers,
    /// A player's own change has what only a service may do.
    #[error("only services and calls change keys, other players and crops")]
    NotOwn,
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
        Self { collection, expects: None, value: None, readers: None }
    }

    /// Only if the document has this version; 0 if it must not exist.
    #[must_use]
    pub fn expecting(self, version: impl Into<Option<u64>>) -> Self {
        Self { expects: version.into(), ..self }
    }

    /// Lets these players, and no others, read a shared document.
    #[must_use]
    pub fn readable_by(self, readers: impl IntoIterator<Item = PlayerName>) -> Self {
        Self { readers: Some(readers.into_iter().collect()), ..self }
    }

    /// Whether it is more than a condition.
    #[doc(hidden)]
    pub fn is_write(&self) -> bool {
        self.value.is_some() || self.readers.is_some()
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
        Self { field, owner: None, version: None, documents, boost: Boost::default() }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents)
    }
}

impl OtherPart {
    /// The size of its values and its lists of readers.
    pub fn bytes(&self) -> usize {
        let readers = self.documents.iter().filter_map(|edit| edit.readers.as_deref());
        bytes(&self.documents) + readers.map(size_of_val).sum::<usize>()
    }
}

impl Change {
    /// The change of a single document.
    pub fn on(holder: impl Into<Holder>, edit: Edit) -> Self {
        match holder.into() {
            Holder::Player(_) => Self { documents: vec![edit], ..Self::default() },
            Holder::Field(field) => Self { field: Some(FieldPart::new(field, vec![edit])), ..Self::default() },
            Holder::Key(key) => Self::default().with_key(key, vec![edit]),
        }
    }

    /// Also edits the documents under `key`.
    #[must_use]
    pub fn with_key(self, key: DocumentKey, documents: Vec<Edit>) -> Self {
        Self { other: Some(Box::new(OtherPart { holder: key.into(), documents })), ..self }
    }

    /// Also edits the documents of another player.
    #[must_use]
    pub fn with_player(self, other: PlayerName, documents: Vec<Edit>) -> Self {
        Self { other: Some(Box::new(OtherPart { holder: other.into(), documents })), ..self }
    }

    /// The feature level that the change needs.
    #[doc(hidden)]
    pub fn since(&self) -> FeatureLevel {
        if self.is_for_services() { FeatureLevel::FIFTH } else { FeatureLevel::FOURTH }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents)
            + self.field.as_ref().map_or(0, FieldPart::bytes)
            + self.other.as_deref().map_or(0, OtherPart::bytes)
    }

    /// Checks the limits that hold in any world.
    pub fn check(&self) -> Result<(), InvalidChange> {
        if let Some(amount) = [self.charge, self.grant].into_iter().find(|amount| *amount > MAX_AMOUNT) {
            return Err(InvalidChange::Amount(amount));
        }

        if self.other.as_ref().is_some_and(|part| self.field.is_some() || part.holder.field().is_some()) {
            return Err(InvalidChange::Parts);
        }

        let of_field = self.field.iter().flat_map(|part| &part.documents);
        check_edits(self.documents.iter().chain(of_field), None)?;
        if let Some(part) = &self.other {
            check_edits(part.documents.iter(), part.holder.key())?;
            fits("the documents of a key or a player", bytes(&part.documents), MAX_PLAYER_BYTES)?;
        }

        fits("a player's documents", bytes(&self.documents), MAX_PLAYER_BYTES)?;
        fits("a field's documents", self.field.as_ref().map_or(0, FieldPart::bytes), MAX_FIELD_BYTES)?;
        Ok(self.edits().filter_map(Edit::stored).try_for_each(Json::check)?)
    }

    /// Like [`Change::check`], for the change of an owner.
    pub(crate) fn check_own(&self) -> Result<(), InvalidChange> {
        if self.has_acorns() {
            return Err(InvalidChange::OwnAcorns);
        }
        if self.is_for_services() { Err(InvalidChange::NotOwn) } else { self.check() }
    }

    /// The field's part, if the change has no other.
    #[doc(hidden)]
    pub fn only_field(&self) -> Option<&FieldPart> {
        self.field.as_ref().filter(|_| self.documents.is_empty() && !self.has_acorns())
    }

    /// The key's part, if the change has no other.
    #[doc(hidden)]
    pub fn only_key(&self) -> Option<&OtherPart> {
        self.other
            .as_deref()
            .filter(|part| part.holder.key().is_some() && self.documents.is_empty() && !self.has_acorns())
    }

    /// The holder of the part that is not the player's.
    #[doc(hidden)]
    pub fn second_holder(&self) -> Option<Holder> {
        self.field.as_ref().map(|part| part.field.into()).or(self.other.as_ref().map(|part| part.holder))
    }

    /// The edits of both parts.
    #[doc(hidden)]
    pub fn edits(&self) -> impl Iterator<Item = &Edit> {
        let of_other = self.other.iter().flat_map(|part| &part.documents);
        self.documents.iter().chain(self.field.iter().flat_map(|part| &part.documents)).chain(of_other)
    }

    /// The change with a digest in place of each value and each list of readers. The journal outlives the documents, and must not keep their text.
    #[doc(hidden)]
    #[must_use]
    pub fn digested(&self) -> Self {
        self.with_content(Json::digest, digest_of_readers)
    }

    /// The change with the same placeholder for each value. A reader could guess a short value from its digest.
    #[doc(hidden)]
    #[must_use]
    pub fn masked(&self) -> Self {
        self.with_content(|_| Json::placeholder(), |_| Vec::new())
    }

    fn with_content(&self, value: fn(&Json) -> Json, readers: fn(&[PlayerName]) -> Vec<PlayerName>) -> Self {
        let mut change = self.clone();
        let of_field = change.field.iter_mut().flat_map(|part| &mut part.documents);
        let of_other = change.other.iter_mut().flat_map(|part| &mut part.documents);
        for edit in change.documents.iter_mut().chain(of_field).chain(of_other) {
            if let Some(stored) = edit.stored() {
                edit.value = Some(value(stored));
            }
            edit.readers = edit.readers.as_deref().map(readers);
        }
        change
    }

    /// The effects, for the audit log.
    #[doc(hidden)]
    pub fn describe(&self) -> String {
        let acorns = [("charges", self.charge), ("grants", self.grant)].into_iter();
        let acorns = acorns.filter(|(_, amount)| *amount > Acorns::ZERO);
        let edits = self.edits().filter(|edit| edit.is_write()).map(|edit| {
            let verb = if edit.value.as_ref().is_some_and(Json::is_null) { "removes" } else { "writes" };
            format!("{verb} {}", edit.collection)
        });

        let boost = self.has_boost().then(|| "boosts the crop".to_owned());
        let second = self.second_holder().map(|holder| match holder {
            Holder::Field(field) => format!("at {field}"),
            Holder::Key(key) => format!("under {key:?}"),
            Holder::Player(other) => format!("with {other}"),
        });
        let effects =
            acorns.map(|(verb, amount)| format!("{verb} {amount} acorns")).chain(edits).chain(boost).chain(second);
        effects.collect::<Vec<_>>().join(", ")
    }

    fn is_for_services(&self) -> bool {
        self.other.is_some() || self.has_boost()
    }

    fn has_boost(&self) -> bool {
        self.field.as_ref().is_some_and(|part| !part.boost.is_empty())
    }

    fn has_acorns(&self) -> bool {
        self.charge > Acorns::ZERO || self.grant > Acorns::ZERO
    }
}

impl CallAnswer {
    /// The result and the change, if the server has given them.
    pub fn content(&self) -> Option<(Option<&Json>, &Change)> {
        match self {
            Self::Done(result, change) | Self::Attempt(result, change) => Some((result.as_ref(), change)),
            Self::Refused | Self::Missing => None,
        }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        let Some((result, change)) = self.content() else { return 0 };
        result.map_or(0, Json::bytes) + change.bytes()
    }

    /// Checks the limits that hold in any world.
    pub fn check(&self) -> Result<(), InvalidChange> {
        let Some((result, change)) = self.content() else { return Ok(()) };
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

/// Checks the collections and the readers of edits that are under `key`, or else on players and fields.
fn check_edits<'a>(edits: impl Iterator<Item = &'a Edit>, key: Option<DocumentKey>) -> Result<(), InvalidChange> {
    let mut names = BTreeSet::new();
    for edit in edits {
        if !names.insert(edit.collection) || names.len() > MAX_COLLECTIONS {
            return Err(InvalidChange::Collections);
        }
        if edit.readers.as_ref().is_some_and(|readers| key.is_none() || readers.len() > MAX_READERS) {
            return Err(InvalidChange::Readers);
        }
    }
    Ok(())
}

/// A list of one name, which is the hash of `readers`.
fn digest_of_readers(readers: &[PlayerName]) -> Vec<PlayerName> {
    let names: Vec<&str> = readers.iter().map(PlayerName::as_str).collect();
    let hash = xxhash_rust::xxh3::xxh3_128(names.join("\n").as_bytes());
    vec![format!("{hash:032x}").parse().expect("a name may have 32 digits")]
}

fn bytes(edits: &[Edit]) -> usize {
    edits.iter().filter_map(Edit::stored).map(Json::bytes).sum()
}

fn fits(what: &'static str, bytes: usize, max: usize) -> Result<(), InvalidChange> {
    if bytes <= max { Ok(()) } else { Err(InvalidChange::TooLarge { what, bytes, max }) }
}
