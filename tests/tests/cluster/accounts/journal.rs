//! A journal that is larger than the memory.

use super::*;
use client::AuditQuery;
use cluster_tests::Size;
use cluster_tests::backup::restore;
use std::fs;
use world::{Acorns, PlayerName};

const PLAYERS: u64 = 40;
const DAYS: u64 = 250;

fn player(nth: u64) -> PlayerName {
    must(format!("player {nth}").parse())
}

/// Sends the grants of these days, and checks whether they are repeats.
fn grant(cluster: &Cluster, days: Range<u64>, repeated: bool) {
    let sdk = cluster.operator();
    in_bulk(&sdk, days.start * PLAYERS..days.end * PLAYERS, |nth| {
        let (service, key) = (sdk.client().service(), format!("daily/{}", nth / PLAYERS));
        async move {
            let granted = must(service.grant(player(nth % PLAYERS), Acorns(1), &key).await);
            // The SDK retries a new grant if its answer is late.
            assert!(granted.repeated || !repeated, "{key}");
        }
    });
}

/// Checks that the keys are known, that each has paid once, and that the audit log has each of a player's grants.
#[track_caller]
fn assert_whole(cluster: &Cluster, starting_acorns: u64) {
    for day in [0, DAYS / 2, DAYS - 1] {
        grant(cluster, day..day + 1, true);
    }
    let shown = cluster.cli().run(&["player", "player 7", "--json"]).expect(0).json();
    assert_eq!(shown["player"]["acorns"], starting_acorns + DAYS);

    let sdk = cluster.operator();
    let page = |before| must(sdk.run(sdk.client().service().audit(AuditQuery::new(Some(player(7)), before, 200))));
    let first = page(None);
    assert_eq!(first.len() + page(first.last().map(|entry| entry.id)).len(), must(usize::try_from(DAYS)));
}

#[test]
fn keys_on_disk_outlast_a_split_a_snapshot_a_merge_a_recovery_and_a_restore() {
    let mut cluster = Cluster::prepare("journal", Size { nodes: 3, shards: 1 });
    cluster.found();
    for node in THREE {
        for setting in ["memory_mib = 1", "checkpoint_kib = 64"] {
            must(harness::Cluster::configure(&cluster, node, Some("[storage]"), setting));
        }
    }
    cluster.up();
    let (cli, sdk) = (cluster.cli(), cluster.operator());
    in_bulk(&sdk, 0..PLAYERS, |nth| {
        let player = must(sdk.client().player(player(nth).as_str()));
        async move { _ = must(player.submit(world::Command::Register).await) }
    });
    drop(sdk);
    let starting_acorns = world::World::ice_age().rules.starting_acorns.0;

    grant(&cluster, 0..DAYS, false);
    cluster.wait_metric(N1, "icefarm_journal_entries", |entries| entries >= PLAYERS * DAYS);
    cluster.wait_metric(N1, "icefarm_chunk_memory_bytes", |bytes| bytes <= 1 << 20);
    assert_whole(&cluster, starting_acorns);
    cluster.wait_metric(N1, "icefarm_chunk_loads_total", |loads| loads > 0);

    cli.retry("admin split 1");
    assert_whole(&cluster, starting_acorns);
    cluster.kill(N3);
    cluster.wipe(N3);
    cluster.restart(N3);
    cli.retry("admin repair n3 --timeout 60s");
    cli.retry(&format!("admin merge 1 {}", cluster.operator().shards().shards[1].shard));
    cli.retry("admin verify --cluster");
    cli.retry("admin backup create archive");

    cluster.kill_together(&[N1, N2]);
    cli.retry("admin recover --lost n1 n2 --yes");
    cluster.wait_ready(&[N3], LONG);
    assert_whole(&cluster, starting_acorns);

    restore(&mut cluster, &cli, "archive --keys old", 1);
    assert_whole(&cluster, starting_acorns);
    cluster.down();
    let _ = cli.words(&format!("admin verify {}", cluster.data().display())).expect(0);
}

