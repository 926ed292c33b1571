//! Decides which nodes this one accepts as peers.
//!
//! A certificate proves only that the cluster's authority made a node. The node may still belong to another world that was founded
//! from the same files, have the number of another node, or come from a history that a restore has discarded. So a connection begins
//! with an [`Introduction`] from each side. Programs below feature level 3 send none, and only their key is checked.
//!
//! * A node of another world has another world id. Before both have an id, it is a founder that claims to be founded
//!   with another incarnation than the first one seen.
//! * A duplicate has another key than the recorded one.
//! * A stray is an unknown node that knows a boot missing from this disk's history, or that claims a membership which
//!   the controller's roster lacks.
//!
//! Invariant: only introductions and refusals pass over a connection that is not accepted.

use crate::clock::{Micros, Mono};
use paxos::{Incarnation, NodeId};
use placement::{BootHistory, KeyId, WorldId};
use primitives::FeatureLevel;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Introduction, PeerRefusal, Roster};

/// A working controller polls every node within this time, and sends it the latest roster.
const MAX_POLL_GAP: Micros = Micros::from_secs(3);

/// The facts against which a peer is checked.
pub(crate) struct Evidence<'a> {
    pub me: NodeId,
    /// The incarnation of this node's disk, and its boots.
    pub disk: (Incarnation, &'a BootHistory),
    pub founded: bool,
    pub founders: &'a [NodeId],
    /// The first incarnation seen of each node.
    pub first_seen: &'a BTreeMap<NodeId, Incarnation>,
    pub roster: &'a Roster,
}

/// The decision on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The introduction, or a later roster, is still to come.
    Pending,
    /// The peer's program reads at least this feature level.
    Accepted(FeatureLevel),
    Refused(PeerRefusal),
}

/// The latest connection from a node.
#[derive(Debug)]
struct Link {
    key: KeyId,
    speaks: FeatureLevel,
    /// When the first introduction arrived, the disk that it came from, and the latest introduction.
    introduced: Option<(Mono, Incarnation, Introduction)>,
    verdict: Verdict,
}

#[derive(Debug)]
pub(crate) struct Vetting {
    world: Option<WorldId>,
    links: BTreeMap<NodeId, Link>,
    /// Nodes that claim a membership that the roster lacks. They stay refused while the cluster has no controller.
    strays: BTreeSet<NodeId>,
    /// Peers that have refused this node and have not accepted it since.
    refused_by: BTreeMap<NodeId, PeerRefusal>,
    /// When a controller last polled this node, or else when the node booted.
    polled_at: Mono,
}

impl Vetting {
    pub fn new(world: Option<WorldId>, now: Mono) -> Self {
        Self { world, links: BTreeMap::new(), strays: BTreeSet::new(), refused_by: BTreeMap::new(), polled_at: now }
    }

    pub fn world(&self) -> Option<WorldId> {
        self.world
    }

    /// Adopts the world's id, unless one is known. Returns whether it was adopted.
    pub fn learn_world(&mut self, world: Option<WorldId>) -> bool {
        let is_new = self.world.is_none() && world.is_some();
        self.world = self.world.or(world);
        is_new
    }

    /// There is a new connection from the holder of `key`. An introduction is awaited if it `speaks` level 3.
    pub fn connected(&mut self, node: NodeId, key: KeyId, speaks: FeatureLevel) {
        self.links.insert(node, Link { key, speaks, introduced: None, verdict: Verdict::Pending });
    }

    pub fn introduced(&mut self, now: Mono, (node, incarnation): (NodeId, Incarnation), introduction: Introduction) {
        if let Some(link) = self.links.get_mut(&node) {
            let since = link.introduced.as_ref().map_or(now, |(since, ..)| *since);
            link.introduced = Some((since, incarnation, introduction));
        }
    }

    pub fn note_polled(&mut self, now: Mono) {
        self.polled_at = now;
    }

    /// Whether messages may pass to and from `node`.
    pub fn accepts(&self, node: NodeId) -> bool {
        self.links.get(&node).is_none_or(|link| matches!(link.verdict, Verdict::Accepted(_)))
    }

    /// The key of `node`, the level that it speaks and its introduction, if it is accepted.
    pub fn accepted(&self, node: NodeId) -> Option<(KeyId, FeatureLevel, Option<&Introduction>)> {
        let link = self.links.get(&node).filter(|link| matches!(link.verdict, Verdict::Accepted(_)))?;
        Some((link.key, link.speaks, link.introduced.as_ref().map(|(.., introduction)| introduction)))
    }

    /// The level that `node` has shown to read when it connected.
    pub fn speaks(&self, node: NodeId) -> FeatureLevel {
        self.links.get(&node).map(|link| link.speaks).unwrap_or_default()
    }

