//! Reads: levels, scatter-gather and hedging.

use crate::harness::*;
use client_proto::{Applied, Failure, Read, Reason, Success};
use intershard::Due;
use std::collections::BTreeSet;
use wire::Rows;
use wire::{AnswerBody, Holdings, Level, NodeReport, Query, Refusal, Reply};
use world::{Acorns, Bucket, FeatureLevel, FieldId, PlayerView, Rect};

fn query(sent: &Sent) -> (placement::ShardId, Query) {
    let (shard, query, _) = sent.1.body.read().unwrap_or_else(|| panic!("{sent:?}"));
    (shard, query.clone())
}

/// A rectangle of three by three chunks.
fn wide() -> Rect {
    Rect::new(FieldId::new(640, 640).unwrap(), 192, 192).unwrap()
}

#[test]
fn a_view_asks_every_shard_under_it_once_and_merges_in_order() {
    let mut play = Play::new(16);
    let op = play.read(Read::View(wide()), Some(Level::Eventual), None).unwrap();
    let sent = play.sent();
    let asked: Vec<_> = sent.iter().map(|sent| query(sent).0).collect();
    let expected: BTreeSet<_> = wide().chunks().map(|chunk| play.shard_of(chunk.field(0).unwrap())).collect();
    assert_eq!(asked.iter().copied().collect::<BTreeSet<_>>(), expected);
    assert_eq!(asked.len(), expected.len(), "each once");
    assert!(asked.len() > 3, "a test that spans shards");
    // The queries are answered last to first, each with one field of its own.
    let mut fields = Vec::new();
    for sent in sent.iter().rev() {
        assert_eq!(play.outcome(), None);
        let shard = query(sent).0;
        let mut chunks = wide().chunks();
        let field = chunks.find_map(|chunk| chunk.field(9).filter(|f| play.shard_of(*f) == shard)).unwrap();
        fields.push(field);
        play.reply(sent, Reply::View([field_view(field, 1)].into_iter().collect()));
    }
    fields.sort_unstable();
    let (ended, result) = play.outcome().unwrap();
    assert_eq!(ended, op);
    let Ok(Success::View { fields: got, receipts }) = result else { panic!("{result:?}") };
    assert_eq!(got.len(), fields.len());
    assert_eq!(got.unpack().iter().map(|view| view.field).collect::<Vec<_>>(), fields);
    assert_eq!(receipts.iter().map(|receipt| receipt.shard).collect::<Vec<_>>(), Vec::from_iter(expected));
}

#[test]
fn a_field_shown_by_two_shards_appears_once_in_its_newer_version() {
    let mut play = Play::new(16);
    play.read(Read::View(wide()), Some(Level::Eventual), None).unwrap();
    let field = wide().corner();
    for (nth, sent) in play.sent().iter().enumerate() {
        let version = if nth == 1 { 7 } else { 3 };
        play.reply(sent, Reply::View([field_view(field, version)].into_iter().collect()));
    }
    let Ok(Success::View { fields, .. }) = play.outcome().unwrap().1 else { panic!("a view") };
    assert_eq!(fields.unpack(), [field_view(field, 7)]);
}

#[test]
fn a_view_with_one_shard_missing_fails_as_a_whole_and_says_who_is_silent() {
    let mut play = Play::new(16);
    play.read(Read::View(wide()), Some(Level::Strong), None).unwrap();
    let sent = play.sent();
    for sent in &sent[1..] {
        play.reply(sent, Reply::View(Rows::default()));
    }
    assert_eq!(play.outcome(), None);
    let Failure::Unavailable { applied, reason, missing, .. } = play.run_out() else { panic!("unavailable") };
    assert_eq!((applied, reason), (Applied::No, Reason::Timeout));
    assert!(missing.contains(&sent[0].0), "{missing:?}");
    assert_eq!(play.proto().in_flight(), 0);
    assert_eq!(play.next_timeout(), None, "the answered parts are gone as well");
}

