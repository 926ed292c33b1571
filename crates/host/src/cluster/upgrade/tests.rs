use super::*;

const FIRST: FeatureLevel = FeatureLevel::FIRST;
const NEXT: FeatureLevel = FeatureLevel(2);
const DAY: u64 = 86_400_000_000;

/// Three nodes' views. A node that reads only the first level runs the first release's program, which reports nothing.
struct Cluster(Vec<Upgrade>);

impl Cluster {
    fn of(reads: [FeatureLevel; 3], oldest: FeatureLevel) -> Self {
        let ids = || (1..=3).map(NodeId);
        let node = |(id, reads)| {
            let (program, hold) = (format!("{reads}.0"), Hold::default());
            let config = UpgradeConfig { program, reads, data: FIRST, oldest, hold, finalize_after: Micros(DAY) };
            Upgrade::new(id, ids(), &config)
        };
        let mut cluster = Self(ids().zip(reads).map(node).collect());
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

    fn heard(&self, node: NodeId) -> BTreeSet<NodeId> {
        self.0.iter().map(|other| other.me).filter(|&other| other != node).collect()
    }

    /// A round of probes: every node checks, tells the others, and remembers what it should.
    fn round(&mut self, now: u64) {
        for at in 0..self.0.len() {
            let (me, heard) = (self.0[at].me, self.heard(self.0[at].me));
            self.0[at].look(Mono(now), &heard);
            let Some(standing) = self.0[at].standing().cloned() else { continue };
            for other in self.0.iter_mut().filter(|other| other.me != me && other.own.reads >= NEXT) {
                other.hear(me, standing.clone()).expect("everybody reads the cluster's level");
            }
        }
        for node in &mut self.0 {
            if let Some(kept) = node.poll_keep() {
                node.kept(kept);
            }
        }
    }

    fn levels(&self) -> Vec<(u32, u32)> {
        self.0.iter().map(|node| (node.own.data.0, node.cluster().0)).collect()
    }

    fn order(&mut self, id: u32, order: UpgradeOrder) -> Result<(), String> {
        let heard = self.heard(NodeId(id));
        self.node(id).order(order, &heard)
    }
}

#[test]
fn a_cluster_goes_on_a_day_after_every_node_was_heard_and_able() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    for now in [0, 1, DAY - 1] {
        cluster.round(now);
        assert_eq!(cluster.levels(), [(1, 1); 3], "at {now}");
    }
    for _ in 0..3 {
        cluster.round(DAY);
    }
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn a_node_with_the_old_program_ends_the_day_and_the_next_begins_when_it_is_able_again() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    cluster.round(1);
    cluster.node(2).own.reads = FIRST;
    cluster.connect(NodeId(2));
    cluster.round(DAY / 2);
    cluster.node(2).own.reads = NEXT;
    cluster.connect(NodeId(2));
    cluster.round(DAY);
    for now in [DAY + 10, DAY * 3 / 2] {
        cluster.round(now);
        assert_eq!(cluster.levels(), [(1, 1); 3], "at {now}");
    }
    for _ in 0..3 {
        cluster.round(2 * DAY + 10);
    }
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn where_no_earlier_program_has_been_nobody_waits() {
    let mut cluster = Cluster::of([NEXT; 3], NEXT);
    for now in 0..4 {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn an_operator_holds_the_cluster_and_raises_it_from_any_node() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    cluster.order(3, UpgradeOrder::Hold(true)).expect("always possible");
    for now in [1, 2, 3, 5 * DAY] {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(1, 1); 3]);
    assert!(cluster.0.iter().all(|node| node.wanted.hold.on), "all have heard of it");
    cluster.order(1, UpgradeOrder::Finalize).expect("all are able");
    for _ in 0..3 {
        cluster.round(5 * DAY);
    }
    assert_eq!(cluster.levels(), [(2, 2); 3]);
    assert!(cluster.0.iter().all(|node| !node.wanted.hold.on), "whoever says go on holds nothing back");
}

#[test]
fn a_cluster_waits_for_a_day_although_every_disk_was_replaced_since_the_first_program_ran() {
    let mut cluster = Cluster::of([FIRST; 3], NEXT);
    for node in 1..=3 {
        // The new program starts on an empty disk, which remembers what it hears afterwards.
        let config = UpgradeConfig {
            program: "2.0".into(),
            reads: NEXT,
            data: FIRST,
            oldest: NEXT,
            hold: Hold::default(),
            finalize_after: Micros(DAY),
        };
        *cluster.node(node) = Upgrade::new(NodeId(node), (1..=3).map(NodeId), &config);
        for other in (1..=3).filter(|other| *other != node) {
            let speaks = cluster.node(other).own.reads;
            cluster.node(node).connected(NodeId(other), speaks);
        }
        cluster.connect(NodeId(node));
        cluster.round(u64::from(node));
    }
    for now in [4, 5, DAY - 1] {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(1, 1); 3]);
}

