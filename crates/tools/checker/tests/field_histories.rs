//! Histories of one field, good and broken, written as text: one operation per line, `client from..to what -> answer`.

use checker::{At, FieldModel, FieldOp, FieldRet, History, Violation, check};
use world::PlayerName;

fn player(text: &str) -> PlayerName {
    PlayerName::new(text).expect("a name")
}

fn somebody(text: &str) -> Option<PlayerName> {
    (text != "nobody").then(|| player(text))
}

/// Parses lines such as `1 10..20 claim sid -> claimed 1`; an operation without an end or an answer is open.
fn history(script: &str) -> History<FieldOp, FieldRet> {
    let mut history = History::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let [client, times, rest @ ..] = &words[..] else { panic!("no operation: {line}") };
        let (from, to) = times.split_once("..").expect("from..to");
        let (op, answer) = rest.split_at(rest.iter().position(|&word| word == "->").unwrap_or(rest.len()));
        let op = match op {
            ["claim", who] => FieldOp::Claim(player(who)),
            ["abandon", who] => FieldOp::Abandon(player(who)),
            ["work", who] => FieldOp::Work(player(who)),
            ["read"] => FieldOp::Read,
            _ => panic!("no such operation: {line}"),
        };
        let id = history.invoke(client.parse().expect("a client"), op, At(from.parse().expect("a time")));
        let version = |text: &str| text.parse().expect("a version");
        let ret = match answer {
            [] => continue,
            ["->", "claimed", v] => FieldRet::Claimed(version(v)),
            ["->", "owned", who] => FieldRet::AlreadyOwned(player(who)),
            ["->", "abandoned", v] => FieldRet::Abandoned(version(v)),
            ["->", "worked", v] => FieldRet::Worked(version(v)),
            ["->", "not-owner", who] => FieldRet::NotOwner(somebody(who)),
            ["->", "rejected"] => FieldRet::Rejected,
            ["->", who, v] => FieldRet::Is { owner: somebody(who), version: version(v) },
            _ => panic!("no such answer: {line}"),
        };
        history.answer(id, ret, At(to.parse().expect("a time")));
    }
    history
}

#[track_caller]
fn fails(script: &str) -> Violation {
    check(&FieldModel, &history(script)).expect_err(script)
}

const LINEARIZABLE: &[&str] = &[
    // Claim, read, work, abandon, and a claim by another, in turn.
    "1 0..10 read -> nobody 0
     1 11..20 claim sid -> claimed 1
     2 21..30 read -> sid 1
     2 31..40 claim scrat -> owned sid
     2 41..50 work scrat -> not-owner sid
     1 51..60 work sid -> worked 2
     1 61..70 abandon sid -> abandoned 3
     2 71..80 claim scrat -> claimed 4
     1 81..90 abandon sid -> not-owner scrat
     1 91..99 claim sid -> rejected",
    // Two players claim at once: one wins, and the loser is told who.
    "1 0..10 claim sid -> owned scrat
     2 0..10 claim scrat -> claimed 1",
    // Reads that overlap a claim may see either side of it.
    "1 0..100 claim sid -> claimed 1
     2 10..20 read -> nobody 0
     3 15..40 read -> sid 1
     2 50..60 read -> sid 1",
    // Operations that touch at one moment count as concurrent.
    "1 0..10 claim sid -> claimed 1
     2 10..20 read -> nobody 0",
    // A timed-out claim that took effect late.
    "1 0.. claim sid
     2 10..20 read -> nobody 0
     2 30..40 read -> sid 1
     2 50..60 claim scrat -> owned sid",
    // A timed-out claim that never took effect.
    "1 0.. claim sid
     2 10..20 read -> nobody 0
     2 30..40 claim scrat -> claimed 1
     2 50..60 read -> scrat 1",
    // Two timed-out claims take effect once each.
    "1 0.. claim sid
     3 0.. claim sid
     2 10..20 read -> sid 1
     2 30..40 abandon sid -> abandoned 2
     2 50..60 read -> sid 3",
];

