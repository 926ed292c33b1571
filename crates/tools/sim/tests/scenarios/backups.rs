//! Restore points while shards exchange acorns and fields, split and merge, and while the store or the archiver fails. The oracle restores
//! and checks every point.

use crate::harness::*;
use archive::{Catalog, Error, MemoryStore, Replay, Schedule};
use client_proto::Success;
use futures_util::FutureExt;
use placement::ShardId;
use sim::object_store::StoreFaults;
use sim::plan::BackupPlan;
use sim::player::{Operation, TradeAction};
use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;
use storage::MemoryPages;
use wire::{BackupAsk, Query, RequestBody};
use world::{Acorns, Command, CropId, FieldId, Millis, Outcome};

/// A cluster that is followed, with two players who each own a field outside both wallets' shards.
struct Followed {
    cluster: Cluster,
    fields: [FieldId; 2],
}

impl Followed {
    fn new(sabotage: Sabotage, backups: BackupPlan) -> Self {
        let mut cluster =
            managed_cluster_of(Plan { sabotage, ..Plan::quiet(7, 3, 3, 8) }.with(|plan| plan.workload.players = 2));
        let homes = [0, 1].map(|player| wallet_of(&cluster, player));
        let others: Vec<ShardId> = (1..=8).map(ShardId).filter(|shard| !homes.contains(shard)).collect();
        let fields = [0, 1].map(|player| field_of(&cluster, others[player], 0));
        for (player, field) in fields.into_iter().enumerate() {
            must_do(&mut cluster, player, Operation::Command(Command::Register));
            must_claim(&mut cluster, player, field);
        }
        cluster.start_backups(backups);
        await_point(&mut cluster);
        Self { cluster, fields }
    }

    /// The shards of the two wallets and of the two fields.
    fn shards(&self) -> Vec<ShardId> {
        let wallets = [0, 1].map(|player| wallet_of(&self.cluster, player));
        wallets.into_iter().chain(self.fields.map(|field| shard_of(&self.cluster, field))).collect()
    }

    /// Runs `act` in the middle of a round: after all other shards were confirmed, and before `late` is.
    fn during_round(&mut self, late: ShardId, act: impl FnOnce(&mut Self)) {
        let is_waiting = Rc::new(Cell::new(false));
        let flag = is_waiting.clone();
        self.cluster.interceptor().calls(move |_, body| match body {
            RequestBody::Read { shard, query: Query::Fields(_), .. } if *shard == late && !flag.replace(true) => {
                Delivery::Delay(SECOND)
            }
            _ => Delivery::Normal,
        });
        assert!(self.cluster.run_until(3 * SECOND, |_| is_waiting.get()), "no round has begun");
        self.cluster.run_for(50 * MS);
        act(self);
        self.cluster.run_for(3 * SECOND);
    }

    fn command(&mut self, player: usize, command: Command) {
        must_do(&mut self.cluster, player, Operation::Command(command));
    }

    fn harvest_during_round(&mut self, late: ShardId) {
        let field = self.fields[0];
        self.command(0, Command::Plant { field, crop: CropId(0) });
        self.cluster.run_for(SECOND);
        self.during_round(late, |it| it.command(0, Command::Harvest { field }));
    }

    fn buy_during_round(&mut self, late: ShardId) {
        let field = self.fields[0];
        self.command(0, Command::Offer { field, price: Some(Acorns(7)) });
        self.during_round(late, |it| it.command(1, Command::Buy { field, at_most: Acorns(7), version: None }));
    }

    fn trade_during_round(&mut self, late: ShardId) {
        let [a, b] = self.fields.map(Some);
        let offer = Operation::Trade(TradeAction::Offer(name(&self.cluster, 1), (a, 5), (b, 0)));
        let (Success::Command { outcome: Outcome::Trade(trade), .. }
        | Success::Settled { outcome: Outcome::Trade(trade), .. }) = must_do(&mut self.cluster, 0, offer)
        else {
            panic!("no offer");
        };
        self.during_round(late, |it| {
            must_do(&mut it.cluster, 1, Operation::Trade(TradeAction::Accept(trade.offer.id, a, b)));
        });
    }
}

const EXCHANGES: [fn(&mut Followed, ShardId); 3] =
    [Followed::harvest_during_round, Followed::buy_during_round, Followed::trade_during_round];

/// Runs `exchange` once for each of the four shards as the late one. Returns the violations.
fn violations(sabotage: Sabotage, exchange: fn(&mut Followed, ShardId)) -> Vec<String> {
    let violation = |nth: usize| {
        let mut followed = Followed::new(sabotage, BackupPlan::default());
        let (late, before) = (followed.shards()[nth], followed.cluster.stats().restore_points);
        exchange(&mut followed, late);
        let violation = followed.cluster.oracle().violation().map(ToString::to_string);
        assert!(violation.is_some() || followed.cluster.stats().restore_points > before);
        violation
    };
    (0..4).filter_map(violation).collect()
}

