//! Establishes that the copies of a shard belong to one history. Only then does a higher slot mean newer data.
//!
//! A cluster that goes back to a copy of its disks decides its slots again, so an abandoned history may be the longer one. There are two
//! proofs of such a fork. The nodes' boots need no clock, but only archives of feature level 5 have them. Log time works with any archive.

use super::Archived;
use super::assessment::Assessment;
use crate::error::Error;
use paxos::NodeId;
use placement::SKIPPED_SLOTS;
use std::collections::BTreeMap;
use wire::backup::{Evidence, LogPosition};

/// Refuses survivors that disagree about the history of a shard without a quorum.
pub(super) fn check_survivors(assessment: &Assessment) -> Result<(), Error> {
    let mut copies = BTreeMap::<_, Vec<_>>::new();
    for (node, evidence) in &assessment.evidence {
        for (shard, position) in evidence.positions.iter().filter(|(shard, _)| !assessment.is_healthy(**shard)) {
            copies.entry(shard).or_default().push((node, *position));
        }
    }

    for (shard, copies) in copies {
        for (abandoned, longer) in &copies {
            if let Some((current, _)) = copies.iter().find(|(_, later)| has_forked(*longer, *later)) {
                return Err(Error::Refused(format!(
                    "{abandoned} and {current} have different histories of shard {shard}, and that of {current} is the later one: \
                     stop the node whose history you give up, and name it as lost"
                )));
            }
        }
    }
    Ok(())
}

/// Refuses an archive whose history the survivors have left.
pub(super) fn check_archive(assessment: &Assessment, archived: &Archived) -> Result<(), Error> {
    let has_left = |(node, evidence): &(&NodeId, &Evidence)| {
        has_run_since_rollback(assessment, **node, evidence, archived) || has_later_data(evidence, archived)
    };
    assessment.evidence.iter().find(has_left).map_or(Ok(()), |(node, _)| Err(Error::Abandoned { by: *node }))
}

/// A node that was put back alone has met no peer since, and so has decided nothing. The archive then continues its history.
fn has_run_since_rollback(assessment: &Assessment, node: NodeId, evidence: &Evidence, archived: &Archived) -> bool {
    let disk = assessment.survey.nodes().get(&node).map(|survey| survey.incarnation);
    disk.is_some_and(|disk| archived.boots.is_forgotten_by(node, disk, &evidence.boots))
        && evidence.peer_boots.iter().any(|(peer, known)| archived.boots.lacks_any(*peer, known))
}

fn has_later_data(evidence: &Evidence, archived: &Archived) -> bool {
    archived.world.shards().any(|(shard, slot, state)| {
        let archived = LogPosition { slot, time: state.log_time() };
        evidence.positions.get(&shard).is_some_and(|survivor| has_forked(archived, *survivor))
    })
}

/// Within one history, log time never goes back. An earlier recovery has begun a new history on purpose, far ahead in slots.
fn has_forked(longer: LogPosition, later: LogPosition) -> bool {
    longer.slot.0.checked_sub(later.slot.0).is_some_and(|lead| lead < SKIPPED_SLOTS) && longer.time < later.time
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(slot: u64, time: u64) -> LogPosition {
        LogPosition { slot: paxos::Slot(slot), time: world::Millis(time) }
    }

    #[test]
    fn a_longer_log_that_ends_earlier_has_forked_unless_a_recovery_has_begun_it() {
        let survivor = at(10, 500);
        let copies = [at(80, 499), at(10, 499), at(80, 500), at(9, 499), at(10 + SKIPPED_SLOTS, 499)];
        assert_eq!(copies.map(|copy| has_forked(copy, survivor)), [true, true, false, false, false]);
    }
}
