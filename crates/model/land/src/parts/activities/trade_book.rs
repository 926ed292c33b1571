//! One player's offers, and the transactions that the player coordinates.

use super::appraisals::Appraisals;
use super::trades::Trades;
use crate::parts::remove_and_shrink;
use intershard::{Asker, Mark, Site};
use primitives::part::small_btree_bytes;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use world::{Acorns, Millis, Offer, PlayerName, Rejection, Trade, TradeId, TradeState};

/// The limit on active offers from one player, and to one player.
pub const MAX_OFFERS: u32 = 32;
/// The limit on active offers from one player to another, so that no sender can exhaust a recipient's quota.
const MAX_OFFERS_PER_PAIR: u32 = 8;
/// How many committed trades are remembered per player, and how many that ended otherwise.
const ENDED_KEPT: usize = 32;

/// The trades of one player.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TradeBook {
    /// The number of the player's latest offer.
    offers: u64,
    /// The player's active trades, and the most recently ended ones.
    trades: Trades,
    /// The ended trades, oldest first.
    ended: VecDeque<TradeId>,
    /// The trades that were withdrawn or declined while being prepared. If one aborts, its offer does not reopen.
    expire_on_abort: BTreeSet<TradeId>,
    /// The transactions that this player coordinates, by number, until every participant has resolved them.
    transactions: BTreeMap<u64, Transaction>,
    /// Empty, and so omitted, below feature level 3.
    #[serde(default, skip_serializing_if = "Appraisals::is_empty")]
    appraisals: Appraisals,
}

/// An accepted trade, until every participant has resolved it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    pub trade: TradeId,
    /// The requester; `None` once the outcome was returned.
    pub asker: Option<Asker>,
    /// The accepting player's acorns in escrow.
    pub funds: Acorns,
    pub phase: Phase,
    /// The errands whose reports are missing.
    pub outstanding: BTreeSet<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    /// The participants are voting. These have voted yes so far.
    #[serde(rename = "Holding")]
    Preparing(Votes),
    /// All have voted yes, and are committing.
    #[serde(rename = "Settling")]
    Committing,
    /// A participant has voted no or timed out, and the others are aborting.
    #[serde(rename = "GivingUp")]
    Aborting,
}

impl Transaction {
    /// Whether it commits; `None` while the participants are voting.
    pub fn decision(&self) -> Option<bool> {
        match self.phase {
            Phase::Preparing(_) => None,
            Phase::Committing => Some(true),
            Phase::Aborting => Some(false),
        }
    }

    /// Whether the report of this errand is missing.
    pub fn awaits(&self, errand: u64) -> bool {
        self.outstanding.contains(&errand)
    }
}

/// The yes votes, by the number of the prepare errand: the participant, and the log position of its intent.
pub type Votes = BTreeMap<u64, (Site, Mark)>;

impl TradeBook {
    /// The versions at which fields are offered.
    pub fn appraisals(&self) -> &Appraisals {
        &self.appraisals
    }

    pub fn appraisals_mut(&mut self) -> &mut Appraisals {
        &mut self.appraisals
    }

    pub fn trade(&self, id: TradeId) -> Option<&Trade> {
        self.trades.get(id)
    }

    /// Numbers and adds an offer of `player`, whose book this is.
    pub fn make_offer(
        &mut self,
        now: Millis,
        player: PlayerName,
        offer: impl FnOnce(TradeId) -> Offer,
    ) -> Result<Offer, Rejection> {
        let offer = offer(TradeId { by: player, number: self.offers + 1 });
        self.expire(now);

        let to_same_player = self.count_active(|other| (other.id.by, other.with) == (player, offer.with));
        if to_same_player >= MAX_OFFERS_PER_PAIR as usize {
            return Err(Rejection::TooManyTrades { player, limit: MAX_OFFERS_PER_PAIR });
        }
        if !self.add(now, offer.clone(), |offer| offer.id.by == player) {
            return Err(Rejection::TooManyTrades { player, limit: MAX_OFFERS });
        }

        self.offers += 1;
        Ok(offer)
    }

    /// Forgets an offer that could not be delivered.
    pub fn remove(&mut self, id: TradeId) {
        self.trades.remove(id);
    }

    /// Keeps an accepted offer from reopening if its transaction aborts; false if that was arranged before.
    pub fn expire_on_abort(&mut self, id: TradeId) -> bool {
        self.expire_on_abort.insert(id)
    }

    pub fn transaction(&self, number: u64) -> Option<&Transaction> {
        self.transactions.get(&number)
    }

    pub fn take_transaction(&mut self, number: u64) -> Option<Transaction> {
        remove_and_shrink(&mut self.transactions, &number)
    }

    pub fn insert_transaction(&mut self, number: u64, transaction: Transaction) {
        self.transactions.insert(number, transaction);
    }

    pub fn heap_bytes(&self) -> usize {
        self.trades.heap_bytes()
            + small_btree_bytes::<(u64, Transaction)>(self.transactions.len())
            + self.ended.capacity() * size_of::<TradeId>()
    }

    /// The number of the player's latest offer.
    pub fn last_offer(&self) -> u64 {
        self.offers
    }

    /// Leaves the offer numbers up to `last` unused.
    pub fn skip_offers(&mut self, last: u64) {
        self.offers = self.offers.max(last);
    }

    /// The trades that the player knows, by id.
    pub fn trades(&self) -> impl Iterator<Item = &Trade> {
        self.trades.iter()
    }

    /// Forgets all trades, none of which may be active. The offers' numbers go on.
    pub fn clear(&mut self) {
        *self = Self { offers: self.offers, ..Self::default() };
    }

