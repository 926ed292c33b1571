//! A client that serves others: a gateway, which runs on one of the nodes and sends commands that others have numbered.

use crate::harness::*;
use client_proto::{Applied, Failure, Given, OpId, Options, Read, Reason, Success};
use paxos::Slot;
use placement::ShardId;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::{ClientId, Level, Query, Refusal, Reply, RequestBody, RequestNo, Session};
use world::{Banner, Block, Bucket, CharacterId, Command, FieldId, Zoom};

/// A browser that the gateway serves.
const BROWSER: Given = Given { client: ClientId(77), floor: RequestNo(3) };

fn at_home(node: paxos::NodeId) -> Play {
    Play::with(4, Options { home: Some(node), ..Options::default() })
}

fn given(play: &mut Play, field: FieldId, number: u64) -> OpId {
    let claim = Command::Claim { field, character: CharacterId(0) };
    play.given(claim, RequestNo(number), BROWSER).unwrap()
}

fn read(play: &mut Play, row: usize, level: Level) -> Sent {
    let field = play.field_in(row);
    play.read(Read::Field(field), Some(level), None).unwrap();
    play.one_sent()
}

#[test]
fn weak_reads_go_to_the_home_node_and_strong_reads_go_to_the_leader() {
    for home in [N1, N2, N3] {
        let mut play = at_home(home);
        for row in 0..4 {
            for level in [Level::Eventual, Level::Session, Level::Bounded(500)] {
                assert_eq!(read(&mut play, row, level).0, home, "{level:?} of row {row}");
            }
            let leader = play.map().shards()[row].voters[0];
            assert_eq!(read(&mut play, row, Level::Strong).0, leader);
        }
    }
}

#[test]
fn a_client_whose_home_node_fails_asks_elsewhere_and_comes_back_once_the_node_is_well() {
    let mut play = at_home(N2);
    play.disconnect(N2);
    assert_ne!(read(&mut play, 0, Level::Eventual).0, N2);
    play.welcome(N2);
    let sent = read(&mut play, 0, Level::Session);
    assert_eq!(sent.0, N2);
    // If the home node cannot show something yet, another node may be able to.
    play.refuse(&sent, Refusal::Behind { applied: paxos::Slot(1) });
    assert_ne!(play.next_sent().0, N2);
}

#[test]
fn a_session_names_a_shard_that_it_has_seen_and_whose_land_is_anothers_by_now() {
    let mut play = at_home(N1);
    let past = |play: &mut Play, row, level| match read(play, row, level).1.body {
        RequestBody::Read { past, .. } => past,
        other => panic!("{other:?}"),
    };
    let bucket = Bucket::of_chunk(SEED, play.field_in(1).chunk());
    // Another client knew these. Here nobody has heard of them yet, or they have ended.
    let (half, later) = (ShardId::split_off(bucket, 0), ShardId::split_off(Bucket(bucket.0 + 1), 0));
    let mut session = Session::default();
    session.saw(half, Slot(700));
    session.saw(later, Slot(700));
    play.resume(&session);
    assert_eq!(past(&mut play, 1, Level::Session), [half]);
    assert_eq!(past(&mut play, 1, Level::Eventual), []);
    assert_eq!(past(&mut play, 2, Level::Session), []);
}

#[test]
fn a_node_that_holds_no_replica_is_home_to_nobodys_query() {
    let stranger = paxos::NodeId(9);
    let mut play = at_home(stranger);
    play.welcome(stranger);
    assert_ne!(read(&mut play, 0, Level::Eventual).0, stranger);
}

#[test]
fn a_given_number_travels_as_it_was_given_beside_ones_own() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    given(&mut play, field, 5);
    let theirs = ticket(&play.one_sent().1);
    assert_eq!((theirs.client, theirs.number, theirs.floor), (BROWSER.client, RequestNo(5), BROWSER.floor));
    play.claim(field);
    let ours = ticket(&play.one_sent().1);
    assert_eq!((ours.client, ours.number, ours.floor), (ClientId(9), RequestNo(1), RequestNo(1)));
}

#[test]
fn a_given_number_is_kept_over_attempts_and_its_answer_is_the_browsers() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    let op = given(&mut play, field, 5);
    let first = play.one_sent();
    play.disconnect(first.0);
    let again = play.one_sent();
    assert_ne!(again.0, first.0);
    assert_eq!(envelope(&again.1), envelope(&first.1));
    play.apply(&again);
    let (ended, result) = play.outcome().unwrap();
    assert!(ended == op && matches!(result, Ok(Success::Command { .. })), "{result:?}");
    assert_eq!(play.proto().request_no(op), None);
}