const NOT_LINEARIZABLE: &[&str] = &[
    // New then old reads during one claim.
    "1 0..100 claim sid -> claimed 1
     2 10..20 read -> sid 1
     3 30..40 read -> nobody 0",
    // Lost update: an acknowledged claim that another claim does not see.
    "1 0..10 claim sid -> claimed 1
     2 20..30 claim scrat -> claimed 2",
    // The loser is told the wrong winner.
    "1 0..10 claim sid -> claimed 1
     2 5..15 claim scrat -> owned diego
     3 20..30 read -> sid 1",
    // Both claims lose to each other.
    "1 0..10 claim sid -> owned scrat
     2 0..10 claim scrat -> owned sid",
    // A version that goes back, with the same owner too.
    "1 0..10 claim sid -> claimed 1
     1 11..20 work sid -> worked 3
     2 21..30 read -> sid 2",
    // A change that does not raise the version.
    "1 0..10 claim sid -> claimed 5
     1 11..20 abandon sid -> abandoned 5",
    // A timed-out claim takes effect once, not twice.
    "1 0.. claim sid
     2 10..20 read -> sid 1
     2 30..40 abandon sid -> abandoned 2
     2 50..60 read -> sid 3",
    // A timed-out claim has no effect before it was asked.
    "2 0..10 read -> sid 1
     1 20.. claim sid",
];

#[test]
fn linearizable_histories_pass() {
    for script in LINEARIZABLE {
        check(&FieldModel, &history(script)).unwrap_or_else(|violation| panic!("{script}\n{violation}"));
    }
}

#[test]
fn histories_that_are_not_linearizable_are_reported() {
    for script in NOT_LINEARIZABLE {
        fails(script);
    }
}

#[test]
fn stale_read_after_an_acknowledged_claim_is_reported() {
    let violation = fails(
        "1 0..10 claim sid -> claimed 1
         2 11..20 read -> nobody 0",
    );
    assert_eq!(violation.culprit, "client 2: read -> nobody's, version 0 (11..20)");
    assert_eq!((violation.ordered, violation.answered), (1, 2));
}

#[test]
fn double_owner_two_claims_at_once_that_both_win_are_reported() {
    let violation = fails(
        "1 0..10 claim sid -> claimed 1
         2 0..10 claim scrat -> claimed 2
         3 20..30 read -> scrat 2",
    );
    assert!(violation.culprit.contains("claimed, version 1") && violation.culprit.contains("claimed, version 2"));
}

#[test]
fn timed_out_claim_that_was_seen_and_then_gone_is_reported() {
    let violation = fails(
        "1 0.. claim sid
         2 10..20 read -> sid 1
         2 30..40 read -> nobody 1
         2 50..60 read -> nobody 1",
    );
    assert_eq!(violation.culprit, "client 2: read -> nobody's, version 1 (30..40)");
}

#[test]
fn withdrawn_operation_explains_nothing() {
    let mut history = history("2 10..20 read -> sid 1");
    let id = history.invoke(1, FieldOp::Claim(player("sid")), At(0));
    check(&FieldModel, &history).expect("an open claim would explain it");
    history.withdraw(id);
    check(&FieldModel, &history).expect_err("one that certainly was not done does not");
}

#[test]
fn report_shows_the_shortest_bad_part_as_a_timeline() {
    let violation = fails(
        "1 0..10 claim sid -> claimed 1
         3 5.. claim diego
         2 12..30 read -> sid 1
         4 15..40 read -> nobody 0
         2 50..60 read -> sid 1
         2 70..80 read -> sid 1",
    );
    let expected = "\
not linearizable: no order explains client 4: read -> nobody's, version 0 (15..40)
the best attempt orders 2 of 3 answers and leaves sid's, version 1 or later
(+ ordered, the last ones; ? not; a bar without an end is an open operation)
  + |------|              client 1: claim for sid -> claimed, version 1 (0..10)
  +          |------|     client 2: read -> sid's, version 1 (12..30)
  ?    |---------------   client 3: claim for diego -> ? (5..)
  ?             |------|  client 4: read -> nobody's, version 0 (15..40)
";
    assert_eq!(violation.to_string(), expected, "\n{violation}");
}
