//! The keys of an archive: identities of [age](https://age-encryption.org/v1), so that its tools open any file.
//!
//! An age header does not say whom it is for, so a wrong key would look like a damaged header. Each file therefore has a further stanza
//! with the names of its keys, which other programs skip.

use age::secrecy::ExposeSecret;
use age::{Decryptor, Encryptor, Identity, IdentityFile, Recipient};
use age_core::format::{FileKey, Stanza};
use archive::{Cipher, DecryptError};
use bytes::Bytes;
use std::collections::{BTreeSet, HashSet};
use std::io::{Read, Write};

const MAGIC: &[u8] = b"age-encryption.org/v1\n";
const NAMES_TAG: &str = "icefarm-keys";
/// A key's name is the beginning of its public key. The whole of it would let a reader of the archive encrypt files for it.
const NAME_LENGTH: usize = 20;
/// Each key costs every file a key exchange.
const MAX_KEYS: usize = 16;
/// A header with the most keys of the largest kind is shorter than this.
const MAX_HEADER_BYTES: usize = 64 << 10;

/// Why a text is no key file. No message quotes the text, which is a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum KeyError {
    #[error("it has no key on a line of its own")]
    Empty,
    #[error(
        "line {0} is a public key, but a backup also reads the archive, and needs the line that begins with AGE-SECRET-KEY-"
    )]
    Public(usize),
    #[error("it is encrypted itself: decrypt it with `age --decrypt` first")]
    Encrypted,
    #[error("line {0} is no AGE-SECRET-KEY-..., or is mistyped; the keys of SSH and of plugins do not work")]
    Malformed(usize),
    #[error("it has more than {MAX_KEYS} keys")]
    TooMany,
    #[error("age cannot encrypt for post-quantum and classic keys together: put each kind into a file of its own")]
    Mixed,
}

/// The keys for which new files are encrypted, and further ones that only decrypt. Without any, files are stored in clear.
#[derive(Default)]
pub struct Keys {
    writing: Recipients,
    reading: Vec<(String, Box<dyn Identity + Send + Sync>)>,
}

#[derive(Default)]
struct Recipients {
    names: BTreeSet<String>,
    keys: Vec<Box<dyn Recipient + Send>>,
}

impl Keys {
    /// The text of a key file with a new key.
    #[expect(deprecated, reason = "the `age` of today's distributions opens only files for X25519 keys")]
    pub fn generate() -> String {
        let key = age::x25519::Identity::generate();
        format!("# public key: {}\n{}\n", key.to_public(), key.to_string().expose_secret())
    }

    /// Reads a file of `age-keygen`. New files are encrypted for each key in it.
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        if ["age-encryption.org/", "-----BEGIN AGE "].iter().any(|start| text.trim_start().starts_with(start)) {
            return Err(KeyError::Encrypted);
        }

        let mut keys = Self::default();
        // Without a redirection, `age-keygen` prints the public key as a line of its own, which gets copied along.
        let is_key = |line: &str| !line.is_empty() && !line.starts_with('#') && !line.starts_with("Public key:");
        for (number, line) in (1..).zip(text.lines().map(str::trim)).filter(|(_, line)| is_key(line)) {
            let wrong = if line.starts_with("age1") { KeyError::Public(number) } else { KeyError::Malformed(number) };
            keys.add(line).ok_or(wrong)?;
            if keys.reading.len() > MAX_KEYS {
                return Err(KeyError::TooMany);
            }
        }

