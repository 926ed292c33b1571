//! Makes the recovered shards agree with the splits and merges that the survivors have heard of, but that are lost.
//!
//! A shard map only learns, and never takes a split or a merge back. So a lost merge is repeated, and the child of a lost split counts as
//! merged again.
//!
//! A client forgets all splits and merges when it sees the jump in a configuration number, but its session may still name the child of a
//! lost split. A replica cannot tell that split from one that it has yet to apply, and would wait for it. So in a restored or recovered
//! shard the leader answers such a session's reads, after a quorum has confirmed its read index.

use super::assessment::Assessment;
use super::settlement::LossReport;
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::replay::Replay;
use placement::{MergedShards, ShardId};

pub(super) fn conform(world: &mut Replay, assessment: &Assessment, report: &mut LossReport) -> Result<(), Error> {
    // An archiver would wait for ever for a shard that only a cause names.
    let in_causes = world.shards().flat_map(|(.., state)| state.causes().iter()).map(|(shard, _)| shard);
    let absent = assessment.heard_of.iter().copied().chain(in_causes).filter(|shard| world.get(*shard).is_none());
    let mut ended: MergedShards = absent.chain(assessment.merged.shards()).collect();
    // The directory may have recorded a merge in a slot that no survivor has applied.
    let roster = world.get(FIRST_SHARD).and_then(|it| it.state.directory().roster_after(0));
    ended.extend(roster.iter().flat_map(|roster| roster.ended.shards()));
    let recovered: Vec<ShardId> = report.recovered.iter().map(|loss| loss.shard).collect();
    for pair in world.ranges().windows(2).rev() {
        let (left, right) = (pair[0].0, pair[1].0);
        if ended.has(right) && recovered.contains(&left) && recovered.contains(&right) {
            world.merge(left, right)?;
            report.recovered.retain(|loss| loss.shard != right);
        }
    }
    for (shard, (first, last)) in world.ranges().into_iter().filter(|(shard, _)| recovered.contains(shard)) {
        for child in ended.within(first..=last).filter(|child| child.begins() != Some(first)) {
            world.end(shard, child)?;
        }
    }
    Ok(())
}
