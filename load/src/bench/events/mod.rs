//! The history service on each store: how late events arrive, what they cost, and what queries cost as the players multiply.
//!
//! | module | what it does |
//! |---|---|
//! | `store` | starts the service on a file or a database, and measures the store's size and CPU |
//! | `queries` | times each kind of query |
//! | `delivery` | the delay and the CPU of events at a steady rate |
//! | `takeover` | a standby replaces a holder that was killed |
//! | `catch_up` | replays a backlog |
//! | `report` | the figures, as text and JSON |

mod catch_up;
mod delivery;
mod queries;
mod report;
mod store;
mod takeover;

use super::claims::{Claimants, Until, claim_fresh_land};
use super::follower::await_feed;
use super::open_loop::OpenLoop;
use crate::bench::args::{EventsArgs, Stores};
use generator::Failure;
use generator::cluster::{Cluster, Shape};
use harness::Postgres;
use report::{Figures, Report};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::PathBuf;
use store::{Kind, Store};

const IN_FLIGHT: usize = 4_096;
const PER_CHUNK: u32 = 32;

pub async fn bench(args: &EventsArgs) -> Result<(), Failure> {
    let stores = choose_stores(args.store)?;

    let mut report = Report::default();
    if stores != Stores::Postgres {
        report.file = Some(measure(args, Kind::File).await?);
    }
    if stores != Stores::File {
        report.postgres = Some(measure(args, Kind::Postgres).await?);
    }
    report.print(args.common.json)
}

/// Tries a server first, so that a run does not fail half-way.
fn choose_stores(asked: Option<Stores>) -> Result<Stores, Failure> {
    if asked == Some(Stores::File) {
        return Ok(Stores::File);
    }

    match Postgres::start() {
        Ok(_) => Ok(asked.unwrap_or(Stores::Both)),
        Err(harness::Error::Io { action, source }) if asked.is_none() && source.kind() == ErrorKind::NotFound => {
            eprintln!("only the file is measured: cannot {action}");
            Ok(Stores::File)
        }
        Err(error) => Err(error.into()),
    }
}

async fn measure(args: &EventsArgs, kind: Kind) -> Result<Figures, Failure> {
    let folder = |name: String| args.common.data.as_ref().map(|data| data.join(name));
    let data = if kind == Kind::File { args.common.data.clone() } else { folder(kind.name().to_owned()) };
    let mut figures = follow_growing_world(args, kind, data).await?;

    let backlog = args.backlog.unwrap_or(args.players.div_ceil(2));
    for threads in BTreeSet::from([1, std::thread::available_parallelism()?.get()]) {
        eprintln!("{}: a backlog of {backlog} claims, with --threads {threads}", kind.name());
        let data = folder(format!("{}-backlog-{threads}", kind.name()));
        figures.catch_up.push(catch_up::measure(kind, data, backlog, threads).await?);
    }
    Ok(figures)
}

async fn follow_growing_world(args: &EventsArgs, kind: Kind, data: Option<PathBuf>) -> Result<Figures, Failure> {
    let (cluster, client, mut land) = Cluster::launch(data, Shape::default()).await?;
    let store = Store::create(kind, &cluster)?;
    let mut service = store.start_service(&cluster, None)?;
    await_feed(&client, &mut service).await?;

    let (mut claimants, mut queries, mut claimed) = (Claimants::new(args.players), Vec::new(), 0);
    for players in [args.players / 1_000, args.players / 10, args.players].map(|players| players.max(1)) {
        eprintln!("{}: {players} players", kind.name());
        let until = Until::Count((players - claimed).into());
        claim_fresh_land(&client, &mut land, &claimants, PER_CHUNK, IN_FLIGHT, until).await?;
        claimants.skip((players - claimed) as usize);
        claimed = players;

        await_feed(&client, &mut service).await?;
        queries.push(queries::measure(&client, &store, &service, players).await?);
    }

    eprintln!("{}: {} claims a second", kind.name(), args.rate);
    let load = || OpenLoop::new(&client, args.rate.into(), IN_FLIGHT);
    let delivering = delivery::measure(&client, &store, &service, args.seconds);
    let delivery = load().during(&mut land, PER_CHUNK, &claimants, delivering).await?;
    let bytes_per_event = store.bytes_per_event(await_feed(&client, &mut service).await?.position)?;

    let mut takeover = None;
    if let Some(database) = store.database() {
        let replacing = takeover::measure(&client, database, &mut service, store.start_standby(&cluster)?);
        takeover = Some(load().during(&mut land, PER_CHUNK, &claimants, replacing).await?);
    }

    drop(service);
    cluster.finish(client).await?;
    Ok(Figures { delivery, queries, bytes_per_event, takeover, catch_up: Vec::new() })
}
