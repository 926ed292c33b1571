//! The planner: which replicas and which leaders should move, in which order, and why.
//!
//! It is a pure function of what is known about nodes and shards. The steward, a dry run and the simulator call the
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
//! A shard weighs as much as its owned fields and 10,000 more, since an empty shard has its cost too. For its leader, what players do there
//! counts as well. Small differences are left alone unless an operator asks for more, so that nothing moves to and fro.

use crate::directory::{Duty, Move, Reason};
use crate::homes::{Homes, WORTH};
use crate::map::ShardId;
use paxos::{NodeId, QuorumSystem};
use primitives::Bucket;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An empty shard costs about as much as this many fields.
const EMPTY: u64 = 10_000;
/// So many commands a second cost a shard's leader about as much as another empty shard. (The first ones make no difference, so that nothing
/// moves because of a few players.)
const BUSY: u64 = 100;
/// Without an operator's order, nodes are evened out only if they differ by more than this many average shards, and by
/// more than a tenth of what a node has on average.
const SLACK: u64 = 2;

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
    /// Whether it was silent a moment ago, and may soon be again: it leads only what no other node can.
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
    /// Which of them decide, unless it is any majority.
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
    /// Whether it changes no more, because it is about to be a part of the shard before it.
    pub frozen: bool,
    /// The shards that have become a part of it, as far as its leader has not heard this from the directory.
    pub ended: Vec<ShardId>,
}

impl ShardView {
    /// How many voters a claim waits for, the leader among them.
    pub fn waits_for(&self) -> usize {
        self.quorum.as_ref().map_or(self.voters.len() / 2 + 1, |quorum| quorum.fewest_to_accept())
    }

    /// Which of its voters decide; `None` if it has none.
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

/// What should move, in this order, and what that will lead to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// The replicas that should move.
    pub moves: Vec<Move>,
    /// The leaderships that should be handed over.
    pub handovers: Vec<Handover>,
    /// The effects by node, if everything is carried out.
    pub effects: BTreeMap<NodeId, Effect>,
    /// Whether nobody evens out the nodes until an operator asks for it, because one has placed something by hand.
    pub on_hold: bool,
}

/// How far a plan goes.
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
    /// None: only what must move does.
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
    /// Whether nodes are evened out that differ by `spread` and have `average`, if this is the weight of an average
    /// shard.
    fn out(self, spread: u64, average: u64, shard: u64) -> bool {
        match self {
            Self::Nothing => false,
            Self::Large => spread > (SLACK * shard).max(average / 10),
            Self::Everything => true,
        }
    }
}

/// A node at work.
#[derive(Debug)]
struct Place {
    region: usize,
    may_hold: bool,
    may_lead: bool,
    empties: Option<Reason>,
    /// The weight of its replicas, and of the shards that it leads.
    held: u64,
    led: u64,
    effect: Effect,
}

/// A shard at work; nodes are places.
#[derive(Debug)]
struct Row<'a> {
    view: &'a ShardView,
    weight: u64,
    /// What it weighs for its leader.
    duty: u64,
    voters: Vec<usize>,
    leader: usize,
    /// Whether a move of the shard is under way.
    busy: bool,
    /// Whether the plan moves it.
    moves: bool,
    /// The regions where its leader should be, the best first.
    homes: Vec<usize>,
    /// Whether it should survive the loss of a region.
    spreads: bool,
}

/// Makes a plan. `under_way` are moves that have begun: they are taken as done, and their shards are left alone.
pub fn plan(
    nodes: &[NodeView],
    shards: &[ShardView],
    under_way: &BTreeMap<ShardId, Move>,
    homes: &Homes,
    limits: Limits,
) -> Plan {
    let mut work = Work::new(nodes, shards, under_way, homes);
    work.empty_nodes(limits.moves);
    work.bring_home(limits.moves);
    work.gather(limits.moves);
    work.spread(limits);
    work.even_replicas(limits);
    work.hand_over(limits);
    let effects = nodes.iter().zip(&work.places).map(|(node, place)| (node.node, place.effect)).collect();
    Plan { moves: work.moves, handovers: work.handovers, effects, on_hold: false }
}

