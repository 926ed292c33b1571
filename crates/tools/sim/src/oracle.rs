//! The oracle: sees every node and client, checks the safety properties, and keeps the first violation.
//!
//! | module | what it checks |
//! |---|---|
//! | `replay` | agreement, durability and identical state, slot by slot |
//! | `answers` | receipts, staleness bounds, sessions and exactly-once outcomes |
//! | `histories` | linearizability of each field |
//! | `views` | views and watches against the log |
//! | `subscriptions`, `estates` | pushed updates against the log; the estate index against the land |
//! | `trades`, `offers` | trades are atomic, and goods are as offered |
//! | `balances` | each player's acorns |
//! | `actions` | each key is executed once, and answered with that outcome |
//! | `changes` | changes are atomic, isolated, and take effect once |
//! | `timers` | timers take effect once, on time; a given field has one owner |
//! | `lines` | each post is one line, in one order for all |
//! | `cheers` | no cheer is counted twice or lost |
//! | `commons` | camps, helpers' rewards, orders and lapses |
//! | `slas` | the rank that a read reports |
//! | `audits` | the auditors' verdicts and alarms |
//! | `restore_points` | restored worlds against the log and the acknowledgements |
//! | `feed` | the event feed against the final state and the acknowledgements |
//! | `final_state` | convergence and conservation at the end of a run |

mod actions;
mod answers;
mod audits;
mod balances;
mod changes;
mod cheers;
mod commons;
mod estates;
mod feed;
mod final_state;
mod histories;
mod lines;
mod offers;
mod replay;
mod restore_points;
mod slas;
mod subscriptions;
mod timers;
mod trades;
mod views;

use crate::clock::Time;
use crate::machine::Machine;
use crate::network::index;
use crate::stats::Stats;
use crate::test_world::bucket_of;
use actions::ActionLog;
use balances::Balances;
use changes::ChangeLog;
use checker::sessions::Reached;
use checker::{Acknowledged, Agreement, At, Ownership, Sessions, Watches};
use cheers::CheerLog;
use commons::CommonsModel;
pub use feed::Base;
pub use final_state::Lands;
use histories::{Entry, Histories};
use land::{Land, Totals};
use offers::OfferLog;
use paxos::{Configuration, NodeId, QuorumSystem, Slot};
use placement::{ShardId, ShardMap};
use shard::state::State;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use subscriptions::SubscriptionLog;
pub use timers::TimerChange;
use timers::TimerLog;
use trades::TradeLog;
use views::ObservedView;
pub use views::ViewKind;
use wire::{ClientId, RequestNo};
use world::{Bucket, FeatureLevel, FieldId, Millis, Outcome, PlayerName};

/// A violated property.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{property} at {at}: {what}")]
pub struct Violation {
    /// The property's name.
    pub property: &'static str,
    /// When the violation was detected.
    pub at: Time,
    /// The details.
    pub what: String,
}

/// A client, by number.
pub type PlayerNo = usize;

/// What is compared between two replicas' states at the same slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Fingerprint {
    log_time: Millis,
    totals: Totals,
    owned: u64,
    level: FeatureLevel,
    checksum: Option<u64>,
}

impl Fingerprint {
    /// `None` before the shard's genesis.
    fn of(state: &State) -> Option<Self> {
        let (land, checksum) = (state.game()?.land(), state.checksum());
        let (totals, owned) = (land.parts().ledger.totals(), land.parts().ownership.owned());
        Some(Self { log_time: state.log_time(), totals, owned, level: state.level(), checksum })
    }
}

/// The properties that are checked against the chosen log or the clients' answers, some of which a recovery may undo.
const HISTORICAL: [&str; 11] = [
    "alarm",
    "audit",
    "cheers read",
    "exactly once",
    "linearizability",
    "one owner",
    "receipts",
    "sessions",
    "subscriptions",
    "views",
    "watches",
];

/// The start of a client's operation.
#[derive(Clone, Debug)]
pub struct Invocation {
    at: Time,
    /// What the client had read and written by then.
    reached: Reached,
    /// The operation's entries in the per-field histories.
    entries: Vec<Entry>,
}

