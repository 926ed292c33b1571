//! The replicas of a shard change while it is in use: they are added, promoted, moved and removed, and leaders hand over. One node also
//! loses its disk.

use client::Error;
use cluster_tests::workload::{History, PER_CHUNK, Plan, Workload, land};
use cluster_tests::{Cli, Cluster, LONG, Operator, Size, until};
use paxos::NodeId;
use placement::ShardId;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use wire::Change;
use world::{CharacterId, Command, FieldId, Rejection};

const SHARDS: u32 = 8;

fn voters(operator: &Operator) -> Vec<(ShardId, BTreeSet<NodeId>)> {
    operator.shards().shards.iter().map(|shard| (shard.shard, shard.voters.iter().copied().collect())).collect()
}

fn done(cli: &Cli, words: &str) {
    let _ = cli.words(words).expect(0);
}

fn refused(cli: &Cli, words: &str, status: i32, mentions: &[&str]) {
    let _ = cli.words(words).expect(status).mentions(mentions);
}

/// Fields that the workload did not claim.
fn spare(operator: &Operator, history: &History) -> Vec<FieldId> {
    let taken: BTreeSet<FieldId> = history.claims.iter().map(|claim| claim.field).collect();
    let mut land = land(operator.client().terrain(), taken.len() + 100, PER_CHUNK);
    land.retain(|field| !taken.contains(field));
    land
}

/// Claims these fields as the player `latecomer`; returns the first error.
fn claim(operator: &Operator, fields: &[FieldId]) -> Result<(), Error> {
    operator.run(async {
        let farmer = operator.client().player("latecomer")?;
        farmer.submit(Command::Register).await?;
        for field in fields {
            farmer.submit(Command::Claim { field: *field, character: CharacterId(0) }).await?;
        }
        Ok(())
    })
}

fn claim_all(operator: &Operator, fields: &[FieldId]) {
    // A shard may be without a leader for a moment.
    for field in fields {
        until("claims are served", LONG, || match claim(operator, &[*field]) {
            Ok(()) => Ok(()),
            // An earlier attempt was applied.
            Err(Error::Rejected(Rejection::AlreadyOwned { owner, .. }, _)) if owner.as_str() == "latecomer" => Ok(()),
            Err(error) => Err(error.to_string()),
        });
    }
}

/// Makes a change, and repeats it if necessary: a shard whose leader is just moving may refuse the first attempt.
fn change(operator: &Operator, shard: ShardId, change: Change) {
    until(&format!("{change:?} of shard {}", shard.0), LONG, || {
        operator.run(operator.client().change(shard, change)).map_err(|error| error.to_string())
    });
}

/// All shards, including their leaders, move from n1 and n2 to the other three nodes under load. Then n1 and n2 are empty and can die
/// without any effect, and after a restart of all nodes everything is still in its place.
#[test]
fn shards_move_from_two_nodes_to_two_others_under_load() {
    let plan = Plan { clients: 32, distinct: 8_000, contested: 1_000, timeout: Duration::from_secs(50) };
    let mut cluster = Cluster::prepare_exclusive("members-move", Size { nodes: 5, shards: SHARDS });
    cluster.up_with(&["--voters", "3"]);
    // A move pins only its own shard, and balancing would fill n1 and n2 with the others.
    cluster.cli().retry("admin balancing pause");
    let operator = cluster.operator();
    let wanted: BTreeSet<NodeId> = [3, 4, 5].map(NodeId).into();
    let workload = Workload::start(cluster.profile(), plan).throttled();
    workload.wait_percent(10, LONG);
    let cli = cluster.cli();
    let (begin, mut moves) = (Instant::now(), 0);
    for (shard, has) in voters(&operator) {
        for (old, new) in has.difference(&wanted).zip(wanted.difference(&has)) {
            done(&cli, &format!("admin replica replace {} {old} {new}", shard.0));
            moves += 1;
        }
    }
    assert!(moves >= SHARDS, "five nodes share the shards, so most have a replica on n1 or n2: {moves} moves");
    println!("{moves} replicas moved in {:?}, with {} claims answered", begin.elapsed(), workload.answered());
    workload.stop_claiming();
    let history = workload.finish();
    assert!(voters(&operator).iter().all(|(_, has)| *has == wanted), "{:?}", voters(&operator));
    until("n1 and n2 are empty", LONG, || {
        let shards = operator.shards().shards;
        let left = shards.iter().find(|shard| shard.replicas.keys().any(|node| !wanted.contains(node)));
        left.map_or(Ok(()), |shard| Err(format!("shard {}: {:?}", shard.shard.0, shard.replicas.keys())))
    });
    operator.wait_caught_up(LONG);
    history.assert_equal_at(&operator, wanted.iter().copied());
    cluster.down();

    cluster.up();
    let operator = cluster.operator();
    assert!(voters(&operator).iter().all(|(_, has)| *has == wanted), "after a restart: {:?}", voters(&operator));
    cluster.kill_together(&[NodeId(1), NodeId(2)]);
    let owners = operator.owners_at(NodeId(4), history.claims.iter().map(|claim| claim.field));
    assert_eq!(owners.len(), history.ownership().len());
    let begin = Instant::now();
    claim_all(&operator, &spare(&operator, &history)[..100]);
    println!("100 claims without n1 and n2 in {:?}", begin.elapsed());
    assert!(begin.elapsed() < LONG / 4, "n1 and n2 are missed");
}

