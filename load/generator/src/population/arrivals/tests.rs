//! Tests of open and closed arrival processes.

use super::*;
use crate::profile::{Period, Profile};

const SECOND: Duration = Duration::from_secs(1);

fn open(players: u32, arrival: &str) -> Arrivals {
    let text = format!("about = ''\n[players]\ncount = {players}\n[mix]\nclaim = 1\n[arrival]\n{arrival}");
    let curve = Profile::parse("test", &text).unwrap().groups[0].curve().unwrap();
    Arrivals::open(curve, 0..players, None, 7, SECOND)
}

/// The number of turns in each second, when every action is answered at once.
fn play(arrivals: &mut Arrivals, seconds: u32) -> Vec<u32> {
    let mut counts = Vec::new();
    let mut steps = 0;
    for second in 1..=seconds {
        let mut count = 0;
        while let Some(turn) = arrivals.next(second * SECOND) {
            assert!(turn.at <= second * SECOND && turn.at >= (second - 1) * SECOND, "{turn:?} in second {second}");
            steps += 1;
            arrivals.ended(turn, steps, turn.at);
            count += 1;
        }
        counts.push(count);
    }
    counts
}

#[test]
fn an_open_loop_keeps_its_rate_and_follows_its_curve() {
    let counts = play(&mut open(1_000, "rate = 5000\n[[arrival.ramps]]\nat = '3s'\nto = 20000"), 6);
    for (count, rate) in counts.iter().zip([5_000.0, 5_000.0, 5_000.0, 5_000.0, 20_000.0, 20_000.0]) {
        assert!((f64::from(*count) / rate - 1.0).abs() < 0.07, "{counts:?}");
    }
}

#[test]
fn arrivals_form_a_poisson_process() {
    let mut arrivals = open(10_000, "rate = 1000");
    let counts = play(&mut arrivals, 200);
    let mean = f64::from(counts.iter().sum::<u32>()) / 200.0;
    let variance = counts.iter().map(|count| (f64::from(*count) - mean).powi(2)).sum::<f64>() / 199.0;
    assert!((0.7..1.4).contains(&(variance / mean)), "a Poisson process has both alike: {mean}, {variance}");
}

#[test]
fn a_player_who_is_answered_late_begins_late_and_was_due_in_time() {
    let mut arrivals = open(1, "rate = 10");
    let turn = arrivals.next(10 * SECOND).unwrap();
    assert_eq!(arrivals.next(10 * SECOND), None, "one thing at a time");
    arrivals.ended(turn, 1, 8 * SECOND);
    let next = arrivals.next(10 * SECOND).unwrap();
    assert!(next.at > turn.at && next.at < turn.at + SECOND, "{turn:?} {next:?}");
    assert_eq!(next.ready, 8 * SECOND, "before that it was the cluster that it waited for");
    assert!(arrivals.wake().is_none(), "nobody waits");
    arrivals.ended(next, 2, 8 * SECOND);
    assert!(arrivals.is_behind(10 * SECOND, SECOND) && !arrivals.is_behind(9 * SECOND, SECOND));
}

#[test]
fn an_overdue_turn_was_due_when_it_was_due_however_late_it_is_taken() {
    let mut arrivals = open(2, "rate = 20");
    let first = arrivals.next(10 * SECOND).unwrap();
    // Meanwhile the other player acts for four seconds, and is answered at once.
    let mut last = first;
    while last.at < 4 * SECOND {
        last = arrivals.next(10 * SECOND).unwrap();
        arrivals.ended(last, 1, last.at);
    }
    arrivals.ended(first, 1, 4 * SECOND);
    let late = std::iter::from_fn(|| arrivals.next(10 * SECOND)).find(|turn| turn.player == first.player).unwrap();
    assert!(late.at < first.at + SECOND && late.ready == 4 * SECOND, "{first:?} {late:?}");
}

#[test]
fn nothing_is_due_while_a_player_waits_for_what_is_not_measured() {
    let mut arrivals = open(1, "rate = 10");
    let turn = arrivals.next(10 * SECOND).unwrap();
    arrivals.waited(turn, 1, 8 * SECOND);
    let next = arrivals.next(10 * SECOND).unwrap();
    assert!(next.at >= 8 * SECOND && next.at == next.ready, "{turn:?} {next:?}");
}

