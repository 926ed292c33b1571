//! The history service, and the events that it serves.

use crate::{Cli, Cluster, Program};
use serde_json::Value;

/// What `icefarm events` prints with these options.
pub fn events(cli: &Cli, options: &str) -> Vec<Value> {
    let printed = cli.words(&format!("events --timeout 60s {options}")).expect(0).stdout;
    printed.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// The type of each event.
pub fn types(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["type"].as_str().expect("a type")).collect()
}

/// Starts `icefarm history` with these options, and waits until it follows the cluster.
pub fn service(cluster: &Cluster, options: &str) -> Program {
    let program = cluster.cli().spawn(&format!("history --data history {options}"));
    program.wait_stderr("following the cluster");
    program
}
