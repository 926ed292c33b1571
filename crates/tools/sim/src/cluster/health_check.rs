//! Checks health reports while faults are frozen: a node must report a shard as served exactly if a client beside it can claim a field
//! there.
//!
//! The cluster still changes meanwhile (the operator repairs, a disk turns out to be full), so only reports that stay constant from before
//! the first claim until after the last are checked.

use super::{Cluster, Event};
use crate::clock::{Micros, Time};
use crate::machine::Machine;
use crate::oracle::PlayerNo;
use crate::player::{Operation, Player};
use crate::test_world::bucket_of;
use client_proto::{Failure, OpId};
use paxos::NodeId;
use wire::RequestNo;
use world::{CharacterId, Command, FeatureLevel, FieldId};

/// Disk stalls end and failure detectors settle within this time after the last fault.
const SETTLING_TIME: Micros = Micros::from_ms(5_000);
/// When claims are started, relative to the last fault. The remaining time lets the reports reflect what the claims caused.
const CLAIM_WINDOW: std::ops::Range<Micros> = Micros::from_ms(6_000)..Micros::from_ms(9_000);
const SAMPLE_INTERVAL: Micros = Micros::from_ms(100);

/// The probes of the current freeze.
#[derive(Debug, Default)]
pub(super) struct HealthCheck {
    since: Time,
    probes: Vec<Probe>,
}

/// One client's claims of one field, and what its home node reports of that field's shard.
#[derive(Debug)]
struct Probe {
    player: PlayerNo,
    field: FieldId,
    /// Whether the shard was ever reported as served, and whether as unserved. Without a report both are set.
    reported: (bool, bool),
    in_flight: Option<OpId>,
    /// The request numbers of the claims that failed at the client.
    timed_out: Vec<RequestNo>,
    attempts: u32,
    succeeded: bool,
    is_banned: bool,
}

impl HealthCheck {
    /// Records the result of an operation, if it was a probe's claim.
    pub fn on_completed(&mut self, player: PlayerNo, op: OpId, request: Option<RequestNo>, failure: Option<&Failure>) {
        if let Some(probe) = self.probes.iter_mut().find(|probe| probe.player == player && probe.in_flight == Some(op))
        {
            probe.in_flight = None;
            probe.succeeded |= failure.is_none();
            probe.timed_out.extend(request.filter(|_| failure.is_some()));
            // Simulated players go on while they are banned. The leader refuses their forwarded commands whether it serves or not.
            probe.is_banned |= matches!(failure, Some(Failure::NotAllowed { .. }));
        }
    }
}

impl Cluster {
    /// Starts the health check. Returns how long the current faults must stay in effect.
    pub fn freeze_faults(&mut self) -> Micros {
        self.network.clear_faults();
        let fields = self.pools.iter().filter_map(Player::health_field);
        let players = 0..self.players.len().min(self.machines.len());
        let probe = |player, field| Probe {
            player,
            field,
            reported: (false, false),
            in_flight: None,
            timed_out: Vec::new(),
            attempts: 0,
            succeeded: false,
            is_banned: false,
        };
        let probes = fields.flat_map(|field| players.clone().map(move |player| probe(player, field))).collect();
        self.health_check = HealthCheck { since: self.now, probes };
        self.queue.schedule(self.now.plus(SETTLING_TIME), Event::SampleHealth);
        self.plan.freeze_duration()
    }

    pub(super) fn sample_health(&mut self) {
        let passed = self.now.since(self.health_check.since);
        let mut probes = std::mem::take(&mut self.health_check.probes);
        for probe in &mut probes {
            let report = self.report_on(probe);
            probe.reported = (probe.reported.0 || report != Some(false), probe.reported.1 || report != Some(true));
            if CLAIM_WINDOW.contains(&passed) && !probe.succeeded && !probe.is_banned && probe.in_flight.is_none() {
                let claim = Command::Claim { field: probe.field, character: CharacterId(0) };
                probe.in_flight = self.start_op(probe.player, Operation::Command(claim), None);
                probe.attempts += u32::from(probe.in_flight.is_some());
            }
        }
        if passed + SAMPLE_INTERVAL < self.plan.freeze_duration() {
            self.health_check.probes = probes;
            return self.queue.schedule(self.now.plus(SAMPLE_INTERVAL), Event::SampleHealth);
        }
        for Probe { player, field, reported: (served, unserved), timed_out, attempts, succeeded, is_banned, .. } in
            probes
        {
            // A claim decided after its client timed out is inconclusive: the shard is only slow.
            let is_decided =
                |request| self.oracle.is_answered(player, request) || self.oracle.has_expired(player, request);
            let is_slow = !succeeded && timed_out.into_iter().any(is_decided);
            if served == unserved || attempts == 0 || is_slow || is_banned {
                continue;
            }
            let (node, shard) = (self.players[player].home(), self.map.shard_of(bucket_of(field)).shard);
            if served != succeeded && (served || self.knows_every_relay(node)) {
                let what = format!(
                    "{node} reports shard {shard} as served: {served}; a claim of client {player} succeeds: {succeeded}"
                );
                return self.oracle.report(self.now, "health", what);
            }
            self.stats.seen_served += u64::from(served);
            self.stats.seen_unserved += u64::from(unserved);
        }
    }

    /// Whether `node` hears of every peer through which its clients may be served. Far peers and earlier releases do not tell, and
    /// no peer tells a node whose full disk keeps it from answering after a start.
    fn knows_every_relay(&self, node: NodeId) -> bool {
        let reaches_all = self.plan.node_ids().all(|peer| self.network.is_open_both_ways(node, peer));
        let tells = |machine: &Machine| {
            let is_close =
                machine.id() == node || machine.host().is_none_or(|host| host.close_peers().any(|peer| peer == node));
            is_close && machine.levels().reads() >= FeatureLevel::SEVENTH
        };
        reaches_all || !self.machine(node).disk().is_full() && self.member_machines().all(tells)
    }

    /// Whether the client's home node reports the shard as served. `None` if the node is down or has not learned of a split, or if some
    /// node runs a release without health reports.
    fn report_on(&self, probe: &Probe) -> Option<bool> {
        let machine = self.machine(self.players[probe.player].home());
        let all_report = self.member_machines().all(|machine| machine.levels().reads() >= FeatureLevel::THIRD);
        let host = machine.host().filter(|_| all_report && machine.is_awake() && !machine.is_retired())?;
        let bucket = bucket_of(probe.field);
        let shard =
            Some(host.map().shard_of(bucket).shard).filter(|shard| *shard == self.map.shard_of(bucket).shard)?;
        Some(!host.unserved(machine.now(self.now).mono).contains(&shard))
    }
}
