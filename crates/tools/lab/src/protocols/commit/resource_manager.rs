//! A participant's lock and transactions, shared by the protocols that vote.
//!
//! A transaction holds the field's lock from its yes vote to its outcome, and other transactions queue for the lock.
//! Only votes are synced. A participant that loses an outcome in a crash is prepared again, and asks for the outcome.

use crate::model;
use crate::model::{Context, Decision, NodeId, Player, Status, Timer, Variables, list, optional};
use std::collections::BTreeMap;
use std::fmt;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Waits for the lock, and has not voted.
    Queued,
    /// Has voted yes, and can neither commit nor abort on its own.
    Prepared,
    Committed,
    Aborted,
}

#[derive(Clone, Copy, Debug)]
pub struct Transaction {
    pub player: Player,
    pub coordinator: NodeId,
    pub state: State,
}

/// How a transaction has ended.
#[derive(Clone, Copy, Debug)]
pub struct Outcome {
    pub player: Player,
    pub commit: bool,
}

impl Outcome {
    pub fn commit(player: Player) -> Self {
        Self { player, commit: true }
    }

    pub fn abort(player: Player) -> Self {
        Self { player, commit: false }
    }

    /// A liar who favours one player says that the transactions of all others have aborted.
    pub fn forge(self, favourite: Player) -> Self {
        Self { commit: self.commit && self.player == favourite, ..self }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.commit { "commit" } else { "abort" }, self.player)
    }
}

#[derive(Clone, Debug, Default)]
pub struct ResourceManager {
    transactions: BTreeMap<Player, Transaction>,
}

impl ResourceManager {
    /// Queues a transaction for the lock. Returns whether the transaction is new.
    pub fn enlist(&mut self, player: Player, coordinator: NodeId) -> bool {
        let new = !self.transactions.contains_key(&player);
        self.transactions.entry(player).or_insert(Transaction { player, coordinator, state: State::Queued });
        new
    }

    pub fn get(&self, player: Player) -> Option<Transaction> {
        self.transactions.get(&player).copied()
    }

    fn find(&self, state: State) -> Option<Transaction> {
        self.transactions.values().find(|transaction| transaction.state == state).copied()
    }

    /// The prepared transaction, which holds the lock.
    pub fn holder(&self) -> Option<Transaction> {
        self.find(State::Prepared)
    }

    pub fn outcome(&self, player: Player) -> Option<Outcome> {
        match self.get(player)?.state {
            State::Committed => Some(Outcome::commit(player)),
            State::Aborted => Some(Outcome::abort(player)),
            State::Queued | State::Prepared => None,
        }
    }

    /// Votes on the next queued transaction if the lock is free: yes unless the field has an owner.
    pub fn vote<M: model::Message>(&mut self, cx: &mut Context<M>) -> Option<(Transaction, bool)> {
        if self.holder().is_some() { None } else { self.vote_at_once(cx) }
    }

    /// Votes on the next queued transaction without waiting: yes unless another is prepared or has committed.
    pub fn vote_at_once<M: model::Message>(&mut self, cx: &mut Context<M>) -> Option<(Transaction, bool)> {
        let transaction = self.find(State::Queued)?;
        let yes = self.holder().or(self.find(State::Committed)).is_none();
        if yes {
            self.transactions.insert(transaction.player, Transaction { state: State::Prepared, ..transaction });
        } else {
            self.finish(Outcome::abort(transaction.player), cx);
        }
        cx.sync();
        Some((transaction, yes))
    }

    /// Applies an outcome and releases the lock, unless the transaction has already ended here.
    pub fn finish<M: model::Message>(&mut self, Outcome { player, commit }: Outcome, cx: &mut Context<M>) {
        if self.outcome(player).is_none() {
            let state = if commit { State::Committed } else { State::Aborted };
            self.transactions.insert(player, Transaction { player, coordinator: cx.me, state });
            cx.decide(Decision::outcome(player, commit));
        }
    }

    /// Answers an inquiry. A participant that has not voted aborts, so only a prepared one has no answer.
    pub fn resolve<M: model::Message>(&mut self, player: Player, cx: &mut Context<M>) -> Option<Outcome> {
        if self.get(player).is_none_or(|transaction| transaction.state == State::Queued) {
            self.finish(Outcome::abort(player), cx);
            cx.sync();
        }
        self.outcome(player)
    }

    pub fn durable(&self) -> Self {
        let mut durable = self.clone();
        durable.transactions.retain(|_, transaction| transaction.state != State::Queued);
        durable
    }

    pub fn status(&self) -> Status {
        let open = self.holder().or(self.find(State::Queued)).is_some();
        Status::of(!open && !self.transactions.is_empty(), open)
    }

    /// Runs while a transaction is open, and restarts whenever one ends.
    pub fn timer(&self) -> Option<Timer> {
        let epoch = self.transactions.keys().filter_map(|&player| self.outcome(player)).count();
        (self.status() == Status::Waiting).then_some(Timer::Retry { epoch })
    }

    pub fn variables(&self) -> Variables {
        let show = |it: &Transaction| format!("{} {}", it.player, format!("{:?}", it.state).to_lowercase());
        vec![
            ("lock", optional(self.holder().map(|holder| holder.player))),
            ("transactions", list(self.transactions.values().map(show))),
        ]
    }
}
