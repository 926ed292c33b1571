//! Transfers snapshots between nodes, in parts that the receiver requests one by one.
//!
//! A replica that needs truncated slots fetches a peer's checkpoint. It requests the next part while it stores the previous one, so the
//! disk paces the transfer, and a transfer resumes after a lost connection or a restart. The sender pins the checkpoint as of the first
//! request, and keeps the log after it until the receiver has had time to catch up. Parts travel on streams of their own, and
//! one with a very large page in [fragments](wire::fragments).
//!
//! The sender releases the checkpoint and the log a minute after the last request, because the store cannot reuse the
//! space of changed pages while a checkpoint is pinned.
//!
//! * The snapshot is staged beside the existing data, and installed in one commit, which records its slot as the *base*. Log entries up to
//!   the base may have been accepted but never chosen, so the node never sends them, even after a restart.
//! * A full disk rolls back the parts that were not synced yet, and the transfer starts over. From then on the node syncs every part, so that
//!   the installation can be retried with the space of the reserve.
//! * A replica that catches up from the log meanwhile abandons the transfer: its next delta must follow its own checkpoint.
//! * A leader fetches no snapshot. A replica that is elected while it installs one resigns.
//!
//! Invariant: parts are stored in the order of their keys, each once, and all from the same checkpoint.

use crate::clock::{Micros, Mono};
use crate::effect::{Effect, PartRead, Reader};
use crate::outbox::Outbox;
use crate::replicas::Replicas;
use bytes::Bytes;
use paxos::{NodeId, Slot};
use placement::ShardId;
use shard::{ConnId, Replica, Restored};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use wire::codec;
use wire::fragments::{Assembly, PartFragment};
use wire::peer::{PeerMessage, SnapshotPart};

/// The most concurrent fetches; others are queued.
pub(crate) const MAX_PULLS: usize = 2;
/// The most concurrent reads of parts. Further requests are dropped, and their senders retry.
pub(crate) const MAX_READS: usize = 8;
/// The most snapshots that a node sends at a time. The store must be able to pin this many, or transfers would evict each other's
/// snapshots and restart for ever.
pub const MAX_SERVED: usize = 4;
/// A receiver that is idle for this long no longer counts against [`MAX_SERVED`].
const FETCHER_IDLE_TIMEOUT: Micros = Micros(3 * PART_TIMEOUT.0);
pub(crate) const PART_TIMEOUT: Micros = Micros::from_secs(2);
pub(crate) const STORE_RETRY_DELAY: Micros = Micros::from_ms(10);
/// After this many requests for one part, the fetch is suspended until the replica asks again.
pub(crate) const MAX_ATTEMPTS: u32 = 3;

/// An incoming snapshot.
#[derive(Debug)]
struct Pull {
    from: NodeId,
    /// The snapshot's slot and the last key received; `None` before the first part.
    slot: Option<Slot>,
    after: Option<Bytes>,
    /// The fragments of the next part.
    assembly: Assembly,
    /// Whether a part has arrived since the fetch began or resumed.
    progressed: bool,
    /// When the next request is due, or when it was sent.
    at: Mono,
    attempts: u32,
    request: Request,
    storing: bool,
    /// A received part that waits for the store, and the earliest time to store it.
    arrived: Option<SnapshotPart>,
    store_at: Mono,
}

/// A part or a fragment that has arrived.
struct Arrival<'a> {
    from: NodeId,
    shard: ShardId,
    slot: Slot,
    after: Option<&'a Bytes>,
    bytes: usize,
}

/// A suspended fetch.
#[derive(Debug)]
struct Suspended {
    slot: Slot,
    /// The last key stored.
    after: Bytes,
    /// The sender to prefer when the fetch resumes.
    from: Option<NodeId>,
}

/// Who fetches an outgoing snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Receiver {
    Peer(NodeId),
    Client(ConnId),
}

impl From<Reader> for Receiver {
    fn from(reader: Reader) -> Self {
        match reader {
            Reader::Peer(node) => Self::Peer(node),
            Reader::Client(origin) | Reader::Batch(origin) => Self::Client(origin.conn),
        }
    }
}

