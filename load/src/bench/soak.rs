//! Claims, plants, harvests and abandons the same land over and over. Its use of disk and memory must level off.

use crate::bench::args::SoakArgs;
use client::{Client, Job, Success};
use generator::cluster::{Cluster, Resources, Shape};
use generator::common::stats::figure;
use generator::{Failure, WrongAnswer, closed_loop, say};
use serde::Serialize;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use world::{CharacterId, Command, CropId, Deed, FieldId, Outcome, PlayerName};

/// The number of commands in flight.
const DEPTH: usize = 4_096;
/// The player that owns the land.
const PLAYER: &str = "scrat";
/// Makes crops ripen fast enough to be ripe when the harvest comes.
pub const FAST_CROPS: (&str, &str) = ("ripens_after = \"20s\"", "ripens_after = \"1s\"");

/// The wait after planting, until the last crop is ripe.
const RIPENING_TIME: Duration = Duration::from_millis(1_500);

/// Makes the command for a field.
type ToField = fn(FieldId) -> Command;

/// The state after one deed was done to every field.
#[derive(Debug, Serialize)]
struct Sample {
    round: u32,
    deed: &'static str,
    commands: u64,
    per_s: f64,
    /// The memory of the largest node.
    memory_mb: f64,
    /// The disk space of all nodes.
    disk_mb: f64,
}

/// Repeats all deeds, and prints the use of disk and memory after each.
pub async fn run(args: &SoakArgs) -> Result<(), Failure> {
    let world_edit = Some((FAST_CROPS.0, FAST_CROPS.1.to_owned()));
    let (cluster, client, mut land) =
        Cluster::launch(args.common.data.clone(), Shape { world_edit, ..Shape::default() }).await?;
    let player: PlayerName = PLAYER.parse()?;
    client.player(PLAYER)?.submit(Command::Register).await?;
    let fields = land.take(usize::try_from(args.fields)?);
    let mut samples: Vec<Sample> = Vec::new();
    let deeds: [(&str, Deed, ToField); 4] = [
        ("claim", Deed::Claimed, |field| Command::Claim { field, character: CharacterId(0) }),
        ("plant", Deed::Planted, |field| Command::Plant { field, crop: CropId(0) }),
        ("harvest", Deed::Harvested(world::Acorns(0)), |field| Command::Harvest { field }),
        ("abandon", Deed::Abandoned, |field| Command::Abandon { field }),
    ];
    if !args.common.json {
        say!(
            "{:>5} {:>8} {:>11} {:>11} {:>16} {:>12}",
            "round",
            "deed",
            "commands",
            "a second",
            "largest node MB",
            "disk MB"
        );
    }
    for round in 1..=args.rounds {
        for (word, deed, command) in deeds {
            let sample =
                run_pass(&cluster, &client, (round, word, deed), &fields, |field| Job::Do(player, command(field)));
            let mut sample = sample.await?;
            sample.commands += samples.last().map_or(0, |last| last.commands);
            if !args.common.json {
                let Sample { round, deed, commands, per_s, memory_mb, disk_mb } = &sample;
                say!("{round:>5} {deed:>8} {commands:>11} {per_s:>11.0} {memory_mb:>16.0} {disk_mb:>12.0}");
            }
            samples.push(sample);
            if deed == Deed::Planted {
                sleep(RIPENING_TIME).await;
            }
        }
    }
    cluster.finish(client).await?;
    let most = |round: u32, of: fn(&Sample) -> f64| {
        samples.iter().filter(|sample| sample.round == round).map(of).fold(0.0, f64::max)
    };
    let growth = |of: fn(&Sample) -> f64| most(args.rounds, of) / most(args.rounds - 1, of) - 1.0;
    let (memory, disk) = (growth(|sample| sample.memory_mb), growth(|sample| sample.disk_mb));
    if args.common.json {
        let samples = serde_json::to_value(&samples)?;
        say!("{}", serde_json::json!({ "looks": samples, "memory_growth": memory, "disk_growth": disk }));
    } else {
        say!(
            "from the last round but one to the last, the most grew by {:.1} % (memory) and {:.1} % (disk)",
            memory * 1e2,
            disk * 1e2
        );
    }
    Ok(())
}

async fn run_pass(
    cluster: &Cluster,
    client: &Client,
    (round, word, deed): (u32, &'static str, Deed),
    fields: &[FieldId],
    job: impl Fn(FieldId) -> Job,
) -> Result<Sample, Failure> {
    let begin = Instant::now();
    let jobs = fields.iter().map(|field| (job(*field), *field));
    closed_loop::run(client, DEPTH, jobs, |field, success, _| match success {
        Success::Command { outcome: Outcome::Done { deed: done, .. }, .. }
            if std::mem::discriminant(done) == std::mem::discriminant(&deed) =>
        {
            Ok(())
        }
        other => Err(WrongAnswer(format!("{word} {field}: {other:?}")).into()),
    })
    .await?;
    let seconds = begin.elapsed().as_secs_f64();
    let usage = Resources::of(client).await?;
    let commands = fields.len() as u64;
    Ok(Sample {
        round,
        deed: word,
        commands,
        per_s: figure(commands) / seconds,
        memory_mb: usage.largest_mb(),
        disk_mb: figure(cluster.disk_bytes()?) / 1e6,
    })
}
