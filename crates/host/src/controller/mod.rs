//! The controller looks after the directory: it asks all nodes what they lead, carries on the jobs and moves that the directory lists, and
//! plans new ones.
//!
//! It runs on the node that leads the shard with the directory. Whatever matters is in the directory, and how far a move has come is seen
//! from the shard's members. So the next controller goes on where this one stopped, and a step that is ordered twice has no further effect.
//!
//! * A step is taken as soon as all nodes have answered, and at the latest when they are asked again: what it rests on is fresh.
//! * Most moves are on their way for less time than their steps would wait for heartbeats. So as long as one step leads to the next, the
//!   nodes are asked again at once, if they have few shards to report.
//! * A node that is up but was silent a moment ago gets nothing for a while: what comes and goes must not set the cluster in motion.
//! * A replica moves in three steps: the new node becomes a standby, catches up, and takes the old one's vote. If the old one leads, another
//!   voter takes over first, so that no claim has to wait for an election.
//! * A shard's leader follows its players, unless the policy or an operator says where it should be. It stays for a while before it moves
//!   again, and few move at a time.
//! * A shard that people look at from another region gets a standby there.
//! * What the policy says of replicas, quorums and regions is kept, one step at a time.
//! * What an operator has paused stays as it is. What an operator has placed by hand stays there until somebody asks for a rebalance.
//!
//! Invariant: the controller only asks. The leader of a shard refuses what would leave it without a quorum, or was planned for another
//! configuration.
//!
//! | module | content |
//! |---|---|
//! | `status_report` | a node's answer to a status poll |
//! | `cluster_view` | the cluster as of the last poll, and the moves and jobs that follow from it |
//! | `locality` | where the players are: homes, standbys, voters and quorums by region |
//! | `split_merge` | the steps of splits and merges |
//! | `compliance` | which shards meet the policy |
//! | `record` | the world's id, the nodes' keys and the policy in the directory |
//! | `requests` | operators' requests |

mod cluster_view;
mod compliance;
mod locality;
mod record;
mod requests;
mod split_merge;
mod status_report;

pub(crate) use requests::Reply;
pub(crate) use status_report::status_report;

use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use crate::replicas::Replicas;
use crate::routing::RoutingTable;
use cluster_view::{ClusterView, change};
use locality::Locality;
use paxos::NodeId;
use placement::directory::Duty;
use placement::planner::{NodeView, ShardView};
use placement::{ClusterPolicy, ShardId};
use primitives::FeatureLevel;
use primitives::Millis;
use shard::state::State;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{ShardChange, Surveyed};
use wire::{Directory, Order, Roster, Unmet};

/// A node's report counts for this long.
const REPORT_TTL: Micros = Micros::from_ms(2_500);
/// How often the nodes are asked while nothing is under way.
const IDLE_POLL_INTERVAL: Micros = Micros::from_secs(1);
/// The time between two questions while one step leads to the next.
const MIN_POLL_GAP: Micros = Micros::from_ms(50);
/// Nodes are evened out only after the same ones have been up for this long.
const STABLE_PERIOD: Micros = Micros::from_secs(10);
/// The time between two plans. (Nodes are asked that often while nothing is under way, and take longer to answer some times
/// than others.)
const PLAN_INTERVAL: Micros = Micros(IDLE_POLL_INTERVAL.0 - 100_000);
/// The time after a plan that found nothing to do: in a large cluster a plan takes long enough to hold up claims.
const IDLE_PLAN_INTERVAL: Micros = Micros::from_secs(10);
/// With no more shards than this, the next step does not wait for the next heartbeat, nor the next move for the next regular plan.
const FEW: usize = 1_024;
/// A move to a node that is silent for this long, is given up.
const MOVE_TARGET_TIMEOUT: Micros = Micros::from_secs(30);

/// The state of the directory's shard, if this node leads that shard and so runs the controller.
pub(crate) fn led_directory<'a>(routing: &RoutingTable, replicas: &'a Replicas) -> Option<&'a State> {
    let replica = replicas.get(routing.directory_shard()).filter(|replica| replica.is_serving())?;
    Some(replica.state()).filter(|state| state.level() >= FeatureLevel::LEVELLED)
}