/// An outgoing snapshot, which is kept for a while after its last part.
#[derive(Debug)]
struct Served {
    /// The time of the last request or answer.
    last: Mono,
    /// Whether the receiver waits for this node's disk.
    is_reading: bool,
    /// The snapshot's slot, once its first part has been read.
    slot: Option<Slot>,
    done: bool,
    /// The part that travels in fragments, so that it is read and encoded once.
    fragmented: Option<EncodedPart>,
}

#[derive(Debug)]
struct EncodedPart {
    slot: Slot,
    after: Option<Bytes>,
    is_last: bool,
    bytes: Bytes,
}

/// The answer to a [`PartRead`].
#[derive(Debug)]
pub(crate) enum PartReply {
    Whole(SnapshotPart),
    Fragment(PartFragment),
    /// The store does not hold that snapshot.
    Missing,
}

impl Served {
    /// When the receiver will have been idle for `timeout`. The time that this node's disk takes does not count.
    fn idle_at(&self, timeout: Micros) -> Option<Mono> {
        (!self.is_reading).then(|| self.last.plus(timeout))
    }

    fn is_idle(&self, now: Mono, timeout: Micros) -> bool {
        self.idle_at(timeout).is_some_and(|at| now >= at)
    }
}

/// The state of the request for the next part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Request {
    Due,
    Asked,
    /// No request is needed: a part waits for the store, or the last one has arrived.
    Idle,
}

impl Pull {
    fn new(from: NodeId, staged: Option<Suspended>, at: Mono) -> Self {
        let (slot, after) = staged.map(|staged| (staged.slot, staged.after)).unzip();
        Self {
            from,
            slot,
            after,
            assembly: Assembly::default(),
            progressed: false,
            at,
            attempts: 0,
            request: Request::Due,
            storing: false,
            arrived: None,
            store_at: at,
        }
    }

    /// When the received part may be stored; `None` if there is none, or another is being stored.
    fn storable(&self) -> Option<Mono> {
        (!self.storing && self.arrived.is_some()).then_some(self.store_at)
    }

    fn restart(&mut self, at: Mono) {
        (self.slot, self.after, self.arrived) = (None, None, None);
        (self.request, self.at) = (Request::Due, at);
        self.assembly = Assembly::default();
    }
}

#[derive(Debug, Default)]
pub(crate) struct Snapshots {
    pulls: BTreeMap<ShardId, Pull>,
    waiting: VecDeque<(ShardId, NodeId)>,
    /// Suspended fetches, whose parts so far are in the store.
    staged: BTreeMap<ShardId, Suspended>,
    /// The number of part reads in flight.
    reading: usize,
    /// Outgoing snapshots, by shard and receiver.
    served: BTreeMap<(ShardId, Receiver), Served>,
    /// How long a snapshot stays pinned for an idle receiver.
    kept_for: Micros,
    /// The rate limit for fetching, in bytes per second.
    rate: u64,
    /// The earliest time at which the rate limit allows another request.
    free_at: Mono,
    whole_part_bytes: usize,
    /// The parts and fragments to send in this turn, and its other effects.
    parts: Vec<(NodeId, PeerMessage)>,
    effects: Vec<Effect>,
}

impl Snapshots {
    pub fn new(staged: BTreeMap<ShardId, (Slot, Bytes)>, rate: u64, kept_for: Micros, whole_part_bytes: usize) -> Self {
        let staged = staged.into_iter().map(|(shard, (slot, after))| (shard, Suspended { slot, after, from: None }));
        Self { staged: staged.collect(), rate, kept_for, whole_part_bytes, ..Self::default() }
    }

