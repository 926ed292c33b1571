//! Leader leases and bounded reads under transfers, restarts, stalls and partitions.

use crate::harness::*;
use client_proto::Failure;
use paxos::{Ballot, Message};
use sim::clock::Time;
use sim::fault::Fault;
use sim::network::index;
use sim::plan::Tuning;
use sim::releases::Releases;
use sim::run::run;
use std::cell::Cell;
use std::rc::Rc;
use wire::peer::{Frame, PeerMessage};
use world::FieldId;

/// Races a strong read at n1 against a claim near n3. The oracle checks that the read is not stale.
fn n1_reads_while_n3_claims(cluster: &mut Cluster, contested: FieldId) {
    let _ = read(cluster, 0, contested, Level::Strong, Some(N1));
    let _ = claim(cluster, 2, contested);
    cluster.run_for(75 * MS);
    assert_no_violation(cluster);
}

#[test]
fn strong_reads_are_never_stale_during_repeated_leadership_transfers() {
    let (mut transfers, mut reads) = (0, 0);
    for seed in 0..10 {
        let mut plan = Plan::quiet(seed, 3, 3, 1).with(|plan| {
            plan.workload.players = 6;
            plan.workload.hot_fields = 1;
            plan.workload.act_every = 20 * MS;
        });
        let end = Time(15 * SECOND);
        for nth in 0..40 {
            let to = [N1, N2, N3][usize::try_from((nth + seed) % 3).expect("small")];
            plan.script.push((Time(SECOND + nth * 311 * MS), Fault::Transfer(0, to)));
        }
        plan.script.push((end, Fault::RepairAll));
        let report = run(plan.with(|plan| plan.workload.act_until = end), false);
        assert_eq!(report.failure, None, "seed {seed}");
        transfers += report.stats.transfers;
        reads += report.stats.reads;
    }
    assert!(transfers > 100 && reads > 2_000, "{transfers} transfers, {reads} reads: too few to prove anything");
}

#[test]
fn the_late_prepare_of_an_abandoned_transfer_breaks_no_lease() {
    const LATE: Micros = Micros::from_ms(8_000);
    for reaches_leader in [false, true] {
        let mut cluster = cluster(3);
        let (old, contested) = (ballot(&cluster, N1), field(&cluster, 0));
        // n3 takes over, and its Prepare releases every voter from n1's first ballot. But that Prepare takes eight seconds, and all other
        // Paxos messages of n3 are lost.
        let sent = Rc::new(Cell::new(Ballot::ZERO));
        let seen = Rc::clone(&sent);
        cluster.interceptor().frames(move |from, to, frame| {
            let prepare = paxos_of(frame).find_map(|message| match message {
                Message::Prepare { ballot, released: Some(released), .. } if *released == old => Some(*ballot),
                _ => None,
            });
            match prepare.filter(|_| from == N3 && (to == N2 || reaches_leader)) {
                Some(ballot) if seen.get() == Ballot::ZERO || seen.get() == ballot => {
                    seen.set(ballot);
                    Delivery::Delay(LATE)
                }
                _ if from == N3 && has_paxos(frame) => Delivery::Drop,
                _ => Delivery::Normal,
            }
        });
        let begin = cluster.now();
        assert!(cluster.transfer(SHARD, N3));
        // No node learns of a successor, so n2 re-elects n1 and grants it a lease.
        assert!(cluster.run_until(6 * SECOND, |cluster| leader(cluster) == Some(N1) && ballot(cluster, N1) > old));
        must_claim(&mut cluster, 0, contested);
        let (anew, late) = (ballot(&cluster, N1), sent.get());
        assert!(late > anew, "{late} would not be heard at all beside {anew}");
        assert!(cluster.now().since(begin) < LATE, "it may have come already");
        // While the Prepare is in transit and a client near n3 contends for the field, n1 serves reads under its lease.
        while cluster.now().since(begin) < LATE + SECOND {
            n1_reads_while_n3_claims(&mut cluster, contested);
        }
        if !reaches_leader {
            assert_eq!((leader(&cluster), ballot(&cluster, N1), ballot(&cluster, N2)), (Some(N1), anew, anew));
        }
        recover_and_check(&mut cluster);
    }
}

