//! Runs the node's consistency audit on the gateway's threads, with the SDK client as its network.

use super::link::Link;
use crate::meters::AuditMeters;
use client::Client;
use consistency_audit::{Auditor, Environment, Finding};
use futures_util::StreamExt;
use paxos::NodeId;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use wire::audit::{AuditReport, Sample};
use wire::{AnswerBody, RequestBody};

/// The most samples that are measured at a time. In a partition each takes seconds, and further samples are dropped.
const MAX_CONCURRENT: usize = 64;

/// The auditor and its clock. The gateway feeds it, and the node reports from it.
#[derive(Debug)]
pub struct SharedAuditor {
    auditor: Auditor,
    epoch: Instant,
}

impl SharedAuditor {
    pub fn new(drift_ppm: u64) -> Self {
        Self { auditor: Auditor::new(drift_ppm), epoch: Instant::now() }
    }

    pub fn report(&self) -> AuditReport {
        self.auditor.report(self.epoch.elapsed())
    }

    pub fn forget_slots(&self) {
        self.auditor.forget_slots();
    }

    /// Measures samples until the node stops.
    pub async fn run(self: Arc<Self>, mut samples: mpsc::Receiver<Box<Sample>>, link: Link, meters: AuditMeters) {
        let Some(client) = link.client().await else { return };
        client.try_all_nodes().await;
        // The age of these samples would count as time to converge.
        while samples.try_recv().is_ok() {}
        let (auditor, network) = (&self.auditor, &Network { client, meters, epoch: self.epoch });
        futures_util::stream::poll_fn(|cx| samples.poll_recv(cx))
            .for_each_concurrent(MAX_CONCURRENT, |sample| async move { auditor.audit(network, &sample).await })
            .await;
    }
}

struct Network {
    client: Client,
    meters: AuditMeters,
    epoch: Instant,
}

impl Environment for Network {
    async fn ask(&self, node: NodeId, body: RequestBody, timeout: Duration) -> Option<AnswerBody> {
        self.client.ask_node(node, body, timeout).await.ok()
    }

    async fn sleep(&self, time: Duration) {
        tokio::time::sleep(time).await;
    }

    fn now(&self) -> Duration {
        self.epoch.elapsed()
    }

    fn observe(&self, finding: &Finding) {
        if let Finding::FalseReceipt(alarm) = finding {
            let (receipt, staleness_us) = (alarm.receipt, alarm.staleness_us);
            tracing::error!(?receipt, staleness_us, "false receipt: an answer was older than its stated bound");
        }
        self.meters.count(finding);
    }
}
