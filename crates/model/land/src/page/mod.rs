//! The pages in checkpoints and snapshots.
//!
//! A page is a format byte and a MessagePack value (structs as arrays, variants by name). Its bytes depend on its content, never on its
//! history. Decoding checks every invariant that `apply` relies on: any bytes give a valid page or an error, never a panic.
//!
//! | module | content |
//! |---|---|
//! | `key` | the kinds of pages |
//! | `head` | the page for the counters of all parts |
//! | `checkpoint` | all pages of a land, for a restore |
//! | `error` | why pages are refused |

mod checkpoint;
mod error;
mod head;
mod key;

pub use checkpoint::Checkpoint;
pub(crate) use checkpoint::of_kind;
pub use error::{PageError, PageFault};
pub use head::{Backfill, Counters, Head, LatestEntry};
pub use key::{LazyPage, PageKey, SegmentId};

use primitives::compact;
use primitives::part::PageWriter;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The format byte of most pages.
pub const FORMAT_PLAIN: u8 = 1;

/// Appends a page to `into`.
pub fn encode<T: Serialize>(into: &mut Vec<u8>, value: &T) {
    into.push(FORMAT_PLAIN);
    append(into, value);
}

/// Appends a value to `into`. All encoding goes through here, because each type of writer compiles the encoders again.
pub fn append<T: Serialize + ?Sized>(into: &mut Vec<u8>, value: &T) {
    rmp_serde::encode::write(into, value).expect("writing to memory, of types that have a length");
}

/// Encodes a value without a format byte.
pub fn to_vec(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(128);
    append(&mut bytes, value);
    bytes
}

/// Writes the page of `value`; `None` deletes the page.
pub fn write(pages: &mut PageWriter<'_, PageKey>, key: PageKey, value: Option<impl Serialize>) {
    match value {
        Some(value) => pages.write(key, |page| encode(page, &value)),
        None => pages.set(key, None),
    }
}

pub fn decode<T: DeserializeOwned>(page: &[u8]) -> Result<T, PageFault> {
    match page.split_first() {
        Some((&FORMAT_PLAIN, rest)) => decode_exact(rest),
        _ => Err(PageFault::Form(page.first().copied())),
    }
}

/// Decodes a value that takes all of `bytes`.
pub fn decode_exact<T: DeserializeOwned>(mut bytes: &[u8]) -> Result<T, PageFault> {
    let value = compact::decode(&mut bytes).map_err(|refused| PageFault::Decode(refused.to_string()))?;
    if bytes.is_empty() { Ok(value) } else { Err(PageFault::Trailing(bytes.len())) }
}
