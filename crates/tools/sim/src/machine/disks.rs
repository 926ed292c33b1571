//! A machine's disks over time: full, damaged, replaced by a new incarnation, or rolled back to an older copy.

use super::{DiskImage, Machine, Metadata, first_incarnation};
use crate::clock::{Micros, Time};
use crate::disk::{Disk, DiskModel};
use crate::random::Random;
use crate::releases::LevelState;
use paxos::{Configuration, Incarnation, NodeId, Slot};
use placement::ShardId;
use wire::Roster;
use world::Cheer;

impl Machine {
    /// The current disk.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The current disk, for jobs and for faults that corrupt nothing.
    pub fn disk_mut(&mut self) -> &mut Disk {
        &mut self.disk
    }

    /// The incarnation of the disk.
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// The node's release, and the feature level of its data.
    pub fn levels(&self) -> &LevelState {
        &self.metadata.levels
    }

    /// The slot of the last snapshot installed in `shard`.
    pub fn installed_through(&self, shard: ShardId) -> Slot {
        self.metadata.installed.get(&shard).copied().unwrap_or_default()
    }

    /// Frees space on the disk. Returns whether the node had considered its disk full, and was notified.
    pub fn clear_space(&mut self, time: Time) -> bool {
        self.disk.clear_space();
        let now = self.now(time);
        let Some(host) = self.host_mut().filter(|host| host.is_disk_full()) else { return false };
        host.handle_disk_full(now, false);
        true
    }

    /// Tells the node that its disk is full, if it is and the node does not know it yet. Returns whether it was told.
    pub fn notice_full_disk(&mut self, time: Time) -> bool {
        let (now, full) = (self.now(time), self.disk.is_full());
        let Some(host) = self.host_mut().filter(|host| full && !host.is_disk_full()) else { return false };
        host.handle_disk_full(now, true);
        true
    }

    /// Flips a bit on the disk, as [`Disk::corrupt`] does.
    pub fn corrupt(&mut self, random: &mut Random) -> Option<String> {
        let what = self.disk.corrupt(random)?;
        self.damaged = true;
        Some(what)
    }

    /// Records that the node has found its disk corrupt.
    pub fn mark_damaged(&mut self) {
        self.damaged = true;
    }

    /// Whether the disk is corrupt and must be replaced.
    pub fn is_damaged(&self) -> bool {
        self.damaged
    }

    /// Whether the machine is off and waits for a new disk.
    pub fn needs_disk(&self) -> bool {
        self.damaged && self.process.is_none()
    }

    /// Replaces the disk with a new, empty one.
    pub fn replace_disk(&mut self) {
        let known = self.disk.replace();
        self.former_disks.insert(self.incarnation, self.before_rollback.take().unwrap_or(known));
        self.incarnation = Incarnation(self.incarnation.0 + (1 << 32));
        (self.damaged, self.longest_grant, self.founding) = (false, Micros(0), None);
        self.metadata = Metadata::default();
        self.disk_losses += 1;
    }

    /// Copies the disk, if the machine is off and the disk is intact.
    pub fn copy_disk(&mut self) {
        if self.process.is_none() && self.is_intact() {
            self.copy = Some(DiskImage { disk: self.disk.copy(), metadata: self.metadata.clone() });
        }
    }

    /// Discards the copy of the disk.
    pub fn discard_copy(&mut self) {
        self.copy = None;
    }

    /// Restores the copy of the disk, and returns whether there was one. `detectable` says whether the files reveal that they are copies.
    pub fn roll_back(&mut self, detectable: bool) -> bool {
        let Some(DiskImage { disk, metadata }) = self.copy.take() else { return false };
        self.before_rollback = Some(self.disk.restore(disk));
        self.metadata = metadata;
        self.disk_losses += 1;
        self.metadata.boots.copied = detectable;
        true
    }

    /// Accepts a restored disk as current, because no peer knows of a later boot.
    pub fn trust_disk(&mut self) {
        (self.metadata.boots.copied, self.before_rollback) = (false, None);
    }

    /// The model of the disk incarnation that `configuration` names for this node, current or former.
    pub fn model(&self, configuration: &Configuration) -> Option<&DiskModel> {
        let counted = incarnation_in(configuration, self.id);
        let own = self.before_rollback.as_ref().unwrap_or(self.disk.model());
        if counted == self.incarnation { Some(own) } else { self.former_disks.get(&counted) }
    }

    /// Whether the machine has the disk incarnation that `configuration` names, and the disk is intact.
    pub fn is_intact_member(&self, configuration: &Configuration) -> bool {
        !self.damaged && self.votes_in(configuration)
    }

    /// Whether the node's votes count in `configuration`. Damage to its disk does not matter before the node finds it.
    pub fn votes_in(&self, configuration: &Configuration) -> bool {
        self.before_rollback.is_none() && incarnation_in(configuration, self.id) == self.incarnation
    }

    /// Whether the disk is neither corrupt nor rolled back.
    pub fn is_intact(&self) -> bool {
        !self.damaged && self.before_rollback.is_none()
    }

    /// Whether the disk was rolled back, and is not yet trusted or discarded.
    pub fn is_rolled_back(&self) -> bool {
        self.before_rollback.is_some()
    }

    /// The node's roster, as its disk has it.
    pub fn roster(&self) -> &Roster {
        &self.metadata.roster
    }

    /// The node's outbox of cheers, as its disk has it.
    pub fn stored_cheers(&self) -> &[Cheer] {
        &self.metadata.cheers
    }

    /// How often the disk was replaced or rolled back, which loses its outbox.
    pub fn disk_losses(&self) -> u64 {
        self.disk_losses
    }

    /// Whether the disk was never replaced.
    pub fn has_first_disk(&self) -> bool {
        self.former_disks.is_empty()
    }
}

/// The disk incarnation of `node` in `configuration`. An unnamed one is the first, because all members met before any disk was replaced.
fn incarnation_in(configuration: &Configuration, node: NodeId) -> Incarnation {
    configuration.incarnations.get(&node).copied().unwrap_or_else(|| first_incarnation(node))
}
