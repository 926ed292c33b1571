//! Deals: trades that were accepted, until they are settled everywhere.
//!
//! The land of the player who accepts an offer carries it out, in two rounds of [errands](crate::errand). It never
//! decides anything: whether the trade takes place follows from the reports of the first round, and each of these was
//! decided where the goods are. So whoever goes on with it comes to the same result.

use super::transfers;
use crate::errand::{Chore, Concluded, Debt, Mark, Site};
use crate::land::{Land, errand_sender::PendingErrand, ledger::plus};
use crate::trade::TradeState;
use crate::{Acorns, Asker, Bucket, Errand, ErrandId, Millis, Outcome, PlayerName, Rejection, Trade, TradeId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A trade that a player has accepted, until it is settled everywhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::land) struct Transaction {
    pub(super) trade: TradeId,
    /// Who waits for the outcome; `None` if that was told.
    asker: Option<Asker>,
    /// The acorns of the player who accepted.
    pub(super) funds: Acorns,
    phase: Phase,
    /// The errands of this round whose reports are missing.
    outstanding: BTreeSet<u64>,
}

/// How far a deal has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Phase {
    /// Every place sets aside what it has to give, or refuses. These errands have set something aside.
    #[serde(rename = "Holding")]
    Preparing(Votes),
    /// Every place hands over what it holds.
    #[serde(rename = "Settling")]
    Committing,
    /// A place has refused, so every other one keeps what it holds.
    #[serde(rename = "GivingUp")]
    Aborting,
}

/// The errands that have set something aside, by number: each there, in an entry of that log.
type Votes = BTreeMap<u64, (Site, Mark)>;

/// What follows once every place has agreed to give its part in a deal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decided {
    /// The errand under which the outcome is waited for.
    pub waited: ErrandId,
    /// The outcome.
    pub outcome: Outcome,
    /// Where it was decided.
    pub marks: Vec<Mark>,
    /// The errands that hand everything over.
    pub hand_overs: Vec<Errand>,
}

/// The number of the errand that settles what `prepare` has set aside.
fn resolution_of(prepare: u64) -> u64 {
    prepare + 1
}

/// What becomes of an offer if it was accepted, and a place has refused.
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

