//! Whether the shards meet the policy, and whether the cluster could meet a new one.

use super::ClusterView;
use paxos::NodeId;
use placement::directory::Duty;
use placement::homes::HomeSource;
use placement::policy::least_crowding;
use placement::{ClusterPolicy, HomePolicy, Policies, Survive};
use std::collections::BTreeMap;
use wire::Unmet;

impl ClusterView<'_> {
    /// The shards that do not meet `policies`, in a world whose shards were founded with this many `voters`.
    pub(super) fn unmet(&self, policies: &Policies, voters: usize) -> Unmet {
        let regions: BTreeMap<NodeId, &str> = self.nodes.iter().map(|view| (view.node, view.region.as_str())).collect();
        let (in_service, mut unmet) = (self.in_service(), Unmet::default());
        for (&shard, view) in &self.shards {
            let (policy, count) = (policies.of(shard), view.voters.len());
            if policy.replicas.map_or(count < voters, |replicas| count != replicas) {
                unmet.replicas.push(shard);
            }
            let crowd = |voter| view.voters.iter().filter(|other| regions.get(other) == regions.get(voter)).count();
            let most = view.voters.iter().map(crowd).max().unwrap_or(0);
            let could_spread = || least_crowding(&in_service, count).is_some_and(|least| least < most);
            // The directory of a new cluster does not list every node yet.
            let are_placed = view.voters.iter().all(|voter| regions.contains_key(voter));
            if are_placed && 2 * most >= count && (policy.survive == Survive::Region || could_spread()) {
                unmet.spread.push(shard);
            }
            let is_overruled =
                self.directory.homes().get(&shard).is_some_and(|home| home.chosen == HomeSource::Operator);
            if let HomePolicy::Region(home) = &policy.home
                && regions.get(&view.leader).is_some_and(|region| *region != home.as_str())
                && !is_overruled
            {
                unmet.home.push(shard);
            }
        }
        unmet
    }

    /// Refuses a policy that is malformed, or that the nodes in service cannot meet. `founded` has the numbers of shards and voters at
    /// founding.
    pub(super) fn admit(&self, policy: &ClusterPolicy, founded: (u32, usize)) -> Result<(), String> {
        // Any client may have built the value, so it passes through the checks of a file.
        ClusterPolicy::parse("the policy", &policy.to_string(), founded.0).map_err(|error| error.problem)?;
        let obstacles = policy.book.iter().flat_map(|book| book.obstacles(&self.in_service(), founded));
        let obstacles: Vec<String> = obstacles.collect();
        if obstacles.is_empty() {
            return Ok(());
        }
        Err(format!("[[policies]] {}: add nodes first, or change the policy", obstacles.join("; and ")))
    }

    /// How many nodes of each region may hold replicas.
    fn in_service(&self) -> BTreeMap<&str, usize> {
        let mut regions = BTreeMap::new();
        for view in self.nodes.iter().filter(|view| view.duty != Duty::Nothing) {
            *regions.entry(view.region.as_str()).or_default() += 1;
        }
        regions
    }
}
