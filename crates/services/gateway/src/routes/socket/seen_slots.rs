//! Tells the hub which slots a client has seen, so that its view never falls behind its own commands and reads.

use crate::live::{Hub, ViewerId};
use foldhash::HashMap;
use paxos::Slot;
use placement::ShardId;

pub struct SeenSlots {
    viewer: ViewerId,
    /// The slots so far, until the client first looks at land. Many programs never do, and so need not load the hub.
    withheld: Option<HashMap<ShardId, Slot>>,
}

impl SeenSlots {
    pub fn new(viewer: ViewerId) -> Self {
        Self { viewer, withheld: Some(HashMap::default()) }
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
