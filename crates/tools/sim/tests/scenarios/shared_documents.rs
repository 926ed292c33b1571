//! Gifts and a guild's chest through races, crashes, splits and merges.

use crate::harness::*;
use client_proto::{OpId, Read, Success};
use placement::ShardId;
use sim::cluster::answer_of;
use sim::player::{Operation, ServiceAction, StudioChange};
use sim::test_world::{SEED, chest, collection_on, guilds};
use wire::peer::PeerMessage;
use wire::records::{RecordQuery, RecordReply};
use wire::stream::Topic;
use world::document::Reader;
use world::{Change, Changed, Command, Edit, Holder, Json, KeyHash, Rejection, SharedId};

/// A cluster whose players have registered.
fn town(players: usize) -> Cluster {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 4).with(|plan| {
        plan.features.changes = true;
        plan.workload.players = players;
    }));
    for player in 0..players {
        must_do(&mut cluster, player, Operation::Command(Command::Register));
    }
    cluster
}

/// Begins a call that writes the player's pack and a document of `other`, and makes the player the only reader of a chest.
fn call(cluster: &mut Cluster, number: usize, other: Holder, expects: Option<u64>) -> OpId {
    let id = cluster.oracle().next_change();
    let player = name(cluster, number);
    let write = |holder| Edit::write(collection_on(holder), Json::parse(&id.to_string()).expect("a number"));
    let own = Change::on(player, write(player.into()));
    let edit = write(other).expecting(expects);
    let change = match other {
        Holder::Key(key) => own.with_key(key, vec![edit.readable_by([player])]),
        Holder::Player(other) => own.with_player(other, vec![edit]),
        Holder::Field(_) => unreachable!("`changes` has the fields"),
    };
    begin(
        cluster,
        number,
        Operation::Change(Box::new(StudioChange { id, player, is_keyed: false, may_retry: true, change })),
    )
}

fn answer(cluster: &mut Cluster, number: usize, op: OpId) -> Result<Changed, Rejection> {
    answer_of(&result(cluster, number, op, 20).expect("an answer")).expect("the player has registered")
}

fn make_call(cluster: &mut Cluster, number: usize, other: impl Into<Holder>) -> Result<Changed, Rejection> {
    let op = call(cluster, number, other.into(), None);
    answer(cluster, number, op)
}

fn shard_with(cluster: &Cluster, holder: impl Into<Holder>) -> ShardId {
    cluster.map().shard_of(holder.into().bucket(SEED)).shard
}

/// A player whose shard n1 leads, while n2 leads that of `other`. So the interceptor sees their messages.
fn player_apart_from(cluster: &mut Cluster, other: Holder) -> usize {
    let far = shard_with(cluster, other);
    let player = (0..6).find(|player| wallet_of(cluster, *player) != far).expect("another shard");
    crate::trades::lead(cluster, wallet_of(cluster, player), N1);
    crate::trades::lead(cluster, far, N2);
    player
}

fn hold(cluster: &mut Cluster, is_held: fn(&PeerMessage) -> bool) {
    cluster.interceptor().frames(move |_, _, frame| drop_if(frame.messages.iter().any(is_held)));
}

fn listed_keys(cluster: &mut Cluster) -> Vec<world::DocumentKey> {
    let mut keys = Vec::new();
    let mut next = Some(KeyHash::default());
    while let Some(hash) = next {
        let query = RecordQuery::List(SharedId { collection: chest(), hash }, 1);
        let op = begin(cluster, 0, Operation::Read(Read::Record(query), Level::Strong, None));
        let Ok(Success::Record(reply, _)) = result(cluster, 0, op, 20) else { panic!("no answer") };
        let RecordReply::List(page) = *reply else { panic!("{reply:?}") };
        keys.extend(page.documents.iter().filter_map(world::Document::key));
        next = page.next;
    }
    keys.sort();
    keys
}

#[test]
fn two_players_who_give_to_each_other_at_once_do_not_deadlock() {
    let mut cluster = town(6);
    let first = Holder::Player(name(&cluster, 0));
    let number = player_apart_from(&mut cluster, first);
    let gifts = [(0, name(&cluster, number).into()), (number, first)];

    // Each has locked the pack that the other's errand will ask for.
    hold(&mut cluster, |message| matches!(message, PeerMessage::Errand { .. }));
    let ops = gifts.map(|(from, to)| call(&mut cluster, from, to, None));
    cluster.run_for(200 * MS);
    hold(&mut cluster, |message| matches!(message, PeerMessage::Report { .. }));
    cluster.run_for(3 * SECOND);
    hold(&mut cluster, |_| false);

    for ((from, _), op) in gifts.into_iter().zip(ops) {
        assert_eq!(answer(&mut cluster, from, op), Err(Rejection::RetryAfterLock));
    }
    for (from, to) in gifts {
        make_call(&mut cluster, from, to).unwrap();
    }
    recover_and_check(&mut cluster);
}

