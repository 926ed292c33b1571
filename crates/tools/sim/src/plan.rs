//! The parameters of a run: drawn from a seed, or set by a scenario.

mod distances;
mod regions;
mod seeded;

pub use regions::RESTRICTED_HOME;

pub use distances::latencies;

use crate::clock::{Clock, MS, Micros, SECOND, Time};
use crate::disk::DiskSpeed;
use crate::fault::Fault;
use crate::network::NetworkFaults;
use crate::object_store::StoreFaults;
use crate::releases::Releases;
use crate::sabotage::Sabotage;
use crate::test_world::{self, SEED};
use archive::Schedule;
use client_proto::{IdlePolicy, Options};
use host::Workers;
use paxos::NodeId;
use placement::splits::SplitLimits;
use placement::{Founding, QuorumPolicy, Survive};
use std::sync::Arc;
use std::time::Duration;
use world::RuleBook;

/// One run's parameters.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seed of all random choices during the run.
    pub seed: u64,
    /// How many nodes there are.
    pub nodes: u32,
    /// The number of machines on which the nodes take turns, a multiple of `regions`; `None` if each node has its own.
    pub shared_machines: Option<u32>,
    /// How many of them do not found the cluster, but join when a scenario says so.
    pub joiners: u32,
    /// How many voters each shard has.
    pub voters: usize,
    /// How many shards there are.
    pub shards: u32,
    /// Over how many regions the machines are spread.
    pub regions: u32,
    /// Whether machines have zones, and the policy has homes in every region.
    pub zones: bool,
    /// The cluster's policy.
    pub policy: PolicyPlan,
    /// The network between the machines.
    pub network: NetworkPlan,
    /// The nodes' settings.
    pub settings: NodeSettings,
    /// The clients, and how busy they are.
    pub workload: WorkloadPlan,
    /// What the run uses beyond farming and trading.
    pub features: Features,
    /// How long the run lasts.
    pub limits: RunLimits,
    /// How fast each machine's disk is.
    pub disks: Vec<DiskSpeed>,
    /// Each machine's clocks.
    pub clocks: Vec<Clock>,
    /// Whether the operator always re-adds a node that has lost its disk, instead of sometimes replacing it.
    pub always_readd: bool,
    /// Whether frames travel as bytes.
    pub encode: bool,
    /// Which releases the machines run.
    pub releases: Releases,
    /// The backups that run from the start.
    pub backups: Option<BackupPlan>,
    /// The node beside which the operator's tools run.
    pub tools_at: NodeId,
    /// The faults, in order of time.
    pub script: Vec<(Time, Fault)>,
    /// Whether the oracle skips turns in which no replica was stepped. A large cluster has mostly such turns.
    pub skips_idle_turns: bool,
    /// The threads that the nodes share for applying and checkpointing. They must not change the run.
    pub workers: Option<Arc<dyn Workers>>,
    /// What is broken on purpose.
    pub sabotage: Sabotage,
}

/// The cluster's policy.
#[derive(Clone, Debug)]
pub struct PolicyPlan {
    /// What the policy asks shards to survive, if machines have zones.
    pub survive: Survive,
    /// Above which loads the policy has shards split.
    pub split: SplitLimits,
    /// The replicas of a node that is silent for this many seconds are replaced; 0 means never.
    pub replace_after_s: u64,
    /// The quorum system of each shard.
    pub deciding: QuorumPolicy,
}

/// The network between the machines.
#[derive(Clone, Debug)]
pub struct NetworkPlan {
    /// The one-way latency between any two machines.
    pub latency: Vec<Vec<Micros>>,
    /// The most that is added to the latency.
    pub jitter: Micros,
    /// The network's faults until [`Fault::RepairAll`].
    pub faults: NetworkFaults,
}

/// The nodes' settings.
#[derive(Clone, Debug)]
pub struct NodeSettings {
    /// The maximum delay between a node's input and its turn.
    pub turn_delay: Micros,
    /// The time between two probes of a peer.
    pub probe_every: Micros,
    /// Each machine's tuning.
    pub tunings: Vec<Tuning>,
    /// Whether nodes get a random new tuning at each boot.
    pub retune_on_restart: bool,
    /// The greatest drift that nodes expect of each other's clocks.
    pub clock_drift_ppm: u64,
    /// A shard is checkpointed after this many bytes.
    pub checkpoint_bytes: usize,
    /// Whether logs are trimmed even if replicas or archivers lag, as when a log exceeds its budget. This fault lasts until
    /// [`Fault::RepairAll`].
    pub trim_eagerly: bool,
    /// The rate limit of snapshot transfers, in bytes per second.
    pub snapshot_rate: u64,
    /// A part of a checkpoint with more bytes travels in fragments.
    pub whole_part_bytes: usize,
    /// How long a checkpoint stays pinned for a snapshot transfer.
    pub snapshot_kept: Micros,
    /// About how many bytes of chunks a node keeps in memory.
    pub memory_bytes: usize,
    /// About how many fields reads may return in one turn.
    pub turn_fields: usize,
}

