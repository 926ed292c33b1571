//! Presents times, steps, audits and errors of the backup verbs, as text or as JSON.

use crate::args::Globals;
use crate::output::text::moment;
use crate::output::{Exit, Failure, stdout, text};
use archive::{Audit, Catalog, Error, Point};
use archive_io::{OpenError, Target};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use world::Millis;

/// Warns if `point` may not be the state that the operator means by `at`.
pub fn note_doubts(catalog: &Catalog, point: &Point, at: Option<Millis>) {
    let Some(distance) = at.map(|at| at.0.saturating_sub(point.ended.0)) else { return };
    if distance > Catalog::USUAL_DISTANCE_MS {
        stdout::note(format!("the nearest restore point is {} before --at", text::duration(distance)));
    }
    if let Some(later) = catalog.contradiction(point) {
        stdout::note(format!(
            "a clock was wrong: the point {} is older than the point {}; `icefarm admin backup list` has the true order",
            moment(point.ended),
            moment(later.ended)
        ));
    }
}

pub fn point_json(point: &Point) -> Value {
    let silent: Vec<u32> = point.silent.iter().map(|shard| shard.0).collect();
    json!({ "time": moment(point.ended), "began_ms": point.began.0, "ended_ms": point.ended.0, "record": point.record, "silent": silent })
}

pub fn audit_json(audit: &Audit) -> Value {
    json!({ "shards": audit.shards, "fields": audit.fields, "players": audit.players, "acorns": audit.totals.wallets.0 })
}

pub fn audit_text(audit: &Audit) -> String {
    let (fields, players) = (text::count(audit.fields, "owned field"), text::count(audit.players as u64, "player"));
    format!("{fields}, {players} and {} in their wallets", text::count(audit.totals.wallets.0, "acorn"))
}

/// Says for which keys new files are encrypted.
pub fn encryption(key_names: &BTreeSet<String>) -> String {
    if key_names.is_empty() { "not encrypted".to_owned() } else { format!("encrypted for {}", text::list(key_names)) }
}

/// Prints a step on stderr, or as a line of JSON. The work goes on even if nobody reads it.
pub fn step(globals: &Globals, json: &Value, text: &str) {
    if globals.json {
        let _ = stdout::json(json);
    } else {
        stdout::note(text);
    }
}

pub fn result(globals: &Globals, json: &Value, text: &str) -> Result<(), Failure> {
    if globals.json { stdout::json(json) } else { stdout::text(text) }
}

pub fn note_retry(error: &archive::StoreError) {
    crate::output::stdout::note(format!("{error}; retrying"));
}

impl From<OpenError> for Failure {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Create { .. } => Self::machine(error),
            OpenError::NoCredentials => Self::usage(error).hint(
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_METADATA_ENDPOINT for an instance's role",
            ),
            OpenError::Endpoint(_) => Self::usage(error).hint("write it as https://HOST or http://HOST:PORT"),
            _ => Self::usage(error),
        }
    }
}

/// Explains an error of an operation on the archive at `target`.
pub fn failure(target: &Target, error: &Error) -> Failure {
    let message = format!("{target}: {error}");
    match error {
        Error::Damaged { intact_until: Some(until), .. } => Failure::machine(message)
            .hint(format!("the last point that does not need this file is --at {}", moment(*until))),
        Error::Damaged { .. } => Failure::machine(message).hint(
            "earlier points may be intact: try `verify --at` with the times that `icefarm admin backup list` shows",
        ),
        Error::Store(_) | Error::LaterLevel(_) => Failure::machine(message),
        Error::Locked(_) => Failure::usage(message).hint(
            "name its file with a --key-file, after any new key; if it is lost, see \"The key\" in docs/operations.md",
        ),
        Error::Residency { .. } => {
            Failure::usage(error).hint("name nodes there with --node, or give --policy a file that changes only_in")
        }
        Error::Overwrites => {
            Failure::machine(message).hint("\"Backups\" in docs/operations.md says what a store needs")
        }
        Error::LaterFormat { .. } => Failure::machine(message).hint("use the version that wrote the archive"),
        Error::Empty => Failure::usage(message).hint("`icefarm admin backup create` makes one"),
        Error::NoPoint { earliest: Some(earliest) } => {
            Failure::usage(message).hint(format!("its earliest is {}", moment(*earliest)))
        }
        Error::NoPoint { earliest: None } => Failure::usage(message).hint("no backup into it was completed"),
        Error::OtherWorld => {
            Failure::usage(message).hint("each cluster needs a target of its own, and so does a restored one")
        }
        Error::Fenced => Failure::machine(message).hint("stop that one first, or name another target"),
        Error::NotAllowed(_)
        | Error::BelowLevel
        | Error::Unavailable(_)
        | Error::RolledBack
        | Error::Abandoned { .. }
        | Error::Refused(_)
        | Error::Pages(_)
        | Error::Database(_)
        | Error::Inconsistent(_) => cluster_failure(error),
    }
}

/// Explains an error that is not the archive's.
pub fn cluster_failure(error: &Error) -> Failure {
    match error {
        Error::NotAllowed(_) => Failure::new(Exit::NotAllowed, error.to_string()),
        Error::BelowLevel => Failure::usage(error).hint("upgrade every node, and run `icefarm admin upgrade finalize`"),
        Error::Unavailable(_) | Error::RolledBack => {
            Failure::new(Exit::Unavailable, error.to_string()).hint("`icefarm admin status` shows what is down")
        }
        Error::Abandoned { .. } => Failure::usage(error).hint(
            "leave --archive out, or add --at with a time before that copy was made; `icefarm admin restore` returns to the abandoned history",
        ),
        Error::Refused(_) | Error::OtherWorld => Failure::usage(error),
        Error::Residency { .. } => Failure::usage(error)
            .hint("add a node there, or change only_in with `icefarm admin policy apply`; if the directory has no quorum, give that file to --policy"),
        Error::Pages(error) if error.is_full() => {
            Failure::machine("the disk is full").hint("free some space, and run this again")
        }
        _ => Failure::machine(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use api_json::times::parse_moment;

    #[test]
    fn a_moment_needs_a_zone_and_reads_back_as_printed() {
        let christmas = Millis(1_798_135_200_000);
        for text in
            ["2026-12-24T18:00:00Z", "2026-12-24 19:00:00+01:00", "1798135200", " @1798135200 ", &moment(christmas)]
        {
            assert_eq!(parse_moment(text), Ok(christmas), "{text}");
        }
        for text in ["2026-12-24T18:00:00", "2026-12-24", "1798135200000", "1969-12-31T00:00:00Z", "yesterday", ""] {
            assert!(parse_moment(text).is_err(), "{text}");
        }
    }
}
