//! The standalone gateways of `icefarm up --gateways`.

use super::processes::{ChildProcess, MemoryShares, describe};
use crate::output::{Exit, Failure, stdout};
use client::Client;
use std::path::Path;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use wire::gateways::{GatewayState, HEARTBEAT_INTERVAL};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
const START_TIMEOUT: Duration = Duration::from_mins(1);

#[derive(Default)]
pub struct LocalGateways(Vec<ChildProcess>);

impl LocalGateways {
    /// Starts a gateway from each of these folders, and waits until all serve. Returns their rows for the table of processes.
    pub async fn start(
        &mut self,
        data: &Path,
        names: &[String],
        shares: MemoryShares,
        connect: impl Future<Output = Result<Client, Failure>>,
    ) -> Result<String, Failure> {
        if names.is_empty() {
            return Ok(String::new());
        }
        for name in names {
            self.0.push(ChildProcess::start("gateway", &data.join(name), name, shares)?);
        }

        let (client, deadline) = (connect.await?, Instant::now() + START_TIMEOUT);
        let mut rows = vec![String::new()];
        for process in &mut self.0 {
            let logs = data.join(process.name()).join("logs");
            let http = until_serving(process, &client, deadline)
                .await
                .map_err(|failure| failure.hint(format!("its log is in {}", logs.display())))?;
            tracing::info!(name = process.name(), http, "a gateway serves");
            rows.push(format!("{:<6}{:<10}{:<23}{http:<23}{}", process.name(), process.pid(), "-", logs.display()));
        }
        client.close().await;

        // By then they know of each other, so the first players can fail over.
        sleep(HEARTBEAT_INTERVAL + POLL_INTERVAL).await;
        Ok(rows.join("\n"))
    }

    pub fn report_exits(&mut self, data: &Path) {
        for process in &mut self.0 {
            if let Some(status) = process.poll_exit() {
                let config = data.join(process.name()).join("gateway.toml");
                stdout::note(
                    format!("gateway {} has ended: {}\n{}", process.name(), describe(status), process.stderr_tail())
                        .trim_end(),
                );
                process.print_restart_hint(format_args!("gateway --config {}", config.display()));
            }
        }
    }

    /// Kills them, since they have no data, and no gateway is left to take their players. Returns the processes to wait for.
    pub fn kill(&mut self) -> Vec<ChildProcess> {
        self.0.iter_mut().for_each(ChildProcess::kill);
        std::mem::take(&mut self.0)
    }
}

/// Returns the gateway's address.
async fn until_serving(process: &mut ChildProcess, client: &Client, deadline: Instant) -> Result<String, Failure> {
    while Instant::now() < deadline {
        if process.poll_exit().is_some() {
            return Err(Failure::machine(format!(
                "gateway {} did not start: {}",
                process.name(),
                process.stderr_tail()
            )));
        }

        let mut listed = client.gateways().await.unwrap_or_default().into_iter();
        if let Some(report) = listed.find(|report| report.pid == process.pid() && report.state == GatewayState::Serving)
        {
            return Ok(report.http);
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(Failure::new(
        Exit::Unavailable,
        format!("gateway {} is not ready after {} s", process.name(), START_TIMEOUT.as_secs()),
    ))
}
