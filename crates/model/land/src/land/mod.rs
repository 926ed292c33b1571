//! [`Land`], and its operations. They change the state only through the methods of its [parts](crate::parts).
//!
//! | module | operations |
//! |---|---|
//! | `borrows` | the table of which operations may change which parts |
//! | `lifecycle`, `deletion` | what a deletion, an export and a restore do with each part; the steps of a deletion |
//! | `commands`, `actions` | the dispatch of players' commands, and of actions |
//! | `errand_sender`, `errand_receiver` | both ends of exactly-once calls between shards |
//! | `fields`, `views`, `queries` | commands about fields; reads of fields; the most common reads |
//! | `cheers`, `tenures`, `estates` | cheers; land that lapses; the estate index |
//! | `accounts`, `payments`, `keyed_commands` | registration, logins and progress; wallets; a service's grants, charges and seizures |
//! | `trades` | offers, and the atomic commit of trades |
//! | `access`, `bindings`, `journal` | bans and revocations; first-wins records; audited actions |
//! | `documents`, `shared_documents`, `changes` | a studio's own data; its atomic changes |
//! | `timers`, `player_list` | setting and firing timers; the pages of all players |
//! | `channels`, `sweep` | posts, reports, removals and reads of lines; the search for lines to purge |
//! | `notices` | what has changed, and the events for the history service |
//! | `persistence`, `cache`, `paged_parts` | checkpoints, splits and merges; loading and evicting pages |
//! | `audit`, `reconcile` | checks of a whole world; its repair after a shard has lost the end of its log |

mod access;
mod accounts;
pub mod actions;
pub mod audit;
mod bindings;
pub mod borrows;
pub mod cache;
mod changes;
mod channels;
mod cheers;
mod commands;
mod deletion;
mod documents;
mod errand_receiver;
mod errand_sender;
mod estates;
mod fields;
mod journal;
mod keyed_commands;
pub mod lifecycle;
pub mod notices;
mod paged_parts;
mod payments;
mod persistence;
mod player_list;
mod queries;
pub mod reconcile;
mod shared_documents;
pub mod sweep;
mod tenures;
mod timers;
pub mod trades;
mod views;

use crate::page::{LazyPage, PageError, PageKey};
use crate::parts::access::AccessRecords;
use crate::parts::activities::Activities;
use crate::parts::bindings::Bindings;
use crate::parts::channels::Channels;
use crate::parts::chunks::Chunks;
use crate::parts::documents::PlayerDocuments;
use crate::parts::estate_index::EstateIndex;
use crate::parts::estate_reports::EstateReports;
use crate::parts::expiry::ExpiryPass;
use crate::parts::inbox::Inbox;
use crate::parts::journal::Journal;
use crate::parts::ledger::Ledger;
use crate::parts::ownership::Ownership;
use crate::parts::paged_table::{Paged, PagedRow};
use crate::parts::profiles::Profiles;
use crate::parts::request_keys::RequestKeys;
use crate::parts::shared_documents::SharedDocuments;
use crate::parts::table::Row;
use crate::parts::tenures::Tenures;
use crate::parts::timers::Timers;
use lifecycle::{Deletion, Lifecycle, Restore};
use notices::Notices;
use paged_parts::paged_parts;
use persistence::StoredHead;
use primitives::part::Part;
use world::{EventKind, FeatureLevel, Millis, RuleBook, TerrainMap, WorldEvent, WorldSeed};

paged_parts! {
    /// The replicated state of a land.
    #[derive(Clone, Debug, Default)]
    pub struct Parts {
        chunks: Chunks {
            deletion: Deletion::WithFields,
            export: ["fields", "documents"],
            restore: Restore::SkipVersions(|land, floor| land.parts.chunks.skip_versions(floor))
        }
        ledger: Ledger {
            deletion: Deletion::EraseWhenIdle(|land, player| land.accounts_mut().erase_wallet(player)),
            export: ["player"], restore: Restore::Reconcile
        }
        ownership: Ownership { deletion: Deletion::WithFields, export: ["fields"], restore: Restore::Nothing }
        tenures: Tenures { deletion: Deletion::WithFields, export: [], restore: Restore::Nothing }
        estate_reports: EstateReports { deletion: Deletion::WithFields, export: [], restore: Restore::Reconcile }
        estate_index: EstateIndex {
            deletion: Deletion::Erase(|land, player| land.parts.estate_index.remove(player)),
            export: [], restore: Restore::Reconcile
        }
        profiles: Profiles {
            deletion: Deletion::Erase(|land, player| land.accounts_mut().erase_profile(player)),
            export: ["player", "progress"], restore: Restore::Reconcile
        }
        documents: PlayerDocuments => Documents(player) {
            deletion: Deletion::Erase(|land, player| land.documents_mut().erase_documents(player)),
            export: ["documents"], restore: Restore::FollowClock
        }
        // The restore also holds the timers, because a copy must not call the production server.
        timers: Timers => Timers(id) {
            deletion: Deletion::Erase(|land, player| land.timers_mut().erase_timers(player)),
            export: ["timers"], restore: Restore::FollowClock
        }
        // A shared document belongs to the studio, even if it names the player.
        shared_documents: SharedDocuments => Shared(id) { deletion: Deletion::Kept, export: [], restore: Restore::FollowClock }
        // A leader's sweep purges the player's lines in other channels, and the archive repeats removals.
        channels: Channels => Lines(id) {
            deletion: Deletion::Erase(|land, player| land.channels_mut().erase_channels(player)),
            export: ["lines"], restore: Restore::FollowFloor
        }
        // The numbers of offers follow the floor too.
        activities: Activities => Activity(player) {
            deletion: Deletion::EraseWhenIdle(|land, player| land.activities_mut().erase_trades(player)),
            export: ["trades"], restore: Restore::Reconcile
        }
        inbox: Inbox => Inbox(bucket, player) { deletion: Deletion::Cleanup, export: [], restore: Restore::Reconcile }
        // An entry is the studio's record of what it has done. It has digests in place of values, and expires.
        journal: Journal { deletion: Deletion::Kept, export: ["actions"], restore: Restore::Nothing }
        bindings: Bindings { deletion: Deletion::Cleanup, export: [], restore: Restore::Nothing }
        // A key expires after ten minutes.
        request_keys: RequestKeys { deletion: Deletion::Kept, export: [], restore: Restore::Nothing }
        // The record of the deletion refuses the player's tokens for good.
        access: AccessRecords { deletion: Deletion::Kept, export: ["player"], restore: Restore::RepeatLater }
    }
}

