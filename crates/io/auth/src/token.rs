//! Signed tokens that identify a client, and the keys that issue and verify them.
//!
//! A token is a signature (Ed25519, 64 bytes) followed by the MessagePack encoding of [`Token`]. The signature also
//! covers a fixed prefix, so that it is not valid for anything else. Nothing in a token is decoded before its signature
//! has been checked.

use crate::Service;
use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use paxos::NodeId;
use placement::ClusterId;
use primitives::{Birth, Millis, PlayerName, TokenId};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use transport::key_file::{self, KeyFileError};

const CONTEXT: &[u8] = b"icefarm-token/1\0";
const SIGNATURE: usize = 64;
/// The most bytes in a token.
const MAX_TOKEN: usize = 512;

/// Whom a token authenticates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Subject {
    /// A user who can read a local cluster's files: may do everything and play as any player.
    LocalOperator,
    /// One player.
    Player(PlayerName),
    /// An observer of the cluster, who may look at everything but change nothing.
    Observer,
    /// The gateway of a node, or a standalone one: may send commands for any player, because it has checked that player's own token, and
    /// may ask for reports.
    Gateway(Option<NodeId>),
    /// An archiver: an observer that may also copy logs and checkpoints, and have the nodes retain their logs.
    Archiver,
    /// A studio's server.
    Service(Box<Service>),
}

/// A token's claims.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Token {
    /// The cluster in which it is valid.
    pub cluster: ClusterId,
    /// Whom it authenticates.
    pub subject: Subject,
    /// When it was issued.
    pub issued: Millis,
    /// The time from which it is no longer valid; `None` if it never expires.
    pub expires: Option<Millis>,
    /// Omitted if empty, so that earlier releases can read the token.
    #[serde(default, skip_serializing_if = "TokenDetails::is_empty")]
    pub details: TokenDetails,
}

impl Token {
    /// The claims in the bytes of a [`SignedToken`], without a check of its signature.
    pub fn unverified(signed: &[u8]) -> Option<Self> {
        rmp_serde::from_slice(signed.get(SIGNATURE..)?).ok()
    }

    /// A token that never expires, and has no details.
    pub fn new(cluster: ClusterId, subject: Subject, issued: Millis) -> Self {
        Self { cluster, subject, issued, expires: None, details: TokenDetails::default() }
    }
}

/// The claims that came with feature level 3.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenDetails {
    /// The birth number of the player's account.
    pub birth: Option<Birth>,
    /// The player's [generation](primitives::Standing::generation).
    pub generation: u64,
    /// The name of the operator or the standalone gateway in the audit log.
    pub holder: Option<String>,
    /// The recovery counter at which the account was last confirmed; from feature level 4 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed: Option<u32>,
}

impl TokenDetails {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Formats milliseconds in the largest unit that fits.
fn format_duration(ms: u64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second")];
    let (unit, name) = units.into_iter().find(|(unit, _)| ms >= *unit).unwrap_or((1, "millisecond"));
    let count = ms / unit;
    format!("{count} {name}{}", if count == 1 { "" } else { "s" })
}

fn format_time(time: Millis) -> String {
    chrono::DateTime::from_timestamp(time.0.div_ceil(1_000).cast_signed(), 0).unwrap_or_default().to_string()
}

const REISSUE_HINT: &str = "use the player's recovery code to get another, or ask the cluster's operator";

/// Why a token was not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The token is far too short or too long.
    #[error("this is not a valid token, since it has {0} bytes: {REISSUE_HINT}")]
    Length(usize),
    /// The token was changed on its way, or signed with another key.
    #[error("this cluster has not issued the token (was it founded anew, or its token key rotated?): {REISSUE_HINT}")]
    Signature,
    /// The signature is right, but the content cannot be read: another version made it.
    #[error("the token is of another version ({0}): {REISSUE_HINT}")]
    Malformed(String),
    /// The token was signed with the key that may only sign players' tokens.
    #[error(
        "a gateway signed this token, but gateways may only sign players' tokens: ask the cluster's operator for one"
    )]
    NotAPlayerToken,
    /// The token is for another cluster.
    #[error("the token is for cluster {theirs}, this is cluster {ours}: use the profile of this cluster")]
    OtherCluster {
        /// The cluster named in the token.
        theirs: ClusterId,
        /// The cluster where it was shown.
        ours: ClusterId,
    },
    /// The token has expired.
    #[error("the token expired {} ago: ask for a new one", format_duration(now.0.saturating_sub(expired.0)))]
    Expired {
        /// When it expired.
        expired: Millis,
        /// When it was shown.
        now: Millis,
    },
    /// The text is not a token.
    #[error(transparent)]
    Text(#[from] TokenTextError),
    /// A rotation has dropped the key that signed the token.
    #[error("the key that signed this token was rotated: {REISSUE_HINT}")]
    KeyDropped,
    /// The token was revoked, alone or with all tokens of its player.
    #[error("this token was revoked")]
    Revoked,
    /// The token belongs to the gateway of a removed node.
    #[error("this token was revoked when {0} was removed from the cluster")]
    NodeRemoved(NodeId),
    /// The player is banned.
    #[error("{0} is banned")]
    Banned(PlayerName),
    /// The player is banned until this log time.
    #[error("{} is banned until {}", .0, format_time(*.1))]
    BannedUntil(PlayerName, Millis),
    /// The player has asked for a deletion, which begins at this log time.
    #[error("the account of {} will be deleted on {}: until then, support can cancel that", .0, format_time(*.1))]
    DeletionScheduled(PlayerName, Millis),
    /// The player's account is deleted.
    #[error("the account of {0} was deleted")]
    Deleted(PlayerName),
}

