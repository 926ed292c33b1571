//! Placement by region: tracks where requests come from, and derives each shard's home, standbys, voters and quorums from that and from the
//! policy.

use super::{Action, ClusterView, change};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::directory::{Duty, Task};
use placement::homes::{Distances, HomeSource, better_home};
use placement::planner::{NodeView, ShardView};
use placement::{FaultTolerance, HomePolicy, Homes, Policies, Policy, QuorumPolicy, ShardId, Survive};
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{ShardChange, ShardLoad, StatusReport};
use wire::{Change, Directory, RegionReport};

/// The most shards that get a new home, standby, voter or quorum system in one plan.
const MAX_CHANGES_PER_PLAN: usize = 16;
/// A home that follows the players stays for at least this long.
const MIN_HOME_TENURE: Micros = Micros::from_secs(10);
/// Fewer recent requests than this do not show where the players are.
const MIN_REQUESTS: u64 = 10;
/// The initial weight of a request.
const REQUEST_WEIGHT: u64 = 64;
/// Weights decay by one part in this many per second.
const DECAY_DIVISOR: u64 = 32;

/// A shard's command rate is averaged over about this long.
const RATE_WINDOW: Micros = Micros::from_secs(60);

/// The decayed weight of each shard's requests, by region of origin.
type Weights = BTreeMap<ShardId, BTreeMap<String, u64>>;
/// The shards whose quorums meet the policy, each with the configuration and the home for which that was checked.
type CheckedQuorums = BTreeMap<ShardId, (u64, String)>;

/// A shard's command rate.
#[derive(Clone, Copy, Debug)]
struct CommandRate {
    /// The leader that last reported, its count of commands, and when.
    leader: NodeId,
    commands: u64,
    at: Mono,
    /// When this controller first got a report of the shard.
    since: Mono,
    /// Commands per 1,000 seconds, averaged over at most [`RATE_WINDOW`]. It survives a change of leader, which restarts the count.
    rate: u64,
}

#[derive(Debug, Default)]
pub(super) struct Locality {
    policies: Policies,
    /// Requests that only the leader can answer.
    leader_requests: Weights,
    /// Reads that any replica can answer.
    reads: Weights,
    busy: BTreeMap<ShardId, CommandRate>,
    /// The region of each node, even of one that is gone: clients may still be near it.
    regions: BTreeMap<NodeId, String>,
    distances: Distances,
    /// The staleness bound in milliseconds, by the region of the replica and then of its leader.
    ages: BTreeMap<String, BTreeMap<String, u64>>,
    /// When this controller last chose each home.
    home_chosen_at: BTreeMap<ShardId, Mono>,
    checked: CheckedQuorums,
    /// The round-robin position among the shards whose quorums must change.
    cursor: usize,
}

impl Locality {
    pub fn policies(&self) -> &Policies {
        &self.policies
    }

    pub fn set_policy(&mut self, policies: Policies) {
        self.policies = policies;
        self.checked.clear();
    }

    pub fn handle_report(&mut self, node: NodeId, report: &mut StatusReport) {
        let region = &report.location.region;
        self.regions.insert(node, region.clone());
        for (to, micros) in &report.round_trips {
            self.distances.measured(region, to, *micros);
        }
        if !report.ages.is_empty() {
            self.ages.insert(region.clone(), std::mem::take(&mut report.ages).into_iter().collect());
        }
        for ShardLoad { shard, near, decisions, looks } in std::mem::take(&mut report.demand) {
            // The region of `near` is known from its first report on.
            let Some(from) = self.regions.get(&near) else { continue };
            let counts = [(&mut self.leader_requests, decisions), (&mut self.reads, looks)];
            for (weights, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
                *weights.entry(shard).or_default().entry(from.clone()).or_default() +=
                    u64::from(count) * REQUEST_WEIGHT;
            }
        }
    }

    /// Updates a shard's command rate from its leader's report.
    pub fn update_rate(&mut self, now: Mono, view: &ShardView) {
        view.ended.iter().for_each(|child| _ = self.busy.remove(child));
        let (leader, commands) = (view.leader, view.commands);
        let busy =
            self.busy.entry(view.shard).or_insert(CommandRate { leader, commands, at: now, since: now, rate: 0 });
        if busy.leader == leader && commands >= busy.commands {
            let known = now.since(busy.since).min(RATE_WINDOW);
            let passed = now.since(busy.at).min(known);
            if passed < RATE_WINDOW / 60 {
                return;
            }
            let rate = (commands - busy.commands).saturating_mul(1_000_000_000) / now.since(busy.at).0;
            busy.rate = (busy.rate * (known - passed).0 + rate * passed.0) / known.0;
        }
        *busy = CommandRate { leader, commands, at: now, ..*busy };
    }

