//! Tenures: when each player last worked in each chunk, so that land which is left alone lapses.
//!
//! Ages count the [journal's ticks](super::journal), so a wrong wall clock, an outage or a restore takes nobody's land. Tenures have pages
//! of their own and stay in memory, because the chunks that lapse are the ones that were evicted long ago.
//!
//! Invariant: in a world whose land lapses, each owner in each chunk has a tenure. In any other world there are none.

use super::Land;
use super::actions::ActionEffects;
use crate::action::ActionOutcome;
use crate::{ChunkId, EventKind, PlayerName};
use std::collections::{BTreeMap, BTreeSet};

type Key = (ChunkId, PlayerName);

#[derive(Clone, Debug, Default)]
pub(super) struct Tenures {
    renewed: BTreeMap<Key, u64>,
    by_tick: BTreeSet<(u64, Key)>,
}

impl Tenures {
    pub fn len(&self) -> usize {
        self.renewed.len()
    }

    /// The tick of the last renewal.
    pub fn get(&self, key: &Key) -> Option<&u64> {
        self.renewed.get(key)
    }

    /// Sets or removes a tenure, and returns its former tick.
    pub fn set(&mut self, key: Key, tick: Option<u64>) -> Option<u64> {
        let before = match tick {
            Some(tick) => self.renewed.insert(key, tick),
            None => self.renewed.remove(&key),
        };
        if before != tick {
            before.inspect(|before| _ = self.by_tick.remove(&(*before, key)));
            self.by_tick.extend(tick.map(|tick| (tick, key)));
        }
        before
    }

    /// Moves out the tenures of these chunks.
    pub fn split_off(&mut self, moves: impl Fn(ChunkId) -> bool) -> Self {
        Self {
            renewed: self.renewed.extract_if(.., |(chunk, _), _| moves(*chunk)).collect(),
            by_tick: self.by_tick.extract_if(.., |(_, (chunk, _))| moves(*chunk)).collect(),
        }
    }
}

impl Land {
    /// The players and chunks whose land is due to lapse, the oldest first. Each needs an [`Action::Lapse`](crate::action::Action::Lapse).
    pub fn lapsed(&self) -> impl Iterator<Item = (PlayerName, ChunkId)> {
        let due = self.tenures.by_tick.iter().take_while(|(tick, _)| self.is_overdue(*tick));
        due.map(|(_, (chunk, player))| (*player, *chunk))
    }

    /// One tick more than the rules say: part of an hour had passed at the renewal.
    fn is_overdue(&self, renewed: u64) -> bool {
        self.rules
            .mechanics
            .lapses_after_h
            .is_some_and(|hours| self.journal.ticks().saturating_sub(renewed) > hours.into())
    }

    /// Frees a player's land in a chunk if it is still due. While a trade concerns that land, nothing is freed: a camp must go last.
    pub(super) fn lapse(&mut self, player: PlayerName, chunk: ChunkId, effects: &mut ActionEffects) -> ActionOutcome {
        if !self.tenures.get(&(chunk, player)).is_some_and(|renewed| self.is_overdue(*renewed)) {
            return ActionOutcome::Done;
        }
        if self.intents.any_of_player(&player, u64::MAX) {
            return ActionOutcome::Pending;
        }
        let outcome = self.release_land(EventKind::Lapsed, player, chunk, effects);
        self.end_empty_tenure(chunk, player);
        outcome
    }

    /// Notes that a player has worked in a chunk.
    pub(super) fn renew_tenure(&mut self, chunk: ChunkId, player: PlayerName) {
        if self.rules.mechanics.lapses_after_h.is_some() && self.owns_in(chunk, &player) {
            self.set_tenure((chunk, player), Some(self.journal.ticks()));
        }
    }

    /// Ends the tenure of a player who has no field left in a chunk.
    pub(super) fn end_empty_tenure(&mut self, chunk: ChunkId, player: PlayerName) {
        if self.tenures.len() > 0 && !self.owns_in(chunk, &player) {
            self.set_tenure((chunk, player), None);
        }
    }

    /// Restores the invariant after the rules have changed. Land that had no tenure gets the full time from now on.
    pub(super) fn align_tenures(&mut self) {
        if self.rules.mechanics.lapses_after_h.is_none() {
            self.changes.tenures.extend(std::mem::take(&mut self.tenures).renewed.into_keys());
            return;
        }
        let keys = |player| self.estates.chunks_of(&player).iter().map(move |(chunk, _)| (*chunk, player));
        let missing: Vec<Key> =
            self.estates.players().flat_map(keys).filter(|key| self.tenures.get(key).is_none()).collect();
        for key in missing {
            self.set_tenure(key, Some(self.journal.ticks()));
        }
    }

    /// Adds tenures that were renewed by another count of `ticks`. None gets older.
    pub(super) fn insert_tenures(&mut self, tenures: Tenures, ticks: u64) {
        for (key, renewed) in tenures.renewed {
            let rebased = self.journal.ticks().saturating_sub(ticks.saturating_sub(renewed));
            self.tenures.set(key, Some(rebased));
            self.changes.tenures.extend((rebased != renewed).then_some(key));
        }
    }

    fn owns_in(&self, chunk: ChunkId, player: &PlayerName) -> bool {
        self.estates.fields_in(player, chunk) > 0
    }

    fn set_tenure(&mut self, key: Key, tick: Option<u64>) {
        if self.tenures.set(key, tick) != tick {
            self.changes.tenures.insert(key);
        }
    }
}
