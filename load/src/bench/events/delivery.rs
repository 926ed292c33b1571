//! The delay and the CPU of events, while claims arrive at a steady rate and one consumer follows the feed.

use super::store::Store;
use crate::bench::follower::TIMEOUT;
use client::Client;
use generator::cluster::Resources;
use generator::common::stats::{Distribution, figure};
use generator::{Failure, NoAnswer};
use harness::{Process, procfs};
use serde::Serialize;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::time::timeout;
use wire::history::{EventFilter, PageStart};

#[derive(Debug, Serialize)]
pub struct Delivery {
    pub events_per_s: f64,
    /// For each core of the service and the database together.
    pub events_per_core_s: f64,
    /// From the time of a claim's slot until a consumer has its event.
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub service_cores: f64,
    pub database_cores: f64,
    /// The mean of the nodes, each of which leads a third of the shards.
    pub node_cores: f64,
}

pub async fn measure(client: &Client, store: &Store, service: &Process, seconds: u64) -> Result<Delivery, Failure> {
    let start = client.history().end().await?;
    let mut events = client.history().follow(EventFilter::default(), PageStart::After(start));
    let (service_before, database_before) = (procfs::cpu_seconds(service.pid())?, store.cpu_seconds()?);
    let (nodes_before, begun) = (Resources::of(client).await?, Instant::now());

    let mut delays = Distribution::of_times();
    while begun.elapsed() < Duration::from_secs(seconds) {
        let stalled = |_| NoAnswer(format!("the feed has stalled:\n{}", service.stderr()));
        let decided = Duration::from_millis(timeout(TIMEOUT, events.next()).await.map_err(stalled)??.time.0);
        delays.note(SystemTime::now().duration_since(UNIX_EPOCH)?.saturating_sub(decided));
    }

    // The CPU was also spent on the events that the consumer has yet to read.
    let published = client.history().end().await?.position - start.position;
    let service_cpu = procfs::cpu_seconds(service.pid())? - service_before;
    let database_cpu = store.cpu_seconds()? - database_before;
    let (nodes, seconds) = (Resources::of(client).await?, begun.elapsed().as_secs_f64());
    Ok(Delivery {
        events_per_s: figure(delays.histogram().len()) / seconds,
        events_per_core_s: figure(published) / (service_cpu + database_cpu),
        p50_ms: delays.ms(0.5),
        p99_ms: delays.ms(0.99),
        service_cores: service_cpu / seconds,
        database_cores: database_cpu / seconds,
        node_cores: (nodes.server_cpu() - nodes_before.server_cpu()) / figure(nodes.nodes.len() as u64) / seconds,
    })
}
