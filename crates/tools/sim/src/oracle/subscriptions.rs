//! Checks what subscribers hold against the log: its content, its order, and the freshness that heartbeats vouch for.

use super::{Oracle, at};
use crate::clock::Time;
use crate::test_world::SEED;
use paxos::Slot;
use shard::game::FieldChange;
use std::collections::BTreeMap;
use wire::Receipt;
use wire::stream::Position;
use world::{Block, Bucket, Census, ChunkId, FieldId, FieldView, PlayerName, PlayerState};

#[derive(Debug)]
struct LoggedChange {
    position: Position,
    change: FieldChange,
    /// The field's version after the slot.
    version: u32,
}

#[derive(Debug, Default)]
pub(super) struct SubscriptionLog {
    changes: BTreeMap<ChunkId, Vec<LoggedChange>>,
    /// Each player's states in order, with the positions at which they began.
    states: BTreeMap<PlayerName, Vec<(Position, PlayerState)>>,
}

impl SubscriptionLog {
    pub fn changed(&mut self, position: Position, change: FieldChange, version: u32) {
        self.changes.entry(change.field.chunk()).or_default().push(LoggedChange { position, change, version });
    }
}

impl Oracle {
    /// Records the states of the followed players. It does not rely on the events that subscriptions follow.
    pub(super) fn record_players(&mut self) {
        for player in self.players.iter().filter(|_| self.has_followers) {
            let shard = self.map.shard_of(Bucket::of_player(SEED, player)).shard;
            let Some(shadow) = self.shadows.get(&shard) else { continue };
            let Some(state) = shadow.game().map(|game| game.land().player_state(player, shadow.log_time())) else {
                continue;
            };

            let position = (shard, self.applied(shard));
            let states = self.subscriptions.states.entry(*player).or_default();
            if states.last().is_none_or(|((of, _), last)| *of != shard || last.differs_from(&state)) {
                states.push((position, state));
            }
        }
    }

    /// Checks a pushed state, which follows one with the receipt `before`.
    pub fn on_player_pushed(
        &mut self,
        time: Time,
        player: PlayerName,
        (state, receipt): (&PlayerState, Receipt),
        before: Option<Receipt>,
    ) {
        let states = self.subscriptions.states.get(&player).map_or(&[][..], Vec::as_slice);
        let nth = |receipt: Receipt| {
            states.iter().rposition(|((shard, slot), _)| *shard == receipt.shard && *slot <= receipt.slot)
        };
        let logged = nth(receipt).map(|nth| &states[nth].1);

        // A replica may leave in the turn in which it has applied a slot, before the oracle has seen it.
        if receipt.slot > self.applied(receipt.shard) {
            return;
        }
        if logged.is_none_or(|logged| logged.differs_from(state)) {
            self.report(time, "subscriptions", format!("{receipt:?} has {state:?}, the log {logged:?}"));
        } else if before.and_then(nth) > nth(receipt) {
            self.report(time, "subscriptions", format!("{player} went back from {before:?} to {receipt:?}"));
        }
    }

    /// Checks that `fields` lack no change of `chunk` that was acknowledged before `proven`.
    pub fn on_chunk_vouched(
        &mut self,
        time: Time,
        chunk: ChunkId,
        fields: &BTreeMap<FieldId, FieldView>,
        proven: Time,
    ) {
        let lacks = |it: &&LoggedChange| fields.get(&it.change.field).is_none_or(|view| view.version < it.version);
        let mut missing = self.subscriptions.changes.get(&chunk).into_iter().flatten().filter(lacks);

        self.stats.vouched += 1;
        if let Some(change) = missing.find(|it| self.was_acknowledged(it.position, proven)) {
            self.report(time, "subscriptions", format!("a chunk that is fresh as of {proven} lacks {change:?}"));
        }
    }

    /// Checks that each count includes the changes of owner from before `proven`, and otherwise only some of those since.
    pub fn on_tiles(&mut self, time: Time, block: Block, cells: &BTreeMap<u16, Census>, proven: Time) {
        let mut ranges = BTreeMap::<(u16, usize), (i64, i64)>::new();
        for LoggedChange { position, change, .. } in self.subscriptions.changes.values().flatten() {
            let Some(shift) = change.shift.filter(|_| Block::of(block.zoom(), change.field) == block) else { continue };
            let certain = i64::from(self.was_acknowledged(*position, proven));
            for (banner, least, most) in [(shift.to, certain, 1), (shift.from, -1, -certain)] {
                let Some(banner) = banner else { continue };
                let range = ranges.entry((block.offset(change.field), banner.index())).or_default();
                *range = (range.0 + least, range.1 + most);
            }
        }

        for ((offset, banner), (least, most)) in ranges {
            let count = cells.get(&offset).map_or(0, |census| i64::from(census.0[banner]));
            if !(least..=most).contains(&count) {
                self.report(
                    time,
                    "subscriptions",
                    format!("cell {offset} of {block:?} counts {count}, not {least} to {most}"),
                );
            }
        }
    }

    fn was_acknowledged(&self, (shard, slot): Position, before: Time) -> bool {
        self.acknowledged.check(shard, Slot::prev(slot), at(before)).is_err()
    }
}