/// The harvests that clients know of.
#[derive(Clone, Copy, Debug, Default)]
struct Harvests {
    /// Acorns of harvests that were answered.
    answered: u128,
    /// Acorns that harvests have paid to helpers.
    rewards: u128,
    /// Harvests whose outcome their clients never heard.
    unknown: u128,
}

/// The first and the last bucket of a shard, from this slot on.
type BucketRange = (Slot, (Bucket, Bucket));

/// The state of all checks of one run.
#[derive(Debug)]
pub struct Oracle {
    map: ShardMap,
    agreement: Agreement,
    fingerprints: BTreeMap<(ShardId, Slot), (NodeId, Fingerprint)>,
    /// The highest slot of each shard that any replica was seen to have applied.
    applied: BTreeMap<ShardId, Slot>,
    /// The nodes that have ever led each shard.
    leaders: BTreeMap<ShardId, BTreeSet<NodeId>>,
    /// The slot of each shard's last configuration change.
    configured: BTreeMap<ShardId, Slot>,
    /// Which buckets each shard has had, and from which slot on.
    bucket_ranges: BTreeMap<ShardId, Vec<BucketRange>>,
    histories: Histories,
    /// The claims of uncontended fields.
    ownership: Ownership,
    /// The first answer to each command.
    answers: BTreeMap<(PlayerNo, RequestNo), Outcome>,
    /// Every shard's state, derived from the log alone.
    shadows: BTreeMap<ShardId, State>,
    /// When and how each command was decided, derived from the log alone.
    decided: BTreeMap<(ClientId, RequestNo), (Time, Outcome)>,
    /// Commands that a client was told will never be applied.
    expired: BTreeSet<(PlayerNo, RequestNo)>,
    /// The acknowledged slots, with their times.
    acknowledged: Acknowledged,
    /// The receipts that leaders have sent to relays.
    relayed: BTreeSet<(NodeId, ShardId, Slot)>,
    /// What every client has seen and written.
    sessions: Sessions,
    watches: Watches,
    players: Vec<PlayerName>,
    /// Whether the players follow their own state.
    has_followers: bool,
    subscriptions: SubscriptionLog,
    /// Views at slots that the oracle has not replayed yet. The first replica to apply a slot may leave the shard in the same turn, so the
    /// check waits for another replica.
    unchecked_views: Vec<ObservedView>,
    harvests: Harvests,
    trades: TradeLog,
    offers: OfferLog,
    balances: Balances,
    cheers: CheerLog,
    actions: ActionLog,
    changes: ChangeLog,
    timers: TimerLog,
    lines: lines::LineLog,
    commons: CommonsModel,
    /// After the loss of a majority: the owners that some survivor had applied.
    survived: Option<Vec<(FieldId, PlayerName)>>,
    stats: Stats,
    /// The properties that a scenario breaks on purpose.
    tolerated: Vec<&'static str>,
    violation: Option<Violation>,
}

impl Oracle {
    /// An oracle for a cluster founded with `map`.
    pub fn new(map: ShardMap, players: Vec<PlayerName>, has_followers: bool) -> Self {
        Self {
            agreement: Agreement::new(),
            fingerprints: BTreeMap::new(),
            applied: BTreeMap::new(),
            leaders: BTreeMap::new(),
            configured: BTreeMap::new(),
            bucket_ranges: map
                .shards()
                .iter()
                .map(|info| (info.shard, vec![(Slot::ZERO, (info.first, info.last))]))
                .collect(),
            histories: Histories::default(),
            ownership: Ownership::new(),
            answers: BTreeMap::new(),
            shadows: BTreeMap::new(),
            decided: BTreeMap::new(),
            expired: BTreeSet::new(),
            acknowledged: Acknowledged::default(),
            relayed: BTreeSet::new(),
            sessions: Sessions::default(),
            watches: Watches::default(),
            players,
            has_followers,
            subscriptions: SubscriptionLog::default(),
            unchecked_views: Vec::new(),
            harvests: Harvests::default(),
            balances: Balances::default(),
            cheers: CheerLog::default(),
            actions: ActionLog::default(),
            changes: ChangeLog::default(),
            timers: TimerLog::default(),
            lines: lines::LineLog::default(),
            commons: CommonsModel::default(),
            survived: None,
            trades: TradeLog::default(),
            offers: OfferLog::default(),
            stats: Stats::default(),
            tolerated: Vec::new(),
            violation: None,
            map,
        }
    }

