//! The subcommands that run and query the history service.

mod reading;
mod service;

use crate::args::Globals;
use crate::output::{Failure, log};
use crate::session::with_session;

#[derive(Clone, Debug, clap::Subcommand)]
pub enum HistoryVerb {
    /// Print the world's events, one JSON object per line, the oldest first
    Events(reading::EventsArgs),
    /// Show who has the most land, harvest or cheers, or leads a ranking that the world declares
    Ranking(reading::RankingArgs),
    /// Run the history service, which keeps the events and the rankings, and sends webhooks
    History(service::ServiceArgs),
}

pub fn run(globals: &Globals, verb: &HistoryVerb) -> Result<(), Failure> {
    if let HistoryVerb::History(args) = verb {
        log::name_process("history");
        args.logging.detach()?;
    }
    with_session(globals, false, async |session| match verb {
        HistoryVerb::Events(args) => reading::events(session, args).await,
        HistoryVerb::Ranking(args) => reading::ranking(session, args).await,
        HistoryVerb::History(args) => service::run(session, args).await,
    })
}
