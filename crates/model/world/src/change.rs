//! Changes: conditions and effects on one player and at most one other holder, which take effect together or not at all.
//!
//! | who sends it | as | why a retry takes effect once |
//! |---|---|---|
//! | the documents' owner | [`Command::Edit`](crate::Command::Edit) | the request table |
//! | a gateway, for the game server that has answered a call | [`Command::Call`](crate::Command::Call) | the request table |
//! | a service | `actions::Action::Change` | the journal |
//! | a gateway, for the game server that has answered a timer | `actions::Action::FireTimer` | the timer's version |

use crate::counters::{Additions, MAX_ADDITIONS, MAX_COUNT, MAX_MEMBER_BYTES};
use crate::json::InvalidJson;
use crate::rules::logic::{MAX_COLLECTIONS, MAX_FIELD_BYTES, MAX_PLAYER_BYTES};
use crate::shared::MAX_READERS;
use crate::timer::{MAX_TIMERS, TimerEdit};
use crate::{Acorns, CollectionName, FieldId, Holder, Json, PlayerName, PlayerView};
use crate::{Boost, DocumentKey, FeatureLevel};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The most acorns in one grant, charge or payment. It keeps the world's totals from overflowing for millennia.
pub const MAX_AMOUNT: Acorns = Acorns(1_000_000_000);
/// The longest name of a call, in bytes.
pub const MAX_CALL_NAME: usize = 64;
/// The largest result of a call. The request table keeps it for ten minutes.
pub const MAX_RESULT_BYTES: usize = 4_096;

/// Conditions and effects on one player and at most one other holder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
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
    #[serde(default)]
    pub other: Option<Box<OtherPart>>,
    /// The name of the call that the change answers, for its events. A gateway sets it.
    #[doc(hidden)]
    #[serde(default)]
    pub call: Option<Box<str>>,
    /// The player's timers.
    #[serde(default)]
    pub timers: Vec<TimerEdit>,
}

primitives::serialize_trailing!(Change as "DocumentChange" { charge, grant, documents, field; other, call, timers });

/// The part of a [`Change`] that concerns a field.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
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
    #[serde(default)]
    pub boost: Boost,
    /// Whether the field must have no owner.
    #[serde(default)]
    pub free: bool,
    /// The field's change of owner. The documents are written after it.
    #[serde(default)]
    pub handover: Option<Handover>,
}

primitives::serialize_trailing!(FieldPart as "FieldPart" { field, owner, version, documents; boost, free, handover });

/// A change of a field's owner. It has no effect on a field that is already in that state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename = "FieldHandover")]
#[non_exhaustive]
pub enum Handover {
    /// This player gets the field, with its crop and its buildings.
    GiveTo(PlayerName),
    /// The field becomes free, and loses all that is on it.
    Release,
}

/// The part of a [`Change`] that concerns a key, or another player.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct OtherPart {
    /// The key or the player.
    pub holder: Holder,
    /// Its documents.
    pub documents: Vec<Edit>,
    /// The acorns that the change's player pays to this other player.
    #[serde(default)]
    pub pay: Acorns,
}

primitives::serialize_trailing!(OtherPart as "OtherPart" { holder, documents; pay });

/// A condition on one document, a write of it, or both.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct Edit {
    /// The document's collection.
    pub collection: CollectionName,
    /// The version that the document must have; 0 if it must not exist.
    pub expects: Option<u64>,
    /// The new value, where `null` removes the document; `None` leaves the document as it is.
    pub value: Option<Json>,
    /// Replaces the readers of a shared document; `None` keeps them.
    #[serde(default)]
    pub readers: Option<Vec<PlayerName>>,
    /// What is added to the document's [counters](crate::counters), in place of a `value`.
    #[serde(default)]
    pub add: Additions,
}

