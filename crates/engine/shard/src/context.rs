//! What the host knows when it steps a replica: the time, the lease, proofs of freshness, and cluster-wide settings.

use crate::clock::{Micros, Mono};
use crate::game::{OutboxCheers, RuleBook};
use paxos::Slot;
use placement::ShardMap;
use primitives::{AccessList, FeatureLevel};

/// The host's input to one step.
pub struct StepContext<'a> {
    /// The time. All earlier input arrived before it.
    pub now: Mono,
    /// When all shards of the node next propose their deferred items.
    pub background_round: Mono,
    /// The end of the replica's lease, if it leads.
    pub lease: Option<Mono>,
    /// For an applied slot, the latest time such that the slot includes every write acknowledged before that time.
    pub proven: &'a dyn Fn(Slot) -> Option<Mono>,
    /// The cluster's feature level: every program that may start on its data reads this level.
    pub cluster: FeatureLevel,
    /// The latest rules that an operator has applied, if this node knows of any.
    pub rules: Option<&'a RuleBook>,
    /// The cheers in the node's outbox, unless it is empty.
    pub cheers: Option<OutboxCheers<'a>>,
    /// The node's copy of the access list.
    pub access: Option<&'a AccessList>,
    /// `None` holds the reports to the estate index back.
    pub estate_rounds: Option<EstateRounds<'a>>,
}

/// How a leader sends its reports to the estate index.
#[derive(Clone, Copy, Debug)]
pub struct EstateRounds<'a> {
    /// The time between two rounds.
    pub interval: Micros,
    /// The node's shard map, by which reports are batched.
    pub map: &'a ShardMap,
}

impl StepContext<'_> {
    /// A context without a lease or a proof.
    pub fn at(now: Mono) -> Self {
        Self {
            now,
            background_round: now.plus(Micros::from_ms(pacing::PERIOD_MS)),
            lease: None,
            proven: &|_| None,
            cluster: FeatureLevel::FIRST,
            rules: None,
            cheers: None,
            access: None,
            estate_rounds: None,
        }
    }

    /// The end of the lease, if it is valid now.
    pub(crate) fn valid_lease(&self) -> Option<Mono> {
        self.lease.filter(|&until| self.now < until)
    }
}
