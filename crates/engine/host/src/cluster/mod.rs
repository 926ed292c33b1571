//! What the nodes know of each other, whatever shards they hold.
//!
//! | module | content |
//! |---|---|
//! | `failure_detector`, `reachable` | which peers are reachable, and which have restarted |
//! | `close_peers`, `probe_schedule` | which peers are probed in every round, and when the others are |
//! | `adaptive_timeout` | how long a peer may be silent |
//! | `handshake`, `vetting` | introductions on a new connection; the verdict on a peer |
//! | `incarnations` | which incarnation of a node's disk may vote |
//! | `rollback` | detection of disks that were rolled back to an older copy |
//! | `founding`, `bootstrap` | agreement on how the cluster was founded; when this node may vote in first configurations |
//! | `upgrade` | the nodes' programs, and the cluster's feature level |
//! | `policy_files` | whether the nodes' files agree on the policy |
//! | `regions` | the distance to other regions, and the lag of the replicas there |
//! | `health`, `service` | the health reports of peers; which shards would choose a write now |
//! | `checksum_audit` | whether replicas hold the same state |

mod adaptive_timeout;
mod bootstrap;
mod checksum_audit;
mod close_peers;
pub(crate) mod failure_detector;
pub(crate) mod founding;
mod handshake;
mod health;
mod incarnations;
mod policy_files;
mod probe_schedule;
mod reachable;
mod regions;
mod rollback;
mod service;
mod upgrade;
mod vetting;

pub use rollback::DiskDoubt;
pub(crate) use service::Service;

use crate::clock::{Mono, Now};
use crate::config::HostConfig;
use crate::effect::{Effect, StoredLevels};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use crate::routing::RoutingTable;
use checksum_audit::ChecksumAudit;
use close_peers::ClosePeers;
use failure_detector::{Changes, FailureDetector};
use founding::FoundingAgreement;
use health::Health;
use incarnations::Incarnations;
use paxos::{Configuration, Incarnation, NodeId};
use placement::{Boot, Founding, KeyId, Location, PeerBoots, ShardId, ShardMap, WorldId};
use policy_files::PolicyFiles;
use primitives::FeatureLevel;
use rollback::RollbackDetector;
use shard::state::State;
use std::collections::{BTreeMap, BTreeSet};
use upgrade::Upgrade;
use vetting::Vetting;
use wire::peer::{HeartbeatHeader, PeerMessage, Probe, ProbeReply};
use wire::{Checksum, NodeVersion, Roster, UpgradeOrder};

/// This node's identity, and its knowledge of the other nodes.
#[derive(Debug)]
pub(crate) struct Cluster {
    me: NodeId,
    boot: u64,
    key: KeyId,
    location: Location,
    /// The id that this node proposes for a world that has none.
    new_world: WorldId,
    peers: Vec<NodeId>,
    /// The latest roster from the directory, and whether the driver has yet to store it.
    roster: Roster,
    is_roster_new: bool,
    detector: FailureDetector,
    close_peers: ClosePeers,
    vetting: Vetting,
    incarnations: Incarnations,
    rollback: RollbackDetector,
    agreement: FoundingAgreement,
    upgrade: Upgrade,
    policy_files: PolicyFiles,
    health: Health,
    checksums: ChecksumAudit,
}

