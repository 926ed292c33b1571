use super::*;

type Directory = super::Directory<NoRules>;

#[derive(Clone, PartialEq)]
struct NoRules;

impl Edition for NoRules {
    type Error = ();

    fn check_successor(&self, _: &Self) -> Result<(), ()> {
        Ok(())
    }
}

const N4: NodeId = NodeId(4);
const NOW: Millis = Millis(7);

fn four_nodes() -> Directory {
    let mut directory = Directory::default();
    for node in (1..=4).map(NodeId) {
        let location = Location { quic: format!("{node}:1"), ..Location::default() };
        directory.apply(NOW, Order::List(node, location)).unwrap();
    }
    directory
}

fn begin(directory: &mut Directory, task: Task) -> JobId {
    directory.apply(NOW, Order::Begin { task, of: 3 }).unwrap().unwrap()
}

#[test]
fn an_order_that_is_given_again_finds_the_same_job() {
    let mut directory = four_nodes();
    let job = begin(&mut directory, Task::Drain(N4));
    assert_eq!(begin(&mut directory, Task::Drain(N4)), job);
    assert_eq!(directory.nodes()[&N4].duty, Duty::Nothing);
    directory.apply(NOW, Order::Undrain(N4)).unwrap();
    assert_eq!(directory.nodes()[&N4].duty, Duty::Full);
    assert_eq!(directory.jobs_under_way().count(), 0);
    assert_eq!(directory.apply(NOW, Order::Pause(job, true)), Err(OrderError::NoSuchJob(job)));
    assert_ne!(begin(&mut directory, Task::Drain(N4)), job, "the first job was cancelled");
}

#[test]
fn a_weaker_job_for_a_node_does_not_replace_a_stronger_one() {
    let mut directory = four_nodes();
    let drain = begin(&mut directory, Task::Drain(N4));
    assert_eq!(begin(&mut directory, Task::DrainLeaders(N4)), drain);
    let remove = begin(&mut directory, Task::Remove(N4));
    assert_ne!(remove, drain);
    for weaker in [Task::Drain(N4), Task::DrainLeaders(N4), Task::Replace(N4)] {
        assert_eq!(begin(&mut directory, weaker), remove);
    }
    directory.apply(NOW, Order::Undrain(N4)).unwrap();
    let drain = begin(&mut directory, Task::Drain(N4));
    directory.apply(NOW, Order::End(drain, JobOutcome::Done)).unwrap();
    assert_ne!(begin(&mut directory, Task::DrainLeaders(N4)), drain, "it is done at once");
    assert_eq!(directory.nodes()[&N4].duty, Duty::Nothing);
}

#[test]
fn a_removed_node_never_comes_back() {
    let mut directory = four_nodes();
    let job = begin(&mut directory, Task::Remove(N4));
    let before = directory.roster_after(0).unwrap();
    assert!(before.nodes.contains_key(&N4) && directory.roster_after(before.version).is_none());
    directory.apply(NOW, Order::End(job, JobOutcome::Done)).unwrap();
    directory.apply(NOW, Order::List(N4, Location::default())).unwrap();
    let after = directory.roster_after(before.version).expect("this is news");
    assert!(!after.nodes.contains_key(&N4) && after.removed.contains(&N4));
    let drain = Order::Begin { task: Task::Drain(N4), of: 0 };
    assert_eq!(directory.apply(NOW, drain), Err(OrderError::NoSuchNode(N4)));
}

#[test]
fn manual_placement_suspends_balancing_until_a_rebalance() {
    let mut directory = four_nodes();
    assert!(!directory.is_balancing_suspended());
    directory.apply(NOW, Order::ByHand(Millis(5))).unwrap();
    assert!(directory.is_balancing_suspended());
    begin(&mut directory, Task::Rebalance);
    // The node that was asked repeats when that was.
    directory.apply(NOW, Order::ByHand(Millis(5))).unwrap();
    assert!(!directory.is_balancing_suspended());
}

#[test]
fn a_shard_moves_once_at_a_time_and_its_last_moves_are_remembered() {
    let mut directory = four_nodes();
    let shard = ShardId(5);
    let to = |to| Move { shard, from: NodeId(1), to: NodeId(to), reason: Reason::Uneven };
    directory.apply(NOW, Order::Moves(vec![to(4), to(3)])).unwrap();
    assert_eq!(directory.moves()[&shard], to(4));
    for _ in 0..2 {
        directory.apply(NOW, Order::Moved(vec![(shard, true)])).unwrap();
    }
    let past: Vec<Move> = directory.past_of(shard).map(|past| past.what).collect();
    assert_eq!(past, [to(4)]);
}
