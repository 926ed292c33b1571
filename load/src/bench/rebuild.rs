//! Moves a large replica to another node while claims continue at half the highest rate.

use super::args::RebuildArgs;
use super::drive::{Claimants, Claims, PLAYERS, Until, claim_all};
use super::report::figures;
use super::testbed::Testbed;
use futures_util::FutureExt;
use generator::cluster::Shape;
use generator::common::stats::figure;
use generator::{Failure, WrongAnswer};
use paxos::NodeId;
use placement::ShardId;
use std::time::{Duration, Instant};
use tokio::time::sleep;
use wire::Change;
use world::PlayerName;

const SHARD: ShardId = ShardId(1);
/// The node that leaves, and the node that replaces it.
const OLD: NodeId = NodeId(3);
const NEW: NodeId = NodeId(4);
/// How long the highest rate, and the rate before the move, are measured.
const TIME: Duration = Duration::from_secs(8);
/// How long the move may take.
const MOVE_TIMEOUT: Duration = Duration::from_mins(10);
/// The time between two attempts to complete the move.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The number of players who share a chunk.
const NEIGHBOURS: u32 = 512;
/// The claims between two progress messages.
const PROGRESS_CLAIMS: u64 = 1_000_000;
/// The most claims that may be in flight at half load.
const DEPTH: usize = 2_048;

/// Fills one shard, measures it, and moves one of its replicas.
pub async fn bench(args: &RebuildArgs) -> Result<(), Failure> {
    let shape = Shape { nodes: 4, voters: 3, shards: 1, ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;
    let client = &bed.client;
    fill(&bed, args.fields).await?;
    let claims = Claims { per_chunk: 64, ..bed.claims(Claimants::new(PLAYERS)) };
    let highest_per_s = claims.run(Until::Time(TIME)).await?.per_s();

    eprintln!("at most {highest_per_s:.0} claims a second; half of that from now on");
    let claims = Claims { players: Claimants::new(1), in_flight: DEPTH, ..claims };
    let load = claims.at(highest_per_s / 2.0);
    let before = load.during(load.step("before", sleep(TIME).map(Ok))).await?;
    let moving = async {
        client.change(SHARD, Change::Add(NEW)).await?;
        let begin = Instant::now();
        // The change is refused until the new replica has caught up.
        while let Err(error) = client.change(SHARD, Change::Replace { old: OLD, new: NEW }).await {
            if begin.elapsed() > MOVE_TIMEOUT || !matches!(error, client::Error::Unavailable { .. }) {
                return Err(error.into());
            }
            sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    };
    let during = load.during(load.step("the move", moving)).await?;

    let read = client.shards().await?;
    let voters = read.shards.first().map(|shard| shard.voters.clone()).unwrap_or_default();
    if !voters.contains(&NEW) || voters.contains(&OLD) {
        return Err(
            WrongAnswer(format!("{NEW} should vote in the place of {OLD}, but the voters are {voters:?}")).into()
        );
    }
    bed.finish().await?;

    let [before_per_s, during_per_s] = [&before, &during].map(|step| figure(step.claims) / step.seconds);
    args.common.print(&figures!(
        fields = args.fields,
        snapshot_mb = during.moved_mb,
        seconds = during.seconds,
        mb_per_s = during.moved_mb / during.seconds,
        highest_per_s,
        before_per_s,
        during_per_s,
        kept = during_per_s / before_per_s
    ))
}

/// Claims `fields` fields, those of a chunk for several players, as on land that is really lived on.
async fn fill(bed: &Testbed, fields: u64) -> Result<(), Failure> {
    eprintln!("claiming {fields} fields");
    // Names of the maximum length, so that a field has its full size.
    let names: Vec<PlayerName> =
        (0..NEIGHBOURS).map(|nth| format!("{nth:03}-settler-whose-name-has-32-b").parse()).collect::<Result<_, _>>()?;
    let (mut chunk, mut nth) = (None, 0);
    let mut claims = (1..=fields).map(|count| {
        if count.is_multiple_of(PROGRESS_CLAIMS) {
            eprintln!("  {count} of {fields}");
        }
        let field = bed.land.borrow_mut().next(NEIGHBOURS);
        nth = if chunk.replace(field.chunk()) == Some(field.chunk()) { nth + 1 } else { 0 };
        (names[nth], field)
    });
    claim_all(&bed.client, &mut claims).await
}
