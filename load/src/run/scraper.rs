//! Scrapes the nodes' metrics in the background, so that a silent node never delays the players.

use super::servers::{self, Figures, Server};
use super::spent::{Seen, Spent};
use tokio::task::{JoinHandle, JoinSet};

/// The scrapes at the beginning and at the end of the measured time.
#[derive(Default)]
pub struct BoundaryScrapes(Vec<JoinHandle<Vec<Option<Figures>>>>);

impl BoundaryScrapes {
    /// Asks all nodes now.
    pub fn scrape(&mut self, servers: &[Server]) {
        let servers = servers.to_vec();
        self.0.push(tokio::spawn(async move { servers::all(&servers).await }));
    }

    /// The usage between the two scrapes; `None` if one is missing or a node was silent. `seen` accounts for restarted nodes.
    pub async fn spent(self, seen: Seen) -> Option<Spent> {
        let [first, last] = <[_; 2]>::try_from(self.0).ok()?;
        seen.between(&first.await.ok()?, &last.await.ok()?)
    }
}

/// Polls the nodes' metrics in the background.
pub struct Scraper {
    figures: Vec<Option<Figures>>,
    seen: Seen,
    servers: Vec<Server>,
    scraping: JoinSet<Vec<Option<Figures>>>,
}

impl Scraper {
    pub async fn new(servers: &[Server]) -> Self {
        let (figures, mut seen) = (servers::all(servers).await, Seen::new(servers.len()));
        seen.note(&figures);
        Self { figures, seen, servers: servers.to_vec(), scraping: JoinSet::new() }
    }

    /// The metrics of the last scrape, in the order of the servers.
    pub fn latest(&self) -> &[Option<Figures>] {
        &self.figures
    }

    /// The last metrics of every process that was scraped.
    pub fn finish(self) -> Seen {
        self.seen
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
            Some(Ok(figures)) => {
                self.seen.note(&figures);
                self.figures = figures;
            }
            Some(Err(_)) => {}
            None => std::future::pending().await,
        }
    }
}
