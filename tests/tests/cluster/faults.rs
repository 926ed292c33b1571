//! `bench failover --fault` runs, and cleans up after itself. Its times are no test.

use cluster_tests::{Cluster, LONG, Program, SMALL, Signal, cli, must, program, until};
use std::fs;
use std::process::Command;

/// The benchmark, with its data in the folder of `place`.
fn bench(place: &Cluster, words: &str) -> Command {
    let mut command = Command::new(program::built("icefarm-load"));
    command.args(["bench", "failover", "--data"]).arg(place.data()).args(words.split(' '));
    command
}

#[test]
#[ignore = "needs root and iproute2"]
fn a_crash_a_cut_and_disk_faults_lose_and_double_no_command() {
    let place = Cluster::prepare("faults", SMALL);
    let answer =
        cli::run(&mut bench(&place, "--json --shards 4 --seconds 2 --fault crash,cut-gateway,hung-leader,full-leader"));
    let report = answer.expect(0).json();

    let faults = report["faults"].as_array().expect("a list");
    assert_eq!(faults.len(), 4, "{report}");
    for fault in faults {
        assert!(fault["acknowledged"].as_u64() > Some(0) && fault["lost"] == 0 && fault["doubled"] == 0, "{fault}");
        for gateway in (0..4).map(|nth| &fault["gateways"][nth]) {
            assert!(gateway["during"]["sent"] == 40 && gateway["readyz"]["polls"].as_u64() > Some(0), "{gateway}");
        }
    }

    // The gateway of the crashed node fails every command, and is left out of the overall figures.
    let crash = &faults[0];
    assert!(crash["gateways"][0]["during"]["failed"] == 40 && crash["overall"]["during"]["sent"] == 120, "{crash}");
    assert!(crash["warnings"].to_string().contains("n1"), "{crash}");
}

#[test]
#[ignore = "needs root and iproute2"]
fn ctrl_c_during_a_hung_disk_leaves_no_node_mount_or_network() {
    let place = Cluster::prepare("faults-interrupted", SMALL);
    let mut bench = Program::start("icefarm-load", &mut bench(&place, "--shards 4 --fault hung-leader"));
    let home = place.data().join("hung-leader/n1");

    until("the disk is frozen", 3 * LONG, || match bench.stderr() {
        said if said.contains("the fault has begun") => Ok(()),
        said => Err(said),
    });
    let pid = until("n1 is blocked on its disk", LONG, || {
        let pid: u32 = must(must(fs::read_to_string(home.join("pid"))).trim().parse());
        let threads = must(fs::read_dir(format!("/proc/{pid}/task"))).flatten();
        let mut states = threads.filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
        states.any(|stat| stat.contains(") D ")).then_some(pid).ok_or_else(|| "no thread waits".to_owned())
    });
    let namespace = program::run_to_end("ip", Command::new("ip").args(["netns", "identify", &pid.to_string()]));

    bench.signal(Signal::INT);
    assert_eq!(bench.wait_ended(LONG).code(), Some(130), "{}", bench.stderr());
    assert!(!harness::procfs::is_running(pid));
    assert!(!must(fs::read_to_string("/proc/mounts")).contains(&*home.to_string_lossy()));
    assert!(!std::path::Path::new("/run/netns").join(namespace.trim()).exists(), "{namespace}");
}
