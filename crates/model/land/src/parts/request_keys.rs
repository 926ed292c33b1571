//! The bindings of idempotency keys, from feature level 4 on. A shard may get hundreds a second, so they are packed into segments.

use crate::page::{self, Checkpoint, PageError, PageFault, PageKey, of_kind};
use actions::Binding;
use primitives::part::{Cut, PageWriter, Part, Size};
use primitives::{ExpiringMap, compact};
use world::Millis;

/// Beyond this number, the oldest keys are forgotten early. A client's misuse of such a key goes unnoticed, and a repeat of a
/// registration draws another tag.
const MAX_KEYS: usize = 524_288;

#[derive(Clone, Debug, Default)]
pub struct RequestKeys(ExpiringMap);

impl RequestKeys {
    /// Forgets the keys that have expired at log time `now`.
    pub fn expire(&mut self, now: Millis) {
        self.0.expire(now);
    }

    pub fn get(&self, key: u128) -> Option<Binding> {
        compact::decode(&mut self.0.get(key)?).ok()
    }

    pub fn insert(&mut self, now: Millis, key: u128, binding: Binding) {
        let mut value = Vec::with_capacity(size_of::<Binding>());
        page::append(&mut value, &binding);
        self.0.insert(now, key, &value);
        self.0.truncate(MAX_KEYS);
    }
}

impl Part<PageKey> for RequestKeys {
    fn restore(checkpoint: &Checkpoint<'_>) -> Result<Self, PageError> {
        let mut map = ExpiringMap::default();
        for (number, page) in checkpoint.pages(of_kind!(RequestKeys)) {
            map.restore(number, page)
                .map_err(|_| PageFault::Invalid("a malformed segment").at(PageKey::RequestKeys(number)))?;
        }
        Ok(Self(map))
    }

    fn drain_changes(&mut self, pages: &mut PageWriter<'_, PageKey>) {
        for (number, segment) in self.0.take_changes() {
            pages.set(PageKey::RequestKeys(number), segment);
        }
    }

    fn size(&self) -> Size {
        Size { pages: self.0.pages(), bytes: self.0.heap_bytes() }
    }

    fn split_off(&mut self, _: Cut) -> Self {
        // Both shards keep all keys, which expire within minutes.
        Self(self.0.copy())
    }

    fn absorb(&mut self, other: Self) {
        self.0.absorb(other.0);
    }

    fn reseed(&mut self, secret: u64) {
        self.0.reseed(secret);
    }
}
