//! The placement planner: decides which replicas and leaders should move, in which order, and why.
//!
//! It is a pure function of what is known about nodes and shards. The controller, a dry run and the simulator call the
//! same one, so what a dry run shows is what will happen.
//!
//! 1. Replicas leave lost nodes, then drained ones, and then the regions that [residency](crate::residency) excludes.
//! 2. A shard with a home ([`crate::homes`]) gets a replica there, and others nearby if that makes its decisions much faster. One that
//!    should survive only a zone gets all its voters there, and skips the next step.
//! 3. Voters are spread over regions: at once for shards that must survive the loss of a region, otherwise whenever nodes are evened out.
//!    They are then spread over zones, and then over machines.
//! 4. Nodes with more than their share give replicas to nodes with less. This never crowds a region, a zone or a machine, and takes no
//!    replica further from its home. The replicas that must lead, as the only ones at home, are evened out first.
//! 5. Leaders leave nodes that may not lead, and move nearer to their shard's home.
//! 6. Nodes with far more commands than the mean hand shards over, and then the leaders are evened out.
//!
//! No move puts two replicas of a shard on one node, or one into an excluded region. In a large cluster, a replica prefers a node that
//! already shares shards with the other members.
//!
//! A shard's weight is its number of owned fields plus 10,000, since an empty shard has a cost too. Its leader also bears its command rate.
//! Small imbalances are tolerated unless an operator asks for a rebalance, so that nothing oscillates. A pinned shard takes no part
//! in evening out.

mod copysets;
mod leaders;
mod rates;
mod replicas;
mod zones;

use crate::directory::{Duty, Move, Reason};
use crate::homes::Homes;
use crate::map::ShardId;
use crate::partners::Partners;
use crate::residency::Allowed;
use crate::topology::Place;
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
const TOLERANCE_DIVISOR: u64 = 10;

/// A node, as the planner sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeView {
    /// The node.
    pub node: NodeId,
    /// Its region.
    pub region: String,
    /// Its zone; empty if it names none.
    pub zone: String,
    /// Its machine; the same.
    pub machine: String,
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

impl NodeView {
    /// Its failure domains.
    pub fn place(&self) -> Place<'_> {
        Place { region: &self.region, zone: &self.zone, machine: &self.machine }
    }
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

    /// Its voters, and then its standbys.
    pub fn members(&self) -> impl Iterator<Item = NodeId> {
        self.voters.iter().chain(&self.standbys).copied()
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
    /// Whether an operator has paused automatic balancing.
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
    pub evens: Balancing,
}

/// Which differences between nodes a plan evens out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Balancing {
    /// None: only necessary moves are planned.
    Nothing,
    /// Those that are worth a move.
    Large,
    /// All, because an operator asks for it.
    Everything,
}

impl Limits {
    /// Everything that there is to do, however little it changes.
    pub const NONE: Self = Self { moves: usize::MAX, handovers: usize::MAX, evens: Balancing::Everything };
}

impl Balancing {
    /// Whether to balance nodes whose loads differ by `spread` and average `average`, given the weight of an average `shard`.
    fn should_balance(self, spread: u64, average: u64, shard: u64) -> bool {
        match self {
            Self::Nothing => false,
            Self::Large => spread > (TOLERATED_SHARDS * shard).max(average / TOLERANCE_DIVISOR),
            Self::Everything => true,
        }
    }
}

/// A node's state during planning.
#[derive(Debug)]
struct NodeState {
    region: usize,
    /// The first node of its zone, and of its machine.
    zone: NodeId,
    machine: NodeId,
    may_hold: bool,
    may_lead: bool,
    evacuation: Option<Reason>,
    /// The weight of its replicas, and of the shards that it leads.
    replica_load: u64,
    leader_load: u64,
    /// The commands a second of the shards that it leads.
    rate: u64,
    effect: Effect,
}

/// A shard's state during planning. Nodes are indices into the planner's `states`.
#[derive(Debug)]
struct ShardState<'a> {
    view: &'a ShardView,
    weight: u64,
    /// Its weight for its leader.
    leader_weight: u64,
    /// Its commands a second.
    rate: u64,
    is_pinned: bool,
    voters: Vec<usize>,
    leader: usize,
    /// Whether a move of the shard is under way.
    busy: bool,
    /// Whether the plan moves it.
    moves: bool,
    /// The positions of its moves in the plan.
    planned: Vec<usize>,
    /// The regions where its leader should be, the best first.
    homes: Vec<usize>,
    allowed: Allowed<'a>,
    /// Whether it should survive the loss of a region.
    must_spread: bool,
    /// The region for all its voters, if it should survive only a zone.
    gathers_in: Option<usize>,
}

