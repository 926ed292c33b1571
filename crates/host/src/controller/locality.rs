//! Where the players are, and what follows from that and from the policy: from where a shard is led, and where its replicas are.

use super::{Action, ClusterView, change};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::directory::{Duty, Task};
use placement::homes::{Chosen, Distances, better};
use placement::planner::{NodeView, ShardView};
use placement::{Deciding, Homes, Policies, Policy, Seat, ShardId, Survival, Survive};
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{Asked, ShardChange, Surveyed};
use wire::{Change, Directory, RegionReport};

/// The most shards that get another home, a standby or a vote at a time.
const AT_ONCE: usize = 16;
/// A home that follows the players stays for at least this long.
const MIN_HOME_TENURE: Micros = Micros::from_secs(10);
/// Where fewer requests than this came lately, nobody can tell where the players are.
const EVIDENCE: u64 = 10;
/// A request counts for this much at first.
const WEIGHT: u64 = 64;
/// With every second it counts for less by this part.
const FADING: u64 = 32;

/// How busy a shard is follows from about this much time.
const RATE_WINDOW: Micros = Micros::from_secs(60);

/// How much each shard was asked for lately, by region.
type Weights = BTreeMap<ShardId, BTreeMap<String, u64>>;
/// The shards that have the quorums which the policy asks for, each with the configuration and the home for which that is so.
type Fitting = BTreeMap<ShardId, (u64, String)>;

/// How busy a shard is.
#[derive(Clone, Copy, Debug)]
struct Busy {
    /// Who has counted its commands, how many there were, and when.
    leader: NodeId,
    commands: u64,
    at: Mono,
    /// When this controller first heard of it.
    since: Mono,
    /// Commands in a thousand seconds, over as long as it is known, but at most [`RATE_WINDOW`]. This outlasts a change of the leader, which
    /// begins to count anew.
    pace: u64,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Locality {
    policies: Policies,
    /// Where the requests come from that only each shard's leader can answer.
    decisions: Weights,
    /// Where each shard is looked at.
    looks: Weights,
    busy: BTreeMap<ShardId, Busy>,
    /// Where each node is, or was: clients may still be near one that is gone.
    regions: BTreeMap<NodeId, String>,
    distances: Distances,
    /// How old what the replicas in one region show of another's shards can be, in milliseconds.
    ages: BTreeMap<String, BTreeMap<String, u64>>,
    /// When this controller last chose each home.
    settled: BTreeMap<ShardId, Mono>,
    fitting: Fitting,
    /// Where to go on with shards whose quorums are to change.
    turn: usize,
}

impl Locality {
    /// The policies in force.
    pub fn policies(&self) -> &Policies {
        &self.policies
    }

    /// Follows these policies from now on.
    pub fn follow(&mut self, policies: Policies) {
        self.policies = policies;
        self.fitting.clear();
    }

    /// `node` has reported.
    pub fn hear(&mut self, node: NodeId, report: &mut Surveyed) {
        let region = &report.location.region;
        self.regions.insert(node, region.clone());
        for (to, micros) in &report.round_trips {
            self.distances.measured(region, to, *micros);
        }
        if !report.ages.is_empty() {
            self.ages.insert(region.clone(), std::mem::take(&mut report.ages).into_iter().collect());
        }
        for Asked { shard, near, decisions, looks } in std::mem::take(&mut report.demand) {
            // (A node that has not reported yet will soon.)
            let Some(from) = self.regions.get(&near) else { continue };
            let counts = [(&mut self.decisions, decisions), (&mut self.looks, looks)];
            for (weights, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
                *weights.entry(shard).or_default().entry(from.clone()).or_default() += u64::from(count) * WEIGHT;
            }
        }
    }

    /// The leader of a shard has reported it.
    pub fn count(&mut self, now: Mono, view: &ShardView) {
        view.ended.iter().for_each(|half| _ = self.busy.remove(half));
        let (leader, commands) = (view.leader, view.commands);
        let busy = self.busy.entry(view.shard).or_insert(Busy { leader, commands, at: now, since: now, pace: 0 });
        if busy.leader == leader && commands >= busy.commands {
            let known = now.since(busy.since).min(RATE_WINDOW);
            let passed = now.since(busy.at).min(known);
            if passed < RATE_WINDOW / 60 {
                return;
            }
            let pace = (commands - busy.commands).saturating_mul(1_000_000_000) / now.since(busy.at).0;
            busy.pace = (busy.pace * (known - passed).0 + pace * passed.0) / known.0;
        }
        *busy = Busy { leader, commands, at: now, ..*busy };
    }

