//! Draws a plan from a seed.

use super::{BackupPlan, CommonsPlan, FeedPlan, MAX_DRIFT_PPM, Plan};
use crate::clock::{MS, Micros, SECOND, Time};
use crate::disk::DiskSpeed;
use crate::fault::{self, Fault};
use crate::network::{NetworkFaults, Partition};
use crate::object_store::StoreFaults;
use crate::random::Random;
use crate::releases::Releases;
use archive::Schedule;
use paxos::NodeId;
use placement::QuorumPolicy;
use placement::splits::SplitLimits;
use std::time::Duration;

/// One seed in this many has a history service.
const FEED_EVERY: u64 = 5;
/// One seed in this many has backups.
const BACKUPS_EVERY: u64 = 3;
/// One seed in this many checks the advice on stopping nodes, unless it checks the health reports.
const ADVICE_EVERY: u64 = 2;
/// One seed in this many loses a majority of its nodes.
const DISASTER_EVERY: u64 = 13;
/// One seed in this many has zones and lasting homes.
const ZONES_EVERY: u64 = 31;
/// One seed in this many has two nodes on each machine.
const MACHINES_EVERY: u64 = 41;
/// One seed in this many has so many nodes that most pairs of them are far peers.
const SPARSE_EVERY: u64 = 29;
/// One seed in this many has a policy that splits shards.
const AUTO_SPLIT_EVERY: u64 = 23;
/// One seed in this many has a large cluster.
const LARGE_EVERY: u64 = 1_000;
/// So little memory that barely two chunks fit.
const TIGHT_MEMORY: usize = 1_000;
/// So few bytes that most parts of a checkpoint travel in fragments.
const SMALL_PART: usize = 700;
/// In one seed out of this many, frames travel as bytes.
const ENCODE_EVERY: u64 = 100;

impl Plan {
    /// The random plan of `seed`.
    pub fn of_seed(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x1ce_a6e0);
        let large = seed % LARGE_EVERY == LARGE_EVERY - 1;
        let zones = !large && seed % ZONES_EVERY == ZONES_EVERY - 1;
        let shared_machines = (!large && !zones && seed % MACHINES_EVERY == MACHINES_EVERY - 1).then_some(3);
        let (nodes, voters, shards) = if large {
            (5, *random.pick(&[3, 5]), *random.pick(&[128, 256]))
        } else if zones {
            (*random.pick(&[7, 9]), 3, 4)
        } else if let Some(machines) = shared_machines {
            (2 * machines, 3, 4)
        } else if seed % SPARSE_EVERY == SPARSE_EVERY - 1 {
            (9, 3, 8)
        } else {
            let nodes = *random.pick(&[3, 3, 3, 3, 4, 5]);
            (nodes, if nodes == 5 { *random.pick(&[3, 5]) } else { 3 }, *random.pick(&[1, 2, 2, 4]))
        };
        let mut plan = Self { shared_machines, ..Self::quiet(seed, nodes, voters, shards) };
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
        if seed % 7 == 3 {
            plan.settings.whole_part_bytes = SMALL_PART;
            // Each fragment takes a round trip. Seeds 11501570 and 11502109 need two snapshots of 15 s.
            plan.limits.recovery_timeout = plan.limits.recovery_timeout + 30 * SECOND;
        }
        plan.settings.turn_fields = *random.pick(&[1, 10, 65_536, 65_536]);
        plan.workload.players = usize::try_from(random.between(4, 7)).unwrap_or(4);
        plan.workload.hot_fields = random.index(4) + 1;
        plan.workload.act_every = random.between(380, 560) * MS;
        plan.workload.options.request_timeout = Duration::from_millis(random.between(1_500, 8_000));
        plan.workload.options.attempt_timeout = Duration::from_millis(*random.pick(&[300, 600, 1_000, 1_000]));
        plan.workload.options.look_timeout = Duration::from_millis(*random.pick(&[20, 100, 100, 1_000]));
        plan.workload.watchers = random.index(3);
        // These too are derived from the seed, so that the other seeds keep their runs.
        plan.workload.idle_policy = (seed % 23 < 6)
            .then_some(client_proto::IdlePolicy { timeout: Duration::from_millis(400), small_cluster: 2 });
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
        plan.script = plan.script_for_whole_machines();
        let checks_health = !large && random.chance(250_000);
        if checks_health {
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
        if !large && !checks_health && seed % ADVICE_EVERY == 1 && plan.releases == Releases::Newest {
            fault::ask_to_stop(&mut plan.script, &mut Random::new(!seed), &all);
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
        // Only a feed shows the declared rankings.
        let is_ranked = plan.features.feed.is_some() && seed % 7 >= 5;
        plan.features.changes = !large && (seed % 5 < 2 || is_ranked) && plan.releases == Releases::Newest;
        plan.features.channels = plan.features.changes && seed % 7 >= 2;
        plan.features.economy = plan.features.changes && seed % 7 >= 3;
        plan.features.timers = plan.features.changes && seed % 3 == 1;
        plan.features.support = plan.features.actions && !seed.is_multiple_of(3) && plan.releases == Releases::Newest;
        plan.features.residency = zones && !(seed / ZONES_EVERY).is_multiple_of(4) && plan.releases == Releases::Newest;
        plan.features.reserve = plan.features.residency && seed.is_multiple_of(2);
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
