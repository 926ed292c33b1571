//! `bench sockets`: a large crowd on real sockets, from several generator processes through standalone gateways. One in a hundred farms.
//! Half-way a node is killed, and later it returns.

use super::args::Common;
use super::follower::await_output;
use super::meter::{Meter, private_bytes};
use super::report::figures;
use super::testbed::Testbed;
use clap::{Args, value_parser};
use generator::cluster::{Cluster, Shape, World};
use generator::common::stats::Distribution;
use generator::report::Report;
use generator::wait::wait_until;
use generator::{Failure, Missed, NoAnswer, WrongAnswer};
use harness::{Process, Signal, TempDir, procfs};
use paxos::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::time::sleep;

/// The players of one gateway, and of one generator. Each stays below 20,000 open files.
const PLAYERS_PER_PROCESS: u32 = 12_500;
/// A dozen processes share the cores. With the default limit, the wait for a core would make the gateways refuse newcomers.
const LAG_LIMIT: &str = "overload_lag_ms = 500\n";
/// With 20,000 open files, the default for HTTP connections would leave a gateway only 10,500 sockets.
const CONNECTIONS: &str = "connections = 2048\n";
/// The addresses of one generator. `bind` prefers half of an address's 28,000 ports, and searches long once most of those are taken.
const SOURCES: u32 = 4;
const VICTIM: NodeId = NodeId(2);
/// The seconds after the kill that count as the failover.
const FAILOVER_S: u64 = 10;
/// The limits outside the failover.
const MAX_P99_MS: f64 = 1_000.0;
const MAX_ERROR_SHARE: f64 = 0.001;
/// For the generators to prepare their players, and to audit their land.
const TIMEOUT: Duration = Duration::from_mins(30);

#[derive(Debug, Args)]
pub struct SocketsArgs {
    #[command(flatten)]
    common: Common,
    /// Signed-in players, each with a WebSocket
    #[arg(long, value_name = "N", default_value_t = 50_000, value_parser = value_parser!(u32).range(100..=800_000))]
    players: u32,
    /// The measured time
    #[arg(long, value_name = "S", default_value_t = 600, value_parser = value_parser!(u64).range(10..=86_400))]
    seconds: u64,
    /// The mean seconds after which a watcher pans, zooms out, or leaves and returns
    #[arg(long, value_name = "S", default_value_t = 600, value_parser = value_parser!(u64).range(1..=86_400))]
    move_every: u64,
    /// The players who arrive in a second of the warm-up, on average
    #[arg(long, value_name = "N", default_value_t = 80, value_parser = value_parser!(u32).range(1..))]
    arrivals: u32,
}

impl SocketsArgs {
    fn processes(&self) -> u32 {
        self.players.div_ceil(PLAYERS_PER_PROCESS).max(2)
    }

    fn warm_up_s(&self) -> u64 {
        self.players.div_ceil(self.arrivals).into()
    }

    /// The second of the run in which the node is killed.
    fn kill_s(&self) -> u64 {
        self.warm_up_s() + self.seconds / 2
    }

    fn profile(&self) -> String {
        let (Self { players, seconds, move_every, .. }, warm_up) = (self, self.warm_up_s());
        format!(
            "about = 'All watch land, and one in a hundred farms.'\n\
             crowd = {{ players = {players}, farmers = 0.01, move_every = '{move_every}s' }}\n\
             run = {{ warm_up = '{warm_up}s', duration = '{seconds}s' }}\n"
        )
    }
}

/// The players' requests in a part of the run. A failed one counts with its time-out.
#[derive(Debug, Serialize)]
struct Phase {
    answered: u64,
    failed: u64,
    p50_ms: f64,
    p99_ms: f64,
    max_ms: f64,
}

impl Phase {
    fn of(parts: &[Report], includes: impl Fn(u64) -> bool) -> Self {
        let (mut latency, mut answered, mut failed) = (Distribution::of_times(), 0, 0);
        for (_, second) in parts.iter().flat_map(|part| (0..).zip(&part.seconds)).filter(|(nth, _)| includes(*nth)) {
            (answered, failed) = (answered + second.done, failed + second.errors);
            second.histogram.iter().filter_map(generator::packed::Packed::unpack).for_each(|it| latency.add(&it));
        }
        Self { answered, failed, p50_ms: latency.ms(0.5), p99_ms: latency.ms(0.99), max_ms: latency.ms(1.0) }
    }
}