    /// A second has passed, in which these homes were chosen.
    pub fn fade(&mut self, now: Mono, chosen: &[(ShardId, String, Chosen)]) {
        self.settled.extend(chosen.iter().map(|(shard, ..)| (*shard, now)));
        for weights in [&mut self.decisions, &mut self.looks] {
            weights.retain(|_, from| {
                from.retain(|_, weight| {
                    *weight -= weight.div_ceil(FADING);
                    *weight > 0
                });
                !from.is_empty()
            });
        }
    }

    /// What the planner has to know about these shards.
    pub fn homes(&self, directory: &Directory, shards: impl Iterator<Item = ShardId>) -> Homes {
        let failover = |shard: &ShardId| self.policies.of(*shard).failover.iter();
        let homes = directory.homes().iter();
        let of = homes.map(|(shard, home)| {
            let others = failover(shard).map(ToString::to_string).filter(|region| *region != home.region);
            (*shard, std::iter::once(home.region.clone()).chain(others).collect())
        });
        Homes {
            of: of.collect(),
            spread: shards.filter(|shard| self.policies.of(*shard).survive == Survive::Region).collect(),
            distances: self.distances.clone(),
            busy: self.busy.iter().map(|(shard, busy)| (*shard, busy.pace / 1_000)).collect(),
        }
    }

    /// How old what the replicas in `region` show can be, by the region from where it is led.
    pub fn ages(&self, region: &str) -> Vec<(String, u64)> {
        self.ages.get(region).into_iter().flatten().map(|(led, ms)| (led.clone(), *ms)).collect()
    }

    /// Chooses homes for shards that the policy gives one, and for those whose players are elsewhere.
    pub fn choose_homes(&self, now: Mono, cluster: &ClusterView<'_>) -> Vec<(ShardId, String, Chosen)> {
        let open = |view: &&NodeView| view.up && view.duty == Duty::Full;
        let open: BTreeSet<&str> = cluster.nodes.iter().filter(open).map(|view| view.region.as_str()).collect();
        let regions: BTreeMap<NodeId, &str> =
            cluster.nodes.iter().map(|view| (view.node, view.region.as_str())).collect();
        let homes = cluster.directory.homes();
        let by_policy = cluster.shards.keys().filter_map(|shard| {
            let Seat::Region(region) = &self.policies.of(*shard).home else { return None };
            let is_new =
                homes.get(shard).is_none_or(|home| home.chosen != Chosen::Operator && home.region != region.as_str());
            (is_new && open.contains(region.as_str())).then(|| (*shard, region.to_string(), Chosen::Policy))
        });
        let followed = self.decisions.iter().filter_map(|(shard, from)| {
            let view = cluster.shards.get(shard)?;
            let is_free = self.policies.of(*shard).home == Seat::Players
                && homes.get(shard).is_none_or(|home| home.chosen != Chosen::Operator)
                && self.settled.get(shard).is_none_or(|at| now.since(*at) >= MIN_HOME_TENURE)
                && !cluster.moves.contains_key(shard);
            if !is_free || from.values().sum::<u64>() < EVIDENCE * WEIGHT {
                return None;
            }
            let players = from.iter().map(|(region, weight)| (region.as_str(), weight.div_ceil(WEIGHT))).collect();
            let voters: Vec<&str> = view.voters.iter().filter_map(|node| regions.get(node).copied()).collect();
            let present = homes.get(shard).map(|home| home.region.as_str()).filter(|home| open.contains(home));
            let present = present.or_else(|| regions.get(&view.leader).copied())?;
            Some((
                *shard,
                better(&players, (&voters, view.waits_for()), present, &open, &self.distances)?,
                Chosen::Players,
            ))
        });
        by_policy.chain(followed).take(AT_ONCE).collect()
    }

    /// Gives shards a standby in the regions from where people look at them, and where no replica is.
    pub fn add_readers(&self, cluster: &ClusterView<'_>) -> Vec<Action> {
        let wanted = self.looks.iter().filter_map(|(shard, from)| {
            let view = cluster.shards.get(shard).filter(|_| !cluster.moves.contains_key(shard))?;
            let has = |region: &str| {
                view.voters.iter().chain(&view.standbys).any(|node| cluster.region(*node) == Some(region))
            };
            let region = from.iter().find(|(region, weight)| **weight >= EVIDENCE * WEIGHT && !has(region))?.0;
            let open = |listed: &&NodeView| listed.region == *region && listed.up && listed.duty != Duty::Nothing;
            let node =
                cluster.nodes.iter().filter(open).min_by_key(|listed| (cluster.held(listed.node), listed.node))?.node;
            Some(change(view, Change::Add(node)))
        });
        wanted.take(AT_ONCE).collect()
    }

