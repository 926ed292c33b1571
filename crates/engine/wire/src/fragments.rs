//! Parts of checkpoints that travel in fragments, because one page may be larger than any frame.
//!
//! A fragment is a slice of the encoded [`SnapshotPart`]. Each has a request and a time-out of its own, so a transfer needs no more
//! bandwidth than one of ordinary parts.
//!
//! A recovery installs every part in fragments of 128 KiB.

use crate::codec::{self, CodecError};
use crate::peer::SnapshotPart;
use bytes::Bytes;
use paxos::Slot;
use placement::ShardId;
use serde::{Deserialize, Serialize};

/// The largest encoded part that travels whole. The rest of a frame is for the answer around it.
pub const MAX_WHOLE_PART: usize = codec::MAX_CLIENT_FRAME - 1_024;
/// The largest encoded part, which is about the largest value of the page store.
const MAX_PART: usize = 3 << 30;

/// A fragment that answers the request for a part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartFragment {
    /// The shard.
    pub shard: ShardId,
    /// The slot of the checkpoint.
    pub slot: Slot,
    /// The key after which the part begins.
    pub after: Option<Bytes>,
    /// Where `bytes` begin in the encoded part.
    pub offset: u64,
    /// The bytes.
    pub bytes: Bytes,
    /// Whether this is the part's last fragment.
    pub ends_part: bool,
}

/// Why fragments do not make a part.
#[derive(Debug, thiserror::Error)]
pub enum AssemblyError {
    /// A fragment is missing.
    #[error("a fragment begins at byte {offset} of its part, and only {received} bytes have arrived")]
    Gap {
        /// Where the fragment begins.
        offset: u64,
        /// The bytes before the gap.
        received: u64,
    },
    /// The part exceeds the limit.
    #[error("a part of a checkpoint has more than {MAX_PART} bytes")]
    TooLarge,
    /// The bytes are no part.
    #[error(transparent)]
    Malformed(#[from] CodecError),
}

/// Collects the fragments of one part.
#[derive(Debug, Default)]
pub struct Assembly(Vec<u8>);

impl Assembly {
    /// The offset of the next fragment.
    pub fn received(&self) -> u64 {
        self.0.len() as u64
    }

    /// Takes the fragment at `offset`, which may repeat an earlier one.
    pub fn push(&mut self, offset: u64, bytes: &[u8]) -> Result<(), AssemblyError> {
        let start = usize::try_from(offset).unwrap_or(usize::MAX);
        if start > self.0.len() {
            return Err(AssemblyError::Gap { offset, received: self.received() });
        }
        if start + bytes.len() > MAX_PART {
            return Err(AssemblyError::TooLarge);
        }

        self.0.truncate(start);
        self.0.extend_from_slice(bytes);
        Ok(())
    }

    /// The part, once its last fragment has arrived.
    pub fn decode(&self) -> Result<SnapshotPart, AssemblyError> {
        Ok(codec::decode("part of a checkpoint", &self.0)?)
    }
}

#[test]
fn a_repeated_fragment_is_taken_and_a_gap_is_refused() {
    let pages = vec![(Bytes::from_static(b"key"), Bytes::from(vec![7; 100]))];
    let part = SnapshotPart { shard: ShardId(1), slot: Slot(2), after: None, head: Bytes::new(), pages, last: true };
    let encoded = codec::encode(&part);
    assert_eq!(codec::encoded_len(&part), encoded.len());

    let mut assembly = Assembly::default();
    assembly.push(0, &encoded[..40]).unwrap();
    assert!(matches!(assembly.push(80, &encoded[80..]), Err(AssemblyError::Gap { offset: 80, received: 40 })));
    assembly.push(40, &encoded[40..80]).unwrap();
    assembly.push(40, &encoded[40..]).unwrap();
    assert_eq!(assembly.decode().unwrap(), part);
}
