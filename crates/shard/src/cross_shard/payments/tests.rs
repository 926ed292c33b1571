//! What is paid, taken and settled: once, and no more than the queue holds.

use super::*;
use crate::ShardMessage;
use crate::clock::Mono;
use crate::log::proposals::QUEUE;
use crate::tests::{Alone, ME, N2, Pair, ack, claimable, envelope, origin, register};
use paxos::Slot;
use placement::ShardId;
use std::ops::Bound;
use wire::{AnswerBody, Level, Query, Reply};
use world::{Acorns, Bucket, CharacterId, Command, CropId, PlayerName};

/// This many payments in flight, each from its own bucket.
fn owed(count: u16) -> BTreeMap<Channel, Payment> {
    let player: PlayerName = "scrat".parse().expect("a name");
    let payment = |from| ((from, player), Payment { from, player, seq: 1, amount: Acorns(1) });
    (0..count).map(Bucket).map(payment).collect()
}

fn due(payments: &mut Payments, owed: &BTreeMap<Channel, Payment>) -> Vec<Channel> {
    let behind = |after: Option<Channel>| {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        owed.range((from, Bound::Unbounded)).take(RETRY_WINDOW).map(|(_, payment)| *payment).collect()
    };
    let due = payments.take_due(behind, |channel| owed.get(&channel).copied());
    due.iter().map(|payment| (payment.from, payment.player)).collect()
}

#[test]
fn much_that_is_owed_is_sent_again_in_turns() {
    let owed = owed(2_500);
    let mut payments = Payments::new(true);
    assert_eq!(payments.sent.len(), 0);
    let mut told = Vec::new();
    for turn in 0..3 {
        let sent = due(&mut payments, &owed);
        assert_eq!(sent.len(), if turn < 2 { RETRY_WINDOW } else { 2_500 - 2 * RETRY_WINDOW });
        assert_eq!(due(&mut payments, &owed), [], "not before the next retry");
        told.extend(sent);
        payments.retry();
    }
    assert!(told.iter().eq(owed.keys()), "each once");
    assert_eq!(due(&mut payments, &owed).first(), told.first(), "and from the beginning");
}

#[test]
fn a_new_payment_goes_at_once_and_once() {
    let mut owed = owed(3);
    let mut payments = Payments::new(true);
    assert_eq!(due(&mut payments, &owed).len(), 3);
    let channel = *owed.keys().next().expect("three");
    payments.due.insert(channel);
    assert_eq!(due(&mut payments, &owed), [], "it is under way");
    owed.get_mut(&channel).expect("there").seq = 2;
    payments.due.insert(channel);
    assert_eq!(due(&mut payments, &owed), [channel]);
    owed.remove(&channel);
    payments.due.insert(channel);
    assert_eq!(due(&mut payments, &owed), []);
    assert_eq!(payments.sent.len(), 2, "what is settled is forgotten");
}

#[test]
fn a_payment_is_under_way_once_and_forgotten_afterwards() {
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

/// The first payment from another shard's land to `player`.
fn first(player: PlayerName) -> Payment {
    Payment { from: Bucket(9), player, seq: 1, amount: Acorns(5) }
}

/// As many commands as the queue holds.
fn fill(alone: &mut Alone, player: PlayerName, from: u64) {
    for id in from..from + QUEUE as u64 {
        alone.replica.handle_command(origin(id), envelope(id, player, Command::Register));
    }
    assert_eq!(alone.replica.queued(), QUEUE);
}

fn paid(alone: &Alone) -> usize {
    alone.sent.iter().filter(|sent| matches!(sent, ShardMessage::PaymentAck { .. })).count()
}

#[test]
fn a_payment_is_taken_once_however_often_it_comes_and_not_by_a_full_queue() {
    let mut alone = Alone::leading();
    let (player, command) = register("scrat");
    alone.command(player, command);
    fill(&mut alone, player, 2);
    alone.replica.handle_shard_message(ShardMessage::Payment { sender: (N2, ShardId(2)), payment: first(player) });
    assert_eq!(alone.replica.queued(), QUEUE, "it comes again");
    alone.settle();
    for _ in 0..2 {
        alone.replica.handle_shard_message(ShardMessage::Payment { sender: (N2, ShardId(2)), payment: first(player) });
    }
    assert_eq!(alone.replica.queued(), 1);
    alone.settle();
    assert_eq!(paid(&alone), 1);
    alone.replica.handle_shard_message(ShardMessage::Payment { sender: (N2, ShardId(2)), payment: first(player) });
    alone.settle();
    assert_eq!((paid(&alone), alone.replica.queued()), (2, 0), "who asks again hears it again");
    let wallet = alone.replica.state().game().unwrap().land().player(&player).unwrap().acorns;
    assert_eq!(wallet, Acorns(5));
}

#[test]
fn a_replica_that_does_not_lead_takes_no_payment() {
    let mut pair = Pair::led();
    let (player, _) = register("scrat");
    pair.replicas[1].handle_shard_message(ShardMessage::Payment { sender: (ME, ShardId(2)), payment: first(player) });
    assert_eq!(pair.replicas[1].queued(), 0);
}

#[test]
fn the_end_of_a_payment_waits_for_room_in_the_queue() {
    let mut alone = Alone::leading();
    let (player, _) = register("scrat");
    let field = claimable().next().unwrap();
    let character = CharacterId(0);
    for command in
        [Command::Claim { field, character }, Command::Plant { field, crop: CropId(0) }, Command::Harvest { field }]
    {
        alone.command(player, command);
    }
    let pay = alone.replica.state().game().unwrap().land().payments().next().unwrap();
    fill(&mut alone, player, 4);
    alone.replica.handle_shard_message(ack(pay));
    assert_eq!(alone.replica.queued(), QUEUE);
    alone.settle();
    assert!(alone.replica.wants_retry(&|_| true), "it is not settled");
    alone.replica.handle_shard_message(ack(pay));
    alone.settle();
    assert!(!alone.replica.wants_retry(&|_| true));
}

#[test]
fn a_payment_is_put_off_until_something_else_comes_or_its_player_asks_what_there_is() {
    let mut alone = Alone::leading();
    let (player, command) = register("scrat");
    alone.command(player, command);
    let pay = |alone: &mut Alone, seq| {
        alone.replica.handle_shard_message(ShardMessage::Payment {
            sender: (N2, ShardId(2)),
            payment: Payment { seq, ..first(player) },
        });
        alone.settle_now();
        assert_eq!((alone.replica.queued(), paid(alone)), (1, 0), "it can wait");
        alone.replica.batches()
    };
    let (batches, items) = pay(&mut alone, 1);
    alone.replica.handle_command(origin(7), envelope(7, player, Command::Register));
    alone.settle_now();
    assert_eq!((paid(&alone), alone.replica.batches()), (1, (batches + 1, items + 2)), "both went together");
    (alone.wanted, alone.sent) = Default::default();
    pay(&mut alone, 2);
    for level in [Level::Eventual, Level::Strong] {
        alone.replica.handle_read(Mono(0), origin(8), Query::Player(player), level, Slot::ZERO);
        alone.settle_now();
    }
    let shown = |(_, body): (u64, &AnswerBody)| match body {
        AnswerBody::Read { reply: Reply::Player(Some(player)), .. } => player.acorns.0,
        other => panic!("{other:?}"),
    };
    assert_eq!(alone.answers().into_iter().map(shown).collect::<Vec<_>>(), [5, 10]);
    (alone.wanted, alone.sent) = Default::default();
    pay(&mut alone, 3);
    alone.settle();
    assert_eq!(paid(&alone), 1, "it waits for nothing for long");
}
