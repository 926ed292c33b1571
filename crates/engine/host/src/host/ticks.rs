//! Runs the node's timers: failure detection, rounds of probes, elections and retries.

use super::Host;
use crate::clock::{Mono, Now};
use crate::cluster::failure_detector::Changes;
use paxos::NodeId;
use paxos::replica::TransferError;
use placement::ShardId;
use primitives::FeatureLevel;
use wire::DiskState;
use wire::peer::PeerMessage;

impl Host {
    /// When [`Host::handle_tick`] is next needed.
    pub fn next_tick(&self) -> Mono {
        if self.is_over_read_budget() {
            return Mono(0);
        }
        let timers = [
            self.leadership.timers().next_tick(),
            self.schedule.next_tick(),
            self.replication.next_tick(),
            self.disk.writes().deadline(),
            self.snapshots.next_tick(),
            self.cheers.next_tick(),
            self.sweeper.next_tick(),
            self.alarms.next_tick(),
            self.clients.streams().next_tick(),
            self.controller.next_poll(),
            self.disk.writes().stuck_at().filter(|_| self.leads() > 0),
        ];
        timers.into_iter().flatten().fold(self.cluster.next_tick(), Mono::min)
    }

    /// Time has passed.
    pub fn handle_tick(&mut self, now: Now) {
        let changes = self.cluster.check_liveness(now.mono);
        self.handle_liveness(now.mono, &changes);
        self.check_rollback(now);
        if let Some(seq) = self.cluster.begin_probe_round(now.mono, &self.replicas, &self.routing, &mut self.outbox) {
            self.probe_round(now, seq);
            self.check_roster(now.mono);
        }
        if self.controller.next_poll().is_some_and(|at| now.mono >= at) {
            self.poll_status(now);
        }
        self.snapshots.tick(
            now.mono,
            &|node| self.cluster.is_reachable(now.mono, node),
            &mut self.replicas,
            &mut self.outbox,
        );
        let is_writable = self.disk.is_writable(now.mono);
        if self.leads() > 0 && !is_writable {
            self.step_down(now);
        }
        self.elector(now.mono).campaign_due(is_writable);
        self.replicas.wake(self.schedule.take_rechecks(now.mono));
        if self.sweeper.next_tick().is_some_and(|at| now.mono >= at) {
            let (sweeper, cx, outbox) = self.sweeper(now);
            sweeper.tick(cx, outbox);
        }

        let is_reachable = |node| self.cluster.is_reachable(now.mono, node);
        self.replication.flush_if_due(now.mono, &is_reachable, &mut self.replicas, &mut self.outbox);
    }

    /// Resigns in every shard, because the disk is stuck or the node is about to stop. The peers are told at once, so that they need
    /// not wait for their lease grants to expire.
    pub fn step_down(&mut self, now: Now) {
        self.elector(now.mono).resign_all();
        for peer in self.cluster.peers().to_vec() {
            self.leadership.probe_now(now, peer, true, &mut self.cluster, &mut self.outbox);
        }
    }

    /// Hands the leadership of `shard` to `to` once that node has caught up. The attempt is abandoned after an election time-out.
    pub fn transfer(&mut self, now: Now, shard: ShardId, to: NodeId) -> Result<(), TransferError> {
        let replica = self.replicas.get_mut(shard).ok_or(TransferError::NotLeader)?;
        replica.transfer(to, self.leadership.handover_deadline(now.mono))?;
        self.replicas.wake([shard]);
        Ok(())
    }

    /// Ages the shards that this node leads by an hour. The simulator uses this, because its runs last less than a minute.
    pub fn skip_hour(&mut self) {
        for &shard in self.leadership.leads() {
            if let Some(replica) = self.replicas.touch(shard) {
                replica.skip_hour();
            }
        }
    }

    /// Acts on what the failure detector has found.
    pub(super) fn handle_liveness(&mut self, now: Mono, changes: &Changes) {
        for &node in changes.restarted.iter().chain(&changes.recovered) {
            for (shard, replica) in self.replicas.among(self.leadership.leads()) {
                self.routing.announce_again(node, shard, replica.paxos().configuration());
            }
        }
        if changes.view {
            self.abandon_forwarded(now, &changes.restarted);
        }
        self.elector(now).handle_changes(changes);
    }

