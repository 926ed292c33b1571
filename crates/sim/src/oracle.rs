//! Watches a run from outside, sees everything at once, and reports what was broken first.

mod balances;
mod final_state;
mod histories;
mod offers;
mod trades;
mod views;

use crate::clock::Time;
use crate::machine::Machine;
use crate::network::index;
use crate::player::Operation;
use crate::test_world::SEED;
use balances::Balances;
use checker::sessions::Reached;
use checker::{Acknowledged, Agreement, At, FieldOp, FieldRet, Ownership, Sessions, Watches};
pub use final_state::Lands;
use histories::{Entry, Histories};
use host::Mono;
use offers::{OfferEvent, OfferLog};
use paxos::{Configuration, NodeId, QuorumSystem, Slot, Value};
use placement::{ShardId, ShardMap};
use shard::state::{Due, Effected, State};
use shard::{Batch, Born, Frozen, Item};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use trades::TradeLog;
use views::ObservedView;
pub use views::ViewKind;
use wire::{Answer, AnswerBody, ClientId, Level, Receipt, RequestNo};
use world::land::Totals;
use world::{
    Acorns, Asker, Bucket, Command, Deed, FeatureLevel, FieldId, FieldView, Millis, Outcome, PlayerName, TradeState,
};

/// A promise that was not kept.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{property} at {at}: {what}")]
pub struct Violation {
    /// The promise.
    pub property: &'static str,
    /// When it was seen.
    pub at: Time,
    /// What was seen.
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

/// What the observer knows of something that a client has begun.
#[derive(Clone, Debug)]
pub struct Invocation {
    at: Time,
    /// What the client had read and written by then.
    reached: Reached,
    /// Its places in the histories of the fields that it is about.
    entries: Vec<Entry>,
}

/// What is known of harvests.
#[derive(Clone, Copy, Debug, Default)]
struct Harvests {
    /// Acorns of harvests that were answered.
    answered: u128,
    /// Harvests whose outcome their clients never heard.
    unknown: u128,
}

/// What the observer has seen and checked, counted.
#[derive(Clone, Copy, Debug, Default)]
pub struct OracleStats {
    /// Changes of a shard's members that were chosen.
    pub reconfigurations: u64,
    /// Logs raised to the next feature level.
    pub raised_logs: u64,
    /// Trades of several fields, of which nobody was shown a part alone.
    pub whole_trades: u64,
    /// Receipts checked.
    pub receipts: u64,
    /// Reads checked against their session.
    pub reads: u64,
}

/// The first and the last bucket of a shard, from this slot on.
type BucketRange = (Slot, (Bucket, Bucket));

/// The observer.
#[derive(Debug)]
pub struct Oracle {
    map: ShardMap,
    agreement: Agreement,
    fingerprints: BTreeMap<(ShardId, Slot), (NodeId, Fingerprint)>,
    /// The highest slot of each shard that any replica was seen to have applied.
    applied: BTreeMap<ShardId, Slot>,
    /// The last stop of each shard, with which its configuration began.
    configured: BTreeMap<ShardId, Slot>,
    /// Which buckets each shard has had, and from which slot on.
    bucket_ranges: BTreeMap<ShardId, Vec<BucketRange>>,
    histories: Histories,
    /// The claims of fields that no other player competes for.
    ownership: Ownership,
    /// The first answer to each command.
    answers: BTreeMap<(PlayerNo, RequestNo), Outcome>,
    /// Every shard's state, derived from the log alone.
    shadows: BTreeMap<ShardId, State>,
    /// When and how each command was decided, derived from the log alone.
    decided: BTreeMap<(ClientId, RequestNo), (Time, Outcome)>,
    /// Commands that a client was told will never be applied.
    expired: BTreeSet<(PlayerNo, RequestNo)>,
    /// What was acknowledged, and when.
    acknowledged: Acknowledged,
    /// What every client has seen and written.
    sessions: Sessions,
    watches: Watches,
    /// What watches were shown and is not checked against the log yet: the replica that was the first to apply it may
    /// have left in the same turn, and another must get as far first.
    unchecked_views: Vec<ObservedView>,
    harvests: Harvests,
    trades: TradeLog,
    offers: OfferLog,
    balances: Balances,
    stats: OracleStats,
    /// What was broken first.
    violation: Option<Violation>,
}

impl Oracle {
    /// An observer that has seen nothing.
    pub fn new(map: ShardMap) -> Self {
        Self {
            agreement: Agreement::new(),
            fingerprints: BTreeMap::new(),
            applied: BTreeMap::new(),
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
            sessions: Sessions::default(),
            watches: Watches::default(),
            unchecked_views: Vec::new(),
            harvests: Harvests::default(),
            balances: Balances::default(),
            trades: TradeLog::default(),
            offers: OfferLog::default(),
            stats: OracleStats::default(),
            violation: None,
            map,
        }
    }

