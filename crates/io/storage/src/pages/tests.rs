//! The conformance suite for both page stores, and tests of the redb file.

use super::*;
use crate::scratch::{Random, Scratch, identity};
use std::collections::BTreeMap;

mod damage;
mod retries;
mod undivided;

const CACHE: usize = 1 << 20;
const CHUNK: u8 = b'c';

/// Of chunks, only the first byte is needed.
fn needed(key: &[u8], page: &[u8]) -> Option<usize> {
    (key.first() == Some(&CHUNK)).then(|| page.len().min(1))
}

fn keys(pages: &[(Bytes, Bytes)]) -> Vec<Bytes> {
    pages.iter().map(|(key, _)| key.clone()).collect()
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

fn cut(shard: u32, slot: u64, head: &str, pages: &[(&str, Option<&str>)]) -> CheckpointDelta {
    let pages = pages.iter().map(|(key, value)| (bytes(key), value.map(bytes))).collect();
    CheckpointDelta { shard: ShardId(shard), slot: Slot(slot), head: bytes(head), pages }
}

const RULES: Option<SplitRules> = Some(SplitRules {
    divide: |_, key, page| SHARE.divide(key, page),
    stem: |key| key.get(..5).filter(|_| key[0] == b'x'),
});

/// A store of either kind; `restart` loses what was not committed.
trait Backend {
    fn pages(&mut self) -> &mut dyn Pages;
    fn restart(&mut self);

    #[track_caller]
    fn store(&mut self, cuts: &[CheckpointDelta]) {
        self.pages().commit(cuts).expect("room");
    }
}

impl Backend for MemoryPages {
    fn pages(&mut self) -> &mut dyn Pages {
        self
    }

    fn restart(&mut self) {
        MemoryPages::restart(self);
    }
}

struct OnDisk {
    dir: Scratch,
    pages: Option<FilePages>,
}

impl OnDisk {
    fn new() -> Self {
        let dir = Scratch::new();
        let pages = FilePages::create(&dir.path().join("pages.redb"), identity(), CACHE).expect("a new store");
        Self { dir, pages: Some(pages.with_split_rules(RULES)) }
    }
}

impl Backend for OnDisk {
    fn pages(&mut self) -> &mut dyn Pages {
        self.pages.as_mut().expect("open")
    }

    fn restart(&mut self) {
        self.pages = None;
        self.pages = Some(
            FilePages::open(&self.dir.path().join("pages.redb"), identity(), CACHE)
                .expect("sound")
                .with_split_rules(RULES),
        );
    }
}

macro_rules! on_both {
    ($($name:ident)*) => {
        mod in_a_file {
            $(#[test] fn $name() { super::$name(&mut super::OnDisk::new()); })*
        }
        mod in_memory {
            $(#[test] fn $name() { super::$name(&mut super::MemoryPages::new()); })*
        }
    };
}

on_both! {
    a_new_store_is_empty
    a_scan_returns_the_shards_next_pages_and_at_least_one
    deltas_of_several_shards_load_with_the_needed_prefix_of_each_page
    a_later_delta_replaces_the_head_and_changes_and_removes_pages
    a_delta_that_goes_back_fails_the_whole_commit
    shards_do_not_see_each_others_pages
    random_deltas_agree_with_a_plain_map
    a_pinned_checkpoint_is_read_in_parts_regardless_of_later_commits
    a_checkpoint_from_elsewhere_takes_the_place_of_the_old_one_as_a_whole
    staged_parts_of_another_slot_are_dropped
    staged_parts_are_dropped_when_a_local_checkpoint_catches_up
    a_checkpoint_from_elsewhere_does_not_take_a_shard_back
    leaving_a_shard_removes_its_checkpoint_and_the_latest_membership_wins
    a_split_divides_the_pages_and_keeps_an_existing_child_shard
    a_split_cuts_pages_and_a_merge_unites_the_parts
    a_merge_moves_the_pages_and_ends_the_other_shard_for_good
}

fn a_merge_moves_the_pages_and_ends_the_other_shard_for_good(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 5, "whole", &[("a", Some("stays")), ("c1", Some("old"))])]);
    let theirs = [("a", Some("in vain")), ("c5", Some("old")), ("c6", Some("goes")), ("x", Some("dropped"))];
    backend.store(&[cut(2, 9, "half", &theirs)]);
    let child = |slot| cut(2, slot, "half", &[("c5", None), ("c7", Some("goes too"))]);
    let whole = |slot| cut(1, slot, "all", &[("c1", Some("new"))]);
    let goes = |key: &[u8]| key != b"x";
    for (ours, last) in [(4, 9), (6, 8)] {
        let back = backend.pages().merge(&whole(ours), &child(last), &goes);
        assert!(matches!(back, Err(PagesError::Backwards { .. })), "{back:?}");
        assert_eq!(backend.pages().shards().expect("sound"), [(ShardId(1), Slot(5)), (ShardId(2), Slot(9))]);
    }
    backend.pages().merge(&whole(6), &child(9), &goes).expect("room");
    for _ in 0..2 {
        let found = backend.pages().load(ShardId(1), |_, _| None).expect("sound").expect("there");
        let expected = [("a", "stays"), ("c1", "new"), ("c6", "goes"), ("c7", "goes too")];
        assert_eq!(found.pages, expected.map(|(key, page)| (bytes(key), bytes(page))));
        assert_eq!((found.slot, found.head), (Slot(6), bytes("all")));
        assert_eq!(backend.pages().load(ShardId(2), |_, _| None).expect("sound"), None);
        assert_eq!(backend.pages().memberships().expect("sound"), [(ShardId(2), Membership::ENDED)]);
        backend.restart();
    }
}

