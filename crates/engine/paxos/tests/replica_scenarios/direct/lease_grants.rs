//! Tests which ballots a voter may promise while its lease grant is active, and when the grant is revoked.

use super::{N1, N2, N3, accept, ballot, effects, fresh, sent};
use paxos::{Ballot, Liveness, Message, NodeId, QuorumSystem, Replica, Slot};
use std::cell::Cell;

/// A node that protects every leader, or none, and records what it is asked and told.
#[derive(Debug, Default)]
struct Node {
    protects: bool,
    /// Whether the leader asked about was followed.
    following: Cell<Option<bool>>,
    revoked: Vec<Ballot>,
}

impl Liveness for Node {
    fn healthy(&self, _: NodeId, _: &QuorumSystem) -> bool {
        false
    }

    fn protects(&self, _: Ballot, following: bool) -> bool {
        self.following.set(Some(following));
        self.protects
    }

    fn leave(&mut self, promised: Ballot) {
        self.revoked.push(promised);
    }
}

/// A node whose lease grant is active.
fn active_grant() -> Node {
    Node { protects: true, ..Node::default() }
}

/// A node whose lease grant has expired.
fn expired_grant() -> Node {
    Node::default()
}

/// `from` asks `replica` to promise this ballot. Returns whether it does.
fn prepare(replica: &mut Replica, from: NodeId, ballot: Ballot, released: Option<Ballot>, node: &mut Node) -> bool {
    replica.handle_message(from, 0, Message::Prepare { ballot, chosen: Slot::ZERO, released }, node);
    let effects = effects(replica);
    sent(&effects).iter().any(|(to, message)| *to == from && matches!(message, Message::Promise { .. }))
}

/// n1 follows 1.n2.
fn follower() -> Replica {
    let mut replica = fresh(N1);
    replica.handle_message(N2, 0, accept(ballot(1, N2), 1, &["A"], 0), &mut expired_grant());
    assert_eq!(replica.leader(), Some(ballot(1, N2)));
    effects(&mut replica);
    replica
}

#[test]
fn active_grant_rejects_a_prepare_except_from_the_leaseholder() {
    let mut replica = follower();
    assert!(!prepare(&mut replica, N3, ballot(2, N3), None, &mut active_grant()));
    assert_eq!(replica.promised(), ballot(1, N2));
    let mut node = active_grant();
    assert!(prepare(&mut replica, N2, ballot(2, N2), None, &mut node), "it may raise its own ballot");
    assert_eq!(node.revoked, [], "and keeps what it was promised");
}

#[test]
fn leader_stays_protected_when_a_late_answer_says_that_more_is_chosen() {
    // A message that n1 sent in an earlier configuration was answered from this one. By then n1 has entered it too, and
    // follows 1.n2.
    let mut replica = follower();
    replica.handle_message(N3, 0, Message::Ahead { chosen: Slot(9) }, &mut active_grant());
    assert_eq!(replica.leader(), Some(ballot(1, N2)));
    assert_eq!(sent(&effects(&mut replica)), [(N3, &Message::Fetch { after: Slot::ZERO })], "it asks for it");
    let mut node = active_grant();
    assert!(!prepare(&mut replica, N3, ballot(2, N3), None, &mut node));
    assert_eq!(node.following.get(), Some(true));
}

#[test]
fn leader_that_learns_of_later_slots_in_its_own_configuration_keeps_leading() {
    let mut replica = super::leader();
    replica.handle_message(N3, 0, Message::Ahead { chosen: Slot(9) }, &mut active_grant());
    assert!(replica.is_leader());
    assert_eq!(effects(&mut replica), []);
}

#[test]
fn voter_without_a_leader_promises_the_first_candidate() {
    let mut node = active_grant();
    assert!(prepare(&mut fresh(N1), N3, ballot(1, N3), None, &mut node));
    assert_eq!(node.revoked, []);
}

#[test]
fn own_ballot_is_not_protected_by_a_grant() {
    // n1 stood for election under 1.n1 in vain; then n3 asks.
    let mut replica = super::candidate();
    let mut node = active_grant();
    assert!(prepare(&mut replica, N3, ballot(2, N3), None, &mut node));
    assert_eq!(node.revoked, []);
}

