//! The kinds of faults, and the random fault script of a seed. Each seed enables only some kinds (swarm testing, Groce et al. 2012), so
//! that one fault does not always mask another.

use crate::clock::{MS, Micros, Time};
use crate::cluster::AdviceCheck;
use crate::network::Partition;
use crate::random::Random;
use paxos::NodeId;
use std::fmt;
use wire::UpgradeOrder;

/// A fault, its repair, or an operator's action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// This partition replaces the current one.
    Partition(Partition),
    /// The partition is removed.
    Heal,
    /// Power fails at a machine.
    Crash(NodeId),
    /// A stopped machine boots.
    Start(NodeId),
    /// A node's process is suspended.
    Pause(NodeId),
    /// A paused process resumes.
    Resume(NodeId),
    /// A machine's disk stalls for this duration.
    Stall(NodeId, Micros),
    /// A machine's disk has no space left.
    Fill(NodeId),
    /// A machine's disk has space again.
    FreeSpace(NodeId),
    /// A machine's next sync fails.
    FailSync(NodeId),
    /// A bit flips on a machine's disk.
    Corrupt(NodeId),
    /// A machine's disk is replaced by an empty one.
    Wipe(NodeId),
    /// A stopped machine's disk is copied.
    CopyDisk(NodeId),
    /// The copy is restored.
    RollBack(NodeId),
    /// A stopped node's config file is edited; the number selects the edit.
    EditConfig(NodeId, u64),
    /// A machine's wall clock is set to this many milliseconds ahead of the right time.
    StepClock(NodeId, i64),
    /// Leadership of the shard with this index is transferred to a node.
    Transfer(u32, NodeId),
    /// The shard with this index gets a configuration change, which the second number selects.
    Reconfigure(u32, u64),
    /// An operator gives the directory an order, drawn by this number.
    Order(u64),
    /// An operator has the directory split a shard or merge two, drawn by this number.
    SplitOrMerge(u64),
    /// An operator asks a node to raise the cluster's feature level, or to hold it.
    Upgrade(NodeId, UpgradeOrder),
    /// The policy in a stopped node's world file is edited, or the edit is undone.
    EditPolicy(NodeId),
    /// All nodes are started with empty data directories, as if their disks were not mounted. Other faults wait.
    Unmount,
    /// All nodes are started on their disks again.
    Mount,
    /// An intruder connects to every node, possibly under this node's id; the number selects the kind of intruder.
    Intrude(NodeId, u64),
    /// Operators drain every node at the same moment.
    DrainAll,
    /// The current faults stay in effect and no new ones occur, while health reports are checked.
    Freeze,
    /// No new faults occur. An operator asks whether these nodes may stop, and stops them if so.
    AskToStop(Vec<NodeId>),
    /// These nodes are lost for good. The final phase begins when the cluster is recovered without them.
    Lose(Vec<NodeId>),
    /// All faults are repaired, and the final phase begins.
    RepairAll,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partition(Partition::Sides(side)) => write!(f, "partition: {side:?} apart from the others"),
            Self::Partition(Partition::OneWay(a, b)) => write!(f, "partition: nothing from {a} reaches {b}"),
            Self::Partition(Partition::Chain(order)) => write!(f, "partition: chain {order:?}"),
            Self::Partition(Partition::Star(hub)) => write!(f, "partition: only {hub} reaches the others"),
            Self::Heal => f.write_str("the partition is healed"),
            Self::Crash(node) => write!(f, "{node} loses power"),
            Self::Start(node) => write!(f, "{node} is switched on"),
            Self::Pause(node) => write!(f, "{node} is paused"),
            Self::Resume(node) => write!(f, "{node} is resumed"),
            Self::Stall(node, time) => write!(f, "{node}'s disk stalls for {} ms", *time / MS),
            Self::Fill(node) => write!(f, "{node}'s disk is full"),
            Self::FreeSpace(node) => write!(f, "{node}'s disk has space again"),
            Self::FailSync(node) => write!(f, "{node}'s next sync fails"),
            Self::Corrupt(node) => write!(f, "{node}'s disk flips a bit"),
            Self::Wipe(node) => write!(f, "{node}'s disk is replaced"),
            Self::CopyDisk(node) => write!(f, "{node}'s disk is copied"),
            Self::EditConfig(node, _) => write!(f, "{node}'s file is edited"),
            Self::RollBack(node) => write!(f, "{node}'s disk is rolled back"),
            Self::StepClock(node, ms) => write!(f, "{node}'s wall clock is set to {ms} ms ahead"),
            Self::Transfer(shard, to) => write!(f, "leadership of shard {} is transferred to {to}", shard + 1),
            Self::Reconfigure(shard, _) => write!(f, "shard {} is reconfigured", shard + 1),
            Self::Order(_) => f.write_str("an operator gives the directory an order"),
            Self::SplitOrMerge(_) => f.write_str("an operator has shards split or merged"),
            Self::Upgrade(node, order) => write!(f, "{node} is asked: {order:?}"),
            Self::EditPolicy(node) => write!(f, "the policy in {node}'s file is edited"),
            Self::Unmount => f.write_str("all nodes start with empty data directories"),
            Self::Mount => f.write_str("all nodes start on their disks again"),
            Self::Intrude(node, _) => write!(f, "an intruder connects, possibly as {node}"),
            Self::DrainAll => f.write_str("operators drain every node at once"),
            Self::Freeze => f.write_str("the faults are frozen"),
            Self::AskToStop(nodes) => write!(f, "an operator wants to stop {nodes:?}"),
            Self::Lose(nodes) => write!(f, "{nodes:?} are lost for good"),
            Self::RepairAll => f.write_str("all faults are repaired"),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Sides,
    OneWay,
    Chain,
    Star,
    Crash,
    CrashAll,
    Bounce,
    Pause,
    Stall,
    Fill,
    FailSync,
    Corrupt,
    Wipe,
    RollBack,
    EditConfig,
    StepClock,
    Transfer,
    Reconfigure,
    Order,
    Upgrade,
    EditPolicy,
    Unmount,
    Intrude,
    DrainAll,
}

