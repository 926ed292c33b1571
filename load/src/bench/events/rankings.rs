//! `bench rankings`: queries of a declared ranking beside those of `land`, on each store.

use super::choose_stores;
use super::queries::{QUERIES, time};
use super::store::{Kind, Store};
use crate::bench::args::{Common, Stores};
use crate::bench::drive::{Claimants, Until, submit_all};
use crate::bench::follower::await_feed;
use crate::bench::report::{Figures, figures};
use crate::bench::testbed::Testbed;
use clap::{Args, value_parser};
use client::Job;
use futures_util::{StreamExt, TryStreamExt, stream};
use generator::cluster::Shape;
use generator::{Failure, WrongAnswer};
use std::time::Instant;
use wire::history::{Board, MAX_ENTRIES, Period, RankingPart, ScoreQuery};
use world::{Change, Command, Edit, RankingName};

const IN_FLIGHT: usize = 512;
const TABLES: &str = r#"[[rankings]]
name = "fame"
collection = "stats"
member = "fame"

[[collections]]
name = "stats"
on = "player"
read = "owner"
write = "service"
max_bytes = 64

[[collections]]"#;

#[derive(Debug, Args)]
pub struct RankingsArgs {
    #[command(flatten)]
    common: Common,
    /// Players, each with a field and a score
    #[arg(long, default_value_t = 1_000_000, value_parser = value_parser!(u32).range(1..))]
    players: u32,
    /// Where the service keeps the history [default: both, or file if no database server is installed]
    #[arg(long)]
    store: Option<Stores>,
}

pub async fn bench(args: &RankingsArgs) -> Result<(), Failure> {
    let stores = choose_stores(args.store)?;
    let shape =
        Shape { nodes: 1, voters: 1, world_edit: Some(("[[collections]]", TABLES.to_owned())), ..Shape::default() };
    let bed = Testbed::start(args.common.data.clone(), shape).await?;

    eprintln!("{} players get a field and a score", args.players);
    let claimants = Claimants::new(args.players);
    let stats = "stats".parse()?;
    // A claim opens no wallet, and only a player with a wallet has documents.
    let mut registrations = (0..args.players).map(|nth| Job::Do(claimants.nth(nth as usize), Command::Register));
    submit_all(&bed.client, &mut registrations).await?;
    bed.claims(Claimants::new(args.players)).run(Until::Count(args.players.into())).await?;
    let service = bed.client.service();
    let score = async |nth: u32| {
        let player = claimants.nth(nth as usize);
        let change = Change::on(player, Edit::add(stats, [("fame", i64::from(nth) * 7_919 % 100_003 + 1)]));
        service.change(player, change, "score").await.map(drop)
    };
    stream::iter(0..args.players).map(score).buffer_unordered(IN_FLIGHT).try_collect::<()>().await?;

    let mut report = figures!(players = args.players);
    if stores != Stores::Postgres {
        report = report.and(figures!(file = measure(&bed, Kind::File, args.players).await?));
    }
    if stores != Stores::File {
        report = report.and(figures!(postgres = measure(&bed, Kind::Postgres, args.players).await?));
    }
    bed.finish().await?;
    args.common.print(&report)
}

/// Starts a new service, which loads the world and fills the ranking from it. Then times the queries.
async fn measure(bed: &Testbed, kind: Kind, players: u32) -> Result<Figures, Failure> {
    eprintln!("{kind}: the service starts");
    let (store, began) = (Store::create(kind, &bed.cluster)?, Instant::now());
    let mut service = match kind {
        Kind::File => store.start_service(&bed.cluster, None)?,
        // In the first directory, it would import the file.
        Kind::Postgres => store.start_standby(&bed.cluster)?,
    };
    await_feed(&bed.client, &mut service).await?;
    let start_s = began.elapsed().as_secs_f64();

    let (history, claimants) = (bed.client.history(), Claimants::new(players));
    let ask = async |ranking: RankingName, part, limit| {
        let found = history.scores(ScoreQuery::new(ranking, Period::AllTime, part, limit)).await?;
        if found.players != u64::from(players) || found.entries.is_empty() {
            return Err(WrongAnswer(format!("'{ranking}' has {} of {players} players", found.players)).into());
        }
        Ok::<_, Failure>(())
    };
    let around = |nth: usize| RankingPart::Around(claimants.nth(nth * players as usize / QUERIES));
    let times = async |ranking| {
        let page_ms = time(async |nth| ask(ranking, around(nth), MAX_ENTRIES).await).await?.ms(0.5);
        let rank_ms = time(async |nth| ask(ranking, around(nth), 1).await).await?.ms(0.5);
        Ok::<_, Failure>(figures!(page_ms, rank_ms))
    };

    Ok(figures!(start_s, land = times(Board::Land.into()).await?, declared = times("fame".parse()?).await?))
}