struct Work<'a> {
    nodes: &'a [NodeView],
    places: Vec<Place>,
    /// How far each region is from each other, in microseconds.
    far: Vec<Vec<u64>>,
    rows: Vec<Row<'a>>,
    /// The places that may hold replicas, by region and weight.
    open: Vec<BTreeSet<(u64, usize)>>,
    moves: Vec<Move>,
    handovers: Vec<Handover>,
}

impl<'a> Work<'a> {
    fn new(nodes: &'a [NodeView], shards: &'a [ShardView], under_way: &BTreeMap<ShardId, Move>, homes: &Homes) -> Self {
        let regions: BTreeSet<&str> = nodes.iter().map(|node| node.region.as_str()).collect();
        let find = |name: &str| regions.iter().position(|region| *region == name);
        let region_of = |node: &NodeView| find(&node.region).unwrap_or(0);
        let far = regions.iter().map(|a| regions.iter().map(|b| homes.distances.between(a, b)).collect()).collect();
        let place = |node: &NodeView| Place {
            region: region_of(node),
            may_hold: node.up && node.duty != Duty::Nothing,
            may_lead: node.up && node.duty == Duty::Full,
            empties: match node.duty {
                _ if node.paused => None,
                Duty::Nothing => Some(Reason::Drained),
                Duty::Full | Duty::Follow => node.lost.then_some(Reason::Lost),
            },
            held: 0,
            led: 0,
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
            let (own, spreads) = (homes.of.get(&view.shard), homes.spread.contains(&view.shard));
            let busy = homes.busy.get(&view.shard).copied().unwrap_or(0);
            let homes = own.into_iter().flatten().filter_map(|region| find(region)).collect();
            let weight = EMPTY + view.fields;
            Some(Row {
                view,
                weight,
                duty: weight + busy.saturating_sub(BUSY) * EMPTY / BUSY,
                voters,
                leader,
                busy: moved.is_some(),
                moves: false,
                homes,
                spreads,
            })
        };
        let mut work = Self {
            nodes,
            places: nodes.iter().map(place).collect(),
            far,
            rows: shards.iter().filter_map(row).collect(),
            open: vec![BTreeSet::new(); regions.len()],
            moves: Vec::new(),
            handovers: Vec::new(),
        };
        for row in &work.rows {
            for &at in &row.voters {
                work.places[at].held += row.weight;
                work.places[at].effect.replicas.1 += 1;
            }
            for node in &row.view.voters {
                if let Some(&at) = index.get(node) {
                    work.places[at].effect.replicas.0 += 1;
                }
            }
            let leader = &mut work.places[row.leader];
            leader.led += row.duty;
            leader.effect.leads.0 += 1;
            leader.effect.leads.1 += 1;
        }
        for (at, place) in work.places.iter().enumerate().filter(|(_, place)| place.may_hold && place.empties.is_none())
        {
            work.open[place.region].insert((place.held, at));
        }
        work
    }

