//! One protocol behind a non-generic interface, with interned states and messages.
//!
//! A node's state and a message are each a number, and every transition is computed once. So the scheduler and the
//! search are compiled once for all protocols, and a global state is a few integers.

use super::{
    Cluster, Context, Decision, Message, NodeId, NodeSet, Player, Protocol, Status, Timer, Variables, View, index,
    protocol::Effects,
};
use std::{
    any::Any,
    collections::BTreeMap,
    fmt::{self, Debug, Display, Write},
    rc::Rc,
};
use xxhash_rust::xxh3::Xxh3Default;

/// A state of one node: its memory, its disk, its suspects and the decisions that it has made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct StateId(u32);

/// A message, with its sender and receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageId(u32);

/// What makes a node take a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Input {
    Request(Player),
    Retry(Player),
    Message(MessageId),
    Timeout,
    Suspect(NodeId),
    Trust(NodeId),
    /// The node loses its memory and starts from its disk.
    Restart,
}

/// The result of a step.
#[derive(Debug)]
pub struct Transition {
    pub next: StateId,
    pub sent: Vec<MessageId>,
    /// `decisions` holds only those that are new at this node.
    pub effects: Effects,
}

/// A node's state.
#[derive(Debug)]
pub struct State {
    memory: Rc<dyn AnyProtocol>,
    disk: Rc<dyn AnyProtocol>,
    pub view: View,
    /// Sorted. A crash does not undo a decision.
    pub decisions: Vec<Decision>,
    pub status: Status,
    pub exclusive: bool,
    pub timer: Option<Timer>,
}

impl State {
    pub fn variables(&self) -> Variables {
        self.memory.variables()
    }

    pub fn ballot(&self) -> u64 {
        self.memory.ballot()
    }

    /// The synchronous round that the node is in, if any.
    pub fn round(&self) -> Option<usize> {
        match self.timer {
            Some(Timer::Round(round)) => Some(round),
            _ => None,
        }
    }
}

/// A message.
#[derive(Debug)]
pub struct Packet {
    pub from: NodeId,
    pub to: NodeId,
    /// The synchronous round that the message belongs to, if any.
    pub round: Option<usize>,
    payload: Rc<dyn AnyMessage>,
}

impl Packet {
    pub fn label(&self) -> String {
        self.payload.to_string()
    }
}

/// The states and messages of one protocol on one cluster, as far as they have been reached.
#[derive(Debug)]
pub struct Machine {
    nodes: NodeSet,
    initial: Vec<StateId>,
    states: Interner<State>,
    packets: Interner<Packet>,
    /// The known transitions from each state.
    transitions: Vec<BTreeMap<Input, Rc<Transition>>>,
}

impl Machine {
    /// `start` gives each node's initial state.
    pub fn new<P: Protocol>(cluster: &Cluster, start: impl Fn(NodeId) -> P) -> Self {
        Self::of(cluster, &|node| Rc::new(start(node)))
    }

    fn of(cluster: &Cluster, start: &dyn Fn(NodeId) -> Rc<dyn AnyProtocol>) -> Self {
        let Cluster { nodes, f, .. } = *cluster;
        let (states, packets) = (Interner::new(), Interner::new());
        let mut machine = Self { nodes, initial: Vec::new(), states, packets, transitions: Vec::new() };
        for me in nodes.iter() {
            let (memory, view) = (start(me), View { me, nodes, f, suspects: NodeSet::EMPTY });
            let state = machine.intern(memory.durable(), memory, view, Vec::new());
            machine.initial.push(state);
        }
        machine
    }

    pub fn nodes(&self) -> NodeSet {
        self.nodes
    }

    pub fn initial(&self, node: NodeId) -> StateId {
        self.initial[index(node)]
    }

    pub fn state(&self, id: StateId) -> &State {
        &self.states.values[id.0 as usize]
    }

    pub fn packet(&self, id: MessageId) -> &Packet {
        &self.packets.values[id.0 as usize]
    }

    /// The message that a liar who favours `player` sends in place of `id`. It is `id` if there is nothing to change.
    pub fn forge(&mut self, id: MessageId, player: Player) -> MessageId {
        let packet = self.packet(id);
        let forged = packet.payload.forge(player).map(|payload| Packet { payload, ..*packet });
        forged.map_or(id, |packet| MessageId(self.packets.intern(packet)))
    }

    /// The lies that the search considers. Two players are enough to tell nodes different things.
    pub fn lies(&mut self, id: MessageId) -> [MessageId; 2] {
        [Player::STANDARD[0], Player::STANDARD[1]].map(|player| self.forge(id, player))
    }

    pub fn step(&mut self, state: StateId, input: Input) -> Rc<Transition> {
        if let Some(known) = self.transitions[state.0 as usize].get(&input) {
            return Rc::clone(known);
        }
        let transition = Rc::new(self.compute(state, input));
        self.transitions[state.0 as usize].insert(input, Rc::clone(&transition));
        transition
    }

