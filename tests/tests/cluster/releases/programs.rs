//! Programs that were written for the SDKs of an earlier release run unchanged against today's cluster.
//!
//! The Rust programs are examples of this package (see its `Cargo.toml`), so a change that breaks them already fails the build.

use super::{RELEASES, kept};
use cluster_tests::program::{built, released, run_to_end};
use cluster_tests::{Cluster, SMALL};
use paxos::NodeId;
use std::fs;
use std::process::Command;

#[test]
#[ignore = "needs Node.js"]
fn the_typescript_sdk_of_each_release_enters_claims_and_sees_it() {
    for level in RELEASES {
        let cluster = start(level);
        let sdk = released(level, "sdk");
        fs::copy(kept(level, "../play.js"), sdk.join("play.js")).expect("room");
        let gateway = format!("http://{}", cluster.http(NodeId(1)));
        let printed =
            run_to_end("node", Command::new("node").current_dir(&sdk).args(["play.js", &gateway, "30981", "8190"]));
        assert_eq!(printed.trim(), r#"["claimed","planted","manny"]"#, "release {level}");
        cluster.end();
    }
}

#[test]
fn the_rust_programs_of_each_release_run_unchanged() {
    // Release 1 has no Rust programs.
    for level in RELEASES.into_iter().skip(1) {
        let cluster = start(level);
        for (name, last_line) in [
            ("first_farm", "acorns are on their way to the wallet"),
            ("exhaustive", "every answer was rebuilt from its parts"),
        ] {
            let program = format!("examples/release_{level}_{name}");
            let printed = run_to_end(&program, Command::new(built(&program)).arg(cluster.profile_file()));
            assert!(printed.trim_end().ends_with(last_line), "{program}: {printed}");
        }
        cluster.end();
    }
}

/// Starts today's cluster with the world of a release, in which the fastest crop ripens in a second.
fn start(level: u32) -> Cluster {
    const RIPENING: &str = r#"ripens_after = "20s""#;
    let mut cluster = Cluster::prepare("release-programs", SMALL);
    let world = fs::read_to_string(kept(level, "world.toml")).expect("a kept file");
    assert!(world.contains(RIPENING), "{world}");
    let path = cluster.folder().join("fast.toml");
    fs::write(&path, world.replace(RIPENING, r#"ripens_after = "1s""#)).expect("room");
    cluster.up_with(&["--world", &path.to_string_lossy()]);
    cluster
}
