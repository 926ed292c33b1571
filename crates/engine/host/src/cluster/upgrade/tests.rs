use super::*;

const FIRST: FeatureLevel = FeatureLevel::FIRST;
const NEXT: FeatureLevel = FeatureLevel(2);
const DAY: u64 = 86_400_000_000;

/// Three nodes' views. A node that reads only the first level runs the first release's program, which reports nothing.
struct Cluster(Vec<Upgrade>);

/// A node with an empty disk, whose program reads `reads`.
fn boot(id: NodeId, reads: FeatureLevel, oldest: FeatureLevel) -> Upgrade {
    let (program, hold) = (format!("{reads}.0"), Hold::default());
    let config = UpgradeConfig { program, reads, data: FIRST, oldest, hold, finalize_after: Micros(DAY) };
    Upgrade::new(id, (1..=3).map(NodeId), &config)
}

impl Cluster {
    fn of(reads: [FeatureLevel; 3], oldest: FeatureLevel) -> Self {
        let ids = || (1..=3).map(NodeId);
        let mut cluster = Self(ids().zip(reads).map(|(id, reads)| boot(id, reads, oldest)).collect());
        for node in ids() {
            cluster.connect(node);
        }
        cluster
    }

    /// Every other node has a new connection to `node`.
    fn connect(&mut self, node: NodeId) {
        let speaks = self.node(node.0).own.reads.min(NEXT);
        for other in self.0.iter_mut().filter(|other| other.me != node) {
            other.connected(node, speaks);
        }
    }

    fn node(&mut self, id: u32) -> &mut Upgrade {
        &mut self.0[id as usize - 1]
    }

    fn reachable(&self, node: NodeId) -> BTreeSet<NodeId> {
        self.0.iter().map(|other| other.me).filter(|&other| other != node).collect()
    }

    /// A round of probes: every node checks its timer, sends its version, and stores its levels.
    fn round(&mut self, now: u64) {
        for at in 0..self.0.len() {
            let (me, reachable) = (self.0[at].me, self.reachable(self.0[at].me));
            self.0[at].check(Mono(now), &reachable);
            let Some(version) = self.0[at].own_version().cloned() else { continue };
            for other in self.0.iter_mut().filter(|other| other.me != me && other.own.reads >= NEXT) {
                other.handle_version(me, version.clone()).expect("every node reads the cluster's level");
            }
        }
        for node in &mut self.0 {
            if let Some(stored) = node.take_unstored() {
                node.note_stored(stored);
            }
        }
    }

    fn rounds(&mut self, times: impl IntoIterator<Item = u64>) {
        times.into_iter().for_each(|now| self.round(now));
    }

    /// Restarts a node with a program that reads `reads`.
    fn install(&mut self, id: u32, reads: FeatureLevel) {
        self.node(id).own.reads = reads;
        self.connect(NodeId(id));
    }

    fn levels(&self) -> Vec<(u32, u32)> {
        self.0.iter().map(|node| (node.own.data.0, node.cluster().0)).collect()
    }

    fn handle_order(&mut self, id: u32, order: UpgradeOrder) -> Result<(), String> {
        let reachable = self.reachable(NodeId(id));
        self.node(id).handle_order(order, &reachable)
    }
}

#[test]
fn the_level_rises_a_day_after_all_nodes_are_ready() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    for now in [0, 1, DAY - 1] {
        cluster.round(now);
        assert_eq!(cluster.levels(), [(1, 1); 3], "at {now}");
    }
    cluster.rounds([DAY; 3]);
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn a_downgrade_restarts_the_day() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.rounds([0, 1]);
    cluster.install(2, FIRST);
    cluster.round(DAY / 2);
    cluster.install(2, NEXT);
    cluster.round(DAY);
    for now in [DAY + 10, DAY * 3 / 2] {
        cluster.round(now);
        assert_eq!(cluster.levels(), [(1, 1); 3], "at {now}");
    }
    cluster.rounds([2 * DAY + 10; 3]);
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn a_cluster_without_an_older_program_does_not_wait() {
    let mut cluster = Cluster::of([NEXT; 3], NEXT);
    cluster.rounds(0..4);
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn any_node_takes_a_hold_and_a_finalize() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    cluster.handle_order(3, UpgradeOrder::Hold(true)).expect("always possible");
    cluster.rounds([1, 2, 3, 5 * DAY]);
    assert_eq!(cluster.levels(), [(1, 1); 3]);
    assert!(cluster.0.iter().all(|node| node.wanted.hold.on), "the hold has reached every node");
    cluster.handle_order(1, UpgradeOrder::Finalize).expect("all are able");
    cluster.rounds([5 * DAY; 3]);
    assert_eq!(cluster.levels(), [(2, 2); 3]);
    assert!(cluster.0.iter().all(|node| !node.wanted.hold.on), "finalize lifts the hold");
}

#[test]
fn the_oldest_level_survives_the_replacement_of_every_disk() {
    let mut cluster = Cluster::of([FIRST; 3], NEXT);
    for node in 1..=3 {
        // The new program starts on an empty disk, and learns of the old one from its peers.
        *cluster.node(node) = boot(NodeId(node), NEXT, NEXT);
        for other in (1..=3).filter(|other| *other != node) {
            let speaks = cluster.node(other).own.reads;
            cluster.node(node).connected(NodeId(other), speaks);
        }
        cluster.connect(NodeId(node));
        cluster.round(u64::from(node));
    }
    cluster.rounds([4, 5, DAY - 1]);
    assert_eq!(cluster.levels(), [(1, 1); 3]);
}

