//! What only the store in PostgreSQL does.

use super::*;
use archive::{WorldStore, copy_world};
use bytes::Bytes;
use history::{Consumer, DatabaseFault, Error, Retention};
use land::PageKey;
use paxos::Slot;
use placement::ShardId;
use storage::{CheckpointDelta, MemoryPages};
use world::{ChunkId, FeatureLevel, FieldId};

fn fault<T>(result: Result<T, impl Into<Error>>) -> Option<DatabaseFault> {
    if let Error::Database(error) = result.err()?.into() { Some(error.fault) } else { None }
}

fn land(feed: &Feed) -> String {
    ranking(feed, (Board::Land, Period::AllTime), None, MONDAY)
}

fn events_of(feed: &Feed, player: &str) -> Vec<FeedEvent> {
    read_all(feed, &EventFilter::default().player(name(player)), PageStart::Oldest, Audience::Public).unwrap()
}

fn chunk(nth: u8) -> ChunkId {
    FieldId::new(64 * u32::from(nth), 0).unwrap().chunk()
}

/// Writes a chunk and another page for each number, or removes them if it is a multiple of the slot.
fn delta(shard: u32, slot: u8, numbers: std::ops::Range<u8>) -> CheckpointDelta {
    let pages = numbers.flat_map(|nth| {
        let page = (nth % slot != 0).then(|| Bytes::from([200, slot, nth].repeat(500)));
        [PageKey::Chunk(chunk(nth)).to_bytes(), vec![2, nth]].map(|key| (key.into(), page.clone()))
    });
    CheckpointDelta { shard: ShardId(shard), slot: Slot(slot.into()), head: vec![slot].into(), pages: pages.collect() }
}

