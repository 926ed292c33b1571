//! Operators' calls: membership changes, the directory, upgrades, and status reports from all nodes.

use super::Client;
use crate::direct::Unanswered;
use crate::driver::{Call, Operation};
use crate::error::Error;
use crate::player::mismatched_answer;
use crate::profile::NodeEntry;
use crate::status::{self, NodeState, NodeStatus};
use crate::trace::Wait;
use client_proto::Shards;
use client_proto::Success;
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeMap;
use std::sync::PoisonError;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use wire::audit::AuditReport;
use wire::gateways::{GatewayReport, GatewaysAnswer, GatewaysAsk};
use wire::processes::ProcessReport;
use wire::vitals::{Vitals, VitalsAsk};
use wire::{
    AnswerBody, Change, DirectoryAnswer, DirectoryAsk, Refusal, ReplicaChecksums, RequestBody, UpgradeOrder,
    UpgradeReport,
};

const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

impl Client {
    /// Changes the members of a shard, as an operator. Returns once the change has been chosen; repeating it has no
    /// further effect. (For a transfer of leadership, returns once the transfer has begun.)
    pub async fn change(&self, shard: ShardId, change: Change) -> Result<(), Error> {
        match self.ask(Operation::Change { shard, change }).await? {
            Success::Changed => Ok(()),
            _ => Err(mismatched_answer()),
        }
    }

    /// Asks the directory about nodes and moves, or orders a change, as an operator.
    pub async fn directory(&self, ask: DirectoryAsk) -> Result<DirectoryAnswer, Error> {
        match self.ask(Operation::Directory(ask)).await? {
            Success::Directory(answer) => Ok(*answer),
            _ => Err(mismatched_answer()),
        }
    }

    /// Every known node with its report about itself, or the reason why there is none.
    pub async fn nodes(&self) -> Result<Vec<NodeStatus>, Error> {
        let answers = self.ask_all(Operation::Node).await?;
        // A cluster of the first release does not know feature levels.
        let levels = self.upgrade(UpgradeOrder::Status).await.map(|report| report.nodes).unwrap_or_default();
        let connection_errors = self.connection_errors();
        let status = |(entry, answer): (NodeEntry, _)| {
            let state = status::node_state(answer, connection_errors.get(&entry.id));
            let level = levels.iter().find(|level| level.node == entry.id).map(|level| level.data);
            NodeStatus { entry: status::completed(entry, &state), state, level }
        };
        let mut nodes: Vec<NodeStatus> = answers.into_iter().map(status).collect();
        nodes.sort_by_key(|node| node.entry.id);

        // A profile drops a lost node when another takes its address, but it is a member until it is removed.
        for level in levels.iter().filter(|level| !level.heard) {
            if let Err(at) = nodes.binary_search_by_key(&level.node, |node| node.entry.id) {
                let entry =
                    NodeEntry { id: level.node, quic: String::new(), http: String::new(), region: String::new() };
                let state = NodeState::Down("no node hears it, and it is a member until it is removed".to_owned());
                nodes.insert(at, NodeStatus { entry, state, level: Some(level.data) });
            }
        }
        Ok(nodes)
    }

    /// The report of one node about itself, if it answers.
    #[doc(hidden)]
    pub async fn node_report(&self, node: NodeId) -> Option<wire::NodeReport> {
        if let Ok(Success::Node(report)) = self.ask(Operation::Node(node)).await { Some(*report) } else { None }
    }

    /// Every shard, as put together from the nodes' reports about their replicas.
    pub async fn shards(&self) -> Result<Shards, Error> {
        let answers = self.ask_all(Operation::Shards).await?;
        let connection_errors = self.connection_errors();
        let reports = answers.into_iter().map(|(entry, answer)| {
            let replicas = match answer {
                Ok(Success::Shards(replicas)) => Ok(replicas),
                Ok(_) => Err(mismatched_answer().to_string()),
                Err(error) => Err(connection_errors.get(&entry.id).cloned().unwrap_or_else(|| error.to_string())),
            };
            (entry.id, replicas)
        });
        Ok(Shards::merge(reports.collect()))
    }