/// The clients, and how busy they are.
#[derive(Clone, Debug)]
pub struct WorkloadPlan {
    /// How many clients there are, each with its own player.
    pub players: usize,
    /// How many fields all players contend for.
    pub hot_fields: usize,
    /// The average time between a player's operations; 0 if only the scenario issues operations.
    pub act_every: Micros,
    /// When players stop acting.
    pub act_until: Time,
    /// Players continue after `act_until` until they have issued this many commands in total.
    pub min_commands: u64,
    /// How many of the clients also watch land.
    pub watchers: usize,
    /// The clients' options.
    pub options: Options,
    /// When the clients close idle connections, if ever.
    pub idle_policy: Option<IdlePolicy>,
}

/// What the run uses beyond farming and trading.
#[derive(Clone, Debug, Default)]
pub struct Features {
    /// Whether the policy of a plan with zones keeps the shards of one home out of one region.
    pub residency: bool,
    /// Whether that policy keeps a shard in reserve.
    pub reserve: bool,
    /// Whether players also cheer, and read cheers.
    pub cheers: bool,
    /// Whether clients also send keyed commands and bans.
    pub actions: bool,
    /// Whether those clients also revoke tokens while hours pass, so that the access list is pruned and journals fill segments.
    pub pruning: bool,
    /// Whether clients also ban for a time, schedule deletions, remove logins and charge what is left.
    pub support: bool,
    /// Whether the world has collections, and clients send changes.
    pub changes: bool,
    /// Whether that world also has channels, and clients use them.
    pub channels: bool,
    /// Whether it also has counters and a ranking, and changes add and pay.
    pub economy: bool,
    /// Whether changes also set timers, and give land.
    pub timers: bool,
    /// Whether players also use the verbs that came after feature level 3.
    pub later_verbs: bool,
    /// Whether shards report to the estate index.
    pub estate_index: bool,
    /// Whether players subscribe to land, to the overview and to their own state.
    pub subscriptions: bool,
    /// Whether the world has orders, camps, helping and land that lapses.
    pub commons: Option<CommonsPlan>,
    /// Whether players also read under SLAs.
    pub sla_reads: bool,
    /// How often each node samples a read for its auditor; `None` turns the audit off.
    pub audit_interval: Option<Micros>,
    /// The history service, which runs from the start.
    pub feed: Option<FeedPlan>,
}

/// How long the run lasts.
#[derive(Clone, Debug)]
pub struct RunLimits {
    /// The earliest end of the run.
    pub min_duration: Time,
    /// How long the cluster may take to recover after all faults are repaired.
    pub recovery_timeout: Micros,
    /// A run with more events than this is considered livelocked.
    pub max_events: u64,
}

/// What an operator may set differently at each node.
#[derive(Clone, Copy, Debug)]
pub struct Tuning {
    /// How long a peer may be silent before it is suspected.
    pub election_timeout: Micros,
    /// The duration of the node's lease grants.
    pub lease_grant: Micros,
    /// Whether the node's leaders serve strong reads under a lease.
    pub leases: bool,
}

/// The rules of a run in the commons.
#[derive(Clone, Copy, Debug)]
pub struct CommonsPlan {
    /// Land lapses after this many hours. While players act, about one hour is skipped every second.
    pub lapses_after_h: u32,
}

/// How the cluster is backed up.
#[derive(Clone, Copy, Debug, Default)]
pub struct BackupPlan {
    /// The archivers' schedule.
    pub schedule: Schedule,
    /// The object store's faults until [`Fault::RepairAll`].
    pub store_faults: StoreFaults,
    /// An archiver is killed after a random time below this.
    pub max_lifetime: Option<Micros>,
    /// Whether single backups compete with the archiver that follows.
    pub has_rival: bool,
    /// Whether the archive is pruned.
    pub prunes: bool,
}

/// How the history service runs.
#[derive(Clone, Copy, Debug)]
pub struct FeedPlan {
    /// The rounds without strong reads that follow each round with them.
    pub unconfirmed_rounds: u32,
    /// The time between two checkpoints of its world.
    pub checkpoint_interval: Duration,
    /// The service is killed after a random time below this.
    pub max_lifetime: Option<Micros>,
    /// Whether the players leave the service time to load an empty base.
    pub begins_early: bool,
}

/// No clock drifts by more than this.
pub const MAX_DRIFT_PPM: u64 = 20_000;
/// A node that is retuned gets at most this multiple of its election time-out.
pub const MAX_RETUNING: u64 = 3;

