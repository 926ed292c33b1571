//! Changes of a player and a field through races, sales, crashes, splits and merges.

use crate::harness::*;
use client_proto::{OpId, Read, Success};
use sim::cluster::answer_of;
use sim::player::{Operation, StudioChange};
use sim::test_world::{pack, soil};
use wire::peer::PeerMessage;
use wire::records::{RecordQuery, RecordReply};
use wire::stream::Topic;
use world::document::{Reader, Selection};
use world::{Acorns, Change, Changed, Command, Edit, FieldId, FieldPart, Holder, Json, Rejection};

/// Player 0 has a field in another shard than the wallet, and a pack.
struct Farm {
    cluster: Cluster,
    field: FieldId,
    /// The version of the pack.
    version: u64,
}

impl Farm {
    fn new() -> Self {
        let mut cluster = managed_cluster_of(quiet(7, 3, 3, 4).with(|plan| plan.features.changes = true));
        let fields = cluster.pools().iter().filter_map(|pool| pool.field(100));
        let field = fields
            .into_iter()
            .find(|field| shard_of(&cluster, *field) != wallet_of(&cluster, 0))
            .expect("another shard");
        for player in 0..2 {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
        }
        must_claim(&mut cluster, 0, field);

        let mut farm = Self { cluster, field, version: 0 };
        let mut fill = farm.spend(true);
        fill.change.field = None;
        let op = farm.begin(1, &fill);
        farm.version = farm.answer(1, op).expect("it is filled").version(pack()).expect("it is written");

        // A node that leads both shards would hide their messages from the interceptor.
        let (wallet, land) = (wallet_of(&farm.cluster, 0), shard_of(&farm.cluster, field));
        crate::trades::lead(&mut farm.cluster, wallet, N1);
        crate::trades::lead(&mut farm.cluster, land, N2);
        farm
    }

    /// Spends the pack and 5 acorns on the field.
    fn spend(&self, is_keyed: bool) -> StudioChange {
        let (id, player) = (self.cluster.oracle().next_change(), name(&self.cluster, 0));
        let value = Json::parse(&id.to_string()).expect("a number");
        let mut change = Change::on(player, Edit::write(pack(), value.clone()).expecting(self.version));
        let mut part = FieldPart::new(self.field, vec![Edit::write(soil(), value)]);
        part.owner = Some(player);
        (change.charge, change.field) = (Acorns(5), Some(part));
        StudioChange { id, player, is_keyed, may_retry: false, change }
    }

    fn begin(&mut self, client: usize, change: &StudioChange) -> OpId {
        begin(&mut self.cluster, client, Operation::Change(Box::new(change.clone())))
    }

    fn answer(&mut self, client: usize, op: OpId) -> Result<Changed, Rejection> {
        answer_of(&result(&mut self.cluster, client, op, 20).expect("an answer")).expect("the player has registered")
    }

    fn begin_read(&mut self, holder: Holder, level: Level) -> OpId {
        let collection = if holder.field().is_some() { soil() } else { pack() };
        let query = RecordQuery::Documents(Selection::One(holder, collection), Reader::Service);
        begin(&mut self.cluster, 2, Operation::Read(Read::Record(query), level, None))
    }

    /// The id of the change that has written the document.
    fn writer(&mut self, op: OpId) -> Option<u64> {
        let Ok(Success::Record(reply, _)) = result(&mut self.cluster, 2, op, 20) else { panic!("no answer") };
        let RecordReply::Documents(found) = *reply else { panic!("{reply:?}") };
        found.first().and_then(|document| document.value.as_ref()?.as_str().parse().ok())
    }

    fn writers(&mut self) -> [Option<u64>; 2] {
        [name(&self.cluster, 0).into(), self.field.into()].map(|holder| {
            let op = self.begin_read(holder, Level::Strong);
            self.writer(op)
        })
    }

    fn hold(&mut self, is_held: fn(&PeerMessage) -> bool) {
        self.cluster.interceptor().frames(move |_, _, frame| drop_if(frame.messages.iter().any(is_held)));
    }

