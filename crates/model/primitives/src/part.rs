//! The interface of each part of a shard's state.
//!
//! A part owns some state, and the checkpoint pages that hold it. [`parts!`](crate::parts) declares a list of parts, from which
//! checkpoints, recovery, accounting, splits and merges follow. `shard/src/state/tests.rs` holds every part to the contract of [`Part`].

use crate::{Bucket, ChunkId, FeatureLevel, PlayerName, WorldSeed};
use std::iter::Sum;
use std::ops::Add;

/// A type of page keys. The game has one, and the engine another.
pub trait KeySpace {
    /// The stored pages with such keys.
    type Checkpoint<'a>;
    /// Why they are refused.
    type Error;
}

/// State whose pages have keys of type `K`.
pub trait Part<K: KeySpace>: Sized {
    /// Rebuilds the part from its own pages in `checkpoint`. The result has no changes to write.
    fn restore(checkpoint: &K::Checkpoint<'_>) -> Result<Self, K::Error>;

    /// Writes or deletes every page that has changed since the last call.
    fn drain_changes(&mut self, pages: &mut PageWriter<'_, K>);

    /// The part's pages and memory. Every scrape of the metrics asks, so this must not visit every entry.
    fn size(&self) -> Size;

    /// Moves out what belongs to the child shard. All changes must have been drained, because the store divides the pages.
    #[must_use]
    fn split_off(&mut self, cut: Cut) -> Self;

    /// Merges in the same part of the right neighbour, whose changes must have been drained.
    fn absorb(&mut self, other: Self);

    /// The log has reached `level`. This also follows a restore.
    fn raise(&mut self, _level: FeatureLevel) {}

    /// Seeds hash tables with a number that players cannot know. It affects nothing but speed.
    fn reseed(&mut self, _secret: u64) {}
}

/// The size of a [`Part`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Size {
    /// Its pages in the store, once its changes are written. A paged table counts only those that are loaded.
    pub pages: usize,
    /// An estimate of its memory.
    pub bytes: usize,
}

impl Add for Size {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { pages: self.pages + other.pages, bytes: self.bytes + other.bytes }
    }
}

impl Sum for Size {
    fn sum<I: Iterator<Item = Self>>(sizes: I) -> Self {
        sizes.fold(Self::default(), Add::add)
    }
}

/// The memory of a B-tree with `len` entries of type `T`. Insertions leave its nodes a half to two thirds full, and the
/// allocator rounds their size up.
pub const fn btree_bytes<T>(len: usize) -> usize {
    const NODE_OVERHEAD: usize = 16;
    len * (size_of::<T>() * 7 / 4 + NODE_OVERHEAD)
}

/// Like [`btree_bytes`], for a tree that may be smaller than its first node.
pub fn small_btree_bytes<T>(len: usize) -> usize {
    const NODE_CAPACITY: usize = 11;
    btree_bytes::<T>(len).max(len.min(1) * NODE_CAPACITY * size_of::<T>())
}

/// Where a shard is split.
#[derive(Clone, Copy, Debug)]
pub struct Cut {
    /// The world's seed.
    pub seed: WorldSeed,
    /// The first bucket of the child shard.
    pub first: Bucket,
}

impl Cut {
    /// Whether the child shard gets `bucket`.
    pub fn moves(self, bucket: Bucket) -> bool {
        bucket >= self.first
    }

    /// Whether the child shard gets `chunk`.
    pub fn moves_chunk(self, chunk: ChunkId) -> bool {
        self.moves(Bucket::of_chunk(self.seed, chunk))
    }

    /// Whether the child shard gets the wallet of `player`.
    pub fn moves_player(self, player: &PlayerName) -> bool {
        self.moves(Bucket::of_player(self.seed, player))
    }
}

/// Takes a page, or `None` for its deletion.
pub type PageSink<'a, K> = &'a mut dyn FnMut(K, Option<&[u8]>);

/// Passes changed pages to a checkpoint.
pub struct PageWriter<'a, K> {
    sink: PageSink<'a, K>,
    buffer: Vec<u8>,
}

impl<'a, K> PageWriter<'a, K> {
    /// A writer to `sink`.
    pub fn new(sink: PageSink<'a, K>) -> Self {
        Self { sink, buffer: Vec::new() }
    }

    /// Writes the page that `encode` appends to an empty buffer.
    pub fn write(&mut self, key: K, encode: impl FnOnce(&mut Vec<u8>)) {
        self.buffer.clear();
        encode(&mut self.buffer);
        (self.sink)(key, Some(&self.buffer));
    }

    /// Writes an encoded page; `None` deletes the page.
    pub fn set(&mut self, key: K, page: Option<&[u8]>) {
        (self.sink)(key, page);
    }
}

/// Declares a struct whose fields are [parts](crate::part::Part), and makes the struct a part. The fields are as visible as the struct.
#[macro_export]
macro_rules! parts {
    ($(#[$attribute:meta])* $visibility:vis struct $name:ident: Part<$key:ty> { $($(#[$doc:meta])* $field:ident: $type:ty,)+ }) => {
        $(#[$attribute])*
        $visibility struct $name {
            $($(#[$doc])* $visibility $field: $type,)+
        }

        impl $name {
            /// The name and the size of each part.
            fn sizes(&self) -> Vec<(&'static str, $crate::part::Size)> {
                vec![$((stringify!($field), $crate::part::Part::<$key>::size(&self.$field))),+]
            }
        }

        impl $crate::part::Part<$key> for $name {
            fn restore(
                checkpoint: &<$key as $crate::part::KeySpace>::Checkpoint<'_>,
            ) -> Result<Self, <$key as $crate::part::KeySpace>::Error> {
                Ok(Self { $($field: $crate::part::Part::<$key>::restore(checkpoint)?),+ })
            }

            fn drain_changes(&mut self, pages: &mut $crate::part::PageWriter<'_, $key>) {
                $($crate::part::Part::<$key>::drain_changes(&mut self.$field, pages);)+
            }

            fn size(&self) -> $crate::part::Size {
                self.sizes().into_iter().map(|(_, size)| size).sum()
            }

            fn split_off(&mut self, cut: $crate::part::Cut) -> Self {
                Self { $($field: $crate::part::Part::<$key>::split_off(&mut self.$field, cut)),+ }
            }

            fn absorb(&mut self, other: Self) {
                $($crate::part::Part::<$key>::absorb(&mut self.$field, other.$field);)+
            }

            fn raise(&mut self, level: $crate::FeatureLevel) {
                $($crate::part::Part::<$key>::raise(&mut self.$field, level);)+
            }

            fn reseed(&mut self, secret: u64) {
                $($crate::part::Part::<$key>::reseed(&mut self.$field, secret);)+
            }
        }
    };
}
