//! Redis, through the crate `redis`: connections whose commands are pipelined.

use super::{Checker, Worker, run_workers, when_ready, wrong};
use crate::Failure;
use crate::cli::Task;
use crate::meter::Measured;
use crate::work::{BYTES, Peer, RECORDS, REDIS_REPLICAS, VIEW, Work, key, record};
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, Pipeline, Value};
use std::ops::Range;
use std::time::Duration;

/// The fewest commands in a pipeline, where there are that many, and the most connections.
const PIPELINE: usize = 16;
const CONNECTIONS: usize = 64;
/// The client's default is half a second, which one slow sync of Redis's log can exceed.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The hash and the packed string that views are read from.
const HASH: &str = "view";
const PACKED: &str = "packed";

pub async fn run(task: &Task) -> Result<Measured, Failure> {
    let client = Client::open(task.at.as_str())?;
    // A view is a single command, so there is nothing to pipeline.
    let views = matches!(task.work, Work::Views | Work::PackedViews);
    let connections = if views { task.in_flight } else { task.in_flight.div_ceil(PIPELINE) }.min(CONNECTIONS);
    let config = AsyncConnectionConfig::new().set_response_timeout(Some(RESPONSE_TIMEOUT));
    let is_replicated = task.peer == Peer::RedisReplicated;
    let awaits_replica = is_replicated && task.work == Work::Claims;
    let mut all = Vec::new();
    for _ in 0..connections {
        let connection = when_ready(|| client.get_multiplexed_async_connection_with_config(&config)).await?;
        all.push(Connection { connection, awaits_replica });
    }
    if is_replicated {
        await_replicas(&mut all[0].connection).await?;
    }

    let mut pipeline = Pipeline::new();
    match task.work {
        Work::StrongReads | Work::EventualReads => (0..RECORDS).for_each(|number| {
            pipeline.set(name(key(0, number)), record(key(0, number))).ignore();
        }),
        Work::Views => (0..VIEW).for_each(|number| {
            pipeline.hset(HASH, number, record(key(0, number))).ignore();
        }),
        Work::PackedViews => {
            let packed: Vec<u8> = (0..VIEW).flat_map(|number| record(key(0, number))).collect();
            pipeline.set(PACKED, packed).ignore();
        }
        Work::Claims | Work::Puts | Work::Contested => {}
    }
    if !pipeline.is_empty() {
        pipeline.exec_async(&mut all[0].connection).await?;
    }
    let width = (task.in_flight / connections) as u64;
    run_workers(task, all, width).await
}

/// Waits until all replicas have synced a write, so that the measurement begins with three copies.
async fn await_replicas(connection: &mut MultiplexedConnection) -> Result<(), Failure> {
    let mut pipeline = Pipeline::new();
    wait_for_syncs(pipeline.set("ready", 1), REDIS_REPLICAS);
    Ok(pipeline.exec_async(connection).await?)
}

/// Makes the pipeline end only when the primary and so many replicas have synced its writes.
fn wait_for_syncs(pipeline: &mut Pipeline, replicas: usize) {
    // Only `WAITAOF` promises a sync. But if it arrives with the writes, a replica reports before it syncs, and then not for a
    // second. After `WAIT`, the primary asks for a second report.
    pipeline.cmd("WAIT").arg(replicas).arg(0).ignore();
    pipeline.cmd("WAITAOF").arg(1).arg(replicas).arg(0).ignore();
}

fn name(key: u64) -> String {
    format!("f{key:x}")
}

struct Connection {
    connection: MultiplexedConnection,
    /// Whether a turn ends only when the primary and one replica have synced it: a majority, as in our shards.
    awaits_replica: bool,
}

impl Worker for Connection {
    async fn turn(&mut self, numbers: Range<u64>, checker: &Checker) -> Result<(), Failure> {
        let mut pipeline = Pipeline::with_capacity(usize::try_from(numbers.end - numbers.start)?);
        for number in numbers.clone() {
            let key = checker.key(number);
            match checker.work {
                Work::Claims | Work::Contested => {
                    pipeline.cmd("SET").arg(name(key)).arg(record(key)).arg("NX");
                }
                Work::StrongReads | Work::EventualReads => {
                    pipeline.cmd("GET").arg(name(key));
                }
                Work::Views => {
                    pipeline.cmd("HGETALL").arg(HASH);
                }
                Work::PackedViews => {
                    pipeline.cmd("GETRANGE").arg(PACKED).arg(0).arg(-1);
                }
                Work::Puts => return Err("Redis does not do this".into()),
            }
        }
        if self.awaits_replica {
            wait_for_syncs(&mut pipeline, 1);
        }

        let answers: Vec<Value> = pipeline.query_async(&mut self.connection).await?;
        for (number, answer) in numbers.zip(answers) {
            let key = checker.key(number);
            match (checker.work, answer) {
                (Work::Claims | Work::Contested, Value::Okay) => checker.claimed(key, true)?,
                (Work::Claims | Work::Contested, Value::Nil) => checker.claimed(key, false)?,
                (Work::StrongReads | Work::EventualReads, Value::BulkString(bytes)) if bytes == record(key) => {}
                (Work::Views, Value::Array(entries)) if entries.len() as u64 == 2 * VIEW => {}
                (Work::Views, Value::Map(entries)) if entries.len() as u64 == VIEW => {}
                (Work::PackedViews, Value::BulkString(bytes)) if bytes.len() as u64 == VIEW * BYTES as u64 => {}
                (_, other) => return Err(wrong(other, key)),
            }
        }
        Ok(())
    }
}
