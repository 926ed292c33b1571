//! Hides the names of deleted players from players and the public.
//!
//! Stored events and trades keep the names, because services and operators may read them. The access list says for good who is deleted,
//! so answers are redacted as they leave: by a gateway, and by a node for a player's own connection.

use auth::Gate;
use client::{PlayerReport, ProgressReport};
use wire::accounts::RecordReply;
use wire::history::{FeedEvent, HistoryAnswer, HistoryQuery, HistoryReply, Ranking};
use wire::stream::Update;
use wire::{AnswerBody, Reply};
use world::{Outcome, PlayerName, Trade};

/// Stands for every deleted player. Nobody can register a name that begins with a tilde.
const DELETED_PLAYER: &str = "~deleted";

/// Redacts by the access list of a gate.
#[derive(Clone, Copy, Debug)]
pub struct Redaction<'a>(pub &'a Gate);

impl Redaction<'_> {
    /// Whether the name is hidden.
    pub fn hides(self, player: PlayerName) -> bool {
        self.0.standing(player).status.is_deleted()
    }

    /// Makes a query by a hidden name find nothing. Filtering its reply would not do: the reply's cursor points at the player's events.
    pub fn query(self, query: &mut HistoryQuery) {
        match query {
            HistoryQuery::Events(query) => self.names(query.filter.player.iter_mut().chain(&mut query.filter.inbox)),
            HistoryQuery::Ranking(query) => self.names(&mut query.around),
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
            AnswerBody::Push(_) | AnswerBody::History(_) => true,
            _ => false,
        }
    }

    /// Redacts a node's answer.
    pub fn answer(self, body: &mut AnswerBody) {
        match body {
            AnswerBody::Applied { outcome, .. } | AnswerBody::Settled { outcome, .. } => self.outcome(outcome),
            AnswerBody::Read { reply, .. } => self.reply(reply),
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

    pub(crate) fn events(self, events: &mut [FeedEvent]) {
        for FeedEvent { event, .. } in events {
            let owner = event.state.as_mut().and_then(|state| state.owner.as_mut());
            self.names([event.player.as_mut(), event.other.as_mut(), owner].into_iter().flatten());
            self.trades(event.trade.as_deref_mut());
        }
    }

    /// The history service drops a deleted player from the rankings, but it may lag.
    pub(crate) fn ranking(self, ranking: &mut Ranking) {
        self.names(ranking.entries.iter_mut().map(|entry| &mut entry.player));
    }

    pub(crate) fn trades<'t>(self, trades: impl IntoIterator<Item = &'t mut Trade>) {
        for Trade { offer, .. } in trades {
            // Two deleted players' offers may have the same number, and clients tell trades apart by their ids.
            if self.hides(offer.id.by) {
                offer.id.number = offer.until.0;
            }
            self.names([&mut offer.id.by, &mut offer.with]);
        }
    }

    /// A deleted player makes no offers, so the entry in a block list means nothing.
    pub(crate) fn progress(self, progress: &mut ProgressReport) {
        progress.blocked.retain(|player| !self.hides(*player));
    }

    pub(crate) fn player(self, report: &mut PlayerReport) {
        self.trades(&mut report.trades);
        self.progress(&mut report.progress);
    }

    pub(crate) fn outcome(self, outcome: &mut Outcome) {
        if let Outcome::Trade(trade) = outcome {
            self.trades([&mut **trade]);
        }
    }

    fn reply(self, reply: &mut Reply) {
        if let Reply::Trades(trades) = reply {
            self.trades(trades);
        } else if let Reply::Record(record) = reply
            && let RecordReply::Player(state) = &mut **record
        {
            self.trades(&mut state.trades);
        }
    }

    fn names<'n>(self, names: impl IntoIterator<Item = &'n mut PlayerName>) {
        for name in names.into_iter().filter(|name| self.hides(**name)) {
            *name = PlayerName::new(DELETED_PLAYER).expect("a short ASCII name");
        }
    }
}
