//! Placement by region: tracks where requests come from, and derives each shard's home, voters and quorums from that and from the policy.

use super::compliance::in_service;
use super::standbys::Readers;
use super::{Action, ClusterView, change};
use crate::clock::{Micros, Mono};
use paxos::NodeId;
use placement::directory::{Duty, HOME};
use placement::homes::{Distances, HomeSource, better_home};
use placement::planner::{NodeView, ShardView};
use placement::{HomePolicy, Homes, Policies, Policy, QuorumPolicy, ShardId, Survive};
use primitives::Bucket;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{ShardChange, ShardLoad, StatusReport};
use wire::{Change, Directory};

/// The most shards that get a new voter or quorum system in one plan, or follow their players.
const MAX_CHANGES_PER_PLAN: usize = 16;
/// The most homes from the policy that one order records.
const MAX_POLICY_HOMES: usize = 1_024;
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
/// A shorter average is too noisy to move leaders by.
const MIN_RATE_AGE: Micros = Micros::from_secs(15);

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
    /// The shard's range. The average begins anew after a split or merge.
    buckets: (Bucket, Bucket),
    /// When this controller first got a report of that range.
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
    readers: Readers,
    busy: BTreeMap<ShardId, CommandRate>,
    /// The region of each node, even of one that is gone: clients may still be near it.
    regions: BTreeMap<NodeId, String>,
    distances: Distances,
    /// When this controller last chose each home.
    home_chosen_at: BTreeMap<ShardId, Mono>,
    checked: CheckedQuorums,
    /// The round-robin position among the shards whose quorums must change.
    cursor: usize,
}

impl Locality {
    pub fn new(policies: Policies) -> Self {
        Self { policies, ..Self::default() }
    }

    pub fn policies(&self) -> &Policies {
        &self.policies
    }

    pub fn readers(&self) -> &Readers {
        &self.readers
    }

    pub fn set_policy(&mut self, policies: Policies) {
        self.policies = policies;
        self.checked.clear();
    }

    pub fn handle_report(&mut self, now: Mono, node: NodeId, report: &mut StatusReport) {
        let region = &report.location.region;
        self.regions.insert(node, region.clone());
        for (to, micros) in &report.round_trips {
            self.distances.measured(region, to, *micros);
        }
        for ShardLoad { shard, near, decisions, looks } in std::mem::take(&mut report.demand) {
            // The region of `near` is known from its first report on.
            let Some(from) = self.regions.get(&near) else { continue };
            if decisions > 0 {
                *self.leader_requests.entry(shard).or_default().entry(from.clone()).or_default() +=
                    u64::from(decisions) * REQUEST_WEIGHT;
            }
            if looks > 0 {
                self.readers.count(now, shard, from, looks);
            }
        }
    }

    /// Updates a shard's command rate from its leader's report.
    pub fn update_rate(&mut self, now: Mono, view: &ShardView) {
        view.ended.iter().for_each(|child| _ = self.busy.remove(child));
        let (leader, commands) = (view.leader, view.commands);
        let fresh = CommandRate { leader, commands, at: now, buckets: view.buckets, since: now, rate: 0 };
        let busy = self.busy.entry(view.shard).or_insert(fresh);
        if busy.buckets != view.buckets {
            // Until the first new sample replaces it, the former rate is a better guess than none.
            *busy = CommandRate { rate: busy.rate, ..fresh };
        }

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

    /// Whether the shard takes at least one command a second.
    pub fn is_busy(&self, shard: ShardId) -> bool {
        self.busy.get(&shard).is_some_and(|busy| busy.rate >= 1_000)
    }

    pub fn are_rates_settled<'a>(&self, now: Mono, mut shards: impl Iterator<Item = &'a ShardId>) -> bool {
        shards.all(|shard| self.busy.get(shard).is_some_and(|busy| now.since(busy.since) >= MIN_RATE_AGE))
    }

    /// Called once per plan, about every second, with the homes that it has chosen.
    pub fn decay(&mut self, now: Mono, chosen: &[(ShardId, String, HomeSource)]) {
        self.home_chosen_at.extend(chosen.iter().map(|(shard, ..)| (*shard, now)));
        self.readers.decay(now);
        self.leader_requests.retain(|_, from| {
            from.retain(|_, weight| {
                *weight -= weight.div_ceil(DECAY_DIVISOR);
                *weight > 0
            });
            !from.is_empty()
        });
    }

