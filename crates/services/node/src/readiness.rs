//! Diagnoses why the node cannot serve, for `/readyz` and the log.

use crate::clock::micros;
use crate::watchdog::Watchdog;
use gateway::{Missing, Readiness};
use host::{DiskDoubt, Host, Mono};
use paxos::{Incarnation, NodeId};
use placement::Founding;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use wire::{DiskState, PeerRefusal};

/// Nodes that boot together have all met within this time. Until then, a silent peer does not count as lost.
const STARTUP_GRACE: Duration = Duration::from_secs(10);

/// Facts about the data directory, cached so that diagnoses need no disk access.
#[derive(Debug)]
pub(crate) struct DataInfo {
    pub node: NodeId,
    pub path: PathBuf,
    /// The directory is a copy that the peers have not yet confirmed as current.
    pub copied: bool,
    /// The path of the founding marker, unless permits decide instead.
    pub marker: Option<PathBuf>,
    /// The disk's incarnation, if it waits for a founding permit.
    pub awaited_permit: Option<Incarnation>,
}

impl DataInfo {
    fn disk_problem(&self, state: DiskState) -> Option<String> {
        let problem = match state {
            DiskState::Sound => return None,
            DiskState::Stalled => {
                "is stalled: a write to it has timed out; this node continues by itself when writes are in time"
            }
            DiskState::Full => "is full: free space on it; this node then continues by itself",
        };
        Some(format!("the disk of {} {problem}", self.path.display()))
    }
}

/// Updated at intervals by the driver, and read by the gateway.
#[derive(Debug)]
pub(crate) struct NodeReadiness {
    state: Mutex<State>,
    pub watchdog: Watchdog,
}

#[derive(Debug)]
struct State {
    missing: Vec<Missing>,
    stops: bool,
    /// After this time, shards that lack a quorum no longer make this node unready: no other node could serve them either.
    lenient_from: Option<Mono>,
    /// The warnings that were already logged, by [`Missing::what`] or by file.
    warned: BTreeSet<&'static str>,
}

impl Readiness for NodeReadiness {
    fn missing(&self) -> Vec<Missing> {
        let state = self.lock();
        let stops = Missing { what: "stopping", detail: "the node is stopping: use another one".into() };
        state.missing.iter().cloned().chain(state.stops.then_some(stops)).collect()
    }

    fn stalled(&self) -> Option<Missing> {
        self.watchdog.expired()
    }

    fn stops(&self) -> bool {
        self.lock().stops
    }
}