    fn average(&self, weight: impl Fn(&Row<'_>) -> u64) -> u64 {
        self.rows.iter().map(weight).sum::<u64>() / (self.rows.len() as u64).max(1)
    }

    /// How many voters of `row` other than `but` are in `region`.
    fn crowd(&self, row: &Row<'_>, region: usize, but: usize) -> usize {
        row.voters.iter().filter(|&&at| at != but && self.places[at].region == region).count()
    }

    /// The best place for the replica of `row` that leaves `from`: where the fewest others are near, and the least is. (A standby there has
    /// everything already.)
    fn target(&self, row: &Row<'_>, from: usize) -> Option<usize> {
        let lightest = |(region, open): (usize, &BTreeSet<(u64, usize)>)| {
            let (held, at) = open.iter().find(|(_, at)| !row.voters.contains(at))?;
            Some((self.crowd(row, region, from), *held, *at))
        };
        self.open.iter().enumerate().filter_map(lightest).min().map(|(.., at)| at)
    }

    fn relocate(&mut self, row: usize, from: usize, to: usize, reason: Reason) {
        let (weight, shard) = (self.rows[row].weight, self.rows[row].view.shard);
        for (at, comes) in [(from, false), (to, true)] {
            let place = &mut self.places[at];
            let listed = self.open[place.region].remove(&(place.held, at));
            place.held = if comes { place.held + weight } else { place.held - weight };
            let replicas = &mut place.effect.replicas.1;
            *replicas = if comes { *replicas + 1 } else { *replicas - 1 };
            if listed {
                self.open[place.region].insert((place.held, at));
            }
        }
        let row = &mut self.rows[row];
        row.voters.retain(|&at| at != from);
        row.voters.push(to);
        row.moves = true;
        self.moves.push(Move { shard, from: self.nodes[from].node, to: self.nodes[to].node, reason });
    }

    /// Moves replicas off the nodes that are to hold none. What a node had that is gone is more urgent than what one has that is up.
    fn empty_nodes(&mut self, most: usize) {
        for reason in [Reason::Lost, Reason::Drained] {
            if !self.places.iter().any(|place| place.empties == Some(reason)) {
                continue;
            }
            for row in 0..self.rows.len() {
                if self.moves.len() >= most {
                    return;
                }
                if self.rows[row].busy || self.rows[row].moves {
                    continue;
                }
                let from = self.rows[row].voters.iter().copied().filter(|&at| self.places[at].empties == Some(reason));
                if let Some(from) = from.min()
                    && let Some(to) = self.target(&self.rows[row], from)
                {
                    self.relocate(row, from, to, reason);
                }
            }
        }
    }

    /// How far `at` is from the home of `row`: first come the regions that take its place, in their order. 0 if it has none.
    fn away(&self, row: &Row<'_>, at: usize) -> u64 {
        let Some(home) = row.homes.first() else { return 0 };
        let region = self.places[at].region;
        let nth = row.homes.iter().position(|home| *home == region);
        nth.map_or_else(|| row.homes.len() as u64 + self.far[*home][region], |nth| nth as u64)
    }

    /// Whether `row` should be led from `to` rather than from `from`. Where no region is named for that, the way home must be much shorter:
    /// what is measured changes all the time.
    fn is_nearer(&self, row: &Row<'_>, to: usize, from: usize) -> bool {
        let (then, now) = (self.away(row, to), self.away(row, from));
        let is_named = then < row.homes.len() as u64;
        then < now && (is_named || now >= then + WORTH.max(now / 5))
    }

    /// Brings replicas nearer to their shard's home, in the place of the one furthest away, if that makes decisions there much faster.
    fn gather(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard.homes.first().copied().filter(|_| !shard.busy && !shard.moves) else { continue };
            let distance = |at: usize| self.far[home][self.places[at].region];
            let decides = |mut ways: Vec<u64>| {
                ways.sort_unstable();
                ways.get(shard.view.waits_for() - 1).copied().unwrap_or(0)
            };
            let is_new = |region: &usize| self.crowd(shard, *region, usize::MAX) == 0;
            let near = (0..self.open.len()).filter(is_new).filter_map(|region| {
                let (_, at) = self.open[region].first()?;
                Some((self.far[home][region], *at))
            });
            let from = shard.voters.iter().copied().max_by_key(|at| (distance(*at), *at));
            let (Some((_, to)), Some(from)) = (near.min(), from) else { continue };
            let now = decides(shard.voters.iter().map(|at| distance(*at)).collect());
            let then = decides(shard.voters.iter().map(|at| distance(if *at == from { to } else { *at })).collect());
            if now >= then + WORTH.max(now / 5) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Takes replicas out of regions that hold so many of a shard's voters that the others could not go on.
    fn spread(&mut self, limits: Limits) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= limits.moves {
                return;
            }
            let shard = &self.rows[row];
            let is_due = shard.spreads || limits.evens != Evens::Nothing;
            if !is_due || shard.busy || shard.moves {
                continue;
            }
            let crowd = |at: &usize| self.crowd(shard, self.places[*at].region, usize::MAX);
            let from = shard.voters.iter().copied().filter(|at| 2 * crowd(at) >= shard.voters.len());
            let from = from.max_by_key(|at| (crowd(at), *at != shard.leader, self.places[*at].held, *at));
            if let Some((from, to)) = from.and_then(|from| Some((from, self.target(shard, from)?)))
                && self.crowd(shard, self.places[to].region, from) + 1 < crowd(&from)
            {
                self.relocate(row, from, to, Reason::Crowded);
            }
        }
    }

