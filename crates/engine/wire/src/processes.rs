//! The processes that run beside the nodes: what each reports on itself, and how many the cluster expects.

use paxos::NodeId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use world::FeatureLevel;

/// What a process does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProcessKind {
    /// `icefarm admin backup create --follow`.
    Archiver,
    /// `icefarm history`.
    History,
    /// `icefarm gateway`.
    Gateway,
}

impl ProcessKind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::Archiver, Self::History, Self::Gateway];

    /// The word on the command line, and in metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::Archiver => "archiver",
            Self::History => "history",
            Self::Gateway => "gateway",
        }
    }
}

/// Processes that can replace each other. They are counted, because a replacement may have another name and another address.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ProcessGroup {
    /// What they do.
    pub kind: ProcessKind,
    /// An archiver's target, or a gateway's region.
    pub name: String,
}

/// A failure that only the process itself can see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ProcessFault {
    /// Calls or guards get no valid answer from the game's server.
    GameServer,
    /// A standalone gateway refuses players, because it lacks a current access list.
    NotServing,
    /// No node in a standalone gateway's file is left, so the gateway could not start again.
    StaleSeeds,
    /// Queries keep the history's database from dropping expired events.
    RetentionDelayed,
    /// The process is near its memory limit.
    MemoryHigh,
    /// It has no memory for new accounts and documents.
    MemoryFull,
    /// Something has run short, and its largest holders had to give way.
    HeavyCallers,
    /// Its files are invalid, so it runs with what they said before, and could not start again.
    FilesRefused,
    /// Its files have changes that only a restart applies.
    RestartPending,
    /// It cannot use some stored settings, and keeps their last values.
    SettingsUnusable,
    /// Its files override some stored settings with other values.
    SettingsOverridden,
    /// A node's disk does not finish its writes in time.
    DiskStalled,
    /// A node's disk has no space.
    DiskFull,
    /// A standalone gateway does not reach nodes that run.
    CutOff,
    /// A shard that a node leads has a timer that is more than a minute late.
    TimersOverdue,
    /// A restore holds the timers of a shard that a node leads.
    TimersHeld,
    /// A node has a replica that `only_in` does not allow in its region.
    ReplicasOutside,
}

impl ProcessFault {
    /// All faults.
    pub const ALL: [Self; 17] = [
        Self::GameServer,
        Self::NotServing,
        Self::StaleSeeds,
        Self::RetentionDelayed,
        Self::MemoryHigh,
        Self::MemoryFull,
        Self::HeavyCallers,
        Self::FilesRefused,
        Self::RestartPending,
        Self::SettingsUnusable,
        Self::SettingsOverridden,
        Self::DiskStalled,
        Self::DiskFull,
        Self::CutOff,
        Self::TimersOverdue,
        Self::TimersHeld,
        Self::ReplicasOutside,
    ];

    /// The feature level with which this was introduced.
    pub fn since(self) -> FeatureLevel {
        if self <= Self::HeavyCallers {
            FeatureLevel::FIFTH
        } else if self <= Self::SettingsOverridden {
            FeatureLevel::SIXTH
        } else {
            FeatureLevel::SEVENTH
        }
    }

    /// The kind of its warning, and its label in metrics.
    pub fn word(self) -> &'static str {
        match self {
            Self::GameServer => "game_server_failing",
            Self::NotServing => "gateway_not_serving",
            Self::StaleSeeds => "gateway_seeds_stale",
            Self::RetentionDelayed => "retention_delayed",
            Self::MemoryHigh => "memory_high",
            Self::MemoryFull => "memory_full",
            Self::HeavyCallers => "heavy_callers",
            Self::FilesRefused => "settings_refused",
            Self::RestartPending => "settings_pending",
            Self::SettingsUnusable => "settings_unusable",
            Self::SettingsOverridden => "settings_overridden",
            Self::DiskStalled => "disk_stalled",
            Self::DiskFull => "disk_full",
            Self::CutOff => "gateway_cut_off",
            Self::TimersOverdue => "timers_overdue",
            Self::TimersHeld => "timers_held",
            Self::ReplicasOutside => "replicas_outside",
        }
    }
}

