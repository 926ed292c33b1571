//! Which nodes have a copy of each shard, and which losses those copies survive.

use crate::site::Site;
use crate::topology::{Region, Topology, count_zones};
use cluster_tests::{Cli, must};
use paxos::NodeId;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

pub const VOTERS: usize = 3;
pub const SHARED_ZONE: &str = "two of its voters share a zone";

/// The copies of every shard, by its number.
pub type Shards = BTreeMap<u64, Copies>;

/// The copies of one shard.
#[derive(Clone, Debug)]
pub struct Copies {
    buckets: RangeInclusive<u16>,
    voters: BTreeSet<NodeId>,
    standbys: BTreeSet<NodeId>,
    chosen: u64,
    /// Each node has the log at least up to this slot.
    held: BTreeMap<NodeId, u64>,
    /// The nodes that did not answer, so that their progress is unknown.
    silent: BTreeSet<NodeId>,
}

/// Asks `admin shards`.
pub fn read(cli: &Cli) -> Result<Shards, String> {
    let answer = cli.words("admin shards --json");
    let report = answer.json();
    let shards = report["shards"].as_array().ok_or(answer.stderr)?;

    let number = |value: &Value| value.as_u64().unwrap_or_default();
    let bucket = |value: &Value| must(u16::try_from(number(value)));
    let copies = |shard: &Value| Copies {
        buckets: bucket(&shard["buckets"][0])..=bucket(&shard["buckets"][1]),
        voters: nodes(&shard["voters"]),
        standbys: nodes(&shard["standbys"]),
        chosen: number(&shard["chosen"]),
        held: by_node(&shard["applied"]).map(|(node, slot)| (node, number(slot))).collect(),
        silent: by_node(&report["missing"]).map(|(node, _)| node).collect(),
    };
    Ok(shards.iter().map(|shard| (number(&shard["shard"]), copies(shard))).collect())
}

/// Like [`read`], which knows only what each node has applied. A new voter may have the log of `earlier` long before it has loaded the
/// chunks to apply it, so its own report counts.
pub fn read_since(cli: &Cli, earlier: &Shards) -> Result<Shards, String> {
    let mut shards = read(cli)?;
    for (shard, copies) in &mut shards {
        let Some(earlier) = earlier.get(shard) else { continue };
        let has_lost_one = !earlier.voters.is_subset(&copies.voters) || !earlier.standbys.is_subset(&copies.standbys);
        if has_lost_one && copies.check_caught_up(earlier).is_err() {
            let report = cli.words(&format!("admin shard {shard} --json")).json();
            let chosen = |(node, replica): (NodeId, &Value)| Some((node, replica["chosen"].as_u64()?));
            copies.held.extend(by_node(&report["replicas"]).filter_map(chosen));
        }
    }
    Ok(shards)
}

fn nodes(list: &Value) -> BTreeSet<NodeId> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str).map(|node| must(node.parse())).collect()
}

fn by_node(object: &Value) -> impl Iterator<Item = (NodeId, &Value)> {
    object.as_object().into_iter().flatten().map(|(node, value)| (must(node.parse()), value))
}

impl Copies {
    pub fn buckets(&self) -> &RangeInclusive<u16> {
        &self.buckets
    }

    pub fn voters(&self) -> &BTreeSet<NodeId> {
        &self.voters
    }

    pub fn standbys(&self) -> &BTreeSet<NodeId> {
        &self.standbys
    }

    pub fn members(&self) -> impl Iterator<Item = NodeId> {
        self.voters.union(&self.standbys).copied()
    }

    pub fn has_quorum_among(&self, nodes: &BTreeSet<NodeId>) -> bool {
        2 * self.voters.intersection(nodes).count() > self.voters.len()
    }

    /// Fails unless the shard has what a sound site owes it: voters in different zones, and a copy in a second region if there is one.
    pub fn check_placed(&self, site: &Site) -> Result<(), String> {
        if self.voters.len() != VOTERS || !self.voters.is_subset(site.running()) {
            return Err(format!("it does not have {VOTERS} running voters"));
        }
        if count_zones(self.voters.iter().map(|node| site.place(*node))) < VOTERS {
            return Err(SHARED_ZONE.to_owned());
        }
        if site.topology() == Topology::Regions && regions(site, self.members()).len() < 2 {
            return Err("all its copies are in one region".to_owned());
        }
        Ok(())
    }

    /// Fails unless every copy has what was chosen `earlier`.
    pub fn check_caught_up(&self, earlier: &Self) -> Result<(), String> {
        match self.members().find(|node| !self.holds(*node, earlier.chosen)) {
            Some(node) => Err(format!("{node} lacks slot {}", earlier.chosen)),
            None => Ok(()),
        }
    }

    /// Fails if a copy from `earlier` has gone before its successor has caught up.
    pub fn check_kept(&self, earlier: &Self, site: &Site) -> Result<(), String> {
        let is_copy = |node: &NodeId| {
            let was_copy = earlier.members().any(|member| member == *node);
            let is_slow_to_answer = self.silent.contains(node) && site.running().contains(node);
            was_copy || is_slow_to_answer || self.holds(*node, earlier.chosen)
        };

        if self.voters.iter().copied().filter(is_copy).count() < earlier.voters.len().min(VOTERS) {
            return Err("a voter has gone before its successor has caught up".to_owned());
        }
        let now = regions(site, self.members().filter(is_copy));
        if now.len() < regions(site, earlier.members()).len().min(2) {
            return Err(format!("its last caught-up copy outside {now:?} has gone"));
        }
        Ok(())
    }

    fn holds(&self, node: NodeId, slot: u64) -> bool {
        self.held.get(&node).is_some_and(|held| *held >= slot)
    }
}

fn regions(site: &Site, nodes: impl Iterator<Item = NodeId>) -> BTreeSet<Region> {
    nodes.map(|node| site.place(node).region).collect()
}
