//! One machine: a node's process, its clocks and its disk.
//!
//! As a node's driver does, the machine keeps what the node must remember, and then tells the node so.

mod boot;

use crate::clock::{Clock, Time};
use crate::cluster::Event;
use crate::disk::DiskModel;
use crate::disk::{CrashLoss, Disk, DiskCopy, DiskError};
use crate::plan::Tuning;
use crate::random::Random;
use crate::releases::LevelState;
use crate::sabotage::Sabotage;
pub use boot::BootState;
use host::{Host, Kept, Memories, Mono, Now, Turn};
use paxos::{Ballot, Configuration, Incarnation, NodeId, Slot};
use placement::{Founding, KeyId, Lives, Membership, ShardId, WorldId};
use shard::{RestoreError, Restored, Stored};
use std::collections::BTreeMap;
use wire::{Roster, Welcome};
use world::FeatureLevel;

/// A machine. Its disk and clocks outlive its process.
#[derive(Debug)]
pub struct Machine {
    id: NodeId,
    clock: Clock,
    /// The settings that the node gets at its next start.
    tuning: Tuning,
    /// How the cluster began, according to the node's file.
    file: Founding,
    /// Whether the node's world file asks for a single replica of each shard, unlike the others' files.
    has_divergent_policy: bool,
    /// The mark beside the node's keys: the first disk with which it was part of the world, and the world's id.
    mark: Option<(Incarnation, Option<WorldId>)>,
    /// The nodes that this node knows: it lets no other node in.
    nodes: Vec<NodeId>,
    /// Counts the starts of the process, so that an event planned for one process does not reach the next.
    generation: u64,
    process: Option<Process>,

    disk: Disk,
    metadata: Metadata,
    /// How the cluster began, according to the node's disk, once that is certain.
    founding: Option<Founding>,
    /// The longest support that the node has given with this disk.
    longest_grant: u64,
    incarnation: Incarnation,
    /// Whether the disk holds something other than it once confirmed, so that it is to be replaced.
    damaged: bool,
    /// Whether the node was removed from the cluster, so that nobody needs the machine any more.
    retired: bool,
    copy: Option<DiskImage>,
    /// What the disk had held before it was set back, as long as no node has said whether anything was forgotten.
    before_rollback: Option<DiskModel>,
    /// What the observer knows of the disks that the machine had before.
    former_disks: BTreeMap<Incarnation, DiskModel>,
}

/// A node's process, and what ends with it.
#[derive(Debug)]
struct Process {
    host: Host,
    /// The events that have arrived since the process was paused, if it is. (It does not notice.)
    held: Option<Vec<Event>>,
    /// Whether a turn is planned.
    turn_planned: bool,
    /// The tick that is planned.
    tick_at: Option<Time>,
    /// The slot up to which each replica was last seen to have applied its log.
    applied: BTreeMap<ShardId, Slot>,
    /// The ballots under which the node was last seen to lead.
    leads: BTreeMap<ShardId, Ballot>,
}

/// What a disk holds beside its log and its pages.
#[derive(Clone, Debug, Default)]
struct Metadata {
    /// Counts the node's starts with this disk.
    boot: u64,
    /// The incarnations of other nodes' disks that this node has met.
    met: BTreeMap<NodeId, Incarnation>,
    /// Who belongs to the cluster, as far as the node was told.
    roster: Roster,
    /// What the disk remembers of this node's starts and of the other nodes' starts.
    memories: Memories,
    /// The node's program, and the feature level of its data.
    levels: LevelState,
    /// For each shard, the slot up to which this node has installed another node's checkpoint.
    installed: BTreeMap<ShardId, Slot>,
}

/// Everything that was on a disk while its machine was off.
#[derive(Debug)]
struct DiskImage {
    disk: DiskCopy,
    metadata: Metadata,
}

/// What has changed in a node's replicas.
#[derive(Debug, Default)]
pub struct ReplicaChanges {
    /// The shards in which slots were applied: after this one, up to that one.
    pub applied: Vec<(ShardId, Slot, Slot)>,
    /// The shards that the node leads under a new ballot.
    pub elected: Vec<(ShardId, Ballot)>,
}

impl Machine {
    /// A machine that is off.
    pub fn new(id: NodeId, clock: Clock, disk: Disk, tuning: Tuning, file: Founding) -> Self {
        Self {
            id,
            clock,
            tuning,
            file,
            has_divergent_policy: false,
            mark: None,
            nodes: Vec::new(),
            generation: 0,
            process: None,
            disk,
            metadata: Metadata::default(),
            founding: None,
            longest_grant: 0,
            incarnation: first_incarnation(id),
            damaged: false,
            retired: false,
            copy: None,
            before_rollback: None,
            former_disks: BTreeMap::new(),
        }
    }

