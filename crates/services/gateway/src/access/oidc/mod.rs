//! The gateway as an `OpenID` Connect relying party: the authorization code flow with PKCE, and the verification of ID tokens.
//!
//! The client keeps the state of a login, so any node can finish what another has begun. Of a provider's documents and tokens, only the
//! members that a login needs are read: real providers deviate from the specification in the others.
//!
//! | module | contents |
//! |---|---|
//! | `http` | requests to a provider |
//! | `jws` | keys and signatures |
//! | `discovery` | a provider's endpoints and keys, and their cache |
//! | `claims` | the checks of issuer, audience, time and nonce |
//! | `exchange` | the token endpoint, and who is at fault when it refuses |
//! | `review` | warnings about a provider that has just been configured |

mod claims;
mod discovery;
mod exchange;
mod http;
mod jws;
mod review;

pub use claims::Identity;
pub use exchange::CodeGrant;

use super::tokens::now;
use crate::config::{Provider, ReloadableSettings};
use crate::protocol::problem::{Kind, Problem};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use discovery::{Discoveries, MAX_AGE, MIN_AGE, Metadata};
use http::Http;
use jws::Jws;
use ring::digest::{SHA256, digest};
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;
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
    pub async fn review_providers(&self, settings: watch::Receiver<ReloadableSettings>) {
        review::follow(&self.http, settings).await;
    }

    /// Begins a login that returns to `redirect_uri`. The provider checks that address against its list.
    pub async fn start(&self, provider: &Provider, redirect_uri: &str) -> Result<api_json::LoginStart, Problem> {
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
    ) -> Result<(Identity, String), Problem> {
        check_code_flow(provider, &grant.redirect_uri)?;
        let metadata = self.metadata(provider, MAX_AGE).await?;
        let endpoints = metadata.code_flow.as_ref().ok_or_else(|| unusable(provider, NO_CODE_FLOW))?;

        let id_token = match exchange::exchange(&self.http, provider, endpoints, grant).await {
            Ok(id_token) => id_token,
            Err(exchange::Failure::Code(why)) => return Err(refused(format!("the provider refuses the code: {why}"))),
            Err(exchange::Failure::Ours(why)) => return Err(unusable(provider, &why)),
        };

        // The player has not touched this token, so a setting or a clock is the likely cause.
        let identity = self.check(provider, &id_token, nonce).await?.map_err(|why| {
            tracing::warn!(provider = provider.name, error = why, "the login provider's own ID token is refused");
            refused_token(&why)
        })?;
        Ok((identity, id_token))
    }

    /// Checks an ID token's signature, algorithm, issuer, audience and times, and the `nonce` if one is given.
    pub async fn verify(&self, provider: &Provider, id_token: &str, nonce: Option<&str>) -> Result<Identity, Problem> {
        self.check(provider, id_token, nonce).await?.map_err(|why| refused_token(&why))
    }

    /// The outer error means that the provider cannot be used. The inner one says what is wrong with the token.
    async fn check(
        &self,
        provider: &Provider,
        id_token: &str,
        nonce: Option<&str>,
    ) -> Result<Result<Identity, String>, Problem> {
        let token = match Jws::parse(id_token.trim()) {
            Ok(token) => token,
            Err(why) => return Ok(Err(why)),
        };

        // The second round finds keys that the provider has rotated.
        for max_age in [MAX_AGE, MIN_AGE] {
            let metadata = self.metadata(provider, max_age).await?;
            if let Some(signed) = token.verify(&metadata.keys) {
                let expected = claims::Expected { provider, issuer: &metadata.issuer, nonce, now_s: now().0 / 1_000 };
                return Ok(expected.check(&signed));
            }
            if metadata.keys.is_empty() && max_age == MIN_AGE {
                return Err(unusable(provider, NO_KEYS));
            }
        }
        Ok(Err("no key of the provider has signed it".to_owned()))
    }

    async fn metadata(&self, provider: &Provider, max_age: Duration) -> Result<Arc<Metadata>, Problem> {
        self.discoveries.get(&self.http, provider, max_age).await.ok_or_else(|| unavailable(provider))
    }
}

fn check_code_flow(provider: &Provider, redirect_uri: &str) -> Result<(), Problem> {
    if provider.is_id_token_only {
        return Err(Problem::bad_request(format!("the provider {} takes only an `id_token`", provider.name)));
    }
    Url::parse(redirect_uri).map(drop).map_err(|error| Problem::bad_request(format!("`redirect_uri`: {error}")))
}

fn random<const BYTES: usize>() -> Result<String, Problem> {
    let mut bytes = [0; BYTES];
    getrandom::fill(&mut bytes).map_err(Problem::at_capacity)?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

fn refused(why: impl Display) -> Problem {
    Problem::new(Kind::BadLogin, why)
}

pub fn refused_token(why: &str) -> Problem {
    refused(format!("the ID token is refused: {why}"))
}

/// The cause may name internal addresses, so only the log has it.
fn unusable(provider: &Provider, why: &str) -> Problem {
    discovery::warn_unusable(provider, why);
    unavailable(provider)
}

fn unavailable(provider: &Provider) -> Problem {
    Problem::at_capacity(format!("logins with {} do not work at the moment: the node's log says why", provider.name))
}
