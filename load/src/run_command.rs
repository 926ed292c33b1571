//! The command `run`: reads a profile, connects to a cluster, plays once or searches for the knee, and writes the report.

use crate::cli::RunArgs;
use crate::cluster::{Cluster, Shape};
use crate::common::grouped;
use crate::common::signals::Signals;
use crate::population::Part;
use crate::profile::{Changes, LocalCluster, Period, Profile, Rate};
use crate::progress::Progress;
use crate::report::Report;
use crate::run::results::{Results, RunOutcome};
use crate::run::servers::{self, Server};
use crate::run::{self, Plan};
use crate::{Failure, Missed, Usage};
use client::{Client, WanSite};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The most steps that a search for the knee takes.
const MAX_STEPS: u32 = 16;
/// The search ends when the highest rate that passes and the lowest that fails differ by no more than this factor.
const PRECISION: f64 = 1.05;
/// A step passes only if at least this share of what was due in it was answered in it.
const MIN_ANSWERED: f64 = 0.95;
/// The longest that a step of the search takes; the profile may say less.
const MAX_STEP_TIME: Duration = Duration::from_secs(10);
/// The pause after a step that failed, in which the cluster works off its backlog.
const COOL_DOWN: Duration = Duration::from_secs(3);

/// Plays a profile, writes the report, and fails if the results miss the profile's demands.
pub async fn run(args: &RunArgs) -> Result<(), Failure> {
    let (name, profile, times) = profile(args)?;
    let out = folder(args, &name)?;
    let part = Part { nth: args.part.0 - 1, of: args.part.1 };
    let seed = match args.seed {
        Some(seed) => seed,
        None if part.of > 1 => {
            return Err(Usage("several generators share a run: give all the same --seed".into()).into());
        }
        None => u64::from(getrandom::u32()?),
    };
    // A signal that comes while the cluster is being started must not leave it behind.
    let mut signals = Signals::listen()?;
    let mut cluster = TargetCluster::find(args, &profile)?;
    if let (TargetCluster::Own(own), true) = (&cluster, profile.groups.iter().any(|group| group.through.is_some())) {
        // All players share this machine's address, so lift the gateways' rate limit.
        for node in own.nodes() {
            fs::write(own.home(node).join("live.toml"), "[http]\nrequests_per_s = 1_000_000\n")?;
            own.signal(node, harness::Signal::HUP)?;
        }
    }
    let (clients, token) = cluster.connect(&profile).await?;
    if let (TargetCluster::Own(own), Some(disk)) = (&mut cluster, profile.cluster.slow_disk) {
        signals.interruptible(run::slow_disk::install(own, &clients[0], disk)).await?;
    }
    let mut plan = Plan { profile, seed, part, times, token, start_at: args.start_at };
    let servers = servers::servers(&clients[0]).await?;
    let command = command(args, seed);
    let ended = match args.find_knee {
        Some(bound) => Box::pin(knee(&mut plan, &clients, &servers, args, bound, &mut signals)).await,
        None => once(&plan, &clients, &servers, args, &name, &mut signals).await,
    };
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
    report.verdict(outcome.interrupted.map(Failure::from), "the generator")
}

