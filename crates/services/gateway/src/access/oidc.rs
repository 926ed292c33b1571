//! The gateway as an `OpenID` Connect relying party: discovery, the authorization code flow with PKCE, and the verification of ID tokens.
//!
//! The client keeps the state of a login, so any node can finish what another has begun.

use crate::config::Provider;
use crate::protocol::problem::{Kind, Problem};
use futures_util::future::BoxFuture;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreIdToken, CoreIdTokenVerifier, CoreJwsSigningAlgorithm as Algorithm,
    CoreProviderMetadata,
};
use openidconnect::{
    AsyncHttpClient, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret, CsrfToken, HttpRequest,
    HttpResponse, IssuerUrl, Nonce, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, TokenResponse,
};
use std::collections::HashMap;
use std::error::Error;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// How long a provider's metadata and keys are used before they are fetched again.
const MAX_AGE: Duration = Duration::from_mins(10);
/// An unknown key or a failed fetch causes another fetch only after this time, so that clients cannot flood the provider.
const MIN_AGE: Duration = Duration::from_secs(2);
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// Only asymmetric signatures: neither `none` nor a MAC proves that the provider has issued a token.
const ALGORITHMS: [Algorithm; 9] = [
    Algorithm::RsaSsaPkcs1V15Sha256,
    Algorithm::RsaSsaPkcs1V15Sha384,
    Algorithm::RsaSsaPkcs1V15Sha512,
    Algorithm::RsaSsaPssSha256,
    Algorithm::RsaSsaPssSha384,
    Algorithm::RsaSsaPssSha512,
    Algorithm::EcdsaP256Sha256,
    Algorithm::EcdsaP384Sha384,
    Algorithm::EdDsa,
];

/// What a player brings back from the provider, and what the client has kept from the start of the login.
#[derive(Debug)]
pub struct CodeGrant {
    pub code: String,
    pub verifier: String,
    pub redirect_uri: String,
}

/// The metadata of the providers, by issuer.
#[derive(Debug, Default)]
pub struct RelyingParty {
    /// Each entry has a lock of its own, so that concurrent logins share one fetch.
    discovered: Mutex<HashMap<String, Arc<tokio::sync::Mutex<Option<Discovery>>>>>,
    http: Http,
}

#[derive(Debug)]
struct Discovery {
    at: Instant,
    result: Result<Arc<CoreProviderMetadata>, Problem>,
}

impl RelyingParty {
    /// Begins a login that returns to `redirect_uri`. The provider checks that address against its list.
    pub async fn start(&self, provider: &Provider, redirect_uri: String) -> Result<api_json::LoginStart, Problem> {
        let redirect = redirect_url(redirect_uri)?;
        let metadata = self.metadata(provider, MAX_AGE).await?;
        let client =
            CoreClient::from_provider_metadata((*metadata).clone(), ClientId::new(provider.client_id.clone()), None);
        let (client, (challenge, verifier)) =
            (client.set_redirect_uri(redirect), PkceCodeChallenge::new_random_sha256());
        let request =
            client.authorize_url(CoreAuthenticationFlow::AuthorizationCode, CsrfToken::new_random, Nonce::new_random);
        let (url, state, nonce) = request.set_pkce_challenge(challenge).url();
        Ok(api_json::LoginStart {
            url: url.into(),
            state: state.into_secret(),
            nonce: nonce.secret().clone(),
            verifier: verifier.into_secret(),
        })
    }

    /// Exchanges an authorization code for an ID token, which has yet to be verified.
    pub async fn exchange(&self, provider: &Provider, grant: CodeGrant) -> Result<String, Problem> {
        let redirect = redirect_url(grant.redirect_uri)?;
        let metadata = self.metadata(provider, MAX_AGE).await?;
        let (id, secret) = (
            ClientId::new(provider.client_id.clone()),
            provider.client_secret.clone().map(|it| ClientSecret::new(it.0)),
        );
        let client = CoreClient::from_provider_metadata((*metadata).clone(), id, secret).set_redirect_uri(redirect);
        let request =
            client.exchange_code(AuthorizationCode::new(grant.code)).map_err(|error| unreachable(provider, &error))?;
        match request.set_pkce_verifier(PkceCodeVerifier::new(grant.verifier)).request_async(&self.http).await {
            Ok(response) => {
                response.id_token().map(ToString::to_string).ok_or_else(|| refused("the provider has sent no ID token"))
            }
            Err(RequestTokenError::ServerResponse(response)) => {
                Err(refused(format!("the provider refuses the code: {response}")))
            }
            Err(error) => Err(unreachable(provider, &error)),
        }
    }