impl Cluster {
    pub fn new(now: Mono, config: &HostConfig, replicas: &Replicas) -> Self {
        let &HostConfig { me, boot, election_timeout, random_seed, .. } = config;
        let peers: Vec<NodeId> = config.nodes.iter().copied().filter(|&node| node != me).collect();
        let mut upgrade = Upgrade::new(me, config.nodes.iter().copied(), &config.upgrade);
        for (_, replica) in replicas.iter() {
            upgrade.note_log_level(replica.state().level());
        }
        // Random for each boot, and in the lower half of the range, to leave room for the numbers after it.
        let first_probe = random_seed >> 1;
        let stores_boots = config.upgrade.reads >= FeatureLevel::SECOND;
        let storing_peers = peers.iter().copied().filter(|_| stores_boots).collect();
        let this_boot = Boot { boot, name: random_seed, reached: 0 };
        // The data takes precedence over the mark, since the data may be a copy from before the world had an id.
        let world = config.roster.record.world.or(config.former_world.filter(|_| !config.is_founding_final));
        let (about, timing) = (&config.report, (config.probe_interval, election_timeout));
        let mut cluster = Self {
            me,
            boot,
            key: config.key,
            location: Location {
                quic: about.quic.clone(),
                http: about.http.clone(),
                region: about.region.clone(),
                zone: about.zone.clone(),
                machine: about.machine.clone(),
            },
            new_world: config.former_world.unwrap_or(WorldId(random_seed)),
            // The disk does not store the roster's rules. A lower version makes the controller send the roster again.
            roster: Roster { version: config.roster.version.saturating_sub(1), ..config.roster.clone() },
            is_roster_new: false,
            detector: FailureDetector::new(me, boot, peers.clone(), timing, first_probe, now),
            peers,
            close_peers: ClosePeers::default(),
            vetting: Vetting::new(world, now),
            incarnations: Incarnations::new(
                (me, config.incarnation),
                config.first_incarnations.clone(),
                config.may_found,
            ),
            rollback: RollbackDetector::new(storing_peers, config.boots.clone(), (now, election_timeout), this_boot),
            agreement: FoundingAgreement::new(config.founding.clone(), config.is_founding_final),
            upgrade,
            policy_files: PolicyFiles::new(me, &config.rules, config.policies.clone(), config.replace_after_s),
            health: Health::new(election_timeout, first_probe),
            checksums: ChecksumAudit::default(),
        };
        if cluster.is_founded() {
            cluster.agreement.finalize();
            // A single node founds the cluster alone, and must store that before others join.
            cluster.incarnations.found();
        }
        cluster
    }

    pub fn me(&self) -> NodeId {
        self.me
    }

    pub fn boot(&self) -> u64 {
        self.boot
    }

    pub fn location(&self) -> &Location {
        &self.location
    }

    /// All other nodes.
    pub fn peers(&self) -> &[NodeId] {
        &self.peers
    }

    /// The peers that are probed in every round. The controller is one, so what each node passes on to these reaches all in two hops.
    pub fn close_peers(&self) -> impl Iterator<Item = NodeId> {
        self.peers.iter().copied().filter(|peer| self.detector.is_close(*peer))
    }

    pub fn roster(&self) -> &Roster {
        &self.roster
    }

    pub fn founding(&self) -> &Founding {
        self.agreement.founding()
    }

    pub fn detector(&self) -> &FailureDetector {
        &self.detector
    }

    pub fn vetting(&self) -> &Vetting {
        &self.vetting
    }

    pub fn incarnations(&self) -> &Incarnations {
        &self.incarnations
    }

    pub fn rollback(&self) -> &RollbackDetector {
        &self.rollback
    }

    pub fn agreement(&self) -> &FoundingAgreement {
        &self.agreement
    }

    pub fn upgrade(&self) -> &Upgrade {
        &self.upgrade
    }

    pub fn policy_files(&self) -> &PolicyFiles {
        &self.policy_files
    }

    pub fn checksums(&self) -> &ChecksumAudit {
        &self.checksums
    }

    /// The world's id, or the one that this node proposes if the world has none.
    pub fn world_or_new(&self) -> WorldId {
        self.vetting.world().unwrap_or(self.new_world)
    }

    /// The key of this node, or of an accepted peer.
    pub fn key_of(&self, node: NodeId) -> Option<KeyId> {
        if node == self.me { Some(self.key) } else { Some(self.vetting.accepted(node)?.0) }
    }

    pub fn is_reachable(&self, now: Mono, node: NodeId) -> bool {
        self.detector.is_reachable(now, node)
    }

    /// Whether `member` is reachable with an incarnation that may not vote in `configuration`.
    pub fn has_stale_incarnation(&self, configuration: &Configuration, member: NodeId) -> bool {
        let incarnation = self.detector.incarnation(member);
        incarnation.is_some_and(|incarnation| !self.incarnations.may_vote(configuration, member, incarnation))
    }

    /// The members with a stale incarnation.
    pub fn stale_members(&self, configuration: &Configuration) -> Vec<NodeId> {
        configuration.members().filter(|member| self.has_stale_incarnation(configuration, *member)).collect()
    }

    /// Whether this node reaches enough voters, in valid incarnations, to be elected in `configuration` and to decide.
    pub fn reaches_quorum(&self, now: Mono, configuration: &Configuration) -> bool {
        let counts = |voter| self.is_reachable(now, voter) && !self.has_stale_incarnation(configuration, voter);
        configuration.quorum.accept_quorum_where(counts) && configuration.quorum.prepare_quorum_where(counts)
    }

    pub fn next_tick(&self) -> Mono {
        self.rollback.next_tick().into_iter().fold(self.detector.next_tick(), Mono::min)
    }

