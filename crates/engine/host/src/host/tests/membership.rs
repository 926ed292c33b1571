//! Joining and leaving shards, replaced disks, and announcements of members.

use super::*;
use crate::cluster::failure_detector::Changes;
use crate::leadership::Sender;
use crate::membership::transitions::Transitions;
use paxos::{Configuration, Incarnation, Message, QuorumSystem};
use placement::Membership;
use wire::peer::{Epoch, ShardChange};
use wire::{Change, Roster};
use world::{Bucket, Millis};

const N4: NodeId = NodeId(4);

fn change(nodes: &mut Nodes, change: Change) -> AnswerBody {
    let leader = nodes.leader(SHARD).unwrap();
    let id = nodes.ask(leader, RequestBody::Change { shard: SHARD, change });
    nodes.advance(SECOND);
    nodes.answer(id).cloned().unwrap_or_else(|| panic!("{change:?} is not answered"))
}

/// The members whose votes `host` ignores.
fn stale_members(host: &Host) -> Vec<NodeId> {
    host.cluster.stale_members(host.replica(SHARD).unwrap().paxos().configuration())
}

fn unannounced(nodes: &mut Nodes, node: NodeId) -> Vec<ShardId> {
    nodes.host(node).routing.unannounced().collect()
}

fn memberships(nodes: &Nodes, node: NodeId) -> Vec<(ShardId, Membership)> {
    nodes.turns_of(node).flat_map(|turn| turn.memberships.iter().copied()).collect()
}

fn number(nodes: &mut Nodes, node: NodeId) -> Option<u64> {
    nodes.host(node).replica(SHARD).map(|replica| replica.paxos().configuration().number)
}

/// Four nodes, three of which vote in the only shard, and the id of the fourth.
fn with_an_outsider() -> (Nodes, NodeId) {
    let mut nodes = Nodes::serving_by((4, 1, 3));
    let voters = nodes.host(N1).routing.map().get(SHARD).unwrap().voters.clone();
    let outsider = [N1, N2, N3, N4].into_iter().find(|node| !voters.contains(node)).unwrap();
    (nodes, outsider)
}

#[test]
fn a_node_joins_leaves_and_rejoins() {
    let (mut nodes, outsider) = with_an_outsider();
    // A stream stays open throughout.
    nodes.ask(outsider, RequestBody::Stream(Box::new(wire::stream::StreamAsk { seq: 1, ..Default::default() })));
    assert!(nodes.host(outsider).replica(SHARD).is_none());
    assert_eq!(change(&mut nodes, Change::Add(outsider)), AnswerBody::Changed);
    assert_eq!(number(&mut nodes, outsider), Some(1));
    assert_eq!(memberships(&nodes, outsider), [(SHARD, Membership::Joined(1))]);
    assert_eq!(change(&mut nodes, Change::Remove(outsider)), AnswerBody::Changed);
    assert_eq!(number(&mut nodes, outsider), None);
    assert_eq!(memberships(&nodes, outsider)[1..], [(SHARD, Membership::Left(2))]);
    let truncates_all = |turn: &&Turn| turn.truncations.contains(&(SHARD, Slot(u64::MAX - 1)));
    assert_eq!(nodes.turns_of(outsider).filter(truncates_all).count(), 1, "its whole log is truncated");
    assert_eq!(change(&mut nodes, Change::Add(outsider)), AnswerBody::Changed);
    assert_eq!(memberships(&nodes, outsider)[2..], [(SHARD, Membership::Joined(3))]);
    let replica = nodes.replica(outsider);
    assert_eq!(replica.paxos().floor(), 3, "it ignores earlier configurations");
    let retrying_shard: Vec<_> = nodes.hosts.iter().map(Host::retrying_shard).collect();
    assert_eq!(retrying_shard, [None; 4], "everybody knows");
}

