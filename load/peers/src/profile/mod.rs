//! Shows where the time of a claim goes: in a cluster of three nodes, one of which leads every shard so that leader and follower can be
//! told apart, under the closed loop of the race.

mod breakdown;
mod document;
pub mod paths;
mod perf;

use crate::Failure;
use crate::cli::ProfileArgs;
use crate::common::signals::Signals;
use crate::meter::Measured;
use crate::report::Race;
use crate::servers::Servers;
use crate::work::{Peer, Work};
use breakdown::Costs;
use harness::procfs::tree_cpu_seconds as cpu_seconds;
use paxos::NodeId;
use std::time::Duration;

/// How long a client runs before the servers are measured: its own warm-up, and a little more.
const WARM_UP: Duration = Duration::from_secs(2);
/// By how many seconds the load outlasts what is measured under it.
const MARGIN: u64 = 4;

/// The results of a profiling run.
#[derive(Debug)]
pub struct Profiled {
    /// Claims in flight.
    in_flight: usize,
    /// The closed loop alone, with no profiler attached.
    loaded: Measured,
    /// Microseconds of CPU per claim.
    client: f64,
    leader: f64,
    /// The mean of both followers.
    follower: f64,
    /// By system call: the calls per 1,000 claims, of the leader and of one follower.
    calls: Vec<(&'static str, f64, f64)>,
    /// The share of the leader's samples in each part.
    leader_costs: Costs,
    follower_costs: Costs,
    /// By role: the sampled stacks of a process.
    graphs: Vec<(&'static str, Vec<String>)>,
}

/// Measures, draws the flame graphs, and writes the tables.
pub async fn run(args: &ProfileArgs) -> Result<(), Failure> {
    perf::check()?;
    let icefarm = std::path::absolute(&args.icefarm)?;
    let race = args.race.as_deref().map(Race::read).transpose()?;
    std::fs::create_dir_all(&args.out).map_err(|error| format!("{}: {error}", args.out.display()))?;
    let data = args.data.clone().unwrap_or_else(std::env::temp_dir);
    let mut signals = Signals::listen()?;
    let mut servers = Servers::start(Peer::Ours, &data, &icefarm)?;
    let profiled = signals.interruptible(measure(args, &mut servers)).await;
    let profiled = profiled.inspect_err(|_| eprintln!("race: ended early: nothing was written"))?;
    for (role, stacks) in &profiled.graphs {
        let title = format!("{role}, claims, {} in flight", args.in_flight);
        perf::draw(stacks, &title, &args.out.join(format!("flame-{role}.svg")))?;
    }
    document::write(&args.out, &profiled, race.as_ref(), args.scale.as_deref())
}

async fn measure(args: &ProfileArgs, servers: &mut Servers) -> Result<Profiled, Failure> {
    let cluster = servers.cluster().ok_or("only our own cluster is profiled")?;
    for shard in 1..=harness::Size::default().shards {
        cluster.run(&["admin", "transfer-leader", &shard.to_string(), "n1"])?;
    }
    let (leader, followers) = (cluster.pid(NodeId(1))?, [cluster.pid(NodeId(2))?, cluster.pid(NodeId(3))?]);
    eprintln!("warming up");
    servers.drive(Work::Claims, 256, 6)?.finish().await?;

    eprintln!("CPU of each process");
    let load = servers.drive(Work::Claims, args.in_flight, args.seconds + MARGIN)?;
    tokio::time::sleep(WARM_UP).await;
    let before = (cpu_seconds(&[leader])?, cpu_seconds(&followers)?);
    tokio::time::sleep(Duration::from_secs(args.seconds)).await;
    let after = (cpu_seconds(&[leader])?, cpu_seconds(&followers)?);
    let loaded = load.finish().await?;
    let claims = |measured: &Measured| measured.per_s * args.seconds as f64;
    let micros = |seconds: f64| seconds / claims(&loaded) * 1e6;

    eprintln!("system calls");
    let load = servers.drive(Work::Claims, args.in_flight, args.seconds + MARGIN)?;
    tokio::time::sleep(WARM_UP).await;
    let (of_leader, of_follower) =
        tokio::try_join!(perf::calls(leader, args.seconds), perf::calls(followers[0], args.seconds))?;
    let under_calls = load.finish().await?;
    let each = |count: f64| count / claims(&under_calls) * 1e3;
    let calls = of_leader.into_iter().zip(of_follower).map(|((name, a), (_, b))| (name, each(a), each(b))).collect();

    let (mut costs, mut graphs) = (Vec::new(), Vec::new());
    for (role, pid) in [("leader", leader), ("follower", followers[0])] {
        eprintln!("stacks of the {role}");
        let load = servers.drive(Work::Claims, args.in_flight, args.seconds + MARGIN)?;
        tokio::time::sleep(WARM_UP).await;
        let stacks = perf::stacks(pid, args.seconds, servers.folder()).await?;
        load.finish().await?;
        costs.push(Costs::of(&stacks));
        graphs.push((role, stacks));
    }
    servers.check()?;
    let [leader_costs, follower_costs] = <[Costs; 2]>::try_from(costs).map_err(|_| "two were measured")?;
    Ok(Profiled {
        in_flight: args.in_flight,
        client: loaded.client_cpu * 1e3,
        leader: micros(after.0 - before.0),
        follower: micros(after.1 - before.1) / 2.0,
        loaded,
        calls,
        leader_costs,
        follower_costs,
        graphs,
    })
}
