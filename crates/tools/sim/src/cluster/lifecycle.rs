//! Boots, crashes and pauses machines, and injects disk faults.

use super::{Cluster, Event};
use crate::clock::{MS, Micros, SECOND};
use crate::disk::DiskError;
use crate::machine::BootState;
use crate::network::index;
use crate::plan::{MAX_RETUNING, Tuning};
use host::RecoveredRetention;
use paxos::{NodeId, Slot};
use placement::ShardId;

impl Cluster {
    /// Boots a machine. Its node refuses to start on a damaged disk.
    pub fn start(&mut self, node: NodeId) {
        let time = self.now;
        let machine = &self.machines[index(node)];
        if machine.host().is_some() || machine.is_retired() {
            return;
        }
        let founding = self.founding(node);
        let Ok(map) = founding.map() else {
            return self.oracle.report(
                time,
                "layout",
                format!("{node} cannot start: {founding:?} is not a valid layout"),
            );
        };
        let machine = &mut self.machines[index(node)];
        let found = machine.boot(founding, map);
        self.stats.restarts += u64::from(machine.generation() > 1);
        let mut found = match found {
            Ok(found) => found,
            Err(error) if error.is_damage() => {
                self.stats.damaged_starts += 1;
                self.trace.note(time, || format!("{node}         does not start: {error}"));
                return self.wake_operator();
            }
            Err(error) => return self.oracle.report(time, "storage", format!("{node} cannot start: {error}")),
        };
        for stored in found.shards.iter_mut().filter_map(|shard| shard.stored.as_mut()) {
            self.plan.sabotage.alter_checkpoint(&mut stored.head);
        }
        self.count_start(node, &found);
        if self.plan.settings.retune_on_restart {
            let election_timeout =
                *self.random.pick(&[1, 1, 2, MAX_RETUNING]) * self.plan.settings.tunings[index(node)].election_timeout;
            let lease_grant = election_timeout / self.random.between(1, 5);
            let leases = self.random.chance(900_000);
            self.machines[index(node)].tune(Tuning { election_timeout, lease_grant, leases });
        }
        // A real node finds the marker files that the services' heartbeats have left.
        let retention = RecoveredRetention {
            expects_history: self.feed.is_some(),
            expects_archiver: self.plan.backups.is_some(),
            merged: std::mem::take(&mut found.merged),
        };
        let reads = self.choose_release(node);
        let machine = &mut self.machines[index(node)];
        self.trace.note(time, || format!("{node}         starts, boot {}", machine.boots()));
        if let Err(error) = machine.run(time, &mut self.random, &self.plan, reads, found) {
            return self.oracle.report(time, "storage", format!("{node} cannot start: {error}"));
        }
        let (generation, now) = (machine.generation(), machine.now(time));
        if let Some(host) = machine.host_mut() {
            host.resume_retention(now.mono, retention);
        }
        self.introduce(node);
        self.notice_full_disk(node);
        self.queue.schedule(time, Event::Tick(node, generation));
        self.wake_machine(node);
    }

    /// Boots a machine that is no founder for the first time.
    pub fn join(&mut self, node: NodeId) {
        self.machines.iter_mut().for_each(|machine| machine.admit(node));
        self.start(node);
    }

    /// Counts what a node recovered from its disk.
    fn count_start(&mut self, node: NodeId, BootState { shards, left, .. }: &BootState) {
        let machine = &self.machines[index(node)];
        self.stats.from_checkpoint += u64::from(shards.iter().any(|shard| shard.stored.is_some()));
        self.stats.from_staged += u64::from(shards.iter().any(|shard| shard.staged.is_some()));
        self.stats.from_joined += u64::from(shards.iter().any(|shard| shard.recovered.floor > 0));
        self.stats.from_nothing += u64::from(machine.boots() == 1 && !machine.has_first_disk());
        self.stats.from_log += u64::from(shards.iter().any(|shard| !shard.recovered.entries.is_empty()));
        self.stats.from_left += u64::from(!left.is_empty());
    }

    /// Makes `node` truncate the log of `shard` in spite of all holds, as when its log exceeds the budget.
    pub fn force_truncation(&mut self, node: NodeId, shard: ShardId) {
        if let Some(host) = self.machines[index(node)].host_mut() {
            host.handle_laggard(shard, Slot::ZERO, true);
            self.wake_machine(node);
        }
    }

    /// Cuts the power of a machine.
    pub fn crash(&mut self, node: NodeId) {
        if self.machines[index(node)].host().is_some() {
            self.stats.crashes += 1;
            self.kill(node);
        }
    }

