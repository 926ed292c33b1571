//! The metrics that say whether the shards are served, whether the policy is met, and whether nodes are refused.

use super::float;
use host::NodeStatus;
use metrics::{Counter, Gauge, counter, describe_counter, describe_gauge, gauge};
use wire::{PeerRefusal, Unmet};

/// The health gauges, and the counters of refused peers.
pub(super) struct Health {
    unserved: Gauge,
    /// In the order of [`host::NodeStatus::unmet`].
    unmet: [Gauge; 4],
    /// In the order of [`host::NodeStatus::files_differ`].
    files_differ: [Gauge; 2],
    refused: [(PeerRefusal, Counter); 3],
}

impl Health {
    /// Registers the metrics with the current recorder.
    pub fn new() -> Self {
        describe_gauge!("icefarm_shards_unserved", "Shards of the world in which a write would not be chosen now");
        describe_gauge!(
            "icefarm_shards_policy_unmet",
            "Shards that do not meet the policy; only the directory's leader counts them"
        );
        describe_gauge!(
            "icefarm_policy_file_differs",
            "1: this file has another policy here than on most nodes; 0: it has not"
        );
        describe_counter!("icefarm_peers_refused_total", "Connections of other nodes that were refused, by reason");
        let refusals = [PeerRefusal::OtherWorld, PeerRefusal::NumberTaken, PeerRefusal::Stray];
        Self {
            unserved: gauge!("icefarm_shards_unserved"),
            unmet: Unmet::default()
                .by_requirement()
                .map(|(what, _)| gauge!("icefarm_shards_policy_unmet", "requirement" => what)),
            files_differ: ["world.toml", "live.toml"].map(|file| gauge!("icefarm_policy_file_differs", "file" => file)),
            refused: refusals.map(|why| (why, counter!("icefarm_peers_refused_total", "reason" => why.word()))),
        }
    }

    pub fn set(&self, status: &NodeStatus) {
        self.unserved.set(float(status.unserved as u64));
        for (gauge, shards) in self.unmet.iter().zip(status.unmet) {
            gauge.set(float(shards as u64));
        }
        for (gauge, differs) in self.files_differ.iter().zip(status.files_differ) {
            gauge.set(f64::from(u8::from(differs)));
        }
    }

    pub fn peer_refused(&self, why: PeerRefusal) {
        self.refused.iter().filter(|(reason, _)| *reason == why).for_each(|(_, counter)| counter.increment(1));
    }
}
