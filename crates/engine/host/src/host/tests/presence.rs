//! A node's answers about who is online.

use super::*;
use wire::peer::ShardChange;
use wire::presence::{MAX_QUESTIONS, PresenceAnswer, PresenceQuestion};
use wire::stream::{Resume, StreamAsk, Subscribe, Topic};
use world::{Bucket, Command, PlayerName};

fn name(name: &str) -> PlayerName {
    name.parse().unwrap()
}

/// Three nodes of a world in which scrat has registered.
fn world(has_presence: bool) -> Nodes {
    let mut nodes = Nodes::levelled_with(|config| config.rules.mechanics.logic.has_presence = has_presence);
    let leader = nodes.leader(SHARD).unwrap();
    nodes.command(leader, Command::Register);
    nodes.advance(SECOND);
    nodes
}

fn following(seen: Slot) -> StreamAsk {
    let subscribe = Subscribe { id: 1, resume: Some(Resume { shard: SHARD, seen: (SHARD, seen) }) };
    StreamAsk { seq: 1, topics: vec![(Topic::Player(name("scrat")), Some(subscribe))], ..StreamAsk::default() }
}

fn stream(nodes: &mut Nodes, ask: StreamAsk) {
    nodes.ask(N2, RequestBody::Stream(Box::new(ask)));
    nodes.advance(100 * MS);
}

fn ask(nodes: &mut Nodes, questions: Vec<PresenceQuestion>) -> AnswerBody {
    nodes.answers.clear();
    let id = nodes.ask(N2, RequestBody::Presence(questions));
    nodes.run_until_idle();
    nodes.answer(id).unwrap().clone()
}

fn question(asker: Option<&str>) -> PresenceQuestion {
    PresenceQuestion { player: name("scrat"), asker: asker.map(name), replicas: vec![N1, N2, N3] }
}

/// Whether scrat is online for a service, for sid and for manny.
fn online(nodes: &mut Nodes) -> Vec<bool> {
    let answer = ask(nodes, [None, Some("sid"), Some("manny")].map(question).into());
    let AnswerBody::Presence(answer) = answer else { panic!("{answer:?}") };
    answer.online
}

#[test]
fn a_player_is_online_from_subscription_to_unsubscription_and_nothing_is_logged() {
    let mut nodes = world(true);
    let applied = nodes.replica(N2).applied();
    assert_eq!(online(&mut nodes), [false; 3]);

    stream(&mut nodes, following(Slot::ZERO));
    assert_eq!(online(&mut nodes), [true; 3]);

    stream(
        &mut nodes,
        StreamAsk { seq: 2, topics: vec![(Topic::Player(name("scrat")), None)], ..StreamAsk::default() },
    );
    assert_eq!(online(&mut nodes), [false; 3]);
    assert_eq!(nodes.replica(N2).applied(), applied);
}

#[test]
fn the_players_of_a_silent_gateway_are_offline_after_ten_seconds() {
    let mut nodes = world(true);
    stream(&mut nodes, following(Slot::ZERO));
    nodes.advance(9 * SECOND);
    assert_eq!(online(&mut nodes), [true; 3]);
    nodes.advance(SECOND);
    assert_eq!(online(&mut nodes), [false; 3]);
}

#[test]
fn an_observers_subscription_a_lagging_replica_and_a_world_without_presence_show_nobody() {
    let observing = StreamAsk { is_observer: true, ..following(Slot::ZERO) };
    for (has_presence, ask) in [(true, observing), (true, following(Slot(1_000))), (false, following(Slot::ZERO))] {
        let mut nodes = world(has_presence);
        stream(&mut nodes, ask);
        assert_eq!(online(&mut nodes), [false; 3]);
    }
}

#[test]
fn a_client_that_lacks_a_replica_gets_the_shards_location_once_before_the_answer() {
    let mut nodes = world(true);
    let answer = ask(&mut nodes, vec![PresenceQuestion { replicas: vec![N1, N2], ..question(None) }; 2]);

    assert_eq!(answer, AnswerBody::Presence(PresenceAnswer { online: vec![false; 2], has_more_replicas: true }));
    let bodies: Vec<_> = nodes.answers.iter().map(|(_, answer)| &answer.body).collect();
    assert!(matches!(bodies[..], [AnswerBody::Located(_), AnswerBody::Presence(_)]), "{bodies:?}");
}

#[test]
fn more_than_256_questions_are_refused() {
    let answer = ask(&mut world(true), vec![question(None); MAX_QUESTIONS + 1]);
    assert!(matches!(answer, AnswerBody::Refused(wire::Refusal::Invalid { .. })), "{answer:?}");
}

#[test]
fn a_shard_does_not_answer_for_a_player_whom_a_split_has_moved() {
    let mut nodes = world(true);
    let leader = nodes.leader(SHARD).unwrap();
    stream(&mut nodes, following(Slot::ZERO));

    // A node ends a subscription with a push, which a busy node delays.
    let field = nodes.claim(leader, 1)[0];
    stream(&mut nodes, StreamAsk { seq: 2, ..streams::watch(field, Slot::ZERO) });
    streams::make_busy(&mut nodes, leader, field);

    let now = nodes.now();
    let at = Bucket::of_player(nodes.host(N2).cluster.founding().seed, &name("scrat"));
    nodes.host(leader).with_membership(|part, cx| part.change(now, None, SHARD, ShardChange::Split(at), cx));
    while nodes.replica(N2).state().holds(at) {
        assert!(nodes.now().mono < now.mono.plus(SECOND), "the split is not applied");
        nodes.advance(MS);
    }

    // The parent no longer knows whether the player is invisible, although the subscription is still there.
    let now = nodes.now();
    assert!(nodes.host(N2).is_followed(now.mono, name("scrat")));
    assert_eq!(online(&mut nodes), [false; 3]);
}