/// Pages of `c...` stay, those of `d...` go, those of `x...` are cut at their `|`, and both shards get the others.
const SHARE: PageSplit<'static> = PageSplit {
    rule: None,
    homes: &|key| (key[0] != b'x').then_some((key[0] != b'd', key[0] != b'c')),
    cut: &|key, page| match page.iter().position(|byte| *byte == b'|') {
        Some(at) => [(b"<", &page[..at]), (b">", &page[at + 1..])]
            .map(|(side, half)| Some(([key, side].concat().into(), Bytes::copy_from_slice(half)))),
        None => [Some((Bytes::copy_from_slice(key), Bytes::copy_from_slice(page))), None],
    },
};

fn a_split_cuts_pages_and_a_merge_unites_the_parts(backend: &mut dyn Backend) {
    // More than one step of the walk over the pages.
    let keys: Vec<String> = (0..600).map(|nth| format!("x{nth:03}")).collect();
    let pages: Vec<_> = keys.iter().map(|key| (key.as_str(), Some("left|right"))).collect();
    backend.store(&[cut(1, 5, "whole", &pages)]);
    let parts = |sides: &[(&str, &str)]| -> Vec<_> {
        keys.iter()
            .flat_map(|key| sides.iter().map(move |(side, page)| (bytes(&format!("{key}{side}")), bytes(page))))
            .collect()
    };
    let load = |pages: &dyn Pages, shard| pages.load(ShardId(shard), |_, _| None).expect("sound").expect("there").pages;

    assert!(backend.pages().split(&cut(1, 7, "rest", &[]), &cut(2, 7, "half", &[]), 3, SHARE).expect("room"));
    backend.restart();
    assert_eq!(load(backend.pages(), 1), parts(&[("<", "left")]));
    assert_eq!(load(backend.pages(), 2), parts(&[(">", "right")]));

    backend.pages().merge(&cut(1, 9, "whole", &[]), &cut(2, 8, "half", &[]), &|_| true).expect("room");
    assert_eq!(load(backend.pages(), 1), parts(&[("<", "left"), (">", "right")]));
}

