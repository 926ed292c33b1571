//! One shard's part of the world: the chunks and the players whose buckets it holds.
//!
//! [`Land::apply`] is a pure function of the state, the log's time and a command, so every replica that applies the same log holds the same
//! land. A [`Land`] does not know its range of buckets: it keeps what it is given.
//!
//! A replica calls:
//!
//! 1. [`Land::new`] at the beginning of the world, or [`Land::restore`] from the pages of a checkpoint;
//! 2. for each entry of the log [`Land::apply`], [`Land::receive`] or [`Land::settle`]; a command's chunk must be
//!    [`Readiness::Ready`] first, otherwise its page goes to [`Land::load_chunk`];
//! 3. at a checkpoint [`Land::take_changes`], whose pages are written atomically; once they are durable, [`Land::evict_cold`].
//!
//! | module | what it holds |
//! |---|---|
//! | `farm` | the rules of each command about a field |
//! | `camps`, `tenures` | the camps that land needs; land that lapses |
//! | `progress` | levels, daily orders and blocked names |
//! | `estate` | the ownership index, by player and by chunk |
//! | `estate_reports`, `estate_index` | both ends of the index that tells a player's shard where the player has land |
//! | `ledger` | wallets, and the outbox of payments to them |
//! | `errand_sender`, `errand_receiver` | both ends of exactly-once calls between shards |
//! | `trades` | offers, and the atomic commit of trades |
//! | `actions`, `access` | keyed commands; the access list |
//! | `accounts` | registration, external identities and deletion |
//! | `journal`, `bindings`, `request_keys` | the record of audited actions; first-wins records |
//! | `documents`, `changes` | a studio's own data; its atomic changes |
//! | `cheers` | the grow-only set of cheers |
//! | `recorder` | the events for the history service |
//! | `audit` | the conservation of acorns |
//! | `reconcile` | settling payments, errands and trades after a shard has lost the end of its log |
//! | `chunk`, `plot` | fields in memory, compactly |
//! | `page`, `page_formats` | the keys, encoding and types of checkpoint pages |
//! | `residency`, `dirty_set` | checkpoints, recovery, and the cache of chunks and of the journal's segments |
//! | `split` | splitting and merging |
//!
//! Invariants: a rejection changes nothing; a field's version counts its changes and never goes back, not even when the
//! field is abandoned; loading and evicting pages never changes an answer; [`Totals::check`] holds.

mod access;
mod accounts;
mod actions;
mod audit;
mod bindings;
mod camps;
mod changes;
mod cheers;
mod chunk;
mod dirty_set;
mod documents;
mod errand_receiver;
mod errand_sender;
mod estate;
mod estate_index;
mod estate_reports;
mod farm;
mod journal;
mod ledger;
mod page;
mod page_formats;
mod plot;
mod progress;
mod reconcile;
mod recorder;
mod request_keys;
mod residency;
mod split;
mod tenures;
mod trades;

use crate::action::BindingId;
use crate::errand::Debt;
use crate::progress::Tally;
use crate::rules::logic::Verdict;
use crate::{
    Acorns, Asker, Block, Bucket, Census, ChunkId, Command, EventKind, FeatureLevel, FieldId, FieldView, Millis,
    Outcome, PlayerName, PlayerView, Rect, RuleBook, TerrainMap, WorldEvent, WorldSeed, Zoom,
};
use accounts::Profile;
pub use actions::ActionEffects;
pub use audit::{Imbalance, Totals, audit};
use bindings::Bindings;
use chunk::Chunk;
use dirty_set::DirtySet;
use documents::DocumentSet;
use errand_receiver::ErrandHistory;
use errand_sender::Activities;
use estate::Estates;
use estate_index::EstateIndex;
use estate_reports::EstateReports;
pub use estate_reports::{Backfill, EstateReport, EstateReportId};
use journal::Journal;
pub use journal::{SegmentHalves, SegmentId};
pub use ledger::{Due, Payment};
use ledger::{Outbox, Wallet, Wallets, minus, plus};
pub use page::{LazyPage, PageError, PageFault, PageKey};
#[doc(hidden)]
pub use page_formats::{IntentFormat, PageFormats, PhaseFormat};
use primitives::{AccessKey, AccessList, ExpiringMap};
pub use reconcile::{
    Discrepancy, Reconciliation, WorldPart, chunks_in_trades, players_with_half_a_change, rebuild_estate_index,
    reconcile,
};
pub use residency::{ChunkAudit, Readiness};
use std::collections::{BTreeMap, BTreeSet};
use tenures::Tenures;
pub use trades::Decided;
use trades::IntentIndex;

