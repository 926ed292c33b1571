//! What the caller must learn of an input besides its outcome. None of it is stored.

use super::Land;
use actions::ActionRequest;
use intershard::Debt;
use std::collections::BTreeSet;
use world::{Acorns, Cause, ChannelId, EventKind, FieldId, PlayerName, SharedId, WorldEvent};

#[derive(Clone, Debug, Default)]
pub(super) struct Notices {
    changed_players: BTreeSet<PlayerName>,
    changed_documents: BTreeSet<FieldId>,
    changed_shared: BTreeSet<SharedId>,
    changed_channels: BTreeSet<ChannelId>,
    changed_fields: BTreeSet<FieldId>,
    side_payments: BTreeSet<Debt>,
    /// The events so far, while they are recorded. Only the history service turns that on.
    recorded: Option<Vec<WorldEvent>>,
}

impl Notices {
    pub fn player_changed(&mut self, player: PlayerName) {
        self.changed_players.insert(player);
    }

    pub fn documents_changed(&mut self, field: FieldId) {
        self.changed_documents.insert(field);
    }

    pub fn shared_changed(&mut self, id: SharedId) {
        self.changed_shared.insert(id);
    }

    pub fn channel_changed(&mut self, id: ChannelId) {
        self.changed_channels.insert(id);
    }

    pub fn field_changed(&mut self, field: FieldId) {
        self.changed_fields.insert(field);
    }

    pub fn side_payment(&mut self, debt: Debt) {
        self.side_payments.insert(debt);
    }

    pub fn events(&mut self) -> Option<&mut Vec<WorldEvent>> {
        self.recorded.as_mut()
    }
}

impl Land {
    /// The channels with a payment that no outcome shows: a helper's reward, or the news of a lost camp. Each is returned once.
    #[inline]
    pub fn take_side_payments(&mut self) -> impl Iterator<Item = Debt> {
        std::iter::from_fn(|| self.notices.side_payments.pop_first())
    }

    /// The players whose [state](Land::player_state) may have changed since the last call.
    pub fn take_changed_players(&mut self) -> BTreeSet<PlayerName> {
        std::mem::take(&mut self.notices.changed_players)
    }

    /// The fields whose documents have changed since the last call.
    pub fn take_changed_documents(&mut self) -> BTreeSet<FieldId> {
        std::mem::take(&mut self.notices.changed_documents)
    }

    /// The shared documents that have changed since the last call.
    pub fn take_changed_shared(&mut self) -> BTreeSet<SharedId> {
        std::mem::take(&mut self.notices.changed_shared)
    }

    /// The channels that have gained or lost a line since the last call.
    pub fn take_changed_channels(&mut self) -> BTreeSet<ChannelId> {
        std::mem::take(&mut self.notices.changed_channels)
    }

    /// The fields whose version a [change](world::change) has raised since the last call. No outcome shows that.
    pub fn take_changed_fields(&mut self) -> BTreeSet<FieldId> {
        std::mem::take(&mut self.notices.changed_fields)
    }

    /// Records events until [`Land::take_events`].
    pub fn record_events(&mut self) {
        self.notices.recorded.get_or_insert_default();
    }

    /// Ends the recording, and returns the events in order.
    pub fn take_events(&mut self) -> Vec<WorldEvent> {
        self.notices.recorded.take().unwrap_or_default()
    }

    pub(super) fn emit(&mut self, event: impl FnOnce(&Self) -> WorldEvent) {
        if self.notices.recorded.is_some() {
            let event = event(self);
            self.notices.recorded.get_or_insert_default().push(event);
        }
    }

    pub(super) fn emit_wallet(&mut self, kind: EventKind, player: PlayerName, acorns: Acorns) {
        self.emit(|_| WorldEvent::of_wallet(kind, player, acorns));
    }

    /// Runs `apply`, and names `request` as the origin of its events.
    pub(super) fn with_origin<T>(&mut self, request: &ActionRequest, apply: impl FnOnce(&mut Self) -> T) -> T {
        self.amending_events(apply, |event| event.origin = Some(Box::new(request.into())))
    }

    /// Runs `apply`, which is a part of a change of `player`, and attributes its events to that change.
    pub(super) fn with_cause<T>(
        &mut self,
        player: PlayerName,
        cause: Option<&Cause>,
        apply: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let Some(cause) = cause else { return apply(self) };
        self.amending_events(apply, |event| {
            if event.player != Some(player) {
                event.other = Some(player);
            }
            match cause {
                Cause::Call(name) => event.call = Some(Box::new((player, name.clone()))),
                Cause::Action(origin) => event.origin = Some(Box::new(origin.clone())),
            }
        })
    }

    fn amending_events<T>(&mut self, apply: impl FnOnce(&mut Self) -> T, amend: impl FnMut(&mut WorldEvent)) -> T {
        let earlier = self.notices.recorded.as_ref().map_or(0, Vec::len);
        let result = apply(self);
        self.notices.recorded.iter_mut().flat_map(|events| &mut events[earlier..]).for_each(amend);
        result
    }
}