fn a_split_divides_the_pages_and_keeps_an_existing_child_shard(backend: &mut dyn Backend) {
    let pages = [("a", Some("both")), ("c1", Some("old")), ("c2", Some("stays")), ("d1", Some("goes"))];
    backend.store(&[cut(1, 5, "whole", &pages)]);
    backend.store(&[cut(4, 3, "known", &[("d9", Some("its own"))])]);
    let whole = |slot| cut(1, slot, "rest", &[("c1", None), ("d2", Some("goes too"))]);
    assert!(backend.pages().split(&whole(7), &cut(2, 7, "half", &[("h", Some("new"))]), 3, SHARE).expect("room"));
    for _ in 0..2 {
        let load = |pages: &dyn Pages, shard| {
            let found = pages.load(ShardId(shard), |_, _| None).expect("sound").expect("there");
            (found.slot, found.head, found.pages)
        };
        let page = |key: &str, page: &str| (bytes(key), bytes(page));
        let rest = vec![page("a", "both"), page("c2", "stays")];
        assert_eq!(load(backend.pages(), 1), (Slot(7), bytes("rest"), rest));
        let child = vec![page("a", "both"), page("d1", "goes"), page("d2", "goes too"), page("h", "new")];
        assert_eq!(load(backend.pages(), 2), (Slot(7), bytes("half"), child));
        assert_eq!(backend.pages().memberships().expect("sound"), [(ShardId(2), Membership::Joined(3))]);
        assert!(backend.pages().bases().expect("sound").contains(&(ShardId(2), Slot(7))));
        backend.restart();
    }
    backend.pages().set_memberships(&[(ShardId(5), Membership::Left(2))]).expect("room");
    for known in [4, 5] {
        assert!(!backend.pages().split(&whole(8), &cut(known, 8, "half", &[]), 3, SHARE).expect("room"));
    }
    let stands = backend.pages().load(ShardId(4), |_, _| None).expect("sound").expect("there");
    assert_eq!((stands.slot, stands.pages.len()), (Slot(3), 1));
    assert_eq!(backend.pages().load(ShardId(5), |_, _| None).expect("sound"), None);
    let back = backend.pages().split(&whole(6), &cut(6, 6, "half", &[]), 3, SHARE);
    assert!(matches!(back, Err(PagesError::Backwards { .. })));
}

/// Reads all of a held checkpoint, in small parts.
fn parts(backend: &mut dyn Backend, shard: u32, slot: u64) -> (Bytes, Vec<(Bytes, Bytes)>, usize) {
    let (mut pages, mut count): (Vec<(Bytes, Bytes)>, usize) = (Vec::new(), 0);
    loop {
        let after = pages.last().map(|(key, _)| key.clone());
        let part =
            backend.pages().part(ShardId(shard), Slot(slot), after.as_deref(), 24).expect("sound").expect("held");
        count += 1;
        pages.extend(part.pages);
        if part.last {
            return (part.head, pages, count);
        }
    }
}

fn a_pinned_checkpoint_is_read_in_parts_regardless_of_later_commits(backend: &mut dyn Backend) {
    assert_eq!(backend.pages().pin(ShardId(1)).expect("sound"), None);
    let pages: Vec<(String, String)> = (10..40).map(|nth| (format!("c{nth}"), format!("page {nth}"))).collect();
    let of: Vec<(&str, Option<&str>)> = pages.iter().map(|(key, page)| (&key[..], Some(&page[..]))).collect();
    backend.store(&[cut(1, 10, "head", &of), cut(2, 1, "other", &[("c1", Some("x"))])]);
    assert_eq!(backend.pages().pin(ShardId(1)).expect("sound"), Some(Slot(10)));
    backend.store(&[cut(1, 11, "later", &[("c10", None), ("c11", Some("changed"))])]);
    let (head, read, count) = parts(backend, 1, 10);
    assert_eq!(head, bytes("head"));
    assert!(read.into_iter().eq(pages.iter().map(|(key, page)| (bytes(key), bytes(page)))));
    assert!(count > 5, "in {count} parts");
    // Only a few are held at a time.
    for shard in 3..9 {
        backend.store(&[cut(shard, 1, "", &[])]);
        backend.pages().pin(ShardId(shard)).expect("sound");
    }
    assert_eq!(backend.pages().part(ShardId(1), Slot(10), None, 24).expect("sound"), None);
    let (_, none, _) = parts(backend, 8, 1);
    assert_eq!(none, [], "an empty checkpoint is one part");
    backend.pages().unpin(ShardId(8));
    assert_eq!(backend.pages().part(ShardId(8), Slot(1), None, 24).expect("sound"), None);
    assert!(backend.pages().part(ShardId(7), Slot(1), None, 24).expect("sound").is_some(), "another is held on");
    // What was read to its end makes room before what is still being read.
    let slot = backend.pages().pin(ShardId(1)).expect("sound").expect("there is one");
    for shard in 3..9 {
        backend.pages().pin(ShardId(shard)).expect("sound");
        assert!(backend.pages().part(ShardId(shard), Slot(1), None, 24).expect("sound").is_some_and(|part| part.last));
    }
    assert!(backend.pages().part(ShardId(1), slot, None, 24).expect("sound").is_some());
}