#[test]
fn a_voter_that_is_replaced_leaves_once_the_others_have_gone_on() {
    let (mut nodes, outsider) = with_an_outsider();
    change(&mut nodes, Change::Add(outsider));
    let leader = nodes.leader(SHARD).unwrap();
    let old = [N1, N2, N3, N4].into_iter().find(|node| ![leader, outsider].contains(node)).unwrap();
    assert_eq!(change(&mut nodes, Change::Replace { old, new: outsider }), AnswerBody::Changed);
    assert_eq!(number(&mut nodes, old), None);
    assert_eq!(memberships(&nodes, old), [(SHARD, Membership::Left(2))]);
    assert_eq!(nodes.host(old).leaderless(), 0, "no election timer is left");
    assert!(nodes.hosts.iter().all(Host::is_ready));
    // Every node's map shows it.
    for host in &nodes.hosts {
        let info = host.routing.map().get(SHARD).unwrap();
        assert!(info.voters.contains(&outsider) && !info.voters.contains(&old) && info.configuration == 2);
    }
}

#[test]
fn a_node_removed_during_a_partition_leaves_afterwards() {
    let (mut nodes, outsider) = with_an_outsider();
    change(&mut nodes, Change::Add(outsider));
    nodes.partitioned = [outsider].into();
    change(&mut nodes, Change::Remove(outsider));
    assert_eq!(number(&mut nodes, outsider), Some(1));
    let leader = nodes.leader(SHARD).unwrap();
    assert_eq!(unannounced(&mut nodes, leader), [SHARD]);
    nodes.partitioned.clear();
    nodes.advance(SECOND);
    assert_eq!(number(&mut nodes, outsider), None);
    assert_eq!(unannounced(&mut nodes, leader), []);
}

#[test]
fn a_node_that_is_added_again_before_it_could_leave_stays() {
    let mut nodes = Nodes::levelled();
    let (now, leader, at) = (nodes.now(), nodes.leader(SHARD).unwrap(), Bucket(0x8000));
    nodes.host(leader).with_membership(|part, cx| part.change(now, None, SHARD, ShardChange::Split(at), cx));
    nodes.advance(SECOND);
    // The child shard is not durable yet, which delays the departure.
    let other = [N1, N2, N3].into_iter().find(|node| *node != leader).unwrap();
    assert_eq!(change(&mut nodes, Change::Remove(other)), AnswerBody::Changed);
    assert!(nodes.host(other).membership.is_departing(SHARD));
    assert_eq!(change(&mut nodes, Change::Add(other)), AnswerBody::Changed);
    assert_eq!(change(&mut nodes, Change::Promote(other)), AnswerBody::Changed);
    nodes.host(other).handle_split(ShardId::split_off(at, 0), true);
    nodes.run_until_idle();
    assert_eq!(number(&mut nodes, other), Some(3), "a voter must keep its log");
}

#[test]
fn a_node_removed_during_a_slow_join_leaves_again() {
    let (mut nodes, outsider) = with_an_outsider();
    nodes.stuck = [outsider].into();
    change(&mut nodes, Change::Add(outsider));
    change(&mut nodes, Change::Remove(outsider));
    let leader = nodes.leader(SHARD).unwrap();
    assert_eq!(unannounced(&mut nodes, leader), [], "the announcement was acknowledged");
    nodes.stuck.clear();
    nodes.run_until_idle();
    assert_eq!(number(&mut nodes, outsider), None, "a replica of a non-member would never be contacted");
    assert_eq!(memberships(&nodes, outsider), [(SHARD, Membership::Joined(1)), (SHARD, Membership::Left(2))]);
    assert_eq!(change(&mut nodes, Change::Add(outsider)), AnswerBody::Changed);
    assert_eq!(number(&mut nodes, outsider), Some(3), "it may rejoin");
}