#[test]
fn a_player_summary_adds_up_the_land_of_all_shards_and_then_asks_the_wallet_what_has_come() {
    let mut play = Play::new(4);
    play.read(Read::Player(scrat()), Some(Level::Strong), None).unwrap();
    let sent = play.sent();
    assert_eq!(sent.len(), 4);
    let due = |nth: usize| Due {
        from: Bucket(u16::try_from(nth).unwrap()),
        seq: 7,
        in_flight: Acorns(2),
        accruing: Acorns(0),
    };
    for (nth, sent) in sent.iter().enumerate() {
        assert_eq!(query(sent).1, Query::Dues(scrat()));
        play.reply(sent, Reply::Dues(3, vec![due(nth)]));
    }
    let last = play.one_sent();
    assert_eq!(query(&last).1, Query::Purse(scrat(), (0..4).map(due).collect()));
    let view = PlayerView { name: scrat(), acorns: Acorns(60) };
    play.reply(&last, Reply::Purse(Some(view), Acorns(6)));
    let Ok(Success::Player { player, holdings, receipts }) = play.outcome().unwrap().1 else { panic!("a player") };
    assert_eq!((player, holdings), (Some(view), Holdings { fields: 12, pending: Acorns(6) }));
    assert_eq!(receipts.len(), 5);
}

#[test]
fn nodes_of_the_first_release_are_asked_for_a_player_in_their_own_words() {
    let mut play = Play::new(2);
    for node in [N1, N2, N3] {
        let welcome = wire::Welcome { reads: FeatureLevel::FIRST, ..play.welcome_of(node) };
        play.meet(node, &welcome).unwrap();
    }
    play.read(Read::Player(scrat()), Some(Level::Strong), None).unwrap();
    for sent in play.sent() {
        assert_eq!(query(&sent).1, Query::Holdings(scrat()));
        play.reply(&sent, Reply::Holdings(Holdings { fields: 3, pending: Acorns(2) }));
    }
    let last = play.one_sent();
    assert_eq!(query(&last).1, Query::Player(scrat()));
    play.reply(&last, Reply::Player(None));
    let Ok(Success::Player { holdings, .. }) = play.outcome().unwrap().1 else { panic!("a player") };
    assert_eq!(holdings, Holdings { fields: 6, pending: Acorns(4) });
}

#[test]
fn a_wallet_is_one_query_to_the_players_shard() {
    let mut play = Play::new(4);
    play.read(Read::Wallet(scrat()), Some(Level::Strong), None).unwrap();
    let sent = play.one_sent();
    play.reply(&sent, Reply::Player(None));
    assert!(matches!(play.outcome().unwrap().1, Ok(Success::Wallet { player: None, .. })));
}

#[test]
fn a_strong_read_finds_its_leader_and_an_answer_of_another_kind_is_not_taken() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    play.read(Read::Field(field), Some(Level::Strong), None).unwrap();
    play.refuse_sent(not_leader(Some(N2)));
    let sent = play.one_sent();
    assert_eq!(sent.0, N2);
    play.reply(&sent, Reply::View(Rows::default()));
    assert_eq!(play.outcome(), None);
    let sent = play.next_sent();
    play.reply(&sent, Reply::Field(field_view(field, 2)));
    assert!(matches!(play.outcome().unwrap().1, Ok(Success::Field { field, .. }) if field.version == 2));
}

#[test]
fn an_eventual_read_that_takes_long_is_asked_of_another_replica_and_whoever_answers_first_is_believed() {
    let mut play = Play::new(1);
    let field = FieldId::new(640, 640).unwrap();
    let look = u64::try_from(client_proto::Options::default().look_timeout.as_millis()).unwrap();
    for late in [true, false] {
        let op = play.read(Read::Field(field), Some(Level::Eventual), None).unwrap();
        let first = play.sent().pop().unwrap();
        play.pass(look - 1);
        assert_eq!(play.sent().len(), 0);
        play.pass(1);
        let second = play.sent().pop().unwrap();
        assert_ne!(second.0, first.0);
        play.reply(if late { &first } else { &second }, Reply::Field(field_view(field, 1)));
        assert_eq!(play.outcome().map(|(ended, result)| (ended, result.is_ok())), Some((op, true)));
    }
    // A strong read must come from the leader and a read from one given node from that node, and a watch waits for a
    // change. So none of these may be sent to a second replica.
    let rect = Rect::new(field, 1, 1).unwrap();
    let (shard, seen) = (play.shard_of(field), paxos::Slot(1));
    for (read, level, from) in [
        (Read::Field(field), Level::Strong, None),
        (Read::Field(field), Level::Eventual, Some(paxos::NodeId(2))),
        (Read::Changes { shard, rect, seen, wait: true }, Level::Eventual, None),
    ] {
        play.read(read, Some(level), from).unwrap();
        assert_eq!(play.sent().len(), 1);
        play.pass(look * 2);
        assert_eq!(play.sent().len(), 0, "{read:?}");
    }
}

