//! Shards move to nodes that the client has never heard of.

use crate::harness::*;
use client_proto::{Applied, Failure, Options, Reason};
use paxos::NodeId;
use placement::{Founding, Layout, ShardInfo};
use wire::{AnswerBody, Refusal, RequestBody, ShardLocation};

const N4: NodeId = NodeId(4);

/// The lookups among the requests that are ready to be sent.
fn lookups(play: &mut Play) -> Vec<Sent> {
    let mut sent = play.sent_with_probes();
    sent.retain(|(_, request)| matches!(request.body, RequestBody::Locate(_)));
    sent
}

/// Answers a lookup: the only shard is on the fourth node now, and on no other.
fn locate_on_n4(play: &mut Play, lookup: &Sent, nodes: Vec<(NodeId, String)>) {
    let row = Some(ShardInfo { voters: vec![N4], configuration: 3, ..play.map().shards()[0].clone() });
    let located = ShardLocation { row, nodes, removed: vec![], standbys: vec![], rules: None, ended: vec![] };
    play.answer(lookup, AnswerBody::Located(Box::new(located)));
}

#[test]
fn a_shard_that_has_moved_is_looked_up_once_however_many_requests_wait() {
    let mut play = Play::new(1);
    (0..100).for_each(|_| _ = play.claim_in(0));
    for sent in play.sent() {
        play.refuse(&sent, Refusal::Moved { hint: Some(N4), map_version: 9 });
    }
    let asked = lookups(&mut play);
    assert_eq!(asked.len(), 1);
    locate_on_n4(&mut play, &asked[0], vec![(N4, "n4:1".into())]);
    assert_eq!(play.told(), [N4]);
    play.welcome(N4);
    play.pass(300);
    let sent = play.sent();
    assert!(sent.len() == 100 && sent.iter().all(|(node, _)| *node == N4), "{sent:?}");
}

#[test]
fn if_all_nodes_of_a_shard_have_left_any_other_node_is_asked_for_it() {
    let mut play = Play::new(1);
    play.welcome(N4);
    play.disconnect_all();
    play.claim_in(0);
    let asked = lookups(&mut play);
    assert_eq!(asked.iter().map(|(node, _)| *node).collect::<Vec<_>>(), [N4]);
    locate_on_n4(&mut play, &asked[0], Vec::new());
    assert_eq!(play.next_sent().0, N4);
}

#[test]
fn a_client_can_begin_with_a_map_in_short() {
    let mut play = Play::unconnected(16, Options::default());
    let nodes = vec![N1, N2, N3];
    let founding = Founding { seed: SEED, shards: 16, voters: 3, nodes };
    let mut welcome = play.welcome_of(N1);
    welcome.layout = Some(Layout::of(&founding, play.map()));
    welcome.map = welcome.map.without_rows();
    play.meet(N1, &welcome).unwrap();
    let field = play.field_in(7);
    let shard = play.shard_of(field);
    play.claim(field);
    let (node, request) = play.one_sent();
    assert!(matches!(request.body, RequestBody::Write { shard: asked, .. } if asked == shard));
    assert_eq!(node, N1, "the others are not connected");
}

#[test]
fn a_client_that_reaches_only_a_node_without_the_shard_hears_from_it_that_waiting_is_useless() {
    let mut play = Play::new(1);
    play.welcome(N4);
    play.disconnect_all();
    play.pass(1_000);
    play.claim_in(0);
    assert_eq!(lookups(&mut play).len(), 1);
    let asked = play.next_sent();
    assert_eq!(asked.0, N4);
    play.refuse(&asked, Refusal::NoQuorum { missing: vec![N1, N2, N3] });
    let Failure::Unavailable { applied, reason, missing, .. } = play.failure() else { panic!("available") };
    assert_eq!((applied, reason, missing), (Applied::No, Reason::NoQuorum, vec![N1, N2, N3]));
}
