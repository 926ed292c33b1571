//! The replicated state of a shard, and `apply`. Only chosen slots change it, and they change it alike on every replica.
//!
//! | module | content |
//! |---|---|
//! | `machine` | feeds chosen slots to the state in order, once their pages are loaded |
//! | `persistence` | the state to and from checkpoints |
//! | `split_merge` | splitting the state, and merging two |
//! | `causes` | the slots of other shards that the state depends on |
//! | `directory` | the cluster's directory, in the shard that holds it |
//! | `offline` | the changes of a restore or a recovery |
//! | `checksum` | the rolling checksum by which replicas are compared |

mod causes;
mod checksum;
mod directory;
pub(crate) mod machine;
mod offline;
mod persistence;
mod split_merge;
#[cfg(test)]
mod tests;

pub use causes::HighestCauses;
pub use persistence::Restored;
pub use split_merge::{ChildShard, FrozenShard, RangeOperation};

use crate::checkpoint::{EngineKey, RangeHistory};
use crate::exactly_once::{ClientScopes, RequestTable, Verdict};
use crate::game::{Event, Game, Input, LazyPage, Outcome, Output, ShardSlot};
use crate::log::{Batch, Genesis, Item};
use crate::refusals::{MOVED, OVERLOADED};
use directory::StoredDirectory;
use paxos::{Configuration, Slot};
use placement::{JobId, ShardId};
use primitives::part::{Part, Size};
use primitives::{Bucket, FeatureLevel, Millis};
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use wire::UntrustedSource;
use wire::{ClientId, Ticket};
use wire::{Directory, Order, OrderError, Refusal};

/// A smaller batch has too few cache misses to overlap.
const MIN_PREFETCHED_ITEMS: usize = 4;

/// The result of applying one batch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// One result per item, for the client or shard that sent it.
    pub results: Vec<ItemResult>,
    /// The changes to the game, in order.
    pub events: Vec<Event>,
}

/// The result of one item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ItemResult {
    /// The game has applied it.
    Output(Output),
    /// A retry of a request that was applied earlier: its outcome, and the other shards' slots that decided it.
    Repeated(Outcome, Vec<ShardSlot>),
    /// It was not applied.
    Refused(Refusal),
    /// The directory has carried out the order, perhaps as this job, or refused it.
    Ordered(Result<Option<JobId>, OrderError>),
    /// Any other item of the engine.
    Internal,
}

primitives::parts! {
    /// The parts that are not the game's.
    #[derive(Debug, Default)]
    struct EngineParts: Part<EngineKey> {
        requests: RequestTable,
        client_scope: ClientScopes,
        directory: StoredDirectory,
        causes: HighestCauses,
    }
}

/// The replicated state of one shard.
#[derive(Debug, Default)]
pub struct State {
    genesis: Option<Box<Genesis>>,
    game: Option<Game>,
    parts: EngineParts,
    log_time: Millis,
    /// The latest applied configuration, and its slot; `None` while the shard has its first one.
    configuration: Option<Box<Configuration>>,
    since: Slot,
    level: FeatureLevel,
    checksum: Option<u64>,
    /// The bytes and pages of the last delta, as a capacity hint for the next.
    delta_size: (usize, usize),
    history: RangeHistory,
    /// The split, freeze or merge that follows the batch being applied.
    due: Option<RangeOperation>,
}

impl State {
    /// The game, once the genesis is applied.
    pub fn game(&self) -> Option<&Game> {
        self.game.as_ref()
    }

    /// The cluster's directory; empty if another shard holds it.
    pub fn directory(&self) -> &Directory {
        self.parts.directory.get()
    }

    /// The shard's seed, rules and range.
    pub fn genesis(&self) -> Option<&Genesis> {
        self.genesis.as_deref()
    }

    /// The maximum of the leaders' timestamps over the applied prefix.
    pub fn log_time(&self) -> Millis {
        self.log_time
    }

    /// The log's feature level. Only a log item raises it, so all replicas apply an item alike, whatever their programs support.
    pub fn level(&self) -> FeatureLevel {
        self.level
    }

    /// The slot of the latest applied configuration change, or 0.
    pub fn since(&self) -> Slot {
        self.since
    }

    /// The latest applied configuration; `None` while the shard has its first one.
    pub fn configuration(&self) -> Option<&Configuration> {
        self.configuration.as_deref()
    }

    /// Whether `bucket` is in this shard's range.
    pub fn holds(&self, bucket: Bucket) -> bool {
        self.genesis.as_ref().is_some_and(|genesis| (genesis.buckets.0..=genesis.buckets.1).contains(&bucket))
    }