fn a_checkpoint_from_elsewhere_takes_the_place_of_the_old_one_as_a_whole(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 5, "old", &[("c1", Some("old")), ("c9", Some("old"))])]);
    let new = |key: &str| (bytes(key), bytes("new"));
    backend.pages().stage(ShardId(1), Slot(20), None, &[new("c1"), new("c2")]).expect("room");
    let mut fits =
        |slot, after| backend.pages().stage(ShardId(1), Slot(slot), Some(after), &[new("p3")]).expect("room");
    assert!(!fits(20, b"c1"), "c2 is here already");
    assert!(!fits(21, b"c2"), "another slot");
    assert!(fits(20, b"c2"));
    let staged = backend.pages().staged(ShardId(1)).expect("sound");
    assert_eq!(staged, Some(StagedSnapshot { slot: Slot(20), after: bytes("p3") }));
    // Meanwhile the old checkpoint still changes.
    backend.store(&[cut(1, 6, "old", &[("c9", Some("newer"))])]);
    assert_eq!(backend.pages().bases().expect("sound"), [(ShardId(1), Slot::ZERO)], "all its own");
    assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), Some(bytes("old")));
    backend.pages().install(ShardId(1), Slot(20), &bytes("head")).expect("room");
    for _ in 0..2 {
        let loaded = backend.pages().load(ShardId(1), needed).expect("sound").expect("it has a checkpoint");
        assert_eq!((loaded.slot, loaded.head), (Slot(20), bytes("head")));
        assert_eq!((loaded.pages, keys(&loaded.prefixes)), (vec![new("p3")], vec![bytes("c1"), bytes("c2")]));
        assert_eq!(backend.pages().page(ShardId(1), b"c9").expect("sound"), None);
        assert_eq!(backend.pages().staged(ShardId(1)).expect("sound"), None);
        backend.restart();
    }
    // The same again, with the generations swapped.
    backend.pages().stage(ShardId(1), Slot(30), None, &[new("c7")]).expect("room");
    backend.store(&[cut(1, 21, "head", &[("c1", None)])]);
    assert_eq!(backend.pages().bases().expect("sound"), [(ShardId(1), Slot(20))], "its own cuts go on from there");
    backend.pages().install(ShardId(1), Slot(30), &bytes("head")).expect("room");
    let loaded = backend.pages().load(ShardId(1), needed).expect("sound").expect("it has a checkpoint");
    assert_eq!((loaded.pages, keys(&loaded.prefixes)), (vec![], vec![bytes("c7")]));
}

fn staged_parts_of_another_slot_are_dropped(backend: &mut dyn Backend) {
    let page = |key: &str| (bytes(key), bytes("x"));
    backend.pages().stage(ShardId(1), Slot(20), None, &[page("c1"), page("c2")]).expect("room");
    backend.pages().stage(ShardId(1), Slot(25), None, &[page("c0")]).expect("room");
    let staged = backend.pages().staged(ShardId(1)).expect("sound");
    assert_eq!(staged, Some(StagedSnapshot { slot: Slot(25), after: bytes("c0") }));
    backend.pages().install(ShardId(1), Slot(30), &bytes("empty")).expect("room");
    let loaded = backend.pages().load(ShardId(1), |_, _| None).expect("sound").expect("it has a checkpoint");
    assert_eq!((loaded.slot, loaded.pages), (Slot(30), vec![]), "nothing was put aside of slot 30");
}

fn staged_parts_are_dropped_when_a_local_checkpoint_catches_up(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 5, "head", &[("c1", Some("own"))])]);
    backend.pages().stage(ShardId(1), Slot(20), None, &[(bytes("c1"), bytes("new"))]).expect("room");
    backend.pages().stage(ShardId(2), Slot(20), None, &[(bytes("c1"), bytes("new"))]).expect("room");
    backend.store(&[cut(1, 19, "head", &[])]);
    assert!(backend.pages().staged(ShardId(1)).expect("sound").is_some());
    backend.store(&[cut(1, 20, "head", &[])]);
    assert_eq!(backend.pages().staged(ShardId(1)).expect("sound"), None);
    let rest = backend.pages().stage(ShardId(1), Slot(20), Some(b"c1"), &[(bytes("c2"), bytes("new"))]);
    assert!(!rest.expect("room"), "the first part is gone");
    assert!(backend.pages().staged(ShardId(2)).expect("sound").is_some(), "that is another shard's");
    assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), Some(bytes("own")));
}

