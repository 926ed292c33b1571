//! Fault injection for `FilePages`: flipped bits, full disks, failed syncs.

use super::{Backend, CACHE, OnDisk, bytes, cut, needed};
use crate::pages::tables::PAGES;
use crate::pages::{FilePages, Pages, PagesError};
use crate::scratch::{Scratch, identity, reserve_in};
use paxos::Slot;
use placement::ShardId;
use redb::{BackendError, Database, ReadableTable, StorageBackend, backends::FileBackend};
use std::ops::{Bound, Range};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::{fs, io};

/// A cleanly closed store whose only checkpoint has these pages, and its file.
fn closed_with(pages: &[(&str, Option<&str>)]) -> (Scratch, PathBuf) {
    let mut backend = OnDisk::new();
    backend.store(&[cut(1, 1, "head", pages)]);
    let path = backend.dir.path().join("pages.redb");
    (backend.dir, path)
}

/// Makes a new file at `path`: a store that was found damaged stays locked as long as the process lives.
fn replace(path: &Path, bytes: &[u8]) {
    fs::remove_file(path).expect("there");
    fs::write(path, bytes).expect("room");
}

/// Whether a byte of the file is likely to hold data. Unused space is zero, or 0xFF if redb is built with debug assertions.
fn is_used(byte: u8) -> bool {
    !matches!(byte, 0 | 0xFF)
}

#[test]
fn flipped_bits_in_the_page_file_are_damage_or_harmless_but_never_another_value() {
    let value = "mammoth ".repeat(200);
    let (_dir, path) = closed_with(&[("p1", Some(&value)), ("c1", Some(&value))]);
    let whole = fs::read(&path).expect("readable");
    let held: Vec<usize> = (0..whole.len()).filter(|at| is_used(whole[*at])).collect();
    let (mut told, mut tried) = (0, 0);
    for at in held.iter().step_by(held.len() / 150) {
        let mut bytes = whole.clone();
        bytes[*at] ^= 0x20;
        replace(&path, &bytes);
        tried += 1;
        let read = FilePages::open(&path, identity(), CACHE).and_then(|pages| {
            let loaded = pages.load(ShardId(1), needed)?;
            Ok((loaded, pages.page(ShardId(1), b"c1")?))
        });
        match read {
            Err(error) => {
                assert!(!matches!(error, PagesError::Full { .. } | PagesError::Poisoned { .. }), "byte {at}: {error}");
                told += 1;
            }
            Ok((loaded, chunk)) => {
                if let Some(loaded) = loaded {
                    let pages = loaded.pages.iter().all(|(_, found)| *found == value);
                    assert!(loaded.head == "head" && loaded.slot == Slot(1) && pages, "byte {at}: {loaded:?}");
                }
                assert!(chunk.is_none_or(|chunk| chunk == value), "byte {at}");
            }
        }
    }
    assert!(told > tried / 4, "{told} of {tried} flips were told");
}

#[test]
fn no_flipped_bit_where_redb_looks_up_a_page_makes_the_page_vanish() {
    let keys: Vec<String> = (0..400).map(|chunk| format!("c{chunk:03}")).collect();
    let value = "mammoth ".repeat(10);
    let pages: Vec<_> = keys.iter().map(|key| (key.as_str(), Some(value.as_str()))).collect();
    let (_dir, path) = closed_with(&pages);
    let whole = fs::read(&path).expect("readable");
    // redb's pages of 4 KiB begin with their kind; those that refer to others have a 2.
    let referring = (0..whole.len()).step_by(4096).filter(|begin| whole[*begin] == 2);
    let held = referring.flat_map(|begin| begin..begin + 4096).filter(|at| is_used(whole[*at]));
    let (mut told, mut tried) = (0, 0);
    for at in held.step_by(7) {
        let mut bytes = whole.clone();
        bytes[at] ^= 1;
        replace(&path, &bytes);
        tried += 1;
        match FilePages::open(&path, identity(), CACHE) {
            Err(error) => {
                assert!(matches!(error, PagesError::Damaged { .. }), "byte {at}: {error}");
                told += 1;
            }
            Ok(pages) => {
                for key in &keys {
                    let found = pages.page(ShardId(1), key.as_bytes()).expect("sound");
                    assert_eq!(found, Some(super::bytes(&value)), "byte {at}: {key}");
                }
            }
        }
    }
    assert!(told > 10, "{told} of {tried} flips were told");
}

