//! Verifies the data directory of a stopped node, down to the last field, without modifying it.

use crate::error::NodeError;
use crate::{open_file_limit, page_thread};
use land::{LazyPage, PageKey};
use shard::state::State;
use std::path::Path;
use storage::{DataDir, Inspection, Pages, Progress};

/// Reads everything in a data directory, and restores the state of each of its shards as a boot would, lazy pages included. Only one
/// shard is in memory at a time.
pub fn inspect(path: &Path, progress: impl FnMut(Progress)) -> Result<Inspection, NodeError> {
    open_file_limit::raise();
    let mut found = DataDir::inspect(path, progress)?;
    found.store = found.store.with_split_rules(Some(page_thread::SPLIT_RULES));
    for (shard, _) in found.store.shards()? {
        let Some(stored) = page_thread::load(&found.store, shard)? else { continue };
        let mut state = State::restore(&stored).map_err(|source| host::HostError::Restore { shard, source })?;
        for (key, _) in &stored.chunks {
            if let Some(wanted) = LazyPage::of(PageKey::from_bytes(key)?)
                && let Some(page) = found.store.page(shard, key)?
            {
                state.load_page(wanted, Some(&page))?;
                // A journal need not fit into memory.
                state.game_mut().map(|game| game.evict_cold(usize::MAX));
            }
        }
    }
    Ok(found)
}
