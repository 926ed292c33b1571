//! Which replicas this node has: it joins and leaves shards, and follows their splits and merges.
//!
//! | module | content |
//! |---|---|
//! | `transitions` | the durable steps of a join or a departure |
//! | `join_leave` | when a replica is created or removed |
//! | `split_merge` | child shards until they are durable, and frozen shards until they are merged |
//! | `reconfigure` | changes of members and leaders that an operator or the controller asks for |
//! | `manual_placements` | the operators' changes among those, which pin their shards |

mod join_leave;
mod manual_placements;
mod reconfigure;
mod split_merge;
pub(crate) mod transitions;

use crate::clients::Clients;
use crate::cluster::Cluster;
use crate::config::HostConfig;
use crate::disk::Disk;
use crate::effect::Effect;
use crate::error::HostError;
use crate::leadership::{Leadership, Sender};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use crate::replicas::schedule::Schedule;
use crate::routing::RoutingTable;
use crate::snapshots::Snapshots;
use manual_placements::ManualPlacements;
use paxos::{Message, NodeId, QuorumSystem, Recovered};
use placement::{ShardId, ShardInfo, ShardMap};
use primitives::WorldSeed;
use shard::game::RuleBook;
use shard::{ChildShard, Genesis, Replica, Restored};
use std::collections::{BTreeMap, BTreeSet};
use transitions::Transitions;

#[derive(Debug)]
pub(crate) struct Membership {
    /// The shard map at founding, and the rules of a shard with an empty log.
    first_map: ShardMap,
    first_rules: RuleBook,
    hash_seed: u64,
    transitions: Transitions,
    /// Shards that were split off here and are not durable yet, each with its parent.
    children: BTreeMap<ShardId, (ShardId, ChildShard)>,
    /// The last pre-vote for each child that another node has stored sooner. Without an answer, its election would wait for a time-out.
    early_pre_votes: BTreeMap<ShardId, (Sender, u64, Message)>,
    /// Shards that this node leaves once their children are durable, each with the configuration in which it leaves.
    departures: BTreeMap<ShardId, u64>,
    /// The replicas that were frozen at their last step. While there is none, no step needs to look at its neighbour.
    frozen: BTreeSet<ShardId>,
    manual: ManualPlacements,
    /// The replicas that were removed in this turn, and whether a shard began or ended in it.
    removed: Vec<Replica>,
    is_map_changed: bool,
}

/// The parts that [`Membership`] borrows. Nearly all of them keep state per replica.
pub(crate) struct Context<'a> {
    pub cluster: &'a Cluster,
    pub routing: &'a mut RoutingTable,
    pub replicas: &'a mut Replicas,
    pub schedule: &'a mut Schedule,
    pub disk: &'a mut Disk,
    pub snapshots: &'a mut Snapshots,
    pub leadership: &'a mut Leadership,
    pub clients: &'a mut Clients,
    pub outbox: &'a mut Outbox,
}

impl Membership {
    pub fn new(config: &HostConfig) -> Self {
        Self {
            first_map: config.first_map.clone(),
            first_rules: config.rules.clone(),
            hash_seed: config.random_seed,
            transitions: Transitions::new(config.departed.clone()),
            children: BTreeMap::new(),
            early_pre_votes: BTreeMap::new(),
            departures: BTreeMap::new(),
            frozen: BTreeSet::new(),
            manual: ManualPlacements::default(),
            removed: Vec::new(),
            is_map_changed: false,
        }
    }

    pub fn first_rules(&self) -> &RuleBook {
        &self.first_rules
    }

    pub fn left(&self) -> impl Iterator<Item = (ShardId, u64)> {
        self.transitions.left()
    }

    pub fn manual_placements(&mut self) -> &mut ManualPlacements {
        &mut self.manual
    }

    /// Starts the replica on node `me` of the shard `info`.
    pub fn start_replica(
        &self,
        (me, seed): (NodeId, WorldSeed),
        info: &ShardInfo,
        recovered: Recovered,
        stored: Option<Restored>,
    ) -> Result<Replica, HostError> {
        let (shard, voters) = (info.shard, info.voters.iter().copied());
        let genesis = Genesis { seed, rules: self.first_rules.clone(), buckets: (info.first, info.last) };
        let quorum = QuorumSystem::majority(voters).map_err(|source| HostError::Quorum { shard, source })?;
        Ok(Replica::new(info, me, genesis, quorum, recovered, stored).with_hash_seed(self.hash_seed))
    }

    /// Write `id` and all earlier writes are durable.
    pub fn handle_written(&mut self, id: u64) {
        self.transitions.note_written(id);
    }

    /// Adds the records of new joins to this turn's write, and emits what must be stored or dropped.
    pub fn finish_turn(&mut self, disk: &mut Disk, outbox: &mut Outbox) {
        self.transitions.write_retire_records(|shard| disk.retire(shard));
        let (memberships, removed) = (self.transitions.take(), std::mem::take(&mut self.removed));
        outbox.emit_all((!memberships.is_empty()).then_some(Effect::StoreMemberships(memberships)));
        outbox.emit_all((!removed.is_empty()).then_some(Effect::DropReplicas(removed)));
        outbox.emit_all(std::mem::take(&mut self.is_map_changed).then_some(Effect::MapChanged));
    }
}

#[cfg(test)]
impl Membership {
    pub fn transitions(&mut self) -> &mut Transitions {
        &mut self.transitions
    }

    pub fn is_departing(&self, shard: ShardId) -> bool {
        self.departures.contains_key(&shard)
    }
}

/// Removes the replica of `shard`, and what each part knows of it.
fn remove_replica(shard: ShardId, cx: &mut Context<'_>) -> Option<Replica> {
    cx.schedule.forget(shard);
    cx.leadership.forget(shard);
    cx.routing.forget(shard);
    cx.disk.forget(shard);
    cx.snapshots.forget(shard);
    cx.clients.forget(shard);
    cx.replicas.remove(shard)
}
