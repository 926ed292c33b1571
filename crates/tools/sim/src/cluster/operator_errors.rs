//! Injects cluster-wide operator errors: empty data directories, a divergent policy, intruding nodes and racing orders. None may found a
//! second world, change the policy, disturb a serving node or drain every node.

use super::{Cluster, Event};
use crate::disk::Disk;
use crate::fault::Fault;
use crate::machine::{Machine, key_of};
use crate::network::index;
use paxos::{Incarnation, NodeId};
use placement::directory::{Duty, Task};
use placement::{Boot, KeyId, PeerBoots, PolicyBook, WorldId};
use wire::peer::{Frame, PeerMessage};
use wire::{DirectoryAsk, FileDigests, Introduction, Roster};
use world::FeatureLevel;

/// The original machines, kept while all nodes run on empty data directories.
#[derive(Debug)]
pub(super) struct Unmounted {
    machines: Vec<Machine>,
    /// The faults that have come due meanwhile.
    deferred: Vec<Fault>,
}

impl Cluster {
    /// Restarts all nodes on empty data directories. Does so only if every node has written the mark that lets it detect this, and returns
    /// whether it did.
    pub fn unmount(&mut self) -> bool {
        if self.unmounted.is_some() || !self.member_machines().all(Machine::is_marked) {
            return false;
        }
        self.stats.unmounts += 1;
        self.stop_all();
        let empty = |(machine, speed): (&Machine, &_)| machine.unmounted(Disk::new(*speed));
        let empty = self.machines.iter().zip(&self.plan.disks).map(empty).collect();
        let machines = std::mem::replace(&mut self.machines, empty);
        self.unmounted = Some(Unmounted { machines, deferred: Vec::new() });
        self.start_all();
        true
    }

    /// Restarts all nodes on their disks.
    pub fn mount(&mut self) {
        let Some(Unmounted { mut machines, deferred }) = self.unmounted.take() else { return };
        self.stop_all();
        for (machine, unmounted) in machines.iter_mut().zip(&self.machines) {
            machine.mount(unmounted);
        }
        self.machines = machines;
        self.start_all();
        for fault in &deferred {
            self.inject(fault);
        }
    }

    /// Defers a fault while the disks are unmounted, and returns whether it did. The end of the fault phase mounts them.
    pub(super) fn defer(&mut self, fault: &Fault) -> bool {
        match (&mut self.unmounted, fault) {
            (None, _) | (_, Fault::Mount | Fault::Unmount) => return false,
            (Some(_), Fault::RepairAll | Fault::Freeze | Fault::AskToStop(_)) => self.mount(),
            (Some(unmounted), _) => unmounted.deferred.push(fault.clone()),
        }
        self.unmounted.is_some()
    }

    fn stop_all(&mut self) {
        for node in self.plan.node_ids() {
            self.crash(node);
        }
        // The oracle tracks one set of disks, so frames sent from the other set must not arrive.
        self.queue.retain(|event| !matches!(event, Event::Frame(..)));
    }

    pub(super) fn start_all(&mut self) {
        for node in self.plan.founding().nodes {
            self.start(node);
        }
    }

    /// Toggles whether a stopped node's world file asks for a single replica per shard. At most one file diverges at a time.
    pub fn edit_policy(&mut self, node: NodeId) {
        let is_divergent = self.machine(node).has_divergent_policy();
        let is_only = self.machines.iter().all(|machine| machine.id() == node || !machine.has_divergent_policy());
        if self.machine(node).host().is_none() && is_only && self.is_at_third_level() {
            self.stats.policy_edits += 1;
            self.machines[index(node)].edit_policy(!is_divergent);
        }
    }

    /// Orders every node drained at once, so that all orders are validated before the first is applied.
    pub fn drain_all(&mut self) {
        // The leader guards against racing orders once it has applied feature level 3, which can be later than its followers.
        if self.controller_replica().is_some_and(|replica| replica.state().level() >= FeatureLevel::THIRD) {
            self.stats.races += 1;
            for node in self.plan.node_ids() {
                self.ask_directory(DirectoryAsk::Begin(Task::Drain(node)));
            }
        }
    }

    fn is_at_third_level(&self) -> bool {
        let home = self.directory_shard();
        let mut replicas = self.member_machines().filter_map(|machine| machine.replica(home));
        replicas.any(|replica| replica.state().level() >= FeatureLevel::THIRD)
    }

    /// Checks that the directory on `node` has neither adopted the divergent policy nor drained every node.
    pub(super) fn check_directory(&mut self, node: NodeId) {
        let home = self.directory_shard();
        let Some(replica) = self.machines[index(node)].replica(home) else { return };
        let directory = replica.state().directory();
        let is_divergent = |book: &PolicyBook| book.policies.iter().any(|entry| entry.replicas.is_some());
        if directory.record().policy.book.as_ref().is_some_and(is_divergent) {
            self.oracle.report(self.now, "policy", "the policy in one node's file is in force");
        }
        if !directory.nodes().is_empty() && directory.nodes().values().all(|listed| listed.duty == Duty::Nothing) {
            self.oracle.report(self.now, "orders", "every node is drained");
        }
    }

    /// Connects an intruder to every node that knows the world's id, sends the most harmful messages possible, and checks that it is
    /// refused.
    ///
    /// `roll` selects the intruder: a node with the id of `absent` and another key, the same node of another world, or an unknown node.
    /// `absent` must be down, because the transport already refuses the duplicate of a connected node.
    pub fn intrude(&mut self, absent: NodeId, roll: u64) {
        if self.machine(absent).host().is_some() {
            return;
        }
        let unknown = NodeId(self.plan.nodes + 1);
        for node in self.plan.node_ids() {
            let machine = &mut self.machines[index(node)];
            let (now, record) = (machine.now(self.now), machine.roster().record.clone());
            let later = Boot { boot: machine.boots() + 1, name: roll, reached: 0 };
            let peer_boots: PeerBoots = [(machine.incarnation(), later)].into_iter().collect();
            let (Some(world), Some(host)) = (record.world, machine.awake()) else { continue };
            let (from, key, world) = match roll % 3 {
                0 if record.keys.contains_key(&absent) => (absent, KeyId(roll), world),
                1 => (absent, key_of(absent), WorldId(!world.0)),
                _ => (unknown, key_of(unknown), world),
            };
            let files = FileDigests { rules: 0, policies: 0, replace_after_s: 0 };
            let introduction = Introduction {
                world: Some(world),
                founded: false,
                emptied: false,
                listed: true,
                peer_boots: peer_boots.clone(),
                files,
                asks: true,
            };
            let roster = Roster { version: u64::MAX, removed: [node].into(), ..Roster::default() };
            let messages = vec![
                PeerMessage::Introduction(Box::new(introduction)),
                PeerMessage::KnownBoots { peer_boots, sure: true },
                PeerMessage::Booted(later),
                PeerMessage::Roster(Box::new(roster)),
            ];
            host.handle_connected(now, from, key, FeatureLevel::NEWEST);
            host.handle_frame(now, from, Frame { incarnation: Incarnation(roll), messages, ..Frame::default() });
            if host.accepts(from) {
                self.oracle.report(self.now, "intruders", format!("{node} accepts an intruder as {from}"));
            }
            self.stats.intruders += 1;
            self.wake_machine(node);
        }
    }
}
