//! [`Land`], and its operations. They change the state only through the methods of its [parts](crate::parts).
//!
//! | module | operations |
//! |---|---|
//! | `fields`, `views` | commands about fields; reads of fields |
//! | `cheers`, `tenures`, `estates` | cheers; land that lapses; the estate index |
//! | `payments` | wallets and payments |
//! | `errand_sender`, `errand_receiver` | both ends of exactly-once calls between shards |
//! | `trades` | offers, and the atomic commit of trades |
//! | `actions`, `access`, `accounts` | keyed commands; bans and revocations; registration, logins, progress and deletion |
//! | `documents`, `shared_documents`, `changes` | a studio's own data; its atomic changes |
//! | `channels`, `sweep` | posts, reports, removals and reads of lines; the search for lines to purge |
//! | `notices` | what has changed, and the events for the history service |
//! | `persistence`, `cache`, `paged_parts` | checkpoints, splits and merges; loading and evicting pages |
//! | `audit`, `reconcile` | checks of a whole world; its repair after a shard has lost the end of its log |

mod access;
mod accounts;
pub mod actions;
pub mod audit;
pub mod cache;
mod changes;
mod channels;
mod cheers;
mod documents;
mod errand_receiver;
mod errand_sender;
mod estates;
mod fields;
mod notices;
mod paged_parts;
mod payments;
mod persistence;
pub mod reconcile;
mod shared_documents;
pub mod sweep;
mod tenures;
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
use crate::parts::histories::Histories;
use crate::parts::journal::Journal;
use crate::parts::ledger::Ledger;
use crate::parts::ownership::Ownership;
use crate::parts::paged_table::{Paged, PagedRow};
use crate::parts::profiles::Profiles;
use crate::parts::request_keys::RequestKeys;
use crate::parts::shared_documents::SharedDocuments;
use crate::parts::table::Row;
use crate::parts::tenures::Tenures;
use intershard::Asker;
use notices::Notices;
use paged_parts::paged_parts;
use persistence::StoredHead;
use primitives::part::Part;
use world::play::Context;
use world::rules::logic::Verdict;
use world::{
    Acorns, Command, CommandKind, EventKind, FeatureLevel, Millis, Outcome, PlayerName, RuleBook, TerrainMap,
    WorldEvent, WorldSeed,
};

/// More changes of one field than a lost history can have had.
pub const SKIPPED_VERSIONS: u32 = 1_000_000;

paged_parts! {
    /// The replicated state of a land.
    #[derive(Clone, Debug, Default)]
    struct Parts {
        chunks: Chunks,
        ledger: Ledger,
        ownership: Ownership,
        tenures: Tenures,
        estate_reports: EstateReports,
        estate_index: EstateIndex,
        profiles: Profiles,
        documents: PlayerDocuments => Documents(player),
        shared_documents: SharedDocuments => Shared(id),
        channels: Channels => Lines(id),
        activities: Activities => Activity(player),
        histories: Histories => History(bucket, player),
        journal: Journal,
        bindings: Bindings,
        request_keys: RequestKeys,
        access: AccessRecords,
    }
}

/// One shard's part of the world. It does not know its range of buckets: it keeps what it is given.
#[derive(Clone, Debug)]
pub struct Land {
    seed: WorldSeed,
    rules: RuleBook,
    terrain: TerrainMap,
    /// The feature level of the log.
    level: FeatureLevel,
    /// See [`Land::begin`].
    entry: u64,
    parts: Parts,
    head: StoredHead,
    notices: Notices,
}

impl Land {
    /// Land that was never touched.
    pub fn new(seed: WorldSeed, rules: RuleBook) -> Self {
        Self {
            seed,
            rules,
            terrain: TerrainMap::new(seed),
            level: FeatureLevel::FIRST,
            entry: 0,
            parts: Parts::default(),
            head: StoredHead::NONE,
            notices: Notices::default(),
        }
    }

    /// The seed that the world grew from.
    pub fn seed(&self) -> WorldSeed {
        self.seed
    }

    /// The rule book in force.
    pub fn rules(&self) -> &RuleBook {
        &self.rules
    }

    /// Sets the position of the log entry that is applied next. Positions are opaque, and must increase.
    pub fn begin(&mut self, entry: u64) {
        self.entry = entry;
    }

    /// Seeds the hash tables with a number that players cannot know. It affects nothing but speed.
    pub fn reseed(&mut self, secret: u64) {
        self.parts.reseed(secret);
    }

