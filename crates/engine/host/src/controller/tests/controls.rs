//! Pins, the pause of balancing, stored settings and the lease of a rolling restart.

use super::*;
use placement::StoredSettings;
use placement::directory::{Duty, RestartStep};
use wire::controls::ControlAsk;

impl World {
    fn control(&mut self, ask: ControlAsk) -> Result<(), String> {
        let Reply::Propose(order) = self.ask(DirectoryAsk::Control(Box::new(ask)))? else {
            return Err("nothing was changed".to_owned());
        };
        self.directory.apply(Millis(self.now.0 / 1_000), order).map(drop).map_err(|error| error.to_string())
    }

    fn restart(&mut self, step: RestartStep) -> Result<(), String> {
        self.control(ControlAsk::Restart(step))
    }
}

#[test]
fn a_pinned_shard_stays_while_the_others_are_evened_out() {
    let mut world = World::new(3, 32);
    world.balancing.placed = (1..=8).map(|shard| (ShardId(shard), Millis(9))).collect();
    let pinned = world.shards[..8].to_vec();
    world.up.push(4);
    world.pass(60);
    assert_eq!((world.held(4), &world.shards[..8]), (24, &pinned[..]));
    assert_eq!(world.directory.pinned().len(), 8, "an automatic rebalance keeps the pins");

    // The nodes still repeat their reports.
    world.control(ControlAsk::Pin(vec![ShardId(1)], false)).unwrap();
    world.pass(2);
    assert_eq!(world.directory.pinned().len(), 7);
    world.begin(Task::Rebalance);
    world.pass(2);
    assert!(world.directory.pinned().is_empty());
}

#[test]
fn a_pause_stops_evening_out_but_not_a_drain() {
    let mut world = World::new(3, 32);
    world.control(ControlAsk::PauseBalancing(true)).unwrap();
    world.up.extend([4, 5]);
    world.pass(60);
    assert_eq!(world.held(4) + world.held(5), 0);

    world.begin(Task::Drain(N1));
    world.pass(30);
    assert_eq!((world.held(1), world.held(2)), (0, 32));

    world.control(ControlAsk::PauseBalancing(false)).unwrap();
    world.pass(60);
    assert_eq!(world.held(2), 24);
}

#[test]
fn a_change_of_settings_that_was_validated_against_others_changes_nothing() {
    let mut world = World::new(3, 4);
    let set = |key: &str| ControlAsk::Settings {
        base: StoredSettings::default(),
        changes: [(key.to_owned(), Some("1".to_owned()))].into(),
    };
    world.control(set("first")).unwrap();
    assert!(world.control(set("second")).is_err());
    assert!(world.directory.record().settings.0.keys().eq(["first"]));
}

#[test]
fn a_restart_excludes_another_and_leaves_no_drain_when_its_program_dies() {
    let mut world = World::new(3, 6);
    world.begin(Task::DrainLeaders(N2));
    let reserve = RestartStep::Reserve { id: 1, nodes: [(N1, Duty::Full), (N2, Duty::Follow)].into(), done: 0 };
    world.restart(RestartStep::Begin { id: 1, of: 3 }).unwrap();
    world.begin(Task::DrainLeaders(N1));
    for _ in 0..5 {
        world.restart(reserve.clone()).unwrap();
        world.pass(20);
    }
    assert!(world.restart(RestartStep::Begin { id: 2, of: 3 }).unwrap_err().contains("another rolling restart"));
    world.restart(RestartStep::End(Some(2))).unwrap();
    assert!(world.directory.restart().is_some());

    world.pass(15);
    let duty = |node| world.directory.nodes()[&node].duty;
    assert_eq!((duty(N1), duty(N2)), (Duty::Full, Duty::Follow), "an operator has drained n2");
    assert!(world.restart(reserve).unwrap_err().contains("expired"));
}

#[test]
fn reserved_nodes_lead_nothing_and_keep_the_drains_of_operators_when_the_restart_expires() {
    let mut world = World::new(3, 6);
    world.restart(RestartStep::Begin { id: 1, of: 3 }).unwrap();
    let nodes = [(N1, Duty::Follow), (N2, Duty::Follow)].into();
    world.restart(RestartStep::Reserve { id: 1, nodes, done: 0 }).unwrap();
    world.pass(2);
    assert!(world.shards.iter().all(|view| view.leader == N3), "{:?}", world.shards);

    world.begin(Task::DrainLeaders(N2));
    world.pass(60);
    let leads = |node| world.shards.iter().filter(|view| view.leader == node).count();
    assert_eq!((world.directory.restart(), leads(N1), leads(N2)), (None, 3, 0));
}