/// One shard's part of the world.
#[derive(Clone, Debug)]
pub struct Land {
    seed: WorldSeed,
    rules: RuleBook,
    terrain: TerrainMap,
    /// The chunks in memory. A chunk that is neither here nor in `stored` was never touched.
    chunks: BTreeMap<ChunkId, Chunk>,
    /// The chunks that are only in the store.
    stored: BTreeSet<ChunkId>,
    /// The size of the chunks in memory, each as of when it was loaded or last taken for a checkpoint.
    chunk_bytes: usize,
    /// The hand of the clock algorithm: the chunk at which the last eviction stopped.
    hand: Option<ChunkId>,
    wallets: Wallets,
    outbox: Outbox,
    profiles: BTreeMap<PlayerName, Profile>,
    /// The players' documents. Those of fields are in their chunks.
    documents: BTreeMap<PlayerName, DocumentSet>,
    bindings: Bindings,
    request_keys: ExpiringMap,
    journal: Journal,
    access: AccessList,
    /// The outgoing errands and the trades of this land's players.
    activities: Activities,
    /// The incoming errands, by the bucket in which they ran and the player who sent them.
    histories: BTreeMap<(Bucket, PlayerName), ErrandHistory>,
    /// The index of the intents in `histories`.
    intents: IntentIndex,
    /// See [`Land::begin`].
    entry: u64,
    estates: Estates,
    reports: EstateReports,
    index: EstateIndex,
    /// See [`Land::take_changed_players`].
    changed_players: BTreeSet<PlayerName>,
    /// See [`Land::take_changed_documents`].
    changed_documents: BTreeSet<FieldId>,
    tenures: Tenures,
    /// See [`Land::take_side_payments`].
    side_payments: BTreeSet<Debt>,
    totals: Totals,
    /// A field that changes gets a version above this one; see [`Land::skip_versions`].
    version_floor: u32,
    changes: Changes,
    /// The feature level of the log.
    level: FeatureLevel,
    /// See [`Land::raise`].
    lists_owners: bool,
    /// Whether checkpoints may hold pages of [`PageKey::Estate`], from the time before they listed the owners of each chunk.
    lists_estates: bool,
    /// The events so far, while they are recorded.
    recorded: Option<Vec<WorldEvent>>,
}

/// What has changed since the last checkpoint began.
#[derive(Clone, Debug, Default)]
struct Changes {
    head: bool,
    chunks: DirtySet<ChunkId>,
    players: BTreeSet<PlayerName>,
    channels: BTreeSet<(Bucket, PlayerName)>,
    estates: BTreeSet<PlayerName>,
    activities: BTreeSet<PlayerName>,
    histories: BTreeSet<(Bucket, PlayerName)>,
    profiles: BTreeSet<PlayerName>,
    bindings: BTreeSet<BindingId>,
    access: BTreeSet<AccessKey>,
    tenures: BTreeSet<(ChunkId, PlayerName)>,
    documents: BTreeSet<PlayerName>,
}

impl Changes {
    fn is_empty(&self) -> bool {
        let Self {
            head,
            chunks,
            players,
            channels,
            estates,
            activities,
            histories,
            profiles,
            bindings,
            access,
            tenures,
            documents,
        } = self;
        !head
            && [chunks.len(), players.len(), channels.len(), estates.len(), activities.len(), histories.len()] == [0; 6]
            && [profiles.len(), bindings.len(), access.len(), tenures.len(), documents.len()] == [0; 5]
    }
}