#[test]
fn a_first_release_node_blocks_the_upgrade_and_gets_nothing_new() {
    let mut cluster = Cluster::of([NEXT, FIRST, NEXT], FIRST);
    cluster.round(0);
    let why = cluster.handle_order(1, UpgradeOrder::Finalize).expect_err("n2 does not read it");
    assert!(why.contains("n2 runs a program that reads only up to level 1") && why.contains("version 2.0"), "{why}");
    assert_eq!((cluster.node(1).reads(NodeId(2)), cluster.node(1).reads(NodeId(3))), (FIRST, NEXT));
    assert!(cluster.node(2).own_version().is_none(), "the first release reports no version");
    cluster.rounds([DAY, 2 * DAY]);
    assert_eq!(cluster.levels(), [(1, 1); 3]);
}

#[test]
fn finalize_names_an_unreachable_node() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    let reachable = BTreeSet::from([NodeId(2)]);
    let why = cluster.node(1).handle_order(UpgradeOrder::Finalize, &reachable).expect_err("n3 may be anything");
    assert!(why.starts_with("n3 cannot be reached"), "{why}");
}

#[test]
fn a_downgrade_between_the_two_steps_only_delays_the_upgrade() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    cluster.handle_order(1, UpgradeOrder::Finalize).expect("all are able");
    cluster.install(3, FIRST);
    cluster.rounds(1..4);
    assert_eq!(cluster.levels(), [(2, 1), (2, 1), (1, 1)]);
    let why = cluster.handle_order(2, UpgradeOrder::Hold(true)).expect_err("two nodes cannot go back");
    assert!(why.contains("on its way to level 2"), "{why}");
    cluster.install(3, NEXT);
    cluster.rounds(4..7);
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn an_outdated_program_names_the_version_to_run() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    let (third, hold) = (FeatureLevel(3), Hold::default());
    let ahead = NodeVersion { program: "3.1".into(), reads: third, data: third, oldest: FIRST, cluster: third, hold };
    let error = cluster.node(1).handle_version(NodeId(2), ahead).expect_err("level 3 is not read here").to_string();
    assert!(error.contains("level 3") && error.contains("n2 runs version 3.1"), "{error}");
}

#[test]
fn the_report_lists_every_node_and_the_time_of_the_upgrade() {
    let mut cluster = Cluster::of([NEXT, NEXT, FIRST], FIRST);
    cluster.round(0);
    let reachable = cluster.reachable(NodeId(1));
    let report = cluster.node(1).report(Mono(5), &reachable, 7);
    assert_eq!((report.cluster, report.target, report.due_ms, report.behind), (FIRST, FIRST, None, 7));
    let programs: Vec<_> = report.nodes.iter().map(|node| (node.node.0, node.program.as_deref(), node.reads)).collect();
    assert_eq!(programs, [(1, Some("2.0"), Some(NEXT)), (2, Some("2.0"), Some(NEXT)), (3, None, Some(FIRST))]);
    cluster.install(3, NEXT);
    cluster.rounds([10, 10]);
    let report = cluster.node(1).report(Mono(10 + DAY / 2), &reachable, 0);
    assert_eq!((report.target, report.due_ms), (NEXT, Some(DAY / 2 / 1_000)));
}

#[test]
fn a_level_is_near_only_if_the_cluster_does_not_wait_for_it() {
    assert!(Cluster::of([NEXT; 3], NEXT).node(1).is_near(NEXT));
    let mut old = Cluster::of([NEXT; 3], FIRST);
    assert!(!old.node(1).is_near(NEXT), "it waits for a day");
    old.rounds([0, DAY, DAY, DAY]);
    assert!(old.node(1).is_near(NEXT));
    assert!(!Cluster::of([NEXT, FIRST, NEXT], NEXT).node(1).is_near(NEXT), "a node runs the old program");
}

#[test]
fn a_process_that_is_old_or_missing_holds_the_level() {
    use wire::processes::{ProcessGroup, ProcessKind};

    let config = UpgradeConfig {
        program: String::new(),
        reads: FeatureLevel::SIXTH,
        data: FeatureLevel::FIFTH,
        oldest: FeatureLevel::FIFTH,
        hold: Hold::default(),
        finalize_after: Micros(DAY),
    };
    let mut node = Upgrade::new(NodeId(1), [], &config);
    let peers = BTreeSet::new();
    let group = ProcessGroup { kind: ProcessKind::Archiver, name: "s3://farm".to_owned() };
    let archiver = |reads| vec![ProcessLevel { group: group.clone(), reads, count: 1 }];

    for (reads, remedy) in [(Some(FeatureLevel::FIFTH), "restart it with 0.6.0"), (None, "admin retire archiver")] {
        node.set_processes(archiver(reads));
        node.check(Mono(0), &peers);
        node.check(Mono(2 * DAY), &peers);
        assert!(node.handle_order(UpgradeOrder::Finalize, &peers).is_err_and(|why| why.contains(remedy)));
        assert_eq!(node.take_unstored(), None);
    }

    node.set_processes(archiver(Some(FeatureLevel::SIXTH)));
    node.check(Mono(3 * DAY), &peers);
    node.check(Mono(4 * DAY), &peers);
    assert_eq!(node.take_unstored().map(|levels| levels.data), Some(FeatureLevel::SIXTH));
}
