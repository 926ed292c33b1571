//! The estate index. One land holds both of its ends, unless a test splits it.

use super::*;

fn indexing_land() -> Land {
    let mut land = land();
    land.raise(FeatureLevel::FOURTH);
    land
}

fn reports(land: &Land) -> Vec<EstateReport> {
    land.parts()
        .estate_reports
        .chunks_after(None)
        .flat_map(|chunk| land.estates().estate_reports(chunk, |_| true))
        .collect()
}

fn deliver(land: &mut Land) {
    for report in reports(land) {
        land.estates_mut().index_estate(&report);
        land.estates_mut().acknowledge_estate(&report);
    }
}

fn indexed(land: &Land) -> Vec<u16> {
    land.estates().indexed_estate(&name("sid")).map(|(_, fields)| fields).collect()
}

#[test]
fn a_farm_is_one_report_and_a_late_report_or_acknowledgement_changes_nothing() {
    let (mut land, fields) = (indexing_land(), claimable(2));
    for field in &fields {
        claim(&mut land, "sid", *field);
    }
    let [early @ EstateReport { fields: 2, .. }] = reports(&land)[..] else { panic!("{:?}", reports(&land)) };

    for field in fields {
        done(land.apply(Millis(0), &name("sid"), &Command::Abandon { field }));
    }
    land.estates_mut().acknowledge_estate(&early);
    assert!(land.estates().owes_estate_reports());

    deliver(&mut land);
    land.estates_mut().index_estate(&early);
    assert_eq!((indexed(&land), land.estates().owes_estate_reports()), (vec![], false));
}

#[test]
fn land_from_before_the_upgrade_is_backfilled_alike_with_and_without_a_restart() {
    let (mut land, fields) = (land(), claimable(3));
    let chunk = fields[0].chunk();
    land.raise(FeatureLevel::THIRD);
    for (player, nth) in [("sid", 1), ("diego", 2), ("manny", 0)] {
        claim(&mut land, player, fields[nth]);
    }
    assert!(!land.estates().owes_estate_reports() && land.player_state(&name("sid"), Millis(0)).estate.is_none());

    land.raise(FeatureLevel::FOURTH);
    let pages = land.take_changes().into_iter().filter_map(|(key, page)| Some((key, page?)));
    let mut restarted = Land::restore(land.env.seed, land.env.rules.clone(), pages, [(chunk, [0; 0]); 0]).unwrap();
    assert_eq!(restarted.estates().chunks_to_backfill().collect::<Vec<_>>(), [chunk]);

    land.estates_mut().backfill(chunk);
    restarted.estates_mut().backfill(chunk);
    assert_eq!(reports(&land), reports(&restarted));
    deliver(&mut land);
    assert_eq!((indexed(&land), land.estates().pending_estate_reports()), (vec![1], 0));
}

#[test]
fn a_recovery_corrects_the_index_whichever_end_has_lost_its_history() {
    let (mut low, field) = (indexing_land(), claimable(1)[0]);
    let (of_chunk, of_player) =
        (Bucket::of_chunk(low.env.seed, field.chunk()), Bucket::of_player(low.env.seed, &name("sid")));
    let (source, home, middle) =
        (usize::from(of_chunk > of_player), usize::from(of_chunk < of_player), of_chunk.max(of_player));
    low.take_changes();
    let high = low.split_off(middle);
    let before = [low, high];

    for (lost, expected) in [(source, vec![]), (home, vec![1])] {
        let mut lands = before.clone();
        let deliver = |lands: &mut [Land; 2]| {
            for report in reports(&lands[source]) {
                lands[home].estates_mut().index_estate(&report);
                lands[source].estates_mut().acknowledge_estate(&report);
            }
        };
        claim(&mut lands[source], "sid", field);
        deliver(&mut lands);

        lands[lost] = before[lost].clone();
        let part = |(nth, land)| WorldPart { land, first: [Bucket(0), middle][nth], is_recovered: nth == lost };
        reconcile(&mut lands.iter_mut().enumerate().map(part).collect::<Vec<_>>());
        deliver(&mut lands);
        assert_eq!(indexed(&lands[home]), expected);
    }
}

type Store = BTreeMap<PageKey, Vec<u8>>;