impl ShardState<'_> {
    /// Whether the passes that place voters in several regions may move one now.
    fn may_spread(&self) -> bool {
        !self.busy && !self.moves && self.gathers_in.is_none()
    }

    /// Whether balancing may hand the shard over.
    fn may_change_leader(&self) -> bool {
        !self.busy && !self.is_pinned
    }
}

/// Whether taking `weight` from the load `from` to the load `to` narrows their gap. Shards differ slightly, so merely swapping the two loads
/// may seem to do that.
fn narrows_gap(from: u64, to: u64, weight: u64) -> bool {
    to + weight + weight / 4 < from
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
    planner.enforce_residency(limits.moves);
    planner.gather(limits.moves);
    planner.place_at_home(limits.moves);
    planner.cluster_near_home(limits.moves);
    planner.spread(limits);
    planner.spread_over_zones(limits);
    planner.spread_over_machines(limits.moves);
    planner.balance_home_voters(limits);
    planner.balance_replicas(limits);
    planner.hand_over(limits);
    planner.balance_rates(limits);
    planner.balance_leaders(limits);
    let effects = nodes.iter().zip(&planner.states).map(|(node, state)| (node.node, state.effect)).collect();
    Plan { moves: planner.moves, handovers: planner.handovers, effects, on_hold: false }
}

struct Planner<'a> {
    nodes: &'a [NodeView],
    homes: &'a Homes,
    /// The commands a second of an average node that may lead.
    mean_rate: u64,
    states: Vec<NodeState>,
    /// The round-trip time between each pair of regions, in microseconds.
    rtt: Vec<Vec<u64>>,
    rows: Vec<ShardState<'a>>,
    /// The nodes that may receive replicas, by region and load.
    eligible: Vec<BTreeSet<(u64, usize)>>,
    partners: Partners,
    /// How much more load than the lightest node a partner may have, and still be preferred.
    slack: u64,
    moves: Vec<Move>,
    handovers: Vec<Handover>,
}

