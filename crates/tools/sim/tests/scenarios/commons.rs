//! The mechanics of the commons. Random seeds skip hours; here they pass on the leader's own timer.

use crate::harness::*;
use sim::plan::CommonsPlan;
use sim::player::Operation;
use sim::test_world::CAMP;
use wire::DirectoryAsk;
use world::{Acorns, Command};

#[test]
fn a_camp_in_an_idle_shard_lapses_and_its_owner_gets_a_free_one_again() {
    let commons = Some(CommonsPlan { lapses_after_h: 1 });
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 2).with(|plan| plan.features.commons = commons));
    let field = field(&cluster, 0);
    // Only a first camp costs less than 5.
    let found_camp = Operation::Command(Command::build(field, CAMP, Acorns(1)));
    must_do(&mut cluster, 0, Operation::Command(Command::Register));
    must_do(&mut cluster, 0, found_camp.clone());
    cluster.skip_hour();

    cluster.run_for(3_500 * SECOND);
    assert_owner(&mut cluster, 1, field, 0, 5);
    cluster.run_for(200 * SECOND);
    assert_eq!(cluster.oracle().stats().lapsed_fields, 1);

    must_do(&mut cluster, 0, found_camp);
    recover_and_check(&mut cluster);
}

#[test]
fn a_new_rule_book_keeps_the_mechanics_with_which_the_world_was_founded() {
    let plan = quiet(7, 3, 3, 1).with(|plan| plan.features.commons = Some(CommonsPlan { lapses_after_h: 1 }));
    let mut rules = plan.rules();
    let mut cluster = managed_cluster_of(plan);

    rules.version += 1;
    let mut book = rules.clone();
    book.mechanics = world::rules::Mechanics::default();
    order(&mut cluster, DirectoryAsk::AdoptKeepingMechanics(Box::new(book)));
    cluster.run_for(3 * SECOND);
    assert_eq!(*replica(&cluster, N2).state().game().unwrap().rules(), rules);
}