    /// When [`Snapshots::tick`] is next needed.
    pub fn next_tick(&self) -> Option<Mono> {
        let ask = |pull: &Pull| match pull.request {
            Request::Due => Some(pull.at),
            Request::Asked => Some(pull.at.plus(PART_TIMEOUT)),
            Request::Idle => None,
        };
        if self.pulls.len() < MAX_PULLS && !self.waiting.is_empty() {
            return Some(Mono(0));
        }
        let pulls = self.pulls.values().flat_map(|pull| [ask(pull), pull.storable()]).flatten();
        pulls.chain(self.served.values().filter_map(|served| served.idle_at(self.kept_for))).min()
    }

    /// The slot after which the log of `shard` must be kept, because a peer will need it on top of the snapshot that it fetches.
    pub fn needed(&self, shard: ShardId) -> Option<Slot> {
        self.served_of(shard).filter_map(|served| served.slot).min()
    }

    fn served_of(&self, shard: ShardId) -> impl Iterator<Item = &Served> {
        let range = (shard, Receiver::Peer(NodeId(0)))..=(shard, Receiver::Client(ConnId(u64::MAX)));
        self.served.range(range).map(|(_, served)| served)
    }

    /// Drops the idle outgoing transfers. Returns the shards whose snapshots can be unpinned.
    fn expire_served(&mut self, now: Mono) -> BTreeSet<ShardId> {
        let mut ended = BTreeSet::new();
        self.served.retain(|(shard, _), served| {
            let is_idle = served.is_idle(now, self.kept_for);
            ended.extend(is_idle.then_some(*shard));
            !is_idle
        });
        ended.retain(|shard| self.served_of(*shard).next().is_none());
        ended
    }

    pub fn incoming(&self) -> usize {
        self.pulls.len() + self.waiting.len()
    }

    pub fn take_output(&mut self) -> (Vec<(NodeId, PeerMessage)>, Vec<Effect>) {
        (std::mem::take(&mut self.parts), std::mem::take(&mut self.effects))
    }

    /// Queues a fetch of `shard` from node `from`.
    pub fn fetch(&mut self, shard: ShardId, from: NodeId) {
        if !self.pulls.contains_key(&shard) && !self.waiting.iter().any(|(waiting, _)| *waiting == shard) {
            self.waiting.push_back((shard, from));
        }
    }

    /// Starts queued fetches, up to the limit.
    fn start_queued(&mut self, is_reachable: &dyn Fn(NodeId) -> bool) {
        while self.pulls.len() < MAX_PULLS
            && let Some((shard, from)) = self.waiting.pop_front()
        {
            let staged = self.staged.remove(&shard);
            // Checkpoints differ between nodes, so only the original sender can resume a transfer.
            let sender = staged.as_ref().and_then(|staged| staged.from).filter(|&sender| is_reachable(sender));
            self.pulls.insert(shard, Pull::new(sender.unwrap_or(from), staged, self.free_at));
        }
    }

    /// Requests and stores the parts that are due, and unpins the snapshots that no peer fetches any more.
    pub fn tick(
        &mut self,
        now: Mono,
        is_reachable: &dyn Fn(NodeId) -> bool,
        replicas: &mut Replicas,
        outbox: &mut Outbox,
    ) {
        let ended = self.expire_served(now);
        self.effects.extend(ended.into_iter().map(Effect::ReleaseSnapshot));
        self.start_queued(is_reachable);
        let shards: Vec<ShardId> = self.pulls.keys().copied().collect();
        for shard in shards {
            let Some(pull) = self.pulls.get_mut(&shard) else { continue };
            let storable = pull.storable().is_some_and(|at| now >= at);
            match pull.request {
                // Nothing has been received, so another sender is as good.
                Request::Asked if pull.slot.is_none() && !is_reachable(pull.from) => self.suspend(shard, replicas),
                Request::Due if now >= pull.at => {
                    pull.request = Request::Asked;
                    pull.at = now;
                    let offset = Some(pull.assembly.received()).filter(|received| *received > 0);
                    let ask = PeerMessage::Pull { shard, slot: pull.slot, after: pull.after.clone(), offset };
                    outbox.send(pull.from, ask);
                }
                Request::Asked if now >= pull.at.plus(PART_TIMEOUT) => {
                    pull.attempts += 1;
                    pull.request = Request::Due;
                    pull.at = now;
                    if pull.attempts >= MAX_ATTEMPTS && !pull.storing {
                        self.suspend(shard, replicas);
                    }
                }
                Request::Due | Request::Asked | Request::Idle => {}
            }
            if storable {
                self.store_part(now, shard, replicas);
            }
        }
    }