fn a_checkpoint_from_elsewhere_does_not_take_a_shard_back(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 21, "own", &[("c1", Some("own"))])]);
    backend.pages().stage(ShardId(1), Slot(20), None, &[(bytes("c1"), bytes("old"))]).expect("room");
    let error = backend.pages().install(ShardId(1), Slot(20), &bytes("old")).expect_err("older");
    assert!(matches!(error, PagesError::Backwards { stored: Slot(21), offered: Slot(20), .. }), "{error}");
    assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), Some(bytes("own")));
}

fn leaving_a_shard_removes_its_checkpoint_and_the_latest_membership_wins(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 5, "x", &[("c1", Some("x"))]), cut(2, 5, "y", &[("c1", Some("y"))])]);
    backend.pages().stage(ShardId(1), Slot(20), None, &[(bytes("c1"), bytes("new"))]).expect("room");
    backend.pages().set_memberships(&[(ShardId(1), Membership::Left(3))]).expect("room");
    backend.restart();
    assert_eq!(backend.pages().shards().expect("sound"), [(ShardId(2), Slot(5))]);
    assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), None);
    assert_eq!(backend.pages().staged(ShardId(1)).expect("sound"), None);
    assert_eq!(backend.pages().memberships().expect("sound"), [(ShardId(1), Membership::Left(3))]);
    backend.pages().set_memberships(&[(ShardId(1), Membership::Joined(7))]).expect("room");
    backend.restart();
    assert_eq!(backend.pages().memberships().expect("sound"), [(ShardId(1), Membership::Joined(7))]);
    backend.store(&[cut(1, 9, "again", &[("c1", Some("again"))])]);
    assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), Some(bytes("again")));
}

fn a_new_store_is_empty(backend: &mut dyn Backend) {
    assert_eq!(backend.pages().shards().expect("sound"), []);
    assert_eq!(backend.pages().load(ShardId(1), needed).expect("sound"), None);
    assert_eq!(backend.pages().page(ShardId(1), b"p1").expect("sound"), None);
    backend.pages().commit(&[]).expect("nothing to do");
}

fn deltas_of_several_shards_load_with_the_needed_prefix_of_each_page(backend: &mut dyn Backend) {
    let one =
        cut(1, 10, "head", &[("p-sid", Some("7 acorns")), ("c2", Some("ice")), ("c1", Some("")), ("", Some("x"))]);
    backend.store(&[one, cut(u32::MAX, 3, "", &[("c9", Some("snow"))])]);
    for _ in 0..2 {
        let loaded = backend.pages().load(ShardId(1), needed).expect("sound").expect("it has a checkpoint");
        let expected = ShardPages {
            slot: Slot(10),
            head: bytes("head"),
            pages: vec![(bytes(""), bytes("x")), (bytes("p-sid"), bytes("7 acorns"))],
            prefixes: vec![(bytes("c1"), bytes("")), (bytes("c2"), bytes("i"))],
        };
        assert_eq!(loaded, expected);
        let last = backend.pages().load(ShardId(u32::MAX), |_, _| None).expect("sound").expect("it has a checkpoint");
        assert_eq!((last.pages, last.prefixes), (vec![(bytes("c9"), bytes("snow"))], vec![]));
        assert_eq!(backend.pages().page(ShardId(1), b"c2").expect("sound"), Some(bytes("ice")));
        assert_eq!(backend.pages().page(ShardId(1), b"c1").expect("sound"), Some(bytes("")));
        assert_eq!(backend.pages().shards().expect("sound"), [(ShardId(1), Slot(10)), (ShardId(u32::MAX), Slot(3))]);
        backend.restart();
    }
}

fn a_later_delta_replaces_the_head_and_changes_and_removes_pages(backend: &mut dyn Backend) {
    backend.store(&[cut(1, 1, "a", &[("p1", Some("1")), ("p2", Some("2")), ("p3", Some("3"))])]);
    backend.store(&[cut(1, 5, "b", &[("p1", Some("one")), ("p2", None), ("p9", None)])]);
    backend.pages().commit(&[cut(1, 5, "c", &[])]).expect("the same slot again is no step back");
    backend.restart();
    let loaded = backend.pages().load(ShardId(1), needed).expect("sound").expect("it has a checkpoint");
    assert_eq!((loaded.slot, loaded.head), (Slot(5), bytes("c")));
    assert_eq!(loaded.pages, [(bytes("p1"), bytes("one")), (bytes("p3"), bytes("3"))]);
    assert_eq!(backend.pages().page(ShardId(1), b"p2").expect("sound"), None);
}

