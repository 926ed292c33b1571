//! The oral message algorithm OM(f) (Lamport, Shostak and Pease, *The Byzantine Generals Problem*, 1982, section 3).
//!
//! n1 is the commander, and its order is the player who asks it. The recursion is unrolled into f + 1 synchronous
//! rounds: a message carries the path of generals that the order has passed through. Agreement needs 3f + 1 generals.

use crate::model;
use crate::model::{
    Context, Decision, FIRST, NodeId, NodeSet, Owner, Player, Protocol, Status, Timer, Variables, View, list,
};
use std::collections::BTreeMap;
use std::fmt;

type Path = Vec<NodeId>;

#[derive(Clone, Debug, Default)]
pub struct OralMessages {
    round: usize,
    /// The order received along each path. The commander keeps its own under the empty path.
    orders: BTreeMap<Path, Owner>,
    decided: bool,
}

#[derive(Clone, Debug)]
pub struct Order(Path, Owner);

/// The generals that are neither on `path` nor this one.
fn others(path: &[NodeId], view: &View) -> NodeSet {
    view.peers().minus(path.iter().copied().collect())
}

fn extend(path: &[NodeId], general: NodeId) -> Path {
    [path, &[general]].concat()
}

/// The paths of `length` generals along which this general receives or, if it is the commander, gives an order.
fn paths(length: usize, view: &View) -> Vec<Path> {
    match (length, view.me == FIRST) {
        (0, true) => vec![Vec::new()],
        (0, false) | (_, true) => Vec::new(),
        (1, false) => vec![vec![FIRST]],
        (_, false) => {
            let longer = |path: Path| others(&path, view).iter().map(move |general| extend(&path, general));
            paths(length - 1, view).into_iter().flat_map(longer).collect()
        }
    }
}

impl OralMessages {
    /// A missing order counts as "nobody".
    fn order(&self, path: &[NodeId]) -> Owner {
        self.orders.get(path).copied().unwrap_or(Owner::Nobody)
    }

    /// The majority of the order received along `path` and of what each other general says it has received.
    fn majority(&self, path: &[NodeId], view: &View) -> Owner {
        let mut values = vec![self.order(path)];
        if path.len() <= view.f {
            values.extend(others(path, view).iter().map(|general| self.majority(&extend(path, general), view)));
        }
        let wins = |value: &Owner| 2 * values.iter().filter(|other| *other == value).count() > values.len();
        values.iter().copied().find(wins).unwrap_or(Owner::Nobody)
    }
}

impl Protocol for OralMessages {
    type Message = Order;

    fn request(&mut self, player: Player, cx: &mut Context<Order>) {
        if cx.me == FIRST && self.round == 0 {
            self.orders.entry(Vec::new()).or_insert(Owner::Player(player));
        }
    }

    fn receive(&mut self, _: NodeId, Order(path, order): Order, _: &mut Context<Order>) {
        if path.len() == self.round && !self.decided {
            self.orders.entry(path).or_insert(order);
        }
    }

    fn timer(&self, _: &View) -> Option<Timer> {
        (!self.decided).then_some(Timer::Round(self.round))
    }

    fn timeout(&mut self, cx: &mut Context<Order>) {
        if self.round <= cx.f {
            for path in paths(self.round, cx) {
                cx.multicast(others(&path, cx), Order(extend(&path, cx.me), self.order(&path)));
            }
            self.round += 1;
        } else {
            self.decided = true;
            cx.decide(Decision::Owner(if cx.me == FIRST { self.order(&[]) } else { self.majority(&[FIRST], cx) }));
        }
    }

    fn status(&self) -> Status {
        Status::of(self.decided, true)
    }

    fn variables(&self) -> Variables {
        let orders = self.orders.iter().map(|(path, order)| show(path, *order));
        vec![("round", self.round.to_string()), ("orders", list(orders))]
    }
}

/// "n3 says n1 says anna".
fn show(path: &[NodeId], order: Owner) -> String {
    path.iter().fold(order.to_string(), |said, general| format!("{general} says {said}"))
}

impl model::Message for Order {
    fn forge(&self, player: Player) -> Option<Self> {
        Some(Self(self.0.clone(), Owner::Player(player)))
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "order: {}", show(&self.0, self.1))
    }
}
