//! Baselines ("floors") that no system can beat on this machine: echoes over QUIC and TCP, and appends with a sync.

use crate::Failure;
use crate::cli::FloorTask;
use crate::common::log_floor::{self, Batch};
use crate::meter::Measured;
use crate::subprocess::Measurement;
use crate::work::word;
use clap::ValueEnum;
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fs::File;
use std::io::Write;
use std::net::Ipv4Addr;
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The size in bytes of a message, and of a record.
const MESSAGE: usize = 128;
/// The size in bytes of a view: the most that one of ours may take.
const VIEW: usize = 12_000;
/// The size in bytes of the file that is overwritten again and again.
const FILE: usize = 128 << 20;

/// A floor that no system can beat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Floor {
    /// 128 B there and back over our QUIC transport, coalesced
    QuicEcho,
    /// 128 B there, 12,000 B that are ready back, the same way
    QuicView,
    /// 128 B there and back over TCP without TLS, coalesced
    TcpEcho,
    /// As many records of 128 B as are in flight, written and synced, by three processes at once
    AppendSync,
    /// The same by one process
    AppendSyncOne,
    /// The same by one process, through our log: the records of one write are spread over 64 shards
    Log,
}

impl Floor {
    /// The floors that are measured, and their depths.
    pub const ALL: [(Self, &'static [usize]); 6] = [
        (Self::QuicEcho, &[1, 64, 1_024, 8_192]),
        (Self::QuicView, &[1, 8]),
        (Self::TcpEcho, &[1, 64, 1_024, 8_192]),
        (Self::AppendSync, &[1, 64, 1_024, 8_192]),
        (Self::AppendSyncOne, &[64, 1_024, 8_192]),
        (Self::Log, &[64, 1_024, 8_192]),
    ];

    /// The title shown in reports.
    pub fn title(self) -> &'static str {
        match self {
            Self::QuicEcho => "QUIC echo, 128 B",
            Self::QuicView => "QUIC, 128 B there, 12 kB back",
            Self::TcpEcho => "TCP echo, 128 B, no TLS",
            Self::AppendSync => "append + sync, 128 B records, three processes",
            Self::AppendSyncOne => "append + sync, 128 B records, one process",
            Self::Log => "our log: append + sync, 128 B records, one process",
        }
    }
}

/// Measures one floor and prints the result.
pub async fn run(task: &FloorTask) -> Result<(), Failure> {
    let time = Duration::from_secs(task.seconds);
    let measured = match task.floor {
        Floor::QuicEcho => quic(task.in_flight, MESSAGE, time).await?,
        Floor::QuicView => quic(task.in_flight, VIEW, time).await?,
        Floor::TcpEcho => tcp(task.in_flight, time).await?,
        Floor::AppendSync => three(task).await?,
        Floor::AppendSyncOne => append_sync(task, time)?,
        Floor::Log => log(task, time)?,
    };
    say!("{}", serde_json::to_string(&measured)?);
    Ok(())
}

fn counted(count: u64, time: Duration, latency: &Histogram<u64>) -> Measured {
    let ms = |quantile| latency.value_at_quantile(quantile) as f64 / 1e6;
    Measured { p50_ms: ms(0.5), p99_ms: ms(0.99), ..Measured::rate(count as f64 / time.as_secs_f64()) }
}

async fn quic(in_flight: usize, bytes: usize, time: Duration) -> Result<Measured, Failure> {
    let report = transport::echo_baseline::answer_floor(in_flight, bytes, time).await?;
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(Measured { p50_ms: ms(report.p50), p99_ms: ms(report.p99), ..Measured::rate(report.per_second) })
}

/// Runs a thread that echoes what it receives, and a client that sends everything it has in one write.
async fn tcp(in_flight: usize, time: Duration) -> Result<Measured, Failure> {
    let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    listener.set_nonblocking(true)?;
    std::thread::spawn(move || -> Result<(), std::io::Error> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build()?;
        runtime.block_on(async {
            let (mut stream, _) = TcpListener::from_std(listener)?.accept().await?;
            stream.set_nodelay(true)?;
            let mut buffer = vec![0; 1 << 20];
            loop {
                match stream.read(&mut buffer).await? {
                    0 => return Ok(()),
                    count => stream.write_all(&buffer[..count]).await?,
                }
            }
        })
    });
    let mut stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let (mut reader, mut writer) = stream.split();
    let (begin, messages) = (Instant::now(), vec![0x5a; in_flight * MESSAGE]);
    let mut latency = Histogram::<u64>::new(3)?;
    let (mut stamps, mut bytes, mut buffer) = (VecDeque::new(), 0, vec![0; 1 << 20]);
    let mut to_send = in_flight;
    while begin.elapsed() < time {
        let now = Instant::now();
        stamps.extend(std::iter::repeat_n(now, to_send));
        // (More may be in flight than the sockets hold; then writing has to wait for reading.)
        let (written, read) = tokio::join!(writer.write_all(&messages[..to_send * MESSAGE]), reader.read(&mut buffer));
        written?;
        bytes += read?;
        to_send = bytes / MESSAGE;
        bytes %= MESSAGE;
        let now = Instant::now();
        for sent in stamps.drain(..to_send) {
            latency.record(u64::try_from((now - sent).as_nanos())?)?;
        }
    }
    Ok(counted(latency.len(), begin.elapsed(), &latency))
}

/// Writes and syncs one batch after the other. No log can be faster than this, including ours.
fn append_sync(task: &FloorTask, time: Duration) -> Result<Measured, Failure> {
    let path = task.data.join(format!("race-append-{}", std::process::id()));
    let mut file = File::create(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    std::fs::remove_file(&path)?;
    // Fast logs do the same: the file is written in advance, so that a sync has no new blocks to record.
    file.write_all(&vec![0; FILE])?;
    file.sync_all()?;
    let batch = vec![0x5a; MESSAGE * task.in_flight];
    let mut offset = 0;
    let mut latency = Histogram::<u64>::new(3)?;
    let begin = Instant::now();
    while begin.elapsed() < time {
        let writing = Instant::now();
        file.write_all_at(&batch, offset as u64)?;
        file.sync_data()?;
        offset = if offset + 2 * batch.len() > FILE { 0 } else { offset + batch.len() };
        latency.record(u64::try_from(writing.elapsed().as_nanos())?)?;
    }
    Ok(counted(latency.len() * task.in_flight as u64, begin.elapsed(), &latency))
}

/// Writes the same bytes through our log.
fn log(task: &FloorTask, time: Duration) -> Result<Measured, Failure> {
    let (per_s, latency) =
        log_floor::measure(&task.data, Batch { commands: task.in_flight, command_bytes: MESSAGE }, true, time)?;
    Ok(Measured { per_s, ..counted(0, time, &latency) })
}

/// Runs three at once, as three nodes on this machine write the same bytes. A commit needs a majority, so the median counts.
async fn three(task: &FloorTask) -> Result<Measured, Failure> {
    let flags = [("floor", word(Floor::AppendSyncOne)), ("data", task.data.display().to_string())];
    let start = || Measurement::start("floor", task.in_flight, task.seconds, &flags);
    let mut all = futures_util::future::try_join_all([start()?, start()?, start()?].map(Measurement::finish)).await?;
    all.sort_by(|a, b| a.per_s.total_cmp(&b.per_s));
    Ok(all[1])
}