/// What a node or another process says about itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessState {
    /// How warnings name the process.
    pub label: String,
    /// The values in force of the settings that should be equal in all processes. None is a secret.
    pub settings: BTreeMap<String, String>,
    /// Its faults, each with the cause.
    pub faults: BTreeMap<ProcessFault, String>,
    /// The players who are online at its gateway.
    pub players: u64,
}

impl ProcessState {
    /// The feature level that a reader needs.
    pub fn since(&self) -> FeatureLevel {
        self.faults.keys().map(|fault| fault.since()).fold(FeatureLevel::FIFTH, Ord::max)
    }
}

/// The heartbeat of a process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessReport {
    /// Its group.
    pub group: ProcessGroup,
    /// Drawn at each start.
    pub id: u64,
    /// Whether it was told to stop, and should not be missed afterwards.
    pub is_leaving: bool,
    /// Its settings and faults.
    pub state: ProcessState,
    /// The nodes that do not answer a gateway's heartbeats, or keep failing to. From feature level 7 on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unreached: Vec<NodeId>,
}

/// How many processes of a group should run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectation {
    /// Grows with each change.
    pub version: u64,
    /// The number of processes.
    pub count: u32,
}

/// The expectation of each group. Nodes gossip it, so that one which was away misses the same processes as the others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expectations(BTreeMap<ProcessGroup, Expectation>);

impl Expectations {
    /// A further group displaces one that expects nothing, or else is not tracked.
    const MAX_GROUPS: usize = 256;

    /// Whether no process has ever reported.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The groups that expect a process, each with the number.
    pub fn counts(&self) -> impl Iterator<Item = (&ProcessGroup, u32)> {
        self.0.iter().map(|(group, expected)| (group, expected.count)).filter(|(_, count)| *count > 0)
    }

    /// How many processes of `group` should run.
    pub fn count(&self, group: &ProcessGroup) -> u32 {
        self.0.get(group).map_or(0, |expected| expected.count)
    }

    /// Changes that number.
    pub fn set(&mut self, group: &ProcessGroup, count: u32) {
        let known = self.0.get(group).copied().unwrap_or_default();
        if known.count != count {
            self.insert(group, Expectation { version: known.version.saturating_add(1), count });
        }
    }

    /// Adopts later versions. Of two concurrent changes the lower count wins, because heartbeats raise one that is too low.
    pub fn merge(&mut self, other: &Self) {
        let rank = |expected: &Expectation| (expected.version, std::cmp::Reverse(expected.count));
        for (group, theirs) in &other.0 {
            if self.0.get(group).is_none_or(|ours| rank(ours) < rank(theirs)) {
                self.insert(group, *theirs);
            }
        }
    }

    fn insert(&mut self, group: &ProcessGroup, expected: Expectation) {
        let has_room = self.0.len() < Self::MAX_GROUPS || self.0.contains_key(group);
        if has_room || expected.count > 0 && self.0.extract_if(.., |_, other| other.count == 0).next().is_some() {
            self.0.insert(group.clone(), expected);
        }
    }
}

/// The size of a group, as one node sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupSize {
    /// How many processes should run.
    pub expected: u32,
    /// How many report.
    pub running: u32,
}

/// What a node knows of itself and of the processes that report to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessSummary {
    /// The groups that expect a process.
    pub groups: BTreeMap<ProcessGroup, GroupSize>,
    /// The node's own state, and examples of each different state among the others.
    pub states: Vec<ProcessState>,
    /// The players who are online at the node's own gateway.
    pub own_players: u64,
    /// The players who are online at the standalone gateways.
    pub standalone_players: u64,
}
