//! No long-running process waits for the reader of its output.

use cluster_tests::{Api, Cluster, LONG, N1, Program, Signal, Size, StandaloneGateway, must, until, until_contains};
use rustix::fs::{CWD, Mode, OFlags};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::path::PathBuf;
use std::process::Command;

const ONE_NODE: Size = Size { nodes: 1, shards: 1 };
const DROPPED: &str = "icefarm_log_lines_dropped_total";

/// A named pipe that is full until the test reads it.
struct FullPipe {
    path: PathBuf,
    file: File,
    read: Vec<u8>,
}

impl FullPipe {
    fn new(cluster: &Cluster) -> Self {
        let path = cluster.folder().join("pipe");
        must(rustix::fs::mkfifoat(CWD, &path, Mode::RWXU));
        let flags = OFlags::RDWR | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let mut file = File::from(must(rustix::fs::open(&path, flags, Mode::empty())));
        while file.write(b"\n").is_ok() {}
        Self { path, file, read: Vec::new() }
    }

    /// Starts the program with its stdout and its stderr in the pipe.
    fn spawn(&self, cluster: &Cluster, words: &str) -> Program {
        let program = cluster.cli().command();
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"exec "$@" >"$0" 2>&1"#]).arg(&self.path).arg(program.get_program()).args(words.split(' '));
        shell.current_dir(cluster.folder());
        for (name, value) in program.get_envs() {
            match value {
                Some(value) => shell.env(name, value),
                None => shell.env_remove(name),
            };
        }
        Program::start(words, &mut shell)
    }

    /// All that has been written so far.
    fn read(&mut self) -> String {
        // It ends with an error when the pipe is empty.
        let _ = self.file.read_to_end(&mut self.read);
        String::from_utf8_lossy(&self.read).into_owned()
    }
}

fn stop(mut process: Program) {
    process.signal(Signal::TERM);
    assert!(process.wait_ended(LONG).success());
}

#[test]
fn processes_whose_output_nobody_reads_serve_and_stop() {
    let mut cluster = Cluster::prepare("stalled-logs", ONE_NODE);
    cluster.found();
    let pipe = FullPipe::new(&cluster);
    let data = cluster.data().display().to_string();

    let up = pipe.spawn(&cluster, &format!("up --bots 1 --data {data}"));
    cluster.wait_ready(&[N1], LONG);
    // `up` starts its bots after it has printed its table.
    cluster.wait_metric(N1, r#"icefarm_commands_total{outcome="done"}"#, |commands| commands > 0);

    let http = cluster.spare_address().to_string();
    cluster.cli().json(&format!("cluster add-gateway {data} --http {http}"), 0);
    let process = pipe.spawn(&cluster, &format!("gateway --config {data}/g1/gateway.toml"));
    let gateway = StandaloneGateway { process, http };
    let history = pipe.spawn(&cluster, "history --data history");
    let archiver = pipe.spawn(&cluster, "admin backup create archive --follow --json");

    gateway.await_readiness(200);
    for service in ["history", "archiver"] {
        cluster.wait_metric(N1, &format!(r#"icefarm_service_working{{service="{service}"}}"#), |works| works == 1);
    }
    for process in [archiver, history, gateway.process, up] {
        stop(process);
    }
}

#[test]
fn a_node_serves_while_its_log_is_not_read_and_later_tells_how_many_lines_it_has_dropped() {
    let mut cluster = Cluster::prepare("dropped-lines", ONE_NODE);
    cluster.found();
    let mut pipe = FullPipe::new(&cluster);
    let home = cluster.home(N1);
    let mut node = pipe.spawn(&cluster, &format!("node --log-format json --config {}/node.toml", home.display()));
    cluster.wait_ready(&[N1], LONG);
    assert_eq!(cluster.metric(N1, DROPPED), 0);

    // The error of each reload quotes the key.
    must(fs::write(home.join("live.toml"), format!("{} = 1", "k".repeat(50_000))));
    until("the queue overflows", LONG, || {
        node.signal(Signal::HUP);
        if cluster.metric(N1, DROPPED) > 0 { Ok(()) } else { Err("no line is dropped".to_owned()) }
    });
    Api::enter(&cluster, N1, "scrat").command((30_980, 8_190), "claim", &json!({})).expect(200);
    let counted = cluster.metric(N1, DROPPED);

    until_contains("log lines were dropped", || pipe.read());
    node.signal(Signal::TERM);
    let log = until_contains(r#""message":"stopped""#, || pipe.read());
    assert!(node.wait_ended(LONG).success());

    let lines = log.trim().lines().map(|line| must(serde_json::from_str::<Value>(line)));
    let told: u64 = lines.filter_map(|line| line["lines"].as_u64()).sum();
    assert!(told >= counted, "{told} of {counted}");
}

#[test]
fn a_fatal_error_ends_a_process_whose_log_is_not_read() {
    let cluster = Cluster::prepare("stalled-error", ONE_NODE);
    let pipe = FullPipe::new(&cluster);
    assert_eq!(pipe.spawn(&cluster, "node --config missing.toml").wait_ended(LONG).code(), Some(2));
}