/// Restores the last point, as `verify` does.
fn verify(files: &MemoryStore) -> Result<Replay, Error> {
    let verify = async {
        let (catalog, mut world) = (Catalog::read(files).await?, Replay::new(Box::new(MemoryPages::new()), 0));
        archive::restore(files, &catalog.find(files, None).await?, &mut world).await?;
        archive::check_files(files, &catalog).await.map(|_| world)
    };
    verify.now_or_never().expect("files in memory are ready")
}

#[test]
fn a_harvest_a_purchase_or_a_trade_during_a_round_is_restored_whole_in_any_order_of_the_shards() {
    for exchange in EXCHANGES {
        assert_eq!(violations(Sabotage::None, exchange), [""; 0]);
    }
}

#[test]
fn a_point_that_lacks_a_cause_is_detected() {
    for exchange in EXCHANGES {
        let found = violations(Sabotage::ForgottenCauses, exchange);
        assert!(found.iter().any(|violation| violation.starts_with("restore points")), "{found:?}");
    }
}

#[test]
fn points_and_bases_go_on_across_splits_and_merges() {
    let schedule = Schedule {
        round_interval: Duration::from_millis(20),
        base_interval: Duration::from_millis(130),
        ..Schedule::default()
    };
    let Followed { mut cluster, fields } =
        Followed::new(Sabotage::None, BackupPlan { schedule, prunes: true, ..BackupPlan::default() });
    let parent = shard_of(&cluster, fields[0]);
    let child = split(&mut cluster, parent);
    let in_child = field_of(&cluster, child, 1);
    must_claim(&mut cluster, 1, in_child);
    merge(&mut cluster, child);
    await_point(&mut cluster);
    let mut world = verify(cluster.archive()).unwrap();
    assert!(world.ended().has(child));
    assert_eq!(world.field(in_child).unwrap().2.owner, Some(name(&cluster, 1)));
    recover_and_check(&mut cluster);
}

#[test]
fn the_tail_of_a_merged_shard_is_retained_until_it_is_archived() {
    let Followed { mut cluster, fields } = Followed::new(Sabotage::None, BackupPlan::default());
    let parent = shard_of(&cluster, fields[0]);
    let child = split(&mut cluster, parent);
    await_point(&mut cluster);
    cluster.interceptor().calls(|_, body| drop_if(is_log_read(body)));
    let in_child = field_of(&cluster, child, 1);
    must_claim(&mut cluster, 1, in_child);
    merge(&mut cluster, child);
    cluster.run_for(2 * SECOND);
    cluster.interceptor().clear();
    await_point(&mut cluster);
    assert_eq!(verify(cluster.archive()).unwrap().field(in_child).unwrap().2.owner, Some(name(&cluster, 1)));
    let (stats, _) = cluster.into_results();
    assert_eq!((stats.bases, stats.archive_gaps), (1, 0));
}

#[test]
fn while_the_store_is_unreachable_the_nodes_report_the_true_age_of_the_last_point() {
    let Followed { mut cluster, .. } = Followed::new(Sabotage::None, BackupPlan::default());
    cluster.run_for(100 * MS);
    cluster.object_store().faults.set(StoreFaults { delay: MS, failures: 1_000_000 });
    let field = claim_nth(&mut cluster, 0, 5);
    cluster.run_for(20 * SECOND);
    let machine = cluster.machine(N2);
    let reported = machine.host().unwrap().status(machine.now(cluster.now())).backup_age.unwrap();
    let age = cluster.now().since(cluster.backed_up_at().unwrap());
    assert!(age > 20 * SECOND && age.0.abs_diff(reported.0) < 5_000, "{reported:?} is reported, not {age:?}");

    cluster.object_store().faults.take();
    await_point(&mut cluster);
    assert_eq!(verify(cluster.archive()).unwrap().field(field).unwrap().2.owner, Some(name(&cluster, 0)));
}

#[test]
fn a_log_that_was_truncated_too_early_leads_to_a_new_base() {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 300));
    cluster.start_backups(BackupPlan::default());
    await_point(&mut cluster);
    // A node that restarts waits two minutes for the hold.
    cluster.interceptor().calls(|_, _| Delivery::Drop);
    crash_all(&mut cluster, [N1, N2, N3]);
    start_all(&mut cluster, [N1, N2, N3]);
    cluster.run_for(150 * SECOND);
    claim_many(&mut cluster, 30);
    cluster.run_for(2 * SECOND);
    cluster.interceptor().clear();
    await_point(&mut cluster);
    assert_eq!(archive::audit(&mut verify(cluster.archive()).unwrap()).unwrap().fields, 30);
    let (stats, _) = cluster.into_results();
    assert_eq!((stats.bases, stats.archive_gaps), (2, 1));
}

