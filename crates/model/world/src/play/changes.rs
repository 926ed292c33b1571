//! What a studio's [changes](crate::change) do to the field itself.

use super::{Play, Surroundings};
use crate::plots::Plot;
use crate::{Boost, EventKind, FieldId, Millis, Rejection, WorldEvent};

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
