//! Disks that were set back to an older copy.
//!
//! Such a disk looks like any other, but it has forgotten what its node promised after the copy was made. So nodes remember each other's
//! starts ([`placement::start`]), and a node votes only while its own disk explains what the others remember of it.
//!
//! * A node whose files are copies waits for the answer of every other node, since a single one may know better. Any other node waits for
//!   no longer than an election time-out: a disk that was set back as a whole, as a virtual machine's is, bears no sign of it.
//! * A node's votes count only once the start in which it gives them is durably remembered by the node that gets them. So if a disk has
//!   taken part in a decision after a copy of it was made, at least one of the nodes that decided knows of the later start.
//! * A disk that was set back takes part in nothing. If it has not voted since its node started, and the others are enough without it, it
//!   is given up: the node comes back with an empty one. Otherwise an operator decides. Data on which a vote may have rested is never
//!   thrown away.
//!
//! The first release does not remember starts, and its nodes are not waited for.
//!
//! Invariant: a node votes only while no node that it can hear remembers a start that its disk has forgotten.

use crate::clock::{Micros, Mono};
use crate::config::BootRecords;
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use paxos::{Incarnation, NodeId};
use placement::{Lives, Past, ShardId, Start};
use primitives::FeatureLevel;
use shard::Replica;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::PeerMessage;

/// Why a node does not vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskDoubt {
    /// These nodes have yet to say whether they know of a later start.
    Unconfirmed(Vec<NodeId>),
    /// Another node knows of a start that this disk does not explain.
    RolledBack {
        /// The node that remembers the start.
        by: NodeId,
        /// The start that it remembers, and the disk does not.
        boot: Start,
    },
}

/// The starts of all nodes, as this one knows them.
#[derive(Debug)]
pub(crate) struct RollbackDetector {
    memories: BootRecords,
    /// Whether this node votes.
    sure: bool,
    /// Whether it has voted since it started.
    voted: bool,
    /// Nodes that have yet to say what they remember of this one, and below it how long they are waited for.
    silent: BTreeSet<NodeId>,
    until: Mono,
    /// Starts that other nodes remember and this disk does not, by node.
    against: BTreeMap<NodeId, Start>,
    /// The other nodes whose disks are beyond doubt.
    sound: BTreeSet<NodeId>,
    /// Nodes whose program remembers starts.
    remember: BTreeSet<NodeId>,
    /// Connected nodes that have not reported their present start yet, or whose report is not durable yet.
    unnoted: BTreeSet<NodeId>,
    noting: BTreeSet<NodeId>,
    /// How far the log had come when the others were last told.
    told: u64,
    given_up: bool,
    /// There is something new to remember of the other nodes.
    unkept: bool,
    trusted: bool,
}

impl RollbackDetector {
    /// A node without `peers` waits for no answer.
    pub fn new(
        peers: BTreeSet<NodeId>,
        mut memories: BootRecords,
        (now, patience): (Mono, Micros),
        fallback: Start,
    ) -> Self {
        if memories.history.starts().is_empty() {
            memories.history.begin(fallback);
        }
        // A new disk has forgotten nothing, whatever the others may say.
        let is_new = matches!(memories.history.starts(), [Start { boot: 1, .. }]);
        let silent = if is_new && !memories.copied { BTreeSet::new() } else { peers };
        let sure = !memories.copied && silent.is_empty();
        Self {
            sure,
            voted: sure,
            silent,
            until: now.plus(patience),
            against: BTreeMap::new(),
            sound: BTreeSet::new(),
            remember: BTreeSet::new(),
            unnoted: BTreeSet::new(),
            noting: BTreeSet::new(),
            told: 0,
            given_up: false,
            unkept: false,
            trusted: false,
            memories,
        }
    }

    /// Whether this node may vote.
    pub fn may_vote(&self) -> bool {
        self.sure
    }

    /// Whether the present start of `node` is durably remembered here.
    pub fn is_boot_stored(&self, node: NodeId) -> bool {
        !self.unnoted.contains(&node)
    }

    /// Whether this node votes, and every other node that could know better has answered: then others may rely on its disk when they give
    /// up theirs.
    fn is_beyond_doubt(&self) -> bool {
        self.sure && self.silent.is_empty()
    }

    /// Whether `node` has a program that remembers starts, as far as this node knows.
    pub fn remembers(&self, node: NodeId) -> bool {
        self.remember.contains(&node)
    }

    /// When this node stops waiting for the others' answers.
    pub fn next_tick(&self) -> Option<Mono> {
        (!self.sure && !self.memories.copied && self.against.is_empty()).then_some(self.until)
    }

    /// There is a new connection to `node`, whose program speaks at least the protocol of level `speaks`.
    pub fn connected(&mut self, node: NodeId, speaks: FeatureLevel, outbox: &mut Outbox) {
        if speaks >= FeatureLevel::LEVELLED {
            self.remember.insert(node);
            self.unnoted.insert(node);
        } else {
            self.remember.remove(&node);
            self.unnoted.remove(&node);
            self.silent.remove(&node);
        }
        self.tell(node, outbox);
    }

    /// `node` has joined the cluster, and may know better than this disk too.
    pub fn meet(&mut self, node: NodeId) {
        if !self.sure {
            self.silent.insert(node);
        }
    }