    /// Suspends a fetch whose sender has stopped answering. The stored parts are kept.
    fn suspend(&mut self, shard: ShardId, replicas: &mut Replicas) {
        if let Some(Pull { from, slot: Some(slot), after: Some(after), progressed, .. }) = self.pulls.get(&shard) {
            // A sender that made no progress is not preferred next time.
            let from = progressed.then_some(*from);
            self.staged.insert(shard, Suspended { slot: *slot, after: after.clone(), from });
        }
        self.end(shard, replicas);
    }

    fn end(&mut self, shard: ShardId, replicas: &mut Replicas) {
        self.pulls.remove(&shard);
        if let Some(replica) = replicas.touch(shard) {
            replica.end_install();
        }
    }

    /// Begins to read a requested part. Returns `false` if the request is refused.
    pub fn serve(&mut self, now: Mono, read: PartRead) -> bool {
        let (key, slot) = ((read.shard, read.to.into()), read.slot);
        // A transfer cannot resume from another sender, whose checkpoint of the same slot may have different pages.
        if !self.served.contains_key(&key) && (slot.is_some() || self.serves_most(now)) {
            return false;
        }
        let new = Served { last: now, is_reading: false, slot, done: false, fragmented: None };
        let served = self.served.entry(key).or_insert(new);
        (served.last, served.slot, served.done) = (now, slot, false);
        if self.reading < MAX_READS {
            served.is_reading = true;
            self.reading += 1;
            self.effects.push(Effect::ReadPart(read));
        }
        true
    }

    /// Whether `read` cannot be served now, but may be later.
    pub fn is_busy(&self, now: Mono, read: &PartRead) -> bool {
        self.reading >= MAX_READS || !self.served.contains_key(&(read.shard, read.to.into())) && self.serves_most(now)
    }

    fn serves_most(&self, now: Mono) -> bool {
        let is_active = |served: &&Served| !served.done && !served.is_idle(now, FETCHER_IDLE_TIMEOUT);
        self.served.values().filter(is_active).count() >= MAX_SERVED
    }

    /// A [`PartRead`] has finished, and has found this part. A reader that does not `take_fragments` gets it whole, whatever its size.
    pub fn finish_read(
        &mut self,
        now: Mono,
        read: &PartRead,
        found: Option<SnapshotPart>,
        takes_fragments: bool,
    ) -> PartReply {
        self.reading = self.reading.saturating_sub(1);
        let mut served = self.served.get_mut(&(read.shard, read.to.into()));
        if let Some(served) = &mut served {
            served.last = now;
            served.is_reading = false;
            served.fragmented = None;
        }

        let Some(part) = found else {
            if !matches!(read.to, Reader::Peer(_)) {
                self.end_serving(read);
            }
            return PartReply::Missing;
        };
        if let Some(served) = served.filter(|_| takes_fragments && codec::encoded_len(&part) > self.whole_part_bytes) {
            let bytes = codec::encode(&part);
            served.fragmented = Some(EncodedPart { slot: part.slot, after: part.after, is_last: part.last, bytes });
            return self.cut_fragment(now, read).map_or(PartReply::Missing, PartReply::Fragment);
        }

        self.note_sent(read, part.slot, part.last);
        PartReply::Whole(part)
    }

    /// The fragment that `read` asks for, if its part is in memory.
    pub fn next_fragment(&mut self, now: Mono, read: &PartRead) -> Option<PartFragment> {
        let part = self.served.get(&(read.shard, read.to.into()))?.fragmented.as_ref()?;
        if read.slot != Some(part.slot) || read.after != part.after {
            return None;
        }
        self.cut_fragment(now, read)
    }

