//! Once faults have stood still, a node reports a shard as served exactly if a client beside it succeeds in claiming a field there.
//!
//! The cluster goes on by itself meanwhile: the operator repairs, a disk turns out to be full. So only reports that stay the same from
//! before the first claim until after the last one are judged.

use super::{Cluster, Event};
use crate::clock::{MS, SECOND, Time};
use crate::fault::FREEZE_DURATION;
use crate::oracle::PlayerNo;
use crate::player::{Operation, Player};
use crate::test_world::bucket_of;
use client_proto::OpId;
use wire::RequestNo;
use world::{CharacterId, Command, FeatureLevel, FieldId};

/// Stalls end, and suspicions settle, within this time after the last fault.
const SETTLING_TIME: u64 = 5 * SECOND;
/// Claims are begun within this time after the last fault. Later the reports have time to follow what the claims have caused.
const CLAIM_WINDOW: std::ops::Range<u64> = 6 * SECOND..9 * SECOND;
const SAMPLE_INTERVAL: u64 = 100 * MS;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct HealthCheck {
    since: Time,
    probes: Vec<Probe>,
}

/// What one client and the node beside it find of one field's shard.
#[derive(Debug)]
struct Probe {
    player: PlayerNo,
    field: FieldId,
    /// Whether the shard was ever reported as served, and whether as unserved. Without a report both are set.
    reported: (bool, bool),
    under_way: Option<OpId>,
    /// The numbers of the claims that the client has given up.
    timed_out: Vec<RequestNo>,
    attempts: u32,
    succeeded: bool,
}

impl HealthCheck {
    /// An operation of `player` has ended, and was decided or not.
    pub fn on_completed(&mut self, player: PlayerNo, op: OpId, request: Option<RequestNo>, decided: bool) {
        if let Some(probe) = self.probes.iter_mut().find(|probe| probe.player == player && probe.under_way == Some(op))
        {
            probe.under_way = None;
            probe.succeeded |= decided;
            probe.timed_out.extend(request.filter(|_| !decided));
        }
    }
}

impl Cluster {
    /// The faults that are in effect stay for [`FREEZE_DURATION`].
    pub fn freeze_faults(&mut self) {
        self.network.clear_faults();
        let fields = self.pools.iter().filter_map(Player::health_field);
        let players = 0..self.players.len().min(self.machines.len());
        let probe = |player, field| Probe {
            player,
            field,
            reported: (false, false),
            under_way: None,
            timed_out: Vec::new(),
            attempts: 0,
            succeeded: false,
        };
        let probes = fields.flat_map(|field| players.clone().map(move |player| probe(player, field))).collect();
        self.health_check = HealthCheck { since: self.now, probes };
        self.queue.schedule(self.now.plus(SETTLING_TIME), Event::SampleHealth);
    }

    pub(super) fn sample_health(&mut self) {
        let passed = self.now.since(self.health_check.since);
        let mut probes = std::mem::take(&mut self.health_check.probes);
        for probe in &mut probes {
            let report = self.report_on(probe);
            probe.reported = (probe.reported.0 || report != Some(false), probe.reported.1 || report != Some(true));
            if CLAIM_WINDOW.contains(&passed) && !probe.succeeded && probe.under_way.is_none() {
                let claim = Command::Claim { field: probe.field, character: CharacterId(0) };
                probe.under_way = self.start_op(probe.player, Operation::Command(claim), None);
                probe.attempts += u32::from(probe.under_way.is_some());
            }
        }
        if passed + SAMPLE_INTERVAL < FREEZE_DURATION {
            self.health_check.probes = probes;
            return self.queue.schedule(self.now.plus(SAMPLE_INTERVAL), Event::SampleHealth);
        }
        for Probe { player, field, reported: (served, unserved), timed_out, attempts, succeeded, .. } in probes {
            // A claim that is decided after its client's time-out shows neither: the shard is slow.
            let is_slow = !succeeded && timed_out.iter().any(|request| self.oracle.is_answered(player, *request));
            if served == unserved || attempts == 0 || is_slow {
                continue;
            }
            if served != succeeded {
                let (node, shard) = (self.players[player].home(), self.map.shard_of(bucket_of(field)).shard);
                let what = format!(
                    "{node} reports shard {shard} as served: {served}; a claim of client {player} succeeds: {succeeded}"
                );
                return self.oracle.report(self.now, "health", what);
            }
            self.stats.seen_served += u64::from(served);
            self.stats.seen_unserved += u64::from(unserved);
        }
    }

    /// Whether the node beside the probe's client reports the shard as served. `None` if it cannot say: it is off, has yet to hear of a
    /// split, or its cluster has programs that do not report.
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
