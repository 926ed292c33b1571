//! The coordinator of a trade's atomic commit, on the accepting player's shard: sends the prepares, counts the votes, and sends the commits
//! or aborts.
//!
//! The outcome is a function of the votes, each of which is durable in its participant's log. So a new leader of the coordinating shard
//! collects the same votes and reaches the same outcome. The one exception is an abort after a time-out: see [`ActivitiesMut::give_up`].

use super::transfers;
use crate::land::borrows::{AccountsMut, ActivitiesMut, ActivitiesRef};
use crate::parts::activities::PendingErrand;
use crate::parts::activities::trade_book::{Phase, Transaction, Votes};
use intershard::{Asker, Chore, Concluded, Debt, Errand, Mark, Site};
use world::play::spending;
use world::progress::Tally;
use world::{Acorns, Bucket, ErrandId, EventKind, Millis, Outcome, PlayerName, Rejection, Trade, TradeId, TradeState};

/// The consequences of a unanimous vote, computed before the votes are in the coordinator's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decided {
    /// The transaction, on which the requester waits.
    pub waited: ErrandId,
    /// The outcome.
    pub outcome: Outcome,
    /// The log positions of the votes.
    pub marks: Vec<Mark>,
    /// The errands that commit the intents.
    pub hand_overs: Vec<Errand>,
}

/// The number that is reserved for the errand that commits or aborts `prepare`.
pub(crate) fn resolution_of(prepare: u64) -> u64 {
    prepare + 1
}

/// The state of an offer after a participant has voted no.
fn state_after(refusal: Rejection) -> TradeState {
    match refusal {
        // `UnderWay` means that the participant is still aborting an earlier attempt, which leaves the offer open.
        Rejection::TradeEnded { state, .. } if state != TradeState::UnderWay => state,
        Rejection::NoSuchTrade { .. } => TradeState::Withdrawn,
        _ => TradeState::Open,
    }
}

/// Whether the refusal of this chore shows that a field is no longer what was offered.
fn has_lapsed(chore: &Chore, refusal: Rejection) -> bool {
    matches!((chore, refusal), (Chore::HoldAppraised(..), Rejection::TradeEnded { .. } | Rejection::NotOwner { .. }))
}

impl AccountsMut<'_> {
    /// Pays escrowed acorns of a player of this land to another player.
    pub(super) fn pay(&mut self, player: PlayerName, amount: Acorns, to: PlayerName) -> Option<Debt> {
        self.release_escrow(player, amount, amount);
        self.ledger.bring(amount);
        let from = Bucket::of_player(self.env.seed, &player);
        self.ledger.pay_out((from, to), amount, Tally::NONE);
        (amount > Acorns::ZERO).then_some((from, to))
    }
}

impl ActivitiesRef<'_> {
    /// The transaction that a pending errand belongs to.
    pub fn transaction_of(self, id: ErrandId) -> Option<ErrandId> {
        let number = self.activities.peek(&id.player)?.pending(id.number)?.transaction?;
        Some(ErrandId { number, ..id })
    }

    /// Whether a transaction still lacks votes. `known` says which reports have arrived but are not in the log yet.
    pub fn lacks_votes(self, id: ErrandId, known: impl Fn(ErrandId) -> bool) -> bool {
        let found = self.activities.peek(&id.player).and_then(|activity| activity.book().transaction(id.number));
        found.is_some_and(|Transaction { phase, outstanding, .. }| {
            matches!(phase, Phase::Preparing(_)) && outstanding.iter().any(|&number| !known(ErrandId { number, ..id }))
        })
    }

    /// The outcome and the commit errands of the transaction that the prepare `id` belongs to, if every participant has voted yes. `agreed`
    /// returns the log position of a yes vote that is not in this log yet.
    ///
    /// The votes determine the outcome, so the leader may answer and send the commits at once: any later leader would do the same.
    pub fn decided(self, id: ErrandId, agreed: impl Fn(ErrandId) -> Option<Mark>) -> Option<Decided> {
        let activity = self.activities.peek(&id.player)?;
        let number = activity.pending(id.number)?.transaction?;
        let txn = activity.book().transaction(number)?;
        let Phase::Preparing(votes) = &txn.phase else { return None };
        let id_of = |number| ErrandId { player: id.player, number };
        let vote = |&prepare: &u64| Some((prepare, (activity.pending(prepare)?.chore.site(), agreed(id_of(prepare))?)));
        let missing: Option<Votes> = txn.outstanding.iter().map(vote).collect();
        let votes: Votes = votes.clone().into_iter().chain(missing?).collect();
        let commit = |(&prepare, (site, _)): (&u64, &(Site, Mark))| Errand {
            cause: None,
            id: id_of(resolution_of(prepare)),
            floor: activity.floor(),
            chore: Chore::Settle(*site, prepare, true),
            funds: Acorns::ZERO,
        };
        let offer = activity.book().trade(txn.trade)?.offer.clone();
        Some(Decided {
            waited: id_of(number),
            outcome: Outcome::Trade(Box::new(Trade { offer, state: TradeState::Done })),
            marks: votes.values().map(|(_, mark)| *mark).collect(),
            hand_overs: votes.iter().map(commit).collect(),
        })
    }
}

