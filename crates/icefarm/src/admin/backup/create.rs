//! `icefarm admin backup create`: adds one restore point to an archive, or follows the cluster until it is stopped.

use super::present::{self, point_json};
use super::scratch::random;
use super::target::Target;
use crate::args::Globals;
use crate::output::text::moment;
use crate::output::{Failure, text};
use crate::runtime::StopSignals;
use crate::session::ClusterNodes;
use crate::session::with_session;
use archive::{Archiver, Progress, Schedule};
use serde_json::json;
use std::cell::RefCell;

pub fn run(globals: &Globals, target: &Target, follow: bool) -> Result<(), Failure> {
    with_session(globals, false, async |session| {
        let (store, nodes) = (target.create()?, ClusterNodes::connect(&session.client).await);
        let log = ProgressLog { globals, follow, state: RefCell::default() };
        let (report, failed) =
            (|progress: Progress<'_>| log.print(&progress), |error| present::failure(target, &error));
        let schedule = Schedule { patience: globals.timeout, ..Schedule::default() };
        let archiver = Archiver::open((&nodes, &store), (session.cluster, random()?), schedule, follow, &report)
            .await
            .map_err(failed)?;
        if !follow {
            let point = archiver.back_up().await.map_err(failed)?;
            let text = format!("backed up to {target}: the restore point is {}\n", moment(point.ended));
            return present::result(globals, &json!({ "outcome": "backed_up", "point": point_json(&point) }), &text);
        }
        let mut signals = StopSignals::install()?;
        tokio::select! {
            error = archiver.follow() => Err(failed(error)),
            // Every file is written atomically, so the archiver can stop anywhere.
            () = signals.recv() => present::result(globals, &json!({ "outcome": "stopped" }), "stopped\n"),
        }
    })
}

/// Prints the steps of a backup. As text, a state that lasts is printed once.
struct ProgressLog<'a> {
    globals: &'a Globals,
    follow: bool,
    state: RefCell<String>,
}

impl ProgressLog<'_> {
    fn print(&self, progress: &Progress<'_>) {
        let (json, text) = match *progress {
            Progress::Base { shards, bytes, uploaded_bytes } => (
                json!({ "outcome": "base", "shards": shards, "bytes": bytes, "uploaded_bytes": uploaded_bytes }),
                format!(
                    "stored a base of {}: {} uploaded, of {}",
                    text::count(shards as u64, "shard"),
                    text::bytes(uploaded_bytes),
                    text::bytes(bytes)
                ),
            ),
            Progress::Point(_) if !self.follow => return,
            Progress::Point(point) => {
                let silent = text::abbreviated(&point.silent.iter().map(|shard| shard.0).collect::<Vec<_>>());
                let text = if silent.is_empty() {
                    "following: a restore point every second".to_owned()
                } else {
                    format!("restore points are partial, since these shards do not answer: {silent}")
                };
                (json!({ "outcome": "point", "point": point_json(point) }), text)
            }
            Progress::Gap(shard) => (
                json!({ "outcome": "gap", "shard": shard.0 }),
                format!("the log of shard {shard} no longer continues the archived one, so a new base is needed"),
            ),
            Progress::Retry(error) => {
                (json!({ "outcome": "retrying", "message": error.to_string() }), format!("{error}; retrying"))
            }
        };
        if self.globals.json || self.state.replace(text.clone()) != text {
            present::step(self.globals, &json, &text);
        }
    }
}