    /// Warms the CPU's cache for the claims of these players.
    pub fn prefetch_claimants<'a>(&self, players: impl Iterator<Item = &'a PlayerName>) {
        self.parts.ownership.prefetch(players);
    }

    /// Sets the log's feature level. From level 2 on, checkpoints list the owners of each chunk instead of the land of each player. From
    /// level 3 on, the fields of new offers are appraised. From level 4 on, owners are reported to the estate index.
    pub fn raise(&mut self, level: FeatureLevel) {
        self.level = level;
        self.parts.raise(level);
        if level >= FeatureLevel::FOURTH && !self.parts.estate_reports.is_enabled() {
            self.backfill_after(None);
        }
    }

    /// Replaces the rules.
    pub fn adopt(&mut self, rules: RuleBook) {
        let former = std::mem::replace(&mut self.rules, rules);
        self.uncount_former_camps(&former.mechanics);
        self.align_tenures();
        self.emit(|_| WorldEvent::new(EventKind::RulesChanged));
    }

    /// Gives every field that changes from now on a version above `floor`, so that no version of a lost history is used again. The numbers
    /// of lines skip ahead with it, and from feature level 7 those of offers.
    pub fn skip_versions(&mut self, floor: u32) {
        self.parts.chunks.skip_versions(floor);
    }

    /// Skips the versions of a history that was lost at `now`, in a world whose fields have versions up to `highest`. The floor follows the
    /// clock, so it also exceeds that of an earlier return to the same state.
    pub fn skip_lost_numbers(&mut self, now: Millis, highest: u32) {
        let clock = now.epoch_seconds();
        let past_known = highest.max(self.version_floor()).saturating_add(SKIPPED_VERSIONS + clock % SKIPPED_VERSIONS);
        self.skip_versions(clock.max(past_known));
    }

    /// See [`Land::skip_versions`].
    pub fn version_floor(&self) -> u32 {
        self.parts.chunks.version_floor()
    }

    /// Carries out `player`'s command at log time `now`.
    ///
    /// The command's chunk must be in memory. If it is not, the caller has a bug, and this panics.
    pub fn apply(&mut self, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        self.apply_for(Asker::default(), now, player, command)
    }

    /// Like [`Land::apply`]. If the command becomes an errand, [`Land::conclude`] later returns its outcome together with `asker`.
    pub fn apply_for(&mut self, asker: Asker, now: Millis, player: &PlayerName, command: &Command) -> Outcome {
        self.apply_with_verdict(asker, now, player, command, None)
    }

    /// Like [`Land::apply_for`], with the game server's verdict on the command. Only a command that has a guard needs one.
    pub fn apply_with_verdict(
        &mut self,
        asker: Asker,
        now: Millis,
        player: &PlayerName,
        command: &Command,
        verdict: Option<Verdict>,
    ) -> Outcome {
        if let Some(Err(rejection)) = self.rules.mechanics.logic.guard(command).map(|guard| guard.check(verdict)) {
            return Outcome::Rejected(rejection);
        }

        let result = match command.kind() {
            CommandKind::Verb(_, field) if command.funds().is_none() => {
                let context = Context { field, player, now };
                let done = self.farm(context, |play| {
                    let deed = play.apply(context, command, Acorns::ZERO)?.deed;
                    Ok(Outcome::Done { deed, field: play.view(field) })
                });
                match done {
                    Ok(outcome) => return outcome,
                    Err(rejection) => Err(rejection),
                }
            }
            CommandKind::Verb(..) => self.send_command(asker, now, *player, command).map(Outcome::UnderWay),
            CommandKind::Register => Ok(self.register(player, asker, now)),
            CommandKind::Trade(bargain) => self.bargain(asker, now, *player, bargain).map(Outcome::UnderWay),
            CommandKind::Edit(change) => self.edit(asker, now, *player, change),
            CommandKind::Call(answer) => self.call(asker, now, *player, answer),
            CommandKind::Post(post) => self.post(now, Some(*player), post).map(Outcome::Posted),
            CommandKind::ReportLine(line) => self.report_line(now, *player, line).map(|()| Outcome::LineReported),
        };

        // The outcome is stored for retries.
        result.unwrap_or_else(Outcome::Rejected).for_level(self.level)
    }
}

#[cfg(test)]
mod tests;