    /// The checksums of each node's replicas, to be compared with each other, or why a node did not answer. See
    /// [`wire::checksums`].
    pub async fn checksums(&self) -> Result<BTreeMap<NodeId, Result<Vec<ReplicaChecksums>, Error>>, Error> {
        let answers = self.ask_all(Operation::Checksums).await?;
        let answers = answers.into_iter().map(|(entry, answer)| match answer {
            Ok(Success::Checksums(reports)) => (entry.id, Ok(reports)),
            Ok(_) => (entry.id, Err(mismatched_answer())),
            Err(error) => (entry.id, Err(error)),
        });
        Ok(answers.collect())
    }

    /// Returns what the nodes know about the cluster's feature level or, for an operator, lets one of them change it. A
    /// cluster of the first release does not know feature levels, which gives [`Error::Invalid`].
    pub async fn upgrade(&self, order: UpgradeOrder) -> Result<UpgradeReport, Error> {
        let answers = self.ask_all(|node| Operation::Upgrade(node, UpgradeOrder::Status)).await?;
        let reports = answers.into_iter().map(|(entry, answer)| match answer {
            Ok(Success::Upgrade(report)) => Ok((entry.id, *report)),
            Ok(_) => Err(mismatched_answer()),
            Err(error) => Err(error),
        });
        let (reports, errors): (Vec<_>, Vec<_>) = reports.partition(Result::is_ok);
        // Each node counts only its own lagging replicas, and counts none before it has heard of the level.
        let level = reports.iter().flatten().map(|(_, report)| report.cluster).max();
        let behind = |(_, report): &(NodeId, UpgradeReport)| report.behind.max(u32::from(Some(report.cluster) < level));
        let behind = reports.iter().flatten().map(behind).max().unwrap_or_default();
        // The node that hears the most other nodes knows most.
        let heard = |report: &UpgradeReport| report.nodes.iter().filter(|node| node.heard).count();
        let known = reports.into_iter().flatten().max_by_key(|(_, report)| (report.cluster, heard(report)));
        let Some((node, report)) = known else {
            let mut errors = errors.into_iter().filter_map(Result::err);
            let (first, old) = (errors.next(), errors.find(|error| matches!(error, Error::Invalid { .. })));
            return Err(old.or(first).unwrap_or_else(mismatched_answer));
        };
        if order == UpgradeOrder::Status {
            return Ok(UpgradeReport { behind, ..report });
        }
        match self.ask(Operation::Upgrade(node, order)).await? {
            Success::Upgrade(report) => Ok(UpgradeReport { behind: behind.max(report.behind), ..*report }),
            _ => Err(mismatched_answer()),
        }
    }

    /// What each node's consistency audit has found, or why the node did not say.
    #[doc(hidden)]
    pub async fn audit_reports(&self) -> Result<BTreeMap<NodeId, Result<AuditReport, Unanswered>>, Error> {
        self.reports(RequestBody::Audit, |answer| if let AnswerBody::Audit(it) = answer { Some(*it) } else { None })
            .await
    }

    /// Sends `ask` to every node, and returns the vitals of those that answer.
    #[doc(hidden)]
    pub async fn vitals(&self, ask: VitalsAsk) -> Result<BTreeMap<NodeId, Vitals>, Error> {
        let extract = |answer| if let AnswerBody::Vitals(it) = answer { Some(*it) } else { None };
        let reports = self.reports(RequestBody::Vitals(Box::new(ask)), extract).await?;
        Ok(reports.into_iter().filter_map(|(node, vitals)| Some((node, vitals.ok()?))).collect())
    }

