//! Reads at each consistency level, watches, and the cost of queries.

use super::*;
use crate::clock::Micros;
use crate::tests::{Pair, SEED, Solo, answers, claimable, named, origin};
use std::collections::BTreeMap;
use world::{Banner, Block, Census, Command, FieldId, Millis, PlayerName, Rect, Zoom};

fn one() -> Query {
    Query::Field(claimable().next().unwrap())
}

/// Steps the follower n2 at `now` with a state that is `proven` fresh, and returns its answers.
fn turn(pair: &mut Pair, now: Mono, proven: Option<Mono>) -> Vec<(u64, AnswerBody)> {
    pair.effects[1].clear();
    pair.step_with(1, &StepContext { proven: &|_| proven, ..StepContext::at(now) });
    answers(&pair.effects[1]).into_iter().map(|(id, body)| (id, body.clone())).collect()
}

/// The deadline for sending the only answer.
fn until(effects: &[Effect]) -> Option<Mono> {
    let [Effect::Answer { until, .. }] = effects else { panic!("{effects:?}") };
    *until
}

#[test]
fn a_bounded_read_needs_a_proof_or_times_out() {
    let mut pair = Pair::led();
    let arrived = Mono(1_000_000);
    let ask =
        |pair: &mut Pair| pair.replicas[1].handle_read(arrived, origin(1), one(), Level::Bounded(100), Slot::ZERO);
    ask(&mut pair);
    let answered = turn(&mut pair, arrived, Some(Mono(900_000)));
    let [(1, AnswerBody::Read { receipt, .. })] = &answered[..] else { panic!("{answered:?}") };
    assert_eq!(receipt.bound_ms, Some(100));
    assert_eq!(until(&pair.effects[1]), Some(Mono(1_000_001)), "a microsecond later it would be older than asked for");
    ask(&mut pair);
    assert_eq!(turn(&mut pair, arrived, Some(Mono(899_999))), []);
    assert!(matches!(pair.effects[1][..], [Effect::WantFresh]), "{:?}", pair.effects[1]);
    assert!(pair.replicas[1].awaits_proof());
    assert_eq!(turn(&mut pair, arrived.plus(MAX_WAIT - Micros(1)), None), []);
    let refused = turn(&mut pair, arrived.plus(MAX_WAIT), Some(arrived.plus(MAX_WAIT - Micros(100_001))));
    assert_eq!(refused, [(1, AnswerBody::Refused(Refusal::TooStale { bound_ms: Some(101) }))]);
    assert!(!pair.replicas[1].awaits_proof());
}

#[test]
fn a_session_read_waits_for_its_slot_or_times_out() {
    let mut pair = Pair::led();
    let (arrived, seen) = (Mono(1_000_000), pair.replicas[1].applied());
    pair.replicas[1].handle_read(arrived, origin(1), one(), Level::Session, seen);
    let answered = turn(&mut pair, arrived, Some(Mono(999_999)));
    let [(1, AnswerBody::Read { receipt, .. })] = &answered[..] else { panic!("{answered:?}") };
    assert_eq!((receipt.bound_ms, receipt.slot), (Some(1), seen));
    pair.replicas[1].handle_read(arrived, origin(2), one(), Level::Session, seen.next());
    assert_eq!(turn(&mut pair, arrived, None), []);
    assert!(pair.replicas[1].awaits_proof(), "only time or another node can answer it");
    assert_eq!(turn(&mut pair, arrived.plus(MAX_WAIT - Micros(1)), None), []);
    let refused = turn(&mut pair, arrived.plus(MAX_WAIT), None);
    assert_eq!(refused, [(2, AnswerBody::Refused(Refusal::Behind { applied: seen }))]);
}

#[test]
fn a_strong_read_waits_for_a_quorum_without_a_timeout() {
    let mut pair = Pair::led();
    pair.replicas[0].handle_read(Mono(0), origin(1), one(), Level::Strong, Slot::ZERO);
    pair.step(0, Mono(0));
    assert_eq!((pair.replicas[0].waiting_reads(), pair.replicas[0].awaits_proof()), (1, false));
    pair.run_at(Mono(MAX_WAIT.0 * 2));
    assert!(matches!(pair.answers()[..], [(1, AnswerBody::Read { .. })]), "{:?}", pair.answers());
}

