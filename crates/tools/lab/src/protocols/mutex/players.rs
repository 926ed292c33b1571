//! The players of one node, shared by the three protocols for mutual exclusion.

use crate::model;
use crate::model::{Context, Decision, Player, Status, Timer, Variables, list, optional};
use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub struct Players {
    waiting: BTreeSet<Player>,
    inside: Option<Player>,
    served: bool,
}

impl Players {
    pub fn arrive(&mut self, player: Player) {
        self.waiting.insert(player);
    }

    /// The waiting player whose turn is next.
    pub fn next(&self) -> Option<Player> {
        self.waiting.first().copied()
    }

    pub fn is_inside(&self) -> bool {
        self.inside.is_some()
    }

    /// Returns the player who leaves the critical section, if one was inside.
    pub fn leave(&mut self) -> Option<Player> {
        self.inside.take()
    }

    /// Lets `player` enter, if the player is waiting.
    pub fn enter<M: model::Message>(&mut self, player: Player, cx: &mut Context<M>) {
        if self.waiting.remove(&player) {
            (self.inside, self.served) = (Some(player), true);
            cx.decide(Decision::Enter(player));
        }
    }

    pub fn timer(&self) -> Option<Timer> {
        self.inside.map(Timer::Exit)
    }

    pub fn status(&self) -> Status {
        Status::of(self.served && self.waiting.is_empty(), !self.waiting.is_empty())
    }

    pub fn variables(&self) -> Variables {
        vec![("waiting", list(&self.waiting)), ("inside", optional(self.inside))]
    }
}
