//! Answers operators' requests about jobs, placement and the policy, or turns them into orders for the directory.

use super::cluster_view::ClusterView;
use super::{Controller, controls, record, split_merge};
use crate::clock::{Micros, Mono};
use crate::cluster::Cluster;
use paxos::NodeId;
use placement::directory::{Control, Job, JobOutcome, Task};
use placement::planner::{Limits, Plan};
use placement::{ShardId, ShardMap};
use primitives::FeatureLevel;
use shard::game::{RuleBook, check_rules_version};
use shard::state::State;
use std::collections::BTreeSet;
use wire::controls::ControlAsk;
use wire::{ClusterSnapshot, Directory, DirectoryAnswer, DirectoryAsk, Order, PolicyReport, Refusal, Unmet};

/// Within this time, a new controller has a report from every shard that has a leader.
const WARM_UP_PERIOD: Micros = Micros::from_secs(5);
/// The refusal of a request that will be possible in a moment.
const RETRY_SOON: Refusal = Refusal::Overloaded { retry_after_ms: 100 };

/// What becomes of an operator's request.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Reply {
    /// The controller knows the answer.
    Answer(DirectoryAnswer),
    /// The directory has to take this order first.
    Propose(Order),
}

impl Controller {
    /// Handles an operator's request. `state` is that of the directory's shard, if this node leads it and it has a directory.
    pub fn handle_request(
        &mut self,
        now: Mono,
        cluster: &Cluster,
        map: &ShardMap,
        state: Option<&State>,
        ask: DirectoryAsk,
    ) -> Result<Reply, Refusal> {
        // A new cluster reaches every feature level in a moment.
        let too_early =
            |level, reason: &str| if cluster.upgrade().is_near(level) { RETRY_SOON } else { cannot(reason.to_owned()) };
        let Some(state) = state else {
            let reason = "the cluster has no directory yet: `icefarm admin upgrade finalize` makes one once all nodes answer \
                          (if one is lost, see \"A machine is lost\" in docs/runbook.md)";
            return Err(too_early(FeatureLevel::SECOND, reason));
        };
        self.set_policy(record::policy_in_force(now, cluster, state));
        self.level = state.level();
        let is_stored = matches!(&ask, DirectoryAsk::Control(ask) if **ask != ControlAsk::Read)
            || matches!(ask, DirectoryAsk::ApplyPolicy { .. } | DirectoryAsk::Rotate(_) | DirectoryAsk::Adopt(_));
        if is_stored && state.level() < ask.since() {
            let what = if ask.since() <= FeatureLevel::THIRD {
                "its policy, its keys and optional mechanics"
            } else if matches!(ask, DirectoryAsk::Adopt(_)) {
                "collections, guards, calls, first orders and crops that need buildings"
            } else if matches!(ask, DirectoryAsk::Control(_)) {
                "settings, pins, a pause of balancing and rolling restarts"
            } else if ask.since() >= FeatureLevel::SEVENTH {
                "only_in and reserve"
            } else {
                "zones, shares, budgets and limits for splits"
            };
            let reason = format!(
                "the cluster stores {what} from feature level {} on: run `icefarm admin upgrade finalize` first",
                ask.since()
            );
            return Err(too_early(ask.since(), &reason));
        }
        let (directory, ask) = (state.directory(), resolve_range_task(map, ask).map_err(cannot)?);
        let ask = with_mechanics_in_force(state, ask);
        if self.is_early(now, directory, &ask) || self.awaits_new_shard(now, &ask) {
            return Err(RETRY_SOON);
        }

        if ask == DirectoryAsk::Begin(Task::Rebalance) {
            self.handed_over.clear();
        }

        let may_pass_soon = awaits_listing(directory, cluster.detector().reachable(), &ask);
        let refuse = |reason| if may_pass_soon { RETRY_SOON } else { cannot(reason) };
        let policy_report = |unmet| record::policy_report(now, cluster, state, unmet);
        Ok(match self.ask(now, directory, map.shards().len(), ask, policy_report).map_err(refuse)? {
            // New rules are validated when they are applied, at every level.
            Reply::Propose(order) if state.level() >= FeatureLevel::THIRD && !matches!(order, Order::Rules(_)) => {
                Reply::Propose(Order::AtRevision(directory.revision(), Box::new(order)))
            }
            reply @ (Reply::Propose(_) | Reply::Answer(_)) => reply,
        })
    }

