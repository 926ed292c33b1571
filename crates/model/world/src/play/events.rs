//! The events of players' commands. Only the history service records them, so a node pays one branch for each command.

use super::{Context, Play, Played, Surroundings};
use crate::{Deed, EventKind, FieldView, PlayerName, Rejection, WorldEvent};

impl<S: Surroundings> Play<'_, S> {
    /// Runs a player's `command`, and records its event.
    #[inline]
    pub(super) fn recorded(
        &mut self,
        context: Context<'_>,
        command: impl FnOnce(&mut Self) -> Result<Played, Rejection>,
    ) -> Result<Played, Rejection> {
        let before = self.surroundings.events().is_some().then(|| Box::new(self.view(context.field)));
        let played = command(self)?;
        if let Some(before) = before {
            self.emit(|play| event_of(*context.player, played, &before, play.view(context.field)));
        }
        Ok(played)
    }

    pub(super) fn emit(&mut self, event: impl FnOnce(&Self) -> WorldEvent) {
        let event = self.surroundings.events().is_some().then(|| event(self));
        if let Some(events) = self.surroundings.events() {
            events.extend(event);
        }
    }
}

#[cold]
fn event_of(player: PlayerName, Played { deed, cost }: Played, before: &FieldView, after: FieldView) -> WorldEvent {
    let crop_before = before.crop.map(|sown| sown.crop);
    let crop_after = after.crop.map(|sown| sown.crop);
    let event = WorldEvent::of_field(deed.verb().event(), player, after);

    match deed {
        Deed::Tended if before.owner != Some(player) => {
            WorldEvent { kind: EventKind::Helped, other: before.owner, crop: crop_before, ..event }
        }
        Deed::Planted | Deed::Tended => WorldEvent { crop: crop_after, ..event },
        Deed::Harvested(acorns) => WorldEvent { crop: crop_before, acorns: Some(acorns), ..event },
        Deed::Uprooted => WorldEvent { crop: crop_before, ..event },
        Deed::Built => WorldEvent { acorns: Some(cost), ..event },
        Deed::Bought(price) => WorldEvent { other: before.owner, acorns: Some(price), ..event },
        Deed::Claimed | Deed::Offered | Deed::Abandoned => event,
    }
}