primitives::serialize_trailing!(Edit as "Edit" { collection, expects, value; readers, add });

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
    /// An attempt with the conditions of the one before. Only a lock leads to another: a condition that fails again would always fail.
    Repeat(Option<Json>, Change),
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
    #[error("{0} acorns: a change charges, grants or pays at most {MAX_AMOUNT}")]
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
    #[error("only services and calls change keys, other players, crops, owners and timers")]
    NotOwn,
    /// Additions exceed a limit.
    #[error(
        "`add` has at most {MAX_ADDITIONS} members, with names of 1 to {MAX_MEMBER_BYTES} bytes and amounts within ±{MAX_COUNT}"
    )]
    Additions,
    /// An edit has both a value and additions.
    #[error("a document gets either a `value` or `add`")]
    ValueAndAdditions,
    /// The field must have an owner, and also none.
    #[error("a field cannot be both `free` and of an `owner`")]
    FreeAndOwned,
    /// A payment goes to a key.
    #[error("only a player can be paid")]
    Payee,
    /// It names a timer twice, or more than a player can have.
    #[error("a change names at most {MAX_TIMERS} timers, each once")]
    Timers,
    /// A timer is too far in the future.
    #[error("a timer's time is in milliseconds: `in_ms` is at most ten years, and `at_ms` is below 2^43")]
    TimerTime,
    /// The field gets a boost and another owner.
    #[error("a field gets at most one of `boost`, `give_to` and `release`")]
    BoostAndHandover,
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

    /// Adds to integer members of the document. A missing member or document counts as 0.
    pub fn add<M: Into<String>>(collection: CollectionName, amounts: impl IntoIterator<Item = (M, i64)>) -> Self {
        let add = amounts.into_iter().map(|(member, amount)| (member.into(), amount)).collect();
        Self { add, ..Self::keep(collection) }
    }

    /// Leaves the document as it is. With [`Edit::expecting`], this is a condition.
    pub fn keep(collection: CollectionName) -> Self {
        Self { collection, expects: None, value: None, readers: None, add: Additions::new() }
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
        self.value.is_some() || self.readers.is_some() || self.has_additions()
    }

    /// Whether it creates the document, if there is none.
    #[doc(hidden)]
    pub fn may_create(&self) -> bool {
        self.stored().is_some() || self.has_additions()
    }

    /// Whether it adds to counters.
    #[doc(hidden)]
    pub fn has_additions(&self) -> bool {
        !self.add.is_empty()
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
        Self { field, owner: None, version: None, documents, boost: Boost::default(), free: false, handover: None }
    }

    /// The feature level that the part needs.
    #[doc(hidden)]
    pub fn since(&self) -> FeatureLevel {
        if self.handover.is_some() {
            FeatureLevel::SEVENTH
        } else if self.free || self.documents.iter().any(Edit::has_additions) {
            FeatureLevel::SIXTH
        } else if self.boost.is_empty() {
            FeatureLevel::FOURTH
        } else {
            FeatureLevel::FIFTH
        }
    }

    /// The player who is to get the field.
    pub fn recipient(&self) -> Option<PlayerName> {
        if let Some(Handover::GiveTo(player)) = self.handover { Some(player) } else { None }
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents)
    }
}

