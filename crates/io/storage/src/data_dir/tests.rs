//! Tests of the data directory: locking, ownership, damage and rollback detection.

use super::*;
use crate::scratch::{Scratch, flip};
use crate::{CheckpointDelta, Log, LogError, LogRecord, PagesError};
use bytes::Bytes;
use paxos::{Ballot, Record, Slot, Value};

const CLUSTER: ClusterId = ClusterId(0xBEEF);
const NODE: NodeId = NodeId(1);
const SHARD: ShardId = ShardId(4);

fn options() -> StoreOptions {
    StoreOptions {
        split_rules: None,
        log: LogOptions { segment_bytes: 8192, rewrite_bytes: 1024 },
        cache_bytes: 1 << 20,
        reserve_bytes: 1 << 16,
    }
}

fn open(dir: &Scratch, incarnation: u64) -> Result<DataDir, DataError> {
    DataDir::open(dir.path(), CLUSTER, NODE, Incarnation(incarnation))
}

fn accept(slot: u64) -> LogRecord {
    let (ballot, chosen) = (Ballot::ZERO.next_for(NODE), Slot(slot - 1));
    let value = Value::Command(Bytes::from_static(b"claim"));
    LogRecord { shard: SHARD, record: Record::Accept { slot: Slot(slot), ballot, value, chosen } }
}

/// The directory of a node that ran: slots up to 3 in the log, a checkpoint at 2.
fn used() -> Scratch {
    let dir = Scratch::new();
    let mut data = open(&dir, 7).expect("new");
    assert!(data.is_new());
    let mut stores = data.open_stores(options()).expect("new");
    for records in [&[accept(1), accept(2)][..], &[accept(3)]] {
        stores.log.append(records).expect("room");
        stores.log.sync().expect("sound");
    }
    let page = (Bytes::from_static(b"p"), Some(Bytes::from_static(b"a field and its owner")));
    let cut = CheckpointDelta { shard: SHARD, slot: Slot(2), head: Bytes::new(), pages: vec![page] };
    stores.pages.commit(&[cut]).expect("room");
    dir
}

fn adopt(path: &std::path::Path) -> Result<(), DataError> {
    super::Adoption::prepare(path)?.commit()
}

#[test]
fn a_restart_finds_checkpoint_and_log_counts_the_boot_and_keeps_the_incarnation() {
    let dir = used();
    for boots in 2..5 {
        let mut data = open(&dir, 1000 + boots).expect("ours");
        assert_eq!((data.boots(), data.identity().incarnation, data.is_new()), (boots, Incarnation(7), false));
        let stores = data.open_stores(options()).expect("sound");
        let found = &stores.recovered[&SHARD];
        assert_eq!((found.applied, found.chosen, found.first), (Slot(2), Slot(2), Slot(1)));
        assert!(found.entries.keys().eq([&Slot(3)]));
    }
}

#[test]
fn a_directory_in_use_is_refused_with_the_pid_until_it_is_let_go() {
    let dir = Scratch::new();
    let held = open(&dir, 1).expect("new");
    let error = open(&dir, 1).expect_err("held");
    assert!(matches!(&error, DataError::InUse { pid: Some(pid), .. } if *pid == std::process::id()));
    assert!(error.to_string().contains(&format!("(pid {})", std::process::id())), "{error}");
    drop(held);
    assert_eq!(open(&dir, 1).expect("free again").boots(), 2);
}

#[test]
fn the_directory_of_another_node_or_cluster_is_refused() {
    let dir = used();
    let node = DataDir::open(dir.path(), CLUSTER, NodeId(2), Incarnation(1)).expect_err("n1's");
    assert!(matches!(node, DataError::OtherNode { found: NODE, expected: NodeId(2), .. }), "{node}");
    let cluster = DataDir::open(dir.path(), ClusterId(1), NODE, Incarnation(1)).expect_err("another cluster's");
    assert!(matches!(cluster, DataError::OtherCluster { found: CLUSTER, expected: ClusterId(1), .. }), "{cluster}");
    assert_eq!(open(&dir, 1).expect("ours").boots(), 2, "a refused start counts no boot");
}

