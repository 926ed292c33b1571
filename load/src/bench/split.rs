//! `bench split`: how long the split of a large shard delays claims, in that shard and in another one on the same nodes.

use super::args::Common;
use super::drive::{Claimants, PER_CHUNK, check_claimed, claim_all, submit_all};
use super::program::Program;
use super::report::{Figures, figures};
use super::testbed::Testbed;
use clap::{Args, value_parser};
use client::{Client, Job};
use futures_util::future::try_join_all;
use generator::cluster::Shape;
use generator::common::fresh_land::FreshLand;
use generator::wait::wait_until;
use generator::{Failure, WrongAnswer};
use placement::ShardId;
use placement::directory::Task;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::time::sleep;
use world::{Acorns, Bucket, CharacterId, Command, FieldId, PlayerName};

/// The large shard, where it is split, and where the other shard begins.
const SHARD: ShardId = ShardId(1);
const MIDDLE: Bucket = Bucket(16_384);
const OTHER: Bucket = Bucket(32_768);

/// The players who get the journal's grants.
const GRANTEES: usize = 2_048;
const CLAIM_PAUSE: Duration = Duration::from_millis(5);
/// For the estate index and the checkpoints to catch up.
const SETTLING_TIME: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub struct SplitArgs {
    #[command(flatten)]
    common: Common,
    /// The shard's owned fields
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    fields: u32,
    /// The fields of each player
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u32).range(1..=32))]
    farm: u32,
    /// The entries of the shard's journal, which is full at 16,777,216
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = value_parser!(u32).range(..=16_777_216))]
    journal: u32,
    /// Nodes; each has a replica of both shards
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u32).range(1..=5))]
    nodes: u32,
    /// For how long claims are timed after the split
    #[arg(long, value_name = "S", default_value_t = 10)]
    seconds: u64,
    /// Also measure another `icefarm`, or an .xz file of it
    #[arg(long, value_name = "PROGRAM")]
    against: Option<PathBuf>,
}

pub async fn bench(args: &SplitArgs) -> Result<(), Failure> {
    let against = args.against.as_deref().map(Program::open).transpose()?;
    let mut runs = vec![("tested", run(args, "tested", None).await?)];
    if let Some(program) = &against {
        runs.push(("baseline", run(args, "baseline", Some(program.path())).await?));
    }

    args.common.print(&figures!(fields = args.fields, journal = args.journal, longest_ms = Figures::record(runs)))
}

/// The longest wait of a claim in each shard, in milliseconds.
async fn run(args: &SplitArgs, name: &str, program: Option<&Path>) -> Result<Figures, Failure> {
    eprintln!("split, {name}: {} fields and {} entries", args.fields, args.journal);
    let shape = Shape {
        nodes: args.nodes,
        voters: args.nodes,
        shards: 2,
        program: program.map(Path::to_owned),
        ..Shape::default()
    };
    let bed = Testbed::start(args.common.data_of(name), shape).await?;
    let mut options = client::Options::default();
    options.requests.request_timeout = Duration::from_secs(100);
    let client = Client::connect(client::Profile::load(&bed.cluster.profile_file())?, options).await?;
    bed.client.close().await;
    let bed = Testbed { client: client.clone(), ..bed };

    fill_land(&client, args).await?;
    fill_journal(&client, args.journal).await?;
    sleep(SETTLING_TIME).await;

    eprintln!("split, {name}: splitting");
    let (is_over, claimed) = (Cell::new(false), Cell::new(u64::from(args.fields)));
    let splitting = async {
        bed.job(Task::Split { shard: SHARD, at: MIDDLE }).await?;
        sleep(Duration::from_secs(args.seconds)).await;
        is_over.set(true);
        Ok(())
    };
    let probe = |buckets| longest_wait(&client, fields_in(&client, 1, buckets), &is_over, &claimed);
    let (parent, child, other, ()) =
        tokio::try_join!(probe(Bucket(0)..MIDDLE), probe(MIDDLE..OTHER), probe(OTHER..Bucket(u16::MAX)), splitting)?;

    let owned = async || Ok(client.shards().await?.shards.iter().map(|it| it.fields).sum::<u64>() == claimed.get());
    wait_until("each claimed field has an owner", SETTLING_TIME, owned)
        .await
        .map_err(|why| WrongAnswer(why.to_string()))?;
    bed.discard().await?;
    Ok(figures!(parent, child, other))
}

/// Free fields in these `buckets`, from one of two disjoint parts of the world.
fn fields_in(client: &Client, part: u32, buckets: std::ops::Range<Bucket>) -> impl Iterator<Item = FieldId> {
    let (mut land, seed) = (FreshLand::new(client.terrain(), 0).share(part, 2), client.seed());
    std::iter::repeat_with(move || land.next(PER_CHUNK))
        .filter(move |it| buckets.contains(&Bucket::of_chunk(seed, it.chunk())))
}

/// As many players as asked for, whose wallets are in the large shard.
fn residents(client: &Client, count: usize) -> Result<Vec<PlayerName>, Failure> {
    let candidates = Claimants::new(u32::try_from(3 * count + 64)?);
    let names = (0..).map(|nth| candidates.nth(nth));
    Ok(names.filter(|name| Bucket::of_player(client.seed(), name) < OTHER).take(count).collect())
}

async fn fill_land(client: &Client, args: &SplitArgs) -> Result<(), Failure> {
    let players = residents(client, args.fields.div_ceil(args.farm) as usize)?;
    register(client, &players).await?;

    let owners = players.iter().flat_map(|player| std::iter::repeat_n(*player, args.farm as usize));
    claim_all(client, &mut owners.zip(fields_in(client, 0, Bucket(0)..OTHER)).take(args.fields as usize)).await
}

async fn register(client: &Client, players: &[PlayerName]) -> Result<(), Failure> {
    submit_all(client, &mut players.iter().map(|player| Job::Do(*player, Command::Register))).await
}

async fn fill_journal(client: &Client, entries: u32) -> Result<(), Failure> {
    let (players, service) = (residents(client, GRANTEES.min(entries as usize))?, client.service());
    register(client, &players).await?;

    let grant = async |(first, player): (u32, &PlayerName)| {
        for number in (first..entries).step_by(GRANTEES) {
            service.grant(*player, Acorns(1), &format!("reward/{number}")).await?;
        }
        Ok::<_, Failure>(())
    };
    try_join_all((0..).zip(&players).map(grant)).await.map(drop)
}

/// Claims one field after the other until the run `is_over`.
async fn longest_wait(
    client: &Client,
    fields: impl Iterator<Item = FieldId>,
    is_over: &Cell<bool>,
    claimed: &Cell<u64>,
) -> Result<f64, Failure> {
    let ((submitter, mut completions), player) = (client.pipeline(1), "prober".parse()?);
    let mut longest = Duration::ZERO;
    for field in fields.take_while(|_| !is_over.get()) {
        let begun = Instant::now();
        submitter.submit(player, Command::Claim { field, character: CharacterId(0) }, 0).await?;
        check_claimed(player, field, &completions.recv().await.result?)?;
        longest = longest.max(begun.elapsed());
        claimed.set(claimed.get() + 1);
        sleep(CLAIM_PAUSE).await;
    }
    Ok(longest.as_secs_f64() * 1e3)
}