    /// Gives the shards that have a home a replica there, in the place of the one furthest away.
    fn bring_home(&mut self, most: usize) {
        for row in 0..self.rows.len() {
            if self.moves.len() >= most {
                return;
            }
            let shard = &self.rows[row];
            let Some(home) = shard
                .homes
                .first()
                .copied()
                .filter(|home| !shard.busy && !shard.moves && self.crowd(shard, *home, usize::MAX) == 0)
            else {
                continue;
            };
            // (A standby there has everything already.)
            let stands_by = |at: &usize| shard.view.standbys.contains(&self.nodes[*at].node);
            let open = || self.open[home].iter().map(|(_, at)| *at);
            let to = open().find(stands_by).or_else(|| open().next());
            let from = shard.voters.iter().copied().max_by_key(|at| (self.away(shard, *at), *at));
            if let (Some(from), Some(to)) = (from, to) {
                self.relocate(row, from, to, Reason::Home);
            }
        }
    }

    /// Moves replicas from the nodes that have the most to those that have the least.
    fn even_replicas(&mut self, limits: Limits) {
        let open: Vec<usize> = self.open.iter().flatten().map(|(_, at)| *at).collect();
        let held = |work: &Self, at: &usize| work.places[*at].held;
        let (Some(most), Some(least)) =
            (open.iter().map(|at| held(self, at)).max(), open.iter().map(|at| held(self, at)).min())
        else {
            return;
        };
        let average = open.iter().map(|at| held(self, at)).sum::<u64>() / open.len() as u64;
        if !limits.evens.out(most - least, average, self.average(|row| row.weight)) {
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
            // What a node leads goes last: another voter would have to take over first.
            for (at, rows) in &mut rows_of {
                rows.sort_by_key(|&nth| self.rows[nth].leader != *at);
            }
            // The nodes that still may give something, by weight.
            let mut givers: BTreeSet<(u64, usize)> = open.iter().map(|at| (held(self, at), *at)).collect();
            while self.moves.len() < limits.moves
                && let Some((_, from)) = givers.pop_last()
            {
                if let Some((row, to)) = self.gift(from, rows_of.entry(from).or_default(), again) {
                    let before = self.places[to].held;
                    self.relocate(row, from, to, Reason::Uneven);
                    givers.insert((self.places[from].held, from));
                    if givers.remove(&(before, to)) {
                        givers.insert((self.places[to].held, to));
                    }
                }
            }
        }
    }

