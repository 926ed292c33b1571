//! The placement planner: decides which replicas and leaders should move, in which order, and why.
//!
//! It is a pure function of what is known about nodes and shards. The controller, a dry run and the simulator call the
//! same one, so what a dry run shows is what will happen.
//!
//! 1. Replicas leave lost nodes, then drained ones.
//! 2. A shard with a home ([`crate::homes`]) gets a replica there, and others nearby if that makes its decisions much faster.
//! 3. Voters are spread over regions: at once for shards that must survive the loss of a region, otherwise whenever nodes are evened out.
//! 4. Nodes with more than their share give replicas to nodes with less. This never crowds a region.
//! 5. Leaders leave nodes that may not lead, move nearer to their shard's home, and are then evened out.
//!
//! No move puts two replicas of a shard on one node.
//!
//! A shard's weight is its number of owned fields plus 10,000, since an empty shard has a cost too. Its leader also bears its command rate.
//! Small imbalances are tolerated unless an operator asks for a rebalance, so that nothing oscillates.

use crate::directory::{Duty, Move, Reason};
use crate::homes::{Homes, MIN_GAIN_US};
use crate::map::ShardId;
use paxos::{NodeId, QuorumSystem};
use primitives::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An empty shard costs about as much as this many fields.
const EMPTY_SHARD_WEIGHT: u64 = 10_000;
/// This many commands a second cost a leader about as much as another empty shard. A rate below it is ignored, so that a few players move
/// nothing.
const COMMANDS_PER_SHARD_WEIGHT: u64 = 100;
/// Without an operator's order, nodes are evened out only if they differ by more than this many average shards, and by
/// more than a tenth of what a node has on average.
const TOLERATED_SHARDS: u64 = 2;

/// A node, as the planner sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// The node.
    pub node: NodeId,
    /// Its region.
    pub region: String,
    /// What may be on it.
    pub duty: Duty,
    /// Whether it is up now: only then does anything move to it.
    pub up: bool,
    /// Whether it was recently unreachable and may flap. It then leads only shards that no other node can.
    pub back: bool,
    /// Whether it has been silent for so long that its replicas are to be replaced.
    pub lost: bool,
    /// Whether an operator has paused the job that empties it.
    pub paused: bool,
}

/// A shard, as its leader reports it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardView {
    /// The shard.
    pub shard: ShardId,
    /// How often its members have changed.
    pub configuration: u64,
    /// The node that leads it.
    pub leader: NodeId,
    /// Its voters.
    pub voters: Vec<NodeId>,
    /// Its quorum system; `None` for majorities.
    pub quorum: Option<Box<QuorumSystem>>,
    /// Its standbys.
    pub standbys: Vec<NodeId>,
    /// How many of its fields have an owner.
    pub fields: u64,
    /// How many commands it has taken since its leader began to count.
    pub commands: u64,
    /// The version of the rules that are in force there.
    pub rules: u32,
    /// Its first and its last bucket.
    pub buckets: (Bucket, Bucket),
    /// Whether it is frozen for a merge into its left neighbour.
    pub frozen: bool,
    /// The shards merged into it that the directory has not yet confirmed to its leader.
    pub ended: Vec<ShardId>,
}

impl ShardView {
    /// The size of the smallest write quorum, including the leader.
    pub fn waits_for(&self) -> usize {
        self.quorum.as_ref().map_or(self.voters.len() / 2 + 1, |quorum| quorum.fewest_to_accept())
    }

    /// Its quorum system; `None` if it has no voters.
    pub fn quorum(&self) -> Option<QuorumSystem> {
        self.quorum.as_deref().cloned().or_else(|| QuorumSystem::majority(self.voters.iter().copied()).ok())
    }
}

/// A leadership that should go to another voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// The shard.
    pub shard: ShardId,
    /// The node that leads it.
    pub from: NodeId,
    /// The voter that should lead it.
    pub to: NodeId,
}

/// What a plan does to one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Effect {
    /// How many replicas the node has before and after.
    pub replicas: (u32, u32),
    /// How many shards the node leads before and after.
    pub leads: (u32, u32),
    /// What may be on the node.
    pub duty: Duty,
}

