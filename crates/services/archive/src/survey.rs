//! What the nodes of a cluster hold at one moment, and the holds that keep them from truncating their logs.

use crate::error::Error;
use crate::layout::Source;
use crate::lineage::{ClusterBoots, Lineage};
use crate::nodes::{self, Nodes, QUICK, SLOW};
use futures_util::future::{join, join_all};
use paxos::{NodeId, Slot, Value};
use placement::{ClusterId, ShardId, WorldId};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use wire::backup::{ReplicaSurvey, Retention, Survey};
use wire::{BackupAnswer, BackupAsk, RequestBody};
use world::{Bucket, FeatureLevel};

/// The most shards in one request, which keeps it below the frame limit.
const SHARDS_PER_HOLD: usize = 8_192;

/// The answers of all nodes.
#[derive(Debug, Default)]
pub(crate) struct ClusterSurvey {
    nodes: BTreeMap<NodeId, Survey>,
    /// The other nodes, each with the reason why its answer is missing or does not count.
    silent: BTreeMap<NodeId, Error>,
    /// Each shard's replicas that have applied anything, the most advanced first.
    replicas: BTreeMap<ShardId, Vec<(NodeId, ReplicaSurvey)>>,
    /// Each shard's logs, including those of merged replicas: the node, the first slot and the last chosen one.
    logs: BTreeMap<ShardId, Vec<(NodeId, Slot, Slot)>>,
    /// The boots of the nodes at feature level 5, after [`ClusterSurvey::continuing`].
    boots: ClusterBoots,
}

impl ClusterSurvey {
    /// Asks every node. If `world` is given, only its nodes count: a node may run on an empty disk.
    pub async fn take(nodes: &dyn Nodes, world: Option<WorldId>) -> Result<Self, Error> {
        let ask = async |node| (node, nodes::read(nodes, node, BackupAsk::Survey, QUICK).await);
        Self::of(join_all(nodes.known().into_iter().map(ask)).await, world)
    }

    /// Like [`ClusterSurvey::take`], for a reader that continues logs. A node whose disk was rolled back does not count. If such a node
    /// leads, its peers have accepted its disk, and so the whole cluster was rolled back.
    pub async fn continuing(nodes: &dyn Nodes, world: WorldId, lineage: &mut Lineage) -> Result<Self, Error> {
        let ask = async |node| {
            let read = |request| nodes::read(nodes, node, request, QUICK);
            (node, join(read(BackupAsk::Survey), read(BackupAsk::Boots)).await)
        };

        let mut answers = Vec::new();
        let mut all_boots = ClusterBoots::default();
        for (node, answer) in join_all(nodes.known().into_iter().map(ask)).await {
            let answer = match answer {
                (Ok(BackupAnswer::Survey(survey)), Ok(BackupAnswer::Boots(boots))) => {
                    if lineage.extend(node, survey.incarnation, boots.clone()) {
                        if survey.level >= FeatureLevel::FIFTH {
                            all_boots.insert(node, survey.incarnation, &boots);
                        }
                        Ok(BackupAnswer::Survey(survey))
                    } else if survey.replicas.iter().any(|replica| replica.leads) {
                        return Err(Error::RolledBack);
                    } else {
                        Err(Error::Unavailable(format!("{node}: its data is an older copy")))
                    }
                }
                (Ok(_), Err(error @ Error::Unavailable(_))) => Err(error),
                // Versions before 0.4.0 do not report their boots.
                (survey, _) => survey,
            };
            answers.push((node, answer));
        }
        Ok(Self { boots: all_boots, ..Self::of(answers, Some(world))? })
    }

    fn of(answers: Vec<(NodeId, Result<BackupAnswer, Error>)>, world: Option<WorldId>) -> Result<Self, Error> {
        let mut all = Self::default();
        for (node, answer) in answers {
            match answer {
                Ok(BackupAnswer::Survey(survey)) if world.is_none() || survey.world == world => all.add(node, survey),
                Ok(_) => {
                    all.silent.insert(node, Error::Unavailable(format!("{node}: it does not hold this world")));
                }
                Err(error @ Error::NotAllowed(_)) => return Err(error),
                Err(error) => _ = all.silent.insert(node, error),
            }
        }
        for replicas in all.replicas.values_mut() {
            replicas.sort_by_key(|(_, replica)| Reverse((replica.chosen, replica.applied, replica.leads)));
        }
        for (shard, logs) in &mut all.logs {
            // The leader is the first to have the slots that were chosen since the survey.
            let leader = all.replicas.get(shard).into_iter().flatten().find(|(_, it)| it.leads).map(|(node, _)| *node);
            logs.sort_by_key(|(node, _, last)| (Some(*node) != leader, Reverse(*last)));
        }
        Ok(all)
    }

    fn add(&mut self, node: NodeId, survey: Survey) {
        for replica in survey.replicas.iter().filter(|replica| replica.applied > Slot::ZERO) {
            self.replicas.entry(replica.shard).or_default().push((node, *replica));
            self.logs.entry(replica.shard).or_default().push((node, replica.first, replica.chosen));
        }
        for &(shard, first, last) in &survey.merged {
            self.logs.entry(shard).or_default().push((node, first, last));
        }
        self.nodes.insert(node, survey);
    }

    /// The nodes that have answered.
    pub fn nodes(&self) -> &BTreeMap<NodeId, Survey> {
        &self.nodes
    }

    pub fn boots(&self) -> &ClusterBoots {
        &self.boots
    }

    /// Whether every node has answered.
    pub fn is_complete(&self) -> bool {
        self.silent.is_empty()
    }

