//! How a split divides a shard's pages. The store knows nothing of their content, so its caller decides.

use bytes::Bytes;

/// A page with its key.
pub type KeyedPage = (Bytes, Bytes);

/// How a split divides the pages.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it has only functions")]
pub struct PageSplit<'a> {
    /// See [`PageHomes`].
    pub homes: PageHomes<'a>,
    /// See [`PageCut`].
    pub cut: PageCut<'a>,
    /// The same division as [`SplitRules`] read it. With it, a store that has such rules may divide the pages after the commit. Versions
    /// up to 0.4 would miss those pages.
    pub rule: Option<&'a [u8]>,
}

/// Interprets a stored [`PageSplit::rule`].
#[derive(Clone, Copy, Debug)]
pub struct SplitRules {
    /// Like [`PageSplit::divide`], with the rule as the first argument.
    pub divide: fn(&[u8], &Bytes, &Bytes) -> [Option<KeyedPage>; 2],
    /// The prefix of a key that a cut preserves; `None` if no split changes such a key.
    pub stem: fn(&[u8]) -> Option<&[u8]>,
}

/// Given a page's key, whether the parent shard keeps it and whether the child shard gets it; `None` if it must be cut.
pub type PageHomes<'a> = &'a dyn Fn(&[u8]) -> Option<(bool, bool)>;

/// Given a key and a page, the pages that replace it in the parent and in the child. Cutting the parent's again must leave it as it is.
pub type PageCut<'a> = &'a dyn Fn(&[u8], &[u8]) -> [Option<KeyedPage>; 2];

impl PageSplit<'_> {
    /// What the parent and the child have of a page afterwards.
    pub fn divide(self, key: &Bytes, page: &Bytes) -> [Option<KeyedPage>; 2] {
        match (self.homes)(key) {
            Some((stays, goes)) => [stays, goes].map(|has| has.then(|| (key.clone(), page.clone()))),
            None => (self.cut)(key, page),
        }
    }
}
