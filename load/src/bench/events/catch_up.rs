//! How fast the service replays the claims that were made while it was stopped.
//!
//! Each run has a new cluster. All runs therefore do the same work, and none of it is loading a world or replaying published slots.

use super::store::{HOLDING, Kind, Store};
use crate::bench::drive::{Claimants, Until};
use crate::bench::follower::{FOLLOWING, TIMEOUT, await_feed, await_output};
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use generator::cluster::Shape;
use generator::common::stats::figure;
use generator::{Failure, WrongAnswer};
use harness::{Signal, procfs};
use std::path::PathBuf;
use std::time::Instant;

pub async fn measure(kind: Kind, data: Option<PathBuf>, claims: u32, threads: usize) -> Result<Figures, Failure> {
    let bed = Testbed::start(data, Shape::default()).await?;
    let store = Store::create(kind, &bed.cluster)?;
    let mut service = store.start_service(&bed.cluster, None)?;
    let start = await_feed(&bed.client, &mut service).await?;
    service.signal(Signal::TERM);
    service.wait(TIMEOUT)?;

    bed.claims(Claimants::new(claims)).run(Until::Count(claims.into())).await?;

    let database_before = store.meter().read()?;
    let mut service = store.start_service(&bed.cluster, Some(threads))?;
    await_output(&mut service, if kind == Kind::File { "the history service has started" } else { HOLDING }).await?;
    let begun = Instant::now();
    await_output(&mut service, FOLLOWING).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let database = database_before.used_since()?;
    let cpu = procfs::cpu_seconds(service.pid())? + database.cores.database * database.seconds;

    let events = await_feed(&bed.client, &mut service).await?.position - start.position;
    if events < claims.into() {
        return Err(WrongAnswer(format!("{claims} claims have left {events} events:\n{}", service.stderr())).into());
    }

    drop(service);
    bed.discard().await?;
    Ok(figures!(threads, events, events_per_s = figure(events) / seconds, events_per_core_s = figure(events) / cpu))
}
