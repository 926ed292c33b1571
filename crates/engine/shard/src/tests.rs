//! Test fixtures: a single-voter shard and a two-voter shard.

use crate::effect::{ConnId, Effect, Origin};
use crate::{Genesis, Mono, Replica, ShardMessage, StepContext};
use paxos::{Message, NodeId, QuorumSystem, Recovered, Slot};
use placement::{ShardId, ShardInfo};
use std::collections::VecDeque;
use wire::{AnswerBody, ClientId, Envelope, RequestNo, Ticket};
use world::rules::{Crop, World};
use world::{
    Acorns, Bucket, CharacterId, Command, CropId, FeatureLevel, FieldId, Millis, PlayerName, RuleBook, Terrain,
    WorldSeed,
};

pub(crate) const ME: NodeId = NodeId(1);
pub(crate) const N2: NodeId = NodeId(2);
pub(crate) const SEED: WorldSeed = WorldSeed(7);

pub(crate) fn rules() -> RuleBook {
    let (name, about) = ("moss".to_owned(), String::new());
    let grows_on = Terrain::ALL.into_iter().collect();
    let crop = Crop { name, glyph: 'm', about, ripens_after_ms: 0, yields: Acorns(3), tending: 0, grows_on };
    // Wallets begin empty, so that they hold only what a harvest pays.
    let mut rules = World::ice_age().without_mechanics().rules;
    (rules.starting_acorns, rules.crops) = (Acorns(0), vec![crop]);
    rules
}

pub(crate) const ALL: (Bucket, Bucket) = (Bucket(0), Bucket(u16::MAX));

fn replica(me: NodeId, voters: &[NodeId], buckets: (Bucket, Bucket), recovered: Recovered) -> Replica {
    let voters = voters.to_vec();
    let quorum = QuorumSystem::majority(voters.clone()).unwrap();
    let info = ShardInfo { shard: ShardId(1), first: buckets.0, last: buckets.1, voters, configuration: 0, read: None };
    let genesis = Genesis { seed: SEED, rules: rules(), buckets };
    Replica::new(&info, me, genesis, quorum, recovered, None)
}

/// For elections: no leader is healthy, so any ballot may be joined.
pub(crate) fn no_healthy_leader(_: NodeId, _: &QuorumSystem) -> bool {
    false
}

pub(crate) fn ack(payment: intershard::Payment) -> ShardMessage {
    ShardMessage::PaymentAck { bucket: payment.from, player: payment.player, seq: payment.seq, causes: Vec::new() }
}

pub(crate) fn origin(id: u64) -> Origin {
    Origin { conn: ConnId(1), id }
}

pub(crate) fn envelope(number: u64, player: PlayerName, command: Command) -> Envelope {
    let (client, number, deadline) = (ClientId(1), RequestNo(number), Millis(100_000));
    Envelope::Command(Ticket { client, number, floor: number, deadline, player }, command)
}

/// The answers with their request ids, in order.
pub(crate) fn answers(effects: &[Effect]) -> Vec<(u64, &AnswerBody)> {
    let answers = effects.iter().filter_map(|effect| match effect {
        Effect::Answer { answer, .. } => Some((answer.id, &answer.body)),
        _ => None,
    });
    answers.collect()
}

/// A shard's only voter. Writes complete at once, and other effects are collected.
pub(crate) struct Solo {
    pub(crate) replica: Replica,
    pub(crate) effects: Vec<Effect>,
    /// Its messages to other shards.
    pub(crate) sent: Vec<ShardMessage>,
    requests: u64,
    pub(crate) now: Mono,
    /// The feature level of its cluster.
    pub(crate) cluster: FeatureLevel,
}

impl Solo {
    pub(crate) fn new(buckets: (Bucket, Bucket), recovered: Recovered) -> Self {
        let (replica, (effects, sent, requests, now, cluster)) =
            (replica(ME, &[ME], buckets, recovered), Default::default());
        Self { replica, effects, sent, requests, now, cluster }
    }

    pub(crate) fn leading() -> Self {
        Self::leading_of(ALL)
    }

    pub(crate) fn leading_of(buckets: (Bucket, Bucket)) -> Self {
        let mut solo = Self::new(buckets, Recovered::fresh());
        solo.replica.campaign(&mut no_healthy_leader);
        solo.run();
        assert!(solo.replica.is_serving());
        solo
    }

    fn step(&mut self) -> bool {
        let mut budget = usize::MAX;
        let context = StepContext { cluster: self.cluster, ..StepContext::at(self.now) };
        self.replica.step(Millis(1_000), true, &context, &mut budget);
        self.sent.extend(std::iter::from_fn(|| self.replica.poll_shard_message()).map(|(_, message)| message));
        let mut wrote = false;
        while let Some(effect) = self.replica.poll_effect() {
            match effect {
                Effect::Persist { token, .. } => {
                    wrote = true;
                    self.replica.handle_persisted(token);
                }
                other => self.effects.push(other),
            }
        }
        wrote
    }

    /// Steps the replica until it is idle, without advancing the clock.
    pub(crate) fn run_now(&mut self) {
        while self.step() {}
    }