#[test]
fn of_twenty_players_who_take_the_last_item_of_a_chest_one_gets_it() {
    let mut cluster = town(20);
    let guild = guilds()[0];
    let version = make_call(&mut cluster, 0, guild).unwrap().version(chest());

    let ops: Vec<OpId> = (0..20).map(|player| call(&mut cluster, player, guild.into(), version)).collect();
    let losses = ops.into_iter().enumerate().filter_map(|(player, op)| answer(&mut cluster, player, op).err());
    assert_eq!(losses.collect::<Vec<_>>(), [Rejection::Retry; 19]);
    recover_and_check(&mut cluster);
}

#[test]
fn either_leader_dies_between_the_halves_and_a_gift_or_a_deposit_completes_once() {
    for (is_gift, victim) in [(true, N1), (true, N2), (false, N1), (false, N2)] {
        let mut cluster = town(6);
        let other = if is_gift { name(&cluster, 0).into() } else { guilds()[0].into() };
        let player = player_apart_from(&mut cluster, other);

        hold(&mut cluster, |message| matches!(message, PeerMessage::Report { .. }));
        let op = call(&mut cluster, player, other, Some(0));
        cluster.run_for(200 * MS);
        cluster.crash(victim);
        hold(&mut cluster, |_| false);

        answer(&mut cluster, player, op).unwrap();
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_banned_player_gets_no_gift() {
    let mut cluster = town(2);
    let player = name(&cluster, 1);
    crate::actions::act(&mut cluster, 0, ServiceAction::Access(actions::AccessChange::Ban(player), 1));
    cluster.run_for(5 * SECOND);
    assert_eq!(make_call(&mut cluster, 0, player), Err(Rejection::PlayerSuspended { player }));
    recover_and_check(&mut cluster);
}

#[test]
fn chests_are_listed_and_followed_through_a_split_and_a_merge_and_a_removed_reader_sees_nothing() {
    let mut cluster = town(2);
    let guild = guilds()[0];
    let topic = Topic::Shared(SharedId::new(chest(), &guild));
    let readers = |cluster: &Cluster| {
        let state = cluster.mirror(1, topic).shared.as_ref();
        [0, 1].map(|player| state.and_then(|it| it.view(&guild, Reader::Player(name(cluster, player)))).is_some())
    };
    cluster.subscribe(1, topic);
    for guild in guilds() {
        make_call(&mut cluster, 0, guild).unwrap();
    }
    assert!(cluster.run_until(10 * SECOND, |cluster| readers(cluster) == [true, false]));

    for guild in guilds() {
        let parent = shard_with(&cluster, guild);
        let child = split(&mut cluster, parent);
        assert_eq!(listed_keys(&mut cluster), guilds());
        make_call(&mut cluster, 1, guild).unwrap();
        merge(&mut cluster, child);
        assert_eq!(listed_keys(&mut cluster), guilds());
    }
    assert!(cluster.run_until(10 * SECOND, |cluster| readers(cluster) == [false, true]));
    recover_and_check(&mut cluster);
}

#[test]
fn a_recovery_that_loses_either_half_of_a_deposit_names_the_player() {
    for loses_the_chest in [true, false] {
        let mut cluster = town(6);
        let guild = guilds()[0];
        let player = player_apart_from(&mut cluster, guild.into());
        let behind = if loses_the_chest { shard_with(&cluster, guild) } else { wallet_of(&cluster, player) };
        let is_withheld =
            move |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard, .. } if *shard == behind);
        cluster.run_for(SECOND);
        cluster.interceptor().frames(move |_, to, frame| drop_if(to == N3 && frame.messages.iter().any(is_withheld)));
        make_call(&mut cluster, player, guild).unwrap();
        cluster.run_for(500 * MS);

        let report = crate::disasters::recover(&mut cluster, &[N1, N2]);
        let concerns = report.players.get(&name(&cluster, player));
        assert!(concerns.is_some_and(|all| all.contains(&archive::recovery::Concern::HalfAChange)), "{report:?}");
    }
}