impl Land {
    /// Land that was never touched.
    pub fn new(seed: WorldSeed, rules: RuleBook) -> Self {
        Self {
            seed,
            rules,
            terrain: TerrainMap::new(seed),
            chunks: BTreeMap::new(),
            stored: BTreeSet::new(),
            chunk_bytes: 0,
            hand: None,
            wallets: Wallets::default(),
            outbox: Outbox::default(),
            profiles: BTreeMap::new(),
            documents: BTreeMap::new(),
            bindings: Bindings::default(),
            request_keys: ExpiringMap::default(),
            journal: Journal::default(),
            access: AccessList::default(),
            activities: Activities::default(),
            histories: BTreeMap::new(),
            intents: IntentIndex::default(),
            entry: 0,
            estates: Estates::default(),
            reports: EstateReports::default(),
            index: EstateIndex::default(),
            changed_players: BTreeSet::new(),
            changed_documents: BTreeSet::new(),
            tenures: Tenures::default(),
            side_payments: BTreeSet::new(),
            totals: Totals::default(),
            version_floor: 0,
            changes: Changes::default(),
            level: FeatureLevel::FIRST,
            lists_owners: false,
            lists_estates: false,
            recorded: None,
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
        self.estates.reseed(secret);
        self.index.reseed(secret);
        self.request_keys.reseed(secret);
    }

    /// Warms the CPU's cache for the claims of these players.
    pub fn prefetch_claimants<'a>(&self, players: impl Iterator<Item = &'a PlayerName>) {
        self.estates.prefetch(players);
    }

    /// Replaces the rules.
    pub fn adopt(&mut self, rules: RuleBook) {
        let former = std::mem::replace(&mut self.rules, rules);
        self.uncount_former_camps(&former.mechanics);
        self.align_tenures();
        self.emit(|_| WorldEvent::new(EventKind::RulesChanged));
    }

    /// Carries out `player`'s command at log time `now`.
    ///
    /// The command's chunk must be [`Readiness::Ready`]. If it is not, the caller has a bug, and this panics.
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

        let outcome = match (command, command.field()) {
            (_, Some(field)) if command.funds().is_none() => {
                match self.farm(farm::Context { field, player: *player, now }, command, Acorns::ZERO) {
                    Ok((deed, _)) => return Outcome::Done { deed, field: self.field(field) },
                    Err(rejection) => Outcome::Rejected(rejection),
                }
            }
            (_, Some(_)) => self.send_command(asker, now, *player, command),
            (Command::Trade(bargain), None) => self.bargain(asker, now, *player, bargain),
            (Command::Edit(change), None) => self.edit(asker, now, *player, change).unwrap_or_else(Outcome::Rejected),
            (Command::Call(answer), None) => self.call(asker, now, *player, answer).unwrap_or_else(Outcome::Rejected),
            (_, None) => self.register(player, self.draw_birth(asker, now)),
        };