#[test]
fn a_page_that_was_stored_wrong_is_told_by_its_own_checksum() {
    let (_dir, path) = closed_with(&[("p1", Some("early")), ("c1", Some("late"))]);
    for page in [&b"p1"[..], b"c1"] {
        // This damage is invisible to redb, whose own checksums are right.
        let database = Database::open(&path).expect("sound");
        let write = database.begin_write().expect("sound");
        let (key, right) = {
            let mut pages = write.open_table(PAGES).expect("it is there");
            let found = pages.range::<&[u8]>(..).expect("sound").map(|entry| entry.expect("sound"));
            let found = found.map(|(key, value)| (key.value().to_vec(), value.value().to_vec()));
            let (key, right) = found.into_iter().find(|(key, _)| key.ends_with(page)).expect("it was stored");
            let mut wrong = right.clone();
            wrong[0] ^= 1;
            pages.insert(key.as_slice(), wrong.as_slice()).expect("room");
            (key, right)
        };
        write.commit().expect("room");
        drop(database);
        let pages = FilePages::open_to_read(&path, identity(), CACHE).expect("redb finds nothing");
        let error = pages.each_page(|_, _, _, _| {}).expect_err("damaged");
        assert!(matches!(&error, PagesError::Damaged { .. }) && error.to_string().contains("checksum"), "{error}");
        drop(pages);
        let pages = FilePages::open(&path, identity(), CACHE).expect("redb finds nothing");
        let read = pages.load(ShardId(1), needed).and_then(|_| pages.page(ShardId(1), b"c1"));
        assert!(matches!(read, Err(PagesError::Damaged { .. })), "{page:?}");
        drop(pages);
        let database = Database::open(&path).expect("sound");
        let write = database.begin_write().expect("sound");
        write.open_table(PAGES).expect("it is there").insert(key.as_slice(), right.as_slice()).expect("room");
        write.commit().expect("room");
    }
    let pages = FilePages::open_to_read(&path, identity(), CACHE).expect("sound");
    pages.each_page(|_, _, _, _| {}).expect("all are right again");
}

/// A disk under redb that can be full, or fail to sync.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    full: Arc<AtomicBool>,
    /// The disk is also full while this file exists.
    ballast: Arc<Mutex<Option<PathBuf>>>,
    fail_sync: Arc<AtomicBool>,
    /// If set: how many more writes fit on the disk.
    fitting: Arc<Mutex<Option<u32>>>,
    /// The numbers of the syncs, counted from now, that report a full disk although the bytes were written.
    pub(super) full_syncs: Arc<Mutex<Range<i64>>>,
}

#[derive(Debug)]
struct FaultyDisk(FileBackend, Faults);

impl FaultyDisk {
    fn room(&self) -> io::Result<()> {
        let ballast = self.1.ballast.lock().expect("no test panics while holding it");
        let mut fitting = self.1.fitting.lock().expect("no test panics while holding it");
        let full = self.1.full.load(Ordering::Relaxed)
            || ballast.as_ref().is_some_and(|file| file.exists())
            || *fitting == Some(0);
        *fitting = fitting.map(|more| more.saturating_sub(1));
        if full { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
    }
}

impl StorageBackend for FaultyDisk {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.room()?;
        self.0.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        if self.1.fail_sync.load(Ordering::Relaxed) {
            return Err(io::Error::other("injected failure"));
        }
        let mut full = self.1.full_syncs.lock().expect("no test panics while holding it");
        let is_full = full.contains(&0);
        *full = full.start - 1..full.end - 1;
        // The file is read back through the page cache, so a real sync would only slow the tests down.
        if is_full { Err(io::ErrorKind::StorageFull.into()) } else { Ok(()) }
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.room()?;
        self.0.write(offset, data)
    }

    fn close(&self) -> io::Result<()> {
        self.0.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.0.try_lock_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.0.unlock_range(start, end)
    }
}

/// A store with one checkpoint on a disk that can fail.
pub(super) fn on_faulty_disk(dir: &Scratch, faults: &Faults) -> FilePages {
    open_on_faulty_disk(dir, faults).expect("sound")
}

