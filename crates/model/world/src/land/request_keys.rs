//! The bindings of idempotency keys, from feature level 4 on. A shard may get hundreds a second, so they are packed into segments.

use super::Land;
use crate::Millis;
use crate::action::Binding;
use primitives::compact;

/// Beyond this number, the oldest keys are forgotten early. That only lets a client's misuse of a key go unnoticed.
const MAX_KEYS: usize = 524_288;

impl Land {
    /// Forgets the keys that have expired at log time `now`.
    pub fn expire_request_keys(&mut self, now: Millis) {
        self.request_keys.expire(now);
    }

    pub(super) fn request_key(&self, key: u128) -> Option<Binding> {
        compact::decode(&mut self.request_keys.get(key)?).ok()
    }

    pub(super) fn bind_request_key(&mut self, now: Millis, key: u128, binding: Binding) {
        let mut value = Vec::with_capacity(size_of::<Binding>());
        rmp_serde::encode::write(&mut value, &binding).expect("writing to memory, of types that have a length");
        self.request_keys.insert(now, key, &value);
        self.request_keys.truncate(MAX_KEYS);
    }
}
