//! One client: its player, its connections, and what it decides to do.

use crate::clock::{Clock, Time};
use crate::network::index;
use crate::oracle::Invocation;
use crate::random::Random;
use crate::test_world::FieldPool;
use client_proto::{ClientProto, Failure, Now, OpId, Options, Read, Success, WelcomeError};
use paxos::NodeId;
use shard::ConnId;
use std::collections::{BTreeMap, BTreeSet};
use wire::{Answer, ClientId, Level, Request, RequestBody, RequestNo, Welcome};
use world::{
    Acorns, Bargain, BuildingId, CharacterId, Command, CropId, Deed, FieldId, FieldView, Goods, Outcome, PlayerName,
    Purchase, Trade, TradeId, TradeState, Verb,
};

/// The first of the fields that are reserved for the test of liveness.
const FIRST_RESERVED_FIELD: usize = 150;
/// How many fields are reserved.
const LIVENESS_FIELDS: usize = 40;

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
                _ => {}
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

    /// The field whose claim shows that a shard is alive.
    pub fn liveness_field(pools: &FieldPool, attempt: usize) -> Option<FieldId> {
        pools.field(FIRST_RESERVED_FIELD + attempt % LIVENESS_FIELDS)
    }

    /// A field that players claim only to see whether its shard decides.
    pub fn health_field(pools: &FieldPool) -> Option<FieldId> {
        pools.field(FIRST_RESERVED_FIELD + LIVENESS_FIELDS)
    }

    /// Decides what to do next. `hot` are the fields that all players fight for; this is player `me` of `players`.
    pub fn next_operation(
        &mut self,
        random: &mut Random,
        pools: &[FieldPool],
        hot: &[FieldId],
        me: usize,
        players: usize,
    ) -> Operation {
        if !self.registered && random.chance(300_000) {
            return Operation::Command(Command::Register);
        }
        if let Some(command) = self.tampering.pop() {
            return Operation::Command(command);
        }
        if let Some(purchase) = self.for_sale.take_if(|_| random.chance(300_000)) {
            return Operation::Purchase(purchase);
        }
        if !self.offers.is_empty() && random.chance(500_000) {
            return self.trade(random, hot, (me, players));
        }
        let field = *random.pick(hot);
        let character = CharacterId(0);
        match random.below(100) {
            0..18 => Operation::Command(Command::Claim { field, character }),
            18..26 => Operation::Command(Command::Abandon { field }),
            26..29 => Operation::Command(command(Verb::Buy, field, random)),
            29..34 => Operation::Read(Read::Field(field), Level::Strong, None),
            34..37 => Operation::Read(Read::Field(field), Level::Eventual, None),
            37..42 => Operation::Read(Read::Field(field), Level::Session, None),
            42..46 => {
                Operation::Read(Read::Field(field), Level::Bounded(*random.pick(&[50, 100, 300, 1_000, 5_000])), None)
            }
            46..48 => {
                let level = *random.pick(&[Level::Strong, Level::Session, Level::Bounded(500)]);
                Operation::Read(Read::Player(self.name), level, None)
            }
            48..66 => {
                let shard = &pools[random.index(pools.len())];
                let nth = hot.len() + me + players * (self.claimed / pools.len());
                self.claimed += 1;
                let field = shard.field(nth).filter(|_| nth < FIRST_RESERVED_FIELD).unwrap_or(field);
                Operation::Command(Command::Claim { field, character })
            }
            66..75 => self.trade(random, hot, (me, players)),
            _ => Operation::Command(self.work(random, field)),
        }
    }

    /// Looks for offers, deals with one, or makes one.
    fn trade(&mut self, random: &mut Random, hot: &[FieldId], (me, players): (usize, usize)) -> Operation {
        if let Some(trade) = self.offers.pop() {
            let (id, with) = (trade.offer.id, trade.offer.with);
            let first = |goods: &Goods| goods.fields.first().copied();
            return Operation::Trade(match random.below(10) {
                0..8 if with == self.name => {
                    TradeAction::Accept(id, first(&trade.offer.gives), first(&trade.offer.wants))
                }
                _ => TradeAction::Decline(id),
            });
        }
        if random.chance(500_000) {
            return Operation::Read(Read::Trades(self.name), Level::Strong, None);
        }
        // (What nobody else competes for stays with its owner.)
        let own: Vec<FieldId> = self.mine.iter().filter(|field| hot.contains(field)).copied().collect();
        let own = if own.is_empty() { hot } else { &own };
        let mut side = |from: &[FieldId], chance| (random.chance(chance).then(|| *random.pick(from)), random.below(20));
        let (gives, wants) = (side(own, 700_000), side(hot, 250_000));
        let with = (me + 1 + random.index((players - 1).clamp(1, 2))) % players;
        let with = PlayerName::new(&format!("p{with}")).expect("a name");
        Operation::Trade(TradeAction::Offer(with, gives, wants))
    }

    /// Hears of offers that stand. It takes an offer of its own back only if it has many.
    pub fn hear_offers(&mut self, trades: &[Trade]) {
        let open = trades.iter().filter(|trade| trade.state == TradeState::Open);
        let (to_me, own): (Vec<Trade>, Vec<Trade>) = open.cloned().partition(|trade| trade.offer.with == self.name);
        self.offers = to_me;
        self.offers.extend(own.into_iter().skip(3));
    }

    /// Hears that its offer stands. After one in three, it changes the field that it gives: for the worse or for the better.
    pub fn hear_offered(&mut self, random: &mut Random, field: FieldId) {
        let verbs: &[Verb] = match random.below(9) {
            0 => &[Verb::Claim, Verb::Abandon],
            1 => &[Verb::Harvest, Verb::Plant],
            2 => &[Verb::Offer],
            _ => &[],
        };
        self.tampering = verbs.iter().map(|verb| command(*verb, field, random)).collect();
    }

    /// Sees a field, which it may buy later if it is for sale.
    pub fn see(&mut self, view: &FieldView) {
        if let Some(price) = view.price.filter(|_| view.owner != Some(self.name)) {
            self.for_sale = Some(Purchase::new(view.field, price, view.version));
        }
    }

    /// Draws its conclusions from the outcome of a command.
    pub fn learn(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Registered { .. } => self.registered = true,
            Outcome::Done { deed: Deed::Claimed | Deed::Bought(_), field } if !self.mine.contains(&field.field) => {
                self.mine.push(field.field);
            }
            _ => {}
        }
    }

    fn work(&mut self, random: &mut Random, hot: FieldId) -> Command {
        let field = if self.mine.is_empty() || random.chance(150_000) { hot } else { *random.pick(&self.mine) };
        let verb = match random.below(10) {
            0..4 => Verb::Plant,
            4..8 => Verb::Harvest,
            8 => Verb::Tend,
            _ if random.chance(500_000) => Verb::Build,
            _ => Verb::Offer,
        };
        command(verb, field, random)
    }
}

