//! One gateway at its share. Its players are pages of the crowd, scattered among the players of all other gateways, so they share hardly
//! any land.

use super::habits::count;
use super::sample::{MAX_P99_MS, Sample, Size, beside};
use super::villages::Villages;
use crate::bench::crowd::measure::all_arrive;
use crate::bench::follower::start_history;
use crate::bench::testbed::Testbed;
use generator::Failure;
use generator::cluster::Shape;
use generator::crowd::{Crowd, Layout, Options, lay_out};
use std::time::Duration;

pub async fn run(size: Size, share: f64, time: Duration) -> Result<Sample, Failure> {
    let players = count(share * f64::from(size.players) / f64::from(size.gateways));
    let shape = Shape { nodes: 1, voters: 1, shards: 4, gateways: 1, ..Shape::fast_crops() };
    let bed = Testbed::start(None, shape).await?;
    bed.cluster.raise_rate_limits()?;
    let gateway = bed.cluster.gateways().first().ok_or("the cluster lists no gateway")?.clone();

    let homes = lay_out(bed.client.terrain(), players * size.gateways, 1)?;
    let groups = || homes.chunks(size.gateways as usize);
    let villages = Villages::settle(&bed.client, groups().flat_map(|group| &group[1..]).copied().collect()).await?;
    let service = start_history(&bed, &[]).await?;

    let (gateways, homes) = ([gateway.http].into(), Some(groups().map(|group| group[0]).collect()));
    // With another seed, the pages do not take the other farmers for their own kind.
    let options =
        Options { gateways, is_pinned: true, seed: 1, players, layout: Layout::Fixed, homes, ..Options::default() };
    let crowd = Crowd::new(options).await?;
    let mut pages = crowd.spawn(false);
    all_arrive(&crowd, players).await?;
    crowd.begin_play();

    let measuring = async {
        Sample::warm_up(time).await;
        crowd.take_tally();
        let sample = Sample::take(gateway.pid, None, &villages, time).await?;
        let tally = crowd.take_tally();

        let p99_ms = tally.answer.ms(0.99);
        let is_held = sample.is_held && p99_ms < MAX_P99_MS && tally.errors.is_empty();
        if !tally.errors.is_empty() {
            eprintln!("       errors: {:?}", tally.errors);
        }
        Ok(Sample { players, p99_ms, is_held, ..sample })
    };
    let sample = beside(villages.farm(std::slice::from_ref(&bed.client)), measuring).await?;

    pages.shutdown().await;
    drop(service);
    bed.discard().await?;
    Ok(sample)
}
