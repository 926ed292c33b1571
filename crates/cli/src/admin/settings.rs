//! `icefarm admin settings`: the keys of `live.toml` that the cluster stores for all nodes and gateways.

use super::query::explain_refusal;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use clap::Subcommand;
use outbound::mask_urls;
use placement::{SettingChanges, StoredSettings};
use serde_json::json;
use settings::{read_text, stored};
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

#[derive(Clone, Debug, Subcommand)]
pub enum SettingsVerb {
    /// Print the stored settings, in a form that `apply` reads
    Show,
    /// Store these keys; a key in a process's own file still wins
    #[command(
        after_help = "Example:\n  icefarm admin settings set accounts.registration=closed http.commands_per_s=20"
    )]
    Set {
        /// A key of live.toml with its table, and its value; text needs no quotes
        #[arg(value_name = "KEY=VALUE", required = true)]
        pairs: Vec<String>,
    },
    /// Remove these keys, so that their defaults apply
    Unset {
        /// The keys
        #[arg(value_name = "KEY", required = true)]
        keys: Vec<String>,
    },
    /// Replace all stored settings by those of a file
    Apply {
        /// A file in the form of live.toml
        file: PathBuf,
    },
}

pub async fn run(session: &Session<'_>, verb: SettingsVerb) -> Result<(), Failure> {
    match verb {
        SettingsVerb::Show => show(session).await,
        SettingsVerb::Set { pairs } => {
            let changes = pairs.iter().map(|pair| parse_pair(pair)).collect::<Result<SettingChanges, _>>()?;
            edit(session, |settings| settings.with(&changes)).await
        }
        SettingsVerb::Unset { keys } => {
            keys.iter().try_for_each(|key| stored::check_key(key.trim())).map_err(Failure::usage)?;
            let changes: SettingChanges = keys.iter().map(|key| (key.trim().to_owned(), None)).collect();
            edit(session, |settings| settings.with(&changes)).await
        }
        SettingsVerb::Apply { file } => {
            let wanted = read(&file)?;
            edit(session, |_| wanted.clone()).await
        }
    }
}

fn parse_pair(pair: &str) -> Result<(String, Option<String>), Failure> {
    let Some((key, value)) = pair.split_once('=') else {
        return Err(
            Failure::usage(format!("{:?} has no value", mask_urls(pair))).hint("write KEY=VALUE, such as log=debug")
        );
    };
    let key = key.trim();
    stored::check_key(key).map_err(Failure::usage)?;
    let value = stored::typed_value(value).map_err(|why| Failure::usage(format!("{key}: {why}")))?;
    Ok((key.to_owned(), Some(value)))
}

fn read(file: &Path) -> Result<StoredSettings, Failure> {
    let text = read_text(file).map_err(|error| Failure::usage(format!("cannot read {}: {error}", file.display())))?;
    stored::parse_file(&text).map_err(|why| Failure::usage(format!("{}: {why}", file.display())))
}

async fn show(session: &Session<'_>) -> Result<(), Failure> {
    let controls = session.client.controls().await;
    let StoredSettings(settings) =
        stored::masked(&controls.map_err(|error| explain_refusal(session, "admin settings", &error))?.settings);
    if session.globals.json {
        return stdout::json(&api_json::StoredSettings { settings, keys: stored::keys().collect() });
    }

    let mut lines = String::new();
    for key in stored::keys() {
        let _ = match settings.get(key) {
            Some(value) => writeln!(lines, "{key} = {value}"),
            None => writeln!(lines, "# {key} is not stored"),
        };
    }
    stdout::text(&lines)
}

async fn edit(session: &Session<'_>, edit: impl Fn(&StoredSettings) -> StoredSettings) -> Result<(), Failure> {
    const ACTION: &str = "admin settings";
    let refused = |error| explain_refusal(session, ACTION, &error);

    let edit = |settings: &StoredSettings| stored::unmasked(edit(settings), settings);

    // The cluster validates too, but its refusal would not count as wrong usage.
    let current = session.client.controls().await.map_err(refused)?.settings;
    let wanted = edit(&current);
    stored::check(&wanted).map_err(Failure::usage)?;
    stored::check_unmasked(&current.changes_to(&wanted)).map_err(Failure::usage)?;
    let (settings, changes) = session.client.edit_settings(edit).await.map_err(refused)?;

    if session.globals.json {
        let outcome = if changes.is_empty() { "unchanged" } else { "changed" };
        let changed: Vec<&String> = changes.keys().collect();
        return stdout::json(
            &json!({ "outcome": outcome, "changed": changed, "settings": stored::masked(&settings).0 }),
        );
    }
    if changes.is_empty() {
        return stdout::text("the stored settings say that already\n");
    }
    let mut lines = String::new();
    for (key, value) in &changes {
        let _ = match value {
            Some(value) => writeln!(lines, "{key} = {}", text::printable(&mask_urls(value))),
            None => writeln!(lines, "{key} is no longer stored"),
        };
    }
    stdout::text(&format!(
        "{lines}in force within five seconds; `icefarm admin status` names any process where it is not\n"
    ))
}
