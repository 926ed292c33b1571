//! The life cycle of an offer until it is accepted: made, delivered to the other player, declined, withdrawn or expired.

use crate::land::borrows::{ActivitiesMut, ActivitiesRef};
use crate::parts::activities::PendingErrand;
use crate::parts::activities::trade_book::MAX_OFFERS;
use intershard::Chore::{End, Tell};
use intershard::{Asker, Chore, Versions};
use world::trade::LONGEST_MS;
use world::{
    Acorns, Bargain, ErrandId, EventKind, FeatureLevel, Millis, Offer, Outcome, PlayerName, Rejection, Trade, TradeId,
    TradeState, WorldEvent, trade,
};

const MIN_LIFETIME: Millis = Millis(1_000);
/// The numbers of offers continue at this multiple of the [floor of versions](crate::Land::skip_versions), which rises by one in a second.
const OFFERS_PER_VERSION: u64 = 1_000;

impl<'a> ActivitiesRef<'a> {
    /// A player's active trades, and the most recently ended ones.
    pub fn trades(self, player: &PlayerName, now: Millis) -> Vec<Trade> {
        let trades = self.activities.get(player).into_iter().flat_map(|activity| activity.book().trades());
        trades.map(|trade| Trade { state: trade.state_at(now), ..trade.clone() }).collect()
    }

    /// Whether any trade of this player is accepted and not yet committed or aborted.
    pub fn is_trading(self, player: &PlayerName) -> bool {
        self.activities.peek(player).is_some_and(|activity| activity.book().is_trading())
    }

    /// Whether a player has an errand without a report, or a trade that has not ended.
    pub(crate) fn is_busy(self, now: Millis, player: &PlayerName) -> bool {
        let is_active = |trade: &Trade| matches!(trade.state_at(now), TradeState::Open | TradeState::UnderWay);
        let activity = self.activities.get(player);
        activity.is_some_and(|activity| {
            activity.floor() <= activity.last_number() || activity.book().trades().any(is_active)
        })
    }

    pub(crate) fn find_trade(self, player: &PlayerName, id: TradeId) -> Option<&'a Trade> {
        self.activities.get(player)?.book().trade(id)
    }

    /// The trade, if `player` knows it and its offer is open at `now`.
    pub(super) fn open_offer(self, now: Millis, player: &PlayerName, id: TradeId) -> Result<&'a Trade, Rejection> {
        let trade = self.find_trade(player, id).ok_or(Rejection::NoSuchTrade { trade: id })?;
        match trade.state_at(now) {
            TradeState::Open => Ok(trade),
            state => Err(Rejection::TradeEnded { trade: id, state }),
        }
    }

    /// The outcome of making or ending an offer. It ignores later changes, so that every answer to one request is the same.
    pub(crate) fn notification_outcome(self, player: &PlayerName, chore: &Chore) -> Option<Outcome> {
        let (offer, state) = if let End(id, _, state) = *chore {
            let Some(trade) = self.find_trade(player, id) else {
                return Some(Outcome::Rejected(Rejection::NoSuchTrade { trade: id }));
            };
            (&trade.offer, state)
        } else {
            (chore.offer()?, TradeState::Open)
        };
        Some(Outcome::Trade(Box::new(Trade { offer: offer.clone(), state })))
    }
}

