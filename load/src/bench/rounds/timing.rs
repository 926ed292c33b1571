//! Starts the history service or the archiver in one region, and times its rounds from outside.

use crate::bench::backup::points;
use crate::bench::follower::{LOADED, TIMEOUT, await_output, history_command};
use client::Client;
use futures_util::{StreamExt, stream};
use generator::cluster::Cluster;
use generator::common::stats::figure;
use generator::wait::wait_until;
use generator::{Failure, NoAnswer};
use harness::Process;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use wire::history::{EventFilter, PageStart};

/// Where the services run.
pub const REGION: &str = "CA";
/// Shorter than any round, so that a synced query waits whenever one ends.
const SYNC_INTERVAL: Duration = Duration::from_millis(200);
/// More than are sent before the first one times out.
const MAX_SYNCED_QUERIES: usize = 64;

#[derive(Clone, Copy, Debug, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum Service {
    History,
    Archiver,
}

impl Service {
    /// Starts the service, and waits until it has loaded the world.
    pub async fn load(self, program: &Path, cluster: &Cluster) -> Result<Process, Failure> {
        let data = cluster.data().join(self.to_string());
        let (mut command, loaded) = match self {
            Self::History => (history_command(program, cluster, &data), LOADED),
            Self::Archiver => {
                let mut command = Command::new(program);
                command.args(["admin", "backup", "create"]).arg(data);
                command.args(["--follow", "--json", "--cluster"]).arg(cluster.profile_file());
                (command, r#""outcome":"base""#)
            }
        };

        let mut process = Process::spawn(self.into(), command.args(["--region", REGION]))?;
        await_output(&mut process, loaded).await?;
        Ok(process)
    }

    /// The times of `count` rounds. Claims must arrive meanwhile.
    pub async fn rounds_ms(self, client: &Client, process: &mut Process, count: usize) -> Result<Vec<f64>, Failure> {
        match self {
            Self::History => tokio::select! {
                times = publishing_intervals_ms(client, process, count) => times,
                () = demand_rounds(client) => unreachable!("the queries never end"),
            },
            Self::Archiver => restore_points_ms(process, count).await,
        }
    }
}

/// While a synced query waits, the service's rounds follow each other after 25 ms, and each makes a strong read in every shard.
async fn demand_rounds(client: &Client) {
    let history = client.history().synced();
    let ticks = stream::repeat(SYNC_INTERVAL).then(sleep);
    // A query that times out has started its round too.
    ticks.for_each_concurrent(MAX_SYNCED_QUERIES, async |()| _ = history.end().await).await;
}

/// The service wakes its consumers once at the end of each round.
async fn publishing_intervals_ms(client: &Client, service: &Process, count: usize) -> Result<Vec<f64>, Failure> {
    let (history, mut times) = (client.history(), Vec::new());
    for _ in 0..count {
        let (begun, mut events) = (Instant::now(), history.follow(EventFilter::default(), PageStart::Now));
        let stalled = |_| NoAnswer(format!("the feed has stalled:\n{}", service.stderr()));
        timeout(TIMEOUT, events.next()).await.map_err(stalled)??;
        times.push(begun.elapsed().as_secs_f64() * 1e3);
    }
    Ok(times)
}

async fn restore_points_ms(archiver: &mut Process, count: usize) -> Result<Vec<f64>, Failure> {
    // A round without a change repeats the previous end.
    let times = |archiver: &Process| points(archiver).into_iter().filter_map(|(began, ended)| ended.checked_sub(began));
    for done in 0..count {
        wait_until("there is another restore point", TIMEOUT, async || {
            archiver.check_running()?;
            Ok(times(archiver).count() > done)
        })
        .await?;
    }
    Ok(times(archiver).map(figure).collect())
}
