//! The warnings that take several nodes' views: partitions, placement, missing processes and differing settings.

use super::Warning;
use paxos::NodeId;
use placement::labels;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use wire::processes::{GroupSize, ProcessFault, ProcessGroup, ProcessKind, ProcessState};
use wire::vitals::{Deployment, FailureDomain};

/// A warning names at most this many processes.
const MAX_NAMED: usize = 8;
/// A section of the runbook.
const SETTINGS: &str = "Settings are not in force";

/// The views of the nodes that have answered.
pub(super) struct Views<'a>(pub BTreeMap<NodeId, &'a Deployment>);

impl Views<'_> {
    /// `down` has the kinds of which no process runs at all. They have their warning already.
    pub fn warnings(&self, down: &[ProcessKind]) -> Vec<Warning> {
        let mut warnings = self.partitions();
        warnings.extend(self.missing_processes(down));
        warnings.extend(self.faults());
        warnings.extend(self.differing_settings());
        warnings.extend(self.risks());
        warnings.extend(self.suspect_labels());
        warnings
    }

    /// One warning for each two sets of nodes that run, and do not hear each other.
    fn partitions(&self) -> Vec<Warning> {
        let unheard: BTreeMap<NodeId, &Vec<NodeId>> =
            self.0.iter().filter_map(|(node, view)| Some((*node, view.unheard.as_ref()?))).collect();

        let mut cut_off = BTreeMap::<NodeId, BTreeSet<NodeId>>::new();
        for (node, peers) in &unheard {
            for peer in peers.iter().filter(|peer| unheard.contains_key(peer)) {
                cut_off.entry(*node).or_default().insert(*peer);
                cut_off.entry(*peer).or_default().insert(*node);
            }
        }

        let mut sides = BTreeMap::<BTreeSet<NodeId>, BTreeSet<NodeId>>::new();
        for (node, others) in cut_off {
            sides.entry(others).or_default().insert(node);
        }
        let cuts: BTreeSet<_> = sides.iter().map(|(one, other)| (one.min(other), one.max(other))).collect();

        let warning = |(one, other)| Warning {
            kind: "partition",
            about: self.side(one),
            problem: format!(
                "a partition separates {} from {}, although all of them run",
                self.side(one),
                self.side(other)
            ),
            advice: "repair the link that is cut or keeps failing; see \"A partition\" in docs/runbook.md".to_owned(),
        };
        cuts.into_iter().take(MAX_NAMED).map(warning).collect()
    }

    fn side(&self, nodes: &BTreeSet<NodeId>) -> String {
        let regions = nodes.iter().filter_map(|node| self.0.get(node)).map(|view| &view.region);
        format!("{} ({})", list(nodes), list(&regions.collect()))
    }

    fn missing_processes(&self, down: &[ProcessKind]) -> impl Iterator<Item = Warning> {
        // A node that has just started, or is cut off, hears too few and may expect too many.
        let mut groups = BTreeMap::<&ProcessGroup, GroupSize>::new();
        for (group, size) in self.0.values().flat_map(|view| &view.processes.groups) {
            let known = groups.entry(group).or_insert(*size);
            *known =
                GroupSize { expected: known.expected.min(size.expected), running: known.running.max(size.running) };
        }

        let short =
            groups.into_iter().filter(|(group, size)| size.running < size.expected && !down.contains(&group.kind));
        short.map(|(ProcessGroup { kind, name }, GroupSize { expected, running })| {
            let processes = match kind {
                ProcessKind::Gateway => format!("standalone gateways in {name}"),
                ProcessKind::Archiver => format!("archivers to {name}"),
                ProcessKind::History => "processes of the history service".to_owned(),
            };
            let is_gateway = *kind == ProcessKind::Gateway;
            Warning {
                kind: if is_gateway { "gateway_down" } else { "service_down" },
                about: if is_gateway { name } else { kind.word() }.to_owned(),
                problem: format!("{running} of {expected} {processes} are up"),
                advice: format!("start what is down, or run `icefarm admin retire {}` to do without", kind.word()),
            }
        })
    }

    fn states(&self) -> impl Iterator<Item = &ProcessState> {
        self.0.values().flat_map(|view| &view.processes.states)
    }

    fn faults(&self) -> impl Iterator<Item = Warning> {
        let mut faults = BTreeMap::<_, BTreeSet<&String>>::new();
        for state in self.states() {
            for fault in &state.faults {
                faults.entry(fault).or_default().insert(&state.label);
            }
        }

        faults.into_iter().map(|((fault, why), processes)| {
            let about = list(&processes);
            let (problem, section) = match fault {
                ProcessFault::GameServer => {
                    (format!("the game's server fails calls or guards from {about}"), "The game server fails")
                }
                ProcessFault::NotServing => (format!("players are refused by {about}"), "A gateway is down"),
                ProcessFault::StaleSeeds => (format!("{about} could not start again"), "A gateway is down"),
                ProcessFault::MemoryHigh => (format!("memory is short on {about}"), "Memory is short"),
                ProcessFault::MemoryFull => {
                    (format!("there is no memory for new accounts and documents on {about}"), "Memory is short")
                }
                ProcessFault::HeavyCallers => (format!("heavy callers had to give way on {about}"), "Heavy callers"),
                ProcessFault::FilesRefused => (format!("invalid files would fail the next start of {about}"), SETTINGS),
                ProcessFault::RestartPending => (format!("edited keys are not in force on {about}"), SETTINGS),
                ProcessFault::SettingsUnusable => (format!("stored settings cannot be used on {about}"), SETTINGS),
                ProcessFault::SettingsOverridden => (format!("stored settings are overridden on {about}"), SETTINGS),
                ProcessFault::DiskStalled => (format!("the disk of {about} is stalled"), "A slow disk"),
                ProcessFault::DiskFull => (format!("the disk of {about} is full"), "The disk is full"),
                ProcessFault::CutOff => (format!("a link of {about} is cut or keeps failing"), "A partition"),
                ProcessFault::TimersOverdue => (format!("timers are overdue on {about}"), "Timers do not fire"),
                ProcessFault::TimersHeld => (format!("a restore holds the timers on {about}"), "Timers do not fire"),
                ProcessFault::ReplicasOutside => (
                    format!("replicas on {about} are outside their allowed regions"),
                    "A replica is outside its regions",
                ),
                ProcessFault::RetentionDelayed => {
                    ("the history's database keeps expired events".to_owned(), "Retention is delayed")
                }
            };
            let advice = format!("see \"{section}\" in docs/runbook.md");
            Warning { kind: fault.word(), about, problem: format!("{problem} ({why})"), advice }
        })
    }

    fn differing_settings(&self) -> impl Iterator<Item = Warning> {
        let mut settings = BTreeMap::<&String, BTreeMap<&String, BTreeSet<&String>>>::new();
        for state in self.states() {
            for (key, value) in &state.settings {
                settings.entry(key).or_default().entry(value).or_default().insert(&state.label);
            }
        }

        settings.into_iter().filter(|(_, values)| values.len() > 1).map(|(key, values)| {
            let values: Vec<_> =
                values.iter().map(|(value, processes)| format!("{value} on {}", list(processes))).collect();
            Warning {
                kind: "settings_differ",
                about: key.clone(),
                problem: format!("the setting {key} is {}", values.join(", but ")),
                advice: "store it with `icefarm admin settings set`, or make it equal in live.toml, node.toml or gateway.toml".to_owned(),
            }
        })
    }

    fn risks(&self) -> impl Iterator<Item = Warning> {
        // For a moment, two nodes may run the controller.
        let stopped_by: BTreeMap<_, _> = self.0.values().flat_map(|view| &view.risks.stopped_by).collect();
        let stopped = stopped_by.into_iter().map(|(domain, shards)| {
            let (about, advice) = match domain {
                FailureDomain::Zone(zone) => {
                    (format!("zone {zone}"), "add nodes in another zone, or run `icefarm admin rebalance`")
                }
                FailureDomain::Machine(machine) => {
                    (format!("machine {machine}"), "add nodes on another machine, or run `icefarm admin rebalance`")
                }
                FailureDomain::Host(host) => {
                    (format!("host {host}"), "use three hosts, and give the nodes of a host the same `machine`")
                }
            };
            let problem = format!("the loss of {about} would stop {shards} of the shards");
            Warning { kind: "zone_risk", about, problem, advice: advice.to_owned() }
        });

        let bare = self.0.values().map(|view| view.risks.without_remote_copy).max().filter(|shards| *shards > 0);
        stopped.take(MAX_NAMED).chain(bare.map(|shards| Warning {
            kind: "remote_copy_missing",
            about: "shards".to_owned(),
            problem: format!("no other region has a current copy of {shards} of the shards"),
            advice: "if that lasts, see \"No remote copy\" in docs/runbook.md".to_owned(),
        }))
    }

    fn suspect_labels(&self) -> impl Iterator<Item = Warning> {
        let nodes = self.0.values().map(|view| (view.region.as_str(), view.zone.as_str()));
        let groups = self.0.values().flat_map(|view| view.processes.groups.keys());
        let gateways = groups.filter(|group| group.kind == ProcessKind::Gateway).map(|group| (group.name.as_str(), ""));

        labels::problems(nodes.chain(gateways)).into_iter().map(|problem| Warning {
            kind: "label_suspect",
            about: problem.label().to_owned(),
            problem: problem.to_string(),
            advice: "correct it in node.toml, gateway.toml or --zone, and restart that process".to_owned(),
        })
    }
}

