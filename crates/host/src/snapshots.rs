//! Checkpoints on their way from node to node. They travel in parts, which the receiver asks for one by one.
//!
//! A node that lacks more than another's log goes back to asks that node for its checkpoint, part by part, and asks for the next part
//! while one is being stored. So a checkpoint arrives no faster than it can be stored, and what is stored need not be sent again after a
//! lost connection or a restart. The sender holds the checkpoint as it was when the first part was asked for, and its log behind it, until
//! the receiver has had time to go on from there. The parts travel beside all other messages.
//!
//! Invariant: parts are stored in the order of their keys, each once, and all from the same checkpoint.

use crate::clock::{Micros, Mono};
use crate::effect::{Effect, PartRead};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use bytes::Bytes;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::{Replica, Restored};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::peer::{PartOf, PeerMessage};

/// How many checkpoints are fetched at a time; others wait.
pub(crate) const MAX_PULLS: usize = 2;
/// How many parts are read for other nodes at a time; a node that gets none asks again.
pub(crate) const MAX_READS: usize = 8;
/// How many checkpoints are given to other nodes at a time; a node that asks beyond that begins later. A store must be able to hold this
/// many: if it dropped one for another before it was read to its end, the transfer would start over for ever.
pub const MAX_SERVED: usize = 4;
/// A node that has not asked for the next part for this long, no longer blocks others.
const FETCHER_IDLE_TIMEOUT: Micros = Micros(3 * PART_TIMEOUT.0);
/// A part that has not arrived after this is asked for again.
pub(crate) const PART_TIMEOUT: Micros = Micros::from_secs(2);
/// If a part cannot be stored yet, it is tried again after this.
pub(crate) const STORE_RETRY_DELAY: Micros = Micros::from_ms(10);
/// A part is asked for this many times; then another checkpoint may take this one's place until the replica asks again.
pub(crate) const ATTEMPTS: u32 = 3;

/// A checkpoint being fetched.
#[derive(Debug)]
struct Pull {
    from: NodeId,
    /// The slot of the checkpoint, and below it the last key that has arrived; `None` before the first part.
    slot: Option<Slot>,
    after: Option<Bytes>,
    /// Whether any part has arrived since this attempt began.
    moved: bool,
    /// When the next part is to be asked for, or was.
    at: Mono,
    attempts: u32,
    step: Step,
    /// Whether a part is being stored.
    storing: bool,
    /// The next part, if it has arrived already, and when it may be stored.
    arrived: Option<PartOf>,
    store_at: Mono,
}

/// A checkpoint that was fetched in part.
#[derive(Debug)]
struct Staged {
    slot: Slot,
    /// The last key stored.
    after: Bytes,
    /// The node that gave it, if that node is preferred for the rest.
    from: Option<NodeId>,
}

/// A checkpoint that is being given to another node, or was recently.
#[derive(Clone, Copy, Debug)]
struct Served {
    /// When the last part was asked for.
    last: Mono,
    /// The slot of the checkpoint, once its first part was read.
    slot: Option<Slot>,
    done: bool,
}

/// The state of the next part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The part is to be asked for.
    Due,
    Asked,
    /// The next part waits here, or the last one has arrived.
    Enough,
}

impl Pull {
    /// Begins a fetch that asks for its next part at `at`.
    fn new(from: NodeId, staged: Option<Staged>, at: Mono) -> Self {
        let (slot, after) = staged.map(|staged| (staged.slot, staged.after)).unzip();
        Self {
            from,
            slot,
            after,
            moved: false,
            at,
            attempts: 0,
            step: Step::Due,
            storing: false,
            arrived: None,
            store_at: at,
        }
    }

    /// When the part that has arrived may be stored; `None` if there is none, or another is being stored.
    fn storable(&self) -> Option<Mono> {
        (!self.storing && self.arrived.is_some()).then_some(self.store_at)
    }

    /// Starts over from the first part, at `at`.
    fn start_over(&mut self, at: Mono) {
        (self.slot, self.after, self.arrived) = (None, None, None);
        (self.step, self.at) = (Step::Due, at);
    }
}