#[rustfmt::skip]
const KINDS: [Kind; 24] = [
    Kind::Sides, Kind::OneWay, Kind::Chain, Kind::Star, Kind::Crash, Kind::CrashAll, Kind::Bounce, Kind::Pause,
    Kind::Stall, Kind::Fill, Kind::FailSync, Kind::Corrupt, Kind::Wipe, Kind::RollBack, Kind::EditConfig, Kind::StepClock,
    Kind::Transfer, Kind::Reconfigure, Kind::Order, Kind::Upgrade, Kind::EditPolicy, Kind::Unmount, Kind::Intrude, Kind::DrainAll,
];

/// A random script of faults between `from` and `until`, in order of time, ending with [`Fault::RepairAll`].
pub fn script(random: &mut Random, nodes: &[NodeId], from: Time, until: Time) -> Vec<(Time, Fault)> {
    // Every run has configuration changes and directory orders.
    let always = [Kind::Reconfigure, Kind::Order];
    let kinds: Vec<Kind> = KINDS.into_iter().filter(|kind| random.chance(450_000) || always.contains(kind)).collect();
    let every = random.between(300, 3_000) * MS;
    let mut script = Vec::new();
    let mut at = from;
    while at < until {
        let kind = *random.pick(&kinds);
        add_fault(random, nodes, kind, at, &mut script);
        at = at.plus(every / 4 + random.duration(3 * every / 2));
    }
    script.retain(|(at, _)| *at < until);
    script.push((until, Fault::RepairAll));
    // The sort is stable, so simultaneous faults keep their order.
    script.sort_by_key(|(at, _)| *at);
    script
}

