//! First-wins records: whom a name, an external identity or an idempotency key belongs to.

use super::borrows::{BindingsMut, BindingsRef};
use actions::{ActionOutcome, Binding, BindingId};
use world::{FeatureLevel, Millis, PlayerName};

/// A registration follows the reservation of its name within seconds, or not at all.
const RESERVATION_MS: u64 = 600_000;

impl BindingsRef<'_> {
    /// The binding of `id`.
    pub fn binding(self, id: BindingId) -> Option<Binding> {
        let recent = || if let BindingId::Request(key) = id { self.request_keys.get(key) } else { None };
        self.bindings.get(&id).map(|(binding, _)| *binding).or_else(recent)
    }
}

impl BindingsMut<'_> {
    pub(super) fn bind(&mut self, now: Millis, id: BindingId, binding: Binding) -> Binding {
        self.bindings.expire(now);

        // A registration that is tried again renews its reservation.
        if matches!(id, BindingId::Name(_)) && self.env.level >= FeatureLevel::FOURTH {
            self.unbind(id, binding);
        }
        self.view().binding(id).unwrap_or_else(|| {
            if let BindingId::Request(key) = id
                && self.env.level >= FeatureLevel::FOURTH
            {
                self.request_keys.insert(now, key, binding);
            } else {
                self.bindings.insert(id, (binding, now));
            }
            binding
        })
    }

    pub(super) fn rebind(&mut self, now: Millis, id: BindingId, binding: Binding, other: PlayerName) -> Binding {
        if let Some(&(reservation, since)) = self.bindings.get(&id)
            && (matches!(id, BindingId::Name(_)) || self.env.level >= FeatureLevel::SIXTH)
            && reservation.player == other
            && since.plus(RESERVATION_MS) <= now
        {
            self.unbind(id, reservation);
        }
        self.bind(now, id, binding)
    }

    pub(super) fn unbind(&mut self, id: BindingId, binding: Binding) -> ActionOutcome {
        if self.view().binding(id) == Some(binding) {
            self.bindings.remove(id);
        }
        ActionOutcome::Done
    }
}