    /// How many voters a shard should have, if the policy says `replicas`. With too few nodes, it is the highest odd number that there can
    /// be: one more would have to be waited for, and no other one could fail for it.
    fn voters_wanted(cluster: &ClusterView<'_>, view: &ShardView, replicas: usize) -> usize {
        if replicas <= view.voters.len() {
            return replicas;
        }
        let others = cluster.nodes.iter().filter(|listed| !view.voters.contains(&listed.node));
        let most = view.voters.len() + others.filter(|listed| listed.duty != Duty::Nothing).count();
        replicas.min(most - usize::from(most.is_multiple_of(2)))
    }

    /// Gives shards as many voters as the policy says, one step at a time.
    pub fn fit_voters(&self, cluster: &ClusterView<'_>) -> Vec<Action> {
        let fit = |view: &&ShardView| {
            let replicas =
                self.policies.of(view.shard).replicas.filter(|_| !cluster.moves.contains_key(&view.shard))?;
            let next = match view.voters.len().cmp(&Self::voters_wanted(cluster, view, replicas)) {
                std::cmp::Ordering::Equal => return None,
                std::cmp::Ordering::Less => Self::next_voter(cluster, view)?,
                std::cmp::Ordering::Greater => Change::Remove(Self::least_needed(cluster, view)?),
            };
            Some(change(view, next))
        };
        cluster.shards.values().filter_map(fit).take(AT_ONCE).collect()
    }

    /// Lets those voters decide that the policy asks for. Once one of them `is_down`, majorities decide: they survive more. `calm` says that
    /// no node has come or gone lately. Unless it `has_policy`, the controller leaves working quorums alone.
    /// Returns also what [`Locality::looked`] has to know.
    pub fn fit_quorums(
        &self,
        cluster: &ClusterView<'_>,
        (calm, has_policy): (bool, bool),
        is_down: impl Fn(NodeId) -> bool,
    ) -> (Vec<Action>, Fitting) {
        let up: BTreeSet<NodeId> = cluster.nodes.iter().filter(|view| view.up).map(|view| view.node).collect();
        let (mut acts, mut fitting) = (Vec::new(), Fitting::new());
        for view in cluster.shards.values() {
            let &Policy { deciding, survive, replicas, .. } = self.policies.of(view.shard);
            let is_usual = deciding == Deciding::Majority && view.quorum.is_none();
            if is_usual
                || !has_policy && !view.voters.iter().any(|voter| is_down(*voter))
                || cluster.moves.contains_key(&view.shard)
            {
                continue;
            }
            let (voters, home) =
                (cluster.placed(view), cluster.homes.of.get(&view.shard).and_then(|homes| homes.first()));
            let wanted = if deciding == Deciding::Majority || view.voters.iter().any(|voter| is_down(*voter)) {
                if view.quorum.is_none() {
                    continue;
                }
                Deciding::Majority.among(&voters, "", survive)
            } else {
                let home = home.map(String::as_str).or_else(|| cluster.region(view.leader)).unwrap_or_default();
                let fits = (view.configuration, home.to_owned());

                let whole = replicas
                    .is_none_or(|replicas| Self::voters_wanted(cluster, view, replicas) == voters.len())
                    && view.voters.iter().all(|voter| up.contains(voter));
                if !calm || !whole || self.fitting.get(&view.shard) == Some(&fits) {
                    continue;
                }
                let wanted = deciding.among(&voters, home, survive);
                if wanted == view.quorum() {
                    fitting.insert(view.shard, fits);
                    continue;
                }
                wanted
            };
            acts.extend(wanted.map(|quorum| change(view, ShardChange::Quorum(Box::new(quorum)))));
        }
        // The leaders may refuse for now, and others must get their turn.
        let first = self.turn % acts.len().max(1);
        acts.rotate_left(first);
        acts.truncate(AT_ONCE);
        (acts, fitting)
    }

    /// Notes which shards have the quorums that they should have.
    pub fn looked(&mut self, fitting: Fitting) {
        self.fitting.extend(fitting);
        self.turn = self.turn.wrapping_add(AT_ONCE);
    }

    /// Has a standby vote, or makes one where the fewest voters are near.
    fn next_voter(cluster: &ClusterView<'_>, view: &ShardView) -> Option<Change> {
        let open =
            |listed: &&NodeView| listed.up && listed.duty != Duty::Nothing && !view.voters.contains(&listed.node);
        let rank = |listed: &&NodeView| {
            let stands_by = view.standbys.contains(&listed.node);
            (cluster.crowd(view, &listed.region), !stands_by, cluster.held(listed.node), listed.node)
        };
        let best = cluster.nodes.iter().filter(open).min_by_key(rank)?.node;
        Some(if view.standbys.contains(&best) { Change::Promote(best) } else { Change::Add(best) })
    }

