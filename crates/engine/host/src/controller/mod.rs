//! The controller: polls the status of all nodes, advances the jobs and moves in the directory, and plans new ones.
//!
//! It runs on the leader of the directory's shard. All durable state is in the directory, and a move's progress follows from the shard's
//! members, so the next controller resumes where this one stopped, and every step is idempotent.
//!
//! * A step is taken once all nodes have answered, or at the next poll, so it rests on fresh reports.
//! * Most steps take less time than a probe interval. So in a small cluster the controller polls again at once while it makes progress.
//! * A node that has just recovered gets nothing for a while, so that flapping moves no shards.
//! * A replica moves in three steps: the new node becomes a standby, catches up, and takes the old one's vote. If the old one leads, it
//!   hands over first, so that no claim waits for an election.
//! * A shard's leader follows its players, unless the policy or an operator places it. Such changes are rate-limited.
//! * A shard that is read from another region gets a standby there, within that region's budget.
//! * Replicas, quorums and regions converge on the policy, one step at a time.
//! * A shard above a limit of the policy is split, unless one bucket has nearly all of its load. Its parts merge again when
//!   the load is long gone.
//! * Paused jobs make no progress, and a shard that an operator has placed is pinned.
//!
//! Invariant: the controller only requests changes. A shard's leader refuses one that would leave it without a quorum, or was planned for
//! another configuration.
//!
//! | module | content |
//! |---|---|
//! | `status_report` | a node's answer to a status poll |
//! | `cluster_view` | the cluster as of the last poll, and the moves and jobs that follow from it |
//! | `move_budget` | how many replicas each node may send and receive at a time |
//! | `locality` | where the players are: homes, voters and quorums by region |
//! | `lasting_homes` | the homes that the policy assigns |
//! | `residency` | the replicas, homes and policies that `only_in` excludes |
//! | `remote_copies`, `standbys` | a shard's copy outside its home region; adding and removing those, and standbys for readers |
//! | `auto_split`, `auto_merge`, `split_merge` | which shards to split, and which to merge; the steps of both |
//! | `relocation` | the controller's own move away from a cut link |
//! | `controls` | pins, stored settings and rolling restarts |
//! | `compliance`, `risks` | which shards meet the policy; which of them a single loss would stop |
//! | `record` | the world's id, the nodes' keys and the policy in the directory |
//! | `requests`, `reports` | operators' requests, and the reports on shards and regions |
//! | `rehearsal` | a controller that runs on a model of the cluster, for `admin simulate` |

mod auto_merge;
mod auto_split;
mod cluster_view;
mod compliance;
mod controls;
mod lasting_homes;
mod locality;
mod move_budget;
mod record;
pub mod rehearsal;
mod relocation;
mod remote_copies;
mod reports;
mod requests;
mod residency;
mod risks;
mod split_merge;
mod standbys;
mod status_report;

pub use controls::ControlStatus;
pub(crate) use requests::Reply;
pub(crate) use status_report::{large_journals, standby_report, status_report, wallet_counts};

use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use crate::replicas::Replicas;
use crate::routing::RoutingTable;
use auto_merge::QuietChildren;
use auto_split::Profiles;
use cluster_view::{ClusterView, change};
use locality::Locality;
use paxos::NodeId;
use placement::directory::{Control, Duty, HOME, Restart};
use placement::planner::{NodeView, ShardView};
use placement::splits::{Load, LoadProfile};
use placement::{ClusterPolicy, Homes, PolicyBook, ShardId};
use primitives::{FeatureLevel, Millis};
use relocation::Relocation;
use shard::state::State;
use standbys::Needless;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use wire::peer::{ShardChange, StatusReport};
use wire::splits::HotSpot;
use wire::vitals::PlacementRisks;
use wire::{Change, Directory, Order, Roster, Unmet};

