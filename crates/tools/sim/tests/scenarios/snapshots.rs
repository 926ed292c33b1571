//! Snapshot transfers to a new replica: resuming, changing the sender, unpinning and the rate limit.

use crate::harness::*;
use bytes::Bytes;
use client_proto::{Failure, Reason};
use std::sync::{Arc, Mutex};
use wire::Change;
use wire::peer::{Frame, PeerMessage};

/// A cluster in which a new replica needs a snapshot.
fn with_trimmed_log(snapshot_rate: u64) -> Cluster {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1).with(|plan| {
        plan.settings.checkpoint_bytes = 200;
        plan.settings.trim_eagerly = true;
        plan.settings.snapshot_rate = snapshot_rate;
    }));
    claim_many(&mut cluster, 60);
    cluster.run_for(SECOND);
    cluster
}

/// Adds n4 to a shard whose log is trimmed, and runs until this many parts of its snapshot have been read.
fn a_snapshot_under_way(parts: u64) -> Cluster {
    let mut cluster = with_trimmed_log(1 << 20);
    cluster.interceptor().frames(delay_parts_to_n4);
    cluster.ask_for(N1, SHARD, Change::Add(N4));
    let before = cluster.stats().parts;
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.stats().parts >= before + parts), "it comes in parts");
    cluster
}

#[test]
fn a_snapshot_transfer_resumes_after_a_crash() {
    let mut cluster = a_snapshot_under_way(2);
    cluster.crash(N4);
    let (installed, part_way) = (cluster.stats().installed, cluster.stats().from_staged);
    cluster.start(N4);
    assert_eq!(cluster.stats().from_staged, part_way + 1, "the staged parts are kept");
    cluster.interceptor().clear();
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.stats().installed > installed));
    recover_and_check(&mut cluster);
}

#[test]
fn a_snapshot_transfer_resumes_after_a_long_partition() {
    let mut cluster = a_snapshot_under_way(1);
    cluster.run_for(50 * MS);
    cluster.interceptor().frames(|from, to, _| drop_if(from == N4 || to == N4));
    // Long enough for n4 to give up, but not for the sender to unpin its checkpoint.
    cluster.run_for(20 * SECOND);
    let asked: Arc<Mutex<Vec<Option<Bytes>>>> = Arc::default();
    let seen = Arc::clone(&asked);
    cluster.interceptor().frames(move |_, _, frame| {
        let after = |message: &PeerMessage| match message {
            PeerMessage::Pull { after, .. } => Some(after.clone()),
            _ => None,
        };
        seen.lock().expect("no error").extend(frame.messages.iter().filter_map(after));
        Delivery::Normal
    });
    let installed = cluster.stats().installed;
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.stats().installed > installed));
    let asked = asked.lock().expect("no error").clone();
    assert!(!asked.is_empty() && asked.iter().all(Option::is_some), "{asked:?}");
    recover_and_check(&mut cluster);
}

#[test]
fn a_snapshot_comes_from_another_node_when_its_sender_leaves_the_shard() {
    let mut cluster = a_snapshot_under_way(1);
    cluster.run_for(50 * MS);
    // n1 sends the snapshot and stays reachable, but the transfer's messages are lost until n1 has left the shard.
    cluster.interceptor().frames(|from, to, frame| {
        let is_of_it = |message: &PeerMessage| matches!(message, PeerMessage::Pull { .. } | PeerMessage::Part(_));
        let lost = [from, to] == [N1, N4] || [from, to] == [N4, N1];
        drop_if(lost && frame.messages.iter().any(is_of_it))
    });
    cluster.ask_for(N1, SHARD, Change::Lead(N2));
    assert!(cluster.run_until(SECOND, |cluster| leader(cluster) == Some(N2)));
    cluster.ask_for(N2, SHARD, Change::Remove(N1));
    assert!(cluster.run_until(5 * SECOND, |cluster| cluster.paxos(N1, SHARD).is_none()), "n1 leaves");
    let installed = cluster.stats().installed;
    cluster.interceptor().clear();
    // n1 is asked once more at most, and says that it has nothing.
    assert!(cluster.run_until(4 * SECOND, |cluster| cluster.stats().installed > installed), "n4 waits for n1");
    recover_and_check(&mut cluster);
}