    /// Begins a change, and stops it after the field's half.
    fn begin_half(&mut self, change: &StudioChange) -> OpId {
        self.hold(|message| matches!(message, PeerMessage::Report { .. }));
        let op = self.begin(0, change);
        self.cluster.run_for(200 * MS);
        let read = self.begin_read(self.field.into(), Level::Strong);
        assert_eq!(self.writer(read), Some(change.id));
        op
    }
}

#[test]
fn a_change_is_not_reported_as_busy_while_its_retry_still_waits_for_the_lock() {
    let mut farm = Farm::new();
    let first = farm.spend(false);
    farm.begin_half(&first);
    let mut second = farm.spend(true);
    second.change = Change::on(second.player, Edit::write(pack(), Json::parse(&second.id.to_string()).unwrap()));

    // The first attempt times out after a second, and is rejected after two.
    let op = farm.begin(1, &second);
    farm.cluster.run_for(2_200 * MS);
    farm.hold(|_| false);
    farm.cluster.run_for(2 * SECOND);

    assert_eq!(farm.writers()[0], Some(second.id));
    assert_eq!(farm.answer(1, op).err(), None);
    recover_and_check(&mut farm.cluster);
}

#[test]
fn of_two_changes_that_race_for_one_item_one_wins() {
    for head_start in [0, 3, 100] {
        let mut farm = Farm::new();
        farm.hold(|message| matches!(message, PeerMessage::Errand { .. }));
        let first = farm.spend(false);
        let first_op = farm.begin(0, &first);
        farm.cluster.run_for(head_start * MS);
        let second = farm.spend(true);
        let second_op = farm.begin(1, &second);
        farm.cluster.run_for(300 * MS);
        farm.hold(|_| false);

        let winner = match [farm.answer(0, first_op), farm.answer(1, second_op)] {
            [Ok(_), Err(Rejection::StaleVersion { .. } | Rejection::Busy { .. })] => first.id,
            [Err(Rejection::StaleVersion { .. } | Rejection::Busy { .. }), Ok(_)] => second.id,
            other => panic!("{other:?}"),
        };
        assert_eq!(farm.writers(), [Some(winner); 2]);
        recover_and_check(&mut farm.cluster);
    }
}

#[test]
fn a_change_of_a_field_that_is_sold_meanwhile_is_released() {
    let mut farm = Farm::new();
    let field = farm.field;
    must_do(&mut farm.cluster, 0, Operation::Command(Command::Offer { field, price: Some(Acorns(1)) }));
    farm.hold(|message| {
        matches!(message, PeerMessage::Errand { errand, .. } if matches!(errand.chore, intershard::Chore::Change(..)))
    });
    let (before, change) = (farm.writers(), farm.spend(true));
    let op = farm.begin(2, &change);
    farm.cluster.run_for(100 * MS);

    must_do(&mut farm.cluster, 1, Operation::Command(Command::Buy { field, at_most: Acorns(1), version: None }));
    farm.hold(|_| false);
    let rejected = Err(Rejection::NotOwner { field, owner: Some(name(&farm.cluster, 1)) });
    assert_eq!((farm.answer(2, op), farm.writers()), (rejected.clone(), before));

    let repeat = farm.begin(1, &change);
    assert_eq!(farm.answer(1, repeat), rejected);
    recover_and_check(&mut farm.cluster);
}

#[test]
fn the_wallets_shard_fails_between_the_halves_and_the_change_completes_once() {
    for is_keyed in [false, true] {
        let mut farm = Farm::new();
        let change = farm.spend(is_keyed);
        let op = farm.begin_half(&change);
        farm.cluster.crash(N1);
        farm.cluster.run_for(2 * SECOND);
        farm.hold(|_| false);

        let changed = farm.answer(0, op).unwrap();
        assert_eq!((changed.wallet.unwrap().acorns, farm.writers()), (Acorns(90), [Some(change.id); 2]));
        if is_keyed {
            let repeat = farm.begin(1, &change);
            assert_eq!(farm.answer(1, repeat), Ok(changed));
        }
        recover_and_check(&mut farm.cluster);
    }
}

