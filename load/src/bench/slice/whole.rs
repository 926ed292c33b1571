//! A whole cluster under the crowd, without stand-ins. The model must predict it.

use super::gateway::{judged, with_tls};
use super::habits::count;
use super::model::shards_for;
use super::sample::{Sample, Size, Whole, count_packets};
use crate::bench::crowd::measure::all_arrive;
use crate::bench::meter::Meter;
use crate::bench::testbed::Testbed;
use generator::Failure;
use generator::cluster::{Cluster, Shape};
use generator::crowd::{Crowd, Options};
use std::time::Duration;

/// Two cores hold this.
pub const SIZE: Size = Size { players: 4_000, nodes: 9, gateways: 6 };

pub async fn run(size: Size, time: Duration) -> Result<Whole, Failure> {
    let Size { players, nodes, gateways } = size;
    eprintln!("slice: {players} players on {nodes} real nodes and {gateways} gateways");
    let mut cluster = Cluster::start(
        None,
        Shape { nodes, gateways, shards: shards_for(nodes), history: true, ..Shape::fast_crops() },
    )?;
    let (live, dialer) = with_tls(&cluster)?;
    cluster.restart_with(&live)?;
    let bed = Testbed::connect(cluster).await?;

    let addresses = bed.cluster.gateways().iter().map(|gateway| format!("https://{}", gateway.http)).collect();
    let crowd =
        Crowd::new(Options { gateways: addresses, dialer: dialer.into(), players, ..Options::default() }).await?;
    let meter = bed.meter()?;
    let reading = meter.read()?;
    let mut pages = crowd.spawn(false);
    all_arrive(&crowd, players).await?;
    let used = reading.used_since()?;
    let arrival_s = [used.cores.servers, used.cores.gateways].map(|cores| cores * used.seconds / f64::from(players));

    crowd.begin_play();
    Sample::warm_up(time).await;
    crowd.take_tally();
    let (node, gateway) = tokio::try_join!(
        Sample::take(Meter::of(&meter.servers), time),
        Sample::take(Meter::of(&meter.gateways), time)
    )?;
    let gateway = judged(gateway, &crowd);

    let node = Sample {
        players: count(size.node_players()),
        links: nodes - 1 + gateways,
        p99_ms: gateway.p99_ms,
        is_held: gateway.is_held,
        ..node.with_packets(count_packets(&meter.servers, time).await?, 0.0)
    };
    let gateway = gateway.with_packets(count_packets(&meter.gateways, time).await?, 0.0);
    let gateway = Sample { players: count(size.gateway_players()), links: nodes, ..gateway };

    pages.shutdown().await;
    bed.discard().await?;
    Ok(Whole { size, node, gateway, arrival_s })
}