#[test]
fn at_the_end_only_what_was_due_before_is_still_to_be_done() {
    let mut arrivals = open(1, "rate = 10");
    let turn = arrivals.next(10 * SECOND).unwrap();
    arrivals.ended(turn, 1, 12 * SECOND);
    let mut last = arrivals.overdue(10 * SECOND).expect("it was held up for seconds");
    for steps in 2..1_000 {
        arrivals.ended(last, steps, 12 * SECOND);
        let Some(next) = arrivals.overdue(10 * SECOND) else { break };
        last = next;
    }
    assert!(last.at > 8 * SECOND && last.at <= 10 * SECOND, "{last:?}");
    assert_eq!(arrivals.overdue(10 * SECOND), None);
    assert_eq!(Arrivals::closed(0..5, 3).overdue(SECOND), None, "each answer would make room for another, for ever");
}

#[test]
fn a_player_who_is_never_answered_is_kept_from_every_turn_that_was_due() {
    // One player is answered at once, and its twin never again after the first time.
    let (mut answered, mut silent) = (open(1, "rate = 10"), open(1, "rate = 10"));
    let (end, now) = (10 * SECOND, 15 * SECOND);
    let first = silent.next(end).unwrap();
    let mut due = Vec::new();
    while let Some(turn) = answered.next(end) {
        due.push(turn.at);
        answered.ended(turn, u32::try_from(due.len()).unwrap(), turn.at);
    }
    let kept = silent.missed_turns(first, 1, end, now);
    assert_eq!((due[0], due.len()), (first.at, kept.len() + 1), "{due:?} {kept:?}");
    assert!((50..150).contains(&kept.len()), "ten a second: {}", kept.len());
    for (turn, at) in kept.iter().zip(&due[1..]) {
        assert!(turn.at.abs_diff(*at) <= TICK * REMEMBERED && turn.ready == now, "{turn:?} {at:?}");
    }
    let mut closed = Arrivals::closed(0..5, 3);
    let turn = closed.next(SECOND).unwrap();
    assert!(closed.missed_turns(turn, 1, end, now).is_empty(), "only an answer makes a turn due");
}

#[test]
fn newcomers_join_one_after_the_other_and_then_act_at_the_pace_of_the_others() {
    let text = "about = ''\n[players]\ncount = 1000\n[mix]\nclaim = 1\n[arrival]\nevery = '1s'";
    let curve = Profile::parse("test", text).unwrap().groups[0].curve().unwrap();
    let join = Join { at: Period::seconds(2), over: Period::seconds(4) };
    let mut arrivals = Arrivals::open(curve, 0..1_000, Some(join), 7, SECOND);
    let mut firsts = vec![0_u32; 1_000];
    let mut counts = Vec::new();
    for second in 1..=9 {
        let mut count = 0;
        while let Some(turn) = arrivals.next(second * SECOND) {
            let first = &mut firsts[turn.player as usize];
            assert!(turn.at >= 3 * SECOND && (*first > 0 || turn.at <= 7 * SECOND), "{turn:?}");
            *first += 1;
            arrivals.ended(turn, *first, turn.at);
            count += 1;
        }
        counts.push(count);
    }
    assert!(firsts.iter().all(|turns| *turns > 0) && counts[..3] == [0, 0, 0], "{counts:?}");
    // Each second a quarter of them joins, and those who are there act about once.
    assert!((250..500).contains(&counts[3]) && counts[3] < counts[5], "{counts:?}");
    assert!((850..1_300).contains(&counts[8]), "{counts:?}");
}

#[test]
fn a_closed_loop_has_so_many_in_flight_and_takes_everybody_in_turn() {
    let mut arrivals = Arrivals::closed(0..5, 3);
    let turns: Vec<Turn> = std::iter::from_fn(|| arrivals.next(SECOND)).collect();
    assert_eq!(turns.iter().map(|turn| turn.player).collect::<Vec<_>>(), [0, 1, 2]);
    arrivals.ended(turns[1], 1, SECOND);
    assert_eq!(arrivals.next(SECOND).map(|turn| turn.player), Some(3));
    assert_eq!(arrivals.next(SECOND), None);
    assert_eq!(arrivals.wake(), None);
}