    /// Stops a node whose log or page store has failed.
    pub(super) fn store_failed(&mut self, node: NodeId, error: &DiskError) {
        if !error.is_injected() {
            return self.oracle.report(self.now, "storage", format!("{node}: {error}"));
        }
        self.trace.note(self.now, || format!("{node}         ends: {error}"));
        if error.is_damage() {
            self.stats.damage_ends += 1;
            self.machines[index(node)].mark_damaged();
            self.wake_operator();
        } else {
            self.stats.failed_syncs += 1;
        }
        self.kill(node);
    }

    /// Kills a node's process. Unsynced writes may be lost.
    pub(super) fn kill(&mut self, node: NodeId) {
        match self.machines[index(node)].kill(&mut self.random, self.plan.sabotage) {
            Ok(loss) => {
                self.stats.torn += u64::from(loss.survived < loss.unsynced);
                self.stats.partly_torn += u64::from(loss.survived > 0 && loss.survived < loss.unsynced);
                self.stats.torn_frames += u64::from(loss.torn_frame);
                let lost = loss.unsynced - loss.survived;
                self.trace
                    .note(self.now, || format!("{node}         loses {lost} of {} unsynced records", loss.unsynced));
            }
            Err(error) => self.oracle.report(self.now, "storage", error),
        }
        for (conn, player) in self.connections.end(node) {
            let notices = if self.random.chance(700_000) { 10 * MS } else { 2 * SECOND };
            let at = self.now.plus(self.random.duration(notices));
            self.queue.schedule(at, Event::Disconnect(player, node, conn));
        }
    }

    /// Suspends a node's process.
    pub fn pause(&mut self, node: NodeId) {
        self.stats.pauses += u64::from(self.machines[index(node)].pause());
    }

    /// Resumes a paused process.
    pub fn resume(&mut self, node: NodeId) {
        for event in self.machines[index(node)].resume() {
            self.queue.schedule(self.now, event);
        }
    }

    /// Stalls a machine's disk for `duration`.
    pub fn stall(&mut self, node: NodeId, duration: Micros) {
        self.stats.stalls += 1;
        self.machines[index(node)].disk_mut().stall(self.now.plus(duration));
    }

    /// Fills a machine's disk.
    pub fn fill(&mut self, node: NodeId) {
        self.stats.full_disks += 1;
        self.machines[index(node)].disk_mut().fill();
    }

    /// Frees space on a machine's disk, and wakes its node.
    pub fn clear_space(&mut self, node: NodeId) {
        if self.machines[index(node)].clear_space(self.now) {
            self.wake_machine(node);
        }
    }

    /// Tells a node that its disk is full, at boot or when a disk job completes.
    pub(super) fn notice_full_disk(&mut self, node: NodeId) {
        self.stats.full_notices += u64::from(self.machines[index(node)].notice_full_disk(self.now));
    }

    /// Makes a machine's next sync fail, which stops its node.
    pub fn fail_sync(&mut self, node: NodeId) {
        self.machines[index(node)].disk_mut().fail_sync();
    }

    /// Flips a bit on a machine's disk, if the cluster can afford to lose that disk. Returns whether it did.
    ///
    /// The damage is silent, so the node must not be about to become a voter in place of another lost disk.
    pub fn corrupt(&mut self, node: NodeId) -> bool {
        // During a drain the controller may remove another voter, unaware of the damage.
        let are_all_open = self.nodes_in_service().len() == self.member_machines().count();
        if !self.can_lose_disk(node) || self.operator_needs(node) || self.is_any_small() || !are_all_open {
            return false;
        }
        let Some(what) = self.machines[index(node)].corrupt(&mut self.random) else { return false };
        self.stats.flips += 1;
        self.trace.note(self.now, || format!("{node}         has a flipped bit in {what}"));
        true
    }

    /// Stops a node and replaces its disk with an empty one, if the cluster can afford to lose that disk. Returns whether it did.
    pub fn wipe(&mut self, node: NodeId) -> bool {
        if !self.can_lose_disk(node) {
            return false;
        }
        self.crash(node);
        self.stats.wipes += 1;
        self.machines[index(node)].replace_disk();
        self.discard_copies();
        self.trace.note(self.now, || format!("{node}         has an empty disk"));
        self.schedule_repairs(node);
        true
    }

    /// Clears all disk faults, and has the operator replace the damaged disks.
    pub(super) fn repair_disks(&mut self) {
        for node in self.plan.node_ids() {
            let machine = &self.machines[index(node)];
            let damaged = machine.is_damaged();
            if damaged || machine.disk().is_failing() {
                self.crash(node);
            }
            if damaged {
                self.wake_operator();
            }
        }
        for node in self.plan.node_ids() {
            self.clear_space(node);
        }
        for machine in &mut self.machines {
            machine.disk_mut().repair();
        }
    }
}