#[test]
fn between_the_halves_a_strong_read_waits_and_an_eventual_one_does_not() {
    let mut farm = Farm::new();
    let (player, change) = (name(&farm.cluster, 0).into(), farm.spend(false));
    farm.begin_half(&change);

    let (strong, eventual) = (farm.begin_read(player, Level::Strong), farm.begin_read(player, Level::Eventual));
    assert_eq!(farm.writer(eventual), Some(change.id - 1));
    farm.cluster.run_for(100 * MS);
    farm.hold(|_| false);
    assert_eq!(farm.writer(strong), Some(change.id));
    recover_and_check(&mut farm.cluster);
}

#[test]
fn between_the_halves_a_strong_read_of_the_whole_player_waits() {
    let mut farm = Farm::new();
    let change = farm.spend(false);
    farm.begin_half(&change);

    let read = Read::Record(RecordQuery::Player(change.player));
    let op = begin(&mut farm.cluster, 2, Operation::Read(read, Level::Strong, None));
    farm.cluster.run_for(10 * MS);
    farm.hold(|_| false);
    let Ok(Success::Record(reply, _)) = result(&mut farm.cluster, 2, op, 20) else { panic!("no answer") };
    let RecordReply::Player(state) = *reply else { panic!("{reply:?}") };
    assert!(state.documents[0].version > farm.version);
    recover_and_check(&mut farm.cluster);
}

#[test]
fn a_repeat_of_a_change_that_is_under_way_is_answered_as_a_repeat() {
    let mut farm = Farm::new();
    let change = farm.spend(true);
    let first = farm.begin_half(&change);
    let repeat = farm.begin(1, &change);
    farm.cluster.run_for(3 * SECOND);
    farm.hold(|_| false);

    farm.answer(0, first).unwrap();
    assert!(matches!(result(&mut farm.cluster, 1, repeat, 20), Ok(Success::Acted(acted, _)) if acted.repeated));
    recover_and_check(&mut farm.cluster);
}

#[test]
fn documents_and_keys_come_through_splits_and_merges_and_reach_a_subscriber() {
    let mut farm = Farm::new();
    let (topic, change) = (Topic::Chunk(farm.field.chunk()), farm.spend(true));
    farm.cluster.subscribe(2, topic);
    let op = farm.begin(0, &change);
    let changed = farm.answer(0, op);

    for shard in [wallet_of(&farm.cluster, 0), shard_of(&farm.cluster, farm.field)] {
        let child = split(&mut farm.cluster, shard);
        let repeat = farm.begin(1, &change);
        assert_eq!((farm.answer(1, repeat), farm.writers()), (changed.clone(), [Some(change.id); 2]));
        merge(&mut farm.cluster, child);
    }
    let pushed = |cluster: &Cluster| {
        cluster.mirror(2, topic).documents.values().map(|it| it.value.is_some()).collect::<Vec<_>>()
    };
    assert_eq!(pushed(&farm.cluster), [true]);

    must_do(&mut farm.cluster, 0, Operation::Command(Command::Abandon { field: farm.field }));
    assert!(farm.cluster.run_until(10 * SECOND, |cluster| pushed(cluster) == [false]));
    recover_and_check(&mut farm.cluster);
}

#[test]
fn a_recovery_that_loses_either_half_of_a_change_names_the_player() {
    for loses_the_field in [true, false] {
        let mut farm = Farm::new();
        let behind = if loses_the_field { shard_of(&farm.cluster, farm.field) } else { wallet_of(&farm.cluster, 0) };
        let is_withheld =
            move |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard, .. } if *shard == behind);
        farm.cluster.run_for(SECOND);
        farm.cluster
            .interceptor()
            .frames(move |_, to, frame| drop_if(to == N3 && frame.messages.iter().any(is_withheld)));
        let op = farm.begin(1, &farm.spend(true));
        farm.answer(1, op).unwrap();
        farm.cluster.run_for(500 * MS);

        let report = crate::disasters::recover(&mut farm.cluster, &[N1, N2]);
        let concerns = report.players.get(&name(&farm.cluster, 0));
        assert!(concerns.is_some_and(|all| all.contains(&archive::recovery::Concern::HalfAChange)), "{report:?}");
    }
}