#[test]
fn a_lagging_archiver_needs_no_new_base_after_a_merge_and_a_restart() {
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 300));
    let child = split(&mut cluster, SHARD);
    cluster.start_backups(BackupPlan::default());
    await_point(&mut cluster);

    cluster.interceptor().calls(|_, _| Delivery::Drop);
    claim_many(&mut cluster, 10);
    merge(&mut cluster, child);
    cluster.run_for(SECOND);
    crash_all(&mut cluster, [N1, N2, N3]);
    start_all(&mut cluster, [N1, N2, N3]);
    cluster.run_for(5 * SECOND);
    claim_nth(&mut cluster, 0, 10);
    cluster.interceptor().clear();

    await_point(&mut cluster);
    assert_eq!(archive::audit(&mut verify(cluster.archive()).unwrap()).unwrap().fields, 11);
    let (stats, _) = cluster.into_results();
    assert_eq!((stats.bases, stats.archive_gaps), (1, 0));
}

#[test]
fn a_flipped_bit_or_a_missing_file_is_named() {
    let mut followed = Followed::new(Sabotage::None, BackupPlan::default());
    followed.harvest_during_round(ShardId(1));
    let intact = followed.cluster.archive().files.borrow().clone();
    let last = intact.keys().next_back().unwrap();
    for (path, bytes) in intact.iter().filter(|(path, _)| *path != "ARCHIVE") {
        let flips = (0..bytes.len()).step_by(bytes.len() / 7).map(|at| {
            let mut flipped = bytes.to_vec();
            flipped[at] ^= 1 << (at % 8);
            Some(flipped)
        });
        // Without its last record, an archive is a valid earlier one.
        for content in flips.chain((path != last).then_some(None)) {
            let damaged = MemoryStore { files: intact.clone().into() };
            match content {
                Some(flipped) => damaged.files.borrow_mut().insert(path.clone(), flipped.into()),
                None => damaged.files.borrow_mut().remove(path),
            };
            let error = verify(&damaged).unwrap_err();
            assert!(matches!(&error, Error::Damaged { path: named, .. } if named == path), "{path}: {error}");
        }
    }
}

#[test]
fn pruning_keeps_earlier_generations_while_the_last_one_lacks_a_pack() {
    let schedule = Schedule { base_interval: Duration::from_secs(2), ..Schedule::default() };
    let mut followed = Followed::new(Sabotage::None, BackupPlan { schedule, ..BackupPlan::default() });
    followed.harvest_during_round(ShardId(1));
    let files = followed.cluster.archive().clone();
    let newest = files.files.borrow().keys().rfind(|path| path.starts_with("pages/")).unwrap().clone();
    let pack = files.files.borrow_mut().remove(&newest).unwrap();
    let prune = || archive::prune(&files, Millis(u64::MAX), Duration::ZERO).now_or_never().unwrap();
    assert!(matches!(prune(), Err(Error::Damaged { path, .. }) if path == newest));

    files.files.borrow_mut().insert(newest, pack);
    assert!(prune().unwrap().generations > 0);
    verify(&files).unwrap();
}

#[test]
fn no_base_is_begun_while_a_shard_has_no_replica() {
    let mut cluster = managed_cluster_of(Plan::quiet(7, 3, 1, 4));
    cluster.crash(N3);
    cluster.interceptor().calls(|_, body| {
        assert!(!is_part(body) && !matches!(body, RequestBody::Backup(ask) if **ask == BackupAsk::Checkpoint));
        Delivery::Normal
    });
    cluster.start_backups(BackupPlan::default());
    cluster.run_for(10 * SECOND);
    cluster.interceptor().clear();
    cluster.start(N3);
    await_point(&mut cluster);
}

#[test]
fn files_that_expire_under_an_archiver_lead_to_a_new_base_within_a_minute() {
    for expired in ["pages/", "records/000000/000/002"] {
        let Followed { mut cluster, .. } = Followed::new(Sabotage::None, BackupPlan::default());
        await_point(&mut cluster);
        cluster.expire_archive_files(expired);
        cluster.run_for(60 * SECOND);

        let files = cluster.archive();
        archive::prune(files, Millis(u64::MAX), Duration::ZERO).now_or_never().unwrap().unwrap();
        assert_eq!(archive::audit(&mut verify(files).unwrap()).unwrap().fields, 2, "{expired}");
    }
}

#[test]
fn a_long_interval_stores_few_records_and_keeps_its_hold() {
    let schedule = Schedule { round_interval: Duration::from_secs(150), ..Schedule::default() };
    let mut cluster = managed_cluster_of(quiet(7, 3, 3, 1).with(|plan| plan.settings.checkpoint_bytes = 300));
    cluster.start_backups(BackupPlan { schedule, ..BackupPlan::default() });
    await_point(&mut cluster);
    cluster.run_for(130 * SECOND);
    claim_many(&mut cluster, 30);
    await_point(&mut cluster);

    let (stats, _) = cluster.into_results();
    assert_eq!((stats.bases, stats.restore_points), (1, 2));
}
