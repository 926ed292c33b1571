//! The export of a player's data.

use crate::accounts::Account;
use crate::channels::QuotedLine;
use crate::documents::ExportedDocument;
use crate::progress::Progress;
use crate::trade::Trade;
use crate::{Event, Field, schemas};
use client::Omission;
use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;
use wire::history::FeedEvent;
use world::{EventKind, RuleBook};

/// Everything that the world holds about a player, except what `missing` lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
pub struct PlayerExport {
    #[ts(type = "\"ok\"")]
    #[schema(schema_with = schemas::ok)]
    outcome: &'static str,
    player: Account,
    fields: Vec<Field>,
    /// The open trades, and the last ones that have ended.
    trades: Vec<Trade>,
    progress: Progress,
    /// The documents on the player and on the player's fields. A player's own export lacks those that only services read.
    #[ts(as = "Option<Vec<ExportedDocument>>", optional)]
    documents: Vec<ExportedDocument>,
    /// The lines in the channels on the player, with the same exception.
    #[ts(as = "Option<Vec<QuotedLine>>", optional)]
    lines: Vec<QuotedLine>,
    /// The player's timers. A player's own export lacks them.
    #[ts(as = "Option<Vec<crate::Timer>>", optional)]
    timers: Vec<crate::Timer>,
    /// What operators and services have done to the player, the latest first.
    actions: Vec<PlayerAction>,
    /// The events that name the player, the latest first; at most 10,000.
    events: Vec<Event>,
    /// The fields that the player has cheered, according to `events`.
    cheers: Vec<PlayerCheer>,
    /// The player's place in each ranking that lists the player.
    scores: Vec<PlayerScore>,
    /// What this export lacks, and why. It is empty if the export is complete.
    missing: Vec<MissingData>,
}

/// A cheer that the player has given.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct PlayerCheer {
    x: u32,
    y: u32,
    #[ts(type = "number")]
    time_ms: u64,
}

/// The player's place in one ranking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct PlayerScore {
    /// `land`, `harvest` or `cheers`.
    board: &'static str,
    /// `all`, `week` or `last_week`.
    period: &'static str,
    #[ts(type = "number")]
    rank: u64,
    #[ts(type = "number")]
    score: u64,
}

/// Something that an export lacks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct MissingData {
    /// The members of the export that may be incomplete.
    parts: Vec<&'static str>,
    /// `no_history`, `not_allowed`, `unavailable`, `behind`, `retention`, `gap`, `limit` or `banned`.
    reason: &'static str,
    /// The same for people, and what helps.
    detail: &'static str,
}

impl From<&Omission> for MissingData {
    fn from(omission: &Omission) -> Self {
        let (reason, detail) = match omission {
            Omission::NoHistory => ("no_history", "no history service is connected, and only it keeps these"),
            Omission::NotAllowed => ("not_allowed", "this token lacks the verb `events`: add it, or export over HTTP"),
            Omission::Behind => {
                ("behind", "the history service lags, so the latest may be missing: export again later")
            }
            Omission::Retention => (
                "retention",
                "earlier events have expired, or precede the feed; of an earlier cheer, the field keeps only a hash",
            ),
            Omission::Gap => ("gap", "the history service has missed some events, and nothing keeps them"),
            Omission::Limit => ("limit", "these are the latest events: `GET /v1/events?player=NAME` has all, in pages"),
            Omission::Banned => ("banned", "a banned player is not ranked"),
            _ => ("unavailable", "the history service has not answered in time: export again later"),
        };
        let parts = match omission {
            Omission::Banned => vec!["scores"],
            Omission::Retention | Omission::Limit => vec!["events", "cheers"],
            _ => vec!["events", "cheers", "scores"],
        };
        Self { parts, reason, detail }
    }
}

/// An entry of the audit log, as the player concerned may see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema, TS)]
struct PlayerAction {
    #[ts(type = "number")]
    time_ms: u64,
    action: String,
    detail: String,
    /// Why it had no effect; `null` if it was done.
    rejected: Option<&'static str>,
}

impl PlayerExport {
    /// Converts the SDK's result, with names from `rules`.
    pub fn new(export: &client::Export, rules: &RuleBook) -> Self {
        let action = |entry: &client::AuditEntry| PlayerAction {
            time_ms: entry.time.0,
            action: entry.verb.clone(),
            detail: entry.detail.clone(),
            rejected: entry.rejected,
        };
        let cheer = |FeedEvent { event, time, .. }: &FeedEvent| {
            let is_own = event.kind == EventKind::Cheered && event.player == Some(export.account.name);
            event.field.filter(|_| is_own).map(|field| PlayerCheer { x: field.x(), y: field.y(), time_ms: time.0 })
        };
        let score = |it: &client::Score| PlayerScore {
            board: it.board.word(),
            period: it.period.word(),
            rank: it.rank,
            score: it.score,
        };

        let history = &export.history;
        Self {
            outcome: "ok",
            player: (&export.account).into(),
            fields: export.fields.iter().map(|field| Field::new(field, rules)).collect(),
            trades: export.trades.iter().map(Trade::from).collect(),
            progress: Progress::new(&export.progress, rules),
            documents: export.documents.iter().map(ExportedDocument::from).collect(),
            lines: export.lines.iter().map(QuotedLine::from).collect(),
            timers: export.timers.iter().map(crate::Timer::from).collect(),
            actions: export.actions.iter().map(action).collect(),
            events: history.events.iter().map(|event| Event::new(event, rules)).collect(),
            cheers: history.events.iter().filter_map(cheer).collect(),
            scores: history.scores.iter().map(score).collect(),
            missing: history.omissions.iter().map(MissingData::from).collect(),
        }
    }
}
