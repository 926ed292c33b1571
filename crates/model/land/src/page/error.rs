//! Why pages are refused.

use super::PageKey;
use crate::totals::Imbalance;
use world::ChunkId;

/// Why a page was refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PageError {
    /// Bytes that are not the key of any part of the land.
    #[error("{0:02x?} is not the key of a page: the store is damaged or of another program")]
    NotAKey(Vec<u8>),
    /// A page whose content was refused.
    #[error("the page {key:?} is refused: {fault}")]
    Refused {
        /// Which page.
        key: PageKey,
        /// What is wrong with it.
        fault: PageFault,
    },
    /// The store is not known to hold that chunk.
    #[error("{0:?} was not stored, so there is nothing to load")]
    NotStored(ChunkId),
    /// Two pages with the same key.
    #[error("the page {0:?} came twice")]
    Twice(PageKey),
    /// Every page is well formed, but together they violate the conservation of acorns.
    #[error("the pages do not add up, some are missing or of another checkpoint: {0}")]
    Imbalance(#[from] Imbalance),
}

/// What is wrong with a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PageFault {
    /// Written in a form that this program does not know.
    #[error("it is of form {0:?}, which this program does not know")]
    Form(Option<u8>),
    /// Not a MessagePack value of the right shape.
    #[error("it cannot be decoded: {0}")]
    Decode(String),
    /// The right shape, followed by this many more bytes.
    #[error("it has {0} trailing bytes")]
    Trailing(usize),
    /// The right shape with an impossible content.
    #[error("it holds {0}")]
    Invalid(&'static str),
}

impl PageFault {
    /// The error of the page with this key.
    pub(crate) fn at(self, key: PageKey) -> PageError {
        PageError::Refused { key, fault: self }
    }
}