    /// Whether the request must wait, because this controller is new and some nodes have yet to report or be listed.
    pub(super) fn is_early(&self, now: Mono, directory: &Directory, ask: &DirectoryAsk) -> bool {
        let concerns_shards = matches!(
            ask,
            DirectoryAsk::Begin(_)
                | DirectoryAsk::Move(..)
                | DirectoryAsk::Home(..)
                | DirectoryAsk::ApplyPolicy { .. }
                | DirectoryAsk::ReviewPolicy(_)
                | DirectoryAsk::Policy
                | DirectoryAsk::Snapshot
        ) || matches!(ask, DirectoryAsk::Control(ask) if matches!(**ask, ControlAsk::Pin(..)));
        let is_new = self.first_poll.is_none_or(|since| now.since(since) < WARM_UP_PERIOD);
        let is_listed =
            self.reports.keys().all(|node| directory.nodes().contains_key(node) || directory.was_removed(*node));
        concerns_shards && is_new && !(is_listed && self.knows_all_shards())
    }

    /// Whether a job must wait, because the child of a split has yet to elect a leader and report. The operator cannot foresee an automatic
    /// split, so a refusal would fail scripts at random.
    pub(super) fn awaits_new_shard(&self, now: Mono, ask: &DirectoryAsk) -> bool {
        matches!(ask, DirectoryAsk::Begin(_))
            && self.range_changed_at.is_some_and(|at| now.since(at) < WARM_UP_PERIOD)
            && !self.knows_all_shards()
    }

    fn knows_all_shards(&self) -> bool {
        split_merge::spans_all_buckets(self.shards.values().map(|(_, view)| view.buckets))
    }

    /// Answers an operator. An error says why something cannot be done. `shards` is the number of shards of the world.
    pub(super) fn ask(
        &self,
        now: Mono,
        directory: &Directory,
        shards: usize,
        ask: DirectoryAsk,
        policy_report: impl FnOnce(Unmet) -> PolicyReport,
    ) -> Result<Reply, String> {
        let mut cluster = self.view(now, directory);
        if matches!(ask, DirectoryAsk::Plan | DirectoryAsk::Begin(Task::Rebalance)) {
            // An operator's rebalance unpins all shards.
            cluster.homes.pinned.clear();
            cluster.homes.former_leaders.clear();
        }
        let has_pins = self.level >= FeatureLevel::SIXTH;

        let answer = match ask {
            // A client that was interrupted repeats its request.
            DirectoryAsk::Begin(Task::Remove(node)) if directory.was_removed(node) => {
                let is_that = |job: &Job| job.task == Task::Remove(node) && job.ending == Some(JobOutcome::Done);
                let done = directory.jobs().iter().find(|(_, job)| is_that(job)).map(|(id, _)| *id);
                DirectoryAnswer::Done(Some(done.ok_or_else(|| format!("{node} has left the cluster already"))?))
            }
            DirectoryAsk::Begin(task) => {
                cluster.allow(task)?;
                return Ok(Reply::Propose(Order::Begin { task, of: cluster.size(task)? }));
            }
            DirectoryAsk::Undrain(node) => return Ok(Reply::Propose(Order::Undrain(node))),
            DirectoryAsk::Pause(job, paused) => return Ok(Reply::Propose(Order::Pause(job, paused))),
            DirectoryAsk::Move(shard, from, to) => {
                let moves = cluster.manual_move(shard, from, to)?;
                return Ok(Reply::Propose(match moves[..] {
                    [begun] if has_pins => controls::order(Control::Move(begun)),
                    _ => Order::Moves(moves),
                }));
            }
            DirectoryAsk::Home(shard, node) => {
                let home = cluster.manual_home(shard, node)?;
                let order =
                    if has_pins { controls::order(Control::Home(shard, home.1)) } else { Order::Homes(vec![home]) };
                return Ok(Reply::Propose(order));
            }
            DirectoryAsk::Control(ask) => return cluster.control(*ask),
            DirectoryAsk::AdoptKeepingMechanics(book) => return adopt(&cluster, book),
            DirectoryAsk::Adopt(rules) => return adopt(&cluster, rules),
            DirectoryAsk::Split(shard) | DirectoryAsk::Merge(shard, _) => {
                return Err(format!("there is no shard {shard}"));
            }
            DirectoryAsk::Why(shard)
                if cluster.is_complete && !cluster.shards.contains_key(&shard) && !directory.has_ended(shard) =>
            {
                return Err(format!("there is no shard {shard}"));
            }
            DirectoryAsk::Why(shard) => DirectoryAnswer::Why(cluster.why(shard)),
            DirectoryAsk::Regions => DirectoryAnswer::Regions(cluster.regions(&self.reports)),
            DirectoryAsk::Rules => cluster.rules(shards),
            DirectoryAsk::ApplyPolicy { policy, dry_run } => {
                cluster.admit(&policy, self.founded)?;
                if !dry_run {
                    return Ok(Reply::Propose(Order::Policy(policy)));
                }
                DirectoryAnswer::Done(None)
            }
            DirectoryAsk::ReviewPolicy(policy) => {
                cluster.admit(&policy, self.founded)?;
                DirectoryAnswer::Review(cluster.review(&policy, self.founded))
            }
            DirectoryAsk::Rotate(step) => return Ok(Reply::Propose(Order::Rotate(step))),
            DirectoryAsk::Policy => DirectoryAnswer::Policy(Box::new(policy_report(self.check_policy(now, directory)))),
            DirectoryAsk::Snapshot => DirectoryAnswer::Snapshot(Box::new(self.snapshot(&cluster))),
            DirectoryAsk::Jobs => DirectoryAnswer::Jobs(cluster.jobs()),
            DirectoryAsk::Plan => {
                let on_hold = directory.is_balancing_suspended();
                DirectoryAnswer::Plan(Plan { on_hold, ..cluster.plan(Limits::NONE) })
            }
            _ => return Err("the controller does not know this request".to_owned()),
        };
        Ok(Reply::Answer(answer))
    }

