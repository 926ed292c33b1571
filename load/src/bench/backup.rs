//! What a continuous backup costs the players, and the time and memory of a backup and a restore of a full world, also with a key.

use super::args::BackupArgs;
use super::drive::{Claimants, PLAYERS, Until};
use super::report::{Figures, figures};
use super::testbed::{Testbed, alternate};
use generator::Failure;
use generator::cluster::{Cluster, Resources, Shape, icefarm};
use generator::common::stats::{figure, median, ratio};
use generator::wait::wait_until;
use harness::{Process, TempDir, procfs};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

const ROUND: Until = Until::Time(Duration::from_secs(5));
const TIMEOUT: Duration = Duration::from_hours(1);

pub async fn bench(args: &BackupArgs) -> Result<(), Failure> {
    let following = follow(args.rounds).await?;
    let steps = back_up_and_restore(args).await?;
    args.common.print(&figures!(following, fields = args.fields, steps))
}

/// Alternates claims with and without an archiver. Each run has a new cluster, because claims cost more as the world grows.
async fn follow(rounds: u32) -> Result<Figures, Failure> {
    let mut rates = [Vec::new(), Vec::new()];
    let mut oldest_ms = 0;
    for (_, nth) in alternate(rounds, 2) {
        let is_followed = nth == 1;
        let bed = Testbed::start(None, Shape::default()).await?;
        let folder = TempDir::new("archive")?;
        let mut command = admin(&bed.cluster, folder.path(), "backup create archive --follow --json")?;
        let archiver = is_followed.then(|| Process::spawn("the archiver", &mut command)).transpose()?;
        if let Some(archiver) = &archiver {
            wait_until("there is a restore point", TIMEOUT, async || Ok(!points(archiver).is_empty())).await?;
        }

        rates[nth].push(bed.claims(Claimants::new(PLAYERS)).run(ROUND).await?.per_s());
        let points = archiver.as_ref().map(points).unwrap_or_default();
        // A round without a change repeats the previous end, which may precede its beginning.
        oldest_ms = points.windows(2).map(|pair| pair[1].1.saturating_sub(pair[0].0)).fold(oldest_ms, u64::max);
        drop(archiver);
        bed.finish().await?;
    }

    let [without, with] = rates;
    Ok(figures!(
        claims_per_s = median(with.iter().copied()),
        ratio = ratio(&with, &without, |rate| *rate),
        // The greatest age that the last restore point had.
        oldest_point_s = figure(oldest_ms) / 1e3,
    ))
}

/// When each complete point's round began and ended, in milliseconds.
pub fn points(archiver: &Process) -> Vec<(u64, u64)> {
    let times = |line: &str| {
        let point = serde_json::from_str::<Value>(line).ok()?["point"].take();
        point["silent"].as_array()?.is_empty().then_some((point["began_ms"].as_u64()?, point["ended_ms"].as_u64()?))
    };
    archiver.stdout().lines().filter_map(times).collect()
}

async fn back_up_and_restore(args: &BackupArgs) -> Result<Vec<Figures>, Failure> {
    let mut bed = Testbed::start(args.common.data.clone(), Shape::default()).await?;
    let folder = TempDir::new("archive")?;
    let begun = Instant::now();
    bed.fill(args.fields).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let mut steps = vec![figures!(name = "claim", seconds, peak_mb = Resources::of(&bed.client).await?.largest_mb())];

    for step in ["backup", "again"] {
        steps.push(measure(step, admin(&bed.cluster, folder.path(), "backup create archive")?).await?);
    }
    steps.push(encryption(&bed.cluster, folder.path(), args.rounds).await?);
    bed.client.close().await;
    bed.cluster.shut_down()?;
    steps.push(measure("verify", admin(&bed.cluster, folder.path(), "backup verify archive")?).await?);
    steps.push(measure("restore", admin(&bed.cluster, folder.path(), "restore archive --data restored")?).await?);
    Ok(steps)
}

/// Alternates first backups with and without a key. They are the worst case, because all that is fetched is also written.
async fn encryption(cluster: &Cluster, folder: &Path, rounds: u32) -> Result<Figures, Failure> {
    Process::spawn("keygen", &mut admin(cluster, folder, "backup keygen backup.key")?)?.wait(TIMEOUT)?;
    let mut times = [Vec::new(), Vec::new()];
    for (_, nth) in alternate(rounds, 2) {
        let key = if nth == 1 { " --key-file backup.key" } else { "" };
        times[nth].push(run("a backup", admin(cluster, folder, &format!("backup create trial{key}"))?).await?);
        std::fs::remove_dir_all(folder.join("trial"))?;
    }

    let [plain, encrypted] = times;
    Ok(figures!(
        name = "encrypted",
        seconds = median(encrypted.iter().map(|it| it.seconds)),
        peak_mb = median(encrypted.iter().map(|it| it.peak_mb)),
        ratio = ratio(&encrypted, &plain, |it| it.seconds),
    ))
}

fn admin(cluster: &Cluster, folder: &Path, words: &str) -> Result<Command, Failure> {
    let mut command = Command::new(icefarm()?);
    command.current_dir(folder).arg("admin").args(words.split(' '));
    command.env("ICEFARM_CLUSTER", cluster.profile_file().canonicalize()?);
    Ok(command)
}

struct Cost {
    seconds: f64,
    peak_mb: f64,
}

async fn measure(step: &'static str, command: Command) -> Result<Figures, Failure> {
    let Cost { seconds, peak_mb } = run(step, command).await?;
    Ok(figures!(name = step, seconds, peak_mb))
}

async fn run(step: &'static str, mut command: Command) -> Result<Cost, Failure> {
    let (begun, mut process, mut peak) = (Instant::now(), Process::spawn(step, &mut command)?, 0);
    let has_ended = async || {
        // A process that has ended no longer reports its memory.
        Ok(procfs::memory_bytes(process.pid(), "VmHWM").map(|bytes| peak = bytes).is_err())
    };
    wait_until(&format!("{step} has ended"), TIMEOUT, has_ended).await?;
    if !process.wait(TIMEOUT)?.success() {
        return Err(format!("{step} has failed: {}", process.stderr()).into());
    }
    Ok(Cost { seconds: begun.elapsed().as_secs_f64(), peak_mb: figure(peak) / 1e6 })
}
