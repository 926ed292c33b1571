//! Inspects the data of a node that is not running: everything is read and checked, and nothing is changed.

use super::boots::Boots;
use super::peers::Peers;
use super::{DataDir, DataError, Upgrade, lock_and_identify, text_file};
use crate::log::{self, LogContents};
use crate::{Checkpointed, FilePages, Identity, Pages};
use paxos::Recovered;
use placement::{Founding, Membership, Roster, ShardId};
use std::collections::BTreeMap;
use std::path::Path;

/// Bytes of memory for redb's cache.
const CACHE: usize = 16 << 20;

/// How far an inspection has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Segments of the log that have been read, and how many there are.
    Log(u64, u64),
    /// Pages that have been read, and how many there are.
    Pages(u64, u64),
}

/// What a data directory holds, once all of it has been found intact.
pub struct Inspection {
    /// The cluster, node and incarnation that the data belongs to.
    pub identity: Identity,
    /// How often the directory has been opened.
    pub boots: u64,
    /// What the log holds.
    pub log: LogContents,
    /// Number of pages, over all shards.
    pub pages: u64,
    /// Every shard that is in either store.
    pub shards: BTreeMap<ShardId, InspectedShard>,
    /// The page store, open read-only.
    pub store: FilePages,
}

/// What an inspection found out about one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InspectedShard {
    /// What a replica would start from; `None` if this node has left the shard.
    pub recovered: Option<Recovered>,
    /// Whether the node has joined or left the shard, if that differs from how the shard began.
    pub membership: Option<Membership>,
    /// Number of pages in its checkpoint.
    pub pages: u64,
    /// Bytes of these pages.
    pub page_bytes: u64,
}

impl DataDir {
    /// Reads everything in the directory of a node that is not running: every frame and record of the log and every
    /// page. Also checks that log and pages fit together. Nothing is changed.
    pub fn inspect(path: &Path, mut progress: impl FnMut(Progress)) -> Result<Inspection, DataError> {
        let (_lock, meta) = lock_and_identify(path)?;
        let meta = meta.ok_or_else(|| DataError::Empty { path: path.to_owned() })?;
        let identity = meta.identity;
        text_file::read::<Peers>(&path.join("PEERS"))?;
        text_file::read::<Upgrade>(&path.join("UPGRADE"))?;
        text_file::read::<Founding>(&path.join("FOUNDING"))?;
        text_file::read::<Roster<()>>(&path.join("ROSTER"))?;
        Boots::read(path)?;
        // The pages come first, because they say how much of the log must exist.
        let store = FilePages::open_to_read(&super::pages_path(path), identity, CACHE)?;
        let known = Checkpointed::read(&store)?;
        let log_progress = |done, of| progress(Progress::Log(done, of));
        let (log, recovered) = log::read(&super::log_dir(path), identity, &known, log_progress)?;
        let mut shards: BTreeMap<ShardId, InspectedShard> = BTreeMap::new();
        for (shard, recovered) in recovered {
            shards.entry(shard).or_default().recovered = Some(recovered);
        }
        for (shard, membership) in store.memberships()? {
            shards.entry(shard).or_default().membership = Some(membership);
        }
        let mut pages = 0;
        store.each_page(|shard, bytes, done, of| {
            let shard = shards.entry(shard).or_default();
            shard.pages += 1;
            shard.page_bytes += bytes as u64;
            pages = done;
            progress(Progress::Pages(done, of));
        })?;
        Ok(Inspection { identity, boots: meta.boots, log, pages, shards, store })
    }
}
