//! An `OpenID` Connect relying party: the authorization code flow with PKCE, and the verification of ID tokens.
//!
//! The client keeps the state of a login, so any node can finish what another has begun. Of a provider's documents and tokens, only the
//! members that a login needs are read: real providers deviate from the specification in the others.
//!
//! | module | contents |
//! |---|---|
//! | `error` | why a login fails |
//! | `http` | requests to a provider |
//! | `jws` | keys and signatures |
//! | `discovery` | a provider's endpoints and keys, and their cache |
//! | `claims` | the checks of issuer, audience, time and nonce |
//! | `exchange` | the token endpoint, and who is at fault when it refuses |
//! | `review` | warnings about a provider that has just been configured |

mod claims;
mod discovery;
mod error;
mod exchange;
mod http;
mod jws;
mod review;

pub use claims::Identity;
pub use error::LoginError;
pub use exchange::CodeGrant;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use discovery::{Discoveries, MAX_AGE, MIN_AGE, Metadata};
use http::Http;
use jws::Jws;
use ring::digest::{SHA256, digest};
use settings::{Provider, ReloadableSettings};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use tokio::sync::watch;
use url::Url;

const NO_KEYS: &str = "it publishes no signing key of a supported kind";
const NO_CODE_FLOW: &str = "it has no endpoints for the authorization code flow: set `id_token_only`";

/// Logs players in at providers.
#[derive(Debug, Default)]
pub struct RelyingParty {
    discoveries: Discoveries,
    http: Http,
}

impl RelyingParty {
    /// Warns of weak and unusable providers, for as long as the settings can change.
    pub async fn review_providers(self: Arc<Self>, settings: watch::Receiver<ReloadableSettings>) {
        review::follow(&self.http, settings).await;
    }

    /// Begins a login that returns to `redirect_uri`. The provider checks that address against its list.
    pub async fn start(&self, provider: &Provider, redirect_uri: &str) -> Result<api_json::LoginStart, LoginError> {
        check_code_flow(provider, redirect_uri)?;
        let metadata = self.metadata(provider, MAX_AGE).await?;
        let endpoints = metadata.code_flow.as_ref().ok_or_else(|| unusable(provider, NO_CODE_FLOW))?;

        let (state, nonce, verifier) = (random::<16>()?, random::<16>()?, random::<32>()?);
        let scopes = provider.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid");
        let mut url = endpoints.authorization.clone();
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &provider.client_id),
            ("redirect_uri", redirect_uri),
            ("scope", &std::iter::once("openid").chain(scopes).collect::<Vec<_>>().join(" ")),
            ("state", &state),
            ("nonce", &nonce),
            ("code_challenge", &URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes()))),
            ("code_challenge_method", "S256"),
        ]);
        Ok(api_json::LoginStart { url: url.into(), state, nonce, verifier })
    }

    /// Exchanges an authorization code for an ID token, and verifies that. Returns the token too, because a code works only once.
    pub async fn redeem(
        &self,
        provider: &Provider,
        grant: &CodeGrant,
        nonce: Option<&str>,
    ) -> Result<(Identity, String), LoginError> {
        check_code_flow(provider, &grant.redirect_uri)?;
        let metadata = self.metadata(provider, MAX_AGE).await?;
        let endpoints = metadata.code_flow.as_ref().ok_or_else(|| unusable(provider, NO_CODE_FLOW))?;

        let id_token = match exchange::exchange(&self.http, provider, endpoints, grant).await {
            Ok(id_token) => id_token,
            Err(exchange::Failure::Code(why)) => return Err(LoginError::CodeRefused(why)),
            Err(exchange::Failure::Ours(why)) => return Err(unusable(provider, &why)),
        };

        // The player has not touched this token, so a setting or a clock is the likely cause.
        let verified = self.verify(provider, &id_token, nonce).await;
        if let Err(LoginError::TokenRefused(why)) = &verified {
            tracing::warn!(provider = provider.name, error = why, "the login provider's own ID token is refused");
        }
        Ok((verified?, id_token))
    }

    /// Checks an ID token's signature, algorithm, issuer, audience and times, and the `nonce` if one is given.
    pub async fn verify(
        &self,
        provider: &Provider,
        id_token: &str,
        nonce: Option<&str>,
    ) -> Result<Identity, LoginError> {
        let token = Jws::parse(id_token.trim()).map_err(LoginError::TokenRefused)?;

        // The second round finds keys that the provider has rotated.
        for max_age in [MAX_AGE, MIN_AGE] {
            let metadata = self.metadata(provider, max_age).await?;
            if let Some(signed) = token.verify(&metadata.keys) {
                let expected = claims::Expected { provider, issuer: &metadata.issuer, nonce, now_s: now_s() };
                return expected.check(&signed).map_err(LoginError::TokenRefused);
            }
            if metadata.keys.is_empty() && max_age == MIN_AGE {
                return Err(unusable(provider, NO_KEYS));
            }
        }
        Err(LoginError::TokenRefused("no key of the provider has signed it".to_owned()))
    }

    async fn metadata(&self, provider: &Provider, max_age: Duration) -> Result<Arc<Metadata>, LoginError> {
        self.discoveries
            .get(&self.http, provider, max_age)
            .await
            .ok_or_else(|| LoginError::Unavailable(provider.name.clone()))
    }
}

fn check_code_flow(provider: &Provider, redirect_uri: &str) -> Result<(), LoginError> {
    if provider.is_id_token_only {
        return Err(LoginError::IdTokenOnly(provider.name.clone()));
    }
    Url::parse(redirect_uri).map(drop).map_err(LoginError::RedirectUri)
}

fn random<const BYTES: usize>() -> Result<String, LoginError> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(LoginError::Random)?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

/// The cause may name internal addresses, so only the log has it.
fn unusable(provider: &Provider, why: &str) -> LoginError {
    discovery::warn_unusable(provider, why);
    LoginError::Unavailable(provider.name.clone())
}

/// The seconds since the Unix epoch.
fn now_s() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}
