//! Asks another node to forward a request while its shard's leader is out of reach.
//!
//! The client names no leader: the *relay* passes the request to the one that it knows, and the receipt says who that was. The leader is
//! probed or dialled meanwhile, and gets the next request as soon as it answers.

use super::ClientProto;
use crate::parts::{Part, Target};
use crate::routes::Row;
use paxos::NodeId;
use world::FeatureLevel;

impl ClientProto {
    /// Whether `node` should forward the part to the leader, unless it leads by now.
    #[inline]
    pub(super) fn should_forward(&self, part: &Part, node: NodeId) -> bool {
        let Target::Bucket(bucket) = part.target else { return false };
        let needs_relay = || {
            let row = self.routes.row(bucket);
            // The voters in reach may know of no leader, while another node reaches it.
            let is_last_resort = !part.retries.cut_off.is_empty() && !row.voters.contains(&node);
            is_last_resort
                || row.leader.is_some_and(|leader| leader != node && self.nodes.is_out_of_reach(self.now, leader))
        };
        part.asks_leader() && part.only.is_none() && needs_relay() && self.nodes.reads(node) >= FeatureLevel::SEVENTH
    }

    /// The node that has last forwarded to the leader of `row`, if that is still out of reach.
    pub(super) fn relay_of(&self, row: &Row) -> Option<NodeId> {
        row.relay.filter(|_| row.leader.is_some_and(|leader| self.nodes.is_out_of_reach(self.now, leader)))
    }
}