fn open_on_faulty_disk(dir: &Scratch, faults: &Faults) -> Result<FilePages, PagesError> {
    let path = dir.path().join("pages.redb");
    if !path.exists() {
        let mut pages = FilePages::create(&path, identity(), CACHE).expect("a new store");
        pages.commit(&[cut(1, 1, "one", &[("p", Some("x"))])]).expect("room");
    }
    let (faults, file) = (faults.clone(), path.clone());
    let opener = move || {
        let file = fs::OpenOptions::new().read(true).write(true).open(&file)?;
        let backend = FaultyDisk(FileBackend::new(file)?, faults.clone());
        Ok(Database::builder().create_with_backend(backend)?)
    };
    FilePages::open_with(&path, identity(), Box::new(opener))
}

#[test]
fn wherever_a_full_disk_stops_a_start_the_store_can_be_opened_again_at_once() {
    let (dir, faults) = (Scratch::new(), Faults::default());
    drop(on_faulty_disk(&dir, &faults));
    let set = |fitting| *faults.fitting.lock().expect("free") = fitting;
    let mut refused = 0;
    for fitting in 0.. {
        set(Some(fitting));
        let opened = open_on_faulty_disk(&dir, &faults);
        set(None);
        match opened {
            Ok(_) => break,
            Err(error) => assert!(error.is_full(), "{fitting} writes fit: {error}"),
        }
        refused += 1;
        let pages = on_faulty_disk(&dir, &faults);
        assert_eq!(pages.page(ShardId(1), b"p").expect("sound"), Some(bytes("x")));
    }
    assert!(refused > 1, "{refused}");
}

#[test]
fn a_full_disk_refuses_a_checkpoint_keeps_the_old_one_and_takes_the_next_when_there_is_space() {
    let (dir, faults) = (Scratch::new(), Faults::default());
    let mut pages = on_faulty_disk(&dir, &faults);
    let value = "y".repeat(100_000);
    let next = [cut(1, 2, "two", &[("p", Some(&value))])];
    faults.full.store(true, Ordering::Relaxed);
    for _ in 0..2 {
        let error = pages.commit(&next).expect_err("no space");
        assert!(error.is_full(), "{error}");
    }
    faults.full.store(false, Ordering::Relaxed);
    pages.commit(&[]).expect("space again");
    assert_eq!(pages.shards().expect("sound"), [(ShardId(1), Slot(1))]);
    assert_eq!(pages.page(ShardId(1), b"p").expect("sound"), Some(bytes("x")));
    pages.commit(&next).expect("space again");
    drop(pages);
    let pages = on_faulty_disk(&dir, &faults);
    assert_eq!(pages.page(ShardId(1), b"p").expect("sound"), Some(bytes(&value)));
}

#[test]
fn on_a_full_disk_the_reserve_is_released_for_a_checkpoint_before_anything_is_refused() {
    let (dir, kept, faults) = (Scratch::new(), Scratch::new(), Faults::default());
    let (reserve, file) = reserve_in(&kept);
    let mut pages = on_faulty_disk(&dir, &faults).with_reserve(reserve.clone());
    *faults.ballast.lock().expect("free") = Some(file);
    let value = "y".repeat(100_000);
    pages.commit(&[cut(1, 2, "two", &[("p", Some(&value))])]).expect("the space kept back");
    assert!(!reserve.is_held());
    assert_eq!(pages.page(ShardId(1), b"p").expect("sound"), Some(bytes(&value)));
    faults.full.store(true, Ordering::Relaxed);
    assert!(pages.commit(&[cut(1, 3, "three", &[("p", None)])]).is_err_and(|error| error.is_full()), "once only");
}

#[test]
fn the_reserve_is_not_restored_while_a_checkpoint_needs_its_space() {
    let (dir, kept, faults) = (Scratch::new(), Scratch::new(), Faults::default());
    let (reserve, _) = reserve_in(&kept);
    let mut pages = on_faulty_disk(&dir, &faults).with_reserve(reserve.clone());
    let next = [cut(1, 2, "two", &[("p", Some("y"))])];

    faults.full.store(true, Ordering::Relaxed);
    assert!(pages.commit(&next).is_err_and(|error| error.is_full()));
    assert!(!reserve.restore());

    faults.full.store(false, Ordering::Relaxed);
    pages.commit(&next).expect("space again");
    assert!(reserve.restore());
}

