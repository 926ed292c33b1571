//! Which nodes serve a gateway's subscriptions.

use crate::harness::*;
use client_proto::{ClientProto, Now, Options};
use paxos::NodeId;
use placement::ShardMap;
use std::collections::BTreeSet;
use std::time::Duration;
use wire::stream::Topic;
use wire::{ClientId, RequestBody, Welcome};

/// The nodes, of six, at which the gateway of `home` subscribes to a chunk of every shard.
fn sources(home: u32, far: Option<u32>) -> BTreeSet<u32> {
    let play = Play::new(16);
    let nodes: Vec<_> = (1..=6).map(NodeId).collect();
    let map = ShardMap::initial(16, &nodes, 3).unwrap();

    let mut proto = ClientProto::new(ClientId(9), 1, Options { home: Some(NodeId(home)), ..Options::default() });
    for node in nodes {
        proto.handle_welcome(Now(0), node, &Welcome { map: map.clone(), ..play.welcome_of(node) }).unwrap();
        proto.note_round_trip(node, Duration::from_millis(if far == Some(node.0) { 80 } else { 1 }));
    }

    for row in 0..16 {
        proto.subscribe(Now(0), Topic::Chunk(play.field_in(row).chunk()), None);
    }
    let sent = std::iter::from_fn(|| proto.poll_transmit());
    sent.filter(|(_, request)| matches!(request.body, RequestBody::Stream(_))).map(|(node, _)| node.0).collect()
}

#[test]
fn a_gateway_uses_its_own_node_and_the_one_with_the_other_shards() {
    assert_eq!([1, 2, 6].map(|home| sources(home, None)), [[1, 4], [2, 5], [6, 3]].map(BTreeSet::from));
}

#[test]
fn a_distant_node_is_not_preferred() {
    assert_eq!(sources(1, Some(4)), [1, 2, 3, 5].into());
}

#[test]
fn a_standalone_gateway_subscribes_at_the_leader_that_it_has_learned() {
    let mut play = Play::with_claim();
    play.refuse_sent(not_leader(Some(N3)));
    play.one_sent();

    play.subscribe(Topic::Chunk(play.field_in(0).chunk()));
    let asks = play.sent_with_probes().into_iter().filter(|(_, it)| matches!(it.body, RequestBody::Stream(_)));
    assert_eq!(asks.map(|(node, _)| node).collect::<Vec<_>>(), [N3]);
}

#[test]
fn a_former_leader_that_has_lost_its_replica_gets_no_subscription() {
    let mut play = Play::with_claim();
    play.refuse_sent(not_leader(Some(N3)));
    play.one_sent();

    let mut map = second(play.map());
    map.set_members(map.shards()[0].shard, 3, &[N2]);
    play.meet(N1, &Welcome { map, ..play.welcome_of(N1) }).unwrap();

    play.subscribe(Topic::Chunk(play.field_in(0).chunk()));
    let asks = play.sent_with_probes().into_iter().filter(|(_, it)| matches!(it.body, RequestBody::Stream(_)));
    assert_eq!(asks.map(|(node, _)| node).collect::<Vec<_>>(), [N2]);
}

#[test]
fn subscriptions_leave_a_node_as_soon_as_a_request_finds_it_silent() {
    let mut play = Play::with_claim();
    let topic = Topic::Chunk(play.field_in(0).chunk());
    let subscribed_at = |play: &mut Play| {
        let subscribes = |body: &RequestBody| matches!(body, RequestBody::Stream(ask) if !ask.topics.is_empty());
        play.sent_with_probes().into_iter().find_map(|(node, request)| subscribes(&request.body).then_some(node))
    };
    play.subscribe(topic);
    assert_eq!(subscribed_at(&mut play), Some(N1));

    play.pass(1_200);
    assert_eq!(subscribed_at(&mut play), Some(N2));

    play.welcome(N1);
    play.subscribe(topic);
    assert_eq!(subscribed_at(&mut play), Some(N2), "the link may flap");
}