#[test]
fn a_new_incarnation_does_not_vote_until_it_is_added_again() {
    let mut nodes = Nodes::serving(3, 2);
    change(&mut nodes, Change::Add(N2));
    nodes.wipe(N3);
    nodes.advance(2 * SECOND);
    for other in [N1, N2] {
        assert_eq!(stale_members(nodes.host(other)), [N3]);
        assert!(nodes.host(other).disowned().is_none());
    }
    let reports = nodes.ask(N1, RequestBody::Shards);
    nodes.run_until_idle();
    let Some(AnswerBody::Shards(reports)) = nodes.answer(reports) else { panic!("{:?}", nodes.answers) };
    assert!(reports.iter().all(|report| report.unheeded == [N3]), "{reports:?}");
    let (shards, by) = nodes.host(N3).disowned().unwrap();
    assert!(shards == 2 && [N1, N2].contains(&by), "{shards} by {by}");
    assert!(!nodes.host(N3).is_ready() && !nodes.host(N3).is_founded());
    assert_eq!(nodes.host(N3).unmet(), [N1, N2], "they know another incarnation");
    // The votes of n3 do not count, so nothing is chosen without the other follower.
    let leader = nodes.leader(SHARD).unwrap();
    assert_ne!(leader, N3);
    // A handover to n3 is refused, because it would stall the shard.
    let refused = change(&mut nodes, Change::Lead(N3));
    assert!(matches!(refused, AnswerBody::Refused(_)), "{refused:?}");
    assert!(!nodes.replica(leader).is_handing_over());
    let id = nodes.register(leader, SHARD);
    nodes.partitioned = [if leader == N1 { N2 } else { N1 }].into();
    nodes.advance(500 * MS);
    assert_eq!(nodes.answer(id), None);
    nodes.partitioned.clear();
    nodes.advance(3 * SECOND);
    assert!(nodes.answer(id).is_some());
    assert_eq!(change(&mut nodes, Change::Add(N3)), AnswerBody::Changed);
    assert_eq!(change(&mut nodes, Change::Promote(N3)), AnswerBody::Changed);
    for other in [N1, N2] {
        assert_eq!(stale_members(nodes.host(other)), []);
    }
    assert_eq!(nodes.host(N3).disowned().map(|(shards, _)| shards), Some(1), "in the other shard nobody has added it");
}

#[test]
fn a_wiped_node_reaches_a_later_member_while_a_founder_is_down() {
    let mut nodes = Nodes::serving_by((4, 1, 3));
    nodes.config(N3).nodes.retain(|node| *node != N4);
    nodes.wipe(N3);
    nodes.partitioned = [N1].into();
    for other in [N2, N4] {
        nodes.connect_both(N3, other);
    }
    nodes.advance(2 * SECOND);
    assert!(nodes.host(N3).reachable().contains(&N4) && nodes.host(N4).reachable().contains(&N3));
}

#[test]
fn repairing_a_node_is_no_manual_placement() {
    let (mut nodes, outsider) = with_an_outsider();
    let leader = nodes.leader(SHARD).unwrap();
    let back = [N1, N2, N3, N4].into_iter().find(|node| ![leader, outsider].contains(node)).unwrap();
    nodes.wipe(back);
    nodes.advance(2 * SECOND);
    let placed = |nodes: &mut Nodes| {
        let now = nodes.now().mono;
        let report = nodes.host(leader).status_report(now, FeatureLevel::NEWEST);
        report.by_hand > Millis(0) || report.balancing.is_some_and(|report| report.placed.contains_key(&SHARD))
    };
    assert_eq!(change(&mut nodes, Change::Add(back)), AnswerBody::Changed);
    assert_eq!(change(&mut nodes, Change::Promote(back)), AnswerBody::Changed);
    assert!(!placed(&mut nodes));
    let refused = change(&mut nodes, Change::Lead(NodeId(9)));
    assert!(matches!(refused, AnswerBody::Refused(_)), "{refused:?}");
    assert!(!placed(&mut nodes), "the change was refused");
    assert_eq!(change(&mut nodes, Change::Add(outsider)), AnswerBody::Changed);
    assert!(placed(&mut nodes));
}

#[test]
fn founders_elect_no_leader_until_all_have_met() {
    let mut nodes = Nodes::tuned((3, 2, 3), |config| config.first_incarnations.clear());
    nodes.partitioned = [N3].into();
    nodes.advance(3 * SECOND);
    assert!([1, 2].into_iter().all(|shard| nodes.leader(ShardId(shard)).is_none()), "two empty disks found nothing");
    assert_eq!((nodes.host(N1).is_founded(), nodes.host(N1).unmet()), (false, vec![N3]));
    assert!(!nodes.host(N1).is_ready());
    nodes.partitioned.clear();
    nodes.advance(3 * SECOND);
    assert!(nodes.hosts.iter().all(|host| host.is_founded() && host.unmet().is_empty() && host.is_ready()));
    let mut again = Nodes::tuned((3, 2, 3), |config| config.first_incarnations.clear());
    while !again.hosts.iter().all(Host::is_founded) {
        again.advance(MS);
    }
    again.advance(SECOND / 16);
    assert!(again.hosts.iter().all(Host::is_ready), "elections follow the founding at once");
    let met: Vec<u32> = nodes.turns_of(N1).flat_map(|turn| &turn.incarnations).map(|(met, _)| met.0).collect();
    assert_eq!(met, [2, 3, 1], "each once, and itself when all have met it");
    let mut alone = Nodes::tuned((1, 1, 1), |config| config.first_incarnations.clear());
    alone.advance(SECOND);
    assert!(alone.host(N1).is_founded() && alone.host(N1).is_ready());
}

