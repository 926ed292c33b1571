//! The addresses at which the peers were found, for the time in which DNS still has their old ones.
//!
//! In a rolling restart every node gets a new address. Without the file `ADDRESSES`, the last node would find none of the others.

use crate::hint_file::HintFile;
use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use transport::{Address, Sighting};
use world::Millis;

/// By then DNS has caught up. A copy of the data that is started later must not call the original cluster.
const KEEP_MS: u64 = 10 * 60 * 1_000;

#[derive(Debug)]
pub struct PeerAddresses {
    file: HintFile<Vec<StoredSighting>>,
    /// What this process has seen.
    known: BTreeMap<NodeId, SocketAddr>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct StoredSighting {
    sighting: Sighting,
    since: Millis,
}

impl StoredSighting {
    fn is_recent(&self, now: Millis) -> bool {
        now.0.abs_diff(self.since.0) < KEEP_MS
    }
}

impl PeerAddresses {
    /// It must be called inside a tokio runtime.
    pub fn open(data: &Path) -> Self {
        Self { file: HintFile::open(data, "ADDRESSES"), known: BTreeMap::new() }
    }

    /// The sightings that DNS may not have yet, also those from before a restart.
    pub fn recent(&self, now: Millis) -> impl Iterator<Item = Sighting> {
        self.file.latest().into_iter().filter(move |stored| stored.is_recent(now)).map(|stored| stored.sighting)
    }

    /// Returns whether the address is new to this process.
    pub fn record(&mut self, sighting: &Sighting, now: Millis) -> bool {
        let is_new = self.known.insert(sighting.node, sighting.found) != Some(sighting.found);
        if is_new && matches!(sighting.configured, Address::Name(..)) {
            let mut all = self.file.latest();
            all.retain(|stored| stored.sighting.node != sighting.node && stored.is_recent(now));
            all.push(StoredSighting { sighting: sighting.clone(), since: now });
            self.file.store(&all);
        }
        is_new
    }
}
