//! The final phase of a run: repairs all faults, checks that the cluster recovers within a time limit, and collects the final state for the
//! oracle.

use super::{Cluster, Event};
use crate::clock::{Clock, Micros, SECOND, Time};
use crate::network::index;
use crate::oracle::Lands;
use crate::player::{Operation, Player};
use crate::test_world::{self, FieldPool};
use archive::SLOW_REQUEST_TIMEOUT;
use host::STABLE_PERIOD;
use land::Land;
use land::LazyPage;
use paxos::{Configuration, NodeId};
use placement::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use world::{CharacterId, ChunkId, Command, FeatureLevel};

/// How often recovery is checked.
const CHECK_INTERVAL: Micros = Micros::from_ms(250);

/// The progress of the final phase.
#[derive(Debug)]
pub(super) struct Recovery {
    /// When all faults were repaired.
    repaired_at: Option<Time>,
    /// Each shard's configuration number at the last check, and when one of them last changed.
    configurations: BTreeMap<ShardId, u64>,
    reconfigured_at: Time,
    /// When the cluster was last found recovered, in a run that had yet to reach its minimum length.
    settled_at: Time,
    /// One probe for each founding shard.
    probes: Vec<LivenessProbe>,
    complete: bool,
    /// Whether a lost shard has no copy, so that the world cannot go on.
    abandoned: bool,
}

/// Claims of fresh fields, repeated until one succeeds and shows that the shard is live.
#[derive(Clone, Copy, Debug, Default)]
struct LivenessProbe {
    attempts: usize,
    in_flight: bool,
    passed: bool,
}

impl Recovery {
    /// The state before the repair.
    pub fn new(pools: &[FieldPool]) -> Self {
        // With thousands of shards, the test world has too few chunks to probe each.
        let probe = |pool| LivenessProbe { passed: Player::health_field(pool).is_none(), ..LivenessProbe::default() };
        Self {
            repaired_at: None,
            configurations: BTreeMap::new(),
            reconfigured_at: Time::ZERO,
            settled_at: Time::ZERO,
            probes: pools.iter().map(probe).collect(),
            complete: false,
            abandoned: false,
        }
    }

    /// Whether the cluster has recovered.
    pub fn is_complete(&self) -> bool {
        self.complete
    }

    /// Ends the run without a final check.
    pub fn abandon(&mut self) {
        (self.complete, self.abandoned) = (true, true);
    }

    pub fn is_abandoned(&self) -> bool {
        self.abandoned
    }

    /// Records that the probe of this shard has succeeded.
    pub fn passed(&mut self, shard: usize) {
        self.probes[shard].passed = true;
    }

    /// Records that a probe's claim has failed. The next check starts another.
    pub fn failed(&mut self, shard: usize) {
        self.probes[shard].in_flight = false;
    }
}

impl Cluster {
    /// Repairs all faults. The recovery time-out starts once the disks have finished their queued jobs.
    pub fn repair_all(&mut self) {
        self.network.heal();
        self.network.clear_faults();
        self.repair_disks();
        self.plan.settings.trim_eagerly = false;
        self.backups.repair();
        if let Some(service) = &self.feed {
            service.has_faults.set(false);
        }
        for (machine, clock) in self.machines.iter_mut().zip(&self.plan.clocks) {
            machine.set_wall_clock(clock.wall_ahead_ms);
        }
        for node in self.plan.node_ids() {
            self.resume(node);
            if !self.machines[index(node)].is_damaged() {
                self.start(node);
            }
        }
        let busy = self.machines.iter().map(|machine| machine.disk().busy_until());
        self.recovery.repaired_at = Some(busy.fold(self.now, Time::max));
        self.note_configurations();
        self.wake_operator();
        for shard in 0..self.recovery.probes.len() {
            self.start_probe(shard);
        }
        self.queue.schedule(self.now.plus(CHECK_INTERVAL), Event::CheckRecovery);
    }

    /// Ends the players' random workload.
    pub fn stop_playing(&mut self) {
        self.plan.workload.act_until = self.now;
    }

    /// When all faults were repaired, if they were.
    pub fn repaired_at(&self) -> Option<Time> {
        self.recovery.repaired_at
    }

    /// Claims a fresh field of a shard, to show that the shard is live.
    fn start_probe(&mut self, shard: usize) {
        let number = shard % self.players.len();
        let attempt = self.recovery.probes[shard].attempts;
        let Some(field) = Player::liveness_field(&self.pools[shard], attempt) else { return };
        let claim = Command::Claim { field, character: CharacterId(0) };
        if self.start_op(number, Operation::Command(claim), Some(shard)).is_some() {
            let probe = &mut self.recovery.probes[shard];
            (probe.attempts, probe.in_flight) = (attempt + 1, true);
        }
    }