impl<'a> Planner<'a> {
    fn new(
        nodes: &'a [NodeView],
        shards: &'a [ShardView],
        under_way: &BTreeMap<ShardId, Move>,
        homes: &'a Homes,
    ) -> Self {
        let regions: BTreeSet<&str> = nodes.iter().map(|node| node.region.as_str()).collect();
        let find = |name: &str| regions.iter().position(|region| *region == name);
        let region_of = |node: &NodeView| find(&node.region).unwrap_or(0);
        let rtt = regions.iter().map(|a| regions.iter().map(|b| homes.distances.between(a, b)).collect()).collect();
        let state = |node: &NodeView| NodeState {
            region: region_of(node),
            zone: nodes.iter().find(|other| node.place().shares_zone(other.place())).unwrap_or(node).node,
            machine: nodes.iter().find(|other| node.place().shares_machine(other.place())).unwrap_or(node).node,
            may_hold: node.up && node.duty != Duty::Nothing,
            may_lead: node.up && node.duty == Duty::Full,
            evacuation: match node.duty {
                _ if node.paused => None,
                Duty::Nothing => Some(Reason::Drained),
                Duty::Full | Duty::Follow => node.lost.then_some(Reason::Lost),
            },
            replica_load: 0,
            leader_load: 0,
            rate: 0,
            effect: Effect { duty: node.duty, ..Effect::default() },
        };
        let states: Vec<NodeState> = nodes.iter().map(state).collect();

        let index: BTreeMap<NodeId, usize> = nodes.iter().enumerate().map(|(at, node)| (node.node, at)).collect();
        let row = |view: &'a ShardView| {
            let moved = under_way.get(&view.shard);
            let now = |node: &NodeId| moved.filter(|moved| moved.from == *node).map_or(*node, |moved| moved.to);
            let mut voters: Vec<usize> = view.voters.iter().filter_map(|node| index.get(&now(node)).copied()).collect();
            voters.sort_unstable();
            voters.dedup();
            let leader = *index.get(&view.leader)?;
            let (own, must_spread) = (homes.of.get(&view.shard), homes.spread.contains(&view.shard));
            let rate = homes.busy.get(&view.shard).copied().unwrap_or(0);
            let is_pinned = homes.pinned.contains(&view.shard);
            let allowed = Allowed(homes.only_in.get(&view.shard));

            // Without a home that has nodes, the voters gather where most of them are.
            let gathers_in = homes.zoned.contains(&view.shard).then(|| {
                let company =
                    |at: usize| voters.iter().filter(|other| states[**other].region == states[at].region).count();
                let most = voters.iter().copied().max_by_key(|at| (company(*at), *at == leader)).unwrap_or(leader);
                own.into_iter().flatten().find_map(|region| find(region)).unwrap_or(states[most].region)
            });
            let mut homes: Vec<usize> = own.into_iter().flatten().filter_map(|region| find(region)).collect();
            homes.extend(gathers_in.filter(|_| homes.is_empty()));

            let weight = EMPTY_SHARD_WEIGHT + view.fields;
            Some(ShardState {
                view,
                weight,
                leader_weight: weight
                    + rate.saturating_sub(COMMANDS_PER_SHARD_WEIGHT) * EMPTY_SHARD_WEIGHT / COMMANDS_PER_SHARD_WEIGHT,
                rate,
                is_pinned,
                voters,
                leader,
                busy: moved.is_some(),
                moves: false,
                planned: Vec::new(),
                homes,
                allowed,
                must_spread,
                gathers_in,
            })
        };
        let rows: Vec<ShardState<'a>> = shards.iter().filter_map(row).collect();
        let load: u64 = rows.iter().map(|row| row.weight * row.voters.len() as u64).sum();
        let leaders = states.iter().filter(|state| state.may_lead).count() as u64;
        let mut planner = Self {
            nodes,
            homes,
            mean_rate: rows.iter().map(|row| row.rate).sum::<u64>() / leaders.max(1),
            rtt,
            partners: Partners::new(nodes.len(), rows.iter().map(|row| row.members_but(nodes, usize::MAX))),
            slack: load / (nodes.len() as u64).max(1) / TOLERANCE_DIVISOR,
            rows,
            states,
            eligible: vec![BTreeSet::new(); regions.len()],
            moves: Vec::new(),
            handovers: Vec::new(),
        };
        planner.count_loads(&index);
        planner
    }

    fn count_loads(&mut self, index: &BTreeMap<NodeId, usize>) {
        for row in &self.rows {
            for &at in &row.voters {
                self.states[at].replica_load += row.weight;
                self.states[at].effect.replicas.1 += 1;
            }
            for node in &row.view.voters {
                if let Some(&at) = index.get(node) {
                    self.states[at].effect.replicas.0 += 1;
                }
            }
            let leader = &mut self.states[row.leader];
            leader.leader_load += row.leader_weight;
            leader.rate += row.rate;
            leader.effect.leads.0 += 1;
            leader.effect.leads.1 += 1;
        }
        for (at, state) in
            self.states.iter().enumerate().filter(|(_, state)| state.may_hold && state.evacuation.is_none())
        {
            self.eligible[state.region].insert((state.replica_load, at));
        }
    }

    fn average(&self, weight: impl Fn(&ShardState<'_>) -> u64) -> u64 {
        self.rows.iter().map(weight).sum::<u64>() / (self.rows.len() as u64).max(1)
    }

    /// Whether residency lets the node `at` hold a replica of `row`.
    fn may_reside(&self, row: &ShardState<'_>, at: usize) -> bool {
        row.allowed.contains(&self.nodes[at].region)
    }

    /// The nodes of `region` that may receive a replica of `row`, the least loaded first.
    fn receivers(&self, row: &ShardState<'_>, region: usize) -> impl Iterator<Item = usize> {
        self.eligible[region].iter().map(|(_, at)| *at).take_while(|at| self.may_reside(row, *at))
    }

    /// Ranks `at` as a leader location for `row`: the home and failover regions in order, then others by round-trip time. 0 if the shard
    /// has no home.
    fn distance_from_home(&self, row: &ShardState<'_>, at: usize) -> u64 {
        let Some(home) = row.homes.first() else { return 0 };
        let region = self.states[at].region;
        let nth = row.homes.iter().position(|home| *home == region);
        nth.map_or_else(|| row.homes.len() as u64 + self.rtt[*home][region], |nth| nth as u64)
    }
}

#[cfg(test)]
mod tests;
