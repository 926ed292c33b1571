//! Hides the names of deleted players from players and the public.
//!
//! Stored events and trades keep the names, because services and operators may read them. The access list says for good who is deleted,
//! so answers are redacted as they leave: by a gateway, by a node for a player's own connection, and by a service that exports.

use crate::{Export, PlayerReport, ProgressReport};
use actions::ActionOutcome;
use auth::Gate;
use std::collections::BTreeSet;
use std::fmt::Debug;
use wire::history::{FeedEvent, HistoryAnswer, HistoryQuery, HistoryReply, Ranking, RankingPart};
use wire::records::RecordReply;
use wire::stream::Update;
use wire::{AnswerBody, Reply};
use world::Progress;
use world::{Outcome, PlayerName, Trade};

/// Stands for every deleted player. Nobody can register a name that begins with a tilde.
const DELETED_PLAYER: &str = "~deleted";

/// Knows who is deleted.
pub trait Deletions: Debug + Sync {
    /// Whether the deletion of this player has begun.
    fn is_deleted(&self, player: PlayerName) -> bool;
}

impl Deletions for Gate {
    fn is_deleted(&self, player: PlayerName) -> bool {
        self.standing(player).status.is_deleted()
    }
}

impl Deletions for BTreeSet<PlayerName> {
    fn is_deleted(&self, player: PlayerName) -> bool {
        self.contains(&player)
    }
}

/// Redacts answers.
#[derive(Clone, Copy, Debug)]
pub struct Redaction<'a>(pub &'a dyn Deletions);

impl Redaction<'_> {
    /// Whether the name is hidden.
    pub fn hides(self, player: PlayerName) -> bool {
        self.0.is_deleted(player)
    }

    /// Makes a query by a hidden name find nothing. Filtering its reply would not do: the reply's cursor points at the player's events.
    pub fn query(self, query: &mut HistoryQuery) {
        match query {
            HistoryQuery::Events(query) => self.names(query.filter.player.iter_mut().chain(&mut query.filter.inbox)),
            HistoryQuery::Ranking(query) => self.names(&mut query.around),
            HistoryQuery::Scores(query) => match &mut query.part {
                RankingPart::Around(player) => self.names([player]),
                RankingPart::Among(players) => self.names(players),
                _ => {}
            },
            HistoryQuery::News(_) | HistoryQuery::NewsOf(..) => {}
        }
    }

    /// Whether [`Redaction::answer`] can change this answer. Most answers are about fields, and need no copy.
    pub fn concerns(body: &AnswerBody) -> bool {
        match body {
            AnswerBody::Applied { outcome, .. } | AnswerBody::Settled { outcome, .. } => {
                matches!(outcome, Outcome::Trade(_))
            }
            AnswerBody::Read { reply, .. } => matches!(reply, Reply::Trades(_) | Reply::Record(_)),
            AnswerBody::Push(_) | AnswerBody::History(_) | AnswerBody::Acted(..) => true,
            _ => false,
        }
    }

    /// Redacts a node's answer.
    pub fn answer(self, body: &mut AnswerBody) {
        match body {
            AnswerBody::Applied { outcome, .. } | AnswerBody::Settled { outcome, .. } => self.outcome(outcome),
            AnswerBody::Read { reply, .. } => self.reply(reply),
            AnswerBody::Acted(acted, _) => {
                if let Ok(ActionOutcome::Progress(progress)) = &mut acted.outcome {
                    self.block_list(progress);
                }
            }
            AnswerBody::Push(push) => {
                for (_, update) in &mut push.updates {
                    if let Update::State { reply, .. } = update {
                        self.reply(reply);
                    }
                }
            }
            AnswerBody::History(answer) => match &mut **answer {
                HistoryAnswer::Reply(HistoryReply::Events(page)) => self.events(&mut page.events),
                HistoryAnswer::Reply(HistoryReply::Ranking(ranking)) => self.ranking(ranking),
                HistoryAnswer::Reply(HistoryReply::Failed(_) | HistoryReply::News(_)) | HistoryAnswer::Calls(_) => {}
            },
            _ => {}
        }
    }

    /// Removes the values of deleted players' documents and lines from a page of events. This holds for every reader.
    pub fn quoted_values(self, body: &mut AnswerBody) {
        let AnswerBody::History(answer) = body else { return };
        let HistoryAnswer::Reply(HistoryReply::Events(page)) = &mut **answer else { return };
        for FeedEvent { event, .. } in &mut page.events {
            if event.quoted_player().is_some_and(|player| self.hides(player)) {
                *event = event.clone().without_value();
            }
        }
    }

    /// A service hands an export to its player, unless there is no such player any more.
    pub fn export(self, export: &mut Export) {
        if !export.account.status.is_deleted() {
            self.events(&mut export.history.events);
            self.trades(&mut export.trades);
            self.progress(&mut export.progress);
        }
    }

    /// Redacts events.
    pub fn events(self, events: &mut [FeedEvent]) {
        for FeedEvent { event, .. } in events {
            let owner = event.state.as_mut().and_then(|state| state.owner.as_mut());
            self.names([event.player.as_mut(), event.other.as_mut(), owner].into_iter().flatten());
            self.trades(event.trade.as_deref_mut());
        }
    }

    /// The history service drops a deleted player from the rankings, but it may lag.
    pub fn ranking(self, ranking: &mut Ranking) {
        self.names(ranking.entries.iter_mut().map(|entry| &mut entry.player));
    }

    /// Redacts trades.
    pub fn trades<'t>(self, trades: impl IntoIterator<Item = &'t mut Trade>) {
        for Trade { offer, .. } in trades {
            // Two deleted players' offers may have the same number, and clients tell trades apart by their ids.
            if self.hides(offer.id.by) {
                offer.id.number = offer.until.0;
            }
            self.names([&mut offer.id.by, &mut offer.with]);
        }
    }

    /// A deleted player makes no offers, so the entry in a block list means nothing.
    pub fn progress(self, progress: &mut ProgressReport) {
        progress.blocked.retain(|player| !self.hides(*player));
    }

    /// Redacts a player's own state.
    pub fn player(self, report: &mut PlayerReport) {
        self.trades(&mut report.trades);
        self.progress(&mut report.progress);
    }

    /// Redacts a command's outcome.
    pub fn outcome(self, outcome: &mut Outcome) {
        if let Outcome::Trade(trade) = outcome {
            self.trades([&mut **trade]);
        }
    }

    fn reply(self, reply: &mut Reply) {
        match reply {
            Reply::Trades(trades) => self.trades(trades),
            Reply::Record(record) => match &mut **record {
                RecordReply::Player(state) => {
                    self.trades(&mut state.trades);
                    self.block_list(&mut state.progress);
                }
                RecordReply::Progress(progress) => self.block_list(progress),
                _ => {}
            },
            _ => {}
        }
    }

    fn block_list(self, progress: &mut Progress) {
        for player in progress.blocked().iter().copied().filter(|player| self.hides(*player)).collect::<Vec<_>>() {
            progress.unblock(player);
        }
    }

    fn names<'n>(self, names: impl IntoIterator<Item = &'n mut PlayerName>) {
        for name in names.into_iter().filter(|name| self.hides(**name)) {
            *name = PlayerName::new(DELETED_PLAYER).expect("a short ASCII name");
        }
    }
}
