//! Signed tokens that identify a client, and the keys that issue and verify them.
//!
//! A token is a signature (Ed25519, 64 bytes) followed by the MessagePack encoding of [`Token`]. The signature also
//! covers a fixed prefix, so that it is not valid for anything else. Nothing in a token is decoded before its signature
//! has been checked.

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use paxos::NodeId;
use placement::ClusterId;
use primitives::{Account, Birth, Millis, PlayerName};
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair, UnparsedPublicKey};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;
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
    /// The gateway of a node: may send commands for any player, because it has checked that player's own token, and may
    /// ask for reports.
    Gateway(NodeId),
    /// An archiver: an observer that may also copy logs and checkpoints, and have the nodes retain their logs.
    Archiver,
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
    /// The birth number of the player's account. Omitted if there is none, so that earlier releases can read the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub birth: Option<Birth>,
}

/// Formats milliseconds in the largest unit that fits.
fn format_duration(ms: u64) -> String {
    let units = [(86_400_000, "day"), (3_600_000, "hour"), (60_000, "minute"), (1_000, "second")];
    let (unit, name) = units.into_iter().find(|(unit, _)| ms >= *unit).unwrap_or((1, "millisecond"));
    let count = ms / unit;
    format!("{count} {name}{}", if count == 1 { "" } else { "s" })
}

const REISSUE_HINT: &str = "use the player's recovery code to get another, or ask the cluster's operator";

/// Why a token was not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The token is far too short or too long.
    #[error("this is not a valid token, since it has {0} bytes: {REISSUE_HINT}")]
    Length(usize),
    /// The token was changed on its way, or signed with another key.
    #[error("this cluster has not issued the token (was it founded anew?): {REISSUE_HINT}")]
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
pub struct TokenKey {
    pair: Ed25519KeyPair,
    pkcs8: Vec<u8>,
}

impl TokenKey {
    /// Creates a new key.
    pub fn create() -> Result<Self, TokenKeyError> {
        let pkcs8 = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).map_err(|_| TokenKeyError::Generate)?;
        let pair = Ed25519KeyPair::from_pkcs8(pkcs8.as_ref()).map_err(|_| TokenKeyError::Generate)?;
        Ok(Self { pair, pkcs8: pkcs8.as_ref().to_vec() })
    }

    /// Reads the key from a PKCS#8 file.
    pub fn load(path: &Path) -> Result<Self, TokenKeyError> {
        let pkcs8 = key_file::read_secret(path)?;
        let pair = Ed25519KeyPair::from_pkcs8(&pkcs8)
            .map_err(|error| TokenKeyError::Malformed { path: path.to_owned(), detail: error.to_string() })?;
        Ok(Self { pair, pkcs8 })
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

fn check_expiry(expires: Option<Millis>, now: Millis) -> Result<(), TokenError> {
    match expires {
        Some(expired) if expired <= now => Err(TokenError::Expired { expired, now }),
        _ => Ok(()),
    }
}

/// The public keys that verify all of a cluster's tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenKeys {
    /// The cluster.
    pub cluster: ClusterId,
    /// The operator's key, which may sign any token. Its secret half is kept where the cluster was founded.
    pub operator: TokenPublic,
    /// The gateways' key, which may sign only players' tokens. Its secret half is on every node.
    pub players: TokenPublic,
    /// The clusters that this one was restored from. They had the same gateways' key.
    pub former: Vec<FormerCluster>,
}

/// A cluster whose players' credentials remain valid after a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FormerCluster {
    /// Its id.
    pub cluster: ClusterId,
    /// Its operator's key, if that is known.
    pub operator: Option<TokenPublic>,
}

/// A token with a valid signature.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verified {
    /// Whom it authenticates.
    pub subject: Subject,
    birth: Option<Birth>,
    expires: Option<Millis>,
    is_former: bool,
    is_by_operator: bool,
}

impl Verified {
    /// Fails if the token has expired since it was verified.
    pub fn check_expiry(&self, now: Millis) -> Result<(), TokenError> {
        check_expiry(self.expires, now)
    }

    /// The player, and the account that the player must still have for the token to be valid; `None` if no check is needed.
    ///
    /// Only a restore or a recovery can lose an account, and so free its name. An operator's token without a birth number is for whoever
    /// has the name in this cluster.
    pub fn required_account(&self, recoveries: u32) -> Option<(PlayerName, Account)> {
        let Subject::Player(player) = self.subject else { return None };
        let is_for_name = self.is_by_operator && self.birth.is_none();
        (self.is_former || recoveries > 0 && !is_for_name).then_some((player, Account { birth: self.birth }))
    }
}

impl TokenKeys {
    /// Checks that one of the keys has signed the token, and may sign such tokens.
    pub fn verify(&self, token: &[u8], now: Millis) -> Result<Verified, TokenError> {
        let error =
            match self.verify_for(FormerCluster { cluster: self.cluster, operator: Some(self.operator) }, token, now) {
                Err(error @ (TokenError::Signature | TokenError::OtherCluster { .. })) => error,
                result => return result,
            };
        let is_foreign =
            |result: &Result<_, _>| matches!(result, Err(TokenError::Signature | TokenError::OtherCluster { .. }));
        let mut results = self.former.iter().map(|former| self.verify_for(*former, token, now));
        results.find(|result| !is_foreign(result)).unwrap_or(Err(error))
    }

    fn verify_for(
        &self,
        FormerCluster { cluster, operator }: FormerCluster,
        token: &[u8],
        now: Millis,
    ) -> Result<Verified, TokenError> {
        let by_operator =
            operator.map(|key| key.verify(token, now, cluster)).filter(|result| *result != Err(TokenError::Signature));
        let (is_by_operator, is_former) = (by_operator.is_some(), cluster != self.cluster);
        let Token { subject, birth, expires, .. } =
            by_operator.unwrap_or_else(|| self.players.verify(token, now, cluster))?;
        match subject {
            Subject::Player(_) => {}
            _ if !is_by_operator => return Err(TokenError::NotAPlayerToken),
            _ if is_former => return Err(TokenError::OtherCluster { theirs: cluster, ours: self.cluster }),
            _ => {}
        }
        Ok(Verified { subject, birth, expires, is_former, is_by_operator })
    }

    /// The clusters whose recovery codes are valid, this one first.
    pub fn clusters(&self) -> impl Iterator<Item = ClusterId> {
        std::iter::once(self.cluster).chain(self.former.iter().map(|former| former.cluster))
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