impl NodeReadiness {
    /// The state of a node that has not recovered yet.
    pub fn starting() -> Self {
        let missing = vec![Missing { what: "recovery", detail: "the node is starting".into() }];
        let state = State { missing, stops: false, lenient_from: None, warned: BTreeSet::new() };
        Self { state: Mutex::new(state), watchdog: Watchdog::start() }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reports the node as unready, so that load balancers drain it.
    pub fn announce_stop(&self) {
        self.lock().stops = true;
    }

    /// Recomputes the reasons why the node is not ready.
    pub fn update(&self, now: Mono, host: &Host, data: &DataInfo, key_problem: Option<String>) {
        let mut state = self.lock();
        let State { missing, lenient_from, warned, .. } = &mut *state;
        missing.clear();
        if host.is_removed() {
            let detail = "this node was removed from the cluster: stop it, and use another one".to_owned();
            return missing.push(Missing { what: "removed", detail });
        }
        for (file, differs) in ["world.toml", "live.toml"].into_iter().zip(host.files_disagree()) {
            if !differs {
                warned.remove(file);
            } else if warned.insert(file) {
                tracing::warn!(
                    "the policy in {file} differs between nodes, so no edit takes effect: `icefarm admin status` names them"
                );
            }
        }
        if let Some((by, why)) = host.shut_out() {
            let detail = explain_refusal(data.node, by, why);
            if warned.insert("refused") {
                tracing::error!("this node is refused, and serves nobody: {detail}");
            }
            return missing.push(Missing { what: "refused", detail });
        }
        if let Some(detail) = key_problem {
            if warned.insert("keys") {
                tracing::error!("{detail}");
            }
            missing.push(Missing { what: "keys", detail });
        }
        let disk = data.disk_problem(host.disk_state(now));
        missing.extend(disk.map(|detail| Missing { what: "disk", detail }));

        let is_outage = host.is_nothing_served(now);
        if host.is_ready() && !is_outage {
            *lenient_from = Some(now);
            return;
        }
        let is_lenient = now >= *lenient_from.get_or_insert(now.plus(micros(STARTUP_GRACE)));
        if is_lenient && host.serves_what_it_can() && !is_outage {
            return;
        }
        if let Some((shards, by)) = host.disowned() {
            let detail = format!(
                "{by} has met this node with another disk: in {shards} shards its votes do not count until it is removed \
                 from each and added again (icefarm admin repair {})",
                data.node
            );
            if warned.insert("incarnation") {
                tracing::warn!(data = %data.path.display(), "this disk is a new one: if the old one is sound, stop this node and put it back: {detail}");
            }
            missing.push(Missing { what: "incarnation", detail });
        }
        match host.doubt() {
            Some(DiskDoubt::Unconfirmed(nodes)) if data.copied => {
                let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
                let detail = format!(
                    "{} was copied: this node votes once {} has said that it knows of nothing newer. Start it, or if this is the newest \
                     copy there is, stop this node and run: icefarm admin adopt {}",
                    data.path.display(),
                    nodes.join(" and "),
                    data.path.display()
                );
                missing.push(Missing { what: "copy", detail });
            }
            Some(DiskDoubt::RolledBack { by, boot: start }) => {
                let detail = format!(
                    "{} was rolled back to an older copy: {by} remembers start {} of this node, which is not in it. So this node does not \
                     vote. If the other nodes are sound, empty the directory and add the node again (icefarm admin repair {}); if the \
                     whole cluster was rolled back, stop it and run this for each node's data: icefarm admin adopt {}",
                    data.path.display(),
                    start.boot,
                    data.node,
                    data.path.display()
                );
                missing.push(Missing { what: "copy", detail });
            }
            Some(DiskDoubt::Unconfirmed(_)) | None => {}
        }
        if let Some(detail) = founding_problem(host, data, missing.is_empty()) {
            // While nodes start together, they all wait for each other for a moment.
            if (is_lenient || host.disputes_rules().is_some()) && warned.insert("founding") {
                tracing::warn!("{detail}");
            }
            missing.push(Missing { what: "founding", detail });
        }
        let (leaderless, lost) = (host.leaderless(), host.without_quorum());
        if leaderless == 0 && is_outage && missing.is_empty() {
            let detail =
                "no shard is served: no leader that this node hears has a quorum of voters that can write".to_owned();
            missing.push(Missing { what: "leader", detail });
        }
        if leaderless > 0 || missing.is_empty() {
            let mut detail = format!("{leaderless} shards have no leader that this node follows");
            if lost > 0 {
                let _ = write!(detail, "; for {lost} of them, too few voters are heard whose votes count");
            }
            missing.push(Missing { what: "leader", detail });
        }
    }
}

/// Why the node does not vote in shards that still have their initial members. Unmet peers are reported only if there is `no_other_reason`.
fn founding_problem(host: &Host, data: &DataInfo, no_other_reason: bool) -> Option<String> {
    if let Some((node, theirs)) = host.contradicted() {
        let (theirs, ours) = (describe_founding(theirs), describe_founding(host.founding()));
        return Some(format!(
            "the files of {node} say {theirs}, and those here {ours}: make them the same, and restart the nodes whose files you change"
        ));
    }
    if !no_other_reason {
        return None;
    }
    if host.refuses_to_found() {
        let Some(marker) = &data.marker else {
            return Some(format!(
                "{} is a new data directory, so {} waits for nodes that have the world's data. If there is no world yet, run this for \
                 every founder: icefarm cluster found {0}",
                data.path.display(),
                data.node
            ));
        };
        return Some(format!(
            "the cluster has been founded before, and {} is a new data directory: {} founds no second world, and waits for the nodes that \
             have the data. To begin a new world on purpose, stop all nodes, and on each delete the data directory and {}",
            data.path.display(),
            data.node,
            marker.display()
        ));
    }
    if let Some(node) = host.disputes_rules() {
        return Some(format!(
            "the world file of {node} has other rules than the one here: make them the same, and restart the nodes whose files you change"
        ));
    }
    let unmet: Vec<String> = host.unmet().iter().map(ToString::to_string).collect();
    (!unmet.is_empty()).then(|| {
        format!("a new node votes once every other node of the cluster has met it: {} has not yet", unmet.join(", "))
    })
}

fn describe_founding(Founding { seed, shards, voters, nodes }: &Founding) -> String {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    format!("{shards} shards, {voters} voters, {} and a world of seed {}", nodes.join(", "), seed.0)
}

/// Tells an operator why `by` refuses `node`, and what to do.
pub(crate) fn explain_refusal(node: NodeId, by: NodeId, why: PeerRefusal) -> String {
    match why {
        PeerRefusal::OtherWorld => format!(
            "{node} and {by} belong to different worlds that were founded from the same files. Stop the nodes of the world that \
             you do not want; see \"A node is refused\" in docs/runbook.md"
        ),
        PeerRefusal::NumberTaken => format!(
            "the number {node} is taken: {by} knows another node by it, with another key. Delete the newer node's folder, and run \
             `icefarm cluster add-node` in the cluster's own folder"
        ),
        PeerRefusal::Stray => format!(
            "{by} has no record of {node}, although {node} has data of this cluster: it joined after the copy that {by} was \
             restored from. If the whole cluster was restored, stop {node}; see \"A node is refused\" in docs/runbook.md"
        ),
    }
}