    /// The slots of other shards that this state depends on.
    pub fn causes(&self) -> &HighestCauses {
        &self.parts.causes
    }

    /// The name and the size of each part.
    pub fn sizes(&self) -> Vec<(&'static str, Size)> {
        self.parts.sizes().into_iter().chain(self.game().into_iter().flat_map(Game::sizes)).collect()
    }

    pub(crate) fn requests(&self) -> &RequestTable {
        &self.parts.requests
    }

    /// Replaces the client id in a ticket by `scoped`, which no other player can name. `now` is the world's time.
    pub fn scope_client(&self, now: Millis, source: UntrustedSource, ticket: &mut Ticket, scoped: ClientId) {
        if self.level >= source.scoped_since() {
            let scope = self.parts.client_scope.of(source);
            *ticket = scope.choose(*ticket, scoped, self.log_time, now.max(self.log_time), &self.parts.requests);
        }
    }

    /// Whether the command with this ticket has been applied, and its outcome is still known at the world's time `now`.
    pub fn has_outcome(&self, now: Millis, ticket: &Ticket) -> bool {
        self.parts.requests.recorded(ticket, now.max(self.log_time)).is_some()
    }

    /// The pages to load before `batch` is applied.
    pub fn missing(&self, batch: &Batch) -> BTreeSet<LazyPage> {
        let inputs = || batch.items.iter().filter_map(Item::input);
        // Usually no page is missing, and then none has to be pinned.
        let Some(game) = self.game().filter(|game| inputs().any(|input| game.may_lack(input))) else {
            return BTreeSet::new();
        };

        // The batch itself may bring the rules under which its later items are applied.
        let adopted =
            batch.items.iter().filter_map(|item| if let Item::Rules(rules) = item { Some(&**rules) } else { None });
        let missing_under = |rules| inputs().flat_map(move |input| game.missing_to_apply(input, rules));
        let missing = std::iter::once(game.rules()).chain(adopted).flat_map(missing_under);
        missing.filter(|page| self.holds_page(*page)).collect()
    }

    /// A row that a split has moved must not enter this shard's cache, where it would be stale after a merge.
    fn holds_page(&self, page: LazyPage) -> bool {
        self.genesis().and_then(|genesis| page.key().bucket(genesis.seed)).is_some_and(|bucket| self.holds(bucket))
    }

    /// Applies the configuration change that was chosen at `slot`.
    pub fn configure(&mut self, slot: Slot, next: Box<Configuration>) {
        (self.configuration, self.since) = (Some(next), slot);
    }

    /// Like [`State::apply`], and a panic names the slot of `shard` that causes it. Such a slot stops every replica, at every start.
    pub fn apply_as(&mut self, shard: ShardId, slot: Slot, batch: &Batch) -> Applied {
        // The panic goes on, so nobody sees the state that it has left.
        catch_unwind(AssertUnwindSafe(|| self.apply(slot, batch))).unwrap_or_else(|cause| {
            let cause = cause.downcast_ref::<String>().map(String::as_str).or(cause.downcast_ref::<&str>().copied());
            let (seconds, cause) = (batch.time.0 / 1_000, cause.unwrap_or("no message"));
            panic!("shard {shard} cannot apply slot {slot} of Unix time {seconds}: {cause}")
        })
    }

    /// Applies the batch that was chosen at `slot`. Its pages must be in memory.
    pub fn apply(&mut self, slot: Slot, batch: &Batch) -> Applied {
        if self.history.frozen.is_some() {
            return Applied { results: vec![ItemResult::Refused(MOVED); batch.items.len()], events: Vec::new() };
        }
        self.log_time = self.log_time.max(batch.time);
        if let Some(game) = &mut self.game {
            game.begin_slot(slot, self.log_time);
        }
        self.parts.requests.prune(self.log_time);
        self.prefetch(batch);

        let reports = batch.items.iter().filter_map(Item::input).map(|input| input.estate_reports().len());
        let mut events = Vec::with_capacity(batch.items.len() + reports.sum::<usize>());
        let apply = |item: &Item| match item.input() {
            Some(input) => self.apply_input(input, &mut events),
            None => self.apply_own(item),
        };
        let results = batch.items.iter().map(apply).collect();

        if let Some(game) = &mut self.game {
            game.end_slot(&mut events);
        }
        Applied { results, events }
    }

    fn prefetch(&self, batch: &Batch) {
        let Some(game) = self.game().filter(|_| batch.items.len() >= MIN_PREFETCHED_ITEMS) else { return };
        let inputs = batch.items.iter().filter_map(Item::input);
        self.parts.requests.prefetch(inputs.clone().filter_map(Input::ticket));
        game.prefetch(inputs);
    }

