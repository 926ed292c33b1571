//! `icefarm admin verify DIR`: checks the data of stopped nodes for corruption.

use crate::args::Globals;
use crate::output::{Failure, stdout, text};
use api_json::Refusal;
use node::NodeError;
use placement::Membership;
use serde_json::{Value, json};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, thread};
use storage::{DataError, InspectedShard, Inspection, Progress};

const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Reads all data under `path`: of one node, or of each node of a local cluster. Nothing is changed.
pub fn run(globals: &Globals, path: &Path) -> Result<(), Failure> {
    let (mut rows, mut damaged, mut in_use, begin) = (Vec::new(), Vec::new(), 0, Instant::now());
    for data in data_dirs(path)? {
        let mut printer = ProgressPrinter::new(&data);
        match inspect(&data, begin, &mut printer) {
            Ok(found) => {
                printer.clear();
                if !globals.json {
                    stdout::text(&render(&data, &found))?;
                }
                rows.push(to_json(&data, &found));
            }
            Err(error) => {
                printer.clear();
                rows.push(error_json(&data, &error));
                in_use += usize::from(matches!(*error, NodeError::Data(DataError::InUse { .. })));
                damaged.push(error.to_string());
            }
        }
    }
    if !damaged.is_empty() {
        let message = damaged.join("\n");
        let hint = if in_use == rows.len() {
            "nothing was checked; a running node checks what it reads by itself"
        } else if in_use == damaged.len() {
            "the data of the other nodes is sound; a running node checks what it reads by itself"
        } else {
            "a node whose disk is damaged gets everything back from the others: docs/runbook.md, \"A damaged disk\""
        };
        return Err(Failure::machine(message.clone())
            .hint(hint)
            .with_refusal(Refusal::Damaged { message, nodes: rows }));
    }
    if globals.json {
        return stdout::json(&json!({ "outcome": "ok", "nodes": rows }));
    }
    stdout::text(&format!("all data is sound ({} checked)\n", text::count(rows.len() as u64, "node")))
}

/// Inspects `data`. If it is locked, waits for a while from `begin`, because its node may be shutting down.
fn inspect(data: &Path, begin: Instant, printer: &mut ProgressPrinter<'_>) -> Result<Inspection, Box<NodeError>> {
    let mut printed = false;
    loop {
        match node::inspect(data, |progress| printer.print(progress)) {
            Err(error @ NodeError::Data(DataError::InUse { .. })) if begin.elapsed() < storage::LOCK_TIMEOUT => {
                if !std::mem::replace(&mut printed, true) {
                    eprintln!("{error}; waiting up to {} s for it to finish", storage::LOCK_TIMEOUT.as_secs());
                }
                thread::sleep(LOCK_POLL_INTERVAL);
            }
            looked => return looked.map_err(Box::new),
        }
    }
}

/// The data directories of the nodes whose homes are in `path`, or of the one whose home it is; or `path` itself.
pub(crate) fn data_dirs(path: &Path) -> Result<Vec<PathBuf>, Failure> {
    let is_data = |path: &Path| ["VERSION", "log", "pages.redb"].iter().any(|name| path.join(name).exists());
    let homes = fs::read_dir(path).map_err(|error| Failure::io("read", path, &error))?;
    let mut homes: Vec<PathBuf> = homes.flatten().map(|entry| entry.path()).collect();
    homes.push(path.to_owned());
    let mut found: Vec<PathBuf> =
        homes.into_iter().map(|home| home.join("data")).filter(|data| is_data(data)).collect();
    // Sort n2 before n10.
    found.sort_by_key(|data| (data.as_os_str().len(), data.clone()));
    // Checked last, because a node's home may contain `log`, and then looks like a data directory.
    if found.is_empty() && is_data(path) {
        found.push(path.to_owned());
    }
    if found.is_empty() {
        return Err(Failure::usage(format!("there is no node's data in {}", path.display()))
            .hint("name a node's data directory, its home, or the --data of `icefarm up`"));
    }
    Ok(found)
}

struct ProgressPrinter<'a> {
    data: &'a Path,
    on_terminal: bool,
    printed: Instant,
    shown: bool,
}

