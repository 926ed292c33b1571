//! The files with a node's secrets.
//!
//! A node's key directory holds the secrets that it was created with. Each rotation adds a folder, such as `token-key-1` or `authority-2`,
//! and the node uses the latest of each kind. The node itself never writes there.

use crate::{SignedToken, TokenKey, TokenKeyError, TokenPublic, TokenTextError};
use placement::KeyKind;
use std::path::{Path, PathBuf};
use transport::key_file;

/// The private key that signs players' tokens.
pub const PLAYERS_KEY: &str = "players.key";
/// The token with which the gateway authenticates to the cluster.
pub const GATEWAY_TOKEN: &str = "gateway.token";
/// The key from which recovery codes are derived, if that is not the players' key.
const RECOVERY_KEY: &str = "recovery.key";
/// The operator's public key, if that is not the one in `node.toml`.
const OPERATOR_KEY: &str = "operator.pub";

/// The folder of a rotation's secrets.
pub fn rotation_folder(keys: &Path, kind: KeyKind, number: u32) -> PathBuf {
    keys.join(format!("{kind}-{number}"))
}

/// The number of the latest rotation of `kind` that has a folder.
pub fn latest_number(keys: &Path, kind: KeyKind) -> Option<u32> {
    let number = |entry: std::fs::DirEntry| {
        entry.file_name().to_str()?.strip_prefix(kind.word())?.strip_prefix('-')?.parse::<u32>().ok()
    };
    std::fs::read_dir(keys).into_iter().flatten().flatten().filter_map(number).max()
}

/// The folder with the latest secrets of `kind`.
pub fn latest_folder(keys: &Path, kind: KeyKind) -> PathBuf {
    latest_number(keys, kind).map_or_else(|| keys.to_owned(), |number| rotation_folder(keys, kind, number))
}

/// The secrets for tokens that all nodes share.
#[derive(Clone, Debug)]
pub struct PlayerKeys {
    /// Signs players' tokens.
    pub signing: TokenKey,
    /// The key of recovery codes: the first signing key, unless that has leaked. So the codes survive rotations.
    pub recovery: TokenKey,
    /// The operator's public key, once it was rotated.
    pub operator: Option<TokenPublic>,
}

impl PlayerKeys {
    /// Creates the keys of a new cluster.
    pub fn create() -> Result<Self, TokenKeyError> {
        TokenKey::create().map(|signing| Self { recovery: signing.clone(), signing, operator: None })
    }

    /// Reads the files in `folder`.
    pub fn load(folder: &Path) -> Result<Self, TokenKeyError> {
        let optional = |name| Some(folder.join(name)).filter(|path| path.exists());
        let signing = TokenKey::load(&folder.join(PLAYERS_KEY))?;
        let recovery = optional(RECOVERY_KEY).map_or_else(|| Ok(signing.clone()), |path| TokenKey::load(&path))?;
        let public = |path: PathBuf| {
            let text = String::from_utf8_lossy(&key_file::read_public(&path)?).into_owned();
            text.trim()
                .parse()
                .map_err(|error: TokenTextError| TokenKeyError::Malformed { path, detail: error.to_string() })
        };
        Ok(Self { signing, recovery, operator: optional(OPERATOR_KEY).map(public).transpose()? })
    }

    /// Like [`PlayerKeys::load`], for the folder of a rotation, which always has all files. A partial copy is an error.
    pub fn load_complete(folder: &Path) -> Result<Self, TokenKeyError> {
        key_file::read_secret(&folder.join(RECOVERY_KEY))?;
        key_file::read_public(&folder.join(OPERATOR_KEY))?;
        Self::load(folder)
    }

    /// Reads the latest keys in a node's key directory, and returns their folder too.
    pub fn load_latest(keys: &Path) -> Result<(Self, PathBuf), TokenKeyError> {
        let folder = latest_folder(keys, KeyKind::Tokens);
        Ok((if folder == keys { Self::load(keys) } else { Self::load_complete(&folder) }?, folder))
    }

    /// Writes the files to `folder`, with a gateway's token if there is one.
    pub fn save(&self, folder: &Path, gateway: Option<&SignedToken>) -> Result<(), TokenKeyError> {
        if self.operator.is_some() || self.recovery.public() != self.signing.public() {
            self.recovery.save(&folder.join(RECOVERY_KEY))?;
        }
        if let Some(operator) = self.operator {
            key_file::write_public(&folder.join(OPERATOR_KEY), format!("{operator}\n").as_bytes())?;
        }
        gateway.map_or(Ok(()), |token| token.save(&folder.join(GATEWAY_TOKEN)))?;
        self.signing.save(&folder.join(PLAYERS_KEY))
    }
}
