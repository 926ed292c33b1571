//! Applies each [`Fault`] to the cluster, and sends operators' admin requests.

use super::Cluster;
use crate::fault::Fault;
use crate::network::{Partition, index};
use paxos::NodeId;
use placement::directory::{Duty, RestartStep};
use placement::directory::{JobId, Task};
use placement::{ClusterPolicy, PolicyBook, ShardId};
use shard::ConnId;
use wire::controls::ControlAsk;
use wire::{Change, DirectoryAsk, Request, RequestBody};
use world::FeatureLevel;

impl Cluster {
    pub(super) fn inject(&mut self, fault: &Fault) {
        if self.defer(fault) {
            return;
        }
        self.trace.note(self.now, || format!("**         {fault}"));
        match fault {
            Fault::Partition(partition) => self.partition(partition),
            Fault::Heal => self.heal(),
            Fault::Crash(node) => self.crash(*node),
            Fault::Start(node) => self.start(*node),
            Fault::Pause(node) => self.pause(*node),
            Fault::Resume(node) => self.resume(*node),
            Fault::Stall(node, duration) => self.stall(*node, *duration),
            Fault::Fill(node) => self.fill(*node),
            Fault::FreeSpace(node) => self.clear_space(*node),
            Fault::FailSync(node) => self.fail_sync(*node),
            Fault::Corrupt(node) => _ = self.corrupt(*node),
            Fault::Wipe(node) if self.may_become_voter(*node) => {}
            Fault::Wipe(node) => _ = self.wipe(*node),
            Fault::EditConfig(node, roll) => self.edit(*node, *roll),
            Fault::CopyDisk(node) => self.copy_disk(*node),
            Fault::RollBack(node) => {
                // Only if the other disks hold everything that would be lost.
                if self.can_lose_disk(*node) && !self.operator_needs(*node) && !self.may_become_voter(*node) {
                    self.roll_back(&[*node]);
                }
            }
            Fault::StepClock(node, ms) => {
                self.stats.steps += 1;
                self.machines[index(*node)].set_wall_clock(*ms);
            }
            Fault::Transfer(shard, to) => _ = self.transfer(self.nth_shard(u64::from(*shard)), *to),
            Fault::Reconfigure(shard, roll) => self.change_members(self.nth_shard(u64::from(*shard)), *roll),
            Fault::Order(roll) => self.order(*roll),
            Fault::SplitOrMerge(roll) => _ = self.ask_directory(self.split_or_merge(*roll)),
            Fault::Upgrade(node, order) => self.order_upgrade(*node, *order),
            Fault::EditPolicy(node) => self.edit_policy(*node),
            Fault::Unmount => _ = self.unmount(),
            Fault::Mount => self.mount(),
            Fault::Intrude(node, roll) => self.intrude(*node, *roll),
            Fault::DrainAll => self.drain_all(),
            Fault::Lose(nodes) => self.lose(nodes),
            Fault::Freeze => _ = self.freeze_faults(),
            Fault::AskToStop(nodes) => self.begin_advice_check(nodes),
            Fault::RepairAll => self.repair_all(),
        }
    }

    /// The `nth` shard of the map, wrapping around.
    fn nth_shard(&self, nth: u64) -> ShardId {
        let shards = self.map.shards();
        shards[usize::try_from(nth).unwrap_or(0) % shards.len()].shard
    }

    /// Replaces the current partition, if any, with this one.
    pub fn partition(&mut self, partition: &Partition) {
        self.stats.partitions += 1;
        self.network.partition(partition);
    }

    /// Removes the partition.
    pub fn heal(&mut self) {
        self.network.heal();
    }

    /// Asks the leader of `shard` to transfer leadership to `to`. Returns whether the transfer has begun.
    pub fn transfer(&mut self, shard: ShardId, to: NodeId) -> bool {
        let Some(leader) = self.leader(shard).filter(|&leader| leader != to) else { return false };
        let machine = &mut self.machines[index(leader)];
        let now = machine.now(self.now);
        let Some(host) = machine.awake() else { return false };
        let has_begun = host.transfer(now, shard, to).is_ok();
        self.stats.transfers += u64::from(has_begun);
        self.wake_machine(leader);
        has_begun
    }

    /// Asks the leader of `shard` for a random configuration change, selected by `roll`.
    fn change_members(&mut self, shard: ShardId, roll: u64) {
        // Combined with the operator's repairs, the change could leave the shard without a quorum.
        if self.is_being_repaired(shard) {
            return;
        }
        let Some(leader) = self.leader(shard) else { return };
        let Some(configuration) = self.oracle.configuration(shard) else { return };
        let voters = configuration.quorum.voters().to_vec();
        // A shard that was split off after a disk was lost is not on the operator's list yet.
        if voters.iter().any(|voter| !self.machines[index(*voter)].is_intact_member(&configuration)) {
            return;
        }
        let (standbys, outsiders): (Vec<NodeId>, Vec<NodeId>) = self
            .nodes_in_service()
            .into_iter()
            .filter(|node| !voters.contains(node))
            .partition(|node| configuration.contains(*node));
        let pick = |nodes: &[NodeId]| nodes[usize::try_from(roll / 64).unwrap_or(0) % nodes.len()];
        let change = match roll % 8 {
            0..3 if !outsiders.is_empty() => Change::Add(pick(&outsiders)),
            0..4 if !standbys.is_empty() && voters.len() < self.plan.voters => Change::Promote(pick(&standbys)),
            0..6 if !standbys.is_empty() => Change::Replace { old: pick(&voters), new: standbys[0] },
            6 if !standbys.is_empty() => Change::Remove(pick(&standbys)),
            _ if voters.len() > 2 => Change::Remove(pick(&voters)),
            _ => Change::Lead(pick(&voters)),
        };
        self.ask_for(leader, shard, change);
    }

