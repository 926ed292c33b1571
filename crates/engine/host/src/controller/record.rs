//! The cluster record in the directory: the world's id, the nodes' keys and the policy. The controller completes it, and reports which
//! policy is in force.

use crate::clock::Mono;
use crate::cluster::Cluster;
use placement::ClusterPolicy;
use primitives::FeatureLevel;
use shard::state::State;
use wire::{Directory, Order, PolicyReport, PolicySource, Unmet};

/// The orders that complete the record in `state`, the state of the directory's shard.
pub(super) fn missing_orders(now: Mono, cluster: &Cluster, state: &State) -> Vec<Order> {
    let Some(game) = state.game().filter(|_| state.level() >= FeatureLevel::THIRD) else { return Vec::new() };
    let (directory, mut orders) = (state.directory(), Vec::new());
    let record = directory.record();
    if record.world.is_none() {
        orders.push(Order::Identify(cluster.world_or_new(), Box::new(game.rules().clone())));
    }
    let unrecorded =
        directory.nodes().keys().filter(|node| !record.keys.contains_key(node) && cluster.is_reachable(now, **node));
    let keys: Vec<_> = unrecorded.filter_map(|node| Some((*node, cluster.key_of(*node)?))).collect();
    if !keys.is_empty() {
        orders.push(Order::Keys(keys));
    }
    let (files, adopted) = (unanimous_files(now, cluster, directory), directory.adopted_policy());
    let is_new = files.book.is_some() && files.book != adopted.book
        || files.replace_after_s.is_some() && files.replace_after_s != adopted.replace_after_s;
    if is_new {
        orders.push(Order::PolicyFiles(Box::new(files)));
    }
    orders
}

/// The policy that the controller follows. Below feature level 3 the directory has none, and earlier releases do not report their files,
/// so the files of the majority count.
pub(super) fn policy_in_force(now: Mono, cluster: &Cluster, state: &State) -> ClusterPolicy {
    let directory = state.directory();
    let recorded = directory.record().policy.clone();
    if recorded.book.is_some() && recorded.replace_after_s.is_some() {
        return recorded;
    }
    let most = cluster.policy_files().of_majority();
    let files =
        if state.level() >= FeatureLevel::THIRD { unanimous_files(now, cluster, directory).book } else { most.book };
    let files = files.filter(|book| book.since() <= state.level().max(FeatureLevel::THIRD));
    let replace_after_s = recorded.replace_after_s.or(most.replace_after_s);
    ClusterPolicy { book: recorded.book.or(files), replace_after_s, ..recorded }
}

fn unanimous_files(now: Mono, cluster: &Cluster, directory: &Directory) -> ClusterPolicy {
    let members =
        cluster.founding().nodes.iter().chain(directory.nodes().keys()).filter(|node| !directory.was_removed(**node));
    cluster.policy_files().unanimous(members.map(|node| (*node, cluster.is_reachable(now, *node))))
}

/// The answer to [`wire::DirectoryAsk::Policy`].
pub(super) fn policy_report(now: Mono, cluster: &Cluster, state: &State, unmet: Unmet) -> PolicyReport {
    let directory = state.directory();
    let ClusterPolicy { book, replace_after_s, read_standbys, .. } = policy_in_force(now, cluster, state);
    let recorded = directory.record().policy.book.as_ref();
    let source = match book {
        None => PolicySource::Defaults,
        Some(_) if recorded.is_some() && recorded != directory.adopted_policy().book.as_ref() => PolicySource::Operator,
        Some(_) => PolicySource::Files,
    };
    let [world_files, live_files] = cluster.policy_files().groups();
    PolicyReport {
        shards: cluster.founding().shards,
        book: book.unwrap_or_default(),
        source,
        replace_after_s: replace_after_s.unwrap_or(ClusterPolicy::REPLACE_AFTER_S),
        world_files,
        live_files,
        unmet,
        read_standbys,
    }
}
