//! Channels through a dead leader, absent followers, splits, merges, expiry, deletions and a recovery.

use crate::harness::*;
use actions::{AccessChange, Action};
use client_proto::{OpId, Success};
use placement::ShardId;
use sim::player::{Operation, ServiceAction};
use sim::random::Random;
use sim::test_world::{KEPT_LINES, SEED, chest, guilds, mail};
use wire::DirectoryAsk;
use wire::peer::PeerMessage;
use wire::stream::Topic;
use world::channel::{ChannelAddress, LineId, Lines};
use world::{Block, Command, Outcome, SharedId, Zoom};

fn plan(players: usize) -> Plan {
    quiet(7, 3, 3, 4).with(|plan| {
        plan.features.changes = true;
        plan.features.channels = true;
        plan.features.subscriptions = true;
        plan.features.estate_index = true;
        plan.workload.players = players;
    })
}

/// A cluster, and the mailbox of its first player, who follows it.
fn followed_mailbox(players: usize) -> (Cluster, ChannelAddress) {
    let mut cluster = managed_cluster_of(plan(players));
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

/// Lets an hour pass on all clocks.
fn let_an_hour_pass(cluster: &mut Cluster, hours: &mut i64) {
    *hours += 1;
    for node in [N1, N2, N3] {
        cluster.machine_mut(node).set_wall_clock(*hours * 3_600_000);
    }
    cluster.run_for(SECOND);
    cluster.skip_hour();
}

fn delete(cluster: &mut Cluster, player: usize) {
    let deletion = AccessChange::Delete(name(cluster, player));
    must_do(cluster, 0, Operation::Action(ServiceAction::Access(deletion, player as u64)));
}

fn adopt(cluster: &mut Cluster, version: u32, (keep, max_age_h): (u16, u32)) {
    let mut rules = plan(1).rules();
    rules.version = version;
    for channel in &mut rules.mechanics.logic.channels {
        (channel.keep, channel.max_age_h) = (keep, max_age_h);
    }
    order(cluster, DirectoryAsk::Adopt(Box::new(rules)));
}

fn await_subscribers(cluster: &mut Cluster, after: &str) {
    cluster.run_for(SECOND);
    for _ in 0..10 {
        assert_no_violation(cluster);
        if cluster.stale_subscriber().is_none() {
            return;
        }
        cluster.run_for(SECOND);
    }
    fail(cluster, &format!("after {after}, {:?}", cluster.stale_subscriber()));
}

#[test]
fn after_every_step_of_a_random_history_each_kind_of_follower_has_what_a_read_returns() {
    const AUTHORS: usize = 6;
    for seed in 0..4 {
        let (mut cluster, channel) = followed_mailbox(AUTHORS);
        let (owner, land) = (name(&cluster, 0), field(&cluster, 0));
        let tiles = Block::of(Zoom::all().nth(1).expect("a zoom"), land);
        let chest = SharedId::new(chest(), &guilds()[0]);
        for topic in [Topic::Player(owner), Topic::Chunk(land.chunk()), Topic::Tiles(tiles), Topic::Shared(chest)] {
            cluster.subscribe(0, topic);
        }

        let (mut random, mut hours, mut authors, mut child) = (Random::new(seed), 0, AUTHORS, None);
        for version in 2..42 {
            let step = match random.below(12) {
                0..2 => {
                    let_an_hour_pass(&mut cluster, &mut hours);
                    "an hour"
                }
                2..4 => {
                    adopt(&mut cluster, version, (*random.pick(&[2, 8, 16]), *random.pick(&[1, 2, 9])));
                    "new rules"
                }
                4 if authors > 2 => {
                    authors -= 1;
                    delete(&mut cluster, authors);
                    "a deletion"
                }
                5 => {
                    let shard = shard_with(&cluster, channel);
                    match child.take() {
                        Some(child) => _ = merge(&mut cluster, child),
                        None => child = Some(split(&mut cluster, shard)),
                    }
                    "a split or a merge"
                }
                6 => {
                    // A restart also leaves the rows in the store alone.
                    let leader = cluster.leader(shard_with(&cluster, channel));
                    restart(&mut cluster, leader.unwrap_or(N1));
                    "a restart"
                }
                7 => {
                    // A claim that is dated an hour back and leaves on a dead connection has an unknown outcome. So the client first
                    // gets the time to notice a restart.
                    cluster.run_for(2 * SECOND);
                    claim_nth(&mut cluster, 0, version as usize);
                    cluster.subscribe(1 + random.index(AUTHORS - 1), Topic::Channel(channel.id(SEED)));
                    "a claim and a new follower"
                }
                _ => {
                    for _ in 0..=random.below(6) {
                        let author = 1 + random.index(authors - 1);
                        let op = begin_post(&mut cluster, author, channel);
                        number_of(&mut cluster, author, op);
                    }
                    "posts"
                }
            };
            await_subscribers(&mut cluster, &format!("{step} in step {version} of seed {seed}"));
        }

        delete(&mut cluster, 0);
        must_do(&mut cluster, 1, Operation::Channel(Action::Close(owner)));
        await_subscribers(&mut cluster, &format!("the erasure in seed {seed}"));
    }
}

#[test]
fn the_last_line_of_an_idle_channel_expires_on_time_and_a_longer_max_age_does_not_revive_it() {
    let (mut cluster, channel) = followed_mailbox(2);
    adopt(&mut cluster, 2, (KEPT_LINES, 1));
    cluster.run_for(600 * SECOND);
    post(&mut cluster, channel);

    cluster.run_for(3_590 * SECOND);
    assert_eq!(followed(&mut cluster, channel, 0, 1).lines.len(), 1);
    cluster.run_for(12 * SECOND);
    assert_eq!(followed(&mut cluster, channel, 0, 1).lines, []);

    adopt(&mut cluster, 3, (KEPT_LINES, 24));
    post(&mut cluster, channel);
    assert_eq!(followed(&mut cluster, channel, 0, 2).kept, Some(vec![(2, 2)]));
    await_subscribers(&mut cluster, "the post");
}
