//! The generals with signed messages (Dolev and Strong, *Authenticated Algorithms for Byzantine Agreement*, 1983).
//!
//! n1 is the commander. In round r, a general believes an order that has r signatures, signs it and relays it. After
//! f + 1 rounds all loyal generals have the same orders, however many are traitors. Two orders expose the commander.

use crate::model;
use crate::model::{
    Context, Decision, FIRST, NodeId, NodeSet, Owner, Player, Protocol, Status, Timer, Variables, View, list,
};
use std::collections::BTreeSet;
use std::fmt;

#[derive(Clone, Debug, Default)]
pub struct DolevStrong {
    round: usize,
    /// At most two orders, since a third would prove nothing new.
    extracted: BTreeSet<Player>,
    /// The orders extracted in this round.
    to_relay: Vec<Order>,
    decided: bool,
}

#[derive(Clone, Debug)]
pub struct Order {
    player: Player,
    signers: NodeSet,
}

impl DolevStrong {
    fn extract(&mut self, order: Order) {
        if self.extracted.len() < 2 && self.extracted.insert(order.player) {
            self.to_relay.push(order);
        }
    }
}

impl Protocol for DolevStrong {
    type Message = Order;

    fn request(&mut self, player: Player, cx: &mut Context<Order>) {
        if cx.me == FIRST && self.round == 0 && self.extracted.is_empty() {
            self.extract(Order { player, signers: NodeSet::EMPTY });
        }
    }

    fn receive(&mut self, _: NodeId, order: Order, _: &mut Context<Order>) {
        if order.signers.len() == self.round && order.signers.contains(FIRST) && !self.decided {
            self.extract(order);
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (!self.decided).then_some(Timer::Round(self.round))
    }

    fn timeout(&mut self, cx: &mut Context<Order>) {
        let to_relay = std::mem::take(&mut self.to_relay);
        if self.round <= cx.f {
            self.round += 1;
            for Order { player, signers } in to_relay {
                cx.multicast(cx.peers().minus(signers), Order { player, signers: signers.with(cx.me) });
            }
        } else {
            self.decided = true;
            let only = self.extracted.first().filter(|_| self.extracted.len() == 1);
            cx.decide(Decision::Owner(only.copied().map_or(Owner::Nobody, Owner::Player)));
        }
    }

    fn status(&self) -> Status {
        Status::of(self.decided, true)
    }

    fn variables(&self) -> Variables {
        vec![("round", self.round.to_string()), ("orders", list(&self.extracted))]
    }
}

impl model::Message for Order {
    /// A liar can change an order only if no other general has signed it.
    fn forge(&self, player: Player) -> Option<Self> {
        (self.signers.len() == 1).then_some(Self { player, signers: self.signers })
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "order {}, signed by {}", self.player, self.signers)
    }
}
