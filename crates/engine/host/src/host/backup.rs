//! Answers the requests of archivers, and carries out the steps of a recovery without a majority.

use super::Host;
use crate::access::MAX_RECORDS;
use crate::batch_reads::BatchStep;
use crate::clock::Mono;
use crate::controller::led_directory;
use crate::disk::RecoveredRetention;
use crate::effect::{Effect, LogRead, PartRead, Reader};
use crate::installer::BUSY;
use paxos::{Accepted, NodeId, Slot};
use placement::ShardId;
use primitives::FeatureLevel;
use shard::{Origin, Replica};
use wire::backup::{Evidence, Fragment, LogPosition, ReplicaSurvey, ShardData, ShardMembers, ShardRead, Survey};
use wire::{AnswerBody, BackupAnswer, BackupAsk, Order, RecoveryAsk, Refusal};

/// About how many bytes of accepted values one answer holds.
const MAX_ACCEPTED_BYTES: usize = 1 << 20;

impl Host {
    /// Retains the log that the expected services may need. Call it before the first turn, because holds are not durable.
    pub fn resume_retention(&mut self, now: Mono, recovered: RecoveredRetention) {
        self.disk.resume_retention(now, recovered);
    }

    /// Returns the answer, unless it waits for the disk.
    pub(super) fn handle_backup(&mut self, now: Mono, origin: Origin, ask: BackupAsk) -> Option<AnswerBody> {
        let to = Reader::Client(origin);
        Some(match ask {
            BackupAsk::Survey => BackupAnswer::Survey(self.survey(now)).into(),
            BackupAsk::Retain(retention) => {
                self.disk.update_retention(now, retention, &mut self.replicas);
                AnswerBody::Changed
            }
            BackupAsk::Checkpoint => {
                self.checkpoint_all();
                AnswerBody::Changed
            }
            BackupAsk::Log { shard, after, through } => return self.read_log(LogRead { shard, to, after, through }),
            BackupAsk::Part { shard, resume, at_least, offset } => {
                let (slot, after) = resume.unzip();
                let after = after.filter(|key| !key.is_empty());
                let read = PartRead { shard, to, slot, after, offset: offset.unwrap_or(0) };
                if let Some(fragment) = self.snapshots.next_fragment(now, &read) {
                    return Some(BackupAnswer::Fragment(fragment).into());
                }
                return self.read_part(now, read, at_least);
            }
            BackupAsk::Batch(reads) => {
                self.batch_reads.begin(origin, reads);
                self.advance_batch(now, origin);
                return None;
            }
            BackupAsk::Boots => BackupAnswer::Boots(self.cluster.rollback().history().boots().to_vec()).into(),
            BackupAsk::Hold(archiver) => {
                BackupAnswer::Hold(self.disk.retention().held_until(archiver).map(|until| until.0)).into()
            }
            BackupAsk::Evidence => BackupAnswer::Evidence(Box::new(self.evidence())).into(),
            BackupAsk::Access(after) => {
                BackupAnswer::Access(self.access().after(after).take(MAX_RECORDS).collect()).into()
            }
            BackupAsk::Members => self.shard_members().into(),
            BackupAsk::Accepted { shard, after } => BackupAnswer::Accepted(self.accepted(shard, after)).into(),
        })
    }

    /// Begins the reads that the batch has room for, or answers it.
    pub(super) fn advance_batch(&mut self, now: Mono, origin: Origin) {
        let to = Reader::Batch(origin);
        while let Some(step) = self.batch_reads.next_step(origin) {
            let read = match step {
                BatchStep::Read(read) => read,
                BatchStep::Answer(results) => return self.clients.answer(origin, BackupAnswer::Batch(results).into()),
            };

            let refusal = match read {
                ShardRead::Log(shard, after, through) => self.read_log(LogRead { shard, to, after, through }),
                ShardRead::Checkpoint(shard, at_least) => {
                    self.read_part(now, PartRead { shard, to, slot: None, after: None, offset: 0 }, at_least)
                }
            };
            if refusal.is_some() {
                self.batch_reads.complete(origin, read.shard(), ShardData::Missing);
            }
        }
    }

    /// Begins the read, or returns the answer if there is nothing to read.
    fn read_log(&mut self, read: LogRead) -> Option<AnswerBody> {
        let LogRead { shard, after, through, .. } = read;
        let held =
            self.chosen_in_log(shard).filter(|(first, last)| first.prev() <= after && after < through.min(*last));
        let Some((_, last)) = held else { return Some(BackupAnswer::Log(Vec::new()).into()) };

        self.outbox.emit(Effect::ReadLog(LogRead { through: through.min(last), ..read }));
        None
    }

    /// Begins the read, or returns the answer that refuses it.
    fn read_part(&mut self, now: Mono, read: PartRead, at_least: Slot) -> Option<AnswerBody> {
        match self.replicas.get(read.shard).map(Replica::checkpointed) {
            Some(applied) if applied < at_least => {
                self.disk.request_checkpoints([read.shard]);
                Some(AnswerBody::Refused(Refusal::Behind { applied }))
            }
            Some(_) if self.snapshots.is_busy(now, &read) => Some(AnswerBody::Refused(BUSY)),
            Some(_) if self.snapshots.serve(now, read) => None,
            Some(_) | None => Some(BackupAnswer::Part(None).into()),
        }
    }

