//! Tells the hub which slots a client has seen, so that its view never falls behind its own commands and reads.

use live_views::{Hub, ViewerId};
use paxos::Slot;
use placement::ShardId;

const MIN_ROOM: usize = 16;

pub struct SeenSlots {
    viewer: ViewerId,
    /// The slots so far, until the client first looks at land. Many programs never do, and so need not load the hub.
    withheld: Option<Vec<(ShardId, Slot)>>,
}

impl SeenSlots {
    pub fn new(viewer: ViewerId) -> Self {
        Self { viewer, withheld: Some(Vec::new()) }
    }

    pub async fn add(&mut self, hub: &Hub, shard: ShardId, slot: Slot) {
        let Some(withheld) = &mut self.withheld else { return hub.seen(self.viewer, shard, slot).await };
        // Appending is cheaper than a lookup. A full list drops all but the highest slot of each shard.
        if withheld.len() == withheld.capacity() {
            withheld.sort_unstable_by(|one, other| other.cmp(one));
            withheld.dedup_by_key(|(shard, _)| *shard);
            withheld.reserve(withheld.len().max(MIN_ROOM));
        }
        withheld.push((shard, slot));
    }

    /// Must precede every `look`.
    pub async fn report(&mut self, hub: &Hub) {
        for (shard, slot) in self.withheld.take().unwrap_or_default() {
            hub.seen(self.viewer, shard, slot).await;
        }
    }
}