#[test]
fn a_checkpoint_is_unpinned_some_time_after_its_transfer() {
    let mut cluster = a_snapshot_under_way(1);
    cluster.interceptor().clear();
    let installed = cluster.stats().installed;
    assert!(cluster.run_until(20 * SECOND, |cluster| cluster.stats().installed > installed));
    let unpin = cluster.stats().unpinned;
    cluster.run_for(55 * SECOND);
    assert_eq!(cluster.stats().unpinned, unpin, "the receiver may still need the log after it");
    assert!(cluster.run_until(10 * SECOND, |cluster| cluster.stats().unpinned > unpin));
    recover_and_check(&mut cluster);
}

#[test]
fn a_snapshot_transfer_respects_its_rate_limit() {
    let time = |snapshot_rate| {
        let mut cluster = with_trimmed_log(snapshot_rate);
        let bytes: Arc<Mutex<usize>> = Arc::default();
        let seen = Arc::clone(&bytes);
        cluster.interceptor().frames(move |_, _, frame| {
            for message in &frame.messages {
                if let PeerMessage::Part(part) = message {
                    let size: usize = part.pages.iter().map(|(key, page)| key.len() + page.len()).sum();
                    *seen.lock().expect("no error") += if part.last { 0 } else { size };
                }
            }
            Delivery::Normal
        });
        let (installed, begin) = (cluster.stats().installed, cluster.now());
        cluster.ask_for(N1, SHARD, Change::Add(N4));
        assert!(cluster.run_until(60 * SECOND, |cluster| cluster.stats().installed > installed));
        let took = cluster.now().0 - begin.0;
        recover_and_check(&mut cluster);
        let bytes = *bytes.lock().expect("no error");
        (bytes as u64, took)
    };
    let (bytes, slowly) = time(200);
    assert!(bytes > 400, "{bytes} bytes before the last part");
    assert!(slowly >= bytes * 5 * MS, "{bytes} bytes in {slowly:?}");
    let (_, fast) = time(1 << 20);
    assert!(fast < slowly / 4, "{fast:?}, and {slowly:?} when it must be slow");
}

#[test]
fn a_snapshot_in_fragments_arrives_although_every_third_is_lost() {
    let mut cluster = cluster_of(quiet(7, 5, 3, 1).with(|plan| {
        plan.settings.checkpoint_bytes = 200;
        plan.settings.trim_eagerly = true;
        plan.settings.whole_part_bytes = 400;
        plan.releases = sim::releases::Releases::Newest;
    }));
    claim_many(&mut cluster, 60);
    cluster.run_for(SECOND);

    let fragments = Arc::new(Mutex::new(0));
    let counted = fragments.clone();
    cluster.interceptor().frames(move |_, _, frame| {
        let mut count = counted.lock().unwrap();
        let is_fragment = matches!(frame.messages[..], [PeerMessage::Fragment(_)]);
        *count += u32::from(is_fragment);
        drop_if(is_fragment && count.is_multiple_of(3))
    });
    let installed = cluster.stats().installed;
    cluster.ask_for(N1, SHARD, Change::Add(N4));
    assert!(cluster.run_until(120 * SECOND, |cluster| cluster.stats().installed > installed));
    let fragments = *fragments.lock().unwrap();
    assert!(fragments > 6, "{fragments} fragments");
    recover_and_check(&mut cluster);
}

#[test]
fn voter_that_waits_for_the_snapshot_of_a_later_configuration_names_the_leader() {
    let mut cluster = with_trimmed_log(1 << 20);
    cluster.crash(N3);
    replace(&mut cluster, SHARD, N2, N4);
    for nth in 60..80 {
        claim_nth(&mut cluster, 0, nth);
    }
    cluster.run_for(SECOND);
    let has_part = |frame: &Frame| frame.messages.iter().any(|message| matches!(message, PeerMessage::Part(_)));
    cluster.interceptor().frames(move |_, to, frame| drop_if(to == N3 && has_part(frame)));
    cluster.start(N3);
    cluster.run_for(3 * SECOND);
    assert!(replica(&cluster, N3).paxos().lacks_configuration());

    let field = field(&cluster, 0);
    let op = read(&mut cluster, 0, field, Level::Strong, Some(N3));
    let refused = result(&mut cluster, 0, op, 10);
    assert!(matches!(refused, Err(Failure::Unavailable { reason: Reason::NotLeader, .. })), "{refused:?}");
    cluster.interceptor().clear();
    recover_and_check(&mut cluster);
}

/// The replica applied past the snapshot while its last part waited for the disk. Its checkpoint then kept a report that was acknowledged.
#[test]
fn snapshot_does_not_replace_the_checkpoint_of_a_replica_that_has_overtaken_it() {
    assert_eq!(sim::run::run(Plan::of_seed(7_403_485), false).failure, None);
}