#[test]
fn a_wiped_log_a_wiped_checkpoint_and_a_wiped_version_are_refused() {
    let dir = used();
    fs::remove_dir_all(dir.path().join("log")).expect("there");
    fs::create_dir(dir.path().join("log")).expect("gone");
    let error = open(&dir, 9).expect("ours").open_stores(options()).err().expect("its promises are gone");
    assert!(matches!(error, DataError::Log(LogError::Missing { .. })), "{error}");

    let dir = used();
    fs::remove_file(dir.path().join("pages.redb")).expect("there");
    let error = open(&dir, 9).expect("ours").open_stores(options()).err().expect("its checkpoint is gone");
    assert!(matches!(error, DataError::Pages(PagesError::Missing { .. })), "{error}");

    let dir = used();
    fs::remove_file(dir.path().join("VERSION")).expect("there");
    let error = open(&dir, 9).expect_err("whose data is it?");
    assert!(matches!(error, DataError::NoVersion { .. }), "{error}");
}

#[test]
fn a_wiped_node_under_its_old_name_is_a_new_incarnation_and_cannot_take_over_old_files() {
    let (old, new) = (used(), Scratch::new());
    let mut data = open(&new, 8).expect("new");
    drop(data.open_stores(options()).expect("new"));
    assert_eq!(data.identity().incarnation, Incarnation(8));
    drop(data);
    fs::remove_dir_all(new.path().join("log")).expect("there");
    fs::rename(old.path().join("log"), new.path().join("log")).expect("same disk");
    let error = open(&new, 8).expect("ours").open_stores(options()).err().expect("two incarnations are mixed");
    assert!(matches!(error, DataError::Log(LogError::OtherIdentity { .. })), "{error}");
    fs::rename(old.path().join("pages.redb"), new.path().join("pages.redb")).expect("same disk");
    let error = open(&new, 8).expect("ours").open_stores(options()).err().expect("two incarnations are mixed");
    assert!(matches!(error, DataError::Pages(PagesError::OtherIdentity { .. })), "{error}");
}

#[test]
fn a_first_boot_that_was_interrupted_starts_over() {
    let dir = Scratch::new();
    drop(open(&dir, 7).expect("new"));
    fs::create_dir(dir.path().join("log")).expect("new");
    fs::write(dir.path().join("log/0000000001.seg"), b"half").expect("writable");
    fs::write(dir.path().join("pages.redb"), b"half").expect("writable");
    let mut data = open(&dir, 8).expect("ours");
    assert_eq!((data.identity().incarnation, data.boots()), (Incarnation(7), 2));
    assert!(data.open_stores(options()).expect("made anew").recovered.is_empty());
}

#[test]
fn a_flip_of_any_bit_of_version_is_refused() {
    let dir = used();
    let path = dir.path().join("VERSION");
    let whole = fs::read(&path).expect("readable");
    for bit in 0..whole.len() * 8 {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        fs::write(&path, &bytes).expect("writable");
        let error = open(&dir, 1).expect_err("damaged");
        assert!(matches!(error, DataError::Damaged { .. } | DataError::OtherVersion { .. }), "bit {bit}: {error}");
    }
    for cut in 0..whole.len() {
        fs::write(&path, &whole[..cut]).expect("writable");
        assert!(matches!(open(&dir, 1), Err(DataError::Damaged { .. })), "cut at {cut}");
    }
}

