//! A model of the nodes and the shards. It answers a controller's polls, and carries out its actions at once.

use super::{StoppedShard, Work};
use crate::clock::{Micros, Mono};
use crate::controller::{Action, Controller};
use paxos::NodeId;
use placement::directory::HOME;
use placement::homes::Distances;
use placement::planner::ShardView;
use placement::splits::{Cut, Load, LoadProfile, Peak};
use placement::{ClusterPolicy, Impairments, Location, ShardId};
use primitives::{Bucket, Millis};
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{ShardChange, StatusReport};
use wire::splits::HotSpot;
use wire::{Change, ClusterSnapshot, Directory, Order, Unmet};

/// The time between two polls while the controller has work, and while it waits.
const BUSY_STEP: Micros = Micros::from_secs(1);
const IDLE_STEP: Micros = Micros::from_secs(11);
/// The controller is at rest after this many idle polls. Together they outlast its longest timer, the grace period of standbys.
const IDLE_POLLS: u32 = 5;
const MAX_POLLS: u32 = 20_000;

pub(super) struct Model {
    controller: Controller,
    directory: Directory,
    now: Mono,
    /// The log time at which the model began.
    epoch: Millis,
    up: BTreeSet<NodeId>,
    impairments: Impairments,
    shards: BTreeMap<ShardId, ShardView>,
    rates: BTreeMap<ShardId, u64>,
    hot_spots: Vec<HotSpot>,
    distances: Distances,
    work: Work,
}

impl Model {
    pub fn new(snapshot: ClusterSnapshot, impairments: Impairments) -> Self {
        let ClusterSnapshot { directory, level, founded, policy, up, shards, rates, hot_spots, distances } = snapshot;
        let mut controller = Controller::new(up.first().copied().unwrap_or(NodeId(1)), founded);
        controller.level = level;
        controller.set_policy(policy);

        let homes = directory.homes().values().map(|home| home.since);
        let epoch = homes.fold(directory.by_hand(), Millis::max);
        let shards = shards.into_iter().map(|view| (view.shard, view)).collect();
        let (now, work) = (Mono(0), Work::default());
        Self { controller, directory, now, epoch, up, impairments, shards, rates, hot_spots, distances, work }
    }

    pub fn add_nodes(&mut self, nodes: &BTreeMap<NodeId, Location>) {
        for (&node, location) in nodes {
            self.order(Order::List(node, location.clone()));
            self.up.insert(node);
        }
    }

    /// Refuses a policy that the cluster would refuse.
    pub fn admit(&mut self, policy: &ClusterPolicy) -> Result<(), String> {
        self.controller.level = self.controller.level.max(policy.since());
        self.controller.view(self.now, &self.directory).admit(policy, self.controller.founded)
    }

    /// Stops these nodes. Returns how many shards elect another leader.
    pub fn lose(&mut self, nodes: &BTreeSet<NodeId>) -> u32 {
        self.up.retain(|node| !nodes.contains(node));
        self.now = self.now.plus(IDLE_STEP);

        let mut elections = 0;
        let elects =
            |view: &&mut ShardView| nodes.contains(&view.leader) && has_quorum(view, &self.up, &self.impairments);
        for view in self.shards.values_mut().filter(elects) {
            let candidates: Vec<NodeId> = view.voters.iter().copied().filter(|node| self.up.contains(node)).collect();
            view.leader = candidates[view.shard.0 as usize % candidates.len()];
            elections += 1;
        }
        elections
    }

    /// Runs the controller under `policy`. Returns whether it came to rest.
    pub fn settle(&mut self, policy: &ClusterPolicy, progress: &mut dyn FnMut(&Work)) -> bool {
        // The wait before a silent node is replaced is skipped, unless it is endless.
        let replace_after_s = Some(u64::from(policy.replace_after_s != Some(0)));
        self.controller.set_policy(ClusterPolicy { replace_after_s, ..policy.clone() });

        let mut idle_polls = 0;
        for _ in 0..MAX_POLLS {
            if idle_polls == IDLE_POLLS || !self.has_controller() {
                return true;
            }
            self.poll(if idle_polls == 0 { BUSY_STEP } else { IDLE_STEP });

            let actions = self.controller.step(self.now, &self.directory);
            let changes = actions.into_iter().map(|action| self.carry_out(action)).filter(|changed| *changed).count();
            idle_polls = if changes > 0 { 0 } else { idle_polls + 1 };
            progress(&self.work);
        }
        false
    }