    /// Fails, with each node's reason, if no node has answered.
    pub fn check_any(&self) -> Result<(), Error> {
        if self.nodes.is_empty() { Err(self.nobody()) } else { Ok(()) }
    }

    fn nobody(&self) -> Error {
        Error::Unavailable(format!("no node answers{}", self.reasons()))
    }

    /// The world that the cluster serves.
    pub fn source(&self, cluster: ClusterId) -> Result<Source, Error> {
        let ready = self.nodes.values().filter(|survey| survey.level >= FeatureLevel::THIRD);
        if let Some((world, survey)) =
            ready.filter_map(|survey| Some((survey.world?, survey))).max_by_key(|(_, survey)| survey.replicas.len())
        {
            return Ok(Source { cluster, world, seed: survey.seed, founding_shards: survey.founding_shards });
        }
        if self.nodes.values().any(|survey| survey.is_rising || survey.level >= FeatureLevel::THIRD) {
            return Err(Error::Unavailable("the cluster is still being founded".to_owned()));
        }
        let is_old = !self.nodes.is_empty() || self.silent.values().any(|error| matches!(error, Error::BelowLevel));
        Err(if is_old { Error::BelowLevel } else { self.nobody() })
    }

    /// Why the silent nodes are silent, as the end of a sentence.
    pub fn reasons(&self) -> String {
        let reasons: Vec<String> = self.silent.values().map(Error::to_string).collect();
        if reasons.is_empty() { String::new() } else { format!(" ({})", reasons.join("; ")) }
    }

    /// The shards that have a replica.
    pub fn shards(&self) -> impl Iterator<Item = ShardId> {
        self.replicas.keys().copied()
    }

    /// The first bucket that no replica holds.
    pub fn first_uncovered(&self) -> Option<Bucket> {
        let ranges: BTreeSet<(Bucket, Bucket)> =
            self.replicas.values().flatten().map(|(_, replica)| replica.buckets).collect();
        let reach = |next: u32, (first, last): (Bucket, Bucket)| {
            if u32::from(first.0) <= next { next.max(u32::from(last.0) + 1) } else { next }
        };
        u16::try_from(ranges.into_iter().fold(0, reach)).ok().map(Bucket)
    }

    /// The replicas whose range contains `bucket`.
    pub fn holders(&self, bucket: Bucket) -> impl Iterator<Item = &ReplicaSurvey> {
        let replicas = self.replicas.values().flatten().map(|(_, replica)| replica);
        replicas.filter(move |replica| (replica.buckets.0..=replica.buckets.1).contains(&bucket))
    }

    pub fn replicas(&self, shard: ShardId) -> &[(NodeId, ReplicaSurvey)] {
        self.replicas.get(&shard).map_or(&[], Vec::as_slice)
    }

    /// The highest slot of `shard` that any node knows to be chosen.
    pub fn chosen(&self, shard: ShardId) -> Slot {
        self.logs.get(&shard).into_iter().flatten().map(|(.., last)| *last).max().unwrap_or_default()
    }

    /// Whether every node that is past slot `after` has truncated the next one.
    pub fn is_truncated(&self, shard: ShardId, after: Slot) -> bool {
        let mut logs = self.logs.get(&shard).into_iter().flatten();
        self.chosen(shard) > after && !logs.any(|(_, first, last)| first.prev() <= after && after < *last)
    }

    /// The nodes that may have the slot after `after`, the likeliest first.
    pub fn log_holders(&self, shard: ShardId, after: Slot) -> impl Iterator<Item = NodeId> {
        self.logs
            .get(&shard)
            .into_iter()
            .flatten()
            .filter(move |(_, first, _)| first.prev() <= after)
            .map(|(node, ..)| *node)
    }

    /// Fetches chosen values that follow slot `after`, at most up to `through`; none if no node has them.
    pub async fn fetch(&self, nodes: &dyn Nodes, shard: ShardId, after: Slot, through: Slot) -> Vec<Value> {
        for node in self.log_holders(shard, after) {
            if let Ok(BackupAnswer::Log(values)) =
                nodes::read(nodes, node, BackupAsk::Log { shard, after, through }, SLOW).await
                && !values.is_empty()
            {
                return values;
            }
        }
        Vec::new()
    }
}

/// Sends a request to every node, and ignores the answers.
pub(crate) async fn tell_all(nodes: &dyn Nodes, request: BackupAsk) {
    let tell = |node| nodes.ask(node, RequestBody::Backup(Box::new(request.clone())), QUICK);
    join_all(nodes.known().into_iter().map(tell)).await;
}

/// For each node where `archiver` has a hold, a number that changes with each renewal.
pub(crate) async fn holds(nodes: &dyn Nodes, archiver: u64) -> BTreeMap<NodeId, u64> {
    let ask = async |node| match nodes::read(nodes, node, BackupAsk::Hold(archiver), QUICK).await {
        Ok(BackupAnswer::Hold(Some(renewal))) => Some((node, renewal)),
        _ => None,
    };
    join_all(nodes.known().into_iter().map(ask)).await.into_iter().flatten().collect()
}

/// Asks every node to retain its log. A node that misses the request may truncate too much, which costs a new base.
pub(crate) async fn retain(nodes: &dyn Nodes, mut hold: Retention) {
    let mut rest = std::mem::take(&mut hold.archived);
    loop {
        let archived = rest.drain(..rest.len().min(SHARDS_PER_HOLD)).collect();
        tell_all(nodes, BackupAsk::Retain(Retention { archived, ..hold })).await;
        hold.replaces = false;
        if rest.is_empty() {
            return;
        }
    }
}
