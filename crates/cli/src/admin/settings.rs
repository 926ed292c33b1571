//! `icefarm admin settings`: the keys of `live.toml` that the cluster stores for all nodes and gateways.

use super::diff;
use super::query::explain_refusal;
use crate::output::{Exit, Failure, stdout, text};
use crate::session::Session;
use clap::Subcommand;
use outbound::mask_urls;
use placement::{SettingChanges, StoredSettings};
use serde_json::json;
use settings::{read_text, stored};
use std::cell::RefCell;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use world::rules::Difference;

const ACTION: &str = "admin settings";
/// `show` begins with this and the settings' revision. It is a comment, so that the text stays a valid `live.toml`.
const REVISION_PREFIX: &str = "# revision ";
const REVISION_DIGITS: usize = 16;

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
    /// Replace all stored settings by those of a file; a file from `show` is refused if they have changed since
    Apply {
        /// A file in the form of live.toml
        file: PathBuf,
        /// Only validate it, and show the changes
        #[arg(long)]
        dry_run: bool,
    },
}

pub async fn run(session: &Session<'_>, verb: SettingsVerb) -> Result<(), Failure> {
    match verb {
        SettingsVerb::Show => show(session).await,
        SettingsVerb::Set { pairs } => {
            let changes = pairs.iter().map(|pair| parse_pair(pair)).collect::<Result<SettingChanges, _>>()?;
            edit(session, false, |settings| Ok(settings.with(&changes))).await
        }
        SettingsVerb::Unset { keys } => {
            keys.iter().try_for_each(|key| stored::check_key(key.trim())).map_err(Failure::usage)?;
            let changes: SettingChanges = keys.iter().map(|key| (key.trim().to_owned(), None)).collect();
            edit(session, false, |settings| Ok(settings.with(&changes))).await
        }
        SettingsVerb::Apply { file, dry_run } => apply(session, &file, dry_run).await,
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
    let mut value = stored::typed_value(value).map_err(|why| Failure::usage(format!("{key}: {why}")))?;
    if key == stored::ALLOW_ORIGINS && !value.starts_with('[') {
        value = format!("[{value}]");
    }
    Ok((key.to_owned(), Some(value)))
}

async fn apply(session: &Session<'_>, file: &Path, dry_run: bool) -> Result<(), Failure> {
    let name = file.display();
    let text = read_text(file).map_err(|error| Failure::usage(format!("cannot read {name}: {error}")))?;
    let wanted = stored::parse_file(&text).map_err(|why| Failure::usage(format!("{name}: {why}")))?;
    let revision = revision_in(&text);

    let replace = |current: &StoredSettings| {
        let changes = current.changes_to(&stored::unmasked(wanted.clone(), current));
        if changes.is_empty() || revision.is_none_or(|revision| revision == stored::revision(current)) {
            return Ok(wanted.clone());
        }
        let message = format!(
            "{name} is stale: the stored settings have changed since it was printed, and it would change {}",
            text::list(changes.keys())
        );
        Err(Failure::new(Exit::Rejected, message).hint(format!(
            "edit a new copy from `icefarm admin settings show`, or delete the file's line `{REVISION_PREFIX}...` to replace them anyway"
        )))
    };
    edit(session, dry_run, replace).await
}

/// The revision that `show` has printed into `text`. A person's own comment may begin with the same word, and may come first.
fn revision_in(text: &str) -> Option<&str> {
    let mut words =
        text.lines().filter_map(|line| line.trim().strip_prefix(REVISION_PREFIX)?.split_whitespace().next());
    words.find(|word| word.len() == REVISION_DIGITS && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

async fn show(session: &Session<'_>) -> Result<(), Failure> {
    let current = session.client.controls().await.map_err(|error| explain_refusal(session, ACTION, &error))?.settings;
    let StoredSettings(settings) = stored::masked(&current);
    if session.globals.json {
        return stdout::json(&api_json::StoredSettings { settings, keys: stored::keys().collect() });
    }

    let mut lines = format!(
        "{REVISION_PREFIX}{} (`apply` refuses this file once the settings have changed)\n",
        stored::revision(&current)
    );
    for key in stored::keys() {
        let _ = match settings.get(key) {
            Some(value) => writeln!(lines, "{key} = {value}"),
            None => writeln!(lines, "# {key} is not stored"),
        };
    }
    stdout::text(&lines)
}

async fn edit(
    session: &Session<'_>,
    dry_run: bool,
    edit: impl Fn(&StoredSettings) -> Result<StoredSettings, Failure>,
) -> Result<(), Failure> {
    // The cluster validates too, but its refusal would not count as wrong usage.
    let checked = |current: &StoredSettings| {
        let wanted = stored::unmasked(edit(current)?, current);
        stored::check(&wanted).map_err(Failure::usage)?;
        stored::check_changes(&current.changes_to(&wanted)).map_err(Failure::usage)?;
        Ok::<_, Failure>(wanted)
    };

    // The client repeats the edit if somebody else has changed the settings meanwhile, so only its last result counts.
    let last = RefCell::new(Ok(Default::default()));
    let attempt = |current: &StoredSettings| {
        let wanted = checked(current);
        let next = wanted.as_ref().ok().filter(|_| !dry_run).unwrap_or(current).clone();
        *last.borrow_mut() = wanted.map(|wanted| (current.clone(), wanted));
        next
    };
    session.client.edit_settings(attempt).await.map_err(|error| explain_refusal(session, ACTION, &error))?;
    let (before, after) = last.into_inner()?;
    report(session, dry_run, &before, &after)
}

fn report(
    session: &Session<'_>,
    dry_run: bool,
    before: &StoredSettings,
    after: &StoredSettings,
) -> Result<(), Failure> {
    let changed = before.changes_to(after);
    let [StoredSettings(before), StoredSettings(after)] = [before, after].map(stored::masked);
    let difference = |key: &String| Difference {
        what: key.clone(),
        before: before.get(key).cloned(),
        after: after.get(key).cloned(),
    };
    let changes: Vec<Difference> = changed.keys().map(difference).collect();

    if session.globals.json {
        let outcome = match (changes.is_empty(), dry_run) {
            (true, _) => "unchanged",
            (false, true) => "planned",
            (false, false) => "changed",
        };
        return stdout::json(&json!({
            "outcome": outcome,
            "changed": changed.keys().collect::<Vec<_>>(),
            "removed": changed.keys().filter(|key| !after.contains_key(*key)).collect::<Vec<_>>(),
            "changes": changes.iter().map(diff::to_json).collect::<Vec<_>>(),
            "settings": after,
        }));
    }
    if changes.is_empty() {
        return stdout::text("the stored settings say that already\n");
    }

    let mut lines = String::new();
    for Difference { what: key, before, after } in &changes {
        let [before, after] = [before, after].map(|value| value.as_deref().map(text::printable));
        let _ = match (before, after) {
            (Some(before), Some(after)) if dry_run => writeln!(lines, "{key} = {after}, instead of {before}"),
            (_, Some(after)) => writeln!(lines, "{key} = {after}"),
            (before, None) => {
                let verb = if dry_run { "would no longer be" } else { "is no longer" };
                writeln!(lines, "{key} {verb} stored: its default replaces {}", before.unwrap_or_default())
            }
        };
    }
    let end = if dry_run {
        format!("{} would change", text::count(changes.len() as u64, "key"))
    } else {
        "in force within five seconds; `icefarm admin status` names any process where it is not".to_owned()
    };
    stdout::text(&format!("{lines}{end}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_persons_comment_neither_hides_the_revision_nor_passes_for_one() {
        let revision = stored::revision(&StoredSettings::default());
        assert_eq!(revision_in(&format!("# revision 2 by Anna\n{REVISION_PREFIX}{revision}\n")), Some(&*revision));
        assert_eq!(revision_in("# revision 2027-01-08T10:00\n"), None);
    }
}
