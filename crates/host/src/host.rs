//! One node: all its replicas, stepped once a turn.
//!
//! Every piece of state has one owner, which knows nothing of the others; only this module and its submodules know them all.
//!
//! | module | what it holds |
//! |---|---|
//! | `directory` | who looks after the directory, and what it tells this node |
//! | `record` | the world's id, the nodes' keys and the policy |
//! | `connections` | new connections from other nodes |
//! | `peers` | messages from other nodes |
//! | `heartbeats` | probes and their answers |
//! | `service` | which shards are served |
//! | `leading` | who leads which shard, and who stands for election |
//! | `membership` | in which shards this node takes part |
//! | `requests` | requests from clients |
//! | `payments` | payments between shards |
//! | `stepping` | the end of a turn: what goes out |
//! | `survey` | the node's state as seen from outside |

mod connections;
mod directory;
mod heartbeats;
mod leading;
mod membership;
mod payments;
mod peers;
mod record;
mod requests;
mod service;
mod stepping;
pub(crate) mod survey;

use crate::admission::Admission;
use crate::answers::Answers;
use crate::checkpoints::Checkpoints;
use crate::clock::{LogClock, Mono, Now};
use crate::comparing::Comparing;
use crate::config::{HostConfig, HostError, RecoveredShard};
use crate::covers::Covers;
use crate::demand::Demand;
use crate::detector::Detector;
use crate::election::Elections;
use crate::foundation::Foundation;
use crate::freshness::Freshness;
use crate::health::Health;
use crate::heartbeat::Heartbeats;
use crate::incarnations::Incarnations;
use crate::leadership::Leadership;
use crate::loads::Loads;
use crate::members::Members;
use crate::memory::Memory;
use crate::moves::Moves;
use crate::outbox::Outbox;
use crate::policy_files::PolicyFiles;
use crate::replicas::Replicas;
use crate::schedule::Schedule;
use crate::snapshots::Snapshots;
use crate::starts::Starts;
use crate::steward::Steward;
use crate::subscription::Subscription;
use crate::support::Support;
use crate::turn::{LogRead, PartRead, Turn};
use crate::upgrade::{Kept, Upgrade};
use crate::vetting::Vetting;
use crate::writes::Writes;
use paxos::{Incarnation, NodeId, QuorumSystem, Slot, Value};
use placement::{Founding, KeyId, Layout, Location, Membership, ShardId, ShardInfo, ShardMap, Start, WorldId};
use rand_core::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use shard::{Born, Genesis, Replica, Restored};
use std::collections::BTreeMap;
use wire::peer::PartOf;
use wire::{NodeFigures, NodeReport, Roster, Welcome};
use world::land::PageError;
use world::{Block, ChunkId, FeatureLevel, Land, Millis, RuleBook};

/// A shard map with more rows than this is sent to clients in short, so that connecting costs the same in a large world.
const WHOLE_MAP: usize = 256;

/// One node. The crate's documentation says what a driver owes it.
#[derive(Debug)]
pub struct Host {
    // Constant while the node runs.
    me: NodeId,
    boot: u64,
    key: KeyId,
    /// The id that this node proposes for a world that has none.
    new_world: WorldId,
    location: Location,
    /// The shards as the cluster was founded, and (`rules`) the rule book that a shard with an empty log starts with.
    first_map: ShardMap,
    rules: RuleBook,
    election_timeout: u64,
    turn_fields: usize,

    // Once per node, however many workers share its replicas: what the nodes know of each other.
    /// All other nodes.
    peers: Vec<NodeId>,
    /// The nodes of the cluster, as the directory was last heard to list them.
    roster: Roster,
    /// When an operator last placed replicas or leaders by hand through this node.
    by_hand: Millis,
    steward: Steward,
    demand: Demand,
    vetting: Vetting,
    health: Health,
    policy_files: PolicyFiles,
    detector: Detector,
    heartbeats: Heartbeats,
    support: Support,
    clock: LogClock,
    incarnations: Incarnations,
    starts: Starts,
    foundation: Foundation,
    upgrade: Upgrade,
    about: NodeReport,

    // Once per worker: the replicas, and what is known of their shards.
    replicas: Replicas,
    schedule: Schedule,
    elections: Elections,
    leadership: Leadership,
    covers: Covers,
    freshness: Freshness,
    members: Members,
    moves: Moves,
    /// Shards that were split off here, until they are durable, each with the one that it was a part of.
    born: BTreeMap<ShardId, (ShardId, Born)>,
    /// Shards that are to be left, and the configuration in which, as soon as what was split off from them is durable.
    departures: BTreeMap<ShardId, u64>,
    writes: Writes,
    checkpoints: Checkpoints,
    snapshots: Snapshots,
    memory: Memory,
    loads: Loads,
    comparing: Comparing,
    admission: Admission,
    subscription: Subscription,