    /// Called once per plan, about every second, with the homes that it has chosen.
    pub fn decay(&mut self, now: Mono, chosen: &[(ShardId, String, HomeSource)]) {
        self.home_chosen_at.extend(chosen.iter().map(|(shard, ..)| (*shard, now)));
        for weights in [&mut self.leader_requests, &mut self.reads] {
            weights.retain(|_, from| {
                from.retain(|_, weight| {
                    *weight -= weight.div_ceil(DECAY_DIVISOR);
                    *weight > 0
                });
                !from.is_empty()
            });
        }
    }

    /// The planner's input about regions and load.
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
            busy: self.busy.iter().map(|(shard, busy)| (*shard, busy.rate / 1_000)).collect(),
        }
    }

    /// The staleness bounds of the replicas in `region`, by the region of their leaders.
    pub fn ages(&self, region: &str) -> Vec<(String, u64)> {
        self.ages.get(region).into_iter().flatten().map(|(led, ms)| (led.clone(), *ms)).collect()
    }

    /// Chooses homes for shards that the policy gives one, and for those whose players are elsewhere.
    pub fn choose_homes(&self, now: Mono, cluster: &ClusterView<'_>) -> Vec<(ShardId, String, HomeSource)> {
        let open = |view: &&NodeView| view.up && view.duty == Duty::Full;
        let open: BTreeSet<&str> = cluster.nodes.iter().filter(open).map(|view| view.region.as_str()).collect();
        let regions: BTreeMap<NodeId, &str> =
            cluster.nodes.iter().map(|view| (view.node, view.region.as_str())).collect();
        let homes = cluster.directory.homes();
        let by_policy = cluster.shards.keys().filter_map(|shard| {
            let HomePolicy::Region(region) = &self.policies.of(*shard).home else { return None };
            let is_new = homes
                .get(shard)
                .is_none_or(|home| home.chosen != HomeSource::Operator && home.region != region.as_str());
            (is_new && open.contains(region.as_str())).then(|| (*shard, region.to_string(), HomeSource::Policy))
        });
        let followed = self.leader_requests.iter().filter_map(|(shard, from)| {
            let view = cluster.shards.get(shard)?;
            let is_free = self.policies.of(*shard).home == HomePolicy::Players
                && homes.get(shard).is_none_or(|home| home.chosen != HomeSource::Operator)
                && self.home_chosen_at.get(shard).is_none_or(|at| now.since(*at) >= MIN_HOME_TENURE)
                && !cluster.moves.contains_key(shard);
            if !is_free || from.values().sum::<u64>() < MIN_REQUESTS * REQUEST_WEIGHT {
                return None;
            }
            let players =
                from.iter().map(|(region, weight)| (region.as_str(), weight.div_ceil(REQUEST_WEIGHT))).collect();
            let voters: Vec<&str> = view.voters.iter().filter_map(|node| regions.get(node).copied()).collect();
            let present = homes.get(shard).map(|home| home.region.as_str()).filter(|home| open.contains(home));
            let present = present.or_else(|| regions.get(&view.leader).copied())?;
            let home = better_home(&players, (&voters, view.waits_for()), present, &open, &self.distances)?;
            Some((*shard, home, HomeSource::Players))
        });
        by_policy.chain(followed).take(MAX_CHANGES_PER_PLAN).collect()
    }

    /// Adds a standby in each region that reads a shard and has no replica of it.
    pub fn add_read_standbys(&self, cluster: &ClusterView<'_>) -> Vec<Action> {
        let wanted = self.reads.iter().filter_map(|(shard, from)| {
            let view = cluster.shards.get(shard).filter(|_| !cluster.moves.contains_key(shard))?;
            let has = |region: &str| {
                view.voters.iter().chain(&view.standbys).any(|node| cluster.region(*node) == Some(region))
            };
            let region =
                from.iter().find(|(region, weight)| **weight >= MIN_REQUESTS * REQUEST_WEIGHT && !has(region))?.0;
            let open = |listed: &&NodeView| listed.region == *region && listed.up && listed.duty != Duty::Nothing;
            let node =
                cluster.nodes.iter().filter(open).min_by_key(|listed| (cluster.held(listed.node), listed.node))?.node;
            Some(change(view, Change::Add(node)))
        });
        wanted.take(MAX_CHANGES_PER_PLAN).collect()
    }

    /// How many voters a shard should have if the policy asks for `replicas`. With too few nodes it is the highest possible odd number: one
    /// more voter would enlarge the quorum without tolerating another failure.
    fn voters_wanted(cluster: &ClusterView<'_>, view: &ShardView, replicas: usize) -> usize {
        if replicas <= view.voters.len() {
            return replicas;
        }
        let others = cluster.nodes.iter().filter(|listed| !view.voters.contains(&listed.node));
        let most = view.voters.len() + others.filter(|listed| listed.duty != Duty::Nothing).count();
        let odd = most - usize::from(most.is_multiple_of(2));
        // The second of two voters is the only other copy.
        replicas.min(if view.voters.len() == 2 { odd.max(2) } else { odd })
    }

    /// Gives shards as many voters as the policy says, one step at a time. Without a policy, a recovered cluster regains the number that it
    /// was `founded` with.
    pub fn fit_voters(&self, cluster: &ClusterView<'_>, founded: usize) -> Vec<Action> {
        let was_recovered = cluster.directory.record().recoveries > 0;
        let fit = |view: &&ShardView| {
            let regained = (was_recovered && view.voters.len() < founded).then_some(founded);
            let replicas = self.policies.of(view.shard).replicas.or(regained);
            let replicas = replicas.filter(|_| !cluster.moves.contains_key(&view.shard))?;
            let next = match view.voters.len().cmp(&Self::voters_wanted(cluster, view, replicas)) {
                std::cmp::Ordering::Equal => return None,
                std::cmp::Ordering::Less => Self::next_voter(cluster, view)?,
                std::cmp::Ordering::Greater => Change::Remove(Self::least_needed(cluster, view)?),
            };
            Some(change(view, next))
        };
        cluster.shards.values().filter_map(fit).take(MAX_CHANGES_PER_PLAN).collect()
    }

    /// Gives shards the quorum system that the policy asks for, or majorities, which tolerate more failures, while a voter `is_down`.
    /// Unless it `has_policy`, the controller leaves working quorums alone. Also returns the input of [`Locality::note_checked`].
    pub fn fit_quorums(
        &self,
        cluster: &ClusterView<'_>,
        (is_stable, has_policy): (bool, bool),
        is_down: impl Fn(NodeId) -> bool,
    ) -> (Vec<Action>, CheckedQuorums) {
        let up: BTreeSet<NodeId> = cluster.nodes.iter().filter(|view| view.up).map(|view| view.node).collect();
        let (mut actions, mut checked) = (Vec::new(), CheckedQuorums::new());
        for view in cluster.shards.values() {
            let &Policy { deciding, survive, replicas, .. } = self.policies.of(view.shard);
            let is_usual = deciding == QuorumPolicy::Majority && view.quorum.is_none();
            if is_usual
                || !has_policy && !view.voters.iter().any(|voter| is_down(*voter))
                || cluster.moves.contains_key(&view.shard)
            {
                continue;
            }
            let (voters, home) =
                (cluster.placed(view), cluster.homes.of.get(&view.shard).and_then(|homes| homes.first()));
            let wanted = if deciding == QuorumPolicy::Majority || view.voters.iter().any(|voter| is_down(*voter)) {
                if view.quorum.is_none() {
                    continue;
                }
                QuorumPolicy::Majority.among(&voters, "", survive)
            } else {
                let home = home.map(String::as_str).or_else(|| cluster.region(view.leader)).unwrap_or_default();
                let fits = (view.configuration, home.to_owned());

                let is_complete = replicas
                    .is_none_or(|replicas| Self::voters_wanted(cluster, view, replicas) == voters.len())
                    && view.voters.iter().all(|voter| up.contains(voter));
                if !is_stable || !is_complete || self.checked.get(&view.shard) == Some(&fits) {
                    continue;
                }
                let wanted = deciding.among(&voters, home, survive);
                if wanted == view.quorum() {
                    checked.insert(view.shard, fits);
                    continue;
                }
                wanted
            };
            actions.extend(wanted.map(|quorum| change(view, ShardChange::Quorum(Box::new(quorum)))));
        }
        // Rotate, so that shards whose leaders refuse do not starve the others.
        let first = self.cursor % actions.len().max(1);
        actions.rotate_left(first);
        actions.truncate(MAX_CHANGES_PER_PLAN);
        (actions, checked)
    }

    pub fn note_checked(&mut self, checked: CheckedQuorums) {
        self.checked.extend(checked);
        self.cursor = self.cursor.wrapping_add(MAX_CHANGES_PER_PLAN);
    }

    /// Promotes or adds a standby in the region with the fewest voters.
    fn next_voter(cluster: &ClusterView<'_>, view: &ShardView) -> Option<Change> {
        let open =
            |listed: &&NodeView| listed.up && listed.duty != Duty::Nothing && !view.voters.contains(&listed.node);
        let rank = |listed: &&NodeView| {
            let stands_by = view.standbys.contains(&listed.node);
            (cluster.voters_in(view, &listed.region), !stands_by, cluster.held(listed.node), listed.node)
        };
        let best = cluster.nodes.iter().filter(open).min_by_key(rank)?.node;
        Some(if view.standbys.contains(&best) { Change::Promote(best) } else { Change::Add(best) })
    }

    /// The voter to remove: never the leader; preferably one that is down, then a drained one, then one in the most crowded region.
    fn least_needed(cluster: &ClusterView<'_>, view: &ShardView) -> Option<NodeId> {
        let others = view.voters.iter().copied().filter(|voter| *voter != view.leader);
        others.max_by_key(|&voter| {
            let listed = cluster.node(voter);
            let duty = listed.filter(|listed| listed.up).map(|listed| listed.duty);
            let is_gone = duty.is_none_or(|duty| duty == Duty::Nothing);
            (duty.is_none(), is_gone, cluster.region(voter).map(|region| cluster.voters_in(view, region)), voter)
        })
    }

    /// Refuses a task after which some shard could no longer meet the policy.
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
    pub(super) fn region(&self, node: NodeId) -> Option<&str> {
        self.node(node).map(|view| view.region.as_str())
    }

    /// The voters of a shard, each with its region.
    fn placed(&self, view: &ShardView) -> Vec<(NodeId, &str)> {
        view.voters.iter().map(|voter| (*voter, self.region(*voter).unwrap_or_default())).collect()
    }

    /// The failures that the quorums of a shard tolerate.
    pub(super) fn survival(&self, view: &ShardView) -> Option<FaultTolerance> {
        view.quorum().map(|quorum| FaultTolerance::of(&quorum, &self.placed(view)))
    }

    /// How many voters of a shard are in `region`.
    fn voters_in(&self, view: &ShardView, region: &str) -> usize {
        view.voters.iter().filter(|voter| self.region(**voter) == Some(region)).count()
    }

    /// The home that an operator gives a shard: the region of `node`.
    pub(super) fn manual_home(&self, shard: ShardId, node: NodeId) -> Result<(ShardId, String, HomeSource), String> {
        if !self.shards.contains_key(&shard) {
            return Err(format!("there is no shard {shard}, or it has no leader just now"));
        }
        let Some(view) = self.node(node) else {
            return Err(format!("there is no node {node}: `icefarm admin nodes` lists them"));
        };
        Ok((shard, view.region.clone(), HomeSource::Operator))
    }

    /// A report on every region. `ages` gives the staleness bounds of a region's replicas.
    pub(super) fn regions(&self, ages: impl Fn(&str) -> Vec<(String, u64)>) -> Vec<RegionReport> {
        let names: BTreeSet<&str> = self.nodes.iter().map(|view| view.region.as_str()).collect();
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let homes = || self.homes.of.values().filter_map(|homes| homes.first());
        let report = |region: &str| {
            let there = self.nodes.iter().filter(|view| view.region == region);
            let nodes: Vec<NodeId> = there.map(|view| view.node).collect();
            RegionReport {
                region: region.to_owned(),
                leads: count(self.shards.values().filter(|view| nodes.contains(&view.leader)).count()),
                homes: count(homes().filter(|home| *home == region).count()),
                round_trips: self.homes.distances.from(region).map(|(to, micros)| (to.to_owned(), micros)).collect(),
                ages: ages(region),
                nodes,
            }
        };
        names.into_iter().map(report).collect()
    }
}
