//! What a run measures, and all runs together.

use super::habits::LINGER;
use super::villages::Villages;
use crate::bench::meter::Meter;
use clap::{Args, value_parser};
use generator::Failure;
use generator::common::hardware::{Hardware, hardware};
use harness::procfs;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// Keys of [`Sample::cores`]. The others are names of threads.
pub const ALL: &str = "all";
pub const POSTGRES: &str = "PostgreSQL";
/// A node's first thread runs its turns.
pub const MAIN: &str = "main";
pub const WRITER: &str = "writer";

/// A share is held if this part of its work is done, and in time.
pub const MIN_DONE: f64 = 0.97;
pub const MAX_P99_MS: f64 = 1_000.0;

/// The world that is sliced.
#[derive(Clone, Copy, Debug, Args, Serialize, Deserialize)]
pub struct Size {
    /// Simultaneous players; there are ten times as many accounts
    #[arg(long, value_name = "N", default_value_t = 2_000_000, value_parser = value_parser!(u32).range(1_000..=20_000_000))]
    pub players: u32,
    /// The nodes that share them
    #[arg(long, value_name = "N", default_value_t = 200, value_parser = value_parser!(u32).range(3..=1_000))]
    pub nodes: u32,
    /// The gateways that share them
    #[arg(long, value_name = "N", default_value_t = 160, value_parser = value_parser!(u32).range(2..=2_048))]
    pub gateways: u32,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Measurements {
    pub hardware: Hardware,
    pub size: Size,
    /// The CPU time of a consensus thread for one frame in and one out, each in a packet of its own.
    pub exchange_s: f64,
    pub node: Series,
    pub gateway: Series,
    pub history: Series,
}

impl Measurements {
    pub fn read(file: &Path) -> Result<Self, Failure> {
        let this: Self = serde_json::from_str(&world::text::decode(std::fs::read(file)?)?)?;
        let has_line = |series: &&Series| series.fitted.windows(2).any(|pair| pair[0].players != pair[1].players);
        if ![&this.node, &this.gateway, &this.history].iter().all(has_line) {
            return Err("each kind of server needs runs of two sizes".into());
        }
        Ok(this)
    }
}

/// The runs of one kind of server.
#[derive(Debug, Serialize, Deserialize)]
pub struct Series {
    /// Ascending.
    pub fitted: Vec<Sample>,
    /// The model does not use this run.
    pub check: Sample,
}

pub type Cores = BTreeMap<String, f64>;

/// One server in one run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Sample {
    /// The part of its share that it had, and the players that this is.
    pub share: f64,
    pub players: u32,
    pub cores: Cores,
    /// Of the history service: the same while pages also read the feed.
    pub cores_with_reads: Cores,
    pub memory_bytes: u64,
    /// Of a node, in a second.
    pub peer_frames: f64,
    pub syncs: f64,
    pub log_bytes: f64,
    /// Of the commands.
    pub p99_ms: f64,
    pub is_held: bool,
    pub machine_busy: f64,
    /// Whether the machine has the memory for twice the share.
    pub leaves_memory: bool,
}

impl Sample {
    /// Waits until as many looks end as begin.
    pub async fn warm_up(time: Duration) {
        sleep((LINGER + Duration::from_secs(3)).min(3 * time)).await;
    }

    /// Measures the process `pid` and its `database` while the `villages` farm.
    pub async fn take(pid: u32, database: Option<u32>, villages: &Villages, time: Duration) -> Result<Self, Failure> {
        villages.take_service(time);
        let used = Meter { servers: vec![pid], database, ..Meter::default() }.over(time).await?;
        let service = villages.take_service(Duration::from_secs_f64(used.seconds));

        let mut cores = used.cores.threads;
        cores.extend([(ALL.to_owned(), used.cores.servers), (POSTGRES.to_owned(), used.cores.database)]);
        cores.retain(|_, used| *used > 0.0);
        let memory_bytes = procfs::memory_bytes(pid, "RssAnon")?;
        Ok(Self {
            cores,
            memory_bytes,
            p99_ms: service.p99_ms,
            is_held: service.done >= MIN_DONE && service.p99_ms < MAX_P99_MS,
            machine_busy: used.machine_busy,
            // The other processes of a run take about three times as much.
            leaves_memory: 8 * memory_bytes < hardware().memory_bytes,
            ..Self::default()
        })
    }
}

/// Runs `work` beside a `load` that ends only with a failure.
pub async fn beside<L, T>(
    load: impl Future<Output = Result<L, Failure>>,
    work: impl Future<Output = Result<T, Failure>>,
) -> Result<T, Failure> {
    tokio::select! {
        Err(failure) = load => Err(failure),
        result = work => result,
    }
}