/// Checkpoints `land`, asserts that a restart finds the same index, and goes on with the restarted land. Returns the pages written.
fn restart(land: &mut Land, store: &mut Store) -> usize {
    let changes = land.take_changes();
    let written = changes.iter().filter(|(key, _)| *key != PageKey::Head).count();
    for (key, page) in changes {
        store.remove(&key);
        store.extend(page.map(|page| (key, page)));
    }

    let mut restarted = reopen(land, store).unwrap();
    restarted.raise(land.env.level);
    assert!(restarted.parts.estate_index.entries().eq(land.parts.estate_index.entries()));
    assert_eq!(reports(&restarted), reports(land));
    *land = restarted;
    written
}

fn reopen(land: &Land, store: &Store) -> Result<Land, PageError> {
    Land::restore(land.env.seed, land.env.rules.clone(), store.clone(), std::iter::empty::<(ChunkId, Vec<u8>)>())
}

fn index(land: &mut Land, players: std::ops::Range<u32>, cx: u32) {
    for player in players.map(|nth| name(&format!("p{nth}"))) {
        land.estates_mut().index_estate(&EstateReport {
            chunk: ChunkId::new(cx, 0).unwrap(),
            player,
            fields: 1,
            version: 1,
        });
    }
}

#[test]
fn small_estates_share_pages_through_an_upgrade_growth_deletion_a_split_and_a_merge() {
    let mut land = indexing_land();
    let mut store = Store::new();
    index(&mut land, 0..10, 0);
    assert_eq!(restart(&mut land, &mut store), 10);

    land.raise(FeatureLevel::FIFTH);
    index(&mut land, 9..651, 1);
    assert_eq!(restart(&mut land, &mut store), 1 + 11);

    (2..20).for_each(|cx| index(&mut land, 20..21, cx));
    assert_eq!(restart(&mut land, &mut store), 3, "the large estate, its former group, and the emptied last group");
    land.parts.estate_index.remove(name("p100"));
    restart(&mut land, &mut store);
    assert!(!store.values().any(|page| page.windows(4).any(|bytes| bytes == b"p100")));

    let whole: Vec<_> = land.parts.estate_index.entries().collect();
    let middle = Bucket(1 << 15);
    let mut child = land.split_off(middle);
    let mut moved: Store = store.extract_if(.., |key, _| key.bucket(land.env.seed) >= Some(middle)).collect();
    restart(&mut land, &mut store);
    restart(&mut child, &mut moved);

    land.absorb(child);
    store.extend(moved.into_iter().filter(|(key, _)| key.bucket(land.env.seed).is_some()));
    restart(&mut land, &mut store);
    assert!(land.parts.estate_index.entries().eq(whole));

    store.remove(&PageKey::EstateGroup(3));
    assert!(matches!(reopen(&land, &store), Err(PageError::Refused { key: PageKey::EstateGroup(4), .. })));
}

#[test]
fn a_report_has_a_page_only_if_it_is_pending_at_a_checkpoint() {
    let mut land = indexing_land();
    let mut store = Store::new();
    let fields = claimable(3);
    claim(&mut land, "sid", fields[0]);
    deliver(&mut land);
    assert!(!land.clone().take_changes().iter().any(|(key, _)| matches!(key, PageKey::EstateReports(_))));

    claim(&mut land, "sid", fields[1]);
    claim(&mut land, "diego", fields[2]);
    restart(&mut land, &mut store);
    for (report, left) in reports(&land).iter().zip([1, 0]) {
        land.estates_mut().acknowledge_estates(&[report.id()]);
        assert_eq!(restart(&mut land, &mut store), 1);
        assert_eq!(land.estates().pending_estate_reports(), left);
    }
}

#[test]
fn a_tombstone_lasts_a_week() {
    let (mut land, mut store) = (indexing_land(), Store::new());
    land.raise(FeatureLevel::FIFTH);
    index(&mut land, 0..2, 0);
    land.estates_mut().index_estate(&EstateReport {
        chunk: ChunkId::new(0, 0).unwrap(),
        player: name("p0"),
        fields: 0,
        version: 2,
    });

    for entries in [2, 2, 2, 2, 2, 2, 2, 1] {
        assert!(land.needs_ticks());
        (0..24).for_each(|_| land.tick(1));
        restart(&mut land, &mut store);
        assert_eq!(land.parts.estate_index.entries().count(), entries);
    }
    assert!(!land.needs_ticks());
}
