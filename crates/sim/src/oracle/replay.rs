//! Replays every chosen slot into the oracle's own copy of its shard, and checks agreement, durability and determinism.

use super::offers::OfferEvent;
use super::{Fingerprint, Oracle, trades};
use crate::clock::Time;
use crate::machine::Machine;
use crate::network::index;
use crate::test_world::bucket_of;
use paxos::{Configuration, NodeId, Slot, Value};
use placement::ShardId;
use shard::state::{Due, Effected, State};
use shard::{Batch, Born, Frozen, Item};
use wire::{ClientId, RequestNo};
use world::errand::Chore;
use world::{Acorns, Asker, Bargain, FieldId, Outcome, PlayerName, TradeState};

impl Oracle {
    /// Checks the slots of `shard` after `before` up to `now_applied`, which `machines[at]` has applied. Returns how many of them no
    /// replica had applied before.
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
            let what = format!("{}'s applied slot of s{shard} fell from {before} to {now_applied}", machine.id());
            self.report(time, "agreement", what);
        }
        // Slots that arrived in a snapshot were never in this disk's log.
        let before = before.max(machine.installed_through(shard).min(now_applied));
        for slot in (before.0 + 1..=now_applied.0).map(Slot) {
            let Some(&(hash, ref value)) = machine.disk().model().written(shard, slot) else {
                let what =
                    format!("{} applied slot {slot} of shard {shard}, which it never wrote to its log", machine.id());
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
        let Some(replica) = machine.replica(shard) else { return new };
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
                let what =
                    format!("at slot {now_applied} of s{shard} {first} has {seen:?}, {} {print:?}", machine.id());
                self.report(time, "same state", what);
            }
        }
        new
    }

    /// Applies a newly chosen slot to the oracle's copy of the shard.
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
        let (commands, offer_events): (Vec<_>, Vec<_>) = batch.items.iter().map(classify).unzip();
        if let Some(&Item::Absorb(child, at)) = batch.items.iter().find(|item| matches!(item, Item::Absorb(..))) {
            // The first replica to apply the child's freeze may have merged it away in the same turn, unobserved.
            self.catch_up(time, machines, child, at);
        }
        let prepared = batch.items.iter().flat_map(trades::prepared_fields).collect();
        let shadow = self.shadows.entry(shard).or_default();
        let level = shadow.level();
        let effects = shadow.apply(slot, batch);
        let mut goods = self.offers.applied((level, shadow), offer_events, &effects);
        if let Some(land) = shadow.land() {
            for (field, _) in effects.iter().flat_map(Effected::changes) {
                self.watches.changed(shard, slot, land.field(field));
            }
            self.trades.record_prepared((shard, slot), prepared, land);
        }
        let grant = shadow.land().map_or(Acorns::ZERO, |land| land.rules().starting_acorns);
        let due = shadow.take_due();
        for (command, effected) in commands.into_iter().zip(effects) {
            match (command, effected) {
                // The errand's report will carry the outcome.
                (_, Effected::Outcome(Outcome::UnderWay(_), _)) => {}
                (Some((client, number, player)), Effected::Outcome(outcome, _)) => {
                    self.balances.decided(player, &outcome, grant);
                    self.record_outcome(time, (client, number), outcome);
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
                        // A follow-up errand has no waiting client.
                        if asker != Asker::default() {
                            self.record_outcome(time, (ClientId(client), RequestNo(number)), outcome);
                        }
                    }
                }
                (None, Effected::Outcome(..))
                | (
                    _,
                    Effected::Ran(_)
                    | Effected::Concluded(_)
                    | Effected::Repeated(..)
                    | Effected::Refused(_)
                    | Effected::Ordered(_)
                    | Effected::Internal,
                ) => {}
            }
        }
        if let Err(changed) = goods {
            self.report(time, "goods as offered", changed);
        }
        if let Some(due) = due {
            self.split_or_merge(shard, slot, due);
        }
    }

    /// Splits, freezes or merges the oracle's copy of `shard`.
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
                let moves_to_child = |field: FieldId| bucket_of(field) >= first;
                self.watches.split(shard, child, slot, moves_to_child);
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

    /// Records a command's outcome, and checks that it is the only one. A command that is chosen again must count as a repeat.
    fn record_outcome(&mut self, time: Time, command: (ClientId, RequestNo), outcome: Outcome) {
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

    /// Replays the slots of `shard` up to `slot` that no replica was seen to apply.
    fn catch_up(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot) {
        for next in (self.applied(shard).0 + 1..=slot.0).map(Slot) {
            let written = machines.iter().filter_map(|machine| machine.disk().model().written(shard, next));
            // Several values may have been proposed for the slot; the chosen one is on the most disks.
            let mut hashes: Vec<(u64, Value)> = written.cloned().collect();
            hashes.sort_by_key(|(hash, _)| *hash);
            let most = hashes.chunk_by(|a, b| a.0 == b.0).max_by_key(|same| same.len());
            let Some((_, value)) = most.and_then(|same| same.first()).cloned() else { return };
            self.applied.insert(shard, next);
            self.replay(time, machines, shard, next, &value);
        }
    }

    /// Checks that an applied slot is durable on a quorum.
    fn check_durable(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot, hash: u64) {
        let Some(configuration) = self.configuration(shard) else { return };
        // Replicas learn of configuration changes before they apply them, and a former member may have left with its log.
        let replicas = machines.iter().filter_map(|machine| machine.replica(shard));
        let later = replicas.map(|replica| replica.paxos().configuration()).filter(|c| c.number > configuration.number);
        let holds = |configuration: &Configuration, node: NodeId| {
            // A disk that has since been replaced still counts.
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

    /// Checks that no item is chosen while some node could still boot a release that cannot read it. Wiped and rolled-back disks are
    /// exempt: they do not vote, and their nodes learn the level before they are admitted.
    fn check_levels(&mut self, time: Time, machines: &[Machine], shard: ShardId, batch: &Batch) {
        let newest = batch.items.iter().map(Item::since).max().unwrap_or_default();
        let matters =
            |machine: &&Machine| machine.has_first_disk() && !machine.is_rolled_back() && !machine.is_retired();
        let lags = |machine: &&Machine| matters(machine) && machine.levels().data() < newest;
        if let Some(machine) = machines.iter().find(lags) {
            let (node, data) = (machine.id(), machine.levels().data());
            let what =
                format!("an item of level {newest} is chosen in s{shard}, while the data of {node} is at level {data}");
            self.report(time, "feature levels", what);
        }
    }
}

/// The client command that an item carries, and its role in an offer or purchase.
fn classify(item: &Item) -> (Option<(ClientId, RequestNo, PlayerName)>, Option<OfferEvent>) {
    match item {
        Item::Client(envelope) => (Some((envelope.client, envelope.number, envelope.player)), None),
        Item::Purchase(ticket, _) => (Some((ticket.client, ticket.number, ticket.player)), None),
        Item::Bargain(ticket, bargain) => {
            let made = matches!(**bargain, Bargain::Offer { .. }).then_some(OfferEvent::Made(ticket.player));
            (Some((ticket.client, ticket.number, ticket.player)), made)
        }
        Item::Errand(errand) => match &errand.chore {
            Chore::Buy(purchase, _) => (None, Some(OfferEvent::Purchased(*purchase))),
            chore => (None, chore.offer().map(|offer| OfferEvent::Delivered(Box::new(offer.clone())))),
        },
        Item::Genesis(_)
        | Item::Receive(_)
        | Item::Settle { .. }
        | Item::Raise(_)
        | Item::Order(_)
        | Item::Report(..)
        | Item::Rules(_)
        | Item::Split(..)
        | Item::Freeze
        | Item::Absorb(..)
        | Item::GiveUp(_) => (None, None),
    }
}
