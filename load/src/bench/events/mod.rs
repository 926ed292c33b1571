//! The history service on each store: how late events arrive, what they cost, and what queries cost as the players multiply.
//!
//! | module | what it does |
//! |---|---|
//! | `store` | starts the service on a file or a database, and measures the store's size and CPU |
//! | `queries` | times each kind of query |
//! | `rankings` | a benchmark of its own: a declared ranking beside `land` |
//! | `delivery` | the delay and the CPU of events at a steady rate |
//! | `takeover` | a standby replaces a holder that was killed |
//! | `catch_up` | replays a backlog |

mod catch_up;
mod delivery;
mod queries;
pub mod rankings;
mod store;
mod takeover;

use super::follower::await_feed;
use crate::bench::args::{EventsArgs, Stores};
use crate::bench::drive::{Claimants, Until};
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use generator::Failure;
use generator::cluster::Shape;
use harness::Postgres;
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::PathBuf;
use store::{Kind, Store};

pub async fn bench(args: &EventsArgs) -> Result<(), Failure> {
    let stores = choose_stores(args.store)?;

    let mut report = figures!();
    if stores != Stores::Postgres {
        // Released versions have these keys at the top level.
        report = measure(args, Kind::File).await?;
    }
    if stores != Stores::File {
        report = report.and(figures!(postgres = measure(args, Kind::Postgres).await?));
    }
    args.common.print(&report)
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
    let data = if kind == Kind::File { args.common.data.clone() } else { args.common.data_of(kind.into()) };
    let figures = follow_growing_world(args, kind, data).await?;

    let backlog = args.backlog.unwrap_or(args.players.div_ceil(2));
    let mut catch_up = Vec::new();
    for threads in BTreeSet::from([1, std::thread::available_parallelism()?.get()]) {
        eprintln!("{kind}: a backlog of {backlog} claims, with --threads {threads}");
        let data = args.common.data_of(&format!("{kind}-backlog-{threads}"));
        catch_up.push(catch_up::measure(kind, data, backlog, threads).await?);
    }
    Ok(figures.and(figures!(catch_up)))
}

async fn follow_growing_world(args: &EventsArgs, kind: Kind, data: Option<PathBuf>) -> Result<Figures, Failure> {
    let bed = Testbed::start(data, Shape::default()).await?;
    let store = Store::create(kind, &bed.cluster)?;
    let mut service = store.start_service(&bed.cluster, None)?;
    await_feed(&bed.client, &mut service).await?;

    let mut claims = bed.claims(Claimants::new(args.players));
    let mut queries = Vec::new();
    let mut claimed = 0;
    for players in [args.players / 1_000, args.players / 10, args.players].map(|players| players.max(1)) {
        eprintln!("{kind}: {players} players");
        claims.run(Until::Count((players - claimed).into())).await?;
        claims.players.skip((players - claimed) as usize);
        claimed = players;

        await_feed(&bed.client, &mut service).await?;
        queries.push(queries::measure(&bed.client, &store, &service, players).await?);
    }

    eprintln!("{kind}: {} claims a second", args.rate);
    let load = claims.at(args.rate.into());
    let delivery = load.during(delivery::measure(&bed, &store, &service, args.seconds)).await?;
    let bytes_per_event = store.bytes_per_event(await_feed(&bed.client, &mut service).await?.position)?;

    let mut report = figures!(delivery, queries, bytes_per_event);
    if let Some(database) = store.database() {
        let replacing = takeover::measure(&bed.client, database, &mut service, store.start_standby(&bed.cluster)?);
        report = report.and(figures!(takeover = load.during(replacing).await?));
    }

    drop(service);
    bed.finish().await?;
    Ok(report)
}
