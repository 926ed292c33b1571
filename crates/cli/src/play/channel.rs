//! `icefarm channel`: reads and follows a channel, and posts, reports and removes its lines.
//!
//! With `--as` the caller acts as that player, and otherwise as a service.

use super::data::{parse_player, parse_value};
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use api_json::{LineAnswer, LinesAnswer, escapes};
use clap::{Args, Subcommand};
use std::fmt::Write;
use world::channel::{ChannelKind, Lines};
use world::document::Reader;
use world::{ChannelAddress, ChannelHolder, ChannelName, FieldId, Json};

#[derive(Clone, Debug, PartialEq, Subcommand)]
pub enum ChannelVerb {
    /// Show the lines that a channel keeps
    #[command(after_help = "Example:\n  icefarm channel read 694220,481620 town")]
    Read(Selection),
    /// Show those lines, and each new one, until interrupted
    #[command(after_help = "Example:\n  icefarm channel follow sid mail --as sid")]
    Follow(Selection),
    /// Post a line
    #[command(after_help = "Example:\n  icefarm channel post sid mail '{\"text\":\"Nice moss!\"}' --as scrat")]
    Post {
        #[command(flatten)]
        target: Target,
        /// The value, as JSON
        #[arg(value_parser = parse_value, allow_negative_numbers = true)]
        value: Json,
        /// For a service: the line is posted once for this key
        #[arg(long)]
        key: Option<String>,
    },
    /// Report a line to support, as a player
    #[command(after_help = "Example:\n  icefarm channel report 694220,481620 town 17 --as sid")]
    Report {
        #[command(flatten)]
        target: Target,
        /// The line's number
        number: u64,
    },
    /// Remove a line, as support
    #[command(after_help = "Example:\n  icefarm channel remove 694220,481620 town 17 --reason spam")]
    Remove {
        #[command(flatten)]
        target: Target,
        /// The line's number
        number: u64,
        /// Why, for the audit log
        #[arg(long, default_value = "", hide_default_value = true)]
        reason: String,
    },
}

#[derive(Clone, Debug, PartialEq, Args)]
pub struct Target {
    /// A player's name, a key, or any field of a chunk as X,Y
    holder: String,
    /// A channel of the world file
    channel: ChannelName,
}

#[derive(Clone, Debug, PartialEq, Args)]
pub struct Selection {
    #[command(flatten)]
    target: Target,
    /// Only the lines after this one
    #[arg(long, value_name = "NUMBER", default_value_t = 0, hide_default_value = true)]
    after: u64,
}

impl Target {
    /// The channel says what kind of holder the text names.
    async fn address(&self, session: &Session<'_>) -> Result<ChannelAddress, Failure> {
        let name = self.channel;
        let rules = session.client.rules();
        let logic = &rules.mechanics.logic;
        let Some(declared) = logic.channel(name) else {
            let hint = match &logic.channels[..] {
                [] => "its world file has no [[channels]]".to_owned(),
                known => format!("it has {}", text::list(known.iter().map(|channel| channel.name))),
            };
            return Err(Failure::usage(format!("this world has no channel '{name}'")).hint(hint));
        };

        let invalid =
            |error: &dyn std::error::Error| Failure::usage(format!("'{name}' is on a {}: {error}", declared.on.word()));
        let holder = match declared.on {
            ChannelKind::Chunk => {
                ChannelHolder::Chunk(self.holder.parse::<FieldId>().map_err(|it| invalid(&it))?.chunk())
            }
            ChannelKind::Key => ChannelHolder::Key(self.holder.parse().map_err(|it| invalid(&it))?),
            _ => ChannelHolder::Player(session.resolve(parse_player(&self.holder).map_err(|it| invalid(&*it))?).await),
        };
        Ok(ChannelAddress { name, holder })
    }
}

