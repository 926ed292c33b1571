//! Payments: retries, deduplication, deferral and backpressure.

use super::*;
use crate::ShardMessage;
use crate::clock::Mono;
use crate::log::proposals::MAX_QUEUED;
use crate::tests::{N2, Pair, Solo, ack, claimable, envelope, named, origin};
use paxos::Slot;
use placement::ShardId;
use std::ops::Bound;
use wire::{AnswerBody, Level, Query, Reply};
use world::{Acorns, Bucket, Command, CropId, PlayerName};

/// This many payments in flight, each from its own bucket.
fn owed(count: u16) -> BTreeMap<Debt, Payment> {
    let player: PlayerName = "scrat".parse().expect("a name");
    let payment = |from| ((from, player), Payment::new(from, player, 1, Acorns(1)));
    (0..count).map(Bucket).map(payment).collect()
}

fn due(payments: &mut Payments, owed: &BTreeMap<Debt, Payment>) -> Vec<Debt> {
    let behind = |after: Option<Debt>| {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        owed.range((from, Bound::Unbounded)).take(RETRY_WINDOW).map(|(_, payment)| *payment).collect()
    };
    let due = payments.take_due(behind, |debt| owed.get(&debt).copied());
    due.iter().map(|payment| (payment.from, payment.player)).collect()
}

#[test]
fn a_backlog_is_retried_in_windows() {
    let owed = owed(2_500);
    let mut payments = Payments::new(true);
    assert_eq!(payments.sent.len(), 0);
    let mut reported = Vec::new();
    for turn in 0..3 {
        let sent = due(&mut payments, &owed);
        assert_eq!(sent.len(), if turn < 2 { RETRY_WINDOW } else { 2_500 - 2 * RETRY_WINDOW });
        assert_eq!(due(&mut payments, &owed), [], "not before the next retry");
        reported.extend(sent);
        payments.retry();
    }
    assert!(reported.iter().eq(owed.keys()), "each once");
    assert_eq!(due(&mut payments, &owed).first(), reported.first(), "and from the beginning");
}

#[test]
fn a_new_payment_is_sent_immediately_and_once() {
    let mut owed = owed(3);
    let mut payments = Payments::new(true);
    assert_eq!(due(&mut payments, &owed).len(), 3);
    let debt = *owed.keys().next().expect("three");
    payments.due.insert(debt);
    assert_eq!(due(&mut payments, &owed), [], "it is under way");
    owed.get_mut(&debt).expect("there").seq = 2;
    payments.due.insert(debt);
    assert_eq!(due(&mut payments, &owed), [debt]);
    owed.remove(&debt);
    payments.due.insert(debt);
    assert_eq!(due(&mut payments, &owed), []);
    assert_eq!(payments.sent.len(), 2, "an acknowledged payment is dropped");
}

#[test]
fn queued_payments_and_acks_are_deduplicated() {
    let owed = owed(1);
    let payment = *owed.values().next().expect("one");
    let Payment { from: bucket, player, seq, .. } = payment;
    let mut payments = Payments::new(true);
    assert!(payments.accept(&payment) && !payments.accept(&payment));
    payments.note_chosen(&payment);
    assert!(payments.queued.is_empty());
    assert!(!payments.accept_ack((bucket, player), seq), "it was never sent");
    assert_eq!(due(&mut payments, &owed).len(), 1);
    assert!(payments.accept_ack((bucket, player), seq) && !payments.accept_ack((bucket, player), seq));
    payments.note_ack_chosen((bucket, player), seq);
    assert!(payments.acks.is_empty());
}

/// A payment from another shard's land to `player`.
fn payment(player: PlayerName, seq: u64) -> ShardMessage {
    let payment = Payment::new(Bucket(9), player, seq, Acorns(5));
    ShardMessage::Payment { sender: (N2, ShardId(2)), payment, causes: Vec::new() }
}

fn fill(solo: &mut Solo, player: PlayerName, from: u64) {
    for id in from..from + MAX_QUEUED as u64 {
        solo.replica.handle_write(world::Millis(0), origin(id), envelope(id, player, Command::Register));
    }
    assert_eq!(solo.replica.queued(), MAX_QUEUED);
}

fn paid(solo: &Solo) -> usize {
    solo.sent.iter().filter(|sent| matches!(sent, ShardMessage::PaymentAck { .. })).count()
}

