//! Reads a node's `/readyz`, metrics and log.

use crate::{Cluster, LONG, http, until, until_contains};
use paxos::NodeId;
use std::fs;

impl Cluster {
    /// Waits until `/readyz` of `node` fails with a body that contains `text`.
    pub fn wait_unready(&self, node: NodeId, text: &str) {
        until_contains(text, || match http::get(&self.http(node), "/readyz") {
            Ok((503, body)) => body,
            other => format!("no status 503: {:?}", other.map(|(status, _)| status)),
        });
    }

    /// The value of the metric with this name and these labels.
    pub fn metric(&self, node: NodeId, series: &str) -> u64 {
        self.wait_metric(node, series, |_| true)
    }

    /// Waits until the metric with this name and these labels has a `wanted` value, and returns the value.
    pub fn wait_metric(&self, node: NodeId, series: &str, wanted: impl Fn(u64) -> bool) -> u64 {
        until(&format!("{series} of {node} is as expected"), LONG, || {
            let (_, text) = http::get(&self.http(node), "/metrics")?;
            let value = text.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.parse().ok());
            value.filter(|value| wanted(*value)).ok_or_else(|| format!("it is {value:?}"))
        })
    }

    /// Everything that `node` has logged.
    pub fn log(&self, node: NodeId) -> String {
        let files = fs::read_dir(self.home(node).join("logs")).into_iter().flatten().flatten();
        files.filter_map(|file| fs::read_to_string(file.path()).ok()).collect()
    }
}