        if keys.reading.is_empty() {
            return Err(KeyError::Empty);
        }
        keys.encryptor().map_err(|_| KeyError::Mixed)?;
        Ok(keys)
    }

    /// Also decrypts with the `other` keys.
    #[must_use]
    pub fn also_reading(mut self, other: Self) -> Self {
        self.reading.extend(other.reading);
        self
    }

    /// The names of the keys for which new files are encrypted.
    pub fn names(&self) -> &BTreeSet<String> {
        &self.writing.names
    }

    fn add(&mut self, line: &str) -> Option<()> {
        let file = IdentityFile::from_buffer(line.as_bytes()).ok()?;
        let mut public = Vec::new();
        file.write_recipients_file(&mut public).ok()?;
        let name = String::from_utf8_lossy(public.get(..NAME_LENGTH)?).into_owned();

        if self.writing.names.insert(name.clone()) {
            self.writing.keys.extend(file.to_recipients().ok()?);
            self.reading.push((name, file.into_identities().ok()?.pop()?));
        }
        Some(())
    }

    fn encryptor(&self) -> Result<Encryptor, age::EncryptError> {
        Encryptor::with_recipients(std::iter::once(&self.writing as &dyn Recipient))
    }
}

impl Recipient for Recipients {
    fn wrap_file_key(&self, file_key: &FileKey) -> Result<(Vec<Stanza>, HashSet<String>), age::EncryptError> {
        let names = Stanza { tag: NAMES_TAG.to_owned(), args: self.names.iter().cloned().collect(), body: Vec::new() };
        let mut stanzas = vec![names];
        let mut labels: Option<HashSet<String>> = None;
        for key in &self.keys {
            let (own, r_labels) = key.wrap_file_key(file_key)?;
            // A recipient that stands for several must itself refuse to mix kinds.
            if let Some(l_labels) = labels.replace(r_labels.clone()).filter(|earlier| *earlier != r_labels) {
                return Err(age::EncryptError::IncompatibleRecipients { l_labels, r_labels });
            }
            stanzas.extend(own);
        }
        Ok((stanzas, labels.unwrap_or_default()))
    }
}

impl Cipher for Keys {
    fn encrypt(&self, plain: Bytes) -> Bytes {
        if self.writing.keys.is_empty() {
            return plain;
        }

        let encryptor = self.encryptor().expect("`parse` has encrypted for these keys");
        let write = || {
            let mut writer = encryptor.wrap_output(Vec::with_capacity(plain.len() + plain.len() / 1_024 + 512))?;
            writer.write_all(&plain)?;
            writer.finish()
        };
        write().expect("writing to memory does not fail").into()
    }

    fn decrypt(&self, file: Bytes) -> Result<Bytes, DecryptError> {
        if !file.starts_with(MAGIC) {
            return Ok(file);
        }

        let decryptor = Decryptor::new_buffered(&file[..]).map_err(|_| DecryptError::Damaged)?;
        let names = key_names(&file);
        match decryptor.decrypt(self.reading.iter().map(|(_, key)| &**key as &dyn Identity)) {
            Ok(mut reader) => {
                let mut plain = Vec::with_capacity(file.len());
                reader.read_to_end(&mut plain).map_err(|_| DecryptError::Damaged)?;
                Ok(plain.into())
            }
            Err(age::DecryptError::NoMatchingKeys) if self.reading.iter().all(|(name, _)| !names.contains(name)) => {
                Err(DecryptError::NoKey(names.into_iter().collect()))
            }
            Err(_) => Err(DecryptError::Damaged),
        }
    }

    fn is_current(&self, file: &[u8]) -> bool {
        file.starts_with(MAGIC) != self.writing.keys.is_empty() && key_names(file) == self.writing.names
    }
}

/// The names in the header of `file`. They are not authenticated.
fn key_names(file: &[u8]) -> BTreeSet<String> {
    let header = file[..file.len().min(MAX_HEADER_BYTES)].strip_prefix(MAGIC).unwrap_or_default();
    let stanzas = header.split(|byte| *byte == b'\n').map_while(|line| str::from_utf8(line).ok());
    let mut stanzas = stanzas.take_while(|line| !line.starts_with("---"));
    let names = stanzas.find_map(|line| line.strip_prefix("-> ")?.strip_prefix(NAMES_TAG)).unwrap_or_default();
    names.split_whitespace().take(MAX_KEYS).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests;
