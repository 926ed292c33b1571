//! Finding leaders and shards from hints and maps.

use crate::harness::*;
use client_proto::{Read, WelcomeError};
use std::collections::VecDeque;
use wire::{Level, Refusal, RequestBody};
use world::{Bucket, Command, WorldSeed};

#[test]
fn commands_and_strong_reads_go_to_the_shard_of_their_chunk_or_player() {
    let mut play = Play::new(16);
    for row in 0..16 {
        let field = play.field_in(row);
        play.claim(field);
        let (node, request) = play.one_sent();
        assert!(matches!(request.body, RequestBody::Write { shard, .. } if shard == play.map().shards()[row].shard));
        assert_eq!(node, play.map().shards()[row].voters[0]);
    }
    play.command(Command::Register).unwrap();
    let home = play.map().shard_of(Bucket::of_player(SEED, &scrat())).clone();
    let (node, request) = play.one_sent();
    assert!(matches!(request.body, RequestBody::Write { shard, .. } if shard == home.shard));
    assert_eq!(node, home.voters[0]);
}

#[test]
fn a_hint_is_followed_at_once_and_remembered() {
    let mut play = Play::with_claim();
    play.refuse_sent(not_leader(Some(N3)));
    let again = play.one_sent();
    assert_eq!((again.0, number(&again.1)), (N3, 1));
    play.claim_in(0);
    assert_eq!(play.one_sent().0, N3);
}

#[test]
fn a_moved_shard_is_looked_for_where_the_hint_says() {
    let mut play = Play::with_claim();
    play.refuse_sent(Refusal::Moved { hint: Some(N2), map_version: 2 });
    assert_eq!(play.one_sent().0, N2);
}

#[test]
fn two_nodes_that_point_at_each_other_are_asked_a_few_times_only() {
    let mut play = Play::with_claim();
    let mut attempts = 0;
    while play.outcome().is_none() {
        loop {
            let sent = play.sent();
            if sent.is_empty() {
                break;
            }
            attempts += sent.len();
            for sent in sent {
                let other = if sent.0 == N1 { N2 } else { N1 };
                play.refuse(&sent, not_leader(Some(other)));
            }
        }
        play.wait();
    }
    // In ten seconds there are pauses of at most 300 ms (and at least half of that, once they have grown) with four
    // attempts in between.
    assert!((100..400).contains(&attempts), "{attempts}");
}

#[test]
fn a_hint_to_a_node_without_connection_makes_it_look_elsewhere_after_a_pause() {
    let mut play = Play::new(1);
    play.disconnect(N3);
    play.claim_in(0);
    let sent = play.one_sent();
    play.refuse(&sent, not_leader(Some(N3)));
    assert_eq!(play.sent(), [], "not at once");
    assert_eq!(play.next_sent().0, N2);
}

#[test]
fn a_node_that_lets_an_attempt_time_out_in_silence_is_avoided_by_the_next() {
    let mut play = Play::with_claim();
    assert_eq!(play.one_sent().0, N1);
    assert_eq!(play.next_sent().0, N2);
    play.claim_in(0);
    assert_eq!(play.one_sent().0, N2, "n1 has said nothing for a whole attempt");
}

#[test]
fn a_hint_back_to_the_node_that_has_just_fallen_silent_is_not_followed_until_it_speaks() {
    let mut play = Play::with_claim();
    let lost = play.one_sent();
    let second = play.next_sent();
    assert_eq!((lost.0, second.0), (N1, N2));
    play.refuse(&second, not_leader(Some(N1)));
    let forwarded = play.one_sent();
    assert_eq!((forwarded.0, forwarded.1.may_forward), (N2, true), "n2 may still reach it");
    play.refuse(&forwarded, not_leader(Some(N1)));
    assert_eq!(play.sent(), [], "its followers do not know yet");
    let third = play.next_sent();
    assert_eq!(third.0, N3);
    play.refuse(&lost, Refusal::Deposed);
    play.refuse(&third, not_leader(Some(N1)));
    assert_eq!(play.one_sent().0, N1, "it is back");
}

