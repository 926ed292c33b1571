use super::*;
use paxos::Slot;
use placement::ShardId;
use shard::ConnId;
use wire::{Level, Receipt};

const ME: NodeId = NodeId(1);
const PEER: NodeId = NodeId(2);
const CLIENT: Origin = Origin { conn: ConnId(1), id: 1 };
const START: Mono = Mono(0);
const DECISION: CheerDecision = CheerDecision {
    count: Some(1),
    receipt: Receipt { shard: ShardId(1), node: PEER, slot: Slot(5), level: Level::Eventual, bound_ms: None },
};

fn cheer(x: usize, player: usize) -> Cheer {
    Cheer {
        field: FieldId::new(x.try_into().unwrap(), 7).unwrap(),
        player: PlayerName::new(&format!("p{player}")).unwrap(),
    }
}

/// Ends a turn at `now`; returns its answers, and the write that it began.
fn turn(cheers: &mut Cheers, now: Mono, stores: Stores) -> (Vec<Resolution>, Option<Vec<Cheer>>) {
    let mut outbox = Outbox::default();
    cheers.expire(now, stores, &mut outbox);
    let answers = cheers.finish_turn(&mut outbox).into_iter().map(|resolved| resolved.resolution).collect();
    let write = |effect| if let Effect::StoreCheers(all) = effect { Some(all) } else { None };
    (answers, outbox.take_effects().into_iter().find_map(write))
}

#[test]
fn a_cheer_that_is_decided_in_time_is_never_written() {
    let (mut cheers, stores) = (Cheers::new(ME, &[]), Stores { here: true, peer: Some(PEER) });
    cheers.accept(START, CLIENT, cheer(1, 1), true).unwrap();
    assert_eq!(turn(&mut cheers, START, stores), (vec![], None));
    cheers.handle_decided(START, cheer(1, 1), DECISION);
    assert_eq!(turn(&mut cheers, START, stores), (vec![Resolution::Decided(DECISION)], None));
    assert_eq!(cheers.within(Rect::new(cheer(0, 1).field, 2, 1).unwrap()), [cheer(1, 1)]);
    assert_eq!(turn(&mut cheers, START.plus(LINGER), stores), (vec![], None));
    assert!(cheers.is_empty() && cheers.per_player.is_empty() && cheers.next_tick().is_none());
}

#[test]
fn the_answer_names_only_the_disks_that_have_the_cheer() {
    for (durable, copied, expected) in [
        (true, true, Resolution::Stored(Durability::TwoDisks(ME, PEER))),
        (true, false, Resolution::Stored(Durability::OneDisk(ME))),
        (false, true, Resolution::Stored(Durability::OneDisk(PEER))),
        (false, false, Resolution::NotStored),
    ] {
        let (mut cheers, stores) = (Cheers::new(ME, &[]), Stores { here: true, peer: Some(PEER) });
        cheers.accept(START, CLIENT, cheer(1, 1), false).unwrap();
        assert_eq!(turn(&mut cheers, START, stores), (vec![], Some(vec![cheer(1, 1)])));
        if copied {
            cheers.handle_copied(PEER, cheer(1, 1));
        }
        assert_eq!(turn(&mut cheers, START.plus(WAIT), stores), (vec![], None), "the write has not ended");
        cheers.handle_stored(durable, &mut Outbox::default());
        assert_eq!(turn(&mut cheers, START.plus(WAIT), stores), (vec![expected], None));
        assert_eq!(cheers.held(), usize::from(durable));
    }
}

#[test]
fn a_stored_cheer_is_forwarded_until_it_is_decided_and_then_leaves_the_disk() {
    let (mut cheers, stores) = (Cheers::new(ME, &[cheer(1, 1), cheer(2, 1)]), Stores { here: true, peer: None });
    assert_eq!(cheers.retry(true), [cheer(1, 1), cheer(2, 1)]);
    cheers.handle_decided(START, cheer(1, 1), DECISION);
    assert_eq!(cheers.retry(true), [cheer(2, 1)]);
    assert_eq!(turn(&mut cheers, START, stores), (vec![], Some(vec![cheer(2, 1)])));
}

#[test]
fn the_outbox_and_each_player_s_share_of_it_are_bounded() {
    let mut cheers = Cheers::new(ME, &[]);
    for nth in 0..MAX_CHEERS {
        if nth == MAX_PER_PLAYER {
            assert_eq!(cheers.accept(START, CLIENT, cheer(nth, 0), false), Err(FULL));
        }
        cheers.accept(START, CLIENT, cheer(nth, nth / MAX_PER_PLAYER), false).unwrap();
    }
    assert_eq!(cheers.accept(START, CLIENT, cheer(0, 999), false), Err(FULL));
    cheers.accept_copy(PEER, cheer(0, 999), &mut Outbox::default());
    assert_eq!(cheers.len, MAX_CHEERS);
    assert_eq!(cheers.accept(START, CLIENT, cheer(0, 0), false), Ok(()), "a repeat needs no room");
    turn(&mut cheers, START, Stores { here: true, peer: None });
    let retried: BTreeSet<Cheer> = (0..MAX_CHEERS / RETRY_WINDOW).flat_map(|_| cheers.retry(true)).collect();
    assert_eq!(retried.len(), MAX_CHEERS, "the rounds of retries cover the outbox");
}
