//! The embedder's failure detector and lease grants, as Paxos consults them.
//!
//! Agreement never rests on the answers. Leases rest on one of them: a voter that has promised a leader's node to join
//! no other node's ballot for a while ([`Liveness::protects`]) keeps that promise here, wherever it could join one.

use crate::{Ballot, NodeId, QuorumSystem};

/// The embedder's view of its nodes, and what it has promised them.
pub trait Liveness {
    /// Whether this node hears `node`, as a leader, and `node` hears a quorum. If so, this voter joins no other node's
    /// ballot. That avoids needless elections; safety does not depend on it.
    fn healthy(&self, node: NodeId, quorum: &QuorumSystem) -> bool;

    /// Whether this voter may not leave `promised`, the highest ballot it has promised, for another node's. `following`
    /// says whether it has taken entries or watermarks of that ballot since it started, and has not been told to forget
    /// its leader since.
    fn protects(&self, promised: Ballot, following: bool) -> bool;

    /// Called when this voter leaves `promised`, which it followed and which is not protected, for another node's
    /// ballot: everything that this node promised to the ballot's node has ended.
    fn leave(&mut self, promised: Ballot);
}

/// For embedders without leases: only [`Liveness::healthy`].
impl<F: Fn(NodeId, &QuorumSystem) -> bool> Liveness for F {
    fn healthy(&self, node: NodeId, quorum: &QuorumSystem) -> bool {
        self(node, quorum)
    }

    fn protects(&self, _: Ballot, _: bool) -> bool {
        false
    }

    fn leave(&mut self, _: Ballot) {}
}

/// For embedders that know nothing about their nodes: no leader is healthy.
pub fn nobody(_: NodeId, _: &QuorumSystem) -> bool {
    false
}
