//! Read-only views for the driver: readiness, the reasons why the node does not serve, and the figures for its metrics.

use super::Host;
use crate::clients::streams::StreamStatus;
use crate::clock::{Micros, Mono, Now};
use crate::cluster::DiskDoubt;
use crate::controller::{ControlStatus, led_directory};
use paxos::{NodeId, Record, Slot};
use placement::{Founding, PeerBoots, ReadLevels, ShardId, WorldId};
use primitives::FeatureLevel;
use shard::Replica;
use shard::game::Game;
use std::collections::{BTreeMap, BTreeSet};
use wire::vitals::{Deployment, Vitals};
use wire::{DiskState, PeerRefusal, Receipt, UpgradeReport};

/// How long the greeting of clients waits for the founding to become certain.
const FOUNDING_WAIT: Micros = Micros::from_secs(10);

/// For this long after its start, a node may not have connected to all peers yet.
const CONNECTING_TIME: Micros = Micros::from_secs(5);

/// The most hot spots in a node's vitals.
const MAX_HOT_SPOTS: usize = 8;

/// The state of a node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStatus {
    /// How many replicas the node holds.
    pub replicas: usize,
    /// How many of them lead.
    pub leads: usize,
    /// How many of them have no leader that this node would follow, or reaches through a relay.
    pub leaderless: usize,
    /// How many of the leaderless ones lack a reachable quorum.
    pub without_quorum: usize,
    /// How many shards of the world cannot commit a write now.
    pub unserved: usize,
    /// How many shards do not meet the policy, in the order of [`wire::Unmet::by_requirement`]. Only the controller counts them.
    pub unmet: [usize; 4],
    /// Whether this node differs from the majority in the policies of `world.toml`, and in `replace_after_s` of `live.toml`.
    pub files_differ: [bool; 2],
    /// How many of the replicas have a member that is unreachable, or whose votes do not count.
    pub degraded: usize,
    /// How many of the leaders have a lease.
    pub leases: usize,
    /// How many of the replicas have no vote.
    pub standbys: usize,
    /// The worst staleness bound among those; `None` if one of them cannot prove any.
    pub standby_lag: Option<Micros>,
    /// The chosen slots of the shards led here that their replicas in other regions lack.
    pub remote_lag: u64,
    /// Undecided cheers that depend on this disk.
    pub held_cheers: usize,
    /// The clients' subscriptions.
    pub streams: StreamStatus,
    /// The requests forwarded to leaders since the start.
    pub forwarded: u64,
    /// The reports and chunks that the replicas owe to the estate index.
    pub estate_reports: usize,
    /// What operators have changed or begun; nothing unless the node runs the controller.
    pub controls: ControlStatus,
    /// The entries in the replicas' journals: in all, and in the fullest.
    pub journal_entries: (usize, usize),
    /// The records in the node's copy of the access list.
    pub access_records: usize,
    /// Log writes in progress.
    pub writes: usize,
    /// Checkpoints in progress.
    pub checkpoints: usize,
    /// The memory that chunks and loaded segments of journals take, in bytes.
    pub chunk_bytes: usize,
    /// Chunks and segments evicted since the start.
    pub evicted: u64,
    /// Whether the disk is full.
    pub disk_full: bool,
    /// How many of the replicas have diverged from a peer's.
    pub differing: usize,
    /// This node's wall clock minus the median over itself and its reachable peers, in milliseconds.
    pub clock_lead_ms: i64,
    /// The feature level of the cluster, and of this node's data.
    pub levels: (FeatureLevel, FeatureLevel),
    /// The age of the last restore point; `None` if no archiver has reported one since the node started.
    pub backup_age: Option<Micros>,
    /// The acorns that recoveries have booked in the shards led here: those that appeared, and those that went missing.
    pub unaccounted: (u64, u64),
    /// Every other node.
    pub peers: Vec<PeerStatus>,
    /// Every replica, by shard.
    pub shards: Vec<ReplicaStatus>,
}

/// Another node, as seen from here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerStatus {
    /// The node's id.
    pub node: NodeId,
    /// Whether it has answered recently, over a link that does not flap.
    pub heard: bool,
    /// The round-trip time of its last answer.
    pub round_trip: Option<Micros>,
    /// Its greatest lag in any shard that this node leads, in slots.
    pub lag: u64,
    /// The remaining time of its lease grant to this node.
    pub lease_grant: Micros,
}

