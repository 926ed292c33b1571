//! Gives the protocols of [`gateway_proto`] a client and tokio's clock.

use super::Cluster;
use client::Client;
use futures_util::future::BoxFuture;
use std::sync::LazyLock;
use std::time::{Duration, Instant};
use world::FeatureLevel;

static EPOCH: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The gateway with one of its clients.
pub struct Process<'a> {
    pub cluster: &'a Cluster,
    pub client: Client,
}

impl gateway_proto::Process for Process<'_> {
    fn cluster(&self) -> &dyn client::Cluster {
        &self.client
    }

    fn level(&self) -> FeatureLevel {
        self.cluster.level()
    }

    fn elapsed(&self) -> Duration {
        EPOCH.elapsed()
    }

    fn sleep(&self, time: Duration) -> BoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(time))
    }
}
