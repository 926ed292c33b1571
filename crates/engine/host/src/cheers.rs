//! The node's outbox of cheers. Any node accepts a cheer, even when it is cut off, and forwards it until the field's shard has decided it.
//!
//! A client waits briefly for that decision, so a healthy cluster writes no outbox. Otherwise the cheer is stored on this disk and on a
//! peer's, and the answer names the disks that have it.
//!
//! Cheers form a grow-only set, so neither their order nor a repeat matters, and the outbox is kept when a rolled-back disk is emptied. A
//! node without replicas asks a peer to store new cheers, so a drained node's outbox stays empty.
//!
//! Invariants: an answer names a disk only once the cheer is durable there; a durable cheer leaves the outbox only when it is decided.

use crate::clock::{Micros, Mono};
use crate::effect::Effect;
use crate::outbox::Outbox;
use paxos::NodeId;
use primitives::{Cheer, FieldId, PlayerName, Rect};
use shard::Origin;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use wire::cheers::{CheerDecision, CheerMessage};
use wire::peer::PeerMessage;
use wire::{Durability, Refusal};

/// The most cheers in the outbox. With [`LINGER`], it is also the most that a node accepts per second.
const MAX_CHEERS: usize = 16_384;
/// The same for one player, so that no player can fill the outbox of a region that is cut off.
const MAX_PER_PLAYER: usize = 256;
/// The most clients that wait for the same cheer.
const MAX_CLIENTS: usize = 8;
/// The most cheers that are forwarded again in one round of probes.
const RETRY_WINDOW: usize = 1_024;
/// How long a client waits for the shard's decision, and then for a peer's copy.
const WAIT: Micros = Micros::from_ms(250);
/// How long a decided cheer stays, so that reads here still show it while the local replica catches up.
const LINGER: Micros = Micros::from_secs(1);
const FULL: Refusal = Refusal::Overloaded { retry_after_ms: 1_000 };

/// Where a cheer can be stored now.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stores {
    /// Whether this node may store it.
    pub here: bool,
    /// The peer to ask for a copy.
    pub peer: Option<NodeId>,
}

/// The answer for the clients that wait for a cheer.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Resolved {
    pub cheer: Cheer,
    pub clients: Vec<Origin>,
    pub resolution: Resolution,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resolution {
    Decided(CheerDecision),
    Stored(Durability),
    /// No disk has taken the cheer. It may still be decided.
    NotStored,
}

/// A cheer's state on this node's disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum OnDisk {
    #[default]
    No,
    Queued,
    Writing,
    Yes,
}

/// What an entry waits for. The times are those of its timer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// Its clients wait for the decision.
    Deciding(Mono),
    /// Its clients wait for a peer's copy, and for this disk.
    Copying(Mono),
    /// Its clients, if it has any, wait for this disk.
    #[default]
    Held,
    Decided(CheerDecision, Mono),
}

#[derive(Debug, Default)]
struct Entry {
    phase: Phase,
    on_disk: OnDisk,
    /// The peer that has confirmed a copy.
    copy: Option<NodeId>,
    clients: Vec<Origin>,
    /// The peers that wait for this node's copy.
    peers: BTreeSet<NodeId>,
}

impl Entry {
    fn timer(&self) -> Option<Mono> {
        match self.phase {
            Phase::Deciding(at) | Phase::Copying(at) | Phase::Decided(_, at) => Some(at),
            Phase::Held => None,
        }
    }

    fn is_decided(&self) -> bool {
        matches!(self.phase, Phase::Decided(..))
    }
}

/// The outbox.
#[derive(Debug)]
pub(crate) struct Cheers {
    me: NodeId,
    entries: BTreeMap<FieldId, BTreeMap<PlayerName, Entry>>,
    len: usize,
    per_player: BTreeMap<PlayerName, usize>,
    timers: BTreeSet<(Mono, Cheer)>,
    /// The field after which the next round of retries begins.
    cursor: Option<FieldId>,
    is_write_due: bool,
    is_writing: bool,
    /// Whether the file has cheers that are decided. Removing them is not urgent.
    has_garbage: bool,
    resolved: Vec<Resolved>,
}

