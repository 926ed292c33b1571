//! What the caller must learn of an input besides its outcome. None of it is stored.

use super::Land;
use actions::ActionRequest;
use intershard::Debt;
use std::collections::BTreeSet;
use world::{Acorns, Cause, ChannelId, EventKind, FieldId, PlayerName, SharedId, WorldEvent};

/// The changes and events that operations have noted, until the caller takes them.
#[derive(Clone, Debug, Default)]
pub struct Notices {
    touched: Touched,
    side_payments: BTreeSet<Debt>,
    /// The events so far, while they are recorded. Only the history service turns that on.
    recorded: Option<Vec<WorldEvent>>,
}

/// What subscribers follow, and may have changed.
#[derive(Clone, Debug, Default)]
pub struct Touched {
    /// The players whose [state](Land::player_state) may have changed.
    pub players: BTreeSet<PlayerName>,
    /// The fields whose documents have changed.
    pub documents: BTreeSet<FieldId>,
    /// The shared documents that have changed.
    pub shared: BTreeSet<SharedId>,
    /// The channels that have gained or lost a line.
    pub channels: BTreeSet<ChannelId>,
    /// The fields whose version a [change](world::change) has raised. No outcome shows that.
    pub fields: BTreeSet<FieldId>,
}

impl Notices {
    /// What has been touched since the last call.
    pub fn take_touched(&mut self) -> Touched {
        std::mem::take(&mut self.touched)
    }

    /// The debts with a payment that no outcome shows: a helper's reward, or the news of a lost camp. Each is returned once.
    #[inline]
    pub fn take_side_payments(&mut self) -> impl Iterator<Item = Debt> {
        std::iter::from_fn(|| self.side_payments.pop_first())
    }

    /// Records events until [`Notices::take_events`].
    pub fn record_events(&mut self) {
        self.recorded.get_or_insert_default();
    }

    /// Ends the recording, and returns the events in order.
    pub fn take_events(&mut self) -> Vec<WorldEvent> {
        self.recorded.take().unwrap_or_default()
    }

    pub(super) fn touched(&mut self) -> &mut Touched {
        &mut self.touched
    }

    pub(super) fn side_payment(&mut self, debt: Debt) {
        self.side_payments.insert(debt);
    }

    pub(super) fn events(&mut self) -> Option<&mut Vec<WorldEvent>> {
        self.recorded.as_mut()
    }

    /// Records an event, which is built only while events are recorded.
    pub(super) fn emit(&mut self, event: impl FnOnce() -> WorldEvent) {
        if let Some(events) = &mut self.recorded {
            events.push(event());
        }
    }

    pub(super) fn emit_wallet(&mut self, kind: EventKind, player: PlayerName, acorns: Acorns) {
        self.emit(|| WorldEvent::of_wallet(kind, player, acorns));
    }
}

impl Land {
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
            if event.player != Some(player) && event.other.is_none() {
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
