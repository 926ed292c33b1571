//! Brings every trade with a recovered participant or coordinator to one outcome, so that nothing stays locked or in escrow.
//!
//! A participant does not record whether it committed or aborted. So if a recovered coordinator has lost its decision, the decision is
//! inferred from the players' trade books and the owners of the fields.

use super::{Discrepancy, Reconciler};
use crate::land::Land;
use crate::land::trades::{resolution_of, transfers};
use crate::page::LazyPage;
use crate::parts::activities::PendingErrand;
use crate::parts::activities::trade_book::Transaction;
use crate::parts::inbox::ReceivedErrands;
use crate::parts::inbox::intents::Intent;
use intershard::{Asker, Chore, Errand, Mark, Report, Site, Transfer};
use std::collections::BTreeSet;
use world::{Acorns, ChunkId, ErrandId, Millis, Offer, Outcome, PlayerName, TradeState};

/// The chunks that [`reconcile`](super::reconcile) reads: those with fields of a trade that is under way.
pub fn chunks_in_trades(lands: &[&Land]) -> BTreeSet<ChunkId> {
    let mut chunks = BTreeSet::new();
    let mut acceptors = BTreeSet::new();
    for land in lands {
        for ((_, acceptor), received) in land.parts.inbox.resident() {
            for intent in received.intents() {
                acceptors.insert(*acceptor);
                if let Intent::Fields(fields) = intent {
                    chunks.extend(fields.iter().map(|transfer| transfer.field.chunk()));
                }
            }
        }
        acceptors.extend(
            land.parts
                .activities
                .resident()
                .filter(|(_, activity)| !activity.book().is_settled())
                .map(|(player, _)| *player),
        );
    }
    let trades = lands
        .iter()
        .flat_map(|land| land.parts.activities.resident())
        .flat_map(|(_, activity)| activity.book().trades());
    for trade in trades.filter(|trade| acceptors.contains(&trade.offer.with)) {
        chunks.extend(transfers(&trade.offer).into_keys());
    }
    chunks
}

/// The rows that [`settle_pending`](super::settle_pending) may change for the trades that are under way: the activities of both players,
/// and the inbox rows of the participants.
pub fn rows_in_trades(lands: &[&Land]) -> BTreeSet<LazyPage> {
    let mut rows = BTreeSet::new();
    for land in lands {
        for (&(_, acceptor), received) in land.parts.inbox.resident() {
            for (_, other) in received.intents().filter_map(|intent| site_and_other_player(intent, acceptor)) {
                rows.extend([acceptor, other].map(LazyPage::Activity));
            }
        }

        for (&acceptor, activity) in land.parts.activities.resident() {
            for (.., offer) in activity.book().transactions() {
                let sites = transfers(offer).into_keys().map(Site::Chunk).chain([Site::Home(offer.id.by)]);
                rows.extend(sites.map(|site| LazyPage::Inbox(site.bucket(land.env.seed), acceptor)));
                rows.extend([acceptor, offer.id.by].map(LazyPage::Activity));
            }
        }
    }
    rows
}

/// How far a participant has got.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ParticipantState {
    NotAsked,
    Refused,
    Prepared,
    Resolved,
}

/// A transaction, as its coordinator and its participants have it.
struct OpenTransaction {
    id: ErrandId,
    transaction: Transaction,
    offer: Offer,
    /// The errand that prepares each participant, and that participant's progress.
    participants: Vec<(Errand, ParticipantState)>,
}

/// An intent that no transaction will resolve.
struct Orphan {
    site: Site,
    prepare: ErrandId,
    /// The other player of the trade.
    other: PlayerName,
    commits: bool,
}

impl Reconciler<'_, '_> {
    pub(super) fn settle_trades(&mut self) {
        // All evidence is read first, because resolving an intent changes it.
        let open = self.open_transactions();
        let orphans = self.orphans(&open);
        let decisions: Vec<Option<bool>> = open.iter().map(|open| self.decision(open)).collect();
        for (open, decision) in open.iter().zip(decisions) {
            self.settle_transaction(open, decision);
        }
        for Orphan { site, prepare, other, commits } in orphans {
            self.note_both(
                [prepare.player, other],
                if commits { Discrepancy::PartialTrade } else { Discrepancy::InterruptedTrade },
            );
            if self.is_recovered(site) {
                self.resolve(site, prepare, commits);
            } else {
                let settle =
                    PendingErrand::unfunded(Chore::Settle(site, prepare.number, commits), Asker::default(), None);
                self.land_mut(Site::Home(prepare.player)).activities_mut().send(prepare.player, settle);
            }
        }
    }

