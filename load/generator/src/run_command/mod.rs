//! The command `run`: reads a profile, connects to a cluster, plays once or searches for the knee, and writes the report.

mod capacity;
mod knee;
mod target;

use crate::args::RunArgs;
use crate::common::signals::Signals;
use crate::greedy::{self, Greedy};
use crate::population::Part;
use crate::profile::{Changes, Profile};
use crate::progress::Progress;
use crate::protocol::dialer::Dialer;
use crate::report::Report;
use crate::run::results::RunOutcome;
use crate::run::servers::Server;
use crate::run::{self, Plan, servers};
use crate::{Failure, Missed, Usage};
use client::Client;
use std::fs;
use std::path::PathBuf;
use target::TargetCluster;

/// The seed of a prepared crowd, so that the next run finds its players.
const CROWD_SEED: u64 = 0xc0d;

/// Plays a profile, writes the report, and fails if the results miss the profile's demands.
pub async fn run(args: &RunArgs) -> Result<(), Failure> {
    let (name, profile, times) = profile(args)?;
    let out = folder(args, &name)?;
    let part = Part { nth: args.part.0 - 1, of: args.part.1 };
    let seed = seed(args, &profile)?;
    let sources =
        if profile.greedy().is_some() && args.source.is_empty() { &greedy::crowd_sources() } else { &args.source };
    let dialer = Dialer::new(sources, args.ca.as_deref())?.into();
    let gateways = args.gateway.iter().map(|address| address.as_str().to_owned()).collect();
    if part.of > 1 && args.start_at.is_none() && !args.prepare_only {
        eprintln!("     only parts that begin together can be merged: see --start-at");
    }

    // A signal that comes while the cluster is being started must not leave it behind.
    let mut signals = Signals::listen()?;
    let mut cluster = TargetCluster::find(args, &profile)?;
    let mut plan =
        Plan { profile, seed, part, times, token: cluster.token()?, start_at: args.start_at, gateways, dialer };
    let (clients, servers) = signals.interruptible(reach_nodes(&mut cluster, &plan)).await?;

    if let Some(habits) = plan.profile.crowd.as_ref().filter(|_| args.prepare_only) {
        let crowd = signals.interruptible(run::crowd::prepare(&plan, habits, &servers, &mut Progress::Lines)).await?;
        if args.json {
            say!("{}", serde_json::json!({ "prepared": crowd.registered(), "seed": seed }));
        }
        return Ok(());
    }

    let greedy = match (&cluster, plan.profile.greedy()) {
        (TargetCluster::Own(own), Some(profile)) => Some((Greedy::start(profile, own, &clients[0]).await?, own)),
        _ => None,
    };
    let command = command(args, seed);
    let ended = match args.find_knee {
        Some(bound) => Box::pin(knee::search(&mut plan, &clients, &servers, args, bound, &mut signals)).await,
        None => once(&plan, &clients, &servers, args, &name, &mut signals).await,
    };
    if let Some((greedy, cluster)) = greedy {
        greedy.finish(cluster)?;
    }
    for client in clients {
        client.close().await;
    }
    cluster.stop()?;
    let outcome = ended?;
    let report = Report::new(&name, &plan, &outcome, &servers, command);
    report.write(&out, &outcome)?;
    if args.json {
        say!("{}", serde_json::to_string(&report)?);
    } else {
        say!("{}", report.summary());
        say!("report: {}", out.join("report.html").display());
    }

    report.verdict(outcome.interrupted.map(Failure::from), "the generator").map_err(|failure| {
        match capacity::advice(&plan, &report)
            .filter(|_| failure.is::<Missed>() && args.rate.is_none() && args.find_knee.is_none())
        {
            Some(advice) => Missed(format!("{failure}\n{advice}")).into(),
            None => failure,
        }
    })
}

fn seed(args: &RunArgs, profile: &Profile) -> Result<u64, Failure> {
    let is_prepared = profile.crowd.is_some() && (args.cluster.is_some() || args.gateway.is_empty());
    match args.seed {
        Some(seed) => Ok(seed),
        None if is_prepared => Ok(CROWD_SEED),
        None if args.part.1 > 1 => Err(Usage("several generators share a run: give all the same --seed".into()).into()),
        None => Ok(getrandom::u32()?.into()),
    }
}