    /// Starts or stops voting, if the peers' reports on whether this disk was rolled back have changed.
    pub(super) fn check_rollback(&mut self, now: Now) {
        if self.cluster.check_rollback(now.mono, &self.replicas, self.routing.map(), &mut self.outbox) {
            if !self.cluster.rollback().may_vote() {
                self.step_down(now);
            }
            for shard in self.replicas.ids() {
                self.elector(now.mono).check_leader(shard);
            }
            self.replicas.wake_all();
        }
    }

    /// Probes the peers that are due, and sends everything that is periodic or repeated until it is acknowledged.
    fn probe_round(&mut self, now: Now, seq: u64) {
        let Self { cluster, leadership, replicas, routing, disk, outbox, .. } = self;
        leadership.set_timeout(cluster.detector().timeout());
        disk.set_timeout(cluster.detector().timeout());

        leadership.probe_all(now, seq, cluster, outbox);
        cluster.gossip(now.mono, leadership.leads(), replicas, outbox);
        for (shard, replica) in routing.unannounced().filter_map(|shard| Some((shard, replicas.get(shard)?))) {
            routing.announce(
                shard,
                replica.paxos().configuration(),
                &|node| cluster.is_reachable(now.mono, node),
                outbox,
            );
        }
        cluster.report_health(
            now.mono,
            leadership.leads(),
            replicas,
            routing.map(),
            disk.state(now.mono) == DiskState::Sound,
            outbox,
        );
        disk.expire_retention(now.mono, replicas);
        let addressed = cluster.detector().addressed();
        self.access.announce(addressed, outbox);
        if let Some(time) = self.clock.ahead(now).filter(|_| cluster.upgrade().cluster() >= FeatureLevel::FOURTH) {
            for &peer in addressed {
                outbox.send(peer, PeerMessage::LogTime(time));
            }
        }
        self.leaders_current_at = None;
        for shard in self.schedule.take_retries(now.mono) {
            self.retry(now.mono, shard);
        }
        self.retry_cheers(now.mono);
        self.forwarding.begin_round();
        self.abandon_forwarded(now.mono, &[]);
        if self.disk_state(now.mono) == DiskState::Sound {
            self.poll_relays(now.mono);
        }
        self.poll_status(now);
    }

    /// Resends what `shard` has not had acknowledged, and asks for the acknowledgements that its lease lacks.
    fn retry(&mut self, now: Mono, shard: ShardId) {
        let Some(replica) = self.replicas.touch(shard) else { return };
        replica.handle_retry(&|node| self.cluster.is_reachable(now, node));
        if let Some(frozen) = replica.awaited_merge() {
            return self.recover_merge(now, shard, frozen);
        }
        for voter in self.leadership.missing_acks(now, shard, replica, &self.cluster) {
            replica.remind(voter);
        }
    }

    /// `shard` still waits for the replica of `frozen` to merge it in. If this node has no complete one, it fetches a snapshot of
    /// `shard` from after the merge.
    fn recover_merge(&mut self, now: Mono, shard: ShardId, frozen: ShardId) {
        if self.installer.is_installing(now, shard) {
            return;
        }
        let is_here = self.replicas.get(frozen).is_some_and(|replica| replica.state().frozen().is_some());
        let Some(replica) = self.replicas.get(shard).filter(|_| !is_here) else { return };
        let is_source = |node: &NodeId| *node != self.cluster.me() && self.cluster.is_reachable(now, *node);
        let latest = replica.paxos().configuration();
        let mut sources: Vec<NodeId> = match replica.state().configuration() {
            Some(at_merge) => at_merge.quorum.voters().to_vec(),
            None if latest.number > 0 => self.cluster.founding().nodes.clone(),
            None => Vec::new(),
        };

        // A voter that was removed after the merge may be the only one that has stored it.
        sources.retain(|node| !latest.contains(*node));
        sources.extend(latest.members());
        sources.retain(is_source);
        if let Some(&source) = sources.get(self.schedule.rounds() % sources.len().max(1)) {
            self.snapshots.fetch(shard, source);
        }
        self.elector(now).resign(shard);
    }
}