    /// Whether the introduction of `node` is still to come.
    pub fn awaits(&self, node: NodeId) -> bool {
        self.links.get(&node).is_some_and(|link| link.verdict == Verdict::Pending && link.introduced.is_none())
    }

    /// The nodes that are not refused, each with whether it is still pending.
    pub fn open(&self) -> Vec<(NodeId, bool)> {
        let open = self.links.iter().filter(|(_, link)| !matches!(link.verdict, Verdict::Refused(_)));
        open.map(|(node, link)| (*node, link.verdict == Verdict::Pending)).collect()
    }

    /// Re-evaluates the connection from `node`. Returns the verdict if it has changed. A refusal is final for its connection.
    pub fn evaluate(&mut self, now: Mono, node: NodeId, evidence: &Evidence<'_>) -> Option<Verdict> {
        let link = self.links.get(&node).filter(|link| !matches!(link.verdict, Verdict::Refused(_)))?;
        let verdict = self.verdict(now, node, link, evidence);
        if verdict == Verdict::Refused(PeerRefusal::Stray) {
            self.strays.insert(node);
        }
        let before = std::mem::replace(&mut self.links.get_mut(&node)?.verdict, verdict);
        (verdict != before).then_some(verdict)
    }

    fn verdict(&self, now: Mono, node: NodeId, link: &Link, evidence: &Evidence<'_>) -> Verdict {
        let Evidence { me, disk: (disk, history), founded, founders, first_seen, roster } = *evidence;
        let accepted = Verdict::Accepted(link.speaks);
        let intro = link.introduced.as_ref();
        if intro.is_none() && link.speaks >= FeatureLevel::THIRD {
            return Verdict::Pending;
        }
        if let Some((_, incarnation, intro)) = intro {
            let are_same = self.world.zip(intro.world).map(|(ours, theirs)| ours == theirs);
            // A founder can be founded only with the first incarnation that the others have seen. This also distinguishes worlds that have
            // no id yet, or of which one has adopted the other's.
            let is_refounded = intro.founded
                && founders.contains(&node)
                && first_seen.get(&node).is_some_and(|first| first != incarnation);
            let is_witness = founded || self.world.is_some() && are_same.is_none();
            if are_same == Some(false) || is_refounded && is_witness {
                return Verdict::Refused(PeerRefusal::OtherWorld);
            }
        }
        let is_rotated = roster.record.keyring.next_key(node) == Some(link.key);
        if roster.record.keys.get(&node).is_some_and(|key| *key != link.key) && !is_rotated {
            return Verdict::Refused(PeerRefusal::NumberTaken);
        }
        let is_known = roster.nodes.contains_key(&node) || founders.contains(&node) || first_seen.contains_key(&node);
        let Some((since, _, intro)) = intro.filter(|_| !is_known && link.verdict != accepted) else { return accepted };
        // `admin adopt` overrules the boots that members know. It does not make a stray a member.
        let knows_unknown_boot =
            intro.peer_boots.contradicts(disk, &BootHistory::new(history.boots().to_vec(), 0)).is_some();
        if knows_unknown_boot || intro.listed && self.strays.contains(&node) {
            return Verdict::Refused(PeerRefusal::Stray);
        }
        // A node that joined while this one was down is in the controller's roster. Without a controller it is accepted, since all nodes
        // that this one knows may have been replaced.
        let has_controller = now.since(self.polled_at) <= MAX_POLL_GAP;
        if !intro.listed || !roster.nodes.contains_key(&me) || !has_controller {
            return accepted;
        }
        if self.polled_at.since(*since) > MAX_POLL_GAP {
            Verdict::Refused(PeerRefusal::Stray)
        } else {
            Verdict::Pending
        }
    }

    pub fn note_refused_by(&mut self, node: NodeId, why: PeerRefusal) {
        self.refused_by.insert(node, why);
    }

    /// `node` has sent a message that it sends only to accepted nodes.
    pub fn note_accepted_by(&mut self, node: NodeId) {
        self.refused_by.remove(&node);
    }

    /// A peer that refuses this node, and why.
    pub fn refused_by(&self) -> Option<(NodeId, PeerRefusal)> {
        self.refused_by.first_key_value().map(|(node, why)| (*node, *why))
    }

    /// How many peers refuse this node as a stray.
    pub fn stray_votes(&self) -> usize {
        self.refused_by.values().filter(|why| **why == PeerRefusal::Stray).count()
    }

    pub fn forget(&mut self, node: NodeId) {
        self.links.remove(&node);
        self.refused_by.remove(&node);
    }
}
