//! The benchmark of large clusters: one in five regions is founded, grows, loses a region and repairs itself, while a player in each region
//! plays. In the end the region returns, and the oracle makes its final checks.
//!
//! Shards are nearly empty. So the times are those of the controller and the protocols, and the copying of data comes on top.
//!
//! | module | what it holds |
//! |---|---|
//! | `meter` | the traffic and the CPU time of one phase |
//! | `table` | the results |

mod meter;
mod table;

pub use table::{Column, Table};

use crate::clock::{MS, Micros, SECOND, Time};
use crate::cluster::Cluster;
use crate::plan::{Plan, latencies};
use crate::releases::Releases;
use host::{Host, STABLE_PERIOD};
use meter::Meter;
use paxos::NodeId;
use placement::{ShardInfo, Survive};

const REGIONS: [&str; 5] = ["CA", "VA", "IR", "TO", "SP"];
/// Shorter than the default, which would only add idle time.
const REPLACE_AFTER: Micros = Micros::from_secs(5);
/// How often the end of a phase is checked.
const CHECK_INTERVAL: Micros = Micros::from_ms(250);
/// The controller may begin to rebalance up to this long after the last change.
const QUIET_PERIOD: Micros = Micros(STABLE_PERIOD.0 + 2 * SECOND.0);
const STEADY_PERIOD: Micros = Micros::from_secs(12);
const PHASE_TIMEOUT: Micros = Micros::from_secs(600);

/// The cluster of one run.
#[derive(Clone, Copy, Debug)]
pub struct Shape {
    /// The nodes after the growth. About a fifth of them join later.
    pub nodes: u32,
    /// The shards.
    pub shards: u32,
    /// What the shards should survive, and what is lost: the controller's region, or its zone.
    pub survive: Survive,
}

/// Runs a cluster through all phases, and tells `progress` when each begins. Fails if the cluster misbehaves or a phase does not end.
pub fn run(seed: u64, shape: Shape, progress: &dyn Fn(&str)) -> Result<Column, String> {
    let plan = plan(seed, shape)?;
    let mut cluster = Cluster::new(plan.clone(), false);

    progress("founding");
    let founded = wait(&mut cluster, "the founding", is_served)?;
    let placed = founded + settle(&mut cluster)?;

    progress("growing");
    let meter = Meter::start(&mut cluster);
    plan.node_ids().skip(plan.founding().nodes.len()).for_each(|node| cluster.join(node));
    let grown = wait(&mut cluster, "the wait for a rebalance", is_busy)? + settle(&mut cluster)?;
    let growth = meter.stop(&mut cluster);

    progress("resting");
    let meter = Meter::start(&mut cluster);
    cluster.run_for(STEADY_PERIOD);
    let steady = meter.stop(&mut cluster);
    let replica_imbalance = imbalance(&cluster, &plan, |host| host.replicas().count());
    let leader_imbalance = imbalance(&cluster, &plan, Host::leads);

    progress("repairing");
    let controller = cluster.controller().ok_or("there is no controller")?;
    let mut lost = plan.nodes_in(&plan.region_of(controller));
    lost.retain(|node| shape.survive == Survive::Region || plan.zone_of(*node) == plan.zone_of(controller));
    let lost_replicas = lost.iter().filter_map(|node| Some(cluster.machine(*node).host()?.replicas().count())).sum();

    let meter = Meter::start(&mut cluster);
    for node in lost {
        cluster.crash(node);
    }
    let failed_over = wait(&mut cluster, "the failover", is_served)?;
    let repaired = failed_over + wait(&mut cluster, "the repair", is_redundant)?;
    let repair = meter.stop(&mut cluster);

    progress("resting again");
    settle(&mut cluster)?;
    let meter = Meter::start(&mut cluster);
    cluster.run_for(STEADY_PERIOD);
    let rest = meter.stop(&mut cluster);

    progress("checking");
    cluster.stop_playing();
    cluster.repair_all();
    cluster.run_to_end();
    check(&cluster)?;

    let repaired = repaired - REPLACE_AFTER;
    Ok(Column {
        shape,
        founded,
        placed,
        grown,
        failed_over,
        repaired,
        lost_replicas,
        replica_imbalance,
        leader_imbalance,
        growth,
        steady,
        repair,
        rest,
    })
}

