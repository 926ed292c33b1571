//! The cluster as of the last status poll, and the steps of moves and jobs that follow from it.

use super::auto_split::Profiles;
use super::move_budget::{Machine, MoveBudget, Transfer, max_moves};
use super::standbys::Readers;
use super::{Action, controls};
use paxos::NodeId;
use placement::directory::{Control, Duty, Job, JobOutcome, Move, Reason, Task};
use placement::planner::{Balancing, Handover, Limits, NodeView, Plan, ShardView, plan};
use placement::{ClusterPolicy, Homes, JobId, Policies, ShardId};
use primitives::FeatureLevel;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::ShardChange;
use wire::{Change, Directory, DirectoryAnswer, JobReport, JobState, Order};

/// How late a manual placement may be reported, including the skew between the nodes' clocks.
const MANUAL_PLACEMENT_LAG_MS: u64 = 5_000;
/// Each handover stalls its shard briefly, so a plan has at most this many, or one per `SHARDS_PER_HANDOVER` shards if that is more.
const MAX_HANDOVERS: usize = 64;
const SHARDS_PER_HANDOVER: usize = 16;

pub(super) struct ClusterView<'a> {
    pub(super) directory: &'a Directory,
    /// The feature level of the directory's shard.
    pub(super) level: FeatureLevel,
    /// The moves in progress. The directory may still list some that have ended.
    pub(super) moves: BTreeMap<ShardId, Move>,
    /// The nodes, by id.
    pub(super) nodes: Vec<NodeView>,
    pub(super) shards: BTreeMap<ShardId, &'a ShardView>,
    /// The standbys that have not caught up, by shard.
    pub(super) lagging: &'a BTreeMap<ShardId, Vec<NodeId>>,
    /// The entries of the large journals, by shard.
    pub(super) journals: &'a BTreeMap<ShardId, u64>,
    /// The number of wallets, by shard.
    pub(super) wallets: &'a BTreeMap<ShardId, u64>,
    /// The nodes that have been silent for so long that their remote copies get successors.
    pub(super) absent: BTreeSet<NodeId>,
    /// The directory's shard, while a cut link keeps balancing from moving it.
    pub(super) held: Option<ShardId>,
    /// Whether the policy lets the replicas of silent nodes be replaced at all.
    pub(super) replaces_silent: bool,
    /// Whether every shard's leader has reported.
    pub(super) is_complete: bool,
    /// Whether the directory lists every node that has reported.
    pub(super) lists_all: bool,
    pub(super) homes: Homes,
    /// The policy in force, and what it means for each shard.
    pub(super) policy: &'a ClusterPolicy,
    pub(super) policies: &'a Policies,
    pub(super) readers: &'a Readers,
    pub(super) profiles: &'a Profiles,
    /// The most standbys for readers in each region.
    pub(super) read_standby_budget: usize,
    /// How many replicas each node has, and how many shards it leads; computed on first use.
    pub(super) loads: OnceCell<BTreeMap<NodeId, (u32, u32)>>,
}