/// How long a status report stays valid.
const REPORT_TTL: Micros = Micros::from_ms(2_500);
/// The time between polls while no job or move is in progress.
const IDLE_POLL_INTERVAL: Micros = Micros::from_secs(1);
/// The time between polls while each step leads to the next.
const MIN_POLL_GAP: Micros = Micros::from_ms(50);
/// Rebalancing waits until the same nodes have been up for this long.
pub const STABLE_PERIOD: Micros = Micros::from_secs(10);
/// The time between plans. It is below the poll interval, because the time that nodes take to answer varies.
const PLAN_INTERVAL: Micros = Micros(IDLE_POLL_INTERVAL.0 - 100_000);
/// The pause after a plan that found nothing to do. In a large cluster, planning takes long enough to delay claims.
const IDLE_PLAN_INTERVAL: Micros = Micros::from_secs(10);
/// Up to this many shards, steps do not wait for the next probe round, nor moves for the next regular plan.
const SMALL_CLUSTER_SHARDS: usize = 1_024;
/// A move to a node that is silent for this long is cancelled.
const MOVE_TARGET_TIMEOUT: Micros = Micros::from_secs(30);
/// A remote copy whose node is silent for this long gets a successor. A shard has only one, so this cannot wait as long as for a voter.
const REMOTE_COPY_TIMEOUT: Micros = Micros::from_secs(15);
/// For this long, balancing does not return a shard to the node that it has taken it from, unless the shard is idle.
const HANDOVER_MEMORY: Micros = Micros::from_secs(600);

/// The state of the directory's shard, if this node leads that shard and so runs the controller.
pub(crate) fn led_directory<'a>(routing: &RoutingTable, replicas: &'a Replicas) -> Option<&'a State> {
    let replica = replicas.get(routing.directory_shard()).filter(|replica| replica.is_serving())?;
    Some(replica.state()).filter(|state| state.level() >= FeatureLevel::SECOND)
}

/// What the controller wants done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Propose this to the directory.
    Order(Order),
    /// Ask the shard's leader for this change.
    Change { leader: NodeId, shard: ShardId, configuration: u64, change: ShardChange },
    /// Send this node the roster.
    SendRoster(NodeId, Box<Roster>),
    /// Ask the shard's leader how this load is spread.
    AskProfile { leader: NodeId, shard: ShardId, load: Load },
}

