//! Fetches and caches what a provider publishes: its issuer, its endpoints and its keys.

use super::http::Http;
use super::jws::Key;
use serde_json::Value;
use settings::{ClientAuth, Provider};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use url::Url;

/// How long a provider's metadata and keys are used before they are fetched again.
pub const MAX_AGE: Duration = Duration::from_mins(10);
/// An unknown key or a failed fetch causes another fetch only after this time, so that clients cannot flood the provider.
pub const MIN_AGE: Duration = Duration::from_secs(2);
/// RFC 7518, section 3.3.
const MIN_RSA_BITS: usize = 2_048;
/// Stands for a token's `tid` in the issuer that Entra publishes for all its tenants.
pub const TENANT: &str = "{tenantid}";

#[derive(Debug)]
pub struct Metadata {
    /// The configured issuer, or its form with [`TENANT`].
    pub issuer: String,
    pub keys: Vec<Key>,
    /// Firebase and Facebook, for example, have none.
    pub code_flow: Option<Endpoints>,
}

impl Metadata {
    fn least_rsa_bits(&self) -> Option<usize> {
        self.keys.iter().filter_map(Key::rsa_bits).min()
    }
}

/// What the authorization code flow needs.
#[derive(Debug)]
pub struct Endpoints {
    pub authorization: Url,
    pub token: Url,
    pub client_auth: ClientAuth,
}

/// The metadata of the providers. Each entry has a lock of its own, so that concurrent logins share one fetch.
#[derive(Debug, Default)]
pub struct Discoveries(Mutex<HashMap<Source, Arc<tokio::sync::Mutex<Option<Discovery>>>>>);

/// The settings that metadata depends on.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Source {
    issuer: String,
    jwks_uri: Option<String>,
}

#[derive(Debug)]
struct Discovery {
    at: Instant,
    metadata: Option<Arc<Metadata>>,
}

impl Discoveries {
    /// `None` if no fetch has succeeded yet. Each failed one is logged.
    pub async fn get(&self, http: &Http, provider: &Provider, max_age: Duration) -> Option<Arc<Metadata>> {
        let source = Source { issuer: provider.issuer.clone(), jwks_uri: provider.jwks_uri.clone() };
        let entry = self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(source).or_default().clone();
        let mut entry = entry.lock().await;
        if let Some(Discovery { at, metadata }) = &*entry
            && at.elapsed() < if metadata.is_some() { max_age } else { MIN_AGE }
        {
            return metadata.clone();
        }

        let fetched = fetch(http, provider).await.inspect_err(|why| warn_unusable(provider, why)).ok();
        let known_bits = entry.as_ref().and_then(|known| known.metadata.as_ref()?.least_rsa_bits());
        if let Some(rotated) = fetched.as_ref().filter(|fetched| fetched.least_rsa_bits() != known_bits) {
            warn_of_short_keys(provider, rotated);
        }

        // While the provider is down, its last keys stay in use.
        let metadata = fetched.map(Arc::new).or_else(|| entry.take()?.metadata);
        entry.insert(Discovery { at: Instant::now(), metadata }).metadata.clone()
    }
}

pub fn warn_unusable(provider: &Provider, why: &str) {
    tracing::warn!(
        provider = provider.name,
        issuer = outbound::mask_url(&provider.issuer),
        error = outbound::mask_urls(why),
        "the login provider cannot be used"
    );
}

/// Such keys are still accepted, or the provider's players would be locked out.
pub fn warn_of_short_keys(provider: &Provider, metadata: &Metadata) {
    if let Some(bits) = metadata.least_rsa_bits().filter(|bits| *bits < MIN_RSA_BITS) {
        tracing::warn!(
            provider = provider.name,
            bits,
            "the login provider has a weak RSA key: it needs {MIN_RSA_BITS} bits"
        );
    }
}

pub async fn fetch(http: &Http, provider: &Provider) -> Result<Metadata, String> {
    if let Some(url) = &provider.jwks_uri {
        return Ok(Metadata { issuer: provider.issuer.clone(), keys: keys(http, url).await?, code_flow: None });
    }

    let base = provider.issuer.replace(TENANT, "common");
    let url = format!("{}/.well-known/openid-configuration", base.trim_end_matches('/'));
    let document = http.get(&url).await?;
    let required = |member: &str| document[member].as_str().ok_or_else(|| format!("{url} has no `{member}`"));

    let issuer = required("issuer")?;
    if !stands_for(issuer, &provider.issuer) {
        return Err(format!("it calls itself {issuer:?}: `issuer` must be exactly that"));
    }
    let keys = keys(http, required("jwks_uri")?).await?;
    Ok(Metadata { issuer: issuer.to_owned(), keys, code_flow: endpoints(&document) })
}

/// Only an operator who has asked for many tenants gets them.
fn stands_for(published: &str, configured: &str) -> bool {
    [TENANT, "common", "organizations"].iter().any(|tenants| published.replace(TENANT, tenants) == configured)
}

async fn keys(http: &Http, url: &str) -> Result<Vec<Key>, String> {
    let set = http.get(url).await?;
    let keys = set["keys"].as_array().ok_or_else(|| format!("{url} has no `keys`"))?;
    Ok(keys.iter().filter_map(Key::parse).collect())
}

fn endpoints(document: &Value) -> Option<Endpoints> {
    let url = |member: &str| Url::parse(document[member].as_str()?).ok();
    let methods = document["token_endpoint_auth_methods_supported"].as_array();
    let lists = |method: &str| methods.is_some_and(|methods| methods.iter().any(|listed| listed == method));

    // Basic is the specification's default.
    let is_post_only = lists("client_secret_post") && !lists("client_secret_basic");
    let client_auth = if is_post_only { ClientAuth::Post } else { ClientAuth::Basic };
    Some(Endpoints { authorization: url("authorization_endpoint")?, token: url("token_endpoint")?, client_auth })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_must_name_the_configured_issuer() {
        let all = "https://id.example/{tenantid}/v2.0";
        for configured in [all, "https://id.example/common/v2.0", "https://id.example/organizations/v2.0"] {
            assert!(stands_for(all, configured), "{configured}");
        }
        assert!(
            !stands_for(all, "https://id.example/a1/v2.0") && !stands_for(all, "https://other.example/common/v2.0")
        );
        assert!(!stands_for("https://id.example/", "https://id.example"));
    }
}