fn list(items: &BTreeSet<impl Display>) -> String {
    let named: Vec<String> = items.iter().take(MAX_NAMED).map(ToString::to_string).collect();
    named.join(", ") + if items.len() > MAX_NAMED { " and others" } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn problems(nodes: &[Deployment]) -> Vec<String> {
        Views((1..).map(NodeId).zip(nodes).collect()).warnings(&[]).into_iter().map(|it| it.problem).collect()
    }

    fn node(region: &str, unheard: &[u32]) -> Deployment {
        let unheard = Some(unheard.iter().copied().map(NodeId).collect());
        Deployment { region: region.to_owned(), unheard, ..Deployment::default() }
    }

    #[test]
    fn a_partition_is_named_once_with_both_sides() {
        let nodes = [node("VA", &[3]), node("VA", &[3]), node("IR", &[1, 2])];
        assert_eq!(problems(&nodes), ["a partition separates n1, n2 (VA) from n3 (IR), although all of them run"]);
    }

    #[test]
    fn a_node_that_is_down_or_has_just_started_is_no_partition() {
        assert!(problems(&[node("VA", &[2, 3]), Deployment { unheard: None, ..node("VA", &[]) }]).is_empty());
    }

    #[test]
    fn a_second_spelling_of_a_region_is_named() {
        assert!(problems(&[node("VA", &[]), node("va", &[])])[0].contains("two regions"));
    }
}
