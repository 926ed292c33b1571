//! Rehearses a change of the cluster: the real controller runs on a model that is built from a snapshot, until it has nothing left to do.
//!
//! In the model every step takes effect at once, and load is spread evenly over a shard's buckets unless a hot spot is known. So a
//! rehearsal says what would happen and how much would move, but not how long that would take.
//!
//! | module | content |
//! |---|---|
//! | `model` | nodes and shards that report to a controller and follow its actions |
//! | `claims` | the network time of a claim from each region |

mod claims;
pub(super) mod model;

pub use claims::ClaimTimes;

use model::Model;
use paxos::NodeId;
use placement::{ClusterPolicy, Impairments, Location, ShardId};
use primitives::Bucket;
use std::collections::{BTreeMap, BTreeSet};
use wire::{ClusterSnapshot, Unmet};

/// What to rehearse, in this order.
#[derive(Clone, Debug, Default)]
pub struct Scenario {
    /// The nodes that join.
    pub add: BTreeMap<NodeId, Location>,
    /// The policy that is applied.
    pub policy: Option<ClusterPolicy>,
    /// The nodes that are lost for good, once the cluster has settled.
    pub lose: BTreeSet<NodeId>,
    /// The cut links and void votes of now, which are assumed to last.
    pub impairments: Impairments,
}

/// What a [`Scenario`] would lead to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rehearsal {
    /// The shards that would have no quorum.
    pub stopped: Vec<StoppedShard>,
    /// Whether the directory's shard is one of them. Nothing is repaired then.
    pub directory_stops: bool,
    /// How many shards would lose their leader, and elect another.
    pub failovers: u32,
    /// What the controller would do.
    pub work: Work,
    /// The shards that would serve, but with a voter that is down.
    pub degraded: Vec<ShardId>,
    /// The shards that would not meet the policy.
    pub unmet: Unmet,
    /// What claims take now.
    pub claims_now: ClaimTimes,
    /// What they would take until the lost replicas are replaced; `None` without a loss.
    pub claims_meanwhile: Option<ClaimTimes>,
    /// What they would take in the end.
    pub claims_then: ClaimTimes,
    /// How many buckets have no leader now. The rehearsal leaves their shards out.
    pub unseen_buckets: u32,
    /// Whether the controller came to rest. If not, the figures are those of an unfinished change.
    pub is_settled: bool,
}

/// A shard without a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoppedShard {
    /// The shard.
    pub shard: ShardId,
    /// Its owned fields.
    pub fields: u64,
    /// Whether a voter or a standby survives, from which it can be recovered.
    pub has_copy: bool,
}

/// The changes that a controller has made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// The replicas that were copied to another node.
    pub copies: u64,
    /// Their owned fields, by the node that received them.
    pub fields: BTreeMap<NodeId, u64>,
    /// How many of those fields were sent to another region.
    pub fields_between_regions: u64,
    /// The leaderships that were handed over.
    pub handovers: u64,
    /// The shards that were split.
    pub splits: u64,
}

/// Rehearses `scenario`, and reports the work so far to `progress`. Fails if the cluster would refuse the policy.
pub fn rehearse(
    snapshot: ClusterSnapshot,
    scenario: &Scenario,
    progress: &mut dyn FnMut(&Work),
) -> Result<Rehearsal, String> {
    let unseen_buckets = Bucket::outside(snapshot.shards.iter().map(|view| (view.buckets.0.0, view.buckets.1.0)));
    let mut policy = snapshot.policy.clone();
    let mut model = Model::new(snapshot, scenario.impairments.clone());
    let claims_now = ClaimTimes::of(&model);

    model.add_nodes(&scenario.add);
    if let Some(next) = &scenario.policy {
        model.admit(next)?;
        policy = policy.updated(next.clone());
    }
    let is_changed = !scenario.add.is_empty() || scenario.policy.is_some();
    let mut is_settled = !is_changed || model.settle(&policy, progress);

    let (mut failovers, mut claims_meanwhile) = (0, None);
    if !scenario.lose.is_empty() {
        failovers = model.lose(&scenario.lose);
        is_settled &= model.settle(&ClusterPolicy { replace_after_s: Some(0), ..policy.clone() }, progress);
        claims_meanwhile = Some(ClaimTimes::of(&model));
        is_settled &= model.settle(&policy, progress);
    }

    Ok(Rehearsal {
        stopped: model.stopped(),
        directory_stops: !model.has_controller(),
        failovers,
        degraded: model.degraded(),
        unmet: model.unmet(),
        claims_now,
        claims_meanwhile,
        claims_then: ClaimTimes::of(&model),
        unseen_buckets,
        is_settled,
        work: model.into_work(),
    })
}