    pub(super) fn snapshot(&self, cluster: &ClusterView<'_>) -> ClusterSnapshot {
        let rates = cluster.homes.busy.iter().filter(|(_, rate)| **rate > 0);
        ClusterSnapshot {
            directory: cluster.directory.clone(),
            level: self.level,
            founded: self.founded,
            policy: self.policy.clone(),
            up: self.up.clone(),
            shards: cluster.shards.values().map(|view| (*view).clone()).collect(),
            rates: rates.map(|(shard, rate)| (*shard, *rate)).collect(),
            hot_spots: self.hot_spots.clone(),
            distances: cluster.homes.distances.clone(),
        }
    }
}

/// Whether a job on a node may be refused only because a new node is ready, and the next poll has yet to list it.
pub(super) fn awaits_listing(directory: &Directory, reachable: &BTreeSet<NodeId>, ask: &DirectoryAsk) -> bool {
    matches!(ask, DirectoryAsk::Begin(task) if task.node().is_some())
        && reachable.iter().any(|node| !directory.nodes().contains_key(node) && !directory.was_removed(*node))
}

fn cannot(reason: String) -> Refusal {
    Refusal::CannotChange { reason }
}

/// Turns a request to split or merge into a task, by finding the bucket to split at or the shard that ends.
fn resolve_range_task(map: &ShardMap, ask: DirectoryAsk) -> Result<DirectoryAsk, String> {
    if let DirectoryAsk::Split(shard) | DirectoryAsk::Begin(Task::Split { shard, .. }) = ask {
        let at = map.middle(shard).ok_or_else(|| format!("there is no shard {shard}, or it has a single bucket"))?;
        return Ok(DirectoryAsk::Begin(Task::Split { shard, at }));
    }
    let DirectoryAsk::Merge(one, other) = ask else { return Ok(ask) };
    if let Some((child, _)) =
        [(one, other), (other, one)].into_iter().find(|(child, left)| map.left_neighbour(*child) == Some(*left))
    {
        return Ok(DirectoryAsk::Begin(Task::Merge(child)));
    }
    Err(match [one, other].into_iter().find(|shard: &ShardId| map.ended().has(*shard)) {
        Some(ended) => format!("shard {ended} has ended: it was merged into its left neighbour"),
        None => format!(
            "cannot merge shards {one} and {other}: only a split-off shard can merge into its left neighbour \
             (`icefarm admin shards` shows their buckets)"
        ),
    })
}

/// Completes a new rule book with the world's mechanics. The directory has rules only once an operator has changed the founding ones.
fn with_mechanics_in_force(state: &State, ask: DirectoryAsk) -> DirectoryAsk {
    let in_force = state.directory().rules().or_else(|| Some(state.game()?.rules()));
    match (ask, in_force) {
        (DirectoryAsk::AdoptKeepingMechanics(mut book), Some(rules)) => {
            book.mechanics = rules.mechanics.clone();
            DirectoryAsk::Adopt(book)
        }
        (ask, _) => ask,
    }
}

fn adopt(cluster: &ClusterView<'_>, rules: Box<RuleBook>) -> Result<Reply, String> {
    check_rules_version(Some(cluster.rules_version()), rules.version).map_err(|error| error.to_string())?;
    Ok(Reply::Propose(Order::Rules(rules)))
}
