//! How long a message takes.

use super::Micros;
use crate::{
    model::{NodeId, NodeSet, index},
    story::Delays,
};
use placement::Regions;

/// One-way latencies between nodes. n1, n2 and so on take the regions in alphabetical order, and start over if there
/// are more nodes than regions.
#[derive(Clone, Debug)]
pub struct Latencies {
    titles: Vec<String>,
    one_way: Vec<Vec<Micros>>,
}

/// No story has more nodes.
const NODES: usize = 7;

impl Latencies {
    /// Half of each round-trip time in `regions`.
    pub fn new(regions: &Regions) -> Self {
        let homes: Vec<_> = regions.iter().take(NODES).collect();
        let one_way = |a, b| {
            let rtt = regions.rtt(a, b).expect("both regions come from the file");
            // At least 1 µs, so that time advances.
            Micros::from(u32::try_from(rtt.as_micros() / 2).unwrap_or(u32::MAX)).max(1)
        };
        Self {
            titles: homes.iter().map(|(_, title)| (*title).to_owned()).collect(),
            one_way: homes.iter().map(|(a, _)| homes.iter().map(|(b, _)| one_way(a, b)).collect()).collect(),
        }
    }

    /// The display names of the regions of n1, n2 and so on. The sequence has no end.
    pub fn regions(&self) -> impl Iterator<Item = &str> {
        self.titles.iter().map(String::as_str).cycle()
    }
}

/// Converts a story's message delays to virtual time.
#[derive(Clone, Copy, Debug)]
pub struct Clock<'a> {
    latencies: Option<&'a Latencies>,
    /// One message delay: the longest latency in the cluster.
    unit: Micros,
}

impl<'a> Clock<'a> {
    pub fn new(latencies: Option<&'a Latencies>, nodes: NodeSet) -> Self {
        let mut clock = Self { latencies, unit: Delays::ONE.0 };
        let pairs = nodes.iter().flat_map(|a| nodes.without(a).iter().map(move |b| (a, b)));
        clock.unit = pairs.map(|(a, b)| clock.latency(a, b)).max().unwrap_or(clock.unit);
        clock
    }

    pub fn latency(self, from: NodeId, to: NodeId) -> Micros {
        self.latencies.map_or(self.unit, |Latencies { one_way, .. }| {
            one_way[index(from) % one_way.len()][index(to) % one_way.len()]
        })
    }

    pub fn micros(self, Delays(thousandths): Delays) -> Micros {
        (thousandths * self.unit).div_ceil(Delays::ONE.0)
    }
}
