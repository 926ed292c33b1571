//! Encoding and decoding. Decoded bytes come from the network, so every failure is an error and never a panic. Nothing
//! is allocated merely because a length was announced: the frame's size was checked before, and MessagePack's sequences
//! grow as they are read.

pub mod packed;

use bytes::Bytes;
use primitives::FeatureLevel;
use primitives::compact::{self, DecodeError, any_form};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The largest frame between nodes, in bytes.
pub const MAX_PEER_FRAME: usize = 16 << 20;
/// The largest frame to a client, in bytes (a view of 65,536 fields fits).
pub const MAX_CLIENT_FRAME: usize = 8 << 20;
/// A single message or answer that exceeds its frame travels alone, in an *oversized* frame of up to this many bytes. Only nodes and
/// trusted clients get one, and only if they read [`OVERSIZED_SINCE`].
pub const MAX_OVERSIZED_FRAME: usize = 256 << 20;
/// A program below this level closes the connection at an oversized frame.
pub const OVERSIZED_SINCE: FeatureLevel = FeatureLevel::SIXTH;
/// The largest frame from a client, in bytes.
pub const MAX_REQUEST_FRAME: usize = 256 << 10;
/// The largest first frame from a client, its greeting, in bytes.
pub const MAX_GREETING_FRAME: usize = 4 << 10;

/// The bytes are not a valid value of the protocol.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// The value has the wrong shape, is out of range, or is cut off.
    #[error("not a {what} ({bytes} bytes): {source}")]
    Malformed {
        /// What was expected.
        what: &'static str,
        /// The number of bytes.
        bytes: usize,
        /// Where and why decoding failed.
        source: DecodeError,
    },
    /// More bytes follow the value.
    #[error("{extra} trailing bytes after a {what}")]
    Trailing {
        /// What was expected.
        what: &'static str,
        /// The number of extra bytes.
        extra: usize,
    },
}

/// Encodes a value into a buffer that is cleared first, so that it can be reused. Structs become arrays.
pub fn encode_into<T: Serialize + ?Sized>(value: &T, buffer: &mut Vec<u8>) {
    buffer.clear();
    append(value, buffer);
}

fn append<T: Serialize + ?Sized>(value: &T, buffer: &mut Vec<u8>) {
    // An encoder that owns the buffer saves an indirection for each value.
    let mut encoder = rmp_serde::Serializer::new(std::mem::take(buffer));
    value.serialize(&mut encoder).expect("our types have a MessagePack form, and memory takes any write");
    *buffer = encoder.into_inner();
}

/// Encodes a value. Structs become arrays.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Bytes {
    let mut buffer = Vec::with_capacity(128);
    encode_into(value, &mut buffer);
    Bytes::from(buffer)
}

/// The length of what [`encode`] returns. It copies nothing.
pub fn encoded_len<T: Serialize + ?Sized>(value: &T) -> usize {
    let mut counter = Counter(0);
    rmp_serde::encode::write(&mut counter, value).expect("our types have a MessagePack form");
    counter.0
}

struct Counter(usize);

impl std::io::Write for Counter {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Encodes a value with its field names, for the greeting.
pub fn encode_named<T: Serialize + ?Sized>(value: &T) -> Bytes {
    Bytes::from(rmp_serde::to_vec_named(value).expect("our types have a MessagePack form"))
}

/// Decodes what [`encode`] has written; errors call it `what`.
///
/// Every crate that calls this compiles the decoder of `T` and of all types inside it. So each message has a non-generic function beside
/// its type, such as [`Frame::decode`](crate::peer::Frame).
pub fn decode<T: DeserializeOwned>(what: &'static str, bytes: &[u8]) -> Result<T, CodecError> {
    let mut rest = bytes;
    let value =
        compact::decode(&mut rest).map_err(|source| CodecError::Malformed { what, bytes: bytes.len(), source })?;
    if rest.is_empty() { Ok(value) } else { Err(CodecError::Trailing { what, extra: rest.len() }) }
}

/// Decodes any MessagePack form of a value, such as that of [`encode_named`]. This is slower than [`decode`], and compiles a second
/// decoder of `T`, so it is only for greetings and for what other people's programs send.
pub(crate) fn decode_any_form<T: DeserializeOwned>(what: &'static str, bytes: &[u8]) -> Result<T, CodecError> {
    let mut rest = bytes;
    let value =
        any_form::decode(&mut rest).map_err(|source| CodecError::Malformed { what, bytes: bytes.len(), source })?;
    if rest.is_empty() { Ok(value) } else { Err(CodecError::Trailing { what, extra: rest.len() }) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_bytes_are_refused_and_counted_whatever_they_are() {
        let value = (7_u64, "seven".to_owned(), vec![Some(u128::MAX), None]);
        let decoded = |extra: &[u8]| decode("value", &[&encode(&value)[..], extra].concat());
        assert_eq!(decoded(&[]).ok(), Some(value.clone()));
        // A number, a reserved marker, and a number and an array that are cut short.
        for extra in [&[1, 2, 3][..], &[0xC1], &[0xCF, 0], &[0x92, 1]] {
            let error = decoded(extra).unwrap_err();
            assert_eq!(error.to_string(), format!("{} trailing bytes after a value", extra.len()));
        }
    }
}