pub async fn run(session: &Session<'_>, verb: &ChannelVerb) -> Result<(), Failure> {
    match verb {
        ChannelVerb::Read(Selection { target, after }) => read(session, target.address(session).await?, *after).await,
        ChannelVerb::Follow(Selection { target, after }) => {
            follow(session, target.address(session).await?, *after).await
        }
        ChannelVerb::Post { target, value, key } => {
            post(session, target.address(session).await?, value.clone(), key.as_deref()).await
        }
        ChannelVerb::Report { target, number } => report(session, target.address(session).await?, *number).await,
        ChannelVerb::Remove { target, number, reason } => {
            remove(session, target.address(session).await?, *number, reason).await
        }
    }
}

fn reader(session: &Session<'_>) -> Reader {
    session.player.map_or(Reader::Service, Reader::Player)
}

async fn read(session: &Session<'_>, channel: ChannelAddress, after: u64) -> Result<(), Failure> {
    let read = session.client.lines(channel, after, reader(session), session.consistency().await).await;
    let read = read.map_err(|error| session.explain(&format!("read {}", channel.name), &error))?;

    if session.globals.json {
        return stdout::json(&LinesAnswer::from(read));
    }
    if read.lines.lines.is_empty() {
        stdout::note("no lines");
    }
    stdout::text(&describe(&read.lines))
}

async fn follow(session: &Session<'_>, channel: ChannelAddress, after: u64) -> Result<(), Failure> {
    let mut followed = session.client.follow_channel(channel, after, reader(session));
    loop {
        let lines =
            followed.next().await.map_err(|error| session.explain(&format!("follow {}", channel.name), &error))?;
        let is_read = if session.globals.json {
            stdout::try_json(&api_json::Lines::from(lines))?
        } else {
            stdout::try_text(&describe(&lines))?
        };
        if !is_read {
            return Ok(());
        }
    }
}

async fn post(
    session: &Session<'_>,
    channel: ChannelAddress,
    mut value: Json,
    key: Option<&str>,
) -> Result<(), Failure> {
    let explain = |error| session.explain(&format!("post to {}", channel.name), &error);
    if let Some(rules) = session.client.rules().mechanics.logic.channel(channel.name) {
        escapes::fit(&mut value, rules.max_bytes as usize);
    }

    let posted = match (session.player, key) {
        (Some(_), Some(_)) => {
            return Err(Failure::new(Exit::Usage, "--key is for services").hint("leave it out, or --as"));
        }
        (Some(player), None) => session.client.player(player.as_str()).map_err(explain)?.post(channel, value).await,
        (None, key) => session.service().post(channel, value, key).await,
    };
    let posted = posted.map_err(explain)?;
    answer(session, &LineAnswer::posted(&posted), "posted", posted.stamp.number)
}

async fn report(session: &Session<'_>, channel: ChannelAddress, number: u64) -> Result<(), Failure> {
    let explain = |error| session.explain(&format!("report line {number}"), &error);
    let player = session.client.player(session.require_player()?.as_str()).map_err(explain)?;
    let receipt = player.report_line(channel, number).await.map_err(explain)?;
    answer(session, &LineAnswer::reported(number, &receipt), "reported", number)
}

async fn remove(session: &Session<'_>, channel: ChannelAddress, number: u64, reason: &str) -> Result<(), Failure> {
    let receipt = session.service().because(reason).remove_line(channel, number).await;
    let receipt = receipt.map_err(|error| session.explain(&format!("remove line {number}"), &error))?;
    answer(session, &LineAnswer::removed(number, &receipt), "removed", number)
}

fn answer(session: &Session<'_>, json: &LineAnswer, done: &str, number: u64) -> Result<(), Failure> {
    if session.globals.json { stdout::json(json) } else { stdout::text(&format!("{done} line {number}\n")) }
}

/// One row for each line. Names and values are the players' own text, so a terminal must not interpret them.
fn describe(lines: &Lines) -> String {
    let mut rows = String::new();
    for number in &lines.removed {
        _ = writeln!(rows, "{number}\t(removed)");
    }
    if lines.has_gap {
        rows.push_str("...\t(the channel no longer keeps some lines)\n");
    }

    for line in &lines.lines {
        let author = line.player.map_or_else(|| "(service)".to_owned(), |player| text::printable(player.as_str()));
        let value = text::printable(line.value.as_str());
        _ = writeln!(rows, "{}\t{}\t{author}\t{value}", line.number, text::moment(line.time));
    }
    rows
}
