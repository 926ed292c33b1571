//! Times each kind of query.

use super::store::Store;
use crate::bench::drive::Claimants;
use crate::bench::report::{Figures, figures};
use client::Client;
use generator::common::stats::{Distribution, figure};
use generator::{Failure, WrongAnswer};
use harness::{Process, procfs};
use std::time::Instant;
use wire::history::{Board, EventFilter, PageStart, Period};
use world::Rect;

/// How often each query is timed.
pub const QUERIES: usize = 300;

/// The median round trips through a node, and the size of the service. Each of `players` has claimed one field.
pub async fn measure(client: &Client, store: &Store, service: &Process, players: u32) -> Result<Figures, Failure> {
    let (history, claimants) = (client.history(), Claimants::new(players));
    // The players have claimed in this order, so the sample covers the feed evenly.
    let player = |nth: usize| claimants.nth(nth * players as usize / QUERIES);
    let of_player = async |nth| {
        let page = history.events(EventFilter::default().player(player(nth)), PageStart::Latest, 10).await?;
        if page.events.is_empty() {
            return Err(WrongAnswer(format!("the feed lacks the claim of {}", player(nth))).into());
        }
        Ok::<_, Failure>(())
    };

    let oldest = history.events(EventFilter::default(), PageStart::Oldest, 1).await?.events;
    let area = Rect::new(oldest.first().and_then(|it| it.event.field).ok_or("the feed has no claim")?, 64, 32)?;

    let resident_mb = figure(procfs::memory_bytes(service.pid(), "VmRSS")?) / 1e6;

    let times = [
        time(async |_| history.top(Board::Land, Period::AllTime, 10).await).await?,
        time(async |nth| history.around(player(nth), Board::Land, Period::ThisWeek, 10).await).await?,
        time(of_player).await?,
        time(async |nth| history.inbox(player(nth), None, 10).await).await?,
        time(async |_| history.area(area, None, 10).await).await?,
    ];
    let [top_ms, around_ms, player_ms, inbox_ms, area_ms] = times.each_ref().map(|times| times.ms(0.5));

    Ok(figures!(
        resident_mb,
        file_mb = figure(store.feed_bytes()?) / 1e6,
        players = history.top(Board::Land, Period::AllTime, 1).await?.players,
        top_ms,
        around_ms,
        player_ms,
        inbox_ms,
        area_ms,
        p99_ms = times.iter().map(|times| times.ms(0.99)).fold(0.0, f64::max),
    ))
}

pub async fn time<T, E: Into<Failure>>(query: impl AsyncFn(usize) -> Result<T, E>) -> Result<Distribution, Failure> {
    let mut times = Distribution::of_times();
    for nth in 0..QUERIES {
        let begun = Instant::now();
        query(nth).await.map_err(Into::into)?;
        times.note(begun.elapsed());
    }
    Ok(times)
}
