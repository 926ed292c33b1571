//! How a split divides a checkpoint's pages.

use super::EngineKey;
use crate::game::PageHome;
use bytes::Bytes;
use primitives::{Bucket, WorldSeed};

/// The place of a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Division {
    pub(crate) seed: WorldSeed,
    pub(crate) first: Bucket,
}

impl Division {
    /// Whether the parent keeps the page with this key, and whether the child gets it; `None` if it must be [cut](Division::cut).
    pub fn page_homes(&self, key: &[u8]) -> Option<(bool, bool)> {
        let home = match EngineKey::parse(key) {
            Ok(Some(EngineKey::Client(_) | EngineKey::FirstRequests(_) | EngineKey::ClientScope(_))) => PageHome::Both,
            Ok(Some(EngineKey::Directory | EngineKey::Causes)) | Err(_) => PageHome::Parent,
            Ok(None) => PageHome::of(self.seed, key),
        };
        match home {
            PageHome::Bucket(bucket) => Some((bucket < self.first, bucket >= self.first)),
            PageHome::Both => Some((true, true)),
            PageHome::Parent => Some((true, false)),
            PageHome::Cut => None,
        }
    }

    /// The pages that replace this one in the parent and in the child, each with its key.
    pub fn cut(&self, key: &[u8], page: &[u8]) -> [Option<(Bytes, Bytes)>; 2] {
        PageHome::cut(key, page, self.first)
    }

    /// The seed and the child's first bucket, big-endian. This is stored data.
    pub fn encode(&self) -> Vec<u8> {
        [&self.seed.0.to_be_bytes()[..], &self.first.0.to_be_bytes()].concat()
    }

    /// The inverse of [`Division::encode`].
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (seed, first) = bytes.split_first_chunk()?;
        Some(Self {
            seed: WorldSeed(u64::from_be_bytes(*seed)),
            first: Bucket(u16::from_be_bytes(first.try_into().ok()?)),
        })
    }
}
