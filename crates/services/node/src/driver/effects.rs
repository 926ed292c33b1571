//! Carries out the effects of a turn: it sends frames and answers, and hands reads and writes to the disk's threads.

use super::{Node, audit_log, open};
use crate::clock;
use crate::error::NodeError;
use crate::log_thread::LogJob;
use crate::page_thread::PageJob;
use host::Effect;
use paxos::NodeId;
use wire::codec;
use wire::peer::Frame;
use world::FeatureLevel;

impl Node {
    /// An error ends the node. It stores the pending metadata as it stops.
    pub(super) fn carry_out(&mut self, effects: Vec<Effect>) -> Result<(), NodeError> {
        effects.into_iter().try_for_each(|effect| self.perform(effect))?;
        self.metadata.flush();
        Ok(())
    }

    fn perform(&mut self, effect: Effect) -> Result<(), NodeError> {
        match effect {
            Effect::Fail(error) => return Err(error.into()),
            Effect::DiscardDisk(by) => {
                self.metadata.pending().reset_to = Some(open::random_incarnation()?);
                return Err(NodeError::RolledBack { data: self.data.path.clone(), node: self.data.node, by });
            }
            Effect::StoreFounding(founding) => {
                let differs = founding != *self.host.founding();
                self.metadata.pending().founding = Some(founding);
                if differs {
                    return Err(NodeError::FoundingMismatch { data: self.data.path.clone() });
                }
                self.has_wrong_seed = false;
            }
            Effect::Send(node, frame) => self.send_to_peer(node, &frame),
            Effect::Truncate(shard, slot) => self.submit_log(LogJob::Release(shard, slot))?,
            Effect::Write(write) => self.submit_log(LogJob::Write(write))?,
            Effect::SendAnswers => self.send_answers(),
            Effect::Disconnect(node, why) => self.refuse_peer(node, why),
            Effect::MapChanged => self.legacy_clients.mark_outdated(self.clients.below_level(FeatureLevel::SECOND)),
            Effect::ReadLog(read) => {
                self.telemetry.log_read();
                self.submit_log(LogJob::Read(read))?;
            }
            Effect::LoadPage(shard, page) => self.submit_page(PageJob::Load(shard, page))?,
            Effect::ScanPages(shard, after) => self.submit_page(PageJob::Scan(shard, after))?,
            Effect::Checkpoint(shard, delta) => self.submit_page(PageJob::Commit(shard, delta))?,
            Effect::ReadPart(read) => self.submit_page(PageJob::ReadPart(read))?,
            Effect::SendPart(node, frame) => {
                let frame = frame.encode();
                self.telemetry.frame_sent(node, frame.len());
                match self.transport.send_bulk(node, frame) {
                    Err(transport::SendError::TooLarge { len, .. }) => log_unsendable(node, len),
                    // The node that needs the part asks again.
                    Err(error) => tracing::debug!(peer = %node, %error, "part of a checkpoint dropped"),
                    Ok(()) => {}
                }
            }
            Effect::StagePart(part) => {
                self.telemetry.snapshot_received(part.pages.iter().map(|(key, page)| key.len() + page.len()).sum());
                self.submit_page(PageJob::Stage(part))?;
            }
            Effect::ReleaseSnapshot(shard) => self.submit_page(PageJob::Unpin(shard))?,
            Effect::StoreMemberships(memberships) => self.submit_page(PageJob::Memberships(memberships))?,
            Effect::DropReplicas(replicas) => self.submit_page(PageJob::Drop(replicas))?,
            Effect::StoreIncarnation(node, incarnation) => {
                self.metadata.pending().meetings.extend([(node, incarnation)]);
            }
            Effect::StoreBoots(boots) => self.metadata.pending().boots = Some(boots),
            Effect::StoreCheers(cheers) => self.metadata.pending().cheers = Some(cheers),
            Effect::StoreAccess(records) => {
                self.gate.enforce(records.iter().copied());
                self.tap.note_access(&records);
                let pending = self.metadata.pending();
                pending.access.extend(records);
                pending.access_len = self.host.access().len();
            }
            Effect::TimersDue(bucket, time) => self.tap.timers_due(bucket, time),
            Effect::Audit(sample) => self.tap.audit(sample),
            Effect::TrustDisk => {
                tracing::info!(data = %self.data.path.display(), "this data was copied, and is the newest: no other node knows of more");
                self.data.copied = false;
                self.metadata.pending().trusted = true;
            }
            Effect::StoreLevels(levels) => self.metadata.store_levels(levels),
            Effect::StoreRoster(roster) => self.follow_roster(*roster)?,
            Effect::Diverged(shard, slot, node) => {
                tracing::error!(%shard, %slot, %node, "this replica's data differs from that node's: `icefarm admin verify --cluster` shows where");
            }
            Effect::OrderApplied(order, job) => audit_log::applied(&order, job),
            Effect::Proposed(items) => self.telemetry.proposed(items),
        }
        Ok(())
    }

    fn send_to_peer(&mut self, node: NodeId, frame: &Frame) {
        frame.encode_into(&mut self.buffer);
        self.telemetry.frame_sent(node, self.buffer.len());
        let frame = if self.buffer.len() <= codec::MAX_PEER_FRAME {
            bytes::Bytes::copy_from_slice(&self.buffer)
        } else {
            // The buffer must not keep this capacity.
            std::mem::take(&mut self.buffer).into()
        };

        let takes_oversized = || self.host.peer_level(node) >= codec::OVERSIZED_SINCE;
        if frame.len() > codec::MAX_OVERSIZED_FRAME || frame.len() > codec::MAX_PEER_FRAME && !takes_oversized() {
            log_unsendable(node, frame.len());
        } else if let Err(error) = self.transport.send(node, frame) {
            // A peer that is gone, or does not keep up, asks again when it is back.
            tracing::trace!(peer = %node, %error, "frame dropped");
        }
    }

    /// Reads the clock anew, so that answers that rest on a lease are checked as late as possible.
    fn send_answers(&mut self) {
        let now = clock::now().mono;
        for (conn, mut answers) in self.host.take_answers(now) {
            self.legacy_clients.tag_answers(conn, &mut answers);
            self.mask_settings(conn, &mut answers);
            for answer in &answers {
                self.telemetry.answered(now, conn, answer);
            }
            self.operator_changes.take_done(conn, &answers).for_each(|note| self.tap.note(note));
            self.answer_all(conn, &answers);
            self.host.reuse_answers(answers);
        }
    }
}

fn log_unsendable(peer: NodeId, bytes: usize) {
    let version = codec::OVERSIZED_SINCE.first_version();
    tracing::error!(%peer, bytes, "a message is too large: a peer takes 16 MiB, and from version {version} on 256 MiB");
}