    /// The node that runs here.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// How often the process was started.
    pub fn generation(&self) -> u64 {
        self.generation
    }

    /// The time that the machine's clocks show.
    pub fn now(&self, time: Time) -> Now {
        self.clock.read(time)
    }

    /// The first moment at which the machine's monotonic clock shows `mono` or later.
    pub fn when(&self, mono: Mono) -> Time {
        self.clock.when(mono)
    }

    /// Sets the wall clock to this many milliseconds ahead of the right time.
    pub fn set_wall_clock(&mut self, ahead_ms: i64) {
        self.clock.wall_ahead_ms = ahead_ms;
    }

    /// Gives the node other settings at its next start.
    pub fn tune(&mut self, tuning: Tuning) {
        self.tuning = tuning;
    }

    /// How the cluster began, according to the node's file.
    pub fn file(&self) -> &Founding {
        &self.file
    }

    /// Replaces the node's file.
    pub fn edit(&mut self, file: Founding) {
        self.file = file;
    }

    /// Whether the node's world file has another policy than the others'.
    pub fn has_divergent_policy(&self) -> bool {
        self.has_divergent_policy
    }

    /// Gives the node's world file another policy than the others have, or the same again.
    pub fn edit_policy(&mut self, is_divergent: bool) {
        self.has_divergent_policy = is_divergent;
    }

    /// Whether the node has left its mark.
    pub fn is_marked(&self) -> bool {
        self.mark.is_some()
    }

    /// This machine, which is off, with an empty data directory in the place of its disk.
    #[must_use]
    pub fn unmounted(&self, empty: Disk) -> Self {
        let Self { generation, mark, retired, has_divergent_policy, .. } = *self;
        let incarnation = Incarnation(self.incarnation.0 + (generation << 40));
        Self {
            has_divergent_policy,
            mark,
            generation,
            incarnation,
            retired,
            ..Self::new(self.id, self.clock, empty, self.tuning, self.file.clone())
        }
    }

    /// Takes the place of the machine that [`Machine::unmounted`] made.
    pub fn mount(&mut self, unmounted: &Self) {
        self.generation = unmounted.generation;
    }

    /// Whether this node lets `node` in.
    pub fn knows(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
    }
}

/// The process.
impl Machine {
    /// The node, while it runs.
    pub fn host(&self) -> Option<&Host> {
        self.process.as_ref().map(|process| &process.host)
    }

    /// The node, while it runs, to be handed something.
    pub fn host_mut(&mut self) -> Option<&mut Host> {
        self.process.as_mut().map(|process| &mut process.host)
    }

    /// Whether the process runs and is not paused.
    pub fn is_awake(&self) -> bool {
        self.process.as_ref().is_some_and(|process| process.held.is_none())
    }

    /// The node, while it runs and is not paused, to be asked for something.
    pub fn awake(&mut self) -> Option<&mut Host> {
        self.process.as_mut().filter(|process| process.held.is_none()).map(|process| &mut process.host)
    }

    /// Greets a client, if the node lets clients in.
    pub fn welcome(&self, time: Time) -> Option<Welcome> {
        let now = self.now(time);
        let host = self.host().filter(|host| self.is_awake() && host.may_welcome(now.mono))?;
        Some(host.welcome(now, FeatureLevel::NEWEST))
    }

    /// Pauses the process. Returns whether it was awake.
    pub fn pause(&mut self) -> bool {
        let was_awake = self.is_awake();
        if let Some(process) = &mut self.process {
            process.held.get_or_insert_default();
        }
        was_awake
    }

    /// Lets a paused process go on; returns the events that have arrived meanwhile.
    pub fn resume(&mut self) -> Vec<Event> {
        self.process.as_mut().and_then(|process| process.held.take()).unwrap_or_default()
    }

    /// Gives `event` back, unless the process is paused: then the event waits until the process goes on.
    pub fn hold_if_paused(&mut self, event: Event) -> Option<Event> {
        let Some(held) = self.process.as_mut().and_then(|process| process.held.as_mut()) else { return Some(event) };
        held.push(event);
        None
    }

    /// Notes that a turn is planned. False if one is planned already, or the process has ended and has no more turns.
    pub fn plan_turn(&mut self) -> bool {
        self.process.as_mut().is_some_and(|process| !std::mem::replace(&mut process.turn_planned, true))
    }

    /// Has the node finish its turn.
    pub fn finish_turn(&mut self, time: Time) -> Option<Turn> {
        let now = self.now(time);
        let process = self.process.as_mut()?;
        process.turn_planned = false;
        Some(process.host.finish_turn(now))
    }