/// See the module.
#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    pulls: BTreeMap<ShardId, Pull>,
    waiting: VecDeque<(ShardId, NodeId)>,
    /// What the stores hold of partly fetched checkpoints that are not being fetched now.
    staged: BTreeMap<ShardId, Staged>,
    /// How many parts are being read for other nodes.
    reading: usize,
    /// The checkpoints given to other nodes, by shard and receiver.
    served: BTreeMap<(ShardId, NodeId), Served>,
    /// How long a checkpoint is held after it was last asked for.
    kept_for: Micros,
    /// The most bytes a second at which checkpoints are fetched.
    rate: u64,
    /// When the next part may be asked for.
    free_at: Mono,
    /// The parts to send in this turn, and its other effects.
    parts: Vec<(NodeId, PartOf)>,
    effects: Vec<Effect>,
}

impl Snapshots {
    /// `staged` is what the stores hold of partly fetched checkpoints; for `rate` and `kept_for`, see the fields.
    pub fn new(staged: BTreeMap<ShardId, (Slot, Bytes)>, rate: u64, kept_for: Micros) -> Self {
        let staged = staged.into_iter().map(|(shard, (slot, after))| (shard, Staged { slot, after, from: None }));
        Self { staged: staged.collect(), rate, kept_for, ..Self::default() }
    }

    /// When [`Snapshots::tick`] is next needed.
    pub fn next_tick(&self) -> Option<Mono> {
        let ask = |pull: &Pull| match pull.step {
            Step::Due => Some(pull.at),
            Step::Asked => Some(pull.at.plus(PART_TIMEOUT)),
            Step::Enough => None,
        };
        if self.pulls.len() < MAX_PULLS && !self.waiting.is_empty() {
            return Some(Mono(0));
        }
        let pulls = self.pulls.values().flat_map(|pull| [ask(pull), pull.storable()]).flatten();
        pulls.chain(self.served.values().map(|served| served.last.plus(self.kept_for))).min()
    }

    /// The log of `shard` is needed after this slot: a node is fetching the shard's checkpoint from here, and will ask for what follows
    /// it.
    pub fn needed(&self, shard: ShardId) -> Option<Slot> {
        self.served_of(shard).filter_map(|served| served.slot).min()
    }

    fn served_of(&self, shard: ShardId) -> impl Iterator<Item = &Served> {
        let whole = (shard, NodeId(0))..=(shard, NodeId(u32::MAX));
        self.served.range(whole).map(|(_, served)| served)
    }

    /// Forgets the nodes that have not asked for anything for long. Returns the shards whose checkpoints are no longer given to any node.
    fn end_serving(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let mut ended = BTreeSet::new();
        self.served.retain(|(shard, _), served| {
            let recent = now.since(served.last) < self.kept_for;
            ended.extend((!recent).then_some(*shard));
            recent
        });
        ended.retain(|shard| self.served_of(*shard).next().is_none());
        ended
    }

    /// How many checkpoints are being fetched, or wait to be.
    pub fn incoming(&self) -> usize {
        self.pulls.len() + self.waiting.len()
    }

    /// Takes the parts to send, and the other effects.
    pub fn take_output(&mut self) -> (Vec<(NodeId, PartOf)>, Vec<Effect>) {
        (std::mem::take(&mut self.parts), std::mem::take(&mut self.effects))
    }

    /// The replica of `shard` lacks more than the log of `from` goes back to.
    pub fn want(&mut self, shard: ShardId, from: NodeId) {
        if !self.pulls.contains_key(&shard) && !self.waiting.iter().any(|(waiting, _)| *waiting == shard) {
            self.waiting.push_back((shard, from));
        }
    }

    /// Begins the fetches that wait, as far as there is room.
    fn begin(&mut self, hears: &dyn Fn(NodeId) -> bool) {
        while self.pulls.len() < MAX_PULLS
            && let Some((shard, from)) = self.waiting.pop_front()
        {
            let staged = self.staged.remove(&shard);
            // Each node has checkpoints of its own: only the node that gave the first part can go on.
            let giver = staged.as_ref().and_then(|staged| staged.from).filter(|&giver| hears(giver));
            self.pulls.insert(shard, Pull::new(giver.unwrap_or(from), staged, self.free_at));
        }
    }

