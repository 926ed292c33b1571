//! Scrapes the nodes' metrics in the background, so that a silent node never delays the players.

use super::server_usage::{ProcessHistory, ServerUsage};
use super::servers::{self, Metrics, Server};
use tokio::task::{JoinHandle, JoinSet};

/// The scrapes at the beginning and at the end of the measured time.
#[derive(Default)]
pub struct BoundaryScrapes(Vec<JoinHandle<Vec<Option<Metrics>>>>);

impl BoundaryScrapes {
    /// Asks all nodes now.
    pub fn scrape(&mut self, servers: &[Server]) {
        let servers = servers.to_vec();
        self.0.push(tokio::spawn(async move { servers::all(&servers).await }));
    }

    /// The usage between the two scrapes; `None` if one is missing or a node was silent. `seen` accounts for restarted nodes.
    pub async fn usage(self, processes_seen: ProcessHistory) -> Option<ServerUsage> {
        let [first, last] = <[_; 2]>::try_from(self.0).ok()?;
        processes_seen.between(&first.await.ok()?, &last.await.ok()?)
    }
}

/// Polls the nodes' metrics in the background.
pub struct Scraper {
    metrics: Vec<Option<Metrics>>,
    processes_seen: ProcessHistory,
    servers: Vec<Server>,
    scraping: JoinSet<Vec<Option<Metrics>>>,
}

impl Scraper {
    pub async fn new(servers: &[Server]) -> Self {
        let (metrics, mut processes_seen) = (servers::all(servers).await, ProcessHistory::new(servers.len()));
        processes_seen.note(&metrics);
        Self { metrics, processes_seen, servers: servers.to_vec(), scraping: JoinSet::new() }
    }

    /// The metrics of the last scrape, in the order of the servers.
    pub fn latest(&self) -> &[Option<Metrics>] {
        &self.metrics
    }

    /// The last metrics of every process that was scraped.
    pub fn finish(self) -> ProcessHistory {
        self.processes_seen
    }

    /// Begins another poll, unless the last one is still running.
    pub fn scrape(&mut self) {
        if self.scraping.is_empty() {
            let servers = self.servers.clone();
            self.scraping.spawn(async move { servers::all(&servers).await });
        }
    }

    /// Waits until a poll has ended.
    pub async fn scraped(&mut self) {
        match self.scraping.join_next().await {
            Some(Ok(metrics)) => {
                self.processes_seen.note(&metrics);
                self.metrics = metrics;
            }
            Some(Err(_)) => {}
            None => std::future::pending().await,
        }
    }
}
