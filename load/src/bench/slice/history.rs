//! The history service on PostgreSQL, while it prunes. Its share is the whole world.

use super::habits::{FEED_READS, PLAYERS_PER_FARMER, Pace, count};
use super::model::shards_for;
use super::sample::{MIN_DONE, Sample, Size, beside};
use super::villages::Villages;
use crate::bench::follower::start_history;
use crate::bench::meter::Meter;
use crate::bench::testbed::Testbed;
use client::Client;
use futures_util::{StreamExt, TryStreamExt, stream};
use generator::Failure;
use generator::cluster::Shape;
use generator::crowd::lay_out;
use harness::Postgres;
use std::cell::Cell;
use std::time::Duration;
use wire::history::{EventFilter, PageStart};

/// A node relays at most 64 calls of one client.
const READS_IN_FLIGHT: usize = 60;
/// A service that needs longer than this to catch up was behind.
const MAX_LAG: Duration = Duration::from_secs(5);

pub async fn run(size: Size, share: f64, time: Duration) -> Result<Sample, Failure> {
    let players = count(share * f64::from(size.players));
    let shards = count(share * f64::from(shards_for(size.nodes))).next_power_of_two();
    let database = Postgres::start()?;
    let bed = Testbed::start(None, Shape { nodes: 1, voters: 1, shards, ..Shape::fast_crops() }).await?;
    let villages = Villages::settle(&bed.client, lay_out(bed.client.terrain(), players, 1)?).await?;
    villages.add_dormant(&bed.client).await?;

    // The feed reaches its limit after ten seconds.
    let limit = format!("--keep-events={}", (players * 2 / 5).max(1_000));
    let service = start_history(&bed, &[format!("--database={}", database.url()), limit]).await?;

    let measuring = async {
        // A chunk is loaded at its first change, and then stored every 30 s.
        Sample::warm_up(time).await;
        let take = || villages.sample(Meter { database: Some(database.pid()), ..Meter::of(&[service.pid()]) }, time);
        let (alone, reads) = (take().await?, Cell::new(0));
        let read = beside(read_feed(&bed.client, &villages, &reads), take()).await?;

        let is_current =
            tokio::time::timeout(MAX_LAG, bed.client.history().synced().end()).await.is_ok_and(|it| it.is_ok());
        let has_read = f64::from(reads.get()) >= MIN_DONE * FEED_READS * f64::from(players) * time.as_secs_f64();
        let read = read
            .require(alone.is_held, || format!("without reads, {}", alone.failures.join("; ")))
            .require(is_current, || format!("the feed was more than {MAX_LAG:?} behind"))
            .require(has_read, || "the reads of the feed fell behind".to_owned());
        Ok(Sample { players, cores: alone.cores, cores_with_reads: read.cores.clone(), ..read })
    };
    let sample = beside(villages.farm(&bed.client), measuring).await?;

    drop(service);
    bed.discard().await?;
    Ok(sample)
}

/// Reads farmers' events at the rate at which pages do, and counts the answers.
async fn read_feed(client: &Client, villages: &Villages, reads: &Cell<u32>) -> Result<(), Failure> {
    let (history, pace) = (client.history(), Pace::new(FEED_READS * villages.players() as f64));
    let read = async |number: usize| {
        let farmer = villages.name(number * PLAYERS_PER_FARMER % villages.players());
        let page = history.events(EventFilter::default().player(farmer), PageStart::Latest, 2).await;
        reads.set(reads.get() + u32::from(page.is_ok()));
        Ok(())
    };

    let numbers = stream::unfold(pace, async |mut pace| Some((pace.next().await, pace)));
    numbers.map(Ok).try_for_each_concurrent(READS_IN_FLIGHT, read).await
}