    /// The voter that the others miss least: not the leader, but one that is silent or drained, or where most of them are.
    fn least_needed(cluster: &ClusterView<'_>, view: &ShardView) -> Option<NodeId> {
        let others = view.voters.iter().copied().filter(|voter| *voter != view.leader);
        others.max_by_key(|&voter| {
            let listed = cluster.nodes.iter().find(|listed| listed.node == voter);
            let use_of_it = listed.filter(|listed| listed.up).map(|listed| listed.duty);
            let is_gone = use_of_it.is_none_or(|duty| duty == Duty::Nothing);
            (use_of_it.is_none(), is_gone, cluster.region(voter).map(|region| cluster.crowd(view, region)), voter)
        })
    }

    /// Refuses a task after which some shard could no longer survive what the policy says.
    pub fn allow(&self, task: Task, cluster: &ClusterView<'_>) -> Result<(), String> {
        let (Task::Drain(leaves) | Task::Remove(leaves)) = task else { return Ok(()) };
        let mut open: BTreeMap<&str, usize> = BTreeMap::new();
        for view in cluster.nodes.iter().filter(|view| view.node != leaves && view.up && view.duty != Duty::Nothing) {
            *open.entry(&view.region).or_default() += 1;
        }
        for (shard, view) in
            cluster.shards.iter().filter(|(shard, _)| self.policies.of(**shard).survive == Survive::Region)
        {
            let (voters, most) = (view.voters.len(), (view.voters.len() - 1) / 2);
            if open.values().map(|nodes| *nodes.min(&most)).sum::<usize>() < voters {
                return Err(format!(
                    "shard {shard} is to survive the loss of a region, and without {leaves} there would be too few nodes in other \
                     regions for its {voters} voters: add a node first"
                ));
            }
        }
        // The policy may be so new that the shards do not have their voters yet.
        let left: usize = open.values().sum();
        match cluster.shards.keys().filter_map(|shard| self.policies.of(*shard).replicas).max() {
            Some(replicas) if replicas == left + 1 => Err(format!(
                "the policy asks for {replicas} replicas of a shard, and without {leaves} there would be {left} nodes: add a node first"
            )),
            _ => Ok(()),
        }
    }
}

impl ClusterView<'_> {
    /// The region of a node.
    pub(super) fn region(&self, node: NodeId) -> Option<&str> {
        self.nodes.iter().find(|view| view.node == node).map(|view| view.region.as_str())
    }

    /// The voters of a shard, each with its region.
    fn placed(&self, view: &ShardView) -> Vec<(NodeId, &str)> {
        view.voters.iter().map(|voter| (*voter, self.region(*voter).unwrap_or_default())).collect()
    }

    /// What the quorums of a shard survive.
    pub(super) fn survival(&self, view: &ShardView) -> Option<Survival> {
        view.quorum().map(|quorum| Survival::of(&quorum, &self.placed(view)))
    }

    /// How many voters of a shard are in `region`.
    fn crowd(&self, view: &ShardView, region: &str) -> usize {
        view.voters.iter().filter(|voter| self.region(**voter) == Some(region)).count()
    }

    /// The home that an operator gives a shard: the region of `node`.
    pub(super) fn home_by_hand(&self, shard: ShardId, node: NodeId) -> Result<(ShardId, String, Chosen), String> {
        if !self.shards.contains_key(&shard) {
            return Err(format!("there is no shard {shard}, or it has no leader just now"));
        }
        let Some(view) = self.nodes.iter().find(|view| view.node == node) else {
            return Err(format!("there is no node {node}: `icefarm admin nodes` lists them"));
        };
        Ok((shard, view.region.clone(), Chosen::Operator))
    }

    /// All regions; `ages` says how old what their replicas show can be.
    pub(super) fn regions(&self, ages: impl Fn(&str) -> Vec<(String, u64)>) -> Vec<RegionReport> {
        let names: BTreeSet<&str> = self.nodes.iter().map(|view| view.region.as_str()).collect();
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let report = |region: &str| {
            let there = self.nodes.iter().filter(|view| view.region == region);
            let nodes: Vec<NodeId> = there.map(|view| view.node).collect();
            RegionReport {
                region: region.to_owned(),
                leads: count(self.shards.values().filter(|view| nodes.contains(&view.leader)).count()),
                homes: count(
                    self.homes.of.values().filter(|homes| homes.first().is_some_and(|home| home == region)).count(),
                ),
                round_trips: self.homes.distances.from(region).map(|(to, micros)| (to.to_owned(), micros)).collect(),
                ages: ages(region),
                nodes,
            }
        };
        names.into_iter().map(report).collect()
    }
}
