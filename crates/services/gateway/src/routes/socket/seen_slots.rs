//! Tells the hub which slots a client has seen, so that its view never falls behind its own commands and reads.

use crate::live::{Hub, ViewerId};
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeMap;

pub struct SeenSlots {
    viewer: ViewerId,
    /// The slots so far, until the client first looks at land. Many programs never do, and so need not load the hub.
    withheld: Option<BTreeMap<ShardId, Slot>>,
}

impl SeenSlots {
    pub fn new(viewer: ViewerId) -> Self {
        Self { viewer, withheld: Some(BTreeMap::new()) }
    }

    pub async fn add(&mut self, hub: &Hub, shard: ShardId, slot: Slot) {
        let Some(withheld) = &mut self.withheld else { return hub.seen(self.viewer, shard, slot).await };
        let seen = withheld.entry(shard).or_default();
        *seen = slot.max(*seen);
    }

    /// Must precede every `look`.
    pub async fn report(&mut self, hub: &Hub) {
        for (shard, slot) in self.withheld.take().unwrap_or_default() {
            hub.seen(self.viewer, shard, slot).await;
        }
    }
}
