//! `icefarm admin audit`: what operators and services have done.

use super::vitals;
use crate::output::{Failure, stdout, text};
use crate::session::Session;
use actions::journal::EntryId;
use client::{AuditEntry, AuditQuery};
use world::PlayerName;

#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Examples:\n  icefarm admin audit\n  icefarm admin audit --player scrat --limit 1000 --json")]
pub struct AuditArgs {
    /// Only entries about this player
    #[arg(long = "player", id = "about", value_name = "NAME", value_parser = names::parse)]
    player: Option<PlayerName>,
    /// Only entries before the one with this id
    #[arg(long, value_name = "ID")]
    before: Option<EntryId>,
    /// At most this many entries
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    limit: u32,
}

pub async fn run(session: &Session<'_>, AuditArgs { player, before, limit }: AuditArgs) -> Result<(), Failure> {
    let player = match player {
        Some(typed) => Some(session.resolve(typed).await),
        None => None,
    };
    let (mut entries, mut wanted) = (Vec::<AuditEntry>::new(), limit);
    while wanted > 0 {
        let size = wanted.min(AuditQuery::MAX_LIMIT);
        let query = AuditQuery::new(player, entries.last().map(|entry| entry.id).or(before), size);
        let page = session.service().audit(query).await.map_err(|error| session.explain("admin audit", &error))?;
        wanted = if page.len() < size as usize { 0 } else { wanted - size };
        entries.extend(page);
    }

    let vitals = vitals::read(session).await;
    if let Some(offset) = vitals::time_offset(&vitals) {
        stdout::note(format!(
            "these times are the world's, which is {offset} the clock of `backup list` and --at (by {} s now, and by a sixteenth of an entry's age more then)",
            vitals.time_offset_ms.unsigned_abs() / 1_000
        ));
    }

    if session.globals.json {
        return stdout::json(&api_json::AuditLog::new(&entries, limit));
    }
    let Some(last) = entries.last() else { return stdout::text("the audit log has no such entry\n") };
    let header = ["when", "who", "token", "what", "why"].map(str::to_owned).to_vec();
    stdout::text(&text::table(&std::iter::once(header).chain(entries.iter().map(row)).collect::<Vec<_>>()))?;
    if entries.len() >= limit as usize {
        stdout::note(format!("for earlier entries, add --before {}", last.id));
    }
    Ok(())
}

fn row(entry: &AuditEntry) -> Vec<String> {
    let what = [
        Some(entry.verb.clone()),
        entry.player.map(|player| player.to_string()),
        Some(entry.detail.clone()).filter(|detail| !detail.is_empty()),
        entry.key.as_ref().map(|key| format!("(key {key})")),
        entry.rejected.map(|reason| format!("- rejected: {reason}")),
    ];
    let when = text::moment(entry.time);
    let (who, what) =
        (format!("{} {}", entry.role, entry.actor), what.into_iter().flatten().collect::<Vec<_>>().join(" "));
    [when, who, entry.token.to_string(), what, entry.reason.clone()]
        .iter()
        .map(|cell| text::printable(cell.trim_end()))
        .collect()
}
