//! The simulated network: latency, message loss, duplication, reordering and partitions.

use crate::clock::{MS, Micros};
use crate::interceptor::Delivery;
use crate::random::Random;
use paxos::NodeId;
use std::collections::BTreeSet;

/// The random faults that affect all messages.
#[derive(Clone, Copy, Debug, Default)]
pub struct NetworkFaults {
    /// Messages lost, per million.
    pub loss: u32,
    /// Messages delivered twice, per million.
    pub duplicates: u32,
    /// Messages delayed, and so reordered, per million.
    pub delayed: u32,
    /// The maximum extra delay.
    pub max_delay: Micros,
}

/// The links between all machines.
#[derive(Clone, Debug)]
pub struct Network {
    /// One-way latency of each link, without jitter.
    latency: Vec<Vec<Micros>>,
    jitter: Micros,
    faults: NetworkFaults,
    blocked: BTreeSet<(NodeId, NodeId)>,
}

/// The shape of a network partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Partition {
    /// These nodes on one side, all others on the other.
    Sides(Vec<NodeId>),
    /// Nothing arrives in this direction; the other direction works.
    OneWay(NodeId, NodeId),
    /// Each node reaches only its neighbours in this order.
    Chain(Vec<NodeId>),
    /// All nodes reach this one, and no others.
    Star(NodeId),
}

impl Network {
    /// A network without partitions: `latency[a][b]` is from node a + 1 to node b + 1.
    pub fn new(latency: Vec<Vec<Micros>>, jitter: Micros, faults: NetworkFaults) -> Self {
        Self { latency, jitter, faults, blocked: BTreeSet::new() }
    }

    /// Whether messages pass from `from` to `to`. A machine always reaches itself.
    pub fn is_open(&self, from: NodeId, to: NodeId) -> bool {
        from == to || !self.blocked.contains(&(from, to))
    }

    /// Whether messages pass both ways.
    pub fn is_open_both_ways(&self, a: NodeId, b: NodeId) -> bool {
        self.is_open(a, b) && self.is_open(b, a)
    }

    /// Replaces the current partition, if any, with this one.
    pub fn partition(&mut self, partition: &Partition) {
        let nodes: Vec<NodeId> = (1..).map(NodeId).take(self.latency.len()).collect();
        self.blocked = nodes
            .iter()
            .flat_map(|&from| nodes.iter().map(move |&to| (from, to)))
            .filter(|&(from, to)| from != to && partition.blocks(from, to))
            .collect();
    }

    /// Removes the partition.
    pub fn heal(&mut self) {
        self.blocked.clear();
    }

    /// Ends message loss, duplication and reordering.
    pub fn clear_faults(&mut self) {
        self.faults = NetworkFaults::default();
    }

    /// The delays of the zero, one or two copies of a message that arrive.
    pub fn delays(&self, random: &mut Random, delivery: Delivery, from: NodeId, to: NodeId) -> [Option<Micros>; 2] {
        match delivery {
            Delivery::Normal => self.pass(random, from, to),
            Delivery::Drop => [None, None],
            Delivery::Delay(duration) => [Some(duration), None],
            Delivery::Duplicate(duration) => [Some(self.delay(random, from, to)), Some(duration)],
        }
    }

    fn pass(&self, random: &mut Random, from: NodeId, to: NodeId) -> [Option<Micros>; 2] {
        if !self.is_open(from, to) || random.chance(self.faults.loss) {
            return [None, None];
        }
        let first = self.delay(random, from, to);
        let second =
            random.chance(self.faults.duplicates).then(|| self.delay(random, from, to) + random.duration(100 * MS));
        [Some(first), second]
    }

    /// How long one message takes.
    pub fn delay(&self, random: &mut Random, from: NodeId, to: NodeId) -> Micros {
        let base = self.latency[index(from)][index(to)];
        let late = if random.chance(self.faults.delayed) { random.duration(self.faults.max_delay) } else { Micros(0) };
        base + random.duration(self.jitter) + late
    }
}

impl Partition {
    fn blocks(&self, from: NodeId, to: NodeId) -> bool {
        match self {
            Self::Sides(side) => side.contains(&from) != side.contains(&to),
            Self::OneWay(a, b) => (from, to) == (*a, *b),
            Self::Chain(order) => {
                let place = |node| order.iter().position(|&other| other == node);
                match (place(from), place(to)) {
                    (Some(a), Some(b)) => a.abs_diff(b) != 1,
                    _ => true,
                }
            }
            Self::Star(hub) => from != *hub && to != *hub,
        }
    }
}

/// The index of `node` in per-node vectors. Node ids start at 1.
pub fn index(node: NodeId) -> usize {
    node.0 as usize - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(partition: &Partition) -> Vec<(u32, u32)> {
        let mut network = Network::new(vec![vec![Micros(1); 3]; 3], Micros(1), NetworkFaults::default());
        network.partition(partition);
        let pairs = (1..=3).flat_map(|a| (1..=3).map(move |b| (a, b))).filter(|(a, b)| a != b);
        pairs.filter(|&(a, b)| network.is_open(NodeId(a), NodeId(b))).collect()
    }

    #[test]
    fn each_partition_leaves_exactly_its_links_open() {
        assert_eq!(open(&Partition::Sides(vec![NodeId(1)])), [(2, 3), (3, 2)]);
        assert_eq!(open(&Partition::OneWay(NodeId(1), NodeId(2))), [(1, 3), (2, 1), (2, 3), (3, 1), (3, 2)]);
        let chain = Partition::Chain(vec![NodeId(1), NodeId(2), NodeId(3)]);
        assert_eq!(open(&chain), [(1, 2), (2, 1), (2, 3), (3, 2)]);
        assert_eq!(open(&Partition::Star(NodeId(3))), [(1, 3), (2, 3), (3, 1), (3, 2)]);
    }
}
