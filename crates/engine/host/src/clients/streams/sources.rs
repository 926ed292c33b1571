//! The replicas as subscriptions read them, at the end of a turn.

use crate::replicas::Replicas;
use placement::ShardId;
use primitives::WorldSeed;
use shard::{Replica, StepContext};
use std::collections::{BTreeMap, BTreeSet};
use wire::stream::{Position, Topic, Update};
use wire::{CheerCounts, Query, Receipt, Reply};

/// Returns the receipt that an eventual read of a replica would get.
type Freshness<'a> = &'a dyn Fn(ShardId, &Replica) -> Receipt;

/// What a subscriber lacks of a topic. Within one turn, it determines the update.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Gap {
    pub topic: Topic,
    pub shard: ShardId,
    pub seen: Position,
    pub cells: Option<BTreeSet<u16>>,
    pub lines: (u64, u64),
}

pub(crate) struct Sources<'a> {
    seed: WorldSeed,
    replicas: &'a mut Replicas,
    context: &'a StepContext<'a>,
    freshness: Freshness<'a>,
    loading: BTreeSet<ShardId>,
    /// The updates of this turn, whose read budget bounds them. Their rows are encoded, and shared by all copies.
    updates: BTreeMap<Gap, Update>,
}

impl<'a> Sources<'a> {
    pub fn new(
        seed: WorldSeed,
        replicas: &'a mut Replicas,
        context: &'a StepContext<'a>,
        freshness: Freshness<'a>,
    ) -> Self {
        Self { seed, replicas, context, freshness, loading: BTreeSet::new(), updates: BTreeMap::new() }
    }

    /// The replicas whose effects load chunks for a subscription.
    pub fn into_loading(self) -> BTreeSet<ShardId> {
        self.loading
    }

    pub(super) fn seed(&self) -> WorldSeed {
        self.seed
    }

    pub(super) fn replicas(&self) -> &Replicas {
        self.replicas
    }

    pub(super) fn receipt(&self, shard: ShardId) -> Option<Receipt> {
        self.replicas.get(shard).map(|replica| (self.freshness)(shard, replica))
    }

    /// Calls `read`, unless this turn has the update already.
    pub(super) fn read_once(&mut self, gap: Gap, read: impl FnOnce(&mut Self) -> Option<Update>) -> Option<Update> {
        // A player's state rarely has a second subscriber, and would be copied in vain.
        if matches!(gap.topic, Topic::Player(_)) {
            return read(self);
        }
        if let Some(update) = self.updates.get(&gap) {
            return Some(update.clone());
        }

        let update = read(self)?;
        self.updates.insert(gap, update.clone());
        Some(update)
    }

    /// See [`Replica::peek`].
    pub(super) fn peek(&mut self, shard: ShardId, query: &Query) -> Option<(Reply, CheerCounts)> {
        let reply = self.replicas.get_mut(shard)?.peek(query, self.context);
        self.loading.extend(reply.is_none().then_some(shard));
        reply
    }
}
