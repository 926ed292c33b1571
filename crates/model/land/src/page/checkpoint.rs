//! All pages of a land, sorted so that each part finds its own.

use super::{Counters, Head, PageError, PageKey};
use primitives::part::KeySpace;
use std::mem::discriminant;
use world::{ChunkId, RuleBook};

type Pages<'a> = [(PageKey, &'a [u8])];

impl KeySpace for PageKey {
    type Checkpoint<'a> = Checkpoint<'a>;
    type Error = PageError;
}

pub struct Checkpoint<'a> {
    pub rules: &'a RuleBook,
    /// `None` without a head page.
    pub head: Option<Counters>,
    /// The chunks that stay in the store, each with what is [needed](PageKey::needed) of its page.
    pub stored_chunks: &'a [(ChunkId, &'a [u8])],
    by_kind: Vec<&'a Pages<'a>>,
}

/// The argument of [`Checkpoint::pages`] for a variant of [`PageKey`] with one field.
macro_rules! of_kind {
    ($variant:ident) => {
        |key| if let PageKey::$variant(id) = key { Some(id) } else { None }
    };
}
pub(crate) use of_kind;

impl<'a> Checkpoint<'a> {
    /// `pages` must be sorted by key.
    pub fn new(
        rules: &'a RuleBook,
        pages: &'a Pages<'a>,
        stored_chunks: &'a [(ChunkId, &'a [u8])],
    ) -> Result<Self, PageError> {
        if let Some(pair) = pages.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            return Err(PageError::Twice(pair[0].0));
        }

        let head = pages.first().filter(|(key, _)| *key == PageKey::Head);
        let head = head.map(|(key, page)| super::decode::<Head>(page).map_err(|fault| fault.at(*key))).transpose()?;
        let by_kind = pages.chunk_by(|one, next| discriminant(&one.0) == discriminant(&next.0)).collect();
        Ok(Self { rules, head: head.map(Counters::from), stored_chunks, by_kind })
    }

    pub fn counters(&self) -> Counters {
        self.head.unwrap_or_default()
    }

    /// The pages of the kind that `select` accepts, in the order of their keys.
    pub fn pages<K>(&self, select: fn(PageKey) -> Option<K>) -> impl Iterator<Item = (K, &'a [u8])> {
        let of_kind = self.by_kind.iter().copied().find(|pages| select(pages[0].0).is_some());
        of_kind.unwrap_or_default().iter().filter_map(move |(key, page)| Some((select(*key)?, *page)))
    }
}