/// A voter that learns of a leader's restart only after voting for it must keep that lease grant.
#[test]
fn a_voter_keeps_its_lease_grant_when_it_learns_late_of_the_leaders_restart() {
    // Later releases vote for a node only after they have seen its boot.
    let mut cluster = cluster_of(Plan { releases: Releases::First, ..quiet(7, 3, 3, 1) });
    let (old, contested) = (ballot(&cluster, N1), field(&cluster, 0));
    let probes =
        |frame: &Frame| frame.messages.iter().any(|m| matches!(m, PeerMessage::Probe(_) | PeerMessage::ProbeReply(_)));
    // Between n1 and n3 no Paxos messages arrive, so n3 does not vote; between n1 and n2 no probes do, so n2 votes
    // unaware of the restart.
    let between = |a: NodeId, b: NodeId, (from, to)| (from, to) == (a, b) || (from, to) == (b, a);
    cluster.interceptor().frames(move |from, to, frame| {
        let lost = between(N1, N2, (from, to)) && probes(frame);
        let lost = lost || between(N1, N3, (from, to)) && has_paxos(frame);
        drop_if(lost)
    });
    restart(&mut cluster, N1);
    assert!(cluster.run_until(5 * SECOND, |cluster| leader(cluster) == Some(N1) && ballot(cluster, N1) > old));
    must_claim(&mut cluster, 0, contested);
    let anew = ballot(&cluster, N1);
    assert_eq!(ballot(&cluster, N2), anew);
    // n2 learns of the restart, but n1 gets no heartbeat replies from n2, and no Paxos messages pass to or from n1. The other two elect a
    // new leader.
    cluster.interceptor().frames(move |from, to, frame| {
        let paxos = (from == N1 || to == N1) && has_paxos(frame);
        let heard = frame.messages.iter().any(|message| matches!(message, PeerMessage::ProbeReply(_)));
        drop_if(paxos || to == N1 && from == N2 && heard)
    });
    let another = |cluster: &Cluster| matches!(leader(cluster), Some(N2 | N3)) && ballot(cluster, N2) > anew;
    assert!(cluster.run_until(10 * SECOND, another), "n2 and n3 have a leader of their own");
    // Now n1 receives n2's lease grants again, but they are not for n1's ballot.
    cluster.interceptor().frames(move |from, to, frame| {
        let paxos = (from == N1 || to == N1) && has_paxos(frame);
        drop_if(paxos)
    });
    for _ in 0..20 {
        n1_reads_while_n3_claims(&mut cluster, contested);
    }
    recover_and_check(&mut cluster);
}

#[test]
fn a_restarted_voter_honours_forgotten_lease_grants_despite_a_clock_step() {
    for seed in 0..20 {
        let mut cluster = cluster_of(quiet(seed, 3, 3, 1));
        let contested = field(&cluster, 0);
        // The lease of n1 rests on n2's grant alone. n3 reaches n2, wants to lead, and has granted nothing.
        cluster.partition(&Partition::Chain(vec![N1, N2, N3]));
        cluster.run_for(3 * SECOND);
        cluster.crash(N2);
        cluster.machine_mut(N2).set_wall_clock(-3_600_000);
        cluster.start(N2);
        for _ in 0..20 {
            n1_reads_while_n3_claims(&mut cluster, contested);
        }
        recover_and_check(&mut cluster);
    }
}

#[test]
fn an_isolated_node_refuses_bounded_reads_and_reports_growing_staleness() {
    // n1 led, and has never heard of another leader.
    for (player, apart) in [(0, N1), (2, N3)] {
        let mut cluster = cluster(3);
        let old = claim_nth(&mut cluster, 0, 0);
        cluster.run_for(SECOND);
        cluster.partition(&Partition::Sides(vec![apart]));
        cluster.run_for(4 * SECOND);
        let bounded = read(&mut cluster, player, old, Level::Bounded(500), Some(apart));
        let refused = result(&mut cluster, player, bounded, 20);
        assert!(matches!(refused, Err(Failure::Unavailable { .. })), "{refused:?}");
        let bound = |cluster: &mut Cluster| {
            let op = read(cluster, player, old, Level::Eventual, Some(apart));
            match result(cluster, player, op, 5) {
                Ok(client_proto::Success::Field { receipt, .. }) => receipt.bound_ms.expect("it had a proof once"),
                other => panic!("no answer: {other:?}"),
            }
        };
        let first = bound(&mut cluster);
        cluster.run_for(SECOND);
        let second = bound(&mut cluster);
        assert!((2_000..30_000).contains(&first) && second >= first + 1_000, "{apart}: {first} {second}");
        recover_and_check(&mut cluster);
    }
}

#[test]
fn a_leader_with_a_stalled_disk_steps_down_and_claims_continue() {
    let mut cluster = cluster(3);
    cluster.stall(N1, 6 * SECOND);
    claim_nth(&mut cluster, 0, 0);
    let gave_way = cluster.run_until(4 * SECOND, |cluster| matches!(leader(cluster), Some(N2 | N3)));
    assert!(gave_way, "it still leads");
    claim_nth(&mut cluster, 1, 1);
    recover_and_check(&mut cluster);
}

#[test]
fn a_follower_with_a_stalled_disk_delays_no_claim() {
    let mut cluster = cluster(3);
    cluster.stall(N3, 6 * SECOND);
    let before = ballot(&cluster, N1);
    for nth in 0..20 {
        let field = field(&cluster, nth);
        let op = claim(&mut cluster, 0, field);
        assert!(cluster.run_until(50 * MS, |cluster| cluster.result(0, op).is_some()), "claim {nth} waits");
    }
    assert_eq!((leader(&cluster), ballot(&cluster, N1)), (Some(N1), before));
    recover_and_check(&mut cluster);
}

