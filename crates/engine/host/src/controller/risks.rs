//! Finds the shards that a single loss would stop or destroy, whatever the policy asks for.

use super::ClusterView;
use paxos::NodeId;
use placement::Location;
use std::collections::{BTreeMap, BTreeSet};
use wire::vitals::{FailureDomain, PlacementRisks};

impl ClusterView<'_> {
    pub(super) fn risks(&self) -> PlacementRisks {
        let mut risks = PlacementRisks::default();
        let partitions = [self.domains(zone), self.domains(machine)];
        for view in self.shards.values() {
            risks.without_remote_copy += u32::from(self.lacks_remote_copy(view));

            for domains in &partitions {
                let of_voters = || view.voters.iter().filter_map(|voter| domains.get(voter));
                // The loss of one voter is a matter of their number, not of their places.
                let is_critical = |domain: &&FailureDomain| {
                    let lost = of_voters().filter(|other| other == domain).count();
                    lost > 1 && 2 * lost >= view.voters.len()
                };
                for domain in of_voters().filter(is_critical).collect::<BTreeSet<_>>() {
                    *risks.stopped_by.entry(domain.clone()).or_default() += 1;
                }
            }
        }
        risks
    }

    /// Each node's domain of one kind. It is empty if all nodes share one, because no placement could then do better.
    fn domains(&self, of: fn(&Location) -> Option<FailureDomain>) -> BTreeMap<NodeId, FailureDomain> {
        let all = || self.directory.nodes().iter().map(|(node, listed)| (*node, of(&listed.location)));
        let different: BTreeSet<_> = all().map(|(_, domain)| domain).collect();
        all().filter(|_| different.len() > 1).filter_map(|(node, domain)| Some((node, domain?))).collect()
    }
}

fn zone(Location { region, zone, .. }: &Location) -> Option<FailureDomain> {
    (!zone.is_empty()).then(|| FailureDomain::Zone(format!("{region}/{zone}")))
}

fn machine(Location { region, machine, quic, .. }: &Location) -> Option<FailureDomain> {
    if !machine.is_empty() {
        return Some(FailureDomain::Machine(format!("{region}/{machine}")));
    }
    quic.rsplit_once(':').map(|(host, _)| FailureDomain::Host(host.to_owned()))
}