    /// When the node wants its next tick; `None` if it is planned for then already.
    pub fn plan_tick(&mut self, time: Time) -> Option<Time> {
        let process = self.process.as_mut()?;
        let at = self.clock.when(process.host.next_tick()).max(time.plus(1));
        (process.tick_at.replace(at) != Some(at)).then_some(at)
    }

    /// Tells the node that time has passed. Returns false if no tick is due.
    pub fn tick(&mut self, time: Time) -> bool {
        let now = self.now(time);
        let is_due = |process: &&mut Process| process.tick_at.is_some_and(|at| at <= time);
        let Some(process) = self.process.as_mut().filter(is_due) else { return false };
        process.tick_at = None;
        process.host.handle_tick(now);
        true
    }

    /// What has changed in the replicas since this was last asked.
    pub fn take_changes(&mut self) -> ReplicaChanges {
        let mut changes = ReplicaChanges::default();
        let Some(Process { host, applied, leads, .. }) = &mut self.process else { return changes };
        for (shard, replica) in host.replicas() {
            let before = applied.get(&shard).copied().unwrap_or_default();
            if replica.applied() != before {
                applied.insert(shard, replica.applied());
                changes.applied.push((shard, before, replica.applied()));
            }
            let paxos = replica.paxos();
            if paxos.is_leader() && leads.get(&shard) != Some(&paxos.promised()) {
                leads.insert(shard, paxos.promised());
                changes.elected.push((shard, paxos.promised()));
            }
        }
        changes
    }

    /// The shards that the node has led since it started.
    pub fn led(&self) -> impl Iterator<Item = ShardId> {
        self.process.iter().flat_map(|process| process.leads.keys().copied())
    }

    /// Ends the process. The disk loses all or some of what was not synced.
    pub fn kill(&mut self, random: &mut Random, sabotage: Sabotage) -> Result<CrashLoss, DiskError> {
        self.process = None;
        self.disk.crash(random, sabotage)
    }
}

/// What the node must remember. It is told once that is on the disk.
impl Machine {
    /// Keeps which incarnation of another node's disk the node has met.
    pub fn meet(&mut self, other: NodeId, incarnation: Incarnation) {
        self.metadata.met.insert(other, incarnation);
        if let Some(host) = self.host_mut() {
            host.handle_met(other, incarnation);
        }
    }

    /// Keeps what the node remembers of the others' starts.
    pub fn keep_lives(&mut self, lives: BTreeMap<NodeId, Lives>) {
        self.metadata.memories.lives = lives;
        if let Some(host) = self.host_mut() {
            host.handle_lives_kept();
        }
    }

    /// Keeps the level of the disk's data. Returns whether the data was raised to it.
    pub fn keep_levels(&mut self, kept: Kept) -> bool {
        let raised = self.metadata.levels.keep(kept);
        if let Some(host) = self.host_mut() {
            host.handle_kept(kept);
        }
        raised
    }

    /// Keeps who belongs to the cluster. Returns whether the node was removed, and so must end.
    pub fn keep_roster(&mut self, roster: Roster) -> bool {
        if roster.record.world.is_some() {
            self.leave_mark(roster.record.world);
        }
        // (Disks do not keep the rules.)
        self.metadata.roster = Roster { rules: None, ..roster };
        self.host().is_some_and(Host::is_removed)
    }

    /// Keeps how the cluster began, now that it is certain. Returns whether the node had it otherwise, and must restart.
    pub fn keep_founding(&mut self, founding: Founding) -> bool {
        let differs = self.host().is_some_and(|host| *host.founding() != founding);
        self.leave_mark(None);
        self.founding = Some(founding);
        differs
    }

    /// Earlier releases know nothing of marks.
    fn leave_mark(&mut self, world: Option<WorldId>) {
        if self.levels().reads() >= FeatureLevel::THIRD {
            let (_, known) = self.mark.get_or_insert((self.incarnation, None));
            *known = world.or(*known);
        }
    }

    /// Tells the node that another node's checkpoint is in place, or was refused as too old.
    pub fn installed(&mut self, shard: ShardId, stored: Option<&Stored>) -> Result<(), RestoreError> {
        if let Some(stored) = stored {
            self.metadata.installed.insert(shard, stored.slot);
        }
        let restored = stored.map(Restored::new).transpose()?;
        if let Some(host) = self.host_mut() {
            host.handle_installed(shard, restored);
        }
        Ok(())
    }

    /// Tells the node that a shard that was split off begins on its disk with everything up to `slot`, or that it was known.
    pub fn split(&mut self, child: ShardId, slot: Slot, begins: bool) {
        if begins {
            self.metadata.installed.insert(child, slot);
        }
        if let Some(host) = self.host_mut() {
            host.handle_split(child, begins);
        }
    }

