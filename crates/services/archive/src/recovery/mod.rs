//! Recovery without a majority: lost nodes are removed for good, and each shard that has lost its quorum begins a new history.
//!
//! 1. The survivors fence the lost nodes, and the leases that may rest on survivors expire.
//! 2. The whole world is loaded into a scratch store. A shard without a quorum gets the values that a survivor or the archive knows to be
//!    chosen, and then those of the highest ballot.
//! 3. These shards are reconciled with the others, which keep running and are never changed.
//! 4. Each is installed on a survivor, far ahead in slots and configurations. Then the directory removes the lost nodes.
//!
//! A recovery that was interrupted can be repeated: the shards that it has installed then count as healthy.
//!
//! | module | content |
//! |---|---|
//! | `assessment` | which shards have lost their quorum, and whether a recovery is safe |
//! | `ancestry` | whether the survivors and the archive share one history |
//! | `salvage` | loading the world from the survivors and the archive |
//! | `revocations` | the bans, revocations and rotations that only the survivors' copies have |
//! | `evidence` | the records of errands, read within bounded memory |
//! | `settlement` | reconciling the shards, and the report on what may be lost |
//! | `lost_errands` | purchases and changes whose field's part is lost |
//! | `lost_ranges` | splits and merges that are lost, although survivors know of them |
//! | `install` | fencing, installing and expelling |

mod ancestry;
mod assessment;
mod evidence;
mod install;
mod lost_errands;
mod lost_ranges;
mod revocations;
mod salvage;
mod settlement;

pub use settlement::{Concern, LossReport, ShardLoss, settle_partial};

use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::layout::{Point, Source};
use crate::lineage::ClusterBoots;
use crate::nodes::Nodes;
use crate::replay::Replay;
use crate::restore::restore_with_boots;
use crate::store::Store;
use crate::survey::{self, ClusterSurvey};
use assessment::Assessment;
use paxos::NodeId;
use placement::{ClusterId, ClusterPolicy, ShardId};
use std::collections::BTreeSet;
use wire::Roster;
use wire::backup::Retention;

/// The longest hold that a node grants. It is released when the logs have been read.
const HOLD_MS: u64 = 3_600_000;

/// A step of a recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// The survivors refuse the lost nodes, and all leases have expired.
    Fenced,
    /// The world is loaded and reconciled.
    Reconciled,
    /// This shard is installed on this node.
    Installed(ShardId, NodeId),
    /// The directory has removed the lost nodes.
    Expelled,
}

/// The world of an archive, as of its last round.
#[derive(Debug)]
pub struct Archived {
    source: Source,
    world: Replay,
    boots: ClusterBoots,
}

impl Archived {
    /// Replays the archive of `source` up to `point`, into the empty `world`.
    pub async fn load(store: &dyn Store, source: Source, point: &Point, mut world: Replay) -> Result<Self, Error> {
        let boots = restore_with_boots(store, point, &mut world).await?;
        Ok(Self { source, world, boots })
    }
}

/// The survivors' copies of the roster. They say where the nodes are, although the directory may have no quorum.
pub async fn rosters(nodes: &dyn Nodes) -> Result<Vec<Roster>, Error> {
    let evidence = assessment::gather_evidence(nodes, &ClusterSurvey::take(nodes, None).await?).await?;
    Ok(evidence.into_values().map(|evidence| evidence.roster).collect())
}

/// The recovery of one cluster.
pub struct Recovery<'a> {
    /// The cluster's nodes.
    pub nodes: &'a dyn Nodes,
    /// The cluster's id.
    pub cluster: ClusterId,
    /// The nodes that are lost for good.
    pub lost: BTreeSet<NodeId>,
    /// A random number, which identifies the hold on the survivors' logs.
    pub id: u64,
    /// A change of the policy, which applies only if the directory is recovered too.
    pub policy: Option<ClusterPolicy>,
}

impl Recovery<'_> {
    /// Reports what a recovery would do, and changes nothing. `scratch` is empty.
    pub async fn plan(&self, archived: Option<&mut Archived>, mut scratch: Replay) -> Result<LossReport, Error> {
        let assessment = Assessment::take_when_applied(self, archived.as_deref()).await?;
        let report = self.prepare(&assessment, archived, &mut scratch).await?;
        install::choose_voters(&assessment, &scratch, &report)?;
        Ok(report)
    }

    /// Recovers the cluster. `scratch` is empty.
    pub async fn run(
        &self,
        mut archived: Option<&mut Archived>,
        mut scratch: Replay,
        progress: &dyn Fn(Step),
    ) -> Result<LossReport, Error> {
        install::fence(self.nodes, &Assessment::take(self, archived.as_deref()).await?, &self.lost).await?;
        progress(Step::Fenced);
        let assessment = Assessment::take_when_applied(self, archived.as_deref()).await?;
        let report = self.prepare(&assessment, archived.as_deref_mut(), &mut scratch).await?;

        // Installing a shard that is running would undo what it has acknowledged since it was loaded.
        let latest = Assessment::take(self, archived.as_deref()).await?;
        if let Some(ShardLoss { shard, .. }) = report.recovered.iter().find(|loss| latest.is_healthy(loss.shard)) {
            return Err(Error::Unavailable(format!(
                "shard {shard} has gained a quorum meanwhile: repeat the recovery"
            )));
        }

        progress(Step::Reconciled);
        install::install_all(self.nodes, &assessment, &mut scratch, &report, progress).await?;
        install::expel(self.nodes, assessment.source.world, &self.lost, scratch.ended()).await?;
        progress(Step::Expelled);
        Ok(report)
    }

    async fn prepare(
        &self,
        assessment: &Assessment,
        archived: Option<&mut Archived>,
        world: &mut Replay,
    ) -> Result<LossReport, Error> {
        let hold = |keep_ms| Retention {
            archiver: self.id,
            archived: Vec::new(),
            replaces: true,
            keep_ms,
            point_age_ms: None,
        };
        survey::retain(self.nodes, hold(HOLD_MS)).await;
        let report = self.load_and_settle(assessment, archived, world).await;
        survey::retain(self.nodes, hold(0)).await;
        report
    }

    async fn load_and_settle(
        &self,
        assessment: &Assessment,
        archived: Option<&mut Archived>,
        world: &mut Replay,
    ) -> Result<LossReport, Error> {
        let salvaged = salvage::load(self.nodes, assessment, archived, world).await?;
        if salvaged.contains_key(&FIRST_SHARD) {
            revocations::carry_over(self.nodes, assessment, world).await?;
            self.policy.clone().map(|policy| world.apply_policy(policy)).transpose()?;
        }

        let mut report = settlement::settle(world, assessment, &salvaged)?;
        lost_errands::find(self.nodes, assessment, world, &mut report).await?;
        lost_ranges::conform(world, assessment, &mut report)?;
        Ok(report)
    }
}