/// Any command of this kind. (A new verb must also be chosen above: a test sees to that.)
fn command(verb: Verb, field: FieldId, random: &mut Random) -> Command {
    match verb {
        Verb::Claim => Command::Claim { field, character: CharacterId(0) },
        Verb::Plant => Command::Plant { field, crop: CropId(u8::try_from(random.below(2)).unwrap_or(0)) },
        Verb::Tend => Command::Tend { field },
        Verb::Harvest => Command::Harvest { field },
        Verb::Build => Command::build(field, BuildingId(0), Acorns(random.below(60))),
        Verb::Offer => Command::Offer { field, price: Some(Acorns(random.below(90))) },
        Verb::Abandon => Command::Abandon { field },
        Verb::Buy => Command::Buy { field, at_most: Acorns(random.below(150)) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn players_do_everything_that_can_be_done_with_a_field() {
        let mut random = Random::new(7);
        let mut player = Player::new(0, 3, Clock::default(), Options::default(), &mut random);
        let (pools, hot) = ([FieldPool::default()], ["1,2".parse().unwrap()]);
        let mut thinks = || player.next_operation(&mut random, &pools, &hot, 0, 1);
        let done: Vec<Verb> = std::iter::repeat_with(&mut thinks)
            .take(2_000)
            .filter_map(|operation| if let Operation::Command(command) = operation { command.verb() } else { None })
            .collect();
        let missing: Vec<&Verb> = Verb::ALL.iter().filter(|verb| !done.contains(verb)).collect();
        assert!(missing.is_empty(), "no simulated player will ever {missing:?}");
    }
}
