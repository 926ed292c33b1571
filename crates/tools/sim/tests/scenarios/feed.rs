//! The event feed through retries, splits, merges and restarts. At the end of each run, the oracle compares it with the cluster.

use crate::harness::*;
use placement::ShardId;
use sim::plan::FeedPlan;
use sim::player::Operation;
use std::time::Duration;
use wire::AnswerBody;
use wire::peer::PeerMessage;
use world::{Acorns, Command, EventKind};

fn followed(sabotage: Sabotage, max_lifetime: Option<sim::clock::Micros>) -> Cluster {
    let mut cluster = managed_cluster_of(Plan { players: 2, sabotage, ..Plan::quiet(7, 3, 3, 4) });
    cluster.start_feed(FeedPlan {
        checkpoint_interval: Duration::from_secs(5),
        max_lifetime,
        begins_early: true,
        unconfirmed_rounds: 1,
    });
    catch_up(&mut cluster);
    for player in [0, 1] {
        must_do(&mut cluster, player, Operation::Command(Command::Register));
    }
    cluster
}

fn catch_up(cluster: &mut Cluster) {
    if !cluster.run_until(30 * SECOND, |cluster| cluster.feed_lag().is_none()) {
        fail(cluster, &cluster.feed_lag().unwrap_or_default());
    }
}

fn count(cluster: &mut Cluster, kind: EventKind) -> usize {
    catch_up(cluster);
    cluster.consumed_events().iter().filter(|it| it.event.kind == kind).count()
}

#[test]
fn a_retried_claim_and_a_resent_errand_are_one_event_each() {
    let mut cluster = followed(Sabotage::None, None);
    let away = (1..=4).map(ShardId).find(|shard| *shard != wallet_of(&cluster, 1)).expect("there are four");
    let (field, mut answers, mut reports) = (field_of(&cluster, away, 0), 0, 0);
    cluster.interceptor().answers(move |_, _, sent| {
        answers += usize::from(sent.iter().any(|answer| matches!(answer.body, AnswerBody::Applied { .. })));
        drop_if(answers == 1)
    });
    must_claim(&mut cluster, 0, field);
    must_do(&mut cluster, 0, Operation::Command(Command::Offer { field, price: Some(Acorns(5)) }));
    cluster.interceptor().frames(move |_, _, frame| {
        let is_errand = frame.messages.iter().any(|message| matches!(message, PeerMessage::Errand { .. }));
        reports += usize::from(is_errand);
        if is_errand && reports == 1 { Delivery::Delay(3 * SECOND) } else { Delivery::Normal }
    });
    must_do(&mut cluster, 1, Operation::Command(Command::Buy { field, at_most: Acorns(5), version: None }));
    cluster.run_for(4 * SECOND);
    assert_eq!([EventKind::Claimed, EventKind::Bought].map(|kind| count(&mut cluster, kind)), [1, 1]);
    recover_and_check(&mut cluster);
}

#[test]
fn a_consumer_misses_nothing_across_splits_merges_and_restarts() {
    let mut cluster = followed(Sabotage::None, Some(3 * SECOND));
    let fields: Vec<_> = (0..6).map(|nth| field(&cluster, nth)).collect();
    for pair in fields.chunks(2) {
        let child = split(&mut cluster, SHARD);
        must_claim(&mut cluster, 0, pair[0]);
        merge(&mut cluster, child);
        must_claim(&mut cluster, 1, pair[1]);
        restart(&mut cluster, N2);
        cluster.run_for(3 * SECOND);
    }
    assert_eq!([EventKind::Claimed, EventKind::Gap].map(|kind| count(&mut cluster, kind)), [6, 0]);
    recover_and_check(&mut cluster);
}

#[test]
fn a_cause_in_a_merged_shard_whose_log_is_gone_is_announced_as_a_gap() {
    let mut cluster = followed(Sabotage::None, None);
    let parent = wallet_of(&cluster, 1);
    let child = split(&mut cluster, parent);
    let away = if wallet_of(&cluster, 1) == parent { child } else { parent };
    let field = field_of(&cluster, away, 0);
    must_claim(&mut cluster, 0, field);
    must_do(&mut cluster, 0, Operation::Command(Command::Offer { field, price: Some(Acorns(5)) }));
    catch_up(&mut cluster);

    // The purchase gives the parent a cause in the child. A node forgets the logs of merged shards when it restarts.
    cluster.interceptor().calls(|_, _| Delivery::Drop);
    must_do(&mut cluster, 1, Operation::Command(Command::Buy { field, at_most: Acorns(5), version: None }));
    merge(&mut cluster, child);
    cluster.run_for(SECOND);
    crash_all(&mut cluster, [N1, N2, N3]);
    start_all(&mut cluster, [N1, N2, N3]);
    cluster.interceptor().clear();

    assert_eq!(count(&mut cluster, EventKind::Gap), 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_lost_event_and_a_repeated_one_are_detected() {
    for sabotage in [Sabotage::LostEvents, Sabotage::RepeatedEvents] {
        let mut cluster = followed(sabotage, None);
        claim_nth(&mut cluster, 0, 0);
        cluster.repair_all();
        cluster.run_to_end();
        assert_eq!(cluster.oracle().violation().map(|violation| violation.property), Some("feed"), "{sabotage:?}");
    }
}
