//! The gateways, archivers and history processes that report to this node, and how many of them it expects.
//!
//! A group expects as many processes as have run at the same time, less those that have announced their end. So a crash is missed until
//! any process takes its place, and scaling down raises no alarm.

use crate::clock::micros;
use host::Mono;
use shard::ConnId;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::gateways::GatewaysAsk;
use wire::history::HistoryAsk;
use wire::processes::{
    Expectations, GroupSize, ProcessGroup, ProcessKind, ProcessReport, ProcessState, ProcessSummary,
};
use wire::vitals::VitalsAsk;
use wire::{BackupAsk, ProcessLevel, RequestBody};
use world::FeatureLevel;

/// A process is down after this long without a heartbeat.
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(6);
/// Only processes that were heard this recently raise an expectation. Another may have left, and have told only other nodes.
const RECENT: Duration = Duration::from_millis(1_500);
/// Further processes, and longer reports, are ignored.
const MAX_PROCESSES: usize = 4_096;
const MAX_REPORT_BYTES: usize = 16 << 10;
/// A summary has this many processes of each state, and this many in all.
const MAX_EXAMPLES: usize = 4;
const MAX_STATES: usize = 32;

#[derive(Debug, Default)]
pub struct ProcessRegistry {
    processes: BTreeMap<u64, Process>,
    expected: Expectations,
    /// The connections of the processes before version 0.5.0, which send no report.
    unreported: BTreeMap<ConnId, (ProcessKind, FeatureLevel)>,
}

#[derive(Debug)]
struct Process {
    first_heard: Mono,
    last_heard: Mono,
    report: ProcessReport,
    reads: FeatureLevel,
}

impl ProcessRegistry {
    pub fn new(expected: Expectations) -> Self {
        Self { expected, ..Self::default() }
    }

    pub fn expected(&self) -> &Expectations {
        &self.expected
    }

    /// Adopts what other nodes expect.
    pub fn merge(&mut self, theirs: &Expectations) {
        self.expected.merge(theirs);
    }

    /// Takes the heartbeat of a process whose program `reads` this level.
    pub fn record(&mut self, now: Mono, report: ProcessReport, reads: FeatureLevel) {
        let known = self.processes.get(&report.id);
        if known.is_none() && self.processes.len() >= MAX_PROCESSES
            || wire::codec::encode(&report).len() > MAX_REPORT_BYTES
        {
            return;
        }

        let count = self.expected.count(&report.group);
        if !report.is_leaving {
            self.expected.set(&report.group, count.max(1));
        } else if known.is_some_and(|known| !known.report.is_leaving) {
            self.expected.set(&report.group, count.saturating_sub(1));
        }
        let first_heard = known.map_or(now, |known| known.first_heard);
        self.processes.insert(report.id, Process { first_heard, last_heard: now, report, reads });
    }

    /// Recognizes a process that sends no report by a request that only its kind makes.
    pub fn observe(&mut self, conn: ConnId, reads: FeatureLevel, request: &RequestBody) {
        let kind = match request {
            RequestBody::Vitals(ask) => match **ask {
                VitalsAsk::Heartbeat(service, _) => service.kind(),
                _ => return,
            },
            RequestBody::Gateways(ask) if matches!(**ask, GatewaysAsk::Heartbeat(_)) => ProcessKind::Gateway,
            RequestBody::History(ask) if matches!(**ask, HistoryAsk::Poll(_)) => ProcessKind::History,
            // Version 0.3.0 has no heartbeats, and its history service holds the log too.
            RequestBody::Backup(ask) if matches!(**ask, BackupAsk::Retain(_)) && reads < FeatureLevel::FOURTH => {
                self.unreported.get(&conn).map_or(ProcessKind::Archiver, |(known, _)| *known)
            }
            _ => return,
        };
        self.unreported.insert(conn, (kind, reads));
    }

    pub fn disconnected(&mut self, conn: ConnId) {
        self.unreported.remove(&conn);
    }

    /// What the running processes read, and which are missing. `silent` are the services that are expected and send no heartbeat.
    pub fn levels(&self, silent: impl Iterator<Item = ProcessKind>) -> Vec<ProcessLevel> {
        let unnamed = |kind| ProcessGroup { kind, name: String::new() };
        let mut counts = BTreeMap::<(ProcessGroup, Option<FeatureLevel>), u32>::new();
        for process in self.staying() {
            *counts.entry((process.report.group.clone(), Some(process.reads))).or_default() += 1;
        }
        for &(kind, reads) in self.unreported.values() {
            *counts.entry((unnamed(kind), Some(reads))).or_default() += 1;
        }

        let running = count_by_group(self.staying());
        for (group, expected) in self.expected.counts() {
            let missing = expected.saturating_sub(running.get(group).copied().unwrap_or(0));
            if missing > 0 {
                counts.insert((group.clone(), None), missing);
            }
        }
        for kind in silent {
            if counts.keys().all(|(group, _)| group.kind != kind) {
                counts.insert((unnamed(kind), None), 1);
            }
        }
        counts.into_iter().map(|((group, reads), count)| ProcessLevel { group, reads, count }).collect()
    }

