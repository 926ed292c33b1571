//! What the modules' tests share: a replica that is its shard's only voter, and two that vote together.

use crate::effect::{ConnId, Effect, Origin};
use crate::log::proposals::MAX_DEFERRAL;
use crate::{Genesis, Mono, Replica, ShardMessage, StepContext};
use paxos::{Message, NodeId, QuorumSystem, Recovered, Slot};
use placement::{ShardId, ShardInfo};
use std::collections::VecDeque;
use wire::{AnswerBody, ClientId, Envelope, RequestNo};
use world::rules::{Crop, World};
use world::{Acorns, Bucket, Command, FeatureLevel, FieldId, Millis, PlayerName, RuleBook, Terrain, WorldSeed};

pub(crate) const ME: NodeId = NodeId(1);
pub(crate) const N2: NodeId = NodeId(2);
pub(crate) const SEED: WorldSeed = WorldSeed(7);

pub(crate) fn rules() -> RuleBook {
    let (name, about) = ("moss".to_owned(), String::new());
    let grows_on = Terrain::ALL.into_iter().collect();
    let crop = Crop { name, glyph: 'm', about, ripens_after_ms: 0, yields: Acorns(3), tending: 0, grows_on };
    // Wallets begin empty, so that they hold only what a harvest pays.
    RuleBook { starting_acorns: Acorns(0), crops: vec![crop], ..World::ice_age().rules }
}

/// All buckets: the whole world in one shard.
const ALL: (Bucket, Bucket) = (Bucket(0), Bucket(u16::MAX));

/// A replica on `me`, started from its stores.
fn replica(me: NodeId, voters: &[NodeId], buckets: (Bucket, Bucket), recovered: Recovered) -> Replica {
    let voters = voters.to_vec();
    let quorum = QuorumSystem::majority(voters.clone()).unwrap();
    let info = ShardInfo { shard: ShardId(1), first: buckets.0, last: buckets.1, voters, configuration: 0, read: None };
    let genesis = Genesis { seed: SEED, rules: rules(), buckets };
    Replica::new(&info, me, genesis, quorum, recovered, None).unwrap()
}

/// For elections: no leader is healthy, so any ballot may be joined.
pub(crate) fn free(_: NodeId, _: &QuorumSystem) -> bool {
    false
}

pub(crate) fn ack(payment: world::Payment) -> ShardMessage {
    ShardMessage::PaymentAck { bucket: payment.from, player: payment.player, seq: payment.seq }
}

pub(crate) fn origin(id: u64) -> Origin {
    Origin { conn: ConnId(1), id }
}

/// A client's request with this number.
pub(crate) fn envelope(number: u64, player: PlayerName, command: Command) -> Envelope {
    let (client, number, deadline) = (ClientId(1), RequestNo(number), Millis(100_000));
    Envelope { client, number, floor: number, deadline, player, command }
}

/// What was answered to each label, in order.
pub(crate) fn answers(wanted: &[Effect]) -> Vec<(u64, &AnswerBody)> {
    let answers = wanted.iter().filter_map(|wanted| match wanted {
        Effect::Answer { answer, .. } => Some((answer.id, &answer.body)),
        _ => None,
    });
    answers.collect()
}

/// A replica alone, and the effects it wanted, except writes, which are done at once.
pub(crate) struct Alone {
    pub(crate) replica: Replica,
    pub(crate) wanted: Vec<Effect>,
    /// Its messages to other shards.
    pub(crate) sent: Vec<ShardMessage>,
    requests: u64,
    now: Mono,
    /// The feature level of its cluster.
    pub(crate) cluster: FeatureLevel,
}

impl Alone {
    pub(crate) fn recovered(recovered: Recovered) -> Self {
        Self {
            replica: replica(ME, &[ME], ALL, recovered),
            wanted: Vec::new(),
            sent: Vec::new(),
            requests: 0,
            now: Mono(0),
            cluster: FeatureLevel::FIRST,
        }
    }

    /// A replica that leads, and has the world to itself.
    pub(crate) fn leading() -> Self {
        Self::leading_of(ALL)
    }

    /// A replica that leads a shard of these buckets.
    pub(crate) fn leading_of(buckets: (Bucket, Bucket)) -> Self {
        let replica = replica(ME, &[ME], buckets, Recovered::fresh());
        let mut alone = Self {
            replica,
            wanted: Vec::new(),
            sent: Vec::new(),
            requests: 0,
            now: Mono(0),
            cluster: FeatureLevel::FIRST,
        };
        alone.replica.campaign(&mut free);
        alone.settle();
        assert!(alone.replica.is_serving());
        alone
    }

