//! Puts what the survivors' copies of the access list and the roster know back into a recovered first shard.
//!
//! Every node has both copies, and they may be ahead of every surviving replica of that shard. Its next change of a player or of the
//! roster would otherwise overwrite a revocation or a rotation on all nodes.

use super::assessment::Assessment;
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::later_access::{AccessMerge, Skipped};
use crate::nodes::{self, Nodes, SLOW};
use crate::replay::Replay;
use wire::{BackupAnswer, BackupAsk};

pub(super) async fn carry_over(nodes: &dyn Nodes, assessment: &Assessment, world: &mut Replay) -> Result<(), Error> {
    let rosters = assessment.evidence.values().map(|evidence| &evidence.roster);
    if let Some(newest) = rosters.max_by_key(|roster| (roster.version, roster.rules.is_some())) {
        world.get_mut(FIRST_SHARD)?.state.directory_mut().salvage(newest.clone());
    }

    let skips = Skipped::default();
    let mut merge = AccessMerge::new(world, &skips)?;
    // A copy has every record up to its version, so each survivor is asked only for what the others lack.
    let mut version = merge.version();
    for &node in assessment.evidence.keys() {
        while let BackupAnswer::Access(records) = nodes::read(nodes, node, BackupAsk::Access(version), SLOW).await?
            && let Some(last) = records.last()
        {
            version = last.seq;
            records.into_iter().try_for_each(|record| merge.merge_record(record))?;
        }
    }
    merge.finish().map(drop)
}
