//! First-wins records of whom a name, an external identity or, below feature level 4, an idempotency key belongs to.

use super::table::{Index, Row, Table, keyed_by};
use actions::{Binding, BindingId};
use std::collections::BTreeSet;
use world::Millis;

/// A request's key is remembered as long as its answer is.
const REQUEST_RETENTION: u64 = 600_000;
/// Beyond this number, the oldest keys are forgotten early. That only lets a client's misuse of a key go unnoticed.
const MAX_REQUESTS: usize = 131_072;

/// A binding, and when it was made: the page of [`PageKey::Binding`](crate::PageKey::Binding).
pub type StoredBinding = (Binding, Millis);

pub type Bindings = Table<StoredBinding>;

/// The bindings that expire, the oldest first.
#[derive(Clone, Debug, Default)]
pub struct Expiring(BTreeSet<(Millis, BindingId)>);

impl Row for StoredBinding {
    type Key = BindingId;
    type Index = Expiring;

    keyed_by!(Binding(id));

    fn extra_bytes(&self) -> usize {
        0
    }
}

impl Index<StoredBinding> for Expiring {
    fn add(&mut self, id: &BindingId, (_, since): &StoredBinding) {
        if matches!(id, BindingId::Request(_)) {
            self.0.insert((*since, *id));
        }
    }

    fn remove(&mut self, id: &BindingId, (_, since): &StoredBinding) {
        self.0.remove(&(*since, *id));
    }
}

impl Bindings {
    /// Removes the bindings of requests that have expired at `now`.
    pub fn expire(&mut self, now: Millis) {
        while let Some(&(since, id)) = self.index().0.first()
            && (since.plus(REQUEST_RETENTION) <= now || self.index().0.len() > MAX_REQUESTS)
        {
            self.remove(id);
        }
    }
}
