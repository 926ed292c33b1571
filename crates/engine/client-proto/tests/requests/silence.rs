//! Outages: all nodes drop requests for a while, and then answer again.

use crate::harness::*;
use client_proto::Now;
use std::collections::BTreeMap;
use std::time::Duration;
use wire::{Reply, Rows};

/// When the nodes answer again.
const BACK: Now = Now(3_000_000);

/// A request: when it was sent, to which node, and whether it was a probe.
type Asked = (Now, paxos::NodeId, bool);

/// Answers everything that the client sends from [`BACK`] on, until all its operations have succeeded.
fn play_on(play: &mut Play) -> Vec<Asked> {
    let mut asked = Vec::new();
    while play.proto().in_flight() > 0 {
        let requests = play.sent_with_probes();
        if requests.is_empty() {
            play.wait();
        }
        for sent in requests {
            asked.push((play.now(), sent.0, is_probe(&sent.1)));
            if play.now() < BACK {
                continue;
            }
            if is_probe(&sent.1) {
                play.reply(&sent, Reply::Fields(Rows::default()));
            } else if sent.0 == N2 {
                play.apply(&sent);
            } else {
                play.refuse(&sent, not_leader(Some(N2)));
            }
        }
        while let Some((_, result)) = play.outcome() {
            assert!(result.is_ok(), "{result:?}");
        }
    }
    asked
}

#[test]
fn whoever_waits_for_silent_nodes_is_answered_soon_after_they_are_back() {
    for seed in 0..100 {
        let mut play = Play::one_of_many(seed);
        // Claims from throughout the silence: some have timed out twice, and some have only just been sent.
        for _ in 0..20 {
            play.claim_in(0);
            play.sent_with_probes();
            play.pass(149);
        }
        assert!(play.now() < BACK);
        play_on(&mut play);
        let waited = play.now().since(BACK);
        assert!(waited <= Duration::from_millis(350), "client {seed} waited for {waited:?}");
    }
}

#[test]
fn silent_nodes_are_asked_seldom_however_much_waits() {
    for claims in [1, 1_000] {
        let mut play = Play::new(1);
        (0..claims).for_each(|_| _ = play.claim_in(0));
        let asked = play_on(&mut play);
        let before = |probes: bool| asked.iter().filter(|(at, _, probe)| *at < BACK && *probe == probes).count();
        assert_eq!(before(false), 2 * claims, "each at first, and once more after a second");
        assert!((3 * 10..=3 * 20).contains(&before(true)), "{} probes to three nodes in two seconds", before(true));
    }
}

#[test]
fn thousands_of_clients_do_not_all_ask_at_the_moment_when_the_nodes_are_back() {
    const CLIENTS: u64 = 2_000;
    let mut asked = BTreeMap::new();
    for client in 0..CLIENTS {
        let mut play = Play::one_of_many(client);
        play.pass(client % 1_000);
        play.claim_in(0);
        for (at, node, _) in play_on(&mut play) {
            *asked.entry((at.0 / 10_000, node)).or_insert(0) += 1;
        }
    }
    let (when, most) = asked.iter().max_by_key(|(_, count)| **count).unwrap();
    assert!(*most < CLIENTS / 5, "{most} requests in ten milliseconds: {when:?}");
}
