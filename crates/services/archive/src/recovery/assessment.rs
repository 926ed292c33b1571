//! Finds the shards that have lost their quorum, and refuses a recovery that would be unsafe or is impossible.

use super::{Archived, Recovery};
use crate::error::Error;
use crate::layout::Source;
use crate::nodes::{self, Nodes, SLOW};
use crate::survey::ClusterSurvey;
use paxos::{Configuration, NodeId};
use placement::{MergedShards, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use wire::backup::{Evidence, ShardMembers};
use wire::{BackupAnswer, BackupAsk};
use world::Bucket;

/// How long to wait for survivors that apply nothing. A replica can be blocked for good, for example by a merge with a lost shard.
const APPLY_STALL_TIMEOUT: Duration = Duration::from_secs(5);
const APPLY_POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug)]
pub(super) struct Assessment {
    pub source: Source,
    pub survey: ClusterSurvey,
    /// From the survivors of version 0.5.0 or later.
    pub evidence: BTreeMap<NodeId, Evidence>,
    /// The latest configuration that a survivor knows of each shard.
    pub configurations: BTreeMap<ShardId, Configuration>,
    /// The child shards, and the merged ones, in the survivors' shard maps.
    pub heard_of: BTreeSet<ShardId>,
    pub merged: MergedShards,
    /// The shards that can go on without the lost nodes.
    healthy: BTreeSet<ShardId>,
}

impl Assessment {
    pub async fn take(recovery: &Recovery<'_>, archived: Option<&Archived>) -> Result<Self, Error> {
        let survey = ClusterSurvey::take(recovery.nodes, None).await?;
        let source = survey.source(recovery.cluster)?;
        check_nodes(&survey, &recovery.lost)?;
        match archived {
            Some(archived) if archived.source != source => return Err(Error::OtherWorld),
            Some(_) => {}
            None => check_coverage(&survey)?,
        }
        let mut latest = BTreeMap::<ShardId, ShardMembers>::new();
        let (mut heard_of, mut merged) = (BTreeSet::new(), MergedShards::default());
        let mut departures = Vec::new();
        for &node in survey.nodes().keys() {
            let BackupAnswer::Members { replicas, left, children, ended } =
                nodes::read(recovery.nodes, node, BackupAsk::Members, SLOW).await?
            else {
                continue;
            };
            departures.extend(left.into_iter().map(|(shard, number)| (shard, number, node)));
            heard_of.extend(children);
            merged.extend(ended.shards());
            for members in replicas {
                let known = latest.entry(members.shard).or_insert_with(|| members.clone());
                if members.configuration.number > known.configuration.number {
                    *known = members;
                } else if members.configuration.number == known.configuration.number {
                    known.stale.extend(members.stale);
                }
            }
        }
        // The latest configuration may be known only to a node that it has removed.
        for (shard, number, node) in departures {
            if let Some(members) = latest.get_mut(&shard).filter(|members| members.configuration.number < number) {
                members.stale.push(node);
            }
        }
        let mut healthy = BTreeSet::new();
        for members in latest.values() {
            healthy.extend(is_healthy(&survey, members)?.then_some(members.shard));
        }
        let configurations = latest.into_iter().map(|(shard, members)| (shard, members.configuration)).collect();
        let evidence = gather_evidence(recovery.nodes, &survey).await?;
        Ok(Self { source, survey, evidence, configurations, heard_of, merged, healthy })
    }

    /// Like [`Assessment::take`], once the shards without a quorum have applied their chosen slots, or have stalled.
    ///
    /// A survivor that still applies writes new checkpoints while an older one is copied. If its log is over budget, it then truncates
    /// the slots after the copy, in spite of any hold.
    pub async fn take_when_applied(recovery: &Recovery<'_>, archived: Option<&Archived>) -> Result<Self, Error> {
        let (mut fewest, mut progressed_at) = (u64::MAX, Duration::ZERO);
        loop {
            let assessment = Self::take(recovery, archived).await?;
            let (unapplied, now) = (assessment.unapplied_slots(), recovery.nodes.elapsed());
            if unapplied < fewest {
                (fewest, progressed_at) = (unapplied, now);
            }
            if unapplied == 0 || now >= progressed_at + APPLY_STALL_TIMEOUT {
                return Ok(assessment);
            }

            recovery.nodes.sleep(APPLY_POLL_INTERVAL).await;
        }
    }