    // Gathered for the end of the turn.
    outbox: Outbox,
    answers: Answers,
    /// The parts of the turn that have no other owner.
    turn: Turn,
}

impl Host {
    /// Builds a node from what its stores hold.
    pub fn new(config: HostConfig, shards: Vec<RecoveredShard>, now: Now) -> Result<Self, HostError> {
        let me = config.me;
        let peers: Vec<NodeId> = config.nodes.iter().copied().filter(|&node| node != me).collect();
        let (mut replicas, mut staged) = (BTreeMap::new(), BTreeMap::new());
        for RecoveredShard { info, recovered, stored, staged: part } in shards {
            staged.extend(part.map(|part| (info.shard, part)));
            let genesis = genesis(&config.founding, &config.rules, &info);
            let quorum = QuorumSystem::majority(info.voters.iter().copied())
                .map_err(|source| HostError::Quorum { shard: info.shard, source })?;
            let replica = Replica::new(&info, me, genesis, quorum, recovered, stored.as_ref())
                .map_err(|source| HostError::Restore { shard: info.shard, source })?;
            replicas.insert(info.shard, replica);
        }
        let mut upgrade = Upgrade::new(me, config.nodes.iter().copied(), &config.upgrade);
        for replica in replicas.values() {
            upgrade.saw_log(replica.state().level());
        }
        // Random for each start, and from the lower half of the range, so that there is room for the numbers after it.
        let first_probe = config.random_seed >> 1;
        let times = (config.probe_every, config.election_timeout);
        let mut support =
            Support::new(config.boot, config.support, config.clock_drift_ppm, now.mono.plus(config.quarantine));
        if !config.leases {
            support.rely_on_none();
        }
        let this = Start { boot: config.boot, name: config.random_seed, reached: 0 };
        let remembers = config.upgrade.reads >= FeatureLevel::LEVELLED;
        let asked = peers.iter().copied().filter(|_| remembers).collect();
        let founded = (config.founding.shards, config.founding.voters);
        let mut host = Self {
            // Data decides before the mark does: it may be a copy from before the world had an id.
            vetting: Vetting::new(
                config.roster.record.world.or(config.former_world.filter(|_| !config.certain)),
                now.mono,
            ),
            health: Health::new(config.election_timeout, first_probe),
            policy_files: PolicyFiles::new(me, &config.rules, config.policies, config.replace_after_s),
            detector: Detector::new(me, config.boot, peers.iter().copied(), times, first_probe, now.mono),
            heartbeats: Heartbeats::default(),
            support,
            clock: LogClock::default(),
            incarnations: Incarnations::new((me, config.incarnation), config.met, config.may_found),
            starts: Starts::new(asked, config.memories, (now.mono, config.election_timeout), this),
            foundation: Foundation::new(config.founding, config.certain),
            upgrade,
            location: Location {
                quic: config.about.quic.clone(),
                http: config.about.http.clone(),
                region: config.about.region.clone(),
            },
            // The disk does not keep the rules. With an earlier version, the node is told them again.
            roster: Roster { version: config.roster.version.saturating_sub(1), ..config.roster },
            by_hand: Millis(0),
            steward: Steward::new(me, founded),
            demand: Demand::default(),
            about: config.about,
            replicas: Replicas::new(replicas),
            schedule: Schedule::new(config.probe_every),
            elections: Elections::new(config.election_timeout, Xoshiro256PlusPlus::seed_from_u64(config.random_seed)),
            leadership: Leadership::new(me),
            covers: Covers::new(config.boot),
            freshness: Freshness::default(),
            members: Members::new(config.map),
            moves: Moves::new(config.left),
            born: BTreeMap::new(),
            departures: BTreeMap::new(),
            writes: Writes::new(config.election_timeout),
            checkpoints: Checkpoints::new(config.me, config.checkpoint_bytes),
            snapshots: Snapshots::new(staged, config.snapshot_rate, config.snapshot_kept),
            memory: Memory::new(config.memory_bytes),
            loads: Loads::default(),
            comparing: Comparing::default(),
            admission: Admission::default(),
            subscription: Subscription::default(),
            outbox: Outbox::default(),
            answers: Answers::default(),
            turn: Turn::default(),
            me,
            boot: config.boot,
            key: config.key,
            new_world: config.former_world.unwrap_or(WorldId(config.random_seed)),
            peers,
            first_map: config.first_map,
            rules: config.rules,
            election_timeout: config.election_timeout,
            turn_fields: config.turn_fields,
        };
        for shard in host.roster.ended.shards() {
            host.members.end(shard);
        }
        for (shard, replica) in host.replicas.iter() {
            host.members.reconcile(shard, replica.state());
        }
        host.follow_read_levels();
        if host.is_founded() {
            host.foundation.make_certain();
            // A node that is alone is founded by itself. This must be remembered before others join.
            host.incarnations.found();
        }
        Ok(host)
    }

