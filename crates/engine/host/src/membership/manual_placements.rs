//! The replicas and leaders that operators have placed through this node, until the controller has heard of them.

use placement::ShardId;
use primitives::{FeatureLevel, Millis};
use std::collections::BTreeMap;

/// Reports are not acknowledged, and the controller may change, so this many of them repeat a placement.
const REPETITIONS: u32 = 100;

#[derive(Debug, Default)]
pub(crate) struct ManualPlacements {
    /// When the last one was made below feature level 6, which suspends all balancing.
    last_without_pin: Millis,
    /// When each shard was placed, and how many more reports will say so.
    pins: BTreeMap<ShardId, (Millis, u32)>,
}

impl ManualPlacements {
    pub fn note(&mut self, at: Millis, shard: ShardId, cluster_level: FeatureLevel) {
        if cluster_level >= FeatureLevel::SIXTH {
            self.pins.insert(shard, (at, REPETITIONS));
        } else {
            self.last_without_pin = at;
        }
    }

    pub fn last_without_pin(&self) -> Millis {
        self.last_without_pin
    }

    /// The placements for the next report.
    pub fn report_pins(&mut self) -> BTreeMap<ShardId, Millis> {
        self.pins.retain(|_, (_, left)| {
            *left -= 1;
            *left > 0
        });
        self.pins.iter().map(|(shard, (at, _))| (*shard, *at)).collect()
    }
}