/// What every operation may read.
#[derive(Clone, Debug)]
pub struct Environment {
    seed: WorldSeed,
    rules: RuleBook,
    terrain: TerrainMap,
    /// The feature level of the log.
    level: FeatureLevel,
    /// See [`Land::begin`].
    entry: u64,
}

/// One shard's part of the world. It does not know its range of buckets: it keeps what it is given.
#[derive(Clone, Debug)]
pub struct Land {
    env: Environment,
    parts: Parts,
    head: StoredHead,
    notices: Notices,
}

impl Land {
    /// Land that was never touched.
    pub fn new(seed: WorldSeed, rules: RuleBook) -> Self {
        let env = Environment { seed, rules, terrain: TerrainMap::new(seed), level: FeatureLevel::FIRST, entry: 0 };
        Self { env, parts: Parts::default(), head: StoredHead::NONE, notices: Notices::default() }
    }

    /// The parts, for a read that concerns only one of them.
    #[inline]
    pub fn parts(&self) -> &Parts {
        &self.parts
    }

    /// What the operations have changed and recorded, for the caller to take.
    #[inline]
    pub fn notices(&mut self) -> &mut Notices {
        &mut self.notices
    }

    /// The seed that the world grew from.
    pub fn seed(&self) -> WorldSeed {
        self.env.seed
    }

    /// The rule book in force.
    pub fn rules(&self) -> &RuleBook {
        &self.env.rules
    }

    /// Sets the position of the log entry that is applied next. Positions are opaque, and must increase.
    pub fn begin(&mut self, entry: u64) {
        self.env.entry = entry;
    }

    /// Forgets the idempotency keys that have expired at log time `now`.
    pub fn expire_request_keys(&mut self, now: Millis) {
        self.parts.request_keys.expire(now);
    }

    /// Seeds the hash tables with a number that players cannot know. It affects nothing but speed.
    pub fn reseed(&mut self, secret: u64) {
        self.parts.reseed(secret);
    }

    /// Sets the log's feature level. From level 2 on, checkpoints list the owners of each chunk instead of the land of each player. From
    /// level 3 on, the fields of new offers are appraised. From level 4 on, owners are reported to the estate index.
    pub fn raise(&mut self, level: FeatureLevel) {
        self.env.level = level;
        self.parts.raise(level);
        if level >= FeatureLevel::FOURTH && !self.parts.estate_reports.is_enabled() {
            self.estates_mut().backfill_after(None);
        }
    }

    /// Replaces the rules.
    pub fn adopt(&mut self, rules: RuleBook) {
        let former = std::mem::replace(&mut self.env.rules, rules);
        self.accounts_mut().uncount_former_camps(&former.mechanics);
        self.fields_mut().align_tenures();
        self.notices.emit(|| WorldEvent::new(EventKind::RulesChanged));
    }

    /// Counts `ticks` more hours, and forgets what has expired.
    pub fn tick(&mut self, ticks: u64) {
        self.parts.journal.advance(self.env.level, ticks);
        if self.env.level >= FeatureLevel::FIFTH {
            let pass = ExpiryPass { hours: ticks, ticks: self.parts.journal.ticks() };
            self.parts.ledger.expire_payables(pass);
            self.parts.estate_index.expire(pass);
        }
    }

    /// Whether anything ages by ticks.
    pub fn needs_ticks(&self) -> bool {
        let may_expire = !self.parts.ledger.outbox().is_empty() || self.parts.estate_index.may_have_tombstones();
        may_expire && self.env.level >= FeatureLevel::FIFTH
            || self.parts.journal.len() > 0
            || !self.parts.tenures.is_empty()
            || !self.parts.channels.is_unused()
            || self.access().is_ageing()
    }
}

#[cfg(test)]
mod tests;
