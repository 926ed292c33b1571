//! A world in a temporary page store.

use crate::output::Failure;
use archive::Replay;
use memory_guard::MemoryLimit;
use paxos::{Incarnation, NodeId};
use placement::ClusterId;
use std::path::Path;
use storage::{FilePages, Identity};

/// The most memory for the chunks of a replay.
const MEMORY_BYTES: usize = 256 << 20;
const CACHE_BYTES: usize = 16 << 20;

/// An empty world whose pages are in `dir`, or else in the temporary directory. The file has no name, so even a killed process leaves
/// nothing behind.
pub fn world(dir: Option<&Path>) -> Result<Replay, Failure> {
    let path = dir.map_or_else(std::env::temp_dir, Path::to_owned).join(format!("icefarm-scratch-{:016x}", random()?));
    let identity = Identity { cluster: ClusterId(0), node: NodeId(0), incarnation: Incarnation(0) };
    let pages = FilePages::create(&path, identity, CACHE_BYTES);
    let unlinked = std::fs::remove_file(&path);
    let pages = pages.map_err(|error| Failure::cannot("create a scratch file", error))?;
    unlinked.map_err(|error| Failure::io("unlink", &path, &error))?;
    Ok(Replay::new(Box::new(pages), MemoryLimit::of_process().chunk_cache(MEMORY_BYTES).min(MEMORY_BYTES)))
}

pub fn random() -> Result<u64, Failure> {
    getrandom::u64().map_err(|error| Failure::cannot("draw random bits", error))
}