#[test]
fn a_watcher_is_parked_only_if_it_is_up_to_date_and_has_a_timeout() {
    let mut solo = Solo::leading();
    let scrat = named("scrat");
    let fields: Vec<FieldId> = claimable().take(2).collect();
    solo.claim(scrat, fields[0]);
    let rect = Rect::new(FieldId::new(0, 0).unwrap(), 64, 64).unwrap();
    let now = Mono(5_000_000);
    let (all, before) = (solo.replica.applied(), solo.replica.applied().prev());
    let mut asked = 0;
    let mut ask = |solo: &mut Solo, seen, wait_ms| {
        (asked, solo.effects) = (asked + 1, Vec::new());
        let changes = Query::Changes { rect, seen, wait_ms };
        solo.replica.handle_read(now, origin(asked), changes, Level::Eventual, Slot::ZERO);
        solo.run();
        match solo.answers()[..] {
            [(_, AnswerBody::Read { reply: Reply::Changes(fields), .. })] => Some(fields.len()),
            [] => None,
            ref other => panic!("{other:?}"),
        }
    };
    assert_eq!(ask(&mut solo, None, 1_000), Some(1), "it has seen nothing");
    assert_eq!(ask(&mut solo, Some(before), 1_000), Some(1), "it has not seen this");
    assert_eq!(ask(&mut solo, Some(all), 0), Some(0), "it does not wait");
    assert_eq!((solo.replica.watchers(), solo.replica.next_step(now)), (0, None));
    assert_eq!(ask(&mut solo, Some(all), 3_000), None);
    assert_eq!((solo.replica.watchers(), solo.replica.next_step(now)), (1, Some(Mono(8_000_000))));
    assert_eq!(solo.replica.waiting_reads(), 0);
    assert_eq!(ask(&mut solo, Some(all), 60_000), None);
    assert_eq!(ask(&mut solo, Some(all), 1_000_000), None);
    solo.replica.step(Millis(1_000), true, &StepContext::at(Mono(14_999_999)), &mut usize::MAX.clone());
    assert_eq!(solo.replica.watchers(), 2, "nobody waits for longer than ten seconds");
    solo.effects.clear();
    solo.claim(scrat, fields[1]);
    assert_eq!(solo.replica.watchers(), 0, "something has changed");
}

#[test]
fn the_fields_per_query_are_limited() {
    let mut solo = Solo::leading();
    let field = claimable().next().unwrap();
    for (id, count) in [(1, MAX_FIELDS), (2, MAX_FIELDS + 1)] {
        let query = Query::Fields(vec![field; count]);
        solo.replica.handle_read(Mono(0), origin(id), query, Level::Eventual, Slot::ZERO);
    }
    solo.run();
    let [(2, AnswerBody::Refused(Refusal::Invalid { reason })), (1, AnswerBody::Read { reply, .. })] =
        solo.answers()[..]
    else {
        panic!("{:?}", solo.answers())
    };
    assert!(reason.starts_with("129 fields") && reply.fields() == MAX_FIELDS, "{reason}");
}

#[test]
fn the_cost_of_a_query_is_its_fields_and_the_chunks_looked_at() {
    let mut solo = Solo::leading();
    let scrat: PlayerName = "scrat".parse().unwrap();
    let fields: Vec<FieldId> = claimable().filter(|field| field.x() < 128).take(64).collect();
    for field in &fields {
        solo.claim(scrat, *field);
    }
    let corner = FieldId::new(0, 0).unwrap();
    let owned = fields.len();
    assert_eq!(solo.replica.state().game().unwrap().land().parts().ownership.owned(), owned as u64);
    assert!(owned > 3);
    let rect = |w| Rect::new(corner, w, 1).unwrap();
    let empty = Rect::new(FieldId::new(0, 640).unwrap(), 130, 1).unwrap();
    let queries = [
        (one(), 1),
        (Query::Fields(fields[..3].to_vec()), 3),
        (Query::View(rect(128)), 2 + owned),
        (Query::View(empty), 3 + 1),
        (Query::Changes { rect: rect(128), seen: None, wait_ms: 0 }, 2 + owned),
        (Query::Player(scrat), 1),
    ];
    for (query, cost) in queries {
        let mut budget = 1_000;
        solo.replica.handle_read(Mono(0), origin(1), query.clone(), Level::Eventual, Slot::ZERO);
        solo.replica.step(Millis(1_000), true, &StepContext::at(Mono(0)), &mut budget);
        assert_eq!(1_000 - budget, cost, "{query:?}");
    }
}

