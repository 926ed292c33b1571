//! The [parts](primitives::part) of a land. Each owns its state, pages, size, split and merge, and none changes another.
//!
//! | module | state |
//! |---|---|
//! | `chunks` | the fields, with their cheers and documents; loaded on demand |
//! | `ownership` | the index of those fields, by player and by chunk |
//! | `tenures` | when each player last worked in each chunk |
//! | `estate_reports`, `estate_index` | both ends of the index that tells a player's shard where the player has land |
//! | `ledger` | wallets, the outbox of payments to them, and the totals |
//! | `profiles`, `documents` | players' logins and progress; a studio's own data |
//! | `activities`, `histories` | players' outgoing errands and trades; the errands that ran here |
//! | `journal` | audited actions; loaded on demand |
//! | `bindings`, `request_keys` | first-wins records |
//! | `access` | bans and revocations |
//! | `table`, `dirty_set` | what parts are built from |

pub mod access;
pub mod activities;
pub mod bindings;
pub mod chunks;
mod dirty_set;
pub mod documents;
pub mod estate_index;
pub mod estate_reports;
pub mod histories;
pub mod journal;
pub mod ledger;
pub mod ownership;
pub mod profiles;
pub mod request_keys;
pub mod table;
pub mod tenures;

use crate::page::PageKey;

/// The most chunks, and the most segments, that one eviction looks at.
const MAX_SCANNED: usize = 4_096;

impl PageKey {
    /// The length of the prefix of this page that recovery needs; `None` for all of it. Of a [lazy page](crate::LazyPage), only a chunk's owners or a
    /// segment's summary are loaded at once.
    pub fn needed(key: &[u8], page: &[u8]) -> Option<usize> {
        match *key.first()? {
            Self::CHUNK_TAG => Some(chunks::encoding::owner_prefix(page).len()),
            Self::SEGMENT_TAG => Some(journal::needed_len(page)),
            _ => None,
        }
    }
}
