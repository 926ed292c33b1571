//! The mechanics of the commons. Random seeds skip hours; here they pass on the leader's own timer.

use crate::harness::*;
use sim::plan::CommonsPlan;
use sim::player::{Operation, StudioChange};
use sim::test_world::{CAMP, pack, soil};
use wire::DirectoryAsk;
use world::{Acorns, Change, Command, CropId, Edit, FieldPart, Json};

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

#[test]
fn a_boost_does_not_keep_land_from_lapsing() {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| {
        plan.features.commons = Some(CommonsPlan { lapses_after_h: 1 });
        plan.features.changes = true;
    }));
    let field = field(&cluster, 0);
    for command in
        [Command::Register, Command::build(field, CAMP, Acorns(1)), Command::Plant { field, crop: CropId(1) }]
    {
        must_do(&mut cluster, 0, Operation::Command(command));
    }
    cluster.skip_hour();
    cluster.run_for(SECOND);

    let player = name(&cluster, 0);
    let write = |collection| Edit::write(collection, Json::parse("1").unwrap());
    let mut change = Change::on(player, write(pack()));
    change.field.insert(FieldPart::new(field, vec![write(soil())])).boost.harvest = 1;
    let call = StudioChange { id: 1, player, is_keyed: false, may_retry: false, change };
    let op = begin(&mut cluster, 0, Operation::Change(Box::new(call)));
    sim::cluster::answer_of(&result(&mut cluster, 0, op, 5).unwrap()).unwrap().unwrap();

    cluster.skip_hour();
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.oracle().stats().lapsed_fields == 1));
    recover_and_check(&mut cluster);
}
