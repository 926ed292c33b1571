//! The [parts](primitives::part) of a land. Each owns its state, pages, size, split and merge, and none changes another.
//!
//! | module | state |
//! |---|---|
//! | `chunks` | the fields, with their cheers and documents; loaded on demand |
//! | `ownership` | the index of those fields, by player and by chunk |
//! | `tenures` | when each player last worked in each chunk |
//! | `estate_reports`, `estate_index` | both ends of the index that tells a player's shard where the player has land |
//! | `ledger` | wallets, the outbox of payments to them, and the totals |
//! | `profiles`, `documents` | players' logins and progress; a studio's own data, loaded on demand |
//! | `shared_documents` | the documents under keys; loaded on demand |
//! | `channels` | the lines of channels; loaded on demand |
//! | `activities`, `inbox` | players' outgoing errands and trades; the errands that ran here; idle ones are loaded on demand |
//! | `journal` | audited actions; loaded on demand |
//! | `bindings`, `request_keys` | first-wins records |
//! | `timers` | the players' timers, and when they are due |
//! | `access` | bans and revocations |
//! | `table`, `paged_table`, `clock_hand`, `key_filter`, `dirty_set`, `expiry` | what parts are built from |

pub mod access;
pub mod activities;
pub mod bindings;
pub mod channels;
pub mod chunks;
mod clock_hand;
mod dirty_set;
pub mod documents;
pub mod estate_index;
pub mod estate_reports;
pub mod expiry;
pub mod inbox;
pub mod journal;
mod key_filter;
pub mod ledger;
pub mod ownership;
pub mod paged_table;
pub mod profiles;
pub mod request_keys;
pub mod shared_documents;
pub mod table;
pub mod tenures;
pub mod timers;

use crate::page::PageKey;
use std::collections::BTreeMap;

/// The most pages of one kind that one eviction looks at.
const MAX_SCANNED: usize = 4_096;

/// A map that loses its last entry would keep its root, which is larger than most rows.
fn remove_and_shrink<K: Ord, V>(map: &mut BTreeMap<K, V>, key: &K) -> Option<V> {
    let removed = map.remove(key);
    if map.is_empty() {
        *map = BTreeMap::new();
    }
    removed
}

impl PageKey {
    /// The length of a chunk's owners or a segment's summary, with which their pages begin; `None` for any other page.
    pub fn needed(key: &[u8], page: &[u8]) -> Option<usize> {
        match *key.first()? {
            Self::CHUNK_TAG => Some(chunks::encoding::owner_prefix(page).len()),
            Self::SEGMENT_TAG => Some(journal::needed_len(page)),
            _ => None,
        }
    }
}