fn plan(seed: u64, Shape { nodes, shards, survive }: Shape) -> Result<Plan, String> {
    let regions = u32::try_from(REGIONS.len()).expect("five");
    let machines: Vec<&str> = (1..=nodes).map(|node| REGIONS[(node % regions) as usize]).collect();
    let mut plan = Plan {
        joiners: (nodes / 5).next_multiple_of(regions),
        regions,
        zones: true,
        releases: Releases::Newest,
        skips_idle_turns: true,
        ..Plan::quiet(seed, nodes, 3, shards)
    };

    // A real node handles all that has arrived meanwhile in one turn.
    plan.settings.turn_delay = 4 * MS;
    plan.policy.survive = survive;
    plan.policy.replace_after_s = REPLACE_AFTER / SECOND;
    plan.network.latency = latencies(&machines)?;
    plan.workload.players = REGIONS.len();
    plan.workload.hot_fields = 16;
    plan.workload.act_every = 500 * MS;
    plan.workload.act_until = Time(Micros::MAX);
    plan.features.estate_index = true;
    plan.limits.recovery_timeout = PHASE_TIMEOUT;
    plan.limits.max_events = u64::MAX;
    Ok(plan)
}

fn check(cluster: &Cluster) -> Result<(), String> {
    cluster.oracle().violation().map_or(Ok(()), |violation| Err(violation.to_string()))
}

/// Runs until `done` holds, and returns how long that took.
fn wait(cluster: &mut Cluster, what: &str, mut done: impl FnMut(&Cluster) -> bool) -> Result<Micros, String> {
    let began = cluster.now();
    while cluster.now().since(began) < PHASE_TIMEOUT {
        cluster.run_for(CHECK_INTERVAL);
        check(cluster)?;
        if done(cluster) {
            return Ok(cluster.now().since(began));
        }
    }
    Err(format!("{what} has not ended after {} s", PHASE_TIMEOUT / SECOND))
}

/// Runs until nothing moves any more, and returns the time until the last change.
fn settle(cluster: &mut Cluster) -> Result<Micros, String> {
    let (mut changes, mut changed_at) = (0, cluster.now());
    let is_quiet = |cluster: &Cluster| {
        let now = cluster.stats().elections + cluster.oracle().stats().reconfigurations;
        if std::mem::replace(&mut changes, now) != now || is_busy(cluster) {
            changed_at = cluster.now();
        }
        cluster.now().since(changed_at) >= QUIET_PERIOD
    };
    Ok(wait(cluster, "the placement", is_quiet)? - QUIET_PERIOD)
}

fn is_busy(cluster: &Cluster) -> bool {
    cluster.controller_replica().is_none_or(|replica| replica.state().directory().is_busy())
}

/// The largest ratio between two nodes of one region, in percent. Regions differ by their homes and their distances.
fn imbalance(cluster: &Cluster, plan: &Plan, load: fn(&Host) -> usize) -> usize {
    let within = |node| {
        let peers = plan.nodes_in(&plan.region_of(node));
        let loads = peers.iter().filter_map(|peer| cluster.machine(*peer).host().map(load));
        Some(100 * loads.clone().max()? / loads.min()?.max(1))
    };
    plan.node_ids().take(REGIONS.len()).filter_map(within).max().unwrap_or(0)
}

/// Whether every shard has a leader that serves it.
fn is_served(cluster: &Cluster) -> bool {
    let replicas = cluster.machines().iter().filter_map(|machine| machine.host()).flat_map(Host::replicas);
    replicas.filter(|(_, replica)| replica.is_serving()).count() >= cluster.map().shards().len()
}

/// Whether every shard has three voters that are up and have its state.
fn is_redundant(cluster: &Cluster) -> bool {
    cluster.map().shards().iter().all(|&ShardInfo { shard, .. }| {
        let has_state =
            |node: &&NodeId| cluster.machine(**node).replica(shard).is_some_and(|it| it.state().game().is_some());
        cluster
            .oracle()
            .configuration(shard)
            .is_some_and(|now| now.quorum.voters().iter().filter(has_state).count() >= 3)
    })
}