    /// The planner's input about regions and load.
    pub fn homes(&self, directory: &Directory, nodes: &[NodeView], shards: &BTreeMap<ShardId, &ShardView>) -> Homes {
        let busy = self.busy.iter().map(|(shard, busy)| (*shard, busy.rate / 1_000)).collect();
        let mut homes = Homes { distances: self.distances.clone(), busy, ..Homes::default() };

        // A lasting home counts before the directory lists it for the shard, so the replicas of a new child stay where they are.
        let map = &directory.record().homes;
        let lasting = |shard: ShardId| self.policies.home_of(shard, map);
        for &shard in shards.keys().chain(directory.homes().keys().filter(|shard| !shards.contains_key(shard))) {
            let home = match directory.homes().get(&shard) {
                Some(home)
                    if home.chosen == HomeSource::Operator && self.policies.may_lead_from(shard, map, &home.region) =>
                {
                    Some(home.region.as_str())
                }
                listed => lasting(shard).or(listed.map(|home| home.region.as_str())),
            };
            let Some(home) = home else { continue };
            let others =
                self.policies.of(shard).failover.iter().map(ToString::to_string).filter(|region| region != home);
            homes.of.insert(shard, std::iter::once(home.to_owned()).chain(others).collect());
        }

        for (&shard, view) in shards {
            let policy = self.policies.of(shard);
            let allowed = self.policies.allowed(shard, map);
            homes.only_in.extend(allowed.0.map(|regions| (shard, regions.clone())));

            // A voter that is being repaired must not change the decision.
            let could_spread = || in_service(nodes).within(allowed).survives_region(view.voters.len() | 1);
            match policy.survive {
                Survive::Region => _ = homes.spread.insert(shard),
                Survive::Zone if view.buckets.0 == HOME && could_spread() => _ = homes.spread.insert(shard),
                Survive::Zone => _ = homes.zoned.insert(shard),
                Survive::Node => {}
            }
        }
        homes
    }