/// The state of one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The replica's shard.
    pub shard: ShardId,
    /// The node that it takes for the leader.
    pub leader: Option<NodeId>,
    /// Its commit watermark.
    pub chosen: Slot,
    /// Its last applied slot.
    pub applied: Slot,
    /// The slot that its durable checkpoint covers.
    pub checkpointed: Slot,
    /// Slots proposed but not yet chosen; 0 if it does not lead.
    pub in_flight: u64,
    /// Batches that this replica has proposed since it started.
    pub batches: u64,
    /// The commands in those batches.
    pub batched: u64,
    /// Commands waiting for a batch.
    pub queued: usize,
    /// Reads that cannot be answered yet.
    pub waiting_reads: usize,
    /// Watchers waiting for a change.
    pub watchers: usize,
    /// The remaining time of its lease; zero without one.
    pub lease: Micros,
    /// How many slots its slowest voter lacks, if it leads.
    pub lag: u64,
}

impl Host {
    /// Whether every local shard has a leader, every shard led here serves requests, and the node's votes count everywhere.
    pub fn is_ready(&self) -> bool {
        self.leaderless() == 0 && self.serves_what_it_can()
    }

    /// Like [`Host::is_ready`], but ignores shards without a reachable quorum, unless all lack one: another node may then serve more.
    pub fn serves_what_it_can(&self) -> bool {
        let lost = self.without_quorum();
        let serves = |shard: &ShardId| self.replicas.get(*shard).is_some_and(Replica::is_serving);
        !self.is_disk_full()
            && self.leaderless() == lost
            && (lost == 0 || lost < self.replicas.len())
            && self.disowned().is_none()
            && self.cluster.rollback().may_vote()
            && self.takes_part_in_all()
            && self.leadership.leads().iter().all(serves)
    }

    /// How many of the node's shards have no leader that it would follow, or that its clients reach through a relay.
    pub fn leaderless(&self) -> usize {
        self.leaderless_shards().count()
    }

    fn leaderless_shards(&self) -> impl Iterator<Item = ShardId> {
        self.leadership.timers().waiting().filter(|shard| self.cluster.relays(*shard).next().is_none())
    }

    /// How many of the leaderless shards lack a quorum of reachable voters whose votes count.
    pub fn without_quorum(&self) -> usize {
        let is_lost = |shard: &ShardId| {
            self.replicas.get(*shard).map(|replica| replica.paxos().configuration()).is_some_and(|configuration| {
                let can_vote = |node| {
                    node == self.cluster.me()
                        || self.reachable().contains(&node) && !self.cluster.has_stale_incarnation(configuration, node)
                };
                !configuration.quorum.accept_quorum_where(can_vote)
                    || !configuration.quorum.prepare_quorum_where(can_vote)
            })
        };
        self.leaderless_shards().filter(is_lost).count()
    }

    /// How many shards the node leads.
    pub fn leads(&self) -> usize {
        self.leadership.leads().len()
    }

    /// The node's replica of `shard`.
    pub fn replica(&self, shard: ShardId) -> Option<&Replica> {
        self.replicas.get(shard)
    }

    /// All replicas of the node.
    pub fn replicas(&self) -> impl Iterator<Item = (ShardId, &Replica)> {
        self.replicas.iter()
    }

    /// How many steps the replicas have taken since the start. Turns that only exchange heartbeats take none.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    /// The reachable peers.
    pub fn reachable(&self) -> &BTreeSet<NodeId> {
        self.cluster.detector().reachable()
    }

    /// Whether `peer` is reachable over a link that does not flap.
    pub fn hears_steadily(&self, now: Mono, peer: NodeId) -> bool {
        self.cluster.detector().is_steady(now, peer)
    }

    /// The peers that are probed in every round.
    pub fn close_peers(&self) -> impl Iterator<Item = NodeId> {
        self.cluster.close_peers()
    }

    /// The records of chosen slots that wait to share a later write.
    pub fn delayed_records(&self) -> &[(ShardId, Record)] {
        self.disk.writes().records()
    }

    /// Whether the driver should hand in no frames, so that their senders wait for the disk. That ends when the oldest write times out.
    pub fn needs_backpressure(&self, now: Mono) -> bool {
        self.disk.writes().is_behind() && !self.drops_writes(now)
    }

    /// Whether the node drops the messages that would cause a write. It still answers probes, clients and operators.
    pub(super) fn drops_writes(&self, now: Mono) -> bool {
        self.is_disk_full() || self.disk.is_hung(now)
    }

    /// Whether the disk lets the node vote.
    pub fn disk_state(&self, now: Mono) -> DiskState {
        self.disk.state(now)
    }

    /// Whether the disk is full, as last reported by the driver.
    pub fn is_disk_full(&self) -> bool {
        self.disk.writes().is_full()
    }

