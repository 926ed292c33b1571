//! The replicas as subscriptions read them, at the end of a turn.

use crate::replicas::Replicas;
use placement::ShardId;
use primitives::WorldSeed;
use shard::{Replica, StepContext};
use std::collections::BTreeSet;
use wire::{CheerCounts, Query, Receipt, Reply};

/// Returns the receipt that an eventual read of a replica would get.
type Freshness<'a> = &'a dyn Fn(ShardId, &Replica) -> Receipt;

pub(crate) struct Sources<'a> {
    seed: WorldSeed,
    replicas: &'a mut Replicas,
    context: &'a StepContext<'a>,
    freshness: Freshness<'a>,
    loading: BTreeSet<ShardId>,
}

impl<'a> Sources<'a> {
    pub fn new(
        seed: WorldSeed,
        replicas: &'a mut Replicas,
        context: &'a StepContext<'a>,
        freshness: Freshness<'a>,
    ) -> Self {
        Self { seed, replicas, context, freshness, loading: BTreeSet::new() }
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

    /// See [`Replica::peek`].
    pub(super) fn peek(&mut self, shard: ShardId, query: &Query) -> Option<(Reply, CheerCounts)> {
        let reply = self.replicas.get_mut(shard)?.peek(query, self.context);
        self.loading.extend(reply.is_none().then_some(shard));
        reply
    }
}
