//! Land that lapses when its [tenure](crate::parts::tenures) is not renewed.

use super::Land;
use super::actions::ActionEffects;
use crate::parts::tenures::Tenure;
use actions::ActionOutcome;
use world::{ChunkId, EventKind, PlayerName};

impl Land {
    /// The players and chunks whose land is due to lapse, the oldest first. Each needs an [`Action::Lapse`](actions::Action::Lapse).
    pub fn lapsed(&self) -> impl Iterator<Item = (PlayerName, ChunkId)> {
        let due = self.parts.tenures.oldest_first().take_while(|(tenure, _)| self.is_overdue(*tenure));
        due.map(|(_, (chunk, player))| (player, chunk))
    }

    /// One tick more than the rules say: part of an hour had passed at the renewal.
    fn is_overdue(&self, Tenure(renewed): Tenure) -> bool {
        self.rules
            .mechanics
            .lapses_after_h
            .is_some_and(|hours| self.parts.journal.ticks().saturating_sub(renewed) > hours.into())
    }

    /// Frees a player's land in a chunk if it is still due. While a trade concerns that land, nothing is freed: a camp must go last.
    pub(super) fn lapse(&mut self, player: PlayerName, chunk: ChunkId, effects: &mut ActionEffects) -> ActionOutcome {
        if !self.parts.tenures.get(&(chunk, player)).is_some_and(|renewed| self.is_overdue(*renewed)) {
            return ActionOutcome::Done;
        }
        if self.parts.histories.intents().any_of_player(&player, u64::MAX) {
            return ActionOutcome::Pending;
        }
        let outcome = self.release_land(EventKind::Lapsed, player, chunk, effects);
        if !self.owns_in(chunk, &player) {
            self.parts.tenures.remove((chunk, player));
        }
        outcome
    }

    /// Notes that a player has worked in a chunk.
    #[inline]
    pub(super) fn renew_tenure(&mut self, chunk: ChunkId, player: &PlayerName) {
        if self.rules.mechanics.lapses_after_h.is_some() && self.owns_in(chunk, player) {
            self.parts.tenures.renew((chunk, *player), self.parts.journal.ticks());
        }
    }

    /// Restores the invariant after the rules have changed. Land that had no tenure gets the full time from now on.
    pub(super) fn align_tenures(&mut self) {
        if self.rules.mechanics.lapses_after_h.is_none() {
            self.parts.tenures.clear();
            return;
        }
        let keys = |player| self.parts.ownership.chunks_of(&player).iter().map(move |(chunk, _)| (*chunk, player));
        let missing: Vec<_> =
            self.parts.ownership.players().flat_map(keys).filter(|key| self.parts.tenures.get(key).is_none()).collect();
        for key in missing {
            self.parts.tenures.renew(key, self.parts.journal.ticks());
        }
    }

    fn owns_in(&self, chunk: ChunkId, player: &PlayerName) -> bool {
        self.parts.ownership.fields_in(player, chunk) > 0
    }
}
