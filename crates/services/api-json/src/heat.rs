//! Where the cluster's requests go, summed over the nodes' reports. `admin hot` and the console show the same.

use paxos::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::heat::{BUCKETS_PER_RANGE, HeatReport, HeatSubject, HeavyWriter};

const MAX_CHUNKS: usize = 64;
const MAX_NAMES: usize = 16;
const RANGES: usize = 256;
const MINUTE_MS: u64 = 60_000;
/// A minute that has only just begun counts as this long, so that its first writes are no peak.
const MIN_SPAN_MS: u64 = 1_000;

/// The busiest shards, chunks, players and keys. Under load, the rates are estimates from a sample.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct Heat {
    /// The shards with any request or viewer in the last 10 to 20 seconds, the most writes first.
    pub shards: Vec<HotShard>,
    /// The chunks with the most writes in that time.
    pub chunks: Vec<HotChunk>,
    /// The same for players.
    pub players: Vec<HotPlayer>,
    /// The same for the keys of shared documents.
    pub keys: Vec<HotKey>,
    /// The width of each of a minute's `ranges`.
    pub buckets_per_range: u16,
    /// The requested minutes that had any write, the oldest first. A node forgets its minutes when it restarts.
    pub minutes: Vec<HeatMinute>,
    /// The world's time.
    #[ts(type = "number")]
    pub time_ms: u64,
    /// Whether players and keys are named. That takes an operator's or an observer's token.
    pub has_names: bool,
    /// The nodes that have not reported.
    pub missing: Vec<String>,
}

/// The load of a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, ToSchema, TS)]
pub struct HotShard {
    /// The shard.
    pub shard: u32,
    /// Commands, actions and cheers a second.
    pub writes_per_s: f64,
    /// Reads a second, at all replicas.
    pub reads_per_s: f64,
    /// The subscriptions to its chunks. A gateway has one for all its viewers of a chunk.
    #[ts(type = "number")]
    pub viewers: u64,
}

/// A chunk of 64 × 64 fields with many writes.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct HotChunk {
    /// The column of its first field.
    pub x: u32,
    /// The row of its first field.
    pub y: u32,
    /// Its bucket.
    pub bucket: u16,
    /// The shard that has the bucket now.
    pub shard: u32,
    /// Its writes a second.
    pub writes_per_s: f64,
    /// The player who sends most of them, if one does.
    pub player: Option<String>,
}

/// A player with many writes.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct HotPlayer {
    /// The player.
    pub player: String,
    /// The bucket of a recent write.
    pub bucket: u16,
    /// The shard that has the bucket now.
    pub shard: u32,
    /// The player's writes a second.
    pub writes_per_s: f64,
}

/// A key whose shared documents have many writes.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct HotKey {
    /// The key.
    pub key: String,
    /// Its bucket.
    pub bucket: u16,
    /// The shard that has the bucket now.
    pub shard: u32,
    /// Its writes a second.
    pub writes_per_s: f64,
    /// The player who sends most of them, if one does.
    pub player: Option<String>,
}

/// The writes of one minute.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema, TS)]
pub struct HeatMinute {
    /// When it began.
    #[ts(type = "number")]
    pub time_ms: u64,
    /// The writes a second in each of 256 ranges of buckets.
    pub ranges: Vec<f64>,
    /// The chunks with the most writes.
    pub chunks: Vec<HotChunk>,
    /// The same for players.
    pub players: Vec<HotPlayer>,
    /// The same for keys.
    pub keys: Vec<HotKey>,
}