#[test]
fn a_lease_lasts_no_longer_than_the_voters_grants() {
    let mut cluster = cluster(3);
    let contested = field(&cluster, 0);
    // An operator is shortening the time-outs node by node, and has not reached n1 yet.
    for (node, time) in [(N1, 3 * SECOND), (N2, SECOND / 2), (N3, SECOND / 2)] {
        cluster.machine_mut(node).tune(Tuning { election_timeout: time, lease_grant: time, leases: true });
        restart(&mut cluster, node);
        cluster.run_for(5 * SECOND);
    }
    assert!(cluster.transfer(SHARD, N1) || leader(&cluster) == Some(N1));
    cluster.run_for(SECOND);
    assert_eq!(leader(&cluster), Some(N1));
    cluster.partition(&Partition::Sides(vec![N1]));
    for _ in 0..40 {
        n1_reads_while_n3_claims(&mut cluster, contested);
    }
    assert!(leader(&cluster).is_some_and(|leader| leader != N1), "n2 and n3 have gone on");
    recover_and_check(&mut cluster);
}

#[test]
fn without_leases_a_bounded_read_is_proven_by_a_quorum() {
    let mut cluster = cluster(3);
    let claimed = field(&cluster, 0);
    for node in [N1, N2, N3] {
        cluster.machine_mut(node).tune(Tuning { election_timeout: SECOND, lease_grant: SECOND, leases: false });
        restart(&mut cluster, node);
        cluster.run_for(3 * SECOND);
    }
    must_claim(&mut cluster, 0, claimed);
    for player in 0..3 {
        let op = read(&mut cluster, player, claimed, Level::Bounded(100), None);
        assert_eq!(owner(result(&mut cluster, player, op, 2)), Some(name(&cluster, 0)));
    }
    // Without a quorum to ask, nothing is proven.
    let leader = leader(&cluster).expect("there is a leader");
    cluster.partition(&Partition::Sides(vec![leader]));
    let op = read(&mut cluster, index(leader), claimed, Level::Bounded(100), Some(leader));
    let Err(Failure::Unavailable { .. }) = result(&mut cluster, index(leader), op, 10) else {
        panic!("it was answered")
    };
    recover_and_check(&mut cluster);
}

#[test]
fn a_voter_with_a_new_disk_counts_for_leases_again_and_retransmissions_stop() {
    let mut cluster = cluster_of(quiet(7, 5, 5, 1));
    // The old disk has a higher boot count than the new one will reach.
    for _ in 0..3 {
        restart(&mut cluster, N3);
        cluster.run_for(2 * SECOND);
    }
    assert!(cluster.wipe(N3));
    cluster.run_for(SECOND);
    cluster.start(N3);
    let votes = |cluster: &Cluster| {
        let configuration = configuration(cluster, SHARD);
        configuration.quorum.voters().len() == 5
            && cluster.machines().iter().all(|machine| machine.is_intact_member(&configuration))
    };
    assert!(cluster.run_until(20 * SECOND, votes), "{:?}", cluster.oracle().configuration(SHARD));
    cluster.run_for(2 * SECOND);
    let retrying_shard = |cluster: &Cluster| {
        cluster.machines().iter().find_map(|machine| machine.host().and_then(host::Host::retrying_shard))
    };
    assert_eq!(retrying_shard(&cluster), None, "a node still retransmits lease messages");
    recover_and_check(&mut cluster);
}

#[test]
fn an_isolated_leader_gets_no_lease_from_a_voters_new_disk() {
    // n1 leads, and is slow to notice that it reaches no other node.
    let mut plan = quiet(7, 3, 3, 1);
    plan.settings.tunings[index(N1)].election_timeout = 20 * SECOND;
    let mut cluster = cluster_of(plan);
    let contested = field(&cluster, 0);
    if leader(&cluster) != Some(N1) {
        assert!(cluster.transfer(SHARD, N1));
    }
    assert!(cluster.run_until(5 * SECOND, |cluster| leader(cluster) == Some(N1)));
    cluster.partition(&Partition::Sides(vec![N1]));
    assert!(cluster.run_until(5 * SECOND, |cluster| leader(cluster) != Some(N1)), "n2 and n3 go on");
    must_claim(&mut cluster, 2, contested);
    // To n1 the wiped n2 looks like the old one: its boot count and epochs start at the same numbers.
    assert!(cluster.wipe(N2));
    cluster.start(N2);
    cluster.heal();
    cluster.partition(&Partition::Chain(vec![N1, N2, N3]));
    for _ in 0..20 {
        n1_reads_while_n3_claims(&mut cluster, contested);
    }
    recover_and_check(&mut cluster);
}