    /// Sends the heartbeat of this process to every node, and waits for no answer: a frozen node must not delay the next one.
    #[doc(hidden)]
    pub fn report_process(&self, report: &ProcessReport) {
        for NodeEntry { id, .. } in self.known_nodes() {
            let client = self.clone();
            let body = RequestBody::Vitals(Box::new(VitalsAsk::Process(report.clone())));
            tokio::spawn(async move { client.ask_node(id, body, REPORT_TIMEOUT).await });
        }
    }

    /// The standalone gateways that any node hears, by name.
    #[doc(hidden)]
    pub async fn gateways(&self) -> Result<Vec<GatewayReport>, Error> {
        let lists = self.reports(RequestBody::Gateways(Box::new(GatewaysAsk::List)), gateway_list).await?;
        if lists.values().all(|list| matches!(list, Err(Unanswered::Unreachable(_)))) {
            return Err(Error::Unreachable { reason: "none lists its gateways".to_owned() });
        }

        let all = lists.into_values().flatten().flatten().map(|report| (report.name.clone(), report));
        Ok(all.collect::<BTreeMap<_, _>>().into_values().collect())
    }

    /// The standalone gateways that `node` hears, if it answers.
    #[doc(hidden)]
    pub async fn gateways_at(&self, node: NodeId) -> Option<Vec<GatewayReport>> {
        gateway_list(
            self.ask_node(node, RequestBody::Gateways(Box::new(GatewaysAsk::List)), REPORT_TIMEOUT).await.ok()?,
        )
    }

    pub(super) async fn reports<T>(
        &self,
        body: RequestBody,
        extract: fn(AnswerBody) -> Option<T>,
    ) -> Result<BTreeMap<NodeId, Result<T, Unanswered>>, Error> {
        let _wait = Wait::begin();
        self.try_all_nodes().await;
        let mut asked = JoinSet::new();
        for NodeEntry { id, .. } in self.known_nodes() {
            let (client, body) = (self.clone(), body.clone());
            asked.spawn(async move { (id, client.ask_node(id, body, REPORT_TIMEOUT).await) });
        }

        let report = |(node, answer)| match answer {
            Ok(AnswerBody::Refused(Refusal::NotAllowed { reason })) => Err(Error::NotAllowed { reason }),
            Ok(answer) => {
                Ok((node, extract(answer).ok_or_else(|| Unanswered::Unreachable("it is overloaded".to_owned()))))
            }
            Err(why) => Ok((node, Err(why))),
        };
        asked.join_all().await.into_iter().map(report).collect()
    }

    /// Sends a request to `node` once, and returns its answer as it is.
    #[doc(hidden)]
    pub async fn ask_node(&self, node: NodeId, body: RequestBody, timeout: Duration) -> Result<AnswerBody, Unanswered> {
        let _wait = Wait::begin();
        let (caller, answer) = oneshot::channel();
        let asked = async {
            self.inner.calls.send(self.paced(Call::Direct(node, Box::new(body), caller))).await.ok()?;
            answer.await.ok()
        };
        let why = match tokio::time::timeout(timeout, asked).await {
            Ok(Some(answer)) => return answer,
            Ok(None) => {
                // A gateway asks every node each second, so copying all errors would take quadratic time during an outage.
                let errors = self.inner.shared.connection_errors.lock().unwrap_or_else(PoisonError::into_inner);
                errors.get(&node).cloned().unwrap_or_else(|| "not connected".to_owned())
            }
            Err(_) => format!("no answer within {timeout:?}"),
        };
        Err(Unanswered::Unreachable(why))
    }

    pub(super) fn connection_errors(&self) -> BTreeMap<NodeId, String> {
        self.inner.shared.connection_errors.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn gateway_list(answer: AnswerBody) -> Option<Vec<GatewayReport>> {
    let AnswerBody::Gateways(answer) = answer else { return None };
    if let GatewaysAnswer::List(reports) = *answer { Some(reports) } else { None }
}