impl ActivitiesMut<'_> {
    /// Withdraws or declines the chosen open offers of a player, as far as the limit on errands allows. Returns the first notification.
    pub(crate) fn decline_all(
        &mut self,
        now: Millis,
        player: PlayerName,
        is_chosen: impl Fn(&Offer) -> bool,
    ) -> Option<ErrandId> {
        let open = self.view().trades(&player, now).into_iter();
        let open = open.filter(|trade| trade.state == TradeState::Open && is_chosen(&trade.offer));
        let begun: Vec<ErrandId> =
            open.filter_map(|trade| self.decline(now, player, trade.offer.id, Asker::default()).ok()).collect();
        begun.first().copied()
    }

    /// Forgets a deleted player's trades, all of which have ended.
    pub(crate) fn erase_trades(&mut self, player: PlayerName) {
        if self.activities.get(&player).is_some() {
            self.update_activity(player, |activity| activity.book_mut().clear());
        }
    }

    /// Begins a player's request about a trade. [`Land::conclude`](crate::Land::conclude) later returns its outcome together with `asker`.
    pub(crate) fn bargain(
        &mut self,
        asker: Asker,
        now: Millis,
        player: PlayerName,
        bargain: &Bargain,
    ) -> Result<ErrandId, Rejection> {
        match bargain {
            Bargain::Offer { with, gives, wants, for_ms } => {
                let until = now.plus((*for_ms).clamp(MIN_LIFETIME.0, LONGEST_MS));
                let offer = |id| Offer { id, with: *with, gives: gives.clone(), wants: wants.clone(), until };
                trade::check(&player, with, gives, wants)
                    .map_err(Rejection::OddTrade)
                    .and_then(|()| self.offer_trade(now, player, offer, asker))
            }
            Bargain::Accept(id) => self.accept(now, player, *id, asker),
            Bargain::Decline(id) => self.decline(now, player, *id, asker),
            _ => unreachable!("the model has no other bargain"),
        }
    }

    fn offer_trade(
        &mut self,
        now: Millis,
        player: PlayerName,
        offer: impl FnOnce(TradeId) -> Offer,
        asker: Asker,
    ) -> Result<ErrandId, Rejection> {
        self.admit_errand(player, Acorns::ZERO)?;
        let floor = if self.env.level >= FeatureLevel::SEVENTH { self.chunks.version_floor() } else { 0 };
        let offer = self.update_activity(player, |activity| {
            activity.book_mut().skip_offers(u64::from(floor) * OFFERS_PER_VERSION);
            activity.book_mut().make_offer(now, player, offer)
        })?;
        if self.env.level >= FeatureLevel::THIRD && offer.gives.fields.len() + offer.wants.fields.len() > 0 {
            return Ok(self.begin_appraisal(offer, asker));
        }
        Ok(self.send(player, PendingErrand::unfunded(Tell(Box::new(offer)), asker, None)))
    }

    /// Records that `player` has just ended a trade. The latest ended trade is never pruned.
    pub(super) fn emit_trade(&mut self, kind: EventKind, player: PlayerName, id: TradeId) {
        self.notices.emit(|| {
            let trade = self.activities.get(&player).and_then(|activity| activity.book().trade(id)).cloned();
            trade.map_or_else(|| WorldEvent::of(kind, player), |trade| WorldEvent::of_trade(kind, player, trade))
        });
    }

    pub(super) fn set_trade_state(&mut self, player: PlayerName, id: TradeId, state: TradeState) {
        self.update_activity(player, |activity| activity.book_mut().set_state(id, state));
    }

    fn expire_on_abort(&mut self, player: PlayerName, id: TradeId) -> bool {
        self.update_activity(player, |activity| activity.book_mut().expire_on_abort(id))
    }

    fn decline(&mut self, now: Millis, player: PlayerName, id: TradeId, asker: Asker) -> Result<ErrandId, Rejection> {
        let is_accepted = |trade: &&Trade| trade.state == TradeState::UnderWay;
        if id.by == player
            && let Some(with) = self.view().find_trade(&player, id).filter(is_accepted).map(|trade| trade.offer.with)
            // It is too late to withdraw. But if the transaction aborts, the offer reopens for neither player.
            && self.expire_on_abort(player, id)
            && self.admit_errand(player, Acorns::ZERO).is_ok()
        {
            let chore = End(id, with, TradeState::Expired);
            self.send(player, PendingErrand::unfunded(chore, Asker::default(), None));
        }
        let (with, by) = (self.view().open_offer(now, &player, id)?.offer.with, id.by);
        let (other, state) = if by == player { (with, TradeState::Withdrawn) } else { (by, TradeState::Declined) };
        self.admit_errand(player, Acorns::ZERO)?;
        self.set_trade_state(player, id, state);
        self.emit_trade(if by == player { EventKind::TradeWithdrawn } else { EventKind::TradeDeclined }, player, id);
        Ok(self.send(player, PendingErrand::unfunded(End(id, other, state), asker, None)))
    }

    /// Applies the report of an errand that delivered an offer or its end, and returns the outcome for the sender.
    pub(crate) fn conclude_notification(&mut self, player: PlayerName, chore: &Chore, outcome: &Outcome) -> Outcome {
        if let (Some(offer), Outcome::Rejected(_)) = (chore.offer(), outcome) {
            // Keep an offer that was withdrawn meanwhile: the answer to the withdrawal contains it.
            if self.view().find_trade(&player, offer.id).is_some_and(|trade| trade.state != TradeState::Withdrawn) {
                self.update_activity(player, |activity| activity.book_mut().remove(offer.id));
            }
            return outcome.clone();
        }
        self.view().notification_outcome(&player, chore).unwrap_or_else(|| outcome.clone())
    }

    /// After an offer's delivery, repeats its withdrawal, which may have overtaken the offer.
    pub(crate) fn repeat_withdrawal(&mut self, player: PlayerName, chore: &Chore) -> Option<ErrandId> {
        let offer = chore.offer()?;
        self.view().find_trade(&player, offer.id).filter(|trade| trade.state == TradeState::Withdrawn)?;
        let chore = End(offer.id, offer.with, TradeState::Withdrawn);
        Some(self.send(player, PendingErrand::unfunded(chore, Asker::default(), None)))
    }

    /// Adds an offer to its recipient's book. Returns the notification of the offer that it has displaced.
    pub(crate) fn receive_offer(
        &mut self,
        now: Millis,
        offer: &Offer,
        versions: Option<&Versions>,
    ) -> Result<Option<ErrandId>, Rejection> {
        let player = offer.with;
        self.view().accounts().player(&player).ok_or(Rejection::NoSuchPlayer { player })?;
        if self.view().accounts().progress(&player).blocked().contains(&offer.id.by) {
            return Err(Rejection::Blocked { player });
        }
        let displaced = self.make_room(now, offer);
        let has_room = self.update_activity(player, |activity| {
            let book = activity.book_mut();
            let has_room = book.add(now, offer.clone(), |other| other.with == player);
            if let Some(versions) = versions.filter(|_| has_room) {
                book.appraisals_mut().insert(offer.id, versions.clone());
            }
            has_room
        });
        if has_room {
            let trade = || Trade { offer: offer.clone(), state: TradeState::Open };
            self.notices.emit(|| WorldEvent::of_trade(EventKind::TradeOffered, offer.id.by, trade()));
        }
        has_room.then_some(displaced).ok_or(Rejection::TooManyTrades { player, limit: MAX_OFFERS })
    }

    /// From feature level 3 on, expires the offer that `offer` displaces from a full book, and notifies its sender.
    fn make_room(&mut self, now: Millis, offer: &Offer) -> Option<ErrandId> {
        let player = offer.with;
        let activity = self.activities.get(&player).filter(|_| self.env.level >= FeatureLevel::THIRD)?;
        let id = activity.book().displaced_by(now, offer)?;
        self.admit_errand(player, Acorns::ZERO).ok()?;
        self.set_trade_state(player, id, TradeState::Expired);
        self.emit_trade(EventKind::TradeDisplaced, player, id);
        Some(self.send(player, PendingErrand::unfunded(End(id, id.by, TradeState::Expired), Asker::default(), None)))
    }

    /// Applies the other player's notice that an offer has ended.
    pub(crate) fn receive_end(&mut self, now: Millis, player: PlayerName, id: TradeId, state: TradeState) {
        match self.view().find_trade(&player, id).map(|trade| trade.state_at(now)) {
            Some(TradeState::Open) => self.set_trade_state(player, id, state),
            // The offer is being accepted: it must not reopen if that aborts.
            Some(TradeState::UnderWay) => _ = self.expire_on_abort(player, id),
            Some(TradeState::Done | TradeState::Declined | TradeState::Withdrawn | TradeState::Expired) | None => {}
        }
    }
}