    /// Sends the directory a random order, selected by `roll`.
    fn order(&mut self, roll: u64) {
        let node = NodeId(1 + u32::try_from(roll / 8 % u64::from(self.plan.nodes)).unwrap_or(0));
        let ask = match roll % 8 {
            0..2 => DirectoryAsk::Begin(Task::Drain(node)),
            2 => DirectoryAsk::Begin(Task::DrainLeaders(node)),
            3..5 => DirectoryAsk::Undrain(node),
            5 if (roll / 64).is_multiple_of(2) => DirectoryAsk::Begin(Task::Rebalance),
            5 => DirectoryAsk::Home(self.nth_shard(roll / 128), node),
            6 if (roll / 64).is_multiple_of(3) => DirectoryAsk::Begin(Task::Remove(node)),
            6 => self.split_or_merge(roll / 64),
            7 if (roll / 64).is_multiple_of(5) => {
                let book =
                    if (roll / 512).is_multiple_of(2) { self.plan.policies(None) } else { PolicyBook::default() };
                let policy = Box::new(ClusterPolicy { book: Some(book), ..ClusterPolicy::default() });
                DirectoryAsk::ApplyPolicy { policy, dry_run: false }
            }
            7 if (roll / 1_024).is_multiple_of(2) => {
                let version = 2 + u32::try_from(roll / 2_048 % 8).unwrap_or(0);
                let mut rules = self.plan.rules();
                rules.version = version;
                if self.plan.features.channels {
                    let keep = 2 + u16::try_from(roll / 16_384 % 12).unwrap_or(0);
                    rules.mechanics.logic.channels.iter_mut().for_each(|channel| channel.keep = keep);
                    DirectoryAsk::Adopt(Box::new(rules))
                } else {
                    rules.mechanics = world::rules::Mechanics::default();
                    DirectoryAsk::AdoptKeepingMechanics(Box::new(rules))
                }
            }
            _ => DirectoryAsk::Pause(JobId(1 + roll / 64 % 4), (roll / 256).is_multiple_of(2)),
        };
        self.ask_directory(ask);
        self.control(roll / 8, node);
    }

    /// Changes a pin, the pause of balancing, the stored settings or a rolling restart, as `roll` selects.
    fn control(&mut self, roll: u64, node: NodeId) {
        let directory = self.controller_replica().map(shard::Replica::state);
        let Some(state) = directory.filter(|state| state.level() >= FeatureLevel::SIXTH) else { return };
        let is_on = (roll / 7).is_multiple_of(2);
        let ask = match roll % 7 {
            0 => ControlAsk::Pin(vec![self.nth_shard(roll / 14)], is_on),
            1 => ControlAsk::PauseBalancing(is_on),
            2 if state.directory().restart().is_none() => ControlAsk::Restart(RestartStep::Begin { id: 1, of: 1 }),
            2 if is_on => {
                ControlAsk::Restart(RestartStep::Reserve { id: 1, nodes: [(node, Duty::Full)].into(), done: 0 })
            }
            2 => ControlAsk::Restart(RestartStep::End(None)),
            _ => ControlAsk::Settings {
                base: state.directory().record().settings.clone(),
                changes: [("http.commands_per_s".to_owned(), is_on.then(|| roll.to_string()))].into(),
            },
        };
        self.ask_directory(DirectoryAsk::Control(Box::new(ask)));
    }

    /// An order to split or merge the shard that `roll` selects.
    fn split_or_merge(&self, roll: u64) -> DirectoryAsk {
        let shard = self.nth_shard(roll / 8);
        match self.map.left_neighbour(shard).filter(|_| !roll.is_multiple_of(3)) {
            Some(parent) => DirectoryAsk::Merge(parent, shard),
            None => DirectoryAsk::Split(shard),
        }
    }

    /// Sends a request to the controller. Returns false if there is no controller.
    pub fn ask_directory(&mut self, ask: DirectoryAsk) -> bool {
        let Some(leader) = self.controller() else { return false };
        self.stats.orders += 1;
        self.ask(leader, RequestBody::Directory(ask));
        true
    }

    /// Asks `node` for a configuration change.
    pub fn ask_for(&mut self, node: NodeId, shard: ShardId, change: Change) {
        self.stats.changes += 1;
        self.ask(node, RequestBody::Change { shard, change });
    }

    /// Sends an admin request to `node`, and ignores the answer.
    fn ask(&mut self, node: NodeId, body: RequestBody) {
        let machine = &mut self.machines[index(node)];
        let now = machine.now(self.now);
        let Some(host) = machine.awake() else { return };
        self.trace.note(self.now, || format!("**         {node} is asked for {body:?}"));
        host.handle_request(now, ConnId(0), Request::new(0, body));
        self.wake_machine(node);
    }
}