/// Why a token key could not be made or loaded.
#[derive(Debug, thiserror::Error)]
pub enum TokenKeyError {
    /// A file could not be read or written.
    #[error(transparent)]
    File(#[from] KeyFileError),
    /// The file does not hold a token key.
    #[error("{} does not hold what it should: {detail}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        detail: String,
    },
    /// The operating system supplied no randomness, or no key could be made from it.
    #[error("cannot make a token key")]
    Generate,
}

/// The key that signs a cluster's tokens.
#[derive(Clone)]
pub struct TokenKey {
    pair: Arc<Ed25519KeyPair>,
    pkcs8: Vec<u8>,
}

impl TokenKey {
    /// Creates a new key.
    pub fn create() -> Result<Self, TokenKeyError> {
        let pkcs8 = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).map_err(|_| TokenKeyError::Generate)?;
        let pair = Ed25519KeyPair::from_pkcs8(pkcs8.as_ref()).map_err(|_| TokenKeyError::Generate)?;
        Ok(Self { pair: Arc::new(pair), pkcs8: pkcs8.as_ref().to_vec() })
    }

    /// Reads the key from a PKCS#8 file.
    pub fn load(path: &Path) -> Result<Self, TokenKeyError> {
        let pkcs8 = key_file::read_secret(path)?;
        let pair = Ed25519KeyPair::from_pkcs8(&pkcs8)
            .map_err(|error| TokenKeyError::Malformed { path: path.to_owned(), detail: error.to_string() })?;
        Ok(Self { pair: Arc::new(pair), pkcs8 })
    }

    /// Writes the key to a PKCS#8 file (mode 0600).
    pub fn save(&self, path: &Path) -> Result<(), TokenKeyError> {
        Ok(key_file::write_secret(path, &self.pkcs8)?)
    }

    /// The public key, which verifies this key's tokens.
    pub fn public(&self) -> TokenPublic {
        TokenPublic(self.pair.public_key().as_ref().try_into().expect("an Ed25519 public key has 32 bytes"))
    }

    /// The key from which recovery codes are made.
    pub(crate) fn recovery_key(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, &self.pkcs8)
    }

    /// Signs a token.
    pub fn issue(&self, token: &Token) -> SignedToken {
        let mut signed = CONTEXT.to_vec();
        rmp_serde::encode::write(&mut signed, token).expect("a Vec takes every write, and every token has a form");
        let mut bytes = self.pair.sign(&signed).as_ref().to_vec();
        bytes.extend_from_slice(&signed[CONTEXT.len()..]);
        SignedToken(bytes)
    }
}

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "token key of {:?}", self.public())
    }
}

/// The public half of a [`TokenKey`]. As text, it is 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct TokenPublic([u8; 32]);

impl TokenPublic {
    /// Tells a cluster's few keys apart.
    pub(crate) fn fingerprint(&self) -> u64 {
        u64::from_be_bytes(*self.0.first_chunk().expect("a key has 32 bytes"))
    }

    /// Returns what the token says, provided that this key signed it, that it is for this cluster and that it has not
    /// expired.
    pub fn verify(&self, token: &[u8], now: Millis, cluster: ClusterId) -> Result<Token, TokenError> {
        if token.len() <= SIGNATURE || token.len() > MAX_TOKEN {
            return Err(TokenError::Length(token.len()));
        }
        let (signature, body) = token.split_at(SIGNATURE);
        let signed = [CONTEXT, body].concat();
        UnparsedPublicKey::new(&ED25519, self.0).verify(&signed, signature).map_err(|_| TokenError::Signature)?;
        let token: Token = rmp_serde::from_slice(body).map_err(|error| TokenError::Malformed(error.to_string()))?;
        if token.cluster != cluster {
            return Err(TokenError::OtherCluster { theirs: token.cluster, ours: cluster });
        }
        check_expiry(token.expires, now).map(|()| token)
    }
}

