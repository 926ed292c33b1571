//! The tasks that maintain a client's connections.

use crate::connection::{self, Dialer, LinkEvent};
use crate::profile::NodeEntry;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::task::{AbortHandle, JoinSet};

#[derive(Debug)]
enum Task {
    Running(AbortHandle),
    /// The node was removed from the cluster, and is never dialled again.
    Retired,
}

#[derive(Debug)]
pub(super) struct LinkTasks {
    /// An idle link has no entry.
    by_link: BTreeMap<usize, Task>,
    running: JoinSet<()>,
    dialer: Arc<Dialer>,
    events: mpsc::Sender<LinkEvent>,
}

impl LinkTasks {
    pub fn new(dialer: Arc<Dialer>, events: mpsc::Sender<LinkEvent>) -> Self {
        Self { by_link: BTreeMap::new(), running: JoinSet::new(), dialer, events }
    }

    pub fn dialer(&self) -> &Dialer {
        &self.dialer
    }

    /// Dials `node` and keeps it connected, unless a task does so already.
    pub fn start(&mut self, link: usize, node: &NodeEntry) {
        // The set keeps every stopped task until it is joined.
        while self.running.try_join_next().is_some() {}
        self.by_link.entry(link).or_insert_with(|| {
            let task = connection::maintain(link, node.clone(), self.dialer.clone(), self.events.clone());
            Task::Running(self.running.spawn(task))
        });
    }

    pub fn stop(&mut self, link: usize) {
        if let Some(Task::Running(task)) = self.by_link.get(&link) {
            task.abort();
            self.by_link.remove(&link);
        }
    }

    /// Stops the link for good. Returns `false` if it was retired already.
    pub fn retire(&mut self, link: usize) -> bool {
        self.stop(link);
        self.by_link.insert(link, Task::Retired).is_none()
    }

    pub fn abort_all(&mut self) {
        self.running.abort_all();
    }

    pub async fn join_all(&mut self) {
        while self.running.join_next().await.is_some() {}
    }
}
