//! `icefarm data`: reads, writes, removes, lists and follows documents, and sends changes.
//!
//! A player acts as the owner, and anybody else as a service.

use super::show::describe_receipt;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use api_json::{ChangeAnswer, DocumentAnswer, PlayerDocument, Refusal, SharedDocument, escapes};
use clap::{Args, Subcommand};
use world::document::Reader;
use world::rules::logic::HolderKind;
use world::{Change, CollectionName, Document, DocumentKey, Edit, Holder, Json, PlayerName};

#[derive(Clone, Debug, PartialEq, Subcommand)]
pub enum DataVerb {
    /// Show a document
    #[command(after_help = "Example:\n  icefarm data read scrat inventory")]
    Read(Target),
    /// Write a document
    #[command(after_help = "Example:\n  icefarm data write 30980,8190 sign '\"Welcome\"' --as scrat")]
    Write {
        #[command(flatten)]
        target: Target,
        /// The value, as JSON
        #[arg(value_parser = parse_value, allow_negative_numbers = true)]
        value: Json,
        /// Under a key: the players who may read it from now on, if any
        #[arg(long, value_name = "NAME", num_args = 0..)]
        readers: Option<Vec<PlayerName>>,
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
    /// List the documents of a collection on keys or players; with --json, a line for each
    #[command(after_help = "Example:\n  icefarm data list chest")]
    List {
        /// A collection on keys or players
        collection: CollectionName,
    },
    /// Show a document under a key, and each change, until interrupted
    #[command(after_help = "Example:\n  icefarm data follow elks chest")]
    Follow {
        /// The key
        key: DocumentKey,
        /// A collection on keys
        collection: CollectionName,
    },
    /// Change a player, the player's timers, and a field, a key or another player atomically, as a service
    #[command(
        after_help = "Example:\n  icefarm data change scrat '{\"charge\":5,\"shared\":{\"key\":\"elks\",\"documents\":{\"chest\":{\"value\":5}}}}' --key dues/7"
    )]
    Change {
        /// The player
        #[arg(value_parser = parse_player, id = "name", value_name = "PLAYER")]
        player: PlayerName,
        /// The change, as JSON
        #[arg(value_parser = parse_change)]
        change: Change,
        /// The change takes effect once for this key
        #[arg(long)]
        key: Option<String>,
    },
}

#[derive(Clone, Debug, PartialEq, Args)]
pub struct Target {
    /// A player's name, a field as X,Y, or a key
    holder: String,
    /// A collection of the world file
    collection: CollectionName,
}

#[derive(Clone, Copy, Debug, PartialEq, Args)]
pub struct Condition {
    /// Only if the document has this version; 0 if there must be none
    #[arg(long, value_name = "VERSION")]
    if_version: Option<u64>,
}

impl Target {
    /// The collection says whether the holder is a key.
    async fn holder(&self, session: &Session<'_>) -> Result<Holder, Failure> {
        let invalid = |error: &dyn std::error::Error| Failure::new(Exit::Usage, error.to_string());
        if session.client.rules().mechanics.logic.collection_on(HolderKind::Key, self.collection).is_ok() {
            return self.holder.parse().map(Holder::Key).map_err(|error| invalid(&error));
        }
        if self.holder.contains(',') {
            return self.holder.parse().map(Holder::Field).map_err(|error| invalid(&error));
        }
        Ok(session.resolve(parse_player(&self.holder).map_err(|error| invalid(&*error))?).await.into())
    }
}

pub(super) fn parse_player(text: &str) -> Result<PlayerName, Box<dyn std::error::Error + Send + Sync>> {
    Ok(match names::from_hex_form(text) {
        Some(name) => name.parse()?,
        None => names::parse(text)?,
    })
}

fn parse_change(text: &str) -> Result<Change, Box<dyn std::error::Error + Send + Sync>> {
    Ok(api_json::lenient::parse::<api_json::Change>(text.as_bytes())?.try_into()?)
}

pub(super) fn parse_value(text: &str) -> Result<Json, String> {
    Json::parse(text).map_err(|error| format!("{error}; a text needs quotes of its own, like '\"Keep out\"'"))
}