    /// Checks an ID token's signature, algorithm, issuer, audience and expiry, and the `nonce` if one is given. Returns its subject.
    pub async fn verify(&self, provider: &Provider, id_token: &str, nonce: Option<&str>) -> Result<String, Problem> {
        let token: CoreIdToken =
            id_token.trim().parse().map_err(|error| refused(format!("this is not an ID token: {error}")))?;
        let check = |metadata: Arc<CoreProviderMetadata>| {
            let (id, issuer, keys) =
                (ClientId::new(provider.client_id.clone()), metadata.issuer().clone(), metadata.jwks().clone());
            let verifier = CoreIdTokenVerifier::new_public_client(id, issuer, keys).set_allowed_algs(ALGORITHMS);
            let has_nonce = |found: Option<&Nonce>| {
                let matches = nonce.is_none_or(|nonce| found.is_some_and(|found| found.secret() == nonce));
                if matches { Ok(()) } else { Err("it belongs to another login".to_owned()) }
            };
            token.claims(&verifier, has_nonce).map(|claims| claims.subject().to_string())
        };
        let subject = match check(self.metadata(provider, MAX_AGE).await?) {
            // The provider may have rotated its keys.
            Err(ClaimsVerificationError::SignatureVerification(_)) => check(self.metadata(provider, MIN_AGE).await?),
            checked => checked,
        };
        subject.map_err(|error| refused(format!("the ID token is refused: {}", with_causes(&error))))
    }

    async fn metadata(&self, provider: &Provider, max_age: Duration) -> Result<Arc<CoreProviderMetadata>, Problem> {
        let entry = self
            .discovered
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(provider.issuer.clone())
            .or_default()
            .clone();
        let mut entry = entry.lock().await;
        if let Some(Discovery { at, result }) = &*entry
            && at.elapsed() < if result.is_ok() { max_age } else { MIN_AGE }
        {
            return result.clone();
        }
        let issuer = IssuerUrl::new(provider.issuer.clone()).map_err(|error| unreachable(provider, &error))?;
        let fetched = CoreProviderMetadata::discover_async(issuer, &self.http).await;
        // While the provider is down, its last keys stay in use.
        let last = entry.take().and_then(|last| last.result.ok());
        let result =
            fetched.map(Arc::new).map_err(|error| unreachable(provider, &error)).or_else(|problem| last.ok_or(problem));
        entry.insert(Discovery { at: Instant::now(), result }).result.clone()
    }
}

fn redirect_url(text: String) -> Result<RedirectUrl, Problem> {
    RedirectUrl::new(text).map_err(|error| Problem::bad_request(format!("`redirect_uri`: {error}")))
}

fn refused(why: impl std::fmt::Display) -> Problem {
    Problem::new(Kind::BadLogin, why)
}

/// The cause may name internal addresses, so only the log has it.
fn unreachable(provider: &Provider, error: &dyn Error) -> Problem {
    tracing::warn!(
        provider = provider.name,
        issuer = provider.issuer,
        error = with_causes(error),
        "the login provider cannot be used"
    );
    Problem::at_capacity(format!(
        "the login provider {} does not answer as it should: the node's log says why",
        provider.name
    ))
}

fn with_causes(error: &dyn Error) -> String {
    std::iter::successors(Some(error), |error| (*error).source())
        .map(ToString::to_string)
        .collect::<Vec<_>>()
        .join(": ")
}

/// The HTTP client. It is created on first use, because that loads the system's root certificates.
#[derive(Debug, Default)]
struct Http(OnceLock<Result<reqwest::Client, String>>);

#[derive(Debug, thiserror::Error)]
enum HttpError {
    #[error("no HTTP client: {0}")]
    Setup(String),
    #[error(transparent)]
    Request(#[from] reqwest::Error),
    #[error("the response has more than {MAX_RESPONSE_BYTES} bytes")]
    TooLarge,
}

impl Http {
    fn client(&self) -> Result<&reqwest::Client, HttpError> {
        let build = || crate::outbound::client(FETCH_TIMEOUT).map_err(|error| with_causes(&error));
        self.0.get_or_init(build).as_ref().map_err(|why| HttpError::Setup(why.clone()))
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = HttpError;
    type Future = BoxFuture<'c, Result<HttpResponse, HttpError>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let mut response = self.client()?.execute(request.try_into()?).await?;
            let mut whole = HttpResponse::new(Vec::new());
            (*whole.status_mut(), *whole.headers_mut()) = (response.status(), response.headers().clone());
            while let Some(chunk) = response.chunk().await? {
                if whole.body().len() + chunk.len() > MAX_RESPONSE_BYTES {
                    return Err(HttpError::TooLarge);
                }
                whole.body_mut().extend_from_slice(&chunk);
            }
            Ok(whole)
        })
    }
}