#[test]
fn nothing_is_raised_while_a_node_runs_the_first_program_and_it_is_sent_nothing_new() {
    let mut cluster = Cluster::of([NEXT, FIRST, NEXT], FIRST);
    cluster.round(0);
    let why = cluster.order(1, UpgradeOrder::Finalize).expect_err("n2 does not read it");
    assert!(why.contains("n2 runs a program that reads only up to level 1") && why.contains("version 2.0"), "{why}");
    assert_eq!((cluster.node(1).reads(NodeId(2)), cluster.node(1).reads(NodeId(3))), (FIRST, NEXT));
    assert!(cluster.node(2).standing().is_none(), "it does not know how to say it");
    for now in [DAY, 2 * DAY] {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(1, 1); 3]);
}

#[test]
fn a_silent_node_is_named_when_an_operator_wants_to_go_on() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    let heard = BTreeSet::from([NodeId(2)]);
    let why = cluster.node(1).order(UpgradeOrder::Finalize, &heard).expect_err("n3 may be anything");
    assert!(why.starts_with("n3 cannot be reached"), "{why}");
}

#[test]
fn a_node_that_went_back_while_the_others_went_on_delays_the_cluster_and_no_more() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    cluster.round(0);
    cluster.order(1, UpgradeOrder::Finalize).expect("all are able");
    cluster.node(3).own.reads = FIRST;
    cluster.connect(NodeId(3));
    for now in 1..4 {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(2, 1), (2, 1), (1, 1)]);
    let why = cluster.order(2, UpgradeOrder::Hold(true)).expect_err("two nodes cannot go back");
    assert!(why.contains("on its way to level 2"), "{why}");
    cluster.node(3).own.reads = NEXT;
    cluster.connect(NodeId(3));
    for now in 4..7 {
        cluster.round(now);
    }
    assert_eq!(cluster.levels(), [(2, 2); 3]);
}

#[test]
fn a_program_that_the_cluster_has_left_behind_says_which_to_run() {
    let mut cluster = Cluster::of([NEXT; 3], FIRST);
    let ahead = Standing {
        program: "3.1".into(),
        reads: FeatureLevel(3),
        data: FeatureLevel(3),
        born: FIRST,
        cluster: FeatureLevel(3),
        hold: Hold::default(),
    };
    let error = cluster.node(1).hear(NodeId(2), ahead).expect_err("level 3 is not read here").to_string();
    assert!(error.contains("level 3") && error.contains("n2 runs version 3.1"), "{error}");
}

#[test]
fn the_report_names_every_node_and_when_the_cluster_goes_on() {
    let mut cluster = Cluster::of([NEXT, NEXT, FIRST], FIRST);
    cluster.round(0);
    let heard = cluster.heard(NodeId(1));
    let report = cluster.node(1).report(Mono(5), &heard, 7);
    assert_eq!((report.cluster, report.target, report.due_ms, report.behind), (FIRST, FIRST, None, 7));
    let programs: Vec<_> = report.nodes.iter().map(|node| (node.node.0, node.program.as_deref(), node.reads)).collect();
    assert_eq!(programs, [(1, Some("2.0"), Some(NEXT)), (2, Some("2.0"), Some(NEXT)), (3, None, Some(FIRST))]);
    cluster.node(3).own.reads = NEXT;
    cluster.connect(NodeId(3));
    cluster.round(10);
    cluster.round(10);
    let report = cluster.node(1).report(Mono(10 + DAY / 2), &heard, 0);
    assert_eq!((report.target, report.due_ms), (NEXT, Some(DAY / 2 / 1_000)));
}

#[test]
fn a_new_cluster_is_near_its_level_from_the_start_and_one_that_waits_is_not() {
    assert!(Cluster::of([NEXT; 3], NEXT).node(1).is_near(NEXT));
    let mut old = Cluster::of([NEXT; 3], FIRST);
    assert!(!old.node(1).is_near(NEXT), "it waits for a day");
    for now in [0, DAY, DAY, DAY] {
        old.round(now);
    }
    assert!(old.node(1).is_near(NEXT));
    assert!(!Cluster::of([NEXT, FIRST, NEXT], NEXT).node(1).is_near(NEXT), "a node runs the old program");
}