    /// What was broken first, if anything was.
    pub fn violation(&self) -> Option<&Violation> {
        self.violation.as_ref()
    }

    /// What was seen and checked so far, counted.
    pub fn stats(&self) -> OracleStats {
        self.stats
    }

    /// Reports that `property` does not hold.
    pub fn report(&mut self, at: Time, property: &'static str, what: impl fmt::Display) {
        if self.violation.is_none() {
            self.violation = Some(Violation { property, at, what: what.to_string() });
        }
    }

    /// The shards, as the log has them by now.
    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    fn shard_of(&self, field: FieldId) -> ShardId {
        self.map.shard_of(Bucket::of_chunk(SEED, field.chunk())).shard
    }

    /// Whether `shard` held `field` at `slot`.
    fn held(&self, shard: ShardId, slot: Slot, field: FieldId) -> bool {
        let bucket = Bucket::of_chunk(SEED, field.chunk());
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

    /// Notes that a replica of `machines[at]` has applied `shard` from after `before` up to `now_applied`. Returns how
    /// many of these slots no replica had applied before.
    pub fn on_applied(
        &mut self,
        time: Time,
        machines: &[Machine],
        at: usize,
        shard: ShardId,
        before: Slot,
        now_applied: Slot,
    ) -> u64 {
        let machine = &machines[at];
        let mut new = 0;
        if now_applied < before {
            self.report(
                time,
                "agreement",
                format!("{} applied s{shard} back from {before} to {now_applied}", machine.id()),
            );
        }
        // Slots that came with another node's checkpoint were never written to this disk one by one.
        let before = before.max(machine.installed_through(shard).min(now_applied));
        for slot in (before.0 + 1..=now_applied.0).map(Slot) {
            let Some(&(hash, ref value)) = machine.disk().model().written(shard, slot) else {
                let what = format!("{} applied slot {slot} of shard {shard}, which it never wrote down", machine.id());
                self.report(time, "durability", what);
                return new;
            };
            if let Err(disagreement) = self.agreement.observe(machine.id(), shard, slot, hash) {
                self.report(time, "agreement", disagreement);
            }
            let first = self.applied.entry(shard).or_default();
            if slot > *first {
                *first = slot;
                new += 1;
                self.check_durable(time, machines, shard, slot, hash);
                self.replay(time, machines, shard, slot, value);
            }
        }
        self.check_views(time);
        let Some(replica) = machine.host().and_then(|host| host.replica(shard)) else { return new };
        if let Some(land) = replica.state().land() {
            let print = Fingerprint {
                log_time: replica.state().log_time(),
                totals: land.totals(),
                owned: land.owned_fields(),
                level: replica.state().level(),
                checksum: replica.state().checksum(),
            };
            let (first, seen) = *self.fingerprints.entry((shard, now_applied)).or_insert((machine.id(), print));
            if seen != print {
                let what = format!(
                    "after slot {now_applied} of shard {shard} {first} has {seen:?}, {} {print:?}",
                    machine.id()
                );
                self.report(time, "same state", what);
            }
        }
        new
    }

    /// Applies a slot that no replica had applied before to the observer's own state.
    fn replay(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot, value: &Value) {
        let bytes = match value {
            Value::Noop => return,
            Value::Command(bytes) => bytes,
            Value::Stop(next) => {
                self.stats.reconfigurations += 1;
                self.configured.insert(shard, slot);
                return self.shadows.entry(shard).or_default().configure(slot, next.clone());
            }
        };
        let batch = match Batch::decode(bytes) {
            Ok(batch) => batch,
            Err(error) => return self.report(time, "codec", error),
        };
        self.check_levels(time, machines, shard, &batch);
        self.stats.raised_logs += batch.items.iter().filter(|item| matches!(item, Item::Raise(_))).count() as u64;
        let commands: Vec<Option<(ClientId, RequestNo, PlayerName)>> = batch
            .items
            .iter()
            .map(|item| match item {
                Item::Client(envelope) => Some((envelope.client, envelope.number, envelope.player)),
                Item::Bargain(ticket, _) | Item::Purchase(ticket, _) => {
                    Some((ticket.client, ticket.number, ticket.player))
                }
                _ => None,
            })
            .collect();
        if let Some(&Item::Absorb(child, at)) = batch.items.iter().find(|item| matches!(item, Item::Absorb(..))) {
            // Whoever was the first to see that it had frozen may have ended it in the same turn.
            self.catch_up(time, machines, child, at);
        }
        let promised = batch.items.iter().flat_map(trades::prepared_fields).collect();
        let steps = batch.items.iter().map(OfferEvent::of).collect();
        let shadow = self.shadows.entry(shard).or_default();
        let level = shadow.level();
        let effects = shadow.apply(slot, batch);
        let mut goods = self.offers.applied((level, shadow), steps, &effects);
        if let Some(land) = shadow.land() {
            for (field, _) in effects.iter().flat_map(Effected::changes) {
                self.watches.changed(shard, slot, land.field(field));
            }
            self.trades.record_prepared((shard, slot), promised, land);
        }
        let grant = shadow.land().map_or(Acorns::ZERO, |land| land.rules().starting_acorns);
        let due = shadow.take_due();
        for (command, effected) in commands.into_iter().zip(effects) {
            match (command, effected) {
                // The report of the errand will tell.
                (_, Effected::Outcome(Outcome::UnderWay(_), _)) => {}
                (Some((client, number, player)), Effected::Outcome(outcome, _)) => {
                    self.balances.decided(player, &outcome, grant);
                    self.note_outcome(time, (client, number), outcome);
                }
                (None, Effected::Ran(Some(run))) => self.balances.ran(&run),
                (None, Effected::Concluded(Some(concluded))) => {
                    if let Some((asker @ Asker(client, number), _, outcome, marks)) = concluded.ended {
                        if let Outcome::Trade(trade) = &outcome
                            && trade.state == TradeState::Done
                        {
                            let fields = self.trades.record_commit(trade, &marks);
                            goods = goods.and(self.offers.traded(trade.offer.id, &fields));
                            self.balances.traded(trade);
                        }
                        // (Of an errand that followed by itself, nobody waits to hear.)
                        if asker != Asker::default() {
                            self.note_outcome(time, (ClientId(client), RequestNo(number)), outcome);
                        }
                    }
                }
                _ => {}
            }
        }
        if let Err(changed) = goods {
            self.report(time, "goods as offered", changed);
        }
        if let Some(due) = due {
            self.split_or_merge(shard, slot, due);
        }
    }

    /// Splits, freezes or merges the observer's own state of `shard`.
    fn split_or_merge(&mut self, shard: ShardId, slot: Slot, due: Due) {
        match due {
            Due::Freeze => self.shadow(shard).freeze(slot),
            Due::Split(first, configuration) => {
                let Some((Born { shard: child, state, .. }, _)) = self.shadow(shard).split(slot, first, *configuration)
                else {
                    return;
                };
                self.map.learn(child);
                self.applied.insert(child, slot);
                self.configured.insert(child, slot);
                self.shadows.insert(child, state.into_state());
                let goes = |field: FieldId| Bucket::of_chunk(SEED, field.chunk()) >= first;
                self.watches.split(shard, child, slot, goes);
                self.record_bucket_range(child, slot);
            }
            Due::Absorb(child) => {
                let Some(mut state) = self.shadows.remove(&child) else { return };
                let cut = state.cut(slot);
                self.shadow(shard).absorb(slot, Frozen { shard: child, state, cut });
                self.map.end(child);
                self.watches.merge(shard, child, slot);
            }
        }
        self.record_bucket_range(shard, slot);
    }

    /// A command was decided. It may be chosen again, but then it is repeated, and has no outcome of its own.
    fn note_outcome(&mut self, time: Time, command: (ClientId, RequestNo), outcome: Outcome) {
        if let Some((first, before)) = self.decided.get(&command) {
            let what = format!("{command:?} was carried out twice: {before:?} at {first}, then {outcome:?}");
            return self.report(time, "exactly once", what);
        }
        self.decided.insert(command, (time, outcome));
    }

    fn shadow(&mut self, shard: ShardId) -> &mut State {
        self.shadows.entry(shard).or_default()
    }

    fn record_bucket_range(&mut self, shard: ShardId, slot: Slot) {
        let buckets = self.shadow(shard).genesis().map(|genesis| genesis.buckets);
        self.bucket_ranges.entry(shard).or_default().extend(buckets.map(|buckets| (slot, buckets)));
    }

    /// Decides what `shard` has chosen up to `slot` and nobody was seen to apply.
    fn catch_up(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot) {
        for next in (self.applied(shard).0 + 1..=slot.0).map(Slot) {
            let written = machines.iter().filter_map(|machine| machine.disk().model().written(shard, next));
            // (Another value may have been proposed there. The one that was chosen is at a majority.)
            let mut hashes: Vec<(u64, Value)> = written.cloned().collect();
            hashes.sort_by_key(|(hash, _)| *hash);
            let most = hashes.chunk_by(|a, b| a.0 == b.0).max_by_key(|same| same.len());
            let Some((_, value)) = most.and_then(|same| same.first()).cloned() else { return };
            self.applied.insert(shard, next);
            self.replay(time, machines, shard, next, &value);
        }
    }

    /// What any replica has applied is chosen, so a quorum must hold it where a power failure cannot take it.
    fn check_durable(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot, hash: u64) {
        let Some(configuration) = self.configuration(shard) else { return };
        // Replicas know of stops before they apply them, and a former member may have left with what it held.
        let replicas = machines.iter().filter_map(|machine| machine.host()?.replica(shard));
        let later = replicas.map(|replica| replica.paxos().configuration()).filter(|c| c.number > configuration.number);
        let holds = |configuration: &Configuration, node: NodeId| {
            // A disk that was replaced since has done its part.
            machines[index(node)].model(configuration).is_some_and(|model| model.holds(shard, slot, hash))
        };
        let durable =
            |configuration: &Configuration| configuration.quorum.accept_quorum_where(|node| holds(configuration, node));
        if !durable(&configuration) && !later.into_iter().any(durable) {
            let holders: Vec<NodeId> =
                configuration.quorum.voters().iter().copied().filter(|&node| holds(&configuration, node)).collect();
            let what = format!(
                "slot {slot} of shard {shard} is applied, but durable only at {holders:?} of {:?}",
                configuration.quorum.voters()
            );
            self.report(time, "durability", what);
        }
    }

    /// The configuration of `shard` after everything that any replica has applied.
    pub fn configuration(&self, shard: ShardId) -> Option<Configuration> {
        if let Some(configuration) = self.shadows.get(&shard).and_then(State::configuration) {
            return Some(configuration.clone());
        }
        let voters = self.map.get(shard)?.voters.iter().copied();
        QuorumSystem::majority(voters).ok().map(Configuration::first)
    }

    /// The stop that began this configuration; 0 if there was none.
    pub fn configured(&self, shard: ShardId) -> Slot {
        self.configured.get(&shard).copied().unwrap_or_default()
    }

    /// Checks an answer that a node sends.
    pub fn on_answer_sent(&mut self, time: Time, machine: &Machine, answer: &Answer) {
        let (receipt, level) = match &answer.body {
            AnswerBody::Applied { receipt, .. } => (receipt, Some(Level::Strong)),
            AnswerBody::Read { receipt, .. } => (receipt, None),
            AnswerBody::Settled { receipts, .. } => {
                // Each part was decided by another shard, perhaps on another machine.
                let unsound = receipts.iter().find(|receipt| receipt.slot > self.applied(receipt.shard));
                if let Some(receipt) = unsound {
                    self.report(
                        time,
                        "receipts",
                        format!("{} sends {receipt:?}, which nobody has applied", machine.id()),
                    );
                }
                for receipt in receipts {
                    self.acknowledged.note(receipt.shard, receipt.slot, self::at(time));
                }
                return;
            }
            _ => return,
        };
        let applied = machine.host().and_then(|host| host.replica(receipt.shard)).map(shard::Replica::applied);
        // (A replica may leave in the very turn in which it answered.)
        let here = receipt.node == machine.id() && applied.is_none_or(|applied| receipt.slot <= applied);
        // What a player has paid for was decided by another shard, perhaps on another machine.
        let paid = |outcome: &Outcome| match outcome {
            Outcome::Done { deed, .. } => matches!(deed, Deed::Bought(_) | Deed::Built),
            Outcome::Rejected(_) => true,
            _ => false,
        };
        let elsewhere = matches!(&answer.body, AnswerBody::Applied { outcome, .. } if paid(outcome))
            && receipt.slot <= self.applied(receipt.shard);
        let sound = (here || elsewhere) && level.is_none_or(|level| level == receipt.level);
        if !sound {
            self.report(time, "receipts", format!("{} sends {receipt:?} but has applied {applied:?}", machine.id()));
        }
        // A strong read shows what was acknowledged before it was asked: its client checks that. The bound of any other
        // read holds as of this moment, by this machine's own clock.
        if let (AnswerBody::Read { .. }, Some(bound)) = (&answer.body, receipt.bound_ms)
            && receipt.level != Level::Strong
        {
            let since = machine.now(time).mono.0.saturating_sub(bound * 1_000);
            self.check_freshness(time, receipt, machine.when(Mono(since)));
        }
        if receipt.level == Level::Strong {
            self.acknowledged.note(receipt.shard, receipt.slot, self::at(time));
        }
    }

    /// The answer with `receipt` must hold everything acknowledged before `since`.
    fn check_freshness(&mut self, time: Time, receipt: &Receipt, since: Time) {
        self.stats.receipts += 1;
        if let Err(unsound) = self.acknowledged.check(receipt.shard, receipt.slot, at(since)) {
            self.report(time, "receipts", format!("{receipt:?}: {unsound}"));
        }
    }

    /// Notes that a client begins something; `ops` say what it does to which fields, if their histories record it.
    pub fn begin(&mut self, time: Time, player: PlayerNo, ops: Vec<(FieldId, FieldOp)>) -> Invocation {
        let reached = self.sessions.begin(player as u64);
        let begin = |(field, op)| self.histories.begin(time, player as u64, field, op);
        Invocation { at: time, reached, entries: ops.into_iter().map(begin).collect() }
    }

    /// Notes what came of a client's command.
    pub fn on_write(
        &mut self,
        time: Time,
        player: PlayerNo,
        invocation: &Invocation,
        outcome: &Outcome,
        receipts: &[Receipt],
    ) {
        for receipt in receipts {
            if let Err(broken) = self.sessions.write(player as u64, &invocation.reached, receipt.shard, receipt.slot) {
                self.report(time, "sessions", broken);
            }
        }
        for &entry in &invocation.entries {
            self.histories.record_outcome(time, entry, outcome);
        }
    }

    /// Notes that a client's read shows a field.
    pub fn on_field_read(&mut self, time: Time, invocation: &Invocation, view: &FieldView) {
        for &entry in &invocation.entries {
            self.histories.answer(time, entry, FieldRet::from(view));
        }
    }

    /// Notes that nothing came of what a client had begun.
    pub fn on_not_applied(&mut self, invocation: &Invocation) {
        for &entry in &invocation.entries {
            self.histories.withdraw(entry);
        }
    }

    /// Notes a command whose client never heard its outcome.
    pub fn on_unknown_outcome(
        &mut self,
        invocation: &Invocation,
        operation: Operation,
        client: ClientId,
        number: Option<RequestNo>,
    ) {
        for (&entry, number) in invocation.entries.iter().zip(std::iter::repeat(number).flatten()) {
            self.histories.leave_open(client, number, entry);
        }
        self.harvests.unknown += u128::from(matches!(operation, Operation::Command(Command::Harvest { .. })));
    }

    /// Notes that a player was told that a field is its own now, for which no other player competes.
    pub fn on_claim(&mut self, time: Time, field: FieldId, owner: PlayerName) {
        if let Err(error) = self.ownership.acknowledged(field, owner) {
            self.report(time, "one owner", error);
        }
    }

    /// Checks the answer to a read at level `asked`.
    pub fn on_read_receipt(
        &mut self,
        time: Time,
        player: PlayerNo,
        invocation: &Invocation,
        asked: Level,
        receipt: &Receipt,
    ) {
        let within = match asked {
            Level::Strong => receipt.bound_ms == Some(0),
            Level::Bounded(ms) => receipt.bound_ms.is_some_and(|bound| bound <= ms),
            Level::Session | Level::Eventual => true,
        };
        if receipt.level != asked || !within {
            self.report(time, "receipts", format!("a read at level {asked} was answered with {receipt:?}"));
        }
        if asked == Level::Strong {
            self.check_freshness(time, receipt, invocation.at);
        }
        // Other reads need not show what the session has seen, but what they do show counts for the reads that follow.
        self.stats.reads += 1;
        let bound =
            if matches!(asked, Level::Strong | Level::Session) { &invocation.reached } else { &Reached::default() };
        if let Err(broken) = self.sessions.read(player as u64, bound, receipt.shard, receipt.slot) {
            self.report(time, "sessions", broken);
        }
    }

    /// At most one machine may answer alone at a time.
    pub fn check_leases(&mut self, time: Time, machines: &[Machine], at: usize) {
        let holds = |machine: &Machine, shard| {
            let lease = machine.host().and_then(|host| host.lease_until(shard));
            lease.is_some_and(|until| machine.now(time).mono < until)
        };
        let machine = &machines[at];
        let led = machine.led().filter(|&shard| holds(machine, shard));
        let both = led.filter_map(|shard| {
            let other = machines.iter().find(|other| other.id() != machine.id() && holds(other, shard))?;
            Some(format!("{} and {} both hold the lease of shard {shard}", machine.id(), other.id()))
        });
        if let Some(what) = both.into_iter().next() {
            self.report(time, "leases", what);
        }
    }

    /// Notes that a client hears the answer to a command. Returns whether it had heard one before.
    pub fn on_outcome(&mut self, time: Time, player: PlayerNo, number: RequestNo, outcome: &Outcome) -> bool {
        match self.answers.get(&(player, number)) {
            Some(first) if first == outcome => true,
            Some(first) => {
                let what = format!("client {player} heard {first:?} and then {outcome:?} for its request {}", number.0);
                self.report(time, "exactly once", what);
                true
            }
            None => {
                if let Outcome::Done { deed: Deed::Harvested(acorns), .. } = outcome {
                    self.harvests.answered += u128::from(acorns.0);
                }
                self.answers.insert((player, number), outcome.clone());
                false
            }
        }
    }

    /// Notes that a client hears that this command has expired.
    pub fn on_expired(&mut self, player: PlayerNo, number: RequestNo) {
        self.expired.insert((player, number));
    }

    /// Whether that command was answered.
    pub fn is_answered(&self, player: PlayerNo, number: RequestNo) -> bool {
        self.answers.contains_key(&(player, number))
    }
}

/// The observer's time, as the checkers take it.
fn at(time: Time) -> At {
    At(time.0)
}
