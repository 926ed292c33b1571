//! First-wins records of whom a name, an external identity or, below feature level 4, an idempotency key belongs to.

use crate::action::{Binding, BindingId};
use crate::{Bucket, Millis};
use std::collections::{BTreeMap, BTreeSet};

/// A request's key is remembered as long as its answer is.
const REQUEST_RETENTION: u64 = 600_000;
/// Beyond this number, the oldest keys are forgotten early. That only lets a client's misuse of a key go unnoticed.
const MAX_REQUESTS: usize = 131_072;

/// A binding, and when it was made: the page of [`PageKey::Binding`](super::PageKey::Binding).
pub(super) type Stored = (Binding, Millis);

#[derive(Clone, Debug, Default)]
pub(super) struct Bindings {
    all: BTreeMap<BindingId, Stored>,
    /// The bindings that expire, the oldest first.
    requests: BTreeSet<(Millis, BindingId)>,
}

impl Bindings {
    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn get(&self, id: &BindingId) -> Option<&Stored> {
        self.all.get(id)
    }

    /// Adds a binding; false if the id was bound.
    pub fn insert(&mut self, id: BindingId, stored: Stored) -> bool {
        if matches!(id, BindingId::Request(_)) {
            self.requests.insert((stored.1, id));
        }
        self.all.insert(id, stored).is_none()
    }

    pub fn remove(&mut self, id: BindingId) {
        if let Some((_, since)) = self.all.remove(&id) {
            self.requests.remove(&(since, id));
        }
    }

    /// Removes a request's binding that has expired at `now`, and returns its id.
    pub fn expire_one(&mut self, now: Millis) -> Option<BindingId> {
        let &(since, id) = self.requests.first()?;
        (since.plus(REQUEST_RETENTION) <= now || self.requests.len() > MAX_REQUESTS).then(|| {
            self.remove(id);
            id
        })
    }

    /// Moves out the bindings of these buckets.
    pub fn split_off(&mut self, moves: impl Fn(Bucket) -> bool) -> Self {
        Self {
            all: self.all.extract_if(.., |id, _| moves(id.bucket())).collect(),
            requests: self.requests.extract_if(.., |(_, id)| moves(id.bucket())).collect(),
        }
    }

    /// Adds the bindings of other buckets.
    pub fn absorb(&mut self, other: Self) {
        self.all.extend(other.all);
        self.requests.extend(other.requests);
    }
}