#[test]
fn where_every_replica_is_slow_few_reads_are_asked_twice() {
    let options = client_proto::Options { max_in_flight: 32, ..Default::default() };
    let look = u64::try_from(options.look_timeout.as_millis()).unwrap();
    let mut play = Play::with(1, options);
    let rect = Rect::new(FieldId::new(640, 640).unwrap(), 1, 1).unwrap();
    let mut asked_twice = || {
        for _ in 0..32 {
            play.read(Read::View(rect), Some(Level::Eventual), None).unwrap();
        }
        let first = play.sent();
        assert_eq!(first.len(), 32);
        play.pass(look);
        let again = play.sent();
        for sent in again.iter().chain(&first) {
            play.reply(sent, Reply::View(Rows::default()));
        }
        while let Some((_, result)) = play.outcome() {
            assert!(result.is_ok());
        }
        assert_eq!(play.proto().in_flight(), 0);
        again.len()
    };
    assert_eq!(asked_twice(), 32, "a node that died has left no more unanswered");
    assert_eq!((asked_twice(), asked_twice()), (2, 2), "a sixteenth of those answered");
}

#[test]
fn an_eventual_read_that_only_one_node_can_answer_is_asked_once() {
    let mut play = Play::new(1);
    let rect = Rect::new(FieldId::new(640, 640).unwrap(), 1, 1).unwrap();
    play.disconnect(N1);
    play.disconnect(N2);
    play.read(Read::View(rect), Some(Level::Eventual), None).unwrap();
    let sent = play.one_sent();
    let options = client_proto::Options::default();
    play.pass(u64::try_from(options.attempt_timeout.as_millis()).unwrap());
    assert_eq!(play.sent().len(), 0, "it would answer no sooner");
    play.pass(u64::try_from(options.look_timeout.as_millis()).unwrap());
    assert_eq!(play.sent().len(), 1, "what was sent may be lost");
    play.reply(&sent, Reply::View(Rows::default()));
    assert!(play.outcome().is_some_and(|(_, result)| result.is_ok()));
}

#[test]
fn a_read_from_one_node_asks_that_node_only() {
    let mut play = Play::new(1);
    let field = play.field_in(0);
    let read = |play: &mut Play, level| {
        play.read(Read::Field(field), Some(level), Some(N3)).unwrap();
        let sent = play.one_sent();
        assert_eq!(sent.0, N3);
        sent
    };
    let reason = |play: &mut Play| match play.failure() {
        Failure::Unavailable { reason, .. } => reason,
        other => panic!("{other:?}"),
    };
    let sent = read(&mut play, Level::Strong);
    play.refuse(&sent, not_leader(Some(N1)));
    assert_eq!(reason(&mut play), Reason::NotLeader);
    let sent = read(&mut play, Level::Eventual);
    play.refuse(&sent, Refusal::Moved { hint: Some(N1), map_version: 1 });
    assert_eq!(reason(&mut play), Reason::NoReplica);
    let sent = read(&mut play, Level::Bounded(5));
    play.refuse(&sent, Refusal::TooStale { bound_ms: Some(80) });
    let (_, result, details) = play.detailed_outcome().expect("it has ended");
    assert!(matches!(result, Err(Failure::Unavailable { reason: Reason::TooStale, .. })), "{result:?}");
    assert_eq!(details.refused_bound_ms, Some(80));
    read(&mut play, Level::Eventual);
    assert_eq!(play.next_sent().0, N3, "an attempt that timed out is repeated there");
    play.disconnect(N3);
    let failure = play.run_out();
    assert!(matches!(failure, Failure::Unavailable { reason: Reason::NotConnected, missing, .. } if missing == [N3]));
}

#[test]
fn reports_are_asked_for_once() {
    let mut play = Play::new(1);
    play.disconnect(N3);
    play.report(N3).unwrap();
    assert_eq!(play.sent(), []);
    assert!(
        matches!(play.failure(), Failure::Unavailable { reason: Reason::NotConnected, missing, .. } if missing == [N3])
    );
    play.report(N2).unwrap();
    play.one_sent();
    play.pass(2_000);
    assert!(matches!(play.failure(), Failure::Unavailable { reason: Reason::Timeout, missing, .. } if missing == [N2]));
    play.report(N1).unwrap();
    let sent = play.one_sent();
    let report = NodeReport { region: "local".into(), pid: 7, leads: 1, replicas: 1, ..NodeReport::blank(N1) };
    play.answer(&sent, AnswerBody::Node(Box::new(report.clone())));
    assert_eq!(play.outcome().unwrap().1, Ok(Success::Node(Box::new(report))));
    play.replicas(N1).unwrap();
    let sent = play.one_sent();
    play.answer(&sent, AnswerBody::Shards(vec![]));
    assert_eq!(play.outcome().unwrap().1, Ok(Success::Shards(vec![])));
}

