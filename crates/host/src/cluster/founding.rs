//! How the cluster was founded. The voters of each shard follow from this until the shard's log says otherwise, so all nodes must agree on
//! it.
//!
//! A node with a new disk reads the founding from a file that people edit. So nodes compare theirs, and until a new node is known to agree
//! with the others, no message about a shard that it sends or gets counts.
//!
//! * The founding is *certain* once all nodes have begun with it. A node that is not certain takes over the founding of one that is, keeps
//!   it, and restarts with it if it differs from its own. A node that joins later has no replica to rebuild, and does not restart.
//! * Two new nodes that disagree wait until their files are made the same.
//!
//! The first release does not report its founding, and its nodes are taken to agree.
//!
//! Invariant: a node that is certain never changes its founding because of what another node says.

use crate::outbox::Outbox;
use paxos::NodeId;
use placement::Founding;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

/// See the module.
#[derive(Debug)]
pub(crate) struct FoundingAgreement {
    founding: Founding,
    certain: bool,
    agree: BTreeSet<NodeId>,
    /// New nodes that disagree, and the foundings that they were given.
    differ: BTreeMap<NodeId, Founding>,
    /// The founding to be kept on disk.
    keep: Option<Founding>,
}

impl FoundingAgreement {
    /// `founding` as this node knows it; it is `certain` if it comes from the node's disk.
    pub fn new(founding: Founding, certain: bool) -> Self {
        Self { founding, certain, agree: BTreeSet::new(), differ: BTreeMap::new(), keep: None }
    }

    /// The founding as this node knows it.
    pub fn founding(&self) -> &Founding {
        &self.founding
    }

    /// Whether the founding can no longer change.
    pub fn is_final(&self) -> bool {
        self.certain
    }

    /// Replaces a founding that came from a file.
    pub fn correct(&mut self, founding: Founding) {
        debug_assert!(!self.certain, "a certain founding never changes");
        self.founding = founding;
        self.agree.clear();
        self.differ.clear();
    }

    /// Every node has begun with this founding.
    pub fn make_certain(&mut self) {
        self.certain = true;
    }

    /// The founding must be kept before anything that rests on it.
    pub fn keep(&mut self) {
        self.keep = Some(self.founding.clone());
    }

    /// Takes the founding that must be durably kept.
    pub fn take_kept(&mut self) -> Option<Founding> {
        self.keep.take()
    }

    /// Whether `node` has said that it has the same founding.
    pub fn is_shared_by(&self, node: NodeId) -> bool {
        self.agree.contains(&node)
    }

    /// `node` may have restarted with another disk.
    pub fn doubt(&mut self, node: NodeId) {
        self.agree.remove(&node);
    }

    /// A new node that disagrees, and its founding.
    pub fn mismatch(&self) -> Option<(NodeId, &Founding)> {
        self.differ.first_key_value().map(|(node, founding)| (*node, founding))
    }

    /// Tells `to` this node's founding, and asks for its own if `asks` is set.
    pub fn tell(&self, to: NodeId, asks: bool, outbox: &mut Outbox) {
        outbox.send(to, PeerMessage::Origin { founding: self.founding.clone(), certain: self.certain, asks });
    }

    /// `from` reports its founding, and whether it is certain. Returns whether it is the same as this node's.
    pub fn hear(&mut self, from: NodeId, theirs: Founding, certain: bool) -> bool {
        let same = theirs == self.founding;
        if same {
            self.differ.remove(&from);
            self.agree.insert(from);
        }
        if !self.certain {
            if certain {
                self.certain = same;
                self.keep = Some(theirs);
            } else if !same {
                self.differ.insert(from, theirs);
            }
        }
        same
    }
}