    pub fn is_healthy(&self, shard: ShardId) -> bool {
        self.healthy.contains(&shard)
    }

    /// How many chosen slots the most advanced replicas of the shards without a quorum have yet to apply.
    fn unapplied_slots(&self) -> u64 {
        let without_quorum = self.survey.shards().filter(|shard| !self.is_healthy(*shard));
        let sources = without_quorum.filter_map(|shard| self.survey.replicas(shard).first());
        sources.map(|(_, replica)| replica.chosen.0.saturating_sub(replica.applied.0)).sum()
    }
}

pub(super) async fn gather_evidence(
    nodes: &dyn Nodes,
    survey: &ClusterSurvey,
) -> Result<BTreeMap<NodeId, Evidence>, Error> {
    let mut all = BTreeMap::new();
    for &node in survey.nodes().keys() {
        match nodes::read(nodes, node, BackupAsk::Evidence, SLOW).await {
            Ok(BackupAnswer::Evidence(evidence)) => _ = all.insert(node, *evidence),
            Ok(other) => return Err(nodes::unexpected(node, &other.into())),
            Err(Error::BelowLevel) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(all)
}

/// Every node must be either lost and silent, or answer.
fn check_nodes(survey: &ClusterSurvey, lost: &BTreeSet<NodeId>) -> Result<(), Error> {
    let refuse = |reason: String| Err(Error::Refused(reason));
    let peers = || survey.nodes().iter().flat_map(|(node, of)| of.peers.iter().map(move |peer| (*node, *peer)));
    let was_removed = |node: &NodeId| survey.nodes().values().any(|of| of.removed.contains(node));
    for node in lost {
        if survey.nodes().contains_key(node) {
            return refuse(format!("{node} is not lost: it answers"));
        }
        if let Some((by, _)) = peers().find(|(_, peer)| *peer == (*node, true)) {
            return refuse(format!("{node} is not lost: {by} hears it"));
        }
        if !was_removed(node) && peers().all(|(_, (peer, _))| peer != *node) {
            return refuse(format!("the cluster has no node {node}"));
        }
    }
    let is_unaccounted =
        |peer: &NodeId| !lost.contains(peer) && !survey.nodes().contains_key(peer) && !was_removed(peer);
    match peers().map(|(_, (peer, _))| peer).find(is_unaccounted) {
        Some(node) => refuse(format!("{node} does not answer, and may have newer data: start it, or name it as lost")),
        None => Ok(()),
    }
}

/// Fencing cannot be undone, so it must not happen if some land has no copy.
fn check_coverage(survey: &ClusterSurvey) -> Result<(), Error> {
    let refusal =
        |Bucket(bucket)| format!("no survivor has the shard with bucket {bucket}: name an archive with --archive");
    survey.first_uncovered().map_or(Ok(()), |bucket| Err(Error::Refused(refusal(bucket))))
}

fn is_healthy(
    survey: &ClusterSurvey,
    ShardMembers { shard, configuration, stale }: &ShardMembers,
) -> Result<bool, Error> {
    let has_disk = |node: NodeId, disk| configuration.incarnations.get(&node).is_none_or(|named| *named == disk);
    let votes =
        |node| survey.nodes().get(&node).is_some_and(|of| has_disk(node, of.incarnation)) && !stale.contains(&node);
    let quorum = &configuration.quorum;
    let (can_accept, can_elect) = (quorum.accept_quorum_where(votes), quorum.prepare_quorum_where(votes));
    let leader = survey.replicas(*shard).iter().find(|(_, replica)| replica.leads);
    match leader {
        // With a small write quorum, a leader goes on although no successor could be elected.
        Some((leader, _)) if can_accept && !can_elect => {
            let has_majority =
                2 * quorum.voters().iter().filter(|voter| votes(**voter)).count() > quorum.voters().len();
            let reason =
                format!("{leader} still leads shard {shard}, which has lost its majority: restart {leader} first");
            if has_majority { Ok(true) } else { Err(Error::Refused(reason)) }
        }
        _ => Ok(can_accept && can_elect),
    }
}