/// Connects to the nodes. A crowd with `--gateway` needs them only for their metrics, and may well be outside their network.
async fn reach_nodes(cluster: &mut TargetCluster, plan: &Plan) -> Result<(Vec<Client>, Vec<Server>), Failure> {
    let reached = async {
        let clients = cluster.connect(&plan.profile).await?;
        let Some(client) = clients.first() else { return Ok((clients, Vec::new())) };
        if let (TargetCluster::Own(own), Some(disk)) = (cluster, plan.profile.cluster.slow_disk) {
            run::slow_disk::install(own, client, disk).await?;
        }
        let servers = servers::servers(client).await?;
        Ok::<_, Failure>((clients, servers))
    };
    if plan.profile.crowd.is_none() || plan.gateways.is_empty() || !plan.profile.faults.is_empty() {
        return reached.await;
    }

    Ok(reached.await.unwrap_or_else(|failure| {
        eprintln!("     the report will lack the nodes' figures: {failure}");
        (Vec::new(), Vec::new())
    }))
}

/// Reads the profile and applies the changes from the command line. Returns its name too, and a factor for its rates.
fn profile(args: &RunArgs) -> Result<(String, Profile, f64), Failure> {
    let file = args.profile.display().to_string();
    let bytes = fs::read(&args.profile).map_err(|error| Usage(format!("cannot read {file}: {error}")))?;
    let text = world::text::decode(bytes).map_err(|error| Usage(format!("{file}: {error}")))?;
    let profile = Profile::parse(&file, &text).map_err(|error| Usage(error.to_string()))?;
    let RunArgs { players, duration, warm_up, in_flight, .. } = *args;
    let changed = profile.changed(&Changes { players, duration, warm_up, in_flight });
    let profile = changed.map_err(|problem| Usage(format!("{file}: {problem}")))?;
    if profile.crowd.is_some() && (args.rate.is_some() || args.find_knee.is_some()) {
        return Err(Usage(format!("{file} has a crowd, whose load follows --players and not a rate")).into());
    }
    if profile.crowd.is_none() && args.prepare_only {
        return Err(Usage(format!("--prepare-only is for a crowd, and {file} has scripted players")).into());
    }

    let times = match (profile.rate(), args.rate) {
        (Some(own), Some(rate)) => rate.0 / own,
        (None, Some(_)) => return Err(Usage(format!("--rate is for open loops, and {file} has in_flight")).into()),
        (None, None) if args.find_knee.is_some() => {
            return Err(Usage(format!("--find-knee looks for a rate, and {file} has in_flight")).into());
        }
        (_, None) => 1.0,
    };
    if args.find_knee.is_some() && args.part.1 > 1 {
        return Err(Usage("--find-knee is for one generator: several would look for different rates".to_owned()).into());
    }
    let name = args.profile.file_stem().map_or(file, |stem| stem.to_string_lossy().into_owned());
    Ok((name, profile, times))
}

/// The folder for the report. If it cannot be written, this fails before the run begins.
fn folder(args: &RunArgs, name: &str) -> Result<PathBuf, Failure> {
    let out = args.out.clone().unwrap_or_else(|| PathBuf::from("icefarm-report").join(name));
    let cannot = |error: std::io::Error| Usage(format!("no report can be written to {}: {error}", out.display()));
    fs::create_dir_all(&out).map_err(cannot)?;
    let probe = out.join(".probe");
    fs::write(&probe, b"").and_then(|()| fs::remove_file(&probe)).map_err(cannot)?;
    Ok(out)
}

/// The command that repeats this run.
fn command(args: &RunArgs, seed: u64) -> String {
    let given: Vec<String> = std::env::args().skip(1).collect();
    let seeded = if args.seed.is_some() { String::new() } else { format!(" --seed {seed}") };
    format!("icefarm-load {}{seeded}", given.join(" "))
}

async fn once(
    plan: &Plan,
    clients: &[Client],
    servers: &[Server],
    args: &RunArgs,
    name: &str,
    signals: &mut Signals,
) -> Result<RunOutcome, Failure> {
    let timing = plan.profile.run;
    let whole = u32::try_from((timing.warm_up.0 + timing.duration.0).as_secs())?;
    let mut progress = Progress::new(name, whole, args.plain || args.json)?;
    run::play(plan, clients, servers, &mut progress, signals.next()).await
}
