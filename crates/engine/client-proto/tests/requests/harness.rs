//! The test harness: a client with virtual time, and scripted nodes.

use client_proto::{
    ClientProto, Details, Failure, Given, IdlePolicy, Now, OpId, Options, Read, StartError, Success, WelcomeError,
};
use paxos::{NodeId, Slot};
use placement::{ShardId, ShardMap};
use std::sync::LazyLock;
use std::time::Duration;
use wire::{
    Answer, AnswerBody, ClientId, Envelope, Level, Query, Receipt, Refusal, Request, RequestBody, RequestNo, Ticket,
    Welcome,
};
use world::Deed;
use world::rules::World;
use world::{
    Bucket, CharacterId, Command, FeatureLevel, FieldId, FieldView, Millis, Outcome, PlayerName, RuleBook, Terrain,
    WorldSeed,
};

pub const SEED: WorldSeed = WorldSeed(7);
/// The nodes' wall clock when the test begins.
pub const EPOCH: Millis = Millis(1_700_000_000_000);
pub const N1: NodeId = NodeId(1);
pub const N2: NodeId = NodeId(2);
pub const N3: NodeId = NodeId(3);

pub struct Play {
    proto: ClientProto,
    now: Now,
    /// The map that the nodes greet the client with.
    map: ShardMap,
}

/// One request as the node sees it.
pub type Sent = (NodeId, Request);

impl Play {
    /// Three nodes, all connected, and `shards` shards with three voters each.
    pub fn new(shards: u32) -> Self {
        Self::with(shards, Options::default())
    }

    pub fn with(shards: u32, options: Options) -> Self {
        Self::unconnected(shards, options).connected()
    }

    /// One shard, and a claim that has begun.
    pub fn with_claim() -> Self {
        let mut play = Self::new(1);
        play.claim_in(0);
        play
    }

    /// One of many clients, each with random numbers of its own.
    pub fn one_of_many(seed: u64) -> Self {
        let mut play = Self::unconnected(1, Options::default());
        play.proto = ClientProto::new(ClientId(seed.into()), seed, Options::default());
        play.connected()
    }

    pub fn unconnected(shards: u32, options: Options) -> Self {
        let map = ShardMap::initial(shards, &[N1, N2, N3], 3).unwrap();
        Self { proto: ClientProto::new(ClientId(9), 1, options), now: Now(0), map }
    }

    /// Six connected nodes, of which the first three have the only shard. The client's home is the last.
    pub fn with_six_nodes() -> Self {
        let mut play = Self::unconnected(1, Options { home: Some(NodeId(6)), ..Options::default() });
        play.proto.set_idle_policy(IdlePolicy::DEFAULT);
        for node in (1..=6).map(NodeId) {
            play.welcome(node);
            // The client prefers to keep a near node, which is then one without the shard.
            play.proto.note_round_trip(node, Duration::from_millis(if node.0 <= 3 { 20 } else { 1 }));
        }
        play
    }

    /// Closes the connections that the client finds idle, and returns their nodes in order.
    pub fn close_idle(&mut self) -> Vec<NodeId> {
        let mut closed = Vec::new();
        while let Some(node) = self.proto.poll_idle() {
            self.proto.handle_closed(self.now, node);
            closed.push(node);
        }
        closed.sort_unstable();
        closed
    }

    /// The nodes that the client wants dialled.
    pub fn dials(&mut self) -> Vec<NodeId> {
        std::iter::from_fn(|| self.proto.poll_dial()).collect()
    }

    fn connected(mut self) -> Self {
        for node in [N1, N2, N3] {
            self.welcome(node);
        }
        self
    }

    pub fn proto(&self) -> &ClientProto {
        &self.proto
    }

    pub fn now(&self) -> Now {
        self.now
    }

    pub fn map(&self) -> &ShardMap {
        &self.map
    }

    /// The nodes have another map from now on, whose shards follow these policies.
    pub fn follow_policies(&mut self, policies: &str) {
        let shards = u32::try_from(self.map.shards().len()).unwrap();
        let book = placement::PolicyBook::parse("map.toml", policies, shards).unwrap();
        self.map.set_read_levels(&book.read_levels(shards));
        self.map = second(&self.map);
    }

    pub fn welcome(&mut self, node: NodeId) {
        let welcome = self.welcome_of(node);
        self.meet(node, &welcome).unwrap();
    }

    pub fn meet(&mut self, node: NodeId, welcome: &Welcome) -> Result<(), WelcomeError> {
        self.proto.handle_welcome(self.now, node, welcome)
    }

