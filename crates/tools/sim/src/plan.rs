//! The parameters of a run: drawn from a seed, or set by a scenario.

mod distances;
mod regions;

pub use distances::latencies;

use crate::clock::{Clock, MS, Micros, SECOND, Time};
use crate::disk::DiskSpeed;
use crate::fault::{self, Fault};
use crate::network::{NetworkFaults, Partition};
use crate::object_store::StoreFaults;
use crate::random::Random;
use crate::releases::Releases;
use crate::sabotage::Sabotage;
use crate::test_world::{self, SEED};
use archive::Schedule;
use client_proto::Options;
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
    /// How many machines there are.
    pub nodes: u32,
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
}

/// What the run uses beyond farming and trading.
#[derive(Clone, Debug, Default)]
pub struct Features {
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

impl BackupPlan {
    fn draw(random: &mut Random) -> Self {
        let round_interval = Duration::from_millis(*random.pick(&[250, 1_000]));
        let base_interval = Duration::from_secs(*random.pick(&[2, 6, 1_000]));
        let (delay, failures) = (*random.pick(&[1, 5, 150]) * MS, *random.pick(&[0, 10_000, 100_000]));
        Self {
            schedule: Schedule {
                round_interval,
                idle_interval: 2 * round_interval,
                base_interval,
                ..Schedule::default()
            },
            store_faults: StoreFaults { delay, failures },
            max_lifetime: *random.pick(&[None, None, Some(3 * SECOND), Some(12 * SECOND)]),
            has_rival: random.chance(250_000),
            prunes: random.chance(500_000),
        }
    }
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

impl FeedPlan {
    fn draw(random: &mut Random) -> Self {
        Self {
            checkpoint_interval: Duration::from_secs(*random.pick(&[0, 2, 30])),
            max_lifetime: *random.pick(&[None, Some(4 * SECOND), Some(12 * SECOND)]),
            begins_early: random.chance(700_000),
            unconfirmed_rounds: *random.pick(&[0, 1, 4]),
        }
    }
}

/// One seed in this many has a history service.
const FEED_EVERY: u64 = 5;
/// One seed in this many has backups.
const BACKUPS_EVERY: u64 = 3;
/// One seed in this many loses a majority of its nodes.
const DISASTER_EVERY: u64 = 13;
/// One seed in this many has zones and lasting homes.
const ZONES_EVERY: u64 = 31;
/// One seed in this many has a policy that splits shards.
const AUTO_SPLIT_EVERY: u64 = 23;
/// One seed in this many has a large cluster.
const LARGE_EVERY: u64 = 1_000;
/// No clock drifts by more than this.
pub const MAX_DRIFT_PPM: u64 = 20_000;
/// A node that is retuned gets at most this multiple of its election time-out.
pub const MAX_RETUNING: u64 = 3;
/// So little memory that barely two chunks fit.
const TIGHT_MEMORY: usize = 1_000;
/// In one seed out of this many, frames travel as bytes.
const ENCODE_EVERY: u64 = 100;

impl Plan {
    /// The random plan of `seed`.
    pub fn of_seed(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x1ce_a6e0);
        let large = seed % LARGE_EVERY == LARGE_EVERY - 1;
        let zones = !large && seed % ZONES_EVERY == ZONES_EVERY - 1;
        let (nodes, voters, shards) = if large {
            (5, *random.pick(&[3, 5]), *random.pick(&[128, 256]))
        } else if zones {
            (*random.pick(&[7, 9]), 3, 4)
        } else {
            let nodes = *random.pick(&[3, 3, 3, 3, 4, 5]);
            (nodes, if nodes == 5 { *random.pick(&[3, 5]) } else { 3 }, *random.pick(&[1, 2, 2, 4]))
        };
        let mut plan = Self::quiet(seed, nodes, voters, shards);
        let wan = random.chance(250_000);
        let count = nodes as usize;
        for a in 0..count {
            for b in 0..a {
                let one_way = if wan { random.between(5, 90) * MS } else { Micros(random.between(50, 900)) };
                (plan.network.latency[a][b], plan.network.latency[b][a]) = (one_way, one_way);
            }
        }
        plan.regions = if wan { 3 } else { 1 };
        if zones {
            plan = plan.with_zones();
        }
        // Derived from the seed, because another draw would change every existing seed's run.
        plan.policy.deciding = match seed % 8 {
            2 | 5 => QuorumPolicy::Any(2),
            6 => QuorumPolicy::Home(3),
            _ => QuorumPolicy::Majority,
        };
        plan.network.jitter = if wan { random.between(1, 30) * MS } else { Micros(random.between(10, 2_000)) };
        let mut rate = |most: u64| {
            let on = random.chance(500_000);
            let rate = random.below(most);
            if on { u32::try_from(rate).unwrap_or(0) } else { 0 }
        };
        plan.network.faults = NetworkFaults {
            loss: rate(80_000),
            duplicates: rate(60_000),
            delayed: rate(20_000),
            max_delay: 3 * SECOND,
        };
        for disk in &mut plan.disks {
            let slow = random.chance(150_000);
            let sync = if slow { Micros(random.between(5_000, 40_000)) } else { Micros(random.between(80, 3_000)) };
            *disk = DiskSpeed { sync, jitter: sync, pages: random.between(1, 12) };
        }
        let drifts = random.chance(600_000);
        for clock in &mut plan.clocks {
            clock.began = random.duration(1_000 * SECOND).0;
            if drifts {
                // Includes the exact limits of the drift that nodes are configured to tolerate.
                let reach = i64::try_from(MAX_DRIFT_PPM).unwrap_or(0);
                let within = i64::try_from(random.below(2 * MAX_DRIFT_PPM + 1)).unwrap_or(0) - reach;
                clock.drift_ppm = *random.pick(&[within, -reach, reach]);
                clock.wall_ahead_ms = i64::try_from(random.below(2_000)).unwrap_or(0) - 1_000;
            }
        }
        plan.settings.retune_on_restart = random.chance(300_000);
        plan.settings.turn_delay = Micros(*random.pick(&[0, 0, 20, 300]));
        plan.settings.checkpoint_bytes = *random.pick(&[300, 1_500, 6_000, 40_000, 1 << 20]);
        plan.settings.trim_eagerly = random.chance(300_000);
        plan.settings.memory_bytes = if seed % 4 == 1 { TIGHT_MEMORY } else { plan.settings.memory_bytes };
        plan.settings.turn_fields = *random.pick(&[1, 10, 65_536, 65_536]);
        plan.workload.players = usize::try_from(random.between(4, 7)).unwrap_or(4);
        plan.workload.hot_fields = random.index(4) + 1;
        plan.workload.act_every = random.between(380, 560) * MS;
        plan.workload.options.request_timeout = Duration::from_millis(random.between(1_500, 8_000));
        plan.workload.options.attempt_timeout = Duration::from_millis(*random.pick(&[300, 600, 1_000, 1_000]));
        plan.workload.options.look_timeout = Duration::from_millis(*random.pick(&[20, 100, 100, 1_000]));
        plan.workload.watchers = random.index(3);
        // These too are derived from the seed, so that the other seeds keep their runs.
        plan.features.cheers = matches!(seed % 7, 0 | 6);
        plan.features.actions = matches!(seed % 13, 0 | 4 | 8);
        plan.features.later_verbs = seed % 17 < 4;
        plan.features.estate_index = true;
        plan.features.subscriptions = seed % 19 < 8;
        plan.features.sla_reads = matches!(seed % 11, 0 | 10);
        plan.features.audit_interval = matches!(seed % 11, 0 | 9).then_some(200 * MS);
        plan.encode = seed % ENCODE_EVERY == ENCODE_EVERY - 1;
        let all: Vec<NodeId> = plan.node_ids().collect();
        plan.script = fault::script(&mut random, &all, Time(SECOND), Time(20 * SECOND));
        if !large && random.chance(250_000) {
            let duration = plan.freeze_duration();
            fault::freeze_faults(&mut plan.script, duration);
        }
        plan.releases = Releases::draw(&mut random);
        plan.settings.snapshot_kept = *random.pick(&[2, 8, 60]) * SECOND;
        plan.workload.act_until = Time(24 * SECOND);
        plan.workload.min_commands = 200;
        plan.limits.min_duration = Time(30 * SECOND);
        if !large && seed.is_multiple_of(BACKUPS_EVERY) {
            plan.backups = Some(BackupPlan::draw(&mut random));
            plan.tools_at = *random.pick(&all);
            // Most clusters of mixed releases would stay below the level that backups need.
            plan.releases = if random.chance(800_000) { Releases::Newest } else { plan.releases };
        }
        if !large && seed % FEED_EVERY == FEED_EVERY - 2 && plan.releases == Releases::Newest {
            // It has a generator of its own, so that `plain` restores the seed's earlier run.
            plan.features.feed = Some(FeedPlan::draw(&mut Random::new(seed)));
        }
        if !large && seed % DISASTER_EVERY == DISASTER_EVERY - 1 {
            plan = plan.with_disaster(&mut random);
        }
        if !large && seed % 17 >= 13 && plan.releases == Releases::Newest {
            plan.features.commons = Some(CommonsPlan { lapses_after_h: *random.pick(&[1, 3, 8]) });
        }
        if !large && seed % AUTO_SPLIT_EVERY == AUTO_SPLIT_EVERY - 1 && plan.releases == Releases::Newest {
            plan.policy.split = SplitLimits { fields: Some(*random.pick(&[8, 15, 25])), per_s: Some(2) };
        }
        plan.features.changes = !large && seed % 5 < 2 && plan.releases == Releases::Newest;
        plan.features.support = plan.features.actions && !seed.is_multiple_of(3) && plan.releases == Releases::Newest;
        plan.features.pruning = plan.features.actions && seed % 2 == 1 && plan.releases == Releases::Newest;
        plan
    }

