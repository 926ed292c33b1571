//! Checks that fields change hands only at the version at which they were offered or purchased.

use actions::ActionOutcome;
use checker::{ChangedGoods, Offers, goods};
use intershard::{Chore, Errand};
use land::Land;
use shard::game::{Event, Game, Input, Output};
use shard::state::{ItemResult, State};
use std::collections::BTreeMap;
use wire::Envelope;
use world::{Bargain, Command, FeatureLevel, FieldId, Offer, Outcome, PlayerName, TradeId};

/// A log item's role in an offer or purchase.
pub(super) enum OfferEvent {
    /// This player makes an offer.
    Made(PlayerName),
    /// An offer reaches the other player's shard.
    Delivered(Box<Offer>),
    /// A purchase at this version reaches its field.
    Purchased(u32),
}

impl OfferEvent {
    pub fn of(input: Input<'_>) -> Option<Self> {
        match input {
            Input::Write(Envelope::Command(ticket, Command::Trade(bargain)))
                if matches!(**bargain, Bargain::Offer { .. }) =>
            {
                Some(Self::Made(ticket.player))
            }
            Input::Errand(Errand { chore: Chore::Do(Command::Buy { version, .. }, _), .. }) => {
                version.map(Self::Purchased)
            }
            Input::Errand(errand) => errand.chore.offer().map(|offer| Self::Delivered(Box::new(offer.clone()))),
            Input::Write(_)
            | Input::Payment(_)
            | Input::PaymentAck(..)
            | Input::Report(..)
            | Input::Abort(_)
            | Input::Estate(_)
            | Input::EstateAck(_)
            | Input::Estates(_)
            | Input::EstateAcks(_)
            | Input::Backfill(_) => None,
        }
    }
}

/// The offers and purchases of a run.
#[derive(Debug, Default)]
pub(super) struct OfferLog {
    /// The log's feature level when each offer was made. The guarantee holds only from level 3 on.
    levels: BTreeMap<TradeId, FeatureLevel>,
    offers: Offers,
}

impl OfferLog {
    /// Records a batch that began at `level` and led to `state`, and checks its purchases.
    pub fn applied(
        &mut self,
        (level, state): (FeatureLevel, &State),
        events: Vec<Option<OfferEvent>>,
        results: &[ItemResult],
    ) -> Result<(), ChangedGoods> {
        let Some(land) = state.game().map(Game::land) else { return Ok(()) };
        for (event, result) in events.into_iter().zip(results) {
            let (outcome, changes) = match result {
                ItemResult::Output(Output::Outcome(outcome)) => (Some(outcome), None),
                ItemResult::Output(Output::Ran(run)) => (Some(&run.report.outcome), Some(&run.changes)),
                ItemResult::Output(Output::Acted(acted)) => {
                    if let Ok(ActionOutcome::Field(view, _)) = &acted.outcome {
                        self.offers.changed((**view).clone());
                    }
                    (None, None)
                }
                ItemResult::Output(Output::Received(_) | Output::Indexed | Output::Cheered(..) | Output::Nothing)
                | ItemResult::Repeated(..)
                | ItemResult::Refused(_)
                | ItemResult::Ordered(_)
                | ItemResult::Internal => (None, None),
            };
            let done = if let Some(Outcome::Done { field, .. }) = outcome { Some(field) } else { None };
            for field in changes.map_or_else(
                || Vec::from_iter(done.map(|view| view.field)),
                |changes| changes.iter().map(|(field, _)| *field).collect(),
            ) {
                // A transfer's outcome has no field view, so the land at the end of the batch stands in.
                self.offers.changed(done.cloned().unwrap_or_else(|| land.field(field)));
            }
            match (event, done) {
                (Some(OfferEvent::Made(player)), _) => {
                    for trade in land.activities().trades(&player, state.log_time()) {
                        self.levels.entry(trade.offer.id).or_insert(level);
                    }
                }
                (Some(OfferEvent::Delivered(offer)), _) if self.levels.get(&offer.id) >= Some(&FeatureLevel::THIRD) => {
                    self.offers.offered(&offer);
                }
                (Some(OfferEvent::Purchased(version)), Some(after)) => goods::check_purchase(version, after)?,
                (Some(OfferEvent::Delivered(_) | OfferEvent::Purchased(_)) | None, _) => {}
            }
        }
        Ok(())
    }

    /// Records the changed fields as a batch has left them. No result names a field that lapses, or whose owner is deleted.
    pub fn observe(&mut self, events: &[Event], land: &Land) {
        for event in events {
            if let Event::FieldChanged(change) = event {
                self.offers.changed(land.field(change.field));
            }
        }
    }

    /// Checks a trade in which these fields changed hands, each with its version afterwards.
    pub fn traded(&self, trade: TradeId, fields: &[(FieldId, u32)]) -> Result<(), ChangedGoods> {
        fields.iter().try_for_each(|&(field, after)| self.offers.check(trade, field, after))
    }
}
