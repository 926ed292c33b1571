//! `icefarm admin ok-to-stop`, and the same check as a warning after a drain.

use super::places;
use super::query::{explain_refusal, query_snapshot};
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use client::StopCheck;
use paxos::NodeId;
use std::collections::BTreeSet;

const ACTION: &str = "admin ok-to-stop";

pub async fn run(session: &Session<'_>, names: &[String]) -> Result<(), Failure> {
    let check = match resolve_and_check(session, names).await {
        // Unknown is not fine, and a script must not have to tell the two apart.
        Err(failure) if failure.status == Exit::Unavailable => {
            StopCheck { obstacle: Some(format!("the state is unknown ({})", failure.message)), ..StopCheck::default() }
        }
        checked => checked?,
    };
    if session.globals.json {
        stdout::json(&api_json::StopCheck::from(&check))?;
    }

    match describe(&check) {
        Some(why) => {
            let failure =
                Failure::new(Exit::Rejected, format!("do not stop {}: {why}", text::printable(&names.join(", "))));
            Err(if session.globals.json { failure.json_printed() } else { failure })
        }
        None if session.globals.json => Ok(()),
        None => stdout::text(&format!("every shard keeps its quorum without {}\n", text::list(&check.nodes))),
    }
}

async fn resolve_and_check(session: &Session<'_>, names: &[String]) -> Result<StopCheck, Failure> {
    let nodes = places::nodes_named(ACTION, names, &query_snapshot(session, ACTION).await?)?;
    session.client.check_stop(&nodes).await.map_err(|error| explain_refusal(session, ACTION, &error))
}

/// Why the nodes must not stop, if they must not.
pub fn describe(check: &StopCheck) -> Option<String> {
    let others = check.shards.len().saturating_sub(1) as u64;
    let more =
        if others == 0 { String::new() } else { format!("; the same holds for {}", text::count(others, "more shard")) };
    check.obstacle.as_ref().map(|obstacle| format!("{obstacle}{more}"))
}

/// Warns unless these drained nodes could stop now. A cluster of an earlier release may be unable to say.
pub async fn warn(session: &Session<'_>, nodes: &[NodeId]) {
    let nodes: BTreeSet<NodeId> = nodes.iter().copied().collect();
    let why = match session.client.check_stop(&nodes).await {
        Ok(check) => describe(&check),
        Err(error) => Some(format!("whether every shard keeps its quorum is unknown ({error})")),
    };
    if let Some(why) = why {
        stdout::note(format_args!("warning: do not stop {} yet: {why}", text::list(&nodes)));
    }
}
