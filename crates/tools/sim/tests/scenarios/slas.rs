//! Reads under an SLA. The oracle checks the rank of each against its receipt.

use crate::harness::*;
use client_proto::{Read, SlaResult, Success};
use sim::oracle::Oracle;
use sim::player::Operation;

const SLA: &str = "strong@20ms=1,bounded:500@50ms=0.7,eventual@2s=0.2";

/// A read by the client near n3.
fn read_under_sla(cluster: &mut Cluster) -> (Success, SlaResult) {
    let op = begin(cluster, 2, Operation::SlaRead(Read::Field(field(cluster, 0)), SLA));
    let success = result(cluster, 2, op, 5).expect("some rank is met");
    (success, *cluster.players()[2].details(op).and_then(|details| details.sla.clone()).expect("it had an SLA"))
}

#[test]
fn a_reader_that_is_cut_off_falls_back_to_the_last_rank() {
    let mut cluster = managed_cluster(7, 3, 1);
    assert_eq!(read_under_sla(&mut cluster).1.rank, Some(1));
    cluster.partition(&Partition::Sides(vec![N3]));
    cluster.run_for(3 * SECOND);
    assert_eq!(read_under_sla(&mut cluster).1.rank, Some(3));
    recover_and_check(&mut cluster);
}

#[test]
fn a_rank_that_the_receipt_or_the_time_does_not_meet_is_detected() {
    let mut cluster = managed_cluster(7, 3, 1);
    let (success, first_rank) = read_under_sla(&mut cluster);
    let is_accepted = |level, took| {
        let mut oracle = Oracle::new(cluster.map().clone(), Vec::new(), false);
        let invocation = oracle.begin(cluster.now(), 2, Vec::new());
        let receipts = [wire::Receipt { level, ..success.receipts()[0] }];
        oracle.on_sla_read(cluster.now().plus(took), &invocation, Some(&first_rank), &receipts);
        oracle.violation().is_none()
    };
    assert!(is_accepted(Level::Strong, 20 * MS));
    assert!(!is_accepted(Level::Strong, 21 * MS));
    assert!(!is_accepted(Level::Eventual, MS), "a fresh eventual answer is not promoted");
}