/// What the controller wants done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Propose this to the directory.
    Order(Order),
    /// Ask the shard's leader for this change.
    Change { leader: NodeId, shard: ShardId, configuration: u64, change: ShardChange },
    /// Tell this node who belongs to the cluster.
    SendRoster(NodeId, Box<Roster>),
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Controller {
    me: NodeId,
    /// The numbers of shards and voters at founding.
    founded: (u32, usize),
    policy: ClusterPolicy,
    /// When the shards were last judged, and those that did not meet the policy.
    unmet: (Mono, Unmet),
    /// What each node has reported, except for the shards that it leads, and when.
    reports: BTreeMap<NodeId, (Mono, Surveyed)>,
    /// Each shard as its leader last reported it, and when. While it changes its leader, no node may report it for a moment.
    shards: BTreeMap<ShardId, (Mono, ShardView)>,
    players: Locality,
    /// The log time of the latest home for which there was a plan.
    homes_at: Millis,
    /// Since when each silent node has been silent.
    silent: BTreeMap<NodeId, Mono>,
    up: BTreeSet<NodeId>,
    /// When the nodes came up that were silent a moment ago.
    back: BTreeMap<NodeId, Mono>,
    /// Since when the same nodes have been up.
    calm_since: Mono,
    planned_at: Mono,
    asked_at: Mono,
    /// Since when it has asked the nodes.
    since: Option<Mono>,
    /// The nodes whose answers the next step waits for.
    awaited: BTreeSet<NodeId>,
    /// The last step, and since when it has been the same: then something takes its time.
    last: (Vec<Action>, Mono),
    /// How many orders of the last step the directory has yet to take.
    orders: usize,
    /// When to ask the nodes again, if that need not wait for a heartbeat.
    again_at: Option<Mono>,
    /// Until then nobody looks for something to move, unless something is under way.
    rests_until: Mono,
}

impl Controller {
    /// A controller on node `me` that has heard of no node yet. `founded` has the numbers of shards and voters at founding.
    pub fn new(me: NodeId, founded: (u32, usize)) -> Self {
        Self {
            me,
            founded,
            policy: ClusterPolicy::default(),
            unmet: (Mono(0), Unmet::default()),
            players: Locality::default(),
            homes_at: Millis(0),
            reports: BTreeMap::new(),
            shards: BTreeMap::new(),
            silent: BTreeMap::new(),
            up: BTreeSet::new(),
            back: BTreeMap::new(),
            calm_since: Mono(0),
            planned_at: Mono(0),
            asked_at: Mono(0),
            since: None,
            awaited: BTreeSet::new(),
            last: (Vec::new(), Mono(0)),
            orders: 0,
            again_at: None,
            rests_until: Mono(0),
        }
    }

    /// Follows `policy` from now on.
    pub fn follow(&mut self, policy: ClusterPolicy) {
        if policy.book != self.policy.book {
            self.players.follow(policy.book.as_ref().map(|book| book.policies(self.founded.0)).unwrap_or_default());
            self.rests_until = Mono(0);
        }
        self.policy = policy;
    }

    /// The shards that did not meet the policy when they were last judged; none if this node is not the controller.
    pub fn unmet(&self) -> &Unmet {
        &self.unmet.1
    }

    /// The shards that do not meet the policy now.
    pub fn judge(&self, now: Mono, directory: &Directory) -> Unmet {
        self.view(now, directory).unmet(self.players.policies(), self.founded.1)
    }

    /// The replicas of a node that is silent for this long are replaced.
    fn replace_after(&self) -> Micros {
        match self.policy.replace_after_s.unwrap_or(ClusterPolicy::REPLACE_AFTER_S) {
            0 => Micros::MAX,
            seconds => Micros::from_secs(seconds),
        }
    }

    /// This node does not look after the directory.
    pub fn deactivate(&mut self) {
        self.again_at = None;
        if !self.reports.is_empty() {
            *self = Self::new(self.me, self.founded);
        }
    }

    /// Whether to ask the nodes again: at each heartbeat while something is under way, and otherwise now and then.
    pub fn is_poll_due(&self, now: Mono, busy: bool) -> bool {
        let is_early = !self.awaited.is_empty() && now < self.asked_at.plus(MIN_POLL_GAP);
        let is_next = self.next_poll().is_some_and(|at| now >= at);
        !is_early && (busy || is_next || now >= self.asked_at.plus(IDLE_POLL_INTERVAL))
    }

    /// When to ask the nodes again without waiting for a heartbeat.
    pub fn next_poll(&self) -> Option<Mono> {
        self.again_at.filter(|_| self.orders == 0 && self.awaited.is_empty())
    }

    /// The directory has taken one of the last orders.
    pub fn note_ordered(&mut self) {
        self.orders = self.orders.saturating_sub(1);
    }

