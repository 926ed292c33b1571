//! Lazy replication with updates anywhere: a replica answers from its own copy, and tells the other replicas afterwards.
//!
//! The replicas converge, because the update of the lowest node wins. By then two players may each have been told that
//! they own the field.

use crate::model::{self, Context, Decision, NodeId, Player, Protocol, Status, Variables, optional};
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct LazyAnywhere {
    /// The winning update, with its origin.
    stored: Option<(NodeId, Player)>,
}

#[derive(Clone, Debug)]
pub struct Update(Player);

impl Protocol for LazyAnywhere {
    type Message = Update;

    fn request(&mut self, player: Player, cx: &mut Context<Update>) {
        if self.stored.is_none() {
            cx.broadcast(Update(player));
        }
    }

    fn receive(&mut self, from: NodeId, Update(player): Update, cx: &mut Context<Update>) {
        if self.stored.is_none_or(|(origin, _)| from < origin) {
            self.stored = Some((from, player));
            cx.sync();
            cx.decide(Decision::owner(player));
        }
    }

    fn status(&self) -> Status {
        Status::of(self.stored.is_some(), false)
    }

    fn variables(&self) -> Variables {
        vec![("stored", optional(self.stored.map(|(origin, player)| format!("{player} from {origin}"))))]
    }
}

impl model::Message for Update {
    fn forge(&self, player: Player) -> Option<Self> {
        Some(Self(player))
    }
}

impl fmt::Display for Update {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "update {}", self.0)
    }
}