    /// Chooses homes for shards that the policy gives one, and for those whose players are elsewhere.
    pub fn choose_homes(&self, now: Mono, cluster: &ClusterView<'_>) -> Vec<(ShardId, String, HomeSource)> {
        let open = |view: &&NodeView| view.up && view.duty == Duty::Full;
        let open: BTreeSet<&str> = cluster.nodes.iter().filter(open).map(|view| view.region.as_str()).collect();
        let regions: BTreeMap<NodeId, &str> =
            cluster.nodes.iter().map(|view| (view.node, view.region.as_str())).collect();
        let homes = cluster.directory.homes();
        let by_policy = cluster.shards.keys().filter_map(|shard| {
            let region = self.policies.home_of(*shard, &cluster.directory.record().homes)?;
            let is_new = homes.get(shard).is_none_or(|home| match home.chosen {
                HomeSource::Operator => false,
                HomeSource::Players => true,
                HomeSource::Policy => home.region != region,
            });
            (is_new && open.contains(region)).then(|| (*shard, region.to_owned(), HomeSource::Policy))
        });
        let followed = self.leader_requests.iter().filter_map(|(shard, from)| {
            let view = cluster.shards.get(shard)?;
            let is_free = self.policies.of(*shard).home == HomePolicy::Players
                && !cluster.allowed(*shard).is_restricted()
                && homes.get(shard).is_none_or(|home| home.chosen != HomeSource::Operator)
                && self.home_chosen_at.get(shard).is_none_or(|at| now.since(*at) >= MIN_HOME_TENURE)
                && !cluster.moves.contains_key(shard)
                && !cluster.homes.zoned.contains(shard);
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
        by_policy.take(MAX_POLICY_HOMES).chain(followed.take(MAX_CHANGES_PER_PLAN)).collect()
    }

    /// How many voters a shard should have if the policy asks for `replicas`. With too few nodes it is the highest possible odd number: one
    /// more voter would enlarge the quorum without tolerating another failure.
    fn voters_wanted(cluster: &ClusterView<'_>, view: &ShardView, replicas: usize) -> usize {
        if replicas <= view.voters.len() {
            return replicas;
        }
        let most = view.voters.len() + cluster.possible_voters(view).count();
        let odd = most - usize::from(most.is_multiple_of(2));
        // The second of two voters is the only other copy.
        replicas.min(if view.voters.len() == 2 { odd.max(2) } else { odd })
    }

    /// Gives shards as many voters as the policy says, one step at a time. Without a policy, a recovered cluster regains the number that it
    /// was `founded` with. So does a restricted shard, whose excluded voters cannot be repaired.
    pub fn fit_voters(&self, cluster: &ClusterView<'_>, founded: usize) -> Vec<Action> {
        let was_recovered = cluster.directory.record().recoveries > 0;
        let fit = |view: &&ShardView| {
            let regains = was_recovered || cluster.allowed(view.shard).is_restricted();
            let regained = (regains && view.voters.len() < founded).then_some(founded);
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

    /// Promotes or adds a standby where a voter suits best.
    fn next_voter(cluster: &ClusterView<'_>, view: &ShardView) -> Option<Change> {
        let rank = |listed: &&NodeView| {
            let stands_by = view.standbys.contains(&listed.node);
            (cluster.crowding(view, listed), !stands_by, cluster.held(listed.node), listed.node)
        };
        let best = cluster.possible_voters(view).filter(|listed| listed.up).min_by_key(rank)?.node;
        Some(if view.standbys.contains(&best) { Change::Promote(best) } else { Change::Add(best) })
    }

    /// The voter to remove: never the leader; preferably one that is down, then a drained or excluded one, then the worst placed.
    fn least_needed(cluster: &ClusterView<'_>, view: &ShardView) -> Option<NodeId> {
        let others = view.voters.iter().copied().filter(|voter| *voter != view.leader);
        others.max_by_key(|&voter| {
            let listed = cluster.node(voter);
            let duty = listed.filter(|listed| listed.up).map(|listed| listed.duty);
            let is_gone = duty.is_none_or(|duty| duty == Duty::Nothing) || cluster.is_excluded(view.shard, voter);
            (duty.is_none(), is_gone, listed.map(|listed| cluster.crowding(view, listed)), voter)
        })
    }
}

impl ClusterView<'_> {
    pub(super) fn region(&self, node: NodeId) -> Option<&str> {
        self.node(node).map(|view| view.region.as_str())
    }

    /// The nodes that may become further voters of a shard, whether or not they are up.
    fn possible_voters(&self, view: &ShardView) -> impl Iterator<Item = &NodeView> {
        let allowed = self.allowed(view.shard);
        let in_service =
            self.nodes.iter().filter(move |listed| listed.duty != Duty::Nothing && allowed.contains(&listed.region));
        in_service.filter(|listed| !view.voters.contains(&listed.node))
    }

    /// The voters of a shard, each with its region.
    pub(super) fn placed(&self, view: &ShardView) -> Vec<(NodeId, &str)> {
        view.voters.iter().map(|voter| (*voter, self.region(*voter).unwrap_or_default())).collect()
    }

    /// How badly `node` suits a voter of the shard: it is far from the leader of a zoned shard, or shares domains with other voters.
    fn crowding(&self, view: &ShardView, node: &NodeView) -> (usize, usize, usize) {
        let others = || view.voters.iter().filter(|voter| **voter != node.node).filter_map(|voter| self.node(*voter));
        let in_zone = others().filter(|other| node.place().shares_zone(other.place())).count();
        let on_machine = others().filter(|other| node.place().shares_machine(other.place())).count();
        if self.homes.zoned.contains(&view.shard) {
            (usize::from(self.region(view.leader) != Some(&node.region)), in_zone, on_machine)
        } else {
            (others().filter(|other| other.region == node.region).count(), in_zone, on_machine)
        }
    }

    /// The home that an operator gives a shard: the region of `node`.
    pub(super) fn manual_home(&self, shard: ShardId, node: NodeId) -> Result<(ShardId, String, HomeSource), String> {
        if !self.shards.contains_key(&shard) {
            return Err(format!("there is no shard {shard}, or it has no leader just now"));
        }
        let Some(view) = self.node(node) else {
            return Err(format!("there is no node {node}: `icefarm admin nodes` lists them"));
        };
        self.check_home(shard, &view.region)?;
        Ok((shard, view.region.clone(), HomeSource::Operator))
    }
}
