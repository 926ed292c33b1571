//! The estate index. One land holds both of its ends, unless a test splits it.

use super::*;

fn indexing_land() -> Land {
    let mut land = land();
    land.raise(FeatureLevel::FOURTH);
    land
}

fn reports(land: &Land) -> Vec<EstateReport> {
    land.estate_reports(None).collect()
}

fn deliver(land: &mut Land) {
    for report in reports(land) {
        land.index_estate(&report);
        land.acknowledge_estate(&report);
    }
}

fn indexed(land: &Land) -> Vec<u16> {
    land.indexed_estate(&name("sid")).map(|(_, fields)| fields).collect()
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
    land.acknowledge_estate(&early);
    assert!(land.owes_estate_reports());

    deliver(&mut land);
    land.index_estate(&early);
    assert_eq!((indexed(&land), land.owes_estate_reports()), (vec![], false));
}

#[test]
fn land_from_before_the_upgrade_is_backfilled_alike_with_and_without_a_restart() {
    let (mut land, fields) = (land(), claimable(3));
    let chunk = fields[0].chunk();
    land.raise(FeatureLevel::THIRD);
    for (player, nth) in [("sid", 1), ("diego", 2), ("manny", 0)] {
        claim(&mut land, player, fields[nth]);
    }
    assert!(!land.owes_estate_reports() && land.player_state(&name("sid"), Millis(0)).estate.is_none());

    land.raise(FeatureLevel::FOURTH);
    let pages = land.take_changes().into_iter().filter_map(|(key, page)| Some((key, page?)));
    let mut restarted = Land::restore(land.seed, land.rules.clone(), pages, [(chunk, [0; 0]); 0]).unwrap();
    assert_eq!(restarted.chunks_to_backfill().collect::<Vec<_>>(), [chunk]);

    land.backfill(chunk);
    restarted.backfill(chunk);
    assert_eq!(reports(&land), reports(&restarted));
    deliver(&mut land);
    assert_eq!((indexed(&land), land.pending_estate_reports()), (vec![1], 0));
}

#[test]
fn a_recovery_corrects_the_index_whichever_end_has_lost_its_history() {
    let (mut low, field) = (indexing_land(), claimable(1)[0]);
    let (of_chunk, of_player) = (Bucket::of_chunk(low.seed, field.chunk()), Bucket::of_player(low.seed, &name("sid")));
    let (source, home, middle) =
        (usize::from(of_chunk > of_player), usize::from(of_chunk < of_player), of_chunk.max(of_player));
    low.take_changes();
    let high = low.split_off(middle);
    let before = [low, high];

    for (lost, expected) in [(source, vec![]), (home, vec![1])] {
        let mut lands = before.clone();
        let deliver = |lands: &mut [Land; 2]| {
            for report in reports(&lands[source]) {
                lands[home].index_estate(&report);
                lands[source].acknowledge_estate(&report);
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