        // The outcome is stored for retries.
        outcome.for_level(self.level)
    }

    /// A field as it is now. Its chunk must be [`Readiness::Ready`].
    pub fn field(&self, field: FieldId) -> FieldView {
        let untouched = || chunk::untouched(field, self.terrain.at(field));
        self.chunk(field.chunk()).map_or_else(untouched, |chunk| chunk.view(field, &self.terrain))
    }

    /// These fields, in this order; faster than one by one if fields of the same chunk follow each other.
    pub fn fields(&self, fields: &[FieldId]) -> impl Iterator<Item = FieldView> {
        let runs = fields.chunk_by(|a, b| a.chunk() == b.chunk());
        runs.flat_map(move |run| {
            let chunk = self.chunk(run[0].chunk());
            run.iter().map(move |&field| match chunk {
                Some(chunk) => chunk.view(field, &self.terrain),
                None => chunk::untouched(field, self.terrain.at(field)),
            })
        })
    }

    /// The owned fields inside `rect`, by packed id, in the chunks that `keep` says are this land's. Those chunks must
    /// be [`Readiness::Ready`].
    pub fn fields_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut fields = self.touched_in(rect, keep);
        fields.retain(|view| view.owner.is_some());
        fields
    }

    /// Like [`Land::fields_in`], but with all fields that have ever had an owner.
    pub fn touched_in(&self, rect: Rect, keep: impl Fn(ChunkId) -> bool) -> Vec<FieldView> {
        let mut views = Vec::new();
        for id in rect.chunks().filter(|id| keep(*id)) {
            if let Some(chunk) = self.chunk(id) {
                chunk.views(id, rect, &self.terrain, &mut views);
            }
        }
        views.sort_unstable_by_key(|view| view.field);
        views
    }

    /// A player whose bucket belongs to this land; `None` until it has registered, and once it is deleted.
    pub fn player(&self, name: &PlayerName) -> Option<PlayerView> {
        let wallet = self.wallets.get(name).filter(|wallet| wallet.registered && !self.is_deleted(name))?;
        Some(PlayerView { name: *name, acorns: wallet.balance })
    }

    /// A player's number of fields here, and the acorns earned here whose receipt the wallet has not acknowledged.
    pub fn holdings(&self, player: &PlayerName) -> (u64, Acorns) {
        self.estates.of(player)
    }

    /// The acorns that this land owes a player, payment by payment.
    pub fn dues(&self, player: &PlayerName) -> Vec<Due> {
        self.outbox.dues(*player).collect()
    }

    /// How many acorns of `dues`, which other shards owed the player, have not reached the wallet yet.
    pub fn lacks(&self, player: &PlayerName, dues: &[Due]) -> Acorns {
        let nothing = Wallet::default();
        let wallet = self.wallets.get(player).unwrap_or(&nothing);
        dues.iter().map(|due| wallet.outstanding(due)).fold(Acorns::ZERO, plus)
    }

    /// The chunks of this land in which a player has fields, and how many in each; by chunk.
    pub fn estate(&self, player: &PlayerName) -> &[(ChunkId, u16)] {
        self.estates.chunks_of(player)
    }

    /// For each cell of `block` with owned fields of this land, in order: how many of them belong to each banner. At
    /// levels finer than chunks, the block's chunks must be [`Readiness::Ready`]; in a block of zoom 0 each cell is one
    /// field.
    pub fn census(&self, block: Block) -> Vec<(u16, Census)> {
        if block.zoom() >= Zoom::CHUNKS {
            return self.estates.census(block);
        }
        let mut cells = BTreeMap::<u16, Census>::new();
        for id in block.chunks() {
            if let Some(chunk) = self.chunk(id) {
                chunk.owned(id, |field, owner| cells.entry(block.offset(field)).or_default().enter(owner));
            }
        }
        cells.into_iter().collect()
    }

    /// The chunks of this land with owned fields, and how many each has. It loads no chunk.
    pub fn owned_by_chunk(&self) -> impl Iterator<Item = (ChunkId, u16)> {
        self.estates.by_chunk()
    }

    /// How many fields of this land have an owner.
    pub fn owned_fields(&self) -> u64 {
        self.estates.owned()
    }

    /// All payments in flight from this land. Each is retransmitted until it is acknowledged with [`Land::settle`].
    pub fn payments(&self) -> impl Iterator<Item = Payment> {
        self.outbox.payments(None)
    }

    /// The same payments in order, beginning after the one from this bucket to this player.
    pub fn payments_after(&self, after: Option<(Bucket, PlayerName)>) -> impl Iterator<Item = Payment> {
        self.outbox.payments(after)
    }

    /// The payment in flight from a bucket to a player, if there is one.
    pub fn payment(&self, from: Bucket, player: PlayerName) -> Option<Payment> {
        let channel = self.outbox.channel(from, player).filter(|channel| channel.is_sending());
        channel.map(|channel| channel.payment(from, player))
    }

    /// Whether further earnings wait behind that payment.
    pub fn is_accruing(&self, from: Bucket, player: PlayerName) -> bool {
        self.outbox.channel(from, player).is_some_and(ledger::Channel::is_accruing)
    }

    /// Like [`Land::receive_at`], for a payment without harvests for orders.
    pub fn receive(&mut self, payment: &Payment) {
        self.receive_at(Millis(0), payment);
    }

    /// Credits a payment to a wallet of this land, unless it is a duplicate. Either way, the payment may be acknowledged.
    pub fn receive_at(&mut self, now: Millis, payment: &Payment) {
        if self.wallets.receive(payment) {
            self.totals.wallets = plus(self.totals.wallets, payment.amount);
            self.totals.received = plus(self.totals.received, payment.amount);
            self.totals = self.totals.rebased();
            self.changes.head = true;
            self.wallet_changed(payment.player);
            if self.is_deleted(&payment.player) {
                self.burn(EventKind::Burnt, payment.player, payment.amount);
            } else if !payment.tally.is_empty() {
                self.progress_mut(payment.player).add(now, payment.tally);
            }
        }
    }

    /// Whether this payment has been credited here.
    pub fn has_received(&self, payment: &Payment) -> bool {
        self.wallets.get(&payment.player).is_some_and(|wallet| payment.seq <= wallet.last_received(payment.from))
    }

    /// Applies the acknowledgement of a payment, and starts the next one if acorns have accrued. A duplicate changes nothing.
    pub fn settle(&mut self, from: Bucket, player: &PlayerName, seq: u64) {
        if let Some(amount) = self.outbox.settle(from, *player, seq) {
            let channel = self.outbox.channel(from, *player).expect("it settled just now");
            let totals = &mut self.totals;
            totals.settled = plus(totals.settled, amount);
            *totals = totals.rebased();
            totals.in_flight = plus(minus(totals.in_flight, amount), channel.in_flight);
            totals.accruing = minus(totals.accruing, channel.in_flight);
            self.changes.head = true;
            self.changes.channels.insert((from, *player));
            self.estates.owe(player, |pending| minus(pending, amount));
        }
    }

    /// A checksum of all wallets of this land.
    pub fn wallets_digest(&self) -> u64 {
        self.wallets.digest()
    }

    /// The acorns of this land. See [`audit()`] for what must add up over a world.
    pub fn totals(&self) -> Totals {
        self.totals
    }

    /// Gives every field that changes from now on a version above `floor`, so that no version of a lost history is used again.
    pub fn skip_versions(&mut self, floor: u32) {
        self.version_floor = self.version_floor.max(floor);
        self.changes.head = true;
    }

    /// The channels with a payment that no outcome shows: a helper's reward, or the news of a lost camp. Each is returned once.
    #[inline]
    pub fn take_side_payments(&mut self) -> impl Iterator<Item = Debt> {
        std::iter::from_fn(|| self.side_payments.pop_first())
    }

    /// The players whose [state](Land::player_state) may have changed since the last call.
    pub fn take_changed_players(&mut self) -> BTreeSet<PlayerName> {
        std::mem::take(&mut self.changed_players)
    }

    fn wallet_changed(&mut self, player: PlayerName) {
        self.changes.players.insert(player);
        self.changed_players.insert(player);
    }

    /// Like [`Land::earn`], for a payment that is not the outcome of the player's own command.
    fn earn_aside(&mut self, chunk: ChunkId, player: PlayerName, amount: Acorns, tally: Tally) {
        let from = Bucket::of_chunk(self.seed, chunk);
        self.earn(from, player, amount, tally);
        self.side_payments.insert((from, player));
    }

    /// Queues acorns that were harvested or paid here, and their tally, for a player's shard.
    fn earn(&mut self, from: Bucket, player: PlayerName, amount: Acorns, tally: Tally) {
        if amount == Acorns::ZERO && tally.is_empty() {
            // An empty payment could not be told from no payment.
            return;
        }
        let is_sending = self.outbox.channel(from, player).is_some_and(ledger::Channel::is_sending);
        let total = if is_sending { &mut self.totals.accruing } else { &mut self.totals.in_flight };
        *total = plus(*total, amount);
        self.outbox.earn(from, player, amount, tally);
        self.changes.head = true;
        self.changes.channels.insert((from, player));
        self.estates.owe(&player, |pending| plus(pending, amount));
    }
}

#[cfg(test)]
mod tests;
