//! `fill`, `idle` and `soak`: the memory of a cluster that is full, that is idle, or that works on the same land over and over.

use super::args::{FillArgs, IdleArgs, SoakArgs};
use super::crowd::traffic::Ports;
use super::drive::{Claimants, Claims, Until, do_all};
use super::program::Program;
use super::report::{Figures, figures};
use super::testbed::Testbed;
use generator::Failure;
use generator::cluster::{Resources, Shape, total};
use generator::common::fresh_land::FreshLand;
use generator::common::stats::figure;
use serde::Serialize;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use world::{CharacterId, Command, CropId, Deed, FieldId};

/// The wait after planting, until the last crop is ripe.
const RIPENING_TIME: Duration = Duration::from_millis(1_500);

/// Fills a world and shows the memory it takes: of each node, and for each further field. Logs, caches and buffers grow to their full size
/// while the first fifth is claimed.
pub async fn fill(args: &FillArgs) -> Result<(), Failure> {
    let bed = Testbed::start(args.common.data.clone(), Shape::default()).await?;
    let each = usize::try_from(args.fields / u64::from(args.players.max(1)))?;
    let players = Claimants::with_farms(args.players, if args.scattered { 1 } else { each });
    let mut claims = Claims { per_chunk: args.per_chunk, ..bed.claims(players) };

    let first = claims.run(Until::Count(args.fields / 5)).await?.all_claims;
    claims.players.skip(usize::try_from(first)?);
    let before = Resources::of(&bed.client).await?;
    let further = claims.run(Until::Count(args.fields - first)).await?.all_claims;
    let after = Resources::of(&bed.client).await?;

    let resident = |usage: &Resources| usage.nodes.iter().map(|(_, bytes, _)| figure(*bytes)).sum::<f64>();
    let grown = (resident(&after) - resident(&before)) / after.nodes.len() as f64;
    let what = format!("{} fields claimed by {} players", args.fields, args.players);
    let nodes = after.nodes.iter().map(|(node, bytes, _)| figures!(node, resident_mb = figure(*bytes) / 1e6));
    args.common.print(&figures!(
        what,
        nodes = nodes.collect::<Vec<_>>(),
        bytes_per_field = grown / figure(further.max(1))
    ))?;
    bed.finish().await
}

/// Shows the memory and CPU of a cluster that does nothing.
pub async fn idle(args: &IdleArgs) -> Result<(), Failure> {
    let program = Program::tested(args.program.as_deref())?;
    let shape =
        Shape { nodes: args.nodes, shards: args.shards, program: Some(program.path().to_owned()), ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;
    sleep(Duration::from_secs(args.warm_up)).await;
    let ports = Ports::of(&bed.meter()?)?;
    let (before, frames) = (Resources::of(&bed.client).await?, total(&bed.client, |node| node.peer_frames).await?);
    let packets_per_s = ports.packets(Duration::from_secs(args.seconds)).await?;
    let (after, frames) =
        (Resources::of(&bed.client).await?, total(&bed.client, |node| node.peer_frames).await? - frames);
    let frames = figure(frames) / Duration::from_secs(args.seconds).as_secs_f64();
    let what =
        format!("{} idle shards, {} s: {frames:.1} frames a second between all nodes", args.shards, args.seconds);
    let nodes = after.nodes.iter().zip(&before.nodes).map(|((node, bytes, cpu), (_, _, earlier))| {
        figures!(node, resident_mb = figure(*bytes) / 1e6, cpu_s = cpu - earlier)
    });
    args.common.print(&figures!(what, packets_per_s, nodes = nodes.collect::<Vec<_>>()))?;
    bed.finish().await
}

/// Makes the command for a field.
type ToField = fn(FieldId) -> Command;

const DEEDS: [(&str, Deed, ToField); 4] = [
    ("claim", Deed::Claimed, |field| Command::Claim { field, character: CharacterId(0) }),
    ("plant", Deed::Planted, |field| Command::Plant { field, crop: CropId(0) }),
    ("harvest", Deed::Harvested(world::Acorns(0)), |field| Command::Harvest { field }),
    ("abandon", Deed::Abandoned, |field| Command::Abandon { field }),
];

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

/// Repeats all deeds. The use of disk and memory must level off.
pub async fn soak(args: &SoakArgs) -> Result<(), Failure> {
    let bed = Testbed::start(args.common.data.clone(), Shape::fast_crops()).await?;
    let player = bed.client.player("scrat")?;
    player.submit(Command::Register).await?;
    let fields = FreshLand::take(&mut bed.land.borrow_mut(), usize::try_from(args.fields)?);

    let mut looks: Vec<Sample> = Vec::new();
    for round in 1..=args.rounds {
        for (word, deed, command) in DEEDS {
            let begun = Instant::now();
            do_all(&bed.client, deed, &mut fields.iter().map(|field| (player.name(), command(*field)))).await?;
            let sample = Sample {
                round,
                deed: word,
                commands: args.fields + looks.last().map_or(0, |last| last.commands),
                per_s: figure(args.fields) / begun.elapsed().as_secs_f64(),
                memory_mb: Resources::of(&bed.client).await?.largest_mb(),
                disk_mb: figure(bed.cluster.disk_bytes()?) / 1e6,
            };
            eprintln!("{}", Figures::of(&sample).line());
            looks.push(sample);
            if deed == Deed::Planted {
                sleep(RIPENING_TIME).await;
            }
        }
    }
    bed.finish().await?;

    let most = |round, of: fn(&Sample) -> f64| looks.iter().filter(|it| it.round == round).map(of).fold(0.0, f64::max);
    let growth = |of: fn(&Sample) -> f64| most(args.rounds, of) / most(args.rounds - 1, of) - 1.0;
    args.common.print(&figures!(
        looks,
        memory_growth = growth(|it| it.memory_mb),
        disk_growth = growth(|it| it.disk_mb)
    ))
}