impl Plan {
    /// The rules with which the world is founded.
    pub fn rules(&self) -> RuleBook {
        let mut rules = match self.features.commons {
            Some(commons) => test_world::commons(commons.lapses_after_h),
            // Earlier releases cannot read levels.
            None => test_world::usual_rules(self.features.actions && self.releases == Releases::Newest),
        };
        if self.features.changes {
            rules.mechanics.logic = test_world::logic(self.features.channels, self.features.economy);
        }
        if self.features.timers {
            test_world::add_timers(&mut rules.mechanics.logic);
        }
        if self.features.changes && self.features.commons.is_some() {
            test_world::add_first_orders(&mut rules);
        }
        rules
    }

    /// How long faults stay frozen for the health check. Its claims have reached their leaders after 8 s. A leader may then watch an
    /// earlier slot for two election time-outs and the claim's slot for two more, and its followers trust it for a fifth.
    pub fn freeze_duration(&self) -> Micros {
        let election_timeout =
            self.settings.tunings.iter().map(|tuning| tuning.election_timeout).max().unwrap_or(SECOND);
        let retuning = if self.settings.retune_on_restart { MAX_RETUNING } else { 1 };
        8 * SECOND + 5 * retuning * election_timeout
    }

    /// The ids of all nodes.
    pub fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }

    /// The layout that every node's config file has at first.
    pub fn founding(&self) -> Founding {
        let nodes = (1..=self.nodes - self.joiners).map(NodeId).collect();
        Founding { seed: SEED, shards: self.shards, voters: self.voters, nodes }
    }

    /// Adds an order to split or merge shards every two seconds.
    #[must_use]
    pub fn with_splits(mut self) -> Self {
        let splits = (1..10).map(|nth| (Time(nth * 2 * SECOND), Fault::SplitOrMerge(self.seed * 7 + nth * 5)));
        self.script.extend(splits);
        self.script.sort_by_key(|(at, _)| *at);
        self
    }

    /// Turns off all features and automatic splits, whose traffic would change the run of a seed that a test has picked without them.
    #[must_use]
    pub fn plain(mut self) -> Self {
        self.features = Features::default();
        self.policy.split = SplitLimits::NONE;
        self
    }

    /// The plan after `change`.
    #[must_use]
    pub fn with(mut self, change: impl FnOnce(&mut Self)) -> Self {
        change(&mut self);
        self
    }

    /// A cluster on a fast local network, without faults and without a random workload.
    pub fn quiet(seed: u64, nodes: u32, voters: usize, shards: u32) -> Self {
        let count = nodes as usize;
        Self {
            seed,
            nodes,
            shared_machines: None,
            joiners: 0,
            voters,
            shards,
            regions: 1,
            zones: false,
            policy: PolicyPlan {
                survive: Survive::Zone,
                split: SplitLimits::NONE,
                replace_after_s: 0,
                deciding: QuorumPolicy::Majority,
            },
            network: NetworkPlan {
                latency: (0..count)
                    .map(|a| (0..count).map(|b| Micros(if a == b { 20 } else { 300 })).collect())
                    .collect(),
                jitter: Micros(100),
                faults: NetworkFaults::default(),
            },
            settings: NodeSettings {
                turn_delay: Micros(0),
                probe_every: 250 * MS,
                tunings: vec![Tuning { election_timeout: SECOND, lease_grant: SECOND, leases: true }; count],
                retune_on_restart: false,
                clock_drift_ppm: MAX_DRIFT_PPM,
                checkpoint_bytes: 1 << 20,
                trim_eagerly: false,
                snapshot_rate: 1 << 20,
                whole_part_bytes: wire::fragments::MAX_WHOLE_PART,
                snapshot_kept: 60 * SECOND,
                memory_bytes: 1 << 20,
                turn_fields: 65_536,
            },
            workload: WorkloadPlan {
                players: 2,
                hot_fields: 1,
                act_every: Micros(0),
                act_until: Time::ZERO,
                min_commands: 0,
                watchers: 0,
                options: Options { request_timeout: Duration::from_secs(5), ..Options::default() },
                idle_policy: None,
            },
            features: Features::default(),
            limits: RunLimits { min_duration: Time::ZERO, recovery_timeout: 15 * SECOND, max_events: 3_000_000 },
            disks: vec![DiskSpeed { sync: Micros(500), jitter: Micros(200), pages: 4 }; count],
            clocks: vec![Clock::default(); count],
            always_readd: false,
            encode: false,
            releases: Releases::OnHold,
            backups: None,
            tools_at: NodeId(1),
            script: Vec::new(),
            skips_idle_turns: false,
            sabotage: Sabotage::None,
            workers: None,
        }
    }
}