/// Mistakes of the operator are refused with a reason, and the shard recovers from every step.
#[test]
fn a_replica_is_added_promoted_made_leader_and_removed() {
    let mut cluster = Cluster::prepare("members-round", Size { nodes: 4, shards: SHARDS });
    cluster.up_with(&["--voters", "3"]);
    let operator = cluster.operator();
    let cli = cluster.cli();
    let (shard, has) = voters(&operator).swap_remove(0);
    let number = shard.0;
    let outsider = cluster.nodes().find(|node| !has.contains(node)).expect("four nodes, three voters");
    let insider = *has.first().expect("three voters");

    refused(&cli, &format!("admin replica promote {number} {outsider}"), 2, &["not a standby", "add it first"]);
    refused(&cli, &format!("admin transfer-leader {number} {outsider}"), 2, &["does not vote"]);
    refused(&cli, &format!("admin replica add {number} n9"), 2, &["n9"]);
    done(&cli, &format!("admin replica add {number} {outsider}"));
    let standbys = |operator: &Operator| {
        let shards = operator.shards().shards;
        shards.into_iter().find(|status| status.shard == shard).map(|status| status.standbys).unwrap_or_default()
    };
    assert_eq!(standbys(&operator), [outsider]);
    done(&cli, &format!("admin replica promote {number} {outsider}"));
    assert_eq!(voters(&operator)[0].1.len(), 4);
    done(&cli, &format!("admin transfer-leader {number} {outsider}"));
    let leads = |node: NodeId| {
        until(&format!("{node} leads"), LONG, || {
            let shards = operator.shards().shards;
            let leader = shards.into_iter().find(|status| status.shard == shard).and_then(|status| status.leader);
            if leader == Some(node) { Ok(()) } else { Err(format!("{leader:?} does")) }
        });
    };
    leads(outsider);
    // Remove the leader from its own shard: another replica takes over.
    done(&cli, &format!("admin replica remove {number} {outsider}"));
    until("another leads", LONG, || {
        let status = operator.shards().shards.into_iter().find(|status| status.shard == shard).expect("it exists");
        match status.leader {
            Some(leader) if has.contains(&leader) && !status.replicas.contains_key(&outsider) => Ok(()),
            other => Err(format!("{other:?}, replicas at {:?}", status.replicas.keys())),
        }
    });
    assert_eq!(voters(&operator)[0].1, has);
    done(&cli, &format!("admin transfer-leader {number} {insider}"));
    leads(insider);
    // Repeating the command has no further effect.
    done(&cli, &format!("admin replica remove {number} {outsider}"));
    cluster.down();
}

/// The disk of n3 is replaced by an empty one. The node has lost the promises that it made, so it must not vote, even though it answers:
/// with n2 dead too, nothing is acknowledged. After it was removed and added again, it is a voter like any other.
#[test]
fn a_node_with_an_empty_disk_does_not_vote_until_it_is_added_again() {
    let (n1, n2, n3) = (NodeId(1), NodeId(2), NodeId(3));
    let mut cluster = Cluster::start("members-wiped", Size { nodes: 3, shards: SHARDS });
    let plan = Plan { clients: 8, distinct: 400, contested: 0, timeout: Duration::from_secs(50) };
    let history = Workload::start(cluster.profile(), plan).finish();
    cluster.kill(n3);
    cluster.wipe(n3);
    cluster.restart(n3);
    cluster.wait_unready(n3, "another disk");
    cluster.kill(n2);
    let operator = cluster.operator();
    let refused = claim(&operator, &spare(&operator, &history)[..1]);
    assert!(matches!(refused, Err(Error::Unavailable { .. })), "nobody can vouch for it: {refused:?}");

    cluster.restart(n2);
    cluster.wait_ready(&[n1, n2], LONG);
    let operator = cluster.operator();
    for (shard, _) in voters(&operator) {
        change(&operator, shard, Change::Remove(n3));
        change(&operator, shard, Change::Add(n3));
        change(&operator, shard, Change::Promote(n3));
    }
    operator.wait_caught_up(LONG);
    cluster.wait_ready(&[n3], LONG);
    history.assert_equal_at(&operator, [n3].into_iter());
    cluster.kill(n2);
    // n1 and n3 form a majority again.
    claim_all(&operator, &spare(&operator, &history)[1..41]);
}

/// The files of n3 are from before n4 joined, and its disk is empty: it hears of n4 from the others.
#[test]
fn an_early_node_with_an_empty_disk_is_repaired_although_another_has_joined_since() {
    let n3 = NodeId(3);
    let mut cluster = Cluster::start("members-early", Size { nodes: 3, shards: 8 });
    let n4 = cluster.add_node();
    cluster.wait_ready(&[n4], LONG);
    let cli = cluster.cli();
    let _ = cli.words("admin rebalance").expect(0);
    cluster.kill(n3);
    cluster.wipe(n3);
    cluster.restart(n3);
    let _ = cli.words("--timeout 60s admin repair n3").expect(0);
    cluster.wait_ready(&[n3], LONG);
}