/// Reads the profile and applies the changes from the command line. Returns its name too, and a factor for its rates.
fn profile(args: &RunArgs) -> Result<(String, Profile, f64), Failure> {
    let file = args.profile.display().to_string();
    let text = fs::read_to_string(&args.profile).map_err(|error| Usage(format!("cannot read {file}: {error}")))?;
    let profile = Profile::parse(&file, &text).map_err(|error| Usage(error.to_string()))?;
    let RunArgs { players, duration, warm_up, in_flight, .. } = *args;
    let changed = profile.changed(&Changes { players, duration, warm_up, in_flight });
    let profile = changed.map_err(|problem| Usage(format!("{file}: {problem}")))?;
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

/// The cluster under load: one that is already running, or one started for this run.
#[derive(Debug)]
enum TargetCluster {
    Running(PathBuf),
    Own(Box<Cluster>),
}

impl TargetCluster {
    fn find(args: &RunArgs, profile: &Profile) -> Result<Self, Failure> {
        let has_slow_disk = profile.cluster.slow_disk.is_some();
        if let Some(path) = &args.cluster {
            if has_slow_disk {
                return Err(Usage("cluster.slow_disk needs a cluster of its own: leave --cluster out".into()).into());
            }
            return Ok(Self::Running(path.clone()));
        }
        let usual = Path::new("icefarm-data/client.toml");
        if usual.exists() && !args.own_cluster && !has_slow_disk {
            return Ok(Self::Running(usual.to_owned()));
        }
        let shape = Shape::from(&profile.cluster);
        eprintln!("     starting a cluster: {} nodes, {} shards", shape.nodes, shape.shards);
        Ok(Self::Own(Box::new(Cluster::start(args.data.clone(), shape)?)))
    }

    /// Connects the players, and returns the token of the client profile.
    async fn connect(&self, profile: &Profile) -> Result<(Vec<Client>, String), Failure> {
        let file = match self {
            Self::Running(file) => file.clone(),
            Self::Own(cluster) => cluster.profile_file(),
        };
        let (mut clients, mut token) = (Vec::new(), String::new());
        // Without regions, everybody is near every node.
        let mut regions = profile.players.regions.iter().cycle();
        for _ in 0..profile.players.connections {
            let mut options = client::Options::default();
            options.requests.request_timeout = profile.run.timeout.0;
            options.requests.max_in_flight = run::room(profile);
            let known = client::Profile::load(&file).map_err(|error| Usage(error.to_string()))?;
            token = known.token.to_hex();
            clients.push(match regions.next() {
                Some(region) => {
                    let far = WanSite::new(&file.with_file_name("wan.toml"), region.as_str());
                    Client::connect_from(far.map_err(|error| Usage(error.to_string()))?, known, options).await?
                }
                None => Client::connect(known, options).await?,
            });
        }
        Ok((clients, token))
    }

    fn stop(self) -> Result<(), Failure> {
        match self {
            Self::Running(_) => Ok(()),
            Self::Own(mut cluster) => Ok(cluster.shut_down()?),
        }
    }
}

impl From<&LocalCluster> for Shape {
    fn from(cluster: &LocalCluster) -> Self {
        let LocalCluster { nodes, voters, shards, regions, .. } = cluster.clone();
        Self { nodes, voters, shards, regions, ..Self::default() }
    }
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
    let outcome = run::play(plan, clients, servers, &mut progress, signals.next()).await;
    progress.close();
    outcome
}

/// What one step of the search for the knee has measured.
#[derive(Clone, Copy, Debug)]
struct Step {
    /// Turns that were due, a second. A profile whose rate changes, or whose players join later, asks for another rate than it begins with.
    asked: f64,
    answered: f64,
    p99_ms: f64,
}

impl Step {
    fn new(outcome: &RunOutcome) -> Self {
        let per_s = |count: u64| count as f64 / outcome.time.as_secs_f64().max(f64::MIN_POSITIVE);
        let Results { due, done, all, .. } = &outcome.results;
        Self { asked: per_s(*due), answered: per_s(*done), p99_ms: all.ms(0.99) }
    }

    /// Whether the cluster answered nearly all that it was asked, and in time.
    fn keeps_up(self, bound: Rate) -> bool {
        self.asked > 0.0 && self.answered >= MIN_ANSWERED * self.asked && self.p99_ms <= bound.0
    }
}

/// Finds the highest rate at which p99 stays under a bound: it doubles the rate until that fails, then narrows down the range between the
/// last success and the first failure.
async fn knee(
    plan: &mut Plan,
    clients: &[Client],
    servers: &[Server],
    args: &RunArgs,
    bound: Rate,
    signals: &mut Signals,
) -> Result<RunOutcome, Failure> {
    let own = plan.profile.rate().unwrap_or(1.0);
    plan.profile.run.duration = Period(plan.profile.run.duration.0.min(MAX_STEP_TIME));
    // Of the last step that passed: its rate, its seed, and what it has found.
    let (mut good, mut bad): (Option<(f64, u64, RunOutcome)>, Option<f64>) = (None, None);
    // Whether the lowest rate that failed was too much for the generator, and not for the cluster.
    let mut own_limit = false;
    let mut rate = own * plan.times;
    let mut servers = servers.to_vec();
    // With --json, stdout has nothing but the report.
    let print = |line: String| if args.json { eprintln!("{line}") } else { say!("{line}") };
    print(format!("{:>12} {:>12} {:>10} {:>10} {:>10}", "asked/s", "answered/s", "p50 ms", "p99 ms", "unanswered"));
    for step in 0..MAX_STEPS {
        // Each step has new players, because those of the step before already own land.
        plan.seed = plan.seed.wrapping_add(u64::from(step > 0));
        plan.times = rate / own;
        if step > 0 && !plan.profile.faults.is_empty() {
            // The step before may have restarted nodes.
            servers = tokio::select! {
                signal = signals.next() => return Err(signal.into()),
                present = servers::after_faults(&clients[0]) => present?,
            };
        }
        let mut progress = Progress::new("knee", 0, true)?;
        progress.quiet();
        let outcome = run::play(plan, clients, &servers, &mut progress, signals.next()).await?;
        // Only the first step waits for that moment.
        plan.start_at = None;
        let report = Report::new("knee", plan, &outcome, &servers, command(args, plan.seed));
        let all = report.latency_ms["all"];
        let errors: u64 = report.errors.values().sum();
        let measured = Step::new(&outcome);
        let Step { asked, answered, p99_ms } = measured;
        let answers = errors == 0 && outcome.unchecked.is_none();
        let fits = measured.keeps_up(bound) && answers && !outcome.saturated;
        let verdict = match (fits, outcome.saturated) {
            (true, _) => "",
            (false, true) => "  the generator cannot keep up",
            (false, false) => "  too much",
        };
        let figures = format!("{:>10.2} {p99_ms:>10.2} {:>10}", all.p50, grouped(errors));
        print(format!("{asked:>12.0} {answered:>12.0} {figures}{verdict}"));
        let (stop, wrong) = (outcome.interrupted.is_some(), outcome.results.wrong > 0);
        if outcome.results.due == 0 && bad.is_none() && !stop {
            let time = plan.profile.run.duration;
            return Err(Usage(format!("--find-knee measures {time}, and nobody was due to act in that time")).into());
        }
        if fits {
            good = Some((rate, plan.seed, outcome));
        } else {
            (bad, own_limit) = (Some(rate), outcome.saturated);
            if stop || wrong {
                return Ok(outcome);
            }
            tokio::time::sleep(COOL_DOWN).await;
        }
        rate = match (&good, bad) {
            _ if stop => break,
            (Some((good, ..)), Some(bad)) if bad / good <= PRECISION => break,
            (Some((good, ..)), Some(bad)) => (good * bad).sqrt(),
            (Some((good, ..)), None) => good * 2.0,
            (None, Some(bad)) => bad / 2.0,
            (None, None) => break,
        };
    }
    match good {
        Some((rate, seed, mut outcome)) => {
            let asked = Step::new(&outcome).asked;
            print(format!(
                "the knee: {asked:.0} a second, with p99 under {} ms; --rate {rate:.0} asks for that",
                bound.0
            ));
            if own_limit {
                print("more was too much for the generator: the cluster may take it".to_owned());
                outcome.saturated = true;
            }
            (plan.times, plan.seed) = (rate / own, seed);
            Ok(outcome)
        }
        None => Err(Missed(format!("at no rate that was tried p99 stayed under {} ms", bound.0)).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_passes_if_what_was_due_was_answered_whatever_rate_the_profile_begins_with() {
        let bound = Rate(20.0);
        let step = Step { asked: 1_000.0, answered: 960.0, p99_ms: 20.0 };
        assert!(step.keeps_up(bound));
        assert!(!Step { asked: 1_100.0, ..step }.keeps_up(bound), "the cluster falls behind");
        assert!(!Step { p99_ms: 20.1, ..step }.keeps_up(bound), "it is slow");
        assert!(!Step { asked: 0.0, answered: 0.0, p99_ms: 0.0 }.keeps_up(bound), "nothing was asked of it");
    }
}