    fn step(&mut self) -> bool {
        let mut room = usize::MAX;
        let context = StepContext { cluster: self.cluster, ..StepContext::at(self.now) };
        self.replica.step(Millis(1_000), true, &context, &mut room);
        self.sent.extend(std::iter::from_fn(|| self.replica.poll_shard_message()).map(|(_, message)| message));
        let mut wrote = false;
        while let Some(effect) = self.replica.poll_effect() {
            match effect {
                Effect::Persist { token, .. } => {
                    wrote = true;
                    self.replica.handle_persisted(token);
                }
                other => self.wanted.push(other),
            }
        }
        wrote
    }

    /// Steps the replica until nothing more happens at this moment.
    pub(crate) fn settle_now(&mut self) {
        while self.step() {}
    }

    /// The same, and then again when nothing is put off any longer.
    pub(crate) fn settle(&mut self) {
        self.settle_now();
        self.now = self.now.plus(MAX_DEFERRAL);
        self.settle_now();
    }

    pub(crate) fn command(&mut self, player: PlayerName, command: Command) {
        self.requests += 1;
        self.replica.handle_command(origin(self.requests), envelope(self.requests, player, command));
        self.settle();
    }

    pub(crate) fn chosen(&self) -> Slot {
        self.replica.paxos().chosen()
    }

    /// What was answered to each label, in order.
    pub(crate) fn answers(&self) -> Vec<(u64, &AnswerBody)> {
        answers(&self.wanted)
    }
}

/// Two voters, the effects that each wanted except writes, which are done at once, and the messages on their way
/// between them.
pub(crate) struct Pair {
    pub(crate) replicas: [Replica; 2],
    pub(crate) wanted: [Vec<Effect>; 2],
    under_way: VecDeque<(usize, u64, Message)>,
}

impl Pair {
    /// A pair that n1 leads.
    pub(crate) fn led() -> Self {
        Self::led_of(ALL)
    }

    /// A pair that n1 leads, of a shard of these buckets.
    pub(crate) fn led_of(buckets: (Bucket, Bucket)) -> Self {
        let replicas = [ME, N2].map(|me| replica(me, &[ME, N2], buckets, Recovered::fresh()));
        let mut pair = Self { replicas, wanted: [Vec::new(), Vec::new()], under_way: VecDeque::new() };
        pair.replicas[0].campaign(&mut free);
        pair.settle();
        assert!(pair.replicas[0].is_serving());
        pair.tell(0);
        pair
    }

    /// Steps one of them at the moment `now`. Its messages are on their way then.
    pub(crate) fn step(&mut self, nth: usize, now: Mono) -> bool {
        self.step_with(nth, &StepContext::at(now))
    }

    pub(crate) fn step_with(&mut self, nth: usize, context: &StepContext<'_>) -> bool {
        let (replica, mut room, mut busy) = (&mut self.replicas[nth], usize::MAX, false);
        replica.step(Millis(1_000), true, context, &mut room);
        while let Some(effect) = replica.poll_effect() {
            match effect {
                Effect::Persist { token, .. } => {
                    busy = true;
                    replica.handle_persisted(token);
                }
                Effect::Send { to, configuration, message, .. } => {
                    self.under_way.push_back((to.0 as usize - 1, configuration, message));
                }
                other => self.wanted[nth].push(other),
            }
        }
        busy
    }

    /// Delivers the message that has been on its way longest, if there is any.
    pub(crate) fn deliver(&mut self) -> bool {
        let Some((to, configuration, message)) = self.under_way.pop_front() else { return false };
        self.replicas[to].handle_peer([N2, ME][to], configuration, message, &mut free);
        true
    }

    /// Delivers all messages, and those that they lead to, until there are no more.
    pub(crate) fn settle(&mut self) {
        self.settle_at(Mono(0));
    }

    pub(crate) fn settle_at(&mut self, now: Mono) {
        loop {
            let busy = [0, 1].map(|nth| self.step(nth, now)).contains(&true);
            if !self.deliver() && !busy {
                return;
            }
        }
    }

    /// Has one of them, a leader, tell how far the log is chosen.
    pub(crate) fn tell(&mut self, nth: usize) {
        self.replicas[nth].flush_watermark(&|_| true);
        self.settle();
    }

    /// Loses all messages that are on their way.
    pub(crate) fn lose(&mut self) {
        self.under_way.clear();
    }

    /// What n1 answered to each label, in order.
    pub(crate) fn answers(&self) -> Vec<(u64, &AnswerBody)> {
        answers(&self.wanted[0])
    }
}

/// Fields that may be claimed, in four chunks.
pub(crate) fn claimable() -> impl Iterator<Item = FieldId> {
    let terrain = world::TerrainMap::new(SEED);
    (0..256).filter_map(|x| FieldId::new(x, 0).ok()).filter(move |field| terrain.at(*field).claimable())
}

pub(crate) fn register(name: &str) -> (PlayerName, Command) {
    (name.parse().unwrap(), Command::Register)
}