    fn open_transactions(&self) -> Vec<OpenTransaction> {
        let mut open = Vec::new();
        for (&player, activity) in self.lands().flat_map(|land| land.parts.activities.resident()) {
            for (number, transaction, offer) in activity.book().transactions() {
                let fields = transfers(offer).into_iter().map(|(chunk, fields)| Chore::HoldFields(chunk, fields));
                // `ActivitiesMut::accept` numbers the prepares in this order, each followed by its resolution.
                let prepares =
                    std::iter::once(Chore::HoldAcorns(offer.id)).chain(fields).zip((number + 1..).step_by(2));
                let participant = |(chore, number)| {
                    let errand =
                        Errand { id: ErrandId { player, number }, floor: 0, chore, funds: Acorns::ZERO, cause: None };
                    let progress = self.progress(&errand);
                    (errand, progress)
                };
                let (id, participants) = (ErrandId { player, number }, prepares.map(participant).collect());
                open.push(OpenTransaction { id, transaction: transaction.clone(), offer: offer.clone(), participants });
            }
        }
        open
    }

    fn progress(&self, prepare: &Errand) -> ParticipantState {
        let Some(received) = self.received(prepare.chore.site(), prepare.id.player) else {
            return ParticipantState::NotAsked;
        };
        match received.report(prepare.id).map(|report| report.outcome) {
            _ if received.has_intent(prepare.id.number) => ParticipantState::Prepared,
            Some(Outcome::Rejected(_)) => ParticipantState::Refused,
            Some(_) => ParticipantState::Resolved,
            None if received.has_ended(prepare.id.number) => ParticipantState::Resolved,
            None => ParticipantState::NotAsked,
        }
    }

    /// Whether the transaction commits; `None` if the votes still decide that.
    fn decision(&self, open: &OpenTransaction) -> Option<bool> {
        let has = |wanted: ParticipantState| open.participants.iter().any(|(_, progress)| *progress == wanted);
        let inferred = || !has(ParticipantState::Refused) && self.was_committed(&open.offer);
        open.transaction.decision().or_else(|| has(ParticipantState::Resolved).then(inferred))
    }

    /// Whether any participant has committed the trade of `offer`.
    fn was_committed(&self, offer: &Offer) -> bool {
        let is_done = |player: PlayerName| {
            self.land(Site::Home(player))
                .activities()
                .find_trade(&player, offer.id)
                .is_some_and(|trade| trade.state == TradeState::Done)
        };
        let has_moved = |transfer: Transfer| {
            let site = Site::Chunk(transfer.field.chunk());
            // A participant refuses if the field has changed hands in another way.
            self.land(site).field(transfer.field).owner == Some(transfer.to)
                && !self.received(site, offer.with).is_some_and(ReceivedErrands::has_just_refused)
        };
        is_done(offer.id.by) || is_done(offer.with) || transfers(offer).into_values().flatten().any(has_moved)
    }

    fn settle_transaction(&mut self, open: &OpenTransaction, mut decision: Option<bool>) {
        let OpenTransaction { id, transaction, offer, participants } = open;
        let (home, players) = (Site::Home(id.player), [offer.id.by, offer.with]);
        // Only the lost history of a recovered coordinator can have decided without it.
        let may_decide = self.is_recovered(home) && transaction.decision().is_none();
        for (prepare, progress) in participants {
            let site = prepare.chore.site();
            let has_voted_yes = decision == Some(true) || decision.is_none() && !transaction.awaits(prepare.id.number);
            if *progress == ParticipantState::NotAsked && has_voted_yes && self.is_recovered(site) {
                self.note_both(players, Discrepancy::InterruptedTrade);
                if self.prepare_again(offer, prepare) {
                    continue;
                }
                if may_decide && decision.is_none() {
                    decision = Some(false);
                } else {
                    self.note_both(players, Discrepancy::PartialTrade);
                }
            }
        }
        let Some(commits) = decision else { return };
        if may_decide {
            return self.decide(open, commits);
        }
        for (prepare, _) in participants {
            let (site, number) = (prepare.chore.site(), prepare.id.number);
            let is_finished = transaction.decision().is_some()
                && !transaction.awaits(number)
                && !transaction.awaits(resolution_of(number));
            if is_finished && self.is_recovered(site) && self.resolve(site, prepare.id, commits) {
                self.note_both(players, Discrepancy::InterruptedTrade);
            }
        }
    }

