//! The holder that the SDK of release 0.4 exports. Programs match it exhaustively, so it cannot gain keys.

use crate::{Change, Edit, FieldId, PlayerName};
use serde::{Deserialize, Serialize};

/// A player or a field. Wherever a holder is taken, a [`DocumentKey`](crate::DocumentKey) will do as well.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Holder {
    /// A player.
    Player(PlayerName),
    /// A field.
    Field(FieldId),
}

impl Holder {
    /// The player, if the holder is one.
    pub fn player(self) -> Option<PlayerName> {
        crate::Holder::from(self).player()
    }

    /// The field, if the holder is one.
    pub fn field(self) -> Option<FieldId> {
        crate::Holder::from(self).field()
    }
}

impl From<PlayerName> for Holder {
    fn from(player: PlayerName) -> Self {
        Self::Player(player)
    }
}

impl From<FieldId> for Holder {
    fn from(field: FieldId) -> Self {
        Self::Field(field)
    }
}

/// Converts players and fields, and whatever else a program has passed as a holder.
impl<T: Into<Holder>> From<T> for crate::Holder {
    fn from(holder: T) -> Self {
        match holder.into() {
            Holder::Player(player) => Self::Player(player),
            Holder::Field(field) => Self::Field(field),
        }
    }
}

impl Change {
    /// Like [`Change::on`], for a player or a field.
    pub fn of(holder: Holder, edit: Edit) -> Self {
        Self::on(holder, edit)
    }
}