impl OtherPart {
    /// The feature level that the part needs.
    #[doc(hidden)]
    pub fn since(&self) -> FeatureLevel {
        let is_sixth = self.pay > Acorns::ZERO || self.documents.iter().any(Edit::has_additions);
        if is_sixth { FeatureLevel::SIXTH } else { FeatureLevel::FIFTH }
    }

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
        Self { other: Some(Box::new(OtherPart { holder: key.into(), documents, pay: Acorns::ZERO })), ..self }
    }

    /// Also edits the documents of another player.
    #[must_use]
    pub fn with_player(self, other: PlayerName, documents: Vec<Edit>) -> Self {
        self.paying(other, Acorns::ZERO, documents)
    }

    /// Also pays another player from the wallet, and edits that player's documents.
    #[must_use]
    pub fn paying(self, other: PlayerName, pay: Acorns, documents: Vec<Edit>) -> Self {
        Self { other: Some(Box::new(OtherPart { holder: other.into(), documents, pay })), ..self }
    }

    /// The acorns that the other player gets.
    pub fn payment(&self) -> Acorns {
        self.other.as_ref().map_or(Acorns::ZERO, |part| part.pay)
    }

    /// The feature level that the change needs.
    #[doc(hidden)]
    pub fn since(&self) -> FeatureLevel {
        let own = if !self.timers.is_empty() {
            FeatureLevel::SEVENTH
        } else if self.call.is_some() || self.documents.iter().any(Edit::has_additions) {
            FeatureLevel::SIXTH
        } else {
            FeatureLevel::FOURTH
        };
        let parts = self.field.iter().map(FieldPart::since).chain(self.other.as_deref().map(OtherPart::since));
        parts.fold(own, Ord::max)
    }

    /// The size of its values.
    pub fn bytes(&self) -> usize {
        bytes(&self.documents)
            + self.field.as_ref().map_or(0, FieldPart::bytes)
            + self.other.as_deref().map_or(0, OtherPart::bytes)
            + self.timers.iter().map(TimerEdit::bytes).sum::<usize>()
    }

    /// Checks the limits that hold in any world.
    pub fn check(&self) -> Result<(), InvalidChange> {
        if let Some(amount) = [self.charge, self.grant, self.payment()].into_iter().find(|amount| *amount > MAX_AMOUNT)
        {
            return Err(InvalidChange::Amount(amount));
        }

        if self.other.as_ref().is_some_and(|part| self.field.is_some() || part.holder.field().is_some()) {
            return Err(InvalidChange::Parts);
        }
        if self.other.as_ref().is_some_and(|part| part.pay > Acorns::ZERO && part.holder.player().is_none()) {
            return Err(InvalidChange::Payee);
        }
        if self.field.as_ref().is_some_and(|part| part.free && part.owner.is_some()) {
            return Err(InvalidChange::FreeAndOwned);
        }
        if self.has_handover() && self.has_boost() {
            return Err(InvalidChange::BoostAndHandover);
        }
        let timers: BTreeSet<_> = self.timers.iter().map(|edit| &edit.name).collect();
        if timers.len() < self.timers.len() || timers.len() > MAX_TIMERS {
            return Err(InvalidChange::Timers);
        }
        self.timers.iter().try_for_each(TimerEdit::check)?;
        fits("a call's name", self.call.as_deref().map_or(0, str::len), MAX_CALL_NAME)?;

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

    /// The field's part, if the change has no other. A handover always needs a player, whose errand the field's leader can screen.
    #[doc(hidden)]
    pub fn only_field(&self) -> Option<&FieldPart> {
        self.field.as_ref().filter(|_| !self.has_own_part() && !self.has_handover())
    }

    /// The key's part, if the change has no other.
    #[doc(hidden)]
    pub fn only_key(&self) -> Option<&OtherPart> {
        self.other.as_deref().filter(|part| part.holder.key().is_some() && !self.has_own_part())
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

    /// Whether both changes depend on the same versions, and on the same state of a field.
    #[doc(hidden)]
    pub fn has_conditions_of(&self, other: &Self) -> bool {
        let conditions = |change: &Self| {
            let versions = change.edits().filter_map(|edit| Some((edit.collection, edit.expects?)));
            let of_field = change.field.as_ref().map(|part| (part.owner, part.free, part.version));
            (change.second_holder(), of_field, versions.collect::<Vec<_>>())
        };
        conditions(self) == conditions(other)
    }

    /// Whether the change gives a field away, or frees it.
    #[doc(hidden)]
    pub fn has_handover(&self) -> bool {
        self.field.as_ref().is_some_and(|part| part.handover.is_some())
    }

    /// The change with a digest in place of each value, each list of readers, and the additions to each document. The journal outlives the documents, and must not keep their text.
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
            if edit.has_additions() {
                let additions = Json::from_compact(serde_json::Value::from_iter(edit.add.clone()).to_string());
                edit.add = Additions::from([(value(&additions).as_str().to_owned(), 0)]);
            }
            edit.readers = edit.readers.as_deref().map(readers);
        }
        for (_, arguments) in change.timers.iter_mut().filter_map(|edit| edit.set.as_mut()) {
            *arguments = value(arguments);
        }
        change
    }

    /// The effects, for the audit log.
    #[doc(hidden)]
    pub fn describe(&self) -> String {
        let acorns = [("charges", self.charge), ("grants", self.grant), ("pays", self.payment())].into_iter();
        let acorns = acorns.filter(|(_, amount)| *amount > Acorns::ZERO);
        let edits = self.edits().filter(|edit| edit.is_write()).map(|edit| {
            let verb = match &edit.value {
                Some(value) if value.is_null() => "removes",
                None if edit.has_additions() => "adds to",
                _ => "writes",
            };
            format!("{verb} {}", edit.collection)
        });

        let timers = self
            .timers
            .iter()
            .map(|edit| format!("{} the timer {}", if edit.set.is_some() { "sets" } else { "cancels" }, edit.name));

        let boost = self.has_boost().then(|| "boosts the crop".to_owned());
        let handover = self.field.as_ref().and_then(|part| part.handover).map(|handover| match handover {
            Handover::GiveTo(player) => format!("gives the field to {player}"),
            Handover::Release => "frees the field".to_owned(),
        });
        let second = self.second_holder().map(|holder| match holder {
            Holder::Field(field) => format!("at {field}"),
            Holder::Key(key) => format!("under {key:?}"),
            Holder::Player(other) => format!("with {other}"),
        });
        let own = acorns.map(|(verb, amount)| format!("{verb} {amount} acorns")).chain(edits).chain(timers);
        own.chain(boost).chain(handover).chain(second).collect::<Vec<_>>().join(", ")
    }

    fn is_for_services(&self) -> bool {
        self.other.is_some() || self.has_boost() || self.has_handover() || !self.timers.is_empty()
    }

    fn has_own_part(&self) -> bool {
        self.has_acorns() || !self.documents.is_empty() || !self.timers.is_empty()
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
            Self::Done(result, change) | Self::Attempt(result, change) | Self::Repeat(result, change) => {
                Some((result.as_ref(), change))
            }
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

/// Whether `text` has 1 to [`MAX_CALL_NAME`] letters, digits and `-_.`.
pub fn is_call_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=MAX_CALL_NAME).contains(&text.len()) && text.bytes().all(is_allowed)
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

        if edit.has_additions() && edit.value.is_some() {
            return Err(InvalidChange::ValueAndAdditions);
        }
        let is_valid = |(member, amount): (&String, &i64)| {
            (1..=MAX_MEMBER_BYTES).contains(&member.len()) && (-MAX_COUNT..=MAX_COUNT).contains(amount)
        };
        if edit.add.len() > MAX_ADDITIONS || !edit.add.iter().all(is_valid) {
            return Err(InvalidChange::Additions);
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
    let members = edits.iter().flat_map(|edit| edit.add.keys()).map(String::len);
    edits.iter().filter_map(Edit::stored).map(Json::bytes).chain(members).sum()
}

pub(crate) fn fits(what: &'static str, bytes: usize, max: usize) -> Result<(), InvalidChange> {
    if bytes <= max { Ok(()) } else { Err(InvalidChange::TooLarge { what, bytes, max }) }
}