    /// Returns the answer, unless it waits for the disk or for the directory.
    pub(super) fn handle_recovery(&mut self, now: Mono, origin: Origin, ask: RecoveryAsk) -> Option<AnswerBody> {
        let is_done = if self.cluster_level() < FeatureLevel::THIRD {
            Err(Refusal::CannotChange { reason: "a recovery needs a cluster at feature level 3".to_owned() })
        } else {
            match ask {
                RecoveryAsk::Fence(nodes) => self.fence(now, &nodes).map(|()| true),
                RecoveryAsk::Install(fragment) => self.install(now, origin, &fragment),
                RecoveryAsk::Expel(nodes, ended) => self.expel(origin, Order::Expel(nodes, ended)).map(|()| false),
            }
        };
        is_done
            .map_or_else(|refusal| Some(AnswerBody::Refused(refusal)), |is_done| is_done.then_some(AnswerBody::Changed))
    }

    fn survey(&self, now: Mono) -> Survey {
        let replica = |(shard, replica): (ShardId, &Replica)| ReplicaSurvey {
            shard,
            buckets: replica.buckets(),
            first: replica.paxos().first(),
            checkpointed: replica.checkpointed(),
            applied: replica.applied(),
            chosen: replica.paxos().chosen(),
            leads: replica.paxos().is_leader(),
        };
        let cluster = &self.cluster;
        Survey {
            world: cluster.vetting().world(),
            seed: cluster.founding().seed,
            founding_shards: cluster.founding().shards,
            level: self.cluster_level(),
            is_rising: cluster.upgrade().is_near(FeatureLevel::THIRD),
            incarnation: cluster.incarnations().own(),
            peers: cluster.peers().iter().map(|&peer| (peer, cluster.is_reachable(now, peer))).collect(),
            removed: cluster.roster().removed.iter().copied().collect(),
            lease_ms: self.leadership.grants().longest(now).ceil_ms(),
            replicas: self.replicas.iter().map(replica).collect(),
            merged: self.disk.retention().merged().collect(),
        }
    }

    fn evidence(&self) -> Evidence {
        let position = |replica: &Replica| LogPosition { slot: replica.applied(), time: replica.state().log_time() };
        Evidence {
            roster: self.cluster.roster().clone(),
            boots: self.cluster.rollback().history().boots().to_vec(),
            peer_boots: self.peer_boots().clone(),
            positions: self.replicas.iter().map(|(shard, replica)| (shard, position(replica))).collect(),
        }
    }

    /// The first and the last slot of `shard` that the log has and that are known to be chosen.
    fn chosen_in_log(&self, shard: ShardId) -> Option<(Slot, Slot)> {
        let merged =
            || self.disk.retention().merged().find_map(|(of, first, last)| (of == shard).then_some((first, last)));
        self.replicas.get(shard).map(|replica| (replica.paxos().first(), replica.paxos().chosen())).or_else(merged)
    }

    fn shard_members(&self) -> BackupAnswer {
        let members = |(shard, replica): (ShardId, &Replica)| {
            let configuration = replica.paxos().configuration().clone();
            ShardMembers { shard, stale: self.cluster.stale_members(&configuration), configuration }
        };
        let (map, replicas) = (self.routing.map(), self.replicas.iter().map(members).collect());
        let children = map.shards().iter().map(|info| info.shard).filter(|shard| shard.begins().is_some()).collect();
        let left = self.membership.left().filter(|(shard, _)| self.replicas.get(*shard).is_none()).collect();
        BackupAnswer::Members { replicas, left, children, ended: map.ended().clone() }
    }

    fn accepted(&self, shard: ShardId, after: Slot) -> Vec<Accepted> {
        let Some(paxos) = self.replicas.get(shard).map(Replica::paxos) else { return Vec::new() };
        let mut bytes = 0;
        let fits = |accepted: &Accepted| {
            let has_room = bytes < MAX_ACCEPTED_BYTES;
            bytes += size_of::<Accepted>() + accepted.value.len();
            has_room
        };
        paxos.accepted_after(after.max(paxos.chosen())).take_while(fits).collect()
    }

    fn fence(&mut self, now: Mono, nodes: &[NodeId]) -> Result<(), Refusal> {
        if let Some(node) =
            nodes.iter().find(|node| **node == self.cluster.me() || self.cluster.is_reachable(now, **node))
        {
            return Err(Refusal::CannotChange {
                reason: format!("{node} is not lost: {} hears it", self.cluster.me()),
            });
        }
        self.cluster.fence(nodes);
        Ok(())
    }

    /// Returns whether the fragment can be acknowledged at once.
    fn install(&mut self, now: Mono, origin: Origin, fragment: &Fragment) -> Result<bool, Refusal> {
        let shard = fragment.shard;
        if self.is_disk_full() {
            return Err(Refusal::DiskFull);
        }
        if self.snapshots.is_storing(shard) {
            return Err(BUSY);
        }
        self.snapshots.forget(shard);
        if let Some(replica) = self.replicas.touch(shard) {
            return self.installer.handle_fragment(now, (origin, fragment), replica, &mut self.outbox);
        }
        let (membership, mut cx) = self.membership();
        membership.join(shard, fragment.configuration, &mut cx);
        Err(BUSY)
    }

    fn expel(&mut self, origin: Origin, order: Order) -> Result<(), Refusal> {
        let leads =
            led_directory(&self.routing, &self.replicas).is_some_and(|state| state.level() >= FeatureLevel::THIRD);
        let replica = self.replicas.touch_if(self.routing.directory_shard(), |_| leads);
        replica.ok_or(Refusal::NotLeader { leader: None })?.handle_order(Some(origin), order);
        Ok(())
    }
}
