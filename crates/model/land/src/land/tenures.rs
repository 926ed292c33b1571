//! Land that lapses when its [tenure](crate::parts::tenures) is not renewed.

use super::borrows::{FieldsMut, FieldsRef};
use crate::parts::tenures::Tenure;
use world::{ChunkId, PlayerName};

impl FieldsRef<'_> {
    /// The players and chunks whose land is due to lapse, the oldest first. Each needs an [`Action::Lapse`](actions::Action::Lapse).
    pub fn lapsed(self) -> impl Iterator<Item = (PlayerName, ChunkId)> {
        let due = self.tenures.oldest_first().take_while(move |(tenure, _)| self.is_overdue(*tenure));
        due.map(|(_, (chunk, player))| (player, chunk))
    }

    /// One tick more than the rules say: part of an hour had passed at the renewal.
    pub(super) fn is_overdue(self, Tenure(renewed): Tenure) -> bool {
        self.env
            .rules
            .mechanics
            .lapses_after_h
            .is_some_and(|hours| self.journal.ticks().saturating_sub(renewed) > hours.into())
    }

    pub(super) fn owns_in(self, chunk: ChunkId, player: &PlayerName) -> bool {
        self.ownership.fields_in(player, chunk) > 0
    }
}

impl FieldsMut<'_> {
    /// Notes that a player has worked in a chunk.
    #[inline]
    pub(super) fn renew_tenure(&mut self, chunk: ChunkId, player: &PlayerName) {
        if self.env.rules.mechanics.lapses_after_h.is_some() && self.view().owns_in(chunk, player) {
            self.tenures.renew((chunk, *player), self.journal.ticks());
        }
    }

    /// Restores the invariant after the rules have changed. Land that had no tenure gets the full time from now on.
    pub(super) fn align_tenures(&mut self) {
        if self.env.rules.mechanics.lapses_after_h.is_none() {
            self.tenures.clear();
            return;
        }
        let keys = |player| self.ownership.chunks_of(&player).iter().map(move |(chunk, _)| (*chunk, player));
        let missing: Vec<_> =
            self.ownership.players().flat_map(keys).filter(|key| self.tenures.get(key).is_none()).collect();
        for key in missing {
            self.tenures.renew(key, self.journal.ticks());
        }
    }
}