    /// Forgets the processes that have fallen silent, and expects those that run side by side.
    pub fn sweep(&mut self, now: Mono) {
        self.processes.retain(|_, process| now.since(process.last_heard) < micros(HEARTBEAT_TIMEOUT));

        let recent = || self.staying().filter(|process| now.since(process.last_heard) < micros(RECENT));
        let Some(moment) = recent().map(|process| process.last_heard).min() else { return };
        // A process and its replacement may both be recent, but did not run at the same moment.
        for (group, running) in count_by_group(recent().filter(|process| process.first_heard <= moment)) {
            self.expected.set(&group, running.max(self.expected.count(&group)));
        }
    }

    /// Expects no process of this kind, until its next heartbeat.
    pub fn retire(&mut self, kind: ProcessKind) {
        self.processes.retain(|_, process| process.report.group.kind != kind);
        for (group, _) in self.expected.clone().counts().filter(|(group, _)| group.kind == kind) {
            self.expected.set(group, 0);
        }
    }

    /// `own` is the state of this node.
    pub fn summary(&self, own: ProcessState) -> ProcessSummary {
        let running = count_by_group(self.staying());
        let size = |(group, expected): (&ProcessGroup, u32)| {
            (group.clone(), GroupSize { expected, running: running.get(group).copied().unwrap_or(0) })
        };

        let mut examples = BTreeMap::<_, Vec<&ProcessState>>::new();
        for state in self.staying().map(|process| &process.report.state) {
            examples.entry((&state.faults, &state.settings)).or_default().push(state);
        }
        // Those without a fault come last.
        let others = examples.into_values().rev().flat_map(|alike| alike.into_iter().take(MAX_EXAMPLES).cloned());
        // A gateway that is leaving has players until it has handed them over.
        let players = self.processes.values().map(|process| process.report.state.players);
        ProcessSummary {
            own_players: own.players,
            standalone_players: players.fold(0, u64::saturating_add),
            groups: self.expected.counts().map(size).collect(),
            states: std::iter::once(own).chain(others).take(MAX_STATES).collect(),
        }
    }

    fn staying(&self) -> impl Iterator<Item = &Process> {
        self.processes.values().filter(|process| !process.report.is_leaving)
    }
}

fn count_by_group<'a>(processes: impl Iterator<Item = &'a Process>) -> BTreeMap<ProcessGroup, u32> {
    let mut counts = BTreeMap::new();
    for process in processes {
        *counts.entry(process.report.group.clone()).or_default() += 1;
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Node {
        registry: ProcessRegistry,
        now: Mono,
    }

    impl Node {
        fn hear(&mut self, id: u64, is_leaving: bool) {
            let group = ProcessGroup { kind: ProcessKind::Gateway, name: "VA".to_owned() };
            self.registry.record(
                self.now,
                ProcessReport { group, id, is_leaving, state: ProcessState::default(), unreached: Vec::new() },
                FeatureLevel::NEWEST,
            );
        }

        /// Hears these gateways for ten seconds. Returns how many are then missing.
        fn run(&mut self, ids: &[u64]) -> u32 {
            for _ in 0..10 {
                self.now = self.now.plus(micros(Duration::from_secs(1)));
                for id in ids {
                    self.hear(*id, false);
                }
                self.registry.sweep(self.now);
            }
            self.registry.summary(ProcessState::default()).groups.values().map(|it| it.expected - it.running).sum()
        }
    }

    #[test]
    fn a_crashed_gateway_is_missed_until_another_takes_its_place_or_it_is_retired() {
        let mut node = Node::default();
        let missing = [&[1, 2][..], &[1], &[1, 3], &[1, 4], &[4]].map(|ids| node.run(ids));
        assert_eq!(missing, [0, 1, 0, 0, 1]);

        node.registry.retire(ProcessKind::Gateway);
        assert_eq!([node.run(&[4]), node.run(&[])], [0, 1]);
    }

    #[test]
    fn the_levels_include_processes_that_are_missing_or_too_old_to_report() {
        let mut node = Node::default();
        node.run(&[1, 2]);
        node.run(&[1]);
        let heartbeat = VitalsAsk::Heartbeat(wire::vitals::Service::History, wire::vitals::ServiceReport::default());
        node.registry.observe(ConnId(9), FeatureLevel::FOURTH, &RequestBody::Vitals(Box::new(heartbeat)));

        let levels = node.registry.levels([ProcessKind::Archiver].into_iter());
        let expected = [
            (ProcessKind::Archiver, None),
            (ProcessKind::History, Some(FeatureLevel::FOURTH)),
            (ProcessKind::Gateway, None),
            (ProcessKind::Gateway, Some(FeatureLevel::NEWEST)),
        ];
        assert!(levels.iter().map(|it| (it.group.kind, it.reads)).eq(expected), "{levels:?}");
    }

    #[test]
    fn a_gateway_that_has_left_is_not_missed_by_a_node_that_was_away() {
        let mut node = Node::default();
        node.run(&[1, 2]);
        let mut away = Node { registry: ProcessRegistry::new(node.registry.expected.clone()), now: node.now };
        node.hear(2, true);
        assert_eq!([node.run(&[1]), away.run(&[1])], [0, 1]);

        away.registry.merge(&node.registry.expected);
        assert_eq!(away.run(&[1]), 0);
    }
}