impl<'a> ProgressPrinter<'a> {
    fn new(data: &'a Path) -> Self {
        Self { data, on_terminal: std::io::stderr().is_terminal(), printed: Instant::now(), shown: false }
    }

    fn print(&mut self, progress: Progress) {
        if self.printed.elapsed() < PROGRESS_INTERVAL {
            return;
        }
        self.printed = Instant::now();
        let (done, of, what) = match progress {
            Progress::Log(done, of) => (done, of, "segment"),
            Progress::Pages(done, of) => (done, of, "page"),
        };
        let line = format!("{}: {} of {}", self.data.display(), text::thousands(done), text::count(of, what));
        if self.on_terminal {
            eprint!("\r{line}\x1b[K");
            self.shown = true;
        } else {
            eprintln!("{line}");
        }
    }

    fn clear(&self) {
        if self.shown {
            eprint!("\r\x1b[K");
        }
    }
}

fn render(data: &Path, found: &Inspection) -> String {
    let log = &found.log;
    let torn = if log.torn { ", a torn tail that the next start cuts" } else { "" };
    let mut text = format!(
        "{}: {}, started {}\n  log: {} with {} in {}{torn}\n  checkpoints: {}\n\n",
        data.display(),
        found.identity,
        text::count(found.boots, "time"),
        text::count(log.segments, "segment"),
        text::count(log.records, "record"),
        text::count(log.frames, "frame"),
        text::count(found.pages, "page"),
    );
    let heading = ["shard", "promised", "checkpointed", "chosen", "log from", "log to", "pages"];
    let mut rows = vec![heading.map(str::to_owned).to_vec()];
    for (shard, found) in &found.shards {
        rows.push(match (&found.recovered, found.membership) {
            (_, Some(Membership::Left(_))) | (None, _) => vec![shard.to_string(), "left".into()],
            (Some(recovered), _) => vec![
                shard.to_string(),
                recovered.promised.to_string(),
                recovered.applied.to_string(),
                recovered.chosen.to_string(),
                recovered.first.to_string(),
                last(found).to_string(),
                text::thousands(found.pages),
            ],
        });
    }
    text.push_str(&text::table(&rows));
    text.push('\n');
    text
}

/// The last slot that the node holds.
fn last(found: &InspectedShard) -> u64 {
    let recovered = found.recovered.as_ref();
    let logged = recovered.and_then(|recovered| recovered.entries.last_key_value()).map(|(slot, _)| slot.0);
    logged.or_else(|| recovered.map(|recovered| recovered.applied.0)).unwrap_or(0)
}

fn to_json(data: &Path, found: &Inspection) -> Value {
    let shard = |(shard, found): (&placement::ShardId, &InspectedShard)| match (&found.recovered, found.membership) {
        (_, Some(Membership::Left(_))) | (None, _) => json!({ "shard": shard.0, "left": true }),
        (Some(recovered), _) => json!({
            "shard": shard.0,
            "promised": recovered.promised.to_string(),
            "checkpointed": recovered.applied.0,
            "chosen": recovered.chosen.0,
            "log_from": recovered.first.0,
            "log_to": last(found),
            "pages": found.pages,
            "page_bytes": found.page_bytes,
        }),
    };
    let log = &found.log;
    json!({
        "data": data.display().to_string(),
        "sound": true,
        "node": found.identity.node.to_string(),
        "cluster": found.identity.cluster.to_string(),
        "incarnation": found.identity.incarnation.to_string(),
        "boots": found.boots,
        "log": { "segments": log.segments, "frames": log.frames, "records": log.records, "torn": log.torn },
        "pages": found.pages,
        "shards": found.shards.iter().map(shard).collect::<Vec<_>>(),
    })
}

fn error_json(data: &Path, error: &NodeError) -> Value {
    let place = match error {
        NodeError::Data(error) => error.place(),
        _ => None,
    };
    json!({
        "data": data.display().to_string(),
        "sound": false,
        "file": place.map(|(file, _)| file.display().to_string()),
        "offset": place.and_then(|(_, offset)| offset),
        "in_use": matches!(error, NodeError::Data(DataError::InUse { .. })),
        "message": error.to_string(),
    })
}