/// The moves and handovers, in order, and their effects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The replicas that should move.
    pub moves: Vec<Move>,
    /// The leaderships that should be handed over.
    pub handovers: Vec<Handover>,
    /// The effects by node, if everything is carried out.
    pub effects: BTreeMap<NodeId, Effect>,
    /// Whether automatic balancing is suspended, because an operator has placed something manually.
    pub on_hold: bool,
}

/// Limits on a plan.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The most replicas that the plan moves.
    pub moves: usize,
    /// The most leaderships that it hands over.
    pub handovers: usize,
    /// Which differences between nodes are evened out.
    pub evens: Evens,
}

/// Which differences between nodes a plan evens out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evens {
    /// None: only necessary moves are planned.
    Nothing,
    /// Those that are worth a move.
    Large,
    /// All, because an operator asks for it.
    Everything,
}

impl Limits {
    /// Everything that there is to do, however little it changes.
    pub const NONE: Self = Self { moves: usize::MAX, handovers: usize::MAX, evens: Evens::Everything };
}

impl Evens {
    /// Whether to balance nodes whose loads differ by `spread` and average `average`, given the weight of an average `shard`.
    fn should_balance(self, spread: u64, average: u64, shard: u64) -> bool {
        match self {
            Self::Nothing => false,
            Self::Large => spread > (TOLERATED_SHARDS * shard).max(average / 10),
            Self::Everything => true,
        }
    }
}

/// A node's state during planning.
#[derive(Debug)]
struct NodeState {
    region: usize,
    may_hold: bool,
    may_lead: bool,
    evacuation: Option<Reason>,
    /// The weight of its replicas, and of the shards that it leads.
    replica_load: u64,
    leader_load: u64,
    effect: Effect,
}

/// A shard's state during planning. Nodes are indices into the planner's `states`.
#[derive(Debug)]
struct ShardState<'a> {
    view: &'a ShardView,
    weight: u64,
    /// Its weight for its leader.
    leader_weight: u64,
    voters: Vec<usize>,
    leader: usize,
    /// Whether a move of the shard is under way.
    busy: bool,
    /// Whether the plan moves it.
    moves: bool,
    /// The regions where its leader should be, the best first.
    homes: Vec<usize>,
    /// Whether it should survive the loss of a region.
    must_spread: bool,
}

/// Makes a plan. `under_way` are moves that have begun: they are taken as done, and their shards are left alone.
pub fn plan(
    nodes: &[NodeView],
    shards: &[ShardView],
    under_way: &BTreeMap<ShardId, Move>,
    homes: &Homes,
    limits: Limits,
) -> Plan {
    let mut planner = Planner::new(nodes, shards, under_way, homes);
    planner.evacuate(limits.moves);
    planner.place_at_home(limits.moves);
    planner.cluster_near_home(limits.moves);
    planner.spread(limits);
    planner.balance_replicas(limits);
    planner.hand_over(limits);
    let effects = nodes.iter().zip(&planner.states).map(|(node, state)| (node.node, state.effect)).collect();
    Plan { moves: planner.moves, handovers: planner.handovers, effects, on_hold: false }
}

struct Planner<'a> {
    nodes: &'a [NodeView],
    states: Vec<NodeState>,
    /// The round-trip time between each pair of regions, in microseconds.
    rtt: Vec<Vec<u64>>,
    rows: Vec<ShardState<'a>>,
    /// The nodes that may receive replicas, by region and load.
    eligible: Vec<BTreeSet<(u64, usize)>>,
    moves: Vec<Move>,
    handovers: Vec<Handover>,
}