    pub(super) fn check_recovery(&mut self) {
        let Some(since) = self.recovery.repaired_at else { return };
        self.note_configurations();
        let blocker = self.recovery_blocker().or_else(|| {
            self.restart_subscribers();
            self.stale_subscriber()
        });
        let blocker = blocker.map(|what| (what, self.cluster_deadline(since)));
        match blocker.or_else(|| Some((self.tools_blocker(since)?, self.tools_deadline(since)))) {
            None if self.now >= self.plan.limits.min_duration
                && self.stats.commands >= self.plan.workload.min_commands =>
            {
                self.recovery.complete = true;
                return;
            }
            Some((what, deadline)) if self.now > deadline => {
                let seconds = deadline.since(since) / SECOND;
                return self.oracle.report(self.now, "liveness", format!("{seconds} s after the repair, {what}"));
            }
            Some((what, _)) => self.trace.note(self.now, || format!("--         not recovered: {what}")),
            None => self.recovery.settled_at = self.now,
        }

        // A configuration change requested before the repair may since have added the incarnation of a lost disk.
        self.wake_operator();
        for shard in 0..self.recovery.probes.len() {
            let probe = self.recovery.probes[shard];
            if !probe.in_flight && !probe.passed {
                self.start_probe(shard);
            }
        }
        self.queue.schedule(self.now.plus(CHECK_INTERVAL), Event::CheckRecovery);
    }

    fn note_configurations(&mut self) {
        for info in self.map.shards() {
            let Some(Configuration { number, .. }) = self.configuration(info.shard) else { continue };
            if self.recovery.configurations.insert(info.shard, number).is_some_and(|before| before != number) {
                self.recovery.reconfigured_at = self.now;
            }
        }
    }

    /// The controller moves no replica to a node that has been up for less than [`STABLE_PERIOD`]. So the time-out starts with the last
    /// change of members, but no later than that period after the repair. Work that begins after a recovery, such as a split, has a
    /// time-out of its own.
    fn cluster_deadline(&self, repaired_at: Time) -> Time {
        let start = self.recovery.reconfigured_at.clamp(repaired_at, repaired_at.plus(STABLE_PERIOD));
        start.max(self.recovery.settled_at).plus(self.plan.limits.recovery_timeout)
    }

    /// A tool whose request was lost just before the repair does nothing until that request times out.
    fn tools_deadline(&self, repaired_at: Time) -> Time {
        self.cluster_deadline(repaired_at).plus(Micros::from_secs(SLOW_REQUEST_TIMEOUT.as_secs()))
    }

    /// Describes what the history service or the archiver still lacks.
    fn tools_blocker(&self, repaired_at: Time) -> Option<String> {
        let backup = || format!("the last restore point is of {:?}", self.backed_up_at());
        self.feed_lag().or_else(|| self.is_backup_overdue(repaired_at).then(backup))
    }

    /// Describes the first condition of recovery that does not hold yet, if any.
    pub fn recovery_blocker(&self) -> Option<String> {
        if let Some(what) = self.pending_repair() {
            return Some(what);
        }
        for machine in self.member_machines() {
            let Some(host) = machine.host() else { return Some(format!("{} is off", machine.id())) };
            if !host.is_ready() {
                return Some(format!("{} is not ready: {} leaderless shards", machine.id(), host.leaderless()));
            }
            let stored = self.controller_replica().map(|replica| &replica.state().directory().record().settings);
            if host.stored_settings().is_none_or(|own| stored.is_some_and(|stored| own != stored)) {
                return Some(format!("{} lacks the stored settings", machine.id()));
            }
        }
        for info in self.map.shards() {
            let target = self.oracle.applied(info.shard);
            let Some(configuration) = self.configuration(info.shard) else {
                return Some(format!("shard {} has no replica", info.shard));
            };
            for node in self.plan.node_ids().filter(|node| !self.is_lost(*node)) {
                let replica = self.machines[index(node)].replica(info.shard);
                if !configuration.contains(node) {
                    match replica {
                        Some(_) => return Some(format!("{node} still holds shard {}, which it has left", info.shard)),
                        None => continue,
                    }
                }
                let applied = replica.map(shard::Replica::applied);
                if applied != Some(target) {
                    return Some(format!("{node} has applied {applied:?} of shard {}, others {target}", info.shard));
                }
                // Until then, the final check would look for pages under the wrong shard.
                if replica.is_some_and(shard::Replica::has_unstored_range_change)
                    || self.machine(node).disk().has_queued_range_change()
                {
                    return Some(format!("{node} has yet to store a split or merge"));
                }
                let land = replica.and_then(|replica| replica.state().game().map(shard::game::Game::land));
                let in_force = land.map(|land| land.rules().version);
                if self.rules().is_some_and(|rules| in_force < Some(rules)) {
                    return Some(format!("{node} has version {in_force:?} of the rules in shard {}", info.shard));
                }
                if let Some(errand) = land.and_then(|land| land.parts().activities.errands_after(None).next()) {
                    return Some(format!("{node} still waits for the report of {errand:?} in shard {}", info.shard));
                }
                if !land.is_none_or(Land::is_settled) {
                    return Some(format!("{node} has an unresolved trade in shard {}", info.shard));
                }
                if let Some((player, chunk)) = land.and_then(|land| land.fields().lapsed().next()) {
                    return Some(format!("{node} still has the lapsed land of {player} in {chunk:?}"));
                }
                let reports = self.plan.features.estate_index
                    && replica.is_some_and(|it| it.state().level() >= FeatureLevel::FOURTH);
                if reports && land.is_some_and(|land| land.estates().owes_estate_reports()) {
                    return Some(format!("{node} still owes reports to the estate index for shard {}", info.shard));
                }
                if let Some(payment) = land.and_then(|land| land.accounts().payments().next()) {
                    return Some(format!("{node} still owes {payment:?} for shard {}", info.shard));
                }
            }
        }
        if let Some(what) =
            self.pending_cheers().or_else(|| self.stale_access_copy()).or_else(|| self.misplaced_replica())
        {
            return Some(what);
        }
        for (shard, probe) in self.recovery.probes.iter().enumerate() {
            if !probe.passed {
                let shard = test_world::shard(shard);
                let ahead =
                    self.oracle.log_time(shard).0.cast_signed() - Clock::default().read(self.now).wall.0.cast_signed();
                return Some(format!("no claim has succeeded in shard {shard}, whose log's clock is {ahead} ms ahead"));
            }
        }
        if let Some(player) = self.players.iter().position(Player::is_waiting) {
            return Some(format!("client {player} still waits for {:?}", self.players[player].first_pending()));
        }
        self.machines.iter().find_map(|machine| {
            // The tools' strong reads are unacknowledged for a round trip, which may fall on every check.
            let shard =
                machine.host()?.retrying_shard().filter(|_| self.now.since(machine.idle_at()) > CHECK_INTERVAL)?;
            Some(format!("{} still retransmits messages of the idle shard {shard}", machine.id()))
        })
    }

