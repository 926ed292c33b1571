//! What survives on disk, and what is refused: torn tails, flipped bits, mixed-up directories.

use client::ReadOptions;
use cluster_tests::workload::{Plan, Workload, land};
use cluster_tests::{Cluster, LONG, N1, N2, Operator, Size, THREE, copy, log_damage, until};
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};
use world::{CharacterId, Command, Outcome};

const PLAN: Plan = Plan { clients: 8, distinct: 600, contested: 100, timeout: Duration::from_secs(30) };

#[test]
fn three_nodes_all_killed_one_with_a_torn_log_tail_start_and_have_everything() {
    let mut cluster = Cluster::start("torn", Size::default());
    let history = run_workload(&cluster);

    let damages: [(&str, Tear); 2] = [
        ("garbage behind the last frame", log_damage::Segment::append_garbage),
        ("half of the last frame never written", log_damage::Segment::append_torn_frame),
    ];
    for (what, damage) in damages {
        cluster.kill_together(&THREE);
        let segment = log_damage::newest_segment(&cluster.home(N2));
        damage(&segment);
        println!("{what}: {} frames, torn around byte {}", segment.frames.len(), segment.end);
        cluster.run_nodes(&THREE);
        let operator = cluster.operator();

        // A new leader may not know yet that the last slots were chosen. A strong read of all shards waits until it does.
        until("every shard serves", LONG, || {
            operator
                .run(operator.client().estate("stormer-0", ReadOptions::strong()))
                .map_err(|error| error.to_string())
        });
        operator.wait_caught_up(LONG);
        for node in THREE {
            history.assert_included_at(&operator, node);
        }
    }
    cluster.down();
}

#[test]
fn a_bit_flipped_in_the_middle_of_the_log_stops_that_node_and_no_other() {
    let mut cluster = Cluster::start("flipped", Size::default());
    let ownership = run_workload(&cluster).ownership();
    cluster.kill(N2);
    let segment = log_damage::newest_segment(&cluster.home(N2));
    let at = segment.flip_a_bit_in_the_middle();
    let damaged = fs::read(&segment.path).expect("the segment is there");
    for attempt in 1..=2 {
        let printed = cluster.refused_start(N2);
        let file = segment.path.file_name().expect("a file").to_string_lossy().into_owned();
        assert!(
            printed.contains(&file) && printed.contains(&format!("byte {at}")),
            "try {attempt} names no place: {printed}"
        );
    }
    assert!(fs::read(&segment.path).expect("the segment is there") == damaged, "a refusal changes nothing on disk");
    let operator = cluster.operator();
    for (field, owner) in ownership.iter().step_by(20) {
        let seen = operator.run(operator.client().field(field, ReadOptions::strong()));
        assert_eq!(seen.unwrap_or_else(|error| panic!("{error}")).field.owner, Some(owner));
    }
    cluster.down();
}

#[test]
fn data_directories_that_were_mixed_up_are_refused() {
    let mut cluster = Cluster::start("mixed", Size { nodes: 3, shards: 4 });
    run_workload(&cluster);
    let cases: [(&str, Damage); 6] = [
        ("belongs to n1, not to n2", |own, other| replace(other, own)),
        ("n1", |own, other| replace(&other.join("log"), &own.join("log"))),
        ("VERSION", |own, _| fs::remove_file(own.join("VERSION")).expect("it is there")),
        ("format 9", |own, _| edit(&own.join("VERSION"), |text| text.replacen("icefarm data 3", "icefarm data 9", 1))),
        ("VERSION", |own, _| edit(&own.join("VERSION"), |text| text.replacen("boots ", "boots 1", 1))),
        (".seg", |own, _| {
            fs::remove_dir_all(own.join("log")).and_then(|()| fs::create_dir(own.join("log"))).expect("ours");
        }),
    ];
    let running = cluster.refused_start(N2);
    let port_or_data = running.contains("in use") && running.contains("stop");
    assert!(port_or_data, "a node that runs already: {running}");
    cluster.down();
    let own = cluster.home(N2).join("data");
    let spare = cluster.folder().join("spare");
    replace(&own, &spare);
    for (expected, damage) in cases {
        damage(&own, &cluster.home(N1).join("data"));
        let printed = cluster.refused_start(N2);
        assert!(printed.contains(expected), "'{expected}' is not in: {printed}");

        replace(&spare, &own);
    }
    // With the damage repaired, the node starts again.
    cluster.up();
    cluster.down();
}

/// Damages a log segment.
type Tear = fn(&log_damage::Segment);

/// Damages a data directory, given that of another node.
type Damage = fn(&Path, &Path);

fn run_workload(cluster: &Cluster) -> cluster_tests::workload::History {
    Workload::start(cluster.profile(), PLAN).finish()
}

async fn claim_all(operator: &Operator, fields: &[world::FieldId]) {
    let player = operator.client().player("baron").expect("a name").name();
    let (submitter, mut completions) = operator.client().pipeline(4_096);
    let submit = async {
        for (tag, field) in (0..).zip(fields) {
            let command = Command::Claim { field: *field, character: CharacterId(0) };
            submitter.submit(player, command, tag).await.expect("the client is open");
        }
    };
    let collect = async {
        for _ in fields {
            match completions.recv().await.result {
                Ok(client::Success::Command { outcome: Outcome::Done { .. }, .. }) => {}
                other => panic!("{other:?}"),
            }
        }
    };
    tokio::join!(submit, collect);
}

fn edit(path: &Path, change: impl Fn(&str) -> String) {
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let changed = change(&text);
    assert_ne!(changed, text, "nothing to change in {}", path.display());
    fs::write(path, changed).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}

/// Replaces the directory `to` with a copy of `from`.
fn replace(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    copy(from, to);
}

fn size(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).expect("a folder");
    entries.map(|entry| entry.and_then(|entry| entry.metadata()).map_or(0, |metadata| metadata.len())).sum()
}

mod extended {
    use super::*;

    #[test]
    #[ignore = "takes a long time"]
    fn a_hundred_thousand_fields_are_served_soon_after_kill_nine() {
        const FIELDS: usize = 100_000;
        let mut cluster = Cluster::prepare_exclusive("many", Size::default()).started();
        let operator = cluster.operator();
        let fields = land(operator.client().terrain(), FIELDS, 32);
        let begin = Instant::now();
        operator.run(claim_all(&operator, &fields));
        println!("{FIELDS} fields claimed in {:?}", begin.elapsed());
        drop(operator);
        cluster.kill_together(&THREE);
        let log: u64 = THREE.iter().map(|node| size(&cluster.home(*node).join("data/log"))).sum();
        cluster.down();
        let took = cluster.up();
        println!("serving {took:?} after the start, from {} MiB of log segments over three nodes", log >> 20);
        assert!(took < Duration::from_secs(15), "a restart with {FIELDS} fields took {took:?}");
        let operator = cluster.operator();
        operator.wait_caught_up(LONG);
        let held: u64 = operator.shards().shards.iter().map(|shard| shard.fields).sum();
        assert_eq!(held, FIELDS as u64);
        cluster.down();
    }
}
