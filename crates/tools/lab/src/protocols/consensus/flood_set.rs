//! Consensus in f + 1 synchronous rounds: `FloodSet` (Lynch, *Distributed Algorithms*, 1996, section 6.2).
//!
//! In each round every node sends all values that it knows. One of f + 1 rounds has no crash, and after that round all
//! nodes know the same values. The algorithm needs every message of a live node to arrive within its round.

use crate::model;
use crate::model::{Context, Decision, NodeId, Owner, Player, Protocol, Status, Timer, Variables, View, list};
use std::collections::BTreeSet;
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct FloodSet {
    round: usize,
    values: BTreeSet<Player>,
    decided: bool,
}

#[derive(Clone, Debug)]
pub struct Values(usize, BTreeSet<Player>);

impl Protocol for FloodSet {
    type Message = Values;

    fn request(&mut self, player: Player, _: &mut Context<Values>) {
        if self.round == 0 {
            self.values.insert(player);
        }
    }

    fn receive(&mut self, _: NodeId, Values(round, values): Values, _: &mut Context<Values>) {
        if round == self.round && !self.decided {
            self.values.extend(values);
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (!self.decided).then_some(Timer::Round(self.round))
    }

    fn timeout(&mut self, cx: &mut Context<Values>) {
        if self.round <= cx.f {
            self.round += 1;
            cx.send_to_peers(Values(self.round, self.values.clone()));
        } else {
            self.decided = true;
            cx.decide(Decision::Owner(self.values.first().copied().map_or(Owner::Nobody, Owner::Player)));
        }
    }

    fn status(&self) -> Status {
        Status::of(self.decided, true)
    }

    fn variables(&self) -> Variables {
        vec![("round", self.round.to_string()), ("values", list(&self.values))]
    }
}

impl model::Message for Values {
    fn forge(&self, player: Player) -> Option<Self> {
        Some(Self(self.0, BTreeSet::from([player])))
    }
}

impl fmt::Display for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "values {} in round {}", list(&self.1), self.0)
    }
}
