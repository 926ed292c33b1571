//! `cargo xtask test slowest`: runs the tests, and lists those that take longest.

use crate::{Failure, executables::TestExecutable, workspace::capture};
use serde_json::Value;
use std::{num::NonZero, thread};

const LISTED: usize = 30;
/// How the line begins in which a cluster test reports the seconds that it has waited for its turn (`tests/src/admission.rs`).
const QUEUED: &str = "seconds in the queue for a cluster: ";

pub fn list(executables: &[TestExecutable], arguments: &[String]) -> Result<(), Failure> {
    // A test that computes would seem slower if it had to share its core.
    let cores = thread::available_parallelism().map_or(1, NonZero::get).to_string();
    let mut times = Vec::new();
    for executable in executables {
        let mut command = executable.announce((!executable.starts_clusters()).then_some(&cores));
        // libtest's report is unstable. The variable unlocks it in an executable that stable Rust has built, and no compiler sees it.
        command.env("RUSTC_BOOTSTRAP", "1").args([
            "-Zunstable-options",
            "--format=json",
            "--report-time",
            "--show-output",
        ]);
        let report = capture(command.args(arguments))?;
        times.extend(report.lines().filter_map(parse).map(|(seconds, name)| (seconds, name, executable)));
    }

    times.sort_by(|a, b| b.0.total_cmp(&a.0));
    for (seconds, name, executable) in times.iter().take(LISTED) {
        println!("{seconds:>6.1} s  {name} ({executable})");
    }
    Ok(())
}

/// The seconds and the name of the test whose end this event reports.
fn parse(event: &str) -> Option<(f64, String)> {
    let event: Value = serde_json::from_str(event).ok()?;
    let output = event["stdout"].as_str().unwrap_or_default();
    let queued: f64 = output.lines().filter_map(|line| line.strip_prefix(QUEUED)?.parse::<f64>().ok()).sum();
    Some((event["exec_time"].as_f64()? - queued, event["name"].as_str()?.to_owned()))
}

#[test]
fn a_test_s_time_excludes_the_queue_and_other_events_have_none() {
    let test = format!(r#"{{"name": "a", "exec_time": 5.0, "stdout": "{QUEUED}1.5\nmore"}}"#);
    assert_eq!(parse(&test), Some((3.5, "a".to_owned())));
    assert_eq!(
        [r#"{"name": "a", "event": "started"}"#, r#"{"type": "suite", "exec_time": 5.0}"#].map(parse),
        [None, None]
    );
}
