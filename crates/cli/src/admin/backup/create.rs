//! `icefarm admin backup create`: adds one restore point to an archive, or follows the cluster until it is stopped.

use super::present::{self, point_json};
use super::scratch::random;
use crate::args::Globals;
use crate::output::text::moment;
use crate::output::{Failure, log, stdout, text};
use crate::runtime::StopSignals;
use crate::session::with_session;
use archive::{Archiver, Progress, Schedule};
use archive_io::{ClusterNodes, Heartbeat, Keys, Target};
use serde_json::json;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::time::Duration;
use tracing::Level;
use wire::vitals::{Service, VitalsAsk};

/// An idle world gets a record this often, so that `backup list` shows that the archiver runs.
const IDLE_INTERVAL: Duration = Duration::from_mins(1);

/// Follows the cluster if there is an `interval`.
pub fn run(globals: &Globals, target: &Target, keys: Keys, interval: Option<Duration>) -> Result<(), Failure> {
    let key_names = keys.names().clone();
    with_session(globals, false, async |session| {
        let (follow, heartbeat) = (interval.is_some(), Heartbeat::default());
        let (store, nodes) = (
            target.create(keys, follow, present::note_retry)?,
            ClusterNodes::connect(&session.client).await.of_service(&heartbeat),
        );
        heartbeat.exchange(&session.client, VitalsAsk::Read).await;

        let log = ProgressLog { globals, interval, key_names, heartbeat: &heartbeat, state: RefCell::default() };
        let (report, failed) =
            (|progress: Progress<'_>| log.print(&progress), |error| present::failure(target, &error));
        let mut schedule = Schedule { patience: globals.timeout, idle_interval: IDLE_INTERVAL, ..Schedule::default() };
        schedule.round_interval = interval.unwrap_or(schedule.round_interval);
        let archiver = Archiver::open((&nodes, &*store), (session.cluster, random()?), schedule, follow, &report)
            .await
            .map_err(failed)?;

        if !follow {
            let point = archiver.back_up().await.map_err(failed)?;
            let text = format!("backed up to {target}: the restore point is {}", moment(point.ended));
            return print_result(globals, &json!({ "outcome": "backed_up", "point": point_json(&point) }), &text);
        }

        let group = target.canonical().to_string();
        let mut signals = StopSignals::install()?;
        tokio::select! {
            error = archiver.follow() => Err(failed(error)),
            never = heartbeat.run(&session.client, Service::Archiver, &group) => match never {},
            // Every file is written atomically, so the archiver can stop anywhere.
            () = signals.recv() => print_result(globals, &json!({ "outcome": "stopped" }), "stopped"),
        }
    })
}

fn print_result(globals: &Globals, json: &serde_json::Value, line: &str) -> Result<(), Failure> {
    if globals.json { stdout::json(json) } else { stdout::status(line) }
}

/// Prints the steps of a backup, and passes them to the heartbeat. As text, a state that lasts is printed once.
struct ProgressLog<'a> {
    globals: &'a Globals,
    interval: Option<Duration>,
    key_names: BTreeSet<String>,
    heartbeat: &'a Heartbeat,
    state: RefCell<String>,
}

impl ProgressLog<'_> {
    fn print(&self, progress: &Progress<'_>) {
        let (json, text) = match *progress {
            Progress::Base { shards, bytes, uploaded_bytes } => (
                json!({ "outcome": "base", "shards": shards, "bytes": bytes, "uploaded_bytes": uploaded_bytes, "keys": self.key_names }),
                format!(
                    "stored a base of {}: {} uploaded, of {}; {}",
                    text::count(shards as u64, "shard"),
                    text::bytes(uploaded_bytes),
                    text::bytes(bytes),
                    present::encryption(&self.key_names)
                ),
            ),
            Progress::Point(point) => {
                let Some(interval) = self.interval else { return };
                let silent = text::abbreviated(&point.silent.iter().map(|shard| shard.0).collect::<Vec<_>>());
                let text = if silent.is_empty() {
                    let seconds = interval.as_secs();
                    let every = if seconds == 1 { "second".to_owned() } else { text::duration(seconds * 1_000) };
                    format!("following: a restore point every {every}")
                } else {
                    format!("restore points are partial, since these shards do not answer: {silent}")
                };
                (json!({ "outcome": "point", "point": point_json(point) }), text)
            }
            Progress::Gap(shard) => (
                json!({ "outcome": "gap", "shard": shard.0 }),
                format!("the log of shard {shard} no longer continues the archived one, so a new base is needed"),
            ),
            Progress::Abandoned(error) => (
                json!({ "outcome": "abandoned", "message": error.to_string() }),
                format!("{error}, so a new base is needed"),
            ),
            Progress::Retry(error) => {
                (json!({ "outcome": "retrying", "message": error.to_string() }), format!("{error}; retrying"))
            }
        };

        match progress {
            Progress::Point(point) if point.silent.is_empty() => {
                self.heartbeat.note_progress(self.interval.unwrap_or_default());
            }
            Progress::Abandoned(_) => self.heartbeat.note_setback(&text),
            Progress::Point(_) | Progress::Gap(_) | Progress::Retry(_) => self.heartbeat.note_obstacle(&text),
            Progress::Base { .. } => {}
        }

        let level = match progress {
            Progress::Base { .. } => Level::INFO,
            Progress::Point(point) if point.silent.is_empty() => Level::INFO,
            Progress::Point(_) | Progress::Gap(_) | Progress::Abandoned(_) | Progress::Retry(_) => Level::WARN,
        };
        if self.globals.json {
            // The work goes on even if nobody reads it.
            let _ = stdout::json(&json);
        } else if self.state.replace(text.clone()) != text {
            log::print(level, text);
        }
    }
}
