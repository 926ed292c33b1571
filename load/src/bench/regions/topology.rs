//! The regions of a cluster's nodes and replicas, and the lower bounds that they set on the latency of claims and reads.

use client::Client;
use generator::Failure;
use paxos::NodeId;
use placement::{RegionName, Regions, ShardId};
use std::collections::BTreeMap;
use std::time::Duration;
use wire::{DirectoryAnswer, DirectoryAsk, Level, Receipt};

/// A snapshot of the placement.
pub struct Topology {
    regions: Regions,
    /// The region of each node.
    region_of: BTreeMap<NodeId, RegionName>,
    voters: BTreeMap<ShardId, Vec<NodeId>>,
}

impl Topology {
    /// Asks the cluster for its current placement.
    pub async fn of(client: &Client, regions: &Regions) -> Result<Self, Failure> {
        let DirectoryAnswer::Regions(reports) = client.directory(DirectoryAsk::Regions).await? else {
            return Err("the directory lists no regions".into());
        };
        let mut region_of = BTreeMap::new();
        for report in reports {
            let region: RegionName = report.region.parse()?;
            region_of.extend(report.nodes.into_iter().map(|node| (node, region.clone())));
        }
        let shards = client.shards().await?.shards.into_iter();
        Ok(Self {
            regions: regions.clone(),
            region_of,
            voters: shards.map(|shard| (shard.shard, shard.voters)).collect(),
        })
    }

    /// The region of a node.
    pub fn region(&self, node: NodeId) -> Option<&RegionName> {
        self.region_of.get(&node)
    }

    fn rtt(&self, from: &RegionName, node: NodeId) -> Result<Duration, Failure> {
        let there = self.region_of.get(&node).ok_or_else(|| format!("{node} is in no region"))?;
        Ok(self.regions.rtt(from, there)?)
    }

    fn voters(&self, shard: ShardId) -> Result<&[NodeId], Failure> {
        Ok(self.voters.get(&shard).ok_or_else(|| format!("shard {shard} has no voters"))?)
    }

    /// The lower bound for the claim with this receipt: a round trip to its leader, and one to the nearest majority.
    pub fn claim(&self, from: &RegionName, receipt: &Receipt) -> Result<Duration, Failure> {
        let leader = self.region_of.get(&receipt.node).ok_or("the leader is in no region")?;
        let voters = self.voters(receipt.shard)?;
        let others = voters.iter().filter(|voter| **voter != receipt.node);
        let mut votes = others.map(|voter| self.rtt(leader, *voter)).collect::<Result<Vec<_>, _>>()?;
        votes.sort_unstable();
        // The leader's own vote needs no round trip.
        let majority = (voters.len() / 2).checked_sub(1).and_then(|last| votes.get(last)).copied();
        Ok(self.rtt(from, receipt.node)? + majority.unwrap_or_default())
    }

    /// The lower bound for a claim from this region, with the best leader and the best placement of this many voters.
    pub fn best(&self, from: &RegionName, voters: usize) -> Result<Duration, Failure> {
        let names = || self.regions.iter().map(|(name, _)| name);
        let led_from = |home: &RegionName| {
            let mut votes = names().map(|other| self.regions.rtt(home, other)).collect::<Result<Vec<_>, _>>()?;
            votes.sort_unstable();
            let majority = if voters < 2 { Duration::ZERO } else { votes.get(voters / 2).copied().unwrap_or_default() };
            Ok::<_, Failure>(self.regions.rtt(from, home)? + majority)
        };
        Ok(names().map(led_from).collect::<Result<Vec<_>, _>>()?.into_iter().min().unwrap_or_default())
    }

    /// The least that a read at this level can take.
    pub fn read(&self, from: &RegionName, receipt: &Receipt, level: Level) -> Result<Duration, Failure> {
        if level == Level::Strong {
            return self.rtt(from, receipt.node);
        }
        let ways = self.voters(receipt.shard)?.iter().map(|voter| self.rtt(from, *voter));
        Ok(ways.collect::<Result<Vec<_>, _>>()?.into_iter().min().unwrap_or_default())
    }
}