impl Cheers {
    /// The outbox of `me`, with the cheers that its disk has.
    pub fn new(me: NodeId, stored: &[Cheer]) -> Self {
        let (entries, per_player, timers, resolved) = Default::default();
        let (is_write_due, is_writing, has_garbage) = (false, false, false);
        let mut cheers = Self {
            me,
            entries,
            len: 0,
            per_player,
            timers,
            cursor: None,
            is_write_due,
            is_writing,
            has_garbage,
            resolved,
        };
        for cheer in stored {
            cheers.insert(*cheer, Entry { on_disk: OnDisk::Yes, ..Entry::default() });
        }
        cheers
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// How many undecided cheers depend on this disk.
    pub fn held(&self) -> usize {
        self.iter().filter(|(_, entry)| entry.on_disk != OnDisk::No).count()
    }

    /// The cheers for the fields of `rect`, which reads show beside the shard's own.
    pub fn within(&self, rect: Rect) -> Vec<Cheer> {
        let last_row = rect.corner().y() + rect.h() - 1;
        let is_before_end = |field: &FieldId| (field.y(), field.x()) < (last_row, rect.corner().x() + rect.w());
        let rows = self.entries.range(rect.corner()..).take_while(|(field, _)| is_before_end(field));
        let is_dropped = |entry: &Entry| matches!(entry.phase, Phase::Decided(CheerDecision { count: None, .. }, _));
        let cheers = rows.filter(|(field, _)| rect.contains(**field)).flat_map(of_field);
        cheers.filter(|(_, entry)| !is_dropped(entry)).map(|(cheer, _)| cheer).collect()
    }

    pub fn next_tick(&self) -> Option<Mono> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// Takes a client's cheer, which the caller forwards. The client waits for the decision only if the shard `is_reachable`.
    pub fn accept(&mut self, now: Mono, client: Origin, cheer: Cheer, is_reachable: bool) -> Result<(), Refusal> {
        if !self.has_room(cheer) || self.get(cheer).is_some_and(|entry| entry.clients.len() >= MAX_CLIENTS) {
            return Err(FULL);
        }
        self.update(cheer, |entry| {
            if entry.phase == Phase::Held {
                entry.phase = Phase::Deciding(if is_reachable { now.plus(WAIT) } else { now });
            }
            entry.clients.push(client);
        });
        Ok(())
    }

    /// Stores a copy for `peer`, if there is room.
    pub fn accept_copy(&mut self, peer: NodeId, cheer: Cheer, outbox: &mut Outbox) {
        match self.get(cheer).map(|entry| (entry.phase, entry.on_disk)) {
            Some((Phase::Decided(decision, _), _)) => send(outbox, peer, CheerMessage::Decided(cheer, decision)),
            Some((_, OnDisk::Yes)) => send(outbox, peer, CheerMessage::Copied(cheer)),
            _ if self.has_room(cheer) => self.update(cheer, |entry| {
                entry.peers.insert(peer);
                queue_write(entry);
            }),
            _ => {}
        }
    }

    /// `peer` has the cheer on its disk.
    pub fn handle_copied(&mut self, peer: NodeId, cheer: Cheer) {
        if self.get(cheer).is_some() {
            self.update(cheer, |entry| {
                entry.copy = Some(peer);
                if matches!(entry.phase, Phase::Copying(_)) {
                    entry.phase = Phase::Held;
                }
            });
        }
    }

    /// The shard has decided the cheer.
    pub fn handle_decided(&mut self, now: Mono, cheer: Cheer, decision: CheerDecision) {
        let Some(entry) = self.get(cheer).filter(|entry| !entry.is_decided()) else { return };
        self.has_garbage |= entry.on_disk != OnDisk::No;
        self.update(cheer, |entry| {
            (entry.phase, entry.on_disk) = (Phase::Decided(decision, now.plus(LINGER)), OnDisk::No);
        });
    }

    /// The write of [`Effect::StoreCheers`] has ended. If it is not `durable`, the disk has what it had before.
    pub fn handle_stored(&mut self, durable: bool, outbox: &mut Outbox) {
        self.is_writing = false;
        self.has_garbage |= !durable;
        for cheer in self.select(|entry| entry.on_disk == OnDisk::Writing) {
            self.update(cheer, |entry| {
                entry.on_disk = if durable { OnDisk::Yes } else { OnDisk::No };
                for peer in std::mem::take(&mut entry.peers).into_iter().filter(|_| durable) {
                    send(outbox, peer, CheerMessage::Copied(cheer));
                }
            });
        }
    }

    /// Runs the timers that are due.
    pub fn expire(&mut self, now: Mono, Stores { here, peer }: Stores, outbox: &mut Outbox) {
        while let Some(&(_, cheer)) = self.timers.first().filter(|(at, _)| *at <= now) {
            self.update(cheer, |entry| match entry.phase {
                Phase::Deciding(_) => {
                    if here {
                        queue_write(entry);
                    }
                    // An earlier copy is confirmed again, since that peer may have lost its disk.
                    entry.copy = None;
                    entry.phase = peer.map_or(Phase::Held, |peer| {
                        send(outbox, peer, CheerMessage::Copy(cheer));
                        Phase::Copying(now.plus(WAIT))
                    });
                }
                Phase::Copying(_) | Phase::Decided(..) | Phase::Held => entry.phase = Phase::Held,
            });
        }
    }

    /// Begins a round of retries, and returns the cheers to forward in it. Decided cheers leave the disk if it `is_writable`.
    pub fn retry(&mut self, is_writable: bool) -> Vec<Cheer> {
        self.is_write_due |= is_writable && self.has_garbage;
        let (mut cheers, after) = (Vec::new(), self.cursor.take().map_or(Bound::Unbounded, Bound::Excluded));
        for of @ (field, _) in self.entries.range((after, Bound::Unbounded)) {
            cheers.extend(of_field(of).filter(|(_, entry)| entry.phase == Phase::Held).map(|(cheer, _)| cheer));
            if cheers.len() >= RETRY_WINDOW {
                self.cursor = Some(*field);
                break;
            }
        }
        cheers.truncate(RETRY_WINDOW);
        cheers
    }

    /// Starts the write that is due, and returns the answers of this turn. One write holds the whole outbox, and one is in flight.
    pub fn finish_turn(&mut self, outbox: &mut Outbox) -> Vec<Resolved> {
        if self.is_write_due && !self.is_writing {
            (self.is_write_due, self.is_writing, self.has_garbage) = (false, true, false);
            let entries = self.entries.values_mut().flat_map(BTreeMap::values_mut);
            entries.filter(|entry| entry.on_disk == OnDisk::Queued).for_each(|entry| entry.on_disk = OnDisk::Writing);
            outbox.emit(Effect::StoreCheers(self.select(|entry| entry.on_disk != OnDisk::No)));
        }
        std::mem::take(&mut self.resolved)
    }

    /// Changes the entry of `cheer`, and then answers its clients if they need not wait any longer. An entry that nothing needs is dropped.
    fn update(&mut self, cheer: Cheer, change: impl FnOnce(&mut Entry)) {
        let mut entry = self.remove(cheer).unwrap_or_default();
        change(&mut entry);
        self.is_write_due |= entry.on_disk == OnDisk::Queued;
        let resolution = match (entry.phase, entry.on_disk, entry.copy) {
            (Phase::Decided(decision, _), ..) => Some(Resolution::Decided(decision)),
            (Phase::Deciding(_) | Phase::Copying(_), ..) | (Phase::Held, OnDisk::Queued | OnDisk::Writing, _) => None,
            (Phase::Held, OnDisk::Yes, Some(peer)) => Some(Resolution::Stored(Durability::TwoDisks(self.me, peer))),
            (Phase::Held, OnDisk::Yes, None) => Some(Resolution::Stored(Durability::OneDisk(self.me))),
            (Phase::Held, OnDisk::No, Some(peer)) => Some(Resolution::Stored(Durability::OneDisk(peer))),
            (Phase::Held, OnDisk::No, None) => Some(Resolution::NotStored),
        };
        if let Some(resolution) = resolution.filter(|_| !entry.clients.is_empty()) {
            self.resolved.push(Resolved { cheer, clients: std::mem::take(&mut entry.clients), resolution });
        }
        if entry.phase != Phase::Held || entry.on_disk != OnDisk::No {
            self.insert(cheer, entry);
        }
    }

    fn has_room(&self, cheer: Cheer) -> bool {
        let of_player = self.per_player.get(&cheer.player).copied().unwrap_or(0);
        self.get(cheer).is_some() || self.len < MAX_CHEERS && of_player < MAX_PER_PLAYER
    }

    fn get(&self, cheer: Cheer) -> Option<&Entry> {
        self.entries.get(&cheer.field)?.get(&cheer.player)
    }

    fn iter(&self) -> impl Iterator<Item = (Cheer, &Entry)> {
        self.entries.iter().flat_map(of_field)
    }

    fn select(&self, is_wanted: impl Fn(&Entry) -> bool) -> Vec<Cheer> {
        self.iter().filter(|(_, entry)| is_wanted(entry)).map(|(cheer, _)| cheer).collect()
    }

    fn insert(&mut self, cheer: Cheer, entry: Entry) {
        self.timers.extend(entry.timer().map(|at| (at, cheer)));
        if self.entries.entry(cheer.field).or_default().insert(cheer.player, entry).is_none() {
            self.len += 1;
            *self.per_player.entry(cheer.player).or_default() += 1;
        }
    }

    fn remove(&mut self, cheer: Cheer) -> Option<Entry> {
        let players = self.entries.get_mut(&cheer.field)?;
        let entry = players.remove(&cheer.player)?;
        if players.is_empty() {
            self.entries.remove(&cheer.field);
        }
        if let Some(at) = entry.timer() {
            self.timers.remove(&(at, cheer));
        }
        self.len -= 1;
        if let Some(count @ 2..) = self.per_player.remove(&cheer.player) {
            self.per_player.insert(cheer.player, count - 1);
        }
        Some(entry)
    }
}

fn of_field<'a>(
    (field, players): (&'a FieldId, &'a BTreeMap<PlayerName, Entry>),
) -> impl Iterator<Item = (Cheer, &'a Entry)> {
    players.iter().map(|(player, entry)| (Cheer { field: *field, player: *player }, entry))
}

fn queue_write(entry: &mut Entry) {
    if entry.on_disk == OnDisk::No {
        entry.on_disk = OnDisk::Queued;
    }
}

pub(crate) fn send(outbox: &mut Outbox, to: NodeId, message: CheerMessage) {
    outbox.send(to, PeerMessage::Cheer(Box::new(message)));
}

#[cfg(test)]
mod tests;