    /// A replica that `from` should give away, and the place that should get it: the lightest one that is so much lighter
    /// that the two come closer. Replicas that have found no place are not tried again.
    fn gift(&self, from: usize, rows: &mut Vec<usize>, again: bool) -> Option<(usize, usize)> {
        while let Some(row) = rows.pop() {
            let shard = &self.rows[row];
            // It may have moved since the list was made.
            if !shard.voters.contains(&from) || (shard.moves && !again) {
                continue;
            }
            let Some(to) = self.target(shard, from) else { continue };
            let (here, there) = (&self.places[from], &self.places[to]);
            let crowded = self.crowd(shard, there.region, from) > self.crowd(shard, here.region, from);
            // (Real distances, as in `gather`: otherwise each of the two would undo what the other does.)
            let goes_far =
                shard.homes.first().is_some_and(|home| self.far[*home][there.region] > self.far[*home][here.region]);
            if !crowded && !goes_far && there.held + shard.weight < here.held {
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
            let stays = (self.places[leader].may_lead || self.nodes[leader].paused) && shard.voters.contains(&leader);
            if !stays || !self.nodes[to].back && self.is_nearer(shard, to, leader) {
                self.pass(row, to);
            }
        }
        let leaders: Vec<usize> = (0..self.places.len()).filter(|&at| self.places[at].may_lead).collect();
        let led = |work: &Self, at: &usize| work.places[*at].led;
        let (Some(most), Some(least)) =
            (leaders.iter().map(|at| led(self, at)).max(), leaders.iter().map(|at| led(self, at)).min())
        else {
            return;
        };
        let average = leaders.iter().map(|at| led(self, at)).sum::<u64>() / leaders.len() as u64;
        if !limits.evens.out(most - least, average, self.average(|row| row.duty)) {
            return;
        }
        let mut rows_of: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (nth, row) in self.rows.iter().enumerate().filter(|(_, row)| !row.busy) {
            rows_of.entry(row.leader).or_default().push(nth);
        }
        let mut givers: BTreeSet<(u64, usize)> = leaders.iter().map(|at| (led(self, at), *at)).collect();
        while self.handovers.len() < limits.handovers
            && let Some((_, from)) = givers.pop_last()
        {
            let rows = rows_of.entry(from).or_default();
            let least = givers.first().map_or(0, |(led, _)| *led);
            let Some((nth, to)) = self.shed(from, rows, least) else { continue };
            let before = self.places[to].led;
            self.pass(rows.swap_remove(nth), to);
            givers.insert((self.places[from].led, from));
            if givers.remove(&(before, to)) {
                givers.insert((self.places[to].led, to));
            }
        }
    }

    /// Which of these shards `from` should no longer lead, and the place that should: the lightest one. None is lighter than `least`, so the
    /// search ends there: a node may lead tens of thousands.
    fn shed(&self, from: usize, rows: &[usize], least: u64) -> Option<(usize, usize)> {
        let mut best: Option<(u64, usize, usize)> = None;
        for (nth, &row) in rows.iter().enumerate() {
            let shard = &self.rows[row];
            let near = |to: &usize| self.away(shard, *to) <= self.away(shard, from);
            let Some(to) = self.successor(row, false).filter(near) else { continue };
            let led = self.places[to].led;
            // (A busy shard may be all that makes the difference. Then others go.)
            if led + shard.duty < self.places[from].led && best.is_none_or(|(lightest, ..)| led < lightest) {
                best = Some((led, nth, to));
                if led <= least {
                    break;
                }
            }
        }
        best.map(|(_, nth, to)| (nth, to))
    }

    /// The voter that is nearest to its home, and leads the least, of those that may lead `row` in its leader's place. A replica that is still on its
    /// way can lead only once it has arrived, so it does not count if the leader has to go `now`.
    fn successor(&self, row: usize, now: bool) -> Option<usize> {
        let row = &self.rows[row];
        let votes = |at: &&usize| !now || row.view.voters.contains(&self.nodes[**at].node);
        let others = row.voters.iter().filter(|&&at| at != row.leader && self.places[at].may_lead).filter(votes);
        others.copied().min_by_key(|&at| (self.away(row, at), self.places[at].led, at))
    }

    fn pass(&mut self, row: usize, to: usize) {
        let (duty, shard, from) = (self.rows[row].duty, self.rows[row].view.shard, self.rows[row].leader);
        self.places[from].led -= duty;
        self.places[from].effect.leads.1 -= 1;
        self.places[to].led += duty;
        self.places[to].effect.leads.1 += 1;
        self.rows[row].leader = to;
        self.handovers.push(Handover { shard, from: self.nodes[from].node, to: self.nodes[to].node });
    }
}

#[cfg(test)]
mod tests;
