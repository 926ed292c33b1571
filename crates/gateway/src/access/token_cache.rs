//! Remembers the tokens whose signatures are valid. Verifying one costs several times as much as the rest of a request.

use auth::{SignedToken, TokenError, TokenKeys, TokenTextError, Verified};
use quick_cache::sync::Cache;
use ring::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use world::Millis;

/// An entry takes about 150 bytes. Beyond this number, the tokens that are used least are verified again.
const MAX_TOKENS: usize = 262_144;

/// Why a token was refused.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidToken {
    #[error(transparent)]
    Text(#[from] TokenTextError),
    #[error(transparent)]
    Token(#[from] TokenError),
}

/// Verifies tokens with a fixed set of keys.
#[derive(Debug)]
pub struct TokenCache {
    keys: TokenKeys,
    /// Keyed by a digest, so that the cache holds no secret and the time of a lookup reveals none. Invalid tokens are not cached, so they
    /// cannot evict valid ones.
    verified: Cache<[u8; SHA256_OUTPUT_LEN], Verified>,
}

impl TokenCache {
    pub fn new(keys: TokenKeys) -> Self {
        Self { keys, verified: Cache::new(MAX_TOKENS) }
    }

    pub fn keys(&self) -> &TokenKeys {
        &self.keys
    }

    /// Gives the same result as [`TokenKeys::verify`].
    pub fn verify(&self, token: &str, now: Millis) -> Result<Verified, InvalidToken> {
        let key = digest(&SHA256, token.as_bytes()).as_ref().try_into().expect("the length of a SHA-256 digest");
        if let Some(verified) = self.verified.get(&key) {
            verified.check_expiry(now)?;
            return Ok(verified);
        }
        let verified = self.keys.verify(token.parse::<SignedToken>()?.as_bytes(), now)?;
        self.verified.insert(key, verified.clone());
        Ok(verified)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use auth::{Subject, Token, TokenKey};

    /// A cache, and a token that expires at time 1,000.
    fn cache_and_token() -> (TokenCache, String) {
        let (operator, players) = (TokenKey::create().unwrap(), TokenKey::create().unwrap());
        let cluster = "0123456789abcdef0123456789abcdef".parse().unwrap();
        let subject = Subject::Player("scrat".parse().unwrap());
        let token = Token { cluster, subject, issued: Millis(1), expires: Some(Millis(1_000)), birth: None };
        let keys = TokenKeys { cluster, operator: operator.public(), players: players.public(), former: Vec::new() };
        (TokenCache::new(keys), players.issue(&token).to_hex())
    }

    #[test]
    fn a_cached_token_still_expires() {
        let (cache, token) = cache_and_token();
        let first = cache.verify(&token, Millis(2)).unwrap();
        assert_eq!((cache.verified.len(), cache.verify(&token, Millis(999))), (1, Ok(first)));
        let expired = TokenError::Expired { expired: Millis(1_000), now: Millis(1_000) };
        assert_eq!(cache.verify(&token, Millis(1_000)), Err(expired.into()));
    }

    #[test]
    fn a_token_that_differs_from_a_cached_one_in_any_digit_is_refused_and_not_cached() {
        let (cache, token) = cache_and_token();
        cache.verify(&token, Millis(2)).unwrap();
        for at in 0..token.len() {
            let mut forged = token.clone();
            forged.replace_range(at..=at, if &token[at..=at] == "0" { "1" } else { "0" });
            assert_eq!(cache.verify(&forged, Millis(2)), Err(TokenError::Signature.into()), "digit {at}");
        }
        assert_eq!(cache.verified.len(), 1);
    }
}
