//! `icefarm timer`: lists and fires a player's timers, and releases those of a restored cluster.

use super::data::parse_player;
use crate::output::{Failure, stdout, text};
use crate::session::{Session, act_in_every_shard};
use actions::Action;
use api_json::{TimerDue, TimerList};
use clap::Subcommand;
use serde_json::json;
use world::{PlayerName, Timer, TimerName};

#[derive(Clone, Debug, PartialEq, Subcommand)]
pub enum TimerVerb {
    /// List a player's timers; `icefarm data change` sets and cancels them
    #[command(after_help = "Example:\n  icefarm timer list scrat")]
    List {
        /// The player
        #[arg(value_parser = parse_player, id = "name", value_name = "PLAYER")]
        player: PlayerName,
    },
    /// Make a timer due now; after a restore, it still waits for `icefarm timer release`
    #[command(after_help = "Example:\n  icefarm timer fire scrat build")]
    Fire {
        /// The player
        #[arg(value_parser = parse_player, id = "name", value_name = "PLAYER")]
        player: PlayerName,
        /// The timer's name
        #[arg(value_name = "NAME")]
        timer: TimerName,
    },
    /// Let the timers of a restored cluster fire, at the game server that its nodes have now
    Release,
}

pub async fn run(session: &Session<'_>, verb: &TimerVerb) -> Result<(), Failure> {
    match verb {
        TimerVerb::List { player } => list(session, session.resolve(*player).await).await,
        TimerVerb::Fire { player, timer } => {
            let fired = session.service().fire_timer(session.resolve(*player).await, timer.clone()).await;
            fired.map_err(|error| session.explain(&format!("timer fire {timer}"), &error))?;
            if session.globals.json {
                return stdout::json(&TimerDue::from(timer));
            }
            stdout::text(&format!("{timer} is due now\n"))
        }
        TimerVerb::Release => {
            let shards = act_in_every_shard(session, "timer release", Action::ReleaseTimers).await?;
            if session.globals.json {
                return stdout::json(&json!({ "outcome": "released", "shards": shards }));
            }
            stdout::text("no timer is held any more\n")
        }
    }
}

async fn list(session: &Session<'_>, player: PlayerName) -> Result<(), Failure> {
    let timers = session.service().timers(player).await.map_err(|error| session.explain("timer list", &error))?;
    if session.globals.json {
        return stdout::json(&TimerList::from(&timers[..]));
    }
    if timers.is_empty() {
        let is_unknown = names::find(&session.client, player.as_str()).await.is_ok_and(|found| found.is_none());
        let cause = if is_unknown { ": no player has that name" } else { "" };
        return stdout::text(&format!("{player} has no timers{cause}\n"));
    }

    let head = ["timer", "due", "attempts", "arguments", "last failure"].map(str::to_owned).to_vec();
    let row = |timer: &Timer| {
        let silent = || if timer.attempts > 0 { "no valid answer, or still under way" } else { "" }.to_owned();
        let failure = timer.rejection.as_ref().map_or_else(silent, ToString::to_string);
        let arguments = text::printable(timer.arguments.as_str());
        vec![timer.name.to_string(), text::moment(timer.at), timer.attempts.to_string(), arguments, failure]
    };
    stdout::text(&text::table(&std::iter::once(head).chain(timers.iter().map(row)).collect::<Vec<_>>()))
}