#[test]
fn a_checkpoint_that_meets_a_full_disk_is_installed_whole_or_not_at_all() {
    let (dir, kept, faults) = (Scratch::new(), Scratch::new(), Faults::default());
    let (reserve, file) = reserve_in(&kept);
    let mut pages = on_faulty_disk(&dir, &faults).with_reserve(reserve);
    let (shard, slot) = (ShardId(1), Slot(5));
    let parts = [("a", None), ("b", Some("a"))].map(|(key, after)| (after, [(bytes(key), bytes("new"))]));
    let stage_all = |pages: &mut FilePages| {
        parts.iter().all(|(after, part)| pages.stage(shard, slot, after.map(str::as_bytes), part).expect("room"))
    };
    assert!(stage_all(&mut pages));
    *faults.ballast.lock().expect("free") = Some(file);
    let refused = pages.install(shard, slot, &bytes("head")).expect_err("no space");
    assert!(refused.is_full(), "{refused}");
    assert_eq!(pages.shards().expect("sound"), [(shard, Slot(1))], "the old one is still there");
    assert_eq!(pages.page(shard, b"p").expect("sound"), Some(bytes("x")));
    assert!(stage_all(&mut pages), "the reserve has made room");
    pages.install(shard, slot, &bytes("head")).expect("room");
    assert_eq!(
        [b"a", b"b"].map(|key| pages.page(shard, key).expect("sound")),
        [Some(bytes("new")), Some(bytes("new"))]
    );
}

#[test]
fn a_snapshot_that_needs_the_reserve_is_installed_although_the_reserve_is_restored_between_its_parts() {
    let dir = Scratch::new();
    let kept = Scratch::new();
    let faults = Faults::default();
    let (reserve, file) = reserve_in(&kept);
    let mut pages = on_faulty_disk(&dir, &faults).with_reserve(reserve.clone());

    let mut transfer = || {
        *faults.ballast.lock().expect("free") = None;
        for (key, after) in [("a", None), ("b", Some("a"))] {
            assert!(reserve.restore(), "a node without its reserve ignores parts");
            assert!(pages.stage(ShardId(1), Slot(5), after.map(str::as_bytes), &[(bytes(key), bytes("new"))])?);
        }
        *faults.ballast.lock().expect("free") = Some(file.clone());
        pages.install(ShardId(1), Slot(5), &bytes("head"))
    };
    transfer().or_else(|_| transfer()).expect("the reserve has room");

    for key in [b"a", b"b"] {
        assert_eq!(pages.page(ShardId(1), key).expect("sound"), Some(bytes("new")));
    }
    assert!(reserve.restore());
}

#[test]
fn a_part_that_was_staged_with_the_reserve_survives_a_full_disk_at_the_install() {
    let dir = Scratch::new();
    let kept = Scratch::new();
    let faults = Faults::default();
    let (reserve, file) = reserve_in(&kept);
    let mut pages = on_faulty_disk(&dir, &faults).with_reserve(reserve.clone());
    *faults.ballast.lock().expect("free") = Some(file);

    let page = bytes(&"y".repeat(2 << 20));
    assert!(pages.stage(ShardId(1), Slot(5), None, &[(bytes("a"), page.clone())]).expect("the reserve has room"));
    assert!(!reserve.is_held(), "the file had to grow");
    assert!(reserve.restore());

    pages.install(ShardId(1), Slot(5), &bytes("head")).expect("the reserve has room");
    assert!(pages.page(ShardId(1), b"a").expect("sound").is_some_and(|stored| stored == page));
}

#[test]
fn a_failed_sync_poisons_the_pages_until_the_restart() {
    let (dir, faults) = (Scratch::new(), Faults::default());
    let mut pages = on_faulty_disk(&dir, &faults);
    faults.fail_sync.store(true, Ordering::Relaxed);
    let error = pages.commit(&[cut(1, 2, "two", &[])]).expect_err("the sync failed");
    assert!(matches!(error, PagesError::Io { .. }), "{error}");
    faults.fail_sync.store(false, Ordering::Relaxed);
    assert!(pages.commit(&[cut(1, 3, "three", &[])]).is_err_and(|error| error.is_poisoned()));
    assert!(pages.load(ShardId(1), needed).is_err_and(|error| error.is_poisoned()));
    assert!(pages.page(ShardId(1), b"p").is_err_and(|error| error.is_poisoned()));
    drop(pages);
    let mut pages = on_faulty_disk(&dir, &faults);
    let (_, slot) = pages.shards().expect("sound")[0];
    assert!(slot == Slot(1) || slot == Slot(2), "whole, whichever it is: {slot}");
    pages.commit(&[cut(1, 3, "three", &[])]).expect("usable again");
}