/// Inserts a freeze before the script's final repair.
pub fn freeze_faults(script: &mut Vec<(Time, Fault)>, duration: Micros) {
    if let Some((at, repair)) = script.pop() {
        script.extend([(at, Fault::Freeze), (at.plus(duration), repair)]);
    }
}

/// Inserts a check of advice before the script's final repair. The faults in effect then last, and often a grey failure is added.
pub fn ask_to_stop(script: &mut Vec<(Time, Fault)>, random: &mut Random, nodes: &[NodeId]) {
    let Some((at, repair)) = script.pop() else { return };
    let mut order = nodes.to_vec();
    shuffle(random, &mut order);
    let grey = match random.below(6) {
        0 | 1 => Some(Fault::Partition(Partition::OneWay(order[0], order[1]))),
        2 => Some(Fault::Partition(Partition::Star(order[0]))),
        3 => Some(Fault::Stall(order[0], AdviceCheck::DURATION)),
        4 => Some(Fault::Fill(order[0])),
        _ => None,
    };

    shuffle(random, &mut order);
    order.truncate(1 + random.index(nodes.len() / 2));
    script.extend(grey.into_iter().chain([Fault::AskToStop(order)]).map(|fault| (at, fault)));
    script.push((at.plus(AdviceCheck::DURATION), repair));
}

