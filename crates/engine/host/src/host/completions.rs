//! Takes the results of the disk's reads and writes, which [`Effect`](crate::Effect)s asked for.

use super::Host;
use crate::clock::{Mono, Now};
use crate::effect::{LogRead, PartRead, Reader, StoredLevels};
use crate::snapshots::PartReply;
use bytes::Bytes;
use paxos::{Incarnation, NodeId, Slot, Value};
use placement::{Membership, PeerBoots, ShardId};
use primitives::FeatureLevel;
use shard::Restored;
use shard::game::LazyPage;
use shard::game::PageError;
use std::collections::BTreeMap;
use wire::backup::{BATCH_BYTES, ShardData};
use wire::fragments::MAX_WHOLE_PART;
use wire::peer::{PeerMessage, SnapshotPart};
use wire::{BackupAnswer, codec};

/// A batch may be almost full when its last result is added.
const MAX_BATCHED_PART: usize = MAX_WHOLE_PART - BATCH_BYTES;

impl Host {
    /// Write `id` and all earlier writes are durable.
    pub fn handle_written(&mut self, id: u64) {
        self.disk.handle_written(id, &mut self.replicas, &mut self.outbox);
        self.membership.handle_written(id);
        if !self.disk.writes().is_behind() {
            self.replicas.wake(self.schedule.take_stalled());
        }
    }

    /// The node's log is durable up to this position.
    pub fn handle_log_reached(&mut self, reached: u64) {
        self.cluster.handle_log_reached(reached);
    }

    /// The result of a [`LogRead`].
    pub fn handle_log_read(
        &mut self,
        now: Now,
        LogRead { shard, to, after, through }: LogRead,
        mut values: Vec<Value>,
    ) {
        values.truncate(usize::try_from(through.0.saturating_sub(after.0)).unwrap_or(usize::MAX));
        match to {
            Reader::Peer(node) => {
                if let Some(replica) = self.replicas.touch(shard) {
                    replica.handle_log_read(node, after, through, values);
                }
            }
            Reader::Client(origin) => self.clients.answer(origin, BackupAnswer::Log(values).into()),
            Reader::Batch(origin) => {
                self.batch_reads.complete(origin, shard, ShardData::Log(values));
                self.advance_batch(now.mono, origin);
            }
        }
    }

    /// A page that was requested; `None` if the store has none.
    pub fn handle_page(&mut self, shard: ShardId, wanted: LazyPage, page: Option<&[u8]>) -> Result<(), PageError> {
        self.disk.handle_loaded();
        self.replicas.touch(shard).map_or(Ok(()), |replica| replica.handle_page(wanted, page))
    }

    /// The pages of an [`Effect::ScanPages`](crate::Effect::ScanPages); `None` if the store cannot list them yet.
    pub fn handle_scanned(&mut self, now: Now, pages: Option<&[(Bytes, Bytes)]>) {
        let (sweeper, cx, _) = self.sweeper(now);
        sweeper.step(cx, pages);
    }

    /// A checkpoint is durable.
    pub fn handle_checkpointed(&mut self, shard: ShardId, slot: Slot) {
        self.disk.handle_checkpointed(shard);
        if let Some(replica) = self.replicas.touch(shard) {
            replica.handle_checkpointed(slot);
        }
    }

    /// The split of the child `shard` is durable. The child `begins` on this disk unless the disk already had a record of it.
    pub fn handle_split(&mut self, shard: ShardId, begins: bool) {
        let (membership, mut cx) = self.membership();
        membership.handle_split(shard, begins, &mut cx);
    }

    /// The merge of `shard` into its left neighbour is durable.
    pub fn handle_merged(&mut self, shard: ShardId) {
        self.disk.handle_merged(shard);
    }

    /// The result of a [`PartRead`]; `None` if the store does not hold that snapshot.
    pub fn handle_part_read(&mut self, now: Now, read: &PartRead, found: Option<SnapshotPart>) {
        let takes_fragments = match read.to {
            Reader::Peer(node) => {
                self.cluster.upgrade().reads(node).min(self.cluster.upgrade().own_reads()) >= FeatureLevel::SIXTH
            }
            // An older client is told that it needs a later version: the part would not fit into a frame either.
            Reader::Client(_) => true,
            Reader::Batch(_) => false,
        };
        let reply = self.snapshots.finish_read(now.mono, read, found, takes_fragments);
        self.reply_with_part(now.mono, read, reply);
    }

