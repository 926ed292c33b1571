//! The most common reads, and the one that spans most parts.

use super::Land;
use primitives::AccessList;
use world::document::{Reader, Selection};
use world::{FieldId, FieldView, Millis, PlayerName, PlayerState, PlayerView};

impl Land {
    /// A field as it is now. Its chunk must be in memory.
    pub fn field(&self, field: FieldId) -> FieldView {
        self.fields().field(field)
    }

    /// See [`AccountsRef::player`](crate::AccountsRef::player).
    pub fn player(&self, name: &PlayerName) -> Option<PlayerView> {
        self.accounts().player(name)
    }

    /// The access list; empty unless this land has [its bucket](actions::ACCESS_BUCKET).
    pub fn access(&self) -> &AccessList {
        self.parts.access.list()
    }

    /// The state of a player whose bucket belongs to this land, at log time `now`. The activity and the documents must be in memory.
    pub fn player_state(&self, player: &PlayerName, now: Millis) -> PlayerState {
        PlayerState {
            time: now,
            wallet: self.player(player),
            progress: self.accounts().progress(player),
            trades: self.activities().trades(player, now),
            estate: self.parts.estate_reports.is_enabled().then(|| self.estates().indexed_estate(player).collect()),
            documents: self
                .documents()
                .read_documents(Selection::Player(*player), Reader::Player(*player))
                .unwrap_or_default(),
        }
    }
}