#[test]
fn promising_another_ballot_revokes_an_expired_grant() {
    let (mut replica, mut node) = (follower(), expired_grant());
    assert!(prepare(&mut replica, N3, ballot(2, N3), None, &mut node));
    assert_eq!((node.revoked, node.following.get()), (vec![ballot(1, N2)], Some(true)));
}

#[test]
fn released_ballot_is_replaced_without_revoking_the_grant() {
    let mut node = active_grant();
    assert!(prepare(&mut follower(), N3, ballot(2, N3), Some(ballot(1, N2)), &mut node));
    assert_eq!(node.revoked, [], "its other shards are still supported");
    let mut node = active_grant();
    assert!(!prepare(&mut follower(), N3, ballot(2, N3), Some(ballot(1, N3)), &mut node), "another ballot's release");
}

#[test]
fn the_node_that_released_its_ballot_is_known_until_another_ballot_is_promised() {
    let mut replica = follower();
    assert_eq!(replica.released_by(), None);
    replica.handle_release(ballot(2, N2));
    assert_eq!((replica.released_by(), replica.leader()), (None, Some(ballot(1, N2))), "another ballot's release");
    replica.handle_release(ballot(1, N2));
    assert_eq!((replica.released_by(), replica.leader()), (Some(N2), None));
    assert!(prepare(&mut replica, N3, ballot(2, N3), None, &mut active_grant()));
    assert_eq!(replica.released_by(), None);
}

#[test]
fn candidate_that_was_never_followed_loses_no_grant() {
    // n1 promised 1.n2 but took nothing from n2, which may never have been elected.
    let mut replica = fresh(N1);
    assert!(prepare(&mut replica, N2, ballot(1, N2), None, &mut expired_grant()));
    let mut node = expired_grant();
    assert!(prepare(&mut replica, N3, ballot(2, N3), None, &mut node));
    assert_eq!((node.revoked, node.following.get()), (vec![], Some(false)));
}

#[test]
fn campaign_waits_for_an_active_grant_and_revokes_an_expired_one() {
    let stands = |node: &mut Node| {
        let mut replica = follower();
        replica.campaign(node);
        let answer = Message::PreVoted { ballot: ballot(2, N1), promised: Ballot::ZERO, leader: None };
        replica.handle_message(N3, 0, answer, node);
        replica.promised() == ballot(2, N1)
    };
    let mut node = expired_grant();
    assert!(stands(&mut node));
    assert_eq!(node.revoked, [ballot(1, N2)]);
    let mut node = active_grant();
    assert!(!stands(&mut node));
    assert_eq!(node.revoked, []);
}

#[test]
fn voter_that_follows_a_healthy_leader_declines_another_candidate() {
    let declines = |healthy: bool| {
        let mut replica = follower();
        let mut liveness = |node: NodeId, _: &QuorumSystem| healthy && node == N2;
        replica.handle_message(N3, 0, Message::PreVote { ballot: ballot(2, N3) }, &mut liveness);
        let effects = effects(&mut replica);
        match sent(&effects)[..] {
            [(N3, Message::PreVoted { leader, .. })] => leader.is_some(),
            _ => panic!("one answer: {effects:?}"),
        }
    };
    assert!(declines(true) && !declines(false));
}

#[test]
fn hand_over_counts_only_from_the_leader_that_is_followed() {
    let stands = |mut replica: Replica, from, released| {
        replica.handle_message(from, 0, Message::TakeOver { ballot: released }, &mut active_grant());
        replica.promised() > released
    };
    assert!(stands(follower(), N2, ballot(1, N2)));
    assert!(!stands(follower(), N3, ballot(1, N2)), "it is not n3's to give");
    let mut merely_promised = fresh(N1);
    assert!(prepare(&mut merely_promised, N2, ballot(1, N2), None, &mut expired_grant()));
    assert!(!stands(merely_promised, N2, ballot(1, N2)), "as if it had been lost");
}