    /// Passes an input to the game. A client's request is applied at most once.
    fn apply_input(&mut self, input: Input<'_>, events: &mut Vec<Event>) -> ItemResult {
        // The leader may have proposed the input before it applied a split.
        if self.history.split && self.genesis().is_some_and(|genesis| !self.holds(input.bucket(genesis.seed))) {
            return ItemResult::Refused(MOVED);
        }
        let (now, Some(game)) = (self.log_time, &mut self.game) else { return NO_GENESIS };
        let Some(ticket) = input.ticket() else {
            let earlier = events.len();
            let output = game.apply(now, input, events);
            for event in &events[earlier..] {
                if let Event::CommandEnded(ended) = event {
                    self.parts.requests.conclude(ended);
                }
            }
            return ItemResult::Output(output);
        };
        ItemResult::Refused(match self.parts.requests.verdict(ticket, now) {
            Verdict::Fresh => {
                let output = game.apply(now, input, events);
                if let Output::Outcome(outcome) = &output {
                    self.parts.requests.record(ticket, now, outcome.clone());
                }
                return ItemResult::Output(output);
            }
            Verdict::Repeat(outcome) => return ItemResult::Repeated(outcome, self.parts.requests.decided_at(ticket)),
            Verdict::Forgotten | Verdict::Expired if self.parts.client_scope.has_shortened(ticket) => OVERLOADED,
            Verdict::Forgotten => Refusal::Forgotten,
            Verdict::Expired => Refusal::Expired { log_time: now },
            Verdict::TooFarAhead => Refusal::TooFarAhead { log_time: now },
            Verdict::Full => Refusal::Overloaded { retry_after_ms: 1_000 },
        })
    }

    /// Applies an item of the engine itself.
    fn apply_own(&mut self, item: &Item) -> ItemResult {
        match (item, &mut self.game, &mut self.genesis) {
            (Item::Genesis(genesis), None, _) => {
                self.game = Some(Game::new(genesis.seed, genesis.rules.clone(), self.level));
                self.genesis = Some(genesis.clone());
            }
            // A second leader has proposed it too.
            (Item::Genesis(_), Some(_), _) => {}
            (Item::Raise(level), game, _) => {
                // A founding rises from the first level, before any command.
                let is_in_use = self.level > FeatureLevel::FIRST
                    || self.parts.requests.clients() > 0
                    || game.as_ref().is_some_and(|it| it.owned_fields() > 0);
                if is_in_use {
                    self.parts.client_scope.postpone(self.level, *level, self.log_time);
                }

                self.level = self.level.max(*level);
                self.parts.raise(self.level);
                if let Some(game) = game {
                    game.raise(self.level);
                }
                if self.level >= FeatureLevel::SECOND {
                    self.checksum.get_or_insert(0);
                }
            }
            (_, None, _) | (_, _, None) => return NO_GENESIS,
            (Item::Rules(rules), Some(game), Some(genesis)) => {
                if rules.version > game.rules().version {
                    game.adopt((**rules).clone());
                    // A checkpoint restores the game with the rules in the genesis.
                    genesis.rules = (**rules).clone();
                }
            }
            (Item::Order(order), Some(game), _) => {
                if let (Order::Rules(next), None) = (&**order, self.parts.directory.get().rules())
                    && let Err(error) = game.rules().check_successor(next)
                {
                    return ItemResult::Ordered(Err(error.into()));
                }
                return ItemResult::Ordered(self.parts.directory.get_mut().apply(self.log_time, (**order).clone()));
            }
            (Item::Split(first, configuration), ..) => self.schedule_split(*first, configuration),
            (Item::Causes(causes), ..) => self.parts.causes.record(causes.iter().copied()),
            (Item::Tick(hours), Some(game), _) => game.tick(*hours),
            (Item::Freeze, ..) => self.schedule_freeze(),
            (Item::Absorb(shard, _), ..) => self.schedule_merge(*shard),
            (
                Item::Write(_)
                | Item::Receive(_)
                | Item::PaymentAck { .. }
                | Item::Errand(_)
                | Item::Report(..)
                | Item::Abort(_)
                | Item::Estate(_)
                | Item::EstateAck(_)
                | Item::Estates(_)
                | Item::EstateAcks(_)
                | Item::Backfill(_),
                ..,
            ) => unreachable!("`Item::input` passes it to the game"),
        }
        ItemResult::Internal
    }
}

/// The result of an item that precedes the genesis.
const NO_GENESIS: ItemResult = ItemResult::Refused(Refusal::NotLeader { leader: None });
