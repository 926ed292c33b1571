//! Decides which shards are *served*: a write to them would be chosen now. It combines this node's measurements with the peers' reports.

use super::Cluster;
use crate::clock::Mono;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use paxos::{NodeId, Slot};
use placement::{ShardId, ShardInfo, ShardMap};
use primitives::FeatureLevel;
use shard::Replica;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use wire::memory::MemoryState;
use wire::peer::{self, PeerMessage};

/// What this node knows at one moment about the service of shards.
#[derive(Clone, Copy)]
pub(crate) struct Service<'a> {
    pub now: Mono,
    pub cluster: &'a Cluster,
    pub replicas: &'a Replicas,
    /// Whether this node's disk is sound.
    pub is_writable: bool,
}

impl Service<'_> {
    /// The shards of `map` that are not served.
    pub fn unserved(self, map: &ShardMap) -> Vec<ShardId> {
        let reports = self.reports().chain(self.cluster.health.relays());
        let reported: BTreeSet<ShardId> = reports.flat_map(|(_, served)| served).copied().collect();
        let is_unserved = |row: &&ShardInfo| !reported.contains(&row.shard) && !self.knows_served(row);
        map.shards().iter().filter(is_unserved).map(|row| row.shard).collect()
    }

    /// Whether no shard of `map` is served. This is fast while most are.
    pub fn is_nothing_served(self, map: &ShardMap) -> bool {
        self.reports().chain(self.cluster.health.relays()).all(|(_, served)| served.is_empty())
            && !map.shards().iter().any(|row| self.knows_served(row))
    }

    /// The leader of the replica's shard, if that leader serves it.
    pub fn serving_leader(self, shard: ShardId, replica: &Replica) -> Option<NodeId> {
        let Cluster { me, detector, health, .. } = self.cluster;
        replica.leader().filter(|&leader| {
            if leader == *me {
                self.serves(shard, replica)
            } else {
                detector.healthy(self.now, leader, replica.paxos().quorum())
                    && !health.is_denied(self.now, shard, leader)
            }
        })
    }

    /// The peer that reports serving `shard`, if `leader` has stopped doing so.
    pub fn server_instead_of(self, shard: ShardId, leader: NodeId) -> Option<NodeId> {
        self.cluster.health.is_denied(self.now, shard, leader).then(|| self.reported_server(shard)).flatten()
    }

    /// A reachable peer that reports serving `shard`.
    pub fn reported_server(self, shard: ShardId) -> Option<NodeId> {
        self.reports().find(|(_, served)| served.binary_search(&shard).is_ok()).map(|(node, _)| node)
    }

    /// The shards that each reachable peer reports serving.
    fn reports(&self) -> impl Iterator<Item = (NodeId, &[ShardId])> {
        self.cluster.detector.reachable().iter().filter_map(|node| Some((*node, self.cluster.health.served_by(*node)?)))
    }

    fn knows_served(self, row: &ShardInfo) -> bool {
        if let Some(replica) = self.replicas.get(row.shard) {
            return self.serving_leader(row.shard, replica).is_some();
        }
        // Programs below feature level 3 send no reports.
        let Cluster { detector, upgrade, .. } = self.cluster;
        row.voters
            .iter()
            .any(|voter| detector.reachable().contains(voter) && upgrade.reads(*voter) < FeatureLevel::THIRD)
    }

    /// Whether the replica leads, and a write to it would be chosen now.
    fn serves(self, shard: ShardId, replica: &Replica) -> bool {
        let (cluster, configuration) = (self.cluster, replica.paxos().configuration());
        let votes = |voter| {
            cluster.is_reachable(self.now, voter)
                && cluster.rollback.is_boot_stored(voter)
                && !cluster.has_stale_incarnation(configuration, voter)
                && cluster.health.would_vote(voter, configuration.number)
        };
        replica.paxos().is_leader()
            && self.is_writable
            && configuration.quorum.accept_quorum_where(votes)
            && !cluster.health.is_stuck(self.now, shard, replica.applied())
    }
}

impl Cluster {
    /// Whether `peer` is reachable, and has reported that it serves `shard`.
    pub fn reports_serving(&self, peer: NodeId, shard: ShardId) -> bool {
        self.health.served_by(peer).is_some_and(|served| served.binary_search(&shard).is_ok())
            && self.detector.reachable().contains(&peer)
    }

    /// The peers that reach the serving leader of `shard`, if this node does not.
    pub fn relays(&self, shard: ShardId) -> impl Iterator<Item = NodeId> {
        self.health.relays().filter(move |(_, shards)| shards.binary_search(&shard).is_ok()).map(|(node, _)| node)
    }

    /// Whether `node` is a steady way to the `leader` of `shard`, or to one that this node does not know.
    pub fn is_detour(&self, now: Mono, node: NodeId, shard: ShardId, leader: Option<NodeId>) -> bool {
        let reaches_leader = leader.is_some_and(|leader| self.detector.peer_reaches(node, leader));
        self.detector.is_steady(now, node) && (reaches_leader || self.relays(shard).any(|relay| relay == node))
    }