#[test]
fn data_goes_on_to_the_next_level_and_what_is_too_new_names_the_program_that_it_takes() {
    let dir = used();
    let path = dir.path().join("VERSION");
    let first = fs::read_to_string(&path).expect("readable");
    assert!(first.starts_with("icefarm data 2\ncluster "), "as the first release reads it: {first}");
    let mut data = open(&dir, 1).expect("ours");
    data.raise_level(FeatureLevel::SECOND).expect("room");
    data.raise_level(FeatureLevel::FIRST).expect("nothing to do");
    drop(data);
    let raised = fs::read_to_string(&path).expect("readable");
    assert!(raised.starts_with("icefarm data 3\nneeds icefarm 0.2.0\nlevel 2\ncluster "), "{raised}");
    assert_eq!(open(&dir, 1).expect("ours").level(), FeatureLevel::SECOND);
    for (what, names) in [
        (
            "icefarm data 3\nneeds icefarm 0.9.0\nlevel 99\nsomething new\n",
            "says feature level 99, this program reads up to 7: run icefarm 0.9.0 or later",
        ),
        ("icefarm data 4\nneeds icefarm 1.0.0\nsomething new\n", "run icefarm 1.0.0 or later"),
        ("icefarm data 1\n", "run the version that wrote it"),
    ] {
        fs::write(&path, what).expect("writable");
        let error = open(&dir, 1).expect_err("another program's").to_string();
        assert!(error.contains(names), "{error}");
    }
}

fn assert_every_flip_is_damage(dir: &Scratch, file: &Path) {
    for bit in 0..fs::read(file).expect("there").len() * 8 {
        flip(file, bit / 8, 1 << (bit % 8));
        assert!(matches!(open(dir, 1), Err(DataError::Damaged { .. })), "bit {bit}");
        flip(file, bit / 8, 1 << (bit % 8));
    }
}

#[test]
fn a_directory_without_a_memory_of_upgrades_counts_as_one_of_the_first_release() {
    let dir = used();
    let made_here = Upgrade { oldest: FeatureLevel::NEWEST, hold: (0, false) };
    assert_eq!(open(&dir, 1).expect("ours").upgrade(), made_here);
    let held = Upgrade { hold: (7, true), ..made_here };
    open(&dir, 1).expect("ours").store_upgrade(held).expect("room");
    assert_eq!(open(&dir, 1).expect("ours").upgrade(), held);
    let path = dir.path().join("UPGRADE");
    assert_every_flip_is_damage(&dir, &path);
    fs::remove_file(&path).expect("there");
    assert_eq!(open(&dir, 1).expect("ours").upgrade(), Upgrade::default());
}

#[test]
fn the_longest_lease_grant_of_earlier_boots_binds_until_it_expires() {
    let dir = Scratch::new();
    let second = Duration::from_secs(1);
    let boot = |support: Duration| {
        let mut data = open(&dir, 1).expect("ours");
        let bound = data.record_lease_grant(support).expect("room");
        (data, bound)
    };
    assert_eq!(boot(5 * second).1, Duration::ZERO, "nothing was ever promised");
    assert_eq!(boot(second).1, 5 * second);
    let (mut data, bound) = boot(second);
    assert_eq!(bound, 5 * second, "a short run has not outlasted it");
    data.expire_old_lease_grants(second).expect("room");
    drop(data);
    assert_eq!(boot(second).1, second);
}

#[test]
fn the_first_disk_met_of_each_node_is_remembered_and_a_damaged_memory_is_refused() {
    let dir = Scratch::new();
    let mut data = open(&dir, 1).expect("new");
    assert!(data.met().is_empty());
    for (node, incarnation) in [(2, 20), (3, 30), (2, 99)] {
        data.meet(NodeId(node), Incarnation(incarnation)).expect("room");
    }
    drop(data);
    let expected = [(NodeId(2), Incarnation(20)), (NodeId(3), Incarnation(30))];
    assert!(open(&dir, 1).expect("ours").met().iter().map(|(node, incarnation)| (*node, *incarnation)).eq(expected));
    let path = dir.path().join("PEERS");
    assert_every_flip_is_damage(&dir, &path);
}