impl Heat {
    /// Sums the reports. Players and keys are left out unless it `has_names`.
    pub fn new(nodes: &BTreeMap<NodeId, Option<HeatReport>>, has_names: bool) -> Self {
        let mut shards = BTreeMap::<u32, HotShard>::new();
        let mut recent = Writers::default();
        let mut minutes = BTreeMap::<u64, (Vec<f64>, Writers)>::new();

        for report in nodes.values().flatten() {
            for heat in &report.shards {
                let sum = shards.entry(heat.shard.0).or_insert(HotShard { shard: heat.shard.0, ..HotShard::default() });
                sum.writes_per_s = rounded(sum.writes_per_s + rate(heat.writes, report.span_ms));
                sum.reads_per_s = rounded(sum.reads_per_s + rate(heat.reads, report.span_ms));
                sum.viewers += heat.viewers;
            }
            recent.add(&report.heaviest, report.span_ms);

            for minute in &report.minutes {
                let (ranges, writers) =
                    minutes.entry(minute.minute).or_insert_with(|| (vec![0.0; RANGES], Writers::default()));
                for &(range, writes) in &minute.ranges {
                    let sum = &mut ranges[usize::from(range)];
                    *sum = rounded(*sum + rate(writes, minute.span_ms));
                }
                writers.add(&minute.heaviest, minute.span_ms);
            }
        }

        let mut shards: Vec<HotShard> = shards.into_values().collect();
        shards.sort_by(|a, b| b.writes_per_s.total_cmp(&a.writes_per_s).then(b.reads_per_s.total_cmp(&a.reads_per_s)));
        let minute = |(minute, (ranges, writers)): (u64, (Vec<f64>, Writers))| {
            let Heaviest { chunks, players, keys } = writers.heaviest(has_names);
            HeatMinute { time_ms: minute * MINUTE_MS, ranges, chunks, players, keys }
        };
        let Heaviest { chunks, players, keys } = recent.heaviest(has_names);
        Self {
            shards,
            chunks,
            players,
            keys,
            buckets_per_range: BUCKETS_PER_RANGE,
            minutes: minutes.into_iter().map(minute).collect(),
            time_ms: nodes.values().flatten().map(|report| report.time.0).max().unwrap_or(0),
            has_names,
            missing: nodes.iter().filter(|(_, report)| report.is_none()).map(|(node, _)| node.to_string()).collect(),
        }
    }
}

/// Each subject's rate at all nodes, and the entry of the node that has counted the most.
#[derive(Default)]
struct Writers(BTreeMap<HeatSubject, (f64, HeavyWriter)>);

#[derive(Default)]
struct Heaviest {
    chunks: Vec<HotChunk>,
    players: Vec<HotPlayer>,
    keys: Vec<HotKey>,
}

impl Writers {
    fn add(&mut self, writers: &[HeavyWriter], span_ms: u64) {
        for writer in writers {
            let (sum, largest) = self.0.entry(writer.subject).or_insert((0.0, *writer));
            *sum += rate(writer.writes, span_ms);
            if writer.writes > largest.writes {
                *largest = *writer;
            }
        }
    }

    fn heaviest(self, has_names: bool) -> Heaviest {
        let mut writers: Vec<(f64, HeavyWriter)> = self.0.into_values().collect();
        writers.sort_by(|a, b| b.0.total_cmp(&a.0));

        let mut heaviest = Heaviest::default();
        for (sum, writer) in writers {
            let bucket = writer.bucket.0;
            let shard = writer.shard.0;
            let writes_per_s = rounded(sum);
            let player = writer.player.filter(|_| has_names).map(|player| player.to_string());
            match writer.subject {
                HeatSubject::Chunk(chunk) if heaviest.chunks.len() < MAX_CHUNKS => {
                    let Some(corner) = chunk.field(0) else { continue };
                    heaviest.chunks.push(HotChunk {
                        x: corner.x(),
                        y: corner.y(),
                        bucket,
                        shard,
                        writes_per_s,
                        player,
                    });
                }
                HeatSubject::Player(player) if has_names && heaviest.players.len() < MAX_NAMES => {
                    heaviest.players.push(HotPlayer { player: player.to_string(), bucket, shard, writes_per_s });
                }
                HeatSubject::Key(key) if has_names && heaviest.keys.len() < MAX_NAMES => {
                    heaviest.keys.push(HotKey { key: key.to_string(), bucket, shard, writes_per_s, player });
                }
                HeatSubject::Chunk(_) | HeatSubject::Player(_) | HeatSubject::Key(_) => {}
            }
        }
        heaviest
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts and spans are far below 2^53")]
fn rate(count: u64, span_ms: u64) -> f64 {
    count as f64 * 1e3 / span_ms.max(MIN_SPAN_MS) as f64
}

fn rounded(rate: f64) -> f64 {
    (rate * 100.0).round() / 100.0
}
