//! The controller's side of [residency](placement::residency): which replicas it excludes, and which requests it forbids.

use super::ClusterView;
use super::compliance::in_service;
use paxos::NodeId;
use placement::homes::HomeSource;
use placement::planner::ShardView;
use placement::{Allowed, PolicyBook, ShardId};
use std::collections::BTreeMap;

impl ClusterView<'_> {
    /// Where the replicas of `shard` may be.
    pub(super) fn allowed(&self, shard: ShardId) -> Allowed<'_> {
        self.policies.allowed(shard, &self.directory.record().homes)
    }

    /// Whether `node` is known to be in a region that may not hold `shard`.
    pub(super) fn is_excluded(&self, shard: ShardId, node: NodeId) -> bool {
        let allowed = self.allowed(shard);
        allowed.is_restricted() && self.region(node).is_some_and(|region| !allowed.contains(region))
    }

    /// A member of the shard that must leave its region.
    pub(super) fn excluded_member(&self, view: &ShardView) -> Option<NodeId> {
        view.members().find(|node| self.is_excluded(view.shard, *node))
    }

    /// Refuses `region` as an operator's home for `shard`.
    pub(super) fn check_home(&self, shard: ShardId, region: &str) -> Result<(), String> {
        let allowed = self.allowed(shard);
        if self.policies.may_lead_from(shard, &self.directory.record().homes, region) {
            Ok(())
        } else if allowed.contains(region) {
            Err(format!(
                "`only_in` restricts the home {region}, and only the policy can give shard {shard} such a home"
            ))
        } else {
            Err(format!("`only_in` keeps shard {shard} in {allowed}"))
        }
    }

    /// Refuses a `book` that restricts a misspelt home, that would take a shard out of its restricted home, that leaves a shard more
    /// voters than allowed nodes, or that contradicts a home which an operator has chosen.
    pub(super) fn check_residency(&self, book: &PolicyBook) -> Result<(), String> {
        let shards = self.policies.founding_shards();
        let mut unknown = book.unknown_homes(shards).into_iter();
        if let Some(home) = unknown.find(|home| !self.policies.only_in().of(home.as_str()).is_restricted()) {
            return Err(format!("only_in restricts {home}, which the policy gives no shard as its home"));
        }

        let policies = book.policies(shards);
        let after = self.reassigned(&policies);
        for shard in (1..=shards).map(ShardId).filter(|shard| policies.allowed(*shard, &after).is_restricted()) {
            let home = after.assigned_to(shard).unwrap_or_default();
            if !policies.of(shard).homes().iter().any(|named| named.as_str() == home) {
                return Err(format!(
                    "only_in keeps shard {shard} at home in {home}, and the policy omits that home: name it, or lift the restriction \
                     with only_in = {{ {home} = \"anywhere\" }}"
                ));
            }
        }

        let cluster = in_service(&self.nodes);
        let mut node_counts = BTreeMap::new();
        for (&shard, view) in self.shards.iter().filter(|(shard, _)| policies.of(**shard).replicas.is_none()) {
            let allowed = policies.allowed(shard, &after);
            let voters = view.voters.len();
            if allowed.is_restricted()
                && voters > *node_counts.entry(allowed).or_insert_with(|| cluster.within(allowed).nodes())
            {
                return Err(format!(
                    "shard {shard} has {voters} voters, and {allowed} has fewer nodes: add nodes, or set replicas"
                ));
            }
        }

        let mut pinned = self.directory.homes().iter().filter(|(_, home)| home.chosen == HomeSource::Operator);
        match pinned.find(|(shard, home)| !policies.may_lead_from(**shard, &after, &home.region)) {
            Some((shard, home)) => Err(format!(
                "an operator has given shard {shard} the home {}, which contradicts only_in: run `icefarm admin unpin {shard}` first",
                home.region
            )),
            None => Ok(()),
        }
    }
}