    fn cut_fragment(&mut self, now: Mono, read: &PartRead) -> Option<PartFragment> {
        let served = self.served.get_mut(&(read.shard, read.to.into()))?;
        let EncodedPart { slot, ref after, is_last, ref bytes } = *served.fragmented.as_ref()?;
        let start = usize::try_from(read.offset).ok().filter(|start| *start < bytes.len())?;
        let end = bytes.len().min(start + self.whole_part_bytes / 2);
        let fragment = PartFragment {
            shard: read.shard,
            slot,
            after: after.clone(),
            offset: read.offset,
            bytes: bytes.slice(start..end),
            ends_part: end == bytes.len(),
        };

        served.last = now;
        // If the last fragment is lost, the part is read again.
        served.fragmented.take_if(|_| fragment.ends_part);
        self.note_sent(read, slot, is_last && fragment.ends_part);
        Some(fragment)
    }

    fn note_sent(&mut self, read: &PartRead, slot: Slot, is_done: bool) {
        // An archiver goes through all shards, and needs no time to catch up.
        let has_ended = match read.to {
            Reader::Peer(_) => false,
            Reader::Client(_) => is_done,
            Reader::Batch(_) => true,
        };
        if has_ended {
            self.end_serving(read);
        } else if let Some(served) = self.served.get_mut(&(read.shard, read.to.into())) {
            served.slot = Some(slot);
            served.done = is_done;
        }
    }

    fn end_serving(&mut self, read: &PartRead) {
        self.served.remove(&(read.shard, read.to.into()));
        if self.served_of(read.shard).next().is_none() {
            self.effects.push(Effect::ReleaseSnapshot(read.shard));
        }
    }

    /// Sends a part or a fragment on a stream of its own.
    pub fn send_part(&mut self, to: NodeId, message: PeerMessage) {
        self.parts.push((to, message));
    }

    /// Whether a part of a peer's snapshot of `shard` is being stored.
    pub fn is_storing(&self, shard: ShardId) -> bool {
        self.pulls.get(&shard).is_some_and(|pull| pull.storing)
    }

    pub fn handle_part(&mut self, now: Mono, from: NodeId, part: SnapshotPart, replicas: &mut Replicas) {
        let bytes = part.pages.iter().map(|(key, page)| key.len() + page.len()).sum();
        let arrival = Arrival { from, shard: part.shard, slot: part.slot, after: part.after.as_ref(), bytes };
        if self.accept(now, &arrival, replicas) {
            self.take_part(now, part, replicas);
        }
    }

    pub fn handle_fragment(&mut self, now: Mono, from: NodeId, fragment: &PartFragment, replicas: &mut Replicas) {
        let PartFragment { shard, slot, ref after, offset, ref bytes, ends_part } = *fragment;
        let is_next = self.pulls.get(&shard).is_some_and(|pull| pull.assembly.received() == offset);
        let arrival = Arrival { from, shard, slot, after: after.as_ref(), bytes: bytes.len() };
        if !is_next || !self.accept(now, &arrival, replicas) {
            return;
        }

        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        pull.request = Request::Due;
        pull.at = self.free_at;
        if pull.assembly.push(offset, bytes).is_err() {
            pull.restart(self.free_at);
        } else if ends_part {
            match pull.assembly.decode() {
                Ok(part) if (part.shard, part.slot) == (shard, slot) => self.take_part(now, part, replicas),
                Ok(_) | Err(_) => pull.restart(self.free_at),
            }
        }
    }

    /// Whether a part or a fragment answers the open request, and is still needed. If so, it counts against the rate limit.
    fn accept(&mut self, now: Mono, arrival: &Arrival<'_>, replicas: &mut Replicas) -> bool {
        let Arrival { from, shard, slot, after, bytes } = *arrival;
        let Some(pull) = self.pulls.get_mut(&shard) else { return false };
        let expected = pull.request == Request::Asked && pull.from == from && pull.after.as_ref() == after;
        if !expected || pull.slot.is_some_and(|begun| begun != slot) {
            return false;
        }

        if !is_needed(replicas, shard, slot) {
            self.end(shard, replicas);
            return false;
        }

        pull.slot = Some(slot);
        pull.progressed = true;
        pull.attempts = 0;
        let duration = (bytes as u64).saturating_mul(1_000_000) / self.rate.max(1);
        self.free_at = self.free_at.max(now).plus(Micros(duration));
        true
    }