    pub fn welcome_of(&self, node: NodeId) -> Welcome {
        static RULES: LazyLock<RuleBook> = LazyLock::new(|| World::ice_age().without_mechanics().rules);
        let rules = RULES.clone();
        let (time, reads) = (EPOCH.plus(self.now.0 / 1_000), FeatureLevel::NEWEST);
        Welcome {
            node,
            seed: SEED,
            map: self.map.clone(),
            rules,
            time,
            reads,
            nodes: Vec::new(),
            removed: Vec::new(),
            layout: None,
            ended: Vec::new(),
            read_levels: None,
        }
    }

    /// Another client has seen this.
    pub fn resume(&mut self, session: &wire::Session) {
        self.proto.resume(session);
    }

    pub fn disconnect(&mut self, node: NodeId) {
        self.proto.handle_disconnected(self.now, node);
    }

    pub fn disconnect_all(&mut self) {
        for node in [N1, N2, N3] {
            self.disconnect(node);
        }
    }

    /// Claims [`Self::field_in`] of `row`.
    pub fn claim_in(&mut self, row: usize) -> OpId {
        self.claim(self.field_in(row))
    }

    pub fn claim(&mut self, field: FieldId) -> OpId {
        self.command(Command::Claim { field, character: CharacterId(0) }).unwrap()
    }

    pub fn command(&mut self, command: Command) -> Result<OpId, StartError> {
        self.proto.start_write(self.now, Envelope::unnumbered(scrat(), command), None)
    }

    pub fn given(&mut self, command: Command, number: RequestNo, given: Given) -> Result<OpId, StartError> {
        self.proto.start_write(self.now, Envelope::unnumbered(scrat(), command), Some((number, given)))
    }

    pub fn read(&mut self, read: Read, level: Option<Level>, from: Option<NodeId>) -> Result<OpId, StartError> {
        self.proto.start_read(self.now, read, level, from)
    }

    pub fn read_under(&mut self, read: Read, sla: &str) -> OpId {
        self.proto.start_sla_read(self.now, read, sla.parse().unwrap(), self.now).unwrap()
    }

    pub fn subscribe(&mut self, topic: wire::stream::Topic) {
        self.proto.subscribe(self.now, topic, None);
    }

    pub fn cheer(&mut self, cheer: world::Cheer) -> OpId {
        self.proto.start_write(self.now, Envelope::Cheer(cheer), None).unwrap()
    }

    /// Asks a node for a report about itself.
    pub fn report(&mut self, node: NodeId) -> Result<OpId, StartError> {
        self.proto.start_node_report(self.now, node)
    }

    /// Asks a node about its replicas.
    pub fn replicas(&mut self, node: NodeId) -> Result<OpId, StartError> {
        self.proto.start_shards_report(self.now, node)
    }

    /// All requests that are ready to be sent, except probes and lookups.
    pub fn sent(&mut self) -> Vec<Sent> {
        let mut sent = self.sent_with_probes();
        sent.retain(|(_, request)| request.id != 0);
        sent
    }

    /// All requests that are ready to be sent.
    pub fn sent_with_probes(&mut self) -> Vec<Sent> {
        std::iter::from_fn(|| self.proto.poll_transmit()).collect()
    }

    /// The only request that is ready to be sent.
    pub fn one_sent(&mut self) -> Sent {
        let mut sent = self.sent();
        assert_eq!(sent.len(), 1, "{sent:?}");
        sent.pop().unwrap()
    }

    /// The next request, after letting as much time pass as the client waits before it sends one.
    pub fn next_sent(&mut self) -> Sent {
        let mut sent = self.sent();
        while sent.is_empty() {
            self.wait();
            assert!(self.proto.in_flight() > 0, "nothing more will be sent");
            sent = self.sent();
        }
        assert_eq!(sent.len(), 1, "{sent:?}");
        sent.pop().unwrap()
    }

    pub fn next_timeout(&mut self) -> Option<Now> {
        self.proto.next_timeout()
    }

    /// Lets time pass until the client wants to be woken, and wakes it.
    pub fn wait(&mut self) {
        self.now = self.proto.next_timeout().expect("something is under way").max(self.now);
        self.proto.handle_timeout(self.now);
    }

    /// Lets `ms` milliseconds pass, and handles every timer at its moment.
    pub fn pass(&mut self, ms: u64) {
        let end = self.now.plus(Duration::from_millis(ms));
        while let Some(next) = self.proto.next_timeout().filter(|next| *next <= end) {
            self.now = next.max(self.now);
            self.proto.handle_timeout(self.now);
            if self.proto.next_timeout() == Some(next) {
                break;
            }
        }
        self.now = end;
        self.proto.handle_timeout(self.now);
    }

    pub fn answer(&mut self, to: &Sent, body: AnswerBody) {
        self.proto.handle_answers(self.now, to.0, vec![Answer::new(to.1.id, body)]);
    }

