//! The bans, revocations, deletions and removals of lines that a restore applies again: the options that leave some out, and the list of them.

use super::present;
use crate::args::Globals;
use crate::output::{Failure, stdout, text};
use archive::{LaterAccess, Skipped};
use serde_json::json;
use std::collections::BTreeMap;
use world::access::AccessEntry;
use world::{AccountStatus, PlayerName};

/// The text names this many players of each kind. JSON has all.
const MAX_NAMES: usize = 50;

#[derive(Clone, Debug, clap::Args)]
pub struct SkipArgs {
    /// Bring back the players who were deleted after the restore point
    #[arg(long = "skip-deletions")]
    deletions: bool,
    /// Leave out the bans after the restore point
    #[arg(long = "skip-bans")]
    bans: bool,
    /// Bring back the lines that were removed after the restore point
    #[arg(long = "skip-removals")]
    removals: bool,
    /// Leave out this player's later ban or deletion; once for each player
    #[arg(long = "skip-player", value_name = "NAME")]
    players: Vec<PlayerName>,
}

impl SkipArgs {
    pub fn skipped(&self) -> Skipped {
        let players = self.players.iter().copied().collect();
        Skipped { deletions: self.deletions, bans: self.bans, removals: self.removals, players }
    }
}

/// Lists what was applied and what was left out. Fails if a named player is not among the latter, which suggests a typing error.
pub fn report(globals: &Globals, args: &SkipArgs, later: &LaterAccess) -> Result<(), Failure> {
    let mut changes: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (kind, name) in later.changed.iter().filter_map(describe) {
        changes.entry(kind).or_default().push(name);
    }
    if !changes.is_empty() {
        let lines: Vec<String> =
            changes.iter().map(|(kind, all)| format!("  {}: {}", kind.replace('_', " "), names(all))).collect();
        let text = format!(
            "applied the later bans, revocations and deletions again (--skip-deletions, --skip-bans and --skip-player leave some out):\n{}",
            lines.join("\n")
        );
        present::step(
            globals,
            &json!({ "outcome": "reapplied", "entries": later.changed.len(), "changes": changes }),
            &text,
        );
    }

    let lines: Vec<String> =
        later.removed.iter().map(|line| format!("line {} in {}", line.number, line.channel)).collect();
    if !lines.is_empty() {
        let text = format!("removed {} again (--skip-removals leaves that out)", text::printable(&names(&lines)));
        present::step(globals, &json!({ "outcome": "removed_lines", "lines": lines }), &text);
    }

    let skipped: Vec<String> = later.skipped.iter().map(ToString::to_string).collect();
    if !skipped.is_empty() {
        let text = format!("left out the ban or deletion of {}", names(&skipped));
        present::step(globals, &json!({ "outcome": "skipped", "players": skipped }), &text);
    }
    if let Some(damage) = &later.damage {
        stdout::note(format!(
            "bans, revocations, deletions, removals and rotations after this point may be missing: {damage}"
        ));
    }

    match args.players.iter().find(|player| !later.skipped.contains(player)) {
        Some(player) => Err(Failure::usage(format!(
            "--skip-player {player}: no such player was banned or deleted after this point"
        ))
        .hint("write the name exactly as it is listed, or choose an earlier --at")),
        None => Ok(()),
    }
}

fn describe(entry: &AccessEntry) -> Option<(&'static str, String)> {
    Some(match entry {
        AccessEntry::Horizon(_) => return None,
        AccessEntry::Token(token) | AccessEntry::ExpiringToken(token, _) => ("revoked_tokens", token.to_string()),
        AccessEntry::Player(player, standing) => match standing.status {
            AccountStatus::Active if standing.terms.deletion.is_some() => ("to_be_deleted", player.to_string()),
            AccountStatus::Active => ("signed_out_or_unbanned", player.to_string()),
            AccountStatus::Banned => ("banned", player.to_string()),
            _ => ("deleted", player.to_string()),
        },
    })
}

fn names(all: &[String]) -> String {
    let others = (all.len() > MAX_NAMES).then(|| format!("{} others (see --json)", all.len() - MAX_NAMES));
    text::list(all.iter().take(MAX_NAMES).chain(&others))
}
