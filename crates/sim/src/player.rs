//! One client: its player, its connections, and what it decides to do.

mod workload;

use crate::clock::{Clock, Time};
use crate::network::index;
use crate::oracle::Invocation;
use crate::random::Random;
use client_proto::{ClientProto, Failure, Now, OpId, Options, Read, Success, WelcomeError};
use paxos::NodeId;
use shard::ConnId;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Answer, ClientId, Level, Request, RequestBody, RequestNo, Welcome};
use world::{Acorns, Bargain, Command, FieldId, Goods, PlayerName, Purchase, Trade, TradeId};

/// What a player does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Give this command.
    Command(Command),
    /// Buy a field at the version that was seen.
    Purchase(Purchase),
    /// Ask this question.
    Read(Read, Level, Option<NodeId>),
    /// Offer a trade, or accept or decline one.
    Trade(TradeAction),
}

/// What a player wants concerning a trade of at most one field on each side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TradeAction {
    /// Offers a field or acorns to another player, for the same.
    Offer(PlayerName, (Option<FieldId>, u64), (Option<FieldId>, u64)),
    /// Accepts this offer, in which the first field would be gained and the second one given.
    Accept(TradeId, Option<FieldId>, Option<FieldId>),
    /// Declines it, or takes it back.
    Decline(TradeId),
}

impl TradeAction {
    fn bargain(self) -> Bargain {
        let goods = |(field, acorns): (Option<FieldId>, u64)| Goods {
            fields: field.into_iter().collect(),
            acorns: Acorns(acorns),
        };
        match self {
            Self::Offer(with, gives, wants) => {
                Bargain::Offer { with, gives: goods(gives), wants: goods(wants), for_ms: 20_000 }
            }
            Self::Accept(trade, ..) => Bargain::Accept(trade),
            Self::Decline(trade) => Bargain::Decline(trade),
        }
    }
}

/// Something under way.
#[derive(Clone, Debug)]
pub struct Pending {
    /// What the player wants.
    pub operation: Operation,
    /// What the observer knows of its beginning.
    pub invocation: Invocation,
    /// Its number, if it is a command.
    pub number: Option<RequestNo>,
    /// The shard that it is to show alive.
    pub probed_shard: Option<usize>,
}

/// A client.
#[derive(Debug)]
pub struct Player {
    name: PlayerName,
    home: NodeId,
    client: ClientId,
    /// The client's protocol code, which is under test.
    proto: ClientProto,
    clock: Clock,
    /// Its connections, by node.
    conns: Vec<Option<ConnId>>,
    /// Connections known to break.
    breaking: BTreeSet<ConnId>,
    /// What is under way.
    pending: BTreeMap<OpId, Pending>,
    /// The number of the command that each attempt sent.
    attempts: BTreeMap<u64, RequestNo>,
    /// When the client is woken next.
    wake_at: Option<Time>,
    /// Results, for the test that gave the orders.
    results: BTreeMap<OpId, Result<Success, Failure>>,
    /// Whether its player has entered the world.
    registered: bool,
    /// Fields that it believes it owns.
    mine: Vec<FieldId>,
    /// Fields it has claimed for itself so far.
    claimed: usize,
    /// Offers that it has heard of.
    offers: Vec<Trade>,
    /// The last field that it saw for sale.
    for_sale: Option<Purchase>,
    /// What it will do to the field that it has offered last, last command first.
    tampering: Vec<Command>,
}

impl Player {
    /// Client `number` of a run.
    pub fn new(number: usize, nodes: u32, clock: Clock, options: Options, random: &mut Random) -> Self {
        let home = NodeId(u32::try_from(number).expect("few") % nodes + 1);
        let client = ClientId((u128::from(random.bits()) << 64) | u128::from(random.bits()));
        Self {
            name: PlayerName::new(&format!("p{number}")).expect("a name"),
            home,
            client,
            proto: ClientProto::new(client, random.bits(), options),
            clock,
            conns: vec![None; nodes as usize],
            breaking: BTreeSet::new(),
            pending: BTreeMap::new(),
            attempts: BTreeMap::new(),
            wake_at: None,
            results: BTreeMap::new(),
            registered: false,
            mine: Vec::new(),
            claimed: 0,
            offers: Vec::new(),
            for_sale: None,
            tampering: Vec::new(),
        }
    }

    /// Its name in the world.
    pub fn name(&self) -> PlayerName {
        self.name
    }

    /// The machine that the client is near: a cut that isolates the machine isolates the client too.
    pub fn home(&self) -> NodeId {
        self.home
    }

    /// Which client of the protocol it is.
    pub fn client(&self) -> ClientId {
        self.client
    }

    /// What its clock shows.
    fn now(&self, time: Time) -> Now {
        Now(self.clock.read(time).mono.0)
    }

    /// Its connection to `node`.
    pub fn conn(&self, node: NodeId) -> Option<ConnId> {
        self.conns[index(node)]
    }

    /// Whether it is connected to every node.
    pub fn is_connected(&self) -> bool {
        self.conns.iter().all(Option::is_some)
    }