impl ClusterView<'_> {
    pub(super) fn node(&self, node: NodeId) -> Option<&NodeView> {
        self.nodes.get(self.nodes.binary_search_by_key(&node, |view| view.node).ok()?)
    }

    pub(super) fn is_up(&self, node: NodeId) -> bool {
        self.node(node).is_some_and(|view| view.up)
    }

    /// The version of the rules in force, and how many of the world's `shards` have yet to adopt it.
    pub(super) fn rules(&self, shards: usize) -> DirectoryAnswer {
        let version = self.rules_version();
        let there = self.shards.values().filter(|view| view.rules >= version).count();
        DirectoryAnswer::Rules { version, behind: u32::try_from(shards - there.min(shards)).unwrap_or(u32::MAX) }
    }

    pub(super) fn rules_version(&self) -> u32 {
        let latest = self.shards.values().map(|view| view.rules).max().unwrap_or_default();
        self.directory.rules().map_or(latest, |rules| rules.version)
    }

    pub(super) fn plan(&self, limits: Limits) -> Plan {
        let shards: Vec<ShardView> = self.shards.values().map(|view| (*view).clone()).collect();
        let with_pin = |held| Homes { pinned: &self.homes.pinned | &[held].into(), ..self.homes.clone() };
        plan(&self.nodes, &shards, &self.moves, self.held.map(with_pin).as_ref().unwrap_or(&self.homes), limits)
    }

    /// Whether an operator has paused the job that this move belongs to.
    pub(super) fn is_paused(&self, from: NodeId, reason: Reason) -> bool {
        let mut paused = self.directory.jobs_under_way().filter(|(_, job)| job.paused);
        paused.any(|(_, job)| match reason {
            Reason::Uneven => job.task == Task::Rebalance,
            Reason::Drained | Reason::Lost => job.task.node() == Some(from),
            Reason::Asked | Reason::Home | Reason::Crowded | Reason::Zones | Reason::Residency => false,
        })
    }

    /// The move that an operator requests; none if it is done or in progress, since a request may arrive twice.
    pub(super) fn manual_move(&self, shard: ShardId, from: NodeId, to: NodeId) -> Result<Vec<Move>, String> {
        let Some(view) = self.shards.get(&shard) else {
            return Err(format!("there is no shard {shard}, or it has no leader just now"));
        };
        let (moving, votes) = (self.moves.get(&shard), |node| view.voters.contains(&node));
        if moving.map_or(!votes(from) && votes(to), |moving| (moving.from, moving.to) == (from, to)) {
            return Ok(Vec::new());
        }
        let why_not = if let Some(moving) = moving {
            Some(format!("a replica of shard {shard} is on its way from {} to {}", moving.from, moving.to))
        } else if !votes(from) {
            Some(format!("{from} does not vote in shard {shard}"))
        } else if votes(to) {
            Some(format!("{to} votes in shard {shard} already"))
        } else {
            match self.node(to) {
                None => Some(format!("there is no node {to}: `icefarm admin nodes` lists them")),
                Some(node) if !node.up => Some(format!("{to} is silent")),
                Some(node) if node.duty == Duty::Nothing => Some(format!("{to} is drained, or about to be")),
                Some(_) if self.is_excluded(shard, to) => {
                    Some(format!("`only_in` keeps shard {shard} in {}, and {to} is not there", self.allowed(shard)))
                }
                Some(_) => None,
            }
        };
        why_not.map_or(Ok(vec![Move { shard, from, to, reason: Reason::Asked }]), Err)
    }

    /// Takes the next step of every move, and removes the moves that are complete or cancelled from the view.
    pub(super) fn advance_moves(mut self, is_gone: impl Fn(NodeId) -> bool) -> (Self, Vec<Action>) {
        let (mut actions, mut ended) = (Vec::new(), Vec::new());
        for (&shard, moving) in &self.moves {
            let Some(view) = self.shards.get(&shard) else { continue };
            let &Move { from, to, reason, .. } = moving;
            let (old, new) = (view.voters.contains(&from), view.voters.contains(&to));
            // The drain was cancelled.
            let is_needless = reason == Reason::Drained && !self.must_be_empty(from) && !self.is_lost(from);
            let needs_replacing =
                |&voter: &NodeId| voter != from && self.is_lost(voter) && !self.is_paused(voter, Reason::Lost);
            // The move is paused, and blocks the replacement of a lost voter, or of a member in an excluded region.
            let is_in_the_way = self.is_paused(from, reason)
                && (view.voters.iter().any(needs_replacing) || self.excluded_member(view).is_some_and(|it| it != from));
            // If an operator has promoted `to` meanwhile, the shard keeps both voters when the move was optional. It also keeps both when
            // only two of three would remain, which tolerate no failure; another node may then replace `from`.
            let is_optional =
                matches!(reason, Reason::Uneven | Reason::Home | Reason::Crowded | Reason::Zones) || is_needless;
            let is_needed = reason != Reason::Asked && view.voters.len() == 3;
            let keeps_both = old && new && view.voters.len() > 2 && (is_optional || is_needed);
            let is_closed = self.must_be_empty(to) || self.is_excluded(shard, to);
            let is_unwanted = !new && (is_closed || is_needless || is_in_the_way);
            if !old || keeps_both || is_gone(to) || self.is_lost(to) || is_unwanted {
                if !new && view.standbys.contains(&to) && !self.awaits_successor(view, to) {
                    // The request may be lost, so the move stays listed until the standby is gone.
                    actions.push(change(view, Change::Remove(to)));
                } else {
                    ended.push((shard, new && !old));
                }
            } else if !self.is_paused(from, reason) {
                actions.extend(self.next_change(view, from, to).map(|next| change(view, next)));
            }
        }
        if !ended.is_empty() {
            for (shard, _) in &ended {
                self.moves.remove(shard);
            }
            actions.push(Action::Order(Order::Moved(ended)));
        }
        (self, actions)
    }

    /// The next step in moving a replica from the voter `from` to `to`.
    fn next_change(&self, view: &ShardView, from: NodeId, to: NodeId) -> Option<Change> {
        let (votes, stands_by) = (view.voters.contains(&to), view.standbys.contains(&to));
        if !votes && !stands_by {
            return Some(Change::Add(to));
        }
        if view.leader == from && (votes || view.voters.len() > 1) {
            return self.successor(view, from).map(Change::Lead);
        }
        Some(match (votes, view.voters.len()) {
            (true, _) => Change::Remove(from),
            // The only voter cannot be replaced in one step, since it would decide its own removal.
            (false, 1) => Change::Promote(to),
            (false, _) => Change::Replace { old: from, new: to },
        })
    }

    /// The voter that should lead instead of `from`: the nearest to the shard's home, then one that has not just handed it over, and then
    /// the one that leads the fewest shards.
    pub(super) fn successor(&self, view: &ShardView, from: NodeId) -> Option<NodeId> {
        let from_home = |node: NodeId| {
            let (homes, there) = (self.homes.of.get(&view.shard)?, self.region(node)?);
            let nth = homes.iter().position(|home| home == there).map(|nth| nth as u64);
            Some(nth.unwrap_or(homes.len() as u64 + self.homes.distances.between(homes.first()?, there)))
        };
        // Duty ranks first, because a node whose leaders were just drained leads the fewest. It still qualifies: if all voters are drained
        // at once, they must lead each other's shards until others vote.
        let duty = |node| self.node(node).map(|listed| listed.duty);
        let voters = view.voters.iter().copied().filter(|&node| node != from && self.is_up(node));
        let has_led = |node| self.homes.former_leaders.contains(&(view.shard, node));
        voters.min_by_key(|&node| (duty(node), from_home(node), has_led(node), self.load(node).1, node))
    }

    /// Begins a job to replace each lost node.
    pub(super) fn replace_lost(&self) -> Vec<Action> {
        let lost = self.nodes.iter().filter(|node| node.lost && node.duty != Duty::Nothing).map(|node| node.node);
        let lost = lost.filter(|&node| !self.directory.jobs_under_way().any(|(_, job)| job.task.node() == Some(node)));
        let begin = |node| {
            let (task, of) = (Task::Replace(node), self.held(node));
            (of > 0).then_some(Action::Order(Order::Begin { task, of }))
        };
        lost.filter_map(begin).collect()
    }

    /// Whether `node` is drained or removed, and so must hold no replicas.
    pub(super) fn must_be_empty(&self, node: NodeId) -> bool {
        self.directory.was_removed(node) || self.node(node).is_some_and(|view| view.duty == Duty::Nothing)
    }

    /// Whether `node` has been silent for so long that its replicas are replaced.
    pub(super) fn is_lost(&self, node: NodeId) -> bool {
        self.node(node).is_some_and(|view| view.lost)
    }

    /// Removes the standbys from drained, removed and lost nodes, and from excluded regions. Voters leave them by the planner's moves.
    pub(super) fn evict_standbys(&self) -> Vec<Action> {
        let empties = |node| self.must_be_empty(node) || self.is_lost(node);
        let goes = |node: &NodeId| empties(*node) && !self.is_paused(*node, Reason::Drained);
        let is_active = |moving: &Move| !self.is_paused(moving.from, moving.reason);
        let still = self.shards.values().filter(|view| !self.moves.get(&view.shard).is_some_and(is_active));
        let leaving = still.filter_map(|view| {
            let is_due =
                |node: &NodeId| self.is_excluded(view.shard, *node) || goes(node) && !self.outlasts_drain(view, *node);
            Some((view, view.standbys.iter().copied().filter(is_due).find(|node| !self.awaits_successor(view, *node))?))
        });
        leaving.map(|(view, node)| change(view, Change::Remove(node))).collect()
    }

    /// Ends the jobs that are done or have failed. A node `holds_data` if it reports a replica, or a cheer in its outbox.
    pub(super) fn end_jobs(&self, holds_data: impl Fn(NodeId) -> bool) -> Vec<Action> {
        let is_done = |job: &Job| {
            let gone = match job.task {
                Task::Drain(node) | Task::Remove(node) => !holds_data(node),
                Task::DrainLeaders(_) | Task::Replace(_) | Task::Rebalance => true,
                Task::Split { at, .. } => return self.starting_at(at).is_some(),
                Task::Merge(child) => return self.is_merged(child),
            };
            // The remainder of a rebalance is expensive to count.
            let may_be = job.task != Task::Rebalance || !job.paused && self.moves.is_empty();
            // A job includes nodes that were just added, so all must be listed.
            self.is_complete && self.lists_all && gone && may_be && self.remaining(job.task) == 0
        };
        let is_back = |job: &Job| matches!(job.task, Task::Replace(node) if self.is_up(node));
        let ending = |(id, job): (JobId, &Job)| {
            let ending = if is_done(job) {
                JobOutcome::Done
            } else if is_back(job) {
                let of = job.of.max(self.remaining(job.task));
                let moved = of - self.remaining(job.task);
                JobOutcome::Failed(format!("the node is back; {moved} of {of} replicas had moved"))
            } else if self.is_overruled(job) {
                JobOutcome::Failed("an operator has placed something by hand since".to_owned())
            } else {
                return None;
            };
            Some(Action::Order(Order::End(id, ending)))
        };
        self.directory.jobs_under_way().filter_map(ending).collect()
    }

    /// Whether an operator has placed something manually since this rebalance began.
    fn is_overruled(&self, job: &Job) -> bool {
        let placed = self.directory.is_balancing_suspended().then(|| self.directory.by_hand());
        job.task == Task::Rebalance && placed.is_some_and(|at| at.0 > job.begun.0 + MANUAL_PLACEMENT_LAG_MS)
    }

    /// Plans new moves and handovers. The cluster `is_stable` if no node has come or gone lately.
    pub(super) fn begin_moves(&self, is_stable: bool) -> Vec<Action> {
        let mut rebalances = self.directory.jobs_under_way().filter(|(_, job)| job.task == Task::Rebalance);
        let evens = match rebalances.next() {
            Some((_, job)) if job.paused || self.is_overruled(job) => Balancing::Nothing,
            // A leaderless shard is missing from the view, so its nodes would seem underloaded.
            _ if !self.is_complete => Balancing::Nothing,
            _ if self.directory.restart().is_some() => Balancing::Nothing,
            Some(_) => Balancing::Everything,
            None if is_stable && !self.directory.is_balancing_suspended() => Balancing::Large,
            None => Balancing::Nothing,
        };
        let active = || self.moves.values().filter(|moving| !self.is_paused(moving.from, moving.reason));
        let moves = max_moves(self.nodes.len()).saturating_sub(active().count());
        let handovers = MAX_HANDOVERS.max(self.shards.len() / SHARDS_PER_HANDOVER);
        let plan = self.plan(Limits { moves, handovers, evens });
        let mut actions = Vec::new();
        if evens == Balancing::Large && plan.moves.iter().any(|begun| begun.reason == Reason::Uneven) {
            // Rebalancing runs as a job, so that operators see it and can pause it.
            let of = self.remaining(Task::Rebalance);
            let order = if self.level >= FeatureLevel::SIXTH {
                controls::order(Control::Balance(of))
            } else {
                Order::Begin { task: Task::Rebalance, of }
            };
            return vec![Action::Order(order)];
        }
        // While the directory lists a shard's move, the order that ends it would end the next one too.
        let mut seen: BTreeSet<ShardId> = self.directory.moves().keys().copied().collect();
        let mut budget = MoveBudget::default();
        active().for_each(|moving| budget.charge(self.transfer(moving)));
        let mut begun: Vec<Move> = (plan.moves.iter().copied())
            .filter(|begun| !self.is_paused(begun.from, begun.reason) && !self.is_blocked_by_merge(begun))
            .filter(|begun| begun.reason != Reason::Zones || !self.awaits_home(begun.shard))
            .filter(|begun| seen.insert(begun.shard))
            .filter(|begun| budget.try_charge(self.transfer(begun)))
            .collect();

        // The standby of a shard with an even number of voters may be under repair. As a replacement it would leave the shard one short.
        begun.retain(|next| {
            let is_short = |view: &&&ShardView| view.voters.len().is_multiple_of(2) && view.standbys.contains(&next.to);
            let short = self.shards.get(&next.shard).filter(is_short);
            actions.extend(short.map(|view| change(view, Change::Promote(next.to))));
            short.is_none()
        });

        // A moving shard changes its leader as part of the move.
        let free =
            |next: &&Handover| !self.moves.contains_key(&next.shard) && !self.is_paused(next.from, Reason::Drained);
        for handover in plan.handovers.iter().filter(free) {
            let Some(view) = self.shards.get(&handover.shard) else { continue };
            if view.voters.contains(&handover.to) && !seen.contains(&handover.shard) {
                actions.push(change(view, Change::Lead(handover.to)));
            }
        }
        if !begun.is_empty() {
            actions.push(Action::Order(Order::Moves(begun)));
        }
        actions
    }

    fn transfer(&self, next: &Move) -> Transfer {
        let view = self.shards.get(&next.shard);
        let machine = |node: NodeId| {
            let place = self.node(node).map(NodeView::place).unwrap_or_default();
            let mut nodes = self.nodes.iter().filter(|other| place.shares_machine(other.place()));
            Machine { first: nodes.next().map_or(node, |first| first.node), nodes: 1 + nodes.count() }
        };
        Transfer {
            sender: view.map(|view| machine(view.leader)),
            receiver: machine(next.to),
            fields: view.map_or(0, |view| view.fields),
        }
    }

    pub(super) fn held(&self, node: NodeId) -> u32 {
        self.load(node).0
    }

    /// How many replicas `node` has, and how many shards it leads.
    fn load(&self, node: NodeId) -> (u32, u32) {
        let count = || {
            let mut loads: BTreeMap<NodeId, (u32, u32)> = BTreeMap::new();
            for view in self.shards.values() {
                view.members().for_each(|member| loads.entry(member).or_default().0 += 1);
                loads.entry(view.leader).or_default().1 += 1;
            }
            loads
        };
        self.loads.get_or_init(count).get(&node).copied().unwrap_or_default()
    }

    /// How many shards a task has yet to process.
    fn remaining(&self, task: Task) -> u32 {
        let count = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        match task {
            Task::DrainLeaders(node) => count(self.shards.values().filter(|view| view.leader == node).count()),
            Task::Drain(node) | Task::Remove(node) | Task::Replace(node) => self.held(node),
            Task::Rebalance => {
                let plan = self.plan(Limits::NONE);
                count(plan.moves.len() + plan.handovers.len() + self.moves.len())
            }
            Task::Split { at, .. } => u32::from(self.starting_at(at).is_none()),
            Task::Merge(child) => u32::from(!self.is_merged(child)),
        }
    }

    /// How many shards a new job has to process, or why it is impossible.
    pub(super) fn size(&self, task: Task) -> Result<u32, String> {
        if !self.is_complete {
            return Err(
                "some shards have no leader just now, or none that the controller hears: see `icefarm admin status`"
                    .to_owned(),
            );
        }
        if let Some(node) = task.node().filter(|node| !self.directory.nodes().contains_key(node)) {
            return Err(format!("the cluster has no node {node}: see `icefarm admin nodes`"));
        }
        let others = |duty: Duty| {
            let stays = |node: &&NodeView| Some(node.node) != task.node() && node.up && node.duty <= duty;
            self.nodes.iter().filter(stays).count()
        };
        match task {
            Task::DrainLeaders(_) if others(Duty::Full) == 0 => Err("no other node may lead shards".to_owned()),
            Task::DrainLeaders(node) => self.sole_voter_in(node).map_or(Ok(self.remaining(task)), |shard| {
                Err(format!(
                    "nobody but {node} votes in shard {shard}, so nobody else can lead it: give it another voter first \
                     (`icefarm admin replica add {shard} NODE`, then `promote`)"
                ))
            }),
            Task::Drain(_) | Task::Remove(_) => {
                let (left, needed) = (others(Duty::Follow), self.shards.values().map(|view| view.voters.len()).max());
                let needed = needed.unwrap_or(1);
                if left < needed {
                    let others =
                        if left == 1 { "1 other node is".to_owned() } else { format!("{left} other nodes are") };
                    let has_alternative = matches!(task, Task::Drain(_)) && needed > 1;
                    let instead = if has_alternative { ", or drain only the leaders (`--leaders`)" } else { "" };
                    let voters = if needed == 1 { "voter" } else { "voters" };
                    return Err(format!(
                        "{others} up and in service, and a shard has {needed} {voters}: add a node first{instead}"
                    ));
                }
                Ok(self.remaining(task))
            }
            Task::Replace(_) | Task::Rebalance | Task::Split { .. } | Task::Merge(_) => Ok(self.remaining(task)),
        }
    }

    /// A shard of which `node` is the only voter, if there is one.
    fn sole_voter_in(&self, node: NodeId) -> Option<ShardId> {
        self.shards.values().find(|view| view.voters == [node]).map(|view| view.shard)
    }

    pub(super) fn jobs(&self) -> Vec<JobReport> {
        let report = |(&id, job): (&JobId, &Job)| {
            let (state, left, reason) = match &job.ending {
                Some(JobOutcome::Done) => (JobState::Done, 0, String::new()),
                Some(JobOutcome::Failed(reason)) => (JobState::Failed, 0, reason.clone()),
                None if job.paused => {
                    (JobState::Waiting, self.remaining(job.task), "an operator has paused it".to_owned())
                }
                None if job.task == Task::Rebalance && self.directory.restart().is_some() => {
                    (JobState::Waiting, self.remaining(job.task), "a rolling restart is under way".to_owned())
                }
                None if !self.is_complete => {
                    let reason = "some shards have no leader just now".to_owned();
                    (JobState::Waiting, self.remaining(job.task), reason)
                }
                None => self.progress(job),
            };
            let of = job.of.max(left);
            let done = if matches!(job.ending, Some(JobOutcome::Failed(_))) { 0 } else { of - left };
            JobReport { id, task: job.task, state, done, of, reason, paused: job.paused && job.ending.is_none() }
        };
        self.directory.jobs().iter().map(report).collect()
    }

    fn progress(&self, job: &Job) -> (JobState, u32, String) {
        let left = self.remaining(job.task);
        if let Task::Split { .. } | Task::Merge(_) = job.task {
            return (JobState::Running, left, self.range_obstacle(job.task).unwrap_or_default());
        }
        let concerns = |from: NodeId| job.task.node().is_none_or(|node| from == node);
        let moving = self.moves.values().filter(|moving| concerns(moving.from)).count();
        if left == 0 || moving > 0 {
            let reason = if moving > 0 { format!("{moving} replicas are on their way") } else { String::new() };
            return (JobState::Running, left, reason);
        }
        let plan = self.plan(Limits { evens: Balancing::Everything, ..Limits::NONE });
        let mut next = plan.moves.iter().map(|next| next.from).chain(plan.handovers.iter().map(|next| next.from));
        if !next.any(concerns) {
            let (state, reason) = self.without_moves(job.task);
            return (state, left, reason);
        }
        (JobState::Running, left, "the next moves are about to begin".to_owned())
    }

    /// Why a task is not done, although no voter or leader can move.
    fn without_moves(&self, task: Task) -> (JobState, String) {
        if let Task::Drain(node) | Task::Remove(node) | Task::Replace(node) = task {
            if let Some(reason) = self.irreplaceable_copy(node) {
                return (JobState::Waiting, reason);
            }
            if self.shards.values().any(|view| view.standbys.contains(&node)) {
                return (JobState::Running, "its standbys leave when their successors have caught up".to_owned());
            }
        }
        (JobState::Waiting, "no other node can take what is left: add a node".to_owned())
    }
}

pub(super) fn change(view: &ShardView, change: impl Into<ShardChange>) -> Action {
    Action::Change { leader: view.leader, shard: view.shard, configuration: view.configuration, change: change.into() }
}
