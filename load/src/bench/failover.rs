//! `bench failover` and `bench restart`: how soon claims are served again after one node has ended, or all.

use super::args::{FailoverArgs, RestartArgs};
use super::drive::{check_claimed, claim};
use super::report::figures;
use super::testbed::Testbed;
use client::Client;
use generator::cluster::Shape;
use generator::wait::wait_until;
use generator::{Failure, closed_loop};
use hdrhistogram::Histogram;
use paxos::NodeId;
use placement::{ShardId, ShardMap};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use world::grid::CHUNKS;
use world::{Bucket, ChunkId, FieldId, PlayerName};

const SHARDS: u32 = 4_096;
const BALANCE_TIMEOUT: Duration = Duration::from_mins(5);
/// The claims after the clean stop, so that there is something to replay after the kill.
const REPLAYED_CLAIMS: u64 = 100_000;

/// Fills a world, stops it cleanly, starts it, claims more, kills all nodes, and starts them again.
pub async fn restart(args: &RestartArgs) -> Result<(), Failure> {
    let mut bed = Testbed::start(args.common.data.clone(), Shape::default()).await?;
    bed.fill(args.fields).await?;
    bed.client.close().await;
    bed.cluster.shut_down()?;
    let clean_s = bed.cluster.up()?.as_secs_f64();

    bed.client = bed.cluster.connect().await?;
    bed.fill(REPLAYED_CLAIMS).await?;
    bed.cluster.kill_all();
    bed.client.close().await;
    let killed_s = bed.cluster.up()?.as_secs_f64();

    bed.cluster.shut_down()?;
    args.common.print(&figures!(fields = args.fields, clean_s, killed_s))
}

/// Kills the node that leads the most shards, and sends each of its shards a claim at that moment.
pub async fn bench(args: &FailoverArgs) -> Result<(), Failure> {
    let all_shards = args.shards.unwrap_or(SHARDS);
    let shape = Shape { shards: all_shards, ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;

    // A slow sync during the founding makes a node resign, and its shards stay with another node until the next rebalancing.
    let share = (all_shards as usize).div_ceil(bed.cluster.nodes().count());
    let tolerated = share + (share / 5).max(2);
    let is_balanced = async || Ok(busiest_leader(&bed.client).await?.1.len() <= tolerated);
    wait_until("the leaders are balanced", BALANCE_TIMEOUT, is_balanced).await?;

    let (victim, shards) = busiest_leader(&bed.client).await?;
    let fields = one_field_each(&bed.client, all_shards, &shards)?;
    let player: PlayerName = "scrat".parse()?;
    eprintln!("{victim} leads {} shards and is killed", shards.len());
    bed.cluster.signal(victim, harness::Signal::KILL)?;
    let killed = Instant::now();
    let mut latency = Histogram::<u64>::new(3)?;
    let jobs = fields.iter().map(|field| (claim(player, *field), *field));
    closed_loop::run(&bed.client, fields.len(), jobs, |field, success, _| {
        latency.record(u64::try_from(killed.elapsed().as_millis())?.max(1))?;
        check_claimed(player, field, success)
    })
    .await?;
    bed.finish().await?;
    let at = |quantile| latency.value_at_quantile(quantile);
    args.common.print(&figures!(shards = shards.len(), p50_ms = at(0.5), p99_ms = at(0.99), max_ms = latency.max()))
}

/// The node that leads the most shards, and those shards.
async fn busiest_leader(client: &Client) -> Result<(NodeId, BTreeSet<ShardId>), Failure> {
    let mut led: BTreeMap<NodeId, BTreeSet<ShardId>> = BTreeMap::new();
    for status in client.shards().await?.shards {
        if let Some(leader) = status.leader {
            led.entry(leader).or_default().insert(status.shard);
        }
    }
    Ok(led.into_iter().max_by_key(|(_, shards)| shards.len()).ok_or("nobody leads anything")?)
}

/// Finds a claimable field in each of the `wanted` shards, in a world with `shards` shards.
pub fn one_field_each(client: &Client, shards: u32, wanted: &BTreeSet<ShardId>) -> Result<Vec<FieldId>, Failure> {
    // Only the buckets matter here.
    let map = ShardMap::initial(shards, &[NodeId(1)], 1)?;
    let mut found = BTreeMap::new();
    for nth in 0..u64::from(CHUNKS) * u64::from(CHUNKS) {
        if found.len() == wanted.len() {
            break;
        }
        let (x, y) = (nth % u64::from(CHUNKS), nth / u64::from(CHUNKS));
        let chunk = ChunkId::new(u32::try_from(x)?, u32::try_from(y)?)?;
        let shard = map.shard_of(Bucket::of_chunk(client.seed(), chunk)).shard;
        if wanted.contains(&shard) && !found.contains_key(&shard) {
            let mut fields = (0..4_096).filter_map(|offset| chunk.field(offset));
            if let Some(field) = fields.find(|field| client.terrain().at(*field).claimable()) {
                found.insert(shard, field);
            }
        }
    }
    Ok(found.into_values().collect())
}