    /// Whether the last turn's read budget ran out, so that the next turn should follow at once.
    pub fn is_over_read_budget(&self) -> bool {
        self.schedule.is_over_read_budget()
    }

    /// A shard with unacknowledged messages; an idle cluster has none.
    pub fn retrying_shard(&self) -> Option<ShardId> {
        self.schedule.retrying_shard()
    }

    /// Whether checkpoints are being written or are due.
    pub fn is_checkpointing(&self) -> bool {
        self.disk.checkpoints().is_busy()
    }

    /// How many snapshots are being fetched, or are queued for it.
    pub fn incoming_snapshots(&self) -> usize {
        self.snapshots.incoming()
    }

    /// Whether lease grants from before the restart may still be valid.
    pub fn in_quarantine(&self, now: Mono) -> bool {
        self.leadership.grants().in_quarantine(now)
    }

    /// How fresh each replica here is.
    pub fn freshness(&self, now: Now) -> Vec<Receipt> {
        self.replicas.iter().map(|(shard, replica)| self.leadership.receipt(now.mono, shard, replica)).collect()
    }

    /// How the cluster was founded, as far as this node knows.
    pub fn founding(&self) -> &Founding {
        self.cluster.agreement().founding()
    }

    /// The shard map, as far as this node knows.
    pub fn map(&self) -> &placement::ShardMap {
        self.routing.map()
    }

    /// A new node whose founding conflicts with this node's, and that founding.
    pub fn contradicted(&self) -> Option<(NodeId, &Founding)> {
        self.cluster.agreement().mismatch()
    }

    /// Whether clients may be greeted. They trust the first node that names the world, so the founding must be certain. With peers of
    /// the first release it never becomes certain, hence the time-out.
    pub fn may_welcome(&self, now: Mono) -> bool {
        self.cluster.agreement().is_final() || now.since(self.cluster.detector().started()) >= FOUNDING_WAIT
    }

    /// The boots that this node has recorded of its peers.
    pub fn peer_boots(&self) -> &BTreeMap<NodeId, PeerBoots> {
        self.cluster.rollback().peer_boots()
    }

    /// Why this node does not vote, if it does not.
    pub fn doubt(&self) -> Option<DiskDoubt> {
        self.cluster.rollback().doubt()
    }

    /// The feature level that the whole cluster is at.
    pub fn cluster_level(&self) -> FeatureLevel {
        self.cluster.upgrade().cluster()
    }

    /// The highest feature level that `peer` is known to read.
    pub fn peer_level(&self, peer: NodeId) -> FeatureLevel {
        self.cluster.upgrade().reads(peer)
    }

    /// The processes that run beside the nodes, or should. They hold the feature level until they read the next.
    pub fn set_process_levels(&mut self, processes: Vec<wire::ProcessLevel>) {
        self.cluster.set_process_levels(processes);
    }

    /// What is known of the nodes' programs, and of the feature level of their data.
    pub fn upgrade_report(&self, now: Mono) -> UpgradeReport {
        let level = self.cluster.upgrade().cluster();
        let behind = self.replicas.iter().filter(|(_, replica)| replica.state().level() < level).count();
        self.cluster.upgrade().report(now, self.reachable(), u32::try_from(behind).unwrap_or(u32::MAX))
    }

    /// Whether `node` is accepted as a peer, or has not connected yet.
    pub fn accepts(&self, node: NodeId) -> bool {
        self.cluster.vetting().accepts(node)
    }

    /// The id of this node's world, if it is known.
    pub fn world(&self) -> Option<WorldId> {
        self.cluster.vetting().world()
    }

    /// A peer that refuses this node, with its reason, if this node is isolated or in a refused minority. Such a node must not serve
    /// clients, since its data may not be the cluster's.
    pub fn shut_out(&self) -> Option<(NodeId, PeerRefusal)> {
        let is_alone = self.reachable().is_empty() && self.leads() == 0;
        self.cluster
            .vetting()
            .refused_by()
            .filter(|_| is_alone || self.cluster.vetting().stray_votes() > self.reachable().len() + 1)
    }

    /// Whether the cluster lists this node, or has no roster yet.
    pub fn is_established(&self) -> bool {
        self.cluster.roster().nodes.contains_key(&self.cluster.me())
            || self.is_founded() && self.cluster_level() == FeatureLevel::FIRST
    }

    /// A number that grows when a recovery without a majority begins or ends; 0 if there was none.
    pub fn recoveries(&self) -> u32 {
        self.cluster.roster().record.recoveries
    }

    /// This node's copy of the roster.
    pub fn roster(&self) -> &wire::Roster {
        self.cluster.roster()
    }