    /// All nodes are asked now, and these are heard. Returns whether some have not answered the last time: then the step that waited for them
    /// is due.
    pub fn begin_poll(&mut self, now: Mono, heard: impl Iterator<Item = NodeId>) -> bool {
        self.asked_at = now;
        self.again_at = None;
        self.since.get_or_insert(now);
        let silent = !self.awaited.is_empty();
        self.awaited = heard.chain([self.me]).collect();
        silent
    }

    /// `node` has answered a survey. Returns whether it was the last one to do so.
    pub fn handle_report(&mut self, now: Mono, node: NodeId, mut report: Surveyed) -> bool {
        for view in std::mem::take(&mut report.leads) {
            self.players.count(now, &view);
            let known = self.shards.get(&view.shard);
            if known.is_none_or(|(_, known)| view.configuration >= known.configuration) {
                // Their last leaders may have reported them a moment ago.
                view.ended.iter().for_each(|half| _ = self.shards.remove(half));
                self.shards.insert(view.shard, (now, view));
            }
        }
        self.players.hear(node, &mut report);
        self.reports.insert(node, (now, report));
        self.awaited.remove(&node) && self.awaited.is_empty()
    }

    /// Takes the next steps, and completes the cluster record. `state` is that of the directory's shard.
    pub fn reconcile(&mut self, now: Mono, cluster: &Cluster, state: &State) -> Vec<Action> {
        self.follow(record::policy_in_force(now, cluster, state));
        let mut acts = self.step(now, state.directory());
        acts.extend(record::missing_orders(now, cluster, state).into_iter().map(Action::Order));
        acts
    }

    fn step(&mut self, now: Mono, directory: &Directory) -> Vec<Action> {
        let acts = self.next_acts(now, directory);
        self.orders = acts.iter().filter(|act| matches!(act, Action::Order(_))).count();
        if acts != self.last.0 {
            self.last = (acts.clone(), now);
        }
        let pause = MIN_POLL_GAP.max(now.since(self.last.1) / 2);
        self.again_at = (!acts.is_empty() && self.shards.len() <= FEW).then(|| now.plus(pause));
        acts
    }

    fn next_acts(&mut self, now: Mono, directory: &Directory) -> Vec<Action> {
        self.look(now, directory);
        let mut acts = self.tell(directory);
        let is_gone = |node| self.silent.get(&node).is_some_and(|since| now.since(*since) > MOVE_TARGET_TIMEOUT);
        let (cluster, next) = self.view(now, directory).carry_on(is_gone);
        acts.extend(next);
        acts.extend(cluster.reshape());
        let calm = now.since(self.calm_since) > STABLE_PERIOD;
        if now < self.planned_at.plus(PLAN_INTERVAL) {
            if cluster.moves.len() < directory.moves().len() && cluster.shards.len() <= FEW {
                acts.extend(cluster.begin_moves(calm));
            }
            return acts;
        }
        acts.extend(cluster.replace_lost());
        acts.extend(cluster.let_standbys_go());
        acts.extend(cluster.end_jobs(|node| self.reports.get(&node).map_or(0, |(_, report)| report.replicas)));
        let homes = self.players.choose_homes(now, &cluster);
        acts.extend((!homes.is_empty()).then(|| Action::Order(Order::Homes(homes.clone()))));
        acts.extend(self.players.add_readers(&cluster));
        acts.extend(self.players.fit_voters(&cluster));
        let is_down = |node| self.silent.get(&node).is_some_and(|since| now.since(*since) > REPORT_TTL);
        let (fits, fitting) = self.players.fit_quorums(&cluster, (calm, self.policy.book.is_some()), is_down);
        acts.extend(fits);
        let is_due = cluster.shards.len() <= FEW || now >= self.unmet.0.plus(IDLE_PLAN_INTERVAL);
        let unmet = is_due.then(|| cluster.unmet(self.players.policies(), self.founded.1));
        let homes_at = directory.homes().values().map(|home| home.since).max().unwrap_or_default();
        if directory.is_busy() || now >= self.rests_until || homes_at > self.homes_at {
            let begun = cluster.begin_moves(calm);
            self.homes_at = homes_at;
            // (What changes once it is calm need not wait for longer.)
            let rest = if calm { now.plus(IDLE_PLAN_INTERVAL) } else { self.calm_since.plus(STABLE_PERIOD) };
            self.rests_until = if begun.is_empty() { rest } else { now };
            acts.extend(begun);
        }
        self.planned_at = now;
        if let Some(unmet) = unmet {
            self.unmet = (now, unmet);
        }
        self.players.fade(now, &homes);
        self.players.looked(fitting);
        acts
    }