impl<'a> Planner<'a> {
    fn new(nodes: &'a [NodeView], shards: &'a [ShardView], under_way: &BTreeMap<ShardId, Move>, homes: &Homes) -> Self {
        let regions: BTreeSet<&str> = nodes.iter().map(|node| node.region.as_str()).collect();
        let find = |name: &str| regions.iter().position(|region| *region == name);
        let region_of = |node: &NodeView| find(&node.region).unwrap_or(0);
        let rtt = regions.iter().map(|a| regions.iter().map(|b| homes.distances.between(a, b)).collect()).collect();
        let state = |node: &NodeView| NodeState {
            region: region_of(node),
            may_hold: node.up && node.duty != Duty::Nothing,
            may_lead: node.up && node.duty == Duty::Full,
            evacuation: match node.duty {
                _ if node.paused => None,
                Duty::Nothing => Some(Reason::Drained),
                Duty::Full | Duty::Follow => node.lost.then_some(Reason::Lost),
            },
            replica_load: 0,
            leader_load: 0,
            effect: Effect { duty: node.duty, ..Effect::default() },
        };
        let index: BTreeMap<NodeId, usize> = nodes.iter().enumerate().map(|(at, node)| (node.node, at)).collect();
        let row = |view: &'a ShardView| {
            let moved = under_way.get(&view.shard);
            let now = |node: &NodeId| moved.filter(|moved| moved.from == *node).map_or(*node, |moved| moved.to);
            let mut voters: Vec<usize> = view.voters.iter().filter_map(|node| index.get(&now(node)).copied()).collect();
            voters.sort_unstable();
            voters.dedup();
            let leader = *index.get(&view.leader)?;
            let (own, must_spread) = (homes.of.get(&view.shard), homes.spread.contains(&view.shard));
            let busy = homes.busy.get(&view.shard).copied().unwrap_or(0);
            let homes = own.into_iter().flatten().filter_map(|region| find(region)).collect();
            let weight = EMPTY_SHARD_WEIGHT + view.fields;
            Some(ShardState {
                view,
                weight,
                leader_weight: weight
                    + busy.saturating_sub(COMMANDS_PER_SHARD_WEIGHT) * EMPTY_SHARD_WEIGHT / COMMANDS_PER_SHARD_WEIGHT,
                voters,
                leader,
                busy: moved.is_some(),
                moves: false,
                homes,
                must_spread,
            })
        };
        let mut planner = Self {
            nodes,
            states: nodes.iter().map(state).collect(),
            rtt,
            rows: shards.iter().filter_map(row).collect(),
            eligible: vec![BTreeSet::new(); regions.len()],
            moves: Vec::new(),
            handovers: Vec::new(),
        };
        for row in &planner.rows {
            for &at in &row.voters {
                planner.states[at].replica_load += row.weight;
                planner.states[at].effect.replicas.1 += 1;
            }
            for node in &row.view.voters {
                if let Some(&at) = index.get(node) {
                    planner.states[at].effect.replicas.0 += 1;
                }
            }
            let leader = &mut planner.states[row.leader];
            leader.leader_load += row.leader_weight;
            leader.effect.leads.0 += 1;
            leader.effect.leads.1 += 1;
        }
        for (at, state) in
            planner.states.iter().enumerate().filter(|(_, state)| state.may_hold && state.evacuation.is_none())
        {
            planner.eligible[state.region].insert((state.replica_load, at));
        }
        planner
    }

    fn average(&self, weight: impl Fn(&ShardState<'_>) -> u64) -> u64 {
        self.rows.iter().map(weight).sum::<u64>() / (self.rows.len() as u64).max(1)
    }

    /// How many voters of `row` other than `except` are in `region`.
    fn voters_in(&self, row: &ShardState<'_>, region: usize, except: usize) -> usize {
        row.voters.iter().filter(|&&at| at != except && self.states[at].region == region).count()
    }

    /// The best node for the replica of `row` that leaves `from`: in the region with the fewest of the shard's other voters, and with the
    /// least load.
    fn target(&self, row: &ShardState<'_>, from: usize) -> Option<usize> {
        let lightest = |(region, eligible): (usize, &BTreeSet<(u64, usize)>)| {
            let (replica_load, at) = eligible.iter().find(|(_, at)| !row.voters.contains(at))?;
            Some((self.voters_in(row, region, from), *replica_load, *at))
        };
        self.eligible.iter().enumerate().filter_map(lightest).min().map(|(.., at)| at)
    }

    fn relocate(&mut self, row: usize, from: usize, to: usize, reason: Reason) {
        let (weight, shard) = (self.rows[row].weight, self.rows[row].view.shard);
        for (at, arrives) in [(from, false), (to, true)] {
            let state = &mut self.states[at];
            let listed = self.eligible[state.region].remove(&(state.replica_load, at));
            state.replica_load = if arrives { state.replica_load + weight } else { state.replica_load - weight };
            let replicas = &mut state.effect.replicas.1;
            *replicas = if arrives { *replicas + 1 } else { *replicas - 1 };
            if listed {
                self.eligible[state.region].insert((state.replica_load, at));
            }
        }
        let row = &mut self.rows[row];
        row.voters.retain(|&at| at != from);
        row.voters.push(to);
        row.moves = true;
        self.moves.push(Move { shard, from: self.nodes[from].node, to: self.nodes[to].node, reason });
    }

    /// Moves replicas off lost nodes, then off drained ones.
    fn evacuate(&mut self, most: usize) {
        for reason in [Reason::Lost, Reason::Drained] {
            if !self.states.iter().any(|state| state.evacuation == Some(reason)) {
                continue;
            }
            for row in 0..self.rows.len() {
                if self.moves.len() >= most {
                    return;
                }
                if self.rows[row].busy || self.rows[row].moves {
                    continue;
                }
                let from =
                    self.rows[row].voters.iter().copied().filter(|&at| self.states[at].evacuation == Some(reason));
                if let Some(from) = from.min()
                    && let Some(to) = self.target(&self.rows[row], from)
                {
                    self.relocate(row, from, to, reason);
                }
            }
        }
    }

    /// Ranks `at` as a leader location for `row`: the home and failover regions in order, then others by round-trip time. 0 if the shard
    /// has no home.
    fn distance_from_home(&self, row: &ShardState<'_>, at: usize) -> u64 {
        let Some(home) = row.homes.first() else { return 0 };
        let region = self.states[at].region;
        let nth = row.homes.iter().position(|home| *home == region);
        nth.map_or_else(|| row.homes.len() as u64 + self.rtt[*home][region], |nth| nth as u64)
    }

    /// Whether `row` should be led from `to` rather than `from`. Unless the policy names the region, the gain must be large, because
    /// measurements fluctuate.
    fn is_nearer(&self, row: &ShardState<'_>, to: usize, from: usize) -> bool {
        let (then, now) = (self.distance_from_home(row, to), self.distance_from_home(row, from));
        let is_named = then < row.homes.len() as u64;
        then < now && (is_named || now >= then + MIN_GAIN_US.max(now / 5))
    }

    /// Replaces each shard's furthest replica by one nearer to its home, if that makes writes much faster.
    fn cluster_near_home(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard.homes.first().copied().filter(|_| !shard.busy && !shard.moves) else { continue };
            let distance = |at: usize| self.rtt[home][self.states[at].region];
            let decides = |mut ways: Vec<u64>| {
                ways.sort_unstable();
                ways.get(shard.view.waits_for() - 1).copied().unwrap_or(0)
            };
            let is_new = |region: &usize| self.voters_in(shard, *region, usize::MAX) == 0;
            let near = (0..self.eligible.len()).filter(is_new).filter_map(|region| {
                let (_, at) = self.eligible[region].first()?;
                Some((self.rtt[home][region], *at))
            });
            let from = shard.voters.iter().copied().max_by_key(|at| (distance(*at), *at));
            let (Some((_, to)), Some(from)) = (near.min(), from) else { continue };
            let now = decides(shard.voters.iter().map(|at| distance(*at)).collect());
            let then = decides(shard.voters.iter().map(|at| distance(if *at == from { to } else { *at })).collect());
            if now >= then + MIN_GAIN_US.max(now / 5) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Moves replicas out of regions whose loss would cost a shard its quorum.
    fn spread(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= limits.moves {
                return;
            }
            let shard = &self.rows[row];
            let is_due = shard.must_spread || limits.evens != Evens::Nothing;
            if !is_due || shard.busy || shard.moves {
                continue;
            }
            let voters_in = |at: &usize| self.voters_in(shard, self.states[*at].region, usize::MAX);
            let from = shard.voters.iter().copied().filter(|at| 2 * voters_in(at) >= shard.voters.len());
            let from = from.max_by_key(|at| (voters_in(at), *at != shard.leader, self.states[*at].replica_load, *at));
            if let Some((from, to)) = from.and_then(|from| Some((from, self.target(shard, from)?)))
                && self.voters_in(shard, self.states[to].region, from) + 1 < voters_in(&from)
            {
                self.relocate(row, from, to, Reason::Crowded);
            }
        }
    }

    /// Moves a shard's furthest replica to its home region, if none is there.
    fn place_at_home(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard
                .homes
                .first()
                .copied()
                .filter(|home| !shard.busy && !shard.moves && self.voters_in(shard, *home, usize::MAX) == 0)
            else {
                continue;
            };
            // Prefer a standby, which already has the data.
            let is_standby = |at: &usize| shard.view.standbys.contains(&self.nodes[*at].node);
            let eligible = || self.eligible[home].iter().map(|(_, at)| *at);
            let to = eligible().find(is_standby).or_else(|| eligible().next());
            let from = shard.voters.iter().copied().max_by_key(|at| (self.distance_from_home(shard, *at), *at));
            if let (Some(from), Some(to)) = (from, to) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Moves replicas from the nodes that have the most to those that have the least.
    fn balance_replicas(&mut self, limits: Limits) {
        let eligible: Vec<usize> = self.eligible.iter().flatten().map(|(_, at)| *at).collect();
        let replica_load = |planner: &Self, at: &usize| planner.states[*at].replica_load;
        let (Some(most), Some(least)) = (
            eligible.iter().map(|at| replica_load(self, at)).max(),
            eligible.iter().map(|at| replica_load(self, at)).min(),
        ) else {
            return;
        };
        let average = eligible.iter().map(|at| replica_load(self, at)).sum::<u64>() / eligible.len() as u64;
        if !limits.evens.should_balance(most - least, average, self.average(|row| row.weight)) {
            return;
        }
        // A shard's second replica moves only where that is needed: it has to wait for the first.
        for again in [false, true] {
            let mut rows_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
            for (nth, row) in self.rows.iter().enumerate().filter(|(_, row)| !row.busy && (again || !row.moves)) {
                for &at in &row.voters {
                    rows_of.entry(at).or_default().push(nth);
                }
            }
            // Replicas that lead move last, because they need a handover first.
            for (at, rows) in &mut rows_of {
                rows.sort_by_key(|&nth| self.rows[nth].leader != *at);
            }
            // The nodes that may still give up a replica, by load.
            let mut donors: BTreeSet<(u64, usize)> = eligible.iter().map(|at| (replica_load(self, at), *at)).collect();
            while self.moves.len() < limits.moves
                && let Some((_, from)) = donors.pop_last()
            {
                if let Some((row, to)) = self.next_balancing_move(from, rows_of.entry(from).or_default(), again) {
                    let before = self.states[to].replica_load;
                    self.relocate(row, from, to, Reason::Uneven);
                    donors.insert((self.states[from].replica_load, from));
                    if donors.remove(&(before, to)) {
                        donors.insert((self.states[to].replica_load, to));
                    }
                }
            }
        }
    }

    /// A replica that `from` should give up, and the node that should get it: the least loaded, provided the move narrows the gap. Replicas
    /// without a target are not tried again.
    fn next_balancing_move(&self, from: usize, rows: &mut Vec<usize>, again: bool) -> Option<(usize, usize)> {
        while let Some(row) = rows.pop() {
            let shard = &self.rows[row];
            // It may have moved since the list was made.
            if !shard.voters.contains(&from) || (shard.moves && !again) {
                continue;
            }
            let Some(to) = self.target(shard, from) else { continue };
            let (here, there) = (&self.states[from], &self.states[to]);
            let crowded = self.voters_in(shard, there.region, from) > self.voters_in(shard, here.region, from);
            // Use round-trip times, as `cluster_near_home` does, or each pass would undo the other.
            let leaves_home =
                shard.homes.first().is_some_and(|home| self.rtt[*home][there.region] > self.rtt[*home][here.region]);
            if !crowded && !leaves_home && there.replica_load + shard.weight < here.replica_load {
                return Some((row, to));
            }
        }
        None
    }

    /// Hands leaderships over, away from the nodes that may not lead, and then from those that lead the most.
    fn hand_over(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.handovers.len() >= limits.handovers {
                return;
            }
            let shard = &self.rows[row];
            let leader = shard.leader;
            let Some(to) = self.successor(row, true).or_else(|| self.successor(row, false)) else { continue };
            let stays = (self.states[leader].may_lead || self.nodes[leader].paused) && shard.voters.contains(&leader);
            if !stays || !self.nodes[to].back && self.is_nearer(shard, to, leader) {
                self.transfer(row, to);
            }
        }
        let leaders: Vec<usize> = (0..self.states.len()).filter(|&at| self.states[at].may_lead).collect();
        let leader_load = |planner: &Self, at: &usize| planner.states[*at].leader_load;
        let (Some(most), Some(least)) = (
            leaders.iter().map(|at| leader_load(self, at)).max(),
            leaders.iter().map(|at| leader_load(self, at)).min(),
        ) else {
            return;
        };
        let average = leaders.iter().map(|at| leader_load(self, at)).sum::<u64>() / leaders.len() as u64;
        if !limits.evens.should_balance(most - least, average, self.average(|row| row.leader_weight)) {
            return;
        }
        let mut rows_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (nth, row) in self.rows.iter().enumerate().filter(|(_, row)| !row.busy) {
            rows_of.entry(row.leader).or_default().push(nth);
        }
        let mut donors: BTreeSet<(u64, usize)> = leaders.iter().map(|at| (leader_load(self, at), *at)).collect();
        while self.handovers.len() < limits.handovers
            && let Some((_, from)) = donors.pop_last()
        {
            let rows = rows_of.entry(from).or_default();
            let least = donors.first().map_or(0, |(leader_load, _)| *leader_load);
            let Some((nth, to)) = self.next_handover(from, rows, least) else { continue };
            let before = self.states[to].leader_load;
            self.transfer(rows.swap_remove(nth), to);
            donors.insert((self.states[from].leader_load, from));
            if donors.remove(&(before, to)) {
                donors.insert((self.states[to].leader_load, to));
            }
        }
    }

    /// The shard among `rows` that `from` should hand over, and the least loaded node that can take it. No node has less load than `least`,
    /// so the search stops there: a node may lead tens of thousands of shards.
    fn next_handover(&self, from: usize, rows: &[usize], least: u64) -> Option<(usize, usize)> {
        let mut best: Option<(u64, usize, usize)> = None;
        for (nth, &row) in rows.iter().enumerate() {
            let shard = &self.rows[row];
            let near = |to: &usize| self.distance_from_home(shard, *to) <= self.distance_from_home(shard, from);
            let Some(to) = self.successor(row, false).filter(near) else { continue };
            let leader_load = self.states[to].leader_load;
            // Skip a shard that is heavier than the gap between the nodes.
            if leader_load + shard.leader_weight < self.states[from].leader_load
                && best.is_none_or(|(lightest, ..)| leader_load < lightest)
            {
                best = Some((leader_load, nth, to));
                if leader_load <= least {
                    break;
                }
            }
        }
        best.map(|(_, nth, to)| (nth, to))
    }

    /// The best successor of `row`'s leader: nearest to home, then least loaded. If the leader must go `now`, a replica that is still
    /// moving does not count.
    fn successor(&self, row: usize, now: bool) -> Option<usize> {
        let row = &self.rows[row];
        let votes = |at: &&usize| !now || row.view.voters.contains(&self.nodes[**at].node);
        let others = row.voters.iter().filter(|&&at| at != row.leader && self.states[at].may_lead).filter(votes);
        others.copied().min_by_key(|&at| (self.distance_from_home(row, at), self.states[at].leader_load, at))
    }

    fn transfer(&mut self, row: usize, to: usize) {
        let (weight, shard, from) = (self.rows[row].leader_weight, self.rows[row].view.shard, self.rows[row].leader);
        self.states[from].leader_load -= weight;
        self.states[from].effect.leads.1 -= 1;
        self.states[to].leader_load += weight;
        self.states[to].effect.leads.1 += 1;
        self.rows[row].leader = to;
        self.handovers.push(Handover { shard, from: self.nodes[from].node, to: self.nodes[to].node });
    }
}

#[cfg(test)]
mod tests;
