//! The bytes between regions.

use crate::bench::deployment::Deployment;
use crate::bench::packets::{Capture, Route};
use generator::Failure;
use generator::common::stats::figure;
use harness::procfs;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The empty cluster is measured for this long, at most so many times.
const EMPTY_WINDOW: Duration = Duration::from_secs(3);
const EMPTY_WINDOWS: u32 = 5;

/// Bytes a second, in both directions.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Rates {
    /// Of nodes and their gateways, with IP and UDP headers; `None` without `CAP_NET_RAW`.
    pub quic: Option<f64>,
    /// The payload of the players' connections.
    pub tcp: f64,
}

#[derive(Debug, Serialize)]
pub struct Traffic {
    pub empty: Rates,
    pub loaded: Rates,
    /// Bytes for each player and second: all of them, and without those of the empty cluster.
    pub gross: Option<f64>,
    pub net: Option<f64>,
}

impl Traffic {
    pub fn new(empty: Rates, loaded: Rates, players: u32) -> Self {
        let each = |rates: Rates| Some((rates.quic? + rates.tcp) / f64::from(players));
        Self { empty, loaded, gross: each(loaded), net: each(loaded).zip(each(empty)).map(|(all, base)| all - base) }
    }
}

/// Measures the empty cluster until its traffic stops falling. Subtracting that of its start would make the players look cheap.
pub async fn at_rest(deployment: &Deployment) -> Result<Rates, Failure> {
    let mut last = over(deployment, EMPTY_WINDOW).await?;
    for _ in 1..EMPTY_WINDOWS {
        let before = std::mem::replace(&mut last, over(deployment, EMPTY_WINDOW).await?);
        if last.quic >= before.quic.map(|rate| 0.95 * rate) {
            break;
        }
    }
    Ok(last)
}

/// Measures from now on for this long.
pub async fn over(deployment: &Deployment, time: Duration) -> Result<Rates, Failure> {
    let mut regions = BTreeMap::new();
    for node in &deployment.gateways {
        regions.extend(procfs::udp_ports(node.pid)?.into_iter().map(|port| (port, &node.region)));
    }
    let crosses = |route: &Route| match route {
        Route::Udp { from, to } => regions.get(from).zip(regions.get(to)).is_some_and(|(from, to)| from != to),
        Route::Tcp { .. } => false,
    };

    let (begun, tcp_before) = (Instant::now(), deployment.network.crossed_bytes());
    let quic = if let Some(capture) = Capture::open(&regions.keys().copied().collect::<Vec<_>>(), &[])? {
        Some(capture.over(time).await?.iter().filter(|(route, _)| crosses(route)).map(|(_, flow)| flow.bytes).sum())
    } else {
        sleep(time).await;
        None
    };
    Ok(Rates { quic, tcp: figure(deployment.network.crossed_bytes() - tcp_before) / begun.elapsed().as_secs_f64() })
}