    fn take_part(&mut self, now: Mono, part: SnapshotPart, replicas: &mut Replicas) {
        let shard = part.shard;
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        pull.after = part.pages.last().map(|(key, _)| key.clone()).or_else(|| part.after.clone());
        pull.assembly = Assembly::default();
        pull.arrived = Some(part);
        pull.request = Request::Idle;
        if !pull.storing {
            self.store_part(now, shard, replicas);
        }
    }

    fn store_part(&mut self, now: Mono, shard: ShardId, replicas: &mut Replicas) {
        let free_at = self.free_at;
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        let Some(part) = pull.arrived.take() else { return };
        // The replica may have caught up while the part waited. Its next delta would then be written on top of another checkpoint than
        // the one it was taken against.
        if !is_needed(replicas, shard, part.slot) {
            return self.end(shard, replicas);
        }
        if part.last && !replicas.get_mut(shard).is_some_and(Replica::begin_install) {
            // The replica's own checkpoint is being written.
            pull.arrived = Some(part);
            pull.store_at = now.plus(STORE_RETRY_DELAY);
            return;
        }
        debug_assert!(!pull.storing, "{shard}: parts are stored one by one");
        pull.storing = true;
        if !part.last {
            (pull.request, pull.at) = (Request::Due, free_at);
        }
        self.effects.push(Effect::StagePart(part));
    }

    /// The sender has no snapshot, or has unpinned the one at `slot`.
    pub fn handle_no_part(
        &mut self,
        now: Mono,
        from: NodeId,
        (shard, slot): (ShardId, Option<Slot>),
        replicas: &mut Replicas,
    ) {
        let Some(pull) = self.pulls.get_mut(&shard) else { return };
        if pull.from != from || pull.request != Request::Asked || pull.slot != slot {
            return;
        }
        if slot.is_none() {
            return self.end(shard, replicas);
        }
        pull.restart(now);
    }

    /// A part other than the last is stored. If it does not fit the earlier parts, the fetch restarts.
    pub fn handle_staged(&mut self, shard: ShardId, fits: bool, replicas: &mut Replicas) {
        let at = self.free_at;
        let Some(pull) = self.pulls.get_mut(&shard).filter(|pull| pull.storing) else { return };
        pull.storing = false;
        // A part that waits is stored at the next tick.
        pull.store_at = Mono(0);
        if !fits {
            pull.restart(at);
            if let Some(replica) = replicas.touch(shard) {
                replica.end_install();
            }
        }
    }

    /// The snapshot is durably installed, with this state; `None` if the store refused it as too old.
    pub fn handle_installed(&mut self, shard: ShardId, restored: Option<Restored>, replicas: &mut Replicas) {
        let from = self.pulls.get(&shard).map(|pull| pull.from);
        if let (Some(replica), Some(restored)) = (replicas.touch(shard), restored) {
            debug_assert!(
                restored.slot > replica.applied(),
                "{shard}: a snapshot replaced the checkpoint of a later state"
            );
            replica.install(from.unwrap_or(replica.me()), restored);
        }
        self.end(shard, replicas);
    }

    /// Cancels the fetch of `shard`, which this node leaves or gets from a recovery.
    pub fn forget(&mut self, shard: ShardId) {
        self.pulls.remove(&shard);
        self.staged.remove(&shard);
        self.waiting.retain(|(waiting, _)| *waiting != shard);
    }
}

/// Whether the replica of `shard` needs the snapshot at `slot`. A leader gets the missing slots from the others' logs.
fn is_needed(replicas: &Replicas, shard: ShardId, slot: Slot) -> bool {
    replicas.get(shard).is_some_and(|replica| slot > replica.applied() && !replica.paxos().is_leader())
}