/// Ninety days of grants on the game state and the page store of one replica, without its log and its network.
mod extended {
    use super::*;
    use actions::journal::JournalFilter;
    use actions::{Action, ActionRequest, Actor, KeyedCommand, Role};
    use bytes::Bytes;
    use cluster_tests::TempDir;
    use land::{Land, LazyPage, PageKey};
    use paxos::Slot;
    use placement::{ClusterId, ShardId};
    use std::time::Instant;
    use storage::{CheckpointDelta, FilePages, Identity, Incarnation, PageSplit, Pages, StoreOptions};
    use world::{Bucket, ChunkId, Command, FeatureLevel, Millis, TokenId, World};

    const PLAYERS: u64 = 117_000;
    const SHARD: ShardId = ShardId(1);
    const BATCH: usize = 1_000;
    /// About as often as a node's default has it.
    const BATCHES_PER_CHECKPOINT: u64 = 16;
    const MEMORY_BYTES: usize = 16 << 20;

    struct Replica {
        land: Land,
        pages: FilePages,
        slot: Slot,
        loads: u64,
        segment_bytes_written: usize,
    }

    impl Replica {
        fn load(&mut self, wanted: LazyPage) {
            self.loads += 1;
            must(self.land.load_page(wanted, must(self.pages.page(SHARD, &wanted.key().to_bytes())).as_deref()));
        }

        /// Applies a batch, and returns how many of its requests are repeats.
        fn apply(&mut self, requests: &[ActionRequest]) -> usize {
            self.slot = self.slot.next();
            let mut repeats = 0;
            for request in requests {
                let lacking = |land: &Land| land.journal().segments_for(request).find(|page| land.lacks_page(*page));
                while let Some(wanted) = lacking(&self.land) {
                    self.load(wanted);
                }
                let (acted, _) = self.land.act(Millis(1_798_000_000_000 + self.slot.0), request);
                assert!(acted.outcome.is_ok(), "{acted:?}");
                repeats += usize::from(acted.repeated);
            }

            self.land.notices().take_touched();
            if self.slot.0.is_multiple_of(BATCHES_PER_CHECKPOINT) {
                self.checkpoint();
            }
            repeats
        }

        fn delta(shard: ShardId, slot: Slot, land: &mut Land) -> CheckpointDelta {
            let pages =
                land.take_changes().into_iter().map(|(key, page)| (key.to_bytes().into(), page.map(Bytes::from)));
            CheckpointDelta { shard, slot, head: Bytes::new(), pages: pages.collect() }
        }

        fn checkpoint(&mut self) {
            let delta = Self::delta(SHARD, self.slot, &mut self.land);
            let segments = delta.pages.iter().filter(|(key, _)| PageKey::needed(key, &[]).is_some());
            self.segment_bytes_written += segments.flat_map(|(_, page)| page).map(Bytes::len).sum::<usize>();
            must(self.pages.commit(&[delta]));
            self.land.evict_cold(self.land.loaded_bytes().saturating_sub(MEMORY_BYTES));
        }

        fn restart(&mut self) {
            let (seed, rules) = (self.land.seed(), self.land.rules().clone());
            self.land = Land::new(seed, rules.clone());
            let found = must(self.pages.load(SHARD, PageKey::needed)).expect("it has a checkpoint");
            let pages =
                found.pages.iter().chain(&found.prefixes).map(|(key, page)| (must(PageKey::from_bytes(key)), page));
            self.land = must(Land::restore(seed, rules, pages, Vec::<(ChunkId, Bytes)>::new()));
            self.land.raise(FeatureLevel::FOURTH);
        }

        fn audit(&mut self, player: Option<PlayerName>) -> usize {
            loop {
                match self.land.journal().latest(JournalFilter { player, limit: 200, ..JournalFilter::default() }) {
                    Ok(entries) => return entries.len(),
                    Err(missing) => missing.into_iter().for_each(|wanted| self.load(wanted)),
                }
            }
        }

        /// Returns the length of the child's journal.
        fn split(&mut self) -> usize {
            self.checkpoint();
            let (first, seed) = (Bucket(32_768), self.land.seed());
            let mut child = self.land.split_off(first);
            let homes = |key: &[u8]| match must(PageKey::from_bytes(key)) {
                PageKey::JournalSegment(_) => None,
                key => Some(key.bucket(seed).map_or((true, false), |bucket| (bucket < first, bucket >= first))),
            };
            let cut = |key: &[u8], page: &[u8]| {
                let Ok(PageKey::JournalSegment(id)) = PageKey::from_bytes(key) else { panic!("{key:?} is not cut") };
                let keyed = |(id, page): (_, Vec<u8>)| (PageKey::JournalSegment(id).to_bytes().into(), page.into());
                must(id.cut(page, first)).map(|half| half.map(keyed))
            };

            let deltas =
                [Self::delta(SHARD, self.slot, &mut self.land), Self::delta(ShardId(2), self.slot, &mut child)];
            must(self.pages.split(&deltas[0], &deltas[1], 1, PageSplit { rule: None, homes: &homes, cut: &cut }));
            child.parts().journal.len()
        }