    /// The first message that a client gets, if its program reads this feature level.
    pub fn welcome(&self, now: Now, reads: FeatureLevel) -> Welcome {
        let land = self.replicas.iter().find_map(|(_, replica)| replica.state().land());
        let (founding, map) = (self.foundation.founding(), self.members.map());
        let is_long = reads >= FeatureLevel::LEVELLED && map.shards().len() > WHOLE_MAP;
        // A node without replicas has the rules from the roster: its own file may be another.
        let rules = land.map_or(&self.rules, Land::rules);
        let changed = self.roster.rules.as_deref().filter(|latest| land.is_none() || latest.version > rules.version);
        Welcome {
            node: self.me,
            seed: founding.seed,
            map: if is_long { map.without_rows() } else { map.clone() },
            rules: changed.unwrap_or(rules).clone(),
            time: self.clock.shows(now),
            reads: self.upgrade.own_reads(),
            nodes: Vec::new(),
            removed: self.roster.removed.iter().copied().collect(),
            layout: is_long.then(|| Layout::of(founding, map)),
            ended: self.members.map().ended().shards().collect(),
        }
    }

    /// Write `id` and all writes before it are durable.
    pub fn handle_written(&mut self, id: u64) {
        while let Some((tokens, held)) = self.writes.finish(id) {
            for (shard, token) in tokens {
                if let Some(replica) = self.replicas.touch(shard) {
                    replica.handle_persisted(token);
                }
            }
            for (to, message) in held {
                self.outbox.send(to, message);
            }
        }
        self.checkpoints.note_written(id);
        self.moves.note_written(id);
        if !self.writes.is_behind() {
            self.replicas.wake(self.schedule.take_stalled());
        }
    }

    /// The result of a [`LogRead`].
    pub fn handle_log_read(&mut self, read: LogRead, values: Vec<Value>) {
        if let Some(replica) = self.replicas.touch(read.shard) {
            replica.handle_log_read(read.to, read.after, read.through, values);
        }
    }

    /// The page of a chunk; `None` if the store has none.
    pub fn handle_chunk(&mut self, shard: ShardId, chunk: ChunkId, page: Option<&[u8]>) -> Result<(), PageError> {
        self.loads.done();
        self.replicas.touch(shard).map_or(Ok(()), |replica| replica.handle_chunk(chunk, page))
    }

    /// A checkpoint is durable.
    pub fn handle_checkpointed(&mut self, shard: ShardId, slot: Slot) {
        self.checkpoints.done(shard);
        if let Some(replica) = self.replicas.touch(shard) {
            replica.handle_checkpointed(slot);
        }
    }

    /// `shard`, which was split off here, durably begins on this disk; or what the disk knew of it stands (`false`).
    pub fn handle_split(&mut self, shard: ShardId, begins: bool) {
        let Some((whole, Born { number, state, .. })) = self.born.remove(&shard) else { return };
        // (A node that joins the shard has marked in its log that nothing earlier counts.)
        if begins && !self.moves.is_joining(shard) {
            self.joined(shard, number, Some(state));
        }
        // (Meanwhile this node may have been added again, and its vote may count.)
        let is_member = |replica: &Replica| replica.paxos().configuration().contains(self.me);
        if let Some(number) = self.departures.remove(&whole)
            && !self.replicas.get(whole).is_some_and(is_member)
        {
            self.leave(whole, number);
        }
    }

    /// `shard` has ended, and what it had is durably another one's on this disk.
    pub fn handle_merged(&mut self, shard: ShardId) {
        self.checkpoints.release_all(shard);
    }

    /// The result of a [`PartRead`]; `None` if that checkpoint is not held, or there is none.
    pub fn handle_part_read(&mut self, read: &PartRead, found: Option<PartOf>) {
        self.snapshots.note_read(read, found, &mut self.outbox);
    }

    /// A part of a checkpoint is stored, and more will follow; or it does not fit what is stored, and the fetch starts over.
    pub fn handle_staged(&mut self, shard: ShardId, fits: bool) {
        self.snapshots.note_staged(shard, fits, &mut self.replicas);
    }

    /// The whole checkpoint is durably in place, and this is what it holds; `None` if it was refused as too old.
    pub fn handle_installed(&mut self, shard: ShardId, restored: Option<Restored>) {
        self.snapshots.note_installed(shard, restored, &mut self.replicas);
    }

    /// [`crate::Turn::memberships`] are durable.
    pub fn handle_moved(&mut self, memberships: &[(ShardId, Membership)]) {
        self.moves.noted();
        for &(shard, membership) in memberships {
            match membership {
                Membership::Joined(number) => self.joined(shard, number, None),
                Membership::Left(_) => {
                    self.moves.gone(shard);
                    self.checkpoints.release_all(shard);
                }
            }
        }
    }

