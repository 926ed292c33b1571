//! The faults. Each strikes n1, which at first leads a third of the shards and is the controller, unless it is a follower.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use paxos::NodeId;

pub const N1: NodeId = NodeId(1);
pub const N2: NodeId = NodeId(2);
pub const N3: NodeId = NodeId(3);
/// The standalone gateway's place in the network.
pub const G1: NodeId = NodeId(4);

#[derive(Debug)]
pub struct Fault {
    pub name: &'static str,
    pub about: &'static str,
    pub effect: Effect,
    pub victim: Victim,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Crash,
    Pause,
    /// Packets are lost from the first of each pair to the second.
    Cut(&'static [(NodeId, NodeId)]),
    /// A cut that comes and goes.
    Flap(&'static [(NodeId, NodeId)]),
    HungDisk,
    FullDisk,
}

/// The role of n1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    Leader,
    /// A leader that can exchange no packets with a majority during the fault, so nothing is expected of its gateway.
    IsolatedLeader,
    /// A node that leads nothing.
    Follower,
}

const BETWEEN_NODES: &[(NodeId, NodeId)] = &[(N1, N2), (N2, N1)];
const TO_GATEWAY: &[(NodeId, NodeId)] = &[(N1, G1), (G1, N1)];

#[rustfmt::skip]
static FAULTS: [Fault; 12] = {
    use {Effect::{Crash, Cut, Flap, FullDisk, HungDisk, Pause}, Victim::{Follower, IsolatedLeader, Leader}};
    const fn fault(name: &'static str, about: &'static str, effect: Effect, victim: Victim) -> Fault {
        Fault { name, about, effect, victim }
    }
    [
        fault("crash", "n1 gets SIGKILL", Crash, IsolatedLeader),
        fault("pause", "n1 gets SIGSTOP", Pause, IsolatedLeader),
        fault("only-sends", "n1 hears no other server", Cut(&[(N2, N1), (N3, N1), (G1, N1)]), IsolatedLeader),
        fault("only-receives", "no other server hears n1", Cut(&[(N1, N2), (N1, N3), (N1, G1)]), IsolatedLeader),
        fault("cut-nodes", "the link between n1 and n2 is cut", Cut(BETWEEN_NODES), Leader),
        fault("cut-gateway", "the link between n1 and g1 is cut", Cut(TO_GATEWAY), Leader),
        fault("flap-nodes", "the link between n1 and n2 is down for 2 s and up for 2 s", Flap(BETWEEN_NODES), Leader),
        fault("flap-gateway", "the link between n1 and g1 is down for 2 s and up for 2 s", Flap(TO_GATEWAY), Leader),
        fault("hung-leader", "every write to the disk of n1 blocks", HungDisk, Leader),
        fault("hung-follower", "every write to the disk of n1 blocks; n1 leads nothing", HungDisk, Follower),
        fault("full-leader", "the disk of n1 is full", FullDisk, Leader),
        fault("full-follower", "the disk of n1 is full; n1 leads nothing", FullDisk, Follower),
    ]
};

impl Fault {
    /// Parses the name of one fault, or `all`.
    pub fn parser() -> impl TypedValueParser<Value = &'static [Self]> {
        let names = FAULTS.iter().map(|fault| PossibleValue::new(fault.name).help(fault.about));
        PossibleValuesParser::new(names.chain([PossibleValue::new("all").help("each of these in turn")]))
            .map(|name| FAULTS.iter().find(|fault| fault.name == name).map_or(&FAULTS[..], std::slice::from_ref))
    }
}
