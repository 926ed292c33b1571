//! The encryption of an archive's files. It wraps the whole envelope, whose checksum covers the path, so a swapped file is damage too.
//!
//! Invariant: a generation's records and packs are all encrypted for the same keys, or none is. So pruning ends the need for a key.

use bytes::Bytes;

/// Encrypts new files for a set of keys, which may be empty, and decrypts the files of those and of earlier keys.
pub trait Cipher {
    /// The file that holds `plain`.
    fn encrypt(&self, plain: Bytes) -> Bytes;

    /// The content of `file`, which need not be encrypted.
    fn decrypt(&self, file: Bytes) -> Result<Bytes, DecryptError>;

    /// Whether `file` is encrypted for the same keys as a new file.
    fn is_current(&self, file: &[u8]) -> bool;
}

/// Why a file cannot be decrypted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecryptError {
    /// It needs one of the keys with these names. A file that another program has encrypted names none.
    NoKey(Vec<String>),
    /// It was truncated or changed.
    Damaged,
}

/// The cipher of a store that encrypts nothing.
pub(crate) struct Plaintext;

impl Cipher for Plaintext {
    fn encrypt(&self, plain: Bytes) -> Bytes {
        plain
    }

    fn decrypt(&self, file: Bytes) -> Result<Bytes, DecryptError> {
        Ok(file)
    }

    fn is_current(&self, _: &[u8]) -> bool {
        true
    }
}