/// The id of a token: a digest of its claims, so that it does not depend on the encoding of the signature.
pub(crate) fn id_of(token: &[u8]) -> TokenId {
    let digest = digest(&SHA256, token.get(SIGNATURE..).unwrap_or_default());
    TokenId(u64::from_be_bytes(*digest.as_ref().first_chunk().expect("SHA-256 has 32 bytes")))
}

pub(crate) fn check_expiry(expires: Option<Millis>, now: Millis) -> Result<(), TokenError> {
    match expires {
        Some(expired) if expired <= now => Err(TokenError::Expired { expired, now }),
        _ => Ok(()),
    }
}

/// A signed token as it is sent. As text, in a client's profile, it is hexadecimal. It is a secret: anyone who has it
/// can act as its subject.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct SignedToken(Vec<u8>);

impl SignedToken {
    /// The bytes that go into the greeting.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// The id by which the token is revoked, and by which the audit log names it.
    pub fn id(&self) -> TokenId {
        id_of(&self.0)
    }

    /// The token's claims, without a check of its signature. Its [id](SignedToken::id) is their digest, so they are right for that id.
    pub fn unverified_claims(&self) -> Option<Token> {
        Token::unverified(&self.0)
    }

    /// The token that `text` is, as a person or a file may give it.
    pub fn parse_text(text: &str) -> Option<Self> {
        text.trim().trim_start_matches('\u{feff}').parse().ok()
    }

    /// The id of the token that `text` is, or names by its id.
    pub fn parse_id(text: &str) -> Result<TokenId, TokenTextError> {
        let text = text.trim().trim_start_matches('\u{feff}');
        let error = |_| TokenTextError { what: "a token or a token's id", len: text.len() };
        text.parse().or_else(|_| text.parse::<Self>().map(|token| token.id()).map_err(error))
    }

    /// Writes the token as text to a file that only its owner may read (mode 0600).
    pub fn save(&self, path: &Path) -> Result<(), TokenKeyError> {
        Ok(key_file::write_secret(path, self.to_hex().as_bytes())?)
    }

    /// Reads a file written by [`SignedToken::save`].
    pub fn load(path: &Path) -> Result<Self, TokenKeyError> {
        let text = String::from_utf8_lossy(&key_file::read_secret(path)?).into_owned();
        text.trim().parse().map_err(|error: TokenTextError| TokenKeyError::Malformed {
            path: path.to_owned(),
            detail: error.to_string(),
        })
    }

    /// The token as hexadecimal text.
    pub fn to_hex(&self) -> String {
        HEX.encode(&self.0)
    }
}

impl fmt::Debug for SignedToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a token of {} bytes", self.0.len())
    }
}

/// The text is not a token or public key. The error does not show the text, which may be a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("these {len} characters are not {what} in hexadecimal digits")]
pub struct TokenTextError {
    what: &'static str,
    len: usize,
}

impl FromStr for SignedToken {
    type Err = TokenTextError;

    fn from_str(text: &str) -> Result<Self, TokenTextError> {
        let bytes =
            HEX.decode(text.as_bytes()).ok().filter(|bytes| bytes.len() > SIGNATURE && bytes.len() <= MAX_TOKEN);
        bytes.map(Self).ok_or(TokenTextError { what: "a token", len: text.len() })
    }
}

impl FromStr for TokenPublic {
    type Err = TokenTextError;

    fn from_str(text: &str) -> Result<Self, TokenTextError> {
        let bytes = HEX.decode(text.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        bytes.map(Self).ok_or(TokenTextError { what: "a token's public key", len: text.len() })
    }
}

impl fmt::Display for TokenPublic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEX.encode(&self.0))
    }
}

impl fmt::Debug for TokenPublic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "token public key {}", &HEX.encode(&self.0)[..8])
    }
}

impl From<SignedToken> for String {
    fn from(token: SignedToken) -> Self {
        token.to_hex()
    }
}

impl TryFrom<String> for SignedToken {
    type Error = TokenTextError;

    fn try_from(text: String) -> Result<Self, TokenTextError> {
        text.parse()
    }
}

impl From<TokenPublic> for String {
    fn from(key: TokenPublic) -> Self {
        key.to_string()
    }
}

impl TryFrom<String> for TokenPublic {
    type Error = TokenTextError;

    fn try_from(text: String) -> Result<Self, TokenTextError> {
        text.parse()
    }
}