    /// Whether this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.cluster.roster().removed.contains(&self.cluster.me())
    }

    /// Whether this node may vote in shards whose members have never changed.
    pub fn is_founded(&self) -> bool {
        self.cluster.is_founded()
    }

    /// Whether this node has such shards and does not vote in them, because the cluster was founded without this disk.
    pub fn refuses_to_found(&self) -> bool {
        self.cluster.was_founded_elsewhere() && !self.takes_part_in_all()
    }

    fn takes_part_in_all(&self) -> bool {
        self.is_founded() || self.replicas.iter().all(|(_, replica)| self.cluster.takes_part(replica))
    }

    /// A founder whose file has other rules than this node's, which prevents the founding.
    pub fn disputes_rules(&self) -> Option<NodeId> {
        self.cluster.disputes_rules()
    }

    /// The nodes that must still meet this one before it is founded.
    pub fn unmet(&self) -> Vec<NodeId> {
        self.cluster.awaited_founders()
    }

    /// The number of shards in which a member ignores this node's votes because it knows another incarnation, and the first such
    /// member. Adding the node again repairs that.
    pub fn disowned(&self) -> Option<(usize, NodeId)> {
        let incarnations = Some(self.cluster.incarnations()).filter(|incarnations| incarnations.is_rejected())?;
        let mut shards =
            self.replicas.iter().filter_map(|(_, replica)| incarnations.rejected_in(replica.paxos().configuration()));
        let by = shards.next()?;
        Some((1 + shards.count(), by))
    }

    /// The end of the lease of this node's replica of `shard`.
    pub fn lease_until(&self, shard: ShardId) -> Option<Mono> {
        self.leadership.lease_until(shard, self.replicas.get(shard)?)
    }

    /// The shards of the world that cannot commit a write now, as far as this node can tell.
    pub fn unserved(&self, now: Mono) -> Vec<ShardId> {
        self.service(now).unserved(self.map())
    }

    /// Whether that is true of every shard. This is fast while most are served.
    pub fn is_nothing_served(&self, now: Mono) -> bool {
        self.service(now).is_nothing_served(self.map())
    }

    /// The default read levels for clients, with the version of the roster that has them; `None` until the directory has a policy.
    pub fn read_levels(&self) -> Option<(u64, ReadLevels)> {
        let roster = self.cluster.roster();
        roster.record.policy.book.is_some().then(|| (roster.version, self.routing.read_levels().clone()))
    }

    /// Whether the nodes differ in the policies of `world.toml`, and in `replace_after_s` of `live.toml`.
    pub fn files_disagree(&self) -> [bool; 2] {
        self.cluster.policy_files().groups().map(|groups| groups.len() > 1)
    }

    /// The time that this node's leaders would give a batch now.
    pub fn log_time(&self, now: Now) -> primitives::Millis {
        self.clock.current(now, self.cluster_level())
    }

    /// The node's vitals, without the services and the keys, which only the driver knows.
    pub fn vitals(&self, now: Now) -> Vitals {
        let wall = self.cluster.detector().median_wall(now);
        Vitals {
            wall,
            clock_lead_ms: now.wall.0.cast_signed().saturating_sub(wall.0.cast_signed()),
            log_offset_ms: self.clock.offset_ms(now, wall),
            backup_age_ms: self.disk.retention().point_age(now.mono).map(Micros::ceil_ms),
            differing: self.cluster.checksums().differing() as u64,
            hot_spots: self.controller.hot_spots().iter().take(MAX_HOT_SPOTS).copied().collect(),
            ..Vitals::default()
        }
    }

    /// The node's view of the network and the placement, without the processes, which only the driver knows.
    pub fn deployment(&self, now: Mono) -> Deployment {
        let unheard = self.cluster.peers().iter().copied().filter(|peer| !self.hears_steadily(now, *peer));
        Deployment {
            region: self.cluster.location().region.clone(),
            zone: self.cluster.location().zone.clone(),
            unheard: (now.since(self.cluster.detector().started()) >= CONNECTING_TIME).then(|| unheard.collect()),
            risks: self.controller.risks().clone(),
            ..Deployment::default()
        }
    }

    /// The state of the node. Takes time linear in the number of replicas.
    pub fn status(&self, now: Now) -> NodeStatus {
        let shards: Vec<ReplicaStatus> =
            self.replicas.iter().map(|(shard, replica)| self.replica_status(now, shard, replica)).collect();
        let stands_by = |replica: &Replica| !replica.paxos().quorum().voters().contains(&self.cluster.me());
        let is_degraded = |replica: &Replica| {
            let mut others = replica.paxos().configuration().members().filter(|&member| member != self.cluster.me());
            others.any(|member| !self.cluster.is_reachable(now.mono, member) || !self.cluster.has_sound_disk(member))
                || !self.cluster.stale_members(replica.paxos().configuration()).is_empty()
        };
        let standbys = self.replicas.iter().filter(|(_, replica)| stands_by(replica));
        let proofs = standbys.map(|(shard, replica)| self.leadership.freshness().proven(shard, replica.applied()));
        let file_groups = self.cluster.policy_files().groups();
        NodeStatus {
            replicas: self.replicas.len(),
            leads: self.leads(),
            leaderless: self.leaderless(),
            without_quorum: self.without_quorum(),
            unserved: self.unserved(now.mono).len(),
            controls: led_directory(&self.routing, &self.replicas)
                .map(|state| self.controller.control_status(self.log_time(now), state.directory()))
                .unwrap_or_default(),
            unmet: self.controller.unmet().by_requirement().map(|(_, shards)| shards.len()),
            files_differ: file_groups
                .map(|groups| groups.first().is_some_and(|most| !most.contains(&self.cluster.me()))),
            degraded: self.replicas.iter().filter(|(_, replica)| is_degraded(replica)).count(),
            leases: shards.iter().filter(|shard| shard.lease > Micros::ZERO).count(),
            standbys: self.replicas.iter().filter(|(_, replica)| stands_by(replica)).count(),
            standby_lag: proofs.min().unwrap_or(Some(now.mono)).map(|proven| now.mono.since(proven)),
            remote_lag: self
                .replicas
                .among(self.leadership.leads())
                .map(|(shard, replica)| self.cluster.remote_lag(shard, replica.paxos()))
                .sum(),
            held_cheers: self.held_cheers(),
            streams: self.clients.streams().status(),
            forwarded: self.forwarding.forwarded(),
            estate_reports: self
                .replicas
                .iter()
                .filter_map(|(_, replica)| Some(replica.state().game()?.pending_estate_reports()))
                .sum(),
            journal_entries: self
                .replicas
                .iter()
                .filter_map(|(_, replica)| Some(replica.state().game()?.journal_len()))
                .fold((0, 0), |(all, most), entries| (all + entries, most.max(entries))),
            access_records: self.access().len(),
            writes: self.disk.writes().len(),
            checkpoints: self.disk.checkpoints().len(),
            chunk_bytes: self.disk.memory().total(),
            evicted: self.disk.memory().evicted(),
            disk_full: self.is_disk_full(),
            differing: self.cluster.checksums().differing(),
            clock_lead_ms: self.vitals(now).clock_lead_ms,
            levels: (self.cluster.upgrade().cluster(), self.cluster.upgrade().data()),
            backup_age: self.disk.retention().point_age(now.mono),
            unaccounted: self.unaccounted(),
            peers: self.cluster.peers().iter().map(|&node| self.peer_status(now, node)).collect(),
            shards,
        }
    }

    fn unaccounted(&self) -> (u64, u64) {
        let games = self.replicas.among(self.leadership.leads()).filter_map(|(_, replica)| replica.state().game());
        games.map(Game::unaccounted).fold((0, 0), |sum, next| (sum.0 + next.0, sum.1 + next.1))
    }

    fn peer_status(&self, now: Now, node: NodeId) -> PeerStatus {
        let led = self.leadership.leads().iter().filter_map(|shard| self.replicas.get(*shard));
        PeerStatus {
            node,
            heard: self.hears_steadily(now.mono, node),
            round_trip: self.cluster.detector().round_trip(node),
            lag: led.filter_map(|replica| replica.paxos().lag(node)).max().unwrap_or(0),
            lease_grant: self
                .leadership
                .grants()
                .received(node)
                .map_or(Micros::ZERO, |(_, until)| until.since(now.mono)),
        }
    }

    fn replica_status(&self, now: Now, shard: ShardId, replica: &Replica) -> ReplicaStatus {
        let paxos = replica.paxos();
        ReplicaStatus {
            shard,
            leader: replica.leader(),
            chosen: paxos.chosen(),
            applied: replica.applied(),
            checkpointed: replica.checkpointed(),
            in_flight: paxos.in_flight(),
            batches: replica.batches().0,
            batched: replica.batches().1,
            queued: replica.queued(),
            waiting_reads: replica.waiting_reads(),
            watchers: replica.watchers(),
            lease: self.lease_until(shard).map_or(Micros::ZERO, |until| until.since(now.mono)),
            lag: paxos.quorum().voters().iter().filter_map(|voter| paxos.lag(*voter)).max().unwrap_or(0),
        }
    }
}