    /// Replaces the faults: most nodes, or a region with zones, are cut off while busy players go on, and are then lost.
    fn with_disaster(mut self, random: &mut Random) -> Self {
        let mut lost: Vec<NodeId> = self.node_ids().collect();
        for _ in 0..random.between(1, (u64::from(self.nodes) - 1) / 2) {
            lost.remove(random.index(lost.len()));
        }
        if self.zones {
            lost = self.nodes_in(&self.region_of(lost[0]));
        }
        let cut_at = Time(8 * SECOND + random.duration(8 * SECOND));
        let longest_cut = *random.pick(&[20 * MS, 300 * MS, 4 * SECOND]);
        let lost_at = cut_at.plus(random.duration(longest_cut));
        self.script = vec![(cut_at, Fault::Partition(Partition::Sides(lost.clone()))), (lost_at, Fault::Lose(lost))];

        self.workload.act_every = self.workload.act_every / 3;
        self.workload.act_until = lost_at.plus(10 * SECOND);
        self.network.faults = NetworkFaults::default();
        self.releases = Releases::Newest;
        self.policy.deciding = QuorumPolicy::Majority;
        if self.features.feed.is_some() {
            // The service waits 15 s for the lost nodes before it accepts a gap, and as long again for a shard that they alone knew.
            self.limits.recovery_timeout = self.limits.recovery_timeout + 30 * SECOND;
        }
        self
    }

    /// The rules with which the world is founded.
    pub fn rules(&self) -> RuleBook {
        let mut rules = match self.features.commons {
            Some(commons) => test_world::commons(commons.lapses_after_h),
            // Earlier releases cannot read levels.
            None => test_world::usual_rules(self.features.actions && self.releases == Releases::Newest),
        };
        if self.features.changes {
            rules.mechanics.logic = test_world::logic();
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
