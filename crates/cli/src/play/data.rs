//! `icefarm data`: reads, writes and removes documents. A player acts as the owner, and anybody else as a service.

use super::show::describe_receipt;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use api_json::{DocumentAnswer, Refusal, escapes};
use clap::{Args, Subcommand};
use world::document::Reader;
use world::{Change, CollectionName, Edit, Holder, Json};

#[derive(Clone, Debug, PartialEq, Subcommand)]
pub enum DataVerb {
    /// Show a document
    #[command(after_help = "Example:\n  icefarm data read scrat inventory")]
    Read(Target),
    /// Write a document
    #[command(after_help = "Example:\n  icefarm data write 30980,8190 sign '{\"text\":\"Welcome\"}' --as scrat")]
    Write {
        #[command(flatten)]
        target: Target,
        /// The value, as JSON
        #[arg(value_parser = parse_value, allow_negative_numbers = true)]
        value: Json,
        #[command(flatten)]
        condition: Condition,
    },
    /// Remove a document
    #[command(after_help = "Example:\n  icefarm data remove 30980,8190 sign")]
    Remove {
        #[command(flatten)]
        target: Target,
        #[command(flatten)]
        condition: Condition,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Args)]
pub struct Target {
    /// A player's name, or a field as X,Y
    #[arg(value_parser = parse_holder)]
    holder: Holder,
    /// A collection of the world file
    collection: CollectionName,
}

#[derive(Clone, Copy, Debug, PartialEq, Args)]
pub struct Condition {
    /// Only if the document has this version; 0 if there must be none
    #[arg(long, value_name = "VERSION")]
    if_version: Option<u64>,
}

fn parse_holder(text: &str) -> Result<Holder, Box<dyn std::error::Error + Send + Sync>> {
    if let Some(name) = names::from_hex_form(text) {
        return Ok(Holder::Player(name.parse()?));
    }
    Ok(if text.contains(',') { Holder::Field(text.parse()?) } else { Holder::Player(names::parse(text)?) })
}

fn parse_value(text: &str) -> Result<Json, String> {
    Json::parse(text).map_err(|error| format!("{error}; a text needs quotes of its own, like '\"Keep out\"'"))
}

pub async fn run(session: &Session<'_>, verb: &DataVerb) -> Result<(), Failure> {
    let (DataVerb::Read(target) | DataVerb::Write { target, .. } | DataVerb::Remove { target, .. }) = verb;
    let Target { mut holder, collection } = *target;
    if let Holder::Player(typed) = &mut holder {
        *typed = session.resolve(*typed).await;
    }

    let (edit, Condition { if_version }) = match verb {
        DataVerb::Read(_) => return read(session, holder, collection).await,
        DataVerb::Write { value, condition, .. } => (Edit::write(collection, value.clone()), *condition),
        DataVerb::Remove { condition, .. } => (Edit::remove(collection), *condition),
    };
    write(session, holder, edit.expecting(if_version)).await
}

async fn read(session: &Session<'_>, holder: Holder, collection: CollectionName) -> Result<(), Failure> {
    let action = format!("read {collection}");
    let reader = session.player.map_or(Reader::Service, Reader::Player);
    let read = session.client.document(holder, collection, reader, session.consistency().await).await;
    let read = read.map_err(|error| session.explain_sla_read(&action, &error))?;

    let Some((answer, document)) = DocumentAnswer::read(&read).zip(read.document.as_ref()) else {
        let failure = Failure::new(Exit::Rejected, format!("{action}: there is no such document"));
        return Err(failure.with_refusal(Refusal::no_such_document(&read.receipt)));
    };
    if session.globals.json {
        return stdout::json(&answer);
    }
    let value = text::printable(document.value.as_ref().map_or("null", Json::as_str));
    stdout::text(&format!("{value}\n  version {}\n{}\n", document.version, describe_receipt(&read.receipt)))
}

async fn write(session: &Session<'_>, holder: Holder, edit: Edit) -> Result<(), Failure> {
    let (collection, value) = (edit.collection, edit.value.clone());
    let (verb, done) =
        if value.as_ref().is_none_or(Json::is_null) { ("remove", "removed") } else { ("write", "wrote") };
    let action = format!("{verb} {collection}");
    let explain = |error| session.explain(&action, &error);

    let mut change = Change::of(holder, edit);
    escapes::fit_documents(&mut change, &session.client.rules());

    let player = holder.player();
    let reply = match session.player {
        Some(own) if player.is_some_and(|player| player != own) => {
            return Err(Failure::new(
                Exit::NotAllowed,
                format!("{action}: {own} cannot change another player's documents"),
            ));
        }
        Some(own) => session.client.player(own.as_str()).map_err(explain)?.edit(change).await,
        None => session.service().change(player, change, None).await,
    };
    let reply = reply.map_err(explain)?;

    if session.globals.json {
        return stdout::json(&value.and_then(|value| DocumentAnswer::written(value, &reply)));
    }
    stdout::text(&format!("{done} {collection}: it is at version {}\n", reply.changed.version(collection).unwrap_or(0)))
}
