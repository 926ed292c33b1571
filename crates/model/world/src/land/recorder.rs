//! Records the [events](crate::event) of a land. Only the history service turns this on, so a node pays one branch for each change.

use super::Land;
use super::farm::Context;
use crate::action::ActionRequest;
use crate::{Acorns, Deed, EventKind, FieldView, PlayerName, WorldEvent};

impl Land {
    /// Records events until [`Land::take_events`].
    pub fn record_events(&mut self) {
        self.recorded.get_or_insert_default();
    }

    /// Ends the recording, and returns the events in order.
    pub fn take_events(&mut self) -> Vec<WorldEvent> {
        self.recorded.take().unwrap_or_default()
    }

    /// Each player who has fields here, with their number.
    pub fn owners(&self) -> impl Iterator<Item = (PlayerName, u64)> {
        self.estates.players().map(|player| (player, self.estates.of(&player).0))
    }

    pub(super) fn emit(&mut self, event: impl FnOnce(&Self) -> WorldEvent) {
        if self.recorded.is_some() {
            let event = event(self);
            self.recorded.get_or_insert_default().push(event);
        }
    }

    /// Records a player's command, which has found its field as `before`.
    #[cold]
    pub(super) fn emit_deed(
        &mut self,
        Context { field, player, .. }: Context,
        (deed, cost): (Deed, Acorns),
        before: &FieldView,
    ) {
        self.emit(|land| {
            let (event, crop_before) =
                (WorldEvent::of_field(deed.verb().event(), player, land.field(field)), before.crop.map(|it| it.crop));
            match deed {
                Deed::Tended if before.owner != Some(player) => {
                    WorldEvent { kind: EventKind::Helped, other: before.owner, crop: crop_before, ..event }
                }
                Deed::Planted | Deed::Tended => WorldEvent { crop: land.field(field).crop.map(|it| it.crop), ..event },
                Deed::Harvested(acorns) => WorldEvent { crop: crop_before, acorns: Some(acorns), ..event },
                Deed::Uprooted => WorldEvent { crop: crop_before, ..event },
                Deed::Built => WorldEvent { acorns: Some(cost), ..event },
                Deed::Bought(price) => WorldEvent { other: before.owner, acorns: Some(price), ..event },
                Deed::Claimed | Deed::Offered | Deed::Abandoned => event,
            }
        });
    }

    pub(super) fn emit_wallet(&mut self, kind: EventKind, player: PlayerName, acorns: Acorns) {
        self.emit(|_| WorldEvent::of_wallet(kind, player, acorns));
    }

    /// Runs `apply`, and names `request` as the origin of its events.
    pub(super) fn with_origin<T>(&mut self, request: &ActionRequest, apply: impl FnOnce(&mut Self) -> T) -> T {
        let earlier = self.recorded.as_ref().map_or(0, Vec::len);
        let result = apply(self);
        for event in self.recorded.iter_mut().flat_map(|events| &mut events[earlier..]) {
            event.origin = Some(Box::new(request.into()));
        }
        result
    }
}