#[test]
fn a_slow_shard_on_a_node_that_answers_others_does_not_make_the_node_suspect() {
    let mut play = Play::new(2);
    let (slow, fast) = (play.field_in(0), play.field_in(0));
    play.claim(slow);
    play.one_sent();
    play.pass(600);
    play.claim(fast);
    let answered = play.one_sent();
    play.apply(&answered);
    assert!(play.outcome().unwrap().1.is_ok());
    assert_eq!(play.next_sent().0, N2, "the slow command tries another voter");
    play.claim(fast);
    assert_eq!(play.one_sent().0, N1, "the others stay");
}

#[test]
fn eventual_reads_prefer_the_replica_that_answers_fastest() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    let mut asked = [0_u32; 4];
    for _ in 0..300 {
        play.read(Read::Field(field), Some(Level::Eventual), None).unwrap();
        let sent = play.one_sent();
        asked[sent.0.0 as usize] += 1;
        // n2 is near, and the other nodes are far away.
        play.pass(if sent.0 == N2 { 1 } else { 40 });
        play.reply(&sent, wire::Reply::Field(field_view(field, 1)));
        assert!(play.outcome().unwrap().1.is_ok());
    }
    assert!(asked[2] > 280 && asked[1] >= 1 && asked[3] >= 1, "{asked:?}");
}

#[test]
fn a_new_map_moves_commands_and_splits_reads_anew() {
    let mut play = Play::new(2);
    let field = play.field_in(0);
    let rect = world::Rect::new(field, 1, 1).unwrap();
    let op = play.read(Read::Player(scrat()), Some(Level::Strong), None).unwrap();
    play.read(Read::View(rect), Some(Level::Strong), None).unwrap();
    let old = play.sent();
    assert_eq!(old.len(), 2 + 1);
    let mut welcome = play.welcome_of(N1);
    welcome.map = second(&placement::ShardMap::initial(4, &[N1, N2, N3], 3).unwrap());
    play.meet(N1, &welcome).unwrap();
    let new = play.sent();
    assert_eq!(new.len(), 4 + 1);
    play.reply(&old[2], wire::Reply::View(wire::Rows::default()));
    assert_eq!(play.outcome(), None, "the old parts count no more");
    let mut left = VecDeque::from(new);
    while let Some(sent) = left.pop_front() {
        let Some((_, query, _)) = sent.1.body.read() else { panic!("{sent:?}") };
        let reply = match query {
            wire::Query::Dues(_) => wire::Reply::Dues(1, Vec::new()),
            wire::Query::Purse(..) => wire::Reply::Purse(None, world::Acorns(0)),
            wire::Query::View(_) => wire::Reply::View(wire::Rows::default()),
            wire::Query::Changes { .. } => wire::Reply::Changes(wire::Rows::default()),
            wire::Query::Estate(_) => wire::Reply::Estate(Vec::new()),
            wire::Query::Census(_) => wire::Reply::Census(Vec::new()),
            wire::Query::Field(_)
            | wire::Query::Fields(_)
            | wire::Query::Player(_)
            | wire::Query::Holdings(_)
            | wire::Query::Account(_)
            | wire::Query::Cheers(_)
            | wire::Query::Record(_)
            | wire::Query::Trades(_) => panic!("{sent:?}"),
        };
        play.reply(&sent, reply);
        left.extend(play.sent());
    }
    assert!(play.outcome().unwrap().1.is_ok());
    let (last, result) = play.outcome().unwrap();
    assert_eq!(last, op);
    assert!(matches!(result, Ok(client_proto::Success::Player { holdings, .. }) if holdings.fields == 4), "{result:?}");
}

#[test]
fn a_welcome_of_another_node_or_world_is_refused() {
    let mut play = Play::new(1);
    let welcome = play.welcome_of(N2);
    let refused = play.meet(N1, &welcome).unwrap_err();
    assert_eq!(refused, WelcomeError::OtherNode { expected: N1, got: N2 });
    let mut welcome = play.welcome_of(N1);
    welcome.seed = WorldSeed(8);
    let refused = play.meet(N1, &welcome).unwrap_err();
    assert_eq!(refused, WelcomeError::OtherWorld { node: N1, expected: SEED, got: WorldSeed(8) });
}
