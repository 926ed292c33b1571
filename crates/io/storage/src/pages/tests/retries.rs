//! A write that failed on a full disk may be durable. Its retry has the result and the effect of a write that succeeded at once.

use super::damage::{Faults, on_faulty_disk};
use super::*;
use crate::scratch::reserve_in;

/// Makes a call on the store, as often as it takes.
type Retry<'a> = &'a mut dyn FnMut(&dyn Fn(&mut dyn Pages) -> Result<bool, PagesError>) -> bool;

fn contents(pages: &dyn Pages) -> String {
    let shards = pages.shards().expect("sound").into_iter();
    let loaded: Vec<_> = shards.map(|(shard, _)| (shard, pages.load(shard, |_, _| None).expect("sound"))).collect();
    format!("{loaded:?} {:?} {:?}", pages.bases().expect("sound"), pages.memberships().expect("sound"))
}

/// Runs `writes` on the double, and on files where each sync in turn reports a full disk. All must end alike.
fn assert_repeatable(writes: fn(Retry<'_>)) {
    let in_memory = |failing: bool| {
        let mut pages = MemoryPages::new();
        pages.commit(&[cut(1, 1, "one", &[("p", Some("x"))])]).expect("room");
        writes(&mut |write| {
            if failing {
                pages.set_failing_durably(true);
                // The second failure hits the second commit of a call that has two.
                assert!(write(&mut pages).is_err_and(|error| error.is_full()));
                assert!(write(&mut pages).err().is_none_or(|error| error.is_full()));
                pages.set_failing_durably(false);
            }
            write(&mut pages).expect("room")
        });
        contents(&pages)
    };
    let expected = in_memory(false);
    // With a reserve the store retries by itself. If two syncs fail, it cannot open the file again at once.
    for (has_reserve, failing) in [(false, 1), (true, 1), (false, 2)] {
        for first in 0.. {
            let (dir, kept, faults) = (Scratch::new(), Scratch::new(), Faults::default());
            let mut pages = on_faulty_disk(&dir, &faults).with_split_rules(RULES);
            if has_reserve {
                pages = pages.with_reserve(reserve_in(&kept).0);
            }
            *faults.full_syncs.lock().expect("free") = first..first + failing;
            writes(&mut |write| {
                let mut attempts = std::iter::repeat_with(|| write(&mut pages)).take(3);
                attempts.find(|result| !result.as_ref().is_err_and(PagesError::is_full)).expect("room").expect("sound")
            });
            assert_eq!(contents(&pages), expected, "sync {first} failed");
            if faults.full_syncs.lock().expect("free").start >= 0 {
                assert!(first > 0, "no sync has failed");
                break;
            }
        }
    }
    assert_eq!(in_memory(true), expected);
}

#[test]
fn a_retried_commit_with_two_deltas_of_one_shard_does_not_go_backwards() {
    assert_repeatable(|retry| {
        let cuts = [cut(1, 5, "five", &[("p", None), ("q", Some("5"))]), cut(1, 7, "seven", &[("q", Some("7"))])];
        retry(&|pages| pages.commit(&cuts).map(|()| true));
    });
}

#[test]
fn a_repeated_split_says_that_the_new_shard_begins() {
    assert_repeatable(|retry| {
        let whole = cut(1, 7, "rest", &[("c1", Some("stays")), ("d1", Some("goes")), ("x1", Some("is|cut"))]);
        assert!(retry(&|pages| pages.split(&whole, &cut(2, 7, "half", &[("h", Some("new"))]), 3, SHARE)));
    });
}

#[test]
fn a_repeated_split_does_not_claim_a_shard_that_was_joined_before() {
    assert_repeatable(|retry| {
        retry(&|pages| pages.set_memberships(&[(ShardId(2), Membership::Joined(3))]).map(|()| true));
        assert!(!retry(&|pages| pages.split(&cut(1, 7, "rest", &[]), &cut(2, 7, "half", &[]), 3, SHARE)));
    });
}

#[test]
fn a_repeated_merge_keeps_the_pages_of_both_shards() {
    assert_repeatable(|retry| {
        retry(&|pages| pages.commit(&[cut(2, 3, "half", &[("c5", Some("old")), ("c6", Some("goes"))])]).map(|()| true));
        let child = cut(2, 9, "half", &[("c5", None), ("c7", Some("goes too")), ("p", Some("in vain"))]);
        let whole = cut(1, 6, "all", &[("c7", None), ("c8", Some("new"))]);
        retry(&|pages| pages.merge(&whole, &child, &|_| true).map(|()| true));
    });
}

#[test]
fn a_repeated_last_part_fits_and_its_checkpoint_keeps_its_pages() {
    assert_repeatable(|retry| {
        let (shard, slot) = (ShardId(1), Slot(5));
        retry(&|pages| {
            // A commit makes the first part durable. One that fails may take it back, even if the store's own retry succeeds.
            for _ in 0..2 {
                pages.stage(shard, slot, None, &[(bytes("a"), bytes("new"))])?;
                pages.commit(&[cut(2, 1, "other", &[])])?;
            }
            Ok(true)
        });
        assert!(retry(&|pages| {
            let fits = pages.stage(shard, slot, Some(b"a"), &[(bytes("b"), bytes("new"))])?;
            pages.install(shard, slot, &bytes("head")).map(|()| fits)
        }));
    });
}

#[test]
fn a_shard_is_left_once_however_often_that_is_repeated() {
    assert_repeatable(|retry| {
        retry(&|pages| pages.set_memberships(&[(ShardId(1), Membership::Left(3))]).map(|()| true));
    });
}

#[test]
fn a_deferred_split_is_repeatable() {
    assert_repeatable(|retry| {
        let (parent, child) = (undivided::whole(2_100), cut(2, 5, "child", &[]));
        assert!(retry(&|pages| pages.split(&parent, &child, 1, undivided::DEFERRED)));
        retry(&|pages| pages.commit(&[cut(2, 6, "later", &[("x2099>", None)])]).and_then(|()| pages.advance_splits()));
    });
}