    /// Lets time pass, and has every node that is up report.
    fn poll(&mut self, passed: Micros) {
        self.now = self.now.plus(passed);
        for (shard, rate) in &self.rates {
            if let Some(view) = self.shards.get_mut(shard) {
                view.commands += rate * passed.0 / 1_000_000;
            }
        }

        let mut reports: BTreeMap<NodeId, StatusReport> = BTreeMap::new();
        for (node, listed) in self.directory.nodes().iter().filter(|(node, _)| self.up.contains(node)) {
            let round_trips = self.distances.from(&listed.location.region).map(|(to, time)| (to.to_owned(), time));
            let (location, round_trips) = (listed.location.clone(), round_trips.collect());
            reports.insert(*node, StatusReport { location, round_trips, roster: u64::MAX, ..StatusReport::default() });
        }
        for view in self.served() {
            reports.entry(view.leader).and_modify(|report| report.leads.push(view.clone()));
            view.members().for_each(|member| _ = reports.entry(member).and_modify(|report| report.replicas += 1));
        }

        self.controller.begin_poll(self.now, self.up.iter().copied());
        for (node, report) in reports {
            self.controller.handle_report(self.now, node, report);
        }
    }

    /// Returns whether the action has changed anything.
    fn carry_out(&mut self, action: Action) -> bool {
        match action {
            Action::Order(order) => self.order(order),
            Action::Change { shard, configuration, change, .. } => {
                let is_current = self.shards.get(&shard).is_some_and(|view| view.configuration == configuration);
                is_current && self.change(shard, change).is_some()
            }
            Action::AskProfile { shard, load, .. } => {
                if let Some(profile) = self.profile(shard, load) {
                    self.controller.handle_profile(self.now, shard, load, profile);
                }
                false
            }
            Action::SendRoster(..) => false,
        }
    }

    fn order(&mut self, order: Order) -> bool {
        self.controller.note_ordered();
        self.directory.apply(self.epoch.plus(self.now.0 / 1_000), order).is_ok()
    }

    /// Makes a change as the shard's leader would. `None` if the leader would refuse it.
    fn change(&mut self, shard: ShardId, change: ShardChange) -> Option<()> {
        let before = self.shards.get(&shard)?;
        let mut view = before.clone();
        match change {
            ShardChange::Split(at) => return self.split(view, at),
            ShardChange::Freeze => return self.merge(&view),
            ShardChange::Quorum(_) | ShardChange::Members(_) | ShardChange::Demote { .. } => {
                reconfigure(&mut view, change);
            }
        }

        let joined = view.members().find(|node| !before.members().any(|member| member == *node));
        let mut promoted = view.voters.iter().filter(|voter| !before.voters.contains(voter));
        let is_live = has_quorum(&view, &self.up, &self.impairments) && self.is_up(view.leader);
        if view == *before
            || !is_live
            || !promoted.all(|node| self.is_up(*node))
            || joined.is_some_and(|node| !self.is_up(node))
        {
            return None;
        }

        self.work.handovers += u64::from(view.leader != before.leader);
        if let Some(node) = joined {
            self.work.copies += 1;
            *self.work.fields.entry(node).or_default() += view.fields;
            if self.region(node) != self.region(view.leader) {
                self.work.fields_between_regions += view.fields;
            }
        }
        self.shards.insert(shard, view);
        Some(())
    }

    fn split(&mut self, mut parent: ShardView, at: Bucket) -> Option<()> {
        let (first, last) = Some(parent.buckets).filter(|(first, last)| *first < at && at <= *last)?;
        let share = |load: u64| load * (u64::from(last.0 - at.0) + 1) / (u64::from(last.0 - first.0) + 1);
        let (shard, fields) = (self.directory.next_child_at(at), share(parent.fields));
        let child = ShardView { shard, fields, buckets: (at, last), ended: Vec::new(), ..parent.clone() };
        (parent.fields, parent.buckets.1) = (parent.fields - fields, Bucket(at.0 - 1));

        if let Some(rate) = self.rates.get(&parent.shard).copied() {
            self.rates.extend([(parent.shard, rate - share(rate)), (shard, share(rate))]);
        }
        self.shards.extend([(parent.shard, parent), (shard, child)]);
        self.work.splits += 1;
        Some(())
    }

    fn merge(&mut self, child: &ShardView) -> Option<()> {
        let parent =
            self.shards.values_mut().find(|view| view.buckets.1.0.checked_add(1) == Some(child.buckets.0.0))?;
        (parent.fields, parent.buckets.1) = (parent.fields + child.fields, child.buckets.1);
        parent.ended.push(child.shard);
        self.shards.remove(&child.shard).map(drop)
    }

