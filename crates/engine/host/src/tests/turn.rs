//! The effects of one turn, sorted by kind for assertions.

use crate::{Effect, Host, LogRead, Now, PartRead, StoredLevels, Write};
use paxos::{Incarnation, NodeId, Slot};
use placement::{Founding, Membership, PeerBoots, ShardId};
use shard::CheckpointDelta;
use std::collections::BTreeMap;
use wire::PeerRefusal;
use wire::peer::{Frame, PeerMessage, SnapshotPart};

#[derive(Debug, Default)]
pub(crate) struct Turn {
    pub frames: Vec<(NodeId, Frame)>,
    pub parts: Vec<(NodeId, Frame)>,
    pub write: Option<Write>,
    pub log_reads: Vec<LogRead>,
    pub truncations: Vec<(ShardId, Slot)>,
    pub checkpoints: Vec<(ShardId, CheckpointDelta)>,
    pub part_reads: Vec<PartRead>,
    pub unpinned: Vec<ShardId>,
    pub staged_parts: Vec<SnapshotPart>,
    pub memberships: Vec<(ShardId, Membership)>,
    pub incarnations: Vec<(NodeId, Incarnation)>,
    pub founding: Option<Founding>,
    pub levels: Option<StoredLevels>,
    pub boots: Option<BTreeMap<NodeId, PeerBoots>>,
    pub trusted: bool,
    pub rolled_back_by: Option<NodeId>,
    pub diverged: Vec<(ShardId, Slot, NodeId)>,
    pub refused: Vec<(NodeId, PeerRefusal)>,
    /// Whether there was any effect but messages and the log write.
    pub is_notable: bool,
}

impl Turn {
    /// Ends the turn of `host`.
    pub fn of(host: &mut Host, now: Now) -> Self {
        let mut turn = Self::default();
        for effect in host.finish_turn(now) {
            turn.is_notable |= !matches!(effect, Effect::Send(..) | Effect::Write(_) | Effect::SendAnswers);
            match effect {
                Effect::Send(to, frame) => turn.frames.push((to, frame)),
                Effect::SendPart(to, frame) => turn.parts.push((to, frame)),
                Effect::Write(write) => turn.write = Some(write),
                Effect::ReadLog(read) => turn.log_reads.push(read),
                Effect::Truncate(shard, slot) => turn.truncations.push((shard, slot)),
                Effect::Checkpoint(shard, delta) => turn.checkpoints.push((shard, delta)),
                Effect::ReadPart(read) => turn.part_reads.push(read),
                Effect::ReleaseSnapshot(shard) => turn.unpinned.push(shard),
                Effect::StagePart(part) => turn.staged_parts.push(part),
                Effect::StoreMemberships(memberships) => turn.memberships = memberships,
                Effect::StoreIncarnation(node, incarnation) => turn.incarnations.push((node, incarnation)),
                Effect::StoreFounding(founding) => turn.founding = Some(founding),
                Effect::StoreLevels(levels) => turn.levels = Some(levels),
                Effect::StoreBoots(boots) => turn.boots = Some(boots),
                Effect::TrustDisk => turn.trusted = true,
                Effect::DiscardDisk(by) => turn.rolled_back_by = Some(by),
                Effect::Diverged(shard, slot, node) => turn.diverged.push((shard, slot, node)),
                Effect::Disconnect(node, why) => turn.refused.push((node, why)),
                _ => {}
            }
        }
        turn
    }

    /// The messages in the frames, each with its receiver.
    pub fn messages(&self) -> impl Iterator<Item = (NodeId, &PeerMessage)> {
        self.frames.iter().flat_map(|(to, frame)| frame.messages.iter().map(|message| (*to, message)))
    }
}
