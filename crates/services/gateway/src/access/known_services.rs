//! Recognizes the requests of services, which are exempt from their address's rate limit: a game server reads for all its players.
//!
//! The rate limit also bounds the signatures that an address can have checked. So only a sample of unknown tokens is verified here, and a
//! service that sends much is soon in the sample.

use super::tokens::{Authenticator, bearer};
use auth::{Subject, Verified};
use axum::http::HeaderMap;
use dashmap::DashMap;
use shares::RateLimit;

const SAMPLES_PER_S: u32 = 100;
/// Beyond this, all are forgotten and sampled again.
const MAX_TOKENS: usize = 1_024;

#[derive(Debug)]
pub struct KnownServices {
    by_token: DashMap<String, Verified>,
    samples: RateLimit,
}

impl Default for KnownServices {
    fn default() -> Self {
        Self { by_token: DashMap::new(), samples: RateLimit::new(SAMPLES_PER_S) }
    }
}

impl KnownServices {
    /// Whether the request is known to have a service's valid token.
    pub fn recognizes(&self, auth: &Authenticator, headers: &HeaderMap) -> bool {
        let Ok(Some(token)) = bearer(headers) else { return false };
        if let Some(verified) = self.by_token.get(token) {
            return auth.recheck(&verified).is_ok();
        }

        let sampled = self.samples.take(1).ok().and_then(|()| auth.verify_locally(token).ok());
        let Some(verified) = sampled.filter(|verified| matches!(verified.subject, Subject::Service(_))) else {
            return false;
        };
        if self.by_token.len() >= MAX_TOKENS {
            self.by_token.clear();
        }
        self.by_token.insert(token.to_owned(), verified);
        true
    }
}
