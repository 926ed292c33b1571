//! The steps of a recovery that change the cluster. Each is idempotent.

use super::Step;
use super::assessment::Assessment;
use super::settlement::{LossReport, ShardLoss};
use crate::checkpoints::FIRST_SHARD;
use crate::error::Error;
use crate::nodes::{self, Nodes, SLOW, retry, unexpected};
use crate::replay::{Replay, inconsistent};
use crate::survey::ClusterSurvey;
use paxos::{Configuration, NodeId, QuorumSystem, Slot};
use placement::{MergedShards, RECOVERY_CONFIGURATION_STEP, SKIPPED_SLOTS, ShardId, WorldId};
use std::collections::BTreeSet;
use std::time::Duration;
use wire::backup::Fragment;
use wire::{AnswerBody, RecoveryAsk, RequestBody, codec};

const PATIENCE: Duration = Duration::from_mins(1);

async fn order(nodes: &dyn Nodes, node: NodeId, request: RecoveryAsk) -> Result<(), Error> {
    match nodes::ask(nodes, node, RequestBody::Recovery(Box::new(request)), SLOW).await? {
        AnswerBody::Changed | AnswerBody::Directory(_) => Ok(()),
        other => Err(unexpected(node, &other)),
    }
}

/// Has every survivor refuse the lost nodes, and waits until no lease of theirs can rest on a survivor.
pub(super) async fn fence(nodes: &dyn Nodes, assessment: &Assessment, lost: &BTreeSet<NodeId>) -> Result<(), Error> {
    let survivors = assessment.survey.nodes();
    for &node in survivors.keys() {
        retry(nodes, PATIENCE, async || order(nodes, node, RecoveryAsk::Fence(lost.iter().copied().collect())).await)
            .await?;
    }
    // The factor covers any drift between the clocks.
    let lease_ms = survivors.values().map(|survey| survey.lease_ms).max().unwrap_or(0);
    nodes.sleep(Duration::from_millis(2 * lease_ms)).await;
    Ok(())
}

/// The voters of each recovered shard: its survivors, or else one node that residency allows.
pub(super) fn choose_voters(
    assessment: &Assessment,
    world: &Replay,
    report: &LossReport,
) -> Result<Vec<Vec<NodeId>>, Error> {
    let directory = world.directory().ok_or_else(|| inconsistent(FIRST_SHARD, "it is missing"))?;
    let voters = |(nth, ShardLoss { shard, survivors, .. }): (usize, &ShardLoss)| {
        if !survivors.is_empty() {
            return Ok(survivors.clone());
        }
        let allowed = directory.record().allowed(*shard);
        let region = |node: &NodeId| directory.nodes().get(node).map_or("", |listed| &listed.location.region);
        let nodes: Vec<NodeId> =
            assessment.survey.nodes().keys().copied().filter(|node| allowed.contains(region(node))).collect();
        if nodes.is_empty() {
            return Err(Error::Residency { shard: *shard, regions: allowed.to_string(), needed: 1, found: 0 });
        }
        Ok(vec![nodes[nth % nodes.len()]])
    };
    report.recovered.iter().enumerate().map(voters).collect()
}

/// Installs the recovered shards from right to left, so that a child is durable before its parent gives up its buckets.
pub(super) async fn install_all(
    nodes: &dyn Nodes,
    assessment: &Assessment,
    world: &mut Replay,
    report: &LossReport,
    progress: &dyn Fn(Step),
) -> Result<(), Error> {
    let mut installs = Vec::new();
    // Ballots begin with the configuration's number, and so jump too.
    let known =
        world.shards().filter_map(|(.., state)| state.configuration()).chain(assessment.configurations.values());
    let number = known.map(|configuration| configuration.number).max().unwrap_or(0) + RECOVERY_CONFIGURATION_STEP;
    let all = assessment.survey.nodes();
    for (ShardLoss { shard, acted_on, .. }, voters) in
        report.recovered.iter().zip(choose_voters(assessment, world, report)?).rev()
    {
        let recovered = world.get_mut(*shard)?;
        let quorum = QuorumSystem::majority(voters.iter().copied()).map_err(|error| inconsistent(*shard, error))?;
        let incarnations = voters.iter().filter_map(|node| Some((*node, all.get(node)?.incarnation))).collect();
        let last = recovered.slot.max(acted_on.unwrap_or_default()).max(assessment.survey.chosen(*shard));
        recovered.slot = Slot(last.0 + SKIPPED_SLOTS);
        recovered
            .state
            .begin_history(recovered.slot, Configuration { number, quorum, standbys: BTreeSet::new(), incarnations });
        if *shard == FIRST_SHARD {
            recovered.state.directory_mut().skip_versions();
        }
        installs.push((*shard, voters[0]));
    }
    world.checkpoint()?;
    for (shard, node) in installs {
        retry(nodes, PATIENCE, async || install(nodes, world, (shard, number), node).await).await?;
        progress(Step::Installed(shard, node));
    }
    Ok(())
}

/// Sends the shard's checkpoint to `node`. The other voters fetch it from there.
async fn install(
    nodes: &dyn Nodes,
    world: &mut Replay,
    (shard, configuration): (ShardId, u64),
    node: NodeId,
) -> Result<(), Error> {
    let mut before = None;
    while let Some(part) = world.part(shard, before.as_ref())? {
        let (mut rest, mut offset) = (codec::encode(&part), 0);
        while !rest.is_empty() {
            let bytes = rest.split_to(rest.len().min(Fragment::MAX_BYTES));
            let length = bytes.len() as u64;
            let request =
                RecoveryAsk::Install(Fragment { shard, configuration, offset, bytes, ends_part: rest.is_empty() });
            retry(nodes, SLOW, async || order(nodes, node, request.clone()).await).await?;
            offset += length;
        }
        before = Some(part);
    }
    Ok(())
}

/// Removes the lost nodes from the directory and records the `ended` shards there, once its shard has a leader.
pub(super) async fn expel(
    nodes: &dyn Nodes,
    world: WorldId,
    lost: &BTreeSet<NodeId>,
    ended: &MergedShards,
) -> Result<(), Error> {
    let attempt = async || {
        let survey = ClusterSurvey::take(nodes, Some(world)).await?;
        let leader = survey.replicas(FIRST_SHARD).iter().find(|(_, replica)| replica.leads);
        let (leader, _) = leader.ok_or_else(|| Error::Unavailable("the directory's shard has no leader".to_owned()))?;
        order(nodes, *leader, RecoveryAsk::Expel(lost.iter().copied().collect(), ended.clone())).await
    };
    retry(nodes, PATIENCE, attempt).await
}
