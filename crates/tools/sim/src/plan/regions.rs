//! Where a plan's machines are, and the policy that places shards on them.

use super::Plan;
use crate::clock::{MS, Time};
use crate::fault::Fault;
use crate::network::index;
use paxos::NodeId;
use placement::policy::PolicyEntry;
use placement::{HomePolicy, PolicyBook, RegionName, Residency, ShardId};
use world::Bucket;

/// The home that a plan with residency restricts.
pub const RESTRICTED_HOME: &str = "r1";
/// The regions that may hold its shards.
const ALLOWED_REGIONS: [&str; 2] = [RESTRICTED_HOME, "r2"];

impl Plan {
    /// Spreads the machines over the zones of three regions, at least 40 ms apart.
    #[must_use]
    pub fn with_zones(mut self) -> Self {
        (self.regions, self.zones) = (3, true);
        let nodes: Vec<NodeId> = self.node_ids().collect();
        for &from in &nodes {
            for &to in &nodes {
                let is_local = self.region_of(from) == self.region_of(to);
                let one_way = &mut self.network.latency[index(from)][index(to)];
                *one_way = if is_local { MS.min(*one_way) } else { (20 * MS).max(*one_way) };
            }
        }
        self
    }

    /// Machines take turns in the regions.
    pub fn region_of(&self, node: NodeId) -> String {
        format!("r{}", node.0 % self.regions)
    }

    /// The machines of a region take turns in three zones.
    pub fn zone_of(&self, node: NodeId) -> String {
        if self.zones { format!("z{}", node.0 / self.regions % 3) } else { String::new() }
    }

    /// The name of the machine that `node` shares, or `""`.
    pub fn machine_of(&self, node: NodeId) -> String {
        self.shared_machines.map_or_else(String::new, |machines| format!("m{}", node.0 % machines))
    }

    /// The script, in which a machine's nodes lose power together and share a clock.
    pub(super) fn script_for_whole_machines(&self) -> Vec<(Time, Fault)> {
        let Some(machines) = self.shared_machines else { return self.script.clone() };
        let with = |node: NodeId| self.node_ids().filter(move |other| other.0 % machines == node.0 % machines);
        let widen = |fault: &Fault| match *fault {
            Fault::Crash(node) => with(node).map(Fault::Crash).collect(),
            Fault::Start(node) => with(node).map(Fault::Start).collect(),
            Fault::StepClock(node, ms) => with(node).map(|node| Fault::StepClock(node, ms)).collect(),
            _ => vec![fault.clone()],
        };
        self.script.iter().flat_map(|(at, fault)| widen(fault).into_iter().map(|fault| (*at, fault))).collect()
    }

    /// The machines in `region`.
    pub fn nodes_in(&self, region: &str) -> Vec<NodeId> {
        self.node_ids().filter(|node| self.region_of(*node) == region).collect()
    }

    /// Whether `node` is in a region that may hold the shards of the [`RESTRICTED_HOME`].
    pub fn may_hold_restricted(&self, node: NodeId) -> bool {
        ALLOWED_REGIONS.contains(&self.region_of(node).as_str())
    }

    /// The shard that held `bucket` at founding.
    pub fn founder_of(&self, bucket: Bucket) -> ShardId {
        ShardId(u32::from(bucket.0) * self.shards / Bucket::COUNT + 1)
    }

    /// The policies in a world file that asks for this many `replicas`.
    pub fn policies(&self, replicas: Option<usize>) -> PolicyBook {
        let mut entry = PolicyEntry {
            replicas,
            quorum: Some(self.policy.deciding),
            split: self.policy.split,
            ..PolicyEntry::default()
        };
        if self.zones {
            let shares = self.node_ids().filter_map(|node| Some((self.region_of(node).parse().ok()?, 1))).collect();
            (entry.home, entry.survive) = (Some(HomePolicy::Shares(shares)), Some(self.policy.survive));
            entry.reserve = self.features.reserve.into();
        }

        let region = |name| RegionName::new(name).expect("it is a region's name");
        let only_in = || Residency([(region(RESTRICTED_HOME), ALLOWED_REGIONS.map(region).into())].into());
        PolicyBook { reads: Vec::new(), policies: vec![entry], only_in: self.features.residency.then(only_in) }
    }
}
