//! What a studio's [changes](crate::change) do to the field itself.

use super::{Context, Play, Surroundings, camps};
use crate::plots::Plot;
use crate::{Boost, EventKind, FieldId, Handover, Millis, PlayerName, Rejection, Shift, WorldEvent};

impl<S: Surroundings> Play<'_, S> {
    /// Adds to the boost of a field's crop.
    pub fn boost(&mut self, now: Millis, field: FieldId, more: Boost) -> Result<(), Rejection> {
        let owner = self.plots.owner(field.offset()).ok_or(Rejection::NothingPlanted { field })?;
        let plot = self.plots.plot(field.offset()).expect("its owner was seen there");
        let sown = plot.sown().ok_or(Rejection::NothingPlanted { field })?;
        if now >= sown.ripe() {
            return Err(Rejection::Ripe { field });
        }
        let total = plot.boost().add_within(more, self.rules.mechanics.logic.max_boost);
        let total = total.map_err(|left| Rejection::BoostTooHigh { field, left })?;

        let entry = self.rules.crop(sown.crop).expect("a crop that was planted is in the rule book");
        self.change_plot(field, |plot| {
            plot.sow(sown.hastened(now, |left| left.saturating_sub(more.saved_ms(entry.ripens_after_ms))));
            plot.set_boost(total);
        });
        self.emit(|play| WorldEvent {
            crop: Some(sown.crop),
            ..WorldEvent::of_field(EventKind::Boosted, owner, play.view(field))
        });
        Ok(())
    }

    /// Gives a field to a player, or frees it. Returns the change of owner, if there is one.
    pub fn hand_over(&mut self, now: Millis, field: FieldId, handover: Handover) -> Result<Option<Shift>, Rejection> {
        let from = self.plots.owner(field.offset());
        let to = match handover {
            Handover::GiveTo(player) => Some(player),
            Handover::Release => None,
        };

        let (kind, player, other) = match (from, to) {
            (None, None) => return Ok(None),
            (Some(from), Some(to)) if from == to => return Ok(None),
            (None, Some(to)) => {
                self.give_free(now, field, &to)?;
                (EventKind::Claimed, to, None)
            }
            (Some(from), Some(to)) => {
                camps::check_transfer(self.rules, self.plots, field, to, self.fields_with_incoming(&to) + 1)?;
                self.give(field, &from, &to);
                (EventKind::Transferred, to, Some(from))
            }
            (Some(from), None) if self.is_needed_camp(field, &from) => return Err(Rejection::CampStays { field }),
            (Some(from), None) => {
                self.vacate(field, &from);
                (EventKind::Taken, from, None)
            }
        };
        self.emit(|play| WorldEvent { other, ..WorldEvent::of_field(kind, player, play.view(field)) });
        Ok(Shift::between(from.as_ref(), to.as_ref()))
    }

    /// A free field is given under the limits of a claim.
    fn give_free(&mut self, now: Millis, field: FieldId, player: &PlayerName) -> Result<(), Rejection> {
        let context = Context { field, player, now };
        self.check_camps_for_claim(context)?;
        self.occupy(context, self.rules.first_character())
    }

    /// Ends the trades that offer a field, and the purchases that name its version. Returns whether it was on offer.
    pub fn void_offers(&mut self, field: FieldId) -> bool {
        let plot = self.plots.plot(field.offset());
        let is_offered = plot.is_some_and(|plot| plot.price().is_some() || plot.intact_since().is_some());
        if is_offered {
            self.change_plot(field, Plot::note_loss);
        }
        is_offered
    }
}