    /// The first violation, if any.
    pub fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// The counters so far.
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    /// Reports that `property` does not hold.
    pub fn report(&mut self, at: Time, property: &'static str, what: impl fmt::Display) {
        let is_excused = self.tolerated.contains(&property) || self.is_history_lost() && HISTORICAL.contains(&property);
        if self.violation.is_none() && !is_excused {
            self.violation = Some(Violation { property, at, what: what.to_string() });
        }
    }

    /// Ignores violations of `property` from now on.
    pub fn tolerate(&mut self, property: &'static str) {
        self.tolerated.push(property);
    }

    /// Records the loss of a majority. From now on the logs are not replayed, and the final state must keep the owners that `survived`.
    pub fn on_history_lost(&mut self, survived: Vec<(FieldId, PlayerName)>) {
        (self.survived, self.acknowledged) = (Some(survived), Acknowledged::default());
    }

    /// Replaces the shard map, after the loss of a majority.
    pub fn adopt_map(&mut self, map: ShardMap) {
        self.map = map;
    }

    /// Whether a majority was lost.
    pub fn is_history_lost(&self) -> bool {
        self.survived.is_some()
    }

    /// The current shard map, according to the chosen logs.
    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    fn shard_of(&self, field: FieldId) -> ShardId {
        self.map.shard_of(bucket_of(field)).shard
    }

    /// Whether `shard` held `field` at `slot`.
    fn held(&self, shard: ShardId, slot: Slot, field: FieldId) -> bool {
        let bucket = bucket_of(field);
        let then = self.bucket_ranges.get(&shard).into_iter().flatten().rfind(|(from, _)| *from <= slot);
        then.is_some_and(|(_, (first, last))| *first <= bucket && bucket <= *last)
    }

    /// The highest slot of `shard` that any replica has applied.
    pub fn applied(&self, shard: ShardId) -> Slot {
        self.applied.get(&shard).copied().unwrap_or_default()
    }

    /// What the log's clock shows in `shard`.
    pub fn log_time(&self, shard: ShardId) -> Millis {
        self.shadows.get(&shard).map_or(Millis(0), State::log_time)
    }

    /// The land of the shard that holds `bucket`, and its log time, according to the chosen log.
    pub fn land_at(&self, bucket: Bucket) -> Option<(&Land, Millis)> {
        let state = self.shadows.get(&self.map.shard_of(bucket).shard)?;
        Some((state.game()?.land(), state.log_time()))
    }

    /// The configuration of `shard` after everything that any replica has applied.
    pub fn configuration(&self, shard: ShardId) -> Option<Configuration> {
        if let Some(configuration) = self.shadows.get(&shard).and_then(State::configuration) {
            return Some(configuration.clone());
        }
        let voters = self.map.get(shard)?.voters.iter().copied();
        QuorumSystem::majority(voters).ok().map(Configuration::first)
    }

    /// The slot of the last configuration change of `shard`; 0 if there was none.
    pub fn configured(&self, shard: ShardId) -> Slot {
        self.configured.get(&shard).copied().unwrap_or_default()
    }

    /// Checks that no other node holds a lease that `machines[at]` holds.
    pub fn check_leases(&mut self, time: Time, machines: &[Machine], at: usize) {
        let holds = |machine: &Machine, shard| {
            let lease = machine.host().and_then(|host| host.lease_until(shard));
            lease.is_some_and(|until| machine.now(time).mono < until)
        };
        let machine = &machines[at];
        let both = machine.led().filter_map(|shard| {
            let mut others = self.leaders.get(&shard)?.iter().filter(|other| **other != machine.id());
            let other =
                others.find(|other| holds(&machines[index(**other)], shard)).filter(|_| holds(machine, shard))?;
            Some(format!("{} and {other} both hold the lease of shard {shard}", machine.id()))
        });
        if let Some(what) = both.into_iter().next() {
            self.report(time, "leases", what);
        }
    }

    /// Records that `node` leads `shard`. Only nodes that have led a shard can hold its lease.
    pub fn on_elected(&mut self, node: NodeId, shard: ShardId) {
        self.leaders.entry(shard).or_default().insert(node);
    }
}

/// Converts a time for the `checker` crate.
fn at(time: Time) -> At {
    At(time.micros())
}