/// A client's own command gets a new number when its deadline has passed. A command numbered by another client must
/// not: that client would not find it when it repeats the command.
#[test]
fn a_given_number_is_never_changed_even_where_its_time_is_up() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    given(&mut play, field, 5);
    let sent = play.one_sent();
    play.refuse(&sent, expired());
    let Failure::Unavailable { applied, reason, .. } = play.failure() else { panic!("unavailable") };
    assert_eq!((applied, reason), (Applied::No, Reason::Expired));
    assert_eq!(play.sent(), []);
}

#[test]
fn given_commands_are_no_part_of_ones_own_window() {
    let mut play = Play::with(1, Options { max_window: 2, ..Options::default() });
    let field = play.field_in(0);
    for number in 1..=8 {
        given(&mut play, field, number);
    }
    assert_eq!(play.sent().len(), 8);
    play.claim(field);
    assert_eq!(ticket(&play.one_sent().1).floor, RequestNo(1));
}

fn asked(sent: &[Sent]) -> Vec<(placement::ShardId, Query)> {
    let asked = sent.iter().map(|(_, request)| match &request.body {
        RequestBody::Gather { shard, query, level, .. } => {
            assert_eq!(*level, Level::Eventual, "a look, unless said otherwise");
            (*shard, query.clone())
        }
        other => panic!("{other:?}"),
    });
    asked.collect()
}

#[test]
fn an_estate_is_asked_of_every_shard_and_comes_in_order() {
    let mut play = Play::new(4);
    play.read(Read::Estate(scrat()), None, None).unwrap();
    let sent = play.sent();
    let asked = asked(&sent);
    assert!(asked.iter().all(|(_, query)| *query == Query::Estate(scrat())), "{asked:?}");
    assert_eq!(asked.iter().map(|(shard, _)| shard).collect::<BTreeSet<_>>().len(), 4);
    let chunk = |nth: u32| FieldId::new(64 * nth, 0).unwrap().chunk();
    // The queries are answered last to first, each with one chunk of its own and the next one.
    for (nth, sent) in (0..4).zip(&sent).rev() {
        assert_eq!(play.outcome(), None);
        play.reply(sent, Reply::Estate(vec![(chunk(nth), 1), (chunk(nth + 10), 2)]));
    }
    let Ok(Success::Estate { chunks, receipts }) = play.outcome().unwrap().1 else { panic!("an estate") };
    let expected = [0, 1, 2, 3, 10, 11, 12, 13].map(|nth| (chunk(nth), if nth < 10 { 1 } else { 2 }));
    assert_eq!(chunks, expected);
    assert!(receipts.iter().map(|receipt| receipt.shard).is_sorted() && receipts.len() == 4);
}

#[test]
fn a_census_asks_the_shards_under_a_block_and_adds_up_what_they_count() {
    let mut play = Play::new(16);
    let near = Block::new(Zoom::FIELDS, 10, 10).unwrap();
    let afar = Block::new(Zoom::try_from(3).unwrap(), 0, 0).unwrap();
    play.read(Read::Census(near), None, None).unwrap();
    assert_eq!(asked(&play.sent()).len(), 1, "one chunk, one shard");
    play.read(Read::Census(afar), None, None).unwrap();
    let sent = play.sent();
    let shards: BTreeSet<_> = asked(&sent).into_iter().map(|(shard, _)| shard).collect();
    let under: BTreeSet<_> = afar.chunks().map(|chunk| play.shard_of(chunk.field(0).unwrap())).collect();
    assert_eq!((shards.len(), &shards), (sent.len(), &under));

    let banner = Banner::of(&scrat());
    let count = |count| {
        let mut census = world::Census::default();
        census.0[banner.index()] = count;
        census
    };
    for (nth, sent) in (0..).zip(&sent) {
        play.reply(sent, Reply::Census(vec![(7, count(2)), (100 + nth, count(1))]));
    }
    let Ok(Success::Census { cells, receipts }) = play.outcome().unwrap().1 else { panic!("a census") };
    let shards = u16::try_from(sent.len()).unwrap();
    assert_eq!(cells[0], (7, count(2 * u32::from(shards))), "one cell is of many shards");
    assert_eq!(cells[1..], (0..shards).map(|nth| (100 + nth, count(1))).collect::<Vec<_>>());
    assert_eq!(receipts.len(), sent.len());
}

#[test]
fn an_answer_to_another_query_is_no_answer() {
    let mut play = Play::new(1);
    play.read(Read::Estate(scrat()), None, None).unwrap();
    let sent = play.one_sent();
    play.reply(&sent, Reply::Census(Vec::new()));
    assert_eq!(play.outcome(), None);
    play.pass(Duration::from_secs(30).as_millis().try_into().unwrap());
    assert!(matches!(play.failure(), Failure::Unavailable { .. }));
}