#[test]
fn estate_and_census_agree_with_the_claims_at_every_zoom() {
    let mut solo = Solo::leading();
    let [scrat, sid] = ["scrat", "sid"].map(|name| PlayerName::new(name).unwrap());
    let fields: Vec<FieldId> = claimable().take(9).collect();
    for (nth, field) in fields.iter().enumerate() {
        let player = if nth < 6 { scrat } else { sid };
        solo.claim(player, *field);
    }
    solo.command(scrat, Command::Abandon { field: fields[0] });
    let mut ask = |query: Query| {
        solo.effects.clear();
        solo.replica.handle_read(Mono(0), origin(1), query, Level::Eventual, Slot::ZERO);
        solo.run();
        let [(_, AnswerBody::Read { reply, .. })] = &solo.answers()[..] else { panic!("{:?}", solo.answers()) };
        (*reply).clone()
    };
    let of = |owned: &[FieldId]| {
        let mut chunks = BTreeMap::<_, u16>::new();
        for field in owned {
            *chunks.entry(field.chunk()).or_default() += 1;
        }
        Reply::Estate(chunks.into_iter().collect())
    };
    assert_eq!(ask(Query::Estate(scrat)), of(&fields[1..6]));
    assert_eq!(ask(Query::Estate(sid)), of(&fields[6..]));
    assert_eq!(ask(Query::Estate(PlayerName::new("manny").unwrap())), Reply::Estate(Vec::new()));
    for zoom in Zoom::all().skip(1) {
        let Reply::Census(cells) = ask(Query::Census(Block::of(zoom, fields[0]))) else { panic!("a census") };
        let mut census = Census::NOBODY;
        for (_, cell) in cells {
            census += cell;
        }
        let (scrats, sids) = (census.0[Banner::of(&scrat).index()], census.0[Banner::of(&sid).index()]);
        assert_eq!((scrats, sids, census.sum()), (5, 3, 8), "from {zoom:?}");
    }
}

#[test]
fn a_query_for_another_shard_is_redirected() {
    let middle = u16::MAX / 2;
    let mut solo = Solo::leading_of((Bucket(0), Bucket(middle)));
    let here = |bucket: Bucket| bucket.0 <= middle;
    let (own, others): (Vec<FieldId>, Vec<FieldId>) =
        claimable().partition(|field| here(Bucket::of_chunk(SEED, field.chunk())));
    let names = ["scrat", "sid", "manny", "diego", "ellie", "buck"].map(|name| PlayerName::new(name).unwrap());
    let remote = names.into_iter().find(|name| !here(Bucket::of_player(SEED, name))).unwrap();
    let local = names.into_iter().find(|name| here(Bucket::of_player(SEED, name))).unwrap();
    let rect = Rect::new(others[0], 1, 1).unwrap();
    let queries = [
        (Query::Field(own[0]), true),
        (Query::Field(others[0]), false),
        (Query::Fields(own.iter().copied().take(3).collect()), true),
        (Query::Fields(vec![own[0], others[0]]), false),
        (Query::Fields(vec![own[0], own[1], others[0]]), false),
        (Query::Player(local), true),
        (Query::Player(remote), false),
        // For these queries, each shard answers for its own part.
        (Query::View(rect), true),
        (Query::Holdings(remote), true),
        (Query::Estate(remote), true),
        (Query::Census(Block::of(Zoom::try_from(7).unwrap(), own[0])), true),
        (Query::Census(Block::of(Zoom::FIELDS, own[0])), true),
    ];
    for (query, is_here) in queries {
        solo.effects.clear();
        solo.replica.handle_read(Mono(0), origin(1), query.clone(), Level::Eventual, Slot::ZERO);
        solo.run();
        let answer = &solo.answers()[0].1;
        assert_eq!(matches!(answer, AnswerBody::Read { .. }), is_here, "{query:?}: {answer:?}");
        assert_eq!(matches!(answer, AnswerBody::Refused(Refusal::Moved { .. })), !is_here, "{query:?}: {answer:?}");
    }
}

#[test]
fn an_answer_that_a_lease_proves_is_valid_until_the_lease_ends() {
    let mut solo = Solo::leading();
    for (id, level) in [(1, Level::Strong), (2, Level::Bounded(50))] {
        solo.replica.handle_read(Mono(1_000_000), origin(id), one(), level, Slot::ZERO);
        let lease = Some(Mono(1_900_000));
        let context = StepContext { lease, ..StepContext::at(Mono(1_000_000)) };
        solo.replica.step(Millis(1_000), true, &context, &mut usize::MAX.clone());
        let answers: Vec<Effect> = std::iter::from_fn(|| solo.replica.poll_effect()).collect();
        assert_eq!(until(&answers), lease, "{level:?}");
    }
    // A lease that has ended proves nothing; a voter that is alone confirms itself.
    solo.replica.handle_read(Mono(1_900_000), origin(3), one(), Level::Strong, Slot::ZERO);
    let context = StepContext { lease: Some(Mono(1_900_000)), ..StepContext::at(Mono(1_900_000)) };
    solo.replica.step(Millis(1_000), true, &context, &mut usize::MAX.clone());
    let answers: Vec<Effect> = std::iter::from_fn(|| solo.replica.poll_effect()).collect();
    assert_eq!(until(&answers), None);
}
