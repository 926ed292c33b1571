//! ZooKeeper, through `zookeeper-client`: sessions are pipelined.

use super::{Checker, Worker, run_workers, when_ready, wrong};
use crate::Failure;
use crate::cli::Task;
use crate::meter::Measured;
use crate::work::{RECORDS, Work, key, record};
use futures_util::future::try_join_all;
use std::ops::Range;
use std::time::Duration;
use zookeeper_client::{Acls, Client, CreateMode, CreateOptions, Error};

/// The fewest operations that share a session, and the most sessions.
const SHARE: usize = 16;
const SESSIONS: usize = 12;

pub async fn run(task: &Task) -> Result<Measured, Failure> {
    let servers: Vec<&str> = task.at.split(',').collect();
    let mut clients: Vec<Client> = Vec::new();
    for nth in 0..task.in_flight.div_ceil(SHARE).min(SESSIONS) {
        let server = servers[nth % servers.len()];
        let connect = || Client::connector().with_session_timeout(Duration::from_secs(20)).connect(server);
        clients.push(when_ready(connect).await?);
    }
    when_ready(|| async { here(clients[0].create("/f", b"", &options()).await) }).await?;
    if matches!(task.work, Work::StrongReads | Work::EventualReads) {
        let creates = (0..RECORDS).map(|number| {
            let (key, client) = (key(0, number), &clients[0]);
            async move { here(client.create(&path(key), &record(key), &options()).await) }
        });
        try_join_all(creates).await?;
        // The server that answers a read must have the records.
        try_join_all(clients.iter().map(|client| client.sync("/f"))).await?;
    }
    let all = (0..task.in_flight).map(|nth| Connection { client: clients[nth % clients.len()].clone() });
    run_workers(task, all.collect(), 1).await
}

fn options() -> CreateOptions<'static> {
    CreateMode::Persistent.with_acls(Acls::anyone_all())
}

fn path(key: u64) -> String {
    format!("/f/{key:x}")
}

/// Succeeds if the node exists now, no matter which client created it.
fn here<T>(created: Result<T, Error>) -> Result<(), Error> {
    match created {
        Ok(_) | Err(Error::NodeExists) => Ok(()),
        Err(error) => Err(error),
    }
}

struct Connection {
    client: Client,
}

impl Worker for Connection {
    async fn turn(&mut self, numbers: Range<u64>, checker: &Checker) -> Result<(), Failure> {
        let key = checker.key(numbers.start);
        match checker.work {
            Work::Claims | Work::Contested => match self.client.create(&path(key), &record(key), &options()).await {
                Ok(_) => checker.claimed(key, true),
                Err(Error::NodeExists) => checker.claimed(key, false),
                Err(error) => Err(error.into()),
            },
            Work::StrongReads => {
                let path = path(key);
                // A session answers requests in order, so both can be under way at once.
                let (_, read) = futures_util::try_join!(self.client.sync(&path), self.client.get_data(&path))?;
                if read.0 == record(key) { Ok(()) } else { Err(wrong(read.0, key)) }
            }
            Work::EventualReads => {
                let (bytes, _) = self.client.get_data(&path(key)).await?;
                if bytes == record(key) { Ok(()) } else { Err(wrong(bytes, key)) }
            }
            Work::Puts | Work::Views | Work::PackedViews => Err("ZooKeeper does not do this".into()),
        }
    }
}