    /// The latest configuration of `shard`.
    pub(super) fn configuration(&self, shard: ShardId) -> Option<Configuration> {
        if !self.oracle.is_history_lost() {
            return self.oracle.configuration(shard);
        }
        let known = self.member_machines().filter_map(|machine| Some(self.paxos(machine.id(), shard)?.configuration()));
        known.max_by_key(|configuration| configuration.number).cloned()
    }

    /// The version of the rules that the directory has, if an operator has changed them.
    fn rules(&self) -> Option<u32> {
        Some(self.controller_replica()?.state().directory().rules()?.version)
    }

    /// Passes the land of every replica to the oracle's final check.
    pub(super) fn check_final_state(&mut self) {
        let chunks = self.oracle.touched_chunks();
        let mut lands = Lands::new();
        for info in self.map.shards() {
            let Some(configuration) = self.configuration(info.shard) else { continue };
            for node in configuration.members().filter(|node| !self.is_lost(*node)) {
                match self.land(info.shard, node, &chunks) {
                    Ok(land) => lands.entry(info.shard).or_default().push((node, land)),
                    Err(what) => return self.oracle.report(self.now, "storage", what),
                }
            }
        }
        if self.plan.features.estate_index {
            self.oracle.check_final_estates(self.now, &lands);
        }
        self.check_final_revocations();
        self.check_final_feed(&lands);
        self.oracle.check_final_cheers(self.now, &lands, &self.machines);
        self.oracle.check_final_state(self.now, self.plan.nodes, &lands, |player| self.players[player].client());
    }

    /// The land of a replica, with these chunks, the players' rows and the chests in memory.
    pub(super) fn land(&self, shard: ShardId, node: NodeId, chunks: &BTreeSet<ChunkId>) -> Result<Land, String> {
        let machine = &self.machines[index(node)];
        let replica = machine.replica(shard);
        let land = replica.and_then(|replica| replica.state().game().map(shard::game::Game::land));
        let mut land = land.ok_or_else(|| format!("{node} has no land of shard {shard}"))?.clone();
        let timers = |player| LazyPage::Timers(world::timer::TimersId::of(crate::test_world::SEED, &player));
        let rows = self
            .oracle
            .players()
            .flat_map(|player| [LazyPage::Activity(player), LazyPage::Documents(player), timers(player)]);
        let chests =
            crate::test_world::guilds().map(|key| LazyPage::of_document(key.into(), crate::test_world::chest()));
        let channels = if self.plan.features.channels { self.channels() } else { Vec::new() };
        let lines = channels.iter().map(|channel| LazyPage::Lines(channel.id(crate::test_world::SEED)));
        for wanted in chunks.iter().copied().map(LazyPage::Chunk).chain(rows).chain(chests).chain(lines) {
            if land.lacks_page(wanted) {
                let page = machine.disk().page(shard, wanted).map_err(|error| error.to_string())?;
                land.load_page(wanted, page.as_deref()).map_err(|error| format!("{node}, shard {shard}: {error}"))?;
            }
        }
        Ok(land)
    }
}