#[test]
fn an_inspection_finds_what_recovery_would_and_counts_no_boot() {
    let dir = used();
    let mut told = Vec::new();
    let found = DataDir::inspect(dir.path(), |progress| told.push(progress)).expect("sound");
    assert_eq!((found.identity.incarnation, found.boots, found.pages), (Incarnation(7), 1, 1));
    assert_eq!((found.log.segments, found.log.frames, found.log.records, found.log.torn), (1, 3, 3, false));
    let shard = &found.shards[&SHARD];
    let recovered = shard.recovered.as_ref().expect("it is held");
    assert_eq!((recovered.applied, recovered.chosen, shard.pages), (Slot(2), Slot(2), 1));
    assert_eq!(told, [Progress::Log(0, 1), Progress::Pages(1, 1)]);
    drop(found);
    let held = open(&dir, 7).expect("ours");
    assert_eq!(held.boots(), 2, "the inspection was none");
    assert!(matches!(DataDir::inspect(dir.path(), |_| {}), Err(DataError::InUse { .. })));
}

#[test]
fn an_inspection_tells_a_flip_in_either_store_and_leaves_it_as_it_was() {
    let dir = used();
    let pages = dir.path().join("pages.redb");
    let segment = dir.path().join("log/0000000001.seg");
    let page = b"a field and its owner";
    for (file, needle) in [(&pages, &page[..]), (&segment, &b"claim"[..])] {
        let sound = fs::read(file).expect("it is there");
        let at = sound.windows(needle.len()).position(|bytes| bytes == needle).expect("it was stored");
        let mut flipped = sound.clone();
        flipped[at] ^= 1;
        fs::write(file, &flipped).expect("room");
        let error = DataDir::inspect(dir.path(), |_| {}).err().expect("damaged");
        let (place, _) = error.place().expect("a file");
        assert_eq!(place, file, "{error}");
        assert!(fs::read(file).expect("it is there") == flipped);
        fs::write(file, &sound).expect("room");
    }
    DataDir::inspect(dir.path(), |_| {}).expect("sound again");
}

#[test]
fn a_directory_without_data_is_told_from_one_that_is_damaged() {
    let dir = Scratch::new();
    assert!(matches!(DataDir::inspect(dir.path(), |_| {}), Err(DataError::Empty { .. })));
    let dir = used();
    fs::remove_file(dir.path().join("VERSION")).expect("it is there");
    assert!(matches!(DataDir::inspect(dir.path(), |_| {}), Err(DataError::NoVersion { .. })));
}

/// Copies everything in a directory, as `cp -r` does.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("room");
    for entry in from.read_dir().expect("it is there") {
        let entry = entry.expect("it is there");
        let (source, copied) = (entry.path(), to.join(entry.file_name()));
        if source.is_dir() { copy(&source, &copied) } else { _ = fs::copy(&source, &copied).expect("room") }
    }
}

/// Opens the directory and its stores, and returns whether they are copies.
fn is_copied(dir: &Scratch) -> bool {
    let mut data = open(dir, 9).expect("ours");
    data.open_stores(options()).expect("sound");
    data.is_copied()
}

#[test]
fn a_start_that_finds_no_space_to_write_gives_the_reserve_up() {
    let dir = used();
    let mut data = open(&dir, 7).expect("ours");
    drop(data.open_stores(StoreOptions { reserve_bytes: 4096, ..options() }).expect("room"));
    let reserve = data.reserve().clone();
    let full = || LogError::Io { doing: "tidy up", path: dir.path().into(), source: io::ErrorKind::StorageFull.into() };
    let opened = data.retry_without_reserve(|| if reserve.is_held() { Err(full().into()) } else { Ok(()) });
    assert!(opened.is_ok() && !reserve.is_held());
    let again = data.retry_without_reserve(|| Err::<(), _>(full().into()));
    assert!(again.is_err_and(|error| error.is_full()), "once only");
}

