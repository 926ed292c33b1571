//! The engine's interface to the game. No other module of `shard`, and none of `host`, imports the game's crates.
//!
//! The engine orders [`Input`]s, passes them to `Game::apply` and reads the [`Event`]s that result. It stores the game's pages and
//! answers queries from them without interpreting either.
//!
//! | module | content |
//! |---|---|
//! | `input` | the log items that the game applies, with their routing and feature level |
//! | `apply` | `apply`, its outputs and its events |
//! | `queries` | answers to queries, and the chunks that they need |
//! | `cheers` | the counts of cheers in answers |
//! | `pending` | the payments, errands and transactions that wait for other shards |
//! | `timers` | what the host asks about timers |
//! | `pages` | checkpoint pages, eviction, split and merge |
//! | `memory` | what writes and outcomes cost in memory |
//! | `checksum` | the game's part of the rolling checksum |

mod apply;
mod checksum;
mod cheers;
mod input;
mod memory;
mod pages;
mod pending;
mod queries;
mod timers;

pub use apply::{CommandEnded, Event, FieldChange, Output};
pub use cheers::OutboxCheers;
pub(crate) use cheers::outbox_cheers;
pub use input::{Input, ShardSlot};
pub(crate) use memory::heap_bytes;
pub(crate) use pages::PageHome;
pub use queries::is_local;
pub(crate) use queries::scanned_chunks;
pub use timers::OldestTimer;
// The values that the engine stores or carries without interpreting them.
pub use intershard::{Debt, Errand, Report};
pub use intershard::{EstateReport, EstateReportId, Payment};
pub use land::{LazyPage, PageError, Sweep};
pub use world::rules::version::check as check_rules_version;
pub use world::{Block, Census, ErrandId, Outcome, RuleBook, Shift, Zoom};

use actions::{AccessChange, Action, ActionRequest, Actor, PruneStep};
use bytes::Bytes;
use land::Land;
use primitives::{AccessList, ChunkId, FeatureLevel, Millis, WorldSeed};

/// The game state of one shard.
#[derive(Debug)]
pub struct Game(Land);

impl Game {
    pub(crate) fn new(seed: WorldSeed, rules: RuleBook, level: FeatureLevel) -> Self {
        let mut game = Self(Land::new(seed, rules));
        game.raise(level);
        game
    }

    /// The log has reached this feature level.
    pub(crate) fn raise(&mut self, level: FeatureLevel) {
        self.0.raise(level);
    }

    /// Seeds the game's hash tables with a number that players cannot know.
    pub(crate) fn reseed(&mut self, secret: u64) {
        self.0.reseed(secret);
    }

    /// Puts these rules into force.
    pub(crate) fn adopt(&mut self, rules: RuleBook) {
        self.0.adopt(rules);
    }

    /// Counts this many hours towards the age of what the game remembers.
    pub(crate) fn tick(&mut self, hours: u64) {
        self.0.tick(hours);
    }

    /// Whether anything in the game ages by ticks.
    pub(crate) fn needs_ticks(&self) -> bool {
        self.0.needs_ticks()
    }

    /// The actions that are due at log time `now`, which the leader must propose. A repeated one changes nothing.
    pub(crate) fn due_actions(&self, now: Millis) -> impl Iterator<Item = ActionRequest> {
        let expiries =
            self.access().overdue(now).map(|player| own("expire", Action::Access(AccessChange::Expire(player))));
        expiries.chain(self.0.fields().lapsed().map(|(player, chunk)| own("lapse", Action::Lapse(player, chunk))))
    }

    /// The log time from which an action may be due, unless only a tick can make one due.
    pub(crate) fn next_due(&self) -> Option<Millis> {
        self.0.fields().lapsed().next().map(|_| Millis(0)).or_else(|| self.access().next_deadline())
    }

    /// Whether an action can become due while nothing arrives.
    pub(crate) fn has_timers(&self) -> bool {
        self.rules().mechanics.lapses_after_h.is_some()
            || self.access().next_deadline().is_some()
            || self.0.channels().needs_sweeps()
    }

    /// The ticks and the version of the rules, each change of which calls for a sweep; `None` if the game needs none.
    #[inline]
    pub(crate) fn sweep_epoch(&self) -> Option<(u64, u32)> {
        self.0.channels().needs_sweeps().then(|| (self.0.parts().journal.ticks(), self.rules().version))
    }

    /// Takes a step of the search for expired lines and for those of deleted players. Returns the actions that erase them, and the step's
    /// cost in bytes.
    pub(crate) fn sweep(
        &self,
        sweep: &mut Sweep,
        stored: &[(Bytes, Bytes)],
        now: Millis,
        access: &AccessList,
    ) -> (impl Iterator<Item = ActionRequest> + use<>, usize) {
        let step = self.0.channels().sweep(sweep, stored, now, &|player| access.standing(player).status.is_deleted());
        (step.purges.into_iter().map(|purge| own("purge", Action::Purge(Box::new(purge)))), step.cost)
    }

    /// The action that ages the access list by `hours`, unless nothing in it expires.
    pub(crate) fn access_ageing(&self, hours: u64, wall: Millis) -> Option<ActionRequest> {
        let hours = self.access().horizon().hours.saturating_add(hours);
        let step = AccessChange::Prune(PruneStep::Age { hours, wall });
        self.access().is_ageing().then(|| own("prune", Action::Access(step)))
    }

    /// The access list, if this is the directory's shard.
    pub fn access(&self) -> &AccessList {
        self.0.access()
    }

    /// The number of entries in the journal.
    pub fn journal_len(&self) -> usize {
        self.0.parts().journal.len()
    }

    /// The rules in force.
    pub fn rules(&self) -> &RuleBook {
        self.0.rules()
    }

    /// The number of owned fields, which is the shard's size for placement.
    pub fn owned_fields(&self) -> u64 {
        self.0.parts().ownership.owned()
    }

    /// The number of wallets.
    pub fn wallets(&self) -> u64 {
        self.0.parts().ledger.wallets().len() as u64
    }

    /// The chunks with owned fields, and how many each has.
    pub(crate) fn owned_by_chunk(&self) -> impl Iterator<Item = (ChunkId, u16)> {
        self.0.parts().ownership.by_chunk()
    }

    /// The whole game state, for checkers and offline tools. The engine does not use it.
    pub fn land(&self) -> &Land {
        &self.0
    }

    /// The same, for offline tools that change it.
    pub fn land_mut(&mut self) -> &mut Land {
        &mut self.0
    }

    /// The acorns that recoveries have booked here: those that appeared, and those that went missing.
    pub fn unaccounted(&self) -> (u64, u64) {
        let totals = self.0.parts().ledger.totals();
        (totals.surplus.0, totals.missing.0)
    }
}

/// A request of the shard's leader.
fn own(key: &str, action: Action) -> ActionRequest {
    ActionRequest { action, key: key.to_owned(), actor: Actor::default(), reason: String::new() }
}