fn a_delta_that_goes_back_fails_the_whole_commit(backend: &mut dyn Backend) {
    backend.store(&[cut(2, 8, "eight", &[])]);
    let error = backend.pages().commit(&[cut(1, 1, "new", &[("p", Some("x"))]), cut(2, 7, "seven", &[])]);
    let error = error.expect_err("shard 2 is at 8");
    assert!(matches!(error, PagesError::Backwards { shard: ShardId(2), stored: Slot(8), offered: Slot(7) }), "{error}");
    let error = backend.pages().commit(&[cut(3, 4, "", &[]), cut(3, 3, "", &[])]);
    assert!(matches!(error, Err(PagesError::Backwards { shard: ShardId(3), stored: Slot(4), offered: Slot(3) })));
    assert_eq!(backend.pages().shards().expect("sound"), [(ShardId(2), Slot(8))]);
    assert_eq!(backend.pages().page(ShardId(1), b"p").expect("sound"), None);
}

fn shards_do_not_see_each_others_pages(backend: &mut dyn Backend) {
    for shard in [1, 2, 255, 256, 257] {
        backend.store(&[cut(shard, 1, "", &[("p", Some(&shard.to_string())), ("c", Some("x"))])]);
    }
    for shard in [1, 2, 255, 256, 257] {
        let loaded = backend.pages().load(ShardId(shard), needed).expect("sound").expect("it has a checkpoint");
        assert_eq!(loaded.pages, [(bytes("p"), bytes(&shard.to_string()))]);
        assert_eq!(keys(&loaded.prefixes), [bytes("c")]);
    }
}

fn random_deltas_agree_with_a_plain_map(backend: &mut dyn Backend) {
    let mut random = Random(5);
    let (mut plain, mut slots) = (BTreeMap::new(), [0_u64; 3]);
    for round in 0..60 {
        let cuts: Vec<CheckpointDelta> = (0..=random.below(3))
            .map(|_| {
                let shard = random.below(3);
                slots[shard as usize] += u64::from(random.below(5));
                let mut cut = cut(shard, slots[shard as usize], &round.to_string(), &[]);
                for _ in 0..random.below(8) {
                    let key = bytes(&format!("{}{}", if random.below(2) == 0 { 'c' } else { 'p' }, random.below(30)));
                    let value = (random.below(4) > 0).then(|| Bytes::from(vec![round; random.below(9000) as usize]));
                    plain.insert((shard, key.clone()), value.clone());
                    cut.pages.push((key, value));
                }
                cut
            })
            .collect();
        backend.store(&cuts);
        if random.below(10) == 0 {
            backend.restart();
        }
    }
    for ((shard, key), value) in &plain {
        assert_eq!(backend.pages().page(ShardId(*shard), key).expect("sound"), *value);
    }
    for shard in 0..3 {
        let loaded = backend.pages().load(ShardId(shard), needed).expect("sound").expect("it has a checkpoint");
        let held = |prefixes: bool| {
            let of_shard = plain.range((shard, Bytes::new())..(shard + 1, Bytes::new()));
            of_shard.filter(move |((_, key), value)| value.is_some() && (key[0] == CHUNK) == prefixes)
        };
        assert!(loaded.prefixes.iter().map(|(key, _)| key).eq(held(true).map(|((_, key), _)| key)));
        assert!(loaded.pages.iter().map(|(_, value)| Some(value)).eq(held(false).map(|(_, value)| value.as_ref())));
    }
}

#[test]
fn the_double_refuses_when_full_and_is_poisoned_by_a_failed_commit() {
    let mut pages = MemoryPages::new();
    pages.set_full(true);
    assert!(pages.commit(&[cut(1, 1, "", &[])]).is_err_and(|error| error.is_full()));
    pages.set_full(false);
    pages.commit(&[cut(1, 1, "", &[("p", Some("x"))])]).expect("room again");
    pages.fail_next_commit();
    assert!(matches!(pages.commit(&[cut(1, 2, "", &[])]), Err(PagesError::Io { .. })));
    assert!(pages.commit(&[cut(1, 2, "", &[])]).is_err_and(|error| error.is_poisoned()));
    assert!(pages.shards().is_err_and(|error| error.is_poisoned()));
    pages.restart();
    assert_eq!(pages.shards().expect("usable again"), [(ShardId(1), Slot(1))]);
    assert!(pages.flip(ShardId(1), b"p"));
    assert!(matches!(pages.page(ShardId(1), b"p"), Err(PagesError::Damaged { .. })));
    assert!(matches!(pages.load(ShardId(1), needed), Err(PagesError::Damaged { .. })));
}