fn add_fault(random: &mut Random, nodes: &[NodeId], kind: Kind, at: Time, script: &mut Vec<(Time, Fault)>) {
    let node = *random.pick(nodes);
    let duration = random.between(100, 5_000) * MS;
    let end = at.plus(duration);
    match kind {
        Kind::Sides => {
            let mut side = nodes.to_vec();
            shuffle(random, &mut side);
            side.truncate(random.index(nodes.len() / 2) + 1);
            script.extend([(at, Fault::Partition(Partition::Sides(side))), (end, Fault::Heal)]);
        }
        Kind::OneWay => {
            let others: Vec<NodeId> = nodes.iter().copied().filter(|&other| other != node).collect();
            let way = Partition::OneWay(node, *random.pick(&others));
            script.extend([(at, Fault::Partition(way)), (end, Fault::Heal)]);
        }
        Kind::Chain => {
            let mut order = nodes.to_vec();
            shuffle(random, &mut order);
            script.extend([(at, Fault::Partition(Partition::Chain(order))), (end, Fault::Heal)]);
        }
        Kind::Star => script.extend([(at, Fault::Partition(Partition::Star(node))), (end, Fault::Heal)]),
        Kind::Crash => script.extend([(at, Fault::Crash(node)), (end, Fault::Start(node))]),
        Kind::Bounce => {
            let back = at.plus(random.between(1, 50) * MS);
            script.extend([(at, Fault::Crash(node)), (back, Fault::Start(node))]);
        }
        Kind::CrashAll => {
            for &node in nodes {
                let start = at.plus(random.between(10, 2_500) * MS);
                script.extend([(at, Fault::Crash(node)), (start, Fault::Start(node))]);
            }
        }
        Kind::Pause => script.extend([(at, Fault::Pause(node)), (end, Fault::Resume(node))]),
        Kind::Reconfigure => {
            // Several steps, so that an added node can also be promoted.
            let shard = u32::try_from(random.below(64)).unwrap_or(0);
            for nth in 0..random.between(1, 6) {
                script.push((at.plus(nth * random.between(5, 400) * MS), Fault::Reconfigure(shard, random.bits())));
            }
        }
        // The second order may cancel the first while replicas are moving.
        Kind::Order => script.extend([(at, Fault::Order(random.bits())), (end, Fault::Order(random.bits()))]),
        Kind::Transfer => script.push((at, Fault::Transfer(u32::try_from(random.below(64)).unwrap_or(0), node))),
        Kind::Upgrade => {
            let orders = [UpgradeOrder::Finalize, UpgradeOrder::Hold(true), UpgradeOrder::Hold(false)];
            script.push((at, Fault::Upgrade(node, *random.pick(&orders))));
        }
        Kind::EditPolicy => script.extend([
            (at, Fault::Crash(node)),
            (at.plus(MS), Fault::EditPolicy(node)),
            (at.plus(50 * MS), Fault::Start(node)),
        ]),
        Kind::Unmount => script.extend([(at, Fault::Unmount), (at.plus(duration / 2), Fault::Mount)]),
        Kind::Intrude => script.extend([
            (at, Fault::Crash(node)),
            (at.plus(MS), Fault::Intrude(node, random.bits())),
            (end, Fault::Start(node)),
        ]),
        Kind::DrainAll => script.push((at, Fault::DrainAll)),
        Kind::Stall => script.push((at, Fault::Stall(node, duration))),
        Kind::Fill => script.extend([(at, Fault::Fill(node)), (end, Fault::FreeSpace(node))]),
        Kind::FailSync => script.extend([(at, Fault::FailSync(node)), (end, Fault::Start(node))]),
        Kind::Corrupt => {
            script.push((at, Fault::Corrupt(node)));
            // The damage is found while the node runs, or when it next starts.
            if random.chance(500_000) {
                let back = at.plus(random.between(1, 500) * MS);
                script.extend([(at.plus(random.duration(MS)), Fault::Crash(node)), (back, Fault::Start(node))]);
            }
        }
        Kind::Wipe => script.extend([(at, Fault::Wipe(node)), (end, Fault::Start(node))]),
        Kind::RollBack => {
            let copied = [Fault::Crash(node), Fault::CopyDisk(node), Fault::Start(node)];
            let restore = [Fault::Crash(node), Fault::RollBack(node), Fault::Start(node)];
            let step = random.between(1, 200) * MS;
            for (from, faults) in [(at, copied), (end.plus(3 * step), restore)] {
                script.extend((0..).zip(faults).map(|(nth, fault)| (from.plus(nth * step), fault)));
            }
        }
        Kind::EditConfig => {
            // A node with an empty disk trusts its config file until a peer corrects it.
            let off = if random.chance(300_000) { Fault::Wipe(node) } else { Fault::Crash(node) };
            let edited = at.plus(MS);
            script.extend([(at, off), (edited, Fault::EditConfig(node, random.bits())), (end, Fault::Start(node))]);
        }
        Kind::StepClock => {
            let limit = *random.pick(&[50, 1_000, 4_000]);
            // Only one machine's clock may be far off, because log time follows the majority.
            let limit =
                if node == nodes[0] && random.chance(200_000) { *random.pick(&LARGE_CLOCK_OFFSETS_MS) } else { limit };
            script.push((at, Fault::StepClock(node, random_offset(random, limit))));
            if random.chance(100_000) {
                // Alternatively all clocks are off by the same amount, until they are corrected.
                let limit = *random.pick(&LARGE_CLOCK_OFFSETS_MS);
                let ms = random_offset(random, limit);
                script.extend(nodes.iter().map(|&node| (at, Fault::StepClock(node, ms))));
                script.extend(nodes.iter().map(|&node| (end, Fault::StepClock(node, 0))));
            }
        }
    }
}

/// The offsets of an unsynchronized clock: from minutes to a day.
const LARGE_CLOCK_OFFSETS_MS: [u64; 3] = [100_000, 900_000, 86_400_000];

fn random_offset(random: &mut Random, limit: u64) -> i64 {
    i64::try_from(random.below(2 * limit)).unwrap_or(0) - i64::try_from(limit).unwrap_or(0)
}

/// Shuffles into a random order; all orders are equally likely (Fisher and Yates).
fn shuffle<T>(random: &mut Random, items: &mut [T]) {
    for last in (1..items.len()).rev() {
        items.swap(last, random.index(last + 1));
    }
}