    pub fn refuse(&mut self, to: &Sent, refusal: Refusal) {
        self.answer(to, AnswerBody::Refused(refusal));
    }

    /// Refuses [`Self::one_sent`].
    pub fn refuse_sent(&mut self, refusal: Refusal) {
        let sent = self.one_sent();
        self.refuse(&sent, refusal);
    }

    /// Refuses [`Self::next_sent`].
    pub fn refuse_next(&mut self, refusal: Refusal) {
        let sent = self.next_sent();
        self.refuse(&sent, refusal);
    }

    pub fn reply(&mut self, to: &Sent, reply: wire::Reply) {
        self.answer(to, AnswerBody::Read { reply, receipt: receipt(&to.1, to.0) });
    }

    pub fn apply(&mut self, to: &Sent) {
        let field = command_field(&to.1);
        let outcome = Outcome::Done { deed: Deed::Claimed, field: field_view(field, 1) };
        self.answer(to, AnswerBody::Applied { outcome, receipt: receipt(&to.1, to.0) });
    }

    /// The nodes that the client has been told of.
    pub fn told(&mut self) -> Vec<NodeId> {
        self.proto.take_updates().nodes.into_keys().collect()
    }

    pub fn outcome(&mut self) -> Option<(OpId, Result<Success, Failure>)> {
        self.proto.poll_outcome()
    }

    pub fn detailed_outcome(&mut self) -> Option<(OpId, Result<Success, Failure>, Details)> {
        self.proto.poll_detailed()
    }

    /// The failure of the only operation that has ended.
    pub fn failure(&mut self) -> Failure {
        let (_, result) = self.outcome().expect("an operation has ended");
        result.expect_err("it failed")
    }

    /// Lets the operation time out without any answer, and returns its outcome.
    pub fn run_out(&mut self) -> Failure {
        loop {
            self.sent();
            if let Some((_, result)) = self.outcome() {
                return result.expect_err("it failed");
            }
            self.wait();
        }
    }

    /// A field whose shard is the map's row `row`.
    pub fn field_in(&self, row: usize) -> FieldId {
        let info = &self.map.shards()[row];
        let fields = (0..10_000).map(|n| FieldId::new(n * 64, 64).unwrap());
        fields.into_iter().find(|field| self.shard_of(*field) == info.shard).expect("ten thousand chunks spread")
    }

    pub fn shard_of(&self, field: FieldId) -> ShardId {
        self.map.shard_of(Bucket::of_chunk(SEED, field.chunk())).shard
    }
}

/// The same map as a later version.
pub fn second(map: &ShardMap) -> ShardMap {
    let mut text = serde_json::to_value(map).unwrap();
    text["version"] = 2.into();
    serde_json::from_value(text).unwrap()
}

pub fn scrat() -> PlayerName {
    PlayerName::new("scrat").unwrap()
}

/// Whether this only asks a node if it is there.
pub fn is_probe(request: &Request) -> bool {
    matches!(&request.body, RequestBody::Read { query: Query::Fields(fields), .. } if fields.is_empty())
}

pub fn envelope(request: &Request) -> Envelope {
    match request.body {
        RequestBody::Write { ref envelope, .. } => envelope.clone(),
        ref other => panic!("not a command: {other:?}"),
    }
}

pub fn ticket(request: &Request) -> Ticket {
    *envelope(request).ticket().expect("a command")
}

pub fn number(request: &Request) -> u64 {
    ticket(request).number.0
}

fn command_field(request: &Request) -> FieldId {
    envelope(request).command().and_then(Command::field).expect("about a field")
}

pub fn receipt(request: &Request, node: NodeId) -> Receipt {
    let (shard, level) = match request.body {
        RequestBody::Write { shard, .. } => (shard, Level::Strong),
        RequestBody::Read { shard, level, .. } | RequestBody::Gather { shard, level, .. } => (shard, level),
        ref other => panic!("no shard: {other:?}"),
    };
    Receipt { shard, node, slot: Slot(5), level, bound_ms: Some(0) }
}

pub fn field_view(field: FieldId, version: u32) -> FieldView {
    FieldView {
        field,
        terrain: Terrain::Tundra,
        owner: Some(scrat()),
        character: None,
        crop: None,
        structures: Vec::new(),
        price: None,
        version,
    }
}

/// The refusal of an expired command, by a log whose clock is a quarter of an hour ahead of what the nodes' clocks
/// said.
pub fn expired() -> Refusal {
    Refusal::Expired { log_time: EPOCH.plus(900_000) }
}

pub fn not_leader(leader: Option<NodeId>) -> Refusal {
    Refusal::NotLeader { leader }
}
