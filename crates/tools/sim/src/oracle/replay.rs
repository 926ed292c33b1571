//! Replays every chosen slot into the oracle's own copy of its shard, and checks agreement, durability and determinism.

use super::offers::OfferEvent;
use super::{Fingerprint, Oracle, trades};
use crate::clock::Time;
use crate::machine::Machine;
use crate::network::index;
use crate::test_world::bucket_of;
use paxos::{Configuration, NodeId, Slot, Value};
use placement::ShardId;
use shard::game::{Event, Game, Input, Output};
use shard::state::{Applied, ItemResult, RangeOperation, State};
use shard::{Batch, ChildShard, FrozenShard, Item};
use wire::codec::packed;
use wire::{ClientId, Envelope, RequestNo};
use world::{FieldId, Outcome, TradeState};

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
        if self.is_history_lost() {
            self.applied.insert(shard, now_applied.max(self.applied(shard)));
            self.compare_fingerprints(time, machine, shard);
            return 0;
        }
        // Slots that arrived in a snapshot were never in this disk's log.
        let before = before.max(machine.installed_through(shard).min(now_applied));
        for slot in (before.0 + 1..=now_applied.0).map(Slot) {
            let Some((hash, value)) = machine.logged(shard, slot) else {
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
                self.catch_up(time, machines, at, value);
                self.replay(time, machines, shard, slot, value);
                self.record_players();
            }
        }
        self.check_views(time);
        self.compare_fingerprints(time, machine, shard);
        new
    }

    /// Checks that the replica has the state that any other had at the same slot.
    fn compare_fingerprints(&mut self, time: Time, machine: &Machine, shard: ShardId) {
        let Some(replica) = machine.replica(shard) else { return };
        let (slot, Some(print)) = (replica.applied(), Fingerprint::of(replica.state())) else { return };
        let (first, seen) = *self.fingerprints.entry((shard, slot)).or_insert((machine.id(), print));
        if seen != print {
            let what = format!("at slot {slot} of s{shard} {first} has {seen:?}, {} {print:?}", machine.id());
            self.report(time, "same state", what);
        }
    }

    /// Applies a newly chosen slot to the oracle's copy of the shard.
    fn replay(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot, value: &Value) {
        let bytes = match value {
            Value::Noop => return,
            Value::Command(bytes) => bytes,
            Value::Reconfigure(next) => {
                self.stats.reconfigurations += 1;
                self.configured.insert(shard, slot);
                return self.shadows.entry(shard).or_default().configure(slot, next.clone());
            }
        };
        let batch = match Batch::decode(bytes) {
            Ok(batch) => batch,
            Err(error) => return self.report(time, "codec", error),
        };
        self.check_levels(time, machines, shard, (&batch, bytes));
        self.stats.raised_logs += batch.items.iter().filter(|item| matches!(item, Item::Raise(_))).count() as u64;
        let prepared = batch.items.iter().flat_map(trades::prepared_fields).collect();
        let offer_events = batch.items.iter().map(|item| OfferEvent::of(item.input()?)).collect();
        let shadow = self.shadows.entry(shard).or_default();
        let level = shadow.level();
        shadow.game_mut().into_iter().for_each(|game| game.land_mut().notices().record_events());
        let Applied { results, events } = shadow.apply(slot, &batch);
        let recorded = shadow.game_mut().map(|game| game.land_mut().notices().take_events()).unwrap_or_default();
        let mut goods = self.offers.applied((level, shadow), offer_events, &results);
        let Some(land) = shadow.game().map(Game::land) else { return };
        self.offers.observe(&events, land);
        self.trades.record_prepared((shard, slot), prepared, land);
        let (grant, mut outcomes) = (land.rules().starting_acorns, Vec::new());
        let mut lines = Ok(());
        for (item, result) in batch.items.iter().zip(results) {
            let ItemResult::Output(output) = result else { continue };
            if let Item::Write(envelope) = item {
                lines = lines.and(self.lines.follow(envelope, &output));
            }
            match (output, item.input().and_then(Input::ticket)) {
                // An event will carry the outcome.
                (
                    Output::Outcome(Outcome::UnderWay(_))
                    | Output::Received(_)
                    | Output::Indexed
                    | Output::Cheered(_, None)
                    | Output::Nothing,
                    _,
                )
                | (Output::Outcome(_), None) => {}
                (Output::Outcome(outcome), Some(ticket)) => {
                    self.balances.decided(ticket.player, &outcome, grant);
                    outcomes.push(((ticket.client, ticket.number), outcome));
                }
                (Output::Cheered(cheer, Some(_)), _) => self.cheers.on_decided(cheer, shard, slot),
                (Output::Acted(acted), _) => {
                    if let Item::Write(Envelope::Action(call)) = item {
                        let request = &call.request;
                        self.balances.acted(&request.action, &acted);
                        self.actions.on_decided(request, *acted);
                    }
                }
                (Output::Ran(run), _) => self.balances.ran(&run),
            }
        }
        for event in events {
            match event {
                Event::FieldChanged(change) => {
                    let view = land.field(change.field);
                    self.subscriptions.changed((shard, slot), change, view.version);
                    self.watches.changed(shard, slot, view);
                }
                Event::CommandEnded(ended) => {
                    if let Outcome::Trade(trade) = &ended.outcome
                        && trade.state == TradeState::Done
                    {
                        let fields = self.trades.record_commit(trade, &ended.decided_at);
                        goods = goods.and(self.offers.traded(trade.offer.id, &fields));
                        self.balances.traded(trade);
                    }
                    // A follow-up errand has no waiting client.
                    if ended.request != (ClientId(0), RequestNo(0)) {
                        outcomes.push((ended.request, ended.outcome));
                    }
                }
                Event::PaymentDue(_)
                | Event::ErrandsBegun(_)
                | Event::Cheered(_)
                | Event::DocumentsChanged(_)
                | Event::RecordChanged(_) => {}
            }
        }
        let (due, log_time) = (shadow.take_due(), shadow.log_time());
        self.follow_timers(time, log_time, &recorded);
        self.follow_documents(time, &recorded);
        self.check_commons(time, shard, &batch, recorded);
        for (command, outcome) in outcomes {
            self.record_outcome(time, command, outcome);
        }
        if let Err(what) = lines {
            self.report(time, "lines", what);
        }
        if let Err(changed) = goods {
            self.report(time, "goods as offered", changed);
        }
        if let Some(due) = due {
            self.split_or_merge(shard, slot, due);
        }
    }

    /// Splits, freezes or merges the oracle's copy of `shard`.
    fn split_or_merge(&mut self, shard: ShardId, slot: Slot, due: RangeOperation) {
        match due {
            RangeOperation::Freeze => self.shadow(shard).freeze(slot),
            RangeOperation::Split(first, configuration) => {
                let Some((ChildShard { shard: child, restored, .. }, _)) =
                    self.shadow(shard).split(slot, first, *configuration)
                else {
                    return;
                };
                self.map.learn(child);
                self.applied.insert(child, slot);
                self.configured.insert(child, slot);
                self.shadows.insert(child, restored.state);
                let moves_to_child = |field: FieldId| bucket_of(field) >= first;
                self.watches.split(shard, child, slot, moves_to_child);
                self.record_bucket_range(child, slot);
            }
            RangeOperation::Absorb(child) => {
                let Some(mut state) = self.shadows.remove(&child) else { return };
                let delta = state.take_delta(slot);
                self.shadow(shard).absorb(slot, FrozenShard { shard: child, state, delta });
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

    /// If `value` merges in a child shard, checks the child's last slots like any others. `machines[at]` may have applied them and merged
    /// the child away in one turn, unobserved.
    fn catch_up(&mut self, time: Time, machines: &[Machine], at: usize, value: &Value) {
        let Value::Command(bytes) = value else { return };
        for item in Batch::decode(bytes).map(|batch| batch.items).unwrap_or_default() {
            if let Item::Absorb(child, frozen_at) = item
                && self.applied(child) < frozen_at
            {
                self.on_applied(time, machines, at, child, self.applied(child), frozen_at);
            }
        }
    }

    /// Checks that an applied slot is durable on a quorum.
    fn check_durable(&mut self, time: Time, machines: &[Machine], shard: ShardId, slot: Slot, hash: u64) {
        let Some(configuration) = self.configuration(shard) else { return };
        // Replicas learn of configuration changes before they apply them, and a former member may have left with its log.
        let replicas = machines.iter().filter_map(|machine| Some((machine, machine.replica(shard)?.paxos())));
        let known = replicas.flat_map(|(machine, paxos)| {
            let log = machine.model(paxos.configuration()).into_iter();
            log.flat_map(|log| log.configurations(shard, slot, paxos.chosen())).chain([paxos.configuration()])
        });
        let later = known.filter(|known| known.number > configuration.number);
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

    /// Checks that no batch is chosen while some node could still boot a release that cannot read it. Wiped and rolled-back disks are
    /// exempt, as are those of new nodes: they do not vote, and their nodes learn the level before they are admitted.
    fn check_levels(&mut self, time: Time, machines: &[Machine], shard: ShardId, (batch, bytes): (&Batch, &[u8])) {
        let encoding = packed::is_packed(bytes).then_some(Batch::PACKED_SINCE);
        let newest = batch.items.iter().map(Item::since).chain(encoding).max().unwrap_or_default();
        let matters = |machine: &&Machine| {
            let is_founder = machine.file().nodes.contains(&machine.id());
            is_founder && machine.has_first_disk() && !machine.is_rolled_back() && !machine.is_retired()
        };
        let lags = |machine: &&Machine| matters(machine) && machine.levels().data() < newest;
        if let Some(machine) = machines.iter().find(lags) {
            let (node, data) = (machine.id(), machine.levels().data());
            let what =
                format!("an item of level {newest} is chosen in s{shard}, while the data of {node} is at level {data}");
            self.report(time, "feature levels", what);
        }
    }
}
