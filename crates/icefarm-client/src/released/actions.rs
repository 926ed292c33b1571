//! Actions, and their entries in the journal.

use super::convert::mirror;
use actions::journal::EntryId;
use actions::{ActionRejection, Actor, Binding, BindingId, InvalidAction, Link, Note, OwnAction};
use client::AuditEntry;
use serde::{Deserialize, Serialize};
use world::event::EventOrigin;
use world::{
    Account, Acorns, Bucket, ChunkId, FieldId, FieldView, PlayerName, PlayerView, Progress, Standing, TokenId,
    WorldSeed,
};

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct ActionRequest <-> actions::ActionRequest {
        action: Action, key: String, actor: Actor, reason: String,
    }
}

impl ActionRequest {
    pub fn check(&self) -> Result<(), InvalidAction> {
        actions::ActionRequest::from(self.clone()).check()
    }
}

impl From<&ActionRequest> for EventOrigin {
    fn from(request: &ActionRequest) -> Self {
        (&actions::ActionRequest::from(request.clone())).into()
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum Action <-> actions::Action {
        Keyed(a: KeyedCommand), Access(a: AccessChange), Note(a: Note), Enrol(a: PlayerName, b: Link),
        Link(a: PlayerName, b: Link), Unlink(a: PlayerName, b: BindingId), Bind(a: BindingId, b: Binding),
        Unbind(a: BindingId, b: Binding), Close(a: PlayerName), Release(a: PlayerName, b: ChunkId),
        Lapse(a: PlayerName, b: ChunkId), Own(a: PlayerName, b: OwnAction),
    }
}

impl Action {
    pub fn bucket(&self, seed: WorldSeed) -> Bucket {
        actions::Action::from(self.clone()).bucket(seed)
    }

    pub fn chunk(&self) -> Option<ChunkId> {
        actions::Action::from(self.clone()).declaration().target.chunk()
    }

    pub fn is_audited(&self) -> bool {
        actions::Action::from(self.clone()).is_audited()
    }
}

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum KeyedCommand <-> actions::KeyedCommand {
        Grant(a: PlayerName, b: Acorns), Charge(a: PlayerName, b: Acorns), Take(a: FieldId, b: Option<u32>),
        Spoil(a: FieldId, b: Option<u32>),
    }
}

impl KeyedCommand {
    pub fn verb(self) -> &'static str {
        actions::KeyedCommand::from(self).verb()
    }

    pub fn done(self) -> &'static str {
        actions::KeyedCommand::from(self).done()
    }

    pub fn wallet(self) -> Option<(PlayerName, Acorns)> {
        actions::KeyedCommand::from(self).wallet()
    }

    pub fn field(self) -> Option<FieldId> {
        actions::KeyedCommand::from(self).field()
    }
}

mirror! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum AccessChange <-> actions::AccessChange {
        Ban(a: PlayerName), Unban(a: PlayerName), Revoke(a: PlayerName),
        SignOut { player: PlayerName, generation: u64, request: u64 }, Delete(a: PlayerName), Deleted(a: PlayerName),
        RevokeToken(a: TokenId),
    }
}

impl AccessChange {
    pub fn player(self) -> Option<PlayerName> {
        actions::AccessChange::from(self).player()
    }

    pub fn verb(self) -> &'static str {
        actions::AccessChange::from(self).verb()
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct Acted <- actions::Acted {
        outcome: Result<ActionOutcome, ActionRejection>, repeated: bool,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub enum ActionOutcome <-> actions::ActionOutcome {
        Wallet(a: PlayerView), Field(a: Box<FieldView>, b: PlayerName), Standing(a: Standing), Enrolled(a: Account),
        Bound(a: Binding), Pending, Progress(a: Box<Progress>), Done,
    }
}

mirror! {
    #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
    pub struct JournalEntry <-> actions::journal::JournalEntry {
        id: EntryId, request: ActionRequest, outcome: Result<ActionOutcome, ActionRejection>,
    }
}

impl JournalEntry {
    pub fn player(&self) -> Option<PlayerName> {
        actions::journal::JournalEntry::from(self.clone()).player()
    }
}

impl From<JournalEntry> for AuditEntry {
    fn from(entry: JournalEntry) -> Self {
        actions::journal::JournalEntry::from(entry).into()
    }
}
