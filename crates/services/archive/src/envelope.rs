//! The envelope of every file in an archive: the line `icefarm archive 1`, the payload, and a checksum of 8 bytes.
//!
//! The checksum also covers the path, so a file in the wrong place counts as damaged. Later formats must keep the first line and the
//! checksum, so that every release can tell a later format from damage. A [cipher](crate::cipher) may wrap the envelope.

use crate::cipher::DecryptError;
use crate::error::{Error, LockedFile};
use crate::store::{Store, StoreError};
use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use wire::codec;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

const TITLE: &str = "icefarm archive ";
const FORMAT: u32 = 1;

/// A file and its checksum.
#[derive(Clone, Debug)]
pub(crate) struct Sealed {
    pub path: String,
    pub bytes: Bytes,
    pub checksum: u64,
}

impl Sealed {
    pub fn new(path: String, payload: &[u8]) -> Self {
        let mut bytes = [format!("{TITLE}{FORMAT}\n").as_bytes(), payload].concat();
        let checksum = checksum(&path, &bytes);
        bytes.extend_from_slice(&checksum.to_le_bytes());
        Self { path, bytes: bytes.into(), checksum }
    }

    /// Writes the file, unless another one has its path. A retry after an unknown outcome finds the same content, and succeeds.
    pub async fn write(&self, store: &dyn Store) -> Result<(), Error> {
        if self.create(store).await? {
            return Ok(());
        }
        let Some(stored) = store.get(&self.path).await? else {
            let reason = "the store reports a conflict, but has no such file".to_owned();
            return Err(StoreError { action: "write", path: self.path.clone(), reason }.into());
        };
        if store.cipher().decrypt(stored).is_ok_and(|stored| stored == self.bytes) {
            Ok(())
        } else {
            Err(Error::Fenced)
        }
    }

    /// Writes the file, unless its path is taken. Returns whether it was written.
    pub async fn create(&self, store: &dyn Store) -> Result<bool, StoreError> {
        store.create(&self.path, store.cipher().encrypt(self.bytes.clone())).await
    }
}

/// Reads and checks a file. Returns its payload and its checksum.
pub(crate) async fn read(store: &dyn Store, path: &str) -> Result<(Bytes, u64), Error> {
    let file = store.get(path).await?.ok_or_else(|| Error::damaged(path, "is missing"))?;
    let bytes = store.cipher().decrypt(file).map_err(|error| match error {
        DecryptError::NoKey(keys) => LockedFile { path: path.to_owned(), keys }.into(),
        DecryptError::Damaged => Error::damaged(path, "was truncated or changed after its encryption"),
    })?;
    let intact = bytes.split_last_chunk().filter(|(content, sum)| checksum(path, content) == u64::from_le_bytes(**sum));
    let (content, sum) = intact.ok_or_else(|| Error::damaged(path, "has a wrong checksum"))?;
    match format_and_payload(content) {
        Some((FORMAT, payload)) => Ok((bytes.slice_ref(payload), u64::from_le_bytes(*sum))),
        Some((found, _)) => Err(Error::LaterFormat { path: path.to_owned(), found }),
        None => Err(Error::damaged(path, "does not name its format")),
    }
}

fn format_and_payload(content: &[u8]) -> Option<(u32, &[u8])> {
    let rest = content.strip_prefix(TITLE.as_bytes())?;
    let end = rest.iter().position(|byte| *byte == b'\n')?;
    Some((std::str::from_utf8(&rest[..end]).ok()?.parse().ok()?, &rest[end + 1..]))
}

fn checksum(path: &str, content: &[u8]) -> u64 {
    xxh3_64_with_seed(content, xxh3_64(path.as_bytes()))
}

/// Encodes a value as MessagePack, compressed as one LZ4 block after its length.
pub(crate) fn compress(value: &impl Serialize) -> Vec<u8> {
    lz4_flex::compress_prepend_size(&codec::encode(value))
}

/// Decodes what [`compress`] wrote into the file at `path`.
pub(crate) fn decompress<T: DeserializeOwned>(path: &str, bytes: &[u8]) -> Result<T, Error> {
    let plain = sized_block(bytes).and_then(|(size, block)| lz4_flex::decompress(block, size).ok());
    plain.and_then(|plain| codec::decode("file", &plain).ok()).ok_or_else(|| Error::damaged(path, "cannot be decoded"))
}

/// The announced size and the block, if the block can be of that size. The decompressor allocates the size before it reads anything.
fn sized_block(bytes: &[u8]) -> Option<(usize, &[u8])> {
    /// One byte of an LZ4 block adds at most this much to a match.
    const MAX_RATIO: usize = 255;
    lz4_flex::block::uncompressed_size(bytes)
        .ok()
        .filter(|(size, block)| *size <= block.len().saturating_mul(MAX_RATIO))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStore;
    use futures_util::FutureExt;

    fn read_as(path: &str, bytes: Vec<u8>) -> Result<Bytes, Error> {
        let store = MemoryStore::default();
        store.files.borrow_mut().insert(path.to_owned(), bytes.into());
        read(&store, path).now_or_never().expect("ready").map(|(payload, _)| payload)
    }

    #[test]
    fn every_flipped_bit_every_truncation_and_a_wrong_path_are_damage() {
        let file = Sealed::new("a".to_owned(), b"payload").bytes.to_vec();
        assert_eq!(read_as("a", file.clone()).expect("intact"), &b"payload"[..]);
        assert!(read_as("b", file.clone()).is_err_and(|error| error.is_damage()));
        for bit in 0..file.len() * 8 {
            let mut flipped = file.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            for damaged in [flipped, file[..bit / 8].to_vec()] {
                assert!(read_as("a", damaged).is_err_and(|error| error.is_damage()), "bit {bit}");
            }
        }
    }

    #[test]
    fn a_later_format_is_not_called_damage() {
        let mut file = b"icefarm archive 2\nanything".to_vec();
        file.extend(checksum("a", &file).to_le_bytes());
        assert!(matches!(read_as("a", file), Err(Error::LaterFormat { found: 2, .. })));
    }

    #[test]
    fn a_size_that_the_block_cannot_reach_is_refused_before_it_is_allocated() {
        let zeros = Bytes::from(vec![0; 4 << 20]);
        assert!(decompress::<Bytes>("a", &compress(&zeros)).expect("the best ratio is accepted") == zeros);
        let mut bytes = compress(&7);
        bytes[..4].fill(0xff);
        assert_eq!(sized_block(&bytes), None);
        assert!(decompress::<u8>("a", &bytes).is_err_and(|error| error.is_damage()));
    }
}