    pub(super) fn reply_with_part(&mut self, now: Mono, read: &PartRead, reply: PartReply) {
        match read.to {
            Reader::Peer(node) => match reply {
                PartReply::Whole(part) => self.snapshots.send_part(node, PeerMessage::Part(Box::new(part))),
                PartReply::Fragment(fragment) => {
                    self.snapshots.send_part(node, PeerMessage::Fragment(Box::new(fragment)));
                }
                PartReply::Missing => {
                    self.outbox.send(node, PeerMessage::NoPart { shard: read.shard, slot: read.slot });
                }
            },
            Reader::Client(origin) => {
                let answer = match reply {
                    PartReply::Whole(part) => BackupAnswer::Part(Some(part)),
                    PartReply::Fragment(fragment) => BackupAnswer::Fragment(fragment),
                    PartReply::Missing => BackupAnswer::Part(None),
                };
                self.clients.answer(origin, answer.into());
            }
            Reader::Batch(origin) => {
                let data = match reply {
                    PartReply::Whole(part) if part.last && codec::encoded_len(&part) <= MAX_BATCHED_PART => {
                        ShardData::Checkpoint(part)
                    }
                    PartReply::Whole(_) | PartReply::Fragment(_) => ShardData::TooLarge,
                    PartReply::Missing => ShardData::Missing,
                };
                self.batch_reads.complete(origin, read.shard, data);
                self.advance_batch(now, origin);
            }
        }
    }

    /// A part of a snapshot is stored. If it does not fit the earlier parts, the transfer starts over.
    pub fn handle_staged(&mut self, shard: ShardId, fits: bool) {
        match self.installer.handle_stored(shard, fits, &mut self.replicas) {
            Some((origin, answer)) => self.clients.answer(origin, answer),
            None => self.snapshots.handle_staged(shard, fits, &mut self.replicas),
        }
    }

    /// A whole snapshot is durably in place, with this state; `None` if the store refused it as too old.
    pub fn handle_installed(&mut self, shard: ShardId, restored: Option<Restored>) {
        if let Some((origin, answer)) = self.installer.handle_stored(shard, restored.is_some(), &mut self.replicas) {
            // The shard has had no quorum for long, and now has one. Its next step starts a new timer.
            self.leadership.cancel_election(shard);
            self.clients.answer(origin, answer);
        }
        self.snapshots.handle_installed(shard, restored, &mut self.replicas);
    }

    /// These joins and departures are durable.
    pub fn handle_memberships_stored(&mut self, memberships: &[(ShardId, Membership)]) {
        let (membership, mut cx) = self.membership();
        membership.handle_stored(memberships, &mut cx);
    }

    /// The first incarnation of `node` is durable. This node's own incarnation marks it as founded.
    pub fn handle_met(&mut self, node: NodeId, incarnation: Incarnation) {
        self.cluster.handle_incarnation_stored(node, incarnation, &mut self.outbox);
        if node == self.cluster.me() {
            self.replicas.wake_all();
        }
    }

    /// These boots of the peers are durable.
    pub fn handle_boots_stored(&mut self, boots: &BTreeMap<NodeId, PeerBoots>) {
        self.cluster.handle_boots_stored(boots);
    }

    /// These feature levels are durable.
    pub fn handle_levels_stored(&mut self, levels: StoredLevels) {
        self.cluster.handle_levels_stored(levels);
        self.wake_outdated_leaders();
    }

    /// The disk is full, or no longer is. A node with a full disk leads no shard and drops messages that would cause a write, but it
    /// still serves reads and reports its state.
    pub fn handle_disk_full(&mut self, now: Now, full: bool) {
        self.disk.set_full(full);
        if full {
            return self.step_down(now);
        }
        for shard in self.replicas.ids() {
            self.elector(now.mono).reset_backoff(shard);
        }
    }

    /// The slots of `shard` up to `through` keep an old log segment from being freed, so the shard is checkpointed. If it already is and
    /// the log is `pressed` for space, it is truncated anyway, and a peer or an archiver that lacks those slots must fetch
    /// a snapshot.
    pub fn handle_laggard(&mut self, shard: ShardId, through: Slot, pressed: bool) {
        if self.replicas.get(shard).is_some_and(|replica| replica.checkpointed() < through) {
            self.disk.request_checkpoints([shard]);
        } else if pressed {
            match self.replicas.touch(shard) {
                Some(replica) => replica.release(true, None),
                None => self.disk.drop_merged_log(shard),
            }
        }
    }

    /// Checkpoints every shard that has changed, so that the start after a clean stop is short.
    pub fn checkpoint_all(&mut self) {
        self.disk.request_checkpoints(self.replicas.ids());
    }
}