fn assert_same_world(ours: &mut dyn WorldStore, expected: &mut dyn WorldStore) {
    assert_eq!(ours.shards().unwrap(), expected.shards().unwrap());
    for shard in expected.shards().unwrap() {
        assert!(ours.load(&[shard]).unwrap() == expected.load(&[shard]).unwrap(), "shard {shard}");
        assert!(ours.part(shard, None).unwrap() == expected.part(shard, None).unwrap(), "shard {shard}");
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn processes_that_start_together_migrate_once_and_refuse_a_later_schema() {
    let server = Postgres::start().unwrap();
    let url = server.url().parse().unwrap();
    std::thread::scope(|scope| (0..4).for_each(|_| _ = scope.spawn(|| Database::connect(&url, 1).unwrap())));

    let version = server.sql("SELECT max(version) FROM icefarm_store.migrations").unwrap();
    assert_eq!(version, "2", "version 0.4.0 refuses any later one");
    server.sql("INSERT INTO icefarm_store.compatible_migrations VALUES (1000)").unwrap();
    Database::connect(&url, 1).unwrap();

    server.sql("INSERT INTO icefarm_store.migrations VALUES (1000)").unwrap();
    assert!(Database::connect(&url, 1).unwrap_err().cause.contains("upgrade this program"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_standby_answers_like_the_holder() {
    let server = Postgres::start().unwrap();
    let (holder, standby) = (Process::holder(&server, 1).feed, Process::standby(&server, 2).feed);
    let steps: [&dyn Fn(); 6] = [
        &|| begin_at(&holder, BOUNDARY - 3),
        &|| append(&holder, MONDAY, [claim("sid"), claim("scrat")]),
        &|| holder.begin_epoch(99).unwrap(),
        &|| append(&holder, MONDAY, [claim("sid"), claim("sid")]),
        &|| holder.prune(Retention { age: Duration::MAX, events: 3 }, Duration::ZERO).unwrap(),
        &|| set_base(&holder, &[("manny", 9)]),
    ];

    server.superuser_sql("CREATE PUBLICATION warehouse FOR ALL TABLES").unwrap();
    set_base(&holder, &[]);
    for step in steps {
        step();
        standby.refresh().unwrap();
        let view = |feed: &Feed| (feed.end(), land(feed), events_of(feed, "sid"));
        assert_eq!(view(&standby), view(&holder));
    }
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_lost_change_of_the_webhooks_is_restored_and_an_older_one_is_not() {
    let server = Postgres::start().unwrap();
    let database = Process::connect(&server, 1);
    let [old, new] = ["# old", "# new"].map(|text| (text, database.set_webhooks(text).unwrap()));
    server.sql("DELETE FROM icefarm_store.webhooks").unwrap();

    for (text, version) in [old, new, old] {
        database.restore_webhooks(text, version).unwrap();
    }
    assert_eq!(database.webhooks().unwrap().as_deref(), Some("# new"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_holder_that_wakes_after_a_takeover_writes_nothing() {
    let server = Postgres::start().unwrap();
    let (old, standby) = (Process::holder(&server, 1), Process::standby(&server, 2));
    assert!(!standby.database.lease().acquire(2, Duration::from_hours(1)).unwrap());

    let new = Process::holder(&server, 3);
    let refusals = [
        fault(old.database.lease().renew(None)),
        fault(old.database.world().shards()),
        fault(old.feed.store().save_consumer("late", &Consumer { position: 0, tag: String::new() })),
        fault(old.feed.append(old.feed.head(), &[])),
    ];
    assert_eq!(refusals, [Some(DatabaseFault::Fenced); 4]);

    new.database.lease().release().unwrap();
    assert!(standby.database.lease().acquire(2, Duration::from_hours(1)).unwrap());
    assert_eq!(fault(new.database.world().commit(&[delta(1, 2, 0..2)])), Some(DatabaseFault::Fenced));
}

/// Leaves a transaction open that has run `statement`, until its connection is terminated.
pub fn hang_after(server: &Postgres, statement: &str, meanwhile: impl FnOnce()) {
    const SLEEPERS: &str = "FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    std::thread::scope(|scope| {
        let hanging = scope.spawn(|| server.sql(&format!("BEGIN; {statement}; SELECT pg_sleep(60)")));
        while !hanging.is_finished() && server.sql(&format!("SELECT count(*) {SLEEPERS}")).unwrap() == "0" {}

        meanwhile();
        server.sql(&format!("SELECT pg_terminate_backend(pid, 30000) {SLEEPERS}")).unwrap();
        assert!(hanging.join().unwrap().unwrap_err().to_string().contains("terminating connection"));
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_holder_that_hangs_inside_a_transaction_does_not_prevent_the_takeover() {
    let server = Postgres::start().unwrap();
    let (holder, standby) = (Process::holder(&server, 1), Process::standby(&server, 2));
    hang_after(&server, "SELECT icefarm_store.fence(1, 0); UPDATE icefarm_store.feed SET writes = writes + 1", || {
        holder.database.lease().renew(None).unwrap();
        assert!((0..10).any(|_| standby.database.lease().acquire(2, Duration::ZERO).unwrap()));
        standby.feed.begin_epoch(2).unwrap();
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_database_that_has_gone_back_gives_no_cursor_another_meaning() {
    let mut server = Postgres::start().unwrap();
    let (holder, standby) = (Process::holder(&server, 1), Process::standby(&server, 2).feed);
    set_base(&holder.feed, &[]);
    append(&holder.feed, MONDAY, [claim("sid")]);
    server.save_copy().unwrap();
    append(&holder.feed, MONDAY, [claim("sid"), claim("sid")]);
    standby.refresh().unwrap();
    let (kept, lost) = (standby.cursor(1), standby.cursor(2));

    server.go_back().unwrap();
    assert!(holder.database.lease().renew(None).unwrap_err().cause.contains("gone back"));
    append(&Process::holder(&server, 3).feed, MONDAY, [claim("manny"), claim("manny")]);

    // The standby has not refreshed, and the feed is as long as it was.
    assert_eq!(count_after(&standby, lost), Err(HistoryFailure::OtherFeed(standby.cursor(0))));
    assert_eq!((count_after(&standby, kept), &*land(&standby)), (Ok(2), "1.manny=2 2.sid=1"));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn retention_drops_a_partition_and_waits_for_no_analyst() {
    let server = Postgres::start().unwrap();
    let (feed, limits) = (Process::holder(&server, 1).feed, Retention { age: Duration::MAX, events: 2 });
    let partitions = || server.sql("SELECT count(*) FROM pg_tables WHERE tablename LIKE 'blocks\\_%'").unwrap();
    begin_at(&feed, BOUNDARY - 2);
    append(&feed, MONDAY, [claim("sid")]);

    hang_after(&server, "SELECT FROM icefarm.events, icefarm.rankings, icefarm.status", || {
        append(&feed, MONDAY, [claim("sid"), claim("sid"), claim("sid")]);
        feed.prune(limits, Duration::ZERO).unwrap();
        assert_eq!([partitions(), server.sql("SELECT count(*) FROM icefarm.events").unwrap()], ["2", "2"]);
    });
    Process::holder(&server, 2).feed.prune(limits, Duration::ZERO).unwrap();
    assert_eq!((&*partitions(), events_of(&feed, "sid").len()), ("1", 2));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn checkpoints_come_through_compactions_a_split_and_a_merge_as_in_a_page_store() {
    let server = Postgres::start().unwrap();
    let (mut ours, mut expected) = (Process::holder(&server, 1).database.world(), MemoryPages::new());
    let mut in_both = |change: &dyn Fn(&mut dyn WorldStore) -> Result<(), archive::Error>| {
        change(&mut *ours).and(change(&mut expected)).unwrap();
        assert_same_world(&mut *ours, &mut expected);
    };

    for slot in (2..40).step_by(2) {
        in_both(&|store| store.commit(&[delta(1, slot, 0..slot), delta(1, slot + 1, 3..9), delta(3, slot, 50..52)]));
    }
    assert_eq!(server.sql("SELECT count(*) < 8 FROM icefarm_store.layers WHERE shard = 1").unwrap(), "t");

    let moved = delta(0, 1, 20..40).pages;
    let goes = |key: &[u8]| moved.iter().any(|(it, _)| it == key);
    // One page is cut as it is stored, and one as the split's own delta has it.
    let key_of = |nth| Bytes::from(PageKey::Chunk(chunk(nth)).to_bytes());
    let part_of =
        |key: &[u8]| [(10, 60), (18, 62)].into_iter().find(|(nth, _)| key_of(*nth) == key).map(|(_, part)| part);
    let share = storage::PageSplit {
        rule: None,
        homes: &|key| part_of(key).is_none().then(|| (!goes(key), goes(key) || key == [2, 1])),
        cut: &|key, page| [0, 1].map(|side| Some((key_of(part_of(key)? + side), Bytes::copy_from_slice(&page[..900])))),
    };
    in_both(&|store| store.split(&delta(1, 41, 18..22), &delta(2, 41, 30..32), 0, share));
    in_both(&|store| store.merge(&delta(1, 42, 0..3), &delta(2, 43, 25..27), &|key| key != [2, 25]));
    in_both(&|store| store.remove(ShardId(3)));

    let wanted = [30, 0, 51, 1, 10, 18, 60, 63].map(|nth| (ShardId(1), land::LazyPage::Chunk(chunk(nth))));
    assert!(ours.lazy_pages(&wanted).unwrap() == expected.lazy_pages(&wanted).unwrap());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_interrupted_import_is_invisible_and_can_be_repeated() {
    let (server, file, mut world) = (Postgres::start().unwrap(), Feed::in_memory(5).unwrap(), MemoryPages::new());
    begin_at(&file, BOUNDARY - 2);
    set_base(&file, &[("manny", 9)]);
    append(&file, MONDAY - 1, [claim("sid")]);
    file.begin_epoch(99).unwrap();
    append(&file, MONDAY, [claim("sid"), claim("sid")]);
    file.prune(Retention { age: Duration::MAX, events: 9 }, Duration::from_hours(1)).unwrap();
    file.store().save_consumer("hook", &Consumer { position: BOUNDARY, tag: String::new() }).unwrap();
    world.commit(&[delta(1, 2, 0..4)]).unwrap();

    let database = Process::connect(&server, 1);
    let interrupt = |_| _ = server.sql("UPDATE icefarm_store.lease SET epoch = 0").unwrap();
    assert_eq!(fault(database.import(&file, Some(&mut world), 1, &interrupt)), Some(DatabaseFault::Fenced));
    assert_eq!(fault(Feed::new(database.clone())), Some(DatabaseFault::Unavailable));
    database.import(&file, Some(&mut world), 2, &|_| {}).unwrap();
    database.import(&file, None, 3, &|_| panic!("it has finished")).unwrap();
    assert_eq!(
        fault(database.import(&Feed::in_memory(6).unwrap(), None, 4, &|_| {})),
        Some(DatabaseFault::Misconfigured)
    );

    let view = |feed: &Feed| {
        let last_week = ranking(feed, (Board::Land, Period::LastWeek), None, MONDAY);
        (
            events_of(feed, "sid"),
            land(feed),
            last_week,
            feed.store().consumers().unwrap(),
            feed.store().load(false).unwrap().ages,
        )
    };
    assert_eq!(view(&Feed::new(database.clone()).unwrap()), view(&file));
    let mut copied = MemoryPages::new();
    copy_world(&mut *database.world(), &mut copied).unwrap();
    assert_same_world(&mut copied, &mut world);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn documents_from_before_an_upgrade_can_be_loaded_one_by_one_after_it() {
    let server = Postgres::start().unwrap();
    let (mut ours, mut expected) = (Process::holder(&server, 1).database.world(), MemoryPages::new());
    let rows = ["sid", "scrat"].map(|name| (ShardId(1), land::LazyPage::Documents(name.parse().unwrap())));

    for (slot, level, (shard, row)) in
        [(Slot(1), FeatureLevel::FOURTH, rows[0]), (Slot(2), FeatureLevel::FIFTH, rows[1])]
    {
        // The format, the log time, no genesis, no configuration, its slot, and the level.
        let head = wire::codec::encode(&(4, 0, (), (), 0, level));
        let pages = vec![(row.key().to_bytes().into(), Some(format!("{row:?}").into()))];
        let deltas = [CheckpointDelta { shard, slot, head, pages }];
        ours.commit(&deltas).and(WorldStore::commit(&mut expected, &deltas)).unwrap();
    }
    assert_same_world(&mut *ours, &mut expected);
    assert!(ours.lazy_pages(&rows).unwrap() == expected.lazy_pages(&rows).unwrap());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_shared_document_is_not_replaced_by_its_prefix_in_a_later_compaction() {
    let server = Postgres::start().unwrap();
    let mut store = Process::holder(&server, 1).database.world();
    let shard = ShardId(1);
    let row = |nth: u64| {
        land::LazyPage::Shared(::world::SharedId::new("chest".parse().unwrap(), &nth.to_string().parse().unwrap()))
    };
    let page = [&[1][..], &wire::codec::encode(&[((), "chest", 1, "1".repeat(16_000), ("elks", ["sid"]))])].concat();
    assert_eq!(land::LazyPage::needed(&row(1).key().to_bytes(), &page), Some(land::FORMAT_BYTES));

    for slot in 1..40 {
        let head = wire::codec::encode(&(4, 0, (), (), 0, FeatureLevel::FIFTH));
        let pages = vec![(row(slot).key().to_bytes().into(), Some(page.clone().into()))];
        store.commit(&[CheckpointDelta { shard, slot: Slot(slot), head, pages }]).unwrap();
    }
    assert!(store.lazy_pages(&[(shard, row(1))]).unwrap() == [Some(page.into())]);
}