#[test]
fn copied_files_are_told_from_those_that_were_written_until_they_are_trusted_or_adopted() {
    let (dir, copied, part) = (used(), Scratch::new(), used());
    assert!(!is_copied(&dir));
    copy(dir.path(), copied.path());
    assert!(is_copied(&copied) && is_copied(&copied), "a start does not make it the newest");
    let mut data = open(&copied, 9).expect("ours");
    data.open_stores(options()).expect("sound");
    data.trust().expect("room");
    drop(data);
    assert!(!is_copied(&copied) && !is_copied(&dir));
    // Only the log is copied here.
    assert!(!is_copied(&part));
    fs::rename(part.path().join("log"), part.path().join("kept")).expect("there");
    copy(&part.path().join("kept"), &part.path().join("log"));
    assert!(is_copied(&part));
    let boots = open(&part, 9).expect("ours").boots();
    adopt(part.path()).expect("sound");
    assert!(!is_copied(&part));
    assert!(open(&part, 9).expect("ours").boots() > boots + 1_000_000, "later than all that others remember");
}

#[test]
fn an_interrupted_adoption_never_exempts_later_boots_from_checks() {
    for file in ["VERSION", "STARTS"] {
        let dir = used();
        // The new content of a file is prepared under this name.
        let taken = dir.path().join(format!("{file}.{}.tmp", std::process::id()));
        fs::create_dir(&taken).expect("room");
        adopt(dir.path()).expect_err("one file cannot be written");
        fs::remove_dir(&taken).expect("there");
        let data = open(&dir, 9).expect("ours");
        let (adopted, boots) = (data.boot_history().adopted(), data.boots());
        assert!(adopted <= boots, "without {file}: start {boots}, adopted from {adopted} on");
        drop(data);
        adopt(dir.path()).expect("nothing is in the way");
        let data = open(&dir, 9).expect("ours");
        assert!(data.boot_history().adopted() > boots && data.boot_history().adopted() < data.boots());
    }
}

#[test]
fn a_reset_disk_is_empty_in_a_new_incarnation_and_remembers_peers_boots() {
    let dir = used();
    let mut data = open(&dir, 7).expect("ours");
    data.meet(NodeId(2), Incarnation(20)).expect("room");
    let peer_boots = PeerBoots::from_iter([(Incarnation(20), Boot { boot: 3, name: 33, reached: 7 })]);
    data.store_peer_boots(&[(NodeId(2), peer_boots.clone())].into()).expect("room");
    data.forget(Incarnation(8)).expect("room");
    drop(data);
    let mut data = open(&dir, 9).expect("ours");
    assert!(data.open_stores(options()).expect("made anew").recovered.is_empty());
    assert_eq!((data.identity().incarnation, data.boots(), data.is_copied()), (Incarnation(8), 1, false));
    assert_eq!((data.met().len(), data.boot_history().boots().len()), (0, 1));
    assert_eq!(data.peer_boots()[&NodeId(2)], peer_boots);
    assert!(matches!(adopt(Scratch::new().path()), Err(DataError::Empty { .. })));
}

#[test]
fn the_log_of_a_merged_shard_outlasts_a_restart_from_its_base_to_its_last_delta() {
    let dir = Scratch::new();
    let mut data = open(&dir, 7).expect("new");
    let mut stores = data.open_stores(options()).expect("new");
    stores.log.append(&[1, 2, 3, 4, 5].map(accept)).expect("room");
    stores.log.sync().expect("sound");
    stores.pages.install(SHARD, Slot(2), &Bytes::new()).expect("room");

    let delta = |shard, slot| CheckpointDelta { shard, slot: Slot(slot), head: Bytes::new(), pages: Vec::new() };
    // A merge that has met a full disk is repeated.
    for _ in 0..2 {
        stores.pages.merge(&delta(ShardId(3), 9), &delta(SHARD, 4), &|_| true).expect("room");
    }
    drop((stores, data));

    let mut data = open(&dir, 8).expect("its own");
    let mut stores = data.open_stores(options()).expect("sound");
    assert_eq!(stores.merged, [(SHARD, Slot(3)..=Slot(4))].into(), "the other slots need not have been chosen");
    assert!(!stores.recovered.contains_key(&SHARD));
    assert_eq!(stores.log.read(SHARD, Slot(3), 1).expect("sound"), [Value::Command(Bytes::from_static(b"claim"))]);
}
