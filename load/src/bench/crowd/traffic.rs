//! Counts the packets between the servers, and the syncs of their logs.

use crate::bench::meter::Meter;
use crate::bench::packets::{Capture, Route};
use client::Client;
use generator::Failure;
use generator::cluster::Resources;
use generator::common::stats::figure;
use harness::procfs;
use serde::Serialize;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Debug, Default, Serialize)]
pub struct Traffic {
    /// `None` without `CAP_NET_RAW`.
    pub packets_per_s: Option<f64>,
    pub syncs_per_s: f64,
}

/// The servers' UDP ports, each with its process.
pub struct Ports(BTreeMap<u16, u32>);

impl Ports {
    /// This reads all file descriptors of the servers, so it is called before the players arrive.
    pub fn of(meter: &Meter) -> Result<Self, Failure> {
        let mut owners = BTreeMap::new();
        for &pid in meter.servers.iter().chain(&meter.gateways).chain(&meter.service) {
            owners.extend(procfs::udp_ports(pid)?.into_iter().map(|port| (port, pid)));
        }
        Ok(Self(owners))
    }

    /// Counts from now on for this long.
    pub async fn traffic(&self, client: &Client, time: Duration) -> Result<Traffic, Failure> {
        let begun = Instant::now();
        let before = Resources::of(client).await?.syncs;
        let packets_per_s = self.packets(time).await?;
        let syncs = Resources::of(client).await?.syncs.saturating_sub(before);
        Ok(Traffic { packets_per_s, syncs_per_s: figure(syncs) / begun.elapsed().as_secs_f64() })
    }

    /// The packets between the servers in a second; `None` without `CAP_NET_RAW`.
    pub async fn packets(&self, time: Duration) -> Result<Option<f64>, Failure> {
        let ports: Vec<u16> = self.0.keys().copied().collect();
        let Some(capture) = Capture::open(&ports, &[])? else {
            sleep(time).await;
            return Ok(None);
        };

        let mut flows = capture.over(time).await?;
        flows.retain(|route, _| {
            let Route::Udp { from, to } = route else { return false };
            self.0.get(from).zip(self.0.get(to)).is_some_and(|(sender, receiver)| sender != receiver)
        });
        Ok(Some(flows.values().map(|flow| flow.packets).sum()))
    }
}