    /// `node` was removed from the cluster: nobody waits for its answer. (What it said of this disk stays true. What it did not say, the
    /// nodes know that have taken its place: it could leave only once enough of them had gone on without it.)
    pub fn forget(&mut self, node: NodeId) {
        self.silent.remove(&node);
        self.sound.remove(&node);
        self.remember.remove(&node);
        self.unnoted.remove(&node);
    }

    /// `from` reports what it remembers of this node, whose disk's incarnation is `me`, and whether its own disk is `sound`.
    pub fn hear_lives(&mut self, from: NodeId, me: Incarnation, (lives, sound): (&Lives, bool)) {
        self.silent.remove(&from);
        if sound {
            self.sound.insert(from);
        } else {
            self.sound.remove(&from);
        }
        match lives.contradicts(me, &self.memories.history) {
            Some(start) => _ = self.against.insert(from, start),
            None => _ = self.against.remove(&from),
        }
    }

    /// `from` reports its present start. Returns whether this node had heard of none like it.
    pub fn hear_start(&mut self, from: NodeId, life: Incarnation, start: Start) -> bool {
        let is_new = self.memories.peer_boots.entry(from).or_default().note(life, start);
        if is_new {
            self.noting.insert(from);
        } else if !self.noting.contains(&from) {
            self.unnoted.remove(&from);
        }
        self.unkept |= !self.noting.is_empty();
        is_new
    }

    /// Takes what must be durably remembered of the others, if there is anything new.
    pub fn take_lives(&mut self) -> Option<BTreeMap<NodeId, Lives>> {
        std::mem::take(&mut self.unkept).then(|| self.memories.peer_boots.clone())
    }

    /// What was taken last is durable.
    pub fn note_kept(&mut self) {
        for node in std::mem::take(&mut self.noting) {
            self.unnoted.remove(&node);
        }
    }

    /// What this node's disk remembers of its own starts.
    pub fn past(&self) -> &Past {
        &self.memories.history
    }

    /// What this node remembers of the others' starts.
    pub fn peer_boots(&self) -> &BTreeMap<NodeId, Lives> {
        &self.memories.peer_boots
    }

    /// This node's log is durable up to here.
    pub fn note_reached(&mut self, reached: u64) {
        self.memories.history.grow(reached);
    }

    /// Checks again whether this node may vote; returns whether that has changed.
    pub fn look(&mut self, now: Mono) -> bool {
        let heard = self.silent.is_empty() || (!self.memories.copied && (self.sure || now >= self.until));
        let sure = self.against.is_empty() && heard;
        let changed = sure != self.sure;
        self.sure = sure;
        self.voted |= sure;
        if changed && sure {
            self.trusted |= std::mem::take(&mut self.memories.copied);
        }
        changed
    }

    /// Whether it has just turned out that this disk, though a copy, is the newest.
    pub fn take_trusted(&mut self) -> bool {
        std::mem::take(&mut self.trusted)
    }

    /// Why this node does not vote, if it does not.
    pub fn doubt(&self) -> Option<DiskDoubt> {
        if self.sure {
            return None;
        }
        let against = self.against.first_key_value();
        Some(against.map_or_else(
            || DiskDoubt::Unconfirmed(self.silent.iter().copied().collect()),
            |(&by, &start)| DiskDoubt::RolledBack { by, boot: start },
        ))
    }

    /// A peer that proves that this disk must be discarded: it was set back, has decided nothing since its node started, and is not needed.
    /// Reported once.
    pub fn give_up(&mut self, replicas: &Replicas) -> Option<NodeId> {
        let sound = |voter: NodeId| self.sound.contains(&voter);
        let is_needed = |(_, replica): (ShardId, &Replica)| {
            let quorum = replica.paxos().quorum();
            let others = |voter: NodeId| voter != replica.me() && sound(voter);
            !quorum.accept_quorum_where(others) || !quorum.prepare_quorum_where(others)
        };
        let is_useless = !self.given_up
            && !self.voted
            && !self.against.is_empty()
            && self.silent.is_empty()
            && !replicas.iter().any(is_needed);
        self.given_up |= is_useless;
        self.against.keys().next().copied().filter(|_| is_useless && !self.sure)
    }

    /// With each round of probes: tells `peers` what they have not heard yet, and how far the log has come.
    pub fn tell_all(&mut self, peers: &[NodeId], outbox: &mut Outbox) {
        let reached = self.memories.history.starts().last().map_or(0, |start| start.reached);
        let grown = std::mem::replace(&mut self.told, reached) != reached;
        for &peer in peers.iter().filter(|peer| grown || self.unnoted.contains(peer)) {
            self.tell(peer, outbox);
        }
    }

    /// Tells `node` what is remembered of it, and this node's present start.
    fn tell(&self, node: NodeId, outbox: &mut Outbox) {
        if self.unnoted.contains(&node) {
            let lives = self.memories.peer_boots.get(&node).cloned().unwrap_or_default();
            outbox.send(node, PeerMessage::Remembered { lives, sure: self.is_beyond_doubt() });
        }
        self.announce_boot(node, outbox);
    }

    /// Tells `to` this node's present start, once it is known what `to` remembers: the report replaces that.
    pub fn announce_boot(&self, to: NodeId, outbox: &mut Outbox) {
        let known = self.sure && self.remember.contains(&to) && !self.silent.contains(&to);
        let start = self.memories.history.starts().last().copied().filter(|_| known);
        outbox.greet(to, start.map(PeerMessage::Started));
    }
}