    /// That this node has met `node` is durably remembered. A meeting with itself says that this node is founded.
    pub fn handle_met(&mut self, node: NodeId, life: Incarnation) {
        self.incarnations.remember(node, life);
        if node == self.me {
            self.foundation.make_certain();
            self.replicas.wake_all();
            self.introduce_again();
        }
    }

    /// This node's log is durable up to here.
    pub fn handle_reached(&mut self, reached: u64) {
        self.starts.note_reached(reached);
    }

    /// The starts in [`crate::Turn::lives`] are durably remembered.
    pub fn handle_lives_kept(&mut self) {
        self.starts.note_kept();
    }

    /// [`crate::Turn::keep`] is durable.
    pub fn handle_kept(&mut self, kept: Kept) {
        self.upgrade.kept(kept);
        self.raise_logs();
    }

    /// Sets the figures in the answer to [`wire::RequestBody::Node`].
    pub fn note_figures(&mut self, figures: NodeFigures) {
        self.about.figures = figures;
    }

    /// The disk is full, or no longer is. While it is full, this node only finishes what it has begun: it leads no shard, and drops
    /// messages that would have to be written, as if the frame had been lost. It can still serve reads and report its state.
    pub fn handle_disk_full(&mut self, now: Now, full: bool) {
        self.writes.set_full(full);
        if full {
            self.step_down(now);
            return;
        }
        // Election attempts that failed while the disk was full do not count.
        for shard in self.replicas.ids() {
            let rank = self.rank(now, shard);
            self.elections.forgive(now.mono, shard, rank);
        }
    }

    /// `shard` keeps an old part of the log, up to `through`, from being freed, so it is checkpointed. If that is done already and the log
    /// is `pressed` for space, a peer that still lacks those slots must fetch a snapshot.
    pub fn handle_laggard(&mut self, shard: ShardId, through: Slot, pressed: bool) {
        if self.replicas.get(shard).is_some_and(|replica| replica.checkpointed() < through) {
            self.checkpoints.want([shard]);
        } else if pressed && let Some(replica) = self.replicas.touch(shard) {
            replica.release(true, None);
        }
    }

    /// Asks for a checkpoint of every shard that has anything to write, which makes the start after a clean stop short.
    pub fn checkpoint_all(&mut self) {
        self.checkpoints.want(self.replicas.ids());
    }

    /// Time has passed.
    pub fn handle_tick(&mut self, now: Now) {
        let changes = self.detector.look(now.mono);
        self.notice(now, &changes);
        self.look_at_starts(now);
        self.probe_all(now);
        if self.steward.next_ask().is_some_and(|at| now.mono >= at) {
            self.look_after_directory(now);
        }
        let Self { detector, replicas, outbox, .. } = self;
        let hears = |node| detector.hears(now.mono, node);
        self.snapshots.tick(now.mono, &hears, replicas, outbox);
        let may_lead = self.is_writable(now.mono);
        if !self.leadership.leads().is_empty() && !may_lead {
            self.step_down(now);
        }
        for shard in self.elections.poll_due(now.mono) {
            self.stand(now, shard, may_lead);
        }
        self.replicas.wake(self.schedule.take_looks(now.mono));
        for shard in self.schedule.take_retries(now.mono) {
            self.repeat(now, shard);
        }
        for shard in self.schedule.take_flushes(now.mono) {
            let hears = |node| self.detector.hears(now.mono, node);
            if let Some(replica) = self.replicas.touch(shard) {
                replica.flush_watermark(&hears);
            }
        }
    }

    /// When [`Host::handle_tick`] is next needed.
    pub fn next_tick(&self) -> Mono {
        if self.is_cut_short() {
            return Mono(0);
        }
        let stuck_at = self.writes.stuck_at().filter(|_| !self.leadership.leads().is_empty());
        let others = [
            self.starts.next_tick(),
            self.elections.next_tick(),
            self.schedule.next_tick(),
            self.snapshots.next_tick(),
            self.steward.next_ask(),
            stuck_at,
        ];
        others.into_iter().flatten().fold(self.detector.next_tick(), Mono::min)
    }

    /// From now on changes in this block are reported ([`crate::Turn::news`]). The gateway asks for the state before that like any client.
    pub fn subscribe(&mut self, block: Block) {
        self.subscription.add(block, &self.replicas);
    }

    /// Changes in this block are no longer reported.
    pub fn unsubscribe(&mut self, block: Block) {
        self.subscription.remove(block);
    }
}

/// The state that a shard with an empty log starts with.
fn genesis(founding: &Founding, rules: &RuleBook, info: &ShardInfo) -> Genesis {
    Genesis { seed: founding.seed, rules: rules.clone(), buckets: (info.first, info.last) }
}

#[cfg(test)]
mod tests;
