//! Loses a majority of the nodes for good, and recovers the cluster as `admin recover` does, while the players go on.

use super::backups::{CLUSTER, scratch};
use super::{Cluster, Event};
use crate::clock::{MS, Micros, SECOND};
use crate::fault::Fault;
use crate::machine::Machine;
use crate::network::index;
use crate::random::Random;
use crate::tools::Environment;
use archive::recovery::{Archived, LossReport, Recovery};
use archive::{Catalog, Error, MemoryStore};
use futures_util::future::{Either, FutureExt, select};
use paxos::NodeId;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::pin::pin;
use std::rc::Rc;
use world::{Bucket, FieldId, PlayerName};

/// An operator who is refused tries this often, a second apart: the survivors take time to miss the lost nodes.
const MAX_ATTEMPTS: u32 = 12;
/// The probability that an attempt is killed.
const KILL_PPM: u32 = 300_000;

/// The recovery of a run.
#[derive(Debug, Default)]
pub(super) struct Salvage {
    /// Set by the tool when it ends.
    ended: Rc<RefCell<Option<Result<LossReport, Error>>>>,
    report: Option<LossReport>,
}

/// What the tool needs for each attempt.
struct RecoveryTool {
    environment: Rc<Environment>,
    lost: BTreeSet<NodeId>,
    archive: MemoryStore,
    memory_bytes: usize,
}

impl RecoveryTool {
    async fn run(self, mut random: Random, is_killed: bool) -> Result<LossReport, Error> {
        let mut attempts = 0;
        loop {
            self.environment.pause(SECOND).await;
            attempts += 1;
            let is_killed = is_killed && attempts < MAX_ATTEMPTS / 2 && random.chance(KILL_PPM);
            // The first two seconds are the wait for leases.
            let lifetime = if is_killed { 2 * SECOND + random.duration(600 * MS) } else { Micros::MAX };
            match select(pin!(self.attempt(random.bits())), pin!(self.environment.pause(lifetime))).await {
                Either::Left((result, _)) if result.is_ok() || attempts == MAX_ATTEMPTS => return result,
                Either::Left((Err(error @ Error::Inconsistent(_)), _)) => return Err(error),
                Either::Left(_) | Either::Right(_) => {}
            }
        }
    }

    async fn attempt(&self, id: u64) -> Result<LossReport, Error> {
        let (nodes, lost, mut archived) = (&*self.environment, self.lost.clone(), self.load_archive().await?);
        Recovery { nodes, cluster: CLUSTER, lost, id, policy: None }
            .run(archived.as_mut(), scratch(self.memory_bytes), &|_| ())
            .await
    }

    async fn load_archive(&self) -> Result<Option<Archived>, Error> {
        let Ok(catalog) = Catalog::read(&self.archive).await else { return Ok(None) };
        let Some(point) = catalog.last_round() else { return Ok(None) };
        Archived::load(&self.archive, catalog.source, point, scratch(self.memory_bytes)).await.map(Some)
    }
}

impl Cluster {
    /// Stops these nodes, and starts a recovery without them. It uses the archive, if there is one.
    pub fn lose(&mut self, lost: &[NodeId]) {
        for &node in lost {
            self.crash(node);
            self.machines[index(node)].retire();
        }
        self.network.heal();
        self.network.clear_faults();
        self.backups.repair();
        let survivor = self.member_machines().next().expect("a node survives").id();
        self.plan.tools_at = survivor;
        let survived = self.surviving_owners();
        self.oracle.on_history_lost(survived);
        self.residency.forget_history();
        let tool = RecoveryTool {
            environment: self.tools.environment(),
            lost: lost.iter().copied().collect(),
            archive: self.archive().clone(),
            memory_bytes: self.plan.settings.memory_bytes,
        };
        let ended = Rc::clone(&self.salvage.ended);
        let run = tool.run(Random::new(self.random.bits()), self.plan.workload.act_every > Micros(0));
        self.spawn(run.map(move |result| *ended.borrow_mut() = Some(result)));
    }

    /// The owners that a survivor has applied of the fields that nobody contends for.
    fn surviving_owners(&self) -> Vec<(FieldId, PlayerName)> {
        let (chunks, mut owners) = (self.oracle.touched_chunks(), Vec::new());
        for (machine, info) in
            self.member_machines().flat_map(|it| self.map.shards().iter().map(move |info| (it, info)))
        {
            let Ok(land) = self.land(info.shard, machine.id(), &chunks) else { continue };
            let uncontended = self.oracle.touched_fields().filter(|field| self.keeps_its_owner(*field));
            owners.extend(uncontended.filter_map(|field| Some((field, land.field(field).owner?))));
        }
        owners
    }

    /// After a recovery the oracle no longer follows splits and merges.
    pub(super) fn adopt_controllers_map(&mut self) {
        if let Some(map) = self.controller().and_then(|node| Some(self.machine(node).host()?.map().clone())) {
            self.oracle.adopt_map(map.clone());
            self.map = map;
        }
    }

    /// Whether `node` was lost. It stays a member of a shard that has kept its quorum, until there is a node to replace it.
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.oracle.is_history_lost() && self.machine(node).is_retired()
    }

    /// What the recovery has reported, once it has succeeded.
    pub fn salvage_report(&self) -> Option<&LossReport> {
        self.salvage.report.as_ref()
    }

    /// Begins the final phase when the recovery has ended.
    pub(super) fn check_salvage(&mut self) {
        match self.salvage.ended.take() {
            None => {}
            Some(Ok(report)) => {
                self.trace.note(self.now, || format!("**         recovered: {report:?}"));
                self.stats.recoveries += 1;
                self.stats.recovered_shards += report.recovered.len() as u64;
                self.stats.adopted += report.recovered.iter().map(|shard| shard.adopted).sum::<u64>();
                self.stats.settled_players += report.players.len() as u64;
                self.salvage.report = Some(report);
                self.queue.schedule(self.now, Event::Fault(Box::new(Fault::RepairAll)));
            }
            Some(Err(Error::Refused(_))) if !self.is_all_land_held() => self.recovery.abandon(),
            Some(Err(error)) => self.oracle.report(self.now, "recovery", error),
        }
    }

    /// Whether every bucket is in some survivor's replica, so that a recovery must be possible. A leftover of a merged shard does not count.
    fn is_all_land_held(&self) -> bool {
        let hosts = self.member_machines().filter_map(Machine::host);
        let replicas = hosts.flat_map(|host| host.replicas().filter(|(shard, _)| !host.map().ended().has(*shard)));
        let ranges: Vec<_> = replicas.filter_map(|(_, replica)| Some(replica.state().genesis()?.buckets)).collect();
        (0..=u16::MAX).map(Bucket).all(|bucket| ranges.iter().any(|(first, last)| (*first..=*last).contains(&bucket)))
    }
}