pub async fn run(session: &Session<'_>, verb: &DataVerb) -> Result<(), Failure> {
    match verb {
        DataVerb::Read(target) => read(session, target.holder(session).await?, target.collection).await,
        DataVerb::Write { target, value, readers, condition } => {
            let mut edit = Edit::write(target.collection, value.clone()).expecting(condition.if_version);
            edit.readers.clone_from(readers);
            write(session, target.holder(session).await?, edit).await
        }
        DataVerb::Remove { target, condition } => {
            write(
                session,
                target.holder(session).await?,
                Edit::remove(target.collection).expecting(condition.if_version),
            )
            .await
        }
        DataVerb::List { collection } => list(session, *collection).await,
        DataVerb::Follow { key, collection } => follow(session, *key, *collection).await,
        DataVerb::Change { player, change, key } => send(session, *player, change.clone(), key.as_deref()).await,
    }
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

    let mut change = Change::on(holder, edit);
    escapes::fit_documents(&mut change, &session.client.rules());

    let player = holder.player();
    let reply = match session.player {
        Some(own) if holder.key().is_some() || player.is_some_and(|player| player != own) => {
            return Err(Failure::new(
                Exit::NotAllowed,
                format!("{action}: {own} cannot change another player's documents, or those under a key"),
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

/// Lists all players, or their documents in `collection`.
pub(super) async fn list_players(session: &Session<'_>, collection: Option<CollectionName>) -> Result<(), Failure> {
    let mut after = None;
    loop {
        let page = match collection {
            Some(name) => session.client.list_player_documents(name, after, client::MAX_LISTED_DOCUMENTS).await,
            None => session.client.list_players(after, client::MAX_LISTED_PLAYERS).await,
        };
        let page = page.map_err(|error| session.explain("list the players", &error))?;
        for (player, document) in &page.players {
            let value = document.as_ref().and_then(|it| it.value.as_ref()).map(|it| text::printable(it.as_str()));
            let is_read = match (document, session.globals.json) {
                (Some(document), true) => stdout::try_json(&PlayerDocument::new(*player, document)),
                (None, true) => stdout::try_json(&serde_json::json!({ "name": player.as_str() })),
                (_, false) => {
                    stdout::try_text(&value.map_or_else(|| format!("{player}\n"), |it| format!("{player}\t{it}\n")))
                }
            };
            if !is_read? {
                return Ok(());
            }
        }

        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}

async fn list(session: &Session<'_>, collection: CollectionName) -> Result<(), Failure> {
    if session.client.rules().mechanics.logic.collection_on(HolderKind::Player, collection).is_ok() {
        return list_players(session, Some(collection)).await;
    }

    let mut after = None;
    loop {
        let page = session.client.list_documents(collection, after, client::MAX_LISTED_DOCUMENTS).await;
        let page = page.map_err(|error| session.explain(&format!("list {collection}"), &error))?;
        for (key, document) in page.documents.iter().filter_map(|document| Some((document.key()?, document))) {
            if !show_shared(session, key, collection, Some(document))? {
                return Ok(());
            }
        }

        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}

async fn follow(session: &Session<'_>, key: DocumentKey, collection: CollectionName) -> Result<(), Failure> {
    let explain = |error| session.explain(&format!("follow {collection}"), &error);
    let reader = session.player.map_or(Reader::Service, Reader::Player);
    let mut followed = session.client.follow_document(key, collection, reader).map_err(explain)?;
    while show_shared(session, key, collection, followed.next().await.map_err(explain)?.document.as_ref())? {}
    Ok(())
}

/// Returns whether the output is still read.
fn show_shared(
    session: &Session<'_>,
    key: DocumentKey,
    collection: CollectionName,
    document: Option<&Document>,
) -> Result<bool, Failure> {
    if session.globals.json {
        return stdout::try_json(&SharedDocument::new(collection, key, document));
    }
    let value = document.and_then(|document| document.value.as_ref()).map_or("null", Json::as_str);
    stdout::try_text(&format!("{}\t{}\n", text::printable(key.as_str()), text::printable(value)))
}

async fn send(session: &Session<'_>, player: PlayerName, mut change: Change, key: Option<&str>) -> Result<(), Failure> {
    escapes::fit_documents(&mut change, &session.client.rules());
    let effects = text::printable(&change.describe());
    let player = session.resolve(player).await;
    let reply = match session.service().reporting_first_outcomes().change(player, change.clone(), key).await {
        Ok(reply) => reply,
        Err(error @ client::Error::KeyUsed { .. }) => {
            let refusal = Refusal::of_action(actions::ActionRejection::KeyReused, None);
            return Err(Failure::new(Exit::Rejected, format!("change: {error}")).with_refusal(refusal));
        }
        Err(error) => {
            let failure = session.explain("change", &error);
            let Some(counter) = session.client.rejected_counter(player, &change, &error).await else {
                return Err(failure);
            };
            let refusal = failure.refusal().with_counter(Some(&counter));
            return Err(failure.with_refusal(refusal).hint(format!("the counter is '{}'", text::printable(&counter))));
        }
    };

    if session.globals.json {
        return stdout::json(&ChangeAnswer::changed(&reply));
    }
    stdout::text(&format!("{}: {effects}\n", if reply.repeated { "done earlier, with this key" } else { "done" }))
}