/// Which shard was asked what, and at which level.
fn asked(sent: &[Sent]) -> Vec<(placement::ShardId, Level, Query)> {
    let read = |sent: &Sent| {
        let (shard, query, level) = sent.1.body.read().unwrap_or_else(|| panic!("{sent:?}"));
        (shard, level, query.clone())
    };
    sent.iter().map(read).collect()
}

#[test]
fn a_read_without_a_level_gets_the_usual_one_of_its_shard() {
    let mut play = Play::new(4);
    let policies = "[[reads]]\nshards = [2, 2]\nlevel = 'bounded:500'\n";
    play.follow_policies(policies);
    play.welcome(N1);
    let level = |play: &mut Play, read, level| {
        play.read(read, level, None).unwrap();
        asked(&[play.one_sent()])[0].1
    };
    let (plain, own) = (play.field_in(0), play.field_in(1));
    assert_eq!(level(&mut play, Read::Field(plain), None), Level::Strong);
    assert_eq!(level(&mut play, Read::View(Rect::new(plain, 1, 1).unwrap()), None), Level::Eventual);
    assert_eq!(level(&mut play, Read::Field(own), None), Level::Bounded(500));
    assert_eq!(level(&mut play, Read::View(Rect::new(own, 1, 1).unwrap()), None), Level::Bounded(500));
    assert_eq!(level(&mut play, Read::Field(own), Some(Level::Eventual)), Level::Eventual, "what was named counts");
}

#[test]
fn a_watch_begins_at_every_shard_and_goes_on_at_each_behind_what_it_has_shown() {
    let mut play = Play::new(16);
    let rect = wide();
    play.read(Read::Watch(rect), None, None).unwrap();
    let sent = play.sent();
    let begins = Query::Changes { rect, seen: None, wait_ms: 0 };
    assert!(asked(&sent).iter().all(|(_, level, query)| (*level, query) == (Level::Eventual, &begins)), "{sent:?}");
    let shards: Vec<_> = asked(&sent).iter().map(|(shard, ..)| *shard).collect();
    assert!(shards.len() > 3, "a test that spans shards");
    for sent in &sent {
        play.reply(sent, Reply::Changes(Rows::default()));
    }
    let Some((_, Ok(Success::View { receipts, .. }))) = play.outcome() else { panic!("it has begun") };
    assert_eq!(receipts.iter().map(|receipt| receipt.shard).collect::<BTreeSet<_>>(), shards.iter().copied().collect());

    let (shard, seen) = (receipts[1].shard, receipts[1].slot);
    play.read(Read::Changes { shard, rect, seen, wait: true }, None, None).unwrap();
    let sent = play.one_sent();
    let goes_on = Query::Changes { rect, seen: Some(seen), wait_ms: 500 };
    assert_eq!(asked(std::slice::from_ref(&sent)), [(shard, Level::Eventual, goes_on)]);
    let again = play.next_sent();
    assert_ne!(again.0, sent.0, "a node that says nothing for twice as long as it was to wait is given up");
    play.reply(&again, Reply::Changes([field_view(rect.corner(), 4)].into_iter().collect()));
    let result = play.outcome().unwrap().1;
    assert!(
        matches!(&result, Ok(Success::View { fields, receipts }) if fields.unpack()[0].version == 4 && receipts.len() == 1)
    );

    let nowhere = Read::Changes { shard: placement::ShardId(17), rect, seen, wait: true };
    let refused = play.read(nowhere, None, None);
    assert_eq!(refused, Err(client_proto::StartError::NoSuchShard(placement::ShardId(17))));

    let here = Rect::new(rect.corner(), 1, 1).unwrap();
    let holder = play.shard_of(rect.corner());
    let elsewhere = shards.into_iter().find(|shard| *shard != holder).unwrap();
    let empty = Read::Changes { shard: elsewhere, rect: here, seen, wait: true };
    let refused = play.read(empty, None, None);
    assert_eq!(refused, Err(client_proto::StartError::NotThere(elsewhere)), "it would say that nothing has changed");
}