    /// The shards that are served beyond a link that is cut or flaps.
    pub fn shards_beyond_bad_links(&self, now: Mono) -> BTreeSet<ShardId> {
        let flapping = self.close_peers().filter(|peer| self.detector.flaps(now, *peer));
        let relayed = self.health.relays().map(|(_, shards)| shards);
        flapping.filter_map(|peer| self.health.served_by(peer)).chain(relayed).flatten().copied().collect()
    }

    /// Whether `node` has not reported a stalled or a full disk.
    pub fn has_sound_disk(&self, node: NodeId) -> bool {
        self.health.is_writable(node)
    }

    /// The voter that has last reported serving the shard. A far leader that has died is still reachable when its successor reports.
    pub fn latest_server(&self, info: &ShardInfo) -> Option<NodeId> {
        let servers = info.voters.iter().copied().filter(|voter| self.reports_serving(*voter, info.shard));
        servers.max_by_key(|voter| self.health.listed_at(*voter))
    }

    /// The nodes that are short of memory, perhaps including this one.
    pub fn short_of_memory(&self) -> &BTreeMap<NodeId, MemoryState> {
        self.health.memory()
    }

    pub fn set_memory(&mut self, state: MemoryState) {
        self.health.set_memory(self.me, state);
    }

    pub fn handle_health(&mut self, now: Mono, from: NodeId, report: peer::Health) {
        self.health.handle_report(now, from, report);
    }

    /// Measures the shards that this node `leads`, and reports to the peers.
    pub fn report_health(
        &mut self,
        now: Mono,
        leads: &BTreeSet<ShardId>,
        replicas: &Replicas,
        map: &ShardMap,
        is_writable: bool,
        outbox: &mut Outbox,
    ) {
        self.health.expire_relays(now);
        if self.health.is_due(now, replicas.len()) {
            let led = || replicas.among(leads);
            self.health
                .note_leaders(now, led().map(|(shard, replica)| (shard, replica.applied(), last_due(now, replica))));
            self.health
                .note_followers(now, replicas.iter().filter_map(|(shard, replica)| Some((shard, replica.leader()?))));
            let service = Service { now, cluster: self, replicas, is_writable };
            let served =
                led().filter(|(shard, replica)| service.serves(*shard, replica)).map(|(shard, _)| shard).collect();
            self.health.publish(served);
        }
        if self.upgrade.own_reads() >= FeatureLevel::THIRD {
            let is_due = |peer: &NodeId| {
                self.detector.addressed().binary_search(peer).is_ok()
                    || !self.health.is_in_sync(*peer) && self.detector.reachable().contains(peer)
            };
            for peer in self.peers.iter().copied().filter(is_due).collect::<Vec<_>>() {
                let mut report = self.health.report(peer, is_writable, self.is_founded());
                if self.upgrade.reads(peer) >= FeatureLevel::FIFTH {
                    report.memory = self.health.memory().get(&self.me).copied().unwrap_or_default();
                }
                if self.detector.is_close(peer) && self.is_reachable(now, peer) && self.forwards_with(peer) {
                    report.relayed = self.served_beyond(peer);
                }
                // A node with a rolled-back disk never announces its boot.
                if !self.rollback.is_boot_stored(peer) && self.upgrade.reads(peer) >= FeatureLevel::FIFTH {
                    report.unserved_children = Service { now, cluster: self, replicas, is_writable }.unserved(map);
                    report.unserved_children.retain(|shard| shard.begins().is_some());
                }
                outbox.send(peer, PeerMessage::Health(Box::new(report)));
            }
        }
    }

    /// Whether the programs of this node and of `peer` both know forwarding.
    pub fn forwards_with(&self, peer: NodeId) -> bool {
        self.upgrade.reads(peer).min(self.upgrade.own_reads()) >= FeatureLevel::SEVENTH
    }

    /// The shards to whose leaders this node could forward, and that `peer` does not reach; ascending.
    fn served_beyond(&self, peer: NodeId) -> Vec<ShardId> {
        let leaders = self.detector.unreached_by(peer).filter(|leader| self.forwards_with(*leader));
        let shards: BTreeSet<&ShardId> = leaders.filter_map(|leader| self.health.served_by(leader)).flatten().collect();
        shards.into_iter().copied().collect()
    }
}

/// The last slot that a leader has to apply. A frozen shard takes no write until it is merged, so it always has one more.
fn last_due(now: Mono, replica: &Replica) -> Slot {
    let paxos = replica.paxos();
    let has_more = replica.has_queued() && replica.deferred_until(now).is_none() || replica.state().frozen().is_some();
    Slot(paxos.chosen().0 + paxos.in_flight() + u64::from(has_more))
}