    /// Adds an open offer that this book has forgotten.
    pub fn recall(&mut self, offer: &Offer) {
        if self.trade(offer.id).is_none() {
            self.trades.open(offer.clone());
        }
    }

    /// The transactions that the player coordinates, each with its number and its offer.
    pub fn transactions(&self) -> impl Iterator<Item = (u64, &Transaction, &Offer)> {
        self.transactions.iter().filter_map(|(number, txn)| Some((*number, txn, &self.trades.get(txn.trade)?.offer)))
    }

    /// Whether the player coordinates no transaction.
    pub fn is_settled(&self) -> bool {
        self.transactions.is_empty()
    }

    /// Whether a trade is accepted, and not yet committed or aborted.
    pub fn is_trading(&self) -> bool {
        self.trades().any(|trade| trade.state == TradeState::UnderWay)
    }

    /// The number of the oldest transaction.
    pub fn first_transaction(&self) -> Option<u64> {
        self.transactions.first_key_value().map(|(number, _)| *number)
    }

    /// Each transaction's number, and the acorns in escrow for it.
    pub fn escrowed(&self) -> impl Iterator<Item = (u64, Acorns)> {
        self.transactions.iter().map(|(number, transaction)| (*number, transaction.funds))
    }

    fn count_active(&self, which: impl Fn(&Offer) -> bool) -> usize {
        let is_active = |trade: &&Trade| matches!(trade.state, TradeState::Open | TradeState::UnderWay);
        self.trades.iter().filter(is_active).filter(|trade| which(&trade.offer)).count()
    }

    pub fn set_state(&mut self, id: TradeId, state: TradeState) {
        let Some(current) = self.trades.state_mut(id) else { return };
        let lapses = self.expire_on_abort.remove(&id) && state == TradeState::Open;
        let state = if lapses { TradeState::Expired } else { state };
        *current = state;
        self.ended.retain(|ended| *ended != id);
        if !matches!(state, TradeState::Open | TradeState::UnderWay) {
            self.ended.push_back(id);
            self.appraisals.remove(id);
        }
    }

    /// Prunes the oldest ended trades beyond [`ENDED_KEPT`], but not the latest, nor one that a transaction, an appraisal or `is_needed`
    /// needs.
    pub fn forget_old(&mut self, is_needed: impl Fn(&TradeId) -> bool) {
        if self.ended.len() <= ENDED_KEPT {
            return;
        }
        let last = self.ended.back().copied();
        let in_use = |id: &TradeId| {
            self.transactions.values().any(|transaction| transaction.trade == *id) || self.appraisals.is_pending(*id)
        };
        let is_droppable = |id: &TradeId| Some(*id) != last && !in_use(id) && !is_needed(id);
        let is_done = |id: &TradeId| self.trade(*id).is_some_and(|trade| trade.state == TradeState::Done);

        let (committed, others): (Vec<TradeId>, Vec<TradeId>) = self.ended.iter().copied().partition(is_done);
        for all in [committed, others] {
            let surplus = all.len().saturating_sub(ENDED_KEPT);
            for id in all.into_iter().filter(is_droppable).take(surplus) {
                self.trades.remove(id);
                self.ended.retain(|ended| *ended != id);
            }
        }
    }

    /// Ends the offers whose time is up.
    fn expire(&mut self, now: Millis) {
        let expired = |trade: &&Trade| trade.state == TradeState::Open && trade.state_at(now) == TradeState::Expired;
        let mut expired: Vec<(Millis, TradeId)> =
            self.trades.iter().filter(expired).map(|trade| (trade.offer.until, trade.offer.id)).collect();
        expired.sort_unstable();
        for (_, id) in expired {
            self.set_state(id, TradeState::Expired);
        }
    }

    /// The open offer that must make room for `new`, if the offers to its recipient have reached their limit.
    ///
    /// Senders share the book fairly: the one with the most offers loses the one that expires last, if that sender has more than the new
    /// offer's. A *partner*, with whom the recipient has traded or to whom the recipient has made an offer, comes before every stranger.
    pub fn displaced_by(&self, now: Millis, new: &Offer) -> Option<TradeId> {
        let is_active = |trade: &&Trade| matches!(trade.state_at(now), TradeState::Open | TradeState::UnderWay);
        let incoming: Vec<&Trade> =
            self.trades().filter(|trade| trade.offer.with == new.with).filter(is_active).collect();
        if incoming.len() < MAX_OFFERS as usize {
            return None;
        }
        let crowding = |sender: PlayerName| {
            let is_partner = self.trades().any(|Trade { offer, state }| {
                offer.with == sender || offer.id.by == sender && *state == TradeState::Done
            });
            (!is_partner, incoming.iter().filter(|trade| trade.offer.id.by == sender).count())
        };
        let open = incoming.iter().filter(|trade| trade.state == TradeState::Open).map(|trade| &trade.offer);
        let loser = open.max_by_key(|offer| (crowding(offer.id.by), offer.until))?;
        (crowding(loser.id.by) > crowding(new.id.by)).then_some(loser.id)
    }

    /// Adds an open offer, unless the active offers that match `which` have reached their limit.
    pub fn add(&mut self, now: Millis, offer: Offer, which: impl Fn(&Offer) -> bool) -> bool {
        self.expire(now);
        let has_room = self.count_active(which) < MAX_OFFERS as usize;
        if has_room {
            self.trades.open(offer);
        }
        has_room
    }
}

#[test]
fn phases_are_stored_under_their_released_names() {
    let stored = crate::page::to_vec(&[Phase::Preparing(Votes::new()), Phase::Committing, Phase::Aborting]);
    assert_eq!(stored, b"\x93\x81\xa7Holding\x80\xa8Settling\xa8GivingUp");
}