    fn compute(&mut self, id: StateId, input: Input) -> Transition {
        let state = self.state(id);
        let (mut view, mut node) = (state.view, &state.memory);
        let event = match input {
            Input::Request(player) => Event::Request(player),
            Input::Retry(player) => Event::Retry(player),
            Input::Message(id) => Event::Message(self.packet(id)),
            Input::Timeout => Event::Timeout,
            Input::Suspect(peer) => {
                view.suspects.insert(peer);
                Event::SuspectsChanged
            }
            Input::Trust(peer) => {
                view.suspects.remove(peer);
                Event::SuspectsChanged
            }
            Input::Restart => {
                (view.suspects, node) = (NodeSet::EMPTY, &state.disk);
                Event::Recover
            }
        };
        let Output { memory, sent, mut effects } = node.step(view, event);
        let disk = if effects.synced { memory.durable() } else { Rc::clone(&state.disk) };
        let mut decisions = state.decisions.clone();
        effects.decisions.retain(|&decision| match decisions.binary_search(&decision) {
            Ok(_) => false,
            Err(at) => {
                decisions.insert(at, decision);
                true
            }
        });
        let next = self.intern(disk, memory, view, decisions);
        let (from, round) = (view.me, self.state(next).round());
        let packets = sent.into_iter().map(|(to, payload)| Packet { from, to, round, payload });
        Transition { next, sent: packets.map(|packet| MessageId(self.packets.intern(packet))).collect(), effects }
    }

    fn intern(
        &mut self,
        disk: Rc<dyn AnyProtocol>,
        memory: Rc<dyn AnyProtocol>,
        view: View,
        decisions: Vec<Decision>,
    ) -> StateId {
        let (status, exclusive, timer) = (memory.status(), memory.is_exclusive(), memory.timer(&view));
        let id = self.states.intern(State { memory, disk, view, decisions, status, exclusive, timer });
        self.transitions.resize_with(self.states.values.len(), BTreeMap::new);
        StateId(id)
    }
}

/// Numbers values by a 128-bit hash of their `Debug` text. Production types such as [`paxos::Replica`] have no other
/// notion of equality.
#[derive(Debug)]
struct Interner<T> {
    values: Vec<T>,
    ids: BTreeMap<u128, u32>,
}

impl<T: Debug> Interner<T> {
    fn new() -> Self {
        Self { values: Vec::new(), ids: BTreeMap::new() }
    }

    fn intern(&mut self, value: T) -> u32 {
        struct Hasher(Xxh3Default);
        impl Write for Hasher {
            fn write_str(&mut self, text: &str) -> fmt::Result {
                self.0.update(text.as_bytes());
                Ok(())
            }
        }
        let mut hasher = Hasher(Xxh3Default::new());
        write!(hasher, "{value:?}").expect("hashing cannot fail");
        *self.ids.entry(hasher.0.digest128()).or_insert_with(|| {
            self.values.push(value);
            u32::try_from(self.values.len() - 1).expect("memory runs out before the ids do")
        })
    }
}

#[derive(Clone, Copy)]
enum Event<'a> {
    Request(Player),
    Retry(Player),
    Message(&'a Packet),
    Timeout,
    SuspectsChanged,
    Recover,
}

struct Output {
    memory: Rc<dyn AnyProtocol>,
    sent: Vec<(NodeId, Rc<dyn AnyMessage>)>,
    effects: Effects,
}

/// [`Protocol`] as a trait object.
trait AnyProtocol: Debug {
    fn step(&self, view: View, event: Event<'_>) -> Output;
    fn durable(&self) -> Rc<dyn AnyProtocol>;
    fn timer(&self, view: &View) -> Option<Timer>;
    fn status(&self) -> Status;
    fn is_exclusive(&self) -> bool;
    fn ballot(&self) -> u64;
    fn variables(&self) -> Variables;
}

impl<P: Protocol> AnyProtocol for P {
    fn step(&self, view: View, event: Event<'_>) -> Output {
        let (mut node, mut cx) = (self.clone(), Context::new(view));
        match event {
            Event::Request(player) => node.request(player, &mut cx),
            Event::Retry(player) => node.retry(player, &mut cx),
            Event::Message(packet) => {
                let payload: &dyn Any = &*packet.payload;
                let message = payload.downcast_ref::<P::Message>().expect("a machine runs one protocol");
                node.receive(packet.from, message.clone(), &mut cx);
            }
            Event::Timeout => node.timeout(&mut cx),
            Event::SuspectsChanged => node.suspects_changed(&mut cx),
            Event::Recover => node.recover(&mut cx),
        }
        while let Some(at) = cx.sent.iter().position(|(to, _)| *to == view.me) {
            let (_, message) = cx.sent.remove(at);
            node.receive(view.me, message, &mut cx);
        }
        let sent = cx.sent.into_iter().map(|(to, message)| (to, Rc::new(message) as Rc<dyn AnyMessage>)).collect();
        Output { memory: Rc::new(node), sent, effects: cx.effects }
    }

    fn durable(&self) -> Rc<dyn AnyProtocol> {
        Rc::new(Protocol::durable(self))
    }

    fn timer(&self, view: &View) -> Option<Timer> {
        Protocol::timer(self, view)
    }

    fn status(&self) -> Status {
        Protocol::status(self)
    }

    fn is_exclusive(&self) -> bool {
        Protocol::is_exclusive(self)
    }

    fn ballot(&self) -> u64 {
        Protocol::ballot(self)
    }

    fn variables(&self) -> Variables {
        Protocol::variables(self)
    }
}

/// [`Message`] as a trait object.
trait AnyMessage: Any + Debug + Display {
    fn forge(&self, player: Player) -> Option<Rc<dyn AnyMessage>>;
}

impl<M: Message> AnyMessage for M {
    fn forge(&self, player: Player) -> Option<Rc<dyn AnyMessage>> {
        Message::forge(self, player).map(|message| Rc::new(message) as Rc<dyn AnyMessage>)
    }
}
