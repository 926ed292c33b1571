//! Reads under an SLA: which rank is tried, when a lower one steps in, and which is reported.

use crate::harness::*;
use client_proto::{Failure, Read, SlaResult};
use std::time::Duration;
use wire::{Level, Reply, RequestBody};

const SLA: &str = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2";

fn begin(play: &mut Play) {
    play.read_under(Read::Field(play.field_in(0)), SLA);
}

fn level(sent: &Sent) -> Level {
    receipt(&sent.1, sent.0).level
}

fn serve(play: &mut Play, sent: &Sent) {
    assert!(matches!(sent.1.body, RequestBody::Read { .. }), "{sent:?}");
    play.reply(sent, Reply::Field(field_view(play.field_in(0), 1)));
}

fn ended(play: &mut Play) -> Option<SlaResult> {
    play.detailed_outcome().map(|(_, _, details)| *details.sla.unwrap())
}

/// Reads once a tenth of a second from nodes that answer strong reads after `strong_ms` and others after 1 ms. Returns how the reads ended.
fn read_repeatedly(play: &mut Play, reads: u64, strong_ms: u64) -> Vec<SlaResult> {
    let (mut answers, mut results) = (Vec::new(), Vec::new());
    for ms in 0..reads * 100 {
        if ms % 100 == 0 {
            begin(play);
        }
        let due = |sent| (ms + if level(&sent) == Level::Strong { strong_ms } else { 1 }, sent);
        answers.extend(play.sent().into_iter().map(due));
        play.pass(1);
        for (_, sent) in answers.extract_if(.., |(at, _)| *at == ms + 1) {
            serve(play, &sent);
        }
        results.extend(ended(play));
    }
    results
}

#[test]
fn a_prompt_strong_answer_meets_the_first_rank() {
    let mut play = Play::new(1);
    begin(&mut play);
    let sent = play.one_sent();
    assert_eq!(level(&sent), Level::Strong);
    play.pass(5);
    serve(&mut play, &sent);
    let result = ended(&mut play).unwrap();
    assert_eq!((result.rank, result.elapsed), (Some(1), Duration::from_millis(5)));
    assert_eq!((play.proto().sla_counts().met(), play.proto().in_flight()), (&[1][..], 0));
}

#[test]
fn a_late_strong_answer_meets_the_rank_that_its_time_allows() {
    for (ms, rank) in [(21, 2), (51, 3)] {
        let mut play = Play::new(1);
        begin(&mut play);
        let sent = play.one_sent();
        play.pass(ms);
        serve(&mut play, &sent);
        assert_eq!(ended(&mut play).unwrap().rank, Some(rank));
    }
}

#[test]
fn a_slow_strong_read_is_hedged_in_time_for_the_next_rank() {
    let mut play = Play::new(1);
    begin(&mut play);
    let (strong, hedge) = (play.one_sent(), play.next_sent());
    assert_eq!(level(&hedge), Level::Bounded(500));
    play.pass(10);
    serve(&mut play, &hedge);
    assert_eq!(ended(&mut play).unwrap().rank, Some(2));
    serve(&mut play, &strong);
    assert!(play.outcome().is_none(), "the read has ended once");
}

#[test]
fn the_client_stops_waiting_for_a_slow_leader_and_returns_when_it_is_fast_again() {
    let mut play = Play::new(1);
    let slow = read_repeatedly(&mut play, 20, 70);
    assert_eq!(slow.iter().map(|result| result.rank).collect::<Vec<_>>(), [Some(2); 20]);
    assert!(slow[5..].iter().all(|result| result.elapsed == Duration::from_millis(1)), "{slow:?}");
    let fast = read_repeatedly(&mut play, 40, 2);
    assert!(fast[30..].iter().all(|result| result.rank == Some(1)), "{fast:?}");
}

#[test]
fn without_an_answer_the_read_fails_at_the_last_deadline() {
    let mut play = Play::new(1);
    begin(&mut play);
    let mut levels = Vec::new();
    let (_, result, details) = loop {
        levels.extend(play.sent().iter().map(level));
        if let Some(outcome) = play.detailed_outcome() {
            break outcome;
        }
        play.wait();
    };
    assert!(matches!(result, Err(Failure::Unavailable { .. })), "{result:?}");
    assert_eq!(levels[..3], [Level::Strong, Level::Bounded(500), Level::Eventual]);
    let unmet = details.sla.unwrap();
    assert_eq!((unmet.rank, unmet.elapsed.as_millis()), (None, 2_000));
    assert_eq!((play.proto().sla_counts().unmet(), play.proto().in_flight()), (1, 0));
}

#[test]
fn a_read_without_a_level_is_under_the_sla_of_its_shard() {
    let mut play = Play::new(1);
    let book = placement::PolicyBook::parse("world.toml", &format!("[[reads]]\nsla = '{SLA}'"), 1).unwrap();
    let welcome = wire::Welcome { read_levels: Some((1, book.read_levels(1))), ..play.welcome_of(N1) };
    play.meet(N1, &welcome).unwrap();
    let mut sla_of = |level| {
        play.read(Read::Field(play.field_in(0)), level, None).unwrap();
        let sent = play.one_sent();
        serve(&mut play, &sent);
        play.detailed_outcome().unwrap().2.sla.map(|result| (result.sla.to_string(), result.rank))
    };
    assert_eq!(sla_of(None), Some((SLA.to_owned(), Some(1))));
    assert_eq!(sla_of(Some(Level::Strong)), None, "a level that is named counts");
}

/// Reads from nodes that answer strong reads after `strong_ms`, or never, and others after 1 ms. Returns the rank that was met.
fn rank_of_read(play: &mut Play, sla: &str, strong_ms: Option<u64>) -> Option<usize> {
    play.read_under(Read::Field(play.field_in(0)), sla);
    let mut answers = Vec::new();
    for ms in 0..30_000 {
        let due = |sent| Some((ms + if level(&sent) == Level::Strong { strong_ms? } else { 1 }, sent));
        answers.extend(play.sent().into_iter().filter_map(due));
        play.pass(1);
        for (_, sent) in answers.extract_if(.., |(at, _)| *at == ms + 1) {
            serve(play, &sent);
        }
        if let Some(result) = ended(play) {
            return result.rank;
        }
    }
    panic!("the read did not end");
}

#[test]
fn the_last_rank_is_tried_when_a_leader_that_is_often_late_falls_silent() {
    let (mut play, sla) = (Play::new(1), "strong@20ms=1,eventual@2s=0.2");
    for strong_ms in [15, 25, 25, 25, 15, 15] {
        assert!(rank_of_read(&mut play, sla, Some(strong_ms)).is_some());
    }
    assert_eq!(rank_of_read(&mut play, sla, None), Some(2));
}

#[test]
fn the_last_rank_is_tried_before_the_request_times_out() {
    assert_eq!(rank_of_read(&mut Play::new(1), "strong@15s=1,eventual@20s=0.2", None), Some(2));
}