    fn profile(&self, shard: ShardId, load: Load) -> Option<LoadProfile> {
        let view = self.shards.get(&shard)?;
        let (buckets @ (first, last), total) = match load {
            Load::Fields => (view.buckets, view.fields),
            Load::Commands => (view.buckets, self.rates.get(&shard).copied()?),
            Load::Journal => return None,
        };

        let is_hot = self.hot_spots.iter().any(|spot| (spot.shard, spot.load) == (shard, load));
        let cut =
            (first < last && !is_hot).then(|| Cut { at: Bucket(first.0.midpoint(last.0) + 1), lighter: total / 2 });
        Some(LoadProfile { buckets, total, cut, peak: Peak { bucket: first, load: total, chunk: None } })
    }

    pub fn has_controller(&self) -> bool {
        self.served().any(|view| view.buckets.0 == HOME)
    }

    /// The shards that have a quorum.
    pub fn served(&self) -> impl Iterator<Item = &ShardView> {
        self.shards.values().filter(|view| has_quorum(view, &self.up, &self.impairments))
    }

    pub fn stopped(&self) -> Vec<StoppedShard> {
        let stopped = |view: &ShardView| StoppedShard {
            shard: view.shard,
            fields: view.fields,
            has_copy: view.members().any(|node| self.is_up(node)),
        };
        self.shards.values().filter(|view| !has_quorum(view, &self.up, &self.impairments)).map(stopped).collect()
    }

    pub fn degraded(&self) -> Vec<ShardId> {
        self.served()
            .filter(|view| !view.voters.iter().all(|voter| self.is_up(*voter)))
            .map(|view| view.shard)
            .collect()
    }

    pub fn unmet(&self) -> Unmet {
        if self.has_controller() { self.controller.check_policy(self.now, &self.directory) } else { Unmet::default() }
    }

    pub fn is_up(&self, node: NodeId) -> bool {
        self.up.contains(&node)
    }

    pub fn region(&self, node: NodeId) -> &str {
        self.directory.nodes().get(&node).map_or("", |listed| &listed.location.region)
    }

    pub fn regions(&self) -> BTreeSet<&str> {
        self.directory.nodes().values().map(|listed| listed.location.region.as_str()).collect()
    }

    /// The lasting home of a shard.
    pub fn home(&self, view: &ShardView) -> Option<&str> {
        self.directory.record().homes.of(view.buckets.0)
    }

    pub fn distances(&self) -> &Distances {
        &self.distances
    }

    pub fn into_work(self) -> Work {
        self.work
    }
}

/// Whether the voters that are `up` can elect a leader and decide.
fn has_quorum(view: &ShardView, up: &BTreeSet<NodeId>, impairments: &Impairments) -> bool {
    if *impairments != Impairments::default() {
        return view
            .quorum()
            .is_some_and(|quorum| impairments.leaves_quorum(view.shard, &quorum, |node| up.contains(&node)));
    }

    // A rehearsal asks this for every shard in every poll, so the usual case builds no quorum system.
    match view.quorum.as_deref() {
        Some(quorum) => quorum.is_prepare_quorum(up) && quorum.is_accept_quorum(up),
        None => 2 * view.voters.iter().filter(|voter| up.contains(voter)).count() > view.voters.len(),
    }
}

/// Applies a change of a shard's leader, members or quorum system. A change of the voters resets the quorums to majorities.
pub(in crate::controller) fn reconfigure(view: &mut ShardView, change: ShardChange) {
    let (leaves, votes) = match change {
        ShardChange::Split(_) | ShardChange::Freeze => return,
        ShardChange::Members(Change::Lead(to)) => return view.leader = to,
        ShardChange::Quorum(quorum) => {
            view.quorum = Some(quorum).filter(|quorum| !quorum.is_majority());
            (None, None)
        }
        ShardChange::Members(Change::Add(node)) if view.members().any(|member| member == node) => return,
        ShardChange::Members(Change::Add(node)) => {
            view.standbys.push(node);
            (None, None)
        }
        ShardChange::Demote { old, new } => {
            reconfigure(view, new.map_or(Change::Remove(old), |new| Change::Replace { old, new }).into());
            return view.standbys.push(old);
        }
        ShardChange::Members(Change::Promote(node)) => (None, Some(node)),
        ShardChange::Members(Change::Remove(node)) => (Some(node), None),
        ShardChange::Members(Change::Replace { old, new }) => (Some(old), Some(new)),
    };

    if votes.is_some() || leaves.is_some_and(|node| view.voters.contains(&node)) {
        view.quorum = None;
    }
    view.standbys.retain(|standby| ![leaves, votes].contains(&Some(*standby)));
    view.voters.retain(|voter| ![leaves, votes].contains(&Some(*voter)));
    view.voters.extend(votes);
    view.configuration += 1;
}
