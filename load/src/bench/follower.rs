//! A process that follows a cluster's logs: the history service or the archiver.

use super::testbed::Testbed;
use client::Client;
use generator::Failure;
use generator::cluster::{Cluster, icefarm};
use generator::wait::wait_until;
use harness::Process;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use wire::history::Cursor;

pub const TIMEOUT: Duration = Duration::from_mins(10);

/// The history service logs this when it has fetched every shard's checkpoint.
pub const LOADED: &str = "loaded the world from the cluster";
/// The history service logs this after its first complete round.
pub const FOLLOWING: &str = "following the cluster";

/// `icefarm history`, with its files in `data`.
pub fn history_command(program: &Path, cluster: &Cluster, data: &Path) -> Command {
    let mut command = Command::new(program);
    command.arg("history").arg("--data").arg(data).arg("--cluster").arg(cluster.profile_file());
    // A benchmark must not write to the user's database.
    harness::Postgres::hide_variables(command.env_remove("ICEFARM_DATABASE"));
    command
}

/// Starts this build's history service with further `arguments`, and waits until it has caught up.
pub async fn start_history(bed: &Testbed, arguments: &[String]) -> Result<Process, Failure> {
    let mut command = history_command(&icefarm()?, &bed.cluster, &bed.cluster.data().join("history"));
    let mut service = Process::spawn("the history service", command.args(arguments))?;
    await_feed(&bed.client, &mut service).await?;
    Ok(service)
}

/// Waits until the process has printed `text` to either stream.
pub async fn await_output(process: &mut Process, text: &str) -> Result<(), Failure> {
    wait_until(&format!("the output has '{text}'"), TIMEOUT, async || {
        process.check_running()?;
        Ok(process.stderr().contains(text) || process.stdout().contains(text))
    })
    .await
}

/// Waits until the feed has everything that was acknowledged, and returns its end.
pub async fn await_feed(client: &Client, service: &mut Process) -> Result<Cursor, Failure> {
    wait_until("the feed has caught up", TIMEOUT, async || {
        service.check_running()?;
        Ok(client.history().synced().end().await.is_ok())
    })
    .await?;
    Ok(client.history().end().await?)
}
