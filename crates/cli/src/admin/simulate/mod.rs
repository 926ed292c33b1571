//! `icefarm admin simulate`: rehearses a loss, more nodes or another policy.
//!
//! The cluster is only asked for a snapshot. The rehearsal runs here, because it may take seconds that a node's consensus thread lacks.
//!
//! | module | contents |
//! |---|---|
//! | `nodes` | which nodes are lost, and where new ones go |
//! | `forecast` | the result, as JSON and as text |

mod forecast;
mod nodes;

use super::policy;
use super::query::{query_directory, unexpected_answer};
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use forecast::Forecast;
use host::rehearsal::{Scenario, Work, rehearse};
use placement::ClusterPolicy;
use std::io::IsTerminal;
use std::path::PathBuf;
use wire::{DirectoryAnswer, DirectoryAsk};

const ACTION: &str = "admin simulate";

/// What to rehearse.
#[derive(Clone, Debug, clap::Args)]
#[command(
    group = clap::ArgGroup::new("change").required(true).multiple(true),
    after_help = "Examples:\n  icefarm admin simulate --lose n3\n  icefarm admin simulate --lose VA/a --lose TO\n  icefarm admin simulate --add 6 --region IR\n  icefarm admin simulate --policy zones.toml --lose VA    # would that policy survive the loss?"
)]
pub struct SimulateArgs {
    /// Lose this for good, after the other changes: a node, a machine, a zone (REGION/ZONE) or a region; may be repeated
    #[arg(long, group = "change", value_name = "NODE|MACHINE|ZONE|REGION")]
    lose: Vec<String>,
    /// Add this many nodes, each in the region and the zone that have the fewest
    #[arg(long, group = "change", value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    add: Option<u32>,
    /// Add all of them in this region
    #[arg(long, requires = "add", value_name = "NAME")]
    region: Option<String>,
    /// Apply the policy in this file, as `admin policy apply` would
    #[arg(long, group = "change", value_name = "FILE")]
    policy: Option<PathBuf>,
}

pub async fn run(session: &Session<'_>, args: &SimulateArgs) -> Result<(), Failure> {
    let file = args
        .policy
        .as_deref()
        .map(|path| policy::read(path).map(|text| (path.display().to_string(), text)))
        .transpose()?;
    let DirectoryAnswer::Snapshot(snapshot) = query_directory(session, ACTION, DirectoryAsk::Snapshot).await? else {
        return Err(unexpected_answer(ACTION));
    };

    let directory = &snapshot.directory;
    let add = nodes::added(directory, args.add.unwrap_or(0), args.region.as_deref())?;
    let scenario = Scenario {
        lose: nodes::lost(directory, &add, &args.lose)?,
        policy: file.map(|(name, text)| policy::parse(session, &name, &text, snapshot.founded.0)).transpose()?,
        add,
        impairments: session.client.impairments().await.map_err(|error| session.explain(ACTION, &error))?,
    };
    let replace_after_s = scenario.policy.as_ref().and_then(|next| next.replace_after_s);
    let context = forecast::Context {
        shards: snapshot.shards.len(),
        replace_after_s: replace_after_s.or(snapshot.policy.replace_after_s).unwrap_or(ClusterPolicy::REPLACE_AFTER_S),
        is_busy: directory.is_busy(),
        is_on_hold: directory.is_balancing_suspended(),
    };

    let on_terminal = std::io::stderr().is_terminal();
    let mut progress = |work: &Work| {
        if on_terminal {
            eprint!("\rrehearsing: {} so far\x1b[K", text::count(work.copies, "move"));
        }
    };
    let rehearsal = rehearse(*snapshot, &scenario, &mut progress);
    if on_terminal {
        eprint!("\r\x1b[K");
    }

    let rehearsal = rehearsal.map_err(|reason| Failure::new(Exit::Rejected, format!("{ACTION}: {reason}")))?;
    let report = Forecast::new(&scenario, &rehearsal, &context);
    if session.globals.json { stdout::json(&report) } else { stdout::text(&report.to_string()) }
}