impl Action {
    /// The shards whose members this is about to change.
    fn shards(&self) -> Vec<ShardId> {
        match self {
            Self::Change { shard, .. } => vec![*shard],
            Self::Order(Order::Split(decision)) => vec![decision.shard],
            Self::Order(Order::Control(control)) => {
                if let Control::Split(decision) = **control {
                    vec![decision.shard]
                } else {
                    Vec::new()
                }
            }
            Self::Order(order) => order.moves().iter().map(|next| next.shard).collect(),
            Self::SendRoster(..) | Self::AskProfile { .. } => Vec::new(),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Controller {
    me: NodeId,
    /// The numbers of shards and voters at founding.
    founded: (u32, usize),
    policy: ClusterPolicy,
    /// The feature level of the directory's shard.
    level: FeatureLevel,
    /// When the shards were last checked against the policy, and those that did not meet it.
    unmet: (Mono, Unmet),
    /// As of the same check.
    risks: PlacementRisks,
    /// What each node has reported, except for the shards that it leads, and when.
    reports: BTreeMap<NodeId, (Mono, StatusReport)>,
    /// Each shard as its leader last reported it, and when. The entry bridges a change of leader, during which no node reports it.
    shards: BTreeMap<ShardId, (Mono, ShardView)>,
    /// The standbys that had not caught up in those reports.
    lagging: BTreeMap<ShardId, Vec<NodeId>>,
    /// The entries of the large journals in those reports.
    journals: BTreeMap<ShardId, u64>,
    /// The number of wallets in those reports.
    wallets: BTreeMap<ShardId, u64>,
    locality: Locality,
    relocation: Relocation,
    needless: Needless,
    profiles: Profiles,
    quiet_children: QuietChildren,
    /// When balancing took each busy shard from a node.
    handed_over: BTreeMap<(ShardId, NodeId), Mono>,
    /// When the rolling restart was last seen to change.
    restart_renewed: Option<(Mono, Restart)>,
    /// The shards that no split can help, as of the last plan, the worst first.
    hot_spots: Vec<HotSpot>,
    /// The log time of the newest home that a plan has taken into account.
    homes_at: Millis,
    silent_since: BTreeMap<NodeId, Mono>,
    up: BTreeSet<NodeId>,
    /// The nodes that have recovered lately, and when.
    recovered: BTreeMap<NodeId, Mono>,
    /// Since when the same nodes have been up.
    stable_since: Mono,
    planned_at: Mono,
    polled_at: Mono,
    first_poll: Option<Mono>,
    /// When a report last showed that a shard has been split or merged.
    range_changed_at: Option<Mono>,
    /// The nodes whose answers the next step waits for.
    awaited: BTreeSet<NodeId>,
    /// The last step's actions, and since when they have been the same. Polls back off while a step makes no progress.
    last: (Vec<Action>, Mono),
    /// How many orders of the last step the directory has yet to apply.
    orders: usize,
    /// When to poll again ahead of the next probe round.
    repoll_at: Option<Mono>,
    /// Until then no moves are planned, unless a job or a move is in progress.
    idle_until: Mono,
}

impl Controller {
    /// `founded` has the numbers of shards and voters at founding.
    pub fn new(me: NodeId, founded: (u32, usize)) -> Self {
        Self {
            me,
            founded,
            policy: ClusterPolicy::default(),
            unmet: (Mono(0), Unmet::default()),
            level: FeatureLevel::NEWEST,
            locality: Locality::new(PolicyBook::default().policies(founded.0)),
            relocation: Relocation::default(),
            needless: Needless::default(),
            profiles: Profiles::default(),
            quiet_children: QuietChildren::new(),
            handed_over: BTreeMap::new(),
            restart_renewed: None,
            journals: BTreeMap::new(),
            wallets: BTreeMap::new(),
            hot_spots: Vec::new(),
            homes_at: Millis(0),
            reports: BTreeMap::new(),
            shards: BTreeMap::new(),
            lagging: BTreeMap::new(),
            risks: PlacementRisks::default(),
            silent_since: BTreeMap::new(),
            up: BTreeSet::new(),
            recovered: BTreeMap::new(),
            stable_since: Mono(0),
            planned_at: Mono(0),
            polled_at: Mono(0),
            first_poll: None,
            range_changed_at: None,
            awaited: BTreeSet::new(),
            last: (Vec::new(), Mono(0)),
            orders: 0,
            repoll_at: None,
            idle_until: Mono(0),
        }
    }

    pub fn set_policy(&mut self, policy: ClusterPolicy) {
        if policy.book != self.policy.book {
            self.locality.set_policy(policy.book.clone().unwrap_or_default().policies(self.founded.0));
            self.idle_until = Mono(0);
        }
        self.policy = policy;
    }

    /// The shards that did not meet the policy at the last check; none if this node is not the controller.
    pub fn unmet(&self) -> &Unmet {
        &self.unmet.1
    }

    /// What a single loss would do, as of the last check; nothing if this node is not the controller.
    pub fn risks(&self) -> &PlacementRisks {
        &self.risks
    }

    /// The shards that no split can help, the worst first; none if this node is not the controller.
    pub fn hot_spots(&self) -> &[HotSpot] {
        &self.hot_spots
    }

    /// The shards that do not meet the policy now.
    pub fn check_policy(&self, now: Mono, directory: &Directory) -> Unmet {
        self.view(now, directory).unmet(self.founded.1)
    }

    /// The replicas of a node that is silent for this long are replaced.
    fn replace_after(&self) -> Micros {
        match self.policy.replace_after_s.unwrap_or(ClusterPolicy::REPLACE_AFTER_S) {
            0 => Micros::MAX,
            seconds => Micros::from_secs(seconds),
        }
    }

    /// Drops all state, because this node does not lead the directory's shard.
    pub fn deactivate(&mut self) {
        self.repoll_at = None;
        if !self.reports.is_empty() {
            *self = Self::new(self.me, self.founded);
        }
    }

    /// Whether to poll now: in every probe round while the directory is `busy`, and otherwise at the idle interval.
    pub fn is_poll_due(&self, now: Mono, busy: bool) -> bool {
        let is_early = !self.awaited.is_empty() && now < self.polled_at.plus(MIN_POLL_GAP);
        let is_next = self.next_poll().is_some_and(|at| now >= at);
        !is_early && (busy || is_next || now >= self.polled_at.plus(IDLE_POLL_INTERVAL))
    }

    /// When to poll ahead of the next probe round.
    pub fn next_poll(&self) -> Option<Mono> {
        self.repoll_at.filter(|_| self.orders == 0 && self.awaited.is_empty())
    }

    /// The directory has applied one of the last step's orders.
    pub fn note_ordered(&mut self) {
        self.orders = self.orders.saturating_sub(1);
    }

    /// Begins a poll that awaits the `reachable` nodes. Returns whether the last poll is incomplete, in which case its step is due now.
    pub fn begin_poll(&mut self, now: Mono, reachable: impl Iterator<Item = NodeId>) -> bool {
        self.polled_at = now;
        self.repoll_at = None;
        self.first_poll.get_or_insert(now);
        !std::mem::replace(&mut self.awaited, reachable.chain([self.me]).collect()).is_empty()
    }

    /// Returns whether this report completes the poll.
    pub fn handle_report(&mut self, now: Mono, node: NodeId, mut report: StatusReport) -> bool {
        for view in std::mem::take(&mut report.leads) {
            self.locality.update_rate(now, &view);
            let known = self.shards.get(&view.shard);
            if known.is_none_or(|(_, known)| view.configuration >= known.configuration) {
                if known.is_some_and(|(_, known)| known.buckets != view.buckets) {
                    self.range_changed_at = Some(now);
                }

                // The former leaders of merged shards may have reported them a moment ago.
                view.ended.iter().for_each(|child| _ = self.shards.remove(child));
                match report.standbys.as_mut().and_then(|standbys| standbys.lagging.remove(&view.shard)) {
                    Some(nodes) => self.lagging.insert(view.shard, nodes),
                    None => self.lagging.remove(&view.shard),
                };
                match report.balancing.as_mut().and_then(|balancing| balancing.journals.remove(&view.shard)) {
                    Some(entries) => self.journals.insert(view.shard, entries),
                    None => self.journals.remove(&view.shard),
                };
                self.wallets.insert(view.shard, report.wallets.remove(&view.shard).unwrap_or(0));
                self.shards.insert(view.shard, (now, view));
            }
        }
        self.locality.handle_report(now, node, &mut report);
        self.reports.insert(node, (now, report));
        self.awaited.remove(&node) && self.awaited.is_empty()
    }

    /// Takes a leader's answer to [`Action::AskProfile`].
    pub fn handle_profile(&mut self, now: Mono, shard: ShardId, load: Load, profile: LoadProfile) {
        if self.shards.contains_key(&shard) {
            self.profiles.insert(now, shard, load, profile);
        }
    }

    /// Takes the next steps, and completes the cluster record. `state` is that of the directory's shard.
    pub fn reconcile(&mut self, now: Mono, cluster: &Cluster, state: &State) -> Vec<Action> {
        self.set_policy(record::policy_in_force(now, cluster, state));
        self.level = state.level();
        let own = Self::directory_view(&self.shards);
        let handover = own.and_then(|own| self.relocation.plan(now, cluster, state.directory(), own));

        let mut actions = self.step(now, state.directory());
        actions.extend(handover);
        actions.extend(record::missing_orders(now, cluster, state).into_iter().map(Action::Order));
        actions
    }

    fn directory_view(shards: &BTreeMap<ShardId, (Mono, ShardView)>) -> Option<&ShardView> {
        shards.values().map(|(_, view)| view).find(|view| view.buckets.0 == HOME)
    }

    fn step(&mut self, now: Mono, directory: &Directory) -> Vec<Action> {
        let actions = self.next_actions(now, directory);
        self.remember_handovers(now, directory, &actions);
        self.orders = actions.iter().filter(|action| matches!(action, Action::Order(_))).count();
        if actions != self.last.0 {
            self.last = (actions.clone(), now);
        }
        let pause = MIN_POLL_GAP.max(now.since(self.last.1) / 2);
        let is_changing = actions.iter().any(|action| !matches!(action, Action::AskProfile { .. }));
        self.repoll_at = (is_changing && self.shards.len() <= SMALL_CLUSTER_SHARDS).then(|| now.plus(pause));
        actions
    }

    /// Notes the busy shards that leave a leader in service, whether for balancing or as part of a move.
    fn remember_handovers(&mut self, now: Mono, directory: &Directory, actions: &[Action]) {
        self.handed_over.retain(|_, at| now.since(*at) < HANDOVER_MEMORY);
        for action in actions {
            if let Action::Change { leader, shard, change: ShardChange::Members(Change::Lead(_)), .. } = *action
                && self.locality.is_busy(shard)
                && directory.effective_duty(leader) == Duty::Full
            {
                self.handed_over.insert((shard, leader), now);
            }
        }
    }

    fn next_actions(&mut self, now: Mono, directory: &Directory) -> Vec<Action> {
        self.update_liveness(now, directory);
        let mut actions = self.sync_nodes(directory);
        if self.level >= FeatureLevel::SIXTH {
            actions.extend(self.maintain_controls(now, directory));
        }
        let is_gone = |node| self.silent_since.get(&node).is_some_and(|since| now.since(*since) > MOVE_TARGET_TIMEOUT);
        let (cluster, next) = self.view(now, directory).advance_moves(is_gone);
        actions.extend(next);
        actions.extend(cluster.advance_splits_and_merges());
        let is_stable = now.since(self.stable_since) > STABLE_PERIOD;
        if now < self.planned_at.plus(PLAN_INTERVAL) {
            if cluster.moves.len() < directory.moves().len() && cluster.shards.len() <= SMALL_CLUSTER_SHARDS {
                actions.extend(cluster.begin_moves(is_stable));
            }
            cluster.demote_last_remote_voters(self.level, &mut actions);
            return actions;
        }
        actions.extend(cluster.replace_lost());
        actions.extend(cluster.evict_standbys());
        let holds_data = |(_, report): &(Mono, StatusReport)| report.replicas > 0 || report.cheers > Some(0);
        // A new controller cannot yet tell a node that is down from one whose first report was lost.
        let is_new = self.first_poll.is_some_and(|since| now.since(since) <= REPORT_TTL);
        actions.extend(cluster.end_jobs(|node| self.reports.get(&node).map_or(is_new, holds_data)));
        let homes = self.locality.choose_homes(now, &cluster);
        actions.extend((!homes.is_empty()).then(|| Action::Order(Order::Homes(homes.clone()))));
        actions.extend(self.locality.fit_voters(&cluster, self.founded.1));
        let is_silent = |node| self.silent_since.get(&node).is_some_and(|since| now.since(*since) > REPORT_TTL);
        let is_down = |node| is_silent(node) || directory.was_removed(node);
        let (fits, checked) = self.locality.fit_quorums(&cluster, (is_stable, self.policy.book.is_some()), is_down);
        actions.extend(fits);
        let is_due = cluster.shards.len() <= SMALL_CLUSTER_SHARDS || now >= self.unmet.0.plus(IDLE_PLAN_INTERVAL);
        let unmet = is_due.then(|| (cluster.unmet(self.founded.1), cluster.risks()));
        let homes_at = directory.homes().values().map(|home| home.since).max().unwrap_or_default();
        let mut idle_until = self.idle_until;
        if directory.is_busy() || now >= self.idle_until || homes_at > self.homes_at {
            let begun = cluster.begin_moves(is_stable);
            // Plan again as soon as the cluster is stable.
            let pause_end =
                if is_stable { now.plus(IDLE_PLAN_INTERVAL) } else { self.stable_since.plus(STABLE_PERIOD) };
            idle_until = if begun.is_empty() { pause_end } else { now };
            actions.extend(begun);
        }

        cluster.demote_last_remote_voters(self.level, &mut actions);
        if self.level >= FeatureLevel::FOURTH {
            let busy = |actions: &[Action]| actions.iter().flat_map(Action::shards).collect();
            let (splits, hot_spots) = cluster.plan_splits(now, &busy(&actions));
            actions.extend(splits);
            let (merges, quiet_children) = cluster.plan_merges(now, &self.quiet_children, &busy(&actions));
            actions.extend(merges);

            let (steps, needless) = cluster.fit_standbys(now, &self.needless, &busy(&actions));
            actions.extend(steps.into_iter().chain(cluster.fit_home_map().map(Action::Order)));
            self.needless = needless;
            self.hot_spots = hot_spots;
            self.quiet_children = quiet_children;
        }

        (self.homes_at, self.idle_until) = (homes_at, idle_until);
        self.planned_at = now;
        if let Some((unmet, risks)) = unmet {
            self.risks = risks;
            self.unmet = (now, unmet);
        }
        self.locality.decay(now, &homes);
        self.locality.note_checked(checked);
        self.profiles.expire(now);
        actions
    }

    /// Expires old reports, and updates which nodes are up.
    fn update_liveness(&mut self, now: Mono, directory: &Directory) {
        self.reports.retain(|_, (at, _)| now.since(*at) <= REPORT_TTL);
        self.shards.retain(|_, (at, _)| now.since(*at) <= REPORT_TTL);
        self.lagging.retain(|shard, _| self.shards.contains_key(shard));
        self.journals.retain(|shard, _| self.shards.contains_key(shard));
        self.wallets.retain(|shard, _| self.shards.contains_key(shard));
        let up: BTreeSet<NodeId> = self.reports.keys().copied().filter(|node| !directory.was_removed(*node)).collect();
        self.silent_since.retain(|node, _| !up.contains(node) && directory.nodes().contains_key(node));
        for &node in directory.nodes().keys().filter(|node| !up.contains(node)) {
            self.silent_since.entry(node).or_insert(now);
        }
        // A node that answers a new controller's first polls has not recovered from anything.
        if self.first_poll.is_some_and(|since| now.since(since) > REPORT_TTL) {
            self.recovered.extend(up.difference(&self.up).map(|node| (*node, now)));
        }
        self.recovered.retain(|node, at| up.contains(node) && now.since(*at) <= STABLE_PERIOD);
        if up != self.up {
            (self.up, self.stable_since) = (up, now);
        }
    }

    /// Records the nodes' locations and manual placements, and distributes the roster. This node gets it last: once it knows that a node
    /// was removed, it can no longer send that node the roster.
    fn sync_nodes(&self, directory: &Directory) -> Vec<Action> {
        let mut actions = Vec::new();
        for (&node, (_, report)) in &self.reports {
            let listed = directory.nodes().get(&node);
            if listed.is_none_or(|listed| listed.location != report.location) && !directory.was_removed(node) {
                actions.push(Action::Order(Order::List(node, report.location.clone())));
            }
        }
        // Before there was a directory, only operators could change the members of a shard.
        let has_changed = directory.is_empty() && self.shards.values().any(|(_, view)| view.configuration > 0);
        let at_least = if has_changed { Millis(1) } else { Millis(0) };
        let placed = self.reports.values().map(|(_, report)| report.by_hand.max(at_least));
        actions.extend(placed.max().filter(|at| *at > directory.by_hand()).map(|at| Action::Order(Order::ByHand(at))));
        let behind = |(&node, (_, report)): (&NodeId, &(Mono, StatusReport))| {
            Some((node, Box::new(directory.roster_after(report.roster)?)))
        };
        let mut behind: Vec<(NodeId, Box<Roster>)> = self.reports.iter().filter_map(behind).collect();
        if behind.len() > 1 {
            behind.retain(|(node, _)| *node != self.me);
        }
        actions.extend(behind.into_iter().map(|(node, roster)| Action::SendRoster(node, roster)));
        actions
    }

    fn view<'a>(&'a self, now: Mono, directory: &'a Directory) -> ClusterView<'a> {
        let node = |(&node, listed): (&NodeId, &placement::directory::NodeRecord)| NodeView {
            node,
            region: listed.location.region.clone(),
            zone: listed.location.zone.clone(),
            machine: listed.location.machine.clone(),
            duty: directory.effective_duty(node),
            up: self.up.contains(&node),
            back: self.recovered.contains_key(&node),
            lost: self.silent_since.get(&node).is_some_and(|since| now.since(*since) >= self.replace_after()),
            paused: directory.jobs_under_way().any(|(_, job)| job.paused && job.task.node() == Some(node)),
        };
        // A shard may have added a node just as that node was removed from the cluster.
        let voters = self.shards.values().flat_map(|(_, view)| &view.voters);
        let strays: BTreeSet<NodeId> = voters.copied().filter(|node| directory.was_removed(*node)).collect();
        let stray = |node| NodeView {
            node,
            region: String::new(),
            zone: String::new(),
            machine: String::new(),
            duty: Duty::Nothing,
            up: false,
            back: false,
            lost: true,
            paused: false,
        };
        let mut nodes: Vec<NodeView> =
            directory.nodes().iter().map(node).chain(strays.into_iter().map(stray)).collect();
        nodes.sort_by_key(|view| view.node);

        let is_complete = split_merge::spans_all_buckets(self.shards.values().map(|(_, view)| view.buckets));
        let shards = self.shards.iter().map(|(&shard, (_, view))| (shard, view)).collect();
        let homes = Homes {
            pinned: directory.pinned().iter().copied().chain(self.new_placements(directory).into_keys()).collect(),
            former_leaders: self.handed_over.keys().copied().collect(),
            are_rates_settled: self.locality.are_rates_settled(now, self.shards.keys()),
            ..self.locality.homes(directory, &nodes, &shards)
        };
        let lists_all = self.up.iter().all(|node| directory.nodes().contains_key(node));
        let (moves, loads) = (directory.moves().clone(), OnceCell::new());
        let is_absent = |since: &Mono| now.since(*since) >= REMOTE_COPY_TIMEOUT;
        ClusterView {
            level: self.level,
            lagging: &self.lagging,
            journals: &self.journals,
            wallets: &self.wallets,
            policy: &self.policy,
            held: Self::directory_view(&self.shards).filter(|_| self.relocation.holds_shard(now)).map(|own| own.shard),
            replaces_silent: self.replace_after() < Micros::MAX,
            absent: self.silent_since.iter().filter(|(_, since)| is_absent(since)).map(|(node, _)| *node).collect(),
            directory,
            moves,
            nodes,
            shards,
            is_complete,
            lists_all,
            homes,
            loads,
            policies: self.locality.policies(),
            readers: self.locality.readers(),
            profiles: &self.profiles,
            read_standby_budget: self.policy.read_standby_budget(self.shards.len().max(self.founded.0 as usize)),
        }
    }
}

#[cfg(test)]
mod tests;