    /// Notices which nodes are up.
    fn look(&mut self, now: Mono, directory: &Directory) {
        self.reports.retain(|_, (at, _)| now.since(*at) <= REPORT_TTL);
        self.shards.retain(|_, (at, _)| now.since(*at) <= REPORT_TTL);
        let up: BTreeSet<NodeId> = self.reports.keys().copied().filter(|node| !directory.was_removed(*node)).collect();
        self.silent.retain(|node, _| !up.contains(node) && directory.nodes().contains_key(node));
        for &node in directory.nodes().keys().filter(|node| !up.contains(node)) {
            self.silent.entry(node).or_insert(now);
        }
        // (At first, nodes come up only because nobody has asked them before.)
        if self.since.is_some_and(|since| now.since(since) > REPORT_TTL) {
            self.back.extend(up.difference(&self.up).map(|node| (*node, now)));
        }
        self.back.retain(|node, at| up.contains(node) && now.since(*at) <= STABLE_PERIOD);
        if up != self.up {
            (self.up, self.calm_since) = (up, now);
        }
    }

    /// Lists the nodes where they say they are, and tells them of each other. This node comes last: once it knows that a node was removed,
    /// it can no longer tell it.
    fn tell(&self, directory: &Directory) -> Vec<Action> {
        let mut acts = Vec::new();
        for (&node, (_, report)) in &self.reports {
            let listed = directory.nodes().get(&node);
            if listed.is_none_or(|listed| listed.location != report.location) && !directory.was_removed(node) {
                acts.push(Action::Order(Order::List(node, report.location.clone())));
            }
        }
        // Before there was a directory, only operators could change the members of a shard.
        let has_changed = directory.is_empty() && self.shards.values().any(|(_, view)| view.configuration > 0);
        let at_least = if has_changed { Millis(1) } else { Millis(0) };
        let placed = self.reports.values().map(|(_, report)| report.by_hand.max(at_least));
        acts.extend(placed.max().filter(|at| *at > directory.by_hand()).map(|at| Action::Order(Order::ByHand(at))));
        let behind = |(&node, (_, report)): (&NodeId, &(Mono, Surveyed))| {
            Some((node, Box::new(directory.roster_after(report.roster)?)))
        };
        let mut behind: Vec<(NodeId, Box<Roster>)> = self.reports.iter().filter_map(behind).collect();
        if behind.len() > 1 {
            behind.retain(|(node, _)| *node != self.me);
        }
        acts.extend(behind.into_iter().map(|(node, roster)| Action::SendRoster(node, roster)));
        acts
    }

    fn view<'a>(&'a self, now: Mono, directory: &'a Directory) -> ClusterView<'a> {
        let node = |(&node, listed): (&NodeId, &placement::directory::Listed)| NodeView {
            node,
            region: listed.location.region.clone(),
            duty: listed.duty,
            up: self.up.contains(&node),
            back: self.back.contains_key(&node),
            lost: self.silent.get(&node).is_some_and(|since| now.since(*since) >= self.replace_after()),
            paused: directory.jobs_under_way().any(|(_, job)| job.paused && job.task.node() == Some(node)),
        };
        // A shard may have let a node in just as that was removed from the cluster.
        let voters = self.shards.values().flat_map(|(_, view)| &view.voters);
        let strays: BTreeSet<NodeId> = voters.copied().filter(|node| directory.was_removed(*node)).collect();
        let stray = |node| NodeView {
            node,
            region: String::new(),
            duty: Duty::Nothing,
            up: false,
            back: false,
            lost: true,
            paused: false,
        };
        let nodes = directory.nodes().iter().map(node).chain(strays.into_iter().map(stray)).collect();
        let whole = split_merge::is_whole(self.shards.values().map(|(_, view)| view.buckets));
        let shards = self.shards.iter().map(|(&shard, (_, view))| (shard, view)).collect();
        let homes = self.players.homes(directory, self.shards.keys().copied());
        let lists_all = self.up.iter().all(|node| directory.nodes().contains_key(node));
        ClusterView {
            directory,
            moves: directory.moves().clone(),
            nodes,
            shards,
            whole,
            lists_all,
            homes,
            loads: OnceCell::new(),
        }
    }
}

#[cfg(test)]
mod tests;
