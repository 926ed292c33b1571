//! Eager replication with updates anywhere: a replica locks the field on all replicas, and then writes to all of them.
//!
//! Two replicas that each lock their own copy first deadlock, until one times out and gives up. One failed replica stops
//! all updates, and one that fails while it holds the locks blocks the others.

use crate::model;
use crate::model::{
    Context, Decision, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, list, optional,
};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct EagerAnywhere {
    /// The transactions that want this replica's lock, each with its origin. The first one holds the lock.
    queue: Vec<(Player, NodeId)>,
    owner: Option<Player>,
    aborted: BTreeSet<Player>,
    /// The locks that each of this replica's own transactions has been granted.
    locks: BTreeMap<Player, NodeSet>,
}

#[derive(Clone, Debug)]
pub enum Message {
    Lock(Player),
    Locked(Player),
    Write(Player),
    Abort(Player),
}

impl EagerAnywhere {
    fn has_ended(&self, player: Player) -> bool {
        self.owner == Some(player) || self.aborted.contains(&player)
    }

    fn abort_own(&mut self, cx: &mut Context<Message>) {
        for player in std::mem::take(&mut self.locks).into_keys() {
            cx.broadcast(Message::Abort(player));
        }
    }
}

impl Protocol for EagerAnywhere {
    type Message = Message;

    fn request(&mut self, player: Player, cx: &mut Context<Message>) {
        if self.owner.is_none() {
            self.locks.insert(player, NodeSet::EMPTY);
            cx.broadcast(Message::Lock(player));
        }
    }

    /// The transaction cannot get the lock of the failed replica, so there is nothing to retry.
    fn retry(&mut self, _: Player, _: &mut Context<Message>) {}

    fn receive(&mut self, from: NodeId, message: Message, cx: &mut Context<Message>) {
        let holder = self.queue.first().copied();
        match message {
            Message::Lock(player) => {
                if self.owner.is_none() && !self.has_ended(player) && !self.queue.contains(&(player, from)) {
                    self.queue.push((player, from));
                }
            }
            Message::Locked(player) if self.owner == Some(player) => cx.send(from, Message::Write(player)),
            Message::Locked(player) if !self.locks.contains_key(&player) => cx.send(from, Message::Abort(player)),
            Message::Locked(player) => {
                if let Some(locks) = self.locks.get_mut(&player)
                    && locks.insert(from)
                    && *locks == cx.nodes
                {
                    self.locks.remove(&player);
                    cx.broadcast(Message::Write(player));
                }
            }
            Message::Write(player) | Message::Abort(player) if self.has_ended(player) => {}
            Message::Write(player) => {
                self.owner = Some(player);
                self.queue.clear();
                cx.sync();
                cx.decide(Decision::Commit(player));
                self.abort_own(cx);
            }
            Message::Abort(player) => {
                self.aborted.insert(player);
                self.queue.retain(|&(queued, _)| queued != player);
                cx.decide(Decision::Abort(player));
            }
        }
        if let Some(&(player, origin)) = self.queue.first().filter(|&&first| Some(first) != holder) {
            cx.sync();
            cx.send(origin, Message::Locked(player));
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (!self.queue.is_empty()).then_some(Timer::Retry { epoch: self.aborted.len() })
    }

    fn timeout(&mut self, cx: &mut Context<Message>) {
        self.abort_own(cx);
        // The origin answers a repeated grant with the outcome, if it has one.
        if let Some(&(player, origin)) = self.queue.first().filter(|(_, origin)| *origin != cx.me) {
            cx.send(origin, Message::Locked(player));
        }
    }

    fn recover(&mut self, cx: &mut Context<Message>) {
        self.abort_own(cx);
    }

    fn status(&self) -> Status {
        let waiting = !self.queue.is_empty();
        Status::of(!waiting && (self.owner.is_some() || !self.aborted.is_empty()), waiting)
    }

    fn variables(&self) -> Variables {
        vec![
            ("lock queue", list(self.queue.iter().map(|(player, _)| player))),
            ("own locks", list(self.locks.iter().map(|(player, locks)| format!("{player}: {locks}")))),
            ("owner", optional(self.owner)),
        ]
    }
}

impl model::Message for Message {
    fn forge(&self, player: Player) -> Option<Self> {
        matches!(self, Self::Write(_)).then_some(Self::Write(player))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lock(player) => write!(f, "lock for {player}"),
            Self::Locked(player) => write!(f, "locked for {player}"),
            Self::Write(player) => write!(f, "write {player}"),
            Self::Abort(player) => write!(f, "abort {player}"),
        }
    }
}
