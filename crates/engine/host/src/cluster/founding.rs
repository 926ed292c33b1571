//! Agreement on the cluster's founding, from which each shard's first voters follow.
//!
//! A node with a new disk reads the founding from a file that operators edit. So nodes compare their foundings, and a new node exchanges no
//! shard traffic until it is known to agree.
//!
//! * The founding is *final* once all nodes have begun with it. A node whose founding is not final adopts a final one, stores it, and
//!   restarts if it differs from its own. A node that joins later has no replica to rebuild, and does not restart.
//! * Two new nodes that disagree wait until their files match.
//!
//! The first release does not report its founding, and its nodes are assumed to agree.
//!
//! Invariant: no message changes a final founding.

use crate::outbox::Outbox;
use paxos::NodeId;
use placement::Founding;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

#[derive(Debug)]
pub(crate) struct FoundingAgreement {
    founding: Founding,
    is_final: bool,
    agreeing: BTreeSet<NodeId>,
    /// New nodes that disagree, and their foundings.
    disagreeing: BTreeMap<NodeId, Founding>,
    unstored: Option<Founding>,
}

impl FoundingAgreement {
    pub fn new(founding: Founding, is_final: bool) -> Self {
        Self { founding, is_final, agreeing: BTreeSet::new(), disagreeing: BTreeMap::new(), unstored: None }
    }

    pub fn founding(&self) -> &Founding {
        &self.founding
    }

    pub fn is_final(&self) -> bool {
        self.is_final
    }

    /// Replaces a founding that came from a file.
    pub fn replace(&mut self, founding: Founding) {
        debug_assert!(!self.is_final, "a final founding never changes");
        self.founding = founding;
        self.agreeing.clear();
        self.disagreeing.clear();
    }

    /// Every node has begun with this founding.
    pub fn finalize(&mut self) {
        self.is_final = true;
    }

    /// Requests that the founding be stored, ahead of anything that depends on it.
    pub fn request_store(&mut self) {
        self.unstored = Some(self.founding.clone());
    }

    pub fn take_unstored(&mut self) -> Option<Founding> {
        self.unstored.take()
    }

    /// Whether `node` has reported the same founding.
    pub fn is_shared_by(&self, node: NodeId) -> bool {
        self.agreeing.contains(&node)
    }

    /// `node` may have restarted with another disk.
    pub fn forget(&mut self, node: NodeId) {
        self.agreeing.remove(&node);
    }

    /// A new node that disagrees, and its founding.
    pub fn mismatch(&self) -> Option<(NodeId, &Founding)> {
        self.disagreeing.first_key_value().map(|(node, founding)| (*node, founding))
    }

    /// Sends `to` this node's founding, and requests its own if `asks` is set.
    pub fn send(&self, to: NodeId, asks: bool, outbox: &mut Outbox) {
        outbox.send(to, PeerMessage::Origin { founding: self.founding.clone(), certain: self.is_final, asks });
    }

    /// Returns whether the founding of `from` equals this node's.
    pub fn compare(&mut self, from: NodeId, theirs: Founding, is_final: bool) -> bool {
        let same = theirs == self.founding;
        if same {
            self.disagreeing.remove(&from);
            self.agreeing.insert(from);
        }
        if !self.is_final {
            if is_final {
                self.is_final = same;
                self.unstored = Some(theirs);
            } else if !same {
                self.disagreeing.insert(from, theirs);
            }
        }
        same
    }
}