#[test]
fn pages_of_another_incarnation_and_missing_pages_are_refused() {
    let dir = Scratch::new();
    let path = dir.path().join("pages.redb");
    assert!(matches!(FilePages::open(&path, identity(), CACHE), Err(PagesError::Missing { .. })));
    drop(FilePages::create(&path, identity(), CACHE).expect("a new store"));
    let other = Identity { incarnation: crate::Incarnation(43), ..identity() };
    let error = FilePages::open(&path, other, CACHE).err().expect("refused");
    assert!(
        matches!(error, PagesError::OtherIdentity { found, expected, .. } if found == identity() && expected == other)
    );
    assert!(matches!(FilePages::create(&path, other, CACHE), Err(PagesError::Io { .. })), "never over an old one");
}

#[test]
fn the_file_stops_growing_once_nothing_is_pinned() {
    let mut backend = OnDisk::new();
    let pages: Vec<(String, String)> = (100..200).map(|nth| (format!("c{nth}"), "z".repeat(1_000))).collect();
    let of: Vec<(&str, Option<&str>)> = pages.iter().map(|(key, page)| (&key[..], Some(&page[..]))).collect();
    let (mut slot, path) = (0, backend.dir.path().join("pages.redb"));
    let mut size_after = |backend: &mut OnDisk, commits: u64| {
        for _ in 0..commits {
            slot += 1;
            backend.store(&[cut(1, slot, "head", &of)]);
        }
        std::fs::metadata(&path).expect("there").len()
    };
    let settled = size_after(&mut backend, 50);
    assert_eq!(size_after(&mut backend, 50), settled);
    backend.pages().pin(ShardId(1)).expect("sound");
    let held = size_after(&mut backend, 50);
    assert!(held > 2 * settled, "{held} bytes: what commits set free is kept, from {settled} on");
    backend.pages().unpin(ShardId(1));
    assert!(size_after(&mut backend, 200) <= held);
}

#[test]
fn a_page_file_that_is_open_is_in_use() {
    let backend = OnDisk::new();
    let second = FilePages::open(&backend.dir.path().join("pages.redb"), identity(), CACHE);
    assert!(matches!(second, Err(PagesError::InUse { .. })));
}

#[test]
fn a_process_killed_at_any_commit_leaves_the_last_committed_checkpoint() {
    let mut backend = OnDisk::new();
    for slot in 1..=20_u64 {
        let value = "z".repeat(777 * usize::try_from(slot).expect("few"));
        backend.store(&[cut(1, slot, &slot.to_string(), &[("p", Some(&value))])]);
        // The store is still open: a killed process would leave the files like this.
        let copy = Scratch::copy_of(backend.dir.path());
        let pages = FilePages::open(&copy.path().join("pages.redb"), identity(), CACHE).expect("sound");
        let loaded = pages.load(ShardId(1), needed).expect("sound").expect("it has a checkpoint");
        assert_eq!(
            (loaded.slot, loaded.head, loaded.pages),
            (Slot(slot), bytes(&slot.to_string()), vec![(bytes("p"), bytes(&value))])
        );
    }
}

fn a_scan_returns_the_shards_next_pages_and_at_least_one(backend: &mut dyn Backend) {
    let pages = [("a", Some("1")), ("b", Some("22")), ("c", Some("333"))];
    backend.store(&[cut(1, 1, "head", &pages), cut(2, 1, "head", &[("d", Some("4"))])]);

    let mut scan = |shard, after: &str, max| backend.pages().scan(ShardId(shard), after.as_bytes(), max).unwrap();
    assert_eq!(keys(&scan(1, "a", 100).unwrap()), [bytes("b"), bytes("c")]);
    assert_eq!(keys(&scan(1, "a", 0).unwrap()), [bytes("b")]);
    assert_eq!([scan(1, "c", 100), scan(3, "", 100)], [Some(Vec::new()), None]);
}
