//! Measures one phase: what the nodes send, and the CPU time that their code takes.

use crate::clock::{SECOND, Time};
use crate::cluster::Cluster;
use crate::coverage;
use crate::interceptor::Delivery;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// What a phase costs in each simulated second.
#[derive(Clone, Debug)]
pub struct Cost {
    /// The close peers of an average node, at the end.
    pub close_peers: u64,
    /// The frames that an average node sends.
    pub frames: u64,
    /// Their bytes, without QUIC's.
    pub bytes: u64,
    /// The messages in them, by kind.
    pub messages: BTreeMap<&'static str, u64>,
    /// The time that an average node's code takes.
    pub node_time: Duration,
    /// The time that the controller takes.
    pub controller_time: Duration,
    /// Its longest step in the whole phase.
    pub longest_step: Duration,
}

#[derive(Default)]
struct Traffic {
    frames: u64,
    bytes: u64,
    messages: BTreeMap<usize, u64>,
}

pub(super) struct Meter {
    began: Time,
    traffic: Rc<RefCell<Traffic>>,
}

impl Meter {
    pub fn start(cluster: &mut Cluster) -> Self {
        let traffic = Rc::new(RefCell::new(Traffic::default()));
        let (counted, mut buffer) = (Rc::clone(&traffic), Vec::new());
        cluster.interceptor().frames(move |_, _, frame| {
            let mut traffic = counted.borrow_mut();
            frame.encode_into(&mut buffer);
            (traffic.frames, traffic.bytes) = (traffic.frames + 1, traffic.bytes + buffer.len() as u64);
            frame
                .messages
                .iter()
                .for_each(|message| *traffic.messages.entry(coverage::kind(message)).or_default() += 1);
            Delivery::Normal
        });

        cluster.stopwatch().lap();
        Self { began: cluster.now(), traffic }
    }

    /// The averages are over the nodes that are up now.
    pub fn stop(self, cluster: &mut Cluster) -> Cost {
        cluster.interceptor().clear();
        let (traffic, times) = (self.traffic.take(), cluster.stopwatch().lap());
        let micros = cluster.now().since(self.began).0.max(1);
        let nodes = cluster.machines().iter().filter(|machine| machine.is_awake()).count().max(1) as u64;

        let per_second = |count: u64| count * SECOND.0 / micros;
        let time = |time: Duration| per_second(u64::try_from(time.as_micros()).unwrap_or(0));
        let hosts = cluster.machines().iter().filter_map(|machine| machine.host());
        Cost {
            close_peers: hosts.flat_map(host::Host::close_peers).count() as u64 / nodes,
            frames: per_second(traffic.frames) / nodes,
            bytes: per_second(traffic.bytes) / nodes,
            messages: traffic
                .messages
                .iter()
                .map(|(kind, count)| (coverage::name(*kind), per_second(*count) / nodes))
                .collect(),
            node_time: Duration::from_micros(time(times.nodes) / nodes),
            controller_time: Duration::from_micros(time(times.controller)),
            longest_step: times.longest_step,
        }
    }
}