/// A configuration with this number and these voters.
fn configuration(number: u64, voters: &[NodeId]) -> Configuration {
    let first = Configuration::first(QuorumSystem::majority(voters.iter().copied()).unwrap());
    Configuration { number, ..first }
}

#[test]
fn the_founding_wakes_all_replicas() {
    let mut nodes = Nodes::tuned((3, 2, 3), |config| config.first_incarnations.clear());
    nodes.run_until_idle();
    let host = nodes.host(N1);
    host.handle_met(N2, Incarnation(200));
    assert!(host.replicas.take_touched().is_empty() && !host.is_founded());
    host.handle_met(N1, Incarnation(100));
    assert!(host.replicas.take_touched().len() == 2 && host.is_founded());
}

#[test]
fn only_a_leader_that_proposes_makes_a_node_join() {
    let (mut nodes, outsider) = with_an_outsider();
    let now = nodes.now();
    let mut joins = |shard, message: &Message| {
        let host = nodes.host(outsider);
        *host.membership.transitions() = Transitions::default();
        let sender = Sender { node: N1, incarnation: Incarnation(1), epoch: Epoch::default() };
        host.with_membership(|part, cx| part.consider_joining(sender, shard, (5, message.clone()), cx));
        Turn::of(host, now).write.is_some()
    };
    let ballot = paxos::Ballot { round: 9, node: N1 };
    let zero = Slot::ZERO;
    let leads = Message::Watermark { ballot, start: zero, chosen: zero, kept: zero };
    assert!(joins(SHARD, &leads));
    assert!(!joins(SHARD, &Message::Confirmed { ballot, round: 1 }), "a reply may be stale");
    assert!(!joins(ShardId(99), &leads), "there is no such shard");
}

#[test]
fn configuration_changes_are_announced_to_non_members() {
    let (mut nodes, outsider) = with_an_outsider();
    let leader = nodes.leader(SHARD).unwrap();
    let member = [N1, N2, N3, N4].into_iter().find(|node| ![leader, outsider].contains(node)).unwrap();
    let number = |nodes: &mut Nodes, node| number(nodes, node).unwrap();
    // Returns whether an announcement was due, and acknowledges it for all nodes.
    let acknowledge = |nodes: &mut Nodes, of| {
        let (announced, number) = (!unannounced(nodes, of).is_empty(), number(nodes, of));
        for node in [N1, N2, N3, N4] {
            nodes.host(of).routing.handle_announcement_ack(node, SHARD, number);
        }
        announced
    };
    let again = |nodes: &mut Nodes, node| {
        let now = nodes.now;
        nodes.host(leader).handle_liveness(now, &Changes { recovered: vec![node], ..Changes::default() });
        acknowledge(nodes, leader)
    };
    // As if the members had just changed.
    let noticed = |nodes: &mut Nodes, node| {
        let now = nodes.now();
        let host = nodes.host(node);
        host.routing.forget(SHARD);
        host.with_membership(|part, cx| part.check_members(now.mono, SHARD, cx));
        acknowledge(nodes, node)
    };
    assert!(!noticed(&mut nodes, leader) && !again(&mut nodes, outsider), "the first configuration is not announced");
    change(&mut nodes, Change::Add(outsider));
    change(&mut nodes, Change::Remove(outsider));
    assert!(noticed(&mut nodes, leader) && !noticed(&mut nodes, member), "only the leader announces");
    let version = |nodes: &mut Nodes| nodes.host(leader).leadership.watermarks().since(member, 0, |_| true).version;
    let (before, now) = (version(&mut nodes), nodes.now());
    nodes.host(leader).with_membership(|part, cx| part.check_members(now.mono, SHARD, cx));
    assert_eq!(version(&mut nodes), before, "nothing has changed");
    assert!(again(&mut nodes, outsider) && !again(&mut nodes, member));
    // A wiped node starts from the founding map, and gets the announcement again.
    nodes.wipe(outsider);
    assert_eq!(nodes.host(outsider).routing.map().get(SHARD).unwrap().configuration, 0);
    nodes.advance(2 * SECOND);
    assert_eq!(nodes.host(outsider).routing.map().get(SHARD).unwrap().configuration, 2);
    // A follower announces nothing.
    assert_eq!(unannounced(&mut nodes, member), []);
}