#[test]
fn a_payment_is_credited_once_and_dropped_by_a_full_queue() {
    let mut solo = Solo::leading();
    let player = named("scrat");
    solo.command(player, Command::Register);
    fill(&mut solo, player, 2);
    solo.replica.handle_shard_message(payment(player, 1));
    assert_eq!(solo.replica.queued(), MAX_QUEUED, "the payment is dropped");
    solo.run();
    for _ in 0..2 {
        solo.replica.handle_shard_message(payment(player, 1));
    }
    assert_eq!(solo.replica.queued(), 1);
    solo.run();
    assert_eq!(paid(&solo), 1);
    solo.replica.handle_shard_message(payment(player, 1));
    solo.run();
    assert_eq!((paid(&solo), solo.replica.queued()), (2, 0), "a duplicate is acknowledged again");
    let wallet = solo.replica.state().game().unwrap().land().player(&player).unwrap().acorns;
    assert_eq!(wallet, Acorns(5));
}

#[test]
fn a_replica_that_does_not_lead_takes_no_payment() {
    let mut pair = Pair::led();
    let player = named("scrat");
    pair.replicas[1].handle_shard_message(payment(player, 1));
    assert_eq!(pair.replicas[1].queued(), 0);
}

#[test]
fn an_ack_is_held_while_the_queue_is_full() {
    let mut solo = Solo::leading();
    let player = named("scrat");
    solo.harvest(player);
    let pay = solo.replica.state().game().unwrap().land().accounts().payments().next().unwrap();
    fill(&mut solo, player, 4);
    solo.replica.handle_shard_message(ack(pay));
    solo.run();
    assert!(solo.replica.wants_retry(&|_| true), "there was no room for the acknowledgement");
    solo.wait(ACK_INTERVAL);
    solo.wait(Micros::from_ms(pacing::UNAWAITED_MS));
    assert!(!solo.replica.wants_retry(&|_| true));
}

#[test]
fn earnings_between_two_rounds_of_acks_travel_as_one_payment() {
    let (mut solo, player, field) = (Solo::leading(), named("scrat"), claimable().next().unwrap());
    let in_flight = |solo: &Solo| solo.replica.state().game().unwrap().land().accounts().payments().next();
    let mut numbers = 100..;
    let mut earn = |solo: &mut Solo| {
        for (command, id) in
            [Command::Plant { field, crop: CropId(0) }, Command::Harvest { field }].into_iter().zip(&mut numbers)
        {
            solo.replica.handle_write(world::Millis(0), origin(id), envelope(id, player, command));
            solo.run_now();
        }
    };
    solo.harvest(player);
    let first = in_flight(&solo).unwrap();
    solo.replica.handle_shard_message(ack(first));
    solo.run();
    assert_eq!(in_flight(&solo), Some(first), "the acknowledgement waits for a slot");

    earn(&mut solo);
    let second = in_flight(&solo).unwrap();
    assert_eq!(second.seq, first.seq + 1);
    solo.replica.handle_shard_message(ack(second));
    earn(&mut solo);
    earn(&mut solo);
    assert_eq!(in_flight(&solo), Some(second));
    assert!(solo.replica.next_step(solo.now).is_some_and(|at| at > solo.now && at < solo.now.plus(ACK_INTERVAL)));
    solo.wait(ACK_INTERVAL);
    assert_eq!(in_flight(&solo).map(|third| third.amount), Some(Acorns(2 * first.amount.0)));
}

#[test]
fn a_payment_is_deferred_until_another_item_a_strong_read_or_a_timeout() {
    let mut solo = Solo::leading();
    let player = named("scrat");
    solo.command(player, Command::Register);
    let pay = |solo: &mut Solo, seq| {
        solo.replica.handle_shard_message(payment(player, seq));
        solo.run_now();
        assert_eq!((solo.replica.queued(), paid(solo)), (1, 0), "it can wait");
        solo.replica.batches()
    };
    let (batches, items) = pay(&mut solo, 1);
    solo.replica.handle_write(world::Millis(0), origin(7), envelope(7, player, Command::Register));
    solo.run_now();
    assert_eq!((paid(&solo), solo.replica.batches()), (1, (batches + 1, items + 2)), "both went together");
    (solo.effects, solo.sent) = Default::default();
    pay(&mut solo, 2);
    for level in [Level::Eventual, Level::Strong] {
        solo.replica.handle_read(Mono(0), origin(8), Query::Player(player), level, Slot::ZERO);
        solo.run_now();
    }
    let shown = |(_, body): (u64, &AnswerBody)| match body {
        AnswerBody::Read { reply: Reply::Player(Some(player)), .. } => player.acorns.0,
        other => panic!("{other:?}"),
    };
    assert_eq!(solo.answers().into_iter().map(shown).collect::<Vec<_>>(), [5, 10]);
    (solo.effects, solo.sent) = Default::default();
    pay(&mut solo, 3);
    solo.run();
    assert_eq!(paid(&solo), 1, "the deferral has ended");
}
