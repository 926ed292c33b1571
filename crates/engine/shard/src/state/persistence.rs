//! Converts a shard's state to checkpoint deltas, and restores it from a checkpoint.

use super::{EngineParts, State};
use crate::checkpoint::{CheckpointDelta, EngineKey, Head, PageBuffer, RestoreError, StoredCheckpoint};
use crate::game::{Game, LazyPage, PageError};
use paxos::Slot;
use primitives::part::{PageWriter, Part};
use wire::codec;

/// A state that was restored from a checkpoint. Restoring a large one is slow, so a node does it off the turn's thread.
#[derive(Debug)]
pub struct Restored {
    /// The last slot that the state includes.
    pub slot: Slot,
    /// The state.
    pub state: State,
}

impl Restored {
    /// Restores the state in `stored`.
    pub fn new(stored: &StoredCheckpoint) -> Result<Self, RestoreError> {
        Ok(Self { slot: stored.slot, state: State::restore(stored)? })
    }
}

impl State {
    /// Restores the state in `stored`.
    pub fn restore(stored: &StoredCheckpoint) -> Result<Self, RestoreError> {
        let Head { genesis, log_time, configuration, since, level, checksum, history, .. } =
            Head::decode(&stored.head)?;

        let mut own_pages = Vec::new();
        let mut game_pages = Vec::new();
        for entry @ (key, page) in &stored.pages {
            match EngineKey::parse(key)? {
                Some(key) => own_pages.push((key, &page[..])),
                None => game_pages.push(entry),
            }
        }

        let mut parts = EngineParts::restore(&own_pages)?;
        parts.raise(level);
        let mut state =
            Self { genesis, parts, log_time, configuration, since, level, checksum, history, ..Self::default() };
        if let Some(genesis) = &state.genesis {
            state.game =
                Some(Game::restore((genesis.seed, genesis.rules.clone(), level), &game_pages, &stored.chunks)?);
        }
        Ok(state)
    }

    /// Takes a page that was evicted; `None` if the store has none.
    pub fn load_page(&mut self, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        let is_own = self.holds_page(wanted);
        self.game.as_mut().filter(|_| is_own).map_or(Ok(()), |game| game.load_page(wanted, page))
    }

    /// Takes the changes since the last delta. `slot` is the last one applied.
    pub fn take_delta(&mut self, slot: Slot) -> CheckpointDelta {
        let head = Head {
            version: Head::format(self.level),
            log_time: self.log_time,
            genesis: self.genesis.clone(),
            configuration: self.configuration.clone(),
            since: self.since,
            level: self.level,
            checksum: self.checksum,
            history: self.history.clone(),
        };
        let mut pages = PageBuffer::sized_like(self.delta_size);
        if let Some(game) = &mut self.game {
            game.drain_changes(|write_key, page| pages.push(write_key, page));
        }
        self.parts
            .drain_changes(&mut PageWriter::new(&mut |key: EngineKey, page| pages.push(|into| key.write(into), page)));

        self.delta_size = pages.size();
        CheckpointDelta { slot, head: codec::encode(&head), pages: pages.into_pages(), range_change: None }
    }
}