    /// The same, and again after deferred items have become due.
    pub(crate) fn run(&mut self) {
        self.run_now();
        self.now = StepContext::at(self.now).background_round;
        self.run_now();
    }

    pub(crate) fn command(&mut self, player: PlayerName, command: Command) {
        self.requests += 1;
        self.replica.handle_write(Millis(0), origin(self.requests), envelope(self.requests, player, command));
        self.run();
    }

    pub(crate) fn claim(&mut self, player: PlayerName, field: FieldId) {
        self.command(player, Command::Claim { field, character: CharacterId(0) });
    }

    /// Lets `time` pass, and runs.
    pub(crate) fn wait(&mut self, time: crate::Micros) {
        self.now = self.now.plus(time);
        self.run();
    }

    /// Claims, plants and harvests a field, which makes a payment due.
    pub(crate) fn harvest(&mut self, player: PlayerName) {
        let field = claimable().next().unwrap();
        self.claim(player, field);
        self.command(player, Command::Plant { field, crop: CropId(0) });
        self.command(player, Command::Harvest { field });
    }

    /// Takes a checkpoint delta and reports it as durable.
    pub(crate) fn checkpoint(&mut self) -> Slot {
        let slot = self.replica.take_delta().unwrap().slot;
        self.replica.handle_checkpointed(slot);
        slot
    }

    pub(crate) fn chosen(&self) -> Slot {
        self.replica.paxos().chosen()
    }

    /// The answers with their request ids, in order.
    pub(crate) fn answers(&self) -> Vec<(u64, &AnswerBody)> {
        answers(&self.effects)
    }
}

/// Two voters and the messages in flight between them. Writes complete at once, and other effects are collected.
pub(crate) struct Pair {
    pub(crate) replicas: [Replica; 2],
    pub(crate) effects: [Vec<Effect>; 2],
    in_flight: VecDeque<(usize, u64, Message)>,
}

impl Pair {
    /// A pair that n1 leads.
    pub(crate) fn led() -> Self {
        Self::led_of(ALL)
    }

    pub(crate) fn led_of(buckets: (Bucket, Bucket)) -> Self {
        let replicas = [ME, N2].map(|me| replica(me, &[ME, N2], buckets, Recovered::fresh()));
        let mut pair = Self { replicas, effects: [Vec::new(), Vec::new()], in_flight: VecDeque::new() };
        pair.replicas[0].campaign(&mut no_healthy_leader);
        pair.run();
        assert!(pair.replicas[0].is_serving());
        pair.flush_watermark(0);
        pair
    }

    /// Steps one replica; returns whether it wrote to its log.
    pub(crate) fn step(&mut self, nth: usize, now: Mono) -> bool {
        self.step_with(nth, &StepContext::at(now))
    }

    pub(crate) fn step_with(&mut self, nth: usize, context: &StepContext<'_>) -> bool {
        let (replica, mut budget, mut busy) = (&mut self.replicas[nth], usize::MAX, false);
        replica.step(Millis(1_000), true, context, &mut budget);
        while let Some(effect) = replica.poll_effect() {
            match effect {
                Effect::Persist { token, .. } => {
                    busy = true;
                    replica.handle_persisted(token);
                }
                Effect::Send { to, configuration, message, .. } => {
                    self.in_flight.push_back((to.0 as usize - 1, configuration, message));
                }
                other => self.effects[nth].push(other),
            }
        }
        busy
    }

    /// Delivers the oldest message in flight, if there is one.
    pub(crate) fn deliver(&mut self) -> bool {
        let Some((to, configuration, message)) = self.in_flight.pop_front() else { return false };
        self.replicas[to].handle_peer([N2, ME][to], configuration, message, &mut no_healthy_leader);
        true
    }

    /// Steps and delivers until both replicas are idle.
    pub(crate) fn run(&mut self) {
        self.run_at(Mono(0));
    }

    pub(crate) fn run_at(&mut self, now: Mono) {
        loop {
            let busy = [0, 1].map(|nth| self.step(nth, now)).contains(&true);
            if !self.deliver() && !busy {
                return;
            }
        }
    }

    /// Sends the leader's commit watermark.
    pub(crate) fn flush_watermark(&mut self, nth: usize) {
        self.replicas[nth].flush_watermark(&|_| true);
        self.run();
    }

    pub(crate) fn drop_messages(&mut self) {
        self.in_flight.clear();
    }

    /// The answers of n1 with their request ids, in order.
    pub(crate) fn answers(&self) -> Vec<(u64, &AnswerBody)> {
        answers(&self.effects[0])
    }
}

/// Fields that may be claimed, in four chunks.
pub(crate) fn claimable() -> impl Iterator<Item = FieldId> {
    let terrain = world::TerrainMap::new(SEED);
    (0..256).filter_map(|x| FieldId::new(x, 0).ok()).filter(move |field| terrain.at(*field).claimable())
}

pub(crate) fn named(name: &str) -> PlayerName {
    name.parse().unwrap()
}

/// Sends a registration of `name` as request number `id`, without stepping the replica.
pub(crate) fn register(replica: &mut Replica, id: u64, name: &str) {
    replica.handle_write(Millis(0), origin(id), envelope(id, named(name), Command::Register));
}