    /// Tells the node that the disk holds which shards it has joined or left.
    pub fn moved(&mut self, moves: &[(ShardId, Membership)]) {
        let Some(process) = &mut self.process else { return };
        process.host.handle_moved(moves);
        for (shard, membership) in moves {
            process.applied.remove(shard);
            if matches!(membership, Membership::Left(_)) {
                self.metadata.installed.remove(shard);
            }
        }
    }
}

/// The disk.
impl Machine {
    /// The disk as it is.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The disk, for jobs, and for faults that damage nothing.
    pub fn disk_mut(&mut self) -> &mut Disk {
        &mut self.disk
    }

    /// The incarnation of the disk.
    pub fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// The node's program, and the feature level of its data.
    pub fn levels(&self) -> &LevelState {
        &self.metadata.levels
    }

    /// The slot of `shard` up to which this node has installed another node's checkpoint.
    pub fn installed_through(&self, shard: ShardId) -> Slot {
        self.metadata.installed.get(&shard).copied().unwrap_or_default()
    }

    /// Gives the disk space again. Returns whether the node was told so, because it knew that its disk was full.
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

    /// Flips a bit on the disk. Returns a description of what was hit, if the disk holds anything that counts.
    pub fn corrupt(&mut self, random: &mut Random) -> Option<String> {
        let what = self.disk.corrupt(random)?;
        self.damaged = true;
        Some(what)
    }

    /// Notes that the disk was found to hold something other than it once confirmed.
    pub fn mark_damaged(&mut self) {
        self.damaged = true;
    }

    /// Whether the disk is to be replaced, because it holds something other than it once confirmed.
    pub fn is_damaged(&self) -> bool {
        self.damaged
    }

    /// Notes that the node was removed from the cluster.
    pub fn retire(&mut self) {
        self.retired = true;
    }

    /// Whether the node was removed from the cluster.
    pub fn is_retired(&self) -> bool {
        self.retired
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
        (self.damaged, self.longest_grant, self.founding) = (false, 0, None);
        self.metadata = Metadata::default();
    }

    /// Copies the disk, if the machine is off and the disk is sound.
    pub fn copy_disk(&mut self) {
        if self.process.is_none() && self.is_intact() {
            self.copy = Some(DiskImage { disk: self.disk.copy(), metadata: self.metadata.clone() });
        }
    }

    /// Discards the copy of the disk.
    pub fn discard_copy(&mut self) {
        self.copy = None;
    }

    /// Replaces what the disk holds with the copy of it; `shows` is whether the files show that they are copies. Returns
    /// whether there was a copy.
    pub fn roll_back(&mut self, shows: bool) -> bool {
        let Some(DiskImage { disk, metadata }) = self.copy.take() else { return false };
        self.before_rollback = Some(self.disk.restore(disk));
        self.metadata = metadata;
        self.metadata.memories.copied = shows;
        true
    }

    /// The other nodes know of nothing newer than what the disk holds.
    pub fn trust_disk(&mut self) {
        (self.metadata.memories.copied, self.before_rollback) = (false, None);
    }

    /// What the observer knows of the disk that `configuration` means by this node, be it the present disk or an earlier one.
    pub fn model(&self, configuration: &Configuration) -> Option<&DiskModel> {
        let counted = incarnation_in(configuration, self.id);
        let own = self.before_rollback.as_ref().unwrap_or(self.disk.model());
        if counted == self.incarnation { Some(own) } else { self.former_disks.get(&counted) }
    }

    /// Whether the machine has the disk that `configuration` means, and the disk is sound.
    pub fn is_intact_member(&self, configuration: &Configuration) -> bool {
        self.is_intact() && incarnation_in(configuration, self.id) == self.incarnation
    }

    /// Whether the disk holds everything that it once confirmed.
    pub fn is_intact(&self) -> bool {
        !self.damaged && self.before_rollback.is_none()
    }

    /// Whether the disk was set back, and no node has said yet whether anything was forgotten.
    pub fn is_rolled_back(&self) -> bool {
        self.before_rollback.is_some()
    }

    /// The node's roster, as its disk has it.
    pub fn roster(&self) -> &Roster {
        &self.metadata.roster
    }

    /// Whether the disk was never replaced.
    pub fn has_first_disk(&self) -> bool {
        self.former_disks.is_empty()
    }
}

/// The fingerprint of a node's key.
pub fn key_of(node: NodeId) -> KeyId {
    KeyId(node.0.into())
}

/// The incarnation of a node's first disk.
fn first_incarnation(node: NodeId) -> Incarnation {
    Incarnation(u64::from(node.0))
}

/// The incarnation of a node's disk that counts. (If a configuration does not name it, it is the first one: all members
/// met before any disk was replaced.)
fn incarnation_in(configuration: &Configuration, node: NodeId) -> Incarnation {
    configuration.incarnations.get(&node).copied().unwrap_or_else(|| first_incarnation(node))
}
