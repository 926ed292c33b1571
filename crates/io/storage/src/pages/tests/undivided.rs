//! A store that divides a split's pages later shows what the store in memory shows, which divides them at once.

use super::*;

pub const DEFERRED: PageSplit<'static> = PageSplit { rule: Some(b"rule"), ..SHARE };
const PAGES: u32 = 9_000;

/// A key of each kind that [`SHARE`] knows, in turn.
fn key(nth: u32) -> String {
    format!("{}{nth:04}", ["b", "c", "d", "x"][nth as usize % 4])
}

pub fn whole(pages: u32) -> CheckpointDelta {
    let pages = (0..pages).map(|nth| (bytes(&key(nth)), Some(bytes("left|right")))).collect();
    CheckpointDelta { pages, ..cut(1, 5, "parent", &[]) }
}

fn split_both() -> (OnDisk, MemoryPages) {
    let (mut disk, mut memory) = (OnDisk::new(), MemoryPages::new());
    for pages in [disk.pages(), &mut memory] {
        assert!(pages.split(&whole(PAGES), &cut(2, 5, "child", &[("d8998", Some("own"))]), 1, DEFERRED).unwrap());
    }
    assert!(disk.pages().is_splitting(ShardId(2)));
    (disk, memory)
}

fn assert_same(disk: &mut OnDisk, memory: &MemoryPages) {
    for shard in (1..=3).map(ShardId) {
        let is_same = disk.pages().load(shard, needed).unwrap() == memory.load(shard, needed).unwrap();
        assert!(is_same, "shard {shard}");
    }
}

#[test]
fn a_node_is_killed_at_each_step_of_a_large_split_while_both_shards_write() {
    let ((mut disk, mut memory), mut random) = (split_both(), Random(7));
    for slot in 6.. {
        disk.restart();
        assert_same(&mut disk, &memory);

        for (shard, side) in [(1, "<"), (2, ">")] {
            let mut delta = cut(shard, slot, "later", &[]);
            for _ in 0..50 {
                let nth = random.below(PAGES);
                let key = bytes(&(key(nth) + if nth % 4 == 3 { side } else { "" }));
                assert_eq!(disk.pages().page(delta.shard, &key).unwrap(), memory.page(delta.shard, &key).unwrap());
                delta.pages.push((key, (random.below(2) == 0).then(|| bytes("new|page"))));
            }
            memory.store(std::slice::from_ref(&delta));
            disk.store(&[delta]);
        }

        if !disk.pages().advance_splits().unwrap() {
            assert!(slot >= 8);
            break;
        }
    }
    assert_same(&mut disk, &memory);
}

#[test]
fn other_calls_finish_the_split_first() {
    let calls: [fn(&mut dyn Pages); 5] = [
        |pages| assert!(pages.split(&cut(2, 6, "", &[]), &cut(3, 6, "", &[]), 2, DEFERRED).unwrap()),
        |pages| pages.merge(&cut(1, 6, "", &[]), &cut(2, 6, "", &[]), &|_| true).unwrap(),
        |pages| pages.set_memberships(&[(ShardId(1), Membership::Left(2))]).unwrap(),
        |pages| assert!(pages.stage(ShardId(1), Slot(9), None, &[(bytes("d"), bytes("staged"))]).unwrap()),
        |pages| assert_eq!(next_part(pages, ShardId(2), None, None, usize::MAX).unwrap().unwrap().1.pages.len(), 6_750),
    ];
    for call in calls {
        let (mut disk, mut memory) = split_both();
        call(disk.pages());
        call(&mut memory);
        assert_same(&mut disk, &memory);
    }
}

#[test]
fn a_store_without_rules_refuses_to_show_a_part_of_a_shard() {
    let (mut disk, _) = split_both();
    let pages = disk.pages.take().unwrap().with_split_rules(None);
    assert!(matches!(pages.load(ShardId(2), needed), Err(PagesError::UnfinishedSplit { .. })));
}

#[test]
fn a_repeated_split_shows_no_page_twice() {
    let (mut disk, memory) = split_both();
    assert!(!disk.pages().split(&whole(PAGES), &cut(2, 5, "child", &[]), 1, DEFERRED).unwrap());
    assert_same(&mut disk, &memory);
}
