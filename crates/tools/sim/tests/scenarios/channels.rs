//! Channels through a dead leader, absent followers, splits, merges and a recovery.

use crate::harness::*;
use actions::Action;
use client_proto::{OpId, Success};
use placement::ShardId;
use sim::player::Operation;
use sim::test_world::{KEPT_LINES, SEED, mail};
use wire::peer::PeerMessage;
use wire::stream::Topic;
use world::channel::{ChannelAddress, LineId, Lines};
use world::{Command, Outcome};

/// A cluster, and the mailbox of its first player, who follows it.
fn followed_mailbox(players: usize) -> (Cluster, ChannelAddress) {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 4).with(|plan| {
        plan.features.changes = true;
        plan.features.channels = true;
        plan.workload.players = players;
    }));
    must_do(&mut cluster, 0, Operation::Command(Command::Register));

    let channel = mail(name(&cluster, 0));
    cluster.subscribe(0, Topic::Channel(channel.id(SEED)));
    (cluster, channel)
}

fn begin_post(cluster: &mut Cluster, player: usize, channel: ChannelAddress) -> OpId {
    let post = cluster.new_post(channel);
    begin(cluster, player, Operation::Command(Command::Post(post)))
}

fn number_of(cluster: &mut Cluster, player: usize, op: OpId) -> u64 {
    match result(cluster, player, op, 60) {
        Ok(Success::Command { outcome: Outcome::Posted(stamp), .. }) => stamp.number,
        other => fail(cluster, &format!("the post got {other:?}")),
    }
}

fn post(cluster: &mut Cluster, channel: ChannelAddress) -> u64 {
    let op = begin_post(cluster, 1, channel);
    number_of(cluster, 1, op)
}

/// What the follower has after line `after`, once it has heard of line `last`.
fn followed(cluster: &mut Cluster, channel: ChannelAddress, after: u64, last: u64) -> Lines {
    let state = |cluster: &Cluster| cluster.mirror(0, Topic::Channel(channel.id(SEED))).channel.clone();
    assert!(cluster.run_until(20 * SECOND, |cluster| state(cluster).is_some_and(|state| state.last() == last)));
    state(cluster).expect("it has arrived").lines_after(after)
}

fn shard_with(cluster: &Cluster, channel: ChannelAddress) -> ShardId {
    cluster.map().shard_of(channel.bucket(SEED)).shard
}

#[test]
fn a_hundred_players_post_while_the_leader_dies_and_each_line_appears_once() {
    for delay in [1, 2, 5, 20].map(|ms| ms * MS) {
        let (mut cluster, channel) = followed_mailbox(100);
        let shard = shard_with(&cluster, channel);
        crate::trades::lead(&mut cluster, shard, N1);

        let ops: Vec<OpId> = (0..100).map(|player| begin_post(&mut cluster, player, channel)).collect();
        cluster.run_for(delay);
        cluster.crash(N1);

        let mut numbers: Vec<u64> = (0..).zip(ops).map(|(player, op)| number_of(&mut cluster, player, op)).collect();
        numbers.sort_unstable();
        assert_eq!(numbers, (1..=100).collect::<Vec<_>>());
        assert_eq!(followed(&mut cluster, channel, 0, 100).lines.len(), usize::from(KEPT_LINES));
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_follower_keeps_up_through_a_split_and_a_merge_and_learns_of_gaps_and_removals() {
    let (mut cluster, channel) = followed_mailbox(2);
    post(&mut cluster, channel);
    let parent = shard_with(&cluster, channel);
    let child = split(&mut cluster, parent);
    post(&mut cluster, channel);
    merge(&mut cluster, child);

    must_do(&mut cluster, 1, Operation::Channel(Action::RemoveLine(Box::new(LineId { channel, number: 1 }))));
    post(&mut cluster, channel);
    let lacked = followed(&mut cluster, channel, 2, 3);
    assert_eq!((lacked.lines.len(), lacked.removed, lacked.has_gap), (1, vec![1], false));

    let last = (0..KEPT_LINES).map(|_| post(&mut cluster, channel)).max().expect("some lines");
    assert_eq!([2, 3].map(|after| followed(&mut cluster, channel, after, last).has_gap), [true, false]);
    recover_and_check(&mut cluster);
}

#[test]
fn the_number_of_a_line_that_a_recovery_has_lost_is_not_used_again() {
    let (mut cluster, channel) = followed_mailbox(2);
    post(&mut cluster, channel);
    let behind = shard_with(&cluster, channel);
    crate::trades::lead(&mut cluster, behind, N1);
    cluster.run_for(SECOND);

    let is_withheld =
        move |message: &PeerMessage| matches!(message, PeerMessage::Paxos { shard, .. } if *shard == behind);
    cluster.interceptor().frames(move |_, to, frame| drop_if(to == N3 && frame.messages.iter().any(is_withheld)));
    let lost = post(&mut cluster, channel);
    crate::disasters::recover(&mut cluster, &[N1, N2]);

    let next = post(&mut cluster, channel);
    assert!(next > lost, "line {next} follows the lost line {lost}");
}
