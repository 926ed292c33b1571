//! The players of one gateway, as a Bloom filter of their [keys](crate::history::News::key). Its probes are part of the protocol.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// With these, about one in 2,000 other keys passes.
const BYTES_PER_KEY: usize = 2;
const PROBES: u64 = 8;
const MIN_BYTES: usize = 256;

/// A set of keys that may contain a few others too.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct NewsFilter(Bytes);

impl NewsFilter {
    /// A filter of more than 65,536 keys is no larger, and lets more others pass.
    pub const MAX_BYTES: usize = 128 << 10;

    /// The filter that these keys pass.
    pub fn new(keys: impl ExactSizeIterator<Item = u32>) -> Self {
        let len = (keys.len() * BYTES_PER_KEY).clamp(MIN_BYTES, Self::MAX_BYTES);
        let mut bytes = vec![0; len];
        for bit in keys.flat_map(|key| bits(key, len)) {
            bytes[bit / 8] |= 1 << (bit % 8);
        }
        Self(bytes.into())
    }

    /// Whether `key` passes.
    pub fn may_contain(&self, key: u32) -> bool {
        bits(key, self.0.len()).all(|bit| self.0.get(bit / 8).is_some_and(|byte| byte >> (bit % 8) & 1 == 1))
    }
}

/// The bits of `key` among `len` bytes, by double hashing.
fn bits(key: u32, len: usize) -> impl Iterator<Item = usize> {
    let hash = xxhash_rust::xxh3::xxh3_64(&key.to_le_bytes());
    (0..PROBES).map(move |nth| {
        let fraction = hash.wrapping_add(nth.wrapping_mul(hash << 32)) >> 32;
        ((fraction * 8 * len as u64) >> 32) as usize
    })
}

#[test]
fn all_own_keys_pass_and_few_others() {
    let filter = NewsFilter::new(0..16_000);
    assert!((0..16_000).all(|key| filter.may_contain(key)));
    assert!((16_000..116_000).filter(|key| filter.may_contain(*key)).count() < 100);
    assert!(!NewsFilter(Bytes::new()).may_contain(1));
}