    /// Ends the vote of a recovered coordinator, which then sends its commits or aborts as usual.
    fn decide(&mut self, open: &OpenTransaction, commits: bool) {
        let home = Site::Home(open.id.player);
        if !commits {
            // A commit may precede the record of its votes in a consistent cut, but an abort may not.
            self.note_both([open.offer.id.by, open.offer.with], Discrepancy::InterruptedTrade);
            let concluded = self.land_mut(home).activities_mut().give_up(open.id);
            return self.note_ended(concluded);
        }
        for (prepare, _) in &open.participants {
            let yes = Report::new(prepare.id, Outcome::Agreed, Acorns::ZERO);
            let concluded = self.land_mut(home).conclude(&yes, Mark::default());
            self.note_ended(concluded);
        }
    }

    /// Repeats a vote that a recovered participant has forgotten. Returns whether it is yes again.
    fn prepare_again(&mut self, offer: &Offer, prepare: &Errand) -> bool {
        let site = prepare.chore.site();
        let land = self.land_mut(site);
        if let Site::Home(by) = site {
            land.activities_mut().update_activity(by, |activity| activity.book_mut().recall(offer));
        }
        // The offer had not expired when the vote was first cast.
        land.run(Millis(0), prepare).is_some_and(|run| run.report.outcome == Outcome::Agreed)
    }

    /// Commits or aborts an intent in a recovered land. Returns whether there was one.
    fn resolve(&mut self, site: Site, prepare: ErrandId, commits: bool) -> bool {
        let bucket = self.bucket(site);
        let land = self.land_mut(site);
        let Some(intent) = land.parts.inbox.take_intent(bucket, prepare) else {
            return false;
        };
        land.resolve(prepare.player, intent, commits);
        true
    }

    fn orphans(&self, open: &[OpenTransaction]) -> Vec<Orphan> {
        let covered: BTreeSet<ErrandId> =
            open.iter().flat_map(|open| &open.participants).map(|(prepare, _)| prepare.id).collect();
        let mut orphans = Vec::new();
        for (&(_, player), received) in self.lands().flat_map(|land| land.parts.inbox.resident()) {
            for (number, intent) in received.numbered_intents() {
                let prepare = ErrandId { player, number };
                let Some((site, other)) = site_and_other_player(intent, player) else { continue };
                if !covered.contains(&prepare) && (self.is_recovered(site) || self.is_recovered(Site::Home(player))) {
                    let commits = self.offer_of(intent, [player, other]).is_some_and(|offer| self.was_committed(offer));
                    orphans.push(Orphan { site, prepare, other, commits });
                }
            }
        }
        orphans
    }

    /// The latest offer from `other` to `acceptor` that `intent` may belong to.
    fn offer_of(&self, intent: &Intent, [acceptor, other]: [PlayerName; 2]) -> Option<&Offer> {
        let books = [acceptor, other]
            .into_iter()
            .filter_map(|player| self.land(Site::Home(player)).parts.activities.get(&player));
        let offers = books.flat_map(|activity| activity.book().trades()).map(|trade| &trade.offer);
        let matches = |offer: &&Offer| match intent {
            Intent::Acorns(trade, _) => offer.id == *trade,
            Intent::Fields(fields) => offer.id.by == other && transfers(offer).values().any(|listed| listed == fields),
        };
        offers.filter(|offer| offer.with == acceptor).filter(matches).max_by_key(|offer| offer.id.number)
    }

    fn note_both(&mut self, players: [PlayerName; 2], discrepancy: Discrepancy) {
        for player in players {
            self.note(player, discrepancy);
        }
    }
}

/// Where an intent is, and the player who trades with `acceptor`.
fn site_and_other_player(intent: &Intent, acceptor: PlayerName) -> Option<(Site, PlayerName)> {
    match intent {
        Intent::Acorns(trade, _) => Some((Site::Home(trade.by), trade.by)),
        Intent::Fields(fields) => {
            let transfer = fields.first()?;
            Some((
                Site::Chunk(transfer.field.chunk()),
                if transfer.from == acceptor { transfer.to } else { transfer.from },
            ))
        }
    }
}
