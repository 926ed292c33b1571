//! What a continuous backup costs the players, and the time and memory of a backup and a restore of a full world.

use super::wait_until;
use crate::bench::args::BackupArgs;
use crate::bench::claims::{Claimants, PLAYERS, Until, claim_fresh_land};
use generator::cluster::{Cluster, Resources, Shape, icefarm};
use generator::common::stats::{figure, median, ratio};
use generator::{Failure, say};
use harness::{Process, TempDir, procfs};
use serde::Serialize;
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const IN_FLIGHT: usize = 4_096;
const PER_CHUNK: u32 = 32;
const ROUND: Until = Until::Time(Duration::from_secs(5));
const TIMEOUT: Duration = Duration::from_hours(1);

#[derive(Debug, Serialize)]
struct Following {
    claims_per_s: f64,
    /// The claim rate with an archiver, to that without.
    ratio: f64,
    /// The greatest age that the last restore point had.
    oldest_point_s: f64,
}

#[derive(Debug, Serialize)]
struct Step {
    name: &'static str,
    seconds: f64,
    /// For `claim`, the resident memory of the largest node.
    peak_mb: f64,
}

pub async fn bench(args: &BackupArgs) -> Result<(), Failure> {
    let following = follow(args.rounds).await?;
    let steps = back_up_and_restore(args).await?;
    if args.common.json {
        say!("{}", serde_json::json!({ "following": following, "fields": args.fields, "steps": steps }));
        return Ok(());
    }
    let Following { claims_per_s, ratio, oldest_point_s } = following;
    say!("with --follow: {claims_per_s:.0} claims a second, {ratio:.2} of the rate without");
    say!("  the last restore point was at most {oldest_point_s:.1} s old");
    say!("{} fields", args.fields);
    for Step { name, seconds, peak_mb } in steps {
        say!("  {name:<8} {seconds:6.1} s {peak_mb:6.0} MB");
    }
    Ok(())
}

/// Alternates claims with and without an archiver. Each run has a new cluster, because claims cost more as the world grows.
async fn follow(rounds: u32) -> Result<Following, Failure> {
    let (mut rates, mut oldest_ms) = ([Vec::new(), Vec::new()], 0);
    for is_followed in (0..2 * rounds).map(|run| run % 4 == 1 || run % 4 == 2) {
        let ((cluster, client, mut land), folder) =
            (Cluster::launch(None, Shape::default()).await?, TempDir::new("archive")?);
        let mut command = admin(&cluster, folder.path(), "backup create archive --follow --json")?;
        let archiver = is_followed.then(|| Process::spawn("the archiver", &mut command)).transpose()?;
        if let Some(archiver) = &archiver {
            wait_until("there is a restore point", TIMEOUT, async || Ok(!points(archiver).is_empty())).await?;
        }
        let outcomes =
            claim_fresh_land(&client, &mut land, &Claimants::new(PLAYERS), PER_CHUNK, IN_FLIGHT, ROUND).await?;
        rates[usize::from(is_followed)].push(outcomes.per_s());
        let points = archiver.as_ref().map(points).unwrap_or_default();
        oldest_ms = points.windows(2).map(|pair| pair[1].1 - pair[0].0).fold(oldest_ms, u64::max);
        drop(archiver);
        cluster.finish(client).await?;
    }
    let [without, with] = rates;
    let claims_per_s = median(with.iter().copied());
    Ok(Following { claims_per_s, ratio: ratio(&with, &without, |rate| *rate), oldest_point_s: figure(oldest_ms) / 1e3 })
}

/// When each complete point's round began and ended, in milliseconds.
pub fn points(archiver: &Process) -> Vec<(u64, u64)> {
    let times = |line: &str| {
        let point = serde_json::from_str::<Value>(line).ok()?["point"].take();
        point["silent"].as_array()?.is_empty().then_some((point["began_ms"].as_u64()?, point["ended_ms"].as_u64()?))
    };
    archiver.stdout().lines().filter_map(times).collect()
}

async fn back_up_and_restore(args: &BackupArgs) -> Result<Vec<Step>, Failure> {
    let (mut cluster, client, mut land) = Cluster::launch(args.common.data.clone(), Shape::default()).await?;
    let (folder, begun, until) = (TempDir::new("archive")?, Instant::now(), Until::Count(args.fields));
    eprintln!("claiming {} fields", args.fields);
    claim_fresh_land(&client, &mut land, &Claimants::new(PLAYERS), PER_CHUNK, IN_FLIGHT, until).await?;
    let (seconds, peak_mb) = (begun.elapsed().as_secs_f64(), Resources::of(&client).await?.largest_mb());
    let mut steps = vec![Step { name: "claim", seconds, peak_mb }];
    for step in ["backup", "again"] {
        steps.push(measure(step, admin(&cluster, folder.path(), "backup create archive")?).await?);
    }
    client.close().await;
    cluster.shut_down()?;
    steps.push(measure("verify", admin(&cluster, folder.path(), "backup verify archive")?).await?);
    steps.push(measure("restore", admin(&cluster, folder.path(), "restore archive --data restored")?).await?);
    Ok(steps)
}

fn admin(cluster: &Cluster, folder: &Path, words: &str) -> Result<Command, Failure> {
    let mut command = Command::new(icefarm()?);
    command.current_dir(folder).arg("admin").args(words.split(' '));
    command.env("ICEFARM_CLUSTER", cluster.profile_file().canonicalize()?);
    Ok(command)
}

async fn measure(step: &'static str, mut command: Command) -> Result<Step, Failure> {
    let (begun, mut process, mut peak) = (Instant::now(), Process::spawn(step, &mut command)?, 0);
    let has_ended = async || {
        // A process that has ended no longer reports its memory.
        Ok(procfs::memory_bytes(process.pid(), "VmHWM").map(|bytes| peak = bytes).is_err())
    };
    wait_until(&format!("{step} has ended"), TIMEOUT, has_ended).await?;
    if !process.wait(TIMEOUT)?.success() {
        return Err(format!("{step} has failed: {}", process.stderr()).into());
    }
    Ok(Step { name: step, seconds: begun.elapsed().as_secs_f64(), peak_mb: figure(peak) / 1e6 })
}