    /// Asks for the parts that are due, and lets go of checkpoints that no node asks for any more.
    pub fn tick(&mut self, now: Mono, hears: &dyn Fn(NodeId) -> bool, replicas: &mut Replicas, outbox: &mut Outbox) {
        let ended = self.end_serving(now);
        self.effects.extend(ended.into_iter().map(Effect::ReleaseSnapshot));
        self.begin(hears);
        let shards: Vec<ShardId> = self.pulls.keys().copied().collect();
        for shard in shards {
            let Some(pull) = self.pulls.get_mut(&shard) else { continue };
            let storable = pull.storable().is_some_and(|at| now >= at);
            match pull.step {
                // Nothing is lost if another node is asked instead.
                Step::Asked if pull.slot.is_none() && !hears(pull.from) => self.give_up(shard, replicas),
                Step::Due if now >= pull.at => {
                    pull.step = Step::Asked;
                    pull.at = now;
                    let ask = PeerMessage::Pull { shard, slot: pull.slot, after: pull.after.clone() };
                    outbox.send(pull.from, ask);
                }
                Step::Asked if now >= pull.at.plus(PART_TIMEOUT) => {
                    pull.attempts += 1;
                    pull.step = Step::Due;
                    pull.at = now;
                    if pull.attempts >= ATTEMPTS && !pull.storing {
                        self.give_up(shard, replicas);
                    }
                }
                _ => {}
            }
            if storable {
                self.store_part(now, shard, replicas);
            }
        }
    }

    /// Ends a fetch for which no more parts arrive; everything that has arrived is stored.
    fn give_up(&mut self, shard: ShardId, replicas: &mut Replicas) {
        if let Some(Pull { from, slot: Some(slot), after: Some(after), moved, .. }) = self.pulls.get(&shard) {
            // A node that gave nothing this time is not preferred the next time.
            let from = moved.then_some(*from);
            self.staged.insert(shard, Staged { slot: *slot, after: after.clone(), from });
        }
        self.end(shard, replicas);
    }

    fn end(&mut self, shard: ShardId, replicas: &mut Replicas) {
        self.pulls.remove(&shard);
        if let Some(replica) = replicas.touch(shard) {
            replica.end_install();
        }
    }

    /// Node `to` asks for the next part of a checkpoint of `shard`, of which this node may have a replica.
    pub fn asked(&mut self, now: Mono, read: PartRead, has_replica: bool, outbox: &mut Outbox) {
        let PartRead { shard, to, slot, .. } = read;
        let busy =
            self.served.values().filter(|served| !served.done && now.since(served.last) < FETCHER_IDLE_TIMEOUT).count();
        let is_new = !self.served.contains_key(&(shard, to));
        // (Two nodes' checkpoints of one slot may divide the same data into different pages, so nobody goes on where another node stopped.)
        let has_place = !is_new || slot.is_none() && busy < MAX_SERVED;
        // (This node may have left the shard, perhaps after the first parts. It says so, and the asking node need not wait for a
        // time-out.)
        if !has_replica || !has_place {
            return outbox.send(to, PeerMessage::NoPart { shard, slot });
        }
        self.served.insert((shard, to), Served { last: now, slot, done: false });
        if self.reading < MAX_READS {
            self.reading += 1;
            self.effects.push(Effect::ReadPart(read));
        }
    }

    /// The result of a [`PartRead`]; `None` if that checkpoint is not held, or there is none.
    pub fn note_read(&mut self, read: &PartRead, found: Option<PartOf>, outbox: &mut Outbox) {
        self.reading = self.reading.saturating_sub(1);
        let &PartRead { shard, to, slot, .. } = read;
        match found {
            Some(part) => {
                if let Some(served) = self.served.get_mut(&(shard, to)) {
                    (served.slot, served.done) = (Some(part.slot), part.last);
                }
                self.parts.push((to, part));
            }
            None => outbox.send(to, PeerMessage::NoPart { shard, slot }),
        }
    }