    /// Emits what must be stored or reported.
    pub fn finish_turn(&mut self, outbox: &mut Outbox) {
        outbox.emit_all(self.agreement.take_unstored().map(Effect::StoreFounding));
        let (incarnations, mismatches) = (self.incarnations.take_unstored(), self.checksums.take_unreported());
        outbox.emit_all(incarnations.into_iter().map(|(node, first)| Effect::StoreIncarnation(node, first)));
        outbox.emit_all(mismatches.into_iter().map(|(shard, slot, node)| Effect::Diverged(shard, slot, node)));
        outbox.emit_all(self.rollback.take_unstored().map(Effect::StoreBoots));
        outbox.emit_all(self.rollback.take_trusted().then_some(Effect::TrustDisk));
        outbox.emit_all(self.upgrade.take_unstored().map(Effect::StoreLevels));
        if std::mem::take(&mut self.is_roster_new) {
            outbox.emit(Effect::StoreRoster(Box::new(self.roster.clone())));
        }
    }
}

/// Probes, and the gossip that travels with them.
impl Cluster {
    /// Checks which peers have fallen silent.
    pub fn check_liveness(&mut self, now: Mono) -> Changes {
        self.detector.check(now)
    }

    /// A frame has arrived from `node` in this incarnation.
    pub fn meet(&mut self, node: NodeId, incarnation: Incarnation) -> Changes {
        self.incarnations.observe(node, incarnation);
        self.detector.note_frame(node);
        self.detector.note_incarnation(node, incarnation)
    }

    pub fn handle_probe(&mut self, now: Mono, from: NodeId, probe: &Probe) -> Changes {
        let changes = self.detector.handle_header(now, from, &probe.header);
        if self.incarnations.note_known_as(from, probe.you) {
            self.consider_founding();
        }
        changes
    }

    /// Also returns when the answered probe was sent, unless the answer is too late to count.
    pub fn handle_probe_answer(&mut self, now: Mono, from: NodeId, answer: &ProbeReply) -> (Option<Mono>, Changes) {
        self.detector.handle_reply(now, from, answer.seq, &answer.header)
    }

    /// The number of the next round of probes, if one is due.
    pub fn begin_probe_round(
        &mut self,
        now: Mono,
        replicas: &Replicas,
        routing: &RoutingTable,
        outbox: &mut Outbox,
    ) -> Option<u64> {
        if !self.detector.is_round_due(now) {
            return None;
        }

        let has_far_peers = self.upgrade.cluster() >= FeatureLevel::FIFTH && self.rollback.may_vote();
        let close = has_far_peers.then(|| self.close_peers.find(self.me, replicas, routing.local_version()));
        self.detector.set_close(close.flatten());
        if self.upgrade.take_changed() {
            self.detector.expedite_all();
        }

        let seq = self.detector.poll_probe(now)?;
        self.health.set_timeout(self.detector.timeout());
        self.vet_pending(now, outbox);
        self.upgrade.check(now, self.detector.reachable());
        Some(seq)
    }

    /// A request has left for `node`, which answers at once if it can.
    pub fn expect_answer(&mut self, now: Mono, node: NodeId) {
        self.detector.expect_answer(now, node);
    }

    /// This machine's clocks have diverged, so all readings of clocks between this node and its peers are outdated.
    pub fn compare_clocks(&mut self) {
        self.detector.expedite_all();
    }

    /// The number of an extra probe of `node`. Unless it `is_urgent`, there is none right after another probe.
    pub fn extra_probe(&mut self, now: Mono, node: NodeId, is_urgent: bool) -> Option<u64> {
        self.detector.extra_probe(now, node, is_urgent)
    }

    /// The header of the next probe or answer to `node`.
    pub fn heartbeat_header(&mut self, now: Now, node: NodeId) -> HeartbeatHeader {
        self.detector.next_header(now, self.upgrade.reads(node).min(self.upgrade.own_reads()))
    }

    /// Sends the peers this node's levels, its boot and its founding, and the checksums of the shards that it `leads`.
    pub fn gossip(&mut self, now: Mono, leads: &BTreeSet<ShardId>, replicas: &Replicas, outbox: &mut Outbox) {
        let addressed = self.detector.addressed();
        for (&peer, version) in addressed.iter().filter_map(|peer| Some((peer, self.upgrade.own_version()?))) {
            outbox.send(peer, PeerMessage::Version(Box::new(version.clone())));
        }
        self.rollback.send_all(addressed, outbox);
        for &peer in &self.peers {
            self.ask_founding(peer, outbox);
        }
        self.checksums.send_if_due(now, leads, replicas, outbox);
    }

