//! Checks cheers: none is counted twice, reads show those that are decided, and none is lost while a disk that its receipt names survives.

use super::{Lands, Oracle};
use crate::clock::Time;
use crate::machine::Machine;
use crate::network::index;
use paxos::{NodeId, Slot};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use wire::{CheerCounts, Cheered, Receipt};
use world::{Cheer, FieldId, PlayerName, Rect};

/// A node's disk between two losses: the node, and [`Machine::disk_losses`].
type DiskLife = (NodeId, u64);

/// The cheers of a run.
#[derive(Debug, Default)]
pub(super) struct CheerLog {
    /// The players who have tried to cheer each field.
    attempted: BTreeMap<FieldId, BTreeSet<PlayerName>>,
    /// Where the log first has each cheer.
    decided: BTreeMap<Cheer, (ShardId, Slot)>,
    /// The life of each node's disk in which it last stored a cheer.
    stored: BTreeMap<(Cheer, NodeId), u64>,
    /// The receipts that clients got, with the disks that they name.
    receipts: Vec<(Cheer, Cheered, Vec<DiskLife>)>,
}

impl CheerLog {
    /// The fields that players have tried to cheer.
    pub fn fields(&self) -> impl Iterator<Item = FieldId> {
        self.attempted.keys().copied()
    }

    /// Records that a chosen slot has applied `cheer`.
    pub fn on_decided(&mut self, cheer: Cheer, shard: ShardId, slot: Slot) {
        self.decided.entry(cheer).or_insert((shard, slot));
    }
}

impl Oracle {
    /// Records that a client has begun to cheer.
    pub fn on_cheer_begun(&mut self, cheer: Cheer) {
        self.cheers.attempted.entry(cheer.field).or_default().insert(cheer.player);
    }

    /// Records the outbox that is now durable on `machine`.
    pub fn on_outbox_stored(&mut self, machine: &Machine) {
        let stored = machine.stored_cheers().iter().map(|cheer| ((*cheer, machine.id()), machine.disk_losses()));
        self.cheers.stored.extend(stored);
    }

    /// Checks the receipt of a cheer, and keeps it for the final check.
    pub fn on_cheered(&mut self, time: Time, cheer: Cheer, cheered: Cheered) {
        self.check_counted_once(time, cheer.field, cheered.cheers);
        let life = |node| Some((node, *self.cheers.stored.get(&(cheer, node))?));
        match cheered.durability.disks().into_iter().map(life).collect() {
            Some(disks) => self.cheers.receipts.push((cheer, cheered, disks)),
            None => self.report(time, "cheers", format!("{cheered:?} names a disk that never had {cheer:?}")),
        }
    }

    /// Checks the counts in an answer that covers `rect`.
    pub fn on_cheers_read(&mut self, time: Time, rect: Rect, counts: &CheerCounts, receipts: &[Receipt]) {
        for (field, count) in counts.iter() {
            self.check_counted_once(time, field, count);
        }
        // Slots of different shards cannot be compared, so a cheer from before a split or merge may be left out here.
        let is_shown = |cheer: &Cheer, (shard, slot): (ShardId, Slot)| {
            let has_it = |it: &Receipt| it.shard == shard && it.slot >= slot && self.held(shard, it.slot, cheer.field);
            rect.contains(cheer.field) && receipts.iter().any(has_it)
        };
        let shown = self.cheers.decided.iter().filter(|(cheer, at)| is_shown(cheer, **at));
        let least: CheerCounts = shown.map(|(cheer, _)| (cheer.field, 1)).collect();
        if let Some((field, least)) = least.iter().find(|(field, least)| counts.of(*field) < *least) {
            let what = format!("{field} is read with {} cheers, but has {least} at {receipts:?}", counts.of(field));
            self.report(time, "cheers read", what);
        }
    }

    fn check_counted_once(&mut self, time: Time, field: FieldId, count: u32) {
        let players = self.cheers.attempted.get(&field).map_or(0, BTreeSet::len);
        if count as usize > players {
            self.report(time, "cheers", format!("{field} counts {count} cheers of {players} players"));
        }
    }

    /// Checks the cheers in the replicas' `lands`, once all outboxes are empty.
    pub fn check_final_cheers(&mut self, time: Time, lands: &Lands, machines: &[Machine]) {
        if let Some(what) = self.miscounted_cheers(lands).or_else(|| self.lost_cheer(lands, machines)) {
            self.report(time, "cheers", what);
        }
    }

    /// Describes a replica whose cheers are not exactly those of the log, or after a recovery those of the first replica.
    fn miscounted_cheers(&self, lands: &Lands) -> Option<String> {
        self.cheers.attempted.iter().find_map(|(&field, players)| {
            let replicas = lands.get(&self.shard_of(field))?;
            let (_, first) = replicas.first()?;
            let is_expected = |cheer: &Cheer| {
                if self.is_history_lost() {
                    first.fields().has_cheer(cheer)
                } else {
                    self.cheers.decided.contains_key(cheer)
                }
            };
            let expected: Vec<Cheer> =
                players.iter().map(|&player| Cheer { field, player }).filter(is_expected).collect();
            let (node, land) = replicas.iter().find(|(_, land)| {
                land.fields().cheers(field) as usize != expected.len()
                    || !expected.iter().all(|cheer| land.fields().has_cheer(cheer))
            })?;
            Some(format!("{node} counts {} cheers of {field}, which has {expected:?}", land.fields().cheers(field)))
        })
    }

    /// Describes a cheer that is missing although its receipt still holds.
    fn lost_cheer(&self, lands: &Lands, machines: &[Machine]) -> Option<String> {
        // A lost majority takes decided cheers with it, which the outboxes had dropped.
        if self.is_history_lost() {
            return None;
        }
        // The operator gives up the disk of a node that is removed while it cannot be reached.
        let survives = |(node, life): &DiskLife| {
            let machine = &machines[index(*node)];
            machine.disk_losses() == *life && !machine.is_retired()
        };
        let is_kept = |cheer: &Cheer| {
            lands.get(&self.shard_of(cheer.field)).into_iter().flatten().any(|(_, land)| land.fields().has_cheer(cheer))
        };
        let mut owed = self.cheers.receipts.iter().filter(|(.., disks)| disks.is_empty() || disks.iter().any(survives));
        let (cheer, cheered, _) = owed.find(|(cheer, ..)| !is_kept(cheer))?;
        Some(format!("{cheer:?} is lost, although its receipt was {cheered:?}"))
    }
}
