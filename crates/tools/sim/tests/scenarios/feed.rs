//! The event feed through retries, splits, merges and restarts. At the end of each run, the oracle compares it with the cluster.

use crate::harness::*;
use placement::ShardId;
use sim::plan::BackupPlan;
use sim::plan::FeedPlan;
use sim::player::{Operation, TradeAction};
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;
use wire::AnswerBody;
use wire::history::FeedEvent;
use wire::peer::PeerMessage;
use world::{Acorns, Command, EventKind, TradeId};

fn followed(sabotage: Sabotage, max_lifetime: Option<Micros>) -> Cluster {
    follow(
        managed_cluster_of(Plan { sabotage, ..Plan::quiet(7, 3, 3, 4) }.with(|plan| plan.workload.players = 2)),
        max_lifetime,
    )
}

fn follow(mut cluster: Cluster, max_lifetime: Option<Micros>) -> Cluster {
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

/// A purchase, a merge of its two shards and a restart of all nodes, while the history service reaches no node. Returns the merged
/// shard.
fn merge_and_restart_ahead_of_the_feed(cluster: &mut Cluster) -> ShardId {
    let parent = wallet_of(cluster, 1);
    let child = split(cluster, parent);
    let away = if wallet_of(cluster, 1) == parent { child } else { parent };
    let field = field_of(cluster, away, 0);
    must_claim(cluster, 0, field);
    must_do(cluster, 0, Operation::Command(Command::Offer { field, price: Some(Acorns(5)) }));
    catch_up(cluster);

    // The purchase gives the parent a cause in the child.
    cluster.interceptor().calls(|_, _| Delivery::Drop);
    must_do(cluster, 1, Operation::Command(Command::Buy { field, at_most: Acorns(5), version: None }));
    merge(cluster, child);
    cluster.run_for(SECOND);
    crash_all(cluster, [N1, N2, N3]);
    start_all(cluster, [N1, N2, N3]);
    cluster.run_for(SECOND);
    cluster.interceptor().clear();
    child
}

#[test]
fn the_events_of_a_merged_shard_reach_a_lagging_feed_after_a_restart() {
    let mut cluster = followed(Sabotage::None, None);
    merge_and_restart_ahead_of_the_feed(&mut cluster);
    assert_eq!([EventKind::Bought, EventKind::Gap].map(|kind| count(&mut cluster, kind)), [1, 0]);
    recover_and_check(&mut cluster);
}

#[test]
fn a_cause_in_a_merged_shard_whose_log_is_gone_is_announced_as_a_gap() {
    let mut cluster = followed(Sabotage::None, None);
    let child = merge_and_restart_ahead_of_the_feed(&mut cluster);
    for node in [N1, N2, N3] {
        cluster.force_truncation(node, child);
    }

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

/// The feed of a service that fetches a trade, and the merge of two of its shards, in one round.
fn trade_during_a_merge(threads: usize) -> Vec<FeedEvent> {
    let workers = pool::start(threads.try_into().expect("not zero"), 0).expect("threads start");
    let mut cluster = follow(
        managed_cluster_of(Plan { workers, ..Plan::quiet(7, 3, 3, 4) }.with(|plan| plan.workload.players = 2)),
        None,
    );
    let parent = (1..=4)
        .map(ShardId)
        .find(|shard| [0, 1].iter().all(|player| wallet_of(&cluster, *player) != *shard))
        .expect("there are four");
    let child = split(&mut cluster, parent);
    let fields = [parent, child].map(|shard| field_of(&cluster, shard, 0));
    catch_up(&mut cluster);

    cluster.interceptor().calls(|_, _| Delivery::Drop);
    for (player, field) in fields.into_iter().enumerate() {
        must_claim(&mut cluster, player, field);
    }
    let (offer, id) = (
        TradeAction::Offer(name(&cluster, 1), (Some(fields[0]), 0), (Some(fields[1]), 0)),
        TradeId { by: name(&cluster, 0), number: 1 },
    );
    must_do(&mut cluster, 0, Operation::Trade(offer));
    let accept = begin(&mut cluster, 1, Operation::Trade(TradeAction::Accept(id, Some(fields[0]), Some(fields[1]))));
    merge(&mut cluster, child);
    result(&mut cluster, 1, accept, 20).expect("the trade ends");
    cluster.run_for(3 * SECOND);
    must_do(&mut cluster, 0, Operation::Command(Command::Abandon { field: fields[1] }));
    cluster.interceptor().clear();

    catch_up(&mut cluster);
    let events = cluster.consumed_events();
    recover_and_check(&mut cluster);
    events
}

#[test]
fn a_trade_is_replayed_on_three_threads_causes_first_while_two_of_its_shards_merge() {
    let events = trade_during_a_merge(3);
    let kinds: Vec<&str> = events.iter().skip(2).map(|it| it.event.kind.word()).collect();
    assert_eq!(kinds, ["claimed", "claimed", "trade_offered", "traded", "transferred", "transferred", "abandoned"]);
    assert_eq!(events, trade_during_a_merge(1));
}

#[test]
fn a_round_asks_each_node_once_however_many_shards_have_changed() {
    let mut cluster = follow(managed_cluster_of(Plan::quiet(7, 3, 3, 32).with(|plan| plan.workload.players = 2)), None);
    cluster.start_backups(BackupPlan::default());
    await_point(&mut cluster);
    cluster.interceptor().calls(|_, _| Delivery::Drop);
    for shard in (1..=32).map(ShardId) {
        let field = field_of(&cluster, shard, 0);
        must_claim(&mut cluster, 0, field);
    }
    cluster.run_for(5 * SECOND);

    let requests = Rc::new(Cell::new(0));
    let counter = requests.clone();
    cluster.interceptor().calls(move |_, body| {
        counter.update(|count| count + usize::from(is_log_read(body)));
        Delivery::Normal
    });
    assert_eq!(count(&mut cluster, EventKind::Claimed), 32);
    await_point(&mut cluster);
    assert_eq!(requests.get(), 2 * 3, "the feed and the archiver ask three nodes");
}

#[test]
fn a_declared_ranking_is_exact_as_soon_as_the_base_after_a_gap_is_loaded() {
    assert_eq!(sim::run::run(Plan::of_seed(7_303_553), false).failure, None);
}

#[test]
fn a_base_has_the_fields_that_timers_have_given() {
    assert_eq!(sim::run::run(Plan::of_seed(7_431_268), false).failure, None);
}