    pub fn handle_checksums(&mut self, from: NodeId, checksums: &[(ShardId, Checksum)], replicas: &Replicas) {
        self.checksums.compare(from, checksums, replicas);
    }
}

/// Feature levels.
impl Cluster {
    pub fn handle_version(&mut self, from: NodeId, version: NodeVersion, outbox: &mut Outbox) {
        outbox.emit_all(self.upgrade.handle_version(from, version).err().map(Effect::Fail));
    }

    pub fn set_process_levels(&mut self, processes: Vec<wire::ProcessLevel>) {
        self.upgrade.set_processes(processes);
    }

    pub fn handle_upgrade_order(&mut self, order: UpgradeOrder) -> Result<(), String> {
        self.upgrade.handle_order(order, self.detector.reachable())
    }

    pub fn handle_levels_stored(&mut self, levels: StoredLevels) {
        self.upgrade.note_stored(levels);
    }

    /// A log of this node is at `level`, so the cluster is too.
    pub fn note_log_level(&mut self, level: FeatureLevel) {
        self.upgrade.note_log_level(level);
    }
}

/// Boots, and disks that were rolled back.
impl Cluster {
    /// `from` reports its current boot. Returns whether that boot is new to this node.
    pub fn handle_boot(&mut self, from: NodeId, incarnation: Incarnation, boot: Boot) -> bool {
        self.rollback.handle_boot(from, incarnation, boot)
    }

    /// `from` reports the boots of this node that it knows, and whether its own disk is confirmed.
    pub fn handle_known_boots(&mut self, from: NodeId, boots: &PeerBoots, is_confirmed: bool) {
        self.rollback.handle_known_boots(from, self.incarnations.own(), (boots, is_confirmed));
    }

    pub fn handle_boots_stored(&mut self, boots: &BTreeMap<NodeId, PeerBoots>) {
        self.rollback.note_stored(boots);
    }

    pub fn handle_log_reached(&mut self, reached: u64) {
        self.rollback.note_reached(reached);
    }

    /// Re-evaluates whether this node may vote, and whether its disk must be discarded. Returns whether the former has changed.
    pub fn check_rollback(&mut self, now: Mono, replicas: &Replicas, map: &ShardMap, outbox: &mut Outbox) -> bool {
        let has_changed = self.rollback.check(now);

        if let Some(witness) = self.rollback.witness_for_discard()
            && replicas
                .iter()
                .all(|(shard, replica)| self.is_held_elsewhere(shard, replica.paxos().configuration(), map))
            && !replicas.iter().any(|(_, replica)| self.has_unserved_child(replica.state()))
        {
            self.rollback.note_discarded();
            outbox.emit(Effect::DiscardDisk(witness));
        }
        has_changed
    }

    /// Whether `state` has land that was split off since, and that nobody serves. It may be the last copy of that land.
    fn has_unserved_child(&self, state: &State) -> bool {
        let children = self.detector.reachable().iter().flat_map(|peer| self.health.unserved_children(*peer));
        children.filter_map(|child| child.begins()).any(|first| state.holds(first))
    }

    /// Whether the peers have everything of `shard`. The voters of the local `configuration` may have lost their disks or left the shard
    /// since, so the proof is a peer that serves it.
    fn is_held_elsewhere(&self, shard: ShardId, configuration: &Configuration, map: &ShardMap) -> bool {
        let quorum = &configuration.quorum;
        let has_quorums =
            |counts: &dyn Fn(NodeId) -> bool| quorum.accept_quorum_where(counts) && quorum.prepare_quorum_where(counts);
        let is_sound = |node| self.rollback.is_peer_confirmed(node) && self.detector.reachable().contains(&node);

        // Programs below feature level 3 do not report what they serve.
        let sends_no_reports = |voter: &NodeId| self.upgrade.is_known_to_lack(*voter, FeatureLevel::THIRD);
        if quorum.voters().iter().any(sends_no_reports) {
            return has_quorums(&|voter| is_sound(voter) && !self.has_stale_incarnation(configuration, voter));
        }

        // After a merge, another shard has the land.
        let owner = shard.begins().map_or(shard, |first| map.shard_of(first).shard);
        has_quorums(&is_sound) && self.peers.iter().any(|&peer| is_sound(peer) && self.reports_serving(peer, owner))
    }
}
