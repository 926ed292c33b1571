//! Who leads each shard, and what a replica may answer without asking a quorum.
//!
//! | module | content |
//! |---|---|
//! | `elector` | campaigns and resignations as nodes come and go |
//! | `election_timers` | when a leaderless replica campaigns |
//! | `heartbeats` | probes and their answers, which carry lease grants and commit watermarks |
//! | `led_shards` | the shards that this node leads, and the ballots that it has given up |
//! | `lease_grants`, `leases` | grants between pairs of nodes; the leases of shards that rest on them |
//! | `watermarks`, `freshness` | the commit watermarks that a leader publishes; the staleness bounds that followers derive |

mod election_timers;
mod elector;
mod freshness;
mod heartbeats;
mod lease_grants;
mod leases;
mod led_shards;
mod watermarks;

pub(crate) use elector::{Elector, Sender};

use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use crate::config::HostConfig;
use election_timers::ElectionTimers;
use freshness::Freshness;
use heartbeats::PendingProbes;
use lease_grants::LeaseGrants;
use led_shards::LedShards;
use paxos::NodeId;
use placement::ShardId;
use rand_core::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use shard::{Replica, StepContext};
use std::collections::BTreeSet;
use watermarks::Watermarks;
use wire::Receipt;

#[derive(Debug)]
pub(crate) struct Leadership {
    election_timeout: Micros,
    drift_ppm: u64,
    led: LedShards,
    timers: ElectionTimers,
    grants: LeaseGrants,
    watermarks: Watermarks,
    freshness: Freshness,
    probes: PendingProbes,
}

impl Leadership {
    pub fn new(now: Mono, config: &HostConfig) -> Self {
        let mut grants =
            LeaseGrants::new(config.boot, config.lease_grant, config.clock_drift_ppm, now.plus(config.quarantine));
        if !config.leases {
            grants.disable_leases();
        }
        Self {
            election_timeout: config.election_timeout,
            drift_ppm: config.clock_drift_ppm,
            led: LedShards::new(config.me),
            timers: ElectionTimers::new(config.election_timeout, Xoshiro256PlusPlus::seed_from_u64(config.random_seed)),
            grants,
            watermarks: Watermarks::new(config.boot),
            freshness: Freshness::default(),
            probes: PendingProbes::default(),
        }
    }

    /// The shards that this node leads.
    pub fn leads(&self) -> &BTreeSet<ShardId> {
        self.led.leads()
    }

    pub fn timers(&self) -> &ElectionTimers {
        &self.timers
    }

    pub fn grants(&self) -> &LeaseGrants {
        &self.grants
    }

    pub fn freshness(&self) -> &Freshness {
        &self.freshness
    }

    /// When a handover that begins `now` is abandoned.
    pub fn handover_deadline(&self, now: Mono) -> Mono {
        now.plus(self.election_timeout)
    }

    /// Sets the pace of elections and handovers. Lease grants keep their length.
    pub fn set_timeout(&mut self, election_timeout: Micros) {
        self.election_timeout = election_timeout;
        self.timers.set_timeout(election_timeout);
    }

    /// The receipt that an eventual read of `replica` would get.
    pub fn receipt(&self, now: Mono, shard: ShardId, replica: &Replica) -> Receipt {
        let proven = |applied| self.freshness().proven(shard, applied);
        replica.freshness(&StepContext {
            lease: self.lease_until(shard, replica),
            proven: &proven,
            ..StepContext::at(now)
        })
    }

    /// Like [`Leadership::receipt`], with a bound that also holds on the receiver's clock. A subscriber subtracts the bound from its own
    /// time, so without a margin for drift the proof of a replica that is cut off would creep forward.
    pub fn pushed_receipt(&self, now: Mono, shard: ShardId, replica: &Replica) -> Receipt {
        let (fast, slow) = (1_000_000 + self.drift_ppm, 1_000_000_u64.saturating_sub(self.drift_ppm).max(1));
        let receipt = self.receipt(now, shard, replica);
        Receipt { bound_ms: receipt.bound_ms.map(|bound| bound.saturating_mul(fast).div_ceil(slow)), ..receipt }
    }

    /// The end of the lease of `replica`, if it leads and has learned all entries of former leaders.
    pub fn lease_until(&self, shard: ShardId, replica: &Replica) -> Option<Mono> {
        self.led.lease_until(shard, replica, &self.grants)
    }

    /// The reachable voters that do not count towards the lease of `replica`; none if it does not lead.
    pub fn missing_acks(&self, now: Mono, shard: ShardId, replica: &Replica, cluster: &Cluster) -> Vec<NodeId> {
        self.led.missing_acks(now, (shard, replica), cluster.detector(), &self.grants)
    }

    /// This machine's clocks have diverged, so leaders ask a quorum until they get new grants.
    pub fn distrust_clock(&mut self, now: Mono) {
        self.grants.distrust(now);
        self.watermarks.recheck_leases();
    }

    /// `node` has another disk or was rolled back, and may reuse its epochs.
    pub fn forget_grants_of(&mut self, node: NodeId) {
        self.grants.forget(node);
        self.led.forget_acks_of(node);
    }

    pub fn note_step(&mut self, shard: ShardId) {
        self.watermarks.note_step(shard);
    }

    /// The members or the leader of `shard` have changed, so a new node may need its watermark.
    pub fn note_reconfigured(&mut self, shard: ShardId) {
        self.watermarks.republish(shard);
    }

    /// Stops the election timer of `shard`, and so forgets its back-off.
    pub fn cancel_election(&mut self, shard: ShardId) {
        self.timers.cancel(shard);
    }

    /// This node has a new replica, whose watermark it has ignored so far.
    pub fn note_new_replica(&mut self) {
        self.freshness.request_all();
    }

    /// The replica of `shard` is gone.
    pub fn forget(&mut self, shard: ShardId) {
        self.timers.cancel(shard);
        self.led.forget(shard);
        self.freshness.drop(shard);
    }
}

#[cfg(test)]
impl Leadership {
    pub fn watermarks(&mut self) -> &mut Watermarks {
        &mut self.watermarks
    }
}