    /// A part has arrived.
    pub fn hear_part(&mut self, now: Mono, from: NodeId, part: PartOf, replicas: &mut Replicas) {
        let (shard, slot) = (part.shard, part.slot);
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        let expected = pull.step == Step::Asked && pull.from == from && pull.after == part.after;
        if !expected || pull.slot.is_some_and(|begun| begun != slot) {
            return;
        }
        let lacks = |replica: &Replica| slot > replica.applied() && !replica.paxos().is_leader();
        if !replicas.get(shard).is_some_and(lacks) {
            // The replica has caught up by itself in the meantime, or leads: then logs have all that it lacks.
            return self.end(shard, replicas);
        }
        pull.slot = Some(slot);
        (pull.moved, pull.attempts) = (true, 0);
        pull.after = part.pages.last().map(|(key, _)| key.clone()).or_else(|| part.after.clone());
        let bytes: usize = part.pages.iter().map(|(key, page)| key.len() + page.len()).sum();
        let takes = (bytes as u64).saturating_mul(1_000_000) / self.rate.max(1);
        self.free_at = self.free_at.max(now).plus(Micros(takes));
        pull.arrived = Some(part);
        pull.step = Step::Enough;
        if !pull.storing {
            self.store_part(now, shard, replicas);
        }
    }

    /// Hands the part that has arrived to the store.
    fn store_part(&mut self, now: Mono, shard: ShardId, replicas: &mut Replicas) {
        let free_at = self.free_at;
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        let Some(part) = pull.arrived.take() else { return };
        if part.last && !replicas.get_mut(shard).is_some_and(Replica::begin_install) {
            // The replica's own checkpoint is being written.
            pull.arrived = Some(part);
            pull.store_at = now.plus(STORE_RETRY_DELAY);
            return;
        }
        debug_assert!(!pull.storing, "{shard}: parts are stored one by one");
        pull.storing = true;
        if !part.last {
            (pull.step, pull.at) = (Step::Due, free_at);
        }
        self.effects.push(Effect::StagePart(part));
    }

    /// The sender no longer holds that checkpoint, or has none.
    pub fn hear_no_part(
        &mut self,
        now: Mono,
        from: NodeId,
        (shard, slot): (ShardId, Option<Slot>),
        replicas: &mut Replicas,
    ) {
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        if pull.from != from || pull.step != Step::Asked || pull.slot != slot {
            return;
        }
        if slot.is_none() {
            return self.end(shard, replicas);
        }
        pull.start_over(now);
    }

    /// A part is stored, and more will follow; or it does not fit what is stored, and the fetch starts over.
    pub fn note_staged(&mut self, shard: ShardId, fits: bool, replicas: &mut Replicas) {
        let at = self.free_at;
        let Some(pull) = self.pulls.get_mut(&shard).filter(|pull| pull.storing) else { return };
        pull.storing = false;
        // A part that waits is stored at the next tick.
        pull.store_at = Mono(0);
        if !fits {
            pull.start_over(at);
            if let Some(replica) = replicas.touch(shard) {
                replica.end_install();
            }
        }
    }

    /// The whole checkpoint is durably in place, and this is what it holds; `None` if it was refused as too old.
    pub fn note_installed(&mut self, shard: ShardId, restored: Option<Restored>, replicas: &mut Replicas) {
        let from = self.pulls.get(&shard).map(|pull| pull.from);
        if let (Some(replica), Some(restored)) = (replicas.touch(shard), restored) {
            replica.install(from.unwrap_or(replica.me()), restored);
        }
        self.end(shard, replicas);
    }

    /// This node leaves `shard`: nothing more of it may be fetched.
    pub fn forget(&mut self, shard: ShardId) {
        self.pulls.remove(&shard);
        self.staged.remove(&shard);
        self.waiting.retain(|(waiting, _)| *waiting != shard);
    }
}