impl ActivitiesMut<'_> {
    /// Begins a transaction: escrows the accepting player's acorns, and sends a prepare to every participant.
    pub(super) fn accept(
        &mut self,
        now: Millis,
        player: PlayerName,
        id: TradeId,
        asker: Asker,
    ) -> Result<ErrandId, Rejection> {
        let offer = self.view().open_offer(now, &player, id)?.offer.clone();
        if offer.with != player {
            return Err(Rejection::NoSuchTrade { trade: id });
        }
        spending::check_gift(&self.env.rules, player, self.view().accounts().balance(&player), offer.wants.acorns)?;
        self.admit_errand(player, offer.wants.acorns)?;
        let versions = self.activities.get(&player).and_then(|activity| activity.book().appraisals().versions(id));
        let prepares = transfers(&offer).into_iter().map(|(chunk, fields)| match versions {
            Some(versions) => {
                let here = versions.iter().filter(|(field, _)| field.chunk() == chunk);
                Chore::HoldAppraised(chunk, fields, id, here.copied().collect())
            }
            None => Chore::HoldFields(chunk, fields),
        });
        let chores: Vec<Chore> = std::iter::once(Chore::HoldAcorns(id)).chain(prepares).collect();
        let number = self.update_activity(player, |activity| {
            let number = activity.take_number();
            let outstanding = chores.into_iter().map(|chore| {
                let prepare = activity.send(PendingErrand::unfunded(chore, asker, Some(number)));
                let resolution = activity.take_number();
                debug_assert_eq!(resolution, resolution_of(prepare));
                prepare
            });
            let outstanding = outstanding.collect();
            let phase = Phase::Preparing(Votes::new());
            let txn = Transaction { trade: id, asker: Some(asker), funds: offer.wants.acorns, phase, outstanding };
            activity.book_mut().insert_transaction(number, txn);
            number
        });
        self.set_trade_state(player, id, TradeState::UnderWay);
        Ok(ErrandId { player, number })
    }

    /// Aborts a transaction whose votes have timed out; `None` if it is no longer being prepared.
    ///
    /// No commit may have been sent for it, which only the leader that began the transaction can know.
    pub fn give_up(&mut self, id: ErrandId) -> Option<Concluded> {
        let txn = self.activities.peek(&id.player)?.book().transaction(id.number)?;
        let Transaction { trade, phase: Phase::Preparing(_), .. } = *txn else { return None };
        Some(self.advance(id, None, &Outcome::Rejected(Rejection::Unanswered { trade }), Mark::default()))
    }

    /// Advances transaction `id` with the report of one `errand`, produced at `mark`, or aborts it without one.
    pub(crate) fn advance(
        &mut self,
        id: ErrandId,
        errand: Option<(u64, &Chore)>,
        outcome: &Outcome,
        mark: Mark,
    ) -> Concluded {
        let ErrandId { player, number } = id;
        let mut concluded = Concluded::default();
        let txn = self.update_activity(player, |activity| activity.book_mut().take_transaction(number));
        let Some(mut txn) = txn else { return concluded };
        if let Some((number, _)) = errand {
            txn.outstanding.remove(&number);
        }
        // The report of a prepare is a vote.
        let vote = errand.filter(|(_, chore)| !matches!(chore, Chore::Settle(..)));
        let vote = vote.map(|(number, chore)| (number, (chore.site(), mark)));
        let is_last = txn.outstanding.is_empty();
        // The intents to commit or abort now.
        let mut to_resolve = Votes::new();
        let mut commit = false;
        let mut lapsed = false;
        let refusal = if let Outcome::Rejected(why) = outcome { Some(why) } else { None };
        match (&mut txn.phase, refusal) {
            (Phase::Preparing(votes), Some(why)) => {
                to_resolve = std::mem::take(votes);
                txn.phase = Phase::Aborting;
                self.accounts_mut().release_escrow(player, std::mem::take(&mut txn.funds), Acorns::ZERO);
                lapsed = errand.is_some_and(|(_, chore)| has_lapsed(chore, *why));
                self.set_trade_state(player, txn.trade, if lapsed { TradeState::Expired } else { state_after(*why) });
                if lapsed {
                    self.emit_trade(EventKind::TradeLapsed, player, txn.trade);
                }
                concluded.ended = txn.asker.take().map(|asker| (asker, id, Outcome::Rejected(*why), Vec::new()));
            }
            (Phase::Preparing(votes), None) => {
                votes.extend(vote);
                if is_last {
                    (to_resolve, commit) = (std::mem::take(votes), true);
                    txn.phase = Phase::Committing;
                    self.set_trade_state(player, txn.trade, TradeState::Done);
                    self.emit_trade(EventKind::Traded, player, txn.trade);
                    concluded.owes = self.accounts_mut().pay(player, std::mem::take(&mut txn.funds), txn.trade.by);
                    let marks = to_resolve.values().map(|(_, mark)| *mark).collect();
                    let trade = self.view().find_trade(&player, txn.trade).cloned();
                    let outcome = trade.map_or(Outcome::Agreed, |trade| Outcome::Trade(Box::new(trade)));
                    concluded.ended = txn.asker.take().map(|asker| (asker, id, outcome, marks));
                }
            }
            (Phase::Aborting, Some(_)) | (Phase::Committing, _) => {}
            (Phase::Aborting, None) => to_resolve.extend(vote),
        }
        self.update_activity(player, |activity| {
            for (prepare, (site, _)) in to_resolve {
                let chore = Chore::Settle(site, prepare, commit);
                let resolution = resolution_of(prepare);
                activity.send_as(resolution, PendingErrand::unfunded(chore, Asker::default(), Some(number)));
                txn.outstanding.insert(resolution);
                concluded.begun.get_or_insert(ErrandId { player, number: resolution });
            }
            if lapsed {
                // The offering player's shard sees only an abort, and would reopen the offer.
                let chore = Chore::End(txn.trade, txn.trade.by, TradeState::Expired);
                let number = activity.send(PendingErrand::unfunded(chore, Asker::default(), None));
                concluded.begun.get_or_insert(ErrandId { player, number });
            }
            if !txn.outstanding.is_empty() {
                activity.book_mut().insert_transaction(number, txn);
            }
        });
        concluded
    }
}