pub async fn bench(args: &SocketsArgs) -> Result<(), Failure> {
    let shape = Shape { gateways: args.processes(), world: World::Commons, history: true, ..Shape::default() };
    let mut cluster = Cluster::start(args.common.data.clone(), shape)?;
    cluster.restart_with(&format!("[http]\n{CONNECTIONS}"))?;
    cluster.reload(&format!("{CONNECTIONS}{LAG_LIMIT}"))?;
    let mut bed = Testbed::connect(cluster).await?;
    let folder = TempDir::new("sockets")?;
    folder.write("sockets.toml", args.profile())?;

    eprintln!("sockets: preparing {} players", args.players);
    let begun = Instant::now();
    finish(generators(args, &bed.cluster, &folder, "--prepare-only")?).await?;

    // The generators fetch their players' tokens again, which takes less time than making them.
    let start = (SystemTime::now().duration_since(UNIX_EPOCH)? + begun.elapsed() * 3 / 4).as_secs() + 5;
    let at = |second| UNIX_EPOCH + Duration::from_secs(start + second);
    let until = |second| sleep(at(second).duration_since(SystemTime::now()).unwrap_or_default());
    let mut running =
        generators(args, &bed.cluster, &folder, &format!("--start-at={}", humantime::format_rfc3339(at(0))))?;
    for generator in &mut running {
        await_output(generator, "(warm-up)").await?;
    }

    eprintln!("sockets: the players arrive within {} s, and play for {} s", args.warm_up_s(), args.seconds);
    until(args.warm_up_s()).await;
    let before = Meter::default().read()?;
    until(args.kill_s()).await;
    let busy = before.used_since()?.machine_busy;
    let memory = private_bytes(&bed.meter()?.gateways)?;

    eprintln!("sockets: killing {VICTIM}");
    bed.cluster.signal(VICTIM, Signal::KILL)?;
    until(args.kill_s() + args.seconds / 4).await;
    let command = bed.cluster.node_command(VICTIM);
    bed.cluster.start_node(VICTIM, command)?;
    until(args.warm_up_s() + args.seconds).await;

    let parts = finish(running).await?.iter().map(|json| serde_json::from_str(json)).collect::<Result<Vec<_>, _>>()?;
    bed.discard().await?;
    report(args, &parts, busy, memory)
}

fn generators(args: &SocketsArgs, cluster: &Cluster, folder: &TempDir, flag: &str) -> Result<Vec<Process>, Failure> {
    let start = |nth: u32| {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("run").arg(folder.path().join("sockets.toml")).arg("--cluster").arg(cluster.profile_file());
        command.args(["--json", flag, &format!("--part={nth}/{}", args.processes())]);
        command.args((1..=SOURCES).map(|source| format!("--source=127.0.{source}.{nth}")));
        command.args(cluster.gateways().iter().map(|gateway| format!("--gateway=http://{}", gateway.http)));
        Ok(Process::spawn("a generator", command.arg("--out").arg(folder.path().join(nth.to_string())))?)
    };
    (1..=args.processes()).map(start).collect()
}

/// Waits for the generators, and returns their JSON. One that shares busy cores exits with 3, but its delay is part of every latency.
async fn finish(generators: Vec<Process>) -> Result<Vec<String>, Failure> {
    let mut outputs = Vec::new();
    for mut generator in generators {
        wait_until("the generator ends", TIMEOUT, async || Ok(!procfs::is_running(generator.pid()))).await?;
        generator.wait(TIMEOUT)?;
        if generator.stdout().is_empty() {
            return Err(NoAnswer(format!("a generator has failed:\n{}", generator.stderr())).into());
        }
        outputs.push(generator.stdout());
    }
    Ok(outputs)
}

/// `busy` is the share of the machine's CPU that was in use before the kill.
fn report(args: &SocketsArgs, parts: &[Report], busy: f64, gateway_bytes: u64) -> Result<(), Failure> {
    if let Some(wrong) = parts.iter().flat_map(|part| &part.wrong).next() {
        return Err(WrongAnswer(wrong.clone()).into());
    }
    if let Some(why) = parts.iter().find_map(|part| part.unchecked.clone()) {
        return Err(NoAnswer(why).into());
    }

    let mut errors = BTreeMap::<String, u64>::new();
    for (what, count) in parts.iter().flat_map(|part| &part.errors) {
        *errors.entry(what.clone()).or_default() += count;
    }
    let measured = args.warm_up_s()..args.warm_up_s() + args.seconds;
    let failover = args.kill_s()..args.kill_s() + FAILOVER_S;
    let online =
        |nth| parts.iter().filter_map(|part| part.seconds.get(usize::try_from(nth).ok()?)?.online).sum::<u32>();
    let outside = Phase::of(parts, |nth| nth >= measured.start && !failover.contains(&nth));
    let failover = Phase::of(parts, |nth| failover.contains(&nth));

    // A request that is unanswered at the end belongs to no second.
    let failed = errors.values().sum::<u64>().saturating_sub(failover.failed);
    args.common.print(&figures!(
        players = args.players,
        // The gateways, and as many generators.
        processes = args.processes(),
        fewest_online = measured.clone().map(online).min().unwrap_or(0),
        outside = Phase { failed, ..outside },
        failover,
        errors,
        // The fields whose versions match the acknowledged commands.
        audited_fields = parts.iter().map(|part| part.checked.fields).sum::<usize>(),
        busy,
        gateway_bytes,
    ))?;

    if outside.p99_ms >= MAX_P99_MS || failed as f64 >= MAX_ERROR_SHARE * outside.answered as f64 {
        return Err(Missed("outside the failover, p99 must be under a second, and under 0.1 % may fail".into()).into());
    }
    Ok(())
}
