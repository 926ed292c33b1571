//! Lists a cluster's nodes and their processes, and fetches their figures: from `/metrics`, or else over QUIC.

use crate::protocol::http::{Connection, Request};
use crate::{Failure, NoAnswer};
use client::{Client, NodeState};
use futures_util::future::join_all;
use paxos::NodeId;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};
use wire::{AnswerBody, RequestBody};

/// A node that has not answered by then is treated as silent.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a node that was started again may take to answer, and the time between two polls.
const RESTART_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What a node has counted and measured since it was started.
#[derive(Clone, Copy, Debug)]
pub struct Metrics {
    /// When the node was asked.
    pub at: Instant,
    /// Identifies its process: the start in seconds since the Unix epoch or, over QUIC, the process id. Each process counts from zero.
    pub began: f64,
    /// The CPU seconds that it has used.
    pub cpu_s: f64,
    /// Its resident memory in bytes.
    pub memory: f64,
    /// The number of log syncs.
    pub syncs: f64,
    /// The number of shards that it leads.
    pub leads: f64,
    /// The number of requests that it has refused.
    pub refusals: f64,
    /// The reports to the estate index that are not acknowledged yet; `None` if the program keeps no such index.
    pub estate_reports: Option<f64>,
}

impl Metrics {
    /// All metrics at zero.
    pub fn nothing(at: Instant) -> Self {
        Self { at, began: 0.0, cpu_s: 0.0, memory: 0.0, syncs: 0.0, leads: 0.0, refusals: 0.0, estate_reports: None }
    }
}

/// A node's address, and what is known about it from the start.
#[derive(Clone, Debug)]
pub struct Server {
    /// The node.
    pub node: NodeId,
    /// `host:port` of its HTTP endpoint.
    pub http: String,
    /// Its process id, on its own machine.
    pub pid: u32,
    /// Whether the node runs on this machine. This is looked up early, because the process may end later.
    pub is_local: bool,
    /// Its data directory, on its own machine.
    pub data: String,
    /// The version of its program.
    pub version: String,
    /// The client that asks for its figures if `/metrics` needs TLS or a token. The operator's token must not travel over plain HTTP.
    pub quic: Option<Client>,
}

/// Lists all nodes; every one of them must answer.
pub async fn servers(client: &Client) -> Result<Vec<Server>, Failure> {
    let nodes = client.nodes().await?.into_iter().map(|node| match node.state {
        NodeState::Up(report) => {
            let report = *report;
            Ok(Server {
                node: report.node,
                http: report.http,
                pid: report.pid,
                is_local: is_a_node(report.pid),
                data: report.data,
                version: report.version,
                quic: None,
            })
        }
        NodeState::Down(why) => Err(NoAnswer(format!("{} is down: {why}", node.entry.id)).into()),
    });
    let mut servers = nodes.collect::<Result<Vec<_>, Failure>>()?;

    // A slow answer proves nothing on a busy machine, and only `/metrics` has all figures. A firewall may drop the request, though.
    let probes = join_all(servers.iter().map(|server| timeout(SCRAPE_TIMEOUT, page(&server.http)))).await;
    for (server, probe) in servers.iter_mut().zip(probes) {
        let is_closed = probe.map_or(!server.is_local, |page| page.is_err());
        server.quic = is_closed.then(|| client.clone());
    }
    Ok(servers)
}

/// Lists all nodes after faults. One that was started again has another process id, and gets some time to answer.
pub async fn after_faults(client: &Client) -> Result<Vec<Server>, Failure> {
    let begin = Instant::now();
    loop {
        match servers(client).await {
            Err(failure) if failure.is::<NoAnswer>() && begin.elapsed() < RESTART_TIMEOUT => sleep(POLL_INTERVAL).await,
            listed => return listed,
        }
    }
}

/// Whether this process runs on this machine and is one of our nodes.
fn is_a_node(pid: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name.trim() == "icefarm")
}

/// Scrapes all nodes concurrently; `None` for a node that does not answer in time.
pub async fn all(servers: &[Server]) -> Vec<Option<Metrics>> {
    join_all(servers.iter().map(scrape)).await
}

async fn scrape(server: &Server) -> Option<Metrics> {
    let Some(client) = &server.quic else {
        return Some(read(&timeout(SCRAPE_TIMEOUT, page(&server.http)).await.ok()?.ok()?));
    };

    let answer = client.ask_node(server.node, RequestBody::Node, SCRAPE_TIMEOUT).await;
    let Ok(AnswerBody::Node(report)) = answer else { return None };
    Some(Metrics {
        at: Instant::now(),
        began: report.pid.into(),
        cpu_s: report.figures.cpu_ms as f64 / 1e3,
        memory: report.figures.memory_bytes as f64,
        syncs: report.figures.syncs as f64,
        leads: report.leads.into(),
        refusals: report.figures.refusals as f64,
        estate_reports: None,
    })
}

/// The values of a metric that has one label, in the order of the page.
pub async fn by_label(http: &str, name: &str) -> Result<Vec<(String, f64)>, Failure> {
    let parse = |line: &str| {
        let (label, value) = line.strip_prefix(name)?.split_once("=\"")?.1.split_once("\"} ")?;
        Some((label.to_owned(), value.parse().ok()?))
    };
    Ok(page(http).await?.lines().filter_map(parse).collect())
}

/// A node's page of metrics.
pub async fn page(http: &str) -> Result<String, Failure> {
    let response = Connection::open(http).await?.send(&Request::get("/metrics".to_owned())).await?;
    if response.status != 200 {
        return Err(NoAnswer(format!("{http}/metrics: {response}")).into());
    }
    Ok(String::from_utf8(response.body.into())?)
}

/// Reads the figures, and sums those that have labels.
fn read(page: &str) -> Metrics {
    let mut metrics = Metrics::nothing(Instant::now());
    for line in page.lines().filter(|line| !line.starts_with('#')) {
        let Some((name, value)) = line.rsplit_once(' ') else { continue };
        let name = name.split_once('{').map_or(name, |(name, _)| name);
        let figure = match name {
            "process_start_time_seconds" => &mut metrics.began,
            "process_cpu_seconds_total" => &mut metrics.cpu_s,
            "process_resident_memory_bytes" => &mut metrics.memory,
            "icefarm_log_syncs_total" => &mut metrics.syncs,
            "icefarm_shards_led" => &mut metrics.leads,
            "icefarm_refusals_total" => &mut metrics.refusals,
            "icefarm_estate_reports_pending" => metrics.estate_reports.get_or_insert(0.0),
            _ => continue,
        };
        *figure += value.parse().unwrap_or(0.0);
    }
    metrics
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_found_by_name_and_summed_over_labels() {
        let page = "# HELP icefarm_log_syncs_total Syncs of the log\n# TYPE icefarm_log_syncs_total counter\n\
            icefarm_log_syncs_total 12\nicefarm_refusals_total{reason=\"moved\"} 3\n\
            icefarm_refusals_total{reason=\"overloaded\"} 4\nprocess_cpu_seconds_total 1.25\nother{a=\"b c\"} 9\n";
        let metrics = read(page);
        assert_eq!((metrics.syncs, metrics.refusals, metrics.cpu_s, metrics.leads), (12.0, 7.0, 1.25, 0.0));
    }
}