        fn timed<T>(&mut self, what: &str, work: impl FnOnce(&mut Self) -> T) -> T {
            let cpu = || must(harness::procfs::cpu_seconds(std::process::id()));
            let (began, cpu_before, loads) = (Instant::now(), cpu(), self.loads);
            let result = work(self);
            println!(
                "{what}: {:.2} s, {:.2} s of CPU, {} loads; {} entries, state {} MiB, process {} MiB (peak {})",
                began.elapsed().as_secs_f64(),
                cpu() - cpu_before,
                self.loads - loads,
                self.land.parts().journal.len(),
                self.land.heap_bytes() >> 20,
                memory_mib(std::process::id(), "VmRSS"),
                memory_mib(std::process::id(), "VmHWM"),
            );
            result
        }
    }

    fn set_day(grants: &mut [ActionRequest], day: u64) -> &[ActionRequest] {
        let key = format!("daily/{day}");
        for grant in &mut *grants {
            grant.key.clone_from(&key);
        }
        grants
    }

    #[test]
    #[ignore = "takes a long time"]
    fn ten_million_entries_take_a_bounded_memory() {
        let folder = must(TempDir::new("ten-million"));
        let (path, world) = (folder.path().join("pages.redb"), World::ice_age());
        let identity = Identity { cluster: ClusterId(1), node: N1, incarnation: Incarnation(1) };
        let pages = must(FilePages::create(&path, identity, StoreOptions::default().cache_bytes));
        let mut land = Land::new(world.seed, world.rules);
        land.raise(FeatureLevel::FOURTH);

        let mut grants = Vec::new();
        for player in (0..PLAYERS).map(player) {
            land.apply(Millis(0), &player, &Command::Register);
            let actor = Actor { role: Role::Service, name: "rewards".to_owned(), token: TokenId(u64::MAX) };
            let action = Action::Keyed(KeyedCommand::Grant(player, Acorns(50)));
            grants.push(ActionRequest { action, key: String::new(), actor, reason: "daily reward".to_owned() });
        }
        let mut replica = Replica { land, pages, slot: Slot::ZERO, loads: 0, segment_bytes_written: 0 };
        replica.timed("registered", Replica::checkpoint);
        let without_journal = replica.land.heap_bytes();

        for days in [0..10, 10..30, 30..60, 60..90, 90..93] {
            replica.timed(&format!("days {days:?}"), |replica| {
                for day in days {
                    assert!(set_day(&mut grants, day).chunks(BATCH).all(|batch| replica.apply(batch) == 0));
                    replica.land.tick(24);
                }
            });
        }
        replica.checkpoint();
        let (entries, file_mib) = (replica.land.parts().journal.len(), must(fs::metadata(&path)).len() >> 20);
        let index_bytes = replica.land.heap_bytes() - replica.land.loaded_bytes() - without_journal;
        let per_entry = replica.segment_bytes_written / (93 * grants.len());
        println!("index {} MiB, file {file_mib} MiB, {per_entry} bytes written for each entry", index_bytes >> 20);
        assert!(entries == 90 * grants.len() && entries >= 10 << 20);
        assert!(index_bytes < 14 * entries && replica.land.loaded_bytes() < 2 * MEMORY_BYTES);

        replica.timed("restart", Replica::restart);
        assert_eq!(replica.timed("repeats", |replica| replica.apply(set_day(&mut grants[..BATCH], 3))), BATCH);
        assert_eq!(replica.timed("a page of the audit log", |replica| replica.audit(None)), 200);
        assert_eq!(replica.timed("a player's audit log", |replica| replica.audit(Some(player(7)))), 90);
        let moved = replica.timed("split", Replica::split);
        replica.restart();
        assert_eq!(replica.land.parts().journal.len() + moved, entries);
    }
}