impl Land {
    /// Takes an offer's acorns out of the wallet, and has every other place set aside what it has to give.
    pub(super) fn accept(
        &mut self,
        now: Millis,
        player: PlayerName,
        id: TradeId,
        asker: Asker,
    ) -> Result<ErrandId, Rejection> {
        let offer = self.open_offer(now, &player, id)?.offer.clone();
        if offer.with != player {
            return Err(Rejection::NoSuchTrade { trade: id });
        }
        self.admit_errand(player, offer.wants.acorns)?;
        let versions = self.activities.get(&player).and_then(|activity| activity.book().appraisals.versions(id));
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
            let (outstanding, phase) = (outstanding.collect(), Phase::Preparing(BTreeMap::new()));
            let transaction =
                Transaction { trade: id, asker: Some(asker), funds: offer.wants.acorns, phase, outstanding };
            activity.book_mut().transactions.insert(number, transaction);
            number
        });
        self.set_trade_state(player, id, TradeState::UnderWay);
        Ok(ErrandId { player, number })
    }

    /// The deal that an errand without a report is a part of.
    pub fn deal_of(&self, id: ErrandId) -> Option<ErrandId> {
        let number = self.activities.get(&id.player)?.pending(id.number)?.transaction?;
        Some(ErrandId { number, ..id })
    }

    /// Whether some place has yet to say if it gives its part in this deal. `known` are the reports that are yet to be written down.
    pub fn lacks_votes(&self, id: ErrandId, known: impl Fn(ErrandId) -> bool) -> bool {
        let found = self.activities.get(&id.player).and_then(|activity| activity.book().transactions.get(&id.number));
        found.is_some_and(|Transaction { phase, outstanding, .. }| {
            matches!(phase, Phase::Preparing(_)) && outstanding.iter().any(|&number| !known(ErrandId { number, ..id }))
        })
    }

    /// Gives up a deal of which some place has not said for long whether it gives its part; `None` if every place has said so by now.
    ///
    /// Nobody may have been told to hand anything over: only the leader that proposes this can know.
    pub fn give_up(&mut self, id: ErrandId) -> Option<Concluded> {
        let transaction = self.activities.get(&id.player)?.book().transactions.get(&id.number)?;
        let Transaction { trade, phase: Phase::Preparing(_), .. } = *transaction else { return None };
        Some(self.advance(id, None, &Outcome::Rejected(Rejection::Unanswered { trade }), Mark::default()))
    }

    /// What follows if all errands by which a trade's goods are set aside, of which `id` is one, have agreed. `agreed` says where, of those
    /// whose reports are yet to be written down.
    ///
    /// The reports leave no choice. So whoever waits can be told at once, and the next errands be sent: whoever leads this land later comes
    /// to the same.
    pub fn decided(&self, id: ErrandId, agreed: impl Fn(ErrandId) -> Option<Mark>) -> Option<Decided> {
        let activity = self.activities.get(&id.player)?;
        let number = activity.pending(id.number)?.transaction?;
        let transaction = activity.book().transactions.get(&number)?;
        let Phase::Preparing(votes) = &transaction.phase else { return None };
        let id_of = |number| ErrandId { player: id.player, number };
        let vote =
            |prepare: &u64| Some((*prepare, (activity.pending(*prepare)?.chore.site(), agreed(id_of(*prepare))?)));
        let missing: Option<Votes> = transaction.outstanding.iter().map(vote).collect();
        let votes: Votes = votes.clone().into_iter().chain(missing?).collect();
        let commit = |(&prepare, (site, _)): (&u64, &(Site, Mark))| Errand {
            id: id_of(resolution_of(prepare)),
            floor: activity.floor(),
            chore: Chore::Settle(*site, prepare, true),
            funds: Acorns::ZERO,
        };
        Some(Decided {
            waited: id_of(number),
            outcome: Outcome::Trade(Box::new(Trade {
                state: TradeState::Done,
                ..activity.book().trades.get(&transaction.trade)?.clone()
            })),
            marks: votes.values().map(|(_, mark)| *mark).collect(),
            hand_overs: votes.iter().map(commit).collect(),
        })
    }

    /// An errand of deal `id` has its report, which comes from `mark`; or the deal is given up without one.
    pub(in crate::land) fn advance(
        &mut self,
        id: ErrandId,
        errand: Option<(u64, &Chore)>,
        outcome: &Outcome,
        mark: Mark,
    ) -> Concluded {
        let ErrandId { player, number } = id;
        let mut concluded = Concluded::default();
        let Some(mut transaction) =
            self.update_activity(player, |activity| activity.book_mut().transactions.remove(&number))
        else {
            return concluded;
        };
        if let Some((number, _)) = errand {
            transaction.outstanding.remove(&number);
        }
        // What the errand has set aside, and where.
        let vote = errand.filter(|(_, chore)| !matches!(chore, Chore::Settle(..)));
        let vote = vote.map(|(number, chore)| (number, (chore.site(), mark)));
        let is_last = transaction.outstanding.is_empty();
        // What is to be handed over now, or kept.
        let (mut to_resolve, mut commit) = (Votes::new(), false);
        let mut lapsed = false;
        let refusal = match outcome {
            Outcome::Rejected(why) => Some(why),
            Outcome::Agreed
            | Outcome::Done { .. }
            | Outcome::Registered { .. }
            | Outcome::Trade(_)
            | Outcome::UnderWay(_) => None,
        };
        match (&mut transaction.phase, refusal) {
            (Phase::Preparing(votes), Some(why)) => {
                to_resolve = std::mem::take(votes);
                transaction.phase = Phase::Aborting;
                self.release_escrow(player, std::mem::take(&mut transaction.funds), Acorns::ZERO);
                lapsed = errand.is_some_and(|(_, chore)| has_lapsed(chore, *why));
                self.set_trade_state(
                    player,
                    transaction.trade,
                    if lapsed { TradeState::Expired } else { state_after(*why) },
                );
                concluded.ended =
                    transaction.asker.take().map(|asker| (asker, id, Outcome::Rejected(*why), Vec::new()));
            }
            (Phase::Preparing(votes), None) => {
                votes.extend(vote);
                if is_last {
                    (to_resolve, commit) = (std::mem::take(votes), true);
                    transaction.phase = Phase::Committing;
                    self.set_trade_state(player, transaction.trade, TradeState::Done);
                    concluded.owes = self.pay(player, std::mem::take(&mut transaction.funds), transaction.trade.by);
                    let marks = to_resolve.values().map(|(_, mark)| *mark).collect();
                    let trade = self.find_trade(&player, transaction.trade).cloned();
                    let outcome = trade.map_or(Outcome::Agreed, |trade| Outcome::Trade(Box::new(trade)));
                    concluded.ended = transaction.asker.take().map(|asker| (asker, id, outcome, marks));
                }
            }
            (Phase::Aborting, Some(_)) | (Phase::Committing, _) => {}
            (Phase::Aborting, None) => to_resolve.extend(vote),
        }
        self.update_activity(player, |activity| {
            for (prepare, (site, _)) in to_resolve {
                let chore = Chore::Settle(site, prepare, commit);
                let pending = PendingErrand::unfunded(chore, Asker::default(), Some(number));
                activity.send_as(resolution_of(prepare), pending);
                transaction.outstanding.insert(resolution_of(prepare));
                concluded.begun.get_or_insert(ErrandId { player, number: resolution_of(prepare) });
            }
            if lapsed {
                // The land of the player who made the offer only hears that the deal failed, and would let the offer stand.
                let chore = Chore::End(transaction.trade, transaction.trade.by, TradeState::Expired);
                let number = activity.send(PendingErrand::unfunded(chore, Asker::default(), None));
                concluded.begun.get_or_insert(ErrandId { player, number });
            }
            if !transaction.outstanding.is_empty() {
                activity.book_mut().transactions.insert(number, transaction);
            }
        });
        concluded
    }

    /// Pays acorns that were set aside in a wallet of this land to another player.
    pub(super) fn pay(&mut self, player: PlayerName, amount: Acorns, to: PlayerName) -> Option<Debt> {
        self.release_escrow(player, amount, amount);
        self.totals.brought = plus(self.totals.brought, amount);
        let from = Bucket::of_player(self.seed, &player);
        self.earn(from, to, amount);
        (amount > Acorns::ZERO).then_some((from, to))
    }
}

#[test]
fn phases_are_stored_under_their_released_names() {
    let stored = rmp_serde::to_vec(&[Phase::Preparing(Votes::new()), Phase::Committing, Phase::Aborting]).unwrap();
    assert_eq!(stored, b"\x93\x81\xa7Holding\x80\xa8Settling\xa8GivingUp");
}
