//! Judges a standalone gateway's links to the nodes by the answers to its heartbeats.

use boot_time::Instant;
use paxos::NodeId;
use std::collections::BTreeMap;
use wire::gateways::HEARTBEAT_TIMEOUT;

/// A link is cut after this many rounds without an answer.
const CUT_ROUNDS: u32 = 3;
/// A link flaps if it has been silent twice within this many rounds.
const FLAP_ROUNDS: u32 = 12;

#[derive(Debug, Default)]
pub struct NodeLinks {
    /// One bit for each round of heartbeats in which the node has not answered; the lowest is the current round's.
    silent_rounds: BTreeMap<NodeId, u32>,
    /// When the latest heartbeat was sent whose answer said that commands succeed through its node.
    served: Option<Instant>,
}

impl NodeLinks {
    /// Begins a round of heartbeats to `nodes`.
    pub fn begin_round(&mut self, nodes: impl Iterator<Item = NodeId>) {
        let next = |node| (node, self.silent_rounds.get(&node).map_or(1, |rounds| rounds << 1 | 1));
        self.silent_rounds = nodes.map(next).collect();
    }

    pub fn note_answer(&mut self, node: NodeId, sent: Instant, is_outage: bool) {
        self.silent_rounds.entry(node).and_modify(|rounds| *rounds &= !1);
        self.served = self.served.max((!is_outage).then_some(sent));
    }

    /// The nodes whose links are cut or flap, as of the finished rounds.
    pub fn unreached(&self) -> Vec<NodeId> {
        let is_unreached = |rounds: u32| {
            let finished = rounds >> 1 & ((1 << FLAP_ROUNDS) - 1);
            let silences = (finished & !(finished >> 1)).count_ones();
            finished.trailing_ones() >= CUT_ROUNDS || silences >= 2
        };
        self.silent_rounds.iter().filter(|(_, rounds)| is_unreached(**rounds)).map(|(node, _)| *node).collect()
    }

    /// Whether some node has lately said that it reaches a serving leader. An election is shorter than that.
    pub fn can_serve(&self, now: Instant) -> bool {
        self.served.is_some_and(|at| now < at + HEARTBEAT_TIMEOUT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const N1: NodeId = NodeId(1);

    /// `rounds` has a dot for each answered round.
    fn is_unreached_after(rounds: &str) -> bool {
        let mut links = NodeLinks::default();
        for round in rounds.chars().chain(['.']) {
            links.begin_round([N1].into_iter());
            if round == '.' {
                links.note_answer(N1, Instant::now(), false);
            }
        }
        links.unreached() == [N1]
    }

    #[test]
    fn cut_or_flapping_link_is_reported_and_a_past_restart_is_not() {
        assert_eq!(["..xxx", "..xx..x", "x..x......."].map(is_unreached_after), [true; 3]);
        assert_eq!(["..xx", "..xxxxxx.", "x..x........."].map(is_unreached_after), [false; 3]);
    }

    #[test]
    fn gateway_that_hears_only_an_isolated_node_cannot_serve() {
        let (mut links, now) = (NodeLinks::default(), Instant::now());
        links.note_answer(N1, now, false);
        links.note_answer(N1, now + HEARTBEAT_TIMEOUT, true);
        assert!(links.can_serve(now) && !links.can_serve(now + HEARTBEAT_TIMEOUT));
    }
}
