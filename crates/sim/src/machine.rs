//! One machine: a node's process, its clocks and its disk.
//!
//! As a node's driver does, the machine keeps what the node must remember, and then tells the node so.

mod boot;
mod disks;
mod metadata;
mod process;

use crate::clock::{Clock, Time};
use crate::cluster::Event;
use crate::disk::DiskModel;
use crate::disk::{Disk, DiskCopy};
use crate::plan::Tuning;
use crate::releases::LevelState;
pub use boot::BootState;
use host::{Host, Memories, Mono, Now};
use paxos::{Ballot, Incarnation, NodeId, Slot};
use placement::{Founding, KeyId, ShardId, WorldId};
pub use process::ReplicaChanges;
use std::collections::BTreeMap;
use wire::Roster;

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

    /// Notes that the node was removed from the cluster.
    pub fn retire(&mut self) {
        self.retired = true;
    }

    /// Whether the node was removed from the cluster.
    pub fn is_retired(&self) -> bool {
        self.retired
    }

    /// Whether this node lets `node` in.
    pub fn knows(&self, node: NodeId) -> bool {
        self.nodes.contains(&node)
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
