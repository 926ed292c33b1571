//! What a deletion, an export and a restore do with each part. A part's row in `Parts` says so, or the crate does not compile.

use super::{LIFECYCLES, Land};
use crate::page::{PageError, PageKey};
use crate::parts::access::AccessRecords;
use primitives::AccessRecord;
use world::{Millis, PlayerName};

/// More changes of one field than a lost history can have had.
pub const SKIPPED_VERSIONS: u32 = 1_000_000;

/// The declaration of one part.
pub(super) struct Lifecycle {
    pub deletion: Deletion,
    /// The members of a player's export that show the part; the client's `service/export.rs` fills them. A test compares them with the export's JSON.
    pub export: &'static [&'static str],
    pub restore: Restore,
}

/// What becomes of a deleted player's data in a part.
pub(super) enum Deletion {
    /// [`Action::Close`](actions::Action::Close) calls this, and so does each of its retries. The player's [rows](world::PlayerPage::All) are in memory.
    Erase(fn(&mut Land, PlayerName)),
    /// Like [`Deletion::Erase`], once the player has no errand or trade under way.
    EraseWhenIdle(fn(&mut Land, PlayerName)),
    /// The data ends with the player's fields, which [`Action::Release`](actions::Action::Release) frees.
    WithFields,
    /// The data is outside the player's shard, and the gateway's cleanup removes it with an action of its own.
    Cleanup,
    /// The data stays. The row says why, and so must `docs/accounts.md`.
    Kept,
}

/// What a part needs after the world has gone back to an earlier state, as in a restore, a recovery or a rollback.
pub(super) enum Restore {
    /// Nothing: no client and no other shard remembers a number of the part.
    Nothing,
    /// Clients remember its versions, so this function moves them above a floor.
    SkipVersions(fn(&mut Land, u32)),
    /// Clients remember its numbers, which the part derives from the floor of the fields' versions.
    FollowFloor,
    /// Clients remember its versions, each of which is at least the log time of its write.
    FollowClock,
    /// Other shards have the other end of its records, and [`reconcile`](crate::reconcile()) makes both agree.
    Reconcile,
    /// The archive repeats its later changes, because going back would undo a ban or a revocation.
    RepeatLater,
}

/// The members of a player's export that the parts of a land fill.
#[doc(hidden)]
pub fn exported_members() -> impl Iterator<Item = &'static str> {
    LIFECYCLES.iter().flat_map(|part| part.export).copied()
}

impl Land {
    /// Gives every field that changes from now on a version above `floor`, so that no version of a lost history is used again. The numbers
    /// of lines skip ahead with it, and from feature level 7 those of offers.
    pub fn skip_versions(&mut self, floor: u32) {
        for part in LIFECYCLES {
            if let Restore::SkipVersions(skip) = part.restore {
                skip(self, floor);
            }
        }
    }

    /// Skips the versions of a history that was lost at `now`, in a world whose fields have versions up to `highest`. The floor follows the
    /// clock, so it also exceeds that of an earlier return to the same state.
    pub fn skip_lost_numbers(&mut self, now: Millis, highest: u32) {
        let clock = now.epoch_seconds();
        let past_known =
            highest.max(self.parts.chunks.version_floor()).saturating_add(SKIPPED_VERSIONS + clock % SKIPPED_VERSIONS);
        self.skip_versions(clock.max(past_known));
    }

    /// Adds a record to the access list, unless a later one supersedes it.
    pub fn insert_access(&mut self, record: AccessRecord) {
        self.parts.access.insert(record);
    }

    /// Decodes the page of a [`PageKey::Access`].
    pub fn access_record(key: PageKey, page: &[u8]) -> Result<AccessRecord, PageError> {
        AccessRecords::decode(key, page)
    }
}