#[test]
fn an_announcement_without_this_node_blocks_stale_joins() {
    let (mut nodes, outsider) = with_an_outsider();
    let leader = nodes.leader(SHARD).unwrap();
    let left = |nodes: &mut Nodes, node, number, voters: &[NodeId]| {
        let members = configuration(number, voters);
        nodes.host(node).with_membership(|part, cx| part.handle_members(leader, SHARD, &members, cx));
        nodes.host(node).membership.transitions().clone().finish_join(SHARD, 0).err()
    };
    let others: Vec<NodeId> = [N1, N2, N3, N4].into_iter().filter(|node| *node != outsider).collect();
    assert_eq!(left(&mut nodes, outsider, 5, &others), Some(5));
    assert_eq!(left(&mut nodes, outsider, 4, &others), Some(5), "late");
    assert_eq!(left(&mut nodes, outsider, 6, &[outsider, leader]), Some(5), "it is to join");
    assert_eq!(left(&mut nodes, leader, 7, &[outsider]), None, "a replica must learn it from the log");
    assert!(nodes.host(leader).replica(SHARD).is_some());
}

#[test]
fn leaving_drops_unwritten_checkpoints() {
    let mut nodes = Nodes::serving(3, 2);
    let leader = nodes.leader(SHARD).unwrap();
    nodes.stuck = [leader].into();
    nodes.write(leader, SHARD);
    nodes.host(leader).checkpoint_all();
    nodes.run_until_idle();
    let host = nodes.host(leader);
    assert_eq!(host.disk.checkpoints().len(), 2);
    host.with_membership(|part, cx| part.leave(SHARD, 3, cx));
    host.handle_written(host.disk.writes().last().unwrap());
    let checkpoints: Vec<ShardId> =
        Turn::of(host, Now::default()).checkpoints.iter().map(|(shard, _)| *shard).collect();
    assert_eq!((checkpoints, host.disk.checkpoints().len()), (vec![ShardId(2)], 1));
}

#[test]
fn an_excluded_replica_leaves_at_once_only_if_it_never_voted() {
    let announce = |nodes: &mut Nodes, node, number, voters: &[NodeId]| {
        nodes.host(node).with_membership(|part, cx| part.handle_members(N1, SHARD, &configuration(number, voters), cx));
        nodes.host(node).replica(SHARD).is_some()
    };
    // The outsider was to join in configuration 3.
    let (mut nodes, outsider) = with_an_outsider();
    let others: Vec<NodeId> = [N1, N2, N3, N4].into_iter().filter(|node| *node != outsider).collect();
    nodes.host(outsider).with_membership(|part, cx| part.finish_join(SHARD, 3, None, cx));
    assert!(announce(&mut nodes, outsider, 2, &others), "an earlier configuration");
    assert!(announce(&mut nodes, outsider, 3, &[outsider, N1]), "it is to take part");
    assert!(!announce(&mut nodes, outsider, 3, &others));
    // A wiped replica has never voted.
    let mut nodes = Nodes::serving(3, 1);
    nodes.wipe(N3);
    assert!(announce(&mut nodes, N3, 5, &[N1, N3]) && !announce(&mut nodes, N3, 5, &[N1, N2]));
    // A voter must first learn what was chosen.
    assert!(announce(&mut nodes, N2, 5, &[N1, N3]) && nodes.host(N2).replicas.take_touched().contains(&SHARD));
}

#[test]
fn a_roster_of_the_same_version_restores_the_rules_after_a_restart() {
    let roster = |rules| Roster { version: 4, rules, ..Roster::default() };
    let mut nodes = Nodes::tuned((1, 1, 1), |config| config.roster = roster(None));
    let now = nodes.now();
    let host = nodes.host(N1);
    let mut rules = host.membership.first_rules().clone();
    rules.version = 9;
    host.handle_roster(now.mono, roster(Some(Box::new(rules))));
    assert_eq!(host.cluster.roster().rules.as_ref().map(|rules| rules.version), Some(9));
}
