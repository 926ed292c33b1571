//! How fast the service replays the claims that were made while it was stopped.
//!
//! Each run has a new cluster. All runs therefore do the same work, and none of it is loading a world or replaying published slots.

use super::store::{HOLDING, Kind, Store};
use super::{IN_FLIGHT, PER_CHUNK};
use crate::bench::claims::{Claimants, Until, claim_fresh_land};
use crate::bench::follower::{FOLLOWING, TIMEOUT, await_feed, await_output};
use generator::cluster::{Cluster, Shape};
use generator::common::stats::figure;
use generator::{Failure, WrongAnswer};
use harness::{Signal, procfs};
use serde::Serialize;
use std::path::PathBuf;
use std::time::Instant;

#[derive(Debug, Serialize)]
pub struct CatchUp {
    pub threads: usize,
    pub events: u64,
    pub events_per_s: f64,
    /// For each core of the service and the database together.
    pub events_per_core_s: f64,
}

pub async fn measure(kind: Kind, data: Option<PathBuf>, claims: u32, threads: usize) -> Result<CatchUp, Failure> {
    let (cluster, client, mut land) = Cluster::launch(data, Shape::default()).await?;
    let store = Store::create(kind, &cluster)?;
    let mut service = store.start_service(&cluster, None)?;
    let start = await_feed(&client, &mut service).await?;
    service.signal(Signal::TERM);
    service.wait(TIMEOUT)?;

    let until = Until::Count(claims.into());
    claim_fresh_land(&client, &mut land, &Claimants::new(claims), PER_CHUNK, IN_FLIGHT, until).await?;

    let database_before = store.cpu_seconds()?;
    let mut service = store.start_service(&cluster, Some(threads))?;
    await_output(&mut service, if kind == Kind::File { "the history service has started" } else { HOLDING }).await?;
    let begun = Instant::now();
    await_output(&mut service, FOLLOWING).await?;
    let seconds = begun.elapsed().as_secs_f64();
    let cpu = procfs::cpu_seconds(service.pid())? + store.cpu_seconds()? - database_before;

    let events = await_feed(&client, &mut service).await?.position - start.position;
    if events < claims.into() {
        return Err(WrongAnswer(format!("{claims} claims have left {events} events:\n{}", service.stderr())).into());
    }

    drop(service);
    cluster.discard(client).await?;
    Ok(CatchUp { threads, events, events_per_s: figure(events) / seconds, events_per_core_s: figure(events) / cpu })
}