    /// A node greets it over a new connection.
    pub fn connected(&mut self, time: Time, node: NodeId, conn: ConnId, welcome: &Welcome) -> Result<(), WelcomeError> {
        self.conns[index(node)] = Some(conn);
        self.proto.handle_welcome(self.now(time), node, welcome)
    }

    /// Notes that a connection will break, because something was lost on it. Returns false if that was known already.
    pub fn note_loss(&mut self, conn: ConnId) -> bool {
        self.breaking.insert(conn)
    }

    /// A connection breaks. Returns false if it was no longer in use.
    pub fn disconnected(&mut self, time: Time, node: NodeId, conn: ConnId) -> bool {
        self.breaking.remove(&conn);
        if self.conn(node) != Some(conn) {
            return false;
        }
        self.conns[index(node)] = None;
        self.proto.handle_disconnected(self.now(time), node);
        true
    }

    /// Begins something, without sending anything yet; `None` if it cannot just now. [`Player::wait_for`] must follow.
    pub fn begin(&mut self, time: Time, operation: Operation) -> Option<OpId> {
        let now = self.now(time);
        let started = match operation {
            Operation::Command(command) => self.proto.start_command(now, self.name, command),
            Operation::Purchase(purchase) => self.proto.start_purchase(now, self.name, purchase, None),
            Operation::Read(read, level, from) => self.proto.start_read(now, read, Some(level), from),
            Operation::Trade(action) => self.proto.start_bargain(now, self.name, Box::new(action.bargain()), None),
        };
        started.ok()
    }

    /// Waits for the outcome of what it has begun.
    pub fn wait_for(&mut self, op: OpId, operation: Operation, invocation: Invocation, probed_shard: Option<usize>) {
        let number = self.proto.request_no(op);
        self.pending.insert(op, Pending { operation, invocation, number, probed_shard });
    }

    /// Takes what the client wants sent to each node.
    pub fn take_requests(&mut self, outgoing: &mut BTreeMap<NodeId, Vec<Request>>) {
        while let Some((node, request)) = self.proto.poll_transmit() {
            match &request.body {
                RequestBody::Command { envelope, .. } => _ = self.attempts.insert(request.id, envelope.number),
                RequestBody::Bargain { ticket, .. } | RequestBody::Purchase { ticket, .. } => {
                    _ = self.attempts.insert(request.id, ticket.number);
                }
                RequestBody::Read { .. }
                | RequestBody::Gather { .. }
                | RequestBody::Change { .. }
                | RequestBody::Node
                | RequestBody::Shards
                | RequestBody::Upgrade(_)
                | RequestBody::Checksums
                | RequestBody::Holdings(_)
                | RequestBody::Directory(_)
                | RequestBody::Locate(_) => {}
            }
            outgoing.entry(node).or_default().push(request);
        }
        // A command that was dated wrongly goes on under another number.
        for (op, pending) in &mut self.pending {
            pending.number = self.proto.request_no(*op).or(pending.number);
        }
    }

    /// The number of the command that an answer is about.
    pub fn number_of(&self, answer: &Answer) -> Option<RequestNo> {
        self.attempts.get(&answer.id).copied()
    }

    /// Hears answers from `node`.
    pub fn hear(&mut self, time: Time, node: NodeId, answers: Vec<Answer>) {
        self.proto.handle_answers(self.now(time), node, answers);
    }

    /// The next outcome, and what it is the outcome of, unless that had one before.
    pub fn next_outcome(&mut self) -> Option<(OpId, Option<Pending>, Result<Success, Failure>)> {
        let (op, result) = self.proto.poll_outcome()?;
        Some((op, self.pending.remove(&op), result.map(Success::in_brief)))
    }

    /// Whether the client has anything under way.
    pub fn is_waiting(&self) -> bool {
        self.proto.in_flight() > 0
    }

    /// The first of the things under way.
    pub fn first_pending(&self) -> Option<&Pending> {
        self.pending.values().next()
    }

    /// Keeps a result for the test that gave the order.
    pub fn keep_result(&mut self, op: OpId, result: Result<Success, Failure>) {
        self.results.insert(op, result);
    }

    /// The result of an operation, if there is one and a test gave the order.
    pub fn result(&self, op: OpId) -> Option<&Result<Success, Failure>> {
        self.results.get(&op)
    }

    /// When the client is to be woken; `None` if it will be woken early enough already.
    pub fn plan_wake(&mut self, time: Time) -> Option<Time> {
        let when = self.proto.next_timeout()?;
        let at = self.clock.when(host::Mono(when.0)).max(time.plus(1));
        if self.wake_at.is_some_and(|wake| wake <= at) {
            return None;
        }
        self.wake_at = Some(at);
        Some(at)
    }

    /// Wakes the client. Returns false if that is not due.
    pub fn wake(&mut self, time: Time) -> bool {
        let is_due = self.wake_at.is_some_and(|at| at <= time);
        if is_due {
            self.wake_at = None;
            self.proto.handle_timeout(self.now(time));
        }
        is_due
    }
}
