//! The delay and the CPU of events, while claims arrive at a steady rate and one consumer follows the feed.

use super::store::Store;
use crate::bench::follower::TIMEOUT;
use crate::bench::meter::{Meter, Used};
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use generator::common::stats::{Distribution, figure};
use generator::{Failure, NoAnswer};
use harness::Process;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::time::timeout;
use wire::history::{EventFilter, PageStart};

pub async fn measure(bed: &Testbed, store: &Store, service: &Process, seconds: u64) -> Result<Figures, Failure> {
    let start = bed.client.history().end().await?;
    let mut events = bed.client.history().follow(EventFilter::default(), PageStart::After(start));
    let meter = Meter { servers: bed.meter()?.servers, service: Some(service.pid()), ..store.meter() };
    let before = meter.read()?;
    let begun = Instant::now();

    let mut delays = Distribution::of_times();
    while begun.elapsed() < Duration::from_secs(seconds) {
        let stalled = |_| NoAnswer(format!("the feed has stalled:\n{}", service.stderr()));
        let decided = Duration::from_millis(timeout(TIMEOUT, events.next()).await.map_err(stalled)??.time.0);
        delays.note(SystemTime::now().duration_since(UNIX_EPOCH)?.saturating_sub(decided));
    }

    // The CPU was also spent on the events that the consumer has yet to read.
    let published = bed.client.history().end().await?.position - start.position;
    let Used { seconds, cores, .. } = before.used_since()?;
    Ok(figures!(
        events_per_s = figure(delays.histogram().len()) / seconds,
        events_per_core_s = figure(published) / seconds / (cores.service + cores.database),
        // From the time of a claim's slot until a consumer has its event.
        p50_ms = delays.ms(0.5),
        p99_ms = delays.ms(0.99),
        service_cores = cores.service,
        database_cores = cores.database,
        // The mean of the nodes, each of which leads a third of the shards.
        node_cores = cores.servers / meter.servers.len() as f64,
    ))
}
